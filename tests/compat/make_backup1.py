#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a backup of format 1, in tests/compat/backup1, with the build in $LEAT_BUILD.

It has two runs, a trimmed log, an empty one, a deleted one, and one with a fence, a grant and a retention.
"""
from contextlib import closing
from pathlib import Path

from fixtures import leat, record_backup, records, restorable
import members
from cluster import Cluster


def main() -> None:
    with closing(Cluster(**members.settings(1))) as cluster:
        node, dest = cluster.start(), Path(cluster.dir, "backup")
        for log in "orders", "trimmed", "empty", "deleted":
            members.create(node, log)
        for log, count in ("default", 3), ("orders", 10), ("trimmed", 40), ("deleted", 2):
            leat(node, "append", "--log", log, data=records(log, 0, count))
        leat(node, "log", "trim", "trimmed", "--position", members.MIB)
        members.until(lambda: leat(node, "log", "info", "trimmed")[0]["base"] > 0, "the trim")
        leat(node, "backup", dest)
        leat(node, "append", "--log", "orders", data=records("orders", 10, 20))
        leat(node, "log", "allow", "orders", "user:65530:read")
        leat(node, "log", "configure", "orders", "--retention-bytes", "8MiB")
        leat(node, "fence", "orders", 7)
        logs = {log: restorable(node, log) for log in ("default", "orders", "trimmed", "empty", "deleted")}
        leat(node, "log", "rm", "deleted", "--yes")
        leat(node, "backup", dest)
        record_backup(dest, "backup1", logs)


if __name__ == "__main__":
    main()
