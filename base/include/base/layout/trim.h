/* SPDX-License-Identifier: Apache-2.0
 *
 * Trims that free no segment.
 */
#ifndef LEAT_BASE_TRIM_H
#define LEAT_BASE_TRIM_H

/* Added to a trim's position: trim nothing, but fill the position's segment with PAD frames if it
 * is the active one and has a record. */
#define LEAT_TRIM_CLOSES (1ull << 62)

/* Added to a trim's position, which is then an offset: LEAT_TRIM_OFFSET of leat/leat.h. */
#define LEAT_TRIM_STARTS (1ull << 61)

#endif
