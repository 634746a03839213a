leat-keeper(8)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-keeper - compact the topics of a Leat cluster

# SYNOPSIS

*leat-keeper* [_OPTION_...]

# DESCRIPTION

*leat-keeper* compacts the partitions that the local node leads. Run one beside each node, as the
node's user. It keeps no files, and can be stopped or killed at any time. It waits for a node that is
not running.

A partition is compacted when its new records exceed both its compacted size and four segments, or
when tombstones or expired records can be dropped. A compaction rests nine tenths of the time,
unless the partition grows too fast for that. After a forced recovery, a compacted partition
that lost records takes no appends until a keeper or *leat topic compact* has run.

*leat cluster up* starts a keeper for each node. The unit leat-keeper.service starts and stops with
leat.service, and takes *OPTIONS* from /etc/leat/leat-keeper.env.

# OPTIONS

*--socket* _PATH_
	The node's control socket. The default is $LEAT_SOCKET, or else the packages' path.

*--metrics* _ADDRESS_:_PORT_
	Serves /metrics for Prometheus, and /health. /health answers 503 while the node does not answer
	or a partition cannot be compacted.

*--interval-ms* _N_
	The time between two looks at the topics. The default is 5000.

*--memory-mib* _N_
	The memory for one compaction's new keys, 32 bytes each. More keys take further runs. The
	default is 384.

*--rate-mib* _N_
	Reads at most _N_ MiB in a second. The default, 0, is no limit.

*--version*, *--help*
	Print the version or a summary.

# EXIT STATUS

0 after SIGTERM or SIGINT, and 2 for a wrong option.

# SEE ALSO

*leat*(1), *leatd*(8), *leat_stream*(3), docs/topics.md
