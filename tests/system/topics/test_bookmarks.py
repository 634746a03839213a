#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A reader that resumes at a bookmark either misses nothing or gets LEAT_EROLLBACK (docs/internals/bookmarks.md)."""
import collections
import contextlib
import ctypes
import itertools
import os
import random
import shutil
import struct
import sys

import folders  # noqa: F401
from cluster import check, read_file, run_tests, slow, watched, write_file
from followers import Bookmark, Feed, Follower, LogReader, TopicReader, bookmarks_of, log_feed, packed
from members import ask, healthy, refused, run, settings, until
from readers import DURABLE, attach, call, make
from tap import fresh_seed
from test_backup_verdicts import Gateway
from test_compaction import KEYED, is_trimmed, keeper
from test_owners import ABORT, COMMIT, TXN, fill, put, record, same
from test_recover import lose, recover, recover_all
from test_restore import copy, restore
from test_topics import records, topic

SOURCES = LogReader, log_feed, TopicReader, Feed
OF_TOPICS = TopicReader, Feed
FROM_END = 2
COMPACTED = "--compact", "--compact-lag", "0s"
NUMBERS = itertools.count()


def write(node, count, name="t", keys=None):
    """Each value is new. Without `keys`, each key is too."""
    lines = [f"k{number % keys if keys else number}:v{number}\n" for number in itertools.islice(NUMBERS, count)]
    run(node, "append", "--topic", name, *KEYED, data="".join(lines).encode())


def backup(node, name="backup"):
    run(node, "backup", dest := os.path.join(node.cluster.dir, name))
    return dest


def restore_topic(node, dest, name="t"):
    run(node, "topic", "rm", name, "--yes")
    run(node, "restore", dest, "--topic", name)


def followers(node, limit=None, sources=SOURCES, name="t"):
    made = [Follower(name, source) for source in sources]
    for follower in made:
        follower.run(node, limit)
    return made


def audit(node, group, expected, **options):
    for follower in group:
        same((follower.source.__name__, follower.audit(node, **options)), (follower.source.__name__, expected))


def history(node, log="t.0"):
    """The id, the previous one and the fork, from struct leat_log_info."""
    client, info = attach(node), ctypes.create_string_buffer(136)
    same(call("log_info", client, ask(node, "log", "info", log)["log"], info), 0)
    call("detach", client)
    return struct.unpack_from("3Q", info, 88)


def new_history(node):
    before = history(node)[0]
    run(node, "log", "new-history", "--all")
    until(lambda: history(node)[0] != before, "the new history id")


def compact(node, name="t"):
    fill(node, name, 2)
    run(node, "topic", "compact", name)
    until(lambda: is_trimmed(node, f"{name}.0"), "the trim")


def a_restore_takes_readers_back_to_the_fork(cluster):
    node = cluster.start()
    topic(node, "t", 1)
    write(node, 28)
    dest, old = backup(node), history(node)[0]
    write(node, 52)
    early, at_fork, beyond, waiting = (followers(node, limit) for limit in (20, 28, 80, 80))
    restore_topic(node, dest)
    until(lambda: history(node)[1:] == (old, 28), "the fork")
    for follower in waiting:
        with follower.opened(node) as source:
            same(source.bookmarks(), follower.bookmarks)  # it stays until the program has been told
    audit(node, waiting, [(0, 28)])
    same(Follower("t", bookmarks=[Bookmark(80)]).run(node, 1), [(0, 0)])
    same(Follower("t", bookmarks=[Bookmark(28)]).run(node), [])
    write(node, 72)
    audit(node, early + at_fork + waiting, [])
    audit(node, beyond, [(0, 28)])

    new_history(node)
    same(history(node)[1:], (0, 2 ** 64 - 1))
    audit(node, beyond, [])
    restore_topic(node, dest)
    audit(node, beyond, [(0, 0)])  # the backup is of an older history than their bookmarks


def leat_tail_keeps_bookmarks(cluster):
    node = cluster.start()
    places = {source: os.path.join(cluster.dir, source[1]) for source in (("--log", "t.0"), ("--topic", "t"))}

    def tail(source, *words, code=0):
        rows = records(node, *source, "--bookmark", places[source], *words, code=code)
        return [row.get("offset", row) for row in rows]
    topic(node, "t", 1)
    write(node, 4)
    dest = backup(node)
    write(node, 4)
    for source in places:
        same([tail(source, "--from", 1, "--count", 2), tail(source, "--from", 1), tail(source)],
             [[1, 2], [3, 4, 5, 6, 7], []])
    restore_topic(node, dest)
    for source in ("--topic", "t"), ("t.0",), ("t.0", "-f"):
        refused(node, "tail", *source, "--from", 8, saying=["beyond the end", "next offset is 4"])
    write(node, 5)
    for source, partition in zip(places, ({}, {"partition": 0})):
        same([tail(source, code=1), tail(source)], [[{"rollback_offset": 4} | partition, 4, 5, 6, 7, 8], []])

    of_log, of_topic = places.values()
    refused(node, "tail", "--topic", "t", "--bookmark", of_log, saying=["of log t.0, not of topic t"])
    for damage in lambda text: text[:-9], lambda text: text[:-9] + "ffffffff\n", lambda text: "notes\n":
        write_file(path := of_topic + ".damaged", text := damage(read_file(of_topic)))
        refused(node, "tail", "--topic", "t", "--bookmark", path, saying=["not a bookmark file"])
        same(read_file(path), text)
    refused(node, "tail", "t.0", "--bookmark", of_log + ".missing/file", saying=["cannot write"])
    refused(node, "tail", "t.0", "--bookmark", "/dev/null", saying=["regular file"], code=2)
    refused(node, "tail", "t.0", "--bookmark", of_log, "-n", 1, saying=["last N records"], code=2)


def a_reader_that_has_read_nothing_has_a_witness(cluster):
    node = cluster.start()
    topic(node, "t", 1)
    write(node, 28)
    dest = backup(node)
    write(node, 52)
    client, log = attach(node), ask(node, "log", "info", "t.0")["log"]
    bookmarks = bookmarks_of("reader_bookmark", make("reader_open", client, log, FROM_END, ctypes.c_uint64(), DURABLE))
    new_history(node)
    same(Follower("t", bookmarks=bookmarks).run(node), [])
    restore_topic(node, dest)
    write(node, 72)
    same(Follower("t", bookmarks=bookmarks).run(node), [(0, 28)])

    log, room = ask(node, "log", "info", "t.0")["log"], ctypes.create_string_buffer(48)
    same(call("reader_bookmark", make("reader_open", client, log, FROM_END, ctypes.c_uint64(), 2), room), "EINVAL")
    for wrong in b"a file with other contents".ljust(48), packed([bookmarks[0]._replace(offset=81)]):
        same(call("reader_open_at", client, log, wrong, room), "EINVAL")


def a_lost_verdict_makes_a_reader_start_over(cluster):
    """HI1. The reader's offset is below the fork, and the verdict is not."""
    node = cluster.start()
    topic(node, "t", 1)
    write(node, 3)
    put(node, record(TXN, "a:1"))
    put(node, record(TXN, "b:2"))
    dest = backup(node)
    put(node, record(COMMIT))
    halfway, before = followers(node, 4, OF_TOPICS), followers(node, 3, [TopicReader])
    same(halfway[0].bookmarks[0].offset, 4)
    restore_topic(node, dest)
    put(node, record(ABORT))
    audit(node, halfway, [(0, 0)])
    audit(node, before, [])


def a_changed_verdict_is_noticed_behind_a_witness(cluster):
    """KF16 turns a COMMIT marker into an ABORT marker, and keeps the records behind it."""
    gateway = Gateway(cluster)
    node = gateway.node
    gateway.commit("a")
    gateway.backup()
    gateway.commit("b", partitions=[0])
    run(node, "append", "--log", "t.0", data=b"native\n")
    gateway.backup("--topic", "t")
    first, second = followers(node, sources=OF_TOPICS), followers(node, sources=OF_TOPICS)
    check("restored as aborted" in gateway.restore(), "the restore aborts no transaction")
    audit(node, first, [(0, 0)])
    restore_topic(node, backup(node, "second"))
    audit(node, second, [(0, 0)])
    audit(node, first, [])


def compacted_topics(cluster):
    node = cluster.start()
    topic(node, "t", 1, *COMPACTED)
    write(node, 30, keys=100)
    dest = backup(node)
    in_log, slow = followers(node, sources=[TopicReader]), followers(node, sources=[TopicReader])
    write(node, 110, keys=100)
    lost = followers(node, 60, [TopicReader])
    compact(node)
    within, harmless = followers(node, 5, OF_TOPICS), followers(node, 5, OF_TOPICS)
    audit(node, in_log, [], is_compacted=True)  # its witness is gone, but the history is the same
    new_history(node)
    audit(node, harmless + lost, [], is_compacted=True)  # the witnesses are in the log and in the image
    restore_topic(node, dest)
    write(node, 20, keys=100)
    audit(node, slow, [], is_compacted=True)
    audit(node, within, [(0, 0)], is_compacted=True)


def an_image_relies_on_later_records(cluster):
    """HI1. The image lacks `a`, because a later value has replaced it. That value is then lost."""
    node = cluster.start()
    topic(node, "t", 1, *COMPACTED)
    run(node, "append", "--topic", "t", *KEYED, data=b"a:1\nb:1\nc:1\n")
    dest = backup(node)
    run(node, "append", "--topic", "t", *KEYED, data=b"a:2\n")
    compact(node)
    group = followers(node, 1, OF_TOPICS)
    same(group[0].bookmarks[0].offset, 2)
    restore_topic(node, dest)
    audit(node, group, [(0, 0)], is_compacted=True)


def a_missed_deletion_is_reported(cluster):
    """CR2. A reader that stopped in its first image has no key that the purged tombstone concerns."""
    node = cluster.start()
    topic(node, "t", 1, *COMPACTED, "--tombstone-age", "1ms")
    run(node, "append", "--topic", "t", *KEYED, data=b"a:1\nb:1\nc:1\n")
    stale, = followers(node, sources=[TopicReader])
    run(node, "append", "--topic", "t", *KEYED, data=b"a:-\n")
    compact(node)
    run(node, "topic", "compact", "t")
    audit(node, followers(node, 1, OF_TOPICS), [], is_compacted=True)
    with stale.opened(node) as source:
        same([source.next(), source.next()], ["ESTALE"] * 2)


def partitions_come_and_go(cluster):
    node = cluster.start()
    topic(node, "t", 1)
    write(node, 10)
    dest, group = backup(node), followers(node, sources=OF_TOPICS)
    run(node, "topic", "grow", "t", "--partitions", 2)
    run(node, "append", "--log", "t.1", data=b"added\n")
    audit(node, group, [])
    restore_topic(node, dest)
    audit(node, group, [(1, 0)])
    audit(node, group, [])


def a_trim_is_reported_once(cluster):
    """A feed holds the error back behind the records of other partitions. Its bookmark must not pass it."""
    node = cluster.start()
    topic(node, "t", 2)
    run(node, "append", "--log", "t.1", data=b"old\n")
    group = followers(node, sources=OF_TOPICS)
    run(node, "append", "--log", "t.0", data=b"new\n")
    run(node, "append", "--log", "t.1", data=(b"x" * 26000 + b"\n") * 100)
    run(node, "log", "trim", "t.1", "--keep-bytes", "1MiB")
    until(lambda: is_trimmed(node, "t.1"), "the trim")
    for follower in group:
        same(follower.run(node, 1) + follower.run(node, 1) + follower.run(node), ["ETRIMMED"])


def a_rollback_of_the_directory_is_noticed(cluster):
    """HI2. The node does not notice either, so the log reuses offsets under one id. A restore follows."""
    node = cluster.start()
    topic(node, "t", 1)
    write(node, 28)
    node.stop()
    copy(node)
    node.start()
    healthy(node)
    write(node, 52)
    first, second, old = followers(node), followers(node), history(node)[0]
    node.stop()
    restore(node)
    shutil.rmtree(node.arena)
    node.start()
    healthy(node)
    write(node, 22)
    dest = backup(node)
    write(node, 50)
    same(history(node)[0], old)
    audit(node, first, [(0, 0)])
    restore_topic(node, dest)
    audit(node, second, [(0, 0)])  # and not to the fork at 50


def a_recovery_forks_at_the_commit(cluster):
    """HI3 and HI4. Two of five nodes survive, and only one of them has the log."""
    cluster.start()
    one, two, three = cluster.nodes[:3]
    topic(three, "t", 1, "--replicas", 3)
    topic(three, "alone", 1, "--replicas", 1)
    run(three, "log", "move", "t.0", "--to", "1,3,4")
    run(three, "log", "move", "alone.0", "--to", "1")
    write(three, 28)
    write(three, 5, "alone")
    whole, old = followers(one, name="alone"), history(one)[0]
    until(lambda: one.now(ask(one, "log", "info", "t.0")["log"])["commit_durable"] >=
          ask(one, "tail-position", "t.0")["position"], "node 1 to know the commit")
    one.stop()
    two.stop()
    write(three, 52)
    early, beyond = followers(three, 20), followers(three)
    lose(cluster, 3, 4, 5)
    reports = [os.path.join(cluster.dir, f"report{node.id}") for node in (one, two)]
    for node, path in zip((one, two), reports):
        recover(node, "--report", path)
    for node in one, two:
        recover(node, "--lost", "3,4,5", *reports, "--yes")

    one.start()  # it leads the log, but log 0 needs node 2
    one.answer()
    refusal = run(one, "append", "--log", "t.0", "--timeout", 1, data=b"under the old id\n", code=None)
    check(refusal.returncode != 0, "a log takes an append before it has its new history id")
    two.start()
    healthy(one)
    write(one, 72)
    until(lambda: history(one)[1:] == history(two)[1:] == (old, 28), "the fork on both nodes")
    audit(two, beyond, [(0, 28)])
    audit(one, early + whole, [])


# ---- at random ----

class Site:
    """Three topics under writes, reads and compactions, whose readers outlive the clusters."""
    TOPICS = {"plain": False, "compacted": True, "txn": False, "both": True}

    def __init__(self, rng):
        self.rng, self.backups, self.rollbacks, self.producer = rng, [], collections.Counter(), 0
        self.followers = [Follower(name, source) for name in self.TOPICS for source in OF_TOPICS * 2]
        self.followers += [Follower("plain", source) for source in (LogReader, log_feed)]

    def found(self, node):
        for name, is_compacted in self.TOPICS.items():
            topic(node, name, 2 if name == "plain" else 1, *(COMPACTED if is_compacted else ()))

    def transact(self, node, name):
        """Two producers interleave. A backup or a stop may fall between a transaction's records and its marker."""
        self.producer += 2
        for _ in range(self.rng.randint(1, 3)):
            number = next(NUMBERS)
            put(node, record(TXN, f"k{number % 40}:v{number}", self.producer + number % 2), name=name)
            yield
        for producer in self.producer, self.producer + 1:
            put(node, record(self.rng.choice([COMMIT, COMMIT, ABORT]), producer=producer), name=name)
            yield

    def work(self, node):
        """Each step of this generator is a point for a fault."""
        while True:
            name = self.rng.choice(list(self.TOPICS))
            if name in ("txn", "both") and self.rng.random() < 0.7:
                yield from self.transact(node, name)
            elif self.TOPICS[name] and self.rng.random() < 0.4:
                fill(node, name, 1)
                run(node, "topic", "compact", name)
            else:
                write(node, self.rng.randint(1, 30), name, keys=40)
            yield

    def steps(self, node, work, may_back_up=True):
        for _ in range(self.rng.randint(3, 14)):
            next(work)
            for follower in self.rng.sample(self.followers, 3):
                if follower.source is not Feed or follower.name not in ("txn", "both") or self.is_decided(node):
                    self.note(follower, follower.run(node, self.rng.choice([1, 3, 20, None])))
            if may_back_up and self.rng.random() < 0.15:
                self.backups.append(backup(node, f"backup{len(self.backups)}"))

    def is_decided(self, node):
        """A feed with an end waits for the verdicts below it."""
        for name in "txn", "both":
            probe = Follower(name)
            probe.run(node)
            if probe.bookmarks[0].offset < ask(node, "tail-position", f"{name}.0")["next_offset"]:
                return False
        return True

    def abort_open(self, node):
        """As the next gateway does."""
        for name in "txn", "both":
            for producer in range(2, self.producer + 2):
                if producer >= self.producer - 6 or not self.is_decided(node):
                    put(node, record(ABORT, producer=producer), name=name)

    def note(self, follower, errors):
        check("ETRIMMED" not in errors, f"{follower.name} has lost records")
        self.rollbacks.update((follower.name, "to the fork" if offset else "to the start") for _, offset in errors)

    def audit(self, node, share):
        """The others keep their bookmarks through further forks."""
        self.abort_open(node)
        for follower in self.rng.sample(self.followers, int(share * len(self.followers))):
            self.note(follower, follower.audit(node, self.TOPICS[follower.name]))

    def lose_majority(self, cluster):
        one, two, _ = cluster.nodes
        work = self.work(two)
        self.steps(two, work)
        one.stop()
        self.steps(two, work)
        lose(cluster, 2, 3)
        keeper(one)
        recover_all([one], "2,3")
        self.abort_open(one)
        self.steps(one, self.work(one))
        self.audit(one, 0.5)


def forks_at_random_points(cluster):
    rng, rounds = random.Random(fresh_seed()), int(os.environ.get("LEAT_TEST_ROUNDS", "3"))
    site = Site(rng)
    site.found(cluster.start())
    site.backups.append(backup(cluster.nodes[0], "empty"))
    with contextlib.ExitStack() as clusters:  # their directories hold the backups
        for _ in range(rounds):
            site.lose_majority(cluster)
            cluster.nodes[0].stop()
            cluster = clusters.enter_context(watched(settings()))
            node = cluster.start()
            run(node, "restore", rng.choice(site.backups[-3:]))
            site.abort_open(node)
            site.steps(node, site.work(node))
            site.audit(node, 0.5)
        site.audit(node, 1)
    print(f"# rollbacks: {dict(site.rollbacks)}")
    check(len({name for name, _ in site.rollbacks}) > 1, "hardly any reader has lost records")


TESTS = [
    ("a restore takes readers back to the fork", a_restore_takes_readers_back_to_the_fork, settings(1)),
    ("leat tail keeps bookmarks", leat_tail_keeps_bookmarks, settings(1)),
    ("a reader that has read nothing has a witness", a_reader_that_has_read_nothing_has_a_witness, settings(1)),
    (slow("a lost verdict makes a reader start over"), a_lost_verdict_makes_a_reader_start_over, settings(1)),
    (slow("a changed verdict is noticed behind a witness"), a_changed_verdict_is_noticed_behind_a_witness, settings(1)),
    (slow("readers of a compacted topic"), compacted_topics, settings(1)),
    (slow("an image relies on later records"), an_image_relies_on_later_records, settings(1)),
    (slow("a missed deletion is reported"), a_missed_deletion_is_reported, settings(1)),
    (slow("partitions come and go"), partitions_come_and_go, settings(1)),
    ("a trim is reported once", a_trim_is_reported_once, settings(1)),
    (slow("a rollback of the directory is noticed"), a_rollback_of_the_directory_is_noticed, settings(1)),
    (slow("a recovery forks at the commit"), a_recovery_forks_at_the_commit, settings(5)),
    (slow("restores and recoveries at random points"), forks_at_random_points, settings(3)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
