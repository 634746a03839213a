#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The linearizable tail: never below what was acknowledged, also while leaders are paused, killed, replaced."""
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import folders  # noqa: F401
from cluster import BUILD, LEAT, PATIENCE, check, library, run_tests, slow, wait_for
from members import run

TAILS = os.path.join(BUILD, "tests", "system", "tails")
EAGAIN = -2


def begin(cluster, least):
    cluster.start()
    wait_for(lambda: all(node.status() for node in cluster.nodes), "every node up", 30)
    process = subprocess.Popen([TAILS, str(least), *[node.socket for node in cluster.nodes]],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(process)
    return process


def finish(process, least):
    out, err = process.communicate(timeout=120 * PATIENCE)  # its stdin ends
    check(process.returncode == 0, f"{out.strip()} {err.strip()}")
    result = json.loads(out)
    check(result["stale"] == 0 and result["appends"] >= least and result["tails"] >= least, f"too little: {result}")


def undisturbed(cluster):
    finish(begin(cluster, 2000), 2000)


def paused(cluster):
    """A leader that was paused comes back and is asked at once: it leads no more, and must not answer as if."""
    process = begin(cluster, 50)
    for _ in range(4):
        leader = cluster.leader()
        leader.pause()
        try:
            other = wait_for(lambda: cluster.find_leader(but=leader), "another leader", 20)
            before = other.now()["commit_durable"]
            wait_for(lambda: other.now()["commit_durable"] > before + 1000, "appends to go on there", 20)
        finally:
            leader.go_on()
        wait_for(lambda: (leader.state() or {"role": ""})["role"] == "follower", "the old one follows", 20)
    finish(process, 50)


def killed(cluster):
    process = begin(cluster, 50)
    for _ in range(2):
        leader = cluster.leader()
        leader.kill()
        cluster.leader(but=leader)
        leader.start()
        wait_for(leader.status, "the killed node back", 20)
    finish(process, 50)


def leaderless(cluster):
    """Without a majority it says so, when the node has waited for one."""
    leader = cluster.start()
    wait_for(lambda: all(node.status() for node in cluster.nodes), "every node up", 30)
    others = [node for node in cluster.nodes if node is not leader]
    leader.kill()
    others[0].kill()
    done = subprocess.run([LEAT, "tail-position", "default", "--socket", others[1].socket], capture_output=True,
                          text=True, timeout=30 * PATIENCE, check=False)
    check(done.returncode == 1 and "no leader" in done.stderr, f"{done}")


def stopping(cluster):
    """A node that stops can get no answer, so it ends the question before the question's own deadline does."""
    cluster.start()
    node, *others = cluster.nodes
    for other in others:
        other.kill()
    before = node.now(0)["counters"]["tail_questions"]
    with ThreadPoolExecutor() as pool:
        asked = pool.submit(library().lib.leat_logs_sync, node.socket.encode())
        wait_for(lambda: node.now(0)["counters"]["tail_questions"] > before, "the question")
        node.stop()
        check(asked.result() == EAGAIN, f"the question ended with {asked.result()}")


def new_name(cluster):
    """A command does not deny a log that its node has not yet heard of."""
    cluster.start()
    late, *others = cluster.nodes
    late.stop()
    run(others[0], "log", "create", "new")
    for other in others:
        other.pause()
    late.start()
    before = late.now(0)["counters"]["tail_questions"]
    with ThreadPoolExecutor() as pool:
        commands = [pool.submit(run, late, "append", "--log", "new", data=b"a\n"),
                    pool.submit(run, late, "txn", data=b"new\tb\n")]
        wait_for(lambda: any(command.done() for command in commands) or
                 late.now(0)["counters"]["tail_questions"] >= before + len(commands), "their questions")
        for other in others:
            other.go_on()
        for command in commands:
            command.result()
    run(late, "tail-position", "new")
    check(sorted(run(late, "tail", "new").stdout.split()) == [b"a", b"b"], "the records")


def shared(cluster):
    """Questions that come while a round is on its way share the next one."""
    leader = cluster.start()
    wait_for(lambda: all(node.status() for node in cluster.nodes), "every node up", 30)
    followers = [node for node in cluster.nodes if node is not leader]
    before = leader.now()["counters"]
    for node in followers:
        node.pause()
    try:
        asking = [subprocess.Popen([LEAT, "tail-position", "default", "--socket", leader.socket], stdout=subprocess.PIPE) for _ in range(12)]
        cluster.helpers.extend(asking)
        wait_for(lambda: leader.now()["counters"]["tail_questions"] == before["tail_questions"] + len(asking), "all to have asked", 4)
    finally:
        for node in followers:
            node.go_on()
    for process in asking:
        process.communicate(timeout=30 * PATIENCE)
        check(process.returncode == 0, f"exit {process.returncode}")
    rounds = leader.now()["counters"]["tail_rounds"] - before["tail_rounds"]
    check(1 <= rounds <= 2, f"{rounds} rounds for {len(asking)} questions")


TESTS = [
    (slow("questions share a round"), shared, {"election": "[6s, 8s]"}),
    (slow("the tail without a leader"), leaderless, {}),
    ("a node that stops ends its questions", stopping, {}),
    ("a node that lags finds a new log by its name", new_name, {}),
    ("the tail of an undisturbed log", undisturbed, {}),
    ("the tail while leaders are paused", paused, {}),
    (slow("the tail while leaders are killed"), killed, {"workers": 2}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
