#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the scenarios for one binding (TAP). Usage: test_binding.py LANGUAGE short|slow|crossed [WORD...]

With words, only the scenarios whose names contain one of them."""
import contextlib
import os
import sys

import scenarios
from binding import SMALL, built, lack, running_cluster, tap
from crossings import CROSSINGS
from links import enter_namespace


def main():
    if len(sys.argv) < 3 or sys.argv[2] not in ("short", "slow", "crossed"):
        sys.exit(__doc__)
    language, part, *words = sys.argv[1:]
    tests = {"short": scenarios.SHORT, "crossed": CROSSINGS,
             "slow": scenarios.SLOW + scenarios.OWN.get(language, [])}
    chosen = [test for test in tests[part] if not words or any(word in test.__name__ for word in words)]
    if lacking := lack(language) or (part == "crossed" and os.geteuid() != 0 and "needs root"):
        return tap.run_tests(chosen, lacking=lacking)
    built(language)
    if part == "crossed":
        enter_namespace()
    spares = []

    @contextlib.contextmanager
    def staged(test):
        with contextlib.nullcontext(shared) if shared else running_cluster(**scenarios.SETTINGS.get(test, {})) as nodes:
            yield (stage := scenarios.Stage(language, nodes, spares))
            (stage.pass_on if shared and test is not chosen[-1] else stage.finish)()
    with running_cluster(**SMALL) if part == "short" else contextlib.nullcontext() as shared:
        return tap.run_tests([(test.__name__.replace("_", " "), test, test) for test in chosen], staged)


if __name__ == "__main__":
    sys.exit(main())
