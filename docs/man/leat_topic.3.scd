leat_topic(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_topic - create topics and append to them

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_topic_create(const char *socket, const struct leat_log_entry *settings,
        uint32_t partitions, uint32_t replicas, uint64_t timeout_ns, char *explanation,
        size_t explanation_bytes);
int leat_topic_delete(const char *socket, const char *name, char *explanation,
        size_t explanation_bytes);
int leat_topic_configure(const char *socket, const char *name, uint64_t retention_bytes,
        uint64_t retention_ns, char *explanation, size_t explanation_bytes);
int leat_topic_allow(const char *socket, const char *name, const struct leat_grant *grants,
        unsigned count, char *explanation, size_t explanation_bytes);
int leat_topic_find(const char *socket, const char *name,
        struct leat_topic_entry *ret_entry, uint32_t *logs, size_t max);
int leat_topic_open(struct leat_client *client, const char *name,
        struct leat_topic **ret_topic);
int leat_topic_open_log(struct leat_client *client, uint32_t log,
        struct leat_topic **ret_topic);
void leat_topic_close(struct leat_topic *topic);
uint32_t leat_topic_partitions(const struct leat_topic *topic);
uint32_t leat_topic_log(const struct leat_topic *topic, uint32_t partition);
uint32_t leat_topic_route(struct leat_topic *topic, const struct leat_message *message);
uint32_t leat_key_partition(const void *key, size_t length, uint32_t partitions);
```

# DESCRIPTION

A topic is a number of logs, its partitions. Each call changes a topic at once.
*leat_stream*(3) has the list of topics, long names, growing and compaction.

*leat_topic_create* creates or completes the topic whose name is in _settings_. The other settings
and _replicas_ apply to each partition, as in *leat_log_create_replicas*(3). The default segment is
4 MiB, and the default arena 16 MiB. When a call completes a topic, the new partitions get the
settings of partition 0. A refusal removes what the call has begun. The call raises the feature
level to 4, or to 3 while a node supports no more.

*leat_topic_delete*, *leat_topic_configure* and *leat_topic_allow* do to all of a topic's logs what
*leat_log*(3) describes for one. Deleting also removes the topic's consumers and groups.

*leat_topic_find* describes a topic, and writes the logs of its
first _max_ partitions. A missing partition's log is 0.

*leat_topic_open* opens a complete topic for a client. *leat_topic_open_log* opens a plain log as a
topic of one partition. *leat_topic_close* frees either; close its readers and consumers first.
*leat_topic_partitions* returns the number of partitions, and *leat_topic_log* a partition's log.

*leat_topic_route* returns the log to which a message belongs. Pass it to a call of
*leat_message*(3). Messages without a key stay with one log for 16 KiB, and then move to the next
one that has a leader. *leat_key_partition* returns a key's partition by Kafka's murmur2 rule.

# ERRORS

The errors of *leat_log*(3), and:

LEAT_ENOTFOUND
	There is no topic of that name.

LEAT_ENOLOG
	The topic is incomplete.

LEAT_EEXISTS
	The topic exists, has another number of partitions or is partly deleted, or another log has a
	partition's name.

LEAT_EDEADLINE, LEAT_ECLOSED, LEAT_ENONODE
	The change may have reached only some of the logs.

# SEE ALSO

*leat_consumer*(3), *leat_message*(3), docs/develop/topics.md
