#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A restored or newly formatted data directory: leftover arenas are dropped, and attached clients get an error."""
import json
import os
import shutil
import signal
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, check, read_file, run_tests, slow, wait_for
from replicas import SMALL, append, lines, must, overwrite, tail, wait_for_records

ONE = {**SMALL, "count": 1}
ARENA_FLAGS_AT = 88
ARENA_DELETED = 2


def copy(node):
    subprocess.run(["cp", "-a", "--sparse=always", node.data, node.data + ".copy"], check=True)


def restore(node):
    shutil.rmtree(node.data)
    os.rename(node.data + ".copy", node.data)


def stamp_round(node, log):
    """The vote round in the header of the log's arena."""
    directory = os.path.join(node.arena, os.listdir(node.arena)[0])
    with open(os.path.join(directory, f"log-{log}.arena"), "rb") as file:
        return int.from_bytes(file.read(112)[104:], "little")


def create_orders(node):
    must("log", "create", "orders", "--segment", "1MiB", "--socket", node.socket)
    return append(node, lines("order", 1000), "orders")


def delete_orders(cluster):
    must("log", "rm", "orders", "--yes", "--socket", cluster.nodes[0].socket)
    for node in cluster.nodes:
        wait_for(lambda: node.says("log 2: deleted"), "the deletion")


def orders_are_back(cluster, data):
    for node in cluster.nodes:
        node.start()
    cluster.leader()
    # Deletions come before creations, so a replayed deletion would be over by now.
    wait_for(lambda: cluster.nodes[0].now(0)["leader"], "a leader of the catalogue")
    must("log", "create", "later", "--segment", "1MiB", "--socket", cluster.nodes[0].socket)
    for node in cluster.nodes:
        wait_for_records(node, data, "orders")
        check(node.will_say("restored from an older copy"), f"node {node.id} does not log the restore")


def copy_of_stopped_nodes(cluster):
    cluster.start()
    data = create_orders(cluster.nodes[0])
    cluster.level()
    for node in cluster.nodes:
        node.stop()
        copy(node)
    for node in cluster.nodes:
        node.start()
    wait_for(lambda: cluster.nodes[0].now(0)["leader"], "a leader of the catalogue")
    delete_orders(cluster)
    for node in cluster.nodes:
        node.stop()
        restore(node)
    orders_are_back(cluster, data)


def snapshot_of_a_running_node(cluster):
    node = cluster.start()
    data = create_orders(node)
    node.pause()
    copy(node)
    copied = json.loads(must("inspect", node.data + ".copy", "--votes", "--json").splitlines()[0])["round"]
    node.go_on()
    delete_orders(cluster)
    wait_for(lambda: stamp_round(node, 0) > copied, "the vote round after the deletion")
    node.kill()
    restore(node)
    orders_are_back(cluster, data)


def kept_arena_of_a_deleted_log(cluster):
    """The log was deleted so soon after the snapshot that its arena's stamp is still the snapshot's."""
    node = cluster.start()
    data = create_orders(node)
    node.kill()
    arena = os.path.join(node.arena, os.listdir(node.arena)[0], "log-2.arena")
    overwrite(arena, ARENA_FLAGS_AT, lambda old: bytes([old[0] | ARENA_DELETED]), 1)
    node.start()
    wait_for_records(node, data, "orders")


class Clients:
    """A reader and a writer that stay attached."""

    def __init__(self, cluster, node):
        self.node, self.path = node, os.path.join(cluster.dir, "followed")
        with open(self.path, "wb") as out:
            self.reader = subprocess.Popen([LEAT, "tail", "--socket", node.socket, "--follow", "--lines"],
                                           stdout=out, stderr=subprocess.PIPE)
        self.writer = subprocess.Popen([LEAT, "append", "--socket", node.socket, "--quiet"],
                                       stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        cluster.helpers += [self.reader, self.writer]

    def seen(self):
        return read_file(self.path, "rb")

    def write(self, line):
        self.writer.stdin.write(line)
        self.writer.stdin.flush()
        wait_for(lambda: self.seen().endswith(line), f"the reader to see {line}")

    def check_refused(self):
        seen = self.seen()
        for process, data in ((self.reader, None), (self.writer, b"stale\n")):
            error = process.communicate(data, timeout=60)[1]
            check(process.returncode != 0 and b"restored or formatted" in error, f"{process.returncode}: {error}")
        check(self.seen() == seen, "the reader was given records of another history")
        check(b"stale" not in tail(self.node).stdout, "the writer appended to another history")


def start_with_other_records(cluster, node):
    node.start()
    cluster.leader()
    append(node, lines("other", 100))


def clients_outlive_restarts_not_a_restore(cluster, remove_arenas=False):
    node = cluster.start()
    clients = Clients(cluster, node)
    clients.write(b"one\n")
    node.stop()
    copy(node)
    for end, line in ((node.kill, b"two\n"), (node.power_cut, b"three\n"), (node.stop, b"four\n")):
        node.start()
        clients.write(line)
        end()
    restore(node)
    if remove_arenas:
        shutil.rmtree(node.arena)
    start_with_other_records(cluster, node)
    clients.check_refused()


def clients_outlive_a_snapshot(cluster):
    node = cluster.start()
    clients = Clients(cluster, node)
    clients.write(b"one\n")
    node.pause()
    copy(node)
    node.go_on()
    clients.write(b"two\n")
    node.stop()
    restore(node)
    shutil.rmtree(node.arena)
    start_with_other_records(cluster, node)
    clients.check_refused()


def slow_reader_outlives_a_restore(cluster, remove_arenas=False):
    """It sleeps through the incarnation that the restore undoes."""
    node = cluster.start()
    clients = Clients(cluster, node)
    clients.write(b"one\n")
    clients.reader.send_signal(signal.SIGSTOP)
    node.stop()
    copy(node)
    node.start()
    cluster.leader()
    append(node, b"undone\n")
    node.stop()
    restore(node)
    if remove_arenas:
        shutil.rmtree(node.arena)
    start_with_other_records(cluster, node)
    clients.reader.send_signal(signal.SIGCONT)
    error = clients.reader.communicate(timeout=20)[1]
    check(b"restored or formatted" in error, f"{clients.reader.returncode}: {error}")
    # The node cannot mark an arena that was removed.
    allowed = (b"one\n", b"one\nundone\n") if remove_arenas else (b"one\n",)
    check(clients.seen() in allowed, f"the reader was given {clients.seen()}")


def clients_outlive_a_format(cluster):
    node = cluster.start()
    clients = Clients(cluster, node)
    clients.write(b"one\n")
    node.stop()
    shutil.rmtree(node.data)
    node.format()
    start_with_other_records(cluster, node)
    clients.check_refused()


if __name__ == "__main__":
    sys.exit(run_tests([
        ("a deleted log is back after a restore of one node", copy_of_stopped_nodes, ONE),
        (slow("a deleted log is back after a restore of three nodes"), copy_of_stopped_nodes, SMALL),
        (slow("a deleted log is back after a restore from a snapshot"), snapshot_of_a_running_node, ONE),
        ("a kept arena forgets a deletion that the disk lacks", kept_arena_of_a_deleted_log, ONE),
        ("clients outlive restarts and are told of a restore", clients_outlive_restarts_not_a_restore, ONE),
        (slow("clients are told of a restore without arenas"),
         lambda cluster: clients_outlive_restarts_not_a_restore(cluster, True), {**ONE, "workers": 2}),
        (slow("clients are told of a restore from a snapshot"), clients_outlive_a_snapshot, {**ONE, "workers": 2}),
        ("a slow reader is told of a restore", slow_reader_outlives_a_restore, ONE),
        (slow("a slow reader is told of a restore without arenas"),
         lambda cluster: slow_reader_outlives_a_restore(cluster, True), ONE),
        ("clients are told of a new format", clients_outlive_a_format, ONE),
    ]))
