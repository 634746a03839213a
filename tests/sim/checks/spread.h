/* SPDX-License-Identifier: Apache-2.0
 *
 * The planner's moves of logs that have all of their replicas (PL1 to PL4). It uses none of the
 * product's catalogue code.
 */
#ifndef LEAT_SIM_SPREAD_H
#define LEAT_SIM_SPREAD_H

#include "base/layout/base_frame.h"

/* A committed frame that places a log, before the roster takes it. */
void spread_commit(const struct leat_cluster_payload *payload);
/* After the faults: the planner has spread the logs, and moves them no more. */
bool spread_is_settled(const char **ret_why);

#endif
