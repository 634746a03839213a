/* SPDX-License-Identifier: Apache-2.0
 *
 * Logs that come and go beside those of the run: each is made by a process of its own, which
 * appends a little to it and then, as a rule, deletes it. Whatever fails meanwhile, in the end all
 * nodes have the same logs: all that were made and not deleted, and none that was deleted.
 */
#ifndef LEAT_SIM_PASSING_H
#define LEAT_SIM_PASSING_H

#include <stdbool.h>

void passing_begin(void);
/* One more comes; false: there were enough, or the run's own are not all there yet. */
bool passing_one(unsigned node);
/* All of these processes have ended. */
bool passing_is_over(void);
/* Each node is asked which logs there are, and one where those end that are left. */
void passing_audit_begin(void);
bool passing_is_audited(const char **ret_why);

#endif
