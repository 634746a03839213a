#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each part of Leat on the three nodes of `leat cluster up`, of which one is killed.
These tests need no privileges, and fit a default container beside the demo's cluster."""
import contextlib
import json
import os
import subprocess
import sys

from gateways import BUILD, PATIENCE, check, run_tests, wait_for
from cluster import CRIES, LEAT, read_file
from test_local import call, local, ports

LINES = "".join(f"line {number}\n" for number in range(5000))


def status(command):
    return json.loads(command("status", "--json", code=None))


@contextlib.contextmanager
def three_nodes(scratch, *options):
    """Yields `leat cluster` and the nodes' sockets."""
    with local(scratch) as command:
        command("up", *options)
        yield command, {node["node"]: node["socket"] for node in status(command)["nodes"]}
        command("down")
        for node in 1, 2, 3:
            log = read_file(f"{scratch.dir}/local/node{node}.log")
            check(not any(cry in log for cry in CRIES), log)


def failover(scratch, net):
    with three_nodes(scratch, "--net", net) as (command, sockets):
        leader = wait_for(lambda: status(command)["leader"], "a leader")
        follower = ["--socket", sockets[leader % 3 + 1]]
        with subprocess.Popen([LEAT, "append", "--quiet", "--timeout", str(30 * PATIENCE), *follower],
                              stdin=subprocess.PIPE, text=True) as client:
            print(LINES, end="", file=client.stdin, flush=True)
            wait_for(lambda: call(LEAT, "tail", *follower), "the first records")
            command("kill", leader)
            client.communicate(LINES)
        check(client.returncode == 0, "the appends failed")
        command("start", leader)
        for node, socket in sockets.items():
            wait_for(lambda: call(LEAT, "tail", "--from", "start", "--socket", socket) == 2 * LINES,
                     f"each record once, and in order, on node {node}")


def service(scratch):
    with three_nodes(scratch, "--net", "udp") as (command, sockets):
        def leat(*words):
            return call(LEAT, "service", *words, "--socket", sockets[3])

        def serve(node):
            scratch.helpers.append(subprocess.Popen([f"{BUILD}/tests/apps/service_adder", "sum"],
                                                    env=os.environ | {"LEAT_SOCKET": sockets[node]}))
            return scratch.helpers[-1]
        leat("create", "sum")
        first = serve(1)
        check(leat("call", "sum", 5, "--timeout", 30 * PATIENCE) == "5\n", "the first reply")
        serve(2)
        first.kill()
        command("kill", 1)
        check(leat("call", "sum", 2, "--timeout", 30 * PATIENCE) == "7\n", "the reply of the second process")


def gateway_test(kind, write, read):
    """What a stock client writes through one gateway must outlive that gateway and its node."""
    def test(scratch):
        with three_nodes(scratch, "--net", "udp", f"--{kind}-port", 0) as (command, _):
            port = ports(command, kind)
            write(port[1])
            command("kill", 1)
            check((found := read(port[2])) == "tea\n", f"read {found!r}")
    return test


def kcat(port, *words, **options):
    return call("kcat", "-b", f"127.0.0.1:{port}", "-t", "items", *words, **options)


def mariadb(port, statements):
    return call("mariadb", "--no-defaults", "-h", "127.0.0.1", "-P", port, "-N", "-e", statements)


kafka = gateway_test("kafka", lambda port: kcat(port, "-P", input="tea\n"),
                     lambda port: kcat(port, "-C", "-E", "-c", 1))
sql = gateway_test("sql", lambda port: mariadb(port, "CREATE DATABASE shop; CREATE TABLE shop.item (name TEXT); "
                                                     "INSERT INTO shop.item VALUES ('tea')"),
                   lambda port: mariadb(port, "SELECT * FROM shop.item"))
cache = gateway_test("kv", lambda port: call("redis-cli", "-p", port, "SET", "item", "tea"),
                     lambda port: call("redis-cli", "-p", port, "GET", "item"))

TESTS = {"DPDK: appends survive their leader": lambda scratch: failover(scratch, "memif"),
         "UDP: appends survive their leader": lambda scratch: failover(scratch, "udp"),
         "a service survives a node": service,
         "a Kafka client's record survives a node": kafka,
         "a SQL client's row survives a node": sql,
         "a cache client's key survives a node": cache}

if __name__ == "__main__":
    sys.exit(run_tests([(name, test, {"count": 0}) for name, test in TESTS.items()]))
