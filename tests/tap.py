# SPDX-License-Identifier: Apache-2.0
"""Runs functions as tests and says what came of them as TAP, which meson reads."""
import os
import signal
import sys
import tempfile
import time
import traceback

SLOW = set()


class Skip(Exception):
    """Raised by a test that lacks something; says what."""


def fresh_seed():
    """For a test that explores. tools/test_run.py gives a fresh one only to the soak, and repeats one that has failed."""
    seed = int(os.environ.get("LEAT_FRESH_SEED") or int.from_bytes(os.urandom(4), "little"))
    print(f"# LEAT_FRESH_SEED={seed}", file=sys.stderr, flush=True)
    return seed


def named(test):
    return test if isinstance(test, tuple) else (test.__name__.replace("_", " "), test)


def slow(test, is_slow=True):
    """Keeps a test out of the short run, because it takes long, depends on timing or draws a fresh seed.
    Takes the test or its name, and returns it."""
    if is_slow:
        SLOW.add(test if isinstance(test, str) else named(test)[0])
    return test


def of_stage(tests):
    """By LEAT_TEST_STAGE: the tests that slow() has marked ("slow"), the others ("short"), or all (not set)."""
    stage = os.environ.get("LEAT_TEST_STAGE")
    return [test for test in tests if not stage or (named(test)[0] in SLOW) == (stage == "slow")]


def run_tests(tests, given=tempfile.TemporaryDirectory, lacking=None):
    """tests: functions, named by their names, or tuples of a name, a function and any arguments of given(). Each is called
    with what a given() of its own is entered for: an empty folder, if nothing else is said. One that raises anything has
    failed. `lacking` skips all, and says why. Returns the exit status."""
    failed = False
    print(f"1..{len(tests)}", flush=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # out of time: what was entered is left all the same
    for number, test in enumerate(tests, 1):
        name, function, *arguments = named(test)
        began, used = time.monotonic(), sum(os.times()[:4])
        try:
            if lacking:
                raise Skip(lacking)
            with given(*arguments) as argument:
                function(argument)
            print(f"ok {number} - {name}", flush=True)
        except Skip as skip:
            print(f"ok {number} - {name} # SKIP {skip}", flush=True)
        except Exception:  # the others say what they have to say
            failed = True
            for line in traceback.format_exc(-4).splitlines():
                print(f"# {name}: {line}", file=sys.stderr, flush=True)
            print(f"not ok {number} - {name}", flush=True)
        print(f"# {time.monotonic() - began:.1f} s, {sum(os.times()[:4]) - used:.1f} s of the processor", flush=True)
    return 1 if failed else 0


def report(faults):
    """The same for checks that have run: what is wrong, by the check's name."""
    def judge(fault):
        assert not fault, fault
    return run_tests([(name, lambda _, fault=fault: judge(fault)) for name, fault in faults.items()])
