/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of the layouts in base/layout/txn.h. Any thread. Tests: tests/fuzz/part.c, tests/sim/.
 */
#include "base/layout/txn.h"

#include <string.h>

#include "base/local/copied.h"
#include "base/local/ring.h"
#include "base/scatter.h"

static bool head_is_sane(const struct leat_part_head *head)
{
    return head->count >= 1 && head->count <= LEAT_TXN_LOGS_MAX && head->self < head->count &&
           head->record_count <= LEAT_PART_RECORDS_MAX && head->slot < LEAT_PARTS_MAX &&
           (head->flags & ~LEAT_PART_LOCKS) == 0 &&
           (head->error == LEAT_OK ||
            (leat_refusal_is_known(head->error) && head->record_count == 0));
}

__attribute__((always_inline)) static inline bool part_parse(const void *payload,
                                                             const struct leat_scatter *scatter,
                                                             uint32_t payload_bytes,
                                                             struct leat_part_view *ret_view)
{
    struct leat_part_head *head = &ret_view->head;
    if (payload_bytes < sizeof(*head))
        return false;
    leat_payload_copy(payload, scatter, 0, head, sizeof(*head));
    leat_copied(head);
    uint64_t at = leat_part_items_at(head->count);
    if (!head_is_sane(head) || at > payload_bytes)
        return false;
    leat_payload_copy(payload, scatter, sizeof(*head), ret_view->participants, at - sizeof(*head));
    leat_copied(ret_view->participants);
    for (unsigned i = 0; i < head->count; i++) {
        if (ret_view->participants[i].log_id == 0)
            return false;
    }
    ret_view->records_bytes = 0;
    for (uint32_t i = 0; i < head->record_count; i++) {
        struct leat_part_item *item = &ret_view->items[i];
        if (payload_bytes - at < sizeof(*item))
            return false;
        leat_payload_copy(payload, scatter, at, item, sizeof(*item));
        leat_copied(item);
        at += leat_part_item_extent(item->payload_bytes);
        if ((item->flags & ~(uint32_t)LEAT_PART_ITEM_KEYED) != 0 || at > payload_bytes)
            return false;
        ret_view->records_bytes += leat_batch_frame_extent(item->payload_bytes);
    }
    return at == payload_bytes;
}

bool leat_part_parse(const void *payload, uint32_t payload_bytes, struct leat_part_view *ret_view)
{
    return part_parse(payload, NULL, payload_bytes, ret_view);
}

__attribute__((nonnull)) bool leat_part_parse_scattered(const struct leat_scatter *scatter,
                                                        uint32_t payload_bytes,
                                                        struct leat_part_view *ret_view)
{
    return part_parse(NULL, scatter, payload_bytes, ret_view);
}

/* Not inlined: the view would lie on the stack of every check of a frame. */
__attribute__((noinline)) bool leat_part_is_sane(const void *payload, uint32_t payload_bytes)
{
    struct leat_part_view view;
    return leat_part_parse(payload, payload_bytes, &view);
}

bool leat_decide_is_sane(const void *payload, uint32_t payload_bytes)
{
    struct leat_decide_payload decide;
    if (payload_bytes < sizeof(decide))
        return false;
    memcpy(&decide, payload, sizeof(decide));
    return decide.verdict >= LEAT_VERDICT_COMMIT && decide.verdict <= LEAT_VERDICT_CLOSE &&
           decide.slot < LEAT_PARTS_MAX && decide.log_count <= LEAT_TXN_LOGS_MAX &&
           payload_bytes == sizeof(decide) + decide.log_count * sizeof(uint32_t);
}

bool leat_part_fits(uint64_t payload_bytes, uint64_t records_bytes, unsigned count,
                    uint32_t entry_bytes_max)
{
    uint32_t decide_bytes =
        (uint32_t)(sizeof(struct leat_decide_payload) + count * sizeof(uint32_t));
    return leat_batch_fits(payload_bytes, leat_batch_frame_extent(decide_bytes) + records_bytes,
                           entry_bytes_max);
}
