#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What each feature's load costs under the rack profile's timers, counted in the simulator (TAP).

Usage: test_timers.py [WORD...]. The cases with 1,000 logs run only if a word is "elections".
"""
import functools
import json
import os
import subprocess
import sys
from collections.abc import Callable

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))
import tap  # noqa: E402

# `planted` names the folder of a program with a bug in LEAT_GATEWAYS.
SIM = os.path.join(os.environ.get("LEAT_GATEWAYS", os.environ["LEAT_BUILD"]), "tests", "sim", "leat-sim")
HEARTBEAT = 3  # enum leat_wire_kind
TRANSACTIONS = {"txn_ppm": 1000000, "txn_logs": 2}
SHARED_CORES = {"pause_ms": 15, "pause_most_ms": 40, "yields": 1, "safety_ms": 300}


def run(**settings: int) -> dict[str, int]:
    """Client 1 is at the leader of log 1 and at a follower of log 2. `bytes` and `messages` lack the heartbeats."""
    done = subprocess.run([SIM, "--seed", os.environ.get("LEAT_TEST_SEED", "1"), "--profile", "load", "--no-shrink",
                           "--json", *(f"--set={key}={value}" for key, value in settings.items())],
                          capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    counts = json.loads(done.stdout.split("costs: ")[1].splitlines()[0])
    counts["heartbeat_bytes"] = counts["bytes"][HEARTBEAT]
    for name in "bytes", "messages":
        counts[name] = sum(counts[name]) - counts[name][HEARTBEAT]
    print(f"# {counts}")
    result = json.loads(done.stdout[done.stdout.index('{"seed"'):].splitlines()[0])
    return {**result["reached"], **{name.split()[1]: count for name, count in result["faults"].items()},
            "acked": result["acked"], **counts}


def at_most(value: float, budget: float) -> None:
    assert 0 < value <= budget, f"{value:.3f}, and the budget is {budget}"


def compare(_folder: str, reaches: str, times: float = 1.15, **settings: int) -> None:
    """The same operations under both timers. `reaches` names the counters that show that they ran."""
    default, rack = run(**settings), run(**settings, rack_timers=1)
    for name in reaches.split():
        assert default[name] > 0 and rack[name] > 0, f"no {name}"
    at_most(rack["bytes"] / default["bytes"], times)
    at_most(rack["messages"] / default["messages"], times)
    assert rack["elections"] == 0 or "moves" in reaches or "transfer" in reaches, "an election began"


def lone_client(_folder: str, budget: int = 2600, appends: int = 8000, **settings: int) -> None:
    """Its transactions have no condition, so nothing may refuse one. The budget is for its node, with heartbeats."""
    counts = run(**TRANSACTIONS, **settings, appends=appends, rack_timers=1)
    assert counts["txn_barred"] + counts["txn_aborted"] + counts["txn_conflicts"] == 0, "one was refused"
    assert counts["txn_published"] > 0.9 * appends  # the client appends where a transaction does not fit
    at_most(counts["first_node_bytes"] / (counts["txn_published"] / 2), budget)


def lost_parts(_folder: str, **settings: int) -> None:
    """The rows abort together, long before the parts would arrive."""
    counts = run(**TRANSACTIONS, **settings, appends=1000, safety_ms=100, no_parts_ms=500)
    assert counts["txn_aborted"] == 500, f"{counts['txn_aborted']} of 500 aborted"


def dead_peer(_folder: str) -> None:
    """In each millisecond, two nodes send each other a heartbeat and a reply, and the dead one a heartbeat."""
    counts = run(idle_logs=60, outage=1, appends=100, safety_ms=300, rack_timers=1)
    at_most(counts["heartbeat_bytes"] / (counts["ns"] / 1e6), 6 * 144 * 1.15)


def no_majority(_folder: str) -> None:
    """The last node's logs ask for votes all the time. The first 110 ms of that are not thinned out."""
    default, rack = (run(idle_logs=30, outage=3, safety_ms=2000, rack_timers=timers) for timers in (0, 1))
    at_most(rack["messages"] / default["messages"], 4)


def elections(_folder: str, within_ms: int, **settings: int) -> None:
    """All nodes restart."""
    counts = run(**settings, idle_logs=1000, outage=2, appends=10)
    at_most(counts["led_ns"] / 1e6, within_ms)
    at_most(counts["elections"], 1200)
    at_most(counts["bytes"] + counts["heartbeat_bytes"], 10e6)


def case(test: Callable[..., None], name: str, *arguments: object,
         **settings: float) -> tuple[str, Callable[[str], None]]:
    return f"{test.__name__} {name}", lambda folder: test(folder, *arguments, **settings)


feature = functools.partial(case, compare)
CASES = [
    case(lone_client, "under load", appends=16000),
    case(lone_client, "on busy cores", appends=16000, message_ns=4000),
    case(lone_client, "on shared cores", **SHARED_CORES),
    case(lone_client, "on a slow network", appends=4000, bandwidth_kib_ms=10),
    case(lone_client, "whose parts are late", 3000, appends=1000, no_parts_ms=50),
    case(lost_parts, "default"),
    case(lost_parts, "rack", rack_timers=1),
    case(dead_peer, "heartbeats"),
    case(no_majority, "votes"),
    feature("appends", "forwards_in packs", appends=10000),
    feature("appends one at a time", "forwards_in", 1.35, appends=300, in_flight=1),
    feature("appends on slow disks", "forwards_in", 1.6, appends=100, in_flight=1, write_us=3000),
    tap.slow(feature("large appends", "pieces_retained", appends=300, payload_bytes=60000, clients=3)),
    feature("appends on shared cores", "pause", appends=2000, payload_bytes=8000, clients=3, **SHARED_CORES),
    tap.slow(feature("conditional appends", "conditions_met", condition_ppm=500000, clients=3)),
    tap.slow(feature("tail queries", "tail", tail_ms=1, clients=3)),
    feature("transactions", "txn_published", appends=8000, txn_ppm=1000000, txn_logs=4, logs=4, clients=3),
    feature("transactions one at a time", "txn_published", 1.2, **TRANSACTIONS, appends=400, in_flight=1, clients=8),
    feature("transactions with conditions", "txn_published txn_aborted", txn_ppm=1000000, txn_condition_ppm=300000,
            logs=4, clients=3, appends=3000, in_flight=16),
    tap.slow(feature("topics, groups and compaction", "compactions feed_records", 1.5, stream_ms=100000,
                     safety_ms=3000)),
    tap.slow(feature("trims", "trimmed followed", trim_ms=10, payload_bytes=4000, safety_ms=300, readers=2)),
    tap.slow(feature("tail caches", "caches followed", 1.3, joiners=2, readers=4, clients=5, payload_bytes=4000)),
    tap.slow(feature("client nodes", "caches followed", 1.25, client_nodes=2, clients=2, readers=2, appends=10000,
                     safety_ms=600)),
    tap.slow(feature("transfers", "transfer", 1.2, transfer_ms=10, payload_bytes=8000, clients=3, safety_ms=200,
                     appends=2000)),
    tap.slow(feature("moves and catch-up", "moves joint", 1.4, joiners=2, reshape_ms=50, reshapes=8, payload_bytes=8000,
                     safety_ms=500, appends=2000)),
    tap.slow(feature("tiering", "tiers", tier_ms=100000, payload_bytes=30000, appends=500, safety_ms=1000, readers=2)),
    tap.slow(feature("encryption", "sealed", encrypt=1, clients=3, payload_bytes=1000)),
    tap.slow(feature("idle logs", "acked", idle_logs=100)),
    tap.slow(feature("backups", "backup_cuts", backups=2, backup_ms=30, safety_ms=300, clients=3)),
    case(elections, "on slow disks", 800, write_us=20000),
    case(elections, "on a slow network", 3000, bandwidth_kib_ms=1),
    case(elections, "on a long and lossy network", 3000, bandwidth_kib_ms=1, queue_kib=16, delay_us=10000),
    case(elections, "in a rack", 100, rack_timers=1, bandwidth_kib_ms=120),
]

if __name__ == "__main__":
    sys.exit(tap.run_tests([(name, test) for name, test in tap.of_stage(CASES)
                            if all(word in name for word in sys.argv[1:]) and
                            name.startswith("elections") == ("elections" in sys.argv)]))
