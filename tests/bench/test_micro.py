#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Instructions an operation hold their budget, and bench/micro would say if they did not (TAP).
Usage: test_micro.py BUILD GCC_VERSION|one-core"""
import json
import os
import runpy
import subprocess
import sys
import tempfile

BUILD = sys.argv[1]
COUNTED = tempfile.NamedTemporaryFile("w+", prefix="leat-test-counted-")  # by the first test
HERE = os.path.dirname(os.path.abspath(__file__))
BENCH = os.path.join(HERE, "..", "..", "bench")
sys.path.insert(0, os.path.dirname(HERE))
import tap  # noqa: E402


def micro(*words, budget=None):
    more = ["--budget", budget] if budget else []
    return subprocess.run([os.path.join(BENCH, "micro"), "--build", BUILD, *more, *words], capture_output=True, text=True)


def rows():
    with open(os.path.join(BENCH, "micro.budget"), encoding="utf-8") as file:
        return [line.rsplit(None, 1) for line in file if not line.startswith("#")]


def held(_folder):
    done = micro("--json")
    COUNTED.write(done.stdout)
    COUNTED.flush()
    assert done.returncode == 0, done.stderr
    assert all(row["ticks"] > 0 and row["instructions"] > 0 for row in json.loads(done.stdout)), done.stdout


def refuses(folder, changed, *words):
    budget = os.path.join(folder, "budget")
    with open(budget, "w", encoding="utf-8") as file:
        file.writelines(f"{name} {count}\n" for name, count in changed)
    done = micro("--counted", COUNTED.name, budget=budget)
    assert done.returncode == 1 and all(word in done.stderr for word in words), f"{done.returncode} {done.stderr}"
    assert done.stderr.count("\n") == 1, f"one is wrong: {done.stderr}"


def growth_is_told(folder):
    changed = rows()
    changed[0][1] = str(int(int(changed[0][1]) / 1.07))
    refuses(folder, changed, changed[0][0], "over its budget")


def a_gain_that_could_be_lost_again_is_told(_folder):
    judge = runpy.run_path(os.path.join(BENCH, "micro"))["judge"]
    said = judge({"cheap": 100, "held": 100, "dear": 100}, {"cheap": 103, "held": 102, "dear": 95})
    assert "cheaper" in said["cheap"] and "--rewrite" in said["cheap"], said
    assert said["held"] is None and "over its budget" in said["dear"], said


def an_operation_without_budget_is_told(folder):
    refuses(folder, rows()[1:], rows()[0][0], "no budget")


def a_budget_without_operation_is_told(folder):
    refuses(folder, rows() + [["an operation of old", "100"]], "an operation of old", "not counted")


def a_broken_budget_is_told(folder):
    refuses(folder, [["frame", "cheap"]], "expected")


def one_core(_folder):
    done = micro("--one-core")
    assert done.returncode == 0, done.stderr
    found = [line.strip("| ").split(" | ") for line in done.stdout.splitlines()[2:]]
    assert {row[1] for row in found} == {"1", "16", "256"} and all(float(row[3]) > 0 for row in found), done.stdout


TESTS = [held, growth_is_told, a_gain_that_could_be_lost_again_is_told, an_operation_without_budget_is_told, a_budget_without_operation_is_told,
         a_broken_budget_is_told]


if __name__ == "__main__":
    if sys.argv[2] == "one-core":
        sys.exit(tap.run_tests([one_core]))
    lacking = f"needs a toolchain: the budget counts the instructions of gcc 16, not {sys.argv[2]}"
    sys.exit(tap.run_tests(TESTS, lacking=not sys.argv[2].startswith("16.") and lacking))
