# SPDX-License-Identifier: Apache-2.0
"""Rare combinations of requests. With --kafka, a real Kafka must give the same answers."""
import sys

from wire import Connection, Record, batch
from brokers import Producer, equal, name, run_cases, wait_for
from members import run


def a_later_commit_or_deletion_wins_over_a_transaction(brokers):
    topics, producer, group = [brokers.topic().topic for _ in range(3)], Producer(brokers), name()
    for topic in topics:
        producer.offsets(group, topic, 5)
    equal(brokers.commit(group, topics[0], 9), "OK")
    deletion = brokers.coordinator(group)("offset_delete", group=group, topics=[{"name": topics[1], "partitions": [0]}])
    equal((deletion.error, producer.end(True)), ("OK", "OK"))
    wait_for(lambda: brokers.committed(group, topics[2], requires_stable=True).error == "OK", "the decision")
    equal([brokers.committed(group, topic).offset for topic in topics], [9, -1, 5])


def a_record_without_a_time_does_not_excuse_an_old_one(brokers):
    partition, timeless = brokers.topic(message_timestamp_before_max_ms=3600000), Record(b"", time=-1)
    equal([partition.produce(batch(timeless, other)).error for other in (timeless, b"now", Record(b"", time=5))],
          ["OK", "OK", "INVALID_TIMESTAMP"])


def the_policy_decides_whether_records_can_be_deleted(brokers):
    for policy, expected in ("compact", ("POLICY_VIOLATION", -1)), ("compact,delete", ("OK", 1)):
        partition = brokers.topic(cleanup_policy=policy, retention_ms=-1)
        partition.append(Record(b"1", b"a"), Record(b"2", b"b"))
        reply = partition.delete_before(1)
        equal((reply.error, reply.start), expected)


def a_transaction_outlives_its_first_records(brokers):
    for commits, expected in (True, [b"last", b"plain"]), (False, [b"plain"]):
        partition, producer = brokers.topic(), Producer(brokers)
        for value in [bytes(900000)] * 6 + [b"last"]:
            producer.write(partition, value)
        partition.append(b"plain")
        equal((partition.delete_before(6).start, partition.values(6)), (6, []))
        equal((producer.end(commits), partition.await_stable().values(6)), ("OK", expected))


def brokers_that_create_one_topic_at_once_give_no_fatal_error(brokers):
    for topic in (name() for _ in range(30)):
        asked = [Connection(port).send("metadata", topics=[topic], may_create=True) for port in brokers.ports]
        errors = {connection.receive().topics[0].error for connection in asked}
        equal(errors - {"OK", "LEADER_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PARTITION"}, set())
        brokers.leader(topic)
        equal(brokers("delete_topics", topics=[topic], timeout_ms=60000).topics[0].error, "OK")
    if brokers.gateways:
        run(brokers.gateways[0].node, "log", "create", "taken.0", "--segment", "1MiB")
        equal(brokers.create("taken").error, "INVALID_TOPIC")


if __name__ == "__main__":
    sys.exit(run_cases([brokers_that_create_one_topic_at_once_give_no_fatal_error,
                        a_later_commit_or_deletion_wins_over_a_transaction,
                        a_record_without_a_time_does_not_excuse_an_old_one,
                        the_policy_decides_whether_records_can_be_deleted, a_transaction_outlives_its_first_records]))
