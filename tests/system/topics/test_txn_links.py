#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Transactions while links between nodes are cut, and the check that compares their decisions."""
import sys

import folders  # noqa: F401
from cluster import check, run_tests, slow
from links import cut, enter_namespace, mend
from members import ask, create, lead, run, settings, until
from transactions import Client, forgotten, texts, undecided

BARS = 70  # a log keeps 64 by name


def row_has_stood(node, log, seconds):
    rows = ask(node, "status", "--log", log)["logs"][0]["transaction_rows"]
    return any(row.get("age_ns", 0) >= seconds * 1e9 for row in rows)


def forwarded(node, log):
    return node.now(log)["counters"]["forwards_in"]


def start_with_patient_nodes(cluster):
    """Node 1 leads on for seconds without a majority, and node 2 waits as long before it insists. A mirror
    on node 2 would tell node 1 of a new term."""
    patient = "[2s, 4s], heartbeat: 30ms"
    cluster.write_config(cluster.nodes[0], election=patient)
    cluster.write_config(cluster.nodes[1], election=patient, more=settings(mirror_idle="100ms")["more"])
    cluster.start()


def commit_through_a_deposed_leader(cluster):
    """Log x has a floor and a new leader, which gets the answer to the old leader's question. Returns the logs and
    the client's result."""
    start_with_patient_nodes(cluster)
    one, two, three, four, five = cluster.nodes
    x, y = create(three, "x", on=[1, 3, 4]), create(three, "y", on=[2])
    lead(three, 0)
    lead(one, x)
    late, client = Client(five), Client(one)
    for each in late, client:
        each.commit([(x, "first"), (y, "first")])
    forgotten(cluster.nodes)
    until(lambda: not two.state(x), "node 2 to drop its copy of log x")

    cut(cluster, (1, 5))
    earlier = forwarded(two, y)
    for _ in range(BARS):
        late.build([(x, "lost"), (y, "lost")])
        late.call("commit", 1, error="EDEADLINE")
    until(lambda: forwarded(two, y) == earlier + BARS, "node 5 to forward every part of log y")
    until(lambda: undecided(two, y) > 0, "the rows of log y")
    late.process.kill()
    five.kill()
    until(lambda: undecided(two, y) == 0, "log x to bar the lost parts")

    cut(cluster, (1, 3), (1, 4))
    until(lambda: "leader" in (three.now(x)["role"], four.now(x)["role"]), "a new leader of log x")
    before = two.now(y)["commit_durable"]
    client.build([(x, "debit"), (y, "credit")])
    client.send("commit")
    until(lambda: two.now(y)["commit_durable"] > before and (undecided(two, y) == 0 or row_has_stood(two, y, 0.2)),
          "the leaders to exchange notes")
    mend()
    result = client.answer(None)
    five.start()
    forgotten(cluster.nodes)
    return x, y, result


def deposed_leader(cluster):
    x, y, result = commit_through_a_deposed_leader(cluster)
    found = "debit" in texts(cluster.nodes[2], x), "credit" in texts(cluster.nodes[1], y)
    check(found == (result["outcome"] == "ok",) * 2, f"debit and credit: {found}; the client heard {result}")
    report = ask(cluster.nodes[2], "verify", "--transactions")
    check(report == {"split": [], "agreed": BARS + 3, "not_compared": 0}, f"{report}")


def line_of_nodes(cluster):
    """The leaders of x and y are three links apart, and each log has a majority."""
    cluster.start()
    one, two, three, four, _ = cluster.nodes
    x, y = create(one, "x", on=[1, 2, 4]), create(one, "y", on=[1, 3, 4])
    client = Client(two)
    client.commit([(x, "first"), (y, "first")])
    lead(one, x)
    lead(four, y)
    lead(two, 0)
    cut(cluster, (1, 3), (1, 4), (1, 5))
    client.commit([(x, "debit"), (y, "credit")], {x: 1, y: 1})
    check(client.offsets() == {x: 1, y: 1}, "the transaction is published over one relay")

    cut(cluster, (2, 4), (4, 5))
    client.build([(x, "lost"), (y, "lost")], {x: 2})
    client.call("commit", 1, error="EDEADLINE")
    until(lambda: undecided(one, x) == 1, "the row of log x")
    Client(one).call("append", x, "unlocked")
    check((one.now(x)["role"], four.now(y)["role"]) == ("leader", "leader"), "the leaders have stayed")
    mend()
    check((texts(three, x), texts(three, y)) == (["first", "debit", "unlocked"], ["first", "credit"]), "the logs")


def deletion_over_a_cut_link(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    x = create(one, "x")
    Client(three).commit([(x, "first"), (1, "first")])
    lead(one, 0)
    lead(two, x)
    cut(cluster, (1, 2))
    run(one, "log", "rm", "x", "--yes")
    mend()
    report = ask(three, "verify", "--transactions")
    check(report == {"split": [], "agreed": 0, "not_compared": 1}, f"{report}")


CALM = {"election": "[600ms, 1200ms], heartbeat: 30ms"}
PROMPT = {"election": "[400ms, 800ms], heartbeat: 30ms"}  # elects a leader before a patient one steps down
TESTS = [
    (slow("a deposed leader's question splits no transaction"), deposed_leader, settings(5) | PROMPT),
    ("transactions are decided over one and two relays", line_of_nodes, settings(5) | CALM),
    ("a log is deleted while log 0's leader cannot reach its leader", deletion_over_a_cut_link, settings() | CALM),
]

if __name__ == "__main__":
    enter_namespace()
    sys.exit(run_tests(TESTS))
