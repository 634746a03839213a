# SPDX-License-Identifier: Apache-2.0
"""Appends from their start to their results."""
import math
import time
from typing import Any

from . import _native
from ._connection import Connection, Operation, unknown_after
from ._types import Position
from .errors import Closed, Error, Incomplete, Undelivered, error_of

# The words of struct flight, and enum state (native/appends.c).
_NEXT, _IN_FLIGHT, _LOCATED, _IS_TOLD, _COUNT, _WAS_SENT = 0, 2, 3, 4, 6, 7
_HEAD_WORDS, _ROW_WORDS = 8, 4
_UNSENT, _SENT, _APPENDED, _REFUSED, _UNKNOWN = range(5)
_OPENING_SECONDS = 2  # as long as libleat waits for an answer of its node


class Flight:
    """Appends that were handed over together. Unless `is_many`, it is one record, batch or fence."""

    def __init__(self, connection: Connection, count: int, is_many: bool, is_topic: bool) -> None:
        self.connection, self.count, self.is_many, self.is_topic = connection, count, is_many, is_topic
        self.ticket = next(connection.tickets) & 0xffffffff
        self.state = bytearray(8 * (_HEAD_WORDS + _ROW_WORDS * count))
        self.words = memoryview(self.state).cast("q")
        self.words[_COUNT] = count

    def start(self, records: bytearray, level: int, timeout: float | None, submits: bool) -> Operation[None]:
        """A submit with a timeout of 0 does not wait for room, and its appends get the client's timeout."""
        connection, offers = self.connection, submits and timeout == 0
        deadline = connection.deadline(None if offers else timeout)
        if connection.is_closing:
            raise Closed(_native.ECLOSED, 0, "the client is closed")
        try:
            if self.count:
                _native.append(connection.handle,
                               (self.ticket, self.state, records, level, int(deadline * 1e9), submits))
                connection.disarm()
            if self.words[_NEXT] < self.count:
                yield from self.await_opening() if offers else self.await_room(deadline)
                self.withdraw(_native.EAGAIN)
        except Closed:
            self.withdraw(_native.ECLOSED)
        except BaseException as interruption:
            _native.tell(connection.handle, self.state)
            self.withdraw(_native.EAGAIN)
            raise unknown_after(interruption) if self.words[_WAS_SENT] else interruption
        if not self.words[_WAS_SENT] and self.count and (
                not self.is_many or self.words[_HEAD_WORDS + 1] in (_native.EAGAIN, _native.ECLOSED)):
            _native.tell(connection.handle, self.state)
            raise self.outcome(0)

    def await_room(self, deadline: float) -> Operation[None]:
        while self.words[_NEXT] < self.count and time.monotonic() < deadline:
            yield deadline, self.ticket

    def await_opening(self) -> Operation[None]:
        """The first use of a log needs an answer from the node, however much room there is."""
        deadline, pumps = time.monotonic() + _OPENING_SECONDS, self.connection.pumps
        while self.words[_NEXT] < self.count and self.connection.pumps == pumps:
            yield deadline
        while (self.words[_NEXT] < self.count and time.monotonic() < deadline
               and self.connection.is_in(_native.STATE_OPENING | _native.STATE_NODE_UP)):
            yield deadline

    def withdraw(self, error: int) -> None:
        if self.words[_NEXT] < self.count:
            _native.withdraw(self.connection.handle, self.ticket, self.state, error)
            self.connection.disarm()  # the next in the queue may fit

    def outcome(self, index: int) -> Any:
        at = _HEAD_WORDS + _ROW_WORDS * index
        state, error, value, partition = self.words[at:at + _ROW_WORDS]
        if state == _APPENDED:
            offset = None if value == -1 else value
            return Position(partition, offset) if self.is_topic else offset
        if state == _SENT:
            return error_of(_native.ECLOSED, True, 0, "the outcome is unknown: the client was closed")
        return error_of(error, state == _UNKNOWN, value % (1 << 64))

    def result(self) -> Operation[Any]:
        try:
            while self.words[_IN_FLIGHT]:
                yield math.inf, self.ticket
        except Closed:
            pass  # outcome() tells which appends had ended
        except BaseException as interruption:
            raise unknown_after(interruption)
        finally:
            if self.words[_LOCATED] < self.count:
                _native.tell(self.connection.handle, self.state)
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
    flight.connection.end_linger()
    return (yield from flight.result())


def _unended(words: memoryview) -> int:
    return words[_COUNT] - words[_NEXT] + words[_IN_FLIGHT]


def flush(connection: Connection, timeout: float | None, is_last: bool = False) -> Operation[None]:
    """The last flush does not wait for appends whose callers know that the outcome is unknown."""
    connection.check()
    deadline, pumps = connection.deadline(timeout), connection.pumps
    left = [memoryview(state).cast("q") for state in list(connection.flights.values())]
    left = [words for words in left if not (is_last and words[_IS_TOLD])]
    connection.disarm()
    try:
        while left:
            connection.end_linger()  # also of those that had waited for room
            if not _unended(left[-1]):
                left.pop()
            elif connection.pumps == pumps:
                yield math.inf
            elif time.monotonic() < deadline:
                yield deadline
            else:
                break
    except Closed:
        pass
    unended = sum(map(_unended, left))
    lost, code = _native.losses(connection.handle)
    if lost or unended:
        code = code if lost else _native.EDEADLINE
        raise Undelivered(code, lost + unended,
                          f"{lost + unended} of the appends may not be stored: {_native.describe(code)[1]}")
