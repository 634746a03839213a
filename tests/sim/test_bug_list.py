#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every planted bug matches the source exactly once, and the matching survives refactoring."""
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import tap  # noqa: E402
from bug_list import LISTS, Bug, BugError, Edit, Source, failures_in, read_bugs, words_of  # noqa: E402

LIMIT = "static int limit(int a)\n{\n    if (a > 1)\n        return 1;\n    return a;\n}\n"
OTHER = "int other(int a)\n{\n    return limit(a) + (a > 1);\n}\n"


def mutate(folder, files, *edits):
    for name, text in files.items():
        Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
        Path(folder, name).write_text(text, encoding="utf-8")
    changed = Source(Path(folder)).mutate(Bug("bug", "", tuple(Edit(*edit) for edit in edits)))
    return {str(path.relative_to(folder)): words_of(text) for path, text in changed.items()}


def refused(says, function, *arguments):
    try:
        function(*arguments)
    except BugError as error:
        assert says in str(error), str(error)
    else:
        raise AssertionError(f"accepted, expected: {says}")


def every_bug_matches_the_source_once(_folder):
    source, bugs, errors = Source(), read_bugs(), []
    for bug in bugs.values():
        try:
            source.mutate(bug)
            bug.require_check()
        except BugError as error:
            errors.append(f"{bug.name}: {error}")
    assert bugs and not errors, "\n".join(errors)


def the_readme_names_only_bugs_that_exist(_folder):
    tables = (LISTS / "README.md").read_text(encoding="utf-8").split("## Traps")[1]
    named = set(re.findall(r"[a-z0-9]+(?:-[a-z0-9]+){2,}", tables))
    assert named and named <= read_bugs().keys(), f"no such bugs: {sorted(named - read_bugs().keys())}"


def a_bug_follows_a_moved_and_reformatted_function(folder):
    moved = LIMIT.replace("a > 1", 'a /* } "a > 1" */\n  >1')
    files = {"a.c": "int limit(int a);\n" + OTHER, "new/place.h": OTHER + moved, "tests/fake.c": LIMIT}
    changed = mutate(folder, files, ("limit", "a > 1", "a > 2"))
    assert changed == {"new/place.h": words_of(OTHER + LIMIT.replace("a > 1", "a > 2"))}, changed


def several_substitutions_apply_together(folder):
    changed = mutate(folder, {"a.c": LIMIT}, ("limit", "a > 1", "a > 100"), ("limit", "return a;", "return 0;"))
    assert changed == {"a.c": words_of(LIMIT.replace("a > 1", "a > 100").replace("return a", "return 0"))}, changed
    refused("overlap", mutate, folder, {}, ("limit", "a > 1", "1"), ("limit", "(a >", "(a <"))


def a_missing_or_ambiguous_match_is_refused(folder):
    refused("no file defines gone()", mutate, folder, {"a.c": LIMIT}, ("gone", "a > 1", "1"))
    refused("0 times", mutate, folder, {}, ("limit", "a > 3", "1"))
    refused("2 times", mutate, folder, {}, ("limit", "return", ""))
    refused("equal to 'new'", mutate, folder, {}, ("limit", "a > 1", "a>1"))
    refused("2 times", mutate, folder, {"b.c": LIMIT}, ("limit", "a > 1", "1"))


def only_the_named_check_catches_a_bug(_folder):
    def catches(entry, output):
        return any(Bug("bug", "", (), caught_by=(entry,)).is_caught_by(*failure) for failure in failures_in(output))

    def script(case, function, exception):
        lines = ["Traceback (most recent call last):", '  File "a.py", line 1, in a', "    check(read(), 'it is lost')",
                 f'  File "b.py", line 2, in {function}', "    raise error", exception]
        return "".join(f"# {case}: {line}\n" for line in lines) + f"not ok 1 - {case}\n"
    seed = "FAILED seed 1 commit 0\n  {}\n".format
    assert catches("C1", seed("C1: lost")) and catches("ASSERT: a < b", seed("ASSERT: a.c:1: a < b"))
    assert catches("test_a", "not ok 2 - test_a\n")
    assert catches("ASSERT: a < b", "leat: assertion failed: a < b (a.c:1)")
    assert all(catches(f"kf1: a: {piece}", script("kf1: a", "check", "Failure: gone")) for piece in ("read()", "gone"))
    for entry, output in (("C1", seed("C10: lost")), ("C1", seed("STUCK: ended by signal 24")),
                          ("ASSERT: a < b", seed("ASSERT: a.c:2: c")), ("test_a", "1..2\nok 1 - test_b\n"),
                          ("test_a", "not ok 1 - test_b\nok 2 - test_a\n"),
                          ("a: it is lost", script("b", "check", "Failure: it is lost")),
                          ("a: it is lost", script("a", "read", "TimeoutError: no answer"))):
        assert not catches(entry, output), (entry, output)
    refused("must name the check", Bug("bug", "", ()).require_check)
    refused("a piece of the message", Bug("bug", "", (), script="a.py", caught_by=("a",)).require_check)


def the_floor_follows_the_list(_folder):
    counts = Path(__file__).resolve().parents[1].joinpath("expected-counts.txt").read_text(encoding="utf-8")
    floor = int(counts.split("\nplanted.bugs ")[1].split()[0])
    hunted = sum(bug.is_hunted and not bug.script for bug in read_bugs().values())
    assert floor <= hunted <= floor + 20, f"{hunted} bugs are hunted, and expected-counts.txt has the floor {floor}"


def a_bad_list_is_refused(folder):
    good = "[bug]\nabout = 'x'\nfunction = 'f'\nold = 'a'\nnew = 'b'\n"
    for text, says in ((good + "seed = 3", "unknown key 'seed'"), (good + "core = 'x'", "type bool"),
                       (good.replace("new", "# new"), "'new' is missing"), ("[bug", "a.toml")):
        Path(folder, "a.toml").write_text(text, encoding="utf-8")
        refused(says, read_bugs, Path(folder))
    for name in ("a.toml", "b.toml"):
        Path(folder, name).write_text(good, encoding="utf-8")
    refused("already has a bug named bug", read_bugs, Path(folder))


if __name__ == "__main__":
    sys.exit(tap.run_tests([every_bug_matches_the_source_once, the_readme_names_only_bugs_that_exist,
                            a_bug_follows_a_moved_and_reformatted_function, several_substitutions_apply_together,
                            a_missing_or_ambiguous_match_is_refused, a_bad_list_is_refused,
                            only_the_named_check_catches_a_bug, the_floor_follows_the_list]))
