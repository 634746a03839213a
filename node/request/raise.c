/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader of log 0 raises a catalogue that is below the floor, before any other change (FL1).
 * Log 0 begins at level 1, so a new cluster takes the same path as one that an earlier release has
 * stored, a recovered one and a promoted standby. Nodes that are down are not waited for.
 * Worker 0's thread. Tests: tests/sim/, tests/system/changes/test_levels.py, tests/compat/.
 */
#include <inttypes.h>

#include "base/assert.h"
#include "base/compare.h"
#include "replication/quorum.h"
#include "requests.h"

struct leat_cluster_payload raise_step(const struct request_table *requests,
                                       const struct node_catalogue *catalogue)
{
    const struct leat_identity *identity = leat_storage_identity(requests->env->storage);
    const struct peer_table *peers = requests->logs->peers;
    for (uint32_t i = 0; i < identity->member_count; i++) {
        uint32_t node_id = identity->member_ids[i];
        struct leat_cluster_payload payload = {.effect = LEAT_EFFECT_NODE, .index = (uint16_t)i};
        const struct node_peer *peer = peers_other(peers, node_id);
        const struct leat_uuid *disk =
            peer ? peers_known_disk(peers, node_id) : &requests->env->node;
        if (catalogue->nodes[i].node_id == node_id)
            continue;
        /* at level 1 a node starts only if its file lists every founder */
        int listed = leat_config_node_index(requests->env->config, node_id);
        payload.node = (struct leat_node_row){.node_id = node_id, .state = LEAT_NODE_ACTIVE};
        if (listed >= 0)
            peers_describe(requests->env->config, (uint32_t)listed, &payload.node);
        payload.node.budget_mib =
            peer ? peer->budget_mib : (uint32_t)(requests->env->arena_budget_bytes >> 20);
        if (disk && listed >= 0)
            payload.node.disk = *disk;
        return payload;
    }
    return (struct leat_cluster_payload){.effect = LEAT_EFFECT_LEVEL,
                                         .result = LEAT_FEATURE_LEVEL_MEMBERSHIP};
}

/* The newest level if this release has formatted a majority, and otherwise the floor, from which
 * the cluster can return to the previous release. 0: no majority has sent a probe yet, which would
 * show that it reads the floor. */
static uint32_t raise_target(const struct peer_table *peers, const struct leat_core *core)
{
    uint64_t level = peers->founding_level, heard = leat_member_bit(peers->env->self);
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        if (peer->feature_level == 0)
            continue;
        heard |= leat_member_bit(peer->member);
        level = least(level, peer->founding_level);
    }
    return leat_quorum_is_met(core, heard) ? (uint32_t)larger(level, LEAT_FEATURE_LEVEL_FLOOR) : 0;
}

bool raise_to_floor(struct request_table *requests)
{
    const struct node_catalogue *tail = requests->logs->catalogue->tail;
    if (tail->feature_level >= LEAT_FEATURE_LEVEL_FLOOR)
        return true;
    const struct leat_cluster_payload last = {
        .effect = LEAT_EFFECT_LEVEL,
        .result = raise_target(requests->logs->peers, &worker_log(requests->logs, 0)->core),
        .request = requests->env->instance};
    while (last.result != 0 && !catalogue_has_nodes(tail)) {
        const struct leat_cluster_payload step = raise_step(requests, tail);
        if (cluster_append(requests, &step) != LEAT_OK)
            return false;
    }
    if (last.result == 0 || cluster_append(requests, &last) != LEAT_OK)
        return false;
    LEAT_ASSERT(tail->feature_level == last.result);
    logger_line(requests->env->out, LEAT_LOG_INFO, "raising the feature level to %" PRIu32,
                last.result);
    return true;
}
