leat-kafka(8)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-kafka - Kafka's protocol over Leat's topics

# SYNOPSIS

*leat-kafka* [_OPTION_...]

*leat-kafka user* *add*|*remove*|*list*|*allow-anonymous* [_NAME_] [*--uid* _UID_] [_OPTION_...]

# DESCRIPTION

*leat-kafka* is a broker for stock Kafka clients. Run one beside each node, as the node's user. It
has producers with idempotence and transactions, consumer groups, compacted topics, and their
administration. /usr/share/doc/leat/gateways/kafka.md has the guarantees, and links to the limits.

*user* manages the users of all gateways. They log in with SASL PLAIN or SCRAM-SHA-256.

# OPTIONS

/usr/share/doc/leat/gateways/gateways.md describes *user* and the options of all gateways: *--config*,
*--socket*, *--tls-cert*, *--tls-key*, *--allow-insecure*, *--metrics*, *--max-connections*,
*--timeout-ms*, *--unhealthy-ms*, *--snapshot-bytes*, *--log-limit* and *--dir*.

*--listen* _ADDRESS_:_PORT_
	Where clients connect. The default is 127.0.0.1:9092. An address beyond loopback needs TLS and
	a user, or *--allow-insecure*.

*--advertise* _HOST_:_PORT_
	The address that clients are told. The default is that of *--listen*, with the host's name for
	a wildcard.

*--strict* *yes*|*no*
	Whether to refuse an even replication factor, and a *max.message.bytes* that is raised above the
	topic's largest record. The default is no: both are accepted, with a warning in the gateway's log.

*--auto-create* *yes*|*no*
	Whether a client's first use creates a topic. The default is yes.

*--partitions* _COUNT_
	The partitions of a new topic that names no count. The default is 1.

*--user-partitions* _COUNT_
	The most partitions that one uid may create, except the node's user and root. The default is
	256.

*--lease-ms* _MILLISECONDS_
	How long this gateway may be silent before the others take over. The default is 3000.

*--rebalance-delay-ms* _MILLISECONDS_
	How long an empty group waits for further members. The default is 0.

*--transaction-max-timeout-ms* _MILLISECONDS_
	The longest _transaction.timeout.ms_ that a producer may ask for. Flink asks for 3600000.
	The default is 900000.

*--request-bytes* _BYTES_
	The largest request, also when it is decompressed. The default is 100MiB.

*--client-memory* _BYTES_
	While the buffers of all connections take more, the largest is closed. The default is 1GiB.
	Beside that, expanded batches are kept for later fetches up to a quarter of _BYTES_.

# EXIT STATUS

0 after SIGTERM or SIGINT, 2 for a wrong or refused option, and 1 for any other failure.

# SEE ALSO

*leat*(1), *leat-kafka-compare*(1), *leatd*(8), *leat_owner*(3)
