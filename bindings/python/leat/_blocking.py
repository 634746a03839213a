# SPDX-License-Identifier: Apache-2.0
"""The interface for threads. Times are seconds, and a timeout of None is the client's."""
from __future__ import annotations

import os
import weakref
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from functools import partial
from typing import Any, Generic, Optional, Self, TypeVar, cast

from . import _native
from ._appends import Flight, finish, flush
from ._caller import Caller, Link, Listeners, Route, Session, remote_route
from ._connection import DEFAULT_TIMEOUT, attach_slices, reconcile
from ._events import EventReaderBase, EventRecord, EventStart, first_offset, output_log
from ._handles import READ_LIMIT, MemberBase, ReaderBase, StreamBase, TransactionBase, keyed
from ._native import Record
from ._server import Role, Server
from ._service import Event, S
from ._sessions import Sessions, SharedSession
from ._threads import ThreadConnection
from ._types import Batch, Bytes, Item, Level, Placement, Position, Settings, Start
from .errors import Error, Undelivered

R = TypeVar("R")


class Pending(Generic[R]):
    """Appends that were started. They end by their timeout, whether or not anyone waits."""

    def __init__(self, connection: ThreadConnection, flight: Flight) -> None:
        self._connection, self._flight = connection, flight

    def result(self) -> R:
        """Waits for the outcome. It may be called again."""
        return cast(R, self._connection.run(self._flight.result()))


class Reader(ReaderBase[ThreadConnection]):
    """An iterator of records. It can go on after an error."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Record:
        record = self._take() or self._connection.run(self._next())
        if record is None:
            raise StopIteration
        return record

    def batch(self, limit: int = READ_LIMIT, *, timeout: float | None = None) -> Batch:
        """Waits for 1 to `limit` records. An empty batch is the end. A follower has no default timeout."""
        return self._connection.run(self._batch(limit, timeout))


class Member(Reader, MemberBase[ThreadConnection]):
    """A member of a group. Read or renew twice in each lease."""

    def renew(self, *, timeout: float | None = None) -> None:
        """Begins a new lease, without reading or committing. Any thread may call it."""
        self._connection.run(self._renew(timeout))

    def commit(self, *, timeout: float | None = None) -> None:
        """Stores the offsets behind all records that the member has given. After an error it is rewound."""
        Transaction(self._connection, self).commit(timeout=timeout)


class EventReader(EventReaderBase[ThreadConnection]):
    """An iterator of a service's events, for one thread. It can go on after an error, such as RolledBack for void
    output. To resume later, start at its bookmark()."""

    def __init__(self, reader: Reader, next_offset: int) -> None:
        super().__init__(reader, next_offset)
        self._reader = reader

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> EventRecord:
        if event := self.take():
            return event
        raise StopIteration

    def take(self, *, timeout: float | None = None) -> EventRecord | None:
        """Waits for the next event. None is the end. A follower has no default timeout."""
        timeouts = self._timeouts(timeout)
        while not (event := self._take()):
            with self._going_back():
                if not (batch := self._reader.batch(timeout=next(timeouts))):
                    return None
            self._records.extend(batch)
        return event


class _Stream(StreamBase[ThreadConnection], Generic[R]):
    def append(self, value: Item | None, *, key: Bytes | None = None, at: int | None = None,
               level: Level = "durable", timeout: float | None = None) -> R:
        """Appends a record, waits, and returns its place. With `at`, the log's next offset must be that one, or it
        raises ConditionFailed. After OutcomeUnknown, the record may be stored."""
        return cast(R, self._connection.run(finish(self._start_atomic((keyed(value, key),), at, level, timeout))))

    def submit(self, value: Item | None, *, key: Bytes | None = None, at: int | None = None,
               chained: bool = False, level: Level = "durable", timeout: float | None = None) -> Pending[R]:
        """Starts an append, and waits only for room. Appends keep the order of their calls.

        If `chained`, the client's previous append to the log must have met its condition, and end at `at`.
        A timeout of 0 does not wait for room, and gives the append the client's timeout.
        """
        start = self._start_atomic((keyed(value, key),), at, level, timeout, True, chained)
        return Pending(self._connection, self._connection.run(start))

    def append_many(self, values: Iterable[Item], *, at: int | None = None, level: Level = "durable",
                    timeout: float | None = None) -> list[R]:
        """Pipelines an append for each value. Raises Incomplete if any fails. With `at`, they form a chain."""
        return cast("list[R]", self._connection.run(finish(self._start_many(values, at, level, timeout))))

    def submit_many(self, values: Iterable[Item], *, at: int | None = None, chained: bool = False,
                    level: Level = "durable", timeout: float | None = None) -> Pending[list[R]]:
        """Starts append_many(), and waits only for room."""
        start = self._start_many(values, at, level, timeout, True, chained)
        return Pending(self._connection, self._connection.run(start))

    def read(self, start: Start = "first", *, follow: bool = False, level: Level = "durable",
             timeout: float | None = None) -> Reader:
        """Opens a reader. It ends at the present tail, unless it follows. `start` may be a Reader.bookmark()."""
        return Reader(self._connection, self._connection.run(self._open(start, follow, level, timeout)), follow)


class Log(_Stream[Optional[int]]):
    """An ordered sequence of records. An append returns its offset. That is None if the leader changed while several
    appends were in flight."""

    def append_batch(self, values: Iterable[Item], *, at: int | None = None, level: Level = "durable",
                     timeout: float | None = None) -> int | None:
        """Appends up to 1,024 records atomically, and returns the last one's offset."""
        return cast("int | None", self._connection.run(finish(self._start_atomic(values, at, level, timeout))))

    def fence(self, epoch: int, *, timeout: float | None = None) -> None:
        """Shuts out all clients with a lower epoch. Raises FencedOut unless `epoch` is above the log's."""
        self._connection.run(finish(self._start_fence(epoch, timeout)))

    def end(self, *, level: Level = "durable", timeout: float | None = None) -> int:
        """The next offset. It covers every append that any node acknowledged before the call."""
        return self._connection.run(self._end(level, timeout))


class Topic(_Stream[Position]):
    """Spreads records over partitions by their keys."""

    def refresh(self, *, timeout: float | None = None) -> int:
        """Makes appends use added partitions, and returns how many partitions there are."""
        return self._connection.run(self._refresh(timeout))

    def join(self, group: str, *, start: Start = "first", lease: float = 10,
             timeout: float | None = None) -> Member:
        """Joins a group. Only a new group uses `start`."""
        opened = self._connection.run(self._open(start, True, "durable", timeout, group, lease))
        return Member(self._connection, opened, True)


class Transaction(TransactionBase[ThreadConnection]):
    """As a context manager it commits at the end of the block, or aborts if the block raises."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None and self._is_open:
            self.commit()
        self.abort()

    def commit(self, *, timeout: float | None = None) -> None:
        """Appends all records, or none. After an error the member is rewound."""
        self._connection.run(self._commit(timeout))


class Client:
    """A connection to the node on this host. It survives restarts of that node."""

    def __init__(self, connection: ThreadConnection) -> None:
        self._connection = connection
        self._children: weakref.WeakSet[Caller | Sessions | Server[Any]] = weakref.WeakSet()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *details: object) -> None:
        try:
            self.close()
        except Undelivered as error:
            reconcile(error, details)

    def flush(self, *, timeout: float | None = None) -> None:
        """Waits for all earlier appends. Raises Undelivered for those that are late, or failed unnoticed."""
        self._connection.run(flush(self._connection, timeout))

    def close(self, *, timeout: float | None = None) -> None:
        """Flushes, and closes the client and all that it has opened. It does so also if it raises Undelivered."""
        with ExitStack() as stack:
            stack.callback(self._connection.close, timeout)
            for child in sorted(self._children, key=lambda child: not isinstance(child, Server)):
                stack.callback(child.stop if isinstance(child, Server) else child.close)

    def service(self, name: str, *, label: str = "", timeout: float | None = None, session_timeout: float = 10,
                in_flight_max: int = 4096, on_event: Callable[[Event], object] | None = None,
                on_connection: Callable[[Link], object] | None = None, direct_replies: bool = False,
                queries_only: bool = False) -> Caller:
        """Opens a session with a replicated service. `timeout` holds for that, and for each call. Direct replies
        come through shared memory from a process on the caller's node, if there is one, and are not logged.
        With `queries_only`, the caller opens no session, cannot call, and appends nothing."""
        self._connection.check()
        caller = Caller(Session(Route(self._connection.socket, direct_replies), name, label,
                                self._connection.timeout if timeout is None else timeout, session_timeout,
                                in_flight_max, Listeners(on_event, on_connection), queries_only))
        self._children.add(caller)
        return caller

    def sessions(self, name: str, *, timeout: float | None = None, session_timeout: float = 10,
                 in_flight_max: int = 4096, events: bool = False,
                 on_connection: Callable[[Link], object] | None = None, direct_replies: bool = False) -> Sessions:
        """Makes a handle for many sessions with a replicated service. The options are those of service(), and hold for
        each session. With `events`, each keeps its events for next_event()."""
        self._connection.check()
        sessions = Sessions(SharedSession(Route(self._connection.socket, direct_replies), name,
                                          self._connection.timeout if timeout is None else timeout, session_timeout,
                                          in_flight_max, events, on_connection))
        self._children.add(sessions)
        return sessions

    def events(self, name: str, start: EventStart = "first", *, follow: bool = False,
               timeout: float | None = None) -> EventReader:
        """Reads a replicated service's events, without its replies. It ends at the present tail, unless it follows."""
        with output_log(name) as output:
            log = self.log(output, timeout=timeout)
        start = log.end(timeout=timeout) if start == "end" else start
        next_offset = first_offset(start)
        return EventReader(log.read(start, follow=follow, timeout=timeout), next_offset)

    def server(self, name: str, factory: Callable[[], S], *, on_role: Callable[[Role], object] | None = None,
               on_connection: Callable[[bool], object] | None = None) -> Server[S]:
        """Joins a replicated service. `factory`, usually the class, makes a new instance for each restore."""
        self._connection.check()
        server = Server(self._connection.socket, name, factory, self._connection.timeout, on_role, on_connection)
        self._children.add(server)
        return server

    def serve(self, name: str, factory: Callable[[], S]) -> None:
        """Joins a replicated service, and serves on this thread until the client is closed."""
        self.server(name, factory).run()

    def is_node_up(self) -> bool:
        """Whether a node listens at the socket."""
        return self._connection.is_in(_native.STATE_NODE_UP)

    def is_in_contact(self) -> bool:
        """Whether the node runs, and knows a leader of each log that this client reads."""
        return self._connection.is_in_contact()

    def log(self, name: str, *, timeout: float | None = None) -> Log:
        """Opens a log. Raises NotFound if there is none of that name."""
        rows = self._connection.run(self._connection.admin(_native.ADMIN_LOG_OPEN, timeout, name))
        return Log(self._connection, name, log=rows[0][1])

    def topic(self, name: str, *, timeout: float | None = None) -> Topic:
        """Opens a topic. Raises NotFound if there is none of that name."""
        call = self._connection.call(partial(_native.topic_open, self._connection.handle, name), "topic", timeout)
        return Topic(self._connection, name, topic=self._connection.run(call))

    def transaction(self, member: Member | None = None) -> Transaction:
        """Begins an empty transaction. With a member, it also commits that member's offsets."""
        return Transaction(self._connection, member)

    def create_log(self, name: str, settings: Settings = Settings(), *, timeout: float | None = None) -> None:
        """Creates a log, and returns when it takes appends. Raises AlreadyExists if the name is taken."""
        self._connection.run(self._connection.admin(_native.ADMIN_LOG_CREATE, timeout, name, 0, settings))

    def delete_log(self, name: str, *, timeout: float | None = None) -> None:
        """Deletes a log and its records on every node."""
        self._connection.run(self._connection.admin(_native.ADMIN_LOG_DELETE, timeout, name))

    def create_topic(self, name: str, partitions: int, settings: Settings = Settings(), *,
                     timeout: float | None = None) -> None:
        """Creates a topic, and returns when it takes appends. Raises AlreadyExists if the name is taken."""
        call = self._connection.admin(_native.ADMIN_TOPIC_CREATE, timeout, name, partitions, settings)
        self._connection.run(call)

    def grow_topic(self, name: str, partitions: int, *, timeout: float | None = None) -> None:
        """Raises the number of a topic's partitions to `partitions`. See Topic.refresh()."""
        self._connection.run(self._connection.admin(_native.ADMIN_TOPIC_GROW, timeout, name, partitions))

    def delete_topic(self, name: str, *, timeout: float | None = None) -> None:
        """Deletes a topic and its records on every node."""
        self._connection.run(self._connection.admin(_native.ADMIN_TOPIC_DELETE, timeout, name))

    def logs(self, *, timeout: float | None = None) -> list[str]:
        """The names of all logs, also those of partitions and groups."""
        return self._connection.run(self._connection.logs(timeout))

    def topics(self, *, timeout: float | None = None) -> dict[str, int]:
        """The number of partitions of each topic."""
        return self._connection.run(self._connection.topics(timeout))

    def placements(self, *, timeout: float | None = None) -> dict[str, Placement]:
        """The nodes of each log."""
        return self._connection.run(self._connection.placements(timeout))


def attach(socket: str | os.PathLike[str] | None = None, *, timeout: float = DEFAULT_TIMEOUT,
           in_flight_max: int = 4096, linger: float = 0) -> Client:
    """Connects to the node at `socket`, else at $LEAT_SOCKET, else at /run/leat/leat.sock or of `leat cluster up`.

    `timeout` is the default of each call. The attach itself waits that long for a node, or 5 s if it is not given.
    Keyed records that are submitted wait up to `linger` seconds, to be gathered by partition.
    """
    slices = attach_slices(timeout)
    slice_ns = next(slices)
    while True:
        try:
            return Client(ThreadConnection(socket, timeout, in_flight_max, slice_ns, linger))
        except Error as error:
            slice_ns = slices.send(error)


def connect(name: str, gateways: str | Iterable[str], *, user: str | None = None, password: str | None = None,
            ca_file: str | os.PathLike[str] | None = None, tls: bool = False, label: str = "",
            timeout: float = DEFAULT_TIMEOUT, session_timeout: float = 10, in_flight_max: int = 4096,
            on_event: Callable[[Event], object] | None = None, on_connection: Callable[[Link], object] | None = None,
            queries_only: bool = False) -> Caller:
    """Client.service() through leat-grpc, for a host without a node. Each gateway is "HOST:PORT".

    With `tls`, the system's certificates verify the gateways. With `ca_file`, those in that file do.
    """
    return Caller(Session(remote_route(gateways, user, password, ca_file, tls), name, label, timeout, session_timeout,
                          in_flight_max, Listeners(on_event, on_connection), queries_only))


def connect_sessions(name: str, gateways: str | Iterable[str], *, user: str | None = None,
                     password: str | None = None, ca_file: str | os.PathLike[str] | None = None,
                     tls: bool = False, timeout: float = DEFAULT_TIMEOUT, session_timeout: float = 10,
                     in_flight_max: int = 4096, events: bool = False,
                     on_connection: Callable[[Link], object] | None = None) -> Sessions:
    """Client.sessions() through leat-grpc, with the options of connect(). It connects at the first open."""
    return Sessions(SharedSession(remote_route(gateways, user, password, ca_file, tls), name, timeout, session_timeout,
                                  in_flight_max, events, on_connection))
