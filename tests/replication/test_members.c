/* SPDX-License-Identifier: Apache-2.0
 *
 * One core under changing configurations. The test plays the other replicas and the disk. The core
 * is member 0, and its log is 1,000 committed bytes of term 1.
 */
/* after the others */

#include "../unit_test.h"
#include "replication/core.h"

#define MS  1000000ull
#define END 1000u

static struct leat_core core;
static struct leat_core_effects effects;
static uint64_t now_ns;

static void step(struct leat_core_input input)
{
    input.now_ns = now_ns;
    leat_core_step(&core, &input);
}

static void poll(void)
{
    leat_core_poll(&core, now_ns, &effects);
}

static void persist_vote(void)
{
    step((struct leat_core_input){.kind = LEAT_INPUT_VOTE_PERSISTED,
                                  .sequence = core.vote_next_seq});
}

static void hear(struct leat_message message, const struct leat_run *runs)
{
    message.from_incarnation = message.to_incarnation = 1;
    step((struct leat_core_input){.kind = LEAT_INPUT_MESSAGE, .message = &message, .runs = runs});
}

static void configure(uint64_t voters, uint64_t old_voters, uint64_t learners)
{
    const struct leat_core_members members = {
        .voters = voters,
        .old_voters = old_voters,
        .learners = learners,
        .voter_count = (uint8_t)__builtin_popcountll(voters),
        .old_count = (uint8_t)__builtin_popcountll(old_voters),
        .learner_count = (uint8_t)__builtin_popcountll(learners),
        .reconfigured = true,
        .end_pos = END};
    leat_core_set_members(&core, &members);
}

static int set_up(void **state)
{
    static const struct leat_run run = {.term = 1};
    const struct leat_core_config config = {.member_count = 3,
                                            .accepts_replicated = true,
                                            .election_min_ns = 100 * MS,
                                            .election_max_ns = 200 * MS,
                                            .retransmit_ns = 5 * MS,
                                            .window_bytes = 1 << 20};
    const struct leat_core_boot boot = {.now_ns = 1000 * MS,
                                        .incarnation = 1,
                                        .vote_term = 1,
                                        .voted_for = LEAT_CORE_NOBODY,
                                        .runs = &run,
                                        .run_count = 1,
                                        .memory_pos = END,
                                        .durable_pos = END,
                                        .commit_d = END};
    (void)state;
    now_ns = boot.now_ns;
    leat_core_init(&core, &config, &boot);
    return 0;
}

static void grant(uint64_t members, uint8_t flags)
{
    bool pre = core.role == LEAT_PRE_CANDIDATE;
    const struct leat_message reply = {
        .kind = LEAT_MESSAGE_VOTE_REPLY,
        .term = core.term + pre,
        .request = core.request,
        .flags = (uint8_t)(flags | LEAT_MESSAGE_GRANTED | (pre ? LEAT_MESSAGE_PRE : 0))};
    while (members != 0) {
        struct leat_message one = reply;
        one.from = leat_member_take(&members);
        hear(one, NULL);
    }
}

static void time_out(void)
{
    now_ns += 200 * MS;
    poll();
}

/* Its TERM frame ends at END + 80, and is on its own disk. */
static void lead(uint64_t granters)
{
    time_out();
    grant(granters, 0);
    persist_vote();
    grant(granters, 0);
    assert_int_equal(core.role, LEAT_LEADER);
    step((struct leat_core_input){.kind = LEAT_INPUT_RUN, .position = END, .term = core.term});
    step((struct leat_core_input){.kind = LEAT_INPUT_APPENDED, .position = END + 80});
    poll();
    step((struct leat_core_input){.kind = LEAT_INPUT_PERSISTED, .sequence = effects.write_seq});
}

static void acknowledge(uint8_t from, uint32_t name)
{
    hear((struct leat_message){.kind = LEAT_MESSAGE_APPEND_ACK,
                               .from = from,
                               .from_name = name,
                               .term = core.term,
                               .memory_pos = END + 80,
                               .durable_pos = END + 80},
         NULL);
    poll();
}

static bool votes_for(uint8_t from, uint32_t term, uint32_t last_term, uint64_t end_pos)
{
    hear((struct leat_message){.kind = LEAT_MESSAGE_VOTE_REQUEST,
                               .from = from,
                               .term = term,
                               .last_term = last_term,
                               .memory_pos = end_pos,
                               .flags = LEAT_MESSAGE_TRANSFER},
         NULL);
    persist_vote();
    poll();
    for (uint32_t i = 0; i < effects.message_count; i++) {
        if (effects.messages[i].kind == LEAT_MESSAGE_VOTE_REPLY)
            return effects.messages[i].flags & LEAT_MESSAGE_GRANTED;
    }
    return false;
}

static void a_joint_configuration_needs_both_halves(void **state)
{
    (void)state;
    configure(1 | 1ull << 62 | 1ull << 63, 0x7, 0);
    time_out();
    grant(0x6, 0);
    assert_int_equal(core.role, LEAT_PRE_CANDIDATE);
    lead(0x2 | 1ull << 63);
    acknowledge(62, 0);
    acknowledge(63, 0);
    assert_int_equal(core.commit_r, END);
    acknowledge(2, 0);
    assert_int_equal(core.commit_d, END + 80);
}

static void learners_guests_and_other_names_do_not_count(void **state)
{
    (void)state;
    configure(0x7, 0, 0x8);
    lead(0x2);
    acknowledge(3, 0);
    acknowledge(9, LEAT_NAME_MIRROR);
    acknowledge(1, 5);
    assert_int_equal(core.guests, 1 << 9);
    assert_int_equal(core.commit_r, END);
    assert_false(leat_core_may_reconfigure(&core));
    acknowledge(1, 0);
    assert_true(leat_core_may_reconfigure(&core));
}

static void a_voters_cache_is_served_and_never_counted(void **state)
{
    (void)state;
    lead(0x2);
    acknowledge(1, LEAT_NAME_MIRROR);
    assert_true(core.peers[1].matched);
    assert_int_equal(core.commit_r, END);
    assert_int_equal(leat_core_best_voter(&core, UINT64_MAX), -1);
    step((struct leat_core_input){.kind = LEAT_INPUT_TRANSFER, .peer = 1});
    assert_true(leat_core_may_append(&core));
    acknowledge(1, 0);
    assert_int_equal(core.commit_d, END + 80);
    assert_true(core.is_trio);
}

static void hear_leader(void)
{
    step((struct leat_core_input){
        .kind = LEAT_INPUT_HEARTBEAT, .peer = 1, .term = 1, .incarnation = 1});
    poll();
}

/* The reply was made when the leader's log was shorter than the replica's is now. */
static void a_late_reply_to_the_other_copy_is_dropped(void **state)
{
    static const struct leat_run run = {.term = 1};
    static struct leat_core replica;
    (void)state;
    replica = core;
    hear_leader();
    const struct leat_message late = {.kind = LEAT_MESSAGE_RECONCILE_REPLY,
                                      .from = 1,
                                      .term = 1,
                                      .request = core.reconcile_request,
                                      .end_pos = END - 8,
                                      .run_count = 1};
    leat_core_hand_over(&core, &replica, now_ns);
    core = replica;
    hear_leader();
    hear(late, &run);
    assert_false(core.reconciled || core.diverged);
    assert_int_equal(core.memory_pos, END);
}

static void one_intact_vote_of_two_elects(void **state)
{
    (void)state;
    configure(0x3, 0, 0);
    time_out();
    grant(0x2, LEAT_MESSAGE_AMNESIAC);
    assert_int_equal(core.role, LEAT_CANDIDATE);
}

static void a_dropped_voter_of_log_0_is_kept_until_it_knows(void **state)
{
    (void)state;
    core.config.is_catalogue = true;
    lead(0x2);
    configure(0x3, 0, 0);
    now_ns += 60000 * MS;
    acknowledge(1, 0);
    poll();
    assert_int_equal(core.guests, 1 << 2);
    acknowledge(2, LEAT_NAME_MIRROR);
    now_ns += 60000 * MS;
    acknowledge(1, 0);
    poll();
    assert_int_equal(core.role, LEAT_LEADER);
    assert_int_equal(core.guests, 0);
}

static void a_removed_leader_hands_over_once(void **state)
{
    (void)state;
    lead(0x2);
    configure(0x6, 0, 0);
    acknowledge(1, 0);
    assert_int_equal(core.commit_d, END); /* it does not count itself */
    acknowledge(2, 0);
    poll();
    assert_int_equal(core.transfer_to, 1);
    time_out();
    assert_int_equal(core.role, LEAT_FOLLOWER);
    time_out();
    assert_int_equal(core.role, LEAT_FOLLOWER); /* it holds nothing that is not committed */
}

static void a_reused_index_does_not_inherit_a_vote(void **state)
{
    (void)state;
    assert_true(votes_for(1, 2, 1, END));
    leat_core_forget_member(&core, 1);
    configure(0x7, 0, 0);
    assert_false(votes_for(1, 2, 1, END));
}

static void a_name_is_used_once_it_is_durable(void **state)
{
    (void)state;
    leat_core_rename(&core, 4);
    poll();
    assert_true(effects.vote);
    assert_int_equal(core.name, LEAT_NAME_FOUNDER);
    persist_vote();
    assert_int_equal(core.name, 4);
    assert_false(votes_for(1, 2, 1, END));
}

static void an_install_waits_for_its_floor(void **state)
{
    static const struct leat_run runs[] = {{.term = 1}, {.first_pos = 5000, .term = 2}};
    (void)state;
    step((struct leat_core_input){
        .kind = LEAT_INPUT_HEARTBEAT, .peer = 1, .term = 2, .incarnation = 1});
    poll();
    const struct leat_message reply = {.kind = LEAT_MESSAGE_RECONCILE_REPLY,
                                       .from = 1,
                                       .term = 2,
                                       .last_term = 1,
                                       .request = core.reconcile_request,
                                       .begin_pos = 4096,
                                       .end_pos = 9000,
                                       .commit_r = 8000,
                                       .commit_d = 8000,
                                       .run_count = 2};
    hear(reply, runs);
    poll();
    assert_true(effects.vote && !effects.cut);
    persist_vote();
    hear(reply, runs);
    poll();
    assert_true(effects.reset);
    assert_false(votes_for(2, 3, 2, 7000));
    assert_true(votes_for(2, 4, 2, 8000));
}

static void a_forced_log_elects_only_the_chosen_copy(void **state)
{
    const struct leat_core_members members = {
        .voters = 0x7, .voter_count = 3, .chosen = 2, .chosen_term = 5};
    (void)state;
    leat_core_set_members(&core, &members);
    time_out();
    assert_int_equal(core.role, LEAT_FOLLOWER);
    assert_false(votes_for(1, 5, 4, 9000));
    assert_true(votes_for(2, 6, 1, END - 8));
    assert_true(votes_for(1, 7, 6, END));
}

/* MB5: the candidate's configuration may be newer, and make it a voter. */
static void a_learner_votes(void **state)
{
    set_up(state);
    configure(0x6, 0, 0x1);
    assert_true(votes_for(1, 2, 1, END));
}

/* Trap 8 */
static void a_grant_of_an_earlier_term_does_not_count(void **state)
{
    set_up(state);
    time_out();
    grant(0x2, 0);
    poll();
    persist_vote();
    hear((struct leat_message){.kind = LEAT_MESSAGE_VOTE_REPLY,
                               .flags = LEAT_MESSAGE_GRANTED,
                               .from = 1,
                               .term = core.term - 1,
                               .request = core.request - 1},
         NULL);
    assert_int_equal(core.role, LEAT_CANDIDATE);
    grant(0x2, 0);
    assert_int_equal(core.role, LEAT_LEADER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_joint_configuration_needs_both_halves, set_up),
        cmocka_unit_test_setup(learners_guests_and_other_names_do_not_count, set_up),
        cmocka_unit_test_setup(a_dropped_voter_of_log_0_is_kept_until_it_knows, set_up),
        cmocka_unit_test_setup(a_voters_cache_is_served_and_never_counted, set_up),
        cmocka_unit_test_setup(a_late_reply_to_the_other_copy_is_dropped, set_up),
        cmocka_unit_test_setup(one_intact_vote_of_two_elects, set_up),
        cmocka_unit_test_setup(a_removed_leader_hands_over_once, set_up),
        cmocka_unit_test_setup(a_reused_index_does_not_inherit_a_vote, set_up),
        cmocka_unit_test_setup(a_name_is_used_once_it_is_durable, set_up),
        cmocka_unit_test_setup(an_install_waits_for_its_floor, set_up),
        cmocka_unit_test_setup(a_forced_log_elects_only_the_chosen_copy, set_up),
        cmocka_unit_test(a_learner_votes),
        cmocka_unit_test(a_grant_of_an_earlier_term_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
