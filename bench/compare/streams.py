# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set streams: Leat beside Aeron Cluster and Kafka, at full load and at fixed rates."""
import statistics
from typing import NamedTuple

from jvm import AeronDurable, AeronMemory, AeronOneCore, Kafka
from leat_stream import (ALONE, LeatDurable, LeatEncrypted, LeatMemoryOneCore, LeatMemoryPaced, LeatMemoryUdp,
                         LeatOneCore, LeatPaced, LeatReplicated, LeatUdp)
from loads import FULL, FULL_AT_FOLLOWER, FULL_RETAINED, LIGHT, POINTS, SINGLE, STEADY, STEADY_RETAINED, Point
from pairs import KEEPS_UP
from workload import Contender, Results, column, markdown, spread, verdict

KINDS: list[type[Contender]] = [LeatDurable, LeatPaced, LeatUdp, LeatEncrypted, AeronDurable, Kafka, LeatOneCore,
                                AeronOneCore, LeatReplicated, LeatMemoryPaced, LeatMemoryUdp, LeatMemoryOneCore,
                                AeronMemory]
OVER_UDP: dict[type[Contender], type[Contender]] = {LeatDurable: LeatUdp, LeatReplicated: LeatMemoryUdp}

Cell = tuple[type[Contender], str, str]  # system, row and figure


class Target(NamedTuple):
    title: str
    ours: Cell
    yardstick: Cell
    bound: float
    is_floor: bool


def against(ours: type[Contender], peer: type[Contender], point: Point, figure: str, bound: float) -> Target:
    return Target(f"{figure}, {point.name}, over {peer.name}'s", (ours, point.name, figure), (peer, point.name, figure),
                  bound, figure == "rate")


TARGETS = [
    against(LeatDurable, AeronDurable, FULL_RETAINED, "rate", 4),
    against(LeatDurable, Kafka, FULL_RETAINED, "rate", 10),
    against(LeatReplicated, AeronMemory, FULL_RETAINED, "rate", 3),
    Target("rate from a follower's host, over the leader's", (LeatDurable, FULL_AT_FOLLOWER.name, "rate"),
           (LeatDurable, FULL.name, "rate"), .9, True),
    *(against(LeatDurable, AeronDurable, point, "p50", .3) for point in (STEADY, STEADY_RETAINED)),
    # A short tail counts only together with a p50 below the peer's.
    *(against(ours, peer, point, figure, bound)
      for ours, peer in ((LeatPaced, AeronDurable), (LeatMemoryPaced, AeronMemory))
      for point in (LIGHT, STEADY) for figure, bound in (("p99", .5), ("p50", 1))),
    against(LeatDurable, Kafka, SINGLE, "p50", .1),
    Target("log MB/s with 1 KiB records, over the disk's with 1 MiB blocks", (LeatDurable, ALONE, "bytes"),
           (LeatDurable, ALONE, "bare bytes"), .75, True),
    Target("rate with 256 logs, over one log's", (LeatDurable, ALONE, "256 logs"), (LeatDurable, ALONE, "one log"),
           .4, True),
]


def is_overloaded(results: Results, system: str, row: str) -> bool:
    """The latency of a system that falls behind a fixed rate only reflects the length of the run."""
    offered = next((point.rate for point in POINTS if point.name == row), 0)
    rates = column(results, system, row, "rate")
    return bool(rates) and statistics.median(rates) < KEEPS_UP * offered


def measured(results: Results, point: Point, system: str) -> list[str]:
    rate, *latencies, cores, left = (spread(column(results, system, point.name, name))
                                     for name in ("rate", "p50", "p99", "p99.9", "max", "cores", "left"))
    if is_overloaded(results, system, point.name):
        latencies = ["overloaded", "", "", ""]
    return [point.name, system, rate, *latencies, cores, left]


def values(results: Results, kind: type[Contender], row: str, figure: str) -> list[float]:
    return [] if is_overloaded(results, kind.name, row) else column(results, kind.name, row, figure)


def judged(results: Results, target: Target) -> list[str]:
    """Empty if a side was not measured."""
    kind, row, figure = target.ours
    ours, theirs = values(results, *target.ours), values(results, *target.yardstick)
    over_udp = values(results, OVER_UDP[kind], row, figure) if kind in OVER_UDP else []
    if not ours or not theirs:
        return []
    return [target.title, kind.name, spread(ours), spread(theirs),
            f"at {'least' if target.is_floor else 'most'} {target.bound:g}",
            *verdict(ours, theirs, target.bound, target.is_floor),
            verdict(over_udp, theirs, target.bound, target.is_floor)[0]]


def report(results: Results) -> str:
    return "\n\n".join([
        markdown(["load, on one real disk", "system", "appends/s", "p50, us", "p99, us", "p99.9, us", "longest, us",
                  "cores used", "MB written afterwards"],
                 [measured(results, point, kind.name) for point in POINTS for kind in KINDS
                  if (kind.name, point.name) in results]),
        markdown(["measurement", "system", "result", "yardstick", "target", "ratio within a round", "met",
                  "ratio over UDP"], filter(None, (judged(results, target) for target in TARGETS)))])
