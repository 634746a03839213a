#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The matching engine of bindings/java/examples: a million orders through faults, and tools/exchange.sh."""
import collections
import json
import os
import random
import signal
import struct
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from rig import EVENT, PATIENCE, REPLY, TAG, Service, ask, built, check, library_environment, main, nodes, same

import binding
import links
from cluster import BUILD, LEAT, Cluster, Node, skip_unless_root, watched
from members import add_client, by_id, healthy, run, until
from test_released import lack_of_release, released_programs

sys.path.insert(0, str(binding.ROOT / "tests/apps"))
from gateways import Gateway  # noqa: E402

ORDERS, STRIDE = 1_000_000, 5000
NAME = "exchange"
Replies = dict[tuple[int, int], bytes]  # by session and number


class Audit(NamedTuple):
    replies: Replies
    fills: list[bytes]


def java(node: Node, *words: object, out: Path = Path(os.devnull),
         programs: Path | None = None) -> subprocess.Popen[bytes]:
    with out.open("wb") as file:
        process = subprocess.Popen([(programs or built("java")) / "java", *map(str, words)], stdin=subprocess.PIPE,
                                   stdout=file, env={**library_environment(), "LEAT_SOCKET": node.socket})
    node.cluster.helpers.append(process)
    return process


class Trader:
    """Sends random orders until it is finished. It slows down at its goal, so that a slow run has no more to check."""

    def __init__(self, node: Node, kind: str) -> None:
        """The kind is direct, logged, or released: the program and the binding of the last release."""
        self.node, self.kind, self.path = node, kind, Path(node.cluster.dir, f"trader-{kind}")
        self.process = java(node, "Trader", NAME, *["logged"] * (kind == "logged"), out=self.path,
                            programs=released_programs("java", False) if kind == "released" else None)
        self.sent: list[int] = []  # the quantities
        self.placed = self.seen_bytes = self.goal = 0
        self.finishing = threading.Event()
        threading.Thread(target=self.feed, daemon=True).start()

    def feed(self) -> None:
        draw = random.Random(self.kind)
        assert self.process.stdin
        with self.process.stdin as pipe:
            while not self.finishing.wait(.05):
                for quantity in draw.choices(range(1, 10), k=500 if self.count() < self.goal else 10):
                    self.sent.append(quantity)
                    pipe.write(b"%s %d %d%s\n" % (draw.choice((b"buy", b"sell")), quantity, draw.randint(95, 105),
                                                  draw.choice((b"", b" 20", b" 500", b" 3000"))))
                pipe.flush()

    def count(self) -> int:
        with self.path.open("rb") as file:
            file.seek(self.seen_bytes)
            lines = file.read().rpartition(b"\n")[0]
        self.seen_bytes += len(lines)
        self.placed += lines.count(b" order ")
        return self.placed

    def finish(self) -> list[list[bytes]]:
        """The session, the number and the outcome of each order."""
        self.finishing.set()
        same(self.process.wait(120 * PATIENCE), 0, "a trader's status")
        rows = [line.split(b" ", 2) for line in self.path.read_bytes().splitlines()]
        rows.sort(key=lambda row: int(row[1]))
        same([int(row[1]) for row in rows], list(range(1, len(self.sent) + 1)), "the orders with an outcome")
        check(all(sum(map(int, row[2].split()[3::2])) == quantity for row, quantity in zip(rows, self.sent)
                  if row[2].startswith(b"order")), "a reply belongs to another order")
        return rows


def trade(traders: list[Trader], meanwhile: Callable[[], object] = lambda: None) -> None:
    """Loads the service, and waits for a stride of orders from each trader after that action."""
    for action, orders in (lambda: None, 1000), (meanwhile, STRIDE):
        action()
        goals = {trader: trader.placed + orders for trader in traders}
        for trader in traders:
            trader.goal = trader.placed + STRIDE
        until(lambda: all(trader.placed >= goal for trader, goal in goals.items()), "more orders", 120)


class Market:
    def __init__(self, service: Service, hosts: list[Node], version: int) -> None:
        self.service, self.cluster, self.version = service, service.cluster, version
        self.engines = {node: java(node, "Exchange", NAME, version) for node in self.cluster.nodes[:3]}
        self.settle()
        self.traders = [Trader(hosts[0], "logged"), Trader(hosts[-1], "released"),
                        Trader(self.cluster.nodes[2], "direct")]

    def roles(self) -> dict[int, str]:
        return {row["pid"]: row["role"] for row in self.service.do("info")["processes"]}

    def settle(self) -> None:
        pids = {engine.pid for engine in self.engines.values()}
        until(lambda: pids <= {pid for pid, role in self.roles().items() if role in ("standby", "publisher")},
              "all engines to serve", 120)

    def advances(self) -> None:
        trade(self.traders)

    def leader(self) -> Node:
        return by_id(self.cluster, until(lambda: next(log["leader"] for log in self.service.node.answer()["logs"]
                                                      if log["name"] == f"{NAME}.in.0"), "a leader"))

    def publisher(self) -> Node:
        return until(lambda: next((node for node, engine in self.engines.items()
                                   if self.roles().get(engine.pid) == "publisher"), None), "a publisher")

    def restart(self, node: Node, how: int = signal.SIGKILL) -> None:
        self.engines[node].send_signal(how)
        self.engines[node].wait(30 * PATIENCE)
        self.engines[node] = java(node, "Exchange", NAME, self.version)

    def cut_off(self, node: Node) -> None:
        links.cut(self.cluster, *((node.id, other.id) for other in self.cluster.nodes if other is not node))

    def through(self, fault: Callable[[], object], repair: Callable[[], object], node: Node | None = None) -> None:
        """The traders on other nodes go on during the fault, and all of them afterwards."""
        trade([trader for trader in self.traders if trader.node is not node], fault)
        repair()
        if node:
            node.answer()
        self.advances()
        self.settle()

    def suffers(self, trader: Trader) -> None:
        for choose in (self.leader, lambda: trader.node):
            self.through((node := choose()).kill, node.start, node)
            self.through((node := choose()).pause, node.go_on, node)
            node = choose()
            self.through(lambda: self.cut_off(node), links.mend, node)
        for choose in (self.publisher, lambda: self.traders[-1].node):
            node = choose()
            self.through(self.engines[node].kill, lambda: self.restart(node))
            engine = self.engines[choose()]
            self.through(lambda: engine.send_signal(signal.SIGSTOP), lambda: engine.send_signal(signal.SIGCONT))
        for node in self.engines:
            self.restart(node)
        self.advances()
        self.settle()

    def loses_a_session(self, trader: Trader) -> None:
        with self.service.log("out") as log:
            records = log.read("end", follow=True)
            self.cut_off(trader.node)
            check(any(record.key == b"disconnected" for record, _ in zip(records, range(ORDERS // 10))), "no expiry")
        links.mend()
        self.advances()
        self.settle()

    def upgrades(self) -> None:
        self.version = 2
        for node in self.engines:
            self.service.refuses("upgrade", 2, saying="version")
            self.restart(node, signal.SIGTERM)
            self.settle()
        self.service.do("upgrade", 2)
        self.advances()

    def closes(self) -> tuple[bytes, list[list[list[bytes]]]]:
        """The last book, and each trader's outcomes."""
        outcomes = [trader.finish() for trader in self.traders]
        book = until(lambda: b" resting 0 " in (text := run(self.service.node, "service", "call", NAME, "book").stdout)
                     and text, "an empty book")
        healthy(self.service.node)
        end = self.service.do("info")["commands"]
        until(lambda: all(row["offset"] >= end for row in self.service.do("info")["processes"]), "the engines' end")
        for engine in self.engines.values():
            engine.terminate()
            same(engine.wait(30 * PATIENCE), 128 + signal.SIGTERM, "an engine's status")
        return book, outcomes


def order_of(reply: bytes) -> int:
    return int(reply.split()[1])


def taker_of(fill: bytes) -> int:
    return max(map(int, fill.split()[5::2]))


def read_output(service: Service) -> tuple[int, Replies, list[tuple[bytes, bytes]]]:
    """Its count of records, the logged replies to orders, and the events. kcat must read the same."""
    gateway, path = Gateway(service.node, "kafka").start(), Path(service.cluster.dir, "kcat")
    with path.open("wb") as file:
        subprocess.run(["kcat", "-qCe", "-b", f"127.0.0.1:{gateway.port}", "-t", f"{NAME}.out", "-f", "%o %k %s\n"],
                       stdout=file, check=True, timeout=300 * PATIENCE)
    gateway.kill()
    outputs, logged, events = 0, {}, []
    with service.log("out") as log, path.open("rb") as kcat:
        for outputs, record in enumerate(log.read("first"), 1):
            line = b"%d %s %s\n" % (record.offset, record.key or b"", record.value)
            check(kcat.read(len(line)) == line, ("kcat differs", record))
            kind, *_, session, number = struct.unpack_from(TAG, record.headers[0][1])
            if kind == REPLY and record.value.startswith(b"order "):
                check((session, number) not in logged, ("a second reply", record))
                logged[session, number] = record.value
            elif kind == EVENT:
                events.append((record.key, record.value))
        same(kcat.read(100), b"", "what only kcat reads")
    return outputs, logged, events


def replies_of(trader: Trader, rows: list[list[bytes]], logged: Replies) -> Replies:
    """Those that the trader got. Where the output has one too, they must agree."""
    sent: collections.Counter[int] = collections.Counter()
    known = {}
    for session, outcome in ((int(row[0]), row[2]) for row in rows if not row[2].startswith(b"failed")):
        sent[session] += 1
        if not outcome.startswith(b"unknown"):
            check(sent[session] == 1 or (session, sent[session] - 1) in known, "a reply follows an unknown outcome")
            known[session, sent[session]] = outcome
    check(all(logged.get(call, reply) == reply for call, reply in known.items()) and
          not any((session, count + 1) in logged for session, count in sent.items()),
          f"the output differs from the {trader.kind} trader's replies")
    unlogged = len(known.keys() - logged.keys())
    print(f"# the {trader.kind} trader got {len(known)} replies in {len(sent)} sessions; {unlogged} are not logged")
    same(unlogged > 0, trader.kind == "direct", "whether any reply is not logged")
    return known


def check_orders(replies: Replies, fills: list[bytes], book: bytes) -> None:
    """Each order was placed once and in its session's order, and its reply agrees with its fills."""
    units: collections.Counter[int] = collections.Counter()
    numbers: collections.Counter[int] = collections.Counter()
    for fill in fills:
        units[taker_of(fill)] += int(fill.split()[1])
    for order, ((session, number), reply) in enumerate(sorted(replies.items(), key=lambda row: order_of(row[1])), 1):
        numbers[session] += 1
        check(number == numbers[session] and reply.startswith(b"order %d filled %d " % (order, units[order])),
              (order, session, number, reply))
    same(book.split()[1:6:4], [b"%d" % len(replies), b"%d" % units.total()], "the book's orders and units")


def audit(market: Market, backup: str, earlier: Audit = Audit({}, [])) -> Audit:
    """Checks the output against the traders, the book and an offline replay, which compares direct replies by their
    digests. A restored service must begin like the earlier one."""
    book, outcomes = market.closes()
    outputs, logged, events = read_output(market.service)
    keys, fills = collections.Counter(key for key, _ in events), [value for key, value in events if key == b"fill"]
    same(set(keys), {b"fill", b"expired", b"disconnected", b"self-trade"}, "the kinds of events")
    known: Replies = {}
    for trader, rows in zip(market.traders, outcomes):
        known |= replies_of(trader, rows, logged)
    first_order = min(map(order_of, known.values()))
    kept = Audit({call: reply for call, reply in earlier.replies.items() if order_of(reply) < first_order},
                 [fill for fill in earlier.fills if taker_of(fill) < first_order])
    check(len(kept.replies) == first_order - 1 and fills[:len(kept.fills)] == kept.fills and
          all(logged.get(call, reply) == reply for call, reply in kept.replies.items()), "the restored output differs")
    replies = kept.replies | logged | known
    check_orders(replies, fills, book)
    run(market.service.node, "backup", backup, "--service", NAME)
    replay = json.loads(binding.run(LEAT, "service", "replay", NAME, "--json", "--backup", backup, "--",
                                    built("java") / "java", "Exchange", NAME, TMPDIR=market.cluster.dir))
    same([replay[name] for name in ("first_offset", "equal", "trimmed", "unpublished")], [0, outputs, 0, 0], "replay")
    print(f"# {len(replies)} orders; {outputs} outputs equal the replay; {dict(keys)}")
    return Audit(replies, fills)


def a_million_orders_survive_faults_an_upgrade_and_a_restore(cluster: Cluster) -> None:
    skip_unless_root()
    if lacking := lack_of_release():
        raise binding.tap.Skip(lacking)
    built("java")
    service, backup = Service(cluster, name=NAME), f"{cluster.dir}/under-load"
    service.do("create", "--snapshot-bytes", "4MiB")
    market = Market(service, [add_client(service.node) for _ in range(2)], 1)
    market.advances()
    logged, released, direct = market.traders
    market.suffers(logged)
    market.loses_a_session(released)
    market.loses_a_session(direct)
    market.upgrades()
    acknowledged = sum(trader.placed for trader in market.traders)
    trade(market.traders, lambda: run(service.node, "backup", backup, "--service", NAME))
    market.suffers(direct)
    while sum(trader.placed for trader in market.traders) < ORDERS:
        market.advances()
    first = audit(market, f"{cluster.dir}/whole")
    with watched(nodes()) as other:
        restored = Service(other, name=NAME)
        host = add_client(restored.node)
        run(restored.node, "restore", backup)
        check(ask(restored.node, "service", "info", NAME)["snapshots"], "the backup has no snapshot")
        market = Market(restored, [host], 2)
        market.advances()
        later = audit(market, f"{other.dir}/whole", first)
        kept = len(later.replies) - sum(len(trader.sent) for trader in market.traders)
        check(kept >= acknowledged, f"{kept} of {acknowledged} orders were restored")


def the_demo_loses_nothing_and_leaves_nothing(cluster: Cluster) -> None:
    said = binding.run(binding.ROOT / "tools/exchange.sh", 20000, LEAT_BUILD=BUILD, LEAT_DEMO_DIR=cluster.dir)
    check(all(part in said for part in ("killed the leader", "all 20000 orders", " fill ", "nothing was lost")), said)
    same(list(Path(cluster.dir).glob("leat-exchange-*")), [], "what it has left")


if __name__ == "__main__":
    if not binding.lack("java"):
        built("java")  # Maven needs the network
        if not lack_of_release():
            released_programs("java", False)
    links.enter_namespace()
    main((a_million_orders_survive_faults_an_upgrade_and_a_restore, nodes()),
         (the_demo_loses_nothing_and_leaves_nothing, {"count": 0}))
