# SPDX-License-Identifier: Apache-2.0
"""The service of the shared scenarios, and their driver (bindings/README.md). Each command is a method."""
import asyncio
import itertools
import queue
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AsyncExitStack
from typing import Any, BinaryIO

import leat
import leat.aio
from leat.testing import Harness

Words = list[object]
PIECE = b" " * 2 ** 16  # of a snapshot's padding


def fails(action: Callable[[bytes], None], value: bytes) -> bool:
    try:
        action(value)
    except leat.Error:
        return True
    return False


class Tally(leat.Service, leat.QueryHandler):
    total = forgotten = padding = 0

    def apply(self, command: leat.Command, context: leat.Context) -> None:
        verb, _, rest = command.value.partition(b" ")
        if verb == b"add":
            self.total += int(rest) * context.version
            context.reply(b"%d" % self.total)
            context.emit(b"%d" % self.total, b"total")
        elif verb == b"echo":
            context.reply(rest)
        elif verb == b"emit":
            context.emit(rest)
        elif verb == b"kick":
            context.reply(b"%d" % context.close_session(int(rest)))
        elif verb == b"pad":
            self.padding += int(rest) * len(PIECE)
            context.reply(b"%d" % self.padding)
        elif verb == b"timer":
            timer, milliseconds = map(int, rest.split())
            context.reply(b"%d" % context.schedule(timer, context.time_ns + milliseconds * 10 ** 6))
        elif verb == b"cancel":
            context.reply(b"%d" % context.cancel(int(rest)))
        elif verb == b"tell":
            context.emit(rest, b"told", session=context.session)
        elif verb == b"who":
            context.reply(b"%d %d %d %d %s" % (context.session or 0, context.user or 0, context.offset,
                                               context.time_ns, command.key or b"-"))
        elif verb == b"zeros":
            context.reply(b"0" * int(rest))
        elif verb == b"clock":
            context.reply(b"%d" % time.time_ns())
        elif verb == b"forget":
            self.forgotten += 1
            context.reply(b"%d" % self.forgotten)
        elif verb == b"misuse":
            context.reply(b"first")
            context.reject(f"{fails(context.reply, b'second') + fails(context.emit, bytes(2 ** 20))} refused")
        elif verb == b"crash":
            context.emit(b"", b"crash")
            raise ArithmeticError("on purpose")
        else:
            context.reject("unknown verb")

    def query(self, request: bytes, user: int) -> bytes:
        verb, _, rest = request.partition(b" ")
        self.total += verb == b"bump"
        if verb in (b"total", b"bump"):
            return b"%d" % self.total
        if verb == b"echo":
            return rest
        if verb == b"zeros":
            return b"0" * int(rest)
        if verb == b"who":
            return b"%d" % user
        raise ArithmeticError("on purpose" if verb == b"crash" else "unknown verb")

    def on_timer(self, timer: int, context: leat.Context) -> None:
        context.emit(b"%d@%d" % (timer, context.deadline_ns), b"timer")

    def on_session_open(self, label: str, context: leat.Context) -> None:
        context.emit(label.encode(), b"open")

    def on_session_close(self, expired: bool, context: leat.Context) -> None:
        context.emit(b"%d" % (context.session or 0), str(context.close_reason).encode() if expired else b"closed")

    def on_version(self, context: leat.Context) -> None:
        context.emit(b"%d" % context.version, b"version")

    def snapshot(self, file: BinaryIO) -> None:
        file.write(b"%d" % self.total)
        for _ in range(self.padding // len(PIECE)):
            file.write(PIECE)

    def restore(self, file: BinaryIO) -> None:
        head = file.read(32)
        self.total = int(head)
        self.padding = head.count(b" ") + sum(map(len, iter(lambda: file.read(len(PIECE)), b"")))


def show(event: leat.Event) -> str:
    return f"{(event.key or b'').decode()}={event.value.decode()}"


def describe(event: leat.EventRecord) -> str:
    key = "-" if event.key is None else event.key.decode()
    return f"{event.offset}/{event.time_ns}/{event.session or 0}/{event.command_offset}/{key}={event.value.decode()}"


class Driver:
    def __init__(self) -> None:
        self.news: dict[str, str] = {}
        self.heard: queue.Queue[str] = queue.Queue()
        self.added: dict[int, tuple[leat.CallerSession, list[Future[bytes]]]] = {}

    def serve(self, socket: str, name: str, version: str) -> None:
        Tally.VERSION = int(version)
        self.news = {"role": "loading", "link": "down"}
        self.server = leat.attach(socket).server(
            name, Tally, on_role=lambda role: self.news.update(role=role),
            on_connection=lambda is_up: self.news.update(link="up" if is_up else "down"))
        self.serving = ThreadPoolExecutor().submit(self.server.run)

    def role(self) -> Words:
        return list(self.news.values())

    def read(self, milliseconds: str) -> Words:
        return [self.server.read(lambda tally: tally.total, timeout=int(milliseconds) / 1000)]

    def stop(self) -> None:
        self.server.stop()
        self.ended()

    def ended(self) -> None:
        self.serving.result()

    def route(self, socket: str, name: str, more: tuple[str, ...]) -> dict[str, str]:
        given = {key: value for key, _, value in (word.partition("=") for word in more)}
        self.place = socket, name
        self.options: dict[str, Any] = {}
        if "gateways" in given:
            self.options.update(gateways=given["gateways"], user=given.get("user"), password=given.get("password"),
                                ca_file=given.get("ca"), tls="tls" in given)
        return given

    def sessions(self, socket: str, name: str, _: str, timeout: str, session_timeout: str, *more: str) -> None:
        opener: Callable[..., leat.Sessions] = leat.connect_sessions
        if "gateways" not in self.route(socket, name, more):
            self.client = leat.attach(socket)
            opener = self.client.sessions
            self.options.update(direct_replies="direct" in more)
        self.handle = opener(name, timeout=int(timeout) / 1000, session_timeout=int(session_timeout) / 1000,
                             in_flight_max=256, events=True, **self.options)

    def add(self, *words: str) -> Words:
        logins = [(label, *(login or (None, None))) for label, *login in (word.split(":", 2) for word in words)]
        opens = [self.handle.submit_open(label, user=user, password=password) for label, user, password in logins]
        added = [future.result() for future in opens]
        self.added.update((session.session, (session, [])) for session in added)
        return [session.session for session in added]

    def on(self, number: str, verb: str, *words: str) -> Words:
        session, started = self.added[int(number)]
        if verb in ("call", "query"):
            return [getattr(session, verb)(" ".join(words).encode()).decode()]
        if verb == "hear":
            return list(map(show, itertools.islice(session, int(words[0]))))
        if verb == "ended":
            return [sum(future.done() for future in started)]
        if verb == "finish":
            return [started.pop(0).result().decode() for _ in range(len(started))]
        if verb == "close":
            session.close()
        for _ in range(int(words[0]) if verb == "start" else 0):
            started.append(session.submit(f"{' '.join(words[1:])}{len(started)}".encode()))
        return []

    def close_sessions(self) -> None:
        self.handle.close()

    def open(self, socket: str, name: str, label: str, timeout: str, session_timeout: str, *more: str) -> Words:
        given = self.route(socket, name, more)
        self.options.update(queries_only="queries" in given)
        if "gateways" not in given:
            self.options.update(direct_replies="direct" in given)
        opener: Callable[..., leat.Caller] = leat.connect
        if "gateways" not in given:
            opener = leat.attach(socket).service
        self.caller = opener(
            name, label=label, timeout=int(timeout) / 1000, session_timeout=int(session_timeout) / 1000,
            in_flight_max=256, on_event=lambda event: self.heard.put(show(event)), on_connection=self.heard.put,
            **self.options)
        return [self.caller.session]

    def awaited(self, count: int, start: Callable[[leat.aio.Caller], Awaitable[bytes]]) -> Words:
        """The replies of concurrent tasks, in another caller with the same route."""
        async def requests() -> Words:
            async with AsyncExitStack() as stack:
                opener: Callable[..., Awaitable[leat.aio.Caller]] = leat.aio.connect
                if "gateways" not in self.options:
                    opener = (await stack.enter_async_context(await leat.aio.attach(self.place[0]))).service
                caller = await stack.enter_async_context(await opener(self.place[1], in_flight_max=8, **self.options))
                replies = await asyncio.gather(*(start(caller) for _ in range(count)))
            return [reply.decode() for reply in replies]
        return asyncio.run(requests())

    def query(self, *words: str) -> Words:
        return [self.caller.query(" ".join(words).encode()).decode()]

    def queries(self, count: str, way: str, *words: str) -> Words:
        request = " ".join(words).encode()
        if way == "future":
            return self.awaited(int(count), lambda caller: caller.query(request))
        return [future.result().decode() for future in [self.caller.submit_query(request) for _ in range(int(count))]]

    def call(self, *words: str) -> Words:
        return [self.caller.call(" ".join(words).encode()).decode()]

    def pipeline(self, count: str, *words: str) -> Words:
        futures = [self.caller.submit(" ".join(words).encode()) for _ in range(int(count))]
        return [future.result().decode() for future in futures]

    def together(self, count: str, *words: str) -> Words:
        return self.awaited(int(count), lambda caller: caller.call(" ".join(words).encode()))

    def before(self, deadline_ns: str, way: str, *words: str) -> Words:
        value, deadline = " ".join(words).encode(), int(deadline_ns)
        if way == "future":
            return self.awaited(1, lambda caller: caller.call(value, deadline_ns=deadline))
        reply = (self.caller.call(value, deadline_ns=deadline) if way == "call" else
                 self.caller.submit(value, deadline_ns=deadline).result())
        return [reply.decode()]

    def hear(self) -> Words:
        return [self.heard.get()]

    def close(self) -> None:
        self.caller.close()

    def events(self, socket: str, name: str, start: str, how: str) -> Words:
        self.place = socket, name
        self.reader = leat.attach(socket).events(name, "first" if start == "first" else "end" if start == "end" else
                                                 bytes.fromhex(start[1:]) if start[0] == "#" else int(start),
                                                 follow=how == "follow")
        return [self.reader.next_offset]

    def bookmark(self) -> Words:
        return [self.reader.bookmark().hex()]

    def take(self, count: str) -> Words:
        """Each event is also read under asyncio."""
        async def again(offset: int) -> leat.EventRecord | None:
            async with await leat.aio.attach(self.place[0]) as client:
                return await (await client.events(self.place[1], offset)).take(timeout=300)
        events = list(itertools.islice(self.reader, int(count)))
        assert events == [asyncio.run(again(event.offset)) for event in events]
        return [*map(describe, events), self.reader.next_offset]

    def take_in_group(self, socket: str, name: str, group: str, count: str) -> Words:
        with leat.attach(socket) as client, client.topic(f"{name}.out").join(group) as member:
            events = list(itertools.islice(filter(None, map(leat.event_of, member)), int(count)))
            member.commit()
        return list(map(describe, events))

    def test(self, time_ns: str) -> None:
        Tally.VERSION = 2
        self.harness = Harness(Tally, time_ns=int(time_ns))

    def test_call(self, session: str, *words: str) -> Words:
        return [self.harness.call(" ".join(words).encode(), session=int(session) or None).decode()]

    def test_query(self, user: str, *words: str) -> Words:
        return [self.harness.query(" ".join(words).encode(), user=int(user)).decode()]

    def test_before(self, deadline_ns: str, session: str, *words: str) -> Words:
        reply = self.harness.call(" ".join(words).encode(), session=int(session), deadline_ns=int(deadline_ns))
        return [reply.decode()]

    def test_advance(self, milliseconds: str) -> None:
        self.harness.advance(int(milliseconds) / 1000)

    def test_open(self, label: str, user: str) -> Words:
        return [self.harness.open_session(label, user=int(user))]

    def test_close(self, session: str, how: str) -> None:
        if how == "operator":
            return self.harness.close_as_operator(int(session))
        self.harness.close_session(int(session), expired=how == "expired")

    def test_upgrade(self, version: str) -> None:
        self.harness.upgrade(int(version))

    def test_events(self) -> Words:
        events, self.harness.events = self.harness.events, []
        return list(map(show, events))


async def serve(name: str) -> None:
    async with await leat.aio.attach() as client:
        await client.serve(name, Tally)


def main() -> None:
    if sys.argv[1:]:
        Tally.VERSION = int(sys.argv[2])
        return asyncio.run(serve(sys.argv[1]))
    driver = Driver()
    for command, *words in map(str.split, sys.stdin):
        try:
            print("ok", *getattr(driver, command.replace("-", "_"))(*words) or (), flush=True)
        except leat.Error as error:
            outcome = "unknown" if isinstance(error, leat.OutcomeUnknown) else "no"
            print("error", error.name, outcome, error.detail, error.explanation, flush=True)
    if driver.news and hasattr(driver, "server"):
        driver.server.stop()


if __name__ == "__main__":
    main()
