/* SPDX-License-Identifier: Apache-2.0
 *
 * The linger: what it holds, in which order the node gets it, and everything that ends it.
 */
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "appends.h"
#include "client_private.h"
#include "leat/bulk.h"

#define HOUR  (3600 * SECOND)
#define BRIEF (20 * FAKE_MS)

static const char filler[FAKE_ENTRY_BYTES];

static struct leat_client *attach(struct fake_node *node, uint64_t linger_ns, uint32_t window)
{
    struct leat_client *client;
    struct leat_log_info info;
    const struct leat_options options = {.socket = node->config.socket,
                                         .ring_bytes = LEAT_RING_BYTES_MIN,
                                         .in_flight_max = window,
                                         .linger_ns = linger_ns};
    assert_int_equal(leat_attach(&options, &client), LEAT_OK);
    for (uint32_t log = 1; log <= 2; log++)
        assert_int_equal(leat_log_info(client, log, &info), LEAT_OK);
    return client;
}

static int offer(struct leat_client *client, uint32_t log, size_t length, uint64_t timeout_ns)
{
    const struct leat_message message = {.key = "", .value = filler, .value_length = length};
    return leat_message_start(client, log, &message, LEAT_ACK_DURABLE, timeout_ns, 0, NULL);
}

/* To the logs 1 and 2 in turn. */
static void scatter(struct leat_client *client, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(offer(client, 1 + i % 2, 8, UINT64_MAX), LEAT_OK);
}

static bool holds(const struct leat_client *client)
{
    return client->rings.shared->tail.value != client->rings.tail;
}

static void assert_seen_in_order(struct fake_node *node, unsigned count)
{
    uint64_t last[3] = {0};
    WAIT_UNTIL(atomic_load(&node->seen_count) == count);
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(node->seen[i].sequence, ++last[node->seen[i].log_id]);
}

static void finish(struct fake_node *node, struct leat_client *client, unsigned count)
{
    assert_int_equal(leat_close(client, 10 * SECOND, NULL, 0), 0);
    assert_seen_in_order(node, count);
}

static void test_it_is_off_by_default(void **state)
{
    struct leat_client *client = attach(*state, 0, 0);
    scatter(client, 2);
    assert_false(holds(client));
    finish(*state, client, 2);
}

static void test_half_a_window_arrives_as_one_run_for_each_log(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node, HOUR, 128);
    struct leat_result result;
    scatter(client, 62);
    assert_int_equal(leat_wait(client, &result, 1, FAKE_MS), LEAT_EDEADLINE);
    assert_int_equal(client->rings.shared->tail.value, 0);
    scatter(client, 66);
    assert_seen_in_order(node, 128);
    for (unsigned i = 0; i < 64; i++)
        assert_int_equal(node->seen[64 + i].log_id, 1 + i / 32);
    finish(node, client, 128);
}

static void test_other_appends_and_flushes_end_it(void **state)
{
    struct leat_client *client = attach(*state, HOUR, 0);
    const struct leat_message message = {.key = ""};
    const struct leat_flat flat = {.size = sizeof(flat), .bytes = sizeof(flat), .log = 1};
    struct leat_result result;
    size_t used;
#define ENDS(call) (scatter(client, 6), assert_true(holds(client) && (call) >= 0 && !holds(client)))
    ENDS(leat_flush(client, 10 * SECOND));
    ENDS(leat_bulk_append(client, NULL, 0, LEAT_ACK_DURABLE, 0, &used));
    ENDS(leat_bulk_append(client, &flat, sizeof(flat), LEAT_ACK_DURABLE, HOUR, &used));
    ENDS(leat_append_start(client, 1, "", 0, LEAT_ACK_DURABLE, HOUR, 0, NULL));
    ENDS(leat_message_append(client, 1, &message, LEAT_ACK_DURABLE, HOUR, &result));
    ENDS(offer(client, 1, LEAT_RING_BYTES_MIN / LINGER_RING_SHARE, HOUR));
    ENDS(client_parts_reserve(client, 2, 256));
    ENDS(leat_batch_begin(client, 1, 1, 8));
    assert_int_equal(offer(client, 1, 8, HOUR), LEAT_EINVAL);
    leat_batch_abort(client);
    scatter(client, 6);
    finish(*state, client, 9 * 6 + 4);
}

static void test_a_bulk_append_holds_only_its_messages(void **state)
{
    struct leat_client *client = attach(*state, HOUR, 0);
    struct leat_flat flats[4];
    size_t used;
    for (unsigned i = 0; i < 4; i++)
        flats[i] = (struct leat_flat){.size = sizeof(*flats),
                                      .bytes = sizeof(*flats),
                                      .log = 1,
                                      .flags = i % 2 ? LEAT_FLAT_KEY : 0};
    assert_int_equal(leat_bulk_append(client, flats, sizeof(flats), LEAT_ACK_DURABLE, HOUR, &used),
                     4);
    assert_seen_in_order(*state, 3);
    assert_true(holds(client));
    finish(*state, client, 4);
}

static void test_a_detach_ends_it_but_not_in_a_child(void **state)
{
    struct leat_client *client = attach(*state, HOUR, 0);
    scatter(client, 6);
    pid_t child = fork();
    if (child == 0) {
        leat_detach(client);
        _exit(0);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_true(holds(client));
    leat_detach(client);
    assert_seen_in_order(*state, 6);
}

static void test_its_time_ends_a_wait_and_wakes_the_descriptor(void **state)
{
    struct leat_client *client = attach(*state, BRIEF, 0);
    scatter(client, 1);
    assert_int_equal(next_result(client).error, LEAT_OK);
    struct pollfd look = {.fd = leat_poll_fd(client), .events = POLLIN};
    scatter(client, 1);
    while (leat_in_flight(client) > 0) {
        assert_int_equal(poll(&look, 1, 10000), 1);
        (void)leat_poll(client, NULL, 0);
    }
    finish(*state, client, 2);
}

static void test_later_messages_only_shorten_it(void **state)
{
    struct leat_client *client = attach(*state, HOUR, 0);
    scatter(client, 1);
    uint64_t due_ns = client->linger.due_ns;
    scatter(client, 2);
    assert_int_equal(client->linger.due_ns, due_ns);
    assert_int_equal(offer(client, 1, 8, HOUR), LEAT_OK);
    assert_true(client->linger.due_ns <= client_now_ns() + HOUR / 2);
    finish(*state, client, 4);
}

static void test_held_messages_survive_a_restart(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node, HOUR, 0);
    scatter(client, 6);
    fake_node_go_down(node);
    memset(node->clients, 0, sizeof(node->clients));
    scatter(client, 6);
    fake_node_come_up(node);
    WAIT_UNTIL(leat_poll(client, NULL, 0) == 0 && leat_in_flight(client) == 0);
    scatter(client, 6);
    finish(node, client, 18);
}

static bool is_accepted(struct leat_client *client, uint32_t log, size_t length)
{
    struct leat_result result;
    while (leat_poll(client, &result, 1) == 1)
        assert_int_equal(result.error, LEAT_OK);
    return offer(client, log, length, UINT64_MAX) == LEAT_OK;
}

static void test_a_full_ring_never_waits_for_it(void **state)
{
    struct leat_client *client = attach(*state, HOUR, 0);
    for (uint32_t i = 0; i < 5000; i++) {
        uint32_t mixed = leat_key_partition(&i, sizeof(i), UINT32_MAX);
        WAIT_UNTIL(is_accepted(client, 1 + (mixed >> 30), mixed % (i % 16 ? 200 : 9000)));
    }
    finish(*state, client, 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(test_it_is_off_by_default),
        WITH_NODE(test_half_a_window_arrives_as_one_run_for_each_log),
        WITH_NODE(test_other_appends_and_flushes_end_it),
        WITH_NODE(test_a_bulk_append_holds_only_its_messages),
        WITH_NODE(test_a_detach_ends_it_but_not_in_a_child),
        WITH_NODE(test_its_time_ends_a_wait_and_wakes_the_descriptor),
        WITH_NODE(test_later_messages_only_shorten_it),
        WITH_NODE(test_held_messages_survive_a_restart),
        WITH_NODE(test_a_full_ring_never_waits_for_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
