#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""For tools/test.sh: prints the targets of one build that the selected jobs need, or checks clang's warnings."""
import concurrent.futures
import json
import os
import shlex
import subprocess
import sys

from test_jobs import SHORT_GROUPS, read, selected, selection_parser


def targets(build, given):
    jobs = selected(given)
    needed = {target for job in jobs if job.build == build for target in job.targets}
    if build.name == "plain" and given.groups != ["first"]:
        tested = {target for test in read(build, "tests") for target in test["depends"]}
        needed |= {os.path.relpath(target["filename"][0], build) for target in read(build, "targets")
                   if target["installed"] or (target["build_by_default"] and target["id"] not in tested)}
        if any(job.build.name == "sanitized" or not (given.only or job.group in SHORT_GROUPS) for job in jobs):
            needed.add("all")
    return sorted(needed)


def warnings(build):
    """Has the compiler read each source that was not built. Returns 1 if it objects."""
    rows = json.loads((build / "compile_commands.json").read_bytes())
    built = {row["file"] for row in rows if os.path.exists(os.path.join(build, row["output"]))}
    left = {row["file"]: shlex.split(row["command"]) for row in reversed(rows) if row["file"] not in built}

    def objects_to(source):
        words = left[source]
        return subprocess.run([*words[:words.index("-MD")], "-fsyntax-only", source], cwd=build, check=False).returncode != 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return int(any(list(pool.map(objects_to, left))))


if __name__ == "__main__":
    parser = selection_parser(__doc__)
    parser.add_argument("--targets", metavar="BUILD", help="plain, sanitized, dassert or fuzz")
    parser.add_argument("--warnings", metavar="BUILD")
    given = parser.parse_args()
    if given.warnings:
        sys.exit(warnings(given.builds / given.warnings))
    print(*targets(given.builds / given.targets, given))
