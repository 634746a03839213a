leat_bulk(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_bulk - append and read many records with one function call

# SYNOPSIS

*#include <leat/bulk.h>*

```
int leat_bulk_append(struct leat_client *client, const void *records, size_t bytes, enum leat_ack
        ack, uint64_t timeout_ns, size_t *ret_used);
int leat_bulk_route(struct leat_topic *topic, void *records, size_t bytes);
int leat_bulk_commit_start(struct leat_client *client, const void *records, size_t bytes, struct
        leat_feed *feed, uint32_t flags, uint64_t timeout_ns, struct leat_call **ret_call);
int leat_feed_open_start(struct leat_client *client, const struct leat_feed_options *options,
        uint64_t timeout_ns, struct leat_call **ret_call);
void leat_feed_close(struct leat_feed *feed);
int leat_feed_read(struct leat_feed *feed, unsigned max, const void **ret_records, size_t
        *ret_bytes);
int leat_feed_read_into(struct leat_feed *feed, unsigned max, void *buffer, size_t capacity,
        const void **ret_overflow, size_t *ret_bytes);
int leat_feed_commit_start(struct leat_feed *feed, uint64_t timeout_ns, struct leat_call
        **ret_call);
int leat_feed_renew_start(struct leat_feed *feed, uint64_t timeout_ns, struct leat_call
        **ret_call);
int leat_feed_rewind(struct leat_feed *feed);
int leat_feed_bookmarks(struct leat_feed *feed, struct leat_bookmark *bookmarks, size_t max);
unsigned leat_feed_partitions(const struct leat_feed *feed, uint32_t *partitions, unsigned max);
```

# DESCRIPTION

These functions use one buffer of flat records. It is aligned to 8 bytes. A flat record is a *struct
leat_flat*, the value, the key, the headers, and padding to a multiple of 8 bytes. A header is the
lengths of its name and its value, as two uint32_t, and then both.

Set _size_, _bytes_ (the distance to the next record), _log_, _value_length_, _key_length_ and
_header_count_. A record with a key needs LEAT_FLAT_KEY in _flags_, and one without a value
LEAT_FLAT_NULL. _user_ comes back in the result.

*leat_bulk_append* starts an append for each record until one cannot be started. It returns how many
it started, or the error of the first. *leat_poll* gives their results. LEAT_FLAT_AT makes a
record conditional on _offset_. LEAT_FLAT_JOINED joins it with the next one to an atomic batch, and
LEAT_FLAT_FENCE makes it a fence. *leat_bulk_route*
writes the log and partition that each record has in a topic.

*leat_bulk_commit_start* commits records and conditions as one transaction, in a call
(*leat_async*(3)). With a group's feed, the transaction also stores the member's offsets.

Later appends to the transaction's logs get LEAT_EAGAIN until it is sent, and later commits wait. A
group's transaction may have to be sent again. It keeps this order only with LEAT_COMMIT_ORDERED, which
holds the others back until it has its outcome.

# FEEDS

A feed reads a log, a whole topic, or a group's share of a topic. It needs a non-blocking client.
In _options_, set _size_, the start in _from_ and _value_, and either _log_ or _topic_. A member also
sets _group_.
*leat_feed_open_start* opens it in a call, and *leat_feed_close* frees it. Without LEAT_FEED_FOLLOW,
it ends where each log ended when it was opened. A following feed also reads added partitions.

*leat_feed_read* returns up to _max_ records. They are valid until its next call. It returns 0 if there
is none now, also during an election or a restart of the node.

*leat_feed_read_into* writes them to the caller's buffer, until half of it is used. If the last record
does not fit, all are at _ret_overflow_ instead. Otherwise that is NULL.

*leat_feed_bookmarks* writes a bookmark for each partition, behind every record that the feed has
returned. To go on there, as *leat_bookmark*(3) describes, put them into a _struct leat_feed_resume_, and
open the feed with its _options_, whose _size_ is that of the whole struct. After LEAT_EROLLBACK, its bookmarks show how far each partition has
gone back. A group's feed has none.

*leat_feed_commit_start* stores a member's offsets behind every record that the feed has returned.
*leat_feed_renew_start* renews its lease, as *leat_group_renew*(3) does.
*leat_feed_rewind* goes back to the stored offsets. *leat_feed_partitions* lists the partitions that
the feed reads.

# ERRORS

LEAT_EEND
	The feed has given all its records.

LEAT_ETRIMMED, LEAT_EROLLBACK, LEAT_EREVOKED
	As for readers and groups. The next read goes on.

LEAT_ESTALE
	Compaction has removed a tombstone that the feed had not read. Discard what was read, and open
	another feed. A group first needs *leat group reset*, or a new name. A feed that starts at an
	offset gets the error once for each partition in which a later tombstone is gone, and can read on.

LEAT_ENOLOG
	The log or topic was deleted.

LEAT_EINVAL
	A flat record is malformed, or the feed has no group.

LEAT_EAGAIN
	The ring is full, the log is being opened, or the feed is committing.

# SEE ALSO

*leat_append*(3), *leat_txn*(3), *leat_group*(3)
