#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Transactions across logs, on real nodes."""
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

import folders  # noqa: F401
from cluster import check, library, run_tests, skip_unless_root, slow
from members import MIB, ask, create, healthy, lead, move, placement, refused, run, settings, spawn, until
from transactions import Client, forgotten, texts, undecided, whole_streams

USER = 65531


def holds(node, expected):
    for log, records in expected.items():
        found = texts(node, log)
        check(found == records, f"log {log} on node {node.id}: {str(found)[:300]}, expected {str(records)[:300]}")


def two_logs(cluster):
    """Nodes 1 and 2 lead them."""
    cluster.start()
    logs = [create(cluster.nodes[0], name) for name in "ab"]
    for node, log in zip(cluster.nodes, logs):
        lead(node, log)
    return logs


def commits(cluster):
    a, b = two_logs(cluster)
    client = Client(cluster.nodes[2])
    client.call("append", a, "plain")
    result = client.commit([(b, "b0"), (a, "a1"), (b, "b1")])
    check(result["outcome"] == "ok" and result["records"] == 3 and result["offset"] == -1, f"{result}")
    check(client.call("wait")["parts"] == [[b, 2, 0], [a, 1, 1]], "the parts, in the order of their first use")
    in_a, in_b = client.call("describe", a, 1), client.call("describe", b, 1)
    check(in_a["id"] == in_b["id"] and in_a["logs"] == in_b["logs"] == [b, a] and
          (in_a["first"], in_a["records"], in_b["first"], in_b["records"]) == (1, 1, 0, 2), f"{in_a} {in_b}")
    check("id" not in client.call("describe", a, 0), "a plain record has no transaction")

    client.build([(a, "aborted"), (b, "aborted")])
    client.call("begin", error="EINVAL")
    client.call("abort")
    client.call("commit", error="EINVAL")
    client.call("wait", error="EINVAL")
    client.commit([], error="EINVAL")

    result = client.commit([(a, "stale"), (b, "stale")], {a: 2, b: 1}, error="ECONDITION")
    check((result["outcome"], result["log"], result["detail"]) == ("no", b, 2), f"{result}")
    client.commit([(a, "early")], {b: 3}, error="ECONDITION")
    client.commit([(a, "a2")], {a: 2, b: 2})
    check(client.offsets() == {a: 2, b: -1}, "a part that is only a condition has no offset")
    check(client.call("describe", a, 2)["logs"] == [a], "and the transaction did not append to its log")
    client.commit([(b, "alone"), (b, "empty", 0)])
    check(client.call("append", b, "after")["offset"] == 4, "a client's append follows its transaction")

    Client(cluster.nodes[0]).call("fence", b, 5)
    result = client.commit([(a, "fenced"), (b, "fenced")], error="EFENCEDOUT")
    check((result["outcome"], result["log"], result["detail"]) == ("no", b, 5), f"{result}")

    expected = {a: ["plain", "a1", "a2"], b: ["b0", "b1", "alone", "", "after"]}
    for node in cluster.nodes:
        holds(node, expected)
    forgotten(cluster.nodes)
    cluster.verify_digests()


def rivals(cluster):
    a, b = two_logs(cluster)
    clients = [Client(node) for node in cluster.nodes]
    winners = []
    for turn in range(30):
        for number, client in enumerate(clients):
            order = (a, b) if number % 2 == 0 else (b, a)
            client.build([(log, f"{turn}.{number}") for log in order], {log: len(winners) for log in order})
        for client in clients:
            client.send("commit")
        errors = [client.answer(None)["error"] for client in clients]
        check(errors.count("OK") <= 1 and set(errors) <= {"OK", "ECONFLICT", "ECONDITION"}, f"{errors}")
        winners += [f"{turn}.{number}" for number, error in enumerate(errors) if error == "OK"]
        forgotten(cluster.nodes)
    clients[0].commit([(a, "last"), (b, "last")], {a: len(winners), b: len(winners)})
    holds(cluster.nodes[2], {a: winners + ["last"], b: winners + ["last"]})


def streamed(clients, node, logs):
    """The logs hold exactly the transactions that the clients' streams have committed."""
    expected = set()
    for name, ended in clients.items():
        check(ended["committed"] + len(ended["refused"]) == ended["started"] and ended["committed"] > 0, f"{ended}")
        expected |= {f"{name}.{number}" for number in set(range(ended["started"])) - set(ended["refused"])}
    check(whole_streams([texts(node, log) for log in logs]) == expected, "the committed transactions")


def pipelines(cluster):
    """Node 3 has no replica of two of the logs, and both workers host some."""
    cluster.start()
    one = cluster.nodes[0]
    logs = [create(one, "a", on=[1]), create(one, "b", on=[2]), create(one, "c"), create(one, "d")]
    clients = {f"n{node.id}": Client(node) for node in cluster.nodes}
    for name, client in clients.items():
        client.send("stream", name, 1000, 200, *logs)
    streamed({name: client.answer() for name, client in clients.items()}, cluster.nodes[2], logs)
    forgotten(cluster.nodes)
    cluster.verify_digests()


def leaders_change(cluster):
    """The clients' node stays up, so every outcome is known."""
    logs = two_logs(cluster)
    one, two, three = cluster.nodes
    logs.append(create(one, "c"))
    clients = {name: Client(three) for name in ("p", "q")}
    for name, client in clients.items():
        client.send("stream", name, 0, 100, *logs)

    def advances():
        goal = three.now(logs[0])["next_offset"] + 500
        until(lambda: three.now(logs[0])["next_offset"] > goal, "more transactions")

    for turn in range(6):
        node = (one, two)[turn % 2]
        lead(node, logs[turn % 3])
        advances()
        if turn % 3 == 2:
            node.pause()
            advances()
            node.go_on()
        else:
            node.power_cut()
            advances()
            node.start()
        healthy(node)
    streamed({name: client.stop_stream() for name, client in clients.items()}, three, logs)
    forgotten(cluster.nodes)
    cluster.verify_digests()


def many_logs(cluster):
    one = cluster.start()
    with ThreadPoolExecutor(8) as pool:
        logs = list(pool.map(lambda i: library().must_create(one, f"log{i}", segment_bytes=MIB), range(64)))
    client = Client(cluster.follower())
    for log in logs:
        client.call("tail", log)
    client.commit([(log, f"first{log}") for log in logs], dict.fromkeys(logs, 0))
    check(client.offsets() == dict.fromkeys(logs, 0), "the offsets")
    client.commit([(log, "refused") for log in logs], {logs[40]: 0}, error="ECONDITION")
    client.build([(log, "too-many") for log in logs])
    client.call("add", 1, "too-many", error="ETOOBIG")
    client.call("commit", error="ETOOBIG")
    client.commit([(log, f"second{log}") for log in reversed(logs)])
    check(client.offsets() == dict.fromkeys(logs, 1), "the offsets")
    holds(one, {log: [f"first{log}", f"second{log}"] for log in logs})
    forgotten(cluster.nodes)


def moved_log(cluster):
    """Node 2 gets a log that is older than those that it leads already. Notes must still find it."""
    cluster.start()
    one, two, _ = cluster.nodes
    moved, stays = create(one, "moved", on=[1]), create(one, "stays", on=[1])
    until(lambda: not two.state(moved) and not two.state(stays), "node 2 to have no copy")
    for name in "cd":
        create(one, name, on=[2])
    move(one, moved, [2])
    client = Client(one)
    client.commit([(stays, "both"), (moved, "both")])
    check(client.offsets() == {stays: 0, moved: 0}, "the offsets")
    forgotten(cluster.nodes)


def largest_record(client, log, other):
    low, high = 0, MIB
    while high - low > 1:
        middle = (low + high) // 2
        client.build([(other, "x")])
        fits = client.call("add", log, "x", middle, error=None)["error"] == "OK"
        client.call("abort")
        low, high = (middle, high) if fits else (low, middle)
    return low


def large_parts(cluster):
    a, b = two_logs(cluster)
    client = Client(cluster.nodes[2])
    size = largest_record(client, a, b)
    entry = ask(cluster.nodes[0], "log", "info", a)["largest_entry"]
    check(size >= entry - 56 - 48 - 2 * 16, f"txn.h promises more than {size} bytes")
    patterns = [f"{number}bcdefg" for number in range(2 * MIB // size)]  # four segments: each is written twice
    for pattern in patterns:
        client.commit([(a, pattern, size), (b, pattern, size)])
    client.commit([(a, number) for number in range(1024)] + [(b, "last")])
    large = [(pattern * size)[:size] for pattern in patterns]
    holds(cluster.nodes[2], {a: large + [str(number) for number in range(1024)], b: large + ["last"]})
    cluster.verify_digests()


def refusals(cluster):
    skip_unless_root("to act as another user")
    os.chmod(cluster.dir, 0o755)
    node = cluster.start()
    shared, private, gone = (create(node, name) for name in ("shared", "private", "gone"))
    run(node, "log", "allow", shared, f"user:{USER}:append")
    run(node, "log", "allow", private, f"user:{USER}:read")
    user, client = Client(node, user=USER), Client(node)

    def fails(who, *words, error):
        who.build([(shared, "refused")])
        who.call(*words, error=error)
        check(who.call("commit", error=error)["outcome"] == "no", f"{words}")

    fails(client, "add", private, "x", MIB, error="ETOOBIG")
    fails(client, "add", 999, "x", error="ENOLOG")
    fails(client, "expect", 999, 0, error="ENOLOG")
    fails(user, "add", private, "x", error="EACCESS")
    fails(user, "expect", private, 0, error="EACCESS")
    user.call("force", shared, error="EPERM")
    client.build([(shared, "refused")] * 1024)
    client.call("add", shared, "refused", error="ETOOBIG")
    client.call("commit", error="ETOOBIG")
    Client(node, ring=64 << 10).commit([(shared, "x", 40000), (private, "x", 40000)], error="ETOOBIG")
    check(all(node.now(log)["transactions"] == node.now(log)["sessions"] == 0 for log in (shared, private)),
          "the logs have seen nothing of these")

    client.build([(shared, "refused"), (gone, "refused")])
    run(node, "log", "rm", gone, "--yes")
    check(client.call("commit", error=None)["outcome"] != "ok", "a log that was deleted meanwhile")
    run(node, "log", "allow", private, f"user:{USER}:append")
    user = Client(node, user=USER)
    user.build([(shared, "refused"), (private, "refused")])
    run(node, "log", "allow", private, f"user:{USER}:read")
    end = node.now(private)["durable"]
    check(user.call("commit", error="EACCESS")["outcome"] == "no", "access that was withdrawn meanwhile")
    Client(node, user=USER).commit([(shared, "allowed")])
    holds(node, {shared: ["allowed"], private: []})
    forgotten([node])
    check(node.now(private)["durable"] == end, "the user has made the private log commit a frame")


# ---- undecided transactions ----

def separate_logs(cluster):
    """Log a is on node 1 and log b on node 2. The client at node 3 has used both."""
    cluster.start()
    one, _, three = cluster.nodes
    a, b = create(one, "a", on=[1]), create(one, "b", on=[2])
    client = Client(three)
    client.commit([(a, "first"), (b, "first")])
    client.offsets()
    forgotten(cluster.nodes)
    return a, b, client


def committed_but_undecided(cluster, expect=False, size=4):
    """The client is told "committed". Neither log has heard the other's vote, and b's node is dead."""
    a, b, client = separate_logs(cluster)
    one, two, three = cluster.nodes
    one.kill()
    client.build([(a, "held", size), (b, "held")], {a: 1} if expect else None)
    client.send("commit")
    until(lambda: undecided(three, b) == 1, "the vote of log b to reach the client's node")
    two.kill()
    one.start()
    client.answer()
    until(lambda: undecided(one, a) == 1, "the row of log a")
    return a, b, client


def waiting(cluster):
    a, b, client = committed_but_undecided(cluster)
    one, two, three = cluster.nodes
    other, tail, fence = Client(one), Client(three), Client(one)
    client.call("wait", 50, error="EDEADLINE")
    other.commit([(a, "conflict")], {a: 1}, error="ECONFLICT")
    check(other.call("append", a, "overtakes")["offset"] == 1, "another client's append does not wait")
    questions = three.now(a)["counters"]["tail_questions"]
    sessions = one.now(a)["sessions"]
    tail.send("tail", a)
    fence.send("fence", a, 9)
    until(lambda: three.now(a)["counters"]["tail_questions"] > questions and one.now(a)["sessions"] > sessions,
          "the question and the fence to arrive")
    other.call("append", a, "again")
    check(not fence.has_answered(), "the fence waits")
    two.start()
    answer = tail.answer(None)
    check(answer["error"] == "EDEADLINE" or answer["offset"] == 4, f"the tail includes the transaction: {answer}")
    check(fence.answer()["offset"] == 4, "the fence follows the transaction's records")
    check(client.offsets() == {a: 3, b: 1}, "the offsets")
    holds(three, {a: ["first", "overtakes", "again", "held"], b: ["first", "held"]})
    forgotten(cluster.nodes)


def departed_client(cluster):
    """The session of the undecided part is closed, and its number is free."""
    a, b, client = committed_but_undecided(cluster)
    one, two, three = cluster.nodes
    client.process.stdin.close()
    until(lambda: one.now(a)["sessions"] == 0, "the session to be closed")
    other = Client(one)
    other.call("append", a, "plain")
    other.commit([(a, "other"), (1, "other")])
    check(other.offsets()[a] == 2, "another client's transaction is published")
    two.start()
    holds(three, {a: ["first", "plain", "other", "held"], b: ["first", "held"]})


def node_restarts(cluster):
    """The client's node misses the vote of log a, and hands the part over again."""
    a, b, client = separate_logs(cluster)
    one, _, three = cluster.nodes
    one.kill()
    client.build([(a, "again"), (b, "again")])
    client.send("commit")
    until(lambda: undecided(three, b) == 1, "the vote of log b")
    client.process.send_signal(signal.SIGSTOP)
    cluster.nodes[1].pause()
    one.start()
    until(lambda: undecided(one, a) == 1, "the vote of log a")
    three.power_cut()
    cluster.nodes[1].go_on()
    three.start()
    holds(one, {a: ["first", "again"]})
    client.process.send_signal(signal.SIGCONT)
    client.answer()
    check(client.offsets() == {a: 1, b: 1}, "the offsets")
    holds(three, {a: ["first", "again"], b: ["first", "again"]})


def restart(nodes):
    for node in nodes:
        node.power_cut()
    for node in nodes:
        node.start()
    for node in nodes:
        node.answer()


def lock_survives(cluster):
    a, b, _ = committed_but_undecided(cluster, expect=True)
    one, two, three = cluster.nodes
    restart([one, three])
    until(lambda: undecided(one, a) == 1, "the row after the restart")
    other, plain = Client(one), Client(three)
    other.commit([(a, "conflict")], error="ECONFLICT")
    sessions = one.now(a)["sessions"]
    plain.send("append", a, "waits")
    until(lambda: one.now(a)["sessions"] > sessions, "the append to arrive")
    two.start()
    check(plain.answer()["offset"] == 2, "the append follows the transaction")
    holds(three, {a: ["first", "held", "waits"], b: ["first", "held"]})


def long_undecided(cluster):
    size = 100000
    a, b, _ = committed_but_undecided(cluster, size=size)
    one, two, three = cluster.nodes
    run(one, "append", "--log", a, "--quiet", "--raw", "--size", 50000, data=b"x" * 50000 * 100)  # two arenas
    refused(one, "log", "trim", a, "--position", 3 * MIB, saying=["unfinished transaction"], code=None)
    restart([one, three])
    until(lambda: undecided(one, a) == 1, "the row after the restart")
    move(one, a, [3])
    until(lambda: placement(three, a)["replicas"] == [3] and undecided(three, a) == 1, "the row on the new replica")
    check(three.now(a)["base"] == 0, "nothing was trimmed")
    Client(three).call("tail", a, error="EDEADLINE")
    two.start()
    holds(three, {a: ["first"] + ["x" * 50000] * 100 + ["held" * (size // 4)], b: ["first", "held"]})
    forgotten(cluster.nodes)
    run(three, "log", "trim", a, "--position", 3 * MIB)
    until(lambda: three.now(a)["base"] == 3 * MIB, "the trim")


def lost_part(cluster):
    """The part for log b dies with the client's node."""
    a, b, client = separate_logs(cluster)
    one, two, three = cluster.nodes
    two.kill()
    client.build([(a, "lost"), (b, "lost")], {a: 1})
    check(client.call("commit", 100, error="EDEADLINE")["outcome"] == "unknown", "the outcome")
    until(lambda: undecided(one, a) == 1, "the row of log a")
    client.process.kill()
    three.kill()
    two.start()
    Client(one).call("append", a, "unlocked")
    three.start()
    holds(one, {a: ["first", "unlocked"], b: ["first"]})
    forgotten(cluster.nodes)


def late_part(cluster):
    """The parts for log b arrive after log a has given them up. They are more than the bars that b keeps by name."""
    a, b, client = separate_logs(cluster)
    one, two, three = cluster.nodes
    two.kill()
    for _ in range(99):
        client.build([(a, "late"), (b, "late")])
        client.call("commit", 1, error="EDEADLINE")
    client.build([(a, "late"), (b, "late")])
    client.send("commit")
    until(lambda: undecided(one, a) == 100, "the rows of log a")
    three.pause()
    two.start()
    until(lambda: undecided(one, a) == 0, "the abort")
    three.go_on()
    result = client.answer("ECONFLICT")
    check((result["outcome"], result["log"]) == ("no", b), f"{result}")
    client.commit([(a, "new"), (b, "new")])
    holds(three, {a: ["first", "new"], b: ["first", "new"]})
    forgotten(cluster.nodes)


def deletion_waits(cluster):
    a, b, _ = committed_but_undecided(cluster)
    one, two, three = cluster.nodes
    other = Client(one)
    removal = spawn(three, "log", "rm", a, "--yes")
    until(lambda: other.commit([], {a: 1}, error=None)["error"] == "ENOLOG", "the log to refuse parts")
    check(undecided(one, a) == 1 and removal.poll() is None, "the deletion waits")
    two.start()
    check(removal.wait() == 0, f"log rm: {removal.stderr.read()}")
    holds(three, {b: ["first", "held"]})
    forgotten(cluster.nodes)


def forced_deletion(cluster):
    a, b, _ = committed_but_undecided(cluster, expect=True)
    one, two, three = cluster.nodes
    other = Client(one)
    other.call("force", b)
    check(other.call("append", a, "unlocked")["offset"] == 1, "the log that waited is free")
    two.start()
    until(lambda: two.status() and not two.state(b), "node 2 to drop the log")
    check("b" not in [row["name"] for row in ask(three, "node", "ls")["logs"]], "the log is gone")
    holds(three, {a: ["first", "unlocked"]})
    forgotten(cluster.nodes)


TESTS = [
    ("commit, abort, conditions and offsets", commits, settings()),
    (slow("at most one of several rivals commits"), rivals, settings()),
    (slow("pipelined transactions over two workers and mirrors"), pipelines, settings(workers=2)),
    (slow("pipelined transactions while leaders change"), leaders_change, settings(workers=2)),
    (slow("64 logs"), many_logs, settings(workers=2)),
    (slow("notes reach a log that has moved"), moved_log, settings(mirror_idle="100ms")),
    (slow("the largest parts through a follower"), large_parts, settings()),
    ("refused transactions append nothing", refusals, settings(1, more=f"clients: {{uids: [{USER}]}}\n")),
    ("tails and fences wait for an undecided transaction", waiting, settings()),
    (slow("a departed client's undecided part delays no other client"), departed_client, settings()),
    ("a commit outlives its client's node", node_restarts, settings()),
    (slow("a lock survives a restart"), lock_survives, settings()),
    (slow("an undecided transaction survives appends, a trim, a restart and a move"), long_undecided, settings()),
    ("a transaction aborts when a part is lost", lost_part, settings()),
    (slow("late parts are refused"), late_part, settings()),
    ("a deletion waits for an undecided transaction", deletion_waits, settings()),
    ("a forced deletion frees the other log", forced_deletion, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
