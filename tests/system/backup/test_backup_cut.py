#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A backup holds its logs as they were at one instant. A test's name begins with the rule that it needs."""
import glob
import json
import os
import sys

import folders  # noqa: F401
from cluster import check, run_tests, skip_unless_root, slow
from disks import Disks
from members import MIB, ask, create, move, refused, run, settings, until
from control_relay import Relay
from relay import crc32c
from test_backup import another, append, append_mib, new_log, records, remove, rows, trim_all, verify
from test_owners import same
from test_txn import committed_but_undecided


def destination(cluster):
    return os.path.join(cluster.dir, "backup")


def texts(node, log):
    return [record["data"].strip() for record in records(node, log)]


def overtake(node, log):
    """The log's present records leave its arena, and are trimmed."""
    append_mib(node, log, 6)
    trim_all(node, log)


def has_first_segment(node, log):
    return any(not os.path.basename(path).split(".")[0].strip("0")
               for path in glob.glob(f"{node.data}/w*/log-{log}.*/*.segment"))


class Books:
    """Each transaction has a debit in a plain log, and a credit in a compacted topic."""

    def __init__(self, node):
        self.node = node
        create(node, "ledger")
        run(node, "topic", "create", "t", "--partitions", 1, "--compact", "--compact-lag", "0s", "--segment", "1MiB")
        self.transfer(1)

    def transfer(self, number):
        run(self.node, "txn", data=f"ledger\tdebit {number}\nt.0\tcredit {number}\n".encode())
        for _ in range(2):
            run(self.node, "append", "--topic", "t", "--key-separator", ":",
                data="".join(f"k{key}:{'x' * 50000}\n" for key in range(60)).encode())
            run(self.node, "topic", "compact", "t")

    def restored(self, dest):
        remove(self.node, "ledger")
        run(self.node, "topic", "rm", "t", "--yes")
        run(self.node, "restore", dest)
        values = run(self.node, "tail", "--topic", "t", "--lines").stdout.decode().splitlines()
        return texts(self.node, "ledger") + [value for value in values if "credit" in value]


def compaction_during_the_copy(cluster):
    books, dest = Books(cluster.start()), destination(cluster)

    def go_on():
        books.transfer(2)
        run(books.node, "fence", "ledger", 9)
        run(books.node, "topic", "grow", "t", "--partitions", 2)
    same(Relay(books.node, after=go_on).backup(dest).stderr.count(b"warning"), 0)
    same(books.restored(dest), ["debit 1", "credit 1"])
    same(ask(books.node, "log", "info", "ledger")["writer_epoch"], 0)
    run(books.node, "log", "info", "t.1", code=1)


def broken_hold(cluster):
    books, dest = Books(cluster.start()), destination(cluster)
    Relay(books.node, after=lambda: books.transfer(2), breaks_hold=True).backup(dest)
    same(books.restored(dest), ["debit 1", "debit 2", "credit 1", "credit 2"])


def lost_connection(cluster):
    """A node ends the connections of a log's users when that log moves away."""
    node = cluster.start()
    new_log(node, "a", "first")
    for number in range(1, 100, 2):
        relay = Relay(node, hangs_up=number)
        done = relay.backup(f"{destination(cluster)}{number}", "--log", "a", "--json")
        same(rows(json.loads(done.stdout))["a"]["next_offset"], 1)
        if relay.hangs_up > 0:
            break
    check(number > 3, "no connection was ended")


def holds_on_other_nodes(cluster):
    cluster.start()
    (one, two, three), dest = cluster.nodes, destination(cluster)
    log = create(one, "far", on=[2])
    append(two, "far", ["kept"])

    def trim_and_move():
        overtake(two, "far")
        check(has_first_segment(two, log), "the replica keeps its files")
        run(two, "tail", "far", "--from", 0, code=1)
        move(two, log, [3])
    row = rows(json.loads(Relay(one, after=trim_and_move).backup(dest, "--json").stdout))["far"]
    same([row["first_offset"], row["next_offset"]], [0, 1])
    until(lambda: not has_first_segment(three, log), "the files to go when the backup has ended", 10)
    done = Relay(one, after=lambda: overtake(three, "far"), breaks_hold=True).backup(dest, "--json", code=5)
    same(rows(json.loads(done.stdout))["far"]["next_offset"], ask(three, "tail-position", "far")["next_offset"])


def full_disk(cluster):
    skip_unless_root("and loop devices")
    with Disks(cluster, cluster.nodes, 96 * MIB) as disks:
        node, dest = cluster.start(), destination(cluster)
        log = create(node, "busy")
        append(node, "busy", ["trimmed"])
        disk, = disks.values()

        def fill():
            overtake(node, "busy")
            check(has_first_segment(node, log), "the replica keeps its files")
            disk.fill()
            until(lambda: not has_first_segment(node, log), "the hold to break", 5)
        check(rows(json.loads(Relay(node, after=fill).backup(dest, "--json").stdout))["busy"]["first_offset"] > 0,
              "the run takes another cut")
        disk.fill()
        until(lambda: run(node, "append", "--log", "busy", "--raw", "--size", 50000, "--timeout", 1,
                          data=bytes(MIB), code=None).returncode != 0, "appends to stall")
        end = ask(node, "tail-position", "busy")["next_offset"]
        check(rows(ask(node, "backup", dest))["busy"]["next_offset"] >= end, "a log that cannot commit is copied")
        disk.make_room()


def catalogue_changes(cluster):
    node, dest = cluster.start(), destination(cluster)
    new_log(node, "old", "first")

    def share_a_transaction():
        create(node, "new")
        run(node, "txn", data=b"old\tdebit\nnew\tcredit\n")
    done = rows(json.loads(Relay(node, before=share_a_transaction).backup(dest, "--json").stdout))
    same({name: row["next_offset"] for name, row in done.items()}, {"default": 0, "old": 2, "new": 1})

    def delete():
        remove(node, "new")
        until(lambda: not node.state(done["new"]["log"]), "the replica to go")
    done = rows(json.loads(Relay(node, after=delete).backup(dest, "--json").stdout))
    same(sorted(done), ["default", "old"])


def undecided_at_the_cut(cluster):
    """Returns a directory whose first run completes a transaction, which gets another offset in the second."""
    committed_but_undecided(cluster)
    (one, two, _), dest = cluster.nodes, destination(cluster)
    Relay(one, after=lambda: (append(one, "a", ["overtakes"]), two.start())).backup(dest, "--log", "a")
    run(one, "backup", dest, "--log", "a")
    return dest


def completions_restore(node, dest):
    check("run 2: 1 log as of" in verify(dest), "the list of runs")
    for options, expected in (["--run", 1], ["first", "held"]), ([], ["first", "overtakes", "held"]):
        for _ in range(2):
            run(node, "restore", dest, "--log", "a", *options)
        same(texts(node, "a"), expected)
        remove(node, "a")


def completions(cluster):
    dest = undecided_at_the_cut(cluster)
    remove(cluster.nodes[0], "a")
    completions_restore(cluster.nodes[0], dest)
    os.remove(*glob.glob(dest + "/run-1-log-*"))
    check("is missing" in verify(dest, code=5), "an earlier run's completions are verified")


def runs(cluster):
    node, dest = cluster.start(), destination(cluster)
    new_log(node, "a", "first")
    new_log(node, "gone", "soon")
    early = records(node, "a")
    same(ask(node, "backup", dest)["run"], 1)
    remove(node, "gone")
    overtake(node, "a")
    new_log(node, "later", "new")
    done = Relay(node, has_no_cut=True).backup(dest, code=5)  # for the gap
    check(b"not hold its logs as of one instant" in done.stderr, f"a run without a cut: {done}")
    with open(dest + "/manifest.json", "r+b") as file:  # as a run of an older release leaves it
        head, rest = file.read().replace(b'"run"', b'"xxx"').split(b",", 1)
        file.seek(0)
        file.write(head[:-9] + b'%08x",' % crc32c(rest) + rest)
    same(ask(node, "backup", dest)["run"], 3)
    refused(node, "restore", dest, "--run", 4, saying=["runs 1 to 3"])
    refused(node, "backup", dest, "--max-pause", "1m", saying=["1ms to 2s"], code=2)
    with another(1) as new:
        same(sorted(rows(ask(new.nodes[0], "restore", dest, "--run", 1))), ["a", "default", "gone"])
        same(records(new.nodes[0], "a"), early)
    os.replace(dest + "/run-2.json", dest + "/run-1.json")
    refused(node, "restore", dest, "--run", 1, saying=["another run"], code=5)


TESTS = [
    ("bk1 a compaction, a fence and growth during the copy", compaction_during_the_copy, settings(1)),
    (slow("bk1 a log of other nodes is trimmed and moved during the copy"), holds_on_other_nodes, settings(workers=2)),
    ("a run outlasts the loss of its connection", lost_connection, settings(1)),
    ("bk2 a broken hold gives all logs a new cut", broken_hold, settings(1)),
    (slow("bk2 a full disk breaks the hold, and is backed up"), full_disk, settings(1)),
    ("bk3 logs are created and deleted during a run", catalogue_changes, settings(1)),
    (slow("bk6 a transaction is undecided at the cut"), completions, settings()),
    ("a restore names a run, with or without a cut", runs, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
