#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a node with a service of format 1 in tests/compat/service1, with the build in $LEAT_BUILD."""
import sys
from contextlib import closing

from fixtures import HERE, pack
from cluster import Cluster

sys.path.append(str(HERE.parent / "apps/service"))
from rig import CALL, OPEN, Service, nodes  # noqa: E402

SETTINGS = nodes(1) | {"cluster": "5e1f0c3a-7b54-4d2e-9a10-3c6d8e2f4b71"}


def main() -> None:
    (HERE / "service1").mkdir()
    with closing(Cluster(**SETTINGS)) as cluster:
        service = Service(cluster)
        service.append(b"ann", kind=OPEN, session=7, number=3600 * 10 ** 9)
        service.append(b"timer 5 %d" % (3 * 10 ** 12), b"key")
        service.do("skip", service.append(b"crash"))
        process = service.serve(version=2)
        service.do("upgrade", 2)
        service.append(b"add 1", kind=CALL, session=7, number=1)
        service.snapshot()
        service.append(b"add 10")
        service.has_totals([2, 22])
        process("stop")
        service.node.stop()
        pack(cluster, HERE / "service1/cluster.tar.xz", arenas=False)


if __name__ == "__main__":
    main()
