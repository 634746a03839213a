/* SPDX-License-Identifier: Apache-2.0
 *
 * A run that ends with the loss of a majority and a forced recovery (MB13, MB14). Committed records
 * may be lost then, so the ledger is closed, and the checks here replace those of check.h.
 */
#ifndef LEAT_SIM_DISASTER_H
#define LEAT_SIM_DISASTER_H

#include <stdbool.h>

struct node_worker;

/* The steps, in this order. Each is polled until it returns true. */
bool disaster_has_struck(const char **ret_why);
bool disaster_has_stopped(const char **ret_why);
bool disaster_is_planned(const char **ret_why);
bool disaster_is_over(const char **ret_why);

/* The node is in the list of lost nodes, from the moment at which that list is complete. */
bool disaster_has_lost(unsigned node);
/* A client node that was spared runs on another disk than before the loss. `worker` may be NULL. */
bool disaster_has_rejoined(unsigned node, const struct node_worker *worker);

bool disaster_has_kept(unsigned log_id);

/* After each pass. */
void disaster_check(unsigned node, const struct node_worker *worker);

#endif
