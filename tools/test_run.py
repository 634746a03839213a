#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the selected jobs side by side, and prints the summary. tools/test.sh builds and calls it.
The output of each job is in BUILDS/results/GROUP/."""
import contextlib
import ctypes
import json
import os
import random
import select
import signal
import subprocess
import sys
import time
import zlib
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from changes import GitError, git
from failed_seeds import FailedSeeds
from lint_cache import cache_folder
from test_jobs import CORES, ROOT, SHORT_GROUPS, Job, Kind, selected, selection_parser
from test_summary import Sum, report

Result = dict[str, Any]
DURATIONS = cache_folder().with_name("durations.json")  # of each job's last run, so that long ones start first
ON_DISK = "deploy", "system storage, slow", "operations, every action"  # like the jobs that run alone
END_SECONDS = 60  # for a job that was told to end, to undo what it began
SYS_PIDFD_OPEN = 434
SPARE_CORES_MIN = 0.3  # for one more slow job to start


def shrink_ramdisk() -> None:
    """The blocks of deleted files stay in memory until they are discarded, and a measurement needs that memory."""
    if folder := os.environ.get("LEAT_TEST_RAMDISK"):
        subprocess.run(["/sbin/fstrim", folder], check=False)


def pidfd_open(pid: int) -> int:
    """A Python that was built with old kernel headers, such as conda-forge's, lacks os.pidfd_open()."""
    descriptor: int = ctypes.CDLL(None, use_errno=True).syscall(SYS_PIDFD_OPEN, pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor


class Process:
    def __init__(self, job: Job) -> None:
        if job.kind == Kind.QUIET:
            shrink_ramdisk()
        self.job, self.began, self.was_ended = job, time.monotonic(), False
        patience = float(os.environ.get("LEAT_TEST_PATIENCE", "1"))
        self.deadline = self.began + job.timeout * patience if job.timeout > 0 else float("inf")
        folder = job.build.parent / "results" / job.group
        folder.mkdir(parents=True, exist_ok=True)
        self.paths = {kind: folder / f"{job.title.replace('/', ' ')}.{kind}" for kind in ("stdout", "stderr", "json")}
        self.paths["json"].unlink(missing_ok=True)
        command = [*(["nice", "-n1", "chrt", "--idle", "0"] if job.kind == Kind.BACKGROUND else ["env"]), *job.command,
                   *(["--name", job.name, "--out", str(self.paths["json"])] if job.gate else [])]
        if job.seed is not None and job.takes_seed_option:
            command += ["--seed", str(job.seed)]
        ramdisk = job.kind == Kind.BESIDE and not job.name.startswith(ON_DISK) and os.environ.get("LEAT_TEST_RAMDISK")
        environment = ({"LEAT_TEST_DIR": ramdisk} if ramdisk else {}) | os.environ | job.environment
        environment.pop("PYTHONOPTIMIZE", None)  # it would remove the tests' assertions
        if job.group in SHORT_GROUPS and environment.pop("PYTHONDONTWRITEBYTECODE", ""):
            environment["PYTHONPYCACHEPREFIX"] = str(cache_folder().with_name("bytecode"))  # not in the source
        if job.seed is not None:
            environment["LEAT_FRESH_SEED"] = str(job.seed)
        with self.paths["stdout"].open("wb") as out, self.paths["stderr"].open("wb") as errors:
            self.child = subprocess.Popen(command, env=environment, cwd=job.folder or job.build,
                                          stdin=subprocess.DEVNULL, stdout=out, stderr=errors, process_group=0)
        self.exited = pidfd_open(self.child.pid)

    def fileno(self) -> int:
        return self.exited

    def end(self) -> None:
        os.killpg(self.child.pid, signal.SIGKILL if self.was_ended else signal.SIGTERM)
        self.was_ended, self.deadline = True, time.monotonic() + END_SECONDS

    def finish(self) -> Result:
        os.killpg(self.child.pid, signal.SIGKILL)  # what it has left behind
        _, status, usage = os.wait4(self.child.pid, 0)
        os.close(self.exited)
        self.child.returncode = code = os.waitstatus_to_exitcode(status)
        result: Result = {"group": self.job.group, "name": self.job.title, "duration": time.monotonic() - self.began,
                          "cpu": usage.ru_utime + usage.ru_stime, "is_tap": self.job.is_tap,
                          "result": "TIMEOUT" if self.was_ended else {0: "OK", 77: "SKIP"}.get(code, "FAIL")}
        if code < 0:
            with self.paths["stderr"].open("a") as errors:
                print(f"ended by a signal: {signal.strsignal(-code)}", file=errors)
        output = {kind: self.paths[kind].read_text("utf-8", "replace") for kind in ("stdout", "stderr")}
        if self.job.takes_seed_option or f"LEAT_FRESH_SEED={self.job.seed}" in output["stderr"]:
            result["seed"] = self.job.seed
        if code in (0, 1):
            with contextlib.suppress(OSError, ValueError):
                return result | dict(json.loads(self.paths["json"].read_bytes()))
        return result | output


class SpareCores:
    """Nodes wake for their timers as long as their job lasts. So a job that waits for a core costs more CPU time."""

    def __init__(self) -> None:
        self.restart()

    @staticmethod
    def spare_seconds() -> float:
        """The columns nice, idle and iowait of our cores. Jobs in the background count as nice."""
        ours = {f"cpu{core}" for core in os.sched_getaffinity(0)}
        rows = map(str.split, Path("/proc/stat").read_text(encoding="utf-8").splitlines())
        return sum(int(row[2]) + int(row[4]) + int(row[5]) for row in rows if row[0] in ours) / os.sysconf("SC_CLK_TCK")

    def restart(self) -> None:
        self.began, self.before = time.monotonic(), self.spare_seconds()

    def has_room(self) -> bool:
        """True at most once in a second, so that the load of a job shows before the next one starts."""
        seconds, before = time.monotonic() - self.began, self.before
        if seconds < 1:
            return False
        self.restart()
        return self.before - before >= SPARE_CORES_MIN * seconds


def next_job(waiting: list[Job], running: list[Kind], has_room: bool = True) -> Job | None:
    """Jobs with nodes start in their order. One job that computes runs beside them. A slow job needs `has_room`."""
    if Kind.QUIET in running:
        return None
    is_full = not has_room and set(running) - {Kind.BACKGROUND}
    ready = [job for job in waiting if not is_full or job.group in SHORT_GROUPS or job.kind == Kind.BACKGROUND]
    first = {job.kind: job for job in reversed(ready)}
    nodes = next((job for job in ready if job.kind in (Kind.ALONE, Kind.BESIDE)), None)
    if Kind.BACKGROUND in first and running.count(Kind.BACKGROUND) < CORES:
        return first[Kind.BACKGROUND]
    slots = CORES + (4 if nodes and nodes.group in SHORT_GROUPS else 2)  # short tests mostly wait for their nodes
    if nodes and Kind.ALONE not in running and running.count(Kind.BESIDE) < (slots if nodes.kind == Kind.BESIDE else 1):
        return nodes
    if Kind.COMPUTES in first and running.count(Kind.COMPUTES) < (1 if nodes or Kind.ALONE in running else CORES):
        return first[Kind.COMPUTES]
    return None if running else first.get(Kind.QUIET)


def run(waiting: list[Job], take: Callable[[Job, Result], None], end: float = float("inf")) -> None:
    """No job starts after `end`."""
    running: list[Process] = []
    cores = SpareCores()
    try:
        while running or (waiting and time.monotonic() < end):
            while time.monotonic() < end and (
                    job := next_job(waiting, [process.job.kind for process in running], cores.has_room())):
                waiting.remove(job)
                running.append(Process(job))
                cores.restart()
            for process in select.select(running, [], [], 1)[0]:
                running.remove(process)
                take(process.job, process.finish())
            for process in running:
                if time.monotonic() > process.deadline:
                    process.end()
    finally:
        for process in running:
            process.end()
        for process in running:
            select.select([process], [], [], END_SECONDS)
            process.finish()


def failed_seeds(job: Job) -> FailedSeeds:
    return FailedSeeds(job.build, job.name, job.environment.get("LEAT_TEST_LIGHT", ""))


def seeded(jobs: list[Job]) -> list[Job]:
    """Gives each job its seed, which is fresh only in the soak, and adds a job for each seed that has failed.
    The simulator's gates replay their own."""
    replays = []
    for job in jobs:
        job.seed = random.getrandbits(32) if job.group == "soak" else zlib.crc32(job.name.encode())
        replays += [replace(job, seed=seed, is_replay=True) for seed in failed_seeds(job).stored() if seed != job.seed]
    return replays + jobs


def run_all(jobs: list[Job], total: Sum, end: float) -> None:
    durations, before = dict[str, float](), len(total.results)
    with contextlib.suppress(OSError, ValueError):
        durations = json.loads(DURATIONS.read_bytes())

    def take(job: Job, result: Result) -> None:
        verdict = total.take(result)
        print(f"{len(total.results) - before}/{len(jobs)} {verdict} {job.group}: {job.title}: "
              f"{result['duration']:.0f} s, {result['cpu']:.1f} s of CPU", flush=True)
        durations[job.name] = result["duration"]
        if "seed" in result and job.gate != "sim" and verdict != "skipped":
            failed_seeds(job).update(result["seed"], verdict == "ok")

    def order(job: Job) -> tuple[float, ...]:
        """A soak may end early, so its jobs take turns by chance."""
        rank = random.random() if job.group == "soak" else -durations.get(job.name, float("inf"))
        return not failed_seeds(job).stored(), job.group not in SHORT_GROUPS, job.kind, not job.is_replay, rank
    run(sorted(jobs, key=order), take, end)
    with contextlib.suppress(OSError):  # a read-only cache only costs time
        DURATIONS.parent.mkdir(parents=True, exist_ok=True)
        DURATIONS.write_text(json.dumps(durations), encoding="utf-8")


def source() -> str:
    try:
        return f"commit {git('describe', '--always', '--dirty=, with changes', '--exclude=*', root=ROOT).strip()}"
    except GitError:
        return "a source without git"


def main() -> int:
    parser = selection_parser(__doc__)
    parser.add_argument("--hours", type=float, metavar="H", help="repeat the jobs, and start none after this time")
    parser.add_argument("--list", action="store_true", help="only print the jobs")
    given = parser.parse_args()
    if given.list:
        print(*(f"{job.group}: {job.name}" for job in selected(given)), sep="\n")
        return 0
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    total, note = Sum(), f"tested: {source()}"
    end = time.monotonic() + 3600 * given.hours if given.hours else float("inf")
    run_all(seeded(selected(given)), total, end)
    while given.hours and time.monotonic() < end and not total.failed:
        run_all(seeded(selected(given)), total, end)
    if given.groups == ["first"]:
        note += "\nleft out: most features and faults, the bindings and the linters; see tools/test.sh --help"
    floors = [result["gate"] for result in total.results if "gate" in result]
    floors += [] if given.only else [group for group in given.groups if group not in ("soak", "request")]
    return int(report(total, ROOT / "tests/expected-skips.txt", ROOT / "tests/expected-counts.txt", floors, note))


if __name__ == "__main__":
    sys.exit(main())
