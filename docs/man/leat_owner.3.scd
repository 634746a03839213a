leat_owner(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_owner - append on behalf of remote producers

# SYNOPSIS

*#include <leat/owner.h>*

```
int leat_own_start(struct leat_client *client, uint32_t log, uint64_t epoch,
        uint64_t timeout_ns, uint64_t user);
int leat_batch_commit_owned(struct leat_client *client, uint64_t epoch,
        uint64_t timeout_ns, uint64_t user);
int leat_batch_add_stamped(struct leat_client *client, const struct leat_envelope *envelope,
        const struct leat_stamp *stamp);
int leat_reader_stamp(const struct leat_reader *reader, struct leat_stamp *stamp);
int leat_reader_nullable_headers(const struct leat_reader *reader, struct leat_header *headers,
        unsigned max);
void leat_reader_keep_compressed(struct leat_reader *reader, uint32_t keeps);
size_t leat_reader_expanded_bytes(const struct leat_reader *reader);
int leat_partition_reader_open(struct leat_topic *topic, uint32_t partition, uint64_t offset,
        uint32_t flags, struct leat_topic_reader **ret_reader);
int leat_topic_define_for(const char *socket, const struct leat_topic_info *info,
        uint64_t timeout_ns, char *explanation, size_t explanation_bytes);
int leat_act_for(const struct leat_actor *actor, int (*function)(void *context),
        void *context);
int leat_audit_refusal(const char *socket, const struct leat_actor *actor,
        const char *action, const char *name, uint32_t count);
```

# DESCRIPTION

These calls are for gateways.

## Owner epochs

*leat_own_start* raises the log's owner epoch, and *leat_poll* gives the result. Use an epoch only
after its claim has succeeded. A restored log begins with epoch 0.

*leat_batch_commit_owned* commits the open batch durably if the log's owner epoch is _epoch_. Other
appends ignore that epoch. Any fence refuses an owned batch, unless it holds only markers.

## Null header values

In an envelope with LEAT_ENVELOPE_NULL_HEADERS, a header whose _value_ is NULL has a null value.
*leat_reader_nullable_headers* gives it as NULL again. *leat_reader_headers* gives it as empty.

## Stamps

*leat_batch_add_stamped* adds a record with a stamp. *leat_reader_stamp* gives the stamp of the record
that was read last. Its _codec_, from 0 to 7, notes how the producer compressed the record. A
compaction keeps it. Its flags are:

LEAT_STAMP_FIRST
	The record begins a producer's batch.

LEAT_STAMP_TXN
	The record counts if the next marker of its _producer_ is a commit.

LEAT_STAMP_SPLIT, LEAT_STAMP_LAST
	A split record counts if it or a later one has both flags, before any LEAT_STAMP_VOID.

LEAT_STAMP_COMMIT, LEAT_STAMP_ABORT, LEAT_STAMP_VOID
	The record is a marker, and has no other flag.

Readers, consumers, groups and feeds give only the records that count. At a record without a verdict
they behave as at the end of the log. With LEAT_READ_UNCOMMITTED added to the _level_ of
*leat_reader_open*, a reader gives the others and the markers too.

*leat_partition_reader_open* opens a durable topic reader of one partition. With
LEAT_PARTITION_UNCOMMITTED it ignores LEAT_STAMP_TXN.

*leat_topic_define_for* is *leat_topic_define* for the user _info->settings.owner_uid_. A caller other
than the node's user or root owns the topic itself.

With LEAT_PARTITION_RESUMES, the caller of *leat_partition_reader_open* has a compacted partition's
table as of _offset_. It gets LEAT_ESTALE if a compaction has dropped a later deletion. Without the
flag, the caller has no table at _offset_ or after a seek.

## Compressed batches

An envelope with LEAT_STAMP_COMPRESSED stands for several records, and must be alone in its batch. Its
key is a *struct leat_compressed_head*, and its value the compressed records of a Kafka batch. The
caller must have checked them. Only the node's user and root may append it.
A service's topics refuse it.

Readers give its records one by one. *leat_reader_keep_compressed* makes a reader give the envelope
itself, if _keeps_ has the bit 1 << _codec_. A batch that begins below the reader's offset also needs
LEAT_KEEP_BEGUN. *leat_reader_expanded_bytes* returns the memory that a reader holds for the
expanded records of its current batch.

## Runs

A run is one frame with up to 1,024 records of a service's commands or output
(docs/internals/format.md). To append one, make it the only record of a batch, and commit that with
_ack_ | LEAT_STORED | LEAT_STORED_RUN. The result's
_record_count_ is the run's.

The output takes a run only from a user who may administer it. A service's topics refuse any other
run, and one with a malformed head, with LEAT_EPERM. Other logs refuse a run with LEAT_EACCESS.

Readers give its records one by one, also with LEAT_KEEP_ALL. If _keeps_ has LEAT_KEEP_RUNS and no
higher bit, a reader gives the whole run as one record, at the offset that it wanted.
*leat_reader_stored* then returns LEAT_READ_RUN, and *leat_reader_offset* the run's end.

## The audit log

*leat_act_for* returns _function_(_context_). The audit log's lines about the changes that it makes name
the _actor_'s uid and login. The caller's own rights still apply. *leat_audit_refusal* records that the
caller has refused the _actor_ an _action_ on _name_, _count_ times. Only the
node's user and root may use them: the requests of others end with LEAT_EPERM.

# ERRORS

LEAT_EMALFORMED
	From any reader: it could not expand a compressed batch. The next call continues behind it.

LEAT_EDISOWNED
	The log's owner epoch is _detail_. Nothing was appended.

LEAT_ECLOSED
	As a result: the node no longer knows whether the append was refused.

LEAT_EINVAL
	A stamp's size or flags are wrong, or there is no such partition.

The other errors are those of *leat_batch*(3) and *leat_consumer*(3).

# SEE ALSO

*leat_async*(3), *leat_batch*(3), *leat_fence*(3), *leat_stream*(3)
