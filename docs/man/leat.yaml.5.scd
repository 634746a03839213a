leat.yaml(5)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat.yaml - configuration of a Leat node

# DESCRIPTION

A node reads one YAML file at start.
Relative paths begin at the file's directory. An unknown, misspelled or repeated key is an error that
names its line. docs/leat.example.yaml has every key with its default for both profiles;
docs/leat.single.yaml is a single node that runs as it is copied, docs/leat.rack.yaml a node in a rack.
*leat format* makes the directories that are named and missing.

# VALUES

Letter case does not matter in sizes, durations, booleans and choices such as *log.level*. A section
without keys takes its defaults.

Sizes
	Bytes, or a number and a unit: 4096, 64KiB, 16M, 16 MiB, 1.5GB. All units are powers of 1024: K,
	KB, Ki and KiB are the same, and likewise M, G, T and P. A fraction of a byte is rounded down.
	Other than 0, a number without a unit is refused if it is below 4096 for *storage.scrub*,
	*placement.rebuild_rate* and *worker.trace*, or below 1MiB for *quotas.disk*.

Durations
	A number and a unit: ns, us, ms, s, m or min, h, d, w, y (365 days), or their full names. Examples
	are 150ms, 1.5h and 7 days. Several terms add up, with the larger unit first: 1h30m. Only 0 needs
	no unit.

Booleans
	true, yes or on; false, no or off.

Paths
	Neither ~ nor variables are expanded. A path that begins with ~ is refused. A path with $NAME is
	refused unless a file or directory of that literal name exists.

The file may have at most 1MiB, 16 levels of nesting, 256 anchors, 256 aliases and 10,000 YAML
tokens.

# KEYS

*cluster*, *node*, *nodes*
	Required. *cluster* is the cluster's UUID and *node* this node's id. *nodes* has 1 to 64 entries. Each
	entry has an _id_ and an _ip_ or _host_, and may have a _rack_, a _port_, a _mac_ and a count of _workers_. _host_ is a name, which only kind udp resolves. _port_ replaces
	*net.udp_port* for that node; worker w uses _port_ + w. Nodes of kind udp may share an address if their ports differ.
	_rack_ is a name of 1 to 31 letters, digits or .-\_/: characters. A log's replicas are spread over racks.

	A new cluster is formatted with the same 1, 3, 5 or 7 nodes in every file. After that, the cluster keeps its
	own node table, and the entries of other nodes are only address hints. A node that joins needs only its own
	entry. With kind memif, a node reaches only the nodes that *nodes* listed at its start, and *nodes* has at
	most 8 entries.

*profile*
	*development* or *rack*: selects the defaults of the other keys.

*socket*
	Where clients on this host attach.

*drill*
	Set by *leat standby promote --drill*. The node belongs to a drill, even if its data directory is made again.
	It gives no backup, adds no node, and its keeper does not change the object store.

*net*
	*kind* (required: memif, af_packet, af_xdp, pci or udp), *interface*, *memif_dir*, *udp_port*, *mtu*
	(1280 to 9000, with af_xdp to 1500: what the whole path takes), *huge_pages*, *socket_buffer* (udp: 128KiB to 1GiB).
	Kind udp uses kernel sockets and needs no root. The other kinds use DPDK. One cluster may mix udp, af_packet,
	af_xdp and pci.

	These keys need kind af_packet, af_xdp or pci:++
*gateway* and *netmask*: peers outside the node's subnet are reached through the gateway. The netmask may be a prefix length.++
*vlan*: the 802.1Q id of every frame, 1 to 4094.++
*backup*: a second interface, which takes over when the link is down. Not with af_xdp.++
*arguments*: device arguments for DPDK's driver, as KEY=VALUE,KEY=VALUE. Unless they have that key, an E810 also gets rx_low_latency=1, and a Solarflare card perf_profile=low-latency.++
*zero_copy*: the card sends cleartext from the arenas, without a copy. Only with pci. The default is true.++
*cleartext*: allows links without *security* beyond loopback. Anybody on the network can then read and forge records. The default is false.

*storage*
	*data_dir* (required): the data directory.++
*journal*: the size of each worker's journal, 32MiB to 512MiB, fixed at format. A worker holds 1,024 logs for each 32MiB. Allow half a MiB for each busy log.++
*io*: io_uring, threads, or auto, which uses threads where io_uring is not available. All are equally durable. The default is auto, and io_uring in the rack profile.++
*poll_lcore*: a core on which io_uring's submission thread spins, so that workers make no system call for their disks. No worker may have it. The gain has not been measured. The default is -1, for no such thread.++
*writes_in_flight*: concurrent journal writes, 1 to 4.++
*segments_ahead*: segment files to prepare in advance, 1 to 8.++
*zero_segments*: fill new segments with zeros. Use it only on a disk with spare bandwidth.++
*scrub*: bytes per second at which sealed segments are verified; 0 turns this off.

*memory*
	*arena_dir*: a directory on tmpfs for the logs' arenas.++
*budget*: the total memory of all arenas. A sparse arena counts the pages that it holds.++
*segment_cache*: the memory for segments that are fetched from replicas or the object store.++
*idle_after*: how long a log with a sparse arena takes no append before it frees its memory and spare segments.

*log*
	*file*, *level*: the node's own log. A failure to start is also printed on stderr.++
*audit*: the file of the audit log, which records administrative requests and refused access. Without it, these lines go to the node's own log, at every level.

*worker*
	*count* (1 to 16, fixed by format), *idle* (block, spin, yield or sleep), *lcore* (of worker 0) or *lcores*
	(one for each worker), *trace* (the size of each worker's trace buffer for
	*logbench breakdown*; 0 turns tracing off).++
*pace*: for a host with a CPU quota or stolen time, such as 500us; at most 10ms. The worker reads its clients' rings at most that often, never spins, and writes replicated appends to disk within 50 ms instead of 8 ms. The tail latency falls, and the median rises. It needs *idle: block*. 0, the default, turns pacing off.

*raft*
	*election_timeout*: the range from which a follower draws its timeout.++
*heartbeat*: the heartbeat interval.++
*patience*: the election grace period, for a worker that does not spin or has recently stalled.++
*window*: the bytes that a leader may have in flight to a follower.

*sessions*
	*expire*: how long a session outlives its client's connection, by the leader's monotonic clock.
	An attached client keeps its session however long it is idle.

*clock*
	*step_after*: how long a step of more than a second must last, in the wall clocks of a majority
	of the nodes, before timestamps and retention follow it.

*placement*
	*dead_after*: how long a node may be silent, or its disk stuck, before its replicas are rebuilt on other nodes; 0 means never.++
*rebuild_rate*: bytes per second at which each new replica catches up; 0 means no limit.++
*balance_after*: how long a log's preferred leader must be intact before it takes over, and a node up before replicas are rebalanced onto it; 0 turns both off, except for the spread over racks. With 0, a leader with slow or lossy links or a slow disk also keeps its logs. The fault of a link is remembered for this long, or for 30 seconds if it is 0.++
*mirrors*: what a node keeps of a log that it has no replica of: *cache*, its end in memory, or *full*.++
*mirror_idle*: how long a node keeps that copy of a log that none of its clients uses.

*metrics*
	*listen*: _ADDRESS_:_PORT_ at which the node serves /metrics and /health over HTTP. Off by default.

*default_log*
	*segment*, *arena*, *largest_entry*, *replicated*: the settings of log 1, fixed at format.

*quotas*
	*sessions*, *memory*, *logs*, *disk*: limits for each user other than root and the node's user. Unless
	*disk* is 0, each of the user's logs needs a retention in bytes, and their sum must fit.

*security*
	*ca*, *certificate*, *key*: PEM files that encrypt and authenticate the links between nodes. Without them
	the links are cleartext, which beyond loopback needs *net.cleartext*. The node reloads the files when they change. Only its owner may have access to
	the key. *migrate*: accept cleartext until every other node encrypts. *rekey*: the time after which each
	link gets new keys, 10m by default.

*clients*
	*uids*, *gids*: who may attach, besides root and the node's user. A gateway without logins serves the same users, whom *leat status --json* lists in *admitted*. *leat log allow* grants access to logs.

# SEE ALSO

*leatd*(8), *leat*(1)
