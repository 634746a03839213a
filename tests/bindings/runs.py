# SPDX-License-Identifier: Apache-2.0
"""Scenarios of test_services.py for the bindings only: runs of commands (BD15), and direct replies."""
import ctypes
import itertools
import sys
from collections.abc import Sequence
from ctypes import byref, c_char_p, c_int32, c_size_t, c_uint32, c_uint64, c_void_p
from pathlib import Path

from binding import BUILD, ROOT, cached, check, library_environment, run, same

sys.path.insert(0, str(ROOT / "tests/apps/service"))
from cluster import Cluster  # noqa: E402
from mixed_runs import MixedRuns  # noqa: E402
from rig import HOUR_MS, REPLY, WAIT_MS, Service, Tally, python_binding, until, words  # noqa: E402

LIBRARY = Path(BUILD, "service/libleat-service.so.0")
EAGAIN, ENOSESSION, EREJECTED = -2, -8, -59
IN_FLIGHT, CROSSINGS_PER_CALL = 4096, .02
CROSSINGS_PER_LONE_CALL = 2  # the command and its reply: a process that keeps up may get the calls one by one
CROSSINGS_PER_MIXED_CALL = .5  # one by one takes 1 or more, and a slow host shortens the runs
ADDS = ["add 1"] * 100  # more than a caller sends one by one


class Options(ctypes.Structure):
    _fields_ = [("size", c_uint32), ("flags", c_uint32), ("socket", c_char_p), ("name", c_char_p), ("label", c_char_p),
                ("timeout_ns", c_uint64), ("session_timeout_ns", c_uint64), ("rest", c_uint64 * 4)]


class Reply(ctypes.Structure):
    _fields_ = [("kind", c_uint32), ("error", c_int32), ("number", c_uint64), ("offset", c_uint64), ("data", c_void_p),
                ("length", c_size_t), ("key", c_void_p), ("key_length", c_size_t)]


class Burst:
    """A caller of leat/caller.h. It does not poll while it has room, so its calls form runs."""

    def __init__(self, service: Service) -> None:
        python_binding()  # loads libleat
        self.library, self.handle, session = ctypes.CDLL(str(LIBRARY)), c_void_p(), c_uint64()
        options = Options(ctypes.sizeof(Options), 0, service.node.socket.encode(), service.name.encode(), b"burst",
                          WAIT_MS * 10 ** 6, HOUR_MS * 10 ** 6)
        same(self.library.leat_caller_open(byref(options), byref(self.handle), byref(session)), 0, "the open")
        self.session = session.value
        self.replies: list[str] = []

    def __enter__(self) -> "Burst":
        return self

    def __exit__(self, *details: object) -> None:
        self.library.leat_caller_close(self.handle)

    def poll(self) -> None:
        replies = (Reply * IN_FLIGHT)()
        count = self.library.leat_caller_poll(self.handle, replies, IN_FLIGHT, c_uint64(10 ** 7))
        check(count >= 0, f"a poll gave {count}")
        self.replies += [f"{reply.error}: " * (reply.error != 0) + ctypes.string_at(reply.data, reply.length).decode()
                         for reply in replies[:count]]

    def send(self, commands: Sequence[str]) -> None:
        for command in map(str.encode, commands):
            while (number := self.library.leat_caller_offer(self.handle, command, c_size_t(len(command)))) == EAGAIN:
                self.poll()
            check(number > 0, f"an offer gave {number}")

    def take(self, count: int) -> list[str]:
        """The text of a failure begins with its error."""
        while len(self.replies) < count:
            self.poll()
        taken, self.replies = self.replies[:count], self.replies[count:]
        return taken

    def __call__(self, *commands: str) -> list[str]:
        self.send(commands)
        return self.take(len(commands))


def counting_library() -> Path:
    """The folder of server_calls.c. That loads the real library by its file's full name."""
    source, real = Path(__file__).with_name("server_calls.c"), LIBRARY.resolve().name

    def make(out: Path) -> None:
        run("cc", "-shared", "-xc", "/dev/null", f"-Wl,-soname,{real}", "-o", out / "name.so")
        run("cc", "-shared", "-fPIC", "-D_GNU_SOURCE", *run("pkg-config", "--cflags", "leat-service").split(), source,
            "-Wl,--no-as-needed", out / "name.so", "-o", out / LIBRARY.name)
    return cached("server-calls", [source, real], make)


class Counted(Tally):
    """A process whose calls into the library are counted."""

    def __init__(self, service: Service) -> None:
        self.counter = Path(service.cluster.dir, f"{service.name}-calls")
        self.counter.write_bytes(bytes(8))
        super().__init__(service.cluster, service.language, service.node, LEAT_SERVER_CALLS=str(self.counter),
                         LD_LIBRARY_PATH=f"{counting_library()}:{library_environment()['LD_LIBRARY_PATH']}")
        self("serve", service.node.socket, service.name, 1)

    def crossings(self) -> int:
        return int.from_bytes(self.counter.read_bytes(), "little")


def offsets_of(service: Service, command: bytes) -> list[int]:
    return [record.offset for record in service.records("in") if record.value == command]


def a_run_acts_as_its_commands_would(cluster: Cluster, language: str) -> None:
    """The replay by the C program takes one command at a time."""
    service = Service(cluster, language=language)
    process = service.serve()
    with Burst(service) as burst, Burst(service) as other:
        same([int(reply.split()[2]) for reply in burst(*["who"] * 1500)], offsets_of(service, b"who"), "the offsets")
        sizes = [1] * 100 + [3001] * 100 + [200_000, 1] + [(128 << 10) - 24 + more for more in (0, 1, -8)] + [1]
        check(burst(*(f"zeros {size}" for size in sizes)) == ["0" * size for size in sizes], "wrong large replies")
        same(burst(*ADDS, "timer 7 0", "add 1", f"kick {other.session}", "add 1", "", "emit x", "tell y", "add 1"),
             [*words(range(1, 101)), "0", "101", "1", "102", f"{EREJECTED}: unknown verb", "", "", "103"], "replies")
        service.events("total", 103)
        same([output.key for output in service.outputs() if output.key][-7:],
             ["total", "timer", "total", "service", "total", "told", "total"], "the order of the events")
        with process.paused():  # the session must outlast the offers
            burst.send([*ADDS, f"kick {burst.session}", *ADDS])
        same([reply.split(":")[0] for reply in burst.take(201)], words([*range(104, 204), 1, *[ENOSESSION] * 100]),
             "the replies of a session that closes itself")
    same(process.total(), 203, "the total")
    process("stop")
    process.finish()
    Service(cluster, name=service.name).replay()


def a_failure_within_a_run_spares_the_other_calls(cluster: Cluster, language: str) -> None:
    service = Service(cluster, language=language)
    process = service.serve()
    with Burst(service) as burst:
        same(burst(*["echo a"] * 1500, "misuse", "echo b")[-3:], ["a", f"{EREJECTED}: 2 refused", "b"], "the replies")
        burst.send([*ADDS, "crash", *ADDS])
        same(burst.take(100), words(range(1, 101)), "the replies before the failure")
        offset, = until(lambda: offsets_of(service, b"crash"), "the command")
        process.refuses("EREJECTED", "ended", saying=f"skip {service.name} {offset}")
        service.do("skip", offset)
        process("serve", service.node.socket, service.name, 1)
        check("skipped" in burst.take(1)[0], "the caller does not learn of the skip")
        same(burst.take(100), words(range(101, 201)), "the replies behind it")
    service.has_totals(range(1, 201))
    same(service.events("crash"), [], "the failed command's events")
    process("stop")
    process.finish()


def an_event_that_is_too_large_names_its_limit(cluster: Cluster, language: str) -> None:
    service = Service(cluster, language=language)
    process = service.serve()
    service.append(b"emit " + b"x" * (2 ** 20 - 255))
    process.refuses("EREJECTED", "ended", saying="1 MiB less 256 bytes")
    process.finish()


def send_durably(service: Service, burst: Burst, commands: Sequence[str]) -> None:
    with service.log("in") as log:
        goal = log.end() + len(commands)
        burst.send(commands)

        def are_durable() -> bool:
            burst.poll()
            return bool(log.end() >= goal)
        until(are_durable, "the commands to be durable")


def a_process_calls_the_library_once_for_many_commands(cluster: Cluster, language: str) -> None:
    service = Service(cluster, language=language)
    process, commands, rounds = Counted(service), ["echo ".ljust(64, "x")] * IN_FLIGHT, 4
    with Burst(service) as burst:
        burst(*commands)
        before = process.crossings()
        for _ in range(rounds):
            with process.paused():  # or it would outrun this caller or the log, and get few calls at a time
                send_durably(service, burst, commands)
            same(set(burst.take(IN_FLIGHT)), {"x" * 59}, "the replies")
        each, before = (process.crossings() - before) / (rounds * IN_FLIGHT), process.crossings()
        same(set(burst(*commands * rounds)), {"x" * 59}, "the replies")
        each_unpaused = (process.crossings() - before) / (rounds * IN_FLIGHT)
    print(f"# {each:.4f} crossings for each call, and {each_unpaused:.4f} when the process keeps up")
    check(0 < each <= CROSSINGS_PER_CALL, f"the budget is {CROSSINGS_PER_CALL}")
    check(0 < each_unpaused <= CROSSINGS_PER_LONE_CALL, f"the budget without a pause is {CROSSINGS_PER_LONE_CALL}")
    process("stop")
    process.finish()


def a_run_has_the_calls_of_many_sessions(cluster: Cluster, language: str) -> None:
    service = Service(cluster, language=language)
    process, sessions, rounds = Counted(service), 250, 8
    with MixedRuns(service, sessions) as runs:
        runs.call_each(b"who")
        until(lambda: sum(output.kind == REPLY for output in service.outputs()) == sessions, "the first replies")
        before = process.crossings()
        for _ in range(rounds):
            runs.call_each(b"who")
        each = (process.crossings() - before) / (rounds * sessions)
    replies = [output for output in service.outputs() if output.kind == REPLY]
    same(len(replies), (rounds + 1) * sessions, "the number of replies")
    same([reply.value.split()[:3] for reply in replies],
         [words([reply.session, runs.users[reply.session], reply.command]) for reply in replies], "the contexts")
    print(f"# {each:.4f} crossings for each call")
    check(0 < each < CROSSINGS_PER_MIXED_CALL, f"the budget is {CROSSINGS_PER_MIXED_CALL}")
    process("stop")
    process.finish()


def direct_replies_are_not_logged(cluster: Cluster, language: str) -> None:
    service = Service(cluster, language=language)
    both, rounds = service.serve(), itertools.count()
    both("open", service.node.socket, service.name, "ann", WAIT_MS, HOUR_MS, "direct")

    def is_direct() -> bool:
        """A session begins with logged replies."""
        text = f"round{next(rounds)}"
        same((both("call", "echo", text), both("call", "tell", text), both.hears()), ([text], [], f"told={text}"),
             "two replies and an event")
        until(lambda: text in service.events("told"), "the event in the output")
        return not any(output.kind == REPLY and output.value == text for output in service.outputs())
    until(is_direct, "a reply that is not logged")
    same(both("pipeline", 600, "add 1"), words(range(1, 601)), "pipelined replies")
    same(sorted(map(int, both("together", 10, "add 1"))), list(range(601, 611)), "concurrent replies")
    both.refuses("EREJECTED", "call", "nonsense", saying="unknown verb")
    same(len(both("call", "zeros", 2 ** 20 - 256)[0]), 2 ** 20 - 256, "the largest reply")
    both("stop")
    both("serve", service.node.socket, service.name, 1)
    until(is_direct, "a direct reply of the next process")
    both("close")
    service.has_totals(range(1, 611))
    both("stop")
    both.finish()


SCENARIOS = [a_run_acts_as_its_commands_would, a_failure_within_a_run_spares_the_other_calls,
             a_process_calls_the_library_once_for_many_commands, a_run_has_the_calls_of_many_sessions,
             an_event_that_is_too_large_names_its_limit, direct_replies_are_not_logged]
