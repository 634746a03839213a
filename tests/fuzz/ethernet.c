/* SPDX-License-Identifier: Apache-2.0
 *
 * Frames from anywhere, one after another, as a port between known peers reads them. FUZZ_FIT:
 * their IP and ICMP checksums are made to fit, and UDP has none.
 */
#include "net.h"

#include "fuzz.h"

#define AT_IP       LEAT_NET_ETHERNET_BYTES
#define AT_PROTOCOL (AT_IP + 9u)
#define AT_L4       (AT_IP + LEAT_NET_IPV4_BYTES)

static void put_sum(uint8_t *at, const uint8_t *bytes, uint32_t length)
{
    at[0] = at[1] = 0;
    uint16_t sum = leat_net_fold(leat_net_sum(0, bytes, length));
    at[0] = (uint8_t)(sum >> 8);
    at[1] = (uint8_t)sum;
}

static void fit_sums(uint8_t *frame, uint32_t length)
{
    uint32_t ip_bytes = length < AT_L4 ? 0 : (uint32_t)frame[AT_IP + 2] << 8 | frame[AT_IP + 3];
    if (ip_bytes < LEAT_NET_IPV4_BYTES + LEAT_NET_UDP_BYTES || ip_bytes > length - AT_IP)
        return;
    put_sum(frame + AT_IP + 10, frame + AT_IP, LEAT_NET_IPV4_BYTES);
    if (frame[AT_PROTOCOL] == 1)
        put_sum(frame + AT_L4 + 2, frame + AT_L4, ip_bytes - LEAT_NET_IPV4_BYTES);
    else
        memset(frame + AT_L4 + 6, 0, 2);
}

static void receive(struct leat_net *net, uint8_t *frame, uint32_t length)
{
    struct leat_port_counters counters = {0};
    struct leat_net_datagram datagram;
    switch (leat_net_receive(net, &counters, frame, length, LEAT_NET_CHECKSUM_UNKNOWN, &datagram)) {
    case LEAT_NET_DATAGRAM:
        LEAT_ASSERT(datagram.worker < net->worker_count);
        if (datagram.peer < LEAT_PORT_PEERS_MAX)
            LEAT_ASSERT(sources_have(&net->sources, datagram.peer));
        else /* the worker that it is for decides */
            LEAT_ASSERT(datagram.peer == SOURCES_NONE && datagram.worker != net->worker &&
                        sources_is_hello(frame + datagram.payload_offset, datagram.length_bytes));
        LEAT_ASSERT(datagram.payload_offset <= length &&
                    datagram.length_bytes <= length - datagram.payload_offset);
        fuzz_touch(frame + datagram.payload_offset, datagram.length_bytes);
        break;
    case LEAT_NET_REPLY:
        LEAT_ASSERT(datagram.length_bytes <= length && memcmp(frame + 6, net->mac, 6) == 0);
        break;
    case LEAT_NET_NOTHING:
        break;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *input_bytes, size_t input_length)
{
    static const uint8_t mac[6] = {2, 0, 0, 0, 0, 1};
    struct leat_port_config config = {
        .ipv4 = 0x0a000001, .udp_port_base = 7400, .worker_count = 2, .peer_count = 2};
    struct fuzz_input input = {input_bytes, input_length};
    struct leat_net net;
    config.peers[0].ipv4 = 0x0a000002;
    config.peers[1].ipv4 = 0x0a000003;
    leat_net_init(&net, &config, mac);
    bool fit = fuzz_u8(&input) & FUZZ_FIT;
    while (input.left > 0) {
        size_t length;
        size_t most = fuzz_u16(&input);
        struct fuzz_input one = {input.bytes, most < input.left ? most : input.left};
        input.bytes += one.left;
        input.left -= one.left;
        uint8_t *frame = fuzz_rest(&one, &length);
        if (fit)
            fit_sums(frame, (uint32_t)length);
        receive(&net, frame, (uint32_t)length);
        free(frame);
    }
    return 0;
}
