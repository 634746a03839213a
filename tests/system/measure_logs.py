#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a thousand logs cost: measure_logs.py [COUNT]. Makes COUNT small logs (default 1022, with the cluster's own
two 1,024) on three nodes that sleep when idle, waits until each has a leader, then measures each node's memory and
CPU over ten idle seconds. One JSON object. (test_thousand.py makes them too.)"""
import json
import os
import sys
import threading
import time

from cluster import Cluster, Library, check, read_file, wait_for

MIB = 1 << 20
OWN = 2  # the catalogue, and the default log
SMALL = {"idle": "sleep", "segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB"}


def cpu_seconds(pid):
    """That its threads ran, as the scheduler counted it: clock ticks are too coarse for one that sleeps."""
    total = 0
    for thread in os.listdir(f"/proc/{pid}/task"):
        total += int(read_file(f"/proc/{pid}/task/{thread}/schedstat").split()[0])
    return total / 1e9


def memory_mib(pid):
    with open(f"/proc/{pid}/status", encoding="utf-8") as status:
        values = dict(line.split(":", 1) for line in status)
    return {name: int(values[name].split()[0]) / 1024 for name in ("VmRSS", "RssAnon", "RssShmem")}


def make_logs(cluster, count):
    """So many small logs, sixteen at a time; every node has each, and knows its leader. Returns the seconds that the
    making took."""
    for node in cluster.nodes:
        node.answer()  # two may lead already while the third starts
    library, failures, lock = Library(), [], threading.Lock()
    left = iter(range(count))
    begin = time.monotonic()

    def maker():
        while True:
            with lock:
                i = next(left, None)
            if i is None:
                return
            error, _, why = library.create(cluster.nodes[i % len(cluster.nodes)], f"log-{i}", seconds=120,
                                           segment_bytes=MIB, arena_bytes=2 * MIB, entry_bytes_max=65536)
            if error:
                failures.append((i, error, why))

    threads = [threading.Thread(target=maker) for _ in range(16)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    made = time.monotonic() - begin
    check(not failures, f"{len(failures)} were not made: {failures[:3]}")

    def settled():
        return all(len(s["logs"]) == count + OWN and all(l["leader"] for l in s["logs"])
                   for s in (node.status() or {"logs": []} for node in cluster.nodes))
    wait_for(settled, "every log led", 120, every=0.1)
    return made


def main():
    count = int(sys.argv[1]) if len(sys.argv) > 1 else 1022
    cluster = Cluster(3, **SMALL)
    try:
        cluster.start()
        made = make_logs(cluster, count)
        time.sleep(3)
        elections = [sum(l["counters"]["elections"] for l in node.answer()["logs"]) for node in cluster.nodes]
        time.sleep(0.5)  # the answers were long
        before = [cpu_seconds(node.process.pid) for node in cluster.nodes]
        time.sleep(10)
        used = [100 * (cpu_seconds(n.process.pid) - b) / 10 for n, b in zip(cluster.nodes, before)]
        later = [sum(l["counters"]["elections"] for l in node.answer()["logs"]) for node in cluster.nodes]
        print(json.dumps({"logs": count + OWN, "making_s": round(made, 1), "idle_cpu_percent": used,
                          "elections_while_idle": [b - a for a, b in zip(elections, later)],
                          "led": [sum(l["role"] == "leader" for l in n.answer()["logs"]) for n in cluster.nodes],
                          "memory_mib": [memory_mib(n.process.pid) for n in cluster.nodes]}))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
