/* SPDX-License-Identifier: Apache-2.0
 *
 * The agent's thread. See agent.h. Tests: tests/apps/service/.
 */
#include "server/agent.h"
#include "server/guard.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include "leat/channel.h"

#define ROUND_NS   (25 * MILLISECOND)
#define STEP_NS    (2 * SECOND)
#define TRIM_NS    (5 * SECOND)
#define RING_BYTES (2u << 20)
#define IN_FLIGHT  64u /* it awaits each append, and would slowly touch all of a larger table */

static bool is_within_jump(const struct amendments *amendments, uint64_t offset, uint64_t *ret_end)
{
    for (uint64_t i = 0; i < amendments->count; i++) {
        const struct amendment *jump = &amendments->items[i];
        if (jump->kind == AMEND_JUMP && jump->offset <= offset && offset < jump->value) {
            *ret_end = jump->value;
            return true;
        }
    }
    return false;
}

/* Measures the lag, and notices a log that a forced recovery has cut below this process. */
static int survey(struct agent *agent)
{
    struct store *store = &agent->store;
    uint64_t output_end, command_end, needed_offset, now_ns = system_now_ns();
    agent->survey_ns = now_ns + MEMBER_BEAT_NS;
    int rc = store_end(store, STORE_OUT, &output_end);
    if (rc == LEAT_OK)
        rc = store_end(store, STORE_IN, &command_end);
    if (rc != LEAT_OK)
        return rc;
    agent->instructions.output_end = output_end;
    agent->instructions.command_end = command_end;
    if (server_offset(agent->server) >= agent->lag_offset) {
        agent->lag_offset = command_end;
        agent->lag_since_ns = now_ns;
    }
    agent->report.member.lag_ns = now_ns - agent->lag_since_ns;
    uint64_t lag_us = meter_lag_ns(&agent->meter) / 1000;
    agent->report.member.figures.lag_us =
        server_offset(agent->server) < command_end ? saturated_32(lag_us) : 0;
    if (is_within_jump(&store->control.amendments, output_end, &needed_offset))
        fault_of_lost_output(&agent->report.fault, output_end, needed_offset);
    else if (command_end < agent->status.progress.offset ||
             output_end < agent->status.confirmed_offset)
        agent_unload(agent);
    else
        agent_tick(agent, command_end);
    return LEAT_OK;
}

static int agent_work(struct agent *agent)
{
    int rc;
    if (system_now_ns() >= agent->survey_ns &&
        store_error_is_final(&agent->store, rc = survey(agent)))
        return rc;
    if (agent->state == AGENT_LOADING)
        agent_end_load(agent);
    if (agent->state == AGENT_LOADING || agent->state == AGENT_UNLOADED)
        return LEAT_OK;
    rc = agent_take(agent);
    if (agent->report.member.since != 0 && system_now_ns() >= agent->trim_ns) {
        agent->trim_ns = system_now_ns() + TRIM_NS;
        if (agent->status.progress.format < SERVICE_FORMAT) /* SV13: it is not halted */
            (void)step_format(&agent->store);
        (void)store_trim(&agent->store); /* every process tries again */
    }
    return rc;
}

/* False: the node has not answered yet. A state that was loaded now would serve calls while queries
 * find no process. */
static bool agent_listen(struct agent *agent)
{
    const struct store *store = &agent->store;
    if (atomic_load(&agent->listener) >= 0 || system_now_ns() < agent->listen_ns)
        return true;
    int listener =
        leat_channel_listen(store->socket, store->logs[STORE_IN],
                            agent->state == AGENT_UNLOADED ? STEP_NS : MEMBER_BEAT_NS / 4);
    if (listener == LEAT_EDEADLINE && agent->state == AGENT_UNLOADED)
        return false;
    agent->listen_ns = system_now_ns() + MEMBER_BEAT_NS;
    if (listener >= 0) {
        atomic_store(&agent->listener, listener);
        system_signal(agent->program_wake);
    }
    return true;
}

static int agent_round(struct agent *agent)
{
    const struct control *control = &agent->store.control;
    const struct status *status = &agent->status;
    struct report *report = &agent->report;
    int rc = agent_attend(agent);
    if (rc != LEAT_OK || report->fault.kind != FAULT_NONE || control->halt.kind != FAULT_NONE)
        return rc;
    if (!agent_listen(agent))
        return LEAT_OK;
    if (status->fault.kind == FAULT_RESTORE)
        agent_shun_base(agent);
    if (!control_keeps_state(control, &report->member, report->epoch) ||
        status->state == PROCESS_DISCARDED)
        agent_unload(agent);
    if (agent->state == AGENT_UNLOADED)
        report->epoch = control->epoch;
    /* A forced recovery can end a halt without a new epoch. */
    if (report->epoch != control->epoch ||
        (status->state == PROCESS_FROZEN && status->revision == agent->instructions.revision &&
         agent->difference.kind == FAULT_NONE))
        return agent_revise(agent);
    if (agent->difference.kind == FAULT_NONE)
        return agent->state == AGENT_UNLOADED ? agent_load(agent) : agent_work(agent);
    agent_dispute(agent, false);
    return LEAT_OK;
}

static void *agent_run(void *context)
{
    struct agent *agent = context;
    struct store *store = &agent->store;
    while (!atomic_load(&agent->is_closing) && agent->instructions.error == LEAT_OK) {
        store->why[0] = 0;
        int rc = agent_round(agent);
        if (store_error_is_final(store, rc)) {
            agent->instructions.error = rc == LEAT_EDELETED ? LEAT_ENOLOG : rc;
            fault_write(&agent->instructions.halt, FAULT_NONE, 0, "%s", store_why(store, rc));
        }
        agent_exchange(agent);
        system_sleep(-1, agent->wake, ROUND_NS);
    }
    atomic_store(&agent->is_closing, true);
    agent_exchange(agent);
    if (agent->difference.kind != FAULT_NONE && agent->instructions.error == LEAT_OK)
        agent_dispute(agent, true);
    agent->report.is_leaving = true;
    agent_move(&agent->state, AGENT_STOPPED);
    if (leat_state(store->client, LEAT_STATE_ATTACHED))
        (void)agent_report(agent);
    guard_finish(agent);
    return NULL;
}

int agent_open(struct agent *agent, struct leat_server *server,
               const struct leat_server_options *options)
{
    struct store *store = &agent->store;
    const struct leat_options attach = {
        .socket = options->socket, .ring_bytes = RING_BYTES, .in_flight_max = IN_FLIGHT};
    pthread_mutex_init(&agent->lock, NULL);
    agent->base_file = agent->taken.file = -1;
    agent->program_wake = server->wake;
    agent->server = server;
    agent->listener = -1;
    agent->instructions.generation = 1;
    struct member *member = &agent->report.member;
    *member = (struct member){.id = system_random_id() | MEMBER_OF_FORMAT_2,
                              .version_max = server->first.version_max,
                              .pid = (uint32_t)getpid(),
                              .takes_snapshots = server->has_snapshots};
    meter_set_clock(&agent->meter, 0, 0);
    (void)gethostname(member->host, sizeof(member->host) - 1);
    agent->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rc = agent->wake >= 0 ? store_open(store, &attach, options->name, STEP_NS) : LEAT_ESYSTEM;
    if (rc == LEAT_OK && !store_error_is_final(store, rc = agent_report(agent)))
        rc = system_thread(&agent->thread, agent_run, agent); /* it waits for a quorum */
    if (rc == LEAT_EACCESS)
        store_explain(store, rc, "this user may not serve '%s': see 'leat service allow'",
                      store->name);
    if (rc != LEAT_OK)
        return server_explain(server, rc, store_why(store, rc));
    agent->pid = getpid();
    return LEAT_OK;
}

void agent_close(struct agent *agent)
{
    if (agent->pid == getpid()) {
        atomic_store(&agent->is_closing, true);
        system_signal(agent->wake);
        pthread_join(agent->thread, NULL);
        agent_close_files(agent);
    } else if (agent->pid != 0) {
        return; /* after fork(), the thread's state may be half changed */
    }
    agent->pid = 0;
    store_close(&agent->store);
    if (agent->wake >= 0)
        close(agent->wake);
    agent->wake = -1;
}
