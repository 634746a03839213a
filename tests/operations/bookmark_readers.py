# SPDX-License-Identifier: Apache-2.0
"""Readers that stop, and resume at their bookmarks through any node. They miss nothing, or are told of a rollback."""
import collections
import copy

from cluster import check
from followers import Feed, Follower, LogReader, TopicReader
from members import ask, run

TOPICS = "archive", "table"  # lasting.Archive is tiered and trimmed, and lasting.Table is compacted
SOME_RECORDS = 5


def next_offset(node, topic):
    return ask(node, "tail-position", f"{topic}.0")["next_offset"]


def append_fillers(node, topic, word, count):
    """Their number is -1, which is no subject's."""
    run(node, "append", "--topic", topic, "--key-separator", ":",
        data="".join(f"{word}{index}:-1 {word}\n" for index in range(count)).encode())


class Readers:
    def __init__(self):
        self.readers = [Follower(topic, source) for topic in TOPICS for source in (TopicReader, Feed)]
        self.readers.append(Follower("archive", LogReader))  # it reads no images, so a compaction would overtake it
        self.counts = collections.Counter()  # for the run's report

    def resume(self, reader, node, limit=None):
        """Returns the offsets to which it had to go back."""
        errors = reader.run(node, limit)
        check("ETRIMMED" not in errors, f"a trim has overtaken the {reader.source.__name__} of {reader.name}")
        self.counts.update(resumes=1, rollbacks=len(errors))
        return [offset for _, offset in errors]

    def read(self, node, limit=None):
        for reader in self.readers:
            check(not self.resume(reader, node, limit), f"a rollback in {reader.name}, which has lost nothing")

    def read_some(self, node):
        self.read(node, SOME_RECORDS)

    def compare(self, reader, node):
        """It holds what a new reader gets. It forgets what was trimmed."""
        fresh = Follower(reader.name)
        fresh.run(node)
        if reader.name == "table":
            own, right = reader.table(), fresh.table()
        else:
            first = min(fresh.kept)
            reader.kept = {place: row for place, row in reader.kept.items() if place >= first}
            own, right = reader.kept, fresh.kept
        wrong = sorted(place for place in own.keys() | right.keys() if own.get(place) != right.get(place))
        check(not wrong, f"the {reader.source.__name__} of {reader.name} differs from a new reader at {wrong[:9]}")

    def audit(self, node):
        """The topics are idle."""
        for topic in TOPICS:
            next_offset(node, topic)
        self.read(node)
        for reader in self.readers:
            self.compare(reader, node)

    def audit_after_loss(self, node, ends):
        """`ends` has each topic's next offset after the loss. Exactly the readers beyond it go back.

        New records first take the lost offsets, so that a bare offset would skip them.
        """
        for topic in TOPICS:
            furthest = max(reader.bookmarks[0].offset for reader in self.readers if reader.name == topic)
            append_fillers(node, topic, "new", max(furthest - next_offset(node, topic), 0) + 1)
            next_offset(node, topic)
        for reader in self.readers:
            offset, end = reader.bookmarks[0].offset, ends[reader.name]
            back = self.resume(reader, node)
            check(len(back) == (offset > end) and all(each <= end for each in back),
                  f"the {reader.source.__name__} of {reader.name} goes from {offset} to {back}; {end} records are left")
            self.compare(reader, node)

    def audit_copy(self, node, ends):
        """A backup or a drill lacks the newest records. The readers themselves stay with the main site."""
        others = copy.copy(self)
        others.readers = copy.deepcopy(self.readers)
        others.audit_after_loss(node, ends)


def ends_at(node):
    return {topic: next_offset(node, topic) for topic in TOPICS}
