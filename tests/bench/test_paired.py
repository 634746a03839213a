#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set paired with real clusters, and what it leaves behind (TAP). Usage: test_paired.py BUILD"""
import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

COMPARE = Path(__file__).resolve().parents[2] / "bench/compare"
sys.path[:0] = [str(Path(__file__).resolve().parents[1]), str(COMPARE)]
import echo  # noqa: E402
import paired  # noqa: E402
import ramdisk  # noqa: E402
import sessions  # noqa: E402
import tap  # noqa: E402

PAIRED_BYTES, ECHO_BYTES, SESSIONS_BYTES = (6 * part.DISK_BYTES + part.NODES_BYTES for part in (paired, echo, sessions))
ECHO_OBSTACLE = ramdisk.obstacle(ECHO_BYTES)  # before any run, because the kernel frees a run's disks after its end
SESSIONS_OBSTACLE = ramdisk.obstacle(SESSIONS_BYTES)


def command(folder: str, *words: str) -> list[str]:
    return [str(COMPARE / "compare.py"), "--build", os.path.abspath(sys.argv[1]), "--set", "paired", "--jvm-warm", "1",
            "--directory", folder, *words]


def users_of(folder: str) -> list[Path]:
    """Loop devices and processes."""
    found = []
    for path in (*Path("/sys/block").glob("loop*/loop/backing_file"),
                 *(Path("/proc", pid, "cmdline") for pid in os.listdir("/proc") if pid.isdigit())):
        with contextlib.suppress(OSError):
            if f"{folder}/leat-ram-".encode() in path.read_bytes():
                found.append(path)
    return found


def wait(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(.2)


def a_run_has_figures_and_a_chart(folder: str) -> None:
    subprocess.run(command(folder, "--pairs", "1", "--rows", "durable-rate,durable-10k", "--json", f"{folder}/json",
                           "--chart", f"{folder}/svg"), stdout=sys.stderr, check=True)
    light, full = json.loads(Path(folder, "json").read_bytes())["rows"]
    assert all(0 < side["medians"]["p50"] <= side["medians"]["p99.9"] for side in light["sides"]), light
    assert full["ratios"]["rate"]["median"] > 0 and b"polyline" in Path(folder, "svg").read_bytes(), full
    assert [len(row["sides"][0]["windows"]) for row in (light, full)] == [1, 3]
    assert sorted(os.listdir(folder)) == ["json", "svg"] and not users_of(folder)


def the_echo_set_measures_each_target(folder: str) -> None:
    if ECHO_OBSTACLE:
        raise tap.Skip(ECHO_OBSTACLE)
    wait(lambda: not ramdisk.obstacle(ECHO_BYTES))
    subprocess.run(command(folder, "--set", "echo", "--pairs", "1", "--json", f"{folder}/json"), stdout=sys.stderr,
                   check=True)
    sides = {row["row"]: row["sides"] for row in json.loads(Path(folder, "json").read_bytes())["rows"]}
    assert all(side["medians"][figure] > 0 for row, figure in echo.TARGETS for side in sides[row]), sides
    assert os.listdir(folder) == ["json"] and not users_of(folder)


def the_sessions_set_measures_each_target(folder: str) -> None:
    if SESSIONS_OBSTACLE:
        raise tap.Skip(SESSIONS_OBSTACLE)
    wait(lambda: not ramdisk.obstacle(SESSIONS_BYTES))
    subprocess.run(command(folder, "--set", "sessions", "--pairs", "1", "--json", f"{folder}/json"), stdout=sys.stderr,
                   check=True)
    ratios = {row["row"]: row["ratios"] for row in json.loads(Path(folder, "json").read_bytes())["rows"]}
    assert all(ratios[row][figure]["median"] > 0 for row, _ in sessions.TARGETS for figure in ("rate", "cpu")), ratios
    assert os.listdir(folder) == ["json"] and not users_of(folder)


def a_signal_leaves_no_process_or_device(folder: str) -> None:
    for number in (signal.SIGTERM, signal.SIGKILL):
        wait(lambda: not ramdisk.obstacle(PAIRED_BYTES))
        with subprocess.Popen(command(folder), stdout=sys.stderr) as run:
            try:
                wait(lambda: len(users_of(folder)) >= 12)  # six disks and their nodes
                images = [path for path in users_of(folder) if path.name == "backing_file"]
            finally:
                run.send_signal(number)
        wait(lambda: not users_of(folder) and not any(path.exists() for path in images))
        assert len(images) == 6 and (number == signal.SIGKILL or not os.listdir(folder))


if __name__ == "__main__":
    lacking = "needs root" if os.geteuid() else ramdisk.obstacle(PAIRED_BYTES)
    sys.exit(tap.run_tests([a_run_has_figures_and_a_chart, the_echo_set_measures_each_target,
                            the_sessions_set_measures_each_target, a_signal_leaves_no_process_or_device],
                           lacking=lacking))
