# SPDX-License-Identifier: Apache-2.0
"""Runs operations for any number of threads. One sleeps on the descriptor, and the others wait for it."""
import os
import select
import threading
import time

from . import _native
from ._connection import Connection, Operation, T
from .errors import Error

SPIN_ALONE_NS, SPIN_SHARED_NS = 10_000_000, 50_000


class ThreadConnection(Connection):
    def __init__(self, socket: str | os.PathLike[str] | None, timeout: float, in_flight_max: int) -> None:
        super().__init__(socket, timeout, in_flight_max)
        self.woken = threading.Condition(self.lock)
        self.users: set[int] = set()
        self.sleeper: int | None = None
        self.poller = select.poll()
        self.poller.register(self.descriptor, select.POLLIN)

    def disarm(self) -> None:
        if self.is_armed and self.sleeper:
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
                self.drive(operation).send(None)
            raise AssertionError("advance() blocks, and never suspends")
        except StopIteration as end:
            result: T = end.value
            return result
        finally:
            self.users.discard(thread)

    async def advance(self, deadline: float) -> None:
        seconds = min(max(0, deadline - time.monotonic()), 3600)
        if self.sleeper:
            self.woken.wait(seconds)
        elif not self.is_armed:
            spin_ns = SPIN_ALONE_NS if len(self.users) == 1 else SPIN_SHARED_NS
            self.is_armed = _native.pump(self.handle, min(spin_ns, int(seconds * 1e9)))
        else:
            self.sleep(seconds)

    def sleep(self, seconds: float) -> None:
        self.sleeper = threading.get_ident()
        try:
            self.lock.release()
            self.poller.poll(seconds * 1000)
        finally:
            try:
                self.lock.acquire()
            finally:
                self.sleeper, self.is_armed = None, False
                self.woken.notify_all()

    def close(self) -> None:
        with self.lock:
            if self.is_closed or self.is_forked:
                return
            self.is_closed = True
            _native.wake(self.handle)
            self.woken.wait_for(lambda: self.sleeper in (None, threading.get_ident()))
            while not _native.pump(self.handle, 0):
                pass
            _native.detach(self.handle)
