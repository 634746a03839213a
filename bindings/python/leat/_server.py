# SPDX-License-Identifier: Apache-2.0
"""One process of a replicated service."""
from __future__ import annotations

import contextlib
import itertools
import logging
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, Generic, Literal, TypeAlias, TypeVar, get_args

from . import _native
from ._hooks import checked, is_from_signal
from ._service import Input, Machine, S
from ._types import nanoseconds
from .errors import Closed, Error, error_of

# What a process does for its service. Two processes can be publishers for a moment.
Role: TypeAlias = Literal["loading", "standby", "publisher", "halted"]
T = TypeVar("T")
_SIGNAL_NS = 200_000_000  # another thread may get the signal
_log = logging.getLogger("leat")


class Server(Generic[S]):
    """One process of a service. run() serves on the calling thread. Any other thread may read() and stop()."""

    def __init__(self, socket: str | None, name: str, factory: Callable[[], S], timeout: float,
                 on_role: Callable[[Role], object] | None, on_connection: Callable[[bool], object] | None) -> None:
        self.name, self._timeout = name, timeout
        self._on_role, self._on_connection = checked("on_role", on_role), checked("on_connection", on_connection)
        self._reads: dict[int, tuple[Callable[[S], Any], Future[Any]]] = {}
        self._tickets = itertools.count()
        self._turn = threading.Lock()  # whoever takes it closes the native server
        self._runner: threading.Thread | None = None
        self._is_stopped = False
        self._machine = Machine(socket, name, factory)

    def __del__(self) -> None:
        if hasattr(self, "_machine"):
            _native.service_close(self._machine.handle)

    def run(self) -> None:
        """Returns after stop(), and at the end of `leat service replay`. An exception of the service is the cause
        of a Rejected that names the offset. Differs means that this process alone gives other output."""
        if not self._turn.acquire(blocking=False):
            if self._is_stopped:
                return
            raise RuntimeError("a server runs only once")
        self._runner = threading.current_thread()
        try:
            while True:
                given = self._machine.step(_SIGNAL_NS)
                if given.kind >= _native.INPUT_SNAPSHOT:
                    self._notice(given)
        except Error as error:
            if error.code != _native.EEND:
                raise
        finally:
            self._end()

    def stop(self) -> None:
        """Makes run() return. A signal handler may call it."""
        self._is_stopped = True
        if self._turn.acquire(blocking=False):
            self._end()
        with contextlib.suppress(Closed):
            _native.server_ask(self._machine.handle, _native.ASK_STOP, 0, 0)

    def read(self, look: Callable[[S], T], *, timeout: float | None = None) -> T:
        """Calls `look` on the serving thread, once the state includes every command that was applied anywhere.
        It must not change the state."""
        if self._runner is threading.current_thread():
            raise RuntimeError("the serving thread cannot wait for a read")
        seconds = self._timeout if timeout is None else timeout
        future: Future[T] = Future()
        ticket, timeout_ns = next(self._tickets), nanoseconds("timeout", seconds)
        self._reads[ticket] = look, future
        try:
            _native.server_ask(self._machine.handle, _native.ASK_READ, ticket, timeout_ns)
            future.exception(timeout_ns / 1e9)
        except TimeoutError:
            raise _read_error(_native.EDEADLINE) from None
        finally:
            self._reads.pop(ticket, None)
        return future.result()

    def _notice(self, given: Input) -> None:
        if self._machine.cause:
            _log.error("%s: the snapshot or restore failed", self.name, exc_info=self._machine.cause)
        elif given.kind == _native.INPUT_ROLE:
            if given.data:
                _log.error("%s is halted: %s", self.name, given.data.decode(errors="replace"))
            if self._on_role:
                self._on_role(get_args(Role)[given.code])
        elif given.kind == _native.INPUT_CONNECTION and self._on_connection:
            self._on_connection(given.code == 1)
        elif given.kind == _native.INPUT_READ and (read := self._reads.pop(given.id, None)):
            try:
                if given.code:
                    raise _read_error(given.code)
                read[1].set_result(read[0](self._machine.instances[0]))
            except BaseException as error:
                if is_from_signal(error):
                    self._reads[given.id] = read  # so that _end() fails it
                    raise
                read[1].set_exception(error)

    def _end(self) -> None:
        _native.service_close(self._machine.handle)
        for _, future in list(self._reads.values()):
            future.set_exception(Closed(_native.ECLOSED, 0, "the server has stopped"))


def _read_error(code: int) -> Error:
    if code == _native.EDEADLINE:
        return error_of(_native.EAGAIN, explanation="the process has not caught up with a majority in time")
    return error_of(code)
