# SPDX-License-Identifier: Apache-2.0
"""Runs operations for the tasks of one asyncio loop, which watches the descriptor."""
import asyncio
import math
import time

from . import _native
from ._connection import Connection, Operation, T
from .errors import Error


def _resume(waiter: "asyncio.Future[None]") -> None:
    if not waiter.done():
        waiter.set_result(None)


class LoopConnection(Connection):
    def watch(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.waiters: list[asyncio.Future[None]] = []
        self.loop.add_reader(self.descriptor, self.pump)
        self.pump()

    def check_loop(self) -> None:
        if asyncio.get_running_loop() is not self.loop:
            self.check()
            raise Error(_native.EINVAL, 0, "the client belongs to the event loop that attached it")

    def disarm(self) -> None:
        if self.is_armed:
            self.loop.call_soon(self.pump)
        self.is_armed = False

    def pump(self) -> None:
        while not self.is_closed and not _native.pump(self.handle, 0):
            pass
        self.is_armed = True
        for waiter in self.waiters:
            _resume(waiter)
        self.waiters.clear()

    async def run(self, operation: Operation[T]) -> T:
        self.check_loop()
        return await self.drive(operation)

    async def advance(self, deadline: float) -> None:
        waiter = self.loop.create_future()
        self.waiters.append(waiter)
        timer = None if deadline == math.inf else self.loop.call_later(deadline - time.monotonic(), _resume, waiter)
        try:
            await waiter
        finally:
            if timer:
                timer.cancel()

    async def close(self) -> None:
        if self.is_closed or self.is_forked:
            return
        self.check_loop()
        self.pump()
        self.is_closed = True
        self.loop.remove_reader(self.descriptor)
        await asyncio.to_thread(_native.detach, self.handle)
