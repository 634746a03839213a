leat_restore(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_restore - append records with their original offsets and timestamps

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_restore_origin(struct leat_client *client, uint32_t log, uint64_t offset,
        uint64_t timeout_ns, struct leat_result *result);
```

# DESCRIPTION

*leat restore* is built on these functions. They are for the node's user and root.

*leat_restore_origin* makes _offset_ the next offset of a log that never had a record. Readers get
LEAT_ETRIMMED for lower offsets.

*leat_restore_append_stored*, of *leat_message*(3), starts a durable append, like *leat_append_start*.
It uses _data_, _length_,
_offset_ and _time_ns_ of the record. The result's _user_ is the offset. Log time never goes back, so
a timestamp below the log's newest is raised to that.

A log whose _retention_ns_ is LEAT_RETENTION_RESTORING is being restored. Its leader delays all
ordinary appends and transactions until the log has another retention.

# ERRORS

LEAT_EACCESS
	The caller is neither the node's user nor root.

LEAT_ECONDITION
	The log's next offset, _detail_, is not the record's, or not 0 for *leat_restore_origin*. Only the
	low 32 bits of a record's offset are compared.

LEAT_EFENCEDOUT
	The log has a fence, and its retention is not LEAT_RETENTION_RESTORING.

LEAT_EINVAL
	_offset_ is 2^63 or more.

The other errors are those of *leat_append*(3) and *leat_log*(3).

# SEE ALSO

*leat*(1), *leat_append*(3), *leat_reader*(3)
