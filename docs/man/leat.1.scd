leat(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat - append to and read from Leat's logs, look at a node, operate it

# SYNOPSIS

*leat* _COMMAND_ [_OPTION_...]

# DESCRIPTION

Leat is a replicated log. *leat* talks to the node on this host, *leatd*(8), through its control
socket and shared memory. _LOG_ is a log's name or its number; without one it is log 1, *default*, for
*append*, *tail* and *session*. *leat* _COMMAND_ *--help* has each command's options with examples.

# COMMANDS

*append* [_FILE_]
	Appends records: lines, length-prefixed (*--length-prefix*) or pieces (*--raw*). *--batch* [_N_]
	makes batches that are all or nothing, *--if-offset* _N_ appends only at that offset,
	*--writer-epoch* _N_ as a writer of that epoch, *--ack* *durable* or *replicated* says when a
	record counts as appended. Replicated records that were acknowledged and lost with the memory of a
	majority are counted as such.

*tail*
	Prints records, from *--from* *start*, *end*, an offset, or *time:*_WHEN_ (a date, or *-10min*);
	*--follow* waits for more, *--level* says what counts as committed. *--lines* ends each record with a newline,
	*--length-prefix* begins it with its length. A node that goes away meanwhile is waited for.

*tail-position* _LOG_
	Where the log ends, linearizable.

*fence* _LOG_ _EPOCH_
	Shuts writers of a lower epoch out.

*log create* _NAME_, *log ls*, *log info* _LOG_, *log configure* _LOG_, *log trim* _LOG_, *log rm* _LOG_
	The cluster's logs. Sizes and times are written as in *leat.yaml*(5): 16MiB, 10min.

*log allow* _LOG_ _GRANT_...
	Who may use a log beside its owner, the nodes' user and root: *user:ann:append*, *group:ops:read+trim*,
	*everyone:read*, or *nobody*.

*status* [*--watch* [_SECONDS_]]
	Leaders, terms, ends in memory and on disk, commits, followers' lag, health of disk and network.

*session ls*, *counters*
	Who appends to a log; every counter and drop reason.

*session close* [_LOG_] _SESSION_
	Closes a session, given by its number or its client. A client that still runs gets
	LEAT_ENOSESSION.

*transfer* _LOG_, *amnesia accept* _LOG_, *damage accept* _LOG_
	Hands leadership over; lets a log go on after a majority lost its memory; lets a damaged replica
	vote and lead again.

*format*, *inspect* _DIR_, *verify* [*--log* _LOG_] [*--digest*] _DIR_...
	Makes, shows and checks the data directory of a node that does not run. *verify* checks every log.

*replica export* _LOG_ _DIR_ [*--from* _OFFSET_] [*--length-prefix*]
	Prints the records of _LOG_ from the data directory of a stopped node.

*replica rebuild* _LOG_ _DIR_
	Marks a diverged replica on a stopped node. The next start moves its files aside and copies the
	log from its leader.

# OPTIONS

*--socket* _PATH_, *--config* _FILE_
	The node: its socket, or the configuration that names it. May also stand before the command.

*--json*
	Output for programs: one object a line. A failure's has _error_ and _text_.

*--help*, *--version*

# ENVIRONMENT

*LEAT_SOCKET*
	The node's socket, unless an option names one.

# EXIT STATUS

0 done; 1 failed, certainly not done; 2 wrong usage, name, size or configuration; 3 the node cannot be reached;
4 the outcome is unknown; 5 damage, or replicas differ; 130 interrupted.

# EXAMPLES

```
printf 'hello\\n' | leat append
leat log create orders --retention-age 24h
leat tail --log orders --from time:-10min --follow --json
leat status --watch
```

# SEE ALSO

*leatd*(8), *leat.yaml*(5), *libleat*(3), *logbench*(1)
