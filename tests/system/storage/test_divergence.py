#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Replicas never diverge silently: lost journal records, uncertain elections, and diverged replicas."""
import glob
import json
import os
import struct
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, check, run_tests, slow, wait_for
from members import lead
from replicas import (SMALL, append, inspect, journal_records, leat, lines, must, overwrite, tail, wait_for_records,
                      zero_journal_from)

WITNESS_MAGIC = struct.pack("<I", 0x4e544957)


def witnessed_record(node):
    """The journal record that both vote slots vouch for."""
    with open(os.path.join(node.data, "w0", "votes"), "rb") as file:
        slots = [file.read(1 << 16) for _ in range(2)]
    return min(struct.unpack_from("<Q", slot, slot.index(WITNESS_MAGIC) + 8)[0] for slot in slots)


def append_on_two_and_cut_power(cluster, count):
    """Returns the records that all nodes have, and those that only nodes 1 and 2 have."""
    a, b, c = cluster.nodes
    cluster.start()
    lead(a, 1)  # as the leader, node 2 could remember what node 1 acknowledged, and refuse it after a loss
    early = append(a, lines("early", 10))
    cluster.level()
    c.stop()
    late = b"".join(append(a, lines(f"late{i}", count // 10)) for i in range(10))
    cluster.level()
    append(a, b"last\n")  # its records carry the commit position into both journals
    cluster.level()
    a.power_cut()
    b.power_cut()
    return early, late + b"last\n"


def remove_witness(node):
    """Leaves the vote slots as they are when the last records were written after the last round."""
    overwrite(os.path.join(node.data, "w0", "votes"), 0, lambda old: old.replace(WITNESS_MAGIC, bytes(4)), 2 << 16)


def damaged_replica_elects_nobody(cluster, data):
    a, b, c = cluster.nodes
    done = leat("verify", a.data)
    check(done.returncode == 5 and b"newest records are missing" in done.stderr, f"verify: {done.stderr}")
    for node in (a, c):
        node.start()
    check(a.now()["damaged"], f"node 1 is not damaged: {a.now()}")
    a.power_cut()  # the damage is remembered
    a.start()
    check(a.now()["damaged"], f"node 1 forgot the damage: {a.now()}")
    done = leat("tail-position", "default", "--socket", c.socket)
    check(done.returncode != 0 and cluster.find_leader() is None, "nodes 1 and 3 elected a leader")
    b.start()
    for node in cluster.nodes:
        wait_for_records(node, data)
    wait_for(lambda: not a.now()["damaged"], "node 1 to be repaired")
    cluster.level()
    cluster.verify_digests()


def vote_slots_reveal_lost_records(cluster):
    a = cluster.nodes[0]
    early, late = append_on_two_and_cut_power(cluster, 50)  # too few to reach a segment
    records = journal_records(a)
    zero_journal_from(a, records[len(records) // 2])
    damaged_replica_elects_nobody(cluster, early + late)


def segments_reveal_lost_records(cluster):
    a = cluster.nodes[0]
    cluster.start()
    data = append(a, lines("early", 10))
    cluster.level()
    cluster.nodes[2].stop()
    data += append(a, lines("late", 30000))
    cluster.level()
    sealed = (a.now()["commit_durable"] - 1) >> 20  # depends on how many appends shared a frame
    check(sealed >= 3, f"only {sealed} segments are sealed")
    wait_for(lambda: len(glob.glob(f"{a.data}/w0/log-1.1/*.index")) >= sealed, "the indexes of the sealed segments")
    a.power_cut()
    cluster.nodes[1].power_cut()
    remove_witness(a)
    records = journal_records(a)
    zero_journal_from(a, records[len(records) // 2])
    damaged_replica_elects_nobody(cluster, data)


def kept_arena_covers_lost_records(cluster):
    node = cluster.start()
    data = b"".join(append(node, lines(f"record{i}", 100)) for i in range(5))
    witnessed = witnessed_record(node)
    data += append(node, b"last\n")
    wait_for(lambda: witnessed_record(node) > witnessed, "the vote slots to vouch for the appends")
    node.kill()
    records = journal_records(node)
    zero_journal_from(node, records[len(records) // 2])
    check(witnessed_record(node) >= records[len(records) // 2]["record"], "no witness of the zeroed records")
    node.start()
    cluster.leader()
    wait_for_records(node, data + append(node, b"more\n"))


def flip_newest_record(node):
    overwrite(os.path.join(node.data, "w0", "journal"), journal_records(node)[-1]["at"] + 100,
              lambda old: bytes([old[0] ^ 1]), 1)


def torn_record_waits_for_the_absent(cluster):
    a, b, c = cluster.nodes
    early, late = append_on_two_and_cut_power(cluster, 3000)
    remove_witness(a)
    flip_newest_record(a)
    for node in (a, c):
        node.start()
    check(a.now()["uncertain"] and not a.now()["damaged"], f"node 1: {a.now()}")
    a.power_cut()  # its first record has replaced the torn one
    a.start()
    check(a.now()["uncertain"], f"node 1 forgot that it is uncertain: {a.now()}")
    wait_for(lambda: a.says("log 1: the election needs a replica"), "the election to wait")
    line = (b"log 1, default: it awaits node 2, which may have the only copy of its newest records; "
            b"to give those up, run 'leat damage accept --lost 2' on node 1\n")
    for node in (a, c):
        wait_for(lambda: line in leat("health", "--socket", node.socket).stdout, "health to name node 2")
    for node, lost in (c, "2"), (a, "3"), (a, "4,5"):
        done = leat("damage", "accept", "--lost", lost, "--socket", node.socket)
        check(done.returncode == 1 and b"no election awaits only" in done.stderr, f"node {node.id}: {done}")
    check(cluster.find_leader() is None, "the election did not wait")
    b.start()
    for node in cluster.nodes:
        wait_for_records(node, early + late)
    wait_for(lambda: not a.now()["uncertain"], "node 1 to be certain")


def torn_records_everywhere_need_no_operator(cluster):
    """Each journal ends with a record that was being written."""
    cluster.start()
    data = append(cluster.nodes[0], lines("early", 10))
    cluster.level()
    for node in cluster.nodes:
        node.power_cut()
    for node in cluster.nodes:
        newest = journal_records(node)[-1]
        overwrite(os.path.join(node.data, "w0", "journal"), newest["at"] + newest["bytes"],
                  lambda old: bytes(len(old)), 4096)
    for node in cluster.nodes[:2]:
        node.start()
        check(node.now()["uncertain"], f"node {node.id}: {node.now()}")
    cluster.nodes[2].start()
    cluster.nodes[2].answer()
    wait_for_records(cluster.nodes[0], data + append(cluster.nodes[2], b"later\n"))


def zeros_without_a_witness_wait_for_the_absent(cluster):
    a, b, c = cluster.nodes
    early, late = append_on_two_and_cut_power(cluster, 50)  # too few to reach a segment
    remove_witness(a)
    records = journal_records(a)
    zero_journal_from(a, records[len(records) // 2])
    check(b"uncertain" in leat("verify", a.data).stderr, "verify does not warn")
    for node in (a, c):
        node.start()
    wait_for(lambda: a.says("log 1: the election needs a replica"), "the election to wait")
    check(cluster.find_leader() is None, "the election did not wait")
    b.start()
    for node in cluster.nodes:
        wait_for_records(node, early + late)


def intact_journal_does_not_wait(cluster):
    a, _, c = cluster.nodes
    early, late = append_on_two_and_cut_power(cluster, 3000)
    for node in (a, c):
        node.start()
    wait_for_records(c, early + late)


def lose_acknowledged_records(cluster):
    """Nodes 1 and 3 go on without what only node 2 still has. Returns the cluster's and node 2's records."""
    a, _, c = cluster.nodes
    early, late = append_on_two_and_cut_power(cluster, 3000)
    remove_witness(a)
    end = next(entry for entry in inspect(a, "--journal") if entry["kind"] == "entry" and entry["end"] > 100000)
    zero_journal_from(a, next(record for record in journal_records(a) if record["record"] == end["record"]))
    for node in (a, c):
        node.start()
        node.answer()

    def awaited():
        findings = json.loads(leat("health", "--json", "--socket", a.socket).stdout)["leaderless"]
        return [(finding["log"], finding.get("awaited"), finding.get("uncertain")) for finding in findings]

    wait_for(lambda: awaited() == [(0, [2], [1]), (1, [2], [1])], "both elections to await node 2")
    check(b"accepted for 2 logs" in must("damage", "accept", "--lost", "2", "--socket", a.socket), "not both logs")
    cluster.leader()
    check(a.now()["counters"]["won_without_absent"] == 1, f"not counted: {a.now()}")
    append(a, b"another history\n")
    kept = tail(a).stdout
    check(kept.startswith(early) and len(kept) < len(early + late), "nothing was lost")
    return kept, early + late


def check_not_served(node):
    wait_for(lambda: node.now()["diverged"], f"node {node.id} to notice")
    wait_for(lambda: node.says("this replica has diverged"), "the error in the log")
    check(b"DIVERGED" in must("status", "--socket", node.socket), "leat status does not say it")
    for done in (tail(node), leat("append", "--socket", node.socket, data=b"refused\n")):
        check(done.returncode != 0 and b"diverged" in done.stderr and b"early" not in done.stdout,
              f"served: {done.returncode} {done.stderr}")


def diverged_replica_stops_and_is_rebuilt(cluster):
    a, b, c = cluster.nodes
    kept, own = lose_acknowledged_records(cluster)
    a.pause()
    c.pause()
    b.start()
    b.answer()
    with open(os.path.join(cluster.dir, "followed"), "wb") as out:
        reader = subprocess.Popen([LEAT, "tail", "--socket", b.socket, "--follow"], stdout=out, stderr=subprocess.PIPE)
    cluster.helpers.append(reader)
    wait_for(lambda: os.path.getsize(out.name) > 0, "the reader")
    a.go_on()
    c.go_on()
    check_not_served(b)
    check(b"diverged" in reader.communicate(timeout=60)[1] and reader.returncode == 5, "the reader went on")
    kept += append(a, b"the others go on\n")
    check(leat("replica", "rebuild", "default", b.data).returncode == 1, "rebuilt under a running node")

    b.stop()
    a.stop()
    b.start()  # no leader tells it this time
    check_not_served(b)
    b.stop()
    done = leat("replica", "rebuild", "default", a.data)
    check(done.returncode == 1 and b"has not diverged" in done.stderr, f"rebuilt a healthy replica: {done.stderr}")
    a.start()
    check(leat("verify", b.data).returncode == 5, "verify passes a diverged replica")
    exported = must("replica", "export", "default", b.data)
    check(exported == own, f"exported {exported.count(10)} of {own.count(10)} records")
    check(must("replica", "export", 1, b.data, "--from", own.count(10) - 1, "--length-prefix") == b"\5\0\0\0last\n",
          "--from and --length-prefix")
    must("replica", "rebuild", "default", b.data)
    b.start()
    wait_for_records(b, kept)
    check(glob.glob(f"{b.data}/w0/kept-1.1.1/*.segment"), "the old files are gone")
    wait_for_records(a, kept + append(b, b"through the rebuilt replica\n"))
    wait_for(lambda: not b.now()["damaged"], "node 2 to vote again")
    cluster.level()
    cluster.verify_digests()


def divergence_below_the_leaders_runs(cluster):
    """After restarts the leader knows only the terms of its last segment, and its log is the longer one."""
    a, b, c = cluster.nodes
    lose_acknowledged_records(cluster)
    for _ in range(3):
        append(a, lines("filler", 12000))
        cluster.level()
        for node in (a, c):
            node.stop()
        for node in (a, c):
            node.start()
        cluster.leader()
    b.start()
    check_not_served(b)


if __name__ == "__main__":
    sys.exit(run_tests([
        (slow("vote slots reveal lost journal records"), vote_slots_reveal_lost_records, SMALL),
        (slow("segments reveal lost journal records"), segments_reveal_lost_records, SMALL),
        ("an arena that was kept covers lost journal records", kept_arena_covers_lost_records, {**SMALL, "count": 1}),
        (slow("an election that needs a torn journal waits for the absent node"), torn_record_waits_for_the_absent,
         SMALL),
        (slow("zeroed records that nothing reveals make the election wait"),
         zeros_without_a_witness_wait_for_the_absent,
         SMALL),
        ("torn records on all nodes need no operator", torn_records_everywhere_need_no_operator, SMALL),
        (slow("an election after a plain power cut does not wait"), intact_journal_does_not_wait, SMALL),
        ("a diverged replica stops serving and is rebuilt", diverged_replica_stops_and_is_rebuilt, SMALL),
        (slow("divergence is found below the runs that the leader knows"), divergence_below_the_leaders_runs, SMALL),
    ]))
