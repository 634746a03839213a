/* SPDX-License-Identifier: Apache-2.0
 *
 * A reader at a COMPRESSED frame (ADR 0127). Tests: tests/apps/kafka/test_compressed.py,
 * tests/sim/.
 */
#include "base/layout/run.h"
#include "leat/owner.h"
#include "read/reader_private.h"

void leat_reader_keep_compressed(struct leat_reader *reader, uint32_t keeps)
{
    reader->keeps = keeps < 2 * LEAT_KEEP_RUNS ? keeps : keeps & ~LEAT_KEEP_RUNS;
}

size_t leat_reader_expanded_bytes(const struct leat_reader *reader)
{
    return reader->expansion ? expansion_bytes(reader->expansion) : 0;
}

static bool batch_is_kept(const struct leat_reader *reader, const struct leat_frame *frame)
{
    const struct leat_keyed_prefix prefix =
        leat_keyed_parse(reader->records.payload, reader->records.payload_bytes);
    unsigned codec = prefix.flags >> LEAT_KEYED_CODEC_SHIFT & LEAT_KEYED_CODEC_MAX;
    /* A reader that begins within a batch gives only the later records (CB5). */
    bool is_begun = reader->value > frame->offset;
    bool has_deleted = frame->offset < reader_start_offset(reader);
    return (reader->keeps >> codec & 1) && !has_deleted &&
           (!is_begun || (reader->keeps & LEAT_KEEP_BEGUN));
}

int reader_enter_compressed(struct leat_reader *reader, const struct leat_frame *frame)
{
    uint64_t end_offset = reader->chain.next_offset;
    struct leat_run_reader run;
    reader->is_run =
        leat_run_open(&run, reader->records.payload, reader->records.payload_bytes) > 0;
    if (reader->is_run ? reader->keeps & LEAT_KEEP_RUNS : batch_is_kept(reader, frame)) {
        if (reader->next.offset < reader->value)
            reader->next.offset = reader->value;
        reader->keeps_batch = true;
        return LEAT_OK;
    }
    reader->records.count = 0;
    if (end_offset <= reader->known.end_offset && frame->time_ns <= reader->known.time_ns)
        return LEAT_OK; /* its consumer has had them all */
    int rc = expansion_open(&reader->client->decompressor, frame, reader->records.payload,
                            reader->shape.entry_bytes_max, &reader->expansion);
    if (rc == LEAT_OK) {
        reader->records.count = leat_frame_records(frame);
        /* Report a malformed batch, and continue behind it (CB4). */
    } else if (rc == LEAT_EMALFORMED) {
        reader->known.end_offset = 0;
        reader->value = reader->image_offset = end_offset;
        reader->last_given = (struct reader_given){end_offset, frame->time_ns};
    } else {
        reader->chain = reader->begin;
    }
    return rc;
}
