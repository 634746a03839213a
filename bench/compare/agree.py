#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that two runs of a paired set agree. Prints each median ratio of both, and by how much the larger exceeds the
smaller. Exits with 1 if a required ratio differs by more than the bound, or if only one run has it."""
import argparse
import json
import math
import sys
from collections.abc import Sequence

from pairs import TITLES
from workload import markdown, number

Ratios = dict[tuple[str, str], float]  # by row and figure


def ratios_in(path: str) -> Ratios:
    try:
        with open(path, encoding="utf-8") as file:
            run = json.load(file)
        if run["ended_by"]:
            raise argparse.ArgumentTypeError(f"{path}: the run is incomplete: {run['ended_by']}")
        return {(row["row"], figure): ratio["median"] for row in run["rows"] for figure, ratio in row["ratios"].items()}
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise argparse.ArgumentTypeError(f"{path}: expected the --json file of a paired set: {error}") from error


def judge(first: Ratios, second: Ratios, required: Sequence[str], percent: float) -> tuple[str, bool]:
    lines, verdicts = [], []
    for key in {**first, **second}:
        low, high = sorted(run.get(key, 0) for run in (first, second))
        apart = 100 * (high - low) / low if low else math.inf
        if key[1] in required:
            verdicts.append(apart <= percent)
        lines.append([*key, *(number(run[key]) if key in run else "none" for run in (first, second)),
                      f"{apart:.1f}%" if low else "",
                      *("yes" if holds else "no" for holds in (apart <= percent, key[1] in required))])
    table = markdown(["row", "ratio", "first", "second", "apart", f"within {percent:g}%", "required"], lines)
    return f"{table}\n\n{sum(verdicts)} of {len(verdicts)} required ratios agree.", bool(verdicts) and all(verdicts)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("runs", nargs=2, type=ratios_in, metavar="JSON")
    parser.add_argument("--percent", type=float, default=10, help="the bound [10]")
    parser.add_argument("--require", nargs="+", choices=TITLES, default=["rate"], help="figures that must agree [rate]")
    options = parser.parse_args()
    text, agrees = judge(options.runs[0], options.runs[1], options.require, options.percent)
    print(text)
    return 0 if agrees else 1


if __name__ == "__main__":
    sys.exit(main())
