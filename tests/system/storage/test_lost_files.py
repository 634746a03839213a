#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A missing segment file is corruption, never a trim: it is reported and repaired from a peer."""
import os
import shutil
import sys

import folders  # noqa: F401
from cluster import check, run_tests, slow, wait_for
from replicas import SEGMENT, SMALL, append, leat, lines, must, segment_files, tail, wait_for_records

NO_SCRUB = {**SMALL, "scrub": "0"}  # a missing file is found without the scrub


def stop_all(cluster):
    for node in cluster.running():
        node.process.terminate()
    for node in cluster.running():
        node.stop()
    for node in cluster.nodes:
        shutil.rmtree(node.arena, ignore_errors=True)


def oldest_segment_with_a_lagging_peer(cluster):
    a, b, c = cluster.nodes
    cluster.start()
    data = append(a, lines("early", 100))
    cluster.level()
    c.stop()
    data += append(a, lines("late", 30000))
    cluster.level()
    stop_all(cluster)
    lost = segment_files(a)[0]
    os.unlink(lost)
    done = leat("verify", "--digest", a.data, b.data)
    check(done.returncode == 5 and lost.encode() in done.stderr, f"verify: {done.returncode} {done.stderr}")

    a.start()
    c.start()
    wait_for(lambda: c.now()["reconciled"], "node 3 to follow node 1")
    check(a.now()["base"] == 0 and a.now()["damaged_segments"] == 1, f"node 1: {a.now()}")
    check(c.now()["base"] == 0 and c.now()["counters"]["resets"] == 0, f"node 3 discarded its copy: {c.now()}")
    check(b"SEGMENTS TO REPAIR" in must("status", "--socket", a.socket), "leat status does not show the damage")
    wait_for(lambda: a.says(f"{lost} is missing"), "node 1 to name the file")
    done = tail(a)
    check(done.returncode == 5 and done.stdout == b"", f"node 1 served around the gap: {done.returncode}")

    b.start()
    for node in cluster.nodes:
        wait_for_records(node, data)
    check(a.now()["damaged_segments"] == 0, f"node 1: {a.now()}")
    cluster.level()
    cluster.verify_digests()


def any_segment_at_rest(cluster):
    node = cluster.nodes[0]
    cluster.start()
    data = append(node, lines("record", 45000))
    cluster.level()
    last = node.now()["commit_durable"] // SEGMENT
    check(last >= 4, f"only {last} sealed segments")
    for numbers in ([2], [last], [last - 1], [0, 1, 2], range(last + 1)):
        node.stop()
        shutil.rmtree(node.arena)
        for number in numbers:
            os.unlink(segment_files(node)[number * SEGMENT])
        done = leat("verify", node.data)
        check(done.returncode == 5 and b"is missing" in done.stderr, f"verify without {numbers}: {done.stderr}")
        node.start()
        wait_for_records(node, data)
        cluster.level()
    cluster.verify_digests()


def all_segments_of_a_trimmed_log(cluster):
    node, other = cluster.nodes[:2]
    cluster.start()
    append(node, lines("record", 30000))
    must("log", "trim", "default", "--position", 2 * SEGMENT, "--socket", node.socket)
    for each in cluster.nodes:
        wait_for(lambda: each.now()["base"] == 2 * SEGMENT, "the trim")
    data = tail(other).stdout
    cluster.level()
    node.stop()
    for path in segment_files(node).values():
        os.unlink(path)
    node.start()
    wait_for_records(node, data)
    check(node.will_say("rebuilding this replica") and node.now()["base"] == 2 * SEGMENT, f"node 1: {node.now()}")
    cluster.level()
    cluster.verify_digests()


def under_a_running_node(cluster):
    node = cluster.nodes[0]
    cluster.start()
    data = append(node, lines("record", 45000))
    cluster.level()
    os.unlink(segment_files(node)[0])
    os.truncate(segment_files(node)[SEGMENT], 4096)
    wait_for(lambda: node.now()["counters"]["repairs"] == 2, "both repairs, without a reader")
    wait_for_records(node, data)
    cluster.verify_digests()


def on_a_single_node(cluster):
    node = cluster.start()
    append(node, lines("record", 30000))
    stop_all(cluster)
    os.unlink(segment_files(node)[0])
    node.start()
    cluster.leader()
    wait_for(lambda: node.says("no peer has a copy"), "the error in the log")
    check(tail(node).returncode == 5, "the node served around the gap")
    append(node, b"more\n")
    must("log", "trim", "default", "--position", SEGMENT, "--socket", node.socket)
    wait_for(lambda: node.now()["damaged_segments"] == 0, "the trim to give the segment up")
    check(tail(node).stdout.endswith(b"more\n"), "the rest is not readable")


if __name__ == "__main__":
    sys.exit(run_tests([
        (slow("the oldest segment is missing and the only running peer lags"), oldest_segment_with_a_lagging_peer,
         NO_SCRUB),
        ("first, middle and last segments are repaired", any_segment_at_rest, NO_SCRUB),
        (slow("a trimmed log without any file is rebuilt"), all_segments_of_a_trimmed_log, NO_SCRUB),
        (slow("segments that vanish under a running node are repaired"), under_a_running_node, NO_SCRUB),
        (slow("a single node reports the gap and takes appends"), on_a_single_node, {**NO_SCRUB, "count": 1}),
    ]))
