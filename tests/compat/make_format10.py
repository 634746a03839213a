#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a cluster in storage format 10, in tests/compat/format10, with the build in $LEAT_BUILD.

The logs have committed and refused transactions, a record with a key, a topic and a consumer. The
last transaction is committed, and neither log has decided it. A BASE frame of log a holds its row.
"""
import json
from contextlib import closing

from fixtures import HERE, leat, pack
import members
from cluster import Cluster, check
from transactions import Client, forgotten, undecided

FILLERS = 20
FILLER = "." * 60000


def fill(cluster: Cluster) -> None:
    cluster.start()
    one, two, three = cluster.nodes
    a, b = members.create(one, "a", on=[1]), members.create(one, "b", on=[2])
    client = Client(three)
    client.commit([(a, "first"), (b, "first")])
    client.commit([(a, "refused"), (b, "refused")], {b: 0}, error="ECONDITION")
    forgotten(cluster.nodes)
    leat(one, "topic", "create", "orders", "--partitions", 2)
    leat(one, "append", "--topic", "orders", "--key", "ann", "--header", "h=1", data=b"one\ntwo\n")
    leat(one, "tail", "--topic", "orders", "--consumer", "billing", "--count", 1)
    one.kill()
    client.build([(a, "held"), (b, "held")])
    client.send("commit")
    members.until(lambda: undecided(three, b) == 1, "the vote of log b")
    two.stop()
    one.start()
    client.answer()
    leat(one, "append", "--log", "a", data=f"{FILLER}\n".encode() * FILLERS)
    check(undecided(one, a) == 1, "log a has decided")
    three.stop()
    one.stop()


def main() -> None:
    folder = HERE / "format10"
    folder.mkdir(exist_ok=True)
    with closing(Cluster(**members.settings())) as cluster:
        fill(cluster)
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    manifest = {"cluster": cluster.uuid, "fillers": FILLERS, "filler_bytes": len(FILLER)}
    (folder / "cluster.json").write_text(json.dumps(manifest, indent=1) + "\n", encoding="utf-8")


main()
