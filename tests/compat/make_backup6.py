#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a backup of a service, in tests/compat/backup6, with the build in $LEAT_BUILD."""
import sys
import tarfile
from contextlib import closing

from fixtures import HERE
from cluster import Cluster
from members import run, settings


def main() -> None:
    sys.path.append(str(HERE.parent / "apps"))
    from test_service_cli import call, serve, stop
    (HERE / "backup6").mkdir()
    with closing(Cluster(**settings(1) | {"window": "4MiB", "arena": "16MiB"})) as cluster:
        node = cluster.start()
        run(node, "service", "create", "s", "--segment", "4MiB")
        process = serve(node)
        call(node, 5)
        run(node, "service", "snapshot", "s")
        call(node, 7)
        stop(process)
        run(node, "backup", f"{cluster.dir}/backup", "--service", "s")
        with tarfile.open(HERE / "backup6" / "service.tar.xz", "x:xz") as tar:
            tar.add(f"{cluster.dir}/backup", "backup")


if __name__ == "__main__":
    main()
