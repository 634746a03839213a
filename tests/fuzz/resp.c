/* SPDX-License-Identifier: Apache-2.0
 *
 * leat-kv's requests. Each is parsed and runs against a store, which is read as a snapshot
 * meanwhile. A second store loads the snapshot and applies the later commands. Both must end equal.
 */
#include "commands.h"
#include "fuzz.h"

#define BUDGET_BYTES 2048u
#define CHUNK_BYTES  8200u /* the head takes four chunks, and the entries begin in the fifth */
#define SNAPSHOT_AT  8u
#define STEP_MS      7u

static void step(struct store *store, struct text *rest, struct reply *reply, unsigned number)
{
    struct call call = {
        .store = store, .reply = reply, .now_ms = 1000 + number * STEP_MS, .offset = number};
    LEAT_ASSERT(command_decode(rest, &call));
    store_expire(store, call.now_ms);
    reply->buffer.length = 0;
    command_run(&call);
    LEAT_ASSERT(!store->has_failed && store->used_bytes <= store->head.budget_bytes);
    LEAT_ASSERT(
        reply->is_muted || reply->is_too_long ||
        (reply->buffer.length >= 3 && reply->buffer.bytes[reply->buffer.length - 1] == '\n'));
}

static bool chunk_copy(struct store *from, struct store *to, size_t capacity)
{
    static uint8_t chunk[CHUNK_BYTES];
    size_t length = 0;
    LEAT_ASSERT(store_snapshot_read(from, chunk, capacity, &length) == LEAT_OK);
    LEAT_ASSERT(store_load(to, chunk, length) == LEAT_OK);
    return length > 0;
}

static void stores_compare(const struct store *left, const struct store *right)
{
    const struct entry *one = left->oldest, *other = right->oldest;
    LEAT_ASSERT(memcmp(&left->head, &right->head, sizeof(left->head)) == 0);
    for (; one && other; one = one->newer, other = other->newer) {
        LEAT_ASSERT(one->revision == other->revision && one->expiry_ms == other->expiry_ms &&
                    one->flags == other->flags && one->key_bytes == other->key_bytes &&
                    one->value_bytes == other->value_bytes);
        LEAT_ASSERT(memcmp(one->bytes, other->bytes, (size_t)one->key_bytes + one->value_bytes) ==
                    0);
        LEAT_ASSERT(store_find(left, entry_key(one), one->flags & ENTRY_LOCK) == one);
    }
    LEAT_ASSERT(!one && !other);
}

static void record_build(const uint8_t *bytes, size_t length, struct gateway_buffer *record)
{
    static struct request request;
    for (long used; (used = resp_parse(bytes, length, &request)) > 0;) {
        LEAT_ASSERT((size_t)used <= length);
        const struct command *command = request.count > 0 ? command_find(request.words[0]) : NULL;
        if (command && request.count > command->fewest && request.count - 1 <= command->most)
            command_encode(record, (enum code)(command - commands), request.words + 1,
                           request.count - 1);
        LEAT_ASSERT(resp_parse(bytes, (size_t)used - 1, &request) == 0);
        bytes += used;
        length -= (size_t)used;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    struct gateway_buffer record = {0};
    struct reply reply = {.is_resp3 = length % 2}, muted = {.is_muted = true};
    struct store *store = store_new(), *copy = store_new();
    LEAT_ASSERT(store && copy && history_open(1024));
    store->head.budget_bytes = BUDGET_BYTES;
    store->changed = history_add;
    record_build(bytes, length, &record);
    struct text rest = {record.bytes, record.length};
    unsigned number = 0;
    while (rest.length > 0 && number < SNAPSHOT_AT)
        step(store, &rest, &reply, number++);
    struct text later = rest;
    LEAT_ASSERT(store_snapshot_begin(store) == LEAT_OK);
    for (unsigned i = 0; i < 4; i++)
        (void)chunk_copy(store, copy, CHUNK_BYTES);
    for (unsigned i = number; rest.length > 0; i++) {
        step(store, &rest, &reply, i);
        (void)chunk_copy(store, copy, 20);
    }
    while (chunk_copy(store, copy, CHUNK_BYTES))
        continue;
    store_snapshot_end(store);
    LEAT_ASSERT(store_load_end(copy) == LEAT_OK);
    while (later.length > 0)
        step(copy, &later, &muted, number++);
    stores_compare(store, copy);
    gateway_buffer_release(&record);
    gateway_buffer_release(&reply.buffer);
    store_free(store);
    store_free(copy);
    history_close();
    return 0;
}
