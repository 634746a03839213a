#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Logs are placed on some of the nodes, move, heal and are balanced, under audited load."""
import collections
import ctypes
import glob
import os
import sys

import folders  # noqa: F401
from cluster import LEAT, PATIENCE, check, run_tests, slow
from members import (Load, add, ask, audit, by_id, conclude, create, fill, forget, healthy, lead, move, outsider,
                     placement, refused, replicas, run, settings, spawn, until, view)
from readers import DURABLE, FROM_START, TIMEOUT, attach, make, next_of
from replicas import lines, overwrite, segment_files
from test_membership import SLOWLY, unthrottle


def has_files(node, log):
    return bool(glob.glob(os.path.join(node.data, "w*", f"log-{log}.*")))


def leaders(node):
    return {row["id"]: row["leader"] for row in view(node)["logs"]}


def spread_over_racks(cluster):
    """The racks are a, a, a, b and c."""
    one = cluster.start()
    for i in range(6):
        create(one, f"three{i}", 3)
    found = [holders for name, holders in replicas(one).items() if name != "default"]
    check(all(len(holders) == 3 and holders[1:] == [4, 5] for holders in found), f"one replica per rack: {found}")
    check(collections.Counter(holders[0] for holders in found) == {1: 2, 2: 2, 3: 2}, f"even within a rack: {found}")
    create(one, "one", 1)
    create(one, "five", 5)
    listed = {row["name"]: row["replicas"] for row in ask(one, "log", "ls")["logs"]}
    check(len(listed["one"]) == 1 and listed["five"] == listed["default"] == [1, 2, 3, 4, 5], f"{listed}")
    for row in view(one)["logs"]:
        holding = lambda: [node.id for node in cluster.nodes if node.state(row["id"])]  # noqa: E731
        until(lambda: holding() == row["replicas"], f"log {row['name']} to be on {row['replicas']} only")
    conclude(cluster)


def commands_without_a_copy(cluster):
    """Looking makes no mirror. Reading and appending make one, which is deleted when it is idle."""
    one = cluster.start()
    log = create(one, "orders", 1)
    holder, other = by_id(cluster, replicas(one)["orders"][0]), outsider(cluster, log)
    data = lines("order", 5000, 1000)
    run(holder, "append", "--log", log, data=data)
    until(lambda: other.state(log) is None and leaders(other).get(log) == holder.id, "the leader to be known")
    info = ask(other, "log", "info", "orders")
    check((info["replicas"], info["role"], info["leader"]) == ([holder.id], "none", holder.id), f"{info}")
    check(b"no copy" in run(other, "log", "info", "orders").stdout, "the table of log info")
    check(b"orders" in run(other, "log", "ls").stdout, "the table of log ls")
    for words in ("status", "orders"), ("session", "ls", "orders"):
        refused(other, *words, saying=["no copy", f"({holder.id})"])
    refused(other, "damage", "accept", "orders", saying=["no replica"])
    run(other, "health")
    check(other.state(log) is None and not has_files(other, log), "a listing made a mirror")

    def without_mirror(*words, **options):
        until(lambda: other.state(log) is None and not has_files(other, log), "the idle mirror to be deleted")
        return run(other, *words, **options).stdout
    check(without_mirror("tail", "orders") == data, "a new mirror's records")
    check(without_mirror("tail", "orders", "-n", 1) == data[-1001:], "a new mirror's last record")
    without_mirror("log", "configure", "orders", "--retention-age", "1d")
    without_mirror("append", "--log", "orders", "--if-offset", 5000, data=b"last\n")
    without_mirror("log", "trim", "orders", "--keep-bytes", "2MiB")
    until(lambda: holder.now(log)["base"] > 0, "the trim")
    check(without_mirror("tail", "orders") == run(holder, "tail", "orders").stdout, "the mirror of a trimmed log")
    without_mirror("fence", "orders", 2)
    check(b"LEAT_ENOSESSION" in without_mirror("session", "close", "orders", 999, "--json", code=1), "session close")
    without_mirror("log", "rm", "orders", "--yes")
    until(lambda: not has_files(holder, log), "the replica to be deleted")


def mirror_cannot_be_made(cluster):
    """A node that restarts without a quorum of log 0 creates no copies. An append gives up in time."""
    cluster.start()
    one, two, three = cluster.nodes
    log = create(one, "orders", 1)
    other = outsider(cluster, log)
    run(other, "tail-position", 0)
    for node in three, two, one:
        node.stop()
    other.start()
    other.answer()
    answer = ask(other, "append", "--log", log, "--timeout", "100ms", code=1, data=b"record\n")
    check((answer["error"], answer["appended"], answer.get("unknown")) == ("LEAT_EAGAIN", 0, 0), f"{answer}")


def budgets_limit_placement(cluster):
    """Each node has room for the arenas of logs 0 and 1 and for two more."""
    one = cluster.start()
    healthy(one)
    logs = [create(one, f"log{i}", 1) for i in range(6)]
    held = collections.Counter(holders[0] for name, holders in replicas(one).items() if name != "default")
    check(held == {1: 2, 2: 2, 3: 2}, f"{held}")
    refused(one, "log", "create", "more", "--replicas", 1, "--segment", "1MiB", saying=["memory.budget"])
    other = outsider(cluster, logs[0])
    refused(one, "log", "move", logs[0], "--to", other.id, saying=["memory.budget"])
    until(lambda: len(other.answer()["logs"]) == 4, "the node to create its replicas")
    answer = ask(other, "append", "--log", logs[0], code=1, data=b"record\n")
    check(answer["error"] == "LEAT_EBUDGET", f"{answer}")


def unused_mirrors_are_evicted(cluster):
    """Each node has room for two arenas besides those of logs 0 and 1."""
    cluster.start()
    one = cluster.nodes[0]
    healthy(one)
    logs = [create(one, f"log{i}", on=[2 + i % 2]) for i in range(4)]
    for log in logs:
        run(one, "append", "--log", log, data=b"record\n")
    run(one, "backup", os.path.join(cluster.dir, "backup"))
    own = {create(one, f"own{i}", 1) for i in range(2)}
    until(lambda: {row["log"] for row in one.answer()["logs"]} == {0, 1} | own, "replicas in place of the mirrors")


def reader_at_the_end_of_a_new_mirror(cluster):
    """The mirror cannot be filled while the only replica is down."""
    cluster.start()
    log = create(cluster.nodes[0], "orders", 1)
    one = outsider(cluster, log)
    holder = cluster.nodes[placement(one, log)["replicas"][0] - 1]
    run(holder, "append", "--log", log, data=b"old\n")
    holder.stop()
    until(lambda: run(one, "tail-position", 0, code=None).returncode == 0, "a leader of log 0")
    library = ctypes.CDLL(os.path.join(os.path.dirname(LEAT), "..", "client", "libleat.so"))
    library.leat_reader_offset.restype = ctypes.c_uint64
    library.leat_error_name.restype = ctypes.c_char_p
    client, reader = ctypes.c_void_p(), ctypes.c_void_p()
    options = (ctypes.c_char_p * 8)(one.socket.encode())
    check(library.leat_attach(options, ctypes.byref(client)) == 0, "attach")

    def open_at_end():
        return library.leat_reader_open(client, log, 2, ctypes.c_uint64(0), 1, ctypes.byref(reader))
    check(library.leat_error_name(open_at_end()) == b"LEAT_EAGAIN", "an empty mirror has no end yet")
    holder.start()
    until(lambda: open_at_end() == 0, "the copy")
    check(library.leat_reader_offset(reader) == 1, "the reader begins behind the old record")
    library.leat_reader_close(reader)
    library.leat_detach(client)


def paused_reader_outlasts_its_mirror(cluster):
    cluster.start()
    log = create(cluster.nodes[0], "orders", 1)
    other = outsider(cluster, log)
    run(other, "append", "--log", log, data=b"one\n")
    reader = make("reader_open", attach(other), log, FROM_START, ctypes.c_uint64(0), DURABLE)
    check(next_of("reader_wait", reader, TIMEOUT) == (0, 0), "the first record")
    other.stop()
    other.start()
    other.answer()
    until(lambda: other.state(log) is None and not has_files(other, log), "the idle mirror to be deleted")
    run(other, "append", "--log", log, data=b"two\n")
    got = next_of("reader_wait", reader, TIMEOUT)
    check(got == (0, 1), f"the reader gets {got}")


def clients_on_every_node(cluster):
    """Clients on mirrors outlast a change of the leader and a crash of their own node."""
    one = cluster.start()
    log = create(one, "orders", 3)
    other = outsider(cluster, log)
    load = Load([node for node in cluster.nodes if node.id not in replicas(one)["orders"]], [log])
    check(other.now(log)["mirror"] and len(replicas(one)["orders"]) == 3, "a mirror is no replica")
    leader = by_id(cluster, other.now(log)["leader"])
    for node in leader, other:
        node.kill()
        if node is leader:
            load.advances()
        node.start()
        node.answer()
    load.stop()
    audit(other, log)
    conclude(cluster)


def mirrors_do_not_count(cluster):
    cluster.start()
    one = cluster.nodes[0]
    log = create(one, "orders", on=[1, 2, 3])
    _, two, three, four, five = cluster.nodes
    Load([four, five], [log]).stop()
    two.kill()
    three.kill()
    answer = ask(four, "append", "--log", log, "--timeout", "2s", code=4, data=b"two mirrors are no majority\n")
    check(answer["appended"] == 0, f"{answer}")
    until(lambda: [row["log"] for row in ask(five, "health", code=1)["leaderless"]] == [log], "a leaderless log")
    until(lambda: ask(four, "health", code=1)["down"] == [2, 3], "nodes 2 and 3 to count as down")
    refused(four, "append", "--log", log, "--timeout", "1s", code=4, saying=["no quorum", "2, 3"], data=b"record\n")


def clients_stay_attached(cluster):
    """Node 1 loses its replica and gains it again, and node 4 does the opposite."""
    cluster.start()
    one, _, _, four = cluster.nodes[:4]
    log = create(one, "orders", on=[1, 2, 3])
    paths = {node: os.path.join(cluster.dir, f"read{node.id}") for node in (one, four)}
    readers = []
    for node, path in paths.items():
        with open(path, "wb") as out:
            readers.append(spawn(node, "tail", log, "--follow", "--length-prefix", out=out))
    load = Load([one, four], [log])
    for source, target in (one, four), (four, one), (one, four):
        run(target, "log", "move", log, "--from", source.id, "--to", target.id)
        until(lambda: source.now(log)["mirror"] and not target.now(log)["mirror"], "the copies to be renamed")
        load.advances()
    load.stop()
    expected = run(four, "tail", log, "--length-prefix").stdout
    for reader, path in zip(readers, paths.values()):
        until(lambda: os.path.getsize(path) >= len(expected) or reader.poll() is not None, "a reader to reach the end")
        with open(path, "rb") as file:
            check(reader.poll() is None and file.read() == expected, f"{path} has other records, or its reader ended")
    conclude(cluster)


def logs_move(cluster):
    """To disjoint nodes, to another count, and after a trim. Log 0 moves too."""
    cluster.start()
    one, two = cluster.nodes[:2]
    log = create(one, "orders", on=[1])
    fill(one, log, 4)
    load = Load([two], [log])
    for target in [3], [1, 2, 4], [3, 4, 5], [1, 2, 3, 4, 5], [2, 3, 5]:
        move(one, log, target)
        check(ask(one, "log", "info", log)["replicas"] == target, f"not on {target}")
        load.advances()
    move(one, log, [2, 3, 5])
    run(one, "log", "move", log, "--from", 4, "--to", 5)  # as after an interruption
    move(one, 0, [3, 4, 5])
    until(lambda: not has_files(one, log), "node 1 to delete its dropped replica")
    load.stop()

    trimmed = create(one, "trimmed", on=[1])
    run(one, "append", "--log", trimmed, data=lines("old", 4000, 1000))
    run(one, "log", "trim", trimmed, "--offset", 3000)
    until(lambda: one.now(trimmed)["base"] > 0, "the trim")
    kept = run(one, "tail", trimmed).stdout
    move(one, trimmed, [2])
    run(two, "tail-position", trimmed)
    check(run(two, "tail", trimmed).stdout == kept, "a trimmed log changed when it moved")
    conclude(cluster)


def move_is_cancelled(cluster):
    cluster.start()
    one, four = cluster.nodes[0], cluster.nodes[3]
    log = create(one, "orders", on=[1, 2, 3])
    fill(one, log, 16)
    load = Load([one], [log])
    waiting = spawn(one, "log", "move", log, "--to", "1,2,4")
    until(lambda: any(0 < copy["done_bytes"] < copy["total_bytes"] for copy in placement(one, log)["rebuilding"]),
          "a part of the log to be copied")
    check(b"moving to      1,2,4" in run(one, "log", "info", log).stdout, "log info does not show the move")
    run(four, "log", "move", log, "--cancel")
    check(waiting.wait(30 * PATIENCE) == 1 and "changed to nodes 1,2,3" in waiting.stderr.read(), "the cancelled wait")
    row = placement(four, log)
    check(row["replicas"] == row["target"] == [1, 2, 3] and not row["moving"], f"{row}")
    until(lambda: not has_files(four, log), "node 4 to delete its partial copy")
    load.stop()
    conclude(cluster)


def move_survives_restarts(cluster):
    """The newcomer loses power, the leader is killed, and then every node."""
    cluster.start()
    one, four = cluster.nodes[0], cluster.nodes[3]
    log = create(one, "orders", on=[1, 2, 3])
    fill(one, log, 16)
    load = Load([one], [log])
    move(one, log, [3, 4, 5], "--no-wait")
    until(lambda: (four.state(log) or {}).get("durable", 0) > 100000, "the copy to begin")
    for node in four, by_id(cluster, until(lambda: one.now(log)["leader"], "a leader")):
        node.power_cut()
        node.start()
        node.answer()
        load.advances()
    check(placement(one, log)["moving"], "the move ended before the restart")
    unthrottle(cluster)
    move(one, log, [3, 4, 5])
    load.stop()
    conclude(cluster)


def dead_node_is_healed(cluster):
    cluster.start()
    one, five = cluster.nodes[0], cluster.nodes[4]
    logs = [create(one, f"log{i}", 3) for i in range(5)]
    move(one, 1, [1, 2, 5])
    fill(one, 1, 3)
    lost = [name for name, holders in replicas(one).items() if 5 in holders]
    check(len(lost) >= 3, f"node 5 holds too little for this test: {replicas(one)}")
    load = Load([one], [1, *logs])
    five.kill()
    until(lambda: all(len(holders) == 3 and 5 not in holders for holders in replicas(one).values()),
          "every log to have three replicas again")
    report = ask(one, "health", code=1)
    check(report["down"] == [5] and [row["log"] for row in report["under_replicated"]] in ([], [0]), f"{report}")
    run(one, "node", "remove", 5)
    forget(five)
    load.stop()
    conclude(cluster)


def healed_node_returns(cluster):
    """Its old replica must not disturb the log, and is deleted."""
    cluster.start()
    one, five = cluster.nodes[0], cluster.nodes[4]
    log = create(one, "orders", on=[1, 2, 5])
    load = Load([one], [log])
    five.kill()
    until(lambda: 5 not in replicas(one)["orders"], "the log to be rebuilt")
    five.start()
    five.answer()
    until(lambda: not has_files(five, log), "node 5 to delete its old replica")
    run(one, "log", "move", log, "--from", 2, "--to", 5)
    load.stop()
    conclude(cluster)


def drained_node_leads_nothing(cluster):
    cluster.start()
    one, two, _ = cluster.nodes
    logs = [0, 1] + [create(one, f"log{i}", 3) for i in range(2)]
    alone = create(one, "alone", on=[1])
    for log in logs:
        lead(one, log)
    load = Load([one], logs[1:])
    check(b"only replica of log alone" in run(two, "node", "drain", 1).stderr, "no warning about the single replica")
    check([log for log in (*logs, alone) if one.now(log)["role"] == "leader"] == [alone], f"{leaders(two)}")
    one.restart()
    one.answer()
    check(b"drained" in run(one, "node", "ls").stdout, "the drain ended with the restart")
    run(two, "node", "drain", 1, "--end")
    lead(one, 1)
    load.stop()
    conclude(cluster)


def site_is_lost(cluster):
    """Five nodes on the sites a, a, b, b and c. Site c is distant, and its client appends throughout."""
    cluster.start()
    distant = cluster.nodes[4]
    logs = [1, create(distant, "three", 3)]
    alone = create(distant, "alone", on=[5])
    refused(distant, "node", "prefer", "--rack", "x", saying=["no node is in rack 'x'", "a, b, c"])
    refused(distant, "node", "prefer", "--rack", "a b", saying=["'a b'", "letters"])
    run(distant, "node", "prefer", code=2)

    def are_led_by(*ids):
        now = leaders(distant)
        return now.pop(alone) == 5 and set(now.values()) <= set(ids)

    def preferred(node):
        return [row["id"] for row in view(node)["nodes"] if row["preferred"]]
    run(distant, "node", "prefer", "--rack", "a")
    check(run(distant, "node", "ls").stdout.count(b"preferred") == 2, "the table of node ls")
    until(lambda: are_led_by(1, 2), "site a to lead")
    load = Load([distant], logs)
    for node in cluster.nodes[:2]:
        node.kill()
    until(lambda: are_led_by(3, 4, 5), "the other sites to lead")
    load.advances()
    run(distant, "node", "prefer", "--rack", "b")
    until(lambda: are_led_by(3, 4), "site b to lead")
    run(distant, "node", "prefer", "--rack", "b", "--end")
    for node in cluster.nodes[:2]:
        node.start()
    until(lambda: are_led_by(1, 2), "leadership to return to site a")
    check(preferred(cluster.nodes[0]) == [1, 2], "the preference after a restart")
    load.stop()
    conclude(cluster)


def handover_stays_in_preferred_racks(cluster):
    """The racks are a, a, b, b and c. The balancer moves one log a second, so the handover chooses for the rest."""
    one = cluster.start()
    run(one, "node", "prefer", "--rack", "b")
    one = cluster.nodes[0]
    logs = [0, 1] + [create(one, f"log{i}") for i in range(3)]
    for log in logs:
        lead(one, log)
    until(lambda: {3, 4} & set(leaders(one).values()), "node 1 to find a node of rack b fit")
    one.stop()
    until(lambda: not {0, 1} & set(leaders(cluster.nodes[4]).values()), "other leaders")
    check(set(leaders(cluster.nodes[4]).values()) <= {3, 4}, f"{leaders(cluster.nodes[4])}")


def leaders_are_balanced(cluster):
    """Twelve logs on three nodes with two workers each, after a restart and after a join."""
    cluster.start()
    one, two, _ = cluster.nodes
    logs = [create(one, f"log{i}") for i in range(10)]

    def balanced():
        led = collections.Counter(leaders(one).values())
        on_worker = collections.Counter((leader, log % 2) for log, leader in leaders(one).items())
        return led == {node.id: 12 // len(cluster.nodes) for node in cluster.nodes} and max(on_worker.values()) <= 3
    until(balanced, "balanced leaders")
    load = Load([one], logs[:2])
    two.stop()
    until(lambda: not {0, 2} & set(leaders(one).values()), "other leaders")
    two.start()
    until(balanced, "balanced leaders after a restart")
    add(one)
    until(balanced, "balanced leaders after a join")
    load.stop()
    conclude(cluster)


def health_lists_damage(cluster):
    """The only replica has a corrupt segment, and another node reports it."""
    cluster.start()
    one, two, _ = cluster.nodes
    log = create(one, "orders", on=[2])
    run(two, "append", "--log", log, data=lines("order", 5000, 1000))
    healthy(one)
    two.stop()
    overwrite(segment_files(two, log)[0], 500000, lambda old: bytes(byte ^ 255 for byte in old), 8)
    two.start()
    until(lambda: ask(one, "health", code=None)["damaged"] == [{"log": log, "name": "orders", "nodes": [2]}],
          "the damage")
    check(b"damaged           log 2, orders: on node 2\n" in run(one, "health", code=1).stdout, "the table")


TESTS = [
    (slow("replicas are spread over racks and by load"), spread_over_racks, settings(5, racks="aaabc")),
    (slow("commands work on a node without a copy"), commands_without_a_copy, settings(mirror_idle="200ms")),
    (slow("an append times out if no mirror can be made"), mirror_cannot_be_made, settings()),
    ("memory budgets limit replicas and mirrors", budgets_limit_placement, {**settings(), "budget": "8MiB"}),
    (slow("unused mirrors are evicted"), unused_mirrors_are_evicted, {**settings(), "budget": "8MiB"}),
    (slow("a reader waits for the end of a new mirror"), reader_at_the_end_of_a_new_mirror, settings()),
    ("a paused reader outlasts its mirror", paused_reader_outlasts_its_mirror,
     settings(mirror_idle="200ms", mirrors="full")),
    ("clients append and read on nodes without a replica", clients_on_every_node, settings(5)),
    (slow("mirrors do not count for a majority"), mirrors_do_not_count, settings(5)),
    (slow("clients stay attached while their node gains and loses a replica"), clients_stay_attached, settings(5)),
    (slow("the same with full mirrors"), clients_stay_attached, settings(5, mirrors="full")),
    (slow("commands work through a full mirror"), commands_without_a_copy,
     settings(mirror_idle="200ms", mirrors="full")),
    (slow("logs move"), logs_move, settings(5, mirror_idle="200ms")),
    (slow("a move is cancelled"), move_is_cancelled, settings(5, rebuild_rate=SLOWLY, mirror_idle="200ms")),
    (slow("a move survives restarts"), move_survives_restarts, settings(5, rebuild_rate=SLOWLY)),
    (slow("one of five nodes dies and every log returns to three replicas"), dead_node_is_healed,
     settings(5, dead_after="3s")),
    (slow("a node returns after its replicas were rebuilt"), healed_node_returns,
     settings(5, dead_after="3s", mirror_idle="200ms")),
    ("a drained node leads nothing", drained_node_leads_nothing, settings()),
    (slow("a site is lost, and leadership returns to the preferred one"), site_is_lost,
     settings(5, racks="aabbc", balance_after="300ms")),
    ("a stopping node hands over to a preferred rack", handover_stays_in_preferred_racks,
     settings(5, racks="aabbc", balance_after="300ms")),
    (slow("leaders are balanced over nodes and workers"), leaders_are_balanced,
     settings(workers=2, balance_after="300ms")),
    ("health lists a damaged replica", health_lists_damage, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
