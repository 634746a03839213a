leat-cluster(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-cluster - run a Leat cluster on this host

# SYNOPSIS

*leat cluster up* [*--nodes* _N_] [*--net* *memif*|*udp*] [*--replicated*] [*--encrypt*] [*--sql*] [*--kv*] [*--kafka*] [*--grpc*] [*--standby*] [*--no-start*]++
*leat cluster status*++
*leat cluster start*|*stop*|*kill* _NODE_++
*leat cluster add* [*--client*] [*--rack* _NAME_]++
*leat cluster replace* _NODE_ [*--rack* _NAME_]++
*leat cluster remove* _NODE_ [*--fewer-replicas*]++
*leat cluster down* [*--purge*]

# DESCRIPTION

These commands create and manage several nodes on one host, for development and tests. They need no
root. All nodes share the host's disk and memory, so the cluster does not survive the loss of the
host. Nothing restarts the nodes after a crash or a reboot: run *leat cluster up* again.

With the default directory, other *leat*(1) commands use the running node with the lowest number.
*--socket*, *--config*, *$LEAT_SOCKET* and an existing _/run/leat_ take precedence.
Programs that use *libleat*(3) find it by the same rule; see *leat_attach*(3). Where
they would not find the cluster, as with another *--dir*, *up* prints an *export LEAT_SOCKET* line.

# COMMANDS

*up*
	Writes the configurations, formats the data directories and starts the nodes in the background.
	Then waits until every log has a leader and every node has caught up. If the directory already
	holds a cluster, starts its stopped nodes; an option that contradicts the cluster is refused.
	If a node fails to start, prints its error and stops the nodes that this command started.

*status*
	Lists each node's state, process, role in the default log and socket. The role is *cache*, *mirror* or
	*-* on a node without a replica of that log.

*start* _NODE_
	Starts one node. If a majority then runs, waits as *up* does.

*stop* _NODE_
	Sends SIGTERM and waits for the node to end. Sends SIGKILL after 30 seconds.

*kill* _NODE_
	Sends SIGKILL and waits for the node to end.

*add*
	Adds a node with the next number, and returns when it holds its replicas. Its configuration is a
	copy of another node's, except for *socket*, *storage* and *log*. The command rewrites *nodes*
	in the other files and keeps your other edits. With memif it restarts the other nodes one at a
	time. *--client* adds a client node, which holds no replicas.

*replace* _NODE_
	Adds a node that takes over the replicas of _NODE_, and then stops _NODE_ and deletes its files.
	_NODE_ may be stopped, and its data may be lost.

*remove* _NODE_
	Moves the node's replicas away, stops it and deletes its files. If _NODE_ is the new node of an
	unfinished *add* or *replace*, this cancels that change. It needs *--fewer-replicas* where
	*leat node remove* does.

*down*
	Stops all nodes and keeps their records.

After an interruption, *up*, *add*, *replace* and *remove* resume when they are run again.

The commands signal only processes that they started. They refuse to stop or delete a
node that was started in another way.

A *leat-keeper*(8) starts and stops with each node, if it is installed beside *leatd*.

# OPTIONS

*--dir* _DIR_
	The cluster's directory, for every command. The default is _$XDG_STATE_HOME/leat/cluster_, or
	_~/.local/state/leat/cluster_. Its file system must support O_DIRECT. Its absolute path may
	have 223 bytes. Clusters in different directories can run at the same time.

*--json*
	Prints one JSON object, for every command. That of *up* and *status* has *dir*, *leader* (0 if
	there is none) and *nodes*. Each node has *node*, *state* (running, unresponsive or stopped),
	*socket*, *config* and *log_file*, and if known *pid*, *role*, *next_offset*, the number of its
	*replicas*, and *membership* (joining, active, leaving or removed).

*--nodes* _N_
	1, 3, 5 or 7, or with udp 8 to 64. The default is 3. Seven nodes found a larger cluster, and the
	others then join it. *add* grows a cluster to 7 nodes with memif, and to 64 with udp.

*--net* *memif*|*udp*
	*memif*, the default for up to 7 nodes, is DPDK over shared memory. Its IP addresses are only
	labels and need no setup. *udp* uses kernel sockets, on loopback addresses that are chosen for
	each cluster.

*--replicated*
	Lets the default log accept appends with *--ack replicated*.

*--encrypt*
	Encrypts the links. The CA and the nodes' certificates are kept in the cluster's directory. Nodes
	that are added later get a certificate too.

*--sql*, *--kv*, *--kafka*, *--grpc*
	Runs *leat-sql*(8), *leat-kv*(8), *leat-kafka*(8) or *leat-grpc*(8) beside each node, on
	127.0.0.1. *up* can add them to an existing cluster. A gateway stops with its node. *up* and
	*start* start the missing ones when the cluster has a quorum. *status* lists their addresses, in
	JSON as each node's *sql*, *kv*, *kafka* and *grpc*.

*--sql-port* _PORT_, *--kv-port* _PORT_, *--kafka-port* _PORT_, *--grpc-port* _PORT_
	The port beside node 1. Node N takes _PORT_ + N - 1. The defaults are 3306, 6379, 9092 and
	50051. With 0, each gateway takes a free port at each start. A running gateway keeps its port.

*--standby*
	Keeps a standby site of one host, whose future node has the configuration _DIR/node101.yaml_. A
	*leat standby serve* runs beside each node, and a *leat standby follow* until *down*. If all nodes
	run, *up* and *start* wait for a new cut. It implies *--encrypt*, and *up* can add it to an encrypted
	cluster. After a promotion, the old nodes are not started again. *down --purge* deletes both sites.
	The JSON of *status* has *standby*, with *node*, *config*, *log_file* and *state* (following, stopped
	or promoted).

*--no-start*
	Writes and formats the nodes without starting them. You can then edit the configuration files,
	except for what the format has fixed: the node ids, *worker.count*, *storage.journal* and
	*default_log*.

*--timeout* _TIME_
	How long *up* and *start* wait for the nodes to answer, and then for a leader. The default is
	60 seconds. Nodes that answer but elect no leader keep running, so that you can examine them.
	For *add*, *replace* and *remove*, how long to wait for the data. Their default is no limit.

*--purge*
	Makes *down* delete all records and the files listed below. Other files in _DIR_ are kept.
	_DIR_ itself is removed if *up* created it and it is empty.

# SMALL ARENAS

If _/dev/shm_ has less than 194 MiB free for each node, *up* creates a cluster with small arenas, and
says so. Three such nodes run in the 64 MiB of a default container. The choice lasts until
*down --purge*.

- Every log but the catalogue is sparse: it takes memory as records arrive, and frees it when it is
  idle or memory is short. An idle node holds a little over 2 MiB.
- Logs and services have segments of 4MiB and arenas of 16MiB by default. Entries of 1MiB still fit.
- Each node's *memory.budget* is its share of _/dev/shm_, and at least 21MiB. That much holds about
  48 logs, of which a service takes eight. A log whose arena exceeds what is left is refused.

*leat restore* creates each log with the arena that it had. If that does not fit, create the log or
topic first, and then restore into it.

If other programs fill _/dev/shm_, appends and new logs wait until they time out. *leat* and
_DIR/nodeN.log_ say why.

# FILES

_DIR/cluster.json_
	What *up* created.

_DIR/nodeN.yaml_
	The configuration of node N; see *leat.yaml*(5). You may edit it and restart the node.

_DIR/dataN_, _DIR/nodeN.log_, _DIR/nodeN.pid_
	Its data directory, its output and its process id.

_DIR/nodeN.NAME.log_, _.old_, _.pid_
	The output of a gateway or keeper, its output before the last start, and its process id. _NAME_
	is sql, kv, kafka or keeper. _DIR/nodeN.sql_ has the local files of leat-sql.

_DIR/nodeN.sock_
	Its control socket. If this path is too long for a socket, the socket is in the next directory.
	_DIR/nodeN.sock.path_ holds the path of a socket that is elsewhere.

_/dev/shm/leat-cluster-UUID_
	The in-memory part of the logs, and the memif sockets.

# ENVIRONMENT

*LEAT_LEATD*
	The program that runs a node. The default is the *leatd*(8) beside *leat*, or else on *$PATH*.
	A wrapper script must *exec* leatd with its arguments.

*LEAT_STORE*, *AWS_REGION*, *AWS_ACCESS_KEY_ID*, *AWS_SECRET_ACCESS_KEY*
	The object store of the keepers that a command starts; see *leat-keeper*(8).

# EXIT STATUS

0 success; 1 failure; 2 wrong usage; 3 there is no cluster in _DIR_, or *status* found no leader; 4
the data was not in place within *--timeout*.

# EXAMPLES

```
leat cluster up
echo hello | leat append
leat cluster kill 1
leat tail
leat cluster start 1
leat cluster down --purge
```

# SEE ALSO

*leat*(1), *leatd*(8), *leat.yaml*(5)
