/* SPDX-License-Identifier: Apache-2.0
 *
 * When another route or leader is better, and for how long a fault is remembered.
 */
#include "../unit_test.h"
#include "replication/estimate.h"

#define NOISE_US 100u
#define S        LEAT_WHILE_NS

static struct leat_estimate sound(uint32_t time_us)
{
    return (struct leat_estimate){time_us, time_us, false};
}

static struct leat_estimate troubled(uint32_t time_us)
{
    return (struct leat_estimate){time_us, time_us, true};
}

static bool is_better(struct leat_estimate other, struct leat_estimate present)
{
    return leat_estimate_is_better(other, present, NOISE_US);
}

static void faster_means_by_an_eighth_and_the_noise(void **state)
{
    (void)state;
    assert_false(is_better(sound(10), sound(100)));
    assert_false(is_better(sound(8000), sound(9100)));
    assert_true(is_better(sound(8000), sound(9101)));
}

static void scatter_speaks_against_a_change(void **state)
{
    (void)state;
    assert_false(is_better((struct leat_estimate){50, 20000, false}, sound(5000)));
    assert_false(is_better(sound(50), (struct leat_estimate){60, 20000, false}));
}

static void a_trouble_is_avoided_only_at_no_clear_cost(void **state)
{
    (void)state;
    assert_true(is_better(sound(40), troubled(20)));
    assert_false(is_better(sound(80000), (struct leat_estimate){20, 900000, true}));
    assert_false(is_better(troubled(20), sound(80000)));
    assert_true(is_better(troubled(20), troubled(80000)));
    assert_false(is_better(troubled(20), troubled(40)));
}

static void any_way_is_better_than_none(void **state)
{
    (void)state;
    const struct leat_estimate unknown = {0, LEAT_ESTIMATE_UNKNOWN, true};
    assert_true(is_better(leat_estimate_add(unknown, unknown), LEAT_NO_WAY));
    assert_false(is_better(leat_estimate_add(sound(1), LEAT_NO_WAY), LEAT_NO_WAY));
    assert_false(is_better(unknown, sound(LEAT_ESTIMATE_UNKNOWN)));
}

static void between_the_margins_nothing_moves(void **state)
{
    (void)state;
    assert_true(leat_estimate_is_as_good(sound(8550), sound(8000), NOISE_US));
    assert_false(leat_estimate_is_as_good(sound(8551), sound(8000), NOISE_US));
    assert_false(is_better(sound(8000), sound(8551)));
}

static void a_commit_waits_for_a_majority(void **state)
{
    (void)state;
    struct leat_estimate votes[] = {sound(300), troubled(150000), sound(40000)};
    struct leat_estimate commit = leat_estimate_commit(votes, 3);
    assert_true(commit.least_us == 40000 && !commit.is_troubled);
    votes[2] = LEAT_NO_WAY;
    commit = leat_estimate_commit(votes, 3);
    assert_true(commit.least_us == 150000 && commit.is_troubled);
    votes[1] = LEAT_NO_WAY;
    assert_true(leat_estimate_is_never(leat_estimate_commit(votes, 3)));
}

static void one_exception_starts_the_while_again(void **state)
{
    (void)state;
    uint64_t since_ns = 0;
    assert_false(leat_has_lasted(&since_ns, true, S, S));
    assert_false(leat_has_lasted(&since_ns, false, 2 * S, S));
    assert_false(leat_has_lasted(&since_ns, true, 3 * S, S));
    assert_true(leat_has_lasted(&since_ns, true, 4 * S, S));
}

static void each_relapse_doubles_the_memory(void **state)
{
    (void)state;
    static const uint64_t spans[] = {1, 2, 4, 8, 16, 16};
    struct leat_memory memory = {0};
    for (size_t i = 0; i < sizeof(spans) / sizeof(spans[0]); i++) {
        uint64_t now_ns = memory.until_ns + S;
        leat_memory_note(&memory, now_ns, S);
        leat_memory_note(&memory, now_ns + 1, S);
        assert_int_equal(memory.until_ns, now_ns + 1 + spans[i] * S);
    }
    leat_memory_note(&memory, memory.until_ns + 16 * S, S);
    assert_int_equal(memory.relapses, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(faster_means_by_an_eighth_and_the_noise),
        cmocka_unit_test(scatter_speaks_against_a_change),
        cmocka_unit_test(a_trouble_is_avoided_only_at_no_clear_cost),
        cmocka_unit_test(any_way_is_better_than_none),
        cmocka_unit_test(between_the_margins_nothing_moves),
        cmocka_unit_test(a_commit_waits_for_a_majority),
        cmocka_unit_test(one_exception_starts_the_while_again),
        cmocka_unit_test(each_relapse_doubles_the_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
