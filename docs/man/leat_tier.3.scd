leat_tier(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_local_bytes_set, leat_local_bytes, leat_tier_open, leat_tier_close, leat_tier_upload,
leat_tier_supply, leat_tier_sweep - keep old segments in an object store

# SYNOPSIS

```
#include <leat/tier.h>

int leat_local_bytes_set(const char *socket, uint32_t log,
        const char *topic, uint64_t local_bytes,
        char *explanation, size_t explanation_bytes);
int leat_local_bytes(const char *socket, uint32_t log,
        uint64_t *ret_local_bytes);

int leat_tier_open(const char *socket, const struct leat_store *store,
        struct leat_tier **ret_tier);
void leat_tier_close(struct leat_tier *tier);
int leat_tier_upload(struct leat_tier *tier, uint32_t share,
        uint32_t shares, struct leat_tier_report *report);
int leat_tier_supply(struct leat_tier *tier, uint64_t timeout_ns,
        struct leat_tier_report *report);
int leat_tier_sweep(struct leat_tier *tier, uint64_t delay_ns,
        struct leat_tier_report *report);
```

# DESCRIPTION

*leat_local_bytes_set*() sets how much of _log_ stays on the nodes, or of each partition of _topic_
if that is not NULL. 0 ends the uploads. *leat_local_bytes*() returns the setting. Readers of a
tiered log need no other calls than those of any log.

The other functions are those of *leat-keeper*(8), for a program that brings its own store. They
block, and need the node's user or root. Each thread gets its own _tier_ from *leat_tier_open*(), and
frees it with *leat_tier_close*(). In between it calls one of these in a loop:

*leat_tier_upload*()
	Stores the next segment of each tiered log that the node leads, and whose id is _share_ modulo
	_shares_.

*leat_tier_supply*()
	Waits until a reader needs a stored segment, and gives it to the node.

*leat_tier_sweep*()
	Deletes the objects that a sweep found trimmed or deleted _delay_ns_ ago, and counts lost ones.

# ERRORS

*LEAT_EINVAL*
	The size is below two segments, or the topic is compacted.

*LEAT_EIO*
	The store has failed. Call again.

*LEAT_EDEADLINE*
	No reader needed a segment.

# SEE ALSO

*leat-keeper*(8), *leat_log*(3), docs/operate/tiering.md
