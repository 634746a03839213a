# SPDX-License-Identifier: Apache-2.0
"""What dashboards and operators' tools ask. With --kafka, a real broker takes the cases that both answer alike."""
import random
import sys
import time

from wire import Connection, Record
from brokers import Producer, check, equal, name, one, only, run_cases, wait_for
from members import by_id, lead, replicas


def first(partition):
    return [{"name": partition.topic, "partitions": [0]}]


def the_cluster_is_described(brokers):
    """From Metadata 11 on, Java's describeCluster needs this request to ask for the authorized operations."""
    equal(*((reply.cluster, sorted((each.node, each.host, each.port) for each in reply.brokers))
            for reply in (brokers("describe_cluster", with_operations=True), brokers("metadata", topics=[]))))


def producers_and_transactions_are_shown(brokers):
    partition, producer, idle = brokers.topic(), Producer(brokers, timeout_ms=500000), Producer(brokers)
    number = producer.who["producer"]

    def producers():
        reply = only(partition.connection("describe_producers", topics=first(partition)))
        return [(each.id, each.epoch, each.sequence, each.open_offset) for each in reply.producers]

    def listed(**filters):
        return sorted((each.name, each.state) for port in brokers.ports
                      for each in Connection(port)("list_transactions", **filters).transactions)

    partition.append(b"plain")
    producer.write(partition, b"a", b"b")
    equal(producers(), [(number, 0, 1, 1)])
    equal(listed(), sorted([(producer.name, "Ongoing"), (idle.name, "Empty")]))
    equal((listed(states=["Empty"]), listed(states=["Odd"])), ([(idle.name, "Empty")], []))
    equal(brokers("list_transactions", states=["Odd", "Ongoing"]).unknown_states, ["Odd"])
    shown, = producer.connection("describe_transactions", transactions=[producer.name]).transactions
    equal((shown.state, shown.producer, shown.timeout_ms, list(map(vars, shown.topics))),
          ("Ongoing", number, 500000, first(partition)))
    check(abs(shown.start_ms / 1000 - time.time()) < 500, f"{shown}")
    equal(producer.end(True), "OK")
    wait_for(lambda: listed(producers=[number, 1 << 60]) == [(producer.name, "CompleteCommit")], "the markers")
    equal(producers(), [(number, 0, 1, -1)])
    equal(brokers.coordinator("none", 1)("describe_transactions", transactions=["none"]).transactions[0].error,
          "TRANSACTIONAL_ID_NOT_FOUND")


def log_dirs_have_the_sizes(brokers):
    partition = brokers.topic(2, replicas=1)
    partition.append(random.randbytes(100000))

    def sizes(version, topics):
        return sorted((each.index, each.size // 10000) for port in brokers.ports
                      for topic in Connection(port)("describe_log_dirs", version, topics=topics).dirs[0].topics
                      for each in topic.partitions if topic.name == partition.topic)
    wait_for(lambda: sizes(1, None) == [(0, 10), (1, 0)], "the sizes")
    equal(sizes(2, first(partition)), [(0, 10)])
    equal([brokers("describe_quotas", version).entries for version in (0, 1)], [[], []])


def reassign(brokers, topic, nodes):
    return only(brokers("alter_reassignments", topics=one(topic, nodes=nodes))).error


def wrong_reassignments_are_refused(brokers):
    topic = brokers.topic().topic
    equal({reassign(brokers, topic, nodes) for nodes in ([], [9], [1, 1, 2], [-1], list(range(1, 99)))},
          {"INVALID_REPLICA_ASSIGNMENT"})
    equal((reassign(brokers, topic, None), reassign(brokers, name(), [1]), brokers("list_reassignments").topics),
          ("NO_REASSIGNMENT_IN_PROGRESS", "UNKNOWN_TOPIC_OR_PARTITION", []))


def what_leat_lacks_is_refused(brokers):
    equal({brokers("alter_quotas", entries=[{"entity": [{"type": "user"}], "changes": ["rate"]}]).entries[0].error,
           brokers("describe_scram").error, brokers("alter_scram", changes=["ann"]).users[0].error,
           brokers("elect_leaders").error}, {"POLICY_VIOLATION"})


def a_reassignment_moves_a_partition_and_its_image(brokers):
    partition, node = brokers.topic(replicas=1, cleanup_policy="compact"), brokers.cluster.nodes[0]
    topic = partition.topic
    partition.append(Record(b"v", b"k"))
    for nodes in [1, 2, 3], [2]:
        equal(reassign(brokers, topic, nodes), "OK")
        wait_for(lambda: not brokers("list_reassignments").topics, "the move", 60)
        equal(only(brokers("metadata", topics=[topic])).replicas, nodes)
        wait_for(lambda: replicas(node)[f"{topic}.image-0"] == nodes, "the image", 60)
    lead(node, 0)
    by_id(brokers.cluster, 3).pause()
    equal(reassign(brokers, topic, [3]), "OK")
    equal(vars(only(brokers("list_reassignments", topics=first(partition)))),
          {"index": 0, "replicas": [3, 2], "adding": [3], "removing": [2]})
    equal(reassign(brokers, topic, None), "OK")
    by_id(brokers.cluster, 3).go_on()
    wait_for(lambda: not brokers("list_reassignments").topics, "the cancellation", 60)
    equal((replicas(node)[f"{topic}.0"], brokers.follow(topic).values()), ([2], [b"v"]))


if __name__ == "__main__":
    OWN = [what_leat_lacks_is_refused, a_reassignment_moves_a_partition_and_its_image] * ("--kafka" not in sys.argv)
    sys.exit(run_cases([producers_and_transactions_are_shown, log_dirs_have_the_sizes, wrong_reassignments_are_refused,
                        the_cluster_is_described, *OWN]))
