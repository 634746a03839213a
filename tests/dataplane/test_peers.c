/* SPDX-License-Identifier: Apache-2.0
 *
 * Peers that come and go while a port is open, through port.h alone. Two nodes of two workers each
 * run on one thread. The process enters a network namespace of its own for af_packet and af_xdp;
 * without root those tests are skipped.
 */
#include <sched.h>

#include "../unit_test.h"
#include "base/system/descriptors.h"
#include "dataplane/clock.h"
#include "dataplane/port.h"
#include "dataplane/wire.h"
#include "leat/error.h"

#define WORKERS    2u
#define FIRST_PORT 7400u
#define WAIT_NS    20000000000u

struct heard {
    unsigned count, peer;
    struct leat_wire_header header;
    uint32_t ipv4;
    uint16_t udp_port;
};

struct node {
    uint32_t id;
    struct leat_port *ports[WORKERS];
    struct heard heard[WORKERS]; /* the newest datagram */
};

static enum leat_port_kind kind;
static bool has_veth;
static char directories[2][64]; /* one, under two names: the driver keeps a socket by its path */
static struct node a, b;
static uint64_t numbers;

static struct leat_port_peer address_of(const struct node *node)
{
    bool second = node == &b;
    if (kind == LEAT_PORT_UDP) /* an address of this process alone, and adjacent ports */
        return (struct leat_port_peer){.node_id = node->id,
                                       .ipv4 = 0x7f800000u + (uint32_t)getpid(),
                                       .udp_port_base = FIRST_PORT + second * WORKERS};
    return (struct leat_port_peer){
        .node_id = node->id, .ipv4 = 0x0a4d0001u + second, .udp_port_base = FIRST_PORT};
}

static void node_open(struct node *node, const struct node *other)
{
    char error[256];
    struct leat_port_config config = {.kind = kind,
                                      .node_id = node->id,
                                      .ipv4 = address_of(node).ipv4,
                                      .udp_port_base = address_of(node).udp_port_base,
                                      .worker_count = WORKERS,
                                      .mtu_bytes = 1500,
                                      .interface = node == &a ? "veth-a" : "veth-b",
                                      .memif_dir = directories[node == &b],
                                      .peer_count = kind == LEAT_PORT_MEMIF,
                                      .peers = {address_of(other)}};
    for (; config.worker < WORKERS; config.worker++) {
        if (leat_port_open(&config, &node->ports[config.worker], error, sizeof(error)) != 0)
            fail_msg("%s", error);
    }
}

static int set_up(void **state)
{
    kind = *(enum leat_port_kind *)*state;
    a = (struct node){.id = 1};
    b = (struct node){.id = 2};
    if (kind == LEAT_PORT_UDP || kind == LEAT_PORT_MEMIF || has_veth) {
        node_open(&a, &b);
        node_open(&b, &a);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 2 * WORKERS; a.ports[0] && i-- > 0;)
        leat_port_close((i >= WORKERS ? &b : &a)->ports[i % WORKERS]);
    return 0;
}

static void node_pass(struct node *node)
{
    for (unsigned worker = 0; worker < WORKERS; worker++) {
        struct leat_port *port = node->ports[worker];
        struct heard *heard = &node->heard[worker];
        struct leat_packet packets[LEAT_PORT_BURST_MAX];
        unsigned count =
            leat_port_receive(port, leat_clock_monotonic_ns(), packets, LEAT_PORT_BURST_MAX);
        for (unsigned i = 0; i < count; i++) {
            assert_int_equal(packets[i].length_bytes, sizeof(heard->header));
            memcpy(&heard->header, packets[i].data, sizeof(heard->header));
            heard->peer = packets[i].peer;
            heard->count++;
            if (heard->peer == LEAT_PORT_STRANGER)
                leat_port_source(port, &packets[i], &heard->ipv4, &heard->udp_port);
        }
        leat_port_release(port, packets, count);
        leat_port_flush(port);
    }
}

#define PASS_UNTIL(condition)                                                                      \
    for (uint64_t end_ns = leat_clock_monotonic_ns() + WAIT_NS; !(condition); sched_yield()) {     \
        if (leat_clock_monotonic_ns() > end_ns)                                                    \
            fail_msg("waited in vain for " #condition);                                            \
        node_pass(&a);                                                                             \
        node_pass(&b);                                                                             \
    }

static void set_peer(struct node *node, unsigned index, const struct leat_port_peer *peer)
{
    for (unsigned worker = 0; worker < WORKERS; worker++)
        assert_int_equal(leat_port_set_peer(node->ports[worker], index, peer), LEAT_OK);
}

static void know(struct node *node, unsigned index)
{
    struct leat_port_peer peer = address_of(node == &a ? &b : &a);
    set_peer(node, index, &peer);
    PASS_UNTIL(leat_port_peer_is_up(node->ports[0], index) &&
               leat_port_peer_is_up(node->ports[1], index));
}

/* From worker 1. */
static int send_one(struct node *from, unsigned index, unsigned worker, enum leat_wire_kind what)
{
    struct leat_wire_header header = {
        .magic = LEAT_WIRE_MAGIC, .kind = what, .from_node = from->id, .number = ++numbers};
    return leat_port_send(from->ports[1], index, worker, &header, sizeof(header), NULL, 0,
                          LEAT_PORT_NO_ARENA, 0);
}

/* A message to each worker of the other node arrives alone, from `peer`. */
static void expect_arrival(struct node *from, unsigned index, enum leat_wire_kind what,
                           unsigned peer)
{
    for (unsigned worker = 0; worker < WORKERS; worker++) {
        const struct heard *heard = &(from == &a ? &b : &a)->heard[worker];
        unsigned count = heard->count;
        assert_int_equal(send_one(from, index, worker, what), LEAT_OK);
        PASS_UNTIL(heard->header.number == numbers);
        assert_int_equal(heard->peer, peer);
        assert_int_equal(heard->count, count + 1);
    }
}

static uint64_t source_drops(const struct node *node)
{
    return leat_port_counters(node->ports[0])->rx_drop_source +
           leat_port_counters(node->ports[1])->rx_drop_source;
}

/* A message from b to a worker of a is dropped there. */
static void expect_drop(unsigned index, unsigned worker, enum leat_wire_kind what)
{
    uint64_t drops = source_drops(&a);
    unsigned count = a.heard[worker].count;
    assert_int_equal(send_one(&b, index, worker, what), LEAT_OK);
    PASS_UNTIL(source_drops(&a) > drops);
    assert_int_equal(a.heard[worker].count, count);
}

static void skip_without_ports(void)
{
    if (!a.ports[0])
        skip();
}

static void a_port_without_peers_gains_and_loses_one(void **state)
{
    (void)state;
    skip_without_ports();
    assert_false(leat_port_peer_is_up(a.ports[1], 62));
    assert_false(leat_port_is_full(a.ports[1], 62));
    assert_int_equal(send_one(&a, 62, 0, LEAT_WIRE_LOG), LEAT_EAGAIN);
    know(&a, 62);
    know(&b, 17);
    expect_arrival(&a, 62, LEAT_WIRE_LOG, 17);
    expect_arrival(&b, 17, LEAT_WIRE_LOG, 62);

    assert_int_equal(send_one(&a, 62, 0, LEAT_WIRE_LOG), LEAT_OK);
    know(&a, 62); /* the same peer again keeps its queue */
    PASS_UNTIL(b.heard[0].header.number == numbers);

    assert_int_equal(send_one(&a, 62, 0, LEAT_WIRE_LOG), LEAT_OK);
    set_peer(&a, 62, NULL);
    assert_int_equal(leat_port_counters(a.ports[1])->tx_drop_no_link, 2);
    assert_false(leat_port_peer_is_up(a.ports[1], 62));
    expect_drop(17, 1, LEAT_WIRE_LOG);
    know(&a, 3);
    expect_arrival(&a, 3, LEAT_WIRE_LOG, 17); /* and the dropped one does not come before it */
    expect_arrival(&b, 17, LEAT_WIRE_LOG, 3);
}

static void only_a_hello_of_a_stranger_is_admitted(void **state)
{
    (void)state;
    skip_without_ports();
    know(&b, 0);
    for (unsigned admitting = 0; admitting < WORKERS; admitting++) {
        const struct heard *heard = &a.heard[admitting];
        leat_port_admit_strangers(a.ports[admitting], true);
        leat_port_admit_strangers(a.ports[1 - admitting], false);
        expect_drop(0, admitting, LEAT_WIRE_LOG);
        expect_drop(0, 1 - admitting, LEAT_WIRE_HELLO);
        assert_int_equal(send_one(&b, 0, admitting, LEAT_WIRE_HELLO), LEAT_OK);
        PASS_UNTIL(heard->header.number == numbers);
        assert_int_equal(heard->peer, LEAT_PORT_STRANGER);
        assert_int_equal(heard->ipv4, address_of(&b).ipv4);
        assert_int_equal(heard->udp_port, address_of(&b).udp_port_base + 1);
    }
    know(&a, 9);
    expect_arrival(&b, 0, LEAT_WIRE_HELLO, 9);
}

static void a_replacement_may_have_the_address_of_the_old_node(void **state)
{
    (void)state;
    skip_without_ports();
    know(&a, 1);
    know(&b, 0);
    b.id = 4;
    expect_arrival(&b, 0, LEAT_WIRE_HELLO, 1); /* the node finds the id wrong */
    leat_port_admit_strangers(a.ports[0], true);
    leat_port_admit_strangers(a.ports[1], true);
    expect_arrival(&b, 0, LEAT_WIRE_HELLO, LEAT_PORT_STRANGER);
    know(&a, 2);
    expect_arrival(&b, 0, LEAT_WIRE_LOG, 2);
    b.id = 2;
    expect_arrival(&b, 0, LEAT_WIRE_LOG, 1);
}

static void every_index_can_be_used(void **state)
{
    (void)state;
    skip_without_ports();
    uint32_t descriptors = leat_descriptors_count();
    struct leat_port_peer absent = address_of(&b);
    know(&b, 0);
    for (unsigned index = 0; index < LEAT_PORT_PEERS_MAX; index++) {
        absent.node_id = 100 + index;
        absent.udp_port_base = (uint16_t)(FIRST_PORT + 100 + index);
        set_peer(&a, index, &absent);
    }
    for (unsigned index = LEAT_PORT_PEERS_MAX; index-- > 0;) {
        know(&a, index); /* a changed address */
        expect_arrival(&a, index, LEAT_WIRE_LOG, 0);
        expect_arrival(&b, 0, LEAT_WIRE_LOG, index);
        set_peer(&a, index, NULL);
    }
    set_peer(&b, 0, NULL);
    if (kind == LEAT_PORT_UDP) /* DPDK's own threads open and close some */
        assert_int_equal(leat_descriptors_count(), descriptors);
}

static void a_new_peer_may_have_a_name(void **state)
{
    char host[32];
    struct leat_port_peer named = address_of(&b);
    (void)state;
    skip_without_ports();
    snprintf(host, sizeof(host), "%u", named.ipv4); /* resolves without a name server */
    named.ipv4 = 0;
    named.host = host;
    if (kind != LEAT_PORT_UDP) {
        assert_int_equal(leat_port_set_peer(a.ports[0], 5, &named), LEAT_EINVAL);
        return;
    }
    set_peer(&a, 5, &named);
    memset(host, 0, sizeof(host));
    know(&b, 0);
    PASS_UNTIL(leat_port_peer_is_up(a.ports[0], 5) && leat_port_peer_is_up(a.ports[1], 5));
    expect_arrival(&a, 5, LEAT_WIRE_LOG, 0);
    expect_arrival(&b, 0, LEAT_WIRE_LOG, 5);
}

static void a_memif_peer_is_muted_and_restored(void **state)
{
    struct leat_port_peer other = address_of(&b);
    (void)state;
    know(&a, 0);
    know(&b, 0);
    assert_int_equal(leat_port_set_peer(a.ports[0], 1, &other), LEAT_EINVAL);
    other.node_id++;
    assert_int_equal(leat_port_set_peer(a.ports[0], 0, &other), LEAT_EINVAL);
    assert_int_equal(send_one(&a, 40, 0, LEAT_WIRE_LOG), LEAT_EAGAIN);
    assert_false(leat_port_is_full(a.ports[1], 40) || leat_port_peer_is_up(a.ports[1], 40));
    set_peer(&a, 40, NULL);
    expect_arrival(&b, 0, LEAT_WIRE_LOG, 0);
    assert_int_equal(send_one(&a, 0, 0, LEAT_WIRE_LOG), LEAT_OK);
    set_peer(&a, 0, NULL);
    assert_int_equal(send_one(&a, 0, 0, LEAT_WIRE_LOG), LEAT_EAGAIN);
    expect_drop(0, 0, LEAT_WIRE_HELLO);
    leat_port_admit_strangers(a.ports[0], true);
    leat_port_admit_strangers(a.ports[1], true);
    expect_arrival(&b, 0, LEAT_WIRE_HELLO, LEAT_PORT_STRANGER);
    know(&a, 0);
    expect_arrival(&a, 0, LEAT_WIRE_LOG, 0);
    expect_arrival(&b, 0, LEAT_WIRE_LOG, 0);
}

static int start(void **state)
{
    char error[256];
    (void)state;
    if (unshare(CLONE_NEWNET) == 0) {
        assert_int_equal(system("ip link set lo up"), 0);
        has_veth = system("ip link add veth-a type veth peer name veth-b && "
                          "ip link set veth-a up && ip link set veth-b up") == 0;
    }
    snprintf(directories[0], sizeof(directories[0]), "/tmp/leat-test-peers-XXXXXX");
    assert_non_null(mkdtemp(directories[0]));
    snprintf(directories[1], sizeof(directories[1]), "%.60s/.", directories[0]);
    if (leat_dataplane_start(&(struct leat_dataplane_config){.memory_mib = 192}, error,
                             sizeof(error)) != 0)
        fail_msg("%s", error);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    leat_dataplane_stop();
    return rmdir(directories[0]);
}

#define TEST(test, kind)                                                                           \
    {                                                                                              \
        #kind ": " #test, test, set_up, tear_down, &(enum leat_port_kind)                          \
        {                                                                                          \
            LEAT_PORT_##kind                                                                       \
        }                                                                                          \
    }
#define TESTS(kind)                                                                                \
    TEST(a_port_without_peers_gains_and_loses_one, kind),                                          \
        TEST(only_a_hello_of_a_stranger_is_admitted, kind),                                        \
        TEST(a_replacement_may_have_the_address_of_the_old_node, kind),                            \
        TEST(every_index_can_be_used, kind), TEST(a_new_peer_may_have_a_name, kind)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TESTS(UDP),
        TESTS(AF_PACKET),
        TEST(a_port_without_peers_gains_and_loses_one, AF_XDP),
        TEST(a_memif_peer_is_muted_and_restored, MEMIF),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
