# SPDX-License-Identifier: Apache-2.0
"""The driver of the shared scenarios (bindings/README.md). Each command is a method."""
import contextlib
import functools
import sys
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from typing import Any

import leat

Words = list[object]
CHUNK = 512


def parse(word: str) -> leat.Message:
    value, key, created, headers = word.split(":")
    pairs = [map(bytes.fromhex, pair.split("=")) for pair in headers.split(",") if pair]
    return leat.Message(None if value == "-" else bytes.fromhex(value), None if key == "-" else bytes.fromhex(key),
                        [(name.decode(), data) for name, data in pairs], optional(created))


def show(record: leat.Record) -> str:
    value, key = ("-" if field is None else field.hex() for field in (record.value, record.key))
    created = "-" if record.create_time_ns is None else record.create_time_ns
    headers = ",".join(f"{name.encode().hex()}={data.hex()}" for name, data in record.headers)
    return f"{record.partition}/{record.offset}/{record.in_transaction:d}/{value}:{key}:{created}:{headers}"


def optional(word: str) -> int | None:
    return None if word == "-" else int(word)


def outcome(result: object) -> object:
    if isinstance(result, leat.Error):
        return "unknown" if isinstance(result, leat.OutcomeUnknown) else "no"
    return "?" if result is None else result


class Driver:
    seconds = 30.0

    def attach(self, socket: str) -> Words:
        self.client = leat.attach(socket, timeout=self.seconds)
        self.log, self.topic = functools.cache(self.client.log), functools.cache(self.client.topic)
        self.feeds: dict[str, Any] = {}
        return [leat.LIBRARY_VERSION]

    def close(self) -> None:
        self.client.close(timeout=self.seconds)

    def flush(self) -> None:
        self.client.flush(timeout=self.seconds)

    def contact(self) -> Words:
        return ["up" if self.client.is_in_contact() else "down"]

    def node(self) -> Words:
        return ["up" if self.client.is_node_up() else "down"]

    def submit(self, log: str, *records: str) -> None:
        for record in records:
            self.log(log).submit(parse(record), timeout=self.seconds)

    def chain(self, log: str, at: str, first: str, *records: str) -> Words:
        started = (self.log(log).submit_many([parse(first)], at=int(at)),
                   self.log(log).submit_many(map(parse, records), at=int(at) + 1, chained=True))
        words: Words = []
        for pending in started:
            try:
                words += map(outcome, pending.result())
            except leat.Incomplete as error:
                words += map(outcome, error.results)
        return words

    def why(self, log: str) -> Words:
        try:
            return self.end(log)
        except leat.Timeout as error:
            return ["down" if isinstance(error, leat.NodeDown) else "up"]

    def timeout(self, milliseconds: str) -> None:
        self.seconds = int(milliseconds) / 1000

    def create_log(self, name: str) -> None:
        self.client.create_log(name, leat.Settings(accepts_replicated=True), timeout=self.seconds)

    def delete_log(self, name: str) -> None:
        self.client.delete_log(name, timeout=self.seconds)

    def create_topic(self, name: str, count: str) -> None:
        self.client.create_topic(name, int(count), timeout=self.seconds)

    def grow_topic(self, name: str, count: str) -> None:
        self.client.grow_topic(name, int(count), timeout=self.seconds)
        self.topic(name).refresh(timeout=self.seconds)

    def delete_topic(self, name: str) -> None:
        self.client.delete_topic(name, timeout=self.seconds)

    def logs(self) -> Words:
        return [*self.client.logs()]

    def topics(self) -> Words:
        return [f"{name}:{count}" for name, count in self.client.topics().items()]

    def placement(self, log: str) -> Words:
        leader, replicas = self.client.placements()[log]
        return [leader or 0, *replicas]

    def append(self, log: str, level: leat.Level, at: str, record: str) -> Words:
        return [self.log(log).append(parse(record), at=optional(at), level=level, timeout=self.seconds)]

    def batch(self, log: str, at: str, *records: str) -> Words:
        return [self.log(log).append_batch(map(parse, records), at=optional(at), timeout=self.seconds)]

    def pipeline(self, log: str, level: leat.Level, *records: str) -> Words:
        try:
            return [*map(outcome, self.log(log).append_many(map(parse, records), level=level, timeout=self.seconds))]
        except leat.Incomplete as error:
            return [*map(outcome, error.results)]

    def threads(self, log: str, threads: str, count: str) -> None:
        with ThreadPoolExecutor(int(threads)) as pool:
            list(pool.map(lambda thread: [self.log(log).append(b"%d-%d" % (thread, i)) for i in range(int(count))],
                          range(int(threads))))

    def fence(self, log: str, epoch: str) -> None:
        self.log(log).fence(int(epoch), timeout=self.seconds)

    def end(self, log: str) -> Words:
        return [self.log(log).end(timeout=self.seconds)]

    def produce(self, topic: str, record: str) -> Words:
        return [*self.topic(topic).append(parse(record), timeout=self.seconds)]

    def commit(self, feed: str, *items: str) -> None:
        transaction = self.client.transaction(self.feeds.get(feed))
        for kind, name, rest in (item.split("/") for item in items):
            if kind == "read":
                with contextlib.suppress(leat.Revoked):
                    self.read(name, rest)
            elif kind == "expect":
                transaction.expect(self.log(name), int(rest))
            else:
                transaction.append(getattr(self, kind)(name), parse(rest))
        transaction.commit(timeout=self.seconds)

    def open(self, feed: str, kind: str, name: str, word: str, mode: str) -> None:
        start = datetime.fromtimestamp(int(word[1:]) / 1e9) if word[0] == "@" else int(word) if word.isdigit() else word
        self.feeds[feed] = getattr(self, kind)(name).read(bytes.fromhex(word[1:]) if word[0] == "#" else start,
                                                          follow=mode == "follow", timeout=self.seconds)

    def bookmark(self, feed: str) -> Words:
        return [self.feeds[feed].bookmark().hex()]

    def step(self, feed: str) -> Words:
        try:
            word = next((f"{record.partition}/{record.offset}" for record in self.feeds[feed]), "end")
        except leat.RolledBack as error:
            word = f"undo/{error.partition}/{error.detail}"
        return [word, *self.bookmark(feed)]

    def join(self, feed: str, topic: str, group: str, lease_ms: str) -> None:
        self.feeds[feed] = self.topic(topic).join(group, lease=int(lease_ms) / 1000, timeout=self.seconds)

    def read(self, feed: str, count: str) -> Words:
        words: Words = []
        with contextlib.suppress(leat.Timeout):
            while (left := int(count) - len(words)) and (batch := self.feeds[feed].batch(left, timeout=self.seconds)):
                words += map(show, batch)
        return words

    def partitions(self, feed: str) -> Words:
        return [*self.feeds[feed].partitions]

    def commit_group(self, feed: str) -> None:
        self.feeds[feed].commit(timeout=self.seconds)

    def renew(self, feed: str) -> None:
        self.feeds[feed].renew(timeout=self.seconds)

    def rewind(self, feed: str) -> None:
        self.feeds[feed].rewind()

    def close_feed(self, feed: str) -> None:
        self.feeds[feed].close()

    def bench_append(self, name: str, count: str, size: str, window: str) -> Words:
        log, values = self.log(name), (bytes(int(size)),) * min(CHUNK, int(window))
        pending: deque[leat.Pending[list[int | None]]] = deque()
        began = time.perf_counter_ns()
        for left in range(int(count), 0, -len(values)):
            if len(pending) == int(window) // len(values):
                pending.popleft().result()
            pending.append(log.submit_many(values[:left], timeout=self.seconds))
        for rest in pending:
            rest.result()
        return [time.perf_counter_ns() - began]

    def bench_read(self, name: str, offset: str, count: str) -> Words:
        log, left, total = self.log(name), int(count), 0
        began = time.perf_counter_ns()
        with log.read(int(offset), follow=True) as reader:
            while left:
                batch = reader.batch(left)
                left -= len(batch)
                total += len(batch.joined())
        return [time.perf_counter_ns() - began, total]

    def bench_latency(self, name: str, count: str) -> Words:
        log, value, times = self.log(name), bytes(64), []
        for _ in range(int(count)):
            began = time.perf_counter_ns()
            log.append(value, level="replicated")
            times.append(time.perf_counter_ns() - began)
        return [sorted(times)[len(times) // 2]]


def main() -> None:
    driver = Driver()
    for command, *words in map(str.split, sys.stdin):
        try:
            print("ok", *getattr(driver, command.replace("-", "_"))(*words) or (), flush=True)
        except leat.Error as error:
            print("error", error.name, outcome(error), error.detail, flush=True)


if __name__ == "__main__":
    main()
