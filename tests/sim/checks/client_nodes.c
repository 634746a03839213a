/* SPDX-License-Identifier: Apache-2.0 */
#include "client_nodes.h"

#include "check_private.h"

#define HALF_DAY_NS (43200 * SIM_S)

void client_nodes_check(unsigned node, const struct node_worker *worker)
{
    if (!cluster.nodes[node].is_client)
        return;
    for (uint32_t i = 0; i < worker->logs.count; i++) {
        const struct node_log *log = worker->logs.all[i];
        if (log && (log->core.name != LEAT_NAME_MIRROR || (log->id != 0 && !log_is_cache(log))))
            world_fail("CN1", "client node %u stores log %u", node + 1, log->id);
    }
    if (draw.realtime_ms == 0 && worker->peers.is_client &&
        worker->env.stamp_ns + HALF_DAY_NS > leat_clock_realtime_ns())
        world_fail("CN2", "client node %u follows its own wall clock", node + 1);
}

void client_nodes_check_no_log(unsigned node, uint32_t log, uint64_t asked_ns)
{
    const struct sim_node *which = &cluster.nodes[node];
    if (!which->is_client || cluster_is_out(which) || !which->process || ledger.is_closed)
        return;
    uint64_t started_ns = which->process->lives_since_ns;
    if (roster.placements[log].holder_count > 0 && roster.created_ns[log] < started_ns &&
        started_ns < asked_ns)
        world_fail("CN3", "client node %u denies log %u, which is older than its start", node + 1,
                   log);
}
