# SPDX-License-Identifier: Apache-2.0
"""BK7: a restore ends each Kafka transaction as the cut found it, and needs no gateway for that."""
import shutil
import signal
import sys
import time
from contextlib import closing

from wire import ROOT
from brokers import Producer, equal, leat, nodes
from gateways import run_gateway_tests
from cluster import CALM, Cluster, slow
from control_relay import Relay
from members import ask, lead, run, until
from test_recover import lose, recover_all


def visible(node, topic, partitions=2):
    """Also appends a record, which an open transaction would hide."""
    for index in range(partitions):
        run(node, "append", "--log", f"{topic}.{index}", data=b".\n")
    return ["".join(run(node, "tail", f"{topic}.{index}").stdout.decode().split()) for index in range(partitions)]


def between_two_markers(cluster):
    """Returns a backup in which only partition 0 has the marker of transaction b. Transaction X is open."""
    node, dest = cluster.start(), cluster.dir + "/backup"
    run(node, "log", "create", "kafka-state", "--segment", "1MiB")
    run(node, "topic", "create", "t", "--partitions", 2, "--segment", "1MiB")
    for index in 0, 1:
        lead(cluster.nodes[index], ask(node, "log", "info", f"t.{index}")["log"])
    brokers = leat(cluster, "--snapshot-bytes", "1MiB")
    until(lambda: [brokers.leader("t", index).port for index in (0, 1)] == brokers.ports[:2], "the owners")
    both, late = [brokers.leader("t", index) for index in (0, 1)], brokers.gateways[1]
    producer = until(lambda: (each := Producer(brokers)).connection.socket.getpeername()[1] != late.port and each,
                     "a producer of another coordinator")
    for value in b"a", b"b":
        for partition in both:
            producer.write(partition, value)
        if value == b"a":
            equal(producer.end(True), "OK")
    filler = [{"name": "t", "partitions": [{"metadata": "x" * 4000}] * 20}]
    until(lambda: brokers.coordinator("filler")("offset_commit", group="filler", topics=filler) and
          ask(node, "log", "info", "kafka-state")["base"] > 0, "a snapshot with the open transaction")
    Producer(brokers).write(both[1], b"X")
    late.process.send_signal(signal.SIGSTOP)
    try:
        equal(producer.end(True), "OK")
        both[0].await_stable()
        run(node, "backup", dest, "--topic", "t")
    finally:
        late.process.send_signal(signal.SIGCONT)
    return dest


def markers_restore(node, dest):
    for _ in range(2):
        equal(run(node, "restore", dest, "--topic", "t").stderr.count(b"Kafka"), 0)
    equal(visible(node, "t"), ["ab.", "ab."])


def a_missing_marker(cluster):
    dest = between_two_markers(cluster)
    with closing(Cluster(**nodes(1))) as new:
        markers_restore(new.start(), dest)


def after_a_recovery(cluster: Cluster, commits: bool) -> None:
    """The survivor has all records of partition 1, and no marker. Partition 0 is restored with its marker."""
    cluster.start()
    node, dest = cluster.nodes[0], cluster.dir + "/backup"
    run(node, "log", "create", "kafka-state", "--segment", "1MiB")
    run(node, "topic", "create", "t", "--partitions", 2, "--segment", "1MiB")
    for index in 0, 1:
        lead(cluster.nodes[index], ask(node, "log", "info", f"t.{index}")["log"])
    for log in 0, ask(node, "log", "info", "kafka-state")["log"]:
        lead(node, log)
    brokers, survivor = leat(cluster), cluster.nodes[2]
    until(lambda: [brokers.leader("t", index).port for index in (0, 1)] == brokers.ports[:2], "the owners")
    both = [brokers.leader("t", index) for index in (0, 1)]
    producer = until(lambda: (each := Producer(brokers)).connection.socket.getpeername()[1] == both[0].port and each,
                     "a producer of the first coordinator")
    producer.write(both[1], b"a")
    run(survivor, "tail-position", "t.1")
    survivor.stop()
    producer.write(both[0], b"a")
    brokers.gateways[1].process.send_signal(signal.SIGSTOP)
    if commits:
        equal(producer.end(True), "OK")
        both[0].await_stable()
    run(node, "backup", dest, "--topic", "t")
    for gateway in brokers.gateways:
        gateway.kill()
    lose(cluster, 1, 2)
    recover_all([survivor], "1,2")
    for _ in range(2):
        run(survivor, "restore", dest, "--topic", "t")
    if commits:  # its kafka-state has lost the decision
        leat(cluster).leader("t", 1).await_stable()
    equal(visible(survivor, "t"), ["a." if commits else "."] * 2)


def format_5(cluster):
    shutil.unpack_archive(ROOT + "/tests/compat/backup5/decisions.tar.xz", cluster.dir)
    markers_restore(cluster.start(), cluster.dir + "/backup")


def an_open_transaction(cluster, has_no_cut=False):
    brokers, node, dest = leat(cluster), cluster.nodes[0], cluster.dir + "/backup"
    partition, producer = brokers.topic(), Producer(brokers)
    producer.write(partition, b"open")
    Relay(node, has_no_cut=has_no_cut).backup(dest)
    run(node, "restore", dest, "--topic", partition.topic)  # a topic that lacks nothing is not touched
    equal((producer.end(True), partition.await_stable().values()), ("OK", [b"open"]))
    run(node, "topic", "rm", partition.topic, "--yes")
    brokers.gateways[0].stop()
    run(node, "restore", dest, "--topic", partition.topic)
    equal(visible(node, partition.topic, 1), ["."])
    brokers = leat(cluster)
    partition, producer = brokers.leader(partition.topic), Producer(brokers, producer.name)
    producer.write(partition, b"new")
    equal((producer.end(True), partition.await_stable().values()), ("OK", [b".\n", b"new"]))


def until_keeps_commits(cluster):
    brokers, dest, moments = leat(cluster), cluster.dir + "/backup", []
    topic, producer = brokers.topic(2).topic, Producer(brokers)
    both = [brokers.leader(topic, index) for index in (0, 1)]
    for offset, value in enumerate((b"a", b"b", b"c")):
        for partition in both:
            producer.write(partition, value)
            moments.append(time.time_ns())
        producer.offsets("g", topic, offset)
        equal(producer.end(True), "OK")
    run(cluster.nodes[0], "backup", dest)
    for moment, expected in (moments[2], "a."), (moments[5], "ab."):
        with closing(Cluster(**nodes(1))) as new:
            run(new.start(), "restore", dest, "--until", moment, "--topic", topic, "--log", "kafka-state")
            equal(visible(new.nodes[0], topic), [expected] * 2)
            equal(leat(new).committed("g", topic).offset, len(expected) - 2)


TESTS = [
    ("bk7 a cut lies between two markers", a_missing_marker, nodes() | CALM),
    (slow("bk7 a commit stays whole after a recovery"), lambda cluster: after_a_recovery(cluster, True),
     nodes() | CALM),
    (slow("bk7 an abort stays whole after a recovery"), lambda cluster: after_a_recovery(cluster, False),
     nodes() | CALM),
    ("bk7 an open transaction never joins a later one", an_open_transaction, nodes(1)),
    (slow("the same after a run without a cut"), lambda cluster: an_open_transaction(cluster, True), nodes(1)),
    ("the decisions of backup format 5 restore", format_5, nodes(1)),
    (slow("--until keeps every commit whose records it has"), until_keeps_commits, nodes(1)),
]

if __name__ == "__main__":
    sys.exit(run_gateway_tests(TESTS))
