# SPDX-License-Identifier: Apache-2.0
"""Aeron Cluster and Apache Kafka: fetching them, and running three nodes of each under the drivers in jvm/."""
import base64
import contextlib
import glob
import json
import os
import shutil
import socket
import subprocess
import uuid
from pathlib import Path

from loads import FULL, ONE_CORE, RETENTION_BYTES, SINGLE, STEADY, Point, Stream
from systems import Failed, NotUp, free_ports, listens
from workload import Figures, call

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "jvm")
BINDING = os.path.join(SOURCES, "../../../bindings/java")
COPY_GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"
JAVA = ["java", "-XX:+UseParallelGC", "-XX:-UsePerfData",
        "--add-opens", "java.base/jdk.internal.misc=ALL-UNNAMED", "--add-opens", "java.base/java.util.zip=ALL-UNNAMED"]


def prepare(build: str) -> str:
    """Fetches and compiles what has changed. Returns the class path."""
    folder = os.path.join(build, "jvm")
    libraries, stamp = os.path.join(folder, "lib"), os.path.join(folder, "built")
    class_path = f"{folder}:{libraries}/*"
    sources = glob.glob(os.path.join(SOURCES, "*"))
    inputs = sources + glob.glob(f"{BINDING}/src/main/**", recursive=True)
    if not os.path.exists(stamp) or os.path.getmtime(stamp) < max(map(os.path.getmtime, inputs)):
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        shutil.copy(os.path.join(SOURCES, "pom.xml"), folder)
        call("mvn", "--batch-mode", "--quiet", "--strict-checksums", COPY_GOAL, f"-DoutputDirectory={libraries}",
             cwd=folder)
        binding = shutil.copytree(BINDING, os.path.join(folder, "binding"))
        home = os.path.realpath(shutil.which("javac") or "").removesuffix("/bin/javac")
        call("mvn", "--batch-mode", "--quiet", "package", cwd=binding, env={**os.environ, "JAVA_HOME": home})
        shutil.copy(glob.glob(f"{binding}/target/leat-*.jar")[0], libraries)
        call("javac", "-Xlint:all,-path", "-proc:none", "-Werror", "-cp", class_path, "-d", folder,
             *(source for source in sources if source.endswith(".java")))
        with open(stamp, "w", encoding="utf-8"):
            pass
    return class_path


def versions(build: str) -> list[str]:
    found = [glob.glob(os.path.join(build, "jvm", "lib", name)) for name in ("aeron-all-*", "kafka_*")]
    return [*(os.path.basename(path).removesuffix(".jar") for paths in found for path in paths),
            call("java", "--version").splitlines()[0]]


class Jvm(Stream):
    """The load's JVM stays up for all rows. It reads a request from each line of its input, and answers in JSON."""
    single_warming: float = 1 / 3  # of --jvm-warm
    driver: "subprocess.Popen[str] | None" = None
    acknowledged = 0.0
    heap = "1g"

    def java(self, *words: str) -> list[str]:
        return [*self.launcher, *JAVA, f"-Xms{self.heap}", f"-Xmx{self.heap}", "-cp", prepare(self.build), *words]

    def start_driver(self, *words: str) -> None:
        with open(os.path.join(self.folder, "node0.log"), "ab") as log:
            self.driver = subprocess.Popen([*self.java(*words), self.pids()], stdin=subprocess.PIPE,
                                           stdout=subprocess.PIPE, stderr=log, text=True)
        self.warm_up()

    def warm_up(self) -> None:
        """For the JIT of the client and the nodes."""
        for point, share in ((FULL, 1 / 3), (SINGLE, self.single_warming), (STEADY, 1 / 3)):
            self.run(point, 0, self.options.jvm_warm * share)

    def ask(self, request: str) -> Figures:
        assert self.driver and self.driver.stdin and self.driver.stdout
        with contextlib.suppress(BrokenPipeError):
            print(request, file=self.driver.stdin, flush=True)
        for line in self.driver.stdout:
            if line.startswith("{"):
                return dict(json.loads(line))
        raise Failed(f"{self.name}: the client ended: {self.last_words(0)}")

    def run(self, point: Point, warm: float, seconds: float) -> Figures:
        seen = self.ask(f"{point.size}:{point.inflight}:{point.rate}:{warm}:{seconds}")
        self.acknowledged += seen["acknowledged"]
        return seen

    def close(self) -> None:
        if self.driver:
            self.driver.kill()
            self.driver.wait()
        for node in self.nodes:
            node.kill()
        super().close()


class Aeron(Jvm):
    sync_level, mtu = 0, "32k"
    idle = "org.agrona.concurrent.YieldingIdleStrategy"

    def properties(self) -> list[str]:
        settings = {
            "agrona.disable.bounds.checks": "true", "aeron.threading.mode": "SHARED",
            "aeron.archive.threading.mode": "SHARED", "aeron.shared.idle.strategy": self.idle,
            "aeron.archive.idle.strategy": self.idle, "aeron.cluster.idle.strategy": self.idle,
            "aeron.term.buffer.length": "16m", "aeron.ipc.term.buffer.length": "16m",
            "aeron.term.buffer.sparse.file": "false", "aeron.ipc.mtu.length": "8k",
            "aeron.cluster.log.channel": f"aeron:udp?term-length=16m|mtu={self.mtu}",
            "aeron.rcv.initial.window.length": "2m", "aeron.socket.so_rcvbuf": "2m", "aeron.socket.so_sndbuf": "2m",
            "aeron.archive.file.sync.level": self.sync_level, "aeron.archive.catalog.file.sync.level": self.sync_level,
            "aeron.cluster.file.sync.level": self.sync_level, "aeron.cluster.session.timeout": "60s"}
        return [f"-D{name}={value}" for name, value in settings.items()]

    def memory(self, number: int) -> str:
        return f"{self.shared_memory}/{os.path.basename(self.folder)}-{number}"

    def count_printed(self, line: str, numbers: tuple[int, ...] = (1, 2, 3)) -> int:
        """How many of these nodes have printed the line."""
        logs = (Path(self.folder, f"node{number}.log") for number in numbers)
        return sum(f"{line}\n" in log.read_text(encoding="utf-8", errors="replace") for log in logs)

    def leads(self) -> bool:
        return self.count_printed("role LEADER", (1,)) == 1

    def start(self) -> None:
        ports = free_ports(15, socket.SOCK_DGRAM)
        self.ingress = ",".join(f"{i}=127.0.0.1:{ports[5 * i]}" for i in range(3))
        members = "|".join(",".join([str(i), *(f"127.0.0.1:{port}" for port in ports[5 * i:5 * i + 5])])
                           for i in range(3))
        for i in range(3):
            self.spawn(i + 1, *self.java(*self.properties(), "AeronNode", str(i), self.place(i + 1), self.memory(i),
                                         members))
        self.wait(self.leads, "a leader")
        # Two members elect it. The third may have no recording to purge yet, or need what the leader would purge.
        self.wait(lambda: self.count_printed("joined") == 3, "all members to join")
        self.start_driver(*self.properties(), *self.caller())

    def caller(self) -> list[str]:
        return ["AeronLoad", self.memory(0)]

    def tell_nodes(self, name: str, value: int) -> None:
        for number in (1, 2, 3):
            path = os.path.join(self.place(number), name)
            with open(path + ".new", "w", encoding="ascii") as file:
                file.write(str(value))
            os.rename(path + ".new", path)

    def retain(self) -> None:
        self.tell_nodes("retain", RETENTION_BYTES)

    def check_stored(self) -> None:
        self.tell_nodes("count", 1)
        try:
            self.wait(lambda: self.count_printed(f"stored {self.acknowledged:.0f}") >= 2,
                      "a majority to have recorded them")
        except NotUp as error:
            raise Failed(f"{self.name}: the client counted {self.acknowledged:.0f} appends; {error}; "
                         f"the leader: {self.last_words(1)}") from error

    def close(self) -> None:
        super().close()
        for i in range(3):
            shutil.rmtree(self.memory(i), ignore_errors=True)


class AeronDurable(Aeron):
    name, level, sync_level = "aeron-durable", "durable", 1
    durability = "a majority's archives have synced it (file sync level 1), and the leader's service has answered"


class AeronTuned(AeronDurable):
    """Its default limits let one poll take only 50 messages. Its datagrams fit a jumbo frame."""
    name, mtu = "aeron-tuned", "8960"
    durability = "as aeron-durable, with higher fragment limits and datagrams of 8,960 bytes"

    def properties(self) -> list[str]:
        return [*super().properties(), *(f"-Daeron.cluster.{name}.fragment.limit=1024" for name in ("ingress", "log"))]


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
            "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 0,
            "broker.session.timeout.ms": 60000, "controller.quorum.fetch.timeout.ms": 10000}
        path = os.path.join(self.place(number), "server.properties")
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f"{name}={value}\n" for name, value in settings.items())
        return path

    def start_brokers(self) -> str:
        """Returns their addresses."""
        ports = free_ports(6)
        cluster = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        paths = [self.configure(number, ports) for number in (1, 2, 3)]
        for path in paths:
            call(*self.java("-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format", f"--cluster-id={cluster}",
                            "--config", path))
        for number, path in enumerate(paths, 1):
            self.spawn(number, *self.java("kafka.Kafka", path))
        self.wait(lambda: all(map(listens, ports[:3])), "the brokers to listen")
        return ",".join(f"127.0.0.1:{port}" for port in ports[:3])

    def start(self) -> None:
        self.start_driver("KafkaLoad", self.start_brokers())

    def retain(self) -> None:
        self.ask(f"retain:{RETENTION_BYTES}")

    def check_stored(self) -> None:
        records = self.ask("count")["records"]
        if records != self.acknowledged:
            raise Failed(f"kafka: the client counted {self.acknowledged:.0f} appends, the partition has {records}")
