/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver of a process that serves in a cluster. It alternates between a slice of commands and
 * the upkeep, and sleeps when neither had work. See live.h. Tests: tests/apps/service/.
 */
#include "server/live.h"

#include <inttypes.h>
#include <unistd.h>

#include "leat/async.h"
#include "server/guard.h"

#define SLICE_RECORDS SERVICE_LIMIT(512u, 8u)
#define EXCHANGE_NS   (10 * MILLISECOND)
#define NAP_NS        (2 * MILLISECOND)   /* a busy standby works in batches */
#define SETTLE_NS     (250 * MILLISECOND) /* after a snapshot, at most */
#define DRAIN_NS      SECOND
#define STALL_NS      SECOND       /* for which timers wait for output that is not confirmed */
#define QUIET_NS      (2 * SECOND) /* without a command */
#define QUIET_BYTES   SERVICE_LIMIT(256u << 10, 256u) /* a quiet process frees a larger outbox */
#define RESULTS       32u

static int live_open(struct leat_server *server, const struct leat_server_options *options)
{
    struct live *live = (struct live *)server;
    const struct leat_options attach = {.socket = options->socket,
                                        .explanation = server->fault.text,
                                        .explanation_bytes = sizeof(server->fault.text)};
    pthread_mutex_init(&live->reads.adding, NULL);
    server->runs.cursor = &live->commands;
    live->spin_ns = options->spin_ns;
    live->told_role = live->base_file = -1;
    live->queries.watch = system_watch_open();
    int rc = agent_open(&live->agent, server, options);
    if (rc == LEAT_OK && live->queries.watch < 0)
        rc = live->queries.watch;
    if (rc == LEAT_OK)
        rc = leat_attach(&attach, &live->client);
    if (rc != LEAT_OK)
        return rc;
    server->fault.text[0] = 0;
    live->command_log = live->agent.store.logs[STORE_IN];
    live->output_log = live->agent.store.logs[STORE_OUT];
    live->descriptor = leat_nonblocking(live->client);
    return live->descriptor < 0 ? live->descriptor : LEAT_OK;
}

static void close_commands(struct live *live)
{
    cursor_close(&live->commands);
    live->reading = READING_UNVERIFIED;
}

static void live_close(struct leat_server *server)
{
    struct live *live = (struct live *)server;
    guard_end(&live->agent);
    agent_close(&live->agent);
    rings_release(live);
    queries_release(live);
    close_commands(live);
    output_reset(live);
    free(live->draining.command.bytes);
    leat_detach(live->client);
    if (live->base_file >= 0)
        close(live->base_file);
}

/* ---- the agent ---- */

static uint32_t role_now(const struct live *live)
{
    if (live->instructions.halt.kind != FAULT_NONE)
        return LEAT_SERVER_HALTED;
    if (live->status.state != PROCESS_SERVING)
        return LEAT_SERVER_LOADING;
    return live->publisher.state == PUBLISHER_ON ? LEAT_SERVER_PUBLISHER : LEAT_SERVER_STANDBY;
}

static void describe(struct live *live)
{
    const struct machine *machine = &live->server.first;
    const struct leat_log_info *log = &live->publisher.log;
    struct status *status = &live->status;
    status->role = role_now(live);
    status->has_rings = live->rings.count > 0;
    status->leader_node = log->role == LEAT_ROLE_LEADER ? log->leader_node : 0;
    if (!live_runs(live) || machine->error != LEAT_OK)
        return;
    status->progress = machine->progress;
    status->confirmed_offset = outbox_offset(machine);
    status->sessions = machine->sessions.count;
    status->timers = machine->timers.count;
    status->first_ns = machine->first_ns;
    status->timer_ns = machine->timers.count > 0 ? greater(timers_due_ns(&machine->timers), 1) : 0;
}

/* Goes on after an operator's step, and compares its unconfirmed output again. The caller holds the
 * agent's lock. */
static void revise(struct live *live)
{
    struct machine *machine = &live->server.first;
    struct status *status = &live->status;
    uint64_t output_offset = machine->progress.output_offset;
    status->revision = live->instructions.revision;
    if (status->state == PROCESS_DISCARDED || machine->error != LEAT_OK)
        return;
    if (!machine_amend(machine, &live->agent.amendments)) {
        status->fault = (struct fault){0};
        live_abandon(live, NULL);
        return;
    }
    live->reference = (struct progress){0};
    if (status->state == PROCESS_FROZEN || machine->progress.output_offset != output_offset)
        output_reset(live);
    if (status->state != PROCESS_FROZEN)
        return;
    status->fault = (struct fault){0};
    live->goal_offset = live->instructions.command_end;
    live->goal_output_offset = live->instructions.output_end;
    live->has_worked = true;
    close_commands(live);
    process_move(&status->state, PROCESS_REPLAYING);
}

/* Returns true if it has taken the state of a new generation. */
static bool exchange(struct live *live)
{
    struct agent *agent = &live->agent;
    bool is_urgent = live->exchange_ns == 0;
    live->exchange_ns = live->now_ns + EXCHANGE_NS;
    describe(live);
    atomic_store(&agent->has_instructions, false);
    pthread_mutex_lock(&agent->lock);
    agent->told = live->status;
    live->instructions = agent->given;
    bool is_new = live->instructions.generation != live->status.generation;
    if (is_new && live->instructions.has_base) {
        live->base_file = agent->base_file;
        agent->base_file = -1;
        live->server.first.amendments = agent->amendments;
        live->server.first.first_format = live->instructions.first_format;
    }
    if (!is_new && live->instructions.revision != live->status.revision)
        revise(live);
    pthread_mutex_unlock(&agent->lock);
    if (is_urgent)
        system_signal(agent->wake);
    if (is_new && live->status.state != PROCESS_EMPTY && live->status.state != PROCESS_DISCARDED)
        live_abandon(live, NULL);
    if (live->status.state == PROCESS_RESTORED && live->instructions.may_run)
        process_move(&live->status.state, PROCESS_REPLAYING);
    if (live_runs(live) && live->instructions.halt.kind != FAULT_NONE)
        live_freeze(live, NULL);
    return is_new && live->instructions.has_base;
}

static int give_base(struct live *live, struct leat_input *input)
{
    int file = live->base_file;
    live->base_file = -1;
    live->status =
        (struct status){.generation = live->instructions.generation, .state = live->status.state};
    process_move(&live->status.state, PROCESS_RESTORING);
    live->reference = live->instructions.reference;
    live->goal_offset = live->instructions.command_end;
    live->goal_output_offset = live->instructions.output_end;
    close_commands(live);
    output_reset(live);
    queries_send_away(live);
    if (file >= 0)
        guard_begin(&live->agent);
    return server_give_restore(&live->server, file, live->instructions.is_base_marked, input);
}

/* SC5. The state may have doubled since the last snapshot. */
static int snapshot_file(struct live *live)
{
    int file = live->is_disk_full ? -1 : system_disk_file(2 * live->instructions.snapshot_bytes);
    live->is_disk_full = false;
    return file >= 0 ? file : system_memory_file();
}

static void hand_over_snapshot(struct live *live, const struct fault *fault)
{
    struct leat_server *server = &live->server;
    struct agent *agent = &live->agent;
    live->is_disk_full = system_file_is_full(server->file);
    if (live->is_disk_full)
        return; /* the instruction stands, so the program writes again, into memory */
    live->status.snapshots++;
    live->settled_ns = system_now_ns() + SETTLE_NS;
    pthread_mutex_lock(&agent->lock);
    bool is_wanted = agent->given.generation == live->status.generation;
    if (is_wanted && fault) {
        agent->taken = (struct taken){.file = -1, .fault = *fault};
    } else if (is_wanted) {
        agent->taken = (struct taken){.file = server->file, .progress = server->first.progress};
        server->file = -1;
    }
    pthread_mutex_unlock(&agent->lock);
}

static int live_file_done(struct leat_server *server, uint32_t kind, const struct fault *fault)
{
    struct live *live = (struct live *)server;
    struct status *status = &live->status;
    guard_end(&live->agent);
    live->exchange_ns = 0;
    if (kind == LEAT_INPUT_SNAPSHOT) {
        hand_over_snapshot(live, fault);
    } else if (fault && server->file < 0) {
        return server_explain(server, LEAT_EREJECTED, fault->text);
    } else if (fault) {
        live_abandon(live, fault);
    } else {
        process_move(&status->state, PROCESS_RESTORED);
        status->compared_offset = status->confirmed_offset = outbox_offset(&server->first);
    }
    return LEAT_OK;
}

/* ---- measuring ---- */

/* How far a load is beyond the commands that this process has counted, or else beyond those whose
 * output was published when the load began. Later ones have waited for the load. */
static int64_t beyond_old(const struct live *live)
{
    const struct progress *progress = &live->server.first.progress;
    return (int64_t)(live->has_served ? progress->offset - live->agent.meter.counted_offset
                                      : progress->output_offset - live->goal_output_offset);
}

/* Before a record. A load reads the clock only where the old commands end. */
static void measure_record(struct live *live)
{
    const struct machine *machine = &live->server.first;
    struct meter *meter = &live->agent.meter;
    int64_t beyond = live->status.state == PROCESS_SERVING ? 1 : beyond_old(live);
    if (beyond <= 0)
        meter_skip(meter, machine);
    if (meter->began_ns == 0 || beyond == 0) {
        live->slice_output_offset = machine->progress.output_offset;
        meter_begin(meter, machine->command.time_ns);
    }
}

/* After the output is compared, which tells whether another process was first. It is not inlined,
 * so that its instructions are counted with the meter's. */
__attribute__((noinline)) static enum meter_slice meter_kind(const struct live *live,
                                                             bool was_answering)
{
    const struct machine *machine = &live->server.first;
    if (live->status.state != PROCESS_SERVING && beyond_old(live) <= 0)
        return SLICE_OLD;
    return was_answering || (outbox_first(machine) &&
                             outbox_offset(machine) <=
                                 greater(live->slice_output_offset, live->goal_output_offset))
               ? SLICE_AWAITED
               : SLICE_NEW;
}

/* ---- commands ---- */

static int take_command(struct live *live)
{
    struct machine *machine = &live->server.first;
    const struct progress *progress = &machine->progress;
    int rc;
    if (!live->commands.reader) {
        if (!leat_state(live->client, LEAT_STATE_ATTACHED))
            return LEAT_OK;
        live->reading = progress->offset == 0 ? READING_BEHIND : READING_UNVERIFIED;
        rc = cursor_open(&live->commands, live->client, live->command_log,
                         progress->offset - (progress->offset > 0), LEAT_ACK_DURABLE);
        if (rc != LEAT_OK) /* this EAGAIN is not the log's end: the node has not answered yet */
            return live_reader_failed(live, &live->commands, rc);
    }
    rc = cursor_command(&live->commands, progress->format, &machine->command);
    bool is_verified = live->reading != READING_UNVERIFIED;
    if (rc != LEAT_OK) {
        enum reading now = rc == LEAT_EAGAIN ? READING_AT_END : READING_BEHIND;
        if (is_verified) {
            live->has_worked |=
                now == READING_AT_END && live->reading != now; /* a tick may be due */
            live->reading = now;
        }
        return live_reader_failed(live, &live->commands, rc);
    }
    live->has_worked = true;
    live->reading = READING_BEHIND;
    if (is_verified) {
        live->draining.due_pos = machine->outbox.tail_pos + BATCH_BYTES;
        live->draining.has_copy = false;
        measure_record(live);
        machine_begin(machine);
        return DRIVER_BEGAN;
    }
    if (command_hash(&machine->command, progress->previous_hash) != progress->hash)
        live_abandon(live, NULL);
    return LEAT_OK;
}

/* The coarse clock ends a slice of slow commands, so that their replies do not wait. */
static void begin_slice(struct live *live)
{
    live->slice_offset = live->server.first.progress.offset;
    live->slice_end_offset = live->slice_offset + SLICE_RECORDS;
    live->slice_ns = system_clock_ns(CLOCK_MONOTONIC_COARSE);
}

/* Commands wait until the end of a snapshot is reported. Otherwise one that kills the process would
 * cast suspicion on the snapshot (SC3). */
static bool is_settling(const struct live *live)
{
    return live->status.snapshots != live->instructions.snapshots_reported &&
           live->now_ns < live->settled_ns;
}

static bool slice_goes_on(const struct live *live)
{
    uint64_t offset = live->server.first.progress.offset;
    return offset < live->slice_end_offset && live_runs(live) && !is_settling(live) &&
           queue_bytes(&live->server.first.outbox) < OUTBOX_BYTES &&
           (offset == live->slice_offset ||
            system_clock_ns(CLOCK_MONOTONIC_COARSE) == live->slice_ns);
}

/* ---- upkeep ---- */

/* Sends, arms the descriptor, and then looks at the output. */
static int pump(struct live *live)
{
    struct leat_result results[RESULTS];
    int count;
    live->due_ns = UINT64_MAX;
    live->now_ns = system_now_ns();
    bool was_answering = live->publisher.state != PUBLISHER_OFF || live->rings.count > 0;
    output_send(live);
    rings_step(live);
    do {
        count = leat_poll(live->client, results, RESULTS);
        if (!leat_state(live->client, LEAT_STATE_ATTACHED)) {
            close_commands(live);
            live->reference = (struct progress){0}; /* a forced recovery may follow */
        }
        for (int i = 0; i < count; i++) {
            if (client_error_is_final(results[i].error))
                return results[i].error;
            if (results[i].log == live->output_log)
                publisher_take_result(&live->publisher, &live->server.first.outbox, &results[i],
                                      live->now_ns);
            else
                live->ticker.is_in_flight = false;
        }
    } while (count > 0);
    live->has_worked = false;
    int rc = count == 0 && live_runs(live) ? output_watch(live) : count;
    meter_pass(&live->agent.meter, &live->server.first, live->now_ns,
               live->agent.meter.began_ns != 0 ? meter_kind(live, was_answering) : SLICE_OLD,
               live->reading == READING_BEHIND);
    return rc;
}

/* The reader that has the record's bytes may be closed before its own input comes. */
static bool copy_command(struct draining *draining, struct command *command)
{
    struct queue *copy = &draining->command;
    copy->head_pos = copy->tail_pos;
    uint8_t *key = queue_add(copy, command->key.length + command->value.length + 1);
    if (!key)
        return false;
    uint8_t *value = span_put(key, command->key);
    span_put(value, command->value);
    command->key.data = command->key.data ? key : NULL;
    command->value.data = value;
    return draining->has_copy = true;
}

/* Publishes and compares between the timers of one record, and makes them wait while the outbox is
 * full. All other upkeep needs the record's end, and a takeover may need that upkeep. So the timers
 * go on if no output is confirmed for STALL_NS. */
static int live_drain(struct leat_server *server)
{
    struct live *live = (struct live *)server;
    struct draining *draining = &live->draining;
    const struct queue *outbox = &server->first.outbox;
    if (outbox->tail_pos < draining->due_pos || draining->error != LEAT_OK ||
        !(draining->has_copy || copy_command(draining, &server->first.command)))
        return 1;
    while ((draining->error = pump(live)) == LEAT_OK && live_runs(live) &&
           queue_bytes(outbox) >= OUTBOX_BYTES && !atomic_load(&server->is_asked_to_stop)) {
        if (draining->moved_ns == 0 || draining->head_pos != outbox->head_pos) {
            draining->head_pos = outbox->head_pos;
            draining->moved_ns = live->now_ns;
        }
        if (live->now_ns - draining->moved_ns >= STALL_NS)
            break;
        if (server->deadline_ns == 0)
            server->deadline_ns = time_after(live->now_ns, server->timeout_ns);
        if (live->now_ns >= server->deadline_ns)
            return 0;
        system_sleep(live->descriptor, -1, MILLISECOND);
    }
    draining->moved_ns = 0;
    meter_begin(&live->agent.meter, server->first.command.time_ns);
    draining->due_pos =
        outbox->tail_pos + (queue_bytes(outbox) < OUTBOX_BYTES ? BATCH_BYTES : OUTBOX_BYTES);
    return 1;
}

static int give_notice(struct live *live, struct leat_input *input)
{
    const struct machine *machine = &live->server.first;
    struct leat_log_info log;
    bool is_connected = leat_state(live->client, LEAT_STATE_ATTACHED) &&
                        leat_log_info(live->client, live->command_log, &log) == LEAT_OK &&
                        log.leader_node != 0;
    if (live->status.state == PROCESS_REPLAYING && live->reading != READING_UNVERIFIED &&
        machine->progress.offset >= live->goal_offset &&
        outbox_offset(machine) >= live->goal_output_offset) {
        process_move(&live->status.state, PROCESS_SERVING);
        live->has_served = true;
    }
    if (live->is_connected != is_connected) {
        *input = machine_input(machine, LEAT_INPUT_CONNECTION);
        input->code = live->is_connected = is_connected;
        return 1;
    }
    if (live->told_role == (int)role_now(live))
        return reads_give(live, input) || queries_begin_turn(live, input);
    live->exchange_ns = 0;
    *input = machine_input(machine, LEAT_INPUT_ROLE);
    input->code = live->told_role = (int)role_now(live);
    input->data = live->instructions.halt.text;
    input->length = strlen(input->data);
    return 1;
}

/* A slow disk enlarges the outbox. A busy process keeps OUTBOX_BYTES, to avoid page faults. */
static void shrink_outbox(struct live *live)
{
    struct queue *outbox = &live->server.first.outbox;
    if (outbox->capacity <= QUIET_BYTES || queue_bytes(outbox) > 0)
        return;
    uint64_t quiet_ns = live->spin_ns == 0 ? live->worked_ns + QUIET_NS : UINT64_MAX;
    if (outbox->capacity > OUTBOX_BYTES || live->now_ns >= quiet_ns)
        queue_shrink(outbox);
    else
        live_wake_at(live, quiet_ns);
}

static int upkeep(struct live *live, struct leat_input *input)
{
    int rc = live->draining.error != LEAT_OK ? live->draining.error : pump(live);
    if (rc != LEAT_OK)
        return rc;
    if (live->told_role < 0) /* notify.c takes SIGTERM at the first input, before guard.c could */
        return give_notice(live, input);
    if (live->worked_offset != live->server.first.progress.offset) {
        live->worked_offset = live->server.first.progress.offset;
        live->worked_ns = live->now_ns;
    }
    shrink_outbox(live);
    if ((live->now_ns >= live->exchange_ns || atomic_load(&live->agent.has_instructions)) &&
        exchange(live))
        return give_base(live, input);
    if (live->instructions.error != LEAT_OK)
        return server_explain(&live->server, live->instructions.error,
                              live->instructions.halt.text);
    if (live_runs(live) && live->status.snapshots != live->instructions.snapshots) {
        rings_close(live, false);
        queries_send_away(live);
        guard_begin(&live->agent);
        return server_give_snapshot(&live->server, snapshot_file(live), input);
    }
    ticker_step(live);
    queries_step(live);
    reads_query(live);
    return give_notice(live, input);
}

static bool live_sleep(struct live *live)
{
    const struct machine *machine = &live->server.first;
    uint64_t idle_ns = live->now_ns - live->worked_ns;
    bool is_needed = live->publisher.state != PUBLISHER_OFF || reads_are_waiting(live) ||
                     live->queries.tail != TAIL_UNASKED || live->rings.count > 0 ||
                     live->status.state != PROCESS_SERVING;
    bool naps = !is_needed && live->reading == READING_AT_END && idle_ns < NAP_NS;
    if (live_runs(live) && (live->status.progress.offset != machine->progress.offset ||
                            live->status.confirmed_offset != outbox_offset(machine)))
        live_wake_at(live, live->exchange_ns);
    if (!queries_may_sleep(live))
        return true;
    if (is_settling(live))
        live_wake_at(live, live->settled_ns);
    uint64_t until_ns = greater(lesser(live->due_ns, live->server.deadline_ns), live->now_ns);
    uint64_t most_ns =
        naps ? NAP_NS
             : system_patience_ns(live->client, is_needed ? idle_ns : UINT64_MAX, live->spin_ns);
    return system_channel_sleep(live->queries.watch, naps ? -1 : live->descriptor,
                                live->server.wake, lesser(most_ns, until_ns - live->now_ns),
                                &live->queries.has_rung);
}

static int live_next(struct leat_server *server, struct leat_input *input)
{
    struct live *live = (struct live *)server;
    atomic_store_explicit(&server->offset, server->first.progress.offset, memory_order_relaxed);
    if (live->queries.current) {
        if (queries_continue_turn(live, input))
            return 1;
        /* After a turn of queries, the waiting commands get their time (SQ2). */
        begin_slice(live);
    }
    for (bool is_armed = false;;) {
        int rc = slice_goes_on(live) ? take_command(live) : 0;
        if (rc != DRIVER_BEGAN)
            live->slice_end_offset = 0;
        if (rc != 0)
            return rc;
        if (is_armed && !live->has_worked) {
            meter_rest(&live->agent.meter, live->now_ns, live->reading == READING_BEHIND);
            if (server->deadline_ns == 0)
                server->deadline_ns = time_after(live->now_ns, server->timeout_ns);
            if (live->now_ns >= server->deadline_ns || !live_sleep(live))
                return 0;
            if (atomic_load(&server->is_asked_to_stop))
                return server_explain(server, LEAT_EEND, "the server was asked to stop");
            is_armed = false;
        } else if ((rc = upkeep(live, input)) != 0) {
            if (rc == 1 && input->kind == LEAT_INPUT_READ)
                begin_slice(live); /* reads must not starve the commands */
            return rc;
        } else {
            is_armed = true;
        }
        begin_slice(live);
    }
}

/* All processes may fail at the same command, and the callers before it still get their replies. */
static void live_stopping(struct leat_server *server)
{
    struct live *live = (struct live *)server;
    const struct fault fault = server->fault;
    uint64_t deadline_ns = system_now_ns() + DRAIN_NS;
    if (server->error == LEAT_EFORK)
        return;
    queries_close(live);
    while (server->error != LEAT_ENOMEM && pump(live) == LEAT_OK && live_runs(live) &&
           live->is_connected && (outbox_first(&server->first) || live->rings.count > 0) &&
           live->now_ns < deadline_ns)
        system_sleep(live->descriptor, -1, MILLISECOND);
    if (live->status.fault.kind == FAULT_NONE)
        live->status.fault = fault;
    exchange(live);
    guard_end(&live->agent);
    agent_close(&live->agent);
    rings_release(live);
    if (fault.kind == FAULT_INPUT)
        fault_write(&server->fault, FAULT_INPUT, fault.offset,
                    "%s. Correct the program, or run 'leat service skip %s %" PRIu64 "'",
                    fault.text, live->agent.store.name, fault.offset);
}

const struct driver live_driver = {.server_bytes = sizeof(struct live),
                                   .open = live_open,
                                   .next = live_next,
                                   .drain = live_drain,
                                   .file_done = live_file_done,
                                   .stopping = live_stopping,
                                   .read = reads_enqueue,
                                   .close = live_close};
