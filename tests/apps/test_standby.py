#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A service and a Kafka group resume at the cut after a standby's promotion (docs/internals/promotion.md)."""
import itertools
import sys
import time
from pathlib import Path

sys.path += [str(Path(__file__).with_name(name)) for name in ("kafka", "service")]
from brokers import Brokers, equal, nodes  # noqa: E402
from cluster import PATIENCE, Cluster, Node, run_tests, slow  # noqa: E402
from followers import Follower  # noqa: E402
from gateways import Gateway  # noqa: E402
from members import healthy, run  # noqa: E402
from promotions import SMALL, end, following, found  # noqa: E402
from rig import Service  # noqa: E402

NUMBERS = itertools.count()


def kafka(node: Node) -> Brokers:
    gateway = Gateway(node, "kafka", "--lease-ms", str(int(1000 * PATIENCE))).start()
    return Brokers(node.cluster, [gateway.port], [gateway])


def write(node: Node, topic: str, count: int) -> list[bytes]:
    values = [b"v%d\n" % number for number in itertools.islice(NUMBERS, count)]
    run(node, "append", "--topic", topic, data=b"".join(values))
    return values


def a_disaster_with_a_service_and_a_kafka_group(cluster: Cluster) -> None:
    main, old = found(cluster), cluster.nodes[0]
    service, brokers, early, late = Service(cluster), kafka(old), Follower("t"), Follower("t")
    run(old, "topic", "create", "t", "--partitions", 1, *SMALL)
    process = service.serve()
    service.call("add 5")
    service.snapshot()
    equal(service.call("add 2"), "7")
    kept = write(old, "t", 28)
    early.run(old, 20)
    equal(brokers.commit("group", "t", 20), "OK")
    with following(main, *range(11, 11 + len(cluster.nodes))) as site:
        site.await_cut(time.time_ns())
        end(*site.followers.values())
        write(old, "t", 52)
        late.run(old)
        equal((service.call("add 100"), brokers.commit("group", "t", 80)), ("107", "OK"))
        end(process.process, brokers.gateways[0].process)
        main.lose()

        equal(site.promote()["t.0"]["next_offset"], 28)
        kept += write(site.node, "t", 72)
        equal((early.audit(site.node), late.audit(site.node)), ([], [(0, 28)]))
        service, brokers = Service(site.cluster, name=service.name), kafka(site.node)
        service.serve()
        equal(service.call("add 1"), "8")
        equal(brokers.committed("group", "t").offset, 20)
        equal(brokers.leader("t").values(), kept)
        healthy(site.node)


TESTS = [
    ("a disaster with a service and a Kafka group", a_disaster_with_a_service_and_a_kafka_group, nodes(1)),
    (slow("a disaster with three nodes on each site"), a_disaster_with_a_service_and_a_kafka_group, nodes(3)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
