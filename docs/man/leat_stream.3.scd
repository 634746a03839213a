leat_stream(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_stream - null values, labels, growing and compacted topics

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_envelope_start(struct leat_client *client, uint32_t log, const struct leat_envelope
        *envelope, enum leat_ack ack, uint64_t timeout_ns, uint64_t user, uint64_t
        *ret_sequence);
int leat_envelope_append(struct leat_client *client, uint32_t log, const struct leat_envelope
        *envelope, enum leat_ack ack, uint64_t timeout_ns, struct leat_result *result);
int leat_batch_add_envelope(struct leat_client *client, const struct leat_envelope *envelope);
int leat_txn_add_envelope(struct leat_client *client, uint32_t log, const struct leat_envelope
        *envelope);
int leat_reader_envelope(const struct leat_reader *reader, struct leat_envelope *envelope);
int leat_log_label(const char *socket, uint32_t log, struct leat_log_label *label);
int leat_log_create_sparse(const char *socket, const struct leat_log_entry *settings, uint32_t
        replicas, uint64_t timeout_ns, uint32_t *ret_log, char *explanation, size_t
        explanation_bytes);
int leat_log_new_history(const char *socket, uint32_t log, char *explanation, size_t
        explanation_bytes);
int leat_log_protect(const char *socket, uint32_t log, uint64_t *ret_limit_bytes);
void leat_topic_info_init(struct leat_topic_info *info, size_t size);
int leat_topic_define(const char *socket, const struct leat_topic_info *info, uint64_t
        timeout_ns, char *explanation, size_t explanation_bytes);
int leat_topic_describe(const char *socket, const char *name, struct leat_topic_info *info,
        uint32_t *logs, size_t max);
int leat_topic_list(const char *socket, struct leat_topic_info *infos, size_t max, size_t
        *ret_count);
int leat_topic_alter(const char *socket, const struct leat_topic_info *info, char *explanation,
        size_t explanation_bytes);
int leat_topic_grow(const char *socket, const char *name, uint32_t partitions, uint64_t
        timeout_ns, char *explanation, size_t explanation_bytes);
int leat_topic_refresh(struct leat_topic *topic);
int leat_topic_compact(struct leat_topic *topic, uint32_t partition, struct leat_compaction
        *run, uint64_t patience_ns);
```

# DESCRIPTION

A struct that begins with _size_ can grow in later releases. Set _size_ to its sizeof before any call.

An envelope is a message of *leat_message*(3) that can also have a null value and the producer's
time. *leat_envelope_start*, *leat_envelope_append*, *leat_batch_add_envelope* and
*leat_txn_add_envelope* append one. *leat_reader_envelope* describes the record that a reader gave
last. Programs that do not ask for an envelope see an empty value and the log time.

*leat_log_label* gives a log's UUID, role, parent and history id. The history id changes whenever the
log's offsets may be given to other records, so include it in the key of a cache or a checkpoint.
*leat_log_new_history* changes it for one log, or with 0 for all.

*leat_log_protect* gives a plain log the role of a service's log, which no retention trims. It returns
1 and the log's size limit, or 0 if the log cannot get that role now and has no retention. With a
retention it fails with LEAT_ERETENTION instead. docs/reference/single-log-services.md has the rules.

*leat_log_create_sparse* is *leat_log_create_replicas*(3) for a log whose arena holds memory only
while the log is in use.

*leat_topic_info_init* sets a topic's defaults. *leat_topic_define* creates a topic with all
settings, and with a name of up to 249 bytes. *leat_topic_describe* and *leat_topic_list* read those
settings, and *leat_topic_alter* changes the retention, the lag and the time of tombstones.

*leat_topic_grow* raises the number of partitions, and returns when all take appends. An open topic
keeps its number until *leat_topic_refresh* returns 1. Its readers, consumers and groups make that call
by themselves, and read the added partitions from their beginning. A compacted topic that has grown
keeps its tombstones for good, because a key's older record can lie in another partition.

*leat_topic_compact* compacts one partition, as *leat-keeper*(8) does. It returns 1, or 0 if there
was nothing to do. Topic readers, consumers and groups then get at least the newest record of each
key, with its original offset and times. A compacted record's position is UINT64_MAX. A program that
reads up to an offset must read on while the records are compacted, or its table lacks keys.

# ERRORS

The errors of *leat_topic*(3), and:

LEAT_EINVAL
	A _size_ is too small, the topic has more partitions already, or it is not compacted.

LEAT_ETRIMMED
	From compacting: records were lost before their compaction. LEAT_COMPACT_ACCEPT_LOSS goes on.

LEAT_ESTALE
	From reading: a deletion may have been missed. Forget the partition's keys, and seek to offset 0
	or reset the group. A reader that was opened at an offset, or moved to one, gets the error once
	if a later deletion is gone. A program without earlier keys can then read on.

LEAT_EFENCEDOUT
	From compacting: another compaction took over.

# SEE ALSO

*leat_topic*(3), *leat_group*(3), docs/develop/topics.md
