# SPDX-License-Identifier: Apache-2.0
"""Appends from their start to their results."""
import math
from typing import Any

from . import _native
from ._connection import Connection, Operation, time_left_ns, unknown_after
from ._types import Position
from .errors import Closed, Error, Incomplete, Timeout, error_of

# The words of struct flight, and enum state (native/appends.c).
_NEXT, _IN_FLIGHT, _LOCATED, _HEAD_WORDS, _ROW_WORDS = 0, 2, 3, 4, 4
_UNSENT, _SENT, _APPENDED, _REFUSED, _UNKNOWN = range(5)


class Flight:
    """Appends that were handed over together. Unless `is_many`, it is one record, batch or fence."""

    def __init__(self, connection: Connection, count: int, is_many: bool, is_topic: bool) -> None:
        self.connection, self.count, self.is_many, self.is_topic = connection, count, is_many, is_topic
        self.ticket = next(connection.tickets) & 0xffffffff
        self.state = bytearray(8 * (_HEAD_WORDS + _ROW_WORDS * count))
        self.words = memoryview(self.state).cast("q")
        self.unsent_error = 0

    def start(self, records: bytearray, level: int, deadline: float) -> Operation[None]:
        connection = self.connection
        try:
            while True:
                if _native.append(connection.handle, self.ticket, self.state, records, level, time_left_ns(deadline)):
                    connection.disarm()
                if self.words[_NEXT] == self.count:
                    break
                yield deadline
        except BaseException as interruption:
            if self.words[_NEXT] == 0:
                raise
            if not isinstance(interruption, (Timeout, Closed)):
                raise unknown_after(interruption)
            self.unsent_error = interruption.code
        if not self.is_many and self.words[_HEAD_WORDS] == _REFUSED:
            raise self.outcome(0)

    def outcome(self, index: int) -> Any:
        at = _HEAD_WORDS + _ROW_WORDS * index
        state, error, value, partition = self.words[at:at + _ROW_WORDS]
        if state == _APPENDED:
            offset = None if value == -1 else value
            return Position(partition, offset) if self.is_topic else offset
        if state == _SENT:
            return error_of(_native.ECLOSED, True, 0, "the outcome is unknown: the client was closed")
        return error_of(self.unsent_error if state == _UNSENT else error, state == _UNKNOWN, value % (1 << 64))

    def result(self) -> Operation[Any]:
        try:
            while self.words[_IN_FLIGHT]:
                yield math.inf
        except Closed:
            pass  # outcome() tells which appends had ended
        except BaseException as interruption:
            raise unknown_after(interruption)
        if self.words[_LOCATED] == self.count and not self.is_topic:
            offsets = self.words[_HEAD_WORDS + 2::_ROW_WORDS]
            return offsets.tolist() if self.is_many else offsets[0]
        results = [self.outcome(index) for index in range(self.count)]
        errors = [result for result in results if isinstance(result, Error)]
        if not errors:
            return results if self.is_many else results[0]
        if not self.is_many:
            raise errors[0]
        incomplete = Incomplete(errors[0].code, 0, f"{len(errors)} of {self.count} appends failed; see .results")
        incomplete.results = results
        raise incomplete from errors[0]


def finish(started: Operation[Flight]) -> Operation[Any]:
    flight = yield from started
    return (yield from flight.result())
