#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the jobs of the given stages side by side, and prints the summary. tools/test.sh builds and calls it.
The output of each job is in BUILDS/results/STAGE/."""
import argparse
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
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import test_changed
from changes import changed_files
from failed_seeds import FailedSeeds
from lint_cache import cache_folder
from test_hiding import hidden_from, hide
from test_jobs import CORES, ROOT, SHORT_STAGES, Job, Kind, jobs_of, matches, read, tests_of
from test_passes import COMMITTED, Passes, Result
from test_results import Results, content_of
from test_summary import Sum, report

ON_DISK = "deploy", "system storage, slow", "operations, every action"  # like the jobs that run alone
END_SECONDS = 60  # for a job that was told to end, to undo what it began
SYS_PIDFD_OPEN = 434


def takes_seed_option(job: Job) -> bool:
    """Other jobs that want a fresh seed call fresh_seed() of tests/tap.py."""
    if job.is_gate:
        return job.stage != "planted"
    return Path(job.command[0]).name.startswith("leat-sim") and "--seed" not in job.command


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
        self.job, self.began, self.was_ended, self.was_stopped = job, time.monotonic(), False, False
        patience = float(os.environ.get("LEAT_TEST_PATIENCE", "1"))
        self.deadline = self.began + job.timeout * patience if job.timeout > 0 else float("inf")
        folder = job.build.parent / "results" / job.stage
        folder.mkdir(parents=True, exist_ok=True)
        self.paths = {kind: folder / f"{job.title.replace('/', ' ')}.{kind}" for kind in ("stdout", "stderr", "json")}
        self.paths["json"].unlink(missing_ok=True)
        command = [*(["chrt", "--idle", "0"] if job.kind == Kind.BACKGROUND else ["env"]), *job.command,
                   *(["--name", job.name, "--out", str(self.paths["json"])] if job.is_gate else [])]
        if job.seed is not None and takes_seed_option(job):
            command += ["--seed", str(job.seed)]
        ramdisk = job.kind == Kind.BESIDE and not job.name.startswith(ON_DISK) and os.environ.get("LEAT_TEST_RAMDISK")
        environment = ({"LEAT_TEST_DIR": ramdisk} if ramdisk else {}) | os.environ | job.environment
        environment.pop("PYTHONOPTIMIZE", None)  # it would remove the tests' assertions
        if job.stage in SHORT_STAGES and environment.pop("PYTHONDONTWRITEBYTECODE", ""):
            environment["PYTHONPYCACHEPREFIX"] = str(cache_folder().with_name("bytecode"))  # not in the source
        if job.seed is not None:
            environment["LEAT_FRESH_SEED"] = str(job.seed)
        with self.paths["stdout"].open("wb") as out, self.paths["stderr"].open("wb") as errors:
            self.child = subprocess.Popen(command, env=environment, cwd=job.folder or job.build,
                                          stdin=subprocess.DEVNULL, stdout=out, stderr=errors, process_group=0,
                                          preexec_fn=(lambda: hide(job.hidden, folder)) if job.hidden else None)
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
        result: Result = {"stage": self.job.stage, "name": self.job.title, "duration": time.monotonic() - self.began,
                          "cpu": usage.ru_utime + usage.ru_stime, "is_tap": self.job.is_tap,
                          "was_stopped": self.was_stopped,
                          "result": "TIMEOUT" if self.was_ended else {0: "OK", 77: "SKIP"}.get(code, "FAIL")}
        if code < 0:
            with self.paths["stderr"].open("a") as errors:
                print(f"ended by a signal: {signal.strsignal(-code)}", file=errors)
        output = {kind: self.paths[kind].read_text("utf-8", "replace") for kind in ("stdout", "stderr")}
        if takes_seed_option(self.job) or f"LEAT_FRESH_SEED={self.job.seed}" in output["stderr"]:
            result["seed"] = self.job.seed
        if code in (0, 1):
            with contextlib.suppress(OSError, ValueError):
                return result | dict(json.loads(self.paths["json"].read_bytes()))
        return result | output


def next_job(waiting: list[Job], running: list[Kind]) -> Job | None:
    """Jobs with nodes start in their order. One job that computes runs beside them."""
    if Kind.QUIET in running:
        return None
    first = {job.kind: job for job in reversed(waiting)}
    nodes = next((job for job in waiting if job.kind in (Kind.ALONE, Kind.BESIDE)), None)
    if Kind.BACKGROUND in first and running.count(Kind.BACKGROUND) < CORES:
        return first[Kind.BACKGROUND]
    slots = CORES + (4 if nodes and nodes.stage in SHORT_STAGES else 2)  # short tests mostly wait for their nodes
    if nodes and Kind.ALONE not in running and running.count(Kind.BESIDE) < (slots if nodes.kind == Kind.BESIDE else 1):
        return nodes
    if Kind.COMPUTES in first and running.count(Kind.COMPUTES) < (1 if nodes or Kind.ALONE in running else CORES):
        return first[Kind.COMPUTES]
    return None if running else first.get(Kind.QUIET)


def run(waiting: list[Job], take: Callable[[Job, Result], None], is_over: Callable[[], bool] = lambda: False) -> None:
    """Once `is_over` holds, no job starts, and those that run are stopped."""
    running: list[Process] = []
    try:
        while running or (waiting and not is_over()):
            while not is_over() and (job := next_job(waiting, [process.job.kind for process in running])):
                waiting.remove(job)
                running.append(Process(job))
            for process in select.select(running, [], [], 1)[0]:
                running.remove(process)
                take(process.job, process.finish())
            for process in running:
                is_late = time.monotonic() > process.deadline
                if is_late or (is_over() and not process.was_ended):
                    process.was_stopped = not is_late  # a job that ignores the stop has failed
                    process.end()
    finally:
        for process in running:
            process.end()
        for process in running:
            select.select([process], [], [], END_SECONDS)
            process.finish()


def chosen(jobs: list[Job], given: argparse.Namespace) -> list[Job]:
    if given.only:
        return [job for job in jobs if matches(job.name, given.only)]
    if given.mode != "--changed":
        return jobs
    tests = test_changed.read_tests(given.builds / "plain")
    affected = test_changed.affected_tests(changed_files(given.since, ROOT), tests)
    return [job for job in jobs if job.name in affected]


def failed_seeds(job: Job) -> FailedSeeds:
    return FailedSeeds(job.build, job.name, job.environment.get("LEAT_TEST_LIGHT", ""))


def seeded(jobs: list[Job], seed_of: Callable[[Job], int]) -> list[Job]:
    """Gives each job its seed, and adds a job for each seed that has failed. The simulator's gates replay their own."""
    replays = []
    for job in jobs:
        job.seed = seed_of(job)
        replays += [replace(job, seed=seed, is_replay=True) for seed in failed_seeds(job).stored() if seed != job.seed]
    return replays + jobs


def run_all(jobs: list[Job], results: Results, resumes: bool = False,
            is_over: Callable[[], bool] = lambda: False) -> Sum:
    total = Sum()

    def take(job: Job, result: Result) -> None:
        if result["was_stopped"] and not result.get("failed"):  # only a gate can tell its failures from the stop
            return
        verdict = total.take(result)
        print(f"{len(total.results)}/{len(jobs)} {verdict} {job.stage}: {job.title}: {result['duration']:.0f} s, "
              f"{result['cpu']:.1f} s of CPU", flush=True)
        results.store(job, result, verdict == "ok")
        if "seed" in result and job.stage != "sim" and verdict != "skipped":
            failed_seeds(job).update(result["seed"], verdict == "ok")
        results.list_passes([job])

    waiting = []
    for job in jobs:
        if resumes and (result := results.find(job)):
            total.take(result)
        else:
            waiting.append(job)
    results.list_passes(jobs)
    print(f"{len(waiting)} jobs to run, {len(total.results)} recorded", flush=True)
    run(sorted(waiting, key=lambda job: (not failed_seeds(job).stored(), job.stage not in SHORT_STAGES,
                                         job.stage != "endurance", job.kind, not job.is_replay,
                                         -results.last_duration(job))), take, is_over)
    return total


def summarize(total: Sum, counted: list[Job], note: str = "") -> int:
    """Prints the summary, and returns the exit status. The floors of the `counted` jobs' stages and gates apply."""
    must = [job.name if job.is_gate else job.stage for job in counted]
    return int(report(total, ROOT / "tests/expected-skips.txt", ROOT / "tests/expected-counts.txt", must, note))


def not_run(build: Path) -> str:
    """What the stage "first" leaves out."""
    short, slow = len(tests_of(build, "short")), len(tests_of(build, "slow") + tests_of(build, "suites"))
    return (f"left out: {short} jobs for the other features and faults, the bindings, older releases and the linters; "
            "run .ci/run as root\n"
            f"left out: {slow} slow jobs, sanitizers, fresh seeds, planted bugs, chaos and fuzzing; "
            "see tools/test.sh --help")


def tested(build: Path, results: list[Result]) -> str:
    """What ran on which programs."""
    programs = [Path(target["filename"][0]) for target in read(build, "targets")
                if target["installed"] and target["type"] in ("executable", "shared library")]
    lines = [f"program: {path.name}, SHA-256 {content_of(path)}" for path in sorted(programs) if path.exists()]
    for stage in dict.fromkeys(result["stage"] for result in results):
        is_recorded = ["recorded" in result for result in results if result["stage"] == stage]
        lines.append(f"stage {stage}: {is_recorded.count(False)} jobs ran now, and {sum(is_recorded)} had passed "
                     "before with the same programs and files")
    return "\n".join(lines)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("builds", type=lambda path: Path(path).resolve(), metavar="BUILDS")
    parser.add_argument("stages", nargs="+", metavar="STAGE")
    parser.add_argument("--mode", help="the option of tools/test.sh")
    parser.add_argument("--since", default="HEAD", metavar="COMMIT")
    parser.add_argument("--only", nargs="+", metavar="PATTERN", help="of the jobs' names")
    parser.add_argument("--built", type=float, default=0, metavar="TIME", help="when the build began")
    given = parser.parse_args()
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    is_release, resumes = given.mode == "--release", given.mode in ("--all", "--release")
    every = [job for stage in given.stages for job in jobs_of(stage, given.builds, is_release)]
    passes = Passes(ROOT / COMMITTED, given.builds / "passed.txt") if is_release else None
    jobs, results = chosen(every, given), Results(ROOT, given.built, passes)
    partial = {job.stage for job in every if job not in jobs}  # a floor is for a whole stage
    counted = [job for job in jobs if job.is_gate or job.stage not in partial]
    for job in jobs:
        job.hidden = [ROOT / path for path in hidden_from(job.name, results.hideable)]
    if partial:
        print(f"{len(every) - len(jobs)} jobs are left out")
    total = run_all(seeded(jobs, results.seed_of if resumes else lambda _: random.getrandbits(32)), results, resumes)
    build = given.builds / "plain"
    note = tested(build, total.results) if resumes else not_run(build) if given.stages == ["first"] else ""
    return summarize(total, counted, note)


if __name__ == "__main__":
    sys.exit(main())
