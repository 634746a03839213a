# SPDX-License-Identifier: Apache-2.0
"""Writes the seeds of tests/fuzz/compressed.c, and those of kafka.c from the gateway's two tables."""
import gzip
import re
import struct
from pathlib import Path

from wire import APIS, NUMBERS, ROOT, STRUCTS, Dialect, Record, batch, definitions, parse, varint

STATE = Path(ROOT, "apps/kafka/state")
STRUCTS.update(definitions(parse((STATE / "records.txt").read_text())))
# Each codec has a form that stores short input as it is.
PACKERS = [bytes, lambda data: gzip.compress(data, mtime=0),
           lambda data: varint(len(data)) + bytes([len(data) - 1 << 2]) + data,
           lambda data: bytes.fromhex("04224d18604082") + struct.pack("<I", 1 << 31 | len(data)) + data + bytes(4),
           lambda data: bytes.fromhex("28b52ffd0000") + struct.pack("<I", len(data) << 3 | 1)[:3] + data]


def example(layout):
    def value(line):
        item = line.words[1].strip("[]?")
        made = 1 if item in NUMBERS else example(line if line.children else STRUCTS[item]) if item in STRUCTS else "a"
        return [made] if line.words[1][0] == "[" else made
    return {line.words[0]: value(line) for line in layout.children}


def stored(name, **fields):
    return Dialect(APIS["produce"], 2).write(name, STRUCTS[name], example(STRUCTS[name]) | fields)


def commands():
    """One of each kind, a millisecond apart. The producer's id is the one that COMMAND_TXN_INIT then gives."""
    producer = ((1 ^ 13) * 0x9e3779b97f4a7c15 % (1 << 64)) >> 41 << 40 ^ 12
    for kind, body in enumerate(re.findall(r"X\(COMMAND_\w+, \w+, (\w+)\)", (STATE / "state.h").read_text())):
        command = b"\2" + stored("command_head", kind=kind) + stored(body, producer=producer, epoch=0, **{"from": 0})
        yield bytes([len(command), 0]) + command


def fetches():
    fields = example(APIS["fetch"].children[0])
    for epoch, more in enumerate(({"forgotten": []}, {"topics": []}, {})):
        yield Dialect(APIS["fetch"], 11).request(0, fields | more | {"session_epoch": epoch})[14 * (epoch > 0):]


def payload(codec):
    """Of a COMPRESSED frame, with the stamps FIRST and TXN."""
    plain = batch(Record(b"v", b"k", [(b"h", None)], 1), Record(None, time=3))[61:]
    return struct.pack("<IHHIHHIq18xq", 54, 0x35 | codec << 12, 0, 16, 1, 0, len(plain), 1, 3) + PACKERS[codec](plain)


SEEDS = {**{name: b"\0" + Dialect(api, None).request(0, example(api.children[0])) for name, api in APIS.items()},
         **{f"codec{codec}": b"\1" + batch(Record(b"v", b"k", [(b"h", None)], 1), attributes=codec, pack=pack)
            for codec, pack in enumerate(PACKERS)},
         "sessions": b"\0" + b"".join(fetches()),
         "commands": b"\2" + b"".join(commands()), "checkpoint": b"\3" + stored("checkpoint"),
         "snapshot": b"\3\1\4" + stored("group_row") + b"\6" + stored("txn_row")}

if __name__ == "__main__":
    for seed, content in SEEDS.items():
        Path(ROOT, "tests/fuzz/corpus/kafka", f"seed-{seed}").write_bytes(content)
    for number in range(1, len(PACKERS)):
        Path(ROOT, "tests/fuzz/corpus/compressed", f"seed-codec{number}").write_bytes(payload(number))
