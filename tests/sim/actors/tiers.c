/* SPDX-License-Identifier: Apache-2.0
 *
 * The product appends no TIER frame, so a leader does that here when it looks at its sessions.
 * check_base.c compares each BASE frame with the last one.
 */
#include "check_private.h"
#include "faults.h"

void __real_session_expire(struct client_table *clients, struct node_log *log);
void __wrap_session_expire(struct client_table *clients, struct node_log *log);
void __wrap_session_expire(struct client_table *clients, struct node_log *log)
{
    __real_session_expire(clients, log);
    if (draw.owner_ppm == 0 || !faults_are_on() || !ledger_follows(log->id) ||
        !log_has_level(log, LEAT_FEATURE_LEVEL_TOPICS) || world_draw(STREAM_OWNERS, 2) != 0)
        return;
    struct leat_tier_payload tier = log->tail.tier;
    tier.local_start_pos = tier.stored_end_pos;
    tier.stored_end_pos = leat_segment_base(&log->shape, log->chain.position);
    tier.local_bytes = world_draw(STREAM_OWNERS, 3);
    tier.ranges[0].history = tier.range_count = tier.stored_end_pos != 0;
    reached.tiers += log_append(log, LEAT_FRAME_TIER, 0, 0, &tier, sizeof(tier)) == LEAT_OK;
}
