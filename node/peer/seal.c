/* SPDX-License-Identifier: Apache-2.0
 *
 * Seals and opens datagrams. See seal.h. A datagram is encrypted once, when it is full or the pass
 * flushes it. The port's own bundling is off.
 */
#include "seal.h"

#include <string.h>

#include "leat/error.h"

#define SEAL_HEADER_BYTES ((uint32_t)sizeof(struct leat_sealed_header))
#define NO_TAIL           ((struct leat_aead_tail){0})

/* ---- sessions and keys ---- */

struct seal_peer *seal_peer(struct peer_table *peers, unsigned peer)
{
    struct seal_peer *state = &peers->sealer->peers[peer];
    if (state->node_id != peer_link_id(&peers->all[peer]))
        *state = (struct seal_peer){.node_id = peer_link_id(&peers->all[peer])};
    return state;
}

static struct keyring_peer *keys_find(struct keyring *keyring, uint32_t node_id, uint32_t *slot)
{
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX && node_id != 0; i++) {
        if (atomic_load_explicit(&keyring->peers[*slot].node_id, memory_order_relaxed) == node_id)
            return &keyring->peers[*slot];
        *slot = (*slot + 1) % LEAT_PORT_PEERS_MAX;
    }
    return NULL;
}

struct keyring_peer *seal_keys(struct peer_table *peers, unsigned peer)
{
    struct seal_peer *state = seal_peer(peers, peer);
    return keys_find(peers->sealer->keyring, state->node_id, &state->slot);
}

static struct keyring_session *session_of(_Atomic(struct keyring_session *) *place,
                                          uint32_t node_id)
{
    /* acquire: pairs with the stores in secure/sessions.c */
    struct keyring_session *session = atomic_load_explicit(place, memory_order_acquire);
    return session && session->node_id == node_id ? session : NULL;
}

/* SE4. NULL: the counter's epoch is past, or its key is not derived yet. */
static const struct leat_aead_key *channel_key(const struct keyring *keyring,
                                               struct keyring_channel *channel, uint64_t counter)
{
    uint64_t epoch = counter >> keyring->epoch_bits;
    /* acquire: pairs with the store in sessions_derive() */
    if (epoch >= atomic_load_explicit(&channel->derived, memory_order_acquire) ||
        epoch + 1 < atomic_load_explicit(&channel->epoch, memory_order_relaxed))
        return NULL;
    return &channel->keys[epoch % KEYRING_EPOCHS];
}

/* A new epoch lets the thread overwrite the oldest key with the next one. */
static void channel_advance(struct keyring *keyring, struct keyring_channel *channel,
                            uint64_t counter)
{
    uint64_t epoch = counter >> keyring->epoch_bits;
    if (epoch <= atomic_load_explicit(&channel->epoch, memory_order_relaxed))
        return;
    atomic_store_explicit(&channel->epoch, epoch, memory_order_release);
    leat_doorbell_ring(&keyring->thread_bell);
}

static bool seal_is_required(const struct sealer *sealer)
{
    return atomic_load_explicit(&sealer->keyring->required, memory_order_relaxed);
}

/* ---- sending ---- */

/* Returns the sealed datagram's length, or 0 without a key. */
static uint32_t seal_datagram(struct peer_table *peers, struct keyring_session *session,
                              unsigned to_worker, uint8_t *datagram, uint32_t text_bytes,
                              struct leat_aead_tail tail)
{
    struct keyring *keyring = peers->sealer->keyring;
    if (to_worker >= session->peer_workers)
        return 0;
    struct keyring_channel *channel =
        keyring_channel(session, peers->env->number, to_worker, KEYRING_SENDS);
    const struct leat_sealed_header header = {
        .magic = LEAT_SEALED_MAGIC,
        .from_node = peers->env->config->node_id,
        .session = session->id,
        .version = LEAT_SEALED_VERSION,
        .from_worker = (uint8_t)peers->env->number,
        .to_worker = (uint8_t)to_worker,
        .counter = channel->counter + 1,
    };
    const struct leat_aead_key *key = channel_key(keyring, channel, header.counter);
    if (!key)
        return 0;
    channel->counter = header.counter; /* SE2: whatever becomes of the datagram */
    memcpy(datagram, &header, sizeof(header));
    leat_aead_seal(key, header.counter, datagram, SEAL_HEADER_BYTES, datagram + SEAL_HEADER_BYTES,
                   text_bytes, tail);
    channel_advance(keyring, channel, header.counter);
    return text_bytes + tail.length_bytes + LEAT_SEALED_OVERHEAD_BYTES;
}

/* NULL: there is no session to send with. */
static struct keyring_session *seal_session(struct peer_table *peers, unsigned peer)
{
    struct keyring_peer *keys = seal_keys(peers, peer);
    return keys ? session_of(&keys->sending, peer_link_id(&peers->all[peer])) : NULL;
}

/* Lets the cipher write a tail straight into the port's buffer. Returns where the datagram is. */
static uint8_t *seal_move_to_port(struct peer_table *peers, uint8_t *stage, uint32_t text_bytes,
                                  uint32_t tail_bytes)
{
    uint8_t *draft =
        leat_port_draft(peers->env->port, text_bytes + tail_bytes + LEAT_SEALED_OVERHEAD_BYTES);
    if (!draft)
        return stage;
    memcpy(draft + SEAL_HEADER_BYTES, stage + SEAL_HEADER_BYTES, text_bytes);
    return draft;
}

/* Sends the staged bytes, followed by `tail`. */
static void seal_send(struct peer_table *peers, unsigned peer, struct leat_aead_tail tail)
{
    struct sealer *sealer = peers->sealer;
    struct seal_peer *state = seal_peer(peers, peer);
    uint8_t *datagram = sealer->stages[peer];
    uint32_t bytes = state->staged_bytes;
    state->staged_bytes = 0;
    if (bytes == 0)
        return;
    struct keyring_session *session = seal_session(peers, peer);
    if (session) {
        state->sends_sealed = true;
        if (tail.length_bytes > 0)
            datagram = seal_move_to_port(peers, datagram, bytes, tail.length_bytes);
        bytes = seal_datagram(peers, session, state->staged_worker, datagram, bytes, tail);
    } else if (state->sends_sealed || seal_is_required(sealer)) {
        /* A node that has switched to sealed datagrams sends no cleartext (SE5). */
        bytes = 0;
    } else {
        datagram += SEAL_HEADER_BYTES;
        if (tail.length_bytes > 0)
            memcpy(datagram + bytes, tail.bytes, tail.length_bytes);
        bytes += tail.length_bytes;
    }
    if (bytes == 0)
        sealer->unsent++;
    else
        (void)leat_port_send(peers->env->port, peer, state->staged_worker, datagram, bytes, NULL, 0,
                             LEAT_PORT_NO_ARENA, 0);
}

__attribute__((noinline)) int seal_stage(struct peer_table *peers, unsigned peer,
                                         unsigned to_worker, const struct leat_wire_header *header,
                                         const void *payload)
{
    struct seal_peer *state = seal_peer(peers, peer);
    uint32_t head_bytes = (uint32_t)sizeof(*header) + header->body_bytes;
    uint32_t bytes = head_bytes + header->payload_bytes;
    uint32_t at = (state->staged_bytes + LEAT_WIRE_ALIGN - 1) & ~(LEAT_WIRE_ALIGN - 1);
    if (bytes > LEAT_PORT_MTU_MAX - LEAT_SEALED_OVERHEAD_BYTES)
        return LEAT_EAGAIN;
    uint32_t bytes_max = path_datagram_bytes(peers, peer);
    if (at > 0 && (state->staged_worker != to_worker || at + bytes > bytes_max)) {
        seal_send(peers, peer, NO_TAIL);
        at = 0;
    }
    uint8_t *text = peers->sealer->stages[peer] + SEAL_HEADER_BYTES;
    memset(text + state->staged_bytes, 0, at - state->staged_bytes);
    memcpy(text + at, header, head_bytes);
    state->staged_bytes = at + head_bytes;
    state->staged_worker = (uint8_t)to_worker;
    peers->sealer->staged |= 1ull << peer;
    if (at + bytes + sizeof(*header) > bytes_max) { /* it is full: the cipher does the copying */
        seal_send(peers, peer, (struct leat_aead_tail){payload, header->payload_bytes});
    } else if (header->payload_bytes > 0) {
        memcpy(text + at + head_bytes, payload, header->payload_bytes);
        state->staged_bytes = at + bytes;
    }
    return LEAT_OK;
}

void seal_flush(struct peer_table *peers)
{
    struct sealer *sealer = peers->sealer;
    for (; sealer->staged != 0; sealer->staged &= sealer->staged - 1)
        seal_send(peers, (unsigned)__builtin_ctzll(sealer->staged), NO_TAIL);
    if (peers->env->number == 0)
        gate_send(peers);
}

/* A hello that was dropped for lack of a key is repeated at once. */
static void seal_hurry_hellos(struct peer_table *peers)
{
    for (unsigned i = 0; i < peers->count; i++) {
        struct node_peer *peer = &peers->all[i];
        for (unsigned other = 0; other == 0 || other < peer->worker_count; other++) {
            if (peer->node_id != 0 && !peer->links[other].known)
                peer->links[other].hello_sent_ns = 0;
        }
    }
}

bool seal_end_pass(struct peer_table *peers)
{
    struct sealer *sealer = peers->sealer;
    struct keyring *keyring = sealer->keyring;
    if (sealer->staged != 0)
        seal_flush(peers);
    /* acquire: pairs with sessions_announce(); the next pass sees no session that it unlinked */
    uint64_t generation = atomic_load_explicit(&keyring->generation, memory_order_acquire);
    if (generation == sealer->generation)
        return false;
    sealer->generation = generation;
    atomic_store_explicit(&keyring->workers[peers->env->number].generation, generation,
                          memory_order_release);
    seal_hurry_hellos(peers);
    return true;
}

/* ---- receiving ---- */

static struct keyring_session *open_session(struct peer_table *peers, unsigned peer,
                                            const struct leat_sealed_header *header)
{
    uint32_t slot = 0;
    struct keyring_peer *keys = peer == LEAT_PORT_STRANGER
                                    ? keys_find(peers->sealer->keyring, header->from_node, &slot)
                                    : seal_keys(peers, peer);
    for (unsigned i = 0; keys && i < KEYRING_SESSIONS_MAX; i++) {
        struct keyring_session *session = session_of(&keys->sessions[i], header->from_node);
        if (session && session->id == header->session)
            return session;
    }
    return NULL;
}

/* SE3: each message must name the node and the worker that sealed it. */
static bool opened_names_its_sender(const uint8_t *text, uint32_t text_bytes,
                                    const struct leat_sealed_header *sealed)
{
    for (uint64_t at = 0; at + sizeof(struct leat_wire_header) <= text_bytes;) {
        struct leat_wire_header header;
        memcpy(&header, text + at, sizeof(header));
        if (header.from_node != sealed->from_node || header.worker != sealed->from_worker)
            return false;
        at += sizeof(header) + header.body_bytes + header.payload_bytes + LEAT_WIRE_ALIGN - 1;
        at -= at % LEAT_WIRE_ALIGN;
    }
    return true;
}

/* Decrypts the packet in place. Returns -1, or why it is refused. SE3: no state changes before the
 * tag is verified. */
static int open_datagram(struct peer_table *peers, const struct leat_packet *packet,
                         const struct leat_sealed_header *header)
{
    struct keyring *keyring = peers->sealer->keyring;
    uint8_t *text = (uint8_t *)packet->data + SEAL_HEADER_BYTES;
    uint32_t text_bytes = packet->length_bytes - LEAT_SEALED_OVERHEAD_BYTES;
    struct keyring_session *session = open_session(peers, packet->peer, header);
    if (!session || header->from_worker >= session->peer_workers ||
        header->to_worker != peers->env->number)
        return LEAT_WIRE_DROP_SESSION;
    struct keyring_channel *channel =
        keyring_channel(session, header->to_worker, header->from_worker, KEYRING_RECEIVES);
    const struct leat_aead_key *key = channel_key(keyring, channel, header->counter);
    if (!key)
        return LEAT_WIRE_DROP_SESSION;
    if (!leat_aead_open(key, header->counter, header, SEAL_HEADER_BYTES, text, text_bytes, text))
        return LEAT_WIRE_DROP_TAG;
    if (!replay_take(&channel->window, header->counter))
        return LEAT_WIRE_DROP_REPLAYED;
    if (!opened_names_its_sender(text, text_bytes, header))
        return LEAT_WIRE_DROP_FROM;
    channel_advance(keyring, channel, header->counter);
    if (peers->env->number == 0)
        atomic_store_explicit(&session->opened_ns, peers->env->now_ns, memory_order_relaxed);
    return -1;
}

/* SE5. A stranger has no state here, so its cleartext is refused once the node that it names has
 * sent a sealed datagram. */
static bool cleartext_is_refused(struct peer_table *peers, const struct leat_packet *packet)
{
    struct leat_wire_header header;
    if (seal_is_required(peers->sealer) || packet->length_bytes < sizeof(header))
        return true;
    if (packet->peer != LEAT_PORT_STRANGER)
        return seal_peer(peers, packet->peer)->hears_sealed;
    memcpy(&header, packet->data, sizeof(header));
    int member = peers_member_of(peers, header.from_node);
    return member >= 0 && member != peers->env->self &&
           seal_peer(peers, peers->of_member[member])->hears_sealed;
}

static void cleartext_refuse(struct peer_table *peers, unsigned peer)
{
    static _Thread_local struct logger_rate rate;
    peers->env->drops[LEAT_WIRE_DROP_CLEARTEXT]++;
    if (peer != LEAT_PORT_STRANGER && !peers_is_live(peers, &peers->all[peer]))
        logger_limited(peers->env->out, &rate, peers->env->now_ns, LEAT_LOG_WARNING,
                       "node %u: refusing cleartext: give that node a certificate "
                       "(docs/operate/security.md, Turning encryption on)",
                       peer_link_id(&peers->all[peer]));
}

bool seal_admit(struct peer_table *peers, struct leat_packet *packet, bool is_lost)
{
    struct leat_sealed_header header;
    uint32_t magic = 0;
    if (packet->length_bytes >= sizeof(magic))
        memcpy(&magic, packet->data, sizeof(magic));
    if (magic == LEAT_HANDSHAKE_MAGIC) {
        gate_take(peers, packet, is_lost);
        return false;
    }
    if (magic == LEAT_WIRE_MAGIC && cleartext_is_refused(peers, packet)) {
        cleartext_refuse(peers, packet->peer);
        return false;
    }
    if (magic == LEAT_WIRE_MAGIC)
        return true;
    int drop = magic == LEAT_SEALED_MAGIC ? LEAT_WIRE_DROP_TAG : LEAT_WIRE_DROP_MAGIC;
    if (leat_sealed_parse(packet->data, packet->length_bytes, &header))
        drop = open_datagram(peers, packet, &header);
    if (drop >= 0) {
        peers->env->drops[drop]++;
        return false;
    }
    if (packet->length_bytes == LEAT_SEALED_FLOW_BYTES)
        return false; /* only a UDP port has a use for it */
    if (packet->peer != LEAT_PORT_STRANGER)
        seal_peer(peers, packet->peer)->hears_sealed = true;
    packet->data = (uint8_t *)packet->data + SEAL_HEADER_BYTES;
    packet->was_sealed = true;
    packet->length_bytes -= LEAT_SEALED_OVERHEAD_BYTES;
    return true;
}

/* ---- the flow control of a UDP port ---- */

static uint32_t flow_seal(void *context, unsigned peer, unsigned worker, const void *message,
                          uint8_t *ret_datagram)
{
    struct peer_table *peers = context;
    struct keyring_session *session = seal_session(peers, peer);
    if (session) {
        memcpy(ret_datagram + SEAL_HEADER_BYTES, message, LEAT_PORT_FLOW_BYTES);
        return seal_datagram(peers, session, worker, ret_datagram, LEAT_PORT_FLOW_BYTES, NO_TAIL);
    }
    /* A node that has switched to sealed datagrams sends no cleartext (SE5). */
    if (seal_peer(peers, peer)->sends_sealed || seal_is_required(peers->sealer))
        return 0;
    memcpy(ret_datagram, message, LEAT_PORT_FLOW_BYTES);
    return LEAT_PORT_FLOW_BYTES;
}

/* The UDP source port gave `worker`. It is not authenticated, so the header must agree. */
static const void *flow_open(void *context, const struct leat_packet *packet, unsigned worker)
{
    struct peer_table *peers = context;
    struct leat_sealed_header header;
    int drop = LEAT_WIRE_DROP_TAG;
    if (packet->length_bytes == LEAT_PORT_FLOW_BYTES) {
        if (!seal_is_required(peers->sealer) && !seal_peer(peers, packet->peer)->hears_sealed)
            return packet->data;
        drop = LEAT_WIRE_DROP_CLEARTEXT;
    } else if (leat_sealed_parse(packet->data, packet->length_bytes, &header)) {
        drop = header.from_worker == worker ? open_datagram(peers, packet, &header)
                                            : LEAT_WIRE_DROP_FROM;
    }
    if (drop < 0)
        return (const uint8_t *)packet->data + SEAL_HEADER_BYTES;
    peers->env->drops[drop]++;
    return NULL;
}

struct leat_flow_guard seal_flow_guard(struct peer_table *peers)
{
    return (struct leat_flow_guard){peers, flow_seal, flow_open};
}
