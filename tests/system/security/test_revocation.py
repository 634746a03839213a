#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A user who may no longer read a log gets no later record (H4), whatever files it has kept. Needs root."""
import glob
import os
import signal
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, PATIENCE, check, read_file, run_tests, wait_for
from replicas import overwrite
from test_access import CLIENTS, STRANGER, WRITER, allow, as_user, run, start

REVOKED, STAYING = STRANGER, WRITER
BOTH = f"user:{REVOKED}:read", f"user:{STAYING}:append"
READERS_AT = 896  # in an arena's header
SIZES = "--segment", "1MiB", "--arena", "2MiB"


class Follower:
    """`leat tail --follow` of one user."""

    def __init__(self, node, uid, log):
        self.path = os.path.join(node.cluster.dir, f"tail-{node.id}-{uid}")
        with open(self.path, "wb") as out:
            self.process = subprocess.Popen(as_user(uid, "tail", log, "--follow", "--socket", node.socket), stdout=out,
                                            stderr=subprocess.PIPE)
        node.cluster.helpers.append(self.process)

    def has(self, data):
        wait_for(lambda: read_file(self.path, "rb") == data, f"{self.path} to have {len(data)} bytes")

    def keep_files(self):
        """Opens what the process has mapped or open, as a program that ignores the library would keep it."""
        self.process.send_signal(signal.SIGSTOP)  # or it could close a file that is listed here
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)
        links = glob.glob(f"/proc/{self.process.pid}/map_files/*") + glob.glob(f"/proc/{self.process.pid}/fd/*")
        kept = [open(link, "rb", buffering=0) for link in links
                if any(mark in os.readlink(link) for mark in ("/log-", "segment"))]
        self.process.send_signal(signal.SIGCONT)
        check(kept, "the reader has no file of the log")
        return kept

    def is_refused(self, data):
        errors = self.process.communicate(timeout=60 * PATIENCE)[1]
        check(self.process.returncode == 1 and b"access" in errors.lower(), f"{self.process.returncode}: {errors}")
        check(data.startswith(read_file(self.path, "rb")), "the revoked reader printed a later record")


def lines(mark, count):
    return b"".join(f"{mark}{i} ".encode().ljust(999, b"x") + b"\n" for i in range(count))


def append(node, data):
    run(node, STAYING, "append", "--log", "pay", "--quiet", data=data)
    return data


def check_files(kept):
    content = b"".join(os.pread(file.fileno(), 8 << 20, 0) for file in kept)
    check(b"secret" not in content, "a kept file has a later record")


def create(cluster, *options):
    first = start(cluster)
    run(first, 0, "log", "create", "pay", *SIZES, *options)
    allow(cluster, "pay", *BOTH)
    return cluster.nodes[run(first, 0, "log", "info", "pay")["replicas"][0] - 1]


def replacements(node):
    return len(node.lines_with("replaced its arena"))


def revoked_on_each_node(*options):
    def test(cluster):
        first = create(cluster, *options)
        data = append(first, lines("before", 300))
        revoked, staying = ([Follower(node, uid, "pay") for node in cluster.nodes] for uid in (REVOKED, STAYING))
        for follower in revoked + staying:
            follower.has(data)
        kept = [file for follower in revoked for file in follower.keep_files()]
        writer = subprocess.Popen(as_user(STAYING, "append", "--log", "pay", "--quiet", "--socket", first.socket),
                                  stdin=subprocess.PIPE, bufsize=0)
        cluster.helpers.append(writer)
        writer.stdin.write(b"first\n")
        data += b"first\n"
        staying[0].has(data)

        allow(cluster, "pay", *BOTH, "user:4711:read")
        check(not any(replacements(node) for node in cluster.nodes), "a further grant replaced an arena")
        allow(cluster, "pay", BOTH[1])
        later = lines("secret", 3000)  # more than an arena
        writer.communicate(later, timeout=60 * PATIENCE)
        check(writer.returncode == 0, "the writer failed")
        for follower in staying:
            follower.has(data + later)
        for follower in revoked:
            follower.is_refused(data)
        check_files(kept)
        check([replacements(node) for node in cluster.nodes] == [1] * len(cluster.nodes), "not one replacement each")

        first.restart(clean=False)  # the copy is the arena that a start finds
        first.answer()
        wait_for(lambda: first.says("log 2: recovered from memory and disk"), "the start to keep the arena")
        later += append(first, b"after the restart\n")
        staying[0].has(data + later)
    return test


def revoked_while_the_node_is_down(cluster):
    first, _, last = cluster.nodes
    create(cluster)
    data = append(first, lines("before", 10))
    follower = Follower(last, REVOKED, "pay")
    follower.has(data)
    kept = follower.keep_files()
    last.kill()
    cluster.leader()
    wait_for(lambda: subprocess.run([LEAT, "log", "allow", "pay", BOTH[1], "--socket", first.socket],
                                    capture_output=True).returncode == 0, "the revocation")
    later = append(first, lines("secret", 100))
    last.start()
    last.answer()
    Follower(last, STAYING, "pay").has(data + later)
    follower.is_refused(data)
    check_files(kept)


def active_segment_is_not_given(cluster):
    """An idle sparse log has its newest records only in the file that gets the next ones."""
    node = create(cluster, "--sparse")
    data = append(node, lines("before", 500))
    arena, = glob.glob(f"{node.arena}/*/log-2.arena")
    wait_for(lambda: os.stat(arena).st_blocks * 512 < 100 << 10, "the arena to free its pages")
    reader = subprocess.Popen(as_user(REVOKED, "tail", "pay", "--socket", node.socket), stdout=subprocess.PIPE,
                              bufsize=0)
    cluster.helpers.append(reader)
    got = reader.stdout.read(1)  # it stands in the file until the pipe is read
    files = [os.readlink(link) for link in glob.glob(f"/proc/{reader.pid}/fd/*")]
    check(any("memfd:" in file for file in files) and not any(node.data in file for file in files), f"{files}")
    check(got + reader.stdout.readall() == data and reader.wait() == 0, "the copy lacks records")


def user_leaves_the_nodes_list(cluster):
    node = create(cluster)
    data = append(node, b"before\n")
    follower = Follower(node, REVOKED, "pay")
    follower.has(data)
    kept = follower.keep_files()
    node.stop()
    text = read_file(node.config)
    with open(node.config, "w", encoding="utf-8") as file:
        file.write(text.replace(f", {REVOKED}]", "]"))
    node.start()
    node.answer()
    append(node, b"secret\n")
    check_files(kept)


def arena_of_an_earlier_release(cluster):
    """It does not say who has it."""
    node = create(cluster)
    follower = Follower(node, REVOKED, "pay")
    follower.has(append(node, b"before\n"))
    kept = follower.keep_files()
    follower.process.kill()
    node.stop()
    overwrite(glob.glob(f"{node.arena}/*/log-2.arena")[0], READERS_AT, lambda old: bytes(len(old)), 256)
    for _ in range(2):
        node.start()
        node.answer()
        append(node, b"secret\n")
        node.stop()
    check_files(kept)
    check(len(node.lines_with("log 2: replaced its arena")) == 1, "not one replacement")


def no_room_for_the_copy(cluster):
    """A directory has the copy's name."""
    node = create(cluster)
    append(node, b"before\n")
    obstacle = glob.glob(f"{node.arena}/*/")[0] + "log-2.copy"
    os.mkdir(obstacle)
    allow(cluster, "pay", BOTH[1])
    wait_for(lambda: node.says("log 2 takes no appends on this node"), "the error")
    check([finding["log"] for finding in run(node, 0, "health", code=1)["stalled"]] == [2], "the log is not stalled")
    os.rmdir(obstacle)
    append(node, b"after\n")
    wait_for(lambda: replacements(node) == 1, "the replacement")


IDLE = {**CLIENTS, "count": 1, "memory": ", idle_after: 50ms"}
if __name__ == "__main__":
    sys.exit(run_tests([
        ("a revoked reader gets no later record, and the others go on", revoked_on_each_node(), CLIENTS),
        ("the same with a sparse log, tail caches and two workers", revoked_on_each_node("--sparse", "--replicas", "1"),
         {**CLIENTS, "workers": 2}),
        ("a node that was down cuts the reader off before it catches up", revoked_while_the_node_is_down, CLIENTS),
        ("an ordinary user does not get the active segment's file", active_segment_is_not_given, IDLE),
        ("a user who leaves clients.uids gets no later record", user_leaves_the_nodes_list, {**CLIENTS, "count": 1}),
        ("an arena of an earlier release is replaced once", arena_of_an_earlier_release, {**CLIENTS, "count": 1}),
        ("health names a log that waits for its copy", no_room_for_the_copy, {**CLIENTS, "count": 1}),
    ]))
