/* SPDX-License-Identifier: Apache-2.0
 *
 * How patient its own absences make a worker. This test is its port and its logger.
 */
#include "../unit_test.h"
#include "worker.h"

#define MS 1000000ull
#define S  (1000 * MS)

static struct leat_config config;
static struct node_worker worker;
static struct node_log follower;
static bool link_is_up;

bool leat_port_peer_is_up(const struct leat_port *port, unsigned peer)
{
    (void)port;
    return link_is_up || peer != 1;
}

void heartbeat_catch_up(struct node_log *log)
{
    (void)log;
}

static int setup(void **state)
{
    (void)state;
    config = (struct leat_config){
        .idle = LEAT_IDLE_SPIN, .election_max_ns = 10 * MS, .patience_ns = 100 * MS};
    memset(&worker, 0, sizeof(worker));
    worker.env.config = &config;
    worker.env.now_ns = S;
    worker.peers.of_member[2] = 1;
    follower = (struct node_log){.core = {.role = LEAT_FOLLOWER, .leader = 2}};
    worker_join_parts(&worker);
    log_bind(&follower, &worker.logs);
    link_is_up = true;
    return 0;
}

static uint64_t after(uint64_t passed_ns, uint64_t absence_ns)
{
    worker.env.now_ns += passed_ns;
    if (absence_ns > 0)
        absence_note(&worker.logs, absence_ns);
    return absence_patience_ns(&follower);
}

static void it_grows_with_the_longest_absence(void **state)
{
    (void)state;
    assert_int_equal(after(S, 0), 0);
    assert_int_equal(after(S, 5 * MS), 20 * MS);
    assert_int_equal(after(S, 3 * MS), 20 * MS);
    assert_int_equal(after(S, 40 * MS), 100 * MS);
}

static void it_fades(void **state)
{
    (void)state;
    assert_int_equal(after(S, 20 * MS), 80 * MS);
    assert_int_equal(after(31 * S, 3 * MS), 40 * MS);
    assert_int_equal(after(59 * S, 0), 40 * MS);
    assert_int_equal(after(S, 0), 0);
    assert_int_equal(after(S, 3 * MS), 12 * MS);
}

static void a_stop_teaches_nothing_nor_anything_when_it_is_off(void **state)
{
    (void)state;
    assert_int_equal(after(S, 101 * MS), 0);
    config.patience_ns = 0;
    assert_int_equal(after(S, 20 * MS), 0);
}

static void there_is_none_for_a_link_that_is_down(void **state)
{
    (void)state;
    assert_int_equal(after(S, 20 * MS), 80 * MS);
    link_is_up = false;
    assert_int_equal(after(MS, 0), 0);
    follower.core.role = LEAT_LEADER;
    assert_int_equal(after(MS, 0), 80 * MS);
}

static void who_shares_its_core_has_all_from_the_start(void **state)
{
    (void)state;
    config.idle = LEAT_IDLE_YIELD;
    assert_int_equal(after(0, 0), 100 * MS);
    assert_int_equal(after(S, 3 * MS), 100 * MS);
    assert_int_equal(after(100 * S, 0), 100 * MS);
    config.election_min_ns = 150 * MS; /* which is longer by itself */
    assert_int_equal(after(MS, 0), 0);
    config.election_min_ns = 5 * MS;
    link_is_up = false;
    assert_int_equal(after(MS, 0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(it_grows_with_the_longest_absence, setup),
        cmocka_unit_test_setup(it_fades, setup),
        cmocka_unit_test_setup(a_stop_teaches_nothing_nor_anything_when_it_is_off, setup),
        cmocka_unit_test_setup(there_is_none_for_a_link_that_is_down, setup),
        cmocka_unit_test_setup(who_shares_its_core_has_all_from_the_start, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
