# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set NAME: runs a fixed set of rows, and prints its tables as Markdown."""
import argparse
import json
import sys
from typing import Any

import brokers
import jvm
import loss
import services
import streams
from systems import Failed, NotUp
from workload import Results, run_rounds

SETS: dict[str, Any] = {"streams": streams, "services": services, "brokers": brokers, "loss": loss}


def names(chosen: str) -> list[str]:
    return [kind.name for kind in SETS[chosen].KINDS]


def run(options: argparse.Namespace, host: dict[str, Any]) -> int:
    chosen = SETS[options.set]
    kinds = [kind for kind in chosen.KINDS if kind.name in options.systems.split(",")]
    for kind in kinds:
        print(f"{kind.name:16} {kind.durability}")
    if options.list:
        return 0
    if any(issubclass(kind, jvm.Jvm) for kind in kinds):
        jvm.prepare(options.build)
        print(", ".join(jvm.versions(options.build)))
    results: Results = {}
    failure = None
    try:
        run_rounds(options, kinds, results)
    except (NotUp, Failed, KeyboardInterrupt) as error:
        failure = str(error) or "interrupted"
        print(f"compare: {failure}; the tables have what was measured before", file=sys.stderr)
    print("\n" + chosen.report(results))
    if options.json:
        rows = [{"system": system, "row": row, "rounds": rounds} for (system, row), rounds in results.items()]
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"bench": "compare", "set": options.set, "host": host, "seconds": options.seconds,
                       "ended_by": failure, "rows": rows}, file, indent=1)
    return 1 if failure else 0
