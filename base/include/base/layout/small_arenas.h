/* SPDX-License-Identifier: Apache-2.0
 *
 * A cluster has small arenas if its default log was formatted sparse. All its further logs are then
 * sparse too, at any feature level, and their default sizes are those of the default log. So they
 * share memory that holds one arena. Tests: tests/system/tools/test_cluster.py.
 */
#ifndef LEAT_BASE_SMALL_ARENAS_H
#define LEAT_BASE_SMALL_ARENAS_H

#include <stddef.h>

#include "base/layout/base_frame.h"

/* In the row of a request to create a log: the caller chose neither the segment nor the arena. No
 * release stores this flag. */
#define LEAT_ROW_DEFAULT_SIZES 8u

/* The default log's row in a catalogue with small arenas, or else NULL. */
static inline const struct leat_catalogue_row *
leat_small_arenas(const struct leat_catalogue_row *rows, uint32_t count)
{
    return count > 1 && rows[1].log_id == 1 && (rows[1].flags & LEAT_BASE_SPARSE) ? &rows[1] : NULL;
}

#endif
