/* SPDX-License-Identifier: Apache-2.0
 *
 * A record's identity (HI1). A frame's own CRC cannot serve, because it covers the log's position,
 * which a restore changes. See bookmark_private.h.
 */
#include <stdlib.h>

#include "base/crc.h"
#include "bookmark/bookmark_private.h"
#include "include/client/stamp.h"

/* A compaction removes stamps, so only a marker's counts. It never keeps a marker. */
uint32_t witness_hash(const uint8_t *bytes, size_t length, bool is_keyed)
{
    if (!is_keyed)
        return leat_crc32c(0, bytes, length);
    const struct leat_keyed_prefix prefix = leat_keyed_parse(bytes, length);
    const struct leat_stamp stamp = stamp_parse(bytes, length);
    const uint64_t verdict[2] = {stamp.flags & STAMP_MARKER, (uint64_t)stamp.producer};
    uint32_t crc = verdict[0] != 0 ? leat_crc32c(0, verdict, sizeof(verdict)) : 0;
    if (prefix.key_bytes > 0)
        crc = leat_crc32c(crc, bytes + sizeof(prefix), prefix.key_bytes);
    return leat_crc32c(crc, bytes + prefix.value_at, length - prefix.value_at);
}

/* Leaves the frame with the record at `place->value` in the buffer. */
static int frame_find(struct leat_reader *place, struct leat_frame *ret_frame)
{
    int rc = reader_locate(place);
    if (rc == LEAT_OK)
        rc = place->pending;
    if (rc != LEAT_OK)
        return rc;
    do {
        place->begin = place->chain;
        rc = reader_step(place, ret_frame);
    } while (rc == LEAT_OK && place->chain.next_offset <= place->value);
    if (rc == LEAT_OK && leat_frame_type(ret_frame) != LEAT_FRAME_RECORD)
        return LEAT_ETRIMMED; /* an ORIGIN frame: the log was restored without that record */
    return rc == LEAT_ECHAIN ? LEAT_ECORRUPT : rc;
}

static int record_find(struct leat_reader *place, struct reader_witness *ret_witness)
{
    struct leat_frame frame;
    struct leat_part part = {0};
    uint64_t offset = place->value;
    int rc = frame_find(place, &frame);
    if (rc != LEAT_OK)
        return rc;
    leat_records_begin(&place->records, &frame, place->buffer + LEAT_FRAME_HEADER_BYTES);
    if (frame.type_flags & LEAT_FRAME_FLAG_COMPRESSED)
        rc = reader_enter_compressed(place, &frame);
    if (rc != LEAT_OK) /* no reader gets the records of a malformed batch (CB4) */
        return rc == LEAT_EMALFORMED ? LEAT_ETRIMMED : rc;
    for (uint64_t at = frame.offset; at <= offset; at++)
        (void)reader_next_part(place, &part);
    *ret_witness = (struct reader_witness){
        offset + 1, frame.time_ns,
        witness_hash(part.bytes, part.length_bytes, frame.type_flags & LEAT_FRAME_FLAG_KEYED)};
    return LEAT_OK;
}

int witness_read(const struct leat_reader *reader, uint64_t end, uint64_t store_until_ns,
                 struct reader_witness *ret_witness)
{
    struct leat_reader place = reader_second_place(reader);
    place.from = LEAT_FROM_OFFSET;
    place.value = end - 1;
    place.store_until_ns = store_until_ns;
    place.is_hurried = reader->is_hurried;
    int rc = place.buffer ? record_find(&place, ret_witness) : LEAT_ENOMEM;
    if (reader_is_damage(rc))
        (void)reader_tell_damage(&place);
    reader_leave_frame(&place);
    reader_leave_files(&place);
    free(place.buffer);
    return rc;
}
