/* SPDX-License-Identifier: Apache-2.0
 *
 * One TLS handshake over datagrams.
 *
 *   initiator                          responder
 *   HELLO    ------------------------>
 *            <------------------------ ANSWER
 *   may receive
 *   PROOF    ------------------------> may receive and send
 *   may send <------------------------ CONFIRM
 *
 * The initiator repeats its flight on a timer. The responder repeats its own when a flight comes
 * again. A side that fails sends its TLS alert once, as its next flight. An attempt that fails or
 * is displaced changes no confirmed session.
 *
 * Handshake thread. Tests: tests/node/test_seal.c, tests/fuzz/handshake.c, tests/sim/.
 */
#include <inttypes.h>
#include <string.h>

#include "handshaker_private.h"
#include "leat/error.h"

#define ATTEMPT_RESEND_NS  50000000u
#define ATTEMPT_GAP_NS     20000000u /* between a responder's repetitions, or its attempts */
#define ATTEMPT_TIMEOUT_NS 3000000000u
#define ATTEMPT_RETRY_NS   500000000u /* after a failure */
#define ATTEMPT_REFUSAL_NS                                                                         \
    (2 * (uint64_t)ATTEMPT_TIMEOUT_NS) /* a peer that runs refuses again sooner */

/* ---- flights ---- */

static void flight_send(struct handshaker *handshaker, const struct secure_peer *peer,
                        struct attempt *attempt)
{
    struct keyring_datagram item = {
        .peer = peer->index,
        .handshake.header = {.to_node = peer->node_id,
                             .flight = attempt->out_flight,
                             .attempt = attempt->id,
                             .flight_bytes = (uint16_t)attempt->out_bytes},
    };
    for (uint32_t at = 0; at < attempt->out_bytes; at += LEAT_PIECE_BYTES) {
        item.handshake.header.piece = (uint8_t)(at / LEAT_PIECE_BYTES);
        memcpy(item.handshake.piece, attempt->out + at,
               leat_handshake_piece_bytes(&item.handshake.header));
        (void)keyring_push(&handshaker->keyring.to_send, &item); /* or it is lost, and repeated */
    }
    attempt->sent_ns = handshaker->now_ns;
    leat_doorbell_ring(handshaker->keyring.workers[0].bell);
}

/* Takes what TLS has for the peer as the flight after the awaited one. */
static void flight_prepare(struct attempt *attempt)
{
    attempt->out_bytes = leat_tls_output(attempt->tls, attempt->out, FLIGHT_BYTES_MAX);
    attempt->out_flight = (uint8_t)(attempt->awaited + 1);
    attempt->awaited += 2;
    attempt->in_pieces = 0;
}

/* True: the flight is complete. */
static bool flight_collect(struct attempt *attempt, const struct leat_handshake *handshake)
{
    const struct leat_handshake_header *header = &handshake->header;
    if (attempt->in_pieces == 0)
        attempt->in_bytes = header->flight_bytes;
    if (header->flight_bytes != attempt->in_bytes)
        return false;
    memcpy(attempt->in + (size_t)header->piece * LEAT_PIECE_BYTES, handshake->piece,
           leat_handshake_piece_bytes(header));
    attempt->in_pieces |= 1u << header->piece;
    if (header->flight <= LEAT_FLIGHT_ANSWER)
        attempt->peer_workers = header->worker_count;
    return (uint32_t)__builtin_popcount(attempt->in_pieces) * LEAT_PIECE_BYTES >= attempt->in_bytes;
}

/* ---- beginning and end ---- */

void attempt_end(struct attempt *attempt)
{
    leat_tls_free(attempt->tls);
    *attempt = (struct attempt){.id = 0};
}

static void attempt_begin(struct handshaker *handshaker, struct secure_peer *peer,
                          enum attempt_role role, uint64_t id)
{
    attempt_end(&peer->attempts[role]);
    peer->attempts[role] = (struct attempt){
        .id = id,
        .began_ns = handshaker->now_ns,
        .reloads = handshaker_reloads(handshaker),
        .awaited = role == ATTEMPT_RESPONDER ? LEAT_FLIGHT_HELLO : 0,
        .in = handshaker->flights[peer->index][role][0],
        .out = handshaker->flights[peer->index][role][1],
    };
}

static uint64_t attempt_serial_min(struct handshaker *handshaker, const struct secure_peer *peer)
{
    return atomic_load(&handshaker->keyring.peers[peer->index].serial_min);
}

static struct leat_tls *attempt_tls(struct handshaker *handshaker, const struct secure_peer *peer,
                                    bool initiates)
{
    const struct leat_certificate_name name = {handshaker->config->cluster, peer->node_id,
                                               attempt_serial_min(handshaker, peer)};
    return leat_tls_new(handshaker->credentials, initiates, &name);
}

void attempt_initiate(struct handshaker *handshaker, struct secure_peer *peer)
{
    struct attempt *attempt = &peer->attempts[ATTEMPT_INITIATOR];
    struct leat_uuid random;
    uint64_t id;
    if (leat_uuid_random(&random) != LEAT_OK)
        return;
    memcpy(&id, random.bytes, sizeof(id)); /* its version bits are not zero */
    attempt_begin(handshaker, peer, ATTEMPT_INITIATOR, id);
    attempt->tls = attempt_tls(handshaker, peer, true);
    if (!attempt->tls || leat_tls_input(attempt->tls, NULL, 0) != LEAT_TLS_RUNNING) {
        attempt_end(attempt);
        return;
    }
    flight_prepare(attempt);
    flight_send(handshaker, peer, attempt);
}

static void refusal_note(struct handshaker *handshaker, struct secure_peer *peer,
                         enum leat_tls_state state)
{
    uint8_t refusal = state == LEAT_TLS_UNTRUSTED  ? KEYRING_UNTRUSTED
                      : state == LEAT_TLS_REVOKED  ? KEYRING_REVOKED
                      : state == LEAT_TLS_REJECTED ? KEYRING_REJECTED
                                                   : KEYRING_NO_REFUSAL;
    _Atomic uint8_t *noted = &handshaker->keyring.peers[peer->index].refusal;
    /* Nodes of two CAs refuse each other in turn. This node's own reason says more. */
    if (refusal == KEYRING_NO_REFUSAL ||
        (refusal == KEYRING_REJECTED && *noted != KEYRING_NO_REFUSAL && *noted != refusal))
        return;
    atomic_store(noted, refusal);
    peer->refusal_ends_ns = handshaker->now_ns + ATTEMPT_REFUSAL_NS;
}

/* The attempt keeps its id, so that repetitions of its flights are ignored. */
static void attempt_fail(struct handshaker *handshaker, struct secure_peer *peer,
                         struct attempt *attempt, enum leat_tls_state state)
{
    handshaker_count(handshaker, state == LEAT_TLS_UNTRUSTED  ? KEYRING_refused_untrusted
                                 : state == LEAT_TLS_REVOKED  ? KEYRING_refused_revoked
                                 : state == LEAT_TLS_REJECTED ? KEYRING_rejected_by_peer
                                                              : KEYRING_refused_malformed);
    refusal_note(handshaker, peer, state);
    logger_limited(handshaker->out, &peer->rate, handshaker->now_ns, LEAT_LOG_WARNING,
                   state == LEAT_TLS_REJECTED ? "node %" PRIu32 " refuses this node's handshake: %s"
                                              : "node %" PRIu32 ": handshake refused: %s",
                   peer->node_id, leat_tls_reason(attempt->tls));
    flight_prepare(attempt);
    if (attempt->out_flight <= LEAT_FLIGHT_CONFIRM && state != LEAT_TLS_REJECTED)
        flight_send(handshaker, peer, attempt);
    uint64_t id = attempt->id;
    attempt_end(attempt);
    if (attempt == &peer->attempts[ATTEMPT_INITIATOR])
        peer->retry_ns = handshaker->now_ns + ATTEMPT_RETRY_NS;
    else
        *attempt = (struct attempt){.id = id, .began_ns = handshaker->now_ns, .awaited = UINT8_MAX};
}

/* ---- the steps; each returns LEAT_TLS_DONE or why it failed ---- */

static enum leat_tls_state terms_set(struct attempt *attempt, uint32_t initiator_workers,
                                     uint32_t responder_workers)
{
    attempt->terms = (struct handshake_terms){.initiator_workers = (uint8_t)initiator_workers,
                                              .responder_workers = (uint8_t)responder_workers};
    return leat_tls_export(attempt->tls, "session", 7, (uint8_t *)&attempt->terms.session,
                           sizeof(attempt->terms.session))
               ? LEAT_TLS_DONE
               : LEAT_TLS_FAILED;
}

static enum leat_tls_state terms_check(struct attempt *attempt)
{
    struct handshake_terms said;
    enum leat_tls_state state = leat_tls_read(attempt->tls, &said, sizeof(said));
    if (state == LEAT_TLS_DONE && memcmp(&said, &attempt->terms, sizeof(said)) != 0)
        return LEAT_TLS_FAILED;
    return state;
}

static enum leat_tls_state terms_accept(struct handshaker *handshaker, struct secure_peer *peer,
                                        struct attempt *attempt)
{
    return sessions_add(handshaker, peer, attempt) &&
                   leat_tls_write(attempt->tls, &attempt->terms, sizeof(attempt->terms))
               ? LEAT_TLS_DONE
               : LEAT_TLS_FAILED;
}

static enum leat_tls_state attempt_step(struct handshaker *handshaker, struct secure_peer *peer,
                                        struct attempt *attempt)
{
    uint32_t own_workers = handshaker->config->worker_count;
    enum leat_tls_state state = leat_tls_input(attempt->tls, attempt->in, attempt->in_bytes);
    if (attempt->awaited == LEAT_FLIGHT_HELLO)
        return state == LEAT_TLS_RUNNING ? LEAT_TLS_DONE : LEAT_TLS_FAILED;
    if (state != LEAT_TLS_DONE)
        return state;
    if (leat_tls_peer_serial(attempt->tls) < attempt_serial_min(handshaker, peer))
        return LEAT_TLS_REVOKED; /* since the attempt began */
    if (attempt->awaited == LEAT_FLIGHT_CONFIRM)
        return terms_check(attempt);
    if (attempt->awaited == LEAT_FLIGHT_ANSWER)
        state = terms_set(attempt, own_workers, attempt->peer_workers);
    else if ((state = terms_set(attempt, attempt->peer_workers, own_workers)) == LEAT_TLS_DONE)
        state = terms_check(attempt);
    return state == LEAT_TLS_DONE ? terms_accept(handshaker, peer, attempt) : state;
}

static void attempt_advance(struct handshaker *handshaker, struct secure_peer *peer,
                            struct attempt *attempt)
{
    uint8_t flight = attempt->awaited;
    if (flight == LEAT_FLIGHT_HELLO)
        attempt->tls = attempt_tls(handshaker, peer, false);
    if (!attempt->tls) {
        attempt_end(attempt);
        return;
    }
    enum leat_tls_state state = attempt_step(handshaker, peer, attempt);
    if (state != LEAT_TLS_DONE) {
        attempt_fail(handshaker, peer, attempt, state);
        return;
    }
    flight_prepare(attempt);
    if (flight >= LEAT_FLIGHT_PROOF)
        (void)sessions_confirm(handshaker, peer, attempt);
    if (flight == LEAT_FLIGHT_CONFIRM)
        attempt_end(attempt);
    else
        flight_send(handshaker, peer, attempt);
}

/* ---- events ---- */

void attempt_take(struct handshaker *handshaker, struct secure_peer *peer,
                  const struct leat_handshake *handshake)
{
    const struct leat_handshake_header *header = &handshake->header;
    bool responds = header->flight == LEAT_FLIGHT_HELLO || header->flight == LEAT_FLIGHT_PROOF;
    struct attempt *attempt = &peer->attempts[responds ? ATTEMPT_RESPONDER : ATTEMPT_INITIATOR];
    if (header->flight == LEAT_FLIGHT_CHALLENGE) { /* the last flight had an old token */
        if (attempt->id != 0)
            flight_send(handshaker, peer, attempt);
        return;
    }
    if (header->flight == LEAT_FLIGHT_HELLO && header->attempt != attempt->id &&
        (attempt->id == 0 || handshaker->now_ns - attempt->began_ns >= ATTEMPT_GAP_NS))
        attempt_begin(handshaker, peer, ATTEMPT_RESPONDER, header->attempt);
    if (attempt->id == 0 || header->attempt != attempt->id)
        return;
    if (header->flight == attempt->awaited && flight_collect(attempt, handshake))
        attempt_advance(handshaker, peer, attempt);
    else if (responds && header->flight + 1 == attempt->out_flight &&
             handshaker->now_ns - attempt->sent_ns >= ATTEMPT_GAP_NS)
        flight_send(handshaker, peer, attempt);
}

void attempt_tick(struct handshaker *handshaker, struct secure_peer *peer)
{
    struct attempt *own = &peer->attempts[ATTEMPT_INITIATOR];
    for (unsigned role = ATTEMPT_INITIATOR; role <= ATTEMPT_RESPONDER; role++) {
        struct attempt *attempt = &peer->attempts[role];
        if (attempt->id != 0 && handshaker->now_ns - attempt->began_ns >= ATTEMPT_TIMEOUT_NS)
            attempt_end(attempt);
    }
    if (own->id != 0 && handshaker->now_ns - own->sent_ns >= ATTEMPT_RESEND_NS)
        flight_send(handshaker, peer, own);
}
