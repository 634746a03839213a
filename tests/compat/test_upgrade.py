# SPDX-License-Identifier: Apache-2.0
"""A cluster of each release from 0.2.0 on becomes one of this version, one node at a time, under audited load.

The nodes run the real programs of both. The release's clients stay attached throughout, and this version's join
them at each node that is upgraded.
"""
import subprocess
import sys
from functools import partial

from fixtures import leat
import members
import test_encryption as encryption
from cluster import LEAT, LEATD, LEDGER, PATIENCE, check, run_tests
from release_build import release_build, start_old
from replicas import lines, segment_files
from test_txn import streamed
from transactions import PROGRAMS, Client, forgotten

WITH_MIRRORS = "5ebc2217"
BEFORE_LEVEL_6 = WITH_MIRRORS, "ac792840", "2d2b54e3"
RELEASES = *BEFORE_LEVEL_6, "c865fc31", "46ba8c5c", "4cd84a92"


class Load(members.Load):
    """Appends to `logs`, and streams of transactions over `parts`."""

    def __init__(self, logs, parts):
        self.ledgers, self.streams, self.logs, self.parts = [], {}, logs, parts

    def add_ledgers(self, node, ledger):
        for log in self.logs:
            self.ledgers.append(node.cluster.ledger())
            self.ledgers[-1].program = ledger
            self.ledgers[-1].start(node, log=log, threads=1, inflight=16, size=200, rate=300,
                                   timeout_ms=int(120000 * PATIENCE))

    def add(self, node, name, ledger, programs):
        self.add_ledgers(node, ledger)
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


def check_sparse_cache(node, old_leat):
    """The release's reader takes the part of a segment that a cache has fetched for the whole one."""
    log = members.ask(node, "log", "create", "sparse", "--sparse", "--replicas", 1, "--segment", "1MiB")["log"]
    other, data = members.outsider(node.cluster, log), b""
    other.stop()
    node.cluster.write_config(other, memory=", idle_after: 100ms")
    other.start()
    members.healthy(other)
    for tag in "first", "second":
        data += lines(tag, 1000)
        members.run(other, "append", "--log", log, data=lines(tag, 1000))
        fetches = other.answer()["segment_cache"]["from_replicas"]

        def has_fetched():
            done = subprocess.run([old_leat, "tail", "sparse", "--socket", other.socket], capture_output=True)
            check(done.stdout == data, f"{len(done.stdout)} of {len(data)} bytes: {done.stderr}")
            return other.answer()["segment_cache"]["from_replicas"] > fetches
        members.until(has_fetched, "the cache to free its pages")


def mirrors_become_caches(cluster):
    """The first cache follows a leader of the release, and serves the release's clients."""
    old = release_build(WITH_MIRRORS)
    old_leat = old / "tools/leat"
    for node in cluster.nodes:
        start_old(old, node)
    members.healthy(node)
    log = members.create(node, "orders", 1)
    holder = members.by_id(cluster, members.placement(node, log)["replicas"][0])
    others = [node for node in cluster.nodes if node is not holder]
    members.fill(holder, log, 6)
    load = Load([log], [])
    for node in others:
        load.add_ledgers(node, old / "tests/system/ledger")
    load.advances()
    for node in others:
        check(segment_files(node, log), f"node {node.id} has no mirror")
        restart(node, LEATD, old_leat)
        members.until(lambda: (node.state(log) or {}).get("cache") and not segment_files(node, log), "a tail cache")
        load.advances()
        read = subprocess.run([old_leat, "tail", "orders", "--socket", node.socket], capture_output=True,
                              check=True).stdout
        check(len(read) > 5 << 20 and members.run(holder, "tail", log).stdout.startswith(read), "the release's reader")
    restart(holder, LEATD, old_leat)
    load.stop()
    members.audit(others[0], log)
    check_sparse_cache(holder, old_leat)
    members.conclude(cluster)


def upgrades(release, secure, cluster):
    old = release_build(release)
    old_leat, old_leatd = old / "tools/leat", old / "tools/leatd"
    one, two, three = cluster.nodes
    if secure:
        encryption.authority(cluster)
    for node in cluster.nodes:
        encryption.configure(node, secure=secure)
        start_old(old, node)
    members.healthy(one)
    logs, parts = [1, members.create(one, "plain")], [members.create(one, name) for name in "abc"]
    leat(one, "node", "upgrade")
    load = Load(logs, parts)
    for node in cluster.nodes:
        members.run(node, "tail-position", 0)
        load.add(node, "old", old / "tests/system/ledger", old / "tests/system")
    load.advances_at(one)
    restart(one, LEATD, old_leat)
    mix_leaders(load, one, two)
    restart(one, old_leatd, old_leat)  # until the feature level is raised, a node can go back
    load.advances_at(one)
    for node, other in (one, three), (two, three), (three, one):
        restart(node, LEATD, old_leat)
        load.add(node, "new", LEDGER, PROGRAMS)
        mix_leaders(load, node, other)
    if members.view(two)["feature_level"] < 6:  # the release's clients only append, which the nodes cannot know
        members.refused(two, "node", "upgrade", saying=["uses libleat 0.3 or older"])
    leat(two, "node", "upgrade", *["--force"] * (release in BEFORE_LEVEL_6))
    load.advances_at(two)
    load.stop()
    streamed({name: client.stop_stream() for name, client in load.streams.items()}, three, parts)
    forgotten(cluster.nodes)
    members.conclude(cluster)


sys.exit(run_tests([
    (f"the mirrors of {WITH_MIRRORS} become tail caches", mirrors_become_caches, members.settings()),
    *(test for release in RELEASES for test in (
        (f"{release} upgrades under load", partial(upgrades, release, False), members.settings(workers=2)),
        (f"{release} upgrades under load, encrypted", partial(upgrades, release, True), members.settings())))]))
