#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/release.sh and the soak, in a small repository whose tests, packages and benchmarks are stand-ins (TAP).
Each stand-in notes that it ran. It fails if the file build/fail has its name, and waits if build/wait has."""
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests")]
import changes  # noqa: E402
import tap  # noqa: E402
import test_hiding  # noqa: E402

STAND_IN = """echo "$name" >>{root}/build/ran
! grep -qsxF "$name" {root}/build/wait || exec sleep 600
! grep -qsxF "$name" {root}/build/fail"""
BENCHMARKS = ("compare.sh", "compare/agree.py", "network.py", "sql_load.py", "bindings.py", "rack.py", "backup.py",
              "cut.py", "compare/standby.py")
SETS = set(re.findall(r"^measure (\S+)", (ROOT / "bench/publish.sh").read_text(encoding="utf-8"), re.M))
HEADLINE = {"latency", "paired", "paired-again", "agreement", "partitions", "echo", "sessions"}
PAGE = "docs/reference/performance.md"


class Repository:
    def __init__(self, folder: str) -> None:
        self.root = Path(folder)
        self.environment = {"PATH": f"{folder}/build/bin:/usr/bin:/bin", "XDG_CACHE_HOME": f"{folder}/build",
                            "LEAT_BUILD_ROOT": "build", "LEAT_COMPARE_BUILD": "build"}
        for path in (*ROOT.glob("tools/*.py"), ROOT / "tools/release.sh", ROOT / "bench/publish.sh"):
            (self.root / path.parent.name).mkdir(exist_ok=True)
            shutil.copy(path, self.root / path.parent.name)
        for path in (PAGE, "bench/README.md", "docs/start/order-book.md", "tests/expected-skips.txt", "build/ran",
                     "build/plain/leatd"):
            self.write(path, "")
        self.write(".gitignore", "/build*/\n__pycache__/\n")
        self.write("meson.build", "  version: '1.0',\n")
        self.write("tests/expected-counts.txt", "slow.subtests 2\nlong.subtests 1\n")
        self.script("tools/test.sh", '[ $1 = --build ] || exec tools/test_run.py build slow --mode=$1 --built=1e12')
        for path in ("tools/test_ramdisk.sh", "build/bench/logbench", "build/bench/cipher", "build/bench/latency",
                     *(f"bench/{name}" for name in BENCHMARKS)):
            self.script(path, "true")
        self.write("tests/system/objects.py", "")
        self.script("build/bin/ninja", "true")
        self.script("tools/deps.sh", 'echo "$*" >build/installed')
        self.script("tools/clean_debian.sh", self.stand_in("packages"))
        tests = [{"name": name, "cmd": ["sh", "-c", self.stand_in(name)], "suite": [suite], "workdir": folder,
                  "env": {}, "timeout": 60, "priority": 0, "is_parallel": False, "protocol": "exitcode", "depends": []}
                 for name, suite in (("docs", "slow"), ("system", "slow"), ("random", "long"))]
        program = {"installed": True, "type": "executable", "filename": [f"{folder}/build/plain/leatd"]}
        for name, rows in ("tests", tests), ("targets", [program]), ("buildoptions", []):
            self.write(f"build/plain/meson-info/intro-{name}.json", json.dumps(rows))
        changes.git("init", root=self.root)
        self.commit()

    def stand_in(self, name: str) -> str:
        return f"name={name}\n" + STAND_IN.format(root=self.root)

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")

    def script(self, path: str, text: str) -> None:
        self.write(path, f"#!/bin/sh\n{text}\n")
        (self.root / path).chmod(0o755)

    def commit(self) -> str:
        changes.git("add", ".", root=self.root)
        changes.git("-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "change", root=self.root)
        return changes.git("rev-parse", "--short=8", "HEAD", root=self.root).strip()

    def ran(self) -> list[str]:
        return (self.root / "build/ran").read_text(encoding="utf-8").split()

    def run(self, *command: str, stop_at: str = "") -> tuple[int, set[str], str]:
        """The exit status, the stand-ins and sets of figures that ran, and the output."""
        self.write("build/ran", "")
        self.write("build/wait", stop_at)
        with subprocess.Popen(command, cwd=self.root, env=self.environment, text=True, process_group=0,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as child:
            while stop_at and child.poll() is None:
                if stop_at in self.ran():
                    os.killpg(child.pid, signal.SIGTERM)
                    break
                time.sleep(0.01)
            output = child.communicate()[0]
        return child.returncode, {*self.ran(), *re.findall(r"^figures of (\S+): measured now", output, re.M)}, output


def a_release_resumes_and_repeats_only_what_changed(folder: str) -> None:
    if not test_hiding.can_hide():
        raise tap.Skip("needs root")
    source = Repository(folder)

    def release(passes: bool, expected: set[str], stop_at: str = "") -> str:
        code, ran, output = source.run("tools/release.sh", stop_at=stop_at)
        assert (code == 0, ran) == (passes, expected) and ("1.0 has passed" in output) == passes, (code, ran, output)
        return output.rpartition("\n\n")[2]
    source.write("build/fail", "system")
    assert "FAILED or interrupted: tests" in release(False, {"docs", "system"})
    assert "--compare" in (source.root / "build/installed").read_text(encoding="utf-8")  # the tests' records need it
    source.write("build/fail", "")
    assert "FAILED or interrupted: packages" in release(False, {"system", "packages"}, stop_at="packages")
    source.script("build/bench/cipher", "false")
    assert "FAILED or interrupted: figures" in release(False, {"packages", *SETS} - {"cipher"})
    source.script("build/bench/cipher", "true")
    release(True, {"cipher"})
    source.write("CHANGELOG.md", "edited")
    commit = source.commit()
    summary = release(True, {"docs"})
    for words in ("program: leatd, SHA-256 e3b0c442", "stage slow: 1 jobs ran now, and 1 had passed", "packages: built",
                  "figures of echo: kept from commit", f"passed on commit {commit}\n"):
        assert words in summary, summary
    source.write("node/node.c", "edited")
    release(False, set())
    source.commit()
    release(True, {"docs", "system", "packages", *SETS})


def a_release_continues_on_another_machine(folder: str) -> None:
    if not test_hiding.can_hide():
        raise tap.Skip("needs root")
    source = Repository(folder)
    tests = {"docs", "system"}

    def move() -> None:
        shutil.copy(source.root / "build/passed.txt", source.root / "tests/passed.txt")
        source.commit()
        shutil.rmtree(source.root / "build/leat")

    def ran(*command: str, code: int = 0, stop_at: str = "") -> set[str]:
        done = source.run(*command, stop_at=stop_at)
        assert done[0] == code, done
        return done[1]
    assert ran("tools/test.sh", "--release", code=143, stop_at="system") == tests
    move()
    assert ran("tools/release.sh") == {"system", "packages", *SETS}, "the floor of two tests needs the listed one"
    move()
    assert ran("tools/release.sh") == set(), "the list is an input"
    assert ran("tools/test.sh", "--all") == tests, "the list counts outside a release"
    source.write("build/fail", "system")
    assert ran("tools/test.sh", "--stage", code=1) == tests
    assert ran("tools/test.sh", "--release", code=1) == {"system"}, "the list overrules a later failure"
    move()
    source.write("build/fail", "")
    assert ran("tools/test.sh", "--release") == {"system"}, "a job that failed is listed"
    move()
    source.write("node/node.c", "edited")
    assert ran("tools/test.sh", "--release") == tests
    source.write("tests/passed.txt", "<<<<<<< HEAD\n")
    code, started, output = source.run("tools/test.sh", "--release")
    assert (code, started) == (1, set()) and "tests/passed.txt:1: this is no record" in output, output


def published_figures_stay_until_their_programs_change(folder: str) -> None:
    source = Repository(folder)
    source.write(PAGE, f"Measured on commit {source.run('git', 'rev-parse', 'HEAD')[2][:8]}: "
                       f"{', '.join(f'`{name}`' for name in SETS)}.\n")
    source.write("meson.build", "  version: '1.1',\n")
    source.commit()
    assert source.run("bench/publish.sh", "--release", "build/a")[:2] == (0, HEADLINE)
    assert source.run("bench/publish.sh", "build/b")[:2] == (0, SETS)
    source.write("apps/kafka/main.c", "edited")
    source.commit()
    measured = source.run("bench/publish.sh", "--release", "build/a")[1]
    assert {"brokers", "echo"} <= measured and not {"paired", "failover"} & measured, measured


def each_table_of_figures_names_its_commit(_folder: str) -> None:
    page = (ROOT / PAGE).read_text(encoding="utf-8")
    below = re.findall(r"\|\n\n(.*)", re.sub(r"\| rule \|.*\n(\|.*\n)+", "", page))  # rules are not measured
    assert below and all(re.match(r"Measured on commit [0-9a-f]{8}\b", line) for line in below), below


def a_soak_repeats_its_parts_until_it_is_stopped(folder: str) -> None:
    source = Repository(folder)
    source.write("tests/expected-counts.txt", "long.subtests 1\nplanted.bugs 1\n")

    def soak(parts: str, hours: str = "1", stop_at: str = "") -> tuple[int, list[tuple[str, bool, int]], str]:
        code = source.run("tools/soak.py", "--hours", hours, "--only", parts, "--out", "build/out", stop_at=stop_at)[0]
        runs = json.loads((source.root / "build/out/report.json").read_bytes())["runs"]
        return (code, [(run["part"], run["complete"], len(run["failed"])) for run in runs],
                (source.root / "build/out/report.html").read_text(encoding="utf-8"))
    assert soak("long", hours="1e-12")[:2] == (3, [("long", False, 0)])
    source.script("tests/sim/planted", """echo '{"bug":"a","caught":true,"broken":null}'""")
    assert soak("long,planted", stop_at="random")[:2] == (143, [("planted", True, 0), ("long", False, 0)])
    source.script("tests/sim/planted", """echo '{"bug":"<b>","caught":false,"broken":null}'\n""" +
                  source.stand_in("hunt"))
    code, runs, page = soak("planted", stop_at="hunt")
    assert (code, runs) == (1, [("planted", False, 1)]) and "&lt;b&gt;: not caught" in page, (code, runs, page)
    source.write("build/fail", "random")
    source.script("tools/clean_debian.sh", f"grep -q random {folder}/build/ran || exit 0\n{source.stand_in('again')}")
    if os.geteuid() == 0:
        code, runs, _ = soak("debian,long", stop_at="again")
        assert code == 1 and [run[:2] for run in runs] == [("debian", True), ("long", True), ("debian", False)], runs


if __name__ == "__main__":
    sys.exit(tap.run_tests([a_release_resumes_and_repeats_only_what_changed, a_release_continues_on_another_machine,
                            published_figures_stay_until_their_programs_change, each_table_of_figures_names_its_commit,
                            a_soak_repeats_its_parts_until_it_is_stopped]))
