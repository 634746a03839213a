/* SPDX-License-Identifier: Apache-2.0
 *
 * See history.h. The core compares runs when it reconciles, but a leader that restarted knows only
 * its latest runs. A follower whose commit position lies below them reads the leader's TERM frames
 * instead. Each names the run before it, so the search walks back to the run at the commit
 * position. It uses the REPAIR messages, and ends as soon as the leader's frames extend the
 * follower's chain.
 *
 * Tests: tests/system/storage/test_divergence.py, and the simulator.
 */
#include "history.h"

#include <inttypes.h>
#include <string.h>

#include "logs.h"

#define SEARCH_INTERVAL_NS 50000000u

/* ---- notices ---- */

void history_withdraw(struct node_log *log)
{
    /* release: pairs with client_arena_refusal() */
    __atomic_fetch_or(&log->arena.header->flags, LEAT_ARENA_DIVERGED, __ATOMIC_RELEASE);
    log_wake_readers(log);
    if (log_is_cache(log))
        logger_line(log->env->out, LEAT_LOG_ERROR,
                    "log %u: its leader lacks records that this node's tail cache has shown: "
                    "dropping the cache",
                    log->id);
    else
        logger_line(
            log->env->out, LEAT_LOG_ERROR,
            "log %u: this replica has diverged: its leader lacks data that is committed here, "
            "below offset %" PRIu64 ". The node keeps the files and does not serve this log. "
            "See 'leat replica --help'",
            log->id, log->applied.next_offset);
}

void history_take_notices(struct node_log *log, unsigned notices)
{
    if (notices & LEAT_NOTICE_WAITING)
        logger_line(log->env->out, LEAT_LOG_WARNING,
                    "log %u: the election needs a replica that may have lost its newest appends, "
                    "and waits for all other replicas; see 'leat health'",
                    log->id);
    if (notices & LEAT_NOTICE_CERTAIN)
        leat_storage_drop_uncertainty(log->env->storage, log->index);
    if (notices & LEAT_NOTICE_DIVERGED) {
        if (!log_is_cache(log))
            leat_storage_set_diverged(log->env->storage, log->index);
        history_withdraw(log);
    }
}

/* ---- the search ---- */

void history_reconciled(struct node_log *log)
{
    const struct leat_core *core = &log->core;
    uint32_t first = 0;
    while (first + 1 < core->leader_run_count && !leat_run_is_known(&core->leader_runs[first]))
        first++;
    log->search = (struct node_term_search){.active = !core->installing && core->commit_d > 0,
                                            .commit_pos = core->commit_d,
                                            .run = core->leader_runs[first]};
    walks_want(&log->table->walks, WALK_HISTORY, log->env->now_ns + SEARCH_INTERVAL_NS);
}

/* Anything above the commit position that the follower kept or received proves that the logs agree.
 */
static bool search_is_needed(const struct node_log *log)
{
    const struct leat_core *core = &log->core;
    return log->search.active && core->role == LEAT_FOLLOWER && core->reconciled &&
           !core->installing && core->memory_pos == log->search.commit_pos;
}

static void search_step(struct node_log *log)
{
    struct node_term_search *search = &log->search;
    uint64_t commit_pos = search->commit_pos;
    if (log->applied.position != commit_pos)
        return; /* the pass that reconciled has not applied its commits yet */
    if (search->run.first_pos >= commit_pos) {
        struct leat_wire_repair body = {.begin_pos = search->run.first_pos,
                                        .end_pos = search->run.first_pos + LEAT_TERM_FRAME_BYTES};
        peers_send(log, log->peers->of_member[log->core.leader], LEAT_WIRE_REPAIR, &body,
                   sizeof(body), NULL, 0);
        return;
    }
    search->active = false;
    uint32_t term = leat_core_expected_term(&log->core, commit_pos - 1);
    if ((term != 0 ? term : search->run.term) == log->applied.term)
        return;
    struct leat_core_input input = {.kind = LEAT_INPUT_DIVERGED, .now_ns = log->env->now_ns};
    worker_wake(log);
    leat_core_step(&log->core, &input);
}

bool history_visit(struct log_table *logs, uint32_t index)
{
    struct node_log *log = logs->all[index];
    if (!log || !log->search.active)
        return log != NULL;
    log->search.active = search_is_needed(log);
    if (log->search.active)
        search_step(log);
    if (log->search.active)
        walks_want(&logs->walks, WALK_HISTORY, logs->env->now_ns + SEARCH_INTERVAL_NS);
    return true;
}

/* A term has one TERM frame in one place, and its CRC covers that place. */
void history_take_data(struct node_log *log, const struct leat_wire_view *view)
{
    const struct leat_wire_repair_data *data = view->body;
    struct leat_run *run = &log->search.run;
    struct leat_frame frame;
    struct leat_term_payload term;
    if (!search_is_needed(log) || run->first_pos < log->search.commit_pos ||
        data->begin_pos != run->first_pos || view->payload_bytes != LEAT_TERM_FRAME_BYTES)
        return;
    memcpy(&frame, view->payload, sizeof(frame));
    memcpy(&term, view->payload + sizeof(frame), sizeof(term));
    if (leat_frame_type(&frame) != LEAT_FRAME_TERM || frame.term != run->term ||
        frame.length_bytes != LEAT_TERM_FRAME_BYTES || term.previous_first_pos >= run->first_pos ||
        leat_frame_crc(&log->shape, run->first_pos, &frame, &term) != frame.crc)
        return;
    *run = (struct leat_run){.first_pos = term.previous_first_pos, .term = term.previous_term};
    search_step(log);
}
