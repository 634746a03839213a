# SPDX-License-Identifier: Apache-2.0
"""Sites of one cluster on loopback: a main one with servers, and standbys that follow it and are promoted."""
import contextlib
import json
import os
import shutil
import struct
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from cluster import LEAT, PATIENCE, Cluster, Node, check, watched
from members import IDS, ask, healthy, settings, states, until
from objects import HOST
from ports import free_port
from sites import TIME_AT, Server
from test_encryption import cert, section
from test_recover import recover, reports

SMALL = "--segment", "1MiB", "--arena", "2MiB"


def secure(node: Node, authority: str, **changes: object) -> None:
    node.cluster.write_config(node, **{"more": section(node.cluster, node.id, folder=authority), **changes})


def standby(node: Node, *words: object, code: int | None = 0, enter: Sequence[str] = ()) -> Any:
    """Runs `leat standby` with the node's configuration. Returns the last JSON object."""
    done = subprocess.run([*enter, LEAT, "standby", *map(str, words), "--config", node.config, "--json"],
                          capture_output=True, text=True, timeout=120 * PATIENCE, check=False)
    check(code in (None, done.returncode), f"leat standby {words}: exit {done.returncode}: {done.stdout} {done.stderr}")
    return json.loads(done.stdout.splitlines()[-1]) if done.stdout else None


def end(*processes: subprocess.Popen[bytes]) -> None:
    for process in processes:
        process.kill()
        process.wait()


def directory_of(node: Node) -> Path:
    return Path(node.data + ".standby")


class Main:
    """The servers beside the nodes of a running cluster. Only higher ids may follow."""

    def __init__(self, cluster: Cluster, authority: str) -> None:
        self.cluster, self.authority = cluster, authority
        allowed = ",".join(map(str, range(max(11, cluster.nodes[-1].id + 1), IDS + 1)))
        self.servers = [Server(node, allow=allowed) for node in cluster.nodes]
        self.addresses = [server.address for server in self.servers]  # that followers call

    def end_servers(self) -> None:
        end(*(server.process for server in self.servers))

    def lose(self) -> None:
        for node in self.cluster.running():
            node.power_cut()
        self.end_servers()

    def stop(self) -> None:
        self.end_servers()
        for node in self.cluster.running():
            node.stop()


class LongLink:
    """Followers that start from now on reach the main site's servers through long_link.py."""

    def __init__(self, main: Main, round_trip_ms: int, bytes_per_s: int) -> None:
        ports = {free_port(): server.port for server in main.servers}
        main.addresses, self.cluster = [f"{HOST}:{port}" for port in ports], main.cluster
        self.words = [sys.executable, Path(__file__).with_name("long_link.py"), "--round-trip-ms", round_trip_ms,
                      "--rate", bytes_per_s, *(word for pair in ports.items() for word in ("--ports", *pair))]
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(list(map(str, self.words)), stdout=subprocess.PIPE)
        self.cluster.helpers.append(self.process)
        with self.process.stdout as said:
            check(said.readline(), "the link has not started")


def found(cluster: Cluster) -> Main:
    cert(cluster, "init")
    cert(cluster, "issue", *range(1, IDS + 1))
    for node in cluster.nodes:
        secure(node, cluster.dir)
    cluster.start()
    healthy(cluster.nodes[0])
    return Main(cluster, cluster.dir)


def start_recovered(nodes: Sequence[Node], lost: Iterable[int], clients: Sequence[Node] = (),
                    options: Sequence[str] = ()) -> dict[str, Any]:
    """Returns the plan's rows by log name. Health has to wait for the services and keepers."""
    paths = reports(nodes)
    plans = [json.loads(recover(node, "--lost", ",".join(map(str, lost)), *paths, "--yes", "--json", *options))
             for node in nodes]
    check(all(plan == plans[0] and plan["stored"] for plan in plans), f"one plan: {plans}")
    for node in nodes:
        node.start()
    ids = sorted(each.id for each in (*nodes, *clients))
    for node in nodes:
        node.answer()
        until(lambda: list(states(node)) == ids, f"node {node.id} to apply the plan")
    return {row["name"]: row for row in plans[0]["logs"]}


class Standby:
    """Hosts that each follow the main site."""
    interval = "100ms"

    def __init__(self, cluster: Cluster, main: Main, ids: Sequence[int]) -> None:
        self.cluster, self.main = cluster, main
        cluster.uuid, cluster.nodes = main.cluster.uuid, [Node(cluster, each) for each in ids]
        self.node, self.cut_time_ns = cluster.nodes[0], 0  # the time is that of the promoted cut
        self.followers: dict[Node, subprocess.Popen[bytes]] = {}
        for node in cluster.nodes:
            secure(node, main.authority)
            self.follow(node)

    def follow(self, node: Node) -> None:
        servers = ",".join(self.main.addresses)
        with open(Path(self.cluster.dir, f"follow{node.id}.log"), "ab") as log:
            self.followers[node] = subprocess.Popen(
                [LEAT, "standby", "follow", "--config", node.config, "--from", servers, "--interval", self.interval],
                stderr=log)
        self.cluster.helpers.append(self.followers[node])

    def await_cut(self, time_ns: int, seconds: int = 60) -> None:
        """Waits until each host has a cut that began after that time."""
        for cut in (directory_of(node) / "cut" for node in self.cluster.nodes):
            until(cut.exists, "the first cut", seconds)
            until(lambda: struct.unpack_from("<Q", cut.read_bytes(), TIME_AT)[0] > time_ns, "a new cut", seconds)

    def catch_up(self, *nodes: Node) -> None:
        """Returns when these hosts, or all, have everything that the idle main site has."""
        for node in nodes or self.cluster.nodes:
            until((directory_of(node) / "cut").exists, "the first cut")
            standby(node, "status", "--wait", "--timeout", 30 * PATIENCE)

    def promote(self) -> dict[str, Any]:
        """Returns the plan's rows by log name, when the nodes serve."""
        made = [standby(node, "promote", "--main-is-off") for node in self.cluster.nodes]
        lost, self.cut_time_ns = {i for each in made for i in each["lost"]}, max(each["cut_time_ns"] for each in made)
        return start_recovered(self.cluster.nodes, lost)

    @contextlib.contextmanager
    def drill(self, before_start: Callable[[], object] = lambda: None) -> Iterator[Node]:
        """Of a standby with one host. Yields the drill's node, which serves."""
        place = Path(self.cluster.dir, "drill")
        made = standby(self.node, "promote", "--drill", place)
        node = Node(self.cluster, self.node.id)
        node.config, node.socket, node.data = made["config"], made["socket"], made["data_dir"]
        node.cut_time_ns = made["cut_time_ns"]
        try:
            before_start()
            start_recovered([node], made["lost"])
            yield node
        finally:
            if node.process:
                node.end()
        shutil.rmtree(place)
        shutil.rmtree(made["arena_dir"])


@contextlib.contextmanager
def following(main: Main, *ids: int, workers: int = 1) -> Iterator[Standby]:
    with watched(settings(0, workers=workers)) as cluster:
        try:
            yield Standby(cluster, main, ids)
        except Exception as error:
            for path in *Path(main.cluster.dir).glob("serve*.log"), *Path(cluster.dir).glob("follow*.log"):
                error.add_note(f"{path.name}: {path.read_text()[-1500:]}")
            raise


def segments(node: Node, name: str) -> list[Path]:
    """The files of a running node's log, oldest first."""
    return sorted(Path(node.data).glob(f"w*/log-{ask(node, 'log', 'info', name)['log']}.*/*.segment"))


def is_empty(path: str) -> bool:
    return not os.path.exists(path) or not os.listdir(path)
