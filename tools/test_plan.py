#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What tools/test.sh wants to know of a build.

  test_plan.py BUILD short          the default targets, without those that only other stages need
  test_plan.py BUILD first          the targets that this stage needs
  test_plan.py BUILD sanitized      likewise
  test_plan.py BUILD warnings       has the compiler read each source that was not built; exit status 1: it objects
"""
import concurrent.futures
import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

from test_jobs import read, tests_of


def targets(build, stage):
    needed = {target for test in tests_of(build, stage) for target in test["depends"]}
    tested = {target for test in read(build, "tests") for target in test["depends"]}
    for target in read(build, "targets"):
        is_default = target["installed"] or (target["build_by_default"] and target["id"] not in tested)
        if target["id"] in needed or (stage == "short" and is_default):
            print(os.path.relpath(target["filename"][0], os.path.realpath(build)))


def warnings(build):
    rows = json.loads((build / "compile_commands.json").read_bytes())
    built = {row["file"] for row in rows if os.path.exists(os.path.join(build, row["output"]))}
    left = {row["file"]: shlex.split(row["command"]) for row in reversed(rows) if row["file"] not in built}

    def objects_to(source):
        words = left[source]
        return subprocess.run([*words[:words.index("-MD")], "-fsyntax-only", source], cwd=build, check=False).returncode != 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return int(any(list(pool.map(objects_to, left))))


if __name__ == "__main__":
    if sys.argv[2:] in (["first"], ["short"], ["sanitized"]):
        sys.exit(targets(Path(sys.argv[1]), sys.argv[2]))
    sys.exit(warnings(Path(sys.argv[1])) if sys.argv[2:] == ["warnings"] else __doc__)
