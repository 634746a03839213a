#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The feature level of a new cluster (FL1), and upgrades beside old clients (FL2)."""
import json
import os
import socket
import struct
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, LEVEL_1, check, must_run, run_tests
from members import ask, healthy, lead, refused, run, settings, until, view

ATTACH, LOG, READY = 1, 2, 8
OPENS_A_LOG_WITH = {"0.2": (0, 0), "0.3": (1, 0), "0.4": (1, 2)}


def found(node, *words):
    must_run(LEAT, "format", "--config", node.config, *words)
    node.start()
    node.answer()


def level(node):
    return view(node)["feature_level"]


def newest(node):
    return next(row for row in view(node)["nodes"] if row["id"] == node.id)["feature_level"]


def attach_as(node, release):
    """Sends the requests with which that release's libleat attaches and opens the default log."""
    end = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    end.connect(node.socket)
    for kind, position, ring_bytes in (ATTACH, 0, 1 << 20), (READY, 0, 0), (LOG, *OPENS_A_LOG_WITH[release]):
        head = struct.pack("<IHHII16sQQQ", 0x4c544354, 4, kind, 1, 0, os.urandom(16), position, ring_bytes, 1024)
        end.send(head.ljust(208, b"\0"))
        reply = end.recv(4096)
        check(struct.unpack_from("<i", reply, 8) == (0,), f"request {kind}: {reply}")
    return end


def detached(node):
    until(lambda: node.answer()["control"]["attached"] == 0, "the client to leave")


def a_majority_founds(cluster):
    one, two, three = cluster.nodes
    for wrong in "0", "99", "new", "":
        done = subprocess.run([LEAT, "format", "--config", one.config, "--feature-level", wrong], capture_output=True)
        check(done.returncode == 2 and not os.path.exists(one.data), f"level '{wrong}': {done}")
    found(one)
    found(two)
    run(two, "log", "create", "first")
    check(level(two) == newest(two), "the first change comes after the level")
    found(three)
    healthy(three)
    run(three, "append", "--key", "k", data=b"v\n")


def an_old_client_delays_the_founding(cluster):
    one, two, _ = cluster.nodes
    found(one)
    with attach_as(one, "0.3"):
        found(two)
        run(two, "log", "create", "first")
        check(level(two) == 1, "the level beside an old client")
    until(lambda: level(two) == newest(two), "the newest level")


def the_lowest_wish_counts(cluster):
    one, two, three = cluster.nodes
    found(one, "--feature-level", "5")
    found(two, "--feature-level", "4")
    until(lambda: level(one) == 4, "level 4, without any request")
    found(three)
    healthy(three)
    lead(three, 0)
    run(three, "log", "create", "a")
    two.stop()
    for node in one, three:
        node.restart()
        node.answer()
    run(three, "log", "create", "b")
    check(level(three) == 4, "the level stays while the founder that chose it is down")


def old_clients_prevent_an_upgrade(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    healthy(one)
    lead(one, 0)
    for node, release in (one, "0.2"), (three, "0.3"):
        with attach_as(node, release):
            saying = [f"process {os.getpid()} on node {node.id} uses libleat 0.3 or older", "--force"]
            refused(two, "node", "upgrade", saying=saying)
            refused(two, "service", "create", "s", saying=["service create: process", *saying])
            check("uses libleat 0.3 or older" in run(one, "node", "ls").stdout.decode(), "the list names it")
        detached(node)
    check(level(one) == 1, "a refusal changes nothing")
    with attach_as(three, "0.3"):
        run(two, "node", "upgrade", "--level", 5)
        until(lambda: "old_client" in view(one)["nodes"][2], "node 3 to report its client")
        three.pause()
        refused(two, "node", "upgrade", saying=["on node 3"])
        three.go_on()
        until(lambda: view(one)["nodes"][2]["up"], "node 3 to return")
    detached(three)
    with attach_as(three, "0.4"):
        run(two, "service", "create", "s", "--segment", "4MiB")
        check(level(two) == 6, "a new service raises the level no further than it needs")
        check(ask(two, "node", "upgrade")["feature_level"] == 8, "the library of 0.4 reads every level")
        check("old_client" not in view(three)["nodes"][2], "the list does not name it")


def only_upgrades_are_audited(cluster):
    node = cluster.start()
    for key in "abc":
        run(node, "append", "--key", key, data=b"v\n")
    with attach_as(node, "0.3"):
        run(node, "node", "upgrade", "--force")
        run(node, "node", "upgrade")
    run(node, "log", "create", "last")
    until(lambda: node.says('"action":"log create"'), "the audit lines")
    lines = [json.loads(line[line.index("{"):]) for line in node.lines_with('"action":"cluster upgrade"')]
    check([(line["feature_level"], "forced" in line) for line in lines] == [(3, False), (newest(node), True)], lines)


if __name__ == "__main__":
    sys.exit(run_tests([
        ("a majority founds a cluster at the newest level", a_majority_founds, settings()),
        ("an old client delays the founding", an_old_client_delays_the_founding, settings()),
        ("the lowest level of the founders counts", the_lowest_wish_counts, settings()),
        ("old clients prevent an upgrade", old_clients_prevent_an_upgrade,
         LEVEL_1 | settings(workers=2) | {"window": "4MiB", "arena": "16MiB"}),
        ("only real upgrades are audited", only_upgrades_are_audited, LEVEL_1 | settings(1))]))
