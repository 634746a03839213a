#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a cluster in storage format 9, in tests/compat/format9, with the build in $LEAT_BUILD.

Node 4 has replaced founder 3, and node 5 has joined. The logs have moved through joint
configurations. One is trimmed past its CONFIG frames, one has a mirror, and one is still moving.
"""
import json
from contextlib import closing
from typing import Any

from fixtures import HERE, digest, leat, pack, read_log, records
import members
from cluster import Cluster, Node, check

MIB = 1 << 20


def append(node: Node, log: str, begin: int, end: int) -> None:
    leat(node, "append", "--log", log, data=records(log, begin, end))


def change(cluster: Cluster) -> None:
    cluster.start()
    one, two, three = cluster.nodes
    append(one, "default", 0, 20)
    for log, holders in ("placed", [1, 2, 3]), ("trimmed", [1, 2, 3]), ("single", [2]):
        members.create(one, log, on=holders)
        append(two, log, 0, 20)
    members.wipe(three)
    members.replace(one, three)
    members.add(one, "--rack", "c")
    members.move(one, "placed", [1, 4, 5])
    append(two, "placed", 20, 40)  # through a mirror
    append(one, "default", 20, 40)
    append(one, "trimmed", 20, 160)
    leat(one, "log", "trim", "trimmed", "--position", 2 * MIB)
    members.until(lambda: read_log(one, "trimmed")[0]["offset"] > 0, "the trim")
    leat(one, "node", "drain", 5)


def describe(cluster: Cluster) -> dict[str, Any]:
    one = cluster.nodes[0]
    logs = {}
    for name, holders in members.replicas(one).items():
        rows = read_log(members.by_id(cluster, holders[0]), name)
        logs[name] = {"first": rows[0]["offset"], "count": len(rows), "digest": digest(rows),
                      "durable": rows[0]["offset"] + len(rows), "replicas": holders}
    return {"cluster": cluster.uuid, "nodes": [node.id for node in cluster.nodes], "drained": [5], "logs": logs}


def begin_move(cluster: Cluster, manifest: dict[str, Any]) -> None:
    """The only new replica is throttled, so the move is unfinished when the nodes stop."""
    cluster.settings["more"] = members.settings(rebuild_rate="4KiB")["more"]
    for node in cluster.nodes:
        node.stop()
        cluster.write_config(node)
        node.start()
        members.healthy(node)
    one = cluster.nodes[0]
    members.move(one, "trimmed", [1, 2, 5], "--no-wait")
    members.until(lambda: members.placement(one, "trimmed")["rebuilding"], "the copy to begin")
    check(members.placement(one, "trimmed")["moving"], "the move has ended")
    manifest["logs"]["trimmed"]["replicas"] = [1, 2, 5]


def main() -> None:
    folder = HERE / "format9"
    folder.mkdir(exist_ok=True)
    with closing(Cluster(**members.settings(racks="abc"))) as cluster:
        change(cluster)
        manifest = describe(cluster)
        begin_move(cluster, manifest)
        for node in reversed(cluster.nodes):
            node.stop()
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps(manifest, indent=1) + "\n", encoding="utf-8")


main()
