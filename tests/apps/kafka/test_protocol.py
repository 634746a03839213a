# SPDX-License-Identifier: Apache-2.0
"""Requests that Leat must answer as Kafka does. With --kafka, a real broker takes the same cases."""
import gzip
import random
import sys
from typing import Any

from wire import APIS, CODEC, CONTROL, Connection, Dialect, Record, batch, gzipped, unbatch
from brokers import EARLIEST, Producer, check, equal, name, one, only, run_cases, wait_for

CASES = []


def case(function):
    CASES.append(function)
    return function


# ---- records ----

@case
def records_keep_keys_headers_times_and_nulls(brokers):
    headers = ((b"a", None), (b"a", b""), *((b"h%d" % i, None if i % 3 else b"\0\xff") for i in range(9)))
    records = [Record(b"v", b"k", headers, 1000, 0), Record(None, b"", (), 5, 1), Record(b"", None, (), 0, 2),
               Record(bytes(range(256)) * 4000, b"\0", (), 1 << 40, 3)]
    partition = brokers.topic()
    equal((partition.append(*records[:3]), partition.append(records[3])), (0, 3))
    equal((partition.read(), partition.read(2)), (records, records[2:]))


@case
def a_topic_can_take_larger_records(brokers):
    partition, value = brokers.topic(max_message_bytes=20 << 20), random.randbytes(1500000)
    equal((partition.append(value), partition.values()), (0, [value]))


@case
def kcat_uses_four_codecs_and_a_group(brokers):
    partition, lines = brokers.topic(), "".join(f"{i:0100}\n" for i in range(3000))
    topic = partition.topic
    for i, codec in enumerate(("gzip", "snappy", "lz4", "zstd")):
        brokers.kcat("-P", "-t", topic, "-z", codec, "-X", "linger.ms=1000", "-X", "batch.num.messages=3000",
                     data=lines)
        equal(partition.fetch(3000 * i + 1).records[22] & CODEC, i + 1)
    equal(brokers.kcat("-G", topic, "-X", "auto.offset.reset=earliest", "-e", topic), lines * 4)
    equal(brokers.committed(topic, topic).offset, 12000)


@case
def a_topic_chooses_its_consumers_codec(brokers):
    values = [b"%01000d" % i for i in range(50)]
    for setting, sent, codec in (("gzip", {}, 1), ("uncompressed", {"attributes": 1, "pack": gzip.compress}, 0)):
        partition = brokers.topic(compression_type=setting)
        partition.append(*values, **sent)
        equal((partition.fetch(0).records[22] & CODEC, partition.values()), (codec, values))


def misnumbered_records_are_renumbered_if_compressed(brokers):
    """Only for Leat: Kafka 4.4 answers UNKNOWN_SERVER_ERROR."""
    partition, twice = brokers.topic(), batch(b"a")[61:] * 2
    partition.append(b"", b"", attributes=1, pack=lambda _: gzip.compress(twice))
    equal([(each.offset, each.value) for each in partition.read()], [(0, b"a"), (1, b"a")])


@case
def a_leader_epoch_ends_with_its_log(brokers):
    (partition := brokers.topic()).append(b"a", b"b")
    epoch = only(brokers("metadata", topics=[partition.topic])).leader_epoch
    equal((partition.fetch(0).records[12:16], partition.seek().leader_epoch), (epoch.to_bytes(4, "big"), epoch))
    for version in 2, 3, 4:
        ended = [only(partition.connection("offset_for_leader_epoch", version, topics=one(
            partition.topic, leader_epoch=known, epoch=epoch))) for known in (epoch, epoch + 1)]
        equal([(each.error, each.epoch, each.offset) for each in ended],
              [("OK", epoch, 2), ("UNKNOWN_LEADER_EPOCH", -1, -1)])


@case
def the_highest_timestamp_is_found(brokers):
    partition = brokers.topic()
    equal(partition.seek(-3).offset, -1)
    for form, times, found in (batch, (5, 9, 9), (1, 9)), (gzipped, (7, 12, 3), (4, 12)), (batch, (11,), (4, 12)):
        equal(partition.produce(form(*(Record(b"v", time=each) for each in times))).error, "OK")
        equal((partition.seek(-3).offset, partition.seek(-3).time_ms), found)


@case
def a_fetch_session_names_only_what_has_changed(brokers):
    partition = brokers.topic()

    def fetch(epoch, session, offset=None, **fields):
        topics = [] if offset is None else one(partition.topic, offset=offset, max_bytes=9999)
        return partition.connection("fetch", session=session, session_epoch=epoch, topics=topics, max_bytes=9999,
                                    **fields)
    session = (first := fetch(0, 0, 0)).session
    equal((session != 0, only(first).high_watermark, fetch(1, session).topics), (True, 0, []))
    partition.append(b"a")
    equal([unbatch(only(fetch(epoch, session)), 0)[1] for epoch in (2, 3)], [1, 1])
    equal((fetch(4, session, 1).topics, fetch(4, session).error), ([], "INVALID_FETCH_SESSION_EPOCH"))
    equal([only(each).error for each in (fetch(5, session, 9), fetch(6, session))], ["OFFSET_OUT_OF_RANGE"] * 2)
    equal(fetch(7, session, forgotten=[{"name": partition.topic, "partitions": [0]}]).topics, [])
    equal((fetch(-1, session, 1).session, fetch(8, session).error), (0, "FETCH_SESSION_ID_NOT_FOUND"))


@case
def every_version_has_the_same_meaning(brokers):
    partition, group = brokers.topic(), name()
    topic, coordinator = partition.topic, brokers.coordinator(group)
    for api, lowest, ask, expected in (
            ("produce", 3, lambda v: partition.produce(batch(b"x"), version=v).offset - v, -3),
            ("fetch", 4, lambda v: len(unbatch(partition.fetch(1, version=v), 1)[0]), 6),
            ("list_offsets", 1, lambda v: partition.seek(version=v).offset, 7),
            ("metadata", 0, lambda v: only(brokers("metadata", v, topics=[topic])).error, "OK"),
            ("offset_commit", 2, lambda v: brokers.commit(group, topic, 4, version=v), "OK"),
            ("offset_fetch", 1, lambda v: brokers.committed(group, topic, version=v).offset, 4),
            ("describe_groups", 0, lambda v: coordinator("describe_groups", v, groups=[group]).groups[0].state,
             "Empty"),
            ("list_groups", 0, lambda v: group in [each.name for each in coordinator("list_groups", v).groups], True),
            ("heartbeat", 0, lambda v: coordinator("heartbeat", v, group=group, member="x").error, "UNKNOWN_MEMBER_ID"),
            ("join_group", 0, lambda v: coordinator("join_group", v, group=group).error, "INVALID_SESSION_TIMEOUT"),
            ("api_versions", 0, lambda v: brokers("api_versions", v, software_name="a", software_version="1").error,
             "OK")):
        for version in range(lowest, Dialect(APIS[api], None).version + 1):
            equal((api, version, ask(version)), (api, version, expected))
    connection = Connection(brokers.ports[0]).send("api_versions", 99)
    connection.sent[0].version, connection.sent[0].is_flexible = 0, False
    equal(connection.receive().error, "UNSUPPORTED_VERSION")


@case
def one_request_names_several_groups_or_topics(brokers):
    topic, group, other = brokers.topic().topic, name(), name()
    equal(brokers.commit(group, topic, 4), "OK")
    equal([(each.key, each.port) for each in brokers("find_coordinator", 4, keys=[group, other]).coordinators],
          [(key, brokers("find_coordinator", key=key).port) for key in (group, other)])
    reply = brokers.coordinator(group)("offset_fetch", 8, groups=[{"group": other}, {"group": group}])
    found = {each.group: each for each in reply.groups}
    equal((found[other].topics, only(found[group]).offset), ([], 4))
    equal([brokers("delete_topics", 6, identities=[each], timeout_ms=60000).topics[0].error
           for each in ({"id_low": 77}, {"name": topic, "id_low": 77}, {}, {"name": topic})],
          ["UNKNOWN_TOPIC_ID", "INVALID_REQUEST", "INVALID_REQUEST", "OK"])


@case
def kf2_a_refused_batch_has_no_offset_and_leaves_nothing(brokers):
    partition, good = brokers.topic(max_message_bytes=2000, cleanup_policy="compact"), batch(Record(b"v", b"k"))
    for records, fields, error in (
            (good[:-2] + b"w\0", {}, "CORRUPT_MESSAGE"), (good + good, {}, "INVALID_RECORD"),
            (batch(Record(b"v", b"k"), b"keyless"), {}, "INVALID_RECORD"), (good, {"acks": 2}, "INVALID_REQUIRED_ACKS"),
            (batch(Record(b"v", b"k"), attributes=CONTROL), {}, "INVALID_RECORD"),
            (batch(Record(bytes(3000), b"k")), {}, "MESSAGE_TOO_LARGE")):
        reply = brokers.leader(partition.topic).produce(records, **fields)  # KF4 may close the connection
        equal((reply.error, reply.offset), (error, -1))
    equal(partition.append(Record(bytes(3000), b"k"), attributes=1, pack=gzip.compress), 0)
    equal(only(brokers("produce", acks=1, topics=one(name(), records=good))).error, "UNKNOWN_TOPIC_OR_PARTITION")


@case
def pipelined_batches_keep_their_order_also_without_acks(brokers):
    partition = brokers.topic()
    partition.connection.socket.sendall(b"".join(partition.frame(batch(b"%d" % i), acks=-(i % 2)) for i in range(200)))
    equal([only(partition.connection.receive()).offset for _ in range(100)], list(range(1, 200, 2)))
    equal(partition.values(), [b"%d" % i for i in range(200)])


@case
def replies_that_overfill_the_socket_stay_whole_and_in_order(brokers: Any) -> None:
    partition, values = brokers.topic(), [random.randbytes(size) for size in (900000, 5000, 10)]
    equal([partition.append(value) for value in values], [0, 1, 2])
    expected = [partition.fetch(offset).records for offset in range(3)]
    slow = brokers.leader(partition.topic)
    for i in range(36):
        slow.fetching(i % 3)
    equal(partition.values(), values)
    for i in range(36):
        check(only(slow.connection.receive()).records == expected[i % 3], f"reply {i} differs")


@case
def kf3_a_batch_of_ten_thousand_records_is_one_batch(brokers):
    partition, who, values = brokers.topic(), brokers.idempotent(), [b"%d" % i for i in range(10000)]
    equal([partition.append(*values, **who, sequence=0) for _ in range(2)], [0, 0])
    equal(partition.values(), values)


@case
def kf4_a_retry_gets_its_first_offset(brokers):
    partition, who = brokers.topic(), brokers.idempotent()
    equal([partition.append(b"a", b"b", **who, sequence=2 * i) for i in (0, 1, 2, 3, 4, 5, 1, 5)],
          [0, 2, 4, 6, 8, 10, 2, 10])
    for sequence in 0, 13:
        equal(partition.produce(batch(b"a", b"b", **who, sequence=sequence)).error, "OUT_OF_ORDER_SEQUENCE_NUMBER")
    equal(partition.append(b"c", **{**who, "epoch": 1}, sequence=0), 12)
    equal(partition.produce(batch(b"d", **who, sequence=12)).error, "INVALID_PRODUCER_EPOCH")
    other = brokers.idempotent()
    equal([partition.append(b"e", b"f", **other, sequence=sequence) for sequence in ((1 << 31) - 1, 1)], [13, 15])


@case
def kf6_a_fetch_gives_one_record_whatever_its_limits_and_waits_for_more(brokers):
    partition = brokers.topic()
    partition.append(bytes(5000))
    equal(len(unbatch(partition.fetch(0, max_bytes=10), 0)[0]), 1)
    equal([partition.fetch(offset).error for offset in (1, 2, -5)], ["OK", *["OFFSET_OUT_OF_RANGE"] * 2])
    waiting = brokers.leader(partition.topic).fetching(1, wait_ms=600000, min_bytes=1)
    partition.append(b"new")
    equal(unbatch(only(waiting.receive()), 1)[0][0].value, b"new")


@case
def kf8_a_seek_finds_the_first_record_of_a_time(brokers):
    partition, draw = brokers.topic(), random.Random(1)
    times = [1000 + 10 * i + draw.randrange(300) for i in range(120)]
    for i in range(0, len(times), 10):
        partition.append(*(Record(bytes(50000), time=each) for each in times[i:i + 10]))
    for wanted in 0, *range(1100, 2600, 97):
        found = partition.seek(wanted)
        equal((found.offset, found.time_ms), next((each for each in enumerate(times) if each[1] >= wanted), (-1, -1)))
    equal((partition.delete_before(121).error, partition.delete_before(105).start), ("OFFSET_OUT_OF_RANGE", 105))
    equal((partition.seek(EARLIEST).offset, partition.seek(0).offset), (105, 105))
    equal((partition.fetch(104).error, len(partition.read(105))), ("OFFSET_OUT_OF_RANGE", 15))


@case
def log_append_time_replaces_the_create_time(brokers):
    partition = brokers.topic(message_timestamp_type="LogAppendTime")
    append_ms = partition.produce(batch(Record(b"v", time=5))).append_ms
    equal((append_ms > 1 << 40, partition.read()[0].time), (True, append_ms))


# ---- transactions ----

@case
def kf10_committed_readers_stop_at_an_open_transaction_and_skip_aborted_ones(brokers):
    partition, first, second = brokers.topic(), Producer(brokers), Producer(brokers)
    partition.append(b"plain")
    first.write(partition, b"aborted")
    second.write(partition, b"committed")
    equal(second.end(True), "OK")
    reply = partition.fetch(0, is_committed=True)
    equal((reply.stable, unbatch(reply, 0)[1], partition.seek(is_committed=True).offset), (1, 1, 1))
    equal((first.end(False), first.end(False), first.end(True)), ("OK", "OK", "INVALID_TXN_STATE"))
    equal((partition.await_stable().values(), partition.seek().offset), ([b"plain", b"committed"], 5))
    equal(partition.values(is_committed=False), [b"plain", b"aborted", b"committed"])


@case
def kf9_a_batch_outside_its_transaction_is_refused(brokers):
    partition, producer = brokers.topic(), Producer(brokers)
    equal(producer.produce(partition, b"early"), "INVALID_TXN_STATE")
    producer.write(partition, b"in time")
    equal(producer.end(True), "OK")
    equal(producer.add(brokers.topic()), "OK")
    equal(producer.produce(partition.await_stable(), b"late"), "INVALID_TXN_STATE")
    equal(partition.values(is_committed=False), [b"in time"])


@case
def kf7_a_new_producer_fences_the_old_one(brokers):
    partition, old = brokers.topic(), Producer(brokers)
    old.write(partition, b"old")
    new = Producer(brokers, old.name)
    new.write(partition, b"new")
    equal((old.produce(partition, b"zombie"), old.add(partition), old.end(False)),
          ("INVALID_PRODUCER_EPOCH", "PRODUCER_FENCED", "PRODUCER_FENCED"))
    equal((new.end(True), partition.await_stable().values()), ("OK", [b"new"]))


@case
def a_transaction_times_out(brokers):
    partition, producer = brokers.topic(), Producer(brokers, timeout_ms=1)
    equal(producer.add(partition), "OK")
    wait_for(lambda: partition.seek().offset == 1, "the abort marker", 60, every=0.05)
    check(producer.end(True) in ("PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"), "it was committed")
    equal(producer.connection("init_producer_id", transaction=producer.name, timeout_ms=900001).error,
          "INVALID_TRANSACTION_TIMEOUT")


@case
def kf11_offsets_take_effect_with_their_transaction(brokers):
    topic, group, producer = brokers.topic().topic, name(), Producer(brokers)
    equal(brokers.commit(group, topic, 1), "OK")
    for commits, expected in (False, 1), (True, 7):
        producer.offsets(group, topic, 7)
        equal((brokers.committed(group, topic).offset, brokers.committed(group, topic, requires_stable=True).error),
              (1, "UNSTABLE_OFFSET_COMMIT"))
        equal(producer.end(commits), "OK")
        wait_for(lambda: brokers.committed(group, topic, requires_stable=True).error == "OK", "stable offsets")
        equal(brokers.committed(group, topic).offset, expected)


# ---- groups ----

class Member:
    def __init__(self, brokers, group, instance=None, session_ms=300000, protocols=("range",)):
        self.connection, self.who = brokers.coordinator(group), {"group": group, "member": "", "instance": instance}
        self.wish = {"session_ms": session_ms, "rebalance_ms": 300000, "type": "test",
                     "protocols": [{"name": each, "data": each.encode()} for each in protocols]}
        self.greeting = None if instance else self.join().joined()

    def join(self):
        self.connection.send("join_group", **self.who, **self.wish)
        return self

    def joined(self):
        reply = self.connection.receive()
        self.who.update(member=reply.member, generation=reply.generation, protocol=reply.protocol)
        return reply

    def sync(self, *members):
        """The leader gives each member its index."""
        return self.connection("sync_group", **self.who, type="test", assignments=[
            {"name": member.who["member"], "data": b"%d" % i} for i, member in enumerate(members)]).assignment

    def beat(self):
        return self.connection("heartbeat", **self.who).error

    def rejoin(self):
        wait_for(lambda: self.beat() == "REBALANCE_IN_PROGRESS", "a rebalance")
        return self.join().joined()


@case
def a_group_rebalances_when_members_come_and_go(brokers):
    topic, group = brokers.topic().topic, name()
    first = Member(brokers, group, protocols=("sticky", "range"))
    equal((first.greeting.error, first.join().joined().protocol, first.sync(first)),
          ("MEMBER_ID_REQUIRED", "sticky", b"0"))
    equal(Member(brokers, group, protocols=("other",)).greeting.error, "INCONSISTENT_GROUP_PROTOCOL")
    second = Member(brokers, group).join()
    equal(([each.metadata for each in first.rejoin().members], second.joined().members), ([b"range"] * 2, []))
    equal((first.sync(first, second), second.sync(), second.beat()), (b"0", b"1", "OK"))
    equal([brokers.commit(topic=topic, offset=1, **{**first.who, **change}) for change in
           ({}, {"generation": 1}, {"member": "x"}, {"member": "", "generation": -1})],
          ["OK", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID", "UNKNOWN_MEMBER_ID"])
    equal(first.connection("delete_groups", groups=[group]).groups[0].error, "NON_EMPTY_GROUP")
    equal(first.connection("leave_group", 2, **first.who).error, "OK")
    second.wish["session_ms"] = 1000
    equal(second.rejoin().leader, second.who["member"])
    wait_for(lambda: first.connection("describe_groups", groups=[group]).groups[0].state == "Empty", "an expiry")
    equal((brokers.committed(group, topic).offset, second.beat()), (1, "UNKNOWN_MEMBER_ID"))
    equal([first.connection("delete_groups", groups=[group]).groups[0].error for _ in range(2)],
          ["OK", "GROUP_ID_NOT_FOUND"])
    equal(brokers.committed(group, topic).offset, -1)


@case
def a_static_member_returns_without_a_rebalance(brokers):
    group = name()
    old, new = Member(brokers, group, "one"), Member(brokers, group, "one")
    equal((old.join().joined().generation, old.sync(old)), (1, b"0"))
    equal((new.join().joined().generation, new.sync(), old.beat()), (1, b"0", "FENCED_INSTANCE_ID"))


@case
def offsets_go_with_their_topic_or_on_request(brokers):
    kept, deleted, group = brokers.topic().topic, brokers.topic().topic, name()
    equal([brokers.commit(group, topic, 3) for topic in (kept, deleted, name())],
          ["OK", "OK", "UNKNOWN_TOPIC_OR_PARTITION"])
    brokers.leader(deleted).append(b"old")
    equal(brokers("delete_topics", topics=[deleted], timeout_ms=60000).topics[0].error, "OK")
    wait_for(lambda: brokers.committed(group, deleted).offset == -1, "the offset to go")
    equal((brokers.create(deleted).error, brokers.leader(deleted).values()), ("OK", []))
    coordinator = brokers.coordinator(group)
    equal([each.name for each in coordinator("offset_fetch", group=group).topics], [kept])
    equal(only(coordinator("offset_delete", group=group, topics=[{"name": kept, "partitions": [0]}])).error, "OK")
    equal(brokers.committed(group, kept).offset, -1)


# ---- topics ----

def setting(brokers, topic, key):
    return brokers("describe_configs", resources=[{"type": 2, "name": topic, "keys": [key]}]).resources[0].settings[0]


def alter(brokers, topic, key, value):
    return brokers("incremental_alter_configs", resources=[{"type": 2, "name": topic, "changes": [
        {"name": key, "operation": value is None, "value": value}]}]).resources[0].error


@case
def topics_are_created_grown_and_configured(brokers):
    topic = name().ljust(249, "x")
    equal([brokers.create(*words, **given).error for words, given in (
        ([topic + "x"], {}), (["a b"], {}), ([".."], {}), ([topic, 0], {}), ([topic, 1, 9], {}),
        ([topic], {"no_such": 1}), ([topic], {"retention_ms": "soon"}), ([topic], {"only_validates": True}),
        ([topic], {"retention_ms": 7200000}), ([topic], {}))],
        [*["INVALID_TOPIC"] * 3, "INVALID_PARTITIONS", "INVALID_REPLICATION_FACTOR", *["INVALID_CONFIG"] * 2, "OK",
         "OK", "TOPIC_ALREADY_EXISTS"])
    equal([brokers("create_partitions", topics=[{"name": topic, "partitions": count}], timeout_ms=60000).topics[0].error
           for count in (3, 3, 2)], ["OK", *["INVALID_PARTITIONS"] * 2])
    equal((brokers.leader(topic, 2).append(b"v"), setting(brokers, topic, "retention.ms").value), (0, "7200000"))
    for value, shown in ("-1", "-1"), ("5000000", "5000000"), (None, "604800000" if "--kafka" in sys.argv else "-1"):
        equal(alter(brokers, topic, "retention.ms", value), "OK")
        wait_for(lambda: setting(brokers, topic, "retention.ms").value == shown, f"retention.ms={shown}")
    equal(alter(brokers, topic, "cleanup.policy", "shred"), "INVALID_CONFIG")
    equal(brokers("describe_acls", type=1, pattern=1, operation=1, permission=1).error, "SECURITY_DISABLED")


if __name__ == "__main__":
    sys.exit(run_cases(CASES + [misnumbered_records_are_renumbered_if_compressed] * ("--kafka" not in sys.argv)))
