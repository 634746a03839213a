# SPDX-License-Identifier: Apache-2.0
"""Compressed batches as frames (ADR 0127)."""
import gzip
import os
import random
import subprocess
import sys
from contextlib import closing
from datetime import datetime, timezone
from typing import Any

from wire import CODEC, CONTROL, Record, batch, gzipped, unbatch
from brokers import EARLIEST, Partition, Producer, check, equal, leat, nodes
from cluster import CALM, LEAT, LEATD, Cluster, Node, as_user, must_run, skip_unless_root
from fake_store import FakeStore
from gateways import run_gateway_tests
from members import ask, lead, run, until
from objects import Keeper
from test_owners import command, owner
from test_topics import records

HEADERS = (b"null", None), (b"empty", b""), (b"h", b"v")
VARIED = [Record(None if i % 7 == 0 else b"%0100d" % i, None if i % 5 == 0 else b"k%d" % i, HEADERS[:i % 4],
                 1000 + i * 37 % 300, i) for i in range(300)]
STRANGER = 65531
CONTROL_BYTES = 512  # of the frames for a change of leader and for the sessions of two restores


def put(partition: Partition, data: bytes) -> int:
    reply = partition.produce(data)
    equal(reply.error, "OK")
    return int(reply.offset)


def put_noise(partition: Partition, count: int) -> list[Record]:
    """Each key has two records of 1,000 bytes."""
    sent = [Record(random.randbytes(1000), b"%d" % (i // 2), (), i, i) for i in range(count)]
    for first in range(0, count, 50):
        put(partition, gzipped(*sent[first:first + 50]))
    return sent


def size(node: Node, topic: str) -> int:
    return int(ask(node, "tail-position", topic + ".0")["position"])


def native(node: Node, topic: str, *options: object) -> list[dict[str, Any]]:
    return [{key: value for key, value in row.items() if key not in ("position", "time_ns", "time", "log")}
            for row in records(node, "--topic", topic, *options)]


def readers_see_the_same_records(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    whole, plain, who = brokers.topic(), brokers.topic(), {**brokers.idempotent(), "sequence": 0}
    for partition, form in (whole, gzipped), (plain, batch):
        equal([put(partition, form(*VARIED, **who)) for _ in range(2)], [0, 0])
        producer = Producer(brokers, form=form)
        for commits in False, True:
            producer.write(partition, *(Record(b"%d" % commits, time=2000 - 900 * commits),) * 3)
            equal(producer.end(commits), "OK")
        partition.await_stable()
    check(size(node, whole.topic) * 4 < size(node, plain.topic), "the batch was not stored compressed")
    check(gzipped(*VARIED)[61:] in whole.fetch(0, max_bytes=1).records, "Fetch did not copy the batch")
    equal((whole.read()[:300], whole.values(300), len(whole.read(300, False))), (VARIED, [b"1"] * 3, 6))
    for offset in 0, 1, 299, 301, 305:
        equal(whole.read(offset), plain.read(offset))
        equal(native(node, whole.topic, "--from", offset), native(node, plain.topic, "--from", offset))
    equal(*(owner(node, "all", 0, 300, name=each.topic) for each in (whole, plain)))
    equal(owner(node, "feed", name=whole.topic), [str(each.offset) for each in plain.read()])
    for kind in "--consumer", "--group":
        equal([row for _ in range(2) for row in native(node, whole.topic, kind, kind[2], "--count", 100)],
              native(node, plain.topic)[:200])
    brokers.gateways[0].kill()
    brokers.gateways[0].start()
    whole = brokers.leader(whole.topic)
    equal((put(whole, gzipped(*VARIED, **who)), whole.seek(1290).offset), (0, 8))
    equal(whole.seek(-3, is_committed=True).time_ms, 1299)
    equal((whole.delete_before(250).start, whole.seek(EARLIEST).offset, whole.seek(0).offset), (250, 250, 250))
    equal(unbatch(whole.fetch(250), 0)[0][0], VARIED[250])
    brokers.gateways[0].stop()
    node.stop()
    must_run(LEAT, "verify", node.data)
    equal(*(must_run(LEAT, "replica", "export", each.topic + ".0", node.data, "--from", "259", "--values-only").stdout
            for each in (whole, plain)))


def codecs_and_limits(cluster: Cluster) -> None:
    brokers, node = leat(cluster, "--request-bytes", "32MiB"), cluster.nodes[0]
    partition, lines = brokers.topic(), "".join(f"{i:0100}\n" for i in range(3000))
    for codec in "zstd", "gzip", "snappy", "lz4":
        brokers.kcat("-P", "-t", partition.topic, "-z", codec, "-X", "linger.ms=9000", "-X", "batch.num.messages=3000",
                     data=lines)
    equal(run(node, "tail", "--topic", partition.topic, "--lines").stdout.decode(), lines * 4)
    check(size(node, partition.topic) < len(lines), "some codec was not stored")
    equal([partition.fetch(0, version=version).records[22] & CODEC for version in (9, 10)], [0, 4])
    timed = brokers.topic(message_timestamp_type="LogAppendTime", compression_type="gzip")
    append_ms = timed.produce(batch(*VARIED)).append_ms
    equal(({each.time for each in timed.read() + timed.read(1)}, size(node, timed.topic) < 9000), ({append_ms}, True))
    for values, is_whole in ([b""] * 65536, True), ([b""] * 65537, False), ([bytes(900000)] * 19, False):
        before, offset = size(node, partition.topic), put(partition, gzipped(*(Record(v, time=1) for v in values)))
        equal(size(node, partition.topic) - before < 1 << 20, is_whole)
        equal(partition.values(offset + len(values) - 2), values[-2:])


def seeks_have_a_memory_limit(cluster: Cluster) -> None:
    brokers = leat(cluster, "--client-memory", "32MiB")
    partitions, data = [brokers.topic(), brokers.topic()], gzipped(*[Record(bytes(100000), time=1)] * 40)

    def resident_mib() -> int:
        with open(f"/proc/{brokers.gateways[0].process.pid}/status", encoding="utf-8") as status:
            return int(status.read().split("RssAnon:")[1].split()[0]) >> 10
    for partition in partitions * 2:
        put(partition, data)
    before = resident_mib()
    for offset in *range(1, 80, 8), 2:
        for partition in partitions:
            equal(unbatch(partition.fetch(offset, max_bytes=1), offset)[1], offset + 1)
            check(resident_mib() < before + 32, f"{before} MiB became {resident_mib()}")


def stored_frame(codec: int, plain: bytes) -> bytes:
    """A frame of gzip, LZ4 or zstd that holds up to 255 bytes as they are."""
    return {1: gzip.compress(plain, 0, mtime=0),
            3: bytes.fromhex("04224d18604082") + bytes([len(plain), 0, 0, 0x80]) + plain + bytes(4),
            4: bytes([*bytes.fromhex("28b52ffd20"), len(plain), *(len(plain) * 8 + 1).to_bytes(3, "little")]) + plain,
            }[codec]


def several_frames_become_one(cluster: Cluster) -> None:
    partition, sent = (brokers := leat(cluster)).topic(), [Record(b"a" * 50, time=1)] * 4
    plain, skippable = batch(*sent)[61:], bytes.fromhex("502a4d1820000000") + bytes(32)
    for codec in 1, 3, 4:
        single, half = stored_frame(codec, plain), len(plain) // 2
        double = stored_frame(codec, plain[:half]) + stored_frame(codec, plain[half:])
        for data in [single, double] + [skippable + single] * (codec != 1):
            offset = put(partition, batch(*sent, attributes=codec, pack=lambda _, packed=data: packed))
            equal((codec, data in partition.fetch(offset).records), (codec, data == single))
    equal(brokers.kcat("-C", "-e", "-t", partition.topic).split(), ["a" * 50] * 32)


def unchecked(node: Node, topic: str, count: int, length: int, data: bytes, uid: int = 0) -> str:
    return subprocess.run([*as_user(uid), *command(node, "compressed", count, length, name=topic)], input=data,
                          stdout=subprocess.PIPE, timeout=90, check=False).stdout.decode().split()[0]


def malformed_and_forbidden_batches(cluster: Cluster) -> None:
    skip_unless_root()
    node, plain = cluster.start(), batch(Record(b"a", b"1"), Record(b"b", b"2"))[61:]
    good = 2, len(plain), gzip.compress(plain)
    os.chmod(cluster.dir, 0o755)
    run(node, "service", "create", "s", "--segment", "4MiB")
    run(node, "topic", "create", "t", "--partitions", 1, "--compact", "--compact-lag", "0s")
    run(node, "topic", "allow", "t", f"user:{STRANGER}:append")
    equal([unchecked(node, topic, *good) for topic in ("s.in", "s.out")], ["LEAT_EPERM"] * 2)
    equal((unchecked(node, "t", *good, STRANGER), unchecked(node, "t", 2, 17 << 20, good[2])),
          ("LEAT_EACCESS", "LEAT_ETOOBIG"))
    for each in ((3, *good[1:]), (1, *good[1:]), (2, len(plain) + 1, good[2]), (2, 9, gzip.compress(bytes(1 << 20))),
                 (2, len(plain), good[2][:-1]), good):
        equal(unchecked(node, "t", *each), "LEAT_OK")
    for source in ("--topic", "t"), ("--log", "t.0"), ("--topic", "t", "--consumer", "c"):
        done = run(node, "tail", *source, "--lines", code=1)
        equal((done.stdout, done.stderr.count(b"malformed")), (b"a\nb\n", 5))
    equal(native(node, "t", "--consumer", "c"), [])
    run(node, "backup", cluster.dir + "/backup", "--topic", "t")
    run(node, "topic", "compact", "t")
    commands = (brokers := leat(cluster)).leader("s.in")
    equal((commands.values(put(commands, gzipped(b"a", b"b"))), brokers.leader("t").seek().offset), ([b"a", b"b"], 12))
    check("inflate" not in must_run("nm", "-D", LEATD).stdout, "leatd can decompress")


def compaction_and_gaps(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    run(node, "topic", "create", "t", "--partitions", 1, "--compact", "--compact-lag", "0s", "--segment", "1MiB")
    sent = put_noise(partition := brokers.leader("t"), 3000)
    run(node, "topic", "compact", "t")
    until(lambda: ask(node, "log", "info", "t.0")["base"] > 0, "the trim")
    equal(partition.read(), sent[1::2])
    equal(unbatch(partition.fetch(0, max_bytes=1), 0), ([sent[1]], 2))
    producer = Producer(brokers)
    producer.write(partition, sent[0])
    equal(producer.end(True), "OK")
    equal(unbatch(partition.await_stable().fetch(3000, version=10), 3000)[1], 3001)
    gap = partition.fetch(3001, version=10)  # kafka-go would deliver a marker at 3001
    equal((int.from_bytes(gap.records[:8], "big"), gap.records[22] & CONTROL, unbatch(gap, 3001)),
          (3000, CONTROL, ([], 3002)))


def tiered_batches_are_read(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    Keeper(node, FakeStore())
    run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB", "--arena", "8MiB",
        "--local-bytes", "2MiB")
    sent, log = put_noise(partition := brokers.leader("t"), 10000), ask(node, "log", "info", "t.0")["log"]
    until(lambda: node.now(log)["local_start"] >= 4 << 20, "the node to drop segments")
    equal((partition.seek(77).offset, partition.read(25)), (77, sent[25:]))
    equal(run(node, "tail", log, "--from", 25, "--count", 1).stdout, sent[25].value)


def backups_keep_the_size(cluster: Cluster) -> None:
    brokers, node, path = leat(cluster), cluster.nodes[0], cluster.dir + "/backup"
    topics, instants = {form: brokers.topic() for form in (batch, gzipped)}, []
    for _ in range(3):
        for form, partition in topics.items():
            producer = Producer(brokers, form=form)
            for commits in True, False:
                producer.write(partition, *VARIED * 4)
                equal(producer.end(commits), "OK")
            put(partition.await_stable(), form(*VARIED))
        run(node, "backup", path)
        instants.append(datetime.now(timezone.utc).isoformat())
        run(node, "backup", path, "--verify")
    with closing(Cluster(**nodes() | CALM)) as new:
        target = new.start()
        for topic in (each.topic for each in topics.values()):
            whole = native(node, topic)
            run(target, "restore", path, "--topic", topic, "--replicas", 3, "--until", instants[0])
            equal(native(target, topic), whole[:1500])
            lead(new.follower(), ask(target, "log", "info", topic + ".0")["log"])
            run(target, "restore", path, "--topic", topic)
            equal(native(target, topic), whole)
            check(size(target, topic) <= size(node, topic) + CONTROL_BYTES,
                  f"{size(node, topic)} bytes became {size(target, topic)}")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("cb5 readers see the same records as without compression", readers_see_the_same_records, nodes(1)),
        ("cb5 seeks into batches have a memory limit", seeks_have_a_memory_limit, nodes(1)),
        ("limits: four codecs are stored, and larger batches are not", codecs_and_limits, nodes(1)),
        ("cb3 cb4 malformed and forbidden batches", malformed_and_forbidden_batches,
         nodes(1, more=f"clients: {{uids: [{STRANGER}]}}\n")),
        ("kf6 a compacted topic gives only produced records", compaction_and_gaps, nodes(1)),
        ("kf6 several frames of a codec become one", several_frames_become_one, nodes(1)),
        ("tiered batches are read", tiered_batches_are_read, nodes(1)),
        ("cb6 a restored topic is no larger", backups_keep_the_size, nodes(1))]))
