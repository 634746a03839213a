/* SPDX-License-Identifier: Apache-2.0
 *
 * TC5 to TC13, PL7: one voter's disk is stuck or full for long, while a client on its host appends
 * more than two arenas, follows the log and asks for its end. The episode ends in one of several
 * ways.
 */
#ifndef LEAT_SIM_STAND_INS_H
#define LEAT_SIM_STAND_INS_H

#include <stdbool.h>
#include <stdint.h>

struct node_log;

void stand_ins_draw(bool is_allowed);
/* In a healed cluster, which has to converge again afterwards. False: not in this run. */
bool stand_ins_run(void);
/* After a pass, for a tail cache that stands in. */
void stand_ins_check(unsigned node, const struct node_log *cache);
/* A cache has stood in for that replica at some time. */
bool stand_ins_were_used(unsigned node, uint32_t log);

#endif
