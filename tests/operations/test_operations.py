#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random sequences of operator actions under load. Every success that a command reports must be true.

A seed fixes the actions and their choices, not the timing. Needs root.
"""
import argparse
import random
import sys
import time
from functools import partial

import subjects  # noqa: F401 (it sets the import path)
import actions
import pipeline_rack
from cluster import run_tests
from links import enter_namespace
from rack import FOUNDERS, Rack, cluster_settings
from tap import fresh_seed

LOADS = {"pipeline": (pipeline_rack.PipelineRack, pipeline_rack.ACTIONS), "subjects": (Rack, actions.ACTIONS)}


def draw(rng, names, steps):
    """Every action occurs once before any is drawn freely."""
    return (rng.sample(names, len(names)) + rng.choices(names, k=steps))[:steps]


def sequence(load, seed, names, steps, cluster):
    kind, known = LOADS[load]
    rng, rack = random.Random(seed), kind(cluster)
    try:
        rack.start()
        for name in draw(rng, names, steps or len(names)):
            began = time.monotonic()
            print(f"# seed {seed}: {name}", end="", flush=True)
            try:
                print(f" {rack.step(known[name], rng)}", end="")
            finally:
                print(f" ({time.monotonic() - began:.1f} s)", flush=True)
        rack.finish()
    except Exception:
        for gateway in cluster.gateways:
            if gateway.port:
                print(f"# leat-{gateway.kind}: {gateway.said()[-2000:]}", file=sys.stderr)
        raise
    finally:
        rack.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=fresh_seed(), help="of the first sequence")
    parser.add_argument("--steps", type=int, help="actions in a sequence (default: each once)")
    parser.add_argument("--minutes", type=float, default=0, help="start sequences with further seeds for so long")
    parser.add_argument("--only", nargs="+", choices=[*(actions.ACTIONS | pipeline_rack.ACTIONS)], metavar="ACTION")
    parser.add_argument("--load", nargs="+", choices=list(LOADS), default=list(LOADS))
    given = parser.parse_args()
    chosen = {load: [name for name in given.only or LOADS[load][1] if name in LOADS[load][1]] for load in given.load}
    if not any(chosen.values()):
        parser.error("--only names no action of that --load")
    enter_namespace()
    del sys.argv[1:]  # run_tests would choose tests by these words
    end = time.monotonic() + 60 * given.minutes
    seed = given.seed
    while True:
        failed = run_tests([(f"operator actions of seed {seed} on the {load}",
                             partial(sequence, load, seed, names, given.steps), cluster_settings(FOUNDERS))
                            for load, names in chosen.items() if names])
        if failed or time.monotonic() >= end:
            return failed
        seed += 1


sys.exit(main())
