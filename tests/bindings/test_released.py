#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A release's programs pass that release's scenarios on today's nodes and libleat (TAP).

Usage: test_released.py LANGUAGE kept|upgraded

The programs use their release's binding, or are compiled against today's."""
import contextlib
import importlib
import os
import subprocess
import sys

import binding
from binding import CALM, ROOT, cached, lack, run, running_cluster, tap

RELEASE = "2d2b54e3"
CORRECTED = 's/"read", 99)/"read", 10)/'  # an offset beyond the end is an error
PROGRAMS = {"go": ["examples", "internal/driver"], "java": ["examples", "src/test/java/leat/driver"],
            "python": ["examples", "tests/driver.py"], "rust": ["examples", "tests/driver"]}


def unpack(release, folder, *paths):
    run("bash", "-o", "pipefail", "-c", 'git archive "${@:1}" | tar -x -C "$0"', folder, release, *paths, cwd=ROOT)


def service_headers(release):
    """Up to 0.4, libleat-service was a part of apps/."""
    return run("git", "ls-tree", "--name-only", release, "service/include", "apps/service/include", cwd=ROOT).strip()


def source_of(release, language, programs, is_upgraded):
    """A partial checkout with the release's programs and scenarios."""
    headers = "service/include" if is_upgraded else service_headers(release)
    library = [f"bindings/{language}", "bindings/common.sh", "include", headers, "client/libleat.map"]

    def make(folder):
        if is_upgraded:
            run("cp", "-r", "--parents", *library, folder, cwd=ROOT)
            unpack(release, folder, *(f"bindings/{language}/{path}" for path in programs))
        else:
            unpack(release, folder, *library)
            # This line copies Rust's own tests, which are not run here, from a folder that Cargo no longer has.
            run("sed", "-i", r"\|debug/deps|d", folder / "bindings" / language / "dev.sh")
        unpack(release, folder, "tests/bindings")
        run("sed", "-i", CORRECTED, folder / "tests/bindings/scenarios.py")
    inputs = [language, CORRECTED, *programs, *(ROOT / path for path in library if is_upgraded)]
    return cached(f"programs-{release}", inputs, make)


def lack_of(release):
    found = subprocess.run(["git", "cat-file", "-e", release], cwd=ROOT, capture_output=True, check=False)
    return found.returncode != 0 and f"needs commit {release} in the git history"


def main():
    if len(sys.argv) != 3 or sys.argv[2] not in ("kept", "upgraded"):
        sys.exit(__doc__)
    language, is_upgraded = sys.argv[1], sys.argv[2] == "upgraded"
    if lacking := lack(language) or lack_of(RELEASE):
        return tap.run_tests([main], lacking=lacking)
    os.environ["LEAT_PROGRAMS_JAVA"] = "22"  # what the release needed
    binding.SOURCE = source_of(RELEASE, language, PROGRAMS[language], is_upgraded)
    sys.path.insert(0, str(binding.SOURCE / "tests/bindings"))
    scenarios = importlib.import_module("scenarios")
    tests = [test for test in scenarios.SHORT if test is not scenarios.its_own_tests_pass]  # those use private names
    tests += [scenarios.audited_load_survives_a_restart_of_its_own_node]
    binding.built(language)

    @contextlib.contextmanager
    def staged(test):
        with contextlib.nullcontext(shared) if test in scenarios.SHORT else running_cluster() as cluster:
            yield (stage := scenarios.Stage(language, cluster, []))
            stage.finish()
    with running_cluster(**CALM) as shared:
        return tap.run_tests([(test.__name__.replace("_", " "), test, test) for test in tests], staged)


if __name__ == "__main__":
    sys.exit(main())
