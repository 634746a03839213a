#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Replicated appends that reached no disk are lost when a majority loses its memory: who had read them is told, and
who listens to events. No disk takes a write any more before they are appended (faultcalls.c), so that none can be left."""
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))
from cluster import LEAT, PATIENCE, check, must_run, run_tests, wait_for  # noqa: E402
from faultcalls import FaultCalls  # noqa: E402
from test_append import SEQUENCER  # noqa: E402

EVENT_ROLLBACK = 4  # leat.h
TOLD = "leat: records were rolled back, or the log ends before the offset; going on at offset 1"


def append(node, text, ack):
    node.answer()  # it may have just been started, on a machine that has other things to do
    must_run(LEAT, "append", "--socket", node.socket, "--ack", ack, "--quiet", "--timeout", "30", input=text,
             timeout=60 * PATIENCE)


class Client:
    """A program that stays attached to a node; what it says is read while it runs."""

    def __init__(self, cluster, name, *arguments):
        self.path = os.path.join(cluster.dir, name)
        with open(self.path, "w", encoding="utf-8") as out:
            self.process = subprocess.Popen(arguments, stdout=out, stderr=out)
        cluster.helpers.append(self.process)

    def said(self):
        with open(self.path, encoding="utf-8") as out:
            return [line.strip() for line in out if line.endswith("\n")]


def lose(cluster, mine):
    """The clients are `mine`'s, which stands still while the others lose their memory and go on without it."""
    others = [node for node in cluster.nodes if node is not mine]
    reader = Client(cluster, "tail", LEAT, "tail", "--follow", "--level", "replicated", "--count", "4", "--socket", mine.socket)
    listener = Client(cluster, "events", SEQUENCER, "events", "--socket", mine.socket)

    def events():
        return [json.loads(line)["kinds"] for line in listener.said()]
    append(mine, "kept\n", "durable")
    cluster.level()
    for calls in cluster.calls.values():
        calls.set(refuse_share=10**6)
    append(mine, "lost 1\nlost 2\n", "replicated")
    wait_for(lambda: reader.said() == ["kept", "lost 1", "lost 2"] and events(), "the clients to know what will be lost")
    mine.pause()
    for node in others:
        node.power_cut()
        cluster.calls[node].clear()
        node.start()
    append(others[0], "new\n", "durable")
    check(not any(kinds & EVENT_ROLLBACK for kinds in events()), f"told too early: {events()}")
    cluster.calls[mine].clear()
    mine.go_on()
    wait_for(lambda: reader.process.poll() is not None, "the reader to read on", 40)
    check(reader.said() == ["kept", "lost 1", "lost 2", TOLD, "new"] and reader.process.returncode == 1,
          f"the reader ended with {reader.process.returncode}: {reader.said()}")
    wait_for(lambda: any(kinds & EVENT_ROLLBACK for kinds in events()), "the listener to be told")
    cluster.level()
    cluster.verify_digests()


def all_at_once(cluster):
    """The clients outlive their nodes' memory. What was lost is longer than what comes: nothing is at its place."""
    begin(cluster)
    leader = cluster.leader()
    readers = [Client(cluster, f"tail{node.id}", LEAT, "tail", "--follow", "--level", "replicated", "--count", "1002",
                      "--socket", node.socket) for node in cluster.nodes]
    append(leader, "kept\n", "durable")
    cluster.level()
    for calls in cluster.calls.values():
        calls.set(refuse_share=10**6)
    append(leader, "lost\n" * 1000, "replicated")
    wait_for(lambda: all(len(reader.said()) == 1001 for reader in readers), "the readers to know what will be lost")
    for node in cluster.nodes:
        node.power_cut()
        cluster.calls[node].clear()
    for node in cluster.nodes:
        node.start()
    append(cluster.nodes[0], "new\n", "durable")
    for reader in readers:
        wait_for(lambda r=reader: r.process.poll() is not None, "a reader to read on", 40)
        check(reader.said()[1001:] == [TOLD, "new"] and reader.process.returncode == 1,
              f"a reader ended with {reader.process.returncode}: {reader.said()[1001:]}")


def begin(cluster):
    cluster.calls = {node: FaultCalls(cluster.dir, node) for node in cluster.nodes}
    for node, calls in cluster.calls.items():
        node.enter = calls.environment
    return cluster.start()


def at_a_follower(cluster):
    begin(cluster)
    lose(cluster, cluster.follower())


def at_the_leader(cluster):
    lose(cluster, begin(cluster))


TESTS = [
    ("a rollback is told at a follower", at_a_follower, {}),
    ("a rollback is told at the former leader", at_the_leader, {}),
    ("a rollback is told to readers whose own node lost its memory", all_at_once, {}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
