#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a node with a protected log in tests/compat/format12, with the build in $LEAT_BUILD."""
import json
from contextlib import closing

from fixtures import HERE, leat, pack
from gateway_data import SETTINGS
from cluster import Cluster
from gateways import Gateway
from resp import Client, expect


def main() -> None:
    (HERE / "format12").mkdir()
    with closing(Cluster(**SETTINGS)) as cluster:
        node = cluster.start()
        leat(node, "node", "upgrade")
        leat(node, "log", "create", "kv", "--segment", "1MiB", "--retention-bytes", "8MiB")
        gateway = Gateway(node, "kv").start()
        expect(Client(gateway.port)("INCR", "count"), 1)
        gateway.stop()
        node.stop()
        pack(cluster, HERE / "format12/cluster.tar.xz", arenas=False)
    (HERE / "format12/cluster.json").write_text(json.dumps({"cluster": cluster.uuid}) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
