#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two histories never go unnoticed, and a node that has left the cluster keeps no client waiting."""
import os
import shutil
import struct
import subprocess
import sys
import uuid

import folders  # noqa: F401
import test_encryption as encryption
from cluster import BUILD, PATIENCE, Node, check, run_tests, slow
from members import Load, address, ask, conclude, forget, healthy, join, run, settings, spawn, until, wipe
from relay import Relay, crc32c
from test_metrics import PORT, get
from test_recover import lose, records, recover_all

CALLS = "reader", "position", "poll", "events"
WIRE = struct.Struct("<4sHHII16sIIQIIIHBBQ")  # docs/internals/format.md
CONFLICT = struct.Struct("<16sIIIBBHQ")
BANNED = 2


def start(cluster, secure):
    if secure:
        encryption.start(cluster)
    else:
        cluster.start()
        healthy(cluster.nodes[0])
    run(cluster.nodes[0], "append", data=b"before\n")
    return cluster.nodes


def conflicts(node, field="found"):
    """By node, from a health report that must fail if there are any."""
    report = ask(node, "health", code=None)
    check(not (report["healthy"] and report["conflicts"]), f"{report}")
    return {row["node"]: row[field] for row in report["conflicts"]}


def is_expelled(node, why):
    until(lambda: node.says(f"node {node.id} {why}"), f"node {node.id} to say that it {why}")
    for words in ("append",), ("tail",), ("tail-position", 1), ("log", "create", "more"), ("health",):
        answer = ask(node, *words, code=1, data=b"stray\n")
        check(answer["error"] == "LEAT_EREMOVED", f"{words} on node {node.id}: {answer}")


def waiter(node, call, log=1):
    process = subprocess.Popen([os.path.join(BUILD, "tests/system/waiter"), node.socket, str(log), call],
                               stdout=subprocess.PIPE, bufsize=0)
    node.cluster.helpers.append(process)
    line = process.stdout.readline()
    check(line == b"waiting\n", f"{call}: {line}")
    return process


def end_with(waiters, error):
    for process in waiters:
        said = process.communicate(timeout=30 * PATIENCE)[0]
        check(said.strip() == error.encode(), f"{process.args[-1]}: {said}")


def removal_ends_waits(cluster):
    one, _, three = start(cluster, secure=False)
    run(one, "topic", "create", "orders", "--partitions", 2, "--segment", "1MiB")
    run(one, "append", "--topic", "orders", data=b"before\n")
    run(three, "tail-position", 0)
    readers = [spawn(three, "tail", "-f", *words) for words in ((), ("--topic", "orders"),
                                                                ("--topic", "orders", "--consumer", "billing"))]
    for reader in readers:
        check(reader.stdout.readline() == "before\n", f"{reader.args} prints something else")
    waiters = [waiter(three, call) for call in CALLS]
    run(one, "node", "remove", 3, "--fewer-replicas")
    end_with(waiters, "LEAT_EREMOVED")
    for reader in readers:
        said = reader.communicate(timeout=30 * PATIENCE)[1]
        check(reader.returncode == 1 and "was removed" in said, f"{reader.args}: {reader.returncode}, {said}")
    until(lambda: one.says("node 3 has left"), "node 1 to forget node 3")
    check(ask(one, "health")["conflicts"] == [], "a removed node that knows it is a conflict")


def missed_removal(cluster, secure=False):
    """Node 3 is down while it is removed. Later it hears only node 1, which has no majority."""
    one, two, three = start(cluster, secure)
    cluster.level()
    three.stop()
    run(one, "node", "remove", 3, "--fewer-replicas")
    one.stop()
    two.stop()
    three.start()
    three.answer()
    waiters, append = [waiter(three, call) for call in CALLS], waiter(three, "append")
    one.start()
    end_with(waiters, "LEAT_EREMOVED")
    end_with([append], "LEAT_ESTRANDED")
    is_expelled(three, "was removed from the cluster")
    two.start()
    healthy(one)
    check([peer["node"] for peer in one.answer()["peers"]] == [2], "the removed node is a peer again")


def lost_nodes_return(cluster, secure=False):
    one, two, three = start(cluster, secure)
    lose(cluster, 2, 3)
    recover_all([one], "2,3")
    run(one, "append", data=b"after\n")
    cluster.nodes += [two, three]
    for node in two, three:
        node.start()
    for node in two, three:
        is_expelled(node, "was banned by a forced recovery")
        check(one.will_say(f"node {node.id} at {address(cluster, node.id)} was banned"
                           if "addresses" in cluster.settings else "was banned"),
              f"the survivor does not name node {node.id}")
    until(lambda: conflicts(one, "stopped") == {2: True, 3: True}, "the survivor to report both")
    check(conflicts(one) == {2: "banned", 3: "banned"} and b"node 2" in run(one, "health", code=1).stdout, "the report")
    check("banned" in ask(two, "health", code=1)["text"], "the banned node's health does not say why")
    run(one, "append", data=b"still\n")
    check(records(one, 1) == b"before\nafter\nstill\n", "the survivor's own history")
    return one, two, three


def ban_lasts(cluster):
    """Without the survivor, until the operator chooses the other history after all."""
    one, two, three = lost_nodes_return(cluster)
    for node in one, two, three:
        node.stop()
    for node in two, three:
        os.truncate(node.log, 0)
        node.start()
        is_expelled(node, "was banned by a forced recovery")
    lose(cluster, 1)
    recover_all([two, three], "1")
    run(two, "append", data=b"again\n")
    check(records(three, 1) == b"before\nagain\n", "the other history")


def found_alone(cluster, node_id, secure=False):
    """Formats a cluster of one node, with this cluster's UUID."""
    node, others = Node(cluster, node_id), cluster.nodes
    cluster.nodes = [node]
    if secure:
        encryption.cert(cluster, "issue", node_id)
    more = encryption.section(cluster, node_id) if secure else ""
    cluster.write_config(node, more=f"{more}metrics: {{listen: '{address(cluster, node_id)}:{PORT}'}}\n")
    cluster.nodes = others + [node]
    node.format()
    return node


def format_without_join(cluster, secure=False):
    one, _, three = start(cluster, secure)
    wipe(three)
    forget(three)
    registered = ask(one, "node", "replace", 3, address(cluster, 4))
    four = found_alone(cluster, 4, secure)
    four.start()
    is_expelled(four, "was to join a cluster, but was formatted without --join")
    status, text = get(address(cluster, 4), "/health")
    check(status == 503 and "has left the cluster" in text, f"/health: {status} {text}")
    until(lambda: conflicts(one) == {4: "not_joined"}, "the cluster to report node 4")
    check(one.will_say("node 4 has founded a second cluster"), "the cluster's log does not say so")
    forget(four)
    shutil.rmtree(four.data)
    join(one, registered, **({"more": encryption.section(cluster, 4)} if secure else {}))
    check(records(cluster.nodes[-1], 1) == b"before\n", "the records of the node that has joined")
    conclude(cluster)


def second_cluster_with_records(cluster):
    """Nobody can tell which history is wanted, so both serve, and both report the other."""
    one, = start(cluster, secure=False)
    two = found_alone(cluster, 2)
    two.start()
    healthy(two)
    run(two, "append", data=b"other\n")
    two.restart()
    two.answer()
    run(one, "node", "add", address(cluster, 2))
    until(lambda: conflicts(two, "said") == {1: "not_joined"}, "node 2 to be told")
    check(conflicts(two) == {1: "foreign"} and conflicts(one) == {2: "not_joined"}, "both sides report")
    for node, first in (one, b"before\n"), (two, b"other\n"):
        run(node, "append", data=b"more\n")
        check(records(node, 1) == first + b"more\n", f"the records of node {node.id}")


def majority_is_formatted_again(cluster):
    one, two, three = start(cluster, secure=False)
    until(lambda: all(peer["known"] for peer in one.answer()["peers"]), "node 1 to know both disks")
    for node in two, three:
        wipe(node)
    for node in two, three:
        node.format()
        node.start()
        node.answer()
    until(lambda: conflicts(one) == {2: "other_disk", 3: "other_disk"}, "node 1 to report the new cluster")
    until(lambda: conflicts(two, "said") == {1: "other_disk"}, "the new cluster to report node 1")


def ban(sender, receiver):
    """The cleartext datagram with which a member says that the receiver is banned."""
    own, other = sender.answer(), receiver.answer()
    body = CONFLICT.pack(uuid.UUID(own["uuid"]).bytes, 0, 0, 0, BANNED, 0, 0, other["incarnation"])

    def header(crc):
        return WIRE.pack(b"LEAT", 15, 17, crc, 0, uuid.UUID(sender.cluster.uuid).bytes, sender.id, receiver.id,
                         own["incarnation"], 0, 0, 0, len(body), 0, 1, 1)
    return header(crc32c(header(0) + body)) + body


def ban_needs_a_certificate(cluster):
    """The same datagram is refused by an encrypted node, reported by a migrating one, and obeyed in cleartext."""
    one, two, three = cluster.nodes
    with Relay(cluster) as relay:
        encryption.authority(cluster)
        encryption.configure(one, relay, more=", migrate: true")
        encryption.configure(two, relay, more=", migrate: true")
        encryption.configure(three, relay, secure=False)
        cluster.start()
        healthy(one)
        encryption.rises(one, "drops", "CLEARTEXT", lambda: relay.send(2, 1, ban(two, one)))
        until(lambda: relay.send(3, 1, ban(three, one)) or conflicts(one, "said") == {3: "banned"}, "the report")
        run(one, "append", data=b"migrating\n")
        three.stop()
        encryption.configure(three, relay)
        three.start()
        until(lambda: one.says("refusing cleartext from now on"), "the end of the migration")
        encryption.rises(one, "drops", "CLEARTEXT", lambda: relay.send(3, 1, ban(three, one)))
        run(one, "append", data=b"encrypted\n")
        for node in cluster.nodes:
            node.stop()
            os.remove(os.path.join(node.data, "encrypted"))
            encryption.configure(node, relay, secure=False)
        for node in cluster.nodes:
            node.start()
        healthy(one)
        until(lambda: relay.send(3, 1, ban(three, one)) or one.says("node 1 was banned"), "the datagram to work")


def untrusted_survivor(cluster):
    """Node 1 bans the others, and then has only a certificate of another CA."""
    one, two, three = start(cluster, secure=True)
    two.pause()
    three.pause()
    encryption.cert(cluster, "init", folder="other")
    encryption.cert(cluster, "issue", 1, folder="other")
    encryption.put(cluster, "both.crt", "ca.crt", "other/ca.crt")
    encryption.configure(one, folder="other", ca="both.crt")
    recover_all([one], "2,3")
    two.go_on()
    three.go_on()
    for _ in range(3):
        encryption.rises(two, "encryption", "refused_untrusted")
    Load([two, three]).stop()
    check(conflicts(two) == conflicts(one) == {}, "an unauthenticated node is reported")
    encryption.configure(one)
    one.restart()
    is_expelled(two, "was banned by a forced recovery")


def securely(test):
    return lambda cluster: test(cluster, secure=True)


TESTS = [
    ("a removal ends every wait", removal_ends_waits, settings(workers=2)),
    (slow("a removal ends every wait, with workers that poll"), removal_ends_waits, {**settings(), "idle": "sleep"}),
    (slow("a node that missed its removal is told"), missed_removal, settings(workers=2)),
    (slow("a node that missed its removal is told, encrypted"), securely(missed_removal), settings()),
    (slow("lost nodes that return stop, also after a restart"), ban_lasts, settings(workers=2)),
    (slow("lost nodes that return stop, encrypted"), securely(lost_nodes_return), settings(workers=2)),
    (slow("lost nodes that return stop, over memif"), lost_nodes_return, {}),
    (slow("a node that was formatted without --join stops"), format_without_join, settings(workers=2)),
    (slow("a node that was formatted without --join stops, encrypted"), securely(format_without_join), settings()),
    ("two clusters with records report each other", second_cluster_with_records, settings(1, workers=2)),
    (slow("a majority that is formatted again is reported"), majority_is_formatted_again, settings()),
    ("a ban needs a certificate", ban_needs_a_certificate, settings()),
    (slow("a survivor without a valid certificate stops nobody"), untrusted_survivor, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
