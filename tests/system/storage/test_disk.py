#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Disks that fill up, stick, slow down, fail, or lose files under running nodes: a small ext4 on a loop
device for each node that is to suffer. Appends are refused by name while reads go on, leadership moves,
a failing disk fences its node, and nothing acknowledged is lost. Needs root."""
import functools
import glob
import os
import shutil
import subprocess
import sys
import threading
import time

import folders  # noqa: F401
import members
from cluster import CALM, LEAT, Library, Skip, check, must_run, needs_root, run_tests, slow, wait_for, write_file
from disks import MIB, Disks, command

from loads import audited, end_of, stop
SMALL = {"segment": "1MiB", "arena": "4MiB", "window": "1MiB", "largest_entry": "64KiB"}
IMPATIENT = {"timeout_ms": 3000}  # what was on its way when the disk filled never ends by itself
ENOSPACE = "no space left"
FENCED = 6


def load(cluster, node, **options):
    return cluster.load(node, **{"threads": 1, "size": 8000, "rate": 400, **options})


def grows(node, count, seconds=30):
    begin = wait_for(lambda: end_of(node), "status")
    wait_for(lambda: end_of(node) >= begin + count, f"{count} more bytes on node {node.id}", seconds)


def append(node, *options):
    """One line; returns (exit code, what was said)."""
    done = subprocess.run([LEAT, "append", "--socket", node.socket, "--timeout", "3", *options, "-"], input="one line\n",
                          capture_output=True, text=True, timeout=60)
    return done.returncode, done.stderr


def is_refused(node):
    code, err = append(node)
    return code != 0 and ENOSPACE in err


def settle(cluster, digests=True, *options):
    audited(cluster, "--foreign-allowed", *options)
    if digests:
        cluster.verify_digests()


def reads(node):
    done = subprocess.run([LEAT, "tail", "--socket", node.socket, "--from", "start", "--count", "20"],
                          capture_output=True, timeout=30)
    return done.returncode == 0 and len(done.stdout) > 100


# ---- full ----

def new_term(cluster):
    """A leader that cannot commit the first frame of its own term for want of space says so as well. (Who gets the
    lead may hand it on: its disk is behind.)"""
    old = cluster.leader()
    term, to = old.now()["term"], next(n for n in cluster.nodes if n is not old)
    subprocess.run([LEAT, "transfer", "default", "--to", str(to.id), "--socket", old.socket], capture_output=True)
    wait_for(lambda: (cluster.leader().state() or {"term": 0})["term"] > term, "a new term")
    for node in cluster.nodes:
        wait_for(lambda: is_refused(node), f"node {node.id} to say why in the new term")


def full_everywhere(cluster):
    """All disks are full: refused by name, reads go on, and appends too when there is room again."""
    with Disks(cluster, cluster.nodes, 96 * MIB) as disks:
        leader = cluster.start()
        ledger = load(cluster, leader, **IMPATIENT)
        grows(leader, 2 * MIB)
        for disk in disks.values():
            disk.fill()
        wait_for(lambda: is_refused(leader), "an append to be refused for want of space", 40)
        for node in cluster.nodes:
            check(is_refused(node), f"node {node.id} does not say why")
            check(reads(node), f"node {node.id} gives nothing to read")
        if len(cluster.nodes) > 1:
            new_term(cluster)
        check(leader.now()["counters"]["appends_no_space"] + sum(
            n.now()["counters"]["appends_no_space"] for n in cluster.nodes if n is not leader) > 0, "not counted")
        result = stop(ledger, unknown_allowed=True)  # what was sealed before anybody knew
        check(result["ok"] > 0, f"nothing was appended: {result}")
        for disk in disks.values():
            disk.make_room()
        wait_for(lambda: append(leader)[0] == 0, "an append to go in again", 40)
        late = load(cluster, cluster.nodes[leader.id % len(cluster.nodes)])
        grows(leader, 3 * MIB)
        stop(late)
        settle(cluster)


def fill_by_appends(cluster, node):
    """Until the log itself has taken all there is."""
    ledger = load(cluster, node, size=60000, rate=600, **IMPATIENT)
    wait_for(lambda: is_refused(node), "the log to fill its disk", 60)
    stop(ledger, unknown_allowed=True)


def trimmed_when_full(cluster):
    """A log that filled all disks makes room again: by a trim, which says that it is done when it is, and by a
    retention. What makes room lies behind appends that no segment has room for."""
    with Disks(cluster, cluster.nodes, 96 * MIB) as disks:
        leader = cluster.start()
        fill_by_appends(cluster, leader)
        done = subprocess.run([LEAT, "log", "trim", "default", "--keep-bytes", "1MiB", "--socket", cluster.nodes[-1].socket],
                              capture_output=True, text=True, timeout=30)
        check(done.returncode == 0 and "trims to position" in done.stdout, f"the trim: {done}")
        wait_for(lambda: all(disk.left() > 20 * MIB for disk in disks.values()), "the trim to make room")
        wait_for(lambda: append(leader)[0] == 0, "an append to go in after the trim")
        fill_by_appends(cluster, leader)
        error, why = Library().configure(leader, 1, retention_bytes=8 * MIB)
        check(error == 0, f"retention: {error} {why}")
        wait_for(lambda: append(leader)[0] == 0, "an append to go in with a retention")
        settle(cluster, True, "--trimmed-allowed")


def lead_elsewhere(cluster, node, *logs):
    """None of these logs is led by the node."""
    other = next(n for n in cluster.nodes if n is not node)
    for log in logs:
        def moved(log=log):
            if (node.state(log) or {"role": ""})["role"] != "leader":
                return True
            subprocess.run([LEAT, "transfer", str(log), "--to", str(other.id), "--socket", other.socket],
                           capture_output=True, timeout=30)
            return False
        wait_for(moved, f"log {log} to be led elsewhere")


def one_cannot_make(cluster):
    """A log that one node has no room for is no other log's harm there. Nor does one that waits for room keep those from
    going that hold it."""
    node, library = cluster.nodes[2], Library()
    sizes = {"segment_bytes": MIB, "arena_bytes": 4 * MIB, "entry_bytes_max": 65536}
    with Disks(cluster, [node], 96 * MIB) as disks:
        cluster.start()
        lead_elsewhere(cluster, node, 0, 1)
        asked = cluster.nodes[0]
        vast = library.must_create(asked, "vast", segment_bytes=64 * MIB, arena_bytes=128 * MIB)
        big = library.must_create(asked, "big", **sizes)
        wait_for(lambda: node.state(big), "a log made after one that cannot be")
        wait_for(lambda: node.says("cannot be created on this node"), "the node to say so")
        for _ in range(10):
            check(append(node)[0] == 0, "an append at the node that lacks room for another log")
            time.sleep(0.2)  # the making is tried again each second
        check(node.answer()["disk"]["full_waits"] == 0, "its disk counts as full")
        check(not node.state(vast), "it was made without room")
        load(cluster, asked, log=big, size=60000, rate=600)
        wait_for(lambda: (node.state(big) or {"commit_durable": 0})["commit_durable"] > 8 * MIB, "appends", 40)
        stop(cluster.ledgers.pop())
        disks[node].fill()
        waits = library.must_create(asked, "waits", **sizes)
        check(library.delete(asked, big)[0] == 0, "deleting")
        wait_for(lambda: not os.path.exists(os.path.join(node.data, "w0", f"log-{big}.1")), "the deleted log's files to go")
        wait_for(lambda: node.state(waits), "the log that waited to be made")


def one_is_full(cluster):
    """One of three has a full disk: nobody notices but it."""
    with Disks(cluster, [cluster.nodes[2]], 96 * MIB) as disks:
        leader = cluster.start()
        if leader is cluster.nodes[2]:
            subprocess.run([LEAT, "transfer", "1", "--socket", leader.socket], capture_output=True, timeout=30)
            leader = cluster.leader(but=cluster.nodes[2])
        node, disk = cluster.nodes[2], disks[cluster.nodes[2]]
        ledger = load(cluster, leader)
        grows(leader, MIB)
        disk.fill()
        grows(leader, 8 * MIB, 60)
        check(node.state() is not None, "the full node does not answer")
        wait_for(lambda: node.says("no space left"), "the full node to say so")
        disk.make_room()
        wait_for(lambda: end_of(node) >= end_of(leader) - MIB, "the full node to come up with the others", 60)
        wait_for(lambda: node.says("space in"), "the node to say that there is space")
        result = stop(ledger)
        check(result["no"] == 0, f"one full disk of three cost appends: {result}")
        settle(cluster)


def full_follower_hears_of_a_trim(cluster):
    """Its arena has no room for the TRIM frame, and the trim is below its end, so it does not begin again either."""
    node = cluster.nodes[2]
    with Disks(cluster, [node], 96 * MIB) as disks:
        cluster.start()
        lead_elsewhere(cluster, node, 1)
        leader = cluster.leader(but=node)
        ledger = load(cluster, leader, size=60000, rate=200)
        wait_for(lambda: end_of(node) > 30 * MIB, "some segments", 60)
        disks[node].fill()
        wait_for(lambda: leader.now()["commit_durable"] > node.now()["durable"] + 6 * MIB and node.says(ENOSPACE),
                 "the full node to fall behind by more than its arena", 60)
        stop(ledger)
        must_run(LEAT, "trim", "1", "--position", str(28 * MIB), "--socket", leader.socket, timeout=30)
        wait_for(lambda: node.now()["base"] == 28 * MIB, "the full node to trim")
        settle(cluster, True, "--trimmed-allowed")


def trim_on_a_full_follower(cluster):
    """Its copy ends far below the log's end."""
    node = cluster.nodes[2]
    with Disks(cluster, [node], 96 * MIB) as disks:
        cluster.start()
        lead_elsewhere(cluster, node, 1)
        leader = cluster.leader(but=node)
        disks[node].fill()
        ledger = load(cluster, leader, size=60000, rate=400)
        wait_for(lambda: leader.now()["commit_durable"] > node.now()["commit_durable"] + 8 * MIB,
                 "the full node to fall behind", 60)
        stop(ledger)
        end = members.ask(leader, "tail-position", "1")
        members.refused(node, "log", "trim", 1, "--offset", end["next_offset"] - 1, saying=["on this node", "is full"])
        members.refused(node, "log", "trim", 1, "--position", 1 << 63, saying=["is not committed"])
        for _ in range(2):  # the second has nothing to do
            members.run(node, "log", "trim", 1, "--keep-bytes", "2MiB")
            check(end["position"] - leader.now()["base"] < 3 * MIB, f"it kept {leader.now()}")


def retained(cluster):
    """A log with a retention of bytes lives on a disk that holds a part of what is appended."""
    with Disks(cluster, cluster.nodes, 96 * MIB):
        leader = cluster.start()
        error, why = Library().configure(leader, 1, retention_bytes=8 * MIB)
        check(error == 0, f"retention: {error} {why}")
        ledger = load(cluster, leader, size=60000, rate=200)
        grows(leader, 110 * MIB, 80)
        result = stop(ledger)
        check(result["no"] == 0, f"appends were refused: {result}")
        wait_for(lambda: all(len(glob.glob(os.path.join(n.data, "w0", "log-1.*", "*.segment"))) <= 16
                             for n in cluster.nodes), "old segments to go")
        settle(cluster, True, "--trimmed-allowed")


# ---- files and file systems that change under a node ----

def ended_fenced(node, *words):
    wait_for(lambda: node.process.poll() is not None, f"node {node.id} to fence itself", 90)
    check(node.process.returncode == FENCED, f"exit code {node.process.returncode}")
    check(node.will_say(*words), f"it does not say {words}: {node.last_lines(4)}")
    node.process = None


def fence(cluster, harm, *words, disk_of=None):
    """`harm` comes to a running follower: it is fenced with its reason; the others go on."""
    leader = cluster.leader()
    node = disk_of or next(n for n in cluster.nodes if n is not leader)
    other = next(n for n in cluster.nodes if n is not node)
    ledger = load(cluster, other, rate=50, timeout_ms=30000)  # the active segment is to stay so for a second
    grows(other, MIB // 4)
    harm(node)
    ended_fenced(node, *words)
    grows(cluster.leader(), MIB // 2)
    stop(ledger)
    return node


def active_segment(node):
    base = node.now()["durable"] // MIB * MIB
    return os.path.join(node.data, "w0", "log-1.1", f"{base:016x}.segment")


def file_goes(cluster, which):
    """Journal, votes, segments: truncated, removed, replaced under a running node."""
    def journal_truncated(node):
        os.truncate(os.path.join(node.data, "w0", "journal"), MIB)

    def journal_removed(node):
        os.unlink(os.path.join(node.data, "w0", "journal"))

    def votes_replaced(node):
        votes = os.path.join(node.data, "w0", "votes")
        shutil.copy(votes, votes + ".copy")
        os.rename(votes + ".copy", votes)

    def segment_truncated(node):
        os.truncate(active_segment(node), 4096)

    def segment_removed(node):
        os.unlink(active_segment(node))

    def segment_replaced(node):
        """By a copy, as soon as it is written to: when the node began may be a moment ago."""
        segment = active_segment(node)
        shutil.copy(segment, segment + ".copy")
        os.rename(segment + ".copy", segment)

    harm, word = {"journal truncated": (journal_truncated, "journal"), "journal removed": (journal_removed, "journal"),
                  "votes replaced": (votes_replaced, "votes"), "segment truncated": (segment_truncated, "segment"),
                  "segment removed": (segment_removed, "segment"),
                  "segment replaced": (segment_replaced, "segment")}[which]
    cluster.start()
    fence(cluster, harm, word)
    cluster.level()
    cluster.audit()


def read_only(cluster):
    """The file system is remounted read-only."""
    with Disks(cluster, [cluster.nodes[2]], 96 * MIB) as disks:
        cluster.start()
        node = cluster.nodes[2]

        def error_of_the_file_system(_):  # what is open for writing forbids an ordinary remount
            command("mount", "-o", "remount,errors=remount-ro", node.data)
            device = os.path.basename(disks[node].device)
            write_file(f"/sys/fs/ext4/{device}/trigger_fs_error", "a test")
        fence(cluster, error_of_the_file_system, "Read-only", "failed", disk_of=node)
        cluster.level()
        cluster.audit()


def io_error(cluster):
    """The device fails: all but its first MiB answers with EIO."""
    node = cluster.nodes[2]
    with Disks(cluster, [node], 96 * MIB) as disks:
        cluster.start()
        fence(cluster, lambda node: disks[node].lose_all_but(MIB), "failed", "error", disk_of=node)
        cluster.level()
        cluster.audit()


# ---- stuck and slow ----

def stuck(cluster):
    """The leader's disk takes no more writes: leadership goes to a node whose does; thawed, it catches up."""
    with Disks(cluster, cluster.nodes, 96 * MIB) as disks:
        leader = cluster.start()
        rest = [n for n in cluster.nodes if n is not leader]
        ledger = load(cluster, rest[0], size=2000, timeout_ms=40000)
        grows(leader, MIB)
        disks[leader].freeze()
        begin = time.monotonic()
        after = cluster.leader(but=leader, seconds=20)
        took = time.monotonic() - begin
        print(f"# leadership left the stuck disk after {took:.1f} s", flush=True)
        grows(after, MIB)
        disks[leader].thaw()
        wait_for(lambda: end_of(leader) >= end_of(after) - MIB, "the thawed node to catch up", 40)
        result = stop(ledger)
        check(result["no"] == 0, f"a stuck disk cost appends: {result}")
        settle(cluster)


def slow_disk(cluster):
    """One follower's disk is slow: the others do not wait for it, and it catches up; the leader's does not
    cost leadership by itself."""
    with Disks(cluster, cluster.nodes, 96 * MIB) as disks:
        leader = cluster.start()
        follower = cluster.follower()
        ledger = load(cluster, leader, size=4000, rate=400, timeout_ms=30000)
        grows(leader, MIB // 2)
        if not disks[follower].throttle(200 << 10):
            raise Skip("the kernel has no block throttle")
        term = leader.now()["term"]
        grows(leader, 3 * MIB)
        disks[follower].throttle(0)
        wait_for(lambda: end_of(follower) >= end_of(leader) - MIB, "the slow node to catch up", 60)
        check(leader.now()["term"] == term, "a slow follower cost an election")
        result = stop(ledger)
        check(result["no"] == 0, f"a slow disk cost appends: {result}")
        settle(cluster)


# ---- other eyes ----

def looked_at(cluster):
    """Other programs read journal and segments, in the page cache too, all the time."""
    leader = cluster.start()
    ledger = load(cluster, leader, ack="mixed")
    over, rounds = threading.Event(), [0]

    def look():
        while not over.is_set():
            for node in cluster.nodes:
                for path in glob.glob(os.path.join(node.data, "w0", "journal")) + \
                        glob.glob(os.path.join(node.data, "w0", "log-1.*", "*.segment")):
                    try:
                        with open(path, "rb") as file:
                            while file.read(MIB):
                                pass
                    except OSError:
                        continue
            rounds[0] += 1
    looker = threading.Thread(target=look)
    looker.start()
    try:
        grows(leader, 8 * MIB, 60)
        wait_for(lambda: rounds[0] >= 3, "everything to be read thrice", 60)
        victim = cluster.follower()  # what it reads after a kill is what it wrote
        victim.power_cut()
        victim.start()
        wait_for(victim.state, "the node")
        grows(leader, MIB)
    finally:
        over.set()
        looker.join()
    stop(ledger)
    settle(cluster)


TESTS = [
    (slow("all disks are full"), full_everywhere, SMALL),
    (slow("a single node's disk is full"), full_everywhere, {"count": 1, **SMALL}),
    (slow("one disk of three is full"), one_is_full, SMALL),
    (slow("one node cannot make a log"), one_cannot_make, SMALL),
    (slow("a log that filled all disks is trimmed"), trimmed_when_full, SMALL),
    (slow("a log that filled a single node's disk is trimmed"), trimmed_when_full, {"count": 1, **SMALL}),
    (slow("a full follower hears of a trim"), full_follower_hears_of_a_trim, SMALL),
    (slow("a trim on a full follower counts from the end"), trim_on_a_full_follower, SMALL),
    (slow("retention keeps a log on its disk"), retained, SMALL),
    *((slow(f"{which} under a running node"), functools.partial(file_goes, which=which), SMALL)
      for which in ("journal truncated", "journal removed", "votes replaced", "segment truncated", "segment removed", "segment replaced")),
    (slow("the file system becomes read-only"), read_only, SMALL),
    ("writes fail", io_error, SMALL),
    (slow("the leader's disk is stuck"), stuck, SMALL),
    (slow("a follower's disk is slow"), slow_disk, {**SMALL, **CALM}),
    (slow("other programs read the files"), looked_at, SMALL),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS, needs_root("and loop devices")))
