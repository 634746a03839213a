#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Programs find one consistent state after a standby's promotion (docs/internals/promotion.md)."""
import collections
import contextlib
import copy
import itertools
import os
import random
import sys
import threading
import time
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path += [str(Path(__file__).with_name(name)) for name in ("kafka", "service")]
from brokers import Brokers, Producer, equal, nodes  # noqa: E402
from cluster import PATIENCE, Cluster, Node, check, run_tests  # noqa: E402
from fake_store import FakeStore  # noqa: E402
from followers import Follower  # noqa: E402
from gateways import Gateway  # noqa: E402
from members import healthy, run, until  # noqa: E402
from objects import Keeper  # noqa: E402
from promotions import SMALL, Main, Standby, end, following, found  # noqa: E402
from rig import Service, Tally, python_binding  # noqa: E402
from tap import fresh_seed  # noqa: E402

KEYS = 20
NUMBERS = itertools.count()


def kafka(node: Node) -> Brokers:
    gateway = Gateway(node, "kafka", "--lease-ms", str(int(1000 * PATIENCE))).start()
    return Brokers(node.cluster, [gateway.port], [gateway])


def write(node: Node, topic: str, count: int) -> list[bytes]:
    values = [b"v%d\n" % number for number in itertools.islice(NUMBERS, count)]
    run(node, "append", "--topic", topic, data=b"".join(values))
    return values


def a_disaster_with_a_service_and_a_kafka_group(cluster: Cluster) -> None:
    main, old = found(cluster), cluster.nodes[0]
    service, brokers, early, late = Service(cluster), kafka(old), Follower("t"), Follower("t")
    run(old, "topic", "create", "t", "--partitions", 1, *SMALL)
    process = service.serve()
    service.call("add 5")
    service.snapshot()
    equal(service.call("add 2"), "7")
    kept = write(old, "t", 28)
    early.run(old, 20)
    equal(brokers.commit("group", "t", 20), "OK")
    with following(main, *range(11, 11 + len(cluster.nodes))) as site:
        site.await_cut(time.time_ns())
        end(*site.followers.values())
        write(old, "t", 52)
        late.run(old)
        equal((service.call("add 100"), brokers.commit("group", "t", 80)), ("107", "OK"))
        end(process.process, brokers.gateways[0].process)
        main.lose()

        equal(site.promote()["t.0"]["next_offset"], 28)
        kept += write(site.node, "t", 72)
        equal((early.audit(site.node), late.audit(site.node)), ([], [(0, 28)]))
        service, brokers = Service(site.cluster, name=service.name), kafka(site.node)
        service.serve()
        equal(service.call("add 1"), "8")
        equal(brokers.committed("group", "t").offset, 20)
        equal(brokers.leader("t").values(), kept)
        healthy(site.node)


Step = Callable[[Any, int, dict[str, Any]], object]


def opened(kept: dict[str, Any], name: str, how: Callable[[str], Any]) -> Any:
    if name not in kept:
        kept[name] = how(name)
    return kept[name]


def transfer(client: Any, number: int, kept: dict[str, Any]) -> None:
    with client.transaction() as transaction:
        for name in "debit", "credit":
            transaction.append(opened(kept, name, client.log), b"%d" % number)


def chain(client: Any, number: int, kept: dict[str, Any]) -> None:
    for name in "cause", "effect":
        opened(kept, name, client.log).append(b"%d" % number)


def copy_input(client: Any, _: int, kept: dict[str, Any]) -> None:
    leat = python_binding()
    member = opened(kept, "member", lambda _: client.topic("input").join("copiers", lease=1))
    with contextlib.suppress(leat.Revoked, leat.Conflict, leat.Timeout), client.transaction(member) as transaction:
        for record in member.batch(1000, timeout=0.2):
            transaction.append(opened(kept, "output", client.log), record.value)


def churn(client: Any, number: int, _: dict[str, Any]) -> None:
    client.create_log(f"brief{number}", python_binding().Settings(segment_bytes=1 << 20, arena_bytes=2 << 20,
                                                                  entry_bytes_max=4096))
    client.log(f"brief{number}").append(b"x")
    if number:
        client.delete_log(f"brief{number - 1}")


def padded(name: str, kind: str, size: int, is_keyed: bool = False) -> Step:
    return lambda client, number, kept: opened(kept, name, getattr(client, kind)).append(
        b"%-*d" % (size, number), **({"key": b"%d" % (number % KEYS)} if is_keyed else {}))


def kafka_pair(brokers: Brokers, number: int, kept: dict[str, Any]) -> None:
    """A new producer aborts what the last one has left open."""
    producer = opened(kept, "producer", lambda _: Producer(brokers, "pairs"))
    for index in 0, 1:
        producer.write(opened(kept, f"partition{index}", lambda _: brokers.leader("pairs", index)), b"%d" % number)
    equal(producer.end(True), "OK")


@contextlib.contextmanager
def programs(node: Node, store: FakeStore) -> Iterator[Brokers]:
    keeper, brokers, process = Keeper(node, store), kafka(node), Tally(node.cluster, "c", node)
    process("serve", node.socket, "sum", 1)
    process.becomes("standby", "publisher")
    yield brokers
    end(keeper.process, process.process, brokers.gateways[0].process)


class Work:
    """Threads that write through one node, and the times at which their steps were acknowledged."""

    def __init__(self, node: Node, brokers: Brokers) -> None:
        self.node, self.is_over = node, threading.Event()
        self.times: dict[str, list[int]] = collections.defaultdict(list)
        self.errors: list[str] = []
        steps: dict[str, tuple[Step, float]] = {
            "transfer": (transfer, 0.02), "chain": (chain, 0.02), "input": (padded("input", "topic", 1), 0.1),
            "copy": (copy_input, 0.1), "churn": (churn, 3), "table": (padded("table", "topic", 30000, True), 0.1),
            "window": (padded("window", "log", 30000), 0.1), "tiered": (padded("tiered", "log", 15000), 0.2),
            "kafka": (lambda _, number, kept: kafka_pair(brokers, number, kept), 0.2),
            "sum": (lambda client, _, kept: opened(kept, "sum", client.service).call(b"add 1"), 0.05)}
        self.threads = [threading.Thread(target=self.repeat, args=(name, *step), daemon=True)
                        for name, step in steps.items()]
        for thread in self.threads:
            thread.start()
        until(lambda: self.errors or all(len(self.times[name]) > 0 for name in steps), "every program")

    def repeat(self, name: str, step: Step, rest: float) -> None:
        leat, kept = python_binding(), dict[str, Any]()
        try:
            client = leat.attach(self.node.socket, timeout=30 * PATIENCE)
            while not self.is_over.wait(rest if self.times[name] else 0):
                with contextlib.suppress(leat.Conflict):
                    step(client, len(self.times[name]), kept)
                    self.times[name].append(time.time_ns())
        except Exception as error:
            self.errors += [] if self.is_over.is_set() else [f"{name}: {error!r}"]

    def covers(self, name: str, count: int, cut_time_ns: int) -> None:
        """The cut has every step that had ended before it, and none that has not begun."""
        least, most = sum(each < cut_time_ns for each in self.times[name]), len(self.times[name]) + 1
        check(least <= count <= most, f"{name}: {count} steps, expected {least} to {most}")


def audit_logs(client: Any, covers: Callable[[str, int], None]) -> None:
    def numbers(source: Any) -> list[int]:
        return [int(record.value) for record in source.read()]
    debit, cause, effect = (numbers(client.log(name)) for name in ("debit", "cause", "effect"))
    equal((debit, numbers(client.log("credit"))), (list(range(len(debit))),) * 2)
    check(cause[:len(effect)] == effect and len(cause) <= len(effect) + 1, f"{cause[-3:]} and {effect[-3:]}")
    table = sorted({record.key: int(record.value) for record in client.topic("table").read()}.values())
    equal(table, list(range(max(table[-1] + 1 - KEYS, 0), table[-1] + 1)))
    window, tiered, given = numbers(client.log("window")), numbers(client.log("tiered")), numbers(client.topic("input"))
    equal((window, tiered, given), (list(range(window[0], window[-1] + 1)), list(range(len(tiered))),
                                    list(range(len(given)))))
    kept: dict[str, Any] = {}
    until(lambda: copy_input(client, 0, kept) or client.log("output").end() >= len(given), "the group's output")
    equal(numbers(client.log("output")), given)
    check(1 <= sum(name.startswith("brief") for name in client.logs()) <= 2, f"logs: {client.logs()}")
    with client.service("sum", timeout=30 * PATIENCE) as caller:
        total = int(caller.call(b"add 0"))
    for name, count in {"transfer": len(debit), "chain": len(effect), "table": table[-1] + 1, "input": len(given),
                        "window": window[-1] + 1, "tiered": len(tiered), "sum": total}.items():
        covers(name, count)


def audit(node: Node, store: FakeStore, work: Work, cut_time_ns: int, reader: Follower) -> int:
    """`reader` has read the main site beyond the cut. Returns how often it was taken back."""
    with programs(node, store) as brokers, python_binding().attach(node.socket, timeout=30 * PATIENCE) as client:
        audit_logs(client, lambda name, count: work.covers(name, count, cut_time_ns))
        run(node, "verify", "--transactions")
        kafka_pair(brokers, -1, {})
        pairs = [list(map(int, brokers.leader("pairs", index).await_stable().values())) for index in (0, 1)]
        equal(pairs, [[*range(len(pairs[0]) - 1), -1]] * 2)
        work.covers("kafka", len(pairs[0]) - 1, cut_time_ns)
    write(node, "input", len(reader.kept))
    return len(reader.audit(node))


def disturb(main: Main, site: Standby, rng: random.Random) -> None:
    """Node 1 stays, because the programs use it."""
    node, fault = rng.choice(main.cluster.nodes[1:]), rng.randrange(4)
    if fault == 0:
        end(site.followers[site.node])
        site.follow(site.node)
    elif fault == 1:
        (server := rng.choice(main.servers)).kill()
        server.spawn(*server.process.args[:-2])  # without --metrics
        server.await_port(server.port)
    elif fault == 2:
        node.restart(clean=False)
        node.answer()
    else:
        run(node, "transfer", rng.choice(["debit", "cause", "window"]), "--to", node.id, code=None)


def promotions_at_random_moments(cluster: Cluster) -> None:
    """Drills beside the load, and at last a disaster. LEAT_PROMOTIONS says how many."""
    seed, count = int(os.environ.get("LEAT_TEST_SEED", fresh_seed())), int(os.environ.get("LEAT_PROMOTIONS", 12))
    print(f"# seed {seed}")
    main, old, store, rng = found(cluster), cluster.nodes[0], FakeStore(), random.Random(seed)
    for words in [*(f"log create {name}" for name in ("debit", "credit", "cause", "effect", "output")),
                  "log create window --retention-bytes 2MiB", "log create tiered --local-bytes 2MiB",
                  "topic create input --partitions 1", "topic create pairs --partitions 2",
                  "topic create table --partitions 1 --compact --compact-lag 1s"]:
        run(old, *words.split(), *SMALL)
    run(old, "service", "create", "sum", "--segment", "4MiB")
    for node in cluster.nodes[1:]:
        Keeper(node, store)
    with programs(old, store) as brokers, following(main, 11) as site:
        work, reader, rollbacks, cuts = Work(old, brokers), Follower("input"), 0, set()
        site.await_cut(time.time_ns())
        for _ in range(count - 1):
            disturb(main, site, rng)
            time.sleep(rng.random())
            with site.drill() as node:
                reader.run(old)
                rollbacks += audit(node, store, work, node.cut_time_ns, copy.deepcopy(reader))
                cuts.add(node.cut_time_ns)
        reader.run(old)
        equal(work.errors, [])
        work.is_over.set()
        warnings.simplefilter("ignore", RuntimeWarning)  # of the callers whose node is lost
        main.lose()
        end(*cluster.helpers)
        site.promote()
        rollbacks += audit(site.node, store, work, site.cut_time_ns, reader)
    print(f"# {len(cuts) + 1} different cuts, {rollbacks} rollbacks, {len(store.objects)} objects")
    check(rollbacks > 0 and 2 * len(cuts) >= count - 1, "the cuts are too few, or no reader was ahead of one")


TESTS = [
    ("a disaster with a service and a Kafka group", a_disaster_with_a_service_and_a_kafka_group, nodes(1)),
    ("a disaster with three nodes on each site", a_disaster_with_a_service_and_a_kafka_group, nodes(3)),
    ("promotions at random moments", promotions_at_random_moments, nodes(3)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
