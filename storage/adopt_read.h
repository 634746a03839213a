/* SPDX-License-Identifier: Apache-2.0
 *
 * What adopt.c needs of adopt_read.c.
 */
#ifndef LEAT_STORAGE_ADOPT_READ_H
#define LEAT_STORAGE_ADOPT_READ_H

#include "storage/adopt.h"

#define ADOPT_PATH_BYTES (LEAT_PATH_BYTES + 192u)

const char *adopt_segment_path(const char *directory, uint64_t base_pos,
                               char path[ADOPT_PATH_BYTES]);

/* One segment as far as it belongs to the log. */
struct adopt_segment {
    uint8_t *bytes; /* for leat_block_free() */
    uint64_t base_pos;
    struct leat_chain begin, end; /* after a failure, `end` is behind the last whole batch */
};

/* Reads the segment at segment->base_pos and verifies its frames. The caller frees its bytes, also
 * after a failure. */
int adopt_segment_read(const struct leat_adopted_log *log, const struct leat_log_shape *shape,
                       struct adopt_segment *segment, char *error, unsigned error_bytes);

struct leat_log_shape adopt_shape(const struct leat_uuid *cluster,
                                  const struct leat_format_log *log);

#endif
