#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat/leat.hpp, through cpp_checks.cpp. tests/package builds the example with CMake."""
import functools
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/apps/service"))
from rig import BUILD, PATIENCE, Service, library_environment, main, nodes, run  # noqa: E402
from cluster import check, must_run, slow  # noqa: E402


@functools.cache
def program(source, *macros):
    path = Path(BUILD, "tests/bindings", "-".join([Path(source).stem, *macros]))
    compiler = ["ccache"] * bool(shutil.which("ccache")) + ["c++"]
    path.parent.mkdir(exist_ok=True)
    must_run(*compiler, "-std=c++17", "-Wall", "-Wextra", "-Wshadow", "-Wconversion", "-pedantic", "-Werror",
             f"-I{ROOT}/include", f"-I{ROOT}/service/include", *(f"-D{macro}" for macro in macros),
             "-c", str(Path(__file__).parent / source), "-o", f"{path}.o", timeout=300 * PATIENCE)
    must_run("c++", f"{path}.o", "-o", str(path), f"-L{BUILD}/client", f"-L{BUILD}/service", "-lleat-service", "-lleat",
             "-pthread", timeout=300 * PATIENCE)
    return str(path)


def environment(socket):
    """malloc overwrites what is freed, so that a dangling view has wrong bytes."""
    return {**os.environ, **library_environment(), "LEAT_SOCKET": socket, "MALLOC_PERTURB_": "63",
            "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0"}


def passes(socket, *words):
    return must_run(program("cpp_checks.cpp"), *words, env=environment(socket), timeout=120 * PATIENCE)


def the_harness_finds_flaws(_):
    lines = passes("/nonexistent", "harness").stderr.splitlines()
    check(len(lines) == 10 and lines[0] == "leat: a query of uid 0 failed: as asked" and
          lines[2] == "leat: the command at offset 0 is malformed: no number" and "no more" in lines[9], lines)


def it_appends_reads_serves_and_calls(cluster):
    service = Service(cluster)
    run(service.node, "log", "create", "plain")
    passes(service.node.socket, "logs", "plain")
    place = Path(cluster.dir, "place")
    run(service.node, "tail", "plain", "--bookmark", place, "--count", 2)
    place.write_bytes(b"\xef\xbb\xbf" + place.read_bytes().replace(b"\n", b" \r\n", 1))  # as an editor saves it
    place.write_bytes(subprocess.check_output([program("cpp_checks.cpp"), "bookmarks", "plain"], timeout=120 * PATIENCE,
                                              input=place.read_bytes(), env=environment(service.node.socket)))
    printed = run(service.node, "tail", "plain", "--bookmark", place, "--count", 1).stdout
    check(printed == b"1", f"the next record is {printed!r}")
    passes(service.node.socket, "calls", service.name)


def snapshots_do_not_follow_the_locale(cluster):
    service = Service(cluster)
    new, old = program("cpp_numbers.cpp"), program("cpp_numbers.cpp", "UNMARKED")

    def numbers(path, locale, layout, action):
        return must_run(path, service.name, locale, layout, action, env=environment(service.node.socket),
                        timeout=120 * PATIENCE).stdout.strip()

    def restores(writer, layout, *readers):
        """Each reader is a program, a locale, and what it must make of the writer's snapshot."""
        process = subprocess.Popen([writer[0], service.name, writer[1], layout, "write"], stdout=subprocess.PIPE,
                                   env=environment(service.node.socket))
        cluster.helpers.append(process)
        check(process.stdout.readline() == b"ready\n", "the writer has ended")
        service.do("snapshot")
        process.terminate()
        process.communicate()
        for path, locale, expected in readers:
            got = numbers(path, locale, layout, "read")
            check(got == expected, f"{layout} of {writer} are {got} for {path} in {locale}")

    anywhere = [(new, locale, "right") for locale in ("C", "en", "de")]
    restores((new, "C"), "commas", *anywhere, (old, "C", "right"))
    restores((new, "en"), "commas", *anywhere)
    restores((new, "de"), "formats", *anywhere, (old, "de", "right"))
    restores((new, "de"), "own", (new, "de", "right"))
    restores((old, "en"), "integer", (new, "en", "right"), (new, "C", "refused"), (new, "de", "refused"))
    restores((old, "de"), "formats", (new, "de", "right"), (new, "C", "refused"))
    restores((old, "de"), "fraction", (new, "de", "right"), (new, "en", "refused"))
    restores((old, "C"), "fraction", (new, "C", "right"), (new, "de", "refused"))


def the_example_survives_bad_commands(cluster):
    service = Service(cluster, name="seats")
    service.do("create", "--segment", "4MiB")
    seats, variables = program("../../examples/cpp/seats.cpp"), environment(service.node.socket)
    cluster.helpers.append(subprocess.Popen([seats, "serve"], env=variables))
    largest = (1 << 20) - 256
    for command in (b"", b"14C", b"\xff\xfe", b"1 " + b"n" * largest, b"s" * largest + b" n"):
        done = subprocess.run([f"{BUILD}/tools/leat", "service", "call", "seats", "--raw", "--timeout", "60s"],
                              input=command, env=variables, capture_output=True, check=False)
        check(b"expected a seat" in done.stderr, f"{command[:9]!r}: {done.stderr!r}")
    check(must_run(seats, "book", "1", "ann", env=variables).stdout == "1 is yours\n", "the booking")


if __name__ == "__main__":
    main((the_harness_finds_flaws, nodes(1)), (it_appends_reads_serves_and_calls, nodes(1)),
         (slow(snapshots_do_not_follow_the_locale), nodes(1)), (slow(the_example_survives_bad_commands), nodes(1)))
