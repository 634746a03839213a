#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the scenarios for one binding (TAP). Usage: test_binding.py LANGUAGE short|slow|crossed [WORD...]

With words, only the scenarios whose names contain one of them."""
import contextlib
import os
import sys

import scenarios
from binding import SMALL, built, running_cluster, tap, toolchain
from crossings import CROSSINGS
from links import enter_namespace


def main():
    if len(sys.argv) < 3 or sys.argv[2] not in ("short", "slow", "crossed"):
        sys.exit(__doc__)
    language, is_short, words = sys.argv[1], sys.argv[2] == "short", sys.argv[3:]
    if lack := toolchain(language)[1] or (sys.argv[2] == "crossed" and os.geteuid() != 0 and "needs root"):
        print(f"1..1\nok 1 - the {'crossings' if sys.argv[2] == 'crossed' else 'binding'} # SKIP {lack}")
        return 0
    built(language)
    if sys.argv[2] == "crossed":
        enter_namespace()
    spares = []
    with running_cluster(**SMALL) if is_short else contextlib.nullcontext() as shared:
        def staged(test):
            def run(_):
                settings = scenarios.SETTINGS.get(test, {})
                with contextlib.nullcontext(shared) if shared else running_cluster(**settings) as cluster:
                    stage = scenarios.Stage(language, cluster, spares)
                    test(stage)
                    if shared and test is not chosen[-1]:
                        stage.pass_on()
                    else:
                        stage.finish()
            return test.__name__.replace("_", " "), run
        tests = {"short": scenarios.SHORT, "crossed": CROSSINGS,
                 "slow": scenarios.SLOW + scenarios.OWN.get(language, [])}[sys.argv[2]]
        chosen = [test for test in tests if not words or any(word in test.__name__ for word in words)]
        return tap.run_tests(list(map(staged, chosen)), contextlib.nullcontext)


if __name__ == "__main__":
    sys.exit(main())
