leatd(8)

; SPDX-License-Identifier: Apache-2.0

# NAME

leatd - a node of a Leat cluster

# SYNOPSIS

*leatd* *--config* _FILE_ [*--check*]++
*leatd* *--config* _FILE_ *--link* _NODE_ [*--seconds* _TIME_] [*--timeout* _TIME_]++
*leatd* *--help* | *--version*

# DESCRIPTION

Runs one node in the foreground. Its worker threads serve the network port, the disk and the clients
on this host, and replicate the logs with Raft. *worker.lcore* pins them to cores. Create the data
directory once with *leat format* *--config* _FILE_.

# OPTIONS

*-c*, *--config* _FILE_
	The node's configuration. See *leat.yaml*(5).

*--check*
	Validates the configuration and exits. Changes nothing. If the data directory is formatted,
	*worker.count* must be the number that it was formatted for.

*--link* _NODE_, *--seconds* _TIME_, *--timeout* _TIME_
	Runs the test of *leat doctor --link* instead of a node, and prints its figures as JSON. See
	*leat*(1).

*-h*, *--help*, *-V*, *--version*
	Prints the usage or the version.

# SIGNALS

*SIGTERM*, *SIGINT*
	Clean shutdown: the node refuses new appends, transfers leadership and flushes its disk. It
	does not wait for requests that need a leader. A change that is under way then fails with
	LEAT_EDEADLINE, and may still take effect.

*SIGHUP*
	Reopens *log.file*. A node without a log file shuts down.

*SIGUSR1*
	Like *SIGTERM*. After a forced recovery, a client node sends it to itself, and then starts again
	in the same process.

Killing the process loses no acknowledged record.

# FILES

Logs are stored in *storage.data_dir*. Their newest bytes are also in *memory.arena_dir*, on tmpfs.

# EXIT STATUS

*0*
	Clean shutdown.

*1*
	The node could not start, or did not shut down cleanly.

*2*
	Invalid configuration or usage. That includes a port that would cut the host off its network.

*6*
	Fail-stop: a write or flush failed, and the node stopped itself.

# SEE ALSO

*leat*(1), *leat-cluster*(1), *leat-keeper*(8), *leat.yaml*(5), *logbench*(1)
