/* SPDX-License-Identifier: Apache-2.0
 *
 * The payload of a batch in a client's ring (base/local/ring.h). Any thread. Tests: tests/unit/.
 */
#include <string.h>

#include "base/local/copied.h"
#include "base/local/ring.h"
#include "base/scatter.h"

__attribute__((always_inline)) static inline uint32_t
batch_parse(const void *payload, const struct leat_scatter *scatter, uint32_t payload_bytes,
            uint32_t *lengths)
{
    uint32_t count = 0;
    uint64_t at = 0;
    while (at < payload_bytes) {
        struct leat_batch_item item; /* the one load of these words */
        if (count == LEAT_BATCH_RECORDS_MAX || payload_bytes - at < sizeof(item))
            return 0;
        leat_payload_copy(payload, scatter, at, &item, sizeof(item));
        leat_copied(&item);
        uint64_t extent = leat_batch_item_extent(item.payload_bytes);
        if (item.zero != 0 || extent > payload_bytes - at)
            return 0;
        lengths[count++] = item.payload_bytes;
        at += extent;
    }
    return count;
}

uint32_t leat_batch_parse(const void *payload, uint32_t payload_bytes, uint32_t *lengths)
{
    return batch_parse(payload, NULL, payload_bytes, lengths);
}

__attribute__((nonnull)) uint32_t leat_batch_parse_scattered(const struct leat_scatter *scatter,
                                                             uint32_t payload_bytes,
                                                             uint32_t *lengths)
{
    return batch_parse(NULL, scatter, payload_bytes, lengths);
}
