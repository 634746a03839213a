/* SPDX-License-Identifier: Apache-2.0
 *
 * What a RECORD frame holds. One record is the payload itself. Several share a frame when one
 * client's appends lay side by side in its ring (ADR 0091): first their lengths, 16 bits each, then
 * the records, each of the two padded with zeros to 8 bytes. They have the sequences and offsets
 * from the frame's on, and its position and time. The records of a PACKED frame have the same
 * layout and one sequence. Any thread. Tests: tests/unit/test_records.c.
 */
#ifndef LEAT_BASE_RECORDS_H
#define LEAT_BASE_RECORDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/layout/frame.h"

/* That a leader lays into one frame, and the payload that they take at most in a forwarded pack. */
#define LEAT_RECORDS_MAX       64u
#define LEAT_RECORDS_BYTES_MAX 4096u
_Static_assert(LEAT_RECORDS_MAX <= LEAT_FRAME_RECORDS_MAX, "the format has room");

struct leat_part {
    const void *bytes;
    uint32_t length_bytes;
};

static inline uint32_t leat_record_extent(uint32_t length_bytes)
{
    return (length_bytes + 7u) & ~7u;
}

/* Bytes that the lengths of `count` records take before them. */
static inline uint32_t leat_records_head_bytes(uint32_t count)
{
    return leat_record_extent(count * (uint32_t)sizeof(uint16_t));
}

/* Lays `count` records out, two at least and each of at most 65,535 bytes; returns how many bytes
 * of payload they are. */
uint32_t leat_records_lay(void *payload, const struct leat_part *records, uint32_t count);

/* The sum of the lengths in such a payload. */
uint32_t leat_records_sum(const void *payload, uint32_t count);

/* Is the payload of a RECORD frame laid out as its header says? (Of one record any is.) */
bool leat_records_are_sound(const struct leat_frame *frame, const void *payload);

/* Goes over the records of a frame that is known to be good. A compressed batch counts as one. */
struct leat_records {
    const uint8_t *payload;
    uint32_t payload_bytes;
    uint32_t count;
    uint32_t given;
    uint32_t at; /* byte of the payload where the next one begins */
};

void leat_records_begin(struct leat_records *records, const struct leat_frame *frame,
                        const void *payload);
/* False: there are no more. */
bool leat_records_next(struct leat_records *records, struct leat_part *ret_record);

#endif
