#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat health and /health fail when a log takes no appends or lacks its redundancy, and changes that would end a
quorum are refused. test_space.py has the causes that need disks of their own."""
import os
import signal
import sys
import time

import folders  # noqa: F401
from cluster import CALM, check, run_tests, slow
from members import Load, ask, by_id, create, healthy, move, placement, refused, run, settings, until, view
from test_encryption import authority, cert, count, put, serials
from test_encryption import start as start_encrypted
from test_metrics import get, samples
from test_metrics import start as start_with_metrics
from test_setup import denied
from test_txn import committed_but_undecided

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "chaos"))
from faultcalls import FaultCalls  # noqa: E402


def problems(node):
    """The report's arrays that are not empty. The verdict must agree with them."""
    report = ask(node, "health", code=None)
    found = {name: rows for name, rows in report.items() if name != "healthy" and rows}
    check(report["healthy"] == (not found), f"the report contradicts itself: {report}")
    return found


def slowness(node, word):
    return [row for row in problems(node).get("warnings", []) if row["warning"] == word]


def start_with_fault_calls(cluster):
    calls = {node: FaultCalls(cluster.dir, node) for node in cluster.nodes}
    for node in cluster.nodes:
        node.enter = calls[node].environment + denied()
    return calls, *start_with_metrics(cluster)


def slow_disks(cluster):
    calls, leader, hosts = start_with_fault_calls(cluster)
    one, two = (node for node in cluster.nodes if node is not leader)
    load = Load([leader], rate=100)
    calls[one].set(refuse_share=995000)  # a write takes 200 ms on average
    until(lambda: [one.id] in [row["nodes"] for row in slowness(leader, "slow-disk")], "the first disk")
    calls[two].set(refuse_share=995000)
    until(lambda: [row for row in slowness(leader, "slow-commits") if 1 in row["logs"] and row["cause"] == "disk" and
                   row["nodes"] in ([one.id], [two.id]) and row["commit_ns"] > 50e6], "slow commits")
    check(b"slow-disk " in run(leader, "health", code=1).stdout, "the table")
    check(b"slow-disk" in run(leader, "status").stdout, "the status")
    until(lambda: samples(hosts[one.id])["leat_disk_slow"] == 1, "the disk's metric")
    check("the disk is slow" in get(hosts[one.id], "/health")[1], "/health")
    until(lambda: samples(hosts[leader.id])['leat_cluster_slow_logs{cause="disk"}'] > 0, "the logs' metric")
    until(lambda: f"slow-disk         node {one.id}".encode() in run(leader, "top", "--interval", "100ms").stdout,
          "top's problem")
    for node in one, two:
        calls[node].clear()
    healthy(leader)
    load.stop()


def stalling_disks(cluster):
    calls, leader, hosts = start_with_fault_calls(cluster)
    followers = [node for node in cluster.nodes if node is not leader]
    ids = [node.id for node in followers]
    load = Load([leader], rate=100)

    def are_named_after_a_stall():
        for node in followers:
            calls[node].set(refuse_share=1000000)
        until(lambda: all(node.answer()["disk_stuck"] for node in followers), "the stall")
        for node in followers:
            calls[node].clear()
        until(lambda: not any(row["disk_stuck"] or row["disk_steady"] for row in view(leader)["nodes"]),
              "the stall to end")
        load.advances()
        return [row["nodes"][0] for row in slowness(leader, "slow-disk") if row["stalls"]] == ids
    until(are_named_after_a_stall, "both disks")
    check(samples(hosts[ids[0]])["leat_disk_slow"] == 1, "the disk's metric")
    load.stop()


def slow_commits_without_a_cause(cluster):
    """The followers' hosts stand still again and again, for less than an election timeout."""
    leader, hosts = start_with_metrics(cluster)
    followers = [node for node in cluster.nodes if node is not leader]
    load = Load([leader], rate=100)

    def are_named_after_a_pause():
        for number, seconds in (signal.SIGSTOP, 0.9), (signal.SIGCONT, 0.1):
            for node in followers:
                node.process.send_signal(number)
            time.sleep(seconds)  # the fault's length
        return any(1 in row["logs"] for row in slowness(followers[0], "slow-commits"))
    until(are_named_after_a_pause, "a follower to know of the slow commits")
    check(samples(hosts[leader.id])['leat_cluster_problems{problem="slow-commits"}'] > 0, "the metric")
    check("(default) commits slowly" in get(hosts[leader.id], "/health")[1], "/health")
    healthy(leader)
    load.stop()


def racks_are_restored(cluster):
    cluster.start()
    one, _, three = cluster.nodes[:3]
    log = create(one, "orders", 3)

    def racks():
        return sorted("abcab"[node - 1] for node in placement(one, log)["replicas"])
    check(racks() == ["a", "b", "c"], f"a new log is in racks {racks()}")
    run(one, "append", "--log", log, data=b"kept\n")
    three.stop()
    until(lambda: "c" not in racks(), "self-healing")
    check([row["log"] for row in problems(one)["crowded"]] == [log], "health names the log")
    three.start()
    until(lambda: racks() == ["a", "b", "c"], "the replica to return to rack c")
    healthy(one)
    run(three, "tail-position", log)
    check(run(three, "tail", log).stdout == b"kept\n", "the record")


def pin_is_kept(cluster):
    leader, hosts = start_with_metrics(cluster)
    pinned, free = create(leader, "pinned", 3), create(leader, "free", 3)
    for log in (pinned, free):
        check(b"share a rack" in move(leader, log, [1, 2, 4]).stderr, "a warning")
    until(lambda: problems(leader) == {"crowded": [
        {"log": log, "name": name, "nodes": [1, 2, 4], "pinned": True}
        for log, name in ((pinned, "pinned"), (free, "free"))]}, "health to name both logs")
    check(b"log 2, pinned: on nodes 1,2,4, pinned by" in run(leader, "health", code=1).stdout, "the table")
    check(samples(hosts[leader.id])["leat_cluster_crowded_logs"] == 2, "the metric")
    until(lambda: get(hosts[leader.id], "/health")[0] == 200, "/health to stay local")
    refused(leader, "log", "move", free, "--unpin", "--to", "1", saying=["takes none"], code=2)
    run(leader, "log", "move", free, "--unpin")
    # The planner goes by id, so it has passed the pinned log.
    until(lambda: 3 in placement(leader, free)["replicas"], "the unpinned log to move")
    check(placement(leader, pinned)["target"] == [1, 2, 4] and ask(leader, "log", "info", pinned)["pinned"], "the pin")


def undecided_transaction(cluster):
    a, _, _ = committed_but_undecided(cluster, expect=True)
    until(lambda: a in [row["log"] for row in problems(by_id(cluster, 3)).get("blocked", [])], "the locked log")
    by_id(cluster, 2).start()
    healthy(by_id(cluster, 3))


def certificates_keep_the_quorum(cluster):
    start_encrypted(cluster)
    one, two, _ = cluster.nodes
    files = {node.id: os.path.join(cluster.dir, f"node{node.id}.crt") for node in cluster.nodes}
    run(one, "cert", "revoke", files[3])
    for node in (one, two):  # at once: node 3 was heard a moment ago
        refused(one, "cert", "revoke", files[node.id], saying=[f"node {node.id} uses certificate", "lose its quorum"])
    refused(one, "node", "remove", 2, "--fewer-replicas", saying=["lose its quorum"])
    run(one, "append", data=b"one\n")

    until(lambda: serials(one)[3] == 0, "node 3 to be locked out")
    until(lambda: problems(one).get("certificates") == [{"node": 3, "cause": "revoked"}], "health to name the cause")
    until(lambda: b"certificate       node 1: it refuses" in run(by_id(cluster, 3), "health", code=1).stdout,
          "node 3 to name the cause")
    authority(cluster, "other")
    kept = ("ca.crt", "node2.crt", "node2.key")
    for name in kept:
        put(cluster, "kept-" + name, name)
    old = serials(one)[2]
    two.stop()
    cluster.write_config(two, more="security: {ca: kept-ca.crt, certificate: kept-node2.crt, key: kept-node2.key}\n")
    two.start()
    two.answer()
    run(two, "append", data=b"two\n")
    for name in kept:
        put(cluster, "kept-" + name, "other/" + name)
    until(lambda: "would end the quorum" in two.last_lines(50), "node 2 to refuse a CA that trusts no other node")
    check(count(two, "encryption", "reloads") == 0, "node 2 has reloaded")
    run(two, "append", data=b"three\n")

    for name in kept:
        put(cluster, "kept-" + name, name)
    cert(cluster, "issue", 2, "--serial", old + 1)
    for name in kept[1:]:
        put(cluster, "kept-" + name, name)
    until(lambda: serials(one)[2] == old + 1, "the new certificate")
    run(one, "cert", "revoke", 2, "--serial", old)
    run(two, "append", data=b"four\n")


TESTS = [
    ("the spread over racks is restored after an outage", racks_are_restored,
     settings(5, racks="abcab", dead_after="1s", mirror_idle="200ms")),
    (slow("a pinned log stays in a crowded rack, and health reports it"), pin_is_kept, settings(5, racks="abcab")),
    (slow("slow disks and the commits that they delay fail health"), slow_disks,
     settings() | {"election": "[50ms, 100ms]"}),
    (slow("disks are slow within an election timeout too"), slow_disks, settings() | CALM),
    (slow("disks that stall again and again fail health between their stalls"), stalling_disks, settings()),
    (slow("slow commits fail health, whatever their cause"), slow_commits_without_a_cause, settings() | CALM),
    (slow("an undecided transaction blocks a log"), undecided_transaction, settings()),
    ("a revocation or a CA that would end the quorum is refused", certificates_keep_the_quorum, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
