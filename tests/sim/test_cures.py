#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cure is never worse than the sickness, counted in the simulator (TAP).

Usage: test_cures.py [--fresh COUNT | SEED...]. The run is described in checks/cures.c.
"""
import functools
import json
import os
import random
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))
import tap  # noqa: E402

# `planted` names the folder of a program with a bug in LEAT_GATEWAYS.
SIM = os.path.join(os.environ.get("LEAT_GATEWAYS", os.environ["LEAT_BUILD"]), "tests", "sim", "leat-sim")
ON, OFF, DEAD_REMOTE, DEAD_LOCAL = range(4)
MAJORITY = 4  # of seven pairs of runs
SHORT = [76, 136]  # a late port, which costs a handover in one and an election in the other
# Rate limits on a leader's port, flapping links between sites, and slow disks that have no rating yet.
KNOWN = [10200035, 10200097, 10200081, 10200120, 10300104, 10300135, 10300137, 10300139, 10300155, 10300283,
         10200274, 10300401, 10300610, 10400000, 10400095, 10400149, 10600409, 10700050, 11000070, 11000645,
         10300403, 20000126, 20000293, 20000297, 20000441, 20000815, 20000945, 20000992, 21001485, 21001831,
         66797263, 66797499, 66797806, 66797843, 102677789, 102678005, 102678111, 102678309, 102678351,
         451782068, 451782322, 1035171868, 451782360, 1035171980, 1035172170, 30000022, 30001184, 30001303,
         30001466, 31000103, 31000579, 31000055, 3275352648]


def run(seed, cures, shift=0):
    done = subprocess.run([SIM, "--seed", str(seed), "--profile", "cures", "--no-shrink", "--set", f"cures={cures}",
                           "--set", f"cures_shift={shift}"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[:600] + done.stderr
    return json.loads(done.stdout.split("cures: ")[1].splitlines()[0])


def compare(cured, left):
    assert cured["rate"] >= 0.8 * left["rate"]
    # A cure that ends stalls raises the rate, but the plain median does not see stalls.
    ends_stalls = cured["rate"] > left["rate"] and cured["weighted_us"] <= 1.25 * left["weighted_us"]
    assert cured["median_us"] <= 1.25 * left["median_us"] or ends_stalls


def is_within_budgets(cured, left):
    try:
        compare(cured, left)
    except AssertionError:
        return False
    return True


def pair(seed, shift=0):
    cured = run(seed, ON, shift)
    left = run(seed, OFF, shift) if cured["was_due"] else cured  # the runs are equal until a cure is due
    print(f"# {cured}\n# without handovers and relays: rate {left['rate']}, median {left['median_us']} us")
    return cured, left


def compare_shifted(seed, missed):
    """A cure also shifts the run's random numbers, so one pair can miss by chance. Most pairs may not."""
    met, misses = 0, 1
    while met < MAJORITY:
        if is_within_budgets(*pair(seed, met + misses)):
            met += 1
        elif (misses := misses + 1) == MAJORITY:
            compare(*missed)


def cure(_, seed):
    cured, left = first = pair(seed)
    if not is_within_budgets(cured, left):
        compare_shifted(seed, first)
    assert cured["handovers"] <= len(cured["faults"])
    # Two faults can take the majority away again and again. Elections then follow whatever the nodes do.
    assert cured["changes"] <= 1 or len(cured["faults"]) == 2
    fault = cured["faults"][0]
    if len(cured["faults"]) == 1 and fault["node"] == fault["partner"] != cured["host"]:
        dead = run(seed, DEAD_LOCAL if cured["leader"] == cured["host"] else DEAD_REMOTE)
        print(f"# with that node dead: rate {dead['rate']}")
        assert cured["rate"] >= 0.8 * dead["rate"]


if __name__ == "__main__":
    if sys.argv[1:2] == ["--fresh"]:
        FIRST = random.randrange(1 << 32)
        SEEDS = [*KNOWN, *range(FIRST, FIRST + int(sys.argv[2]))]
    else:
        SEEDS = [int(word) for word in sys.argv[1:]] or SHORT
    sys.exit(tap.run_tests([(f"seed {seed}", functools.partial(cure, seed=seed)) for seed in SEEDS]))
