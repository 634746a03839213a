#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Estimates which tests and stages a change affects, for --changed and --all. A release run does not rely on it.
As a program, it prints the stages whose inputs changed."""
import argparse
import json
import os
import sys
from fnmatch import fnmatchcase
from pathlib import Path

from changes import GitError, changed_files, last_release

ROOT = Path(__file__).resolve().parents[1]
Tests = dict[str, list[str]]  # the command of each test, with paths relative to the source or the build

BINDINGS = ("go", "java", "python", "rust")
LINTERS = ["style", "docs", "docs of the APIs", "lint"]
ENGINE_TESTS = ["layers", "sim seeds", "sim calls", "planted bugs match*", "bench budget", "system append"]
STORAGE_TESTS = [*ENGINE_TESTS, "storage_*", "format tables", "fuzz *", "system storage", "compat data"]
NODE_TESTS = [*ENGINE_TESTS, "node-*", "client *", "fuzz *", "sim transactions"]
# Patterns of test names, by the first prefix that matches. Any other file outside tests/ selects every test.
TESTS_BY_PREFIX = {
    "README.md": ["guide", "apps in a local cluster"],
    "mkdocs.yml": ["docs as a site"],
    "tools/mkdocs_hook.py": ["docs as a site"],
    "docs/internals/": ["format tables", "gates"],
    "docs/man/": ["guide", "package"],
    "docs/": ["guide*", "docs as a site", "client config", "fuzz seeds"],
    "base/": [*ENGINE_TESTS, "unit_*", "format tables", "fuzz *"],
    "crypto/": [*ENGINE_TESTS, "node-tls", "node-seal", "sim encryption", "system encryption", "system cert"],
    "dataplane/": [*ENGINE_TESTS, "dataplane-*", "format tables", "fuzz wire", "fuzz ethernet", "system udp",
                   "pci-ena", "system cards"],
    "replication/": [*ENGINE_TESTS, "replication_*", "sim transactions", "system failure"],
    "storage/write/": [*STORAGE_TESTS, "system write_path", "system disk"],
    "storage/background/": [*STORAGE_TESTS, "system repair", "system space"],
    "storage/": STORAGE_TESTS,
    "node/txn/": [*NODE_TESTS, "system txn*", "system bank"],
    "node/secure/": [*NODE_TESTS, "sim encryption", "system encryption"],
    "node/": [*NODE_TESTS, "system logs", "system membership"],
    "client/group/": ["layers", "client group_state", "sim topics", "system groups"],
    "client/compact/": ["layers", "sim topics", "system compaction", "system owners"],
    "client/call/": ["layers", "system async", "bindings *"],
    "client/": [*ENGINE_TESTS, "client *", "bench client budget", "compat abi", "system async",
                "system topics", "system txn", "system consumers"],
    "include/": [*ENGINE_TESTS, "client *", "compat abi", "package"],
    "apps/sql/": ["layers", "apps sql*", "fuzz mysql", "fuzz dialect", "compat gateways"],
    "apps/kafka/": ["layers", "apps kafka*", "fuzz kafka", "apps in a local cluster"],
    "apps/kv/": ["layers", "apps kv*", "fuzz resp", "fuzz lua", "compat gateways"],
    "apps/keeper/": ["layers", "system compaction"],
    "service/": ["layers", "apps *", "service *", "sim services*", "compat gateways"],
    "apps/": ["layers", "apps *", "compat gateways"],
    "tools/cli/backup/": ["layers", "system backup*", "compat data"],
    "tools/cli/doctor/": ["layers", "system setup", "system encryption", "compat interfaces"],
    "tools/cli/top/": ["layers", "top-collect", "system top", "compat interfaces"],
    "tools/cli/": ["layers", "client cli", "system cli", "system json", "system *_input", "compat interfaces", "guide"],
    "tools/daemon/": ["layers", "system metrics", "system environment", "system bad_input"],
    "tools/launch/": ["system cluster", "bench*", "guide"],
    "tools/demo.sh": ["system demo"],
    "tools/exchange.sh": ["service exchange"],
    "tools/meson.build": ["*"],
    "tools/": ["gates", "test *", "lint itself"],
    **{f"bindings/{name}/": [f"bindings {name}*", "bindings together*", f"service in {name}*"]
       for name in BINDINGS},
    "bench/": ["bench *", "gates"],
    "examples/": ["package", "apps service"],
    "deploy/": ["package", "system metrics"],
    "debian/": ["package"],
    "tests/sim/README.md": ["sim program"],
}

BASE = ("meson", "base/", "include/", "tests/unit_test.h", "tests/meson.build", "tools/meson.build", "tools/deps.sh")
APPS = "apps/", "service/"
ENGINE = (*BASE, "client/", "crypto/", "dataplane/", "node/", "replication/", "storage/")
EVERY_STAGE = ("meson", "tests/meson.build", "tests/expected-", "tools/deps.sh", "tools/gates.py", "tools/test")
STAGE_INPUTS = {
    "sanitized": (*ENGINE, *APPS, "bench/", "examples/", "tests/", "tools/cli/", "tools/daemon/"),
    "sim": (*ENGINE, "tests/sim/", "tests/limits/"),
    "planted": (*ENGINE, "tests/sim/", "tests/limits/", "tests/replication/", "tests/traces/", "tests/node/",
                "tests/storage/", "tests/client/", "tests/dataplane/", "tests/unit/"),
    "chaos": (*ENGINE, "tools/cli/", "tools/daemon/", "tests/chaos/", "tests/system/"),
    "fuzz": (*ENGINE, *APPS, "tests/fuzz/", "tests/limits/", "tests/client/", "tests/node/", "tests/storage/"),
}
NODES = (*ENGINE, "apps/keeper/", "tools/cli/", "tools/daemon/", "tools/launch/", "tests/system/")
GATEWAYS = (*NODES, "apps/gateway/", "service/", "apps/meson.build", "examples/", "tests/apps/*.*")
SQL = (*GATEWAYS, "apps/sql/", "tests/apps/sql/")
KV = (*GATEWAYS, "apps/kv/", "tests/apps/kv_clients/")
# What a test depends on, by the first pattern that matches its name. Any other test depends on every file.
TEST_INPUTS = {
    "explorer*": ("tests/explorer/",),
    "* on Kafka": ("tests/apps/kafka/",),
    "pci-guest*": ("dataplane/", "tools/daemon/", "tools/cli/doctor/", "tests/pci/", "tests/dataplane/",
                   "docs/leat.rack.yaml"),
    "deploy, from *": (*NODES, *APPS, "deploy/", "debian/", "docs/operate/deployment.md", "tests/deploy/",
                       "tools/package.sh"),
    "deploy*": ("deploy/", "debian/", "docs/operate/deployment.md", "tests/deploy/",
                "tools/package.sh", "tools/daemon/"),
    "bench client budget": (*ENGINE, "bench/", "tests/bench/"),
    "bench budget": (*ENGINE, "bench/", "tests/bench/"),
    "bench rack": (*ENGINE, "bench/", "tests/bench/"),
    "bench *": ("bench/", "tests/bench/", "tools/cli/cluster/"),
    # Other people's clients and servers test a gateway's protocol, not the engine.
    **{f"apps sql_{name}": ("apps/sql/", "apps/gateway/", "tests/apps/sql/")
       for name in ("drivers", "alchemy", "wordpress", "exporter", "tools", "mariadb", "django")},
    **{f"apps kv_{name}": ("apps/kv/", "apps/gateway/", "tests/apps/kv_clients/") for name in ("libraries", "oracle")},
    **{f"apps kafka {name}": ("apps/kafka/", "apps/gateway/", "tests/apps/kafka/") for name in ("clients", "suites")},
    "bindings *": (*NODES, "bindings/", "tests/bindings/", *(f"docs/develop/{name}.md" for name in BINDINGS)),
    "apps planted bugs": (*NODES, *APPS, "tests/apps/", "tests/sim/"),
    "apps * released": (*NODES, *APPS, "examples/", "tests/apps/test_released.py"),
    "apps sql*": SQL,
    "apps kv*": KV,
    "apps kafka*": (*GATEWAYS, "apps/kafka/", "tests/apps/kafka/", "docs/gateways/kafka-migration.md", "apps/keeper/"),
    "system demo*": (*NODES, "tools/demo.sh"),
    "system *": (*NODES, "bench/logbench/", "bench/cpu.", "bench/meson.build", "deploy/", "examples/", "tests/chaos/"),
    "sanitized *": (*NODES, *APPS, "examples/", "tests/apps/"),
    "operations*": (*NODES, *APPS, "tests/apps/", "tests/chaos/", "tests/operations/"),
    "chaos harness": (*NODES, "tests/chaos/"),
    "compat *": (*NODES, *APPS, "tests/compat/"),
    "sim *": STAGE_INPUTS["sim"],
    "fuzz *": (*STAGE_INPUTS["fuzz"], "docs/leat.example.yaml"),
    "unit_*": (*ENGINE, "tests/unit/"),
    "node-*": (*ENGINE, "tests/node/", "tests/storage/", "tests/limits/"),
    "dataplane-*": (*BASE, "dataplane/", "replication/", "tests/dataplane/"),
    "replication_*": (*BASE, "replication/", "tests/replication/", "tests/traces/"),
    "storage_*": (*BASE, "storage/", "tests/storage/", "tests/limits/"),
}


def read_tests(build: Path) -> Tests:
    rows = json.loads((build / "meson-info/intro-tests.json").read_text(encoding="utf-8"))
    return {row["name"]: [os.path.normpath(build / word).removeprefix(f"{build}/").removeprefix(f"{ROOT}/")
                          for word in row["cmd"]] for row in rows}


def tests_of_file(path: str, tests: Tests) -> set[str]:
    for prefix, patterns in TESTS_BY_PREFIX.items():
        if path.startswith(prefix):
            return {name for name in tests if any(fnmatchcase(name, pattern) for pattern in patterns)}
    if path.endswith(".md"):
        return set()
    if path.startswith("tests/"):  # the tests that name this file, or else all of its folder
        folder = "/".join(path.split("/")[:2]) + "/"
        found = ({name for name, command in tests.items() if path in command} or
                 {name for name, command in tests.items() if any(word.startswith(folder) for word in command)})
        if found:
            return found
    return set(tests)


def affected_tests(changed: list[str], tests: Tests) -> list[str]:
    return sorted(set(LINTERS).union(*(tests_of_file(path, tests) for path in changed)))


def is_input(path: str, inputs: tuple[str, ...]) -> bool:
    """An input is a prefix of paths, or FOLDER/*.* for the files directly in a folder."""
    return path in inputs or (not path.endswith(".md") and
                              (path.startswith(inputs) or f"{path.rpartition('/')[0]}/*.*" in inputs))


def touches(changed: list[str], inputs: tuple[str, ...]) -> bool:
    return any(is_input(path, inputs + EVERY_STAGE) for path in changed)


def inputs_of(test: str) -> tuple[str, ...] | None:
    return next((inputs for pattern, inputs in TEST_INPUTS.items() if fnmatchcase(test, pattern)), None)


def affected_stages(changed: list[str]) -> list[str]:
    return ["first", "short", "slow", "suites",
            *(stage for stage, inputs in STAGE_INPUTS.items() if touches(changed, inputs))]


def left_out(changed: list[str], tests: Tests) -> list[str]:
    return [name for name in tests if (inputs := inputs_of(name)) and not touches(changed, inputs)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--since", metavar="COMMIT", help="default: the last release")
    given = parser.parse_args()
    try:
        changed = changed_files(given.since or last_release(ROOT), ROOT)
    except GitError as error:
        print(f"cannot find the changed files ({error}); tools/test.sh --release needs no history", file=sys.stderr)
        return 2
    print(*affected_stages(changed), sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
