# SPDX-License-Identifier: Apache-2.0
"""Brokers for tests: leat-kafka beside each node, or a real Kafka. Also the requests that most tests need."""
import contextlib
import os
import subprocess
import sys
import traceback
import uuid

from wire import TRANSACTIONAL, Connection, batch, unbatch
from gateways import PATIENCE, Gateway, check, free_port, wait_for
from cluster import CALM, Cluster, tap
from members import settings
from programs import java, run

LATEST, EARLIEST = -1, -2
NOT_YET = "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS", "CONCURRENT_TRANSACTIONS"


def nodes(count=3, **more):
    """The arguments of Cluster."""
    return {**settings(count, **more), "window": "4MiB", "arena": "16MiB"}


def equal(got, expected):
    check(got == expected, f"got {str(got)[:1500]}, expected {str(expected)[:1500]}\n{traceback.format_stack()[-2]}")


def name():
    return "n" + uuid.uuid4().hex[:12]


def only(reply):
    return reply.topics[0].partitions[0]


def one(topic, index=0, **fields):
    return [{"name": topic, "partitions": [{"index": index, **fields}]}]


def settled(request, error=lambda reply: reply.error):
    """The first reply that does not ask the client to try again."""
    return wait_for(lambda: error(reply := request()) not in NOT_YET and reply, "the coordinator", 60)


class Partition:
    """One connection to a partition's leader."""

    def __init__(self, port, topic, index=0):
        self.port, self.topic, self.index, self.connection = port, topic, index, Connection(port)

    def frame(self, records, **fields):
        return self.connection.frame("produce", **{"acks": -1, "timeout_ms": 30000, **fields},
                                     topics=one(self.topic, self.index, records=records))

    def send(self, records, **fields):
        self.connection.socket.sendall(self.frame(records, **fields))

    def produce(self, records, **fields):
        self.send(records, **fields)
        return only(self.connection.receive())

    def append(self, *records, transaction=None, **fields):
        reply = self.produce(batch(*records, **fields), transaction=transaction)
        equal(reply.error, "OK")
        return reply.offset

    def fetching(self, offset, max_bytes=1 << 20, **fields):
        return self.connection.send("fetch", max_bytes=max_bytes, session_epoch=-1, **fields,
                                    topics=one(self.topic, self.index, offset=offset, max_bytes=max_bytes))

    def fetch(self, offset, **fields):
        return only(self.fetching(offset, **fields).receive())

    def seek(self, time_ms=LATEST, **fields):
        return only(self.connection("list_offsets", topics=one(self.topic, self.index, time_ms=time_ms), **fields))

    def read(self, offset=0, is_committed=True):
        records, end = [], self.seek(is_committed=is_committed)
        equal(end.error, "OK")
        while offset < end.offset:
            more, after = unbatch(reply := self.fetch(offset, is_committed=is_committed), offset)
            check(after > offset, f"a consumer stalls at {offset} of {end.offset}: {reply}")
            records, offset = records + more, after
        return records

    def values(self, offset=0, is_committed=True):
        return [record.value for record in self.read(offset, is_committed)]

    def await_stable(self):
        wait_for(lambda: self.seek(is_committed=True).offset == self.seek().offset >= 0, "every marker", 60)
        return self

    def delete_before(self, offset):
        return only(self.connection("delete_records", topics=one(self.topic, self.index, offset=offset),
                                    timeout_ms=30000))


class FollowedPartition(Partition):
    """Reads from the new leader when the old one answers that it no longer leads, as Kafka's clients do."""

    def __init__(self, brokers, topic, index):
        super().__init__(brokers.leader(topic, index).port, topic, index)
        self.brokers = brokers

    def from_leader(self, request, *arguments, **fields):
        def answer():
            reply = request(*arguments, **fields)
            if reply.error != "NOT_LEADER_OR_FOLLOWER":
                return reply
            leader = self.brokers.leader(self.topic, self.index)
            self.port, self.connection = leader.port, leader.connection
            return None
        return wait_for(answer, f"the leader of {self.topic}/{self.index} to answer", 60)

    def fetch(self, offset, **fields):
        return self.from_leader(super().fetch, offset, **fields)

    def seek(self, time_ms=LATEST, **fields):
        return self.from_leader(super().seek, time_ms, **fields)


class Producer:
    """A transactional producer."""

    def __init__(self, brokers, transaction=None, timeout_ms=600000, form=batch):
        self.form = form
        self.brokers, self.name, self.sequences = brokers, transaction or name(), {}
        self.connection = brokers.coordinator(self.name, 1)
        given = settled(lambda: self.connection("init_producer_id", transaction=self.name, timeout_ms=timeout_ms))
        equal(given.error, "OK")
        self.who = {"transaction": self.name, "producer": given.producer, "epoch": given.epoch}

    def add(self, partition):
        topics = [{"name": partition.topic, "partitions": [partition.index]}]
        return settled(lambda: only(self.connection("add_partitions_to_txn", **self.who, topics=topics))).error

    def batch(self, partition, *records):
        return self.form(*records, producer=self.who["producer"], epoch=self.who["epoch"], attributes=TRANSACTIONAL,
                         sequence=self.sequences.setdefault((partition.topic, partition.index), 0))

    def produce(self, partition, *records):
        error = partition.produce(self.batch(partition, *records), transaction=self.name).error
        self.sequences[partition.topic, partition.index] += len(records) * (error == "OK")
        return error

    def write(self, partition, *records):
        equal((self.add(partition), self.produce(partition, *records)), ("OK", "OK"))

    def offsets(self, group, topic, offset):
        equal(settled(lambda: self.connection("add_offsets_to_txn", **self.who, group=group)).error, "OK")
        equal(only(self.brokers.coordinator(group)("txn_offset_commit", **self.who, group=group,
                                                   topics=one(topic, offset=offset))).error, "OK")

    def end(self, commits):
        return settled(lambda: self.connection("end_txn", **self.who, commits=commits)).error


class Brokers:
    def __init__(self, cluster, ports, gateways=()):
        self.cluster, self.ports, self.gateways = cluster, ports, gateways
        self.address = ",".join(f"127.0.0.1:{port}" for port in ports)

    def __call__(self, api, version=None, **fields):
        return Connection(self.ports[0])(api, version, **fields)

    def without(self, *gateways):
        rest = [each for each in self.gateways if each not in gateways]
        return Brokers(self.cluster, [each.port for each in rest], rest)

    def at(self, port):
        return next(gateway for gateway in self.gateways if gateway.port == port)

    def create(self, topic, partitions=1, replicas=-1, only_validates=False, **given):
        """A setting's name has underscores for its dots."""
        listed = [{"name": key.replace("_", "."), "value": str(value)} for key, value in given.items()]
        return self("create_topics", timeout_ms=60000, only_validates=only_validates, topics=[
            {"name": topic, "partitions": partitions, "replicas": replicas, "settings": listed}]).topics[0]

    def topic(self, partitions=1, **given):
        """Creates one, and returns its first partition."""
        created = self.create(name(), partitions, **given)
        check(created.error == "OK", f"{created}")
        return self.leader(created.name)

    def leader(self, topic, index=0):
        def serving():
            with contextlib.suppress(ConnectionError):
                reply = self("metadata", topics=[topic], may_create=False)
                node = {each.index: each.leader for each in reply.topics[0].partitions}.get(index)
                port = {each.node: each.port for each in reply.brokers}.get(node)
                return port in self.ports and (found := Partition(port, topic, index)).seek().error == "OK" and found
        return wait_for(serving, f"a leader of {topic}/{index}", 60, every=0.05)

    def follow(self, topic, index=0):
        return FollowedPartition(self, topic, index)

    def coordinator(self, key, kind=0):
        def serving():
            with contextlib.suppress(ConnectionError):
                port = self("find_coordinator", key=key, type=kind).port
                found = port in self.ports and Connection(port)
                return found and (kind == 1 or found("offset_fetch", group=key).error not in NOT_YET) and found
        return wait_for(serving, f"a coordinator of {key}", 60, every=0.05)

    def idempotent(self):
        return {"producer": settled(lambda: self("init_producer_id")).producer, "epoch": 0}

    def commit(self, group, topic, offset, **fields):
        return only(self.coordinator(group)("offset_commit", group=group, topics=one(topic, offset=offset),
                                            **fields)).error

    def committed(self, group, topic, **fields):
        return only(self.coordinator(group)("offset_fetch", group=group, topics=[{"name": topic, "partitions": [0]}],
                                            **fields))

    def kcat(self, *words, data=""):
        return run("kcat", "-b", self.address, *words, input=data)


def leat(cluster, *options, lease_ms=int(20000 * PATIENCE)):
    """Each gateway keeps its port when it restarts."""
    if not cluster.running():
        cluster.start()
    spawned = [Gateway(node, "kafka", "--lease-ms", str(lease_ms), *options, metrics=True).spawn()
               for node in cluster.running()]
    for gateway in spawned:
        gateway.options += ["--listen", f"127.0.0.1:{gateway.ready().port}"]
    return Brokers(cluster, [gateway.port for gateway in spawned], spawned)


def kafka(cluster, partitions=1, rebalance_delay_ms=0, listener="", more=None):
    port, controller, path = free_port(), free_port(), os.path.join(cluster.dir, name())
    given = {"process.roles": "broker,controller", "node.id": 1, "controller.listener.names": "CONTROLLER",
             "controller.quorum.voters": f"1@127.0.0.1:{controller}", "log.dirs": path + ".data",
             "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}",
             "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "num.partitions": partitions,
             "transaction.state.log.replication.factor": 1, "transaction.state.log.num.partitions": 1,
             "transaction.state.log.min.isr": 1, "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
             "group.initial.rebalance.delay.ms": rebalance_delay_ms, "group.min.session.timeout.ms": 1000,
             "log.initial.task.delay.ms": 3600000, "broker.session.timeout.ms": 60000}
    given["listeners"] += listener and "," + listener
    write_properties(path, given | (more or {}))
    run(*java(), "kafka.tools.StorageTool", "format", "--cluster-id", "A" * 10 + "leat" * 3, "--config", path)
    with open(path + ".log", "wb") as log:
        cluster.helpers.append(subprocess.Popen([*java(), "kafka.Kafka", path], stdout=log, stderr=log))

    def answers():
        with contextlib.suppress(OSError):
            return Connection(port)("metadata").brokers
    wait_for(answers, "Kafka to start", 120, every=0.2)
    return Brokers(cluster, [port])


def write_properties(path, given):
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{key}={value}\n" for key, value in given.items())
    return path


def run_cases(cases, partitions=1, rebalance_delay_ms=0, **arguments):
    """Runs them on one set of brokers, which with --kafka is a real Kafka. Other arguments select cases. Prints TAP."""
    words = [word for word in sys.argv[1:] if word != "--kafka"]
    cases = [case for case in cases if not words or any(word in case.__name__ for word in words)]
    with contextlib.closing(Cluster(**nodes() | CALM | arguments)) as cluster:
        brokers = (kafka(cluster, partitions, rebalance_delay_ms) if "--kafka" in sys.argv else
                   leat(cluster, f"--partitions={partitions}", f"--rebalance-delay-ms={rebalance_delay_ms}"))
        failed = tap.run_tests(cases, lambda: contextlib.nullcontext(brokers))
        for gateway in brokers.gateways:
            if failed:
                print(gateway.said()[-2000:], file=sys.stderr)
            gateway.stop()
        cluster.is_sound()
    return failed
