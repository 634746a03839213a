/* SPDX-License-Identifier: Apache-2.0
 *
 * FT8: when a replica campaigns after its election timeout. The three voters are equally good.
 */
#include "../unit_test.h"
#include "fitness.h"
#include "worker.h"

#define MS          UINT64_C(1000000)
#define ELECTION_NS (300 * MS)
#define VOTERS      3u

static const struct leat_config config = {.node_id = 1,
                                          .worker_count = 1,
                                          .election_min_ns = ELECTION_NS / 2,
                                          .election_max_ns = ELECTION_NS};
static struct node_worker worker;
static struct node_log replica;

__typeof__(leat_core_step) __wrap_leat_core_step;
void __wrap_leat_core_step(struct leat_core *core, const struct leat_core_input *input)
{
    (void)core, (void)input;
}

/* A follower that knows no leader. It last heard one a moment ago. */
static int setup(void **state)
{
    (void)state;
    memset(&worker, 0, sizeof(worker));
    worker.env.config = &config;
    worker.env.now_ns = 100000 * MS;
    worker_join_parts(&worker);
    replica = (struct node_log){.core = {.role = LEAT_FOLLOWER,
                                         .is_voter = true,
                                         .leader = LEAT_CORE_NOBODY,
                                         .leader_heard_ns = worker.env.now_ns - MS,
                                         .members = (1u << VOTERS) - 1,
                                         .followers = (1u << VOTERS) - 2,
                                         .voters = {.mask = (1u << VOTERS) - 1, .count = VOTERS}}};
    log_bind(&replica, &worker.logs);
    worker.peers.node_ids[0] = 1;
    for (uint8_t member = 1; member < VOTERS; member++) {
        worker.peers.of_member[member] = (uint8_t)worker.peers.count;
        struct node_peer *peer = &worker.peers.all[worker.peers.count++];
        peer->node_id = worker.peers.node_ids[member] = member + 1u;
        peer->member = member;
        peer->worker_count = 1;
        peer->links[0].known = true;
    }
    return 0;
}

static bool campaigns_after(uint64_t time_ns)
{
    replica.core.election_deadline_ns = worker.env.now_ns += time_ns;
    for (unsigned i = 0; i < worker.peers.count; i++)
        worker.peers.all[i].links[0].heard_ns = worker.env.now_ns;
    fitness_review_timeout(&replica);
    return replica.core.election_deadline_ns <= worker.env.now_ns;
}

static void a_follower_as_good_as_the_others_campaigns_at_once(void **state)
{
    (void)state;
    assert_true(campaigns_after(ELECTION_NS));
}

static void a_leader_that_has_handed_over_waits_for_four_timeouts(void **state)
{
    (void)state;
    log_transfer(&replica, 1);
    for (unsigned timeouts = 1; timeouts < 4; timeouts++)
        assert_false(campaigns_after(ELECTION_NS));
    assert_true(campaigns_after(2 * ELECTION_NS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_follower_as_good_as_the_others_campaigns_at_once, setup),
        cmocka_unit_test_setup(a_leader_that_has_handed_over_waits_for_four_timeouts, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
