# SPDX-License-Identifier: Apache-2.0
"""The scenarios of bookmarks (BD18). The short ones change a bookmark's bytes, and the slow one restores a backup."""
import struct
import sys
from pathlib import Path

from binding import ROOT, Record, same, texts
from followers import BOOKMARK, Bookmark, packed
from members import refused, run

sys.path.insert(0, str(ROOT / "tests/apps/service"))
from rig import Service, until  # noqa: E402


def parts(bookmark):
    return [Bookmark(*fields) for fields in struct.iter_unpack(BOOKMARK.format, bookmark)]


def offsets(bookmark):
    return [part.offset for part in parts(bookmark)]


def with_other_witnesses(bookmark):
    return packed(part._replace(witness_crc=part.witness_crc ^ 1) for part in parts(bookmark))


def resume(driver, kind, name, bookmark):
    driver("open", "b", kind, name, f"#{bookmark.hex()}", "bounded")


def steps(driver, count=None):
    """The words for `count` steps or for all up to the end, and the bookmark behind them."""
    words, word = [], None
    while len(words) != count and word != "end":
        word, bookmark = driver("step", "b")
        words.append(word)
    return [word for word in words if word != "end"], bytes.fromhex(bookmark)


def rest(driver, kind, name, bookmark):
    resume(driver, kind, name, bookmark)
    words, _ = steps(driver)
    driver("close-feed", "b")
    return words


def places(partition, first, end):
    return [f"{partition}/{offset}" for offset in range(first, end)]


def tail(node, kind, name, path, *words):
    return run(node, "tail", f"--{kind}", name, "--bookmark", path, *words).stdout.decode().split()


def a_log_is_resumed_at_bookmarks(stage):
    one, node, path = stage.driver(), stage.cluster.nodes[0], Path(stage.cluster.dir, "marked.place")
    one("create-log", "marked")
    one("pipeline", "marked", "durable", *texts("v", range(6)))
    one("open", "b", "log", "marked", "first", "bounded")
    same(offsets(bytes.fromhex(one("bookmark", "b")[0])), [0], "the bookmark before the first read")
    _, middle = steps(one, 2)
    _, last = steps(one)
    one("close-feed", "b")
    one.fails("ECLOSED", "bookmark", "b")
    same((offsets(middle), offsets(last)), ([2], [6]), "the bookmarks within a batch and behind it")
    same(rest(one, "log", "marked", middle), places(0, 2, 6), "the records behind a bookmark")
    same(rest(one, "log", "marked", last), [], "the records behind the last bookmark")
    for lost in with_other_witnesses(middle), packed([Bookmark(7)]):
        resume(one, "log", "marked", lost)
        same(one("bookmark", "b"), [lost.hex()], "the bookmark before the rollback is given")
        words, undone = steps(one, 1)
        same((words, offsets(undone), steps(one)[0]), (["undo/0/0"], [0], places(0, 0, 6)), "a rollback and the rest")

    for wrong in middle[:-1], middle * 2, b"x" * 48:
        path.write_bytes(wrong)
        refused(node, "tail", "marked", "--bookmark", path, saying=["not a bookmark file"])
    path.write_bytes(middle)
    same(tail(node, "log", "marked", path, "--count", 1), ["v2"], "what leat tail prints behind the binding's bookmark")
    text = path.read_bytes()
    for saved in text, b"\xef\xbb\xbf" + text.replace(b"\n", b" \r\n") + b"\r\n":
        same(rest(one, "log", "marked", saved), places(0, 3, 6), "the records behind the file of leat tail")
    for wrong in (b"", middle[:-1], middle * 2, b"x" * 48, text[:-3], text[:-2], text[:-3] + b"\xff\xfe\n",
                  text.replace(b"marked", b"others"), text.split(b"\n")[0]):
        one.fails("EINVAL", "open", "b", "log", "marked", f"#{wrong.hex()}", "bounded")


def a_topic_is_resumed_at_bookmarks(stage):
    one, node, path = stage.driver(), stage.cluster.nodes[0], Path(stage.cluster.dir, "marks.place")
    one("create-topic", "marks", 3)
    for partition in 0, 2:
        one("pipeline", f"marks.{partition}", "durable", *texts("v", range(3)))
    everything, words, bookmarks = places(0, 0, 3) + places(2, 0, 3), [], []
    one("open", "b", "topic", "marks", "first", "bounded")
    for _ in everything:
        word, bookmark = steps(one, 1)
        words += word
        bookmarks.append(bookmark)
    same(sorted(words), everything, "the records")
    for count, bookmark in enumerate(bookmarks, 1):
        same(sorted(rest(one, "topic", "marks", bookmark)), sorted(words[count:]), f"the records behind {count}")

    # Partition 2 goes back behind a batch of partition 0. The topic has no partition 4.
    lost = bookmarks[0][:96] + with_other_witnesses(bookmarks[-1][96:]) + packed([Bookmark(0), Bookmark(5)])
    expected = ["undo/4/0", *places(0, offsets(lost)[0], 3), "undo/2/0", *places(2, 0, 3)]
    same(sorted(rest(one, "topic", "marks", lost), key=lambda word: "402".index(word.split("/")[-2])), expected,
         "the records and rollbacks of each partition")
    words = []
    for _ in expected:
        resume(one, "topic", "marks", lost)
        word, lost = steps(one, 1)
        words += word
        one("close-feed", "b")
    same((sorted(words), offsets(lost)), (sorted(expected), [3, 0, 3]), "the same with a new reader for each step")

    path.write_bytes(bookmarks[-2])
    same(tail(node, "topic", "marks", path)[-1:], ["v2"], "what leat tail prints behind the binding's bookmark")
    one("append", "marks.1", "durable", "-", Record(b"new"))
    same(rest(one, "topic", "marks", path.read_bytes()), ["1/0"], "the records behind the file of leat tail")
    one("join", "m", "marks", "markers", 10000)
    one.fails("EINVAL", "bookmark", "m")
    one("close-feed", "m")


def a_restore_takes_bookmarks_back_to_the_fork(stage):
    one, node, backup = stage.driver(), stage.cluster.nodes[0], Path(stage.cluster.dir, "backup")
    one("create-topic", "t", 2)
    one("pipeline", "t.0", "durable", *texts("kept", range(2)))
    one("pipeline", "t.1", "durable", *texts("kept", range(3)))
    run(node, "backup", backup)
    one("pipeline", "t.1", "durable", *texts("lost", range(2)))
    one("open", "b", "log", "t.1", "first", "bounded")
    (_, early), (_, late) = steps(one, 2), steps(one)
    one("open", "b", "topic", "t", "first", "bounded")
    _, whole = steps(one)
    one("close")
    run(node, "topic", "rm", "t", "--yes")
    run(node, "restore", backup, "--topic", "t")
    one.attach(node)
    one("pipeline", "t.1", "durable", *texts("new", range(3)))
    same(rest(one, "log", "t.1", early), places(0, 2, 6), "a reader that had only prefetched the lost records")
    same(rest(one, "log", "t.1", late), ["undo/0/3", *places(0, 3, 6)], "a reader that had given them")
    same(rest(one, "topic", "t", whole), ["undo/1/3", *places(1, 3, 6)], "the reader of the topic")


def events_are_resumed_at_bookmarks(cluster, language):
    """A scenario of test_services.py."""
    service = Service(cluster, language=language)
    both = service.caller(within=service.serve())
    for value in "abc":
        both("call", "emit", value)
    until(lambda: any(output.value == "c" for output in service.outputs()), "the last event")

    def open_at(start):
        return both.number("events", service.node.socket, service.name, start, "bounded")
    open_at("first")
    *events, _ = both("take", 4)
    open_at("first")
    both("take", 2)
    bookmark = bytes.fromhex(both("bookmark")[0])
    behind = both.number("take", 0)
    same((offsets(bookmark), open_at(f"#{bookmark.hex()}")), ([behind], behind), "the offset of the bookmark")
    same(both("take", 2)[:-1], events[2:], "the events behind it")
    open_at(f"#{with_other_witnesses(bookmark).hex()}")
    both.fails("EROLLBACK", "take", 1, detail=0)
    same((both("take", 0), both("take", 4)[:-1]), (["0"], events), "the offset and the events after the rollback")
    both.fails("EINVAL", "events", service.node.socket, service.name, "#00", "bounded")
    both("close")
    both("stop")
    both.finish()
