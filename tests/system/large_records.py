# SPDX-License-Identifier: Apache-2.0
"""Records, batches and transactions that span many datagrams, appended on a follower's host."""
import base64
import os

from cluster import PATIENCE, check
from members import ask, lead, run


def lines(count, size):
    return [base64.b64encode(os.urandom(size))[:size - 1] + b"\n" for _ in range(count)]


def moved(cluster):
    return sum(node.answer()["port"]["rx_moved_bytes"] for node in cluster.nodes)


def forward_large(leader, follower, size, name="large"):
    """Each append is almost `size` bytes. Returns the bytes that were appended, and those that were copied twice."""
    cluster, patience = leader.cluster, ("--timeout", 20 * PATIENCE)
    log = ask(leader, "log", "create", name, "--segment", "32MiB", "--arena", "64MiB", "--largest-entry", size,
              *patience)["log"]
    for node in cluster.nodes:
        node.now(log)
    lead(leader, log)
    before = moved(cluster)
    records, batches, part = lines(3, size - 5), lines(30, size // 11), lines(10, size // 11)
    run(follower, "append", "--log", log, *patience, data=b"".join(records))
    run(follower, "append", "--log", log, "--batch", 10, *patience, data=b"".join(batches))
    run(follower, "txn", *patience, data=b"".join(name.encode() + b"\t" + line for line in part))
    expected = records + batches + part
    for node in cluster.nodes:
        read = run(node, "tail", log, "--follow", "--count", len(expected)).stdout
        check(read == b"".join(expected), f"node {node.id} has other records")
    check(leader.now(log)["role"] == "leader", "the leader changed")
    return sum(map(len, expected)), moved(cluster) - before


def copied_once(leader, follower, size, name="large"):
    _, twice = forward_large(leader, follower, size, name)
    check(twice == 0, f"node {leader.id} leads, and {twice} received bytes were copied twice")
