# SPDX-License-Identifier: Apache-2.0
"""sarama, kafka-go and Flink's exactly-once sink, while each gateway is killed in turn."""
import subprocess
import sys
from functools import partial
from pathlib import Path

from brokers import PATIENCE, check, equal, leat, nodes, wait_for
from programs import CLIENTS, java, run
from gateways import run_gateway_tests
from toolchains import go_tool, jdk_tool


def kill_each(brokers, topics, clients, meanwhile=lambda: None):
    """Every topic must gain committed records before each kill, and while that gateway is dead."""
    def advance(alive):
        for partition in map(alive.follow, topics):
            def has_passed(goal=partition.seek().offset + 40):
                check(all(client.poll() is None for client in clients), "a client has ended")
                return partition.seek(is_committed=True).offset > goal
            wait_for(has_passed, f"progress in {partition.topic}", 180, every=0.2)

    for gateway in brokers.gateways:
        advance(brokers)
        gateway.kill()
        meanwhile()
        advance(brokers.without(gateway))
        gateway.start()


def numbers(brokers, topic):
    return list(map(int, brokers.kcat("-C", "-e", "-t", topic).split()))


def go_clients(cluster):
    """sarama 1.45 takes its request versions from its setting, and the latest negotiates. No producer is idempotent."""
    latest, old, go = f"{cluster.dir}/latest", f"{cluster.dir}/old", partial(run, cwd=f"{CLIENTS}/go")
    for program, module in (latest, "go.mod"), (old, "sarama-1.45/go.mod"):
        go(*go_tool(), "build", "-buildvcs=false", f"-modfile={module}", "-o", program, ".")
    equal(go(*go_tool(), "vet", ".") + go(*go_tool("gofmt"), "-l", "."), "")
    brokers, kinds = leat(cluster, lease_ms=3000), {"2.4.0": old, "3.6.0": old, "4.3.1": latest, "kafka-go": latest}
    equal({brokers.create(kind).error for kind in kinds}, {"OK"})
    clients = [subprocess.Popen([program, brokers.address, kind, kind], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
               for kind, program in kinds.items()]
    cluster.helpers += clients
    wait_for(lambda: all(brokers.committed(kind, kind).offset > 0 for kind in kinds), "the groups", 120, every=0.2)
    kill_each(brokers, kinds, clients)
    for kind, client in zip(kinds, clients):
        count = int(client.communicate(timeout=120 * PATIENCE)[0])
        equal(list(dict.fromkeys(numbers(brokers, kind))), list(range(count)))


def flink(cluster):
    """The job also fails at each kill. A transaction that it does not find and abort would block the topic."""
    *jvm, path = java("flink")
    run(jdk_tool("javac"), "-Xlint:all,-classfile,-path", "-Werror", "-cp", path, "-d", cluster.dir,
        f"{CLIENTS}/flink/Numbers.java")
    brokers, topics, failure = leat(cluster, lease_ms=3000), ["INCREMENTING", "POOLING"], Path(cluster.dir, "fail")
    equal({brokers.create(topic).error for topic in topics}, {"OK"})
    job = subprocess.Popen([*jvm, f"{path}:{cluster.dir}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                            f"-Djava.io.tmpdir={cluster.dir}", "Numbers", brokers.address, failure])
    cluster.helpers.append(job)

    def fail():
        failure.touch()
        wait_for(lambda: not failure.exists(), "the job to fail", 120, every=0.1)
    kill_each(brokers, topics, [job], fail)
    job.kill()
    for topic in topics:
        stored = list(map(int, brokers.follow(topic).values()))
        equal(stored, list(range(max(len(stored), 100))))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("sarama and kafka-go lose nothing", go_clients, nodes()),
                                ("Flink writes exactly once with both naming strategies", flink, nodes())]))
