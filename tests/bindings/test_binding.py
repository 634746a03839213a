#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the scenarios for one binding (TAP). Usage: test_binding.py LANGUAGE short|slow|crossed [WORD...]

With words, only the scenarios whose names contain one of them."""
import contextlib
import os
import signal
import sys

import scenarios
from binding import CALM, ROOT, built, check, dev, interface, running_cluster, tap, toolchain
from crossings import CROSSINGS
from links import enter_namespace


def main():
    if len(sys.argv) < 3 or sys.argv[2] not in ("short", "slow", "crossed"):
        sys.exit(__doc__)
    language, is_short, words = sys.argv[1], sys.argv[2] == "short", sys.argv[3:]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # out of time: the cluster is closed all the same
    if toolchain(language) is None:
        print(f"1..1\nok 1 - the binding # SKIP needs a toolchain: run tools/toolchain.sh {language}")
        return 0
    if sys.argv[2] == "crossed" and os.geteuid() != 0:
        print("1..1\nok 1 - the crossings # SKIP needs root")
        return 0
    built(language)
    if sys.argv[2] == "crossed":
        enter_namespace()
    spares = []
    with running_cluster(**CALM) if is_short else contextlib.nullcontext() as shared:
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

        def its_linters_pass(_):
            dev(language, "lint")

        def its_released_interface_is_kept(_):
            released = {line for path in ROOT.glob(f"tests/compat/*/bindings/{language}.txt")
                        for line in path.read_text(encoding="utf-8").splitlines()}
            gone = released - set(interface(language).splitlines())
            check(released and not gone, "gone or changed:\n" + "\n".join(sorted(gone)))
        tests = {"short": [*scenarios.SHORT, its_released_interface_is_kept, its_linters_pass], "crossed": CROSSINGS,
                 "slow": scenarios.SLOW + scenarios.OWN.get(language, [])}[sys.argv[2]]
        chosen = [test for test in tests if not words or any(word in test.__name__ for word in words)]
        return tap.run_tests(list(map(staged, chosen)), contextlib.nullcontext)


if __name__ == "__main__":
    sys.exit(main())
