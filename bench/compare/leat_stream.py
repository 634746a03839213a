# SPDX-License-Identifier: Apache-2.0
"""Leat in bench/compare.sh --set streams: three nodes that stay up for all rows, under `logbench --attach`."""
import json
import os
import shutil
import subprocess
import uuid
from collections.abc import Iterable
from typing import Any

import disk
from loads import FULL, LIGHT, ONE_CORE, POINTS, RETENTION_BYTES, SINGLE, STEADY, STEADY_RETAINED, Point, Stream
from systems import Failed
from workload import Figures, call

ALONE = "against the machine"
NODES = (1, 2, 3)
DEFAULT_LOG = 1


def topic_name(partitions: int) -> str:
    return f"keyed-{partitions}"


class Leat(Stream):
    ack = level = "durable"
    durability = "a majority has written it with O_DIRECT and flushed it"
    net, mtu, pace, is_encrypted = "memif", 1500, "0", False
    numbers: tuple[int, ...] = NODES

    def leat(self, *words: object) -> str:
        return call(os.path.join(self.build, "tools", "leat"), *words)

    def socket(self, number: int) -> str:
        return os.path.join(self.folder, f"node{number}.sock")

    def memory(self) -> str:
        return f"{self.shared_memory}/{os.path.basename(self.folder)}"

    def own_settings(self, number: int) -> dict[str, Any]:
        """Sections that replace the common ones."""
        return {}

    def configure(self, cluster: uuid.UUID, number: int) -> str:
        subnet = f"127.{1 + cluster.bytes[0] % 254}.{cluster.bytes[1]}" if self.net == "udp" else "10.77.0"
        settings = {
            "cluster": str(cluster), "node": number, "nodes": [{"id": i, "ip": f"{subnet}.{i}"} for i in self.numbers],
            "net": {"kind": self.net, "mtu": self.mtu, **({"memif_dir": "memif"} if self.net == "memif" else {})},
            "socket": self.socket(number), "storage": {"data_dir": f"data{number}"},
            "memory": {"arena_dir": self.memory()}, "worker": {"idle": "block", "pace": self.pace},
            "placement": {"balance_after": 0}, "default_log": {"replicated": True}, **self.own_settings(number)}
        if self.is_encrypted:
            self.leat("cert", "issue", "--dir", self.folder, number)
            settings["security"] = {"ca": "ca.crt", "certificate": f"node{number}.crt", "key": f"node{number}.key"}
        path = os.path.join(self.folder, f"node{number}.yaml")
        with open(path, "w", encoding="utf-8") as file:
            json.dump(settings, file)
        return path

    def log_at(self, number: int) -> dict[str, Any]:
        """The default log as one node reports it. Empty until the node answers."""
        done = subprocess.run([os.path.join(self.build, "tools", "leat"), "status", "--json", "--socket",
                               self.socket(number)], capture_output=True, text=True, check=False)
        logs = json.loads(done.stdout).get("logs", []) if done.stdout else []
        return next((log for log in logs if log["log"] == DEFAULT_LOG), {})

    def leader(self) -> int:
        """0 until all nodes name the same one."""
        named = {self.log_at(number).get("leader", 0) for number in self.numbers}
        return int(named.pop()) if len(named) == 1 else 0

    def start(self) -> None:
        cluster = uuid.uuid4()
        if self.is_encrypted:
            self.leat("cert", "init", "--dir", self.folder, "--cluster", cluster)
        paths = [self.configure(cluster, number) for number in self.numbers]
        for path in paths:
            self.leat("format", "--config", path)
        for number, path in zip(self.numbers, paths):
            self.spawn(number, *self.launcher, os.path.join(self.build, "tools", "leatd"), "--config", path)

    def logbench(self, *words: object) -> list[Any]:
        """The objects that it prints: one, or one for each row of a sweep."""
        out = call(*self.launcher, os.path.join(self.build, "bench", "logbench"), *words, "--directory", self.folder,
                   "--json", "--quiet")
        seen = [json.loads(line) for line in out.splitlines()]
        if any(one["errors"] for one in seen):
            raise Failed(f"{self.name}: appends failed in logbench {words[0]}")
        return seen

    def servers_cpu_s(self) -> float:
        ticks = 0
        for node in self.nodes:
            with open(f"/proc/{node.pid}/stat", encoding="ascii") as file:
                ticks += sum(map(int, file.read().rpartition(")")[2].split()[11:13]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def run(self, point: Point, warm: float, seconds: float) -> Figures:
        leader = self.wait(self.leader, "a leader")
        host = leader % len(self.numbers) + 1 if point.at_follower else leader
        before_s = self.servers_cpu_s()
        seen = self.logbench("append", "--attach", self.socket(host), "--ack", self.ack, "--size", point.size,
                             "--inflight", point.inflight, *(("--rate", point.rate) if point.rate else ()),
                             "--target", topic_name(point.partitions) if point.partitions else "default",
                             *(("--partitions", point.partitions) if point.partitions else ()),
                             *(("--clients", point.clients) if point.clients > 1 else ()),
                             *(("--linger", point.linger) if point.linger else ()),
                             "--warm", warm, "--seconds", seconds, "--no-limits")[0]
        return {**seen, **{f"{name}_us": seen["latency_us"][name] for name in ("p50", "p99", "p999", "max")},
                "servers_cpu_s": (self.servers_cpu_s() - before_s) * seconds / (warm + seconds),
                "client_cpu_s": seen["client_cpu_seconds"]}

    def retain(self) -> None:
        self.leat("log", "configure", DEFAULT_LOG, "--retention-bytes", RETENTION_BYTES, "--socket", self.socket(1))

    def close(self) -> None:
        super().close()
        shutil.rmtree(self.memory(), ignore_errors=True)


class LeatDurable(Leat):
    name, points = "leat-durable", POINTS

    def own_cluster(self, *words: object) -> list[Any]:
        disk.wait_until_calm(self.folder, disk.CALM_AFTER_DELETION_S)
        return self.logbench(*words, "--no-pin")

    def rows(self) -> Iterable[tuple[str, Figures]]:
        yield from super().rows()
        self.close()
        large = self.own_cluster("sustain", "--size", 1024, "--inflight", 4096, "--seconds", 8)[0]
        if large["log_bytes"] < 3 * large["prepared_bytes_max"] or not large["timeline"]["trims"]:
            raise Failed(f"{self.name}: the log did not outgrow its prepared segments, or was not trimmed")
        few, many = self.own_cluster("sweep", "--logs", "1,256", "--ack", "durable", "--size", 64, "--clients", 1,
                                     "--inflight", 4096, "--seconds", self.options.seconds, "--no-limits")
        yield ALONE, {"bytes": large["log_bytes_s_all_nodes"] / 1e6,
                      "bare bytes": large["limits"]["disk_write_shared_large_bytes_s"] / 1e6,
                      "256 logs": many["appends_per_s"], "one log": few["appends_per_s"]}


class LeatPaced(Leat):
    name, pace, points = "leat-paced", "500us", [LIGHT, STEADY, FULL, STEADY_RETAINED]
    durability = "as leat-durable, with worker.pace: 500us"


class LeatUdp(Leat):
    name, net, points = "leat-udp", "udp", [SINGLE, LIGHT, STEADY, FULL]
    durability = "as leat-durable, over UDP on loopback like Aeron"


class LeatEncrypted(Leat):
    name, is_encrypted, points = "leat-encrypted", True, [SINGLE, STEADY, FULL]
    durability = "as leat-durable, with encrypted links"


class LeatOneCore(Leat):
    name, launcher = "leat-one-core", ONE_CORE
    durability = "as leat-durable, with the nodes and the client on one core, which stays under a host's CPU quota"


class LeatReplicated(Leat):
    name, level, ack = "leat-replicated", "memory", "replicated"
    durability = "a majority has verified it in shared memory, which outlives the processes"


class LeatMemoryPaced(LeatReplicated):
    name, pace, points = "leat-memory-paced", LeatPaced.pace, LeatPaced.points
    durability = "as leat-replicated, with worker.pace: 500us"


class LeatMemoryUdp(LeatReplicated):
    name, net, points = "leat-memory-udp", "udp", LeatUdp.points
    durability = "as leat-replicated, over UDP on loopback like Aeron"


class LeatMemoryOneCore(LeatReplicated):
    name, launcher = "leat-memory-one-core", ONE_CORE
    durability = "as leat-replicated, with the nodes and the client on one core"
