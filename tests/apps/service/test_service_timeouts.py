# SPDX-License-Identifier: Apache-2.0
"""Each function and command that takes a timeout keeps it. timeouts.c has the table of the functions."""
import os
import subprocess
import time

from rig import Service, check, main, nodes, run, same, until
from cluster import BUILD

# For a timeout of 100 ms. It is below the shortest patience that an inner wait has, which is one second.
LONGEST_MS = 900
# libleat(3) names these: a lease's renewal, and the lookup of a service without a session.
SILENT_EXCEPTIONS = "leat_group_wait", "LEAT_CALLER_QUERIES_ONLY"
COMMANDS = [
    "append", "append --topic t --key k", "txn", "fence default 2", "log create new", "log create new --replicas 3",
    "log move default --to 1", "topic create new --partitions 1", "topic grow t --partitions 2",
    "topic compact compacted", "node wait", "node wait 2", "node drain 1", "node remove 3", "verify --transactions",
    "service create new", "service call s total", "service query s total", "service sessions s", "service snapshot s",
    "service discard s 1", "service skip s 1", "service upgrade s 2", "service resume s", "service close s 1"]


def prepared(cluster):
    service = Service(cluster, name="s")
    node = cluster.nodes[0]
    service.do("create", "--segment", "4MiB")
    service.serve(node)
    run(node, "topic", "create", "t", "--partitions", 1)
    run(node, "topic", "create", "compacted", "--partitions", 1, "--compact")
    run(node, "append", "--topic", "t", data=b"record\n")
    calls = subprocess.Popen([os.path.join(BUILD, "tests/apps/service/timeouts"), node.socket, service.name], text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    cluster.helpers.append(calls)
    same(calls.stdout.readline(), "ready\n", "the program's first line")
    return node, calls


def timed_calls(calls):
    lines = calls.communicate()[0].splitlines()
    check(calls.returncode == 0 and lines, f"the program ended with {calls.returncode}")
    return [(int(ms), rest) for ms, rest in (line.split(" ", 1) for line in lines)]


def timed_command(node, command):
    began = time.monotonic()
    done = run(node, *command.split(), "--timeout", "100ms", data=b"default\tx\n", code=None)
    check(done.returncode != 2, f"{command}: {done.stderr}")
    return int((time.monotonic() - began) * 1000), f"{done.returncode} leat {command}: {done.stderr.decode().strip()}"


def judge(rows):
    print(*(f"# {ms:5} ms {text}" for ms, text in rows), sep="\n")
    same([row for row in rows if row[0] > LONGEST_MS], [], "the overruns")


def without_a_majority(cluster):
    node, calls = prepared(cluster)
    for other in cluster.nodes[1:]:
        other.kill()
    until(lambda: not any(log["leader"] for log in node.answer()["logs"]), "every log to lose its leader")
    judge(timed_calls(calls) + [timed_command(node, command) for command in COMMANDS])


def with_a_silent_node(cluster):
    node, calls = prepared(cluster)
    node.pause()
    try:
        rows = timed_calls(calls)
    finally:
        node.go_on()
    judge([row for row in rows if not any(call in row[1] for call in SILENT_EXCEPTIONS)])


if __name__ == "__main__":
    main((without_a_majority, nodes()), (with_a_silent_node, nodes(1)))
