#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who may read, append to, trim and administer a log: users and groups, on each node. Needs root, to be other users."""
import json
import os
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import LEAT, PATIENCE, check, run_tests, slow, wait_for

WRITER, READER, STRANGER, GROUP = 65531, 65530, 65529, 65500
CLIENTS = {"more": f"clients: {{uids: [{WRITER}, {STRANGER}], gids: [{GROUP}]}}\n"}
GROUPS = {READER: f"--groups={GROUP}"}


def as_user(uid, *words):
    enter = ["setpriv", f"--reuid={uid}", f"--regid={uid}", GROUPS.get(uid, "--clear-groups")] if uid else []
    return [*enter, LEAT, *words]


def run(node, uid, *words, code=0, data=b""):
    """What a command says as an object, of the end of a refused one too."""
    done = subprocess.run(as_user(uid, *words, "--json", "--socket", node.socket), input=data, capture_output=True, timeout=60 * PATIENCE)
    check(done.returncode == code, f"user {uid}: leat {' '.join(words)}: exit {done.returncode}: {done.stdout} {done.stderr}")
    return json.loads(done.stdout.splitlines()[-1]) if done.stdout.strip() else {}


def denied(node, uid, *words):
    error = run(node, uid, *words, code=1, data=b"x\n")["error"]
    check(error == "LEAT_EACCESS", f"user {uid}: leat {' '.join(words)}: {error}")


def allow(cluster, log, *grants, uid=0):
    """And waits until all nodes go by it."""
    run(cluster.nodes[0], uid, "log", "allow", log, *grants)
    expected = [grant for grant in grants if grant != "nobody"]
    for node in cluster.nodes:
        wait_for(lambda: run(node, 0, "log", "info", log)["allowed"] == expected, f"node {node.id} to hear of {grants}")


def start(cluster):
    os.chmod(cluster.dir, 0o755)  # the sockets are in it
    return cluster.start()


def granted(cluster):
    """Nothing to who is not named; to who is, what was said, on all nodes and after a restart."""
    start(cluster)
    for node in cluster.nodes:
        for uid in WRITER, READER:
            for words in ["append"], ["tail"], ["tail-position", "default"], ["log", "trim", "default", "--position", "9"]:
                denied(node, uid, *words)
            run(node, uid, "log", "info", "default")  # what there is, all may know
    allow(cluster, "default", f"user:{WRITER}:append", f"group:{GROUP}:read+trim")
    for again in False, True:
        for node in cluster.nodes:
            run(node, WRITER, "append", data=b"a line\n")
            run(node, READER, "tail-position", "default")
            check(run(node, READER, "tail", "--count", "1")["data"] == "a line\n", "what was read")
            run(node, READER, "log", "trim", "default", "--position", "9")
            denied(node, READER, "append")
            denied(node, WRITER, "log", "trim", "default", "--position", "9")
            denied(node, STRANGER, "tail")
        for node in cluster.nodes if not again else []:
            node.restart(clean=False)
            cluster.leader()


def owned(cluster):
    """A user's own log is its own, until it lets others in; who administers it does all that the owner may."""
    leader = start(cluster)
    run(leader, WRITER, "log", "create", "own", "--segment", "1MiB", "--arena", "2MiB", "--retention-bytes", "2MiB")
    run(leader, WRITER, "append", "--log", "own", data=b"mine\n")
    denied(leader, STRANGER, "tail", "--log", "own")
    for words in ["log", "rm", "own", "--yes"], ["log", "allow", "own", f"user:{STRANGER}:admin"]:
        check(run(leader, STRANGER, *words, code=1)["error"] == "LEAT_EPERM", f"{words}")
    allow(cluster, "own", f"user:{STRANGER}:admin", "everyone:read", uid=WRITER)
    check(run(leader, READER, "tail", "--log", "own")["data"] == "mine\n", "read by everyone")
    run(leader, STRANGER, "fence", "own", "3")
    run(leader, STRANGER, "log", "configure", "own", "--retention-bytes", "3MiB")
    run(leader, STRANGER, "log", "rm", "own", "--yes")
    made = run(leader, WRITER, "log", "create", "open", "--segment", "1MiB", "--arena", "2MiB", "--retention-bytes", "2MiB",
               "--allow", f"everyone:append,user:{STRANGER}:trim")
    check(made["allowed"] == ["everyone:append", f"user:{STRANGER}:trim"], str(made))
    run(leader, READER, "append", "--log", "open", data=b"x\n")
    for wrong in ["everyone"], ["everyone:write"], ["user:no such user:read"], ["everyone:admin"], ["everyone:read"] * 33, []:
        check(run(leader, WRITER, "log", "allow", "open", *wrong, code=2)["error"] == "LEAT_EINVAL", f"{wrong}")


def withdrawn(cluster):
    """Who is attached and may append no more is refused at once, at the leader and elsewhere, and is told that nothing came
    of it."""
    leader = start(cluster)
    allow(cluster, "default", "everyone:append")
    making = subprocess.Popen(as_user(0, "log", "create", "large", "--segment", "64MiB", "--arena", "256MiB", "--socket", leader.socket,
                                      "--timeout", "50"),
                              stdout=subprocess.DEVNULL)
    cluster.helpers.append(making)  # which takes the nodes a while
    appends = [subprocess.Popen(as_user(WRITER, "append", "--socket", node.socket), stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
               for node in cluster.nodes]
    cluster.helpers.extend(appends)
    for append in appends:
        append.stdin.write("before\n")
        append.stdin.flush()
    wait_for(lambda: leader.now()["next_offset"] == len(appends), "the lines to be there")
    allow(cluster, "default", "nobody")
    for node, append in zip(cluster.nodes, appends):
        _, error = append.communicate("after\n", timeout=60 * PATIENCE)
        check(append.returncode == 1 and "1 appended, 1 certainly not" in error, f"exit {append.returncode}: {error}")
        check(node.now()["counters"]["appends_denied"] == 1, f"node {node.id}: {node.now()['counters']}")
    check(leader.now()["next_offset"] == len(appends), "it was appended all the same")
    check(making.wait(60 * PATIENCE) == 0, "the large log was not made")


def withdrawn_under_load(cluster):
    """With appends on their way, to logs of both workers, through each node: what was handed on ends by itself, the rest
    certainly not, and when it is allowed again the clients go on."""
    leader = start(cluster)
    run(leader, 0, "log", "create", "second", "--segment", "1MiB", "--arena", "4MiB", "--replicated")
    logs = {"default": 1, "second": 2}
    for name in logs:
        allow(cluster, name, "everyone:append")
    ledgers = [cluster.ledger() for _ in range(4)]
    for ledger, node, log in zip(ledgers, [*cluster.nodes, leader], [1, 2, 1, 2]):
        wait_for(lambda: node.state(log), f"log {log} on node {node.id}")
        ledger.start(node, user=WRITER, ack="mixed", threads=2, rate=4000, log=log)

    def denied_so_far():
        return sum(node.now(log)["counters"]["appends_denied"] for node in cluster.nodes for log in logs.values())
    def stands():
        ends = [leader.now(log)["next_offset"] for log in logs.values()]
        time.sleep(0.1)  # at 16,000 a second
        return ends == [leader.now(log)["next_offset"] for log in logs.values()]
    for _ in range(3):
        rows, before = [ledger.rows() for ledger in ledgers], denied_so_far()
        wait_for(lambda: all(ledger.rows() > row + 500 for ledger, row in zip(ledgers, rows)), "appends to go on", 60)
        for name in logs:
            allow(cluster, name, "nobody")
        wait_for(lambda: denied_so_far() >= before + len(ledgers), "all to be denied")
        wait_for(stands, "appends to end")
        for name in logs:
            allow(cluster, name, "everyone:append")
    for ledger in ledgers:
        result = ledger.stop()
        check(result["no"] > 0 and result["unknown"] == 0 and result["sessions_lost"] == 0, f"{result}")
    cluster.level()
    cluster.audit()


def refused_attach(cluster):
    said = run(start(cluster), WRITER, "append", code=1, data=b"x\n")
    check(said["error"] == "LEAT_EQUOTA" and "quotas.memory" in str(said), f"{said}")


TESTS = [("who is named may do what is said", granted, CLIENTS), ("a log is its owner's", owned, CLIENTS),
         ("a refused attach names its quota", refused_attach, {"count": 1, "more": CLIENTS["more"] + "quotas: {memory: 1MiB}\n"}),
         ("what was allowed is withdrawn", withdrawn, CLIENTS),
         (slow("and withdrawn under load"), withdrawn_under_load, {**CLIENTS, "workers": 2, "segment": "1MiB", "arena": "4MiB", "window": "1MiB"})]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
