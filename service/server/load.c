/* SPDX-License-Identifier: Apache-2.0
 *
 * Chooses the state from which a process starts: the newest snapshot that loads and whose output is
 * in the log, or else the empty state, or else a snapshot that has killed a process (SC3).
 * Tests: tests/service_sim, tests/apps/service/test_service_snapshots.py, test_service_loss.py.
 */
#include <assert.h>
#include <inttypes.h>
#include <unistd.h>

#include "server/agent.h"

static bool is_usable(const struct agent *agent, const struct snapshot *snapshot)
{
    for (unsigned i = 0; i < CONTROL_SNAPSHOTS; i++) {
        if (agent->unusable[i] == snapshot->id)
            return false;
    }
    return agent->report.member.takes_snapshots;
}

void agent_shun_base(struct agent *agent)
{
    agent->unusable[agent->unusable_count++ % CONTROL_SNAPSHOTS] = agent->report.base_id;
}

/* SC3. The load goes ahead also if this cannot be recorded, as on a full disk. */
static int record_attempt(void *context)
{
    struct agent *agent = context;
    struct member *member = &agent->report.member;
    if (member->attempt != ATTEMPT_LOAD) {
        member->attempt = ATTEMPT_LOAD;
        (void)agent_report(agent);
    }
    return agent->store.control.epoch == agent->report.epoch ? LEAT_OK : LEAT_EAGAIN;
}

static int fetch_base(struct agent *agent, const struct snapshot *base)
{
    int file = snapshot_fetch(&agent->store, base, (struct store_pulse){agent_pulse, agent},
                              (struct store_pulse){record_attempt, agent});
    if (file >= 0 && record_attempt(agent) == LEAT_OK)
        return file;
    agent->report.member.attempt = ATTEMPT_NONE;
    if (file == LEAT_ECORRUPT || file == LEAT_ETRIMMED) {
        agent_shun_base(agent);
        fault_write(&agent->report.fault, FAULT_RESTORE, base->progress.offset,
                    "the snapshot at offset %" PRIu64 " is incomplete or damaged",
                    base->progress.offset);
    }
    if (file < 0)
        return file;
    close(file);
    return LEAT_EAGAIN;
}

/* True if the report may be older than an accepted loss that has moved its output offset. A process
 * confirms output behind a jump only when it knows of that jump. */
static bool predates_jump(const struct amendments *amendments, const struct member *member)
{
    for (uint64_t i = 0; i < amendments->count; i++) {
        const struct amendment *jump = &amendments->items[i];
        if (jump->kind == AMEND_JUMP && jump->offset <= member->progress.output_offset &&
            member->compared_end < jump->value)
            return true;
    }
    return false;
}

/* The log cannot show that an output of this process is one too many. The senior's report can. */
static struct progress reference_of(struct agent *agent)
{
    struct store *store = &agent->store;
    const struct member *senior = control_senior(&store->control, store->control_time_ns);
    if (!senior || senior->id == agent->report.member.id ||
        predates_jump(&store->control.amendments, senior))
        return (struct progress){0};
    const struct progress progress = senior->progress;
    return progress.offset > 0 && store_has_history(store, &progress) == 1 ? progress
                                                                           : (struct progress){0};
}

static int give_base(struct agent *agent, const struct snapshot *base)
{
    const struct control *control = &agent->store.control;
    struct instructions *instructions = &agent->instructions;
    agent->report.base_id = base->id;
    agent->report.member.base_offset = base->progress.offset;
    instructions->reference = reference_of(agent);
    int file = base->id != 0 ? fetch_base(agent, base) : -1;
    if (base->id != 0 && file < 0)
        return file;
    pthread_mutex_lock(&agent->lock);
    assert(agent->base_file < 0 && control->epoch == agent->report.epoch);
    agent->base_file = file;
    agent->amendments = control->amendments;
    pthread_mutex_unlock(&agent->lock);
    instructions->first_format = control->first_format;
    instructions->may_run = agent->report.member.attempt == ATTEMPT_NONE;
    instructions->is_base_marked = base->is_marked;
    instructions->has_base = true;
    agent_move(&agent->state, AGENT_LOADING);
    return LEAT_OK;
}

void agent_end_load(struct agent *agent)
{
    if (agent->status.state != PROCESS_RESTORED && !process_runs(agent->status.state))
        return;
    agent_end_attempt(agent);
    agent->instructions.may_run = true;
    agent_move(&agent->state, AGENT_RUNNING);
}

/* `needed_offset` is the output's end that the oldest usable snapshot needs, or UINT64_MAX. */
static int lack_base(struct agent *agent, uint64_t needed_offset)
{
    struct store *store = &agent->store;
    uint64_t newest_id = control_newest(&store->control).id;
    int rc = control_load(store);
    if (rc != LEAT_OK || control_newest(&store->control).id != newest_id)
        return rc; /* a trim may have overtaken the search */
    if (needed_offset != UINT64_MAX) {
        fault_of_lost_output(&agent->report.fault, agent->instructions.output_end, needed_offset);
        return LEAT_OK;
    }
    fault_write(&agent->instructions.halt, FAULT_NONE, 0,
                "the first commands are trimmed, and the program can load no snapshot%s%s",
                store->control.trouble.kind != FAULT_NONE ? ": " : "", store->control.trouble.text);
    agent->instructions.error = LEAT_ETRIMMED;
    return LEAT_OK;
}

int agent_load(struct agent *agent)
{
    struct store *store = &agent->store;
    const struct control *control = &store->control;
    struct snapshot bases[CONTROL_SNAPSHOTS + 1];
    uint64_t needed_offset = UINT64_MAX;
    int rc = control_load(store);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_OUT, &agent->instructions.output_end);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_IN, &agent->instructions.command_end);
    if (rc != LEAT_OK || control->halt.kind != FAULT_NONE || control->epoch != agent->report.epoch)
        return rc;
    store->draft = *control; /* no report may have recorded the last death yet */
    control_note_deaths(&store->draft, store->control_time_ns);
    unsigned count = control_bases(&store->draft, bases);
    for (const struct snapshot *base = bases; base < bases + count; base++) {
        if (base->id != 0 && !is_usable(agent, base))
            continue;
        rc = store_has_history(store, &base->progress);
        if (rc == LEAT_ETRIMMED)
            continue;
        /* The snapshot's hash does not match the commands in the log (SV9). */
        if (rc == 0)
            fault_write(&agent->report.fault, FAULT_STALE_SNAPSHOT, base->progress.offset,
                        "the snapshot at offset %" PRIu64 " stems from commands that were lost",
                        base->progress.offset);
        if (rc <= 0)
            return rc;
        if (base->progress.output_offset <= agent->instructions.output_end)
            return give_base(agent, base);
        needed_offset = lesser(needed_offset, base->progress.output_offset);
    }
    return lack_base(agent, needed_offset);
}
