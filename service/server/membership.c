/* SPDX-License-Identifier: Apache-2.0
 *
 * Passes news between the program's thread and the control record. See steward.h.
 */
#include <inttypes.h>
#include <unistd.h>

#include "server/steward.h"

#define HOLD_NS       (10 * SECOND)      /* so that a stuck process does not prolong a halt */
#define REPORT_GAP_NS (20 * MILLISECOND) /* between two reports of a change */

void steward_exchange(struct steward *steward)
{
    pthread_mutex_lock(&steward->lock);
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c): copied
     * bytewise */
    bool has_changed = memcmp(&steward->given, &steward->orders, sizeof(steward->orders)) != 0;
    memcpy(&steward->given, &steward->orders, sizeof(steward->orders));
    if (steward->told.generation == steward->orders.generation)
        steward->standing = steward->told;
    pthread_mutex_unlock(&steward->lock);
    if (has_changed) {
        atomic_store(&steward->has_orders, true);
        system_signal(steward->program_wake);
    }
    if (steward->standing.fault.kind != FAULT_NONE && !steward->is_fault_taken) {
        steward->is_fault_taken = true;
        steward->unsaid = steward->standing.fault;
    }
}

void steward_unload(struct steward *steward)
{
    steward->orders = (struct orders){.generation = steward->orders.generation + 1,
                                      .is_held = steward->orders.is_held,
                                      .halt = steward->orders.halt};
    steward->standing = (struct standing){0};
    steward->is_fault_taken = steward->is_taking = false;
    steward->lag_offset = 0;
    steward_exchange(steward);
    pthread_mutex_lock(&steward->lock);
    if (steward->base_file >= 0)
        close(steward->base_file);
    if (steward->taken.file >= 0)
        close(steward->taken.file);
    steward->base_file = steward->taken.file = -1;
    pthread_mutex_unlock(&steward->lock);
}

static void record_fault(const struct steward *steward, struct control *draft)
{
    const struct fault *fault = &steward->unsaid;
    struct fault *slot = fault->kind <= FAULT_STALE_SNAPSHOT ? &draft->halt
                         : fault->kind <= FAULT_TOO_OLD      ? &draft->failure
                                                             : &draft->trouble;
    struct fault named;
    if (fault->kind == FAULT_NONE || (slot == &draft->halt && slot->kind != FAULT_NONE))
        return;
    fault_write(&named, FAULT_NONE, 0, "process %" PRIu32 " on %s: %s", steward->member.pid,
                steward->member.host, fault->text);
    *slot = *fault;
    memcpy(slot->text, named.text, sizeof(slot->text));
    if (fault->kind == FAULT_SNAPSHOT)
        draft->wanted_offset = 0;
}

/* Its own slot, or else the one that has been silent for longest, if that is free or dead. */
static struct member *member_slot(struct control *draft, uint64_t id, uint64_t now_ns)
{
    struct member *oldest = draft->members;
    for (struct member *member = draft->members; member < draft->members + CONTROL_MEMBERS;
         member++) {
        if (member->id == id)
            return member;
        if (member->seen_ns < oldest->seen_ns)
            oldest = member;
    }
    return member_is_alive(oldest, now_ns) ? NULL : oldest;
}

static int report(struct store *store, struct control *draft, void *context)
{
    const struct steward *steward = context;
    const struct member *own = &steward->member;
    bool is_leaving = atomic_load(&steward->is_closing),
         is_current = draft->epoch == steward->epoch;
    struct member *slot = member_slot(draft, own->id, store->control_time_ns);
    if (slot) { /* a process without a slot works, but is not listed and takes no snapshots */
        /* A free slot still tells leat health how far the commands were applied. */
        *slot = is_leaving ? (struct member){.offset = own->offset, .version = own->version} : *own;
        slot->role = is_current ? slot->role : LEAT_SERVER_LOADING;
    }
    if (draft->taker == own->id && (is_leaving || !steward->is_taking))
        draft->taker = 0;
    if (!is_current)
        return LEAT_OK;
    if (own->offset > draft->failure.offset)
        draft->failure = (struct fault){0};
    for (uint64_t i = 0; i < draft->snapshot_count; i++) {
        if (steward->standing.is_restored && draft->snapshots[i].id == steward->base.id)
            draft->snapshots[i].was_loaded = true;
    }
    record_fault(steward, draft);
    return LEAT_OK;
}

static uint8_t role_of(const struct steward *steward)
{
    return (uint8_t)(steward->orders.halt.kind != FAULT_NONE ? LEAT_SERVER_HALTED
                                                             : steward->standing.role);
}

int steward_report(struct steward *steward)
{
    const struct standing *standing = &steward->standing;
    struct member *member = &steward->member;
    member->offset = standing->is_restored ? atomic_load(&steward->offset) : 0;
    member->version = standing->progress.version;
    member->sessions = standing->sessions;
    member->timers = standing->timers;
    member->leader_node = (uint16_t)standing->leader_node;
    member->role = role_of(steward);
    int rc = control_change(&steward->store, report, steward);
    steward->report_ns = system_now_ns() + MEMBER_BEAT_NS;
    if (rc == LEAT_OK)
        steward->unsaid = (struct fault){0};
    return rc;
}

static bool report_is_due(const struct steward *steward)
{
    const struct standing *standing = &steward->standing;
    const struct member *member = &steward->member;
    bool has_changed = member->role != role_of(steward) ||
                       member->version != standing->progress.version ||
                       member->leader_node != standing->leader_node;
    return steward->unsaid.kind != FAULT_NONE ||
           system_now_ns() + (has_changed ? MEMBER_BEAT_NS - REPORT_GAP_NS : 0) >=
               steward->report_ns;
}

static uint32_t successor_node(const struct store *store)
{
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &store->control.members[i];
        if (member_is_spare(member, store->control_time_ns) && member->leader_node != 0 &&
            member->id != store->control.taker)
            return member->leader_node;
    }
    return 0;
}

static void review_hold(struct steward *steward)
{
    const struct store *store = &steward->store;
    bool is_disputed = false;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *other = &store->control.members[i];
        is_disputed |= other->id != steward->member.id &&
                       member_is_alive(other, store->control_time_ns) &&
                       (other->role == LEAT_SERVER_LOADING || other->role == LEAT_SERVER_HALTED);
    }
    if (store->control.halt.kind != FAULT_NONE)
        steward->held_until_ns = system_now_ns() + HOLD_NS;
    else if (!is_disputed)
        steward->held_until_ns = 0;
    steward->orders.is_held = system_now_ns() < steward->held_until_ns;
}

int steward_attend(struct steward *steward)
{
    steward_exchange(steward);
    int rc = report_is_due(steward) ? steward_report(steward) : control_follow(&steward->store);
    steward->orders.halt = steward->store.control.halt;
    review_hold(steward);
    steward->orders.successor_node = successor_node(&steward->store);
    steward_exchange(steward);
    return rc;
}

int steward_pulse(void *context)
{
    struct steward *steward = context;
    const struct control *control = &steward->store.control;
    int rc = steward_attend(steward);
    if (client_error_is_final(rc))
        return rc;
    bool is_pointless = atomic_load(&steward->is_closing) || control->epoch != steward->epoch ||
                        control->halt.kind != FAULT_NONE || steward->standing.wants_load ||
                        (steward->is_taking && control->taker != steward->member.id);
    return is_pointless ? LEAT_EAGAIN : LEAT_OK;
}
