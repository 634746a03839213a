/* SPDX-License-Identifier: Apache-2.0
 *
 * Replicas whose host stood still for longer than an election takes (leat_core_excuse): they go on
 * as before. Without the excuse the leader steps down, or others campaign. And such that go for
 * good (leat_core_retire).
 */
/* after the others */

#include "../unit_test.h"
#include "harness.h"

static struct cluster cluster;
static struct replica *leader;
static uint32_t term;

static void run_for(uint64_t ns)
{
    uint64_t end_ns = cluster.now_ns + ns;
    while (cluster_next_ns(&cluster) <= end_ns) { /* some may be overdue */
        uint64_t next_ns = cluster_next_ns(&cluster);
        cluster_advance(&cluster, next_ns > cluster.now_ns ? next_ns : cluster.now_ns);
    }
    if (cluster.now_ns < end_ns)
        cluster_advance(&cluster, end_ns);
}

static int set_up(void **state)
{
    (void)state;
    cluster_init(&cluster, 3, true, 7);
    cluster.delay_ns = 20000;
    cluster.disk_ns = 20000;
    for (uint8_t i = 0; i < 3; i++)
        replica_boot(&cluster, &cluster.replicas[i]);
    run_for(100000000);
    assert_true(cluster_leader(&cluster) < 3);
    leader = &cluster.replicas[cluster_leader(&cluster)];
    term = leader->core.term;
    return 0;
}

/* All of them at once, as on the hosts of one machine. */
static void stand_still(bool excused)
{
    uint64_t away_ns = 3 * leader->core.config.election_max_ns;
    cluster.now_ns += away_ns;
    for (uint8_t i = 0; i < 3; i++) {
        if (excused)
            leat_core_excuse(&cluster.replicas[i].core, cluster.now_ns, away_ns);
        replica_pass(&cluster, &cluster.replicas[i]);
    }
    run_for(10 * leader->core.config.election_max_ns);
}

static void who_was_away_judges_nobody(void **state)
{
    (void)state;
    stand_still(true);
    assert_int_equal(leader->core.role, LEAT_LEADER);
    for (uint8_t i = 0; i < 3; i++)
        assert_int_equal(cluster.replicas[i].core.term, term);
}

static void without_an_excuse_there_is_an_election(void **state)
{
    (void)state;
    stand_still(false);
    assert_true(cluster.replicas[cluster_leader(&cluster)].core.term > term);
}

/* A leader that is gone is missed after its excuse: one timeout later than else. */
static void an_excuse_is_not_for_ever(void **state)
{
    (void)state;
    replica_crash(&cluster, leader);
    uint64_t away_ns = leader->core.config.election_max_ns;
    cluster.now_ns += away_ns;
    for (uint8_t i = 0; i < 3; i++) {
        if (&cluster.replicas[i] != leader)
            leat_core_excuse(&cluster.replicas[i].core, cluster.now_ns, away_ns);
    }
    run_for(10 * leader->core.config.election_max_ns);
    assert_true(cluster_leader(&cluster) < 3);
    assert_true(cluster.replicas[cluster_leader(&cluster)].core.term > term);
}

static uint64_t be_patient_for(unsigned timeouts)
{
    uint64_t timeout_ns = leader->core.config.election_max_ns;
    for (uint8_t i = 0; i < 3; i++)
        leat_core_be_patient(&cluster.replicas[i].core, timeouts * timeout_ns);
    return timeout_ns;
}

static void patient_followers_campaign_later(void **state)
{
    (void)state;
    uint64_t timeout_ns = be_patient_for(10);
    replica_crash(&cluster, leader);
    run_for(9 * timeout_ns);
    for (uint8_t i = 0; i < 3; i++)
        assert_int_equal(cluster.replicas[i].core.term, term);
    run_for(5 * timeout_ns);
    assert_true(cluster_leader(&cluster) < 3);
}

static void patience_ends_when_it_is_withdrawn(void **state)
{
    (void)state;
    replica_crash(&cluster, leader);
    run_for(2 * be_patient_for(100));
    assert_false(cluster_leader(&cluster) < 3);
    run_for(3 * be_patient_for(0));
    assert_true(cluster_leader(&cluster) < 3);
}

static void a_patient_leader_steps_down_later(void **state)
{
    (void)state;
    uint64_t timeout_ns = be_patient_for(10);
    for (unsigned i = 1; i < 3; i++)
        replica_crash(&cluster, &cluster.replicas[(leader - cluster.replicas + i) % 3]);
    run_for(9 * timeout_ns);
    assert_int_equal(leader->core.role, LEAT_LEADER);
    run_for(3 * timeout_ns);
    assert_int_not_equal(leader->core.role, LEAT_LEADER);
}

static void who_retires_leaves_it_to_others(void **state)
{
    (void)state;
    struct replica *retired = &cluster.replicas[(leader - cluster.replicas + 1) % 3];
    struct replica *other = &cluster.replicas[(leader - cluster.replicas + 2) % 3];
    leat_core_retire(&retired->core);
    replica_crash(&cluster, leader);
    run_for(10 * leader->core.config.election_max_ns);
    assert_int_equal(other->core.role, LEAT_LEADER); /* with the vote of who retires */
    assert_int_equal(retired->core.role, LEAT_FOLLOWER);
    leat_core_retire(&other->core);
    run_for(10 * leader->core.config.election_max_ns);
    assert_int_equal(other->core.role, LEAT_LEADER);
}

/* All that it waits for is its own vote's way to the disk. */
static void a_candidate_that_retires_does_not_win(void **state)
{
    (void)state;
    for (int retires = 0; retires < 2; retires++) {
        cluster_init(&cluster, 1, true, 7);
        cluster.disk_ns = 20000;
        struct replica *alone = &cluster.replicas[0];
        replica_boot(&cluster, alone);
        while (alone->core.role != LEAT_CANDIDATE)
            run_for(10000);
        if (retires)
            leat_core_retire(&alone->core);
        run_for(10 * alone->core.config.election_max_ns);
        assert_int_equal(alone->core.role, retires ? LEAT_CANDIDATE : LEAT_LEADER);
    }
}

/* It sends nothing to a follower that it does not hear. Heartbeats would then keep it asleep. */
static void a_leader_with_unsent_frames_does_not_rest(void **state)
{
    struct leat_core *core = &leader->core;
    (void)state;
    assert_true(leat_core_rests(core));
    core->durable_pos = core->memory_pos += 200;
    assert_false(leat_core_rests(core));
}

/* It stands for every replica that may not campaign. */
static struct replica *retired_follower(void)
{
    struct replica *follower = &cluster.replicas[(leader - cluster.replicas + 1) % 3];
    leat_core_retire(&follower->core);
    return follower;
}

static void cut_off(const struct replica *replica, bool is_cut)
{
    for (unsigned i = 0; i < 3; i++)
        cluster.cut_link[replica - cluster.replicas][i] =
            cluster.cut_link[i][replica - cluster.replicas] = is_cut;
}

static void who_may_not_campaign_loses_and_regains_contact(void **state)
{
    (void)state;
    struct replica *follower = retired_follower();
    const struct leat_core *core = &follower->core;
    run_for(2ull * LEAT_CORE_SILENCE_NS);
    assert_int_equal(core->contact, LEAT_CONTACT_GOOD);
    cut_off(follower, true);
    run_for(LEAT_CORE_SILENCE_NS / 2);
    assert_int_equal(leat_core_reachable_leader(core), leader->core.config.self);
    run_for(LEAT_CORE_SILENCE_NS / 2 + 2 * core->config.election_max_ns);
    assert_int_equal(leat_core_reachable_leader(core), LEAT_CORE_NOBODY);
    assert_false(leat_core_rests(core));
    cut_off(follower, false);
    run_for(core->config.election_max_ns);
    assert_int_equal(leat_core_reachable_leader(core), leader->core.config.self);
    assert_int_equal(core->term, term);
}

static void a_pause_of_its_own_loses_no_contact(void **state)
{
    (void)state;
    struct replica *follower = retired_follower();
    cut_off(follower, true);
    cluster.now_ns += 2ull * LEAT_CORE_SILENCE_NS;
    replica_pass(&cluster, follower);
    assert_int_equal(follower->core.contact, LEAT_CONTACT_LATE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(who_was_away_judges_nobody, set_up),
        cmocka_unit_test_setup(who_may_not_campaign_loses_and_regains_contact, set_up),
        cmocka_unit_test_setup(a_pause_of_its_own_loses_no_contact, set_up),
        cmocka_unit_test_setup(without_an_excuse_there_is_an_election, set_up),
        cmocka_unit_test_setup(an_excuse_is_not_for_ever, set_up),
        cmocka_unit_test_setup(patient_followers_campaign_later, set_up),
        cmocka_unit_test_setup(patience_ends_when_it_is_withdrawn, set_up),
        cmocka_unit_test_setup(a_patient_leader_steps_down_later, set_up),
        cmocka_unit_test_setup(who_retires_leaves_it_to_others, set_up),
        cmocka_unit_test_setup(a_leader_with_unsent_frames_does_not_rest, set_up),
        cmocka_unit_test(a_candidate_that_retires_does_not_win),
    };
    return cmocka_run_group_tests_name("away", tests, NULL, NULL);
}
