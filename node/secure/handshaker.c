/* SPDX-License-Identifier: Apache-2.0
 *
 * See handshaker.h. Tests: tests/node/test_seal.c, tests/sim/,
 * tests/system/security/test_encryption.py.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "handshaker_private.h"
#include "leat/error.h"
#include "node/node.h"

#define HANDSHAKER_BUSY_NS   25000000u  /* between rounds while a handshake runs */
#define HANDSHAKER_IDLE_NS   250000000u /* and otherwise */
#define HANDSHAKER_LOOK_NS   500000000u /* between looks at the certificate files */
#define HANDSHAKER_SILENT_NS 500000000u /* a silent peer may have lost the session */
#define HANDSHAKER_UNUSED    20u        /* silences, after which a replaced session is wiped */

/* ---- credentials ---- */

static struct leat_credential_files credential_files(const struct leat_config *config)
{
    return (struct leat_credential_files){config->security.ca,
                                          {config->security.certificate, config->security.key}};
}

static int credentials_load(const struct leat_config *config,
                            struct leat_credentials **ret_credentials, char *error,
                            unsigned error_bytes)
{
    const struct leat_credential_files files = credential_files(config);
    return leat_credentials_load(&files, &config->cluster, config->node_id, ret_credentials, error,
                                 error_bytes);
}

/* Of all names, only "localhost" is known to stay on this host. */
static bool links_stay_on_host(const struct leat_config *config)
{
    bool is_loopback = config->net == LEAT_NET_UDP;
    for (uint32_t i = 0; i < config->node_count; i++)
        is_loopback &= config->nodes[i].ipv4 >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET ||
                       strcasecmp(config->nodes[i].host, "localhost") == 0;
    return is_loopback || config->net == LEAT_NET_MEMIF;
}

static int cleartext_check(const struct leat_config *config, char *error, unsigned error_bytes)
{
    int rc = requirement_check(config, error, error_bytes);
    if (rc != LEAT_OK || config->security.allows_cleartext || links_stay_on_host(config))
        return rc;
    (void)snprintf(error, error_bytes,
                   "without a 'security' section, records would cross the network in the clear: "
                   "add one (see 'leat cert --help'), or allow that with the line "
                   "'cleartext: true' in the section 'net'");
    return LEAT_ECONFIG;
}

int leat_node_check_security(const struct leat_config *config, char *error, unsigned error_bytes)
{
    struct leat_credentials *credentials = NULL;
    if (!leat_config_is_secure(config))
        return cleartext_check(config, error, error_bytes);
    int rc = credentials_load(config, &credentials, error, error_bytes);
    leat_credentials_free(credentials);
    return rc;
}

bool leat_node_refuses_cleartext(const struct leat_config *config)
{
    return leat_config_is_secure(config) &&
           (!config->security.migrate || requirement_is_stored(config));
}

/* Sessions stay if the new CAs trust the peer. Each is then replaced by a new handshake. */
static void credentials_adopt(struct handshaker *handshaker, struct leat_credentials *credentials)
{
    leat_credentials_free(handshaker->credentials);
    handshaker->credentials = credentials;
    atomic_store(&handshaker->keyring.own_serial, leat_credentials_serial(credentials));
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++) {
        struct secure_peer *peer = &handshaker->peers[i];
        attempt_end(&peer->attempts[ATTEMPT_INITIATOR]);
        attempt_end(&peer->attempts[ATTEMPT_RESPONDER]);
        peer->retry_ns = 0;
        for (unsigned place = 0; place < KEYRING_SESSIONS_MAX; place++) {
            const struct leat_tls *tls = peer->facts[place].tls;
            if (tls && !leat_tls_is_trusted(tls, credentials))
                sessions_drop(handshaker, peer, place);
        }
    }
}

static uint64_t silent_limit_ns(const struct leat_config *config)
{
    return HANDSHAKER_SILENT_NS + 3 * config->heartbeat_ns;
}

/* Would these credentials split the nodes that are heard now, so that neither this node's side nor
 * the rest is a majority? */
static bool credentials_end_quorum(struct handshaker *handshaker,
                                   const struct leat_credentials *credentials)
{
    unsigned nodes = 1;
    unsigned heard = 0;
    unsigned trusted = 0;
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++) {
        const struct secure_peer *peer = &handshaker->peers[i];
        int sending = peer->node_id != 0 ? sessions_sending(handshaker, peer) : -1;
        nodes += peer->node_id != 0;
        if (sending < 0 || !peer->facts[sending].tls ||
            sessions_opened_ns(handshaker, peer) + silent_limit_ns(handshaker->config) <
                handshaker->now_ns)
            continue;
        heard++;
        trusted += leat_tls_is_trusted(peer->facts[sending].tls, credentials);
    }
    return 2 * (heard + 1) > nodes && 2 * heard <= nodes && 2 * (trusted + 1) <= nodes;
}

/* The files are tried again at each look, because the missing nodes may return. */
static void credentials_put_off(struct handshaker *handshaker, struct leat_credentials *credentials,
                                uint64_t stamp)
{
    leat_credentials_free(credentials);
    if (stamp == handshaker->put_off_stamp)
        return;
    handshaker->put_off_stamp = stamp;
    handshaker_count(handshaker, KEYRING_reload_failures);
    logger_line(handshaker->out, LEAT_LOG_ERROR,
                "keeping the previous certificates: %s does not trust the other nodes, which "
                "would end the quorum; add their CA to it, or restart this node to use it anyway",
                handshaker->config->security.ca);
}

/* An operator replaces the files one by one, so only a second failure is reported. */
static void credentials_look(struct handshaker *handshaker)
{
    const struct leat_credential_files files = credential_files(handshaker->config);
    struct leat_credentials *credentials;
    char error[768];
    if (handshaker->now_ns - handshaker->looked_ns < HANDSHAKER_LOOK_NS)
        return;
    handshaker->looked_ns = handshaker->now_ns;
    uint64_t stamp = leat_credentials_stamp(&files);
    if (stamp == handshaker->stamp)
        return;
    if (credentials_load(handshaker->config, &credentials, error, sizeof(error)) == LEAT_OK) {
        if (credentials_end_quorum(handshaker, credentials)) {
            credentials_put_off(handshaker, credentials, stamp);
            return;
        }
        handshaker->stamp = stamp;
        credentials_adopt(handshaker, credentials);
        handshaker_count(handshaker, KEYRING_reloads);
        logger_line(handshaker->out, LEAT_LOG_INFO,
                    "reloaded the certificates; this node's serial is %" PRIu64,
                    leat_credentials_serial(credentials));
    } else if (stamp == handshaker->failed_stamp) {
        handshaker->stamp = stamp;
        handshaker_count(handshaker, KEYRING_reload_failures);
        logger_line(handshaker->out, LEAT_LOG_ERROR, "keeping the previous certificates: %s",
                    error);
    } else {
        handshaker->failed_stamp = stamp;
    }
}

/* ---- peers ---- */

static void peer_reset(struct handshaker *handshaker, unsigned index, uint32_t node_id)
{
    struct secure_peer *peer = &handshaker->peers[index];
    attempt_end(&peer->attempts[ATTEMPT_INITIATOR]);
    attempt_end(&peer->attempts[ATTEMPT_RESPONDER]);
    for (unsigned place = 0; place < KEYRING_SESSIONS_MAX; place++)
        sessions_drop(handshaker, peer, place);
    *peer = (struct secure_peer){.index = index, .node_id = node_id};
    atomic_store(&handshaker->keyring.peers[index].node_id, node_id);
}

/* SE4. The node with the higher id waits longer, so that one handshake is enough. */
static bool peer_needs_handshake(struct handshaker *handshaker, const struct secure_peer *peer,
                                 uint64_t opened_ns)
{
    const struct leat_config *config = handshaker->config;
    int sending = sessions_sending(handshaker, peer);
    uint64_t heard_ns = opened_ns > peer->confirmed_ns ? opened_ns : peer->confirmed_ns;
    uint64_t rekey_ns = config->security.rekey_ns;
    if (config->node_id > peer->node_id)
        rekey_ns += rekey_ns / 8 + 2 * (uint64_t)HANDSHAKER_IDLE_NS;
    return sending < 0 || peer->facts[sending].reloads != handshaker_reloads(handshaker) ||
           heard_ns + silent_limit_ns(config) < handshaker->now_ns ||
           handshaker->now_ns - peer->confirmed_ns >= rekey_ns;
}

static bool peer_is_only_answered(struct handshaker *handshaker, const struct secure_peer *peer)
{
    return atomic_load(&handshaker->keyring.peers[peer->index].only_answers);
}

/* True: a handshake of this node's is running. */
static bool peer_tick(struct handshaker *handshaker, struct secure_peer *peer)
{
    struct attempt *own = &peer->attempts[ATTEMPT_INITIATOR];
    uint64_t opened_ns = sessions_opened_ns(handshaker, peer);
    peer->was_opened |= opened_ns != 0;
    if (handshaker->now_ns >= peer->refusal_ends_ns)
        atomic_store(&handshaker->keyring.peers[peer->index].refusal, KEYRING_NO_REFUSAL);
    attempt_tick(handshaker, peer);
    sessions_tick(handshaker, peer, HANDSHAKER_UNUSED * silent_limit_ns(handshaker->config));
    bool is_needed = peer_needs_handshake(handshaker, peer, opened_ns);
    if (!peer_is_only_answered(handshaker, peer) && is_needed && own->id == 0 &&
        handshaker->now_ns >= peer->retry_ns)
        attempt_initiate(handshaker, peer);
    return own->id != 0;
}

/* SE5: a migrating node refuses cleartext once every peer has sent it a sealed datagram. It stores
 * that first, so a node that reports `encrypted` never goes back. */
static void requirement_tick(struct handshaker *handshaker, bool all_are_sealed)
{
    struct keyring *keyring = &handshaker->keyring;
    if (handshaker->is_stored || atomic_load(&keyring->disk_failed) ||
        !(all_are_sealed || atomic_load(&keyring->required)))
        return;
    handshaker->is_stored = requirement_store(handshaker->config);
    if (!handshaker->is_stored && errno == EIO) { /* a second flush would prove nothing */
        atomic_store(&keyring->disk_failed, true);
        leat_doorbell_ring(keyring->workers[0].bell);
    } else if (!handshaker->is_stored) {
        logger_limited(handshaker->out, &handshaker->store_rate, handshaker->now_ns,
                       LEAT_LOG_WARNING, "cannot create %s/encrypted: %s",
                       handshaker->config->data_dir, strerror(errno));
    } else if (!atomic_exchange(&keyring->required, true)) {
        logger_line(handshaker->out, LEAT_LOG_INFO,
                    "all links are encrypted: refusing cleartext from now on");
    }
}

uint64_t handshaker_step(struct handshaker *handshaker, uint64_t now_ns)
{
    struct keyring *keyring = &handshaker->keyring;
    struct keyring_datagram item;
    bool all_are_sealed = atomic_load(&keyring->knows_peers);
    bool is_busy = false;
    handshaker->now_ns = now_ns;
    credentials_look(handshaker);
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++) {
        uint32_t node_id = atomic_load(&keyring->peers[i].wanted_id);
        if (node_id != handshaker->peers[i].node_id)
            peer_reset(handshaker, i, node_id);
    }
    for (unsigned i = 0; i < KEYRING_QUEUE_MAX && keyring_pop(&keyring->received, &item); i++) {
        struct secure_peer *peer = &handshaker->peers[item.peer];
        if (peer->node_id == item.handshake.header.from_node)
            attempt_take(handshaker, peer, &item.handshake);
    }
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++) {
        struct secure_peer *peer = &handshaker->peers[i];
        if (peer->node_id == 0)
            continue;
        is_busy |= peer_tick(handshaker, peer);
        all_are_sealed &= peer->was_opened || peer_is_only_answered(handshaker, peer);
    }
    requirement_tick(handshaker, all_are_sealed);
    sessions_reclaim(handshaker, false);
    return is_busy ? HANDSHAKER_BUSY_NS : HANDSHAKER_IDLE_NS;
}

/* ---- the thread ---- */

static void *handshaker_run(void *context)
{
    struct handshaker *handshaker = context;
    const struct leat_doorbell *bell = &handshaker->keyring.thread_bell;
    while (!atomic_load(&handshaker->stop)) {
        struct pollfd wait = {.fd = bell->fd, .events = POLLIN};
        uint64_t rings;
        uint64_t pause_ns = handshaker_step(handshaker, leat_clock_monotonic_ns());
        if (!leat_doorbell_sleep_begin(bell))
            continue;
        if (ppoll(&wait, 1, &(struct timespec){.tv_nsec = (long)pause_ns}, NULL) > 0)
            (void)!read(bell->fd, &rings, sizeof(rings));
        (void)leat_doorbell_sleep_end(bell);
    }
    return NULL;
}

static int handshaker_prepare(struct handshaker *handshaker, char *error, unsigned error_bytes)
{
    const struct leat_config *config = handshaker->config;
    const struct leat_credential_files files = credential_files(config);
    struct keyring *keyring = &handshaker->keyring;
    struct leat_credentials *credentials;
    keyring->epoch_bits =
        config->security.epoch_bits != 0 ? config->security.epoch_bits : LEAT_SEALED_EPOCH_BITS;
    atomic_store(&keyring->required, leat_node_refuses_cleartext(config));
    keyring->thread_bell =
        (struct leat_doorbell){&handshaker->bell_state, eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    if (keyring->thread_bell.fd < 0) {
        (void)snprintf(error, error_bytes, "cannot create an eventfd: %s", strerror(errno));
        return LEAT_ESYSTEM;
    }
    int rc = leat_aead_start();
    if (rc != LEAT_OK) {
        (void)snprintf(error, error_bytes, "%s",
                       rc == LEAT_ENOMEM ? "out of memory"
                                         : "encryption needs a processor with AES-NI and PCLMUL");
        return rc;
    }
    handshaker->stamp = leat_credentials_stamp(&files);
    rc = credentials_load(config, &credentials, error, error_bytes);
    if (rc == LEAT_OK)
        credentials_adopt(handshaker, credentials);
    return rc;
}

static int handshaker_new(const struct leat_config *config, struct node_logger *out,
                          struct handshaker **ret_handshaker, char *error, unsigned error_bytes)
{
    struct handshaker *handshaker = mmap(NULL, sizeof(*handshaker), PROT_READ | PROT_WRITE,
                                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (handshaker == MAP_FAILED)
        return LEAT_ENOMEM;
    handshaker->config = config;
    handshaker->out = out;
    int rc = handshaker_prepare(handshaker, error, error_bytes);
    if (rc == LEAT_OK)
        *ret_handshaker = handshaker;
    else
        handshaker_close(handshaker);
    return rc;
}

int handshaker_open(const struct leat_config *config, struct node_logger *out,
                    struct handshaker **ret_handshaker)
{
    char error[768] = "out of memory";
    *ret_handshaker = NULL;
    int rc = leat_config_is_secure(config)
                 ? handshaker_new(config, out, ret_handshaker, error, sizeof(error))
                 : requirement_check(config, error, sizeof(error));
    if (rc != LEAT_OK)
        logger_line(out, LEAT_LOG_ERROR, "%s", error);
    return rc;
}

struct keyring *handshaker_keyring(struct handshaker *handshaker)
{
    return handshaker ? &handshaker->keyring : NULL;
}

int handshaker_start(struct handshaker *handshaker)
{
    if (!handshaker)
        return LEAT_OK;
    requirement_tick(handshaker, false);
    handshaker->has_thread =
        pthread_create(&handshaker->thread, NULL, handshaker_run, handshaker) == 0;
    return handshaker->has_thread ? LEAT_OK : LEAT_ENOMEM;
}

void handshaker_close(struct handshaker *handshaker)
{
    if (!handshaker)
        return;
    atomic_store(&handshaker->stop, true);
    if (handshaker->has_thread) {
        leat_doorbell_ring(&handshaker->keyring.thread_bell);
        pthread_join(handshaker->thread, NULL);
    }
    for (unsigned i = 0; i < LEAT_PORT_PEERS_MAX; i++)
        peer_reset(handshaker, i, 0);
    sessions_reclaim(handshaker, true);
    leat_credentials_free(handshaker->credentials);
    if (handshaker->keyring.thread_bell.fd >= 0)
        close(handshaker->keyring.thread_bell.fd);
    munmap(handshaker, sizeof(*handshaker));
}
