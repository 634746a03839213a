/* SPDX-License-Identifier: Apache-2.0
 *
 * Messages are taken once, in any order, against a table of all that came.
 */
#include "../unit_test.h"
#include "base/rng.h"
#include "replay.h"

#define NUMBERS 100000u

static struct node_replay replay;

static int begin(void **state)
{
    (void)state;
    memset(&replay, 0, sizeof(replay));
    return 0;
}

static void each_is_taken_once(void **state)
{
    (void)state;
    assert_false(replay_take(&replay, 0));
    for (uint64_t number = 1; number <= 3 * NODE_REPLAY_BITS; number++) {
        assert_true(replay_take(&replay, number));
        assert_false(replay_take(&replay, number));
    }
    assert_false(replay_take(&replay, 1));
}

static void a_leap_forgets_nothing_that_counts(void **state)
{
    (void)state;
    assert_true(replay_take(&replay, 5));
    assert_true(replay_take(&replay, 5 + NODE_REPLAY_BITS / 2));
    assert_false(replay_take(&replay, 5));
    assert_true(replay_take(&replay, 6));
    assert_true(replay_take(&replay, 1ull << 47));
    assert_false(replay_take(&replay, 7)); /* too old to tell */
    assert_true(replay_take(&replay, (1ull << 47) - 1));
    assert_false(replay_take(&replay, 1ull << 47));
}

/* Whatever overtakes what: never twice, and always once while it is not far behind. */
static void any_order(void **state)
{
    static uint8_t came[NUMBERS + 2 * NODE_REPLAY_BITS];
    struct leat_rng rng = {7};
    (void)state;
    memset(came, 0, sizeof(came));
    for (uint64_t i = 0; i < 4 * NUMBERS; i++) {
        uint64_t number = 1 + i / 4 + leat_rng_below(&rng, 2 * NODE_REPLAY_BITS);
        bool is_near = number + NODE_REPLAY_BITS - 64 > replay.newest;
        bool is_new = replay_take(&replay, number);
        assert_false(is_new && came[number]);
        assert_true(is_new || came[number] || !is_near);
        came[number] |= is_new;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_is_taken_once, begin),
        cmocka_unit_test_setup(a_leap_forgets_nothing_that_counts, begin),
        cmocka_unit_test_setup(any_order, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
