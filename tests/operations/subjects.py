# SPDX-License-Identifier: Apache-2.0
"""What the load writes to: a log, a topic with a consumer, transactions, a database and the cache.

Each subject stores rising numbers, and remembers which of them were acknowledged.
"""
import collections
import json
import os
import sys
import threading
import traceback

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "apps", "sql"))
from clients import connect, new_database, rows  # noqa: E402
from gateways import check  # noqa: E402
from members import ask, create, run, until  # noqa: E402
from resp import Client, Error  # noqa: E402

TIMEOUT = "--timeout", "5s"

# What a subject must hold from some moment on, and what its consumer must not get again.
Promise = collections.namedtuple("Promise", "numbers consumed")


def records(node, *words):
    return [json.loads(line) for line in run(node, "tail", *words, "--json").stdout.splitlines()]


def numbers_in(node, log):
    run(node, "tail-position", log)
    found = records(node, log)
    check(all(row["offset"] == found[0]["offset"] + i for i, row in enumerate(found)), f"log {log} has a gap")
    return [int(row["data"].split()[0]) for row in found]


class Subject:
    """A subclass has `logs`, `selection` (its options of backup and restore), create, write and read.

    read returns sequences, and each must have its acknowledged numbers in order.
    """

    batch = 1
    pause_seconds = 0.1  # between two writes: the load's rate

    def __init__(self, site):
        self.site, self.name = site, type(self).__name__.lower()
        self.first = self.next = 0  # numbers below `first` were deleted
        self.acknowledged, self.consumed = set(), set()
        self.doubtful = set()  # a forced recovery may have lost them, or a part of them
        self.thread, self.stopping, self.crash = None, threading.Event(), None

    def start(self):
        self.stopping.clear()
        self.thread = threading.Thread(target=self.keep_writing, daemon=True)
        self.thread.start()

    def stop(self):
        self.stopping.set()
        if self.thread:
            self.thread.join()

    def keep_writing(self):
        try:
            while not self.stopping.wait(self.pause_seconds):
                numbers = range(self.next, self.next + self.batch)
                self.next += self.batch
                if self.write(numbers):
                    self.acknowledged = self.acknowledged.union(numbers)
        except Exception:
            self.crash = traceback.format_exc()

    def advances(self, begun=None):
        """A write is acknowledged that begins after this call, or after `next` was `begun`."""
        begun = self.next if begun is None else begun
        until(lambda: self.crash or max(self.acknowledged, default=-1) >= begun, f"a write to the {self.name}")
        check(not self.crash, self.crash)

    def promise(self):
        return Promise(self.acknowledged, self.consumed)

    def verify(self, site, promise):
        """Returns the numbers that the site holds."""
        sequences = self.read(site)
        held = [number for sequence in sequences for number in sequence]
        check(len(set(held)) == len(held), f"the {self.name} holds a number twice")
        self.expect_none(promise.numbers - set(held), "lacks the acknowledged")
        self.expect_none({number for number in held if not self.first <= number < self.next}, "holds the unwritten")
        for sequence in sequences:
            ordered = [number for number in sequence if number in promise.numbers]
            check(ordered == sorted(ordered), f"the {self.name} is out of order")
        return set(held)

    def expect_none(self, numbers, verb):
        check(not numbers, f"the {self.name} {verb} {sorted(numbers)[:20]} ({len(numbers)} in all)")

    def delete(self):
        for log in self.logs:
            run(self.site.node, "log", "rm", log, "--yes")

    def reopen(self):
        """After a restore by name."""

    def forget(self):
        self.first, self.acknowledged, self.consumed = self.next, set(), set()

    def fall_back(self, promise):
        """Only what was promised before a disaster must survive it."""
        self.doubtful |= set(range(self.next)) - promise.numbers
        self.acknowledged, self.consumed = promise.numbers, set()


class Log(Subject):
    logs, selection, batch = ["events"], ("--log", "events"), 16

    def create(self):
        create(self.site.node, "events")

    def write(self, numbers):
        data = "".join(f"{number} {'x' * 2000}\n" for number in numbers).encode()
        return run(self.site.node, "append", "--log", "events", *TIMEOUT, data=data, code=None).returncode == 0

    def read(self, site):
        return [numbers_in(site.node, "events")]


class Topic(Subject):
    logs, selection, batch = ["orders.0", "orders.1"], ("--topic", "orders"), 8

    def __init__(self, site):
        super().__init__(site)
        self.delivered = set()  # also by runs that failed before their commit
        self.consuming = threading.Lock()

    def create(self):
        run(self.site.node, "topic", "create", "orders", "--partitions", 2, "--segment", "1MiB", "--arena", "2MiB")

    def delete(self):
        run(self.site.node, "topic", "rm", "orders", "--yes")

    def consume(self, site, *options, code=0):
        with self.consuming:
            done = run(site.node, "tail", "--topic", "orders", "--consumer", "c", *options, code=code)
            numbers = set(map(int, done.stdout.split()))
            if site is self.site:
                self.delivered = self.delivered | numbers
                self.consumed = self.consumed | numbers if done.returncode == 0 else self.consumed
        return numbers

    def write(self, numbers):
        data = "".join(f"k{number % 7}:{number}\n" for number in numbers).encode()
        if numbers[0] % (4 * self.batch) == 0:
            self.consume(self.site, "--count", 3 * self.batch, code=None)  # it stays behind
        return run(self.site.node, "append", "--topic", "orders", "--key-separator", ":", *TIMEOUT, data=data,
                   code=None).returncode == 0

    def read(self, site):
        return [numbers_in(site.node, log) for log in self.logs]

    def verify(self, site, promise):
        held = super().verify(site, promise)
        fresh = self.consume(site)
        self.expect_none(fresh & promise.consumed, "repeats to its consumer")
        self.expect_none(held - fresh - self.delivered, "hides from its consumer")
        return held


class Transaction(Subject):
    logs, selection = ["left", "right"], ("--log", "left,right")

    def create(self):
        for log in self.logs:
            create(self.site.node, log)

    def write(self, numbers):
        data = "".join(f"{log}\t{numbers[0]}\n" for log in self.logs).encode()
        return run(self.site.node, "txn", *TIMEOUT, data=data, code=None).returncode == 0

    def read(self, site):
        """Under load, each log's numbers must be in the other when that is read afterwards."""
        left, right, left_again = (numbers_in(site.node, log) for log in ("left", "right", "left"))
        self.expect_none((set(left) - set(right) | set(right) - set(left_again)) - self.doubtful, "is split for")
        check(len(set(right)) == len(right), "a transaction is in its second log twice")
        return [left]


class Database(Subject):
    logs, selection = ["sql.db"], ("--database", "db")

    def create(self):
        new_database(self.site.gateways["sql"], "CREATE TABLE numbers (n INT PRIMARY KEY)",
                     "CREATE TABLE filler (id INT PRIMARY KEY, text LONGTEXT)").close()

    def delete(self):
        with connect(self.site.gateways["sql"], None) as connection:
            rows(connection, "DROP DATABASE db")

    def clear(self):
        with connect(self.site.gateways["sql"]) as connection:
            rows(connection, "DELETE FROM numbers")
        self.forget()

    def write(self, numbers):
        """The filler makes the gateway take snapshots and trim."""
        try:
            with connect(self.site.gateways["sql"]) as connection:
                rows(connection, "REPLACE INTO filler VALUES (1, %s)", os.urandom(20000).hex())
                rows(connection, "INSERT INTO numbers VALUES (%s)", numbers[0])
        except pymysql.MySQLError:
            return False
        return True

    def read(self, site):
        with connect(site.gateways["sql"]) as connection:
            return [[number for number, in rows(connection, "SELECT n FROM numbers ORDER BY n")]]


class Cache(Subject):
    logs, selection = ["kv"], ("--log", "kv")

    def create(self):
        create(self.site.node, "kv")
        self.reopen()

    def delete(self):
        self.site.gateways["kv"].stop()
        super().delete()

    def reopen(self):
        self.site.gateways["kv"].start()

    @staticmethod
    def call(site, *words):
        client = Client(site.gateways["kv"].port)
        try:
            return client(*words)
        finally:
            client.close()

    def clear(self):
        check(self.call(self.site, "FLUSHDB") == "OK", "FLUSHDB")
        self.forget()

    def write(self, numbers):
        try:
            return self.call(self.site, "MSET", "filler", "x" * 30000, f"n:{numbers[0]}", 1) == "OK"
        except OSError:
            return False

    def read(self, site):
        keys = self.call(site, "KEYS", "n:*")
        check(not isinstance(keys, Error), f"KEYS: {keys}")
        return [sorted(int(key[2:]) for key in keys)]


def base_of(node, log):
    """A node without a copy knows no positions. A tail query asks for one, and the balancer can take it away."""
    def state_of_copy():
        run(node, "tail-position", log)
        state = ask(node, "log", "info", log)
        return state["role"] != "none" and state
    return until(state_of_copy, f"a copy of {log} on node {node.id}")["base"]
