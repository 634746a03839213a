# SPDX-License-Identifier: Apache-2.0
"""A topic's setting is honoured, or harmless, or refused. A refused topic is not created otherwise."""
import gzip
import os
import sys

from wire import Connection, Record, batch
from brokers import EARLIEST, Brokers, Cluster, equal, leat, nodes
from gateways import check, run_gateway_tests
from members import MIB, ask, replicas, run, until
from test_compaction import keeper
from test_protocol import alter, setting
from tap import slow

# Every topic setting of Kafka 3 and 4, with a value that Leat accepts. test_migration.py checks the names.
SETTINGS = dict(pair.split("=") for pair in """
    cleanup.policy= compression.gzip.level=9 compression.lz4.level=17 compression.type=zstd compression.zstd.level=-5
    delete.retention.ms=0 errors.deadletterqueue.group.enable=true file.delete.delay.ms=1 flush.messages=5 flush.ms=5
    follower.replication.throttled.replicas=* index.interval.bytes=1 leader.replication.throttled.replicas=0:1,1:2
    local.retention.bytes=5 local.retention.ms=5 max.compaction.lag.ms=3600500 max.message.bytes=1000012
    message.downconversion.enable=true message.format.version=2.8-IV1 message.timestamp.after.max.ms=7
    message.timestamp.before.max.ms=8 message.timestamp.difference.max.ms=9 message.timestamp.type=LogAppendTime
    min.cleanable.dirty.ratio=0.01 min.compaction.lag.ms=0 min.insync.replicas=1 preallocate=TRUE
    remote.copy.lag.bytes=5 remote.copy.lag.ms=5 remote.log.copy.disable=true remote.log.delete.on.disable=true
    remote.storage.enable=false retention.bytes=100 retention.ms=0 segment.bytes=1024 segment.index.bytes=100
    segment.jitter.ms=1 segment.ms=100 unclean.leader.election.enable=true max.decompressed.message.bytes=9""".split())


def described(brokers: Brokers, topic: str) -> dict[str, str]:
    reply = brokers("describe_configs", resources=[{"type": 2, "name": topic, "keys": None}])
    return {each.name: each.value for each in reply.resources[0].settings}


def every_setting_reads_back(cluster: Cluster) -> None:
    brokers = leat(cluster)
    for policy in "", "compact", "delete,compact", "delete":
        given = SETTINGS | {"cleanup.policy": policy}
        equal(described(brokers, brokers.topic(**given).topic), given)
    topic = brokers.topic().topic
    defaults = described(brokers, topic)
    for key, value in SETTINGS.items():
        equal((key, alter(brokers, topic, key, "nonsense"), alter(brokers, topic, key, value)),
              (key, "INVALID_CONFIG", "OK"))
        equal(described(brokers, topic), defaults | {key: value})
        equal((alter(brokers, topic, key, None), described(brokers, topic)), ("OK", defaults))
    version = ask(cluster.nodes[0], "log", "info", "0")["commit_durable"]
    equal(alter(brokers, topic, "retention.ms", None), "OK")
    equal(ask(cluster.nodes[0], "log", "info", "0")["commit_durable"], version)  # the catalogue has no new frame
    key = "leader.replication.throttled.replicas"
    for operation, value, shown in (2, "0:1, 10:1", "0:1,10:1"), (2, "0:1,2:2", "0:1,10:1,2:2"), (3, "0:1", "10:1,2:2"):
        brokers("incremental_alter_configs", resources=[{"type": 2, "name": topic, "changes": [
            {"name": key, "operation": operation, "value": value}]}])
        equal(setting(brokers, topic, key).value, shown)
    equal(brokers.topic(message_timestamp_difference_max_ms=1000).produce(batch(Record(b"v", time=5))).error,
          "INVALID_TIMESTAMP")
    partition = brokers.topic(max_decompressed_message_bytes=1000)
    equal([partition.produce(batch(bytes(size), attributes=1, pack=gzip.compress)).error for size in (990, 1001)],
          ["OK", "INVALID_RECORD"])


def compaction_has_its_limits(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    partition = brokers.topic(cleanup_policy="compact,delete", retention_bytes=50 * MIB, max_compaction_lag_ms=3600000)
    info = ask(node, "topic", "info", topic := partition.topic)
    equal((info["retention_bytes"], info["compact_within_ns"]), (50 * MIB, 3600 * 10**9))
    equal([alter(brokers, topic, *change) for change in (("max.compaction.lag.ms", "1000"), ("cleanup.policy", None))],
          ["INVALID_CONFIG"] * 2)
    run(node, "topic", "configure", topic, "--compact-lag", "0s")
    equal(alter(brokers, topic, "max.compaction.lag.ms", "1000"), "OK")
    partition.append(Record(b"old", b"k"), Record(b"new", b"k"))
    keeper(node)
    until(lambda: partition.values() == [b"new"], "the overwritten value to go", 20)
    brokers.gateways[0].kill()
    brokers.gateways[0].spawn().ready()
    partition = brokers.leader(topic)
    equal((partition.seek(EARLIEST).offset, partition.append(Record(b"more", b"l")), partition.values()),
          (0, 2, [b"new", b"more"]))


def a_compacted_topics_size_counts_compressed_bytes(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    run(node, "topic", "create", "t", "--partitions", 1, "--compact", "--compact-lag", 0, "--segment", "1MiB",
        "--retention-bytes", "2MiB")
    partition, kept = brokers.leader("t"), []
    for turn in range(2):  # each has 8 MB, and 1.6 MB compressed
        for part in range(20):
            partition.append(*[Record(os.urandom(4000) + bytes(16000), bytes([turn, part, key])) for key in range(20)],
                             attributes=1, pack=gzip.compress)
        runs = [ask(node, "topic", "compact", "t") for _ in range(2)]
        kept.append(400 * (turn + 1) - sum(each["dropped_records"] for each in runs))
    check(kept[0] == 400 and 495 <= kept[1] <= 525, f"2 MiB are about 510 records: {kept}")


def an_accepted_message_size_is_true(cluster: Cluster) -> None:
    brokers = leat(cluster, "--strict", "yes")
    for limit in 1048588, 1100000, 2 * MIB, 10 * MIB:
        partition = brokers.topic(max_message_bytes=limit)
        value = os.urandom(2 * limit - len(batch(bytes(limit))))
        equal((partition.append(value), partition.values() == [value]), (0, True))
        equal((partition.produce(batch(value + b"more")).error,
               alter(brokers, partition.topic, "max.message.bytes", str(limit + 100))),
              ("MESSAGE_TOO_LARGE", "INVALID_CONFIG"))
        brokers("delete_topics", topics=[partition.topic], timeout_ms=60000)


def what_is_met_in_part_gets_a_warning(cluster: Cluster) -> None:
    brokers = leat(cluster)
    equal((brokers.create("t", replicas=2).error, alter(brokers, "t", "max.message.bytes", "5000000")), ("OK", "OK"))
    equal(len(replicas(cluster.nodes[0])["t.0"]), 3)
    records = [bytes(10000)] * 300
    until(lambda: (error := brokers.leader("t").produce(batch(*records)).error) == "OK" or
          check(error in ("MESSAGE_TOO_LARGE", "NOT_LEADER_OR_FOLLOWER"), error), "the owner to learn of the new limit")
    equal(brokers.follow("t").values() == records, True)
    for words in "the replication factor is 2", "max.message.bytes is 5000000":
        check(f"warning: topic t: {words}" in "".join(each.said() for each in brokers.gateways), words)


def kf19_a_refused_topic_is_not_created_automatically(cluster: Cluster) -> None:
    def used(port: int, topic: str) -> str:
        return str(Connection(port)("metadata", topics=[topic], may_create=True).topics[0].error)
    brokers = leat(cluster, "--strict", "yes")
    refusals = (brokers.create("a", remote_storage_enable="true"), brokers.create("b", replicas=2),
                brokers.create("c", max_message_bytes=-5), brokers.create("d", 0, only_validates=True))
    equal([each.error for each in refusals],
          ["INVALID_CONFIG", "INVALID_REPLICATION_FACTOR", "INVALID_CONFIG", "INVALID_PARTITIONS"])
    check("max.message.bytes" in refusals[2].message, refusals[2].message)
    brokers.gateways[0].kill()
    brokers.gateways[0].spawn().ready()
    equal({used(port, topic) for port in brokers.ports for topic in "abc"}, {"UNKNOWN_TOPIC_OR_PARTITION"})
    equal(brokers.create("a").error, "OK")
    brokers("delete_topics", topics=["b"], timeout_ms=60000)
    equal([used(brokers.ports[1], topic) for topic in "abcd"], ["OK", "OK", "UNKNOWN_TOPIC_OR_PARTITION", "OK"])
    creator = Connection(brokers.ports[0]).send("create_topics", timeout_ms=60000, topics=[
        {"name": topic, "partitions": 1, "replicas": 1} for topic in "vwxyz"])
    brokers.leader("v")
    used(brokers.ports[1], "z")
    equal({each.error for each in creator.receive().topics}, {"OK"})


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, arguments) for test, arguments in (
        (every_setting_reads_back, nodes(1)), (compaction_has_its_limits, nodes(1)),
        (slow(a_compacted_topics_size_counts_compressed_bytes), nodes(1)),
        (slow(an_accepted_message_size_is_true), nodes(1) | {"window": "32MiB", "arena": "128MiB"}),
        (what_is_met_in_part_gets_a_warning, nodes(3)),
        (slow(kf19_a_refused_topic_is_not_created_automatically), nodes(3)))]))
