#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes join without a link to the leader of log 0, and a host's programs go on while its replica catches up
over a slow link."""
import shutil
import sys
from collections.abc import Callable

import folders  # noqa: F401
import links
from cluster import Cluster, Node, check, read_file, run_tests, slow
from disks import MIB
from members import add, add_client, address, healthy, lead, run, settings, until
from test_encryption import cert, section
from test_encryption import start as start_encrypted
from test_sick_host import append, follow
from test_space import disks


def list_only_itself(node: Node) -> None:
    lines = read_file(node.config).splitlines(keepends=True)
    with open(node.config, "w", encoding="utf-8") as out:
        out.writelines(line for line in lines if not line.startswith("  - {id: ") or f"id: {node.id}," in line)


def join_through_relays(cluster: Cluster, changes: Callable[[int], dict[str, str]]) -> None:
    one = cluster.nodes[0]
    lead(one, 0)
    lead(one, 1)
    try:
        links.cut(cluster, (1, 4), (1, 5))
        for node in (add(one, before_format=list_only_itself, **changes(4)),
                     add_client(one, before_format=list_only_itself, **changes(5))):
            run(node, "append", "--timeout", "60s", data=b"joined\n")
        check(one.now(0)["role"] == "leader", "another node has let them in")
    finally:
        links.mend()
    healthy(one)


def in_cleartext(cluster: Cluster) -> None:
    cluster.start()
    join_through_relays(cluster, lambda _: {})


def with_encryption(cluster: Cluster) -> None:
    start_encrypted(cluster)
    cert(cluster, "issue", 4, 5)
    join_through_relays(cluster, lambda node_id: {"more": section(cluster, node_id)})


def repair_behind_slow_link(cluster: Cluster, is_new: bool) -> None:
    one, two, three = cluster.nodes
    with disks(cluster, [three], 100) as disk_of:
        cluster.start()
        healthy(three)
        disk_of[three].fill()
        log = 2 if is_new else 1
        if is_new:
            run(one, "log", "create", "new", "--segment", "1MiB", "--arena", "2MiB")
        lead(one, log)
        _, output = follow(three, "followed", log)
        data = append(one, log, 24, "during")
        until(lambda: read_file(output, "rb") == data, "the reader that follows")
        links.send_singly()
        links.limit_rate(address(cluster, 1), 10)
        links.nft(f"add rule ip slow out ip saddr {address(cluster, 2)} meta priority set 1:1")
        try:
            disk_of[three].make_room()
            free = shutil.disk_usage(three.data).free
            until(lambda: shutil.disk_usage(three.data).free < free - 6 * MIB, "the catch-up to begin")
            run(three, "append", "--log", log, "--timeout", "60s", data=b"news\n")
            data += b"news\n"
            until(lambda: read_file(output, "rb") == data, "the reader that follows")
            check(three.now(log)["cache"], "the host's programs have waited for the replica")
        finally:
            links.lift_rate_limit()
        healthy(one)
        check(not three.now(log)["cache"] and run(three, "tail", log).stdout == data, "the replica's records")
        two.kill()
        append(three, log, 1, "with this replica")


TESTS = [
    (slow("a node and a client node join through a relay"), in_cleartext, settings()),
    (slow("nodes that encrypt join through a relay"), with_encryption, settings()),
    (slow("a host goes on while its replica catches up"), lambda cluster: repair_behind_slow_link(cluster, False),
     settings()),
    (slow("a host goes on while a replica that is new catches up"),
     lambda cluster: repair_behind_slow_link(cluster, True),
     settings()),
]

if __name__ == "__main__":
    links.enter_namespace()
    sys.exit(run_tests(TESTS))
