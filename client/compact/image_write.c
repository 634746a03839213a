/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends an image (compact_private.h). Every append is conditional on its offset, so one that
 * fails makes all later ones fail, and a manifest follows only a whole image.
 */
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/crc.h"
#include "compact/compact_private.h"

#define NUMBERS_BYTES  40u /* of an entry, at most */
#define IN_FLIGHT_MOST 64u

/* ---- appends in flight ---- */

static int results_take(struct leat_client *client, uint64_t timeout_ns)
{
    struct leat_result results[32];
    int count = timeout_ns > 0 ? leat_wait(client, results, 32, timeout_ns)
                               : leat_poll(client, results, 32);
    for (int i = 0; i < count; i++) {
        if (leat_outcome(results[i].error) != LEAT_END_OK)
            return results[i].error;
    }
    return count;
}

int appends_await(struct leat_client *client, unsigned most, uint64_t patience_ns)
{
    int rc;
    do
        rc = results_take(client, leat_in_flight(client) > most ? patience_ns : 0);
    while (rc > 0);
    return rc;
}

int appends_make_room(struct leat_client *client, uint64_t deadline_ns)
{
    int rc = results_take(client, 0);
    if (rc < 0)
        return rc;
    if (rc == 0)
        client_sleep(CLIENT_MS / 4);
    return !client_is_late(deadline_ns) ? LEAT_OK : LEAT_EDEADLINE;
}

static int record_append(struct image_writer *writer, const void *record, size_t bytes)
{
    uint64_t deadline_ns = client_deadline(client_now_ns(), writer->patience_ns);
    uint64_t offset = writer->next_offset++;
    for (;;) {
        int rc = leat_append_at(writer->client, writer->log, offset, record, bytes,
                                LEAT_ACK_DURABLE, writer->patience_ns, 0, NULL);
        if (rc == LEAT_OK)
            return appends_await(writer->client, IN_FLIGHT_MOST, writer->patience_ns);
        if (rc != LEAT_EAGAIN || (rc = appends_make_room(writer->client, deadline_ns)) != LEAT_OK)
            return rc;
    }
}

/* ---- an image ---- */

static int begin_time(struct image_writer *writer)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc =
        image_record_at(writer->client, writer->log, writer->manifest.begin,
                        client_deadline(client_now_ns(), writer->patience_ns), &reader, &record);
    if (rc != LEAT_OK)
        return rc;
    writer->manifest.made_ns = record.time_ns;
    leat_reader_close(reader);
    return LEAT_OK;
}

int image_writer_begin(struct image_writer *writer, const struct image_view *view)
{
    struct leat_log_info info;
    int rc = leat_log_info(writer->client, writer->log, &info);
    if (rc != LEAT_OK)
        return rc;
    LEAT_ASSERT(!writer->record && writer->chunk_bytes == 0);
    writer->next_offset = view->end_offset;
    writer->manifest = (struct image_manifest){
        .head = {IMAGE_MAGIC, IMAGE_BEGIN, .previous_manifest = view->manifest_offset},
        .begin = view->end_offset,
        .first_drop_ns = UINT64_MAX,
        .whole_ns = view->manifest.whole_ns,
        .purged_end = view->manifest.purged_end,
        .purged_ns = view->manifest.purged_ns};
    writer->piece_bytes = info.entry_bytes_max - sizeof(struct image_head);
    writer->record = malloc(info.entry_bytes_max);
    if (!writer->record)
        return LEAT_ENOMEM;
    rc = record_append(writer, &writer->manifest.head, sizeof(writer->manifest.head));
    if (rc == LEAT_OK)
        rc = appends_await(writer->client, 0, writer->patience_ns);
    return rc == LEAT_OK ? begin_time(writer) : rc;
}

static int chunk_flush(struct image_writer *writer)
{
    struct image_head head = writer->manifest.head;
    int rc = LEAT_OK;
    LEAT_ASSERT(head.kind == IMAGE_BEGIN && writer->next_offset > writer->manifest.begin);
    LEAT_ASSERT(writer->chunk_bytes <= writer->chunk_room);
    head.kind = IMAGE_CHUNK;
    head.piece_count =
        (uint32_t)((writer->chunk_bytes + writer->piece_bytes - 1) / writer->piece_bytes);
    head.first_offset = writer->first_offset;
    for (size_t at = 0; head.piece < head.piece_count && rc == LEAT_OK; head.piece++) {
        size_t left = writer->chunk_bytes - at;
        size_t bytes = left < writer->piece_bytes ? left : writer->piece_bytes;
        memcpy(writer->record, &head, sizeof(head));
        memcpy(writer->record + sizeof(head), writer->chunk + at, bytes);
        rc = record_append(writer, writer->record, sizeof(head) + bytes);
        at += bytes;
    }
    if (writer->chunk_bytes > 0)
        writer->manifest.crc =
            leat_crc32c(writer->manifest.crc, writer->chunk, writer->chunk_bytes);
    writer->manifest.chunk_bytes += writer->chunk_bytes;
    writer->chunk_bytes = 0;
    return rc;
}

static uint8_t *number_put(uint8_t *to, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *to++ = (uint8_t)(value | 0x80);
    *to++ = (uint8_t)value;
    return to;
}

static int chunk_reserve(struct image_writer *writer, size_t bytes)
{
    int rc = writer->chunk_bytes + bytes > writer->piece_bytes ? chunk_flush(writer) : LEAT_OK;
    size_t room = bytes > writer->piece_bytes ? bytes : writer->piece_bytes;
    if (rc != LEAT_OK || room <= writer->chunk_room)
        return rc;
    uint8_t *chunk = realloc(writer->chunk, room);
    if (!chunk)
        return LEAT_ENOMEM;
    writer->chunk = chunk;
    writer->chunk_room = room;
    return LEAT_OK;
}

int image_writer_add(struct image_writer *writer, const struct image_entry *entry)
{
    int rc = chunk_reserve(writer, NUMBERS_BYTES + entry->length);
    if (rc != LEAT_OK)
        return rc;
    if (writer->chunk_bytes == 0) {
        writer->first_offset = writer->last_offset = entry->offset;
        writer->last_time_ns = 0;
    }
    uint8_t *to = writer->chunk + writer->chunk_bytes;
    to = number_put(to, entry->offset - writer->last_offset);
    to = number_put(to, entry->time_ns - writer->last_time_ns);
    to = number_put(to, 4 * (uint64_t)entry->length + entry->flags);
    if (entry->flags & IMAGE_ENTRY_TOMBSTONE)
        to = number_put(to, entry->held_since_ns);
    memcpy(to, entry->bytes, entry->length);
    writer->chunk_bytes = (size_t)(to - writer->chunk) + entry->length;
    LEAT_DASSERT(writer->chunk_bytes <= writer->chunk_room);
    writer->last_offset = entry->offset;
    writer->last_time_ns = entry->time_ns;
    writer->manifest.record_count++;
    return LEAT_OK;
}

int image_writer_finish(struct image_writer *writer)
{
    int rc = chunk_flush(writer);
    writer->manifest.head.kind = IMAGE_MANIFEST;
    if (rc == LEAT_OK)
        rc = record_append(writer, &writer->manifest, sizeof(writer->manifest));
    return rc == LEAT_OK ? appends_await(writer->client, 0, writer->patience_ns) : rc;
}

void image_writer_close(struct image_writer *writer)
{
    free(writer->record);
    free(writer->chunk);
}
