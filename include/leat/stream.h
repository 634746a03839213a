/* SPDX-License-Identifier: Apache-2.0
 *
 * Records with a producer's timestamp or a null value, the labels of logs, and topics with long
 * names, added partitions and compaction. leat/leat.h includes this header.
 *
 * A struct that begins with `size` may grow in later releases. Set `size` to its sizeof before any
 * call, also for an output. A size that is too small gives LEAT_EINVAL. `explanation` may be NULL.
 */
#ifndef LEAT_STREAM_H
#define LEAT_STREAM_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

struct leat_header;
struct leat_topic;

/* ---- envelopes ----
 *
 * An envelope is a message (leat/topic.h) that can also have a null value and a creation time.
 * Programs that do not ask for these see an empty value and the log time. */

enum leat_envelope_flag {
    LEAT_ENVELOPE_NULL = 1,  /* no value: in a compacted topic it deletes its key */
    LEAT_ENVELOPE_TIMED = 2, /* create_time_ns is the producer's; it takes 8 bytes */
    /* For appends: a header whose `value` is NULL has a null value, not an empty one. */
    LEAT_ENVELOPE_NULL_HEADERS = 256,
};

struct leat_envelope {
    uint32_t size;
    uint32_t flags;  /* enum leat_envelope_flag */
    const void *key; /* NULL: none, which differs from an empty key */
    size_t key_length;
    const void *value;
    size_t value_length; /* 0 with LEAT_ENVELOPE_NULL */
    const struct leat_header *headers;
    size_t header_count;
    int64_t create_time_ns; /* since 1970 */
};

/* leat_message_start, leat_message_append, leat_batch_add_message and leat_txn_add_message for an
 * envelope. */
LEAT_API int leat_envelope_start(struct leat_client *client, uint32_t log,
                                 const struct leat_envelope *envelope, enum leat_ack ack,
                                 uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);
LEAT_API int leat_envelope_append(struct leat_client *client, uint32_t log,
                                  const struct leat_envelope *envelope, enum leat_ack ack,
                                  uint64_t timeout_ns, struct leat_result *result);
LEAT_API int leat_batch_add_envelope(struct leat_client *client,
                                     const struct leat_envelope *envelope);
LEAT_API int leat_txn_add_envelope(struct leat_client *client, uint32_t log,
                                   const struct leat_envelope *envelope);

/* Describes the record that the reader gave last (EINVAL: it gave none). Without
 * LEAT_ENVELOPE_TIMED, create_time_ns is the log time. `headers` is NULL: see leat_reader_headers.
 */
LEAT_API int leat_reader_envelope(const struct leat_reader *reader, struct leat_envelope *envelope);

/* ---- labels ---- */

enum leat_log_role {
    LEAT_LOG_PLAIN = 0,
    LEAT_LOG_TOPIC = 1,     /* the empty log that stands for a topic */
    LEAT_LOG_PARTITION = 2, /* its parent is a topic */
    LEAT_LOG_CONSUMER = 3,  /* a topic or a log */
    LEAT_LOG_GROUP = 4,     /* a topic */
    LEAT_LOG_IMAGE = 5,     /* a partition */
    LEAT_LOG_SERVICE = 6,
};

#define LEAT_UUID_BYTES 40u /* for the 36 characters and a zero */

struct leat_log_label {
    uint32_t size;
    uint32_t role;                /* enum leat_log_role */
    char uuid[LEAT_UUID_BYTES];   /* a restore keeps it */
    char parent[LEAT_UUID_BYTES]; /* empty: none */
    uint32_t parent_log;          /* 0: none, or it was deleted */
    uint32_t index; /* of a partition or its image: its number. Of a topic: its partitions */
    /* Changes whenever offsets may be given to other records: at a restore, a forced recovery, and
     * a rollback of a data directory. */
    uint64_t history;
};

/* Errors: ENOLOG, and those of leat_logs. */
LEAT_API int leat_log_label(const char *socket, uint32_t log, struct leat_log_label *label);

/* leat_log_create_replicas for a log with a sparse arena, which holds memory only while the log is
 * in use. Raises the feature level to 4. Errors: also EVERSION. */
LEAT_API int leat_log_create_sparse(const char *socket, const struct leat_log_entry *settings,
                                    uint32_t replicas, uint64_t timeout_ns, uint32_t *ret_log,
                                    char *explanation, size_t explanation_bytes);

/* Gives a plain log the role LEAT_LOG_SERVICE for good, as libleat-service does. No retention then
 * trims it: an age is refused, and its retention_bytes (*ret_limit_bytes) is a size beyond which
 * appends wait. That needs the right to administer the log. Returns 1 if the
 * log has the role, and 0 if it cannot get it now but has no retention either. Errors: ERETENTION
 * (it cannot get the role, and has a retention), and as leat_log_configure. */
LEAT_API int leat_log_protect(const char *socket, uint32_t log, uint64_t *ret_limit_bytes);

/* Gives a log, or with 0 every log, a new history id. For the node's user and root (EPERM). Other
 * errors: as leat_log_delete, and EVERSION (the feature level is below 4). */
LEAT_API int leat_log_new_history(const char *socket, uint32_t log, char *explanation,
                                  size_t explanation_bytes);

/* ---- topics ---- */

#define LEAT_LONG_NAME_BYTES 256u /* a name has 1 to 249 letters, digits, '.', '_' or '-' */

enum leat_topic_flag {
    LEAT_TOPIC_COMPACTED = 1,
    /* `leat service create` sets one of these on each topic of a service
       (docs/develop/services.md). */
    LEAT_TOPIC_COMMANDS = 2,
    LEAT_TOPIC_OUTPUT = 4,
    LEAT_TOPIC_SNAPSHOTS = 8,
    LEAT_TOPIC_CONTROL = 16,
};

struct leat_topic_info {
    uint32_t size;
    uint32_t flags; /* enum leat_topic_flag */
    char name[LEAT_LONG_NAME_BYTES];
    char uuid[LEAT_UUID_BYTES]; /* output only */
    uint32_t partitions;
    uint32_t missing;          /* output only: partitions and images that do not exist */
    uint32_t replicas;         /* input of leat_topic_define only */
    uint32_t compact_within_s; /* a record of this age makes a compaction due; 0: none does */
    /* As in leat_topic_entry. In a compacted topic, a compaction applies the retention. It then
     * drops a record even if that is its key's newest. */
    struct leat_log_entry settings;
    uint64_t compact_lag_ns; /* records younger than this are not compacted */
    uint64_t tombstone_ns;   /* a null value stays for this long after its first compaction */
};

/* Zeroes `size` bytes, and sets the size and the defaults: a lag of 15 minutes, and a day for
 * tombstones. */
LEAT_API void leat_topic_info_init(struct leat_topic_info *info, size_t size);

/* leat_topic_create with all settings. */
LEAT_API int leat_topic_define(const char *socket, const struct leat_topic_info *info,
                               uint64_t timeout_ns, char *explanation, size_t explanation_bytes);

/* leat_topic_find with all settings, and up to `max` topics, oldest first. *ret_count is how many
 * there are. All of `infos` have the size of the first. */
LEAT_API int leat_topic_describe(const char *socket, const char *name, struct leat_topic_info *info,
                                 uint32_t *logs, size_t max);
LEAT_API int leat_topic_list(const char *socket, struct leat_topic_info *infos, size_t max,
                             size_t *ret_count);

/* Gives the topic `info->name` the retention and the compaction times of `info`. Errors: as
 * leat_topic_configure. */
LEAT_API int leat_topic_alter(const char *socket, const struct leat_topic_info *info,
                              char *explanation, size_t explanation_bytes);

/* Raises the number of partitions, and returns when all take appends. Keys then map to other
 * partitions. Errors: as leat_topic_define; ENOTFOUND; EEXISTS if the topic
 * has that number already, and EINVAL if it has more. */
LEAT_API int leat_topic_grow(const char *socket, const char *name, uint32_t partitions,
                             uint64_t timeout_ns, char *explanation, size_t explanation_bytes);

/* Asks the node whether the topic has grown, which takes a system call. Returns 1 if the open topic
 * has more partitions from now on, and 0 if not. It gets them once all of them have a leader. Its
 * readers, consumers and groups make this call by themselves. Errors: ENOLOG (the topic was
 * deleted), and those of leat_logs. */
LEAT_API int leat_topic_refresh(struct leat_topic *topic);

/* ---- compaction ----
 *
 * Topic readers, consumers and groups of a compacted topic get at least the newest record of each
 * key, with its original offset and times. Offsets then have gaps, and a compacted record's
 * position is UINT64_MAX. LEAT_ETRIMMED means that records are lost. A plain reader of a partition
 * gets only the records that are not compacted yet.
 *
 * A partition's records give its table at LEAT_EAGAIN, and at each record that is not compacted. So
 * a program that reads up to an offset must read on while the records are compacted. LEAT_ESTALE
 * means that the reader was so slow that it may have missed a deletion. The partition gives that
 * error until it is moved: forget its keys, and seek to offset 0 or reset the group.
 *
 * leat-keeper makes the next call by itself. */

enum leat_compaction_flag {
    LEAT_COMPACT_IF_DUE = 1,      /* only if enough is new, and no other run is in progress */
    LEAT_COMPACT_ACCEPT_LOSS = 2, /* go on although records were trimmed before their compaction */
    LEAT_COMPACT_GENTLY = 4,      /* rest nine tenths of the time, unless it falls behind */
};

struct leat_compaction {
    uint32_t size;
    uint32_t flags;        /* enum leat_compaction_flag */
    uint64_t memory_bytes; /* for the table of new keys, 32 bytes each; 0: 384 MiB */
    uint64_t bytes_per_s;  /* that it reads at most; 0: no limit */
    /* May be NULL. Called about ten times a second. A result other than 0 stops it (ECLOSED). */
    int (*progress)(const struct leat_compaction *run, void *context);
    void *context;

    /* Outputs, also during a compaction: */
    uint64_t read_bytes, total_bytes; /* the total is an estimate */
    uint64_t cut;                     /* the records below this offset are compacted */
    uint64_t young_records;           /* above the cut, for the lag */
    uint64_t due_records;             /* above the cut, because the table was full: call again */
    uint64_t kept_records, kept_bytes;
    uint64_t dropped_records;
};

/* Compacts one partition, and trims it and its image. It needs the right to administer the topic.
 * Use a client with no appends in flight. Returns 1, or 0 if there was nothing to do. A failed or
 * interrupted compaction loses nothing. Errors: EINVAL (the topic is not compacted), ETRIMMED (see
 * LEAT_COMPACT_ACCEPT_LOSS), EFENCEDOUT (another compaction took over), EAGAIN (it is being
 * restored), EDEADLINE (no progress for `patience_ns`), and those of readers and appends. */
LEAT_API int leat_topic_compact(struct leat_topic *topic, uint32_t partition,
                                struct leat_compaction *run, uint64_t patience_ns);

#ifdef __cplusplus
}
#endif

#endif
