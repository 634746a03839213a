leat-kafka-compare(1)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-kafka-compare - compare a Kafka cluster with its copy in Leat

# SYNOPSIS

*leat-kafka-compare* [_OPTION_...] _KAFKA_ _LEAT_

# DESCRIPTION

_KAFKA_ and _LEAT_ are bootstrap addresses. The command prints a line for each difference, and then
a summary. It changes nothing. Stop the producers and consumers first. It needs
python3-confluent-kafka.

It compares only the topics and groups that its login sees in Kafka, so check the summary's counts.

*Topics*
	Leat must have each topic, with the same number of partitions. The internal topics of Kafka and
	MirrorMaker are left out.

*Settings*
	Retention, compaction, the message size, the timestamp type and the codec must be equal, also
	where they are a broker's defaults. So must every setting that a topic overrides, except those
	of replication and remote storage.

*Records*
	The committed records must have the same order, keys, values, headers and timestamps. Offsets may
	differ. Of a compacted topic, only each key's newest record counts.

	Leat may still hold older records that Kafka has deleted. The command counts them on standard
	error. They are a difference if one equals a record in Kafka, if Kafka has a tombstone for one, or
	if _cleanup.policy_ is only _compact_.

*Groups*
	A group must have the same records left to read in each partition.

It reads every record of both clusters, one partition at a time. It keeps about 40 bytes in memory
for each of the partition's records, and the keys of a compacted one.

# OPTIONS

*--kafka-config* _FILE_, *--leat-config* _FILE_
	Properties of librdkafka, one _name_=_value_ a line, such as _security.protocol_,
	_sasl.mechanism_, _sasl.username_ and _sasl.password_.

*--topics* _REGEX_, *--groups* _REGEX_
	Only those whose whole name matches. The default is all.

*--timeout* _SECONDS_
	How long to wait for each answer. The default is 60.

# EXIT STATUS

0 without a difference, 1 with one, and 2 if the comparison could not be completed.

# SEE ALSO

*leat-kafka*(8), /usr/share/doc/leat/gateways/kafka-migration.md
