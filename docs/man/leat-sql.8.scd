leat-sql(8)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-sql - replicated SQL database with the MySQL protocol

# SYNOPSIS

*leat-sql* *--dir* _DIRECTORY_ [_OPTION_...]

*leat-sql user add* _NAME_ [*--uid* _UID_] [_OPTION_...]++
*leat-sql user remove* _NAME_ [_OPTION_...]++
*leat-sql user list* [_OPTION_...]++
*leat-sql user allow-anonymous* [_OPTION_...]

# DESCRIPTION

*leat-sql* serves the databases in the local node's logs sql._NAME_. Run one beside each node, as
the node's user. Transactions are strictly serializable, and a commit is acknowledged when it is
durable on a majority. After error 1213, run the transaction again.

SQLite executes the statements. A MySQL construct that cannot be translated is an error.
/usr/share/doc/leat/reference/sql-dialect.md lists the supported SQL, the differences from MySQL and the limits.

*user add* creates or changes a user of all gateways, and reads the password from stdin. The user
has the grants of _UID_. Without *--uid*, an existing user keeps its uid, and a new one gets an
unused one, which has no grants. Once a user exists, every client must log in. Until then, a client on
loopback has the rights that the node gives its uid.

# OPTIONS

*--config* _FILE_, *--socket* _PATH_
	The local node. The default is $LEAT_SOCKET, or else as in *leat_attach*(3).

*--dir* _DIRECTORY_
	Holds the pages that do not fit the cache, and temporary files. It needs room for all
	databases, and no backup.

*--listen* _ADDRESS_:_PORT_
	Where clients connect. The default is 127.0.0.1:3306. An address beyond loopback needs TLS and
	a user, or *--allow-insecure*.

*--tls-cert* _FILE_, *--tls-key* _FILE_
	Offer TLS with this certificate chain and key. SIGHUP reloads them.

*--cache* _BYTES_
	The memory for the pages of all databases. The default is 128MiB.

*--max-packet* _BYTES_
	The largest packet, value and row. The default is 16MiB.

*--statement-ms* _MILLISECONDS_
	The longest that a statement runs, or waits for another writer. The default is 30000. A schema
	change runs without a limit, and a connection can set its own limits for waits.

*--statement-memory* _BYTES_
	The memory of a statement. The default is 256MiB.

*--strict* *yes*|*no*
	Whether SKIP LOCKED, and a schema change's ALGORITHM and LOCK, give an error where Leat cannot do
	all that they ask. The default is no: the statement runs, and has a warning.

*--idle-write-ms* _MILLISECONDS_
	A writing transaction that has waited this long for its client is rolled back as soon as another
	connection waits to write. The default is 10000.

*--max-connections* _COUNT_
	The default is 1024.

*--timeout-ms* _MILLISECONDS_
	How long a statement waits for the cluster. The default is 10000.

*--log-limit* _BYTES_
	The size limit of each log that the gateway creates. A user under *quotas.disk* needs one.

*--snapshot-bytes* _BYTES_
	The least growth of a log between two snapshots. The default is 64MiB.

*--metrics* _ADDRESS_:_PORT_
	Serve Prometheus metrics at /metrics, and a health check at /health.

*--unhealthy-ms* _MILLISECONDS_
	After so long without its node or a majority, /health fails. The default is 2000.

# EXIT STATUS

0 after SIGTERM or SIGINT, 2 for a wrong or refused option, and 1 for any other failure.

# SEE ALSO

*leat*(1), *leatd*(8), *leat-kv*(8), *mariadb*(1)
