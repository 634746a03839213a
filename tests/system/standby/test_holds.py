#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""SB6: what followers cost the main site's disks, whatever they do and whichever servers they use."""
import contextlib
import signal
import sys
import threading
import time
from pathlib import Path

import folders  # noqa: F401
from cluster import Cluster, Node, check, run_tests, slow
from members import MIB, create, settings, until
from sites import CUT, DONE, FRAMES, Gate, Host, Link, Server, found
from test_backup import append_mib, trim_all

HOLD_SECONDS = 60  # base/local/cut.h


def first_file(node: Node, log: int) -> int:
    return min(int(path.stem, 16) for path in Path(node.data).glob(f"w*/log-{log}.*/[0-9a-f]*.segment"))


def turn_over(node: Node, log: int) -> int:
    """Writes a segment, and trims all but the last. Returns where the log begins."""
    append_mib(node, log, 1)
    trim_all(node, log)
    return int(node.now(log)["base"])


def overlapping_holds(cluster: Cluster) -> None:
    """Each round begins before the other one ends. The second server stands for that of another node."""
    node = found(cluster)
    log, starts = create(node, "a"), [0, 0]
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(contextlib.closing(Link(cluster.dir, 101, Server(node)))) for _ in range(2)]
        for link in links * 2:
            link.send(DONE, bytes(8))
            link.take()
            starts.append(turn_over(node, log))
            until(lambda: first_file(node, log) >= starts[-3], "the files from before both rounds to go", 10)
            check(first_file(node, log) == starts[-3], "a round has lost its segments")


def stuck_host(cluster: Cluster, server: Server, name: str, number: int) -> Host:
    """Gets the signal in its first round, and its link stays open."""
    gate, host, has_cut = Gate(server), Host(cluster), threading.Event()
    host.log = host.log.with_name(name + ".log")

    def stop(body: bytes) -> bytes:
        has_cut.set()
        threading.Event().wait()
        return body
    gate.on(CUT, stop)
    host.follow(gate, options=("--dir", Path(cluster.dir, name)))
    until(has_cut.is_set, "a cut")
    host.process.send_signal(number)
    return host


def a_minute_of_writes(cluster: Cluster) -> None:
    """All at once: a dead follower, a stopped one, a killed server, and two slow followers of different nodes."""
    one, (_, two, three) = found(cluster), cluster.nodes
    log, kept = create(one, "a"), create(one, "kept")
    append_mib(one, kept, 20)
    trims, slow, most, said = [(0.0, 0)], list[Host](), 0, set[str]()

    def step() -> None:
        """A node learns of a trim, and deletes its files, a moment later."""
        nonlocal most
        start = turn_over(one, log)
        trims.append((now := time.monotonic(), start))
        due = max(position for when, position in trims if when <= now - HOLD_SECONDS or not position)
        until(lambda: all(first_file(node, log) >= due for node in cluster.nodes), "a minute's trims at most", 3)
        most = max(most, start - min(first_file(node, log) for node in cluster.nodes))
        said.update(host.delay() for host in slow)
        time.sleep(2)  # the load's pace

    def slow_host(node: Node, node_id: int) -> None:
        gate = Gate(Server(node))
        gate.on(FRAMES, lambda body: time.sleep(4 * len(body) / MIB) or body)
        slow.append(Host(cluster, node_id).follow(gate))

    stuck_host(cluster, Server(one), "dead", signal.SIGKILL)
    step()
    stopped = stuck_host(cluster, Server(two), "stopped", signal.SIGSTOP)
    step()
    with contextlib.closing(Link(cluster.dir, 101, server := Server(three))) as link:
        link.take()
        server.kill()
    for node, node_id in (one, 101), (two, 102):
        slow_host(node, node_id)
        for _ in range(3):
            step()
    until(lambda: step() or all(host.metric("rounds_total") for host in slow), "the slow copies to end", 200)
    stopped.kill()
    print(f"# {most // MIB} of {trims[-1][1] // MIB} trimmed segments were kept at most")
    check(trims[-1][0] - trims[1][0] > HOLD_SECONDS + 15 and most >= 5 * MIB, "the holds were not tried")
    check(any("the copy takes longer than a round" in line for line in said), f"no round was ended: {said}")


TESTS = [
    ("sb6 holds that overlap keep only what their rounds need", overlapping_holds, settings(1)),
    (slow("sb6 dead and slow followers cost a minute of writes"), a_minute_of_writes, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
