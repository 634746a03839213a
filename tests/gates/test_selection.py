#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What tools/test.sh --changed chooses (TAP). Usage: test_selection.py BUILD"""
import subprocess
import sys
from fnmatch import filter as matching
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests")]
import changes  # noqa: E402
import tap  # noqa: E402
import test_changed as selection  # noqa: E402
import test_hiding  # noqa: E402

TESTS = selection.read_tests(Path(sys.argv[1]).resolve())


def chosen(*changed: str) -> set[str]:
    return set(selection.affected_tests(list(changed), TESTS)) - set(selection.LINTERS)


def the_tables_name_what_exists(_folder: str) -> None:
    patterns = set(selection.LINTERS).union(*selection.TESTS_BY_PREFIX.values(), *test_hiding.READS)
    of_some_builds = {"bench budget", "bench client budget", "sim program", "sim program*"}
    unknown = [pattern for pattern in patterns - of_some_builds if not matching(TESTS, pattern)]
    unknown += [prefix for prefix in selection.TESTS_BY_PREFIX if not any(ROOT.glob(prefix.rstrip("*") + "*"))]
    assert not unknown, unknown


def the_sanitized_failover_test_gets_its_pages(_folder: str) -> None:
    """Only a sanitized build has that job."""
    pages = ["README.md", "docs/develop/services.md", "docs/start/order-book.md"]
    assert "'sanitized service, ' + name" in (ROOT / "tests/apps/service/meson.build").read_text(encoding="utf-8")
    assert not test_hiding.hidden_from("sanitized service, failover", pages)
    assert test_hiding.hidden_from("sanitized service, faults", pages) == pages


def a_change_selects_its_tests(_folder: str) -> None:
    assert chosen() == chosen("CHANGELOG.md") == set()
    assert {"storage_votes", "sim seeds"} <= chosen("storage/votes/votes.c")
    assert "apps sql" not in chosen("storage/votes/votes.c")
    assert chosen("tests/system/clients/test_tail.py") == {"system tail", "system tail, slow"}
    assert {"unit_base", "unit_frame"} <= chosen("tests/unit/test_frame.c")
    assert {"system tail", "system cli"} <= chosen("tests/system/cluster.py")


def an_unknown_file_selects_every_test(_folder: str) -> None:
    for path in ("meson.build", "tests/tap.py", "tests/limits/small_ring/base/limits.h", "new/module.c"):
        assert chosen(path) == set(TESTS) - set(selection.LINTERS), path


def git_reports_every_kind_of_change(folder: str) -> None:
    root = Path(folder)
    for name in ("same", "edited", "moved", ".gitignore"):
        (root / name).write_text("ignored\n", encoding="utf-8")
    for command in (["init"], ["add", "."], ["commit", "-m", "first"], ["mv", "moved", "arrived"]):
        changes.git("-c", "user.name=test", "-c", "user.email=test@localhost", *command, root=root)
    for name in ("edited", "new file", "ignored"):
        (root / name).write_text("other\n", encoding="utf-8")
    assert changes.changed_files("HEAD", root) == ["arrived", "edited", "moved", "new file"]


def wrong_options_are_refused(_folder: str) -> None:
    for words in (["--all", "--since"], ["--all", "--since", "no-such-commit"], ["--release", "--since", "HEAD"],
                  ["--changed", "--all"], ["--stage", "changed"], ["--release", "other"]):
        done = subprocess.run([ROOT / "tools/test.sh", *words], capture_output=True, text=True, check=False)
        assert done.returncode == 2 and done.stderr and not done.stdout, done


if __name__ == "__main__":
    sys.exit(tap.run_tests([the_tables_name_what_exists, the_sanitized_failover_test_gets_its_pages,
                            a_change_selects_its_tests, an_unknown_file_selects_every_test,
                            git_reports_every_kind_of_change, wrong_options_are_refused]))
