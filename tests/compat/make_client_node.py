#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a survivor and an outdated client node in tests/compat/client_node, with the build in $LEAT_BUILD."""
import json
from contextlib import closing

from fixtures import HERE, pack
import members
from cluster import Cluster
from test_recover import recover_all


def main() -> None:
    folder = HERE / "client_node"
    folder.mkdir()
    with closing(Cluster(**members.settings(1))) as cluster:
        one = cluster.start()
        client = members.add_client(one)
        members.run(client, "append", data=b"kept\n")
        client.stop()
        recover_all([one], "3")
        one.stop()
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps({"cluster": cluster.uuid, "nodes": [1, 2]}) + "\n",
                                         encoding="utf-8")


if __name__ == "__main__":
    main()
