/* SPDX-License-Identifier: Apache-2.0
 *
 * See tiering.h. A copy that was installed at a BASE frame cannot tell from that frame whether the
 * segments below it are trimmed or stored: the frame that says so comes later.
 */
#include "commands.h"
#include "logs.h"
#include "storage/blocks.h"

void log_raise_first(struct node_log *log, uint64_t position)
{
    if (position > log_first_pos(log))
        store_release(&log->arena.header->base_pos, position);
}

/* TC3. A full disk drops files for a TRIM frame that is not durable, and that frame can be lost
 * (ADR 0079). Only a leader knows that no TIER frame follows. */
static uint64_t first_of_replica(const struct node_log *log)
{
    if (log->core.role == LEAT_LEADER && log->tail_is_valid && !leat_tier_is_used(&log->tail.tier))
        return log->core.base_pos;
    const struct node_trim *seen = &log->retention.trim_seen;
    bool has_dropped = seen->trim_pos >= log->core.base_pos && seen->frame_pos < log->core.commit_r;
    return has_dropped && leat_storage_lacks_space(log->env->storage, log->index)
               ? log->core.base_pos
               : min_u64(log->committed.trim_pos, log->core.base_pos);
}

void log_publish_first(struct node_log *log)
{
    log_raise_first(log, log_is_cache(log) ? log->committed.trim_pos : first_of_replica(log));
    store_release(&log->arena.header->local_pos, log->committed.tier.local_start_pos);
    store_release(&log->arena.header->start_offset, log->committed.start_offset);
}

static void ask_segment_cache(const struct node_log *log, struct node_command *command,
                              uint64_t end_pos)
{
    command->remote = (struct node_remote){
        .committed_pos = end_pos,
        .local_pos = log_is_cache(log) ? node_arena_low(&log->arena) : log->core.base_pos,
        .copy = log->arena.header->arena,
        .shape = log->shape,
        .tier = log->committed.tier};
}

bool log_answer_remote(struct node_log *log, struct node_command *command, int *ret_error)
{
    uint64_t position = command->position;
    log_publish_first(log);
    bool is_trimmed = position < log_first_pos(log) && !command->reads_held;
    if (!log_is_cache(log) && position >= log->core.base_pos && !is_trimmed)
        return false;
    bool is_wanted = command->kind == NODE_COMMAND_SEGMENT &&
                     command->node_id != LEAT_CONTROL_DOUBT && position < log->applied.position;
    *ret_error = is_trimmed ? LEAT_ETRIMMED : is_wanted ? LEAT_EVERIFYING : LEAT_EAGAIN;
    if (*ret_error == LEAT_EVERIFYING)
        ask_segment_cache(log, command, log->applied.position);
    return true;
}

int log_answer_from_copy(const struct node_log *log, struct node_command *command)
{
    uint64_t end_pos = min_u64(log->applied.position, log->core.durable_pos);
    if (!log->pages.is_sparse || command->position >= min_u64(node_arena_low(&log->arena), end_pos))
        return LEAT_EAGAIN;
    ask_segment_cache(log, command, end_pos);
    return LEAT_EVERIFYING;
}
