#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""As many logs as a cluster may have, on three real nodes: each gets a leader, takes appends, and costs no more memory
than docs/reference/configuration.md says."""
import random
import sys

import folders  # noqa: F401
from cluster import LEAT, Library, check, must_run, run_tests
from measure_logs import MIB, OWN, SMALL, make_logs, memory_mib

LOGS, SAMPLE = 1024, 30
EBUDGET = -39
LOG_MIB = 2 + 160 / 1024  # docs/reference/configuration.md, Logs and retention: its arena, and about 160 KiB beside
NODE_MIB = 80  # the VmRSS of a node without those logs


def leat(node, *words, **more):
    return must_run(LEAT, *words, "--socket", node.socket, timeout=60, **more).stdout


def thousand(cluster):
    cluster.start()
    print(f"# {LOGS - OWN} logs were made in {make_logs(cluster, LOGS - OWN):.1f} s", flush=True)
    for i in random.sample(range(LOGS - OWN), SAMPLE):
        writer, reader = random.sample(cluster.nodes, 2)
        leat(writer, "append", "--quiet", "--log", f"log-{i}", input=f"only in {i}\n")
        there = leat(reader, "tail", "--log", f"log-{i}", "--from", "0", "--count", "1")
        check(there == f"only in {i}\n", f"log-{i} at node {reader.id}: {there!r}")
    error, _, why = Library().create(cluster.nodes[0], "one-more", segment_bytes=MIB, arena_bytes=2 * MIB,
                                     entry_bytes_max=65536)
    check(error == EBUDGET and "the maximum of 1024 logs" in why, f"one more: {error} {why}")
    used = [memory_mib(node.process.pid)["VmRSS"] for node in cluster.nodes]
    print(f"# memory: {', '.join(f'{mib:.0f}' for mib in used)} MiB", flush=True)
    check(max(used) <= LOGS * LOG_MIB + NODE_MIB,
          f"a node has {max(used):.0f} MiB, not {LOGS * LOG_MIB + NODE_MIB:.0f}")


if __name__ == "__main__":
    sys.exit(run_tests([("1,024 logs", thousand, SMALL)]))
