# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set echo: an echo service in Java on Leat and on Aeron Cluster, on RAM disks. Needs root."""
import argparse
import functools
from collections.abc import Callable, Iterator, Mapping

import pairs
from echo_clusters import TIMEOUT_MS, AeronEcho, AeronFailover, Echo, LeatEcho, LeatFailover
from loads import FULL, SINGLE, Point, figures_of
from ram_clusters import running
from ramdisk import ram_disks
from workload import Figures

DISK_BYTES, NODES_BYTES = 2 << 30, 7 << 30
WARM_S = .1
STATE_BYTES, SNAPSHOT_S_MAX = 256 << 20, 25
EVENT_PAIRS_MAX = 3  # Aeron keeps each snapshot, and each kill needs a new cluster

KINDS = [LeatEcho, AeronEcho]
POINTS = {"single": SINGLE, "100k": Point(64, 4096, 100_000), "rate": FULL}
BACKGROUND = Point(64, 4096, 10_000)
ROWS = {**{name: point.name for name, point in POINTS.items()},
        "snapshot": f"{BACKGROUND.name}, during a snapshot of {STATE_BYTES >> 20} MiB",
        "failover": f"from the leader's kill to the next reply, with timeouts of {TIMEOUT_MS} ms"}
TARGETS = {("rate", "rate"): 2.0, ("single", "p50"): .5, ("100k", "p99"): .5, ("failover", "max"): .5,
           ("snapshot", "max"): .1}


def snapshot(cluster: Echo) -> Figures:
    with cluster.awake():
        seen = cluster.request("snapshot", BACKGROUND, cluster.options.warm, SNAPSHOT_S_MAX)
    return {**figures_of(seen), "seconds": seen["seconds"]}


def failover(make: Callable[[], LeatFailover | AeronFailover]) -> Figures:
    with running(make()) as cluster:
        return {"rate": 0, **cluster.ask("kill " + ",".join(map(str, cluster.victims())))}


def event_row(name: str, sides: Mapping[str, pairs.Side], count: int) -> pairs.Row:
    """Its windows are too costly to repeat."""
    windows: dict[str, list[Figures]] = {side: [] for side in sides}
    for _ in range(min(count, EVENT_PAIRS_MAX)):
        for side, window in sides.items():
            before_s = pairs.clocks().stolen_s
            windows[side].append({**window(), "repeats": 0, "stolen_ms": (pairs.clocks().stolen_s - before_s) * 1e3})
    return pairs.row_of(name, windows, ("max",))


def lasting_rows(options: argparse.Namespace, clusters: Mapping[str, Echo]) -> Iterator[pairs.Row]:
    for name, point in POINTS.items():
        if name in options.rows:
            windows = pairs.alternate({side: functools.partial(cluster.window, point)
                                       for side, cluster in clusters.items()}, options.pairs)
            yield pairs.row_of(name, windows, ("rate", "cpu") if point == FULL else ("p50", "p99", "cpu"), point.rate)
    if "snapshot" in options.rows:
        for cluster in clusters.values():
            cluster.grow(STATE_BYTES)
        yield event_row("snapshot", {side: functools.partial(snapshot, cluster) for side, cluster in clusters.items()},
                        options.pairs)


def measure(options: argparse.Namespace) -> Iterator[pairs.Row]:
    with ram_disks(options.directory, 6, DISK_BYTES, NODES_BYTES) as (tmpfs, disks):
        if options.rows != ["failover"]:
            with (running(LeatEcho(options, tmpfs, disks[:3])) as leat,
                  running(AeronEcho(options, tmpfs, disks[3:])) as aeron):
                yield from lasting_rows(options, {"Leat": leat, "Aeron": aeron})
        if "failover" in options.rows:
            yield event_row("failover", {"Leat": lambda: failover(lambda: LeatFailover(options, tmpfs, disks[:3])),
                                         "Aeron": lambda: failover(lambda: AeronFailover(options, tmpfs, disks[3:]))},
                            options.pairs)
