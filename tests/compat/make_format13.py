#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a node with packed frames in tests/compat/format13, with the build in $LEAT_BUILD."""
import json
from contextlib import closing

from fixtures import HERE, leat, pack
from gateway_data import SETTINGS
from cluster import Cluster
from test_owners import ABORT, COMMIT, TXN, put, record
from test_packing import transaction
from test_topics import records


def main() -> None:
    (HERE / "format13").mkdir()
    with closing(Cluster(**SETTINGS)) as cluster:
        node = cluster.start()
        leat(node, "node", "upgrade")
        leat(node, "topic", "create", "t", "--partitions", "1", "--segment", "1MiB")
        put(node, *(record(TXN, f"k:{i}", 1 + i // 3) for i in range(6)))
        put(node, record(ABORT), record(COMMIT, producer=2))
        transaction(node, "t.0", [str(i) for i in range(70)])
        rows = [[row["offset"], row["data"]] for row in records(node, "--topic", "t")]
        node.stop()
        pack(cluster, HERE / "format13/cluster.tar.xz", arenas=False)
    (HERE / "format13/cluster.json").write_text(json.dumps({"cluster": cluster.uuid, "records": rows}) + "\n",
                                                encoding="utf-8")


if __name__ == "__main__":
    main()
