#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A host's programs go on while its disk is stuck or full, and a reader says when its node is hung or cut off."""
import os
import sys

import folders  # noqa: F401
from cluster import check, read_file, run_tests, slow
from disks import MIB
from members import Load, ask, conclude, create, healthy, lead, placement, run, settings, spawn, until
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


def becomes_healthy(node):
    """Fails at once if a node crashes while its replicas return."""
    until(lambda: node.cluster.is_sound() or not problems(node), "the replicas to return")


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
        becomes_healthy(one)
        until(lambda: read_file(output, "rb") == data, "the reader that follows")
        check(not three.now(1)["cache"], "a healthy node has a cache for its replica")
        until(lambda: other not in [row["log"] for row in three.answer()["logs"]], "both copies of a log to be deleted")
        one.kill()
        append(three, 1, 1, "with this replica")
        one.start()
        load.stop()
        conclude(cluster)


def leaders_disk_hangs_late_in_a_segment(cluster):
    """The arena keeps the unsealed segment, so it is full before half of it is unwritten."""
    three = cluster.nodes[2]
    with disks(cluster, [three], 64) as disk_of:
        cluster.start()
        lead(three, 1)
        run(three, "append", "--quiet", data=lines("before", 90, LINE - 1))
        until(lambda: three.now(1)["durable"] == three.now(1)["memory"], "the leader's own write")
        disk_of[three].freeze()
        for _ in range(20):  # these take every write that may be in flight
            run(three, "append", "--quiet", data=b"short\n")
        append(three, 1, 2, "during")
        disk_of[three].thaw()


def first_reader_reaches_the_end(cluster):
    """Each reader is its log's first client on the host, so no tail cache stands in before it."""
    one, two, three = cluster.nodes
    with disks(cluster, [three], 100) as disk_of:
        cluster.start()
        logs = {name: create(one, name) for name in ("all", "last", "end", "local")}
        for name in "all", "last", "group":
            run(one, "topic", "create", f"t{name}", "--partitions", 1, "--segment", "1MiB", "--arena", "2MiB")
            logs[f"t{name}"] = placement(one, f"t{name}.0")["id"]
        for log in logs.values():
            lead(one, log)
        run(one, "tail", "--topic", "tgroup", "--group", "g")
        run(one, "append", "--log", "local", data=b"local\n")
        check(run(three, "tail", "local").stdout == b"local\n", "a record that another node has just acknowledged")
        healthy(one)
        disk_of[three].freeze()
        data = lines("during", 5 * MIB // LINE, LINE - 1)
        for name in logs.keys() - {"local"}:
            run(one, "append", "--quiet", "--topic" if name[0] == "t" else "--log", name, "--timeout", "60s", data=data)
            check(three.now(logs[name])["next_offset"] < len(data) // LINE, f"the replica of {name} is not behind")
        for words, expected in ((["all"], data), (["last", "-n", 1], data[-LINE:]), (["end", "--from", "end"], b""),
                                (["--topic", "tall"], data), (["--topic", "tlast", "-n", 1], data[-LINE:]),
                                (["--topic", "tgroup", "--group", "g"], data)):
            shown = run(three, "tail", *words)
            check(shown.stdout == expected, f"tail {words}: {len(shown.stdout) // LINE} records, {shown.stderr}")
        one.kill()
        two.kill()
        shown = run(three, "tail", "local", code=1)
        check(shown.stdout == b"local\n" and b"may be missing" in shown.stderr, f"without a majority: {shown}")
        disk_of[three].thaw()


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


def log_is_created_meanwhile(cluster, fail, recover):
    one, _, three = cluster.nodes
    with disks(cluster, [three], 64) as disk_of:
        cluster.start()
        healthy(one)
        healthy(three)
        fail(disk_of[three])
        new, gone = (ask(one, "log", "create", name, "--segment", "1MiB", "--arena", "2MiB")["log"]
                     for name in ("new", "gone"))
        data = append(one, new, 1, "elsewhere") + append(three, new, 3, "here")
        append(three, gone, 1, "gone")
        run(three, "tail-position", new)
        check(three.now(new)["cache"], "a tail cache stands in")
        check(run(three, "tail", new).stdout == data, "the records")
        until(lambda: {"log": new, "name": "new", "nodes": [3]} in problems(one).get("behind", []),
              "the missing replica to be reported")
        run(one, "log", "rm", gone, "--yes")
        recover(disk_of[three])
        becomes_healthy(one)
        until(lambda: [row["log"] for row in three.answer()["logs"] if row["log"] > 1] == [new], "one log to be left")
        check(not three.now(new)["cache"], "a healthy node has a cache for its replica")
        one.kill()
        data += append(three, new, 1, "with this replica")
        run(three, "tail-position", new)
        check(run(three, "tail", new).stdout == data, "the replica's records")


def created_on_hung_disk(cluster):
    log_is_created_meanwhile(cluster, lambda disk: disk.freeze(), lambda disk: disk.thaw())


def created_on_full_disk(cluster):
    log_is_created_meanwhile(cluster, lambda disk: disk.fill(), lambda disk: disk.make_room())


def end_does_not_go_back(cluster):
    one, two, three = cluster.nodes
    with disks(cluster, [three], 64) as disk_of:
        cluster.start()
        lead(one, 1)
        disk_of[three].freeze()
        run(three, "append", data=b"in memory\n")
        until(lambda: three.answer()["disk_stuck"], "the disk to be reported")
        shown = run(three, "tail", 1)
        check(shown.stdout == b"in memory\n" and not shown.stderr, f"a replica that advances: {shown}")
        last = append(three, 1, 8, "during")[-LINE:]
        run(three, "tail-position", 1)
        shown = run(three, "tail", 1, "-n", 1)
        check(three.now(1)["cache"] and shown.stdout == last, "the cache's last record")
        check(not shown.stderr, f"a warning although the cache advances: {shown.stderr}")
        one.pause()  # the replica returns, and cannot catch up
        two.pause()
        disk_of[three].thaw()
        until(lambda: not three.now(1)["cache"], "the replica to return")
        shown = run(three, "tail", 1, "-n", 1, code=1)
        check(not shown.stdout, "a record before the end that this host has served")
        one.go_on()
        two.go_on()
        healthy(one)
        check(run(three, "tail", 1, "-n", 1).stdout == last, "the replica's last record")


def hung_disk_is_healed(cluster):
    one, _, three, *_ = cluster.nodes
    with disks(cluster, [three], 64) as disk_of:
        cluster.start()
        log = create(one, "moved", on=[1, 2, 3])
        healthy(one)
        _, output = follow(three, "followed", log)
        disk_of[three].freeze()
        data = append(three, log, 1, "before")
        until(lambda: placement(one, log)["replicas"] in ([1, 2, 4], [1, 2, 5]), "the replica to be rebuilt")
        until(lambda: any(node.says("node 3 has a stuck disk for longer") for node in cluster.nodes), "the reason")
        data += append(three, log, 6, "during")
        disk_of[three].thaw()
        data += append(three, log, 1, "after")
        becomes_healthy(one)
        until(lambda: read_file(output, "rb") == data, "the reader that follows")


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
    (slow("a host goes on if its leader's disk stops late in a segment"), leaders_disk_hangs_late_in_a_segment,
     settings()),
    ("the first reader on a host whose disk hangs reaches the end", first_reader_reaches_the_end, settings()),
    ("a host goes on with a full disk, also after a restart", full_disk_restarts, settings()),
    (slow("a host uses a log that is created while its disk hangs"), created_on_hung_disk, settings()),
    (slow("a host uses a log that is created while its disk is full"), created_on_full_disk, settings()),
    (slow("a log's end does not go back when the replica returns"), end_does_not_go_back, settings()),
    (slow("a disk that hangs for good is healed"), hung_disk_is_healed, settings(5, dead_after="2s")),
    ("readers say when their node is hung or cut off", readers_say_what_they_miss, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
