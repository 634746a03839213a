/* SPDX-License-Identifier: Apache-2.0
 *
 * Truncation of a log at the core's request, or its reset to the leader's base. Worker's thread.
 * Tests: tests/system/, tests/sim/.
 */
#include <stdatomic.h>

#include "base/assert.h"
#include "logs.h"

/* What was told from `kept` on is taken back: below it nothing changes. */
static void log_cut_published(struct node_log *log, uint64_t position, uint64_t kept)
{
    struct leat_arena_header *header = log->arena.header;
    if (header->published_end.value > position)
        node_arena_unhint(&log->arena, position, header->published_end.value);
    if (header->commit_r.value > kept)
        store_release(&header->commit_r, kept);
    if (log->told_commit_r > kept) {
        log->told_commit_r = kept;
        log->counters.rollbacks++;
        store_release(&header->epoch, header->epoch.value + 1);
    }
    store_release(&header->published_end, position);
    atomic_thread_fence(memory_order_seq_cst);
    log_wake_readers(log);
}

enum log_cut_result log_cut(struct node_log *log, const struct leat_core_effects *effects)
{
    uint64_t position = effects->cut_pos;
    log_assembler_clear(log);
    log_send_clear(log);
    leat_port_recall(log->env->port, log->index, UINT64_MAX); /* V1: the cut waits for the card */
    log->tail_is_valid = false;
    log->durable_wanted = position;
    log->write_asked = position;
    if (log->retention.trim_seen.frame_pos >= position || effects->reset)
        log->retention.trim_seen = (struct node_trim){0};
    if (log->retention.tier_seen.frame_pos >= position || effects->reset)
        log->retention.tier_seen = (struct node_trim){0};
    if (log_is_cache(log))
        log->cut_settled = effects->cut_epoch;
    for (unsigned i = 0; i < NODE_PADS; i++) { /* what lay there is not the log's any more */
        if (log->pads[i] >= position || effects->reset)
            log->pads[i] = 0;
    }
    if (effects->reset) {
        /* what it held beyond what was durable may have been another branch of the leader's log */
        log_cut_published(log, position, log->applied.position);
        store_release(&log->arena.header->horizon, position);
        log->installing = true;
        log->kept_end = position;
        log->chain = (struct leat_chain){.position = position};
        log->applied = log->chain; /* nothing of what was is needed any more */
        log->completed = log->chain;
        log->needed_from = position;
        pages_reset(log, position);
        if (!log_is_cache(log))
            leat_storage_reset(log->env->storage, log->index, position, effects->cut_epoch);
        return LOG_CUT_RESET;
    }
    struct leat_chain chain = log->applied;
    /* A truncation restores the newest configuration below the new end (MB1). */
    log_use_config(log, &log->committed.config, chain.position);
    while (chain.position < position) {
        const struct leat_frame *frame = log_frame(log, chain.position);
        if (leat_frame_type(frame) == LEAT_FRAME_CONFIG)
            log_note_config(log, chain.position, frame, frame + 1);
        chain_step(log, &chain, frame);
    }
    LEAT_ASSERT(chain.position == position);
    log->chain = chain;
    bool was_completed = log->completed.position > position;
    if (was_completed)
        log->completed = log->applied;
    log_cut_published(log, position, position);
    /* a log is never without a BASE frame, which is the same everywhere (B1): it stays on disk */
    if (position == leat_segment_base(&log->shape, position))
        chain_step(log, &chain, (const void *)log_at(log, position));
    log->kept_end = chain.position;
    if (!log_is_cache(log))
        leat_storage_cut(log->env->storage, log->index, &chain, effects->cut_epoch);
    return was_completed ? LOG_CUT_COMPLETED : LOG_CUT_PLAIN;
}
