/* SPDX-License-Identifier: Apache-2.0
 *
 * See tiering.h. The keeper says what it has stored. The leader alone decides what replicas drop.
 */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "commands.h"
#include "logs.h"
#include "storage/blocks.h"

#define BACKLOG_NS  10000000000u /* a segment that waits longer for its upload is late */
#define SLACK_BYTES (16u << 20)  /* beyond a service's limit, for the commands in flight */

void log_configure(struct node_log *log, const struct node_command *command)
{
    const struct leat_catalogue_row *row = &command->change.row;
    bool is_service = command->topic.label.role == LEAT_LABEL_SERVICE;
    log->retention.bytes = is_service ? 0 : row->retention_bytes;
    log->retention.stop_bytes =
        is_service && row->retention_bytes != 0
            ? min_u64(row->retention_bytes, INT64_MAX) + log->shape.segment_bytes + SLACK_BYTES
            : 0;
    log->retention.ns = row->retention_ns;
    log->retention.tier_flags = row->flags & LEAT_ROW_TIER_FLAGS;
}

static uint64_t active_pos(const struct node_log *log)
{
    return leat_segment_base(&log->shape, max_u64(log->applied.position, 1) - 1);
}

static uint64_t upload_pos(const struct replicated_state *state)
{
    return max_u64(state->tier.stored_end_pos, state->trim_pos);
}

/* Where the files would begin if everything were stored. The active segment counts whole. */
static uint64_t budget_pos(const struct node_log *log, uint64_t local_bytes)
{
    uint64_t kept_bytes =
        max_u64(leat_segment_base(&log->shape, local_bytes), 2 * log->shape.segment_bytes);
    uint64_t end_pos = active_pos(log) + log->shape.segment_bytes;
    return local_bytes != 0 && end_pos > kept_bytes ? end_pos - kept_bytes : 0;
}

/* Replicas drop no file that is not stored yet, or that a transaction still needs (TS2). */
static uint64_t drop_limit(const struct node_log *log, const struct leat_tier_payload *tier)
{
    uint64_t limit_pos = min_u64(budget_pos(log, tier->local_bytes), tier->stored_end_pos);
    return min_u64(limit_pos, log_trim_limit(log));
}

/* Of the oldest segment that the replicas must still keep. */
static uint64_t kept_pos(const struct node_log *log)
{
    return max_u64(log->tail.tier.local_start_pos, log->tail.trim_pos);
}

/* TS5: a keeper has just read an object. That counts for this frame only, so no check grows old. */
static uint64_t checked_end(const struct node_log *log, const struct leat_tier_request *request)
{
    if (!request->checks)
        return UINT64_MAX;
    return kept_pos(log) + (request->position == kept_pos(log) ? log->shape.segment_bytes : 0);
}

static int tier_append(struct node_log *log, struct leat_tier_payload tier,
                       uint64_t checked_end_pos)
{
    uint64_t start_pos = min_u64(drop_limit(log, &tier), checked_end_pos);
    tier.local_start_pos = max_u64(tier.local_start_pos, start_pos);
    LEAT_ASSERT(tier.stored_end_pos >= log->tail.tier.stored_end_pos);
    LEAT_ASSERT(tier.local_start_pos >= log->tail.tier.local_start_pos);
    /* The local start never rises above the stored end (TS2). */
    LEAT_ASSERT(tier.local_start_pos <=
                max_u64(tier.stored_end_pos, log->tail.tier.local_start_pos));
    if (memcmp(&tier, &log->tail.tier, sizeof(tier)) == 0)
        return LEAT_OK;
    return log_append(log, LEAT_FRAME_TIER, 0, 0, &tier, sizeof(tier));
}

/* A late leader stays late until it has caught up with where the log ended BACKLOG_NS ago. */
static void backlog_sample(struct node_log *log)
{
    struct log_tiering *tiering = &log->tiering;
    if (tiering->term != log->core.term)
        *tiering = (struct log_tiering){.term = log->core.term, .lost_count = tiering->lost_count};
    if (tiering->sample_ns != 0 && log->env->now_ns - tiering->sample_ns < BACKLOG_NS)
        return;
    tiering->due_pos = tiering->sample_pos;
    tiering->sample_pos = budget_pos(log, log->tail.tier.local_bytes);
    tiering->sample_ns = tiering->sample_pos > upload_pos(&log->tail) ? log->env->now_ns : 0;
}

void tiering_tick(struct node_log *log)
{
    struct leat_tier_payload tier = log->tail.tier;
    log_publish_first(log);
    const struct leat_trim_payload trim = {log_first_pos(log)};
    /* From the first TIER frame on, only a TRIM frame explains a missing file. */
    if (trim.trim_pos > log->tail.trim_pos &&
        log_append(log, LEAT_FRAME_TRIM, 0, 0, &trim, sizeof(trim)) != LEAT_OK)
        return;
    tier.local_bytes =
        leat_row_local_bytes(&(struct leat_catalogue_row){.flags = log->retention.tier_flags});
    (void)tier_append(log, tier, kept_pos(log));
    backlog_sample(log);
}

uint64_t tiering_backlog_bytes(const struct node_log *log)
{
    uint64_t position = upload_pos(&log->committed);
    return log->committed.tier.local_bytes != 0 && active_pos(log) > position
               ? active_pos(log) - position
               : 0;
}

uint32_t tiering_flags(const struct node_log *log)
{
    bool is_late =
        log->committed.tier.local_bytes != 0 && upload_pos(&log->committed) < log->tiering.due_pos;
    return (is_late ? LEAT_REPLICA_UNSTORED : 0u) |
           (log->tiering.lost_count != 0 ? LEAT_REPLICA_OBJECTS_LOST : 0u);
}

/* ---- the keeper's requests ---- */

/* Raises the stored end by the segment that a keeper has uploaded, never over a gap (TS1). */
static int take_stored(struct node_log *log, const struct leat_tier_request *request)
{
    struct leat_tier_payload tier = log->tail.tier;
    if (request->position < upload_pos(&log->tail))
        return LEAT_OK; /* it was trimmed meanwhile, or another keeper was faster */
    if (request->position != upload_pos(&log->tail) || tier.local_bytes == 0)
        return LEAT_EAGAIN;
    if (request->position >= active_pos(log) || request->value == 0)
        return LEAT_EINVAL;
    if (!leat_tier_extend(&tier, request->position, request->position + log->shape.segment_bytes,
                          request->value, log->tail.trim_pos))
        return LEAT_EBUDGET;
    /* The stored range names the history of the object that was just read back (TS1). */
    LEAT_ASSERT(leat_tier_history(&tier, request->position) == request->value);
    return tier_append(log, tier, checked_end(log, request));
}

/* retention.c reads the BASE frames above the replica's first one itself. */
static uint64_t aged_pos(const struct node_log *log)
{
    uint64_t position =
        max_u64(log->tail.trim_pos, log->tiering.doubtful_pos) + log->shape.segment_bytes;
    return log->retention.ns != 0 && !log_is_being_restored(log) && position <= log->core.base_pos
               ? position
               : 0;
}

static int take_request(struct node_log *log, const struct leat_tier_request *request)
{
    if (!leat_core_may_append(&log->core) || !log->tail_is_valid ||
        request->incarnation != log->env->incarnation || log->env->draining)
        return LEAT_ENOTLEADER;
    worker_wake(log);
    switch (request->operation) {
    case LEAT_TIER_STORED:
        return take_stored(log, request);
    case LEAT_TIER_CHECKED:
        return tier_append(log, log->tail.tier, checked_end(log, request));
    case LEAT_TIER_AGED:
        if (request->position == 0 || request->position != aged_pos(log))
            return LEAT_EAGAIN;
        if (leat_stamp_is_doubtful(request->time_ns)) /* a later segment tells its age */
            log->tiering.doubtful_pos = request->position;
        retention_judge_age(log, &(struct leat_chain){.position = request->position,
                                                      .next_offset = request->value,
                                                      .last_time_ns = request->time_ns});
        return LEAT_OK;
    case LEAT_TIER_AUDITED:
        log->tiering.lost_count = request->value;
        return LEAT_OK;
    default:
        return LEAT_EINVAL;
    }
}

int tiering_command(struct node_log *log, struct node_command *command)
{
    if (!log || log->env->is_expelled)
        return LEAT_ENOTLEADER;
    int rc =
        command->tier.operation == LEAT_TIER_STATE ? LEAT_OK : take_request(log, &command->tier);
    bool leads = leat_core_may_append(&log->core) && log->tail_is_valid;
    if (leads)
        log_publish(log);
    if (rc != LEAT_OK)
        return rc;
    struct leat_tier_state state = {
        .cluster = log->env->cluster,
        .shape = log->shape,
        .incarnation = log->env->incarnation,
        .time_ns = log->env->stamp_ns,
        .leads = leads,
        .last_log_id = log->id == 0 ? catalogue_last_id(log->table->catalogue->committed) : 0,
        .trim_pos = log->committed.trim_pos,
        .files_pos = log->core.base_pos,
        .active_pos = active_pos(log),
        .upload_pos =
            leads && log->tail.tier.local_bytes != 0 ? upload_pos(&log->tail) : UINT64_MAX,
        .aged_pos = leads ? aged_pos(log) : 0,
        .tier = log->committed.tier,
        .check_pos = kept_pos(log),
    };
    if (leads && state.check_pos < drop_limit(log, &log->tail.tier))
        state.check_history = leat_tier_history(&log->tail.tier, state.check_pos);
    if (log->id == 0)
        state.deleted = log->table->catalogue->tiered[command->tier.value % LEAT_LOGS_MAX];
    LEAT_ASSERT(command->text_bytes >= sizeof(state));
    memcpy(command->text, &state, sizeof(state));
    return LEAT_OK;
}
