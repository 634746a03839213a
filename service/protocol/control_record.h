/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of NAME.ctl (docs/internals/service-format.md). Each is a patch: most apply to the
 * state before them, so that an idle process's report takes 12 bytes, and a whole record applies to
 * zeros. A record of format 1, which holds the whole state, is only read.
 */
#ifndef LEAT_SERVICE_CONTROL_RECORD_H
#define LEAT_SERVICE_CONTROL_RECORD_H

#include "machine/control.h"

#define CONTROL_PATCHES_MAX  SERVICE_LIMIT(63u, 3u) /* between two whole records */
#define CONTROL_RECORD_BYTES (sizeof(struct control) + 8)

/* Writes the record that turns `before` into `after`, and returns its length. `before` is the
 * result of a record that was `distance` records behind a whole one. */
size_t control_encode(const struct control *before, uint64_t distance, const struct control *after,
                      struct tag *ret_tag, uint8_t bytes[CONTROL_RECORD_BYTES]);

/* How many records before this one a reader must start. */
static inline uint64_t control_distance(const struct tag *tag)
{
    return tag->kind == TAG_CONTROL && tag->number == 2 ? tag->session : 0;
}

/* Applies a record. False: this release cannot read it, and `control` is undefined. */
bool control_decode(struct control *control, const struct tag *tag, struct span value,
                    uint64_t time_ns);
/* For control_decode. `control` must be zeros. */
bool control_decode_format_1(struct control *control, struct span value);

#endif
