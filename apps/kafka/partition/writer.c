/* SPDX-License-Identifier: Apache-2.0
 *
 * An owner's queue of writes. A write succeeds when all its pieces are acknowledged and the ledger
 * has read it back (KF2). The acknowledgement proves that no other gateway has appended since the
 * claim, so the batch that was read is this one.
 */
#include "partition/owner.h"

#define FRAME_BYTES     56u /* that a record adds to a batch at most (leat/leat.h) */
#define PIECE_BYTES_MAX (1u << 20)

void writer_add(struct owner *owner, struct write *write)
{
    size_t bytes_max = MIN(PIECE_BYTES_MAX, owner->partition->topic->info.settings.entry_bytes_max);
    size_t count = (size_t)write->batch.count;
    if (write->batch.compressed.bytes)
        write->stamp.flags |= LEAT_STAMP_COMPRESSED;
    else if (count > LEAT_BATCH_RECORDS ||
             (count > 1 && write->batch.stored_bytes + count * FRAME_BYTES > bytes_max))
        /* A batch that is too large for one append is appended in pieces (KF3). */
        write->stamp.flags |= LEAT_STAMP_SPLIT;
    write->stamp.size = sizeof(write->stamp);
    write->deadline_ms = kafka_deadline();
    owner_wake(owner);
    DL_APPEND(owner->writes, write);
    owner->unsent = owner->unsent ? owner->unsent : write;
    kafka.has_worked = true;
}

struct batch writer_divide(const struct partition *partition, struct batch *rest)
{
    size_t bytes_max = MIN(PIECE_BYTES_MAX, partition->topic->info.settings.entry_bytes_max);
    const struct batch part = batch_divide(rest, bytes_max, FRAME_BYTES);
    if (rest->producer >= 0)
        rest->sequence = sequence_after(part.sequence, part.count);
    return part;
}

static void marker_done(struct write *write, enum kafka_error error, const struct batch_row *placed)
{
    (void)placed;
    kafka.counters.markers += !error;
    free(write);
}

void writer_add_marker(struct owner *owner, struct leat_stamp stamp)
{
    struct write *write = memory_take(sizeof(*write));
    *write = (struct write){.stamp = stamp, .done = marker_done};
    writer_add(owner, write);
}

const struct write *writer_last_of(const struct owner *owner, int64_t producer)
{
    for (const struct write *write = owner->writes; write;) {
        write = write->prev; /* the first one's is the last */
        if (write->stamp.producer == producer)
            return write;
        if (write == owner->writes)
            break;
    }
    return NULL;
}

/* ---- sending ---- */

static int compressed_fill(struct write *write)
{
    const struct batch *batch = &write->batch;
    const struct leat_compressed_head head = {
        .last_index = (uint16_t)(batch->count - 1),
        .expanded_bytes = (uint32_t)(batch->records.end - batch->records.at),
        .base_time_ms = batch->base_ms};
    const struct leat_envelope envelope = {.size = sizeof(envelope),
                                           .flags = write->uses_log_time ? 0 : LEAT_ENVELOPE_TIMED,
                                           .key = &head,
                                           .key_length = sizeof(head),
                                           .value = batch->compressed.bytes,
                                           .value_length = batch->compressed.length,
                                           .create_time_ns = batch->highest_ms * MILLISECOND_NS};
    write->sent_records = batch->count;
    return leat_batch_add_stamped(kafka.client, &envelope, &write->stamp);
}

/* Adds as many of the write's records as fit. */
static int piece_fill(struct write *write)
{
    struct leat_envelope envelope = {.size = sizeof(envelope)};
    struct leat_stamp stamp = write->stamp;
    bool is_split = stamp.flags & LEAT_STAMP_SPLIT;
    if (write->batch.count == 0)
        return leat_batch_add_stamped(kafka.client, &envelope, &stamp);
    for (int32_t first = write->sent_records; write->sent_records < write->batch.count;
         write->sent_records++) {
        const struct leat_kafka_input before = write->batch.records;
        batch_next(&write->batch, &envelope);
        if (write->uses_log_time)
            envelope.flags &= ~(uint32_t)LEAT_ENVELOPE_TIMED;
        if (write->sent_records > 0)
            stamp.flags &= ~(uint32_t)LEAT_STAMP_FIRST;
        if (is_split && write->sent_records + 1 == write->batch.count)
            stamp.flags |= LEAT_STAMP_LAST;
        int rc = leat_batch_add_stamped(kafka.client, &envelope, &stamp);
        if (rc != LEAT_OK) {
            write->batch.records = before;
            return rc == LEAT_ETOOBIG && is_split && write->sent_records > first ? LEAT_OK : rc;
        }
    }
    return LEAT_OK;
}

static int piece_send(struct owner *owner, struct write *write)
{
    const struct write before = *write;
    const struct batch *batch = &write->batch;
    size_t bytes = batch->compressed.bytes
                       ? compressed_bytes(batch)
                       : MAX(MIN(batch->stored_bytes, PIECE_BYTES_MAX), batch->largest_bytes);
    int rc =
        leat_batch_begin(kafka.client, owner->partition->log,
                         MIN(LEAT_BATCH_RECORDS, (uint32_t)batch->count + 1), bytes + FRAME_BYTES);
    if (rc == LEAT_OK)
        rc = batch->compressed.bytes ? compressed_fill(write) : piece_fill(write);
    if (rc == LEAT_OK)
        rc = leat_batch_commit_owned(kafka.client, owner->epoch, kafka_timeout_ns(), owner->tag);
    if (rc != LEAT_OK) {
        leat_batch_abort(kafka.client);
        *write = before;
        return rc;
    }
    write->sent_pieces++;
    write->is_sent = write->sent_records == batch->count;
    kafka.has_worked = true;
    return LEAT_OK;
}

/* ---- ending ---- */

enum kafka_error append_error(int error)
{
    switch (error) {
    case LEAT_EFENCEDOUT:
        return KAFKA_POLICY_VIOLATION;
    case LEAT_ENOSPACE:
        return KAFKA_STORAGE_ERROR;
    default:
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
}

void writer_fail(struct owner *owner, int error)
{
    if (owner->is_claimed)
        owner->partition->stale_connection = kafka.newest_connection;
    owner->is_claimed = false;
    owner->tag = 0;
    struct write *writes = owner->writes, *write, *next;
    owner->writes = owner->unsent = NULL;
    DL_FOREACH_SAFE (writes, write, next) {
        /* Some clients take NOT_LEADER_OR_FOLLOWER to mean that nothing was appended. */
        bool may_be_in_log =
            write->is_sent && leat_outcome(error) != LEAT_END_NO && error != LEAT_ENOSPACE;
        write->done(write, may_be_in_log ? KAFKA_REQUEST_TIMED_OUT : append_error(error), NULL);
        kafka.has_worked = true;
    }
}

void writer_take_result(struct owner *owner, const struct leat_result *result)
{
    struct write *write = owner->writes;
    while (write && write->ended_pieces == write->sent_pieces)
        write = write->next;
    if (!write)
        return;
    write->ended_pieces++;
    if (write->failure == LEAT_OK && leat_outcome(result->error) != LEAT_END_OK)
        write->failure = result->error;
}

void writer_read_back(struct owner *owner)
{
    const struct leat_stamp *read = &owner->ledger->first;
    struct write *write = owner->writes;
    while (write && write->is_read)
        write = write->next;
    if (!write || !write->is_sent || read->flags != write->stamp.flags ||
        read->producer != write->stamp.producer || read->sequence != write->stamp.sequence ||
        read->count != write->stamp.count) {
        writer_fail(owner, LEAT_EDEADLINE); /* another gateway has claimed the log */
        return;
    }
    write->is_read = true;
    write->placed = owner->ledger->newest;
}

void writer_turn(struct owner *owner)
{
    struct write *write;
    while ((write = owner->writes) && write->is_read && write->failure == LEAT_OK &&
           write->ended_pieces == write->sent_pieces) {
        DL_DELETE(owner->writes, write);
        write->done(write, KAFKA_OK, &write->placed);
    }
    if (write && (write->failure != LEAT_OK || kafka.now_ms > write->deadline_ms))
        writer_fail(owner, write->failure != LEAT_OK ? write->failure : LEAT_EDEADLINE);
    while ((write = owner->unsent) && write->failure == LEAT_OK) {
        int rc = piece_send(owner, write);
        if (rc == LEAT_EAGAIN)
            break;
        write->failure = rc;
        owner->unsent = write->is_sent ? write->next : write;
    }
}
