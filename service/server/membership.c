/* SPDX-License-Identifier: Apache-2.0
 *
 * Passes news between the program's thread and the control record. See agent.h.
 */
#include <assert.h>
#include <unistd.h>

#include "server/agent.h"

#define HOLD_NS       (10 * SECOND)        /* so that a stuck process does not prolong a halt */
#define REPORT_GAP_NS (20 * MILLISECOND)   /* between two reports of a change */
#define UNSTEADY_NS   (3 * MEMBER_BEAT_NS) /* between two reports that have succeeded */

/* The role and the state take effect here at once, and for the others with the next report. */
static void describe_member(struct agent *agent)
{
    const struct status *status = &agent->status;
    struct member *member = &agent->report.member;
    if (status->state != PROCESS_DISCARDED)
        member->offset = status->state >= PROCESS_RESTORED ? server_offset(agent->server) : 0;
    member->progress = status->progress;
    member->version = status->progress.version;
    member->compared_begin = status->compared_offset;
    member->compared_end = status->confirmed_offset;
    member->sessions = status->sessions;
    member->timers = status->timers;
    member->leader_node = (uint16_t)status->leader_node;
    member->role =
        (uint8_t)(agent->instructions.halt.kind != FAULT_NONE ? LEAT_SERVER_HALTED : status->role);
    member->is_disputing = agent->difference.kind != FAULT_NONE;
    agent->report.timer_ns = status->timer_ns;
    if (atomic_load(
            &agent->server->is_asked_to_stop)) /* if it is killed now, the snapshot is not why */
        member->attempt = ATTEMPT_NONE;
}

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
    bool is_outdated = agent->status.fault.kind == FAULT_DIFFERENCE &&
                       agent->status.revision != agent->instructions.revision;
    if (agent->status.fault.kind != FAULT_NONE && !agent->is_fault_taken && !is_outdated) {
        agent->is_fault_taken = true;
        *(agent->status.fault.kind == FAULT_DIFFERENCE ? &agent->difference
                                                       : &agent->report.fault) =
            agent->status.fault;
    }
    describe_member(agent);
}

void agent_close_files(struct agent *agent)
{
    pthread_mutex_lock(&agent->lock);
    if (agent->base_file >= 0)
        close(agent->base_file);
    if (agent->taken.file >= 0)
        close(agent->taken.file);
    agent->base_file = agent->taken.file = -1;
    pthread_mutex_unlock(&agent->lock);
}

void agent_unload(struct agent *agent)
{
    struct report *report = &agent->report;
    /* One claim covers a check until the process has caught up again (SC4). */
    report->holds_claim &= agent->is_check && agent->state != AGENT_DISPUTING;
    agent_move(&agent->state, AGENT_UNLOADED);
    agent->instructions = (struct instructions){.generation = agent->instructions.generation + 1,
                                                .is_held = agent->instructions.is_held,
                                                .halt = agent->instructions.halt};
    agent->status = (struct status){0};
    agent->difference = (struct fault){0};
    agent->is_fault_taken = report->is_dissent = false;
    agent->lag_offset = report->member.since = report->member.base_offset = report->base_id = 0;
    report->member.attempt = ATTEMPT_NONE;
    agent_exchange(agent);
    agent_close_files(agent);
}

struct view agent_view(const struct agent *agent, const struct control *control)
{
    uint64_t now_ns = system_now_ns();
    return (struct view){control, agent->store.control_time_ns, &agent->report.member,
                         now_ns >= agent->steady_ns && now_ns < agent->reported_ns + UNSTEADY_NS,
                         agent->own_snapshot_id};
}

static int report(struct store *store, struct control *draft, void *context)
{
    struct agent *agent = context;
    const struct view view = agent_view(agent, draft);
    agent->report.has_work_due =
        view.own->takes_snapshots && (snapshot_is_wanted(&view) || check_is_owed(&view) ||
                                      snapshot_is_due(&view, agent->status.first_ns));
    draft->has_direct_replies |= agent->status.has_rings;
    control_take_report(draft, &agent->report, store->control_time_ns, store->control_end);
    return LEAT_OK;
}

int agent_report(struct agent *agent)
{
    struct store *store = &agent->store;
    struct member *member = &agent->report.member;
    describe_member(agent);
    meter_describe(&agent->meter, member, agent->status.has_rings);
    uint64_t asked_ns = system_now_ns();
    int rc = control_change(store, report, agent);
    uint64_t now_ns = system_now_ns();
    agent->report_ns = now_ns + MEMBER_BEAT_NS;
    agent->reported = *member;
    agent->reported_timer_ns = agent->report.timer_ns;
    if (rc != LEAT_OK)
        return rc;
    meter_set_clock(&agent->meter, store->control_time_ns, asked_ns);
    if (agent->reported_ns == 0 || now_ns >= agent->reported_ns + UNSTEADY_NS)
        agent->steady_ns = now_ns + MEMBER_LIFE_NS;
    agent->reported_ns = now_ns;
    agent->report.fault = (struct fault){0};
    if (member->since == 0 && member_serves(member, 0) &&
        store->control.epoch == agent->report.epoch)
        member->since = store->control_end;
    return LEAT_OK;
}

void agent_end_attempt(struct agent *agent)
{
    bool is_recorded = agent->report.member.attempt != ATTEMPT_NONE;
    agent->report.member.attempt = ATTEMPT_NONE;
    if (is_recorded)
        (void)agent_report(agent); /* the next beat repeats it */
}

/* Health needs a timer's deadline soon, in case this process dies before its next beat. */
static bool has_earlier_timer(const struct agent *agent)
{
    uint64_t timer_ns = agent->report.timer_ns, reported_ns = agent->reported_timer_ns;
    return timer_ns != 0 &&
           (reported_ns == 0 || time_after(timer_ns, MEMBER_LIFE_NS) < reported_ns);
}

/* Its own claim has ended, or another process waits to hear from this one (SC4). */
static bool claim_needs_report(const struct agent *agent)
{
    const struct store *store = &agent->store;
    const struct control *control = &store->control;
    const struct member *listed =
        control_member(control, agent->reported.id, store->control_time_ns);
    if (control->taker == 0 || !listed)
        return false;
    return control->taker == listed->id ? !agent->report.holds_claim
                                        : listed->seen_ns <= control->claim_ns;
}

static bool report_is_due(const struct agent *agent)
{
    const struct member *now = &agent->report.member, *then = &agent->reported;
    bool has_changed = now->role != then->role || now->version != then->version ||
                       now->progress.format != then->progress.format ||
                       now->leader_node != then->leader_node || now->attempt != then->attempt ||
                       now->is_disputing != then->is_disputing || has_earlier_timer(agent);
    bool has_failed = agent->reported_ns + MEMBER_BEAT_NS < agent->report_ns;
    bool has_first_ring = agent->status.has_rings && !agent->store.control.has_direct_replies;
    bool is_urgent = has_changed || (!has_failed && (has_first_ring || claim_needs_report(agent)));
    return agent->report.fault.kind != FAULT_NONE ||
           system_now_ns() + (is_urgent ? MEMBER_BEAT_NS - REPORT_GAP_NS : 0) >= agent->report_ns;
}

/* The publisher has claimed a snapshot, so the others take over at once. */
static bool is_relief(const struct agent *agent)
{
    const struct store *store = &agent->store;
    const struct member *taker =
        control_member(&store->control, store->control.taker, store->control_time_ns);
    return taker && taker->id != agent->report.member.id && taker->role == LEAT_SERVER_PUBLISHER;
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
        is_disputed |= other->id != agent->report.member.id &&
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
    agent->instructions.is_relief = is_relief(agent);
    agent->instructions.may_fill_rings = agent->store.control.has_direct_replies;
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
    assert(agent->state == AGENT_UNLOADED || agent->state == AGENT_STORING);
    bool is_pointless =
        atomic_load(&agent->is_closing) || control->epoch != agent->report.epoch ||
        control->halt.kind != FAULT_NONE || agent->status.state == PROCESS_FROZEN ||
        agent->status.state == PROCESS_DISCARDED ||
        (agent->state == AGENT_STORING && control->taker != agent->report.member.id);
    return is_pointless ? LEAT_EAGAIN : LEAT_OK;
}
