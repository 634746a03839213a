#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""libleat's instructions for a pipelined append, counted by callgrind against a real node (TAP).

The count is that of the whole process: its start, its own loop, the append and the result. The budgets hold with and
without link-time optimization."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))
from cluster import BUILD, CALM, check, must_run, read_file, run_tests  # noqa: E402

APPENDS = 300000
BUDGETS = {"single": 360, "nonblocking": 360, "bulk nonblocking": 400, "bulk keyed": 510}


def instructions(cluster, mode):
    counts = os.path.join(cluster.dir, "callgrind.out")
    must_run("valgrind", "--tool=callgrind", f"--callgrind-out-file={counts}",
             os.path.join(BUILD, "bench", "micro_client"), cluster.nodes[0].socket, mode, str(APPENDS), timeout=120)
    return int(re.search(r"^(?:totals|summary): (\d+)", read_file(counts), re.M).group(1)) / APPENDS


def budgets_hold(cluster):
    cluster.start()
    cluster.leader()
    counted = {mode: round(instructions(cluster, mode)) for mode in BUDGETS}
    print(f"# {counted}")
    check(all(0 < counted[mode] <= budget for mode, budget in BUDGETS.items()), f"{counted} exceeds {BUDGETS}")


if __name__ == "__main__":
    sys.exit(run_tests([("an append's instructions in the client", budgets_hold,
                         {"count": 1, "idle": "block", **CALM})]))
