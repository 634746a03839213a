leat_server(3)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat_server - run one process of a replicated service

# SYNOPSIS

*#include <leat/server.h>*

```
int leat_server_open(const struct leat_server_options *options,
        struct leat_server **ret_server);
void leat_server_close(struct leat_server *server);
int leat_server_next(struct leat_server *server, uint64_t timeout_ns,
        struct leat_input *input);
int leat_server_act(struct leat_server *server, const struct leat_action *action);
int leat_server_ask(struct leat_server *server, enum leat_ask what, uint64_t id,
        uint64_t timeout_ns);
int leat_server_feed(struct leat_server *server, const struct leat_input *input);
```

cc ... $(pkg-config --cflags --libs leat-service)

# DESCRIPTION

Every process of a service gets the same inputs in the same order. The program takes one input at a
time, changes its state, and acts. It must be deterministic, so the input's _time_ns_ is its only
clock. A server belongs to one thread at a time, except for *leat_server_ask*. It has a thread of
its own, and uses two of the node's clients.

*leat_server_open* joins the service _options->name_. Set _size_ to the size of the struct. Under
*leat service replay*, the server instead replays the history and writes nothing.
*leat_server_close* frees the server, and accepts NULL. The other options are:

_socket_
	The node's socket, as in *leat_attach*(3).

_version_
	The newest version of the logic that the program has. 0 stands for 1.

_spin_ns_
	How long to busy-wait before sleeping.

_explanation_, _explanation_bytes_
	A buffer for one line about why the open failed. It may be NULL.

_flags_
	LEAT_SERVER_NO_SNAPSHOTS if the program neither writes nor reads snapshots,
	LEAT_SERVER_QUERIES if it answers queries, and LEAT_SERVER_TEST for a test without a cluster.
	LEAT_SERVER_MARKS_SNAPSHOTS marks the program's snapshots. The LEAT_INPUT_RESTORE of a marked one
	has the _id_ 1, so a program can change its encoding without adding bytes.

## Inputs

*leat_server_next* ends the previous input. It returns 1 with the next one, or 0 after the timeout
or a signal. An error is final, and _input->data_ then explains it in one terminated line. An
input's pointers are valid until the next call, and are not aligned. Ignore inputs of unknown kinds.

The first five kinds come from the log. Only they may change the state, set timers and emit events:

LEAT_INPUT_COMMAND
	A call, or a plain record of NAME.in, with _data_ and _key_. For a plain record, _session_ and
	_user_ are 0.

LEAT_INPUT_TIMER
	The timer _id_ has reached its _deadline_ns_.

LEAT_INPUT_SESSION_OPEN
	A caller with the uid _user_ has opened _session_. _data_ is its label.

LEAT_INPUT_SESSION_CLOSE
	_session_ has ended. _code_ is LEAT_CLOSED_BY_CALLER, LEAT_CLOSED_EXPIRED,
	LEAT_CLOSED_BY_SERVICE or LEAT_CLOSED_BY_OPERATOR.

LEAT_INPUT_VERSION
	The _version_ in force has risen.

Two kinds save and load the state. _code_ is a file descriptor at offset 0, and _data_ is a
terminated path of the same file. Do not close the descriptor, and flush before the next call:

LEAT_INPUT_SNAPSHOT
	Write the state.

LEAT_INPUT_RESTORE
	Discard the state, and read it. If _code_ is -1, start with the empty state. This input precedes
	all those above, and can come again at any time.

The others concern this process alone, and must not change the state:

LEAT_INPUT_QUERY
	A caller on this node with the uid _user_ asks _data_. The state includes every command that had
	ended anywhere when it asked. LEAT_ACT_REPLY answers. LEAT_ACT_REJECT and LEAT_ACT_FAIL fail
	this query alone, and other actions are refused. It needs LEAT_SERVER_QUERIES.

LEAT_INPUT_ROLE
	_code_ is LEAT_SERVER_LOADING, LEAT_SERVER_STANDBY, LEAT_SERVER_PUBLISHER or
	LEAT_SERVER_HALTED. _data_ says why the service is halted. Two processes can be publishers for a
	while, so the role is no lock.

LEAT_INPUT_CONNECTION
	_code_ is 1 if the node is up and the commands have a leader, and otherwise 0.

LEAT_INPUT_READ
	The answer to the LEAT_ASK_READ with this _id_. Read the state now if _code_ is 0. Otherwise
	_code_ is an error.

## Actions

*leat_server_act* acts for the current input, and copies the action's key and data. It returns 1 if
the timer or the session existed, and otherwise 0.

LEAT_ACT_REPLY
	Answers with _data_, at most once for a command. Without it, a call gets an empty reply. A reply
	above LEAT_OUTPUT_BYTES, which is just under 1 MiB, reaches the caller as LEAT_ETOOBIG.

LEAT_ACT_REJECT
	Gives the caller the reason _data_ instead of a reply. It undoes nothing else.

LEAT_ACT_EMIT
	Publishes an event with _key_ and _data_. The caller of the session _id_ gets it too, unless
	that is 0.

LEAT_ACT_SCHEDULE, LEAT_ACT_CANCEL
	Sets or moves the timer _id_ to _deadline_ns_, or cancels it. A deadline that has passed fires
	with a later record.

LEAT_ACT_CLOSE
	Closes the session _id_. Its LEAT_INPUT_SESSION_CLOSE follows the current input and its reply.
	During the session's own LEAT_INPUT_SESSION_OPEN, this makes the caller's open fail.

LEAT_ACT_FAIL
	The input could not be handled, and _data_ says why. A snapshot is abandoned, and a restore
	falls back to an older state. After an input from the log, that input's output is dropped and
	the server stops with LEAT_EREJECTED.

## Decoding commands

Any caller can send any bytes. So decode and validate a command in a function that has no access to
the state, as the example does. Answer its failure with LEAT_ACT_REJECT, which affects only that
command. The reason is output, so every process must give the same text. The libraries of the other
languages give "the command is malformed" if the program names no reason.

Answer a failure that another process might not have, such as a lack of memory, with LEAT_ACT_FAIL.
A rejection would make this process differ from the others.

## Other threads

Any thread may call *leat_server_ask*, until the server is closed. LEAT_ASK_STOP makes
*leat_server_next* return LEAT_EEND, and is safe in a signal handler.

LEAT_ASK_READ starts a linearizable read. One LEAT_INPUT_READ with the same _id_ follows when the
state includes every command that was applied anywhere before the call, or else with LEAT_EDEADLINE
or LEAT_EDIFFERS. None follows once the server has stopped.

## Tests

With LEAT_SERVER_TEST there is no cluster. Every input comes twice, for two instances of the state,
which _input->instance_ numbers 0 and 1. Instance 1 is snapshotted and restored after each record,
unless LEAT_SERVER_NO_SNAPSHOTS is set. If their outputs differ, the server stops with
LEAT_EDIFFERS. What the service publishes comes back as LEAT_INPUT_REPLY and LEAT_INPUT_EVENT.

*leat_server_feed* moves the clock to _input->time_ns_, stopping at each timer's deadline. It then
appends a record that gives this input. LEAT_INPUT_TIMER only moves the clock, and a time of 0
leaves it. The test chooses session numbers above 0. Call *leat_server_next* until it returns 0,
before the first feed and after each.

A fed query leaves the clock, and goes only to instance 0. Its answer is a LEAT_INPUT_REPLY with the
session 0. If it changes that instance's state, the server stops with LEAT_EDIFFERS.

## Runs

A binding for which a call into C is costly opens the server with a
_struct leat_server_run_options_. One input then stands for up to 1,024 commands or queries, and
replies and events go into a buffer. With a _struct leat_server_mixed_options_, those commands
can be of different sessions. leat/server.h has the rules.

# ERRORS

*leat_server_open* has the errors of *leat_attach*(3), and these:

LEAT_ENOTFOUND
	There is no such service.

LEAT_EACCESS
	The user may not administer the service.

LEAT_EAGAIN
	The service is being restored.

LEAT_EINVAL
	An option is not valid.

*leat_server_next* has the errors that end a client, and these:

LEAT_EEND
	A regular end.

LEAT_EREJECTED
	The program has used LEAT_ACT_FAIL for an input from the log.

LEAT_EVERSION
	The program lacks the version in force.

LEAT_EDIFFERS
	This process alone gives other output.

LEAT_ETRIMMED
	No snapshot loads.

LEAT_ENOLOG
	The service was removed.

*leat_server_act*, *leat_server_ask* and *leat_server_feed* have these:

LEAT_EINVAL
	The input does not allow the action, a test or a replay asks for a read, or a fed time or
	version falls.

LEAT_ETOOBIG
	An action or a fed query is too large.

LEAT_ENOMEM
	There is no memory. In an action, this also stops the server.

LEAT_EAGAIN
	4,096 reads wait already.

LEAT_ENOSESSION, LEAT_EEXISTS
	A fed input names a session that is not open, or opens one that is.

LEAT_EVERSION
	A query is fed without LEAT_SERVER_QUERIES.

# EXAMPLE

This service adds up amounts of four bytes, and replies with the total:

```
/* Returns the reason for a rejection, or NULL. */
static const char *decode(const struct leat_input *input, uint32_t *ret_amount)
{
	const uint8_t *bytes = input->data;
	if (input->length != 4)
		return "expected four bytes";
	*ret_amount = (uint32_t)bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3];
	return NULL;
}

struct leat_server_options options = {
	.size = sizeof(options), .name = "sum", .flags = LEAT_SERVER_NO_SNAPSHOTS};
struct leat_server *server;
struct leat_input input;
uint64_t total = 0;
uint32_t amount;
if (leat_server_open(&options, &server) != LEAT_OK)
	return 1;
while (leat_server_next(server, UINT64_MAX, &input) >= 0) {
	if (input.kind == LEAT_INPUT_RESTORE)
		total = 0;
	if (input.kind != LEAT_INPUT_COMMAND)
		continue;
	const char *reason = decode(&input, &amount);
	if (reason) {
		leat_server_act(server, &(struct leat_action){
			.kind = LEAT_ACT_REJECT, .data = reason, .length = strlen(reason)});
		continue;
	}
	total += amount;
	leat_server_act(server, &(struct leat_action){
		.kind = LEAT_ACT_REPLY, .data = &total, .length = sizeof(total)});
}
leat_server_close(server);
```

# SEE ALSO

*leat_caller*(3), *leat_output*(3), *leat*(1), docs/develop/services.md
