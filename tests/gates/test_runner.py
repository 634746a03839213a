#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How tools/test_run.py schedules and judges jobs, and when a recorded result counts (TAP)."""
import json
import os
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests")]
import changes  # noqa: E402
import tap  # noqa: E402
import test_hiding  # noqa: E402
import test_results  # noqa: E402
import test_run  # noqa: E402
from test_jobs import Job, Kind, jobs_of  # noqa: E402
from test_passes import Passes  # noqa: E402
from test_results import Results  # noqa: E402
from test_summary import Sum  # noqa: E402


def kinds_exclude_each_other(folder):
    excluded = {(new, old) for new in Kind for old in Kind
                if not test_run.next_job([Job("", "", new, Path(folder), [])], [old])}
    assert {pair for pair in excluded if Kind.QUIET not in pair and Kind.ALONE in pair} == {
        (Kind.ALONE, Kind.ALONE), (Kind.ALONE, Kind.BESIDE), (Kind.BESIDE, Kind.ALONE)}
    assert all({(kind, Kind.QUIET), (Kind.QUIET, kind)} <= excluded for kind in Kind)


def every_bad_end_fails(folder):
    good = "echo 1..1; echo ok 1"
    expected = {good: "ok", "exit 77": "skipped", "true": "skipped", f"{good}; exit 1": "FAILED",
                f"{good}; kill -9 $$": "FAILED", "echo 1..2; echo ok 1": "FAILED", f"{good}; sleep 600": "FAILED"}
    jobs = [Job("short", script, Kind.BESIDE, Path(folder, "plain"), ["sh", "-c", script], folder=folder, is_tap=True,
                timeout=0.01 * ("sleep" in script)) for script in expected]
    verdicts = {}
    test_run.run(jobs, lambda job, result: verdicts.update({job.name: Sum().take(result)}))
    assert verdicts == expected, verdicts


def a_record_follows_its_inputs(folder):
    root = Path(folder, "source")
    os.environ["XDG_CACHE_HOME"] = folder

    def write(path, text):
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text, encoding="utf-8")
        return Results(root, time.time() + 1)
    write("../plain/meson-info/intro-buildoptions.json", "[]")
    changes.git("init", root=root)
    job = Job("slow", "system a", Kind.BESIDE, Path(folder, "plain"), [f"{root}/tests/system/test_a.py"],
              programs=[Path(folder, "plain/program")])
    results, result = write("tests/system/test_a.py", "import test_b"), {"duration": 1}
    for path, is_input in (("node/node.c", True), ("tests/system/test_b.py", True), ("tests/system/cluster.py", True),
                           ("tools/meson.build", True), ("tools/deps.sh", True), ("../plain/program", True),
                           ("tests/system/test_c.py", False), ("new/main.c", True), ("tests/sim/run.c", False),
                           ("README.md", not test_hiding.can_hide())):
        results.store(job, result, True)
        results = write(path, "new")
        assert (results.find(job) is None) == is_input, path
    assert "tools/deps.sh" in results.inputs_of(Job("sim", "", Kind.BACKGROUND, job.build, ["gate"], is_gate=True))
    assert "tests/system/test_c.py" in results.inputs_of(replace(job, programs=[])), "a linter reads every file"
    write("tests/sim/test_d.py", "")
    simulates = replace(job, command=[f"{root}/tests/sim/test_d.py"])
    assert "tests/sim/run.c" in Results(root, 0).inputs_of(simulates)
    compiled = set(results.inputs_of(replace(job, command=[str(job.programs[0]), "../source/new/main.c"])))
    assert {"tools/deps.sh", "new/main.c"} <= compiled and "node/node.c" not in compiled, compiled
    write("../plain/tests/sim/leat-sim", "")
    (simulator := job.build / "tests/sim/leat-sim").chmod(0o755)
    assert jobs_of("sim", Path(folder))[0].programs == [simulator]
    results.store(job, result | {"seed": 7}, True)
    assert results.find(replace(job, seed=7)) and not results.find(replace(job, seed=8)), "another seed counts"
    results.store(replace(job, environment={"LD_LIBRARY_PATH": "a:b"}), result, True)
    assert [bool(results.find(replace(job, environment={"LD_LIBRARY_PATH": path}))) for path in ("b:a", "a")] == [1, 0]
    results.store(job, result, True)
    os.environ["LEAT_SEEDS"] = "1"
    assert not results.find(job), "a run with other settings counts"
    del os.environ["LEAT_SEEDS"]
    results.store(job, result, False)
    assert not results.find(job), "a failure leaves the record"
    Results(root, 0).store(job, result, True)
    assert not results.find(job), "a file was newer than the build"


def a_listed_pass_needs_the_same_programs_and_gives_the_same_sums(folder):
    root, build, listed = Path(folder, "source"), Path(folder, "plain"), Path(folder, "passed.txt")
    for path in root / "main.c", build / "meson-info/intro-buildoptions.json", build / "program":
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("[]")
    changes.git("init", root=root)
    os.environ["XDG_CACHE_HOME"] = folder
    outputs = {("slow", "tap"): {"result": "OK", "stdout": "1..3\nok 1\nok 2\nok 3\n"},
               ("slow", "plain"): {"result": "OK", "stdout": ""},
               ("fuzz", "fuzz"): {"gate": "fuzz", "passed": 2, "failed": [], "skipped": [],
                                  "counts": {"targets": 2, "executions.wire": 9}}}
    jobs = [Job(stage, name, Kind.BESIDE, build, [name], is_gate=stage == "fuzz", programs=[build / "program"])
            for stage, name in outputs]

    def summed(results):
        total = Sum()
        for job in jobs:
            total.take(results.find(job))
        return total.passed, total.failed, total.counts
    here = Results(root, time.time() + 1, Passes(listed, listed))
    for job, output in zip(jobs, outputs.values()):
        here.store(job, {"stage": job.stage, "name": job.name, "duration": 1, "cpu": 1} | output, True)
    here.list_passes(jobs)
    sums, seed, text = summed(here), here.seed_of(jobs[0]), listed.read_text()
    assert sums == (6, [], {"slow.subtests": 4, "fuzz.targets": 2, "fuzz.executions.wire": 9}), sums
    with mock.patch.object(test_results, "PACKAGES", root / "main.c"):
        assert not Results(root, 0).find(jobs[0]), "the cache ignores the packages"
        there = Results(root, 0, Passes(listed, listed))
        there.list_passes(jobs)
        assert (summed(there), there.seed_of(jobs[0]), listed.read_text()) == (sums, seed, text)
        (build / "program").write_text("another compiler's")
        assert not any(map(there.find, jobs))


def a_document_is_an_input_of_those_who_can_read_it(folder):
    if not test_hiding.can_hide():
        raise tap.Skip("needs root")
    os.environ["XDG_CACHE_HOME"] = folder
    results, verdicts, page = Results(ROOT, 0), {}, "docs/internals/format.md"
    jobs = [Job("short", name, Kind.BESIDE, Path(folder, "plain"), ["cat", str(ROOT / page)], folder=folder,
                hidden=[ROOT / path for path in test_hiding.hidden_from(name, results.hideable)])
            for name in ("format tables", "system tail")]
    assert [page in results.inputs_of(job) for job in jobs] == [True, False]
    test_run.run(jobs, lambda job, result: verdicts.update({job.name: result["result"]}))
    assert verdicts == {"format tables": "OK", "system tail": "FAIL"}, verdicts
    assert (ROOT / page).is_file(), "it is hidden from everyone"


def runner_of(folder):
    """For a job that notes its seed, and fails if a file has that name. A run returns its exit code and its seeds."""
    script = ("import os, tap; seed = tap.fresh_seed(); print(seed, file=open('seeds', 'a'));"
              "assert not os.path.exists('all') and not os.path.exists(str(seed))")
    row = {"cmd": [sys.executable, "-c", script], "workdir": folder, "env": {"PYTHONPATH": str(ROOT / "tests")},
           "timeout": 60, "suite": ["slow"], "priority": 0, "is_parallel": False, "protocol": "exitcode", "depends": []}
    (info := Path(folder, "plain/meson-info")).mkdir(parents=True)
    for name in "buildoptions", "targets":
        (info / f"intro-{name}.json").write_text("[]")
    (info / "intro-tests.json").write_text(json.dumps([row | {"name": name} for name in ("random", "other")]))

    def run(*options):
        Path(folder, "seeds").write_text("")
        done = subprocess.run([test_run.__file__, folder, "slow", *options, "--only", "random"], capture_output=True,
                              env=os.environ | {"XDG_CACHE_HOME": folder, "PYTHONOPTIMIZE": "1"}, check=False)
        return done.returncode, Path(folder, "seeds").read_text().split()
    return run


def a_failed_seed_is_tried_first_until_it_passes(folder):
    run = runner_of(folder)
    Path(folder, "all").touch()
    _, (bad,) = run()
    Path(folder, "all").rename(Path(folder, bad))
    code, (first, fresh) = run()
    assert code == 1 and first == bad != fresh
    Path(folder, bad).unlink()
    code, (first, derived) = run("--mode=--release")
    assert code == 0 and first == bad
    assert run("--mode=--all") == (0, [derived]), "the same inputs give the same seed"


if __name__ == "__main__":
    sys.exit(tap.run_tests([kinds_exclude_each_other, every_bad_end_fails, a_record_follows_its_inputs,
                            a_listed_pass_needs_the_same_programs_and_gives_the_same_sums,
                            a_document_is_an_input_of_those_who_can_read_it,
                            a_failed_seed_is_tried_first_until_it_passes]))
