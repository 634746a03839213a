#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Feature levels: the raise to the floor (FL1), an upgrade (FL2), and the refusal of old libraries (FL4)."""
import json
import os
import socket
import struct
import sys

import folders  # noqa: F401
from cluster import PREVIOUS, check, run_tests
from members import ask, healthy, lead, refused, run, settings, until, view

EVERSION = -16


def found(*nodes):
    for node in nodes:
        node.format()
        node.start()
        node.answer()


def level(node):
    return view(node)["feature_level"]


def a_majority_founds(cluster):
    one, two, three = cluster.nodes
    found(one, two)
    run(two, "append", "--key", "k", "--timeout", "10s", data=b"v\n")
    until(lambda: level(two) == 8, "the newest level")
    found(three)
    healthy(three)


def a_late_founder_raises_nothing(cluster):
    one, two, three = cluster.nodes
    found(one, two)
    until(lambda: level(one) == 7, "the floor, without any request")
    refused(one, "node", "upgrade", saying=["stays 7", "node 3 is down"])
    cluster.settings["feature_level"] = None
    found(three)
    healthy(three)
    lead(three, 0)
    run(three, "log", "create", "a")
    check(level(three) == 7, "the cluster can no longer return to the previous release")
    for _ in range(2):
        check(ask(one, "node", "upgrade")["feature_level"] == 8, "the level")
    run(one, "log", "create", "last")
    until(lambda: one.says('"action":"log create"'), "the audit lines")
    lines = [json.loads(line[line.index("{"):]) for line in one.lines_with('"action":"cluster upgrade"')]
    check([line["result"] for line in lines if line["feature_level"] == 8].count("ok") == 1, lines)


def an_old_library_is_refused(cluster):
    node = cluster.start()
    for stated, error in (0, EVERSION), (6, EVERSION), (7, 0):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as link:
            link.connect(node.socket)
            link.send(struct.pack("<IHHII16sQQQ", 0x4c544354, 4, 1, 1, 0, os.urandom(16), stated, 1 << 20, 1024)
                      .ljust(208, b"\0"))
            reply = link.recv(4096)
        check(struct.unpack_from("<i", reply, 8) == (error,) and (b"relink" in reply) == bool(error), f"{reply}")
    node.will_say(f"refusing process {os.getpid()}: its libleat is older")


if __name__ == "__main__":
    sys.exit(run_tests([
        ("a majority founds a cluster at the newest level", a_majority_founds, settings()),
        ("a late founder raises nothing, and an upgrade is audited once", a_late_founder_raises_nothing,
         PREVIOUS | settings()),
        ("an old library is refused", an_old_library_is_refused, settings(1))]))
