# SPDX-License-Identifier: Apache-2.0
"""The subjects that only test_endurance.py has. They last for a whole run, and `clear` bounds their size."""
import os
import re
import subprocess
import sys
import types

from subjects import TIMEOUT, Subject, base_of, records
from cluster import BUILD, PATIENCE, check
from members import MIB, ask, run, until

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "apps", "service"))
from traders import Traders  # noqa: E402 (it sets the import path)
from binding import Driver, same  # noqa: E402

TALLY = os.path.join(BUILD, "tests", "apps", "service", "tally")
ECHO = os.path.join(BUILD, "tests", "apps", "service", "echo")
HOUR_SECONDS = 3600
HASHED_COMMANDS = 16384  # a process keeps their hashes in a ring
# By default, glibc keeps the pages of the largest outbox that a process has freed. With the pad, it clears a client's
# tables at once, as it does by default.
ALLOCATOR = {"MALLOC_MMAP_THRESHOLD_": str(MIB // 2), "MALLOC_TOP_PAD_": str(MIB)}


class Keyed(Subject):
    """A topic of one partition. A subclass has `topic`, `options` and `lines`."""

    def create(self):
        run(self.site.node, "topic", "create", self.topic, "--partitions", 1, "--replicas", 3, "--segment", "1MiB",
            "--arena", "4MiB", *self.options)

    def write(self, numbers):
        return run(self.site.caller, "append", "--topic", self.topic, "--key-separator", ":", *TIMEOUT,
                   data="".join(map(self.lines, numbers)).encode(), code=None).returncode == 0

    def read(self, site):
        run(site.caller, "tail-position", f"{self.topic}.0")
        text = run(site.caller, "tail", "--topic", self.topic, "--key-separator", " ").stdout
        numbers = map(int, re.findall(rb"told\d* (\d+)", text))
        return [[number for number in numbers if number >= self.first]]

    def clear(self):
        self.forget()


class Table(Keyed):
    """Each round overwrites the keys of the one before."""
    topic, options = "table", ("--compact", "--compact-lag", 0)

    def lines(self, number):
        return f"told{number - self.first}:{number}\nfiller:{'x' * 20000}\n"


class Archive(Keyed):
    topic, options = "archive", ("--local-bytes", "2MiB")

    def lines(self, number):
        return f"told:{number} {'x' * 30000}\n"

    def clear(self):
        """It keeps more than the nodes do, so each audit reads the object store."""
        node = self.site.node
        position = (ask(node, "tail-position", "archive.0")["position"] // MIB - 5) * MIB
        if position > base_of(node, "archive.0"):
            self.acknowledged &= {int(row["data"].split()[0]) for row in records(node, "archive.0")
                                  if row["position"] >= position}
            run(node, "log", "trim", "archive.0", "--position", position)
            until(lambda: base_of(self.site.caller, "archive.0") == position, "the archive's trim")


class Service(Keyed):
    """A call makes the service publish its number as an event. Each call has a session of its own."""
    service, topic = "tally", "tally.out"
    filler_bytes = 800  # each service has another size, so that their segments end in different rounds

    def create(self):
        run(self.site.node, "service", "create", self.service, "--segment", "4MiB", "--snapshot-bytes", "1MiB",
            "--retention-bytes", "8MiB", "--output-retention-bytes", "8MiB")

    def command(self):
        return TALLY, self.service, "1"

    def serve(self, node):
        process = subprocess.Popen(self.command(), env={"LEAT_SOCKET": node.socket, **ALLOCATOR},
                                   stdout=subprocess.DEVNULL)
        node.cluster.helpers.append(process)
        return process

    def fill(self):
        """Takes the logs beyond their retention, and fills the ring of hashes. The load would need most of a run."""
        node, at_once = self.site.node, 256
        caller = Driver(node.cluster, TALLY)
        caller("open", node.socket, self.service, "filler", int(60_000 * PATIENCE), 1000 * HOUR_SECONDS)
        for _ in range(HASHED_COMMANDS // at_once):
            caller("pipeline", at_once, "echo", "x" * self.filler_bytes)
            self.await_callers()
        caller("close")
        caller.process.kill()

    def await_callers(self):
        """Waits until the open sessions have read the output. A session ends if its output is trimmed unread."""

    def hang_up(self):
        """Before a forced recovery, which ends every session."""

    def write(self, numbers):
        return run(self.site.caller, "service", "call", self.service, f"tell {numbers[0]} {'x' * 2000}", *TIMEOUT,
                   code=None).returncode == 0

    def read(self, site):
        """A reply does not wait for its output to be durable, and a backup may hold a command without it."""
        mark = f"mark{os.urandom(8).hex()}".encode()
        check(mark in run(site.caller, "service", "call", self.service, f"echo {mark.decode()}").stdout, "the reply")
        until(lambda: mark in run(site.caller, "tail", "--topic", self.topic).stdout, "the output to be durable")
        return super().read(site)


class Session(Service):
    """One session lasts for the whole run, and none of its calls or queries may fail. A subclass has `options`.

    It is the only one to add to the total, so it knows each reply and each answer in advance.
    """
    calls = 20  # of one write, all in flight together

    def __init__(self, site):
        super().__init__(site)
        self.caller = self.opened_at = self.total = None

    def open(self):
        self.caller, self.opened_at = Driver(self.site.node.cluster, TALLY), self.site
        self.caller("open", self.site.node.socket, self.service, self.name, int(60_000 * PATIENCE), 1000 * HOUR_SECONDS,
                    *self.options())
        self.total = int(self.caller("call", "add 0")[0])
        check(self.total >= self.calls * (max(self.acknowledged, default=-1) + 1), f"the {self.name} has lost calls")

    def await_callers(self):
        same(self.caller("call", "add 0"), [str(self.total)], f"the reply of the {self.name}")

    def hang_up(self):
        self.caller.process.kill()
        self.opened_at = None

    def write(self, numbers):
        if self.opened_at is not self.site:
            self.open()
        self.caller("call", f"tell {numbers[0]} {'x' * 2000}")
        due = [str(self.total + 1 + i) for i in range(self.calls)]
        same(self.caller("pipeline", self.calls, "add 1"), due, f"the replies of the {self.name}")
        self.total += self.calls
        same(self.caller("query", "total"), due[-1:], f"the answer of the {self.name}")
        return True


class DirectSession(Session):
    service, topic, filler_bytes = "direct", "direct.out", 885

    def options(self):
        return ["direct"]


class RemoteSession(Session):
    service, topic, filler_bytes = "remote", "remote.out", 970

    def options(self):
        return ["gateways=" + ",".join(f"127.0.0.1:{gateway.port}" for gateway in self.site.grpc)]


class Crowd(Service):
    """Many remote sessions of one caller. In a write, each makes a call, and checks its reply and its event.

    Most sessions last for the whole run. A second caller opens the others in each round, and closes them.
    """
    service, regulars, visitors = "crowd", 800, 200
    pause_seconds = 0.5

    def __init__(self, site):
        super().__init__(site)
        self.caller = self.visiting = self.opened_at = None
        self.replies = 0  # that the regulars have got
        self.foreign = set()  # the sessions that a backup or a drill has from the main site

    def command(self):
        return ECHO, "serve", self.service, "runs"

    def fill(self):
        """Its load does that within a few rounds."""

    def open(self, count, gateways):
        node = self.site.node
        traders = Traders(types.SimpleNamespace(name=self.service, node=node, cluster=node.cluster), *gateways)
        traders("expire", HOUR_SECONDS)
        traders("open", count)
        return traders

    def hang_up(self):
        self.caller.close()
        self.opened_at = None

    def sessions(self):
        """How many calls each has made."""
        rows = ask(self.site.node, "service", "sessions", self.service)["sessions"]
        return {row["session"]: row["calls"] for row in rows}

    def write(self, numbers):
        """The visitors prefer the first node's gateway, whose memory is judged."""
        if self.opened_at is not self.site:
            self.foreign = set(self.sessions())
            if self.foreign:  # until they expire, they count towards this user's 1,024
                self.regulars, self.visitors = 16, 4
            self.caller, self.opened_at = self.open(self.regulars, self.site.grpc), self.site
        self.visiting = self.visiting or self.open(self.visitors, self.site.grpc[::-1])
        for traders in self.caller, self.visiting:
            traders.begin("call", 1, "events")
        self.replies = self.caller.report()["replies"]
        self.visiting.report()
        return True

    def stop(self):
        super().stop()
        if self.visiting:
            self.visiting.close()
            self.visiting = None

    def verify(self, site, promise):
        """The service has exactly the regulars' sessions, and has applied each of their calls once."""
        def calls():
            return [count for session, count in self.sessions().items() if session not in self.foreign]
        regulars = self.regulars if self.opened_at else 0
        until(lambda: len(calls()) == regulars, f"the {self.name} to have {regulars} sessions")
        same(set(calls()), {self.replies // self.regulars} if regulars else set(), "the calls of each session")
