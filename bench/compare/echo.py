# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set echo: services in Java on Leat and on Aeron Cluster, on RAM disks. Needs root."""
import argparse
import functools
from collections.abc import Iterator, Mapping, Sequence

import pairs
from echo_clusters import (ORDERS, TIMEOUT_MS, AeronBook, AeronEcho, AeronFailover, AeronRemote, AeronWide, Echo,
                           Failover, LeatBook, LeatEcho, LeatFailover, LeatLogged, LeatQueried, LeatRemote,
                           LoggedFailover)
from loads import FULL, SINGLE, Point, figures_of
from ram_clusters import running
from ramdisk import ram_disks
from workload import Figures

DISK_BYTES, NODES_BYTES = 2 << 30, 7 << 30
SMALL_DISK_BYTES = 1280 << 20  # without the large snapshots
WARM_S = .1
CALLERS = 128
QUERY_RATE = 100_000
STATE_BYTES, SNAPSHOT_S_MAX = 256 << 20, 25
EVENT_PAIRS_MAX = 3  # Aeron keeps each snapshot, and each kill needs a new cluster

KINDS = [LeatEcho, LeatLogged, LeatRemote, AeronEcho, AeronWide, AeronRemote]
POINTS = {"single": SINGLE, "100k": Point(64, 4096, 100_000), "direct": FULL, "rate": FULL, "direct-32k": FULL,
          "book": ORDERS, "remote": FULL, "remote-single": SINGLE}
BACKGROUND = Point(64, 4096, 10_000)
# The rows that share two clusters. A rate comes first, so that all rates follow the same warm-up. A snapshot comes
# last, because it enlarges the state.
GROUPS: list[tuple[type[Echo], type[Echo], list[str]]] = [
    (LeatEcho, AeronEcho, ["direct", "single", "100k", "snapshot"]),
    (LeatLogged, AeronEcho, ["rate", "snapshot-logged"]),
    (LeatEcho, AeronWide, ["direct-32k"]), (LeatBook, AeronBook, ["book"]),
    (LeatRemote, AeronRemote, ["remote", "remote-single"])]
FAILOVERS = {"failover": LeatFailover, "failover-logged": LoggedFailover}
ROWS = {**{name: point.name for name, point in POINTS.items()},
        "rate": "as direct, with logged replies",
        "direct-32k": "as direct, with Aeron's datagrams at 32 KiB",
        "book": f"an order book with fills: {ORDERS.name}",
        "remote": "as rate, from a remote caller", "remote-single": "as single, from a remote caller",
        "callers": f"{CALLERS} callers that share {FULL.inflight:,} calls in flight, against one, on Leat",
        "queries": f"queries against calls, {FULL.name}, on Leat",
        "queried": f"as direct, beside {QUERY_RATE:,} queries a second at a standby, against none, on Leat",
        "snapshot": f"{BACKGROUND.name}, during a snapshot of {STATE_BYTES >> 20} MiB",
        "snapshot-logged": "the same with logged replies",
        "failover": f"from the leader's kill to the next reply, with timeouts of {TIMEOUT_MS} ms",
        "failover-logged": "the same with logged replies"}
TARGETS = {("direct", "rate"): 2.5, ("rate", "rate"): 1.8, ("direct-32k", "rate"): 2.0, ("book", "rate"): 1.5,
           ("callers", "rate"): .4, ("single", "p50"): .4, ("100k", "p99"): .2,
           ("queries", "rate"): 3.0, ("queried", "rate"): .8, ("remote", "rate"): 1.2, ("remote-single", "p50"): .6,
           ("failover", "max"): .5, ("failover-logged", "max"): .5,
           ("snapshot", "max"): .1, ("snapshot-logged", "max"): .1}


def snapshot(cluster: Echo) -> Figures:
    with cluster.awake():
        seen = cluster.request("snapshot", BACKGROUND, cluster.options.warm, SNAPSHOT_S_MAX)
    return {**figures_of(seen), "seconds": seen["seconds"]}


def failover(kind: type[Failover], options: argparse.Namespace, tmpfs: str, disks: Sequence[str]) -> Figures:
    with running(kind(options, tmpfs, disks)) as cluster:
        return {"rate": 0, **cluster.ask("kill " + ",".join(map(str, cluster.victims())))}


def event_row(name: str, sides: Mapping[str, pairs.Side], count: int) -> pairs.Row:
    """Its windows are too costly to repeat."""
    windows: dict[str, list[Figures]] = {side: [] for side in sides}
    for _ in range(min(count, EVENT_PAIRS_MAX)):
        for side, window in sides.items():
            before_s = pairs.clocks().stolen_s
            windows[side].append({**window(), "repeats": 0, "stolen_ms": (pairs.clocks().stolen_s - before_s) * 1e3})
    return pairs.row_of(name, windows, ("max",))


def lasting_row(name: str, clusters: Mapping[str, Echo], count: int) -> pairs.Row:
    if point := POINTS.get(name):
        windows = pairs.alternate({side: functools.partial(cluster.window, point)
                                   for side, cluster in clusters.items()}, count)
        return pairs.row_of(name, windows, ("rate", "cpu") if point in (FULL, ORDERS) else ("p50", "p99", "cpu"),
                            point.rate)
    for cluster in clusters.values():
        cluster.grow(STATE_BYTES)
    return event_row(name, {side: functools.partial(snapshot, cluster) for side, cluster in clusters.items()}, count)


def callers_row(cluster: LeatEcho, count: int) -> pairs.Row:
    sides = {f"{CALLERS} callers": lambda: cluster.callers(CALLERS), "one": lambda: cluster.callers(1)}
    for side in sides.values():
        side()  # for the JIT
    return pairs.row_of("callers", pairs.alternate(sides, count), ("rate",))


def query_row(name: str, cluster: LeatQueried, count: int) -> pairs.Row:
    first: pairs.Side = cluster.queries if name == "queries" else lambda: cluster.calls_beside_queries(QUERY_RATE)
    first()  # for the JIT
    sides = {name: first, "calls": lambda: cluster.window(FULL)}
    return pairs.row_of(name, pairs.alternate(sides, count), ("rate",))


def measure(options: argparse.Namespace) -> Iterator[pairs.Row]:
    disk_bytes = DISK_BYTES if any(name.startswith("snapshot") for name in options.rows) else SMALL_DISK_BYTES
    with ram_disks(options.directory, 6, disk_bytes, NODES_BYTES) as (tmpfs, disks):
        here, there = (options, tmpfs, disks[:3]), (options, tmpfs, disks[3:])
        for ours, theirs, names in GROUPS:
            if chosen := [name for name in names if name in options.rows]:
                with running(ours(*here)) as leat, running(theirs(*there)) as aeron:
                    for name in chosen:
                        yield lasting_row(name, {"Leat": leat, "Aeron": aeron}, options.pairs)
        if "callers" in options.rows:
            with running(LeatEcho(*here)) as alone:
                yield callers_row(alone, options.pairs)
        if chosen := [name for name in ("queries", "queried") if name in options.rows]:
            with running(LeatQueried(*here)) as queried:
                for name in chosen:
                    yield query_row(name, queried, options.pairs)
        for name, kind in FAILOVERS.items():
            if name in options.rows:
                yield event_row(name, {"Leat": functools.partial(failover, kind, *here),
                                       "Aeron": functools.partial(failover, AeronFailover, *there)}, options.pairs)
