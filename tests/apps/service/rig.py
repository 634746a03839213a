# SPDX-License-Identifier: Apache-2.0
"""A service with `tally` processes and callers (bindings/README.md), and its records as the logs hold them."""
import contextlib
import ctypes
import functools
import importlib
import itertools
import os
import signal
import struct
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bindings"))
from binding import BRIEF, BUILD, PATIENCE, Driver, built, check, library_environment, same  # noqa: E402
from cluster import run_tests  # noqa: E402, F401
from members import ask, refused, run, settings, until  # noqa: E402, F401

CALL, OPEN, CLOSE, KEEPALIVE, TICK, VERSION = range(1, 7)
REPLY, EVENT, OPENED, CLOSED, VOID = range(16, 21)
RING_BEGIN, RING_BYTES, RING_END, DIGEST = range(24, 28)
TAG = "<BBhIQQ"
WAIT_MS = int(30000 * PATIENCE)
HOUR_MS = 3600_000
NAMES = (f"tally{number}" for number in itertools.count())


def nodes(count=3, **more):
    return settings(count, **more) | {"window": "4MiB", "arena": "16MiB", "scrub": 0}


def program(language):
    if isinstance(language, Path):
        return language
    if language == "c":
        return Path(os.environ.get("LEAT_GATEWAYS", BUILD), "tests/apps/service/tally")
    return built(language) / "tally"


@functools.cache
def python_binding():
    for library in "client/libleat.so.0", "service/libleat-service.so.0":
        ctypes.CDLL(os.path.join(BUILD, library))
    sys.path.insert(0, str(built("python")))
    return importlib.import_module("leat")


class Output(NamedTuple):
    kind: int
    flags: int
    error: int
    user: int
    session: int
    number: int
    command: int
    hash: int
    key: str
    value: str
    offset: int


class Tally(Driver):
    def __init__(self, cluster, language="c", node=None, **variables):
        super().__init__(cluster, program(language), **BRIEF, **variables)
        self.node, self.session = node, None

    def becomes(self, *roles):
        until(lambda: self("role")[0] in roles, f"the role {roles}")
        return self

    def total(self):
        return self.number("read", WAIT_MS)

    def refuses(self, error, *words, saying, outcome="no"):
        got = " ".join(self.answer(*words))
        check(got.startswith(f"error LEAT_{error} {outcome}") and saying in got, f"{words}: {got}")

    def hears(self):
        """The next news that is not about the connection."""
        return next(word for word, in iter(lambda: self("hear"), None) if word not in ("up", "down"))

    def kill(self):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def paused(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)
        yield
        self.process.send_signal(signal.SIGCONT)


class Service:
    def __init__(self, cluster, *options, language="c", name=None, segment="4MiB"):
        if not cluster.running():
            cluster.start()
        self.cluster, self.language, self.name = cluster, language, name or next(NAMES)
        if not name:
            self.do("create", "--segment", segment, *options)

    @property
    def node(self):
        return self.cluster.running()[0]

    def do(self, verb, *words):
        return ask(self.node, "service", verb, self.name, *words)

    def refuses(self, verb, *words, saying):
        done = run(self.node, "service", verb, self.name, *words, code=None)
        check(done.returncode != 0 and saying in (done.stdout + done.stderr).decode(), f"{verb} {words}: {done}")

    def is_unhealthy(self, *saying):
        def says():
            done = run(self.node, "health", code=None)
            return done.returncode != 0 and all(part in (done.stdout + done.stderr).decode() for part in saying)
        until(says, f"leat health to say {saying}")

    def start(self, node=None, version=1, fault="", language=None, **variables):
        process = Tally(self.cluster, language or self.language, node or self.node, TALLY_FAULT=fault, **variables)
        process("serve", process.node.socket, self.name, version)
        return process

    def serve(self, *arguments, **options):
        return self.start(*arguments, **options).becomes("standby", "publisher")

    def start_flawed(self, *flaws, **variables):
        process = subprocess.Popen([sys.executable, Path(__file__).with_name("flawed.py"), self.name, *map(str, flaws)],
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                   env={**os.environ, "LEAT_SOCKET": self.node.socket, **variables})
        self.cluster.helpers.append(process)
        return process

    def serve_flawed(self, *flaws, **variables):
        process = self.start_flawed(*flaws, **variables)
        until(lambda: any(row["pid"] == process.pid and row["role"] != "loading"
                          for row in self.do("info")["processes"]), "the process to catch up", 300)
        return process

    def caller(self, node=None, label="ann", timeout_ms=WAIT_MS, session_ms=HOUR_MS, within=None, direct=False,
               options=()):
        """`options` are further words of the driver's `open`, such as "queries" or "gateways=HOST:PORT"."""
        caller = within or Tally(self.cluster, self.language, node or self.node)
        caller.session = caller.number("open", caller.node.socket, self.name, label, timeout_ms, session_ms,
                                       *["direct"] * direct, *options)
        return caller

    @contextlib.contextmanager
    def log(self, suffix):
        with python_binding().attach(self.node.socket, timeout=WAIT_MS / 1000) as client:
            yield client.log(f"{self.name}.{suffix}.0")

    def records(self, suffix):
        with self.log(suffix) as log:
            return list(log.read("first"))

    def append(self, value=b"", key=None, kind=0, session=0, number=0, deadline_ns=0):
        """Returns the offset. With a kind, the record claims to be root's and the owner's."""
        deadline = struct.pack("<Q", deadline_ns) if deadline_ns else b""
        headers = {"leat": struct.pack(TAG, kind, 1, 0, 0, session, number) + deadline} if kind else {}
        with self.log("in") as log:
            return log.append(python_binding().Message(value, key, headers))

    def outputs(self):
        return [Output(*struct.unpack(TAG + "QQ", record.headers[0][1]), (record.key or b"").decode(),
                       record.value.decode(errors="replace"), record.offset) for record in self.records("out")]

    def call(self, command="a"):
        return self.do("call", command)["reply"]

    def query(self, query):
        return self.do("query", query)["reply"]

    def events(self, key, count=0):
        def values():
            return [output.value for output in self.outputs() if output.key == key]
        until(lambda: len(values()) >= count, f"{count} events with the key {key}")
        return values()

    def has_totals(self, totals):
        same(self.events("total", len(totals)), words(totals), "the events")

    def control(self):
        """The state in NAME.ctl, by the layouts of docs/internals/service-format.md."""
        data = bytearray()
        for record in self.records("ctl"):
            *_, distance, form = struct.unpack(TAG, record.headers[0][1])
            data = bytearray(record.value) if form == 1 else patched(data if distance else b"", record.value)
        snapshot_at, snapshot, member_at, member = ((64, "<Q80xQ", 1648, "<Q48xI2xB33x") if form == 1 else
                                                    (256, "<Q88xQ24x", 3232, "<Q48xI2xB193x"))
        taker, count = struct.unpack_from("<QQ", data, 48)
        snapshots = [struct.unpack_from(snapshot, data, snapshot_at + struct.calcsize(snapshot) * i)
                     for i in range(count)]
        members = [struct.unpack_from(member, data, member_at + struct.calcsize(member) * i) for i in range(16)]
        return {"snapshots": [row[0] for row in snapshots], "loaded": [row[0] for row in snapshots if row[1]],
                "roles": {pid: role for member, pid, role in members if member},
                "taker": next((pid for member, pid, _ in members if taker and member == taker), None)}

    def beats(self, count, unless=lambda: False):
        """Waits for more reports of the processes, each of which follows a round of their duties."""
        goal = self.records("ctl")[-1].offset + count
        until(lambda: self.records("ctl")[-1].offset >= goal or unless(), "the processes to report")

    def snapshot(self):
        self.do("snapshot")
        return self.control()["snapshots"][-1]

    def void_output(self, before=lambda: None):
        """Has an operator void the output of two commands. No process may run. Returns its first and last offset."""
        process, offset = self.serve(), self.append(b"clock")
        last = self.append(b"tell void")
        until(lambda: any(output.command == last for output in self.outputs()), "the output")
        first = next(output.offset for output in self.outputs() if output.command == offset)
        process("stop")
        before()
        self.start().becomes("halted")("stop")
        self.do("resume", "--accept-loss")
        return first, self.outputs()[-1].offset

    def first_offset(self):
        with self.log("in") as log:
            return next(iter(log.read("first"))).offset

    def replay(self, version=1, code=0, fault=""):
        enter = ["env", f"TALLY_FAULT={fault}",
                 f"LD_LIBRARY_PATH={library_environment()['LD_LIBRARY_PATH']}", "sh", "-c",
                 f'exec "$@" -- {program(self.language)} {self.name} {version}', "sh"]
        done = run(self.node, "service", "replay", self.name, code=code, enter=enter)
        return (done.stdout + done.stderr).decode()


def patched(before, patch):
    data, at = bytearray(before).ljust(40104, b"\0"), 0
    while at < len(patch):
        first, count = struct.unpack_from("<HH", patch, at)
        data[8 * first:8 * (first + count)] = patch[at + 4:at + 4 + 8 * count]
        at += 4 + 8 * count
    return data


def words(values):
    return list(map(str, values))


def publisher_of(processes, caller):
    def find():
        caller("call", "echo")
        found = [process for process in processes if process("role")[0] == "publisher"]
        return len(found) == 1 and found[0]
    return until(find, "one publisher")


def as_user(uid, action):
    python_binding()
    if (child := os.fork()) == 0:
        try:
            os.setgid(uid)
            os.setuid(uid)
            action()
            os._exit(0)
        finally:
            os._exit(1)
    same(os.waitpid(child, 0)[1], 0, f"the status of user {uid}")


def main(*tests):
    """Each test is a function and its cluster's arguments."""
    sys.exit(run_tests([(test.__name__.replace("_", " "), test, arguments) for test, arguments in tests]))
