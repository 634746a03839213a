/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends for which nobody waits, across a restart of the node and at the client's end. Clients
 * whose node is down.
 */
#include <poll.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "appends.h"
#include "leat/async.h"

static void go_down(struct fake_node *node)
{
    fake_node_go_down(node);
    memset(node->clients, 0, sizeof(node->clients));
}

/* Its first append is stored, and it has never polled. */
static struct leat_client *publisher(struct fake_node *node)
{
    struct leat_client *client = fake_attach(node, 0, 0);
    start_append(client, "first", LEAT_ACK_DURABLE, 30 * SECOND);
    WAIT_UNTIL(atomic_load(&node->record_count) == 1);
    return client;
}

static void test_a_start_reconnects(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = publisher(node);
    unsigned count = 1;
    go_down(node);
    fake_node_come_up(node);
    for (; count < 300 && atomic_load(&node->record_count) == 1; count++) {
        start_append(client, "later", LEAT_ACK_DURABLE, 30 * SECOND);
        usleep(10000);
    }
    WAIT_UNTIL(atomic_load(&node->record_count) == count);
    leat_detach(client);
}

static void test_detach_reconnects(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = publisher(node);
    go_down(node);
    start_append(client, "last", LEAT_ACK_DURABLE, 30 * SECOND);
    fake_node_come_up(node);
    leat_detach(client);
    WAIT_UNTIL(atomic_load(&node->record_count) == 2);
}

static long sleeps_of_a_wait(struct leat_client *client)
{
    struct leat_result result;
    struct rusage before, after;
    getrusage(RUSAGE_THREAD, &before);
    (void)leat_wait(client, &result, 1, 100 * FAKE_MS);
    getrusage(RUSAGE_THREAD, &after);
    return after.ru_nvcsw - before.ru_nvcsw;
}

static void test_a_wait_for_a_dead_node_sleeps(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, 0, 0);
    struct leat_call *call;
    go_down(node);
    WAIT_UNTIL(leat_poll(client, NULL, 0) == 0 && leat_state(client, LEAT_STATE_OPENING));
    long plain = sleeps_of_a_wait(client);
    (void)leat_nonblocking(client);
    int rc = leat_log_end_start(client, 1, LEAT_ACK_DURABLE, 30 * SECOND, &call);
    long with_call = sleeps_of_a_wait(client);
    fake_node_come_up(node);
    assert_int_equal(rc, LEAT_OK);
    assert_in_range(plain, 0, 50);
    assert_in_range(with_call, 0, 50);
    leat_detach(client);
}

static bool is_quiet(struct leat_client *client)
{
    struct pollfd look = {.fd = leat_poll_fd(client), .events = POLLIN};
    return leat_poll(client, NULL, 0) == 0 && poll(&look, 1, 30) == 0;
}

static void test_a_child_does_not_keep_the_descriptor_readable(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, 0, 0);
    int pipes[2];
    char byte;
    WAIT_UNTIL(is_quiet(client));
    assert_int_equal(pipe(pipes), 0);
    pid_t child = fork();
    if (child == 0) {
        close(pipes[1]);
        _exit(read(pipes[0], &byte, 1) != 0);
    }
    atomic_store(&node->close_with, LEAT_ECLOSED);
    WAIT_UNTIL(is_quiet(client) && atomic_load(&node->attaches) == 2);
    close(pipes[0]);
    close(pipes[1]);
    assert_int_equal(waitpid(child, NULL, 0), child);
    leat_detach(client);
}

static void test_close_delivers_across_a_restart(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = publisher(node);
    go_down(node);
    start_append(client, "last", LEAT_ACK_DURABLE, 30 * SECOND);
    unsigned while_down = leat_state(client, LEAT_STATE_NODE_UP | LEAT_STATE_BUSY);
    fake_node_come_up(node);
    assert_int_equal(while_down, LEAT_STATE_BUSY);
    assert_int_equal(leat_state(client, LEAT_STATE_NODE_UP), LEAT_STATE_NODE_UP);
    assert_int_equal(leat_close(client, 30 * SECOND, NULL, 0), 0);
    assert_int_equal(atomic_load(&node->record_count), 2);
}

static void test_close_reports_what_is_left(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = publisher(node);
    struct leat_result failures[3] = {0};
    assert_int_equal(leat_flush(client, 30 * SECOND), LEAT_OK);
    assert_true(leat_nonblocking(client) >= 0);
    atomic_store(&node->hold, true);
    start_append(client, "late", LEAT_ACK_DURABLE, 1);
    start_append(client, "held", LEAT_ACK_DURABLE, 30 * SECOND);
    start_append(client, "held", LEAT_ACK_DURABLE, 30 * SECOND);
    assert_int_equal(leat_close(client, FAKE_MS, failures, 2), 3);
    assert_int_equal(failures[0].error, LEAT_EDEADLINE);
    assert_int_equal(failures[1].error, LEAT_ECLOSED);
    assert_int_equal(failures[2].sequence, 0);
}

static void test_a_failed_attach_is_explained(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client;
    char why[256];
    struct leat_options options = {.socket = node->config.socket,
                                   .attach_timeout_ns = FAKE_MS,
                                   .explanation = why,
                                   .explanation_bytes = sizeof(why)};
    go_down(node);
    int rc = leat_attach(&options, &client);
    fake_node_come_up(node);
    assert_int_equal(rc, LEAT_ENONODE);
    assert_non_null(strstr(why, node->config.socket));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(test_a_start_reconnects),
        WITH_NODE(test_detach_reconnects),
        WITH_NODE(test_a_wait_for_a_dead_node_sleeps),
        WITH_NODE(test_a_child_does_not_keep_the_descriptor_readable),
        WITH_NODE(test_close_delivers_across_a_restart),
        WITH_NODE(test_close_reports_what_is_left),
        WITH_NODE(test_a_failed_attach_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
