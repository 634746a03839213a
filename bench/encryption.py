#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures what encryption costs. Runs logbench with and without --encrypt in turns, so that both see the same
machine, and prints the medians and ranges. The last row has a key rotation on each link every second. It exits with 1
if a target is missed. Nothing else should run meanwhile."""
import argparse
import json
import os
import statistics
import subprocess
import sys
from dataclasses import dataclass
from typing import Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


@dataclass
class Figure:
    name: str
    options: str
    path: tuple[str, ...]
    target: str
    is_met: Callable[[list[float], list[float]], bool]  # of the cleartext and the encrypted runs
    encrypt: str = "--encrypt"


def keeps_rate(clear: list[float], sealed: list[float]) -> bool:
    return statistics.median(sealed) >= 0.9 * statistics.median(clear)


FIGURES = [
    Figure("durable appends/s, 64 B", "--ack durable --size 64 --inflight 1024", ("appends_per_s",), ">= 0.9x",
           keeps_rate),
    Figure("durable appends/s, 1 KiB", "--ack durable --size 1024 --inflight 1024", ("appends_per_s",), ">= 0.9x",
           keeps_rate),
    Figure("replicated p50, us", "--ack replicated --size 64 --inflight 1", ("latency_us", "p50"), "<= +1 us",
           lambda clear, sealed: statistics.median(sealed) <= statistics.median(clear) + 1),
    # With one append in flight, the longest latency is the longest gap.
    Figure("longest gap with rotations, us", "--ack replicated --size 64 --inflight 1", ("latency_us", "max"),
           "in cleartext's range", lambda clear, sealed: statistics.median(sealed) <= max(clear), "--rekey 1s"),
]


def measure(command: list[str], path: tuple[str, ...]) -> float:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"encryption.py: {' '.join(command)}: exit status {done.returncode}: {done.stderr.strip()[-500:]}")
    value = json.loads(done.stdout.splitlines()[-1])
    for key in path:
        value = value[key]
    return float(value)


def describe(values: list[float]) -> str:
    digits = 0 if min(values) >= 1000 else 1
    return f"{statistics.median(values):,.{digits}f} ({min(values):,.{digits}f} to {max(values):,.{digits}f})"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other options go to logbench, such as --net udp.")
    parser.add_argument("--build", default=os.path.join(ROOT, "build"), help="the build directory [build]")
    parser.add_argument("--rounds", type=int, default=5, help="pairs of runs for each figure [5]")
    parser.add_argument("--seconds", type=int, default=4, help="of each run [4]")
    arguments, more = parser.parse_known_args()
    logbench = os.path.join(arguments.build, "bench", "logbench")
    if arguments.rounds < 1 or arguments.seconds < 2:
        parser.error("--rounds must be at least 1, and --seconds at least 2 to include a rotation")
    if not os.path.exists(logbench):
        parser.error(f"{logbench} does not exist: build it, or give --build")
    all_met = True
    print("| figure | cleartext | encrypted | ratio | target |\n|---|---|---|---|---|")
    for figure in FIGURES:
        command = [logbench, "append", "--local", "3", "--json", "--quiet", "--no-limits",
                   "--seconds", str(arguments.seconds), *figure.options.split(), *more]
        clear: list[float] = []
        sealed: list[float] = []
        for number in range(arguments.rounds):
            for values, options in [(clear, ""), (sealed, figure.encrypt)][::1 if number % 2 == 0 else -1]:
                values.append(measure(command + options.split(), figure.path))
        is_met = figure.is_met(clear, sealed)
        all_met &= is_met
        print(f"| {figure.name} | {describe(clear)} | {describe(sealed)} | "
              f"{statistics.median(sealed) / statistics.median(clear):.2f} | "
              f"{figure.target}: {'met' if is_met else 'missed'} |", flush=True)
    return 0 if all_met else 1


if __name__ == "__main__":
    sys.exit(main())
