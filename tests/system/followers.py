# SPDX-License-Identifier: Apache-2.0
"""A program that stores its bookmarks together with the records that it has read, and runs now and then."""
import contextlib
import ctypes
import struct
from ctypes import byref, c_size_t, c_uint32, c_uint64, c_void_p
from typing import NamedTuple

from cluster import check, library, wait_for
from members import ask
from readers import TIMEOUT, attach, call, make

PARTITIONS_MAX, BOOKMARK = 16, struct.Struct("<5Q2I")
FLAT, FLAT_NULL = struct.Struct("<8I4Q"), 1
LATER = "ENONODE", "EVERIFYING"


class Bookmark(NamedTuple):
    offset: int
    history: int = 0
    witness_end: int = 0
    witness_time_ns: int = 0
    image_time_ns: int = 0
    witness_crc: int = 0
    flags: int = 0


def packed(bookmarks):
    return b"".join(BOOKMARK.pack(*bookmark) for bookmark in bookmarks)


def bookmarks_of(function, handle):
    room = ctypes.create_string_buffer(PARTITIONS_MAX * BOOKMARK.size)
    count = call(function, handle, room, c_size_t(PARTITIONS_MAX))
    check(isinstance(count, int), f"leat_{function} gives {count}")
    return [Bookmark(*BOOKMARK.unpack_from(room, i * BOOKMARK.size)) for i in range(max(count, 1))]


def key_of(reader):
    key, length = c_void_p(), c_size_t()
    return ctypes.string_at(key, length.value) if call("reader_key", reader, byref(key), byref(length)) else b""


# A source's next() gives a record as (partition, offset, key, value), None at the end, or the name of an error.

class LogReader:
    """Of a topic's first partition, with leat_reader_open_at."""

    def __init__(self, client, node, name, bookmarks):
        log = ask(node, "log", "info", f"{name}.0")["log"]
        self.reader = make("reader_open_at", client, log, packed(bookmarks or [Bookmark(0)]))

    def next(self):
        record = (c_uint64 * 5)()
        if error := call("reader_next", self.reader, record):
            return None if error == "EAGAIN" else error
        return 0, record[2], key_of(self.reader), ctypes.string_at(record[0], record[1])

    def bookmarks(self):
        return bookmarks_of("reader_bookmark", self.reader)

    def close(self):
        library().lib.leat_reader_close(self.reader)


class TopicReader:
    def __init__(self, client, _node, name, bookmarks):
        self.topic = make("topic_open", client, name.encode())
        self.reader = make("topic_reader_open_at", self.topic, packed(bookmarks), c_size_t(len(bookmarks)))

    def next(self):
        record, partition, lib = (c_uint64 * 5)(), c_uint32(), library().lib
        if error := call("topic_reader_next", self.reader, record, byref(partition)):
            return None if error == "EAGAIN" else error
        lib.leat_topic_reader_of.restype = c_void_p
        lane = c_void_p(lib.leat_topic_reader_of(self.reader, partition))
        return partition.value, record[2], key_of(lane), ctypes.string_at(record[0], record[1])

    def bookmarks(self):
        return bookmarks_of("topic_reader_bookmarks", self.reader)

    def close(self):
        library().lib.leat_topic_reader_close(self.reader)
        library().lib.leat_topic_close(self.topic)


class Feed:
    """As the bindings read: a non-blocking client takes many records at once, and leaves some of them out."""

    def __init__(self, client, node, name, bookmarks, is_log=False):
        self.client, self.unread, answer = client, [], (c_uint64 * 7)(56)
        topic, marks = ctypes.create_string_buffer(name.encode()), ctypes.create_string_buffer(packed(bookmarks))
        log = ask(node, "log", "info", f"{name}.0")["log"] if is_log else 0
        options = struct.pack("IIPPPIIQIIQPQ", 80, 0, 0 if is_log else ctypes.addressof(topic), 0, 0, log,
                              0, 0, 0, 0, 0, ctypes.addressof(marks), max(len(bookmarks), is_log))
        call("nonblocking", client)
        opening = make("feed_open_start", client, options, TIMEOUT)
        result = call("call_wait", opening, answer)
        check(result == 0, f"opening a feed gives {result}")
        library().lib.leat_call_close(opening)
        self.feed = c_void_p(answer[3])

    def next(self):
        if self.unread:
            return self.unread.pop(0)
        flat, length, at = c_void_p(), c_size_t(), 0
        call("poll", self.client, (c_uint64 * 16)(), 1)
        count = call("feed_read", self.feed, 7, byref(flat), byref(length))
        if not isinstance(count, int) or count == 0:
            return None if count == "EEND" else count or "ENONODE"
        data = ctypes.string_at(flat, length.value)
        while at < len(data):
            size, step, _, _, partition, value_bytes, key_bytes, _, offset, *_ = FLAT.unpack_from(data, at)
            key_at = at + size + value_bytes
            self.unread.append((partition, offset, data[key_at:key_at + key_bytes], data[at + size:key_at]))
            at += step
        return self.unread.pop(0)

    def bookmarks(self):
        bookmarks = bookmarks_of("feed_bookmarks", self.feed)
        for partition, offset, _, _ in reversed(self.unread):
            bookmarks[partition] = bookmarks[partition]._replace(offset=offset)
        return bookmarks

    def close(self):
        library().lib.leat_feed_close(self.feed)


def log_feed(client, node, name, bookmarks):
    return Feed(client, node, name, bookmarks or [Bookmark(0)], is_log=True)


class Follower:
    def __init__(self, name, source=TopicReader, bookmarks=()):
        self.name, self.source, self.bookmarks = name, source, list(bookmarks)
        self.kept = {}  # (partition, offset): (key, value)

    @contextlib.contextmanager
    def opened(self, node):
        client = attach(node)
        source = self.source(client, node, self.name, self.bookmarks)
        try:
            yield source
        finally:
            source.close()
            library().lib.leat_detach(client)

    def undo(self, bookmarks):
        """Returns each partition that has gone back, with its new offset."""
        offsets = [bookmark.offset for bookmark in bookmarks] + [0] * PARTITIONS_MAX
        back = {i: offsets[i] for i, old in enumerate(self.bookmarks) if offsets[i] < old.offset}
        self.kept = {(i, offset): row for (i, offset), row in self.kept.items() if offset < back.get(i, offset + 1)}
        return back

    def run(self, node, limit=None):
        """Reads to the end, or `limit` records. Returns the errors, a rollback as (partition, new offset)."""
        errors, count = [], 0
        with self.opened(node) as source:
            while count != limit:
                got, = wait_for(lambda: (got := source.next()) not in LATER and [got], f"a record of {self.name}", 60,
                                every=0.001)
                if got == "EROLLBACK":
                    back = self.undo(source.bookmarks())
                    check(len(back) == 1, f"a rollback takes these partitions back: {back}")
                    errors += back.items()
                elif isinstance(got, str):
                    check(got == "ETRIMMED", f"reading {self.name} gives {got}")
                    errors.append(got)
                elif got:
                    check(got[:2] not in self.kept, f"{self.name} gives {got[:2]} again without a rollback")
                    self.kept[got[:2]] = got[2], got[3][:40]
                    count += 1
                self.bookmarks = source.bookmarks()
                if got is None:
                    break
        return errors

    def table(self):
        """An empty value stands for a deletion."""
        return {key: value for key, value in dict(self.kept[place] for place in sorted(self.kept)).items() if value}

    def audit(self, node, is_compacted=False):
        """Reads to the end, and then holds what a new reader does. Returns as run()."""
        fresh = Follower(self.name, self.source)
        errors = self.run(node)
        fresh.run(node)
        own, right = (each.table() if is_compacted else each.kept for each in (self, fresh))
        wrong = sorted(place for place in own.keys() | right.keys() if own.get(place) != right.get(place))
        check(not wrong, f"{self.source.__name__} of {self.name} differs from a new reader at {len(wrong)} places, "
                         f"such as {wrong[:4]}, after {errors}")
        return errors
