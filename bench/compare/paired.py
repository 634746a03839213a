# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set paired: Leat against Aeron Cluster on RAM disks, in alternating windows. Needs root."""
import argparse
import functools
from collections.abc import Iterator

import pairs
from jvm import AeronDurable, AeronMemory, AeronTuned
from leat_stream import LeatReplicated
from loads import FULL, STEADY
from ram_clusters import AeronOnRam, LeatOnRam, OnRam, running
from ramdisk import ram_disks

DISK_BYTES, NODES_BYTES = 768 << 20, 3584 << 20
WARM_S = .1
LEAT_WARM_WINDOWS = 4  # at full load, until segments are reused
RATE_PAIRS_FACTOR = 3  # two runs must agree within 10%, and one pair's ratio scatters by about 20%


class DurableLeat(LeatOnRam):
    name = "leat-udp"


class MemoryLeat(LeatOnRam, LeatReplicated):
    name = "leat-memory-udp"


class JumboLeat(LeatOnRam):
    name, mtu = "leat-jumbo", 9000
    durability = "as leat-udp, with an MTU of 9,000 bytes"


class SmallAeron(AeronOnRam):
    heap = "384m"  # it makes next to no garbage


class DurableAeron(SmallAeron, AeronDurable):
    pass


class MemoryAeron(SmallAeron, AeronMemory):
    pass


class TunedAeron(SmallAeron, AeronTuned):
    pass


LEVELS: dict[str, tuple[type[OnRam], type[OnRam]]] = {
    "fair": (JumboLeat, TunedAeron), "durable": (DurableLeat, DurableAeron), "memory": (MemoryLeat, MemoryAeron)}
KINDS = [kind for kinds in LEVELS.values() for kind in kinds]
# Light loads run first, so that they do not inherit a heavy load's backlog or garbage.
CURVE = {f"durable-{thousands}k": STEADY._replace(rate=1000 * thousands) for thousands in (10, 30, 100, 200, 400)}
POINTS = {"fair-100k": STEADY, "fair-rate": FULL, **CURVE, "durable-rate": FULL,
          "memory-100k": STEADY, "memory-rate": FULL}
ROWS = {name: point.name for name, point in POINTS.items()}
TARGETS = {("durable-rate", "rate"): 5.0, ("memory-rate", "rate"): 3.0,
           **{(f"{level}-100k", figure): .2 for level in ("durable", "memory") for figure in ("p99", "p99.9")}}


def measure(options: argparse.Namespace) -> Iterator[pairs.Row]:
    with ram_disks(options.directory, 6, DISK_BYTES, NODES_BYTES) as (tmpfs, disks):
        for level, (ours, theirs) in LEVELS.items():
            points = {name: POINTS[name] for name in options.rows if name.startswith(level)}
            if not points:
                continue
            with (running(ours(options, tmpfs, disks[:3])) as leat,
                  running(theirs(options, tmpfs, disks[3:])) as aeron):
                leat.run(FULL, 0, LEAT_WARM_WINDOWS * options.seconds)
                for name, point in points.items():
                    count = options.pairs * (1 if point.rate else RATE_PAIRS_FACTOR)
                    windows = pairs.alternate({"Leat": functools.partial(leat.window, point),
                                               "Aeron": functools.partial(aeron.window, point)}, count)
                    figures = ("p50", "p99", "p99.9", "cpu") if point.rate else ("rate", "cpu")
                    yield {"level": level, "size": point.size, **pairs.row_of(name, windows, figures, point.rate)}
