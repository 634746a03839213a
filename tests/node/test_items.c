/* SPDX-License-Identifier: Apache-2.0
 *
 * Which messages share a LOGS message, and when it leaves (node/peer/items.c). This test is the
 * port.
 */
#include "../unit_test.h"
#include "peers.h"

#define PEER           1u
#define DATAGRAM_BYTES 1472u
#define INCARNATION    77u

static struct {
    struct leat_config config;
    struct node_env env;
    struct peer_table peers;
    uint32_t datagram_bytes;
    unsigned sent, last_worker;
    uint32_t last_bytes;
    _Alignas(8) uint8_t last[DATAGRAM_BYTES];
} rig;

static const uint8_t frames[2048] = {1, 2, 3, 4, 5, 6, 7, 8, 9};

void peers_header(struct peer_table *peers, unsigned peer, unsigned kind,
                  struct leat_wire_header *header)
{
    (void)peers, (void)peer;
    *header = (struct leat_wire_header){.kind = (uint16_t)kind};
}

unsigned peers_worker_of(const struct node_peer *peer, uint32_t log_id)
{
    return node_worker_of(log_id, peer->worker_count);
}

uint32_t path_datagram_bytes(struct peer_table *peers, unsigned index)
{
    (void)peers, (void)index;
    return rig.datagram_bytes;
}

int peers_transmit(struct peer_table *peers, unsigned peer, unsigned to_worker,
                   struct leat_wire_header *header, const void *payload, uint32_t arena,
                   uint64_t payload_pos)
{
    (void)peers, (void)payload_pos;
    assert_int_equal(peer, PEER);
    assert_int_equal(arena, LEAT_PORT_NO_ARENA);
    assert_int_equal(header->kind, LEAT_WIRE_LOGS);
    assert_int_equal(header->version, LEAT_WIRE_VERSION_RELAY);
    assert_true(sizeof(*header) + header->body_bytes + header->payload_bytes <= rig.datagram_bytes);
    memcpy(rig.last, payload, header->payload_bytes);
    rig.last_bytes = header->payload_bytes;
    rig.last_worker = to_worker;
    rig.sent++;
    return 0;
}

static int setup(void **state)
{
    (void)state;
    rig.sent = 0;
    rig.config.heartbeat_ns = 1000;
    rig.env.config = &rig.config;
    rig.env.now_ns = 2000;
    rig.peers.env = &rig.env;
    rig.datagram_bytes = DATAGRAM_BYTES;
    rig.peers.collects_items = true;
    rig.peers.all[PEER].worker_count = 1;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    items_flush(&rig.peers);
    return 0;
}

static struct leat_message append_of(uint32_t bytes)
{
    return (struct leat_message){.kind = LEAT_MESSAGE_APPEND,
                                 .flags = LEAT_MESSAGE_LAZY,
                                 .term = 3,
                                 .from_name = 4,
                                 .to_name = 5,
                                 .to_incarnation = INCARNATION,
                                 .begin_pos = 4096,
                                 .end_pos = 4096 + bytes,
                                 .commit_r = 24,
                                 .commit_d = 16,
                                 .round = 6};
}

static struct leat_message acknowledgement(void)
{
    struct leat_message message = append_of(0);
    message.kind = LEAT_MESSAGE_APPEND_ACK;
    message.flags = LEAT_MESSAGE_AMNESIAC;
    message.begin_pos = message.end_pos = 0;
    message.memory_pos = 800;
    message.durable_pos = 400;
    return message;
}

static bool add(uint32_t log_id, struct leat_message message)
{
    return items_add(&rig.peers, PEER, log_id, log_id + 100, &message, frames);
}

static void expect_item(uint32_t *at, uint32_t log_id, struct leat_message wanted)
{
    const struct leat_wire_item *item = leat_wire_item_at(rig.last, *at);
    struct leat_message message = {.to_incarnation = INCARNATION};
    leat_wire_item_expand(item, &message);
    assert_int_equal(item->log_id, log_id);
    assert_int_equal(item->log_generation, log_id + 100);
    assert_memory_equal(&message, &wanted, sizeof(message));
    assert_memory_equal(item + 1, frames, item->payload_bytes);
    *at += leat_wire_item_extent(item);
}

static void items_give_the_same_messages_back(void **state)
{
    (void)state;
    uint32_t at = 0;
    assert_true(add(2, append_of(112)) && add(3, acknowledgement()) && add(4, append_of(0)));
    assert_int_equal(rig.sent, 0);
    items_flush(&rig.peers);
    assert_int_equal(rig.sent, 1);
    assert_false(rig.peers.collects_items);
    expect_item(&at, 2, append_of(112));
    expect_item(&at, 3, acknowledgement());
    expect_item(&at, 4, append_of(0));
    assert_int_equal(at, rig.last_bytes);
}

static void sixty_four_acknowledgements_take_four_datagrams(void **state)
{
    (void)state;
    for (uint32_t log_id = 2; log_id < 66; log_id++)
        assert_true(add(log_id, acknowledgement()));
    items_flush(&rig.peers);
    assert_int_equal(rig.sent, 4);
}

static void a_logs_other_message_does_not_overtake_its_item(void **state)
{
    struct leat_message asks = append_of(8), vote = {.kind = LEAT_MESSAGE_VOTE_REQUEST};
    (void)state;
    asks.request = 1;
    assert_true(add(2, append_of(8)));
    assert_false(add(3, vote));
    assert_int_equal(rig.sent, 0);
    assert_false(add(2, asks));
    assert_int_equal(rig.sent, 1);
    assert_true(add(2, append_of(8)));
    assert_false(add(2, append_of(sizeof(frames))));
    assert_int_equal(rig.sent, 2);
}

static void a_message_has_one_worker_and_one_incarnation(void **state)
{
    struct leat_message newer = acknowledgement();
    (void)state;
    newer.to_incarnation++;
    rig.peers.all[PEER].worker_count = 2;
    assert_true(add(2, acknowledgement()) && add(3, acknowledgement()));
    assert_int_equal(rig.sent, 1);
    assert_int_equal(rig.last_worker, 0);
    assert_true(add(5, newer));
    assert_int_equal(rig.sent, 2);
    assert_int_equal(rig.last_worker, 1);
}

static void a_short_path_takes_what_fits(void **state)
{
    (void)state;
    rig.datagram_bytes = 548;
    assert_true(add(2, append_of(384)));
    assert_false(add(3, append_of(392)));
    assert_int_equal(rig.sent, 1);
    items_flush(&rig.peers);
    assert_int_equal(rig.sent, 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(items_give_the_same_messages_back),
        TEST(sixty_four_acknowledgements_take_four_datagrams),
        TEST(a_logs_other_message_does_not_overtake_its_item),
        TEST(a_message_has_one_worker_and_one_incarnation),
        TEST(a_short_path_takes_what_fits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
