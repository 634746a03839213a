/* SPDX-License-Identifier: Apache-2.0
 *
 * A trim that only prepares a later one.
 */
#ifndef LEAT_BASE_TRIM_H
#define LEAT_BASE_TRIM_H

/* Added to a trim's position: trim nothing, but fill the position's segment with PAD frames if it
 * is the active one and has a record. An older leader answers LEAT_EINVAL. */
#define LEAT_TRIM_CLOSES (1ull << 62)

#endif
