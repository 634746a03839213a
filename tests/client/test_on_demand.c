/* SPDX-License-Identifier: Apache-2.0
 *
 * A ring on demand: when it takes and gives back its extension, and what happens without memory.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "appends.h"
#include "client_private.h"

#define RING_BYTES (1u << 20)

static atomic_bool memory_is_out, only_pretends;
static atomic_uint allocations;
static uint8_t payload[FAKE_ENTRY_BYTES];
static unsigned started;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_fallocate64(int descriptor, int mode, off_t offset, off_t bytes);
int __wrap_fallocate64(int descriptor, int mode, off_t offset, off_t bytes);
int __wrap_fallocate64(int descriptor, int mode, off_t offset, off_t bytes)
{
    allocations++;
    if (only_pretends)
        return 0;
    if (!memory_is_out)
        return __real_fallocate64(descriptor, mode, offset, bytes);
    errno = ENOSPC;
    return -1;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static struct leat_client *attach(struct fake_node *node)
{
    struct leat_log_info info;
    struct leat_client *client = fake_attach(node, RING_BYTES | LEAT_RING_ON_DEMAND, 0);
    assert_int_equal(leat_log_info(client, 1, &info), LEAT_OK);
    memory_is_out = false;
    allocations = started = 0;
    return client;
}

/* Of the node and the client together. */
static unsigned extension_mappings(void)
{
    char line[512];
    unsigned count = 0;
    FILE *maps = fopen("/proc/self/maps", "re");
    assert_non_null(maps);
    while (fgets(line, sizeof(line), maps))
        count += strstr(line, "memfd:leat-extension") != NULL;
    assert_int_equal(fclose(maps), 0);
    return count;
}

static int offer(struct leat_client *client, size_t length)
{
    payload[0] = (uint8_t)started;
    int rc = leat_append_start(client, 1, payload, length, LEAT_ACK_DURABLE, UINT64_MAX, 0, NULL);
    started += rc == LEAT_OK;
    return rc;
}

static void settle(struct leat_client *client)
{
    while (leat_in_flight(client) > 0 || client->first != client->next)
        assert_int_equal(next_result(client).error, LEAT_OK);
    WAIT_UNTIL(client_load(&client->rings.answers->head.value) == client->rings.tail);
}

/* More than the resident part holds. */
static void burst(struct fake_node *node, struct leat_client *client)
{
    node->hold = true;
    for (unsigned i = 0; i < 600; i++)
        assert_int_equal(offer(client, 1000), LEAT_OK);
    assert_int_equal(client->rings.extension.state, EXTENSION_USED);
}

static void review(struct leat_client *client)
{
    client_extension_review(client, client_now_ns());
}

static void finish(struct fake_node *node, struct leat_client *client)
{
    node->hold = false;
    assert_int_equal(leat_close(client, 10 * SECOND, NULL, 0), 0);
    assert_int_equal(node->record_count, started);
    for (unsigned i = 0; i < started; i++)
        assert_int_equal((uint8_t)node->recorded_bytes[i + 1], (uint8_t)i);
    WAIT_UNTIL(extension_mappings() == 0);
}

static void test_single_appends_never_extend_it(void **state)
{
    struct leat_client *client = attach(*state);
    for (unsigned i = 0; i < 400; i++) {
        assert_int_equal(offer(client, 1 + i * 7919 % (i % 4 ? 999 : FAKE_ENTRY_BYTES)), LEAT_OK);
        settle(client);
    }
    assert_true(client->rings.tail > 10ull * RING_BYTES);
    assert_int_equal(allocations, 0);
    finish(*state, client);
}

static void test_it_holds_as_much_as_a_whole_ring(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node);
    node->hold = true;
    while (offer(client, 1024 - LEAT_RING_ALIGN) == LEAT_OK)
        continue;
    assert_int_equal(started, RING_BYTES / 1024);
    assert_int_equal(allocations, 2); /* one extension, filled before and after its seal */
    finish(node, client);
}

static void test_it_is_given_back_from_every_place(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node);
    void *room;
    for (unsigned round = 0; round < 8; round++) {
        burst(node, client);
        review(client);
        review(client);
        node->hold = false;
        settle(client);
        for (unsigned i = 0; i < 2 * round; i++) {
            assert_int_equal(offer(client, FAKE_ENTRY_BYTES), LEAT_OK);
            settle(client);
        }
        assert_int_equal(leat_claim(client, 1, 8, &room), LEAT_OK);
        review(client);
        review(client);
        assert_int_equal(extension_mappings(), 2);
        leat_claim_abort(client);
        settle(client);
        review(client);
        settle(client);
        if (client->rings.extension.state == EXTENSION_LEAVING)
            review(client);
        assert_int_equal(extension_mappings(), 0);
    }
    finish(node, client);
}

static void test_it_stays_until_the_node_has_passed_it(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node);
    burst(node, client);
    node->hold = false;
    settle(client);
    fake_node_go_down(node); /* nobody reads the SKIP */
    review(client);
    review(client);
    assert_int_equal(client->rings.extension.state, EXTENSION_LEAVING);
    assert_int_equal(extension_mappings(), 1);
    fake_node_come_up(node);
    finish(node, client);
}

static void test_its_appends_survive_a_restart(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node);
    burst(node, client);
    fake_node_go_down(node);
    node->hold = false;
    fake_node_come_up(node);
    settle(client);
    assert_int_equal(client->attach_count, 2);
    finish(node, client);
}

static void test_without_memory_it_goes_on_in_the_resident_part(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node);
    memory_is_out = node->hold = true;
    while (offer(client, 1000) == LEAT_OK)
        continue;
    assert_int_equal(started, EXTENSION_RECORDS_END / leat_ring_extent(1000));
    assert_int_equal(offer(client, 1000), LEAT_EAGAIN);
    node->hold = false;
    settle(client);
    assert_int_equal(offer(client, 1000), LEAT_OK);
    settle(client);
    assert_int_equal(client_parts_reserve(client, 1, RING_BYTES / 2), LEAT_ENOMEM);
    memory_is_out = false;
    WAIT_UNTIL(client_parts_reserve(client, 1, RING_BYTES / 2) == LEAT_OK);
    finish(node, client);
}

static int step(struct leat_client *client, uint64_t which, int *ret_descriptor)
{
    struct client_reply reply;
    struct leat_control_request request = client_request(LEAT_CONTROL_EXTENSION, 0);
    request.position = which;
    int rc = client_ask(client, &request, &reply);
    if (rc == LEAT_OK && ret_descriptor)
        *ret_descriptor = reply.descriptors[0];
    return rc;
}

static void test_the_node_can_always_read_the_whole_ring(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = attach(node);
    const uint8_t *last = node->clients[0].rings->records + RING_BYTES - 1;
    int file = -1;
    assert_int_equal(*last, 0);
    assert_int_equal(step(client, LEAT_EXTENSION_USE, NULL), LEAT_EINVAL);
    assert_int_equal(step(client, LEAT_EXTENSION_RELEASE + 1, NULL), LEAT_EINVAL);
    assert_int_equal(step(client, LEAT_EXTENSION_CREATE, &file), LEAT_OK);
    assert_int_equal(pwrite(file, "x", 1, RING_BYTES - LEAT_RING_RESIDENT_BYTES - 1), 1);
    assert_int_equal(step(client, LEAT_EXTENSION_USE, NULL), LEAT_OK);
    assert_int_equal(ftruncate(file, 0), -1);
    assert_int_equal(fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 4096), -1);
    assert_int_equal(*last, 'x');
    assert_int_equal(step(client, LEAT_EXTENSION_RELEASE, NULL), LEAT_OK);
    assert_int_equal(*last, 0);
    close(file);
    finish(node, client);
}

/* Each extension takes 256 MiB, but only its size is set. */
static void test_extensions_that_are_kept_count_against_the_limit(void **state)
{
    struct leat_client *client = fake_attach(*state, LEAT_RING_BYTES_MAX | LEAT_RING_ON_DEMAND, 0);
    int files[32] = {-1}, rc;
    unsigned count = 0;
    only_pretends = true;
    while ((rc = step(client, LEAT_EXTENSION_CREATE, &files[count])) == LEAT_OK)
        assert_true(++count < 32);
    assert_int_equal(rc, LEAT_EQUOTA);
    assert_int_equal(count, 16);
    close(files[0]);
    assert_int_equal(step(client, LEAT_EXTENSION_CREATE, &files[0]), LEAT_OK);
    only_pretends = false;
    while (count > 0)
        close(files[--count]);
    leat_detach(client);
}

static void test_whole_rings_have_no_extension(void **state)
{
    struct fake_node *node = *state;
    struct leat_client *client = fake_attach(node, LEAT_RING_BYTES_MIN | LEAT_RING_ON_DEMAND, 0);
    assert_int_equal(step(client, LEAT_EXTENSION_CREATE, NULL), LEAT_EINVAL);
    leat_detach(client);
    const struct leat_options lingers = {
        .socket = node->config.socket, .ring_bytes = LEAT_RING_ON_DEMAND, .linger_ns = 1};
    assert_int_equal(leat_attach(&lingers, &client), LEAT_EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_NODE(test_single_appends_never_extend_it),
        WITH_NODE(test_it_holds_as_much_as_a_whole_ring),
        WITH_NODE(test_it_is_given_back_from_every_place),
        WITH_NODE(test_it_stays_until_the_node_has_passed_it),
        WITH_NODE(test_its_appends_survive_a_restart),
        WITH_NODE(test_without_memory_it_goes_on_in_the_resident_part),
        WITH_NODE(test_the_node_can_always_read_the_whole_ring),
        WITH_NODE(test_extensions_that_are_kept_count_against_the_limit),
        WITH_NODE(test_whole_rings_have_no_extension),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
