/* SPDX-License-Identifier: Apache-2.0
 *
 * Programs that ask a node for the figures of the logs that other nodes lead, as leat top does.
 *
 *   FG1  A figure names a node that has led the log in that term.
 *   FG2  A figure is no older than the question.
 *   FG3  In a healed cluster, any node gives a figure of every log.
 */
#ifndef LEAT_SIM_WATCHERS_H
#define LEAT_SIM_WATCHERS_H

#include <stdbool.h>
#include <stdint.h>

struct sim_host;

void watchers_draw(void);
/* They run until the faults end. */
void watchers_begin(void);
void watchers_power_cut(const struct sim_host *host);
/* After each pass of a leader. */
void watchers_note_leader(unsigned node, uint32_t log, uint32_t term, uint64_t next_offset);

/* Starts one watcher in a healed cluster; false: this run has none. */
bool watchers_last_begin(void);
bool watchers_have_seen_all(const char **ret_why);

#endif
