/* SPDX-License-Identifier: Apache-2.0
 *
 * A topic's logs are related by their labels (base/layout/label.h, docs/internals/topics.md).
 *
 *   topic_names.c    finds a topic in a copy of the catalogue
 *   topic_list.c     describes topics and consumers
 *   topic_admin.c    creates, changes and deletes a topic
 *   topic_by_logs.c  completes a stored topic that is half made
 *   topic.c          an open topic: routes messages
 *   topic_offset.c   what a start means in a partition
 *   topic_reader.c   follows all partitions
 *   topic_lane.c     follows one, and its image
 *   image_read.c     reads an image (client/image.h)
 *   consumer.c       named consumers (consumer_private.h)
 *
 * Tests: tests/system/topics/test_topics.py, test_topic_rows.py.
 */
#ifndef LEAT_CLIENT_TOPIC_PRIVATE_H
#define LEAT_CLIENT_TOPIC_PRIVATE_H

#include "admin/logs_private.h"
#include "include/client/catalogue.h"
#include "include/client/topic_names.h"

#define TOPIC_MIB        ((uint64_t)1 << 20)
#define TOPIC_CHANGE_NS  (12000 * CLIENT_MS) /* the node gives up after ten seconds */
#define TOPIC_STORE_NS   (500 * CLIENT_MS)   /* that opening waits for the object store, in all */
#define TOPIC_REFRESH_NS (500 * CLIENT_MS)   /* between a reader's looks for added partitions */

struct leat_topic {
    struct client_child child; /* if a call opened it */
    bool has_calls;
    struct leat_client *client;
    char name[LEAT_LOG_NAME_BYTES]; /* the stem, or the log's name */
    bool is_log;                    /* from leat_topic_open_log */
    bool was_restoring; /* it is compacted, and the last catalogue showed an unfinished restore */
    uint32_t log;       /* the marker, or the log */
    struct leat_label_row label; /* of that log */
    uint32_t owner_uid;
    uint32_t oldest_log;   /* of its marker and partitions */
    uint64_t created_ns;   /* of that log */
    uint64_t opened_ns;    /* by the monotonic clock */
    bool trusts_offsets;   /* client_topic_trust_offsets() */
    uint32_t sticky;       /* the partition for messages without a key */
    uint64_t sticky_bytes; /* that it may still take */
    uint32_t count;
    uint32_t logs[LEAT_TOPIC_PARTITIONS_MAX];
    uint32_t images[LEAT_TOPIC_PARTITIONS_MAX]; /* 0: the topic is not compacted */
    struct leat_uuid uuids[LEAT_TOPIC_PARTITIONS_MAX];
    /* For compaction: the catalogue's version at which a partition had only `settings` to heed. */
    uint64_t prepared_versions[LEAT_TOPIC_PARTITIONS_MAX];
    struct leat_topic_info settings;
    bool has_grown;
    uint64_t spared_bytes[LEAT_TOPIC_PARTITIONS_MAX]; /* by this handle's last run */
};

/* ---- topic_names.c ---- */

struct topic_catalogue {
    struct client_catalogue all;

    /* Set by topic_select(). They point into `all`. */
    const struct leat_log_entry *marker; /* NULL: there is no such topic */
    const struct leat_log_entry *parts[LEAT_TOPIC_PARTITIONS_MAX]; /* NULL: missing */
    const struct leat_log_entry *images[LEAT_TOPIC_PARTITIONS_MAX];
    uint32_t partitions, missing;
    char stem[LEAT_LOG_NAME_BYTES];
};

static inline const struct leat_label_row *topic_label_of(const struct topic_catalogue *catalogue,
                                                          const struct leat_log_entry *entry)
{
    return &catalogue->all.labels[entry - catalogue->all.entries];
}

/* Reads into *catalogue, which is allocated if it is NULL. The caller frees it, also on an error.
 */
int topic_catalogue_read(const char *socket, struct topic_catalogue **catalogue);
/* The same, and topic_select(). Before it reports a topic as incomplete or as absent (ENOTFOUND),
 * it lets the node catch up with the cluster. */
int topic_catalogue_find(const char *socket, const char *name, struct topic_catalogue **catalogue);
/* By its name or its stem. False: there is no such topic. */
bool topic_select(struct topic_catalogue *catalogue, const char *name);
/* By the row of its marker. False: that row is not a topic's. */
bool topic_select_row(struct topic_catalogue *catalogue, uint32_t row);
/* The selected topic's full name. */
const char *topic_selected_name(const struct topic_catalogue *catalogue);
const struct leat_log_entry *topic_catalogue_named(const struct topic_catalogue *catalogue,
                                                   const char *name);

struct topic_why {
    char *text; /* may be NULL */
    size_t bytes;
};

/* Writes the explanation and returns `error`. */
int topic_explain(const struct topic_why *why, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Sleeps between two requests about the catalogue. False: the deadline has passed. */
bool topic_pause(uint64_t deadline_ns);

static inline uint64_t topic_time_left(uint64_t deadline_ns)
{
    uint64_t now_ns = client_now_ns();
    return now_ns < deadline_ns ? deadline_ns - now_ns : 0;
}

/* ---- topic_list.c ---- */

/* Describes the selected topic. */
void topic_info_fill(const struct topic_catalogue *catalogue, struct leat_topic_info *info);

/* ---- topic_admin.c ---- */

/* ---- topic_by_logs.c ---- */

/* Creates the missing partitions of the topic that `settings` names. */
int topic_complete(const char *socket, const struct leat_log_entry *settings, uint32_t partitions,
                   uint32_t replicas, uint64_t deadline_ns, const struct topic_why *why);

/* leat_log_delete, repeated while the node is busy. A log that is gone already is no error. */
int topic_log_delete(const char *socket, uint32_t log, const struct topic_why *why);

/* ---- topic.c ---- */

/* Reads the catalogue, and selects this open topic in it. Errors: ENOLOG, and as leat_logs. */
int topic_catalogue_of(const struct leat_topic *topic, struct topic_catalogue **catalogue);
/* CR1. LEAT_EAGAIN: a restore has not finished this compacted topic. */
int topic_check_restored(struct leat_topic *topic);
/* leat_tail at the durable level, repeated until the deadline. */
int topic_log_end(struct leat_client *client, uint32_t log, uint64_t deadline_ns,
                  uint64_t *ret_position, uint64_t *ret_offset);
/* For an error of a client's call: waits a little and returns true if the call is to be repeated.
 */
bool topic_retries(struct leat_client *client, int error, uint64_t deadline_ns);

/* ---- topic_lane.c ---- */

/* What a consumer has stored for one partition (consumer_private.h). */
struct consumer_place {
    uint64_t offset, stamp;
    uint64_t stored_ns;
};

/* All zeros: the partition is not read. */
struct topic_lane {
    struct leat_reader *reader;
    bool is_paused;
    bool awaits_store; /* it gets no turn, but is probed */
    bool is_deferred;  /* `place` must be checked before the first record */
    struct consumer_place place;
    /* Of a compacted topic: */
    uint32_t image_log;
    const struct leat_uuid *partition;
    uint64_t log_start;        /* the oldest record of the partition when it was found trimmed */
    uint64_t trimmed_manifest; /* 1 + the offset of the last one whose image was found trimmed */
    bool has_keys; /* it has given records, or its consumer has: it must see all later deletions */
    /* It cannot, because a tombstone that it needed was purged (CR2). */
    bool is_stale;
    bool may_have_keys; /* CR2: the caller chose its offset, and has not been told of a deletion */
    uint64_t began_ns;  /* whole_ns of the image in which it began without keys; else 0 */
    bool has_gone_back; /* CR3: its consumer has not been told yet */
    uint64_t whole_ns;  /* no deletion up to this log time concerns those records */
    struct image_cursor *image; /* NULL: the image is not open */
    struct client_task *task; /* of a non-blocking client: it opens the image, or checks `place` */
};

/* Errors: as leat_reader_open; the lane is then unchanged. */
int topic_lane_open(struct topic_lane *lane, const struct leat_topic *topic, uint32_t partition,
                    enum leat_from from, uint64_t value, enum leat_ack level,
                    uint64_t store_until_ns);
/* Moves a lane that has given no record. */
void topic_lane_move(struct topic_lane *lane, uint64_t offset);
void topic_lane_close(struct topic_lane *lane);
/* Runs what may wait, as the lane's task if the client may not. Errors: as leat_reader_next. */
int topic_lane_run(struct topic_lane *lane, int (*run)(void *lane));
/* leat_reader_next of a compacted partition. */
int topic_lane_next(struct topic_lane *lane, struct leat_record *ret_record);

/* ---- topic_reader.c ---- */

struct leat_topic_reader {
    struct leat_topic *topic;
    enum leat_ack level;
    const uint64_t *added_offsets; /* where it opens added partitions; NULL: a group does that */
    bool is_bounded;               /* it does not look for added partitions */
    uint64_t refresh_ns;           /* when it looks for them next */
    struct client_task *refresh;   /* of a non-blocking client: it is looking */
    uint64_t follows;              /* leat_ring_log_bit() of the partitions that were ever open */
    uint32_t count;            /* of lanes; below the topic's until the added partitions are open */
    uint32_t turn;             /* the partition that is read */
    uint32_t turn_given;       /* its records in this turn */
    uint64_t hurried_until_ns; /* a partition waits for a segment; 0: none does */
    uint32_t probed;           /* the partition that asks the object store, if it awaits that */
    uint64_t probe_ns;    /* when it asks next, while others have records; UINT64_MAX: none waits */
    uint64_t stalled_ns;  /* since when the store has given nothing; 0: it gives */
    uint64_t patience_ns; /* for how long of that a call waits */
    bool is_single;       /* from leat_partition_reader_open: the turn stays */
    uint32_t flags;       /* enum leat_partition_flag */
    /* NULL, or the bookmarks by partition, if it was opened with more than the topic has. Those
     * from `count` on are zeroed as they give LEAT_EROLLBACK. */
    struct leat_bookmark *lost;
    uint32_t lost_end;
    struct topic_lane lanes[LEAT_TOPIC_PARTITIONS_MAX];
};

/* Offset 0 of every partition, for `added_offsets`. */
extern const uint64_t topic_beginnings[LEAT_TOPIC_PARTITIONS_MAX];

/* A durable reader without open lanes. NULL: no memory. */
struct leat_topic_reader *topic_reader_new(struct leat_topic *topic);
/* leat_topic_reader_seek for a caller that checks the offset, and tells the lane of its keys. */
int topic_reader_place(struct leat_topic_reader *reader, uint32_t partition, uint64_t offset);
/* Sleeps until a lane or a log in `also_follows` may have news. */
void topic_reader_await(struct leat_topic_reader *reader, struct client_pace *pace,
                        uint64_t also_follows, uint64_t until_ns);

/* ---- outputs.c ---- */

/* The logs that have published all output of those who read the same partitions before. */
struct topic_outputs {
    uint32_t logs[LEAT_LOGS_FEW];
    uint32_t count;
    struct leat_uuid identity; /* the client's then */
};

/* Call it before the open transaction is committed. After an error the outcome is "no". */
int topic_outputs_settle(struct topic_outputs *outputs, struct leat_client *client,
                         uint64_t deadline_ns);

#endif
