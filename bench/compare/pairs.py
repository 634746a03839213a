# SPDX-License-Identifier: Apache-2.0
"""Compares two loads in short alternating windows, so that a drift of the machine's speed cancels out in each pair.

A side is any function that measures one window. A row is the JSON object that `row_of` returns."""
import os
import statistics
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from workload import Figures, markdown, number, spread

STOLEN_MS_MAX = 50
TRIES_MAX = 4  # of one window
KEEPS_UP = 0.95  # of the offered rate
TITLES = {"rate": "appends/s", "cpu": "CPU per append, ns", "p50": "p50, us", "p99": "p99, us",
          "p99.9": "p99.9, us", "max": "longest wait, us"}

Side = Callable[[], Figures]
Row = dict[str, Any]


class Clocks(NamedTuple):
    """Seconds since boot. Busy and stolen time are summed over the cores."""
    now_s: float
    busy_s: float
    stolen_s: float


def clocks() -> Clocks:
    """Busy time is what is left over: the kernel measures idle time, but only samples the rest."""
    with open("/proc/stat", encoding="ascii") as file:
        idle_s, waiting_s, _, _, stolen_s = (int(word) / os.sysconf("SC_CLK_TCK")
                                             for word in file.readline().split()[4:9])
    now_s = time.monotonic()
    return Clocks(now_s, now_s * (os.cpu_count() or 1) - idle_s - waiting_s - stolen_s, stolen_s)


def watched(load: Side, warm: float, seconds: float) -> Figures:
    """Runs a load that starts within `warm`. Adds the stolen time, and the whole machine's CPU time per append."""
    samples: list[Clocks] = []
    timers = [threading.Timer(after, lambda: samples.append(clocks())) for after in (warm, warm + seconds)]
    before = clocks()
    for timer in timers:
        timer.daemon = True
        timer.start()
    figures = load()
    for timer in timers:
        timer.join()
    first, last = samples
    cores = max(0, (last.busy_s - first.busy_s) / (last.now_s - first.now_s))
    return {**figures, "cpu": cores * 1e9 / figures["rate"],
            "stolen_ms": round((clocks().stolen_s - before.stolen_s) * 1e3)}


def is_disturbed(window: Figures) -> bool:
    return window["stolen_ms"] > STOLEN_MS_MAX


def undisturbed(side: Side) -> Figures:
    """The first window with little stolen time, or else the one with the least. Its figures play no part."""
    tries = [side()]
    while is_disturbed(tries[-1]) and len(tries) < TRIES_MAX:
        tries.append(side())
    return {**min(tries, key=lambda window: window["stolen_ms"]), "repeats": len(tries) - 1}


def alternate(sides: Mapping[str, Side], count: int) -> dict[str, list[Figures]]:
    windows: dict[str, list[Figures]] = {name: [] for name in sides}
    for _ in range(count):
        for name, side in sides.items():
            windows[name].append(undisturbed(side))
    return windows


def row_of(name: str, windows: Mapping[str, list[Figures]], figures: Sequence[str], offered: int = 0) -> Row:
    """Ratios are the first side's over the second's. There are none if a side falls behind the offered rate,
    because its latency then only reflects the window's length."""
    sides: list[dict[str, Any]] = [
        {"name": side, "saturated": statistics.median(window["rate"] for window in seen) < KEEPS_UP * offered,
         "medians": {figure: statistics.median(window[figure] for window in seen) for figure in figures},
         "windows": seen} for side, seen in windows.items()]
    ratios = {}
    for figure in () if any(side["saturated"] for side in sides) else figures:
        if each := [ours[figure] / theirs[figure] for ours, theirs in zip(*windows.values()) if theirs[figure]]:
            ratios[figure] = {"median": statistics.median(each), "pairs": each}
    return {"row": name, "offered": offered, "sides": sides, "ratios": ratios}


def report(rows: Sequence[Row], targets: Mapping[tuple[str, str], float]) -> str:
    """`targets` bounds ratios by row and figure: a rate's from below, and the others from above."""
    lines = []
    for row in rows:
        for figure in row["sides"][0]["medians"]:
            ratio, bound, verdict = row["ratios"].get(figure), targets.get((row["row"], figure)), ["", ""]
            if ratio and bound:
                is_met = ratio["median"] >= bound if figure == "rate" else ratio["median"] <= bound
                verdict = [f"at {'least' if figure == 'rate' else 'most'} {bound:g}", "yes" if is_met else "no"]
            medians = [f"{side['name']}: {'saturated' if side['saturated'] else number(side['medians'][figure])}"
                       for side in row["sides"]]
            lines.append([row["row"], TITLES[figure], *medians, spread(ratio["pairs"]) if ratio else "", *verdict])
    windows = [window for row in rows for side in row["sides"] for window in side["windows"]]
    return (markdown(["row, on RAM disks", "figure", "median", "against", "ratio within a pair", "target", "met"],
                     lines) +
            f"\n\n{len(windows)} windows, after {sum(window['repeats'] for window in windows)} repeats. "
            f"{sum(map(is_disturbed, windows))} still had over {STOLEN_MS_MAX} ms of stolen time.")
