# SPDX-License-Identifier: Apache-2.0
"""The sides of echo.py: three nodes, an instance of the service beside each, and one caller (jvm/Echo.java)."""
import contextlib
import json
import math
import os
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pairs
from jvm import AeronTuned, Jvm
from leat_stream import NODES, Leat
from loads import FULL, RETENTION_BYTES, SINGLE, Point
from ram_clusters import AeronOnRam, LeatOnRam, OnRam
from systems import Failed, free_ports, listens
from workload import Figures

TIMEOUT_MS, HEARTBEAT_MS = 500, 50
WARM_WINDOW_S = .5
ORDERS = FULL._replace(size=24)


class Echo(OnRam, Jvm):
    full = FULL

    def request(self, verb: str, point: Point, warm: float, seconds: float) -> Figures:
        seen = self.ask(f"{verb} {point.size}:{point.inflight}:{point.rate}:{warm}:{seconds}")
        self.acknowledged += seen["acknowledged"]
        return seen

    def run(self, point: Point, warm: float, seconds: float) -> Figures:
        return self.request("load", point, warm, seconds)

    def await_room(self) -> None:
        def has_room() -> bool:
            return all(usage.free > usage.total / 2 for usage in map(shutil.disk_usage, self.places))
        self.wait(has_room, "the retention to free half of each disk")

    def warm_up(self) -> None:
        points = self.full, self.full._replace(inflight=1), self.full._replace(rate=100_000)
        for point in points * math.ceil(self.options.jvm_warm / 3 / WARM_WINDOW_S):
            self.await_room()
            self.run(point, 0, WARM_WINDOW_S)

    def watch(self, point: Point) -> Figures:
        self.await_room()
        return super().watch(point)

    def grow(self, state_bytes: int) -> None:
        with self.awake():
            self.ask(f"state {state_bytes}")
            self.acknowledged += 1
            self.run(SINGLE, 0, WARM_WINDOW_S)

    def role(self, number: int) -> str:
        """The last one that this process has printed."""
        lines = Path(self.folder, f"node{number}.log").read_text(encoding="utf-8", errors="replace").splitlines()
        return next((line.split()[1] for line in reversed(lines) if line.startswith("role ")), "")


class Failover(Echo):
    """A cluster for one kill. The caller is on a follower's host."""

    def victims(self) -> list[int]:
        raise NotImplementedError

    def warm_up(self) -> None:
        self.run(SINGLE, 0, 2 * WARM_WINDOW_S)

    @contextlib.contextmanager
    def awake(self) -> Iterator[None]:
        yield

    def check_stored(self) -> None:
        """Aeron's caller sends its last command again, so the count is not known."""


class Book(Echo):
    """The service is jvm/OrderBook.java."""
    full = ORDERS

    def java(self, *words: str) -> list[str]:
        return super().java("-Dbook=true", *words)

    def check_stored(self) -> None:
        print(f"{self.name}: the results of {self.acknowledged:,.0f} orders equal a local book's, "
              f"with {self.ask('check')['fills']:.2f} fills for each")


class LeatEcho(Echo, LeatOnRam):
    """Processes 4 to 6 are the service's."""
    name, mtu, is_direct, cpu_s = "leat-direct", 9000, True, 0.0
    caller_class = "LeatEcho"
    durability = "a majority has flushed the command, and the process on the caller's node has answered"

    def java(self, *words: str) -> list[str]:
        return ["env", f"LD_LIBRARY_PATH={self.build}/client:{self.build}/service",
                *super().java("--enable-native-access=ALL-UNNAMED", f"-Ddirect={self.is_direct}", *words)]

    def service(self, verb: str, *words: object) -> str:
        return self.leat("service", verb, "echo", *words, "--socket", self.socket(1))

    def log(self, name: str) -> dict[str, Any]:
        logs = json.loads(self.leat("status", "--json", "--socket", self.socket(1)))["logs"]
        return next((log for log in logs if log["name"] == f"echo.{name}.0"), {})

    def leader(self) -> int:
        """0 until one node leads the commands and the output."""
        leaders = {self.log(name).get("leader", 0) for name in ("in", "out")}
        return int(leaders.pop()) if len(leaders) == 1 else 0

    def host(self) -> int:
        return self.known_leader

    def start(self) -> None:
        Leat.start(self)
        self.wait(lambda: Leat.leader(self), "a leader")
        self.service("create", "--retention-bytes", RETENTION_BYTES, "--output-retention-bytes", RETENTION_BYTES)
        for number in NODES:
            self.spawn(number + len(NODES), *self.java("LeatEcho", self.socket(number)))
        self.wait(self.is_served, "the service's processes")
        self.known_leader = self.wait(self.leader, "one leader of the commands and the output")
        self.start_driver(self.caller_class, self.socket(self.host()), os.path.join(self.build, "tools", "leat"))

    def is_served(self) -> bool:
        return all(self.role(number + len(NODES)) in ("STANDBY", "PUBLISHER") for number in NODES)

    def has_caught_up(self) -> bool:
        """Whether all processes were idle since the last look."""
        before_s, self.cpu_s = self.cpu_s, self.servers_cpu_s()
        return self.cpu_s - before_s < .015

    @contextlib.contextmanager
    def awake(self) -> Iterator[None]:
        self.wait(lambda: self.leader() == self.known_leader, "the caller's node to lead")
        yield
        self.wait(self.has_caught_up, "the standbys to catch up")

    def grow(self, state_bytes: int) -> None:
        """With a retention, a process would also load each snapshot. Aeron does not."""
        self.await_room()
        self.service("configure", "--retention-bytes", 0, "--snapshot-bytes", 4 * state_bytes)
        super().grow(state_bytes)

    def callers(self, count: int) -> Figures:
        """A window of new callers on all nodes. The first is on the leader's."""
        sockets = " ".join(self.socket((self.host() + step - 1) % len(NODES) + 1) for step in range(len(NODES)))
        with self.awake():
            self.await_room()
            before_s = pairs.clocks().stolen_s
            seen = self.ask(f"callers {count} {FULL.size} {FULL.inflight} {WARM_WINDOW_S * 1e3:.0f} "
                            f"{self.options.seconds * 1e3:.0f} {sockets}")
            self.acknowledged += seen["acknowledged"]
            return {"rate": seen["rate"], "stolen_ms": round((pairs.clocks().stolen_s - before_s) * 1e3)}

    def check_stored(self) -> None:
        self.wait(self.is_served, "the service's processes")
        if (applied := self.ask("count")["applied"]) != self.acknowledged:
            raise Failed(f"{self.name}: the caller counted {self.acknowledged:.0f} replies, the service {applied}")


class LeatQueried(LeatEcho):
    """A process answers no queries while it loads a snapshot. So the retention's loads happen between the windows."""
    verb = "load"

    def start(self) -> None:
        super().start()
        self.service("configure", "--snapshot-bytes", 1 << 40)

    def await_room(self) -> None:
        def has_room() -> bool:
            if all(usage.free > usage.total / 2 for usage in map(shutil.disk_usage, self.places)):
                return True
            self.request("load", SINGLE, 0, .01)
            self.service("snapshot")
            self.wait(lambda: max(json.loads(self.service("info", "--json"))["snapshots"],
                                  key=lambda row: int(row["offset"]))["loaded"], "the snapshot to be loaded")
            return False
        self.wait(has_room, "the retention to free half of each disk")
        self.wait(self.is_served, "the service's processes")

    def run(self, point: Point, warm: float, seconds: float) -> Figures:
        acknowledged, seen = self.acknowledged, self.request(self.verb, point, warm, seconds)
        if self.verb == "query":
            self.acknowledged = acknowledged
        return seen

    def queries(self) -> Figures:
        self.verb = "query"
        try:
            return self.window(FULL)
        finally:
            self.verb = "load"

    def calls_beside_queries(self, rate: int) -> Figures:
        with self.awake():
            self.await_room()
            self.ask(f"querier {FULL.size} {rate} {self.socket(self.host() % len(NODES) + 1)}")
            seen = OnRam.watch(self, FULL)
            reached = self.ask("querier-end")["rate"]
        if reached < .95 * rate:
            raise Failed(f"{self.name}: the standby answered {reached:,.0f} queries a second, of {rate:,}")
        return seen


class LeatLogged(LeatEcho):
    name, is_direct = "leat-echo", False
    durability = "a majority has flushed the command, and has the reply in memory"

    def check_stored(self) -> None:
        self.wait(lambda: self.is_served() and self.log("out")["next_offset"] == 1 + self.acknowledged,
                  f"the session's start and {self.acknowledged:.0f} replies in the output")


class LeatRemote(LeatLogged):
    """Process 7 is the gateway, beside the leader."""
    name = "leat-remote"
    durability = "as leat-echo, through leat-grpc in cleartext"

    def start_driver(self, *words: str) -> None:
        port, = free_ports(1)
        self.spawn(2 * len(NODES) + 1, *self.launcher, os.path.join(self.build, "apps", "grpc", "leat-grpc"),
                   "--socket", self.socket(self.host()), "--listen", f"127.0.0.1:{port}")
        self.wait(lambda: listens(port), "the gateway")
        super().start_driver(f"-Dgateway=127.0.0.1:{port}", *words)


class LeatBook(Book, LeatEcho):
    pass


class LeatFailover(Failover, LeatEcho):
    def own_settings(self, number: int) -> dict[str, Any]:
        """Aeron's candidates also wait for up to half a timeout more."""
        return {**super().own_settings(number), "raft": {
            "election_timeout": [f"{TIMEOUT_MS}ms", f"{TIMEOUT_MS * 3 // 2}ms"], "heartbeat": f"{HEARTBEAT_MS}ms"}}

    def host(self) -> int:
        return self.known_leader % len(NODES) + 1

    def victims(self) -> list[int]:
        numbers = self.known_leader, self.known_leader + len(NODES)
        self.wait(lambda: self.run(SINGLE, 0, .1) and (self.leader(), self.role(numbers[1])) ==
                  (numbers[0], "PUBLISHER"), "the leader's process to publish")
        return [self.nodes[number - 1].pid for number in numbers]


class LoggedFailover(LeatFailover, LeatLogged):
    pass


class AeronEcho(Echo, AeronOnRam, AeronTuned):
    name = "aeron-echo"
    durability = "a majority's archives have synced the command, and the leader's service has answered"

    def properties(self) -> list[str]:
        return [*super().properties(), "-Decho=true"]

    def caller(self) -> list[str]:
        return ["AeronEcho", self.memory(0), "ipc"]


class AeronWide(AeronEcho):
    name, mtu = "aeron-echo-32k", "32k"
    durability = "as aeron-echo, with datagrams of 32 KiB instead of 8,960 bytes"


class AeronRemote(AeronEcho):
    name = "aeron-remote"
    durability = "as aeron-echo, with calls and replies over UDP instead of shared memory"

    def caller(self) -> list[str]:
        return [f"-Dchannel=aeron:udp?term-length=16m|mtu={self.mtu}", "AeronEcho", self.memory(0), self.ingress]


class AeronBook(Book, AeronEcho):
    pass


class AeronFailover(Failover, AeronTuned):
    name = "aeron-echo"

    def properties(self) -> list[str]:
        times = {"leader.heartbeat.timeout": TIMEOUT_MS, "election.timeout": TIMEOUT_MS,
                 "leader.heartbeat.interval": HEARTBEAT_MS, "election.status.interval": HEARTBEAT_MS}
        return [*super().properties(), "-Decho=true", "-Dleader=-1",
                *(f"-Daeron.cluster.{name}={value}ms" for name, value in times.items())]

    def leader(self) -> int:
        return next((number for number in NODES if self.role(number) == "LEADER"), 0)

    def leads(self) -> bool:
        self.known_leader = self.leader()
        return self.known_leader != 0

    def caller(self) -> list[str]:
        return ["AeronEcho", self.memory(self.known_leader % len(NODES)), self.ingress]

    def victims(self) -> list[int]:
        self.wait(lambda: self.leader() == self.known_leader, "the first leader to lead")
        return [self.nodes[self.known_leader - 1].pid]
