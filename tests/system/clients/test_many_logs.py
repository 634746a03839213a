#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Thousands of logs with sparse arenas, on real nodes."""
import contextlib
import os
import resource
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import BUILD, CALM, LEAT, PATIENCE, Skip, check, run_tests, wait_for
from measure_logs import cpu_seconds, memory_mib
from members import ask, forget, prepare, run, settings, view

LOGS, TOPIC_LOGS = 10000, 1000
OPEN_FILES = 20000


@contextlib.contextmanager
def step(what):
    began = time.monotonic()
    yield
    print(f"# {what}: {time.monotonic() - began:.1f} s", flush=True)


def each_log(node, verb, number):
    with step(f"{verb} at node {node.id}"):
        done = subprocess.run([os.path.join(BUILD, "tests/system/each_log"), node.socket, verb, str(number)],
                              capture_output=True, text=True, timeout=300 * PATIENCE, check=False)
    check(done.returncode == 0 and int(done.stdout) == LOGS, f"{verb} at node {node.id}: {done.stdout} {done.stderr}")


def create_logs(cluster):
    first = cluster.nodes[0]
    with step("creation"):
        for number in range(LOGS // TOPIC_LOGS):  # a topic has one log more than partitions
            run(first, "topic", "create", f"t{number}", "--partitions", TOPIC_LOGS - 1, "--segment", "1MiB",
                "--arena", "2MiB", "--timeout", f"{int(80 * PATIENCE)}s")


def costs(node):
    pid = node.process.pid
    return memory_mib(pid)["VmRSS"] * 1024, len(os.listdir(f"/proc/{pid}/fd"))


def ten_thousand(cluster):
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < OPEN_FILES:
        raise Skip(f"needs a limit of {OPEN_FILES} open files")
    cluster.start()
    first, second, third = cluster.nodes
    before = costs(second)
    create_logs(cluster)
    each_log(first, "append", 0)
    kib, descriptors = ((now - then) / LOGS for now, then in zip(costs(second), before))
    print(f"# a replica: {kib:.1f} KiB, {descriptors:.3f} descriptors", flush=True)
    check(kib <= 64 and descriptors < 1.01, "an idle replica costs too much")

    third.power_cut()
    each_log(second, "append", 1)
    with step("replacement"):
        new = prepare(cluster, ask(first, "node", "replace", third.id))
        new.start()
        subprocess.run([LEAT, "node", "wait", str(new.id), "--socket", first.socket], timeout=600 * PATIENCE,
                       stdout=subprocess.DEVNULL, check=True)
        forget(third)
    check(all(row["replicas"] == [1, 2, new.id] for row in view(first)["logs"]), "a log lacks a replica")
    print(f"# processor: {', '.join(f'{cpu_seconds(node.process.pid):.0f} s' for node in cluster.nodes)}", flush=True)

    with step("restart without memory"):
        second.power_cut()
        second.start()
        wait_for(lambda: run(second, "health", code=None).returncode == 0, "health", 120, every=1)
    each_log(new, "append", 2)
    for node in cluster.nodes:
        each_log(node, "check", 3)
    with step("tools"):
        check(len(ask(new, "status")["logs"]) == LOGS + 2, "the status lacks logs")
        check(len(run(new, "log", "ls").stdout.splitlines()) >= LOGS, "the list lacks logs")
        check(b"t1" in run(new, "topic", "ls").stdout, "the list lacks a topic")
    with step("leat top"):
        rows = {row["name"]: row["partitions"] for row in ask(new, "top")["rows"]}
        check(rows == {"default": 1, **{f"t{number}": TOPIC_LOGS - 1 for number in range(LOGS // TOPIC_LOGS)}},
              f"leat top has the rows {rows}")
    with step("backup"):
        run(new, "backup", os.path.join(cluster.dir, "backup"))


if __name__ == "__main__":
    sys.exit(run_tests([("10,000 logs outlive a node", ten_thousand, {**settings(), **CALM, "journal": "512MiB"})]))
