# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set partitions: what a topic's partitions cost, on RAM disks in alternating windows. Needs root.

Appends are durable and keyed. The steady rows use small segments, so that three nodes' disks fit into memory."""
import argparse
import contextlib
import functools
import json
from collections.abc import Iterator, Sequence
from typing import Any

import pairs
from leat_stream import topic_name
from loads import FULL, RETENTION_BYTES, Point
from ram_clusters import LeatOnRam, running
from ramdisk import ram_disks
from workload import Figures

MIB = 1 << 20
DISK_BYTES, NODES_BYTES = 4 << 30, 6 << 30
WARM_S = .8  # each window has a new client, which first opens all partitions
MANY, SOME = 256, 64
SEGMENT_BYTES, SMALL_ARENA_BYTES, DEFAULT_ARENA_BYTES = 2 * MIB, 4 * MIB, 16 * MIB
MANY_POINTS = {"scattered": FULL._replace(partitions=MANY),
               "linger": Point(64, 32768, partitions=MANY, linger="20ms")}  # libleat's default window with a linger
BUDGET_POINT = Point(288, 4096, partitions=SOME)
ROWS = {"scattered": f"{MANY} partitions against one: {FULL.name}",
        "linger": f"the same with a linger of {MANY_POINTS['linger'].linger}: {MANY_POINTS['linger'].name}",
        "budget": f"{SOME} partitions with arenas of twice memory.budget, against within it: {BUDGET_POINT.name}",
        "first": f"the first appends to a new topic of {MANY} partitions, against the next; a quarter of --pairs"}
TARGETS = {("scattered", "rate"): .4, ("linger", "rate"): .7, ("budget", "rate"): .7}


class Topics(LeatOnRam):
    name, budget_bytes = "leat-udp", 4096 * MIB

    def own_settings(self, number: int) -> dict[str, Any]:
        """The journal has half a MiB for each busy log. An arena keeps its pages during the other side's turn."""
        return {"storage": {**super().own_settings(number)["storage"], "journal": "128MiB"},
                "memory": {"arena_dir": self.memory(), "budget": self.budget_bytes, "idle_after": "600s"}}

    def create(self, partitions: int, *settings: object) -> None:
        self.leat("topic", "create", topic_name(partitions), "--partitions", partitions, *settings,
                  "--timeout", "120s", "--socket", self.socket(self.leader()))

    def leads_all(self) -> bool:
        """Asks for the leadership of each log that the client's node does not lead."""
        host = self.leader()
        logs = json.loads(self.leat("status", "--json", "--socket", self.socket(host)))["logs"]
        others = [log for log in logs if log["leader"] != host]
        for log in others:
            if log["leader"]:
                self.leat("transfer", log["log"], "--to", host, "--socket", self.socket(log["leader"]))
        return not others

    def create_steady(self, partitions: int, segment_bytes: int, arena_bytes: int, retention_bytes: int) -> None:
        """A topic that the client's node leads, after its first lap of the arenas and of the retention."""
        self.create(partitions, "--segment", segment_bytes, "--arena", arena_bytes,
                    "--retention-bytes", retention_bytes)
        self.wait(self.leads_all, "one node to lead all partitions")
        filler = Point(4096, 1024, partitions=partitions)
        left_bytes = 1.25 * partitions * max(arena_bytes, retention_bytes)
        while left_bytes > 0:
            left_bytes -= self.run(filler, 0, 1)["appends"] * filler.size


class ShortOfMemory(Topics):
    budget_bytes = SOME * DEFAULT_ARENA_BYTES // 2


KINDS = [Topics]


def against_one(options: argparse.Namespace, tmpfs: str, disks: Sequence[str]) -> Iterator[pairs.Row]:
    """The one partition has a plain log's sizes, the same records and window, and no linger."""
    with running(Topics(options, tmpfs, disks)) as cluster:
        cluster.create_steady(1, 16 * MIB, 32 * MIB, RETENTION_BYTES)
        cluster.create_steady(MANY, SEGMENT_BYTES, SMALL_ARENA_BYTES, 2 * SEGMENT_BYTES)
        for name, point in MANY_POINTS.items():
            if name in options.rows:
                sides = {f"{MANY} partitions": functools.partial(cluster.window, point),
                         "one": functools.partial(cluster.window, point._replace(partitions=1, linger=""))}
                yield pairs.row_of(name, pairs.alternate(sides, options.pairs), ("rate", "cpu", "p50"))


def beyond_budget(options: argparse.Namespace, tmpfs: str, disks: Sequence[str]) -> pairs.Row:
    with contextlib.ExitStack() as stack:
        sides = {}
        for name, kind in (("beyond", ShortOfMemory), ("within", Topics)):
            cluster = stack.enter_context(running(kind(options, tmpfs, disks)))
            cluster.create_steady(SOME, SEGMENT_BYTES, DEFAULT_ARENA_BYTES, DEFAULT_ARENA_BYTES)
            sides[name] = functools.partial(cluster.window, BUDGET_POINT)
        windows = pairs.alternate(sides, options.pairs)
    return pairs.row_of("budget", windows, ("rate", "cpu"))


def first_appends(options: argparse.Namespace, tmpfs: str, disks: Sequence[str]) -> pairs.Row:
    """Each topic has a new cluster, default settings, and its leaders where the cluster puts them."""
    cold = argparse.Namespace(**{**vars(options), "warm": 0, "seconds": 1})
    clusters: list[Topics] = []
    with contextlib.ExitStack() as stack:
        def used() -> Figures:
            return clusters[-1].watch(MANY_POINTS["scattered"])

        def new() -> Figures:
            stack.close()
            clusters.append(stack.enter_context(running(Topics(cold, tmpfs, disks))))
            clusters[-1].create(MANY)
            return used()

        windows = pairs.alternate({"new": new, "used": used}, max(1, options.pairs // 4))
    return pairs.row_of("first", windows, ("max",))


def measure(options: argparse.Namespace) -> Iterator[pairs.Row]:
    with ram_disks(options.directory, 3, DISK_BYTES, NODES_BYTES) as (tmpfs, disks):
        if set(MANY_POINTS) & set(options.rows):
            yield from against_one(options, tmpfs, disks)
        if "budget" in options.rows:
            yield beyond_budget(options, tmpfs, disks)
        if "first" in options.rows:
            yield first_appends(options, tmpfs, disks)
