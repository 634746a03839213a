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
```

# DESCRIPTION

After *leat_fence*, the log refuses appends with a writer epoch below _epoch_. They fail with
LEAT_EFENCEDOUT, and _detail_ is the log's epoch. This client's appends carry _epoch_ from then on.

*leat_writer_epoch* sets the epoch that this client's appends carry, without setting a fence. Use it
when the current writer reconnects.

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
