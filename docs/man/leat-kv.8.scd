leat-kv(8)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-kv - replicated cache and lock service with the Redis protocol

# SYNOPSIS

*leat-kv* [_OPTION_...]

*leat-kv user add* _NAME_ [*--uid* _UID_] [_OPTION_...]++
*leat-kv user remove* _NAME_ [_OPTION_...]++
*leat-kv user list* [_OPTION_...]++
*leat-kv user allow-anonymous* [_OPTION_...]

# DESCRIPTION

*leat-kv* serves the keys and locks in one log of the local node. Run one beside each node, as the
node's user. Commands are linearizable, and a write is answered when it is durable on a majority.

It supports Redis's commands for strings, counters, hashes, sets, sorted sets, expiry, SCAN,
transactions, Lua scripts, and publish and subscribe. It has no lists or streams. Every gateway answers
Sentinel's commands, so that clients find a healthy one. /usr/share/doc/leat/reference/kv-commands.md lists the
commands and limits.

*user add* creates or changes a user of all gateways, and reads the password from stdin. The user
has the grants of _UID_. Without *--uid*, an existing user keeps its uid, and a new one gets an
unused one, which has no grants. Once a user exists, every client must log in. Until then, a client on
loopback has the rights that the node gives its uid.
After the last user is removed, nobody can log in until *user add* or *user allow-anonymous* runs.

# OPTIONS

*--config* _FILE_, *--socket* _PATH_
	The local node. The default is $LEAT_SOCKET, or else as in *leat_attach*(3).

*--listen* _ADDRESS_:_PORT_
	Where clients connect. The default is 127.0.0.1:6379. An address beyond loopback needs TLS and
	a user, or *--allow-insecure*.

*--tls-cert* _FILE_, *--tls-key* _FILE_
	Accept only TLS, with this certificate chain and key. SIGHUP reloads them.

*--log* _NAME_
	The log that holds the keys. It is created if it is missing. The default is kv.

*--max-memory* _BYTES_
	Sets the memory budget for all gateways of the log. A new log has 256MiB.

*--history-bytes* _BYTES_
	The changes kept for LEAT.WATCH, rounded down to a power of two. The default is 16MiB.

*--client-memory* _BYTES_
	While the buffers of all connections take more, the largest is closed. The default is 1GiB.

*--announce* _HOST_:_PORT_
	The address that Sentinel clients are told. The default is that of *--listen*. Give it if that
	is a wildcard.

*--master-name* _NAME_
	The name for which Sentinel clients ask. By default, both the log's name and mymaster work.

*--metrics* _ADDRESS_:_PORT_
	Serve Prometheus metrics at /metrics, and a health check at /health.

*--unhealthy-ms* _MILLISECONDS_
	After so long without its node or a majority, the gateway fails PING, /health and waiting
	calls. The default is 2000.

*--max-connections* _COUNT_
	The default is 1024.

*--timeout-ms* _MILLISECONDS_
	How long a request waits for the cluster. The default is 10000, and 2500 for a write. Keep it below
	the time after which your clients send a command again.

*--log-limit* _BYTES_
	The size limit of each log that the gateway creates. A user under *quotas.disk* needs one.

*--snapshot-bytes* _BYTES_
	The least growth of the log between two snapshots. The default is 64MiB.

*--dir* _DIRECTORY_
	Has no effect, because leat-kv keeps no files.

# COMMANDS BEYOND REDIS

*LEAT.LOCK* _name_ _lease-ms_ [*WAIT* _ms_]
	Acquires a lock. Returns its fencing token, or nil.

*LEAT.RENEW* _name_ _token_ _lease-ms_, *LEAT.UNLOCK* _name_ _token_
	Return 1, or 0 if the token no longer holds the lock.

*LEAT.HOLDER* _name_
	Returns the token and the remaining milliseconds, or nil.

*LEAT.WATCH* _prefix_ _revision_ [*COUNT* _n_] [*WAIT* _ms_]
	Returns the revision for the next call, and the changes after _revision_. $ means the present.

*LEAT.REVISION*
	Returns the present revision.

*LEAT.UPGRADE* [_version_]
	Upgrades the keyspace, as its first write does, and returns its version. That stops every gateway
	of the cluster that is older than 0.6, of any kind.

# EXIT STATUS

0 after SIGTERM or SIGINT, 2 for a wrong or refused option, and 1 for any other failure.

# SEE ALSO

*leat*(1), *leatd*(8), *leat_fence*(3)
