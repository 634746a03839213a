/* SPDX-License-Identifier: Apache-2.0
 *
 * What the targets of leat-kv share: applying a record, and comparing two replicas.
 */
#ifndef LEAT_TESTS_KV_STORES_H
#define LEAT_TESTS_KV_STORES_H

#include "commands/commands.h"
#include "fuzz.h"

#define STEP_NS 7000000u

static inline int64_t publish_nowhere(struct text channel, struct text message)
{
    (void)channel, (void)message;
    return 0;
}

/* Two of three records share their time with the one before, as when log time stands still. */
static inline void record_apply(struct store *store, struct text bytes, struct reply *reply,
                                unsigned number)
{
    static const struct call_hooks hooks = {.publish = publish_nowhere};
    struct record record;
    record_begin(&record, store, bytes, 1000000000 + (uint64_t)(number - number % 3) * STEP_NS);
    for (;;) {
        struct call call = {.store = store, .hooks = &hooks, .reply = reply, .offset = number};
        reply->buffer.length = 0;
        reply->is_too_long = false;
        if (!record_run(&record, &call))
            break;
        LEAT_ASSERT(
            reply->is_muted || reply->is_too_long ||
            (reply->buffer.length >= 3 && reply->buffer.bytes[reply->buffer.length - 1] == '\n'));
    }
    record_end(&record);
    LEAT_ASSERT(store->error == LEAT_OK);
}

static inline void sets_compare(struct set left, struct set right, enum set_order order)
{
    LEAT_ASSERT(left.cost == right.cost && set_count(&left) == set_count(&right));
    for (uint32_t rank = 0; rank < set_count(&left); rank++) {
        const struct set_key key = element_key(set_at(&left, order, rank));
        const struct element *other = set_at(&right, order, rank);
        LEAT_ASSERT(set_find(&right, key) == other && other->score == key.score &&
                    set_rank(&left, order, key) == rank);
    }
}

static inline void stores_compare(const struct store *left, const struct store *right)
{
    const struct entry *one = left->oldest, *other = right->oldest;
    uint64_t count = 0, used_bytes = 0;
    LEAT_ASSERT(memcmp(&left->head, &right->head, sizeof(left->head)) == 0);
    LEAT_ASSERT(left->head.version < 2 ||
                memcmp(&left->more, &right->more, sizeof(left->more)) == 0);
    LEAT_ASSERT(memcmp(&left->forks, &right->forks, sizeof(left->forks)) == 0);
    for (; one && other; one = one->newer, other = other->newer, count++) {
        LEAT_ASSERT(one->revision == other->revision && one->expiry_ms == other->expiry_ms &&
                    one->use == other->use && one->flags == other->flags &&
                    one->key_bytes == other->key_bytes && one->value_bytes == other->value_bytes);
        size_t value_bytes = one->flags & ENTRY_SETS ? 0 : one->value_bytes;
        LEAT_ASSERT(memcmp(one->bytes, other->bytes, one->key_bytes + value_bytes) == 0);
        sets_compare(entry_set(one), entry_set(other),
                     one->flags & ENTRY_SORTED ? BY_SCORE : BY_HASH);
        LEAT_ASSERT(store_find(left, entry_key(one), one->flags & ENTRY_SPACE) == one);
        used_bytes += one->flags & (ENTRY_SCRIPT | ENTRY_PART) ? 0 : entry_whole_cost(one);
    }
    LEAT_ASSERT(!one && !other && count == left->entry_count && used_bytes == left->used_bytes);
}

#endif
