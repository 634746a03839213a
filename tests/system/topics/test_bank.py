#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The bank test: conflicting conditional transfers (bank.c) on five nodes, under faults.

LEAT_TEST_SEED repeats a run's choice of faults, and LEAT_TEST_ROUNDS sets the length of the long run.
"""
import collections
import contextlib
import os
import random
import subprocess
import sys

import folders  # noqa: F401
from cluster import PATIENCE, Failure, check, run_tests, skip_unless_root, slow
from members import by_id, create, healthy, move, placement, run, settings, until
from transactions import PROGRAMS, forgotten, texts
from wires import Wires, ip
from tap import fresh_seed

ACCOUNTS, OPENING = 6, 1000
STEP = 10  # transfers that count as progress


class Teller:
    def __init__(self, node, logs):
        self.node, self.path = node, os.path.join(node.cluster.dir, f"teller{node.id}")
        with open(self.path, "wb") as out:
            self.process = subprocess.Popen([os.path.join(PROGRAMS, "bank"), node.socket, str(node.id),
                                             str(ACCOUNTS * OPENING), *map(str, logs)],
                                            stdout=out, stderr=subprocess.PIPE, text=True)
        node.cluster.helpers.append(self.process)

    def outcomes(self):
        if self.process.poll():
            check(False, f"teller {self.node.id} ended with {self.process.returncode}: {self.process.stderr.read()}")
        with open(self.path, encoding="ascii") as lines:
            return dict(line.split()[:2] for line in lines if line.endswith("\n"))

    def transfers(self):
        return sum(outcome == "ok" and name[0] == "t" for name, outcome in self.outcomes().items())

    def told(self):
        """For a failure's report: its last outcomes, and its node's copies."""
        with open(self.path, encoding="ascii") as lines:
            last = collections.Counter(line.split()[-1] for line in lines.readlines()[-20:])
        keys = "log", "role", "leader", "next_offset", "undecided_transactions"
        copies = [[log[key] for key in keys] for log in (self.node.status() or {"logs": []})["logs"]]
        return f"teller {self.node.id}: {self.transfers()} transfers, lately {dict(last)}; {keys}: {copies}"

    def stop(self):
        self.process.terminate()
        self.process.wait(60 * PATIENCE)
        return self.outcomes()


class Bank:
    def __init__(self, cluster, seed, wires=None):
        print(f"# seed {seed}", flush=True)
        self.cluster, self.wires, self.random = cluster, wires, random.Random(seed)
        first = cluster.start()
        self.logs = [create(first, f"account{i}", 3) for i in range(ACCOUNTS)]
        for log in self.logs:
            run(first, "append", "--log", log, data=f"opening{log} {OPENING} {OPENING}\n".encode())
        self.tellers = [Teller(node, self.logs) for node in cluster.nodes]
        self.progress("at first")

    def progress(self, when, but=None):
        """Every teller must commit again, except the one at the node `but`."""
        tellers = [teller for teller in self.tellers if teller.node is not but]
        before = [teller.transfers() for teller in tellers]

        def advanced():
            gains = [teller.transfers() - count for teller, count in zip(tellers, before)]
            return min(gains) > 0 and sum(gains) >= STEP
        try:
            until(advanced, f"transfers of every teller {when}")
        except Failure as failure:
            raise Failure("\n".join([str(failure), *(teller.told() for teller in tellers)])) from None

    def victim(self):
        """The leader of an account."""
        log = self.random.choice(self.logs)
        return until(lambda: next((node for node in self.cluster.nodes
                                   if (node.state(log) or {}).get("role") == "leader"), None), "a leader")

    def kill(self):
        node = self.victim()
        self.random.choice([node.kill, node.power_cut])()
        self.progress(f"without node {node.id}", but=node)
        node.start()

    def kill_all(self):
        for node in self.cluster.nodes:
            node.power_cut()
        for node in self.cluster.nodes:
            node.start()

    def pause(self):
        node = self.victim()
        node.pause()
        self.progress(f"while node {node.id} is paused", but=node)
        node.go_on()

    def partition(self):
        node = self.victim()
        cuts = self.random.choice([[self.wires.deaf], [self.wires.mute], [self.wires.deaf, self.wires.mute]])
        for cut in cuts:
            cut(node)
        self.progress(f"while node {node.id} is {' and '.join(cut.__name__ for cut in cuts)}", but=node)
        for cut in cuts:
            cut(node, False)

    def split(self):
        """Two nodes against three. Accounts on both sides lose their leaders, so there may be no progress."""
        nodes = self.random.sample(self.cluster.nodes, 5)
        pairs = [(first, second) for first in nodes[:2] for second in nodes[2:]]
        unknown = self.unknown()
        for pair in pairs:
            self.wires.apart(*pair)
        until(lambda: self.unknown() >= unknown + 2, "two transactions to time out")
        for pair in pairs:
            self.wires.apart(*pair, False)

    def unknown(self):
        return sum(outcome == "unknown" for teller in self.tellers for outcome in teller.outcomes().values())

    def move(self):
        at = self.random.choice(self.cluster.nodes)
        log = self.random.choice(self.logs)
        stays = self.random.choice(placement(at, log)["replicas"])
        move(at, log, [stays, *(node.id for node in self.cluster.nodes
                                if node.id not in placement(at, log)["replicas"])])

    def suffer(self, faults):
        for fault in faults:
            fault()
            self.progress(f"after a {fault.__name__}")

    def audit(self):
        outcomes = {name: outcome for teller in self.tellers for name, outcome in teller.stop().items()}
        healthy(self.cluster.nodes[0])
        forgotten(self.cluster.nodes)
        amounts, total = collections.defaultdict(list), 0
        for log in self.logs:
            copies = [texts(by_id(self.cluster, i), log) for i in placement(self.cluster.nodes[0], log)["replicas"]]
            check(all(copy == copies[0] for copy in copies), f"the replicas of log {log} differ")
            balance = OPENING
            for name, amount, after in map(str.split, copies[0][1:]):
                balance += int(amount)
                check(balance == int(after) >= 0, f"log {log}: {name} leaves {after}, not {balance}")
                amounts[name].append(int(amount))
            total += balance
        check(total == ACCOUNTS * OPENING, f"the total is {total}")
        for name, parts in amounts.items():
            check(len(parts) in (2, 3) and sum(parts) == 0, f"{name} is partial: {parts}")
            check(outcomes.get(name) in ("ok", "unknown"), f"{name} is in the logs, and ended as {outcomes.get(name)}")
        missing = [name for name, outcome in outcomes.items() if outcome == "ok" and name[0] == "t" and
                   name not in amounts]
        check(not missing, f"acknowledged transfers are missing: {missing}")
        counts = collections.Counter((name[0], outcome) for name, outcome in outcomes.items())
        print(f"# transfers: {counts['t', 'ok']} ok, {counts['t', 'no']} no, {counts['t', 'unknown']} unknown; "
              f"{counts['a', 'ok']} validated totals", flush=True)
        check(counts["t", "no"] > 0, "no transfer ever conflicted")
        self.cluster.verify_digests()


def short(cluster):
    bank = Bank(cluster, 1)
    bank.suffer([bank.kill, bank.move, bank.pause])
    bank.audit()


@contextlib.contextmanager
def wired(cluster):
    skip_unless_root("for network namespaces")
    with contextlib.closing(Wires(cluster)) as wires:
        for node in cluster.nodes:
            ip("ip", "-n", wires.names[node.id], "address", "add", f"10.77.0.{node.id}/24", "dev", "leat0")
        yield wires


def long(cluster):
    with wired(cluster) as wires:
        bank = Bank(cluster, int(os.environ.get("LEAT_TEST_SEED", fresh_seed())), wires)
        faults = [bank.kill, bank.kill, bank.kill_all, bank.pause, bank.partition, bank.partition, bank.split,
                  bank.move, bank.move]
        for _ in range(int(os.environ.get("LEAT_TEST_ROUNDS", 3))):
            bank.suffer(bank.random.sample(faults, len(faults)))
        bank.audit()


TESTS = [
    (slow("transfers under a kill, a move and a pause"), short, settings(5)),
    (slow("transfers under kills, pauses, partitions and moves"), long,
     {**settings(5, workers=2), "addresses": [f"ip: 10.77.0.{i + 1}" for i in range(5)]}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
