# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set bypass: Leat over DPDK against Leat over the kernel's UDP, on RAM disks. Needs root."""
import argparse
import contextlib
import functools
from collections.abc import Iterator
from typing import Any

import pairs
from leat_stream import NODES
from loads import FULL, SINGLE
from paired import DISK_BYTES, LEAT_WARM_WINDOWS, NODES_BYTES, DurableLeat
from ram_clusters import LeatOnRam, running
from ramdisk import enter_own_network, ram_disks
from workload import Figures, call

WARM_S = .1


class Segmented(LeatOnRam):
    name = "datagrams"
    durability = "as leat-udp, but each datagram passes through the kernel's stack by itself"

    @contextlib.contextmanager
    def awake(self) -> Iterator[None]:
        call("ip", "link", "set", "lo", "gso_max_segs", 1)
        with super().awake():
            yield
        call("ip", "link", "set", "lo", "gso_max_segs", 65535)


class Memif(LeatOnRam):
    name = net = "memif"
    durability = "as leat-udp, over DPDK's shared memory"


class Xdp(LeatOnRam):
    name = net = "af_xdp"
    durability = "as leat-udp, over DPDK on virtual Ethernet devices and a bridge"

    def own_settings(self, number: int) -> dict[str, Any]:
        return {**super().own_settings(number), "net": {"kind": self.net, "interface": f"leat{number}"}}

    def start(self) -> None:
        call("ip", "link", "add", "switch", "up", "type", "bridge")
        for number in NODES:
            call("ip", "link", "add", f"leat{number}", "up", "type", "veth", "peer", "name", f"port{number}")
            call("ip", "link", "set", f"port{number}", "master", "switch", "up")
        super().start()


OTHERS = Segmented, Memif, Xdp
KINDS = [DurableLeat, *OTHERS]
LOADS = {"rate": (FULL, "durable", ("rate", "cpu")), "single": (SINGLE, "replicated", ("p50", "p99"))}
ROWS = {f"{kind.name}-{load}": f"{point.name}, {ack}" for kind in OTHERS for load, (point, ack, _) in LOADS.items()}
TARGETS: dict[tuple[str, str], float] = {}


def window(cluster: LeatOnRam, load: str) -> Figures:
    point, cluster.ack, _ = LOADS[load]
    return cluster.window(point)


def measure(options: argparse.Namespace) -> Iterator[pairs.Row]:
    enter_own_network("--set bypass")
    with (ram_disks(options.directory, 6, DISK_BYTES, NODES_BYTES) as (tmpfs, disks),
          running(DurableLeat(options, tmpfs, disks[:3])) as udp):
        udp.run(FULL, 0, LEAT_WARM_WINDOWS * options.seconds)
        for kind in OTHERS:
            loads = [load for load in LOADS if f"{kind.name}-{load}" in options.rows]
            if not loads:
                continue
            with running(kind(options, tmpfs, disks[3:])) as other:
                other.run(FULL, 0, LEAT_WARM_WINDOWS * options.seconds)
                for load in loads:
                    windows = pairs.alternate({kind.name: functools.partial(window, other, load),
                                               "UDP": functools.partial(window, udp, load)}, options.pairs)
                    yield pairs.row_of(f"{kind.name}-{load}", windows, LOADS[load][2])
