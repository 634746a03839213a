/* SPDX-License-Identifier: Apache-2.0
 *
 * When a leader hands over its log, and to whom. The monitor's findings are made up.
 */
#include <stdio.h>

#include "../unit_test.h"
#include "fitness.h"
#include "logs.h"

enum { SELF, HOST, THIRD, VOTERS, NOBODY = -1 };

#define NEAR_US   100u
#define FAR_US    10000u
#define SURVEY_NS (LEAT_WHILE_NS / 4)

static const struct leat_config config = {.node_id = SELF + 1,
                                          .placement.balance_after_ns = 2 * LEAT_WHILE_NS};
static struct node_env env;
static struct peer_table peers;
static struct log_table logs = {.env = &env, .peers = &peers};
static struct node_log led;
static struct leat_estimate ways[VOTERS][VOTERS];
static struct leat_arena_header header;
static int successor;
static char said[160];

/* ---- fakes ---- */

struct leat_estimate monitor_way(const struct peer_table *table, unsigned from, unsigned to)
{
    (void)table;
    return ways[from][to];
}

struct leat_estimate monitor_told_way(const struct peer_table *table, unsigned from, unsigned to)
{
    (void)table;
    return (struct leat_estimate){0, ways[from][to].most_us, ways[from][to].is_troubled};
}

const struct monitor_report *monitor_report_of(const struct peer_table *table,
                                               const struct node_peer *peer)
{
    (void)table;
    return &peer->monitor.report;
}

uint32_t monitor_noise_us(const struct peer_table *table)
{
    (void)table;
    return MONITOR_NOISE_US;
}

uint64_t monitor_tick_ns(const struct peer_table *table)
{
    (void)table;
    return LEAT_TICK_NS_MIN;
}

bool peers_is_live(const struct peer_table *table, const struct node_peer *peer)
{
    (void)table;
    return peer->node_id != 0;
}

struct node_link *peers_link(struct peer_table *table, unsigned peer, uint32_t log_id)
{
    (void)log_id;
    return &table->all[peer].links[0];
}

int peers_member_of(const struct peer_table *table, uint32_t node_id)
{
    (void)table;
    return (int)node_id - 1;
}

const struct node_peer *peers_other(const struct peer_table *table, uint32_t node_id)
{
    return node_id > SELF + 1 ? &table->all[node_id - 1] : NULL;
}

const struct leat_node_row *peers_row(const struct peer_table *table, uint32_t node_id)
{
    (void)table, (void)node_id;
    return NULL;
}

bool leat_storage_lacks_space(const struct leat_storage *storage, uint32_t log)
{
    (void)storage, (void)log;
    return false;
}

void logger_limited(struct node_logger *out, struct logger_rate *rate, uint64_t now_ns,
                    enum leat_config_severity severity, const char *format, ...)
{
    va_list arguments;
    (void)out, (void)rate, (void)now_ns, (void)severity;
    va_start(arguments, format);
    (void)vsnprintf(said, sizeof(said), format, arguments);
    va_end(arguments);
}

void heartbeat_catch_up(struct node_log *log)
{
    (void)log;
}

void worker_wake(struct node_log *log)
{
    (void)log;
}

void log_publish(struct node_log *log)
{
    (void)log;
}

void log_transfer(struct node_log *log, int member)
{
    log->core.transfer_to = (uint8_t)member;
    successor = member;
}

/* ---- the cluster ---- */

static void set_way(unsigned one, unsigned other, uint32_t time_us, bool is_troubled)
{
    ways[one][other] = ways[other][one] = (struct leat_estimate){time_us, time_us, is_troubled};
}

/* Three near voters. This one leads, as the placement wants, and has written less than the others.
 */
static int setup(void **state)
{
    (void)state;
    memset(&peers, 0, sizeof(peers));
    memset(&led, 0, sizeof(led));
    env = (struct node_env){.config = &config, .self = SELF, .now_ns = 100 * LEAT_WHILE_NS};
    env.disk.write_us = NEAR_US;
    peers.env = led.env = &env;
    peers.directory.feature_level = 1;
    led.peers = &peers;
    led.table = &logs;
    led.group.placement.leader_id = SELF + 1;
    led.arena.arena_bytes = 1u << 20;
    led.arena.header = &header;
    header.horizon.value = 0;
    led.core.role = LEAT_LEADER;
    led.core.term = logs.reigns[0].term = 1;
    led.core.term_end = led.core.commit_d = led.core.memory_pos = led.chain.position = 64;
    led.core.transfer_to = LEAT_CORE_NOBODY;
    led.core.config.election_min_ns = 1;
    led.core.members = led.core.voters.mask = (1u << VOTERS) - 1;
    led.core.voters.count = VOTERS;
    led.core.whole = UINT64_MAX;
    led.core.followers = led.core.members & ~leat_member_bit(SELF);
    logs.all[0] = &led;
    for (unsigned member = 0; member < VOTERS; member++) {
        peers.node_ids[member] = peers.all[member].node_id = member + 1;
        peers.of_member[member] = peers.all[member].member = (uint8_t)member;
        peers.all[member].links[0].write_us = NEAR_US;
        led.core.peers[member] = (struct leat_core_peer){.matched = true, .durable_pos = 64};
        set_way(member, (member + 1) % VOTERS, NEAR_US, false);
    }
    successor = NOBODY;
    return 0;
}

/* `hosts` append all the time. */
static int successor_after(unsigned surveys, uint64_t hosts)
{
    for (; surveys > 0 && successor == NOBODY; surveys--) {
        env.now_ns += SURVEY_NS;
        led.leading.hosts |= hosts;
        balance_begin(&logs);
        (void)balance_visit(&logs, 0);
    }
    return successor;
}

/* A write has been in flight for a second and a half. */
static int successor_of_hung_disk(void)
{
    env.disk.hangs = true;
    env.disk.flags |= LEAT_FITNESS_DISK_SLOW;
    env.disk.write_us = 1500000;
    led.leading.hosts = leat_member_bit(HOST);
    balance_for_disk(&led);
    return successor;
}

static void make_port_lossy(void)
{
    set_way(SELF, HOST, NEAR_US, true);
    set_way(SELF, THIRD, NEAR_US, true);
}

/* ---- tests ---- */

static void a_lossy_port_is_left_after_a_second(void **state)
{
    (void)state;
    make_port_lossy();
    assert_int_equal(successor_after(4, leat_member_bit(HOST)), NOBODY);
    assert_int_equal(successor_after(1, leat_member_bit(HOST)), HOST);
    assert_string_equal(said, "log 0: transferring leadership to node 2: that node commits sooner, "
                              "with a better disk or better links");
}

static void all_measure_their_links_while_a_handover_is_planned(void **state)
{
    (void)state;
    assert_int_equal(successor_after(1, leat_member_bit(HOST)), NOBODY);
    assert_false(peers.monitor.plans_remedy);
    make_port_lossy();
    assert_int_equal(successor_after(1, leat_member_bit(HOST)), NOBODY);
    assert_true(peers.monitor.plans_remedy);
}

static void a_leader_steps_down_after_a_failed_transfer(void **state)
{
    (void)state;
    make_port_lossy();
    assert_int_equal(successor_after(5, leat_member_bit(HOST)), HOST);
    led.core.transfer_to = LEAT_CORE_NOBODY;
    successor = NOBODY;
    assert_int_equal(successor_after(1, leat_member_bit(HOST)), NOBODY);
    assert_int_equal(led.core.role, LEAT_FOLLOWER);
}

/* The commits are fast, because the third voter's link is sound. */
static void a_troubled_way_to_a_host_that_appends_is_left(void **state)
{
    (void)state;
    set_way(SELF, HOST, NEAR_US, true);
    assert_int_equal(successor_after(20, 0), NOBODY);
    peers.all[HOST].monitor.rerouted_ns = env.now_ns; /* a relay comes first */
    assert_int_equal(successor_after(20, leat_member_bit(HOST)), NOBODY);
    peers.all[HOST].monitor.rerouted_ns = 0;
    assert_int_not_equal(successor_after(5, leat_member_bit(HOST)), NOBODY);
}

static void a_host_counts_until_it_has_been_idle(void **state)
{
    (void)state;
    make_port_lossy();
    assert_int_equal(successor_after(40, leat_member_bit(SELF)), NOBODY);
    assert_int_equal(successor_after(8, 0), NOBODY);
    assert_int_not_equal(successor_after(13, 0), NOBODY);
}

static void one_voter_must_be_better_all_the_time(void **state)
{
    (void)state;
    make_port_lossy();
    for (unsigned turn = 0; turn < 8; turn++) {
        led.core.peers[HOST].damaged = turn % 2 == 0;
        led.core.peers[THIRD].damaged = turn % 2 != 0;
        assert_int_equal(successor_after(2, 0), NOBODY);
    }
    assert_int_equal(successor_after(3, 0), HOST);
}

static void either_end_can_call_a_way_troubled(void **state)
{
    (void)state;
    set_way(SELF, HOST, NEAR_US, true);
    assert_false(fitness_of(&led, HOST).commit.is_troubled);
    ways[THIRD][HOST].is_troubled = true;
    assert_true(fitness_of(&led, HOST).commit.is_troubled);
}

static void a_troubled_voter_is_no_successor_however_fast(void **state)
{
    (void)state;
    set_way(SELF, HOST, FAR_US, true);
    set_way(SELF, THIRD, FAR_US, true);
    peers.all[THIRD].links[0].fitness_flags = LEAT_FITNESS_DISK_SLOW;
    assert_int_equal(successor_after(20, leat_member_bit(HOST)), NOBODY);
    peers.all[THIRD].links[0].fitness_flags = 0;
    assert_int_equal(successor_after(5, leat_member_bit(HOST)), HOST);
}

static void a_hung_disk_is_not_left_during_an_outage(void **state)
{
    (void)state;
    peers.all[THIRD].monitor.both = LEAT_TROUBLE_CUT;
    peers.all[THIRD].monitor.uncut_ns = env.now_ns;
    assert_int_equal(successor_of_hung_disk(), NOBODY);
    env.now_ns += LEAT_WHILE_NS;
    assert_int_equal(successor_of_hung_disk(), HOST);
}

static void a_sleeping_log_leaves_a_hung_disk_when_its_host_is_forgotten(void **state)
{
    (void)state;
    env.disk.hangs = true;
    env.disk.write_us = 1500000;
    assert_int_equal(successor_after(20, leat_member_bit(SELF)), NOBODY);
    assert_int_not_equal(successor_after(16, 0), NOBODY);
}

static void a_stuck_disk_with_a_full_arena_is_left_for_any_voter(void **state)
{
    (void)state;
    set_way(HOST, THIRD, FAR_US, true);
    assert_int_equal(successor_of_hung_disk(), NOBODY);
    led.leading.full_pos = led.chain.position;
    assert_int_equal(successor_of_hung_disk(), NOBODY);
    env.disk.flags |= LEAT_FITNESS_DISK_STUCK;
    assert_int_equal(successor_of_hung_disk(), HOST);
}

/* Nothing commits: this disk hangs, and the third voter's next bytes are only on it. */
static void leave_third_behind(void)
{
    env.disk.hangs = true;
    env.disk.write_us = 1500000;
    led.core.durable_pos = header.horizon.value = 64;
    led.core.memory_pos = led.chain.position = 128;
    led.core.peers[HOST].memory_pos = led.core.peers[HOST].durable_pos = 128;
    led.core.peers[THIRD].durable_pos = 0;
}

static void a_hung_disk_is_left_for_a_voter_that_is_behind(void **state)
{
    (void)state;
    leave_third_behind();
    assert_int_equal(successor_after(1, leat_member_bit(SELF)), HOST);
    assert_string_equal(said, "log 0: transferring leadership to node 2: this node's disk hangs, "
                              "and another node needs records from it");
}

static void a_hung_disk_is_left_for_a_voter_that_has_only_a_cache(void **state)
{
    (void)state;
    leave_third_behind();
    led.core.peers[THIRD] =
        (struct leat_core_peer){.matched = true, .misnamed = true, .memory_pos = 128};
    assert_int_equal(successor_after(1, leat_member_bit(SELF)), HOST);
}

/* This leader can still commit in memory, and answer readers. */
static void a_hung_disk_stays_if_the_others_cannot_elect(void **state)
{
    (void)state;
    leave_third_behind();
    led.core.peers[THIRD].amnesiac = true;
    assert_int_equal(successor_after(4, leat_member_bit(HOST)), NOBODY);
    led.core.peers[THIRD].amnesiac = false;
    peers.all[THIRD].links[0].fitness_flags = LEAT_FITNESS_DISK_STUCK;
    assert_int_equal(successor_after(4, leat_member_bit(HOST)), NOBODY);
}

static void the_balancer_waits_for_the_disks_of_both_leaders(void **state)
{
    (void)state;
    led.group.placement.leader_id = HOST + 1;
    led.leading.predecessor_id = THIRD + 1;
    for (unsigned slow = HOST; slow <= THIRD; slow++) {
        peers.all[slow].links[0].fitness_flags = LEAT_FITNESS_DISK_SLOW;
        assert_int_equal(successor_after(20, 0), NOBODY);
        peers.all[slow].links[0].fitness_flags = 0;
    }
    assert_int_equal(successor_after(1, 0), HOST);
}

/* Each figure is an idle disk's last write, or 0. The third voter is near, or far away. */
static void sound_disks_move_no_log(void **state)
{
    static const uint32_t figures_us[][VOTERS] = {
        {1000, 4000, 4000}, {0, 3000, 3000}, {100, 9000, 20000}, {30000, 90000, 90000}};
    (void)state;
    for (unsigned i = 0; i < 2 * sizeof(figures_us) / sizeof(*figures_us); i++) {
        const uint32_t *write_us = figures_us[i / 2], way_us = write_us[HOST] / 2;
        set_way(SELF, HOST, way_us, false);
        set_way(SELF, THIRD, way_us << i % 2 * 3, false);
        set_way(HOST, THIRD, way_us << i % 2 * 3, false);
        env.disk.write_us = write_us[SELF];
        peers.all[HOST].links[0].write_us = write_us[HOST];
        peers.all[THIRD].links[0].write_us = write_us[THIRD];
        assert_int_equal(successor_after(20, 0), NOBODY);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_lossy_port_is_left_after_a_second, setup),
        cmocka_unit_test_setup(all_measure_their_links_while_a_handover_is_planned, setup),
        cmocka_unit_test_setup(a_leader_steps_down_after_a_failed_transfer, setup),
        cmocka_unit_test_setup(a_troubled_way_to_a_host_that_appends_is_left, setup),
        cmocka_unit_test_setup(a_host_counts_until_it_has_been_idle, setup),
        cmocka_unit_test_setup(one_voter_must_be_better_all_the_time, setup),
        cmocka_unit_test_setup(either_end_can_call_a_way_troubled, setup),
        cmocka_unit_test_setup(a_troubled_voter_is_no_successor_however_fast, setup),
        cmocka_unit_test_setup(a_hung_disk_is_not_left_during_an_outage, setup),
        cmocka_unit_test_setup(a_sleeping_log_leaves_a_hung_disk_when_its_host_is_forgotten, setup),
        cmocka_unit_test_setup(a_stuck_disk_with_a_full_arena_is_left_for_any_voter, setup),
        cmocka_unit_test_setup(a_hung_disk_is_left_for_a_voter_that_is_behind, setup),
        cmocka_unit_test_setup(a_hung_disk_is_left_for_a_voter_that_has_only_a_cache, setup),
        cmocka_unit_test_setup(a_hung_disk_stays_if_the_others_cannot_elect, setup),
        cmocka_unit_test_setup(the_balancer_waits_for_the_disks_of_both_leaders, setup),
        cmocka_unit_test_setup(sound_disks_move_no_log, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
