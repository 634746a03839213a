# SPDX-License-Identifier: Apache-2.0
"""Faults and operator actions around a pipeline. A backup runs during each, and the pipeline resumes from it."""
import contextlib
import os
import shutil
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from random import Random

import actions
from cluster import Cluster, Failure, Node
from members import ask, healthy, join, next_address, run, until, view
from pipeline import INPUTS, Pipeline
from rack import FOUNDERS, NODES, cluster_settings


class PipelineRack:
    """The first two nodes have the clients. The first one never fails."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.home, self.pipeline = cluster, cluster.nodes[0], Pipeline(cluster.nodes[:2])
        self.backup = os.path.join(cluster.dir, "backup")

    def start(self) -> None:
        self.cluster.start()
        healthy(self.home)
        self.pipeline.create()
        self.pipeline.start()
        with self.pipeline.load():
            until(lambda: self.home.now(self.log_id("archive.0"))["local_start"], "a segment to leave the nodes")
            until(lambda: self.home.now(self.log_id("table.0"))["base"], "a compaction to trim")

    def log_id(self, name: str) -> int:
        return next(row["id"] for row in view(self.home)["logs"] if row["name"] == name)

    def add_node(self, *command: object) -> Node:
        node = join(self.home, ask(self.home, "node", *command, next_address(self.home)))
        self.pipeline.start_keeper(node)
        return node

    def discard(self, node: Node) -> None:
        self.pipeline.keepers.pop(node).stop()

    def others(self) -> list[Node]:
        """The nodes without clients. The first action that needs them completes the rack."""
        for _ in range(NODES - len(self.cluster.nodes)):
            self.add_node("add")
        return self.cluster.nodes[FOUNDERS - 1:]

    def logs(self, _rng: Random) -> list[str]:
        self.others()
        return [row["name"] for row in view(self.home)["logs"] if row["id"] > 1]

    def load_advances(self) -> None:
        self.pipeline.advances()

    def take_backup(self, delay_seconds: float, code: int | None) -> tuple[set[int], str]:
        """Returns the transactions that it must hold, and its message if it has failed."""
        time.sleep(delay_seconds)
        promised = set(self.pipeline.committed)
        done = run(self.home, "backup", self.backup, code=code)
        if done.returncode < 0:
            raise Failure(f"leat backup has crashed: {done}")
        return promised, f"exit {done.returncode}: {done.stderr.decode().strip()}" if done.returncode else ""

    def resume(self, promised: set[int]) -> None:
        with contextlib.closing(Cluster(**cluster_settings(1))) as cluster:
            copy = Pipeline([cluster.start()])
            copy.committed, copy.possible = promised, set(self.pipeline.possible)
            try:
                run(copy.home, "restore", self.backup)
                copy.audit()
                copy.start()
                copy.drain()
            except Failure as failure:
                raise Failure(f"after a restore, {failure}") from None
            copy.stop()
            cluster.is_sound()

    def step(self, action: Callable[["PipelineRack", Random], str], rng: Random) -> str:
        """A fault may fail the backup. The next run must then succeed."""
        if rng.random() < 0.25:  # a first run also reads the object store
            shutil.rmtree(self.backup, ignore_errors=True)
        with self.pipeline.load(), ThreadPoolExecutor() as pool:
            self.load_advances()
            taking = pool.submit(self.take_backup, rng.uniform(0, 0.6) ** 2, None if action in FAULTS else 0)
            description = action(self, rng)
            promised, refusal = taking.result()
            healthy(self.home)
            if refusal:
                promised, _ = self.take_backup(0, 0)
        self.pipeline.drain()
        self.cluster.is_sound()
        self.resume(promised)
        return description + (refusal and f"; the backup was repeated after {refusal!r}")

    def finish(self) -> None:
        run(self.home, "verify", "--transactions")
        self.pipeline.stop()

    def close(self) -> None:
        """The cluster owns every process."""


def grow(rack: PipelineRack, rng: Random) -> str:
    partitions = rack.pipeline.partitions
    for topic in rng.sample(list(partitions), len(partitions)):
        if partitions[topic] < INPUTS:
            run(rack.home, "topic", "grow", topic, "--partitions", partitions[topic] + 1)
            partitions[topic] += 1
    return f"to {partitions}"


def crash(rack: PipelineRack, rng: Random) -> str:
    node = rng.choice(rack.cluster.nodes[1:])
    rng.choice([node.kill, node.power_cut])()
    rack.load_advances()
    node.start()
    node.answer()
    return f"node {node.id}"


def pause(rack: PipelineRack, rng: Random) -> str:
    node = rng.choice(rack.cluster.nodes[1:])
    node.pause()
    try:
        rack.load_advances()
    finally:
        node.go_on()
    return f"node {node.id}"


def transfer(rack: PipelineRack, rng: Random) -> str:
    logs = rng.sample([0, *rack.logs(rng)], 5)
    return f"{[log for log in logs if run(rack.home, 'transfer', log, code=None).returncode == 0]}"


def kill(rack: PipelineRack, rng: Random) -> str:
    pipeline = rack.pipeline
    gateway, node = rng.choice(pipeline.gateways), rng.choice(pipeline.nodes)
    gateway.kill()
    pipeline.members[node].kill()
    pipeline.keepers[node].process.kill()
    gateway.start()
    pipeline.start_member(node)
    pipeline.start_keeper(node)
    return f"the gateway of node {gateway.node.id}, and the member and keeper of node {node.id}"


def outage(rack: PipelineRack, _rng: Random) -> str:
    store = rack.pipeline.store
    store.always, goal = "down", len(store.requests) + 5
    until(lambda: len(store.requests) >= goal, "requests to the store")
    store.always = None
    return "of the object store"


FAULTS = crash, pause, kill, outage, actions.cut, actions.replace
ACTIONS = {action.__name__: action for action in (grow, transfer, actions.move, *FAULTS)}
