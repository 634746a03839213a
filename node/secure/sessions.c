/* SPDX-License-Identifier: Apache-2.0
 *
 * The sessions' keys. Each session has a mapping of its own, which is wiped before it is released.
 * Handshake thread. Tests: tests/node/test_seal.c, tests/sim/.
 */
#include <inttypes.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "handshaker_private.h"

/* The exporter's context: it makes each channel's secret differ from all others. */
struct channel_name {
    uint32_t from_node;
    uint16_t from_worker;
    uint16_t to_worker;
};

static struct keyring_peer *peer_keys(struct handshaker *handshaker, const struct secure_peer *peer)
{
    return &handshaker->keyring.peers[peer->index];
}

static size_t session_bytes(uint32_t channel_count)
{
    return sizeof(struct keyring_session) + channel_count * sizeof(struct keyring_channel);
}

static void session_free(struct keyring_session *session)
{
    size_t bytes = session_bytes(session->channel_count);
    leat_aead_wipe(session, bytes);
    munmap(session, bytes);
}

/* Returns the new generation. */
static uint64_t sessions_announce(struct handshaker *handshaker)
{
    uint64_t generation = atomic_fetch_add(&handshaker->keyring.generation, 1) + 1;
    for (unsigned i = 0; i < handshaker->config->worker_count; i++)
        leat_doorbell_ring(handshaker->keyring.workers[i].bell);
    return generation;
}

/* ---- keys ---- */

/* SE4: each channel has the key of its next epoch before the worker needs it. */
static bool sessions_derive(struct keyring_session *session)
{
    for (uint32_t i = 0; i < session->channel_count; i++) {
        struct keyring_channel *channel = &session->channels[i];
        uint64_t next = atomic_load(&channel->derived);
        for (; next <= atomic_load(&channel->epoch) + 1; next++) {
            if (!leat_aead_derive(channel->secret, next, &channel->keys[next % KEYRING_EPOCHS]))
                return false;
            atomic_store(&channel->derived, next + 1);
        }
    }
    return true;
}

static bool session_export(const struct handshaker *handshaker, struct keyring_session *session,
                           struct leat_tls *tls)
{
    uint32_t own_id = handshaker->config->node_id;
    for (uint32_t pair = 0; pair < session->channel_count / 2; pair++) {
        uint16_t own = (uint16_t)(pair / session->peer_workers);
        uint16_t other = (uint16_t)(pair % session->peer_workers);
        const struct channel_name names[] = {[KEYRING_SENDS] = {own_id, own, other},
                                             [KEYRING_RECEIVES] = {session->node_id, other, own}};
        for (unsigned direction = KEYRING_SENDS; direction <= KEYRING_RECEIVES; direction++) {
            if (!leat_tls_export(tls, &names[direction], sizeof(names[0]),
                                 keyring_channel(session, own, other, direction)->secret,
                                 LEAT_AEAD_SECRET_BYTES))
                return false;
        }
    }
    return true;
}

/* ---- coming and going ---- */

int sessions_sending(struct handshaker *handshaker, const struct secure_peer *peer)
{
    struct keyring_peer *keys = peer_keys(handshaker, peer);
    struct keyring_session *sending = atomic_load(&keys->sending);
    for (int i = 0; sending && i < (int)KEYRING_SESSIONS_MAX; i++) {
        if (atomic_load(&keys->sessions[i]) == sending)
            return i;
    }
    return -1;
}

/* 0: the place is free. */
static uint64_t place_used_ns(struct handshaker *handshaker, const struct secure_peer *peer,
                              unsigned place)
{
    struct keyring_session *session = atomic_load(&peer_keys(handshaker, peer)->sessions[place]);
    uint64_t opened_ns = session ? atomic_load(&session->opened_ns) : 0;
    return opened_ns > peer->facts[place].made_ns ? opened_ns : peer->facts[place].made_ns;
}

static unsigned place_to_reuse(struct handshaker *handshaker, const struct secure_peer *peer)
{
    int sending = sessions_sending(handshaker, peer);
    unsigned best = sending == 0;
    for (unsigned i = 0; i < KEYRING_SESSIONS_MAX; i++) {
        if ((int)i != sending &&
            place_used_ns(handshaker, peer, i) < place_used_ns(handshaker, peer, best))
            best = i;
    }
    return best;
}

void sessions_drop(struct handshaker *handshaker, struct secure_peer *peer, unsigned place)
{
    struct keyring_peer *keys = peer_keys(handshaker, peer);
    struct keyring_session *session = atomic_exchange(&keys->sessions[place], NULL);
    if (!session)
        return;
    if (atomic_load(&keys->sending) == session) {
        atomic_store(&keys->sending, NULL);
        atomic_store(&keys->serial, 0);
    }
    leat_tls_free(peer->facts[place].tls);
    peer->facts[place] = (struct session_facts){.tls = NULL};
    LEAT_ASSERT(handshaker->retired_count < RETIRED_MAX); /* sessions_add() keeps half free */
    handshaker->retired[handshaker->retired_count++] =
        (struct retired_session){session, sessions_announce(handshaker)};
}

bool sessions_add(struct handshaker *handshaker, struct secure_peer *peer,
                  const struct attempt *attempt)
{
    uint32_t channel_count = 2 * handshaker->config->worker_count * attempt->peer_workers;
    if (handshaker->retired_count >= RETIRED_MAX / 2)
        return false;
    struct keyring_session *session =
        mmap(NULL, session_bytes(channel_count), PROT_READ | PROT_WRITE,
             MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (session == MAP_FAILED)
        return false;
    session->id = attempt->terms.session;
    session->node_id = peer->node_id;
    session->peer_workers = attempt->peer_workers;
    session->channel_count = channel_count;
    if (!session_export(handshaker, session, attempt->tls) || !sessions_derive(session)) {
        session_free(session);
        return false;
    }
    unsigned place = place_to_reuse(handshaker, peer);
    sessions_drop(handshaker, peer, place);
    peer->facts[place] =
        (struct session_facts){.made_ns = handshaker->now_ns, .reloads = attempt->reloads};
    atomic_store(&peer_keys(handshaker, peer)->sessions[place], session);
    return true;
}

bool sessions_confirm(struct handshaker *handshaker, struct secure_peer *peer,
                      struct attempt *attempt)
{
    struct keyring_peer *keys = peer_keys(handshaker, peer);
    for (unsigned i = 0; i < KEYRING_SESSIONS_MAX; i++) {
        struct keyring_session *session = atomic_load(&keys->sessions[i]);
        if (!session || session->id != attempt->terms.session || peer->facts[i].tls)
            continue;
        uint64_t serial = leat_tls_peer_serial(attempt->tls);
        if (atomic_exchange(&keys->serial, serial) != serial)
            logger_line(handshaker->out, LEAT_LOG_INFO,
                        "node %" PRIu32 " is authenticated, certificate serial %" PRIu64,
                        peer->node_id, serial);
        peer->facts[i].tls = attempt->tls;
        attempt->tls = NULL;
        peer->confirmed_ns = handshaker->now_ns;
        atomic_store(&keys->sending, session);
        handshaker_count(handshaker, KEYRING_handshakes);
        (void)sessions_announce(handshaker);
        return true;
    }
    return false;
}

uint64_t sessions_opened_ns(struct handshaker *handshaker, const struct secure_peer *peer)
{
    uint64_t newest_ns = 0;
    for (unsigned i = 0; i < KEYRING_SESSIONS_MAX; i++) {
        struct keyring_session *session = atomic_load(&peer_keys(handshaker, peer)->sessions[i]);
        uint64_t opened_ns = session ? atomic_load(&session->opened_ns) : 0;
        newest_ns = opened_ns > newest_ns ? opened_ns : newest_ns;
    }
    return newest_ns;
}

/* An unconfirmed session has no certificate to check again. It ends when its attempt does. */
void sessions_tick(struct handshaker *handshaker, struct secure_peer *peer, uint64_t idle_ns)
{
    struct keyring_peer *keys = peer_keys(handshaker, peer);
    for (unsigned i = 0; i < KEYRING_SESSIONS_MAX; i++) {
        struct keyring_session *session = atomic_load(&keys->sessions[i]);
        const struct leat_tls *tls = peer->facts[i].tls;
        if (!session)
            continue;
        const struct attempt *own = &peer->attempts[ATTEMPT_INITIATOR];
        bool is_orphan = !tls && !(own->tls && own->terms.session == session->id);
        bool is_revoked = tls && leat_tls_peer_serial(tls) < atomic_load(&keys->serial_min);
        bool is_idle = session != atomic_load(&keys->sending) &&
                       place_used_ns(handshaker, peer, i) + idle_ns < handshaker->now_ns;
        if (is_orphan || is_revoked || is_idle)
            sessions_drop(handshaker, peer, i);
        else
            (void)sessions_derive(session); /* or in the next round */
    }
}

void sessions_reclaim(struct handshaker *handshaker, bool all)
{
    uint64_t seen = UINT64_MAX;
    uint32_t kept = 0;
    for (unsigned i = 0; i < handshaker->config->worker_count && !all; i++) {
        /* pairs with the release in seal_end_pass() */
        uint64_t generation = atomic_load(&handshaker->keyring.workers[i].generation);
        seen = generation < seen ? generation : seen;
    }
    for (uint32_t i = 0; i < handshaker->retired_count; i++) {
        if (handshaker->retired[i].generation <= seen)
            session_free(handshaker->retired[i].session);
        else
            handshaker->retired[kept++] = handshaker->retired[i];
    }
    handshaker->retired_count = kept;
}
