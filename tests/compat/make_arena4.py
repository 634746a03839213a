#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a killed node with folded arenas in tests/compat/arena4, with the build in $LEAT_BUILD."""
import json
import os
import struct
from contextlib import closing
from pathlib import Path

from fixtures import HERE, digest, leat, pack, read_log, set_boot_id
from cluster import Cluster, check
from members import until
from test_sparse import feed, idle_after, lines, memory_of

LOGS = "a", "b"
SEGMENT_BYTES = 1 << 20


def main() -> None:
    with closing(Cluster(**idle_after("1h", budget="11MiB"))) as cluster:
        set_boot_id(cluster, os.path.join(os.environ["LEAT_BUILD"], "tests/compat/libboot_id.so"))
        node = cluster.start()
        logs = [leat(node, "log", "create", name, "--sparse", "--segment", SEGMENT_BYTES, "--arena", "4MiB")[0]["log"]
                for name in LOGS]
        feed(node, logs, lines(700, "a", 10000))
        until(lambda: memory_of(node)["folded"] == len(logs), "all fold")
        feed(node, logs, lines(500, "b", 10000))
        digests = {log: digest(read_log(node, log)) for log in logs}
        node.kill()
        for log in logs:
            arena = next(Path(node.arena).glob(f"*/log-{log}.arena")).read_bytes()
            version, end, fold = struct.unpack_from("<8xI116xQ568xQ", arena)
            check((version, fold, end // SEGMENT_BYTES) == (4, 1, 1), "the second segment must use the first's place")
        (HERE / "arena4").mkdir()
        pack(cluster, HERE / "arena4/cluster.tar.xz", arenas=True)
    manifest = {"cluster": cluster.uuid, "nodes": [node.id], "digests": digests}
    (HERE / "arena4/cluster.json").write_text(json.dumps(manifest) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
