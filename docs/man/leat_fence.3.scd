leat_fence(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_fence - exclude older writers from a log

# SYNOPSIS

*#include <leat/leat.h>*

```
int leat_fence(struct leat_client *client, uint32_t log, uint32_t epoch, uint64_t timeout_ns,
        struct leat_result *result);
int leat_writer_epoch(struct leat_client *client, uint32_t log, uint32_t epoch);
int leat_fence64(struct leat_client *client, uint32_t log, uint64_t epoch, uint64_t timeout_ns,
        struct leat_result *result);
int leat_writer_epoch64(struct leat_client *client, uint32_t log, uint64_t epoch);
```

# DESCRIPTION

After *leat_fence*, the log refuses appends with a writer epoch below _epoch_. They fail with
LEAT_EFENCEDOUT, and _detail_ is the log's epoch. This client's appends carry _epoch_ from then on.

*leat_writer_epoch* sets the epoch that this client's appends carry, without setting a fence. Use it
when the current writer reconnects.

*leat_fence64* and *leat_writer_epoch64* take 64-bit epochs, such as the tokens of *leat-kv*(8). A
log has one epoch for both pairs of functions. For an epoch of 2^32 or more:

- The local node and the log's leader must support it. An older local node disconnects the client
  with LEAT_EPROTO. An older leader ignores the append, which ends with LEAT_EDEADLINE.
- A client must attach again before its 2^44th append to the log.
- *leat_log_info* reports the client's epoch as UINT32_MAX.

# ERRORS

LEAT_EFENCEDOUT
	The log's epoch, _detail_, is not below _epoch_.

LEAT_EINVAL
	_epoch_ is 0.

LEAT_EPERM
	The log belongs to another user, and the caller is neither the node's user nor root. Log 1
	belongs to those two.

The other errors are those of *leat_append*(3). *leat_outcome* tells whether the fence may be set.

# SEE ALSO

*leat_append*(3)
