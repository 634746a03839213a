#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures durable appends of 288 B through logbench's switch, with and without loss and delay.
The cases take turns, and the table has their medians."""
import argparse
import json
import statistics
import subprocess

STREAM = "--follower --in-flight 4096"
PACED = "--profile rack --rate 20000"
CASES = [f"{STREAM} --loss 0", f"{STREAM} --loss 1", f"{PACED} --delay 0", f"{PACED} --delay 500us"]


def measure(command: list[str]) -> tuple[float, float, float]:
    seen = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
    return seen["appends_per_s"], seen["latency_us"]["p50"], seen["latency_us"]["p99"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Further options go to logbench, such as --net udp.")
    parser.add_argument("logbench")
    parser.add_argument("--runs", type=int, default=3)
    given, more = parser.parse_known_args()
    command = [given.logbench, *"append --local 3 --size 288 --seconds 2 --no-limits --json --quiet".split(), *more]
    runs = [[measure(command + case.split()) for case in CASES] for _ in range(given.runs)]
    for case, results in zip(CASES, zip(*runs)):
        rate, p50, p99 = map(statistics.median, zip(*results))
        print(f"{case:44} {rate:9,.0f}/s  p50 {p50:7,.0f} us  p99 {p99:7,.0f} us")


if __name__ == "__main__":
    main()
