# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set replay: leat-kafka against Kafka with its defaults, under kafka_client.py. Needs root."""
import argparse
import contextlib
import functools
import itertools
import os
import time
from collections.abc import Generator, Iterator

import jvm
import pairs
from kafka_client import FETCH_BYTES, IN_FLIGHT, RECORDS, Link, events
from loads import RETENTION_BYTES
from ram_clusters import LeatOnRam, OnRam, running
from ramdisk import ram_disks
from systems import Failed, free_ports, listens
from workload import Figures

DISK_BYTES, NODES_BYTES = 1 << 30, 5 << 30
WARM_S = .1
FETCHED_BATCHES = 2000
SETTINGS = {"retention.bytes": RETENTION_BYTES, "segment.bytes": 32 << 20, "file.delete.delay.ms": 0}
ROWS = {"produce-plain": "JSON records of 100 B in batches of 1,000; one partition, acks=all",
        "produce-zstd": "the same with zstd",
        "fetch-zstd": "one consumer reads 2 million such records again and again"}
TARGETS = {("produce-plain", "rate"): 2.0, ("produce-zstd", "rate"): 2.0, ("fetch-zstd", "rate"): 1.0}

Steps = Generator[int, None, None]  # each yields its number of records


def produce(link: Link, codec: str, count: int) -> Steps:
    requests = itertools.cycle([link.producing(events(codec, seed, count)) for seed in range(12)])
    for _ in range(IN_FLIGHT - 1):
        link.socket.sendall(next(requests))
    with contextlib.suppress(GeneratorExit):
        for request in requests:
            link.socket.sendall(request)
            link.acknowledge(count)
            yield count
    for _ in range(IN_FLIGHT - 1):
        link.acknowledge(count)


def fetch(link: Link, max_bytes: int) -> Steps:
    offset = 0
    while True:
        yield (count := link.fetch(offset, max_bytes))
        offset = (offset + count) % link.end


def timed(steps: Steps, warm: float, seconds: float) -> Figures:
    with contextlib.closing(steps):
        for span in warm, seconds:
            began, began_cpu, count = time.monotonic(), time.process_time(), 0
            while (spent := time.monotonic() - began) <= span or count == 0:
                count += next(steps)
        return {"rate": count / spent, "client_cores": (time.process_time() - began_cpu) / spent}


class Broker(OnRam):
    ports: list[int]
    links: dict[str, Link]

    @contextlib.contextmanager
    def awake(self) -> Iterator[None]:
        yield

    def check_stored(self) -> None:
        """The links have checked each offset."""

    def link_to_leader(self, topic: str) -> Link | None:
        with contextlib.suppress(ConnectionError):  # it exists, or the brokers have not registered yet
            Link(self.ports[0], topic).create(SETTINGS)
        for port in self.ports:
            with contextlib.suppress(ConnectionError):
                link = Link(port, topic)
                link.socket.sendall(link.producing(events("zstd", 0)))
                link.acknowledge(RECORDS)
                return link
        return None

    def steps(self, row: str, is_small: bool = False) -> Steps:
        if row.startswith("fetch"):
            return fetch(self.links["read"], 1 if is_small else FETCH_BYTES)
        return produce(self.links["written"], row.removeprefix("produce-"), 10 if is_small else RECORDS)

    def prepare(self, warm_s: float) -> None:
        """Half of the warming has small requests, because the JIT counts calls."""
        self.links = {topic: self.wait(functools.partial(self.link_to_leader, topic), f"a leader of {topic}")
                      for topic in ("written", "read")}
        with contextlib.closing(produce(self.links["read"], "zstd", RECORDS)) as steps:
            sum(itertools.islice(steps, FETCHED_BATCHES))
        until_s = time.monotonic() + warm_s
        while time.monotonic() < until_s:
            for is_small, row in itertools.product((True, False), ROWS):
                timed(self.steps(row, is_small), 0, .5)

    def measure_row(self, row: str) -> Figures:
        warm, seconds = self.options.warm, self.options.seconds
        return pairs.watched(lambda: timed(self.steps(row), warm, seconds), warm, seconds)


class LeatBroker(Broker, LeatOnRam):
    name = "leat-kafka"

    def start(self) -> None:
        super().start()
        self.ports = free_ports(3)
        for number, port in enumerate(self.ports, 1):
            self.spawn(3 + number, *self.launcher, os.path.join(self.build, "apps", "kafka", "leat-kafka"),
                       "--socket", self.socket(number), "--listen", f"127.0.0.1:{port}")
        self.wait(lambda: all(map(listens, self.ports)), "the gateways")

    def retain(self) -> None:
        self.wait(self.leader, "a leader")


class KafkaBroker(Broker, jvm.Kafka):
    name, durability = "kafka-default", "in the page cache of all three in-sync replicas (acks=all)"

    def configure(self, number: int, ports: list[int]) -> str:
        with open(path := super().configure(number, ports), "a", encoding="utf-8") as file:
            file.write("num.network.threads=3\nnum.io.threads=8\n")  # its defaults
        return path

    def start(self) -> None:
        self.ports = [int(address.split(":")[1]) for address in self.start_brokers().split(",")]


KINDS = [LeatBroker, KafkaBroker]


def measure(options: argparse.Namespace) -> Iterator[pairs.Row]:
    try:
        with (ram_disks(options.directory, 6, DISK_BYTES, NODES_BYTES) as (tmpfs, disks),
              running(KafkaBroker(options, tmpfs, disks[3:])) as kafka,
              running(LeatBroker(options, tmpfs, disks[:3])) as leat):
            leat.prepare(options.seconds)
            kafka.prepare(jvm.Kafka.single_warming * options.jvm_warm)
            for row in options.rows:
                windows = pairs.alternate({"Leat": functools.partial(leat.measure_row, row),
                                           "Kafka": functools.partial(kafka.measure_row, row)}, options.pairs)
                yield pairs.row_of(row, windows, ("rate", "cpu"))
    except ConnectionError as error:
        raise Failed(str(error)) from None
