/* SPDX-License-Identifier: Apache-2.0
 *
 * Damage in sealed segments, found by the scrub or by a read that failed, repaired from peers while
 * everything else goes on. One segment at a time per worker: its bytes are asked for in windows,
 * in order, put to storage, which verifies the whole by the chain before it takes the place of the
 * damaged file; a peer whose bytes do not hold is followed by the next.
 *
 *   queue: (log, segment) -> asking peer p for [position, + window) -> whole -> REPAIRED
 *                                 ^ no progress, or not this log: p + 1
 *
 * Storage reports a segment once. So one whose log has no other replica stays in the queue, until
 * the log gets one. A queue with only such segments is paused without an end, and wakes nobody.
 * A segment that is not sealed yet stays too, and is tried again after each pause.
 *
 * The other half admits such requests, for durable bytes only. fetch_serve.c sends them as bulk
 * data, and who asked verifies them. Worker's thread. Tests: tests/system/storage/test_repair.py.
 */
#include <string.h>

#include "base/assert.h"
#include "logs.h"

#define REPAIR_WINDOW_BYTES (64u << 10)
#define REPAIR_RETRY_NS     50000000u
#define REPAIR_TRIES        20u         /* of one peer without progress */
#define REPAIR_PAUSE_NS     1000000000u /* after every peer failed */

/* ---- asking ---- */

/* The copy that has the log's files. */
static struct node_log *repair_log(const struct log_table *logs, uint32_t log_id)
{
    struct node_log *log = worker_log(logs, log_id);
    return log && log->stand_in.replica ? log->stand_in.replica : log;
}

/* Of what is being repaired storage tells the end; the others may be of segments that left. */
static void repair_leave_trimmed(struct log_table *logs)
{
    struct node_repair *repair = &logs->repair;
    uint32_t kept = repair->asking;
    for (uint32_t i = kept; i < repair->count; i++) {
        const struct node_log *log = repair_log(logs, repair->queue[i].log_id);
        if (log && repair->queue[i].base_pos >= log->core.base_pos)
            repair->queue[kept++] = repair->queue[i];
    }
    repair->count = kept;
}

/* The configuration may name nodes that this one learns of only when its log 0 has caught up. */
static bool repair_has_source(const struct node_log *log)
{
    const struct leat_log_config *config = &log->group.config;
    for (unsigned i = 0; i < config->count; i++) {
        if (config->replicas[i].node_id != log->env->config->node_id)
            return true;
    }
    return (log->core.members & log->core.followers) != 0;
}

void repair_note(struct node_log *log, uint64_t begin_pos, uint64_t end_pos)
{
    struct node_repair *repair = &log->table->repair;
    uint64_t base_pos = leat_segment_base(&log->shape, begin_pos);
    const char *remedy = repair_has_source(log) ? "repairing it from peers"
                                                : "no peer has a copy; restore it from a backup";
    char path[256];
    if (leat_storage_segment_is_missing(log->env->storage, log->index, base_pos, path,
                                        sizeof(path)))
        logger_line(log->env->out, LEAT_LOG_ERROR,
                    "log %u: damaged: %s is missing or truncated: %s", log->id, path, remedy);
    else
        logger_line(log->env->out, LEAT_LOG_ERROR,
                    "log %u: damaged between positions %lu and %lu, in a segment: %s", log->id,
                    (unsigned long)begin_pos, (unsigned long)end_pos, remedy);
    log->counters.damages++;
    for (uint32_t i = 0; i < repair->count; i++) {
        if (repair->queue[i].log_id == log->id && repair->queue[i].base_pos == base_pos)
            return;
    }
    if (repair->count == NODE_REPAIRS_MAX)
        repair_leave_trimmed(log->table);
    if (repair->count == NODE_REPAIRS_MAX)
        return; /* storage knows of no more at one time, unless their logs are being deleted */
    repair->queue[repair->count++] = (struct node_repair_item){log->id, base_pos};
}

static void repair_drop_first(struct node_repair *repair)
{
    repair->count--;
    memmove(repair->queue, repair->queue + 1, repair->count * sizeof(repair->queue[0]));
    repair->asking = false;
}

static void repair_move_back(struct node_repair *repair)
{
    struct node_repair_item item = repair->queue[0];
    repair_drop_first(repair);
    repair->queue[repair->count++] = item;
}

/* Another segment may be what it waits for. */
static void repair_postpone(struct log_table *logs)
{
    repair_move_back(&logs->repair);
    logs->repair.pause_until_ns = logs->env->now_ns + REPAIR_PAUSE_NS;
}

/* Can a segment be asked for, or leave the queue? */
static bool repair_has_work(const struct log_table *logs)
{
    for (uint32_t i = 0; i < logs->repair.count; i++) {
        const struct node_log *log = repair_log(logs, logs->repair.queue[i].log_id);
        if (!log || repair_has_source(log))
            return true;
    }
    return false;
}

static void repair_await_source(struct log_table *logs, const struct node_log *log)
{
    if (logs->repair.asking)
        leat_storage_repair_abandon(logs->env->storage, log->index);
    repair_move_back(&logs->repair);
    if (!repair_has_work(logs))
        logs->repair.pause_until_ns = UINT64_MAX;
}

static void repair_next_peer(struct log_table *logs, struct node_log *log)
{
    struct node_repair *repair = &logs->repair;
    leat_storage_repair_abandon(logs->env->storage, log->index);
    repair->asking = false;
    repair->tries = 0;
    if (++repair->peer < logs->peers->count)
        return;
    repair->peer = 0;
    repair_postpone(logs);
}

static void repair_ask(struct log_table *logs, struct node_log *log)
{
    struct node_repair *repair = &logs->repair;
    uint64_t end_pos = repair->queue[0].base_pos + log->shape.segment_bytes;
    if (repair->position == end_pos || logs->env->now_ns - repair->asked_ns < REPAIR_RETRY_NS)
        return; /* whole: storage is looking through it */
    if (repair->tries++ == REPAIR_TRIES || !peers_link(logs->peers, repair->peer, log->id)->known ||
        !(log->core.members >> logs->peers->all[repair->peer].member & 1)) {
        repair_next_peer(logs, log);
        return;
    }
    struct leat_wire_repair body = {.begin_pos = repair->position,
                                    .end_pos = repair->position + REPAIR_WINDOW_BYTES};
    if (body.end_pos > end_pos)
        body.end_pos = end_pos;
    repair->window_end = body.end_pos;
    repair->asked_ns = logs->env->now_ns;
    peers_send(log, repair->peer, LEAT_WIRE_REPAIR, &body, sizeof(body), NULL, 0);
}

void repair_tick(struct log_table *logs)
{
    struct node_repair *repair = &logs->repair;
    if (repair->pause_until_ns == UINT64_MAX && repair_has_work(logs))
        repair->pause_until_ns = 0;
    if (repair->count == 0 || logs->env->now_ns < repair->pause_until_ns)
        return;
    struct node_log *log = repair_log(logs, repair->queue[0].log_id);
    if (!log) {
        repair_drop_first(repair); /* deleted */
        return;
    }
    if (!repair_has_source(log)) {
        repair_await_source(logs, log);
        return;
    }
    if (!repair->asking) {
        int rc =
            leat_storage_repair_begin(logs->env->storage, log->index, repair->queue[0].base_pos);
        /* A read can fail in the last segment. A copy that was made anew has no damage. */
        bool awaits_seal =
            rc == LEAT_EINVAL && leat_storage_damaged_segments(logs->env->storage, log->index) > 0;
        if (rc == LEAT_EAGAIN || awaits_seal) {
            repair_postpone(logs);
            return;
        }
        if (rc != LEAT_OK) { /* trimmed meanwhile */
            repair_drop_first(repair);
            return;
        }
        repair->asking = true;
        repair->position = repair->queue[0].base_pos;
        repair->asked_ns = 0;
    }
    repair_ask(logs, log);
}

void repair_take_data(struct log_table *logs, struct node_log *log, unsigned peer,
                      const struct leat_wire_view *view)
{
    const struct leat_wire_repair_data *data = view->body;
    struct node_repair *repair = &logs->repair;
    history_take_data(log, view);
    fetch_take_data(log, peer, view);
    if (log->stand_in.replica)
        catch_up_take_data(log->stand_in.replica, peer, view);
    if (!repair->asking || peer != repair->peer || log->id != repair->queue[0].log_id)
        return;
    log = repair_log(logs, log->id);
    if (data->error != LEAT_OK) {
        repair_next_peer(logs, log);
        return;
    }
    if (data->begin_pos != repair->position ||
        view->payload_bytes > repair->window_end - repair->position)
        return; /* lost or late: asked for again */
    int rc = leat_storage_repair_put(logs->env->storage, log->index, repair->position,
                                     view->payload, view->payload_bytes);
    if (rc == LEAT_EAGAIN)
        return;
    if (rc != LEAT_OK) {
        repair_next_peer(logs, log);
        return;
    }
    repair->position += view->payload_bytes;
    repair->tries = 0;
    if (repair->position == repair->window_end)
        repair->asked_ns = 0; /* the next window at once */
}

void repair_done(struct node_log *log, uint64_t base_pos, int64_t result)
{
    struct node_repair *repair = &log->table->repair;
    if (!repair->asking || repair->queue[0].log_id != log->id ||
        repair->queue[0].base_pos != base_pos)
        return;
    repair->asking = false;
    if (result == LEAT_OK) {
        logger_line(log->env->out, LEAT_LOG_INFO, "log %u: the segment at %lu is repaired", log->id,
                    (unsigned long)base_pos);
        log->counters.repairs++;
        repair->peer = 0;
        repair_drop_first(repair);
    } else if (result == LEAT_ECHAIN) {
        repair_next_peer(log->table, log);
    } else {
        repair_postpone(log->table); /* no space, or the next segment is to be repaired first */
    }
}

/* ---- serving ---- */

static void repair_refuse(struct node_log *log, unsigned peer, uint64_t begin_pos, int error)
{
    struct leat_wire_repair_data body = {.begin_pos = begin_pos, .error = error};
    peers_send(log, peer, LEAT_WIRE_REPAIR_DATA, &body, sizeof(body), NULL, 0);
}

void repair_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view)
{
    const struct leat_wire_repair *asked = view->body;
    uint64_t block_end =
        (asked->end_pos + LEAT_BLOCK_BYTES - 1) & ~(uint64_t)(LEAT_BLOCK_BYTES - 1);
    if (asked->end_pos - asked->begin_pos > REPAIR_WINDOW_BYTES)
        return;
    if (log_is_cache(log) || log->core.diverged || asked->end_pos > log->core.commit_d ||
        asked->end_pos > log->core.durable_pos ||
        leat_segment_base(&log->shape, asked->begin_pos) + log->shape.segment_bytes < block_end) {
        repair_refuse(log, peer, asked->begin_pos, LEAT_ENOTFOUND);
        return;
    }
    int rc = fetch_serve_unverified(log, peer, view);
    if (rc != LEAT_OK)
        repair_refuse(log, peer, asked->begin_pos,
                      rc == LEAT_ETRIMMED && asked->begin_pos >= log_first_pos(log) ? LEAT_ENOTFOUND
                                                                                    : rc);
}
