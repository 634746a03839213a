leat_consumer(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_consumer - read a topic, and store offsets in the cluster

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_topic_reader_open(struct leat_topic *topic, enum leat_from from, uint64_t value,
        enum leat_ack level, struct leat_topic_reader **ret_reader);
void leat_topic_reader_close(struct leat_topic_reader *reader);
int leat_topic_reader_next(struct leat_topic_reader *reader, struct leat_record *ret_record,
        uint32_t *partition);
int leat_topic_reader_wait(struct leat_topic_reader *reader, uint64_t timeout_ns,
        struct leat_record *ret_record, uint32_t *partition);
int leat_topic_reader_seek(struct leat_topic_reader *reader, uint32_t partition,
        uint64_t offset);
struct leat_reader *leat_topic_reader_of(const struct leat_topic_reader *reader,
        uint32_t partition);
int leat_topic_offset(struct leat_topic *topic, uint32_t partition, enum leat_from from,
        uint64_t value, uint64_t timeout_ns, uint64_t *ret_offset);
int leat_consumer_open(struct leat_topic *topic, const char *name, enum leat_from from,
        uint64_t value, uint64_t timeout_ns, struct leat_consumer **ret_consumer,
        char *explanation, size_t explanation_bytes);
void leat_consumer_close(struct leat_consumer *consumer);
struct leat_topic_reader *leat_consumer_reader(struct leat_consumer *consumer);
int leat_consumer_commit(struct leat_consumer *consumer, uint64_t timeout_ns);
int leat_consumer_commit_txn(struct leat_consumer *consumer, uint64_t timeout_ns,
        struct leat_result *result);
int leat_consumer_rewind(struct leat_consumer *consumer, uint64_t timeout_ns);
int leat_consumers(const char *socket, struct leat_consumer_entry *entries, size_t max,
        size_t *ret_count);
int leat_consumer_describe(struct leat_topic *topic, const char *name, uint64_t timeout_ns,
        uint64_t *ret_offsets, size_t max);
```

# DESCRIPTION

*leat_topic_reader_open*, *leat_topic_reader_close*, *leat_topic_reader_next* and
*leat_topic_reader_wait* are the calls of *leat_reader*(3) for all partitions of a topic. The
partitions take turns, with at most 64 records each. _partition_ receives the partition of the
record or of the error. It can exceed the number of partitions that the topic had at first, because the
reader also reads those that are added. The reader works with *leat_poll_fd*(3).

*leat_topic_reader_seek* moves one partition to an offset. *leat_topic_reader_of* returns a
partition's own reader, for *leat_reader_key*(3) and similar calls. It is valid until the next seek
or rewind. *leat_topic_offset* returns the offset that _from_ and _value_ mean in a partition.
For a time that was trimmed it is the last trimmed offset, so a reader that begins there gets
LEAT_ETRIMMED.

A consumer is a durable topic reader whose offsets the cluster stores under a name. The name is a
letter, then letters, digits, hyphens or underscores, 27 bytes at most. *leat_consumer_open* returns
0 if the consumer resumes at its stored offsets. It returns 1 if the consumer is new; it then starts
at _from_ and _value_, or at the end of a partition that is shorter, which _explanation_ says.
*leat_consumer_reader* returns its reader. *leat_consumer_close* frees both,
and does not commit.

After a forced recovery or a restore, other records may have the offsets that were consumed. Opening
and rewinding then move the consumer back to the first of them. A successful *leat_consumer_open*
says so in _explanation_, and also if it discarded the offsets of a deleted topic.

*leat_consumer_commit* stores the offsets behind all records that the reader has given.
*leat_consumer_commit_txn* adds them to the client's open transaction and commits that, which gives
exactly-once read-process-write. Either fails if another instance of the consumer has committed
since this one loaded its offsets. Different consumers never conflict.

Each log gets a consumer's output in the order of its commits, also from different instances. For
that, *leat_consumer_commit_txn* calls *leat_tail*(3) once on each log that is new to it, and again
after another instance has committed. If that times out, it fails with LEAT_EAGAIN.

*leat_consumer_rewind* moves the reader to the stored offsets. Call it after a commit that failed or
whose outcome is unknown, and after aborting a transaction.

*leat_consumers* lists up to _max_ consumers of all topics and logs. To delete one, pass its _log_
to *leat_log_delete*(3). *leat_consumer_describe* writes a consumer's stored offsets for the first
_max_ partitions.

# ERRORS

The errors of *leat_reader*(3), *leat_log_create*(3) and *leat_txn*(3), and:

LEAT_ECONDITION
	Another instance of the consumer has committed. Rewind.

LEAT_EINVAL
	The name is not valid, or a commit has failed and no rewind has succeeded since.

LEAT_EPERM
	The consumer belongs to another user, who is neither root nor the topic's owner.

LEAT_EAGAIN
	From opening: *leat restore* did not finish the topic or the consumer within the timeout.

LEAT_ENOTFOUND
	There is no such consumer.

LEAT_ECORRUPT, LEAT_ETRIMMED
	From opening or rewinding: the consumer's log does not end with offsets. Delete the consumer.

# SEE ALSO

*leat_topic*(3), docs/develop/topics.md
