logbench(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

logbench - measure a Leat cluster and the limits of its host

# SYNOPSIS

*logbench* *limits* [_options_]++
*logbench* *append* | *tail* *--local* _NODES_ | *--attach* _SOCKET_ [_options_]++
*logbench* *report* *--attach* _SOCKET_ [*--html* _FILE_] [*--directory* _DIR_]++
*logbench* *breakdown* | *failover* | *sustain* | *txn* | *topics* | *sweep* | *scale* [_options_]++
*logbench* *grow* | *idle* | *rebuild* | *move* | *many* | *cache* | *tier* [_options_]++
*logbench* *--help*

# DESCRIPTION

Except with *limits* and *--attach*, logbench starts a private cluster of this build's *leatd*(8) in
a temporary directory below *--directory*, and removes it afterwards. With *append* or *tail* and
*--attach*, the records stay in that node's log *default*. *--help* lists the options. An option that a command does not use
is refused.

*--encrypt* encrypts the private cluster's links. *--rekey* _TIME_ does the same, with new keys after 1s, 10s, 60s
or 600s. *--pace* _TIME_ sets the nodes' *worker.pace* to 100us, 250us, 500us, 1ms or 2ms.

*--net* chooses the private cluster's network: *memif*, *udp* (on loopback), *af_packet* or *af_xdp*. The last two use
veth pairs and a bridge in a private network namespace. *af_xdp* needs root, and *af_packet* needs root or user namespaces.

*limits*
	Measures the host without Leat: round trips over shared memory and over the raw port, a durable
	4 KiB write alone and with one writer per node, disk bandwidth, and the pauses of a spinning
	thread.

*append*
	Measures the latency and rate of appends. A timeline in steps of 100 ms marks new segments, trims
	and elections. *--follower* puts the clients on a follower's host.

	*--partitions* _N_ appends to the topic logbench-_N_, with a key of 8 bytes beside each value of *--size*.
	With *--attach*, logbench creates the topic unless it exists, moves no leader, and does not delete it.
	*--linger* _TIME_ gathers up to half of *--in-flight* by partition: see *leat_append*(3).

	*--loss* _PERCENT_, *--delay* _TIME_ and *--bottleneck* _MBITS_ put a switch between the nodes. The delay
	is for one direction. The bottleneck is the rate to each node, behind a queue of 128 KiB. The switch
	shares the host's cores, so compare with *--loss 0*. It needs one worker, and a network other than *memif*.

*tail*
	Measures readers that follow the log during appends, and then one that replays it.

*report*
	Runs a standard set of loads against a deployed cluster, and writes one page, by default
	_logbench.html_. Run it on a node's host, as root or the node's user, with *--directory* on that
	node's disk. It creates a log that this node leads, keeps at most 1 GiB in it, and deletes it.
	Each load runs for 10 seconds, with durable and then with replicated appends: 64 bytes with 1, 64
	and 4,096 in flight, 1 KiB with 4,096, 64 KiB with 64, and 288 bytes at 10,000, 100,000 and
	500,000 a second. The loads saturate the cluster and slow its other logs.

*breakdown*
	Prints the median time of each stage of an append.

*sustain*
	Appends to a log with a small retention (*--retain*), so that segments are trimmed and recycled.
	*--share* first measures the top rate, then offers that percentage of it. The result compares
	the bytes written with the disk's bandwidth, and the longest append with the longest disk write
	and pause. It also counts elections, and prints their log lines on stderr.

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

# METHOD

Latency covers every append that was due within the measured time. Appends that are in flight at the
end are awaited. With *--rate* or *--share*, an append that was due but never started counts with
its age. Each step of the timeline shows the longest wait that overlapped it.

With more than 64 logs per worker, the nodes get a larger journal, as *leat.yaml*(5) advises.

# OUTPUT

The default is a table. *--json* prints one object, or one per line for *sweep* and *scale*. A
field's name ends in its unit. *--html* _FILE_ also writes a self-contained page: a summary with the
date and version, then charts and tables.

# EXIT STATUS

0 success; 1 failed or interrupted; 2 wrong usage.

# EXAMPLES

logbench append --local 3 --ack durable --size 64 --in-flight 1 --seconds 3++
logbench sustain --size 1024 --in-flight 256 --seconds 60++
logbench sustain --share 50 --in-flight 256 --seconds 300 --html stalls.html++
logbench failover --fault transfer --runs 20 --profile rack

# SEE ALSO

*leat*(1), *leatd*(8)
