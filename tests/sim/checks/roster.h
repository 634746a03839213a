/* SPDX-License-Identifier: Apache-2.0
 *
 * The node table and the placements, as the simulator reads them from log 0's committed frames. It
 * uses none of the product's catalogue code. A row that appears or is freed adds or retires a host.
 */
#ifndef LEAT_SIM_ROSTER_H
#define LEAT_SIM_ROSTER_H

#include "base/layout/base_frame.h"
#include "system.h"

#define ROSTER_LOGS_MAX (2 * LEAT_LOGS_FEW) /* ids, those of deleted logs included */

struct sim_roster {
    bool is_on; /* the feature level was raised */
    uint32_t level;
    uint32_t last_node_id;
    uint32_t last_log_id;
    struct leat_node_row nodes[LEAT_NODES_MAX];
    struct leat_placement_row placements[ROSTER_LOGS_MAX]; /* by log id; no holders: no such log */
    bool was_placed[ROSTER_LOGS_MAX][SIM_HOSTS_MAX];       /* on that host, at any time */
    uint64_t created_ns[ROSTER_LOGS_MAX];
    uint32_t topics[ROSTER_LOGS_MAX];        /* the marker of each log's topic; 0: none */
    struct leat_uuid uuids[ROSTER_LOGS_MAX]; /* of the markers */
};
extern struct sim_roster roster;

void roster_begin(void);
/* Each committed frame of log 0, in order. */
void roster_commit(const struct leat_frame *frame);

/* Of a host's node. Until the level is raised, the founders are active. */
enum leat_node_state roster_state(unsigned node);
/* NULL: the table has no such node. */
const struct leat_node_row *roster_row(unsigned node);
/* Client nodes do not count as active. */
unsigned roster_count(enum leat_node_state state);

/* The host of a placement's holder. */
unsigned roster_holder(const struct leat_placement_row *placement, unsigned holder);
/* The name of the node's replica; LEAT_NAME_MIRROR if it is no holder. */
uint32_t roster_name(uint32_t log, unsigned node);

/* Every node is active, and every log has stopped moving and has all its replicas. */
bool roster_is_settled(const char **ret_why);
void roster_trace(void);

#endif
