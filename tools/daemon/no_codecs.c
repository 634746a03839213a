/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes the place of base/layout/decompress.c in leatd. A node never decompresses what a client
 * wrote (ADR 0127), although compaction.c links a reader. That reader keeps batches compressed.
 * Tests: tests/apps/kafka/test_compressed.py.
 */
#include "base/layout/compressed.h"
#include "leat/leat.h"

/* NOLINTBEGIN(readability-non-const-parameter): base/layout/compressed.h declares it */
int leat_decompress(struct leat_decompressor *decompressor, unsigned codec, const uint8_t *from,
                    size_t from_bytes, uint8_t *to, size_t *to_bytes)
/* NOLINTEND(readability-non-const-parameter) */
{
    (void)decompressor, (void)codec, (void)from, (void)from_bytes, (void)to;
    *to_bytes = 0;
    return LEAT_EMALFORMED;
}

void leat_decompressor_release(struct leat_decompressor *decompressor)
{
    (void)decompressor;
}
