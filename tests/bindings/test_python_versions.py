#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The Python binding has one wheel for all versions. Whichever builds it, its tests must pass on the others (TAP)."""
import os
import sys
from functools import partial

from binding import SMALL, SOURCE, run, running_cluster, tap, toolchain

# Python 3.11 counts the references to None, and ends when there are none left.
RETURN_NONE = """
import leat, sys
with leat.attach() as client:
    log, before = client.log("default"), sys.getrefcount(None)
    for _ in range(500):
        list(log.read(start=log.append(b"x")))
    assert sys.getrefcount(None) > before - 500
"""


def passes(builder, runner, cluster):
    builder, runner = (toolchain(f"python{name}")["LEAT_PYTHON"] for name in (builder, runner))
    folder, out = SOURCE / "bindings/python", f"{cluster.dir}/out"
    os.mkdir(out)
    within = partial(run, cwd=folder, LEAT_OUT=out, LEAT_SCRATCH=cluster.dir, LEAT_SOCKET=cluster.nodes[0].socket)
    within(folder / "dev.sh", "build", LEAT_PYTHON=builder)
    within(runner, "-c", RETURN_NONE, cwd=out)
    within(folder / "dev.sh", "test", LEAT_PYTHON=runner)


if __name__ == "__main__":
    sys.exit(tap.run_tests([(f"built by {builder}, and run by {runner}", partial(passes, builder, runner))
                            for builder, runner in (("3.12", "3.11"), ("3.15", "3.11"), ("3.11", "3.15"))],
                           lambda: running_cluster(**SMALL)))
