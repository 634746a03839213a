/* SPDX-License-Identifier: Apache-2.0
 *
 * Encodes and applies the changed byte ranges of pages (rule DB3).
 */
#include "replica/record.h"

#include <string.h>

/* Pages are compared in blocks. A block is larger than a range's header, so the ranges of a page
 * never take more than the page and one header. */
#define BLOCK_BYTES 16u

bool record_parse(const void *data, size_t length, struct record_header *ret_header)
{
    struct record_header header;
    struct record_range range;
    if (length < sizeof(header))
        return false;
    memcpy(&header, data, sizeof(header));
    if ((header.magic != RECORD_MAGIC && header.magic != RECORD_MAGIC_OLD) ||
        header.flags > (RECORD_FIRST | RECORD_LAST) || header.reserved ||
        header.page_count > PAGES_MAX)
        return false;
    for (size_t at = sizeof(header); at < length; at += range.length) {
        if (length - at < sizeof(range))
            return false;
        memcpy(&range, (const uint8_t *)data + at, sizeof(range));
        at += sizeof(range);
        if (range.page >= header.page_count || range.length > length - at ||
            (unsigned)range.offset + range.length > PAGE_BYTES)
            return false;
    }
    *ret_header = header;
    return true;
}

bool claim_parse(const void *data, size_t length, struct claim *ret_claim)
{
    struct claim claim;
    if (length != sizeof(claim))
        return false;
    memcpy(&claim, data, sizeof(claim));
    if (claim.magic != CLAIM_MAGIC || claim.kind < CLAIM_WANT || claim.kind > CLAIM_UNLOCK)
        return false;
    *ret_claim = claim;
    return true;
}

bool record_apply(struct store *store, const void *data, size_t length)
{
    struct record_header header;
    struct record_range range;
    memcpy(&header, data, sizeof(header));
    for (size_t at = sizeof(header); at < length; at += range.length) {
        memcpy(&range, (const uint8_t *)data + at, sizeof(range));
        at += sizeof(range);
        uint8_t *page = store_write(store, range.page, range.length < PAGE_BYTES);
        if (!page)
            return false;
        memcpy(page + range.offset, (const uint8_t *)data + at, range.length);
    }
    if (header.page_count > store->top->page_count)
        store->top->page_count = header.page_count;
    return true;
}

static void add_differences(struct gateway_buffer *out, uint32_t page, const uint8_t *before,
                            const uint8_t *after)
{
    for (unsigned begin = 0; begin < PAGE_BYTES; begin += BLOCK_BYTES) {
        unsigned end = begin;
        while (end < PAGE_BYTES && memcmp(before + end, after + end, BLOCK_BYTES) != 0)
            end += BLOCK_BYTES;
        if (end == begin)
            continue;
        struct record_range range = {page, (uint16_t)begin, (uint16_t)(end - begin)};
        buffer_add(out, &range, sizeof(range));
        buffer_add(out, after + begin, range.length);
        begin = end;
    }
}

bool record_encode(struct store *store, const struct layer *layer, uint32_t *cursor,
                   struct gateway_buffer *out, size_t bytes_max)
{
    uint8_t before[PAGE_BYTES];
    for (; *cursor < layer->image_count; ++*cursor) {
        if (out->length + sizeof(struct record_range) + PAGE_BYTES > bytes_max)
            break;
        uint32_t page = layer_page(layer, *cursor);
        const uint8_t *bytes = store_read(store, page, layer->version - 1);
        if (!bytes)
            return false;
        memcpy(before, bytes, PAGE_BYTES);
        bytes = store_read(store, page, layer->version);
        if (!bytes)
            return false;
        add_differences(out, page, before, bytes);
    }
    return true;
}
