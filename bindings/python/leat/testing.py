# SPDX-License-Identifier: Apache-2.0
"""Drives a service in a unit test, without a cluster."""
from __future__ import annotations

import itertools
import weakref
from collections.abc import Callable
from typing import Generic

from . import _native
from ._caller import query_error
from ._service import Event, Input, Machine, QueryHandler, S
from ._types import Bytes, deadline_number, nanoseconds, unsigned
from .errors import Error, error_of

__all__ = ["Harness"]


class Harness(Generic[S]):
    """Runs two instances, and restores the second from its snapshot after each record. A method raises Differs if
    their outputs differ. An exception of the service passes through, and ends the harness."""

    def __init__(self, factory: Callable[[], S], *, time_ns: int = 0, snapshots: bool = True) -> None:
        """`factory` makes an instance with the empty state. The clock starts at `time_ns`. Turn `snapshots` off for a
        state that is too large to restore after each record."""
        self._machine = Machine(None, "", factory, _native.SERVER_TEST | _native.SERVER_NO_SNAPSHOTS * (not snapshots))
        weakref.finalize(self, _native.service_close, self._machine.handle)
        self._sessions = itertools.count(1)
        self.time_ns = time_ns
        self.events: list[Event] = []
        self._settle()

    @property
    def service(self) -> S:
        """The first instance, whose state a test may inspect."""
        return self._machine.instances[0]

    def call(self, value: Bytes, *, session: int | None = None, key: bytes | None = None,
             deadline_ns: int | None = None) -> bytes:
        """Returns the reply, or raises Rejected. Without a session, the command is a plain record, which has no
        deadline."""
        reply = self._feed(_native.INPUT_COMMAND, data=memoryview(value).tobytes(), key=key, session=session or 0,
                           deadline_ns=deadline_number(deadline_ns))
        if reply and reply.code:
            raise error_of(reply.code, reply.code != _native.EREJECTED, 0, reply.data.decode(errors="replace"))
        return reply.data if reply else b""

    def query(self, request: Bytes, *, user: int = 0) -> bytes:
        """Returns the answer, or raises Rejected. It raises Differs if the query has changed the state."""
        if not isinstance(self.service, QueryHandler):
            raise TypeError("the service does not inherit from leat.QueryHandler")
        answer = self._feed(_native.INPUT_QUERY, data=memoryview(request).tobytes(), user=unsigned("user", user, 32))
        assert answer
        if answer.code:
            raise query_error(answer.code, answer.data)
        return answer.data

    def advance(self, seconds: float) -> None:
        """Moves the clock, and fires each timer at its deadline."""
        self.time_ns += nanoseconds("seconds", seconds + 5e-10)
        self._feed(_native.INPUT_TIMER)

    def open_session(self, label: str = "", *, user: int = 0) -> int:
        """Opens a session for the uid `user`, and returns it. It does not expire by itself."""
        session = next(self._sessions)
        self._feed(_native.INPUT_SESSION_OPEN, data=label.encode(), session=session, user=unsigned("user", user, 32))
        return session

    def close_session(self, session: int, *, expired: bool = False) -> None:
        """Ends a session as its caller would, or else as if it had expired."""
        self._feed(_native.INPUT_SESSION_CLOSE, code=expired, session=session)

    def close_as_operator(self, session: int) -> None:
        """Acts as `leat service close`."""
        self._feed(_native.INPUT_SESSION_CLOSE, code=_native.CLOSED_BY_OPERATOR, session=session)

    def upgrade(self, version: int) -> None:
        """Raises the version in force, as `leat service upgrade` does."""
        self._feed(_native.INPUT_VERSION, version=unsigned("version", version))

    def _feed(self, kind: int, code: int = 0, data: bytes = b"", key: bytes | None = None, version: int = 0,
              session: int = 0, user: int = 0, deadline_ns: int = 0) -> Input | None:
        self._settle()
        _native.server_feed(self._machine.handle, kind, code, data, key, self.time_ns, version, session, user,
                            deadline_ns)
        return self._settle()

    def _settle(self) -> Input | None:
        reply = None
        try:
            while (given := self._machine.step(0)).kind:
                if given.kind == _native.INPUT_EVENT:
                    self.events.append(Event(given.data, given.key, given.session or None))
                elif given.kind == _native.INPUT_REPLY:
                    reply = given
        except Error as error:
            raise self._machine.cause or error from None
        return reply
