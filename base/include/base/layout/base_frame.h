/* SPDX-License-Identifier: Apache-2.0
 *
 * The payload of a BASE frame (rule B1): f(log[0, B)) and nothing else, so no commit position
 * and no wall clock; sorted, fixed width, bounded. It holds all that recovery or an installing
 * follower needs to go on from B.
 *
 * payload = struct leat_base_head, then members, sessions, closed sessions, catalogue entries.
 * Version 5 continues with the log's configuration and, in log 0, the node table and a placement
 * for each catalogue entry. A log uses it from its first CONFIG or CLUSTER frame on. Version 6
 * continues with the log's transaction parts (base/layout/txn.h). A log uses it while it has any.
 * Log 0 uses version 7 from feature level 4 on. That is version 5 without catalogue entries and
 * placements, and ends with their digest (LG1). Version 8 is version 6 and the payload of the last
 * TIER frame. Only a tiered log uses it. Version 9 is version 8 and the start offset. Only a log
 * that has one uses it.
 */
#ifndef LEAT_BASE_BASE_FRAME_H
#define LEAT_BASE_BASE_FRAME_H

#include <stddef.h>
#include <stdint.h>

#include "base/layout/access.h"
#include "base/layout/frame.h"
#include "base/limits.h"
#include "base/layout/membership.h"
#include "base/layout/tier.h"
#include "base/layout/txn.h"

#define LEAT_BASE_VERSION            4u
#define LEAT_BASE_VERSION_MEMBERSHIP 5u
#define LEAT_BASE_VERSION_PARTS      6u
#define LEAT_BASE_VERSION_DIGEST     7u
#define LEAT_BASE_VERSION_TIER       8u
#define LEAT_BASE_VERSION_START      9u

#define LEAT_LOGS_MAX 16384u
/* Of a cluster below feature level 4, and of a worker with the smallest journal. */
#define LEAT_LOGS_FEW 1024u

enum leat_base_flag {
    LEAT_BASE_ACCEPTS_REPLICATED = 1, /* the log accepts appends at the replicated level (W5) */
    LEAT_BASE_SPARSE = 2, /* its arena has pages only where it is in use; from feature level 4 on */
};

struct leat_base_head {
    uint32_t version;
    uint32_t flags; /* enum leat_base_flag */
    struct leat_uuid cluster;
    struct leat_uuid log;
    uint32_t log_id;
    uint32_t generation;
    uint64_t position; /* B */
    uint64_t segment_bytes;
    uint64_t arena_bytes;
    uint32_t entry_bytes_max;
    uint32_t config_epoch;
    uint64_t next_offset;
    uint64_t last_time_ns;
    uint64_t run_first_pos; /* the run that holds B - 1 */
    uint32_t run_term;
    uint32_t chain_crc; /* of the frame before B */
    uint64_t trim_pos;  /* as committed before B */
    uint16_t member_count;
    uint16_t session_count;
    uint16_t catalogue_count; /* log 0 only */
    uint16_t closed_count;
    uint64_t fence_epoch;        /* writers below it are shut out; 0: none was ever set */
    uint64_t closed_unknown_pos; /* of the newest SESSION_CLOSE that is not listed; 0: all are */
    uint32_t feature_level;      /* version 5 of log 0; else 0 */
    uint32_t last_node_id;       /* likewise: the highest that was ever given */
    uint16_t part_count;         /* versions 6, 8 and 9; else 0 */
    uint16_t bar_count;          /* likewise */
    uint32_t owner_epoch_low;    /* its high half is `last_node_id`; log 0 has none */
};
_Static_assert(sizeof(struct leat_base_head) == 160, "no padding");

/* The owner epoch lies in two words that the readers of both releases ignore. */
static inline uint64_t leat_base_owner_epoch(const struct leat_base_head *head)
{
    return head->log_id != 0 ? (uint64_t)head->last_node_id << 32 | head->owner_epoch_low : 0;
}

/* A founder of the log (MB11). */
struct leat_base_member {
    uint32_t node_id;
    uint32_t flags; /* reserved */
};
_Static_assert(sizeof(struct leat_base_member) == 8, "no padding");

/* One row of the session table; sorted by session. */
struct leat_session_row {
    struct leat_uuid client;
    uint64_t last_sequence;
    uint64_t last_position;
    uint64_t last_offset; /* of a batch: its last record's; of a refused append: the detail */
    uint64_t last_time_ns;
    uint32_t session;   /* table index + 1 */
    int32_t last_error; /* 0, or why last_sequence was refused: a retry gets the same answer */
};
_Static_assert(sizeof(struct leat_session_row) == 56, "no padding");

/* One that was closed; sorted by position. */
struct leat_session_closed {
    struct leat_uuid client;
    uint64_t position; /* of its SESSION_CLOSE */
};
_Static_assert(sizeof(struct leat_session_closed) == 24, "no padding");

#define LEAT_CATALOGUE_ROW_BYTES  128u
#define LEAT_CATALOGUE_NAME_BYTES 48u

/* Log ids are never reused: the row of the highest id stays behind when that log is deleted. */
#define LEAT_CATALOGUE_DELETED (1u << 31)

/* As a row's retention_ns: LEAT_RETENTION_RESTORING of leat/leat.h. */
#define LEAT_ROW_RESTORING (36500ull * 86400 * 1000000000 + 1)

/* One log, as the catalogue (log 0) has it; sorted by log id. */
struct leat_catalogue_row {
    char name[LEAT_CATALOGUE_NAME_BYTES]; /* zero-padded, unique among the logs that exist */
    uint32_t log_id;
    uint32_t generation;
    uint32_t flags; /* enum leat_base_flag, LEAT_CATALOGUE_DELETED */
    uint32_t entry_bytes_max;
    uint64_t segment_bytes;
    uint64_t arena_bytes;
    uint64_t retention_bytes; /* the leader trims what exceeds it; 0: nothing */
    uint64_t retention_ns;    /* the leader trims what is older; 0: nothing */
    uint64_t created_ns;      /* log time of log 0 */
    struct leat_access access;
};
_Static_assert(sizeof(struct leat_catalogue_row) == LEAT_CATALOGUE_ROW_BYTES, "no padding");

#define LEAT_SPARSE_CHARGE_BYTES (64u << 10)

/* What a replica takes of memory.budget for as long as it exists. */
static inline uint64_t leat_row_memory_bytes(const struct leat_catalogue_row *row)
{
    return row->flags & LEAT_BASE_SPARSE ? LEAT_SPARSE_CHARGE_BYTES : row->arena_bytes;
}

enum leat_catalogue_operation {
    LEAT_CATALOGUE_CREATE = 1,
    LEAT_CATALOGUE_DELETE = 2,    /* row.log_id */
    LEAT_CATALOGUE_CONFIGURE = 3, /* row.log_id, retention_* */
    LEAT_CATALOGUE_ALLOW = 4,     /* row.log_id, access: its grants */
};

#define LEAT_CATALOGUE_FORCED 1u /* the deletion does not wait for transactions */

/* The payload of a CATALOGUE frame (log 0 only). */
struct leat_catalogue_payload {
    uint32_t operation;       /* enum leat_catalogue_operation */
    uint32_t reserved;        /* zero; a request to delete may have LEAT_CATALOGUE_FORCED here */
    struct leat_uuid request; /* of the administrator who asked: tells retries apart */
    struct leat_catalogue_row row;
};
_Static_assert(sizeof(struct leat_catalogue_payload) == 152, "no padding");

enum leat_cluster_effect {
    LEAT_EFFECT_NODE = 1,   /* `node` replaces row `index` of the node table */
    LEAT_EFFECT_LEVEL = 2,  /* the feature level becomes `result`; the node table takes effect */
    LEAT_EFFECT_PLACE = 3,  /* `placement` replaces its log's */
    LEAT_EFFECT_CREATE = 4, /* a new log: `row` and `placement` */
    LEAT_EFFECT_PREFER =
        5, /* the nodes of `node.rack` take LEAT_NODE_PREFERRED from `node.flags` */
};

/* The `index` of a PLACE by a forced recovery, from feature level 4 on. */
enum leat_place_flag {
    LEAT_PLACE_RECOVERED = 1, /* `result` is the recovery's id */
    LEAT_PLACE_SHORTENED = 2, /* the log may have lost records */
};

/* The payload of a CLUSTER frame (log 0 only). What an effect does not use is zero. */
struct leat_cluster_payload {
    uint16_t effect; /* enum leat_cluster_effect */
    uint16_t index;
    uint32_t result;          /* for the request's answer */
    struct leat_uuid request; /* zero: the leader's own decision */
    struct leat_node_row node;
    struct leat_placement_row placement;
    struct leat_catalogue_row row;
};
_Static_assert(sizeof(struct leat_cluster_payload) == 456, "no padding");

/* Stands for the catalogue, which a node rebuilds from the frames since the last full table. */
struct leat_base_digest {
    uint32_t row_count;
    uint32_t crc; /* of the rows, placements, labels and titles, in that order */
};
_Static_assert(sizeof(struct leat_base_digest) == 8, "no padding");

/* A log's window keeps this much for a BASE frame beside the largest entry. */
#define LEAT_BASE_WINDOW_BYTES                                                                     \
    (sizeof(struct leat_base_head) + LEAT_MEMBERS_MAX * sizeof(struct leat_base_member) +          \
     LEAT_SESSIONS_MAX * sizeof(struct leat_session_row) +                                         \
     LEAT_SESSIONS_CLOSED * sizeof(struct leat_session_closed) +                                   \
     LEAT_LOGS_FEW * LEAT_CATALOGUE_ROW_BYTES)
/* Log 0's is the largest, although it has no sessions. */
#define LEAT_BASE_PAYLOAD_BYTES_MAX                                                                \
    (sizeof(struct leat_base_head) + LEAT_MEMBERS_MAX * sizeof(struct leat_base_member) +          \
     sizeof(struct leat_log_config) + LEAT_NODES_MAX * sizeof(struct leat_node_row) +              \
     LEAT_LOGS_FEW * (LEAT_CATALOGUE_ROW_BYTES + sizeof(struct leat_placement_row)))
_Static_assert(LEAT_BASE_WINDOW_BYTES + sizeof(struct leat_log_config) <=
                   LEAT_BASE_PAYLOAD_BYTES_MAX,
               "no other log's is larger");
_Static_assert(LEAT_BASE_PAYLOAD_BYTES_MAX + LEAT_FRAME_HEADER_BYTES < LEAT_SEGMENT_BYTES_MIN / 4,
               "a base frame leaves the smallest segment its room");

_Static_assert(sizeof(struct leat_base_txn) + LEAT_PARTS_BARRED * sizeof(struct leat_part_bar) +
                       LEAT_PARTS_MAX * sizeof(struct leat_part_row) +
                       sizeof(struct leat_log_config) + sizeof(struct leat_tier_payload) +
                       sizeof(uint64_t) <=
                   LEAT_LOGS_FEW * LEAT_CATALOGUE_ROW_BYTES,
               "parts fit where log 0 has its catalogue");

static inline bool leat_base_has_tier(const struct leat_base_head *head)
{
    return head->version == LEAT_BASE_VERSION_TIER || head->version == LEAT_BASE_VERSION_START;
}

static inline bool leat_base_has_parts(const struct leat_base_head *head)
{
    return head->version == LEAT_BASE_VERSION_PARTS || leat_base_has_tier(head);
}

static inline bool leat_base_has_config(const struct leat_base_head *head)
{
    return head->version == LEAT_BASE_VERSION_MEMBERSHIP || leat_base_has_parts(head) ||
           head->version == LEAT_BASE_VERSION_DIGEST;
}

static inline uint32_t leat_base_txn_bytes(const struct leat_base_head *head)
{
    if (!leat_base_has_parts(head))
        return 0;
    return (uint32_t)(sizeof(struct leat_base_txn) +
                      head->bar_count * sizeof(struct leat_part_bar) +
                      head->part_count * sizeof(struct leat_part_row));
}

static inline uint32_t leat_base_payload_bytes(const struct leat_base_head *head)
{
    size_t membership_bytes = 0;
    if (leat_base_has_config(head))
        membership_bytes = sizeof(struct leat_log_config) +
                           (head->log_id == 0 ? LEAT_NODES_MAX * sizeof(struct leat_node_row) : 0) +
                           head->catalogue_count * sizeof(struct leat_placement_row);
    if (head->version == LEAT_BASE_VERSION_DIGEST)
        membership_bytes += sizeof(struct leat_base_digest);
    size_t tier_bytes = leat_base_has_tier(head) ? sizeof(struct leat_tier_payload) : 0;
    size_t start_bytes = head->version == LEAT_BASE_VERSION_START ? sizeof(uint64_t) : 0;
    return (uint32_t)(sizeof(*head) + membership_bytes + tier_bytes + start_bytes +
                      leat_base_txn_bytes(head) +
                      head->member_count * sizeof(struct leat_base_member) +
                      head->session_count * sizeof(struct leat_session_row) +
                      head->closed_count * sizeof(struct leat_session_closed) +
                      head->catalogue_count * LEAT_CATALOGUE_ROW_BYTES);
}

/* Where a payload's parts lie; its head has the counts. */
struct leat_base {
    const struct leat_base_head *head;
    const struct leat_base_member *members;
    const struct leat_session_row *sessions;
    const struct leat_session_closed *closed;
    const struct leat_catalogue_row *catalogue;
    const struct leat_log_config *config;        /* NULL in version 4 */
    const struct leat_node_row *nodes;           /* likewise, and in other logs than 0 */
    const struct leat_placement_row *placements; /* likewise */
    const struct leat_base_digest *digest;       /* NULL but in version 7 */
    const struct leat_base_txn *txn;             /* NULL but in versions 6, 8 and 9 */
    const struct leat_part_bar *bars;
    const struct leat_part_row *part_rows;
    const struct leat_tier_payload *tier; /* NULL but in versions 8 and 9 */
    uint64_t start_offset;                /* 0 but in version 9 */
};

/* Of a payload that leat_base_parse accepted. */
static inline struct leat_base leat_base_parts(const void *payload)
{
    struct leat_base base = {.head = payload};
    base.members = (const void *)(base.head + 1);
    base.sessions = (const void *)(base.members + base.head->member_count);
    base.closed = (const void *)(base.sessions + base.head->session_count);
    base.catalogue = (const void *)(base.closed + base.head->closed_count);
    if (leat_base_has_config(base.head))
        base.config = (const void *)(base.catalogue + base.head->catalogue_count);
    if (base.config && base.head->log_id == 0) {
        base.nodes = (const void *)(base.config + 1);
        base.placements = (const void *)(base.nodes + LEAT_NODES_MAX);
    }
    if (base.head->version == LEAT_BASE_VERSION_DIGEST)
        base.digest = (const void *)base.placements;
    if (leat_base_has_parts(base.head)) {
        base.txn = (const void *)(base.config + 1); /* NOLINT(*NullPointerArithm): parts imply it */
        base.bars = (const void *)(base.txn + 1);
        base.part_rows = (const void *)(base.bars + base.head->bar_count);
        if (leat_base_has_tier(base.head))
            base.tier = (const void *)(base.part_rows + base.head->part_count);
        if (base.tier && base.head->version == LEAT_BASE_VERSION_START)
            base.start_offset = *(const uint64_t *)(const void *)(base.tier + 1);
    }
    return base;
}

/* Where the log goes on from: the chain before the base frame. */
static inline struct leat_chain leat_base_chain(const struct leat_base_head *head)
{
    return (struct leat_chain){
        .position = head->position,
        .next_offset = head->next_offset,
        .last_time_ns = head->last_time_ns,
        .run_first_pos = head->run_first_pos,
        .term = head->run_term,
        .crc = head->chain_crc,
    };
}

/* What every log's sizes keep to: powers of two, an arena of two segments at least, an entry of a
 * quarter of a segment at most. */
bool leat_log_sizes_are_legal(uint64_t segment_bytes, uint64_t arena_bytes,
                              uint32_t entry_bytes_max);

/* Checks a payload read from disk or wire: version, counts against its length and the limits,
 * order, and the shape's bounds. Returns 0, LEAT_EVERSION or LEAT_ECORRUPT. On success what is
 * returned leads into `payload`. */
int leat_base_parse(const void *payload, uint32_t length_bytes, struct leat_base *ret_base);

#endif
