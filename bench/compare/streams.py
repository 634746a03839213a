# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set streams: Leat beside Aeron Cluster and Kafka, at full load and at fixed rates."""
import json
import os
import statistics
from collections.abc import Iterable
from typing import Any

from jvm import ONE_CORE, POINTS, AeronDurable, AeronMemory, AeronOneCore, Kafka, Point, figures_of
from systems import Failed
from workload import Contender, Figures, Results, call, column, markdown, settle, spread, verdict

FULL, SINGLE, _, STEADY, _ = (point.name for point in POINTS)
ALONE = "against the machine"
KEEPS_UP = 0.95  # of the offered rate


class Leat(Contender):
    ack = "durable"
    more: tuple[str, ...] = ()
    launcher: tuple[str, ...] = ()
    level = "durable"
    durability = "a majority has written it with O_DIRECT and flushed it"

    def logbench(self, *words: object) -> list[Any]:
        """The objects that it prints: one, or one for each row of a sweep."""
        settle()
        out = call(*self.launcher, os.path.join(self.build, "bench", "logbench"), *words, "--directory", self.folder,
                   "--json", "--quiet", "--no-pin")
        seen = [json.loads(line) for line in out.splitlines()]
        if any(one["errors"] for one in seen):
            raise Failed(f"{self.name}: appends failed in logbench {words[0]}")
        return seen

    def rows(self) -> Iterable[tuple[str, Figures]]:
        for point in POINTS:
            seen = self.logbench("append", "--local", 3, "--ack", self.ack, "--size", point.size,
                                 "--inflight", point.inflight, *(("--rate", point.rate) if point.rate else ()),
                                 "--warm", self.options.warm, "--seconds", self.options.seconds, "--no-limits",
                                 *self.more)[0]
            latency = seen["latency_us"]
            yield point.name, figures_of({**seen, "p50_us": latency["p50"], "p99_us": latency["p99"],
                                          "p999_us": latency["p999"], "servers_cpu_s": seen["cpu_seconds"],
                                          "client_cpu_s": seen["client_cpu_seconds"]})


class LeatDurable(Leat):
    name = "leat-durable"

    def rows(self) -> Iterable[tuple[str, Figures]]:
        yield from super().rows()
        one = self.logbench("append", "--local", 3, "--ack", "durable", "--size", 64, "--inflight", 1,
                            "--seconds", self.options.seconds)[0]
        large = self.logbench("sustain", "--size", 1024, "--inflight", 4096, "--seconds", 8)[0]
        if large["log_bytes"] < 3 * large["prepared_bytes_max"] or not large["timeline"]["trims"]:
            raise Failed(f"{self.name}: the log did not outgrow its prepared segments, or was not trimmed")
        few, many = self.logbench("sweep", "--logs", "1,256", "--ack", "durable", "--size", 64, "--clients", 1,
                                  "--inflight", 4096, "--seconds", self.options.seconds, "--no-limits")
        yield ALONE, {"p50": one["latency_us"]["p50"], "bare p50": one["limits"]["disk_write_majority_us_p50"],
                      "bytes": large["log_bytes_s_all_nodes"] / 1e6,
                      "bare bytes": large["limits"]["disk_write_shared_large_bytes_s"] / 1e6,
                      "256 logs": many["appends_per_s"], "one log": few["appends_per_s"]}


class LeatUdp(Leat):
    name, more = "leat-udp", ("--net", "udp")
    durability = "as leat-durable, over UDP on loopback like Aeron"


class LeatEncrypted(Leat):
    name, more = "leat-encrypted", ("--encrypt",)
    durability = "as leat-durable, with encrypted links"


class LeatOneCore(Leat):
    name, launcher = "leat-one-core", ONE_CORE
    durability = "as leat-durable, with the nodes and the client on one core, which stays under a host's CPU quota"


class LeatReplicated(Leat):
    name, level, ack = "leat-replicated", "memory", "replicated"
    durability = "a majority has verified it in shared memory, which outlives the processes"


class LeatMemoryUdp(LeatReplicated):
    name, more = "leat-memory-udp", LeatUdp.more
    durability = "as leat-replicated, over UDP on loopback like Aeron"


class LeatMemoryOneCore(LeatReplicated):
    name, launcher = "leat-memory-one-core", ONE_CORE
    durability = "as leat-replicated, with the nodes and the client on one core"


KINDS: list[type[Contender]] = [LeatDurable, LeatUdp, LeatEncrypted, AeronDurable, Kafka, LeatOneCore, AeronOneCore,
                                LeatReplicated, LeatMemoryUdp, LeatMemoryOneCore, AeronMemory]
OVER_UDP = {LeatDurable: LeatUdp, LeatReplicated: LeatMemoryUdp}

# The row's title; system, row and figure of the numerator; the same of the denominator; the bound; is it a floor?
TARGETS = [
    ("durable rate, over Aeron's", (LeatDurable, FULL, "rate"), (AeronDurable, FULL, "rate"), 4, True),
    ("rate in memory, over Aeron's", (LeatReplicated, FULL, "rate"), (AeronMemory, FULL, "rate"), 3, True),
    ("durable p50 at 100,000/s, over Aeron's", (LeatDurable, STEADY, "p50"), (AeronDurable, STEADY, "p50"), .25, False),
    ("durable p99 at 100,000/s, over Aeron's", (LeatDurable, STEADY, "p99"), (AeronDurable, STEADY, "p99"), .5, False),
    ("p99 in memory at 100,000/s, over Aeron's", (LeatReplicated, STEADY, "p99"), (AeronMemory, STEADY, "p99"),
     .5, False),
    ("durable rate, over Kafka's", (LeatDurable, FULL, "rate"), (Kafka, FULL, "rate"), 10, True),
    ("durable p50 with 1 in flight, over Kafka's", (LeatDurable, SINGLE, "p50"), (Kafka, SINGLE, "p50"), .1, False),
    ("the same, over bare writes until two of three are durable", (LeatDurable, ALONE, "p50"),
     (LeatDurable, ALONE, "bare p50"), 1.1, False),
    ("log MB/s with 1 KiB records, over the disk's with 1 MiB blocks", (LeatDurable, ALONE, "bytes"),
     (LeatDurable, ALONE, "bare bytes"), .75, True),
    ("rate with 256 logs, over one log's", (LeatDurable, ALONE, "256 logs"), (LeatDurable, ALONE, "one log"), .8, True),
]


def is_overloaded(results: Results, system: str, row: str) -> bool:
    """The latency of a system that falls behind a fixed rate only reflects the length of the run."""
    offered = next((point.rate for point in POINTS if point.name == row), 0)
    rates = column(results, system, row, "rate")
    return bool(rates) and statistics.median(rates) < KEEPS_UP * offered


def measured(results: Results, point: Point, system: str) -> list[str]:
    rate, p50, p99, p999, cores = (spread(column(results, system, point.name, name))
                                   for name in ("rate", "p50", "p99", "p99.9", "cores"))
    latencies = ["overloaded", "", ""] if is_overloaded(results, system, point.name) else [p50, p99, p999]
    return [point.name, system, rate, *latencies, cores]


def values(results: Results, kind: type[Contender], row: str, figure: str) -> list[float]:
    return [] if is_overloaded(results, kind.name, row) else column(results, kind.name, row, figure)


def report(results: Results) -> str:
    judged = []
    for title, (kind, row, figure), other, bound, is_floor in TARGETS:
        ours, theirs = values(results, kind, row, figure), values(results, *other)
        over_udp = verdict(values(results, OVER_UDP[kind], row, figure), theirs, bound, is_floor)[0]
        if ours and theirs:
            judged.append([title, spread(ours), spread(theirs), f"at {'least' if is_floor else 'most'} {bound:g}",
                           *verdict(ours, theirs, bound, is_floor), over_udp])
    return "\n\n".join([
        markdown(["load", "system", "appends/s", "p50, us", "p99, us", "p99.9, us", "cores used"],
                 [measured(results, point, kind.name) for point in POINTS for kind in KINDS
                  if (kind.name, point.name) in results]),
        markdown(["measurement", "Leat over memif", "yardstick", "target", "ratio within a round", "met",
                  "ratio over UDP"], judged)])
