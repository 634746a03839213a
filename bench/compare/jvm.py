# SPDX-License-Identifier: Apache-2.0
"""Aeron Cluster and Apache Kafka: fetching them, and running three nodes of each under the drivers in jvm/."""
import base64
import glob
import json
import os
import shutil
import socket
import uuid
from collections.abc import Iterable
from typing import NamedTuple

from systems import Failed, free_ports, listens
from workload import Contender, Figures, call

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "jvm")
COPY_GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"
JAVA = ["java", "-XX:+UseParallelGC", "-XX:-UsePerfData", "-Xms1g", "-Xmx1g",
        "--add-opens", "java.base/jdk.internal.misc=ALL-UNNAMED", "--add-opens", "java.base/java.util.zip=ALL-UNNAMED"]


class Point(NamedTuple):
    size: int
    inflight: int
    rate: int = 0  # appends a second; 0: the window is kept full

    @property
    def name(self) -> str:
        return f"{self.size} B at {self.rate:,}/s" if self.rate else f"{self.size} B, {self.inflight:,} in flight"


POINTS = [Point(64, 4096), Point(64, 1), *(Point(288, 4096, rate) for rate in (10_000, 100_000, 500_000))]

ONE_CORE = ("taskset", "--cpu-list", str(max(os.sched_getaffinity(0))))


def figures_of(seen: Figures) -> Figures:
    """Of the JSON object of a driver."""
    if seen["errors"] or not seen["appends"]:
        raise Failed(f"{seen['errors']} appends failed, and {seen['appends']} ended")
    return {"rate": seen["appends"] / seen["seconds"], "p50": seen["p50_us"], "p99": seen["p99_us"],
            "p99.9": seen["p999_us"], "cores": (seen["servers_cpu_s"] + seen["client_cpu_s"]) / seen["seconds"]}


def prepare(build: str) -> str:
    """Fetches and compiles what has changed. Returns the class path."""
    folder = os.path.join(build, "jvm")
    libraries, stamp = os.path.join(folder, "lib"), os.path.join(folder, "built")
    class_path = f"{folder}:{libraries}/*"
    sources = glob.glob(os.path.join(SOURCES, "*"))
    if not os.path.exists(stamp) or os.path.getmtime(stamp) < max(map(os.path.getmtime, sources)):
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        shutil.copy(os.path.join(SOURCES, "pom.xml"), folder)
        call("mvn", "--batch-mode", "--quiet", "--strict-checksums", COPY_GOAL, f"-DoutputDirectory={libraries}",
             cwd=folder)
        call("javac", "-Xlint:all,-path", "-Werror", "-cp", class_path, "-d", folder,
             *(source for source in sources if source.endswith(".java")))
        with open(stamp, "w", encoding="utf-8"):
            pass
    return class_path


def versions(build: str) -> list[str]:
    found = [glob.glob(os.path.join(build, "jvm", "lib", name)) for name in ("aeron-all-*", "kafka_*")]
    return [*(os.path.basename(path).removesuffix(".jar") for paths in found for path in paths),
            call("java", "--version").splitlines()[0]]


class Jvm(Contender):
    # Light loads run first, so that they do not inherit a heavy load's backlog or garbage.
    ORDER = sorted(POINTS, key=lambda point: point.rate or point.inflight * 1000)
    launcher: tuple[str, ...] = ()
    single_warming: float = 1 / 3  # of --jvm-warm

    def java(self, *words: str) -> list[str]:
        return [*self.launcher, *JAVA, "-cp", prepare(self.build), *words]

    def drive(self, *words: str) -> list[Figures]:
        """Runs the points of ORDER in one JVM, after loads that warm the JIT of the client and the nodes."""
        warming = [f"{point.size}:{point.inflight}:{point.rate}:0:{self.options.jvm_warm * share}"
                   for point, share in ((POINTS[0], 1 / 3), (POINTS[1], self.single_warming), (POINTS[3], 1 / 3))]
        points = [f"{point.size}:{point.inflight}:{point.rate}:{self.options.warm}:{self.options.seconds}"
                  for point in self.ORDER]
        out = call(*self.java(*words), self.pids(), *warming, *points)
        return [json.loads(line) for line in out.splitlines() if line.startswith("{")]

    def named(self, seen: list[Figures]) -> list[tuple[str, Figures]]:
        return [(point.name, figures_of(one)) for point, one in zip(self.ORDER, seen[-len(POINTS):])]

    def close(self) -> None:
        for node in self.nodes:
            node.kill()
        super().close()


class Aeron(Jvm):
    sync_level = 0
    YIELD = "org.agrona.concurrent.YieldingIdleStrategy"

    def properties(self) -> list[str]:
        settings = {
            "agrona.disable.bounds.checks": "true", "aeron.threading.mode": "SHARED",
            "aeron.archive.threading.mode": "SHARED", "aeron.shared.idle.strategy": self.YIELD,
            "aeron.archive.idle.strategy": self.YIELD, "aeron.cluster.idle.strategy": self.YIELD,
            "aeron.term.buffer.length": "16m", "aeron.ipc.term.buffer.length": "16m",
            "aeron.term.buffer.sparse.file": "false", "aeron.ipc.mtu.length": "8k",
            "aeron.cluster.log.channel": "aeron:udp?term-length=16m|mtu=32k",
            "aeron.rcv.initial.window.length": "2m", "aeron.socket.so_rcvbuf": "2m", "aeron.socket.so_sndbuf": "2m",
            "aeron.archive.file.sync.level": self.sync_level, "aeron.archive.catalog.file.sync.level": self.sync_level,
            "aeron.cluster.file.sync.level": self.sync_level, "aeron.cluster.session.timeout": "60s"}
        return [f"-D{name}={value}" for name, value in settings.items()]

    def memory(self, number: int) -> str:
        return f"/dev/shm/{os.path.basename(self.folder)}-{number}"

    def leads(self) -> bool:
        with open(os.path.join(self.folder, "node1.log"), encoding="utf-8", errors="replace") as log:
            return "role LEADER" in log.read()

    def rows(self) -> Iterable[tuple[str, Figures]]:
        ports = free_ports(15, socket.SOCK_DGRAM)
        members = "|".join(",".join([str(i), *(f"127.0.0.1:{port}" for port in ports[5 * i:5 * i + 5])])
                           for i in range(3))
        for i in range(3):
            self.spawn(i + 1, *self.java(*self.properties(), "AeronNode", str(i), self.place(i + 1), self.memory(i),
                                         members))
        self.wait(self.leads, "a leader")
        return self.named(self.drive(*self.properties(), "AeronLoad", self.memory(0)))

    def close(self) -> None:
        super().close()
        for i in range(3):
            shutil.rmtree(self.memory(i), ignore_errors=True)


class AeronDurable(Aeron):
    name, level, sync_level = "aeron-durable", "durable", 1
    durability = "a majority's archives have synced it (file sync level 1), and the leader's service has answered"


class AeronOneCore(AeronDurable):
    name, launcher = "aeron-one-core", ONE_CORE
    durability = "as aeron-durable, with the nodes and the client on one core"


class AeronMemory(Aeron):
    name, level = "aeron-memory", "memory"
    durability = "in the page cache of a majority (file sync level 0), and the leader's service has answered"


class Kafka(Jvm):
    name, level = "kafka", "durable"
    durability = "all three in-sync replicas have flushed it (acks=all, flush.messages=1)"
    single_warming = 5  # the JIT counts requests, and only this load makes thousands of them

    def configure(self, number: int, ports: list[int]) -> str:
        voters = ",".join(f"{i + 1}@127.0.0.1:{port}" for i, port in enumerate(ports[3:]))
        settings = {
            "process.roles": "broker,controller", "node.id": number, "controller.quorum.voters": voters,
            "listeners": f"PLAINTEXT://127.0.0.1:{ports[number - 1]},CONTROLLER://127.0.0.1:{ports[number + 2]}",
            "controller.listener.names": "CONTROLLER", "log.dirs": os.path.join(self.place(number), "data"),
            "num.network.threads": 1, "num.io.threads": 2, "log.cleaner.enable": "false",
            "broker.session.timeout.ms": 60000, "controller.quorum.fetch.timeout.ms": 10000}
        path = os.path.join(self.place(number), "server.properties")
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f"{name}={value}\n" for name, value in settings.items())
        return path

    def rows(self) -> Iterable[tuple[str, Figures]]:
        ports = free_ports(6)
        cluster = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        paths = [self.configure(number, ports) for number in (1, 2, 3)]
        for path in paths:
            call(*self.java("-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format", f"--cluster-id={cluster}",
                            "--config", path))
        for number, path in enumerate(paths, 1):
            self.spawn(number, *self.java("kafka.Kafka", path))
        self.wait(lambda: all(map(listens, ports[:3])), "the brokers to listen")
        *seen, end = self.drive("KafkaLoad", ",".join(f"127.0.0.1:{port}" for port in ports[:3]))
        acknowledged = sum(one["acknowledged"] for one in seen)
        if acknowledged != end["records"]:
            raise Failed(f"kafka: the client counted {acknowledged} appends, the partition has {end['records']}")
        return self.named(seen)
