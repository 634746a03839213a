#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Budgets of the write path: what a round and a byte cost the disk, on ext4 with a journal and on XFS."""
import contextlib
import glob
import json
import os
import re
import subprocess
import sys
import threading

import folders  # noqa: F401
from cluster import BUILD, LEAT, check, run_tests, skip_unless_root, slow, wait_for, write_file
from disks import MIB, Disk, command

LOGBENCH = os.path.join(BUILD, "bench", "logbench")
ONE = {"count": 1, "scrub": "0"}
SEGMENT = 16 * MIB


@contextlib.contextmanager
def requests_to(device, folder):
    """Yields a function that counts the requests which the device has been issued, flushes included."""
    number, place = os.stat(device).st_rdev, os.path.join(folder, "tracing")
    instance = os.path.join(place, "instances", f"leat-test-{os.getpid()}")
    event = os.path.join(instance, "events/block/block_rq_issue")

    def count():
        stats = command("cat", *glob.glob(f"{instance}/per_cpu/cpu*/stats"))
        return sum(map(int, re.findall(r"^(?:entries|overrun): (\d+)", stats, re.M)))
    with contextlib.ExitStack() as stack:
        os.mkdir(place)
        command("mount", "-t", "tracefs", "none", place)
        stack.callback(command, "umount", place)
        os.mkdir(instance)
        stack.callback(os.rmdir, instance)
        write_file(f"{event}/filter", f"dev == {os.major(number) << 20 | os.minor(number)}")
        write_file(f"{event}/enable", "1")
        yield count


@contextlib.contextmanager
def node_on(cluster, kind):
    skip_unless_root()
    node = cluster.nodes[0]
    disk = Disk(cluster, node, 1024 * MIB, kind)
    try:
        cluster.start()
        yield node, disk
    finally:
        node.kill()
        disk.close()


def append(node, log_bytes, *options):
    """Loads the node until its log is so much longer. Returns the payload's bytes and the counters' growth."""
    before, goal = node.answer()["disk"], node.now()["commit_durable"] + log_bytes
    while node.now()["commit_durable"] < goal:
        seen = json.loads(command(LOGBENCH, "append", "--attach", node.socket, "--seconds", "0.5", "--warm", "0",
                                  "--target", "default", "--no-limits", "--quiet", "--json", *options))
        check(seen["errors"] == 0, f"{seen}")
    payload = node.now()["counters"]["append_bytes"]
    return payload, {name: count - before[name] for name, count in node.answer()["disk"].items()}


def small_rounds(kind):
    def test(cluster):
        with node_on(cluster, kind) as (node, disk):
            append(node, 8000, "--size", "8000", "--in-flight", "1")  # the log's first block goes in place at once
            with requests_to(disk.device, cluster.dir) as count:
                begin = node.now()["commit_durable"]
                _, grown = append(node, 3 * SEGMENT, "--size", "24000", "--in-flight", "1")
                rounds = (node.now()["commit_durable"] - begin) / 24000
                requests = count()
            print(f"# {requests / rounds:.2f} requests a round; {grown['placing_rounds']} waited for a segment")
            check(grown["placing_rounds"] == 0, f"rounds waited for a segment write: {grown}")
            check(2 * rounds <= requests <= 3 * rounds, f"{requests} requests for {rounds:.0f} rounds")
            wait_for(lambda: node.answer()["disk"]["indexed_bytes"] >= 2 * SEGMENT, "the indexes")
            check(node.answer()["disk"]["scrubbed_bytes"] == 0, "segments were read back")
    return test


@contextlib.contextmanager
def busy_disk(folder):
    """Another writer makes the disk the limit. Where the processor is the limit, rounds stay small."""
    is_over = threading.Event()

    def write():
        while not is_over.is_set():
            command("dd", "if=/dev/zero", f"of={folder}/rival", "bs=8M", "count=8", "oflag=direct,dsync",
                    "conv=notrunc")
    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        is_over.set()
        writer.join()


def saturated_with_retention(cluster, in_flight=4096, beside=contextlib.nullcontext, budget=1.2):
    """Where the processor is the limit, some rounds are small, and go through the journal too."""
    node = cluster.start()
    command(LEAT, "log", "configure", "1", "--retention-bytes", str(3 * SEGMENT), "--socket", node.socket)
    load = ("--size", "64", "--in-flight", str(in_flight))
    first, _ = append(node, 4 * SEGMENT, *load)
    subprocess.run([LEAT, "tail", "--socket", node.socket, "--from", "0", "--count", "1"], capture_output=True,
                   timeout=60, check=False)  # a reader of old data
    with beside(cluster.dir):
        last, grown = append(node, 8 * SEGMENT, *load)
    written = (grown["journal_bytes"] + grown["segment_bytes"]) / (last - first)
    print(f"# {written:.3f} bytes written a payload byte; {grown['recycled_segments']} segments recycled")
    check(written <= budget, f"{written:.3f} bytes written for a payload byte: {grown}")
    check(grown["recycled_segments"] >= 6, f"{grown}")


def saturated_disk(cluster):
    saturated_with_retention(cluster, 8192, busy_disk, 1.1)


def paced(cluster):
    leader = cluster.start()
    ledgers = [cluster.ledger(), cluster.ledger()]
    for ledger, node in zip(ledgers, (leader, cluster.follower())):
        ledger.start(node, ack="mixed", rate=3000)
    wait_for(lambda: leader.now()["commit_durable"] > MIB // 4, "appends")
    for ledger in ledgers:
        check(ledger.stop()["unknown"] == 0, "appends ended as unknown")
    cluster.level()
    check(cluster.audit()["acknowledged"] > 0, "nothing was acknowledged")
    cluster.verify_digests()


TESTS = [
    ("a round of 24 KiB on ext4 with a journal", small_rounds("ext4"), ONE),
    (slow("a round of 24 KiB on XFS"), small_rounds("xfs"), ONE),
    (slow("a saturated log with retention"), saturated_with_retention, {"scrub": "0"}),
    (slow("a saturated disk with retention"), saturated_disk, {"scrub": "0"}),
    ("paced workers serve clients of every node", paced, {"idle": "block, pace: 500us"}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
