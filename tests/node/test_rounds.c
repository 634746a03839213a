/* SPDX-License-Identifier: Apache-2.0
 *
 * A leader answers only what it knows. Some answers need a quorum round that began after the
 * question. This test is the quorum.
 */
#include "../unit_test.h"
#include "clients.h"
#include "worker.h"

static struct node_worker worker;
static struct node_log the_log;
static uint64_t answered_round;

__typeof__(leat_core_round_is_answered) __wrap_leat_core_round_is_answered;
bool __wrap_leat_core_round_is_answered(const struct leat_core *core, uint64_t round)
{
    (void)core;
    return round <= answered_round;
}

static int lead(void **state)
{
    (void)state;
    worker_join_parts(&worker);
    log_bind(&the_log, &worker.logs);
    the_log.active = true;
    the_log.core.role = LEAT_LEADER;
    the_log.core.transfer_to = LEAT_CORE_NOBODY;
    the_log.core.term_end = the_log.core.commit_d = the_log.chain.position = 800;
    return 0;
}

static void quorum_answers(void)
{
    answered_round = the_log.core.round;
    tail_lead(&worker.requests, &the_log);
}

static const struct node_command *ask_for_the_tail(uint64_t request)
{
    static struct node_command commands[4];
    struct node_command *question = &commands[request];
    assert_int_equal(tail_begin(&worker.requests, &the_log, question), NODE_COMMAND_LATER);
    const struct leat_wire_tail asked = {.request = question->wait.request};
    tail_take(&the_log, 0, &(struct leat_wire_view){.body = &asked});
    tail_lead(&worker.requests, &the_log);
    return question;
}

/* Trap 10: another leader may have committed more between the round and the question. */
static void a_tail_query_waits_for_a_later_round(void **state)
{
    (void)state;
    const struct node_command *first = ask_for_the_tail(1);
    const struct node_command *second = ask_for_the_tail(2);
    assert_false(first->is_answered);
    quorum_answers();
    assert_true(first->is_answered);
    assert_false(second->is_answered);
    quorum_answers();
    assert_true(second->is_answered);
}

static void a_tail_query_waits_for_the_own_term(void **state)
{
    (void)state;
    the_log.core.term_end += 80;
    const struct node_command *question = ask_for_the_tail(3);
    quorum_answers();
    assert_false(question->is_answered);
    the_log.core.commit_d = the_log.core.term_end;
    tail_lead(&worker.requests, &the_log);
    quorum_answers();
    assert_int_equal(question->target_pos, the_log.core.term_end);
}

static enum append_verdict append_after_a_gap(const struct leat_uuid *client)
{
    const struct node_append append = {.sequence = 2};
    struct leat_session_row row;
    int error;
    return session_append(&worker.clients, &the_log, client, &append, 0, true, &row, &error);
}

/* W8 */
static void a_gap_in_a_session_is_reported_after_a_round(void **state)
{
    (void)state;
    static struct leat_sessions sessions = {.count = 1, .rows = {{.session = 1, .client = {{7}}}}};
    for (unsigned i = 0; i < LEAT_SESSION_SLOTS; i++)
        sessions.slots[i] = 1; /* wherever the client's hash points */
    the_log.tail.sessions = &sessions;
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(append_after_a_gap(&sessions.rows[0].client), APPEND_WAIT);
    quorum_answers();
    assert_int_equal(append_after_a_gap(&sessions.rows[0].client), APPEND_GAP);
}

/* K1 */
static void no_append_is_judged_before_the_cluster_time_is_known(void **state)
{
    (void)state;
    uint64_t round = the_log.core.round;
    worker.env.clock_is_pending = true;
    assert_int_equal(append_after_a_gap(&the_log.tail.sessions->rows[0].client), APPEND_WAIT);
    assert_int_equal(the_log.core.round, round);
}

/* KF1: a session keeps only its last result, and an older owned batch may have been refused. */
static void the_retry_of_an_older_owned_batch_gets_no_success(void **state)
{
    (void)state;
    const struct leat_session_row row = {.last_sequence = 2};
    struct node_append append = {.kind = LEAT_RING_BATCH, .sequence = 1};
    assert_int_equal(log_recorded_error(&the_log, &row, &append), LEAT_EUNKNOWN);
    append.traits = LEAT_RING_OWNED;
    assert_int_equal(log_recorded_error(&the_log, &row, &append), LEAT_ECLOSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_tail_query_waits_for_a_later_round),
        cmocka_unit_test(a_tail_query_waits_for_the_own_term),
        cmocka_unit_test(a_gap_in_a_session_is_reported_after_a_round),
        cmocka_unit_test(no_append_is_judged_before_the_cluster_time_is_known),
        cmocka_unit_test(the_retry_of_an_older_owned_batch_gets_no_success),
    };
    return cmocka_run_group_tests(tests, lead, NULL);
}
