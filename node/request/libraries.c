/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader of log 0 does not raise the feature level while a client is attached, at any node,
 * whose libleat could not read the new frames (FL2).
 * Worker 0's thread. Tests: tests/system/changes/test_levels.py, tests/compat/test_upgrade.py.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/local/library_level.h"
#include "clients.h"
#include "requests.h"

/* A waiting request is judged again much sooner than this, so a longer pause means a new request.
 */
#define CENSUS_PAUSE_NS 1000000000u

/* A client may have come or gone a moment ago. So only replies to later probes count. */
static bool census_is_complete(struct request_table *requests)
{
    struct peer_table *peers = requests->logs->peers;
    struct node_admin *admin = requests->admin;
    uint64_t now_ns = requests->env->now_ns;
    if (admin->census_ns == 0 || now_ns - admin->census_judged_ns > CENSUS_PAUSE_NS)
        admin->census_ns = peers->probe_due_ns = now_ns;
    admin->census_judged_ns = now_ns;
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        if (peer->node_id != 0 && peers_is_live(peers, peer) && !peers_ignores_probes(peer) &&
            peer->oldest_asked_ns < admin->census_ns)
            return false;
    }
    admin->census_ns = 0;
    return true;
}

int libraries_check(struct request_table *requests, uint32_t present_level, uint32_t level,
                    char *why, unsigned why_bytes)
{
    const struct peer_table *peers = requests->logs->peers;
    uint32_t needed = leat_library_level_needed(level);
    if (needed <= present_level)
        return LEAT_OK;
    if (!census_is_complete(requests))
        return LEAT_EAGAIN;
    struct node_library oldest = handover_oldest_library(requests->clients);
    uint32_t node_id = requests->env->config->node_id;
    /* A silent node counts with its last reply, because its clients wait for its return. */
    for (unsigned i = 0; i < peers->count; i++) {
        const struct node_peer *peer = &peers->all[i];
        if (peer->node_id == 0 || !node_library_is_older(peer->oldest_library, oldest))
            continue;
        oldest = peer->oldest_library;
        node_id = peer->node_id;
    }
    if (oldest.level == 0 || oldest.level >= needed)
        return LEAT_OK;
    (void)snprintf(why, why_bytes,
                   "process %" PRIu32 " on node %" PRIu32
                   " uses libleat %s, which cannot read feature level %" PRIu32
                   ": restart it with the new library, or run 'leat node upgrade --force'",
                   oldest.pid, node_id, leat_library_release(oldest.level), level);
    return LEAT_EINUSE;
}
