#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sparse arenas on real nodes (docs/internals/scale.md)."""
import glob
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import folders  # noqa: F401
from cluster import check, run_tests, skip_unless_root, slow
from members import ask, healthy, placement, refused, run, settings, spawn, until

IDLE_BYTES = 32 << 10
SIZES = "--segment", "1MiB", "--arena", "2MiB"


def lines(kib, mark="a", width=1024):
    return b"".join(f"{mark}{i} ".encode().ljust(width - 1, b"x") + b"\n" for i in range(kib * 1024 // width))


def create(node, name="s"):
    return ask(node, "log", "create", name, "--sparse", *SIZES)["log"]


def arena_bytes(node, log):
    return os.stat(glob.glob(f"{node.arena}/*/log-{log}.arena")[0]).st_blocks * 512


def segments(node, log):
    return sorted(glob.glob(f"{node.data}/w0/log-{log}.1/*.segment"))


def rests(node, log):
    until(lambda: node.now(log)["next_offset"] > 0 and arena_bytes(node, log) <= IDLE_BYTES,
          f"node {node.id} frees the pages of log {log}")


def holds(node, log, data):
    until(lambda: run(node, "tail", log).stdout == data, f"node {node.id} gives all records")


def idle_log(cluster):
    first = cluster.start()
    log = create(first)
    check(not segments(first, log), "an empty log has a segment")
    data = lines(1700) + lines(60, "long", 60 << 10)
    run(first, "append", "--log", log, data=data)
    for node in cluster.nodes:
        holds(node, log, data)
        rests(node, log)
        until(lambda node=node: len(segments(node, log)) == 2, "the spare segments go")
        check(run(node, "tail", log).stdout == data, "the active segment's file lacks records")
        check(run(node, "tail", log, "-n", 2).stdout == data[-61 << 10:], "a seek ends elsewhere")
    for node, end in zip(cluster.nodes, ("kill", "power_cut")):
        getattr(node, end)()
        node.start()
        healthy(node)
        rests(node, log)
    check(cluster.nodes[0].will_say(f"log {log}: recovered from memory and disk"), "LG3: the arena was dropped")
    run(first, "append", "--log", log, data=lines(3000, "b"))  # LG2: over pages that were freed since a start
    for node in cluster.nodes:
        holds(node, log, data + lines(3000, "b"))


def busy_logs_share_the_budget(cluster):
    """LG4. None of them is ever idle."""
    node = cluster.start()
    logs, data = [create(node, f"s{i}") for i in range(12)], lines(3000)
    with ThreadPoolExecutor(len(logs)) as pool:
        appends = [pool.submit(run, node, "append", "--log", log, "--timeout", "60s", data=data) for log in logs]
        while not all(append.done() and append.result() for append in appends):
            memory = node.answer()["memory"]
            check(memory["whole_bytes"] + memory["sparse_bytes"] <= memory["budget_bytes"], f"{memory}")
    check(sum(arena_bytes(node, log) for log in logs) <= (4 << 20) + len(logs) * 8192, "over memory.budget")
    for log in logs:
        holds(node, log, data)


def feed(node, logs, data):
    with ThreadPoolExecutor(len(logs)) as pool:
        list(pool.map(lambda log: run(node, "append", "--log", log, "--timeout", "60s", data=data), logs))
    return data


def memory_of(node):
    return node.answer()["memory"]


def feed_without_pages(node, logs, data):
    before = memory_of(node)["allocated_bytes"]
    feed(node, logs, data)
    check(memory_of(node)["allocated_bytes"] == before, f"{before} bytes were allocated, and now {memory_of(node)}")
    return data


def rings_that_fit(cluster):
    """They take over three quarters of the budget."""
    node = cluster.start()
    logs = [create(node, f"s{i}") for i in range(7)]
    until(lambda: feed(node, logs, lines(2100)) and memory_of(node)["sparse_bytes"] == 14 << 20, "whole rings")
    feed_without_pages(node, logs, lines(4200))


def folded_rings(cluster):
    """LG7. The arenas are twice the budget."""
    node = cluster.start()
    logs = [ask(node, "log", "create", f"s{i}", "--sparse", "--segment", "1MiB", "--arena", "4MiB")["log"]
            for i in range(8)]
    data = feed(node, logs, lines(700))
    until(lambda: memory_of(node)["folded"] == 8 and memory_of(node)["sparse_bytes"] == 8 << 20, "all fold")
    data += feed(node, logs, lines(1100, "b"))
    data += feed_without_pages(node, logs, lines(3000, "c") + lines(2000, "large", 160 << 10) + lines(100, "d"))
    for log in logs:
        holds(node, log, data)
    node.kill()
    node.start()
    healthy(node)
    for log in logs:
        until(lambda log=log: node.says(f"log {log}: recovered from memory and disk"), "LG7: the arena is kept")
    data += feed(node, logs, lines(1000, "e"))
    until(lambda: memory_of(node)["folded"] == 8, "all fold again")
    for log in logs:
        holds(node, log, data)


def full_tmpfs(cluster):
    """LG4: appends wait, and the node lives."""
    skip_unless_root("for a tmpfs")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16M,mode=700", "tmpfs", cluster.arena], check=True)
    try:
        node = cluster.start()
        log, data = create(node), lines(500)
        ballast, source = os.path.join(cluster.arena, "ballast"), os.path.join(cluster.dir, "records")
        with open(ballast, "wb") as file, open(source, "wb") as records:
            os.posix_fallocate(file.fileno(), 0, os.statvfs(ballast).f_bavail * 4096)
            records.write(data)
        appender = spawn(node, "append", "--log", log, "--timeout", "60s", source)
        until(lambda: node.answer()["memory"]["waits"] > 0 and node.says("memory.arena_dir is full"), "a wait")
        os.unlink(ballast)
        check(appender.wait(60) == 0, "the appends failed")
        holds(node, log, data)
    finally:
        subprocess.run(["umount", "--lazy", cluster.arena], check=True)


def lost_write(cluster):
    """LG5: the arena keeps what the file lacks."""
    node = cluster.start()
    log, other, data = create(node), create(node, "other"), lines(400)
    run(node, "append", "--log", log, data=data)
    with open(segments(node, log)[0], "r+b", buffering=0) as file:
        until(lambda: os.pread(file.fileno(), 4096, 8192) != bytes(4096), "the block is in place")
        os.pwrite(file.fileno(), bytes(4096), 8192)
        os.fsync(file.fileno())
    for _ in range(2):  # the sweep has come to both logs by then
        run(node, "append", "--log", other, data=data)
        rests(node, other)
    check(run(node, "tail", log).stdout == data, "records were freed that the file lacks")


def backup_keeps_it(cluster):
    node = cluster.start()
    log, backup = create(node), os.path.join(cluster.dir, "backup")
    run(node, "append", "--log", log, data=lines(300))
    rests(node, log)
    run(node, "backup", backup)
    run(node, "log", "delete", "s", "--yes")
    run(node, "restore", backup, "--log", "s")
    check(placement(node, "s")["sparse"], "the restored log is not sparse")
    holds(node, "s", lines(300))


def wide_topic(cluster):
    node, name = cluster.start(), "w" * 37
    said = run(node, "topic", "create", name, "--partitions", 1000, *SIZES).stderr
    check(b"900 of 1000 partitions" in said, f"no progress: {said}")
    data = b"".join(b"%d:v\n" % i for i in range(3000))
    run(node, "append", "--topic", name, "--key-separator", ":", data=data)
    for wanted in (data, b""):
        read = run(node, "tail", "--topic", name, "--consumer", "c", "--key-separator", ":").stdout
        check(sorted(read.split()) == sorted(wanted.split()), f"the consumer read {len(read.split())} records")
    refused(node, "topic", "create", "more", "--partitions", 30, saying=["1024 logs", "storage.journal"])
    run(node, "topic", "delete", name, "--yes")
    until(lambda: len(os.listdir(f"{node.data}/w0")) == 4, "the topic's files go")


def idle_after(time, count=1, **more):
    return {**settings(count), "memory": f", idle_after: {time}", **more}


if __name__ == "__main__":
    sys.exit(run_tests([
        ("an idle log frees its memory and spares", idle_log, idle_after("100ms", 3)),
        (slow("busy logs share the budget"), busy_logs_share_the_budget, idle_after("1h", budget="8MiB")),
        (slow("rings that fit reuse their pages"), rings_that_fit, idle_after("1h", budget="20MiB")),
        (slow("folded rings reuse their pages"), folded_rings, idle_after("1h", budget="20MiB")),
        (slow("a full tmpfs makes appends wait"), full_tmpfs, idle_after("1h")),
        (slow("a lost write is not freed"), lost_write, idle_after("3s")),
        ("a backup keeps a log sparse", backup_keeps_it, idle_after("100ms")),
        (slow("a topic has 1,000 partitions"), wide_topic, idle_after("10s")),
    ]))
