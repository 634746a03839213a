/* SPDX-License-Identifier: Apache-2.0
 *
 * The receive path (node/receive.c) hands each item of a LOGS message to its log's core unchanged.
 * This test is the port and the core.
 */
#include "../unit_test.h"
#include "worker.h"

#define SELF        1u
#define SENDER      2u
#define INCARNATION 77u
#define ITEMS       3u

static struct node_worker worker;
static struct node_log logs[ITEMS];
static struct leat_message stepped[ITEMS]; /* by log */
static _Alignas(LEAT_WIRE_ALIGN) struct {
    struct leat_wire_header header;
    struct leat_wire_logs body;
    struct leat_wire_item items[ITEMS];
} datagram;

__typeof__(leat_port_receive) __wrap_leat_port_receive;
unsigned __wrap_leat_port_receive(struct leat_port *port, uint64_t now_ns,
                                  struct leat_packet *packets, unsigned max)
{
    (void)port, (void)now_ns, (void)max;
    packets[0] = (struct leat_packet){.data = (void *)&datagram, .length_bytes = sizeof(datagram)};
    return 1;
}

__typeof__(leat_port_release) __wrap_leat_port_release;
void __wrap_leat_port_release(struct leat_port *port, const struct leat_packet *packets,
                              unsigned count)
{
    (void)port, (void)packets, (void)count;
}

__typeof__(worker_log) __wrap_worker_log;
struct node_log *__wrap_worker_log(const struct log_table *table, uint32_t log_id)
{
    (void)table;
    return &logs[log_id];
}

__typeof__(leat_core_step) __wrap_leat_core_step;
void __wrap_leat_core_step(struct leat_core *core, const struct leat_core_input *input)
{
    for (unsigned i = 0; i < ITEMS; i++) {
        if (core == &logs[i].core)
            stepped[i] = *input->message;
    }
}

static void receive_datagram(void)
{
    static const struct leat_config config = {.node_id = SELF};
    struct node_peer *peer = &worker.peers.all[0];
    worker_join_parts(&worker);
    worker.env.config = &config;
    peer->node_id = SENDER;
    peer->worker_count = 1;
    peer->links[0].known = true;
    peer->links[0].incarnation = INCARNATION;
    datagram.header = (struct leat_wire_header){.version = LEAT_WIRE_VERSION_RELAY,
                                                .kind = LEAT_WIRE_LOGS,
                                                .from_node = SENDER,
                                                .to_node = SELF,
                                                .from_incarnation = INCARNATION,
                                                .number = 1,
                                                .body_bytes = sizeof(datagram.body),
                                                .payload_bytes = sizeof(datagram.items),
                                                .worker_count = 1};
    leat_wire_seal(&datagram.header, &datagram.body, datagram.items);
    assert_int_equal(pass_receive(&worker), 1);
}

/* W5: the leader must learn that a follower is amnesiac, and for which of its logs. */
static void each_acknowledgement_keeps_its_own_flags(void **state)
{
    (void)state;
    static const uint8_t flags[ITEMS] = {LEAT_MESSAGE_AMNESIAC, 0, LEAT_MESSAGE_DAMAGED};
    for (unsigned i = 0; i < ITEMS; i++) {
        struct leat_message sent = {
            .kind = LEAT_MESSAGE_APPEND_ACK, .flags = flags[i], .term = 3 + i, .memory_pos = 800};
        leat_wire_item_fill(&sent, i, 0, &datagram.items[i]);
        logs[i].active = true;
    }
    receive_datagram();
    for (unsigned i = 0; i < ITEMS; i++) {
        assert_int_equal(stepped[i].term, 3 + i);
        assert_int_equal(stepped[i].flags, flags[i]);
        assert_int_equal(stepped[i].memory_pos, 800);
        assert_int_equal(stepped[i].from_incarnation, INCARNATION);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_acknowledgement_keeps_its_own_flags)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
