#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat recover brings a cluster back after the loss of a majority."""
import json
import os
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, PATIENCE, Cluster, check, run_tests, slow
from members import Load, add, ask, by_id, conclude, create, healthy, replicas, run, settings, states, until
from replicas import lines


def recover(node, *words, code=0, answer=""):
    done = subprocess.run([LEAT, "recover", "--config", node.config, *map(str, words)], input=answer,
                          capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    check(done.returncode == code, f"leat recover {words}: exit {done.returncode}: {done.stdout} {done.stderr}")
    return done.stdout + done.stderr


def reports(nodes):
    paths = [os.path.join(node.cluster.dir, f"node{node.id}.report") for node in nodes]
    for node, path in zip(nodes, paths):
        recover(node, "--report", path)
    return paths


def recover_all(survivors, lost, *options):
    """Returns the plan's rows by log name."""
    for node in survivors:
        if node.process:
            node.stop()
    paths = reports(survivors)
    plans = [json.loads(recover(node, "--lost", lost, *paths, "--yes", "--json", *options)) for node in survivors]
    check(all(plan == plans[0] and plan["stored"] for plan in plans), f"one plan: {plans}")
    for node in survivors:
        node.start()
    for node in survivors:
        healthy(node)
    return {row["name"]: row for row in plans[0]["logs"]}


def lose(cluster, *ids):
    nodes = [by_id(cluster, node_id) for node_id in ids]
    for node in nodes:
        if node.process:
            node.power_cut()
    for node in nodes:
        cluster.nodes.remove(node)
    return nodes


def records(node, log):
    run(node, "tail-position", log)
    return run(node, "tail", log, "--from", 0).stdout


def has_order(node):
    return any(name.startswith("recovery") for name in os.listdir(node.data))


def one_of_three_survives(cluster):
    cluster.start()
    one = cluster.nodes[0]
    Load([one]).stop()
    end = ask(one, "tail-position", 1)["next_offset"]
    lose(cluster, 2, 3)
    check("in use" in recover(one, "--lost", "2,3", "--yes", code=1), "a running node is refused")
    one.kill()
    check("not stopped cleanly" in recover(one, "--lost", "2,3", "--yes", code=1), "a killed node is refused")
    one.start()
    one.answer()
    one.stop()
    check("node 3 has no report" in recover(one, "--lost", "2", "--yes", code=1), "a node that is not accounted for")
    check("is in --lost" in recover(one, "--lost", "1,2,3", "--yes", code=1), "the survivor as lost")
    check("expected node ids" in recover(one, "--lost", "2,x", code=2), "a list that is none")
    check("different ids" in recover(one, "--lost", "2,2,3", code=1), "an id twice")
    check(f"records from offset {end} on" in recover(one, "--lost", "2,3", "--dry-run"), "what may be lost")
    for answer in "", "y\n", "no\n":
        check("nothing was changed" in recover(one, "--lost", "2,3", answer=answer, code=1), f"the answer {answer!r}")
    check(not has_order(one), "a refusal stored an order")
    check("has stored the plan" in recover(one, "--lost", "3, 2", answer="yes\n"), "the confirmation")
    one.start()
    healthy(one)
    check(states(one) == {1: "active"} and one.will_say("forced recovery"), f"{states(one)}")
    load = Load([one])
    check([add(one).id, add(one).id] == [4, 5], "the lost ids are not given again")
    load.stop()
    one.restart()
    until(lambda: one.status() and replicas(one) == {"default": [1, 4, 5]}, "three replicas again")
    conclude(cluster)


def split_transaction(cluster: Cluster) -> None:
    cluster.start()
    one, two, three = cluster.nodes
    debits = create(one, "debits", on=[2])
    create(one, "credits", on=[1])
    until(lambda: not one.state(debits), "the unused copy to be deleted")
    run(three, "txn", data=b"default\twhole\ncredits\twhole\n")
    check(b"whole" in records(one, "default"), "the survivor's copy")
    run(three, "txn", data=b"debits\t-5\ncredits\t+5\n")
    check(b"+5" in records(one, "credits"), "the survivor's part")
    lose(cluster, two.id, three.id)
    one.stop()
    plan = json.loads(recover(one, "--lost", "2,3", "--dry-run", "--json"))
    check(plan.get("may_split_transactions") and plan.get("may_roll_back_services"), f"{plan}")
    check([[(part["name"], part["decision"]) for part in split["logs"]] for split in plan["split"]] ==
          [[("debits", "missing"), ("credits", "committed")]], f"{plan}")
    said = recover(one, "--lost", "2,3", "--yes", code=1)
    check("(debits): missing, 1 record" in said and "splits 1 transaction," in said, said)
    check(not os.path.exists(os.path.join(one.data, "recovery.new")), "a refused plan is stored")
    said = recover(one, "--lost", "2,3", "--yes", "--accept-splits")
    check(all(part in said for part in ("may be split", "may roll back", "leat verify --transactions")), said)
    one.start()
    healthy(one)
    check(b"1 split" in run(one, "verify", "--transactions", code=5).stdout, "the last step finds it")


def split_between_survivors(cluster: Cluster) -> None:
    """Only node 2's copy could tell node 1 whether the transaction is whole."""
    cluster.start()
    one, two, three = cluster.nodes[:3]
    logs = create(one, "a", on=[1, 3, 4]), create(one, "b", on=[2, 3, 4])
    until(lambda: not one.state(logs[1]), "the unused copy to be deleted")
    two.stop()
    run(three, "txn", data=b"a\tx\nb\ty\n")
    check(records(one, "a"), "the survivor's part")
    lose(cluster, 3, 4, 5)
    one.stop()
    said = recover(one, "--lost", "3,4,5", *reports([one, two]), "--yes", code=1)
    check("may split 1 with a part on another survivor" in said, said)


def two_of_five_survive(cluster):
    """Each outcome, and a log whose newest copy is on the second survivor."""
    one = cluster.start()
    one, two = cluster.nodes[:2]
    where = {"whole": [1, 2, 3], "partial": [1, 3, 4], "gone": [3, 4, 5], "mirrored": [3, 4, 5]}
    logs = {name: create(one, name, on=nodes) for name, nodes in where.items()}
    data = {name: lines(name, 3000, 1000) for name in logs}
    for name, log in logs.items():
        run(by_id(cluster, 3), "append", "--log", log, data=data[name])
    for node, name in (one, "whole"), (one, "partial"), (two, "mirrored"):
        check(records(node, logs[name]) == data[name], f"log {name} on node {node.id}")
    until(lambda: not any(node.state(logs["gone"]) for node in (one, two)), "the unused copies to be deleted")
    one.stop()
    Load([two]).stop()
    run(by_id(cluster, 3), "append", "--log", logs["partial"], data=b"only the lost nodes have this\n")
    lose(cluster, 3, 4, 5)
    plan = recover_all([one, two], "3,4,5")
    check({name: plan[name]["outcome"] for name in logs} ==
          {"whole": "whole", "partial": "partial", "gone": "empty", "mirrored": "partial"}, f"{plan}")
    check((plan["default"]["source"], plan["partial"]["next_offset"]) == (2, 3000), f"{plan}")
    until(lambda: all(nodes == [1, 2] for nodes in replicas(one).values()), "every log to be on both survivors")
    for name, log in logs.items():
        run(one, "append", "--log", log, data=b"after\n")
        check(records(two, log) == (b"" if name == "gone" else data[name]) + b"after\n", f"the records of log {name}")
    conclude(cluster)


def lost_nodes_stay_out(cluster):
    """They return as a majority of the old cluster, with a later term and more records."""
    cluster.start()
    one, two, three = cluster.nodes
    run(one, "append", data=b"before\n")
    one.stop()
    run(two, "append", data=b"lost\n")
    lose(cluster, 2, 3)
    recover_all([one], "2,3")
    run(one, "append", data=b"after\n")
    one.stop()
    cluster.nodes += [two, three]
    two.start()
    three.start()
    two.answer()
    run(two, "append", data=b"elsewhere\n")
    one.start()
    until(lambda: one.answer()["drops"]["FROM"] > 0, "their greetings to be dropped")
    until(lambda: two.says("node 2 was banned") and three.says("node 3 was banned"), "them to stop serving")
    two.stop()
    three.stop()
    healthy(one)
    check(records(one, 1) == b"before\nafter\n" and one.answer()["peers"] == [], "the survivor's own history")


def survivors_need_one_plan(cluster):
    cluster.start()
    one, two = cluster.nodes[:2]
    Load([one]).stop()
    lose(cluster, 3, 4, 5)
    one.stop()
    two.stop()
    paths = reports([one, two])
    with open(paths[1], "rb") as whole, open(paths[1] + ".cut", "wb") as cut:
        cut.write(whole.read(5000))
    check("damaged" in recover(one, "--lost", "3,4,5", paths[1] + ".cut", "--yes", code=5), "a truncated report")
    recover(one, "--lost", "3,4,5", *paths, "--yes")
    one.start()
    two.start()
    until(lambda: one.says("node 2 is refused: it has not stored this node's recovery plan"), "the refusal")
    two.stop()
    check("out of date" in recover(two, "--lost", "3,4,5", *paths, "--yes", code=1), "a report from before a start")
    recover_all([one, two], "3,4,5")
    Load([one, two]).stop()
    conclude(cluster)


TESTS = [
    ("one of three nodes survives, and the cluster grows again", one_of_three_survives, settings()),
    (slow("the plan warns of a split transaction"), split_transaction, settings()),
    (slow("a plan that may split a transaction is refused"), split_between_survivors, settings(5)),
    (slow("two of five nodes survive"), two_of_five_survive, settings(5, mirror_idle="3s", mirrors="full")),
    (slow("lost nodes that return stay out"), lost_nodes_stay_out, settings()),
    (slow("survivors refuse each other until they have one plan"), survivors_need_one_plan, settings(5, workers=2)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
