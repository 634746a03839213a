#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A release's service programs pass that release's scenarios on today's nodes and libraries (TAP).

Usage: test_released_services.py LANGUAGE COMMIT kept|upgraded

The programs use their release's binding or headers, or are compiled against today's. java17 runs the release's jar,
and so today's libleat-jni."""
import contextlib
import importlib.util
import sys

import binding
from binding import ROOT, RUNTIMES, cached, lack, run, running_cluster, same, tap
from test_released import lack_of, service_headers, source_of, unpack

sys.path.insert(0, str(ROOT / "tests/apps/service"))
from rig import Service, nodes  # noqa: E402

PROGRAMS = {"go": ["examples", "internal"], "python": ["examples", "tests"], "rust": ["examples", "tests/driver"],
            "java": ["examples", "src/test/java/Tally.java", "src/test/java/leat/driver"]}


def released_files(release):
    return cached(f"services-{release}", [], lambda folder: unpack(
        release, folder, "include", service_headers(release), "tests/apps/service", "tests/bindings"))


def c_program(release, is_upgraded):
    old = released_files(release)
    headers = [ROOT / "include", ROOT / "service/include"] if is_upgraded else [old / "include",
                                                                                old / service_headers(release)]
    return cached(f"tally-{release}", headers, lambda out: run(
        "cc", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror", *(f"-I{folder}" for folder in headers),
        *old.glob("tests/apps/service/tally*.c"), "-o", out / "tally",
        *run("pkg-config", "--libs", "leat-service").split())) / "tally"


def binding_program(release, language, is_upgraded):
    name = "java" if language in RUNTIMES else language
    today, binding.SOURCE = binding.SOURCE, source_of(release, name, PROGRAMS[name], is_upgraded)
    binding.library_environment.cache_clear()
    folder = binding.built(language)
    binding.SOURCE = today  # the scenarios look into the logs with today's Python binding
    binding.built.cache_clear()
    binding.library_environment.cache_clear()
    return folder / "tally"


def released_scenarios(release):
    scenarios = released_files(release) / "tests/bindings/test_services.py"
    spec = importlib.util.spec_from_file_location("released", scenarios)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return [*module.SHORT, module.a_caller_hears_of_its_connection_and_its_end]


def an_operator_closes_its_session(cluster, program):
    """A binding of 0.4.0 reports every close but the caller's as an expiry. Its C program tests for one code."""
    key = "operator" if sys.argv[2] != "03b9be44" else "closed" if sys.argv[1] == "c" else "expired"
    service = Service(cluster, language=program)
    both = service.caller(within=service.serve())
    service.do("close", both.session)
    same(both.hears(), "ended", "the news")
    same(service.events(key, 1), [str(both.session)], "the closed sessions")


def main():
    if len(sys.argv) != 4 or sys.argv[3] not in ("kept", "upgraded"):
        sys.exit(__doc__)
    language, release, is_upgraded = *sys.argv[1:3], sys.argv[3] == "upgraded"
    if lacking := (language != "c" and lack(language)) or lack_of(release):
        return tap.run_tests([main], lacking=lacking)
    program = c_program(release, is_upgraded) if language == "c" else binding_program(release, language, is_upgraded)
    tests = [(test.__name__.replace("_", " "), lambda cluster, test=test: test(cluster, program))
             for test in (*released_scenarios(release), an_operator_closes_its_session)]
    with running_cluster(**nodes()) as cluster:
        return tap.run_tests(tests, lambda: contextlib.nullcontext(cluster))


if __name__ == "__main__":
    sys.exit(main())
