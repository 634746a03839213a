#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The matching engine of bindings/java/examples serves remote traders through faults.

Each trader has a network namespace, sees no file of the cluster, and has a login with only the right invoke. The
engine numbers its orders, and the query "book" gives the last number. So Porcupine's model is a counter."""
import collections
import contextlib
import dataclasses
import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable

from test_exchange import NAME, Market, check_orders, java, order_of
from rig import CLOSED, EVENT, PATIENCE, REPLY, Output, Service, built, check, library_environment, nodes, same

import binding
import links
from cluster import Cluster, Node, must_run, skip_unless_root
from gateways import Gateway, certificate, run_gateway_tests
from histories import verdict
from members import run, until

PORT, FIRST_UID, LOSS_PERCENT = 50051, 4000, 1
TICK_S, TICK_ORDERS, BURST, UNANSWERED_MAX = .05, 3, 100, 400
STRIDE_ORDERS, STRIDE_QUERIES = 30, 3
ANCHOR = "buy 1 1"  # nobody sells at that price
# Arguments: the test's process, the trader's number, the cluster's folder, and a command. Only the certificate is left.
HOST = """
outside="nsenter --target $1 --net"
ip link add name wire type veth peer name trader$2 netns $1
ip address add 10.78.$2.2/24 dev wire
$outside ip address add 10.78.$2.1/24 dev trader$2
ip link set dev wire up
$outside ip link set dev trader$2 up
ip route add default via 10.78.$2.1
pem=$(cat "$3/cert.pem")
mount -t tmpfs none "$3"
mount -t tmpfs none /dev/shm
echo "$pem" >"$3/cert.pem"
shift 3
exec "$@"
"""


def address_of(node: Node) -> str:
    """Of its gateway."""
    return f"10.79.0.{node.id}"


def drop(*ways: tuple[str, str]) -> None:
    links.nft("add", "element", "ip", "leat", "cut", "{" + ", ".join(" . ".join(way) for way in ways) + "}")


@dataclasses.dataclass
class Request:
    line: str
    call_ns: int
    return_ns: int = 0
    session: int = 0
    outcome: str = ""

    @property
    def is_query(self) -> bool:
        return self.line.startswith("?")


class Trader:
    """Its first order rests for as long as its session lasts."""

    def __init__(self, cluster: Cluster, number: int) -> None:
        self.name, self.address = f"trader{number}", f"10.78.{number}.2"
        self.requests: list[Request] = []
        self.events: dict[int, list[str]] = collections.defaultdict(list)  # by session
        self.answered: list[int] = []  # the lines' numbers, as they came
        self.orders = self.queries = 0
        self.draw, self.lock, self.stops = random.Random(number), threading.Lock(), threading.Event()
        gateways = ",".join(f"{address_of(cluster.nodes[(number + step) % 3])}:{PORT}" for step in range(3))
        self.process = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-ec", HOST, "host", str(os.getpid()), str(number), cluster.dir,
             built("java") / "java", "Trader", NAME, gateways, self.name, f"{cluster.dir}/cert.pem"], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={**library_environment(), "LEAT_PASSWORD": self.name})
        cluster.helpers.append(self.process)
        self.reader, self.feeder = (threading.Thread(target=job, daemon=True) for job in (self.read, self.feed))
        self.reader.start()
        self.anchor = self.send(ANCHOR)

    def send(self, *lines: str) -> Request:
        assert self.process.stdin
        with self.lock:
            self.requests += [Request(line, time.monotonic_ns()) for line in lines]
            print(*lines, sep="\n", file=self.process.stdin, flush=True)
            return self.requests[-1]

    def place(self, count: int) -> None:
        if len(self.requests) - len(self.answered) < UNANSWERED_MAX:
            self.send(*(f"{self.draw.choice(('buy', 'sell'))} {self.draw.randint(1, 9)} {self.draw.randint(95, 105)} "
                        f"{self.draw.choice((20, 500, 3000))}" for _ in range(count)))

    def feed(self) -> None:
        query = self.anchor
        with contextlib.suppress(BrokenPipeError):  # is_running reports that
            while not self.stops.wait(TICK_S):
                self.place(TICK_ORDERS)
                if query.outcome:
                    query = self.send("?book")

    def stop_feeding(self) -> None:
        self.stops.set()
        if self.feeder.ident:
            self.feeder.join()

    def read(self) -> None:
        for line in self.process.stdout or ():
            session, number, text = line.rstrip("\n").split(" ", 2)
            if number == "0":
                self.events[int(session)].append(text)
                continue
            request = self.requests[int(number) - 1]
            request.return_ns, request.session, request.outcome = time.monotonic_ns(), int(session), text
            self.answered.append(int(number))
            self.orders += text.startswith("order ")
            self.queries += text.startswith("orders ")

    def await_outcome(self, request: Request) -> str:
        until(lambda: self.is_running() and request.return_ns, f"{self.name}'s answer to '{request.line}'")
        return request.outcome

    def is_running(self) -> bool:
        check(self.process.poll() is None, f"{self.name} has ended with {self.process.poll()}")
        return True

    def has_its_anchor(self) -> bool:
        mine = self.await_outcome(self.send("?mine"))
        check(not mine.startswith("failed"), f"{self.name}: {mine}")
        return mine.startswith(f"order {order_of(self.anchor.outcome.encode())} ")

    def finish(self) -> None:
        assert self.process.stdin
        self.stop_feeding()
        self.process.stdin.close()
        same(self.process.wait(120 * PATIENCE), 0, f"{self.name}'s status")
        self.reader.join()
        same(sorted(self.answered), list(range(1, len(self.requests) + 1)), f"{self.name}'s lines with an outcome")


class RemoteMarket(Market):
    """Three nodes, each with an engine and a gateway."""

    def __init__(self, service: Service) -> None:
        self.service, self.cluster, self.version = service, service.cluster, 2
        self.engines = {node: java(node, "Exchange", NAME) for node in self.cluster.nodes}
        cert, key = certificate(self.cluster, *map(address_of, self.cluster.nodes))
        self.gateways = {node: Gateway(node, "grpc", "--listen", f"{address_of(node)}:{PORT}", "--tls-cert", cert,
                                       "--tls-key", key, "--timeout-ms", "3000", "--unhealthy-ms", "2000",
                                       metrics=True)
                         for node in self.cluster.nodes}
        for number in range(6):
            self.gateways[service.node].user("add", f"trader{number}", "--uid", str(FIRST_UID + number),
                                             password=f"trader{number}")
        service.do("allow", *(f"user:{FIRST_UID + number}:invoke" for number in range(6)))
        for node, gateway in self.gateways.items():
            must_run("ip", "address", "add", f"{address_of(node)}/32", "dev", "lo")
            gateway.start()
        self.settle()
        self.everyone = [Trader(self.cluster, number) for number in range(6)]
        self.idle, *self.busy = self.everyone
        for trader in self.everyone:
            check(trader.await_outcome(trader.anchor).endswith(" rests 1"), trader.anchor)
        same(sorted((row["uid"], row["remote"]) for row in service.do("sessions")["sessions"]),
             [(FIRST_UID + number, True) for number in range(6)], "the sessions")
        for trader in self.busy:
            trader.feeder.start()

    def advances(self) -> None:
        goals = {trader: (len(trader.requests), trader.orders + STRIDE_ORDERS, trader.queries + STRIDE_QUERIES)
                 for trader in self.busy}
        for trader, (lines, orders, queries) in goals.items():
            until(lambda: trader.is_running() and len(trader.answered) >= lines and trader.orders >= orders and
                  trader.queries >= queries, f"{trader.name}'s orders and queries")

    def idle_node(self) -> Node:
        """Whose gateway has the idle trader's one connection."""
        row, = must_run("ss", "-Htn", "state", "established", "dst", self.idle.address).stdout.splitlines()
        return next(node for node in self.gateways if f"{address_of(node)}:{PORT}" in row)

    def busiest(self, metric: str = "calls_total") -> Node:
        before = {node: gateway.metric(metric) for node, gateway in self.gateways.items()}
        self.advances()
        return max(before, key=lambda node: self.gateways[node].metric(metric) - before[node])

    def survives(self, what: str, node: Node, fault: Callable[[], object], repair: Callable[[], object]) -> None:
        """The fault meets a burst of orders. All traders go on while it lasts."""
        began = time.monotonic()
        for trader in self.busy:
            trader.place(BURST)
        fault()
        self.advances()
        print(f"# {what} {node.id}: {time.monotonic() - began:.1f} s", flush=True)
        repair()
        node.answer()
        self.settle()

    def loses_gateways(self) -> None:
        gateway = self.gateways[node := self.busiest()]
        self.survives("killed gateway", node, gateway.kill, gateway.start)
        gateway = self.gateways[node := self.busiest()]
        self.survives("stopped gateway", node, gateway.pause, gateway.go_on)
        for what, directions in ("cut off gateway", (1, -1)), ("mute gateway", (1,)):
            node = self.busiest()
            ways = [(address_of(node), trader.address)[::step] for trader in self.everyone for step in directions]
            self.survives(what, node, lambda: drop(*ways), links.mend)

    def loses_nodes(self) -> None:
        for whose, choose in ("the leader", self.leader), ("a gateway's node", self.busiest):
            self.survives(f"killed {whose}", node := choose(), node.kill, node.start)
            self.survives(f"stopped {whose}", node := choose(), node.pause, node.go_on)
            self.survives(f"cut off {whose}", node := choose(), lambda: self.cut_off(node), links.mend)

    def loses_engines(self) -> None:
        for whose, choose in (("the publisher", self.publisher),
                              ("a queried engine", lambda: self.busiest("queries_total"))):
            self.survives(f"killed {whose}", node := choose(), self.engines[node].kill, lambda: self.restart(node))
            engine = self.engines[node := choose()]
            self.survives(f"stopped {whose}", node, lambda: engine.send_signal(signal.SIGSTOP),
                          lambda: engine.send_signal(signal.SIGCONT))

    def loses_traders(self) -> tuple[Trader, Trader]:
        """One is killed, and one is cut off until its session has expired. Their connections stay open, as after a
        power cut. For even longer, the idle trader's gateway is stopped."""
        gateway = self.gateways[self.idle_node()]
        gateway.pause()
        self.advances()
        dead, absent = self.busy.pop(), self.busy.pop()
        dead.stop_feeding()
        for trader in dead, absent:
            trader.place(BURST)
            drop(*((address_of(node), trader.address)[::step] for node in self.gateways for step in (1, -1)))
        dead.process.kill()
        dead.reader.join()
        for trader in dead, absent:
            until(lambda: all(row["session"] != trader.anchor.session
                              for row in self.service.do("sessions")["sessions"]), f"{trader.name}'s expiry")
        links.mend()
        gateway.go_on()
        self.busy.append(absent)
        self.advances()
        return dead, absent


def check_session(trader: Trader, session: int, outputs: list[Output], has_survived: bool) -> None:
    """What the trader got is what the output has for that session, in the same order. An order without a known outcome
    is then given the reply that it has there."""
    own = [output for output in outputs if output.session == session]
    replies = [output for output in own if output.kind == REPLY]
    requests = [trader.requests[number - 1] for number in trader.answered]
    got = [request.outcome for request in requests
           if request.session == session and request.outcome.startswith("order ") and not request.is_query]
    sent = [request for request in trader.requests if not request.is_query and request.session in (session, 0) and
            not request.outcome.startswith("failed")]
    what = f"{trader.name} in session {session}"
    same([reply.number for reply in replies], list(range(1, len(replies) + 1)), f"the numbers of {what}")
    same(got, [reply.value for reply in replies[:len(got)]], f"the replies of {what}")
    check(len(got) == len(sent) if has_survived else len(replies) <= len(sent), f"{what} has sent {len(sent)} orders")
    for request, reply in zip(sent, replies):
        check(sum(map(int, reply.value.split()[3::2])) == int(request.line.split()[1]), (what, request, reply))
        if request.outcome != reply.value:
            check(not request.outcome.startswith("order "), (what, request, reply))
            request.outcome, request.return_ns = reply.value, 0
    events = [output for output in own if output.kind == EVENT]
    due = sum(event.offset < replies[len(got) - 1].offset for event in events) if has_survived else 0
    same(trader.events[session], [event.value for event in events[:max(due, len(trader.events[session]))]],
         f"the events of {what}")
    closed, = (output for output in own if output.kind == CLOSED)
    same(closed.error == 0, has_survived, f"whether {what} has closed it")


def check_history(cluster: Cluster, traders: list[Trader]) -> None:
    history = [{"key": "orders", "kind": "read" if request.is_query else "add", "value": 1, "call": request.call_ns,
                "seen": int(request.outcome.split()[1]), "return": request.return_ns or None}
               for trader in traders for request in trader.requests
               if request.outcome.startswith("orders " if request.is_query else "order ")]
    reads = [row for row in history if row["kind"] == "read"]
    failed = collections.Counter(request.outcome for trader in traders for request in trader.requests
                                 if request.is_query and request.outcome.startswith("failed"))
    print(f"# {len(history) - len(reads)} orders and {len(reads)} queries; besides: {dict(failed)}", flush=True)
    same(verdict(cluster, history), "Ok", "Porcupine's verdict")
    first = history[0]
    stale = {**first, "kind": "read", "seen": first["seen"] - 1, "call": first["return"] + 1,
             "return": first["return"] + 2}
    same(verdict(cluster, [*history, stale]), "Illegal orders", "its verdict with a stale answer")


def remote_traders_survive_faults(cluster: Cluster) -> None:
    skip_unless_root()
    links.require_namespace()
    built("java")
    service = Service(cluster, name=NAME)
    service.do("create", "--snapshot-bytes", "256KiB")
    links.nft("add chain ip leat output { type filter hook output priority 0; }")
    links.nft("add rule ip leat output meta l4proto tcp ip saddr . ip daddr @cut drop")
    market = RemoteMarket(service)
    links.lose(LOSS_PERCENT)
    for chain, side in ("input", "dport"), ("output", "sport"):
        links.nft(f"add rule ip leat {chain} tcp {side} {PORT} numgen random mod 100 < {LOSS_PERCENT} drop")
    dead, absent = market.loses_traders()
    market.loses_gateways()
    market.loses_nodes()
    market.loses_engines()
    for trader in market.idle, *market.busy:
        same(trader.has_its_anchor(), trader is not absent, f"whether {trader.name}'s first order rests")
        trader.finish()
    book = until(lambda: b" resting 0 " in (text := run(service.node, "service", "call", NAME, "book").stdout) and text,
                 "an empty book")
    outputs = service.outputs()
    for trader in market.everyone:
        sessions = list(dict.fromkeys(request.session for request in trader.requests if request.session))
        same(len(sessions), 2 if trader is absent else 1, f"{trader.name}'s sessions")
        for session in sessions:
            check_session(trader, session, outputs, trader is not dead and session == sessions[-1])
        same([output.session for output in outputs
              if output.value == f"disconnected {order_of(trader.anchor.outcome.encode())} unfilled 1"], sessions[:1],
             f"who has heard that {trader.name}'s first order is cancelled")
    check_orders({(output.session, output.number): output.value.encode() for output in outputs
                  if output.kind == REPLY and output.value.startswith("order ")},
                 [output.value.encode() for output in outputs if output.key == "fill"], book)
    check(all(any(text.startswith("fill ") for texts in trader.events.values() for text in texts)
              for trader in market.busy), "a trader has no fills")
    check_history(cluster, market.everyone)


if __name__ == "__main__":
    if not binding.lack("java"):
        built("java")  # Maven and Go need the network
        with contextlib.closing(Cluster(count=0)) as empty:
            verdict(empty, [])
    links.enter_namespace()
    sys.exit(run_gateway_tests([("remote traders survive faults", remote_traders_survive_faults, nodes())]))
