/* SPDX-License-Identifier: Apache-2.0
 *
 * Appending and reading many records with one function call, over one flat buffer.
 * leat/async.h explains calls, and leat/stream.h `size`.
 */
#ifndef LEAT_BULK_H
#define LEAT_BULK_H

#include "leat/async.h"
#include "leat/bookmark.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- flat records ----
 *
 * A buffer is aligned to 8 bytes, and holds flat records one after another. Each is:
 *
 *     struct leat_flat, of `size` bytes
 *     the value
 *     the key
 *     for each header: two uint32_t, the lengths of its name and its value; the name; the value
 *     padding up to `bytes`
 */

enum leat_flat_flag {
    LEAT_FLAT_NULL = 1,  /* it has no value, which differs from an empty one */
    LEAT_FLAT_TIMED = 2, /* create_time_ns is the producer's */
    LEAT_FLAT_KEY = 4,   /* it has a key, which may be empty */
    /* Appends only: */
    LEAT_FLAT_AT = 8,      /* under the condition that the log's next offset is `offset` */
    LEAT_FLAT_JOINED = 16, /* it forms an atomic batch with the next record */
    LEAT_FLAT_FENCE = 32,  /* no record, but a fence whose epoch is `offset` */
    LEAT_FLAT_EXPECT = 64, /* no record, but leat_txn_expect of `offset`; transactions only */
    /* Reads only: */
    LEAT_FLAT_TXN = 128, /* a transaction appended it */
};

struct leat_flat {
    uint32_t size;
    uint32_t bytes; /* from this record to the next; a multiple of 8 */
    uint32_t flags; /* enum leat_flat_flag */
    uint32_t log;
    uint32_t partition; /* written by leat_bulk_route and by feeds */
    uint32_t value_length;
    uint32_t key_length;
    uint32_t header_count;
    uint64_t offset;
    uint64_t user;          /* appends: comes back in the result. Reads: 0 */
    uint64_t time_ns;       /* reads: the log time */
    int64_t create_time_ns; /* reads without LEAT_FLAT_TIMED: the log time */
};

/* ---- appending ---- */

/* Starts an append for each record, or batch, until one cannot be started. Each gets a result from
 * leat_poll. A batch takes its log, condition and `user` from its first record. Returns how many
 * were started, and writes the bytes that they took. If the first one cannot be started, it returns
 * that error: those of leat_append_start, and EINVAL for a malformed record. Any client.
 * A call without records ends the linger (leat_options.linger_ns), and returns 0. */
LEAT_API int leat_bulk_append(struct leat_client *client, const void *records, size_t bytes,
                              enum leat_ack ack, uint64_t timeout_ns, size_t *ret_used);

/* Writes `log` and `partition` of each record as leat_topic_route chooses. Errors: EINVAL, EFORK.
 */
LEAT_API int leat_bulk_route(struct leat_topic *topic, void *records, size_t bytes);

struct leat_feed;

enum leat_commit_flag {
    LEAT_COMMIT_LOCATE = 1, /* also leat_txn_wait. The answer's items are struct leat_txn_part */
    /* Later appends and commits to its logs follow it. Without a feed they always do. With one they
       wait for its outcome, because it may have to be sent again. */
    LEAT_COMMIT_ORDERED = 2,
};

/* Commits the records and conditions as one transaction, in a call. With a group's `feed` it is
 * leat_group_commit_txn; otherwise `feed` is NULL. The answer has the errors of leat_txn_commit,
 * and their `detail` as its value. A committed transaction that was not located in time has no
 * items. Further error of the start: EAGAIN (the feed is committing). */
LEAT_API int leat_bulk_commit_start(struct leat_client *client, const void *records, size_t bytes,
                                    struct leat_feed *feed, uint32_t flags, uint64_t timeout_ns,
                                    struct leat_call **ret_call);

/* ---- feeds ----
 *
 * A feed reads a log, all partitions of a topic, or a group's share of a topic. It belongs to a
 * non-blocking client. */

enum leat_feed_flag {
    LEAT_FEED_FOLLOW = 1, /* it has no end. A group's feed always follows */
};

struct leat_feed_options {
    uint32_t size;
    uint32_t flags;    /* enum leat_feed_flag */
    const char *topic; /* NULL: it reads `log` */
    const char *group; /* of `topic`; NULL: none */
    const char *member;
    uint32_t log;
    uint32_t from; /* enum leat_from. A group uses it only if it is new */
    uint64_t value;
    uint32_t level; /* enum leat_ack; 0: durable, which a group always is */
    uint32_t reserved_word;
    uint64_t lease_ns; /* it and `member` are as in leat_group_options */
};

/* Options for a feed that goes on at bookmarks instead of at `from`. Set `options.size` to the size
 * of this struct. The feed must be durable and have no group. See leat_topic_reader_open_at. */
struct leat_feed_resume {
    struct leat_feed_options options;
    const struct leat_bookmark *bookmarks; /* one for each partition; NULL: it begins at `from` */
    size_t bookmark_count;
};

/* Opens a feed in a call. The handle is the feed. Without LEAT_FEED_FOLLOW, the feed ends at the
 * leat_tail that each log has now, or at the cut of a compaction that overtakes it. The answer has
 * the errors of leat_reader_open, leat_topic_open and leat_group_join. */
LEAT_API int leat_feed_open_start(struct leat_client *client,
                                  const struct leat_feed_options *options, uint64_t timeout_ns,
                                  struct leat_call **ret_call);

/* Stops the feed's commit and frees it. A member leaves its group in later leat_polls, or in
 * leat_detach. NULL is fine. */
LEAT_API void leat_feed_close(struct leat_feed *feed);

/* Reads up to `max` records, and about 64 KiB at most. Returns how many, and writes where they are.
 * They are valid until the next leat_feed_read or leat_feed_close. 0: there is none now; call again
 * after leat_poll. A feed waits out elections and a restart of its node in this way. Errors:
 *   EEND                           a feed that does not follow has given all;
 *   ETRIMMED, EROLLBACK, EREVOKED  as leat_reader_next and leat_group_next; the next call goes on;
 *   ESTALE                         see leat/stream.h; open another feed, or reset the group;
 *   ENOLOG, ECORRUPT, EIO, ENOMEM, EINVAL, and what ended the client. */
LEAT_API int leat_feed_read(struct leat_feed *feed, unsigned max, const void **ret_records,
                            size_t *ret_bytes);

/* leat_feed_read into the caller's buffer, until half of it is used. *ret_overflow is NULL, unless
 * the last record did not fit. All the records are then there instead, as after leat_feed_read. */
LEAT_API int leat_feed_read_into(struct leat_feed *feed, unsigned max, void *buffer,
                                 size_t capacity, const void **ret_overflow, size_t *ret_bytes);

/* leat_topic_reader_bookmarks, behind all that leat_feed_read has returned. A log has one. To leave
 * records of the last read out, lower each partition's `offset` to the first of them. Errors: also
 * EINVAL for a group's feed. */
LEAT_API int leat_feed_bookmarks(struct leat_feed *feed, struct leat_bookmark *bookmarks,
                                 size_t max);

/* leat_group_commit as a call. It covers every record that leat_feed_read has returned, and the
 * feed gives none until the call has ended. Further errors of the start: EINVAL (the feed has no
 * group), EAGAIN (it is committing). */
LEAT_API int leat_feed_commit_start(struct leat_feed *feed, uint64_t timeout_ns,
                                    struct leat_call **ret_call);

/* leat_group_renew as a call. The feed gives no record until the call has ended. Further errors of
 * the start: as above. */
LEAT_API int leat_feed_renew_start(struct leat_feed *feed, uint64_t timeout_ns,
                                   struct leat_call **ret_call);

/* leat_group_rewind. Errors: EINVAL (the feed has no group), EAGAIN (it is committing). */
LEAT_API int leat_feed_rewind(struct leat_feed *feed);

/* Writes up to `max` of the partitions that the feed reads now, and returns how many there are. */
LEAT_API unsigned leat_feed_partitions(const struct leat_feed *feed, uint32_t *partitions,
                                       unsigned max);

#ifdef __cplusplus
}
#endif

#endif
