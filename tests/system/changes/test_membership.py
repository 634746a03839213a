#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes join, leave, are replaced and change their address, under audited load."""
import os
import signal
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, PATIENCE, PREVIOUS, check, run_tests, skip_unless_root, slow
from members import (Load, add, address, ask, conclude, create, fill, forget, healthy, join, lead, next_address,
                     placement, prepare, refused, remove, replace, replicas, run, settings, spawn, states, until, view,
                     wipe)

SLOWLY = "256KiB"  # a rebuild of a few MiB lasts until the test ends it


def all_on(node, ids):
    found = replicas(node)
    check(all(holders == ids for holders in found.values()), f"every log should be on {ids}: {found}")
    check(states(node) == dict.fromkeys(ids, "active"), f"the nodes should be {ids}: {states(node)}")


def unthrottle(cluster):
    """Restarts every running node at once, without a limit for rebuilds."""
    cluster.settings["more"] = cluster.settings["more"].replace(SLOWLY, "0")
    nodes = cluster.running()
    for node in nodes:
        node.kill()
    for node in nodes:
        cluster.write_config(node)
        node.start()
    for node in nodes:
        node.answer()
    cluster.leader()


def wiped_node_is_replaced(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    orders = create(one, "orders")
    fill(one, orders, 3)  # more than its arena
    load = Load([one, two], [1, orders])
    wipe(three)
    until(lambda: ask(one, "health", code=None)["down"] == [3], "node 3 to count as down")
    report = ask(one, "health", code=1)
    check([(row["log"], row["live"], row["wanted"]) for row in report["under_replicated"]] ==
          [(log, [1, 2], 3) for log in (0, 1, orders)], f"{report}")
    four = replace(one, three)
    all_on(two, [1, 2, 4])
    check(ask(four, "log", "info", "orders")["replicas"] == [1, 2, 4], "log info")
    load.stop()

    one.kill()  # node 4 is now needed for a majority
    Load([four], [1, orders]).stop()
    one.start()
    one.answer()
    conclude(cluster)


def grows_and_shrinks(cluster):
    one = cluster.start()
    orders = create(one, "orders")
    fill(one, 1, 3)
    load = Load([one], [1, orders])
    for count in range(2, 6):
        add(one)
        load.advances()
        ids = list(range(1, count + 1))
        check(replicas(one) == {"default": ids, "orders": ids}, f"{count} nodes: {replicas(one)}")
    _, two, three, four, five = cluster.nodes
    later = Load([five], [1, orders])
    remove(one, two)
    later.advances()
    remove(five, three)
    all_on(four, [1, 4, 5])
    load.stop()
    later.stop()
    conclude(cluster)


def all_founders_are_replaced(cluster):
    """One is running, one was killed and one was wiped."""
    cluster.start()
    one, two, three = cluster.nodes
    orders = create(one, "orders")
    fill(one, orders, 3)
    load = Load([two], [1, orders])
    four = replace(two, one)
    load.stop()
    load = Load([four], [1, orders])
    two.kill()
    replace(four, two)
    load.advances()
    wipe(three)
    six = replace(four, three)
    all_on(six, [4, 5, 6])
    load.stop()
    late = create(six, "late")
    cluster.power_cycle()
    Load(cluster.nodes, [1, late]).stop()
    conclude(cluster)


def single_node_is_replaced(cluster):
    one = cluster.start()
    fill(one, 1, 3)
    two = join(one, ask(one, "node", "replace", 1, next_address(one)))
    forget(one)
    all_on(two, [2])
    Load([two]).stop()
    conclude(cluster)


def removes_itself(cluster):
    """The command runs on the node that leaves, which leads every log."""
    leader = cluster.start()
    others = [node for node in cluster.nodes if node is not leader]
    lead(leader, 0)
    load = Load(others[:1])
    run(leader, "node", "remove", leader.id, "--fewer-replicas")
    until(lambda: leader.says("was removed from the cluster"), "the removed node to say so")
    for words in ("append",), ("tail",), ("health",), ("node", "wait"):
        answer = ask(leader, *words, code=1, data=b"record\n")
        check(answer["error"] == "LEAT_EREMOVED", f"{words} on a removed node: {answer}")
    forget(leader)
    all_on(others[0], [node.id for node in others])
    check("has left" in ask(others[0], "node", "remove", leader.id)["text"], "a repeated removal")
    load.stop()
    conclude(cluster)


def changes_its_address(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    load = Load([one])
    three.stop()
    new = address(cluster, 9)
    cluster.settings["addresses"][2] = f"ip: {new}"
    cluster.write_config(three)
    three.start()
    until(lambda: [row["address"] for row in view(two)["nodes"] if row["up"]][2:] == [new], "the new address")
    load.stop()
    one.stop()
    two.stop()
    two.start()  # its file still has the old address
    Load([two, three]).stop()
    one.start()
    one.answer()
    conclude(cluster)


def was_away_for_every_change(cluster):
    """Node 1 returns when none of the nodes in its file exists any more."""
    cluster.start()
    one, two, three = cluster.nodes
    Load([one]).stop()
    one.stop()
    four = replace(two, three)
    orders = create(four, "orders")
    load = Load([four], [1, orders])
    replace(four, two)
    one.start()
    until(lambda: one.status() and states(one) == {1: "active", 4: "active", 5: "active"}, "node 1 to learn the nodes")
    Load([one], [1, orders]).stop()
    load.stop()
    conclude(cluster)


def interrupted_changes_resume(cluster):
    """The commands are interrupted, and then every node is killed, while data is being copied."""
    cluster.start()
    one, two, three = cluster.nodes
    fill(one, 1, 16)
    command = ("node", "replace", 3, next_address(one))
    registered = ask(one, *command)
    check(ask(two, *command)["token"] == registered["token"], "the same command gives the same token")
    refused(one, "node", "wait", 4, "--timeout", "50ms", code=4, saying=["node 4 has not joined", "continues"])
    prepare(cluster, registered).start()
    waiting = spawn(one, "node", "wait", 4)
    while "copied" not in (line := waiting.stderr.readline()):
        check(line, "node wait ended without showing its progress")
    waiting.send_signal(signal.SIGINT)
    check(waiting.wait(30 * PATIENCE) == 130 and "continues" in waiting.stderr.read(), "an interrupted wait")
    ask(two, "node", "remove", 3, "--no-wait")
    refused(two, "node", "remove", 3, "--timeout", "50ms", code=4, saying=["moving", "continues"])
    load = Load([one])
    check(placement(one, 1)["moving"], "the move ended before the restart")
    unthrottle(cluster)
    remove(two, three)
    all_on(two, [1, 2, 4])
    load.stop()
    conclude(cluster)


def changes_are_cancelled(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    fill(one, 1, 16)
    load = Load([two])
    never = ask(one, "node", "replace", 3, next_address(one))
    check(states(one) == {1: "active", 2: "active", 3: "leaving", 4: "joining"}, f"{states(one)}")
    run(two, "node", "cancel", never["node"])
    run(one, "node", "wait")
    all_on(one, [1, 2, 3])

    five = prepare(cluster, ask(one, "node", "replace", 3, next_address(one)))
    check(five.id == 5, "an id was used again")
    five.start()
    until(lambda: placement(one, 1)["rebuilding"], "the copy to begin")
    waiting = spawn(one, "node", "remove", 3)
    check("moving" in waiting.stderr.readline(), "node remove shows no progress")
    run(two, "node", "cancel", 3)
    check(waiting.wait(30 * PATIENCE) == 1 and "cancelled" in waiting.stderr.read(), "a wait for a cancelled removal")
    remove(one, five)
    run(one, "node", "wait")
    all_on(three, [1, 2, 3])
    load.stop()
    conclude(cluster)


def refusals_give_reasons(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    refused(one, "node", "remove", 9, saying=["no node 9", "1,2,3"])
    refused(one, "node", "replace", 9, saying=["no node 9"])
    refused(one, "node", "remove", "x", code=2, saying=["'x'"])
    refused(one, "node", "add", "10.0.0.256", saying=["'10.0.0.256'"])
    refused(one, "node", "add", "10.0.0.4:0", code=2, saying=["PORT"])
    refused(one, "node", "add", address(cluster, 4), "--rack", "a b", saying=["'a b'"])
    refused(one, "node", "add", address(cluster, 2), saying=["node 2"])
    refused(one, "node", "add", address(cluster, 4), "--id", 2, saying=["2"])
    refused(one, "node", "cancel", 2, saying=["node 2"])
    refused(one, "log", "move", 1, "--to", "1,2,7", saying=["no node 7"])
    refused(one, "log", "move", 1, "--to", "1,1,2", code=2, saying=["twice"])
    refused(one, "log", "move", 1, "--from", 1, "--to", 2, saying=["1,2,3"])
    refused(one, "log", "create", "two", "--replicas", 2, code=2, saying=["1, 3, 5 or 7"])
    refused(one, "log", "create", "five", "--replicas", 5, code=2, saying=["3 nodes"])

    three.kill()
    until(lambda: all(ask(node, "health", code=None)["down"] == [3] for node in (one, two)), "node 3 to count as down")
    refused(one, "node", "remove", 2, "--fewer-replicas", saying=["quorum"])
    refused(one, "log", "move", 1, "--to", 3, "--fewer-replicas", saying=["quorum"])
    all_on(one, [1, 2, 3])
    two.kill()
    until(lambda: ask(one, "health", code=None)["down"] == [2, 3], "node 2 to count as down")
    check([row["log"] for row in ask(one, "health", code=1)["leaderless"]] == [0, 1], "leaderless logs")
    refused(one, "node", "remove", 3, saying=["no quorum", "2, 3"])


def replicas_are_not_dropped_by_mistake(cluster):
    one = cluster.start()
    refused(one, "log", "move", "default", "--to", 2, saying=["1 of its 3 replicas", "--from", "--fewer-replicas"])
    refused(one, "node", "remove", 3, saying=["log default would have 2 of its 3 replicas", "--fewer-replicas"])
    check(set(states(one).values()) == {"active"}, f"{states(one)}")
    all_on(one, [1, 2, 3])


def last_node_stays(cluster):
    one = cluster.start()
    refused(one, "node", "remove", 1, saying=["node 1"])
    check(states(one) == {1: "active"}, f"{states(one)}")


def token_serves_one_disk(cluster):
    """A second directory that is formatted with the same token does not become the node (MB10)."""
    cluster.start()
    one = cluster.nodes[0]
    registered = ask(one, "node", "add", next_address(one))
    four = join(one, registered)
    load = Load([one])
    wipe(four)
    damaged = subprocess.run([LEAT, "format", "--config", four.config, "--join", registered["token"][:-4]],
                             capture_output=True, text=True, check=False)
    check(damaged.returncode != 0 and "token" in damaged.stderr and not os.path.exists(four.data + "/identity"),
          f"a truncated token: {damaged.stderr}")
    cluster.nodes.remove(four)
    four = prepare(cluster, registered)
    four.start()
    until(lambda: any(peer["node"] == 4 and peer["refused"] for peer in one.answer()["peers"]), "node 4 to be refused")
    until(lambda: ask(one, "health", code=None)["down"] == [4], "node 4 to count as down")
    four.kill(ended=(1,))
    replace(one, four)
    all_on(one, [1, 2, 3, 5])
    load.stop()
    conclude(cluster)


def only_operators_change_nodes(cluster):
    skip_unless_root("to be another user")
    os.chmod(cluster.dir, 0o755)
    one = cluster.start()
    user = ("setpriv", "--reuid=65531", "--regid=65531", "--clear-groups")
    for words in (("node", "add", address(cluster, 4)), ("node", "replace", 3),
                  ("node", "remove", 3, "--fewer-replicas"),
                  ("node", "cancel", 3), ("node", "drain", 3),
                  ("log", "move", 1, "--to", 1, "--fewer-replicas")):
        answer = ask(one, *words, code=1, enter=user)
        check(answer["error"] == "LEAT_EPERM", f"{words}: {answer}")
    refused(one, "node", "upgrade", saying=["stays 7", "only the node's user or root"], enter=user)
    check(view(one)["feature_level"] == 7, "a refused request raised the level")
    all_on(one, [1, 2, 3])
    ask(one, "node", "add", address(cluster, 4))
    healthy(one)
    run(one, "health", enter=user)
    made = ask(one, "log", "create", "own", "--replicas", 1, "--segment", "1MiB", "--retention-bytes", "8MiB",
               enter=user)
    check(len(made["replicas"]) == 1 and made["owner"] == 65531, f"{made}")


def worker_counts_differ(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    logs = [1] + [create(one, f"log{i}") for i in range(3)]
    load = Load([one], logs)
    wipe(three)
    join(one, ask(one, "node", "replace", 3), workers=3)
    forget(three)
    five = add(one, workers=1)
    remove(one, two)
    all_on(five, [1, 4, 5])
    load.stop()
    Load(cluster.nodes[1:], logs).stop()
    conclude(cluster)


def rolling_restart(cluster):
    """The procedure of an upgrade, at both feature levels. The clients stay attached."""
    cluster.start()
    load = Load(cluster.nodes, [1, create(cluster.nodes[0], "orders")])
    for level in 7, 8:
        for node in cluster.nodes:
            if level == 8:
                run(node, "node", "drain", node.id)
            node.restart()
            node.answer()
            healthy(node)
            if level == 8:
                run(node, "node", "drain", node.id, "--end")
            load.advances()
        check(view(cluster.nodes[0])["feature_level"] == level, f"the level should be {level}")
        run(cluster.nodes[0], "node", "upgrade")
    load.stop()
    conclude(cluster)


TESTS = [
    ("one of three nodes is wiped and replaced", wiped_node_is_replaced, settings()),
    (slow("a cluster grows from 1 to 3 to 5 nodes and shrinks to 3"), grows_and_shrinks, settings(1)),
    (slow("all three founders are replaced in turn"), all_founders_are_replaced, settings()),
    (slow("the only node is replaced"), single_node_is_replaced, settings(1)),
    (slow("the leader removes itself"), removes_itself, settings()),
    (slow("a node changes its address"), changes_its_address, settings()),
    (slow("a node was away for every change"), was_away_for_every_change, settings()),
    (slow("interrupted changes resume"), interrupted_changes_resume, settings(rebuild_rate=SLOWLY)),
    (slow("changes are cancelled"), changes_are_cancelled, settings(rebuild_rate=SLOWLY)),
    (slow("refusals give reasons"), refusals_give_reasons, settings()),
    ("fewer replicas need an option", replicas_are_not_dropped_by_mistake, settings()),
    ("the last node cannot be removed", last_node_stays, settings(1)),
    (slow("a token serves one disk"), token_serves_one_disk, settings()),
    ("only operators change nodes", only_operators_change_nodes,
     PREVIOUS | settings(more="clients: {uids: [65531]}\n")),
    (slow("nodes with different worker counts join and leave"), worker_counts_differ, settings(workers=2)),
    (slow("a rolling restart under load"), rolling_restart, PREVIOUS | settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
