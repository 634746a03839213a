# SPDX-License-Identifier: Apache-2.0
"""The functions of libleat that no binding has, through ctypes."""
import contextlib
import ctypes
import os
import sys
from ctypes import c_int32, c_size_t, c_uint32, c_uint64, c_void_p
from typing import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "kafka"))
from brokers import equal, nodes  # noqa: E402, F401
from cluster import BUILD, Cluster, Node  # noqa: E402
from members import placement, run  # noqa: E402

CALLER, ADMIN, READER = 65531, 65532, 65533
USERS = f"clients: {{uids: [{CALLER}, {ADMIN}, {READER}]}}\n"
WAIT = c_uint64(30 * 10**9)
lib = ctypes.CDLL(os.path.join(BUILD, "client/libleat.so.0"))
lib.leat_error_name.restype = ctypes.c_char_p
lib.leat_reader_offset.restype = c_uint64


class Options(ctypes.Structure):
    _fields_ = [("socket", ctypes.c_char_p), ("ring_bytes", c_size_t), ("rest", c_uint64 * 6)]


class Result(ctypes.Structure):
    _fields_ = [("sequence", c_uint64), ("position", c_uint64), ("offset", c_uint64), ("user", c_uint64),
                ("log", c_uint32), ("error", c_int32), ("unused", c_uint64 * 4), ("record_count", c_uint32),
                ("reserved", c_uint32 * 7)]


class Record(ctypes.Structure):
    _fields_ = [("data", c_void_p), ("length", c_size_t), ("offset", c_uint64), ("position", c_uint64),
                ("time_ns", c_uint64)]


class Channel(ctypes.Structure):
    _fields_ = [("size", c_uint32), ("user", c_uint32), ("name", c_uint64 * 2), ("bytes", c_uint64),
                ("memory", c_void_p), ("descriptor", c_int32), ("reserved", c_uint32)]


def named(code: int) -> int | str:
    """A result, or the name of an error."""
    return code if code >= 0 else lib.leat_error_name(code).decode().removeprefix("LEAT_")


@contextlib.contextmanager
def acting_as(uid: int) -> Iterator[None]:
    """The node takes connections that are made meanwhile for this user's. 0 is the node's own user."""
    own = os.geteuid()
    os.seteuid(uid or own)
    try:
        yield
    finally:
        os.seteuid(own)


def create_service(cluster: Cluster, name: str = "s") -> list[int]:
    """Returns the logs of its commands, output and snapshots. Every node knows the grants by then."""
    node = cluster.running()[0]
    os.chmod(cluster.dir, 0o755)
    run(node, "service", "create", name, "--segment", "4MiB")
    for suffix in "in", "out":
        run(node, "topic", "allow", f"{name}.{suffix}", f"user:{CALLER}:append", f"user:{ADMIN}:admin",
            f"user:{READER}:read")
    for each in cluster.running():
        run(each, "log", "ls")
    return logs_of(node, name)


def logs_of(node: Node, name: str = "s") -> list[int]:
    return [placement(node, f"{name}.{suffix}.0")["id"] for suffix in ("in", "out", "snap")]
