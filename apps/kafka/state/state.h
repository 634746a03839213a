/* SPDX-License-Identifier: Apache-2.0
 *
 * The state that all gateways replay from the log kafka-state: tables of the rows in records.txt.
 * Applying a command is deterministic and does no I/O. A row never changes. It is replaced, so no
 * pointer to one is kept across a wait. Rules: docs/internals/kafka.md. Tests: tests/fuzz/kafka.c.
 */
#ifndef LEAT_KAFKA_STATE_H
#define LEAT_KAFKA_STATE_H

#include <string.h>

#include "kafka_messages.h"
#include "protocol/errors.h"

#define STATE_FORMAT_FIRST  1
#define STATE_FORMAT_GRANTS 2
#define STATE_FORMAT        2
#define STATE_FORMAT_EPOCHS 3 /* only leases announce it: no command or snapshot has it */
#define STATE_DIALECT       ((struct dialect){.version = STATE_FORMAT})
#define STATE_BYTES_MAX     (256u << 20) /* beyond it, clients can add nothing */
#define GROUPS_MAX          20000u
#define TXN_IDS_MAX         100000u
#define REFUSALS_MAX        10000u
#define GROUP_GRANTS_MAX    10000u
#define TXN_GROUPS_MAX      4u
#define ROW_PARTITIONS_MAX  16384u       /* of a transaction, and of a group's offsets */
#define IDLE_ROW_MS (7 * 86400 * 1000ll) /* an unused group or transactional id stays this long */

#define ANY_NAME      "*"
#define EPOCHS_SUFFIX "/epochs" /* of the key of the row with a partition's leader epochs */
#define NO_OWNER      (-1)      /* a group's uid */
/* The high half of a lease's `process` is this plus the newest format that its gateway reads. */
#define PROCESS_TAG 0x4c4b6600

_Static_assert((TXN_GROUPS_MAX + 1) * (ROW_PARTITIONS_MAX + 1) <= CODEC_ITEMS_MAX,
               "a snapshot's rows can be read");

/* The values of the next four enums are stored. */
enum table {
    TABLE_CLUSTER,     /* one cluster_row */
    TABLE_GATEWAYS,    /* gateway_row of each lease */
    TABLE_TOPICS,      /* topic_row, by UUID */
    TABLE_PARTITIONS,  /* partition_row */
    TABLE_GROUPS,      /* group_row */
    TABLE_OFFSETS,     /* offsets_row */
    TABLE_ACTIVE_TXNS, /* txn_row that is open, or lacks markers */
    TABLE_IDLE_TXNS,   /* every other txn_row */
    TABLE_REFUSALS,    /* refusal_row */
    TABLE_GRANTS,      /* grants_row */
    TABLE_COUNT,
};

enum txn_status { TXN_NONE, TXN_OPEN, TXN_COMMITTED, TXN_ABORTED };
enum acl_operation { ACL_ALL = 2, ACL_READ = 3, ACL_WRITE = 4, ACL_DELETE = 6, ACL_DESCRIBE = 8 };

/* X(kind, the function that applies it, its body). Those after COMMAND_MARKED need format 2. */
#define STATE_COMMANDS(X)                                                                          \
    X(COMMAND_LEASE, apply_lease, lease_command)                                                   \
    X(COMMAND_OWN, apply_own, own_command)                                                         \
    X(COMMAND_HISTORY, apply_history, partition_command)                                           \
    X(COMMAND_CHECKPOINT, apply_checkpoint, partition_command)                                     \
    X(COMMAND_START, apply_start, partition_command)                                               \
    X(COMMAND_SETTINGS, apply_settings, topic_row)                                                 \
    X(COMMAND_TOPICS_CHANGED, apply_topics_changed, name_command)                                  \
    X(COMMAND_FORGET_TOPIC, apply_forget_topic, name_command)                                      \
    X(COMMAND_GROUP, apply_group, group_row)                                                       \
    X(COMMAND_DELETE_GROUP, apply_delete_group, name_command)                                      \
    X(COMMAND_COMMIT, apply_commit, offsets_command)                                               \
    X(COMMAND_DELETE_OFFSETS, apply_delete_offsets, offsets_command)                               \
    X(COMMAND_TXN_INIT, apply_txn_init, txn_command)                                               \
    X(COMMAND_TXN_ADD, apply_txn_add, txn_command)                                                 \
    X(COMMAND_TXN_OFFSETS, apply_txn_offsets, offsets_command)                                     \
    X(COMMAND_TXN_END, apply_txn_end, txn_command)                                                 \
    X(COMMAND_MARKED, apply_marked, marked_command)                                                \
    X(COMMAND_REFUSE, apply_refuse, name_command)                                                  \
    X(COMMAND_FORGET_REFUSAL, apply_forget_refusal, name_command)                                  \
    X(COMMAND_GRANT, apply_grant, grant_command)                                                   \
    X(COMMAND_TXN_EVICT, apply_txn_evict, name_command)

enum command_kind {
#define X(kind, function, body) kind,
    STATE_COMMANDS(X)
#undef X
};

/* All zeros is the empty state. */
struct state {
    struct row *tables[TABLE_COUNT];
    struct row *retired;            /* replaced rows live until their command has ended */
    uint64_t versions[TABLE_COUNT]; /* each change raises one; not replicated */
    size_t bytes;                   /* of a snapshot */
    int format;                     /* the newest of any command so far */
};

struct outcome {
    enum kafka_error error;
    int64_t producer; /* of COMMAND_TXN_INIT */
    int16_t epoch;
};

static inline bool is_same(const char *left, const char *right)
{
    return left && right && strcmp(left, right) == 0;
}

/* The offset was committed no later. `row_ms` is the time at which its row last changed. */
static inline int64_t offset_committed_ms(const struct stored_offset *offset, int64_t row_ms)
{
    return offset->committed_ms != 0 ? offset->committed_ms : row_ms;
}

/* ---- tables.c ---- */

const void *table_find(const struct state *state, enum table table, const char *key);
size_t table_count(const struct state *state, enum table table);
/* The row after `row`, or with NULL the first, in the order of their creation. `row` may have been
 * replaced or removed by the present command. */
const void *table_next(const struct state *state, enum table table, const void *row);
#define TABLE_EACH(state, table, type, row)                                                        \
    for (const struct type *(row) = NULL; ((row) = table_next(state, table, row));)

void state_save(const struct state *state, struct gateway_buffer *out);
/* Into an empty state. Errors: LEAT_EVERSION, LEAT_ECORRUPT. */
int state_load(struct state *state, struct blob snapshot);
void state_release(struct state *state);

/* ---- queries.c ---- */

struct cluster_row state_cluster(const struct state *state);
const struct gateway_row *state_gateway(const struct state *state, int32_t node);
/* The live gateway whose hash with the key is highest, so that few keys move. NULL: none lives. */
const struct gateway_row *state_coordinator(const struct state *state, const char *key);
struct partition_row state_partition(const struct state *state, const char *key);
const struct txn_row *state_txn(const struct state *state, const char *name);
bool txn_has_partition(const struct txn_row *txn, const char *key);
const struct stored_offset *offsets_find(const struct offsets_row *row,
                                         const char *key); /* `row` may be NULL */
/* An open transaction has an offset for the group and partition (KF11). */
bool state_offset_is_pending(const struct state *state, const char *group, const char *key);

bool key_is_of(const char *partition, const char *topic);
bool key_is_of_epochs(const char *key);

bool state_refuses(const struct state *state, const char *topic); /* to auto-create it (KF19) */

/* ---- grants.c ---- */

bool grant_covers(const struct group_grant *grant, const char *group);
/* `user` may be NULL. */
bool state_grants(const struct state *state, const char *user, const char *group,
                  enum acl_operation operation);
/* A grant names the group for its consumers, so nobody else can become its owner. */
bool state_reserves(const struct state *state, const char *group);

/* ---- apply.c ---- */

void command_write(const struct command_head *head, const void *body, struct gateway_buffer *out);
/* A malformed command changes nothing. Errors: LEAT_EVERSION. */
int state_apply(struct state *state, struct blob command, int64_t offset, int64_t time_ms,
                struct outcome *outcome);

#endif
