/* SPDX-License-Identifier: Apache-2.0
 *
 * What the monitor concludes from trains of which only the short last message arrives.
 */
#include "../unit_test.h"
#include "peers.h"

static const struct leat_config config = {.node_id = 1, .worker_count = 1};
static struct node_env env = {.config = &config};
static struct peer_table peers = {.env = &env, .count = 1};

static void take_last_message_alone(void)
{
    static struct leat_wire_header header;
    env.now_ns += 1000000;
    (void)leat_train_ask(&peers.all[0].monitor.health, env.now_ns);
    const struct leat_wire_train body = {.asked_ns = env.now_ns};
    header.number++;
    monitor_take_train(&peers, 0, &(struct leat_wire_view){.header = &header, .body = &body});
}

/* The link loses `lost` of 1,000 heartbeats. */
static bool is_called_small_mtu(uint32_t lost)
{
    struct monitor_peer *monitor = &peers.all[0].monitor;
    memset(monitor, 0, sizeof(*monitor));
    leat_meter_take_heartbeats(&monitor->meter, 1000, lost, &(struct leat_meter_limits){0});
    for (unsigned i = 0; i < LEAT_FITNESS_SAMPLES; i++)
        take_last_message_alone();
    return leat_health_troubles(&monitor->health, false) & LEAT_TROUBLE_SMALL_MTU;
}

static void a_link_that_loses_only_long_datagrams_has_a_small_mtu(void **state)
{
    (void)state;
    assert_true(is_called_small_mtu(0));
    assert_true(is_called_small_mtu(10));
}

static void a_link_that_also_loses_heartbeats_has_not(void **state)
{
    (void)state;
    assert_false(is_called_small_mtu(30));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_link_that_loses_only_long_datagrams_has_a_small_mtu),
        cmocka_unit_test(a_link_that_also_loses_heartbeats_has_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
