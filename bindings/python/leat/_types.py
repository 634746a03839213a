# SPDX-License-Identifier: Apache-2.0
"""The values that an application passes and gets, and their conversion to libleat's numbers."""
import dataclasses
import operator
from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta, timezone
from typing import Literal, NamedTuple, TypeAlias, Union

from . import _native
from ._native import Record

Bytes: TypeAlias = Union[bytes, bytearray, memoryview]
# An append is acknowledged, and readers get it, when a majority has it on disk, or else in memory.
Level: TypeAlias = Literal["durable", "replicated"]
# Where a reader begins: at an offset, a log time, a bookmark's bytes, the oldest record, or the next appended one.
Start: TypeAlias = Union[int, datetime, Literal["first", "end"], Bytes, None]


class Message(NamedTuple):
    """A record to append. A value of None is a tombstone."""
    value: Bytes | None
    key: Bytes | None = None
    headers: Sequence[tuple[str, bytes]] | dict[str, bytes] = ()
    create_time_ns: int | None = None


Item: TypeAlias = Union[Bytes, Message, Record]


def _replace(self: Record, **changes: object) -> Record:
    """A copy with other values in these fields."""
    fields = [changes.pop(name, value) for name, value in zip(Record.__match_args__, self)]
    if changes:
        raise TypeError(f"a record has no field {', '.join(changes)}")
    return Record(fields)


setattr(Record, "_replace", _replace)


class Position(NamedTuple):
    """Where a record was appended. The offset is None if the leader changed while several appends were in flight."""
    partition: int
    offset: int | None


class Placement(NamedTuple):
    """The node ids of a log. The leader is None if there is none."""
    leader: int | None
    replicas: tuple[int, ...]


@dataclasses.dataclass(frozen=True, kw_only=True)
class Settings:
    """The settings of a new log or topic. Times are seconds, and 0 stands for the default."""
    accepts_replicated: bool = False  # it takes appends at the replicated level
    compacted: bool = False  # the topic keeps only each key's newest record
    replicas: int = 0  # the number of replicas: 1, 3, 5 or 7
    entry_bytes_max: int = 0  # the largest record
    segment_bytes: int = 0  # the unit of trimming
    arena_bytes: int = 0  # the memory of each replica
    retention_bytes: int = 0  # what exceeds this is trimmed
    retention: float = 0  # what is older is trimmed
    compact_lag: float = 0  # newer records are not compacted
    tombstone_retention: float = 0  # how long compaction keeps a tombstone


class Batch:
    """The records of one read. They become Python objects only on request."""

    def __init__(self, data: bytes, first: int, count: int) -> None:
        self._range = data, first, count

    def __len__(self) -> int:
        return self._range[2]

    def __iter__(self) -> Iterator[Record]:
        return iter(_native.records(*self._range))

    def values(self) -> list[bytes | None]:
        """The value of each record, or None for a tombstone."""
        return _native.values(*self._range)

    def joined(self) -> bytes:
        """All values in one piece, for struct.iter_unpack or numpy.frombuffer."""
        return _native.joined(*self._range)


def unsigned(name: str, number: int, bits: int = 64) -> int:
    number = operator.index(number)
    if not 0 <= number < 1 << bits:
        raise ValueError(f"{name} is {number}, expected 0 to {(1 << bits) - 1}")
    return number


def nanoseconds(name: str, seconds: float) -> int:
    if not seconds >= 0:
        raise ValueError(f"{name} is {seconds}, expected 0 seconds or more")
    return int(min(seconds, 4e9) * 1e9)


def deadline_number(deadline_ns: int | None) -> int:
    """0 stands for none, so the earliest deadline is 1."""
    return 0 if deadline_ns is None else min(max(operator.index(deadline_ns), 1), 2 ** 64 - 1)


def level_number(level: Level) -> int:
    if level not in ("durable", "replicated"):
        raise ValueError(f"level is {level!r}, expected 'durable' or 'replicated'")
    return _native.ACK_DURABLE if level == "durable" else _native.ACK_REPLICATED


def start_numbers(start: int | datetime | str | None) -> tuple[int, int]:
    if start is None or isinstance(start, str):
        if start not in (None, "first", "end"):
            raise ValueError(f"start is {start!r}, expected an offset, a datetime, a bookmark, 'first' or 'end'")
        return _native.FROM_END if start == "end" else _native.FROM_START, 0
    if isinstance(start, datetime):
        since = start.astimezone(timezone.utc) - datetime.fromtimestamp(0, timezone.utc)
        return _native.FROM_TIME, min(max(0, since // timedelta(microseconds=1) * 1000), 1 << 63)
    return _native.FROM_OFFSET, unsigned("start", start)


def settings_numbers(settings: Settings) -> tuple[int, ...]:
    fields = vars(settings)
    return (settings.accepts_replicated, settings.compacted,
            *(unsigned(name, fields[name], 32) for name in ("replicas", "entry_bytes_max")),
            *(unsigned(name, fields[name]) for name in ("segment_bytes", "arena_bytes", "retention_bytes")),
            *(nanoseconds(name, fields[name]) for name in ("retention", "compact_lag", "tombstone_retention")))
