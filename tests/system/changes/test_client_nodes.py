#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Client nodes serve applications, hold no replicas, and are missed by nobody (CN1 to CN5)."""
import glob
import os
import subprocess
import sys
import time

import folders  # noqa: F401
import links
import test_encryption
from cluster import (LEAT, PATIENCE, Cluster, Failure, Node, as_user, check, library,
                     run_tests, skip_unless_root, slow)
from members import (Load, add, add_client, ask, audit, by_id, conclude, create, healthy, refused,
                     remove, replace, run, settings, spawn, until, view)
from test_caches import append, check_partition_reader, check_seeks, create_topic
from test_clock import WallClock
from test_cluster import Local
from test_recover import lose, records, recover, recover_all
from transactions import Client, texts

ENOLEADER = -5


def check_holds_nothing(node: Node) -> None:
    held = [os.path.basename(path) for path in glob.glob(f"{node.data}/w*/log-*")]
    placed = [row["name"] for row in view(node)["logs"] if node.id in row["replicas"] + row["target"]]
    check(held == ["log-0.1"] and not placed, f"node {node.id} has the folders {held} and the logs {placed}")


def names(node: Node) -> set[str] | None:
    """The names in the node's catalogue; None while it refuses to list them."""
    try:
        return {entry.name.decode() for entry in library().logs(node)}  # `leat log ls` would ask the leader first
    except Failure:
        return None


def awaits_leader(node: Node) -> bool:
    """False for any other error, because a node that is starting again also lists nothing."""
    try:
        logs = library().logs(node)
    except Failure as failure:
        return str(failure) == f"leat_logs: {ENOLEADER}"
    raise Failure(f"a client node that reaches nobody lists {len(logs)} logs")


def is_heard(at: Node, node: Node) -> bool:
    return any(row["id"] == node.id and row["up"] for row in view(at)["nodes"])


def serves_without_replicas(cluster: Cluster) -> None:
    one = cluster.start()
    data = append(one, 1, 3)
    client = add_client(one, budget="16MiB")
    check([row["client"] for row in view(one)["nodes"]] == [False, True] and client.answer()["client"], "the JSON")
    check(b"  client\n" in run(one, "node", "ls").stdout, "leat node ls")
    check(all(b"client node" in run(node, "status").stdout for node in (one, client)), "leat status")
    data += append(client, 1, 1, "later")
    check(records(client, 1) == data, "old and new records")
    first, second = create(client, "a"), create_topic(client, "t")
    Client(client).commit([(first, "a0"), (second, "t0")])
    check([texts(client, first), texts(one, second)] == [["a0"], ["t0"]], "a transaction")
    run(client, "log", "create", "large", "--segment", "1MiB", "--arena", "32MiB")
    refused(client, "tail-position", "large", saying=["resource limits"])
    refused(client, "log", "move", first, "--to", client.id, saying=["is a client node"])
    refused(client, "node", "remove", one.id, saying=["last node"])
    check_holds_nothing(client)
    client.kill()
    until(lambda: not is_heard(one, client), "the client node to be missed")
    run(one, "health")
    remove(one, client)


def outlasts_cuts_and_restarts(cluster: Cluster) -> None:
    one = cluster.start()
    client = add_client(one)
    topic, other = create_topic(client, "t"), create(client, "other")
    data = append(client, topic, 3)
    load, committer = Load([client]), Client(client)
    for turn, fault in enumerate((lambda: links.cut(cluster, (1, 4), (2, 4), (3, 4)), client.stop, client.kill)):
        fault()
        until(lambda: not is_heard(one, client), "the client node to be missed")
        healthy(one)
        missed = create(one, f"missed-{turn}")
        data += append(one, topic, 12, f"missed-{turn}")
        append(one, missed, 3)
        run(one, "trim", missed, "--position", 1 << 20)
        run(one, "backup", os.path.join(cluster.dir, "backup"))
        run(one, "node", "wait")
        links.mend()
        if not client.process:
            client.start()
        load.advances()
        until(lambda: f"missed-{turn}".encode() in run(client, "log", "ls", code=None).stdout, "the new log's name")
        run(client, "append", "--log", f"missed-{turn}", data=b"found\n")
        check(records(client, topic) == data, f"the records after fault {turn}")
        check_seeks(client, topic, data, (0, 500))
        check_partition_reader(client, "t", 150, 300)
        for words in ["begin"], ["add", other, f"o{turn}"], ["add", missed, "m"]:  # EAGAIN while it attaches again
            until(lambda: committer.call(*words, error=None)["error"] != "EAGAIN", f"{words}")
        committer.call("commit")
        run(client, "transfer", 1)
    check(texts(client, other) == ["o0", "o1", "o2"], "the transactions")
    run(client, "backup", os.path.join(cluster.dir, "second"))
    load.stop()
    audit(client, 1)
    check_holds_nothing(client)
    conclude(cluster)


def no_path_gives_a_replica(cluster: Cluster) -> None:
    cluster.start()
    one, two, three = cluster.nodes
    clients = [add_client(one), add_client(one)]
    refused(one, "log", "create", "five", "--replicas", 5, saying=["client nodes do not count"], code=None)
    logs = [create(clients[0], f"single-{i}", 1) for i in range(6)]
    load = Load(clients[:1], logs[:3])
    run(one, "node", "drain", clients[0].id)
    run(one, "node", "drain", clients[0].id, "--end")
    clients[1] = replace(one, clients[1])
    replace(clients[0], two)
    remove(clients[0], three)
    load.stop()
    create(one, "restored")
    data = append(one, "restored", 1)
    run(clients[0], "backup", os.path.join(cluster.dir, "backup"))
    run(one, "log", "rm", "restored", "--yes")
    run(clients[1], "restore", os.path.join(cluster.dir, "backup"), "--log", "restored")
    check(records(clients[0], "restored") == data, "the restored log")
    check([row["id"] for row in view(one)["nodes"] if row["client"]] == [4, 6], f"{view(one)}")
    for client in clients:
        check_holds_nothing(client)
    conclude(cluster)


def clocks_have_no_say(cluster: Cluster) -> None:
    """Two of the three nodes agree on a wall clock that is a day ahead."""
    one = cluster.start()
    clients = [add_client(one, before_format=lambda node: WallClock(node, 86400)) for _ in range(2)]
    one.restart()
    for node in *clients, one:
        run(node, "append", data=b"now\n")
        until(lambda: abs(node.answer()["cluster_time_ns"] - time.time_ns()) < 3600e9, f"the time of node {node.id}")
    check(abs(ask(one, "tail", 1, "--from", 2)["time_ns"] - time.time_ns()) < 3600e9, "a record's timestamp")


def rejoins_after_recovery(cluster: Cluster) -> None:
    """Both client nodes have seen a log and records that the survivor lacks. One is down meanwhile."""
    is_secure = cluster.settings["workers"] > 1
    if is_secure:
        test_encryption.start(cluster)
        test_encryption.cert(cluster, "issue", 4, 5)
    else:
        cluster.start()
    one, two = cluster.nodes[:2]
    running, stopped = (add_client(one, **{"more": test_encryption.section(cluster, i)} if is_secure else {})
                        for i in (4, 5))
    run(one, "append", data=b"before\n")
    one.stop()
    lost = create(two, "lost")
    run(running, "append", data=b"lost\n")
    run(stopped, "append", "--log", "lost", data=b"lost\n")
    reader, writer = spawn(running, "tail", 1, "--follow", "--from", 0), Client(running)
    writer.commit([(lost, "lost")])
    check([reader.stdout.readline(), reader.stdout.readline()] == ["before\n", "lost\n"], "the old history")
    stopped.stop()
    check("is a client node" in recover(stopped, "--lost", "2,3", "--yes", code=1), "a client node as a survivor")
    lose(cluster, 2, 3)
    recover_all([one], "2,3")
    run(one, "append", data=b"next\n")
    check(create(one, "fresh") == lost, "the lost log's id is given again")
    out, error = reader.communicate(timeout=60 * PATIENCE)
    check(reader.returncode != 0 and not out and "restored" in error, f"the old reader: {out} {error}")
    one.stop()
    stopped.start()
    stopped.answer()
    until(lambda: awaits_leader(stopped), "the client node to withhold its old catalogue")
    one.start()
    for node in running, stopped:
        check(until(lambda: names(node), "the catalogue") - {"fresh"} == {"catalogue", "default"}, "the first answer")
        check(records(node, 1) == b"before\nnext\n" and records(node, "fresh") == b"", "the new history")
        check(len(os.listdir(node.arena)) == 1 and "rejoin" not in os.listdir(node.data), "files were left")
        check_holds_nothing(node)
    writer.build([(lost, "late")])
    writer.call("commit", error="ERESTORED")
    stopped.restart()
    Load([running, stopped], [lost]).stop()
    check(len(stopped.lines_with("to rejoin")) == 1, "a later start formats again")
    conclude(cluster)


def rejoins_after_two_recoveries(cluster: Cluster) -> None:
    """It returns when no node is left that has taken part in them."""
    one = cluster.start()
    client = add_client(one)
    for turn in range(2):
        lost = add(one)
        until(lambda: run(client, "tail-position", 0, code=None).returncode == 0, "the client node to follow")
        if turn == 1:
            client.stop()
        lose(cluster, lost.id)
        recover_all([one], str(lost.id))
    heir = add(one)
    remove(heir, one)
    run(heir, "append", data=b"new\n")
    client.start()
    until(lambda: names(client), "the client node to serve")
    check(records(client, 1) == b"new\n" and len(client.lines_with("to rejoin")) == 2, "two new beginnings")
    healthy(heir)


def unlisted_one_serves_nothing(cluster: Cluster) -> None:
    cluster.start()
    one, two = by_id(cluster, 1), by_id(cluster, 2)
    one.stop()
    client = add_client(two)
    run(client, "append", data=b"lost\n")
    lose(cluster, 2, 3)
    recover(one, "--lost", "2,3", "--yes")
    one.start()
    until(lambda: client.says("does not list it") and len(client.lines_with("log 0: recovered")) == 2, "its restart")
    client.answer()
    check(names(client) is None and run(client, "tail", 1, "--from", 0, code=None).stdout == b"", "the old history")
    check([row["node"] for row in ask(one, "health", code=1)["conflicts"]] == [client.id], "the report")


def local_cluster(scratch: Cluster) -> None:
    with Local(scratch, "local") as local:
        local.cluster("up", "--nodes", "1")
        check("client node 2 added" in local.cluster("add", "--client"), "leat cluster add --client")
        local.cluster("replace", "2")
        check(local.nodes("client") == [False, True] and "  client\n" in local.cluster("status"), "the status")
        local.leat("append", "--config", local.path("node3.yaml"), text="hello\n")
        pid = local.nodes("pid")[1]
        local.cluster("stop", "1")
        local.leat("recover", "--config", local.path("node1.yaml"), "--lost", "9", "--yes")
        local.cluster("start", "1")
        check(local.leat("tail", "--config", local.path("node3.yaml")) == "hello\n", "the record after a recovery")
        check(local.nodes("pid")[1] == pid, "the node keeps its process and its lock")
        local.cluster("remove", "3")
        check(local.nodes("node") == [1], "the removal")


def in_container(node: Node, uid: int, script: str) -> list[str]:
    """New namespaces of every kind, an empty /dev/shm, and only the socket's directory of the node's files."""
    setup = (f"mount -t tmpfs none /dev/shm && mount --bind -o ro {os.path.dirname(node.socket)} /mnt && "
             f"mount -t tmpfs none {node.cluster.dir} && export LEAT_SOCKET=/mnt/leat.sock && exec {LEAT} {script}")
    return [*as_user(uid), "unshare", "--map-root-user", "--mount", "--pid", "--net", "--ipc", "--uts", "--kill-child",
            "--mount-proc", "sh", "-c", setup]


def serves_containers(cluster: Cluster) -> None:
    skip_unless_root("to run programs as other users")
    one = cluster.start()
    client = add_client(one)
    client.stop()
    client.socket = os.path.join(cluster.dir, "run", "leat.sock")
    os.mkdir(os.path.dirname(client.socket))
    os.chmod(cluster.dir, 0o755)
    cluster.write_config(client, more="clients: {uids: [4242]}\n")
    client.start()
    client.answer()

    def inside(script: str, uid: int = 4242, code: int = 0, data: bytes = b"") -> bytes:
        done = subprocess.run(in_container(client, uid, script), input=data, capture_output=True, check=False,
                              timeout=60 * PATIENCE)
        check(done.returncode == code, f"leat {script}: exit {done.returncode}: {done.stderr!r}")
        return done.stdout + done.stderr

    inside("log create own --segment 1MiB --arena 2MiB --retention-bytes 64MiB")
    check(ask(one, "log", "info", "own")["owner"] == 4242, "the owner is the host's uid")
    data = append(one, "own", 4) + b"inside\n"
    inside("append --log own", data=b"inside\n")
    check(b"root" in inside("node drain 1", code=1), "the container's root is no operator")
    check(b"clients" in inside("log ls", uid=4243, code=1), "a uid that the node does not list")
    reader = subprocess.Popen(in_container(client, 4242, "tail own --from 0 --follow"), stdout=subprocess.PIPE)
    cluster.helpers.append(reader)
    check(reader.stdout and reader.stdout.read(len(data)) == data, "old and new records")
    client.restart()
    run(one, "append", "--log", "own", data=b"again\n")
    check(reader.stdout and reader.stdout.readline() == b"again\n", "a reader across the node's restart")


TESTS = [
    ("a client node serves, holds nothing and is not missed", serves_without_replicas,
     settings(1, mirrors="full")),
    (slow("every call works after a cut, a stop and a kill"), outlasts_cuts_and_restarts, settings(workers=2)),
    (slow("no path gives a client node a replica"), no_path_gives_a_replica, settings(balance_after="1s")),
    (slow("the clocks of client nodes have no say"), clocks_have_no_say, settings(1)),
    (slow("client nodes rejoin after a forced recovery"), rejoins_after_recovery, settings()),
    (slow("they do so with encryption and two workers"), rejoins_after_recovery, settings(workers=2)),
    (slow("a client node follows two recoveries"), rejoins_after_two_recoveries, settings(1)),
    (slow("a client node that the survivors do not list serves nothing"), unlisted_one_serves_nothing, settings()),
    (slow("leat cluster adds, replaces and removes a client node"), local_cluster, {"count": 0}),
    (slow("an application in a container needs only the socket"), serves_containers, settings(1)),
]

if __name__ == "__main__":
    links.enter_namespace()
    sys.exit(run_tests(TESTS))
