/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that list keys. A SCAN cursor is a hash, with a mark of the table's secret. In a
 * keyspace of version 1 each gateway has its own secret, and refuses the cursors of the others.
 */
#include <inttypes.h>

#include "commands/commands.h"

#define SCAN_COUNT_MAX 100000
#define SCAN_VISITS    16u        /* of other databases' keys, for each key of COUNT */
#define MARK_BIT       (1u << 20) /* with it, a cursor has 53 bits and fits a JavaScript number */
#define VISIT_STEPS    16u

void run_dbsize(struct call *call)
{
    call_notice(call, heap_top(&call->store->heaps[HEAP_KEYS]));
    reply_integer(call->reply, (int64_t)call->store->db_keys[call->db]);
}

/* Replies with the key if it is wanted, and returns whether it was. */
static bool key_list(struct call *call, const struct entry *entry,
                     const struct scan_options *options)
{
    store_spend(call->store, VISIT_STEPS);
    if ((entry->flags & ENTRY_SPACE) != call_space(call) ||
        (options->type.bytes && !text_is(options->type, entry_type(entry))) ||
        !call_matches(call, options->pattern, entry_key(entry)))
        return false;
    call_notice(call, entry);
    reply_bulk(call->reply, entry_key(entry));
    return true;
}

void run_keys(struct call *call)
{
    const struct scan_options options = {.pattern = call->arguments[0]};
    size_t at = call->reply->buffer.length, count = 0;
    if (!call_pattern(call, options.pattern))
        return;
    for (const struct entry *entry = store_seek(call->store, 0); entry && !call->reply->is_too_long;
         entry = store_next(call->store, entry))
        count += key_list(call, entry, &options);
    reply_array_at(call->reply, at, count);
}

/* The entry at which the next call begins; NULL: none. Equal hashes stay together. */
static const struct entry *scan_end(struct call *call, const struct entry *entry, int64_t count)
{
    int64_t visits = SCAN_VISITS * (count + SCAN_VISITS);
    for (uint32_t hash = 0; entry && ((count > 0 && visits > 0) || entry->hash == hash); visits--) {
        hash = entry->hash;
        count -= (entry->flags & ENTRY_SPACE) == call_space(call);
        entry = store_next(call->store, entry);
        store_breathe(call->store, VISIT_STEPS);
    }
    return entry;
}

void run_scan(struct call *call)
{
    uint64_t mark = MARK_BIT | (store_hash(call->store, text_of("cursor")) & (MARK_BIT - 1));
    struct scan_options options;
    int64_t cursor;
    char digits[24];
    if (!text_to_integer(call->arguments[0], &cursor) ||
        (cursor != 0 && (uint64_t)cursor >> 32 != mark)) {
        reply_error(call->reply,
                    "ERR invalid cursor: it is not from this keyspace, or from another "
                    "gateway before the keyspace's upgrade; begin again at 0");
        return;
    }
    if (!call_scan_options(call, 1, &options))
        return;
    const struct entry *entry = store_seek(call->store, (uint32_t)cursor);
    const struct entry *end =
        scan_end(call, entry, options.count < SCAN_COUNT_MAX ? options.count : SCAN_COUNT_MAX);
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, end ? mark << 32 | end->hash : 0);
    reply_array(call->reply, 2);
    reply_string(call->reply, digits);
    size_t at = call->reply->buffer.length, count = 0;
    for (; entry && entry != end; entry = store_next(call->store, entry))
        count += key_list(call, entry, &options);
    reply_array_at(call->reply, at, count);
}
