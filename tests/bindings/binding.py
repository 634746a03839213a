# SPDX-License-Identifier: Apache-2.0
"""Builds a binding against the libleat under test, and talks to its driver (bindings/README.md)."""
import contextlib
import functools
import os
import select
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/system"), str(ROOT / "tests")]
import tap  # noqa: E402, F401
from build_cache import cached, installed  # noqa: E402
from cluster import BUILD, CALM, PATIENCE, check, library, wait_for, watched  # noqa: E402, F401

SOURCE = Path(os.environ.get("LEAT_SOURCE", ROOT))  # the checkout of that build
LANGUAGES = sorted(path.parent.name for path in ROOT.glob("bindings/*/dev.sh"))
# Most of a node's work for a short scenario is to clear the arenas, and to send heartbeats.
SMALL = {"segment": "2MiB", "arena": "4MiB", "window": "1MiB", "scrub": 0, "election": "[1s, 2s], heartbeat: 200ms"}
# The JVM's optimising compiler costs more than it saves, and its scratch memory would look like a leak.
# So would the free memory that malloc keeps for each of Go's threads.
BRIEF = {"JDK_JAVA_OPTIONS": "-XX:TieredStopAtLevel=1", "MALLOC_ARENA_MAX": "1"}
TOOLS = {"python": ("cc", "flake8"), "go": ("gcc", "go"), "java": ("javac",), "rust": ("cc",)}


@functools.cache
def library_environment():
    """As if the build's libleat were installed in a prefix of its own."""
    libraries, include = Path(BUILD).resolve() / "client", SOURCE / "include"
    text = (f"includedir={include}\nlibdir={libraries}\nName: leat\nDescription: libleat\nVersion: 0.6.0\n"
            "Cflags: -I${includedir}\nLibs: -L${libdir} -lleat\n")
    service, headers = libraries.parent / "service", SOURCE / "service/include"
    files = {"leat.pc": text, "leat-service.pc": (
        f"includedir={headers}\nlibdir={service}\nName: leat-service\nDescription: libleat-service\nVersion: 0.6.0\n"
        "Requires: leat\nCflags: -I${includedir}\nLibs: -L${libdir} -lleat-service\n")}
    folder = cached("pkgconfig", list(files.values()),
                    lambda out: [(out / name).write_text(files[name], encoding="utf-8") for name in files])
    return {**os.environ, "PKG_CONFIG_PATH": str(folder), "LD_LIBRARY_PATH": f"{libraries}:{service}",
            "LEAT_INCLUDE": str(include), "LEAT_SERVICE_INCLUDE": str(headers)}


def run(*command, cwd=None, seconds=600, **variables):
    done = subprocess.run(list(map(str, command)), cwd=cwd, env={**library_environment(), **variables}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=seconds * PATIENCE, check=False)
    check(done.returncode == 0, f"{' '.join(map(str, command))} ended with {done.returncode}:\n{done.stdout[-6000:]}")
    return done.stdout


@functools.cache
def toolchain(language):
    """The variables that select its compiler. It skips the test if none can be installed."""
    if language == "python":
        return {"LEAT_PYTHON": sys.executable}
    found = subprocess.run([ROOT / "tools/toolchain.sh", language], capture_output=True, text=True, check=False)
    if found.returncode == 77:
        raise tap.Skip(found.stderr.splitlines()[-1])
    check(prefix := found.stdout.strip(), f"tools/toolchain.sh {language} failed: {found.stderr}")
    return {"PATH": f"{prefix}/bin:{os.environ['PATH']}", "LEAT_TOOLCHAIN": prefix}


def dev(language, *step, out=None, **variables):
    folder = SOURCE / "bindings" / language
    with tempfile.TemporaryDirectory() as scratch:
        return run(folder / "dev.sh", *step, cwd=folder, LEAT_OUT=str(out or built(language)), LEAT_SCRATCH=scratch,
                   **toolchain(language), **variables)


@functools.cache
def built(language):
    """The folder of its programs. Its name stands for all their inputs."""
    inputs = [SOURCE / "bindings" / language, SOURCE / "bindings/common.sh",
              installed(*TOOLS[language], path=toolchain(language).get("PATH"))]
    inputs += [SOURCE / "client/libleat.map"] * (language != "java")
    inputs += [SOURCE / "include", SOURCE / "service/include"] * (language in ("go", "python"))
    if language == "python":
        inputs.append(installed(sys.executable))
    if language == "rust":  # rustup replaces the compiler behind this program
        inputs.append(run("rustc", "--version", **toolchain(language)))
    return cached(f"binding-{language}", inputs, lambda out: dev(language, "build", out=out))


@functools.cache
def lack(language):
    """Why its tests are skipped, or None."""
    try:
        toolchain(language)
    except tap.Skip as skip:
        return str(skip)


def interface(language):
    """Its public names and signatures, one a line."""
    script = ROOT / "tests/compat/binding_api.py"
    folder = cached(f"interface-{language}", [built(language).name, script], lambda out: (out / "text").write_text(
        run(sys.executable, script, language, SOURCE / "bindings" / language, built(language),
            **toolchain(language)), encoding="utf-8"))
    return (folder / "text").read_text(encoding="utf-8")


class Record(NamedTuple):
    value: bytes | None
    key: bytes | None = None
    time: int | None = None
    headers: tuple = ()

    def __str__(self):
        fields = ["-" if field is None else field.hex() for field in (self.value, self.key)]
        headers = ",".join(f"{name.encode().hex()}={value.hex()}" for name, value in self.headers)
        return ":".join([*fields, "-" if self.time is None else str(self.time), headers])

    @staticmethod
    def parse(word):
        value, key, time, headers = word.split(":")
        pairs = [[bytes.fromhex(part) for part in pair.split("=")] for pair in headers.split(",") if pair]
        return Record(*(None if field == "-" else bytes.fromhex(field) for field in (value, key)),
                      None if time == "-" else int(time), tuple((name.decode(), data) for name, data in pairs))


class Read(NamedTuple):
    partition: int
    offset: int
    in_txn: bool
    record: Record


class Driver:
    def __init__(self, cluster, program, node=None, **variables):
        self.process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        env={**library_environment(), **variables})
        cluster.helpers.append(self.process)
        self.last = ""
        if node:
            self.attach(node)

    def attach(self, node):
        self("attach", node.socket)
        self("timeout", int(30000 * PATIENCE))

    def send(self, *words):
        self.last = " ".join(map(str, words))
        print(self.last, file=self.process.stdin, flush=True)

    def receive(self, seconds=120):
        check(select.select([self.process.stdout], [], [], seconds * PATIENCE)[0], f"no answer to: {self.last[:200]}")
        words = self.process.stdout.readline().split()
        check(words, f"the driver ended at: {self.last[:200]}")
        return words

    def answer(self, *words):
        self.send(*words)
        return self.receive()

    def result(self):
        words = self.receive()
        check(words[0] == "ok", f"{self.last[:200]}: {' '.join(words)}")
        return words[1:]

    def __call__(self, *words):
        self.send(*words)
        return self.result()

    def number(self, *words):
        return int(self(*words)[0])

    def fails(self, error, *words, outcome="no", detail=None):
        got = self.answer(*words)
        check(got[:3] == ["error", f"LEAT_{error}", outcome] and detail in (None, int(got[3])),
              f"{self.last[:200]}: expected {error} {outcome} {detail}, got {' '.join(got)[:200]}")

    def records(self):
        rows = (word.split("/") for word in self.result())
        return [Read(int(row[0]), int(row[1]), row[2] == "1", Record.parse(row[3])) for row in rows]

    def read(self, feed, count):
        self.send("read", feed, count)
        return self.records()

    def read_all(self, kind, name, start="first"):
        self("open", "all", kind, name, start, "bounded")
        records = self.read("all", 10 ** 9)
        self("close-feed", "all")
        return records

    @contextlib.contextmanager
    def timeout(self, milliseconds):
        self("timeout", milliseconds)
        yield
        self("timeout", int(30000 * PATIENCE))

    def finish(self):
        self.process.stdin.close()
        check(self.process.wait(30 * PATIENCE) == 0, f"the driver ended with {self.process.returncode}")


def texts(prefix, numbers):
    return [Record(f"{prefix}{number}".encode()) for number in numbers]


def contents(reads):
    return [read.record for read in reads]


def same(got, expected, what):
    check(got == expected, f"{what}: expected {str(expected)[:1000]}, got {str(got)[:1000]}")


@contextlib.contextmanager
def running_cluster(**settings):
    with watched(settings) as cluster:
        cluster.start()
        yield cluster


# Every shape that a record can have.
SAMPLES = [Record(b"plain"), Record(b""), Record(bytes(range(256)) * 300), Record(b"v", b"key"), Record(b"v", b""),
           Record(None, b"deleted"), Record(b"", b"empty"), Record(b"timed", None, 1_700_000_000_123_456_789),
           Record(b"early", b"\x00\xff", -5),
           Record(b"all", b"k", 0, (("a", b"1"), ("a", b""), ("", b"\x00"), ("gr\u00f6\u00dfe", b"x" * 300))),
           Record(b"headers only", None, None, (("h", b"1234567"),))]
