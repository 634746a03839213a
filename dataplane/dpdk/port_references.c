/* SPDX-License-Identifier: Apache-2.0
 *
 * Payloads that a device reads from an arena (docs/internals/network.md#sending-by-reference).
 *
 *   head mbuf: all headers --> tail mbuf, whose external buffer is the payload in the arena
 *
 * Tails are counted for each chunk of an arena. A chunk's count starts at 1, which is ours. Each
 * tail adds 1 until the driver frees it, on any thread. Most drivers do that only when later frames
 * need the descriptor, so a recall sends filler frames. It resets a card that takes none.
 *
 * Threads: the worker. The table is the host's, because a device holds tails until it is stopped.
 * Tests: tests/dataplane/test_memif.c, tests/pci.
 */
#include "port_dpdk.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "leat/error.h"

#define CHUNK_SHIFT 18u
#define CHUNKS_MAX  256u

#define RECALL_BURST       32u                 /* filler frames in a pass */
#define RECALL_FRAMES_MAX  (4u * BUFFERS_RING) /* more frames than these free nothing */
#define RECALL_PATIENCE_NS 1000000000u         /* without progress; then the card is reset */
#define FILLER_ETHERTYPE   0x88b5u             /* IEEE 802's for local experiments */
#define FILLER_BYTES       60u

_Static_assert(BUFFERS_TAILS < UINT16_MAX, "rte_mbuf_ext_shared_info counts in 16 bits");

struct chunk {
    struct rte_mbuf_ext_shared_info info;
    struct chunk *next; /* of the same arena, or among the free ones */
    uint64_t lowest_pos;
    uint16_t arena;
    uint8_t lane;
    bool is_used;
    bool is_recalled; /* it takes no more tails */
};

struct port_references {
    struct rte_mempool *tails;
    struct chunk *free;
    uint64_t swept_ns; /* the last pass that found no free chunk */
    struct chunk chunks[CHUNKS_MAX];
    struct chunk *of_arena[LEAT_PORT_ARENAS_MAX]; /* the newest first */
};

int port_references_open(struct leat_port *port)
{
    struct port_references **kept = &port->host->references[port->worker];
    if (*kept == NULL) { /* else the worker's port was open before */
        struct port_references *references = calloc(1, sizeof(*references));
        if (references == NULL)
            return LEAT_ENOMEM;
        for (unsigned i = 0; i < CHUNKS_MAX; i++) {
            references->chunks[i].next = references->free;
            references->free = &references->chunks[i];
        }
        references->tails = port_device_tail_pool(port->host, port->worker);
        if (references->tails == NULL) {
            free(references);
            return LEAT_ENOMEM;
        }
        *kept = references;
    }
    port->references = *kept;
    return 0;
}

void port_references_free(struct port_references *references)
{
    if (references != NULL)
        rte_mempool_free(references->tails);
    free(references);
}

/* --- chunks */

static void chunk_freed(void *address, void *opaque)
{
    (void)address, (void)opaque; /* never called: our own count keeps the chunk */
}

static bool chunk_is_held(const struct chunk *chunk)
{
    return rte_mbuf_ext_refcnt_read(&chunk->info) > 1;
}

/* Frees the arena's chunks that no tail refers to. Returns the lowest position of the others. */
static uint64_t chunks_prune(struct port_references *references, uint32_t arena)
{
    uint64_t lowest_pos = UINT64_MAX;
    for (struct chunk **link = &references->of_arena[arena], *chunk; (chunk = *link) != NULL;) {
        if (chunk_is_held(chunk)) {
            lowest_pos = RTE_MIN(lowest_pos, chunk->lowest_pos);
            link = &chunk->next;
            continue;
        }
        *link = chunk->next;
        *chunk = (struct chunk){.next = references->free};
        references->free = chunk;
    }
    return lowest_pos;
}

/* Nobody asks about an idle log, so its chunks are found here. */
static void chunks_sweep(struct port_references *references, uint64_t now_ns)
{
    if (references->swept_ns == now_ns)
        return;
    references->swept_ns = now_ns;
    for (unsigned i = 0; i < CHUNKS_MAX; i++) {
        const struct chunk *chunk = &references->chunks[i];
        if (chunk->is_used && !chunk_is_held(chunk))
            chunks_prune(references, chunk->arena);
    }
}

/* NULL: all chunks are in use. */
static struct chunk *chunk_of(struct leat_port *port, unsigned lane, uint32_t arena, uint64_t pos)
{
    struct port_references *references = port->references;
    struct chunk *chunk = references->of_arena[arena];
    for (; chunk != NULL; chunk = chunk->next) {
        if (chunk->lowest_pos >> CHUNK_SHIFT == pos >> CHUNK_SHIFT && chunk->lane == lane &&
            !chunk->is_recalled)
            return chunk;
    }
    if (references->free == NULL)
        chunks_sweep(references, port->net.now_ns);
    chunk = references->free;
    if (chunk == NULL)
        return NULL;
    references->free = chunk->next;
    *chunk = (struct chunk){.info.free_cb = chunk_freed,
                            .next = references->of_arena[arena],
                            .lowest_pos = pos,
                            .arena = (uint16_t)arena,
                            .lane = (uint8_t)lane,
                            .is_used = true};
    rte_mbuf_ext_refcnt_set(&chunk->info, 1);
    references->of_arena[arena] = chunk;
    return chunk;
}

bool port_references_chain(struct leat_port *port, const struct port_lane *lane,
                           struct rte_mbuf *head, const void *payload, uint32_t payload_bytes,
                           uint32_t arena, uint64_t payload_pos)
{
    struct chunk *chunk = chunk_of(port, (unsigned)(lane - port->lanes), arena, payload_pos);
    struct rte_mbuf *tail = chunk != NULL ? rte_pktmbuf_alloc(port->references->tails) : NULL;
    if (tail == NULL)
        return false;
    rte_mbuf_ext_refcnt_update(&chunk->info, 1);
    chunk->lowest_pos = RTE_MIN(chunk->lowest_pos, payload_pos);
    uintptr_t address = (uintptr_t)payload; /* the card's too: port_dma.c */
    rte_pktmbuf_attach_extbuf(tail, (void *)address, address, (uint16_t)payload_bytes,
                              &chunk->info);
    tail->data_len = (uint16_t)payload_bytes;
    tail->pkt_len = payload_bytes;
    head->next = tail;
    head->nb_segs = 2;
    head->pkt_len += payload_bytes;
    return true;
}

uint64_t leat_port_lowest_referenced(struct leat_port *port, uint32_t arena)
{
    LEAT_ASSERT(arena < LEAT_PORT_ARENAS_MAX);
    return port->references != NULL ? chunks_prune(port->references, arena) : UINT64_MAX;
}

/* --- recall */

void leat_port_recall(struct leat_port *port, uint32_t arena, uint64_t below_pos)
{
    LEAT_ASSERT(arena < LEAT_PORT_ARENAS_MAX);
    if (port->references == NULL || port_is_memif(port)) /* memif frees what it takes at once */
        return;
    for (struct chunk *chunk = port->references->of_arena[arena]; chunk; chunk = chunk->next) {
        if (chunk->is_recalled || chunk->lowest_pos >= below_pos)
            continue;
        struct port_lane *lane = &port->lanes[chunk->lane];
        chunk->is_recalled = true;
        lane->recall = (struct port_recall){
            .taken_first = lane->taken, .taken_last = lane->taken, .moved_ns = port->net.now_ns};
        port->recalling |= 1u << chunk->lane;
    }
}

static bool recall_is_done(const struct port_references *references, unsigned lane)
{
    for (unsigned i = 0; i < CHUNKS_MAX; i++) {
        const struct chunk *chunk = &references->chunks[i];
        if (chunk->is_recalled && chunk->lane == lane && chunk_is_held(chunk))
            return false;
    }
    return true;
}

/* A filler is addressed to its own card, so a switch forwards it nowhere. */
static void recall_fill(struct leat_port *port, struct port_lane *lane)
{
    uint8_t frame[FILLER_BYTES] = {[12] = FILLER_ETHERTYPE >> 8, [13] = FILLER_ETHERTYPE & 0xff};
    uint64_t mac = atomic_load(&lane->device->mac);
    memcpy(frame, &mac, RTE_ETHER_ADDR_LEN);
    memcpy(frame + RTE_ETHER_ADDR_LEN, &mac, RTE_ETHER_ADDR_LEN);
    for (unsigned i = 0; i < RECALL_BURST; i++)
        port_send_frame(port, lane, frame, sizeof(frame));
    port->counters.tx_fillers += lane->queued;
}

/* False: the card has freed all that was recalled. */
static bool recall_step(struct leat_port *port, unsigned index)
{
    struct port_lane *lane = &port->lanes[index];
    struct port_recall *recall = &lane->recall;
    /* Before the chunks: a reset frees the tails, and then stores `running`. */
    bool is_running = atomic_load(&lane->device->running);
    if (recall_is_done(port->references, index))
        return false;
    bool may_help = lane->taken - recall->taken_first < RECALL_FRAMES_MAX;
    if (!is_running || (may_help && lane->taken != recall->taken_last))
        recall->moved_ns = port->net.now_ns;
    recall->taken_last = lane->taken;
    if (!is_running)
        return true;
    if (!atomic_load(&lane->device->up) || port->net.now_ns - recall->moved_ns > RECALL_PATIENCE_NS)
        port_reset_ask(lane->device, "sends nothing and holds bytes of an arena");
    else if (may_help && lane->queued == 0)
        recall_fill(port, lane);
    return true;
}

void port_references_recall(struct leat_port *port)
{
    for (unsigned i = 0; i < port->device_count; i++) {
        if ((port->recalling >> i & 1) != 0 && !recall_step(port, i))
            port->recalling &= ~(1u << i);
    }
}
