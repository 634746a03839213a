#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a cluster in storage format 11 and its backup of format 4, in tests/compat/format11, with the
build in $LEAT_BUILD.

A compacted topic with a long name has grown. It has a tombstone, a creation time, a consumer and a
group, and its first partition is trimmed. Log 0 has a BASE frame with a digest.
The topic "t" has every kind of stamp, an open transaction, and an owner epoch in a BASE frame.
"""
import json
import shutil
from contextlib import closing
from pathlib import Path
from typing import Any

from fixtures import HERE, leat, pack
import members
import test_owners as owners
from cluster import Cluster, Node, check

TOPIC = "_a.topic-whose-name-is-too-long-for-the-names-of-its-logs"


def fill(node: Node) -> dict[str, Any]:
    leat(node, "topic", "create", TOPIC, "--partitions", 1, "--segment", "1MiB", "--compact", "--compact-lag", "0s",
         "--tombstone-age", "876000h")
    append = "append", "--topic", TOPIC, "--key-separator", ":", "--null", "-"
    leat(node, *append, "--create-time", "time:1700000000", "--header", "h=1", data=b"tea:3\nrice:2\nrice:-\n")
    leat(node, *append, data=b"salt:%s\n" % (b"." * 60000) * 20 + b"salt:1\n")
    leat(node, "topic", "compact", TOPIC)
    leat(node, *append, data=b"oil:5\n")
    members.until(lambda: len(leat(node, "tail", "--topic", TOPIC)) == 4, "the trim")
    for reader in "--consumer", "--group":
        leat(node, "tail", "--topic", TOPIC, reader, "billing", "--count", 1)
    leat(node, "topic", "grow", TOPIC, "--partitions", 2)
    while leat(node, "tail-position", 0)[0]["position"] < members.MIB + 4096:
        leat(node, "topic", "configure", TOPIC, "--compact-lag", "0s")
    rows = leat(node, "tail", "--topic", TOPIC)
    check([row["key"] for row in rows] == ["tea", "rice", "salt", "oil"], f"{rows}")
    return {"topic": TOPIC, "uuid": leat(node, "topic", "info", TOPIC)[0]["uuid"], "records": rows}


def fill_stamps(node: Node) -> None:
    leat(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    owners.owner(node, "own", 7)
    owners.fill(node, mib=2)
    stamped = [(owners.FIRST | owners.TXN, "k:a"), (owners.COMMIT,), (owners.TXN, "k:X"), (owners.ABORT,),
               (owners.SPLIT, "k:Y"), (owners.VOID,), (owners.SPLIT, "k:b"), (owners.SPLIT | owners.LAST, "k:c"),
               (owners.TXN, "k:d")]
    owners.put(node, *(owners.record(*fields) for fields in stamped), epoch=7)


def main() -> None:
    folder = HERE / "format11"
    folder.mkdir(exist_ok=True)
    with closing(Cluster(**members.settings(1), journal="64MiB")) as cluster:
        node, backup = cluster.start(), Path(cluster.dir, "backup")
        manifest = {"cluster": cluster.uuid, **fill(node)}
        fill_stamps(node)
        leat(node, "backup", backup)
        shutil.make_archive(str(folder / "backup"), "xztar", backup)
        node.stop()
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps(manifest, indent=1) + "\n", encoding="utf-8")


main()
