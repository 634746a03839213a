/* SPDX-License-Identifier: Apache-2.0
 *
 * The feature level at which a new cluster starts. `leat format` stores it with each founder, and
 * probes announce it. The lowest one counts, so that a founder which is formatted late cannot raise
 * the level of a cluster that an older release has founded (FL1).
 * Worker's thread. Tests: tests/system/test_levels.py, tests/sim/.
 */
#include "peers.h"
#include "replication/quorum.h"

struct founding founding_survey(const struct peer_table *peers, uint32_t present_level)
{
    const struct leat_identity *identity = leat_storage_identity(peers->env->storage);
    struct founding founding = {.level = peers->founding_level};
    uint32_t announced = 1;
    for (uint32_t i = 0; i < identity->member_count && founding.level > present_level; i++) {
        uint32_t node_id = identity->member_ids[i];
        const struct node_peer *peer = peers_other(peers, node_id);
        if (node_id == identity->node_id)
            continue;
        if (peer && peer->probes) {
            announced++;
            if (peer->founding_level < founding.level)
                founding.level = peer->founding_level;
        } else if (peer && peers_is_live(peers, peer) && !peers_ignores_probes(peer)) {
            founding.awaits_probes = true;
        } else if (peers_known_disk(peers, node_id) || peers_is_retired(peers, node_id)) {
            founding.level = 0; /* it has run, perhaps with an older release */
        }
    }
    if (founding.level <= present_level || founding.level < LEAT_FEATURE_LEVEL_MEMBERSHIP)
        return (struct founding){0};
    founding.awaits_probes |= announced < leat_quorum_size(identity->member_count);
    return founding;
}
