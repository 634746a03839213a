# SPDX-License-Identifier: Apache-2.0
"""The list of jobs that have passed for a release, which lets another machine continue `tools/test.sh --release`.

A line has tabs between the hash of the job's inputs, its stage, its name, its seconds, its seconds of CPU, the number
of its tests, and its counts. With those, the summary applies its floors as if the job had run here.
"""
import json
from pathlib import Path
from typing import Any

from test_jobs import Job
from test_summary import read_tap

Result = dict[str, Any]
COMMITTED = "tests/passed.txt"
HEADER = "# The jobs that have passed for this release. See docs/internals/releasing.md.\n"


def line_of(key: str, job: Job, result: Result) -> str:
    if "gate" in result:
        passed, counts = result["passed"], result["counts"]
    else:
        subtests, _, _, planned = read_tap(result["stdout"])
        passed = subtests if planned else 1
        counts = {"subtests": passed}
    return "\t".join([key, job.stage, job.name, f"{result['duration']:.0f}", f"{result['cpu']:.1f}", str(passed),
                      json.dumps(counts)])


def result_of(line: str, is_gate: bool) -> Result:
    """In the form of a gate's record. Any other job counts towards its stage."""
    _, stage, name, seconds, cpu, passed, counts = line.split("\t")
    return {"stage": stage, "name": name, "duration": float(seconds), "cpu": float(cpu),
            "gate": name if is_gate else stage, "passed": int(passed), "failed": [], "skipped": [],
            "counts": {what: int(number) for what, number in dict(json.loads(counts)).items()}}


class Passes:
    def __init__(self, committed: Path, current: Path) -> None:
        """Begins with the list in `committed`, if there is one. save() writes to `current`."""
        self.current = current
        self.lines: dict[tuple[str, str], str] = {}
        for number, line in enumerate(committed.read_text("utf-8").splitlines() if committed.exists() else [], 1):
            if line.strip() and not line.startswith("#"):
                try:
                    result = result_of(line, False)
                except (ValueError, TypeError):
                    raise SystemExit(f"{committed}:{number}: this is no record of a job; delete the line") from None
                self.lines[result["stage"], result["name"]] = line

    def find(self, key: str, job: Job) -> Result | None:
        line = self.lines.get((job.stage, job.name), "")
        return result_of(line, job.is_gate) if line.startswith(f"{key}\t") else None

    def add(self, key: str, job: Job, result: Result) -> None:
        self.lines[job.stage, job.name] = line_of(key, job, result)

    def remove(self, job: Job) -> None:
        self.lines.pop((job.stage, job.name), None)

    def save(self) -> None:
        """Replaces the file at once, so that it may be copied during a run."""
        new = self.current.with_suffix(".new")
        new.write_text(HEADER + "".join(f"{line}\n" for _, line in sorted(self.lines.items())), encoding="utf-8")
        new.replace(self.current)
