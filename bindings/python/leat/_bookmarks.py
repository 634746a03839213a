# SPDX-License-Identifier: Apache-2.0
"""Bookmarks as bytes: a struct leat_bookmark for each partition (BD18)."""
from __future__ import annotations

import itertools
import struct
from collections.abc import Iterable

from . import _native
from ._native import Record
from ._types import Bytes
from .errors import Error, RolledBack

BOOKMARK = struct.Struct("<Q40x")  # only the offset concerns a binding
DURABLE_ONLY = "only a durable reader without a group has a bookmark"


def refusal(subject: str) -> Error:
    return Error(_native.EINVAL, 0, f"the bytes are not a bookmark of {subject}: give what a reader of it has "
                                    "returned, or the contents of its file of 'leat tail --bookmark'")


def parse(saved: Bytes, subject: str) -> bytes:
    """`subject` is "log NAME" or "topic NAME". libleat checks each partition's fields."""
    data = bytes(saved)
    title, _, digits = data.removeprefix(b"\xef\xbb\xbf").lstrip().partition(b"\n")
    if title.rstrip() == f"leat bookmarks of {subject}".encode():
        try:
            data = bytes.fromhex(digits.decode())
        except ValueError:
            raise refusal(subject) from None
    if not data or len(data) % BOOKMARK.size != 0:
        raise refusal(subject)
    return data


def offsets_of(bookmark: bytes) -> list[int]:
    return [offset for offset, in BOOKMARK.iter_unpack(bookmark)]


def take(feed: _native._Handle, ungiven: Iterable[Record] = ()) -> bytes:
    """The feed's bookmark, lowered to the first record of each partition that the program has not been given."""
    try:
        bookmark = bytearray(_native.feed_bookmarks(feed))
    except Error as error:
        texts = {"LEAT_EINVAL": DURABLE_ONLY, "LEAT_EAGAIN": "the reader has not found its start yet: read first"}
        raise type(error)(error.code, 0, texts.get(error.name, "")) from None
    lowered: set[int] = set()
    for record in ungiven:
        if record.partition not in lowered:
            lowered.add(record.partition)
            struct.pack_into("<Q", bookmark, record.partition * BOOKMARK.size, record.offset)
            if len(lowered) * BOOKMARK.size == len(bookmark):
                break
    return bytes(bookmark)


def explain(error: RolledBack, feed: _native._Handle, resumed: list[int]) -> RolledBack:
    """Finds the partition that has fallen below its offset in `resumed`, and clears that offset."""
    now = itertools.chain(offsets_of(take(feed)), itertools.repeat(0))  # the topic may have lost partitions
    for partition, (before, offset) in enumerate(zip(resumed, now)):
        if offset < before:
            resumed[partition] = 0
            error = RolledBack(error.code, offset, f"partition {partition} no longer has what was read: "
                                                   f"undo its records from offset {offset} on")
            error.partition = partition
            break
    return error
