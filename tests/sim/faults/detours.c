/* SPDX-License-Identifier: Apache-2.0
 *
 * TX12: transactions are decided while every log's leader reaches a majority and the nodes are
 * connected at all. As many links as that allows are cut, first those between leaders. The links
 * stay cut until no log has a row.
 */
#include "check_private.h"
#include "faults.h"
#include "network.h"
#include "notes.h"
#include "transact.h"

static struct {
    unsigned leaders[LEDGER_LOGS_MAX];
    uint32_t terms[LEDGER_LOGS_MAX];
    uint32_t versions[LEDGER_LOGS_MAX];
    unsigned node; /* the client's */
    bool is_busy;
} all;

static bool is_well(unsigned node)
{
    return !cluster_is_out(&cluster.nodes[node]) && !cluster.nodes[node].host.hurt &&
           cluster_socket(node);
}

static bool are_linked(unsigned a, unsigned b)
{
    return is_well(a) && is_well(b) && !network.links[a][b].cut && !network.links[b][a].cut;
}

static bool nodes_are_connected(void)
{
    bool is_reached[SIM_HOSTS_MAX] = {false};
    unsigned queue[SIM_HOSTS_MAX] = {all.node}, count = 1, well = 0;
    is_reached[all.node] = true;
    for (unsigned at = 0; at < count; at++) {
        for (unsigned other = 0; other < cluster.count; other++) {
            if (is_reached[other] || !are_linked(queue[at], other))
                continue;
            is_reached[other] = true;
            queue[count++] = other;
        }
    }
    for (unsigned node = 0; node < cluster.count; node++)
        well += is_well(node);
    return count == well;
}

/* The same leaders lead the same voters, and reach a majority of them. */
static bool leaders_have_majorities(void)
{
    for (uint32_t id = 0; id <= draw.logs; id++) {
        const struct replica *replica = &check_replicas[all.leaders[id]][id];
        const struct leat_log_config *config = configs_committed(id);
        unsigned heard = 0;
        if (!replica->log || replica->role != LEAT_LEADER || replica->term != all.terms[id] ||
            roster.placements[id].version != all.versions[id])
            return false;
        for (unsigned i = 0; i < config->count; i++)
            heard |= (unsigned)are_linked(all.leaders[id], configs_host(config, i)) << i;
        if (!configs_is_quorum(config, heard))
            return false;
    }
    return true;
}

/* A fourth of the cuts work in one direction only. */
static void cut_if_harmless(unsigned a, unsigned b)
{
    if (a == b || !are_linked(a, b))
        return;
    network.links[a][b].cut = true;
    network.links[b][a].cut = world_draw(STREAM_TXN, 4) != 0;
    if (nodes_are_connected() && leaders_have_majorities())
        fault_counts.detour++;
    else
        network.links[a][b].cut = network.links[b][a].cut = false;
}

static void links_cut(void)
{
    for (uint32_t id = 1; id <= draw.logs; id++) {
        for (uint32_t other = 1; other < id; other++)
            cut_if_harmless(all.leaders[id], all.leaders[other]);
    }
    for (uint64_t left = world_draw(STREAM_TXN, 2) * cluster.count * cluster.count; left > 0;
         left--) {
        unsigned a = (unsigned)world_draw(STREAM_TXN, cluster.count);
        cut_if_harmless(a, (unsigned)world_draw(STREAM_TXN, cluster.count));
    }
}

static void *client_main(void *context)
{
    const char *socket = cluster_socket(all.node);
    if (socket)
        txn_commit_some(socket, links_cut);
    return context;
}

static void client_ended(struct sim_process *process, void *result)
{
    (void)process, (void)result;
    all.is_busy = false;
}

bool detours_begin(void)
{
    if (draw.txn_ppm == 0 || draw.beyond || cluster.count < 3)
        return false;
    all.node = (unsigned)world_draw(STREAM_TXN, cluster.count);
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (!check_log_exists(id) || !check_leader(id, &all.leaders[id]))
            return false;
        all.terms[id] = check_replicas[all.leaders[id]][id].term;
        all.versions[id] = roster.placements[id].version;
    }
    if (!is_well(all.node) || !leaders_have_majorities())
        return false;
    all.is_busy = true;
    process_start(&cluster.nodes[all.node].host, client_main, NULL)->ended = client_ended;
    return true;
}

bool detours_are_over(const char **ret_why)
{
    *ret_why = "its client does not end";
    return !all.is_busy && (!leaders_have_majorities() || !nodes_are_connected() ||
                            check_txn_rows_are_gone(ret_why));
}
