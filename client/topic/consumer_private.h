/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of a named consumer share (docs/internals/format.md has its records).
 *
 *   consumer_stored.c   reads and writes the consumer's log
 *   consumer_history.c  compares stored offsets with what the partitions hold now
 *   consumer.c          the public calls
 */
#ifndef LEAT_CLIENT_CONSUMER_PRIVATE_H
#define LEAT_CLIENT_CONSUMER_PRIVATE_H

#include "topic/topic_private.h"

/* A stamp is the timestamp of the record before an offset. It tells that record from another one
 * that got the same offset after a forced recovery or a restore. */
#define STAMP_UNKNOWN 0u
#define STAMP_AHEAD                                                                                \
    UINT64_MAX /* that record had not been appended yet. At offset 0: the oldest record was not    \
                  known */
/* With this bit, that record is compacted, and the other bits are the lane's whole_ns (CR2). */
#define STAMP_IMAGE (UINT64_C(1) << 63)

struct consumer_places {
    uint64_t offsets[LEAT_TOPIC_PARTITIONS_MAX];
    uint64_t stamps[LEAT_TOPIC_PARTITIONS_MAX];
};

struct consumer_stored {
    uint64_t version;      /* the log's next offset; 0: it has no record yet */
    uint64_t behind_bytes; /* from the last record to the log's end */
    uint64_t time_ns;      /* of the last record */
    uint64_t source_ns;    /* the topic's created_ns when it was written; 0: not known */
    uint32_t count;        /* of its offsets. The topic may have grown before or after it */
    struct consumer_places places;
};

/* The offsets that a commit holds. Added partitions that it does not know begin at 0 (CG3). */
static inline uint32_t stored_width(const struct leat_topic *topic,
                                    const struct consumer_stored *stored)
{
    return stored->count > topic->count ? stored->count : topic->count;
}

/* ---- consumer_stored.c ---- */

int stored_load(const struct leat_topic *topic, uint32_t log, uint64_t deadline_ns,
                struct consumer_stored *stored);
/* Appends `places` if the log still has the version of `stored`, and then advances `stored`. */
int stored_append(const struct leat_topic *topic, uint32_t log, struct consumer_stored *stored,
                  const struct consumer_places *places, uint64_t timeout_ns);
/* Adds the same to the client's open transaction. Call stored_advance() when that has committed. */
int stored_add(const struct leat_topic *topic, uint32_t log, const struct consumer_stored *stored,
               const struct consumer_places *places);
void stored_advance(const struct leat_topic *topic, struct consumer_stored *stored,
                    const struct consumer_places *places);

/* ---- consumer_history.c ---- */

/* Where a consumer resumes in one partition. */
struct consumer_resume {
    uint64_t offset, stamp;
    /* This node lags and no leader answers. The reader begins at `local_end`, and passes over the
     * records below `offset` unless they are later than `limit_ns`. */
    bool is_unchecked;
    uint64_t local_end, limit_ns;
    /* The check needs a segment that the node cannot give now. The lane makes it later. */
    bool is_deferred;
    bool has_gone_back; /* records that the consumer has read are gone */
    uint64_t stored_ns;
};

/* The stamp of an offset, as far as this node can tell at once. */
uint64_t history_stamp(const struct leat_topic *topic, uint32_t partition, uint64_t offset);
/* leat_topic_offset, but not beyond the end: the consumer would pass over the next records. */
int history_start(struct leat_topic *topic, uint32_t partition, enum leat_from from, uint64_t value,
                  uint64_t deadline_ns, uint64_t *ret_offset);
/* The offsets and stamps of a new consumer. Errors: as leat_topic_offset. */
int history_begin(struct leat_topic *topic, enum leat_from from, uint64_t value,
                  uint64_t deadline_ns, struct consumer_places *places);
/* CR3: the stored offset, or a lower one if the records below it are not those that were consumed.
 * With `asks_leader`, an offset beyond the partition's end is lowered too. */
int history_resume(const struct leat_topic *topic, const struct consumer_stored *stored,
                   uint32_t partition, bool asks_leader, uint64_t deadline_ns,
                   uint64_t store_until_ns, struct consumer_resume *ret_resume);
/* Returns 1 if `log` holds offsets into this topic, or 0 if they are of a deleted one. */
int history_is_shared(const struct leat_topic *topic, uint32_t log,
                      const struct leat_label_row *label, uint64_t deadline_ns);
/* Makes the topic the parent of the consumer's log, if the cluster stores labels. */
int history_relink(const struct leat_topic *topic, uint32_t log,
                   const struct leat_label_row *label);
/* Opens a lane where the consumer resumes. */
int history_seek(struct leat_topic_reader *reader, uint32_t partition,
                 const struct consumer_resume *resume);
/* Makes a lane's deferred check. Errors: as leat_reader_next. */
int history_check_deferred(struct topic_lane *lane);
/* The offset behind what a lane has given. It stays below trimmed records until they are reported.
 */
uint64_t history_offset(const struct leat_reader *reader);
/* Writes a lane's offset and its stamp. Returns whether they differ from `stored`. */
bool history_place(const struct leat_topic_reader *reader, uint32_t partition,
                   const struct consumer_places *stored, struct consumer_places *places);

#endif
