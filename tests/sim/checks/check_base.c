/* SPDX-License-Identifier: Apache-2.0
 *
 * T2: what a BASE frame says is the prefix's before it, however often those who wrote it began from
 * another one.
 */
#include "check_private.h"

#include <string.h>

static struct prefix {
    struct leat_sessions sessions; /* never loaded, so all of it was seen */
    struct leat_parts parts;       /* likewise */
    uint64_t trim_pos, start_offset, fence_epoch;
    uint64_t owner_epoch;
    struct leat_tier_payload tier;
} prefixes[LEDGER_LOGS_MAX];

void check_base_begin(void)
{
    for (unsigned i = 0; i < LEDGER_LOGS_MAX; i++) { /* an unused table of parts stays untouched */
        leat_sessions_init(&prefixes[i].sessions);
        leat_parts_load(&prefixes[i].parts, &(struct leat_base){0});
        prefixes[i].trim_pos = prefixes[i].fence_epoch = 0;
        prefixes[i].owner_epoch = prefixes[i].start_offset = 0;
        prefixes[i].tier = (struct leat_tier_payload){0};
    }
}

static bool base_parts_are_of(const struct leat_base *base, const struct leat_parts *parts)
{
    static uint64_t stored[LEAT_BASE_PAYLOAD_BYTES_MAX / sizeof(uint64_t)];
    if (!base->txn)
        return leat_parts_are_empty(parts);
    leat_parts_store(parts, stored);
    return base->head->part_count == parts->count && base->head->bar_count == parts->bar_count &&
           memcmp(base->txn, stored, leat_base_txn_bytes(base->head)) == 0;
}

static bool base_is_of(const struct leat_base *base, const struct prefix *prefix)
{
    static struct leat_session_row rows[LEAT_SESSIONS_MAX];
    static struct leat_session_closed closed[LEAT_SESSIONS_CLOSED];
    static const struct leat_tier_payload none;
    const struct leat_base_head *head = base->head;
    leat_sessions_list(&prefix->sessions, rows);
    leat_sessions_list_closed(&prefix->sessions, closed);
    return base_parts_are_of(base, &prefix->parts) && head->trim_pos == prefix->trim_pos &&
           base->start_offset == prefix->start_offset && head->fence_epoch == prefix->fence_epoch &&
           leat_base_owner_epoch(head) == prefix->owner_epoch &&
           memcmp(base->tier ? base->tier : &none, &prefix->tier, sizeof(none)) == 0 &&
           head->closed_unknown_pos == prefix->sessions.closed_unknown_pos &&
           head->session_count == prefix->sessions.count &&
           head->closed_count == leat_sessions_closed_known(&prefix->sessions) &&
           memcmp(base->sessions, rows, head->session_count * sizeof(rows[0])) == 0 &&
           memcmp(base->closed, closed, head->closed_count * sizeof(closed[0])) == 0;
}

void check_base(unsigned node, uint32_t log, uint64_t position, const struct leat_frame *frame)
{
    struct prefix *prefix = &prefixes[log];
    const void *payload = frame + 1;
    unsigned type = leat_frame_type(frame);
    if (type == LEAT_FRAME_TRIM && frame->sequence != 0)
        prefix->start_offset = frame->sequence;
    if (type == LEAT_FRAME_TRIM)
        prefix->trim_pos = ((const struct leat_trim_payload *)payload)->trim_pos;
    else if (type == LEAT_FRAME_FENCE)
        prefix->fence_epoch = ((const struct leat_fence_payload *)payload)->epoch;
    else if (leat_frame_claim(frame, payload) != 0)
        prefix->owner_epoch = leat_frame_claim(frame, payload);
    else if (type == LEAT_FRAME_TIER)
        prefix->tier = *(const struct leat_tier_payload *)payload;
    if (leat_sessions_apply(&prefix->sessions, position, frame, payload) != LEAT_OK)
        world_fail("T2", "node %u committed at %lu of log %u what does not fit the sessions",
                   node + 1, (unsigned long)position, log);
    if (leat_parts_apply(&prefix->parts, position, frame, payload) != LEAT_OK)
        world_fail("T2", "node %u committed at %lu of log %u what does not fit the transactions",
                   node + 1, (unsigned long)position, log);
    struct leat_base base;
    if (type == LEAT_FRAME_BASE &&
        (leat_base_parse(payload, frame->length_bytes - LEAT_FRAME_HEADER_BYTES, &base) !=
             LEAT_OK ||
         !base_is_of(&base, prefix)))
        world_fail("T2", "node %u committed a base frame at %lu of log %u that is not the prefix's",
                   node + 1, (unsigned long)position, log);
}
