/* SPDX-License-Identifier: Apache-2.0
 *
 * Worker 0 carries the handshake thread's datagrams. See seal.h.
 *
 * Anybody can send such a datagram, so it must echo a random token that this node sends only to the
 * peer's address. One that does not gets a challenge with the token, and costs no memory and no
 * cryptography. Each peer has its own budget of datagrams with a valid token.
 */
#include <string.h>

#include "leat/error.h"
#include "seal.h"

#define GATE_TOKEN_NS     60000000000u /* a token that was overheard is of use for so long */
#define GATE_CHALLENGE_NS 200000u      /* between challenges to a peer whose link works */
#define GATE_EXCUSE_NS    1000000000u
#define GATE_BUDGET_NS    20000000u
#define GATE_BUDGET       (2 * LEAT_PIECES_MAX) /* a flight of each of two handshakes */

void gate_publish_peers(struct peer_table *peers)
{
    struct keyring *keyring = peers->sealer->keyring;
    uint32_t own_id = peers->env->config->node_id;
    /* SE5: a joiner's file need not list the others. The table that has its row does. */
    bool knows_peers = peers_is_founder(peers, own_id) || peers_row(peers, own_id);
    bool changed = knows_peers && !atomic_load(&keyring->knows_peers);
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++) {
        struct keyring_peer *keys = &keyring->peers[i];
        uint32_t node_id = peer_link_id(&peers->all[i]);
        const struct leat_node_row *row = peers_row(peers, node_id);
        uint64_t serial_min = row ? row->serial_min : 0;
        atomic_store(&keys->only_answers, peers->all[i].outsider_id != 0 ||
                                              peers_expulsion(peers) == LEAT_CONFLICT_REMOVED);
        /* A removed node loses its row before its place here, and must stay revoked meanwhile. */
        if (atomic_load(&keys->wanted_id) == node_id &&
            atomic_load(&keys->serial_min) >= serial_min)
            continue;
        atomic_store(&keys->serial_min, serial_min);
        atomic_store(&keys->wanted_id, node_id);
        changed = true;
    }
    if (!changed)
        return;
    atomic_store(&keyring->knows_peers, knows_peers);
    leat_doorbell_ring(&keyring->thread_bell);
}

/* An address that was only heard may be anybody's, so it has a token of its own. */
static uint64_t gate_token(struct peer_table *peers, unsigned peer)
{
    struct seal_peer *state = seal_peer(peers, peer);
    struct leat_uuid random;
    if ((state->tokens_ns == 0 || peers->env->now_ns - state->tokens_ns >= GATE_TOKEN_NS) &&
        leat_uuid_random(&random) == LEAT_OK) {
        memcpy(state->own_tokens, random.bytes, sizeof(state->own_tokens));
        state->tokens_ns = peers->env->now_ns;
    }
    return state->own_tokens[peers->all[peer].address == PEER_ADDRESS_HEARD];
}

static void gate_transmit(struct peer_table *peers, unsigned peer, struct leat_handshake *handshake,
                          uint64_t echo)
{
    struct leat_handshake_header *header = &handshake->header;
    header->from_node = peers->env->config->node_id;
    header->to_node = peer_link_id(&peers->all[peer]);
    header->worker_count = (uint8_t)peers->env->config->worker_count;
    header->token = gate_token(peers, peer);
    header->echo = echo;
    (void)leat_port_send(peers->env->port, peer, 0, handshake, leat_handshake_finish(handshake),
                         NULL, 0, LEAT_PORT_NO_ARENA, 0);
}

void gate_send(struct peer_table *peers)
{
    struct keyring_datagram item;
    while (keyring_pop(&peers->sealer->keyring->to_send, &item)) {
        if (item.handshake.header.to_node == peer_link_id(&peers->all[item.peer]))
            gate_transmit(peers, item.peer, &item.handshake,
                          seal_peer(peers, item.peer)->peer_token);
    }
}

/* A silent peer's challenges are not limited: a flood would use up the limit, and starve it. A full
 * link still gets a few, because a restarted peer needs a session before it can confirm receipt. */
static void gate_challenge(struct peer_table *peers, unsigned peer, uint64_t token)
{
    struct seal_peer *state = seal_peer(peers, peer);
    struct leat_handshake challenge = {.header = {.flight = LEAT_FLIGHT_CHALLENGE}};
    bool works = peers_silent_ns(peers, &peers->all[peer]) < 2 * peers->env->config->heartbeat_ns;
    uint64_t since_ns = peers->env->now_ns - state->challenged_ns;
    if ((works && since_ns < GATE_CHALLENGE_NS) ||
        (since_ns < GATE_BUDGET_NS && leat_port_is_full(peers->env->port, peer)))
        return;
    state->challenged_ns = peers->env->now_ns;
    gate_transmit(peers, peer, &challenge, token);
}

static bool gate_spend(struct seal_peer *state, uint64_t now_ns)
{
    if (now_ns - state->budget_ns >= GATE_BUDGET_NS) {
        state->budget_ns = now_ns;
        state->budget = GATE_BUDGET;
    }
    if (state->budget == 0)
        return false;
    state->budget--;
    return true;
}

/* An honest peer's first datagram lacks the token too, so one a second is not counted. */
static bool gate_excuses(struct seal_peer *state, uint64_t now_ns)
{
    if (state->excused_ns != 0 && now_ns - state->excused_ns < GATE_EXCUSE_NS)
        return false;
    state->excused_ns = now_ns;
    return true;
}

/* False: it counts as refused. */
static bool gate_pass(struct peer_table *peers, const struct keyring_datagram *item)
{
    struct keyring *keyring = peers->sealer->keyring;
    struct seal_peer *state = seal_peer(peers, item->peer);
    const struct leat_handshake_header *header = &item->handshake.header;
    bool challenges = header->flight == LEAT_FLIGHT_CHALLENGE;
    if (header->echo != gate_token(peers, item->peer)) {
        if (!challenges)
            gate_challenge(peers, item->peer, header->token);
        return gate_excuses(state, peers->env->now_ns);
    }
    if (challenges && header->token == state->peer_token)
        return true;
    state->peer_token = header->token;
    if (!gate_spend(state, peers->env->now_ns) || !keyring_push(&keyring->received, item))
        return false;
    leat_doorbell_ring(&keyring->thread_bell);
    return true;
}

void gate_take(struct peer_table *peers, const struct leat_packet *packet, bool is_lost)
{
    struct keyring_datagram item = {.peer = packet->peer};
    const struct leat_handshake_header *header = &item.handshake.header;
    bool is_sane = peers->env->number == 0 &&
                   leat_handshake_parse(packet->data, packet->length_bytes,
                                        peers->env->config->node_id, &item.handshake);
    uint64_t outsiders = peers->outsiders;
    if (is_sane && packet->peer == LEAT_PORT_STRANGER)
        peers_propose_address(peers, packet, header->from_node, header->worker_count, is_lost);
    if (peers->outsiders != outsiders) /* it is told before it can elect a leader */
        gate_publish_peers(peers);
    if (!is_sane || packet->peer == LEAT_PORT_STRANGER ||
        header->from_node != peer_link_id(&peers->all[packet->peer]) || !gate_pass(peers, &item))
        peers->env->drops[LEAT_WIRE_DROP_HANDSHAKE]++;
}
