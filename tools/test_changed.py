# SPDX-License-Identifier: Apache-2.0
"""Estimates which short tests a change affects, for --changed. No other mode relies on it."""
import json
import os
from fnmatch import fnmatchcase
from pathlib import Path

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
    "node/txn/": [*NODE_TESTS, "system txn*"],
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
    "apps/health/": ["layers", "health-report", "system health", "system metrics", "system top", "apps service*"],
    "service/": ["layers", "apps *", "service *", "sim services*", "compat gateways"],
    "apps/": ["layers", "apps *", "compat gateways"],
    "tools/cli/backup/": ["layers", "system backup*", "compat data"],
    "tools/cli/doctor/": ["layers", "system setup", "system tuning", "system encryption", "compat interfaces"],
    "tools/cli/node/": ["layers", "health-report", "client cli", "system cli", "system json", "system *_input",
                        "compat interfaces", "guide"],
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
