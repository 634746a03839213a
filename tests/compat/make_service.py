#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""usage: make_service.py FORMAT

Records a node with a service of that format in tests/compat/serviceFORMAT, with the build in $LEAT_BUILD.
"""
import sys
from contextlib import closing

from fixtures import HERE, pack
from cluster import Cluster

sys.path.append(str(HERE.parent / "apps/service"))
from rig import CALL, OPEN, Service, nodes  # noqa: E402

SETTINGS = nodes(1) | {"cluster": "5e1f0c3a-7b54-4d2e-9a10-3c6d8e2f4b71"}


def main(form: int) -> None:
    (HERE / f"service{form}").mkdir()
    with closing(Cluster(**SETTINGS)) as cluster:
        service = Service(cluster, "--format", form)
        service.append(b"ann", kind=OPEN, session=7, number=3600 * 10 ** 9)
        service.append(b"timer 5 %d" % (3 * 10 ** 12), b"key")
        service.do("skip", service.append(b"crash"))
        process = service.serve(version=2)
        service.do("upgrade", 2)
        service.append(b"add 1", kind=CALL, session=7, number=1)
        if form >= 2:  # a call whose deadline has passed
            service.append(b"late", kind=OPEN, session=8, number=3600 * 10 ** 9)
            service.append(b"add 1000", kind=CALL, session=8, number=1, deadline_ns=1)
            service.do("close", 8)
        service.snapshot()
        service.append(b"add 10")
        service.has_totals([2, 22])
        process("stop")
        service.node.stop()
        pack(cluster, HERE / f"service{form}/cluster.tar.xz", arenas=False)


if __name__ == "__main__":
    main(int(sys.argv[1]))
