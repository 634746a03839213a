# SPDX-License-Identifier: Apache-2.0
"""The parts of logs, topics, readers and transactions that are the same for threads and for asyncio."""
from __future__ import annotations

import itertools
import math
from collections import deque
from collections.abc import Iterable
from functools import partial
from typing import Generic, NamedTuple, TypeVar

from . import _bookmarks, _native
from ._appends import Flight
from ._connection import Connection, Operation, time_left_ns
from ._native import Record
from ._types import Batch, Bytes, Item, Level, Message, Start, level_number, nanoseconds, start_numbers, unsigned
from .errors import Closed, Error, Revoked, RolledBack

C = TypeVar("C", bound=Connection)
T = TypeVar("T")
READ_LIMIT = 1024
CHAINED = 1 << 63  # LEAT_CHAINED


def keyed(item: Item | None, key: Bytes | None) -> Item:
    if isinstance(item, tuple):
        return item if key is None else Message(item[0], key, item[2], item[3])
    return item if key is None and item is not None else Message(item, key)


class Opened(NamedTuple):
    feed: _native._Handle
    resumed: list[int]  # the offsets of the bookmark at which it was opened, if any


class StreamBase(Generic[C]):
    """A log or a topic."""

    def __init__(self, connection: C, name: str, log: int = 0, topic: _native._Handle | None = None) -> None:
        self._connection, self.name, self._log, self._topic = connection, name, log, topic

    def __repr__(self) -> str:
        return f"<leat.{type(self).__name__} {self.name}>"

    def _pack(self, items: tuple[Item, ...], flags: int = 0, offset: int = 0, ticket: int = 0) -> bytearray:
        self._connection.check()
        records = _native.pack(items, self._log, flags, offset, ticket)
        if self._topic:
            _native.topic_route(self._topic, records)
        return records

    def _start(self, items: tuple[Item, ...], level: Level, timeout: float | None, flags: int = 0, offset: int = 0,
               submits: bool = False) -> Operation[Flight]:
        is_many = not flags & (_native.FLAT_JOINED | _native.FLAT_FENCE)
        flight = Flight(self._connection, len(items) if is_many else 1, is_many, self._topic is not None)
        yield from flight.start(self._pack(items, flags, offset, flight.ticket), level_number(level), timeout, submits)
        return flight

    def _start_many(self, items: Iterable[Item], at: int | None, level: Level, timeout: float | None,
                    submits: bool = False, chained: bool = False, flags: int = 0) -> Operation[Flight]:
        if at is None and chained:
            raise ValueError("chained needs at")
        if at is None:
            return self._start(tuple(items), level, timeout, flags, 0, submits)
        if self._topic:
            raise ValueError("a condition needs a log, and this is a topic")
        offset = unsigned("at", at) | (CHAINED if chained else 0)
        return self._start(tuple(items), level, timeout, flags | _native.FLAT_AT, offset, submits)

    def _start_atomic(self, items: Iterable[Item], at: int | None, level: Level, timeout: float | None,
                      submits: bool = False, chained: bool = False) -> Operation[Flight]:
        items = tuple(items)
        if not items:
            raise ValueError("a batch needs at least one record")
        return self._start_many(items, at, level, timeout, submits, chained, _native.FLAT_JOINED)

    def _start_fence(self, epoch: int, timeout: float | None) -> Operation[Flight]:
        return self._start((b"",), "durable", timeout, _native.FLAT_FENCE, unsigned("epoch", epoch))

    def _end(self, level: Level, timeout: float | None) -> Operation[int]:
        start = partial(_native.log_end, self._connection.handle, self._log, level_number(level))
        return self._connection.call(start, "number", timeout)

    def _refresh(self, timeout: float | None) -> Operation[int]:
        assert self._topic is not None  # only topics have refresh()
        return self._connection.call(partial(_native.topic_refresh, self._topic), "number", timeout)

    def _open(self, start: Start, follow: bool, level: Level, timeout: float | None, group: str | None = None,
              lease: float = 0) -> Operation[Opened]:
        subject, bookmark = f"{'topic' if self._topic else 'log'} {self.name}", b""
        if isinstance(start, (bytes, bytearray, memoryview)):
            if group is not None or level_number(level) != _native.ACK_DURABLE:
                raise Error(_native.EINVAL, 0, _bookmarks.DURABLE_ONLY)
            bookmark, start = _bookmarks.parse(start, subject), 0
        begin = partial(_native.feed_open, self._connection.handle, self._log, self.name if self._topic else None,
                        start_numbers(start), bookmark, follow, level_number(level), group, nanoseconds("lease", lease))
        try:
            return Opened((yield from self._connection.call(begin, "feed", timeout)), _bookmarks.offsets_of(bookmark))
        except Error as error:
            if bookmark and error.code == _native.EINVAL:
                raise _bookmarks.refusal(subject) from None
            raise


class ReaderBase(Generic[C]):
    _read_ahead = READ_LIMIT

    def __init__(self, connection: C, opened: Opened, follows: bool) -> None:
        self._connection = connection
        self._feed, self._resumed = opened
        self._timeout = math.inf if follows else None
        self._last = b"", 0
        self._ahead: deque[Record] = deque()  # the last records of `_last`, which the iteration has not given yet

    def _read(self, limit: int) -> tuple[bytes, int] | None:
        try:
            return _native.feed_read(self._feed, limit)
        except RolledBack as error:
            raise (_bookmarks.explain(error, self._feed, self._resumed) if self._resumed else error) from None

    def _batch(self, limit: int, timeout: float | None) -> Operation[Batch]:
        if limit < 1:
            raise ValueError(f"limit is {limit}, expected at least 1")
        self._connection.check()
        deadline = self._connection.deadline(self._timeout if timeout is None else timeout)
        has_waited = False
        while not self._ahead:
            if read := self._read(min(limit, READ_LIMIT)):
                self._last = read
                return Batch(read[0], 0, read[1])
            if has_waited:  # so that a timeout of 0 drives the client too
                time_left_ns(deadline)
            else:
                self._connection.disarm()
            has_waited = True
            yield deadline
        batch = Batch(self._last[0], self._last[1] - len(self._ahead), min(limit, len(self._ahead)))
        for _ in range(len(batch)):
            self._ahead.popleft()
        return batch

    def _take(self) -> Record | None:
        with self._connection.lock:
            self._connection.check()
            return self._ahead.popleft() if self._ahead else None

    def _next(self) -> Operation[Record | None]:
        self._ahead.extend((yield from self._batch(self._read_ahead, None)))
        return self._take()

    def _bookmark(self, ungiven: Iterable[Record]) -> bytes:
        with self._connection.lock:
            self._connection.check()
            return _bookmarks.take(self._feed, itertools.chain(ungiven, self._ahead))

    def bookmark(self) -> bytes:
        """The place behind all records, batches and errors that the reader has given: 48 bytes for each partition.
        A reader that starts there misses nothing, or raises RolledBack. It needs a durable reader without a group."""
        return self._bookmark(())

    def close(self) -> None:
        """Closes the reader, as the garbage collector also does. A member leaves its group without committing."""
        with self._connection.lock:
            self._ahead.clear()
            if not self._connection.is_closed and not self._connection.is_forked:
                _native.release(self._feed)
                _native.wake(self._connection.handle)
                self._connection.dispatch()


class MemberBase(ReaderBase[C]):
    _read_ahead = 1  # a commit covers all that was read
    _revocations = 0

    def _counted(self, operation: Operation[T]) -> Operation[T]:
        try:
            return (yield from operation)
        except Revoked:
            self._revocations += 1
            raise

    def _batch(self, limit: int, timeout: float | None) -> Operation[Batch]:
        return self._counted(super()._batch(limit, timeout))

    def _renew(self, timeout: float | None) -> Operation[None]:
        yield from self._counted(self._connection.call(partial(_native.feed_renew, self._feed), "number", timeout))

    @property
    def partitions(self) -> tuple[int, ...]:
        """Those that the member reads now."""
        with self._connection.lock:
            self._connection.check()
            return _native.feed_partitions(self._feed)

    def rewind(self) -> None:
        """Goes back to the committed offsets."""
        with self._connection.lock:
            self._connection.check()
            _native.feed_rewind(self._feed)


class TransactionBase(Generic[C]):
    def __init__(self, connection: C, member: MemberBase[C] | None) -> None:
        self._connection, self._member = connection, member
        self._records = bytearray()
        self._is_open = True
        self._revocations = member._revocations if member else 0
        self._check(member or self)

    def _check(self, part: StreamBase[C] | MemberBase[C] | TransactionBase[C]) -> None:
        self._connection.check()
        if not self._is_open:
            raise Closed(_native.ECLOSED, 0, "the transaction has ended")
        if part._connection is not self._connection:
            raise Error(_native.EINVAL, 0, "a transaction takes only the logs, topics and members of its own client")

    def append(self, to: StreamBase[C], value: Item | None, *, key: Bytes | None = None) -> None:
        """Adds a record for a log or a topic."""
        with self._connection.lock:
            self._check(to)
            self._records += to._pack((keyed(value, key),))

    def expect(self, log: StreamBase[C], next_offset: int) -> None:
        """Makes the commit depend on the log's next offset."""
        if log._topic:
            raise ValueError("a condition needs a log, and this is a topic")
        with self._connection.lock:
            self._check(log)
            self._records += log._pack((b"",), _native.FLAT_EXPECT, unsigned("next_offset", next_offset))

    def abort(self) -> None:
        """Discards the transaction and rewinds its member, unless it has ended."""
        was_open, self._is_open = self._is_open, False
        if was_open:
            self._rewind()

    def _rewind(self) -> None:
        try:
            if self._member:
                self._member.rewind()
        except Error:
            pass  # it is closed, and the error that led here says more

    def _start(self, timeout_ns: int) -> _native._Handle | None:
        member = self._member
        if member and member._revocations != self._revocations:
            raise Revoked(_native.EREVOKED)
        return _native.commit(self._connection.handle, self._records, member._feed if member else None,
                              self._connection.orders_overlapping_calls, timeout_ns)

    def _commit(self, timeout: float | None) -> Operation[None]:
        self._check(self)
        self._is_open = False
        call = self._connection.call(self._start, "number", timeout, changes=True, is_queued=True)
        try:
            if self._member or self._records:
                yield from self._member._counted(call) if self._member else call
        except BaseException:
            self._rewind()
            raise
