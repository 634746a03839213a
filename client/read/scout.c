/* SPDX-License-Identifier: Apache-2.0
 *
 * KF14: finds the verdict on a provisional record. The scout is a second, durable place in its
 * reader's mapping. It runs ahead only as far as the verdict, and keeps the other verdicts that it
 * passes, so it reads each frame once however the producers interleave.
 *
 * Beyond VERDICTS_WHOLE it keeps only each subject's first verdict. What it holds is then still
 * true, but the search for a later record must begin anew. The client's thread.
 * Tests: tests/client/test_verdicts.c, tests/system/clients/test_owners.py.
 */
#include <stdlib.h>

#include "include/client/stamp.h"
#include "read/reader_private.h"
#include "read/verdicts.h"

#define VERDICTS_WHOLE     (VERDICTS_MAX / 2)
#define VERDICTS_RESERVED  2u         /* for the record that waits */
#define STEP_BYTES         (1u << 20) /* of effort, before a non-blocking client does other work */
#define FRAME_EFFORT_BYTES 256u

static const struct verdict_subject split_batch = {.is_split = true};

struct scout {
    struct leat_reader place; /* only for reader_step() */
    uint64_t judged_pos;      /* behind the record that was asked about last */
    uint64_t sought_pos;      /* behind the record for which it last moved */
    bool has_gaps;            /* it has passed verdicts that it does not hold */
    struct verdicts verdicts;
};

void reader_heed_verdicts(struct leat_reader *reader, uint32_t flags)
{
    reader->heeded = STAMP_PROVISIONAL;
    if (flags & LEAT_PARTITION_UNCOMMITTED)
        reader->heeded &= ~(uint32_t)LEAT_STAMP_TXN;
}

bool reader_awaits_verdict(const struct leat_reader *reader)
{
    return reader->searched_pos != 0;
}

void scout_close(struct scout *scout)
{
    if (!scout)
        return;
    reader_leave_files(&scout->place);
    free(scout->place.buffer);
    free(scout);
}

/* NULL: no memory. */
static struct scout *scout_open(const struct leat_reader *reader)
{
    struct scout *scout = malloc(sizeof(*scout));
    if (!scout)
        return NULL;
    memset(scout, 0, offsetof(struct scout, verdicts.ring));
    scout->place = reader_second_place(reader);
    if (scout->place.buffer)
        return scout;
    scout_close(scout);
    return NULL;
}

static void scout_begin(struct scout *scout, const struct leat_chain *chain)
{
    verdicts_drop_below(&scout->verdicts, UINT64_MAX);
    scout->has_gaps = false;
    scout->place.chain = *chain;
}

/* Of the PROVISIONAL frame in `buffer`, whose first record stands for all (PK3). */
static struct leat_stamp stamp_in_buffer(const struct leat_reader *reader)
{
    const struct leat_frame *frame = (const void *)reader->buffer;
    struct leat_records records;
    struct leat_part first = {0};
    leat_records_begin(&records, frame, frame + 1);
    (void)leat_records_next(&records, &first);
    return stamp_parse(first.bytes, first.length_bytes);
}

/* Lets a non-blocking client do other work after each step. */
static int effort_pause(struct leat_reader *reader)
{
    if (reader->effort_bytes < STEP_BYTES || !reader->client->is_nonblocking)
        return LEAT_OK;
    reader->effort_bytes = 0;
    if (!client_may_wait(reader->client)) {
        client_remind(reader->client, 0);
        return LEAT_EPENDING;
    }
    client_sleep(1);
    return client_is_late(UINT64_MAX) ? LEAT_ENONODE : LEAT_OK;
}

/* Keeps the verdict that the frame in the scout's buffer gives. False: it gives none. */
static bool scout_note(struct scout *scout, uint64_t offset, int64_t sought_producer)
{
    const uint32_t ends_split = LEAT_STAMP_SPLIT | LEAT_STAMP_LAST;
    const struct leat_stamp stamp = stamp_in_buffer(&scout->place);
    struct verdicts *verdicts = &scout->verdicts;
    if (!(stamp.flags & STAMP_MARKER) && (stamp.flags & ends_split) != ends_split)
        return false;
    const struct verdict_subject subject =
        stamp.flags & STAMP_ENDS_TXN ? (struct verdict_subject){.producer = stamp.producer}
                                     : split_batch;
    bool is_sought = subject.is_split || subject.producer == sought_producer;
    scout->has_gaps |= verdicts->count >= VERDICTS_WHOLE;
    if (scout->has_gaps && (verdicts_first(verdicts, subject) ||
                            (!is_sought && verdicts->count >= VERDICTS_MAX - VERDICTS_RESERVED)))
        return false;
    verdicts_add(verdicts, subject, offset, !(stamp.flags & (LEAT_STAMP_ABORT | LEAT_STAMP_VOID)));
    return true;
}

/* Moves the scout behind the next verdict. */
static int scout_advance(struct leat_reader *reader, int64_t sought_producer)
{
    struct leat_reader *place = &reader->scout->place;
    struct leat_frame frame;
    int rc;
    place->arena = reader->arena; /* the reader maps it anew in each attach */
    place->bytes = reader->bytes;
    place->arena_bytes = reader->arena_bytes;
    while ((rc = effort_pause(reader)) == LEAT_OK && (rc = reader_step(place, &frame)) == LEAT_OK) {
        reader->effort_bytes += FRAME_EFFORT_BYTES + frame.length_bytes;
        if (leat_frame_type(&frame) == LEAT_FRAME_RECORD &&
            (frame.type_flags & LEAT_FRAME_FLAG_PROVISIONAL) &&
            scout_note(reader->scout, frame.offset, sought_producer))
            return LEAT_OK;
    }
    if (rc == LEAT_EAGAIN)
        reader->searched_pos = place->chain.position;
    if (rc == LEAT_ECHAIN || rc == LEAT_EIO) { /* the reader has that file repaired */
        reader->file_pos = place->file_pos;
        reader_forget_segment(place);
    }
    return rc == LEAT_ECHAIN ? LEAT_ECORRUPT : rc;
}

/* `needs` has LEAT_STAMP_TXN, LEAT_STAMP_SPLIT or both. Returns 1, 0 or LEAT_EAGAIN. */
static int verdicts_judge(struct verdicts *verdicts, uint32_t needs, int64_t producer)
{
    static const struct verdict needless = {.counts = true};
    const struct verdict *of_batch =
        needs & LEAT_STAMP_SPLIT ? verdicts_first(verdicts, split_batch) : &needless;
    const struct verdict *of_txn =
        needs & LEAT_STAMP_TXN
            ? verdicts_first(verdicts, (struct verdict_subject){.producer = producer})
            : &needless;
    if ((of_batch && !of_batch->counts) || (of_txn && !of_txn->counts))
        return 0;
    return of_batch && of_txn ? 1 : LEAT_EAGAIN;
}

static int scout_search(struct leat_reader *reader, const struct leat_chain *behind, uint32_t needs,
                        int64_t producer)
{
    if (!reader->scout && !(reader->scout = scout_open(reader)))
        return LEAT_ENOMEM;
    struct scout *scout = reader->scout;
    if (scout->place.chain.position < behind->position || behind->position < scout->judged_pos)
        scout_begin(scout, behind);
    scout->judged_pos = behind->position;
    verdicts_drop_below(&scout->verdicts, behind->next_offset);
    int rc;
    while ((rc = verdicts_judge(&scout->verdicts, needs, producer)) == LEAT_EAGAIN) {
        if (scout->has_gaps && scout->sought_pos != behind->position)
            scout_begin(scout, behind);
        scout->sought_pos = behind->position;
        if ((rc = scout_advance(reader, producer)) != LEAT_OK)
            break;
    }
    /* A bookmark is valid only while the log has this verdict (HI1). */
    if (rc >= 0 && reader->relied_end < scout->place.chain.next_offset)
        reader->relied_end = scout->place.chain.next_offset;
    return rc;
}

int scout_judge(struct leat_reader *reader, const struct leat_chain *behind)
{
    const struct leat_stamp stamp = stamp_in_buffer(reader);
    uint32_t needs = stamp.flags & reader->heeded;
    if (stamp.flags & LEAT_STAMP_LAST)
        needs &= ~(uint32_t)LEAT_STAMP_SPLIT;
    int rc = effort_pause(reader);
    if (rc == LEAT_OK && !(needs & STAMP_MARKER))
        rc = needs == 0 ? 1 : scout_search(reader, behind, needs, stamp.producer);
    if (rc == 0)
        reader->effort_bytes += FRAME_EFFORT_BYTES + behind->position - reader->chain.position;
    else if (rc == 1)
        reader->effort_bytes = 0;
    return rc;
}
