# SPDX-License-Identifier: Apache-2.0
"""Adds up the tests' results (tools/test_run.py) and the gates' records (tools/gates.py), compares the skips with a
checked-in list, and what was run with a checked-in list of how much must have been.

A test without TAP output counts as one. A test that printed no result, printed fewer than its plan,
ended by a signal or a timeout, or exited with an error counts as failed even if every line it did print
is good. Each group or gate in `must` must have run at least as much as the list of counts says.
Whoever is not root lacks what says "needs root". "needs a toolchain" and "needs io_uring" are excused unless $CI is set.
Nothing else is excused.
"""
import os
import re

RESULT = re.compile(r"^(not )?ok\b\s*\d*\s*-?\s*(.*?)\s*(?:#\s*(skip|todo)\b\s*(.*))?$", re.I)
PLAN = re.compile(r"^1\.\.(\d+)")
SLOWEST_SHOWN = 10
NEEDS_ROOT = "needs root"
NEEDS_OUTSIDE_CI = "needs a toolchain", "needs io_uring"


def read_tap(text):
    """Returns (passed, failed names, skipped (name, reason), planned)."""
    passed, failed, skipped, planned = 0, [], [], 0
    for line in text.splitlines():
        plan = PLAN.match(line)
        if plan:
            planned += int(plan.group(1))
            continue
        result = RESULT.match(line)
        if not result:
            continue
        negated, name, directive, reason = result.groups()
        if directive and directive.lower() == "skip":
            skipped.append((name, reason) if name else (reason, ""))  # cmocka: "not ok 6 # SKIP name"
        elif negated:
            failed.append(name)
        else:
            passed += 1
    return passed, failed, skipped, planned


def print_words(where, lines):
    """What a failed test said of it, once more: the end of a long output is what is kept of it elsewhere."""
    for line in [line for line in lines if line.strip()][-40:]:
        print(f"{where}: {line[:800]}")


class Sum:
    def __init__(self):
        self.passed, self.failed, self.words = 0, [], []
        self.skips = []  # (build or gate, name, reason)
        self.results = []
        self.counts = {}  # "NAME.WHAT": how much of it was run

    def count(self, name, number):
        self.counts[name] = self.counts.get(name, 0) + number

    def take_test(self, build, test):
        where = f"{build}: {test['name']}"
        good, bad, skip, planned = read_tap(test.get("stdout") or "")
        passed, failed = 0, []
        if planned:
            passed = good
            failed += [f"{where}: {name}" for name in bad]
            self.skips += [(build, f"{test['name']}: {name}", reason) for name, reason in skip]
            if not bad and (good + len(skip) != planned or test["result"] in
                            ("FAIL", "ERROR", "TIMEOUT", "INTERRUPT")):
                failed.append(f"{where}: {test['result']}, {good + len(skip)} of {planned} subtests")
        elif test.get("is_tap") and test["result"] == "OK":
            self.skips.append((build, test["name"], "it planned no subtest"))
        elif test["result"] == "OK":
            passed = 1
        elif test["result"] == "SKIP":
            self.skips.append((build, test["name"], (test.get("stdout") or "").strip()))
        else:
            failed.append(f"{where}: {test['result']}")
        if failed:  # cmocka names the assertion on stdout
            self.words += [(where, (test.get(stream) or "").splitlines()) for stream in ("stdout", "stderr")]
        self.passed += passed
        self.failed += failed
        self.count(f"{build}.subtests", passed + len(bad))

    def take_gate(self, record):
        name = record["gate"]
        self.passed += record["passed"]
        for failure in record["failed"]:
            where = f"{name}: {failure['name']}"
            self.failed.append(where)
            self.words.append((where, [*failure["words"], f"again: {failure['again']}"]))
        self.skips += [(name, what, reason) for what, reason in record["skipped"]]
        for what, number in record["counts"].items():
            self.count(f"{name}.{what}", number)

    def take(self, result):
        """Returns a word for it."""
        failed, skipped = len(self.failed), len(self.skips)
        self.results.append(result)
        if "gate" in result:
            self.take_gate(result)
        else:
            self.take_test(result["group"], result)
        return "FAILED" if len(self.failed) > failed else "skipped" if len(self.skips) > skipped else "ok"


def read_counts(path):
    """Lines "NAME.WHAT NUMBER"; '#' begins a comment."""
    with open(path, encoding="utf-8") as file:
        rows = [line.split("#")[0].split() for line in file]
    return {row[0]: int(row[1]) for row in rows if row}


def read_skips(path):
    """Lines "NAME" or "NAME # needs root"; '#' begins a comment. Returns {name: whether only others than root skip it}."""
    with open(path, encoding="utf-8") as file:
        rows = [line.partition("#") for line in file]
    return {name.strip(): note.strip() == NEEDS_ROOT for name, _, note in rows if name.strip()}


def compare_skips(total, expected, is_root):
    """Returns how many tests of each build or gate were left out because they need root."""
    lacking = {}
    for where, name, reason in total.skips:
        if not is_root and (reason.startswith(NEEDS_ROOT) or expected.get(name)):
            lacking[where] = lacking.get(where, 0) + 1
        elif reason.startswith(NEEDS_OUTSIDE_CI) and not os.environ.get("CI"):
            continue
        elif expected.get(name, True):
            total.failed.append(f"skipped without being expected: {name}")
    return lacking


def compare_counts(total, expected, must, lacking):
    """Every number of what must have run, and whether it suffices."""
    for name in dict.fromkeys(must):
        due = {what: least for what, least in expected.items() if what.split(".")[0] == name}
        if not due:
            total.failed.append(f"{name}: nothing says how much of it must run")
        for what, least in due.items():
            ran, less = total.counts.get(what, 0), lacking.get(name, 0)
            if less and not what.endswith(".subtests"):
                print(f"not run: {what}: needs root")
                continue
            print(f"ran: {what} {ran}, at least {least} due" + (f", {less} of them need root" if less else ""))
            if ran + less < least:
                total.failed.append(f"{what}: {ran} ran, at least {least - less} are due")


def print_times(results):
    for group in dict.fromkeys(result["group"] for result in results):
        print(f"CPU: {sum(result['cpu'] for result in results if result['group'] == group):.0f} s, {group}")
    for result in sorted(results, key=lambda result: -result["cpu"])[:SLOWEST_SHOWN]:
        print("slowest: {cpu:.0f} s of CPU in {duration:.0f} s, {group}: {name}".format(**result))


def report(total, skips_path, counts_path, must, note=""):
    """Returns the exit status."""
    print_times(total.results)
    for where, lines in total.words:
        print_words(where, lines)
    expected = read_skips(skips_path)
    for _, name, reason in total.skips:
        print(f"skipped: {name}: {reason or (NEEDS_ROOT if expected.get(name) else '')}")
    lacking = compare_skips(total, expected, os.geteuid() == 0)
    compare_counts(total, read_counts(counts_path), must, lacking)
    if note:
        print(note)
    for name in total.failed:
        print(f"failed: {name}")
    print(f"{total.passed} passed, {len(total.failed)} failed, {len(total.skips)} skipped")
    return 1 if total.failed or total.passed == 0 else 0
