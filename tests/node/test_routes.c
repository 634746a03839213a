/* SPDX-License-Identifier: Apache-2.0
 *
 * When a worker leaves a lossy link for a relay, and when it returns.
 */
#include "../unit_test.h"
#include "peers.h"

enum { TARGET, RELAY };

void __wrap_verdict_take_writes(struct node_env *env, uint32_t others_us);
void __wrap_verdict_take_writes(struct node_env *env, uint32_t others_us)
{
    (void)env, (void)others_us;
}

static unsigned sent_to[2];

__typeof__(peers_transmit_direct) __wrap_peers_transmit_direct;
int __wrap_peers_transmit_direct(struct peer_table *table, unsigned peer, unsigned to_worker,
                                 struct leat_wire_header *header, const void *payload)
{
    (void)table, (void)to_worker, (void)header, (void)payload;
    sent_to[peer]++;
    return LEAT_OK;
}

static const struct leat_config config = {.node_id = 1, .worker_count = 1};
static struct node_env env = {.config = &config};
static struct peer_table peers = {.env = &env, .count = 2};
static struct monitor_peer *const relay = &peers.all[RELAY].monitor;

static int setup(void **state)
{
    (void)state;
    memset(peers.all, 0, 2 * sizeof(peers.all[0]));
    peers.all[RELAY].member = 1;
    peers.all[TARGET].monitor.link = (struct leat_estimate){100, 200, true};
    relay->link = (struct leat_estimate){100, 100, false};
    relay->report.routes[TARGET] =
        (struct monitor_route){.way = relay->link, .hops = 1, .is_offered = true};
    return 0;
}

static bool relays_after(unsigned ticks)
{
    for (; ticks > 0; ticks--) {
        env.now_ns += LEAT_WHILE_NS / 4;
        relay->report.heard_ns = env.now_ns;
        relay_choose_route(&peers, TARGET);
    }
    return peers.all[TARGET].via == RELAY + 1;
}

static void a_sound_relay_is_taken_after_a_second(void **state)
{
    (void)state;
    assert_false(relays_after(4));
    assert_true(relays_after(1));
}

static void a_suspect_link_begins_no_detour_and_ends_none(void **state)
{
    (void)state;
    relay->both = LEAT_TROUBLE_SUSPECT;
    assert_false(relays_after(8));
    relay->both = 0;
    relay->report.routes[TARGET].both = LEAT_TROUBLE_SUSPECT;
    assert_false(relays_after(8));
    relay->report.routes[TARGET].both = 0;
    assert_true(relays_after(5));
    relay->both = LEAT_TROUBLE_SUSPECT;
    assert_true(relays_after(8));
}

static void cut(struct monitor_peer *target)
{
    target->uncut_ns = env.now_ns;
    target->both = LEAT_TROUBLE_CUT | LEAT_TROUBLE_AVOID;
    target->link = LEAT_NO_WAY;
}

static void a_troubled_relay_serves_only_while_a_cut_lasts(void **state)
{
    (void)state;
    struct monitor_peer *target = &peers.all[TARGET].monitor;
    const struct leat_estimate link = target->link;
    relay->link.is_troubled = true;
    cut(target);
    assert_false(relays_after(3));
    assert_true(relays_after(1));
    target->both = 0;
    target->link = link;
    assert_false(relays_after(1));
}

static void a_long_detour_ends_with_each_outage(void **state)
{
    (void)state;
    struct monitor_peer *target = &peers.all[TARGET].monitor;
    relay->link = (struct leat_estimate){10000, 10000, false};
    cut(target);
    assert_true(relays_after(1));
    target->both = LEAT_TROUBLE_FLAPPING | LEAT_TROUBLE_AVOID;
    target->link = (struct leat_estimate){4000, 40000, true};
    assert_false(relays_after(1));
}

static void a_message_takes_both_ways_in_the_first_second_of_a_cut(void **state)
{
    (void)state;
    const struct leat_wire_header header = {0};
    cut(&peers.all[TARGET].monitor);
    assert_true(relays_after(1));
    peers.all[RELAY].node_id = 2;
    peers.all[RELAY].feature_level = LEAT_FEATURE_LEVEL_MAX;
    peers.all[RELAY].worker_count = 1;
    peers.all[RELAY].links[0].known = true;
    peers.all[RELAY].links[0].heard_ns = env.now_ns;
    sent_to[RELAY] = 0;
    assert_false(relay_is_enough(&peers, TARGET, 0, &header, NULL));
    assert_int_equal(sent_to[RELAY], 1);
    assert_true(relays_after(3));
    peers.all[RELAY].links[0].heard_ns = env.now_ns;
    assert_true(relay_is_enough(&peers, TARGET, 0, &header, NULL));
}

static void a_lossy_relay_replaces_only_a_slow_link(void **state)
{
    (void)state;
    peers.all[TARGET].monitor.link = (struct leat_estimate){50000, 50000, true};
    relay->link.is_troubled = true;
    relay->both = LEAT_TROUBLE_LOSSY;
    assert_false(relays_after(8));
    peers.all[TARGET].monitor.both = LEAT_TROUBLE_LATE;
    assert_false(relays_after(8));
    peers.all[TARGET].monitor.both = LEAT_TROUBLE_SLOW;
    assert_true(relays_after(5));
}

static void a_detour_that_loses_under_load_ends(void **state)
{
    (void)state;
    static struct leat_link layer;
    struct node_peer *target = &peers.all[TARGET];
    const struct leat_estimate link = target->monitor.link;
    target->links[0].layer = &layer;
    assert_true(relays_after(5));
    for (unsigned tick = 0; tick < 2; tick++) {
        layer.sent_total += 1000;
        layer.lost_total += 200;
        monitor_judge_link(&peers, TARGET);
    }
    target->monitor.link = link;
    assert_false(relays_after(1));
}

static void a_cut_is_forgotten_when_both_ends_turn_out_to_be_client_nodes(void **state)
{
    (void)state;
    struct node_peer *target = &peers.all[TARGET];
    cut(&target->monitor);
    assert_true(relays_after(1));
    target->node_id = 5;
    target->is_client = peers.is_client = true;
    monitor_tick(&peers);
    peers.is_client = false;
    assert_int_equal(target->monitor.both, 0);
    assert_int_equal(target->via, 0);
}

static void a_slow_clock_still_measures_its_link(void **state)
{
    (void)state;
    const struct leat_wire_header header = {.version = LEAT_WIRE_VERSION_TIMES, .number = 1};
    const struct leat_wire_fitness body = {0};
    const struct leat_wire_times times = {.echo_ns = env.now_ns + 50000};
    const struct leat_wire_view view = {
        .header = &header,
        .body = &body,
        .payload = (const uint8_t *)&times,
        .payload_bytes = sizeof(times),
    };
    peers.all[TARGET].worker_count = 1;
    monitor_take_report(&peers, TARGET, &view);
    const struct monitor_peer *target = &peers.all[TARGET].monitor;
    assert_int_equal(leat_meter_estimate(&target->meter, &target->health, env.now_ns).most_us, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_sound_relay_is_taken_after_a_second, setup),
        cmocka_unit_test_setup(a_suspect_link_begins_no_detour_and_ends_none, setup),
        cmocka_unit_test_setup(a_troubled_relay_serves_only_while_a_cut_lasts, setup),
        cmocka_unit_test_setup(a_long_detour_ends_with_each_outage, setup),
        cmocka_unit_test_setup(a_message_takes_both_ways_in_the_first_second_of_a_cut, setup),
        cmocka_unit_test_setup(a_lossy_relay_replaces_only_a_slow_link, setup),
        cmocka_unit_test_setup(a_detour_that_loses_under_load_ends, setup),
        cmocka_unit_test_setup(a_cut_is_forgotten_when_both_ends_turn_out_to_be_client_nodes,
                               setup),
        cmocka_unit_test_setup(a_slow_clock_still_measures_its_link, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
