# SPDX-License-Identifier: Apache-2.0
"""What the fixed sets of bench/compare.sh share: a run's options, rounds in turn, and tables of medians."""
import argparse
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Sequence
from typing import Any

import disk
from systems import Failed, System

Figures = dict[str, float]
Results = dict[tuple[str, str], list[Figures]]  # by system and row, with one entry for each round


def call(*words: object, seconds: float = 600, **options: Any) -> str:
    """A command's output."""
    try:
        done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=seconds,
                              check=False, **options)
    except (OSError, subprocess.TimeoutExpired) as error:
        raise Failed(str(error)) from error
    if done.returncode != 0:
        raise Failed(f"{words[0]} ended with {done.returncode}: {(done.stdout + done.stderr).strip()[-600:]}")
    return str(done.stdout)


class Contender(System):
    """A system that is started once in a round, and then measures all its rows."""

    def __init__(self, options: argparse.Namespace, folder: str) -> None:
        super().__init__(options.build, folder)
        self.options = options

    def rows(self) -> Iterable[tuple[str, Figures]]:
        raise NotImplementedError

    def pids(self) -> str:
        return ",".join(str(node.pid) for node in self.nodes)


def run_rounds(options: argparse.Namespace, kinds: Sequence[type[Contender]], results: Results) -> None:
    """Each round begins with another system. `results` keeps what was measured before a failure."""
    for number in range(options.rounds):
        first = number % len(kinds)
        for kind in [*kinds[first:], *kinds[:first]]:
            folder = tempfile.mkdtemp(prefix="leat-compare-", dir=options.directory)
            system = kind(options, folder)
            try:
                disk.wait_until_calm(folder, disk.CALM_AFTER_DELETION_S)
                for row, figures in system.rows():
                    results.setdefault((kind.name, row), []).append(figures)
                    shown = ", ".join(f"{name} {value:,.1f}" for name, value in figures.items())
                    print(f"round {number + 1}: {kind.name}, {row}: {shown}", file=sys.stderr, flush=True)
            finally:
                system.close()
                shutil.rmtree(folder, ignore_errors=True)


def number(value: float) -> str:
    """Three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def spread(values: Sequence[float]) -> str:
    if not values:
        return ""
    return f"{number(statistics.median(values))} ({number(min(values))} to {number(max(values))})"


def column(results: Results, system: str, row: str, figure: str) -> list[float]:
    return [figures[figure] for figures in results.get((system, row), []) if figure in figures]


def markdown(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in [heads, *rows]]
    return "\n".join([lines[0], "|" + "---|" * len(heads), *lines[1:]])


def verdict(ours: Sequence[float], theirs: Sequence[float], bound: float, is_floor: bool) -> list[str]:
    """The ratios within each round, and whether their median meets the target."""
    ratios = [one / other for one, other in zip(ours, theirs)]
    if not ratios:
        return ["", ""]
    median = statistics.median(ratios)
    return [spread(ratios), "yes" if (median >= bound if is_floor else median <= bound) else "no"]
