# SPDX-License-Identifier: Apache-2.0
"""Appends runs in which every call has another remote session, as a gateway does (docs/internals/format.md)."""
import ctypes
import random
import struct
import time
from collections.abc import Sequence
from ctypes import byref, c_size_t, c_uint64, c_void_p
from pathlib import Path

from rig import BUILD, CALL, HOUR_MS, WAIT_MS, Service, check, python_binding, same

OPEN_REMOTE, EPOCH, GATEWAY, FIRST_USER = 12, 1, 7, 1000
HAS_SESSION, HAS_ERROR = 2, 4
DURABLE_RUN = 1 | 256 | 512
RUN_CALLS, LOG_NAME_BYTES = 250, 48
WAIT_NS = c_uint64(WAIT_MS * 10 ** 6)


def entry(kind: int, session: int, number: int, value: bytes, epoch: int = 0) -> bytes:
    head = struct.pack("<HBBQQ", len(value), kind, HAS_SESSION | HAS_ERROR * (epoch != 0), session, number)
    return head + (struct.pack("<h", epoch) if epoch else b"") + value


class MixedRuns:
    """`users` has each session's uid."""

    def __init__(self, service: Service, sessions: int) -> None:
        self.service, self.number, self.random = service, 0, random.Random(sessions)
        ids = sorted(self.random.randrange(1, 2 ** 63) for _ in range(sessions))  # they open fastest in this order
        self.users = {session: FIRST_USER + slot for slot, session in enumerate(ids)}
        python_binding()  # loads libleat
        self.library, self.client = ctypes.CDLL(str(Path(BUILD, "client/libleat.so.0"))), c_void_p()
        socket, found = service.node.socket.encode(), (ctypes.c_uint32 * 256)()
        same(self.library.leat_log_find(socket, f"{service.name}.in.0".encode(), found), 0, "the log's lookup")
        self.log = found[LOG_NAME_BYTES // 4]
        same(self.library.leat_attach((ctypes.c_char_p * 8)(socket), byref(self.client)), 0, "the attach")

    def __enter__(self) -> "MixedRuns":
        self.append([entry(OPEN_REMOTE, session, HOUR_MS * 10 ** 6, struct.pack("<QQII", GATEWAY, user, user, user))
                     for session, user in self.users.items()])
        return self

    def __exit__(self, *details: object) -> None:
        self.library.leat_detach(self.client)

    def append(self, entries: Sequence[bytes]) -> None:
        """Returns when the output has grown by as many records."""
        with self.service.log("out") as output:
            goal, deadline = output.end() + len(entries), time.monotonic() + WAIT_MS / 1000
            for first in range(0, len(entries), RUN_CALLS):
                some = entries[first:first + RUN_CALLS]
                run = struct.pack("<IHHIHHII", 24, 1, 0, 12, len(some) - 1, 1, 0, 0) + b"".join(some)
                same([self.library.leat_batch_begin(self.client, self.log, 1, c_size_t(len(run) + 64)),
                      self.library.leat_batch_add(self.client, run, c_size_t(len(run))),
                      self.library.leat_batch_commit(self.client, DURABLE_RUN, WAIT_NS, c_uint64(), None)],
                     [0, 0, 0], "the append")
            same(self.library.leat_flush(self.client, WAIT_NS), 0, "the flush")
            while output.end() < goal:
                check(time.monotonic() < deadline, "the output does not come")
                time.sleep(.002)

    def call_each(self, command: bytes) -> None:
        """One call of each session, in a random order."""
        self.number += 1
        order = self.random.sample(list(self.users), len(self.users))
        self.append([entry(CALL, session, self.number, command, EPOCH) for session in order])
