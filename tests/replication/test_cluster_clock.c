/* SPDX-License-Identifier: Apache-2.0
 *
 * Cluster time of one node among made-up peers. True time is EPOCH_NS plus the monotonic clock.
 */
#include "../unit_test.h"
#include "replication/cluster_clock.h"

#define S             INT64_C(1000000000)
#define DAY           (86400 * S)
#define YEAR          (365 * DAY)
#define TICK_NS       (S / 4)
#define STEP_AFTER_NS (60 * S)
#define EPOCH_NS      (55 * YEAR)

struct fake_peer {
    bool answers, confirmed;
    int64_t wall_error_ns, time_error_ns;
    uint64_t step_to_ns, step_sum_ns;
};

static struct leat_cluster_clock subject;
static struct fake_peer peers[2];
static enum leat_clock_reach reach;
static int64_t now_ns, own_error_ns, stepped_ns;

static uint64_t true_time(int64_t error_ns)
{
    return (uint64_t)(EPOCH_NS + now_ns + error_ns);
}

static uint64_t doubtful_time(int64_t error_ns)
{
    return true_time(error_ns) | LEAT_CLOCK_DOUBT_BITS;
}

static void begin(uint32_t member_count, uint64_t floor_ns)
{
    now_ns = S;
    reach = LEAT_CLOCK_LINKED;
    own_error_ns = stepped_ns = 0;
    peers[0] = peers[1] = (struct fake_peer){.answers = member_count > 1};
    leat_cluster_clock_init(&subject, member_count, STEP_AFTER_NS, floor_ns);
}

static void run(int64_t span_ns)
{
    for (int64_t end_ns = now_ns + span_ns; now_ns < end_ns;) {
        now_ns += TICK_NS;
        for (unsigned i = 0; i < 2; i++) {
            const struct leat_clock_reading reading = {
                .wall_ns = true_time(peers[i].wall_error_ns),
                .time_ns = true_time(peers[i].time_error_ns),
                .step_to_ns = peers[i].step_to_ns,
                .step_sum_ns = peers[i].step_sum_ns,
                .confirmed = peers[i].confirmed,
            };
            if (peers[i].answers)
                leat_cluster_clock_hear(&subject, i, (uint64_t)now_ns, (uint64_t)now_ns, &reading);
        }
        stepped_ns +=
            leat_cluster_clock_update(&subject, (uint64_t)now_ns, true_time(own_error_ns), reach);
    }
}

static uint64_t cluster_time(void)
{
    return leat_cluster_clock_time(&subject, (uint64_t)now_ns, true_time(own_error_ns));
}

static uint64_t age(uint64_t stamp_ns)
{
    return leat_cluster_clock_age(&subject, cluster_time(), stamp_ns);
}

static void a_healthy_node_uses_its_own_wall_clock(void **state)
{
    (void)state;
    begin(3, 0);
    assert_int_equal(cluster_time(), 0);
    own_error_ns = S / 10;
    run(TICK_NS);
    assert_int_equal(subject.state, LEAT_CLOCK_CONFIRMED);
    assert_int_equal(cluster_time(), true_time(S / 10));
    assert_int_equal(age(cluster_time() - DAY), DAY);
    own_error_ns = YEAR; /* between two updates */
    assert_int_equal(cluster_time(), true_time(S / 10));
}

static void one_wrong_clock_of_three_is_never_followed(void **state)
{
    (void)state;
    const int64_t errors_ns[] = {YEAR, -YEAR, 3 * S, -3 * S};
    for (unsigned i = 0; i < 8; i++) {
        begin(3, 0);
        *(i < 4 ? &own_error_ns : &peers[0].wall_error_ns) = errors_ns[i % 4];
        run(10 * STEP_AFTER_NS);
        assert_int_equal(cluster_time(), true_time(0));
        peers[1].answers = false;
        run(10 * STEP_AFTER_NS);
        assert_int_equal(cluster_time(), true_time(0));
        assert_int_equal(stepped_ns, 0);
    }
}

static void a_step_is_followed_only_when_it_lasts(void **state)
{
    (void)state;
    for (uint32_t members = 1; members <= 3; members += 2) {
        begin(members, 0);
        run(STEP_AFTER_NS + S);
        for (unsigned i = 0; i < 3; i++) { /* short ones do not add up */
            own_error_ns = peers[0].wall_error_ns = YEAR;
            run(STEP_AFTER_NS - S);
            assert_int_equal(cluster_time(), true_time(0));
            own_error_ns = peers[0].wall_error_ns = 0;
            run(S);
        }
        own_error_ns = peers[0].wall_error_ns = -DAY;
        run(STEP_AFTER_NS + S);
        assert_int_equal(cluster_time(), true_time(-DAY));
        assert_int_equal(stepped_ns, -DAY);
    }
}

static void a_forward_step_ages_nothing(void **state)
{
    (void)state;
    begin(1, 0);
    run(2 * STEP_AFTER_NS);
    uint64_t before_ns = cluster_time();
    own_error_ns = YEAR;
    run(2 * STEP_AFTER_NS);
    assert_int_equal(age(before_ns), 2 * STEP_AFTER_NS);
    uint64_t after_ns = cluster_time();
    run(10 * S);
    assert_int_equal(age(after_ns), 10 * S);

    own_error_ns = 0; /* the step is taken back: timestamps age again */
    run(2 * STEP_AFTER_NS);
    uint64_t back_ns = cluster_time();
    run(10 * S);
    assert_int_equal(age(back_ns), 10 * S);
}

static void a_joining_node_learns_of_a_step(void **state)
{
    (void)state;
    begin(3, 0);
    peers[0].confirmed = true;
    peers[0].step_to_ns = true_time(-10 * S);
    peers[0].step_sum_ns = YEAR;
    run(S);
    assert_int_equal(age(true_time(-YEAR - 100 * S)), 100 * S);
}

static void a_single_node_distrusts_its_downtime_at_first(void **state)
{
    (void)state;
    begin(1, EPOCH_NS);
    own_error_ns = YEAR;
    run(TICK_NS + 5 * S);
    assert_int_equal(age(EPOCH_NS), 5 * S);
    run(STEP_AFTER_NS);
    assert_true(age(EPOCH_NS) > YEAR);
}

static void a_joining_node_takes_confirmed_time(void **state)
{
    (void)state;
    begin(3, 0); /* its clock is wrong, and one peer is down */
    own_error_ns = -YEAR;
    peers[0].confirmed = true;
    peers[1].answers = false;
    run(TICK_NS);
    assert_int_equal(cluster_time(), true_time(0));

    begin(3, 0); /* all wall clocks have just jumped */
    own_error_ns = peers[0].wall_error_ns = peers[1].wall_error_ns = YEAR;
    peers[0].confirmed = true;
    run(S);
    assert_int_equal(cluster_time(), true_time(0));
    peers[0].time_error_ns = YEAR; /* the peer has waited long enough */
    run(TICK_NS);
    assert_int_equal(cluster_time(), true_time(YEAR));
}

static void two_that_disagree_take_the_earliest_plausible_clock(void **state)
{
    (void)state;
    for (int64_t error_ns = -YEAR; error_ns <= YEAR; error_ns += 2 * YEAR) {
        begin(3, EPOCH_NS - DAY);
        own_error_ns = error_ns;
        peers[1].answers = false;
        run(S);
        assert_int_equal(subject.state, LEAT_CLOCK_UNSET);
        run(2 * S);
        assert_int_equal(subject.state, LEAT_CLOCK_PROVISIONAL);
        assert_int_equal(cluster_time(), error_ns > 0 ? doubtful_time(0) : true_time(0));
        peers[1].answers = true;
        run(TICK_NS);
        assert_int_equal(subject.state, LEAT_CLOCK_CONFIRMED);
    }
}

static void peers_that_never_reply_block_nothing_for_long(void **state)
{
    (void)state;
    begin(3, 0);
    peers[0].answers = peers[1].answers = false;
    run(9 * S);
    assert_int_equal(cluster_time(), 0);
    run(2 * S);
    assert_int_equal(cluster_time(), true_time(0));
}

static void a_slow_reply_is_no_sample(void **state)
{
    (void)state;
    begin(3, 0);
    const struct leat_clock_reading reading = {.wall_ns = true_time(0)};
    leat_cluster_clock_hear(&subject, 0, S / 4, S, &reading);
    leat_cluster_clock_update(&subject, S, true_time(0), reach);
    assert_int_equal(subject.state, LEAT_CLOCK_UNSET);
}

static void a_single_node_follows_a_correction_of_its_start(void **state)
{
    (void)state;
    begin(1, EPOCH_NS - DAY);
    own_error_ns = YEAR;
    run(S);
    own_error_ns = 0;
    run(TICK_NS);
    assert_int_equal(cluster_time(), doubtful_time(0));
    assert_in_range(age(EPOCH_NS - DAY), S, S + LEAT_CLOCK_DOUBT_BITS);
    run(STEP_AFTER_NS);
    assert_int_equal(cluster_time(), true_time(0));

    begin(1, EPOCH_NS - DAY); /* the logs refute the start */
    own_error_ns = -YEAR;
    run(S);
    own_error_ns = 0;
    run(TICK_NS);
    assert_int_equal(cluster_time(), true_time(0));
    assert_int_equal(age(true_time(-YEAR - S)), S);
}

static void a_brief_jump_after_a_right_start_leaves_no_trace(void **state)
{
    (void)state;
    const int64_t errors_ns[] = {YEAR, -YEAR, -DAY};
    const int64_t followed_ns[] = {0, 0, -DAY};
    for (unsigned i = 0; i < 3; i++) {
        begin(1, EPOCH_NS - 2 * DAY);
        run(S);
        own_error_ns = errors_ns[i];
        run(2 * S);
        assert_int_equal(cluster_time(),
                         errors_ns[i] == -YEAR ? true_time(0) : doubtful_time(followed_ns[i]));
        own_error_ns = 0;
        run(TICK_NS);
        assert_int_equal(cluster_time(), true_time(0));
        assert_int_equal(age(EPOCH_NS - 2 * DAY), 3 * S);
    }
}

static void a_guess_is_doubtful_until_it_is_confirmed_or_refuted(void **state)
{
    (void)state;
    begin(3, EPOCH_NS - 2 * DAY);
    peers[0].wall_error_ns = -DAY;
    peers[1].answers = false;
    run(3 * S);
    assert_int_equal(cluster_time(), doubtful_time(-DAY));
    assert_true(leat_stamp_is_doubtful(cluster_time()));
    subject.floor_ns = EPOCH_NS - S; /* a log has caught up */
    run(TICK_NS);
    assert_int_equal(cluster_time(), doubtful_time(0));
    peers[1].answers = true;
    run(TICK_NS);
    assert_int_equal(cluster_time(), true_time(0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_node_uses_its_own_wall_clock),
        cmocka_unit_test(one_wrong_clock_of_three_is_never_followed),
        cmocka_unit_test(a_step_is_followed_only_when_it_lasts),
        cmocka_unit_test(a_forward_step_ages_nothing),
        cmocka_unit_test(a_joining_node_learns_of_a_step),
        cmocka_unit_test(a_single_node_distrusts_its_downtime_at_first),
        cmocka_unit_test(a_joining_node_takes_confirmed_time),
        cmocka_unit_test(two_that_disagree_take_the_earliest_plausible_clock),
        cmocka_unit_test(peers_that_never_reply_block_nothing_for_long),
        cmocka_unit_test(a_slow_reply_is_no_sample),
        cmocka_unit_test(a_single_node_follows_a_correction_of_its_start),
        cmocka_unit_test(a_brief_jump_after_a_right_start_leaves_no_trace),
        cmocka_unit_test(a_guess_is_doubtful_until_it_is_confirmed_or_refuted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
