#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tail caches: a node without a replica holds no files, and fetches old segments for its readers."""
import concurrent.futures
import os
import subprocess
import sys

import folders  # noqa: F401
from cluster import BUILD, CALM, PATIENCE, check, run_tests, slow
from members import MIB, ask, by_id, healthy, outsider, placement, run, settings, spawn, until, view
from replicas import lines, segment_files
from test_placement import has_files
from test_recover import lose, records, recover_all

LINE = 10000


def append(node, log, mib, tag="record"):
    data = lines(tag, mib * MIB // LINE, LINE - 1)
    run(node, "append", "--log", log, "--timeout", f"{int(60 * PATIENCE)}s", data=data)
    return data


def check_seeks(node, log, data, offsets):
    for offset in offsets:
        record = ask(node, "tail", log, "--from", offset, "--count", 1)
        check(record["data"].encode() == data[offset * LINE:][:LINE], f"offset {offset} on node {node.id}")
        first = ask(node, "tail", log, "--from", f"time:{record['time_ns']}", "--count", 1)
        check(first["time_ns"] == record["time_ns"] and first["offset"] <= offset, f"the time of offset {offset}")


def check_partition_reader(node, topic, begin, end):
    """As leat-kafka reads: on a non-blocking client."""
    done = subprocess.run([os.path.join(BUILD, "tests/system/owner"), node.socket, topic, "0", "read", "0", str(begin),
                           str(end)],
                          capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    offsets = [int(line.split()[0]) for line in done.stdout.splitlines() if line[0].isdigit()]
    check(done.returncode == 0 and offsets == list(range(begin, end)), f"a partition reader: {done.stdout[-200:]}")


def create_topic(node, name, *options):
    """Returns the log of its first partition."""
    run(node, "topic", "create", name, "--partitions", 1, "--segment", "1MiB", "--arena", "2MiB", *options)
    return first_partition(node, name)["log"]


def first_partition(node, name):
    return next(value for value in ask(node, "topic", "info", name).values()
                if isinstance(value, list) and value and "partition" in value[0])[0]


def single_replica(cluster):
    """Returns a new log, its node, and a node that never had a copy."""
    one = cluster.start()
    log = create_topic(one, "t", "--replicas", 1)
    return log, by_id(cluster, placement(one, log)["replicas"][0]), outsider(cluster, log)


def cache_is_bounded(cluster):
    log, holder, other = single_replica(cluster)
    data = append(holder, log, 12) + append(other, log, 1, "later")
    check(other.now(log)["cache"] and other.answer()["segment_cache"]["from_replicas"] == 0,
          "an append fetches nothing")
    check(b" cache, term" in run(other, "log", "info", log).stdout, "the role")
    slow = spawn(other, "tail", log)
    begun = slow.stdout.read(LINE)
    check(records(other, log) == data, "all records")
    check_seeks(other, log, data, (0, 500, 1300))
    check_partition_reader(other, "t", 150, len(data) // LINE)
    check((begun + slow.stdout.read()).encode() == data, "a reader whose segment was evicted")
    cache = other.answer()["segment_cache"]
    check(0 < cache["bytes"] <= cache["limit"] == 2 * MIB and not has_files(other, log), f"{cache}")
    run(other, "log", "trim", log, "--offset", 600)
    until(lambda: other.now(log)["base"] == holder.now(log)["base"] > 0, "the trim")
    check(run(other, "tail", log).stdout == run(holder, "tail", log).stdout, "the trimmed log")


def failed_fetch_is_no_trim(cluster):
    """TC3, TC4"""
    log, two, one = single_replica(cluster)
    data = append(one, log, 8)
    reader = spawn(one, "tail", log)
    begun = reader.stdout.read(LINE)
    two.stop()
    rest = concurrent.futures.ThreadPoolExecutor().submit(reader.stdout.read)
    until(lambda: one.says("no replica sends it") or rest.done(), "a warning")
    two.start()
    check((begun + rest.result(60 * PATIENCE)).encode() == data and reader.wait() == 0,
          "the reader has skipped records")
    with open(segment_files(two, log)[2 * MIB], "r+b") as file:
        os.pwrite(file.fileno(), b"damage", MIB // 2)
    done = run(one, "tail", log, code=5)
    check(data.startswith(done.stdout) and len(done.stdout) < 3 * MIB and one.answer()["segment_cache"]["lost"],
          f"{done.stderr}")


def cache_is_no_survivor(cluster):
    """TC2: its records may be gone after a forced recovery, and its clients are told."""
    log, _, one = single_replica(cluster)
    name, others = placement(one, log)["name"], [node.id for node in cluster.nodes if node is not one]
    run(one, "append", "--log", log, data=b"seen\n")
    reader = spawn(one, "tail", log, "--follow", "--json")
    check("seen" in reader.stdout.readline(), "the first record")
    lose(cluster, *others)
    check(recover_all([one], ",".join(map(str, others)))[name]["outcome"] == "empty", "the plan counts a tail cache")
    check("LEAT_ERESTORED" in reader.communicate(timeout=60 * PATIENCE)[0], "the reader goes on in another history")


def mirror_becomes_cache(cluster):
    log, _, one = single_replica(cluster)
    data = append(one, log, 5)
    check(has_files(one, log) and not one.now(log)["cache"], "a full mirror")
    reader = spawn(one, "tail", log, "--follow")
    begun = reader.stdout.read(LINE)
    one.stop()
    cluster.write_config(one, more=settings()["more"])
    one.start()
    healthy(one)
    until(lambda: not has_files(one, log), "the mirror's files to go")
    data += append(one, log, 1, "later")
    check((begun + reader.stdout.read(len(data) - LINE)).encode() == data and one.now(log)["cache"], "the reader")


def caches_give_way(cluster):
    """A worker holds 1,024 logs. Unused caches make way for replicas and for other caches."""
    one = cluster.start()
    sizes = "--segment", "1MiB", "--timeout", f"{int(60 * PATIENCE)}s"
    run(one, "topic", "create", "wide", "--partitions", 1015, "--replicas", 1, *sizes)
    lacking = [row["id"] for row in view(one)["logs"] if one.id not in row["replicas"]]
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda log: run(one, "tail-position", log), lacking))
    run(one, "topic", "create", "more", "--partitions", 20, "--replicas", 3, *sizes)
    healthy(one)
    held = {row["log"] for row in one.answer()["logs"]}
    evicted = [log for log in lacking if log not in held]
    check(len(held) == 1024 and evicted, f"node {one.id} has {len(held)} logs")
    for log in evicted:
        run(one, "append", "--log", log, data=b"again\n")
        check(records(one, log) == b"again\n", f"log {log}")


SMALL = {**settings(), "memory": ", segment_cache: 2MiB"}
TESTS = [
    ("a node without a replica reads a whole log within its cache", cache_is_bounded, SMALL),
    (slow("a fetch that fails is waited for or reported, and never skipped"), failed_fetch_is_no_trim, SMALL),
    (slow("a forced recovery ignores tail caches"), cache_is_no_survivor, settings()),
    (slow("a mirror becomes a tail cache under its reader"), mirror_becomes_cache, settings(mirrors="full")),
    (slow("unused caches give way on a worker that is full"), caches_give_way, {**settings(), **CALM}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
