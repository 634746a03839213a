/* SPDX-License-Identifier: Apache-2.0
 *
 * CN1 to CN3 on a running client node. roster.c checks the placements, and disaster.c checks CN4.
 */
#ifndef LEAT_SIM_CLIENT_NODES_H
#define LEAT_SIM_CLIENT_NODES_H

#include <stdint.h>

struct node_worker;

/* After each pass of any node. */
void client_nodes_check(unsigned node, const struct node_worker *worker);
/* The node has answered that it has no such log, to a question that was asked at `asked_ns`. */
void client_nodes_check_no_log(unsigned node, uint32_t log, uint64_t asked_ns);

#endif
