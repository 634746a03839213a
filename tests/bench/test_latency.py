#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/latency reports all its parts, and its instruction counts hold their budgets (TAP). No time is judged.
Usage: test_latency.py PROGRAM GCC_VERSION [many-logs]"""
import glob
import json
import os
import signal
import subprocess
import sys
import time
from typing import Any

# Instructions, by section and row of the report.
BUDGETS = {
    ("append", "total"): 10_500,
    ("idle_pass", "100 clients"): 2_000,
    ("timer_pass", "longest"): 6_000,  # with MANY_LOGS
}
MANY_LOGS = 10_000

PROGRAM = sys.argv[1]
HERE = os.path.dirname(os.path.abspath(__file__))
FUNCTIONS = os.path.join(HERE, "..", "..", "bench", "latency", "functions.py")
sys.path.insert(0, os.path.dirname(HERE))
import tap  # noqa: E402


def clusters_in(folder: str) -> list[str]:
    return glob.glob(os.path.join(folder, "latency-*"))


def report_of(folder: str, *words: str) -> Any:
    done = subprocess.run([PROGRAM, "--json", *words], env={**os.environ, "TMPDIR": folder}, capture_output=True,
                          text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert not clusters_in(folder), "the cluster was not removed"
    print(f"# {done.stdout.strip()}", flush=True)
    return json.loads(done.stdout)


def hold_budgets(report: Any, *sections: str) -> None:
    if not sys.argv[2].startswith("16."):
        raise tap.Skip(f"needs a toolchain: the budgets count the instructions of gcc 16, not {sys.argv[2]}")
    for (section, row), budget in BUDGETS.items():
        if section in sections:
            count = report[section][row]
            assert 0 < count <= budget, f"{section}, {row}: {count} is over its budget of {budget}"


def the_timed_report_has_its_parts(folder: str) -> None:
    if len(os.sched_getaffinity(0)) < 2:
        raise tap.Skip("needs two CPUs")
    report = report_of(folder, "--rounds", "1")
    for section, rows in {"median_ns": 5, "append_hops_ns": 6, "call_hops_ns": 9}.items():
        assert len(report[section]) == rows and all(value > 0 for value in report[section].values()), report[section]
    # A ratio is rounded to hundredths, so it is 0 if other work has made its base slow enough.
    medians = report["median_ns"]
    for section, rows, base in ("ratio_to_floor", 3, "floor"), ("ratio_to_no_idle_clients", 1, "replicated append"):
        assert len(report[section]) == rows, report[section]
        for row, ratio in report[section].items():
            assert round(100 * ratio) == (100 * medians[row] + medians[base] // 2) // medians[base], (row, report)
    assert "idle" in report["pass_median_ns"] and report["pass_median_ns"].keys() == report["pass_longest_ns"].keys()
    assert all(word in report["left_out"] for word in ("wire", "card", "disk")), report["left_out"]


def an_append_and_an_idle_pass_hold_their_budgets(folder: str) -> None:
    trace = os.path.join(folder, "trace")
    report = report_of(folder, "--count", "--trace", trace)
    hops = {name: count for name, count in report["append"].items() if name != "total"}
    assert len(hops) == 6 and min(hops.values()) > 0 and sum(hops.values()) == report["append"]["total"], hops
    profile = subprocess.run([FUNCTIONS, trace], capture_output=True, text=True, check=True).stdout
    assert all(f"{name}: {count}\n" in profile for name, count in hops.items()), profile
    for uncounted in (" clock_gettime", " watched_", " model_", " tracer_", " cluster_step"):
        assert uncounted not in profile, profile
    hold_budgets(report, "append", "idle_pass")


def an_interrupted_run_leaves_nothing(folder: str) -> None:
    with subprocess.Popen([PROGRAM, "--count"], env={**os.environ, "TMPDIR": folder}, stdout=subprocess.DEVNULL) as run:
        while not (configs := glob.glob(os.path.join(folder, "latency-*", "1.yaml"))):
            assert run.poll() is None, "it ended before it made a cluster"
            time.sleep(0.002)
        run.send_signal(signal.SIGTERM)
        assert run.wait() == 1
    assert not clusters_in(folder)
    assert not os.path.exists(os.path.join("/dev/shm", os.path.basename(os.path.dirname(configs[0]))))


def bad_options_are_refused(_folder: str) -> None:
    for words, said in ((["--rounds", "0"], "expected 1 to"), (["--logs", "5"], "need --count"),
                        (["--fast"], "not valid")):
        done = subprocess.run([PROGRAM, *words], capture_output=True, text=True, check=False)
        assert done.returncode == 2 and said in done.stderr, done.stderr


def timer_passes_hold_their_budget(folder: str) -> None:
    report = report_of(folder, "--count", "--logs", str(MANY_LOGS))
    assert {"probe", "planner"} <= report["timer_pass"].keys() and report["timer_passes"]["counted"] > 0, report
    hold_budgets(report, "timer_pass")


if __name__ == "__main__":
    sys.exit(tap.run_tests([timer_passes_hold_their_budget] if sys.argv[3:] == ["many-logs"] else tap.of_stage([
        the_timed_report_has_its_parts, tap.slow(an_append_and_an_idle_pass_hold_their_budgets),
        an_interrupted_run_leaves_nothing, bad_options_are_refused])))
