/* SPDX-License-Identifier: Apache-2.0
 *
 * Bookmarks, for programs that store their own place in a log. A restore or a forced recovery can
 * give offsets to other records, so a reader that resumes at a bare offset can skip records. One
 * that resumes at a bookmark either misses nothing or gets LEAT_EROLLBACK.
 *
 *     leat_reader_open_at(client, log, &saved, &reader);
 *     for (;;) {
 *         rc = leat_reader_wait(reader, timeout_ns, &record);
 *         if (rc == LEAT_EROLLBACK)
 *             undo_from(leat_reader_offset(reader));
 *         else if (rc == LEAT_OK)
 *             apply(&record);
 *         leat_reader_bookmark(reader, &saved);    and store it together with the state
 *     }
 */
#ifndef LEAT_BOOKMARK_H
#define LEAT_BOOKMARK_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

struct leat_topic_reader;

/* Store these 48 bytes as they are. Every binding and later release reads them, on any node.
 *
 * A program may lower `offset` to that of a record that the reader has given, if it has not
 * processed that record yet. A struct that is zero but for `offset` is a bare offset. It is only
 * checked against the log's end. */
struct leat_bookmark {
    uint64_t offset;  /* of the next record to read */
    uint64_t history; /* the log's history id; 0: not known */
    /* The witness is the furthest record that the reader has relied on. */
    uint64_t witness_end; /* its offset plus one */
    uint64_t witness_time_ns;
    uint64_t image_time_ns; /* of the compaction at which the reader began; 0: none */
    uint32_t witness_crc;
    uint32_t flags;
};

/* The place behind all that the reader has given, records and errors. It also takes the reader of a
 * partition, from leat_topic_reader_of. Errors: EINVAL (the reader is not durable), EAGAIN (it has
 * not found the time, the start or the end at which it was opened: read first), EFORK. */
LEAT_API int leat_reader_bookmark(struct leat_reader *reader, struct leat_bookmark *ret_bookmark);

/* A durable reader that goes on at the bookmark. Its first call checks the bookmark, and gives
 * LEAT_ENONODE while that must wait for a leader or for a restore. It gives LEAT_EROLLBACK once if
 * the log no longer has what was read. The program must then undo the records from
 * leat_reader_offset on, which is 0 if it is not known what is left. The reader goes on there.
 * Errors: as leat_reader_open; EINVAL also if this is not a bookmark. */
LEAT_API int leat_reader_open_at(struct leat_client *client, uint32_t log,
                                 const struct leat_bookmark *bookmark,
                                 struct leat_reader **ret_reader);

/* Writes the bookmarks of the first `max` partitions, and returns how many there are. Errors: as
 * leat_reader_bookmark. */
LEAT_API int leat_topic_reader_bookmarks(struct leat_topic_reader *reader,
                                         struct leat_bookmark *bookmarks, size_t max);

/* leat_reader_open_at for every partition. Those from `count` on begin at offset 0. Each partition
 * gives its own LEAT_EROLLBACK. So does one that the topic no longer has: its leat_topic_reader_of
 * is NULL. Errors: as leat_topic_reader_open; EINVAL also if one is not a bookmark. */
LEAT_API int leat_topic_reader_open_at(struct leat_topic *topic,
                                       const struct leat_bookmark *bookmarks, size_t count,
                                       struct leat_topic_reader **ret_reader);

#ifdef __cplusplus
}
#endif

#endif
