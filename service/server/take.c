/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes a snapshot (SV5): claim the turn in the control record, let the program write, wait until
 * the output so far is confirmed, store the pieces, and list the snapshot.
 * Tests: tests/apps/service/test_service_snapshots.py.
 */
#include <inttypes.h>
#include <unistd.h>

#include "server/agent.h"

#define FAILED_REST_NS (60 * SECOND)
#define GROWTH_FACTOR  2 /* of commands between snapshots, over the last snapshot's size */

static bool snapshot_is_due(const struct agent *agent, const struct control *control)
{
    const struct progress *own = &agent->status.progress;
    const struct snapshot newest = control_newest(control);
    uint64_t least = control->snapshot_bytes != 0 ? control->snapshot_bytes : SNAPSHOT_BYTES;
    if (own->offset <= newest.progress.offset)
        return false;
    if (control->wanted_offset > newest.progress.offset && own->offset >= control->wanted_offset)
        return true;
    if (control->snapshot_bytes == 0 && control->retention_bytes != 0)
        least = lesser(least, control->retention_bytes / 4);
    return system_now_ns() >= agent->snapshot_ns &&
           own->command_bytes - newest.progress.command_bytes >=
               greater(least, GROWTH_FACTOR * newest.bytes);
}

/* The publisher leaves it to any standby, and its likely successor to any other standby. */
static bool has_turn(const struct agent *agent, const struct control *control)
{
    const struct status *status = &agent->status;
    uint64_t now_ns = agent->store.control_time_ns;
    bool is_listed = false, publishes = status->role == LEAT_SERVER_PUBLISHER;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *other = &control->members[i];
        bool is_better = publishes || (status->leader_node != 0 && other->leader_node == 0);
        if (other->id == agent->member.id)
            is_listed = true;
        else if ((other->id == control->taker && member_is_alive(other, now_ns)) ||
                 (is_better && other->takes_snapshots && member_is_spare(other, now_ns)))
            return false;
    }
    return is_listed && (publishes || status->role == LEAT_SERVER_STANDBY);
}

static bool is_current(const struct agent *agent, const struct control *control)
{
    return control->epoch == agent->epoch && control->halt.kind == FAULT_NONE;
}

static bool may_begin(const struct agent *agent, const struct control *control)
{
    return agent->member.takes_snapshots && is_current(agent, control) &&
           snapshot_is_due(agent, control) && has_turn(agent, control);
}

static int claim_turn(struct store *store, struct control *draft, void *context)
{
    const struct agent *agent = context;
    (void)store;
    if (!may_begin(agent, draft))
        return LEAT_EAGAIN;
    draft->taker = agent->member.id;
    return LEAT_OK;
}

struct listing {
    const struct agent *agent;
    struct snapshot snapshot;
};

static int list_snapshot(struct store *store, struct control *draft, void *context)
{
    const struct listing *listing = context;
    const struct progress *progress = &listing->snapshot.progress;
    if (!is_current(listing->agent, draft) || draft->taker != listing->agent->member.id ||
        progress->offset <= control_newest(draft).progress.offset ||
        store_has_history(store, progress) != 1)
        return LEAT_EAGAIN;
    control_add_snapshot(draft, &listing->snapshot);
    draft->taker = 0;
    draft->trouble = (struct fault){0};
    return LEAT_OK;
}

static int store_taken(struct agent *agent, struct taken *taken)
{
    struct store *store = &agent->store;
    struct listing listing = {agent, {.progress = taken->progress}};
    int rc = snapshot_upload(store, taken->file, &listing.snapshot,
                             (struct store_pulse){agent_pulse, agent});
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

int agent_take(struct agent *agent)
{
    struct taken *taken = &agent->taken; /* the agent's, once the status has counted it */
    if (!agent->is_taking) {
        if (!may_begin(agent, &agent->store.control))
            return LEAT_OK;
        int rc = control_change(&agent->store, claim_turn, agent);
        agent->is_taking = rc == LEAT_OK;
        agent->instructions.snapshots += agent->is_taking;
        return rc;
    }
    if (agent->status.snapshots != agent->instructions.snapshots ||
        agent->status.confirmed_offset < taken->progress.output_offset)
        return LEAT_OK;
    int rc = taken->file >= 0 ? store_taken(agent, taken) : LEAT_EREJECTED;
    agent->is_taking = false;
    agent->trim_ns = 0;
    if (taken->fault.kind != FAULT_NONE && agent->unreported.kind == FAULT_NONE) {
        agent->unreported = taken->fault;
        agent->snapshot_ns = system_now_ns() + FAILED_REST_NS;
    }
    if (rc == LEAT_OK && control_needs_loads(&agent->store.control))
        agent_unload(agent); /* SV6: it loads the snapshot, and is compared with the others */
    return rc;
}
