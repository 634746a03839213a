/* SPDX-License-Identifier: Apache-2.0
 *
 * See tiers.h. TC3 and TS2 are judged in check_rules.c, and TC4 by the readers.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/layout/segment_check.h"
#include "check_private.h"
#include "disaster.h"
#include "storage/blocks.h"
#include "tiers.h"

#define SEGMENTS_MOST 4096u /* of a tiered log in one run */

static struct tier_truth {
    struct leat_tier_payload tier;
    uint64_t segment_bytes, trim_pos, active_pos, start_pos;
    bool has_deleted;
    uint32_t last_crcs[SEGMENTS_MOST];
    uint64_t trimmed_ns[SEGMENTS_MOST];
} truths[LEDGER_LOGS_MAX];

static bool store_has(const struct node_log *log, uint64_t history, uint64_t base_pos)
{
    char end[48];
    snprintf(end, sizeof(end), "/%016lx/%020lu", (unsigned long)history, (unsigned long)base_pos);
    for (const struct sim_object *object = sim_store.objects; object; object = object->next) {
        struct leat_segment_check check = {.shape = log->shape,
                                           .bytes = object->data,
                                           .base_pos = base_pos,
                                           .end_pos = base_pos + object->bytes};
        if (object->log_id == log->id && strstr(object->name, end))
            return leat_segment_check_to(&check, check.end_pos) &&
                   check.chain.crc == truths[log->id].last_crcs[base_pos / object->bytes];
    }
    return false;
}

static void tier_look(const struct node_log *log, const struct leat_tier_payload *tier)
{
    struct tier_truth *truth = &truths[log->id];
    for (uint64_t at = truth->trim_pos; at < tier->stored_end_pos; at += log->shape.segment_bytes) {
        uint64_t history = leat_tier_history(tier, at);
        if ((at >= truth->tier.stored_end_pos || history != leat_tier_history(&truth->tier, at)) &&
            !store_has(log, history, at))
            world_fail("TS1", "log %u counts the segment at %lu as stored, and the store lacks it",
                       log->id, (unsigned long)at);
        if (at >= truth->tier.local_start_pos && at < tier->local_start_pos &&
            !store_has(log, history, at))
            world_fail("TS5", "log %u drops the last good copies of the segment at %lu", log->id,
                       (unsigned long)at);
    }
    if (tier->local_start_pos > tier->stored_end_pos)
        world_fail("TS2", "log %u drops segments that are not stored", log->id);
    truth->tier = *tier;
    truth->start_pos = max_u64(truth->start_pos, tier->local_start_pos);
    reached.tiers++;
}

void check_tier_frame(const struct node_log *log, uint64_t position, const struct leat_frame *frame)
{
    struct tier_truth *truth = &truths[log->id];
    uint64_t step = log->shape.segment_bytes;
    if (draw.tier_ms == 0)
        return;
    if (position / step >= SEGMENTS_MOST) {
        world_fail("SIM", "the tiered log %u has too many segments", log->id);
        return;
    }
    truth->last_crcs[position / step] = frame->crc;
    truth->segment_bytes = step;
    truth->active_pos = position / step * step;
    if (leat_frame_type(frame) == LEAT_FRAME_TIER)
        tier_look(log, (const void *)(frame + 1));
    for (; leat_frame_type(frame) == LEAT_FRAME_TRIM &&
           truth->trim_pos < ((const struct leat_trim_payload *)(frame + 1))->trim_pos;
         truth->trim_pos += step)
        truth->trimmed_ns[truth->trim_pos / step] = world.now_ns;
}

void check_tier_removal(const struct sim_object *object)
{
    struct tier_truth *truth = &truths[object->log_id];
    uint64_t base_pos = strtoull(strrchr(object->name, '/') + 1, NULL, 10);
    if (object->bytes == 0)
        return;
    reached.objects_deleted++;
    truth->has_deleted = true;
    if (base_pos >= truth->trim_pos)
        world_fail("TS3", "the object at %lu of log %u is deleted, and not trimmed",
                   (unsigned long)base_pos, object->log_id);
    else if (draw.realtime_ms == 0 && draw.drift_ppm == 0 &&
             world.now_ns - truth->trimmed_ns[base_pos / object->bytes] < tiers_delay_ns() / 2)
        world_fail("TS3", "the object at %lu of log %u is deleted too soon after its trim",
                   (unsigned long)base_pos, object->log_id);
}

bool check_tier_is_spare(const struct sim_object *object)
{
    const struct tier_truth *truth = &truths[object->log_id];
    uint64_t end_pos = strtoull(strrchr(object->name, '/') + 1, NULL, 10) + object->bytes;
    return object->bytes != 0 && end_pos == truth->tier.stored_end_pos &&
           end_pos == truth->active_pos;
}

/* A full disk follows a TIER frame that a majority has in memory (ADR 0079). */
uint64_t check_tier_start(unsigned node, const struct node_log *log)
{
    struct tier_truth *truth = &truths[log->id];
    const struct node_trim *seen = &log->retention.tier_seen;
    if (log_is_cache(log) &&
        (log->core.name != LEAT_NAME_MIRROR || log->core.role != LEAT_FOLLOWER))
        world_fail("TC1", "node %u takes its tail cache of log %u for a replica", node + 1,
                   log->id);
    reached.combined |= log_is_cache(log) && log->pages.is_sparse &&
                        log->committed.tier.local_start_pos > log->committed.trim_pos;
    if (log_is_cache(log))
        return UINT64_MAX;
    if (seen->trim_pos >= log->core.base_pos && seen->frame_pos < log->core.commit_r &&
        leat_storage_lacks_space(log->env->storage, log->index))
        truth->start_pos = max_u64(truth->start_pos, log->core.base_pos);
    return truth->start_pos;
}

/* A node may lag by more than the deletion's delay, which is short here. */
bool check_may_meet_damage(unsigned node, uint32_t log_id)
{
    return cluster.nodes[node].host.hurt || truths[log_id].has_deleted;
}

uint64_t check_lost_trim_pos(uint32_t log_id)
{
    for (unsigned node = 0; node < cluster.count; node++) {
        const struct node_log *log = disaster_has_lost(node) ? NULL : check_log_of(node, log_id);
        if (log && log->core.role == LEAT_LEADER && log->core.base_pos <= truths[log_id].trim_pos &&
            log->core.base_pos >
                max_u64(log->committed.trim_pos, log->committed.tier.local_start_pos))
            return log->core.base_pos;
    }
    return 0;
}

uint64_t check_segment_bytes(uint32_t log_id)
{
    return truths[log_id].segment_bytes;
}

/* The last full segment may not be sealed before the next one has a whole block. */
bool check_tiers_are_stored(const char **ret_why)
{
    for (uint32_t id = 1; id <= draw.logs; id++) {
        const struct tier_truth *truth = &truths[id];
        if (truth->tier.local_bytes != 0 &&
            max_u64(truth->tier.stored_end_pos, truth->trim_pos) + truth->segment_bytes <
                truth->active_pos) {
            *ret_why = "a tiered log's segments are not stored";
            return false;
        }
        if (max_u64(truth->tier.local_start_pos, truth->trim_pos) + truth->segment_bytes <
            truth->tier.stored_end_pos) {
            *ret_why = "a tiered log's stored segments are not dropped";
            return false;
        }
    }
    return true;
}
