/* SPDX-License-Identifier: Apache-2.0
 *
 * L4: a leader's disk is stuck, and all else is well. The check knows only what the simulator did
 * and what its clients saw. It asks the node for no estimate and no reason.
 */
#ifndef LEAT_SIM_STUCK_H
#define LEAT_SIM_STUCK_H

#include <stdbool.h>
#include <stdint.h>

/* That node's disk does nothing from now on. */
void stuck_begin(unsigned node);
/* A client on `host` got an acknowledgement for an append that it had started at `started_ns`. */
void stuck_note_append(unsigned host, uint32_t log, uint64_t started_ns);
/* The node's logs now have the writes that it is judged by. */
void stuck_note_writes(void);
/* The disk has been stuck for as long as a leader may put up with. Returns for how much longer the
 * nodes may distrust every successor, because they remember the run's faults (FT7). */
uint64_t stuck_note_deadline(void);
/* The node leads none of the logs that it had to hand over by that deadline. */
bool stuck_has_handed_over(void);
/* The others have committed those writes without it. */
bool stuck_writes_are_committed(void);

#endif
