#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What tools/test.sh wants to know of a build.

  test_plan.py BUILD short          the default targets, without those that only other stages need
  test_plan.py BUILD sanitized      the targets that the tests under sanitizers need
  test_plan.py BUILD warnings       has the compiler read each source that was not built; exit status 1: it objects
"""
import concurrent.futures
import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

from test_jobs import tests_of


def read(build, name):
    with open(os.path.join(build, name), encoding="utf-8") as file:
        return json.load(file)


def short(build):
    needed = {target for test in tests_of(build, "short") for target in test["depends"]}
    later = {target for test in read(build, "meson-info/intro-tests.json") for target in test["depends"]} - needed
    for target in read(build, "meson-info/intro-targets.json"):
        if target["id"] in needed or target["installed"] or (target["build_by_default"] and target["id"] not in later):
            print(os.path.relpath(target["filename"][0], os.path.realpath(build)))


def sanitized(build):
    needed = {target for test in tests_of(build, "sanitized") for target in test["depends"]}
    for target in read(build, "meson-info/intro-targets.json"):
        if target["id"] in needed:
            print(os.path.relpath(target["filename"][0], os.path.realpath(build)))


def warnings(build):
    rows = read(build, "compile_commands.json")
    built = {row["file"] for row in rows if os.path.exists(os.path.join(build, row["output"]))}
    left = {row["file"]: shlex.split(row["command"]) for row in reversed(rows) if row["file"] not in built}

    def objects_to(source):
        words = left[source]
        return subprocess.run([*words[:words.index("-MD")], "-fsyntax-only", source], cwd=build, check=False).returncode != 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return int(any(list(pool.map(objects_to, left))))


if __name__ == "__main__":
    questions = {("short", 3): short, ("sanitized", 3): sanitized, ("warnings", 3): warnings}
    question = questions.get(("".join(sys.argv[2:3]), len(sys.argv)))
    sys.exit(question(Path(sys.argv[1])) if question else __doc__)
