/* SPDX-License-Identifier: Apache-2.0 */
#include "aim.h"

#include <string.h>

#include "check_private.h"
#include "client.h"
#include "draw.h"
#include "faults.h"
#include "files.h"
#include "loss.h"
#include "rot.h"
#include "storage/peek.h"
#include "window.h"

static bool spoil(const char *path, uint64_t offset)
{
    struct sim_inode *file = path_find(path);
    return file && rot_at(file, offset);
}

bool aim_at_base(struct sim_node *node)
{
    char path[LEAT_PATH_BYTES];
    const struct replica *replica =
        &check_replicas[node->host.number][world_draw(STREAM_FAULTS, draw.logs + 1)];
    if (!replica->log)
        return false;
    const struct leat_storage *storage = replica->log->env->storage;
    const struct log *log = leat_peek_log_at(storage, replica->log->index);
    if (leat_peek_log(log).noted_base == UINT64_MAX ||
        leat_peek_log(log).noted_base <= leat_peek_log(log).start_pos)
        return false;
    leat_peek_segment_path(storage, log, leat_peek_log(log).noted_base, path);
    if (!spoil(path, 0))
        return false;
    for (uint64_t at = leat_peek_log(log).start_pos; at < leat_peek_log(log).noted_base;
         at += leat_peek_log(log).shape.segment_bytes) {
        leat_peek_index_path(storage, log, at, path);
        (void)spoil(path, 0);
    }
    if (world_draw(STREAM_FAULTS, 2)) { /* and what a start finds at the lowest is short */
        leat_peek_segment_path(storage, log, leat_peek_log(log).start_pos, path);
        (void)spoil(path, world_draw(STREAM_FAULTS, leat_peek_log(log).shape.segment_bytes));
    }
    world_trace("node %u loses the base at %lu of log %u, and all indices below",
                node->host.number + 1, (unsigned long)leat_peek_log(log).noted_base,
                leat_peek_log(log).log_id);
    return true;
}

static void power_event(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (!faults_are_on() || node->life != life)
        return;
    world.events[EVENT_ACTION]++;
    fault_counts.ambush++;
    cluster_power_cut(node);
}

static void at_once(struct sim_node *node)
{
    world_at(world.now_ns + 1, power_event, node, node->life);
}

void aim_at_rest(unsigned number, const struct node_log *log)
{
    static uint8_t page[SIM_PAGE_BYTES];
    char path[LEAT_PATH_BYTES];
    struct sim_node *node = &cluster.nodes[number];
    const struct leat_storage *storage = log->env->storage;
    const struct log *stored = leat_peek_log_at(storage, log->index);
    uint64_t end_pos = log->chain.position, page_pos = end_pos - SIM_PAGE_BYTES;
    if (draw.aimed_power_ppm == 0 || !node->victim || end_pos % SIM_PAGE_BYTES != 0 ||
        leat_peek_log(stored).recorded_floor != end_pos ||
        leat_peek_log(stored).placed_done != end_pos || log->installing)
        return;
    uint64_t base_pos = leat_segment_base(&log->shape, page_pos);
    leat_peek_segment_path(storage, stored, base_pos, path);
    struct sim_inode *file = path_find(path);
    if (!file || window_has(file, 0, log->shape.segment_bytes))
        return;
    inode_read(file, page, sizeof(page), page_pos - base_pos);
    if (memcmp(page, log_at(log, page_pos), sizeof(page)) == 0 ||
        !world_chance(STREAM_AMBUSH, draw.aimed_power_ppm))
        return;
    world_trace("log %u of node %u rests at %lu, and its disk shows what was there before", log->id,
                number + 1, (unsigned long)end_pos);
    at_once(node);
}

void aim_at_first_record(unsigned number)
{
    if (faults_are_on() && world_chance(STREAM_AMBUSH, draw.aimed_power_ppm))
        at_once(&cluster.nodes[number]);
}

void aim_at_block(unsigned number, const struct node_log *log)
{
    static uint64_t placed_pos[SIM_HOSTS_MAX][LEDGER_LOGS_MAX];
    if (draw.aimed_block_ppm == 0)
        return;
    uint64_t before = placed_pos[number][log->id];
    const struct log *stored = leat_peek_log_at(log->env->storage, log->index);
    placed_pos[number][log->id] = leat_peek_log(stored).placed_pos;
    if (log->core.role == LEAT_LEADER && leat_peek_log(stored).placed_pos > before &&
        faults_are_on() && cluster.nodes[number].victim &&
        world_chance(STREAM_AMBUSH, draw.aimed_block_ppm))
        at_once(&cluster.nodes[number]);
}

/* Holds more of the leader's log than anybody else, and does not know that a segment which all the
 * others hold is committed; UINT32_MAX: nobody does. */
static unsigned ahead_of_all(unsigned leader, const struct node_log *log)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        const struct replica *ahead = &check_replicas[i][log->id];
        uint64_t most = 0, least = UINT64_MAX;
        for (unsigned j = 0; j < cluster.count; j++) {
            if (j == i || j == leader)
                continue;
            most = max_u64(most, check_replicas[j][log->id].memory_pos);
            least = min_u64(least, check_replicas[j][log->id].memory_pos);
        }
        if (i != leader && ahead->term == log->core.term && ahead->memory_pos > most &&
            ahead->commit_d < leat_segment_base(&log->shape, least))
            return i;
    }
    return UINT32_MAX;
}

static void pause_event(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (faults_are_on() && node->life == life && node->process)
        process_pause(node->process, world.now_ns + SIM_S);
}

void aim_at_ahead(unsigned number, const struct node_log *log)
{
    if (draw.aimed_ahead_ppm == 0 || log->core.role != LEAT_LEADER || !faults_are_on())
        return;
    unsigned ahead = ahead_of_all(number, log);
    if (ahead == UINT32_MAX || !world_chance(STREAM_AMBUSH, draw.aimed_ahead_ppm))
        return;
    struct sim_node *node = &cluster.nodes[ahead];
    world_trace("node %u holds more of log %u than all others, and its leader is gone", ahead + 1,
                log->id);
    world_at(world.now_ns + 1, pause_event, node, node->life);
    cluster.nodes[number].absent_until_ns = world.now_ns + 2 * SIM_S;
    at_once(&cluster.nodes[number]);
}

static void loss_event(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (faults_are_on() && node->life == life && loss_of_newest_records(node))
        node->host.hurt = true;
}

void aim_at_pin(unsigned number, const struct node_log *log)
{
    static uint64_t pinned_pos[SIM_HOSTS_MAX];
    if (draw.rot_ms == 0 || draw.lost_newest_ppm == 0 || log->id != 1 ||
        log->core.role != LEAT_LEADER)
        return;
    for (unsigned i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        const struct leat_peer_pin *pin = i != number && node->victim && !cluster_is_out(node)
                                              ? leat_storage_peer_pin(log->env->storage, i + 1)
                                              : NULL;
        if (!pin || pin->durable_high[1] <= pinned_pos[i])
            continue;
        pinned_pos[i] = pin->durable_high[1];
        if (world_chance(STREAM_AMBUSH, draw.lost_newest_ppm))
            world_at(world.now_ns + 1, loss_event, node, node->life);
    }
}

#define ISOLATED_ELECTIONS 6u

static void isolate(unsigned node)
{
    bool hosts[SIM_HOSTS_MAX] = {false};
    hosts[node] = true;
    world_trace("node %u is cut off", node + 1);
    faults_split(hosts, world.now_ns + ISOLATED_ELECTIONS * draw.election_ms * SIM_MS);
}

void aim_at_install(unsigned node)
{
    if (draw.aimed_install_ppm > 0 && faults_are_on() &&
        world_chance(STREAM_AMBUSH, draw.aimed_install_ppm))
        isolate(node);
}

/* Each happens after so many election timeouts. */
enum strand_step {
    STRAND_OPEN,
    STRAND_CUT,
    STRAND_REPLACE = ISOLATED_ELECTIONS,
    STRAND_RECORD = ISOLATED_ELECTIONS + 2,
    STRAND_END
};

static void strand_event(void *context, uint64_t step)
{
    unsigned victim = ((struct sim_node *)context)->host.number,
             other = (victim + 1) % cluster.count, leader;
    if (!faults_are_on())
        return;
    if (step == STRAND_OPEN) { /* a session's first frame would shift the others off the blocks */
        clients_burst(victim, 1);
        clients_burst(other, 1);
    } else if (step == STRAND_CUT) {
        isolate(victim);
        clients_burst(victim, draw.in_flight);
    } else if (step ==
               STRAND_REPLACE) { /* without its clients, the new frames end within the old */
        if (world_draw(STREAM_AMBUSH, 2))
            clients_host_down(victim);
        clients_burst(other, 1 + draw.in_flight / 4);
    } else if (step == STRAND_RECORD &&
               check_leader(0, &leader)) { /* closes the window (window.h) */
        operator_wish(OPERATOR_TRANSFER, leader, 0, (leader + 1) % cluster.count + 1);
    }
}

void aim_at_leading_victim(void)
{
    static uint64_t ends_ns;
    const uint64_t election_ns = draw.election_ms * SIM_MS;
    unsigned leader, victim = 0;
    while (victim < cluster.count && !cluster.nodes[victim].victim)
        victim++;
    if (victim == cluster.count || world.now_ns < ends_ns || !check_leader(1, &leader))
        return;
    if (leader != victim) {
        operator_wish(OPERATOR_TRANSFER, leader, 1, victim + 1);
        return;
    }
    ends_ns = world.now_ns + STRAND_END * election_ns;
    for (uint64_t step = 0; step < STRAND_END; step++)
        world_at(world.now_ns + 1 + step * election_ns, strand_event, &cluster.nodes[victim], step);
}

static void config_event(void *context, uint64_t leader)
{
    const struct leat_log_config *config = context;
    uint64_t how = world_draw(STREAM_AMBUSH, 4),
             set = world_draw(STREAM_AMBUSH, 1u << config->count);
    uint64_t until_ns = world.now_ns + world_log_uniform(STREAM_AMBUSH, 100 * SIM_MS, 3 * SIM_S);
    bool hosts[SIM_HOSTS_MAX] = {false};
    if (!faults_are_on())
        return;
    fault_counts.aimed_config++;
    for (unsigned i = 0; i < config->count; i++)
        hosts[configs_host(config, i)] = how == 0 || (how != 1 && set >> i & 1);
    hosts[leader] |= how != 2;
    if (how == 3) {
        world_trace("node %lu is cut off with some of %s", (unsigned long)leader + 1,
                    configs_text(config, (unsigned)set));
        faults_split(hosts, until_ns);
        return;
    }
    for (unsigned i = 0; i < cluster.count; i++) {
        if (hosts[i] && how == 2)
            cluster.nodes[i].absent_until_ns = until_ns;
        if (hosts[i])
            cluster_power_cut(&cluster.nodes[i]);
    }
}

void aim_at_config(unsigned node, const struct leat_log_config *config)
{
    if (faults_are_on() && world_chance(STREAM_AMBUSH, draw.aimed_config_ppm))
        world_at(world.now_ns + world_log_uniform(STREAM_AMBUSH, SIM_US, 2 * draw_append_ns()),
                 config_event, (void *)(uintptr_t)config, node);
}

void aim_at_floor(unsigned leader)
{
    bool hosts[SIM_HOSTS_MAX] = {false};
    if (!faults_are_on() || leader >= cluster.count ||
        !world_chance(STREAM_AMBUSH, draw.aimed_config_ppm))
        return;
    world_trace("node %u is cut off from a replica that is below its floor", leader + 1);
    hosts[leader] = true;
    faults_split(hosts, world.now_ns + 6 * draw.election_ms * SIM_MS);
}

static void stand_event(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (faults_are_on() && node->life == life && node->process)
        process_pause(node->process, world.now_ns + AIM_READER_NS * 3 / 4);
}

bool aim_at_reader(unsigned number, uint32_t log, uint64_t position)
{
    struct sim_node *node = &cluster.nodes[number];
    if (draw.aimed_reader_ppm == 0 || !faults_are_on())
        return false;
    for (unsigned i = 0; i < cluster.count; i++) {
        if (check_replicas[i][log].durable_pos > position)
            return false;
    }
    if (!world_chance(STREAM_RESTS, draw.aimed_reader_ppm))
        return false;
    world_trace("a reader of log %u on node %u has what no disk has at %lu, and all others lose it",
                log, number + 1, (unsigned long)position);
    world_at(world.now_ns + 1, stand_event, node, node->life);
    for (unsigned i = 0; i < cluster.count; i++) {
        if (i != number)
            at_once(&cluster.nodes[i]);
    }
    return true;
}

uint32_t aim_fill(unsigned node, uint32_t log, uint32_t drawn, uint64_t most)
{
    uint64_t begin = check_replicas[node][log].memory_pos + LEAT_FRAME_HEADER_BYTES;
    uint64_t end = block_of(begin + most);
    return end < begin + LEDGER_BYTES_MIN ? drawn : (uint32_t)(end - begin);
}
