/* SPDX-License-Identifier: Apache-2.0
 *
 * The reservations of a linger (linger.h).
 */
#include <string.h>

#include "base/assert.h"
#include "client_private.h"

#define RESERVATION_BYTES_MAX                                                                      \
    (32u << 10) /* but for one longer message; the node gains no more beyond */

static void skip_write(struct leat_client *client, uint64_t position, uint64_t extent)
{
    const struct leat_ring_record skip = {.kind = LEAT_RING_SKIP,
                                          .payload_bytes = (uint32_t)(extent - sizeof(skip))};
    if (extent > 0)
        memcpy(client->rings.records + (position & (client->ring_bytes - 1)), &skip, sizeof(skip));
}

static void reservation_close(struct leat_client *client, struct linger_reservation *reservation)
{
    if (reservation->next_pos + reservation->left_bytes == client->rings.tail)
        client->rings.tail = reservation->next_pos;
    else
        skip_write(client, reservation->next_pos, reservation->left_bytes);
    LEAT_DASSERT(reservation->left_bytes <= reservation->reserved_bytes);
    reservation->reserved_bytes -= reservation->left_bytes;
    reservation->left_bytes = 0;
}

/* A log's first reservation has a quarter more than is expected. Each further one doubles its room.
 */
static uint32_t reservation_bytes(const struct leat_client *client,
                                  const struct linger_reservation *reservation, uint32_t extent)
{
    uint32_t bytes = reservation->reserved_bytes ? reservation->reserved_bytes
                                                 : reservation->expected_bytes / 4 * 5;
    if (bytes > RESERVATION_BYTES_MAX)
        bytes = RESERVATION_BYTES_MAX;
    if (bytes > client->ring_bytes / LINGER_RING_SHARE)
        bytes = (uint32_t)(client->ring_bytes / LINGER_RING_SHARE);
    return bytes > extent ? bytes - bytes % LEAT_RING_ALIGN : extent;
}

int client_linger_reserve(struct leat_client *client, uint32_t place, uint32_t extent)
{
    struct client_linger *linger = &client->linger;
    struct client_rings *rings = &client->rings;
    struct linger_reservation *reservation = &client->logs[place].reservation;
    reservation_close(client, reservation);
    uint32_t bytes = reservation_bytes(client, reservation, extent);
    uint64_t to_end = client->ring_bytes - (rings->tail & (client->ring_bytes - 1));
    uint64_t position = rings->tail + (bytes > to_end ? to_end : 0);
    if (position + bytes - rings->head > client->ring_bytes)
        rings->head = client_load(&rings->answers->head.value);
    if (rings->tail - rings->head > client->ring_bytes)
        return LEAT_EPROTO;
    if (position + bytes - rings->head > client->ring_bytes)
        return LEAT_EAGAIN;
    if (linger->count == 0) {
        linger->begin_pos = rings->tail;
        if (rings->shared->tail.value != rings->tail) /* staged records do not wait */
            client_ring_publish(rings, rings->tail, false);
    }
    if (reservation->reserved_bytes == 0) {
        reservation->next_log = linger->first_log;
        linger->first_log = place + 1;
    }
    skip_write(client, rings->tail, position - rings->tail);
    LEAT_DASSERT(extent <= bytes &&
                 (position & (client->ring_bytes - 1)) + bytes <= client->ring_bytes);
    reservation->next_pos = position;
    reservation->left_bytes = bytes;
    reservation->reserved_bytes += bytes;
    rings->tail = position + bytes;
    if (rings->tail - linger->begin_pos >= client->ring_bytes / 2)
        linger->due_ns = 0;
    return LEAT_OK;
}

void client_linger_end(struct leat_client *client)
{
    struct client_linger *linger = &client->linger;
    if (linger->count == 0 || client_is_forked(client))
        return;
    LEAT_DASSERT(linger->first_log != 0);
    for (uint32_t next = linger->first_log; next != 0;) {
        struct linger_reservation *reservation = &client->logs[next - 1].reservation;
        reservation_close(client, reservation);
        LEAT_DASSERT(reservation->reserved_bytes > 0);
        reservation->expected_bytes =
            reservation->reserved_bytes > reservation->expected_bytes
                ? reservation->reserved_bytes
                : (reservation->reserved_bytes + reservation->expected_bytes) / 2;
        reservation->reserved_bytes = 0;
        next = reservation->next_log;
    }
    client_ring_publish(&client->rings, client->rings.tail, !linger->has_replicated);
    *linger = (struct client_linger){.most_ns = linger->most_ns, .due_ns = UINT64_MAX};
}
