# SPDX-License-Identifier: Apache-2.0
"""Producers and consumers that go on through faults, and the check of what they saw."""
import collections
import contextlib
import itertools
import random
import threading
import time
import traceback

from wire import TRANSACTIONAL, Connection, batch, gzipped, unbatch
from brokers import NOT_YET, check, equal, one, only, wait_for

PARTITIONS = range(3)
RETRIABLE = *NOT_YET, "NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT", "STORAGE_ERROR"
SPLIT_RECORDS = 2500  # several pieces


class Client:
    """Repeats a request as a stock client does: after a retriable error or a timeout, on a new connection."""

    def __init__(self, load):
        self.load, self.connections = load, {}

    def connect(self, port):
        connection = Connection(port)
        connection.socket.settimeout(2)
        return connection

    def find(self, place):
        """`place` is a partition's index, or a coordinator's key."""
        asked = self.connect(random.choice(self.load.brokers.ports))
        if isinstance(place, str):
            port = asked("find_coordinator", key=place).port
        else:
            reply = asked("metadata", topics=[self.load.topic], may_create=False)
            check(reply.topics[0].error != "UNKNOWN_TOPIC_OR_PARTITION", "the topic was unknown")
            leader = {each.index: each.leader for each in reply.topics[0].partitions}.get(place)
            port = {each.node: each.port for each in reply.brokers}.get(leader, -1)
        return port > 0 and self.connect(port)

    def __call__(self, place, api, **fields):
        while not self.load.is_abandoned:
            with contextlib.suppress(OSError):
                if connection := self.connections.pop(place, None) or self.find(place):
                    reply = connection(api, **fields)
                    reply = only(reply) if "topics" in fields else reply
                    if reply.error not in RETRIABLE:
                        check(reply.error == "OK", f"{api} at {place}: {reply}")
                        self.connections[place] = connection
                        return reply
            connection = None
            time.sleep(0.05)
        raise SystemExit


class Load:
    """A value is "WRITER TURN INDEX". A transaction writes to every partition, and stores its turn as an offset.
    Every second batch is compressed."""

    def __init__(self, brokers):
        self.brokers, self.topic = brokers, brokers.topic(len(PARTITIONS)).topic
        self.due, self.seen = [{} for _ in PARTITIONS], [[] for _ in PARTITIONS]  # by offset
        self.turns, self.failures, self.is_ending, self.is_abandoned = collections.Counter(), [], False, False
        work = {"t0": self.transact("t0"), "t1": self.transact("t1"),
                **{f"p{i}": self.produce(i) for i in PARTITIONS}, **{f"c{i}": self.consume(i) for i in PARTITIONS}}
        self.threads = [threading.Thread(target=self.run, args=each, name=each[0], daemon=True)
                        for each in work.items()]
        for thread in self.threads:
            thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.is_abandoned = True

    def run(self, name, steps):
        try:
            for _ in itertools.takewhile(lambda _: not self.is_ending, steps):
                self.turns[name] += 1
                time.sleep(0.02)
        except Exception:
            self.failures.append(f"{name}: {traceback.format_exc()}")

    def write(self, client, index, name, turn, transaction=None, **who):
        values = [f"{name} {turn} {i}".encode() for i in range(SPLIT_RECORDS if turn % 100 in (7, 58) else 3)]
        reply = client(index, "produce", acks=-1, transaction=transaction,
                       topics=one(self.topic, index, records=(batch if turn % 2 else gzipped)(*values, **who)))
        return dict(enumerate(values, reply.offset))

    def produce(self, index):
        client, sequence = Client(self), 0
        producer = client(index, "init_producer_id").producer
        for turn in itertools.count():
            written = self.write(client, index, "p", turn, producer=producer, epoch=0, sequence=sequence)
            sequence += len(written)
            yield self.due[index].update(written)

    def transact(self, name):
        client, sequence = Client(self), 0
        given = client(name, "init_producer_id", transaction=name, timeout_ms=900000)
        who = {"transaction": name, "producer": given.producer, "epoch": given.epoch}
        for turn in itertools.count():
            client(name, "add_partitions_to_txn", **who, topics=[{"name": self.topic, "partitions": PARTITIONS}])
            written = [self.write(client, i, name, turn, **who, sequence=sequence, attributes=TRANSACTIONAL)
                       for i in PARTITIONS]
            sequence += len(written[0])
            client(name, "add_offsets_to_txn", **who, group="g" + name)
            client("g" + name, "txn_offset_commit", **who, group="g" + name, topics=one(self.topic, offset=turn))
            client(name, "end_txn", **who, commits=turn % 3 > 0)
            for i in PARTITIONS if turn % 3 > 0 else ():
                self.due[i].update(written[i])
            yield

    def consume(self, index):
        client, offset = Client(self), 0
        while True:
            records, offset = unbatch(client(index, "fetch", is_committed=True, wait_ms=500, min_bytes=1,
                                             max_bytes=1 << 20,
                                             topics=one(self.topic, index, offset=offset, max_bytes=1 << 20)), offset)
            self.seen[index] += [(each.offset, each.value) for each in records]
            if records or self.is_ending:
                yield

    def await_turns(self, what, turns=10):
        before = self.turns.copy()
        for thread in self.threads:
            wait_for(lambda: self.failures or self.turns[thread.name] >= before[thread.name] + turns,
                     f"{thread.name} to go on {what}", 60, every=0.05)
        equal(self.failures, [])

    def stop(self):
        self.is_ending = True
        wait_for(lambda: not any(thread.is_alive() for thread in self.threads), "the clients to end", 60)
        equal(self.failures, [])

    def audit(self, brokers):
        """Checks that no transaction is stuck, partial or apart from its offset. Returns each partition's records."""
        stored = [[(each.offset, each.value) for each in brokers.follow(self.topic, i).await_stable().read()]
                  for i in PARTITIONS]
        for name in "p", "t0", "t1":
            def own(records):
                return [value for _, value in records if value.startswith(name.encode())]
            for i in PARTITIONS:
                equal(own(stored[i]), own(self.due[i].items())[:len(own(stored[i]))])
            if name != "p":
                last = brokers.committed("g" + name, self.topic).offset
                whole = [value for value in own(self.due[0].items()) if int(value.split()[1]) <= last]
                check(whole and all(own(each) == whole for each in stored), f"{name} does not end with turn {last}")
        return stored
