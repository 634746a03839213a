#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a node and its backup in tests/compat/format15, with the build in $LEAT_BUILD.

The log `early` has its start offset in a BASE frame, and `late` in a TRIM frame of its last segment.
"""
import tarfile
from contextlib import closing

from fixtures import HERE, leat, pack
from cluster import Cluster
from members import create, settings

FOLDER = HERE / "format15"
SETTINGS = settings(1) | {"cluster": "5c1e9a40-7d2b-4f86-9b13-2e8a6d4c7f15"}
START, END = 3, 50


def main() -> None:
    FOLDER.mkdir()
    with closing(Cluster(**SETTINGS)) as cluster:
        node = cluster.start()
        for log, padding in ("early", 30000), ("late", 0):
            create(node, log)
            leat(node, "append", "--log", log, data=b"first\n" * (START + 1))
            leat(node, "log", "trim", log, "--offset", START)
            leat(node, "append", "--log", log, data=(b"." * padding + b"\n") * (END - START - 1))
        leat(node, "backup", f"{cluster.dir}/backup", "--log", "early,late")
        with tarfile.open(FOLDER / "backup.tar.xz", "x:xz") as tar:
            tar.add(f"{cluster.dir}/backup", ".")
        node.stop()
        pack(cluster, FOLDER / "cluster.tar.xz", arenas=False)


if __name__ == "__main__":
    main()
