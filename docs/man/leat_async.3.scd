leat_async(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_async - use a client without blocking

# SYNOPSIS

*#include <leat/async.h>*

```
int leat_nonblocking(struct leat_client *client);
void leat_wake(struct leat_client *client);
int leat_fence_start(struct leat_client *client, uint32_t log, uint64_t epoch, uint64_t
        timeout_ns, uint64_t user, uint64_t *ret_sequence);
int leat_call_poll(struct leat_call *call, struct leat_answer *answer);
int leat_call_wait(struct leat_call *call, struct leat_answer *answer);
void leat_call_close(struct leat_call *call);
int leat_call_start(struct leat_client *client, int (*function)(void *context), void *context,
        uint64_t timeout_ns, struct leat_call **ret_call);
int leat_log_end_start(struct leat_client *client, uint32_t log, enum leat_ack level, uint64_t
        timeout_ns, struct leat_call **ret_call);
int leat_topic_open_start(struct leat_client *client, const char *name, uint64_t timeout_ns,
        struct leat_call **ret_call);
int leat_topic_refresh_start(struct leat_topic *topic, uint64_t timeout_ns, struct leat_call
        **ret_call);
```

# DESCRIPTION

*leat_nonblocking* makes a client non-blocking for good, and returns its descriptor. The client then
does all its work in *leat_poll*, and starts no thread. Its loop is:

. Call *leat_poll* until it returns 0.
. Repeat whatever gave LEAT_EAGAIN or LEAT_EPENDING, and poll the calls.
. Unless that started an append, wait until the descriptor is readable.

Only *leat_poll* and *leat_wait* consume a wake-up. *libleat*(3) has a table of what each function
does in this mode. *leat_wake* makes the descriptor readable, for another thread that sleeps on it.

*leat_fence_start* starts a fence. *leat_poll* gives its result.

# CALLS

A call is work that ends by its timeout, and that *leat_poll* drives. Calls are not ordered with each
other or with appends. A client has at most 4,096 open calls.

*leat_call_poll* returns 1 and writes the answer once the call has ended, and 0 before. Set the
answer's _size_ first. Its _outcome_ says whether the change is made, not made or unknown.
*leat_call_wait* waits for the answer. *leat_call_close* frees a call, and stops it if it has not
ended. *leat_detach* closes the remaining calls, and the topics and feeds that calls have opened.

*leat_call_start* runs a function of the application as a call. The function may use all of libleat,
so every administrative function can have a timeout and run beside an event loop. Where libleat would
wait, the call is suspended. After the timeout every such function gives an error at once, and the
function must return. It runs on a stack of 512 KiB, and has a transaction of its own.

*leat_log_end_start* asks for a log's next offset, as *leat_tail* does. *leat_topic_open_start* opens
a topic. *leat_topic_refresh_start* looks for added partitions.

# EXAMPLE

```
static int trim(void *position)
{
	return leat_trim(NULL, LEAT_DEFAULT_LOG, *(uint64_t *)position, NULL, 0);
}

leat_call_start(client, trim, &position, 500000000, &call);
```

# ERRORS

LEAT_EAGAIN
	Of a start: too many calls are open. In an answer: the time ran out, and nothing has changed.

LEAT_EPENDING
	The library is asking the node. Call again after *leat_poll*.

LEAT_EBLOCKS
	The function's job is to wait. Use its start form, or call it inside a call.

LEAT_EINVAL
	Calls need a non-blocking client.

# SEE ALSO

*leat_admin*(3), *leat_bulk*(3), *leat_poll_fd*(3)
