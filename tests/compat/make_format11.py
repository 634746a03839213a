#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a cluster in storage format 11 and its backup of format 4, in tests/compat/format11, with the
build in $LEAT_BUILD.

A compacted topic with a long name has grown. It has a tombstone, a creation time, a consumer and a
group, and its first partition is trimmed. Log 0 has a BASE frame with a digest.
The topic "t" has every kind of stamp, an open transaction, and an owner epoch in a BASE frame.
The log "tiered" is sparse and trimmed. Its stored segments have two history ids, and are in objects.tar.xz.
"""
import json
import shutil
from contextlib import closing
from pathlib import Path
from typing import Any

from fixtures import HERE, digest, leat, pack, read_log, records
import members
import test_owners as owners
from cluster import Cluster, Node, check, library
from objects import Keeper, Store
from test_tiering import dropped, tiered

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


def fill_tiered(node: Node, store: Store) -> dict[str, Any]:
    log = tiered(node, "--sparse", name="tiered")
    leat(node, "append", "--log", log, data=records("tiered", 0, 140))
    dropped(node, log)
    check(library().lib.leat_log_new_history(node.socket.encode(), log, None, 0) == 0, "a new history id")
    leat(node, "append", "--log", log, data=records("tiered", 140, 260))
    dropped(node, log)
    leat(node, "log", "trim", log, "--position", members.MIB)
    members.until(lambda: node.now(log)["base"] == members.MIB, "the trim")
    check(len({Path(name).parent for name in store.segments()}) == 2, "the objects of two histories")
    rows, state = read_log(node, log), node.now(log)
    return {"log": log, "first": rows[0]["offset"], "end": 260, "digest": digest(rows),
            "state": {key: state[key] for key in ("base", "local_start", "stored_end")}}


def pack_objects(store: Store, scratch: Path, archive: Path) -> None:
    for name in store.names():
        (scratch / name).parent.mkdir(parents=True, exist_ok=True)
        (scratch / name).write_bytes(store.request("GET", name))
    shutil.make_archive(str(archive), "xztar", scratch)


def main() -> None:
    folder = HERE / "format11"
    folder.mkdir(exist_ok=True)
    with closing(Cluster(**members.settings(1), journal="64MiB")) as cluster:
        node, backup = cluster.start(), Path(cluster.dir, "backup")
        manifest = {"cluster": cluster.uuid, **fill(node)}
        fill_stamps(node)
        store = Store()
        keeper = Keeper(node, store)
        manifest["tiered"] = fill_tiered(node, store)
        leat(node, "backup", backup)
        shutil.make_archive(str(folder / "backup"), "xztar", backup)
        keeper.stop()
        node.stop()
        pack_objects(store, Path(cluster.dir, "objects"), folder / "objects")
        pack(cluster, folder / "cluster.tar.xz", arenas=False)
    (folder / "cluster.json").write_text(json.dumps(manifest, indent=1) + "\n", encoding="utf-8")


main()
