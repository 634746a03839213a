/* SPDX-License-Identifier: Apache-2.0
 *
 * When a replica stops fetching behind its tail cache, and rejoins the quorum (TC11).
 */
#include "../unit_test.h"
#include "logs.h"

static struct node_env env;
static struct node_log cache;
static struct node_log replica = {.env = &env, .stand_in.cache = &cache};

static bool goes_on_at(uint64_t end_pos, uint64_t commit_pos)
{
    replica.core.memory_pos = end_pos;
    cache.core.commit_d = commit_pos;
    return catch_up_goes_on(&replica);
}

static void a_replica_that_gains_nothing_returns_unless_its_disk_is_slow(void **state)
{
    (void)state;
    assert_true(goes_on_at(0, 1000));
    assert_true(goes_on_at(1000, 1500));
    assert_false(goes_on_at(1500, 2000));
    env.disk.slow.is_bad = true;
    assert_true(goes_on_at(1500, 2000));
    assert_false(goes_on_at(2000, 2000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replica_that_gains_nothing_returns_unless_its_disk_is_slow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
