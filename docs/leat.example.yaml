# SPDX-License-Identifier: Apache-2.0
# Every configuration key of a node. Start from leat.single.yaml or leat.rack.yaml instead of this
# file. Defaults shown are the development profile's, with the rack profile's in brackets. The
# defaults of default_log, raft.window and raft.heartbeat adapt to the other settings.
#
# Relative paths start at this file's directory, and `leat format` creates missing directories. An
# unknown or repeated key is an error. `man leat.yaml` has the syntax of sizes and durations.

# Required. The same on all nodes. Generate one with `cat /proc/sys/kernel/random/uuid`.
cluster: 5f0c1d52-6f2e-4c4e-9d7c-2a9a6f0e3b11

# Required. This node's id in the list below.
node: 1

# Selects the defaults of the other keys. development: shared cores and little memory. rack: short
# timeouts, and workers that spin on dedicated cores (worker.lcores).
profile: development

# Required. 1 to 64 entries, including this node's. A new cluster is formatted with the same 1, 3, 5
# or 7 nodes in every file. After that, the cluster keeps its own node table, and the entries of other
# nodes are only address hints. A node that joins needs only its own entry. With net.kind memif a
# node reaches only the nodes in this list, which has at most 8 entries.
# Optional fields: rack (a log's replicas are spread over racks), mac (default: found by ARP),
# workers (if that node's worker.count differs) and port (if its udp_port differs). With net.kind
# udp, `host: NAME` may replace ip, and nodes with different ports may share an address.
nodes:
  - {id: 1, ip: 10.77.0.1, rack: a}
  - {id: 2, ip: 10.77.0.2, rack: b, mac: "02:00:0a:4d:00:02"}
  - {id: 3, ip: 10.77.0.3, rack: c}

# Where clients on this host attach. At most 107 bytes as an absolute path.
socket: /run/leat/leat.sock

# `leat standby promote --drill` sets this in the configuration that it writes. [false]
# drill: true

net:
  # Required. udp: kernel sockets, needs no root, works across routers. The others use DPDK.
  # memif: shared memory between nodes of one host, needs no root, one trust domain, not
  # for production. af_packet, af_xdp: a kernel interface. pci: a card (see hardware.md).
  kind: memif
  # af_packet and af_xdp: the interface's name; pci: the card's address, like 0000:3b:00.0.
  interface: veth-leat1
  # af_packet and pci: a second interface, which takes over when the link is down.
  # backup: veth-leat1b
  # af_packet, af_xdp and pci: the router for peers outside this node's subnet. Set both or neither.
  # gateway: 10.77.0.254
  # netmask: 255.255.255.0
  # af_packet, af_xdp and pci: the 802.1Q id of every frame, 1 to 4094.
  # vlan: 300
  # af_packet, af_xdp and pci: device arguments for DPDK's driver, as KEY=VALUE,KEY=VALUE.
  # arguments: safe-mode-support=1
  # memif: the directory of the sockets, shared by all nodes of the host.
  memif_dir: run/memif
  # Worker w of a node listens on udp_port + w.
  udp_port: 7400
  # The MTU of the whole path, including tunnels: 1280 to 9000, or to 1500 with af_xdp.
  mtu: 1500
  # udp: the socket buffer to ask for, as the kernel counts it. Without root the kernel grants at most
  # twice net.core.rmem_max. Senders of kind udp keep within what was granted. [32MiB]
  socket_buffer: 8MiB
  # Packet memory in huge pages. [true]
  huge_pages: false
  # pci: the card sends cleartext from the arenas, without a copy. [true]
  # zero_copy: true
  # Without a `security` section, only this lets links leave the host. Anybody on the network can
  # then read and forge records.
  # cleartext: false

storage:
  # Required. Its file system must support O_DIRECT (ext4, xfs).
  data_dir: data/node1
  # The size of each worker's journal: a power of two, 32MiB to 512MiB. Allow half a MiB for each
  # busy log. Every start reads all of it. Fixed at format.
  journal: 32MiB
  # How workers reach the disk: io_uring, threads or auto. Both ways are equally durable. auto uses
  # threads where io_uring is not available. [io_uring]
  io: auto
  # A core for io_uring's submission thread (SQPOLL), so that the workers make no system call for
  # their disks. The thread spins there. -1: the workers submit their own requests.
  poll_lcore: -1
  # Journal writes in flight at one time: 1 to 4.
  writes_in_flight: 1
  # Segment files to prepare in advance: 1 to 8. [4]
  segments_ahead: 2
  # Fill new segments with zeros. This can shorten writes on a disk with spare bandwidth. It writes
  # each new segment twice, which lowers the rate on any other. [true]
  zero_segments: false
  # Bytes per second at which sealed segments are verified. 0 turns this off. [100MiB]
  scrub: 10MiB

memory:
  # A directory on tmpfs for the arenas, which survive a crash but not a reboot. The default is
  # /dev/shm/leat-<uid>.
  arena_dir: /dev/shm/leat-node1
  # The total size of all arenas. A log that exceeds any node's budget is not created. [64GiB]
  budget: 4GiB
  # How long a sparse log takes no append before it frees its memory and spare segments.
  idle_after: 10s
  # For segments that readers get from other nodes or the object store, beside the budget. [2GiB]
  segment_cache: 256MiB

log:
  # The default is stderr. A failure to start is always printed there too.
  file: run/node1.log
  # Administrative requests and refused access, as JSON lines. The default is the node's own log.
  # audit: run/node1.audit.log
  # error, warning, info or debug.
  level: info

worker:
  # 1 to 16. Each worker has its own thread, queue and journal. Worker N modulo count hosts log N.
  # Fixed at format.
  count: 1
  # What an idle worker does. block: sleep until it is woken; for shared hosts. spin: poll; needs a core of its own.
  # yield: poll, and let other tasks run. sleep: poll, with sleeps of up to 4 ms. [spin]
  idle: block
  # On a host with a CPU quota or stolen time, 500us shortens the tail latency and raises the median.
  # The worker then reads its clients' rings at most that often. It needs idle: block. 0 is off.
  pace: 0
  # The core that worker 0 is pinned to. -1 leaves it unpinned.
  lcore: -1
  # Or a core for each worker:
  # lcores: [2, 3]
  # The size of each worker's trace buffer in arena_dir, for `logbench breakdown`. 0 turns it off.
  trace: 0

raft:
  # A follower starts an election after a random time from this range without a leader. [5ms, 10ms]
  election_timeout: [150ms, 300ms]
  # At most a third of the shortest election timeout. [1ms]
  heartbeat: 30ms
  # The election grace period. A worker that does not spin waits this long for a silent peer. A
  # worker that spins waits four times its longest stall of the last minute, up to this. 0ms turns
  # it off.
  patience: 100ms
  # Bytes in flight to a follower: at least twice the largest entry plus 256KiB, and at most a
  # quarter of the arena. [16MiB]
  window: 4MiB

sessions:
  # How long a session outlives its client's connection, by the leader's monotonic clock. A new
  # leader counts again. An attached client keeps its session however long it is idle.
  expire: 10min

clock:
  # How long a step of the wall clocks (of a majority of the nodes) must last before timestamps and
  # retention follow it. Raise it if a wrong time can last longer before it is corrected.
  step_after: 60s

metrics:
  # Serves Prometheus metrics at /metrics, and the node's health at /health, without authentication.
  # Off by default. ":9400" means every IPv4 address of the host.
  # listen: 127.0.0.1:9400

# Use the same values on every node.
placement:
  # The replicas of a node that is silent for this long, or whose disk is stuck, are rebuilt on other
  # nodes. 0 means never.
  dead_after: 10min
  # Bytes per second at which each new replica catches up. 0 means no limit.
  rebuild_rate: 100MiB
  # A leader hands over to the log's preferred node once that node's replica has been intact for this
  # long. Replicas are rebalanced onto a node that has been up for this long. 0 turns both off, except
  # for the spread over racks. With 0, a leader with slow or lossy links or a slow disk keeps its logs too.
  balance_after: 30s
  # What a node keeps of a log that its clients use and that it has no replica of: cache (the log's
  # end, in memory) or full (all of it, on disk).
  mirrors: cache
  # That copy is deleted after this long without a client.
  mirror_idle: 10min

# The settings of log 1, `default`. They are the same on every node, and fixed at format.
default_log:
  # A power of two, at least 1MiB. [64MiB]
  segment: 16MiB
  # A power of two, at least two segments. [256MiB]
  arena: 32MiB
  # At most a quarter of the segment. [4MiB]
  largest_entry: 1MiB
  # Whether appends may ask to be acknowledged from the memory of a majority.
  replicated: false

# Encrypts and authenticates the links between nodes (docs/operate/security.md). Without these keys they
# must stay on loopback or memif, or need net.cleartext. The node reloads the three files when
# they change.
security:
  # One or more CA certificates, in PEM.
  # ca: ca.crt
  # This node's certificate, from `leat cert issue`. Intermediate CAs may follow it.
  # certificate: node1.crt
  # Its private key. Only its owner may have access to the file.
  # key: node1.key
  # Accepts cleartext until every other node encrypts. Set it to convert a running cluster.
  # migrate: false
  # The time after which each link gets new keys.
  # rekey: 10m

# Who may attach and create logs, besides root and the node's user. `leat log allow` grants access
# to other users' logs.
clients:
  uids: [1000]
  gids: []

# Limits for each user other than root and the node's user.
quotas:
  # Attached clients at one time.
  sessions: 16
  # The total size of their rings.
  memory: 256MiB
  # The number of logs. A user's arenas must leave as much of memory.budget free as they use.
  logs: 16
  # The sum of the logs' --retention-bytes, which each log then needs. The files take a few segments
  # more. 0 means no limit.
  disk: 16GiB
