#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Every kind of client together on five encrypted nodes and a client node, under loss, faults and operator actions.

Each round runs one action under all loads, audits what they wrote, and deletes it. The first node and its programs
never restart, so their memory and descriptors must level off. So must the disk use of the cluster.
One node is always denied io_uring. In every second round, one node also has a slow or lossy port, or a small MTU.
Needs root, and Debian's Python for PyMySQL.
"""
import argparse
import collections
import contextlib
import copy
import io
import itertools
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "apps", "kafka"))
import subjects  # noqa: E402 (it sets the import path)
import actions  # noqa: E402
import lasting  # noqa: E402
import links  # noqa: E402
import test_encryption as encryption  # noqa: E402
import without_io_uring  # noqa: E402
from brokers import equal, leat  # noqa: E402
from cluster import LEDGER, PATIENCE, Failure, check, must_run, run_tests  # noqa: E402
from fake_store import FakeStore  # noqa: E402
from gateways import Gateway  # noqa: E402
from links import cut, enter_namespace, lose, mend  # noqa: E402
from load import Load as KafkaLoad  # noqa: E402
from members import MIB, address, ask, create, healthy, join, next_address, run, until  # noqa: E402
from members import Load as NativeLoad  # noqa: E402
from objects import Keeper  # noqa: E402
from rack import Rack, cluster_settings, restored_site  # noqa: E402
from tap import fresh_seed  # noqa: E402

NODES = 5
LOSS_PERCENT = 1
KAFKA_OPTIONS = "--unhealthy-ms", "2000", "--timeout-ms", "10000"
LEASE_MS = 3000
GROWTH_MAX = 1.1  # from the highest sample of the middle third to the median of the last
STEADY_RISE_MAX = 0.05  # over the last two thirds, as a share of their median
NOISE_FACTOR = 4  # a rise must also be this many times the usual change between two rounds
ROUNDS_TO_JUDGE = 60
MINUTES_TO_JUDGE = 30  # such a run goes on until it has enough rounds
SICKNESSES = {"slow port": (lambda ip: links.limit_rate(ip, 50), links.lift_rate_limit),
              "lossy port": (lambda ip: links.drop(f"ip saddr {ip} numgen random mod 100 < 10"), links.drop_nothing),
              "small MTU": (lambda ip: links.drop(f"ip daddr {ip} meta length > 1000"), links.drop_nothing)}


def listening(gateway):
    """Starts it, on a port that it keeps."""
    gateway.start().options += ["--listen", f"127.0.0.1:{gateway.port}"]
    return gateway


class MixedRack(Rack):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.subjects = [kind(self.site) for kind in (subjects.Database, subjects.Cache, lasting.Table, lasting.Archive,
                                                      lasting.Service, lasting.DirectSession, lasting.RemoteSession)]
        self.without_io_uring = cluster.nodes[1]
        self.store, self.keepers, self.servers = FakeStore(), {}, {}
        self.promises = None  # of this round's backup
        self.brokers = self.kafka = self.native = self.log = None
        self.ledgers = []  # those whose records the log may still hold, each with its end

    def start(self):
        for node in self.cluster.nodes:
            self.give_disk(node)
        self.without_io_uring.enter = [without_io_uring.__file__]
        encryption.start(self.cluster)
        run(self.home, "node", "upgrade")
        self.brokers = leat(self.cluster, *KAFKA_OPTIONS, lease_ms=LEASE_MS)
        self.keepers = {node: Keeper(node, self.store) for node in self.cluster.nodes}
        self.site.caller = self.join("add", "--client")
        self.site.gateways["sql"].start()
        self.log = create(self.home, "events")
        for subject in self.subjects:
            subject.create()
        self.servers = {node: self.serve(node) for node in (self.home, self.site.caller)}
        self.site.grpc = [listening(Gateway(node, "grpc")) for node in (self.site.caller, self.home)]
        links.send_singly()
        lose(LOSS_PERCENT)

    def serve(self, node):
        """Starts a process of each service."""
        return {each.service: each.serve(node) for each in self.subjects if isinstance(each, lasting.Service)}

    def others(self):
        return [node for node in super().others() if node is not self.site.caller]

    def join(self, *command):
        registered = ask(self.home, "node", *command, next_address(self.home))
        encryption.cert(self.cluster, "issue", registered["node"])
        node = join(self.home, registered, before_format=self.give_disk,
                    more=encryption.section(self.cluster, registered["node"]))
        self.keepers[node] = Keeper(node, self.store)
        return node

    def add_node(self, *command):
        node = self.join(*command)
        gateway = listening(Gateway(node, "kafka", "--lease-ms", str(LEASE_MS), *KAFKA_OPTIONS, metrics=True))
        self.brokers.gateways.append(gateway)
        self.brokers.ports = [*self.brokers.ports, gateway.port]
        return node

    def discard(self, node):
        gateway = self.broker_of(node)
        self.brokers.gateways.remove(gateway)
        self.brokers.ports = [port for port in self.brokers.ports if port != gateway.port]
        gateway.process.kill()
        self.keepers.pop(node).stop()
        super().discard(node)
        if node is self.without_io_uring:
            self.without_io_uring = self.cluster.nodes[-1]
            self.without_io_uring.enter = node.enter
            self.without_io_uring.restart()

    def broker_of(self, node):
        return next(gateway for gateway in self.brokers.gateways if gateway.node is node)

    def begin_load(self):
        self.kafka, self.native = KafkaLoad(self.brokers), NativeLoad([self.home], [self.log], rate=2000)
        for subject in self.subjects:
            subject.start()
        self.load_advances()

    def load_advances(self):
        self.kafka.await_turns("in this round", 3)
        self.native.advances()
        super().load_advances()

    def end_load(self):
        for node in self.cluster.nodes:
            healthy(node)
        until(lambda: all(each.metric("brokers") == NODES for each in self.brokers.gateways), "the gateways' leases")
        self.load_advances()
        self.kafka.stop()
        self.native.stop()
        self.stop_load()

    def audit_native(self):
        """Through every node, so also through those without a replica. Only audited records are trimmed."""
        end = ask(self.home, "tail-position", self.log)["position"]
        self.ledgers += [(ledger.path, end) for ledger in self.native.ledgers]
        for node in self.cluster.nodes:
            run(node, "tail-position", self.log)
            must_run(LEDGER, "audit", "--socket", node.socket, "--log", str(self.log), "--trimmed-allowed",
                     *(path for path, _ in self.ledgers), timeout=120 * PATIENCE)
        base = end // MIB * MIB
        if base > subjects.base_of(self.home, "events"):
            run(self.home, "log", "trim", "events", "--position", base)
            until(lambda: all(subjects.base_of(node, "events") == base for node in self.cluster.nodes), "the trim")
        self.ledgers = [(path, position) for path, position in self.ledgers if position > base]

    def resume(self):
        """A new cluster holds what the backup promised, and every load but the native one goes on there."""
        with restored_site(self.backup) as site:
            keeper, servers = Keeper(site.node, FakeStore()), self.serve(site.node)
            site.grpc = [Gateway(site.node, "grpc").start()]
            for subject, promise in zip(map(copy.copy, self.subjects), self.promises):
                subject.site, subject.acknowledged = site, promise.numbers
                subject.start()
                subject.advances()
                subject.stop()
                subject.verify(site, subject.promise())
            brokers = leat(site.node.cluster)
            stored, partition = self.kafka.audit(brokers), brokers.leader(self.kafka.topic)
            check(partition.append(b"resumed") > stored[0][-1][0], "an offset is used again")
            for server in servers.values():
                server.kill()
            for process in keeper, *brokers.gateways, *site.grpc:
                process.stop()
        self.promises = None
        shutil.rmtree(self.backup)

    def audit(self):
        for node, servers in self.servers.items():
            check(all(server.poll() is None for server in servers.values()), f"a service has ended at node {node.id}")
        equal([node.id for node in self.cluster.nodes if node.answer()["storage_io"] == "threads"],
              [self.without_io_uring.id])
        if self.promises:
            self.resume()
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
        super().close()


def fault(victim_of, begin, end):
    def action(rack, rng):
        node = rng.choice(rack.others())
        getattr(victim_of(rack, node), begin)()
        rack.load_advances()
        getattr(victim_of(rack, node), end)()
        return f"at node {node.id}"
    return action


def remote_fault(begin, end):
    """One of the two gateways of the remote session."""
    def action(rack, _rng):
        getattr(rack.site.grpc[0], begin)()
        rack.load_advances()
        getattr(rack.site.grpc[0], end)()
        rack.site.grpc[1].pause()  # the session returns to the first
        rack.load_advances()
        rack.site.grpc[1].go_on()
        return "and a pause of the other"
    return action


@contextlib.contextmanager
def sick_node(rack, rng):
    node, name = rng.choice(rack.others()), rng.choice(list(SICKNESSES))
    begin, end = SICKNESSES[name]
    print(f" [{name} at node {node.id}]", end="", flush=True)
    begin(address(rack.cluster, node.id))
    yield
    end()


def isolate(rack, rng):
    node = rng.choice(rack.others())
    cut(rack.cluster, *((node.id, other.id) for other in rack.cluster.nodes if other is not node))
    rack.load_advances()
    mend()
    return f"node {node.id}"


def pause_home(rack, _rng):
    """Until the others have new leaders, and its Kafka gateway has lost its lease."""
    rack.home.pause()
    rack.kafka.await_turns("without the first node", 3)
    until(lambda: rack.broker_of(rack.others()[0]).metric("brokers") < NODES, "the end of a lease")
    rack.home.go_on()
    return f"node {rack.home.id}"


def move(rack, rng):
    log = rng.choice(["events", "sql.db", "kv", "kafka-state", f"{rack.kafka.topic}.0", "table.0", "archive.0",
                      "tally.in.0", "tally.out.0", "direct.in.0", "direct.out.0", "remote.in.0", "remote.out.0"])
    to = ",".join(str(node.id) for node in rng.sample([rack.home, *rack.others()], 3))
    run(rack.home, "log", "move", log, "--to", to)
    return f"{log} to {to}"


def backup(rack, _rng):
    rack.promises = [subject.promise() for subject in rack.subjects]
    actions.take_backup(rack)
    return "into a new cluster"


def crash_client(rack, _rng):
    node = rack.site.caller
    for process in *rack.servers[node].values(), rack.site.grpc[0]:
        process.kill()
    node.power_cut()
    rack.kafka.await_turns("without the client node", 3)
    node.start()
    rack.load_advances()
    rack.servers[node] = rack.serve(node)
    rack.site.grpc[0].start()
    return f"{node.id}"


ACTIONS = {
    **{f"{name} of a {kind}": fault(victim_of, begin, end)
       for kind, victim_of in (("node", lambda rack, node: node), ("gateway", MixedRack.broker_of))
       for name, begin, end in (("kill", "kill", "start"), ("stop", "stop", "start"), ("pause", "pause", "go_on"))},
    "power cut": fault(lambda rack, node: node, "power_cut", "start"), "isolate": isolate, "pause": pause_home,
    "cut": actions.cut, "fill": actions.fill, "move": move, "replace": actions.replace, "backup": backup,
    "crash of the client node": crash_client, "kill of leat-grpc": remote_fault("kill", "start")}


def descriptor_kinds(process):
    for link in Path(f"/proc/{process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # it was closed meanwhile
            target = os.readlink(link)
            yield ("sockets" if target.startswith("socket:") else
                   "memory and events" if target.startswith(("anon_inode:", "/memfd:", "/dev/shm/")) else "files")


def usage(rack):
    processes = {"leatd": rack.home.process, "leat-kafka": rack.broker_of(rack.home).process,
                 "leat-keeper": rack.keepers[rack.home].process, "leat-grpc": rack.site.grpc[1].process,
                 **{f"the service {name}": server for name, server in rack.servers[rack.home].items()},
                 **{f"the {each.name}": each.caller.process for each in rack.subjects
                    if isinstance(each, lasting.Session)},
                 **{f"leat-{kind}": gateway.process for kind, gateway in rack.site.gateways.items()}}
    sample = {}
    for name, process in processes.items():
        status = Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
        sample[f"{name}, private KiB"] = int(status.split("RssAnon:")[1].split()[0])
        sample[f"{name}, mappings"] = Path(f"/proc/{process.pid}/maps").read_text(encoding="ascii").count("\n")
        sample[f"{name}, descriptors"] = len(os.listdir(f"/proc/{process.pid}/fd"))
    kinds = collections.Counter(descriptor_kinds(rack.home.process))
    sample |= {f"leatd, descriptors of {kind}": kinds[kind] for kind in ("files", "sockets", "memory and events")}
    for name, paths in (("arenas, KiB", [node.arena for node in rack.cluster.nodes]),
                        ("disks, KiB", [node.data for node in rack.cluster.nodes])):
        said = subprocess.run(["du", "-skc", *paths], capture_output=True, text=True, check=False).stdout
        sample[name] = int(said.splitlines()[-1].split()[0])  # a file may go while du runs
    return sample


def slope(values):
    """Per round. It is the median over all pairs, so a few spikes do not move it."""
    return statistics.median((b - a) / (j - i) for (i, a), (j, b) in itertools.combinations(enumerate(values), 2))


def rises_steadily(middle, last):
    """It rises within both thirds and between them. A step does only one or two of these."""
    both = middle + last
    least = min(slope(middle), slope(last), 2 * (statistics.median(last) - statistics.median(middle)) / len(both))
    noise = statistics.median(abs(b - a - least) for a, b in zip(both, both[1:]))
    return least * len(both) > max(STEADY_RISE_MAX * statistics.median(both), NOISE_FACTOR * noise)


def judge(samples):
    third, growing = len(samples) // 3, []
    for name in samples[0]:
        first, middle, last = ([each[name] for each in part]
                               for part in (samples[:third], samples[third:-third], samples[-third:]))
        print(f"# {name}, the median of each third:", *(statistics.median_low(part) for part in (first, middle, last)))
        if statistics.median(last) > GROWTH_MAX * max(middle) or (third > 1 and rises_steadily(middle, last)):
            growing.append(name)
    if len(samples) < ROUNDS_TO_JUDGE:
        print(f"# growth is judged only from {ROUNDS_TO_JUDGE} rounds on")
    check(len(samples) < ROUNDS_TO_JUDGE or not growing, f"these still grow: {growing}")


def check_judge():
    """Made-up samples, which `judge` must tell apart."""
    def passes(value_in):
        with contextlib.suppress(Failure), contextlib.redirect_stdout(io.StringIO()):
            judge([{"made up": value_in(at)} for at in range(ROUNDS_TO_JUDGE)])
            return True
        return False

    rng = random.Random(1)
    leaks = {"a steady leak": lambda at: 1000 + 3 * at,
             "a leak under noise": lambda at: 1000 + 10 * at + rng.randint(-30, 30),
             "a leak with one spike": lambda at: 5000 if at == 30 else 1000 + 10 * at,
             "a descriptor in every fourth round": lambda at: 40 + at // 4}
    bounded = {"noise": lambda at: 1000 + rng.randint(-100, 100),
               "a bounded cache": lambda at: rng.randint(23, 48),
               "a cache that fills and is emptied": lambda at: 23 + at % 26,
               "a slope that levels off": lambda at: 100 + 5 * min(at, 35),
               "a step that levels off": lambda at: (1000 if at < 35 else 1500) + rng.randint(-5, 5)}
    for _ in range(20):
        equal([name for name, value_in in (leaks | bounded).items() if passes(value_in)], list(bounded))


def endure(cluster, seed, minutes):
    rng, rack, samples = random.Random(seed), MixedRack(cluster), []
    try:
        rack.start()
        end = time.monotonic() + 60 * minutes
        least = ROUNDS_TO_JUDGE if minutes >= MINUTES_TO_JUDGE else 1
        while len(samples) < least or time.monotonic() < end:
            for name in rng.sample(list(ACTIONS), len(ACTIONS)):
                began = time.monotonic()
                print(f"# round {len(samples) + 1}: {name}", end="", flush=True)
                try:
                    with sick_node(rack, rng) if len(samples) % 2 else contextlib.nullcontext():
                        rack.begin_load()
                        print(f" {ACTIONS[name](rack, rng)}", end="", flush=True)
                    rack.end_load()
                    rack.audit()
                finally:
                    print(f" ({time.monotonic() - began:.1f} s)", flush=True)
                samples.append(usage(rack))
        check(subjects.base_of(rack.home, "table.0") > 0 and rack.store.objects, "nothing was compacted, or tiered")
        judge(samples)
        rack.site.stop_gateways()
    except Exception:
        for gateway in cluster.gateways:
            if gateway.process:
                print(f"# leat-{gateway.kind} {gateway.node.id}: {gateway.said()[-1500:]}", file=sys.stderr)
        raise
    finally:
        rack.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=fresh_seed(), help="fixes the order of the actions")
    parser.add_argument("--minutes", type=float, default=0, help="repeat the actions for so long")
    given = parser.parse_args()
    check_judge()
    enter_namespace()
    del sys.argv[1:]  # run_tests would choose tests by these words
    return run_tests([(f"mixed load of seed {given.seed}", lambda cluster: endure(cluster, given.seed, given.minutes),
                       cluster_settings(NODES, balance_after="10s"))])


sys.exit(main())
