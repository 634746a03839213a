/* SPDX-License-Identifier: Apache-2.0
 *
 * See seal_rig.h.
 */
#include "seal_rig.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "crypto/certificate.h"

#define CONNECT_ROUNDS_MAX 1000u

struct rig rig;
static char directory[128];
static const struct leat_uuid cluster = {{1, 2, 3}};

/* ---- what the sealer needs of the port and the roster ---- */

/* Only every second datagram gets a buffer of the port, so that both ways of sealing run. */
void *leat_port_draft(struct leat_port *port, uint32_t length_bytes)
{
    static uint8_t draft[RIG_DATAGRAM_BYTES];
    static unsigned calls;
    (void)port;
    memset(draft, 0xa5, sizeof(draft));
    return calls++ % 2 == 0 && length_bytes <= sizeof(draft) ? draft : NULL;
}

int leat_port_send(struct leat_port *port, unsigned peer, unsigned worker, const void *header,
                   uint32_t header_bytes, const void *payload, uint32_t payload_bytes,
                   uint32_t arena, uint64_t payload_pos)
{
    (void)payload, (void)arena, (void)payload_pos;
    LEAT_ASSERT(peer == 0 && worker == 0 && payload_bytes == 0);
    LEAT_ASSERT(header_bytes <= RIG_DATAGRAM_BYTES);
    if (rig.queued == RIG_QUEUE_MAX)
        return LEAT_EAGAIN;
    struct rig_datagram *datagram = &rig.queue[rig.queued++];
    datagram->to = (void *)port == &rig.nodes[0];
    datagram->length_bytes = header_bytes;
    memcpy(datagram->bytes, header, header_bytes);
    return LEAT_OK;
}

uint32_t leat_port_datagram_bytes_max(const struct leat_port *port, unsigned peer)
{
    (void)peer;
    (void)port;
    return RIG_DATAGRAM_BYTES;
}

void leat_port_bundle_limit(struct leat_port *port, unsigned peer, uint32_t bytes_max)
{
    (void)port, (void)peer, (void)bytes_max;
}

bool leat_port_is_full(struct leat_port *port, unsigned peer)
{
    (void)port, (void)peer;
    return rig.is_full || rig.queued == RIG_QUEUE_MAX;
}

const struct leat_node_row *peers_row(const struct peer_table *peers, uint32_t node_id)
{
    return node_id != 0 && peers->directory.nodes[0].node_id == node_id ? peers->directory.nodes
                                                                        : NULL;
}

bool peers_is_founder(const struct peer_table *peers, uint32_t node_id)
{
    (void)peers, (void)node_id;
    return true;
}

int peers_member_of(const struct peer_table *peers, uint32_t node_id)
{
    (void)peers, (void)node_id;
    return -1;
}

uint64_t peers_silent_ns(const struct peer_table *peers, const struct node_peer *peer)
{
    return peers->env->now_ns - peer->links[0].heard_ns;
}

bool peers_is_live(const struct peer_table *peers, const struct node_peer *peer)
{
    return peers_silent_ns(peers, peer) < 1000000000u;
}

void peers_propose_address(struct peer_table *peers, const struct leat_packet *packet,
                           uint32_t node_id, uint8_t worker_count, bool is_lost)
{
    (void)peers, (void)packet, (void)node_id, (void)worker_count, (void)is_lost;
    LEAT_ASSERT(!"the rig has no strangers");
}

/* ---- files ---- */

static const char *path_of(const char *name, unsigned number, char path[LEAT_CONFIG_TEXT_BYTES])
{
    (void)snprintf(path, LEAT_CONFIG_TEXT_BYTES, "%s/%u.%s", directory, number, name);
    return path;
}

static void files_remove(void)
{
    char path[LEAT_CONFIG_TEXT_BYTES];
    for (unsigned number = 0; number < 3; number++) {
        unlink(path_of("crt", number, path));
        unlink(path_of("key", number, path));
    }
    (void)snprintf(path, sizeof(path), "%s/encrypted", directory);
    unlink(path);
    rmdir(directory);
}

static void files_make(void)
{
    char paths[4][LEAT_CONFIG_TEXT_BYTES];
    char error[512];
    (void)snprintf(directory, sizeof(directory), "/tmp/leat-seal-XXXXXX");
    LEAT_ASSERT(mkdtemp(directory) && atexit(files_remove) == 0);
    const struct leat_key_files ca = {path_of("crt", 0, paths[0]), path_of("key", 0, paths[1])};
    LEAT_ASSERT(leat_authority_create(&ca, &cluster, error, sizeof(error)) == LEAT_OK);
    for (unsigned id = 1; id <= 2; id++) {
        const struct leat_key_files own = {path_of("crt", id, paths[2]),
                                           path_of("key", id, paths[3])};
        const struct leat_certificate_name name = {cluster, id, 10};
        LEAT_ASSERT(leat_authority_issue(&ca, &name, &own, error, sizeof(error)) == LEAT_OK);
    }
}

/* ---- nodes ---- */

static void node_start(unsigned number, uint32_t epoch_bits)
{
    struct rig_node *node = &rig.nodes[number];
    struct leat_config *config = &node->config;
    memset(node, 0, sizeof(*node));
    config->cluster = cluster;
    config->node_id = number + 1;
    config->worker_count = 1;
    config->heartbeat_ns = 30000000;
    config->log_severity = LEAT_LOG_ERROR;
    config->security.rekey_ns = 2000000000;
    config->security.epoch_bits = epoch_bits;
    (void)snprintf(config->data_dir, sizeof(config->data_dir), "%s", directory);
    path_of("crt", 0, config->security.ca);
    path_of("crt", number + 1, config->security.certificate);
    path_of("key", number + 1, config->security.key);
    LEAT_ASSERT(logger_open(&node->out, config) == LEAT_OK);
    LEAT_ASSERT(handshaker_open(config, &node->out, &node->handshaker) == LEAT_OK);
    node->env = (struct node_env){.config = config,
                                  .now_ns = rig.now_ns,
                                  .port = (void *)node,
                                  .out = &node->out,
                                  .keyring = handshaker_keyring(node->handshaker)};
    node->env.keyring->workers[0].bell = &node->bell;
    static struct peer_table tables[2];
    static struct sealer sealers[2];
    node->peers = &tables[number];
    memset(&sealers[number], 0, offsetof(struct sealer, stages));
    memset(node->peers, 0, offsetof(struct peer_table, all[1]));
    node->peers->env = &node->env;
    node->peers->sealer = &sealers[number];
    node->peers->sealer->keyring = node->env.keyring;
    node->peers->count = 1;
    node->peers->standing = &node->peers->own_standing;
    node->peers->all[0].node_id = 2 - number;
}

static void node_stop(unsigned number)
{
    handshaker_close(rig.nodes[number].handshaker);
    logger_close(&rig.nodes[number].out);
}

void rig_open(uint32_t epoch_bits)
{
    if (!directory[0])
        files_make();
    rig.now_ns = 1000000000000u;
    rig.is_full = false;
    rig.queued = 0;
    node_start(0, epoch_bits);
    node_start(1, epoch_bits);
}

void rig_close(void)
{
    node_stop(0);
    node_stop(1);
}

void rig_restart(unsigned node)
{
    node_stop(node);
    node_start(node, rig.nodes[node].config.security.epoch_bits);
}

void rig_step(void)
{
    rig.now_ns += RIG_ROUND_NS;
    for (unsigned i = 0; i < 2; i++) {
        struct rig_node *node = &rig.nodes[i];
        node->env.now_ns = rig.now_ns;
        gate_publish_peers(node->peers);
        (void)handshaker_step(node->handshaker, rig.now_ns);
        seal_flush(node->peers);
        (void)seal_end_pass(node->peers);
    }
}

bool rig_deliver(const struct rig_datagram *datagram)
{
    struct rig_node *node = &rig.nodes[datagram->to];
    struct rig_datagram copy = *datagram; /* it is decrypted in place */
    struct leat_packet packet = {.data = copy.bytes, .length_bytes = datagram->length_bytes};
    if (!seal_admit(node->peers, &packet, false))
        return false;
    node->admitted++;
    node->peers->all[0].links[0].heard_ns = rig.now_ns;
    return true;
}

void rig_deliver_all(void)
{
    for (unsigned i = 0; i < rig.queued; i++)
        (void)rig_deliver(&rig.queue[i]);
    rig.queued = 0;
}

void rig_connect(void)
{
    for (unsigned round = 0;
         !rig.nodes[0].env.keyring->peers[0].sending || !rig.nodes[1].env.keyring->peers[0].sending;
         round++) {
        LEAT_ASSERT(round < CONNECT_ROUNDS_MAX);
        rig_step();
        rig_deliver_all();
    }
}

bool rig_seal(unsigned from, const void *payload, uint32_t payload_bytes,
              const struct leat_wire_header *said, struct rig_datagram *ret_datagram)
{
    struct leat_wire_header header = {.magic = LEAT_WIRE_MAGIC, .from_node = from + 1};
    unsigned queued = rig.queued;
    if (said)
        header = *said;
    header.payload_bytes = payload_bytes;
    LEAT_ASSERT(seal_stage(rig.nodes[from].peers, 0, 0, &header, payload) == LEAT_OK);
    seal_flush(rig.nodes[from].peers);
    if (rig.queued == queued)
        return false;
    *ret_datagram = rig.queue[--rig.queued];
    return true;
}

uint64_t rig_counter(unsigned node, enum keyring_counter counter)
{
    return rig.nodes[node].env.keyring->counters[counter];
}
