#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Trims, damaged disks and kills at random moments of real nodes under load; ledgers are audited and the
replicas compared byte by byte afterwards."""
import os
import random
import shutil
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import CALM, LEAT, LEATD, check, must_run, run_tests, slow, wait_for
from loads import audited, end_of, load, stop

from replicas import overwrite, segment_files
SMALL = {"segment": "1MiB", "arena": "4MiB", "window": "1MiB"}
CALM_SMALL = {**SMALL, **CALM}
SEGMENT = 1 << 20
BLOCK = 4096


def grows(node, count, seconds=60):
    """Waits until the log of `node` is `count` bytes longer."""
    begin = wait_for(lambda: end_of(node), "status")
    wait_for(lambda: end_of(node) >= begin + count, f"{count} more bytes on node {node.id}", seconds)


def settle(cluster, *options):
    audit = audited(cluster, *options)
    for node in cluster.running():
        check(not node.now()["damaged"] and not node.now()["amnesiac"], f"node {node.id} is not whole")
    cluster.verify_digests()
    return audit


def trim(cluster, position):
    """At whoever leads: under load a disk that falls behind hands over."""
    def trims():
        done = subprocess.run([LEAT, "trim", "1", "--position", str(position), "--socket", cluster.leader().socket],
                              capture_output=True, text=True, timeout=30)
        check(done.returncode == 0 or "has no leader" in done.stderr, f"trim: {done.stdout}{done.stderr}")
        return done.returncode == 0
    wait_for(trims, f"a trim to {position}")


def flip(path, position):
    overwrite(path, position, lambda old: bytes((old[0] ^ 0x10,)), 1)


# ---- trims ----

AHEAD = 2  # `segments_ahead`: so many trimmed files wait to be used again


def trimmed(cluster):
    """A follower is down while the log is trimmed beyond what it holds: it begins at the leader's base."""
    leader = cluster.start()
    follower = cluster.follower()
    ledger = load(cluster, leader, size=20000)
    grows(leader, 2 * SEGMENT)
    follower.kill()
    behind = end_of(leader)
    grows(leader, 8 * SEGMENT)
    goal = (end_of(leader) - 3 * SEGMENT) // SEGMENT * SEGMENT
    check(goal > behind, "the follower would not be behind")
    trim(cluster, goal + 100)
    for node in cluster.running():
        wait_for(lambda: node.now()["base"] == goal, f"node {node.id} to trim to {goal}")
        wait_for(lambda: goal - AHEAD * SEGMENT <= min(segment_files(node), default=0) <= goal,
                 f"node {node.id}'s oldest file to be {goal:x}, or one that waits to be used again")
    follower.start()
    wait_for(lambda: (follower.state() or {"base": 0})["base"] == goal and end_of(follower) > goal + SEGMENT,
             "the follower to begin at the leader's base", 30)
    wait_for(lambda: min(segment_files(follower), default=0) == goal, "the follower's old files to go")
    grows(follower, SEGMENT)
    stop(ledger)
    audit = settle(cluster, "--trimmed-allowed")
    check(audit["trimmed"] > 0 and audit["first"] > 0, f"nothing was trimmed: {audit}")
    read = subprocess.run([LEAT, "tail", "--socket", follower.socket, "--from", "0"], capture_output=True)
    check(read.returncode == 3, "a stopped node answered")

    for node in cluster.nodes:  # a rack's restart of a trimmed log
        node.start()
    leader = cluster.leader()
    ledger = load(cluster, cluster.follower(), size=20000)
    grows(leader, 2 * SEGMENT)
    stop(ledger)
    for node in cluster.nodes:
        check(node.now()["base"] == goal, f"node {node.id} begins elsewhere after a restart")
    done = subprocess.run([LEAT, "tail", "--socket", leader.socket, "--from", "0", "--count", "1"],
                          capture_output=True, text=True, errors="replace", timeout=30)
    check(done.returncode == 1 and f"going on at offset {audit['first']}" in done.stderr, f"tail: {done.stderr}")
    settle(cluster, "--trimmed-allowed")


def trimmed_under_a_tail(cluster):
    """What is missing in the middle of what was printed is not passed over with exit code 0."""
    leader = cluster.start()
    ledger = load(cluster, leader, ack="durable", rate=0, size=20000)
    grows(leader, 8 * SEGMENT)
    stop(ledger)
    cluster.level()
    tail = subprocess.Popen([LEAT, "tail", "--socket", leader.socket], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    cluster.helpers.append(tail)
    check(len(tail.stdout.read(1000)) == 1000, "it began")  # and goes on as far as the pipe takes it
    trim(cluster, 7 * SEGMENT)
    wait_for(lambda: leader.now()["base"] == 7 * SEGMENT and min(segment_files(leader)) >= (7 - AHEAD) * SEGMENT, "the trim")
    _, error = tail.communicate(timeout=60)
    check(tail.returncode == 1 and b"going on at offset" in error, f"exit {tail.returncode}: {error}")


# ---- damage ----

def fill_last_segment(cluster, leader):
    """Appends until the last segment is most of the way full, so that the journal has no copy of its first part."""
    cluster.level()
    while not 5 * SEGMENT // 8 <= leader.now()["durable"] % SEGMENT <= SEGMENT - 2 * BLOCK:
        ledger = load(cluster, leader, ack="durable", threads=1, inflight=1, size=10000, rate=100)
        wait_for(lambda: leader.now()["durable"] % SEGMENT >= 5 * SEGMENT // 8, "most of a segment")
        stop(ledger)
        cluster.level()


def flip_last_segment(node, end):
    flip(segment_files(node)[end - end % SEGMENT], SEGMENT // 8)


def stopped_follower(cluster, clean):
    """A follower with some segments of log, stopped; and what it held durable."""
    leader = cluster.start()
    follower = cluster.follower()
    ledger = load(cluster, leader, size=5000)
    grows(follower, 2 * SEGMENT + SEGMENT // 2)
    stop(ledger)
    fill_last_segment(cluster, leader)
    end = follower.now()["durable"]
    if clean:
        follower.stop()
        shutil.rmtree(follower.arena, ignore_errors=True)
    else:
        follower.kill()  # memory is left and must not hide the damage from the disk
    return leader, follower, end


def mended(cluster, leader, follower, said):
    """Started again under load, it says what is wrong, disturbs nobody and ends like the others."""
    term = leader.now()["term"]
    ledger = load(cluster, leader, size=5000)
    follower.start()
    wait_for(follower.state, "the damaged node to answer")
    check(follower.will_say(said), f"'{said}' was not said: {follower.last_lines(12)}")
    grows(follower, SEGMENT)
    wait_for(lambda: not any(log["damaged"] or log["amnesiac"] for log in follower.answer()["logs"]),
             "the repair of all logs, one of which the node may have led")
    check(follower.now()["counters"]["elections"] == 0, "the damaged node campaigned")
    check(leader.now()["term"] == term, "the damaged node cost an election")
    stop(ledger)
    settle(cluster)


def segment_damaged(cluster):
    leader, follower, end = stopped_follower(cluster, clean=True)
    flip_last_segment(follower, end)
    mended(cluster, leader, follower, "damaged at")


def segment_damaged_with_memory(cluster):
    leader, follower, end = stopped_follower(cluster, clean=False)
    flip_last_segment(follower, end)
    mended(cluster, leader, follower, "log 1: ")


def sealed_segment_damaged(cluster):
    """Damage in an older segment: `leat verify` names it and the place."""
    _, follower, _ = stopped_follower(cluster, clean=True)
    base = sorted(segment_files(follower))[1]
    flip(segment_files(follower)[base], SEGMENT // 2)
    done = subprocess.run([LEAT, "verify", follower.data], capture_output=True, text=True, timeout=60)
    check(done.returncode == 5 and follower.data in done.stderr, f"verify: {done.returncode} {done.stderr}")


def journal_records(node):
    """(sequence, byte offset) of the node's journal records, oldest first."""
    with open(os.path.join(node.data, "identity"), "rb") as file:
        uuid = file.read(48)[32:48]
    found = []
    with open(os.path.join(node.data, "w0", "journal"), "rb") as file:
        at = 0
        while head := file.read(BLOCK):
            if head[16:32] == uuid:
                found.append((int.from_bytes(head[40:48], "little"), at))
            at += BLOCK
    return sorted(found)


def journal_damaged(cluster):
    """The newest record, then one in the middle: the first is a torn write to the node, the second damage
    or superseded. Either way it ends like the others."""
    for place in (-1, -20):
        leader, follower, _ = stopped_follower(cluster, clean=True) if place == -1 else again(cluster)
        _, at = journal_records(follower)[place]
        flip(os.path.join(follower.data, "w0", "journal"), at + 200)
        mended(cluster, leader, follower, "log 1: recovered")


def again(cluster):
    for node in cluster.nodes:
        node.start()
    leader = cluster.leader()
    follower = cluster.follower()
    ledger = load(cluster, leader, size=5000)
    grows(follower, SEGMENT)
    stop(ledger)
    cluster.level()
    end = follower.now()["durable"]
    follower.kill()
    return leader, follower, end


def votes_damaged(cluster):
    leader, follower, _ = stopped_follower(cluster, clean=True)
    votes = os.path.join(follower.data, "w0", "votes")
    flip(votes, 30)
    mended(cluster, leader, follower, "clean stop")
    flip(votes, 30)
    flip(votes, (64 << 10) + 30)
    done = subprocess.run([LEATD, "--config", follower.config], capture_output=True, text=True, timeout=30)
    check(done.returncode == 1 and "vote slots" in done.stderr, f"both slots bad: {done.returncode} {done.stderr}")


# ---- kills at random moments ----

def marks(cluster, of):
    """Which mark each other node knows to be on its disk (node/peer/marks.c)."""
    return [peer["mark"] for node in cluster.nodes if node is not of
            for peer in (node.status() or {"peers": []})["peers"] if peer["node"] == of.id]


def old_copy(cluster):
    """A copy of a running node's disk, put back in the same life: refused, however often it is started. The newest disk
    is taken again."""
    leader = cluster.start()
    node = cluster.follower()
    ledger = load(cluster, leader)
    wait_for(lambda: len(marks(cluster, node)) == 2 and min(marks(cluster, node)) > 0, "its first marks")
    before = marks(cluster, node)
    shutil.copytree(node.data, node.data + ".old")
    wait_for(lambda: all(now > then + 1 for now, then in zip(marks(cluster, node), before)), "newer marks", 40)
    node.power_cut()
    os.rename(node.data, node.data + ".new")
    os.rename(node.data + ".old", node.data)
    for _ in range(4):  # its incarnation comes to be newer than any that the others met
        node.start()
        for other in cluster.nodes:
            if other is not node:
                refused = lambda: [p["refused"] for p in (other.status() or {"peers": []})["peers"] if p["node"] == node.id]
                wait_for(lambda: refused() == [True], f"node {other.id} to refuse the old copy")
        check(node.state() is None or node.state()["role"] != "leader", "the old copy leads")
        node.power_cut()
    shutil.rmtree(node.data)
    os.rename(node.data + ".new", node.data)
    node.start()
    wait_for(lambda: end_of(node) >= end_of(leader) - (1 << 20), "the newest disk to be taken again")
    stop(ledger)
    settle(cluster)


def killed_at_random(cluster):
    cluster.start()
    rng = random.Random(23)
    for turn in range(20):
        ledgers = [load(cluster, node, threads=1, timeout_ms=30000, size=size)  # of the largest several times what disks take
                   for node, size in zip(cluster.nodes, rng.choices((64, 3000, 60000), k=3))]
        time.sleep(rng.uniform(0.02, 0.4))
        victims = rng.sample(cluster.nodes, rng.choice((1, 1, 1, 2, 3)))
        for victim in victims:
            victim.kill()
            time.sleep(rng.choice((0, 0, 0.05)))
        time.sleep(rng.uniform(0, 0.3))
        rng.shuffle(victims)
        for victim in victims:
            victim.start()
        leader = cluster.leader()
        grows(leader, 20000)
        for ledger in ledgers:
            stop(ledger)
        cluster.level()
        if turn % 5 == 4:  # it reads all of the log, on each node
            cluster.audit()
    settle(cluster)


def every_replica_damaged(cluster):
    """What nobody can bring back keeps the log without a leader until an operator gives it up."""
    leader = cluster.start()
    ledger = load(cluster, leader, size=5000)
    grows(leader, SEGMENT)
    stop(ledger)
    fill_last_segment(cluster, leader)
    end = leader.now()["durable"]
    for node in cluster.nodes:
        node.stop()  # a clean stop: all of it counts as acknowledged
        shutil.rmtree(node.arena, ignore_errors=True)
    for node in cluster.nodes:
        flip_last_segment(node, end)
        node.start()
    for node in cluster.nodes:
        wait_for(lambda: node.now()["damaged"], f"node {node.id} to say that it is damaged")

    def ask(node):
        done = subprocess.run([LEAT, "damage", "accept", "1", "--socket", node.socket], capture_output=True, text=True,
                              timeout=30)
        return done.stdout if done.returncode == 0 else done.stderr
    elections = [node.now()["counters"]["elections"] for node in cluster.nodes]
    check("may be lost" in ask(cluster.nodes[0]), "what may be lost")
    check("is neither damaged nor uncertain" in ask(cluster.nodes[0]), "accepted once")
    check(cluster.nodes[0].now()["counters"]["damage_accepted"] == 1, "it is counted")
    check(all(node.now()["counters"]["elections"] == before for node, before in zip(cluster.nodes, elections)),
          "the two that claim more do not elect the one that gave it up")
    ask(cluster.nodes[1])
    cluster.leader()
    wait_for(lambda: not cluster.nodes[2].now()["damaged"], "the third takes what the log is now")
    must_run(LEAT, "append", "--socket", cluster.nodes[2].socket, input="and on\n", timeout=60)


def rests(cluster):
    return [node.answer()["rests"] for node in cluster.nodes]


def waits_for_disks(cluster):
    """Who has much on its way to disks sleeps until that is done; who waits for memory looks all the time."""
    leader = cluster.start()
    ledger = load(cluster, leader, ack="durable", rate=0, inflight=1024, threads=1, size=64)
    for node in cluster.nodes:
        wait_for(lambda: node.answer()["rests"] > 20, f"node {node.id} to wait for disks")
    stop(ledger)
    cluster.level()
    before = rests(cluster)
    ledger = load(cluster, leader, ack="replicated", rate=0, inflight=1024, threads=1, size=64)
    grows(leader, 1 << 20)
    after = rests(cluster)  # before its session is closed, which waits for the disk
    stop(ledger)
    check(after == before, f"slept while memory was waited for: {before}, {after}")
    settle(cluster)


TESTS = [
    (slow("a trim, and a follower that was down meanwhile"), trimmed, SMALL),
    ("a trim under a reader", trimmed_under_a_tail, SMALL),
    (slow("a bit of the last segment flips"), segment_damaged, CALM_SMALL),
    (slow("a bit of the last segment flips while memory is whole"), segment_damaged_with_memory, CALM_SMALL),
    ("a bit of a sealed segment flips", sealed_segment_damaged, SMALL),
    (slow("bits of the journal flip"), journal_damaged, CALM_SMALL),
    ("vote slots are damaged", votes_damaged, CALM_SMALL),
    (slow("an old copy of a disk"), old_copy, SMALL),
    (slow("every replica is damaged"), every_replica_damaged, SMALL),
    (slow("who waits for disks does not poll"), waits_for_disks, {**SMALL, "idle": "yield"}),
    (slow("killed at random moments"), killed_at_random, SMALL),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
