#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The last release's programs build and run unchanged on today's nodes and libraries (TAP).

Usage: test_released.py LANGUAGE kept|upgraded [WORD...]

The programs use their release's binding or headers, or are compiled against today's. They are its examples, the first
program of the language's page, and the drivers of its scenarios. C's also include C++, the guide and the tutorial."""
import contextlib
import functools
import importlib
import re
import subprocess
import sys
from pathlib import Path

import binding
from binding import BUILD, ROOT, SMALL, cached, check, lack, library_environment, run, running_cluster, same, tap

sys.path.insert(0, str(ROOT / "tests/apps/service"))
import rig  # noqa: E402

RELEASE = "19685c2d"
PROGRAMS = {"go": ["examples", "internal"], "python": ["examples", "tests"], "rust": ["examples", "tests/driver"],
            "java": ["examples", "src/test/java/Tally.java", "src/test/java/leat/driver"]}
# Where a binding's build finds the program of its page.
HELLO = {"go": "internal/hello/main.go", "java": "examples/Hello.java", "python": "hello.py",
         "rust": "examples/hello.rs"}
# For sed, with the reason.
CORRECTED = {"scenarios.py": 's/"read", 99)/"read", 10)/',  # an offset beyond the end is an error
             "test_services.py": '/"--format", 1/,/both("stop")/c\\    both("close")'}  # format 1 cannot be created
HEADERS = "include", "service/include"


def lack_of_release():
    found = subprocess.run(["git", "cat-file", "-e", RELEASE], cwd=ROOT, capture_output=True, check=False)
    return found.returncode != 0 and f"needs commit {RELEASE} in the git history"


def unpack(folder, *paths):
    run("bash", "-o", "pipefail", "-c", 'git archive "${@:1}" | tar -x -C "$0"', folder, RELEASE, *paths, cwd=ROOT)


@functools.cache
def released():
    paths = [*HEADERS, "docs", "examples", "tests/apps/service", "tests/bindings"]

    def make(folder):
        unpack(folder, *paths)
        for name, script in CORRECTED.items():
            run("sed", "-i", script, folder / "tests/bindings" / name)
    return cached(f"files-{RELEASE}", [*paths, *CORRECTED.values()], make)


def first_program(language):
    return re.search(f"```{language}\n(.*?)```", (released() / f"docs/develop/{language}.md").read_text(), re.S)[1]


def source_of(language, is_upgraded):
    """A partial checkout with the release's programs."""
    library = [f"bindings/{language}", "bindings/common.sh", *HEADERS, "client/libleat.map"]

    def make(folder):
        if not is_upgraded:
            return unpack(folder, *library)
        run("cp", "-r", "--parents", *library, folder, cwd=ROOT)
        unpack(folder, *(f"bindings/{language}/{path}" for path in PROGRAMS[language]))
        (hello := folder / library[0] / HELLO[language]).parent.mkdir(exist_ok=True)
        hello.write_text(first_program(language))
    return cached(f"programs-{RELEASE}", [language, Path(__file__), *(ROOT / path for path in library if is_upgraded)],
                  make)


def released_programs(language, is_upgraded):
    """Their folder."""
    if language == "c":
        return c_programs(is_upgraded)
    today, binding.SOURCE = binding.SOURCE, source_of(language, is_upgraded)
    library_environment.cache_clear()
    folder = binding.built.__wrapped__(language)
    binding.SOURCE = today  # the scenarios look into the logs with today's Python binding
    library_environment.cache_clear()
    return folder


def c_programs(is_upgraded):
    old = released()
    headers = [(ROOT if is_upgraded else old) / folder for folder in HEADERS]

    def make(out):
        flags = ["-Wall", "-Wextra", "-Werror", *(f"-I{folder}" for folder in headers),
                 *run("pkg-config", "--libs", "leat-service").split()]
        run("cc", "-D_GNU_SOURCE", *old.glob("tests/apps/service/tally*.c"), "-o", out / "tally", *flags)
        for source in old.glob("examples/*.c"):
            run("cc", source, "-o", out / source.stem, *flags)
        (out / "hello.cpp").write_text(first_program("cpp"))
        run("c++", out / "hello.cpp", "-o", out / "hello++", *flags)
        run("c++", "-std=c++23", old / "examples/cpp/seats.cpp", "-o", out / "seats", *flags)
    return cached(f"c-{RELEASE}", [*headers, Path(__file__)], make)


def the_examples_in_c_and_cpp_run(cluster, programs):
    node = cluster.nodes[0]
    variables = {**library_environment(), "LEAT_SOCKET": node.socket}
    shell = functools.partial(run, "sh", "-ec", **variables | {
        "PATH": f"{programs}:{Path(BUILD).resolve()}/tools:{variables['PATH']}"})
    same(shell("hello++; hello"), "0 hello\nappended at offset 1\nread back: hello\n", "the greetings")
    same(shell("leat log create counter >/dev/null; counter counter 5 7"), "12\n", "the total")
    shell("leat log create ann; echo 100 | leat append --log ann; leat log create bob; bank ann bob 30")
    same(shell("leat tail bob -n 1").strip(), "30", "the balance")
    shell("for t in words loud; do leat topic create $t --partitions 2; done; echo word | leat append --topic words")
    rig.Service(cluster, name="seats").do("create", "--segment", "4MiB")
    for words in ("exactly_once", "words", "loud", "shouter"), ("seats", "serve"):
        cluster.helpers.append(subprocess.Popen([programs / words[0], *words[1:]], env=variables))
    binding.wait_for(lambda: "WORD" in shell("leat tail --topic loud"), "the copy")
    same(shell("seats book 14C ann"), "14C is yours\n", "the booking")


def the_guide_and_the_tutorial_run(_cluster, _programs):
    run(sys.executable, ROOT / "tests/guide/test_guide.py", "start/guide", "start/order-book", "reference/c-examples",
        LEAT_SOURCE=str(ROOT), LEAT_PAGES=str(released()))


def the_program_of_its_page_runs(language, cluster, programs):
    words = {"java": [programs / "java", "Hello"], "python": [sys.executable, "-c", first_program(language)]}
    said = run(*words.get(language, [programs / "hello"]), LEAT_SOCKET=cluster.nodes[0].socket, PYTHONPATH=programs)
    check("hello" in said, f"it printed: {said}")


def an_operator_closes_its_session(cluster, program):
    service = rig.Service(cluster, language=program)
    both = service.caller(within=service.serve())
    service.do("close", both.session)
    same(both.hears(), "ended", "the news")
    same(service.events("operator", 1), [str(both.session)], "the closed sessions")


def released_module(name):
    """It runs on today's binding.py and rig.py."""
    binding.RUNTIMES = ()  # the release's scenarios import it
    sys.path.insert(0, str(released() / "tests/bindings"))
    return importlib.import_module(name)


def scenarios_of_logs(language, programs, clusters):
    """They share a cluster of their own, which ends with `clusters`."""
    scenarios = released_module("scenarios")
    scenarios.built = lambda _: programs
    of_source = scenarios.its_linters_pass, scenarios.its_released_interface_is_kept, scenarios.its_own_tests_pass
    spares, cluster = [], functools.cache(lambda: clusters.enter_context(running_cluster(**SMALL)))

    def play(test, _):
        test(stage := scenarios.Stage(language, cluster(), spares))
        stage.pass_on()
    return [(test, functools.partial(play, test)) for test in scenarios.SHORT if test not in of_source]


def main():
    if len(sys.argv) < 3 or sys.argv[2] not in ("kept", "upgraded"):
        sys.exit(__doc__)
    language, is_upgraded = sys.argv[1], sys.argv[2] == "upgraded"
    if lacking := (language != "c" and lack(language)) or lack_of_release():
        return tap.run_tests([main], lacking=lacking)
    programs, services = released_programs(language, is_upgraded), released_module("test_services")
    own = [the_examples_in_c_and_cpp_run, *[the_guide_and_the_tutorial_run] * is_upgraded] if language == "c" else []
    tests = [(test, lambda cluster, test=test: test(cluster, programs)) for test in own]
    if language != "c" and is_upgraded:
        tests += [(test := the_program_of_its_page_runs, functools.partial(test, language, programs=programs))]
    tests += [(test, lambda cluster, test=test: test(cluster, programs / "tally")) for test in (
        *services.SHORT, services.a_caller_hears_of_its_connection_and_its_end, an_operator_closes_its_session)]
    clusters = contextlib.ExitStack()
    tests += scenarios_of_logs(language, programs, clusters) if language != "c" else []
    tests = [row for row in tests if any(word in row[0].__name__ for word in sys.argv[3:] or [""])]
    with running_cluster(**rig.nodes()) as cluster, clusters:
        return tap.run_tests([(test.__name__.replace("_", " "), play) for test, play in tests],
                             lambda: contextlib.nullcontext(cluster))


if __name__ == "__main__":
    sys.exit(main())
