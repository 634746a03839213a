#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The gates of tools/test.sh: what failed, and what did not run, must be seen. The programs that
they run are made up here."""
import contextlib
import io
import json
import os
import re
import stat
import subprocess
import sys
import tempfile
from unittest import mock

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tools"))
sys.path.insert(0, os.path.join(ROOT, "bench"))
sys.path.insert(0, os.path.join(ROOT, "tests"))
import ab  # noqa: E402
import gates  # noqa: E402
import tap  # noqa: E402
import test_summary  # noqa: E402

CACHE = tempfile.TemporaryDirectory()  # for the seeds that fail here
os.environ["XDG_CACHE_HOME"] = CACHE.name
SEED = ('{{"seed":{seed},"failed":{failed},"invariant":"{invariant}","events":100,"appends":20,"acked":10,'
        '"virtual_s":36.0,"halted":false,"reached":{{"cuts":1,"digests":0,"ring_rounds":0,"sealed":0,"tiers":0}},"faults":{{"P1 crash":2,"P2 mid_pass":0,"P2 ambush":0,"- transfer":1}}}}')


class Failure(Exception):
    pass


def check(condition, text):
    if not condition:
        raise Failure(text)


def program(folder, name, text):
    path = os.path.join(folder, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write("#!/bin/sh\n" + text)
    os.chmod(path, os.stat(path).st_mode | stat.S_IXUSR)
    return path


def quietly(function, *arguments, **options):
    with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO()):
        return function(*arguments, **options)


# ---- the summary ----

def summary(folder, counts, logs, must=("plain",), skips="", user=0, ci="true"):
    """Returns its exit status and output."""
    total = test_summary.Sum()
    for row in sum(logs.values(), []):
        total.take({"group": "plain", "name": "gate", "cpu": 1, "duration": 1, **row})
    for name, text in (("skips", skips), ("counts", counts)):
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text)
    with mock.patch("os.geteuid", lambda: user), mock.patch.dict(os.environ, CI=ci), \
            contextlib.redirect_stdout(io.StringIO()) as out:
        return test_summary.report(total, f"{folder}/skips", f"{folder}/counts", must), out.getvalue()


def meson_test(name, stdout, result="OK", stderr=""):
    return {"name": name, "stdout": stdout, "stderr": stderr, "result": result}


def record(gate="sim-release", passed=5, failed=(), counts=None):
    return {"gate": gate, "command": "leat-sim", "passed": passed, "failed": list(failed), "skipped": [],
            "counts": counts or {"seeds": 5}}


TWO_GOOD = meson_test("two", "1..2\nok 1 - a\nok 2 - b\n")
BESIDE, ALONE, GATE = range(3)


def summary_adds_all(folder):
    code, out = summary(folder, "plain.subtests 3\nsim-release.seeds 5 # of it\n",
                        {BESIDE: [TWO_GOOD], ALONE: [meson_test("one", "")], GATE: [record()]},
                        ("plain", "sim-release"))
    check(code == 0 and out.endswith("8 passed, 0 failed, 0 skipped\n"), out)


def summary_names_the_slowest_tests(folder):
    tests = [{**meson_test(f"t{seconds}", ""), "cpu": seconds} for seconds in range(12)]
    _, out = summary(folder, "plain.subtests 12\n", {BESIDE: tests})
    check(out.startswith("CPU: 66 s, plain\n"), out)
    check(re.findall(r"^slowest: .*t(\d+)$", out, re.M) == [str(n) for n in range(11, 1, -1)], out)


def summary_sees_fewer_subtests(folder):
    code, out = summary(folder, "plain.subtests 3\n", {BESIDE: [TWO_GOOD]})
    check(code == 1 and "failed: plain.subtests: 2 ran, at least 3 are due" in out, out)


def summary_sees_fewer_seeds(folder):
    code, out = summary(folder, "plain.subtests 2\nsim-release.seeds 6\n", {BESIDE: [TWO_GOOD], GATE: [record()]},
                        ("plain", "sim-release"))
    check(code == 1 and "failed: sim-release.seeds: 5 ran, at least 6 are due" in out, out)


def summary_sees_a_gate_that_left_nothing(folder):
    code, out = summary(folder, "plain.subtests 2\nsim-release.seeds 5\n", {BESIDE: [TWO_GOOD]},
                        ("plain", "sim-release"))
    check(code == 1 and "sim-release.seeds: 0 ran" in out, out)


def summary_sees_a_gate_without_a_number(folder):
    code, out = summary(folder, "plain.subtests 2\n", {BESIDE: [TWO_GOOD], GATE: [record()]},
                        ("plain", "sim-release"))
    check(code == 1 and "failed: sim-release: nothing says how much of it must run" in out, out)


def summary_excuses_a_toolchain_outside_ci(folder):
    test = meson_test("two", "1..2\nok 1 - a\nok 2 - b # SKIP needs a toolchain: go\n")
    for ci, expected in ("", 0), ("true", 1):
        code, out = summary(folder, "plain.subtests 1\n", {BESIDE: [test]}, ci=ci)
        check(code == expected and "skipped: two: b: needs a toolchain" in out, out)


def summary_excuses_what_needs_root(folder):
    """Nobody but root is excused, and from nothing else."""
    def run(user, due, reason, chaos_due="chaos.rows 10\n"):
        test = meson_test("two", f"1..3\nok 1 - a\nok 2 - b # SKIP {reason}\nnot ok 3 # SKIP c\n")
        chaos = {**record("chaos", 0, counts={"rows": 0}), "skipped": [["chaos", "needs root"]]}
        return summary(folder, f"plain.subtests {due}\nsim-release.seeds {seeds}\n{chaos_due}",
                       {BESIDE: [test], GATE: [record()], "chaos.gate.json": [chaos]},
                       ("plain", "sim-release", "chaos"), "two: c # needs root\n", user)
    seeds = 5
    code, out = run(1000, 3, "needs root and more")
    check(code == 0 and "plain.subtests 1, at least 3 due, 2 of them need root" in out, out)
    code, out = run(0, 3, "needs root and more")
    for name in ("two: b", "two: c", "chaos"):
        check(code == 1 and f"failed: skipped without being expected: {name}\n" in out, out)
    code, out = run(1000, 3, "no time")
    check(code == 1 and "failed: skipped without being expected: two: b" in out, out)
    code, out = run(1000, 4, "needs root")
    check(code == 1 and "failed: plain.subtests: 1 ran, at least 2 are due" in out, out)
    seeds = 6
    code, out = run(1000, 3, "needs root")
    check(code == 1 and "failed: sim-release.seeds: 5 ran" in out, out)


def summary_says_why_at_the_end(folder):
    bad = {"name": "seed 7: R3", "words": ["  R3: a vote came back"], "again": "leat-sim --seed 7 --trace"}
    code, out = summary(folder, "plain.subtests 1\nsim-release.seeds 5\n",
                        {BESIDE: [meson_test("bad", "1..1\nnot ok 1 - c\n# c.c:9: red\n", "FAIL", "it was blue")],
                         GATE: [record(passed=4, failed=[bad])]}, ("plain", "sim-release"))
    for words in ("plain: bad: it was blue", "plain: bad: # c.c:9: red", "sim-release: seed 7: R3:   R3: a vote came back",
                  "again: leat-sim --seed 7 --trace", "failed: sim-release: seed 7: R3", "failed: plain: bad: c",
                  "4 passed, 2 failed, 0 skipped"):
        check(words in out, f"{words!r} is not in: {out}")
    check(code == 1, "it passed")


# ---- the gates ----

def simulator(folder, rows, code, words=""):
    lines = "\n".join(SEED.format(seed=seed, failed=str(bool(bad)).lower(), invariant=bad) for seed, bad in rows)
    program(folder, "tests/sim/leat-sim", f"""case "$*" in
*--json*) cat <<'ROWS'
{lines}
ROWS
exit {code};;
*) echo '{words}'; exit {code};;
esac
""")


def sim_counts(folder):
    simulator(folder, [(1, ""), (2, ""), (3, "")], 0)
    done = quietly(gates.sim, "sim", folder, 3, 1)
    check(done["passed"] == 3 and not done["failed"] and done["counts"] == {"seeds": 3}, str(done))


def sim_misses_a_row(folder):
    """Many seeds that never met one of the catalogue's faults show nothing of it."""
    simulator(folder, [(seed, "") for seed in range(gates.SEEDS_OF_ALL_ROWS)], 0)
    done = quietly(gates.sim, "sim", folder, gates.SEEDS_OF_ALL_ROWS, 1)
    check([failure["name"] for failure in done["failed"]] == ["never met: P2 ambush, P2 mid_pass, digests"], str(done["failed"]))


def sim_misses_encryption(folder):
    simulator(folder, [(1, "")], 0)
    done = quietly(gates.sim, "sim", folder, 1, 1, options=["--profile", "encryption"], rounds=3)
    check(done["counts"] == {"seeds": 3}, str(done))
    check([failure["name"] for failure in done["failed"]] == ["never met: migrated, sealed"], str(done["failed"]))


def sim_misses_tiering(folder):
    simulator(folder, [(1, "")], 0)
    missed, = quietly(gates.sim, "sim", folder, 1, 1, options=["--profile", "tiering"])["failed"]
    check(all(name in missed["name"] for name in ("caches", "pages_freed", "combined_recoveries")), str(missed))


def sim_sees_a_failed_seed(folder):
    simulator(folder, [(1, ""), (2, "C2")], 1, "  C2: it is lost")
    done = quietly(gates.sim, "sim", folder, 9, 1)
    check(done["passed"] == 1 and done["counts"] == {"seeds": 2} and len(done["failed"]) == 1, str(done))
    failure = done["failed"][0]
    check(failure["name"] == "seed 2: C2" and failure["words"] == ["  C2: it is lost"] and
          failure["again"].endswith("--seed 2 --trace"), str(failure))


def sim_tries_a_failed_seed_first(folder):
    def seeds_run(first, bad):
        row = SEED.format(seed="%s", failed="%s", invariant="C2")
        program(folder, "tests/sim/leat-sim", f"""[ $2 = {bad} ] && failed=true || failed=false
printf '{row}\\n' $2 $failed; ! $failed""")
        done = quietly(gates.sim, "sim", folder, 1, first)
        return done["passed"], [failure["name"] for failure in done["failed"]]
    check(seeds_run(2, bad=2) == seeds_run(50, bad=2) == (0, ["seed 2: C2"]), "the failure is forgotten")
    check([seeds_run(50, bad=0), seeds_run(50, bad=0)] == [(2, []), (1, [])], "a fixed seed runs once more")


def sim_sees_a_crash(folder):
    program(folder, "tests/sim/leat-sim", "echo it broke >&2\nexit 3\n")
    done = quietly(gates.sim, "sim", folder, 9, 1)
    check(done["passed"] == 0 and done["failed"][0]["words"] == ["it broke"], str(done))


def sim_keeps_what_became_smaller(folder):
    row = SEED.format(seed=2, failed="true", invariant="C2")
    program(folder, "tests/sim/leat-sim", f"""case "$*" in
*--json*) echo '{row}'; exit 1;;
*"--shrink {folder}/leat-sim-2.replay --shrink-seconds 1") echo '  C2: it is lost'; echo seed 2 >{folder}/leat-sim-2.replay
  exec sleep 20;;
*) exit 1;;
esac
""")
    before = gates.SHRINK_SECONDS, gates.SEED_SECONDS
    gates.SHRINK_SECONDS = gates.SEED_SECONDS = 1
    try:
        done = quietly(gates.sim, "sim", folder, 1, 1)
    finally:
        gates.SHRINK_SECONDS, gates.SEED_SECONDS = before
    failure = done["failed"][0]
    check(failure["words"][0] == "  C2: it is lost" and "took too long" in failure["words"][1] and
          failure["again"].endswith(f"--replay {folder}/leat-sim-2.replay --trace"), str(failure))


def nothing_to_run_is_refused(folder):
    for gate, option in (("sim", "--count"), ("chaos", "--minutes"), ("fuzz", "--seconds")):
        done = subprocess.run([sys.executable, gates.__file__, gate, "--build", folder, option, "0"],
                              capture_output=True, text=True, check=False)
        check(done.returncode == 2 and "more than nothing" in done.stderr, f"{gate}: {done}")


def with_command(name, command, function, *arguments, **options):
    before = getattr(gates, name)
    setattr(gates, name, [command])
    try:
        return quietly(function, *arguments, **options)
    finally:
        setattr(gates, name, before)


def planted_counts(folder):
    good, bad = '{"bug":"a","caught":true,"broken":null}', '{"bug":"b","caught":false,"broken":null}'
    for text, passed, failures in ((f"echo '{good}'", 1, 0), (f"echo '{good}'; echo '{bad}'; exit 1", 1, 1),
                                   (f"echo '{bad}'", 0, 1), ("exit 2", 0, 1)):
        done = with_command("PLANTED", program(folder, "planted", text + "\n"), gates.planted, "planted", folder, [])
        check(done["passed"] == passed and len(done["failed"]) == failures, f"{text}: {done}")
        check(not failures or "exit 2" in text or "planted b --build" in done["failed"][0]["again"], str(done))


def chaos_counts(folder):
    row = ('{"row":"%s","injected":2,"offered":9,"acknowledged":8,"due":4,"lost":0,"duplicated":0,"reordered":0,'
           '"fs":"xfs","again":"--seed 5 --minutes 0.5","longest_gap_ms":7.0,"result":"%s"}')
    listed = "\n".join(f"R{number} 3 nodes\nR{number}-other 3 nodes" for number in range(8))
    command = program(folder, "chaos", f"""case "$*" in
--list) cat <<'ROWS'
{listed}
ROWS
;;
*R2*) echo '{row % ("R2", "ok")}';;
*) echo '{row % ("R1", "ok")}'; echo '{row % ("R5", "FAILED: it is lost")}'; exit 1;;
esac
""")
    before, os.geteuid = os.geteuid, lambda: 0
    try:
        done = with_command("CHAOS", command, gates.chaos, "chaos", folder, 1, 5)
        short = with_command("CHAOS", command, gates.chaos, "chaos", folder, 1, 6)
    finally:
        os.geteuid = before
    check("--row R1 R5" in done["command"], f"other rows than the seed says: {done['command']}")
    check(done["passed"] == 1 and done["counts"] == {"rows": 2}, str(done))
    check(done["failed"][0]["again"].endswith("chaos --seed 5 --minutes 0.5"), str(done["failed"]))
    check([row["name"] for row in short["failed"]] == ["1 rows ran of 2 at least"], str(short["failed"]))


def fuzz_counts(folder):
    row = {"target": "wire", "executions": 50, "edges": 3, "features": 4, "inputs": 5, "new": 1, "passed": False,
           "result": "assertion failed", "input": "found/wire-1"}
    command = program(folder, "fuzz", f"cat <<'T'\n{json.dumps({'targets': [row]})}\nT\nexit 1\n")
    done = with_command("FUZZ", command, gates.fuzz, "fuzz", folder, 1)
    check(done["counts"] == {"targets": 1, "executions.wire": 50} and done["passed"] == 0, str(done))
    check(done["failed"][0]["again"].endswith("fuzz_wire found/wire-1"), str(done["failed"]))
    done = with_command("FUZZ", program(folder, "fuzz", "exit 0\n"), gates.fuzz, "fuzz", folder, 1)
    check(len(done["failed"]) == 1, "no table, and it passed")


# ---- the comparison of speeds ----

def ab_judges(_folder):
    old = [10.0, 11.0, 12.0]
    for new, more_is_better, verdict in (([12.5, 13.0, 12.1], False, "LOSS"), ([11.0, 12.0, 30.0], False, "within the"),
                                         ([9.0, 9.5, 10.5], True, "LOSS"), ([9.0, 9.5, 12.0], True, "within the"), ([9.0, 9.0, 9.9], False, "gain"),
                                         ([13.0, 13.0, 11.5], True, "gain"), (old, True, "within the")):
        check(ab.judge(old, new, more_is_better)[1].startswith(verdict), f"{new}: not {verdict}")


def ab_measures_in_turns(folder):
    sides = []
    for side in "AB":
        program(folder, f"{side}/bench/logbench", f"""echo {side} >>{folder}/order
echo '{{"errors":0,"appends":5,"appends_per_s":100,"latency_us":{{"p50":7}},"cpu_us_per_append":1}}'
""")
        sides.append(quietly(ab.Side, os.path.join(folder, side), side, folder))
    values = quietly(ab.measure, sides, type("Given", (), {"rounds": 3, "seconds": 1, "runs": ab.RUNS, "idle": None}),
                     folder)
    with open(os.path.join(folder, "order"), encoding="utf-8") as file:
        check(file.read().split() == ["A", "B"] * 4 + ["B", "A"] * 4 + ["A", "B"] * 4, "not in turns")
    check(len(values) == 5 and all(len(row) == 3 for pair in values.values() for row in pair), str(values))


# ---- the fault model ----

def text_of(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def the_fault_model_is_what_is_played(_folder):
    """docs/internals/faults.md against the simulator's tables and the rows of chaos."""
    table = re.findall(r"^\| ([PNDKMO]\d+) \|(?:[^|]*\|){2} ([^|]*) \| ([^|]*) \|$", text_of("docs/internals/faults.md"), re.M)
    simulated = {row: cell.split(", ") for row, cell, _ in table if cell != "-"}
    real = {row for _, _, cell in table if cell != "-" for row in cell.split(", ")}
    numbers = set(re.findall(r"X\((\w+),[\s\\]+\"", text_of("tests", "sim", "draw.h")))
    counted = set(re.findall(r"X\(\w+, ([PNDKMO]\d+)\)", text_of("tests", "sim", "faults", "faults.h")))
    listed = subprocess.run([*gates.CHAOS, "--list"], capture_output=True, text=True, check=True).stdout
    named = re.findall(r"^\| ([PNDKMO]\d+) ", text_of("docs/internals/faults.md"), re.M)
    check(named and [row for row, _, _ in table] == named and len(set(named)) == len(named),
          f"a row is malformed or doubled: {named}")
    check(set(simulated) == counted, f"the simulator has or lacks {sorted(set(simulated) ^ counted)}")
    unknown = {name for cell in simulated.values() for name in cell} - numbers
    check(not unknown, f"no numbers of the simulator: {sorted(unknown)}")
    differ = real ^ {line.split()[0] for line in listed.splitlines()}
    check(not differ, f"chaos has or lacks {sorted(differ)}")


def main():
    tests = [summary_adds_all, summary_names_the_slowest_tests, summary_sees_fewer_subtests, summary_sees_fewer_seeds,
             summary_sees_a_gate_that_left_nothing, summary_sees_a_gate_without_a_number, summary_excuses_what_needs_root,
             summary_excuses_a_toolchain_outside_ci, summary_says_why_at_the_end,
             sim_counts, sim_misses_a_row, sim_misses_encryption, sim_misses_tiering,
             sim_sees_a_failed_seed,
         sim_tries_a_failed_seed_first, sim_sees_a_crash, sim_keeps_what_became_smaller,
             nothing_to_run_is_refused, planted_counts, chaos_counts, fuzz_counts,
             ab_judges, ab_measures_in_turns, the_fault_model_is_what_is_played]
    return tap.run_tests(tests)


if __name__ == "__main__":
    sys.exit(main())
