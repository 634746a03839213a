#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The budgets of the link layer, counted in the simulator (TAP). Usage: test_links.py [WORD...]"""
import functools
import json
import os
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))
import tap  # noqa: E402

# `planted` names the folder of a program with a bug in LEAT_GATEWAYS.
SIM = os.path.join(os.environ.get("LEAT_GATEWAYS", os.environ["LEAT_BUILD"]), "tests", "sim", "leat-sim")
DATAGRAM, HEAD = 1472, 192  # the longest one, and what of it is not the log's
HEARTBEATS = 12 * 144  # bytes in each period, with the replies


@functools.cache
def run(nth=0, **settings):
    """Three nodes with the rack profile's timers. `via=1` puts the client on a follower's host."""
    settings = {"streams": 1, "appends": 2000, "record_bytes": 4000, "via": 0, **settings}
    seed = int(os.environ.get("LEAT_TEST_SEED", "1")) + nth
    done = subprocess.run([SIM, "--seed", str(seed), "--profile", "traffic", "--no-shrink",
                           *(word for key, value in settings.items() for word in ("--set", f"{key}={value}"))],
                          capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[:600] + done.stderr
    counts = json.loads(done.stdout.split("traffic: ")[1].splitlines()[0])
    records = settings["streams"] * settings["appends"] * settings["record_bytes"]
    heartbeats = HEARTBEATS * counts["ns"] / 1e6 / settings.get("heartbeat_ms", 1)
    needed = records * (2 + settings["via"]) * DATAGRAM / (DATAGRAM - HEAD) + heartbeats
    counts["excess"] = round(counts["bytes"] / needed, 3)
    print(f"# {counts}")
    assert counts["role_changes"] == 0, "an election began"
    return counts


def at_most(value, budget):
    assert 0 < value <= budget, f"{value:.3f}, and the budget is {budget}"


def stream(_, **settings):
    """With loss, the seed decides how much is repeated."""
    for nth in range(4 if "loss_ppm" in settings else 1):
        at_most(run(nth, **settings)["excess"], 1.1)


def large_record(_, **settings):
    at_most(run(**{"port_mbit": 100, "via": 1, "appends": 1, "record_bytes": 1 << 20, **settings})["excess"], 1.2)


def incast(_, **settings):
    counts = run(streams=3, appends=3000, **settings)
    at_most(counts["dropped"] / counts["datagrams"], 0.03)
    at_most(0.8, counts["busy_ns"] / 3 / counts["ns"])


def repair(_, delay_us, **settings):
    counts = run(delay_us=delay_us, appends=100, record_bytes=2000, gap_us=delay_us // 2, drop_nth=50, **settings)
    assert counts["dropped"] == 1
    at_most(counts["repair_ns"] / (2000 * delay_us), 3)


def loss(_, **settings):
    at_most(0.7, run(**settings)["ns"] / run(**settings, loss_ppm=10000)["ns"])


def distant_follower(_, **settings):
    at_most(run(**settings, far_us=15000)["ns"] / run(**settings)["ns"], 1.1)


def stuck_disk(_, **settings):
    """Node 3's arena fills. The window that it drops is repeated once, when its disk works again."""
    at_most(run(appends=6000, **settings)["excess"], 1.2)


def deep_queue(_, **settings):
    """The window keeps the queue shorter than an election timeout."""
    at_most(run(queue_kib=8192, **settings)["queued_ns"], 5e6)


def lone_loss(_, **settings):
    """The round trip is 4 us, and nothing follows the lost datagram."""
    counts = run(port_mbit=25000, delay_us=2, in_flight=1, appends=100, record_bytes=1000, gap_us=2000, drop_nth=50,
                 **settings)
    assert counts["dropped"] == 1
    at_most(counts["repair_ns"], 100e3)


def busy_hosts(_, **settings):
    """Workers sleep and are preempted, and nothing is lost. Each append crosses three links."""
    counts = run(port_mbit=25000, delay_us=2, in_flight=1, appends=1000, record_bytes=1000, via=1, **settings)
    at_most(counts["probes"] / 3000, 1 / 22)


def catch_up(_, port_mbit, delay_us, behind_kib, **settings):
    """Node 3 returns, and all that the leader sends passes its own port. One small append is in flight."""
    live = {"own_port": 1, "port_mbit": port_mbit, "delay_us": delay_us, "in_flight": 1, "record_bytes": 64}
    counts = run(**live, behind_kib=behind_kib, **settings)
    assert counts["caught_up_appends"] >= 300, "too few appends for a percentile"
    at_most(counts["p99_ns"] / run(**live)["p99_ns"], 2)
    at_most(0.5, behind_kib * 1024 * 8000 / port_mbit / counts["caught_up_ns"])


def catch_up_in_a_flood(_, **settings):
    """Live appends alone would fill the port. Node 3 gains on them all the same. In some seeds its lag first triples
    while its new link starts, so this takes the median of five."""
    runs = [run(nth, own_port=1, behind_kib=1024, appends=3000, in_flight=32, **settings) for nth in range(5)]
    at_most(sorted(counts["caught_up_ns"] / counts["ns"] for counts in runs)[2], 0.75)


RATES = 1000, 25000
CASES = [
    *((stream, {"port_mbit": rate, "delay_us": delay, "via": via})
      for rate in RATES for delay in (10, 500, 15000) for via in (0, 1)),
    (stream, {"far_us": 15000, "appends": 8, "record_bytes": 200000, "gap_us": 60000}),
    *((large_record, {"delay_us": delay}) for delay in (10, 15000)),
    (stream, {"delay_us": 20000, "loss_ppm": 30000, "appends": 4, "record_bytes": 200000, "in_flight": 4,
              "port_mbit": 100, "via": 1, "queue_kib": 8192, "heartbeat_ms": 30, "election_ms": 150}),
    (large_record, {"port_mbit": 1, "record_bytes": 100000, "via": 0, "heartbeat_ms": 30, "election_ms": 150}),
    *((incast, {"port_mbit": rate}) for rate in RATES),
    *((repair, {"port_mbit": rate, "delay_us": delay, "via": via})
      for rate, delay in ((25000, 10), (1000, 500), (1000, 15000)) for via in (0, 1)),
    *((loss, {"port_mbit": rate, "delay_us": 10, "via": 1}) for rate in RATES),
    (distant_follower, {"port_mbit": 1000, "delay_us": 10, "via": 0}),
    (stuck_disk, {"stuck_ms": 600}),
    *((lone_loss, {"via": via}) for via in (0, 1)),
    (busy_hosts, {"yields": 2}),
    (catch_up, {"port_mbit": 25000, "delay_us": 2, "behind_kib": 24000}),  # from the disk, then from the arena
    (catch_up, {"port_mbit": 1000, "delay_us": 10, "behind_kib": 4000}),
    (catch_up, {"port_mbit": 25000, "delay_us": 2, "behind_kib": 12000, "other_log": 1, "workers": 2}),
    (catch_up_in_a_flood, {"port_mbit": 1000}),
    (deep_queue, {"port_mbit": 1000}),
]

if __name__ == "__main__":
    TESTS = [(tap.slow(" ".join([test.__name__, *(f"{key}={value}" for key, value in settings.items())]),
                       (test, settings.get("port_mbit")) in ((stream, 25000), (catch_up, 25000), (incast, 1000))),
              functools.partial(test, **settings)) for test, settings in CASES]
    sys.exit(tap.run_tests([test for test in tap.of_stage(TESTS) if all(word in test[0] for word in sys.argv[1:])]))
