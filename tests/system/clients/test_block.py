# SPDX-License-Identifier: Apache-2.0
"""worker.idle: block: workers sleep, and doorbells wake them and their clients."""
import glob
import os
import sys

import folders  # noqa: F401
from cluster import BUILD, PATIENCE, check, library, must_run, run_tests, slow, wait_for

EVENT_LOOP = os.path.join(BUILD, "tests", "system", "event_loop")
BLOCK = {"idle": "block"}


def counter(node, *path):
    value = node.answer()
    for name in path:
        value = value[name]
    return value


def await_rise(node, path, by):
    before = counter(node, *path)
    wait_for(lambda: counter(node, *path) >= before + by, f"{'.'.join(path)} of node {node.id} to rise")


def event_loops_are_woken(cluster):
    """On every node, for logs of both workers."""
    leader = cluster.start()
    other = library().must_create(leader, "other")
    for node in cluster.nodes:
        wait_for(lambda: node.state(other), "the log")
        cluster.level()
        must_run(EVENT_LOOP, node.socket, "1", str(other), timeout=60 * PATIENCE)


def peers_ring_after_restarts(cluster):
    """A restarted node has new doorbells. Nodes that poll ring them too."""
    first, second, third = cluster.nodes
    cluster.write_config(second, idle="sleep")
    cluster.write_config(third, idle="sleep")
    cluster.start()
    check(first.will_say("idle strategy block") and second.will_say("idle strategy sleep"),
          "the start report's idle strategy")
    for end in first.kill, first.stop:
        await_rise(first, ("port", "rx_doorbells"), 5)
        end()
        first.start()
    await_rise(first, ("port", "rx_doorbells"), 5)
    check(counter(first, "sleeps") > 0 and counter(second, "sleeps") == 0, "who sleeps")
    ledger = cluster.load(second)
    wait_for(lambda: ledger.rows() >= 500, "appends")
    ledger.stop()
    cluster.level()
    cluster.audit()
    cluster.verify_digests()
    left = glob.glob(os.path.join(cluster.dir, "memif", "*.bell*"))
    check(left == [], f"left behind: {left}")


def a_paused_peer_does_not_keep_a_worker_awake(cluster):
    """The link to it fills up, and what is queued cannot be sent."""
    leader = cluster.start()
    paused = cluster.follower()
    paused.pause()
    ledger = cluster.load(leader, inflight=1, size=64)
    wait_for(lambda: ledger.rows() >= 2000, "more appends than the link holds", 60)
    ledger.stop()
    await_rise(leader, ("sleeps",), 100)
    paused.go_on()
    cluster.level()
    cluster.audit()


if __name__ == "__main__":
    sys.exit(run_tests([
        ("event loops are woken", event_loops_are_woken, {"workers": 2, **BLOCK}),
        ("event loops are woken by a node that polls", event_loops_are_woken, {"count": 1, "idle": "sleep"}),
        ("peers ring after restarts", peers_ring_after_restarts, BLOCK),
        (slow("a paused peer does not keep a worker awake"), a_paused_peer_does_not_keep_a_worker_awake, BLOCK),
    ]))
