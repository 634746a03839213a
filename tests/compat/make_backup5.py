#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records two backups of format 5, in tests/compat/backup5, with the build in $LEAT_BUILD.

One has two runs and a completion. The other has a Kafka commit that awaits its marker.
"""
import sys
import tarfile
from contextlib import closing

from fixtures import HERE
from cluster import CALM, Cluster
from members import settings
from test_backup_cut import undecided_at_the_cut


def main() -> None:
    sys.path.append(str(HERE.parent / "apps" / "kafka"))
    from test_cut import between_two_markers, nodes
    (HERE / "backup5").mkdir()
    for name, make, arguments in (("completions", undecided_at_the_cut, settings()),
                                  ("decisions", between_two_markers, nodes() | CALM)):
        with closing(Cluster(**arguments)) as cluster, tarfile.open(HERE / "backup5" / f"{name}.tar.xz", "x:xz") as tar:
            tar.add(make(cluster), "backup")


if __name__ == "__main__":
    main()
