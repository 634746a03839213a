# SPDX-License-Identifier: Apache-2.0
"""The jobs of each stage of tools/test.sh: meson's tests, and the gates of gates.py."""
import json
import os
from collections.abc import Iterable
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
    "sim-release": ("plain", "--count 700 --rounds 2"),
    "sim-dassert": ("dassert", "--count 40"),
    "sim-ring": ("plain", "--simulator leat-sim-small-ring --count 20 --rounds 5"),
    "sim-sessions": ("plain", f"{FEW} --count 20"),
    "sim-tables": ("plain", f"{FEW} --profile transactions --count 50 --rounds 6"),
    "sim-encryption": ("plain", "--profile encryption --count 25 --rounds 4"),
    "sim-topics": ("plain", f"{FEW} --profile topics --count 25 --rounds 8"),
    "sim-tiering": ("plain", "--profile tiering --count 20 --rounds 10"),
    "chaos-all": ("plain", "--minutes 1 --all-rows"),
    "fuzz": ("fuzz", f"--seconds 10 --jobs {CORES}"),
}
COMPUTING = "sim *", "explorer*", "replication_*", "unit_*", "fuzz *", "lint*", "style", "layers", "bench budget"
# The short tests that make up the stage "first". They need no privileges, and only `tools/deps.sh --first-tests`.
FIRST = ("first run", "unit_*", "replication_*", "storage_*", "node-*", "client *", "dataplane-wire", "dataplane-net",
         "dataplane-doorbell", "sim seeds", "sim transactions", "sim is deterministic")
# The slow tests that make up the stage "suites".
SUITES = ("apps kafka*", "apps kv*", "apps sql*", "bindings *", "service in *", "service exchange", "deploy*",
          "apps grpc released", "pci-guest*", "bench compare", "bench paired")
SHORT_STAGES = "first", "short"
# LEAT_TEST_LIGHT of the short tests (tests/system/cluster.py). The others have "small udp".
LIGHT = {f"system {name}": "small" for name in ("append", "bad_input", "block", "encryption",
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
    programs: list[Path] = field(default_factory=list)  # what meson builds for it
    hidden: list[Path] = field(default_factory=list)  # files that it cannot open
    seed: int | None = None  # used by the jobs that want a fresh one
    is_replay: bool = False  # of a seed that has failed

    @property
    def title(self) -> str:
        return f"{self.name}, failed seed {self.seed}" if self.is_replay else self.name


def read(build: Path, name: str) -> Any:
    return json.loads((build / f"meson-info/intro-{name}.json").read_text(encoding="utf-8"))


def suites_of(test: dict[str, Any]) -> set[str]:
    return {suite.split(":")[-1] for suite in test["suite"]}


def matches(name: str, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)


def stage_of(test: dict[str, Any]) -> str:
    """In the plain build. Only the soak runs "long"."""
    if "endurance" in suites_of(test):
        return "endurance"
    if "slow" in suites_of(test):
        return "suites" if matches(test["name"], SUITES) else "slow"
    if "long" in suites_of(test):
        return "long"
    return "first" if matches(test["name"], FIRST) else "short"


def tests_of(build: Path, stage: str) -> list[dict[str, Any]]:
    def belongs(test: dict[str, Any]) -> bool:
        if stage == "sanitized":
            return "nodes" in suites_of(test) or not suites_of(test) & {"unsanitized", "long"}
        return stage_of(test) == stage
    return sorted(filter(belongs, read(build, "tests")), key=lambda test: -int(test["priority"]))


def kind_of(test: dict[str, Any]) -> Kind:
    if {"slow", "quiet"} <= suites_of(test):
        return Kind.QUIET
    if not test["is_parallel"]:
        return Kind.ALONE
    return Kind.COMPUTES if matches(test["name"], COMPUTING) else Kind.BESIDE


def meson_jobs(stage: str, builds: Path, is_light: bool) -> list[Job]:
    build = builds / ("sanitized" if stage == "sanitized" else "plain")
    tests = tests_of(build, stage)
    targets = read(build, "targets") if any(test["depends"] for test in tests) else []
    files = {target["id"]: Path(target["filename"][0]) for target in targets}
    common = {"LEAT_BUILD": str(builds / "plain"), "MALLOC_PERTURB_": "165"}
    return [Job(stage, test["name"], kind_of(test), build, test["cmd"],
                common | test["env"] | {"LEAT_TEST_LIGHT": LIGHT.get(test["name"], "small udp") if is_light else ""},
                test["workdir"], test["timeout"], test["protocol"] == "tap",
                programs=sorted(files[target] for target in test["depends"])) for test in tests]


def gate_programs(stage: str, build: Path) -> list[Path]:
    folders = {"planted": ["tests/*"], "chaos": ["tests/chaos", "tests/system", "tools"]}.get(stage, [f"tests/{stage}"])
    return sorted(path for folder in folders for path in build.glob(f"{folder}/*")
                  if path.is_file() and os.access(path, os.X_OK))


def jobs_of(stage: str, builds: Path, is_release: bool = False) -> list[Job]:
    """For a release, the short tests too run over DPDK and with full-sized logs."""
    if stage in (*SHORT_STAGES, "endurance", "slow", "suites", "sanitized"):
        return meson_jobs(stage, builds, stage in SHORT_STAGES and not is_release)
    kind = {"chaos": Kind.ALONE, "fuzz": Kind.QUIET}.get(stage, Kind.BACKGROUND)
    return [Job(stage, name, kind, builds / folder, [str(ROOT / "tools/gates.py"), stage, "--build",
                                                     str(builds / folder), "--jobs=1", *options.split()],
                is_gate=True, programs=gate_programs(stage, builds / folder))
            for name, (folder, options) in GATES.items() if name.startswith(stage)]
