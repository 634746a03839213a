/* SPDX-License-Identifier: Apache-2.0
 *
 * What a link's round trips, losses and lag say of it.
 */
#include "../unit_test.h"
#include "replication/meter.h"

#define S       LEAT_WHILE_NS
#define TICK_NS (S / 4)

static struct leat_link_meter meter;
static struct leat_meter_limits limits;

struct sample {
    uint32_t round_trip_us, queue_us;
    uint32_t lost_heartbeats; /* of 100 */
    uint32_t lost_messages;   /* of 100 */
    uint32_t lag_us;
};

static int setup(void **state)
{
    (void)state;
    meter = (struct leat_link_meter){0};
    limits = (struct leat_meter_limits){.now_ns = S, .memory_ns = 10 * S, .noise_us = 128};
    return 0;
}

static unsigned troubles_after(unsigned ticks, struct sample sample)
{
    for (; ticks > 0; ticks--) {
        limits.now_ns += TICK_NS;
        leat_meter_take_round_trip(&meter, sample.round_trip_us, sample.queue_us, &limits);
        leat_meter_take_heartbeats(&meter, 100, sample.lost_heartbeats, &limits);
        leat_meter_take_traffic(&meter, 100, sample.lost_messages, sample.lag_us, &limits);
    }
    return leat_meter_troubles(&meter, limits.now_ns);
}

static struct leat_estimate estimate(void)
{
    return leat_meter_estimate(&meter, &(struct leat_link_health){0}, limits.now_ns);
}

static void distance_is_no_trouble_but_lateness_is_named(void **state)
{
    (void)state;
    assert_int_equal(estimate().most_us, LEAT_ESTIMATE_UNKNOWN);
    assert_int_equal(troubles_after(20, (struct sample){.round_trip_us = 40000}), 0);
    assert_int_equal(troubles_after(3, (struct sample){.round_trip_us = 90000}), 0);
    assert_true(estimate().least_us == 40000 && estimate().most_us == 90000);
    assert_int_equal(troubles_after(5, (struct sample){.round_trip_us = 90000}), LEAT_TROUBLE_LATE);
    assert_int_equal(estimate().least_us, 90000);
}

static void a_lucky_round_trip_makes_no_other_late(void **state)
{
    (void)state;
    (void)troubles_after(1, (struct sample){.round_trip_us = 100});
    assert_int_equal(troubles_after(20, (struct sample){.round_trip_us = 8000}), 0);
    (void)troubles_after(1, (struct sample){.round_trip_us = 100});
    (void)troubles_after(4, (struct sample){.round_trip_us = 8000, .queue_us = 8000});
    assert_int_equal(troubles_after(20, (struct sample){.round_trip_us = 8000}), 0);
}

static void a_queue_of_its_own_does_not_accuse_a_link(void **state)
{
    (void)state;
    (void)troubles_after(4, (struct sample){.round_trip_us = 50});
    assert_int_equal(troubles_after(20, (struct sample){.round_trip_us = 9000, .queue_us = 9500}),
                     0);
    assert_true(estimate().least_us == 50 && estimate().most_us == 9000);
}

static void a_few_losses_prove_nothing(void **state)
{
    (void)state;
    assert_int_equal(troubles_after(1, (struct sample){.lost_heartbeats = 5}), 0);
    assert_int_equal(troubles_after(40, (struct sample){.lost_heartbeats = 1, .lost_messages = 1}),
                     0);
}

static void loss_is_a_problem_from_four_percent(void **state)
{
    (void)state;
    assert_int_equal(troubles_after(20, (struct sample){.lost_heartbeats = 4}),
                     LEAT_TROUBLE_LIMITED | LEAT_TROUBLE_AVOID);
    assert_int_equal(troubles_after(8, (struct sample){.lost_heartbeats = 10}),
                     LEAT_TROUBLE_LOSSY | LEAT_TROUBLE_AVOID);
}

static void what_only_load_shows_is_remembered(void **state)
{
    (void)state;
    const unsigned limited = LEAT_TROUBLE_LIMITED | LEAT_TROUBLE_AVOID;
    assert_int_equal(troubles_after(4, (struct sample){.lost_messages = 50, .lag_us = 100000}),
                     limited);
    assert_int_equal(troubles_after(39, (struct sample){0}), limited);
    assert_true(estimate().least_us == 50000 && estimate().most_us == 100000);
    assert_int_equal(troubles_after(1, (struct sample){0}), 0);
    assert_int_equal(estimate().least_us, 1);
}

static void the_second_outage_is_flapping(void **state)
{
    (void)state;
    leat_meter_take_outage(&meter, S / 2, &limits);
    assert_int_equal(troubles_after(12, (struct sample){0}), LEAT_TROUBLE_SUSPECT);
    limits.now_ns += 20 * S; /* only its start must be near the first */
    leat_meter_take_outage(&meter, 20 * S, &limits);
    assert_int_equal(troubles_after(39, (struct sample){0}),
                     LEAT_TROUBLE_FLAPPING | LEAT_TROUBLE_AVOID);
    assert_int_equal(troubles_after(1, (struct sample){0}), 0);
}

static void a_lasting_queue_is_remembered_as_the_peak(void **state)
{
    (void)state;
    (void)troubles_after(8, (struct sample){.round_trip_us = 50});
    (void)troubles_after(3, (struct sample){.round_trip_us = 9000, .queue_us = 9000});
    assert_int_equal(leat_meter_peak_us(&meter, limits.now_ns), 50);
    (void)troubles_after(1, (struct sample){.round_trip_us = 9000, .queue_us = 9000});
    (void)troubles_after(39, (struct sample){.round_trip_us = 50});
    assert_int_equal(leat_meter_peak_us(&meter, limits.now_ns), 9000);
    (void)troubles_after(1, (struct sample){.round_trip_us = 50});
    assert_int_equal(leat_meter_peak_us(&meter, limits.now_ns), 50);
    leat_meter_take_outage(&meter, S / 2, &limits);
    assert_int_equal(leat_meter_peak_us(&meter, limits.now_ns), 500000);
}

static unsigned troubles_after_light(unsigned ticks, uint32_t sent, uint32_t lost)
{
    for (; ticks > 0; ticks--) {
        limits.now_ns += TICK_NS;
        leat_meter_take_light_traffic(&meter, sent, lost, &limits);
    }
    return leat_meter_troubles(&meter, limits.now_ns);
}

static void only_lasting_losses_of_light_traffic_show_a_limit(void **state)
{
    (void)state;
    assert_int_equal(troubles_after_light(1, 2000, 500), 0);
    assert_int_equal(troubles_after_light(8, 2000, 0), 0);
    assert_int_equal(troubles_after_light(20, 2000, 2), 0);
    assert_int_equal(troubles_after_light(8, 2000, 20), LEAT_TROUBLE_LIMITED | LEAT_TROUBLE_AVOID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(distance_is_no_trouble_but_lateness_is_named, setup),
        cmocka_unit_test_setup(a_lucky_round_trip_makes_no_other_late, setup),
        cmocka_unit_test_setup(a_queue_of_its_own_does_not_accuse_a_link, setup),
        cmocka_unit_test_setup(a_few_losses_prove_nothing, setup),
        cmocka_unit_test_setup(loss_is_a_problem_from_four_percent, setup),
        cmocka_unit_test_setup(what_only_load_shows_is_remembered, setup),
        cmocka_unit_test_setup(the_second_outage_is_flapping, setup),
        cmocka_unit_test_setup(a_lasting_queue_is_remembered_as_the_peak, setup),
        cmocka_unit_test_setup(only_lasting_losses_of_light_traffic_show_a_limit, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
