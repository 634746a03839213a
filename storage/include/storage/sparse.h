/* SPDX-License-Identifier: Apache-2.0
 *
 * What storage does for a log with a sparse arena (docs/internals/scale.md). Worker's thread.
 */
#ifndef LEAT_STORAGE_SPARSE_H
#define LEAT_STORAGE_SPARSE_H

#include "storage/storage.h"

/* Puts the log's committed blocks in place, and has them read back and compared with the arena
 * from horizon_pos on. Never blocks. Returns how far the files are known to hold the log (LG3).
 * *ret_is_final: a later call will return no more, unless the log grows. */
uint64_t leat_storage_read_back(struct leat_storage *storage, uint32_t index, uint64_t horizon_pos,
                                bool *ret_is_final);

/* The arena is about to lose its bytes below `position`, which are committed and in place. */
void leat_storage_free_below(struct leat_storage *storage, uint32_t index, uint64_t position);

/* The arena was folded, unfolded (LG7) or replaced (H4). What is in flight still reads the old
 * place. */
void leat_storage_move_ring(struct leat_storage *storage, uint32_t index, uint8_t *bytes,
                            uint64_t ring_bytes);
/* A write or a read-back is in flight. */
bool leat_storage_reads_arena(const struct leat_storage *storage, uint32_t index);

/* As leat_storage_segment_fd(), for freed bytes of a segment that is not sealed. The file holds the
 * log up to *ret_end_pos. LEAT_EAGAIN: `position` was not freed. LEAT_EVERIFYING: its block is
 * being written again. */
int leat_storage_active_fd(struct leat_storage *storage, uint32_t index, uint64_t position,
                           uint64_t *ret_end_pos);

/* An idle log gives up its descriptors and spare segments. False: it is still writing. */
bool leat_storage_rest(struct leat_storage *storage, uint32_t index);

#endif
