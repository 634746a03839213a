# SPDX-License-Identifier: Apache-2.0
"""The options and output of the sets that alternate two sides on RAM disks.

Such a set is a module with KINDS (its systems), ROWS (a description by name), TARGETS (see `pairs.report`),
WARM_S (before each window) and `measure(options)`, which yields the rows that `options.rows` names."""
import argparse
import contextlib
import json
import sys
import time
from typing import Any

import bypass
import echo
import jvm
import latency_chart
import paired
import pairs
import partitions
import replay
import sessions
from systems import Failed, NotUp

SETS: dict[str, Any] = {"paired": paired, "partitions": partitions, "replay": replay, "echo": echo,
                        "sessions": sessions, "bypass": bypass}
DEFAULTS = {"pairs": 16, "seconds": .5}
WINDOW_S_MAX = 5  # all tries of a window must end within the timeouts of a stopped Aeron


def arguments(parser: argparse.ArgumentParser, set_name: str) -> argparse.Namespace:
    """Parses the command line again, with the set's defaults."""
    options = parser.parse_args(namespace=argparse.Namespace(**DEFAULTS, warm=SETS[set_name].WARM_S))
    known = SETS[options.set].ROWS
    chosen = known if options.rows is None else options.rows.split(",")
    if set(chosen) - set(known):
        parser.error(f"--rows {options.rows}: expected some of {','.join(known)}")
    options.rows = [name for name in known if name in chosen]
    for name in ("rounds", "systems", "size", "inflight", "busy"):
        if getattr(options, name) != parser.get_default(name):
            parser.error(f"--set {options.set} takes no --{name}: use --pairs and --rows")
    if options.pairs < 1:
        parser.error(f"--pairs {options.pairs}: expected at least 1")
    if options.warm + options.seconds > WINDOW_S_MAX:
        parser.error(f"--warm and --seconds make {options.warm + options.seconds:g} s: expected at most {WINDOW_S_MAX}")
    if options.chart and not set(options.rows) & set(paired.CURVE):
        parser.error(f"--chart needs --set paired, with one of the rows {','.join(paired.CURVE)}")
    return options


def run(options: argparse.Namespace, host: dict[str, Any]) -> int:
    chosen = SETS[options.set]
    for kind in chosen.KINDS:
        print(f"{kind.name:16} {kind.durability}")
    for name in options.rows:
        print(f"row {name:12} {chosen.ROWS[name]}")
    if options.list:
        return 0
    versions = []
    if any(issubclass(kind, jvm.Jvm) for kind in chosen.KINDS):
        jvm.prepare(options.build)
        versions = jvm.versions(options.build)
    rows, failure, began_s = [], None, time.monotonic()
    try:
        with contextlib.closing(chosen.measure(options)) as measured:
            for row in measured:
                rows.append(row)
                print(f"[{time.monotonic() - began_s:.0f} s] measured {row['row']}", file=sys.stderr, flush=True)
    except (NotUp, Failed, KeyboardInterrupt) as error:
        failure = str(error) or "interrupted"
        print(f"compare: {failure}; the table has what was measured before", file=sys.stderr)
    print("\n" + pairs.report(rows, chosen.TARGETS))
    result = {"bench": "compare", "set": options.set, "host": {**host, "directory": None}, "versions": versions,
              **{name: getattr(options, name) for name in (*DEFAULTS, "warm")}, "ended_by": failure, "rows": rows}
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump(result, file, indent=1)
    if options.chart and not failure:
        latency_chart.draw(options.chart, result)
    return 1 if failure else 0
