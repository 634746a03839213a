/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes a snapshot (SV5): claim the turn in the control record, let the program write, wait until
 * the output so far is confirmed, store the pieces, and list the snapshot.
 * Tests: tests/apps/service/test_service_snapshots.py.
 */
#include <inttypes.h>
#include <unistd.h>

#include "server/steward.h"

#define FAILED_REST_NS (60 * SECOND)
#define GROWTH_FACTOR  2 /* of commands between snapshots, over the last snapshot's size */

static bool snapshot_is_due(const struct steward *steward, const struct control *control)
{
    const struct progress *own = &steward->standing.progress;
    const struct snapshot newest = control_newest(control);
    uint64_t least = control->snapshot_bytes != 0 ? control->snapshot_bytes : SNAPSHOT_BYTES;
    if (own->offset <= newest.progress.offset)
        return false;
    if (control->wanted_offset > newest.progress.offset && own->offset >= control->wanted_offset)
        return true;
    if (control->snapshot_bytes == 0 && control->retention_bytes != 0)
        least = lesser(least, control->retention_bytes / 4);
    return system_now_ns() >= steward->snapshot_ns &&
           own->command_bytes - newest.progress.command_bytes >=
               greater(least, GROWTH_FACTOR * newest.bytes);
}

/* The publisher leaves it to any standby, and its likely successor to any other standby. */
static bool has_turn(const struct steward *steward, const struct control *control)
{
    const struct standing *standing = &steward->standing;
    uint64_t now_ns = steward->store.control_time_ns;
    bool is_listed = false, publishes = standing->role == LEAT_SERVER_PUBLISHER;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *other = &control->members[i];
        bool is_better = publishes || (standing->leader_node != 0 && other->leader_node == 0);
        if (other->id == steward->member.id)
            is_listed = true;
        else if ((other->id == control->taker && member_is_alive(other, now_ns)) ||
                 (is_better && other->takes_snapshots && member_is_spare(other, now_ns)))
            return false;
    }
    return is_listed && (publishes || standing->role == LEAT_SERVER_STANDBY);
}

static bool is_current(const struct steward *steward, const struct control *control)
{
    return control->epoch == steward->epoch && control->halt.kind == FAULT_NONE;
}

static bool may_begin(const struct steward *steward, const struct control *control)
{
    return steward->member.takes_snapshots && is_current(steward, control) &&
           snapshot_is_due(steward, control) && has_turn(steward, control);
}

static int claim_turn(struct store *store, struct control *draft, void *context)
{
    const struct steward *steward = context;
    (void)store;
    if (!may_begin(steward, draft))
        return LEAT_EAGAIN;
    draft->taker = steward->member.id;
    return LEAT_OK;
}

struct listing {
    const struct steward *steward;
    struct snapshot snapshot;
};

static int list_snapshot(struct store *store, struct control *draft, void *context)
{
    const struct listing *listing = context;
    const struct progress *progress = &listing->snapshot.progress;
    if (!is_current(listing->steward, draft) || draft->taker != listing->steward->member.id ||
        progress->offset <= control_newest(draft).progress.offset ||
        store_has_history(store, progress) != 1)
        return LEAT_EAGAIN;
    control_add_snapshot(draft, &listing->snapshot);
    draft->taker = 0;
    draft->trouble = (struct fault){0};
    return LEAT_OK;
}

static int store_taken(struct steward *steward, struct taken *taken)
{
    struct store *store = &steward->store;
    struct listing listing = {steward, {.progress = taken->progress}};
    int rc = snapshot_upload(store, taken->file, &listing.snapshot,
                             (struct store_pulse){steward_pulse, steward});
    close(taken->file);
    taken->file = -1;
    if (rc == LEAT_OK)
        return control_change(store, list_snapshot, &listing);
    if (rc != LEAT_EAGAIN)
        fault_write(&taken->fault, FAULT_SNAPSHOT, taken->progress.offset,
                    "storing the snapshot at offset %" PRIu64 " failed: %s", taken->progress.offset,
                    leat_error_text(rc));
    return rc;
}

int steward_take(struct steward *steward)
{
    struct taken *taken = &steward->taken; /* the steward's, once the standing has counted it */
    if (!steward->is_taking) {
        if (!may_begin(steward, &steward->store.control))
            return LEAT_OK;
        int rc = control_change(&steward->store, claim_turn, steward);
        steward->is_taking = rc == LEAT_OK;
        steward->orders.snapshots += steward->is_taking;
        return rc;
    }
    if (steward->standing.snapshots != steward->orders.snapshots ||
        steward->standing.confirmed_offset < taken->progress.output_offset)
        return LEAT_OK;
    int rc = taken->file >= 0 ? store_taken(steward, taken) : LEAT_EREJECTED;
    steward->is_taking = false;
    steward->trim_ns = 0;
    if (taken->fault.kind != FAULT_NONE && steward->unsaid.kind == FAULT_NONE) {
        steward->unsaid = taken->fault;
        steward->snapshot_ns = system_now_ns() + FAILED_REST_NS;
    }
    if (rc == LEAT_OK && control_needs_loads(&steward->store.control))
        steward_unload(steward); /* SV6: it loads the snapshot, and is compared with the others */
    return rc;
}
