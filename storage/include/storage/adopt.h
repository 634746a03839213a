/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes a data directory from existing segment files, for the promotion of a standby
 * (docs/internals/promotion.md). Never changes their contents. Any thread; blocks.
 * Tests: tests/system/standby/test_promote.py.
 */
#ifndef LEAT_STORAGE_ADOPT_H
#define LEAT_STORAGE_ADOPT_H

#include "storage/storage.h"

/* Files in the data directory. The first holds the origin and a line break. The second is empty. */
#define LEAT_PROMOTED_FILE "promoted"
#define LEAT_DRILL_FILE    "drill"

struct leat_adopted_log {
    const char *directory; /* has the files BASE.segment, which may go on behind end_pos */
    uint32_t log_id;
    uint32_t end_crc;   /* of the last frame */
    uint64_t start_pos; /* a segment's base */
    uint64_t end_pos;   /* all below is committed */
    uint64_t segment_bytes;
};

struct leat_adoption {
    const struct leat_adopted_log *logs; /* by id; the first two are logs 0 and 1 */
    uint32_t log_count;
    const char *origin; /* the standby's directory, as an absolute path */
    bool is_drill;
};

/* Reads a log's sizes and founders from the BASE frame of its first segment, or else of its last.
 */
int leat_adopted_describe(const struct leat_adopted_log *log, struct leat_format_config *ret_config,
                          struct leat_format_log *ret_log, char *error, unsigned error_bytes);

/* Moves the log's end back until its last segment is whole. LEAT_ECORRUPT: nothing would be left.
 */
int leat_adopted_shorten(struct leat_adopted_log *log, uint64_t *ret_next_offset, char *error,
                         unsigned error_bytes);

/* Verifies and visits all frames of a log. */
int leat_adopted_walk(const struct leat_adopted_log *log, leat_frame_visit *visit, void *context,
                      char *error, unsigned error_bytes);

/* A sparse log has its first block in the journal, and no file. */
static inline bool leat_adopted_needs_file(uint64_t end_pos, bool is_sparse)
{
    return !is_sparse || end_pos >= LEAT_BLOCK_BYTES;
}

/* True if the directory holds only the beginning of an adoption. */
bool leat_adoption_is_interrupted(const char *directory);

/* As leat_storage_format(), but the journal says that the logs stopped cleanly at their ends.
 * `node` gives the directory, cluster, node id, workers and journal size. Sealed segments are
 * linked, or copied if that is impossible. A missing one becomes zeros, which the node finds
 * damaged. Each last one is verified, and copied up to the end. A failure leaves the directory
 * empty. What a crash leaves is removed by the next call. */
int leat_storage_adopt(const struct leat_format_config *node, const struct leat_adoption *adoption,
                       char *error, unsigned error_bytes);

#endif
