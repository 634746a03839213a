#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat/leat.hpp, through cpp_checks.cpp. tests/package builds the example with CMake."""
import functools
import os
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/apps/service"))
from rig import BUILD, PATIENCE, Service, library_environment, main, nodes, run  # noqa: E402
from cluster import must_run  # noqa: E402


@functools.cache
def program():
    path, compiler = Path(BUILD, "tests/bindings/cpp_checks"), ["ccache"] * bool(shutil.which("ccache")) + ["c++"]
    path.parent.mkdir(exist_ok=True)
    must_run(*compiler, "-std=c++17", "-Wall", "-Wextra", "-Wshadow", "-Wconversion", "-pedantic", "-Werror",
             f"-I{ROOT}/include", f"-I{ROOT}/service/include", "-c", str(Path(__file__).with_name("cpp_checks.cpp")),
             "-o", f"{path}.o", timeout=300 * PATIENCE)
    must_run("c++", f"{path}.o", "-o", str(path), f"-L{BUILD}/client", f"-L{BUILD}/service", "-lleat-service", "-lleat",
             "-pthread", timeout=300 * PATIENCE)
    return str(path)


def passes(socket, *words):
    must_run(program(), *words, env={**os.environ, **library_environment(), "LEAT_SOCKET": socket},
             timeout=120 * PATIENCE)


def the_harness_finds_flaws(_):
    passes("/nonexistent", "harness")


def it_appends_reads_serves_and_calls(cluster):
    service = Service(cluster)
    run(service.node, "log", "create", "plain")
    passes(service.node.socket, "logs", "plain")
    passes(service.node.socket, "calls", service.name)


if __name__ == "__main__":
    main((the_harness_finds_flaws, nodes(1)), (it_appends_reads_serves_and_calls, nodes(1)))
