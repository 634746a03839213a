# SPDX-License-Identifier: Apache-2.0
"""A connection and its calls, for threads and for asyncio alike.

An operation is a generator. Where it has to wait, it yields the monotonic time at which it must be resumed at the
latest. Its runner resumes it after every pump, and throws into it whatever ends the wait.
"""
from __future__ import annotations

import itertools
import math
import os
import threading
import time
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Generator
from functools import partial
from typing import Any, TypeAlias, TypeVar

from . import _native
from ._types import Placement, Settings, nanoseconds, settings_numbers, unsigned
from .errors import Closed, Error, Forked, OutcomeUnknown, Timeout, error_of

T = TypeVar("T")
Operation: TypeAlias = Generator[float, None, T]

_LOOKS = _native.ADMIN_LOG_OPEN, _native.ADMIN_LOG_LIST, _native.ADMIN_TOPIC_LIST, _native.ADMIN_PLACEMENTS
_connections: weakref.WeakSet[Connection] = weakref.WeakSet()


def _mark_forked() -> None:
    for connection in _connections:
        connection.is_forked = True
        connection.lock = threading.RLock()  # its holder may not exist in the child


os.register_at_fork(after_in_child=_mark_forked)


def time_left_ns(deadline: float) -> int:
    left = deadline - time.monotonic()
    if left <= 0:
        raise Timeout(_native.EAGAIN, 0, "the time ran out, and nothing has changed")
    return int(min(left, 4e9) * 1e9)


def unknown_after(interruption: BaseException) -> BaseException:
    """What to raise when the wait for a change ends early. Python needs a cancellation to keep its type."""
    if isinstance(interruption, Error):
        return OutcomeUnknown(interruption.code, 0, f"the outcome is unknown: {interruption.explanation}")
    interruption.__cause__ = OutcomeUnknown(_native.EDEADLINE, 0, "the outcome is unknown: the wait was cancelled")
    return interruption


class Connection(ABC):
    def __init__(self, socket: str | os.PathLike[str] | None, timeout: float, in_flight_max: int) -> None:
        try:
            self.handle, self.descriptor = _native.attach(
                None if socket is None else os.fspath(socket), unsigned("in_flight_max", in_flight_max, 32),
                min(nanoseconds("timeout", timeout), 5_000_000_000))
        except Error as error:
            if error.name == "LEAT_ENONODE":
                path = socket or os.environ.get("LEAT_SOCKET") or "/run/leat/leat.sock"
                error.explanation = f"no node answers at {path}: start leatd, or set LEAT_SOCKET to its socket"
            raise
        self.timeout = timeout
        self.lock = threading.RLock()
        self.tickets = itertools.count()
        self.is_closed = self.is_forked = False
        self.is_armed = False  # nothing was started since a pump found no results
        _connections.add(self)

    def check(self) -> None:
        if self.is_forked:
            raise Forked(_native.EFORK)
        if self.is_closed:
            raise Closed(_native.ECLOSED, 0, "the client is closed")

    def disarm(self) -> None:
        self.is_armed = False

    @abstractmethod
    async def advance(self, deadline: float) -> None:
        """Waits for the next pump, or until the deadline."""

    async def drive(self, operation: Operation[T]) -> T:
        try:
            deadline = next(operation)
            while True:
                try:
                    self.check()
                    await self.advance(deadline)
                    self.check()
                except BaseException as interruption:
                    deadline = operation.throw(interruption)
                else:
                    deadline = next(operation)
        except StopIteration as end:
            result: T = end.value
            return result

    def deadline(self, timeout: float | None) -> float:
        return time.monotonic() + nanoseconds("timeout", self.timeout if timeout is None else timeout) / 1e9

    def call(self, start: Callable[[int], _native._Handle | None], form: _native._Form, timeout: float | None,
             changes: bool = False) -> Operation[Any]:
        self.check()
        deadline = self.deadline(timeout)
        while (call := start(time_left_ns(deadline))) is None:
            yield deadline
        try:
            self.disarm()
            while (answer := _native.answer(call, form)) is None:
                yield math.inf
        except BaseException as interruption:
            raise unknown_after(interruption) if changes else interruption
        finally:
            _native.release(call)
        if answer[0]:
            raise error_of(*answer)
        return answer[2]

    def admin(self, operation: int, timeout: float | None, name: str = "", partitions: int = 0,
              settings: Settings = Settings()) -> Operation[list[Any]]:
        start = partial(_native.admin, self.handle, operation, name, unsigned("partitions", partitions, 32),
                        settings_numbers(settings))
        form: _native._Form = "placements" if operation == _native.ADMIN_PLACEMENTS else "resources"
        return self.call(start, form, timeout, operation not in _LOOKS)

    def logs(self, timeout: float | None) -> Operation[list[str]]:
        rows = yield from self.admin(_native.ADMIN_LOG_LIST, timeout)
        return [name for name, _, _ in rows]

    def topics(self, timeout: float | None) -> Operation[dict[str, int]]:
        rows = yield from self.admin(_native.ADMIN_TOPIC_LIST, timeout)
        return {name: partitions for name, _, partitions in rows}

    def placements(self, timeout: float | None) -> Operation[dict[str, Placement]]:
        rows = yield from self.admin(_native.ADMIN_PLACEMENTS, timeout)
        return {name: Placement(leader or None, replicas) for name, leader, replicas in rows}
