#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records the backup of a topic with a purged tombstone, in tests/compat/purged, with the build in $LEAT_BUILD.

The consumer `slow` has missed that deletion. The consumer `within` began later, and has read one record.
"""
import shutil
from contextlib import closing
from pathlib import Path

from fixtures import HERE, leat
import members
from cluster import Cluster
from test_compaction import Table
from test_readers import overtake


def main() -> None:
    with closing(Cluster(**members.settings(1))) as cluster:
        node, dest = cluster.start(), Path(cluster.dir, "backup")
        table = Table(node, "--tombstone-age", "1ms")
        table.write(node, ["gone", "first", "second"], width=1)
        members.run(node, "tail", "--topic", "t", "--consumer", "slow")
        table.write(node, ["gone"], deletes=lambda key: True)
        overtake(node, table)
        members.run(node, "tail", "--topic", "t", "--consumer", "within", "--count", 1)
        leat(node, "backup", dest, "--topic", "t")
        shutil.make_archive(str(HERE / "purged" / "backup"), "xztar", dest)


if __name__ == "__main__":
    main()
