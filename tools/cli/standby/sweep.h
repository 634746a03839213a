/* SPDX-License-Identifier: Apache-2.0
 *
 * SB3: frees what neither the stored cut nor the round has: whole segments, and the bytes behind
 * the cut in its last ones. It touches no name that a follower would not make. One thread for each.
 */
#ifndef LEAT_TOOLS_STANDBY_SWEEP_H
#define LEAT_TOOLS_STANDBY_SWEEP_H

#include "standby/directory.h"

struct standby_sweep {
    const struct standby_directory *directory;
    const struct standby_cut *stored; /* NULL: none */
    bool only_counts;
    uint64_t bytes; /* that it has freed, or would */
};

/* The round has [start_pos, end_pos) of the log. False: it must be repeated. */
bool standby_sweep_log(struct standby_sweep *sweep, uint32_t log_id, uint64_t start_pos,
                       uint64_t end_pos);
/* The logs that the round's cut lacks; without a round, all. False: it must be repeated. */
bool standby_sweep_others(struct standby_sweep *sweep, const struct standby_cut *target);

#endif
