# SPDX-License-Identifier: Apache-2.0
"""A state that is full of idle transactional ids."""
import sys
from typing import Any

from wire import Connection
from brokers import Cluster, equal, leat, nodes
from gateways import run_gateway_tests
from test_logins import users


def kf20_idle_ids_make_room(cluster: Cluster) -> None:
    """Long names fill the state with few ids."""
    def begin(user: Connection, name: str, **who: int) -> dict[str, Any]:
        given = user("init_producer_id", transaction=name, timeout_ms=3600000, **who)
        equal(given.error, "OK")
        return {"transaction": name, "producer": given.producer, "epoch": given.epoch}
    _, ann, bob = users(leat(cluster, "--transaction-max-timeout-ms", "3600000"), "root", "ann", "bob")
    equal(ann("init_producer_id", transaction="t", timeout_ms=3600001).error, "INVALID_TRANSACTION_TIMEOUT")
    other, running, fenced, evicted = begin(bob, "other"), begin(ann, "open"), begin(ann, "t"), begin(ann, "t")
    equal(ann("add_offsets_to_txn", **running, group="g").error, "OK")
    recent = [begin(ann, f"{number:032000}") for number in range(8500)][2000]
    equal([user("add_offsets_to_txn", **who, group="g").error for user, who in (
        (bob, other), (ann, running), (ann, recent), (ann, evicted))], ["OK"] * 3 + ["INVALID_PRODUCER_ID_MAPPING"])
    for _ in range(2):
        equal(ann("init_producer_id", **fenced, timeout_ms=1000).error, "PRODUCER_FENCED")
        begin(ann, "t")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("kf20 idle ids make room", kf20_idle_ids_make_room, nodes(1))]))
