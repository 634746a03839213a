/* SPDX-License-Identifier: Apache-2.0
 *
 * HI1: a marker in a service's output makes earlier records void, and the program then undoes them.
 * If a fork loses the marker, they count again. So its reader has relied on it as on a verdict.
 * Tests: tests/apps/service/test_service_events.py.
 */
#ifndef LEAT_CLIENT_VOID_MARKER_H
#define LEAT_CLIENT_VOID_MARKER_H

#include <string.h>

#include "base/layout/run.h"
#include "read/reader_private.h"

#define VOID_MARKER_KIND 20u /* TAG_VOID of service/machine/record.h, a stored format */

/* For a frame that the reader has just entered. Markers fill frames of their own, never runs. */
static inline void reader_note_void(struct leat_reader *reader, const struct leat_frame *frame)
{
    static const struct {
        struct leat_keyed_header lengths;
        char name[4];
        uint8_t kind;
    } marker = {{4, sizeof(struct leat_run_tag)}, {'l', 'e', 'a', 't'}, VOID_MARKER_KIND};
    const size_t header_at = sizeof(struct leat_keyed_prefix);
    const size_t header_bytes = sizeof(marker.lengths) + sizeof(marker.name);
    if (!reader->is_keyed || (frame->type_flags & LEAT_FRAME_FLAG_COMPRESSED))
        return;
    struct leat_records records = reader->records;
    struct leat_part first;
    if (leat_records_next(&records, &first) &&
        first.length_bytes == header_at + header_bytes + sizeof(struct leat_run_tag) &&
        memcmp((const char *)first.bytes + header_at, &marker,
               header_bytes + sizeof(marker.kind)) == 0 &&
        reader->relied_end <= frame->offset)
        reader->relied_end = frame->offset + 1;
}

#endif
