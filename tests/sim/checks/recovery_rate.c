/* SPDX-License-Identifier: Apache-2.0
 *
 * The profile "sick" (sickness.h). One client keeps appends in flight to one log. The preferred
 * leader of that log falls sick, or with sick_all every node does. The run prints the rate five
 * seconds later, and how often leaders changed until the fault ended after sick_ms.
 */
#include <inttypes.h>
#include <stdio.h>

#include "check_private.h"
#include "client.h"
#include "costs.h"
#include "faults.h"
#include "network.h"
#include "sickness.h"

#define AFTER_NS     (5 * SIM_S)
#define WINDOW_NS    (200 * SIM_MS)
#define FAR_NS       (20 * SIM_MS)
#define BEHIND_BYTES (1u << 20)
#define SETTLE_NS    (4 * SIM_S) /* for every link's first train */

enum { THEN_RELAPSE = 1, THEN_LEADER_DIES, THEN_RELAY_DIES };

static struct {
    unsigned leaders[SICK_LOG + 1];
    uint64_t changes[SICK_LOG + 1];
} all;

void recovery_rate_draw(void)
{
    costs_draw();
    draw.counts = draw.message_ns = 0;
    draw.logs = draw.rack_timers = draw.counts_sickness = 1;
    draw.in_flight = 32;
    draw.balance_after_ms = 1000;
    draw.sickness = SICK_SLOW_SENDING;
    draw.sick_mbit = 10;
    draw.sick_loss_ppm = 200000;
    draw.sick_ms = 9000;
}

int sick_leader(uint32_t id)
{
    int leader = -1;
    uint32_t term = 0;
    for (unsigned node = 0; node < cluster.count; node++) {
        const struct node_log *log = check_log_of(node, id);
        if (log && log->core.role == LEAT_LEADER && log->core.term > term) {
            leader = (int)node;
            term = log->core.term;
        }
    }
    return leader;
}

uint64_t sick_run_for(uint64_t span_ns, uint64_t in_flight, uint64_t gap_ns)
{
    uint64_t ended = sick_load.ended;
    sick_load.in_flight = in_flight;
    sick_load.gap_ns = gap_ns;
    for (uint64_t until_ns = world.now_ns + span_ns; !world.ending && world.now_ns < until_ns;) {
        world_run(world.now_ns + SIM_MS);
        for (uint32_t id = 0; id <= SICK_LOG; id++) {
            int leader = sick_leader(id);
            all.changes[id] += leader >= 0 && (unsigned)leader != all.leaders[id];
            all.leaders[id] = leader >= 0 ? (unsigned)leader : all.leaders[id];
        }
    }
    return sick_load.ended - ended;
}

static uint64_t run_lightly(uint64_t span_ns)
{
    return sick_run_for(span_ns, 1, 10 * SIM_MS);
}

static bool leaders_are_preferred(void)
{
    for (uint32_t id = 0; id <= SICK_LOG; id++) {
        if (draw.balance_after_ms == 0
                ? sick_leader(id) < 0
                : sick_leader(id) + 1 != (int)roster.placements[id].leader_id)
            return false;
    }
    return sick_load.is_created;
}

static void await_preferred_leaders(const char *when)
{
    for (uint64_t until_ns = world.now_ns + SICK_WAIT_NS;
         !world.ending && !leaders_are_preferred();) {
        if (world.now_ns > until_ns)
            world_fail("L1", "the preferred nodes do not lead %s", when);
        (void)run_lightly(100 * SIM_MS);
    }
}

/* What any sound node knows of its links. */
static unsigned troubles_of(unsigned sick)
{
    unsigned troubles = 0;
    for (unsigned node = 0; node < cluster.count; node++) {
        const struct node_worker *worker = node == sick ? NULL : check_workers[node][0];
        for (unsigned i = 0; worker && i < worker->peers.count; i++)
            troubles |= worker->peers.all[i].monitor.both;
    }
    return troubles;
}

uint64_t sick_most_changes(void)
{
    uint64_t most = 0;
    for (uint32_t id = 0; id <= SICK_LOG; id++) {
        most = all.changes[id] > most ? all.changes[id] : most;
        all.changes[id] = 0;
    }
    return most;
}

/* FT8 */
static void kill_leader(unsigned leader, unsigned sick)
{
    sickness_begin(SICK_DEAD, leader, leader);
    for (unsigned i = 0; i < 1000 && !world.ending; i++) {
        (void)run_lightly(SIM_MS);
        if (sick_leader(SICK_LOG) == (int)sick)
            world_fail("FT8", "node %u is sick, and was elected before a sound node", sick + 1);
    }
    if (sick_leader(SICK_LOG) < 0)
        world_fail("L1", "nobody leads a second after the leader's death");
}

/* EL5. One follower is distant and lacks the last appends, so the other one must win by its vote.
 */
static void kill_leader_beside_far_voter(unsigned leader)
{
    unsigned far = (leader + 1) % cluster.count;
    while (!configs_votes(&check_log_of(leader, SICK_LOG)->group.config, far))
        far = (far + 1) % cluster.count;
    for (unsigned other = 0; other < cluster.count; other++)
        network.links[far][other].far_ns = network.links[other][far].far_ns = FAR_NS;
    (void)run_lightly(SETTLE_NS);
    for (unsigned other = 0; other < cluster.count; other++)
        network.links[other][far].cut = true;
    (void)sick_run_for(2 * SIM_MS, draw.in_flight, 50 * SIM_US);
    network_join();
    sickness_begin(SICK_DEAD, leader, leader);
    (void)run_lightly(SIM_S);
    (void)sick_most_changes();
    if (run_lightly(SIM_S) == 0 || sick_most_changes() > 0)
        world_fail("EL5", "no leader serves steadily a second after the last one's death");
}

/* L4. Meanwhile the client appends until the leader's arena lacks the follower's next bytes. */
static void leave_behind(unsigned leader, unsigned follower)
{
    const struct node_log *log = check_log_of(leader, SICK_LOG);
    uint64_t end_pos = log->core.memory_pos;
    network_cut_off(follower);
    while (!world.ending && node_arena_low(&log->arena) <= end_pos + BEHIND_BYTES)
        (void)sick_run_for(SIM_MS, draw.in_flight, 50 * SIM_US);
    network_join();
}

static void await_sound_links(unsigned sick)
{
    for (uint64_t until_ns = world.now_ns + SICK_WAIT_NS;
         !world.ending && (troubles_of(sick) & (LEAT_TROUBLE_NAMED | LEAT_TROUBLE_FLAPPING));) {
        if (world.now_ns > until_ns)
            world_fail("L5", "a link is still reported after its fault");
        (void)run_lightly(100 * SIM_MS);
    }
}

/* FT7. Returns the time from the fault's end until the preferred nodes lead, or until a bad
 * link is no longer named. */
static uint64_t relapse(unsigned sick, unsigned leader, bool is_link)
{
    sickness_begin((enum sickness)draw.sickness, sick, leader);
    (void)run_lightly(AFTER_NS);
    sickness_end();
    uint64_t ended_ns = world.now_ns;
    if (is_link)
        await_sound_links(sick);
    else
        await_preferred_leaders("after the second fault");
    return world.now_ns - ended_ns;
}

void recovery_rate_run(void)
{
    faults_begin(); /* none is drawn, but this gives the links and disks their times */
    operators_begin();
    process_start(&cluster.nodes[0].host, sick_creator_main, NULL);
    await_preferred_leaders("at first");
    unsigned leader = all.leaders[SICK_LOG],
             host = (leader + !draw.sick_host_leads) % cluster.count;
    /* A link's fault lies between the client's host and the leader. */
    bool is_link = draw.sickness >= SICK_CUT && draw.sickness <= SICK_CHAIN;
    unsigned sick = is_link ? host : (leader + 2 * (unsigned)draw.sick_follower) % cluster.count;
    process_start(&cluster.nodes[host].host, sick_client_main, &cluster.nodes[host]);
    (void)run_lightly(SETTLE_NS);
    (void)sick_run_for(WINDOW_NS, draw.in_flight, 50 * SIM_US);
    if (draw.sick_behind)
        leave_behind(leader, (leader + 2) % cluster.count);
    (void)sick_most_changes();
    for (unsigned node = 0; node < cluster.count; node++) {
        if (node == sick || draw.sick_all)
            sickness_begin((enum sickness)draw.sickness, node, leader);
    }
    /* This much saturates a sick port, and costs the simulator less. */
    (void)sick_run_for(AFTER_NS - WINDOW_NS, draw.in_flight, 8 * SIM_MS);
    (void)sick_run_for(WINDOW_NS, draw.in_flight, 50 * SIM_US);
    uint64_t appends = sick_run_for(WINDOW_NS, draw.in_flight, 50 * SIM_US);
    bool is_local = all.leaders[SICK_LOG] == host;
    (void)run_lightly(draw.sick_ms * SIM_MS - AFTER_NS - WINDOW_NS);
    bool has_stayed = all.changes[SICK_LOG] == 0;
    uint64_t changes = sick_most_changes();
    unsigned troubles = troubles_of(sick) & LEAT_TROUBLE_NAMED;
    bool leads = sick_leader(SICK_LOG) == (int)sick;
    if (draw.sick_then == THEN_LEADER_DIES)
        kill_leader(leader, sick);
    if (draw.sick_far)
        kill_leader_beside_far_voter(leader);
    sickness_end();
    if (draw.sick_then == THEN_RELAY_DIES) { /* before the mended link is rated as good */
        sickness_begin(SICK_DEAD, (leader + 2) % cluster.count, leader);
        for (unsigned i = 0; i < 500 && !world.ending; i++) {
            (void)run_lightly(SIM_MS);
            if (sick_leader(SICK_LOG) != (int)leader)
                world_fail("FT4", "the death of a relay that is not needed deposes the leader");
        }
    }
    if (draw.sickness != SICK_DEAD && !draw.sick_far && draw.sick_then < THEN_LEADER_DIES) {
        await_preferred_leaders("after the fault");
        await_sound_links(sick);
    }
    uint64_t changes_afterwards = sick_most_changes();
    uint64_t relapse_ns = draw.sick_then == THEN_RELAPSE ? relapse(sick, leader, is_link) : 0;
    printf("sick: {\"rate\": %" PRIu64 ", \"changes\": %" PRIu64 ", \"troubles\": %u, "
           "\"leads\": %d, \"stayed\": %d, \"local\": %d, \"changes_afterwards\": %" PRIu64
           ", \"relapse_ms\": %" PRIu64 "}\n",
           (uint64_t)(appends * SIM_S / WINDOW_NS), changes, troubles, leads, has_stayed, is_local,
           changes_afterwards, (uint64_t)(relapse_ns / SIM_MS));
    (void)fflush(stdout);
}
