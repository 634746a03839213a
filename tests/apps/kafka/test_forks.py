#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""HI7, KF21 and KF22: no Kafka consumer skips records after its partition gets a new history."""
import struct
import sys
from collections.abc import Callable
from pathlib import Path

from brokers import EARLIEST, PATIENCE, Brokers, Partition, Producer, check, equal, leat, nodes, one, only
from cluster import Cluster
from gateways import run_gateway_tests
from members import ask, run, until
from test_protocol import Member, setting

LEASE_MS = int(1000 * PATIENCE)


def epoch_of(brokers: Brokers, topic: str) -> int:
    brokers.leader(topic)
    return int(only(brokers("metadata", topics=[topic], may_create=False)).leader_epoch)


def end_of(partition: Partition, epoch: int) -> int:
    reply = only(partition.connection("offset_for_leader_epoch", topics=one(partition.topic, epoch=epoch)))
    equal(reply.error, "OK")
    return int(reply.offset)


class Scene:
    """A gateway beside one node, and the commands that fork."""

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

    def delete(self, topic: str) -> None:
        """Returns when the gateways have noted it: a transaction then needs no marker there."""
        equal((producer := Producer(self.brokers)).add(self.brokers.leader(topic)), "OK")
        run(self.node, "topic", "rm", topic, "--yes")
        check(topic not in [each.name for each in self.brokers("metadata").topics], "the topic is still listed")
        equal(producer.end(True), "OK")
        Producer(self.brokers, producer.name)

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
    epochs = [epoch_of(scene.brokers, topic) for topic in (plain, twice)]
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
    equal([end_of(scene.brokers.leader(topic), epoch) for topic, epoch in zip((plain, twice), epochs)], [28, 0])
    kf21_kf22_a_topic_is_restored_while_the_gateway_runs(scene, plain, first)


def kf21_kf22_a_topic_is_restored_while_the_gateway_runs(scene: Scene, topic: str, backup: Path) -> None:
    """The topic has 100 records. `backup` is of an older history, so its fork says nothing of later epochs."""
    brokers, oldest = scene.brokers, epoch_of(scene.brokers, topic)
    newer_backup = scene.backup("third")
    scene.append(topic, 20)
    for group, epoch in ("ours", oldest), ("foreign", 7), ("higher", 2**31 - 1):
        equal(only(brokers("offset_commit", group=group, topics=one(topic, offset=110, leader_epoch=epoch))).error,
              "OK")
    scene.delete(topic)
    run(scene.node, "restore", newer_backup, "--topic", topic)
    scene.append(topic, 30)
    partition, epoch = brokers.leader(topic), epoch_of(brokers, topic)
    equal([(each.offset, each.leader_epoch) for group in ("ours", "foreign", "higher")
           for each in [brokers.committed(group, topic)]], [(100, oldest), (100, 7), (100, -1)])
    equal([end_of(partition, each) for each in (oldest, epoch, 7, oldest - 1000)], [100, 130, 130, 0])

    for known, error in (oldest, "FENCED_LEADER_EPOCH"), (epoch + 1, "UNKNOWN_LEADER_EPOCH"), (0, "OK"), (epoch, "OK"):
        fetched, sought, ended = (only(partition.connection(api, topics=one(
            topic, leader_epoch=known, offset=110, max_bytes=1000), max_bytes=1000))
            for api in ("fetch", "list_offsets", "offset_for_leader_epoch"))
        equal([fetched.error, sought.error, ended.error], [error] * 3)
    equal((fetched.records[12:16], sought.leader_epoch), (struct.pack(">i", epoch), epoch))
    diverged = only(partition.connection("fetch", topics=one(topic, offset=110, last_epoch=oldest)))
    equal((diverged.records, diverged.tags), (b"", {0: struct.pack(">iqb", oldest, 100, 0)}))

    scene.restore(backup, topic)
    equal([end_of(brokers.leader(topic), each) for each in (oldest, epoch)], [0, 0])
    last = epoch_of(brokers, topic)
    scene.delete(topic)
    equal(brokers.create(topic).error, "OK")
    check(oldest < epoch < last <= epoch_of(brokers, topic), "an epoch has gone back")


def kf22_a_restore_replaces_the_topic_that_a_client_has_created_again(cluster: Cluster) -> None:
    """A consumer's Metadata request creates it, with one partition and no retention."""
    scene = Scene(cluster)
    brokers, node = scene.brokers, scene.node
    for partitions in 1, 3:
        (partition := brokers.topic(partitions, max_message_bytes=5000)).append(*[b"record"] * 30)
        scene.commit(topic := partition.topic, billing=10)
        backup = scene.backup(topic)
        scene.delete(topic)
        brokers("metadata", topics=[topic], may_create=True)
        equal(ask(node, "log", "info", f"{topic}.0")["retention_ns"], 0)
        brokers.leader(topic).append(b"acknowledged")
        said = run(node, "restore", backup, "--topic", topic, code=1).stderr
        check(b"stop its Kafka producers" in said, f"{said}")
        equal(brokers.leader(topic).append(b"more"), 1)
        scene.delete(topic)
        brokers("metadata", topics=[topic], may_create=True)
        scene.commit(topic, billing=0)
        run(node, "restore", backup, "--topic", topic)
        until(lambda: scene.offsets(topic, "billing") == [10], "the group's offset")
        equal((len(brokers.leader(topic).values()), setting(brokers, topic, "max.message.bytes").value), (30, "5000"))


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


def kf17_a_refused_member_cannot_commit_without_a_generation(cluster: Cluster) -> None:
    """aiokafka tries that before it joins again. It is refused either in a heartbeat or in a commit."""
    scene = Scene(cluster)
    brokers, topic = scene.brokers, scene.topic(5)
    backup = scene.backup("backup")
    scene.append(topic, 15)

    def member_of(group: str, session_ms: int = 300000) -> Member:
        member = Member(brokers, group, instance="only", session_ms=session_ms)
        equal((member.join().joined().error, member.sync(member)), ("OK", b"0"))
        return member

    def commit(member: Member, offset: int, has_generation: bool = False, name: str = topic) -> str:
        who = member.who if has_generation else {"group": member.who["group"], "generation": -1}
        return str(only(member.connection("offset_commit", **who, topics=one(name, offset=offset))).error)

    beats, commits = member_of("beats"), member_of("commits")
    equal([commit(member, 20, has_generation=True) for member in (beats, commits)], ["OK", "OK"])
    scene.restore(backup, topic)
    scene.append(topic, 30)
    equal(scene.offsets(topic, "beats", "commits"), [5, 5])
    until(lambda: beats.beat() == commit(commits, 20, has_generation=True) == "UNKNOWN_MEMBER_ID", "the dismissals")
    equal([commit(member, 20) for member in (beats, commits, beats)], ["UNKNOWN_MEMBER_ID"] * 3)
    equal(scene.offsets(topic, "beats", "commits"), [5, 5])

    scene.commit(topic, beats=2)  # an operator resets the offset
    equal((beats.connection("offset_fetch", group="beats").error, commit(beats, 3)), ("OK", "OK"))
    commits.who["member"] = ""
    equal((commits.join().joined().error, commits.connection("leave_group", 2, **commits.who).error), ("OK", "OK"))
    equal(commit(commits, 6), "OK")

    slow = member_of("slow", session_ms=LEASE_MS)
    until(lambda: slow.connection("describe_groups", groups=["slow"]).groups[0].state == "Empty", "the expiry")
    equal((slow.beat(), commit(slow, 7)), ("UNKNOWN_MEMBER_ID", "OK"))
    equal(scene.offsets(topic, "beats", "commits", "slow"), [3, 6, 7])

    deleted, unforked = member_of("deleted"), scene.topic(5)
    equal(deleted.connection("leave_group", 2, **deleted.who).error, "OK")
    equal(deleted.connection("delete_groups", groups=["deleted"]).groups[0].error, "OK")
    equal((deleted.beat(), commit(deleted, 4)), ("UNKNOWN_MEMBER_ID", "UNKNOWN_MEMBER_ID"))
    equal((commit(deleted, 4, name=unforked), scene.offsets(unforked, "deleted")), ("OK", [4]))


if __name__ == "__main__":
    TESTS: list[Callable[[Cluster], None]] = [hi7_groups_go_back_to_the_fork, hi7_without_a_fork_the_times_tell,
                                              kf22_a_restore_replaces_the_topic_that_a_client_has_created_again,
                                              kf17_a_refused_member_cannot_commit_without_a_generation]
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, nodes(1)) for test in TESTS]))
