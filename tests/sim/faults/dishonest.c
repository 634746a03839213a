/* SPDX-License-Identifier: Apache-2.0 */
#include "dishonest.h"

#include <string.h>

#include "client.h"
#include "client_private.h"
#include "cluster.h"
#include "draw.h"
#include "transact.h"

/* One, or a batch of up to four. */
static int dishonest_start(struct sim_client *self)
{
    uint8_t payload[1024];
    uint32_t bytes = (uint32_t)world_draw(STREAM_CLIENTS, sizeof(payload)),
             log = 1 + (uint32_t)world_draw(STREAM_CLIENTS, draw.logs);
    uint64_t more = world_draw(STREAM_CLIENTS, 8);
    memset(payload, 0xee, bytes);
    if (txn_is_drawn())
        return txn_start_unknown(self->client);
    if (more == 0 || more > 4)
        return leat_append_start(self->client, log, payload, bytes, LEAT_ACK_DURABLE, SIM_S, 0,
                                 NULL);
    int rc = leat_batch_begin(self->client, log, 4, 0);
    while (rc == LEAT_OK && more-- > 0)
        (void)leat_batch_add(self->client, payload, bytes / 4);
    if (rc == LEAT_OK)
        rc = leat_batch_commit(self->client, LEAT_ACK_DURABLE, SIM_S, 0, NULL);
    if (rc != LEAT_OK)
        leat_batch_abort(self->client);
    return rc;
}

/* A bit of what is said of the record that is next for the node, every other time of its length. */
static void dishonest_twist(struct leat_ring_record *record)
{
    uint64_t byte = world_draw(STREAM_CLIENTS, sizeof(*record));
    if (world_chance(STREAM_CLIENTS, 500000))
        byte = offsetof(struct leat_ring_record, payload_bytes) + byte % 3;
    ((uint8_t *)record)[byte] ^= (uint8_t)(1u << world_draw(STREAM_CLIENTS, 8));
}

/* An entry may be longer than what is left of the ring. */
static bool dishonest_is_near_end(uint64_t position)
{
    return SMALL_BYTES - (position & (SMALL_BYTES - 1)) <= draw.entry_kib << 10;
}

/* It goes on behind the ring's end. */
static void dishonest_overrun(struct leat_ring_record *record, uint64_t position)
{
    record->payload_bytes = (uint32_t)(SMALL_BYTES - (position & (SMALL_BYTES - 1)));
}

void dishonest_append(struct sim_client *self)
{
    uint64_t position = self->client->rings.tail;
    struct leat_ring_record *record =
        (void *)(self->client->rings.records + (position & (SMALL_BYTES - 1)));
    bool is_near_end = dishonest_is_near_end(position);
    if (dishonest_start(self) == LEAT_OK && cluster.nodes[self->node].process) {
        self->broke = self->client->state == CLIENT_UP &&
                      world_chance(STREAM_CLIENTS, is_near_end ? 20000 : 2000);
        if (self->broke && is_near_end) {
            dishonest_overrun(record, position); /* all that is said of it agrees */
            self->client->rings.shared->tail.value =
                position + leat_ring_extent(record->payload_bytes);
        } else if (self->broke) {
            dishonest_twist(record);
        }
        process_wake_workers(cluster.nodes[self->node].process);
    }
}

bool clients_scribble_one(void)
{
    const struct sim_client *self = clients_dishonest();
    if (!self->process || !self->client || self->client->state != CLIENT_UP)
        return false;
    struct leat_ring_client *shared = self->client->rings.shared;
    uint64_t *words[] = {&shared->tail.value, &shared->completion_head.value,
                         &shared->unused.value};
    uint64_t which = world_draw(STREAM_FAULTS, 5);
    if (which < 3)
        *words[which] ^= 1ull << world_draw(STREAM_FAULTS, 64);
    else
        self->client->rings.records[world_draw(STREAM_FAULTS, SMALL_BYTES)] ^=
            (uint8_t)(1u << world_draw(STREAM_FAULTS, 8));
    return true;
}

/* Is it about to be loaded from the dishonest client's region, which both processes have at the
 * same place here? Then it may be changed, with this chance. */
static bool dishonest_may_change(const void *region, uint64_t bytes, const void *loaded,
                                 uint32_t ppm)
{
    return (uint64_t)((const uint8_t *)loaded - (const uint8_t *)region) < bytes &&
           world_chance(STREAM_CLIENTS, ppm);
}

static const struct client_rings *dishonest_rings(void)
{
    const struct sim_client *self = clients_dishonest();
    bool has_some = self->process && self->client && self->client->state == CLIENT_UP;
    return has_some ? &self->client->rings : NULL;
}

bool clients_scribble_word(const struct leat_ring_word *word)
{
    const struct client_rings *rings = dishonest_rings();
    if (!rings || !dishonest_may_change(rings->shared, sizeof(*rings->shared), word, 500))
        return false;
    ((struct leat_ring_word *)(uintptr_t)word)->value ^= 1ull << world_draw(STREAM_CLIENTS, 64);
    return true;
}

bool clients_scribble_record(const uint8_t *bytes)
{
    const struct client_rings *rings = dishonest_rings();
    uint64_t at = rings ? (uint64_t)(bytes - rings->records) : 0;
    bool is_near_end = dishonest_is_near_end(at);
    if (!rings ||
        !dishonest_may_change(rings->records, SMALL_BYTES, bytes, is_near_end ? 100000 : 2000))
        return false;
    struct leat_ring_record *record = (void *)(rings->records + at);
    if (is_near_end)
        dishonest_overrun(record, at);
    else
        dishonest_twist(record);
    return true;
}

void clients_confine_record(const uint8_t *bytes)
{
    const struct client_rings *rings = dishonest_rings();
    if (draw.stream_ms == 0 || !rings || (uint64_t)(bytes - rings->records) >= SMALL_BYTES)
        return;
    struct leat_ring_record *record = (void *)(uintptr_t)bytes;
    if (record->log_id > draw.logs)
        record->log_id |= 1u << 31; /* no log has such an id */
}
