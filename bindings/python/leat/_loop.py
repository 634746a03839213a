# SPDX-License-Identifier: Apache-2.0
"""Runs operations for the tasks of one asyncio loop, which watches the descriptor."""
import asyncio
import math
import time

from . import _native
from ._appends import flush
from ._connection import Connection, Operation, T, Wait
from .errors import Error


def _resume(waiter: "asyncio.Future[None]") -> None:
    if not waiter.done():
        waiter.set_result(None)


class LoopConnection(Connection):
    orders_overlapping_calls = True

    def watch(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.waiters: dict[int | None, list[asyncio.Future[None]]] = {}  # by ticket; None: for every pump
        self.loop.add_reader(self.descriptor, self.pump)
        self.pump()

    def check_loop(self) -> None:
        if asyncio.get_running_loop() is not self.loop:
            self.check()
            raise Error(_native.EINVAL, 0, "the client belongs to the event loop that attached it")

    def disarm(self) -> None:
        if self.is_armed and not self.loop.is_closed():
            self.loop.call_soon(self.pump)
        self.is_armed = False

    def pump(self) -> None:
        news: list[int] = []
        while not self.is_closed and not self.is_forked and not _native.pump(self.handle, 0, news):
            pass
        self.pumps += 1
        self.is_armed = True
        for ticket in list(self.waiters) if self.is_closed else (*news, None):
            for waiter in self.waiters.pop(ticket, ()):
                _resume(waiter)

    async def run(self, operation: Operation[T]) -> T:
        self.check_loop()
        return await self.drive(operation)

    async def advance(self, wait: Wait) -> None:
        deadline, ticket = wait if isinstance(wait, tuple) else (wait, None)
        waiter = self.loop.create_future()
        waiters = self.waiters.setdefault(ticket, [])
        waiters.append(waiter)
        timer = None if deadline == math.inf else self.loop.call_later(deadline - time.monotonic(), _resume, waiter)
        try:
            await waiter
        finally:
            if timer:
                timer.cancel()
            if ticket is not None and self.waiters.get(ticket) is waiters:  # a withdrawn flight has no news
                waiters.remove(waiter)
                if not waiters:
                    del self.waiters[ticket]

    def flush_last(self) -> None:
        if self.pumps == 0:
            return  # its attach was cancelled
        if not self.loop.is_running():
            self.withdraw_commits()
        for _ in flush(self, None, is_last=True):
            if not self.loop.is_running():  # else another thread pumps
                _native.pump(self.handle, 0, None)
            self.pumps += 1
            time.sleep(0.001)

    async def close(self, timeout: float | None) -> None:
        if self.is_closed or self.is_forked:
            return
        self.check_loop()
        self.deadline(timeout)  # a wrong argument closes nothing
        try:
            await asyncio.sleep(0)  # tasks that were created before start their appends
            self.is_closing = True
            if not self.is_closed:
                await self.drive(flush(self, timeout, is_last=True))
        finally:
            if not self.is_closed:
                await self.detach()

    async def detach(self) -> None:
        self.pump()
        self.is_closed = True
        self.pump()
        self.loop.remove_reader(self.descriptor)
        await asyncio.to_thread(_native.detach, self.handle)
