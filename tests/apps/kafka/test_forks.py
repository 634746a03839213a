#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""HI7: no Kafka group skips records after its partition gets a new history."""
import sys
from collections.abc import Callable
from pathlib import Path

from brokers import EARLIEST, PATIENCE, Producer, equal, leat, nodes, one, only
from cluster import Cluster
from gateways import run_gateway_tests
from members import run, until

LEASE_MS = int(1000 * PATIENCE)


class Scene:
    """A gateway beside one node, which is stopped while the tests fork."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.brokers = cluster, leat(cluster, lease_ms=LEASE_MS)
        self.gateway = self.brokers.gateways[0]
        self.node = self.gateway.node

    def append(self, topic: str, count: int) -> None:
        run(self.node, "append", "--topic", topic, data=b"record\n" * count)

    def topic(self, count: int) -> str:
        self.append(topic := self.brokers.topic().topic, count)
        return topic

    def commit(self, topic: str, **offsets: int) -> None:
        for group, offset in offsets.items():
            equal(self.brokers.commit(group, topic, offset), "OK")

    def offsets(self, topic: str, *groups: str) -> list[int]:
        return [self.brokers.committed(group, topic).offset for group in groups]

    def backup(self, name: str) -> Path:
        run(self.node, "backup", path := Path(self.cluster.dir, name))
        return path

    def restore(self, path: Path, topic: str) -> None:
        run(self.node, "topic", "rm", topic, "--yes")
        run(self.node, "restore", path, "--topic", topic)


def hi7_groups_go_back_to_the_fork(cluster: Cluster) -> None:
    """Native writers pass the groups' offsets before the gateway starts."""
    scene = Scene(cluster)
    plain, twice, pending = (scene.topic(28) for _ in range(3))
    first = scene.backup("first")
    for topic in plain, twice, pending:
        scene.append(topic, 52)
    scene.commit(plain, ahead=80, behind=20)
    scene.commit(twice, ahead=80)
    (producer := Producer(scene.brokers)).offsets("late", pending, 80)
    scene.gateway.stop()
    for topic in plain, twice, pending:
        scene.restore(first, topic)
        scene.append(topic, 72)
    scene.restore(scene.backup("second"), twice)  # its fork is at 100
    scene.gateway.start()
    producer.connection = scene.brokers.coordinator(producer.name, 1)
    equal(scene.offsets(plain, "ahead", "behind") + scene.offsets(twice, "ahead"), [28, 20, 0])
    equal(only(scene.brokers("offset_commit", group="own", topics=one(pending, offset=80))).error,
          "COORDINATOR_LOAD_IN_PROGRESS")
    fresh = Producer(scene.brokers)  # the new history must not abort a transaction that begins in it
    topics = [{"name": pending, "partitions": [0]}]
    equal(only(fresh.connection("add_partitions_to_txn", **fresh.who, topics=topics)).error,
          "COORDINATOR_LOAD_IN_PROGRESS")
    equal((producer.end(True), scene.offsets(pending, "late")), ("OK", [28]))
    fresh.write(scene.brokers.leader(pending), b"new")
    equal(fresh.end(True), "OK")


def hi7_without_a_fork_the_times_tell(cluster: Cluster) -> None:
    scene = Scene(cluster)
    partition = scene.brokers.leader(kept := scene.topic(28))
    rolled_back = scene.topic(28)
    scene.commit(kept, g=20)
    scene.append(kept, 5)
    equal(partition.delete_before(30).start, 30)
    run(scene.node, "log", "new-history", f"{kept}.0")  # the gateway runs on
    scene.append(kept, 1)
    until(lambda: scene.offsets(kept, "g") == [20] and scene.brokers.commit("h", kept, 34) == "OK", "the new history")
    scene.commit(rolled_back, g=80)  # as if that log's disk were older than the state's
    scene.append(rolled_back, 72)
    scene.commit(kept, g=20)  # the time of another partition's commit does not count
    scene.gateway.stop()
    run(scene.node, "log", "new-history", "--all")
    scene.gateway.start()
    equal((scene.offsets(kept, "g", "h"), scene.offsets(rolled_back, "g")), ([20, 34], [28]))
    equal(scene.brokers.leader(kept).seek(EARLIEST).offset, 30)


if __name__ == "__main__":
    TESTS: list[Callable[[Cluster], None]] = [hi7_groups_go_back_to_the_fork, hi7_without_a_fork_the_times_tell]
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, nodes(1)) for test in TESTS]))
