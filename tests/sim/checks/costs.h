/* SPDX-License-Identifier: Apache-2.0
 *
 * The profile "load": a rack's network and disks without faults, and a count of the messages that
 * the load causes. test_timers.py compares the counts under the default timers and the rack's.
 */
#ifndef LEAT_SIM_COSTS_H
#define LEAT_SIM_COSTS_H

#include <stdbool.h>

struct leat_wire_header;

enum sim_outage { OUTAGE_NONE, OUTAGE_ONE, OUTAGE_RESTART, OUTAGE_TWO };

void costs_draw(void);
/* Asks for transfers. True: node N leads log N, so that client 1 is at log 2's follower. */
bool costs_leaders_are_spread(const char **ret_why);
void costs_begin(void);
void costs_begin_outage(void);
/* After an outage. Notes the time when it is true. */
bool costs_logs_are_led(const char **ret_why);
/* Every message, before it is sealed. */
void costs_count(unsigned node, const struct leat_wire_header *header);
/* Every fsync, and every write of a worker, which is durable when it completes. */
void costs_count_flush(void);
void costs_print(void);

#endif
