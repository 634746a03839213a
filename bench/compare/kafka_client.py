# SPDX-License-Identifier: Apache-2.0
"""A Kafka client that is not the limit: it sends finished batches again, and reads only the heads of fetched ones."""
import ctypes
import functools
import random
import socket
import time
from struct import pack, unpack_from

RECORDS = 1000  # of a batch
ZSTD_LEVEL = 3  # the default of Kafka's clients, as are the next two
IN_FLIGHT, FETCH_BYTES = 5, 1 << 20
PRODUCE, FETCH, CREATE_TOPICS = 0, 1, 19
BATCH_HEAD_BYTES = 61


def varint(number: int) -> bytes:
    """From 0 to 8,191."""
    return bytes([2 * number] if number < 64 else [2 * number & 127 | 128, number >> 6])


def text(value: object) -> bytes:
    return pack(">h", len(str(value))) + str(value).encode()


def zstd(plain: bytes) -> bytes:
    room = ctypes.create_string_buffer(2 * len(plain) + 64)
    length = ctypes.CDLL("libzstd.so.1").ZSTD_compress(room, ctypes.c_size_t(len(room)), plain,
                                                       ctypes.c_size_t(len(plain)), ZSTD_LEVEL)
    return room.raw[:length]


@functools.cache
def events(codec: str, seed: int, count: int = RECORDS) -> bytes:
    """A batch of JSON records of 100 bytes. `codec` is "plain" or "zstd"."""
    draw, now_ms, body = random.Random(seed).randrange, int(time.time() * 1000), b""
    for i in range(count):
        value = (f'{{"time":{1700000000000 + 3 * (seed * count + i)},"user":"u{draw(10**6):06}",'
                 f'"event":"{("view", "cart", "paid")[draw(3)]}","page":"/shop/item/{draw(10**4):04}",'
                 f'"status":200,"ms":{draw(300):03}}}').encode().ljust(100)[:100]
        record = b"\0\0" + varint(i) + b"\1" + varint(len(value)) + value + b"\0"
        body += varint(len(record)) + record
    checked = (pack(">hiqqqhii", 4 * (codec == "zstd"), count - 1, now_ms, now_ms, -1, -1, -1, count) +
               (zstd(body) if codec == "zstd" else body))
    crc = ~ctypes.CDLL("libisal.so.2").crc32_iscsi(checked, len(checked), -1) & 0xffffffff
    return pack(">qiibI", 0, len(checked) + 9, -1, 2, crc) + checked


def count_records(batches: bytes | memoryview) -> int:
    """Kafka can cut the last batch short."""
    at = count = 0
    while at + BATCH_HEAD_BYTES <= len(batches):
        length, records = unpack_from(">8xi45xi", batches, at)
        at += 12 + length
        count += records * (at <= len(batches))
    return count


def request(key: int, version: int, body: bytes) -> bytes:
    return pack(">ihhih", len(body) + 10, key, version, 0, 0) + body


class Link:
    """A connection for the only partition of a topic. An error in a reply raises ConnectionError."""

    def __init__(self, port: int, topic: str) -> None:
        self.socket, self.room = socket.create_connection(("127.0.0.1", port)), memoryview(bytearray(2 * FETCH_BYTES))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, pack("qq", 60, 0))
        self.topic = pack(">i", 1) + text(topic)
        self.partition = self.topic + pack(">ii", 1, 0)
        self.end = 0  # behind the last acknowledged record

    def reply(self, error_at: int) -> memoryview:
        """Returns what follows the error code."""
        length = int.from_bytes(self.socket.recv(4, socket.MSG_WAITALL), "big")
        if length == 0 or self.socket.recv_into(self.room, length, socket.MSG_WAITALL) != length:
            raise ConnectionError("the broker has closed the connection")
        if error := unpack_from(">h", self.room, 4 + error_at)[0]:
            raise ConnectionError(f"the broker answers with error {error}")
        return self.room[6 + error_at:length]

    def create(self, settings: dict[str, int]) -> None:
        listed = b"".join(text(name) + text(value) for name, value in settings.items())
        self.socket.sendall(request(CREATE_TOPICS, 2, self.topic + pack(">ihii", 1, 3, 0, len(settings)) + listed +
                                    pack(">ib", 30000, 0)))
        self.reply(4 + len(self.topic))

    def producing(self, batch: bytes) -> bytes:
        return request(PRODUCE, 7, pack(">hhi", -1, -1, 30000) + self.partition + pack(">i", len(batch)) + batch)

    def acknowledge(self, count: int) -> None:
        offset, = unpack_from(">q", self.reply(len(self.partition)))
        if self.end not in (0, offset):
            raise ConnectionError(f"a batch got offset {offset} instead of {self.end}")
        self.end = offset + count

    def fetch(self, offset: int, max_bytes: int = FETCH_BYTES) -> int:
        """Returns the number of records."""
        self.socket.sendall(request(FETCH, 10, pack(">iiiibii", -1, 500, 1, max_bytes, 0, 0, -1) + self.partition +
                                    pack(">iqqii", -1, offset, -1, max_bytes, 0)))
        return count_records(self.reply(10 + len(self.partition))[32:])
