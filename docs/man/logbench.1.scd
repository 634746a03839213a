logbench(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

logbench - measures a Leat cluster, and in the same run the limits of the host

# SYNOPSIS

*logbench* *limits* [_options_]++
*logbench* *append* | *tail* *--local* _NODES_ | *--attach* _SOCKET_ [_options_]++
*logbench* *breakdown* | *failover* | *sustain* | *sweep* | *scale* [_options_]++
*logbench* *--help*

# DESCRIPTION

All but *limits* and *--attach* start a private cluster of this build's *leatd*(8) in a temporary directory below
*--directory*, and leave nothing of it; what is appended with *--attach* stays in that node's log *default*. *--help* lists the options; one that a command does not use is refused.

*--net* chooses the private cluster's network: *memif*, *udp* (on loopback), *af_packet* or *af_xdp*. The last two use
veth pairs and a bridge in a private network namespace. *af_xdp* needs root, and *af_packet* needs root or user namespaces.

*limits*
	What the machine can do: round trips over shared words and over the raw port, the durable write of 4 KiB, alone and
	of as many writers as nodes, bytes a second that the disk takes and gives, and how long a thread that spins is kept
	from its core. Where there are more writers than cores, those that spin share a process on each core.

*append*
	Clients append: latency, rate, and a time line by 100 ms in which segments' rolls, trims and elections are marked.

*tail*
	Readers follow while clients append, then one replays the log.

*breakdown*
	The median of each stage of an append's way.

*sustain*
	The log keeps little (*--retain*), so that its segments roll, are trimmed, unlinked and made anew; with *--share* an open loop
	of so much of the top rate, which is measured first. Bytes a second that the nodes wrote, each by its own count, beside the disk's; the longest wait beside the
	longest write of a disk and, in an open loop, the longest hiccup of a thread that spins; and the campaigns in any log,
	with what the nodes said of them on standard error.

*failover*
	The leader is killed, stopped or asked to hand over, again and again: how long a client at another node waits.
	Appends that failed are counted, and so is the wait of a transfer that began and failed. Its time line has the runs one behind the other.

*sweep*
	append, over all combinations of lists of sizes, windows, clients, levels, logs and nodes. A point in which nothing ended
	is measured again for four times as long, and said.

*scale*
	append, one thing at a time: logs, nodes, clients, and the length of the log with the time of a restart and the speed
	of *leat verify*, of a scrub without a rate, and of bare reads of another replica.

# HOW IT COUNTS

Latency is of the appends that were meant to be sent within the measured window, whenever they end: those in flight at
the stop are waited for, and in an open loop (*--rate*, *--share*) those that were due and could not be started count with
their age. An interval of the time line has the longest wait that was under way in it.

For more than 64 logs a worker the nodes get a larger journal, as *leat.yaml*(5) advises.

# OUTPUT

A table; with *--json* one object on stdout, of *sweep* and *scale* one a line; with *--html* _FILE_ also a page of charts that
needs nothing else. Times in the objects are in the unit that their name ends with.

# EXIT STATUS

0 measured; 1 failed or interrupted; 2 usage.

# EXAMPLES

logbench append --local 3 --ack durable --size 64 --in-flight 1 --seconds 3++
logbench sustain --size 1024 --in-flight 256 --seconds 60++
logbench sustain --share 50 --in-flight 256 --seconds 300 --html stalls.html++
logbench failover --fault transfer --runs 20 --profile rack

# SEE ALSO

*leat*(1), *leatd*(8)
