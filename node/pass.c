/* SPDX-License-Identifier: Apache-2.0
 *
 * The pass: everything a worker does, in one order, on one screen (node_pass at the end). What
 * somebody waits for comes first. Packets go out before the disk's requests, whose submission costs
 * the core ten times what a packet does; acknowledgements depend on completions only, so this is
 * safe (CM1). docs/internals/scheduling.md has the order and its reasons.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "fitness.h"
#include "rounds.h"
#include "seal.h"
#include "storage/blocks.h"
#include "worker.h"
#include "gap_repair.h"

#define PASS_EVENTS_MAX 256u
#define PASS_EARLY_BYTES                                                                           \
    LEAT_TABLE_SIZE(4096u, 256u) /* a longer commit is applied after the sends */

void node_fatal(struct node_worker *worker, int error, const char *format, ...)
{
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (worker->fatal == 0)
        logger_line(worker->env.out, LEAT_LOG_ERROR, "stopping at once: %s (%s)", text,
                    leat_error_text(error));
    worker->fatal = error;
}

/* ---- commits ---- */

__attribute__((always_inline)) static inline void pass_apply_log(struct node_worker *worker,
                                                                 struct node_log *log)
{
    if (log_apply_commits(worker, log) != LEAT_OK)
        node_fatal(worker, LEAT_ECORRUPT,
                   "log %u: this replica differs from the log at position %lu", log->id,
                   (unsigned long)log->applied.position);
}

void pass_commit(struct node_worker *worker, struct node_log *log)
{
    const struct leat_core *core = &log->core;
    if (!leat_core_commit(&log->core))
        return;
    uint64_t told_pos = max_u64(log->applied.position, log->completed.position);
    if (core->commit_r > told_pos + PASS_EARLY_BYTES ||
        core->commit_d > log->applied.position + PASS_EARLY_BYTES)
        return;
    trace_point(worker, LEAT_TRACE_DURABLE);
    trace_point(worker, LEAT_TRACE_COMMIT_R);
    trace_point(worker, LEAT_TRACE_COMMIT_D);
    pass_apply_log(worker, log);
    if (!worker->fatal)
        clients_tell(&worker->clients);
}

/* ---- disk completions ---- */

static void pass_step(struct node_log *log, enum leat_input_kind kind, uint64_t sequence)
{
    struct leat_core_input input = {.kind = kind, .now_ns = log->env->now_ns, .sequence = sequence};
    leat_core_step(&log->core, &input);
}

/* A leader whose disk is the first sleeps on, until the acknowledgement that commits. */
static void pass_written(struct node_worker *worker, struct node_log *log, uint64_t sequence)
{
    worker_catch_up(log);
    pass_step(log, LEAT_INPUT_PERSISTED, sequence);
    if (leat_core_awaits_followers(&log->core))
        return;
    worker_wake(log);
    if (pass_commits_early(log))
        pass_commit(worker, log);
}

/* Of a log that comes or goes. */
static void pass_take_life(struct node_worker *worker, const struct leat_storage_event *event)
{
    switch (event->kind) {
    case LEAT_STORAGE_CREATED:
        life_created(worker, event);
        break;
    case LEAT_STORAGE_DELETED:
        life_deleted(worker, event->log_index);
        break;
    case LEAT_STORAGE_READ:
        if (event->cookie == &worker->logs.retention)
            retention_read_done(&worker->logs, event->result);
        else if (event->cookie == &worker->txns.fetch)
            part_read_done(&worker->txns, event->result);
        else
            life_read_done(worker, event);
        break;
    default:
        break; /* what a deleted log had asked for */
    }
}

static unsigned pass_storage(struct node_worker *worker)
{
    struct leat_storage_event events[PASS_EVENTS_MAX];
    int count = leat_storage_poll(worker->env.storage, worker->env.now_ns, events, PASS_EVENTS_MAX);
    if (count < 0) {
        node_fatal(worker, count, "%s", leat_storage_fence_reason(worker->env.storage));
        return 1;
    }
    for (int i = 0; i < count; i++) {
        struct node_log *log = worker->logs.all[events[i].log_index];
        if (events[i].kind == LEAT_STORAGE_READ && fetch_read_done(&worker->logs, &events[i]))
            continue;
        if (!log) {
            pass_take_life(worker, &events[i]);
            continue;
        }
        if (events[i].kind == LEAT_STORAGE_WRITTEN) {
            pass_written(worker, log, events[i].sequence);
            continue;
        }
        worker_wake(log);
        switch (events[i].kind) {
        case LEAT_STORAGE_VOTED:
            pass_step(log, LEAT_INPUT_VOTE_PERSISTED, events[i].sequence);
            break;
        case LEAT_STORAGE_CUT_DONE:
            log->cut_settled = events[i].sequence;
            break;
        case LEAT_STORAGE_READ:
            if (events[i].cookie == &worker->logs.retention) {
                retention_read_done(&worker->logs, events[i].result);
                break;
            }
            if (events[i].cookie == &worker->txns.fetch) {
                part_read_done(&worker->txns, events[i].result);
                break;
            }
            log_send_read_done(log, (unsigned)((struct node_send *)events[i].cookie - log->sends),
                               &events[i]);
            break;
        case LEAT_STORAGE_DAMAGE:
            repair_note(log, events[i].sequence, (uint64_t)events[i].result);
            break;
        case LEAT_STORAGE_REPAIRED:
            repair_done(log, events[i].sequence, events[i].result);
            break;
        case LEAT_STORAGE_WRITTEN:
        case LEAT_STORAGE_CREATED:
        case LEAT_STORAGE_DELETED:
            LEAT_ASSERT(!"a log that serves");
        }
    }
    return (unsigned)count;
}

/* V1: a range is overwritten only when neither a write nor a packet refers to it any more. */
static void pass_settle_cut(struct node_log *log)
{
    if (log->cut_settled == 0 ||
        leat_port_lowest_referenced(log->env->port, log->index) != UINT64_MAX)
        return;
    pass_step(log, LEAT_INPUT_CUT_SETTLED, log->cut_settled);
    log->cut_settled = 0;
}

/* ---- what the core asks for ---- */

static const char *const role_names[] = {"follower", "pre-candidate", "candidate", "leader"};

static void pass_role_changed(struct node_log *log, const struct leat_core_effects *effects)
{
    const struct leat_core *core = &log->core;
    log->role_epoch++;
    log->round.leader_pos = 0;
    log->pages.owes_term &= core->role == LEAT_LEADER;
    log->admission.leases.scanned_ns = 0;
    log->retention.roll_to_pos = 0;
    if (!effects->cut)
        log_assembler_clear(log);
    tail_clear(log);
    if (core->role != LEAT_LEADER) {
        log->tail_is_valid = false;
        log_send_clear(log);
    }
    log->table->led_changed = true;
    logs_note_reign(log, core->role == LEAT_LEADER ? core->term : 0);
    log_tell_leadership(log);
    campaign_adapt(log); /* a new leader must not keep a candidate's timeout */
    log->leading.preferred_ns = 0;
    log->leading.hosts = log->leading.earlier_hosts = log->leading.append_limit = 0;
    uint32_t leader = peers_node_id(log->peers, core->leader);
    if (leader != 0 && core->role != LEAT_LEADER) {
        log->leading.predecessor_id = leader;
        log->leading.unfit_ns = 0; /* a leader that keeps being elected again keeps counting */
        log->leading.unfit_term = 0;
    }
    logger_line(log->env->out, LEAT_LOG_INFO,
                "log %u: %s in term %u, leader %u, end %lu, durable %lu, commit %lu%s%s", log->id,
                role_names[core->role], core->term, leader, (unsigned long)core->memory_pos,
                (unsigned long)core->durable_pos, (unsigned long)core->commit_d,
                core->amnesiac ? ", amnesiac" : "", core->damaged ? ", damaged" : "");
}

/* Only what somebody waits for goes to disk at once. True: there is such a write. */
__attribute__((always_inline)) static inline bool
pass_write(struct node_log *log, const struct leat_core_effects *effects)
{
    struct leat_storage *storage = log->env->storage;
    bool wanted = log->durable_wanted > log->write_asked || log->core.installing;
    bool was_delayed = log->round.write_ns != 0;
    wanted = (wanted || was_delayed) && !round_delays_write(log);
    if (effects->write) {
        /* an installed log's core does not know the run that its base lies in; the frame does */
        LEAT_ASSERT(effects->write_end == log->chain.position &&
                    effects->write_last_term <= log->chain.term);
        /* Appends wait for the disk once the window is full. */
        wanted = wanted ||
                 effects->write_end - log->core.durable_pos >= log->core.config.window_bytes / 2;
        (wanted ? leat_storage_write : leat_storage_write_lazily)(storage, log->index,
                                                                  effects->write_seq, &log->chain);
        log->write_asked = effects->write_end;
    } else if (wanted || log->core.write_count == LEAT_CORE_WRITES_MAX) {
        leat_storage_hurry(storage); /* the core asks for no more until some is done */
    }
    return wanted;
}

static void pass_cut(struct node_worker *worker, struct node_log *log,
                     const struct leat_core_effects *effects)
{
    logger_line(worker->env.out, LEAT_LOG_INFO, "log %u: %s at %lu", log->id,
                effects->reset ? "restarts from the leader's base" : "truncated",
                (unsigned long)effects->cut_pos);
    enum log_cut_result result = log_cut(log, effects);
    if (result == LOG_CUT_RESET)
        clients_doubt(&worker->clients, log);
    else if (result == LOG_CUT_COMPLETED)
        clients_adopt(&worker->clients, log);
}

static void pass_vote(struct node_log *log, const struct leat_core_effects *effects)
{
    const struct leat_core *core = &log->core;
    const struct leat_vote_replica replica = {core->name_wanted, core->floor_term, core->floor_pos};
    uint32_t voted_for = effects->voted_for == LEAT_CORE_NOBODY ? LEAT_VOTED_NONE
                         : effects->voted_for == LEAT_CORE_FORGOTTEN
                             ? LEAT_VOTED_RETIRED
                             : peers_node_id(log->peers, effects->voted_for);
    leat_storage_set_replica(log->env->storage, log->index, &replica);
    leat_storage_vote(log->env->storage, log->index, effects->vote_term, voted_for,
                      effects->vote_seq);
}

static void pass_effects(struct node_worker *worker, struct node_log *log,
                         const struct leat_core_effects *effects)
{
    if (effects->cut)
        pass_cut(worker, log, effects);
    if (effects->role_changed)
        pass_role_changed(log, effects);
    if (effects->notices) {
        history_take_notices(log, effects->notices);
        if (effects->notices & LEAT_NOTICE_CONTACT)
            log_tell_leadership(log);
        if (effects->notices & LEAT_NOTICE_RENAMED)
            log_set_members(log);
        if (effects->notices & LEAT_NOTICE_DIVERGED)
            clients_end_log(&worker->clients, log, LEAT_EDIVERGED);
    }
    if (effects->amnesia_changed)
        leat_storage_set_amnesiac(worker->env.storage, log->index, log->core.amnesiac);
    if (effects->damage_ended) {
        leat_storage_drop_claim(worker->env.storage, log->index);
        logger_line(worker->env.out, LEAT_LOG_INFO, "log %u: no longer damaged", log->id);
    }
    if (effects->won_by_amnesiacs)
        logger_line(worker->env.out, LEAT_LOG_WARNING,
                    "log %u: elected by nodes that lost their memory: replicated appends may be "
                    "lost since position %lu",
                    log->id, (unsigned long)log->core.commit_d);
    if (effects->vote)
        pass_vote(log, effects);
}

/* Returns the work done. */
static unsigned pass_send(struct node_log *log, const struct leat_core_effects *effects)
{
    for (uint32_t i = 0; i < effects->message_count; i++)
        log_send_message(log, &effects->messages[i]);
    unsigned work = log_send_burst(log);
    if (effects->message_count == 0 || log->core.role != LEAT_FOLLOWER)
        return work;
    if (log->stand_in.cache)
        catch_up_ask(log, effects);
    if (peers_flush_early(log->peers))
        peers_flush(log->peers);
    return work;
}

static void pass_expire(struct node_worker *worker, struct node_log *log)
{
    if (!leat_core_may_append(&log->core) || log->tail.sessions->count == 0 ||
        log->env->now_ns - log->leading.expired_ns < NODE_LOOK_NS)
        return;
    log->leading.expired_ns = log->env->now_ns;
    session_expire(&worker->clients, log);
}

/* ---- the pass ---- */

/* `is_for_disk`: the pass has only brought bytes that wait for this disk. Their write then comes
 * before their acknowledgement. Returns the work done. */
static unsigned pass_log(struct node_worker *worker, struct node_log *log, bool is_for_disk)
{
    const struct leat_core_effects *effects = &worker->effects;
    if (log->core.role == LEAT_LEADER) {
        pass_expire(worker, log);
        balance_watch_disk(log);
        retention_tick(log);
        log_publish(log);
        tail_lead(&worker->requests, log);
    } else {
        if (worker->env.now_ns >= log->core.election_deadline_ns)
            fitness_review_timeout(log);
        log_nak(log, worker->env.now_ns);
    }
    leat_core_hold(&log->core, log_hold_ns(log));
    leat_core_be_patient(&log->core, absence_patience_ns(log));
    leat_core_poll(&log->core, worker->env.now_ns, &worker->effects);
    pass_effects(worker, log, effects);
    bool writes_first = is_for_disk && log->core.role == LEAT_FOLLOWER;
    if (writes_first && pass_write(log, effects))
        leat_storage_submit(worker->env.storage, worker->env.now_ns);
    unsigned work = pass_send(log, effects);
    if (!writes_first)
        (void)pass_write(log, effects);
    if (effects->append_term || log->pages.owes_term)
        log_append_term(log);
    if (log->group.changes && log->core.role == LEAT_LEADER)
        log_reconfigure(log);
    return work;
}

/* Whose turn it is to send first. As long as the port takes all that is always the same one. */
static uint32_t pass_first(struct node_worker *worker)
{
    uint64_t full = leat_port_counters(worker->env.port)->tx_full + worker->peers.transport.waits;
    if (full != worker->full_seen) {
        worker->send_turn++;
        worker->logs.send_backwards = !worker->logs.send_backwards;
    }
    worker->full_seen = full;
    if (worker->send_turn >= worker->logs.active_count)
        worker->send_turn = 0;
    return worker->send_turn;
}

/* Something to do in the very next pass, whatever comes? */
static bool pass_stays_active(const struct node_log *log)
{
    return log->assembler.count > 0 || log->cut_settled != 0 || log->core.role_changed ||
           log->chain.position != log->core.memory_pos || log_send_pending(log) ||
           tail_is_busy(log) || log->round.write_ns != 0;
}

/* Logs that are done sleep until their core's time, or a look at the sessions, comes. */
static void pass_put_to_sleep(struct node_worker *worker)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < worker->logs.active_count; i++) {
        struct node_log *log = worker->logs.active[i];
        uint64_t due_ns = leat_core_deadline_ns(&log->core);
        if (log->parts.are_present)
            due_ns = txn_deadline_ns(log, due_ns);
        if (pass_stays_active(log) || due_ns <= worker->env.now_ns + LEAT_CORE_HOLD_BRIEF_NS) {
            worker->logs.active[kept++] = log;
            continue;
        }
        worker_put_to_sleep(log, due_ns);
    }
    worker->logs.active_count = kept;
}

static void pass_begin(struct node_worker *worker)
{
    uint64_t before_ns = worker->env.now_ns;
    worker->env.now_ns = leat_clock_monotonic_ns();
    uint64_t wall_ns = leat_clock_realtime_ns();
    worker->clients.move = false;
    worker->previous_ns = before_ns;
    if (worker->env.now_ns >= worker->peers.probe_due_ns) {
        links_probe(&worker->logs, wall_ns);
        expulsion_follow(worker);
        clients_pulse(&worker->clients);
    }
    worker->env.stamp_ns =
        leat_cluster_clock_time(&worker->peers.clock, worker->env.now_ns, wall_ns);
    worker->env.stamp_is_old = true;
    worker->env.realtime_ns = worker->env.stamp_ns != 0 ? worker->env.stamp_ns : wall_ns;
    if (worker->env.now_ns - before_ns >= worker->env.config->election_min_ns / 2 &&
        worker->passes > 0)
        absence_note(&worker->logs, worker->env.now_ns - before_ns);
    if (worker->logs.revocations.count > 0)
        revocation_step(&worker->logs, worker->commands[NODE_QUEUE_CONTROL].dismissed);
}

/* How far each busy log may be filled in this pass. Decisions of transactions take their room
 * before the clients do. Returns the work done. */
static unsigned pass_measure_room(struct node_worker *worker)
{
    unsigned work = 0;
    for (uint32_t i = 0; i < worker->logs.active_count; i++) {
        struct node_log *log = worker->logs.active[i];
        pass_settle_cut(log);
        log->needed_from = log_needed_from(log);
        if (log->core.role == LEAT_LEADER)
            log->leading.append_limit = log_share(log, true);
        if (log->parts.are_present)
            work += txn_lead(&worker->txns, log);
    }
    return work;
}

/* A pass with work leaves its timers to the next one, unless they have commands to end. */
static bool pass_defers_timers(struct node_worker *worker, unsigned work)
{
    worker->owes_timers =
        work > 0 && !worker->owes_timers && !worker->env.draining && !worker->env.is_expelled;
    return worker->owes_timers;
}

static void pass_timers(struct node_worker *worker)
{
    const struct log_table *logs = &worker->logs;
    peers_tick(&worker->logs);
    for (enum wait_kind kind = 0; kind < WAIT_CUT; kind++) { /* cuts and copies come later */
        if (worker->env.waits[kind].first)
            waits_tick(&worker->env, kind);
    }
    if (worker->deletion || worker->cache_deletion)
        life_tick(worker);
    repair_tick(&worker->logs);
    if (worker->env.now_ns >= worker->clients.reassembly.due_ns)
        reassembly_expire(&worker->clients.reassembly, &worker->env);
    if (worker->env.now_ns >=
            min_u64(min_u64(logs->walks.due_ns, logs->pages.due_ns), logs->due_next_ns) ||
        (worker->requests.admin && worker->env.now_ns >= worker->requests.admin->plan_due_ns))
        chores_step(worker);
}

/* `has_only_received`: no write has completed in this pass, and no client has given it work. */
static unsigned pass_logs(struct node_worker *worker, bool has_only_received)
{
    uint32_t first = pass_first(worker);
    unsigned work = 0;
    worker->peers.collects_items = worker->logs.active_count > 1;
    /* The writes of several logs share a journal record, so they are submitted together. */
    bool is_for_disk =
        has_only_received && !worker->peers.collects_items && !worker_awaits_memory(&worker->env);
    for (uint32_t i = first; i < worker->logs.active_count; i++)
        work += pass_log(worker, worker->logs.active[i], is_for_disk);
    for (uint32_t i = 0; i < first && i < worker->logs.active_count; i++)
        work += pass_log(worker, worker->logs.active[i], is_for_disk);
    if (worker->peers.collects_items)
        items_flush(&worker->peers);
    return work;
}

static void pass_apply(struct node_worker *worker)
{
    trace_point(worker, LEAT_TRACE_COMMIT_R);
    trace_point(worker, LEAT_TRACE_COMMIT_D);
    for (uint32_t i = 0; i < worker->logs.active_count; i++)
        pass_apply_log(worker, worker->logs.active[i]);
}

__attribute__((noinline)) static void pass_end_sealed(struct node_worker *worker)
{
    if (atomic_load_explicit(&worker->env.keyring->disk_failed, memory_order_relaxed))
        node_fatal(worker, LEAT_EIO, "cannot store %s/encrypted", worker->env.config->data_dir);
    else if (seal_end_pass(&worker->peers))
        worker->logs.links_due_ns = 0;
}

unsigned node_pass(struct node_worker *worker)
{
    pass_begin(worker);
    unsigned work = pass_storage(worker);
    if (worker->fatal)
        return 1;
    trace_point(worker, LEAT_TRACE_DURABLE);
    unsigned received = worker->env.closing ? 0 : pass_receive(worker);
    trace_point(worker, LEAT_TRACE_RECEIVED);
    work += pass_measure_room(worker);
    if (worker->env.config->worker_count > 1)
        work += handover_poll(&worker->clients) + notes_poll(&worker->txns);
    work += clients_poll(&worker->clients);
    trace_point(worker, LEAT_TRACE_SEALED);
    if (!pass_defers_timers(worker, work + received))
        pass_timers(worker);
    if (worker->logs.fetch.count > 0)
        work += fetch_serve_tick(&worker->logs);
    if (worker->cuts.is_busy)
        work += cuts_tick(&worker->cuts);
    if (worker->logs.active_count > 0)
        work += pass_logs(worker, work == 0);
    if (worker->env.now_ns >= worker->peers.transport.due_ns)
        transport_tick(&worker->peers, true, log_send_rebuild, &worker->logs);
    trace_point(worker, LEAT_TRACE_SENT);
    peers_flush(&worker->peers);
    pass_apply(worker);
    if (worker->fatal)
        return 1;
    clients_tell(&worker->clients);
    leat_storage_submit(worker->env.storage, worker->env.now_ns);
    if (worker->env.now_ns >= worker->space_due_ns)
        chores_watch_space(worker);
    pass_put_to_sleep(worker);
    if (commands_run(worker) > 0) {
        clients_tell(&worker->clients);
        work++;
    }
    if (worker->peers.sealer)
        pass_end_sealed(worker);
    work += received;
    worker->passes++;
    worker->busy_passes += work > 0;
    return work;
}
