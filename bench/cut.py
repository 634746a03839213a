#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures how long a backup's cut delays an append. bench/README.md has the method.

  bench/cut.py --logs 1000 --runs 50

Nothing else should run meanwhile."""
import argparse
import ctypes
import json
import os
import select
import signal
import socket
import statistics
import struct
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from backup import ROOT, call, node

SECOND_NS = 10**9
DURABLE = 1


def slowest_append(append: Callable[[], int], is_over: Callable[[], object]) -> float:
    slowest = 0.0
    while not is_over():
        began = time.monotonic()
        if append() != 0:
            sys.exit("cut.py: an append has failed")
        slowest = max(slowest, time.monotonic() - began)
    return slowest


def one_round(append: Callable[[], int], attempt: int) -> tuple[float, float, float, int]:
    """Returns the slowest append during a cut and during as long a time without one, that time, and the rows."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as control:
        control.connect(os.environ["LEAT_SOCKET"])
        began = time.monotonic()
        # The request's layout is in base/include/base/local/control.h.
        control.send(struct.pack("<IHH200xQII272x", 0x4c544354, 4, 21, 1, attempt, SECOND_NS // 200))
        during = slowest_append(append, lambda: select.select([control], [], [], 0)[0])
        took = time.monotonic() - began
        error, rows = struct.unpack_from("<8xi20xQ", control.recv(4096))
    if error != 0:
        sys.exit(f"cut.py: the cut has failed with error {error}")
    time.sleep(0.1)
    end = time.monotonic() + took
    return during, slowest_append(append, lambda: time.monotonic() > end), took, rows


def measure(build: Path, runs: int) -> list[tuple[float, float, float, int]]:
    library, client = ctypes.CDLL(str(build / "client" / "libleat.so")), ctypes.c_void_p()
    result, rounds = ctypes.create_string_buffer(256), []

    def append() -> int:
        return int(library.leat_append(client, 1, b"x" * 100, ctypes.c_size_t(100), DURABLE,
                                       ctypes.c_uint64(10 * SECOND_NS), result))
    if library.leat_attach(None, ctypes.byref(client)) != 0 or append() != 0:
        sys.exit("cut.py: cannot append")
    for attempt in range(1, runs + 1):
        time.sleep(0.1)
        rounds.append(one_round(append, attempt))
    library.leat_detach(client)
    return rounds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--logs", type=int, default=1000, help="idle logs [1000]")
    parser.add_argument("--runs", type=int, default=50, help="cuts [50]")
    parser.add_argument("--build", type=Path, default=ROOT / "build", help="the build directory [build]")
    options = parser.parse_args()
    leat = options.build / "tools" / "leat"
    if options.logs < 1 or options.runs < 2 or not leat.exists():
        parser.error("it needs a build, 1 log and 2 runs at least")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="leat-cut-", dir="/var/tmp") as work, node(leat, Path(work, "c"), 3):
        os.environ["LEAT_SOCKET"] = f"{work}/c/node1.sock"
        call(leat, "topic", "create", "idle", "--partitions", options.logs, "--segment", "1MiB", "--timeout", 300)
        count = len(json.loads(call(leat, "backup", Path(work, "backup"), "--json"))["logs"]) + 1
        during, without, took, rows = zip(*measure(options.build, options.runs))
    print(f"{count} logs on 3 nodes; {rows.count(count)} of {options.runs} first attempts had them all; median, p90")
    for name, values in (("slowest append during a cut", during), ("and without one", without),
                         ("difference", tuple(a - b for a, b in zip(during, without))), ("a whole attempt", took)):
        deciles = statistics.quantiles(values, n=10)
        print(f"{name:<28} {1e3 * deciles[4]:6.2f} {1e3 * deciles[8]:6.2f} ms")


if __name__ == "__main__":
    main()
