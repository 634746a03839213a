/* SPDX-License-Identifier: Apache-2.0
 *
 * The gateways of a keyspace, as Sentinel clients see them. While some gateway has been asked
 * lately, each one appends beats with its address. A gateway is live while its beats arrive, and
 * the master is the live one that began first. The roster is no part of the replicated state: any
 * gateway can serve, so a disagreement only makes a client reconnect.
 *
 * A beat is an ECHO, which every version of the keyspace ignores. It is signed, because a client
 * sends its password to the address that it is told.
 */
#include <openssl/crypto.h>
#include <string.h>
#include <unistd.h>

#include "server/kv.h"

#define ASKED_MS      60000u  /* after the last question, beats end */
#define REMEMBERED_MS 600000u /* a silent gateway is listed so long */
#define BEAT_MS_MAX   500u

struct beat {
    uint64_t since_offset; /* at which its writer began to beat */
    uint32_t lease_ms;     /* 0: its writer stops */
    uint16_t port, is_asked;
    char host[GATEWAY_HOST_BYTES];
};
_Static_assert(sizeof(struct beat) == 272, "no padding");

/* What is signed. Beats from a restored backup, or about another host's loopback, then fail. */
struct deed {
    uint64_t log_created_ns;
    char loopback_host[GATEWAY_HOST_BYTES];
    struct beat beat;
};

static struct peer {
    struct gateway_address address;
    uint64_t since_offset;
    uint64_t seen_ms, live_until_ms; /* 0: the slot is free */
} peers[ROSTER_MAX];

static struct deed own;
static struct gateway_address own_address; /* port 0: this gateway takes no part */
static uint64_t lease_ms, asked_until_ms, wanted_until_ms, next_beat_ms;
static uint64_t began_ms, run_until_ms; /* its present run of beats */
static bool is_used;

static bool addresses_equal(const struct gateway_address *left, const struct gateway_address *right)
{
    return left->port == right->port && strcmp(left->host, right->host) == 0;
}

void roster_open(const struct gateway_address *address, uint64_t log_created_ns)
{
    const char *host = address->host;
    lease_ms = gateway_unhealthy_ms() * 3 / 4; /* it ends before the gateway drops its clients */
    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
        return;
    own_address = *address;
    own.log_created_ns = log_created_ns;
    own.beat.port = address->port;
    memcpy(own.beat.host, host, strlen(host));
    if (strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 || strcmp(host, "localhost") == 0)
        (void)gethostname(own.loopback_host, sizeof(own.loopback_host) - 1);
}

/* ---- beats ---- */

static uint64_t beat_interval_ms(void)
{
    return lease_ms / 3 < BEAT_MS_MAX ? lease_ms / 3 : BEAT_MS_MAX;
}

static void beat_send(uint64_t now_ms, uint64_t for_ms)
{
    uint8_t bytes[sizeof(struct beat) + GATEWAY_SIGNATURE_BYTES];
    own.beat.lease_ms = (uint32_t)for_ms;
    own.beat.is_asked = now_ms < asked_until_ms;
    memcpy(bytes, &own.beat, sizeof(own.beat));
    if (gateway_sign(&own, sizeof(own), bytes + sizeof(own.beat)))
        batch_add_silent(&(struct order){CODE_ECHO, 0, &(struct text){bytes, sizeof(bytes)}, 1});
    next_beat_ms = now_ms + beat_interval_ms();
}

void roster_turn(void)
{
    uint64_t now_ms = uv_now(gateway_loop());
    if ((now_ms >= asked_until_ms && now_ms >= wanted_until_ms) || now_ms < next_beat_ms ||
        own_address.port == 0 || !gateway_is_healthy())
        return;
    if (now_ms >= run_until_ms) {
        struct leat_service_info info;
        leat_service_info(kv.service, &info);
        own.beat.since_offset = info.offset;
        began_ms = now_ms;
        run_until_ms = now_ms + lease_ms;
    }
    is_used = true;
    beat_send(now_ms, lease_ms);
}

void roster_leave(void)
{
    uint64_t now_ms = uv_now(gateway_loop());
    if (now_ms < run_until_ms && gateway_is_healthy())
        beat_send(now_ms, 0);
}

/* The address's slot, or else the one that was silent longest. */
static struct peer *peer_find(const struct gateway_address *address)
{
    struct peer *stalest = peers;
    for (struct peer *peer = peers; peer < peers + ROSTER_MAX; peer++) {
        if (addresses_equal(&peer->address, address))
            return peer;
        if (peer->seen_ms < stalest->seen_ms)
            stalest = peer;
    }
    *stalest = (struct peer){.address = *address};
    return stalest;
}

/* A gateway that is still catching up would take old beats for new ones. */
void roster_observe(struct text bytes)
{
    uint64_t now_ms = uv_now(gateway_loop());
    uint8_t signature[GATEWAY_SIGNATURE_BYTES];
    struct deed deed = own;
    if (own_address.port == 0 || !gateway_is_healthy() ||
        !bytes_take(&bytes, &deed.beat, sizeof(deed.beat)) || bytes.length != sizeof(signature) ||
        !gateway_sign(&deed, sizeof(deed), signature) ||
        CRYPTO_memcmp(signature, bytes.bytes, sizeof(signature)) != 0)
        return;
    struct gateway_address address = {.port = deed.beat.port};
    memcpy(address.host, deed.beat.host, sizeof(address.host) - 1);
    struct peer *peer = peer_find(&address);
    uint64_t until_ms = now_ms + deed.beat.lease_ms;
    if (addresses_equal(&address, &own_address))
        run_until_ms = until_ms;
    else if (now_ms >= peer->live_until_ms)
        next_beat_ms = now_ms; /* a newcomer learns of this gateway at once */
    if (deed.beat.is_asked && until_ms > wanted_until_ms)
        wanted_until_ms = until_ms;
    *peer = (struct peer){address, deed.beat.since_offset, now_ms, until_ms};
}

/* ---- questions ---- */

void roster_ask(void)
{
    is_used = true;
    asked_until_ms = uv_now(gateway_loop()) + ASKED_MS;
    roster_turn();
}

bool roster_is_used(void)
{
    return is_used;
}

static bool peer_precedes(const struct peer *left, const struct peer *right)
{
    int order = strcmp(left->address.host, right->address.host);
    if (left->since_offset != right->since_offset)
        return left->since_offset < right->since_offset;
    return order != 0 ? order < 0 : left->address.port < right->address.port;
}

const struct gateway_address *roster_master(void)
{
    uint64_t now_ms = uv_now(gateway_loop());
    const struct peer *first = NULL;
    for (const struct peer *peer = peers; peer < peers + ROSTER_MAX; peer++) {
        if (now_ms < peer->live_until_ms && (!first || peer_precedes(peer, first)))
            first = peer;
    }
    return first ? &first->address : NULL;
}

unsigned roster_others(const struct gateway_address *ret_addresses[ROSTER_MAX])
{
    uint64_t now_ms = uv_now(gateway_loop());
    unsigned count = 0;
    for (const struct peer *peer = peers; peer < peers + ROSTER_MAX; peer++) {
        if (peer->seen_ms != 0 && now_ms - peer->seen_ms < REMEMBERED_MS &&
            !addresses_equal(&peer->address, &own_address))
            ret_addresses[count++] = &peer->address;
    }
    return count;
}

bool roster_is_settled(void)
{
    const struct gateway_address *others[ROSTER_MAX];
    return own_address.port == 0 || !gateway_is_healthy() || roster_others(others) > 0 ||
           uv_now(gateway_loop()) - began_ms >= lease_ms / 3;
}
