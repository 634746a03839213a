/* SPDX-License-Identifier: Apache-2.0
 *
 * See base/layout/pack.h.
 */
#include "base/layout/pack.h"

#include "base/assert.h"
#include "base/local/copied.h"
#include "base/layout/keyed.h"
#include "base/layout/records.h"
#include "base/local/ring.h"
#include "base/layout/txn.h"
#include "leat/owner.h"

#define ITEM_BYTES sizeof(struct leat_batch_item)
_Static_assert(sizeof(struct leat_part_item) == ITEM_BYTES, "one layout for both");

/* What decides the verdict on a record. */
struct subject {
    bool may_share; /* its stamp gives no verdict, and has no field but the producer */
    uint32_t flags;
    int64_t producer;
};

static struct subject subject_at(const struct leat_pack *pack, uint64_t at, uint32_t length)
{
    struct subject subject = {0};
    struct leat_keyed_prefix prefix;
    if (length < sizeof(prefix))
        return subject;
    leat_payload_copy(pack->payload, pack->scatter, at + ITEM_BYTES, &prefix, sizeof(prefix));
    leat_copied(&prefix);
    subject.flags = (prefix.flags & LEAT_KEYED_STAMP_MASK) >> LEAT_KEYED_STAMP_SHIFT;
    if (subject.flags & LEAT_STAMP_TXN) {
        size_t before_value = sizeof(int64_t) * (prefix.flags & LEAT_KEYED_TIMED ? 2 : 1);
        if (prefix.value_at > length || prefix.value_at < before_value)
            return subject;
        leat_payload_copy(pack->payload, pack->scatter,
                          at + ITEM_BYTES + prefix.value_at - before_value, &subject.producer,
                          sizeof(subject.producer));
    }
    subject.may_share = (subject.flags & ~(uint32_t)(LEAT_STAMP_TXN | LEAT_STAMP_SPLIT)) == 0;
    return subject;
}

/* PK3: a reader judges a frame by its first record. */
static uint32_t count_alike(const struct leat_pack *pack, uint32_t most)
{
    const struct subject first = subject_at(pack, pack->at, pack->lengths[0]);
    uint64_t at = pack->at;
    uint32_t count = 1;
    for (; first.may_share && count < most; count++) {
        at += leat_batch_item_extent(pack->lengths[count - 1]);
        const struct subject next = subject_at(pack, at, pack->lengths[count]);
        if (!next.may_share || next.flags != first.flags || next.producer != first.producer)
            break;
    }
    return count;
}

uint32_t leat_pack_count(const struct leat_pack *pack, uint32_t most, bool is_provisional)
{
    LEAT_ASSERT(pack->count > 0 && most <= LEAT_RECORDS_MAX);
    uint64_t bytes = pack->lengths[0];
    uint32_t count = 1;
    for (; count < most && count < pack->count; count++) {
        bytes += pack->lengths[count];
        if (bytes > LEAT_PACK_BYTES_MAX)
            break;
    }
    return is_provisional && count > 1 ? count_alike(pack, count) : count;
}

uint32_t leat_pack_bytes(const struct leat_pack *pack, uint32_t count)
{
    if (count == 1)
        return pack->lengths[0];
    uint32_t bytes = leat_records_head_bytes(count);
    for (uint32_t i = 0; i < count; i++)
        bytes += leat_record_extent(pack->lengths[i]);
    return bytes;
}

uint32_t leat_pack_take(struct leat_pack *pack, uint32_t count, void *to)
{
    LEAT_ASSERT(count >= 1 && count <= pack->count);
    uint32_t head_bytes = count == 1 ? 0 : leat_records_head_bytes(count);
    uint8_t *next = (uint8_t *)to + head_bytes;
    uint32_t sum = 0;
    memset(to, 0, head_bytes);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t length = pack->lengths[i];
        uint32_t extent = leat_record_extent(length);
        if (count > 1)
            memcpy((uint16_t *)to + i, &(uint16_t){(uint16_t)length}, sizeof(uint16_t));
        if (extent != length)
            memset(next + extent - 8, 0, 8);
        leat_payload_copy(pack->payload, pack->scatter, pack->at + ITEM_BYTES, next, length);
        pack->at += ITEM_BYTES + extent;
        next += extent;
        sum += length;
    }
    leat_copied(to);
    pack->lengths += count;
    pack->count -= count;
    return sum;
}
