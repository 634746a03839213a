/* SPDX-License-Identifier: Apache-2.0
 *
 * When a leader hands over for its disk's sake. This test is its storage, its log and its logger.
 */
#include "../unit_test.h"
#include "worker.h"

#define MS 1000000ull

static const struct leat_config config = {.election_max_ns = 10 * MS};
static struct node_worker worker;
static struct node_log leader;
static uint64_t issued_ns; /* of the write in flight */
static bool handed_over;

uint64_t leat_storage_oldest_write_ns(const struct leat_storage *storage, uint64_t now_ns)
{
    (void)storage;
    return now_ns - issued_ns;
}

static bool lacks_space;
static struct node_link follower_link;

bool leat_storage_lacks_space(const struct leat_storage *storage, uint32_t index)
{
    (void)storage, (void)index;
    return lacks_space;
}

struct node_link *peers_link(struct peer_table *peers, unsigned peer, uint32_t log_id)
{
    (void)peers, (void)peer, (void)log_id;
    return &follower_link;
}

int log_best_follower(const struct node_log *log)
{
    (void)log;
    return 1;
}

void log_transfer(struct node_log *log, int member)
{
    handed_over = log == &leader && member == 1;
}

static int setup(void **state)
{
    (void)state;
    worker.env.config = &config;
    issued_ns = worker.env.now_ns;
    handed_over = false;
    leader =
        (struct node_log){.arena.arena_bytes = 10000,
                          .core = {.role = LEAT_LEADER, .durable_pos = 1000, .memory_pos = 3000}};
    worker_join_parts(&worker);
    log_bind(&leader, &worker.logs);
    return 0;
}

static bool hands_over(uint64_t passed_ns, uint64_t others_durable_pos)
{
    worker.env.now_ns += passed_ns;
    leader.core.commit_d = leader.core.peers[1].durable_pos = others_durable_pos;
    slow_disk_look(&worker.logs);
    slow_disk_watch(&leader);
    return handed_over;
}

static void when_its_disk_alone_is_full(void **state)
{
    (void)state;
    worker.logs.disk_full = lacks_space = true;
    assert_false(hands_over(0, 1000));
    assert_false(hands_over(0, 2000)); /* they may be full too, and not have said so yet */
    follower_link.no_space = true;
    assert_false(hands_over(0, 3000));
    follower_link.no_space = false;
    assert_true(hands_over(0, 3000));
    worker.logs.disk_full = lacks_space = false;
}

static void when_its_disk_alone_stands(void **state)
{
    (void)state;
    assert_false(hands_over(400 * MS, 3000));
    assert_false(hands_over(101 * MS, 3000));
    leader.core.memory_pos = 4000; /* under load the others never have all */
    assert_true(hands_over(100 * MS, 3500));
}

static void not_when_the_others_stand_a_write_further_on(void **state)
{
    (void)state;
    assert_false(hands_over(600 * MS, 2000));
    assert_false(hands_over(5000 * MS, 2000));
}

static void not_when_the_others_go_on_a_moment_sooner(void **state)
{
    (void)state;
    for (unsigned stall = 0; stall < 2; stall++) {
        assert_false(hands_over(600 * MS, leader.core.durable_pos));
        assert_false(hands_over(600 * MS, leader.core.memory_pos));
        assert_false(hands_over(99 * MS, leader.core.memory_pos));
        issued_ns = worker.env.now_ns;
        leader.core.durable_pos = leader.core.memory_pos;
        leader.core.memory_pos += 1000;
        assert_false(hands_over(MS, leader.core.durable_pos));
    }
}

static void when_it_is_half_an_arena_behind(void **state)
{
    (void)state;
    leader.core.memory_pos = 6000;
    assert_false(hands_over(MS, 5000));
    leader.core.memory_pos++;
    assert_true(hands_over(MS, 5000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(when_its_disk_alone_stands, setup),
        cmocka_unit_test_setup(when_its_disk_alone_is_full, setup),
        cmocka_unit_test_setup(not_when_the_others_stand_a_write_further_on, setup),
        cmocka_unit_test_setup(not_when_the_others_go_on_a_moment_sooner, setup),
        cmocka_unit_test_setup(when_it_is_half_an_arena_behind, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
