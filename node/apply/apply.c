/* SPDX-License-Identifier: Apache-2.0
 *
 * Committed frames are dispatched here and nowhere else, while the node serves and while it
 * recovers. log_apply_frame() changes the replicated state; log_complete() ends clients' appends.
 *
 * A new frame type gets its case in these two. If it carries state, log/log.c needs it too: in the
 * leader's tail (log_note_tail, log_rebuild_tail) and in BASE frames (base_payload, log_load_base).
 * Worker's thread. Tests: tests/system/, tests/sim/.
 */
#include <string.h>

#include "topics.h"
#include "worker.h"

/* ---- what a frame does to the replicated state ---- */

static void log_apply_trim(struct node_log *log, const struct leat_frame *frame,
                           const void *payload)
{
    struct leat_trim_payload trim;
    memcpy(&trim, payload, sizeof(trim));
    /* B1: only when the next base is committed, which a base at or below this frame is */
    if (trim.trim_pos > log->committed.trim_pos && trim.trim_pos <= log->applied.position &&
        at_segment_base(log, trim.trim_pos))
        log->committed.trim_pos = trim.trim_pos;
    if (frame->sequence > log->committed.start_offset)
        log->committed.start_offset = frame->sequence;
    if (!log->boot)
        log_publish_first(log);
}

static bool log_apply_tier(struct node_log *log, const void *payload)
{
    bool fits = log->id != 0 && leat_tier_apply(&log->committed.tier, payload);
    if (!log->boot)
        log_publish_first(log);
    return fits;
}

static bool log_apply_fence(struct node_log *log, const void *payload)
{
    struct leat_fence_payload fence;
    memcpy(&fence, payload, sizeof(fence));
    if (fence.epoch <= log->committed.fence_epoch)
        return false; /* a leader refuses it */
    log->committed.fence_epoch = fence.epoch;
    return true;
}

static bool log_apply_claim(struct node_log *log, uint64_t epoch)
{
    if (epoch == 0)
        return true; /* it is a refusal */
    if (log->id == 0 || epoch <= log->committed.owner_epoch)
        return false;
    log->committed.owner_epoch = epoch;
    return true;
}

static bool log_apply_catalogue(struct node_worker *worker, const struct node_log *log,
                                const struct leat_catalogue_payload *payload)
{
    if (log->id == 0 && payload->operation == LEAT_CATALOGUE_DELETE)
        catalogue_note_tiered(&worker->catalogue);
    if (log->id != 0 || catalogue_apply(worker->catalogue.committed, payload) != LEAT_OK)
        return false;
    catalogue_changed(&worker->catalogue);
    catalogue_note_request(&worker->catalogue, &payload->request, log->core.term, true);
    admin_applied(&worker->requests, &payload->request, payload->row.log_id);
    return true;
}

/* HI3: the PLACE frame of a forced recovery names the fork's offset. The label has the rest. */
static int catalogue_apply_noting_fork(struct catalogue_state *state,
                                       const struct leat_cluster_payload *payload)
{
    uint32_t log_id = payload->placement.log_id;
    bool forks = payload->effect == LEAT_EFFECT_PLACE && (payload->index & LEAT_PLACE_RECOVERED);
    const struct leat_label_row *label = forks ? catalogue_label(state->committed, log_id) : NULL;
    struct leat_fork fork = leat_fork_of(&payload->row);
    fork.previous = label ? label->history : 0;
    int rc = catalogue_apply_cluster(state->committed, payload);
    if (rc == LEAT_OK && label)
        forks_note(state->forks, state->committed, log_id, fork);
    return rc;
}

static bool log_apply_cluster(struct node_worker *worker, const struct node_log *log,
                              const struct leat_cluster_payload *payload)
{
    if (payload->effect == LEAT_EFFECT_LEVEL && payload->result > LEAT_FEATURE_LEVEL_MAX)
        logger_line(worker->env.out, LEAT_LOG_ERROR,
                    "the cluster is at feature level %u, and this release supports %u: upgrade "
                    "this node; its data directory is intact",
                    payload->result, LEAT_FEATURE_LEVEL_MAX);
    if (log->id != 0 || catalogue_apply_noting_fork(&worker->catalogue, payload) != LEAT_OK)
        return false;
    worker_note_recovery(worker);
    if (payload->effect == LEAT_EFFECT_PLACE)
        worker->catalogue.version++; /* no grant and no node has changed */
    else
        catalogue_changed(&worker->catalogue);
    if (payload->effect != LEAT_EFFECT_PLACE && payload->effect != LEAT_EFFECT_CREATE)
        worker->peers.probe_due_ns = 0; /* the peers follow the table then */
    if (leat_uuid_is_zero(&payload->request))
        return true;
    catalogue_note_request(&worker->catalogue, &payload->request, log->core.term, true);
    admin_applied(&worker->requests, &payload->request, payload->result);
    return true;
}

static bool log_apply_topic(struct node_worker *worker, const struct node_log *log,
                            const struct leat_topic_payload *payload)
{
    if (log->id == 0 && payload->change.operation == LEAT_TOPIC_DELETE)
        catalogue_note_tiered(&worker->catalogue);
    if (log->id != 0 || catalogue_apply_topic(worker->catalogue.committed, payload) != LEAT_OK)
        return false;
    if (payload->change.operation == LEAT_TOPIC_NEW_HISTORY)
        forks_note(worker->catalogue.forks, worker->catalogue.committed, payload->result,
                   leat_fork_of(&payload->row));
    catalogue_changed(&worker->catalogue);
    catalogue_note_request(&worker->catalogue, &payload->request, log->core.term, true);
    admin_applied(&worker->requests, &payload->request, payload->result);
    return true;
}

/* LG1: a start has rebuilt the catalogue that this frame stands for. */
static bool log_digest_matches(const struct node_worker *worker, const void *payload)
{
    const struct leat_base_digest *stored = leat_base_parts(payload).digest;
    if (!stored)
        return true;
    const struct leat_base_digest own = catalogue_digest(worker->catalogue.committed);
    return own.row_count == stored->row_count && own.crc == stored->crc;
}

static bool log_apply_config(struct node_log *log, const void *payload)
{
    uint32_t epoch = log->committed.config.epoch;
    memcpy(&log->committed.config, payload, sizeof(log->committed.config));
    if (log->group.changes && log->core.role == LEAT_LEADER)
        log_report_settled(log);
    return log->committed.config.epoch > epoch;
}

static bool log_apply_part(struct node_worker *worker, struct node_log *log, uint64_t position,
                           const struct leat_frame *frame, const void *payload)
{
    if (log->id == 0 || leat_parts_apply(log->committed.parts, position, frame, payload) != LEAT_OK)
        return false;
    log_note_parts(log);
    txn_applied(&worker->txns, log, frame, payload);
    return true;
}

bool log_apply_frame(struct node_worker *worker, struct node_log *log, uint64_t position,
                     const struct leat_frame *frame, const void *payload)
{
    if (leat_sessions_apply(log->committed.sessions, position, frame, payload) != LEAT_OK)
        return false;
    switch (leat_frame_type(frame)) {
    case LEAT_FRAME_CATALOGUE:
        return log_apply_catalogue(worker, log, payload);
    case LEAT_FRAME_CLUSTER:
        return log_apply_cluster(worker, log, payload);
    case LEAT_FRAME_TOPIC:
        return log_apply_topic(worker, log, payload);
    case LEAT_FRAME_BASE:
        return log->id != 0 || log_digest_matches(worker, payload);
    case LEAT_FRAME_CONFIG:
        return log_apply_config(log, payload);
    case LEAT_FRAME_PREPARE:
    case LEAT_FRAME_DECIDE:
        return log_apply_part(worker, log, position, frame, payload);
    case LEAT_FRAME_TRIM:
        log_apply_trim(log, frame, payload);
        return true;
    case LEAT_FRAME_FENCE:
        return log_apply_fence(log, payload);
    case LEAT_FRAME_REFUSED:
        return log_apply_claim(log, leat_frame_claim(frame, payload));
    case LEAT_FRAME_TIER:
        return log_apply_tier(log, payload);
    default:
        return true;
    }
}

/* ---- what a frame means to clients ---- */

static void log_apply_session(struct node_worker *worker, struct node_log *log,
                              const struct leat_frame *frame, const void *payload)
{
    struct leat_session_payload session;
    memcpy(&session, payload, sizeof(session));
    uint32_t owner = clients_find(&worker->clients, &session.client);
    bool opened = leat_frame_type(frame) == LEAT_FRAME_SESSION_OPEN;
    bool is_owned = opened && clients_has_joined(&worker->clients, owner, log);
    log_set_owner(log, session.session, is_owned ? owner : NODE_NO_CLIENT);
    if (opened || owner == NODE_NO_CLIENT)
        return;
    /* An idle client gets no completion. Release: pairs with client_check_expiry(). */
    __atomic_store_n(&worker->clients.all[owner].rings->answers->session_closed, 1,
                     __ATOMIC_RELEASE);
    /* some may be in the log: never again */
    clients_end_session(&worker->clients, owner, log, LEAT_ENOSESSION, 0);
}

static void log_complete(struct node_worker *worker, struct node_log *log, uint64_t position,
                         const struct leat_frame *frame, enum leat_level level)
{
    unsigned type = leat_frame_type(frame);
    bool behind = position < log->completed.position;
    if (!behind && (type == LEAT_FRAME_SESSION_OPEN || type == LEAT_FRAME_SESSION_CLOSE))
        log_apply_session(worker, log, frame, frame + 1);
    bool ends = type == LEAT_FRAME_RECORD || type == LEAT_FRAME_FENCE ||
                type == LEAT_FRAME_REFUSED || type == LEAT_FRAME_ORIGIN ||
                type == LEAT_FRAME_PREPARE;
    if (frame->session == 0 || !ends || (frame->type_flags & LEAT_FRAME_FLAG_CONTINUES))
        return;
    uint32_t owner = clients_owner(&worker->clients, log, frame->session, behind);
    if (owner != NODE_NO_CLIENT)
        clients_complete_frame(&worker->clients, owner, log, frame, position, level);
}

/* ---- the walks ---- */

/* What is committed in memory only is gone over when somebody waits for that; else the walk that
 * follows the disk goes over it once. */
static bool log_memory_is_awaited(const struct node_log *log)
{
    return log->completed.position < log->core.commit_r &&
           (log->env->await_memory > 0 || log->env->waits[WAIT_TAIL].count > 0);
}

static void log_complete_memory(struct node_worker *worker, struct node_log *log)
{
    if (log->completed.position < log->applied.position)
        log->completed = log->applied;
    while (log_memory_is_awaited(log)) {
        const struct leat_frame *frame = log_frame(log, log->completed.position);
        log_complete(worker, log, log->completed.position, frame, LEAT_LEVEL_REPLICATED);
        chain_step(log, &log->completed, frame);
    }
}

/* Readers poll these words from other cores. */
static void log_publish_commits(struct node_log *log)
{
    struct leat_arena_header *header = log->arena.header;
    if (header->commit_d.value != log->core.commit_d)
        store_release(&header->commit_d, log->core.commit_d);
    if (header->commit_r.value != log->core.commit_r)
        store_release(&header->commit_r, log->core.commit_r);
    log_wake_readers(log);
    if (log->core.commit_r > log->told_commit_r)
        log->told_commit_r = log->core.commit_r;
}

static void log_time_commit(struct node_log *log)
{
    if (log->leading.timed_pos == 0 || log->leading.timed_pos > log->core.commit_d)
        return;
    uint64_t latency_ns = log->env->now_ns - log->leading.timed_ns;
    leat_histogram_record(&log->table->commit_latency, latency_ns);
    log->counters.commits_timed++;
    log->counters.commits_timed_ns += latency_ns;
    verdict_delays_take(&log->leading.delays, log->env->now_ns, latency_ns >= VERDICT_SLOW_NS);
    log->leading.timed_pos = 0;
}

__attribute__((noinline)) static int log_apply_moved(struct node_worker *worker,
                                                     struct node_log *log)
{
    uint64_t commit_d = log->core.commit_d;
    while (log->applied.position < commit_d) {
        const struct leat_frame *frame = log_frame(log, log->applied.position);
        if (leat_frame_type(frame) == LEAT_FRAME_BASE
                ? !log_base_matches(log, frame)
                : !log_apply_frame(worker, log, log->applied.position, frame, frame + 1))
            return LEAT_ECORRUPT;
        if (log->applied.position >= log->index_due_pos)
            log->index_due_pos = leat_storage_index_frame(log->env->storage, log->index,
                                                          log->applied.position, frame);
        log_complete(worker, log, log->applied.position, frame, LEAT_LEVEL_DURABLE);
        chain_step(log, &log->applied, frame);
    }
    if (log->core.role == LEAT_LEADER) {
        log->env->expect_ns = 0; /* what was awaited has come: a client may want this core */
        log_time_commit(log);
    }
    log_complete_memory(worker, log);
    leat_storage_commit(log->env->storage, log->index, commit_d);
    log_publish_commits(log);
    retention_let_go(log); /* here, not at a next pass: a log that falls idle now has none */
    return LEAT_OK;
}

/* Inlined at link time: in most passes nothing has moved. */
__attribute__((always_inline)) inline int log_apply_commits(struct node_worker *worker,
                                                            struct node_log *log)
{
    uint64_t commit_r = log->core.commit_r;
    uint64_t commit_d = log->core.commit_d;
    if (log->applied.position < commit_d)
        log->leading.commit_moved_ns = log->env->now_ns;
    if (log->installing || (log->applied.position == commit_d && !log_memory_is_awaited(log) &&
                            log->arena.header->commit_r.value == commit_r)) {
        retention_let_go(log);
        return LEAT_OK;
    }
    return log_apply_moved(worker, log);
}
