#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a node whose topic has forked at offset 2, in tests/compat/bookmarks, with the build in $LEAT_BUILD.

It also records the backup that was restored, and the files of leat tail --bookmark at offsets 2 and 3 of the
history before.
"""
import json
import shutil
from contextlib import closing
from pathlib import Path

from fixtures import HERE, pack
import members
from cluster import Cluster
from test_topics import topic

FOLDER = HERE / "bookmarks"


def main() -> None:
    FOLDER.mkdir()
    with closing(Cluster(**members.settings(1), feature_level=7)) as cluster:
        node, dest = cluster.start(), Path(cluster.dir, "backup")
        topic(node, "t", 1)
        members.run(node, "append", "--topic", "t", "--key", "k", data=b"first\nsecond\n")
        members.run(node, "tail", "--topic", "t", "--bookmark", FOLDER / "kept")
        members.run(node, "backup", dest, "--topic", "t")
        members.run(node, "append", "--topic", "t", data=b"lost\n")
        members.run(node, "tail", "--topic", "t", "--bookmark", FOLDER / "lost")
        members.run(node, "topic", "rm", "t", "--yes")
        members.run(node, "restore", dest)
        members.run(node, "append", "--topic", "t", data=b"new\n")
        shutil.make_archive(str(FOLDER / "backup"), "xztar", dest)
        node.stop()
        pack(cluster, FOLDER / "cluster.tar.xz", arenas=False)
        (FOLDER / "cluster.json").write_text(json.dumps({"cluster": cluster.uuid, "nodes": [1]}) + "\n")


if __name__ == "__main__":
    main()
