# SPDX-License-Identifier: Apache-2.0
"""Many sessions on one caller and its thread. Each keeps its own events, so that a slow consumer delays no other."""
from __future__ import annotations

import threading
import time
import weakref
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from typing import Self, TypeVar

from . import _native
from ._caller import RETRY_SECONDS, Caller, CallerBase, State, Link, Listeners, Route, Session
from ._connection import reconcile, time_left_ns
from ._service import Event
from ._types import nanoseconds
from .errors import Closed, Error, Forked, Undelivered, error_of

T = TypeVar("T")
_QUEUE_BYTES = 256 << 10  # with more in its queue of events, a session pauses until half of that is left
_EVENT_OVERHEAD_BYTES = 64


def _running(future: Future[T]) -> Future[T]:
    future.set_running_or_notify_cancel()
    return future


def _bytes_of(value: bytes, key: bytes | None) -> int:
    return _EVENT_OVERHEAD_BYTES + len(value) + len(key or b"")


class SharedState(State):
    def __init__(self, handle: int) -> None:
        super().__init__(handle)
        self.id = self.event_bytes = 0
        self.opened: Future[None] = _running(Future())
        self.closed: Future[None] = _running(Future())
        self.events: deque[tuple[bytes, bytes | None]] = deque()  # the first ones can precede the id
        self.is_paused = self.is_discarding = False
        self.watchers: list[Callable[[], object]] = []

    def notify(self) -> None:
        for watcher in self.watchers:
            with suppress(RuntimeError):  # its event loop is closed
                watcher()


class SharedSession(Session):
    def __init__(self, route: Route, name: str, timeout: float, session_timeout: float, in_flight_max: int,
                 has_events: bool, on_connection: Callable[[Link], object] | None) -> None:
        self.has_events = bool(has_events)
        super().__init__(route, name, "", timeout, session_timeout, in_flight_max, Listeners(None, on_connection),
                         False, _native.CALLER_SESSIONS | _native.CALLER_EVENTS * self.has_events)

    def add(self, label: str, session_timeout: float | None, user: str | None,
            password: str | None) -> SharedState | None:
        """None: there is no room now."""
        self.check_process()
        timeout_ns = 0 if session_timeout is None else nanoseconds("session_timeout", session_timeout) or 1
        with self.changed:
            self.check_open()
            if (handle := _native.caller_add(self.handle, label, timeout_ns, user, password)) == _native.EAGAIN:
                return None
            if handle < 0:
                raise error_of(handle)
            state = self.states[handle] = SharedState(handle)
            return state

    def regulate(self, state: SharedState) -> None:
        is_full = state.event_bytes > (_QUEUE_BYTES // 2 if state.is_paused else _QUEUE_BYTES)
        if is_full != state.is_paused:
            state.is_paused = is_full
            self.control(state.handle, _native.REQUEST_PAUSE if is_full else _native.REQUEST_CONTINUE)

    def take_event(self, state: SharedState) -> Event | None:
        with self.changed:
            if state.events:
                value, key = state.events.popleft()
                state.event_bytes -= _bytes_of(value, key)
                self.regulate(state)
                return Event(value, key, state.id)
            if state.end:
                raise error_of(state.end.code, explanation=state.end.explanation)
            return None

    def discard_events(self, state: SharedState) -> None:
        self.check_process()
        with self.changed:
            state.is_discarding, state.event_bytes = True, 0
            state.events.clear()
            self.regulate(state)

    def begin_close(self, state: SharedState) -> None:
        self.discard_events(state)
        with self.changed:
            if not state.end:
                self.control(state.handle, _native.REQUEST_CLOSE)
            state.end = Closed(_native.ECLOSED, 0, "the session is closed")
            state.notify()

    def deliver(self, handle: int, kind: int, code: int, number: int, value: bytes, key: bytes | None) -> None:
        if kind not in (_native.REPLY_EVENT, _native.REPLY_OPENED, _native.REPLY_CLOSED):
            return super().deliver(handle, kind, code, number, value, key)
        with self.changed:
            state = self.states.pop(handle) if kind == _native.REPLY_CLOSED else self.states[handle]
            assert isinstance(state, SharedState)
            if kind == _native.REPLY_EVENT and self.has_events and not state.is_discarding:
                state.events.append((value, key))
                state.event_bytes += _bytes_of(value, key)
                self.regulate(state)
                state.notify()
        if kind == _native.REPLY_OPENED:
            state.id = number
            state.opened.set_result(None)
        elif kind == _native.REPLY_CLOSED:
            if code and state.id:  # as for a Caller, the cause is only in the text
                code = _native.ENOSESSION
            code = _native.EAGAIN if code == _native.EDEADLINE else code or _native.ECLOSED
            self.finish(state, error_of(code, explanation=value.decode(errors="replace")))

    def finish(self, state: State, why: Error) -> None:
        assert isinstance(state, SharedState)
        with self.changed:
            state.end = end = state.end or why
            state.notify()
        super().finish(state, why)
        if not state.opened.done():
            state.opened.set_exception(error_of(end.code, explanation=end.explanation))
        state.closed.set_result(None)

    def close(self) -> None:
        with suppress(Forked):
            self.check_process()
            with self.changed:
                self.is_closing = True
                for state in list(self.states.values()):  # the calls of a paused one would not end
                    assert isinstance(state, SharedState)
                    self.begin_close(state)
        super().close()


class SessionsBase:
    def __init__(self, shared: SharedSession) -> None:
        self._shared = shared
        weakref.finalize(self, shared.abandon)


class CallerSessionBase(CallerBase):
    _session: SharedSession
    _state: SharedState

    def __init__(self, owner: SessionsBase, state: SharedState) -> None:
        self._owner, self._session, self._state, self.session = owner, owner._shared, state, state.id

    @contextmanager
    def _watching(self, watcher: Callable[[], object]) -> Iterator[None]:
        if not self._session.has_events:
            raise RuntimeError("these sessions keep no events: make their handle with events=True")
        self._session.check_process()
        with self._session.changed:
            self._state.watchers.append(watcher)
        try:
            yield
        finally:
            with self._session.changed:
                self._state.watchers.remove(watcher)

    def _take(self) -> Event | None:
        return self._session.take_event(self._state)

    def _discard_events(self) -> None:
        self._session.discard_events(self._state)

    def _begin_close(self) -> Future[None]:
        self._session.begin_close(self._state)
        return self._state.closed


class CallerSession(CallerSessionBase, Caller):
    """One of many Sessions, with the methods of a Caller. Iterating gives its events until it is closed."""

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Event:
        with suppress(Closed):
            if event := self.next_event():
                return event
        raise StopIteration

    def next_event(self, *, timeout: float | None = None) -> Event | None:
        """Waits for the session's next event, or returns None after the timeout. SessionEnded follows the last event
        of an ended session. While 256 KiB of its events are not taken, the session's replies wait too."""
        if self._session.thread is threading.current_thread():
            raise RuntimeError("a listener cannot wait for an event")
        arrived, deadline = threading.Event(), None if timeout is None else time.monotonic() + timeout
        with self._watching(arrived.set):
            while not (event := self._take()):
                if not arrived.wait(None if deadline is None else deadline - time.monotonic()):
                    return None
                arrived.clear()
            return event

    def close(self) -> None:
        """Waits for the pending calls, and closes this session. It discards the events that were not taken."""
        with suppress(Forked):
            closed = self._begin_close()
            if self._session.thread is not threading.current_thread():
                closed.result()


class Sessions(SessionsBase):
    """Up to 4,096 sessions with a service, which share one connection and one thread. Each stays open until it or this
    handle is closed. Any thread."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *details: object) -> None:
        try:
            self.close()
        except Undelivered as error:
            reconcile(error, details)

    def open(self, label: str = "", *, session_timeout: float | None = None, user: str | None = None,
             password: str | None = None) -> CallerSession:
        """Opens a session, and waits until the service has seen it. Through gateways, it may have its own login."""
        if self._shared.thread is threading.current_thread():
            raise RuntimeError("a listener cannot wait for a session: use submit_open()")
        state = self._add(label, session_timeout, user, password)
        try:
            state.opened.result()
        except KeyboardInterrupt:
            self._shared.begin_close(state)
            raise
        return CallerSession(self, state)

    def submit_open(self, label: str = "", *, session_timeout: float | None = None, user: str | None = None,
                    password: str | None = None) -> Future[CallerSession]:
        """Starts open(), as Caller.submit() starts a call."""
        state = self._add(label, session_timeout, user, password)
        futures: list[Future[CallerSession]] = [_running(Future())]
        owners = [self]  # the state keeps the callback, which must not keep this handle from being collected

        def complete(opened: Future[None]) -> None:
            future, owner = futures.pop(), owners.pop()
            if error := opened.exception():
                future.set_exception(error)
            else:
                future.set_result(CallerSession(owner, state))
        result = futures[0]
        state.opened.add_done_callback(complete)
        return result

    def _add(self, label: str, session_timeout: float | None, user: str | None, password: str | None) -> SharedState:
        may_wait = self._shared.thread is not threading.current_thread()
        deadline = time.monotonic() + self._shared.timeout * may_wait
        while not (state := self._shared.add(label, session_timeout, user, password)):
            time_left_ns(deadline)
            time.sleep(RETRY_SECONDS)
        return state

    def close(self) -> None:
        """Waits for the pending calls, and closes all sessions. Raises Undelivered if some calls got no reply."""
        self._shared.close()
