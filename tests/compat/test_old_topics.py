#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The releases' own programs read and write their topics at feature level 4."""
import json
import os
import subprocess
import sys

from release_build import release_build, start_old
import members
import test_owners as owners
import test_sparse as sparse
from cluster import LEATD, LEVEL_1, Cluster, check, run_tests
from test_topics import numbers_of, produce, records


def tool_of(commit, node):
    program = release_build(commit, ("tools/leat", "tools/leatd")) / "tools/leat"

    def call(*words, data=b"", succeeds=True):
        done = subprocess.run([program, *map(str, words), "--socket", node.socket, "--json"], input=data,
                              capture_output=True, timeout=120, check=False)
        check((done.returncode == 0) == succeeds, f"leat {words} of {commit}: exit {done.returncode}: {done.stderr}")
        return [json.loads(line) for line in done.stdout.splitlines()]
    return program, call


def old_append(old, name, numbers):
    old("append", "--topic", name, "--key-separator", ":", data="".join(f"k{n}:v{n}\n" for n in numbers).encode())


def topics_are_converted(cluster):
    (node,) = cluster.nodes
    program, old = tool_of("5ebc2217", node)
    subprocess.run([program, "format", "--config", node.config], capture_output=True, check=True)
    node.program = program.with_name("leatd")
    node.start()
    members.until(lambda: (node.state() or {}).get("role") == "leader", "a leader")
    old("topic", "create", "t", "--partitions", 3)
    old_append(old, "t", range(30))
    old("tail", "--topic", "t", "--consumer", "c")
    old_append(old, "t", range(30, 40))
    node.stop()
    node.program = LEATD
    node.start()
    members.healthy(node)
    members.run(node, "node", "upgrade", "--level", 5)  # the old tool is static, and reads no packed batch
    check(members.ask(node, "log", "info", "t.tc.c")["label"]["kind"] == "consumer", "the conversion")
    check(numbers_of(records(node, "--topic", "t", "--consumer", "c")) == list(range(30, 40)), "the old offsets")

    old("topic", "create", "u", "--partitions", 2)
    members.run(node, "topic", "create", "v", "--partitions", 2)
    for name in "t", "u", "v":
        old("tail", "--topic", name, "--consumer", "c")
        old_append(old, name, range(40, 50))
        produce(node, name, range(50, 60))
        members.run(node, "append", "--topic", name, "--key", "k", "--create-time", "today", data=b"v60\n")
        check(numbers_of(old("tail", "--topic", name, "--consumer", "c")) == list(range(40, 61)), f"0.2.0 on {name}")
        check(records(node, "--topic", name, "--consumer", "c") == [], f"its offsets in {name}")
        check(len(records(node, "--topic", name, "--group", "g")) >= 21, f"a group of {name}")
    old("topic", "rm", "u", "--yes")
    check([row["name"] for row in members.ask(node, "topic", "ls")["topics"]] == ["t", "v"], "the topics")

    members.run(node, "topic", "grow", "t", "--partitions", 4)
    old("tail", "--topic", "t", "--consumer", "c", succeeds=False)
    check(records(node, "--topic", "t", "--consumer", "c") == [], "CG3: 0.2.0 has deleted the consumer")
    members.run(node, "topic", "create", "w", "--partitions", 1, "--compact")
    old("tail", "--topic", "w", succeeds=False)
    dest = os.path.join(cluster.dir, "backup")
    old("backup", dest)
    members.run(node, "topic", "rm", "w", "--yes")
    members.refused(node, "restore", dest, "--topic", "w", saying=["release 0.2.0"], code=5)


def backups_keep_the_way_back(cluster: Cluster) -> None:
    (node,), dest = cluster.nodes, os.path.join(cluster.dir, "backup")
    program, old = tool_of("2d2b54e3", node)
    start_old(program.parent.parent, node)
    members.until(lambda: (node.state() or {}).get("role") == "leader", "a leader")
    for name in "ab":
        old("log", "create", name, "--segment", "1MiB")
    old("txn", data=b"a\tv0\nb\tv0\n")
    old("backup", dest)
    for number, is_new in enumerate((True, False, True), 1):
        node.stop()
        node.program = LEATD if is_new else program.with_name("leatd")
        node.start()
        members.until(lambda: (node.state() or {}).get("role") == "leader", "a leader")
        old("txn", data=b"a\tv%d\nb\tv%d\n" % (number, number))
        if is_new:
            members.run(node, "backup", dest)
        else:
            old("backup", dest)
    members.run(node, "backup", "--verify", dest)
    old("log", "rm", "b", "--yes")
    old("restore", dest)
    check(numbers_of(old("tail", "--log", "b")) == [0, 1, 2, 3], "the records of all runs")


def partitions_are_logs(cluster):
    """Release 0.1.0 has no topics."""
    node = cluster.start()
    _, old = tool_of("b7d519a", node)
    members.run(node, "topic", "create", "t", "--partitions", 1)
    old("append", "--log", "t.0", data=b"v1\n")
    members.run(node, "append", "--topic", "t", data=b"v2\n")
    check(numbers_of(old("tail", "--log", "t.0")) == numbers_of(records(node, "--topic", "t")) == [1, 2], "the records")
    check("t.0" in [row["name"] for row in old("log", "ls")[0]["logs"]], "the list of logs")


def stamps_are_read_or_refused(cluster):
    """KF14. The readers pass claims, and begin at a BASE frame with an owner epoch and a refused claim."""
    node, epoch = cluster.start(), (5 << 32) + 1
    (_, old), (_, oldest) = tool_of("5ebc2217", node), tool_of("b7d519a", node)
    members.run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    owners.owner(node, "own", epoch)
    owners.same(owners.owner(node, "own", epoch, "die"), [f"LEAT_EDISOWNED -1 {epoch}"])
    members.run(node, "append", "--topic", "t", data=(b"x" * 26000 + b"\n") * 60)
    for tool in old, oldest:
        owners.same([len(tool("tail", "--log", "t.0", "--from", start)) for start in (0, 59)], [60, 1])
    first = owners.put(node, owners.record(owners.FIRST, "k:a"), epoch=epoch) - 1
    owners.same([row["data"] for row in old("tail", "--topic", "t", "--from", first)], ["a"])
    owners.put(node, owners.record(owners.TXN, "k:X"), owners.record(owners.ABORT), epoch=epoch)
    for tool in old, oldest:
        rows = tool("tail", "--log", "t.0", "--from", first + 1, succeeds=False)
        check(not any("offset" in row for row in rows), f"{rows}")


def sparse_logs_are_read(cluster):
    """LG3: they read what was freed before they came, and nothing more is freed while they stay."""
    node = cluster.start()
    for commit in ("b7d519a", "5ebc2217"):
        log, other, data = sparse.create(node, f"s{commit}"), sparse.create(node, f"o{commit}"), sparse.lines(300)
        members.run(node, "append", "--log", log, data=data)
        sparse.rests(node, log)
        command = [tool_of(commit, node)[0], "tail", "--log", str(log), "--from", "0", "--follow",
                   "--socket", node.socket]
        reader = subprocess.Popen(command, stdout=subprocess.PIPE)
        cluster.helpers.append(reader)
        check(reader.stdout.read(len(data)) == data, f"{commit} read other records from the active segment")
        for one in (log, other, other):
            members.run(node, "append", "--log", one, data=data)
            if one == other:
                sparse.rests(node, other)
        check(sparse.arena_bytes(node, log) > len(data), f"pages were freed under {commit}")
        check(reader.stdout.read(len(data)) == data, f"{commit} read other records from the arena")
        reader.kill()
        sparse.rests(node, log)


def folded_logs_make_room(cluster):
    """A log that a release reads needs its whole ring."""
    node = cluster.start()
    program = tool_of("5ebc2217", node)[0]
    logs = [members.ask(node, "log", "create", f"s{i}", "--sparse", "--segment", "1MiB", "--arena", "4MiB")["log"]
            for i in range(20)]
    members.until(lambda: sparse.feed(node, logs, sparse.lines(700)) and sparse.memory_of(node)["folded"] >= 12,
                  "folds")
    for log in logs[:3]:
        reader = subprocess.Popen([program, "tail", "--log", str(log), "--from", "0", "--follow", "--socket",
                                   node.socket], stdout=subprocess.PIPE)
        cluster.helpers.append(reader)
        check(reader.stdout.read(1), "the reader has ended")
    sparse.feed(node, logs[:6], sparse.lines(5000))


TESTS = [("folded logs make room", folded_logs_make_room, sparse.idle_after("1h", budget="24MiB")),
         ("the releases read a sparse log", sparse_logs_are_read, sparse.idle_after("100ms")),
         ("the topics of 0.2.0 are converted, and it still uses them", topics_are_converted,
          members.settings(1)),
         ("the releases never give a provisional record", stamps_are_read_or_refused, members.settings(1)),
         ("0.3 continues and restores a newer backup", backups_keep_the_way_back, members.settings(1)),
         ("0.1.0 uses a topic's partition", partitions_are_logs, members.settings(1))]
sys.exit(run_tests([(name, test, LEVEL_1 | settings) for name, test, settings in TESTS]))
