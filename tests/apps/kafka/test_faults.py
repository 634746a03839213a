# SPDX-License-Identifier: Apache-2.0
"""Checked Kafka load under faults, and across a backup. $LEAT_ROUNDS repeats the faults."""
import contextlib
import os
import random
import subprocess
import sys
import time

from brokers import check, equal, leat, nodes
from load import PARTITIONS, Load
from programs import CLIENTS, python_libraries
from cluster import Cluster
from gateways import run_gateway_tests
from links import cut, enter_namespace, mend
from members import healthy, move, run, until
from toolchains import interpreter


def faults(cluster, gateway, topic):
    """Each is a name, its beginning and its end."""
    node, others = gateway.node, [each.id for each in cluster.nodes if each is not gateway.node]
    return [("a gateway's death", gateway.kill, gateway.start), ("a gateway's stop", gateway.stop, gateway.start),
            ("a gateway's pause", gateway.pause, gateway.go_on), ("a node's death", node.kill, node.start),
            ("a power cut", node.power_cut, node.start), ("a node's pause", node.pause, node.go_on),
            ("a partition", lambda: cut(cluster, *((node.id, other) for other in others)), mend),
            ("a cut link", lambda: cut(cluster, (node.id, random.choice(others))), mend),
            ("a move", lambda: move(node, f"{topic}.0", random.sample(others, 3)), mend),
            ("a move of the state", lambda: move(node, "kafka-state", random.sample(others, 3)), mend)]


def under_faults(cluster):
    """Each fault hits the owner of a partition. confluent-kafka copies the topic meanwhile."""
    brokers = leat(cluster, "--unhealthy-ms", "2000", "--timeout-ms", "10000", lease_ms=3000)
    copy = brokers.topic(len(PARTITIONS)).topic
    with Load(brokers) as load:
        cluster.helpers.append(subprocess.Popen(
            [interpreter(), f"{CLIENTS}/pipeline.py", brokers.address, load.topic, copy],
            env={"PYTHONPATH": python_libraries()}))
        load.await_turns("at the start")
        kinds = range(len(faults(cluster, brokers.gateways[0], load.topic)))
        for kind in (each for _ in range(int(os.environ.get("LEAT_ROUNDS", 1)))
                     for each in random.sample(kinds, len(kinds))):
            gateway, began = brokers.at(brokers.leader(load.topic).port), time.monotonic()
            name, begin, end = faults(cluster, gateway, load.topic)[kind]
            begin()
            load.await_turns(f"during {name} at node {gateway.node.id}")
            print(f"# {name}: {time.monotonic() - began:.1f} s", flush=True)
            end()
            healthy(gateway.node)
            until(lambda: all(each.metric("brokers") == len(brokers.ports) for each in brokers.gateways), "the leases")
            load.await_turns(f"after {name} at node {gateway.node.id}")
        load.stop()
    for i, stored in enumerate(load.audit(brokers)):
        equal(stored, sorted(load.due[i].items()))
        equal(load.seen[i], stored[:len(load.seen[i])])
        until(lambda: brokers.kcat("-C", "-e", "-t", copy, "-p", str(i)).count("\n") >= len(stored), "the copy", 120)
        equal(brokers.follow(copy, i).values(), [value for _, value in stored])
    print(f"# {sum(map(len, load.due))} records, {load.turns['t0'] + load.turns['t1']} transactions", flush=True)


def backup_under_load(cluster):
    with Load(leat(cluster)) as load:
        backups = {}
        for number in range(5):
            load.await_turns("before a backup")
            path = os.path.join(cluster.dir, f"backup{number}")
            backups[path] = [set(each.copy().items()) for each in load.due]
            run(cluster.nodes[number % 3], "backup", path)
        load.stop()
    for path, before in backups.items():
        with contextlib.closing(Cluster(**nodes(1))) as other:
            run(other.start(), "restore", path, "--replicas", 1)
            for i, stored in enumerate(load.audit(leat(other))):
                check(before[i] <= set(stored) <= set(load.due[i].items()), f"partition {i} of {path} differs")


if __name__ == "__main__":
    python_libraries()  # the namespace has no network
    enter_namespace()
    sys.exit(run_gateway_tests([("kf16 a backup under load holds whole transactions", backup_under_load, nodes()),
                                ("no record is lost, repeated or reordered under faults", under_faults, nodes(5))]))
