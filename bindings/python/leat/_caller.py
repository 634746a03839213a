# SPDX-License-Identifier: Apache-2.0
"""Calls to a replicated service. A caller has one thread that completes its futures and runs its listeners."""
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
_POLL_NS = 2 ** 62  # a close wakes the poll
_REFUSALS = {_native.ETOOBIG: "", _native.EINVAL: "this caller is only for queries",
             _native.EVERSION: "a deadline needs the service's format 2: see 'leat service info'"}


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


class State:
    """One session's calls. The handle is 0 for a caller's only session."""

    def __init__(self, handle: int) -> None:
        self.handle = handle
        self.futures: dict[int, Future[bytes]] = {}
        self.end: Error | None = None  # it takes no more calls


class Session:
    """A caller of libleat-service, and its thread. `changed` guards it and its states."""

    def __init__(self, route: Route, name: str, label: str, timeout: float, session_timeout: float,
                 in_flight_max: int, listeners: Listeners, queries_only: bool, flags: int = 0) -> None:
        self.timeout, self.pid = timeout, os.getpid()
        self.listeners = Listeners(checked("on_event", listeners.on_event),
                                   checked("on_connection", listeners.on_connection))
        self.changed = threading.Condition()
        self.has_many = bool(flags & _native.CALLER_SESSIONS)
        self.states = {} if self.has_many else {0: State(0)}
        self.pending = 0  # the futures of all states
        self.queries: dict[int, Future[bytes]] = {}
        self.offers = self.lost = 0
        self.is_closing = False
        self.end: Error | None = None
        flags |= (_native.CALLER_EVENTS * any(listeners) | _native.CALLER_DIRECT * bool(route.is_direct) |
                  _native.CALLER_TLS * route.has_tls | _native.CALLER_QUERIES_ONLY * bool(queries_only))
        self.handle, self.id = _native.caller_open(
            route.socket, name, label, flags, nanoseconds("timeout", timeout) or 1,
            nanoseconds("session_timeout", session_timeout) or 1, unsigned("in_flight_max", in_flight_max, 32),
            route.gateways, route.user, route.password, route.ca_file)
        self.thread = threading.Thread(target=self.run, name="leat-caller", daemon=True)
        self.thread.start()

    def control(self, handle: int, flag: int) -> None:
        """Under the lock."""
        if not self.end:
            _native.caller_offer(self.handle, handle, flag, b"", 0)

    def check_process(self) -> None:
        if os.getpid() != self.pid:
            raise Forked(_native.EFORK)

    def check_open(self, state: State | None = None) -> None:
        if self.is_closing:
            raise Closed(_native.ECLOSED, 0, "the caller is closed")
        if end := self.end or state and state.end:
            raise error_of(end.code, explanation=end.explanation)

    def offer(self, state: State, value: Bytes, deadline_ns: int | None, is_query: bool) -> Future[bytes] | None:
        """None: there is no room now."""
        self.check_process()
        future: Future[bytes] = Future()
        future.set_running_or_notify_cancel()  # a call cannot be taken back
        with self.changed:
            self.check_open(state)
            number = (_native.caller_query(self.handle, state.handle, value, not self.queries) if is_query else
                      _native.caller_offer(self.handle, state.handle, 0, value, deadline_number(deadline_ns)))
            if number > 0:
                (self.queries if is_query else state.futures)[number] = future
                self.pending += not is_query
            self.offers += number not in _REFUSALS  # the thread also learns why a session has ended
            self.changed.notify()
        if number == _native.ENOSESSION and self.has_many:  # it may be paused before the reason
            raise error_of(number, explanation="the session has ended")
        if number in _REFUSALS:
            raise error_of(number, explanation=_REFUSALS[number])
        return future if number > 0 else None

    def run(self) -> None:
        try:
            while self.has_work():
                for row in _native.caller_poll(self.handle, self.has_many, _POLL_NS):
                    self.deliver(*row)
        except Error as error:
            with self.changed:
                self.end = error
            link: Link = "ended"
            _tell(self.listeners.on_connection, link)
        finally:
            with self.changed:
                self.end = end = self.end or Closed(_native.ECLOSED, 0, "the caller is closed")
            _native.service_close(self.handle)
            for state in list(self.states.values()):
                self.finish(state, end)
            for future in list(self.queries.values()):
                future.set_exception(Closed(_native.ECLOSED, 0, "the caller is closed"))

    def finish(self, state: State, why: Error) -> None:
        for future in list(state.futures.values()):
            future.set_exception(OutcomeUnknown(_native.ECLOSED))

    def has_work(self) -> bool:
        with self.changed:
            self.changed.wait_for(lambda: self.pending or self.queries or self.offers or self.is_closing or
                                  self.has_many or any(self.listeners))
            self.offers = 0
            return bool(self.pending or self.queries) or not self.is_closing

    def take(self, state: State, number: int) -> Future[bytes] | None:
        """Under the lock. None: the call was given up."""
        future = state.futures.pop(number, None)
        self.pending -= future is not None
        return future

    def give_up(self, state: State, future: Future[bytes]) -> None:
        """So that the close does not wait for it."""
        with self.changed:
            self.take(state, next((number for number, kept in state.futures.items() if kept is future), 0))
            self.control(0, _native.REQUEST_WAKE)

    def deliver(self, handle: int, kind: int, code: int, number: int, value: bytes, key: bytes | None) -> None:
        if kind == _native.REPLY_EVENT:
            return _tell(self.listeners.on_event, Event(value, key, self.id))
        if kind == _native.REPLY_CONNECTION:
            link: Link = "down" if code else "up"
            return _tell(self.listeners.on_connection, link)
        with self.changed:
            future = (self.queries.pop(number, None) if kind == _native.REPLY_QUERY else
                      self.take(self.states[handle], number)) or Future()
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
            self.control(0, _native.REQUEST_WAKE)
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
        self._session, self._state, self.session = session, session.states[0], session.id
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
        while not (future := self._session.offer(self._state, value, deadline_ns, is_query)):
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
            self._session.give_up(self._state, future)
            raise unknown_after(interruption)

    def close(self) -> None:
        """Waits for the pending calls, and closes the session. Raises Undelivered if some got no reply."""
        self._session.close()
