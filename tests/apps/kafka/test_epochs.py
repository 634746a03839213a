# SPDX-License-Identifier: Apache-2.0
"""KF21 with stock consumers and with gateways of 0.6.0, and KF22's limit. test_forks.py has the single requests.

--record wrote the fixture, and must not run again.
"""
import importlib
import subprocess
import sys
import tarfile
import time
from functools import partial
from pathlib import Path

from wire import ROOT, Connection
from brokers import Brokers, check, equal, leat, name, nodes, one, only
from cluster import CALM, Cluster
from gateways import program, run_gateway_tests
from members import ask, lead, run, until
from programs import CLIENTS, java, python_libraries
from test_clock import WallClock
from test_forks import LEASE_MS, Scene, end_of, epoch_of
from test_recover import lose, recover_all
from toolchains import interpreter

sys.path.append(ROOT + "/tests/compat")
PROGRAM = "apps/kafka/leat-kafka"
FIXTURE = ROOT + "/tests/compat/kafka3/backup.tar.xz"
KEPT, LOST, NEW = ["a", "b"], ["c", "d"], ["w", "x", "y", "z"]


class Consumers:
    """Java's and librdkafka's. One of each goes back by itself, and the other reports an error."""

    def __init__(self, brokers: Brokers, topic: str) -> None:
        self.outputs = []
        for words in ([*java(), f"{CLIENTS}/Follow.java"],
                      ["env", f"PYTHONPATH={python_libraries()}", interpreter(), f"{CLIENTS}/follow.py"]):
            for policy in "latest", "error":
                self.outputs.append(path := Path(brokers.cluster.dir, name()))
                with path.open("wb") as output:
                    brokers.cluster.helpers.append(subprocess.Popen([*words, brokers.address, topic, policy],
                                                                    stdout=output))

    def expect(self, values: list[str], strict_values: list[str] | None = None) -> None:
        for path, expected in zip(self.outputs, [values, strict_values or values] * 2):
            self.await_end(path, expected)

    @staticmethod
    def await_end(path: Path, expected: list[str]) -> None:
        until(lambda: path.read_text(encoding="ascii").split()[-1:] in (expected[-1:], NEW[-1:]), f"{expected}")
        equal(path.read_text(encoding="ascii").split(), expected)


def append(brokers: Brokers, topic: str, values: list[str]) -> None:
    brokers.leader(topic).append(*(value.encode() for value in values))


def kf21_consumers_follow_a_restore(cluster: Cluster) -> None:
    """The gateway runs on, and the consumers keep their connections."""
    scene = Scene(cluster)
    append(scene.brokers, topic := scene.brokers.topic().topic, KEPT)
    backup = scene.backup("backup")
    append(scene.brokers, topic, LOST)
    (consumers := Consumers(scene.brokers, topic)).expect(KEPT + LOST)
    scene.restore(backup, topic)
    append(scene.brokers, topic, NEW)
    consumers.expect(KEPT + LOST + NEW, KEPT + LOST + ["truncated"])


def kf21_consumers_follow_a_recovery(cluster: Cluster) -> None:
    """A change of the leader alone moves no consumer."""
    brokers = leat(cluster, lease_ms=4 * LEASE_MS)
    append(brokers, topic := brokers.topic().topic, KEPT)
    survivor, first = brokers.gateways[0], epoch_of(brokers, topic)
    lead(survivor.node, ask(survivor.node, "log", "info", f"{topic}.0")["log"])
    (consumers := Consumers(brokers, topic)).expect(KEPT)
    cluster.level()
    survivor.stop()
    survivor.node.stop()
    append(rest := brokers.without(survivor), topic, LOST)
    consumers.expect(KEPT + LOST)
    equal([only(Connection(port)("metadata", topics=[topic])).leader_epoch for port in rest.ports], [first] * 2)
    for gateway in rest.gateways:
        gateway.kill()
    lose(cluster, 2, 3)
    recover_all(cluster.nodes, "2,3")
    run(survivor.node, "append", "--topic", topic, data="".join(value + "\n" for value in NEW).encode())
    survivor.start()
    consumers.expect(KEPT + LOST + NEW, KEPT + LOST + ["truncated"])


def gateways_of_the_previous_release_are_replaced(cluster: Cluster) -> None:
    """They serve a fork from the state that this version has begun, and write the snapshot that it loads."""
    old = str(importlib.import_module("release_build").release_build([PROGRAM]) / PROGRAM)
    brokers = leat(cluster, "--snapshot-bytes", "1MiB")
    append(brokers, topic := brokers.topic().topic, KEPT)
    node, backup, first = cluster.nodes[0], Path(cluster.dir, "backup"), epoch_of(brokers, topic)
    run(node, "backup", backup)
    append(brokers, topic, LOST)
    for gateway in brokers.gateways:
        gateway.stop()
    run(node, "topic", "rm", topic, "--yes")
    run(node, "restore", backup, "--topic", topic)
    for gateway in brokers.gateways:
        gateway.program = old
        gateway.start()
    filler = one(topic, metadata="x" * 4000) * 100
    until(lambda: brokers.coordinator("g")("offset_commit", group="g", topics=filler) and
          ask(node, "log", "info", "kafka-state")["base"] > 0, "a snapshot and a trim")
    consumers, values = Consumers(brokers, topic), list(KEPT)
    for gateway in brokers.gateways:
        consumers.expect(values)
        gateway.stop()
        gateway.program = program("kafka")
        gateway.start()
        values.append(str(gateway.port))
        append(brokers, topic, values[-1:])
    consumers.expect(values)
    check(epoch_of(brokers, topic) > first, "the epoch has not risen")
    equal(end_of(brokers.leader(topic), first), len(KEPT))


def is_served(brokers: Brokers, topic: str, count: int) -> bool:
    return [each.error for each in brokers("metadata", topics=[topic], may_create=False).topics[0].partitions] == [
        "OK"] * count


def kf22_the_first_deleted_topic_is_forgotten_first(cluster: Cluster) -> None:
    scene = Scene(cluster)
    older, newer = scene.topic(3), scene.topic(3)
    for topic in older, newer:
        scene.commit(topic, g=2)
    backup = scene.backup("backup")
    for topic in newer, older:
        scene.delete(topic)
    for count in 512, 511:  # one partition too many
        run(scene.node, "topic", "create", "wide", "--partitions", count, "--segment", "1MiB")
        until(partial(is_served, scene.brokers, "wide", count), "all owners")
        state_bytes = scene.gateway.metric("state_bytes")
        run(scene.node, "topic", "rm", "wide", "--yes")
    until(lambda: scene.gateway.metric("state_bytes") < state_bytes, "the state to forget a topic")
    for topic in older, newer:
        run(scene.node, "restore", backup, "--topic", topic)
        scene.brokers.leader(topic)
    equal(scene.offsets(older, "g") + scene.offsets(newer, "g"), [2, -1])


def record(cluster: Cluster) -> None:
    run(cluster.start(), "log", "create", "kafka-state", "--segment", "1MiB")
    scene = Scene(cluster)
    for topic in "t", "deleted":
        equal(scene.brokers.create(topic).error, "OK")
        scene.append(topic, 5)
    first = scene.backup("first")
    equal(only(scene.brokers("offset_commit", group="g", topics=one(
        "t", offset=4, leader_epoch=epoch_of(scene.brokers, "t")))).error, "OK")
    scene.restore(first, "t")
    scene.delete("deleted")
    scene.append("t", 5)
    scene.brokers.leader("t")
    with tarfile.open(FIXTURE, "x:xz") as archive:
        archive.add(scene.backup("backup"), "backup")


def stored_epochs_open(cluster: Cluster) -> None:
    with tarfile.open(FIXTURE) as archive:
        archive.extractall(cluster.dir)
        recorded = max(member.mtime for member in archive)
    WallClock(cluster.nodes[0], int(recorded - time.time()) + 60)  # the group and the records expire after seven days
    run(cluster.start(), "restore", cluster.dir + "/backup", "--no-retention")
    brokers = leat(cluster)
    partition, committed = brokers.leader("t"), brokers.committed("g", "t")
    equal((committed.offset, end_of(partition, committed.leader_epoch), partition.seek().offset), (4, 5, 10))


if __name__ == "__main__":
    TESTS = [(record, 1)] if "--record" in sys.argv else [
        (kf21_consumers_follow_a_restore, 1), (kf21_consumers_follow_a_recovery, 3),
        (gateways_of_the_previous_release_are_replaced, 3), (kf22_the_first_deleted_topic_is_forgotten_first, 1),
        (stored_epochs_open, 1)]
    sys.exit(run_gateway_tests([("--record" if test is record else test.__name__.replace("_", " "), test,
                                 nodes(count) | CALM) for test, count in TESTS]))
