/* SPDX-License-Identifier: Apache-2.0
 *
 * A write of a log's blocks from its arena to their segment. Worker's thread.
 */
#ifndef LEAT_STORAGE_WRITE_PLACE_H
#define LEAT_STORAGE_WRITE_PLACE_H

#include <stdint.h>

struct leat_storage;
struct operation;

/* Issues one write from *io_pos on, and advances that. The write ends at end_pos, at the end of the
 * segment or after PIECE_BYTES_MAX. A request must be free. NULL: no descriptor is free until
 * another write ends, or the storage is fenced. */
struct operation *place_issue(struct leat_storage *storage, uint32_t index, uint64_t *io_pos,
                              uint64_t end_pos);

#endif
