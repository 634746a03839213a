# SPDX-License-Identifier: Apache-2.0
"""Calls to a replicated service. Each session has a thread that completes its futures and runs its listeners."""
from __future__ import annotations

import logging
import os
import threading
import time
import warnings
import weakref
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, Self, TypeAlias, TypeVar

from . import _native
from ._connection import reconcile, time_left_ns, unknown_after
from ._hooks import checked
from ._service import Event
from ._types import Bytes, deadline_number, nanoseconds, unsigned
from .errors import Closed, Error, Forked, OutcomeUnknown, Undelivered, error_of

T = TypeVar("T")
Link: TypeAlias = Literal["up", "down", "ended"]
RETRY_SECONDS = 0.001
_POLL_NS = 50_000_000
_REFUSALS = {_native.ETOOBIG: "", _native.EINVAL: "this caller is only for queries",
             _native.EVERSION: "a deadline needs the service's format 2: see 'leat service upgrade'"}


class Listeners(NamedTuple):
    on_event: Callable[[Event], object] | None
    on_connection: Callable[[Link], object] | None


@dataclass(frozen=True)
class Route:
    """Where a caller finds its service: at a node's socket, or through gateways."""
    socket: str | None = None
    is_direct: bool = False
    gateways: str | None = None
    user: str | None = None
    password: str | None = field(default=None, repr=False)
    ca_file: str | None = None
    has_tls: bool = False


def remote_route(gateways: str | Iterable[str], user: str | None, password: str | None,
                 ca_file: str | os.PathLike[str] | None, tls: bool) -> Route:
    return Route(gateways=gateways if isinstance(gateways, str) else ",".join(gateways), user=user, password=password,
                 ca_file=None if ca_file is None else os.fspath(ca_file), has_tls=bool(tls))


def query_error(code: int, why: bytes) -> Error:
    text = "the answer is too large" if code == _native.ETOOBIG else why.decode(errors="replace")
    return error_of(_native.EAGAIN if code == _native.EDEADLINE else code, explanation=text)


def _tell(listener: Callable[[T], object] | None, news: T) -> None:
    try:
        if listener:
            listener(news)
    except BaseException:  # even SystemExit, which would end only this thread, and the session with it
        logging.getLogger("leat").exception("a caller's listener failed")


class Session:
    def __init__(self, route: Route, name: str, label: str, timeout: float, session_timeout: float,
                 in_flight_max: int, listeners: Listeners, queries_only: bool) -> None:
        self.timeout, self.pid = timeout, os.getpid()
        self.listeners = Listeners(checked("on_event", listeners.on_event),
                                   checked("on_connection", listeners.on_connection))
        self.changed = threading.Condition()
        self.futures: dict[int, Future[bytes]] = {}
        self.queries: dict[int, Future[bytes]] = {}
        self.offers = self.lost = 0
        self.is_closing = False
        self.end: Error | None = None
        flags = (_native.CALLER_EVENTS * any(listeners) | _native.CALLER_DIRECT * bool(route.is_direct) |
                 _native.CALLER_TLS * route.has_tls | _native.CALLER_QUERIES_ONLY * bool(queries_only))
        self.handle, self.id = _native.caller_open(
            route.socket, name, label, flags, nanoseconds("timeout", timeout) or 1,
            nanoseconds("session_timeout", session_timeout) or 1, unsigned("in_flight_max", in_flight_max, 32),
            route.gateways, route.user, route.password, route.ca_file)
        self.thread = threading.Thread(target=self.run, name="leat-caller", daemon=True)
        self.thread.start()

    def offer(self, value: Bytes, deadline_ns: int | None, is_query: bool = False) -> Future[bytes] | None:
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
            number = (_native.caller_query(self.handle, value, not self.queries) if is_query else
                      _native.caller_offer(self.handle, value, deadline_number(deadline_ns)))
            if number > 0:
                (self.queries if is_query else self.futures)[number] = future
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
            for future in list(self.queries.values()):
                future.set_exception(Closed(_native.ECLOSED, 0, "the caller is closed"))

    def has_work(self) -> bool:
        with self.changed:
            self.changed.wait_for(
                lambda: self.futures or self.queries or self.offers or self.is_closing or any(self.listeners))
            self.offers = 0
            return bool(self.futures or self.queries) or not self.is_closing

    def deliver(self, kind: int, code: int, number: int, value: bytes, key: bytes | None) -> None:
        if kind == _native.REPLY_EVENT:
            return _tell(self.listeners.on_event, Event(value, key, self.id))
        if kind == _native.REPLY_CONNECTION:
            link: Link = "down" if code else "up"
            return _tell(self.listeners.on_connection, link)
        with self.changed:
            future = (self.queries if kind == _native.REPLY_QUERY else self.futures).pop(number, None) or Future()
        if code == 0:
            return future.set_result(value)
        if kind == _native.REPLY_QUERY:
            return future.set_exception(query_error(code, value))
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
        return self._start(value, deadline_ns, False)

    def submit_query(self, request: Bytes) -> Future[bytes]:
        """Starts a query, as submit() starts a call."""
        return self._start(request, None, True)

    def query(self, request: Bytes) -> bytes:
        """Returns the answer of the service's query handler, which has seen every call that ended before. It appends
        nothing, so it may be repeated after any error, such as Rejected, NoProcess or Timeout."""
        if self._session.thread is threading.current_thread():
            raise RuntimeError("a listener cannot wait for an answer: use submit_query()")
        return self.submit_query(request).result()

    def _start(self, value: Bytes, deadline_ns: int | None, is_query: bool) -> Future[bytes]:
        may_wait = self._session.thread is not threading.current_thread()
        deadline = time.monotonic() + self._session.timeout * may_wait
        while not (future := self._session.offer(value, deadline_ns, is_query)):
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
