#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Non-blocking clients, calls, flat records and feeds: the cases of async.c, with both kinds of wake-up."""
import os
import subprocess
import sys

import folders  # noqa: F401
from cluster import BUILD, CALM, LEAT, PATIENCE, check, must_run, run_tests, slow

CASES = {"placements": "placements are typed, and the library knows its version",
         "silent": "nothing blocks while the node is silent, and all goes on afterwards",
         "stopped": "a stopped request leaves no wrong reply behind",
         "calls": "calls run beside appends, and waiting functions are refused",
         "flat": "flat records are checked, appended and read",
         "group": "a group's feed commits, leaves and survives a fork"}


def cases(*names):
    def test(cluster):
        node = cluster.start()
        for name in names:
            done = must_run(os.path.join(BUILD, "tests/system/async"), node.socket, str(node.process.pid), name,
                            timeout=120 * PATIENCE)
            if name == "placements":
                check(f"leat {done.stdout}" == subprocess.check_output([LEAT, "--version"], text=True), done.stdout)
    return test


if __name__ == "__main__":
    sys.exit(run_tests([*((title, cases(name), {"count": 1, **CALM}) for name, title in CASES.items()),
                        (slow("the same with a node that polls"), cases(*CASES),
                         {"count": 1, "idle": "sleep", **CALM})]))
