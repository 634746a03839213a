# SPDX-License-Identifier: Apache-2.0
"""Calls to a replicated service. Each session has a thread that completes its futures and runs its listeners."""
from __future__ import annotations

import logging
import os
import threading
import time
import warnings
import weakref
from collections.abc import Callable
from concurrent.futures import Future
from typing import Literal, NamedTuple, Self, TypeAlias, TypeVar

from . import _native
from ._connection import reconcile, time_left_ns, unknown_after
from ._service import Event
from ._types import Bytes, deadline_number, nanoseconds, unsigned
from .errors import Closed, Error, Forked, OutcomeUnknown, Undelivered, error_of

T = TypeVar("T")
Link: TypeAlias = Literal["up", "down", "ended"]
RETRY_SECONDS = 0.001
_POLL_NS = 50_000_000
_REFUSALS = {_native.ETOOBIG: "",
             _native.EVERSION: "a deadline needs the service's format 2: see 'leat service upgrade'"}


class Listeners(NamedTuple):
    on_event: Callable[[Event], object] | None
    on_connection: Callable[[Link], object] | None


def _tell(listener: Callable[[T], object] | None, news: T) -> None:
    try:
        if listener:
            listener(news)
    except Exception:
        logging.getLogger("leat").exception("a caller's listener failed")


class Session:
    def __init__(self, socket: str | None, name: str, label: str, timeout: float, session_timeout: float,
                 in_flight_max: int, listeners: Listeners, is_direct: bool) -> None:
        self.timeout, self.listeners, self.pid = timeout, listeners, os.getpid()
        self.changed = threading.Condition()
        self.futures: dict[int, Future[bytes]] = {}
        self.offers = self.lost = 0
        self.is_closing = False
        self.end: Error | None = None
        flags = _native.CALLER_EVENTS * any(listeners) | _native.CALLER_DIRECT * bool(is_direct)
        self.handle, self.id = _native.caller_open(
            socket, name, label, flags, nanoseconds("timeout", timeout) or 1,
            nanoseconds("session_timeout", session_timeout) or 1, unsigned("in_flight_max", in_flight_max, 32))
        self.thread = threading.Thread(target=self.run, name="leat-caller", daemon=True)
        self.thread.start()

    def offer(self, value: Bytes, deadline_ns: int | None) -> Future[bytes] | None:
        """None: there is no room now."""
        if os.getpid() != self.pid:
            raise Forked(_native.EFORK)
        future: Future[bytes] = Future()
        future.set_running_or_notify_cancel()  # a call cannot be taken back
        with self.changed:
            if self.is_closing:
                raise Closed(_native.ECLOSED, 0, "the caller is closed")
            if self.end:
                raise error_of(self.end.code, explanation=self.end.explanation)
            number = _native.caller_offer(self.handle, value, deadline_number(deadline_ns))
            if number > 0:
                self.futures[number] = future
            self.offers += number not in _REFUSALS  # the thread also learns why a session has ended
            self.changed.notify()
        if number in _REFUSALS:
            raise error_of(number, explanation=_REFUSALS[number])
        return future if number > 0 else None

    def run(self) -> None:
        try:
            while self.has_work():
                for row in _native.caller_poll(self.handle, _POLL_NS):
                    self.deliver(*row)
        except Error as error:
            with self.changed:
                self.end = error
            link: Link = "ended"
            _tell(self.listeners.on_connection, link)
        finally:
            _native.service_close(self.handle)
            for future in list(self.futures.values()):
                future.set_exception(OutcomeUnknown(_native.ECLOSED))

    def has_work(self) -> bool:
        with self.changed:
            self.changed.wait_for(lambda: self.futures or self.offers or self.is_closing or any(self.listeners))
            self.offers = 0
            return bool(self.futures) or not self.is_closing

    def deliver(self, kind: int, code: int, number: int, value: bytes, key: bytes | None) -> None:
        if kind == _native.REPLY_EVENT:
            return _tell(self.listeners.on_event, Event(value, key, self.id))
        if kind == _native.REPLY_CONNECTION:
            link: Link = "down" if code else "up"
            return _tell(self.listeners.on_connection, link)
        with self.changed:
            future = self.futures.pop(number, None) or Future()
        if code == 0:
            return future.set_result(value)
        reason = "the command was applied, but its reply is too large" if code == _native.ETOOBIG else ""
        self.lost += self.is_closing and code != _native.EREJECTED
        future.set_exception(error_of(code, code != _native.EREJECTED, 0, reason or value.decode(errors="replace")))

    def close(self) -> None:
        if os.getpid() != self.pid:
            return
        with self.changed:
            self.is_closing = True
            self.changed.notify()
        if self.thread is not threading.current_thread():
            self.thread.join()
        lost, self.lost = self.lost, 0
        if lost:
            raise Undelivered(_native.ECLOSED, lost, f"{lost} calls had no reply: their outcome is unknown")

    def abandon(self) -> None:
        try:
            self.close()
        except Undelivered as error:
            warnings.warn(f"a caller of Leat was not closed, and {error}", RuntimeWarning)


class CallerBase:
    def __init__(self, session: Session) -> None:
        self._session, self.session = session, session.id
        weakref.finalize(self, session.abandon)


class Caller(CallerBase):
    """One session with a service. Its calls are applied in their order, each at most once. Any thread."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *details: object) -> None:
        try:
            self.close()
        except Undelivered as error:
            reconcile(error, details)

    def submit(self, value: Bytes, *, deadline_ns: int | None = None) -> Future[bytes]:
        """Starts a call. It waits only for room, and not at all in a listener."""
        may_wait = self._session.thread is not threading.current_thread()
        deadline = time.monotonic() + self._session.timeout * may_wait
        while not (future := self._session.offer(value, deadline_ns)):
            time_left_ns(deadline)
            time.sleep(RETRY_SECONDS)
        return future

    def call(self, value: Bytes, *, deadline_ns: int | None = None) -> bytes:
        """Returns the reply. Raises Rejected, OutcomeUnknown, or an error for which nothing was sent.

        A call that reaches the log after `deadline_ns`, a log time since 1970, is rejected and not applied.
        """
        if self._session.thread is threading.current_thread():
            raise RuntimeError("a listener cannot wait for a reply: use submit()")
        future = self.submit(value, deadline_ns=deadline_ns)
        try:
            return future.result()
        except KeyboardInterrupt as interruption:
            with self._session.changed:  # so that the close does not wait for it
                self._session.futures = {n: kept for n, kept in self._session.futures.items() if kept is not future}
            raise unknown_after(interruption)

    def close(self) -> None:
        """Waits for the pending calls, and closes the session. Raises Undelivered if some got no reply."""
        self._session.close()
