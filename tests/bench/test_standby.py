#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/compare/standby.py with small loads, and its link (TAP). Usage: test_standby.py BUILD"""
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS), str(TESTS / "system")]
import tap  # noqa: E402
from ports import free_port  # noqa: E402

SMALL = ("--rate 1000 --clients 2 --pause 200ms --loss-seconds 1 --logs 3 --log-kib 1 --runs 1 --pairs 1 --seconds 1 "
         "--warm 0.5 --retain-mib 32")


def measure(folder: str, *words: str) -> str:
    out = subprocess.run([TESTS.parent / "bench/compare/standby.py", "--build", sys.argv[1], "--directory", folder,
                          *SMALL.split(), *words], stdout=subprocess.PIPE, text=True, check=True).stdout
    assert not os.listdir(folder)
    return out


def cells(out: str, row: str) -> list[float]:
    """The first number in each cell behind the row's name."""
    line, = (line for line in out.splitlines() if f"| {row} |" in line)
    return [float(cell.replace(",", "")) for cell in re.findall(r"\| ([\d.,]+)", line.partition(row)[2])]


def the_link_delays_and_limits(_: str) -> None:
    near, data = free_port(), os.urandom(20000)
    with socket.create_server(("127.0.0.1", 0)) as server, subprocess.Popen(
            [sys.executable, TESTS / "system/standby/long_link.py", "--round-trip-ms", "200", "--rate", "100000",
             "--ports", str(near), str(server.getsockname()[1])], stdout=subprocess.PIPE) as link:
        try:
            link.stdout.readline()
            with socket.create_connection(("127.0.0.1", near)) as caller, server.accept()[0] as far:
                began = time.monotonic()
                caller.sendall(data)
                assert far.recv(len(data), socket.MSG_WAITALL) == data
                far.close()
                assert caller.recv(1) == b"" and time.monotonic() - began >= 0.4
        finally:
            link.kill()


def a_kill_and_a_promotion_have_figures(folder: str) -> None:
    out = measure(folder, "--parts", "loss", "promotion")
    assert cells(out, "at the worst moment")[0] >= cells(out, "at the median moment")[0] >= 0.04, out
    assert cells(out, "**in all**")[0] > cells(out, "leat standby promote")[0] >= 1.5, out


def only_one_side_has_a_follower(folder: str) -> None:
    if os.geteuid() != 0:
        raise tap.Skip("needs root")
    out = measure(folder, "--parts", "cost", "--rows", "steady", "--seconds", "2")
    (_, _, follower, *_), (nodes, _, no_follower, _, _, no_bytes, *_) = (cells(out, f"steady | {side}")
                                                                         for side in ("a standby", "none"))
    assert nodes > 0 and follower > 0 and no_follower == no_bytes == 0, out


if __name__ == "__main__":
    sys.exit(tap.run_tests([the_link_delays_and_limits, a_kill_and_a_promotion_have_figures,
                            only_one_side_has_a_follower], lambda: tempfile.TemporaryDirectory(dir="/var/tmp")))
