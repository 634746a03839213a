/* SPDX-License-Identifier: Apache-2.0
 *
 * The kernel UDP port: three ports of one process on one loopback address, with a clock that the
 * test moves. sendmmsg is wrapped, so that a test can count packets and make the kernel refuse.
 */
#include <errno.h>
#include <netinet/udp.h>

#include "../unit_test.h"
#include "leat/error.h"
#include "udp.h"

#define NODES        3u
#define FIRST_PORT   7400u
#define SMALL_BUFFER 425984u /* what an unprivileged user gets by default */
#define FULL_BYTES   1472u
#define ROUNDS_MAX   1000000u

static struct {
    struct udp_port *ports[NODES];
    struct leat_port_counters counters[NODES];
    uint32_t sent[NODES], received[NODES]; /* from node 0, numbered */
    uint64_t now_ns;
    unsigned packets, segmented; /* that sendmmsg passed on */
    int gso_error;               /* for segmented packets */
    int blocked_fd;              /* gets EAGAIN */
    int lossy_fd;                /* what is sent on it is lost */
} rig;

int __real_sendmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags);
int __wrap_sendmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags);
int __wrap_sendmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags)
{
    unsigned passed = 0;
    if (fd == rig.lossy_fd)
        return (int)count;
    while (fd != rig.blocked_fd && passed < count &&
           (rig.gso_error == 0 || messages[passed].msg_hdr.msg_controllen == 0))
        rig.segmented += messages[passed++].msg_hdr.msg_controllen != 0;
    rig.packets += passed;
    errno = fd == rig.blocked_fd ? EAGAIN : rig.gso_error;
    return passed > 0 ? __real_sendmmsg(fd, messages, passed, flags) : -1;
}

/* An address of this process alone, and adjacent ports. */
static struct leat_port_config config_of(unsigned node)
{
    struct leat_port_config config = {.kind = LEAT_PORT_UDP,
                                      .ipv4 = 0x7f800000u + (uint32_t)getpid(),
                                      .udp_port_base = FIRST_PORT + node,
                                      .mtu_bytes = 1500,
                                      .socket_buffer_bytes = SMALL_BUFFER};
    for (unsigned other = 0; other < NODES; other++) {
        if (other != node)
            config.peers[config.peer_count++] =
                (struct leat_port_peer){.ipv4 = config.ipv4, .udp_port_base = FIRST_PORT + other};
    }
    return config;
}

static int send_numbered(unsigned to, uint32_t bytes)
{
    uint8_t payload[FULL_BYTES];
    memset(payload, (uint8_t)rig.sent[to], sizeof(payload));
    int rc = udp_send(rig.ports[0], to - 1, 0, &rig.sent[to], 4, payload, bytes - 4);
    rig.sent[to] += rc == 0;
    return rc;
}

/* One pass of a node. Every datagram must be the next one from node 0, and whole. */
static void pass(unsigned node)
{
    struct leat_packet packets[LEAT_PORT_BURST_MAX];
    unsigned count = udp_receive(rig.ports[node], rig.now_ns, packets, LEAT_PORT_BURST_MAX);
    for (unsigned i = 0; i < count; i++) {
        const uint8_t *bytes = packets[i].data;
        assert_int_equal(packets[i].peer, 0);
        assert_memory_equal(bytes, &rig.received[node], 4);
        assert_int_equal(bytes[packets[i].length_bytes - 1], (uint8_t)rig.received[node]);
        rig.received[node]++;
    }
    udp_release(rig.ports[node], count);
    udp_flush(rig.ports[node]);
}

static void deliver(unsigned to)
{
    for (unsigned round = 0; rig.received[to] != rig.sent[to]; round++) {
        assert_true(round < ROUNDS_MAX);
        pass(0);
        pass(to);
    }
}

static const struct udp_flow *flow_to(unsigned to)
{
    return &rig.ports[0]->peers[to - 1].flows[0];
}

static void meet(unsigned to)
{
    assert_int_equal(send_numbered(to, 100), 0);
    deliver(to);
    for (unsigned round = 0; !udp_flow_is_known(flow_to(to), rig.now_ns); round++) {
        assert_true(round < ROUNDS_MAX);
        pass(to);
        pass(0);
    }
    rig.packets = rig.segmented = 0;
}

static unsigned send_until_full(unsigned to, uint32_t bytes)
{
    unsigned count = 0;
    for (; !udp_is_full(rig.ports[0], to - 1); count++) {
        assert_true(count < 10000);
        assert_int_equal(send_numbered(to, bytes), 0);
    }
    udp_flush(rig.ports[0]);
    return count;
}

static void wait_for_room(unsigned to)
{
    for (unsigned round = 0; udp_is_full(rig.ports[0], to - 1); round++) {
        assert_true(round < ROUNDS_MAX);
        pass(to);
        pass(0);
    }
}

static int set_up(void **state)
{
    char error[256];
    (void)state;
    memset(&rig, 0, sizeof(rig));
    rig.now_ns = 1000000000;
    rig.blocked_fd = rig.lossy_fd = -1;
    for (unsigned node = 0; node < NODES; node++) {
        struct leat_port_config config = config_of(node);
        if (udp_open(&config, &rig.counters[node], &rig.ports[node], error, sizeof(error)) != 0)
            fail_msg("%s", error);
        pass(node);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned node = 0; node < NODES; node++)
        udp_close(rig.ports[node]);
    return 0;
}

static void equal_datagrams_travel_as_one_packet(void **state)
{
    (void)state;
    meet(1);
    for (unsigned i = 0; i < 20; i++)
        send_numbered(1, FULL_BYTES);
    send_numbered(1, 100);
    deliver(1);
    assert_int_equal(rig.packets, 1);
    assert_int_equal(rig.counters[1].rx_packets, 22);
    assert_int_equal(rig.counters[1].rx_bytes, rig.counters[0].tx_bytes);
}

static void any_lengths_arrive_in_order(void **state)
{
    (void)state;
    meet(1);
    for (uint32_t bytes = 5; bytes <= FULL_BYTES; bytes += 3) {
        for (unsigned i = 0; i <= bytes % 70; i++) {
            wait_for_room(1);
            assert_int_equal(send_numbered(1, bytes), 0);
        }
    }
    deliver(1);
    assert_true(rig.segmented > 100);
    assert_int_equal(udp_send(rig.ports[0], 0, 0, "", 1, "", FULL_BYTES), LEAT_EAGAIN);
    assert_int_equal(rig.counters[0].tx_drop_size, 1);
}

static void a_peer_that_does_not_echo_gets_single_datagrams_without_limit(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 1000; i++) {
        assert_false(udp_is_full(rig.ports[0], 0));
        send_numbered(1, FULL_BYTES);
    }
    udp_flush(rig.ports[0]);
    assert_int_equal(rig.segmented, 0);
    assert_int_equal(rig.packets, 1001); /* and one MARK */
}

static void refused_gso_loses_nothing_and_is_tried_again(void **state)
{
    static const int errors[] = {EIO, EINVAL, EMSGSIZE};
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        rig.gso_error = 0;
        meet(1);
        for (; rig.segmented == 0; deliver(1)) {
            assert_true(rig.packets < 10);
            send_numbered(1, FULL_BYTES);
            send_numbered(1, FULL_BYTES);
        }
        rig.gso_error = errors[i];
        send_until_full(1, FULL_BYTES);
        deliver(1);
        rig.now_ns += 60000000000;
        pass(0);
    }
}

static void a_slow_receiver_loses_nothing(void **state)
{
    static const uint32_t lengths[] = {FULL_BYTES, 700, 200};
    (void)state;
    meet(1);
    for (unsigned round = 0; round < 60; round++) {
        rig.gso_error = round < 30 ? 0 : EIO; /* single datagrams take more of the buffer */
        assert_true(send_until_full(1, lengths[round % 3]) > 0);
        wait_for_room(1);
    }
    deliver(1);
    assert_int_equal(rig.counters[1].rx_missed, 0);
    assert_true(rig.counters[1].rx_bytes > (uint64_t)4 * SMALL_BUFFER);
}

static void lost_echoes_are_asked_for_again(void **state)
{
    (void)state;
    meet(1);
    rig.lossy_fd = rig.ports[1]->peers[0].fd;
    send_until_full(1, FULL_BYTES);
    deliver(1);
    pass(1);
    rig.lossy_fd = -1;
    pass(0);
    assert_true(udp_is_full(rig.ports[0], 0));
    rig.now_ns += UDP_FLOW_RETRY_MAX_NS;
    wait_for_room(1);
}

static void a_silent_peer_stops_limiting(void **state)
{
    (void)state;
    meet(1);
    send_until_full(1, FULL_BYTES);
    rig.now_ns += UDP_FLOW_LAPSE_NS;
    pass(0);
    assert_false(udp_is_full(rig.ports[0], 0));
}

static void a_full_socket_holds_up_only_its_peer(void **state)
{
    (void)state;
    rig.blocked_fd = rig.ports[0]->peers[0].fd;
    assert_true(send_until_full(1, FULL_BYTES) <= UDP_QUEUE_PATIENT);
    assert_int_equal(send_numbered(1, 100), 0); /* a sender that cannot wait */
    assert_true(udp_has_unsent(rig.ports[0]));
    meet(2);
    rig.blocked_fd = -1;
    deliver(1);
    assert_false(udp_has_unsent(rig.ports[0]));
}

static void foreign_and_damaged_echoes_change_nothing(void **state)
{
    struct udp_flow sender = {.sent = 100}, receiver = {0}, earlier_life = {.sent = 5000};
    struct udp_flow_message echo, none;
    (void)state;
    struct udp_flow_message mark = udp_flow_mark(&earlier_life, 1, 50000);
    assert_int_equal(udp_flow_take(&receiver, &mark, 1, 50000, &echo), UDP_FLOW_ANSWER);
    assert_int_equal(udp_flow_take(&sender, &echo, 1, 50000, &none), UDP_FLOW_TAKEN);
    assert_int_equal(sender.echoed, 100);
    echo.budget_bytes++;
    assert_int_equal(udp_flow_take(&sender, &echo, 1, 50000, &none), UDP_FLOW_INVALID);
    assert_int_equal(sender.budget_bytes, 50000);
}

/* Stands for the sealer: a "sealed" message is the magic number, padding, and the message. */
struct guard_state {
    bool has_key;
    unsigned refused;
};

static uint32_t guard_seal(void *context, unsigned peer, unsigned worker, const void *message,
                           uint8_t *ret_datagram)
{
    const uint32_t head[10] = {LEAT_SEALED_MAGIC};
    (void)peer, (void)worker;
    memcpy(ret_datagram, head, sizeof(head));
    memcpy(ret_datagram + sizeof(head), message, LEAT_PORT_FLOW_BYTES);
    return ((struct guard_state *)context)->has_key ? LEAT_SEALED_FLOW_BYTES : 0;
}

static const void *guard_open(void *context, const struct leat_packet *packet, unsigned worker)
{
    bool is_sealed = packet->length_bytes == LEAT_SEALED_FLOW_BYTES;
    (void)worker;
    ((struct guard_state *)context)->refused += !is_sealed;
    return is_sealed ? (const uint8_t *)packet->data + LEAT_SEALED_OVERHEAD_BYTES : NULL;
}

static void a_guard_sees_all_flow_control(void **state)
{
    static struct guard_state guard;
    rig.ports[1]->guard = (struct leat_flow_guard){&guard, guard_seal, guard_open};
    assert_int_equal(send_numbered(1, 100), 0);
    deliver(1);
    for (unsigned round = 0; guard.refused == 0; round++) {
        assert_true(round < ROUNDS_MAX);
        pass(1);
    }
    assert_false(udp_flow_is_known(&rig.ports[1]->peers[0].flows[0], rig.now_ns));

    rig.ports[0]->guard = rig.ports[1]->guard;
    rig.now_ns += UDP_FLOW_REFRESH_NS;
    pass(0);
    assert_int_equal(send_numbered(1, 100), 0); /* its MARK finds no key, and stays due */
    guard.has_key = true;
    a_slow_receiver_loses_nothing(state);
    assert_int_equal(guard.refused, 1);
}

static void a_datagram_from_no_peer_is_counted(void **state)
{
    char error[256];
    struct leat_port_counters counters = {0};
    struct udp_port *stranger;
    struct leat_port_config config = config_of(0);
    (void)state;
    assert_int_equal(udp_open(&config, &counters, &stranger, error, sizeof(error)), LEAT_EINUSE);
    assert_non_null(strstr(error, ":7400: Address already in use"));
    config.udp_port_base = FIRST_PORT - 1;
    assert_int_equal(udp_open(&config, &counters, &stranger, error, sizeof(error)), 0);
    assert_int_equal(udp_send(stranger, 0, 0, "hello", 5, NULL, 0), 0);
    udp_flush(stranger);
    udp_close(stranger);
    for (unsigned round = 0; rig.counters[1].rx_drop_source == 0; round++) {
        assert_true(round < ROUNDS_MAX);
        pass(1);
    }
    assert_int_equal(rig.counters[1].rx_packets, 0);
}

static void every_socket_of_the_port_takes_coalesced_packets(void **state)
{
    (void)state;
    for (unsigned peer = 0; peer < NODES - 1; peer++) {
        int gro = 0;
        socklen_t bytes = sizeof(gro);
        assert_int_not_equal(rig.ports[0]->peers[peer].fd, rig.ports[0]->fd);
        assert_int_equal(getsockopt(rig.ports[0]->peers[peer].fd, SOL_UDP, UDP_GRO, &gro, &bytes),
                         0);
        assert_int_equal(gro, 1);
    }
}

/* The kernel picks the socket for an ICMP error by a hash, so the test tries many closed ports. */
static void errors_about_a_dead_peer_cost_the_living_no_datagram(void **state)
{
    (void)state;
    meet(1);
    for (uint16_t closed = FIRST_PORT + NODES; closed < FIRST_PORT + 100; closed++) {
        rig.ports[0]->peers[1].port_base = closed;
        assert_int_equal(send_numbered(2, 100), 0);
        udp_flush(rig.ports[0]);
        assert_int_equal(send_numbered(1, 100), 0);
        deliver(1);
    }
    assert_int_equal(rig.counters[0].tx_drop_no_link + rig.counters[0].link_down, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(equal_datagrams_travel_as_one_packet),
        TEST(any_lengths_arrive_in_order),
        TEST(a_peer_that_does_not_echo_gets_single_datagrams_without_limit),
        TEST(refused_gso_loses_nothing_and_is_tried_again),
        TEST(a_slow_receiver_loses_nothing),
        TEST(lost_echoes_are_asked_for_again),
        TEST(a_silent_peer_stops_limiting),
        TEST(a_full_socket_holds_up_only_its_peer),
        TEST(foreign_and_damaged_echoes_change_nothing),
        TEST(a_guard_sees_all_flow_control),
        TEST(a_datagram_from_no_peer_is_counted),
        TEST(every_socket_of_the_port_takes_coalesced_packets),
        TEST(errors_about_a_dead_peer_cost_the_living_no_datagram),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
