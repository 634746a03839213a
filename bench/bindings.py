#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares the bindings with the C client on one cluster of three nodes on this machine.

Each round runs every language once, in a rotating order: durable appends of 64 bytes with 4,096 in flight, a read
of those records, and single replicated appends. It prints the medians of the rounds, and of each round's ratio to C.
C makes one call for each record. Each binding uses its fastest public calls: Pipeline and batch in Rust,
Appender.queue and Reader.poll in Java, StartAll and ReuseMemory in Go, and submit_many and Batch.joined in Python.
It uses the build in $LEAT_BUILD, which needs the target bench/bindings_c.
"""
import argparse
import importlib
import statistics
import sys
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/bindings"))
binding: Any = importlib.import_module("binding")

VALUE_BYTES, WINDOW, SINGLES = 64, 4096, 2000
WARM_ROUNDS, WARM_SINGLES = 3, 50_000  # for the compiler of the Java runtime


class Round(NamedTuple):
    appends_per_s: float
    reads_per_s: float
    latency_us: float


def measure(driver: Any, start: int, count: int) -> Round:
    append_ns = driver.number("bench-append", "bench", count, VALUE_BYTES, WINDOW)
    read_ns, read_bytes = map(int, driver("bench-read", "bench", start, count))
    binding.same(read_bytes, count * VALUE_BYTES, "the bytes that were read")
    return Round(count * 1e9 / append_ns, count * 1e9 / read_ns, driver.number("bench-latency", "bench", SINGLES) / 1e3)


def report(rounds: dict[str, list[Round]]) -> None:
    print("| language | appends/s | to C | reads/s | to C | median latency | over C |\n|---|---|---|---|---|---|---|")
    for language, own in rounds.items():
        appends, reads, latency = (statistics.median(column) for column in zip(*own))
        pairs = list(zip(own, rounds["c"]))
        append_ratio, read_ratio = (statistics.median(mine[i] / c[i] for mine, c in pairs) for i in (0, 1))
        added = statistics.median(mine.latency_us - c.latency_us for mine, c in pairs)
        print(f"| {language} | {appends:,.0f} | {append_ratio:.2f} | {reads:,.0f} | {read_ratio:.2f} | "
              f"{latency:.1f} us | {added:+.1f} us |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("languages", nargs="*", metavar="LANGUAGE", help=f"default: {' '.join(binding.LANGUAGES)}")
    parser.add_argument("--rounds", type=int, default=9, help="after three that warm up (default 9)")
    parser.add_argument("--records", type=int, default=500_000, help="in each round, up to a million (default 500,000)")
    parser.add_argument("--idle", default="block", choices=("block", "yield", "spin"), help="the nodes' worker.idle")
    given = parser.parse_args()
    if given.rounds < 1 or not 1 <= given.records <= 1_000_000 or set(given.languages) - set(binding.LANGUAGES):
        parser.error("a language is unknown, or a number is out of range")
    programs = {"c": Path(binding.BUILD, "bench/bindings_c"),
                **{name: binding.built(name) / "driver" for name in given.languages or binding.LANGUAGES}}
    with binding.running_cluster(idle=given.idle, **binding.CALM) as cluster:
        log = binding.library().must_create(cluster.nodes[0], "bench", arena_bytes=128 << 20, accepts_replicated=1,
                                            retention_bytes=256 << 20)
        leader = binding.wait_for(lambda: next((node for node in cluster.nodes if node.now(log)["role"] == "leader"),
                                               None), "a leader")
        drivers = [(name, binding.Driver(cluster, program, leader)) for name, program in programs.items()]
        rounds: dict[str, list[Round]] = {name: [] for name in programs}
        for _, driver in drivers:
            driver("bench-latency", "bench", WARM_SINGLES)
        start = WARM_SINGLES * len(drivers)
        for turn in range(WARM_ROUNDS + given.rounds):
            for name, driver in drivers[turn % len(drivers):] + drivers[:turn % len(drivers)]:
                rounds[name].append(measure(driver, start, given.records))
                start += given.records + SINGLES
    report({name: own[WARM_ROUNDS:] for name, own in rounds.items()})


if __name__ == "__main__":
    main()
