# SPDX-License-Identifier: Apache-2.0
"""The jobs of each stage of tools/test.sh: meson's tests, and the gates of gates.py."""
import json
import os
from dataclasses import dataclass, field
from enum import IntEnum
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
CORES = len(os.sched_getaffinity(0))
FEW = "--simulator leat-sim-few-sessions"
# The build and the options of each gate. Its name begins with its stage.
GATES = {
    "planted": ("plain", f"--jobs {CORES}"),
    "sim-release": ("plain", "--count 700"),
    "sim-dassert": ("dassert", "--count 40"),
    "sim-ring": ("plain", "--simulator leat-sim-small-ring --count 20 --rounds 5"),
    "sim-sessions": ("plain", f"{FEW} --count 20"),
    "sim-tables": ("plain", f"{FEW} --profile transactions --count 50 --rounds 4"),
    "sim-encryption": ("plain", "--profile encryption --count 25 --rounds 2"),
    "sim-topics": ("plain", f"{FEW} --profile topics --count 25 --rounds 8"),
    "sim-tiering": ("plain", "--profile tiering --count 20 --rounds 5"),
    "chaos-all": ("plain", "--minutes 1 --all-rows"),
    "fuzz": ("fuzz", f"--seconds 10 --jobs {CORES}"),
}
COMPUTING = "sim *", "explorer*", "replication_*", "unit_*", "fuzz *", "lint*", "style", "layers", "bench budget"
# LEAT_TEST_LIGHT of the short tests (tests/system/cluster.py). The others have "small udp".
LIGHT = {f"system {name}": "small" for name in ("append", "bad_input", "bank", "block", "encryption",
                                                "environment", "failure", "namespaces", "network", "packets", "udp")}
LIGHT |= {"system copies": "", "system typed_input": "udp", "system write_path": "udp"}


class Kind(IntEnum):
    """What may run beside a job. Jobs start in this order."""
    BACKGROUND = 0  # takes only the CPU time that other jobs leave
    ALONE = 1  # only jobs that compute
    BESIDE = 2
    COMPUTES = 3  # starts no node
    QUIET = 4  # nothing, because it measures


@dataclass(eq=False)
class Job:
    stage: str
    name: str
    kind: Kind
    build: Path
    command: list[str]
    environment: dict[str, str] = field(default_factory=dict)
    folder: str | None = None
    timeout: float = 0  # none
    is_tap: bool = False
    is_gate: bool = False


def read(build: Path, name: str) -> Any:
    return json.loads((build / f"meson-info/intro-{name}.json").read_text(encoding="utf-8"))


def suites_of(test: dict[str, Any]) -> set[str]:
    return {suite.split(":")[-1] for suite in test["suite"]}


def tests_of(build: Path, stage: str) -> list[dict[str, Any]]:
    def belongs(suites: set[str]) -> bool:
        return {"short": not suites & {"slow", "long"}, "slow": "slow" in suites,
                "sanitized": "nodes" in suites or not suites & {"unsanitized", "long"}}[stage]
    return sorted((test for test in read(build, "tests") if belongs(suites_of(test))),
                  key=lambda test: -int(test["priority"]))


def kind_of(test: dict[str, Any]) -> Kind:
    if {"slow", "quiet"} <= suites_of(test):
        return Kind.QUIET
    if not test["is_parallel"]:
        return Kind.ALONE
    return Kind.COMPUTES if any(fnmatchcase(test["name"], pattern) for pattern in COMPUTING) else Kind.BESIDE


def jobs_of(stage: str, builds: Path) -> list[Job]:
    if stage in ("short", "slow", "sanitized"):
        build = builds / ("sanitized" if stage == "sanitized" else "plain")
        common = {"LEAT_BUILD": str(builds / "plain"), "MALLOC_PERTURB_": "165"}
        return [Job(stage, test["name"], kind_of(test), build, test["cmd"], common | test["env"] |
                    {"LEAT_TEST_LIGHT": LIGHT.get(test["name"], "small udp") if stage == "short" else ""},
                    test["workdir"], test["timeout"], test["protocol"] == "tap") for test in tests_of(build, stage)]
    kind = {"chaos": Kind.ALONE, "fuzz": Kind.QUIET}.get(stage, Kind.BACKGROUND)
    return [Job(stage, name, kind, builds / folder, [str(ROOT / "tools/gates.py"), stage, "--build",
                                                     str(builds / folder), "--jobs=1", *options.split()], is_gate=True)
            for name, (folder, options) in GATES.items() if name.startswith(stage)]
