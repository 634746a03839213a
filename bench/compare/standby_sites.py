# SPDX-License-Identifier: Apache-2.0
"""The sites of standby.py on this host: a main one with servers, a long link, and a standby that can be promoted."""
import argparse
import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import struct
import subprocess
import sys
import time
import uuid
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from leat_stream import Leat
from ramdisk import MORTAL
from systems import Failed, free_ports, listens

HOST = "127.0.0.1"
LINK = Path(__file__).resolve().parents[2] / "tests/system/standby/long_link.py"
FIRST_STANDBY_ID = 101
CUT_TIME = struct.Struct("<40xQ")  # struct standby_cut in tools/cli/standby/directory.h

Process = subprocess.Popen[bytes]


def cpu_s(processes: Iterable[Process]) -> float:
    """By the clocks that clock_getcpuclockid(3) names, because /proc counts in steps of 10 ms."""
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)


def kill(processes: Sequence[Process]) -> None:
    for process in processes:
        process.kill()
    for process in processes:
        process.wait()


def metric(port: int, name: str) -> float:
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=10)) as link:
        link.request("GET", "/metrics")
        return float(re.findall(f"^leat_standby_{name} (.*)", link.getresponse().read().decode(), re.M)[0])


class Site(Leat):
    """Both sites keep their certificates, sockets and output in one folder. `disks` has a folder for each node."""
    name, net, is_encrypted = "standby", "udp", True
    launcher: tuple[str, ...] = MORTAL

    def __init__(self, options: argparse.Namespace, folder: str, disks: Sequence[str], first_id: int) -> None:
        super().__init__(options, folder)
        self.numbers = tuple(range(first_id, first_id + len(disks)))
        self.data = {number: Path(disk, f"data{number}") for number, disk in zip(self.numbers, disks)}
        self.helpers: dict[str, Process] = {}

    def own_settings(self, number: int) -> dict[str, Any]:
        return {"storage": {"data_dir": str(self.data[number]), "scrub": 0}}

    def config(self, number: int) -> str:
        return os.path.join(self.folder, f"node{number}.yaml")

    def tool(self, *words: object) -> list[object]:
        return [os.path.join(self.build, "tools", "leat"), *words]

    def begin(self, name: str, words: Iterable[object]) -> Process:
        with open(os.path.join(self.folder, f"{name}.log"), "wb") as log:
            self.helpers[name] = subprocess.Popen([*self.launcher, *map(str, words)], stdin=subprocess.DEVNULL,
                                                  stdout=log, stderr=log)
        return self.helpers[name]

    def said(self, name: str) -> str:
        return Path(self.folder, f"{name}.log").read_text(encoding="utf-8", errors="replace")[-600:]

    def check_running(self) -> None:
        for name, process in self.helpers.items():
            if process.poll() is not None:
                raise Failed(f"{name} ended with {process.returncode}: {self.said(name)}")

    def close(self) -> None:
        """Does not wait for a clean stop. The nodes' memory and data go too."""
        kill([*self.nodes, *self.helpers.values()])
        super().close()
        for path in self.data.values():
            shutil.rmtree(path, ignore_errors=True)


class Main(Site):
    """If it `spins`, its worker has the last core, and everything else shares the others."""

    def __init__(self, options: argparse.Namespace, folder: str, disks: Sequence[str], spins: bool = False) -> None:
        super().__init__(options, folder, disks, 1)
        ports = iter(free_ports(3 * len(disks)))
        self.link_ports, self.ports, self.metrics_ports = ([next(ports) for _ in disks] for _ in range(3))
        self.spins, self.cores = spins, sorted(os.sched_getaffinity(0))
        self.servers: list[Process] = []

    def own_settings(self, number: int) -> dict[str, Any]:
        spinning = {"worker": {"idle": "spin", "lcores": self.cores[-1:]}}
        return super().own_settings(number) | (spinning if self.spins else {})

    def start(self) -> None:
        super().start()
        self.wait(self.leader, "a leader")
        if self.spins:
            self.launcher += ("taskset", "--cpu-list", ",".join(map(str, self.cores[:-1])))
        for number, port, metrics_port in zip(self.numbers, self.ports, self.metrics_ports):
            self.servers.append(self.begin(f"serve{number}", self.tool(
                "standby", "serve", "--config", self.config(number), "--listen", f"{HOST}:{port}",
                "--allow", FIRST_STANDBY_ID, *(("--pause", self.options.pause) if self.options.pause else ()),
                "--metrics", f"{HOST}:{metrics_port}")))

        def all_listen() -> bool:
            self.check_running()
            return all(map(listens, self.ports))
        self.wait(all_listen, "the servers")

    def connect(self, bytes_per_s: float) -> None:
        """Starts the link, or replaces it."""
        kill([self.helpers["link"]] if "link" in self.helpers else [])
        self.begin("link", [sys.executable, LINK, "--round-trip-ms", self.options.round_trip_ms,
                            "--rate", round(bytes_per_s),
                            *(word for pair in zip(self.link_ports, self.ports) for word in ("--ports", *pair))])
        self.wait(lambda: self.said("link"), "the link")

    def counted(self, name: str) -> float:
        return sum(metric(port, f"server_{name}_total") for port in self.metrics_ports)

    @contextlib.contextmanager
    def lost(self) -> Iterator[None]:
        """Kills the site. Calls to it get no answer, because the kernel drops them at a full queue."""
        kill([*self.nodes, *self.helpers.values()])
        with contextlib.ExitStack() as stack:
            for port in self.link_ports:
                stack.enter_context(socket.create_server((HOST, port), backlog=0))
                filler = stack.enter_context(socket.socket())
                filler.setblocking(False)
                filler.connect_ex((HOST, port))
            yield


class Standby(Site):
    def __init__(self, main: Main, disks: Sequence[str]) -> None:
        super().__init__(main.options, main.folder, disks, FIRST_STANDBY_ID)
        self.main, self.launcher = main, main.launcher
        cluster = uuid.UUID(json.loads(Path(main.config(1)).read_bytes())["cluster"])
        for number in self.numbers:
            self.configure(cluster, number)

    def copy(self, number: int = FIRST_STANDBY_ID) -> Path:
        return self.data[number].with_suffix(".standby")

    def follow(self, number: int = FIRST_STANDBY_ID) -> Process:
        return self.begin(f"follow{number}", self.tool(
            "standby", "follow", "--config", self.config(number),
            "--from", ",".join(f"{HOST}:{port}" for port in self.main.link_ports)))

    def stop_following(self) -> None:
        self.check_running()
        while self.helpers:
            follower = self.helpers.popitem()[1]
            follower.terminate()
            follower.wait()

    def cut_time_ns(self) -> int:
        """0 without a cut."""
        with contextlib.suppress(FileNotFoundError), open(self.copy() / "cut", "rb") as file:
            return int(CUT_TIME.unpack(file.read(CUT_TIME.size))[0])
        return 0

    def catch_up(self) -> None:
        began_ns = time.time_ns()

        def has_cut() -> bool:
            self.check_running()
            self.main.check_running()
            return self.cut_time_ns() > began_ns
        self.main.wait(has_cut, "a new cut")

    def on_each(self, step: str, *words: object) -> None:
        """Runs `leat` on all hosts at once. {} in a word stands for the host's id."""
        for number in self.numbers:
            self.begin(f"{step}{number}", self.tool(*(str(word).replace("{}", str(number)) for word in words),
                                                    "--config", self.config(number)))
        for name in (f"{step}{number}" for number in self.numbers):
            if self.helpers[name].wait() != 0:
                raise Failed(f"{name} failed: {self.said(name)}")
            del self.helpers[name]

    def promote(self) -> Iterator[str]:
        """The steps of the manual. Yields each one's name at its end."""
        self.on_each("promote", "standby", "promote", "--main-is-off")
        yield "leat standby promote"
        reports = [f"{self.folder}/{number}.report" for number in self.numbers] if len(self.numbers) > 1 else []
        if reports:
            self.on_each("report", "recover", "--report", f"{self.folder}/{{}}.report")
            yield "leat recover --report"
        self.on_each("recover", "recover", "--lost", ",".join(map(str, self.main.numbers)), "--yes", *reports)
        yield "leat recover --lost"
        for number in self.numbers:
            self.spawn(number, *self.launcher, os.path.join(self.build, "tools", "leatd"),
                       "--config", self.config(number))
        self.wait(lambda: self.log_at(FIRST_STANDBY_ID), "a node to answer")
        yield "a node starts"

    def last_words(self, number: int) -> str:
        return str(super().last_words(self.numbers[number - 1]))

    def close(self) -> None:
        super().close()
        for number in self.numbers:
            shutil.rmtree(self.copy(number), ignore_errors=True)
            Path(self.folder, f"{number}.report").unlink(missing_ok=True)
