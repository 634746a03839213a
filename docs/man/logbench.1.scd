logbench(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

logbench - measure a Leat cluster and the limits of its host

# SYNOPSIS

*logbench* *limits* [_options_]++
*logbench* *append* | *tail* *--local* _NODES_ | *--attach* _SOCKET_ [_options_]++
*logbench* *call* *--local* _NODES_ | *--attach* _SOCKET_ | *--gateways* _LIST_ [*--service* _NAME_ *--commands* _FILE_] [_options_]++
*logbench* *echo* *--attach* _SOCKET_++
*logbench* *compare* _A_ _B_ [*--json*]++
*logbench* *report* *--attach* _SOCKET_ [*--html* _FILE_] [*--directory* _DIR_] [*--config* _FILE_]++
*logbench* *breakdown* | *failover* | *sustain* | *txn* | *topics* | *sweep* | *scale* [_options_]++
*logbench* *grow* | *idle* | *rebuild* | *move* | *many* | *cache* | *tier* [_options_]++
*logbench* *--help*

# DESCRIPTION

Without *--attach* or *--gateways*, a load runs on a private cluster. logbench starts this build's *leatd*(8) in
a temporary directory below *--directory*, and removes it afterwards. With *--attach*, logbench creates
a log of its own, and deletes it, also after Ctrl-C. The attached node leads that log if it has a replica.
*--help* lists the options. An option that a command does not use is refused.

*--target* _NAME_ makes *append* and *tail* use an existing log instead, or with *--partitions* an existing topic.
The records stay there, and its retention may delete older ones. logbench then moves no leader.

*--encrypt* encrypts the private cluster's links. *--rekey* _TIME_ does the same, with new keys after 1s, 10s, 60s
or 600s. *--pace* _TIME_ sets the nodes' *worker.pace* to 100us, 250us, 500us, 1ms or 2ms.

*--net* chooses the private cluster's network: *memif*, *udp* (on loopback), *af_packet* or *af_xdp*. The last two use
veth pairs and a bridge in a private network namespace. *af_xdp* needs root, and *af_packet* needs root or user namespaces.

*limits*
	Measures the host without Leat: round trips over shared memory and, with *memif*, over the raw
	port, a durable 4 KiB write alone and with one writer per node, disk bandwidth, and the pauses of a
	spinning thread. With *--attach*, the limits have one writer, because each node has its own disk.

*append*
	Measures the latency and rate of appends. A timeline in steps of 100 ms marks new segments, trims
	and elections. *--follower* puts the clients on a follower's host.

	*--partitions* _N_ appends to a new topic, with a key of 8 bytes beside each value of *--size*.
	With *--attach*, logbench moves none of its leaders.
	*--linger* _TIME_ gathers up to half of *--in-flight* by partition: see *leat_append*(3).

	*--loss* _PERCENT_, *--delay* _TIME_ and *--bottleneck* _MBITS_ put a switch between the nodes. The delay
	is for one direction. The bottleneck is the rate to each node, behind a queue of 128 KiB. The switch
	shares the host's cores, so compare with *--loss 0*. It needs one worker, and a network other than *memif*.

*tail*
	Measures readers that follow the log during appends, and then one that replays it. The
	latency covers only logbench's own records, once for each reader.

*call*
	Measures the latency and rate of calls to a replicated service. See *CALLS*.

*echo*
	Creates the echo of *call*, prints its name, and serves it until Ctrl-C. It then deletes it.
	Every login of the gateways may call it, so *call* can measure it from a host without a node.

*compare*
	Sets two files of *--json* output side by side: rates, percentiles and failures. It reads the
	output of *call*, *append*, *tail*, *sweep* and *report*, and matches their loads. If each file has one
	load, it compares those even if they differ. Of *tail*, it compares the appends and the reads.

	Runs of the same load in one file are repetitions, and must not differ in their service or in the
	cluster's settings. A figure is then their median, and its spread
	is their range. The spread of a single run is the range of its seconds, which misses what varies
	from run to run. B is called better or worse only if the two ranges are more than 2% apart.

*report*
	Runs a standard set of loads against a deployed cluster, and writes one page, by default
	_logbench.html_. Run it on a node's host, as root or the node's user, with *--directory* on that
	node's disk. Each of its 34 loads runs for 10 seconds. They saturate the cluster and slow its
	other logs.

	Durable and then replicated appends have 64 bytes with 1, 64 and 4,096 in flight, 1 KiB with
	4,096, and 64 KiB with 64. Calls with logged and then with direct replies have 64 bytes with 1
	and 4,096 in flight. Each of the four also has 288 bytes at 1,000, 10,000, 100,000, 500,000 and
	1,000,000 a second.

	The page also has the node's profile, this host's hardware, its bare disk write, and the findings of *leat doctor*
	for the node of *--config*. The round trip to each peer is the lowest moving average that the
	node's own link showed. *leat doctor --link* measures the wire between stopped nodes.

	It creates a log and then an echo, which this node leads, and keeps about 1 GiB in each. It
	deletes them, also after SIGINT, SIGTERM or SIGHUP. After SIGKILL, or if the node is down by
	then, use *leat log rm* or *leat service rm*. Their names begin with logbench-.

*breakdown*
	Prints the median time of each stage of an append.

*sustain*
	Appends to a log with a small retention (*--retain*), so that segments are trimmed and recycled.
	*--share* first measures the top rate, then offers that percentage of it. The result compares
	the bytes written with the disk's bandwidth, and the longest append with the longest disk write
	and, in an open loop, the longest pause of the host. It also counts elections, and prints their log lines on stderr.

*failover*
	Repeatedly kills or pauses the leader, or transfers leadership. Measures how long a client at
	another node waits, and counts failed appends.

*txn*
	Compares transactions over two logs with plain durable appends to the first of them. The client's
	node leads the first log, and another node leads the second. Each part has one record of *--size*.
	It measures the median latency with one in flight, and the rate with *--in-flight*. It then kills
	the client's node under that load, *--runs* times, and measures the time until both logs have
	decided all their parts. That time includes an election. Its unit is the shortest election timeout.

*topics*
	Kills one of a group's four members *--runs* times, and measures the longest pause of its
	partitions and of the others. It then compacts a partition with *--keys* keys and two records for
	each, and measures the memory and the rate at which the log's bytes are compacted. Last, it
	compares the rate of appends to another log with and without a compaction at the keeper's pace.

*sweep*
	Runs *append* for every combination of the given sizes, appends in flight, clients, levels, logs
	and nodes. A point at which no append completed is repeated for four times as long.

*scale*
	Runs *append* while varying one of logs, nodes, clients and the log's length. For the length it
	also measures a restart, *leat verify*, an unthrottled scrub and bare reads of a replica.

*grow*
	Measures appends to a log of three replicas on three nodes. It then adds idle nodes, up to
	*--nodes*, and measures again. Each of the *--runs* has a new cluster.

*idle*
	Grows a cluster to *--nodes* and creates *--logs* logs of three replicas. Measures the messages,
	CPU time and memory of a node while there are no clients.

*rebuild*
	Moves one replica of a log of *--length* to a new node. Compares the rate of an unthrottled
	rebuild with the disk's sequential writes, over a small file and into a new one. Compares appends
	during a rebuild at *--throttle* with appends just before it. *--mtu* sets the nodes' *net.mtu*.

*many*
	Creates *--idle-logs* logs (10000) on three nodes, and appends once to each. Measures the resident
	memory of a replica, and the appends to one more log with and without them. With a tenth of the
	logs and with all, it kills a node, and times the failover of its leaders and its restart.

*cache*
	Fills a log of *--length* (10GiB) and adds a node. Measures the first append there, the growth of
	its disk, and a reader of the log's first GiB.

*tier*
	Compares appends during uploads with appends while the keeper is stopped, and a reader of *--length*
	(1GiB) of stored segments with a plain download over one connection. It takes the store and the
	credentials from the environment, as *leat-keeper*(8) does, and deletes its objects.

*move*
	Repeatedly moves the leader's replica to another node while a client appends. Compares the longest
	gap between acknowledgements with that of a leadership transfer, and of an undisturbed log.

The commands from *grow* on use *udp*.

# CALLS

Without *--service*, logbench creates a service that replies with the command, and deletes it
afterwards, as *report* does. This echo has one process, on this host. Unless the calls go through
gateways, this node leads the echo's logs if it has their replicas. With both *--attach* and
*--gateways*, the echo is created at the node and called through the gateways.

*--service* _NAME_
	Calls an existing service, which applies the commands and keeps them in its log. It needs
	*--commands*, or *--size* for a command of so many letters Z.

*--commands* _FILE_
	Sends the lines of _FILE_ in turn, and then begins again. *-* is stdin. A line is sent without
	its LF or CRLF, and without a byte order mark. Empty lines are skipped. An empty file, a line of
	blanks, UTF-16 and a file with only CR between its lines are refused. Only the calls of one session are applied in the order of the file.

*--hex*
	Each line has a command's bytes in hexadecimal, with or without blanks between them.

*--sessions* _N_, *--clients* _N_, *--in-flight* _N_
	Up to 4,096 sessions are shared among the clients, which are threads with one caller each. By
	default there is one of both. Each session has up to *--in-flight* calls without a reply. That
	is 1 in a closed loop. With *--rate*, it is 4,096 divided by the sessions, and at least 16.

*--rate* _R_
	Offers _R_ calls a second in all, at even intervals. The sessions take turns. Without it, each
	reply starts the next call.

*--replies* *logged*|*direct*
	Direct replies need a process of the service on this node. The output says how many came
	through the log instead.

*--timeout* _TIME_
	Of each call, and of opening a session. The default is 30s.

*--spin* _TIME_
	The callers and the echo busy-wait for this long before they sleep.

*--gateways* _HOST_:_PORT_,...
	Goes through *leat-grpc* 0.6 or later, and needs no node on this host. *--user*,
	*--password-file*, $LEAT_PASSWORD, *--tls* and *--ca-file* are those of *leat service call*.
	One login has at most 1,024 sessions.

The output has a row for each outcome, with its own count and latencies:

*applied*
	The calls that were due within the measured time. The rate counts only applied calls.

*rejected*
	Those that were due then, and were rejected. The first reason is shown, with its line of _FILE_.

*failed*
	Those that timed out, lost their session or had too large a reply, also during the warm-up.
	They may have been applied. A session that ends is not opened again.

# METHOD

Latency covers every append or call that was due within the measured time. Those in flight at the end
are awaited. With *--rate* or *--share*, latency counts from when a request was due, so a stall shows
in every request that it held back. One that was never started counts with its age, and so does an
append that timed out. One that was refused counts only as an error. Each step of the
appends' timeline shows the longest wait that overlapped it.

A latency is at most 1/64 too high. The tables have a dash for a percentile with too few requests:
p99.99 needs 10,000. The JSON gives the nearest of the _count_ values instead, which is then the highest.

With more than 64 logs per worker, the nodes get a larger journal, as *leat.yaml*(5) advises.

# OUTPUT

The default is a table. *--json* prints one object, or one per line for *sweep*, *scale*, *report* and *compare*. A
field's name ends in its unit, and a figure that was not measured is null. _nodes_ leaves out client
nodes. *--html* _FILE_ also writes a self-contained page: a summary with the
date and version, then charts and tables.

The field _bench_ tells the kinds of object apart. *report* prints those of *append*, then those of
*call*, and last one with _peers_ and _doctor_. An object of *call* has _calls_per_s_, _latency_us_,
_rejected_, _errors_, _behind_ (never sent) and _sessions_lost_. If there are any, it also has
_rejected_us_, _first_rejection_, _errors_us_ and _first_error_. _seconds_us_ has the percentiles of
each second, or null if it had too few requests.

With *append* and *call*, *--hdr* _PREFIX_ also writes two files for HdrHistogram's tools.
_PREFIX_.hgrm is the percentile distribution, in microseconds. _PREFIX_.hlog is the interval log,
with a histogram of nanoseconds for each second. Neither has rejected or failed calls.

# EXIT STATUS

0 success; 1 failed or interrupted; 2 wrong usage.

*call* prints its figures and exits with 1 if a call failed, a session ended, or no call was applied.
It writes no page then.

# EXAMPLES

logbench append --local 3 --ack durable --size 64 --in-flight 1 --seconds 3++
logbench call --local 3 --replies direct --in-flight 64++
logbench call --gateways gw:50051 --service book --commands orders.txt --rate 5000 --json >>new.json++
logbench compare old.json new.json++
logbench sustain --size 1024 --in-flight 256 --seconds 60++
logbench sustain --share 50 --in-flight 256 --seconds 300 --html stalls.html++
logbench failover --fault transfer --runs 20 --profile rack

# SEE ALSO

*leat*(1), *leatd*(8)
