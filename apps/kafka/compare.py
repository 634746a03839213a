#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Compares a Kafka cluster with its copy in Leat: topics, settings, records and groups' positions.

It changes nothing. Exit status: 0 without a difference, 1 with one, 2 if it could not compare.
"""
import argparse
import bisect
import ctypes
import hashlib
import re
import sys
import time
import warnings
from array import array
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

try:
    from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
    from confluent_kafka.admin import AdminClient, ConfigResource
except ImportError:
    print("leat-kafka-compare: install python3-confluent-kafka", file=sys.stderr)
    sys.exit(2)

INTERNAL = re.compile(r"__(consumer_offsets|transaction_state|share_group_state|remote_log_metadata)"
                      r"|mm2-.*\.internal|.*\.checkpoints\.internal")
# These count also where a topic inherits them from its broker.
ESSENTIAL = {"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
             "max.compaction.lag.ms", "max.message.bytes", "message.timestamp.type", "compression.type"}
OF_REPLICAS = re.compile(r"min\.insync\.replicas|unclean\..*|remote\..*|.*\.throttled\.replicas")
SOURCE_TOPIC = 1
LEAST_LAG_MS = 900000
Place = tuple[str, int]


class Failure(Exception):
    """The comparison cannot go on."""


@dataclass
class Records:
    """A partition's committed records, as digests. Of a compacted one, only each key's newest."""
    start: int
    end: int
    stable_end: int = 0
    offsets: "array[int]" = field(default_factory=lambda: array("q"))
    digests: "array[int]" = field(default_factory=lambda: array("Q"))
    tombstones: set[int] = field(default_factory=set)
    keys: dict[bytes, int] = field(default_factory=dict)  # of a compacted partition, with their newest offsets

    def keep(self, indexes: list[int]) -> None:
        self.offsets = array("q", (self.offsets[index] for index in indexes))
        self.digests = array("Q", (self.digests[index] for index in indexes))

    def unread(self, position: int) -> int:
        return len(self.offsets) - bisect.bisect_left(self.offsets, position)


def digest_of(message: Any) -> int:
    value, headers = message.value(), message.headers() or []
    for _, content in headers:
        if content is None:  # Debian 12's client does not count this reference, and Python would abort
            ctypes.pythonapi.Py_IncRef(ctypes.py_object(None))
    head = repr((message.key(), headers, message.timestamp()[1], value is None))
    return int.from_bytes(hashlib.blake2b(head.encode() + (value or b""), digest_size=8).digest(), "big")


def properties_of(path: Path | None) -> dict[str, str]:
    lines = [line.strip() for line in path.read_text(encoding="utf-8").splitlines()] if path else []
    pairs = [line.partition("=") for line in lines if line and not line.startswith("#")]
    return {key.strip(): value.strip() for key, _, value in pairs}


class Cluster:
    def __init__(self, address: str, path: Path | None, timeout: float) -> None:
        self.address, self.timeout = address, timeout
        self.config = {**properties_of(path), "bootstrap.servers": address}
        self.admin = AdminClient(self.config)
        try:
            self.metadata = self.admin.list_topics(timeout=timeout)
        except KafkaException as error:
            raise Failure(f"cannot list the topics at {address}: {error.args[0].str()}") from error
        self.reader, self.ends = self.consumer(), self.consumer(isolation="read_uncommitted")

    def consumer(self, group: str = "leat-kafka-compare", isolation: str = "read_committed") -> Any:
        return Consumer({**self.config, "group.id": group, "isolation.level": isolation, "enable.auto.commit": False,
                         "enable.partition.eof": True, "auto.offset.reset": "error", "fetch.wait.max.ms": 10,
                         "allow.auto.create.topics": False, "check.crcs": True})

    def places(self, topic: str) -> list[Place]:
        described = self.metadata.topics[topic]
        if described.error:
            raise Failure(f"topic {topic} at {self.address}: {described.error.str()}")
        return [(topic, index) for index in sorted(described.partitions)]

    def settings(self, topic: str) -> dict[str, Any]:
        answer, = self.admin.describe_configs([ConfigResource("topic", topic)], request_timeout=self.timeout).values()
        return dict(answer.result())

    def groups(self) -> set[str]:
        with warnings.catch_warnings(action="ignore"):  # Debian 12's client lacks the newer call
            return {group.id for group in self.admin.list_groups(timeout=self.timeout)}

    def positions(self, group: str, places: list[Place]) -> dict[Place, int]:
        consumer = self.consumer(group)
        found = consumer.committed([TopicPartition(*place) for place in places], self.timeout) if places else []
        consumer.close()
        for each in found:
            if each.error:
                raise Failure(f"group {group} at {self.address}: {each.error.str()}")
        return {(each.topic, each.partition): each.offset for each in found if each.offset >= 0}

    def bounds(self, place: Place) -> tuple[int, int]:
        start, end = self.ends.get_watermark_offsets(TopicPartition(*place), self.timeout)
        return start, end

    def messages(self, place: Place, records: Records) -> Iterator[Any]:
        self.reader.assign([TopicPartition(*place, records.start)])
        deadline = time.monotonic() + self.timeout
        while time.monotonic() < deadline:
            if (message := self.reader.poll(0.5)) is None:
                continue
            error = message.error()
            if error.code() == KafkaError._PARTITION_EOF if error else message.offset() >= records.end:
                records.stable_end = message.offset()
                self.reader.unassign()
                return
            if not error:
                deadline = time.monotonic() + self.timeout
                yield message
            elif error.code() != KafkaError.GROUP_AUTHORIZATION_FAILED:  # the reader does not use its group
                raise Failure(f"cannot read {place[0]}/{place[1]} at {self.address}: {error.str()}")
        raise Failure(f"cannot read {place[0]}/{place[1]} at {self.address}: no answer within --timeout")

    def read(self, place: Place, is_compacted: bool) -> Records:
        records = Records(*self.bounds(place))
        newest: dict[bytes | int, int] = {}
        for index, message in enumerate(self.messages(place, records)):
            records.offsets.append(message.offset())
            records.digests.append(digest_of(message))
            if is_compacted:
                newest[index if message.key() is None else message.key()] = index
                if message.value() is None:
                    records.tombstones.add(records.digests[-1])
        if is_compacted:
            records.keys = {key: records.offsets[index] for key, index in newest.items() if isinstance(key, bytes)}
            records.keep(sorted(newest.values()))
        return records


def meaning(name: str, value: str | None) -> object:
    if value and name == "min.compaction.lag.ms":
        return max(int(value), LEAST_LAG_MS)
    return sorted((value or "").lower().replace(" ", "").split(","))


def settings_differences(old: dict[str, Any], new: dict[str, Any]) -> Iterator[str]:
    for name, entry in sorted(old.items()):
        value = new[name].value if name in new else None
        is_set = any(name in side and side[name].source == SOURCE_TOPIC for side in (old, new))
        counts = (name in ESSENTIAL or is_set) and not OF_REPLICAS.fullmatch(name)
        if counts and meaning(name, entry.value) != meaning(name, value):
            yield f"{name} is {entry.value} in Kafka and {value} in Leat"


def may_be_deleted(old: Records, new: Records, count: int) -> bool:
    """Whether Kafka may have deleted Leat's first records. A second copy or a missed deletion is no such record."""
    return (0 < count <= old.start and set(new.digests[:count]).isdisjoint(old.digests) and
            set(new.offsets[:count]).isdisjoint(new.keys.get(key) for key in old.keys))


def records_difference(old: Records, new: Records, deletes: bool) -> str | None:
    """Each side drops tombstones at its own time. Leat may still hold the records that Kafka has deleted."""
    if lone := old.tombstones ^ new.tombstones:
        for side in old, new:
            side.keep([index for index, digest in enumerate(side.digests) if digest not in lone])
    extra = len(new.digests) - len(old.digests)
    older = extra if deletes and may_be_deleted(old, new, extra) else 0
    if new.digests[older:] == old.digests:
        return None
    pairs = enumerate(zip(old.digests, new.digests[older:], strict=False))
    first = next((index for index, (one, other) in pairs if one != other), min(len(old.digests), len(new.digests)))
    offsets = [side.offsets[index] if index < len(side.offsets) else side.end
               for side, index in ((old, first), (new, older + first))]
    return (f"the records differ from offset {offsets[0]} in Kafka and {offsets[1]} in Leat; "
            f"Kafka has {len(old.digests)} and Leat {len(new.digests)}")


def position_difference(old: Records, new: Records, was: int | None, now: int | None) -> str | None:
    if was is None or now is None:
        return None if was == now else f"has no position in {'Leat' if now is None else 'Kafka'}"
    if not new.start <= now <= new.end and old.start <= was <= old.end:
        return f"is at offset {now} in Leat, outside {new.start} to {new.end}"
    more = new.unread(now) - old.unread(was)
    if more == 0 or (more > 0 and was < old.start):
        return None
    return f"would {'repeat' if more > 0 else 'skip'} {abs(more)} records: offset {was} in Kafka and {now} in Leat"


class Comparison:
    def __init__(self, old: Cluster, new: Cluster, topics: re.Pattern[str], groups: re.Pattern[str]) -> None:
        self.old, self.new, self.record_count = old, new, 0
        self.ends: dict[Place, int] = {}
        self.topics = sorted(name for name in old.metadata.topics
                             if topics.fullmatch(name) and not INTERNAL.fullmatch(name))
        if old.metadata.cluster_id == new.metadata.cluster_id:
            raise Failure("both addresses belong to the same cluster")
        if not self.topics:
            raise Failure(f"this login sees no topic at {old.address} that matches --topics")
        places = [place for topic in self.topics if topic in new.metadata.topics
                  for place in old.places(topic)[:len(new.places(topic))]]
        self.positions = {group: (found, new.positions(group, places)) for group in sorted(old.groups())
                          if groups.fullmatch(group) and (found := old.positions(group, places))}

    def partition_differences(self, place: Place, policy: str) -> Iterator[str]:
        old, new = self.old.read(place, "compact" in policy), self.new.read(place, "compact" in policy)
        self.ends[place] = old.end
        self.record_count += len(old.digests)
        for name, side in ("Kafka", old), ("Leat", new):
            if side.stable_end < side.end:
                yield f"an open transaction hides the records from offset {side.stable_end} in {name}"
        if difference := records_difference(old, new, policy != "compact"):
            yield difference
            return
        if older := len(new.digests) - len(old.digests):
            print(f"leat-kafka-compare: {place[0]}/{place[1]}: Leat's first {older} records were not compared, "
                  f"because Kafka starts at offset {old.start}", file=sys.stderr)
        for group, (was, now) in self.positions.items():
            if difference := position_difference(old, new, was.get(place), now.get(place)):
                yield f"group {group} {difference}"

    def differences(self) -> Iterator[str]:
        for topic in self.topics:
            if topic not in self.new.metadata.topics:
                yield f"{topic}: Leat lacks the topic, or this login may not read it"
                continue
            settings, places, count = self.old.settings(topic), self.old.places(topic), len(self.new.places(topic))
            yield from (f"{topic}: {line}" for line in settings_differences(settings, self.new.settings(topic)))
            if len(places) != count:
                yield f"{topic}: Kafka has {len(places)} partitions and Leat {count}"
            for place in places[:count]:
                for line in self.partition_differences(place, settings["cleanup.policy"].value):
                    yield f"{topic}/{place[1]}: {line}"
        for place, end in self.ends.items():
            if self.old.bounds(place)[1] != end:
                yield f"{place[0]}/{place[1]}: a producer still writes to Kafka"


def main() -> int:
    parser = argparse.ArgumentParser(prog="leat-kafka-compare", description=__doc__)
    for side in "kafka", "leat":
        parser.add_argument(side, metavar=side.upper(), help="HOST:PORT of a broker, or several with commas")
        parser.add_argument(f"--{side}-config", type=Path, metavar="FILE", help="librdkafka's properties, for a login")
    for kind in "topics", "groups":
        parser.add_argument(f"--{kind}", default=".*", metavar="REGEX", help="those whose whole name matches (all)")
    parser.add_argument("--timeout", type=float, default=60, metavar="SECONDS", help="for each answer (60)")
    given, count = parser.parse_args(), 0
    try:
        patterns = re.compile(given.topics), re.compile(given.groups)
        comparison = Comparison(Cluster(given.kafka, given.kafka_config, given.timeout),
                                Cluster(given.leat, given.leat_config, given.timeout), *patterns)
        for line in comparison.differences():
            # Any client can choose a group's name.
            print("".join(each if each.isprintable() else ascii(each)[1:-1] for each in line), flush=True)
            count += 1
    except (Failure, KafkaException, OSError, ValueError, re.error) as error:
        print(f"leat-kafka-compare: {error}", file=sys.stderr)
        return 2
    print(f"topics: {len(comparison.topics)}, records: {comparison.record_count}, "
          f"groups: {len(comparison.positions)}, differences: {count}")
    return int(count > 0)


if __name__ == "__main__":
    sys.exit(main())
