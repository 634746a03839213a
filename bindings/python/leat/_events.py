# SPDX-License-Identifier: Apache-2.0
"""The events of a replicated service: the parts that are the same for threads and for asyncio."""
from __future__ import annotations

import contextlib
from collections import deque
from collections.abc import Iterator
from typing import Generic, Literal, NamedTuple, TypeAlias, TypeVar, Union

from . import _native
from ._connection import Connection, time_left_ns
from ._handles import ReaderBase
from ._native import Record
from ._types import Bytes, unsigned
from .errors import NotFound, RolledBack

C = TypeVar("C", bound=Connection)
EventStart: TypeAlias = Union[int, Literal["first", "end"], Bytes]


class EventRecord(NamedTuple):
    """An event as the topic NAME.out holds it."""
    value: bytes
    key: bytes | None
    offset: int
    time_ns: int
    session: int | None  # whose caller got it too
    command_offset: int  # of the record in NAME.in that caused it


def event_of(record: Record) -> EventRecord | None:
    """The event in a record of NAME.out, or None for any other record. Raises RolledBack if an operator has made
    the output void from the offset `detail` up to this record."""
    if not record.headers:
        return None
    result, session, command_offset, void_offset = _native.output_decode(*record.headers[0])
    if result < 0:
        raise RolledBack(result, void_offset,
                         f"an operator has made the output from offset {void_offset} to {record.offset} void")
    if result == 0:
        return None
    return EventRecord(record.value or b"", record.key, record.offset, record.time_ns, session or None, command_offset)


@contextlib.contextmanager
def output_log(name: str) -> Iterator[str]:
    """Gives the name of the log to open."""
    try:
        yield f"{name}.out.0"
    except NotFound:
        raise NotFound(_native.ENOTFOUND, 0, f"no service is named {name!r}: see 'leat service create'") from None


def first_offset(start: EventStart) -> int:
    """0 for a bookmark, whose offset only the opened reader knows."""
    if not isinstance(start, (int, bytes, bytearray, memoryview)) and start != "first":
        raise ValueError(f"start is {start!r}, expected an offset, a bookmark, 'first' or 'end'")
    return unsigned("start", start) if isinstance(start, int) else 0


class EventReaderBase(Generic[C]):
    def __init__(self, reader: ReaderBase[C], next_offset: int) -> None:
        self._source = reader
        self._records: deque[Record] = deque()
        self.next_offset = reader._resumed[0] if reader._resumed else next_offset  # to resume, store bookmark()

    def bookmark(self) -> bytes:
        """The place behind all events and errors that the reader has given. A reader that starts there misses no
        event, or raises RolledBack."""
        return self._source._bookmark(self._records)

    @contextlib.contextmanager
    def _going_back(self) -> Iterator[None]:
        """Around a read of records."""
        try:
            yield
        except RolledBack as error:
            self.next_offset = error.detail
            raise

    def _take(self) -> EventRecord | None:
        self._source._connection.check()
        while self._records:
            record = self._records.popleft()
            self.next_offset = record.offset + 1
            if event := event_of(record):
                return event
        return None

    def _timeouts(self, timeout: float | None) -> Iterator[float | None]:
        """The timeout of each read. Records that are no events do not extend a given one."""
        deadline = self._source._connection.deadline(timeout)
        yield timeout
        while True:
            yield None if timeout is None else time_left_ns(deadline) / 1e9

    def close(self) -> None:
        """Closes the reader, and drops the events that it has not given yet."""
        self._records.clear()
        self._source.close()
