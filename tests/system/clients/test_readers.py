#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Readers, consumers, groups and feeds that meet a compaction, a restore, a rival or an outage of the store."""
import os
import select
import sys
import time
from collections.abc import Callable
from ctypes import byref, c_size_t, c_uint64, c_void_p
from functools import partial

import folders  # noqa: F401
from cluster import PATIENCE, Cluster, Node, check, library, run_tests, slow
from fake_store import FakeStore
from members import ask, create, move, refused, run, settings, spawn, until
from objects import Keeper
from readers import DURABLE, FROM_START, TIMEOUT, Feed, Got, Member, attach, call, make, next_of
from test_backup import UNFINISHED_NS
from test_caches import append
from test_compaction import KEYED, Table, is_trimmed, keeper
from test_recover import lose, recover_all
from test_tiering import dropped
from test_topics import records, topic

RESUMES = 2
FROM_OFFSET, FROM_TIME = 0, 3
STORED = ("--consumer", "c"), ("--group", "g")


def drain(step: Callable[[], Got | None]) -> tuple[list[int], str]:
    """The offsets up to the first error, and that error."""
    offsets = []
    while not isinstance(got := until(step, "a record"), str):
        offsets.append(got[1])
    return offsets, got


def overtake(node: Node, table: Table) -> None:
    """Trims all that the partition holds now, and drops the tombstones that are old enough."""
    log = f"{table.name}.0"
    end = ask(node, "tail-position", log)["position"]
    table.churn(node)
    table.compact(node)
    table.compact(node)
    until(lambda: ask(node, "log", "info", log)["base"] > end, "the trim")


def bounded_reads(cluster: Cluster) -> None:
    """CR1. The pipe stops leat tail."""
    node = cluster.start()
    table = Table(node)
    table.write(node, range(40), width=20000)
    feed, tail = Feed(node, "t"), spawn(node, "tail", "--topic", "t", "-n", 40, *KEYED)
    check(until(feed.next, "a record") == (0, 0) and tail.stdout.readline(), "the first record")
    table.write(node, range(40), width=1)
    overtake(node, table)
    cut, model = table.count, dict(table.model)
    table.write(node, ["later"])
    offsets, end = drain(feed.next)
    check(end == "EEND" and set(range(40, 80)) < set(offsets) and offsets[-1] == cut - 1, f"{offsets} {end}")
    check(dict(line.strip().split(":") for line in tail.stdout) == model and tail.wait(60 * PATIENCE) == 0, "leat tail")


def missed_deletions(cluster: Cluster) -> None:
    """CR2"""
    node = cluster.start()
    table = Table(node, "--tombstone-age", "1ms")
    table.write(node, range(6), width=20000)
    feed = Feed(node, "t")
    reader = make("topic_reader_open", make("topic_open", attach(node), b"t"), FROM_START, c_uint64(0), DURABLE)
    steps = [feed.next, lambda: next_of("topic_reader_next", reader)]
    check(all(until(step, "a record") == (0, 0) for step in steps), "the first record")
    for options in STORED:
        run(node, "tail", "--topic", "t", *options)
    table.write(node, [0], deletes=lambda key: True)
    table.compact(node)
    overtake(node, table)
    for offset, end in (6, "ESTALE"), (7, "EAGAIN"):
        resumed = make("partition_reader_open", make("topic_open", attach(node), b"t"), 0, c_uint64(offset), RESUMES)
        check(drain(partial(next_of, "topic_reader_next", resumed))[1] == end, f"a reader that resumes at {offset}")
        check([drain(step)[1] for step in steps] == ["ESTALE"] * 2, "a slow reader gets no error")
        for options in STORED:
            refused(node, "tail", "--topic", "t", *options, saying=["start over"])
    check(call("topic_reader_seek", reader, 0, c_uint64(0)) == 0 and drain(steps[1])[1] == "EAGAIN", "starting over")
    run(node, "group", "reset", "g", "--to", "start")
    run(node, "consumer", "rm", "c")
    for offset in 1, 2, 3:  # below the dropped tombstone, which concerns none of these
        for options in *STORED, ("--from", offset), ("--from", offset, "--consumer", f"from{offset}"):
            check(ask(node, "tail", "--topic", "t", "--count", 1, *options)["offset"] == offset, f"{options}")
        table.write(node, ["more"])
        table.compact(node)
    table.write(node, [1], deletes=lambda key: True)
    overtake(node, table)
    for options in STORED:
        refused(node, "tail", "--topic", "t", *options, saying=["start over"])


def own_offsets(cluster: Cluster) -> None:
    """CR2. The purged tombstone had offset 3."""
    node = cluster.start()
    table = Table(node, "--tombstone-age", "1ms")
    table.write(node, range(3))
    table.write(node, [0, 4], deletes=lambda key: key == 0)
    table.compact(node)
    overtake(node, table)
    handle = make("topic_open", attach(node), b"t")

    def gives(reader: c_void_p, *expected: Got) -> None:
        got = tuple(until(partial(next_of, "topic_reader_next", reader), "a record") for _ in expected)
        check(got == expected, f"expected {expected}, got {got}")
    for offset, told, first in (0, [], 1), (1, ["ESTALE"], 1), (3, ["ESTALE"], 4), (4, [], 4):
        gives(make("topic_reader_open", handle, FROM_OFFSET, c_uint64(offset), DURABLE), *told, (0, first))
        gives(make("partition_reader_open", handle, 0, c_uint64(offset), 0), (0, first))
        reader = make("topic_reader_open", handle, FROM_START, c_uint64(0), DURABLE)
        call("topic_reader_seek", reader, 0, c_uint64(offset))
        gives(reader, *told, (0, first))
        done = run(node, "tail", "--topic", "t", "--from", offset, "--count", 1, *KEYED)
        check(done.stdout.startswith(b"%d:" % first) and (b"deletions" in done.stderr) == bool(told), done.stderr)
    call("topic_reader_seek", reader, 0, c_uint64(0))
    gives(reader, (0, 1), (0, 2))
    call("topic_reader_seek", reader, 0, c_uint64(2))  # back among its own records
    gives(reader, (0, 2))
    gives(make("topic_reader_open", handle, FROM_TIME, c_uint64(1), DURABLE), (0, 1))
    done = run(node, "tail", "--topic", "t", "-n", table.count - 2, *KEYED)
    check(done.stdout.startswith(b"2:") and not done.stderr, done.stderr)
    call("topic_reader_seek", reader := make("partition_reader_open", handle, 0, c_uint64(0), RESUMES), 0, c_uint64(1))
    gives(reader, "ESTALE", "ESTALE")


def reused_offsets(cluster: Cluster) -> None:
    """CR3. One consumer has stopped within an image."""
    cluster.start()
    one, two, three = cluster.nodes
    table = Table(three, "--replicas", 1)
    logs = [ask(three, "log", "info", name)["log"] for name in ("t.0", "t.image-0")]
    for log in logs:
        move(three, log, [3])
    table.write(three, range(10))
    for options in *STORED, ("--group", "fed"):
        table.verify(three, *options)
    overtake(three, table)
    run(three, "tail", "--topic", "t", "--consumer", "within", "--count", 5)
    until(lambda: not any(node.state(log) for node in (one, two) for log in logs), "the former replicas to go")
    lose(cluster, 3)
    keepers = [keeper(node) for node in (one, two)]
    recover_all([one, two], "3")
    for process in keepers:
        process.kill()
    table.model.clear()
    table.write(one, range(100, 130))
    overtake(one, table)
    for options in *STORED, ("--consumer", "within"):
        table.verify(one, *options, code=1)
        check(not run(one, "tail", "--topic", "t", *options).stdout, "it goes back once")
    feed = Feed(one, "t", "fed")
    check([until(feed.next, "a record") for _ in range(2)] == ["EROLLBACK", (0, 0)], "a member's feed")


def unfinished_restore(cluster: Cluster) -> None:
    """CR1"""
    node = cluster.start()
    Table(node).write(node, range(3))
    log = ask(node, "log", "info", "t.0")["log"]
    check(library().configure(node, log, retention_ns=UNFINISHED_NS)[0] == 0, "marking the partition")
    arguments = make("topic_open", attach(node), b"t"), FROM_START, c_uint64(0), DURABLE, byref(c_void_p())
    check(call("topic_reader_open", *arguments) == "EAGAIN", "a reader opens")
    done = run(node, "tail", "--topic", "t", code=None)
    check(done.returncode and not done.stdout and b"restore has not finished" in done.stderr, f"{done}")
    library().configure(node, log)
    check(call("topic_reader_open", *arguments) == 0, "no reader opens afterwards")


def grown_table(cluster: Cluster) -> None:
    node = cluster.start()
    table = Table(node, "--tombstone-age", "1ms")
    table.write(node, range(20))
    run(node, "topic", "grow", "t", "--partitions", 2)
    table.write(node, range(20), deletes=lambda key: True)
    for _ in range(2):
        table.write(node, range(20, 100), width=40000)
        table.compact(node)
    until(lambda: is_trimmed(node, "t.1"), "the trim")
    check(run(node, "tail", "--topic", "t", *KEYED).stdout.count(b":-\n") == 20, "tombstones were dropped")


def restored_offset(cluster: Cluster) -> None:
    node, backup = cluster.start(), os.path.join(cluster.dir, "backup")
    append(node, create(node, "a"), 2)
    run(node, "log", "trim", "a", "--offset", 150)
    until(lambda: is_trimmed(node, "a"), "the trim")
    run(node, "backup", backup, "--log", "a")
    run(node, "log", "rm", "a", "--yes")
    run(node, "restore", backup, "--log", "a")
    reader = make("reader_open", attach(node), ask(node, "log", "info", "a")["log"], FROM_START, c_uint64(0), DURABLE)
    said = call("reader_offset", reader)
    check(said == next_of("reader_wait", reader, TIMEOUT)[1] > 0, f"leat_reader_offset gives {said}")
    for stored in (), ("--consumer", "c"):
        done = run(node, "tail", "a", "--from", "-1h", "--count", 1, *stored, code=1)
        check(done.stdout and b"trimmed" in done.stderr, f"from a time before the restored records: {done.stderr}")


def added_partitions(cluster: Cluster) -> None:
    """CG3. Only its descriptor makes the consumer look."""
    node = cluster.start()
    topic(node, "t", 1)
    client = attach(node)
    consumer = make("consumer_open", make("topic_open", client, b"t"), b"c", FROM_START, c_uint64(0), TIMEOUT)
    library().lib.leat_consumer_reader.restype = c_void_p
    reader, descriptor = c_void_p(call("consumer_reader", consumer)), call("poll_fd", client)
    check(next_of("topic_reader_next", reader) == "EAGAIN", "the topic is empty")
    run(node, "topic", "grow", "t", "--partitions", 2)
    run(node, "append", "--log", "t.1", data=b"added\n")
    end, results = time.monotonic() + 10 * PATIENCE, (c_uint64 * 16)()
    while call("poll", client, results, 1) == 0 and (got := next_of("topic_reader_next", reader)) == "EAGAIN":
        check(time.monotonic() < end, "it has not found the partition")
        check(select.select([descriptor], [], [], 10 * PATIENCE)[0], "it is woken in time")
    check(got == (1, 0), f"the consumer gets {got}")


def a_member_joins(cluster: Cluster) -> None:
    """CG4"""
    node = cluster.start()
    topic(node, "t", 2)
    first = Member(node, "t")
    run(node, "append", "--log", "t.1", data=b"0\n")
    check(first.wait() == (1, 0), "the first record")
    second = Member(node, "t")
    run(node, "append", "--log", "t.1", data=b"1\n2\n")
    check(first.next() == (1, 1) and second.next() == "EAGAIN", "the partition is not read before the commit")
    check(call("group_commit", first.group, TIMEOUT) == 0, "the commit")
    check(first.next() == "EAGAIN" and second.wait() == (1, 2), "the partition is not handed over")


def leases(cluster: Cluster) -> None:
    """CG5"""
    node = cluster.start()
    for name in "kept", "lost":
        topic(node, name, 1)
        run(node, "append", "--topic", name, data=b"0\n1\n")

    def described() -> tuple[int, int]:
        member, partition = (c_uint64 * 9)(), (c_uint64 * 4)()
        call("group_describe", make("topic_open", slow.client, b"kept"), b"g", TIMEOUT, member, 1, partition)
        return member[6], partition[0]
    slow = Member(node, "kept")
    check(slow.wait() == (0, 0), "the first record")
    lease_end_ns = described()[0]
    check(call("group_renew", slow.group, TIMEOUT) == 0 and described()[0] > lease_end_ns, "the lease stays")
    check(described()[1] == 0 and slow.wait() == (0, 1), "a renewal commits or rewinds")

    slow = Member(node, "lost", 0.3)
    check(slow.wait() == (0, 0) and call("txn_begin", slow.client) == 0, "the first record")
    rival = Member(node, "lost")
    check(rival.wait() == (0, 0), "the rival's record")
    call("group_leave", rival.group)
    told = [call("group_renew", slow.group, TIMEOUT), call("group_renew", slow.group, TIMEOUT), slow.wait()]
    check(told == ["EREVOKED"] * 3 and slow.wait() == (0, 0), f"after the lease: {told}")
    check(call("group_commit_txn", slow.group, TIMEOUT, (c_uint64 * 32)()) == "EREVOKED", "the transaction commits")


def a_backlog_has_no_empty_reads(cluster: Cluster) -> None:
    """The member asks its node for added partitions meanwhile."""
    node = cluster.start()
    topic(node, "t", 1)
    run(node, "append", "--topic", "t", data=b"0\n")
    feed = Feed(node, "t", "g")
    node.pause()
    got = feed.next()
    node.go_on()
    check(got == (0, 0), f"the first read gives {got}")


def an_outage_of_the_store(cluster: Cluster) -> None:
    """Partition 0 needs the store. A wait for it would outlast the member's lease."""
    store, node = FakeStore(), cluster.start()
    Keeper(node, store)
    topic(node, "t", 2, "--local-bytes", "2MiB")
    log = ask(node, "log", "info", "t.0")["log"]
    run(node, "append", "--log", log, data=b"consumed\n")
    for options in *STORED, ("--group", "fed"):
        run(node, "tail", "--topic", "t", *options)
    append(node, log, 4)
    dropped(node, log)
    store.always = "down"
    run(node, "append", "--log", "t.1", data=b"local\n")
    member, feed = Member(node, "t", 1), Feed(node, "t", "fed")
    check(member.wait() == until(feed.next, "a record") == (1, 0), "the local partition")
    check(member.next() in ("EVERIFYING", "ENOLEADER"), "the member takes the wait for the end")
    firsts = {(): 0, STORED[0]: 1, ("--consumer", "new"): 0, ("--group", "new"): 0}
    for options in firsts:
        check(ask(node, "tail", "--topic", "t", "--count", 1, *options)["data"] == "local\n", f"{options}")
    store.always = None
    check(member.wait() == until(feed.next, "a record") == (0, 1), "the stored partition")
    for options, first in firsts.items():
        rows = records(node, "--topic", "t", "--count", 2, *options)
        offsets = [row["offset"] for row in rows if row["partition"] == 0]
        check(offsets[0] == first, f"{options} goes on at {offsets}")


def an_idle_member(cluster: Cluster) -> None:
    """It wakes to look for added partitions, twice a second. A slow host only lowers the count."""
    node, wakes = cluster.start(), 0
    topic(node, "t", 1)
    feed = Feed(node, "t", "g")
    descriptor, end = call("poll_fd", feed.client), time.monotonic() + 1
    while time.monotonic() < end:
        check(feed.next() is None and select.select([descriptor], [], [], 60)[0], "it is woken in time")
        wakes += 1
    check(wakes <= 25, f"an idle member woke {wakes} times in a second")


def wide_topic(cluster: Cluster) -> None:
    node, table = cluster.start(), (c_uint64 * 513)(*[7] * 513)
    topic(node, "t", 513)
    run(node, "tail", "--topic", "t", "--consumer", "c")
    arguments = make("topic_open", attach(node), b"t"), b"c", TIMEOUT, table
    for room in 512, 513:
        check(call("consumer_describe", *arguments, c_size_t(room)) == 0 and list(table).count(0) == room, f"{room}")


def confirmed_ends(cluster):
    """Full pipes hold both commands between the leader's answer and their last record."""
    cluster.start()
    one, two, three = cluster.nodes
    data = (b"x" * 999 + b"\n") * 500
    run(one, "topic", "create", "t", "--partitions", 1)
    run(one, "append", "--quiet", "--topic", "t", data=data)
    tails = [spawn(three, "tail", *words, "-n", 500) for words in (["t.0"], ["--topic", "t"])]
    for tail in tails:
        check(select.select([tail.stdout], [], [], 30 * PATIENCE)[0], "tail prints nothing")
    one.kill()
    two.kill()
    until(lambda: all(log["leader"] == 0 for log in three.status()["logs"]), "node 3 to know no leader")
    for tail in tails:
        out, err = tail.communicate(timeout=30 * PATIENCE)
        check((tail.returncode, len(out), len(err)) == (0, len(data), 0), f"{tail.args}: {tail.returncode}, {err}")


TESTS = [
    ("tail does not warn of a leader that is lost after it has confirmed the end", confirmed_ends, settings()),
    ("a bounded read goes on to the cut of a compaction", bounded_reads, settings(1)),
    ("only a reader that has missed a deletion must start over", missed_deletions, settings(1)),
    (slow("a reader at its own offset learns of a purged deletion"), own_offsets, settings(1)),
    (slow("consumers find reused offsets in the image"), reused_offsets, settings()),
    ("no table is read during its restore", unfinished_restore, settings(1)),
    (slow("a grown table keeps its tombstones"), grown_table, settings(1)),
    ("a reader of a restored log knows its first offset", restored_offset, settings(1)),
    ("a consumer finds added partitions by itself", added_partitions, settings(1)),
    ("a member that joins stalls no partition", a_member_joins, settings(1)),
    ("a member renews its lease, or loses its transaction", leases, settings(1)),
    ("a member's feed gives its backlog at once", a_backlog_has_no_empty_reads, settings(1)),
    (slow("an outage of the store delays only its partitions"), an_outage_of_the_store, settings(1)),
    ("an idle member sleeps", an_idle_member, settings(1)),
    (slow("a table of 512 offsets is not overrun"), wide_topic, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
