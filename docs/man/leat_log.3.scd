leat_log(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_log - create, delete, configure and list logs

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_log_create(const char *socket, const struct leat_log_entry *settings,
        uint64_t timeout_ns, uint32_t *ret_log, char *explanation, size_t explanation_bytes);
int leat_log_create_replicas(const char *socket, const struct leat_log_entry *settings,
        uint32_t replicas, uint64_t timeout_ns, uint32_t *ret_log, char *explanation,
        size_t explanation_bytes);
int leat_log_delete(const char *socket, uint32_t log, char *explanation,
        size_t explanation_bytes);
int leat_log_configure(const char *socket, uint32_t log, uint64_t retention_bytes,
        uint64_t retention_ns, char *explanation, size_t explanation_bytes);
int leat_log_allow(const char *socket, uint32_t log, const struct leat_grant *grants,
        unsigned count, char *explanation, size_t explanation_bytes);
int leat_logs(const char *socket, struct leat_log_entry *entries, size_t max, size_t *ret_count);
int leat_logs_sync(const char *socket);
int leat_log_find(const char *socket, const char *name, struct leat_log_entry *ret_entry);
int leat_log_info(struct leat_client *client, uint32_t log, struct leat_log_info *ret_info);
```

# DESCRIPTION

A log is identified by its number, which is never reused. Only a forced recovery or restored data
directories can give a lost log's number to a new log. These functions block. Only
*leat_log_info* needs a client.

*leat_log_create* creates a log on every node, or on three if the cluster has more than seven. It
returns when the log accepts appends at this node. *leat_log_create_replicas* creates one with 1, 3,
5 or 7 replicas, which are spread over racks and by load. Clients on every node can use any log.

*leat_log_delete* deletes a log with all its records. *leat_log_configure* sets its retention.
*leat_log_allow* sets who may use it besides its owner.

*leat_logs* lists the logs. *leat_log_find* finds one by name. *leat_log_info* returns a log's
settings, its leader, and the offset at which a restore or a forced recovery began its history.

*leat_logs_sync* waits until *leat_logs* shows every change that had ended on any node before the
call. Only the node's user and root may call it.

# ERRORS

LEAT_EDEADLINE, LEAT_ECLOSED
	There was no answer in time. A change may have taken effect, or may do so later. Check with
	*leat_logs*.

LEAT_ENOLOG
	There is no such log.

LEAT_EEXISTS
	A log with that name exists.

LEAT_EBUDGET
	The log would exceed a node's *memory.budget* or limit of open files, or the maximum number of
	logs.

LEAT_EQUOTA
	This user has too many logs, or they would keep more than *quotas.disk*. A log without
	_retention_bytes_ keeps everything.

LEAT_EPERM
	The log belongs to another user.

LEAT_EINVAL
	A name, size or retention is invalid, or the log is 0 or 1 and cannot be deleted. _explanation_
	has the details.

LEAT_EAGAIN
	The node is busy with other changes. Try again.

LEAT_ENONODE
	No node answers at the socket.

# SEE ALSO

*leat_cluster*(3), *leat_reader*(3), *leat_status*(3)
