#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a node and its backup in tests/compat/format14, with the build in $LEAT_BUILD.

The service has runs of commands and of output, and an open session with direct replies in its snapshot.
"""
import hashlib
import json
import sys
import tarfile
from contextlib import closing

from fixtures import HERE, pack
from cluster import Cluster

sys.path.append(str(HERE.parent / "apps/service"))
from rig import Service, nodes, run  # noqa: E402
from test_topics import records  # noqa: E402

FOLDER = HERE / "format14"
SETTINGS = nodes(1) | {"cluster": "0b7d54e2-91c6-4f3a-8d27-6a4e1c9f5b08"}
CALLS = 100


def digest(service: Service) -> str:
    """Of the commands and the output, as ordinary readers get them."""
    rows = [[row.get(field) for field in ("offset", "time_ns", "key", "headers", "data", "data_base64")]
            for part in ("in", "out") for row in records(service.node, "--log", f"{service.name}.{part}.0")]
    return hashlib.sha256(json.dumps(rows, sort_keys=True).encode()).hexdigest() + "\n"


def main() -> None:
    FOLDER.mkdir()
    with closing(Cluster(**SETTINGS)) as cluster:
        service = Service(cluster)
        process, logged, direct = service.serve(), service.caller(), service.caller(label="direct", direct=True)
        for caller in logged, direct:
            caller("pipeline", CALLS, "add 1")
        service.snapshot()
        direct("pipeline", CALLS, "add 1")
        service.has_totals(range(1, 3 * CALLS + 1))
        for caller in logged, direct:
            caller.kill()
        process("stop")
        (FOLDER / "records.sha256").write_text(digest(service))
        run(service.node, "backup", f"{cluster.dir}/backup", "--service", service.name)
        with tarfile.open(FOLDER / "backup.tar.xz", "x:xz") as tar:
            tar.add(f"{cluster.dir}/backup", "backup")
        service.node.stop()
        pack(cluster, FOLDER / "cluster.tar.xz", arenas=False)


if __name__ == "__main__":
    main()
