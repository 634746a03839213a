/* SPDX-License-Identifier: Apache-2.0
 *
 * Turns the draw into each node's configuration and its row in the node table.
 */
#include "cluster.h"

#include <stdio.h>
#include <string.h>

#include "draw.h"
#include "guests.h"
#include "network.h"
#include "roster.h"

#define UDP_PORT         7000
#define RACK_PATIENCE_NS (100 * SIM_MS)

static void rack_of(unsigned number, char ret_rack[LEAT_RACK_BYTES])
{
    if (draw.racks > 0)
        snprintf(ret_rack, LEAT_RACK_BYTES, "rack-%u", (unsigned)(number % draw.racks));
}

/* A founder's file lists the founders. A joiner's lists the node table as it is now, or only
 * the joiner itself. */
static void nodes_configure(struct leat_config *config, unsigned number)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        if (i != number &&
            (number < draw.nodes ? i >= draw.nodes : !roster_row(i) || draw.cut_joins))
            continue;
        struct leat_config_node *entry = &config->nodes[config->node_count++];
        *entry = (struct leat_config_node){.id = i + 1, .ipv4 = SIM_IPV4_FIRST + i};
        if (number >= draw.nodes && i != number)
            entry->ipv4 = roster_row(i)->address.ipv4;
        rack_of(i, entry->rack);
    }
}

void cluster_configure(struct sim_node *node, unsigned number)
{
    struct leat_config *config = &node->config;
    memset(config, 0, sizeof(*config));
    for (unsigned i = 0; i < sizeof(config->cluster.bytes); i++)
        config->cluster.bytes[i] = (uint8_t)(i + 1);
    config->node_id = number + 1;
    nodes_configure(config, number == SIM_CLONE ? cluster.cloned->host.number : number);
    snprintf(config->data_dir, sizeof(config->data_dir), "/n%u/data/leat", number);
    snprintf(config->arena_dir, sizeof(config->arena_dir), "/n%u/arenas", number);
    snprintf(config->socket, sizeof(config->socket), "/n%u/socket", number);
    snprintf(config->memif_dir, sizeof(config->memif_dir), "/n%u/memif", number);
    config->log_severity = world.trace ? LEAT_LOG_INFO : LEAT_LOG_ERROR;
    config->net = draw_reshapes() ? LEAT_NET_UDP : LEAT_NET_MEMIF;
    config->udp_port_base = UDP_PORT;
    config->mtu_bytes = (uint16_t)draw.mtu;
    config->worker_count = (uint32_t)draw.workers;
    config->idle = draw_blocks() ? LEAT_IDLE_BLOCK : draw.yields ? LEAT_IDLE_YIELD : LEAT_IDLE_SPIN;
    config->pace_ns = draw_blocks() ? draw.pace_us * SIM_US : 0;
    config->lcore = -1;
    config->poll_lcore = -1;
    config->writes_in_flight_max = (uint32_t)draw.writes_in_flight;
    config->idle_after_ns = (draw.idle_after_ms ? draw.idle_after_ms : 10000) * SIM_MS;
    config->journal_bytes = draw_journal_bytes();
    config->zero_segments = draw.zero_segments != 0;
    config->election_min_ns = draw.election_ms * SIM_MS;
    config->election_max_ns = 2 * draw.election_ms * SIM_MS;
    config->heartbeat_ns = draw.heartbeat_ms * SIM_MS;
    config->patience_ns = draw.rack_timers ? RACK_PATIENCE_NS : 2 * config->election_max_ns;
    config->window_bytes = draw.window_kib << 10;
    config->session_ttl_ns = draw.session_s * SIM_S;
    config->clock_step_after_ns = 2 * SIM_S;
    config->scrub_bytes_per_s = draw.scrub_kib_s << 10;
    config->default_log.segment_bytes = draw.segment_kib << 10;
    config->default_log.arena_bytes = draw.arena_kib << 10;
    config->default_log.entry_bytes_max = (uint32_t)draw.entry_kib << 10;
    config->default_log.accepts_replicated = draw.replicated_ppm > 0;
    config->placement.dead_after_ns = draw.dead_after_ms * SIM_MS;
    config->placement.balance_after_ns = draw.balance_after_ms * SIM_MS;
    config->placement.mirrors = draw.full_mirrors ? LEAT_MIRRORS_FULL : LEAT_MIRRORS_CACHE;
    config->segment_cache_bytes = draw.segment_cache_kib << 10;
    config->placement.mirror_idle_ns = draw.mirror_idle_ms * SIM_MS;
    config->placement.rebuild_bytes_per_s = draw.rebuild_kib_s << 10;
    config->arena_budget_bytes = (draw_reshapes() ? 128 + 2 * draw.idle_logs : 64) << 20;
    config->client.uids[config->client.uid_count++] = GUEST_UID;
    config->client.uids[config->client.uid_count++] = STRANGER_UID;
    config->quota.sessions = 256;
    config->quota.logs = 64;
    config->quota.memory_bytes = 64u << 20;
}

void cluster_describe(unsigned node, struct leat_node_row *ret_row)
{
    *ret_row = (struct leat_node_row){.node_id = node + 1,
                                      .worker_count = (uint16_t)draw.workers,
                                      .address = {.ipv4 = SIM_IPV4_FIRST + node, .port = UDP_PORT}};
    rack_of(node, ret_row->rack);
}
