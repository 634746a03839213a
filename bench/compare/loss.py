# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set loss: Leat and Aeron Cluster over UDP, with an MTU of 1,500 and random losses. Needs root."""
import statistics
from collections.abc import Iterable

from jvm import AeronDurable
from leat_stream import LeatUdp
from loads import Point, Stream, figures_of
from ramdisk import enter_own_network
from workload import Contender, Figures, Results, call, column, markdown, spread, verdict

PER_MILLE = 0, 1, 10
TURNS = 3  # of each loss, so that a cluster's warming favours none
MEASURES = (Point(288, 4096, 20_000), "p99", .5), (Point(288, 4096), "rate", 3)


def enter_lossy_network() -> None:
    """Without segmentation offload, so that the filter sees each datagram."""
    enter_own_network("--set loss")
    call("ip", "link", "set", "lo", "mtu", 1500, "gso_max_segs", 1)
    call("nft", "add table ip loss; add chain ip loss input { type filter hook input priority 0; }")


def row_of(point: Point, per_mille: int) -> str:
    return f"{point.name}, {per_mille / 10:g}% loss"


class Lossy(Stream):
    def window(self, point: Point, per_mille: int) -> Figures:
        call("nft", f"add rule ip loss input numgen random mod 1000 < {per_mille} counter drop")
        figures = figures_of(self.run(point, self.options.warm, self.options.seconds))
        figures["dropped"] = int(call("nft", "list chain ip loss input").split("packets")[1].split()[0])
        call("nft", "flush chain ip loss input")
        return figures

    def rows(self) -> Iterable[tuple[str, Figures]]:
        enter_lossy_network()
        self.start()
        self.run(MEASURES[0][0], 0, .5)  # waits for a leader
        self.retain()
        for point, _, _ in MEASURES:
            windows: dict[int, list[Figures]] = {per_mille: [] for per_mille in PER_MILLE}
            for turn in range(TURNS):
                for per_mille in PER_MILLE[turn:] + PER_MILLE[:turn]:
                    windows[per_mille].append(self.window(point, per_mille))
            for per_mille, seen in windows.items():
                yield row_of(point, per_mille), {name: statistics.median(one[name] for one in seen) for name in seen[0]}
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
