# SPDX-License-Identifier: Apache-2.0
"""Runs operations for any number of threads. One sleeps on the descriptor, and the others wait for it.

While appends are outstanding and no thread waits, a courier thread drives the client.
"""
import _thread
import math
import os
import threading
import time

from . import _native
from ._appends import flush
from ._connection import Connection, Operation, T, Wait
from .errors import Error

SPIN_ALONE_NS, SPIN_SHARED_NS = 10_000_000, 50_000
COURIER_SECONDS = 0.01  # without a pump, before the courier steps in


class ThreadConnection(Connection):
    def __init__(self, socket: str | os.PathLike[str] | None, timeout: float, in_flight_max: int,
                 attach_ns: int, linger: float) -> None:
        self.users: set[int] = set()
        self.sleepers = bytearray(8)  # struct sleepers (native/sleep.c)
        self.has_courier = False
        super().__init__(socket, timeout, in_flight_max, attach_ns, linger)

    @property
    def sleeper(self) -> int:
        return self.sleepers[0]

    def disarm(self) -> None:
        if self.is_armed and self.sleepers[0] and not self.is_closed:
            _native.wake(self.handle)
        self.is_armed = False

    def run(self, operation: Operation[T]) -> T:
        thread = threading.get_ident()
        if thread in self.users:
            self.check()
            raise Error(_native.EINVAL, 0, "a signal handler may only close the client whose call it interrupts")
        try:
            self.users.add(thread)
            with self.lock:
                try:
                    return self.complete(operation)
                finally:
                    self.dispatch()
        finally:
            self.users.discard(thread)

    def complete(self, operation: Operation[T]) -> T:
        try:
            self.drive(operation).send(None)
            raise AssertionError("advance() blocks, and never suspends")
        except StopIteration as end:
            result: T = end.value
            return result

    async def advance(self, wait: Wait) -> None:
        self.step(wait[0] if isinstance(wait, tuple) else wait,
                  SPIN_ALONE_NS if len(self.users) == 1 else SPIN_SHARED_NS)

    def step(self, deadline: float, spin_ns: int) -> None:
        left_ns = int(min(max(0, deadline - time.monotonic()), 3600) * 1e9)
        if self.sleepers[0] or self.is_armed:
            _native.sleep(self.lock, self.sleepers, self.descriptor, left_ns)
            if not self.sleepers[0]:
                self.is_armed = False
        else:
            self.pumps += 1
            self.is_armed = _native.pump(self.handle, min(spin_ns, left_ns), None)

    def is_busy(self) -> bool:
        return not self.is_closed and not self.is_forked and _native.state(self.handle, _native.STATE_BUSY)

    def dispatch(self) -> None:
        if self.has_courier or not self.is_busy():
            return
        try:
            self.has_courier = True
            _thread.start_new_thread(self.deliver, ())  # a signal could interrupt Thread.start() halfway
        except RuntimeError:  # the next call tries again, and the close flushes
            self.has_courier = False

    def deliver(self) -> None:
        while True:
            pumps = self.pumps
            time.sleep(min(COURIER_SECONDS, self.linger / 2 or math.inf))
            if pumps != self.pumps:
                continue
            with self.lock:
                while self.is_busy() and not self.sleepers[0] and not self.is_armed:
                    self.step(math.inf, 0)
                self.end_linger()
                if not self.is_busy():
                    self.has_courier = False
                    return
                self.step(math.inf, 0)

    def flush_last(self, timeout: float | None = None) -> None:
        with self.lock:
            if threading.get_ident() in self.users:  # a signal handler
                self.withdraw_commits()
            self.complete(flush(self, timeout, is_last=True))

    def close(self, timeout: float | None) -> None:
        with self.lock:
            if self.is_closed or self.is_forked:
                return
            self.deadline(timeout)  # a wrong argument closes nothing
            try:
                self.is_closing = True
                self.flush_last(timeout)
            finally:
                if not self.is_closed and not self.is_forked:
                    self.detach()

    def detach(self) -> None:
        _native.wake(self.handle)
        self.is_closed = True
        while self.sleepers[0]:
            self.step(math.inf, 0)
        while not _native.pump(self.handle, 0, None):
            pass
        _native.detach(self.handle)
