# SPDX-License-Identifier: Apache-2.0
"""Makes many small logs, and measures what they cost a node."""
import os
import threading
import time

from cluster import Library, check, read_file, wait_for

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
