/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys and headers, topics, and named consumers. leat/leat.h includes this header.
 */
#ifndef LEAT_TOPIC_H
#define LEAT_TOPIC_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- keys and headers ----
 *
 * A message is a record with a key, headers or both. Any log takes messages. A reader's
 * leat_record.data is the value alone. A message counts towards the log's largest entry with its
 * key, its headers, 12 bytes, and 8 bytes for each header. */

#define LEAT_MESSAGE_HEADERS 65535u

struct leat_header {
    const char *name; /* not terminated; names may repeat */
    size_t name_length;
    const void *value;
    size_t value_length;
};

struct leat_message {
    const void *key; /* NULL: none, which differs from an empty key */
    size_t key_length;
    const void *value;
    size_t value_length;
    const struct leat_header *headers;
    size_t header_count;
};

/* leat_append_start, leat_append and leat_txn_add for a message. One without a key and headers is
 * stored as a plain record. */
LEAT_API int leat_message_start(struct leat_client *client, uint32_t log,
                                const struct leat_message *message, enum leat_ack ack,
                                uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);
LEAT_API int leat_message_append(struct leat_client *client, uint32_t log,
                                 const struct leat_message *message, enum leat_ack ack,
                                 uint64_t timeout_ns, struct leat_result *result);
LEAT_API int leat_txn_add_message(struct leat_client *client, uint32_t log,
                                  const struct leat_message *message);

/* leat_batch_add for a message. A batch is filled either by this call alone or without it
 * (EINVAL). A batch of one message is how a message gets a condition. */
LEAT_API int leat_batch_add_message(struct leat_client *client, const struct leat_message *message);

/* The next three calls describe the record that the reader's last leat_reader_next or
 * leat_reader_wait gave (EINVAL: it gave none). Their pointers are valid as long as the record. */

/* Returns 1, or 0 and writes nothing if the record has no key. */
LEAT_API int leat_reader_key(const struct leat_reader *reader, const void **ret_key,
                             size_t *ret_length);

/* Writes up to `max` headers in their order, and returns how many there are. */
LEAT_API int leat_reader_headers(const struct leat_reader *reader, struct leat_header *headers,
                                 unsigned max);

/* For backups: the bytes as the log holds them. Returns 1 if they begin with a key and headers, and
 * 0 if they are the value alone. */
LEAT_API int leat_reader_stored(const struct leat_reader *reader, const void **ret_data,
                                size_t *ret_length);

/* Starts a durable append of a restored `record` (leat.h): its offset and time_ns, and the `data`
 * and `length` from leat_reader_stored. `keyed` is what that call returned. The append ends with
 * LEAT_ECONDITION unless the log's next offset equals the record's, modulo 2^32. A timestamp below
 * the log's time is raised to it. The result's `user` is the offset. Errors: as leat_append_start.
 */
LEAT_API int leat_restore_append_stored(struct leat_client *client, uint32_t log,
                                        const struct leat_record *record, int keyed,
                                        uint64_t timeout_ns);

/* ---- topics ----
 *
 * A topic is a number of logs, its partitions, named NAME.0, NAME.1 and so on. An empty log named
 * NAME.topic-N stands for the topic. Each call changes a topic at once. A topic that
 * lacks a partition cannot be opened. leat/stream.h has long names, growing and compaction.
 * `explanation` may be NULL. */

#define LEAT_TOPIC_PARTITIONS     512u /* superseded: a topic may have more */
#define LEAT_TOPIC_PARTITIONS_MAX 1024u
#define LEAT_TOPIC_NAME_BYTES 38u /* with the zero; the logs of a longer name get a short form */

struct leat_topic_entry {
    char name[LEAT_LOG_NAME_BYTES]; /* the short form, which every call accepts too */
    uint32_t partitions;
    uint32_t missing;               /* partitions that do not exist; 0: the topic is complete */
    struct leat_log_entry settings; /* of its first partition that exists, else of NAME.topic-N */
    uint64_t reserved[4];
};

/* Creates the topic `settings->name`, or completes it. The other settings and `replicas` apply to
 * each partition, as in leat_log_create_replicas. The default sizes are smaller: segments of 4 MiB
 * and an arena of 16 MiB. Raises the feature level. Errors: as leat_log_create; EEXISTS also if the
 * topic has another number of partitions or is partly deleted, or if a log has a partition's name.
 * After EDEADLINE, ECLOSED or ENONODE the topic may be incomplete. A refusal removes what the call
 * has begun. */
LEAT_API int leat_topic_create(const char *socket, const struct leat_log_entry *settings,
                               uint32_t partitions, uint32_t replicas, uint64_t timeout_ns,
                               char *explanation, size_t explanation_bytes);

/* leat_log_delete, leat_log_configure and leat_log_allow for all logs of a topic. Deleting also
 * removes its consumers and groups. Errors: as those calls, and ENOTFOUND. */
LEAT_API int leat_topic_delete(const char *socket, const char *name, char *explanation,
                               size_t explanation_bytes);
LEAT_API int leat_topic_configure(const char *socket, const char *name, uint64_t retention_bytes,
                                  uint64_t retention_ns, char *explanation,
                                  size_t explanation_bytes);
LEAT_API int leat_topic_allow(const char *socket, const char *name, const struct leat_grant *grants,
                              unsigned count, char *explanation, size_t explanation_bytes);

/* The topic of that name, or ENOTFOUND. Writes the logs of its first `max` partitions; 0 stands for
 * a missing one. */
LEAT_API int leat_topic_find(const char *socket, const char *name,
                             struct leat_topic_entry *ret_entry, uint32_t *logs, size_t max);

/* Kafka's default partition for a key: (murmur2(key) & 0x7fffffff) % partitions. Any thread. */
LEAT_API uint32_t leat_key_partition(const void *key, size_t length, uint32_t partitions);

/* ---- appending to a topic ----
 *
 * A struct leat_topic, its readers and its consumers belong to their client's thread. Close them in
 * the reverse order of their opening, and before leat_detach. */

struct leat_topic;

/* Errors: ENOTFOUND, ENOLOG (the topic is incomplete), and those of leat_logs. */
LEAT_API int leat_topic_open(struct leat_client *client, const char *name,
                             struct leat_topic **ret_topic);
/* Opens a plain log as a topic of one partition, so that it can have consumers. ENOLOG: no such
 * log. */
LEAT_API int leat_topic_open_log(struct leat_client *client, uint32_t log,
                                 struct leat_topic **ret_topic);
LEAT_API void leat_topic_close(struct leat_topic *topic); /* NULL is fine */

LEAT_API uint32_t leat_topic_partitions(const struct leat_topic *topic);
/* A partition's log; 0 if there is no such partition. */
LEAT_API uint32_t leat_topic_log(const struct leat_topic *topic, uint32_t partition);

/* The log to which the message belongs. Pass it to leat_message_start, leat_message_append or
 * leat_txn_add_message. A key always gives the same log. Messages without a key stay with one log
 * for 16 KiB, and then move to the next one that has a leader. */
LEAT_API uint32_t leat_topic_route(struct leat_topic *topic, const struct leat_message *message);

/* ---- reading a topic ---- */

/* The offset that `from` and `value` mean in a partition. The end is a durable leat_tail's, and a
 * trimmed time gives the last trimmed offset. Errors: EDEADLINE, EINVAL, and those of a reader. */
LEAT_API int leat_topic_offset(struct leat_topic *topic, uint32_t partition, enum leat_from from,
                               uint64_t value, uint64_t timeout_ns, uint64_t *ret_offset);

struct leat_topic_reader;

/* leat_reader_open for every partition. Those that are added later are read from their start. */
LEAT_API int leat_topic_reader_open(struct leat_topic *topic, enum leat_from from, uint64_t value,
                                    enum leat_ack level, struct leat_topic_reader **ret_reader);
LEAT_API void leat_topic_reader_close(struct leat_topic_reader *reader); /* NULL is fine */

/* leat_reader_next and leat_reader_wait over all partitions. The partitions take turns, with at
 * most 64 records each. Only the records of one partition are ordered. `partition` (may be NULL)
 * receives the partition of the record or of the error. EAGAIN: all are at their tail. ENONODE and
 * EVERIFYING are returned only if no other partition has a record. */
LEAT_API int leat_topic_reader_next(struct leat_topic_reader *reader,
                                    struct leat_record *ret_record, uint32_t *partition);
LEAT_API int leat_topic_reader_wait(struct leat_topic_reader *reader, uint64_t timeout_ns,
                                    struct leat_record *ret_record, uint32_t *partition);

/* Moves one partition to `offset`. Errors: as leat_reader_open; the partition then stays. */
LEAT_API int leat_topic_reader_seek(struct leat_topic_reader *reader, uint32_t partition,
                                    uint64_t offset);

/* A partition's reader, for leat_reader_key, leat_reader_headers and leat_reader_offset. It is
 * valid until the next seek or rewind, and must not be closed. NULL: no such partition. */
LEAT_API struct leat_reader *leat_topic_reader_of(const struct leat_topic_reader *reader,
                                                  uint32_t partition);

/* ---- consumers ----
 *
 * A consumer is a durable topic reader whose offsets the cluster stores under a name. Each has a
 * small log of its own, so different consumers never conflict. Every commit is conditional: it
 * fails with LEAT_ECONDITION if another instance of the consumer has committed since this one
 * loaded its offsets. After any failed commit, further commits fail with LEAT_EINVAL until
 * leat_consumer_rewind has succeeded. */

#define LEAT_CONSUMER_NAME_BYTES 28u /* with the zero */

struct leat_consumer;

/* Opens a consumer at its stored offsets. `name` is a letter, then letters, digits, '-' or '_'. A
 * new consumer is created, and starts at `from` and `value` in each partition. Returns 1 if it is
 * new, and 0 if it resumes. It needs the right to read the topic. Errors: those of leat_log_create
 * and of a reader, EPERM (the consumer is another user's), ECORRUPT or ETRIMMED (its log holds no
 * offsets: delete the consumer), EAGAIN (leat restore has not finished one of the logs).
 * If a forced recovery or a restore has given consumed offsets to other records, the consumer goes
 * back to the first of them. `explanation` then says so, and is otherwise empty on success. */
LEAT_API int leat_consumer_open(struct leat_topic *topic, const char *name, enum leat_from from,
                                uint64_t value, uint64_t timeout_ns,
                                struct leat_consumer **ret_consumer, char *explanation,
                                size_t explanation_bytes);
/* Does not commit. NULL is fine. */
LEAT_API void leat_consumer_close(struct leat_consumer *consumer);

/* The consumer's reader. It belongs to the consumer and must not be closed. */
LEAT_API struct leat_topic_reader *leat_consumer_reader(struct leat_consumer *consumer);

/* Stores the reader's offsets, which lie behind every record that it has given. Errors: as
 * leat_append_if. */
LEAT_API int leat_consumer_commit(struct leat_consumer *consumer, uint64_t timeout_ns);

/* Adds the reader's offsets to the client's open transaction, and calls leat_txn_commit. The
 * transaction's records and the offsets are then stored together or not at all. */
LEAT_API int leat_consumer_commit_txn(struct leat_consumer *consumer, uint64_t timeout_ns,
                                      struct leat_result *result);

/* Moves the reader to the stored offsets. Call it after a commit that failed or whose outcome is
 * unknown, and after aborting a transaction. Errors: EDEADLINE (call again), ECORRUPT, ETRIMMED,
 * and those of a reader. */
LEAT_API int leat_consumer_rewind(struct leat_consumer *consumer, uint64_t timeout_ns);

struct leat_consumer_entry {
    char name[LEAT_LOG_NAME_BYTES];
    char source[LEAT_LOG_NAME_BYTES]; /* its topic or log; empty if that was deleted */
    uint32_t source_log;              /* that log; 0 for a topic */
    uint32_t log;                     /* that holds its offsets; deleting it deletes the consumer */
    uint32_t owner_uid;
    uint32_t reserved_word;
    uint64_t reserved[4];
};

/* Up to `max` consumers of all topics and logs; *ret_count: how many there are. Errors: as
 * leat_logs. */
LEAT_API int leat_consumers(const char *socket, struct leat_consumer_entry *entries, size_t max,
                            size_t *ret_count);

/* Writes a consumer's stored offsets for the topic's first `max` partitions. Errors: ENOTFOUND (no
 * such consumer, or it has stored nothing yet), EACCESS, and those of leat_consumer_rewind. */
LEAT_API int leat_consumer_describe(struct leat_topic *topic, const char *name, uint64_t timeout_ns,
                                    uint64_t *ret_offsets, size_t max);

#ifdef __cplusplus
}
#endif

#endif
