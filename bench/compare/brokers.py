# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set brokers: leat-kafka beside Kafka, under Kafka's own tools (jvm/KafkaTools.java)."""
import json
import time
from collections.abc import Iterable
from pathlib import Path

import jvm
from services import Gateway
from workload import Contender, Figures, Results, call, column, markdown, spread, verdict

SIZES, HOST = ("100 B", "1024 B"), "one host"
WARMING = jvm.Kafka.single_warming  # the client's JVM needs it as much as a broker does


def tool_rows(system: Contender, addresses: str, flush_messages: int) -> Iterable[tuple[str, Figures]]:
    said = call(*jvm.JAVA, "-cp", jvm.prepare(system.build), "org.apache.kafka.tools.KafkaTools", addresses,
                flush_messages, WARMING * system.options.jvm_warm, system.options.seconds, system.folder)
    for figures in (json.loads(line) for line in said.splitlines() if line.startswith("{")):
        yield f"{figures.pop('size')} B", figures


def mib_of_one_host(pids: Iterable[int]) -> float:
    """Proportional set size, so that the arenas count once."""
    return sum(int(Path(f"/proc/{pid}/smaps_rollup").read_text(encoding="ascii").split("Pss:")[1].split()[0])
               for pid in pids) / 1024 / 3


class Flushing(jvm.Kafka):
    name, flush_messages = "kafka-flush", 1

    def rows(self) -> Iterable[tuple[str, Figures]]:
        yield from tool_rows(self, self.start_brokers(), self.flush_messages)
        yield HOST, {"MiB": mib_of_one_host(node.pid for node in self.nodes)}


class Default(Flushing):
    name, flush_messages = "kafka-default", (1 << 63) - 1
    durability = "in the page cache of all three in-sync replicas (acks=all)"


class LeatKafka(Gateway):
    name, kind = "leat-kafka", "kafka"

    def rows(self) -> Iterable[tuple[str, Figures]]:
        began = time.monotonic()
        self.leat("cluster", "up", "--dir", self.place(1), "--no-start")
        for path in Path(self.place(1)).glob("node*.yaml"):  # as in the set streams
            path.write_text(path.read_text(encoding="utf-8") + "worker: {idle: block}\n", encoding="utf-8")
        nodes = self.start()
        seconds = time.monotonic() - began
        yield from tool_rows(self, ",".join(node["kafka"] for node in nodes), 1)
        pids = (int(path.read_text(encoding="ascii")) for path in Path(self.place(1)).glob("node*.pid"))
        yield HOST, {"MiB": mib_of_one_host(pids), "start": seconds}


KINDS: list[type[Contender]] = [LeatKafka, Flushing, Default]
# The row, its figure and unit, and the bounds of Leat's figure over that of each peer.
TARGETS = [*((size, *target) for size in SIZES for target in (
    ("rate", "records/s", (2.0, 1.0)), ("p50", "p50 in us", (0.25, 1.0)), ("p99", "p99 in us", (0.5, 1.0)))),
    (HOST, "MiB", "memory in MiB", (1 / 3, 1 / 3))]


def report(results: Results) -> str:
    rows = []
    for row, figure, unit, bounds in TARGETS:
        ours = column(results, LeatKafka.name, row, figure)
        rows.append([f"{row}, {unit}", spread(ours)])
        for peer, bound in zip((Flushing, Default), bounds):
            theirs = column(results, peer.name, row, figure)
            rows[-1] += [spread(theirs), *verdict(ours, theirs, bound, figure == "rate")]
    return (markdown(["measurement", "Leat", Flushing.name, "ratio", "met", Default.name, "ratio", "met"], rows) +
            f"\n\nSeconds until a new Leat cluster serves: {spread(column(results, LeatKafka.name, HOST, 'start'))}")
