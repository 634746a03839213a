#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""KF16: a restore holds each transaction with stamps wholly or not at all. The test plays the gateway."""
import concurrent.futures
import os
import sys
import threading
import time

import folders  # noqa: F401
from cluster import check, run_tests, slow
from members import ask, run, settings, until
from test_owners import ABORT, COMMIT, TXN, owner, put, record, same
from test_topics import records, topic

STATE = "kafka-state"
SECOND_NS = 10 ** 9


class Gateway:
    def __init__(self, cluster, partitions=2):
        self.node, self.dest, self.decisions = cluster.start(), os.path.join(cluster.dir, "backup"), 0
        self.partitions = range(partitions)
        run(self.node, "log", "create", STATE, "--segment", "1MiB")
        topic(self.node, "t", partitions)

    def write(self, value, partitions=(0, 1), producer=1):
        for partition in partitions:
            put(self.node, record(TXN, f"k:{value}", producer), partition=partition)

    def decide(self):
        run(self.node, "append", "--log", STATE, data=b"commit\n")
        self.decisions += 1

    def mark(self, partitions=(0, 1), producer=1):
        for partition in partitions:
            put(self.node, record(COMMIT, producer=producer, decision=self.decisions - 1), partition=partition)

    def commit(self, value, partitions=(0, 1), producer=1):
        self.write(value, partitions, producer)
        self.decide()
        self.mark(partitions, producer)

    def now(self):
        run(self.node, "append", data=b"tick\n")
        return records(self.node, "-n", 1)[0]["time_ns"]

    def let_skew_pass(self):
        later = self.now() + SECOND_NS
        until(lambda: time.time_ns() > later and self.now() > later, "a second of log time")

    def backup(self, *options):
        run(self.node, "backup", self.dest, *options)

    def restore(self, *options):
        """Returns its warnings."""
        run(self.node, "topic", "rm", "t", "--yes")
        run(self.node, "log", "delete", STATE, "--yes", code=None)
        return run(self.node, "restore", self.dest, *options).stderr.decode()

    def visible(self):
        return [run(self.node, "tail", f"t.{partition}").stdout.decode() for partition in self.partitions]

    def stamps(self, partition):
        end = ask(self.node, "tail-position", f"t.{partition}")["next_offset"]
        return [int(line.split()[1]) for line in owner(self.node, "all", 0, end, partition=partition)]


def decisions_bound_the_commits(cluster):
    gateway = Gateway(cluster)
    gateway.commit("a")
    gateway.backup()
    gateway.commit("b")
    gateway.backup("--topic", "t")
    warnings = gateway.restore()
    check("1 Kafka transaction is restored as aborted" in warnings and "was copied before" in warnings, warnings)
    same([gateway.visible(), gateway.stamps(1)], [["a", "a"], [TXN, COMMIT, TXN, ABORT]])
    run(gateway.node, "restore", gateway.dest)  # it finds its own records

    check("aborted" not in gateway.restore("--topic", "t"), "the topic alone")
    same(gateway.visible(), ["ab", "ab"])
    run(gateway.node, "log", "create", STATE, "--segment", "1MiB")
    gateway.backup()
    check("aborted" not in gateway.restore(), "markers of an earlier history")
    same(gateway.visible(), ["ab", "ab"])


def a_marker_is_missing(cluster):
    gateway = Gateway(cluster)
    gateway.commit("a", [0], producer=2)
    gateway.let_skew_pass()
    gateway.commit("b", producer=3)
    gateway.write("c")
    gateway.decide()
    gateway.mark([0])
    for producer in 2, 3:
        gateway.write("X", [1], producer)
    gateway.backup()
    check("log 't.1' ends within a Kafka transaction" in gateway.restore(), "the warning")
    gateway.mark([1])
    same(gateway.visible(), ["abc", "bc"])
    gateway.restore("--topic", "t")
    same(gateway.visible(), ["ab", "b"])


def until_divides_none(cluster):
    gateway = Gateway(cluster)
    gateway.commit("a")
    gateway.let_skew_pass()
    gateway.write("b")
    gateway.decide()
    gateway.mark([0])
    between = "--until", gateway.now()
    gateway.mark([1])
    after = "--until", gateway.now()
    gateway.backup()
    gateway.restore("--topic", "t", "--log", STATE, *between)
    is_decided = len(records(gateway.node, STATE)) == 2  # only if the markers were over a second apart
    same(gateway.visible(), ["ab" if is_decided else "a", "a"])
    gateway.restore("--topic", "t", *between)
    same(gateway.visible(), ["a", "a"])
    gateway.restore(*after)
    same(gateway.visible(), ["ab", "ab"])


def backups_under_load(cluster):
    """The idle partitions lie between the two ends that a run fixes."""
    gateway, stop, used = Gateway(cluster, 12), threading.Event(), (0, 11)
    gateway.partitions = used

    def load():
        while not stop.is_set():
            gateway.commit("x", used)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loading = pool.submit(load)
        try:
            until(lambda: gateway.decisions > 2, "transactions")
            gateway.backup()
            least = gateway.decisions - 1
            gateway.backup()
        finally:
            stop.set()
        loading.result()
    gateway.restore()
    decided = len(records(gateway.node, STATE))
    for stamps in map(gateway.stamps, used):
        check(least <= stamps.count(COMMIT) <= decided <= stamps.count(TXN), f"{least}, {decided}: {stamps}")
    gateway.restore("--topic", "t")
    first, last = gateway.visible()
    check(first == last and len(first) >= least, f"{least}: {first}, {last}")


TESTS = [
    (slow("kf16 no commit outlives its decision"), decisions_bound_the_commits, settings(1)),
    (slow("a transaction lacks one of its markers"), a_marker_is_missing, settings(1)),
    ("--until divides no transaction", until_divides_none, settings(1)),
    (slow("incremental backups under load"), backups_under_load, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
