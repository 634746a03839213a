#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The bytes that a worker copies for each append on a modelled card. Usage: test_rack.py BUILD"""
import sys
import tempfile
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("bench", "tests")]
import tap  # noqa: E402
from rack import CLUSTER, call  # noqa: E402

BUILD = Path(sys.argv[1])
OVERHEAD = 1.2  # for the headers of frames and datagrams
# Copies of a record on the leader and on a follower. The cipher's own pass over the bytes is not counted.
# The last datagram of a pass is not full, and is copied twice for each follower if it is encrypted.
BUDGETS = {"cleartext": (1, 1), "encrypted": (1.4, 1)}
SIZES = 64, 288
FAULTS = {}
# Records that span several datagrams, from a follower's host. af_xdp and a removed VLAN tag misalign a datagram.
LARGE_BYTES, LARGE_OVERHEAD, SHIFTS = 60000, 1.1, (0, 2, 4)


def report(name, said, size, limits):
    copies = [float(line.split()[2]) / size for line in said.splitlines()]
    holds = len(copies) == 2 and all(1 <= got <= most for got, most in zip(copies, limits))
    FAULTS[name] = not holds and f"copies: {copies}"


def main():
    with tempfile.TemporaryDirectory() as folder:
        for words in ("init", "--cluster", CLUSTER), ("issue", 1, 2, 3):
            call(BUILD / "tools/leat", "cert", *words, "--dir", folder)
        for links, budget in BUDGETS.items():
            keys = [folder] * (links == "encrypted")
            for size in SIZES:
                report(f"{links} records of {size} bytes", call(BUILD / "bench/micro_rack", size, *keys), size,
                       [OVERHEAD * most for most in budget])
            for shift in SHIFTS:
                report(f"large {links} records, received {shift} bytes behind an aligned address",
                       call(BUILD / "bench/micro_rack", "received", shift, *keys), LARGE_BYTES,
                       [LARGE_OVERHEAD * most for most in budget])


main()
sys.exit(tap.report(FAULTS))
