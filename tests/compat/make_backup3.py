#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a backup of format 3, in tests/compat/backup3, with the build in $LEAT_BUILD.

Its log has two spans with a gap between them, and a consumer whose commits have stamps.
"""
from contextlib import closing
from pathlib import Path

from fixtures import leat, record_backup
import members
from cluster import Cluster
from test_backup import append, new_log, records, texts, trim_all


def main() -> None:
    with closing(Cluster(**members.settings(1))) as cluster:
        node, dest = cluster.start(), Path(cluster.dir, "backup")
        new_log(node, "orders", "first", "second")
        early = records(node, "orders")
        leat(node, "backup", dest)
        append(node, "orders", ["x" * 50000] * 21)
        append(node, "orders", ["third", "fourth"])
        trim_all(node, "orders")
        members.run(node, "tail", "orders", "--consumer", "billing", "--count", len(texts(node, "orders")) - 1)
        leat(node, "backup", dest)
        late = [[row["offset"], row["time_ns"], len(row["data"])] for row in records(node, "orders")]
        record_backup(dest, "backup3", {"early": early, "late": late})


if __name__ == "__main__":
    main()
