/* SPDX-License-Identifier: Apache-2.0
 *
 * See sealing.h.
 */
#include "sealing.h"

#include <stdio.h>
#include <string.h>

#include "base/crc.h"
#include "check.h"
#include "draw.h"
#include "faults.h"
#include "map.h"
#include "seal.h"

#define EPOCH_BITS_MOST   10u  /* three such epochs fit the replay window */
#define PIECE_BYTES_LEAST 380u /* of a forwarded record, on a path that loses large datagrams */

enum sealed_state { SEALED_UNKNOWN, SEALED_SENT, SEALED_ADMITTED };

static struct sim_map nonces;    /* by key and counter: which of all seals used them */
static struct sim_map epochs;    /* by key: the epoch of its first counter */
static struct sim_map datagrams; /* by their bytes, and each state that they have reached */
static bool has_required[SIM_HOSTS_MAX];
static struct {
    uint32_t length_bytes;
    uint8_t bytes[DATAGRAM_BYTES];
} last_text;

/* ---- settings ---- */

void sealing_draw(void)
{
    draw.encrypt = world_draw(STREAM_SEALING, 3) == 0 ? 2 : 1;
    draw.rekey_ms = world_log_uniform(STREAM_SEALING, 100, 20000);
    draw.epoch_bits = world_between(STREAM_SEALING, 6, EPOCH_BITS_MOST);
    /* A worker forwards a record in one pass, and has only the next epoch's key in advance. */
    while ((uint64_t)PIECE_BYTES_LEAST << draw.epoch_bits < draw.entry_kib << 10)
        draw.epoch_bits++;
    draw.reissue_ms = world_draw(STREAM_SEALING, 2) * world_between(STREAM_SEALING, 600, 5000);
}

void sealing_configure(struct sim_node *node)
{
    struct leat_config *config = &node->config;
    bool is_founder = node->host.number < draw.nodes;
    if (draw.encrypt == 0 || node->host.number == SIM_CLONE ||
        (draw.encrypt == 2 && is_founder && world_draw(STREAM_SEALING, 4) == 0))
        return;
    if (draw.encrypt == 2) /* a file that omits a peer would end the migration too early */
        draw.mistake_ppm = 0;
    (void)snprintf(config->security.ca, sizeof(config->security.ca), "/ca.crt");
    config->security.migrate = draw.encrypt == 2;
    config->security.rekey_ns = draw.rekey_ms * SIM_MS;
    config->security.epoch_bits = (uint32_t)draw.epoch_bits;
}

uint64_t sealing_serial(void)
{
    uint64_t offset_ms = sim_current->process->host->number * 211ull;
    return 1 + (draw.reissue_ms > 0 ? (world.now_ns / SIM_MS + offset_ms) / draw.reissue_ms : 0);
}

/* ---- SE5 ---- */

bool sealing_is_cleartext(const void *datagram)
{
    uint32_t magic;
    memcpy(&magic, datagram, sizeof(magic));
    return magic != LEAT_SEALED_MAGIC && magic != LEAT_HANDSHAKE_MAGIC;
}

/* A node whose disk was replaced, or lost what it had stored, may have forgotten. */
static bool must_refuse_cleartext(unsigned node)
{
    const struct sim_node *own = &cluster.nodes[node];
    return draw.encrypt == 1 || (has_required[node] && !own->victim && !own->host.hurt);
}

static unsigned node_look(const struct peer_table *peers)
{
    unsigned node = sim_current->process->host->number;
    if (!has_required[node] && peers->sealer->keyring->required) {
        has_required[node] = true;
        reached.migrated += draw.encrypt == 2;
    }
    return node;
}

void sealing_check_sent(unsigned node, const void *datagram)
{
    if (draw.encrypt != 0 && sealing_is_cleartext(datagram) && must_refuse_cleartext(node))
        world_fail("SE5", "node %u sends cleartext after it required encryption", node + 1);
}

/* ---- sending ---- */

int __real_seal_stage(struct peer_table *peers, unsigned peer, unsigned to_worker,
                      const struct leat_wire_header *header, const void *payload);
int __wrap_seal_stage(struct peer_table *peers, unsigned peer, unsigned to_worker,
                      const struct leat_wire_header *header, const void *payload);
int __wrap_seal_stage(struct peer_table *peers, unsigned peer, unsigned to_worker,
                      const struct leat_wire_header *header, const void *payload)
{
    check_sent(node_look(peers), sim_current->process, header,
               (uint32_t)sizeof(*header) + header->body_bytes, payload);
    return __real_seal_stage(peers, peer, to_worker, header, payload);
}

static uint64_t datagram_name(const uint8_t *bytes, uint32_t length_bytes)
{
    uint32_t tag = 0;
    memcpy(&tag, bytes + length_bytes - sizeof(tag), sizeof(tag));
    return (uint64_t)tag << 32 | leat_crc32c(0, bytes, length_bytes);
}

static void datagram_reach(uint64_t name, enum sealed_state state)
{
    (void)map_put(&datagrams, (struct sim_map_key){name, state, 0}, 1);
}

static enum sealed_state datagram_state(uint64_t name)
{
    uint64_t value;
    if (map_get(&datagrams, (struct sim_map_key){name, SEALED_ADMITTED, 0}, &value))
        return SEALED_ADMITTED;
    return map_get(&datagrams, (struct sim_map_key){name, SEALED_SENT, 0}, &value) ? SEALED_SENT
                                                                                   : SEALED_UNKNOWN;
}

void __real_leat_aead_seal(const struct leat_aead_key *key, uint64_t counter, const void *header,
                           uint32_t header_bytes, uint8_t *text, uint32_t text_bytes,
                           struct leat_aead_tail tail);
void __wrap_leat_aead_seal(const struct leat_aead_key *key, uint64_t counter, const void *header,
                           uint32_t header_bytes, uint8_t *text, uint32_t text_bytes,
                           struct leat_aead_tail tail);
void __wrap_leat_aead_seal(const struct leat_aead_key *key, uint64_t counter, const void *header,
                           uint32_t header_bytes, uint8_t *text, uint32_t text_bytes,
                           struct leat_aead_tail tail)
{
    unsigned node = sim_current->process->host->number;
    uint64_t name; /* the first round key is the key's beginning */
    memcpy(&name, key->opaque, sizeof(name));
    uint64_t epoch = counter >> draw.epoch_bits;
    if (map_put(&nonces, (struct sim_map_key){name, counter, 0}, reached.sealed) != reached.sealed)
        world_fail("SE1", "node %u seals with nonce %lu, which is not new for its key (SE1, SE2)",
                   node + 1, (unsigned long)counter);
    if (map_put(&epochs, (struct sim_map_key){name, 0, 0}, epoch) != epoch)
        world_fail("SE4", "node %u seals in epoch %lu with the key of another one", node + 1,
                   (unsigned long)epoch);
    last_text.length_bytes = text_bytes + tail.length_bytes;
    memcpy(last_text.bytes, text, text_bytes);
    if (tail.length_bytes > 0)
        memcpy(last_text.bytes + text_bytes, tail.bytes, tail.length_bytes);
    __real_leat_aead_seal(key, counter, header, header_bytes, text, text_bytes, tail);
    datagram_reach(datagram_name(header, last_text.length_bytes + LEAT_SEALED_OVERHEAD_BYTES),
                   SEALED_SENT);
    reached.sealed++;
}

/* ---- receiving ---- */

bool __real_seal_admit(struct peer_table *peers, struct leat_packet *packet, bool is_lost);
bool __wrap_seal_admit(struct peer_table *peers, struct leat_packet *packet, bool is_lost);
bool __wrap_seal_admit(struct peer_table *peers, struct leat_packet *packet, bool is_lost)
{
    bool is_cleartext = sealing_is_cleartext(packet->data);
    uint64_t name = is_cleartext ? 0 : datagram_name(packet->data, packet->length_bytes);
    unsigned node = node_look(peers);
    uint64_t replays = peers->env->drops[LEAT_WIRE_DROP_REPLAYED];
    bool is_admitted = __real_seal_admit(peers, packet, is_lost);
    bool is_replay = peers->env->drops[LEAT_WIRE_DROP_REPLAYED] != replays;
    if (!is_admitted && !is_replay)
        return false;
    if (is_cleartext) {
        if (must_refuse_cleartext(node))
            world_fail("SE5", "node %u takes cleartext after it required encryption", node + 1);
        return true;
    }
    enum sealed_state state = datagram_state(name);
    if (is_admitted && state != SEALED_SENT)
        world_fail("SE3", "node %u takes a datagram %s", node + 1,
                   state == SEALED_ADMITTED ? "twice" : "that no node sealed");
    if (is_replay && state == SEALED_SENT && draw.epoch_bits <= EPOCH_BITS_MOST)
        world_fail("SE3", "node %u takes a new, authentic datagram for a replay", node + 1);
    if (is_admitted)
        datagram_reach(name, SEALED_ADMITTED);
    return is_admitted;
}

/* ---- forgeries ---- */

/* It does not know the token. */
static void forge_handshake(struct datagram *datagram)
{
    struct leat_handshake *handshake = (void *)datagram->bytes;
    handshake->header.echo ^= 1 + world_draw(STREAM_SEALING, UINT32_MAX);
    handshake->header.token ^= world_draw(STREAM_SEALING, 2);
    handshake->header.attempt ^= world_draw(STREAM_SEALING, 2);
    (void)leat_handshake_finish(handshake);
}

struct datagram *sealing_forge(const struct datagram *beside)
{
    const struct leat_sealed_header *real = (const void *)beside->bytes;
    struct datagram *datagram;
    fault_counts.foreign++;
    if (real->magic == LEAT_SEALED_MAGIC && must_refuse_cleartext(beside->to) &&
        world_draw(STREAM_SEALING, 2)) {
        datagram = datagram_new(last_text.length_bytes);
        memcpy(datagram->bytes, last_text.bytes, last_text.length_bytes);
        return datagram;
    }
    datagram = datagram_copy(beside);
    struct leat_sealed_header *header = (void *)datagram->bytes;
    if (real->magic == LEAT_HANDSHAKE_MAGIC)
        forge_handshake(datagram);
    else
        header->counter += 1 + world_draw(STREAM_SEALING, 16);
    return datagram;
}
