#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a founder that has never run in tests/compat/founding, with the build in $LEAT_BUILD."""
import json
from contextlib import closing

from fixtures import HERE, pack
import members
from cluster import Cluster


def main() -> None:
    folder = HERE / "founding"
    folder.mkdir()
    with closing(Cluster(**members.settings(1), feature_level=5)) as cluster:
        cluster.nodes[0].format()
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps({"cluster": cluster.uuid, "nodes": [1]}) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
