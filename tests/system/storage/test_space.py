#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Health, placement and reads when disks are small, full or stuck. Needs root, for loop devices."""
import json
import os
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, check, run_tests, skip_unless_root, slow
from disks import MIB, Disks
from members import Load, add, ask, conclude, create, healthy, lead, placement, refused, run, settings, until, view
from test_health import problems
from test_metrics import get, samples
from test_metrics import start as start_with_metrics

RECORD_BYTES = 1000


def disks(cluster, nodes, mib):
    skip_unless_root("and loop devices")
    return Disks(cluster, nodes, mib * MIB)


def append(node, log, mib, *options, code=0):
    run(node, "append", "--log", log, "--quiet", "--raw", "--size", RECORD_BYTES, *options,
        data=b"x" * (mib * 1000 * RECORD_BYTES), code=code)


def offsets(node, log, *options):
    return [json.loads(line)["offset"] for line in run(node, "tail", log, "--json", *options).stdout.splitlines()]


def reads_go_on(cluster, behind):
    durable = {node: node.now(1)["durable"] for node in cluster.nodes}
    current = [node for node in cluster.nodes if durable[node] >= sorted(durable.values())[1]]
    check(behind not in current, f"the node that was full first is not behind: {durable}")
    end = ask(current[0], "tail-position", 1)["next_offset"]
    for node in cluster.nodes:
        run(node, "tail-position", 1)
        check(end > 0 and offsets(node, 1) == list(range(end)), f"the records on node {node.id}")
    backup = os.path.join(cluster.dir, "backup")
    run(current[0], "backup", backup)
    check(subprocess.run([LEAT, "backup", "--verify", backup], capture_output=True).returncode == 0, "the backup")


def all_disks_are_full(cluster, is_leader_first=False):
    """A leader that is elected while a majority is full may answer no tail query (docs/internals/edge-cases.md).
    A full leader hands over if the others commit without it. So one disk fills first, and every later commit
    needs the leader's."""
    with disks(cluster, cluster.nodes, 64) as disk_of:
        leader, hosts = start_with_metrics(cluster)
        first = leader if is_leader_first else cluster.follower()
        disk_of[first].fill()
        append(next(node for node in cluster.nodes if node is not first), 1, 5)
        for disk in disk_of.values():
            disk.fill()
        append(last_leader := cluster.leader(), 1, 5, "--timeout", "1s", code=None)
        for node in cluster.nodes:
            until(lambda: problems(node).get("disk_full") == [1, 2, 3], f"node {node.id} to know of all disks")
            until(lambda: 1 in [row["log"] for row in problems(node).get("stalled", [])], "the log to be stalled")
            status, text = get(hosts[node.id], "/health")
            check(status == 503 and "the disk is full" in text, f"/health: {status} {text}")
        check(b"stalled           log 1, default: 0 replicas can write" in run(leader, "health", code=1).stdout,
              "the table")
        check(samples(hosts[leader.id])["leat_disk_full"] == 1, "the metric")
        until(lambda: any(samples(host)['leat_log_stalled{log="catalogue"}'] for host in hosts.values()), "an idle log")

        check(cluster.leader() is last_leader, "the leader has changed on full disks")
        reads_go_on(cluster, first)

        for disk in disk_of.values():
            disk.make_room()
        healthy(leader)
        until(lambda: all(get(host, "/health")[0] == 200 for host in hosts.values()), "/health")


def one_disk_is_full(cluster):
    one, two, three = cluster.nodes
    with disks(cluster, [three], 100) as disk_of:
        _, hosts = start_with_metrics(cluster)
        lead(three, 1)
        append(one, 1, 3)
        disk_of[three].fill()
        append(one, 1, 8)
        check(placement(one, 1)["leader"] != 3, "the full node still leads")
        until(lambda: problems(one) == {"disk_full": [3], "behind": [{"log": 1, "name": "default", "nodes": [3]}]},
              "health to name the disk and the replica")
        until(lambda: [get(host, "/health")[0] for host in hosts.values()] == [200, 200, 503], "/health")

        def reads():
            has = three.now(1)["next_offset"]
            check(3000 <= has < 11000 and offsets(three, 1, "--count", has) == list(range(has)),
                  f"the {has} records of node 3")
            for first in range(0, has, 499):
                check(offsets(three, 1, "--from", first, "--count", 1) == [first], f"a seek to offset {first}")
            last, error = map(json.loads, run(three, "tail", 1, "-n", 1, "--json", code=1).stdout.splitlines())
            check(last["offset"] == has - 1 and "disk of node 3 is full" in error["text"], f"the last record: {error}")
        reads()
        shown = run(three, "tail", 1, code=1)
        check(shown.stdout and b"were not printed" in shown.stderr, f"a reader that stops short: {shown.stderr}")
        refused(one, "node", "remove", 2, "--fewer-replicas", saying=["lose its quorum", "disk is full"])
        refused(one, "log", "move", 1, "--to", "2,3", "--fewer-replicas", saying=["quorum", "disk is full"])
        three.restart(clean=False)
        until(lambda: three.now(1)["reconciled"] and three.now(1)["next_offset"] >= 3000, "node 3 to follow again")
        reads()
        disk_of[three].make_room()
        healthy(two)
        check(three.now(1)["next_offset"] == 11000, "a healthy replica has caught up")


def tail_query_names_the_disk(cluster):
    one, _, three = cluster.nodes
    with disks(cluster, [three], 64) as disk_of:
        cluster.start()
        lead(one, 1)
        disk_of[three].fill()
        append(one, 1, 8)
        refused(three, "tail-position", 1, saying=["disk of node 3 is full"], code=3)
        done = run(three, "backup", os.path.join(cluster.dir, "backup"), code=None)
        check(done.returncode != 0 and b"disk of node 3 is full" in done.stderr, f"a stale backup: {done.stderr}")


def deleted_log_ends_the_shortage(cluster):
    one = cluster.nodes[0]
    with disks(cluster, [one], 100) as disk_of:
        cluster.start()
        log = ask(one, "log", "create", "large", "--segment", "16MiB")["log"]
        disk_of[one].fill(leave=8 * MIB)
        append(one, log, 9)
        until(lambda: one.answer()["disk"]["full_waits"] > 0 and "disk_full" in problems(one), "the full disk")
        run(one, "log", "rm", log, "--yes")
        healthy(one)


def disk_is_stuck(cluster):
    one, two, three = cluster.nodes
    with disks(cluster, [two, three], 64) as disk_of:
        _, hosts = start_with_metrics(cluster)
        lead(one, 1)
        for disk in disk_of.values():
            disk.freeze()
        run(one, "append", "--timeout", "1s", data=b"waits\n", code=4)
        until(lambda: problems(one).get("disk_stuck") == [2, 3] and "stalled" in problems(one), "the stuck disks")
        until(lambda: all(get(host, "/health")[0] == 503 for host in hosts.values()), "/health")
        for disk in disk_of.values():
            disk.thaw()
        healthy(one)


def placement_knows_disks(cluster):
    one, _, three, four, _ = cluster.nodes
    with disks(cluster, [four], 64) as disk_of:
        cluster.start()
        log = create(one, "big", on=[1, 2, 3])
        create(one, "idle", on=[5])  # node 4 has the fewest arena bytes
        disk_of[four].fill(leave=8 * MIB)
        append(one, log, 10)
        for node in cluster.nodes:
            until(lambda: placement(node, log)["disk_bytes"] >= 10 * MIB and
                  0 < view(node)["nodes"][3]["disk_free_bytes"] <= 10 * MIB, f"the sizes to reach node {node.id}")
        refused(one, "log", "move", log, "--from", 3, "--to", 4, saying=["node 4 has", "MiB of disk space left"])
        wide = ask(one, "log", "create", "wide", "--segment", "8MiB", "--replicas", 1)["log"]
        check(placement(one, wide)["replicas"] != [4], "a new log avoids the small disk")
        three.kill()
        until(lambda: 3 not in placement(one, log)["replicas"], "self-healing")
        check(placement(one, log)["replicas"] == [1, 2, 5] and four.answer()["disk"]["full_waits"] == 0,
              f"the log is on {placement(one, log)['replicas']}")


def low_disk_is_relieved(cluster):
    one, _, three = cluster.nodes[:3]
    with disks(cluster, [three], 100) as disk_of:
        cluster.start()
        log = create(one, "orders", on=[1, 2, 3])
        append(one, log, 4)
        run(one, "log", "move", log, "--unpin")
        disk_of[three].fill(leave=4 * MIB)
        until(lambda: placement(one, log)["replicas"] in ([1, 2, 4], [1, 2, 5]), "the log to leave the low disk")


def new_node_takes_replicas(cluster):
    cluster.start()
    one = cluster.nodes[0]
    pinned = create(one, "pinned", on=[1, 2, 3])
    logs = [create(one, f"log{i}", 3) for i in range(4)]
    load = Load([one], logs[:2])
    add(one)

    def taken():
        rows = [row for row in view(one)["logs"] if row["id"] > 1]
        check(sum(row["moving"] for row in rows) <= 1, f"several logs move at once: {rows}")
        return sum(4 in row["replicas"] for row in rows) >= 3 and not any(row["moving"] for row in rows)
    until(taken, "node 4 to take its share")
    check(placement(one, pinned)["version"] == 0, "the pinned log has moved")
    load.stop()
    conclude(cluster)


NO_ROOM = {"budget": "4MiB"}  # for a tail cache that would stand in (test_sick_host.py)
TESTS = [
    ("all disks are full: health fails, and reads and backups go on", all_disks_are_full, settings()),
    (slow("all disks are full, and the leader's was first"), lambda cluster: all_disks_are_full(cluster, True),
     settings()),
    (slow("one disk is full: its node serves what it has, and counts for no quorum"), one_disk_is_full,
     settings(workers=2) | NO_ROOM),
    (slow("a tail query on a full follower names the disk"), tail_query_names_the_disk, settings() | NO_ROOM),
    (slow("deleting the log that found no space ends the shortage"), deleted_log_ends_the_shortage, settings(1)),
    (slow("stuck disks fail health"), disk_is_stuck, settings()),
    ("moves, new logs and self-healing avoid a small disk", placement_knows_disks, settings(5, dead_after="1s")),
    (slow("a log leaves a disk that is low"), low_disk_is_relieved, settings(5, balance_after="300ms")),
    (slow("a new node takes its share of the replicas"), new_node_takes_replicas,
     settings(balance_after="300ms", mirror_idle="200ms")),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
