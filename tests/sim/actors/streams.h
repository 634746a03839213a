/* SPDX-License-Identifier: Apache-2.0
 *
 * Programs that use topics (docs/internals/topics.md): producers, the members of a group, keepers,
 * readers of a compacted topic, and an operator. They are killed and paused, and start again.
 */
#ifndef LEAT_SIM_STREAMS_H
#define LEAT_SIM_STREAMS_H

#include <stdbool.h>

struct sim_host;

/* Draws the settings of the profile. */
void streams_draw(void);
void streams_begin(void);
bool streams_are_founded(const char **ret_why);
/* Kills or pauses one of the programs. */
void streams_disturb(void);
void streams_power_cut(const struct sim_host *host);
/* The faults have ended: the members finish their work, and an auditor reads everything. */
void streams_finish(void);
bool streams_are_over(const char **ret_why);

#endif
