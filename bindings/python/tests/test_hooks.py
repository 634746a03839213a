# SPDX-License-Identifier: Apache-2.0
"""Async methods, and exceptions that must not end a server. Needs the service "echo" at $LEAT_SOCKET."""
import asyncio
import bdb
import copy
import errno
import functools
import json
import pickle
import signal
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import leat
import leat.aio
from leat import _failures
from leat.testing import Harness


class Plain(leat.Service, leat.QueryHandler):
    def apply(self, command: leat.Command, context: leat.Context) -> None:
        context.schedule(1, 1)

    def query(self, request: bytes, user: int) -> bytes:
        return b"fine"

    def snapshot(self, file: Any) -> None:
        pass

    def restore(self, file: Any) -> None:
        pass


def having(**methods: Any) -> Any:
    return type("Changed", (Plain,), methods)


def raising(error: BaseException) -> Any:
    def method(*_: object) -> None:
        raise error
    return method


async def coroutine(*_: object) -> None:
    pass


class Hooks(unittest.TestCase):
    HOOKS = "on_timer", "on_session_open", "on_session_close", "on_version", "snapshot", "restore"

    @staticmethod
    def exercise(factory: Any) -> None:
        harness = Harness(factory)
        session = harness.open_session()
        harness.call(b"")
        harness.advance(1)
        harness.upgrade(2)
        harness.close_session(session)

    def test_a_method_whose_call_would_not_run_it_is_refused_at_the_start(self) -> None:
        def generator(*_: object) -> Any:
            yield

        async def stream(*_: object) -> Any:
            yield
        functor = type("Functor", (), {"__call__": coroutine})()
        method: object
        for hook in (*self.HOOKS, "apply", "query"):
            for method in (coroutine, generator, stream, functor, staticmethod(functools.partial(functor, 1)),
                           functools.partialmethod(coroutine, 1), classmethod(coroutine)):
                with self.assertRaisesRegex(TypeError, rf"Changed.{hook}\(\) must not be async"):
                    Harness(having(**{hook: method}))

    def test_a_decorator_must_run_the_coroutine_that_it_hides(self) -> None:
        hiding = functools.wraps(coroutine)(lambda *_: coroutine())
        running = functools.wraps(coroutine)(lambda *_: asyncio.run(coroutine()))
        for hook in self.HOOKS:
            with self.assertRaisesRegex(TypeError, rf"{hook}\(\) must not be async"):
                self.exercise(having(VERSION=2, **{hook: hiding}))
        self.exercise(having(VERSION=2, **dict.fromkeys(self.HOOKS, running)))

    def test_an_async_listener_is_refused(self) -> None:
        async def refused(method: str, listener: str) -> None:
            arguments = ("none", Plain) if method == "server" else ("none",)
            with leat.attach() as client, self.assertRaisesRegex(TypeError, f"{listener} must not be async"):
                getattr(client, method)(*arguments, **{listener: coroutine})
            async with await leat.aio.attach() as tasks:
                with self.assertRaisesRegex(TypeError, f"{listener} must not be async"):
                    await getattr(tasks, method)(*arguments, **{listener: coroutine})
        for method, listener in ("server", "on_role"), ("service", "on_event"):
            asyncio.run(refused(method, listener))
            asyncio.run(refused(method, "on_connection"))

    def test_any_exception_fails_only_its_query(self) -> None:
        faulty = type("Faulty", (Exception,), {"__notes__": property(raising(ValueError()))})
        for error in SystemExit(3), KeyboardInterrupt(), asyncio.CancelledError(), BaseException(), faulty():
            harness = Harness(having(query=raising(error)))
            with self.assertRaisesRegex(leat.Rejected, type(error).__name__):
                harness.query(b"")
            harness.call(b"")

    def test_any_exception_of_a_command_is_reported(self) -> None:
        for error in SystemExit(0), KeyboardInterrupt():
            harness = Harness(having(apply=raising(error)))
            self.assertRaises(type(error), harness.call, b"")
            with self.assertRaisesRegex(leat.Rejected, f"offset 0.*{type(error).__name__}"):
                harness._machine.step(0)

    def test_an_exit_in_a_read_or_a_callers_listener_ends_nothing(self) -> None:
        emitting = having(apply=lambda _, command, context: context.emit(b"", session=context.session))
        with ThreadPoolExecutor() as pool, leat.attach(timeout=120) as client:
            server = client.server("echo", emitting)
            pool.submit(server.run)
            self.assertRaises(SystemExit, server.read, raising(SystemExit()))
            with self.assertLogs("leat"), client.service("echo", on_event=raising(SystemExit())) as caller:
                self.assertEqual(caller.call(b""), b"")

    def test_tasks_share_many_sessions(self) -> None:
        async def trade(sessions: leat.aio.Sessions, label: str) -> int:
            async with await sessions.open(label) as session:
                self.assertIsNone(await session.next_event(timeout=0))
                event, _ = await asyncio.gather(anext(session), session.call(label.encode()))
                self.assertEqual((event.value, event.session), (label.encode(), session.session))
            self.assertEqual([event async for event in session], [])
            return session.session

        async def trade_all() -> list[int]:
            async with await leat.aio.attach(timeout=120) as tasks:
                sessions = await tasks.sessions("echo", events=True)
                return await asyncio.gather(*(trade(sessions, str(number)) for number in range(50)))
        emitting = having(apply=lambda _, command, context: context.emit(command.value, session=context.session))
        with ThreadPoolExecutor() as pool, leat.attach(timeout=120) as client:
            server = client.server("echo", emitting)
            pool.submit(server.run)
            self.assertEqual(len(set(asyncio.run(trade_all()))), 50)

    def test_a_signal_during_a_query_still_ends_the_process(self) -> None:
        def leave(number: int, frame: object) -> None:
            sys.exit(0)
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.getsignal(signal.SIGUSR1))
        for handler, error in ((signal.default_int_handler, KeyboardInterrupt), (leave, SystemExit),
                               (lambda *_: sys.exit(0), SystemExit)):
            signal.signal(signal.SIGUSR1, handler)
            harness = Harness(having(query=lambda *_: signal.raise_signal(signal.SIGUSR1)))
            self.assertRaises(error, harness.query, b"")


def decoding(decode: Any, **more: Any) -> Any:
    members = {"decode": staticmethod(decode), "execute": lambda _, value, context: context.reply(b"%d" % value)}
    return type("Decoding", (leat.DecodingService,), members | more)


class Decoding(unittest.TestCase):
    def setUp(self) -> None:
        _failures._minute_end = float("-inf")

    def test_a_failure_rejects_one_command_with_a_text_that_every_process_has(self) -> None:
        def decode(command: leat.Command, version: int) -> int:
            if command.value == b"late":
                raise leat.InvalidCommand(f"not in version {version}")
            return int(json.loads(command.value))
        harness = Harness(decoding(decode, VERSION=2))
        for value in b"", b"\xff", b"9" * 4301, b"[" * 500_000:
            with self.assertLogs("leat") as logged, self.assertRaises(leat.Rejected) as caught:
                harness.call(value)
            self.assertEqual(caught.exception.explanation, "the command is malformed")
            self.assertRegex(logged.output[0], r"(?s)offset \d.*in decode")
        harness.upgrade(2)
        with self.assertNoLogs("leat"), self.assertRaisesRegex(leat.Rejected, "not in version 2"):
            harness.call(b"late")
        self.assertEqual(harness.call(b"7"), b"7")

    def test_a_failure_of_this_process_or_of_execute_is_no_rejection(self) -> None:
        wrapped = leat.InvalidCommand()
        wrapped.__cause__ = MemoryError()
        for error in (MemoryError(), ImportError(), OSError(errno.EMFILE, ""), KeyboardInterrupt(), bdb.BdbQuit(),
                      wrapped):
            self.assertRaises(type(error), Harness(decoding(raising(error))).call, b"")
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, raising(TimeoutError())))
        self.assertRaises(TimeoutError, Harness(decoding(lambda *_: signal.raise_signal(signal.SIGUSR1))).call, b"")
        failing = decoding(lambda *_: 1, execute=raising(leat.InvalidCommand()))
        self.assertRaises(leat.InvalidCommand, Harness(failing).call, b"")

    def test_the_verdict_does_not_depend_on_the_code_that_serves(self) -> None:
        def nested(depth: int, then: Any) -> Any:
            return nested(depth - 1, then) if depth else then()
        half = sys.getrecursionlimit() // 2
        harness = Harness(decoding(lambda command, _: nested(half, lambda: int(command.value))))
        self.assertEqual(nested(half, lambda: harness.call(b"1")), b"1")
        try:
            raise ImportError()
        except ImportError:
            with self.assertLogs("leat"):
                self.assertRaises(leat.Rejected, harness.call, b"x")

    def test_no_nesting_stops_a_process_or_depends_on_its_stack(self) -> None:
        def wrapping(command: leat.Command, _: int) -> int:
            try:
                return len(json.loads(command.value))
            except RecursionError as error:
                raise leat.InvalidCommand("too deep") from error

        def verdicts() -> list[str]:
            return [verdict(each, 40_000) for each in (lambda command, _: len(json.loads(command.value)), wrapping)]

        def verdict(decode: Any, depth: int, **methods: Any) -> str:
            try:
                return repr(Harness(decoding(decode, **methods)).call(b"[" * depth + b"]" * depth))
            except leat.Rejected:
                return "rejected"
        self.addCleanup(threading.stack_size, threading.stack_size())
        found = []
        with self.assertLogs("leat"):
            for stack_bytes in 2 << 20, 64 << 20:
                threading.stack_size(stack_bytes)
                with ThreadPoolExecutor(1) as pool:
                    found.append(pool.submit(verdicts).result())
            self.assertEqual([verdict(lambda command, _: json.loads(command.value), depth,
                                      execute=lambda _, value, context: pickle.dumps(copy.deepcopy(value)))
                              for depth in (250, 251, 900, 40_000)], ["b''"] + ["rejected"] * 3)
        self.assertEqual(found[0], found[1])

    def test_only_the_base_class_registers_decode_and_it_must_be_callable(self) -> None:
        self.assertEqual(Harness(having(decode=raising(ValueError()))).call(b""), b"")
        self.assertRaisesRegex(TypeError, "must not be async", decoding, coroutine)
        self.assertRaisesRegex(TypeError, "a command and a version", decoding, lambda command: 1)
        self.assertRaisesRegex(TypeError, "staticmethod", type, "Bound", (leat.DecodingService,),
                               {"decode": lambda self, command: 1})

    def test_failed_queries_are_logged_at_a_limited_rate(self) -> None:
        harness = Harness(having(query=raising(KeyError("lost"))))
        for now in 0, 60:
            with mock.patch("time.monotonic", return_value=now), self.assertLogs("leat") as logged:
                for _ in range(12):
                    self.assertRaises(leat.Rejected, harness.query, b"", user=7)
            self.assertEqual(len(logged.output), 10)
            self.assertRegex(logged.output[-1], "(?s)uid 7 failed .no more.*in method.*lost")


if __name__ == "__main__":
    unittest.main()
