/* SPDX-License-Identifier: Apache-2.0
 *
 * For how long bulk data keeps the credit that live traffic has earned it (LK11).
 */
#include "../unit_test.h"
#include "transport.h"

#define DATAGRAM_BYTES 1000u
#define HEARTBEAT_NS   UINT64_C(1000000)

static const struct leat_config config = {.heartbeat_ns = HEARTBEAT_NS};
static struct node_env env = {.config = &config};
static struct peer_table peers = {.env = &env};

/* Sends 40 live datagrams after a long round trip. Returns how many bulk ones may follow. */
static unsigned bulk_of_next_round(void)
{
    static struct leat_link layer = {.config.datagram_bytes = DATAGRAM_BYTES};
    const struct node_link link = {.layer = &layer};
    unsigned count = 0;
    env.now_ns += 30 * HEARTBEAT_NS;
    peers.transport.live.bytes += UINT64_C(40) * DATAGRAM_BYTES;
    peers.transport.live.sent_ns = env.now_ns;
    for (; count < 1000 && !transport_bulk_yields(&peers, &link); count++)
        transport_charge_bulk(&peers, DATAGRAM_BYTES);
    return count;
}

static void a_transfer_outruns_the_log_but_begins_without_a_burst(void **state)
{
    (void)state;
    peers.transport.port = &peers.transport.own_port;
    peers.transport.port->workers[0] = &peers.transport.live;
    env.now_ns = 10000 * HEARTBEAT_NS;
    assert_int_equal(bulk_of_next_round(), 1);
    assert_int_equal(bulk_of_next_round(), 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transfer_outruns_the_log_but_begins_without_a_burst),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
