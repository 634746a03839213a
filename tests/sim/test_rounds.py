#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a client at full speed costs three nodes with modelled disks, counted in the simulator (TAP).

Usage: test_rounds.py [WORD...]
"""
import sys

from test_timers import at_most, case, run, tap

WINDOW = 4096
FLOOD = {"yields": 2, "logs": 1, "appends": 1, "flood_ms": 1, "flood_appends": 50 * WINDOW, "flood_window": WINDOW,
         "append_ns": 100, "ring_kib": 2048, "segment_kib": 8192, "arena_kib": 16384, "window_kib": 4096}


def budgets(_folder: str, **settings: int) -> None:
    """For 4,096 appends. Each message counts as a datagram, heartbeats too."""
    counts = run(**FLOOD | settings)
    assert counts["acked"] > FLOOD["flood_appends"], "the flood did not end"
    at_most(counts["flushes"] / counts["acked"] * WINDOW, 16)
    at_most(counts["other_nodes_messages"] / counts["acked"] * WINDOW, 8)


def nothing_waits(_folder: str, counters: str, **settings: int) -> None:
    counts = run(**FLOOD | settings)
    assert counts["acked"] >= 200, "nothing was appended"
    for name in counters.split():
        assert counts[name] == 0, f"{name} is {counts[name]}"


def lone_appends(_folder: str, **settings: int) -> None:
    """A follower that was preempted for three appends has a large round before it, so a few writes may wait."""
    counts = run(**FLOOD | settings)
    assert counts["acked"] >= 200 and counts["bursts_held"] == 0, "nothing was appended, or a burst was held"
    assert counts["writes_delayed"] <= counts["acked"] / 25, f"writes_delayed is {counts['writes_delayed']}"


LIGHT = {"flood_ms": 0, "appends": 200}
CASES = [
    case(budgets, "durable"),
    case(budgets, "on fast disks", write_us=50, write_jitter_us=20),
    case(budgets, "in bulk", flood_bulk=1, write_us=50, write_jitter_us=20),
    case(budgets, "where replicated appends are allowed", replicated_ppm=1),
    case(nothing_waits, "at a follower", "bursts_held", logs=2, flood_appends=4 * WINDOW),
    case(nothing_waits, "with a small window", "bursts_held", in_flight=128, flood_window=128, flood_appends=WINDOW),
    case(lone_appends, "do not wait", **LIGHT, in_flight=1, payload_bytes=8000),
]

if __name__ == "__main__":
    sys.exit(tap.run_tests([(name, test) for name, test in CASES if all(word in name for word in sys.argv[1:])]))
