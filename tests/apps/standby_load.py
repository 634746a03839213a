# SPDX-License-Identifier: Apache-2.0
"""A load with every kind of program on a main site, and the audits of what a promoted node has of it."""
import collections
import contextlib
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path += [str(Path(__file__).with_name(name)) for name in ("grpc", "kafka", "service", "sql")]
from brokers import Brokers, Producer, equal  # noqa: E402
from clients import connect, new_database, rows  # noqa: E402
from cluster import PATIENCE, Node, check  # noqa: E402
from gateways import Gateway  # noqa: E402
from members import run, until  # noqa: E402
from promotions import SMALL, end  # noqa: E402
from remote import Remote, unless_away  # noqa: E402
from resp import Client  # noqa: E402
from rig import HOUR_MS, Service, Tally, python_binding  # noqa: E402
from test_grpc_forks import has_ended  # noqa: E402

KEYS = 20
REMOTE = 10**6  # what a remote call adds to the sum; a local one adds 1


class Sum(Service):
    """The service as one node has it, which may be a drill's."""

    def __init__(self, node: Node) -> None:
        self.name, self.host = "sum", node

    @property
    def node(self) -> Node:
        return self.host


class Programs:
    """The gateways and the service's process beside one node."""

    def __init__(self, node: Node) -> None:
        self.node, self.service = node, Sum(node)
        options = {"kafka": ("--lease-ms", str(int(1000 * PATIENCE))), "grpc": (),
                   "kv": ("--snapshot-bytes", "65536"), "sql": ("--snapshot-bytes", "65536")}
        self.gateways = {kind: Gateway(node, kind, *words).spawn() for kind, words in options.items()}
        self.process = Tally(node.cluster, "c", node)
        self.process("serve", node.socket, "sum", 1)
        self.process.becomes("standby", "publisher")
        ports = {kind: gateway.ready().port for kind, gateway in self.gateways.items()}
        self.brokers = Brokers(node.cluster, [ports["kafka"]], [self.gateways["kafka"]])
        self.kv, self.remote = Client(ports["kv"]), Remote(self.gateways["grpc"], self.service)

    def close(self) -> None:
        self.remote.channel.close()
        self.kv.close()
        end(self.process.process, *(gateway.process for gateway in self.gateways.values()))


def create_logs(node: Node) -> None:
    for words in [*(f"log create {name}" for name in ("debit", "credit", "cause", "effect", "output")),
                  "log create window --retention-bytes 2MiB", "log create tiered --local-bytes 2MiB",
                  "topic create input --partitions 1", "topic create pairs --partitions 2",
                  "topic create table --partitions 1 --compact --compact-lag 1s"]:
        run(node, *words.split(), *SMALL)
    run(node, "service", "create", "sum", "--segment", "4MiB")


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


def lock(kv: Client, name: str) -> int:
    token = kv("LEAT.LOCK", name, HOUR_MS)
    check(isinstance(token, int), f"the lock {name} gives {token}")
    return int(token)


class Orders:
    """Each order takes a lock, commits its token in SQL, makes a remote call, and frees the lock. So only the
    program orders the writes to those three logs."""

    def __init__(self, programs: Programs) -> None:
        self.programs, self.tokens = programs, list[int]()
        self.sql = new_database(programs.gateways["sql"], "CREATE TABLE stock (sold INT)",
                                "INSERT INTO stock VALUES (0)",
                                "CREATE TABLE orders (id INT PRIMARY KEY, token BIGINT, note TEXT)")
        self.session = programs.remote.session().opened()

    def place(self, number: int) -> None:
        kv = self.programs.kv
        self.tokens.append(token := lock(kv, "order"))
        equal(kv("SET", "begun", number + 1), "OK")
        for statement in ("BEGIN", f"INSERT INTO orders VALUES ({number}, {token}, '{'x' * 1000}')",
                          "UPDATE stock SET sold = sold + 1", "COMMIT"):
            rows(self.sql, statement)
        equal(int(until(lambda: unless_away(lambda: self.call(number + 1)), "a remote call")) // REMOTE, number + 1)
        equal(kv("LEAT.UNLOCK", "order", token), 1)

    def call(self, number: int) -> str:
        """Resumes the one session on a new stream."""
        stream = self.programs.remote.session(session=self.session.id, position=self.session.position)
        try:
            stream.send(f"add {REMOTE}", first_number=number).take("opened")
            reply, = stream.replies(number, 1)
        finally:
            stream.half_close().responses.cancel()
        self.session.position = stream.position
        return str(reply)

    def audit_sql(self, promoted: Programs) -> int:
        with connect(promoted.gateways["sql"]) as sql:
            orders = rows(sql, "SELECT id, token FROM orders ORDER BY id")
            equal(orders, list(enumerate(self.tokens[:len(orders)])))
            rows(sql, "UPDATE stock SET sold = sold + 1")
            equal(rows(sql, "SELECT sold - 1 FROM stock"), [(len(orders),)])
        return len(orders)

    def audit_locks(self, promoted: Programs, given: int) -> int:
        """The main site had given so many tokens before the promoted node started. Returns the orders begun."""
        begun, token = int(promoted.kv("GET", "begun")), lock(promoted.kv, "new")
        check(token > max(self.tokens[:given]) and token not in self.tokens,
              f"the token {token} follows {self.tokens[given - 1]}")
        check(self.tokens == sorted(set(self.tokens)), "the main site's tokens do not rise")
        if promoted.kv("LEAT.LOCK", "order", HOUR_MS) is None:  # an order holds it, and keeps its token
            freed = [promoted.kv("LEAT.UNLOCK", "order", held) for held in self.tokens[begun - 1:begun + 1]]
            check(sum(freed) == 1, f"the last orders' tokens free the lock {freed} times")
        return begun

    def audit_calls(self, promoted: Programs) -> int:
        has_ended(self.session, promoted.gateways["grpc"], promoted.service)
        return int(promoted.remote.call("add 0")) // REMOTE

    def audit(self, promoted: Programs, given: int) -> int:
        begun, sold, called = self.audit_locks(promoted, given), self.audit_sql(promoted), self.audit_calls(promoted)
        check(begun >= sold >= called >= begun - 1, f"{begun} orders are begun, {sold} sold and {called} called")
        return called


class Work:
    """Threads that write through one node, and the times at which their steps were acknowledged."""

    def __init__(self, programs: Programs) -> None:
        self.node, self.orders, self.is_over = programs.node, Orders(programs), threading.Event()
        self.times: dict[str, list[int]] = collections.defaultdict(list)
        self.errors: list[str] = []
        self.may_run = threading.Event()
        self.may_run.set()
        steps: dict[str, tuple[Step, float]] = {
            "transfer": (transfer, 0.02), "chain": (chain, 0.02), "input": (padded("input", "topic", 1), 0.1),
            "copy": (copy_input, 0.1), "churn": (churn, 3), "table": (padded("table", "topic", 30000, True), 0.1),
            "window": (padded("window", "log", 30000), 0.1), "tiered": (padded("tiered", "log", 30000), 0.2),
            "kafka": (lambda _, number, kept: kafka_pair(programs.brokers, number, kept), 0.2),
            "order": (lambda _, number, kept: self.orders.place(number), 0.1),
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
            while not self.is_over.wait(rest if self.times[name] else 0) and self.may_run.wait():
                with contextlib.suppress(leat.Conflict):
                    step(client, len(self.times[name]), kept)
                    self.times[name].append(time.time_ns())
        except Exception as error:
            self.errors += [] if self.is_over.is_set() else [f"{name}: {error!r}"]

    def go_on(self) -> None:
        """Returns when all but the rare steps are under way again."""
        counts = {name: len(times) for name, times in self.times.items() if name != "churn"}
        self.may_run.set()
        until(lambda: self.errors or all(len(self.times[name]) > counts[name] for name in counts), "every program")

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
    brief = sorted(int(name.removeprefix("brief")) for name in client.logs() if name.startswith("brief"))
    check(brief and brief in ([brief[0]], [brief[0], brief[0] + 1]), f"logs: {client.logs()}")
    with client.service("sum", timeout=30 * PATIENCE) as caller:
        total = int(caller.call(b"add 0")) % REMOTE
    for name, count in {"transfer": len(debit), "chain": len(effect), "table": table[-1] + 1, "input": len(given),
                        "window": window[-1] + 1, "tiered": len(tiered), "sum": total,
                        "churn": brief[0] + 1}.items():
        covers(name, count)


def audit(promoted: Programs, work: Work, cut_time_ns: int, tokens_given: int) -> None:
    def covers(name: str, count: int) -> None:
        work.covers(name, count, cut_time_ns)
    covers("order", work.orders.audit(promoted, tokens_given))
    with python_binding().attach(promoted.node.socket, timeout=30 * PATIENCE) as client:
        audit_logs(client, covers)
    run(promoted.node, "verify", "--transactions")
    kafka_pair(promoted.brokers, -1, {})
    pairs = [list(map(int, promoted.brokers.leader("pairs", index).await_stable().values())) for index in (0, 1)]
    equal(pairs, [[*range(len(pairs[0]) - 1), -1]] * 2)
    covers("kafka", len(pairs[0]) - 1)
