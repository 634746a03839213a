# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set loss: Leat and Aeron Cluster over UDP, with an MTU of 1,500 and random losses. Needs root."""
import ctypes
import os
from collections.abc import Iterable

from jvm import AeronDurable
from leat_stream import LeatUdp
from loads import Point, Stream, figures_of
from systems import Failed
from workload import Contender, Figures, Results, call, column, markdown, spread, verdict

CLONE_NEWNET = 0x40000000
PER_MILLE = 0, 1, 10
MEASURES = (Point(288, 4096, 20_000), "p99", .5), (Point(288, 4096), "rate", 3)


def enter_own_network() -> None:
    """Without segmentation offload, so that the filter sees each datagram."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise Failed(f"--set loss needs root for a network namespace: {os.strerror(ctypes.get_errno())}")
    call("ip", "link", "set", "lo", "up", "mtu", 1500, "gso_max_segs", 1)
    call("nft", "add table ip loss; add chain ip loss input { type filter hook input priority 0; }")


def row_of(point: Point, per_mille: int) -> str:
    return f"{point.name}, {per_mille / 10:g}% loss"


class Lossy(Stream):
    def rows(self) -> Iterable[tuple[str, Figures]]:
        enter_own_network()
        self.start()
        self.run(MEASURES[0][0], 0, .5)  # waits for a leader
        self.retain()
        for point, _, _ in MEASURES:
            for per_mille in PER_MILLE:
                call("nft", f"add rule ip loss input numgen random mod 1000 < {per_mille} counter drop")
                figures = figures_of(self.run(point, self.options.warm, self.options.seconds))
                figures["dropped"] = int(call("nft", "list chain ip loss input").split("packets")[1].split()[0])
                call("nft", "flush chain ip loss input")
                yield row_of(point, per_mille), figures
        self.check_stored()


class LeatLossy(Lossy, LeatUdp):
    durability = "a majority has written it with O_DIRECT and flushed it"


class AeronLossy(Lossy, AeronDurable):
    mtu = "1472"


KINDS: list[type[Contender]] = [LeatLossy, AeronLossy]


def report(results: Results) -> str:
    rows = []
    for point, figure, bound in MEASURES:
        for per_mille in PER_MILLE:
            ours, theirs = (column(results, kind.name, row_of(point, per_mille), figure) for kind in KINDS)
            ratio, is_met = verdict(ours, theirs, bound, figure == "rate")
            rows.append([f"{figure}, {row_of(point, per_mille)}", spread(ours), spread(theirs), ratio,
                         *([f"{bound:g}", is_met] if per_mille else ["", ""])])
    return markdown(["appends/s or us", *(kind.name for kind in KINDS), "ratio within a round", "target", "met"], rows)
