/* SPDX-License-Identifier: Apache-2.0
 *
 * See image_private.h. An image is input from another process, and every length is checked.
 * Tests: tests/system/topics/test_compaction.py, tests/fuzz/streams.c.
 */
#include <stdlib.h>

#include "base/crc.h"
#include "include/client/inspect.h"
#include "topic/image_private.h"

#define CHUNK_BYTES_MAX (LEAT_SEGMENT_BYTES_MAX / 4 + 64) /* the largest record and its numbers */

/* ---- entries ---- */

static bool number_take(struct image_entries *entries, uint64_t *ret_value)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && entries->at < entries->end; shift += 7) {
        uint8_t byte = *entries->at++;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            *ret_value = value;
            return true;
        }
    }
    return false;
}

int image_entries_next(struct image_entries *entries, struct image_entry *ret_entry)
{
    uint64_t offset_step, time_step, length_flags, held_since_ns = 0;
    if (entries->at == entries->end)
        return IMAGE_END;
    if (!number_take(entries, &offset_step) || !number_take(entries, &time_step) ||
        !number_take(entries, &length_flags) ||
        ((length_flags & IMAGE_ENTRY_TOMBSTONE) && !number_take(entries, &held_since_ns)) ||
        length_flags / 4 > (uint64_t)(entries->end - entries->at) ||
        offset_step > UINT64_MAX - entries->offset)
        return LEAT_ECORRUPT;
    entries->offset += offset_step;
    entries->time_ns += time_step;
    *ret_entry = (struct image_entry){.offset = entries->offset,
                                      .time_ns = entries->time_ns,
                                      .held_since_ns = held_since_ns,
                                      .flags = length_flags % 4,
                                      .bytes = entries->at,
                                      .length = length_flags / 4};
    entries->at += ret_entry->length;
    return LEAT_OK;
}

/* ---- the newest manifest ---- */

int image_record_at(struct leat_client *client, uint32_t log, uint64_t offset, uint64_t deadline_ns,
                    struct leat_reader **ret_reader, struct leat_record *ret_record)
{
    struct leat_reader *reader = NULL;
    int rc;
    do
        rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, offset, CLIENT_READ_RAW, &reader);
    while (topic_retries(client, rc, deadline_ns));
    if (rc == LEAT_OK)
        rc = leat_reader_wait(reader, topic_time_left(deadline_ns), ret_record);
    if (rc == LEAT_OK && ret_record->offset != offset)
        rc = LEAT_ETRIMMED;
    if (rc == LEAT_OK)
        *ret_reader = reader;
    else
        leat_reader_close(reader);
    return rc == LEAT_EAGAIN || rc == LEAT_EVERIFYING || rc == LEAT_ENONODE ? LEAT_EDEADLINE : rc;
}

static int head_at(struct leat_client *client, uint32_t log, uint64_t offset, uint64_t deadline_ns,
                   struct image_head *ret_head, uint64_t *ret_time_ns)
{
    struct leat_reader *reader;
    struct leat_record record;
    int rc = image_record_at(client, log, offset, deadline_ns, &reader, &record);
    if (rc != LEAT_OK)
        return rc;
    rc = image_head_parse(&record, ret_head) ? LEAT_OK : LEAT_ECORRUPT;
    *ret_time_ns = record.time_ns;
    leat_reader_close(reader);
    return rc;
}

static int view_read(struct leat_client *client, uint32_t log, uint64_t deadline_ns,
                     struct image_view *view)
{
    struct leat_reader *reader;
    struct leat_record record;
    struct image_head last;
    int rc = head_at(client, log, view->end_offset - 1, deadline_ns, &last, &view->last_time_ns);
    if (rc != LEAT_OK)
        return rc;
    view->is_unfinished = last.kind != IMAGE_MANIFEST;
    uint64_t offset = view->is_unfinished ? last.previous_manifest : view->end_offset - 1;
    if (offset == IMAGE_NO_MANIFEST)
        return LEAT_OK;
    rc = image_record_at(client, log, offset, deadline_ns, &reader, &record);
    if (rc != LEAT_OK)
        return rc;
    rc = image_manifest_parse(&record, &view->manifest) ? LEAT_OK : LEAT_ECORRUPT;
    view->manifest_offset = offset;
    leat_reader_close(reader);
    return rc;
}

/* A manifest that is trimmed although the log has not moved was trimmed by hand: it is lost. */
int image_view_load(struct leat_client *client, uint32_t log, const struct leat_uuid *partition,
                    uint64_t deadline_ns, struct image_view *ret_view)
{
    struct image_view view = {.end_offset = 0};
    for (;;) {
        uint64_t end = 0, before = view.end_offset;
        int rc = topic_log_end(client, log, deadline_ns, NULL, &end);
        view = (struct image_view){.end_offset = end, .manifest_offset = IMAGE_NO_MANIFEST};
        if (rc == LEAT_OK && end > before)
            rc = view_read(client, log, deadline_ns, &view);
        if (rc == LEAT_ETRIMMED)
            continue;
        /* Ignore a manifest that names another partition (CP5). */
        if (rc == LEAT_OK && view.manifest_offset != IMAGE_NO_MANIFEST &&
            !leat_uuid_equal(&view.manifest.partition, partition)) {
            view.manifest_offset = IMAGE_NO_MANIFEST;
            view.manifest = (struct image_manifest){.cut = 0};
        }
        if (rc == LEAT_OK)
            *ret_view = view;
        return rc;
    }
}

/* ---- cursors ---- */

/* The first piece of the last chunk that begins at or below `wanted`, or of the first chunk. */
static int chunk_find(struct leat_client *client, uint32_t log, const struct image_view *view,
                      uint64_t wanted, uint64_t deadline_ns, uint64_t *ret_offset)
{
    uint64_t low = view->manifest.begin + 1, high = view->manifest_offset, found = low, unused;
    while (low < high && wanted > 0) {
        struct image_head head;
        uint64_t middle = low + (high - low) / 2;
        int rc = head_at(client, log, middle, deadline_ns, &head, &unused);
        if (rc != LEAT_OK)
            return rc;
        if (head.kind != IMAGE_CHUNK || head.piece >= middle - view->manifest.begin)
            return LEAT_ECORRUPT;
        if (head.first_offset <= wanted) {
            found = middle - head.piece;
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *ret_offset = found;
    return LEAT_OK;
}

int image_cursor_open(struct leat_client *client, uint32_t log, const struct image_view *view,
                      uint64_t wanted, uint64_t deadline_ns, struct image_cursor **ret_cursor)
{
    uint64_t offset = 0;
    int rc = chunk_find(client, log, view, wanted, deadline_ns, &offset);
    if (rc != LEAT_OK)
        return rc;
    struct image_cursor *cursor = calloc(1, sizeof(*cursor));
    if (!cursor)
        return LEAT_ENOMEM;
    cursor->manifest_offset = view->manifest_offset;
    cursor->cut = view->manifest.cut;
    cursor->whole_ns = view->manifest.whole_ns;
    cursor->wanted = wanted;
    rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, offset, CLIENT_READ_RAW, &cursor->reader);
    if (rc == LEAT_OK)
        *ret_cursor = cursor;
    else
        free(cursor);
    return rc;
}

void image_cursor_close(struct image_cursor *cursor)
{
    if (!cursor)
        return;
    leat_reader_close(cursor->reader);
    free(cursor->chunk);
    free(cursor);
}

static int piece_add(struct image_cursor *cursor, const struct leat_record *record)
{
    size_t bytes = record->length - sizeof(struct image_head);
    size_t needed = cursor->chunk_bytes + bytes;
    if (needed > CHUNK_BYTES_MAX || bytes == 0)
        return LEAT_ECORRUPT;
    if (needed > cursor->chunk_room) {
        uint8_t *chunk = realloc(cursor->chunk, 2 * needed);
        if (!chunk)
            return LEAT_ENOMEM;
        cursor->chunk = chunk;
        cursor->chunk_room = 2 * needed;
    }
    memcpy(cursor->chunk + cursor->chunk_bytes,
           (const uint8_t *)record->data + sizeof(struct image_head), bytes);
    cursor->chunk_bytes = needed;
    return LEAT_OK;
}

static int chunk_read(struct image_cursor *cursor)
{
    struct leat_record record;
    struct image_head head;
    do {
        int rc = leat_reader_next(cursor->reader, &record);
        if (rc != LEAT_OK)
            return rc == LEAT_EAGAIN ? LEAT_ENONODE : rc; /* the manifest is committed */
        if (record.offset == cursor->manifest_offset && cursor->next_piece == 0)
            return IMAGE_END;
        if (!image_head_parse(&record, &head) || head.kind != IMAGE_CHUNK ||
            head.piece != cursor->next_piece)
            return LEAT_ECORRUPT;
        if (head.piece == 0)
            cursor->chunk_bytes = 0;
        rc = piece_add(cursor, &record);
        if (rc != LEAT_OK)
            return rc;
        cursor->next_piece = head.piece + 1 < head.piece_count ? head.piece + 1 : 0;
    } while (cursor->next_piece != 0);
    cursor->crc = leat_crc32c(cursor->crc, cursor->chunk, cursor->chunk_bytes);
    cursor->entries = (struct image_entries){.at = cursor->chunk,
                                             .end = cursor->chunk + cursor->chunk_bytes,
                                             .offset = head.first_offset};
    return LEAT_OK;
}

int image_cursor_next(struct image_cursor *cursor, struct image_entry *ret_entry)
{
    for (;;) {
        int rc = image_entries_next(&cursor->entries, ret_entry);
        if (rc == LEAT_OK && ret_entry->offset >= cursor->cut)
            return LEAT_ECORRUPT;
        if (rc == LEAT_OK && ret_entry->offset < cursor->wanted)
            continue;
        if (rc != IMAGE_END)
            return rc;
        cursor->entries = (struct image_entries){0};
        rc = chunk_read(cursor);
        if (rc != LEAT_OK)
            return rc;
    }
}

int image_cursor_wait(struct leat_client *client, struct image_cursor *cursor, uint64_t deadline_ns,
                      struct image_entry *ret_entry)
{
    int rc;
    do
        rc = image_cursor_next(cursor, ret_entry);
    while (topic_retries(client, rc, deadline_ns));
    return rc;
}

int image_cursor_find(struct leat_client *client, struct image_cursor *cursor, uint64_t offset,
                      uint64_t time_ns, uint64_t deadline_ns, struct image_entry *ret_entry)
{
    int rc;
    cursor->wanted = 0;
    do
        rc = image_cursor_wait(client, cursor, deadline_ns, ret_entry);
    while (rc == LEAT_OK && ret_entry->offset < offset && ret_entry->time_ns < time_ns);
    return rc;
}
