/* SPDX-License-Identifier: Apache-2.0
 *
 * The layouts of membership and placement (docs/internals/membership.md). A log's own CONFIG frames
 * say who votes. Log 0 says which nodes exist, and where each log's replicas should be.
 */
#ifndef LEAT_BASE_MEMBERSHIP_H
#define LEAT_BASE_MEMBERSHIP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

#define LEAT_NODES_MAX   64u /* of a cluster */
#define LEAT_MEMBERS_MAX 7u  /* voters of a log, and founders of a cluster */
#define LEAT_HOLDERS_MAX 12u /* replicas of a log while it moves */

/* Log 0 is replayed with the rules of its level. It begins at level 1, and docs/internals/format.md
 * says what each later one adds. A node serves only from the floor on, which is the newest level of
 * the previous release. */
#define LEAT_FEATURE_LEVEL_FIRST           1u
#define LEAT_FEATURE_LEVEL_MEMBERSHIP      2u
#define LEAT_FEATURE_LEVEL_TOPICS          4u
#define LEAT_FEATURE_LEVEL_CLIENT_NODES    6u
#define LEAT_FEATURE_LEVEL_PREFERRED_RACKS 7u
#define LEAT_FEATURE_LEVEL_FLOOR           7u
#define LEAT_FEATURE_LEVEL_START_OFFSET    8u
#define LEAT_FEATURE_LEVEL_MAX             8u

/* A replica's name is the placement version that added it (MB6). A mirror is a copy for the clients
 * of one node: it follows the leader, never votes, and is in no configuration. */
#define LEAT_NAME_FOUNDER 0u
#define LEAT_NAME_MIRROR  UINT32_MAX

struct leat_replica {
    uint32_t node_id;
    uint32_t name;
};
_Static_assert(sizeof(struct leat_replica) == 8, "no padding");

enum leat_log_config_flag {
    LEAT_CONFIG_FORCED = 1, /* written by a forced recovery (MB13) */
};

/* The payload of a CONFIG frame. The masks have a bit for each entry of `replicas`. An entry that
 * is in neither mask is a learner. The genesis frame implies epoch 1 and version 0. */
struct leat_log_config {
    uint32_t epoch;   /* counts the log's configurations */
    uint32_t version; /* of the placement that it serves */
    uint16_t voters;
    uint16_t old_voters; /* 0 unless the configuration is joint */
    uint16_t count;
    uint16_t flags;                                 /* enum leat_log_config_flag */
    struct leat_replica replicas[LEAT_HOLDERS_MAX]; /* sorted by node id */
};
_Static_assert(sizeof(struct leat_log_config) == 112, "no padding");

/* ---- the node table ---- */

#define LEAT_RACK_BYTES 32u
#define LEAT_HOST_BYTES 104u

enum leat_node_state {
    LEAT_NODE_FREE = 0, /* an unused row: all zeros */
    LEAT_NODE_JOINING = 1,
    LEAT_NODE_ACTIVE = 2,
    LEAT_NODE_LEAVING = 3,
};

enum leat_node_flag {
    LEAT_NODE_DRAINED = 1,   /* it hands over the logs that it leads */
    LEAT_NODE_CLIENT = 2,    /* it never holds a replica (CN1) */
    LEAT_NODE_PREFERRED = 4, /* its rack should lead; equal for all nodes of a rack (PL5) */
};

struct leat_node_address {
    uint32_t ipv4; /* host byte order; 0 if `host` is set */
    uint16_t port; /* of worker 0 */
    uint8_t mac[6];
    char host[LEAT_HOST_BYTES]; /* zero-padded */
};
_Static_assert(sizeof(struct leat_node_address) == 116, "no padding");

/* A node keeps its row's index for as long as it is in the cluster. */
struct leat_node_row {
    uint32_t node_id;
    uint8_t state; /* enum leat_node_state */
    uint8_t flags; /* enum leat_node_flag */
    uint16_t worker_count;
    struct leat_uuid disk; /* its data directory's (MB10); zero: not known yet */
    uint64_t serial_min;   /* the lowest valid certificate serial */
    uint32_t budget_mib;   /* for arenas; 0: not known yet */
    uint32_t replaces;     /* the node that it takes over from; 0: none */
    uint32_t worker_logs;  /* that each worker can hold; 0: LEAT_LOGS_FEW */
    struct leat_node_address address;
    char rack[LEAT_RACK_BYTES]; /* zero-padded; empty: none */
};
_Static_assert(sizeof(struct leat_node_row) == 192, "no padding");

/* `row` may be NULL. */
static inline bool leat_node_is_client(const struct leat_node_row *row)
{
    return row && (row->flags & LEAT_NODE_CLIENT) != 0;
}

/* `row` may be NULL. */
static inline bool leat_node_is_preferred(const struct leat_node_row *row)
{
    return row && (row->flags & LEAT_NODE_PREFERRED) != 0;
}

/* ---- placement ---- */

/* Who chose a log's target. It is kept in the last entry of `names` while that is unused. Release
 * 0.2.0 stores that entry unchanged, and clears it when it changes the holders. */
enum leat_chooser {
    LEAT_CHOOSER_UNKNOWN = 0,
    LEAT_CHOOSER_PLANNER = 1,
    LEAT_CHOOSER_OPERATOR = 2, /* the log is pinned */
};

/* Where one log lives. The masks have a bit for each holder. */
struct leat_placement_row {
    uint32_t log_id;
    uint32_t version;   /* rises with every change of the target */
    uint32_t leader_id; /* the node that should lead */
    uint16_t target;    /* who should vote */
    uint16_t settled;   /* who voted when the last move ended */
    uint8_t factor;     /* replicas wanted; the log has fewer in a smaller cluster */
    uint8_t founder_count;
    uint8_t holder_count;
    uint8_t moving; /* 1 from a change of the target until the log has confirmed it (MB9) */
    uint32_t founders[LEAT_MEMBERS_MAX]; /* node ids in the genesis frame, sorted (MB11) */
    uint8_t rows[LEAT_HOLDERS_MAX];      /* the holders, as ascending indexes of the node table */
    uint32_t names[LEAT_HOLDERS_MAX];
    uint32_t former_factor; /* before a move that changed the factor, for its cancellation; or 0 */
};
_Static_assert(sizeof(struct leat_placement_row) == 112, "no padding");

/* ---- requests ---- */

enum leat_cluster_operation {
    /* Of operators. Each raises the feature level to 2 first if that is necessary. */
    /* version: the level, or a lower one for the floor -> the level. Any user may ask if it is
       reached. */
    LEAT_CLUSTER_UPGRADE = 1,
    /* node: address, rack, worker_count, flags, replaces; node_id, or 0 for the next -> its id */
    LEAT_CLUSTER_ADD = 2,
    LEAT_CLUSTER_REMOVE = 3, /* node.node_id */
    LEAT_CLUSTER_CANCEL =
        4, /* node.node_id: its join, replacement or removal; if 0, log_id's move */
    LEAT_CLUSTER_DRAIN = 5, /* node.node_id; node.flags: LEAT_NODE_DRAINED, or 0 to end it */
    LEAT_CLUSTER_MOVE = 6,  /* log_id, count, node_ids: its new replicas -> the version */
    /* Of any user: the log in the request's catalogue row, with `count` replicas -> its id */
    LEAT_CLUSTER_CREATE = 7,
    /* Of nodes. */
    LEAT_CLUSTER_DESCRIBE = 8, /* node: its disk, address, rack, worker count and budget */
    LEAT_CLUSTER_MOVED = 9,    /* log_id, version: its final configuration is committed */
    /* Of operators. */
    LEAT_CLUSTER_REVOKE = 10, /* node.node_id, node.serial_min */
    LEAT_CLUSTER_UNPIN = 11,  /* log_id: the planner may move it again */
    LEAT_CLUSTER_PREFER = 12, /* node.rack; node.flags: LEAT_NODE_PREFERRED, or 0 to end it */
    LEAT_CLUSTER_OPERATION_LAST = LEAT_CLUSTER_PREFER,
};

/* Goes to the leader of log 0, which answers with CLUSTER frames or a refusal. */
struct leat_cluster_request {
    uint32_t operation; /* enum leat_cluster_operation; 0: none */
    uint32_t log_id;
    uint32_t version;
    uint32_t count;
    uint32_t node_ids[LEAT_MEMBERS_MAX];
    uint32_t reserved;
    struct leat_node_row node;
};
_Static_assert(sizeof(struct leat_cluster_request) == 240, "no padding");

/* The level that an UPGRADE asks for. */
static inline uint32_t leat_upgrade_level(const struct leat_cluster_request *request)
{
    return request->version < LEAT_FEATURE_LEVEL_MAX ? LEAT_FEATURE_LEVEL_FLOOR
                                                     : LEAT_FEATURE_LEVEL_MAX;
}

/* Checks of what was read from a disk or the network (base/layout/membership.c). */
bool leat_log_config_is_sane(const struct leat_log_config *config);
bool leat_node_row_is_sane(const struct leat_node_row *row);
/* `nodes` is the node table: LEAT_NODES_MAX rows. */
bool leat_placement_is_sane(const struct leat_placement_row *row,
                            const struct leat_node_row *nodes);

#endif
