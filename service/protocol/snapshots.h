/* SPDX-License-Identifier: Apache-2.0
 *
 * When a snapshot is due, who takes and who checks it, which one a process loads, and which ones
 * allow a trim. To *check* a snapshot, a process replaces its state by it and catches up (SV6).
 * Every time here is log time.
 */
#ifndef LEAT_SERVICE_SNAPSHOTS_H
#define LEAT_SERVICE_SNAPSHOTS_H

#include "protocol/members.h"

/* An operator waits for a snapshot that this process could take. */
bool snapshot_is_wanted(const struct view *view);
/* By the size or the age of the commands since the last one. `first_ns` is the time of the first
 * command that this process has applied. */
bool snapshot_is_due(const struct view *view, uint64_t first_ns);
/* A trim needs a second snapshot, and so a quiet service needs one more record. */
bool snapshot_needs_tick(const struct view *view);
bool check_is_due(const struct control *control);

bool snapshot_has_turn(const struct view *view);
bool check_has_turn(const struct view *view);
/* A check is due, and this process or another one could make it. */
bool check_is_owed(const struct view *view);
/* False until another process, which can give the replies, has seen this one's claim (SC4). */
bool claim_is_relieved(const struct view *view);

/* Lists a snapshot, and drops the oldest one that SV6 does not need. */
void control_add_snapshot(struct control *draft, const struct snapshot *snapshot);
/* The snapshot up to which a retention may trim the commands, or NULL (SV6, SC2). */
const struct snapshot *control_trim_limit(const struct control *control, uint64_t now_ns);

/* The states from which a process tries to start, in that order (SC3). The empty state is a
 * snapshot of zeros. Returns how many. */
unsigned control_bases(const struct control *control,
                       struct snapshot ret_bases[CONTROL_SNAPSHOTS + 1]);

/* True if a snapshot or a check has been due for too long (SC4). */
bool snapshot_is_overdue(const struct control *control, uint64_t now_ns);

#endif
