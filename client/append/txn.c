/* SPDX-License-Identifier: Apache-2.0
 *
 * Builds a transaction and commits it. Each part is an append of its own to the node. results.c
 * joins their completions into one result. The client has no part in the decision.
 * Tests: tests/system/topics/test_txn.py, tests/sim/.
 */
#include <stdlib.h>
#include <string.h>

#include "append/order.h"
#include "append/txn_private.h"

_Static_assert(LEAT_TXN_LOGS == LEAT_TXN_LOGS_MAX, "one limit, two headers");
_Static_assert(LEAT_TXN_RECORDS == LEAT_PART_RECORDS_MAX, "one limit, two headers");

int leat_txn_begin(struct leat_client *client)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    if (client->state == CLIENT_FAILED)
        return client->error;
    if (!client->txn && !(client->txn = calloc(1, sizeof(*client->txn))))
        return LEAT_ENOMEM;
    if (client->txn->state == TXN_OPEN)
        return LEAT_EINVAL;
    client->txn->state = TXN_OPEN;
    client->txn->error = LEAT_OK;
    client->txn->error_log = 0;
    client->txn->count = 0;
    return LEAT_OK;
}

void leat_txn_abort(struct leat_client *client)
{
    if (client->txn && client->txn->state == TXN_OPEN)
        client->txn->state = TXN_NONE;
}

/* ---- building ---- */

static int txn_check_open(const struct leat_client *client)
{
    if (client_is_forked(client))
        return LEAT_EFORK;
    return client->txn && client->txn->state == TXN_OPEN ? LEAT_OK : LEAT_EINVAL;
}

int client_txn_fail(struct leat_client *client, uint32_t log_id, int error)
{
    struct client_txn *txn = client->txn;
    if (txn && txn->state == TXN_OPEN && txn->error == LEAT_OK && error != LEAT_EAGAIN) {
        txn->error = error;
        txn->error_log = log_id;
    }
    return error;
}

static int txn_part_of(struct leat_client *client, uint32_t log_id,
                       struct client_txn_part **ret_part)
{
    struct client_txn *txn = client->txn;
    uint32_t place;
    int rc = txn_check_open(client);
    if (rc == LEAT_OK)
        rc = client_log_to_append(client, log_id, &place);
    if (rc != LEAT_OK)
        return rc;
    unsigned index = 0;
    while (index < txn->count && txn->parts[index].place != place)
        index++;
    if (index == LEAT_TXN_LOGS_MAX)
        return LEAT_ETOOBIG;
    struct client_txn_part *part = &txn->parts[index];
    if (index == txn->count) {
        *part = (struct client_txn_part){
            .place = place, .items = part->items, .items_room = part->items_room};
        txn->count++;
    }
    *ret_part = part;
    return LEAT_OK;
}

static int part_grow(struct client_txn_part *part, size_t bytes)
{
    if (bytes <= part->items_room)
        return LEAT_OK;
    uint8_t *items = realloc(part->items, 2 * bytes);
    if (!items)
        return LEAT_ENOMEM;
    part->items = items;
    part->items_room = 2 * bytes;
    return LEAT_OK;
}

int client_txn_reserve(struct leat_client *client, uint32_t log_id, size_t length, bool keyed,
                       void **ret_bytes)
{
    struct client_txn_part *part;
    int rc = txn_part_of(client, log_id, &part);
    if (rc != LEAT_OK)
        return client_txn_fail(client, log_id, rc);
    uint32_t entry_bytes_max = client->logs[part->place].entry_bytes_max;
    if (length > entry_bytes_max || part->record_count == LEAT_PART_RECORDS_MAX)
        return client_txn_fail(client, log_id, LEAT_ETOOBIG);
    const struct leat_part_item item = {(uint32_t)length, keyed ? LEAT_PART_ITEM_KEYED : 0};
    size_t items_bytes = part->items_bytes + leat_part_item_extent(length);
    uint64_t records_bytes = part->records_bytes + leat_batch_frame_extent(item.payload_bytes);
    unsigned count = client->txn->count;
    rc = leat_part_fits(leat_part_items_at(count) + items_bytes, records_bytes, count,
                        entry_bytes_max)
             ? part_grow(part, items_bytes)
             : LEAT_ETOOBIG;
    if (rc != LEAT_OK)
        return client_txn_fail(client, log_id, rc);
    memset(part->items + items_bytes - 8, 0, 8); /* the padding */
    memcpy(part->items + part->items_bytes, &item, sizeof(item));
    *ret_bytes = part->items + part->items_bytes + sizeof(item);
    part->items_bytes = items_bytes;
    part->records_bytes = records_bytes;
    part->record_count++;
    return LEAT_OK;
}

int leat_txn_add(struct leat_client *client, uint32_t log, const void *data, size_t length)
{
    void *to;
    if (length > 0 && !data)
        return client_txn_fail(client, log, LEAT_EINVAL);
    int rc = client_txn_reserve(client, log, length, false, &to);
    if (rc == LEAT_OK && length > 0)
        memcpy(to, data, length);
    return rc;
}

int leat_txn_expect(struct leat_client *client, uint32_t log, uint64_t offset)
{
    struct client_txn_part *part;
    int rc = txn_part_of(client, log, &part);
    if (rc == LEAT_OK && part->conditional && part->condition != offset)
        rc = LEAT_EINVAL;
    if (rc != LEAT_OK)
        return client_txn_fail(client, log, rc);
    part->conditional = true;
    part->condition = offset;
    return LEAT_OK;
}

/* ---- committing ---- */

static uint32_t part_bytes(const struct client_txn *txn, const struct client_txn_part *part)
{
    return leat_part_items_at(txn->count) + (uint32_t)part->items_bytes;
}

/* Lists the participants, and what all parts take in the ring. */
static int txn_measure(struct leat_client *client, struct leat_participant *participants,
                       uint64_t *ret_extent)
{
    struct client_txn *txn = client->txn;
    *ret_extent = 0;
    for (unsigned i = 0; i < txn->count; i++) {
        const struct client_txn_part *part = &txn->parts[i];
        uint32_t log_id = client->logs[part->place].log_id, place;
        int rc = client_log_to_append(client, log_id, &place); /* it may have attached again */
        if (rc != LEAT_OK)
            return client_txn_fail(client, log_id, rc);
        const struct client_log *log = &client->logs[place];
        if (!leat_part_fits(part_bytes(txn, part), part->records_bytes, txn->count,
                            log->entry_bytes_max))
            return client_txn_fail(client, log_id, LEAT_ETOOBIG);
        if (client_log_is_held(client, log_id))
            return LEAT_EAGAIN;
        participants[i] = (struct leat_participant){
            .log_id = log_id,
            .record_count = part->record_count,
            .began_pos = client_load(&log->header->commit_d.value),
        };
        *ret_extent += leat_ring_extent(part_bytes(txn, part));
    }
    return LEAT_OK;
}

static int txn_start(struct leat_client *client, uint64_t timeout_ns, uint64_t user)
{
    struct client_txn *txn = client->txn;
    struct leat_participant participants[LEAT_TXN_LOGS_MAX];
    uint64_t extent;
    uint32_t record_count = 0;
    if (txn->error != LEAT_OK)
        return txn->error;
    if (txn->count == 0 || client->claimed)
        return LEAT_EINVAL;
    client_parts_prepare(client);
    int rc = txn_measure(client, participants, &extent);
    if (rc == LEAT_OK)
        rc = client_parts_reserve(client, txn->count, extent);
    if (rc != LEAT_OK)
        return rc;
    txn->name = (struct leat_txn_name){client->id, ++client->txn_count};
    txn->first = client->next;
    for (unsigned i = 0; i < txn->count; i++) {
        const struct client_txn_part *part = &txn->parts[i];
        const struct leat_part_head head = {.name.number = txn->name.number,
                                            .record_count = part->record_count,
                                            .count = (uint8_t)txn->count,
                                            .self = (uint8_t)i};
        const struct client_wish wish = {.kind = LEAT_RING_PART,
                                         .conditional = part->conditional,
                                         .condition = part->condition,
                                         .record_count = 1, /* it carries the writer's epoch */
                                         .ack = LEAT_ACK_DURABLE,
                                         .timeout_ns = timeout_ns,
                                         .user = user};
        uint8_t *to = client_part_enter(client, part->place, part_bytes(txn, part), &wish, i);
        memcpy(to, &head, sizeof(head));
        memcpy(to + sizeof(head), participants, txn->count * sizeof(participants[0]));
        if (part->items_bytes > 0)
            memcpy(to + leat_part_items_at(txn->count), part->items, part->items_bytes);
        record_count += part->record_count;
    }
    client_at(client, txn->first)->record_count = record_count;
    client_parts_publish(client);
    client_barriers_note_send(client);
    return LEAT_OK;
}

int leat_txn_commit_start(struct leat_client *client, uint64_t timeout_ns, uint64_t user)
{
    int rc = txn_check_open(client);
    if (rc != LEAT_OK)
        return rc;
    rc = txn_start(client, timeout_ns, user);
    if (rc != LEAT_EAGAIN)
        client->txn->state = TXN_NONE;
    return rc;
}

static int txn_start_in_time(struct leat_client *client, uint64_t deadline_ns)
{
    struct client_pace pace = {0};
    for (;;) {
        uint64_t now_ns = client_now_ns();
        int rc = txn_start(client, now_ns < deadline_ns ? deadline_ns - now_ns : 0, 0);
        if (rc != LEAT_EAGAIN || now_ns >= deadline_ns || client_is_late(UINT64_MAX))
            return rc;
        client_await(client, &pace, 0, now_ns + CLIENT_MS);
        (void)leat_poll(client, NULL, 0);
    }
}

int leat_txn_commit(struct leat_client *client, uint64_t timeout_ns, struct leat_result *result)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), timeout_ns);
    CLIENT_KEEP_DEADLINE(deadline_ns);
    struct client_txn *txn = client->txn;
    client_result_begin(result, 0, &(struct client_wish){.ack = LEAT_ACK_DURABLE});
    result->error = client_may_wait(client) ? txn_check_open(client) : LEAT_EBLOCKS;
    if (result->error != LEAT_OK)
        return result->error;
    result->error = txn_start_in_time(client, deadline_ns);
    result->log = txn->error_log;
    txn->state = TXN_NONE;
    if (result->error != LEAT_OK)
        return result->error;
    client_append_await(client, client_at(client, txn->first), result);
    for (unsigned i = 0; i < txn->count; i++) /* the first part keeps them all in the table */
        txn->parts[i].offset = client_at(client, txn->first + i)->prepared_offset;
    if (result->error == LEAT_OK)
        txn->state = TXN_COMMITTED;
    client_retire(client);
    return result->error;
}
