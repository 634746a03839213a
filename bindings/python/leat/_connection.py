# SPDX-License-Identifier: Apache-2.0
"""A connection and its calls, for threads and for asyncio alike.

An operation is a generator. Where it has to wait, it yields the monotonic time at which it must be resumed at the
latest. Its runner resumes it after every pump, and throws into it whatever ends the wait. With a flight's ticket
beside the time, it need only be resumed for news of that flight.
"""
from __future__ import annotations

import atexit
import itertools
import math
import os
import re
import sys
import threading
import time
import warnings
import weakref
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Generator
from functools import cache, partial
from typing import Any, TypeAlias, TypeVar

from . import _native
from ._types import Placement, Settings, nanoseconds, settings_numbers, unsigned
from .errors import Closed, Error, Forked, NodeDown, OutcomeUnknown, Timeout, Undelivered, error_of

T = TypeVar("T")
Wait: TypeAlias = float | tuple[float, int]
Operation: TypeAlias = Generator[Wait, None, T]

_LOOKS = _native.ADMIN_LOG_OPEN, _native.ADMIN_LOG_LIST, _native.ADMIN_TOPIC_LIST, _native.ADMIN_PLACEMENTS
_PASSING = "LEAT_ENONODE", "LEAT_EQUOTA", "LEAT_EAGAIN", "LEAT_EDEADLINE", "LEAT_ECLOSED"
_connections: weakref.WeakSet[Connection] = weakref.WeakSet()


def _mark_forked() -> None:
    for connection in _connections:
        connection.is_forked = True
        connection.lock = threading.RLock()  # its holder may not exist in the child


def _abandon_all() -> None:
    for connection in list(_connections):
        connection.abandon()


@cache
def _watch_worker(_pid: int) -> None:
    """A forked worker of multiprocessing skips its parent's atexit functions."""
    sys.modules["multiprocessing.util"].Finalize(None, _abandon_all, exitpriority=-sys.maxsize)


os.register_at_fork(after_in_child=_mark_forked)
atexit.register(_abandon_all)


class _Default(int):
    """Tells a default from the same number that a caller gave."""


DEFAULT_TIMEOUT = _Default(30)


def time_left_ns(deadline: float) -> int:
    left = deadline - time.monotonic()
    if left <= 0:
        raise Timeout(_native.EAGAIN, 0, "the time ran out, and nothing has changed")
    return int(min(left, 4e9) * 1e9)


def reconcile(error: Undelivered, details: tuple[object, ...]) -> None:
    """The failed close of a `with` block does not replace the block's own exception."""
    raised = details[1] if details else None
    if not isinstance(raised, BaseException):
        raise error
    raised.add_note(str(error))


def unknown_after(interruption: BaseException) -> BaseException:
    """What to raise when the wait for a change ends early. Python needs a cancellation to keep its type."""
    if isinstance(interruption, Error):
        return OutcomeUnknown(interruption.code, 0, f"the outcome is unknown: {interruption.explanation}")
    interruption.__cause__ = OutcomeUnknown(_native.EDEADLINE, 0, "the outcome is unknown: the wait was cancelled")
    return interruption


def attach_slices(timeout: float) -> Generator[int, Error, None]:
    """Nothing interrupts leat_attach, so it runs in slices. This yields their nanoseconds, and gets their errors."""
    deadline_ns = time.monotonic_ns() + nanoseconds("timeout", 5 if timeout is DEFAULT_TIMEOUT else timeout or 5)
    slice_ns, reason = 250_000_000, None
    while True:
        error = yield max(1, min(slice_ns, deadline_ns - time.monotonic_ns()))
        if error.code == _native.EDEADLINE:
            slice_ns *= 2  # the node is slow
        else:
            reason = error
        if time.monotonic_ns() >= deadline_ns or error.name not in _PASSING:
            raise reason or error


class Connection(ABC):
    is_closed = True  # until it is attached
    orders_overlapping_calls = False

    def __init__(self, socket: str | os.PathLike[str] | None, timeout: float, in_flight_max: int,
                 attach_ns: int, linger: float) -> None:
        self.linger, self.socket = linger, None if socket is None else os.fspath(socket)
        self.flights: dict[int, bytearray] = {}
        self.queue: deque[Any] = deque()  # the starts of flights that wait for room, and the tickets of commits
        self.handle, self.descriptor = _native.attach(
            self.socket, unsigned("in_flight_max", in_flight_max, 32), attach_ns,
            nanoseconds("linger", linger), self.flights, self.queue)
        self.pumps = self.withdrawals = 0
        self.timeout = timeout
        self.lock = threading.RLock()
        self.tickets = itertools.count()
        self.is_closing = self.is_forked = self.is_closed = False
        self.is_armed = False  # nothing was started since a pump found no results
        self.warned_count = 0
        _connections.add(self)
        if util := sys.modules.get("multiprocessing.util"):
            if util.process.parent_process():
                _watch_worker(os.getpid())
            else:  # this may be a worker that still imports its modules
                util.register_after_fork(self, lambda _: _watch_worker(os.getpid()))

    def __del__(self) -> None:
        self.abandon()

    def abandon(self) -> None:
        """The program has ended, or dropped the client, without a close."""
        try:
            if not self.is_closed and not self.is_forked:
                self.flush_last()
        except Undelivered as error:
            if error.count != self.warned_count:
                self.warned_count = error.count
                warnings.warn(f"a client of Leat was not closed, and {error}", RuntimeWarning)

    @abstractmethod
    def flush_last(self) -> None:
        """Blocks the thread."""

    def is_in(self, state: int) -> bool:
        with self.lock:
            self.check()
            return _native.state(self.handle, state)

    def is_in_contact(self) -> bool:
        return self.is_in(_native.STATE_NODE_UP) and not (
            self.is_in(_native.STATE_NODE_SILENT) or self.is_in(_native.STATE_NO_LEADER))

    def check(self) -> None:
        if self.is_forked:
            raise Forked(_native.EFORK)
        if self.is_closed:
            raise Closed(_native.ECLOSED, 0, "the client is closed")

    def disarm(self) -> None:
        self.is_armed = False

    def dispatch(self) -> None:
        """Has outstanding work go on without further calls."""

    @abstractmethod
    async def advance(self, wait: Wait) -> None:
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
        except Timeout as error:
            if self.is_closed or self.is_in(_native.STATE_NODE_UP):
                raise
            raise NodeDown(error.code, 0, "the time ran out, and the node is down") from None
        except BaseException as interruption:
            if not isinstance(interruption, Error):
                operation.throw(interruption)  # a signal's exception may have bypassed it
            raise

    def end_linger(self) -> None:
        if self.linger and not self.is_closed:
            _native.end_linger(self.handle)

    def deadline(self, timeout: float | None) -> float:
        return time.monotonic() + nanoseconds("timeout", self.timeout if timeout is None else timeout) / 1e9

    def start_in_turn(self, start: Callable[[int], _native._Handle | None],
                      deadline: float) -> Operation[_native._Handle]:
        """Starts a commit after all that is queued, and before all that is called later."""
        ticket, withdrawals = next(self.tickets) & 0xffffffff, self.withdrawals
        try:
            self.queue.append(ticket)
            while True:
                left_ns = time_left_ns(deadline)
                if self.withdrawals != withdrawals:
                    raise Closed(_native.ECLOSED, 0, "the client is closed")
                if self.queue[0] == ticket and (call := start(left_ns)) is not None:
                    return call
                yield deadline, ticket
        finally:
            if ticket in self.queue:
                self.queue.remove(ticket)
            if not self.is_forked:
                self.disarm()  # the next in the queue may fit

    def withdraw_commits(self) -> None:
        """For a flush during which their callers cannot run."""
        self.withdrawals += 1
        for ticket in [each for each in self.queue if isinstance(each, int)]:
            self.queue.remove(ticket)

    def call(self, start: Callable[[int], _native._Handle | None], form: _native._Form, timeout: float | None,
             changes: bool = False, is_queued: bool = False) -> Operation[Any]:
        self.check()
        deadline = self.deadline(timeout)
        call = (yield from self.start_in_turn(start, deadline)) if is_queued else None
        while call is None and (call := start(time_left_ns(deadline))) is None:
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
            raise error_of(*answer[:3], re.sub(r"`(\w+?)(?:_ns)?`", r"Settings.\1", answer[3]))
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
