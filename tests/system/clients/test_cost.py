#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a client that asks for all it can get costs an honest one: bounded by what an honest one would. Needs root, to
be another user, and a machine on which nothing else computes."""
import statistics
import sys

import folders  # noqa: F401
from cluster import check
from test_hostile import SMALL, grows, hostile, run_as_root, said, start

COST_RATIO_MAX = 3
IN_FLIGHT = 8192  # completions that the hostile one has room for


def p50_us(cluster, node, seconds):
    """The median of an honest client's durable appends, one at a time."""
    ledger = cluster.load(node, ack="durable", threads=1, inflight=1, seconds=seconds, size=64)
    result = ledger.finish()
    check(result["ok"] > 40 and result["no"] == result["unknown"] == 0, f"an honest client suffered: {result}")
    return result["p50_us"]


def cost(cluster):
    """An honest client's median beside a hostile one that asks for all that the pass budget gives it, against its
    median beside an honest one that keeps as much in flight: both in turns, in one run."""
    leader = start(cluster)
    beside = {"hostile": [], "honest": []}
    for _ in range(3):
        ledger = cluster.load(leader, ack="durable", threads=1, inflight=IN_FLIGHT, seconds=2.5, size=64)
        grows(leader, 2000)
        beside["honest"].append(p50_us(cluster, leader, 1))
        grows(leader, 2000)  # it was busy to the end
        ledger.finish()
        busy = hostile(cluster, leader, "busy", 2.5)
        grows(leader, 2000)
        beside["hostile"].append(p50_us(cluster, leader, 1))
        grows(leader, 2000)
        result = said(busy)[0]
        check(result["ended"] > 4000 and result["closed"] == 0, f"it was not busy: {result}")
    medians = {name: statistics.median(each) for name, each in beside.items()}
    print(f"# p50 beside a busy honest client {medians['honest']:.0f} us, beside a hostile one {medians['hostile']:.0f} us",
          flush=True)
    check(medians["hostile"] < COST_RATIO_MAX * medians["honest"], f"a hostile client costs too much: {beside}")
    check(all(node.process.poll() is None for node in cluster.nodes), "a node ended")


if __name__ == "__main__":
    sys.exit(run_as_root([("what one client costs another", cost, SMALL)]))
