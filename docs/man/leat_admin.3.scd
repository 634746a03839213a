leat_admin(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_admin - administer logs and topics by name, with timeouts

# SYNOPSIS

*#include <leat/admin.h>*

```
const char *leat_version(void);
int leat_default_socket(char *ret_path, size_t path_bytes);
int leat_topic_describe_within(const char *socket, const char *name, uint64_t timeout_ns,
        struct leat_topic_info *info, uint32_t *logs, size_t max);
void leat_free(void *memory);
int leat_placements(const char *socket, struct leat_placement *placements, size_t max, size_t
        *ret_count);
int leat_logs_version(const char *socket, uint64_t *ret_catalogue, uint64_t *ret_leaders);
int leat_logs_grants(const char *socket, struct leat_log_grants *logs, size_t max, size_t
        *ret_count);
int leat_admin_start(struct leat_client *client, enum leat_admin_operation operation, const struct
        leat_resource *resource, uint64_t timeout_ns, struct leat_call **ret_call);
```

# DESCRIPTION

*leat_admin_start* starts a call (*leat_async*(3)) that opens, lists, creates or deletes logs or
topics, sets their retention, grows a topic, or lists placements. In _resource_, set _size_ and
_name_. A field that is 0 takes its default. The answer's items are *struct leat_resource*, or *struct
leat_placement*.

The operations are LEAT_ADMIN_LOG_OPEN, LEAT_ADMIN_LOG_LIST, LEAT_ADMIN_LOG_CREATE,
LEAT_ADMIN_LOG_DELETE, LEAT_ADMIN_LOG_RETAIN, LEAT_ADMIN_TOPIC_LIST, LEAT_ADMIN_TOPIC_CREATE,
LEAT_ADMIN_TOPIC_DELETE, LEAT_ADMIN_TOPIC_RETAIN, LEAT_ADMIN_TOPIC_GROW and LEAT_ADMIN_PLACEMENTS.

*leat_placements* writes the replicas and the leader of up to _max_ logs. Set the _size_ of the first
element.

*leat_logs_version* tells a program whether its copy of the catalogue is out of date. Ask first, and
then read. _ret_catalogue_ changes with the settings, grants or replicas of any log or topic.
_ret_leaders_ may be NULL. It changes with any log's leader or lagging replicas, and with the nodes
that are up. Only equality has a meaning. A version of 0 means that the node is too old to tell.

*leat_logs_grants* writes up to _max_ of the logs that have grants, in order of id. A log has at most
LEAT_ALLOW_GRANTS, of which *struct leat_log_entry* shows the first four.

*leat_is_restoring* says whether a log with a given _retention_ns_ is being restored.

*leat_topic_describe_within* is *leat_topic_describe*(3) with a timeout.

*leat_default_socket* gives the path that a NULL socket stands for now; see *leat_attach*(3). It fails
with LEAT_EINVAL if the path does not fit.

*leat_version* returns the library's release. *leat_free* frees what the library has allocated for the
caller, such as the text of *leat_status*.

# ERRORS

LEAT_ENOLOG, LEAT_ENOTFOUND
	No log, or no topic, has that name.

LEAT_EDEADLINE, LEAT_ECLOSED
	There was no answer. The change may have been made.

LEAT_EINVAL
	A size or a setting is wrong. The answer's explanation names the field, between backquotes.

*leat_log*(3) and *leat_topic*(3) have the other errors.

# SEE ALSO

*leat_async*(3), *leat_cluster*(3)
