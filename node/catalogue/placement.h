/* SPDX-License-Identifier: Apache-2.0
 *
 * The catalogue's node table and placements (docs/internals/membership.md). Pure, like catalogue.h.
 * A set of nodes is a mask over the rows of the node table.
 *
 *   placement.c  reading them, and applying CLUSTER frames
 *   planner.c    which nodes suit a log's replicas and its leader
 *   plan.c       the next change that the leader of log 0 makes by itself
 *   rebalance.c  when a log that has all of its replicas moves
 *   racks.c      how replicas are spread over racks, and which racks should lead
 *   changes.c    what an operator's or a node's request changes
 *   guards.c     and which of those would end a quorum or overfill a node
 */
#ifndef LEAT_NODE_PLACEMENT_H
#define LEAT_NODE_PLACEMENT_H

#include "catalogue.h"

/* A log's placement by node id, for its replicas. */
struct log_placement {
    uint32_t version;
    uint32_t leader_id; /* 0: the cluster has no placements yet */
    uint16_t target;    /* a bit for each holder */
    uint8_t count;
    bool moving;
    struct leat_replica holders[LEAT_HOLDERS_MAX];
};

/* What the nodes have reported of their disks, by the rows of the node table and of the logs. */
struct node_space {
    uint64_t known;                      /* the nodes that have reported */
    uint64_t free_bytes[LEAT_NODES_MAX]; /* including what has arrived of incoming replicas */
    uint64_t total_bytes[LEAT_NODES_MAX];
    uint64_t mirror_bytes[LEAT_NODES_MAX];
    uint32_t log_count;                     /* the rest of the next three is zeros */
    uint64_t log_bytes[LEAT_LOGS_MAX];      /* of the largest copy; 0: one segment, or not known */
    uint64_t mirrors[LEAT_LOGS_MAX];        /* the nodes that have a mirror, */
    uint64_t mirrored_bytes[LEAT_LOGS_MAX]; /* and the smallest of those */
};

/* What the leader of log 0 has heard of the nodes. */
struct node_health {
    uint64_t live;
    uint64_t dead;       /* silent for placement.dead_after, or live and stuck for as long */
    uint64_t unwritable; /* live, but the disk is full or stuck */
    uint64_t full;       /* those of them whose disk is full */
    uint64_t stuck;      /* and those whose disk is stuck */
    uint64_t damaged;    /* some replica there is damaged or has diverged */
    uint64_t locked_out; /* heard a moment ago, but without a valid certificate now */
    uint64_t steady;     /* usable for placement.balance_after */
    bool balances;       /* that setting is not 0 */
    const struct node_space *space;   /* NULL: nothing is known */
    uint64_t serials[LEAT_NODES_MAX]; /* of the certificates in use; 0: none */
};

/* The nodes that count for a commit. */
static inline uint64_t health_usable(const struct node_health *health)
{
    return health->live & ~health->unwritable & ~health->locked_out;
}

static inline uint64_t node_bit(unsigned row)
{
    return (uint64_t)1 << row;
}

static inline unsigned node_take(uint64_t *nodes)
{
    unsigned row = (unsigned)__builtin_ctzll(*nodes);
    *nodes &= *nodes - 1;
    return row;
}

static inline unsigned node_set_count(uint64_t nodes)
{
    return (unsigned)__builtin_popcountll(nodes);
}

static inline bool node_set_has_majority(uint64_t nodes, uint64_t live)
{
    return 2 * node_set_count(nodes & live) > node_set_count(nodes);
}

static inline bool catalogue_has_nodes(const struct node_catalogue *catalogue)
{
    return catalogue->feature_level >= LEAT_FEATURE_LEVEL_MEMBERSHIP;
}

/* ---- placement.c ---- */

/* The node's row; -1: it has none. */
int catalogue_node(const struct node_catalogue *catalogue, uint32_t node_id);
uint64_t catalogue_nodes_in(const struct node_catalogue *catalogue, enum leat_node_state state);
uint64_t catalogue_client_nodes(const struct node_catalogue *catalogue);
/* NULL: no such log, or the cluster has no placements yet. */
const struct leat_placement_row *catalogue_placement(const struct node_catalogue *catalogue,
                                                     uint32_t log_id);
/* Goes over one CLUSTER frame. Returns 0, or LEAT_ECORRUPT when no correct leader wrote it. */
int catalogue_apply_cluster(struct node_catalogue *catalogue,
                            const struct leat_cluster_payload *payload);

/* The holders that `mask` selects; UINT16_MAX selects all. */
uint64_t placement_nodes(const struct leat_placement_row *row, uint16_t mask);
/* A new log's, on these founders. */
struct leat_placement_row placement_found(const struct node_catalogue *catalogue, uint32_t log_id,
                                          uint64_t founders, unsigned factor);
/* Begins a move. False: the log would have too many holders; nothing changed. */
bool placement_retarget(struct leat_placement_row *row, uint64_t target);
/* Ends it: only the target remains. */
void placement_settle(struct leat_placement_row *row);
struct log_placement placement_resolve(const struct node_catalogue *catalogue,
                                       const struct leat_placement_row *row);
/* The name of this node's copy: LEAT_NAME_MIRROR if it is no holder. */
uint32_t placement_name(const struct log_placement *placement, uint32_t node_id);

/* A log that never moved was placed by the planner. */
enum leat_chooser placement_chooser(const struct leat_placement_row *row);
/* It is not kept for a log with LEAT_HOLDERS_MAX holders. */
void placement_set_chooser(struct leat_placement_row *row, enum leat_chooser chooser);

/* ---- racks.c ---- */

struct node_racks {
    uint64_t mates[LEAT_NODES_MAX]; /* by row: the nodes of its rack, itself included */
};

/* How many of `nodes` are in the rack of `node`. */
static inline unsigned racks_count(const struct node_racks *racks, uint64_t nodes, unsigned node)
{
    return node_set_count(racks->mates[node] & nodes);
}

/* The nodes of the rack with that name. The empty name has none. */
uint64_t racks_named(const struct node_catalogue *catalogue, const char name[LEAT_RACK_BYTES]);
/* The nodes of the racks that should lead. */
uint64_t racks_preferred(const struct node_catalogue *catalogue);
void racks_of(const struct node_catalogue *catalogue, struct node_racks *ret_racks);
/* The candidates that would widen the spread of `nodes` in the place of `from`. */
uint64_t racks_wider(const struct node_racks *racks, uint64_t nodes, unsigned from,
                     uint64_t candidates);
/* Would as many of the `available` nodes survive more rack failures, or lose less in one? */
bool racks_are_crowded(const struct node_racks *racks, uint64_t nodes, uint64_t available);

/* ---- planner.c ---- */

/* What each node holds or is about to, by row. */
struct node_loads {
    const struct node_space *space;
    struct node_racks racks;
    uint64_t full;
    uint64_t arena_bytes[LEAT_NODES_MAX];
    uint64_t weight[LEAT_NODES_MAX];       /* the sum of planner_weight() */
    uint64_t disk_room[LEAT_NODES_MAX];    /* after its incoming replicas; UINT64_MAX: not known */
    uint64_t disk_reserve[LEAT_NODES_MAX]; /* with less room than this, the disk is low */
    uint32_t replicas[LEAT_NODES_MAX];
    uint32_t incoming[LEAT_NODES_MAX];
    uint32_t incoming_small[LEAT_NODES_MAX]; /* those of them that are sparse, with one segment */
    uint32_t leaders[LEAT_NODES_MAX];
    uint16_t worker_leaders[LEAT_NODES_MAX][16];
    uint16_t worker_replicas[LEAT_NODES_MAX][16];
};

void planner_loads(const struct node_catalogue *catalogue, const struct node_health *health,
                   struct node_loads *ret_loads);
/* The nodes that count for a log's size: the active ones, and those whose successor is joining.
 * No client node is among them (CN1). */
uint64_t planner_staying(const struct node_catalogue *catalogue);
/* What is left of a node's memory budget. */
uint64_t planner_room(const struct node_catalogue *catalogue, const struct node_loads *loads,
                      unsigned row);
/* A log's arena and, coarsely, its size on disk. `index` is its row in the catalogue. */
uint64_t planner_weight(const struct node_catalogue *catalogue, const struct node_space *space,
                        uint32_t index);
/* The disk space that a new replica of the log takes on that node. */
uint64_t planner_disk_need(const struct node_catalogue *catalogue, const struct node_loads *loads,
                           uint32_t index, unsigned row);
/* Those of `nodes` that have the memory and the disk space for a new replica of the log, and keep
 * so many times their disk's reserve. A disk that is not known fits unless it is full. */
uint64_t planner_fitting(const struct node_catalogue *catalogue, const struct node_loads *loads,
                         uint32_t index, uint64_t nodes, unsigned reserves);
/* Counts a new replica of the log in that node's loads. */
void planner_charge(const struct node_catalogue *catalogue, struct node_loads *loads,
                    uint32_t index, unsigned row);
/* Adds the best of `candidates` to `chosen` until it has `want` nodes or none is left. */
uint64_t planner_choose(const struct node_catalogue *catalogue, const struct node_loads *loads,
                        uint64_t chosen, uint64_t candidates, unsigned want);
/* The same for a log that exists: adds only nodes that it fits. Within the best spread over racks,
 * it prefers those that keep their disk's reserve. */
uint64_t planner_choose_fitting(const struct node_catalogue *catalogue,
                                const struct node_loads *loads, uint32_t index, uint64_t chosen,
                                uint64_t candidates, unsigned want);
/* Sets the preferred leader, unless the present one may stay. */
void planner_prefer(const struct node_catalogue *catalogue, const struct node_health *health,
                    const struct node_loads *loads, struct leat_placement_row *row);
/* If the log at `index` is a service's output: the commands that were created last before it. Else
 * NULL. Services that are created at the same time can be paired wrongly, which costs only a hop.
 */
const struct leat_placement_row *planner_commands_of(const struct node_catalogue *catalogue,
                                                     const struct leat_label_row *label,
                                                     uint32_t index);
/* A whole plan (plan.h). False: there is no change to make. */
bool planner_next(const struct node_catalogue *catalogue, const struct node_health *health,
                  struct leat_cluster_payload *ret_payload);

/* ---- changes.c ---- */

/* The frame for any request but CREATE. Returns 0, or an error that `why` explains. */
int changes_judge(const struct node_catalogue *catalogue, const struct node_health *health,
                  const struct leat_cluster_request *request,
                  struct leat_cluster_payload *ret_payload, char *why, unsigned why_bytes);
/* The frame for a new log with `factor` replicas; 0: the default. */
int changes_judge_create(const struct node_catalogue *catalogue, const struct node_health *health,
                         const struct node_catalogue_limits *limits, uint64_t log_time_ns,
                         struct leat_catalogue_payload *change, uint32_t factor,
                         struct leat_cluster_payload *ret_payload, char *why, unsigned why_bytes);

/* Adds the log of rows[index], which is new since planner_loads(). */
void planner_add_load(const struct node_catalogue *catalogue, const struct node_health *health,
                      uint32_t index, struct node_loads *loads);
/* Can the node's worker for this log hold one more? */
bool planner_has_place(const struct node_catalogue *catalogue, const struct node_loads *loads,
                       unsigned row, uint32_t log_id);

static inline uint32_t node_worker_logs(const struct leat_node_row *node)
{
    return node->worker_logs != 0 ? node->worker_logs : LEAT_LOGS_FEW;
}

#endif
