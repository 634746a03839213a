#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a topic and a log with 32 grants in tests/compat/grants, with the build in $LEAT_BUILD."""
import json
from contextlib import closing

from fixtures import HERE, pack
import members
from cluster import Cluster


def main() -> None:
    folder = HERE / "grants"
    folder.mkdir()
    grants = [f"user:{4000000000 + number}:{('read', 'append', 'trim')[number % 3]}" for number in range(32)]
    with closing(Cluster(**members.settings(1))) as cluster:
        node = cluster.start()
        members.run(node, "node", "upgrade")
        members.run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
        members.run(node, "topic", "allow", "t", *grants)
        members.run(node, "topic", "grow", "t", "--partitions", 2)
        members.run(node, "log", "allow", "default", *grants)
        node.stop()
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps({"cluster": cluster.uuid, "nodes": [1], "grants": grants}) + "\n",
                                         encoding="utf-8")


if __name__ == "__main__":
    main()
