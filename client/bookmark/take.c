/* SPDX-License-Identifier: Apache-2.0
 *
 * The bookmark of a reader (HI1). Reading does no work for it. The witness is hashed here, from the
 * record that was just given, or else from the log. See bookmark_private.h.
 */
#include "base/assert.h"
#include "base/compare.h"
#include "bookmark/bookmark_private.h"
#include "topic/consumer_private.h"

/* A trimmed record is looked for only once. An idle partition would pay for every bookmark. */
static bool witness_look_up(struct leat_reader *reader, uint64_t end,
                            struct reader_witness *ret_witness)
{
    if (!reader->arena || end == reader->trimmed_end)
        return false;
    int rc = witness_read(reader, end, READER_STORE_NEVER, ret_witness);
    if (rc == LEAT_ETRIMMED)
        reader->trimmed_end = end;
    return rc == LEAT_OK;
}

/* False: it cannot be had without waiting. */
static bool witness_find(struct leat_reader *reader, uint64_t end)
{
    struct reader_witness found;
    bool is_last_given = reader->last_given.end_offset == end;
    if (reader->witness.end_offset == end)
        return true;
    if (is_last_given && reader->stored.bytes && !reader->keeps_batch && !reader->task)
        found = (struct reader_witness){
            end, reader->last_given.time_ns,
            witness_hash(reader->stored.bytes, reader->stored.length_bytes, reader->is_keyed)};
    else if (!witness_look_up(reader, end, &found))
        return false;
    if (is_last_given && found.time_ns != reader->last_given.time_ns)
        return false; /* the node has replaced its copy */
    reader->witness = found;
    return true;
}

/* The id of a history that has all that was read below `end`. 0: none is known. */
static uint64_t history_find(struct leat_reader *reader, uint64_t end)
{
    struct leat_history now = {0};
    if (reader->arena && client_arena_refusal(reader->arena) != LEAT_EDIVERGED)
        now = client_arena_history(reader->arena);
    reader->is_rewritten |= (now.flags & LEAT_ARENA_HISTORY_REWRITTEN) != 0;
    if (now.id != 0) {
        reader->history = now.id;
        reader->history_end = end;
    }
    return end <= reader->history_end ? reader->history : 0;
}

int leat_reader_bookmark(struct leat_reader *reader, struct leat_bookmark *ret_bookmark)
{
    const struct topic_lane *lane = reader->lane;
    if (client_is_forked(reader->client))
        return LEAT_EFORK;
    if (reader->level != LEAT_ACK_DURABLE)
        return LEAT_EINVAL;
    if (reader->resume) {
        *ret_bookmark = reader->resumed;
        return LEAT_OK;
    }
    if ((!reader->has_begun && reader->from != LEAT_FROM_OFFSET) ||
        (lane && (lane->is_deferred || lane->has_gone_back)))
        return LEAT_EAGAIN;
    struct leat_bookmark bookmark = {.offset = history_offset(reader), .flags = BOOKMARK_TAKEN};
    if (bookmark.offset > 0) {
        bookmark.witness_end = larger(bookmark.offset, reader->relied_end);
        bookmark.image_time_ns = lane ? lane->began_ns : 0;
        bookmark.flags |= reader->relied_end != 0 ? BOOKMARK_READ_AHEAD : 0;
    }
    if (bookmark.offset > 0 && witness_find(reader, bookmark.witness_end)) {
        bookmark.witness_time_ns = reader->witness.time_ns;
        bookmark.witness_crc = reader->witness.crc;
        bookmark.flags |= BOOKMARK_HAS_WITNESS;
    }
    bookmark.history = history_find(reader, bookmark.witness_end);
    bookmark.flags |= reader->is_rewritten ? BOOKMARK_REWRITTEN : 0;
    LEAT_ASSERT(bookmark_is_sane(&bookmark));
    *ret_bookmark = bookmark;
    return LEAT_OK;
}

void bookmark_before_error(const struct leat_reader *reader, int error,
                           struct leat_bookmark *bookmark)
{
    if (error == LEAT_EROLLBACK)
        *bookmark = reader->resumed;
    if (error == LEAT_ETRIMMED)
        bookmark->offset =
            least(bookmark->offset, larger(reader->last_given.end_offset, reader->begin_offset));
}

int leat_topic_reader_bookmarks(struct leat_topic_reader *reader, struct leat_bookmark *bookmarks,
                                size_t max)
{
    uint32_t count = reader->lost ? reader->lost_end : reader->topic->count;
    for (uint32_t i = 0; i < count && i < max; i++) {
        struct leat_reader *lane = reader->lanes[i].reader;
        int rc = lane ? leat_reader_bookmark(lane, &bookmarks[i]) : LEAT_OK;
        if (rc != LEAT_OK)
            return rc;
        if (!lane)
            bookmarks[i] = reader->lost ? reader->lost[i] : (struct leat_bookmark){0};
    }
    return (int)count;
}
