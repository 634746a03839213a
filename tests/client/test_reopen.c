/* SPDX-License-Identifier: Apache-2.0
 *
 * Tests that look into the client, most of them across a second attach. A node creates its copy of
 * a log only for a client that opens the log. So a client that attaches again must open a log
 * before any record for it enters the new ring.
 */
#include <poll.h>

#include "appends.h"
#include "client_private.h"

static void restart(struct fake_node *node)
{
    fake_node_go_down(node);
    atomic_store(&node->opened, 0);
    fake_node_come_up(node);
}

static void await_second_attach(struct leat_client *client)
{
    WAIT_UNTIL(leat_poll(client, NULL, 0) >= 0 && client->attach_count == 2);
}

static void an_unanswered_append_opens_its_log(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, 0, 0);
    atomic_store(&node->deaf, true);
    start_append(client, "a", LEAT_ACK_DURABLE, 30 * SECOND);
    restart(node);
    await_second_attach(client);
    assert_int_equal(atomic_load(&node->opened), 1);
    atomic_store(&node->deaf, false);
    leat_detach(client);
}

/* W8 */
static void a_node_without_room_for_the_log_ends_the_session(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, 0, 0);
    const int refusals[] = {LEAT_ENOSPACE, LEAT_EBUDGET};
    for (unsigned i = 0; i < 2; i++) {
        struct leat_result result;
        atomic_store(&node->deaf, true);
        start_append(client, "a", LEAT_ACK_DURABLE, 30 * SECOND);
        atomic_store(&node->open_refusal, refusals[i]);
        restart(node);
        assert_int_equal(next_result(client).error, LEAT_ENOSPACE);
        atomic_store(&node->open_refusal, LEAT_OK);
        atomic_store(&node->deaf, false);
        assert_int_equal(leat_append(client, 1, "b", 1, LEAT_ACK_DURABLE, 30 * SECOND, &result),
                         LEAT_OK);
        assert_int_equal(result.sequence, 1);
        assert_int_equal(atomic_load(&node->record_count), i + 1);
    }
    leat_detach(client);
}

static void an_open_claim_opens_its_log(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, 0, 0);
    void *bytes;
    assert_int_equal(leat_claim(client, 1, 10, &bytes), LEAT_OK);
    restart(node);
    await_second_attach(client);
    assert_int_equal(leat_publish(client, LEAT_ACK_DURABLE, 30 * SECOND, 0, NULL), LEAT_OK);
    assert_int_equal(atomic_load(&node->opened), 1);
    leat_detach(client);
}

static void a_commit_that_attaches_opens_its_logs(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, 0, 0);
    assert_int_equal(leat_txn_begin(client), LEAT_OK);
    assert_int_equal(leat_txn_add(client, 1, "a", 1), LEAT_OK);
    assert_int_equal(leat_txn_add(client, 2, "b", 1), LEAT_OK);
    restart(node);
    atomic_store(&node->deaf, true);
    client->driven_ns = 0; /* the program has not polled for long */
    assert_int_equal(leat_txn_commit_start(client, 30 * SECOND, 0), LEAT_OK);
    await_second_attach(client);
    assert_int_equal(atomic_load(&node->opened), 2);
    leat_detach(client);
}

/* C4: a completion of a former ring may name a sequence whose place another append has now. */
static void an_ended_sequence_names_no_append(void **state)
{
    struct leat_client *client = fake_attach(*state, 0, 0);
    uint64_t sequence = start_append(client, "a", LEAT_ACK_DURABLE, 30 * SECOND);
    const struct client_log *log = client_log_find(client, 1);
    assert_non_null(client_append_find(client, log, sequence));
    assert_null(client_append_find(client, log, sequence - 1));
    leat_detach(client);
}

/* U3 */
static void a_node_that_has_ended_proves_no_restore(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, 0, 0);
    restart(node);
    WAIT_UNTIL((client_drive(client, client_now_ns()), client->state == CLIENT_MAPPED));
    struct pollfd answer = {.fd = client->socket, .events = POLLIN};
    WAIT_UNTIL(poll(&answer, 1, 0) == 1);
    restart(node);
    client->has_used_cache = true;
    client->node_recovery++; /* which the answer's lineage lacks */
    client_drive(client, client_now_ns());
    assert_int_equal(client->state, CLIENT_DOWN);
    leat_detach(client);
}

static int wait_until_its_key(void *argument)
{
    const struct client_task *task = argument;
    client_task_wait((struct client_wait){.until_ns = task->key, .descriptor = -1});
    return LEAT_OK;
}

/* NB2 */
static void a_waiting_task_sets_the_timer(void **state)
{
    struct leat_client *client = fake_attach(*state, 0, 0);
    uint64_t due_ns = client_now_ns() + 30 * SECOND;
    assert_true(leat_nonblocking(client) >= 0);
    WAIT_UNTIL(leat_poll(client, NULL, 0) >= 0 && client->tasks.remind_ns == UINT64_MAX);
    assert_int_equal(client_task_attempt(client, due_ns, wait_until_its_key), LEAT_EAGAIN);
    assert_in_range(client->wake_timer_ns, 1, due_ns);
    leat_detach(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(an_ended_sequence_names_no_append),
        WITH_NODE(an_unanswered_append_opens_its_log),
        WITH_NODE(a_node_without_room_for_the_log_ends_the_session),
        WITH_NODE(an_open_claim_opens_its_log),
        WITH_NODE(a_commit_that_attaches_opens_its_logs),
        WITH_NODE(a_node_that_has_ended_proves_no_restore),
        WITH_NODE(a_waiting_task_sets_the_timer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
