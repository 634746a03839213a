# SPDX-License-Identifier: Apache-2.0
"""Runs on real nodes (SR1, SR4). No process serves them: the test encodes them as docs/internals/format.md says."""
import contextlib
import ctypes
import json
import os
import struct
import sys
from ctypes import byref, c_size_t, c_uint64, c_void_p
from pathlib import Path
from typing import Iterator, NamedTuple

from libleat import (ADMIN, CALLER, USERS, WAIT, Options, Record, Result, acting_as, create_service, equal, lib,
                     logs_of, named, nodes)
from brokers import leat
from cluster import Cluster, Node, run_tests, skip_unless_root
from members import add_client, lead, run
from test_topics import records

DURABLE, REPLICATED, STORED_RUN, CHAINED, ON_DEMAND = 1, 2, 256 | 512, 1 << 63, 1 << 48
KEEP_RUNS, KEEP_ALL, FROM_OFFSET, FROM_TIME = 512, 2**32 - 1, 0, 3
CALL, TICK, EVENT, SESSION = 1, 5, 17, 77


class Stored(NamedTuple):
    offset: int
    end: int
    form: int
    data: bytes
    time_ns: int


def head(count: int, encoding: int = 2, flags: int = 0x5a, user: int = 0x5a5a) -> bytes:
    return struct.pack("<IHHIHHB3xI", 24, 1, 0, 12, count - 1, encoding, flags, user)


def calls(count: int, value: bytes) -> bytes:
    """The first one has a deadline."""
    return (head(count) + struct.pack("<HBBQQQ", len(value), CALL, 2 | 8, SESSION, 1, 99) + value
            + (struct.pack("<HBB", len(value), CALL, 0) + value) * (count - 1))


def events(commands: range) -> bytes:
    return head(len(commands), 1) + b"".join(
        struct.pack("<HBBHQQ", 3, EVENT, 1 | 16 | 64, 1, command, 5) + b"k%03d" % command for command in commands)


def message(tag: bytes, value: bytes, key: bytes = b"") -> bytes:
    return (struct.pack("<IHHI", 24 + len(key) + len(tag), bool(key), 1, len(key)) + key
            + struct.pack("<II4s", 4, len(tag), b"leat") + tag + value)


def call(number: int, value: bytes, uid: int) -> bytes:
    return message(struct.pack("<BBhIQQ", CALL, uid != CALLER, 0, uid, SESSION, number)
                   + struct.pack("<Q", 99) * (number == 1), value)


def event(command: int) -> bytes:
    return message(struct.pack("<B23xQQ", EVENT, command, 5), b"%03d" % command, b"k")


@contextlib.contextmanager
def attached(node: Node, uid: int = 0) -> Iterator[c_void_p]:
    client = c_void_p()
    with acting_as(uid):
        equal(lib.leat_attach(byref(Options(node.socket.encode(), ON_DEMAND | 2 << 20)), byref(client)), 0)
        yield client
        lib.leat_detach(client)


def append(client: c_void_p, log: int, data: bytes, ack: int = DURABLE, at: int | None = None) -> range | str:
    """Returns the run's offsets, or the error."""
    result, rest = Result(), (ack | STORED_RUN, WAIT, c_uint64(), None)
    equal(lib.leat_batch_begin(client, log, 1, c_size_t(len(data))), 0)
    equal(lib.leat_batch_add(client, data, c_size_t(len(data))), 0)
    equal(lib.leat_batch_commit(client, *rest) if at is None else lib.leat_batch_commit_at(client, c_uint64(at), *rest),
          0)
    equal(lib.leat_wait(client, byref(result), 1, WAIT), 1)
    return named(result.error) or range(result.offset + 1 - result.record_count, result.offset + 1)


def read(node: Node, log: int, first: int = 0, keeps: int = 0, origin: int = FROM_OFFSET) -> list[Stored]:
    reader, record, data, length, end, found = c_void_p(), Record(), c_void_p(), c_size_t(), c_uint64(), []
    with attached(node) as client:
        equal(lib.leat_tail(client, log, DURABLE, byref(c_uint64()), byref(end)), 0)
        equal(lib.leat_reader_open(client, log, origin, c_uint64(first), DURABLE, byref(reader)), 0)
        lib.leat_reader_keep_compressed(reader, keeps)
        while not found or found[-1].end < end.value:
            equal(lib.leat_reader_wait(reader, WAIT, byref(record)), 0)
            form = lib.leat_reader_stored(reader, byref(data), byref(length))
            found.append(Stored(record.offset, lib.leat_reader_offset(reader), form,
                                ctypes.string_at(data, length.value), record.time_ns))
        lib.leat_reader_close(reader)
    return found


def leader_stamps_and_refuses(cluster: Cluster) -> None:
    skip_unless_root()
    leader = cluster.start()
    commands, output, snapshots = create_service(cluster)
    lead(leader, commands)
    for node in leader, cluster.follower(), add_client(leader):
        for uid in 0, CALLER, ADMIN:
            for count, value in (1, b""), (1024, b"v" * 123):
                with attached(node, uid) as client:
                    offsets = append(client, commands, calls(count, value))
                equal([each.data for each in read(node, commands, offsets[0])],
                      [call(i + 1, value, uid) for i in range(count)])
        with attached(node, CALLER) as client:
            for data in b"x", head(1), head(3) + bytes(11), head(1025) + bytes(90000), head(1, 0) + bytes(4), bytes(99):
                equal(append(client, commands, data), "EPERM")
            equal(append(client, output, events(range(2))), "EPERM")
            offsets = append(client, commands, calls(3, b"value")[:-10])
        tick = message(struct.pack("<BBhI16x", TICK, 0, 0, CALLER), b"")
        equal([each.data for each in read(node, commands, offsets[0])], [call(1, b"value", CALLER), tick, tick])
        with attached(node) as client:
            equal([append(client, log, calls(2, b"")) for log in (snapshots, 1)], ["EPERM", "EACCESS"])


def readers_get_the_records(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    output = create_service(cluster)[1]
    with attached(node) as client:
        equal(append(client, output, events(range(5)), REPLICATED, 0), range(5))
        equal(append(client, output, events(range(5, 9)), DURABLE, 5 | CHAINED), range(5, 9))
        equal(append(client, output, events(range(2)), DURABLE, 6), "ECONDITION")
    for keeps in 0, KEEP_ALL:
        equal([each[:4] for each in read(node, output, 2, keeps)], [(i, i + 1, 1, event(i)) for i in range(2, 9)])
    kept = read(node, output, 2, KEEP_RUNS)
    equal([each[:3] for each in kept], [(2, 5, 2), (5, 9, 2)])
    equal(kept[0].data, head(5, 2, 1, 0) + events(range(5))[24:])
    equal(read(node, output, kept[1].time_ns, origin=FROM_TIME)[0].offset, 5)
    values = [f"{i:03}" for i in range(9)]
    equal([row["data"] for row in records(node, "--log", output, "-n", 6)], values[3:])
    for options in ("--consumer", "c"), ("--group", "g"):  # each resumes within a run
        parts = [records(node, "--topic", "s.out", *options, "--count", count) for count in (3, 6)]
        equal([row["data"] for part in parts for row in part], values)
    equal(brokers.kcat("-C", "-t", "s.out", "-e", "-o", "3", "-f", "%o %k %s\n").splitlines(),
          [f"{i} k {values[i]}" for i in range(3, 9)])


def backups_keep_runs(cluster: Cluster) -> None:
    skip_unless_root()
    node, folder = cluster.start(), os.path.join(cluster.dir, "backup")
    commands, output, _ = create_service(cluster)
    with attached(node, CALLER) as client:
        known = append(client, commands, calls(7, b"a")).stop
    with attached(node) as client:
        append(client, output, events(range(known + 4)))  # the output's clock can be behind that of the commands
        run(node, "backup", folder)
        append(client, commands, calls(900, b"b"))
    run(node, "append", "--log", commands, data=b"a record behind a run")
    run(node, "backup", folder)
    equal(json.loads(Path(folder, "manifest.json").read_text())["format"], 7)
    frames, whole = ([read(node, log, 0, keeps) for log in (commands, output)] for keeps in (KEEP_RUNS, 0))
    until_ns = whole[1][-1].time_ns
    for options, keeps, expected in ((), KEEP_RUNS, frames), (("--until", until_ns), 0, [log[:known] for log in whole]):
        run(node, "service", "rm", "s", "-y")
        for _ in range(2):  # the second restore compares
            run(node, "restore", folder, *options)
        equal([read(node, log, 0, keeps) for log in logs_of(node)[:2]], expected)


if __name__ == "__main__":
    sys.exit(run_tests([("sr4 the leader stamps and refuses", leader_stamps_and_refuses, nodes(3, more=USERS)),
                        ("sr1 readers get the records", readers_get_the_records, nodes(1)),
                        ("backups keep runs, and end within one", backups_keep_runs, nodes(1, more=USERS))]))
