# SPDX-License-Identifier: Apache-2.0
"""Where leat-kafka meets native clients, failures, users and its limits. docs/internals/kafka.md has the rules."""
import gzip
import struct
import subprocess
import sys

from wire import Connection, Record, batch
from brokers import EARLIEST, PATIENCE, Brokers, Partition, Producer, check, equal, leat, nodes, one, only, wait_for
from gateways import certificate, run_gateway_tests
from members import ask, run, until
from test_compaction import Table
from test_owners import FIRST, SPLIT, put, record
from test_protocol import Member, alter, setting
from test_readers import overtake
from test_recover import lose, recover_all
from test_topics import records
from tap import slow

TESTS = []


def test(count):
    return lambda function: TESTS.append((function.__name__.replace("_", " "), function, nodes(count)))


def handled(gateway, send):
    before = gateway.metric("requests_total")
    send()
    wait_for(lambda: gateway.metric("requests_total") > before, "the gateway to take the request")


@test(1)
def a_record_of_100_bytes_takes_128_in_the_log(cluster):
    partition, node = leat(cluster).topic(), cluster.nodes[0]
    values = [b"%100d" % i for i in range(1000)]
    for _ in range(2):
        partition.append(*values)
    rows = records(node, "--topic", partition.topic)
    taken = (rows[1000]["position"] - rows[0]["position"]) / 1000
    print(f"# {taken} log bytes a record")
    check(taken <= 128, f"{taken} log bytes a record")
    equal(partition.values(70), values[70:] + values)


@test(1)
def kf14_native_and_kafka_clients_share_a_topic(cluster):
    brokers, node = leat(cluster), cluster.nodes[0]
    run(node, "topic", "create", "t", "--partitions", 1)
    partition, producer = brokers.leader("t"), Producer(brokers)
    run(node, "append", "--topic", "t", "--key", "k", "--header", "h=1", data=b"native")
    for commits in False, True:
        producer.write(partition, Record(b"kafka", b"j", ((b"h", b"2"),), 7))
        equal(producer.end(commits), "OK")
    rows = records(node, "--topic", partition.await_stable().topic)
    equal([(row["offset"], row["key"], row["data"]) for row in rows], [(0, "k", "native"), (3, "j", "kafka")])
    equal(rows[1]["create_time_ns"], 7000000)
    equal(partition.read()[0], Record(b"native", b"k", ((b"h", b"1"),), rows[0]["time_ns"] // 1000000, 0))
    run(node, "topic", "configure", "t", "--retention-age", "1h")
    equal(setting(brokers, "t", "retention.ms").value, "3600000")
    run(node, "fence", "t.0", 5)
    equal((partition.produce(batch(b"fenced")).error, len(partition.read())), ("POLICY_VIOLATION", 2))


@test(1)
def kf3_an_incomplete_batch_is_voided(cluster):
    partition = leat(cluster).topic()
    put(cluster.nodes[0], record(FIRST | SPLIT, "k:half"), record(SPLIT, "k:half"), name=partition.topic)
    equal((partition.append(b"whole"), partition.values(is_committed=False)), (3, [b"whole"]))


@test(1)
def kf4_no_batch_overtakes_a_refused_one(cluster):
    brokers = leat(cluster)
    partition, who = brokers.topic(), brokers.idempotent()
    partition.connection.socket.sendall(partition.frame(batch(b"a", **who, sequence=8)[:-1] + b"x") +
                                        partition.frame(batch(b"b", **who, sequence=9)))
    equal((only(partition.connection.receive()).error, partition.connection.reply_or_none()), ("CORRUPT_MESSAGE", None))
    equal(brokers.leader(partition.topic).append(b"a", **who, sequence=8), 0)


@test(1)
def bad_requests_and_settings_are_refused(cluster):
    brokers = leat(cluster, "--request-bytes", "4MiB", "--auto-create", "no")
    partition = brokers.topic()
    for data in b"GET / HTTP/1.1\r\n\r\n", bytes(4), struct.pack(">ihhih", 10, 999, 0, 0, -1), \
            struct.pack(">ihhihi", 14, 3, 1, 0, -1, 1 << 30), Connection(partition.port).frame("metadata", 99):
        connection = Connection(partition.port)
        connection.socket.sendall(data)
        equal(connection.reply_or_none(), None)
    equal([partition.produce(each).error for each in (
        batch(*[bytes(500000)] * 10, attributes=1, pack=gzip.compress), batch(b"v", attributes=4), None,
        batch(bytes(2 << 20), attributes=1, pack=gzip.compress), batch(Record(b"", time=1 << 60)))],
        ["MESSAGE_TOO_LARGE", "INVALID_RECORD", "INVALID_RECORD", "MESSAGE_TOO_LARGE", "INVALID_TIMESTAMP"])
    equal((partition.produce(batch(b"v"), version=2).error, partition.seek().offset), ("UNSUPPORTED_VERSION", 0))
    for key, value in {"remote.storage.enable": "true", "min.insync.replicas": "2",
                       "cleanup.policy": "compact"}.items():
        equal(alter(brokers, partition.topic, key, value), "INVALID_CONFIG")
    equal(brokers("metadata", topics=["new"]).topics[0].error, "UNKNOWN_TOPIC_OR_PARTITION")
    equal(Member(brokers, "large", protocols=["p" * 30000] * 10).greeting.error, "GROUP_MAX_SIZE_REACHED")


@test(1)
def kf13_users_have_their_own_topics_and_groups(cluster):
    brokers = leat(cluster, "--user-partitions", "2")
    ann, bob = Connection(brokers.ports[0]), Connection(brokers.ports[0])
    for uid, user, connection in (7001, "ann", ann), (7002, "bob", bob):
        brokers.gateways[0].user("add", user, "--uid", str(uid), password="secret")
        equal(connection("sasl_handshake", mechanism="PLAIN").error, "OK")
        equal(connection("sasl_authenticate", token=f"\0{user}\0secret").error, "OK")
    equal(Connection(brokers.ports[0]).send("metadata").reply_or_none(), None)
    equal([each.error for each in ann("create_topics", topics=[
        {"name": name, "partitions": 2, "replicas": 1} for name in "ab"]).topics], ["OK", "POLICY_VIOLATION"])

    def rights(user):
        return [each.error.removesuffix("_AUTHORIZATION_FAILED") for each in (
            only(user("fetch", topics=one("a"))), only(user("produce", acks=1, topics=one("a", records=batch(b"v")))),
            only(user("delete_records", topics=one("a"))), only(user("offset_commit", group="g", topics=one("a"))),
            user("init_producer_id", transaction="t", timeout_ms=1000))]
    equal((rights(ann), rights(bob), bob("metadata").topics), (["OK"] * 5, ["TOPIC"] * 4 + ["TRANSACTIONAL_ID"], []))
    run(cluster.nodes[0], "topic", "allow", "a", "user:7002:read")
    equal(rights(bob), ["OK", "TOPIC", "TOPIC", "GROUP", "TRANSACTIONAL_ID"])
    equal(bob("delete_topics", topics=["a"]).topics[0].error, "TOPIC_AUTHORIZATION_FAILED")


@test(1)
def kcat_logs_in_over_tls(cluster):
    chain, key = certificate(cluster)
    brokers = leat(cluster, "--tls-cert", chain, "--tls-key", key)
    brokers.gateways[0].user("add", "ann", password="secret")
    for mechanism in "SCRAM-SHA-256", "PLAIN":
        for user, password in ("ann", "secret"), ("ann", "wrong"), ("bob", "secret"):
            done = subprocess.run(["kcat", "-P", "-b", brokers.address, "-t", "t", "-Xsecurity.protocol=SASL_SSL",
                                   f"-Xssl.ca.location={chain}", f"-Xsasl.mechanism={mechanism}",
                                   f"-Xsasl.username={user}", f"-Xsasl.password={password}"], input=user + password,
                                  capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
            check(("password is wrong" in done.stderr) == ((user, password) != ("ann", "secret")),
                  f"{mechanism}, {user} with '{password}': {done.stderr[-1000:]}")
    equal(run(cluster.nodes[0], "tail", "--topic", "t").stdout, b"annsecret" * 2)


@test(1)
def a_compacted_topic_keeps_offsets_and_drops_aborted_values(cluster):
    brokers, node = leat(cluster), cluster.nodes[0]
    run(node, "topic", "create", "t", "--partitions", 1, "--compact", "--compact-lag", 0, "--segment", "1MiB")
    partition, producer, kept = brokers.leader("t"), Producer(brokers), Record(b"new", b"a", ((b"h", None),), 9, 1)
    partition.append(Record(b"old", b"a", time=5), kept)
    producer.write(partition, Record(b"aborted", b"a"))
    equal(producer.end(False), "OK")
    for _ in range(4):
        partition.await_stable().append(*[Record(bytes(30000), b"fill")] * 30)
    run(node, "topic", "compact", "t")
    brokers.gateways[0].kill()
    brokers.gateways[0].start()
    partition = brokers.leader("t")
    equal(([each for each in partition.read() if each.key == b"a"], partition.read()[-1].offset), ([kept], 123))
    equal((partition.seek(EARLIEST).offset, partition.seek(6).offset), (0, 1))


@test(1)
def a_consumer_that_misses_a_deletion_reads_on(cluster):
    """As with Kafka. After OFFSET_OUT_OF_RANGE a default consumer would skip its whole backlog."""
    brokers, node = leat(cluster), cluster.nodes[0]
    table = Table(node, "--tombstone-age", "1ms")
    table.write(node, ["gone", "stays"], width=1)
    partition = brokers.leader("t")
    equal(partition.values(), [b"1\n", b"2\n"])
    table.write(node, ["gone"], deletes=lambda key: True)
    overtake(node, table)
    backlog, (first, *others) = partition.read(2), partition.read()
    equal((first.value, len(backlog) > 0, backlog == others), (b"2\n", True, True))


@test(1)
def the_state_and_the_producers_outlive_snapshots_and_trims(cluster):
    run(cluster.start(), "log", "create", "kafka-state", "--segment", "1MiB")
    brokers, node = leat(cluster, "--snapshot-bytes", "1MiB"), cluster.nodes[0]
    partition, who, producer = brokers.topic(retention_bytes=1), brokers.idempotent(), Producer(brokers)
    topic, coordinator = partition.topic, brokers.coordinator("filler")
    partition.append(b"first", **who, sequence=0)
    producer.offsets("g", topic, 1)
    until(lambda: partition.append(bytes(1000000)) and partition.seek(EARLIEST).offset > 0, "the retention")
    filler = [{"name": topic, "partitions": [{"metadata": "x" * 4000}] * 20}]
    until(lambda: coordinator("offset_commit", group="filler", topics=filler) and
          ask(node, "log", "info", "kafka-state")["base"] > 0, "a snapshot and a trim")
    brokers.gateways[0].kill()
    brokers.gateways[0].start()
    partition, producer.connection = brokers.leader(topic), brokers.coordinator(producer.name, 1)
    equal((partition.append(b"first", **who, sequence=0), partition.fetch(0).error), (0, "OFFSET_OUT_OF_RANGE"))
    equal((producer.end(True), brokers.committed("g", topic).offset), ("OK", 1))


@test(1)
def kf12_a_stalled_node_holds_up_only_those_who_need_it(cluster):
    brokers, node = leat(cluster), cluster.nodes[0]
    run(node, "topic", "create", "t", "--partitions", 80, "--segment", "1MiB", "--arena", "2MiB")
    partition, waiting, gateway = brokers.leader("t"), Connection(brokers.ports[0]), brokers.gateways[0]
    until(lambda: gateway.metric("owned_partitions") == 80, "every owner")
    equal((partition.append(b"v"), partition.values()), (0, [b"v"]))
    node.pause()
    handled(gateway, lambda: waiting.send("list_offsets", topics=[
        {"name": "t", "partitions": [{"index": i, "time_ms": -1} for i in range(80)]}]))
    equal(partition.fetch(1).high_watermark, 1)
    sockets = subprocess.run(["find", f"/proc/{gateway.process.pid}/fd", "-lname", "socket:*"], capture_output=True,
                             check=False).stdout.split()
    node.go_on()
    check(len(sockets) < 40, f"the gateway has {len(sockets)} sockets")
    equal([each.offset for each in waiting.receive().topics[0].partitions], [1] + [0] * 79)


@test(3)
@slow
def kf1_a_stalled_batch_does_not_follow_its_retry(cluster):
    brokers = leat(cluster)
    old, who = brokers.topic(), brokers.idempotent()
    old.append(b"a", **who, sequence=0)
    gateway = brokers.at(old.port)
    gateway.node.pause()
    handled(gateway, lambda: old.send(batch(b"b", **who, sequence=1)))
    equal(brokers.without(gateway).leader(old.topic).append(b"b", **who, sequence=1), 1)
    gateway.node.go_on()
    old.connection.reply_or_none()
    run(gateway.node, "append", "--topic", old.topic, data=b"c")
    equal(brokers.leader(old.topic).values(), [b"a", b"b", b"c"])


@test(3)
@slow
def kf5_a_lagging_gateway_gives_no_stale_answer(cluster):
    brokers = leat(cluster)
    old = brokers.topic()
    gateway, fetching, asking = brokers.at(old.port), Partition(old.port, old.topic), Connection(old.port)
    old.append(b"a")
    gateway.node.pause()
    others = brokers.without(gateway)
    others.leader(old.topic).append(b"b", b"c")
    run(others.gateways[0].node, "topic", "create", "new", "--partitions", 1)
    handled(gateway, lambda: old.connection.send("list_offsets", topics=one(old.topic, time_ms=-1)))
    handled(gateway, lambda: fetching.fetching(3))
    handled(gateway, lambda: asking.send("metadata", topics=["new"], may_create=False))
    gateway.node.go_on()
    check(only(old.connection.receive()).offset in (3, -1), "a stale end")
    check(only(fetching.connection.receive()).error in ("OK", "NOT_LEADER_OR_FOLLOWER"), "a consumer was reset")
    check(asking.receive().topics[0].error in ("OK", "LEADER_NOT_AVAILABLE"), "an unknown topic")


@test(3)
@slow
def kf15_a_paused_gateway_drops_its_connections_and_its_group_goes_on(cluster):
    brokers = leat(cluster, lease_ms=int(2000 * PATIENCE))
    topic, producer, member = brokers.topic().topic, Producer(brokers, "same"), Member(brokers, "same")
    equal((member.join().joined().error, member.sync(member)), ("OK", b"0"))
    producer.write(brokers.leader(topic), b"first")
    stale, idle = producer.connection, member.connection
    gateway = brokers.at(stale.socket.getpeername()[1])
    gateway.pause()
    stale.send("end_txn", **producer.who, commits=False)
    producer.connection = member.connection = brokers.without(gateway).coordinator("same")
    equal((producer.end(False), member.beat()), ("OK", "OK"))
    producer.write(brokers.without(gateway).leader(topic), b"second")
    gateway.go_on()
    stale.reply_or_none()
    producer.connection = Brokers(cluster, [gateway.port]).coordinator("same")
    equal((idle.send("metadata").reply_or_none(), producer.end(True)), (None, "OK"))
    until(lambda: brokers.kcat("-C", "-e", "-t", topic) == "second\n", "the committed record")


@test(3)
def a_forced_recovery_aborts_open_transactions(cluster):
    brokers = leat(cluster)
    partition, producer = brokers.topic(), Producer(brokers)
    partition.append(b"kept")
    producer.write(partition, b"open")
    equal(brokers.commit("g", partition.topic, 50), "OK")
    cluster.level()
    for gateway in brokers.gateways[1:]:
        gateway.kill()
    lose(cluster, 2, 3)
    recover_all(cluster.nodes, "2,3")
    brokers = brokers.without(*brokers.gateways[1:])
    wait_for(lambda: "its lease has ended" in brokers.gateways[0].said(), "the gateway to see the recovery", 60)
    partition = brokers.leader(partition.topic).await_stable()
    producer.connection = brokers.coordinator(producer.name, 1)
    equal((producer.end(True), brokers.committed("g", partition.topic).offset), ("PRODUCER_FENCED", 2))
    producer = Producer(brokers, producer.name)
    producer.write(partition, b"new")
    equal((producer.end(True), partition.await_stable().values()), ("OK", [b"kept", b"new"]))


if __name__ == "__main__":
    sys.exit(run_gateway_tests(TESTS))
