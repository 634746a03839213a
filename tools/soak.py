#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Repeats the randomized tests with fresh seeds until the time is over. A turn runs these parts in order:

  sim        that stage of tools/test.sh, and the profile "beyond"
  fuzz       that stage, with up to a minute for each target
  kills      500 processes at the end of a memif port are killed under load
  property   the core's property test
  chaos      that stage, with up to ten minutes of load
  planted    that stage, from a fresh seed on
  debian     the README's two commands in a clean Debian 12 (tools/clean_debian.sh)
  long       meson's suite "long": random operator actions, and other long random runs

After each part it adds a summary to DIR/report.html and DIR/report.json. It needs root for chaos, kills and debian.
Exit status: 0 all passed, 1 something failed, 2 usage or no build, 3 the time ended during the first turn,
130 or 143: a signal ended it, and nothing had failed.
"""
import argparse
import contextlib
import html
import io
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

import test_run
from test_jobs import ROOT, Job, Kind, jobs_of, meson_jobs
from test_results import Results

PARTS = "sim", "fuzz", "kills", "property", "chaos", "planted", "debian", "long"
GATES = "sim", "fuzz", "chaos", "planted"
INCOMPLETE = 3


def jobs_of_part(part: str, builds: Path, given: argparse.Namespace) -> list[Job]:
    tests, seed, scale = builds / "plain/tests", str(random.getrandbits(32) + 1), min(1, given.hours)
    if part == "long":
        return meson_jobs(part, builds, is_light=False)
    words = {"sim": list[str](),
             "fuzz": ["--seconds", str(max(10, int(60 * scale))), "--keep", str(given.out / "found")],
             "chaos": ["--minutes", str(max(1, 10 * scale))],
             "planted": ["--seed", seed],
             "kills": ["CMOCKA_MESSAGE_OUTPUT=TAP", "LEAT_TEST_KILLS=500", f"PORT_ECHO={tests}/dataplane/port_echo",
                       f"{tests}/dataplane/test_dataplane_memif", "a_survivor_of_kills_lives_and_hears_the_next"],
             "property": [f"{tests}/replication/property", "--from", seed, "--seeds", str(max(8000, int(8e4 * scale)))],
             "debian": [f"{ROOT}/tools/clean_debian.sh"]}[part]
    if part not in GATES:
        return [Job(part, part, Kind.ALONE, builds / "plain", ["env", *words], is_tap=part != "debian")]
    jobs = [replace(job, kind=Kind.QUIET, command=[*job.command, *words, f"--jobs={given.jobs}"])
            for job in jobs_of(part, builds)]
    return jobs + [replace(job, name="sim-beyond", command=[*job.command, "--profile=beyond", "--count=100"])
                   for job in jobs if job.name == "sim-release"]


def soak(builds: Path, given: argparse.Namespace) -> int:
    parts, end = [part for part in PARTS if part in given.only], time.monotonic() + given.hours * 3600
    signals: list[int] = []
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda received, _: signals.append(received))

    def is_over() -> bool:
        return bool(signals) or time.monotonic() > end
    runs, text, failures, missing = [], "", 0, list(parts)
    for part in itertools.cycle(parts):
        jobs = test_run.seeded(jobs_of_part(part, builds, given), lambda _: random.getrandbits(32))
        total = test_run.run_all(jobs, Results(ROOT, 0), is_over=is_over)
        is_whole = len(total.results) == len(jobs) and not any(result["was_stopped"] for result in total.results)
        with contextlib.redirect_stdout(io.StringIO()) as summary:
            print(f"soak: {part}{'' if is_whole else ', cut short'}")
            test_run.summarize(total, [job for job in jobs if is_whole and part in (*GATES, "long")])
        print(summary.getvalue(), flush=True)
        runs.append({"part": part, "complete": is_whole, "passed": total.passed, "failed": total.failed})
        text, failures = text + summary.getvalue() + "\n", failures + len(total.failed)
        missing = [other for other in missing if other != part or not is_whole]
        (given.out / "report.html").write_text(f"<!DOCTYPE html><title>Leat soak</title><pre>{html.escape(text)}</pre>")
        (given.out / "report.json").write_text(json.dumps({
            "passed": not failures, "failures": failures, "complete": not missing and not signals, "missing": missing,
            "runs": runs}))
        if is_over():
            break
    print(f"soak: {len(runs)} runs, {failures} failures; {given.out}/report.html")
    if missing:
        print(f"no time for all of {', '.join(missing)}: give it more --hours")
    return 1 if failures else 128 + signals[0] if signals else INCOMPLETE if missing else 0


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/soak.sh", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--hours", type=float, required=True, metavar="H", help="fractions are fine")
    parser.add_argument("--out", type=lambda path: Path(path).resolve(), metavar="DIR",
                        default=ROOT / time.strftime("build-soak/%Y-%m-%dT%H%M%S"),
                        help="where the report goes (default: a new one in build-soak)")
    parser.add_argument("--only", type=lambda text: text.split(","), default=PARTS, metavar="PART,...",
                        help="only these parts")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), metavar="J",
                        help="seeds, bugs and targets side by side (default: as many as processors)")
    given = parser.parse_args()
    if unknown := [name for name in given.only if name not in PARTS]:
        parser.error(f"no such part: {', '.join(unknown)}; there are {', '.join(PARTS)}")
    if os.geteuid() != 0 and (rooted := sorted({"chaos", "debian", "kills"} & set(given.only))):
        parser.error(f"needs root for {', '.join(rooted)}")
    if given.hours <= 0:
        parser.error("--hours is more than 0")
    given.out.mkdir(parents=True, exist_ok=True)
    stages = [part if part in GATES else "slow" for part in given.only]
    if subprocess.run([ROOT / "tools/test.sh", "--build", *stages], check=False).returncode != 0:
        return 2
    os.environ.setdefault("LEAT_TEST_PATIENCE", "4")
    return soak((ROOT / os.environ.get("LEAT_BUILD_ROOT", "build-test")).resolve(), given)


if __name__ == "__main__":
    sys.exit(main())
