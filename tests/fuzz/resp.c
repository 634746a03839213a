/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kv's requests. Each is parsed and runs against a store, which is read as a snapshot
 * meanwhile. A second store loads the snapshot and applies the later commands. Both must end equal.
 *
 * A request may also name a hidden command, such as `upgrade 2 SIXTEEN-BYTES-KEY`. `raw BYTES` is a
 * record of those bytes.
 */
#include "kv_stores.h"

#define BUDGET_BYTES 2048u
#define HEAD_BYTES                                                                                 \
    (sizeof(struct store_head) + sizeof(struct store_more) + sizeof(struct store_forks))
#define SNAPSHOT_AT 12u

static void step(struct store *store, struct text *rest, struct reply *reply, unsigned number)
{
    struct text record;
    LEAT_ASSERT(text_take(rest, &record));
    record_apply(store, record, reply, number);
    LEAT_ASSERT(store->head.version >= 2 || store->used_bytes <= store->head.budget_bytes ||
                store->used_bytes == store->pinned_bytes);
}

static bool chunk_copy(struct store *from, struct store *to, size_t capacity)
{
    static uint8_t chunk[HEAD_BYTES];
    size_t length = 0;
    LEAT_ASSERT(store_snapshot_read(from, chunk, capacity, &length) == LEAT_OK);
    LEAT_ASSERT(store_load(to, chunk, length) == LEAT_OK);
    return length > 0;
}

static bool order_find(const struct request *request, struct order *order)
{
    if (command_find(request->words, request->count, order))
        return true;
    *order = (struct order){0, 0, request->words + 1, request->count - 1};
    while (order->code < CODE_COUNT && !text_is(request->words[0], commands[order->code].name))
        order->code++;
    return order->code < CODE_COUNT;
}

/* Each record is a text. The length of a SELECT's last word is the database of the later ones. */
static void records_build(const uint8_t *bytes, size_t length, struct gateway_buffer *records)
{
    static struct request request;
    struct gateway_buffer record = {0};
    unsigned db = 0;
    for (long used; (used = resp_parse(bytes, length, &request)) > 0;) {
        struct order order = {0};
        LEAT_ASSERT((size_t)used <= length);
        record.length = 0;
        if (request.count == 2 && text_is(request.words[0], "raw")) {
            text_add(records, request.words[1]);
        } else if (request.count > 0 && order_find(&request, &order)) {
            db = order.code == CODE_SELECT
                     ? request.words[request.count - 1].length % STORE_DATABASES
                     : db;
            order.db = db;
            command_encode(&record, &order);
            text_add(records, (struct text){record.bytes, record.length});
        }
        LEAT_ASSERT(resp_parse(bytes, (size_t)used - 1, &request) == 0);
        bytes += used;
        length -= (size_t)used;
    }
    gateway_buffer_release(&record);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct gateway_buffer records = {0};
    struct reply reply = {.is_resp3 = length % 2}, muted = {.is_muted = true};
    struct store *store = store_new(), *copy = store_new();
    LEAT_ASSERT(store && copy && history_open(1024));
    store->head.budget_bytes = BUDGET_BYTES;
    store->keeps_history = true;
    records_build(bytes, length, &records);
    struct text rest = {records.bytes, records.length};
    unsigned number = 0;
    while (rest.length > 0 && number < SNAPSHOT_AT)
        step(store, &rest, &reply, number++);
    struct text later = rest;
    LEAT_ASSERT(store_snapshot_begin(store) == LEAT_OK);
    (void)chunk_copy(store, copy, sizeof(struct store_head) - 8);
    for (unsigned i = number; rest.length > 0; i++) {
        step(store, &rest, &reply, i);
        (void)chunk_copy(store, copy, 20);
    }
    while (chunk_copy(store, copy, HEAD_BYTES))
        continue;
    store_snapshot_end(store);
    LEAT_ASSERT(store_load_end(copy) == LEAT_OK);
    while (later.length > 0)
        step(copy, &later, &muted, number++);
    stores_compare(store, copy);
    gateway_buffer_release(&records);
    gateway_buffer_release(&reply.buffer);
    store_free(store);
    store_free(copy);
    history_close();
    return 0;
}
