#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A host's programs go on while its disk is stuck or full, and a reader says when its node is hung or cut off."""
import os
import sys

from cluster import check, read_file, run_tests
from disks import MIB
from members import Load, ask, conclude, create, healthy, lead, run, settings, spawn, until
from replicas import lines
from test_health import problems
from test_space import disks

LINE = 10000


def append(node, log, mib, tag):
    data = lines(tag, mib * MIB // LINE, LINE - 1)
    run(node, "append", "--quiet", "--log", log, "--timeout", "60s", data=data)
    return data


def follow(node, name, *words):
    """Returns the process, and the path of its output."""
    path = os.path.join(node.cluster.dir, name)
    with open(path, "wb") as out:
        process = spawn(node, "tail", "--follow", *words, out=out)
    os.set_blocking(process.stderr.fileno(), False)
    return process, path


def said(process):
    try:
        return os.read(process.stderr.fileno(), 4096).decode()
    except BlockingIOError:
        return ""


def leaders_disk_hangs(cluster):
    one, _, three = cluster.nodes
    with disks(cluster, [three], 100) as disk_of:
        cluster.start()
        other = ask(one, "log", "create", "other", "--segment", "1MiB", "--arena", "2MiB")["log"]
        busy = create(one, "busy")
        lead(three, 1)
        _, output = follow(three, "followed", 1)
        load = Load([three], logs=(busy,), rate=100)
        data = append(three, 1, 1, "before")
        disk_of[three].freeze()
        data += append(three, 1, 6, "during")
        append(three, other, 4, "other")
        run(three, "tail-position", other)
        check(ask(three, "tail-position", 1)["next_offset"] == len(data) // LINE, "the tail")
        check(three.now(1)["cache"] and three.now(other)["cache"], "tail caches stand in")
        run(three, "txn", "--timeout", "60s", data=b"default\tdebit\nother\tcredit\n")
        data += b"debit\n"
        check(run(three, "tail", 1).stdout == data, "a new reader")
        until(lambda: read_file(output, "rb") == data, "the reader that follows")
        for node in one, three:
            until(lambda node=node: problems(node).get("disk_stuck") == [3] and
                  {"log": 1, "name": "default", "nodes": [3]} in problems(node).get("behind", []),
                  f"node {node.id} to name the disk and the replica")
        run(one, "log", "rm", other, "--yes")
        load.advances()
        disk_of[three].thaw()
        data += append(three, 1, 1, "after")
        healthy(one)
        until(lambda: read_file(output, "rb") == data, "the reader that follows")
        check(not three.now(1)["cache"], "a healthy node has a cache for its replica")
        until(lambda: other not in [row["log"] for row in three.answer()["logs"]], "both copies of a log to be deleted")
        one.kill()
        append(three, 1, 1, "with this replica")
        one.start()
        load.stop()
        conclude(cluster)


def full_disk_restarts(cluster):
    one, _, three = cluster.nodes
    with disks(cluster, [three], 64) as disk_of:
        cluster.start()
        lead(one, 1)
        disk_of[three].fill()
        data = append(one, 1, 8, "elsewhere")
        check(not three.now(1)["cache"], "a log without local clients has a cache")
        check(ask(three, "tail-position", 1)["next_offset"] == len(data) // LINE, "the first tail query")
        three.restart(clean=False)
        data += append(three, 1, 3, "here")
        run(three, "tail-position", 1)  # the leader's answers may have ended the appends before a cache existed
        check(three.now(1)["cache"], "a tail cache stands in")
        check(run(three, "tail", 1).stdout == data, "the records")
        disk_of[three].make_room()
        healthy(one)
        check(not three.now(1)["cache"] and run(three, "tail", 1).stdout == data, "the replica's records")


def readers_say_what_they_miss(cluster):
    one, two, three = cluster.nodes
    cluster.start()
    run(one, "topic", "create", "t", "--partitions", 2)
    healthy(one)
    readers = {node: [follow(node, f"log{node.id}", 1), follow(node, f"topic{node.id}", "--topic", "t")]
               for node in (one, three)}

    def all_read(nodes, text):
        run(one, "append", data=text)
        run(one, "append", "--topic", "t", data=text)
        until(lambda: all(text in read_file(path, "rb") for node in nodes for _, path in readers[node]), "the records")

    def all_say(node, text):
        for process, _ in readers[node]:
            line = until(lambda process=process: said(process), f"a reader on node {node.id} to say '{text}'")
            check(text in line, f"expected '{text}': {line}")

    all_read([one, three], b"first\n")
    three.pause()
    all_say(three, "the node hangs")
    check(not any(said(process) for process, _ in readers[one]), "a reader of a quiet log has warned")
    two.kill()
    all_say(one, "knows no leader")
    three.go_on()
    for node in one, three:
        all_say(node, "in contact with the cluster again")
    all_read([one, three], b"second\n")


TESTS = [
    ("a host goes on while the disk of its leader hangs", leaders_disk_hangs, settings()),
    ("a host goes on with a full disk, also after a restart", full_disk_restarts, settings()),
    ("readers say when their node is hung or cut off", readers_say_what_they_miss, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
