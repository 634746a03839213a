leat_caller(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_caller - call and query a replicated service

# SYNOPSIS

*#include <leat/caller.h>*

```
int leat_caller_open(const struct leat_caller_options *options,
        struct leat_caller **ret_caller, uint64_t *ret_session);
unsigned leat_caller_close(struct leat_caller *caller);
int64_t leat_caller_offer(struct leat_caller *caller, const void *data, size_t length);
int leat_caller_claim(struct leat_caller *caller, size_t length, void **ret_bytes);
int leat_caller_poll(struct leat_caller *caller, struct leat_reply *replies,
        unsigned max, uint64_t timeout_ns);
int leat_caller_call(struct leat_caller *caller, const void *data, size_t length,
        struct leat_reply *reply);
int64_t leat_caller_submit(struct leat_caller *caller,
        const struct leat_request *request, struct leat_reply *reply);
int leat_caller_fd(struct leat_caller *caller);
int64_t leat_caller_add(struct leat_caller *caller,
        const struct leat_session_options *options, struct leat_reply *reply);
int leat_caller_poll_sessions(struct leat_caller *caller,
        struct leat_session_reply *replies, unsigned max, uint64_t timeout_ns);
```

cc ... $(pkg-config --cflags --libs leat-service)

# DESCRIPTION

A caller has one session with a service, or many. A session's calls are numbered from 1. Each is
applied at most once, in that order, and ends with one reply, in that order. A caller uses one of the
node's clients, and has a thread that keeps its sessions alive. Any thread may offer. One thread at a
time may poll or wait for a reply.

*leat_caller_open* opens a session with the service _options->name_, and waits until the service
has seen it. Set _size_ to the size of the struct. _ret_session_ may be NULL. The other options are:

_socket_
	The node's socket, as in *leat_attach*(3).

_label_
	Up to 255 bytes for the service. It may be NULL.

_timeout_ns_
	The timeout of the open and of each call. 0 stands for 30 s.

_session_timeout_ns_
	The silence after which the session expires, from 1 s to 1 h. 0 stands for 10 s.
	$LEAT_SESSION_TIMEOUT_SECONDS, from 1 to 3600, raises the timeout of every session to at least
	that. It is for a program that stands at a debugger's breakpoint.

_in_flight_max_
	The most calls whose reply was not taken, up to 32,768. 0 stands for 4,096.

_spin_ns_
	How long to busy-wait before sleeping.

_explanation_, _explanation_bytes_
	A buffer for one line about why the open failed. It may be NULL.

_flags_ can have these, and LEAT_CALLER_TLS for gateways:

LEAT_CALLER_EVENTS
	A poll also gives the session's events, and changes of the connection.

LEAT_CALLER_DIRECT
	Replies come through shared memory from a process on the caller's node, and are not logged.
	While there is no such process, they come through the log.

LEAT_CALLER_QUERIES_ONLY
	The caller opens no session, appends nothing, and uses none of the node's clients. Calls and
	claims give LEAT_EINVAL.

LEAT_CALLER_SESSIONS
	The caller begins without a session. See "Many sessions".

*leat_caller_close* closes the sessions, and waits up to 2 s until that is in the log. It returns how
many calls had no reply taken. Their outcome is unknown. No other thread may use the caller
meanwhile. It accepts NULL.

## Calls

*leat_caller_call* makes one call, waits for its reply, and returns _reply->error_. If
_reply->number_ is 0, nothing was sent. The replies of other calls stay to be taken.

*leat_caller_offer* starts a call without waiting, and returns its number. After an error nothing
was sent. A lone call leaves at once. Those behind it in a burst may leave together, when a poll looks
for new replies or within 1 ms.

*leat_caller_claim* gives room for a command in shared memory, which saves a copy. Fill it, and pass
the same pointer and length to *leat_caller_offer*, which ends the claim even if it fails. Until
then, other claims and offers give LEAT_EAGAIN, and the session is not kept alive. With
LEAT_CALLER_DIRECT, the room is private memory and the session stays alive. A NULL _ret_bytes_
abandons the claim.

*leat_caller_poll* takes up to _max_ replies, waits up to the timeout for the first, and returns how
many it took. A signal can end the wait early. A reply's pointers are valid until the next poll or
call, and are not aligned. Its _kind_ is one of these:

LEAT_REPLY_CALL, LEAT_REPLY_QUERY
	The call or the query _number_ has ended with _error_ and _data_.

LEAT_REPLY_EVENT
	The service has emitted _key_ and _data_ for this session.

LEAT_REPLY_CONNECTION
	_error_ is LEAT_ENONODE or LEAT_ENOLEADER, or 0 when both are back.

*leat_caller_submit* is *leat_caller_call* with options, or *leat_caller_offer* if _reply_ is NULL,
and returns as they do. Set _request->size_. A call whose log time, since 1970, is later than
_request->deadline_ns_ is rejected and not applied. 0 stands for no deadline.

## Event loops

*leat_caller_fd* returns a descriptor for *poll*(2) or *epoll*(7), which the caller owns. When it is
readable, poll the caller without a timeout until that returns 0. Do so once before the first wait
too. It can be readable without a reply, for example for the output of other callers.

A request with the flag LEAT_REQUEST_WAKE, and no data or _reply_, ends the wait of the present poll,
or else of the next one. So a thread can poll with a long timeout, and still be stopped.

## Many sessions

A caller with LEAT_CALLER_SESSIONS takes up to 4,096 sessions. They share its client or connection,
its thread and its descriptor. Its options hold for each session, but _label_ is ignored. With
LEAT_CALLER_DIRECT, they share one ring of memory, and a session's first replies may still be logged.
*leat_caller_offer*, *leat_caller_claim*, *leat_caller_call* and *leat_caller_poll* give
LEAT_EINVAL. A remote one connects at its first session, and needs a gateway of release 0.6.

*leat_caller_add* adds a session, and returns its _handle_, which is above 0 and is never used again.
Set _options->size_. The other options may be 0:

_label_, _session_timeout_ns_
	As for a caller. Without a timeout, the session has the caller's.

_user_, _password_
	The session's own login, for a remote caller. Without one, it has the caller's.

_context_
	Any value of the program's, such as an index. Each of the session's replies has it.

With a _reply_, it waits until the session is open, and _reply->number_ is the session's id. After an
error, _reply->data_ says why. Without one, it returns at once, and a poll gives the outcome. An open
times out when the caller has opened no session for _timeout_ns_, so many logins can take turns at a
gateway's password check.

To make a call, fill a _struct leat_session_request_ with the handle, set _base.size_ to its size,
and pass _base_ to *leat_caller_submit*. It gives LEAT_EAGAIN until the session is open. A query takes
only its login from the handle, which may be 0. These flags take no data and no _reply_:

LEAT_REQUEST_CLOSE
	Closes the session behind its calls, whose replies still come. Or it cancels the opening.

LEAT_REQUEST_PAUSE, LEAT_REQUEST_CONTINUE
	For a session whose consumer is slow. After about 256 KiB more, its replies and events wait in
	the log. It stays alive, its calls do not time out, and the other sessions go on.

*leat_caller_poll_sessions* is *leat_caller_poll* for all sessions. Each reply has its session's
_handle_ and _context_, which are 0 for a query or a change of the connection. There are two more
kinds:

LEAT_REPLY_OPENED
	The session is open, and _number_ is its id. Events that the service has emitted at the opening
	can precede this.

LEAT_REPLY_CLOSED
	The last reply of a session, also of one that never opened. All its calls have ended before.
	_error_ is 0 after LEAT_REQUEST_CLOSE. Otherwise _data_ says why it has ended, and _error_ is
	LEAT_ENOSESSION, an error of the open, or the one that has failed an append, such as LEAT_ENOSPACE.

The poll returns LEAT_ENOSESSION only if the caller itself has failed, as a local one does when its
service is removed. A remote caller then only loses its sessions.

## Queries

With the flag LEAT_REQUEST_QUERY, *leat_caller_submit* reads the state of a process on the caller's
node, and appends nothing. The answer includes every call that had ended anywhere before. A query
may always be repeated.

Queries are numbered from 1, apart from calls, and have an _in_flight_max_ of their own. Each ends
with one LEAT_REPLY_QUERY, in their order. One that has to connect to the process waits for that,
even without _reply_.

## Callers on other hosts

A host without a node reaches a service through *leat-grpc*(8). Fill a
_struct leat_caller_remote_options_, set _base.size_ to its size, and pass _base_ to the open:

_gateways_
	"HOST:PORT,HOST:PORT". The caller tries them in this order, and takes its session to the next
	when one fails. Each call is still applied at most once. With NULL, the caller is a local one.

_user_, _password_
	The login. With a NULL user there is none.

_ca_file_
	A PEM file whose certificates verify the gateways. It implies LEAT_CALLER_TLS, which otherwise
	uses the system's certificates.

Without that flag, the caller uses TLS for every gateway beyond loopback. A gateway that is given as
"http://HOST:PORT" gets the password and the calls in the clear.

Such a caller ignores _socket_ and LEAT_CALLER_DIRECT, and a claim is private memory. A command has
at most LEAT_OUTPUT_BYTES. With LEAT_CALLER_QUERIES_ONLY, the first query connects, and gets the
errors of the open.

# ERRORS

*leat_caller_open* has the errors of *leat_attach*(3), and these:

LEAT_ENOTFOUND, LEAT_EACCESS
	There is no such service, or the user may not call it.

LEAT_EDEADLINE
	No process of the service answers.

LEAT_ESESSIONS
	There are too many sessions.

LEAT_EREJECTED
	An operator has skipped the opening of the session.

LEAT_EINVAL
	An option is not valid.

LEAT_ENONODE, LEAT_EPERM, LEAT_EPROTO, LEAT_EQUOTA, LEAT_EVERSION
	Through gateways: none answers, the login or a gateway's certificate is wrong, the answer is not
	understood, or a quota is reached. For *leat_caller_add*, LEAT_EVERSION
	means that every gateway is too old.

After these errors of an offer, a claim or a call, nothing was sent:

LEAT_EAGAIN
	There is no room. Poll, and try again.

LEAT_ETOOBIG
	The command is too large.

LEAT_ENOSESSION
	The session has ended. A poll returns this once all replies are taken, and the data of
	_replies[0]_ then says why.

LEAT_EVERSION
	The call has a deadline, and no process has raised a stored service of format 1 yet.

LEAT_EINVAL
	An argument is not valid, such as a deadline for a claim or a query.

LEAT_ENOMEM, LEAT_EFORK
	There is no memory, or the caller belongs to the parent process.

A call that was sent ends with 0 if it was applied, or with one of these:

LEAT_ETOOBIG
	It was applied, but the reply was too large to publish.

LEAT_EREJECTED
	The service rejected it, an operator skipped it, or it missed its deadline. The data is the
	reason.

LEAT_EDEADLINE
	No reply came in time, so the outcome is unknown. The session goes on.

LEAT_ENOSESSION
	The session has ended, so the outcome is unknown. The data says why. Open a new one.

A query ends with 0 if it was answered, or with one of these:

LEAT_EREJECTED
	The handler rejected it or failed. The data is the reason.

LEAT_ETOOBIG
	The answer was too large.

LEAT_EVERSION
	The program has no query handler.

LEAT_ENOPROCESS
	No process serves on this node now, or it has died while it had the query. The query may be the
	cause, so limit the attempts to repeat it.

LEAT_EDEADLINE, LEAT_ENOLEADER, LEAT_ENONODE, LEAT_ENOLOG, LEAT_EACCESS, LEAT_ENOSESSION
	The data says why.

# EXAMPLE

```
struct leat_caller_options options = {.size = sizeof(options), .name = "count"};
struct leat_caller *caller;
struct leat_reply reply;
if (leat_caller_open(&options, &caller, NULL) != LEAT_OK)
	return 1;
if (leat_caller_call(caller, "hello", 5, &reply) == LEAT_OK)
	fwrite(reply.data, 1, reply.length, stdout);
leat_caller_close(caller);
```

# SEE ALSO

*leat_server*(3), *leat_output*(3), *leat-grpc*(8), docs/develop/services.md
