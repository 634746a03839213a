# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set sessions: many sessions with one call in flight each, on Leat and on Aeron Cluster.

The clusters and services are those of echo.py, and jvm/ManySessions.java is the caller. Leat's local sessions get
direct replies, and its remote ones logged replies. Needs root."""
import argparse
import functools
import math
import socket
from collections.abc import Iterator

import pairs
from echo_clusters import ORDERS, WARM_WINDOW_S, AeronEcho, Book, Echo, LeatEcho, LeatRemote
from loads import FULL, Point
from ram_clusters import running
from ramdisk import ram_disks
from systems import free_ports

DISK_BYTES, NODES_BYTES = 1280 << 20, 7 << 30
WARM_S = .1


class Many(Echo):
    def warm_up(self) -> None:
        """Only shows that the caller is up. Each row warms the JIT with its own load."""
        self.open(1)

    def open(self, count: int) -> None:
        """Waits for replies too. After 1,000 remote sessions have opened, Aeron's first takes longer than a window."""
        self.ask(f"open {count}")
        self.run(self.full._replace(inflight=1), 0, WARM_WINDOW_S)


class ManyOrders(Book):
    def check_stored(self) -> None:
        print(f"{self.name}: the fills of {self.acknowledged:,.0f} orders add up to what their replies say, "
              f"with {self.ask('fills')['fills']:.2f} fills for each")


class LeatMany(Many, LeatEcho):
    name, caller_class = "leat-sessions", "LeatSessions"


class LeatManyRemote(LeatMany, LeatRemote):
    name, is_direct = "leat-remote", False
    durability = "a majority has flushed the command, and has the reply in memory; one cleartext stream of leat-grpc"

    def check_stored(self) -> None:
        LeatEcho.check_stored(self)


class LeatManyOrders(ManyOrders, LeatManyRemote):
    pass


class AeronMany(Many, AeronEcho):
    name = "aeron-sessions"
    durability = f"{AeronEcho.durability}; a node has two polling threads"

    def properties(self) -> list[str]:
        return [*super().properties(), "-Daeron.cluster.max.sessions=1024", "-DtwoThreads=true"]

    def caller(self) -> list[str]:
        return ["AeronSessions", self.memory(0), "aeron:ipc", "aeron:ipc"]


class AeronManyRemote(AeronMany):
    name = "aeron-remote"
    durability = "as aeron-sessions, with calls and replies over UDP instead of shared memory"

    def caller(self) -> list[str]:
        channel = f"aeron:udp?term-length=16m|mtu={self.mtu}"
        port, = free_ports(1, socket.SOCK_DGRAM)
        return [f"-Dendpoints={self.ingress.split(',')[0]}", "AeronSessions", self.memory(0), channel,
                f"{channel}|endpoint=127.0.0.1:{port}"]


class AeronManyOrders(ManyOrders, AeronManyRemote):
    pass


KINDS = [LeatMany, LeatManyRemote, AeronMany, AeronManyRemote]
# The rows that share two clusters. Sessions stay open, so the row with fewer comes first.
GROUPS: list[tuple[type[Many], type[Many], dict[str, Point]]] = [
    (LeatMany, AeronMany, {"local-128": FULL._replace(inflight=128), "local-1000": FULL._replace(inflight=1000)}),
    (LeatManyRemote, AeronManyRemote, {"remote-1000": FULL._replace(inflight=1000)}),
    (LeatManyOrders, AeronManyOrders, {"book-1000": ORDERS._replace(inflight=1000)})]
ROWS = {"local-128": "128 local sessions, each with one call of 64 B in flight", "local-1000": "1,000 local sessions",
        "remote-1000": "1,000 remote sessions", "book-1000": "the same with an order book, and orders of 24 B"}
TARGETS = {("local-128", "rate"): 2.5, ("local-1000", "rate"): 2.0, ("remote-1000", "rate"): 1.5,
           ("book-1000", "rate"): 1.2}


def row_of(name: str, point: Point, clusters: dict[str, Many], options: argparse.Namespace) -> pairs.Row:
    """The warm-up alternates too, because Aeron's requests to its archive time out if it is stopped for long."""
    sides = {side: functools.partial(cluster.window, point) for side, cluster in clusters.items()}
    for cluster in clusters.values():
        with cluster.awake():
            cluster.open(point.inflight)
    for window in [*sides.values()] * math.ceil(options.jvm_warm / (options.warm + options.seconds)):
        window()
    return pairs.row_of(name, pairs.alternate(sides, options.pairs), ("rate", "cpu", "p50", "p99"))


def measure(options: argparse.Namespace) -> Iterator[pairs.Row]:
    with ram_disks(options.directory, 6, DISK_BYTES, NODES_BYTES) as (tmpfs, disks):
        for ours, theirs, points in GROUPS:
            if chosen := [name for name in points if name in options.rows]:
                with (running(ours(options, tmpfs, disks[:3])) as leat,
                      running(theirs(options, tmpfs, disks[3:])) as aeron):
                    for name in chosen:
                        yield row_of(name, points[name], {"Leat": leat, "Aeron": aeron}, options)
