/* SPDX-License-Identifier: Apache-2.0
 *
 * See members.h. Tests: tests/service_sim.
 */
#include "protocol/members.h"

#include <assert.h>
#include <inttypes.h>

#include "machine/machine.h"

#define DEATH_REST_NS (60 * SECOND)

const struct member *control_senior(const struct control *control, uint64_t now_ns)
{
    const struct member *senior = NULL;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *member = &control->members[i];
        if (member_is_alive(member, now_ns) && member->since != 0 &&
            (!senior || member->since < senior->since))
            senior = member;
    }
    return senior;
}

const struct member *control_member(const struct control *control, uint64_t id, uint64_t now_ns)
{
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        if (control->members[i].id == id && member_is_alive(&control->members[i], now_ns))
            return &control->members[i];
    }
    return NULL;
}

static struct snapshot *snapshot_at(struct control *draft, uint64_t offset)
{
    for (uint64_t i = 0; i < draft->snapshot_count; i++) {
        if (draft->snapshots[i].progress.offset == offset)
            return &draft->snapshots[i];
    }
    return NULL;
}

/* ---- deaths (SC3) ---- */

static void note_death(struct control *draft, const struct member *dead)
{
    struct fault fault;
    struct snapshot *snapshot = snapshot_at(draft, dead->base_offset);
    if (dead->attempt == ATTEMPT_TAKE) {
        fault_write(&fault, FAULT_SNAPSHOT, dead->offset,
                    "it died while writing the snapshot at offset %" PRIu64, dead->offset);
        fault.input_id = dead->id;
        draft->fatal_take = fault_by_member(&fault, dead);
        draft->wanted_offset = 0;
    } else if (snapshot) {
        fault_write(&fault, FAULT_RESTORE, dead->base_offset,
                    "it died while loading the snapshot at offset %" PRIu64, dead->base_offset);
        fault.input_id = dead->id;
        draft->fatal_load = fault_by_member(&fault, dead);
        snapshot->suspicion = SUSPICION_KILLED;
    }
}

void control_note_deaths(struct control *draft, uint64_t now_ns)
{
    for (struct member *member = draft->members; member < draft->members + CONTROL_MEMBERS;
         member++) {
        if (member->attempt == ATTEMPT_NONE || member_is_alive(member, now_ns))
            continue;
        note_death(draft, member);
        draft->rest_ns = now_ns + DEATH_REST_NS;
        member->attempt = ATTEMPT_NONE;
    }
}

/* The process was only paused or cut off. */
static void undo_death(struct control *draft, uint64_t id)
{
    struct snapshot *snapshot = snapshot_at(draft, draft->fatal_load.offset);
    if (draft->fatal_take.input_id == id) {
        draft->fatal_take = (struct fault){0};
        draft->rest_ns = 0;
    }
    if (draft->fatal_load.input_id == id) {
        if (snapshot)
            snapshot->suspicion = SUSPICION_NONE;
        draft->fatal_load = (struct fault){0};
        draft->rest_ns = 0;
    }
}

/* ---- reports ---- */

static void forget_state(struct member *member)
{
    member->role = LEAT_SERVER_LOADING;
    member->progress = (struct progress){0};
    member->since = member->compared_begin = member->compared_end = 0;
    member->is_disputing = false;
}

void control_reload(struct control *draft, uint64_t epoch, uint64_t from_offset,
                    uint64_t kept_since)
{
    assert(epoch != draft->epoch);
    draft->epoch = epoch;
    draft->taker = draft->due_ns = 0;
    for (struct member *member = draft->members; member < draft->members + CONTROL_MEMBERS;
         member++) {
        if (member->since == 0 ||
            (member->base_offset >= from_offset && member->since > kept_since))
            forget_state(member);
    }
}

/* The slot shows that, however many steps the process has missed. */
bool control_keeps_state(const struct control *control, const struct member *member, uint64_t epoch)
{
    bool is_kept = control->epoch == epoch;
    for (unsigned i = 0; i < CONTROL_MEMBERS && member->since != 0; i++)
        is_kept |=
            control->members[i].id == member->id && control->members[i].since == member->since;
    return is_kept;
}

/* Its own slot, or else the one that has been silent for longest, if that is free or dead. */
static struct member *member_slot(struct control *draft, uint64_t id, uint64_t now_ns)
{
    struct member *oldest = draft->members;
    for (struct member *member = draft->members; member < draft->members + CONTROL_LISTED;
         member++) {
        if (member->id == id)
            return member;
        if (member->seen_ns < oldest->seen_ns)
            oldest = member;
    }
    return member_is_alive(oldest, now_ns) ? NULL : oldest;
}

static void record_fault(struct control *draft, const struct report *report)
{
    const struct fault *fault = &report->fault;
    struct snapshot *snapshot = snapshot_at(draft, fault->offset);
    struct fault *slot = report->is_dissent                    ? &draft->dissent
                         : fault->kind <= FAULT_STALE_SNAPSHOT ? &draft->halt
                         : fault->kind <= FAULT_TOO_OLD        ? &draft->failure
                                                               : &draft->trouble;
    if (fault->kind == FAULT_NONE || (slot == &draft->halt && slot->kind != FAULT_NONE))
        return;
    assert(!report->is_dissent || fault->kind == FAULT_DIFFERENCE);
    *slot = fault_by_member(fault, &report->member);
    if (fault->kind == FAULT_SNAPSHOT)
        draft->wanted_offset = 0;
    if (fault->kind == FAULT_RESTORE && snapshot)
        snapshot->suspicion = greater(snapshot->suspicion, SUSPICION_FAILED);
}

/* A process has loaded the snapshot, and has caught up from it without a difference (SV6). */
static void note_load(struct control *draft, const struct report *report)
{
    struct snapshot *snapshot = snapshot_at(draft, report->member.base_offset);
    if (!snapshot || snapshot->id != report->base_id)
        return;
    snapshot->was_loaded = true;
    snapshot->suspicion = SUSPICION_NONE;
    if (snapshot->progress.offset >= draft->fatal_load.offset)
        draft->fatal_load = (struct fault){0};
}

/* For leat health, which has to tell what waits when no process is left. */
static void note_duties(struct control *draft, const struct report *report, uint64_t now_ns)
{
    const struct member *own = &report->member, *senior = control_senior(draft, now_ns);
    bool is_senior = senior && senior->id == own->id;
    if (is_senior || own->progress.offset >= draft->timer_offset) {
        draft->timer_offset = own->progress.offset;
        draft->timer_ns = report->timer_ns;
    }
    if (is_senior && (!report->has_work_due || draft->due_ns == 0))
        draft->due_ns = report->has_work_due ? now_ns : 0;
}

void control_take_report(struct control *draft, const struct report *report, uint64_t now_ns,
                         uint64_t offset)
{
    struct member own = report->member;
    bool is_kept = control_keeps_state(draft, &own, report->epoch);
    assert(own.id != 0 && own.seen_ns == 0 && own.compared_begin <= own.compared_end);
    control_note_deaths(draft, now_ns);
    undo_death(draft, own.id);
    if (!is_kept)
        forget_state(&own);
    if (own.since == 0 && member_serves(&own, now_ns)) {
        if (!control_senior(draft, now_ns)) /* while no process ran, no snapshot was overdue */
            draft->due_ns = 0;
        own.since = offset + 1;
        note_load(draft, report);
    }
    /* A process without a slot works, but is not listed and takes no snapshots. A free slot still
     * tells leat health how far the commands were applied. */
    struct member *slot = member_slot(draft, own.id, now_ns);
    if (slot)
        *slot = report->is_leaving ? (struct member){.offset = own.offset, .version = own.version}
                                   : own;
    if (draft->taker == own.id && (report->is_leaving || !report->holds_claim))
        draft->taker = 0;
    if (draft->epoch != report->epoch) /* an operator has acted since it has found this */
        return;
    if (own.offset > draft->failure.offset)
        draft->failure = (struct fault){0};
    if (member_serves(&own, now_ns))
        note_duties(draft, report, now_ns);
    record_fault(draft, report);
}

/* ---- differences (SC2) ---- */

bool control_is_disputed(const struct control *control, uint64_t now_ns)
{
    bool is_disputed = control->halt.kind != FAULT_NONE || control->dissent.kind != FAULT_NONE;
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++)
        is_disputed |=
            control->members[i].is_disputing && member_is_alive(&control->members[i], now_ns);
    return is_disputed;
}

bool view_is_senior(const struct view *view)
{
    const struct member *senior = control_senior(view->control, view->now_ns);
    return senior && senior->id == view->own->id;
}

bool view_may_live(const struct view *view, const struct member *other)
{
    return other->id != 0 && other->id != view->own->id &&
           (!view->is_steady || member_is_alive(other, view->now_ns));
}

/* Output that a process has skipped by a snapshot, or that was trimmed, is no evidence. */
static bool has_compared(const struct member *other, const struct fault *difference, bool is_extra)
{
    uint64_t offset = difference->output_offset;
    if (other->progress.version == 0 || other->compared_begin > offset)
        return false;
    return other->compared_end > offset || (is_extra && other->progress.output_offset == offset &&
                                            other->progress.offset > difference->offset);
}

enum verdict dispute_verdict(const struct view *view, const struct fault *difference, bool is_extra,
                             bool has_waited)
{
    const struct member *senior = control_senior(view->control, view->now_ns);
    unsigned candidates = 0, witnesses = 0;
    bool has_senior = false;
    assert(difference->kind == FAULT_DIFFERENCE);
    for (unsigned i = 0; i < CONTROL_MEMBERS; i++) {
        const struct member *other = &view->control->members[i];
        if (!view_may_live(view, other) || other->is_disputing)
            continue;
        candidates++;
        if (member_is_alive(other, view->now_ns) && has_compared(other, difference, is_extra)) {
            witnesses++;
            has_senior |= other == senior;
        }
    }
    if (witnesses >= 2 && has_senior)
        return VERDICT_STOP_ALONE;
    return has_waited || candidates < 2 || view_is_senior(view) ? VERDICT_HALT : VERDICT_WAIT;
}
