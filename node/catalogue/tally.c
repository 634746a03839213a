/* SPDX-License-Identifier: Apache-2.0
 *
 * See tally.h.
 */
#include "tally.h"

#include <string.h>

#include "base/crc.h"

#define FILTER_PROBES 3u

void catalogue_sums_add(struct catalogue_sums *sums, const struct leat_catalogue_row *row)
{
    if (row->flags & LEAT_CATALOGUE_DELETED)
        return;
    sums->count++;
    sums->memory_bytes += leat_row_memory_bytes(row);
    if (row->access.owner_uid != sums->uid)
        return;
    sums->own_count++;
    sums->own_arena_bytes += row->arena_bytes;
}

struct catalogue_sums catalogue_sums(const struct node_catalogue *catalogue,
                                     const struct node_catalogue_limits *limits)
{
    struct catalogue_sums sums = {.uid = limits->uid};
    if (limits->sums)
        return *limits->sums;
    for (uint32_t i = 0; i < catalogue->count; i++)
        catalogue_sums_add(&sums, &catalogue->rows[i]);
    return sums;
}

static uint32_t filter_bit(uint32_t crc, unsigned probe)
{
    return (uint32_t)(crc * UINT64_C(0x9e3779b97f4a7c15) >> (10 + 18 * probe)) % FILTER_BITS;
}

static void filter_set(struct catalogue_filter *filter, const void *key, size_t bytes)
{
    uint32_t crc = leat_crc32c(0, key, bytes);
    for (unsigned i = 0; i < FILTER_PROBES; i++)
        filter->bits[filter_bit(crc, i) / 64] |= UINT64_C(1) << filter_bit(crc, i) % 64;
}

static bool filter_has(const struct catalogue_filter *filter, const void *key, size_t bytes)
{
    uint32_t crc = leat_crc32c(0, key, bytes);
    for (unsigned i = 0; i < FILTER_PROBES; i++) {
        if (!(filter->bits[filter_bit(crc, i) / 64] >> filter_bit(crc, i) % 64 & 1))
            return false;
    }
    return true;
}

void filter_add(struct catalogue_filter *filter, const struct node_catalogue *catalogue,
                uint32_t index)
{
    const char *name = catalogue->rows[index].name;
    filter_set(filter, name, strnlen(name, LEAT_CATALOGUE_NAME_BYTES));
    filter_set(filter, &catalogue->labels[index].uuid, sizeof(struct leat_uuid));
}

void filter_fill(struct catalogue_filter *filter, const struct node_catalogue *catalogue)
{
    memset(filter, 0, sizeof(*filter));
    for (uint32_t i = 0; i < catalogue->count; i++)
        filter_add(filter, catalogue, i);
}

const struct leat_catalogue_row *filter_find_name(const struct catalogue_filter *filter,
                                                  const struct node_catalogue *catalogue,
                                                  const char *name)
{
    if (filter && !filter_has(filter, name, strnlen(name, LEAT_CATALOGUE_NAME_BYTES)))
        return NULL;
    return catalogue_find_name(catalogue, name);
}

bool filter_may_have(const struct catalogue_filter *filter, const struct leat_uuid *uuid)
{
    return !filter || filter_has(filter, uuid, sizeof(*uuid));
}
