# SPDX-License-Identifier: Apache-2.0
"""Five encrypted nodes, a client node and a standby, with every kind of load and its audit."""
import contextlib
import copy
import json
import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "apps", "kafka"))
import subjects  # noqa: E402 (it sets the import path)
import lasting  # noqa: E402
import links  # noqa: E402
import test_encryption as encryption  # noqa: E402
import without_io_uring  # noqa: E402
from bookmark_readers import Readers, ends_at  # noqa: E402
from brokers import Brokers, equal, leat  # noqa: E402
from cluster import LEDGER, PATIENCE, check, must_run  # noqa: E402
from fake_store import FakeStore  # noqa: E402
from gateways import Gateway  # noqa: E402
from load import Load as KafkaLoad  # noqa: E402
from members import MIB, ask, create, join, next_address, run, until  # noqa: E402
from members import Load as NativeLoad  # noqa: E402
from objects import Keeper  # noqa: E402
from promotions import end  # noqa: E402
from rack import Rack  # noqa: E402
from standby_site import Servers, StandbySite  # noqa: E402

NODES = 5
LOSS_PERCENT = 1
KAFKA_OPTIONS = "--unhealthy-ms", "2000", "--timeout-ms", "10000", "--snapshot-bytes", "1MiB"
KEEPER_OPTIONS = "--uploads", 1, "--downloads", 1  # each takes three descriptors at its first transfer
LEASE_MS = 3000


def listening(gateway):
    """Starts it, on a port that it keeps."""
    gateway.start().options += ["--listen", f"127.0.0.1:{gateway.port}"]
    return gateway


def is_only_slow(node):
    """The test's own loss and load make links limited or late, and commits slow. Health lists those in "warnings"."""
    report = json.loads(run(node, "health", "--json", code=None).stdout or "{}")
    return "healthy" in report and {name for name, rows in report.items() if rows} <= {"healthy", "warnings"}


class MixedRack(Rack):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.subjects = [kind(self.site) for kind in (
            subjects.Database, subjects.Cache, lasting.Table, lasting.Archive, lasting.Service, lasting.DirectSession,
            lasting.RemoteSession, lasting.Crowd)]
        self.services = [each for each in self.subjects if isinstance(each, lasting.Service)]
        self.readers = Readers()
        self.without_io_uring = cluster.nodes[1]
        self.store, self.keepers, self.servers = FakeStore(), {}, {}
        self.after_load = []  # functions that audit this round's backup or drill
        self.cleanup = contextlib.ExitStack()
        self.brokers = self.kafka = self.native = self.log = self.standby = None
        self.ledgers = []  # those whose records the log may still hold, each with its end

    def start(self):
        for node in self.cluster.nodes:
            self.give_disk(node)
        self.without_io_uring.enter = [without_io_uring.__file__]
        encryption.start(self.cluster)
        self.brokers = leat(self.cluster, *KAFKA_OPTIONS, lease_ms=LEASE_MS)
        self.keepers = {node: Keeper(node, self.store, *KEEPER_OPTIONS) for node in self.cluster.nodes}
        self.standby = StandbySite(Servers(self.cluster))
        self.cleanup.callback(self.standby.cluster.close)
        self.site.caller = self.join("add", "--client")
        self.site.gateways["sql"].start()
        self.log = create(self.home, "events")
        for subject in self.subjects:
            subject.create()
        self.servers = {node: self.serve(node) for node in (self.home, self.site.caller)}
        self.site.grpc = [listening(Gateway(node, "grpc")) for node in (self.site.caller, self.home)]
        links.send_singly()
        links.lose(LOSS_PERCENT)

    def serve(self, node):
        """Starts a process of each service."""
        return {each.service: each.serve(node) for each in self.services}

    def gateways(self):
        return *self.brokers.gateways, *self.site.gateways.values(), *self.site.grpc

    def stop_programs(self):
        """All but the nodes and the standby's."""
        for service in self.services:
            service.hang_up()
        for servers in self.servers.values():
            end(*servers.values())
        for program in *self.gateways(), *self.keepers.values():
            program.stop()

    def start_programs(self):
        self.keepers |= {node: Keeper(node, self.store, *KEEPER_OPTIONS) for node in self.cluster.nodes}
        self.servers = {node: self.serve(node) for node in self.servers}
        for gateway in [each.spawn() for each in self.gateways() if each.node in self.cluster.nodes]:
            gateway.ready()

    def others(self):
        return [node for node in super().others() if node is not self.site.caller]

    def join(self, *command):
        registered = ask(self.home, "node", *command, next_address(self.home))
        encryption.cert(self.cluster, "issue", registered["node"])
        node = join(self.home, registered, before_format=self.give_disk,
                    more=encryption.section(self.cluster, registered["node"]))
        self.keepers[node] = Keeper(node, self.store, *KEEPER_OPTIONS)
        return node

    def add_node(self, *command):
        node = self.join(*command)
        gateway = listening(Gateway(node, "kafka", "--lease-ms", str(LEASE_MS), *KAFKA_OPTIONS, metrics=True))
        self.brokers.gateways.append(gateway)
        self.brokers.ports = [*self.brokers.ports, gateway.port]
        return node

    def discard(self, node):
        """The newest node takes its roles."""
        gateway, heir = self.broker_of(node), self.cluster.nodes[-1]
        self.brokers.gateways.remove(gateway)
        self.brokers.ports = [port for port in self.brokers.ports if port != gateway.port]
        if gateway.process:  # a forced recovery has stopped it
            gateway.process.kill()
        self.keepers.pop(node).stop()
        self.standby.main.replace(node, heir)
        super().discard(node)
        if node is self.without_io_uring:
            self.without_io_uring, heir.enter = heir, node.enter
            heir.restart()

    def broker_of(self, node):
        return next(gateway for gateway in self.brokers.gateways if gateway.node is node)

    def begin_load(self):
        self.kafka, self.native = KafkaLoad(self.brokers), NativeLoad([self.home], [self.log], rate=2000)
        for subject in self.subjects:
            subject.start()
        self.load_advances()
        self.standby.advances()
        self.readers.read_some(self.site.caller)

    def load_advances(self):
        marks = [(subject, subject.next) for subject in self.subjects]  # so that the waits overlap
        self.kafka.await_turns("in this round", 3)
        self.native.advances()
        for subject, begun in marks:
            subject.advances(begun)

    def await_health(self):
        for node in self.cluster.nodes:
            node.answer()
            until(lambda: is_only_slow(node), f"node {node.id} to find no problem but slowness")
        until(lambda: all(each.metric("brokers") == NODES for each in self.brokers.gateways), "the gateways' leases")

    def end_load(self):
        self.await_health()
        self.load_advances()
        self.standby.advances()
        self.kafka.stop()
        self.native.stop()
        self.stop_load()

    def audit_native(self):
        """Through every node, so also through those without a replica. Only audited records are trimmed."""
        tail = ask(self.home, "tail-position", self.log)["position"]
        self.ledgers += [(ledger.path, tail) for ledger in self.native.ledgers]
        for node in self.cluster.nodes:
            run(node, "tail-position", self.log)
            must_run(LEDGER, "audit", "--socket", node.socket, "--log", str(self.log), "--trimmed-allowed",
                     *(path for path, _ in self.ledgers), timeout=120 * PATIENCE)
        base = tail // MIB * MIB
        if base > subjects.base_of(self.home, "events"):
            run(self.home, "log", "trim", "events", "--position", base)
            until(lambda: all(subjects.base_of(node, "events") == base for node in self.cluster.nodes), "the trim")
        self.ledgers = [(path, position) for path, position in self.ledgers if position > base]

    def promises(self):
        return [subject.promise() for subject in self.subjects]

    def resume(self, site, promises, store):
        """A restored cluster or a drill holds what was promised, and every load but the native one goes on there."""
        node = site.node
        keeper, servers = Keeper(node, store), self.serve(node)
        site.grpc, broker = [Gateway(node, "grpc").start()], Gateway(node, "kafka", *KAFKA_OPTIONS).start()
        self.readers.audit_copy(node, ends_at(node))
        for subject, promise in zip(map(copy.copy, self.subjects), promises):
            subject.site, subject.acknowledged = site, promise.numbers
            subject.start()
            subject.advances()
            subject.stop()
            subject.verify(site, subject.promise())
            if isinstance(subject, lasting.Service):
                subject.hang_up()
        brokers = Brokers(node.cluster, [broker.port], [broker])
        stored, partition = self.kafka.audit(brokers), brokers.leader(self.kafka.topic)
        check(partition.append(b"resumed") > stored[0][-1][0], "an offset is used again")
        end(*servers.values())
        for process in keeper, broker, *site.grpc:
            process.stop()

    def audit(self):
        for node, servers in self.servers.items():
            check(all(server.poll() is None for server in servers.values()), f"a service has ended at node {node.id}")
        equal([node.id for node in self.cluster.nodes if node.answer()["storage_io"] == "threads"],
              [self.without_io_uring.id])
        self.standby.audit()
        self.readers.audit(self.home)
        while self.after_load:
            self.after_load.pop()()
        self.audit_native()
        for i, stored in enumerate(self.kafka.audit(self.brokers)):
            equal(stored, sorted(self.kafka.due[i].items()))
            equal(self.kafka.seen[i], stored[:len(self.kafka.seen[i])])
        equal(self.brokers("delete_topics", topics=[self.kafka.topic], timeout_ms=60000).topics[0].error, "OK")
        for subject in self.subjects:
            subject.verify(self.site, subject.promise())
            subject.clear()
        self.cluster.is_sound()

    def close(self):
        if self.kafka:
            self.kafka.is_abandoned = True
        with self.cleanup:
            super().close()
