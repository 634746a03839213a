/* SPDX-License-Identifier: Apache-2.0
 *
 * Readers that open at bookmarks. The check can need a leader or a segment, so it is made by the
 * reader's first call, and as a task if the client may not wait. It changes nothing until its
 * result is taken. So a bookmark stays as it was until its program has been told of a rollback. See
 * bookmark_private.h.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "bookmark/bookmark_private.h"
#include "topic/image_private.h"

/* ---- the witness ---- */

static enum witness_state witness_compare(const struct leat_bookmark *bookmark, uint64_t time_ns,
                                          uint32_t crc)
{
    if (!(bookmark->flags & BOOKMARK_HAS_WITNESS))
        return WITNESS_UNKNOWN;
    return time_ns == bookmark->witness_time_ns && crc == bookmark->witness_crc ? WITNESS_SAME
                                                                                : WITNESS_OTHER;
}

/* If the image has dropped the witness, the times of its neighbours can still contradict it. */
static int witness_in_view(const struct leat_reader *reader, const struct image_view *view,
                           uint64_t deadline_ns, enum witness_state *ret_state)
{
    const struct leat_bookmark *bookmark = &reader->resumed;
    uint64_t offset = bookmark->witness_end - 1, time_ns = bookmark->witness_time_ns;
    struct image_cursor *cursor;
    struct image_entry entry;
    int rc = image_cursor_open(reader->client, reader->lane->image_log, view, offset, deadline_ns,
                               &cursor);
    if (rc != LEAT_OK)
        return rc;
    rc = image_cursor_find(reader->client, cursor, offset, time_ns + 1, deadline_ns, &entry);
    if (rc == LEAT_OK && entry.offset == offset)
        *ret_state = witness_compare(
            bookmark, entry.time_ns,
            witness_hash(entry.bytes, entry.length, entry.flags & IMAGE_ENTRY_KEYED));
    else if (rc == LEAT_OK && (entry.offset < offset || entry.time_ns < time_ns))
        *ret_state = WITNESS_OTHER;
    image_cursor_close(cursor);
    return rc == IMAGE_END ? LEAT_OK : rc;
}

static int witness_in_image(const struct leat_reader *reader, uint64_t deadline_ns,
                            enum witness_state *state)
{
    struct image_view view = {.manifest_offset = IMAGE_NO_MANIFEST};
    int rc = LEAT_ETRIMMED;
    while (rc == LEAT_ETRIMMED) { /* a newer image has replaced that one */
        uint64_t trimmed = view.manifest_offset;
        rc = image_view_load(reader->client, reader->lane->image_log, reader->lane->partition,
                             deadline_ns, &view);
        if (rc == LEAT_OK && view.manifest_offset != IMAGE_NO_MANIFEST &&
            view.manifest_offset != trimmed)
            rc = witness_in_view(reader, &view, deadline_ns, state);
    }
    return rc;
}

static int witness_check(const struct leat_reader *reader, enum witness_state *ret_state)
{
    const struct leat_bookmark *bookmark = &reader->resumed;
    uint64_t end = bookmark->flags & BOOKMARK_TAKEN ? bookmark->witness_end : bookmark->offset;
    uint64_t deadline_ns = client_now_ns() + READER_PATIENCE_NS, log_end = 0;
    struct reader_witness found;
    *ret_state = WITNESS_UNKNOWN;
    int rc = witness_read(reader, end, reader->store_until_ns, &found);
    if (rc == LEAT_EAGAIN) { /* only the leader can tell a lost record from a copy that lags */
        rc = topic_log_end(reader->client, reader->log_id, deadline_ns, NULL, &log_end);
        if (rc == LEAT_OK && log_end < end) {
            *ret_state = WITNESS_OTHER;
            return LEAT_OK;
        }
        if (rc == LEAT_OK)
            rc = witness_read(reader, end, reader->store_until_ns, &found);
    }
    if (rc == LEAT_OK)
        *ret_state = witness_compare(bookmark, found.time_ns, found.crc);
    if (rc == LEAT_ETRIMMED && reader->has_image && (bookmark->flags & BOOKMARK_HAS_WITNESS))
        return witness_in_image(reader, deadline_ns, ret_state);
    return rc == LEAT_ETRIMMED ? LEAT_OK : rc;
}

/* ---- the check ---- */

/* HI6: the previous history may itself have had an unnoticed rollback. The records that followed it
 * are later than the witness. */
static int fork_confirm(const struct leat_reader *reader, uint64_t *offset)
{
    struct reader_witness last;
    int rc = witness_read(reader, *offset, reader->store_until_ns, &last);
    if (rc == LEAT_EAGAIN || (rc == LEAT_OK && last.time_ns > reader->resumed.witness_time_ns))
        *offset = 0;
    return rc == LEAT_EAGAIN || rc == LEAT_ETRIMMED ? LEAT_OK : rc;
}

/* Writes only `resume_offset`. */
static int resume_find(void *argument)
{
    struct leat_reader *reader = argument;
    enum witness_state witness;
    if (reader->client->state == CLIENT_FAILED)
        return reader->client->error;
    int rc = reader_map(reader);
    if (rc == LEAT_OK)
        rc = client_arena_refusal(reader->arena);
    if (rc != LEAT_OK)
        return rc;
    /* First, because the log can only have grown since. A restore may end meanwhile. */
    const struct leat_history history = client_arena_history(reader->arena);
    rc = witness_check(reader, &witness);
    if (rc != LEAT_OK)
        return rc;
    const struct resume_place place = bookmark_resume(&reader->resumed, witness, &history);
    reader->resume_offset = place.offset;
    if (place.kind == RESUME_LATER)
        return client_log_is_deleted(reader->arena) ? LEAT_ENOLOG : LEAT_ENONODE;
    return place.kind == RESUME_IF_OLDER ? fork_confirm(reader, &reader->resume_offset) : LEAT_OK;
}

/* The program has all that it had when it took the bookmark. */
static void resume_pass(struct leat_reader *reader)
{
    const struct leat_bookmark *bookmark = &reader->resumed;
    struct topic_lane *lane = reader->lane;
    reader->is_rewritten = bookmark->flags & BOOKMARK_REWRITTEN;
    if (bookmark->flags & BOOKMARK_READ_AHEAD)
        reader->relied_end = bookmark->witness_end;
    /* A witness beyond what was relied on may be lost, and its offset reused. */
    if ((bookmark->flags & BOOKMARK_HAS_WITNESS) &&
        (reader->relied_end != 0 || bookmark->witness_end == bookmark->offset))
        reader->witness = (struct reader_witness){bookmark->witness_end, bookmark->witness_time_ns,
                                                  bookmark->witness_crc};
    if (!reader->has_image)
        return;
    lane->has_keys = bookmark->flags & BOOKMARK_TAKEN;
    lane->may_have_keys = !lane->has_keys;
    lane->whole_ns = lane->began_ns = bookmark->image_time_ns;
    reader->last_given.time_ns = UINT64_MAX; /* CR2: the offset decides */
}

static int resume_go_back(struct leat_reader *reader)
{
    LEAT_ASSERT(reader->resume_offset < reader->resumed.offset);
    reader_move(reader, reader->resume_offset);
    if (reader->has_image && reader->resume_offset > 0) {
        reader->lane->has_keys = true;
        reader->last_given.time_ns = UINT64_MAX;
    }
    return LEAT_EROLLBACK;
}

static int resume_run(struct leat_reader *reader)
{
    struct leat_client *client = reader->client;
    if (client_is_forked(client))
        return LEAT_EFORK;
    reader->task_offset = reader->resumed.offset;
    int rc = reader_run_task(client, &reader->task, resume_find, reader);
    if (rc == LEAT_ENONODE && !client->is_nonblocking)
        (void)leat_poll(client, NULL, 0); /* it attaches again */
    if (rc != LEAT_OK)
        return rc;
    reader->resume = NULL;
    if (reader->resume_offset != reader->resumed.offset)
        return resume_go_back(reader);
    resume_pass(reader);
    return LEAT_OK;
}

/* ---- opening ---- */

static void resume_later(struct leat_reader *reader, const struct leat_bookmark *bookmark)
{
    reader->resumed = *bookmark;
    reader->checks_offset = false;
    reader->resume = bookmark->offset > 0 ? resume_run : NULL;
}

int leat_reader_open_at(struct leat_client *client, uint32_t log,
                        const struct leat_bookmark *bookmark, struct leat_reader **ret_reader)
{
    if (!bookmark_is_sane(bookmark))
        return LEAT_EINVAL;
    int rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, bookmark->offset, LEAT_ACK_DURABLE,
                              ret_reader);
    if (rc == LEAT_OK)
        resume_later(*ret_reader, bookmark);
    return rc;
}

/* A restore can take a topic back to before it grew. */
static int lost_keep(struct leat_topic_reader *reader, const struct leat_bookmark *bookmarks,
                     size_t count)
{
    reader->lost = calloc(count, sizeof(*bookmarks));
    if (!reader->lost)
        return LEAT_ENOMEM;
    memcpy(reader->lost + reader->count, bookmarks + reader->count,
           (count - reader->count) * sizeof(*bookmarks));
    reader->lost_end = (uint32_t)count;
    return LEAT_OK;
}

int leat_topic_reader_open_at(struct leat_topic *topic, const struct leat_bookmark *bookmarks,
                              size_t count, struct leat_topic_reader **ret_reader)
{
    static const struct leat_bookmark start;
    int rc = count <= LEAT_TOPIC_PARTITIONS_MAX ? LEAT_OK : LEAT_EINVAL;
    for (size_t i = 0; i < count && rc == LEAT_OK; i++)
        rc = bookmark_is_sane(&bookmarks[i]) ? LEAT_OK : LEAT_EINVAL;
    if (rc == LEAT_OK && count > topic->count && !topic->is_log)
        rc = leat_topic_refresh(topic); /* it may have grown since it was opened */
    if (rc >= 0)
        rc = topic_check_restored(topic);
    if (rc != LEAT_OK)
        return rc;
    struct leat_topic_reader *reader = topic_reader_new(topic);
    if (!reader)
        return LEAT_ENOMEM;
    reader->added_offsets = topic_beginnings;
    for (uint32_t i = 0; i < reader->count && rc == LEAT_OK; i++) {
        const struct leat_bookmark *bookmark = i < count ? &bookmarks[i] : &start;
        rc = topic_reader_place(reader, i, bookmark->offset);
        if (rc == LEAT_OK)
            resume_later(reader->lanes[i].reader, bookmark);
    }
    if (rc == LEAT_OK && count > reader->count)
        rc = lost_keep(reader, bookmarks, count);
    if (rc == LEAT_OK)
        *ret_reader = reader;
    else
        leat_topic_reader_close(reader);
    return rc;
}
