/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether a replica's history is the cluster's: elections that may lose acknowledged appends (rule
 * U1), and replicas whose committed data contradicts their leader (U2). Worker's thread.
 */
#ifndef LEAT_NODE_HISTORY_H
#define LEAT_NODE_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/message.h"

struct leat_wire_view;
struct node_log;
struct log_table;

/* A follower's search for the leader's term at the follower's commit position. */
struct node_term_search {
    bool active;
    uint64_t commit_pos; /* the follower's, when it reconciled */
    struct leat_run run; /* the leader's earliest known run; its TERM frame is asked for */
};

/* Acts on the bits of leat_core_effects.notices. */
void history_take_notices(struct node_log *log, unsigned notices);
/* Stops serving a diverged replica, and logs why. The caller ends its clients' appends. */
void history_withdraw(struct node_log *log);

/* The follower has just reconciled. Starts a search if the runs could not be compared. */
void history_reconciled(struct node_log *log);
/* Sends the request of an active search (walks.h). */
bool history_visit(struct log_table *logs, uint32_t index);
/* A REPAIR_DATA message arrived. It may answer the log's search. */
void history_take_data(struct node_log *log, const struct leat_wire_view *view);

#endif
