/* SPDX-License-Identifier: Apache-2.0 */
#include "footprint.h"

#include <inttypes.h>

#include "check_private.h"
#include "network.h"

#define SETTLE_NS SIM_S
#define MEASURE_S 2u

struct sim_footprint footprint;

void footprint_measure(void)
{
    struct sim_memory_use use = {0};
    uint64_t replicas = 0;
    world_run(world.now_ns + SETTLE_NS);
    uint64_t sent = network.sent, sent_bytes = network.sent_bytes;
    world_run(world.now_ns + MEASURE_S * SIM_S);
    for (unsigned node = 0; node < cluster.count && !world.failed; node++) {
        memory_count(cluster.nodes[node].process, &use);
        for (uint32_t id = 0; id <= roster.last_log_id; id++)
            replicas += check_log_of(node, id) != NULL;
    }
    if (cluster.count == 0)
        return;
    footprint = (struct sim_footprint){
        .nodes = cluster.count,
        .replicas = replicas / cluster.count,
        .datagrams_per_s = (network.sent - sent) / MEASURE_S / cluster.count,
        .bytes_per_s = (network.sent_bytes - sent_bytes) / MEASURE_S / cluster.count,
        .private_bytes = use.private_bytes / cluster.count,
        .resident_bytes = use.resident_bytes / cluster.count,
        .shared_bytes = use.shared_bytes / cluster.count};
}

void footprint_print(const struct sim_footprint *measured, FILE *to)
{
    if (measured->nodes == 0)
        return;
    fprintf(to,
            "each of %u idle nodes holds %" PRIu64 " logs, sends %" PRIu64 " datagrams and %" PRIu64
            " bytes a second, allocates %" PRIu64 " MiB (%" PRIu64 " resident) and maps %" PRIu64
            " MiB of arenas\n",
            measured->nodes, measured->replicas, measured->datagrams_per_s, measured->bytes_per_s,
            measured->private_bytes >> 20, measured->resident_bytes >> 20,
            measured->shared_bytes >> 20);
}
