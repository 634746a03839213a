# SPDX-License-Identifier: Apache-2.0
"""docs/gateways/kafka-migration.md: MirrorMaker moves 20 topics from a real Kafka, and leat-kafka-compare checks the
copy."""
import importlib
import itertools
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from wire import ROOT, Record
from brokers import Brokers, Cluster, Producer, equal, kafka, leat, nodes, write_properties
from cluster import CALM
from gateways import check, free_port, run_gateway_tests, wait_for
from members import run
from programs import DEBIAN_PYTHON, python_libraries
from test_clients import mirror_properties, running
from test_protocol import alter
from test_settings import SETTINGS, described

sys.path.insert(0, python_libraries(sys.executable))
client, admin = map(importlib.import_module, ("confluent_kafka", "confluent_kafka.admin"))

CODECS = "none", "gzip", "snappy", "lz4", "zstd"
TOPICS = {f"t{number}": dict(pair.split("=") for pair in line.split()) for number, line in enumerate((
    "", "retention.ms=86400000", "retention.ms=-1 compression.zstd.level=9", "retention.bytes=16777216",
    "cleanup.policy=compact", "cleanup.policy=compact max.compaction.lag.ms=3600000",
    "cleanup.policy=compact,delete retention.bytes=33554432", "compression.type=gzip compression.gzip.level=1",
    "cleanup.policy=compact delete.retention.ms=1000 min.compaction.lag.ms=7200000 min.cleanable.dirty.ratio=0.01",
    "compression.type=zstd", "compression.type=lz4 compression.lz4.level=3", "compression.type=uncompressed",
    "max.message.bytes=1600000", "message.timestamp.type=LogAppendTime", "segment.bytes=1048576 segment.ms=600000",
    "unclean.leader.election.enable=true", "flush.messages=10000 index.interval.bytes=100", "local.retention.ms=1000",
    "leader.replication.throttled.replicas=0:1 min.insync.replicas=1", "compression.type=snappy"))}
PLACES = [(topic, index) for number, topic in enumerate(TOPICS) for index in range(1 + number % 2)]
CHANGES = (("t1", "retention.ms", None), ("t2", "retention.ms", "31536000000"), ("t3", "retention.bytes", "67108864"),
           ("t4", "max.compaction.lag.ms", "86400000"), ("t9", "compression.type", "lz4"),
           ("t6", "cleanup.policy", "compact"))
JAAS = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SASL = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}


def login(address: str, user: str = "mirror") -> dict[str, str]:
    return {"bootstrap.servers": address, **SASL, "sasl.username": user, "sasl.password": "secret"}


def load(address: str, stop: threading.Event) -> int:
    """Every partition gets every codec, and tombstones. Returns the number of records."""
    results: list[object] = []
    producers = [client.Producer({**login(address), "compression.type": codec, "enable.idempotence": True,
                                  "on_delivery": lambda error, _: results.append(error)}) for codec in CODECS]
    for turn in itertools.takewhile(lambda _: not stop.wait(0.3), itertools.count()):
        producer = producers[turn % len(CODECS)]
        for (topic, index), number in itertools.product(PLACES, range(10 * turn, 10 * turn + 10)):
            producer.produce(topic, f'{{"order": "{number:0100}"}}' if number % 13 else None, f"k{number % 97}", index,
                             headers=[("turn", str(turn)), ("null", None)])
        producer.flush()
    equal(set(results), {None})
    return len(results)


class Migration:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, port = cluster, free_port()
        self.old: Brokers = kafka(cluster, listener=f"SASL_PLAINTEXT://127.0.0.1:{port}", more={
            "sasl.enabled.mechanisms": "PLAIN", "log.retention.hours": -1,
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
            "listener.name.sasl_plaintext.plain.sasl.jaas.config": JAAS + ' user_mirror="secret";'})
        self.new: Brokers = leat(cluster, "--auto-create", "no")
        self.new.gateways[0].user("add", "mirror", "--uid", "0", password="secret")
        self.new.gateways[0].user("add", "billing", "--uid", "7001", password="secret")
        self.address, self.admin = f"127.0.0.1:{port}", admin.AdminClient(login(self.new.address))

    def consumer(self, user: str = "mirror") -> Any:
        return client.Consumer({**login(self.new.address, user), "group.id": "billing", "enable.auto.commit": False,
                                "auto.offset.reset": "earliest"})

    def setting(self, topic: str, key: str) -> str:
        answer, = self.admin.describe_configs([admin.ConfigResource("topic", topic)]).values()
        return str(answer.result()[key].value)

    def has_all_leaders(self) -> bool:
        """A topic is listed before it has leaders. librdkafka keeps the last list, and delete_records relies on it."""
        listed = self.admin.list_topics().topics
        return all(topic in listed and listed[topic].partitions[index].leader >= 0 for topic, index in PLACES)

    def compare(self, *options: str) -> list[str]:
        """With Debian's client, as the package has it."""
        path = write_properties(self.cluster.dir + "/login", login(""))
        done = subprocess.run([DEBIAN_PYTHON, ROOT + "/apps/kafka/compare.py", self.address, self.new.address,
                               *options, "--kafka-config", path, "--leat-config", path],
                              capture_output=True, text=True, timeout=600, check=False)
        lines = done.stdout.splitlines()
        check(lines and done.returncode == (len(lines) > 1), f"{done}")
        return lines

    def fill(self) -> None:
        """Deleted and aborted records make the offsets differ."""
        for topic, given in TOPICS.items():
            equal(self.old.create(topic, sum(name == topic for name, _ in PLACES), **given).error, "OK")
        partition, producer = self.old.leader("t0"), Producer(self.old)
        equal(described(self.old, "t0").keys() - SETTINGS.keys(), set())
        for commits in True, False, True:
            producer.write(partition, b"a", b"b")
            equal(producer.end(commits), "OK")
        equal((partition.delete_before(1).error, self.old.commit("billing", "t0", 1)), ("OK", "OK"))
        self.old.leader("t12").append(os.urandom(1400000))

    def change_under_load(self) -> None:
        stop = threading.Event()
        with ThreadPoolExecutor() as pool:
            produced = pool.submit(load, self.address, stop)
            try:
                wait_for(self.has_all_leaders, "the topics and their leaders", 240, every=1)
                equal(self.setting("t0", "retention.ms"), "-1")  # the broker's default
                reader = self.consumer()
                wait_for(lambda: reader.get_watermark_offsets(client.TopicPartition("t1", 0))[1], "records",
                         240, every=1)
                for topic, key, value in CHANGES:
                    equal(alter(self.old, topic, key, value), "OK")
                for topic, key, value in CHANGES:
                    wait_for(lambda: self.setting(topic, key) == (value or "-1"), f"{key} of {topic}", 60, every=0.5)
            finally:
                stop.set()
            print(f"# {produced.result()} records were produced during the copy")

    def copy(self) -> None:
        given = mirror_properties(self.address, self.new.address)
        given |= {f"{task}.interval.seconds": 3 for task in ("sync.topic.configs", "refresh.topics")}
        for side in "old", "leat":
            given |= {f"{side}.{key}": value for key, value in SASL.items()}
            given[f"{side}.sasl.jaas.config"] = JAAS + ' username="mirror" password="secret";'
        with running(self.new, "connect.mirror.MirrorMaker", given):
            self.change_under_load()
            for topic, index in PLACES:
                self.old("offset_commit", group="billing", topics=[{"name": topic, "partitions": [
                    {"index": index, "offset": self.old.leader(topic, index).seek().offset}]}])
            reader, places = self.consumer(), [client.TopicPartition(*place) for place in PLACES]
            counts = [self.old.leader(*place).seek().offset - 6 * (place[0] == "t0") for place in PLACES]
            wait_for(lambda: [each.offset for each in reader.committed(places)] == counts, "no lag", 180, every=1)

    def plant(self) -> dict[str, str]:
        """Returns what the comparison must say of each topic."""
        producer, now_ms = client.Producer(login(self.new.address)), int(time.time() * 1000)
        for topic, value in ("t2", b"other"), ("t4", None), ("t10", b"same"):
            self.old.leader(topic).append(Record(b"same", b"k1", time=now_ms))
            producer.produce(topic, value, b"k1", 0, timestamp=now_ms)
        producer.produce("t14", b"extra")
        equal(producer.flush(60), 0)
        for answer in self.admin.delete_records([client.TopicPartition("t3", 1, 1)]).values():
            answer.result()
        self.old.leader("t16").delete_before(5)  # as Kafka's retention does, which is no difference
        self.old.commit("billing", "t7", self.old.leader("t7").seek().offset - 3)
        self.old.commit("audit", "t9", 0)
        Producer(self.old).write(self.old.leader("t11"), b"open")
        for words in "configure t1 --retention-age 7d", "rm t18 --yes", "grow t19 --partitions 3":
            run(self.cluster.nodes[0], "topic", *words.split())
        return {**dict.fromkeys(("t2/0", "t3/1", "t4/0", "t14/0"), "the records differ"),
                "t1": "retention.ms is -1 in Kafka and 604800000", "t7/0": "group billing would skip 3 records",
                "t9/0": "group audit has no position in Leat", "t11/0": "an open transaction", "t18": "Leat lacks",
                "t19": "Kafka has 2 partitions and Leat 3"}


def twenty_topics_move(cluster: Cluster) -> None:
    migration = Migration(cluster)
    migration.fill()
    migration.copy()
    key = "message.timestamp.type"
    equal(migration.compare("--topics", "t13")[:-1], [f"t13: {key} is LogAppendTime in Kafka and CreateTime in Leat"])
    entry = admin.ConfigEntry(key, "LogAppendTime", incremental_operation=admin.AlterConfigOpType.SET)
    for answer in migration.admin.incremental_alter_configs(
            [admin.ConfigResource("topic", "t13", incremental_configs=[entry])]).values():
        answer.result()
    said = migration.compare()
    print("#", said[-1])
    check(said[0].startswith("topics: 20,") and said[0].endswith("groups: 1, differences: 0"), f"{said}")

    planted = migration.plant()
    found = [line.split(": ", 1) for line in migration.compare()[:-1]]
    equal(sorted((where, what[:len(planted.get(where, what))]) for where, what in found), sorted(planted.items()))

    run(cluster.nodes[0], "topic", "allow", "t10", "user:7001:read")
    application = migration.consumer("billing")
    application.subscribe(["t10"])
    equal(application.poll(60).value(), b"same")
    application.close()


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("twenty topics move", twenty_topics_move, nodes(3) | CALM)]))
