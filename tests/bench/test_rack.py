#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The bytes that a worker copies for each append on a modelled card. Usage: test_rack.py BUILD"""
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench"))
from rack import CLUSTER, call  # noqa: E402

BUILD = Path(sys.argv[1])
OVERHEAD = 1.2  # for the headers of frames and datagrams
# Copies of a record on the leader and on a follower. The cipher's own pass over the bytes is not counted.
# The last datagram of a pass is not full, and is copied twice for each follower if it is encrypted.
BUDGETS = {"cleartext": (1, 1), "encrypted": (1.4, 1)}
SIZES = 64, 288


def main():
    print(f"1..{len(BUDGETS) * len(SIZES)}")
    with tempfile.TemporaryDirectory() as folder:
        for words in ("init", "--cluster", CLUSTER), ("issue", 1, 2, 3):
            call(BUILD / "tools/leat", "cert", *words, "--dir", folder)
        for links, budget in BUDGETS.items():
            for size in SIZES:
                said = call(BUILD / "bench/micro_rack", size, *[folder] * (links == "encrypted"))
                copies = [float(line.split()[2]) / size for line in said.splitlines()]
                holds = len(copies) == 2 and all(1 <= got <= OVERHEAD * most for got, most in zip(copies, budget))
                print(f"{'ok' if holds else 'not ok'} - {links} records of {size} bytes\n# copies: {copies}")


main()
