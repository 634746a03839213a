# SPDX-License-Identifier: Apache-2.0
"""A backup with format 1 of kafka-state is served whole. --record wrote it, and must not run for that format again."""
import sys
import tarfile

from wire import ROOT, Record
from brokers import EARLIEST, Producer, equal, leat, nodes
from gateways import run_gateway_tests
from members import ask, run, until
from test_protocol import Member, setting

FIXTURE = ROOT + "/tests/compat/kafka1/backup.tar.xz"
NAMES = "snapshot", "commands"  # each has a topic and a group
KEPT = Record(b"kept", b"k", ((b"h", None),), 5, 1)
WHO = {"producer": 77, "epoch": 0, "sequence": 0}


def scene(brokers, name):
    """The group has a member, so that it does not expire."""
    equal(brokers.create(name, retention_ms=-1, max_message_bytes=5000).error, "OK")
    partition, producer, member = brokers.leader(name), Producer(brokers, name), Member(brokers, name)
    partition.append(b"deleted", KEPT, **WHO)
    equal((partition.delete_before(1).start, member.join().joined().error, member.sync(member)), (1, "OK", b"0"))
    for offset, value in enumerate((b"aborted", b"committed", b"open")):
        producer.write(partition, value)
        producer.offsets(name, name, offset)
        if value != b"open":
            equal(producer.end(value == b"committed"), "OK")


def record(cluster):
    run(node := cluster.start(), "log", "create", "kafka-state", "--segment", "1MiB")
    brokers = leat(cluster, "--snapshot-bytes", "1MiB")
    scene(brokers, NAMES[0])
    filler = [{"name": NAMES[0], "partitions": [{"metadata": "x" * 4000}] * 20}]
    until(lambda: brokers("offset_commit", group="filler", topics=filler) and
          ask(node, "log", "info", "kafka-state")["base"] > 0, "a snapshot and a trim")
    scene(brokers, NAMES[1])
    run(node, "backup", cluster.dir + "/backup")
    with tarfile.open(FIXTURE, "x:xz") as archive:
        archive.add(cluster.dir + "/backup", "backup")


def opens(cluster):
    with tarfile.open(FIXTURE) as archive:
        archive.extractall(cluster.dir)
    run(cluster.start(), "restore", cluster.dir + "/backup")
    brokers = leat(cluster)
    for name in NAMES:
        partition = brokers.leader(name).await_stable()
        equal((partition.seek(EARLIEST).offset, partition.read(1)[0], partition.values(2)), (1, KEPT, [b"committed"]))
        equal((brokers.committed(name, name).offset, setting(brokers, name, "max.message.bytes").value), (1, "5000"))
        equal(brokers("describe_groups", groups=[name]).groups[0].members, [])
        equal(Member(brokers, name).join().joined().generation, 1002)  # KF17 adds 1,000 only if it finds members
        equal(partition.append(b"deleted", KEPT, **WHO), 0)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("--record", record, nodes(1)) if "--record" in sys.argv else
                                ("format 1 of kafka-state opens", opens, nodes(1))]))
