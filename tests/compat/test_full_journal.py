# SPDX-License-Identifier: Apache-2.0
"""Each release's nodes lose power after their journals have wrapped, and this version recovers every record.

A full journal is too large for a fixture, so the releases' real programs write it.
"""
import sys
from functools import partial

from fixtures import RELEASES, verify
from cluster import LEATD, check, library, run_tests, wait_for
from release_build import release_build, start_old

JOURNAL_BYTES = 32 << 20
PROGRAMS = "tools/leat", "tools/leatd", "tests/system/ledger"


def recovers(release, cluster):
    old = release_build(release, PROGRAMS)
    for node in cluster.nodes:
        start_old(old, node)
    leader = cluster.leader()
    quiet = library().must_create(leader, "quiet", segment_bytes=1 << 20)
    for node in cluster.nodes:
        wait_for(lambda: node.state(quiet), f"node {node.id} to have the second log")
    # The quiet log's tail is only in the journal, and must be repeated before the ring comes round.
    few, busy = cluster.ledger(), cluster.ledger()
    few.program = busy.program = old / "tests/system/ledger"
    few.start(leader, log=quiet, ack="durable", threads=1, size=100, rate=100)
    wait_for(lambda: leader.now(quiet)["next_offset"] >= 10, "records in the quiet log")
    few.stop()
    busy.start(leader, ack="durable", threads=1, inflight=4, size=3000, rate=0, timeout_ms=1000)
    wait_for(lambda: all(node.answer()["disk"]["journal_bytes"] > 1.25 * JOURNAL_BYTES for node in cluster.nodes),
             "every journal to wrap", 120, every=0.2)
    for node in cluster.nodes:
        node.pause()
    for node in cluster.nodes:
        node.power_cut()
    busy.stop()

    verify("verify", "--digest", *(node.data for node in cluster.nodes))
    for node in cluster.nodes:
        node.program = LEATD
        node.start()
    leader = cluster.leader()
    after = cluster.ledger()
    after.start(leader, ack="durable", threads=1, inflight=4, size=3000, rate=0)
    wait_for(lambda: all(node.answer()["disk"]["journal_bytes"] > 1.25 * JOURNAL_BYTES for node in cluster.nodes),
             "every journal to wrap again", 120, every=0.2)
    after.stop()
    cluster.level()
    check(cluster.audit()["acknowledged"] > 0, "nothing was acknowledged")
    for node in cluster.nodes:
        check(not any(log["damaged"] for log in node.answer()["logs"]), f"node {node.id} found damage")
    cluster.verify_digests()


sys.exit(run_tests([(f"{release.name} loses power with a full journal", partial(recovers, release.name),
                     {"idle": "sleep"} if release.name == "b7d519a" else {}) for release in RELEASES]))
