/* SPDX-License-Identifier: Apache-2.0
 *
 * One core by itself: elections that need an uncertain replica (U1), and a leader that contradicts
 * committed data (U2).
 */
/* after the others */

#include "../unit_test.h"
#include "replication/core.h"

#define ELECTION_NS 150000000ull
#define YEAR_NS     (365ull * 86400 * 1000000000)
#define INCARNATION 10u
#define TERM        3u
#define COMMIT_POS  600u
#define END_POS     1000u

static struct leat_core core;
static struct leat_core_effects effects;
static uint64_t now_ns;
static unsigned notices;

static void boot(uint8_t member_count, bool uncertain)
{
    static const struct leat_run runs[] = {{.first_pos = 0, .term = 0},
                                           {.first_pos = 200, .term = TERM}};
    const struct leat_core_config config = {.member_count = member_count,
                                            .election_min_ns = ELECTION_NS,
                                            .election_max_ns = 2 * ELECTION_NS,
                                            .retransmit_ns = 20000000,
                                            .window_bytes = 1u << 20};
    now_ns = 1000000000;
    notices = 0;
    const struct leat_core_boot found = {.now_ns = now_ns,
                                         .incarnation = INCARNATION,
                                         .vote_term = TERM,
                                         .voted_for = LEAT_CORE_NOBODY,
                                         .uncertain = uncertain,
                                         .runs = runs,
                                         .run_count = 2,
                                         .memory_pos = END_POS,
                                         .durable_pos = END_POS,
                                         .commit_d = COMMIT_POS};
    leat_core_init(&core, &config, &found);
}

static void poll_after(uint64_t ns)
{
    now_ns += ns;
    leat_core_poll(&core, now_ns, &effects);
    notices |= effects.notices;
    struct leat_core_input voted = {
        .kind = LEAT_INPUT_VOTE_PERSISTED, .now_ns = now_ns, .sequence = effects.vote_seq};
    if (effects.vote)
        leat_core_step(&core, &voted);
}

static void receive(struct leat_message message, const struct leat_run *runs)
{
    message.from_incarnation = 1;
    message.to_incarnation = INCARNATION;
    struct leat_core_input input = {
        .kind = LEAT_INPUT_MESSAGE, .now_ns = now_ns, .message = &message, .runs = runs};
    leat_core_step(&core, &input);
    poll_after(0);
}

static void answer(uint8_t from, unsigned flags)
{
    bool pre = core.role == LEAT_PRE_CANDIDATE;
    receive((struct leat_message){.kind = LEAT_MESSAGE_VOTE_REPLY,
                                  .from = from,
                                  .flags = (uint8_t)(flags | (pre ? LEAT_MESSAGE_PRE : 0)),
                                  .term = core.term + (pre && (flags & LEAT_MESSAGE_GRANTED)),
                                  .request = core.request},
            NULL);
}

#define DENIES    0u
#define GRANTS    LEAT_MESSAGE_GRANTED
#define UNCERTAIN (LEAT_MESSAGE_GRANTED | LEAT_MESSAGE_DAMAGED)

/* One pre-vote and, if that passes, one vote. Members 1 to `count` answer; the others are absent.
 */
static bool wins(const unsigned *answers, uint8_t count)
{
    poll_after(2 * ELECTION_NS);
    for (enum leat_role role = LEAT_PRE_CANDIDATE; role <= LEAT_CANDIDATE; role++) {
        for (uint8_t i = 0; i < count && core.role == role; i++)
            answer(i + 1, answers[i]);
    }
    return core.role == LEAT_LEADER;
}

static void an_uncertain_majority_waits_without_a_limit(void **state)
{
    (void)state;
    for (unsigned own = 0; own < 2; own++) {
        const unsigned answers[] = {own ? GRANTS : UNCERTAIN};
        boot(3, own);
        assert_false(wins(answers, 1));
        assert_int_equal(notices, LEAT_NOTICE_WAITING);
        notices = 0;
        for (uint64_t pause_ns = 1; pause_ns < YEAR_NS; pause_ns += pause_ns / 8 + 1) {
            now_ns += pause_ns;
            assert_false(wins(answers, 1));
        }
        assert_int_equal(core.term, TERM);
        assert_int_equal(notices, 0);
    }
}

static void an_operator_ends_the_wait(void **state)
{
    (void)state;
    boot(3, true);
    assert_false(wins((const unsigned[]){GRANTS}, 1));
    leat_core_step(&core,
                   &(struct leat_core_input){.kind = LEAT_INPUT_DAMAGE_ACCEPT, .now_ns = now_ns});
    assert_true(wins((const unsigned[]){GRANTS}, 1));
    assert_true(notices & LEAT_NOTICE_CERTAIN);
    assert_int_equal(core.counters.uncertainty_accepted, 1);
}

/* Member 1 answers under the name 0. Only a learner's answer may count under another name. */
static void a_learner_under_its_former_name_is_not_awaited(void **state)
{
    struct leat_core_members members = {
        .voters = 1, .voter_count = 1, .learners = 2, .learner_count = 1, .names = {[1] = 7}};
    (void)state;
    boot(1, true);
    leat_core_set_members(&core, &members);
    assert_false(wins(NULL, 0));
    assert_true(wins((const unsigned[]){DENIES}, 1));

    members = (struct leat_core_members){.voters = 7, .voter_count = 3, .names = {[2] = 7}};
    boot(3, true);
    leat_core_set_members(&core, &members);
    assert_false(wins((const unsigned[]){GRANTS, DENIES}, 2));
}

static void a_request_for_another_name_is_refused(void **state)
{
    (void)state;
    boot(3, false);
    receive((struct leat_message){.kind = LEAT_MESSAGE_VOTE_REQUEST,
                                  .from = 1,
                                  .to_name = 7,
                                  .term = TERM + 5,
                                  .last_term = TERM + 4,
                                  .request = 9},
            NULL);
    assert_int_equal(effects.message_count, 1);
    assert_int_equal(effects.messages[0].kind, LEAT_MESSAGE_VOTE_REPLY);
    assert_int_equal(effects.messages[0].flags, 0);
    assert_int_equal(effects.messages[0].request, 9);
    assert_int_equal(core.term, TERM);
    assert_int_equal(core.voted_for, LEAT_CORE_NOBODY);
}

static void a_member_that_denies_does_not_end_the_wait(void **state)
{
    (void)state;
    boot(3, true);
    assert_false(wins((const unsigned[]){GRANTS, DENIES}, 2));
}

static void all_members_or_a_certain_majority_do_not_wait(void **state)
{
    (void)state;
    boot(3, true);
    assert_true(wins((const unsigned[]){UNCERTAIN, UNCERTAIN}, 2));
    boot(5, true);
    assert_true(wins((const unsigned[]){GRANTS, GRANTS, GRANTS}, 3));
    boot(1, true);
    assert_true(wins(NULL, 0));
}

static void reconcile(const struct leat_run *runs, uint32_t run_count, uint64_t end_pos)
{
    struct leat_message message = {.kind = LEAT_MESSAGE_APPEND, .from = 1, .term = TERM + 1};
    receive(message, NULL);
    message.kind = LEAT_MESSAGE_RECONCILE_REPLY;
    message.request = core.reconcile_request;
    message.run_count = run_count;
    message.end_pos = end_pos;
    receive(message, runs);
}

static void a_leader_ends_the_uncertainty(void **state)
{
    const struct leat_run runs[] = {{200, TERM, 0}, {END_POS, TERM + 1, 0}};
    struct leat_message append = {.kind = LEAT_MESSAGE_APPEND,
                                  .from = 1,
                                  .term = TERM + 1,
                                  .flags = LEAT_MESSAGE_CLEARS,
                                  .commit_r = END_POS + 80};
    (void)state;
    boot(3, true);
    reconcile(runs, 2, END_POS + 80);
    assert_true(effects.messages[0].flags & LEAT_MESSAGE_DAMAGED);
    receive(append, NULL);
    leat_core_step(&core, &(struct leat_core_input){.kind = LEAT_INPUT_VERIFIED,
                                                    .now_ns = now_ns,
                                                    .position = END_POS + 80});
    poll_after(0);
    assert_true(core.uncertain && effects.write); /* memory is not enough */
    leat_core_step(&core, &(struct leat_core_input){.kind = LEAT_INPUT_PERSISTED,
                                                    .now_ns = now_ns,
                                                    .sequence = effects.write_seq});
    poll_after(0);
    assert_false(core.uncertain);
    assert_int_equal(notices, LEAT_NOTICE_CERTAIN);
}

static void expect_diverged(void)
{
    assert_int_equal(notices, LEAT_NOTICE_DIVERGED);
    assert_int_equal(core.memory_pos, END_POS);
    assert_int_equal(core.counters.cuts + core.counters.resets, 0);
    receive((struct leat_message){.kind = LEAT_MESSAGE_APPEND, .from = 1, .term = TERM + 2}, NULL);
    assert_int_equal(effects.message_count, 0);
    receive(
        (struct leat_message){
            .kind = LEAT_MESSAGE_VOTE_REQUEST, .from = 2, .term = TERM + 5, .last_term = TERM + 4},
        NULL);
    assert_int_equal(core.voted_for, LEAT_CORE_NOBODY);
    poll_after(1000 * ELECTION_NS);
    assert_int_equal(core.role, LEAT_FOLLOWER);
}

static void a_leader_without_committed_data_is_not_followed(void **state)
{
    const struct leat_run runs[] = {{200, TERM, 0}, {COMMIT_POS - 8, TERM + 1, 0}};
    const struct leat_run short_runs[] = {{200, TERM, 0}, {300, TERM + 1, 0}};
    (void)state;
    boot(3, false);
    reconcile(runs, 2, 2 * (uint64_t)END_POS);
    expect_diverged();
    boot(3, false);
    reconcile(short_runs, 2, 380);
    expect_diverged();
}

static void uncommitted_data_and_unknown_terms_are_no_contradiction(void **state)
{
    const struct leat_run cases[][2] = {
        {{200, TERM, 0}, {COMMIT_POS, TERM + 1, 0}},
        {{400, 0, 0}, {END_POS, TERM + 1, 0}},
        {{COMMIT_POS + 8, TERM, 0}, {END_POS, TERM + 1, 0}},
    };
    (void)state;
    for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        boot(3, false);
        reconcile(cases[i], 2, END_POS + 80);
        assert_true(core.reconciled && !core.diverged);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_uncertain_majority_waits_without_a_limit),
        cmocka_unit_test(an_operator_ends_the_wait),
        cmocka_unit_test(a_learner_under_its_former_name_is_not_awaited),
        cmocka_unit_test(a_request_for_another_name_is_refused),
        cmocka_unit_test(a_member_that_denies_does_not_end_the_wait),
        cmocka_unit_test(all_members_or_a_certain_majority_do_not_wait),
        cmocka_unit_test(a_leader_ends_the_uncertainty),
        cmocka_unit_test(a_leader_without_committed_data_is_not_followed),
        cmocka_unit_test(uncommitted_data_and_unknown_terms_are_no_contradiction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
