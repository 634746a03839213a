#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The audit log. Needs root, to be other users."""
import datetime
import json
import os
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import LEAT, as_user, check, run_tests, wait_for, write_file
from members import ask, run, settings, until

READER, STRANGER, OUTSIDER = 65531, 65530, 65529
CLIENTS = f"clients: {{uids: [{READER}, {STRANGER}]}}\n"


def start(cluster, section):
    os.chmod(cluster.dir, 0o755)
    for node in cluster.nodes:
        write_file(node.config, f"log: {section}\n".replace("FILE", audit_path(node)), "a")
    return cluster.start()


def audit_path(node):
    return os.path.join(node.cluster.dir, f"audit{node.id}.log")


def lines(path):
    with open(path, encoding="ascii") as file:
        return [json.loads(line) for line in file if line.endswith("\n")]


def expect(node, /, **fields):
    def matching():
        return [line for line in lines(audit_path(node)) if fields.items() <= line.items()]
    wait_for(matching, f"an audit line with {fields}")
    return matching()[-1]


def actions(cluster):
    began = time.time()
    start(cluster, "{audit: FILE}")
    one, two, _ = cluster.nodes
    log = ask(two, "log", "create", "orders")["log"]
    line = expect(two, action="log create", result="ok", uid=0, node=2, name="orders", log=log)
    when = datetime.datetime.fromisoformat(line["time"].replace("Z", "+00:00")).timestamp()
    check(began - 1 <= when <= time.time() + 1 and line["pid"] > 0, f"{line}")
    run(two, "log", "allow", "orders", f"user:{READER}:read")
    expect(two, action="log allow", result="ok", log=log, grants=[f"user:{READER}:read"])
    run(two, "log", "configure", "orders", "--retention-bytes", "64MiB")
    expect(two, action="log configure", retention_bytes=64 << 20)
    run(two, "log", "create", "orders", code=1)
    expect(two, action="log create", result="failed", error="LEAT_EEXISTS")
    run(two, "topic", "create", "t" * 249, "--partitions", 1)
    expect(two, action="topic create", result="ok", name="t" * 249, partitions=1)
    run(one, "node", "add", "127.0.0.99")
    expect(one, action="node add", result="ok", target_node=4, address="127.0.0.99")
    count = len(lines(audit_path(two)))
    run(two, "append", "--log", "orders", data=b"a record\n")
    run(two, "tail", "orders", enter=as_user(READER))
    run(two, "status")
    check(len(lines(audit_path(two))) == count, f"allowed use is not audited: {lines(audit_path(two))[count:]}")
    os.rename(audit_path(two), audit_path(two) + ".1")
    run(two, "log", "rm", "orders", "--yes")
    wait_for(lambda: os.path.exists(audit_path(two)) and lines(audit_path(two)), "a line in a new file")
    check([line["action"] for line in lines(audit_path(two))] == ["log rm"], "a rotated file is replaced")


def refusals(cluster):
    node = start(cluster, "{audit: FILE}")
    run(node, "log", "allow", "default", f"user:{READER}:read")
    for uid, words, action, error in (
            (STRANGER, ["tail"], "log read", "LEAT_EACCESS"),
            (READER, ["append"], "log append", "LEAT_EACCESS"),
            (READER, ["log", "trim", "default", "--position", "9"], "log trim", "LEAT_EACCESS"),
            (READER, ["node", "drain", "1"], "node drain", "LEAT_EPERM"),
            (OUTSIDER, ["status"], "status", "LEAT_EPERM")):
        check(run(node, *words, code=None, data=b"x\n", enter=as_user(uid)).returncode != 0, f"{words} by {uid}")
        expect(node, uid=uid, action=action, result="refused", error=error)

    run(node, "log", "allow", "default", f"user:{STRANGER}:append")
    append = subprocess.Popen([*as_user(STRANGER), LEAT, "append", "--socket", node.socket], stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    cluster.helpers.append(append)
    append.stdin.write(b"before\n")
    append.stdin.flush()
    until(lambda: node.now()["next_offset"] == 1, "the first record")
    run(node, "log", "allow", "default", "nobody")
    append.communicate(b"after\n")
    expect(node, uid=STRANGER, action="log append", result="refused", log=1, count=1, pid=append.pid)


FLOOD = """
import socket, struct, sys
for _ in range(1000):
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as link:
        link.connect(sys.argv[1])
        link.send(struct.pack("<IHH200x", 0x4c544354, 4, 4))
        link.recv(4096)
"""


def flood(cluster):
    node = start(cluster, "{audit: FILE}")
    subprocess.run([*as_user(OUTSIDER), sys.executable, "-c", FLOOD, node.socket], check=True)
    run(node, "tail", code=1, enter=as_user(STRANGER))
    expect(node, uid=STRANGER, action="log read", result="refused")

    def own():
        return [line for line in lines(audit_path(node)) if line["uid"] == OUTSIDER]
    wait_for(lambda: sum(line.get("count", 1) for line in own()) == 1000, "every refusal to be listed or counted")
    check(len(own()) < 1000, "some lines are suppressed")


def without_a_file(cluster):
    node = start(cluster, "{level: error}")
    run(node, "log", "create", "orders")

    def logged():
        with open(node.log, encoding="utf-8") as file:
            return [json.loads(line.split("audit: ")[1]) for line in file if "audit: " in line and line.endswith("\n")]
    wait_for(lambda: any(line.get("name") == "orders" for line in logged()), "the line in the node's own log")


def offline(cluster):
    node = start(cluster, "{audit: FILE}")
    node.stop()
    code = subprocess.run([LEAT, "recover", "--config", node.config, "--lost", "1", "--yes"], capture_output=True,
                          check=False).returncode
    line = expect(node, action="recover", result="failed", exit_code=code, uid=0)
    check(line["arguments"] == "--lost 1", f"{line}")


TESTS = [
    ("administrative actions are recorded", actions, settings(more=CLIENTS)),
    ("refused access is recorded", refusals, settings(1, more=CLIENTS)),
    ("one user's flood is counted, and hides no other refusal", flood, settings(1, more=CLIENTS)),
    ("without a file the node's own log has the lines", without_a_file, settings(1)),
    ("leat recover is recorded", offline, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
