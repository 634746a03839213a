#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Programs find one consistent state after each promotion at a random moment (docs/internals/promotion.md).

All but the last promotion are drills, so that the load goes on. LEAT_PROMOTIONS is their number (12)."""
import collections
import contextlib
import copy
import os
import random
import signal
import sys
import time
import warnings
from collections.abc import Iterator

from standby_load import KEYS, Programs, Work, audit, create_logs
from brokers import equal, nodes
from cluster import Cluster, Node, check, run_tests
from fake_store import FakeStore
from followers import Follower
from members import MIB, add_client, ask, run, until
from objects import Keeper
from promotions import LongLink, Standby, end, following, found
from tap import fresh_seed
from test_encryption import section

FAULTS = "follower", "server", "broken link", "silent link", "node", "power", "transfer"
READ = "input", "pairs", "table"  # a plain topic, one with Kafka's transactions, and a compacted one


@contextlib.contextmanager
def fault(kind: str, site: Standby, link: LongLink, rng: random.Random) -> Iterator[None]:
    server = rng.choice(site.main.servers)
    node = site.main.cluster.nodes[server.id - 1]
    if kind == "follower":
        end(site.followers[site.node])
        yield
        site.follow(site.node)
    elif kind == "server":
        server.kill()
        yield
        server.spawn(*server.process.args[:-2])  # without --metrics
        server.await_port(server.port)
    elif kind == "broken link":
        end(link.process)
        yield
        link.start()
    elif kind == "silent link":
        link.process.send_signal(signal.SIGSTOP)
        yield
        link.process.send_signal(signal.SIGCONT)
    elif kind == "transfer":
        run(node, "transfer", rng.choice(["debit", "cause", "window", "kv", "sql.db"]), "--to", node.id, code=None)
        yield
    else:
        (node.kill if kind == "node" else node.power_cut)()
        yield
        node.start()
        node.answer()


class Auditor:
    """Its readers keep bookmarks, and follow the main site beyond the cut."""

    def __init__(self, work: Work, store: FakeStore) -> None:
        self.work, self.store, self.tokens_given = work, store, 0
        self.readers = [Follower(name) for name in READ]
        self.rollbacks = collections.Counter[str]()

    def rest(self) -> None:
        """Once the cut is chosen, the load leaves the cores to the audit."""
        self.work.may_run.clear()
        self.read_main_site()

    def read_main_site(self) -> None:
        equal(self.work.errors, [])
        for reader in self.readers:
            reader.run(self.work.node)
        self.tokens_given = len(self.work.orders.tokens)

    def audit(self, node: Node, cut_time_ns: int) -> None:
        keeper = Keeper(node, self.store)
        with contextlib.closing(Programs(node)) as promoted:
            audit(promoted, self.work, cut_time_ns, self.tokens_given)
        for reader in copy.deepcopy(self.readers):
            overtake(reader, node)
            errors = reader.audit(node, is_compacted=reader.name == "table")
            self.rollbacks[reader.name] += any(error != "ETRIMMED" for error in errors)
        end(keeper.process)


def overtake(reader: Follower, node: Node) -> None:
    """Gives new records the offsets that the reader has read, so that a bare offset would skip them."""
    for partition, bookmark in enumerate(reader.bookmarks):
        log = f"{reader.name}.{partition}"
        count = max(bookmark.offset - ask(node, "tail-position", log)["next_offset"], 0) + 1
        run(node, "append", "--log", log, "--key-separator", ":",
            data=b"".join(b"%d:new %d\n" % (KEYS + number, number) for number in range(count)))


def promotions_at_random_moments(cluster: Cluster) -> None:
    seed, count = int(os.environ.get("LEAT_TEST_SEED", fresh_seed())), int(os.environ.get("LEAT_PROMOTIONS", 12))
    print(f"# seed {seed}")
    main, store, rng = found(cluster), FakeStore(), random.Random(seed)
    link = LongLink(main, 40, 4 * MIB)
    create_logs(cluster.nodes[0])
    for node in cluster.nodes:
        Keeper(node, store)
    client = add_client(cluster.nodes[0], more=section(cluster, 4))  # so that the programs outlive any other node
    with contextlib.closing(Programs(client)) as programs, following(main, 11) as site:
        auditor, faults = Auditor(Work(programs), store), list[str]()
        for number in range(1, count):
            site.await_cut(time.time_ns())
            time.sleep(rng.random())
            faults = faults or rng.sample(FAULTS, len(FAULTS))
            print(f"# {time.strftime('%T')} promotion {number}: {faults[-1]}", flush=True)
            with fault(faults.pop(), site, link, rng):
                time.sleep(rng.random())
                with site.drill(auditor.rest) as node:
                    auditor.audit(node, node.cut_time_ns)
            auditor.work.go_on()
        until(lambda: store.objects and all(ask(client, "log", "info", name)["base"] for name in ("window", "table.0")),
              "an upload, a trim and a compaction")
        site.await_cut(time.time_ns())
        time.sleep(rng.random())
        end(link.process)  # so that the readers get ahead of this cut too
        auditor.work.go_on()
        auditor.read_main_site()
        auditor.work.is_over.set()
        warnings.simplefilter("ignore", RuntimeWarning)  # of the callers whose node is lost
        main.lose()
        end(*cluster.helpers)
        auditor.tokens_given = len(auditor.work.orders.tokens)
        site.promote()
        auditor.audit(site.node, site.cut_time_ns)
    print(f"# {count} promotions, {auditor.tokens_given} orders, {len(store.objects)} objects, "
          f"rollbacks: {dict(auditor.rollbacks)}")
    check(all(auditor.rollbacks[name] for name in READ), "a reader was never ahead of a cut")


if __name__ == "__main__":
    sys.exit(run_tests([("promotions at random moments", promotions_at_random_moments, nodes(3))]))
