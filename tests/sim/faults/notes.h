/* SPDX-License-Identifier: Apache-2.0
 *
 * The notes between the leaders of a transaction's logs. notes.c injects faults and checks what the
 * notes say. detours.c cuts the links that they would take.
 */
#ifndef LEAT_SIM_NOTES_H
#define LEAT_SIM_NOTES_H

#include <stdbool.h>
#include <stdint.h>

struct node_append;

/* notes.c */
/* A fault: no forwarded part reaches one log for a while, so that the log has to bar them. */
void notes_lose_parts(void);
void notes_lose_parts_until(uint32_t log, uint64_t until_ns);
bool notes_part_is_lost(uint32_t log, const struct node_append *append);
/* After a pass, when its commits are known to the checkers. */
void notes_check(void);

/* detours.c */
/* Cuts links of a healed cluster and starts transactions. False: this run has no such phase. */
bool detours_begin(void);
/* The transactions are decided, or a log has lost what TX12 assumes. */
bool detours_are_over(const char **ret_why);

#endif
