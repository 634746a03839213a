#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Consumer groups and added partitions, on real nodes."""
import collections
import os
import random
import signal
import sys
import threading

import folders  # noqa: F401
from cluster import PATIENCE, check, run_tests, slow
from members import ask, create, healthy, move, refused, run, settings, spawn, until
from test_recover import lose, recover_all
from test_topics import numbers_of, produce, program, records, topic
from tap import fresh_seed


class Member:
    """leat tail --group, which writes to a file."""

    def __init__(self, node, lease="60s"):
        self.path = os.path.join(node.cluster.dir, f"member-{len(node.cluster.helpers)}")
        with open(self.path, "w", encoding="ascii") as out:
            self.process = spawn(node, "tail", "--topic", "t", "--group", "g", "--lease", lease, "-f", out=out)

    def numbers(self):
        with open(self.path, encoding="ascii") as file:
            return [int(line[1:]) for line in file if line.endswith("\n")]


def group(node):
    rows = ask(node, "group", "ls", "--partitions")["groups"]
    return rows[0] if rows and "error" not in rows[0] else {"members": []}  # its first member has not written yet


def shared_as(node, *shares):
    until(lambda: sorted(len(member["partitions"]) for member in group(node)["members"]) == sorted(shares),
          f"the shares {shares}")


def caught_up(node):
    until(lambda: group(node).get("lag") == 0, "a lag of 0", 120)


def consume(node, *options):
    return numbers_of(records(node, "--topic", "t", "--group", "g", *options))


def members_share_a_topic(cluster):
    node = cluster.start()
    topic(node, "t", 4)
    members = [Member(node), Member(node)]
    shared_as(node, 2, 2)
    produce(node, "t", range(200), keys=50)
    caught_up(node)
    refused(node, "group", "reset", "g", "--to", "start", saying=["has members"])
    members.append(Member(node))
    ask(node, "topic", "grow", "t", "--partitions", 6)
    produce(node, "t", range(200, 400), keys=50)
    shared_as(node, 2, 2, 2)
    members[0].process.terminate()
    check(members[0].process.wait(60 * PATIENCE) == 0, "a member that is told to stop")
    shared_as(node, 3, 3)
    produce(node, "t", range(400, 600), keys=50)
    caught_up(node)
    got = [member.numbers() for member in members]
    check(all(got) and sorted(sum(got, [])) == list(range(600)), f"the members got {list(map(len, got))} records")


def a_paused_member_is_replaced(cluster):
    """CG1: when it goes on, it stores none of its old offsets."""
    node = cluster.start()
    topic(node, "t", 2)
    paused = Member(node, "300ms")
    shared_as(node, 2)
    paused.process.send_signal(signal.SIGSTOP)
    produce(node, "t", range(100))
    other = Member(node)
    caught_up(node)
    check(sorted(other.numbers()) == list(range(100)), "the successor's records")
    paused.process.send_signal(signal.SIGCONT)
    shared_as(node, 1, 1)
    check(group(node)["lag"] == 0, f"the offsets went back: {group(node)}")
    paused.process.kill()
    produce(node, "t", range(100, 200))
    until(lambda: sorted(other.numbers()) == list(range(200)), "the records of the dead member's partition")


def offsets_are_reset(cluster):
    node = cluster.start()
    topic(node, "t", 2)
    produce(node, "t", range(10))
    produce(node, "t", range(10, 20))
    time_ns = min(row["time_ns"] for row in records(node, "--topic", "t") if int(row["data"][1:]) >= 10)
    check(consume(node, "--from", "end") == [] and group(node)["lag"] == 0, "a new group at the end")
    for where, expected in ("start", range(20)), (f"time:{time_ns}", range(10, 20)), (10 ** 9, []):
        run(node, "group", "reset", "g", "--to", where)
        check(group(node)["lag"] == len(expected), f"the lag after a reset to {where}: {group(node)}")
        check(consume(node) == list(expected), f"the records after a reset to {where}")
    run(node, "group", "reset", "g", "--to", "start")
    run(node, "group", "reset", "g", "--to", "end")
    produce(node, "t", [20])
    check(consume(node) == [20], "the records after a reset to the end")
    refused(node, "group", "reset", "nobody", "--to", "end", saying=["nobody"], code=None)
    refused(node, "tail", "--topic", "t", "--group", "a b", saying=["expected 1 to 249"], code=None)
    refused(node, "tail", "--topic", "t", "--group", "g", "--lease", "1ms", saying=["100 ms"], code=None)
    run(node, "group", "rm", "g")
    check(consume(node) == list(range(21)), "a deleted group starts again")


def an_unread_group_is_not_deleted(cluster):
    cluster.start()
    one, _, three = cluster.nodes
    topic(one, "t", 1)
    consume(one)
    move(one, group(one)["log"], [3])
    three.kill()
    refused(one, "group", "rm", "g", saying=["cannot tell whether group 'g' has members", "--force"])


def a_group_survives(cluster):
    """A move, a restore and a forced recovery."""
    cluster.start()
    one, two, three = cluster.nodes
    dest = os.path.join(cluster.dir, "backup")
    topic(one, "t", 3, "--replicas", 1)
    produce(one, "t", range(100), keys=50)
    check(consume(one) == list(range(100)), "the first records")
    move(one, group(one)["log"], [1, 2, 3])
    produce(one, "t", range(100, 200), keys=50)
    run(one, "backup", dest, "--topic", "t")
    run(one, "topic", "rm", "t", "--yes")
    run(one, "restore", dest, "--topic", "t")
    check(consume(three, "--count", 100, "-f") == list(range(100, 200)), "the records after a restore")
    for partition in range(3):
        move(one, f"t.{partition}", [partition + 1])
    lose(cluster, 3)
    recover_all([one, two], "3")
    produce(one, "t", range(1000, 1600), keys=50)
    check(consume(two, "--count", 600, "-f") == list(range(1000, 1600)), "the records after a recovery")


def disturb(cluster, members, start, rng):
    number, node = rng.randrange(len(members)), rng.choice(cluster.nodes)
    copies = ask(cluster.nodes[0], "tail-position", "copies")["next_offset"]
    others = [other for other in cluster.nodes if other is not node]

    def advances():
        until(lambda: ask(others[0], "tail-position", "copies", code=None).get("next_offset", 0) > copies + 2000,
              "the group to go on", 120)
    fault = rng.choice(["kill member", "pause member", "kill node", "pause node"])
    if fault == "kill member":
        members[number].kill()
        members[number].wait()
        members[number] = start(number)
    elif fault == "pause member":
        members[number].send_signal(signal.SIGSTOP)
        advances()
        members[number].send_signal(signal.SIGCONT)
    elif fault == "kill node":
        node.kill()
        advances()
        node.start()
    else:
        node.pause()
        advances()
        node.go_on()
    healthy(node)
    for number, member in enumerate(members):
        check(member.poll() != 3, f"a member failed: {member.poll() and member.stderr.read()}")
        if member.poll() is not None:  # its node was away when it started
            members[number] = start(number)
    return fault


def exactly_once(cluster):
    """Four members and 12 partitions, while members and nodes are killed and paused and the topic grows."""
    seed = fresh_seed()
    print(f"# seed {seed}")
    rng = random.Random(seed)
    cluster.start()
    first = cluster.nodes[0]
    topic(first, "t", 12)
    output, stop = create(first, "copies"), threading.Event()

    def start(number):
        return program(cluster.nodes[number % 3], "group_member", "t", output, "g", 500)

    def feed():
        for begin in range(0, 10 ** 9, 200):
            if stop.wait(0.05):
                return
            data = "".join(f"k{number}:v{number}\n" for number in range(begin, begin + 200)).encode()
            run(cluster.nodes[begin % 3], "append", "--topic", "t", "--key-separator", ":", "--timeout", 2,
                data=data, code=None)
    members, feeder, faults = [start(number) for number in range(4)], threading.Thread(target=feed), set()
    feeder.start()
    try:
        for step in range(100):
            if step >= 12 and len(faults) == 4:
                break
            faults.add(disturb(cluster, members, start, rng))
            if step in (3, 7):
                ask(first, "topic", "grow", "t", "--partitions", 11 + step)
    finally:
        stop.set()
        feeder.join()
    caught_up(first)
    expected, copied = collections.defaultdict(list), collections.defaultdict(list)
    for row in records(first, "--topic", "t"):
        expected[row["partition"]].append(f"{row['partition']} {row['offset']} {row['data']}")
    run(first, "tail-position", "copies")
    for line in run(first, "tail", "copies").stdout.decode().splitlines(keepends=True):
        copied[int(line.split()[0])].append(line)
    check(len(expected) == 18, f"{len(expected)} partitions have records")
    check(copied == expected, f"{sum(map(len, copied.values()))} copies of {sum(map(len, expected.values()))} records")


TESTS = [
    ("members share a topic while it grows", members_share_a_topic, settings(1)),
    ("a paused or dead member loses its partitions", a_paused_member_is_replaced, settings(1)),
    ("a group's offsets are reset", offsets_are_reset, settings(1)),
    (slow("a group that cannot be read is not deleted"), an_unread_group_is_not_deleted, settings()),
    (slow("a group survives a move, a restore and a recovery"), a_group_survives, settings()),
    (slow("four members copy a growing topic exactly once"), exactly_once, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
