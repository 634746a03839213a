#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a cluster with a split transaction, in tests/compat/split. $LEAT_NODES is a build of release 0.2.0."""
import json
from contextlib import closing

from fixtures import HERE, pack
import members
from cluster import Cluster, check
from links import enter_namespace
from test_txn_links import commit_through_a_deposed_leader
from transactions import texts


def main() -> None:
    enter_namespace()
    folder = HERE / "split"
    folder.mkdir(exist_ok=True)
    with closing(Cluster(**members.settings(5))) as cluster:
        x, y, _ = commit_through_a_deposed_leader(cluster)
        check("debit" in texts(cluster.nodes[2], x) and "credit" not in texts(cluster.nodes[1], y), "nothing is split")
        for node in cluster.nodes:
            node.stop()
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps({"cluster": cluster.uuid}, indent=1) + "\n", encoding="utf-8")


main()
