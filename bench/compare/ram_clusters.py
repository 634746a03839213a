# SPDX-License-Identifier: Apache-2.0
"""Leat and Aeron Cluster as sides of a paired comparison: on RAM disks, over UDP, and with retention."""
import argparse
import contextlib
import os
import shutil
import signal
import tempfile
from collections.abc import Iterator, Sequence
from typing import Any, TypeVar

import pairs
from jvm import Aeron
from leat_stream import Leat
from loads import Point, Stream, figures_of
from ramdisk import MORTAL
from systems import Failed
from workload import Figures


class OnRam(Stream):
    """A cluster that stays up, and is idle or stopped outside `awake`."""
    launcher = MORTAL

    def __init__(self, options: argparse.Namespace, tmpfs: str, disks: Sequence[str]) -> None:
        super().__init__(options, tempfile.mkdtemp(dir=tmpfs))
        self.shared_memory = tempfile.mkdtemp(dir=self.folder)
        self.places = [tempfile.mkdtemp(dir=disk) for disk in disks]

    def place(self, number: int) -> str:
        return self.places[number - 1]

    def awake(self) -> contextlib.AbstractContextManager[None]:
        raise NotImplementedError

    def watch(self, point: Point) -> Figures:
        warm, seconds = self.options.warm, self.options.seconds
        try:
            return pairs.watched(lambda: figures_of(self.run(point, warm, seconds)), warm, seconds)
        except Failed as error:
            raise Failed(f"{self.name}: {error}") from error

    def window(self, point: Point) -> Figures:
        with self.awake():
            return self.watch(point)


Cluster = TypeVar("Cluster", bound=OnRam)


@contextlib.contextmanager
def running(cluster: Cluster) -> Iterator[Cluster]:
    try:
        cluster.start()
        yield cluster
        with cluster.awake():
            cluster.check_stored()
    finally:
        cluster.close()
        for folder in (cluster.folder, *cluster.places):
            shutil.rmtree(folder, ignore_errors=True)


class LeatOnRam(OnRam, Leat):
    """Its workers block between its windows. Stopping them would cause elections."""
    net, known_leader = "udp", 0

    def own_settings(self, number: int) -> dict[str, Any]:
        """Without the scrub, which would run in the other side's windows."""
        return {"storage": {"data_dir": os.path.join(self.place(number), "data"), "scrub": 0}}

    def start(self) -> None:
        super().start()
        with self.awake():
            self.retain()

    def leader(self) -> int:
        return self.known_leader or super().leader()

    @contextlib.contextmanager
    def awake(self) -> Iterator[None]:
        """Finds the leader first, so that the load starts at once."""
        self.known_leader = self.wait(super().leader, "a leader")
        yield


class AeronOnRam(OnRam, Aeron):
    """Its threads poll, so its processes are stopped between its windows."""
    TIMEOUTS = {"driver": "30000", "client.liveness": "30s", "image.liveness": "30s", "publication.unblock": "45s",
                "publication.connection": "30s", "cluster.leader.heartbeat": "30s"}  # longer than any stop

    def properties(self) -> list[str]:
        return [*super().properties(), *(f"-Daeron.{name}.timeout={value}" for name, value in self.TIMEOUTS.items())]

    def start_driver(self, *words: str) -> None:
        self.retain()  # warming the JIT would fill the disks
        super().start_driver(*words)
        self.signal_all(signal.SIGSTOP)

    def signal_all(self, number: int) -> None:
        for process in filter(None, (*self.nodes, self.driver)):
            process.send_signal(number)

    @contextlib.contextmanager
    def awake(self) -> Iterator[None]:
        self.signal_all(signal.SIGCONT)
        yield
        self.wait(lambda: True, "all nodes to be alive")
        self.signal_all(signal.SIGSTOP)
