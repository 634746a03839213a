/* SPDX-License-Identifier: Apache-2.0
 *
 * The end of a run: all nodes stop, and what their disks have of each log, segments and journal, is
 * the same bytes on all of them. Read as `leat verify --digest` does, not through nodes or libleat.
 */
#ifndef LEAT_SIM_DIGESTS_H
#define LEAT_SIM_DIGESTS_H

#include <stdbool.h>

/* Stops the cluster for good; all of it has converged. */
void digests_begin(void);
/* False: not yet, *ret_why says what is missed. Disks that nobody hurt were compared then. */
bool digests_are_done(const char **ret_why);

#endif
