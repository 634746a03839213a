#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every kind of client together on five encrypted nodes, a client node and a standby, under loss, faults and
operator actions.

Each round runs one action under all loads, audits what they wrote, and deletes it. Between the forced recoveries,
the first node, its programs and the standby never restart, so their memory and descriptors must level off. So must
the disk use. One node is always denied io_uring. In every second round, one node is sick too.
Needs root.
"""
import argparse
import contextlib
import json
import random
import sys
import time
from pathlib import Path

from mixed_rack import NODES, MixedRack  # it sets the import path
import subjects
from cluster import BUILD, check, run_tests
from growth import ROUNDS_TO_JUDGE, check_judge, check_judge_until_level, judge_until_level, print_medians
from links import enter_namespace
from mixed_actions import ACTIONS, recover
from rack import cluster_settings
from sicknesses import SICKNESSES, sick_node
from tap import fresh_seed
from usage import usage

MINUTES_TO_JUDGE = 30  # such a run goes on until it has enough rounds
SAMPLES = Path(BUILD, "endurance-samples.jsonl")  # a line for each round


def shuffled_forever(rng, names):
    """Each name comes once before any comes again."""
    while True:
        yield from rng.sample(list(names), len(names))


def play_round(rack, rng, title, action, sickness=None):
    began = time.monotonic()
    print(f"# {title}", end="", flush=True)
    try:
        with sick_node(rack, rng, sickness) if sickness else contextlib.nullcontext():
            rack.begin_load()
            print(f" {action(rack, rng)}", end="", flush=True)
        rack.end_load()
        rack.audit()
    finally:
        print(f" ({time.monotonic() - began:.1f} s)", flush=True)


def judge_rounds(rack, rng, names, minutes):
    """Samples the usage after each round."""
    samples, end = [], time.monotonic() + 60 * minutes
    least = ROUNDS_TO_JUDGE if minutes >= MINUTES_TO_JUDGE else len(names)
    order, sicknesses = shuffled_forever(rng, names), shuffled_forever(rng, SICKNESSES)

    def add_sample():
        name, sickness = next(order), next(sicknesses) if len(samples) % 2 else None
        play_round(rack, rng, f"round {len(samples) + 1}: {name}", ACTIONS[name], sickness)
        samples.append(usage(rack))
        SAMPLES.write_text("".join(f"{json.dumps(each)}\n" for each in samples), encoding="utf-8")

    print(f"# the samples are in {SAMPLES}", flush=True)
    try:
        while len(samples) < least or time.monotonic() < end:
            add_sample()
        judge_until_level(samples, add_sample)
    finally:
        print_medians(samples)


def print_last_lines(rack):
    for gateway in rack.cluster.gateways:
        if gateway.process:
            print(f"# leat-{gateway.kind} {gateway.node.id}: {gateway.said()[-1500:]}", file=sys.stderr)
    if rack.standby:
        for path in *Path(rack.cluster.dir).glob("serve*.log"), *Path(rack.standby.cluster.dir).glob("*.log"):
            print(f"# {path.name}: {path.read_text()[-1500:]}", file=sys.stderr)


def endure(cluster, given):
    rng, rack = random.Random(given.seed), MixedRack(cluster)
    try:
        rack.start()
        # A forced recovery restarts every node and the standby's follower, which would hide their leaks. So one
        # comes before the samples, and a long run has another after them, when the cluster has aged.
        play_round(rack, rng, "forced recovery", recover)
        if given.minutes:
            for service in rack.services:
                service.fill()
        judge_rounds(rack, rng, given.only, given.minutes)
        check(subjects.base_of(rack.home, "table.0") > 0 and rack.store.objects, "nothing was compacted, or tiered")
        if given.minutes:
            play_round(rack, rng, "forced recovery", recover)
        print(f"# the readers with bookmarks: {dict(rack.readers.counts)}")
        rack.site.stop_gateways()
    except Exception:
        print_last_lines(rack)
        raise
    finally:
        rack.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=fresh_seed(), help="fixes the order of the actions")
    parser.add_argument("--minutes", type=float, default=0, help="repeat the actions for so long")
    parser.add_argument("--only", nargs="+", choices=ACTIONS, default=list(ACTIONS), metavar="ACTION",
                        help="choose among these actions")
    given = parser.parse_args()
    check_judge()
    check_judge_until_level()
    enter_namespace()
    del sys.argv[1:]  # run_tests would choose tests by these words
    return run_tests([(f"mixed load of seed {given.seed}", lambda cluster: endure(cluster, given),
                       cluster_settings(NODES, balance_after="10s"))])


sys.exit(main())
