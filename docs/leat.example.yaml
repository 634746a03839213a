# SPDX-License-Identifier: Apache-2.0
# A node of a Leat cluster: every key, explained. To begin with: leat.single.yaml (one node, runs as it is
# copied) and leat.rack.yaml. Required ones are marked; a value that is a default
# is the development profile's, and the rack profile's stands in brackets. Defaults of
# default_log, raft.window and raft.heartbeat give way where they do not fit what is said here.
# Relative paths begin at this file's directory. Sizes: 4096, 64KiB, 16MiB, 1GiB. Times: 5us, 150ms,
# 1s, 10min. An unknown, misspelled or repeated key is an error that names its line. `leat format` makes the
# directories that are named here and missing.

# Required. The cluster's identity, the same on all nodes; make one with `cat /proc/sys/kernel/random/uuid`.
cluster: 5f0c1d52-6f2e-4c4e-9d7c-2a9a6f0e3b11

# Required. This node's id in the list below.
node: 1

# development: a laptop or a virtual machine, floating threads, small memory.
# rack: real cards, short timeouts, workers that spin (give each a core: worker.lcore). Sets the defaults of what follows.
profile: development

# Required. All nodes of the cluster, this one included: 1, 3, 5 or 7, the same list on every node.
# mac is optional: without it the address is asked for by ARP. workers: that node's worker count, where
# it differs from this one's. port: that node's udp_port, where it differs. With net.kind udp, `host: NAME`
# may replace ip, and nodes with different ports may share an address.
nodes:
  - {id: 1, ip: 10.77.0.1}
  - {id: 2, ip: 10.77.0.2, mac: "02:00:0a:4d:00:02"}
  - {id: 3, ip: 10.77.0.3}

# Where clients on this host attach. At most 107 bytes as an absolute path.
socket: /run/leat/leat.sock

net:
  # Required. udp: kernel sockets, needs no root, works across routers. The others use DPDK.
  # memif: shared memory between nodes of one host, needs no root, one trust domain, not
  # for production. af_packet, af_xdp: a kernel interface. pci: a card bound to vfio-pci.
  kind: memif
  # af_packet and af_xdp: the interface's name; pci: the card's address, like 0000:3b:00.0.
  interface: veth-leat1
  # memif: the directory of the sockets, shared by all nodes of the host.
  memif_dir: run/memif
  # Worker w of a node listens on udp_port + w.
  udp_port: 7400
  # Bytes of an IP packet, 1280 to 9000 (af_xdp: to 1500): what the whole path takes, tunnels included.
  mtu: 1500
  # udp: the socket buffer to ask for, as the kernel counts it. Without root the kernel grants at most
  # twice net.core.rmem_max. Senders of kind udp keep within what was granted. [32MiB]
  socket_buffer: 8MiB
  # Packet memory in huge pages. [true]
  huge_pages: false

storage:
  # Required. Made by `leat format`; its filesystem must take O_DIRECT (ext4, xfs).
  data_dir: data/node1
  # Each worker's ring of newest bytes: a power of two, 32MiB to 512MiB. Half a MiB for each log that is busy
  # makes for long writes; each start reads all of it. Taken by `leat format`; later changes have no effect.
  journal: 32MiB
  # Journal writes in flight at one time: 1 to 4.
  writes_in_flight: 1
  # Segments made ahead of need: 1 to 8. [4]
  segments_ahead: 2
  # They are written with zeros, not only reserved. A disk with bandwidth to spare then ends each write sooner; any
  # other takes half of the appends or fewer. [true]
  zero_segments: false
  # Bytes a second that are read of sealed segments, to find damage and repair it; 0: none. [100MiB]
  scrub: 10MiB

memory:
  # On tmpfs: the logs' newest bytes, which survive the death of the process but not of the machine.
  # Without it /dev/shm/leat-<uid>.
  arena_dir: /dev/shm/leat-node1
  # What the arenas of all logs may take together: a log that would not fit is not created. The
  # smallest of the nodes' counts. [64GiB]
  budget: 4GiB

log:
  # Without it the log goes to stderr; why a node does not start is said there in any case.
  file: run/node1.log
  # error, warning, info or debug.
  level: info

worker:
  # 1 to 16, each with a thread, a queue and a journal of its own; log N lives on worker N modulo count.
  # Fixed at format.
  count: 1
  # What an idle worker does. block: sleep until it is woken; for shared hosts. spin: poll; needs a core of its own.
  # yield: poll, and let other tasks run. sleep: poll, with sleeps of up to 4 ms. [spin]
  idle: block
  # The core that worker 0 is pinned to; -1: it floats.
  lcore: -1
  # Or a core for each worker:
  # lcores: [2, 3]
  # Memory, in arena_dir, of each worker for notes when its logs got how far: for `logbench breakdown`. 0: off.
  trace: 0

raft:
  # A follower that hears no leader for a time drawn from this range stands for election.
  # [5ms, 10ms]
  election_timeout: [150ms, 300ms]
  # At most a third of the range's beginning. [1ms]
  heartbeat: 30ms
  # A worker that does not spin waits this long for a silent peer, though the election timeout is over; one that spins
  # four times as long as it was kept from its core in the last minute, up to this. 0ms: the timeout alone counts.
  patience: 100ms
  # After a power cut, a replica may be unable to rule out that it lost its newest journal record.
  # An election that needs its vote waits this long for the absent nodes. 0ms: it does not wait.
  recovery_wait: 30s
  # Bytes sent to a peer and not yet acknowledged: twice the largest entry and 256KiB, at most a quarter of the
  # arena. [16MiB]
  window: 4MiB

sessions:
  # How long a session outlives its client's connection, by the leader's monotonic clock. A new
  # leader counts again. An attached client keeps its session however long it is idle.
  expire: 10min

clock:
  # How long a step of the wall clocks (of a majority of the nodes) must last before timestamps and
  # retention follow it. Raise it if a wrong time can last longer before it is corrected.
  step_after: 60s

# Log 1, `default`. Taken when the cluster is formatted and the same on every node; later changes of
# these have no effect.
default_log:
  # A power of two, at least 1MiB. [64MiB]
  segment: 16MiB
  # A power of two, at least two segments. [256MiB]
  arena: 32MiB
  # At most a quarter of the segment. [4MiB]
  largest_entry: 1MiB
  # Whether appends may ask to be acknowledged from the memory of a majority.
  replicated: false

# Who may attach beside this node's user and root, by number, and make logs. Others' logs it may use
# as far as `leat log allow` says. Handing over leadership and accepting losses stay with those two.
clients:
  uids: [1000]
  gids: []

# What each user that is neither the node's nor root may take.
quotas:
  # Attached clients at one time.
  sessions: 16
  # Of their rings.
  memory: 256MiB
  # Logs created. Their arenas leave as much of memory.budget to others as they take.
  logs: 16
  # What these logs keep on each node's disk, together: each is created with `--retention-bytes`. Files of some segments
  # come on top. 0: no limit, and logs may keep everything.
  disk: 16GiB
