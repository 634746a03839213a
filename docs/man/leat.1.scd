leat(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat - append to, read and administer Leat logs

# SYNOPSIS

*leat* _COMMAND_ [_ARGUMENT_...] [_OPTION_...]

# DESCRIPTION

Leat is a replicated log. *leat* talks to the node on this host, *leatd*(8), through its control
socket and shared memory. *leat* _COMMAND_ *--help*, or *leat help* _COMMAND_, lists a command's
options with examples. *leat version* prints the version. bash completes commands, options and log
names.

_LOG_ is a log's name or number. It may also be given as *--log* _LOG_. The default for *append*,
*tail* and *session* is log 1, *default*.

# COMMON OPTIONS

These may also come before the command.

*--socket* _PATH_, *--config* _FILE_
	The node's control socket, or the configuration that names it. Without them *leat* uses
	*$LEAT_SOCKET*, or else /run/leat/leat.sock. Only a host without /run/leat uses the default cluster of
	*leat-cluster*(1) instead. The library follows the same rule.

*--json*
	Prints one JSON object per line. See *OUTPUT*.

An option may be shortened to a unique prefix. An unknown option, a surplus argument and two
different values of *--log* are errors. If another option is repeated, its last value is used and
*leat* prints a warning. It also warns about an option that has no effect.

# VALUES

Letter case does not matter. Quote a value that contains a space.

_SIZE_
	Bytes, or a number and a unit: *4096*, *64KiB*, *16M*, *1.5GB*. K, KB and KiB all mean 1024
	bytes, and likewise M, G, T and P. See *leat.yaml*(5).

_TIME_
	A duration: *150ms*, *30m*, *1.5h*, *1h30m*, *7d*. See *leat.yaml*(5). *--timeout* and *--watch*
	also take a number of seconds. *--retention-age* and *--from* refuse *6M*, which could mean
	minutes or months.

_WHEN_
	A point in time, in one of these forms:

	- A date: *2026-11-24*, *"2026-11-24 15:50"*, *2026-11-24T15:50:04.5Z*, *20261124*.
	- *now*, *today*, *yesterday*, *15:50* (today), *"yesterday 15:50"*.
	- A time before now: *-10m*, *"1h ago"*, *now-1d*.
	- A Unix time in seconds (9 or 10 digits, or after *@*), milliseconds (13 digits), microseconds
	  (16) or nanoseconds (18 or more).

	Dates and times of day are in UTC, unless a zone follows: *Z*, *UTC*, *+09:00*, or *local* for
	this host's zone. Without one, *leat* prints a warning on a host whose zone is not UTC.

# APPENDING

*append* [_FILE_]

Appends the records of _FILE_ or stdin. Records that arrive slowly are appended as they arrive, also
across a restart of the node.

*--lines*, *--length-prefix*, *--raw* [*--size* _SIZE_]
	A record is a line with its line ending (the default), follows a 4-byte little-endian length, or
	is a piece of _SIZE_ bytes. The bytes are stored unchanged. Lines end with LF or CRLF. Input that begins
	with the byte order mark of UTF-16, or has only CR between its lines, is refused.

*--from-json*
	Each line is a record as *tail --json* and *replica export --json* print it. It keeps its key, headers,
	null value and _create_time_ns_, and with *--topic* its _partition_. The log gives it a new offset and
	time. A line with an unknown member stops the command.

*--topic* _TOPIC_
	Appends to a topic. A record's key picks its partition. It excludes *--batch*, *--if-offset* and
	*--writer-epoch*. The JSON summary has _topic_ and _partitions_ instead of the offsets.

*--key-separator* _SEP_, *--key* _KEY_, *--header* _NAME_=_VALUE_
	Each record of the input is a key, _SEP_ and a value; or every record gets _KEY_; and every
	record gets up to eight headers. *\\t* means a tab. A record without _SEP_ stops the command,
	unless it is a blank line. So does a line with a CR in it, or with a quoted field that _SEP_ or the
	line's end would split. With a comma or a semicolon as _SEP_, every quoted field does, and otherwise
	quotes are data. A byte order mark before a line's key
	is dropped. The value keeps its line ending.

*--null* _MARK_, *--create-time* _TIME_
	A value that equals _MARK_ is null, and deletes its key in a compacted topic; and every record
	gets a producer's timestamp.

*--ack* *durable*|*replicated*
	A record counts as appended when it is on the disks of a majority (the default), or in their
	memory.

*--batch* [_N_]
	Appends atomic batches of _N_ records; the last may be smaller. Without _N_, empty lines (LF or
	CRLF) separate the batches and are not appended. A batch that an interruption leaves open is not
	appended.

*--if-offset* _N_
	Appends only at the offsets _N_, _N_+1 and so on, one record or batch at a time. The appended
	records are a prefix of the input.

*--writer-epoch* _N_
	Appends as a writer of epoch _N_. See *fence*.

*--timeout* _TIME_, *--in-flight* _N_, *-q*, *--quiet*
	The deadline of each append, and of a busy node's first answer (10s); the most pending appends
	(1024); no progress or summary.

*append* stops at the first record that fails. The message names the record by its index in the
input, from 0. It counts the records that were appended, that were certainly not appended, and whose
outcome is unknown. Records after an unknown one may be in the log. Input that cannot be read, or
that ends inside a record, stops it with exit code 1 and *LEAT_EIO*. To report the size of a line
that is too large, *append* reads on for at most a second.

With *--json* the summary has _appended_, _first_offset_, _last_offset_, _seconds_, _refused_,
_unknown_ and _error_, which is *LEAT_OK* on success. An offset is omitted if a leader change left
it unknown. If the command fails before it starts to append, the object has only _error_, _text_ and
_log_.

Records acknowledged with *--ack replicated* are lost if a majority of the replicas loses its memory
before they reach disk. The next record then fails with *LEAT_ESESSION* and exit code 4. _appended_
counts the surviving records, _lost_ counts the lost ones, _lost_from_ is the index of the first
lost one, and _last_offset_ is omitted. The last 524,288 appends are tracked for this. If the
session was lost too, or had expired, the error is *LEAT_ENOSESSION*, and only *tail* can show which
records survive.

*fence* _LOG_ _EPOCH_ [*--timeout* _TIME_]

Raises the log's writer epoch. The log then rejects writers with a lower epoch. An epoch has 64 bits.

*lock* [_OPTION_...] _NAME_ *--* _COMMAND_ [_ARGUMENT_...]

Waits for the lock _NAME_ of *leat-kv*(8), runs _COMMAND_, renews the lease while it runs, and
releases the lock. _COMMAND_ finds the fencing token in $LEAT_LOCK_TOKEN and the name in
$LEAT_LOCK_NAME. If renewals fail, _COMMAND_ and its descendants get SIGTERM, and SIGKILL before the
lease ends. The exit code is that of _COMMAND_, or 75 if the lock was not acquired or was lost.

*--server* _HOST_:_PORT_[,_HOST_:_PORT_...]
	The gateways. If one fails, or leaves a renewal unanswered for an eighth of the lease, the next
	is used. The default is $LEAT_KV, then 127.0.0.1:6379.

*--lease* _TIME_
	How long the lock outlives a dead holder. The default is 10s.

*--wait* _TIME_
	Gives up after this time. 0 tries once. By default there is no limit.

*--user* _NAME_
	Logs in with the password in $LEAT_KV_PASSWORD.

*--tls*, *--tls-ca* _FILE_
	Uses TLS, and trusts the system's certificates or those in _FILE_. *--tls* is the default for a
	gateway beyond loopback.

*--allow-insecure*
	Uses no TLS, also beyond loopback. The password then travels in the clear.

# TRANSACTIONS

*txn* [_FILE_] [*--if-offset* _LOG_=_N_]... [*--timeout* _TIME_] [*-q*]
	Appends to up to 64 logs atomically. Each line of _FILE_ or stdin is _LOG_, a tab, and a record,
	which includes the line ending. The command returns when the records are readable on this node.
	After a conflict it retries with random pauses until the timeout (10s), and then exits with 1
	and *LEAT_ECONFLICT*. *--if-offset* commits only if _N_ is the log's next offset. After exit
	code 1, 2 or 3 nothing was appended. After 4, all or nothing was. With *--json* the summary has
	_committed_, _appended_, _conflicts_ and _logs_, each with _first_offset_ and _last_offset_. If
	_committed_ is true and the exit code is 4, only the wait for the records has failed.

*txn ls*
	Lists the transactions that are undecided in a log with a copy on this node: their logs, the
	logs that they lock, and the logs that they wait for, with those logs' leaders.

# READING

*tail* [_LOG_]

Prints the committed records. Without *-n* or *--from* it starts at the oldest record, also with
*-f*. On a node without a replica, *tail* reads older segments from a replica.

Before it stops at the end of a log, or starts from there, it asks the leader where that is. So it
prints every record that was acknowledged before it began. It waits for a local copy that is behind.
If no leader answers and the copy stands still for 10 s, as without a majority, *tail* prints what the
copy has, and without *-f* exits with 1.

*-n* _N_, *--last* _N_
	Prints the last _N_ records, or all if the log holds fewer. *-n +*_N_ starts at record _N_,
	counted from 1 at the oldest record that the log holds.

*-f*, *--follow*
	Keeps waiting for new records. It warns on stderr if the node hangs or is down for 5 s, or knows no
	leader for 2 s. Another line says when that is over.

*--from* *start*|*end*|_OFFSET_|*-*_N_|[*time:*]_WHEN_
	Where to start. *-*_N_ means *-n* _N_. _WHEN_ selects the first record that is not older. A plain
	number is an offset, so a Unix time needs *time:*. An _OFFSET_ beyond the end of the log or of a partition
	makes *tail* exit with 1. A new consumer or group begins at the end in that case. *--since* is an alias.

*--count* _N_
	Stops after _N_ records.

*--topic* _TOPIC_
	Reads all partitions of a topic. *-n* and *--from* apply to each partition. Only the records of
	one partition are ordered.

*--consumer* _NAME_
	Resumes at the offsets that the cluster stores under _NAME_. It stores new ones each second and
	at the end, after it has written the records. *--from* places a new consumer. If another process
	stores offsets of the same consumer meanwhile, *tail* exits with 1.

*--group* _NAME_ [*--lease* _TIME_]
	Like *--consumer*, but shares the topic's partitions with the group's other members. They take
	over the partitions of a member that dies or pauses when its lease ends, after 10 s by default.

*--bookmark* _FILE_
	Like *--consumer*, but keeps the place in _FILE_ (*leat_bookmark*(3)). *--from* applies only if
	_FILE_ is missing. An empty one is an error. Blank lines, blanks around a line, CRLF and a byte order
	mark are ignored. If a restore or a forced recovery has undone records that were
	printed, *tail* names the offset from which they are void, goes on there, and exits with 1.
	*--json* then prints an object with _rollback_offset_, and for a topic _partition_.
	_FILE_ may also hold the bytes of a library's bookmark. *tail* replaces them with its own text
	form, which the libraries read too.

*--null* _MARK_
	Prints _MARK_ for a null value.

*--key-separator* _SEP_
	Prints a record's key and _SEP_ before it, if it has a key. *--json* always shows _key_ (or
	_key_base64_) and _headers_, and for a topic _partition_.

*--level* *durable*|*replicated*
	What counts as committed.

*--raw*, *--lines* [_N_], *--length-prefix*, *--json*
	Prints records unchanged, each ending with a newline, each after its length, or as objects. The
	default is *--lines* on a terminal, and *--raw* elsewhere. On a terminal, *--lines* escapes
	control characters other than tabs and line ends, for example as \\x1b.
	*--lines* _N_ also means *-n* _N_, as in *tail*(1). An object has _offset_, _position_,
	_time_ns_, and _data_ or, if that is not UTF-8, _data_base64_. Records that share a frame have
	the same _position_, so identify them by _offset_. Only *--json* keeps every field of a record.

*--values-only*
	*--length-prefix* is an export, so it stops with exit code 1 at a record that has a key, headers, a
	null value or a producer's time. This option lets it print just the values.

If the node stops answering, *tail* waits for 10 s and then exits with 3, naming the first missing
offset. With *-f* it waits indefinitely. If records are trimmed before *tail* reaches them, or
printed records are rolled back, it reports that, continues where it can, and exits with 1. An
_OFFSET_ that was trimmed is reported in the same way, as *LEAT_ETRIMMED*. So is a time, if a trimmed
record may be that new.

*tail-position* _LOG_ [*--level* _LEVEL_]

Prints where the log ends. It waits for a leader, and the result is linearizable.

# MANAGING LOGS

Any node accepts these commands.

*log create* _NAME_
	Creates a log, and returns when it accepts appends on this node. After exit code 4, check *log
	ls*. *--replicas* _N_ places it on 1, 3, 5 or 7 nodes, spread over racks and by load. The
	default is every node, or three in a cluster of more than seven. The other options are
	*--sparse* (the arena holds memory only while the log is in use),
	*--segment*, *--arena*, *--largest-entry*, *--replicated*, *--retention-bytes*,
	*--retention-age*, *--local-bytes*, *--allow* (may be repeated) and *--timeout*. Users with a disk quota
	(*quotas.disk*) must give *--retention-bytes*. Aliases: *log add*, *log new*.

*log ls* [*--names*]
	Lists the logs and the nodes with their replicas, or only their names. Aliases: *log list*,
	*logs*, *ls*.

*log info* _LOG_
	Shows a log's settings, placement and state. With *--json*, _replicas_ and _target_ are arrays
	of node ids. On a node without a copy, _role_ is *none* and the positions are left out. Aliases:
	*log show*, *log describe*.

*log move* _LOG_ *--to* _NODE_,...|*--from* _NODE_ *--to* _NODE_|*--cancel*|*--unpin* [*--fewer-replicas*]
	Moves all replicas or one of them, or returns a moving log to its previous replicas. It is for
	the node's user and root, and waits as described in the next section. A move pins the log, so
	that the cluster does not rebalance it. *--unpin* ends that. *--to* with fewer nodes than the log has
	replicas needs *--fewer-replicas*.

*log configure* _LOG_ [*--retention-bytes* _SIZE_] [*--retention-age* _TIME_] [*--local-bytes* _SIZE_] [*--force*]
	Sets the retention and prints it. 0 removes a limit. What exceeds *--local-bytes* lies only in the
	object store: see *leat-keeper*(8). Aliases: *log set*, *log config*.
	A new or lower limit needs *--force* where *log trim* does. A service's log takes no age, and its
	*--retention-bytes* limits its size without trimming it.

*log allow* _LOG_ _GRANT_...
	Sets who may use a log besides its owner, the nodes' user and root: *user:ann:append*,
	*group:ops:read+trim*, *everyone:read*, or *nobody*. The grants replace all earlier ones. The
	field _allowed_ of *log info --json* and *log ls --json* has the same form.

*log trim* _LOG_ *--position* _P_|*--offset* _N_|*--keep-bytes* _SIZE_ [*--force*]
	Deletes the whole segments before that point. It succeeds if they are deleted already.
	*--offset* deletes every record before _N_, and needs feature level 8 for those in _N_'s segment.
	*--keep-bytes* counts from the leader's end, also on a node whose copy is behind. *--offset*
	fails on a node that lacks that record.
	Without *--force* it refuses the log of a service, a group, a consumer or a compacted topic, which
	could lose its state. It also refuses a log of which it can read no record to find that out.
	The commands of a replicated service are trimmed at most up to its second-newest intact snapshot.

*log new-history* _LOG_|*--all*
	Gives logs new history ids, which tell programs that offsets may have been reused. Run it after
	putting copies of the data directories back on hosts that were restarted.

*log rm* _LOG_ [*-y*|*--yes*] [*--force*]
	Deletes a log and its records. It asks on a terminal, and requires *--yes* elsewhere. It waits
	until the log's transactions are decided. *--force* neither asks nor waits; an undecided
	transaction may then commit in only some of its other logs. It is for the node's user and root.
	Aliases: *log delete*, *log remove*.

# MANAGING TOPICS

A topic's partitions are the logs _NAME_.0, _NAME_.1 and so on. A name has 1 to 249 letters,
digits, dots, underscores or hyphens.

*topic create* _NAME_ *--partitions* _N_
	Creates a topic of 1 to 1024 partitions, or completes it. It takes the options of *log create*,
	which apply to each partition. The defaults are *--segment 4MiB* and *--arena 16MiB*, and the
	arenas are sparse.

*topic create* _NAME_ *--compact* [*--compact-lag* _TIME_] [*--tombstone-age* _TIME_]
	Creates a topic that keeps the newest record of each key. Records that are younger than the lag
	(15m) are not compacted. A null value stays for the age (1d) after its first compaction.
	With *--compact-within* _TIME_, a record of that age starts a compaction.
	*topic configure* changes these times.

*topic grow* _NAME_ *--partitions* _N_
	Adds partitions. Keys then map to other partitions. Consumers and groups keep their offsets.
	A compacted topic keeps its tombstones from then on.

*topic compact* _NAME_ [*--accept-loss*] [*--memory* _SIZE_] [*--rate* _SIZE_]
	Does the work of *leat-keeper*(8) now, and shows its progress. *--accept-loss* goes on although
	records were lost before their compaction.

*topic ls* [*--names*], *topic info* _NAME_
	List the topics, or show one with the leader and replicas of each partition.

*topic configure* _NAME_, *topic allow* _NAME_ _GRANT_..., *topic rm* _NAME_ [*-y*|*--yes*]
	Like the *log* commands, for all partitions. *topic rm* also deletes consumers and groups.

*consumer ls* [_NAME_] [*--topic* _TOPIC_|*--log* _LOG_] [*--partitions*]
	Lists consumers and their lag: the number of records that they have left to read. Records that
	were trimmed before they were read are shown apart, in JSON as _trimmed_. The lag is unknown if a
	log has no leader or may not be read. The JSON object then has _error_ instead of both numbers.

*consumer rm* _NAME_ [*--topic* _TOPIC_|*--log* _LOG_]
	Deletes a consumer's stored offsets.

*group ls* [_NAME_] [*--topic* _TOPIC_] [*--partitions*]
	Lists groups with their members, and their lag as for consumers. The _kind_ is *leat* or *kafka*. A Kafka group has
	a row for each topic in which it has stored offsets. Its _log_ is *kafka-state*, and its members
	list no _partitions_, because Kafka's clients assign those. If the user may not read that log, a
	warning says that Kafka's groups are missing.

*group reset* _NAME_ *--to* _WHERE_ [*--topic* _TOPIC_]
	Moves a group's offsets to *start*, *end*, an offset or a time. The group must have no members.

*group rm* _NAME_ [*--topic* _TOPIC_] [*--force*]
	Deletes a group and its offsets. *--force* does so although it has members, or its state cannot be read.

# MANAGING SERVICES

service-operations.md has the procedures.

*service create* _NAME_ [_SETTING_]... [*--replicas* _N_] [*--segment* _SIZE_] [*--arena* _SIZE_] [*--allow* _GRANT_,...] [*--timeout* _TIME_]
	Creates the topics _NAME_.in, _NAME_.out, _NAME_.snap and _NAME_.ctl. The commands and the
	output have segments of 16MiB, and arenas of four segments.

*service configure* _NAME_ _SETTING_...
	*--retention-bytes* and *--retention-age* limit the commands, as far as snapshots allow.
	*--output-retention-bytes* and *--output-retention-age* limit the output. *--snapshot-bytes* is
	the least size of the commands between two snapshots, by default 64MiB. *--snapshot-age* is the
	time after which new commands get one, by default a quarter of *--retention-age*. Appends wait while the
	commands or the snapshots exceed *--size-limit*. 0 removes a limit.

*service allow* _NAME_ _GRANT_...
	As *log allow*, with the rights *invoke*, *call*, *read* and *serve*. *invoke* allows only
	calls and queries through leat-grpc. For more than 32 users, allow a
	group, or every login of the gateways with *everyone:invoke*.

*service ls* [*--names*]
	Lists the services. *--json* prints _services_, each with name, state, problems, process_count,
	version, format, offset and lag_ns.

*service info* _NAME_
	Also shows the settings, the next offsets _commands_ and _outputs_, and the arrays _processes_,
	_snapshots_, _skipped_ and _void_output_. Those offsets count keepalives too.

	The service and each process have these figures, which are null if they are not known:
	served_commands and rejections since a process serves, and for the last 10 s commands_per_second,
	rejections_per_second, latency_p50_ns, latency_p99_ns, latency_max_ns, handler_ns and
	busy_percent. _saturated_ is true from 90% on. A latency runs from a command's arrival at the
	leader until a process has its reply.

*service call* _NAME_ [_COMMAND_] [*--raw*] [*--timeout* _TIME_] [*--gateways* _LIST_]
	Sends _COMMAND_, or each line of stdin, and prints each reply. With *--raw*, all of stdin is one
	command. It exits with 1 after a rejection, and with 4 if a command may have been applied.
	*--json* prints offset, and reply or reply_base64.

	A line is sent without its LF or CRLF, and without a byte order mark. UTF-16, and input with
	only CR between its lines, are refused.
	A pipe or a file gets each reply's exact bytes. A terminal gets control characters escaped, as in
	*tail*.

	With *--gateways* _HOST_:_PORT_,..., it goes through *leat-grpc*, and needs no node on this host.
	*--user* _NAME_ logs in, with the password in the first line of *--password-file* _FILE_, or else
	in $LEAT_PASSWORD. *--tls* verifies the gateways with the system's certificates, and *--ca-file*
	_FILE_ with those in _FILE_. Beyond loopback *--tls* is the default, unless a gateway is given as
	http://_HOST_:_PORT_.

*service query* _NAME_ [_QUERY_] [*--raw*] [*--timeout* _TIME_] [*--gateways* _LIST_]
	Sends _QUERY_, or each line of stdin, to the query handler of a process on this node, and prints
	each answer. The answer includes every command that ended before. It opens no session, and
	appends nothing. It exits with 1 if a query fails, and never with 4. The options are those of
	*service call*. *--json* prints reply or reply_base64.

*service events* _NAME_ [*--from* _WHERE_] [*--bookmark* _FILE_] [*-f*|*--follow*] [*--count* _N_]
	Prints the offset, key and value of each event, separated by tabs. _WHERE_ is *start*, *end*, an
	offset or a time, as for *tail*. *--json* prints offset, time_ns, session, command_offset, key
	or key_base64, and data or data_base64. If an operator has made output void, it says so, goes
	on, and exits with 1. *--json* then prints offset and void_offset, the ends of that output.
	*--bookmark* resumes as for *tail*.

	Each event is one line: LF and CR are printed as \\n and \\r, and a tab in a key as \\t. A
	terminal also gets other control characters escaped. *--json* gives the exact bytes.

*service history* _NAME_ [_FILTER_]... [*-n*|*--last* _N_] [*-f*|*--follow*] [*--count* _N_]
	Lists the commands, each with its offset, time, uid, session, outcome and reply. A remote caller's
	uid is that of its login. *-n* prints the last _N_ that match. A _FILTER_ is *--from* _WHERE_ or
	*--to* _WHERE_ (an offset or a time, inclusive), *--user* _UID_, *--session* _ID_, *--rejected*, or
	*--match* _TEXT_, which the command or the reply must contain.

	The outcome is *reply*, *rejection*, *too-big*, *direct* (the reply is not logged), *none* (a
	plain record got no reply), *ignored* (the call was not applied), *pending*, or *gone* (the output
	is trimmed or lost). It waits up to 2 s for pending replies, and with *-f* for as long as it takes.
	It exits with 1 if commands are trimmed at *--from* or ahead of it, or if output that it has read
	becomes void.

	Each command is one line, with at most 200 bytes of it and of its reply, quoted and escaped.
	*--json* prints offset, time_ns, uid (null if it is not known), session (0 for a plain record),
	outcome, and the exact key, command and reply. A name ends in \_base64 if the bytes are not UTF-8.

*service sessions* _NAME_ [*--timeout* _TIME_]
	Lists the open sessions. *--json* prints _sessions_, each with session, uid, calls, opened_ns,
	heard_ns, timeout_ns, remote, and label or label_base64.

*service close* _NAME_ _SESSION_ [*--timeout* _TIME_]
	Closes a session. The service applies none of its later calls.

*service snapshot* _NAME_ [*--force*] [*--timeout* _TIME_]
	Waits until a snapshot includes every command so far. With *--force*, even the last process tries
	what has killed another.

*service discard* _NAME_ _OFFSET_ [*--timeout* _TIME_]
	Discards a snapshot. The processes that have started from it, or from a later one, load their
	state again.

*service skip* _NAME_ _OFFSET_ [*--timer* _ID_ | *--session* _ID_ | *--command*] [*--timeout* _TIME_]
	Skips the input that stops the processes, for good. *service replay* tells which one that is.

*service upgrade* _NAME_ _VERSION_ [*--force*] [*--timeout* _TIME_]
	Switches the logic. *--force* does so although no process runs, or one is too old.

*service resume* _NAME_ [*--accept-loss*] [*--timeout* _TIME_]
	Ends a halt, or clears the problem _differed_.
	*--accept-loss* declares the output void that contradicts the commands.

*service replay* _NAME_ [*--from-snapshot* _OFFSET_] [*--backup* _DIR_ [*--key-file* _FILE_]] [*--history* [_FILTER_]...] -- _PROGRAM_ [_ARGUMENT_...]
	Runs _PROGRAM_ on the stored commands. It exits with 1 if an output differs or the program ends
	early. *--json* prints commands, first_offset, equal, trimmed and unpublished. A failure adds
	offset and command, and a difference also output_offset, published and replayed.
	_commands_ counts keepalives too, like the offsets, and _replayed_commands_ does not.

	*--history* first prints each command with the program's reply, as *service history* does. That
	includes direct replies. With *-n*, the lines come when the program has ended. *--count* limits
	the lines, and not the replay. *--history* and _replayed_commands_ need a program with
	libleat-service 0.6.

	Ctrl-C on a terminal is left to _PROGRAM_, so that can be a debugger. The replay lasts until
	_PROGRAM_ ends. SIGTERM, or a SIGINT that a process sends, ends both.

*service rm* _NAME_ [*--yes*]
	Deletes a service and its history.

# CHANGING THE NODES

Any node accepts these commands. Changes need the node's user or root.
operations.md has the procedures.

*node remove*, *node drain*, *node wait* and *log move* show their progress on stderr and return
when the change is complete. *--no-wait* returns when it is accepted. *--timeout* _TIME_ ends the
wait with exit code 4. The change continues after a timeout or an interruption, and the same command
resumes the wait.

*node ls*
	Lists each node's state, address, rack, replicas, leaders and highest feature level. *--json*
	prints the cluster view of *leat_cluster*(3). Aliases: *node list*, *nodes*.

*node add* _ADDRESS_[:_PORT_] [*--client*] [*--rack* _NAME_] [*--id* _N_]
	Registers a node, and prints its id, its token for *format --join* and the next steps. *--json*
	prints the node's object in the cluster view, with _node_ and _token_.
	*--client* adds a client node, which holds no replicas. *health*,
	*node upgrade* and *recover* do not count it. Its successor by *node replace* is one too.

*node replace* _NODE_ [_ADDRESS_[:_PORT_]] [*--rack* _NAME_] [*--id* _N_]
	As *node add*, for a node that takes over the replicas of _NODE_. The address and the rack
	default to those of _NODE_, which then leaves.

*node remove* _NODE_ [*--fewer-replicas*]
	Moves the node's replicas away and removes it. Its id is never used again. Alias: *node rm*.
	It needs *--fewer-replicas* if too few nodes would stay for one of the node's logs. A log that is on
	every node needs three.

*node cancel* _NODE_
	Cancels the node's join, replacement or removal.

*node wait* [_NODE_]
	Waits until _NODE_ holds its replicas or has left. Without _NODE_, waits for all changes but
	those of client nodes.

*node drain* _NODE_ [*--end*]
	Transfers the leadership of all logs away from the node, or lets it lead again.

*node prefer* *--rack* _NAME_ [*--end*]
	Makes the rack one of those whose nodes should lead, or ends that. Other nodes then lead a log
	only while none of its replicas in those racks can. It returns when the setting is stored, and
	leaders follow after _placement.balance_after_.

*node upgrade*
	Raises the cluster's feature level to the newest. Older versions cannot run in the cluster
	afterwards. It exits with 1 while a node is down or runs an older version.

*health* [*--strict*]
	Exits with 0 if every log takes appends without delay, and would after the losses that its
	replicas and the racks allow. Otherwise it lists the problems and exits with 1. *--json* prints _healthy_, the
	arrays of node ids _too_old_, _down_, _disk_full_, _disk_stuck_ and _unreported_, and the arrays of logs
	_leaderless_, _stalled_, _blocked_, _restoring_, _under_replicated_, _behind_, _damaged_,
	_backlog_, _uncompacted_, _objects_lost_ and _crowded_. If an election waits after a power cut,
	its entry of _leaderless_ has the node ids _awaited_ and _uncertain_.
	The arrays _cut_links_, _slow_links_, _lossy_links_ and _small_mtu_links_ list links, each with
	its two _nodes_.
	The array _services_ has the problems of services, each with _name_, _problem_ and _text_.
	The array _conflicts_ lists nodes of another history, each with _node_, _address_, _found_,
	_said_, _stopped_ and _text_.
	The array _certificates_ lists each _node_ whose handshake fails, with the _cause_: untrusted or
	revoked if this node refuses it, and rejected if it refuses this node.

	The array _warnings_ has the problems _slow-disk_, _late-link_, _flapping-link_, _limited-link_
	and _slow-commits_. Each element has its name in _warning_, a _text_, and the _nodes_ of its
	disk or link. _slow-disk_ also has _write_ns_, which is 0 if it is not known, and _stalls_, which
	is true if the slowness comes and goes. _slow-commits_ has the ids of the _logs_, their
	_log_count_, the _cause_ (disk, link, or unknown with the leader in _nodes_), and _commit_ns_, the
	longest of their estimated commit times. If its _steady_ is false, commits may take much longer
	than that.

	Beside a *standby serve*, the warning _standby-stopped_ names a standby host that has reported no
	new cut for 15 s. It is in _warnings_ too, but fails the command only with *--strict*.

# OPERATING A NODE

*cluster* ...
	Runs a cluster on this host. See *leat-cluster*(1).

*top* [*--listen* [_ADDRESS_]:_PORT_] [*--interval* _TIME_] [*--standby* _ADDRESS_:_PORT_]
	Shows the nodes, the links to them, the problems of *health*, and a row for each
	topic, plain log and service, the busiest first. It refreshes every _TIME_ (1 s), or less often if the node's
	answers are long. Arrows, PgUp, PgDn, Home and End scroll, and *q* quits. It reconnects to a
	node that restarts.

	RECORDS/S and BYTES/S are what the log commits, through any node. Bytes include headers and
	padding. Of a service, they count its commands and keepalives. COMMIT is the mean time from an append to its
	durable commit, in the slowest partition. REPL LAG is what the slowest follower lacks. LAG is
	the records that the slowest group or consumer has not read, or the time that a service's
	slowest process is behind. STATE is the row's worst problem, or else _saturated_ for a service that
	is busy for 90% of the time.

	Running services also have a line with the figures of *service info*, the busiest first. A
	terminal needs 20 lines for those.

	*--standby* adds a line for a standby site. It takes the IP address and port of a follower's
	*--metrics*. The JSON then has _standby_, with text, state (ok, behind, damaged, unfit, empty or down),
	and if there is a cut, cut_age_ns and stored_bytes. Any state but ok is also a problem.

	A dash means that there is no such figure, or that it is unknown. A star marks a figure of which
	a part is unknown. A narrow terminal omits BYTES/S and then REPL LAG, and shortens long names.

	The node asks each log's leader for its figures, which wakes no log. If a leader does
	not answer, its logs have a rate and LAG only on their replicas, and COMMIT and REPL LAG only
	on that leader.

	Groups, consumers and services are read in turn, and Kafka's groups every five seconds. If the
	node has no replica of the logs that hold their state, it makes tail caches of those. It does
	so for at most 64 of them, or 32 in rows without traffic. *group ls* and *service ls* show the rest.
	If the node lacks a partition of a topic, or the topic has over 256, LAG is the difference of the
	offsets. It then also counts trimmed and aborted records, and the markers of Kafka's transactions.

	LOSS is that of the last interval. _via N_ means that the node sends around a bad link, through
	node N, which is _relay_ in JSON. A tilde marks a word that the terminal's edge has cut.

	With *--json*, or if stdout is no terminal, it measures for one interval and prints that. The
	object has _node_, _logs_, _interval_ns_, _total_, _problems_, _warnings_, _nodes_, _services_ and _rows_.
	An unknown figure is null, and _partial_ names those with a star.

	*--listen* serves a read-only web page instead, without authentication. The default _ADDRESS_
	is 127.0.0.1. On loopback, it refuses a request for a host name other than localhost.

*status* [_LOG_] [*-w*|*--watch* [_TIME_]]
	Shows the node's disk, links and dropped packets, and says if it has no quorum. A link is
	up while its node is heard. The line _health_ names the problems that *health* finds in nodes, links
	and logs, if there are any. For each log
	that it has a replica, a tail cache or a mirror of, it shows the leader (0 if there is none), the
	followers' lag and four byte positions. END IN MEMORY and END ON DISK are this node's. REPLICATED END is in
	the memory of a majority, and DURABLE END is on their disks. With _LOG_, *--json* includes
	_session_rows_.

	*--watch* continues across a restart of the node. On a terminal it refreshes in place and shows
	as many logs as fit.

*counters* [*-a*|*--all*]
	Prints the counters that are not zero, or all. Names are stable and nested by dots:
	_port.rx_drop_udp_, _workers.1.passes_, _logs.2.elections_.

*session ls* [_LOG_]
	Lists a log's client sessions. Aliases: *session list*, *sessions*.

*session close* [_LOG_] _SESSION_
	Closes a session, given by its number or its client. Numbers are reused, so scripts should give
	the client. Any node accepts the request. It exits with 0 when the close is committed, and with 1
	if there is no such session. Closing another user's session requires the admin right on the log.
	A running client gets *LEAT_ENOSESSION* for its pending appends and continues in a new session.

*transfer* _LOG_ [*--to* _NODE_]
	Transfers the log's leadership.

*amnesia accept* _LOG_, *damage accept* _LOG_, *damage accept --lost* _IDS_
	Lets a log elect a leader after a majority lost its memory, or lets a corrupt or uncertain replica vote and
	lead again. *--lost* takes every log whose election awaits only those nodes. Run them on the replica's node, as the node's user or root. They print the position
	from which records may be lost, and exit with 1 if the replica has lost nothing.
	troubleshooting.md says when to use them.

# SETTING UP HOSTS

*config init* *--hosts* _A_,_B_,_C_ [*--dir* _DIR_] [_OPTION_...]
	Writes a checked configuration for each of 1, 3, 5 or 7 hosts, as _DIR_/node1.yaml and so on. It
	overwrites nothing. *--net* is udp, af_packet, af_xdp or pci. *--interface* names one interface or
	card, or one for each host. *--racks* has one name for each host. *--cores* lists a core for each
	worker and selects the rack profile. *--mtu*, *--data-dir* and *--metrics* set *net.mtu*,
	*storage.data_dir* and *metrics.listen*. *--json* prints _cluster_, _encrypted_ and _nodes_. Unless
	*--no-encrypt* is given, it also writes a CA and each node's certificate and key, as *cert init* and
	*cert issue* do.

*doctor* [*--config* _FILE_]
	Checks the host for the node of _FILE_, by default /etc/leat/leat.yaml, before or after its start.
	It changes nothing. It writes 164 KiB to a file without a name, to time the disk, and with udp it
	pings the peers. *--json* prints _errors_, _warnings_ and _findings_. A finding has _check_,
	_status_ (ok, skipped, warning or error) and _text_. A warning or error also has _fix_, a command.
	If Ansible has written _FILE_, the fix for a setting points to the inventory.
	It exits with 1 if there is an error. If the workers spin and are pinned, it also checks the data
	disk's interrupts, sibling threads, deep C-states, NUMA balancing and the clock source. Those
	checks give at most warnings.

*doctor* *--link* _NODE_ [*--seconds* _TIME_] [*--timeout* _TIME_] [*--config* _FILE_]
	Measures MTU, loss, round trip and rate to the host of _NODE_, over the configured port. Run it
	on both hosts while their nodes are stopped. It needs no data directory. It waits *--timeout*
	(60 s) for the other host. Each measurement takes *--seconds* (1 s), and the last may saturate
	the link. *--json* adds _link_, with _node_, _port_, _mtu_bytes_, _sent_, _lost_, _round_trips_,
	_round_trip_p50_ns_, _round_trip_p99_ns_ and _bits_per_second_, or with _failure_.

# CERTIFICATES

*cert init* *--cluster* _UUID_ | *--config* _FILE_ [*--dir* _DIR_]
	Creates a CA for the cluster, as _DIR_/ca.crt and _DIR_/ca.key. It overwrites nothing.

*cert issue* _NODE_... [*--dir* _DIR_] [*--ca* _FILE_ *--ca-key* _FILE_] [*--serial* _N_] [*--cluster* _UUID_]
	Creates or replaces _DIR_/nodeN.crt and _DIR_/nodeN.key for each node. *--ca* and *--ca-key* name an
	existing CA, which also needs *--cluster* or *--config*. The serial defaults to the seconds since 1970.

*cert ls* [_FILE_...] [*--dir* _DIR_]
	Lists the certificates in the files or in _DIR_. *--json* prints _certificates_. Without either, it asks
	a node for the serial that each node uses and for the revoked ones. *--json* then prints _nodes_.

*cert revoke* _FILE_ | _NODE_ *--serial* _N_
	Revokes a node's certificate and its older ones, in the whole cluster. This cannot be undone.

# BACKUPS

*backup* _DEST_ [_SELECTION_]... [*--key-file* _FILE_] [*--max-pause* _TIME_]
	Copies the durable records and the settings of all logs, or of the named ones, to the directory
	_DEST_. A later backup copies only new records, and continues an interrupted one. If a log cannot
	be copied, the command copies the others and fails. _DEST_ records that failure until the log is
	copied or deleted. A backup holds its logs as they all were at one instant. Commits wait for about a
	round trip while it fixes that instant, and for *--max-pause* at most (1ms to 2s, by default
	250ms). If records were trimmed before they were copied, it continues behind that gap and exits
	with 5. It changes nothing and fails if the cluster has lost something that _DEST_ holds.

*backup* *--verify* _DEST_ [_SELECTION_]... [*--key-file* _FILE_]
	Checks every checksum in _DEST_, and that each service's log has a complete snapshot. It lists the
	backups in _DEST_, and needs no cluster. It exits with 5 if a check fails, if the backup has never
	finished, or if a checked log has a gap or its last copy failed.

*restore* _DEST_ [_SELECTION_]... [*--run* _N_] [*--until* _TIME_] [*--replicas* _N_] [*--arena* _SIZE_] [*--no-retention*|*--apply-retention*] [*--key-file* _FILE_]
	Verifies the backup and restores it into a running cluster, as the node's user or root. A log
	that exists must be empty or hold a prefix of the backup. If it needs no records, it keeps its
	retention and grants. Otherwise it must have the backup's owner, and it gets the backup's retention and
	grants, with a warning if they differ. A log that was deleted before the last backup is restored
	only if it is named, or if it existed at _TIME_. *--until* restores the logs and records of that
	time. *--run* restores the directory as it was after backup number _N_.
	*--arena* limits the arenas of new logs, as far as their largest entries allow, and shrinks
	their segments to fit. In a cluster with small arenas, its default is the default log's arena.
	*--replicas* overrides the replication factors. The restore is refused if a log's retention would
	delete restored records at once. *--no-retention* gives the restored logs no retention, and
	*--apply-retention* lets it delete them. The command restores what it can and exits with 5 if the last copy of a wanted log
	failed, or if the backup has a gap just before the restored records. Appends to a log wait while it
	is restored. If the command fails, existing logs keep their
	settings.

A _SELECTION_ is *--log* _LOG_, *--topic* _TOPIC_, *--service* _NAME_ or *--database* _NAME_, for a database of
*leat-sql*(8). Each takes several names with commas. A log or a topic includes its consumers and
groups.

*--key-file* encrypts a new backup with the secret in _FILE_, and every later use of that backup
needs it. The secret is 32 to 1,024 random bytes, without trailing white space. Other users must
have no access to _FILE_. The key still fits if an editor adds or drops a byte order mark.

With *--json* these commands print _path_, _cluster_, _finished_ns_, _copied_bytes_, _run_, _logs_,
_skipped_logs_ and _failed_logs_. Each of _logs_ has log, name, first_offset, next_offset,
copied_records, missed_records (in the gaps that this command reports), backup_ns, deleted and
settings_kept. The others have log and name, and a skipped log has a reason. *--verify* without a
selection adds _runs_, each with run, backup_ns and the numbers copied_logs and failed_logs.
If a failed log or a gap makes the command fail, the object also has _error_ and _text_.

# A STANDBY SITE

A standby site copies all logs up to a _cut_: their ends at one instant. standby.md has the procedures.
On a standby host, _FILE_ configures its future node, and *--dir* _DIR_ names the copy. The default is
*storage.data_dir* with _.standby_ appended. *--metrics* serves /metrics and /health.

*standby serve* *--config* _FILE_ *--allow* _ID_[:_SERIAL_],... [*--listen* _ADDRESS_:_PORT_] [*--pause* _TIME_] [*--max-pause* _TIME_] [*--metrics* _ADDRESS_:_PORT_]
	Lets followers copy the cluster, over TLS with the node's certificate. Run it beside each node that
	has replicas, as the node's user. It accepts the listed node ids, from the listed serials on, at
	port 7500 by default. Commits wait for a cut for at most *--pause* (5ms). After a failure, one
	attempt in 10 s may take *--max-pause* (250ms).

*standby follow* *--config* _FILE_ *--from* _HOST_[:_PORT_],... [*--interval* _TIME_] [*--listen* _ADDRESS_:_PORT_ *--allow* _ID_[:_SERIAL_],...] [*--metrics* _ADDRESS_:_PORT_]
	Stores a new cut every _TIME_ (1s). *--from* lists all servers of the main site, or a follower that
	has *--listen*. It exits with 0 when it is stopped or promoted, and with 5 if the main site has lost
	records that the stored cut has. It retries after other failures. Write an IPv6 address in brackets.
	It keeps the disk space free that a promotion needs. Its /health fails when *standby status* does.
	A link ends when the CA, the certificate or the key of one of its hosts changes, and is made again
	with the new files. It gets new keys after *security.rekey*.

*standby status* *--config* _FILE_ [*--wait* [*--timeout* _TIME_]]
	Shows the cut's age, each log's next offset, and what delays a newer cut. It fails unless this host
	is ready to take over, and names each fault: _no-cut_, _host_, _room_, _damage_, _trust_, _stopped_
	or _old_. The last three do not prevent a promotion. It exits with 5 for damage, which the follower
	then repairs. *--wait* first waits for two new cuts with equal ends, and exits with 4 after _TIME_
	(1m). *--json* prints _directory_, _following_, _promoted_, _promotable_, _ready_, _faults_ (each
	with fault and text), _rounds_, _failures_, _received_bytes_, _delay_ and _cut_. That is null, or has
	time_ns, age_ns, unread_bytes (that this command has not verified), history, feature_level, from,
	nodes and logs.

*standby promote* *--config* _FILE_ *--main-is-off* [*--from* _HOST_[:_PORT_],...] [*--accept-damage*]
	Ends the following for good, and makes the node's data directory from the cut. Later records are
	lost. It is refused while a server of the main site answers, or cannot be called, as when its name does
	not resolve. *--from* names the servers in place of the follower's list. Then run *recover* with the old nodes as
	*--lost*. *--json* prints _node_, _drill_, _config_, _data_dir_, _arena_dir_, _socket_, _cut_time_ns_,
	_logs_, _lost_ and _faults_.

	It refuses a host that *standby status* finds not promotable, and reads every segment to find
	damage. *--accept-damage* accepts damaged segments, except in log 0, and reads only those that
	*standby status* does. Records that no other host has are then lost.

*standby promote* *--config* _FILE_ *--drill* _DIR_ [*--accept-damage*]
	Makes a node for tests in _DIR_, while the following goes on. Use _DIR_/leat.yaml for *recover* and
	*leatd*. *status* shows _drill_ for that node. It gives no backup, and its keeper only reads the
	object store.

# DATA DIRECTORIES

These commands work on the data directory of a stopped node.

*format* *--config* _FILE_ [*--join* _TOKEN_]
	Creates the data directory. With _TOKEN_, from *node add* or *node replace*, the node joins an
	existing cluster. Without it, the nodes in _FILE_ found a new one. It starts at the newest
	feature level.

*inspect* _DIR_ [*--identity*] [*--logs*] [*--votes*] [*--journal*] [*--segments*] [*--frames*]
	Prints each item as a line, or with *--json* as an object with the same fields. The field _kind_
	is one of:

	- *identity*: node, uuid, cluster, format, workers, members.
	- *catalogue*: log, name, segment, arena, created_ns. Deleted logs are included.
	- *placement*: log, version, replicas, target, moving. A log's last one is in force.
	- *votes*: round, incarnation, journal_record (the newest that an acknowledgement depends on).
	- *peer*: node, uuid, incarnation.
	- *vote*: log, term, voted_for (0 for nobody).
	- *journal*: record, at, bytes, in_flight, or missing.
	- *entry*: one log's positions, term and flags in a journal record.
	- *segment*: log, base, bytes, state (held, short, missing or prepared).
	- *frame*: log, position, type, bytes, offset, records, term, session, sequence, time_ns, crc,
	  batch, conditional.

*verify* [*--log* _LOG_ [*--begin* _P_] [*--end* _P_]] [*--digest*] _DIR_...
	Checks every frame of all logs, or of _LOG_. A JSON object has _directory_, _log_ and _name_. For
	an intact log it adds _begin_, _end_, _records_ and _commit_durable_. For a problem it adds
	_error_ and _text_, and there is a line on stderr. *--digest* then prints the _crc32c_ of the
	range that is committed in every directory, and whether the digests are _equal_. It compares
	the log's replicas only: mirrors and learners are checked, but not compared.

*verify* *--transactions* [*--timeout* _TIME_]
	Reads every log through a running node, and lists the transactions whose logs have decided
	differently. The exit code is then 5. The JSON object has the counts _agreed_ and _not_compared_,
	and the array _split_. Each element has _id_, _time_ns_ and _logs_, with each log's _decision_:
	committed, aborted, refused, prepared, missing or unknown. _TIME_ bounds each wait (30s).

*replica export* _LOG_ _DIR_ [*--from* _OFFSET_] [*--json*|*--length-prefix*] [*--values-only*]
	Prints the replica's records as *tail* does, including uncommitted ones. *--json* keeps every field,
	and *append --from-json* reads it. The other forms stop with exit code 1 at a record that has more than a
	value, and the default form also at one that is not one line. *--values-only* lets them go on. If the replica is
	corrupt, it prints the intact records and exits with 5.

*recover* *--config* _FILE_ *--lost* _IDS_ [_REPORT_...] [*--dry-run* | *--yes*] [*--accept-splits*]
	Plans the recovery from the loss of a majority, on a surviving node that was stopped cleanly.
	It prints for each log which copy continues and what may be lost, asks, and stores the plan for
	the node's next start. _REPORT_ names the other survivors' reports. *--json* prints _plan_,
	_stored_ and _logs_, each with log, name, outcome (whole, partial or empty), source, next_offset
	and replicas. _may_split_transactions_ and _may_roll_back_services_ are true unless every log is
	whole. It exits with 1 if the plan is not confirmed. operations.md has the procedure, which ends
	with *verify --transactions*. Nodes that are added later need ids above all of _IDS_.
	It first reads the node's copies, and lists each transaction that the plan splits (_split_). It counts
	those for which only another survivor could tell (_not_compared_). If there is any of either kind,
	*--yes* refuses the plan. *--accept-splits* allows it, and omits the reading.
	With *--dry-run*, each log also has changed_position. From there on, this node's copy has no record,
	fence, trim or other change by a user.

*recover* *--config* _FILE_ *--report* _REPORT_
	Writes what the stopped node holds to a file, for the other survivors.

*replica rebuild* _LOG_ _DIR_
	Marks a diverged replica. The next start moves its files aside and copies the log from the
	leader. It exits with 1 if the replica has not diverged. troubleshooting.md has the procedure.

# OUTPUT

stdout has only the requested data. An error is one line on stderr that begins with *leat:*.
*verify* prints one line for each problem. Warnings begin with *leat: warning:* and do not change
the exit code. A request that fails because too few nodes are reachable says *no quorum* and names
the missing nodes.

With *--json*, an error is also the last object on stdout. It has _error_ (a name from
leat/error.h), _text_ and, if it is known, the number of the _log_. Integers have all their digits
and no exponent. Nanoseconds since 1970 do not fit a double, so *jq* before 1.7 rounds them.

If stdout is closed or its disk is full, the exit code is 1. If its reader exits (*leat tail |
head*), the command ends quietly with 0. So do *tail* and *status --watch* on SIGINT.

# EXIT STATUS

*0*
	Success.

*1*
	The request certainly failed, wholly or in part. Fix the cause and retry.

*2*
	Wrong usage, or an invalid name, size or configuration. Nothing was changed.

*3*
	The node cannot be reached. Nothing was changed; the output of *tail* is incomplete. Retry later.

*4*
	The outcome is unknown. Check, for example with *tail*, before you retry.

*5*
	Corruption was found, or replicas differ. Keep the directory and repair it.

*130*
	*append* was interrupted. Pending appends had a second to finish, and the summary counts those
	whose outcome is unknown. Or a wait for a change was interrupted, and the change continues.

# ENVIRONMENT

*LEAT_SOCKET*
	The node's socket, unless an option names one.

*TZ*
	The zone that *local* means in a _WHEN_.

# EXAMPLES

```
printf 'hello\\n' | leat append
leat log create orders --retention-age 7d
leat tail orders -n 10 -f
leat tail orders --from -10m --json
leat status --watch
```

# SEE ALSO

*leat-cluster*(1), *leatd*(8), *leat-keeper*(8), *leat-grpc*(8), *leat-kafka*(8), *leat-kv*(8), *leat-sql*(8),
*leat.yaml*(5), *libleat*(3), *logbench*(1)
