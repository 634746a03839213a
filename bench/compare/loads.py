# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare.sh --set streams, and the order in which one cluster of any system runs them."""
import os
from collections.abc import Iterable
from typing import NamedTuple

import disk
from systems import Failed
from workload import Contender, Figures

RETENTION_BYTES = 128 << 20


class Point(NamedTuple):
    size: int
    inflight: int
    rate: int = 0  # appends a second; 0: the window is kept full
    retained: bool = False
    at_follower: bool = False
    partitions: int = 0  # Leat only: keyed records for a topic, instead of the default log
    linger: str = ""
    clients: int = 1  # Leat only: each has `inflight` appends in flight

    @property
    def name(self) -> str:
        load = f"{self.size} B at {self.rate:,}/s" if self.rate else f"{self.size} B, {self.inflight:,} in flight"
        return load + ", retention" * self.retained + ", follower's host" * self.at_follower


SINGLE, FULL = Point(64, 1), Point(64, 4096)
LIGHT, STEADY, HEAVY = (Point(288, 4096, rate) for rate in (10_000, 100_000, 500_000))
FULL_AT_FOLLOWER = FULL._replace(at_follower=True)
STEADY_RETAINED, FULL_RETAINED = STEADY._replace(retained=True), FULL._replace(retained=True)
# Light loads run first, so that they do not inherit a heavy load's backlog or garbage.
POINTS = [SINGLE, LIGHT, STEADY, HEAVY, FULL, FULL_AT_FOLLOWER, STEADY_RETAINED, FULL_RETAINED]

ONE_CORE = ("taskset", "--cpu-list", str(max(os.sched_getaffinity(0))))


def figures_of(seen: Figures) -> Figures:
    """Of the JSON object of a driver."""
    if seen["errors"] or not seen["appends"]:
        raise Failed(f"{seen['errors']} appends failed, and {seen['appends']} ended")
    return {"rate": seen["appends"] / seen["seconds"], "p50": seen["p50_us"], "p99": seen["p99_us"],
            "p99.9": seen["p999_us"], "max": seen["max_us"],
            "cores": (seen["servers_cpu_s"] + seen["client_cpu_s"]) / seen["seconds"]}


class Stream(Contender):
    """One cluster with one log. The log grows first, and then gets a retention."""
    points = [point for point in POINTS if not point.at_follower]
    launcher: tuple[str, ...] = ()
    shared_memory = "/dev/shm"

    def start(self) -> None:
        raise NotImplementedError

    def run(self, point: Point, warm: float, seconds: float) -> Figures:
        """The fields that `figures_of` reads."""
        raise NotImplementedError

    def retain(self) -> None:
        """From now on, each node deletes or reuses what is older than the newest RETENTION_BYTES."""
        raise NotImplementedError

    def check_stored(self) -> None:
        """Fails unless the system holds as many records as its client counted."""

    def rows(self) -> Iterable[tuple[str, Figures]]:
        self.start()
        is_retained = False
        for point in self.points:
            if point.retained and not is_retained:
                is_retained = True
                self.retain()
                figures_of(self.run(FULL, 0, self.options.seconds))  # deletes the backlog
            disk.wait_until_calm(self.folder, disk.CALM_AFTER_DELETION_S if is_retained else disk.CALM_S)
            figures = figures_of(self.run(point, self.options.warm, self.options.seconds))
            if (left_bytes := disk.flush(self.folder)) is not None:
                figures["left"] = left_bytes / 1e6
            yield point.name, figures
        self.check_stored()
