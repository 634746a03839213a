/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands for hashes. A hash is one value: the name and the value of each field as texts, in
 * the order in which the fields were added. A command unpacks it, and a write packs it again.
 */
#include <string.h>

#include "commands/commands.h"

#define FIELDS_MAX    (STORE_VALUE_BYTES / (2 * sizeof(uint32_t)) + ANY)
#define INDEX_SLOTS   (1u << 19)
#define INDEX_LOOKUPS 8u /* from which an index pays */
#define FIELD_STEPS   2u
#define INDEX_STEPS   8u
_Static_assert(INDEX_SLOTS >= 2 * FIELDS_MAX, "the index is at most half full");

struct field {
    struct text name, value; /* value.bytes NULL: it was removed */
};

struct hash {
    struct call *call;
    struct entry *entry; /* NULL: the key is absent */
    uint32_t count;
    uint32_t index_mask; /* 0: there is no index */
};

static struct field fields[FIELDS_MAX];
static uint32_t index_slots[INDEX_SLOTS]; /* a field's number plus one */

static bool field_is(const struct field *field, struct text name)
{
    return field->name.length == name.length &&
           memcmp(field->name.bytes, name.bytes, name.length) == 0;
}

static uint32_t *slot_find(const struct hash *hash, struct text name)
{
    uint32_t at = store_hash(hash->call->store, name) & hash->index_mask;
    while (index_slots[at] != 0 && !field_is(&fields[index_slots[at] - 1], name))
        at = (at + 1) & hash->index_mask;
    store_spend(hash->call->store, INDEX_STEPS + name.length / sizeof(uint64_t));
    return &index_slots[at];
}

static bool hash_open(struct hash *hash, struct call *call)
{
    *hash = (struct hash){.call = call};
    if (!call_value(call, ENTRY_HASH, &hash->entry))
        return false;
    struct text rest = hash->entry ? entry_value(hash->entry) : text_of("");
    while (text_take(&rest, &fields[hash->count].name) &&
           text_take(&rest, &fields[hash->count].value))
        hash->count++;
    store_spend(call->store, FIELD_STEPS * hash->count);
    if (call->count <= INDEX_LOOKUPS)
        return true;
    while (hash->index_mask < 2 * (hash->count + call->count) - 1)
        hash->index_mask = 2 * hash->index_mask + 1;
    memset(index_slots, 0, (hash->index_mask + 1) * sizeof(uint32_t));
    for (uint32_t i = 0; i < hash->count; i++)
        *slot_find(hash, fields[i].name) = i + 1;
    return true;
}

/* NULL: there is none. */
static struct field *field_find(const struct hash *hash, struct text name)
{
    uint32_t number = hash->index_mask != 0 ? *slot_find(hash, name) : hash->count;
    while (hash->index_mask == 0 && number > 0 && !field_is(&fields[number - 1], name))
        number--;
    return number > 0 && fields[number - 1].value.bytes ? &fields[number - 1] : NULL;
}

/* `field` is the result of field_find. */
static void field_set(struct hash *hash, struct field *field, struct text name, struct text value)
{
    if (!field) {
        field = &fields[hash->count++];
        if (hash->index_mask != 0)
            *slot_find(hash, name) = hash->count;
    }
    *field = (struct field){name, value};
}

/* A hash without fields is removed. */
static bool hash_write(const struct hash *hash)
{
    static uint8_t bytes[STORE_VALUE_BYTES];
    struct call *call = hash->call;
    size_t length = 0;
    for (uint32_t i = 0; i < 2 * hash->count; i++) {
        struct text text = i % 2 == 0 ? fields[i / 2].name : fields[i / 2].value;
        uint32_t text_bytes = (uint32_t)text.length;
        if (!fields[i / 2].value.bytes)
            continue;
        if (!call_sizes(call, 0, length + sizeof(text_bytes) + text.length))
            return false;
        memcpy(bytes + length, &text_bytes, sizeof(text_bytes));
        memcpy(bytes + length + sizeof(text_bytes), text.bytes, text.length);
        length += sizeof(text_bytes) + text.length;
    }
    store_spend(call->store, FIELD_STEPS * hash->count);
    if (length > 0)
        return call_put(call, call->arguments[0], (struct text){bytes, length},
                        hash->entry ? hash->entry->expiry_ms : 0,
                        hash->entry ? hash->entry->flags : ENTRY_HASH);
    if (hash->entry)
        store_remove(call->store, hash->entry, CHANGE_DEL);
    return true;
}

/* ---- writing ---- */

/* Also HMSET and HSETNX. */
void run_hset(struct call *call)
{
    struct hash hash;
    if (call->count % 2 == 0) {
        reply_error(call->reply, ERROR_ARITY, call->name);
        return;
    }
    if (!hash_open(&hash, call))
        return;
    uint32_t former_count = hash.count;
    for (unsigned i = 1; i < call->count; i += 2) {
        struct field *field = field_find(&hash, call->arguments[i]);
        if (field && call->code == CODE_HSETNX) {
            reply_integer(call->reply, 0);
            return;
        }
        field_set(&hash, field, call->arguments[i], call->arguments[i + 1]);
    }
    if (!hash_write(&hash))
        return;
    if (call->code == CODE_HMSET)
        reply_status(call->reply, "OK");
    else
        reply_integer(call->reply, hash.count - former_count);
}

void run_hdel(struct call *call)
{
    struct hash hash;
    int64_t count = 0;
    if (!hash_open(&hash, call))
        return;
    for (unsigned i = 1; i < call->count; i++) {
        struct field *field = field_find(&hash, call->arguments[i]);
        count += field != NULL;
        if (field)
            field->value.bytes = NULL;
    }
    if (count == 0 || hash_write(&hash))
        reply_integer(call->reply, count);
}

/* HINCRBY and HINCRBYFLOAT. */
void run_hincr(struct call *call)
{
    bool is_float = call->code == CODE_HINCRBYFLOAT;
    char digits[NUMBER_BYTES];
    long double float_step = 0;
    int64_t step = 0, sum = 0;
    struct hash hash;
    if (!(is_float ? call_float(call, call->arguments[2], &float_step)
                   : call_integer(call, call->arguments[2], &step)) ||
        !hash_open(&hash, call))
        return;
    struct field *field = field_find(&hash, call->arguments[1]);
    const struct text *value = field ? &field->value : NULL;
    if (!(is_float ? call_add_float(call, value, float_step, digits)
                   : call_add_integer(call, value, step, false, digits, &sum)))
        return;
    field_set(&hash, field, call->arguments[1], text_of(digits));
    if (!hash_write(&hash))
        return;
    if (is_float)
        reply_string(call->reply, digits);
    else
        reply_integer(call->reply, sum);
}

/* ---- reading ---- */

/* Also HMGET, HEXISTS and HSTRLEN. */
void run_hget(struct call *call)
{
    struct hash hash;
    if (!hash_open(&hash, call))
        return;
    if (call->code == CODE_HMGET)
        reply_array(call->reply, call->count - 1);
    for (unsigned i = 1; i < call->count; i++) {
        const struct field *field = field_find(&hash, call->arguments[i]);
        if (call->code == CODE_HEXISTS)
            reply_integer(call->reply, field != NULL);
        else if (call->code == CODE_HSTRLEN)
            reply_integer(call->reply, field ? (int64_t)field->value.length : 0);
        else if (field)
            reply_bulk(call->reply, field->value);
        else
            reply_null(call->reply);
    }
}

/* HLEN, HGETALL, HKEYS and HVALS. */
void run_hlist(struct call *call)
{
    struct hash hash;
    if (!hash_open(&hash, call))
        return;
    if (call->code == CODE_HLEN) {
        reply_integer(call->reply, hash.count);
        return;
    }
    (call->code == CODE_HGETALL ? reply_map : reply_array)(call->reply, hash.count);
    for (uint32_t i = 0; i < hash.count; i++) {
        if (call->code != CODE_HVALS)
            reply_bulk(call->reply, fields[i].name);
        if (call->code != CODE_HKEYS)
            reply_bulk(call->reply, fields[i].value);
    }
}

/* One call returns the whole hash, as Redis does for a small one. */
void run_hscan(struct call *call)
{
    struct scan_options options = {0};
    struct hash hash;
    int64_t cursor;
    if (!text_to_integer(call->arguments[1], &cursor)) {
        reply_error(call->reply, "ERR invalid cursor");
        return;
    }
    if (!hash_open(&hash, call) || (hash.entry && !call_scan_options(call, 2, &options)))
        return;
    reply_array(call->reply, 2);
    reply_string(call->reply, "0");
    size_t at = call->reply->buffer.length, count = 0;
    for (uint32_t i = 0; i < hash.count; i++) {
        if (!call_matches(call, options.pattern, fields[i].name))
            continue;
        reply_bulk(call->reply, fields[i].name);
        reply_bulk(call->reply, fields[i].value);
        count += 2;
    }
    reply_array_at(call->reply, at, count);
}
