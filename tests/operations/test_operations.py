#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Random sequences of operator actions under load. Every success that a command reports must be true.

A seed fixes the actions and their choices, not the timing. Needs root, and Debian's Python for PyMySQL.
"""
import argparse
import random
import sys
import time

import subjects  # noqa: F401 (it sets the import path)
from actions import ACTIONS
from cluster import run_tests
from links import enter_namespace
from members import run
from rack import FOUNDERS, Rack, cluster_settings


def draw(rng, names, steps):
    """Every action occurs once before any is drawn freely."""
    return (rng.sample(names, len(names)) + rng.choices(names, k=steps))[:steps]


def sequence(cluster, seed, names, steps):
    rng, rack = random.Random(seed), Rack(cluster)
    try:
        rack.start()
        rack.verify()
        for name in draw(rng, names, steps):
            began = time.monotonic()
            print(f"# seed {seed}: {name}", end="", flush=True)
            try:
                print(f" {ACTIONS[name](rack, rng)}", end="")
                rack.verify()
            finally:
                print(f" ({time.monotonic() - began:.1f} s)", flush=True)
        rack.stop_load()
        if not any(subject.doubtful for subject in rack.subjects):
            run(rack.home, "verify", "--transactions")
        rack.site.stop_gateways()
    except Exception:
        for gateway in rack.site.gateways.values():
            if gateway.port:
                print(f"# leat-{gateway.kind}: {gateway.said()[-2000:]}", file=sys.stderr)
        raise
    finally:
        rack.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31), help="of the first sequence")
    parser.add_argument("--steps", type=int, default=len(ACTIONS), help="actions in a sequence")
    parser.add_argument("--minutes", type=float, default=0, help="start sequences with further seeds for so long")
    parser.add_argument("--only", nargs="+", choices=list(ACTIONS), default=list(ACTIONS), metavar="ACTION")
    given = parser.parse_args()
    enter_namespace()
    del sys.argv[1:]  # run_tests would choose tests by these words
    end = time.monotonic() + 60 * given.minutes
    seed = given.seed
    while True:
        failed = run_tests([(f"operator actions of seed {seed}",
                             lambda cluster: sequence(cluster, seed, given.only, given.steps),
                             cluster_settings(FOUNDERS))])
        if failed or time.monotonic() >= end:
            return failed
        seed += 1


sys.exit(main())
