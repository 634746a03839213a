/* SPDX-License-Identifier: Apache-2.0
 *
 * A process whose output differs has fallen silent. It waits for the others' reports, and then
 * either stops alone or halts the service (SC2). The senior's state outlasts the halt (SC1).
 * Tests: tests/service_sim, tests/apps/service/test_service_faults.py.
 */
#include <assert.h>

#include "server/agent.h"

static void stop_alone(struct agent *agent)
{
    fault_write(&agent->instructions.halt, FAULT_NONE, 0, "only this process stops: %s",
                agent->difference.text);
    agent->instructions.error = LEAT_EDIFFERS;
}

void agent_dispute(struct agent *agent, bool is_last)
{
    struct report *report = &agent->report;
    const struct view view = agent_view(agent, &agent->store.control);
    uint64_t now_ns = system_now_ns();
    assert(agent->difference.kind == FAULT_DIFFERENCE && agent->status.state >= PROCESS_FROZEN);
    if (agent->state != AGENT_DISPUTING) {
        agent_move(&agent->state, AGENT_DISPUTING);
        agent->disputed_until_ns = now_ns + DISPUTE_NS;
        report->holds_claim = false;
        report->member.attempt = ATTEMPT_NONE;
    }
    if (report->is_dissent && report->fault.kind == FAULT_NONE)
        stop_alone(agent); /* the dissent is on record */
    if (report->is_dissent || view.control->halt.kind != FAULT_NONE)
        return;
    /* During an outage, the others could not have reported either. */
    bool has_waited = now_ns >= greater(agent->disputed_until_ns, agent->steady_ns);
    enum verdict verdict =
        dispute_verdict(&view, &agent->difference, agent->status.is_extra, has_waited);
    if (verdict == VERDICT_WAIT && !is_last)
        return;
    report->fault = agent->difference;
    report->is_dissent = verdict != VERDICT_HALT; /* whoever stops a process has chosen for it */
}

int agent_revise(struct agent *agent)
{
    struct instructions *instructions = &agent->instructions;
    int rc = store_end(&agent->store, STORE_OUT, &instructions->output_end);
    if (rc == LEAT_OK)
        rc = store_end(&agent->store, STORE_IN, &instructions->command_end);
    if (rc != LEAT_OK)
        return rc;
    if (agent->state == AGENT_DISPUTING) { /* the program is frozen, so it writes no snapshot */
        instructions->snapshots = instructions->snapshots_reported = agent->status.snapshots;
        agent_close_files(agent);
        agent_move(&agent->state, AGENT_RUNNING);
    }
    pthread_mutex_lock(&agent->lock);
    agent->amendments = agent->store.control.amendments;
    pthread_mutex_unlock(&agent->lock);
    instructions->revision++;
    agent->difference = (struct fault){0};
    agent->is_fault_taken = agent->report.is_dissent = false;
    agent->report.epoch = agent->store.control.epoch;
    return LEAT_OK;
}
