#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/targets.py over a made-up logbench: a target is measured, judged by its median, and a failed append is no
figure (TAP)."""
import json
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
TARGETS = os.path.join(HERE, "..", "..", "bench", "targets.py")
sys.path.insert(0, os.path.dirname(HERE))
import tap  # noqa: E402

# counts its runs: the n-th append takes n us, or fails when it is told to
LOGBENCH = """#!/usr/bin/env python3
import json, os, sys
runs = os.path.join(os.path.dirname(__file__), "runs")
count = 1 + (int(open(runs).read()) if os.path.exists(runs) else 0)
if sys.argv[1] != "limits":
    open(runs, "w").write(str(count))
limits = {"disk_write_us_p50": 1, "disk_write_shared_us_p50": 2, "disk_write_shared_bytes_s": 1, "disk_write_shared_large_bytes_s": 2}
rates = [1000, 250] if "1,256" in sys.argv else [1000]
for rate in rates:
    print(json.dumps({"host": {"cpu": "made up", "cores": 2, "kernel": "6", "disk": "d"}, "limits": limits, "appends": 100,
                      "errors": 3 if count >= int(os.environ.get("FAILS_FROM", 99)) else 0, "campaigns": int(count == 3),
                      "latency_us": {"p50": count}, "appends_per_s": rate,
                      "cpu_seconds": 1, "client_cpu_seconds": 1, "rss_mib_per_node": 80, "log_bytes_s_all_nodes": 1,
                      "log_bytes": int(os.environ.get("GREW", 3)), "prepared_bytes_max": 1, "timeline": {"trims": [1]}}))
"""


def check(condition, text):
    if not condition:
        raise AssertionError(text)


def run(folder, *words, **environment):
    place = os.path.join(folder, "build", "bench")
    if not os.path.exists(place):
        os.makedirs(place)
        with open(os.path.join(place, "logbench"), "w", encoding="utf-8") as out:
            out.write(LOGBENCH)
        os.chmod(out.name, 0o755)
    return subprocess.run([TARGETS, "--build", os.path.dirname(place), "--directory", folder, *words], capture_output=True, text=True,
                          env={**os.environ, **environment}, timeout=60)


def rows(folder, *words):
    path = os.path.join(folder, "out.json")
    done = run(folder, *words, "--json", path)
    check(done.returncode == 0, f"{words}: exit {done.returncode}: {done.stderr}")
    with open(path, encoding="utf-8") as file:
        return {row["figure"]: row for row in json.load(file)["rows"]}, done.stdout


def medians(folder):
    """Of three rounds the middle one counts, and all are told."""
    found, said = rows(folder, "--runs", "3", "--only", "replicated, one in flight")
    row = found["replicated, one in flight: p50"]
    check(row["values"] == [1, 2, 3] and row["median"] == 2 and row["verdict"] == "met", f"{row}")
    check("| 12.00 us | 2.00 us | 1.00 us to 3.00 us | met |" in said, said)


def missed(folder):
    found, _ = rows(folder, "--runs", "1", "--only", "replicated, 4,096 in flight")
    check(found["replicated, 4,096 in flight"]["verdict"] == "missed", "1,000 a second are not enough")
    found, _ = rows(folder, "--runs", "1", "--only", "256 logs")
    ratio, _ = found.values()
    check(ratio["values"] == [0.25] and ratio["verdict"] == "missed", f"{ratio}")


def never(folder):
    """One round with an election is too many, though the median has none."""
    found, _ = rows(folder, "--runs", "3", "--long", "--only", "elections")
    row, = found.values()
    check(row["values"] == [0, 0, 1] and row["verdict"] == "missed", f"{row}")


def cut_short(folder):
    done = run(folder, "--runs", "3", "--only", "replicated, one", FAILS_FROM="2")
    check(done.returncode == 2 and "| failed in round 2 |" in done.stdout and "| met |" not in done.stdout, f"{done}")


def refused(folder):
    done = run(folder, "--runs", "1", "--only", "replicated, one", FAILS_FROM="1")
    check(done.returncode == 2 and "appends failed, [3]" in done.stderr and "met" not in done.stdout, f"{done}")
    check(run(folder, "--runs", "1", "--only", "durable, 1 KiB").returncode == 0, "three times over the prepared segments")
    done = run(folder, "--runs", "1", "--only", "durable, 1 KiB", GREW="2")
    check(done.returncode == 2 and "three times" in done.stderr, f"twice is not sustained: {done}")
    check(run(folder, "--only", "nothing like it").returncode == 2, "a name that is none")
    check(sorted(os.listdir(folder)) == ["build"], f"left: {os.listdir(folder)}")


if __name__ == "__main__":
    sys.exit(tap.run_tests([("the median of the rounds", medians), ("missed", missed), ("never", never), ("cut short", cut_short),
                            ("refused", refused)]))
