/* SPDX-License-Identifier: Apache-2.0
 *
 * See sickness.h.
 */
#include "sickness.h"

#include "check_private.h"
#include "client.h"
#include "faults.h"
#include "network.h"

#define SMALL_MTU_BYTES 600u
#define SLOW_DISK_NS    (40 * SIM_MS)
#define OVERFLOW_NS     (200 * SIM_MS) /* in a port's queue */

/* ---- the faults ---- */

static void link_lose(unsigned from, unsigned to)
{
    network.links[from][to].bad_until_ns = network.links[to][from].bad_until_ns = UINT64_MAX;
    network.links[from][to].loss_ppm = network.links[to][from].loss_ppm = draw.sick_loss_ppm;
}

static void link_cut(unsigned from, unsigned to)
{
    network.links[from][to].cut = network.links[to][from].cut = true;
}

static void chain_cut(unsigned node, unsigned partner)
{
    unsigned kept = 0;
    while (kept == node || kept == partner)
        kept++;
    link_cut(kept, partner);
    for (unsigned other = 0; other < cluster.count; other++) {
        if (other != node && other != kept)
            link_cut(node, other);
    }
}

void sickness_begin(enum sickness sickness, unsigned node, unsigned partner)
{
    struct sim_host *host = &cluster.nodes[node].host;
    fault_counts.sick++;
    for (unsigned other = 0; other < cluster.count; other++) {
        if (sickness == SICK_LOSSY && other != node)
            link_lose(node, other);
        if (sickness == SICK_SMALL_MTU && other != node)
            network.links[node][other].bytes_max = network.links[other][node].bytes_max =
                SMALL_MTU_BYTES;
    }
    if (sickness == SICK_SLOW_SENDING || sickness == SICK_SLOW_RECEIVING)
        network.ports[node][sickness == SICK_SLOW_RECEIVING].mbit = draw.sick_mbit;
    network.links[node][partner].cut |= sickness == SICK_CUT || sickness == SICK_CUT_SENDING;
    network.links[partner][node].cut |= sickness == SICK_CUT || sickness == SICK_CUT_RECEIVING;
    if (sickness == SICK_LOSSY_LINK)
        link_lose(node, partner);
    if (sickness == SICK_CHAIN)
        chain_cut(node, partner);
    if (sickness == SICK_SLOW_DISK)
        host->write_delay_ns = SLOW_DISK_NS;
    if (sickness == SICK_STUCK_DISK)
        host->stuck_until_ns = world.now_ns + draw.sick_ms * SIM_MS;
    if (sickness == SICK_DEAD) {
        cluster.nodes[node].absent_until_ns = world.now_ns + 600 * SIM_S;
        cluster_kill(&cluster.nodes[node]);
    }
}

void sickness_end(void)
{
    network_heal();
    for (unsigned node = 0; node < cluster.count; node++)
        cluster.nodes[node].host.write_delay_ns = 0;
}

/* ---- the liveness phase ---- */

static unsigned sick_node;

static bool is_well(unsigned node)
{
    return !cluster_is_out(&cluster.nodes[node]) && !cluster.nodes[node].host.hurt &&
           cluster_socket(node) && !leat_node_is_client(roster_row(node));
}

static bool port_is_sick(void)
{
    return draw.sickness < SICK_CUT;
}

/* Behind a bad port, nobody can help the host's own programs. */
static bool is_behind_the_port(unsigned node, uint32_t log)
{
    (void)log;
    return port_is_sick() && node == sick_node;
}

/* Nodes without the link monitor, or in the midst of turning encryption on, relay nothing. */
bool sickness_phase_begin(void)
{
    unsigned well[SIM_HOSTS_MAX], count = 0;
    for (unsigned node = 0; node < cluster.count; node++) {
        if (is_well(node))
            well[count++] = node;
    }
    if (draw.sickness == SICK_NONE || draw.sickness > SICK_LIVENESS_LAST || count < 3 ||
        draw.encrypt == 2 || cluster.cloned || (port_is_sick() && draw.balance_after_ms == 0))
        return false;
    unsigned at = (unsigned)world_draw(STREAM_SICKNESS, count);
    sick_node = well[at];
    if (!check_may_be_stuck(sick_node))
        return false;
    at += 1 + (unsigned)world_draw(STREAM_SICKNESS, count - 1);
    sickness_begin((enum sickness)draw.sickness, sick_node, well[at % count]);
    clients_close(is_behind_the_port);
    return true;
}

static bool has_successor(uint32_t id)
{
    const struct leat_log_config *config = configs_committed(id);
    unsigned others = 0;
    bool may_lead = false;
    for (unsigned i = 0; i < config->count; i++) {
        unsigned node = configs_host(config, i);
        if (node == sick_node || !is_well(node))
            continue;
        others |= 1u << i;
        may_lead |= !roster_row(node) || !(roster_row(node)->flags & LEAT_NODE_DRAINED);
    }
    return may_lead && configs_is_quorum(config, others);
}

/* Returns a log that the sick node leads without need, or -1. */
static int led_without_need(void)
{
    for (uint32_t id = 0; id <= draw.logs && port_is_sick() && draw.jitter_us <= SICK_JITTER_US_MAX;
         id++) {
        const struct replica *replica = &check_replicas[sick_node][id];
        if (check_log_exists(id) && replica->log && replica->role == LEAT_LEADER &&
            has_successor(id))
            return (int)id;
    }
    return -1;
}

/* All others avoid their links to it, or do not hear it at all. If the heartbeats of a large
 * cluster alone overflow its port, few trains arrive whole, and a quarter of the links may stay
 * unrated. */
static bool is_known_as_sick(void)
{
    const struct sim_port *port = &network.ports[sick_node][draw.sickness == SICK_SLOW_RECEIVING];
    bool overflows = port->free_ns > world.now_ns + OVERFLOW_NS;
    unsigned links = 0, unrated = 0;
    for (unsigned i = 0; i < cluster.count * draw.workers; i++) {
        const struct node_worker *worker = check_workers[i / draw.workers][i % draw.workers];
        const struct node_peer *peer = worker ? peers_other(&worker->peers, sick_node + 1) : NULL;
        if (!peer || !is_well(i / (unsigned)draw.workers))
            continue;
        links++;
        unrated += !(peer->monitor.both & LEAT_TROUBLE_AVOID);
    }
    return unrated <= (overflows ? links / 4 : 0);
}

bool sickness_is_handled(const char **ret_why)
{
    *ret_why = "appends have not ended";
    if (!clients_are_done())
        return false;
    *ret_why = "its links pass for good";
    if (port_is_sick() && draw.jitter_us <= SICK_JITTER_US_MAX && !is_known_as_sick())
        return false;
    *ret_why = "it leads a log that a sound node could lead";
    return led_without_need() < 0;
}

static uint64_t transfers_to_sick_node(void)
{
    uint64_t count = 0;
    for (uint32_t id = 0; id <= draw.logs; id++) {
        for (unsigned node = 0; node < cluster.count && check_log_exists(id); node++) {
            const struct node_log *log = check_replicas[node][id].log;
            count += log && log->core.role == LEAT_LEADER && has_successor(id) &&
                     log->core.transfer_to != LEAT_CORE_NOBODY &&
                     peers_node_id(log->peers, log->core.transfer_to) == sick_node + 1;
        }
    }
    return count;
}

void sickness_phase_watch(void)
{
    if (!port_is_sick() || draw.jitter_us > SICK_JITTER_US_MAX)
        return;
    world_run(world.now_ns + SIM_S); /* for transfers that had begun */
    uint64_t until_ns = world.now_ns + SIM_S + draw.balance_after_ms * SIM_MS;
    while (!world.ending && world.now_ns < until_ns) {
        world_run(world.now_ns + SIM_MS);
        if (transfers_to_sick_node() > 0)
            world_fail("L5", "node %u is still sick, and is handed a log", sick_node + 1);
    }
}
