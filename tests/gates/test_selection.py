#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What tools/test.sh --changed and --all choose (TAP). Usage: test_selection.py BUILD"""
import subprocess
import sys
from fnmatch import filter as matching
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests")]
import changes  # noqa: E402
import tap  # noqa: E402
import test_select as selection  # noqa: E402

TESTS = selection.read_tests(Path(sys.argv[1]).resolve())
ALWAYS = ["first", "short", "slow", "suites"]


def chosen(*changed: str) -> set[str]:
    return set(selection.affected_tests(list(changed), TESTS)) - set(selection.LINTERS)


def the_tables_name_what_exists(_folder: str) -> None:
    patterns = {*selection.LINTERS, *selection.TEST_INPUTS}.union(*selection.TESTS_BY_PREFIX.values())
    of_some_builds = {"bench budget", "bench client budget", "sim program", "sanitized *"}
    unknown = [pattern for pattern in patterns - of_some_builds if not matching(TESTS, pattern)]
    prefixes = {*selection.TESTS_BY_PREFIX, *selection.EVERY_STAGE}.union(*selection.STAGE_INPUTS.values(),
                                                                          *selection.TEST_INPUTS.values())
    unknown += [prefix for prefix in prefixes if not any(ROOT.glob(prefix.rstrip("*") + "*"))]
    assert not unknown, unknown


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


def stages_follow_their_inputs(_folder: str) -> None:
    every = [*ALWAYS, *selection.STAGE_INPUTS]
    assert selection.affected_stages(["docs/start/guide.md", "tests/sim/README.md"]) == ALWAYS
    assert selection.affected_stages(["apps/kv/commands/keys.c"]) == [*ALWAYS, "sanitized", "fuzz"]
    assert selection.affected_stages(["node/node.c"]) == selection.affected_stages(["tools/test.sh"]) == every
    assert {"deploy", "explorer", "pci-guest"} <= set(selection.left_out(["node/node.c"], TESTS))
    assert "deploy" not in selection.left_out(["docs/operate/deployment.md"], TESTS)
    assert not selection.left_out(["meson.build"], TESTS)
    after_node = set(selection.left_out(["node/node.c"], TESTS))
    assert not {"system txn, slow", "apps sql_faults"} & after_node
    assert "storage_again" not in selection.left_out(["storage/format.c"], TESTS)
    after_sql = set(selection.left_out(["apps/sql/server/main.c", "tests/apps/sql/compare.py"], TESTS))
    assert {"system txn, slow", "apps kv_history", "sim small ring"} <= after_sql
    assert not {"apps sql_faults", "compat upgrade", "lint, every file analyzed"} & after_sql
    assert not {"apps sql_faults", "apps kv_history"} & set(selection.left_out(["tests/apps/gateways.py"], TESTS))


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
    sys.exit(tap.run_tests([the_tables_name_what_exists, a_change_selects_its_tests, an_unknown_file_selects_every_test,
                            stages_follow_their_inputs, git_reports_every_kind_of_change, wrong_options_are_refused]))
