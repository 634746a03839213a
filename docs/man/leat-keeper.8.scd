leat-keeper(8)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-keeper - compact topics, and move segments to and from an object store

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

With *--store*, it uploads the segments of the tiered logs that the node leads, downloads segments for
the node's readers, and deletes trimmed objects. All keepers of a cluster need the same store.

*leat cluster up* starts a keeper for each node. The unit leat-keeper.service starts and stops with
leat.service, and takes *OPTIONS* from /etc/leat/leat-keeper.env.

# OPTIONS

A size or a time may have a unit as in *leat*(1), such as 1G or 7d. A bare number has the unit in
the option's name. An address may be :_PORT_ for every IPv4 address.

*--socket* _PATH_
	The node's control socket. The default is $LEAT_SOCKET, or else as in *leat_attach*(3).

*--metrics* _ADDRESS_:_PORT_
	Serves /metrics for Prometheus, and /health. /health answers 503 while the node does not answer,
	a partition cannot be compacted, or the store fails or has lost segments. The metrics include the
	services whose control log the node leads, and the lag of the consumers and groups whose offsets
	are in a log that it leads.

*--interval-ms* _N_
	The time between two looks at the topics. The default is 5000.

*--memory-mib* _N_
	The memory for one compaction's new keys, 32 bytes each, or 64 in a grown topic with a
	retention. More keys take further runs. The
	default is 384.

*--rate-mib* _N_
	Reads at most _N_ MiB in a second. The default, 0, is no limit.

*--version*, *--help*
	Print the version or a summary.

# TIERED STORAGE

*--store* _URL_
	https://HOST[:PORT]/BUCKET[/PREFIX], or the same with http, which sends the records in the clear.
	The default is $LEAT_STORE.

*--virtual-host*
	HOST names the bucket, and the URL has no BUCKET.

*--region* _NAME_
	The default is $AWS_REGION, or else us-east-1.

*--credentials* _FILE_
	Has lines of NAME=VALUE for AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, if needed,
	AWS_SESSION_TOKEN. Other users must have no access to it. The default is the environment.
	The file may have *export*, quotes, comments, CRLF and a byte order mark. Of a file with
	sections, only [default] is read.

*--store-ca* _FILE_
	The certificates to trust, instead of the system's.

*--read-only*
	Never writes or deletes objects. Use it on a copy of a cluster.

*--uploads* _N_, *--downloads* _N_
	The logs that are uploaded, and the segments that are downloaded, at a time. The defaults are 2
	and 4. An upload holds its segment in memory.

*--upload-mib* _N_
	Uploads at most _N_ MiB in a second on average: it rests after a segment of each log. The
	default, 0, is no limit.

*--catch-up-mib* _N_
	Each of the uploads reduces a backlog by at most _N_ MiB in a second, which leaves the disk to the
	appends. The default is 25, and 0 is no limit.

*--part-mib* _N_
	Larger segments are uploaded in parts of this size. The default is 64.

*--store-timeout-s* _N_
	Repeats a request that stalls for so long. The default is 30.

*--delete-after-s* _N_
	Keeps the objects of a trim or a deletion for so long. The default is 86400.

# EXIT STATUS

0 after SIGTERM or SIGINT, and 2 for a wrong option.

# SEE ALSO

*leat*(1), *leatd*(8), *leat_stream*(3), *leat_tier*(3), docs/develop/topics.md, docs/operate/tiering.md
