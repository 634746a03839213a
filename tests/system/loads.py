# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests that keep a log under load: start it, wait for it, and audit what it appended."""
from typing import Any

from cluster import Cluster, Ledger, Node, check, wait_for


def load(cluster: Cluster, node: Node, **options: Any) -> Ledger:
    return cluster.load(node, **{"ack": "mixed", "rate": 3000, **options})


def records(node: Node) -> int:
    return (node.state() or {"next_offset": -1})["next_offset"]


def end_of(node: Node, log: int = 1) -> int:
    return (node.state(log) or {"commit_durable": 0})["commit_durable"]


def grows(node: Node, count: int = 1000, seconds: float = 30) -> None:
    begin = wait_for(lambda: records(node) + 1, "status") - 1
    wait_for(lambda: records(node) >= begin + count, f"{count} more records on node {node.id}", seconds)


def stop(ledger: Ledger, unknown_allowed: bool = False) -> Any:
    result = ledger.stop()
    check(unknown_allowed or result["unknown"] == 0, f"appends ended as unknown: {result}")
    return result


def audited(cluster: Cluster, *options: str) -> Any:
    cluster.level()
    audit = cluster.audit(*options)
    check(audit["acknowledged"] > 0, "nothing was acknowledged")
    return audit


def settle(cluster: Cluster, *options: str) -> Any:
    audit = audited(cluster, *options)
    cluster.verify_digests()
    return audit
