#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat cluster up --sql --kv --kafka --grpc, and the manual's commands for them."""
import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import time

from gateways import PATIENCE, check, run_tests
from cluster import LEAT, read_file, skip_unless_root, wait_for

KEEPER = os.path.join(os.path.dirname(LEAT), "..", "apps", "keeper", "leat-keeper")
PAGES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs", "gateways")


def call(*words, code=0, **options):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=120 * PATIENCE, check=False,
                          **options)
    check(code in (None, done.returncode), f"{words}: exit {done.returncode}: {done.stdout} {done.stderr}")
    return done.stdout + done.stderr * bool(code)


@contextlib.contextmanager
def local(cluster):
    path = os.path.join(cluster.dir, "local")
    try:
        yield lambda *words, **options: call(LEAT, "cluster", *words, "--dir", path, **options)
    finally:
        call(LEAT, "cluster", "down", "--purge", "--dir", path)
    check(not os.path.exists(path), "--purge left files")


def ports(command, kind):
    nodes = json.loads(command("status", "--json", code=None))["nodes"]  # it fails during an election
    return {node["node"]: int(node[kind].split(":")[1]) for node in nodes if kind in node}


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def lifecycle(cluster):
    with local(cluster) as command, socket.create_server(("127.0.0.1", 0)) as taken:
        command("up", "--net", "udp", "--kv-port", 0)
        check("mariadb -h 127.0.0.1 -P " in command("up", "--sql-port", 0), "a hint for the new gateway")
        sql, kv = ports(command, "sql"), ports(command, "kv")
        check(list(sql) == list(kv) == [1, 2, 3], f"{sql} {kv}")
        call("redis-cli", "-p", kv[1], "SET", "kept", "yes")
        command("kill", 1)
        check(list(ports(command, "sql")) == [2, 3] and not listens(sql[1]) and not listens(kv[1]),
              "the gateways end with their node")
        command("start", 1)
        command("add")
        for port in ports(command, "kv").values():
            check(call("redis-cli", "-p", port, "GET", "kept") == "yes\n", "the value through each node")
        check(list(ports(command, "sql")) == [1, 2, 3, 4], "a new node gets gateways")
        command("stop", 1)
        said = command("up", "--kv-port", taken.getsockname()[1], code=1)
        check("leat-kv of node 1 did not start" in said and "--kv-port" in said, said)
        check("expected 0 to" in command("up", "--kv-port", 70000, code=2), "a port out of range")


def recovered(cluster):
    with local(cluster) as command:
        command("up", "--net", "udp", "--kv-port", 0)
        call("redis-cli", "-p", ports(command, "kv")[1], "SET", "kept", "yes")
        command("down")
        config = os.path.join(cluster.dir, "local", "node1.yaml")
        call(LEAT, "recover", "--config", config, "--lost", "2,3", "--yes")
        command("start", 1)
        check(call("redis-cli", "-p", ports(command, "kv")[1], "GET", "kept") == "yes\n", "the survivor's gateway")


def idle(cluster):
    """Each poll is a connection, so the node's count of those measures the idle time."""
    def leat(*words):
        return call(LEAT, *words, "--config", os.path.join(cluster.dir, "local", "node1.yaml"))

    def await_polls_without_a_read():
        deadline, reads, first = time.monotonic() + 30 * PATIENCE, None, 0
        while time.monotonic() < deadline:
            control = json.loads(leat("status", "--json"))["control"]
            if control["catalogue_reads"] != reads:
                reads, first = control["catalogue_reads"], control["accepted"]
            if control["accepted"] - first > 150:
                return reads
            time.sleep(0.2)
        return check(False, f"the reads do not end: {reads}")

    with local(cluster) as command:
        command("up", "--nodes", 1, "--net", "udp", "--kv-port", 0, "--sql-port", 0, "--kafka-port", 0,
                "--grpc-port", 0)
        leat("topic", "create", "prices", "--partitions", 2, "--compact")
        node = json.loads(command("status", "--json"))["nodes"][0]
        check(node["grpc"].startswith("127.0.0.1:"), f"leat-grpc runs: {node}")
        with subprocess.Popen([KEEPER, "--socket", node["socket"], "--interval-ms", "50"]) as keeper:
            try:
                reads = await_polls_without_a_read()
                leat("topic", "create", "orders", "--partitions", 1)
                check(await_polls_without_a_read() > reads, "a change is read")
                check('"orders"' in call("kcat", "-L", "-b", node["kafka"]), "leat-kafka lists the new topic")
                check(keeper.poll() is None, "the keeper runs")
            finally:
                keeper.terminate()


def kafka_follows(cluster):
    """Neither a transfer nor a node's death changes the catalogue."""
    with local(cluster) as command:
        command("up", "--net", "udp", "--kafka-port", 0)
        nodes = json.loads(command("status", "--json"))["nodes"]
        call(LEAT, "topic", "create", "orders", "--partitions", 1, "--socket", nodes[0]["socket"])

        def partition():
            topics = json.loads(call("kcat", "-L", "-J", "-b", nodes[0]["kafka"]))["topics"]
            return next((one for topic in topics for one in topic["partitions"]), {})

        for node in nodes[1], nodes[0]:
            call(LEAT, "transfer", "--log", "orders.0", "--to", node["node"], "--socket", node["socket"])
            wait_for(lambda: partition().get("leader") == node["node"], "the partition at its log's leader", 30)
        wait_for(lambda: len(partition()["isrs"]) == 3, "three replicas in sync", 30)
        command("kill", 3)
        wait_for(lambda: len(partition()["isrs"]) == 2, "two replicas in sync", 30)


def first_example(cluster, page):
    """In a network namespace, where the default ports are free. Returns the output."""
    skip_unless_root()
    commands = "\n".join(re.findall(r"^    \$ (.*)", read_file(os.path.join(PAGES, page)).split("\n## ")[0], re.M))
    script = f"ip link set lo up\ntrap 'leat cluster down --purge >/dev/null' EXIT\n{commands}\n"
    out = call("unshare", "--net", "sh", "-ec", script,
               env={"PATH": f"{os.path.dirname(LEAT)}:/usr/sbin:/usr/bin", "HOME": cluster.dir})
    check(not os.path.exists(os.path.join(cluster.dir, ".local/state/leat/cluster")), "the cluster is left behind")
    return out


def manual_sql(cluster):
    check((out := first_example(cluster, "sql.md")).endswith("\nid\tnote\n1\thello\n"), out)


def manual_kafka(cluster):
    check((out := first_example(cluster, "kafka.md")).endswith("\nhello\nhello\n"), out)


TESTS = [("gateways start and stop with their nodes", lifecycle, {"count": 1}),
         ("the survivor of a forced recovery starts with its gateways", recovered, {"count": 1}),
         ("idle gateways and keepers do not read the catalogue", idle, {"count": 1}),
         ("leat-kafka follows leaders and dead nodes", kafka_follows, {"count": 1}),
         ("the manual's SQL commands work", manual_sql, {"count": 1}),
         ("the manual's Kafka commands work", manual_kafka, {"count": 1})]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
