#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients of another uid that keep to no rule (hostile.c), on the leader's and on followers' hosts, while
ledgers of honest ones are kept: only the hostile sessions suffer, and refusals are counted. Needs root, to be another user."""
import json
import os
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import BUILD, EVERYONE_APPENDS, PATIENCE, Failure, Grant, Library, check, needs_root, run_tests, slow, wait_for
from loads import grows

HOSTILE = os.path.join(BUILD, "tests", "system", "hostile")
UID = 65533
OTHER_UID = 65532
CROWD = [65530, 65529, 65528]
LATE_UID = 65527
QUOTAS = (f"clients: {{uids: {[UID, OTHER_UID, *CROWD, LATE_UID]}}}\n"
          "quotas: {sessions: 6, memory: 4MiB, logs: 3, disk: 35MiB}\n")
SMALL = {"segment": "1MiB", "arena": "4MiB", "window": "1MiB", "more": QUOTAS}
EQUOTA, ENOLOG, EPERM, EACCESS = -38, -4, -14, -45


def hostile(cluster, node, *arguments, uid=UID):
    process = subprocess.Popen([HOSTILE, "--socket", node.socket, "--uid", str(uid), *map(str, arguments)],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(process)
    return process


def said(process, seconds=60):
    """Ends it and returns what it said, one object a line."""
    out, err = process.communicate(timeout=seconds * PATIENCE)
    check(process.returncode == 0, f"hostile: exit {process.returncode}: {err.strip()}")
    return [json.loads(line) for line in out.splitlines()]


def line_of(process):
    line = process.stdout.readline()
    if not line:
        raise Failure(f"hostile ended: {process.stderr.read().strip()}")
    return json.loads(line)


def start(cluster):
    os.chmod(cluster.dir, 0o755)  # the sockets are in it
    leader = cluster.start()
    log = Library().must_create(leader, "hostile", segment_bytes=1 << 20, arena_bytes=4 << 20, accepts_replicated=1,
                                grants=(Grant * 4)(EVERYONE_APPENDS))
    Library().allow(leader, 1, EVERYONE_APPENDS)
    check(log == 2, "hostile.c has another log in mind")
    for node in cluster.nodes:  # two of three make a log: the third may just be starting, and have no socket yet
        wait_for(node.status, f"node {node.id} to be up")
    return leader


def load(cluster, node, **options):
    return cluster.load(node, **{"ack": "mixed", "threads": 1, "rate": 3000, **options})


def settle(cluster, ledgers, *options):
    """The honest ones' appends all ended well and are all there, once, in order, everywhere."""
    for ledger in ledgers:
        wait_for(lambda: ledger.rows() > 400, "an honest client to do its part", 60)
        result = ledger.stop()
        check(result["ok"] > 300, f"an honest client did too little: {result}")
        check(result["unknown"] == 0 and result["no"] == 0 and result["sessions_lost"] == 0,
              f"an honest client suffered: {result}")
    for node in cluster.nodes:
        check(node.process.poll() is None, f"node {node.id} ended")
    cluster.level()
    audit = cluster.audit("--foreign-allowed", *options)
    cluster.verify_digests()
    return audit


def counted(nodes, *path):
    total = 0
    for node in nodes:
        value = wait_for(node.status, "status")
        for name in path:
            value = value[name]
        total += value
    return total


def honest(cluster, leader):
    follower = next(node for node in cluster.nodes if node is not leader)
    return [load(cluster, leader), load(cluster, follower)]


def scribbled(cluster):
    """Rings scribbled over while the node reads them, at the leader and at a follower."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    grows(leader, 1000)
    attackers = [hostile(cluster, node, "scribble", 5, 100 + node.id) for node in cluster.nodes[:2]]
    results = [said(each)[0] for each in attackers]
    check(sum(r["let_go"] for r in results) > 10, f"hardly any breach was seen: {results}")
    violations = counted(cluster.nodes, "client_violations")
    check(violations >= sum(r["let_go"] for r in results), f"{violations} counted, {results}")
    grows(leader, 1000)
    audit = settle(cluster, ledgers)
    check(audit["foreign"] > 100, f"nothing of the hostile clients was taken: {audit}")


def died(cluster):
    """Hundreds of clients are killed at random moments."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    attackers = [hostile(cluster, node, "die", 250, node.id) for node in cluster.nodes[:2]]
    for each in attackers:
        check(said(each)[0]["killed"] == 250, "too few died")
    wait_for(lambda: counted(cluster.nodes, "control", "attached") == 2, "the dead to be let go of")
    grows(leader, 1000)
    settle(cluster, ledgers)


def took_nothing(cluster):
    """Clients that fill their rings and take no completion, on the leader's and on a follower's host."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    gluttons = [hostile(cluster, node, "glutton") for node in cluster.nodes[:2] for _ in range(2)]
    for each in gluttons:
        result = line_of(each)
        check(result["closed"] == 0, f"it was let go: {result}")
        check(result["completions"] == 256 and 256 <= result["published"] <= 1024,
              f"more completions than there is room for, or not all: {result}")
    grows(leader, 2000)
    for each in gluttons:
        each.stdin.close()
        check(each.wait(20) == 0, "a glutton did not end")
    wait_for(lambda: counted(cluster.nodes, "control", "attached") == 2, "the gluttons' rings to be given back")
    settle(cluster, ledgers)


def grabbed(cluster):
    """What is passed to a client can be read and not changed."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    ledgers.append(load(cluster, leader, size=20000))
    wait_for(lambda: leader.now()["commit_durable"] > 3 << 20, "sealed segments")
    for node in cluster.nodes:
        result = said(hostile(cluster, node, "grab"))[0]
        check(not result["done"], f"a client could: {result['done']}")
        check(result["tried"] > 50 and result["punched_before"] == 1, f"too little was tried: {result}")
    grows(leader, 1000)
    settle(cluster, ledgers)


def restarted(cluster):
    """A client that goes on in the ring of a node that was started anew says nothing to anybody."""
    leader = start(cluster)
    node = next(n for n in cluster.nodes if n is not leader)
    ledgers = [load(cluster, leader)]
    stale = hostile(cluster, node, "stale")
    check(line_of(stale)["published"] == 100, "it could not begin")
    grows(leader, 500)
    node.restart(clean=False)
    wait_for(node.state, "the node to be back")
    before = counted([node], "client_violations")
    stale.stdin.write("go on\n")
    result = said(stale)[0]
    check(result["answered"] == 0 and result["asked"] < 0, f"somebody answered: {result}")
    check(counted([node], "client_violations") == before, "the new node looked at an old ring")
    grows(leader, 500)
    settle(cluster, ledgers)


def fenced(cluster):
    """Who may append to a log may not shut the others out of it, unless it is its own."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    grows(leader, 500)
    own = said(hostile(cluster, leader, "fence", 0))[0]
    check(own["error"] == own["trim"] == 0, f"a log of its own was not to be fenced, or trimmed: {own}")
    for node in cluster.nodes:  # at the leader and through followers
        for log, uid, error in (1, UID, EPERM), (own["log"], OTHER_UID, EACCESS):
            result = said(hostile(cluster, node, "fence", log, uid=uid))[0]
            check((result["error"], result["trim"]) == (error, EACCESS), f"another user's log was fenced, or trimmed: {result}")
    grows(leader, 500)
    settle(cluster, ledgers)


def crowded_out(cluster):
    """All clients are at home at the worker of log 1. One keeps a full ring of records for the other worker's log: what
    may be on its way there is shared."""
    leader = start(cluster)
    ledgers = [load(cluster, leader)]
    busy = hostile(cluster, leader, "busy", 6, 2)
    wait_for(lambda: (leader.now(2) or {"next_offset": 0})["next_offset"] > 4000, "the busy one to be busy")
    beside = load(cluster, leader, log=2)
    result = said(busy)[0]
    ended = beside.rows()
    check(result["ended"] > 4000 and result["closed"] == 0, f"it was not busy: {result}")
    check(ended > 300, f"beside it only {ended} appends of another client ended")
    settle(cluster, [*ledgers, beside])


def flooded(cluster):
    """Garbage, replies that nobody reads, and more connections than a user may have."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    grows(leader, 500)
    attackers = [hostile(cluster, node, "flood", 6, node.id, uid=uid)
                 for node in cluster.nodes[:2] for uid in (UID, OTHER_UID, 65531, *CROWD)]  # 65531 may not attach
    begin = time.monotonic()
    answers = 0
    while time.monotonic() < begin + 4 * (PATIENCE if answers <= 5 else 1):  # the operator is answered meanwhile
        answers += leader.status() is not None
    check(answers > 5, f"the operator got {answers} answers in {4 * PATIENCE} s")
    late = line_of(hostile(cluster, leader, "sessions", 64 << 10, uid=LATE_UID))
    check(late["attached"] > 0, f"a crowd of users shut another one out: {late}")
    for each in attackers:
        said(each)
    for name, least in ("refused_full", 10), ("refused_user", 1), ("refused_requests", 10):
        count = counted(cluster.nodes[:2], "control", name)
        check(count >= least, f"only {count} counted as {name}")
    late = load(cluster, leader)  # and another honest client comes in
    grows(leader, 3000)
    settle(cluster, [*ledgers, late])


# ---- quotas ----

def refused_at(cluster, node, ring_bytes, count, word, mode="sessions"):
    process = hostile(cluster, node, mode, ring_bytes)
    result = line_of(process)
    check(result["attached"] == count and result["error"] == EQUOTA and word in result["text"],
          f"{count} were to go in, and {word} to be named: {result}")
    return process


def quotas(cluster):
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    sessions = refused_at(cluster, leader, 64 << 10, 6, "quotas.sessions")
    other = hostile(cluster, leader, "sessions", 64 << 10, uid=OTHER_UID)  # another user has its own
    check(line_of(other)["attached"] == 6, "one user's sessions counted for another's")
    memory = refused_at(cluster, cluster.nodes[leader.id % 3], 1 << 20, 3, "quotas.memory")
    for process in (sessions, other, memory):
        check(said(process)[0]["again"] == 0, "what was given back was not to be had again")
    left = refused_at(cluster, leader, 1 << 20, 3, "quotas.memory", "leaves")  # and maps them still
    check(said(left)[0]["again"] == 0, "what was let go was not to be had again")
    for node in leader, cluster.nodes[leader.id % 3]:  # each log keeps so many MiB, or all
        for keeps, count, word in (2, 3, "quotas.logs"), (8, 2, "at most 4MiB"), (0, 0, "--retention-bytes"):
            made, again, last = said(hostile(cluster, node, "logs", 5, keeps))
            for result in (made, again):
                check(result["made"] == count and result["error"] == EQUOTA and word in result["text"],
                      f"{count} logs were to be made: {result}")
            check(count == 0 or last["deleted"] == 0, f"deleting: {last}")
            check(last["log_1"] == EPERM, f"deleting log 1: {last}")
    settle(cluster, ledgers)


def mapped(cluster):
    """What a user deletes and still maps counts for it, and for nobody else: a quarter of the node's budget."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    process = hostile(cluster, leader, "maps", 30)
    held = line_of(process)["held"]
    check(4 <= held <= 6, f"{held} deleted logs of 4 MiB are held, where 16 MiB may be")
    other = said(hostile(cluster, leader, "logs", 1, 2, uid=OTHER_UID))[0]
    check(other["made"] == 1, f"another user pays for it: {other}")
    check(said(process)[0]["again"] == 1, "what was let go was not to be had again")
    settle(cluster, ledgers)


def changing(cluster):
    """Each change of the catalogue is kept for ever: a user may make so many at once."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    made, rounds = 0, 0
    result = {"error": EQUOTA, "text": "quotas.logs"}  # of the last round: of four logs three are made
    while "quotas.logs" in result["text"] and rounds < 40:
        for result in said(hostile(cluster, cluster.nodes[rounds % 3], "logs", 4, 2))[:2]:
            made += result["made"]
        rounds += 1
    check(result["error"] == EQUOTA and "64 times" in result["text"], f"after {made} logs: {result}")
    check(64 <= made <= 70, f"{made} logs were made")  # one more in each ten seconds
    other = said(hostile(cluster, leader, "logs", 1, 2, uid=OTHER_UID))[0]
    check(other["made"] == 1, f"another user pays for it: {other}")
    settle(cluster, ledgers)


def log_sessions(cluster):
    """One user cannot take every session of a log: beyond its share, its own dead sessions give way."""
    leader = start(cluster)
    ledgers = honest(cluster, leader)
    grows(leader, 500)
    attackers = [hostile(cluster, node, "churn", 200) for node in cluster.nodes]
    results = [said(each, 80)[0] for each in attackers]
    check(sum(r["taken"] for r in results) == 600, f"dead sessions did not give way: {results}")
    # Sessions are told to be there as "replicated"; what is counted here is durable, a moment later.
    wait_for(lambda: leader.now()["sessions"] > 512, "the last sessions to be durable")
    check(leader.now()["sessions"] <= 516, f"{leader.now()['sessions']} sessions are held")
    other = said(hostile(cluster, leader, "churn", 5, uid=OTHER_UID))[0]
    check(other["taken"] == 5, f"another user was refused: {other}")
    late = load(cluster, cluster.nodes[leader.id % 3])
    grows(leader, 2000)
    settle(cluster, [*ledgers, late])


TESTS = [
    (slow("rings are scribbled over"), scribbled, SMALL),
    (slow("clients die at random moments"), died, SMALL),
    (slow("clients take no completions"), took_nothing, SMALL),
    ("descriptors cannot be changed", grabbed, SMALL),
    ("a ring from before the node's restart", restarted, SMALL),
    ("only its owner fences and trims a log", fenced, SMALL),
    (slow("one fills the way to another worker"), crowded_out, {**SMALL, "workers": 2}),
    (slow("the control socket is flooded"), flooded, SMALL),
    ("quotas of sessions, memory, logs and disk", quotas, SMALL),
    (slow("logs are made and deleted all the time"), changing, SMALL),
    (slow("deleted logs are mapped"), mapped, {**SMALL, "budget": "64MiB"}),
    (slow("one user's share of a log's sessions"), log_sessions, SMALL),
]

def run_as_root(tests):
    return run_tests(tests, needs_root("to be another user"))


if __name__ == "__main__":
    sys.exit(run_as_root(TESTS))
