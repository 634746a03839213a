/* SPDX-License-Identifier: Apache-2.0
 *
 * The feature level at which a new cluster starts. `leat format` stores it with each founder, and
 * probes announce it. The lowest one counts, so that a founder which is formatted late cannot raise
 * the level of a cluster that an older release has founded (FL1).
 * Worker's thread. Tests: tests/system/changes/test_levels.py, tests/sim/.
 */
#include "base/local/library_level.h"
#include "peers.h"
#include "replication/quorum.h"

/* A cluster serves at level 1 while it waits for a founder, so it may have old clients (FL2). */
static bool has_old_client(const struct peer_table *peers, uint32_t level)
{
    const struct node_library needed = {.level = leat_library_level_needed(level)};
    bool has_one = node_library_is_older(peers->oldest_library, needed);
    for (unsigned i = 0; i < peers->count; i++)
        has_one |= peers->all[i].node_id != 0 &&
                   node_library_is_older(peers->all[i].oldest_library, needed);
    return has_one && needed.level != 0;
}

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
        if (peer && peer->probes && peer->oldest_asked_ns != 0) { /* it has listed its clients */
            announced++;
            if (peer->founding_level < founding.level)
                founding.level = peer->founding_level;
        } else if (peer && peers_is_live(peers, peer) && !peers_ignores_probes(peer)) {
            founding.awaits_probes = true;
        } else if (peers_known_disk(peers, node_id) || peers_is_retired(peers, node_id)) {
            founding.level = 0; /* it has run, perhaps with an older release */
        }
    }
    if (founding.level <= present_level || founding.level < LEAT_FEATURE_LEVEL_MEMBERSHIP ||
        has_old_client(peers, founding.level))
        return (struct founding){0};
    founding.awaits_probes |= announced < leat_quorum_size(identity->member_count);
    return founding;
}
