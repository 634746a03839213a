leat_service(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_service - replay single logs into state machines

# SYNOPSIS

*#include <leat/service.h>*

```
int leat_host_open(const char *socket, struct leat_host **ret_host);
void leat_host_close(struct leat_host *host);
int leat_host_step(struct leat_host *host);
int leat_host_fd(const struct leat_host *host);
bool leat_host_is_due(const struct leat_host *host);
bool leat_host_is_idle(const struct leat_host *host);
int leat_service_open(struct leat_host *host,
        const struct leat_service_options *options, struct leat_service **ret_service);
int leat_service_prepare(struct leat_host *host, uint32_t log);
void leat_service_cancel(struct leat_service *service);
void leat_service_close(struct leat_service *service);
int leat_service_append(struct leat_service *service, const void *data, size_t length,
        void *user);
int leat_service_read(struct leat_service *service, void (*done)(void *user, int error),
        void *user);
void leat_service_mark(const struct leat_service *service,
        struct leat_service_mark *ret_mark);
void leat_service_pause(struct leat_service *service, bool paused);
void leat_service_snapshot(struct leat_service *service);
void leat_service_info(const struct leat_service *service,
        struct leat_service_info *ret_info);
```

cc ... $(pkg-config --cflags --libs leat-service)

# DESCRIPTION

These functions are for a program that answers its own clients, with many state machines in one
event loop. Most programs want *leat_server*(3) instead.

A _host_ is one connection to the local node. It serves any number of _services_, each of which is
one log and its state machine. Every process that opens the same log sees the same commands in the
same order. A host and its services belong to one thread.

## The host

*leat_host_open* connects to the node at _socket_, as *leat_attach*(3) does. The host survives
restarts of the node. *leat_host_close* closes the remaining services too, and accepts NULL.

*leat_host_step* does a bounded amount of work, and runs the callbacks. It returns the milliseconds
after which to call it again. Also call it when the descriptor from *leat_host_fd* is readable. A
callback may call any function of this page except *leat_host_step* and *leat_host_close*.

*leat_host_is_due* is true if an open, an append or a read since the last step needs another one.
Check it before sleeping. *leat_host_is_idle* is true if no append or read has been waiting lately.
The program may then ignore the descriptor, and so apply the commands of other processes in batches.

## Opening and closing a service

*leat_service_open* starts to replay _options->log_, and then protects it from retention. It waits
up to 10 s if the node is still creating its replica. The other options are:

_machine_, _context_
	The callbacks, and their first argument.

_resume_
	The mark of the state at hand, or NULL if the state is empty.

_timeout_ns_
	The timeout of an append or a read. 0 stands for 10 s.

_append_timeout_ns_
	Another timeout for appends. 0 stands for _timeout_ns_.

_snapshot_bytes_
	The least growth of the log between two snapshots. 0 stands for 64 MiB.

*leat_service_prepare* does the open's waiting in the host's steps. Repeat it while it gives
LEAT_EPENDING. Right after it has returned 0, the open does not wait.

*leat_service_close* calls _snapshot_end_ if a view is open, and no callback afterwards. It accepts
NULL. A program that frees memory in its callbacks first calls *leat_service_cancel*. That stops the
service, and ends its appends and reads at once, with LEAT_ECLOSED or as unknown. It does not call
_stopped_.

## Appends and reads

*leat_service_append* copies a command and appends it durably. Exactly one of _apply_ and _failed_
then gets _user_. A service's commands are applied in the order of these calls, but one may fail and
a later one succeed.

*leat_service_read* is a barrier for linearizable reads. It calls _done_ with 0 when the state
includes every command that any process had applied before the call. Otherwise _done_ gets
LEAT_EDEADLINE, or the error that stopped the service. Barriers end in the order of their calls.

## The state

*leat_service_mark* gives the mark of the present state. Store it as plain bytes with a state that
is cached on a local disk. Inside _apply_, it includes the command that is being applied.

*leat_service_pause* pauses or resumes a service. A paused one applies and restores nothing. Its
appends and reads keep their timeouts.

*leat_service_snapshot* makes the service take a snapshot and trim the log soon, whatever its size.

*leat_service_info* gives the next offset to apply, the size of the largest command, counters, the
log's _history_ id as in *leat_log_info*, and _is_ready_, which says whether the service has
caught up since it was opened or restored.

# CALLBACKS

Those that return int return 0 or a negative error. An error from _apply_ or from a restore callback
stops the service. An error from a snapshot callback abandons that snapshot.

_apply_
	Applies a durable command, and must be deterministic. The command's data is valid during the
	callback, and is not aligned. Its _user_ is NULL unless this service appended it.

_failed_
	An append has ended without reaching _apply_. After LEAT_EDEADLINE, the command may still be
	applied, with _user_ NULL. After any other error, it never will be.

_state_bytes_
	Returns the approximate size of a snapshot. If it is NULL, this process takes no snapshots.

_snapshot_begin_, _snapshot_read_, _snapshot_end_
	Freeze a view of the state, give its next bytes, and release it. A length of 0 is the end.
	Commands are applied while the view is read.

_restore_begin_, _restore_write_, _restore_end_
	Discard the state, take the bytes of each _snapshot_read_, and learn that the snapshot is
	complete and its hash correct. Without a write, the state is the empty one. A restore can begin
	at any time outside a snapshot, also in the middle of another restore.

_stopped_
	The service has failed for good, and its appends and reads have ended. Close it.

# ERRORS

*leat_host_open* has the errors of *leat_attach*(3). Opening a service has those of
*leat_log_info*(3). An append or a read on a stopped service returns the error that stopped it.

LEAT_EEXISTS
	The host has the log open already.

LEAT_EAGAIN
	In an open, *leat restore* has not finished the log. In an append, 64 MiB are queued.

LEAT_ERETENTION
	The log has an age limit. A service also stops with this error, before its first append, if a
	log with a size limit cannot be protected.

LEAT_ETOOBIG
	The command is larger than the log's largest entry minus 32 bytes.

LEAT_ENOMEM
	There is no memory for the append or the read.

LEAT_ENOLOG
	The log was deleted, which stops the service.

# SEE ALSO

*leat_server*(3), docs/reference/single-log-services.md
