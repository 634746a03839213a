/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the control thread and the worker: a queue of commands that the worker carries out one
 * a pass. The control thread owns a command and everything it points to until `done`; it waits by
 * looking, since the worker makes no system call for it.
 */
#ifndef LEAT_NODE_COMMANDS_H
#define LEAT_NODE_COMMANDS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/layout/base_frame.h"
#include "base/local/control.h"
#include "base/local/ring.h"
#include "dataplane/doorbell.h"
#include "remote.h"
#include "waiting.h"

#define NODE_COMMANDS_MAX 64u /* power of two; of a queue */
/* A worker's queues, by who fills them. */
enum { NODE_QUEUE_CONTROL, NODE_QUEUE_LIFECYCLE, NODE_COMMAND_QUEUES };

/* An append taken from a ring and not ended: in ring order, which is order of sequence per log. */
struct client_slot {
    uint64_t sequence;
    uint64_t ring_pos;
    uint64_t condition;   /* conditional: the offset asked for */
    uint64_t next_of_log; /* number of the next slot of the same log, or none */
    uint64_t home_slot;   /* a guest's: its number at home */
    uint64_t writer_epoch;
    uint32_t payload_bytes;
    uint16_t log;  /* index */
    uint8_t level; /* enum leat_level asked for */
    uint8_t kind;  /* enum leat_ring_kind, plus enum leat_ring_trait */
    bool conditional;
    bool again; /* a former node had it */
    bool keyed;
    bool ended;
    bool follows; /* it differs from its log's slot before only in its sequence and payload */
};
_Static_assert(sizeof(struct client_slot) == 64, "one cache line");

#define NODE_USER_GROUPS_MAX 64u /* that count, the primary one first */

/* Who is at the other end of a control connection, as the kernel says. */
struct node_user {
    uint32_t uid;
    bool operates; /* root or the node's own user: may do everything */
    uint32_t group_count;
    uint32_t groups[NODE_USER_GROUPS_MAX];
};

/* The mapped rings of one attached client. Made and unmapped by the control thread; used by the
 * worker between ATTACH and DETACH. Hostile: see base/local/ring.h. */
struct node_rings {
    struct leat_uuid client;
    struct node_user user;
    uint32_t slot;       /* the worker's, set on ATTACH */
    uint32_t connection; /* its index at the control thread: unique in the node */
    uint64_t ring_bytes;
    uint64_t completion_count;
    struct leat_ring_client *shared; /* client region */
    const uint8_t *records;
    struct leat_ring_node *answers; /* node region */
    struct leat_completion *completions;
    struct client_slot *slots; /* completion_count many for each worker, by its number: what it
                                  took */
    bool is_on_demand; /* the records behind LEAT_RING_RESIDENT_BYTES are an extension, or zeros */
    bool has_doorbells;
    int ring_fd; /* an eventfd that the client writes to */
    int wake_fd; /* a pipe's write end, so that the client cannot make a write block */
    _Atomic uint64_t denied_count; /* appends that the workers refused, until they are audited */
    _Atomic uint32_t denied_log;   /* of the last one */
};

static inline void rings_note_denied(struct node_rings *rings, uint32_t log_id)
{
    atomic_store_explicit(&rings->denied_log, log_id, memory_order_relaxed);
    /* Pairs with the acquire in audit_appends(). */
    atomic_fetch_add_explicit(&rings->denied_count, 1, memory_order_release);
}

/* A client's identity belongs to its user: the node puts the uid (NODE_ADMIN_OPERATOR: root or the
 * node's own) in the place of its last four bytes. So no user continues another's session, whatever
 * identities it reads in a log, and a leader knows whose sessions a log holds. */
static inline void node_client_stamp(struct leat_uuid *client, uint32_t uid)
{
    memcpy(client->bytes + sizeof(client->bytes) - sizeof(uid), &uid, sizeof(uid));
}

static inline uint32_t node_client_uid(const struct leat_uuid *client)
{
    uint32_t uid;
    memcpy(&uid, client->bytes + sizeof(client->bytes) - sizeof(uid), sizeof(uid));
    return uid;
}

struct node_log;
struct log_placement;
struct node_status;
struct node_catalogue;
struct cut_job;

enum node_command_kind {
    NODE_COMMAND_ATTACH,  /* rings -> ret_offset: sessions.expire in nanoseconds */
    NODE_COMMAND_DETACH,  /* rings: unused by the worker from done on */
    NODE_COMMAND_LOG,     /* log_id -> descriptor (a duplicate, the control thread closes it),
                             ret_offset: enum leat_access_verb */
    NODE_COMMAND_SEGMENT, /* log_id, position -> descriptor, ret_position: the segment's base */
    NODE_COMMAND_INDEX,   /* log_id, position -> descriptor of its sparse index */
    NODE_COMMAND_STATUS,  /* status: filled from its log_first on, as far as a pass may take */
    NODE_COMMAND_TRANSFER,
    NODE_COMMAND_AMNESIA_ACCEPT,
    NODE_COMMAND_TRIM,
    NODE_COMMAND_DAMAGE_ACCEPT,
    NODE_COMMAND_TAIL,       /* log_id, node_id: enum leat_level -> ret_position, ret_offset */
    NODE_COMMAND_CHANGE,     /* worker 0: change, uid; done when it is made, ret_position: log id */
    NODE_COMMAND_CATALOGUE,  /* worker 0: catalogue is filled */
    NODE_COMMAND_LOG_CREATE, /* log, made by the lifecycle thread: done when it runs */
    NODE_COMMAND_LOG_CONFIGURE, /* log_id, change.row: its retention; placement */
    NODE_COMMAND_LOG_DELETE,    /* log_id -> log, unused by the worker from done on */
    NODE_COMMAND_SESSION_CLOSE, /* log_id, client */
    NODE_COMMAND_PARTITIONS,    /* worker 0: log_id of a marker -> ret_position */
    NODE_COMMAND_MIRROR_DELETE, /* as LOG_DELETE, but refused if the log is no idle mirror */
    NODE_COMMAND_FETCH,         /* log_id, fetch */
    NODE_COMMAND_TIER,          /* log_id, tier -> text: a struct leat_tier_state */
    NODE_COMMAND_CUT,           /* cut; to all workers at once (cut_job.h) */
};

/* A command's result that is not one: it is done later. */
#define NODE_COMMAND_LATER 1
/* The node's user or root, as `uid` of a change: without quotas, over every log. */
#define NODE_ADMIN_OPERATOR UINT32_MAX

/* Places that users share: one who has as many as are left gets no more, and the last is the
 * operator's (the dynamic threshold of Choudhury and Hahne, "Dynamic queue length thresholds for
 * shared-memory packet switches", 1998). */
static inline bool node_may_take_place(uint32_t uid, uint32_t own, uint32_t left)
{
    return uid == NODE_ADMIN_OPERATOR ? left > 0 : own + 1 < left;
}

struct node_command {
    enum node_command_kind kind;
    uint32_t log_id;
    bool evicts;        /* MIRROR_DELETE: placement.mirror_idle need not have passed */
    bool converts;      /* MIRROR_DELETE: its clients move to another kind of copy */
    bool follows_arena; /* LOG: the client maps a replaced arena's copy by itself */
    bool reads_held;    /* SEGMENT: also one that is trimmed */
    bool was_written;   /* CHANGE, as a result: log 0 has a frame of this request */
    uint32_t node_id;
    uint64_t position;
    uint32_t uid;                 /* NODE_ADMIN_OPERATOR: who operates */
    const struct node_user *user; /* who asks, until `done`; NULL: the node itself */
    struct node_rings *rings;
    struct leat_uuid client;
    struct leat_catalogue_payload change;
    struct leat_cluster_request cluster;       /* CHANGE; operation 0: `change` is all */
    struct leat_topic_request topic;           /* likewise */
    const struct log_placement *placement;     /* LOG_CREATE, LOG_CONFIGURE */
    const struct leat_history *history;        /* likewise */
    const struct leat_placement_row *founding; /* LOG_CREATE; NULL below feature level 2 */
    struct node_remote remote;                 /* SEGMENT */
    struct node_fetch fetch;
    struct leat_tier_request tier;
    struct cut_job *cut;
    struct node_log *log;
    struct node_status *status;
    struct node_catalogue *catalogue;
    struct node_forks *forks; /* CATALOGUE; NULL: they are not wanted */
    char *text;               /* one line that explains `error`, may stay empty */
    uint32_t text_bytes;
    int32_t error;  /* enum leat_error */
    int descriptor; /* -1: none */
    uint64_t ret_position;
    uint64_t ret_offset;
    atomic_bool done; /* release by the worker */

    /* The worker's own, while the command waits. */
    struct node_wait wait;
    bool is_answered;    /* TAIL: target_pos is what this replica must reach, */
    uint64_t target_pos; /* and the parts prepared below durable_pos must be decided */
    uint64_t durable_pos;
    uint32_t first_term;  /* TRANSFER: when it was asked for first, */
    uint8_t first_leader; /* and who led then */
};

/* Worker. Gives the command back to its thread, unless `result` is NODE_COMMAND_LATER. */
static inline void command_end(struct node_command *command, int result)
{
    if (result == NODE_COMMAND_LATER)
        return;
    command->error = result;
    atomic_store_explicit(&command->done, true, memory_order_release);
}

/* Writes the command's text, and returns `result`. */
int command_explain(struct node_command *command, int result, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The node's state while it is gathered (status_json.c; a test of the control socket brings its
 * own). */
/* `scope` is the position of LEAT_CONTROL_STATUS. NULL: no memory. */
struct node_status *node_status_new(uint64_t scope, uint32_t log_id);
void node_status_free(struct node_status *status);
/* Which worker is to fill the next part? False: all is told. */
bool node_status_next(struct node_status *status, uint32_t worker_count, uint32_t *ret_worker);
/* One JSON object; the text is the caller's to free(). NULL: no memory. */
char *node_status_json(struct node_status *status);

/* Single producer (the control or the lifecycle thread), single consumer (worker). */
struct node_commands {
    _Alignas(64) _Atomic uint32_t tail;
    _Alignas(64) _Atomic uint32_t head;
    struct node_command *slots[NODE_COMMANDS_MAX];
    struct leat_doorbell bell;     /* the worker's */
    _Atomic uint64_t dismissed[4]; /* the worker wants these control connections ended */
};

/* Control thread. False: full. */
static inline bool node_commands_push(struct node_commands *commands, struct node_command *command)
{
    uint32_t tail = atomic_load_explicit(&commands->tail, memory_order_relaxed);
    uint32_t head = atomic_load_explicit(&commands->head, memory_order_acquire);
    if (tail - head == NODE_COMMANDS_MAX)
        return false;
    atomic_store_explicit(&command->done, false, memory_order_relaxed);
    commands->slots[tail % NODE_COMMANDS_MAX] = command;
    atomic_store_explicit(&commands->tail, tail + 1, memory_order_release);
    leat_doorbell_ring(&commands->bell);
    return true;
}

/* Worker. NULL: none. */
static inline struct node_command *node_commands_pop(struct node_commands *commands)
{
    uint32_t head = atomic_load_explicit(&commands->head, memory_order_relaxed);
    if (head == atomic_load_explicit(&commands->tail, memory_order_acquire))
        return NULL;
    struct node_command *command = commands->slots[head % NODE_COMMANDS_MAX];
    atomic_store_explicit(&commands->head, head + 1, memory_order_release);
    return command;
}

#endif
