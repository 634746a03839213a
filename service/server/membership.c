/* SPDX-License-Identifier: Apache-2.0
 *
 * Passes news between the program's thread and the control record. See agent.h.
 */
#include <inttypes.h>
#include <unistd.h>

#include "server/agent.h"

#define HOLD_NS       (10 * SECOND)      /* so that a stuck process does not prolong a halt */
#define REPORT_GAP_NS (20 * MILLISECOND) /* between two reports of a change */

void agent_exchange(struct agent *agent)
{
    pthread_mutex_lock(&agent->lock);
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c): copied
     * bytewise */
    bool has_changed =
        memcmp(&agent->given, &agent->instructions, sizeof(agent->instructions)) != 0;
    memcpy(&agent->given, &agent->instructions, sizeof(agent->instructions));
    if (agent->told.generation == agent->instructions.generation)
        agent->status = agent->told;
    pthread_mutex_unlock(&agent->lock);
    if (has_changed) {
        atomic_store(&agent->has_instructions, true);
        system_signal(agent->program_wake);
    }
    if (agent->status.fault.kind != FAULT_NONE && !agent->is_fault_taken) {
        agent->is_fault_taken = true;
        agent->unreported = agent->status.fault;
    }
}

void agent_unload(struct agent *agent)
{
    agent->instructions = (struct instructions){.generation = agent->instructions.generation + 1,
                                                .is_held = agent->instructions.is_held,
                                                .halt = agent->instructions.halt};
    agent->status = (struct status){0};
    agent->is_fault_taken = agent->is_taking = false;
    agent->lag_offset = 0;
    agent_exchange(agent);
    pthread_mutex_lock(&agent->lock);
    if (agent->base_file >= 0)
        close(agent->base_file);
    if (agent->taken.file >= 0)
        close(agent->taken.file);
    agent->base_file = agent->taken.file = -1;
    pthread_mutex_unlock(&agent->lock);
}

static void record_fault(const struct agent *agent, struct control *draft)
{
    const struct fault *fault = &agent->unreported;
    struct fault *slot = fault->kind <= FAULT_STALE_SNAPSHOT ? &draft->halt
                         : fault->kind <= FAULT_TOO_OLD      ? &draft->failure
                                                             : &draft->trouble;
    struct fault named;
    if (fault->kind == FAULT_NONE || (slot == &draft->halt && slot->kind != FAULT_NONE))
        return;
    fault_write(&named, FAULT_NONE, 0, "process %" PRIu32 " on %s: %s", agent->member.pid,
                agent->member.host, fault->text);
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
    const struct agent *agent = context;
    const struct member *own = &agent->member;
    bool is_leaving = atomic_load(&agent->is_closing), is_current = draft->epoch == agent->epoch;
    struct member *slot = member_slot(draft, own->id, store->control_time_ns);
    if (slot) { /* a process without a slot works, but is not listed and takes no snapshots */
        /* A free slot still tells leat health how far the commands were applied. */
        *slot = is_leaving ? (struct member){.offset = own->offset, .version = own->version} : *own;
        slot->role = is_current ? slot->role : LEAT_SERVER_LOADING;
    }
    if (draft->taker == own->id && (is_leaving || !agent->is_taking))
        draft->taker = 0;
    if (!is_current)
        return LEAT_OK;
    if (own->offset > draft->failure.offset)
        draft->failure = (struct fault){0};
    for (uint64_t i = 0; i < draft->snapshot_count; i++) {
        if (agent->status.is_restored && draft->snapshots[i].id == agent->base.id)
            draft->snapshots[i].was_loaded = true;
    }
    record_fault(agent, draft);
    return LEAT_OK;
}

static uint8_t role_of(const struct agent *agent)
{
    return (uint8_t)(agent->instructions.halt.kind != FAULT_NONE ? LEAT_SERVER_HALTED
                                                                 : agent->status.role);
}

int agent_report(struct agent *agent)
{
    const struct status *status = &agent->status;
    struct member *member = &agent->member;
    member->offset = status->is_restored ? atomic_load(&agent->offset) : 0;
    member->version = status->progress.version;
    member->sessions = status->sessions;
    member->timers = status->timers;
    member->leader_node = (uint16_t)status->leader_node;
    member->role = role_of(agent);
    int rc = control_change(&agent->store, report, agent);
    agent->report_ns = system_now_ns() + MEMBER_BEAT_NS;
    if (rc == LEAT_OK)
        agent->unreported = (struct fault){0};
    return rc;
}

static bool report_is_due(const struct agent *agent)
{
    const struct status *status = &agent->status;
    const struct member *member = &agent->member;
    bool has_changed = member->role != role_of(agent) ||
                       member->version != status->progress.version ||
                       member->leader_node != status->leader_node;
    return agent->unreported.kind != FAULT_NONE ||
           system_now_ns() + (has_changed ? MEMBER_BEAT_NS - REPORT_GAP_NS : 0) >= agent->report_ns;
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

static void review_hold(struct agent *agent)
{
    const struct store *store = &agent->store;
    bool is_disputed = false;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *other = &store->control.members[i];
        is_disputed |= other->id != agent->member.id &&
                       member_is_alive(other, store->control_time_ns) &&
                       (other->role == LEAT_SERVER_LOADING || other->role == LEAT_SERVER_HALTED);
    }
    if (store->control.halt.kind != FAULT_NONE)
        agent->held_until_ns = system_now_ns() + HOLD_NS;
    else if (!is_disputed)
        agent->held_until_ns = 0;
    agent->instructions.is_held = system_now_ns() < agent->held_until_ns;
}

int agent_attend(struct agent *agent)
{
    agent_exchange(agent);
    int rc = report_is_due(agent) ? agent_report(agent) : control_follow(&agent->store);
    agent->instructions.halt = agent->store.control.halt;
    review_hold(agent);
    agent->instructions.successor_node = successor_node(&agent->store);
    agent_exchange(agent);
    return rc;
}

int agent_pulse(void *context)
{
    struct agent *agent = context;
    const struct control *control = &agent->store.control;
    int rc = agent_attend(agent);
    if (client_error_is_final(rc))
        return rc;
    bool is_pointless = atomic_load(&agent->is_closing) || control->epoch != agent->epoch ||
                        control->halt.kind != FAULT_NONE || agent->status.wants_load ||
                        (agent->is_taking && control->taker != agent->member.id);
    return is_pointless ? LEAT_EAGAIN : LEAT_OK;
}
