/* SPDX-License-Identifier: Apache-2.0
 *
 * SB3: a round leaves the room that a promotion of its cut needs. It may borrow what storing that
 * cut will free, because a promotion of the stored cut can take that back. So a trim helps a
 * follower that waits for room. See follower.h.
 */
#include <inttypes.h>

#include "base/compare.h"
#include "standby/follower.h"
#include "standby/room.h"
#include "standby/sweep.h"

#define MIB             (UINT64_C(1) << 20)
#define ALLOWANCE_BYTES (16 * MIB) /* between two looks, because others use the disk too */

static uint64_t freed_by_storing(const struct follower *follower)
{
    const struct standby_cut *target = follower->target;
    struct standby_sweep sweep = {.directory = &follower->directory, .only_counts = true};
    for (uint32_t i = 0; i < target->log_count; i++)
        (void)standby_sweep_log(&sweep, target->logs[i].row.log_id, follower->copies[i].start_pos,
                                target->logs[i].end_pos);
    (void)standby_sweep_others(&sweep, target);
    return sweep.bytes;
}

/* What the round may still write. It is at least `wanted_bytes` if the room allows that. */
static uint64_t allowance_of(const struct follower *follower, const struct standby_room *room,
                             uint64_t wanted_bytes)
{
    if (!room->can_link) /* the round takes none of that room, but its cut needs more of it */
        return room->free_bytes >= room->need_bytes ? UINT64_MAX : 0;
    /* The cut's two files and their drafts, and the file system's own blocks. */
    uint64_t kept_bytes = room->need_bytes + 4 * standby_cut_bytes(follower->target) + MIB / 2;
    uint64_t free_bytes = room->free_bytes;
    if (free_bytes < kept_bytes + wanted_bytes)
        free_bytes += freed_by_storing(follower);
    return larger(free_bytes, kept_bytes) - kept_bytes;
}

int follow_room_take(struct follower *follower, uint64_t length_bytes)
{
    struct standby_room room;
    uint64_t bytes = length_bytes + 2ull * LEAT_BLOCK_BYTES; /* a partial block, and a directory */
    if (bytes > follower->allowance_bytes) {
        /* The verdict tells of a place that no node could use. */
        if (standby_room_measure(follower->future, &follower->directory, follower->target, &room) !=
            LEAT_OK)
            return LEAT_OK;
        follower->allowance_bytes =
            least(allowance_of(follower, &room, bytes), larger(bytes, ALLOWANCE_BYTES));
        if (bytes > follower->allowance_bytes)
            return standby_fail(follower->state.delay, LEAT_ENOSPACE,
                                "the follower keeps %" PRIu64
                                " MiB of %s free for a promotion: free some space on that disk",
                                (room.need_bytes + MIB - 1) / MIB, room.place);
    }
    follower->allowance_bytes -= bytes;
    return LEAT_OK;
}
