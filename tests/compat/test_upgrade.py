# SPDX-License-Identifier: Apache-2.0
"""A cluster of the previous release becomes one of this version, one node at a time, under audited load.

The nodes run the real programs of both. The release's clients stay attached throughout, and this version's join
them at each node that is upgraded.
"""
import subprocess
import sys
from functools import partial

from fixtures import PREVIOUS, leat
import members
import test_encryption as encryption
from cluster import LEAT, LEATD, LEDGER, PATIENCE, check, run_tests
from release_build import release_build, start_old
from test_txn import streamed
from transactions import PROGRAMS, Client, forgotten


class Load(members.Load):
    """Appends to `logs`, and streams of transactions over `parts`."""

    def __init__(self, logs, parts):
        self.ledgers, self.streams, self.logs, self.parts = [], {}, logs, parts

    def add(self, node, name, ledger, programs):
        for log in self.logs:
            self.ledgers.append(node.cluster.ledger())
            self.ledgers[-1].program = ledger
            self.ledgers[-1].start(node, log=log, threads=1, inflight=16, size=200, rate=300,
                                   timeout_ms=int(120000 * PATIENCE))
        self.streams[f"{name}{node.id}"] = client = Client(node, programs=programs)
        client.send("stream", f"{name}{node.id}", 0, 1, *self.parts)

    def advances_at(self, node):
        self.advances()
        goal = node.now(self.parts[0])["next_offset"] + 100
        members.until(lambda: node.now(self.parts[0])["next_offset"] > goal, "more transactions")


def is_healthy(program, node):
    return subprocess.run([program, "health", "--socket", node.socket], capture_output=True).returncode == 0


def restart(node, program, old_leat):
    """The documented procedure. The tools of both versions must work with the nodes of both."""
    drops = node.answer()["drops"]
    check(drops["VERSION"] == drops["KIND"] == drops["BODY"] == 0, f"node {node.id} could not read a message: {drops}")
    node.stop()
    node.program = program
    node.start()
    node.answer()
    for tool in old_leat, LEAT:
        for other in node.cluster.nodes:
            members.until(lambda: is_healthy(tool, other), f"{tool} to find node {other.id} healthy")


def mix_leaders(load, changed, unchanged):
    """Each version leads log 0, a plain log and a part of every transaction, and follows in the others."""
    for first, second in (changed, unchanged), (unchanged, changed):
        for node, logs in (first, (0, load.logs[0], load.parts[0])), (second, (load.logs[1], load.parts[1])):
            for log in logs:
                members.lead(node, log)
        load.advances_at(changed)


def upgrades(secure, cluster):
    old = release_build()
    old_leat, old_leatd = old / "tools/leat", old / "tools/leatd"
    one, two, three = cluster.nodes
    if secure:
        encryption.authority(cluster)
    for node in cluster.nodes:
        encryption.configure(node, secure=secure)
        start_old(old, node)
    members.healthy(one)
    logs, parts = [1, members.create(one, "plain")], [members.create(one, name) for name in "abc"]
    load = Load(logs, parts)
    for node in cluster.nodes:
        members.run(node, "tail-position", 0)
        load.add(node, "old", old / "tests/system/ledger", old / "tests/system")
    load.advances_at(one)
    restart(one, LEATD, old_leat)
    mix_leaders(load, one, two)
    for leader in one, two:
        members.lead(leader, 0)
        said = members.run(one, "node", "upgrade", code=1).stderr
        check(b"runs a release without" in said, f"an early raise under the leader {leader.id}: {said}")
    restart(one, old_leatd, old_leat)  # until the feature level is raised, a node can go back
    load.advances_at(one)
    for node, other in (one, three), (two, three), (three, one):
        restart(node, LEATD, old_leat)
        load.add(node, "new", LEDGER, PROGRAMS)
        mix_leaders(load, node, other)
    leat(two, "node", "upgrade")
    load.advances_at(two)
    load.stop()
    streamed({name: client.stop_stream() for name, client in load.streams.items()}, three, parts)
    forgotten(cluster.nodes)
    members.conclude(cluster)


def old_leader_raises(cluster):
    """A cluster that was never upgraded to the previous release's own level. The new node does not lead log 0."""
    old = release_build()
    one, two, three = cluster.nodes
    for node in cluster.nodes:
        node.formatter, node.program = old / "tools/leat", old / "tools/leatd"
    cluster.start()
    members.until(lambda: members.view(two)["feature_level"] == 3, "the founders' level")
    members.lead(two, 0)
    three.stop()
    three.program = LEATD
    three.start()
    members.until(lambda: members.view(two)["feature_level"] == 7, "the floor")
    check(not three.says("raising the feature level"), "the new node has led log 0")
    members.lead(three, 1)
    members.run(one, "append", "--key", "k", data=b"v\n")
    members.conclude(cluster)


sys.exit(run_tests([
    ("a leader of the previous release is asked for the floor", old_leader_raises,
     members.settings() | {"feature_level": 3}),
    (f"{PREVIOUS.name} upgrades under load", partial(upgrades, False), members.settings(workers=2)),
    (f"{PREVIOUS.name} upgrades under load, encrypted", partial(upgrades, True), members.settings())]))
