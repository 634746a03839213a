# SPDX-License-Identifier: Apache-2.0
"""libleat's topic readers, groups and feeds, called one step at a time. An error is returned as its name."""
import ctypes
import struct
from ctypes import byref, c_size_t, c_uint64, c_void_p
from typing import Any

from cluster import PATIENCE, Node, check, library

TIMEOUT = c_uint64(int(60e9 * PATIENCE))
FROM_START = DURABLE = 1
Got = tuple[int, int] | str  # a record's partition and offset, or an error


def call(function: str, *arguments: object) -> Any:
    lib = library().lib
    lib.leat_error_name.restype = ctypes.c_char_p
    result = getattr(lib, f"leat_{function}")(*arguments)
    return result if result >= 0 else lib.leat_error_name(result).decode().removeprefix("LEAT_")


def make(function: str, *arguments: object) -> c_void_p:
    """For a function whose handle is followed by an explanation at most."""
    handle = c_void_p()
    result = call(function, *arguments, byref(handle), None, c_size_t(0))
    check(handle.value, f"leat_{function} gives {result}")
    return handle


def attach(node: Node) -> c_void_p:
    return make("attach", (ctypes.c_char_p * 32)(node.socket.encode()))


def next_of(function: str, handle: c_void_p, *timeout: c_uint64) -> Got:
    record, partition = (c_uint64 * 5)(), ctypes.c_uint32()
    return call(function, handle, *timeout, record, byref(partition)) or (partition.value, record[2])


class Member:
    def __init__(self, node: Node, topic: str, lease_s: float = 600) -> None:
        self.client = attach(node)
        options = struct.pack("IIQQP", 32, FROM_START, 0, int(lease_s * 1e9), 0)
        self.group = make("group_join", make("topic_open", self.client, topic.encode()), b"g", options, TIMEOUT)

    def next(self) -> Got:
        return next_of("group_next", self.group)

    def wait(self) -> Got:
        return next_of("group_wait", self.group, TIMEOUT)


class Feed:
    def __init__(self, node: Node, topic: str, group: str = "") -> None:
        self.client, answer = attach(node), (c_uint64 * 7)(56)
        names = [ctypes.create_string_buffer(name.encode()) for name in (topic, group)]
        options = struct.pack("IIPPPIIQIIQ", 64, 0, *(ctypes.addressof(name) if name.value else 0 for name in names),
                              0, 0, FROM_START, 0, 0, 0, 3600 * 10 ** 9)
        call("nonblocking", self.client)
        result = call("call_wait", make("feed_open_start", self.client, options, TIMEOUT), answer)
        check(result == 0, f"opening a feed gives {result}")
        self.feed = c_void_p(answer[3])

    def next(self) -> Got | None:
        flat = c_void_p()
        call("poll", self.client, (c_uint64 * 16)(), 1)
        result = call("feed_read", self.feed, 1, byref(flat), byref(c_size_t()))
        return struct.unpack("16xI12xQ", ctypes.string_at(flat, 40)) if result == 1 else result or None
