/* SPDX-License-Identifier: Apache-2.0
 *
 * See snapshots.h. Tests: tests/service_sim, tests/apps/service/test_service_snapshots.py.
 */
#include "protocol/snapshots.h"

#include <assert.h>

#define GROWTH_FACTOR        2 /* of commands between snapshots, over the last snapshot's size */
#define WORTH_A_TRIM_BYTES   SERVICE_LIMIT(1u << 20, 1u << 10)
#define OVERDUE_UNCLAIMED_NS (30 * SECOND)
#define OVERDUE_CLAIMED_NS   SERVICE_LIMIT(900 * SECOND, 45 * SECOND)

/* ---- when ---- */

bool snapshot_is_wanted(const struct view *view)
{
    uint64_t wanted_offset = view->control->wanted_offset;
    return wanted_offset > control_newest(view->control).progress.offset &&
           view->own->progress.offset >= wanted_offset;
}

/* New commands make a snapshot due after some time, however few they are (SC5). */
static bool is_due_by_age(const struct view *view, uint64_t since_ns)
{
    uint64_t age_ns = control_snapshot_age_ns(view->control);
    return age_ns != 0 && view->now_ns >= time_after(since_ns, age_ns);
}

bool snapshot_is_due(const struct view *view, uint64_t first_ns)
{
    const struct control *control = view->control;
    const struct progress *own = &view->own->progress;
    const struct snapshot newest = control_newest(control);
    if (own->offset <= newest.progress.offset)
        return false;
    return own->command_bytes - newest.progress.command_bytes >=
               greater(control_snapshot_bytes(control), GROWTH_FACTOR * newest.bytes) ||
           is_due_by_age(view, newest.id != 0 ? newest.progress.time_ns : first_ns);
}

bool snapshot_needs_tick(const struct view *view)
{
    const struct control *control = view->control;
    const struct progress newest = control_newest(control).progress;
    uint64_t count = control->snapshot_count;
    uint64_t older_bytes = count > 1 ? control->snapshots[count - 2].progress.command_bytes : 0;
    return control->retention_ns != 0 && view->own->progress.offset == newest.offset &&
           newest.command_bytes - older_bytes >= WORTH_A_TRIM_BYTES &&
           is_due_by_age(view, newest.time_ns);
}

/* While a difference is on record nothing is trimmed, so no state is given up for a check. */
bool check_is_due(const struct control *control)
{
    const struct snapshot newest = control_newest(control);
    return control_needs_loads(control) && newest.id != 0 && !newest.was_loaded &&
           newest.suspicion == SUSPICION_NONE && control->dissent.kind == FAULT_NONE;
}

bool snapshot_is_overdue(const struct control *control, uint64_t now_ns)
{
    bool is_claimed = control_member(control, control->taker, now_ns) != NULL;
    return control->due_ns != 0 && control_senior(control, now_ns) &&
           now_ns > control->due_ns + (is_claimed ? OVERDUE_CLAIMED_NS : OVERDUE_UNCLAIMED_NS);
}

/* ---- who ---- */

/* The other processes. */
struct peers {
    bool may_live, may_take; /* some process does, and one that takes snapshots */
    bool serve;
    bool relieve;   /* one of them keeps up, and can give the replies */
    bool has_claim; /* one of them has the turn */
    bool is_better; /* one of them would disturb the replies less */
};

/* True if the senior is kept out of the work: it would have to reload, or it could die of it. */
static bool spares_senior(const struct control *control)
{
    return control_needs_loads(control) || control->fatal_take.kind != FAULT_NONE;
}

static bool can_relieve(const struct member *other, uint64_t now_ns)
{
    return member_serves(other, now_ns) && other->lag_ns == 0;
}

/* The publisher leaves the work to any standby, and its likely successor to any other standby. */
static struct peers peers_of(const struct view *view)
{
    const struct control *control = view->control;
    const struct member *own = view->own, *senior = control_senior(control, view->now_ns);
    struct peers peers = {0};
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *other = &control->members[i];
        if (!view_may_live(view, other))
            continue;
        bool is_alive = member_is_alive(other, view->now_ns);
        bool disturbs_less = own->role == LEAT_SERVER_PUBLISHER ||
                             (own->leader_node != 0 && other->leader_node == 0);
        peers.may_live = true;
        peers.may_take |= other->takes_snapshots != 0;
        peers.serve |= member_serves(other, view->now_ns);
        peers.relieve |= can_relieve(other, view->now_ns);
        peers.has_claim |= other->id == control->taker && is_alive;
        peers.is_better |= disturbs_less && other->takes_snapshots &&
                           member_is_spare(other, view->now_ns) &&
                           !(other == senior && spares_senior(control));
    }
    return peers;
}

static bool may_work(const struct view *view, const struct peers *peers)
{
    const struct member *own = view->own;
    bool has_claim = view->control->taker == own->id;
    return own->takes_snapshots && view->control->halt.kind == FAULT_NONE &&
           member_serves(own, view->now_ns) &&
           control_member(view->control, own->id, view->now_ns) && !peers->has_claim &&
           (has_claim || !peers->is_better);
}

bool snapshot_has_turn(const struct view *view)
{
    const struct control *control = view->control;
    const struct peers peers = peers_of(view);
    if (!may_work(view, &peers))
        return false;
    if (control->fatal_take.kind != FAULT_NONE && !peers.serve)
        return false; /* SC3: the last process does not repeat what has killed another */
    if (!spares_senior(control))
        return true;
    if (!view_is_senior(view))
        return peers.relieve;
    /* The senior leaves the snapshot to another process, if one may take it (SC4). */
    return !peers.may_take || (!peers.serve && snapshot_is_wanted(view));
}

bool check_has_turn(const struct view *view)
{
    const struct control *control = view->control;
    const struct peers peers = peers_of(view);
    if (!may_work(view, &peers))
        return false;
    if (!view_is_senior(view))
        return peers.relieve;
    /* SC1, and SC3 for the last process. Another's snapshot may stem from a wrong build. */
    return !peers.may_live && control->fatal_load.kind == FAULT_NONE &&
           control_newest(control).id == view->own_snapshot_id;
}

bool check_is_owed(const struct view *view)
{
    return check_is_due(view->control) &&
           (peers_of(view).may_live || control_newest(view->control).id == view->own_snapshot_id);
}

/* A process counts as alive for five seconds after its death, so only a new report will do. */
bool claim_is_relieved(const struct view *view)
{
    const struct control *control = view->control;
    bool is_relieved = !spares_senior(control) || view_is_senior(view);
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *other = &control->members[i];
        is_relieved |= other->id != view->own->id && can_relieve(other, view->now_ns) &&
                       other->seen_ns > control->claim_ns;
    }
    return is_relieved;
}

/* ---- which ---- */

void control_add_snapshot(struct control *draft, const struct snapshot *snapshot)
{
    assert(snapshot->progress.offset > control_newest(draft).progress.offset);
    if (draft->snapshot_count == CONTROL_SNAPSHOTS) {
        uint64_t victim = 0;
        while (control_needs_loads(draft) && victim < CONTROL_SNAPSHOTS &&
               draft->snapshots[victim].was_loaded)
            victim++;
        control_drop_snapshot(draft, victim % CONTROL_SNAPSHOTS);
    }
    draft->snapshots[draft->snapshot_count++] = *snapshot;
    draft->trouble = draft->fatal_take = (struct fault){0};
    draft->due_ns = 0;
}

/* The older of the two newest snapshots that a process has loaded. */
const struct snapshot *control_trim_limit(const struct control *control, uint64_t now_ns)
{
    unsigned loaded = 0;
    if (control_is_disputed(control, now_ns))
        return NULL;
    for (uint64_t i = control->snapshot_count; i-- > 0;) {
        if (control->snapshots[i].was_loaded && ++loaded == 2)
            return &control->snapshots[i];
    }
    return NULL;
}

unsigned control_bases(const struct control *control,
                       struct snapshot ret_bases[CONTROL_SNAPSHOTS + 1])
{
    unsigned count = 0;
    for (uint64_t i = control->snapshot_count; i-- > 0;) {
        if (control->snapshots[i].suspicion != SUSPICION_KILLED)
            ret_bases[count++] = control->snapshots[i];
    }
    ret_bases[count++] = (struct snapshot){0};
    for (uint64_t i = control->snapshot_count; i-- > 0;) {
        if (control->snapshots[i].suspicion == SUSPICION_KILLED)
            ret_bases[count++] = control->snapshots[i];
    }
    assert(count <= CONTROL_SNAPSHOTS + 1);
    return count;
}
