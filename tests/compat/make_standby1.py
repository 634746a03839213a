#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records standby1/: a standby's directory of format 1, and its cut as `leat standby status` shows it."""
import json
import sys
import tarfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "system"))
from cluster import Cluster, watched  # noqa: E402
from members import create, run, settings  # noqa: E402
from sites import Host, Server, found  # noqa: E402
from test_backup import append, trim_all  # noqa: E402


def record(cluster: Cluster, folder: Path) -> None:
    node = found(cluster)
    create(node, "trimmed")
    append(node, "default", ["one", "two"])
    append(node, "trimmed", ["x" * 50000] * 30)
    trim_all(node, "trimmed")
    append(node, "trimmed", ["y" * 50000] * 20)
    run(node, "txn", data=b"default\tinput\ntrimmed\toutput\n")
    host = Host(cluster).follow(Server(node))
    host.catch_up()
    host.stop()
    cut = host.status(code=1)["cut"]
    del cut["age_ns"], cut["unread_bytes"]
    folder.mkdir(exist_ok=True)
    (folder / "expected.json").write_text(json.dumps({"cluster": cluster.uuid, "cut": cut}, indent=1) + "\n")
    with tarfile.open(folder / "directory.tar.xz", "w:xz") as archive:
        archive.add(host.dir, host.dir.name)


if __name__ == "__main__":
    with watched(settings(1)) as main:
        record(main, Path(__file__).with_name("standby1"))
