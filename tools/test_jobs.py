# SPDX-License-Identifier: Apache-2.0
"""The jobs of each command of tools/test.sh: meson's tests, and the gates of gates.py.

A job's group is the command that runs it. Two more groups exist: "first" is the part of `check` that tools/test.sh
runs without arguments, and a job of "request" runs only if it is named.
"""
import argparse
import json
import os
import random
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import IntEnum
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
CORES = len(os.sched_getaffinity(0))
SHORT_GROUPS = "first", "check"
GROUPS = *SHORT_GROUPS, "engine", "interop", "soak", "request"
# Short tests that need no privileges, and only `tools/deps.sh --first-tests`.
FIRST = ("first run", "unit_*", "replication_*", "storage_*", "node-*", "client *", "dataplane-wire", "dataplane-net",
         "dataplane-doorbell", "sim seeds", "sim transactions", "sim is deterministic")
# Slow tests with other people's software, or with the previous release.
INTEROP = ("apps kafka*", "apps kv*", "apps sql*", "apps grpc released", "apps grpc_clients*", "bindings *",
           "service in *", "service exchange*", "compat *", "deploy*", "pci-guest*", "bench compare")
ON_REQUEST = ("* on Kafka",  # they check the tests against the real broker, and run nothing of Leat
              "operations, mixed load",  # a part of "operations, endurance"
              "bench paired")  # tests only the scripts that measure the figures
COMPUTING = "sim *", "explorer*", "replication_*", "unit_*", "fuzz *", "lint*", "style", "layers", "bench budget"
# LEAT_TEST_LIGHT of the short tests (tests/system/cluster.py). The others have "small udp".
LIGHT = {f"system {name}": "small" for name in ("append", "bad_input", "block", "encryption",
                                                "environment", "failure", "namespaces", "network", "packets", "udp")}
LIGHT |= {"system copies": "", "system typed_input": "udp", "system write_path": "udp"}
# The build, the program and the options of each of the simulator's gates.
SIMULATIONS = {
    "sim-release": ("plain", "leat-sim", "--count 700 --rounds 2"),
    "sim-dassert": ("dassert", "leat-sim", "--count 40"),
    "sim-ring": ("plain", "leat-sim-small-ring", "--count 20 --rounds 5"),
    "sim-sessions": ("plain", "leat-sim-few-sessions", "--count 20"),
    "sim-tables": ("plain", "leat-sim-few-sessions", "--profile transactions --count 50 --rounds 6"),
    "sim-encryption": ("plain", "leat-sim", "--profile encryption --count 25 --rounds 4"),
    "sim-topics": ("plain", "leat-sim-few-sessions", "--profile topics --count 25 --rounds 8"),
    "sim-tiering": ("plain", "leat-sim", "--profile tiering --count 20 --rounds 10"),
}
Test = dict[str, Any]  # as meson describes it


class Kind(IntEnum):
    """What may run beside a job. Jobs start in this order."""
    BACKGROUND = 0  # takes only the CPU time that other jobs leave
    ALONE = 1  # only jobs that compute
    BESIDE = 2
    COMPUTES = 3  # starts no node
    QUIET = 4  # nothing, because it measures


@dataclass(eq=False)
class Job:
    group: str
    name: str
    kind: Kind
    build: Path
    command: list[str]
    environment: dict[str, str] = field(default_factory=dict)
    folder: str | None = None
    timeout: float = 0  # none
    is_tap: bool = False
    gate: str = ""  # the command of gates.py
    targets: list[str] = field(default_factory=lambda: ["all"])  # what ninja must build for it
    seed: int | None = None  # used by the jobs that explore
    is_replay: bool = False  # of a seed that has failed

    @property
    def title(self) -> str:
        return f"{self.name}, failed seed {self.seed}" if self.is_replay else self.name

    @property
    def takes_seed_option(self) -> bool:
        """Other jobs that explore call fresh_seed() of tests/tap.py."""
        if self.gate:
            return self.gate != "planted"
        return Path(self.command[0]).name.startswith("leat-sim") and "--seed" not in self.command


def read(build: Path, name: str) -> Any:
    return json.loads((build / f"meson-info/intro-{name}.json").read_text(encoding="utf-8"))


def matches(name: str, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)


def script_has(pattern: str, build: Path, command: list[str]) -> bool:
    return any(re.search(pattern, (build / word).read_text(encoding="utf-8"), re.M)
               for word in command if fnmatchcase(word, "*/test_*.py"))


def tests_of(build: Path) -> Iterator[Test]:
    """A short test that runs a whole script is split in two if the script marks tests with slow()."""
    for test in sorted(read(build, "tests"), key=lambda test: -int(test["priority"])):
        test["suite"] = {suite.split(":")[-1] for suite in test["suite"]}
        if (test["suite"] & {"slow", "long", "nodes"} or "LEAT_TEST_STAGE" in test["env"]
                or not test["cmd"][-1].endswith(".py") or not script_has(r"\bslow\(|^@slow$", build, test["cmd"])):
            yield test
            continue
        yield test | {"env": test["env"] | {"LEAT_TEST_STAGE": "short"}}
        yield test | {"env": test["env"] | {"LEAT_TEST_STAGE": "slow"}, "name": f"{test['name']}, slow",
                      "suite": test["suite"] | {"slow"}}


def group_of(test: Test) -> str:
    if "long" in test["suite"]:
        return "soak"
    if "slow" not in test["suite"]:
        return "first" if matches(test["name"], FIRST) else "check"
    return "request" if matches(test["name"], ON_REQUEST) else "interop" if matches(test["name"], INTEROP) else "engine"


def kind_of(test: Test) -> Kind:
    """The suites "quiet" and "alone" do not apply to the short half of a script."""
    if {"slow", "quiet"} <= test["suite"]:
        return Kind.QUIET
    if not test["is_parallel"] or {"slow", "alone"} <= test["suite"]:
        return Kind.ALONE
    return Kind.COMPUTES if matches(test["name"], COMPUTING) else Kind.BESIDE


def meson_jobs(build: Path) -> Iterator[tuple[Job, set[str]]]:
    """Each with its suites."""
    files = {target["id"]: os.path.relpath(target["filename"][0], build) for target in read(build, "targets")}
    common = {"LEAT_BUILD": str(build.with_name("plain")), "MALLOC_PERTURB_": "165", "LEAT_TEST_LIGHT": ""}
    for test in tests_of(build):
        yield Job(group_of(test), test["name"], kind_of(test), build, test["cmd"], common | test["env"],
                  test["workdir"], test["timeout"], test["protocol"] == "tap",
                  targets=[files[target] for target in test["depends"]]), test["suite"]


def plain_jobs(build: Path) -> Iterator[Job]:
    """The short tests save time with small logs and kernel UDP. `engine` repeats those of the nodes without that."""
    for job, _ in meson_jobs(build):
        light = LIGHT.get(job.name, "small udp") if job.group in SHORT_GROUPS else ""
        yield replace(job, environment=job.environment | {"LEAT_TEST_LIGHT": light})
        if light and job.name.startswith("system "):
            yield replace(job, group="engine", name=f"{job.name}, full size")


def sanitized_jobs(build: Path) -> list[Job]:
    """The suite "nodes" runs sanitized servers beside the plain build's other programs."""
    return [replace(job, group="engine", name=f"sanitized {job.name.removeprefix('sanitized ')}")
            for job, suites in meson_jobs(build) if "nodes" in suites or not suites & {"unsanitized", "long"}]


def gate(group: str, name: str, kind: Kind, build: Path, words: str) -> Job:
    command = words.split()
    return Job(group, name, kind, build, [str(ROOT / "tools/gates.py"), *command, "--build", str(build)],
               gate=command[0])


def other_jobs(builds: Path) -> list[Job]:
    plain, tests, seed = builds / "plain", builds / "plain/tests", str(random.getrandbits(32) + 1)
    clean_debian = str(ROOT / "tools/clean_debian.sh")
    return [
        *(replace(gate("engine", name, Kind.BACKGROUND, builds / build, f"sim --jobs 1 --simulator {program} {words}"),
                  targets=[f"tests/sim/{program}"]) for name, (build, program, words) in SIMULATIONS.items()),
        gate("engine", "planted", Kind.BACKGROUND, plain, f"planted --jobs {CORES}"),
        gate("engine", "chaos-all", Kind.ALONE, plain, "chaos --minutes 1 --all-rows"),
        Job("interop", "packages", Kind.BESIDE, plain, [clean_debian, "--packages"], targets=[]),
        gate("soak", "sim-beyond", Kind.BACKGROUND, plain, "sim --jobs 1 --profile beyond --count 100"),
        gate("soak", "planted", Kind.BACKGROUND, plain, f"planted --jobs {CORES} --seed {seed}"),
        gate("soak", "chaos-all", Kind.ALONE, plain, "chaos --minutes 10 --all-rows"),
        gate("soak", "fuzz", Kind.QUIET, builds / "fuzz", f"fuzz --seconds 60 --jobs {CORES}"),
        Job("soak", "property", Kind.COMPUTES, plain,
            [f"{tests}/replication/property", "--from", seed, "--seeds", "80000"], is_tap=True),
        Job("soak", "kills", Kind.ALONE, plain,
            [f"{tests}/dataplane/test_dataplane_memif", "a_survivor_of_kills_lives_and_hears_the_next"],
            {"CMOCKA_MESSAGE_OUTPUT": "TAP", "LEAT_TEST_KILLS": "500", "PORT_ECHO": f"{tests}/dataplane/port_echo"},
            is_tap=True),
        Job("soak", "clean Debian", Kind.ALONE, plain, [clean_debian], targets=[])]


def all_jobs(builds: Path, is_sanitized: bool = True) -> list[Job]:
    """The soak repeats the slow jobs that explore."""
    jobs = [*plain_jobs(builds / "plain"), *other_jobs(builds)]
    repeated = [replace(job, group="soak") for job in jobs
                if job.group in ("engine", "interop") and job.gate != "chaos" and not job.name.endswith("full size") and
                (job.takes_seed_option or "fresh" in job.name or script_has(r"fresh_seed\(", job.build, job.command))]
    return jobs + repeated + (sanitized_jobs(builds / "sanitized") if is_sanitized else [])


def selection_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("builds", type=lambda path: Path(path).resolve(), metavar="BUILDS")
    parser.add_argument("groups", nargs="*", metavar="GROUP", help=f"{', '.join(GROUPS)} (default: all)")
    parser.add_argument("--only", nargs="+", default=[], metavar="PATTERN", help="of the jobs' names")
    return parser


def selected(given: argparse.Namespace) -> list[Job]:
    """Only a pattern that begins with "sanitized" needs that build. Of two jobs with one name, the soak's gives way."""
    groups, patterns = given.groups or GROUPS, given.only or ["*", "sanitized*"]
    sanitized = [pattern for pattern in patterns if pattern.startswith("sanitized") and "engine" in groups]
    jobs: dict[str, Job] = {}
    for job in all_jobs(given.builds, bool(sanitized)):
        if job.group in groups and matches(job.name, sanitized if job.build.name == "sanitized" else patterns):
            jobs.setdefault(job.name, job)
    if unknown := [pattern for pattern in given.only if not any(fnmatchcase(name, pattern) for name in jobs)]:
        raise SystemExit(f"no job of {', '.join(groups)} matches {unknown}; see tools/test.sh --list")
    return list(jobs.values())
