#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A sick node is no worse than a dead one, counted in the simulator (TAP).

Usage: test_sick.py [--slow | WORD...]. The run is described in checks/recovery_rate.c.
"""
import functools
import json
import os
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))
import tap  # noqa: E402

# `planted` names the folder of a program with a bug in LEAT_GATEWAYS.
SIM = os.path.join(os.environ.get("LEAT_GATEWAYS", os.environ["LEAT_BUILD"]), "tests", "sim", "leat-sim")
SEED = int(os.environ.get("LEAT_TEST_SEED", "1"))
CUT, SLOW, LOSSY, SMALL_MTU = 1, 2, 4, 8  # enum leat_link_trouble
# The number in enum sickness, and the cause that health must name.
FAULTS = {"slow_sending": (1, SLOW), "slow_receiving": (2, SLOW), "lossy_port": (3, LOSSY), "small_mtu": (4, SMALL_MTU),
          "cut_link": (5, CUT), "cut_sending": (6, CUT), "cut_receiving": (7, CUT), "lossy_link": (8, LOSSY),
          "chain": (9, CUT), "slow_disk": (10, 0), "stuck_disk": (11, 0), "dead": (12, CUT), "none": (0, 0)}
OF_THE_LEADER = ("slow_sending", "slow_receiving", "lossy_port", "small_mtu", "slow_disk", "stuck_disk")
OF_A_LINK = ("cut_link", "cut_sending", "cut_receiving", "lossy_link")


@functools.cache
def run(fault, seed=SEED, **settings):
    """Three nodes with the rack profile's timers, unless the settings say otherwise."""
    settings = {"sickness": FAULTS[fault][0], **settings}
    done = subprocess.run([SIM, "--seed", str(seed), "--profile", "sick", "--no-shrink",
                           *(word for key, value in settings.items() for word in ("--set", f"{key}={value}"))],
                          capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[:600] + done.stderr
    counts = json.loads(done.stdout.split("sick: ")[1].splitlines()[0])
    print(f"# {fault}: {counts}")
    return counts


def dead_rate(is_local, **settings):
    """A client on the leader's host is faster, and an election decides by chance whether it is there."""
    for seed in range(SEED, SEED + 32):
        counts = run("dead", seed, **settings)
        if counts["local"] == is_local:
            return counts["rate"]
    raise AssertionError("no election gave that leader")


def check_rate_and_cause(fault, **settings):
    counts = run(fault, **settings)
    assert counts["troubles"] == FAULTS[fault][1], f"the causes are {counts['troubles']}"
    if settings.get("rack_timers", 1):  # the default timers need longer than five seconds
        ratio = counts["rate"] / dead_rate(counts["local"], **{key: value for key, value in settings.items()
                                                               if key not in ("sick_mbit", "sick_ms")})
        print(f"# {ratio:.2f} of the rate with a dead node")
        assert ratio >= 0.8
    return counts


def leader(_, fault, **settings):
    """The logs leave it once, and return once when it is well."""
    counts = check_rate_and_cause(fault, **settings)
    assert (counts["leads"], counts["changes"], counts["changes_afterwards"]) == (0, 1, 1)


def behind(_, **settings):
    """The leader's disk gets stuck while a follower needs bytes from it, so nothing commits until the third leads."""
    counts = run("stuck_disk", sick_behind=1, sick_record_bytes=4000, **settings)
    assert (counts["leads"], counts["changes"]) == (0, 1)
    assert counts["rate"] >= 0.8 * dead_rate(counts["local"], sick_record_bytes=4000)


def link(_, fault, **settings):
    """The link between the client's host and the leader is bad, and the third node relays."""
    assert check_rate_and_cause(fault, **settings)["changes"] <= 1


def follower(_, fault):
    """It gives up the catalogue, if it leads that. The client's log stays."""
    counts = check_rate_and_cause(fault, sick_follower=1)
    assert counts["stayed"] and counts["changes"] <= 1


def everyone(_, fault, **settings):
    """Equal trouble everywhere moves nothing."""
    counts = run(fault, sick_all=1, **settings)
    assert counts["rate"] > 0 and counts["changes"] == 0


def before_the_balancer(_):
    """The handover does not wait for balance_after."""
    counts = run("slow_sending", sick_mbit=100, balance_after_ms=20000)
    assert not counts["leads"] and counts["changes"] == 1


def backlog(_, sick_mbit):
    """The port needs seconds for what is in flight, so no transfer ends in time, and the leader steps down."""
    counts = run("slow_sending", sick_mbit=sick_mbit, sick_record_bytes=32000, rack_timers=0, sick_ms=6500)
    assert not counts["leads"] and counts["changes"] == 1 and counts["rate"] > 0


def long_backlog(_):
    """A leader that repeated its transfer instead would still hold appends up after five seconds."""
    counts = run("slow_sending", sick_mbit=6, sick_record_bytes=60000, rack_timers=0, sick_ms=5500)
    assert not counts["leads"] and counts["changes"] == 1 and counts["rate"] > 1000


def placed_by_hand(_):
    """With balance_after 0, the fault is named and the leader stays."""
    counts = run("slow_sending", sick_mbit=1000, balance_after_ms=0)
    assert (counts["troubles"], counts["changes"]) == (SLOW, 0)


def relay_dies(_):
    """The lossy link has just been mended. The simulator checks that the leader stays."""
    assert run("lossy_link", sick_then=3, sick_ms=5200)["stayed"]


def relapse(_):
    """A node that fails again waits twice as long for its logs."""
    assert run("slow_sending", sick_then=1, balance_after_ms=4000)["relapse_ms"] >= 7000


def link_fails_again(_, fault):
    """A link that fails twice in a row stays avoided for balance_after, and is then used again."""
    assert 4000 <= run(fault, sick_then=1, balance_after_ms=4000)["relapse_ms"] < 8000


def election(_):
    """The leader dies while one follower is sick. The simulator checks that the other one wins."""
    for seed in range(SEED, SEED + 8):
        assert run("slow_sending", seed, sick_follower=1, sick_mbit=1000, sick_then=2, sick_ms=5200)["stayed"]


def far_voter(_):
    """Four of five nodes are near, but the log's majority needs the fifth. The simulator checks that it serves."""
    assert run("none", nodes=5, sick_replicas=3, sick_far=1, sick_ms=5200)["stayed"]


SHORT = [
    (far_voter, {}),
    (leader, {"fault": "slow_sending"}),
    (leader, {"fault": "slow_disk"}),
    (link, {"fault": "cut_link"}),
    (everyone, {"fault": "slow_sending", "sick_mbit": 100}),
]
CASES = [
    *((leader, {"fault": fault}) for fault in OF_THE_LEADER),
    *((leader, {"fault": fault, "sick_mbit": mbit}) for fault in OF_THE_LEADER[:2] for mbit in (100, 1000)),
    (leader, {"fault": "slow_sending", "sick_mbit": 100, "nodes": 5, "workers": 2}),
    (leader, {"fault": "lossy_port", "nodes": 5, "workers": 2}),
    (leader, {"fault": "slow_sending", "rack_timers": 0, "sick_ms": 15000}),
    (leader, {"fault": "slow_sending", "sick_ms": 40000}),
    *((leader, {"fault": fault, "sick_sliding": 1}) for fault in OF_THE_LEADER),
    *((link, {"fault": fault, "sick_sliding": 1}) for fault in OF_A_LINK),
    (before_the_balancer, {}),
    *((behind, {"balance_after_ms": after_ms}) for after_ms in (0, 1000)),
    (behind, {"sick_host_leads": 1}),
    *((link, {"fault": fault}) for fault in OF_A_LINK),
    (link, {"fault": "cut_link", "encrypt": 1}),
    (link, {"fault": "cut_receiving", "rack_timers": 0}),
    (link, {"fault": "chain", "nodes": 5}),
    *((follower, {"fault": fault}) for fault in OF_THE_LEADER),
    (everyone, {"fault": "slow_sending", "sick_mbit": 100}),
    (everyone, {"fault": "lossy_port", "sick_loss_ppm": 50000}),
    (everyone, {"fault": "slow_disk"}),
    *((backlog, {"sick_mbit": mbit}) for mbit in (5, 3)),
    (long_backlog, {}),
    (placed_by_hand, {}),
    (relay_dies, {}),
    (relapse, {}),
    *((link_fails_again, {"fault": fault}) for fault in ("cut_receiving", "lossy_link")),
    (election, {}),
    (far_voter, {}),
]

if __name__ == "__main__":
    WORDS = [word for word in sys.argv[1:] if word != "--slow"]
    CHOSEN = CASES if WORDS else [case for case in CASES if case not in SHORT] if sys.argv[1:] else SHORT
    TESTS = [(" ".join([test.__name__, *(f"{key}={value}" for key, value in settings.items())]),
              functools.partial(test, **settings)) for test, settings in CHOSEN]
    sys.exit(tap.run_tests([test for test in TESTS if all(word in test[0] for word in WORDS)]))
