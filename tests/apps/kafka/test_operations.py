# SPDX-License-Identifier: Apache-2.0
"""Kafka clients across a forced recovery, a restore, a full or slow disk and a cut link."""
import os
import sys

from brokers import EARLIEST, PATIENCE, equal, leat, nodes, only
from cluster import CALM, Skip, read_file
from disks import MIB, Disks
from gateways import Gateway, run_gateway_tests
from links import cut, enter_namespace, mend
from members import by_id, healthy, lead, move, run, until
from test_protocol import Member, setting
from test_recover import lose, recover_all

LEASE_MS = int(2000 * PATIENCE)


def kf17_a_member_cannot_commit_the_offset_of_a_lost_record(cluster):
    brokers = leat(cluster, lease_ms=LEASE_MS)
    partition, member, survivor = brokers.topic(), Member(brokers, "g"), brokers.gateways[0]
    equal((partition.append(b"kept"), member.join().joined().error, member.sync(member)), (0, "OK", b"0"))
    topic, who = partition.topic, {key: member.who[key] for key in ("member", "generation")}
    equal(brokers.commit("g", topic, 1, **who), "OK")
    cluster.level()
    survivor.stop()
    survivor.node.stop()
    brokers.without(survivor).leader(topic).append(b"lost", b"lost")
    for gateway in brokers.gateways[1:]:
        gateway.kill()
    lose(cluster, 2, 3)
    recover_all(cluster.nodes, "2,3")
    survivor.start()
    brokers = brokers.without(*brokers.gateways[1:])
    equal(brokers.leader(topic).append(b"x", b"y", b"z"), 1)
    equal((brokers.commit("g", topic, 3, **who), brokers.committed("g", topic).offset), ("UNKNOWN_MEMBER_ID", 1))
    equal(brokers.kcat("-G", "g", "-e", topic), "x\ny\nz\n")


def kf18_a_gateway_without_the_catalogue_makes_way(cluster):
    """The nodes form a chain, whose ends are too far apart for a relay."""
    brokers = leat(cluster, lease_ms=LEASE_MS)
    topic, leader = brokers.topic().topic, by_id(cluster, cluster.nodes[0].now(0)["leader"])
    far, *_, other, blind = chain = sorted(brokers.gateways, key=lambda each: each.node is not leader)
    far.stop()
    brokers, ids = brokers.without(far), [each.node.id for each in chain]
    until(lambda: other.metric("brokers") == 4, "the stopped gateway to leave")
    move(leader, "kafka-state", [other.node.id])
    move(leader, f"{topic}.0", [blind.node.id])
    cut(cluster, *((a, b) for i, a in enumerate(ids) for b in ids[i + 2:]))
    try:
        until(lambda: f"through node {ids[1]}".encode() in run(leader, "status").stdout, "a relay")
        lead(leader, 0)  # the cut may have caused an election
        run(leader, "topic", "create", "new", "--partitions", 1)
        equal(brokers.without(blind)("delete_topics", topics=["new"]).topics[0].error, "OK")
        until(lambda: other.metric("brokers") == 3, "the end of the lease", 30)
        equal((blind.get("/health")[0], brokers.without(blind).leader(topic).append(b"v")), (503, 0))
    finally:
        mend()
    until(lambda: other.metric("brokers") == 4 and blind.get("/health")[0] == 200, "a new lease")


def a_topic_is_restored_alone_or_with_the_state(cluster):
    brokers, node, path = leat(cluster), cluster.nodes[0], os.path.join(cluster.dir, "backup")
    partition = brokers.topic(max_message_bytes=5000)
    topic = partition.topic
    equal((partition.append(b"a", b"b"), partition.delete_before(1).start, brokers.commit("g", topic, 2)), (0, 1, "OK"))
    run(node, "backup", path)

    def found():
        return (brokers.leader(topic).seek(EARLIEST).offset, brokers.committed("g", topic).offset,
                setting(brokers, topic, "max.message.bytes").value)
    brokers("delete_topics", topics=[topic])
    run(node, "restore", path, "--topic", topic)
    equal(found(), (1, 2, "5000"))
    brokers("delete_topics", topics=[topic])
    brokers.gateways[0].stop()
    run(node, "log", "rm", "kafka-state", "--yes")
    run(node, "restore", path, "--topic", topic)
    brokers.gateways[0].start()
    equal(found(), (1, -1, "1048588"))  # the start offset is stored with the log
    brokers("delete_topics", topics=[topic])
    brokers.gateways[0].stop()
    run(node, "log", "rm", "kafka-state", "--yes")
    run(node, "restore", path)
    brokers.gateways[0].start()
    equal(found(), (1, 2, "5000"))


def own_disk(cluster, node):
    if not os.access("/dev/loop-control", os.W_OK):
        raise Skip("a disk of its own needs a loop device")
    return Disks(cluster, [node], 160 * MIB)


def a_full_state_shows_in_the_health_until_a_trim(cluster):
    with own_disk(cluster, node := cluster.nodes[0]) as disks:
        run(cluster.start(), "log", "create", "kafka-state", "--segment", "1MiB")
        brokers = leat(cluster, "--timeout-ms", str(2 * LEASE_MS), lease_ms=LEASE_MS)
        partition, coordinator, gateway = brokers.topic(), brokers.coordinator("g"), brokers.gateways[0]
        for value in [bytes(900000)] * 24 + [b"last"]:
            partition.append(value)
        disks[node].fill()
        filler = [{"name": partition.topic, "partitions": [{"metadata": "x" * 4000}] * 20}]
        until(lambda: only(coordinator("offset_commit", group="g", topics=filler)).error != "OK", "a full state")
        until(lambda: "cannot append" in gateway.get("/health")[1], "the alarm", 20)
        equal(partition.values(24), [b"last"])
        run(node, "log", "trim", f"{partition.topic}.0", "--offset", 24)
        until(lambda: gateway.get("/health")[0] == 200, "the end of the alarm")
        equal(brokers.commit("g", partition.topic, 25), "OK")
        gateway.stop()


def the_first_start_survives_a_stuck_disk(cluster):
    with own_disk(cluster, node := cluster.nodes[2]) as disks:
        cluster.start()
        gateway = Gateway(node, "kafka").start()
        gateway.stop()
        run(node, "log", "rm", "kafka-state", "--yes")
        node.stop()  # so that it leads nothing
        run(cluster.leader(but=node), "tail-position", "gateway-users")
        node.start()
        healthy(node)
        disks[node].freeze()
        gateway.start()
        disks[node].thaw()
        gateway.stop()


def freed_buffers_go_back_to_the_system(cluster):
    def private_kib():
        return int(read_file(f"/proc/{brokers.gateways[0].process.pid}/status").split("RssAnon:")[1].split()[0])
    brokers = leat(cluster)
    partition, records = brokers.topic(max_message_bytes=10 * MIB), [os.urandom(500000) for _ in range(16)]
    before = private_kib()
    partition.append(*records)
    equal(partition.values(), records)
    equal(brokers("delete_topics", topics=[partition.topic], timeout_ms=60000).topics[0].error, "OK")
    partition.connection.socket.close()
    until(lambda: private_kib() < before + 2048, "the memory to go back", 30)


# In the chain, any other leader of log 0 is within every node's reach. So no stall may cause an election.
SETTINGS = {freed_buffers_go_back_to_the_system: {"window": "32MiB", "arena": "128MiB"},
            kf18_a_gateway_without_the_catalogue_makes_way: CALM}

if __name__ == "__main__":
    enter_namespace()
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, nodes(count) | SETTINGS.get(test, {}))
                                for test, count in (
        (kf17_a_member_cannot_commit_the_offset_of_a_lost_record, 3),
        (kf18_a_gateway_without_the_catalogue_makes_way, 5), (a_topic_is_restored_alone_or_with_the_state, 1),
        (a_full_state_shows_in_the_health_until_a_trim, 1), (the_first_start_survives_a_stuck_disk, 3),
        (freed_buffers_go_back_to_the_system, 1))]))
