#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a durable append costs one worker, now and in release 0.2.0, with a modelled disk and network.

The figures are a bound, not a measurement of a rack. They leave out the card's driver, io_uring, and the cache misses
of a client on another core. The model is linked only into bench/micro_rack.
"""
import argparse
import itertools
import shutil
import statistics
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
RELEASE = "5ebc2217"
CLUSTER = "6f1f7c5e-6f0a-4a55-9a0b-1d2c3b4a5968"  # as in micro_node.c
# What the model names, and what the release has instead.
RENAMED = {'"storage/disk.h"': '"../../storage/disk.h"', "peers.all[0].wire_version": "peers.count",
           "_max(const struct leat_port *port, unsigned peer)\n{\n    (void)peer;":
           "_max(const struct leat_port *port)\n{",
           '#include "micro.h"\n\n#ifdef MICRO_RACK\n#define DATAGRAM':
           '#include "micro.h"\n#define LEAT_PORT_WHY_BYTES 1\n#define LEAT_PORT_REFERENCE_BYTES_MIN 1\n'
           '#pragma GCC diagnostic ignored "-Wmissing-prototypes"\n#ifdef MICRO_RACK\n#define DATAGRAM'}


def call(*words: object) -> str:
    return subprocess.run(list(map(str, words)), check=True, stdout=subprocess.PIPE, text=True).stdout


def built(source: Path, *targets: str) -> Path:
    build = source / "build-test/plain"
    if not (build / "build.ninja").exists():
        call("meson", "setup", build, source, "-Dtests=true", "-Doptimization=2", "-Ddebug=false")
    call("ninja", "-C", build, "bench/micro_rack", *targets)
    return build


def release_with_model() -> Path:
    source = ROOT / "build-test/plain" / f"rack-{RELEASE}"
    if not source.exists():
        call("git", "-C", ROOT, "archive", "--output", f"{source}.tar", RELEASE)
        shutil.unpack_archive(f"{source}.tar", source)
        rules = (ROOT / "bench/meson.build").read_text().partition("micro_model =")[2].partition("executable('cipher'")
        with (source / "bench/meson.build").open("a") as file:
            file.write("micro_model =" + rules[0].replace("'micro_ops'", "'unused'"))
    for path in (ROOT / "bench/microbench").iterdir():
        text = path.read_text()
        for present, released in RENAMED.items():
            text = text.replace(present, released)
        (source / "bench/microbench" / path.name).write_text(text)
    return source


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, choices=range(1, 100), metavar="N")
    rounds = parser.parse_args().rounds
    builds = built(ROOT, "tools/leat"), built(release_with_model())
    print("| bytes | links | role | ns | relative to 0.2.0 | bytes copied |\n" + "|---" * 6 + "|")
    with tempfile.TemporaryDirectory() as certificates:
        for words in ("init", "--cluster", CLUSTER), *(("issue", node) for node in "123"):
            call(builds[0] / "tools/leat", "cert", *words, "--dir", certificates)
        for size, is_encrypted in itertools.product((64, 288), (False, True)):
            runs = [[call(build / "bench/micro_rack", size, *[certificates] * is_encrypted).split() for build in builds]
                    for _ in range(rounds)]
            for role, at in ("leader", 1), ("follower", 4):
                ratios = sorted(float(new[at]) / float(old[at]) for new, old in runs)
                print(f"| {size} | {'encrypted' if is_encrypted else 'cleartext'} | {role} | "
                      f"{statistics.median(float(new[at]) for new, _ in runs):.0f} | {statistics.median(ratios):.2f} "
                      f"({ratios[0]:.2f} to {ratios[-1]:.2f}) | {float(runs[0][0][at + 1]):.0f} |", flush=True)


if __name__ == "__main__":
    main()
