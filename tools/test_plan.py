#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What tools/test.sh wants to know of a build.

  test_plan.py BUILD tests KIND     the tests of that kind, a line each, the longest first:
                                    beside  may run beside others
                                    alone   one at a time, whatever computes meanwhile
                                    quiet   with nothing beside them: they measure, or count elections
                                    nodes   of sanitized nodes
  test_plan.py BUILD sanitized      the targets that the tests under sanitizers need
  test_plan.py BUILD warnings       has the compiler read each source that was not built; exit status 1: it objects
"""
import concurrent.futures
import json
import os
import shlex
import subprocess
import sys


def read(build, name):
    with open(os.path.join(build, name), encoding="utf-8") as file:
        return json.load(file)


def suites_of(test):
    return {suite.split(":")[-1] for suite in test["suite"]}


def kind_of(test):
    suites = suites_of(test)
    return "nodes" if "nodes" in suites else "beside" if test["is_parallel"] else "quiet" if "quiet" in suites else "alone"


def tests(build, kind):
    for test in sorted(read(build, "meson-info/intro-tests.json"), key=lambda test: -test["priority"]):
        if kind_of(test) == kind:
            print(test["name"])


def sanitized(build):
    needed = {target for test in read(build, "meson-info/intro-tests.json") for target in test["depends"]
              if kind_of(test) == "nodes" or not suites_of(test) & {"unsanitized", "long"}}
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
    questions = {("tests", 4): tests, ("sanitized", 3): sanitized, ("warnings", 3): warnings}
    question = questions.get(("".join(sys.argv[2:3]), len(sys.argv)))
    sys.exit(question(sys.argv[1], *sys.argv[3:]) if question else __doc__)
