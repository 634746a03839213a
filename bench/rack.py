#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a durable append costs one worker, in cleartext and encrypted, with a modelled disk and network.

The figures are a bound, not a measurement of a rack. They leave out the card's driver, io_uring, and the cache misses
of a client on another core. The model is linked only into bench/micro_rack.
"""
import argparse
import statistics
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
CLUSTER = "6f1f7c5e-6f0a-4a55-9a0b-1d2c3b4a5968"  # as in micro_node.c


def call(*words: object) -> str:
    return subprocess.run(list(map(str, words)), check=True, stdout=subprocess.PIPE, text=True).stdout


def built() -> Path:
    build = ROOT / "build-test/plain"
    if not (build / "build.ninja").exists():
        call("meson", "setup", build, ROOT, "-Dtests=true", "-Doptimization=2", "-Ddebug=false")
    call("ninja", "-C", build, "bench/micro_rack", "tools/leat")
    return build


def report(size: int, links: str, runs: list[list[str]], cleartext: list[list[str]]) -> None:
    for role, at in ("leader", 1), ("follower", 4):
        ratios = sorted(float(run[at]) / float(base[at]) for run, base in zip(runs, cleartext))
        ratio = "1" if runs is cleartext else f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})"
        print(f"| {size} | {links} | {role} | {statistics.median(float(run[at]) for run in runs):.0f} | {ratio} | "
              f"{float(runs[0][at + 1]):.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, choices=range(1, 100), metavar="N")
    rounds = parser.parse_args().rounds
    build = built()
    print("| bytes | links | role | ns | relative to cleartext | bytes copied |\n" + "|---" * 6 + "|")
    with tempfile.TemporaryDirectory() as certificates:
        for words in ("init", "--cluster", CLUSTER), *(("issue", node) for node in "123"):
            call(build / "tools/leat", "cert", *words, "--dir", certificates)
        for size in 64, 288:
            cleartext, encrypted = [], []
            for _ in range(rounds):
                cleartext.append(call(build / "bench/micro_rack", size).split())
                encrypted.append(call(build / "bench/micro_rack", size, certificates).split())
            report(size, "cleartext", cleartext, cleartext)
            report(size, "encrypted", encrypted, cleartext)


if __name__ == "__main__":
    main()
