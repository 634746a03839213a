/* SPDX-License-Identifier: Apache-2.0
 *
 * A running node says which peers it hears. With udp, the kernel carries the node's traffic, so
 * ICMP echoes from the node's address test the same path, also before a start.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "doctor/doctor.h"
#include "base/system/descriptors.h"
#include "common/leat_view.h"

#define ECHO_TRIES   3
#define ECHO_WAIT_NS 300000000ull
#define ECHO_SMALL   64u
#define PACKET_BYTES 9216u

struct peer {
    uint32_t id;
    const char *name; /* an address or a host name */
    const cJSON *row; /* of the cluster view; NULL: this node does not run */
};

static bool resolve(const char *name, struct sockaddr_in *ret_address)
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    if (getaddrinfo(name, NULL, &hints, &found) != 0)
        return false;
    memcpy(ret_address, found->ai_addr, sizeof(*ret_address));
    freeaddrinfo(found);
    return true;
}

static const char *name_of(const struct leat_config_node *node, char text[INET_ADDRSTRLEN])
{
    struct in_addr address = {.s_addr = htonl(node->ipv4)};
    return node->host[0] ? node->host : inet_ntop(AF_INET, &address, text, INET_ADDRSTRLEN);
}

/* ---- ICMP echo ---- */

static uint16_t checksum(const uint16_t *words, size_t count)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < count; i++)
        sum += words[i];
    sum = (sum & 0xffff) + (sum >> 16);
    return (uint16_t)~(sum + (sum >> 16));
}

/* A raw socket's packets begin with the IP header. A datagram socket's do not. */
static bool echo_is_answered(int descriptor, bool is_raw, uint16_t sequence)
{
    static uint8_t packet[PACKET_BYTES];
    struct icmphdr reply;
    uint64_t until_ns = leat_now_ns(CLOCK_MONOTONIC) + ECHO_WAIT_NS;
    for (uint64_t now_ns; (now_ns = leat_now_ns(CLOCK_MONOTONIC)) < until_ns;) {
        struct pollfd wait = {.fd = descriptor, .events = POLLIN};
        if (poll(&wait, 1, (int)((until_ns - now_ns) / 1000000) + 1) <= 0)
            return false;
        ssize_t bytes = recv(descriptor, packet, sizeof(packet), MSG_DONTWAIT);
        size_t at = is_raw ? (packet[0] & 15u) * 4 : 0;
        if (bytes < (ssize_t)(at + sizeof(reply)))
            continue;
        memcpy(&reply, packet + at, sizeof(reply));
        if (reply.type == ICMP_ECHOREPLY && reply.un.echo.sequence == sequence)
            return true;
    }
    return false;
}

/* Does an IP packet of this size, which may not be fragmented, come back? */
static bool echo(int descriptor, bool is_raw, unsigned packet_bytes)
{
    static uint16_t sequence;
    static union {
        struct icmphdr head;
        uint16_t words[PACKET_BYTES / 2];
    } request;
    for (int i = 0; i < ECHO_TRIES && !cli_interrupted; i++) {
        request.head = (struct icmphdr){
            .type = ICMP_ECHO, .un.echo = {.id = (uint16_t)getpid(), .sequence = ++sequence}};
        request.head.checksum = checksum(request.words, sizeof(request.head) / 2);
        if (send(descriptor, &request, packet_bytes - sizeof(struct iphdr), 0) > 0 &&
            echo_is_answered(descriptor, is_raw, sequence))
            return true;
    }
    return false;
}

static void path_judge(struct doctor *doctor, const struct peer *peer, int descriptor, bool is_raw)
{
    unsigned mtu = doctor->config->mtu_bytes;
    if (!echo(descriptor, is_raw, ECHO_SMALL)) {
        bool is_heard = cli_json_number(peer->row, "up") != 0;
        doctor_say(doctor, "path", is_heard ? DOCTOR_SKIPPED : DOCTOR_WARNING,
                   "node %" PRIu32 " (%s) does not answer a ping", peer->id, peer->name);
        if (!is_heard)
            doctor_fix(doctor, "tracepath -n %s", peer->name);
    } else if (!echo(descriptor, is_raw, mtu)) {
        doctor_say(doctor, "path", DOCTOR_ERROR,
                   "the path to node %" PRIu32 " (%s) does not carry packets of net.mtu, %u bytes",
                   peer->id, peer->name, mtu);
        doctor_fix(doctor, "tracepath -n %s  # and raise that hop's MTU, or lower net.mtu",
                   peer->name);
    } else {
        doctor_say(doctor, "path", DOCTOR_OK, "node %" PRIu32 " (%s) answers packets of %u bytes",
                   peer->id, peer->name, mtu);
    }
}

static bool is_loopback(const struct sockaddr_in *address)
{
    return ntohl(address->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

/* For a node whose own address is on loopback, and a peer beyond it. If a name gave that address,
 * the node binds all addresses, unless no peer's name resolved at its start. False: no path. */
static bool leaves_loopback(struct doctor *doctor, const struct peer *peer, struct in_addr own)
{
    const struct leat_config *config = doctor->config;
    const char *host = config->nodes[leat_config_node_index(config, config->node_id)].host;
    if (host[0] == 0) {
        doctor_say(doctor, "path", DOCTOR_ERROR,
                   "this node's ip, %s, is a loopback address, which cannot reach node %" PRIu32,
                   inet_ntoa(own), peer->id);
        doctor_fix(doctor, "ip -brief address  # and give this node one of the others");
    } else if (peer->row && cli_json_number(peer->row, "up") == 0) {
        doctor_say(doctor, "path", DOCTOR_WARNING,
                   "this node's name, %s, resolves to the loopback address %s, which may be why "
                   "node %" PRIu32 " is not heard",
                   host, inet_ntoa(own), peer->id);
        doctor_fix(doctor, "editor /etc/hosts  # give %s its real address, and restart the node",
                   host);
    }
    return host[0] != 0;
}

static void check_path(struct doctor *doctor, const struct peer *peer, struct sockaddr_in own)
{
    struct sockaddr_in address;
    const int whole = IP_PMTUDISC_DO;
    if (!resolve(peer->name, &address)) {
        doctor_say(doctor, "path", DOCTOR_ERROR,
                   "the name of node %" PRIu32 ", %s, does not resolve", peer->id, peer->name);
        doctor_fix(doctor, "echo 'ADDRESS %s' >>/etc/hosts", peer->name);
        return;
    }
    if (is_loopback(&own) && !is_loopback(&address)) {
        if (!leaves_loopback(doctor, peer, own.sin_addr))
            return;
        own.sin_addr.s_addr = htonl(INADDR_ANY);
    }
    int descriptor = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, IPPROTO_ICMP);
    bool is_raw = descriptor < 0;
    if (is_raw)
        descriptor = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMP);
    if (descriptor < 0) {
        doctor_say(doctor, "path", DOCTOR_SKIPPED, "only root may ping node %" PRIu32, peer->id);
        return;
    }
    if (setsockopt(descriptor, IPPROTO_IP, IP_MTU_DISCOVER, &whole, sizeof(whole)) == 0 &&
        bind(descriptor, (const struct sockaddr *)&own, sizeof(own)) == 0 &&
        connect(descriptor, (const struct sockaddr *)&address, sizeof(address)) == 0) {
        path_judge(doctor, peer, descriptor, is_raw);
    } else {
        doctor_say(doctor, "path", DOCTOR_ERROR, "node %" PRIu32 " (%s): %s", peer->id, peer->name,
                   strerror(errno));
        doctor_fix(doctor, "ip route add %s via GATEWAY", inet_ntoa(address.sin_addr));
    }
    close(descriptor);
}

/* ---- the peers ---- */

/* False after a finding: this host does not have the node's address. */
static bool own_address(struct doctor *doctor, struct sockaddr_in *ret_address)
{
    const struct leat_config *config = doctor->config;
    char text[INET_ADDRSTRLEN];
    const char *name =
        name_of(&config->nodes[leat_config_node_index(config, config->node_id)], text);
    if (resolve(name, ret_address) &&
        leat_descriptors_can_bind(ntohl(ret_address->sin_addr.s_addr)))
        return true;
    doctor_say(doctor, "path", DOCTOR_ERROR, "%s, of node %" PRIu32 ", is no address of this host",
               name, config->node_id);
    doctor_fix(doctor, "ip -brief address  # and check that this is the file of this host");
    return false;
}

static void check_heard(struct doctor *doctor, const struct peer *peer)
{
    bool is_up = cli_json_number(peer->row, "up") != 0;
    doctor_say(doctor, "peer", is_up ? DOCTOR_OK : DOCTOR_ERROR, "node %" PRIu32 " (%s) is %s",
               peer->id, peer->name, is_up ? "heard" : "not heard");
    if (!is_up)
        doctor_fix(doctor, "ssh %s systemctl start leat  # or open UDP port %" PRIu64 " and up",
                   peer->name, cli_json_number(peer->row, "port"));
}

static void check_short_paths(struct doctor *doctor)
{
    uint64_t count = cli_json_number(doctor->status, "short_paths");
    if (count == 0) {
        doctor_say(doctor, "path", DOCTOR_OK, "the node has seen no path drop large datagrams");
        return;
    }
    doctor_say(doctor, "path", DOCTOR_WARNING,
               "%" PRIu64 " times, large datagrams seemed not to reach a peer", count);
    doctor_fix_setting(doctor, "lower net.mtu, or raise the switch's MTU");
}

void doctor_peers(struct doctor *doctor)
{
    const struct leat_config *config = doctor->config;
    struct sockaddr_in own = {.sin_family = AF_INET};
    char text[INET_ADDRSTRLEN];
    const cJSON *row;
    bool pings = config->net == LEAT_NET_UDP && own_address(doctor, &own);
    cJSON_ArrayForEach(row, cli_view_nodes(doctor->view))
    {
        struct peer peer = {(uint32_t)cli_json_number(row, "id"), cli_json_string(row, "address"),
                            row};
        if (peer.id == config->node_id || cli_node_is(row, "joining") ||
            (cli_json_number(row, "client") && !cli_json_number(row, "up")))
            continue;
        check_heard(doctor, &peer);
        if (pings)
            check_path(doctor, &peer, own);
    }
    for (uint32_t i = 0; pings && !doctor->view && i < config->node_count; i++) {
        struct peer peer = {config->nodes[i].id, name_of(&config->nodes[i], text), NULL};
        if (peer.id != config->node_id)
            check_path(doctor, &peer, own);
    }
    if (doctor->status)
        check_short_paths(doctor);
    else if (config->net != LEAT_NET_UDP)
        doctor_say(doctor, "path", DOCTOR_SKIPPED, "only a running node can use its DPDK port");
}
