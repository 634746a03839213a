/* SPDX-License-Identifier: Apache-2.0
 *
 * How samples become ratings (replication/fitness.c).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replication/fitness.h"

#define US        1000u
#define MS        1000000u
#define DATAGRAM  1024u
#define DATAGRAMS 16u
#define AVOIDED   LEAT_TROUBLE_AVOID

static const struct leat_reference fresh = {.value = 100, .fresh = 100};
static const struct leat_train_limits limits = {
    .reference = {.value = 40 * US, .fresh = 40 * US}, .floor_ns = 128 * US, .budget_ns = 5 * MS};

static void compare(struct leat_rating *rating, unsigned count, uint32_t sample,
                    struct leat_reference reference)
{
    for (unsigned i = 0; i < count; i++)
        leat_rating_compare(rating, sample, 50, reference);
}

static void four_samples_in_a_row_change_a_rating(void **state)
{
    (void)state;
    struct leat_rating rating = {0};
    compare(&rating, 3, 400, fresh);
    compare(&rating, 1, 399, fresh);
    compare(&rating, 3, 400, fresh);
    assert_false(rating.is_bad);
    compare(&rating, 1, 400, fresh);
    assert_true(rating.is_bad);
    compare(&rating, 20, 200, fresh); /* between the two thresholds */
    compare(&rating, 3, 199, fresh);
    assert_true(rating.is_bad);
    compare(&rating, 1, 199, fresh);
    assert_false(rating.is_bad);
}

static void only_a_fresh_reference_accuses(void **state)
{
    (void)state;
    struct leat_rating rating = {0};
    compare(&rating, 20, 5000, (struct leat_reference){0});
    compare(&rating, 20, 5000, (struct leat_reference){.value = 100});
    compare(&rating, 20, 5000, (struct leat_reference){.value = 100, .fresh = 4000});
    assert_false(rating.is_bad);
    compare(&rating, 1, 5000, fresh);
    assert_true(rating.is_bad);
}

static void nothing_below_the_floor_is_slow(void **state)
{
    (void)state;
    struct leat_rating rating = {0};
    compare(&rating, 20, 49, (struct leat_reference){.value = 1, .fresh = 1});
    assert_false(rating.is_bad);
}

struct arrivals {
    uint32_t count, gap_ns, stall_ns, sending_ns;
    bool is_busy; /* the receiver has a backlog all along */
};

static void take_trains(struct leat_link_health *health, struct arrivals arrivals)
{
    static uint64_t now_ns = 1;
    for (unsigned train = 0; train < LEAT_FITNESS_SAMPLES; train++) {
        (void)leat_train_ask(health, now_ns);
        for (unsigned i = 0; i < arrivals.count; i++) {
            now_ns += arrivals.gap_ns + (i == 5 ? arrivals.stall_ns : 0);
            leat_train_arrive(&health->train, now_ns, DATAGRAM, arrivals.is_busy ? now_ns : 0);
        }
        leat_train_end(health, now_ns, arrivals.sending_ns, &limits);
    }
}

static void a_slow_link_is_avoided_until_it_is_fast(void **state)
{
    (void)state;
    struct leat_link_health health = {0};
    take_trains(&health, (struct arrivals){.count = DATAGRAMS, .gap_ns = 100 * US});
    assert_int_equal(health.least_ns, 3200 * US);
    assert_int_equal(leat_health_troubles(&health, false), LEAT_TROUBLE_SLOW | AVOIDED);
    take_trains(&health, (struct arrivals){.count = DATAGRAMS, .gap_ns = US});
    assert_int_equal(leat_health_troubles(&health, false), 0);
}

static void a_distant_link_is_named_only_if_it_was_faster(void **state)
{
    (void)state;
    struct leat_link_health health = {0};
    take_trains(&health, (struct arrivals){.count = DATAGRAMS, .gap_ns = 100 * US});
    assert_int_equal(leat_health_troubles(&health, true), AVOIDED);
    take_trains(&health, (struct arrivals){.count = DATAGRAMS, .gap_ns = MS});
    assert_int_equal(leat_health_troubles(&health, true), LEAT_TROUBLE_SLOW | AVOIDED);
    assert_true(health.train_bytes <= 6 * DATAGRAM); /* five of them fill the budget */
}

static void a_stall_is_not_the_links(void **state)
{
    (void)state;
    struct leat_link_health health = {0};
    take_trains(&health, (struct arrivals){.count = DATAGRAMS, .gap_ns = US, .stall_ns = 20 * MS});
    assert_int_equal(leat_health_troubles(&health, false), 0);
    assert_true(health.most_ns > 20 * MS); /* and it is no reference for the others */
}

static void a_slow_sender_is_not_the_links(void **state)
{
    (void)state;
    struct leat_link_health health = {0};
    take_trains(&health,
                (struct arrivals){.count = DATAGRAMS, .gap_ns = MS, .sending_ns = 15 * MS});
    assert_int_equal(leat_health_troubles(&health, false), 0);
}

static void a_backlog_is_not_the_links(void **state)
{
    (void)state;
    struct leat_link_health health = {0};
    take_trains(&health, (struct arrivals){.count = DATAGRAMS, .gap_ns = MS, .is_busy = true});
    assert_int_equal(leat_health_troubles(&health, false), 0);
}

static void a_last_message_alone_shows_a_small_mtu(void **state)
{
    (void)state;
    struct leat_link_health health = {0};
    take_trains(&health, (struct arrivals){0});
    assert_int_equal(leat_health_troubles(&health, false), LEAT_TROUBLE_SMALL_MTU | AVOIDED);
    take_trains(&health, (struct arrivals){.count = DATAGRAMS, .gap_ns = US});
    assert_int_equal(leat_health_troubles(&health, false), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(four_samples_in_a_row_change_a_rating),
        cmocka_unit_test(only_a_fresh_reference_accuses),
        cmocka_unit_test(nothing_below_the_floor_is_slow),
        cmocka_unit_test(a_slow_link_is_avoided_until_it_is_fast),
        cmocka_unit_test(a_distant_link_is_named_only_if_it_was_faster),
        cmocka_unit_test(a_stall_is_not_the_links),
        cmocka_unit_test(a_slow_sender_is_not_the_links),
        cmocka_unit_test(a_backlog_is_not_the_links),
        cmocka_unit_test(a_last_message_alone_shows_a_small_mtu),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
