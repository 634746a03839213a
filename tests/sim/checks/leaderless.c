/* SPDX-License-Identifier: Apache-2.0
 *
 * Logs that have no leader after the faults: when an operator may accept a loss, and when the
 * cluster must help itself (L1).
 */
#include "check_private.h"
#include "client.h"

#define ACCEPT_NS (10 * SIM_S) /* without a leader, and without faults */

static uint64_t led_ns[LEDGER_LOGS_MAX]; /* when the log was last seen to have a leader */
static uint64_t looked_ns;               /* when the operator last looked for uncertain replicas */

void check_healed(void)
{
    for (uint32_t id = 0; id < LEDGER_LOGS_MAX; id++)
        led_ns[id] = world.now_ns;
    looked_ns = world.now_ns;
}

static bool anyone_is_hurt(void)
{
    bool hurt = false;
    for (unsigned i = 0; i < cluster.count; i++)
        hurt |= !cluster.nodes[i].removed && (cluster.nodes[i].host.hurt || cluster.nodes[i].lost ||
                                              cluster.nodes[i].away || !cluster.nodes[i].process);
    return hurt;
}

static bool anyone_is_young(void)
{
    bool young = false;
    for (unsigned i = 0; i < cluster.count; i++)
        young |= !cluster.nodes[i].removed &&
                 world.now_ns - cluster.nodes[i].process->lives_since_ns < ACCEPT_NS;
    return young;
}

static bool amnesiacs_elect(uint32_t id)
{
    const struct leat_log_config *config;
    for (unsigned index = 0; (config = configs_in_play(id, index)); index++) {
        unsigned amnesiacs = 0;
        for (unsigned i = 0; i < config->count; i++) {
            const struct sim_node *node = &cluster.nodes[configs_host(config, i)];
            const struct replica *replica = &check_replicas[node->host.number][id];
            amnesiacs |= (unsigned)(replica->log && replica->amnesiac &&
                                    !replica->log->core.damaged && !node->away && !node->lost)
                         << i;
        }
        if (!configs_is_quorum(config, amnesiacs))
            return false;
    }
    return true;
}

/* U1: an election that needs an uncertain replica awaits every member. If one cannot help, the
 * operator accepts the uncertainty, but only where the disk has in truth lost nothing. So every
 * acknowledged record must still survive. While all nodes are well, the operator does nothing. */
static void accept_uncertainty(void)
{
    if (world.now_ns - looked_ns < ACCEPT_NS / 2 || !anyone_is_hurt())
        return;
    looked_ns = world.now_ns;
    for (unsigned i = 0; i < cluster.count * draw.workers; i++) {
        const struct sim_node *node = &cluster.nodes[i / draw.workers];
        const struct node_worker *worker = check_workers[i / draw.workers][i % draw.workers];
        if (!worker || node->away || node->lost || node->host.hurt)
            continue;
        for (uint32_t j = 0; j < worker->logs.count; j++) {
            const struct node_log *log = worker->logs.all[j];
            if (!log || !log->core.uncertain || log->core.damaged ||
                log->core.leader != LEAT_CORE_NOBODY)
                continue;
            world_trace("node %u is told to accept its uncertainty of log %u",
                        node->host.number + 1, log->id);
            cluster.accepted_ns = world.now_ns;
            operator_wish(OPERATOR_ACCEPT_UNCERTAINTY, node->host.number, log->id, 0);
        }
    }
}

/* A majority that lost its memory elects by itself (W5). Fewer, and one that is gone or claims what
 * no other has, leave a log without a leader until somebody decides: so an operator does. */
static void accept_amnesia(uint32_t id)
{
    if (amnesiacs_elect(id))
        return;
    if (!anyone_is_hurt() && !check_runs_are_full(id)) {
        if (anyone_is_young()) /* where links are slow, a split vote takes that long */
            return;
        check_trace();
        world_fail("L1", "log %u has no leader, though a majority has its memory and all nodes run",
                   id);
        return;
    }
    for (unsigned i = 0; i < cluster.count; i++) {
        if (!check_replicas[i][id].log || !check_replicas[i][id].amnesiac || cluster.nodes[i].away)
            continue;
        world_trace("node %u is told to accept its amnesia of log %u", i + 1, id);
        check_memory_given_up(id);
        cluster.accepted_ns = world.now_ns;
        operator_wish(OPERATOR_ACCEPT_AMNESIA, i, id, 0);
    }
}

void check_leaderless(void)
{
    unsigned leader;
    accept_uncertainty();
    for (uint32_t id = 0; id <= draw.logs; id++) {
        if (!check_log_exists(id) || check_leader(id, &leader))
            led_ns[id] = world.now_ns;
        if (world.now_ns - led_ns[id] < ACCEPT_NS)
            continue;
        led_ns[id] = world.now_ns;
        accept_amnesia(id);
    }
}
