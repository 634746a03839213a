#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""More grants than a log's row holds. Needs root, to be other users."""
import os
import sys
from contextlib import closing

import folders  # noqa: F401
import members
from cluster import Cluster, Node, check, run_tests
from test_access import CLIENTS, GROUP, READER, STRANGER, WRITER, denied, run, start

OTHERS = [f"user:{4000000001 + number}:read" for number in range(30)]
GRANTS = [*OTHERS, f"group:{GROUP}:read", f"user:{WRITER}:append"]


def last_grants_hold(node: Node) -> None:
    check(run(node, 0, "topic", "info", "t")["allowed"] == GRANTS, "the grants read back")
    run(node, WRITER, "append", "--topic", "t", data=b"x\n")
    run(node, WRITER, "txn", data=b"t.0\ta\nt.1\tb\n")
    run(node, 0, "topic", "compact", "t")
    check(run(node, READER, "tail", "--topic", "t"), "the reader gets records")
    denied(node, READER, "append", "--log", "t.1")
    denied(node, WRITER, "append", "--log", "t.image-1")
    denied(node, STRANGER, "tail", "--log", "t.1")


def a_topic_takes_32_grants(cluster: Cluster) -> None:
    node, backup = start(cluster), cluster.dir + "/backup"
    run(node, 0, "topic", "create", "t", "--partitions", "1", "--compact", "--compact-lag", "0s", "--segment", "1MiB")
    run(node, 0, "topic", "allow", "t", *GRANTS)
    for wrong in [*GRANTS, "everyone:read"], [f"user:{uid}:admin" for uid in range(1, 6)], [*OTHERS, "everyone:admin"]:
        run(node, 0, "topic", "allow", "t", *wrong, code=2)
    check(run(node, WRITER, "topic", "allow", "t", *OTHERS, code=1)["error"] == "LEAT_EPERM", "only an admin grants")
    run(node, 0, "backup", backup + "-empty")
    with closing(Cluster(**members.settings(1))) as new:
        members.run(new.start(), "restore", backup + "-empty")
        check(members.ask(new.nodes[0], "topic", "info", "t")["allowed"] == GRANTS, "a restore keeps the grants")
    run(node, 0, "topic", "grow", "t", "--partitions", "2")
    last_grants_hold(node)
    for kind in "consumer", "group":
        check(run(node, READER, "tail", "--topic", "t", f"--{kind}", kind, "--count", "1"), f"a {kind} reads")
    run(node, 0, "backup", backup)
    run(node, 0, "topic", "rm", "t", "--yes")
    run(node, 0, "restore", backup, "--topic", "t")
    node.restart(clean=False)
    members.healthy(node)
    last_grants_hold(node)

    run(node, 0, "log", "allow", "t.0", *GRANTS[:4])
    denied(node, WRITER, "append", "--log", "t.0")
    run(node, WRITER, "append", "--log", "t.1", data=b"x\n")
    run(node, 0, "topic", "allow", "t", *GRANTS[:4])
    denied(node, WRITER, "append", "--log", "t.1")
    run(node, 0, "topic", "allow", "t", *OTHERS, f"user:{STRANGER}:admin")
    run(node, STRANGER, "topic", "rm", "t", "--yes")


if __name__ == "__main__":
    if os.geteuid() != 0:
        print("1..0 # SKIP needs root")
        sys.exit(0)
    sys.exit(run_tests([("a topic takes 32 grants", a_topic_takes_32_grants, members.settings(1) | CLIENTS)]))
