# SPDX-License-Identifier: Apache-2.0
"""The gateways of a release that reads only format 1 of kafka-state are upgraded one at a time."""
import importlib
import sys

from wire import ROOT
from brokers import Cluster, equal, leat, nodes, only
from gateways import Gateway, check, program, run_gateway_tests
from members import ask, until
from test_logins import acl, acls, login, users

sys.path.append(ROOT + "/tests/compat")
PROGRAM = "apps/kafka/leat-kafka"


def restart(gateway: Gateway, path: str) -> Gateway:
    gateway.stop()
    gateway.program = path
    return gateway.spawn()


def format_2_waits_for_the_last_gateway(cluster: Cluster) -> None:
    old = str(importlib.import_module("release_build").release_build("2d2b54e3", [PROGRAM]) / PROGRAM)
    brokers = leat(cluster, "--snapshot-bytes", "1MiB")
    for gateway in brokers.gateways[1:]:
        restart(gateway, old).ready()
    equal((brokers.create("t").error, brokers.create("u", replicas=4).error), ("OK", "INVALID_REPLICATION_FACTOR"))
    root, = users(brokers, "root")
    group = next(key for key in map(str, range(100)) if root("find_coordinator", 2, key=key).port == brokers.ports[0])
    filler = [{"name": "t", "partitions": [{"offset": 7, "metadata": "x" * 4000}] * 100}]
    until(lambda: only(root("offset_commit", group=group, topics=filler)).error == "OK" and
          ask(cluster.nodes[0], "log", "info", "kafka-state")["base"] > 0, "a snapshot and a trim")
    for gateway in brokers.gateways[1:]:
        equal(root("create_acls", acls=[acl("ann", "g")]).results[0].error, "UNSUPPORTED_VERSION")
        restart(gateway, old).ready()
        restart(gateway, program("kafka")).ready()
    equal(root("create_acls", acls=[acl("ann", "g")]).results[0].error, "OK")
    equal(acls(login(brokers.ports[2], "root"), type=3), {("g", "User:ann", 3)})
    equal(only(root("offset_fetch", 5, group=group, topics=[{"name": "t", "partitions": [0]}])).offset, 7)
    late = restart(brokers.gateways[2], old)
    check(late.process.wait(60) == 1 and "cannot follow the log" in late.said(), late.said())
    late.process = None


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("format 2 waits for all gateways", format_2_waits_for_the_last_gateway, nodes(3))]))
