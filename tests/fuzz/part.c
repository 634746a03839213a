/* SPDX-License-Identifier: Apache-2.0
 *
 * A part of a transaction, as it lies in a client's ring or a PREPARE frame, and the payload of a
 * DECIDE frame. What is accepted must lie within its bytes, and be safe to apply.
 */
#include "fuzz.h"
#include "replication/parts.h"

static struct leat_parts parts;

static void part_accepted(const uint8_t *bytes, size_t length, const struct leat_part_view *view)
{
    uint64_t at = leat_part_items_at(view->head.count);
    for (uint32_t i = 0; i < view->head.record_count; i++) {
        fuzz_touch(bytes + at + sizeof(view->items[i]), view->items[i].payload_bytes);
        at += leat_part_item_extent(view->items[i].payload_bytes);
    }
    LEAT_ASSERT(at == length && view->records_bytes <= 6 * length);
    const struct leat_frame frame = {.type_flags = LEAT_FRAME_PREPARE, .session = 1};
    LEAT_ASSERT(leat_parts_apply(&parts, 8, &frame, bytes) == LEAT_OK);
    const struct leat_part_row *row = leat_parts_find(&parts, &view->head.name);
    LEAT_ASSERT((row != NULL) == (view->head.error == LEAT_OK));
    if (!row)
        return;
    const struct leat_decide_payload abort = {
        .name = row->name, .position = 8, .slot = row->slot, .verdict = LEAT_VERDICT_ABORT};
    LEAT_ASSERT(leat_parts_apply(&parts, 16, &(struct leat_frame){.type_flags = LEAT_FRAME_DECIDE},
                                 &abort) == LEAT_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *input_bytes, size_t input_length)
{
    static struct leat_part_view view;
    struct fuzz_input input = {input_bytes, input_length};
    size_t length;
    uint8_t *bytes = fuzz_rest(&input, &length);
    if (leat_part_parse(bytes, (uint32_t)length, &view))
        part_accepted(bytes, length, &view);
    if (leat_decide_is_sane(bytes, (uint32_t)length))
        (void)leat_parts_apply(&parts, 16, &(struct leat_frame){.type_flags = LEAT_FRAME_DECIDE},
                               bytes);
    LEAT_ASSERT(parts.count == 0 && parts.undecided == 0);
    free(bytes);
    return 0;
}
