# SPDX-License-Identifier: Apache-2.0
"""Each function and command that takes a timeout keeps it. timeouts.c has the table of the functions."""
import contextlib
import os
import socket
import struct
import subprocess
import time

from rig import Service, check, main, nodes, run, same, until
from cluster import BUILD
from control_relay import KIND_AT, LOG, Relay
from members import ask, placement

# For a timeout of 100 ms. It is below the shortest patience that an inner wait has, which is one second.
LONGEST_MS = 900
ATTACH_REQUEST, CLUSTER_REQUEST, LOG_AT = 1, 16, 8  # base/local/control.h
CHANGES = ["node drain 1", "node remove 3 --fewer-replicas", "log move default --to 1 --fewer-replicas"]
COMMANDS = [
    "append", "append --topic t --key k", "txn", "fence default 2", "log create new", "log create new --replicas 3",
    *CHANGES, "topic create new --partitions 1", "topic grow t --partitions 2",
    "topic compact compacted", "node wait", "node wait 2", "verify --transactions",
    "service create new", "service call s total", "service query s total", "service sessions s", "service snapshot s",
    "service discard s 1", "service skip s 1", "service upgrade s 2", "service resume s", "service close s 1"]
# The node tries to catch up before it denies a name.
UNKNOWN_NAMES = ["append --log missing", "txn --if-offset missing=0", "fence missing 2", "log move missing --to 1"]


def start_calls(node, *words):
    calls = subprocess.Popen([os.path.join(BUILD, "tests/apps/service/timeouts"), node.socket, *words], text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1)
    node.cluster.helpers.append(calls)
    return calls


@contextlib.contextmanager
def paused(node):
    node.pause()
    try:
        yield
    finally:
        node.go_on()


def prepared(cluster):
    service = Service(cluster, name="s")
    node = cluster.nodes[0]
    service.do("create", "--segment", "4MiB")
    service.serve(node)
    run(node, "topic", "create", "t", "--partitions", 1)
    run(node, "topic", "create", "compacted", "--partitions", 1, "--compact")
    run(node, "append", "--topic", "t", data=b"record\n")
    calls = start_calls(node, service.name)
    same(calls.stdout.readline(), "ready\n", "the program's first line")
    return node, calls


def timed_calls(calls):
    lines = calls.communicate()[0].splitlines()
    check(calls.returncode == 0 and lines, f"the program ended with {calls.returncode}")
    return [(int(ms), rest) for ms, rest in (line.split(" ", 1) for line in lines)]


def timed_command(node, command):
    began = time.monotonic()
    done = run(node, *command.split(), "--timeout", "100ms", data=b"default\tx\n", code=None)
    check(done.returncode != 2, f"{command}: {done.stderr}")
    return int((time.monotonic() - began) * 1000), f"{done.returncode} leat {command}: {done.stderr.decode().strip()}"


def judge(rows):
    print(*(f"# {ms:5} ms {text}" for ms, text in rows), sep="\n")
    same([row for row in rows if row[0] > LONGEST_MS], [], "the overruns")


def without_a_majority(cluster):
    node, calls = prepared(cluster)
    # To the command, this is a majority that is lost after its first check.
    with Relay(node, drops=CLUSTER_REQUEST).front() as front:
        changes = [timed_command(front, command) for command in CHANGES]
    judge(changes)
    same([text for _, text in changes if text[0] != "4" or "may still take effect" not in text], [], "other outcomes")
    for other in cluster.nodes[1:]:
        other.kill()
    until(lambda: not any(log["leader"] for log in node.answer()["logs"]), "every log to lose its leader")
    judge(timed_calls(calls) + [timed_command(node, command) for command in COMMANDS + UNKNOWN_NAMES])


def with_a_silent_node(cluster):
    node, calls = prepared(cluster)
    with paused(node):
        rows = timed_calls(calls)
    judge(rows)
    a_late_renewal_counts(node)


def a_late_renewal_counts(node):
    """On a slow disk, every renewal outlasts a short timeout. The member must still get its records."""
    def call(name):
        print(name, file=member.stdin)
        return member.stdout.readline().strip()

    def version():
        return ask(node, "tail-position", group_log)["next_offset"]

    run(node, "append", "--topic", "t", data=b"second\n")
    member = start_calls(node)
    same(member.stdout.readline().strip(), "LEAT_OK", "the first record")
    group_log = max(log["log"] for log in node.answer()["logs"])
    before = version()
    with paused(node):
        same([call("renew"), call("wait")], ["LEAT_EAGAIN", "LEAT_ENOLEADER"], "the calls during the renewal")
    until(lambda: version() > before, "the renewal to be stored")
    with paused(node):
        same(call("wait"), "LEAT_OK", "a read that cannot renew again")


class HidingRelay(Relay):
    """Only the first client, which is a process's agent, gets an answer when it asks for the arena of `log`."""

    def __init__(self, node, log):
        super().__init__(node)
        self.log, self.first, self.hidden = log, None, 0

    def forward(self, end):
        with contextlib.suppress(ConnectionError, struct.error):
            head = end.recv(LOG_AT + 4, socket.MSG_PEEK)
            log, = struct.unpack_from("<I", head, LOG_AT)
            if head[KIND_AT] == ATTACH_REQUEST:
                self.first = self.first or end
            if (head[KIND_AT], log) == (LOG, self.log) and self.first not in (end, self.ends[end]):
                self.hidden += 1
                end.recv(1)
                return
        super().forward(end)


def a_new_process_waits_for_its_commands(cluster):
    """The node does not answer the request for their log, so the process cannot open its reader."""
    service = Service(cluster)
    relay = HidingRelay(service.node, placement(service.node, f"{service.name}.in.0")["id"])
    with relay.front() as front:
        calls = start_calls(front, service.name, "serve")
        until(lambda: relay.hidden >= 2 or calls.poll() is not None, "the process to ask again")
        judge(timed_calls(calls))


if __name__ == "__main__":
    main((without_a_majority, nodes()), (with_a_silent_node, nodes(1)),
         (a_new_process_waits_for_its_commands, nodes(1)))
