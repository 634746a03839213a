#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A consumer skips no record after a restore or a forced recovery."""
import os
import sys
import time

import folders  # noqa: F401
from cluster import PATIENCE, check, run_tests, slow
from members import MIB, ask, create, run, settings, spawn, until
from test_backup import append, records, remove
from test_recover import lose, recover_all
from test_topics import numbers_of, produce, topic
from test_topics import records as topic_records


def consume(node, log, *options):
    """The numbers that the consumer `c` gets, and its warnings."""
    done = run(node, "tail", log, "--consumer", "c", *options)
    return [int(word) for word in done.stdout.split()], done.stderr.decode()


def expect(node, log, numbers, *options):
    got, said = consume(node, log, *options)
    check(got == list(numbers), f"expected {numbers}, got {got}: {said}")
    return said


def lag(node):
    (row,) = ask(node, "consumer", "ls")["consumers"]
    return row.get("lag")


def restored_source(cluster):
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(node, "events")
    expect(node, "events", [], "--from", "end")
    append(node, "events", range(100))
    expect(node, "events", range(60), "--from", "end", "--count", 60)
    run(node, "backup", dest)
    remove(node, "events")
    run(node, "restore", dest, "--log", "events,events.lc.c")
    check(lag(node) == 40, "the lag of a consumer that is older than its log")
    expect(node, "events", range(60, 70), "--from", "end", "--count", 10)

    append(node, "events", range(100, 120))
    expect(node, "events", range(70, 120))
    remove(node, "events")
    check(b"keeps them" in run(node, "restore", dest, "--log", "events").stderr, "its newer offsets stay")
    append(node, "events", range(200, 250))
    check(lag(node) == 50, f"the lag is {lag(node)}")
    check("goes back to offset 100" in expect(node, "events", range(200, 250), "--from", "end"), "the warning")

    remove(node, "events", "events.lc.c")
    run(node, "restore", dest, "--log", "events")
    expect(node, "events", range(60, 100), "--from", "end")
    remove(node, "events")
    create(node, "events")
    append(node, "events", range(300))
    check("discarded" in expect(node, "events", [], "--from", "end"), "a new log does not inherit the offsets")


def restored_without_old_records(cluster):
    """No record shows that the source was restored: it was empty, or is trimmed before the consumer opens."""
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(node, "events")
    expect(node, "events", [], "--from", "end")
    topic(node, "t", 2)
    check(topic_records(node, "--topic", "t", "--consumer", "c", "--from", "end") == [], "an empty topic")
    run(node, "backup", dest)
    remove(node, "events", "t.0", "t.1", "t.topic-2")
    run(node, "restore", dest)
    append(node, "events", range(50))
    expect(node, "events", range(30), "--from", "end", "--count", 30)
    produce(node, "t", range(50))
    got = numbers_of(topic_records(node, "--topic", "t", "--consumer", "c", "--from", "end"))
    check(got == list(range(50)), f"the topic's consumer got {got}")

    run(node, "backup", dest)
    remove(node, "events", "events.lc.c")
    run(node, "restore", dest, "--log", "events")  # the backup has the consumer before its source
    run(node, "append", "--log", "events", data=b"".join(b"%01000d\n" % number for number in range(50, 2500)))
    run(node, "log", "trim", "events", "--position", MIB)
    until(lambda: ask(node, "log", "info", "events")["base"] == MIB, "the trim")
    done = run(node, "tail", "events", "--consumer", "c", "--from", "end", code=1)
    check(b"trimmed" in done.stderr and done.stdout == run(node, "tail", "events").stdout, f"{done.stderr}")


def earlier_history(cluster):
    """The record before the offset is older than the consumed one, so no offset can be trusted."""
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(node, "events")
    append(node, "events", range(5))
    time_ns = records(node, "events")[-1]["time_ns"]
    append(node, "events", range(5, 20))
    run(node, "backup", dest)
    remove(node, "events")
    run(node, "restore", dest, "--until", time_ns)
    append(node, "events", range(100, 105))
    expect(node, "events", [*range(5), *range(100, 105)])
    remove(node, "events")
    run(node, "restore", dest)
    expect(node, "events", range(20))


def offsets_of_release_2(cluster):
    """That release stores one line, and reads the last record."""
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(node, "events")
    append(node, "events", range(10))
    expect(node, "events", range(2), "--count", 2)
    check(run(node, "tail", "events.lc.c", "-n", 1).stdout == b"2\n", "the last record is a line")
    append(node, "events.lc.c", [6])
    run(node, "backup", dest)
    remove(node, "events")
    run(node, "restore", dest)
    expect(node, "events", range(6, 10), "--from", "end")
    append(node, "events.lc.c", [14])
    committed_ns = records(node, "events.lc.c")[-1]["time_ns"]
    until(lambda: time.time_ns() > committed_ns + 1.1e9, "more than the clocks' tolerance since the commit")
    append(node, "events", range(10, 20))
    got, _ = consume(node, "events")
    check(got[-10:] == list(range(10, 20)), f"records that are newer than the commit were skipped: {got}")


def lost_partition(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    topic(one, "t", 3, "--replicas", 1)
    produce(three, "t", range(300), keys=100)
    check(len(topic_records(three, "--topic", "t", "--consumer", "c", "--count", 300, "-f")) == 300, "consuming")
    lose(cluster, 3)
    plan = recover_all([one, two], "3")
    check("empty" in {plan[f"t.{i}"]["outcome"] for i in range(3)}, f"{plan}")
    produce(one, "t", range(1000, 1600), keys=100)
    got = numbers_of(topic_records(one, "--topic", "t", "--consumer", "c"))
    check(got == list(range(1000, 1600)), f"the consumer got {len(got)} of 600 records")


def opened_without_a_leader(cluster):
    """The consumer cannot learn the partition's end when it opens. Its reader notices the new records."""
    cluster.start()
    one, two, three = cluster.nodes
    dest = os.path.join(cluster.dir, "backup")
    create(one, "events")
    append(one, "events", range(5))
    run(one, "backup", dest)
    append(one, "events", range(5, 20))
    expect(one, "events", range(20))
    remove(one, "events")
    run(one, "restore", dest)
    expect(one, "events", [], "--count", 0)
    check(run(one, "tail", "events.lc.c", "-n", 1).stdout == b"5\n", "the offset goes back to the end")
    run(one, "log", "move", "events", "--to", "1,2", "--fewer-replicas")
    stamps = run(one, "tail", "events.lc.c", "--from", -2, "--count", 1).stdout
    run(one, "append", "--log", "events.lc.c", "--raw", data=stamps)
    append(one, "events.lc.c", [20])
    two.kill()
    follower = spawn(one, "tail", "events", "--consumer", "c", "-f", "--count", 30, "--from", "end")
    check("resumes" in follower.stderr.readline(), "the consumer has opened")
    two.start()
    run(three, "append", "--log", "events", "--timeout", 60 * PATIENCE,
        data=b"".join(b"%d\n" % n for n in range(100, 130)))
    out, _ = follower.communicate(timeout=60 * PATIENCE)
    check(out.split() == [str(n) for n in range(100, 130)], f"{out}")


TESTS = [
    ("a consumer keeps its offsets when its log is restored", restored_source, settings(1)),
    (slow("a consumer keeps its offsets when no restored record is left"), restored_without_old_records, settings(1)),
    (slow("a consumer starts again in an earlier history"), earlier_history, settings(1)),
    ("the offsets of release 0.2.0 are kept and checked", offsets_of_release_2, settings(1)),
    (slow("a consumer gets the new records of a partition that a recovery emptied"), lost_partition, settings()),
    (slow("a consumer that opens without a leader skips nothing"), opened_without_a_leader, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
