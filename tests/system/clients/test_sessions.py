# SPDX-License-Identifier: Apache-2.0
"""Session leases: attached clients keep their sessions, and those of clients that are gone give way."""
import ctypes
import json
import os
import socket
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, Options, check, library, run_tests, slow, wait_for

SESSIONS_MAX = 1024
DURABLE, REPLICATED = 1, 2
EXPIRE = {"more": "sessions: {expire: 1s}"}


class Client:
    """A libleat client. It makes no library call between two of its methods."""

    def __init__(self, node):
        self.lib, self.handle = library().lib, ctypes.c_void_p()
        self.lib.leat_error_name.restype = ctypes.c_char_p
        self.descriptor = os.open(os.devnull, os.O_RDONLY)  # the lowest free one: its socket gets it
        os.close(self.descriptor)
        options = Options(socket=node.socket.encode(), ring_bytes=1 << 16, in_flight_max=16,
                          attach_timeout_ns=20 * 10**9)
        check(self.lib.leat_attach(ctypes.byref(options), ctypes.byref(self.handle)) == 0, "leat_attach")

    def try_append(self, text, log=1, ack=DURABLE):
        """Returns (error name, sequence)."""
        result = (ctypes.c_uint64 * 16)()
        error = self.lib.leat_append(self.handle, log, text.encode(), ctypes.c_size_t(len(text)), ack,
                                     ctypes.c_uint64(30 * 10**9), result)
        self.last_ack = result[5] & 0xffffffff
        return self.lib.leat_error_name(error).decode(), result[0]

    def append(self, text, log=1):
        error, sequence = self.try_append(text, log)
        check(error == "LEAT_OK", f"appending {text!r}: {error}")
        return sequence

    def start(self, text):
        check(self.lib.leat_append_start(self.handle, 1, text.encode(), ctypes.c_size_t(len(text)), DURABLE,
                                         ctypes.c_uint64(30 * 10**9), ctypes.c_uint64(0), None) == 0, "starting")

    def flush(self):
        check(self.lib.leat_flush(self.handle, ctypes.c_uint64(30 * 10**9)) == 0, "leat_flush")

    def die(self):
        """What the node sees of a killed process: the connection ends, and no session is closed."""
        with socket.socket(fileno=os.dup(self.descriptor)) as connection:
            connection.shutdown(socket.SHUT_RDWR)
        os.close(self.descriptor)


def leat(node, *words):
    return subprocess.run([LEAT, *words, "--socket", node.socket], capture_output=True, text=True, timeout=30)


def sessions(node, log=1):
    done = leat(node, "session", "ls", "--log", str(log), "--json")
    check(done.returncode == 0, f"session ls: {done.stderr}")
    return json.loads(done.stdout)["sessions"]


def contents(node, log=1):
    return leat(node, "tail", "--log", str(log)).stdout


def outlast_expiry(node, remaining, log=1):
    """Returns when a session that was used later than all others has expired."""
    gone = Client(node)
    gone.append("-", log)
    gone.die()
    wait_for(lambda: len(sessions(node, log)) <= remaining, "the dead client's session to expire", every=0.1)


def kill_producers(node, count):
    while count > 0:
        clients = [Client(node) for _ in range(min(count, 64))]
        for client in clients:
            client.start("")
        for client in clients:
            client.flush()
            client.die()
        count -= len(clients)


def idle_clients_keep_their_sessions(cluster):
    """On every node, in a log of each worker, and across a change of leader."""
    leader = cluster.start()
    logs = 1, library().must_create(leader, "other")
    for node in cluster.nodes:
        wait_for(lambda: node.state(logs[1]), "the log")
    clients = [Client(node) for node in cluster.nodes]
    for log in logs:
        check([client.append("a", log) for client in clients] == [1, 1, 1], "first sequences")
    leat(leader, "transfer", "1")
    for log in logs:
        outlast_expiry(leader, 3, log)
    for log in logs:
        check([client.append("b", log) for client in clients] == [2, 2, 2], "the sessions did not go on")
        check(contents(cluster.nodes[2], log) == "aaa-bbb", contents(cluster.nodes[2], log))


def reattached_client_keeps_sessions_of_all_workers(cluster):
    """After the restart it appends to log 1 only, so the other log's worker hears nothing from it."""
    node = cluster.start()
    other = library().must_create(node, "other")
    client = Client(node)
    client.append("a", other)
    node.restart(clean=False)
    client.append("a")
    outlast_expiry(node, 1, other)
    check(client.append("b", other) == 2, "the session did not go on")


def idle_across_a_restart(cluster):
    """They do not notice the restart, so their sessions expire. They go on in new ones."""
    node = cluster.start()
    client = Client(node)
    client.append("a")
    producer = subprocess.Popen([LEAT, "append", "--quiet", "--socket", node.socket], stdin=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(producer)
    producer.stdin.write("one\n")
    producer.stdin.flush()
    wait_for(lambda: contents(node) == "aone\n", "the first line")
    node.restart(clean=False)
    cluster.leader()
    outlast_expiry(node, 1)
    client.append("b")
    _, error = producer.communicate("two\n", timeout=30)
    check(producer.returncode == 0, f"leat append: {error}")
    check(contents(node) == "aone\n-btwo\n", contents(node))


def idle_across_a_pause(cluster):
    """Their sessions expire while their node is paused. Only an acknowledgement from memory is in doubt."""
    leader = cluster.start()
    follower = cluster.follower()
    durable, replicated = Client(follower), Client(follower)
    durable.append("a")
    count = 0
    while count == 0 or replicated.last_ack != REPLICATED:  # a slow follower may hear of both commits at once
        check(count < 1000, "no append is acknowledged from memory")
        check(replicated.try_append("r", ack=REPLICATED)[0] == "LEAT_OK", "the replicated append")
        count += 1
    cluster.level()
    follower.pause()
    wait_for(lambda: not sessions(leader), "the sessions to expire", every=0.1)
    follower.go_on()
    wait_for(lambda: not sessions(follower), "the follower to apply the closes", every=0.1)
    check(durable.append("b") == 1, "no new session")
    error, _ = replicated.try_append("lost")
    check(error == "LEAT_ENOSESSION", f"after an acknowledgement from memory: {error}")
    check(contents(follower) == "a" + "r" * count + "b", contents(follower))


def gone_clients_give_way(cluster):
    """The oldest sessions in the table are those of live clients, and they stay."""
    leader = cluster.start()
    live = [Client(node) for node in cluster.nodes]
    for client in live:
        client.append("a")
    kill_producers(leader, SESSIONS_MAX - len(live))
    check(len(sessions(leader)) == SESSIONS_MAX, "the table is not full")
    for node in cluster.nodes:
        Client(node).append("n")
    check([client.append("b") for client in live] == [2, 2, 2], "a live client lost its session")
    check(contents(cluster.nodes[2]) == "aaannnbbb", contents(cluster.nodes[2]))
    wait_for(lambda: any(node.says("a new client needs its place") for node in cluster.nodes), "the log line")


def gone_clients_give_way_after_a_restart(cluster):
    """A client that resumes with an append in flight has it once. One that comes back too late is told so."""
    node = cluster.start()
    late = Client(node)
    late.append("l")
    kill_producers(node, SESSIONS_MAX - 2)
    resumes = Client(node)
    resumes.append("a")
    resumes.start("b")
    node.restart(clean=False)
    check(resumes.append("c") == 3, "the session did not go on")
    Client(node).append("n")
    error, _ = late.try_append("lost")
    check(error == "LEAT_ENOSESSION", f"an append to a closed session: {error}")
    check(resumes.append("d") == 4 and contents(node) == "labcnd", contents(node))


def sessions_are_closed_on_request(cluster):
    """By number and by client, at the leader and at a follower."""
    leader = cluster.start()
    follower = cluster.follower()
    gone, running, bystander = Client(leader), Client(follower), Client(follower)
    for client in gone, running, bystander:
        client.append("a")
    gone.die()
    rows = sessions(follower)
    for node, name in (leader, str(rows[0]["session"])), (follower, rows[1]["client"]):
        done = leat(node, "session", "close", "default", name)
        check(done.returncode == 0, f"session close {name}: {done.stderr}")
    cluster.level()
    check([row["client"] for row in sessions(leader)] == [rows[2]["client"]], str(sessions(leader)))
    check(running.append("b") == 1 and bystander.append("c") == 2, "the clients did not go on")
    check(contents(follower) == "aaabc", contents(follower))
    for name in "900", "nonsense", rows[0]["client"]:
        done = leat(leader, "session", "close", name)
        check(done.returncode == 1 and f"no session '{name}'" in done.stderr, f"session close {name}: {done}")
    check(leat(leader, "session", "close").returncode == 2, "no SESSION was given")


if __name__ == "__main__":
    sys.exit(run_tests([
        (slow("idle clients keep their sessions"), idle_clients_keep_their_sessions, {"workers": 2, **EXPIRE}),
        (slow("a reattached client keeps its sessions at all workers"), reattached_client_keeps_sessions_of_all_workers,
         {"count": 1, "workers": 2, "more": "sessions: {expire: 3s}"}),
        ("clients that are idle across a restart go on", idle_across_a_restart, {"count": 1, **EXPIRE}),
        ("clients that are idle across a pause of their node go on", idle_across_a_pause, EXPIRE),
        (slow("sessions of gone clients give way"), gone_clients_give_way, {}),
        (slow("sessions of gone clients give way after a restart"), gone_clients_give_way_after_a_restart,
         {"count": 1}),
        ("leat session close", sessions_are_closed_on_request, {}),
    ]))
