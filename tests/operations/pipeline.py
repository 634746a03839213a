# SPDX-License-Identifier: Apache-2.0
"""A pipeline on one cluster, and its audit.

    Kafka transactions -> "input" -> a native group (stage.c) -> "table" (compacted) and "archive" (tiered)

An input is "TRANSACTION.INDEX". Each transaction writes to every partition, and some are aborted.
"""
import collections
import contextlib
import itertools
import os
import subprocess
import sys
import threading
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor

from subjects import records

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "apps", "kafka"))
from brokers import Brokers, Partition, Producer, only  # noqa: E402
from cluster import BUILD, Failure, Node, check  # noqa: E402
from fake_store import FakeStore  # noqa: E402
from gateways import Gateway  # noqa: E402
from members import run, until, view  # noqa: E402
from objects import Keeper  # noqa: E402
from wire import batch, gzipped  # noqa: E402

STAGE = os.path.join(BUILD, "tests", "operations", "stage")
TOPICS = {"input": (), "table": ("--compact", "--compact-lag", 0), "archive": ("--local-bytes", "2MiB")}
INPUTS = 6  # of a transaction, and the most partitions of a topic
PRODUCERS = {"first": gzipped, "second": batch}
NUMBERS = itertools.count(1)  # of transactions, on all clusters

Input = tuple[int, int, str]  # partition, offset, value


def expect_none(items: Collection[object], what: str) -> None:
    check(not items, f"{what}: {sorted(items)[:12]} ({len(items)} in all)")


def transaction_of(item: Input) -> int:
    return int(item[2].split(".")[0])


class MovingBrokers(Brokers):
    """NOT_COORDINATOR is an error here. A Producer would ask the same gateway again."""

    def coordinator(self, key: str, kind: int = 0) -> Callable[..., object]:
        connection = super().coordinator(key, kind)

        def request(api: str, **fields: object) -> object:
            reply = connection(api, **fields)
            error = (only(reply) if api == "add_partitions_to_txn" else reply).error
            check(error != "NOT_COORDINATOR", error)
            return reply
        return request


class Source:
    """A transactional producer. After an error it starts again, as an application would."""

    def __init__(self, pipeline: "Pipeline", name: str) -> None:
        self.pipeline, self.name = pipeline, name
        self.producer: Producer | None = None
        self.leaders: list[Partition] = []

    def transact(self) -> int | None:
        """Returns the transaction's number if its commit was acknowledged."""
        pipeline, number = self.pipeline, next(NUMBERS)
        commits, count = number % 5 != 4, pipeline.partitions["input"]
        try:
            self.producer = self.producer or Producer(pipeline.brokers, self.name, form=PRODUCERS[self.name])
            self.leaders += [pipeline.brokers.leader("input", index) for index in range(len(self.leaders), count)]
            for first, leader in enumerate(self.leaders):
                self.producer.write(leader, *(f"{number}.{index}".encode() for index in range(first, INPUTS, count)))
            if commits:
                pipeline.possible.add(number)
            check((error := self.producer.end(commits)) == "OK", error)
        except (OSError, Failure) as failure:
            self.producer, self.leaders, pipeline.last_error = None, [], repr(failure)
            return None
        if commits:
            pipeline.committed.add(number)
        return number if commits else None


class Pipeline:
    def __init__(self, nodes: list[Node]) -> None:
        """Each of the nodes gets a gateway and a member."""
        self.nodes, self.home, self.store = nodes, nodes[0], FakeStore()
        self.committed: set[int] = set()  # the transactions that the input must hold
        self.possible: set[int] = set()  # those that it may hold
        self.keepers: dict[Node, Keeper] = {}
        self.members: dict[Node, subprocess.Popen[str]] = {}
        self.partitions: dict[str, int] = {}
        self.sources, self.last_error = [Source(self, name) for name in PRODUCERS], ""
        self.gateways = [Gateway(node, "kafka", "--lease-ms", "1500", "--unhealthy-ms", "1500") for node in nodes]

    def create(self) -> None:
        for topic, options in TOPICS.items():
            run(self.home, "topic", "create", topic, "--partitions", 1 + (topic == "input"), "--replicas", 3,
                "--segment", "1MiB", "--arena", "4MiB", *options)

    def start(self) -> None:
        names = [row["name"] for row in view(self.home)["logs"]]
        self.partitions = {topic: sum(f"{topic}.{index}" in names for index in range(INPUTS)) for topic in TOPICS}
        for gateway in [gateway.spawn() for gateway in self.gateways]:
            gateway.options += ["--listen", f"127.0.0.1:{gateway.ready().port}"]
        self.brokers = MovingBrokers(self.home.cluster, [gateway.port for gateway in self.gateways], self.gateways)
        for node in self.home.cluster.nodes:
            self.start_keeper(node)
        for node in self.nodes:
            self.start_member(node)

    def start_keeper(self, node: Node) -> None:
        self.keepers[node] = Keeper(node, self.store)

    def start_member(self, node: Node) -> None:
        self.members[node] = subprocess.Popen([STAGE], env={"LEAT_SOCKET": node.socket}, stderr=subprocess.PIPE,
                                              text=True)
        node.cluster.helpers.append(self.members[node])
        check((said := self.members[node].stderr.readline()) == "joined\n", f"the member on node {node.id}: {said}")

    def logs(self) -> list[str]:
        return [f"{topic}.{index}" for topic, count in self.partitions.items() for index in range(count)]

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """Transactions and compactions run meanwhile."""
        stopping = threading.Event()

        def repeat(step: Callable[[], object], pause_seconds: float) -> None:
            while not stopping.wait(pause_seconds):
                step()
        with ThreadPoolExecutor() as pool:
            loops = [pool.submit(repeat, source.transact, 0.005) for source in self.sources]
            loops.append(pool.submit(repeat, lambda: run(self.home, "topic", "compact", "table", code=None), 0.1))
            try:
                yield
            finally:
                stopping.set()
        for loop in loops:
            loop.result()

    def advances(self) -> None:
        goal = len(self.committed) + 5
        self.await_source(lambda: len(self.committed) >= goal)

    def await_source(self, condition: Callable[[], int | None]) -> int:
        try:
            return until(condition, "Kafka's commits")
        except Failure as failure:
            raise Failure(f"{failure}; the last error: {self.last_error}") from None

    def outputs(self, topic: str) -> list[Input]:
        rows = map(str.split, run(self.home, "tail", "--topic", topic, "--key-separator", " ").stdout.decode()
                   .splitlines())
        return [(int(partition), int(offset), value) for key, partition, offset, value in rows if key != "last"]

    def has_processed(self, number: int) -> bool:
        for member in self.members.values():
            check(member.poll() is None, f"a member has ended: {member.returncode and member.stderr.read()}")
        return len({item for item in self.outputs("table") if transaction_of(item) == number}) == INPUTS

    def drain(self) -> None:
        """Each producer commits once more, which settles its earlier transactions. The group then catches up."""
        last = max(self.await_source(source.transact) for source in self.sources)
        until(lambda: self.has_processed(last), f"the group to process transaction {last}")
        for log in self.logs():
            run(self.home, "tail-position", log)
        expect_none(self.audit(), "inputs are skipped")

    def audit(self) -> set[Input]:
        """Of a pipeline at rest. Returns the inputs that have no output yet."""
        inputs = {(row["partition"], row["offset"], row["data"]) for row in records(self.home, "--topic", "input")}
        sizes = collections.Counter(map(transaction_of, inputs))
        check(len({value for _, _, value in inputs}) == len(inputs), "the input holds a value twice")
        expect_none([number for number, size in sizes.items() if size != INPUTS], "Kafka transactions are split")
        expect_none(sizes.keys() - self.possible, "aborted Kafka transactions are visible")
        archive, table = self.outputs("archive"), self.outputs("table")
        for topic, outputs in ("archive", archive), ("table", table):
            expect_none(set(outputs) - inputs, f"the {topic} has outputs without an input")
            expect_none(collections.Counter(outputs) - collections.Counter(inputs), f"the {topic} repeats inputs")
        expect_none(set(archive) ^ set(table), "inputs have reached only one of the archive and the table")
        expect_none(self.committed - sizes.keys(), "committed Kafka transactions are missing")
        self.committed, self.possible = set(sizes), set(sizes)  # what a reader has seen is final
        return inputs - set(archive)

    def stop(self) -> None:
        for process in *self.gateways, *self.keepers.values():
            process.stop()
        self.store.objects.clear()
