# SPDX-License-Identifier: Apache-2.0
"""A backup with format 2 of kafka-state is served whole. --record wrote it, and must not run for that format again."""
import sys
import tarfile

from wire import ROOT, Connection
from brokers import Cluster, equal, leat, nodes
from gateways import run_gateway_tests
from members import ask, run, until
from test_logins import PREFIXED, READ, acl, acls, commit, login, users

FIXTURE = ROOT + "/tests/compat/kafka2/backup.tar.xz"
NAMES = "snapshot", "commands"
GRANTS = [f"user:{uid}:read" for uid in range(6970, 7002)]


def scene(root: Connection, name: str) -> None:
    equal((root("create_topics", topics=[{"name": name, "partitions": 0}]).topics[0].error, commit(root, name),
           root("create_acls", acls=[acl("bob", name + "-", READ, PREFIXED)]).results[0].error),
          ("INVALID_PARTITIONS", "OK", "OK"))


def record(cluster: Cluster) -> None:
    run(node := cluster.start(), "log", "create", "kafka-state", "--segment", "1MiB")
    brokers = leat(cluster, "--snapshot-bytes", "1MiB")
    equal(brokers.create("t", cleanup_policy="compact,delete", retention_bytes=1 << 30,
                         max_compaction_lag_ms=3600000).error, "OK")
    run(node, "topic", "allow", "t", *GRANTS)
    root, _ = users(brokers, "root", "ann")
    scene(root, NAMES[0])
    filler = [{"name": "t", "partitions": [{"metadata": "x" * 4000}] * 20}]
    until(lambda: root("offset_commit", group="filler", topics=filler) and
          ask(node, "log", "info", "kafka-state")["base"] > 0, "a snapshot and a trim")
    scene(root, NAMES[1])
    run(node, "backup", cluster.dir + "/backup")
    with tarfile.open(FIXTURE, "x:xz") as archive:
        archive.add(cluster.dir + "/backup", "backup")


def opens(cluster: Cluster) -> None:
    with tarfile.open(FIXTURE) as archive:
        archive.extractall(cluster.dir)
    run(node := cluster.start(), "restore", cluster.dir + "/backup")
    info, port = ask(node, "topic", "info", "t"), leat(cluster).ports[0]
    equal((info["allowed"], info["retention_bytes"], info["compact_within_ns"]), (GRANTS, 1 << 30, 3600 * 10**9))
    root, ann = login(port, "root"), login(port, "ann")
    equal(acls(root, type=3), {(name + "-", "User:bob", READ) for name in NAMES})
    for name in NAMES:
        equal((root("metadata", topics=[name], may_create=True).topics[0].error, commit(ann, name)),
              ("UNKNOWN_TOPIC_OR_PARTITION", "OK"))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("--record", record, nodes(1)) if "--record" in sys.argv else
                                ("format 2 of kafka-state opens", opens, nodes(1))]))
