/* SPDX-License-Identifier: Apache-2.0 */
#include "starts.h"
#include "sealing.h"

#include "draw.h"
#include "faults.h"
#include "leat/error.h"
#include "network.h"
#include "roster.h"

#define ALLOCATIONS_MOST 2000u /* a start and some of what follows */

enum {
    OTHER_CLUSTER = SIM_NO_MISTAKE + 1,
    OTHER_NODE,
    FEWER_NODES,
    OTHER_WORKERS,
    WRONG_ADDRESSES,
    MISTAKES,
};

/* Its own entry and those of the next few, as many as still make a cluster. */
static void nodes_leave_out(struct leat_config *config)
{
    struct leat_config_node all[LEAT_MEMBERS_MAX];
    uint32_t count = config->node_count, own = config->node_id - 1;
    for (uint32_t i = 0; i < count; i++)
        all[i] = config->nodes[i];
    config->node_count = count - 2;
    for (uint32_t i = 0, at = 0; i < count; i++) {
        if ((i + count - own) % count < config->node_count)
            config->nodes[at++] = all[i];
    }
}

static void addresses_swap(struct leat_config *config)
{
    uint32_t own = config->node_id - 1, count = config->node_count;
    struct leat_config_node *one = &config->nodes[(own + 1) % count];
    struct leat_config_node *other = &config->nodes[(own + 2) % count];
    uint32_t ipv4 = one->ipv4;
    one->ipv4 = other->ipv4;
    other->ipv4 = ipv4;
}

void starts_configure(struct sim_node *node)
{
    struct leat_config *config = &node->started_with;
    sealing_configure(node);
    *config = node->config;
    node->mistake = SIM_NO_MISTAKE;
    if (!faults_are_on() || node->host.number == SIM_CLONE ||
        !world_chance(STREAM_STARTS, draw.mistake_ppm))
        return;
    node->mistake = (unsigned)world_between(STREAM_STARTS, OTHER_CLUSTER, MISTAKES - 1);
    if (node->mistake != OTHER_WORKERS && (node->host.number >= draw.nodes || draw.nodes == 1))
        node->mistake = OTHER_CLUSTER; /* the others need a file that lists several founders */
    fault_counts.mistake++;
    world_trace("node %u is started with mistake %u", node->host.number + 1, node->mistake);
    if (node->mistake == OTHER_CLUSTER)
        config->cluster.bytes[0]++;
    else if (node->mistake == OTHER_NODE)
        config->node_id = config->node_id % config->node_count + 1;
    else if (node->mistake == FEWER_NODES)
        nodes_leave_out(config);
    else if (node->mistake == OTHER_WORKERS)
        config->worker_count = config->worker_count % LEAT_WORKERS_MAX + 1;
    else
        addresses_swap(config);
}

void starts_shorten(struct sim_process *process)
{
    if (faults_are_on() && world_chance(STREAM_STARTS, draw.short_memory_ppm))
        process->allocations_left = world_log_uniform(STREAM_STARTS, 1, ALLOCATIONS_MOST);
}

int starts_refusal(const struct sim_node *node)
{
    static const int refusals[MISTAKES] = {
        [OTHER_CLUSTER] = LEAT_ECLUSTER,
        [OTHER_NODE] = LEAT_ENODE,
        [FEWER_NODES] = LEAT_ECONFIG,
        [OTHER_WORKERS] = LEAT_EWORKERS,
    };
    return refusals[node->mistake];
}

bool starts_may_run(const struct sim_node *node, bool may_have_changed)
{
    return starts_refusal(node) == LEAT_OK || (node->mistake == FEWER_NODES && may_have_changed);
}

unsigned starts_intended_host(const struct sim_node *node, uint32_t to_id, unsigned host)
{
    const struct leat_config *config = &node->started_with;
    int index = node->mistake == WRONG_ADDRESSES ? leat_config_node_index(config, to_id) : -1;
    bool is_misled =
        index >= 0 && (config->nodes[index].ipv4 - SIM_IPV4_FIRST) % SIM_HOSTS_MAX == host;
    return is_misled ? to_id - 1 : host;
}

void starts_mend(struct sim_node *node)
{
    if (node->mistake == WRONG_ADDRESSES || (node->mistake == FEWER_NODES && !roster.is_on))
        cluster_kill(node);
}
