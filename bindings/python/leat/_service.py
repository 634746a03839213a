# SPDX-License-Identifier: Apache-2.0
"""The class of a replicated service, and the dispatch of libleat-service's inputs to it."""
from __future__ import annotations

import os
import traceback
from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import BinaryIO, ClassVar, Generic, Literal, NamedTuple, TypeAlias, TypeVar, cast

from . import _native
from ._failures import log_failure
from ._hooks import check_function, check_result, is_from_signal
from ._types import Bytes, unsigned
from .errors import Error, error_of

# Why a session has ended.
CloseReason: TypeAlias = Literal["caller", "expired", "service", "operator"]
_CLOSERS: dict[int, CloseReason] = {
    _native.CLOSED_BY_CALLER: "caller", _native.CLOSED_BY_SERVICE: "service", _native.CLOSED_BY_OPERATOR: "operator"}


class Command(NamedTuple):
    """What Service.apply() gets. Only a plain record of NAME.in can have a key."""
    value: bytes
    key: bytes | None = None


class Event(NamedTuple):
    """What a service has emitted. With a session, that session's caller gets it too."""
    value: bytes
    key: bytes | None = None
    session: int | None = None


class Input(NamedTuple):
    """struct leat_input"""
    kind: int
    code: int
    data: bytes
    key: bytes | None
    offset: int
    time_ns: int
    version: int
    session: int
    id: int
    deadline_ns: int
    user: int
    instance: int


class Context:
    """Describes one input, and acts for it. It is valid until the method that got it returns.

    `time_ns` is the log time since 1970, and the service's only clock. `offset` is that of the record in NAME.in, and
    `version` that of the logic in force. `session` and its uid `user` are None for a plain record or a timer.
    """
    __slots__ = "_handle", "offset", "time_ns", "version", "session", "user", "deadline_ns", "close_reason"

    def __init__(self, handle: _native._Handle, given: Input) -> None:
        self._handle: _native._Handle | None = handle
        self.offset, self.time_ns, self.version = given.offset, given.time_ns, given.version
        self.session = given.session or None
        self.user = given.user if given.session else None
        self.deadline_ns = given.deadline_ns  # of the timer that fires
        self.close_reason: CloseReason | None = None  # in on_session_close()

    def _act(self, kind: int, data: Bytes = b"", key: Bytes | None = None, number: int = 0, time_ns: int = 0) -> bool:
        if self._handle is None:
            raise error_of(_native.EINVAL, explanation="a context is valid only until its method returns")
        result = _native.server_act(self._handle, kind, data, key, number, time_ns)
        if result == _native.ETOOBIG:
            raise error_of(result, explanation="an event with its key is larger than 1 MiB less 256 bytes")
        if result < 0:
            raise error_of(result, explanation="only apply() can reply, and only once" * (result == _native.EINVAL))
        return result == 1

    def reply(self, value: Bytes) -> None:
        """Answers the command, at most once. Without it, the caller gets an empty reply."""
        self._act(_native.ACT_REPLY, value)

    def reject(self, reason: str) -> None:
        """Gives the caller Rejected instead of a reply. Changes of the state, events and timers are not undone."""
        self._act(_native.ACT_REJECT, reason.encode(errors="replace"))

    def emit(self, value: Bytes, key: Bytes | None = None, *, session: int | None = None) -> None:
        """Publishes an event exactly once. With a session, its caller gets the event too."""
        self._act(_native.ACT_EMIT, value, key, unsigned("session", session or 0))

    def schedule(self, timer: int, deadline_ns: int) -> bool:
        """Sets or moves a timer, in log time. Returns whether it existed."""
        return self._act(_native.ACT_SCHEDULE, b"", None, unsigned("timer", timer),
                         min(max(deadline_ns, 0), 2 ** 64 - 1))

    def cancel(self, timer: int) -> bool:
        """Cancels a timer, and returns whether it existed."""
        return self._act(_native.ACT_CANCEL, b"", None, unsigned("timer", timer))

    def close_session(self, session: int) -> bool:
        """Closes a session, and returns whether it was open. on_session_close() follows this input and its reply."""
        return self._act(_native.ACT_CLOSE, b"", None, unsigned("session", session))


class Service(ABC):
    """A deterministic state machine. Its methods run on one thread, and cannot be async. An exception stops the
    process."""
    VERSION: ClassVar[int] = 1  # the newest logic that the class has; context.version is the one in force

    @abstractmethod
    def apply(self, command: Command, context: Context) -> None:
        """Handles a call, or a plain record of NAME.in."""

    def on_timer(self, timer: int, context: Context) -> None:
        """The timer has fired, and no longer exists."""

    def on_session_open(self, label: str, context: Context) -> None:
        """A caller has connected as context.session."""

    def on_session_close(self, expired: bool, context: Context) -> None:
        """context.session has ended. `expired` is true unless its caller closed it: see context.close_reason."""

    def on_version(self, context: Context) -> None:
        """An operator has raised context.version."""

    def snapshot(self, file: BinaryIO) -> None:
        """Writes the state. Without this method and restore(), each start replays all commands."""
        raise NotImplementedError("the service defines restore(), but no snapshot()")

    def restore(self, file: BinaryIO) -> None:
        """Reads a snapshot into a new instance."""
        raise NotImplementedError("the service defines snapshot(), but no restore()")


class QueryHandler(ABC):
    """A service that also inherits from this class answers queries."""

    @abstractmethod
    def query(self, request: bytes, user: int) -> Bytes:
        """Returns the answer for the uid `user`. It must not change the state. An exception fails only this query:
        its caller gets Rejected with the exception's text, and the logger "leat" gets its traceback."""


S = TypeVar("S", bound=Service)
_HOOKS = "apply", "on_timer", "on_session_open", "on_session_close", "on_version", "snapshot", "restore"


def _reason_of(error: BaseException) -> bytes:
    """Raises the error again if it is a signal's, and not the service's."""
    if is_from_signal(error):
        raise error
    try:
        text = "".join(traceback.format_exception_only(type(error), error)).strip()
    except Exception:  # its class is faulty too
        text = type(error).__name__
    return text.encode(errors="replace")


def _call(service: Service, hook: str, *arguments: object) -> None:
    check_result(f"{type(service).__name__}.{hook}()", getattr(service, hook)(*arguments))


class Machine(Generic[S]):
    """A native server, and the instances that its inputs go to."""

    def __init__(self, socket: str | None, name: str, factory: Callable[[], S], flags: int = 0) -> None:
        if isinstance(factory, Service) or not isinstance(sample := factory(), Service):
            raise TypeError("expected a subclass of leat.Service, or a function that returns a new instance of one")
        for hook in _HOOKS + ("query",) * isinstance(sample, QueryHandler):
            check_function(f"{type(sample).__name__}.{hook}()", getattr(sample, hook))
        if type(sample).snapshot is Service.snapshot and type(sample).restore is Service.restore:
            flags |= _native.SERVER_NO_SNAPSHOTS
        flags |= _native.SERVER_QUERIES * isinstance(sample, QueryHandler)
        self.factory, self.instances = factory, [sample, sample]
        self.cause: BaseException | None = None
        self.handle = _native.server_open(socket, name, flags, unsigned("VERSION", sample.VERSION))

    def step(self, timeout_ns: int) -> Input:
        """Takes the next input, and gives it to the service if it is the service's."""
        try:
            given = Input._make(_native.server_next(self.handle, timeout_ns))
        except Error as error:
            raise error from self.cause
        self.cause = None
        try:
            if given.kind in (_native.INPUT_SNAPSHOT, _native.INPUT_RESTORE):
                self.transfer(given)
            elif given.kind == _native.INPUT_COMMAND:
                self.apply(self.instances[given.instance], given)
            elif given.kind == _native.INPUT_QUERY:
                self.answer(cast(QueryHandler, self.instances[0]), given.user)
            elif 0 < given.kind <= _native.INPUT_VERSION:
                self.notify(self.instances[given.instance], given)
        except BaseException as error:
            _native.server_act(self.handle, _native.ACT_FAIL, _reason_of(error), None, 0, 0)
            self.cause = error
        return given

    def apply(self, service: S, given: Input) -> None:
        handle, key, index = self.handle, given.key, 0
        while (begun := _native.server_begin(handle, index)) is not None:
            value, session, user = begun
            context = Context(handle, given)
            context.offset += index
            if session:
                context.session, context.user = session, user
            apply: Callable[[Command, Context], object] = service.apply
            try:
                if apply(tuple.__new__(Command, (value, key)), context) is not None:  # Command() runs Python code
                    raise TypeError("apply() must not be async or return a value: use context.reply()")
            finally:
                context._handle = None
            index += 1

    def answer(self, service: QueryHandler, user: int) -> None:
        handle, index = self.handle, 0
        while (begun := _native.server_begin(handle, index)) is not None:
            try:
                _native.server_act(handle, _native.ACT_REPLY, service.query(begun[0], user), None, 0, 0)
            except BaseException as error:
                _native.server_act(handle, _native.ACT_REJECT, _reason_of(error), None, 0, 0)
                log_failure(f"a query of uid {user} failed", error)
            index += 1

    def notify(self, service: S, given: Input) -> None:
        context = Context(self.handle, given)
        try:
            if given.kind == _native.INPUT_TIMER:
                _call(service, "on_timer", given.id, context)
            elif given.kind == _native.INPUT_SESSION_OPEN:
                _call(service, "on_session_open", given.data.decode(errors="replace"), context)
            elif given.kind == _native.INPUT_SESSION_CLOSE:
                context.close_reason = _CLOSERS.get(given.code, "expired")
                _call(service, "on_session_close", given.code != 0, context)
            else:
                _call(service, "on_version", context)
        finally:
            context._handle = None

    def transfer(self, given: Input) -> None:
        if given.kind == _native.INPUT_SNAPSHOT:
            with os.fdopen(os.dup(given.code), "wb") as sink:
                _call(self.instances[given.instance], "snapshot", sink)
            return
        service = self.factory()
        if any(service is known for known in self.instances):
            raise TypeError("the factory must return a new instance each time")
        self.instances[given.instance] = service
        if given.code >= 0:
            with os.fdopen(os.dup(given.code), "rb") as source:
                _call(service, "restore", source)
