#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How tools/test_run.py selects, schedules and judges jobs (TAP)."""
import json
import os
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests")]
import tap  # noqa: E402
import test_run  # noqa: E402
from test_jobs import Job, Kind  # noqa: E402
from test_summary import Sum  # noqa: E402


def kinds_exclude_each_other(folder):
    excluded = {(new, old) for new in Kind for old in Kind
                if not test_run.next_job([Job("", "", new, Path(folder), [])], [old])}
    assert {pair for pair in excluded if Kind.QUIET not in pair and Kind.ALONE in pair} == {
        (Kind.ALONE, Kind.ALONE), (Kind.ALONE, Kind.BESIDE), (Kind.BESIDE, Kind.ALONE)}
    assert all({(kind, Kind.QUIET), (Kind.QUIET, kind)} <= excluded for kind in Kind)


def slow_jobs_wait_for_spare_cores(folder):
    def starts(group, kind, *running):
        return bool(test_run.next_job([Job(group, "", kind, Path(folder), [])], list(running), has_room=False))
    assert not starts("engine", Kind.BESIDE, Kind.BESIDE) and not starts("interop", Kind.COMPUTES, Kind.ALONE)
    assert starts("engine", Kind.BESIDE) and starts("engine", Kind.BESIDE, Kind.BACKGROUND)
    assert starts("check", Kind.BESIDE, Kind.BESIDE) and starts("engine", Kind.BACKGROUND, Kind.BESIDE)


def every_bad_end_fails(folder):
    good = "echo 1..1; echo ok 1"
    expected = {good: "ok", "exit 77": "skipped", "true": "skipped", f"{good}; exit 1": "FAILED",
                f"{good}; kill -9 $$": "FAILED", "echo 1..2; echo ok 1": "FAILED", f"{good}; sleep 600": "FAILED"}
    jobs = [Job("check", script, Kind.BESIDE, Path(folder, "plain"), ["sh", "-c", script], folder=folder, is_tap=True,
                timeout=0.01 * ("sleep" in script)) for script in expected]
    verdicts = {}
    test_run.run(jobs, lambda job, result: verdicts.update({job.name: Sum().take(result)}))
    assert verdicts == expected, verdicts


def runner_of(folder):
    """For a script with a short and a slow test, and one job of each other group. The slow test notes its seed, and
    fails if a file has that name. A run returns its exit code, its seeds and its output.
    The mark is not spelled out here, because the runner would split this file's job."""
    (script := Path(folder, "test_a.py")).write_text(dedent("""
        import os, sys, tap
        def short(_): pass
        def explores(_):
            print(seed := tap.fresh_seed(), file=open("seeds", "a"))
            assert not os.path.exists("all") and not os.path.exists(str(seed))
        sys.exit(tap.run_tests(tap.of_stage([short, tap.MARK(explores)])))""").replace("MARK", "slow"))
    row = {"cmd": ["true"], "workdir": folder, "env": {"PYTHONPATH": str(ROOT / "tests")}, "timeout": 60,
           "priority": 0, "is_parallel": False, "protocol": "exitcode", "depends": []}
    rows = [row | {"name": "system a", "suite": [], "cmd": [sys.executable, str(script)]},
            *(row | {"name": name, "suite": suites} for name, suites in (
                ("unit_a", []), ("deploy", ["slow"]), ("a on Kafka", ["slow"]), ("seeds", ["long"])))]
    (info := Path(folder, "plain/meson-info")).mkdir(parents=True)
    (info / "intro-targets.json").write_text("[]")
    (info / "intro-tests.json").write_text(json.dumps(rows))

    def run(*words):
        Path(folder, "seeds").write_text("")
        done = subprocess.run([test_run.__file__, folder, *words], capture_output=True, text=True,
                              env=os.environ | {"XDG_CACHE_HOME": folder, "PYTHONOPTIMIZE": "1"}, check=False)
        return done.returncode, Path(folder, "seeds").read_text().split(), done.stdout + done.stderr
    return run


def each_job_has_its_command(folder):
    run = runner_of(folder)
    assert run("--list", "--only", "system*", "unit_a", "deploy", "*Kafka", "seeds")[2].splitlines() == [
        "check: system a", "engine: system a, full size", "engine: system a, slow", "first: unit_a", "interop: deploy",
        "request: a on Kafka", "soak: seeds"]
    assert run("soak", "--list", "--only", "system*")[2] == "soak: system a, slow\n"
    code, _, output = run("check", "--only", "system a", "deploy")
    assert code == 1 and "no job of check matches ['deploy']" in output, output


def only_a_whole_command_has_a_floor(folder):
    run = runner_of(folder)
    code, seeds, output = run("check")
    assert (code, seeds) == (1, []) and "failed: check.subtests: 1 ran" in output, output
    code, _, output = run("check", "--only", "*")
    assert code == 0 and output.endswith("\n1 passed, 0 failed, 0 skipped\n"), output


def a_failed_seed_is_tried_first_until_it_passes(folder):
    run, only = runner_of(folder), ("--only", "system a, slow")
    Path(folder, "all").touch()
    code, (bad,), _ = run("soak", "--hours", "1", *only)
    assert code == 1
    Path(folder, "all").rename(Path(folder, bad))
    code, (first, fixed), _ = run("engine", *only)
    assert code == 1 and first == bad != fixed
    Path(folder, bad).unlink()
    code, (first, fresh), _ = run("soak", *only)
    assert code == 0 and first == bad and fresh not in (bad, fixed)
    assert run("engine", *only)[:2] == (0, [fixed])


def wrong_arguments_are_refused(_folder):
    for words in ["--all"], ["check", "--only"], ["soak", "--hours", "some"], ["engine", "--rest"]:
        done = subprocess.run([ROOT / "tools/test.sh", *words], capture_output=True, text=True, check=False)
        assert done.returncode == 2 and done.stderr and not done.stdout, done


if __name__ == "__main__":
    sys.exit(tap.run_tests([kinds_exclude_each_other, slow_jobs_wait_for_spare_cores, every_bad_end_fails,
                            each_job_has_its_command, only_a_whole_command_has_a_floor,
                            a_failed_seed_is_tried_first_until_it_passes, wrong_arguments_are_refused]))
