# SPDX-License-Identifier: Apache-2.0
"""Kafka's protocol, one request at a time and without retries. Tests import this module first.

It interprets the gateway's table of messages. test_protocol.py checks that table against a real broker.
"""
import ctypes
import gzip
import os
import socket
import struct
import sys
import time
from collections import namedtuple
from types import SimpleNamespace

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.normpath(HERE + "/../../..")
sys.path += [os.path.dirname(HERE), ROOT + "/apps/kafka/protocol"]
from gateways import PATIENCE, check  # noqa: E402
from generate import parse  # noqa: E402

NUMBERS = {"bool": ">?", "int8": ">b", "int16": ">h", "int32": ">i", "int64": ">q"}
BATCH_HEAD = struct.Struct(">hiqqqhii")
CODEC, TRANSACTIONAL, CONTROL = 7, 16, 32
ISAL = ctypes.CDLL("libisal.so.2")
Record = namedtuple("Record", "value key headers time offset", defaults=(None, (), None, None))

with open(ROOT + "/apps/kafka/protocol/messages.txt", encoding="ascii") as table:
    LINES = parse(table.read())
with open(ROOT + "/apps/kafka/protocol/errors.h", encoding="ascii") as table:
    ERRORS = {int(row[2][:-1]): row[0][6:] for row in map(str.split, table) if row[1:2] == ["="]}
APIS = {line.words[2]: line for line in LINES if line.words[0] == "api"}
USUAL = {"find_coordinator": 3, "offset_fetch": 7, "delete_topics": 5}  # later versions have other fields


def definitions(lines):
    for line in lines:
        if line.children and len(line.words) > 1:
            yield line.words[1].strip("[]?"), line
        yield from definitions(line.children)


STRUCTS = dict(definitions(LINES))


def crc32c(data):
    return ~ISAL.crc32_iscsi(data, len(data), -1) & 0xffffffff


def unzstd(data):
    room, size = ctypes.create_string_buffer(1 << 20), ctypes.c_size_t
    length = ctypes.CDLL("libzstd.so.1").ZSTD_decompress(room, size(len(room)), data, size(len(data)))
    check(length >= 0, "a zstd batch is damaged, or above 1 MiB")
    return room[:length]


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def zigzag(number):
    return varint(number << 1 ^ number >> 63)


def sized(data):
    return zigzag(-1) if data is None else zigzag(len(data)) + data


class Input:
    def __init__(self, data):
        self.data, self.at = data, 0

    def left(self):
        return len(self.data) - self.at

    def take(self, count):
        check(count <= self.left(), "the reply is cut short")
        self.at += count
        return self.data[self.at - count:self.at]

    def number(self, form):
        return struct.unpack(form, self.take(struct.calcsize(form)))[0]

    def varint(self):
        byte = self.take(1)[0]
        return byte if byte < 128 else byte & 127 | self.varint() << 7

    def zigzag(self):
        number = self.varint()
        return number >> 1 ^ -(number & 1)

    def sized(self):
        length = self.zigzag()
        return None if length < 0 else self.take(length)

    def tags(self):
        return {self.varint(): self.take(self.varint()) for _ in range(self.varint())}


class Dialect:
    def __init__(self, api, version):
        self.api, self.version = api, USUAL.get(api.words[2], int(api.words[3])) if version is None else version
        self.is_flexible = len(api.words) > 4 and self.version >= int(api.words[5])

    def fields(self, layout):
        for line in layout.children:
            first, last = next((word.replace("+", "-99") for word in line.words[2:] if word[0] != "="),
                               "0-99").split("-")
            if int(first) <= self.version <= int(last):
                name = line.words[0].lstrip("-")
                default = next((int(word[1:]) for word in line.words[2:] if word[0] == "="), None)
                yield name, line, -1 if name in ("replica", "leader_epoch", "retention_ms") else default

    def write(self, kind, line, value):
        item = kind.strip("[]?")
        if kind in NUMBERS:
            return struct.pack(NUMBERS[kind], value or 0)
        if kind[0] != "[" and item not in ("string", "text", "bytes"):
            value = {"name": value} if isinstance(value, str) else value
            return b"".join(self.write(field.words[1], field, value.get(name, default)) for name, field, default
                            in self.fields(line if line.children else STRUCTS[item])) + bytes(self.is_flexible)
        is_null = value is None and kind[-1] == "?"
        value = value.encode() if isinstance(value, str) else value or b""
        length = -1 if is_null else len(value)
        head = varint(length + 1) if self.is_flexible else struct.pack(">i" if kind[0] in "[b" else ">h", length)
        return head + (b"".join(self.write(item, line, each) for each in value) if kind[0] == "[" else value)

    def read(self, kind, line, data):
        item = kind.strip("[]?")
        if kind in NUMBERS:
            number = data.number(NUMBERS[kind])
            return ERRORS.get(number, number) if line.words[0] == "error" else number
        if kind[0] != "[" and item not in ("string", "text", "bytes"):
            value = {name: self.read(field.words[1], field, data)
                     for name, field, _ in self.fields(line if line.children else STRUCTS[item])}
            if self.is_flexible and (tags := data.tags()):
                value["tags"] = tags
            return SimpleNamespace(**value)
        length = data.varint() - 1 if self.is_flexible else data.number(">i" if kind[0] in "[b" else ">h")
        if length < 0:
            return None
        if kind[0] == "[":
            return [self.read(item, line, data) for _ in range(length)]
        return data.take(length) if item == "bytes" else data.take(length).decode()

    def request(self, correlation, fields):
        return (struct.pack(">hhih4s", int(self.api.words[1]), self.version, correlation, 4, b"test") +
                bytes(self.is_flexible) + self.write("request", self.api.children[0], fields))


class Connection:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), 40 * PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sent = []

    def frame(self, api, version=None, **fields):
        self.sent.append(Dialect(APIS[api], version))
        body = self.sent[-1].request(len(self.sent) - 1, fields)
        return struct.pack(">i", len(body)) + body

    def send(self, api, version=None, **fields):
        self.socket.sendall(self.frame(api, version, **fields))
        return self

    def take(self, count):
        data = bytearray()
        while len(data) < count:
            if not (more := self.socket.recv(count - len(data))):
                raise ConnectionResetError("the broker has closed the connection")
            data += more
        return bytes(data)

    def receive(self):
        data = Input(self.take(int.from_bytes(self.take(4), "big")))
        dialect = self.sent[data.number(">i")]
        if dialect.is_flexible and dialect.api is not APIS["api_versions"]:
            data.tags()
        reply = dialect.read("response", dialect.api.children[1], data)
        check(data.left() == 0, f"{data.left()} bytes follow {reply}")
        return reply

    def reply_or_none(self):
        """None: the broker has closed the connection."""
        try:
            return self.receive()
        except ConnectionError:
            return None

    def __call__(self, api, version=None, **fields):
        return self.send(api, version, **fields).receive()


def batch(*records, producer=-1, epoch=-1, sequence=-1, attributes=0, pack=bytes):
    """Each record is a Record or a value."""
    records = [each if isinstance(each, Record) else Record(each) for each in records]
    times = [int(time.time() * 1000) if each.time is None else each.time for each in records]
    body = b"".join(sized(b"\0" + zigzag(times[i] - times[0]) + zigzag(i) + sized(each.key) + sized(each.value) +
                          zigzag(len(each.headers)) + b"".join(sized(a) + sized(b) for a, b in each.headers))
                    for i, each in enumerate(records))
    checked = BATCH_HEAD.pack(attributes, len(records) - 1, times[0], max(times), producer, epoch, sequence,
                              len(records)) + pack(body)
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def gzipped(*records, attributes=0, **fields):
    return batch(*records, attributes=attributes | 1, pack=lambda plain: gzip.compress(plain, 1, mtime=0), **fields)


def unbatch(fetched, offset):
    """What a consumer takes from a partition's reply: the records from `offset` on, and its next offset."""
    data, records, aborted = Input(fetched.records or b""), [], list(fetched.aborted_transactions or ())
    while data.left() >= 12:
        base, length = data.number(">q"), data.number(">i")
        if length > data.left():
            break
        body = Input(data.take(length))
        check(body.take(9)[5:] == struct.pack(">I", crc32c(body.data[9:])), "a batch has a wrong checksum")
        attributes, last, base_ms, highest_ms, producer, _, _, count = BATCH_HEAD.unpack(body.take(BATCH_HEAD.size))
        if expand := {1: gzip.decompress, 4: unzstd}.get(attributes & CODEC):
            body = Input(expand(body.take(body.left())))
        abort = next((each for each in aborted if each.producer == producer and each.offset <= base), None)
        if abort and attributes & CONTROL:
            aborted.remove(abort)
        for _ in range(0 if abort or attributes & CONTROL else count):
            fields = Input(body.sized()[1:])
            time_ms, at, key, value = base_ms + fields.zigzag(), base + fields.zigzag(), fields.sized(), fields.sized()
            headers = tuple((fields.sized(), fields.sized()) for _ in range(fields.zigzag()))
            if at >= offset:
                records.append(Record(value, key, headers, highest_ms if attributes & 8 else time_ms, at))
        offset = base + last + 1
    return records, offset
