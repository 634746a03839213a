/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes a snapshot (SV5): claim the turn in the control record, wait for relief, record the
 * attempt, let the program write, wait until the output so far is confirmed, store the pieces, and
 * list the snapshot. Under a retention, the same claim then covers its check (SC4).
 * protocol/snapshots.h decides who does that, and when.
 * Tests: tests/service_sim, tests/apps/service/test_service_snapshots.py.
 */
#include <assert.h>
#include <inttypes.h>
#include <unistd.h>

#include "server/agent.h"

#define FAILED_REST_NS (60 * SECOND)

static bool is_rested(const struct agent *agent, const struct view *view)
{
    return system_now_ns() >= agent->snapshot_ns && view->now_ns >= view->control->rest_ns;
}

static bool may_check(const struct agent *agent, const struct control *control)
{
    const struct view view = agent_view(agent, control);
    return control->epoch == agent->report.epoch && check_is_due(control) && check_has_turn(&view);
}

static bool may_take(const struct agent *agent, const struct control *control)
{
    const struct view view = agent_view(agent, control);
    return control->epoch == agent->report.epoch &&
           (snapshot_is_wanted(&view) ||
            (is_rested(agent, &view) && snapshot_is_due(&view, agent->status.first_ns))) &&
           snapshot_has_turn(&view);
}

/* Chooses the work. A check comes first, or else steady load could postpone it for ever. */
static bool may_begin(struct agent *agent, const struct control *control)
{
    const struct view view = agent_view(agent, control);
    agent->is_check = is_rested(agent, &view) && may_check(agent, control);
    return agent->report.member.since != 0 && (agent->is_check || may_take(agent, control));
}

static void claim(const struct agent *agent, struct control *draft)
{
    draft->taker = agent->report.member.id;
    draft->claim_ns = agent->store.control_time_ns;
}

static int claim_turn(struct store *store, struct control *draft, void *context)
{
    struct agent *agent = context;
    control_note_deaths(draft, store->control_time_ns);
    if (!may_begin(agent, draft))
        return LEAT_EAGAIN;
    claim(agent, draft);
    return LEAT_OK;
}

/* It rests for as long as the work took, so that a slow snapshot leaves time for the commands. */
static void end_claim(struct agent *agent)
{
    uint64_t now_ns = system_now_ns();
    agent->report.holds_claim = agent->is_check = false;
    agent->snapshot_ns = greater(agent->snapshot_ns, now_ns + (now_ns - agent->claimed_ns));
    agent->trim_ns = 0;
    if (agent->state != AGENT_RUNNING)
        agent_move(&agent->state, AGENT_RUNNING);
}

static int begin(struct agent *agent)
{
    if (agent->report.holds_claim && agent->report.member.since != 0 &&
        agent->report.member.lag_ns < MEMBER_LIFE_NS - MEMBER_BEAT_NS)
        end_claim(agent); /* it has caught up after the check */
    if (agent->report.holds_claim || agent->store.control.taker == agent->report.member.id ||
        !may_begin(agent, &agent->store.control))
        return LEAT_OK;
    int rc = control_change(&agent->store, claim_turn, agent);
    if (rc == LEAT_OK) {
        agent->report.holds_claim = true;
        agent->claimed_ns = system_now_ns();
        agent_move(&agent->state, AGENT_CLAIMED);
    }
    return rc;
}

/* SC3: no snapshot is taken unless the attempt is on record. */
static int let_program_write(struct agent *agent)
{
    const struct control *control = &agent->store.control;
    agent->report.member.attempt = ATTEMPT_TAKE;
    int rc = agent_report(agent);
    if (rc != LEAT_OK) {
        agent->report.member.attempt = ATTEMPT_NONE;
        end_claim(agent);
        return rc;
    }
    agent->instructions.snapshots++;
    agent->instructions.snapshot_bytes = control_newest(control).bytes;
    agent_move(&agent->state, AGENT_TAKING);
    return LEAT_OK;
}

static int await_relief(struct agent *agent)
{
    const struct control *control = &agent->store.control;
    const struct view view = agent_view(agent, control);
    if (control->taker != view.own->id || !(agent->is_check ? may_check : may_take)(agent, control))
        end_claim(agent);
    else if (claim_is_relieved(&view) && agent->is_check)
        agent_unload(agent);
    else if (claim_is_relieved(&view))
        return let_program_write(agent);
    return LEAT_OK;
}

struct listing {
    struct agent *agent;
    struct snapshot snapshot;
};

static int list_snapshot(struct store *store, struct control *draft, void *context)
{
    const struct listing *listing = context;
    struct agent *agent = listing->agent;
    const struct progress *progress = &listing->snapshot.progress;
    if (draft->epoch != agent->report.epoch || draft->halt.kind != FAULT_NONE ||
        draft->taker != agent->report.member.id ||
        progress->offset <= control_newest(draft).progress.offset ||
        store_has_history(store, progress) != 1)
        return LEAT_EAGAIN;
    control_add_snapshot(draft, &listing->snapshot);
    agent->own_snapshot_id = listing->snapshot.id;
    agent->is_check = may_check(agent, draft);
    if (agent->is_check)
        claim(agent, draft);
    else
        draft->taker = 0;
    return LEAT_OK;
}

static int store_taken(struct agent *agent, struct taken *taken)
{
    struct store *store = &agent->store;
    struct listing listing = {agent, {.progress = taken->progress}};
    agent_move(&agent->state, AGENT_STORING);
    int rc = snapshot_upload(store, taken->file, &listing.snapshot,
                             (struct store_pulse){agent_pulse, agent});
    close(taken->file);
    taken->file = -1;
    listing.snapshot.is_marked = agent->server->marks_snapshots;
    if (rc == LEAT_OK)
        return control_change(store, list_snapshot, &listing);
    if (rc != LEAT_EAGAIN)
        fault_write(&taken->fault, FAULT_SNAPSHOT, taken->progress.offset,
                    "storing the snapshot at offset %" PRIu64 " failed: %s", taken->progress.offset,
                    leat_error_text(rc));
    return rc;
}

static int await_program(struct agent *agent)
{
    struct taken *taken = &agent->taken; /* the agent's, once the status has counted it */
    if (agent->status.snapshots != agent->instructions.snapshots)
        return LEAT_OK;
    agent_end_attempt(agent);
    agent->instructions.snapshots_reported = agent->status.snapshots;
    agent_exchange(agent);
    if (agent->status.confirmed_offset < taken->progress.output_offset)
        return LEAT_OK;
    int rc = taken->file >= 0 ? store_taken(agent, taken) : LEAT_EREJECTED;
    if (taken->fault.kind != FAULT_NONE && agent->report.fault.kind == FAULT_NONE) {
        agent->report.fault = taken->fault;
        agent->snapshot_ns = system_now_ns() + FAILED_REST_NS;
    }
    if (rc == LEAT_OK && agent->is_check)
        agent_move(&agent->state, AGENT_CLAIMED);
    else
        end_claim(agent);
    return rc;
}

int agent_take(struct agent *agent)
{
    assert(agent->state == AGENT_RUNNING || agent->report.holds_claim);
    int rc = agent->state == AGENT_RUNNING ? begin(agent) : LEAT_OK;
    if (rc == LEAT_OK && agent->state == AGENT_CLAIMED)
        return await_relief(agent);
    return agent->state == AGENT_TAKING ? await_program(agent) : rc;
}

void agent_tick(struct agent *agent, uint64_t command_end)
{
    const struct tag tick = {.kind = TAG_TICK};
    const struct view view = agent_view(agent, &agent->store.control);
    if (agent->state == AGENT_RUNNING && command_end == view.own->progress.offset &&
        snapshot_needs_tick(&view) && snapshot_has_turn(&view))
        (void)store_append(&agent->store, STORE_IN, STORE_ANYWHERE,
                           (struct span){&tick, sizeof(tick)}, (struct span){0}, NULL);
}
