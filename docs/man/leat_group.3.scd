leat_group(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_group - share a topic among the members of a group

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_group_join(struct leat_topic *topic, const char *name, const struct leat_group_options
        *options, uint64_t timeout_ns, struct leat_group **ret_group, char *explanation, size_t
        explanation_bytes);
void leat_group_leave(struct leat_group *group);
int leat_group_next(struct leat_group *group, struct leat_record *ret_record, uint32_t
        *partition);
int leat_group_wait(struct leat_group *group, uint64_t timeout_ns, struct leat_record
        *ret_record, uint32_t *partition);
struct leat_reader *leat_group_reader_of(const struct leat_group *group, uint32_t partition);
uint32_t leat_group_assigned(const struct leat_group *group, uint32_t *ret_share);
int leat_group_commit(struct leat_group *group, uint64_t timeout_ns);
int leat_group_commit_txn(struct leat_group *group, uint64_t timeout_ns, struct leat_result
        *result);
int leat_group_renew(struct leat_group *group, uint64_t timeout_ns);
void leat_group_rewind(struct leat_group *group);
int leat_groups(const char *socket, struct leat_group_entry *entries, size_t max, size_t
        *ret_count);
int leat_group_describe(struct leat_topic *topic, const char *name, uint64_t timeout_ns, struct
        leat_group_member *members, unsigned max, struct leat_group_partition *partitions);
int leat_group_reset(struct leat_topic *topic, const char *name, enum leat_from from, uint64_t
        value, uint64_t timeout_ns);
```

# DESCRIPTION

*leat_group_join* joins the group _name_ of a topic. It returns 1 if it created the group, which then
starts at the options' _from_ and _value_, and 0 otherwise. The lease is 100 ms to an hour, and 10 s
by default. *leat_group_leave* gives the member's partitions to the others and frees it. It does not
commit.

*leat_group_next* and *leat_group_wait* give the next record of the member's partitions. They renew
the lease. *leat_group_renew* does only that. Call one of the three at least twice in each lease.
*leat_group_reader_of*
returns a partition's reader, for *leat_reader_key*(3) and similar calls. *leat_group_assigned*
returns how many partitions the member reads, and writes how many it is to get.

*leat_group_commit* stores the offsets behind all records that the member has given.
*leat_group_commit_txn* adds them to the client's open transaction and commits that, which gives
exactly-once read-process-write. A member releases a partition only when it has committed what it
read there, and reads on until then.
After a failed commit it reads on at the stored offsets. *leat_group_rewind* does the
same; call it after aborting a transaction.

*leat_groups* lists the groups of all topics. To delete one, pass its _log_ to *leat_log_delete*(3).
*leat_group_describe* writes the members, and each partition's offset and owner. It returns the
number of members. *leat_group_reset* moves the offsets of a group that has no live member.

# ERRORS

The errors of *leat_consumer*(3), and:

LEAT_EREVOKED
	The lease ran out. The open transaction cannot commit. Forget what was read since the last
	commit. The next read joins again. If a renewal gave the error, one read gives it again, unless
	the member is rewound first.

LEAT_ENOLEADER
	The lease cannot be renewed now. Call again.

LEAT_ESESSIONS
	The group has 128 members.

LEAT_EBUSY
	From resetting: a member's lease still runs.

# SEE ALSO

*leat_consumer*(3), *leat_stream*(3), docs/develop/topics.md
