/* SPDX-License-Identifier: Apache-2.0
 *
 * Batches: a claim in the client's own ring that grows by records until it is committed. What the
 * node would refuse by the batch alone is refused here. Tests: tests/client/test_sequencer.c.
 */
#include <string.h>

#include "base/assert.h"
#include "client_private.h"
#include "include/client/restore.h"
#include "include/client/stamp.h"

_Static_assert(LEAT_BATCH_RECORDS == LEAT_BATCH_RECORDS_MAX, "one limit, two headers");

#define BATCH_RECORD_ROOM (sizeof(struct leat_batch_item) + 8) /* and the padding at most */

int leat_batch_begin(struct leat_client *client, uint32_t log, uint32_t records_max,
                     size_t bytes_max)
{
    uint32_t place;
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->claimed || records_max > LEAT_BATCH_RECORDS_MAX)
        return LEAT_EINVAL;
    int rc = client_log_to_append(client, log, &place);
    if (rc != LEAT_OK)
        return rc;
    size_t most = client->logs[place].entry_bytes_max;
    size_t asked = bytes_max < most ? bytes_max : most;
    size_t of_ring = client->ring_bytes - sizeof(struct leat_ring_record);
    if (asked == 0 || asked > of_ring)
        of_ring = client->ring_bytes / 4; /* a small ring holds a few all the same */
    if (most > of_ring)
        most = of_ring;
    size_t records = records_max ? records_max : LEAT_BATCH_RECORDS_MAX;
    size_t room = bytes_max && bytes_max < most ? bytes_max + records * BATCH_RECORD_ROOM : most;
    rc = client_claim(client, log, room < most ? room : most);
    if (rc != LEAT_OK)
        return rc;
    client->claim_room = client->claim_bytes;
    client->claim_bytes = 0;
    client->claim_is_batch = true;
    client->batch_count = 0;
    client->batch_is_compressed = false;
    client->batch_provisional = client->batch_markers = 0;
    client->batch_frames_bytes = 0;
    return LEAT_OK;
}

/* A record that fills the claim leaves no room for its item header, nor for a second record. It is
 * laid out and published as a plain append, which puts the same frame into the log. */
static bool batch_is_plain(const struct leat_client *client)
{
    return client->batch_count == 1 &&
           client->batch_frames_bytes == leat_batch_frame_extent(client->claim_bytes);
}

static void *batch_make_plain(struct leat_client *client, uint32_t length)
{
    client->claim_bytes = length;
    client->batch_frames_bytes = leat_batch_frame_extent(length);
    client->batch_count = 1;
    return client_claimed(client);
}

int client_batch_reserve_compressed(struct leat_client *client, size_t length, void **ret_bytes)
{
    if (!client->claimed || !client->claim_is_batch || client->batch_count > 0)
        return LEAT_EINVAL;
    if (length > client->claim_room)
        return LEAT_ETOOBIG;
    client->batch_is_keyed = client->batch_is_compressed = true;
    *ret_bytes = batch_make_plain(client, (uint32_t)length);
    return LEAT_OK;
}

int client_batch_reserve(struct leat_client *client, size_t length, bool keyed, void **ret_bytes)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (!client->claimed || !client->claim_is_batch ||
        (client->batch_count > 0 && client->batch_is_keyed != keyed))
        return LEAT_EINVAL;
    client->batch_is_keyed = keyed;
    if (length > client->claim_room || client->batch_count == LEAT_BATCH_RECORDS_MAX ||
        batch_is_plain(client))
        return LEAT_ETOOBIG;
    struct leat_batch_item item = {.payload_bytes = (uint32_t)length};
    uint64_t bytes = client->claim_bytes + leat_batch_item_extent(item.payload_bytes);
    uint64_t frames_bytes =
        client->batch_frames_bytes + leat_batch_frame_extent(item.payload_bytes);
    if (client->batch_count == 0 && bytes > client->claim_room) {
        *ret_bytes = batch_make_plain(client, item.payload_bytes);
        return LEAT_OK;
    }
    if (bytes > client->claim_room ||
        !leat_batch_fits(bytes, frames_bytes, client->logs[client->claim_log].entry_bytes_max))
        return LEAT_ETOOBIG;
    uint8_t *at = client_claimed(client) + client->claim_bytes;
    memcpy(at, &item, sizeof(item));
    memset(client_claimed(client) + bytes - 8, 0, length > 0 ? 8 : 0); /* the padding, before it */
    client->claim_bytes = (uint32_t)bytes;
    client->batch_frames_bytes = frames_bytes;
    client->batch_count++;
    *ret_bytes = at + sizeof(item);
    return LEAT_OK;
}

int leat_batch_reserve(struct leat_client *client, size_t length, void **ret_bytes)
{
    return client_batch_reserve(client, length, false, ret_bytes);
}

int leat_batch_add(struct leat_client *client, const void *data, size_t length)
{
    void *to;
    if (length > 0 && !data)
        return LEAT_EINVAL;
    int rc = leat_batch_reserve(client, length, &to);
    if (rc == LEAT_OK && length > 0)
        memcpy(to, data, length);
    return rc;
}

/* Turns a batch of one record into a compressed one. A failed commit may have done so already. */
static int batch_make_run(struct leat_client *client)
{
    uint8_t *run = client_claimed(client);
    struct leat_batch_item item;
    if (client->batch_count != 1)
        return LEAT_EINVAL;
    if (!batch_is_plain(client)) {
        memcpy(&item, run, sizeof(item));
        memmove(run, run + sizeof(item), item.payload_bytes);
        (void)batch_make_plain(client, item.payload_bytes);
    }
    client->batch_is_keyed = client->batch_is_compressed = true;
    return LEAT_OK;
}

static int batch_commit(struct leat_client *client, struct client_wish *wish,
                        uint64_t *ret_sequence)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (!client->claimed || !client->claim_is_batch || client->batch_count == 0)
        return LEAT_EINVAL;
    if ((wish->ack & LEAT_STORED_RUN) && batch_make_run(client) != LEAT_OK)
        return LEAT_EINVAL;
    wish->ack &= ~LEAT_STORED_RUN;
    if (wish->kind != LEAT_RING_RESTORED)
        wish->kind = batch_is_plain(client) ? LEAT_RING_APPEND : LEAT_RING_BATCH;
    else if (!batch_is_plain(client))
        wish->kind = LEAT_RING_RESTORED_BATCH;
    wish->record_count = client->batch_count;
    wish->keyed = client->batch_is_keyed;
    if (client->batch_is_compressed) {
        wish->traits |= LEAT_RING_COMPRESSED;
        wish->record_count = leat_compressed_count(client_claimed(client), client->claim_bytes);
    }
    if (client->batch_provisional > 0)
        wish->traits |= LEAT_RING_PROVISIONAL;
    LEAT_ASSERT(client->claim_bytes <= client->claim_room);
    if (wish->ack & LEAT_STORED)
        wish_stored(wish);
    return client_publish(client, wish, ret_sequence);
}

int leat_batch_commit(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns,
                      uint64_t user, uint64_t *ret_sequence)
{
    struct client_wish wish = {.ack = ack, .timeout_ns = timeout_ns, .user = user};
    return batch_commit(client, &wish, ret_sequence);
}

int leat_batch_commit_at(struct leat_client *client, uint64_t offset, enum leat_ack ack,
                         uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence)
{
    struct client_wish wish = {.conditional = true,
                               .condition = offset,
                               .ack = ack,
                               .timeout_ns = timeout_ns,
                               .user = user};
    return batch_commit(client, &wish, ret_sequence);
}

int leat_batch_commit_owned(struct leat_client *client, uint64_t epoch, uint64_t timeout_ns,
                            uint64_t user)
{
    bool has_only_markers = client->batch_markers == client->batch_count;
    struct client_wish wish = {.traits =
                                   LEAT_RING_OWNED | (has_only_markers ? LEAT_RING_MARKERS : 0),
                               .owner_epoch = epoch,
                               .ack = LEAT_ACK_DURABLE,
                               .timeout_ns = timeout_ns,
                               .user = user};
    return batch_commit(client, &wish, NULL);
}

int client_batch_add_stored(struct leat_client *client, const struct leat_record *record,
                            bool is_keyed, bool is_compressed)
{
    void *to;
    bool is_provisional =
        is_keyed && (stamp_parse(record->data, record->length).flags & STAMP_PROVISIONAL);
    int rc = is_compressed ? client_batch_reserve_compressed(client, record->length, &to)
                           : client_batch_reserve(client, record->length, is_keyed, &to);
    if (rc != LEAT_OK)
        return rc;
    memcpy(to, record->data, record->length);
    client->batch_provisional += is_provisional;
    return LEAT_OK;
}

int client_batch_commit_restored(struct leat_client *client, uint64_t offset, uint64_t time_ns,
                                 uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence)
{
    struct client_wish wish = wish_of_one(LEAT_ACK_DURABLE, timeout_ns, user);
    wish.kind = LEAT_RING_RESTORED;
    wish.condition = time_ns;
    wish.offset = offset;
    return batch_commit(client, &wish, ret_sequence);
}

void leat_batch_abort(struct leat_client *client)
{
    leat_claim_abort(client);
}
