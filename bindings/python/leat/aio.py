# SPDX-License-Identifier: Apache-2.0
"""The interface for asyncio. Its classes mirror those of leat, which have the documentation."""
from __future__ import annotations

import asyncio
import os
import time
import weakref
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from contextlib import AsyncExitStack, suppress
from functools import partial
from typing import Any, Generic, Optional, Self, TypeVar, cast

from . import _native, _server
from ._appends import Flight, finish, flush
from ._caller import RETRY_SECONDS, CallerBase, Link, Listeners, Route, Session, remote_route
from ._connection import DEFAULT_TIMEOUT, Operation, attach_slices, reconcile, time_left_ns, unknown_after
from ._events import EventReaderBase, EventRecord, EventStart, first_offset, output_log
from ._handles import READ_LIMIT, MemberBase, ReaderBase, StreamBase, TransactionBase, keyed
from ._hooks import checked
from ._loop import LoopConnection
from ._native import Record
from ._server import Role
from ._service import Event, S
from ._sessions import CallerSessionBase, SessionsBase, SharedState, SharedSession
from ._types import Batch, Bytes, Item, Level, Placement, Position, Settings, Start
from .errors import Closed, Error, Undelivered

R = TypeVar("R")


class Pending(Generic[R]):
    def __init__(self, connection: LoopConnection, flight: Flight) -> None:
        self._connection, self._flight = connection, flight

    async def result(self) -> R:
        return cast(R, await self._connection.run(self._flight.result()))


class Reader(ReaderBase[LoopConnection]):
    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Record:
        record = self._take() or await self._run(self._next())
        if record is None:
            raise StopAsyncIteration
        return record

    async def batch(self, limit: int = READ_LIMIT, *, timeout: float | None = None) -> Batch:
        return await self._run(self._batch(limit, timeout))

    async def _run(self, read: Operation[R]) -> R:
        await asyncio.sleep(0)  # a long log must not starve the other tasks
        return await self._connection.run(read)


class Member(Reader, MemberBase[LoopConnection]):
    async def renew(self, *, timeout: float | None = None) -> None:
        await self._connection.run(self._renew(timeout))

    async def commit(self, *, timeout: float | None = None) -> None:
        await Transaction(self._connection, self).commit(timeout=timeout)


class EventReader(EventReaderBase[LoopConnection]):
    def __init__(self, reader: Reader, next_offset: int) -> None:
        super().__init__(reader, next_offset)
        self._reader = reader

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> EventRecord:
        if event := await self.take():
            return event
        raise StopAsyncIteration

    async def take(self, *, timeout: float | None = None) -> EventRecord | None:
        timeouts = self._timeouts(timeout)
        while not (event := self._take()):
            with self._going_back():
                if not (batch := await self._reader.batch(timeout=next(timeouts))):
                    return None
            self._records.extend(batch)
        return event


class _Stream(StreamBase[LoopConnection], Generic[R]):
    async def append(self, value: Item | None, *, key: Bytes | None = None, at: int | None = None,
                     level: Level = "durable", timeout: float | None = None) -> R:
        return cast(R, await self._connection.run(finish(self._start_atomic((keyed(value, key),), at, level, timeout))))

    async def submit(self, value: Item | None, *, key: Bytes | None = None, at: int | None = None,
                     chained: bool = False, level: Level = "durable", timeout: float | None = None) -> Pending[R]:
        start = self._start_atomic((keyed(value, key),), at, level, timeout, True, chained)
        return Pending(self._connection, await self._connection.run(start))

    async def append_many(self, values: Iterable[Item], *, at: int | None = None, level: Level = "durable",
                          timeout: float | None = None) -> list[R]:
        return cast("list[R]", await self._connection.run(finish(self._start_many(values, at, level, timeout))))

    async def submit_many(self, values: Iterable[Item], *, at: int | None = None, chained: bool = False,
                          level: Level = "durable", timeout: float | None = None) -> Pending[list[R]]:
        start = self._start_many(values, at, level, timeout, True, chained)
        return Pending(self._connection, await self._connection.run(start))

    async def read(self, start: Start = "first", *, follow: bool = False, level: Level = "durable",
                   timeout: float | None = None) -> Reader:
        return Reader(self._connection, await self._connection.run(self._open(start, follow, level, timeout)), follow)


class Log(_Stream[Optional[int]]):
    async def append_batch(self, values: Iterable[Item], *, at: int | None = None, level: Level = "durable",
                           timeout: float | None = None) -> int | None:
        return cast("int | None", await self._connection.run(finish(self._start_atomic(values, at, level, timeout))))

    async def fence(self, epoch: int, *, timeout: float | None = None) -> None:
        await self._connection.run(finish(self._start_fence(epoch, timeout)))

    async def end(self, *, level: Level = "durable", timeout: float | None = None) -> int:
        return await self._connection.run(self._end(level, timeout))


class Topic(_Stream[Position]):
    async def refresh(self, *, timeout: float | None = None) -> int:
        return await self._connection.run(self._refresh(timeout))

    async def join(self, group: str, *, start: Start = "first", lease: float = 10,
                   timeout: float | None = None) -> Member:
        opened = await self._connection.run(self._open(start, True, "durable", timeout, group, lease))
        return Member(self._connection, opened, True)


class Transaction(TransactionBase[LoopConnection]):
    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None and self._is_open:
            await self.commit()
        self.abort()

    async def commit(self, *, timeout: float | None = None) -> None:
        await self._connection.run(self._commit(timeout))


class Caller(CallerBase):
    def __init__(self, session: Session) -> None:
        super().__init__(session)
        self._turn = asyncio.Lock()  # tasks that wait for room keep their order

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *details: object) -> None:
        try:
            await self.close()
        except Undelivered as error:
            reconcile(error, details)

    async def _start(self, value: Bytes, deadline_ns: int | None, is_query: bool) -> Future[bytes]:
        deadline = time.monotonic() + self._session.timeout
        async with self._turn:
            while not (future := self._session.offer(self._state, value, deadline_ns, is_query)):
                time_left_ns(deadline)
                await asyncio.sleep(RETRY_SECONDS)
        return future

    async def query(self, request: Bytes) -> bytes:
        return await asyncio.wrap_future(await self._start(request, None, True))

    async def call(self, value: Bytes, *, deadline_ns: int | None = None) -> bytes:
        future = await self._start(value, deadline_ns, False)
        try:
            return await asyncio.wrap_future(future)
        except asyncio.CancelledError as interruption:
            raise unknown_after(interruption)

    async def close(self) -> None:
        await asyncio.sleep(0)  # tasks that were created before start their calls
        async with self._turn:
            await asyncio.to_thread(self._session.close)


class CallerSession(CallerSessionBase, Caller):
    def __init__(self, owner: SessionsBase, state: SharedState) -> None:
        super().__init__(owner, state)
        self._turn = asyncio.Lock()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Event:
        with suppress(Closed):
            if event := await self.next_event():
                return event
        raise StopAsyncIteration

    async def next_event(self, *, timeout: float | None = None) -> Event | None:
        arrived = asyncio.Event()
        with self._watching(partial(asyncio.get_running_loop().call_soon_threadsafe, arrived.set)):
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout):
                    while not (event := self._take()):
                        await arrived.wait()
                        arrived.clear()
                    return event
        return None

    async def close(self) -> None:
        await asyncio.sleep(0)  # tasks that were created before start their calls
        self._discard_events()  # or those calls might never find room
        async with self._turn:
            await asyncio.wrap_future(self._begin_close())


class Sessions(SessionsBase):
    """To open many sessions at once, gather their open()."""

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *details: object) -> None:
        try:
            await self.close()
        except Undelivered as error:
            reconcile(error, details)

    async def open(self, label: str = "", *, session_timeout: float | None = None, user: str | None = None,
                   password: str | None = None) -> CallerSession:
        deadline = time.monotonic() + self._shared.timeout
        while not (state := self._shared.add(label, session_timeout, user, password)):
            time_left_ns(deadline)
            await asyncio.sleep(RETRY_SECONDS)
        try:
            await asyncio.wrap_future(state.opened)
        except asyncio.CancelledError:
            self._shared.begin_close(state)
            raise
        return CallerSession(self, state)

    async def close(self) -> None:
        await asyncio.sleep(0)  # tasks that were created before start their calls
        await asyncio.to_thread(self._shared.close)


def _listeners_here(on_event: Callable[[Event], object] | None,
                    on_connection: Callable[[Link], object] | None) -> Listeners:
    soon: Callable[..., object] = asyncio.get_running_loop().call_soon_threadsafe
    on_event, on_connection = checked("on_event", on_event), checked("on_connection", on_connection)
    return Listeners(on_event and partial(soon, on_event), on_connection and partial(soon, on_connection))


class Server(Generic[S]):
    """The service runs on a thread of the loop's executor. Cancelling run() stops it."""

    def __init__(self, server: _server.Server[S]) -> None:
        self._server = server

    async def run(self) -> None:
        try:
            await asyncio.to_thread(self._server.run)
        finally:
            self.stop()

    def stop(self) -> None:
        self._server.stop()

    async def read(self, look: Callable[[S], R], *, timeout: float | None = None) -> R:
        return await asyncio.to_thread(lambda: self._server.read(look, timeout=timeout))


class Client:
    def __init__(self, connection: LoopConnection) -> None:
        self._connection = connection
        self._callers: weakref.WeakSet[Caller | Sessions] = weakref.WeakSet()
        self._servers: weakref.WeakSet[Server[Any]] = weakref.WeakSet()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *details: object) -> None:
        try:
            await self.close()
        except Undelivered as error:
            reconcile(error, details)

    async def flush(self, *, timeout: float | None = None) -> None:
        await asyncio.sleep(0)  # tasks that were created before start their appends
        await self._connection.run(flush(self._connection, timeout))

    async def close(self, *, timeout: float | None = None) -> None:
        async with AsyncExitStack() as stack:
            stack.push_async_callback(self._connection.close, timeout)
            for server in self._servers:
                stack.callback(server.stop)
            for caller in self._callers:
                stack.push_async_callback(caller.close)

    async def service(self, name: str, *, label: str = "", timeout: float | None = None, session_timeout: float = 10,
                      in_flight_max: int = 4096, on_event: Callable[[Event], object] | None = None,
                      on_connection: Callable[[Link], object] | None = None, direct_replies: bool = False,
                      queries_only: bool = False) -> Caller:
        """The listeners run in this event loop."""
        self._connection.check()
        listeners = _listeners_here(on_event, on_connection)
        caller = await asyncio.to_thread(lambda: Caller(Session(
            Route(self._connection.socket, direct_replies), name, label,
            self._connection.timeout if timeout is None else timeout, session_timeout, in_flight_max, listeners,
            queries_only)))
        self._callers.add(caller)
        return caller

    async def sessions(self, name: str, *, timeout: float | None = None, session_timeout: float = 10,
                       in_flight_max: int = 4096, events: bool = False,
                       on_connection: Callable[[Link], object] | None = None, direct_replies: bool = False) -> Sessions:
        """The listener runs in this event loop."""
        self._connection.check()
        listener = _listeners_here(None, on_connection).on_connection
        sessions = await asyncio.to_thread(lambda: Sessions(SharedSession(
            Route(self._connection.socket, direct_replies), name,
            self._connection.timeout if timeout is None else timeout, session_timeout, in_flight_max, events,
            listener)))
        self._callers.add(sessions)
        return sessions

    async def events(self, name: str, start: EventStart = "first", *, follow: bool = False,
                     timeout: float | None = None) -> EventReader:
        with output_log(name) as output:
            log = await self.log(output, timeout=timeout)
        start = await log.end(timeout=timeout) if start == "end" else start
        next_offset = first_offset(start)
        return EventReader(await log.read(start, follow=follow, timeout=timeout), next_offset)

    async def server(self, name: str, factory: Callable[[], S], *, on_role: Callable[[Role], object] | None = None,
                     on_connection: Callable[[bool], object] | None = None) -> Server[S]:
        """The listeners run in this event loop."""
        self._connection.check()
        soon: Callable[..., object] = asyncio.get_running_loop().call_soon_threadsafe
        on_role, on_connection = checked("on_role", on_role), checked("on_connection", on_connection)
        server = await asyncio.to_thread(lambda: Server(_server.Server(
            self._connection.socket, name, factory, self._connection.timeout, on_role and partial(soon, on_role),
            on_connection and partial(soon, on_connection))))
        self._servers.add(server)
        return server

    async def serve(self, name: str, factory: Callable[[], S]) -> None:
        await (await self.server(name, factory)).run()

    def is_node_up(self) -> bool:
        return self._connection.is_in(_native.STATE_NODE_UP)

    def is_in_contact(self) -> bool:
        return self._connection.is_in_contact()

    async def log(self, name: str, *, timeout: float | None = None) -> Log:
        rows = await self._connection.run(self._connection.admin(_native.ADMIN_LOG_OPEN, timeout, name))
        return Log(self._connection, name, log=rows[0][1])

    async def topic(self, name: str, *, timeout: float | None = None) -> Topic:
        call = self._connection.call(partial(_native.topic_open, self._connection.handle, name), "topic", timeout)
        return Topic(self._connection, name, topic=await self._connection.run(call))

    def transaction(self, member: Member | None = None) -> Transaction:
        return Transaction(self._connection, member)

    async def create_log(self, name: str, settings: Settings = Settings(), *, timeout: float | None = None) -> None:
        await self._connection.run(self._connection.admin(_native.ADMIN_LOG_CREATE, timeout, name, 0, settings))

    async def delete_log(self, name: str, *, timeout: float | None = None) -> None:
        await self._connection.run(self._connection.admin(_native.ADMIN_LOG_DELETE, timeout, name))

    async def create_topic(self, name: str, partitions: int, settings: Settings = Settings(), *,
                           timeout: float | None = None) -> None:
        call = self._connection.admin(_native.ADMIN_TOPIC_CREATE, timeout, name, partitions, settings)
        await self._connection.run(call)

    async def grow_topic(self, name: str, partitions: int, *, timeout: float | None = None) -> None:
        await self._connection.run(self._connection.admin(_native.ADMIN_TOPIC_GROW, timeout, name, partitions))

    async def delete_topic(self, name: str, *, timeout: float | None = None) -> None:
        await self._connection.run(self._connection.admin(_native.ADMIN_TOPIC_DELETE, timeout, name))

    async def logs(self, *, timeout: float | None = None) -> list[str]:
        return await self._connection.run(self._connection.logs(timeout))

    async def topics(self, *, timeout: float | None = None) -> dict[str, int]:
        return await self._connection.run(self._connection.topics(timeout))

    async def placements(self, *, timeout: float | None = None) -> dict[str, Placement]:
        return await self._connection.run(self._connection.placements(timeout))


async def attach(socket: str | os.PathLike[str] | None = None, *, timeout: float = DEFAULT_TIMEOUT,
                 in_flight_max: int = 4096, linger: float = 0) -> Client:
    slices = attach_slices(timeout)
    slice_ns = next(slices)
    while True:
        try:
            connection = await asyncio.to_thread(LoopConnection, socket, timeout, in_flight_max, slice_ns, linger)
        except Error as error:
            slice_ns = slices.send(error)
        else:
            connection.watch()
            return Client(connection)


async def connect(name: str, gateways: str | Iterable[str], *, user: str | None = None, password: str | None = None,
                  ca_file: str | os.PathLike[str] | None = None, tls: bool = False, label: str = "",
                  timeout: float = DEFAULT_TIMEOUT, session_timeout: float = 10, in_flight_max: int = 4096,
                  on_event: Callable[[Event], object] | None = None,
                  on_connection: Callable[[Link], object] | None = None, queries_only: bool = False) -> Caller:
    route, listeners = remote_route(gateways, user, password, ca_file, tls), _listeners_here(on_event, on_connection)
    return await asyncio.to_thread(lambda: Caller(Session(
        route, name, label, timeout, session_timeout, in_flight_max, listeners, queries_only)))


async def connect_sessions(name: str, gateways: str | Iterable[str], *, user: str | None = None,
                           password: str | None = None, ca_file: str | os.PathLike[str] | None = None,
                           tls: bool = False, timeout: float = DEFAULT_TIMEOUT, session_timeout: float = 10,
                           in_flight_max: int = 4096, events: bool = False,
                           on_connection: Callable[[Link], object] | None = None) -> Sessions:
    route, listeners = remote_route(gateways, user, password, ca_file, tls), _listeners_here(None, on_connection)
    return await asyncio.to_thread(lambda: Sessions(SharedSession(
        route, name, timeout, session_timeout, in_flight_max, events, listeners.on_connection)))
