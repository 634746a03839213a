#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat standby serve, and whom a follower trusts. A test's name begins with the rule that it needs."""
import contextlib
import glob
import os
import queue
import shutil
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

import folders  # noqa: F401
import relay
from cluster import LEAT, PATIENCE, check, run_tests, slow
from control_relay import ATTEMPT_AT, Relay
from members import MIB, add_client, ask, create, lead, next_address, private_bytes, run, settings, until
from objects import HOST
from sites import DONE, END, RANGE, READ, SERIAL, TAKE, Gate, Host, Link, Server, found, issue, security
from test_backup import append, append_mib
from test_backup_cut import has_first_segment, overtake
from test_follow import flip
from test_owners import same

KEY_UPDATE = 24  # RFC 8446, section 4


class Watch(Relay):
    """Notes each request about a cut: its time, and its pause in ms, or None if it only changes the hold."""

    def __init__(self, node, delay=0.0):
        super().__init__(node)
        self.requests, self.delay = [], delay

    def cut_request(self, packet):
        attempt, pause_ns = struct.unpack_from("<II", packet, ATTEMPT_AT)
        self.requests.append((time.monotonic(), pause_ns // 1000000 if attempt else None))
        time.sleep(self.delay * bool(attempt))  # as a slow network would
        return packet

    def attempts(self):
        return [request for request in self.requests if request[1]]


def held(node, link, name):
    log = create(node, name)
    link.take()
    overtake(node, log)
    check(has_first_segment(node, log), "the hold")
    return log


def holds_end(cluster):
    seconds = min(20, 45 / PATIENCE)  # after a minute, a hold ends by itself
    node = found(cluster)
    server = Server(node)
    link = Link(cluster.dir, 101, server)
    log = held(node, link, "done")
    check(link.ask(READ, RANGE.pack(log, 2, MIB, 0))[0] != END and link.receive() == (END, bytes(8)), "a held segment")
    link.send(DONE, bytes(8))
    until(lambda: not has_first_segment(node, log), "the round's end to end the hold", seconds)
    log = held(node, link, "closed")
    link.close()
    until(lambda: not has_first_segment(node, log), "the link's end to end the hold", seconds)
    with contextlib.closing(Link(cluster.dir, 101, server)) as link:
        log = held(node, link, "stopped")
        server.stop()
    until(lambda: not has_first_segment(node, log), "the server's end to end the hold", seconds)


def catalogues_are_freed(cluster):
    node = found(cluster)
    server = Server(node)
    with contextlib.closing(Link(cluster.dir, 101, server)) as link:
        for name in "abcd":  # each changes the catalogue, which the server then reads again
            log = create(node, name)
            append_mib(node, log, 1)
            link.take()
            check(link.ask(READ, RANGE.pack(log, 2, 512, 0))[0] != END and link.receive() == (END, bytes(8)), "frames")
            link.send(DONE, bytes(8))
        until(lambda: private_bytes(server.process) < 3 * MIB, "the server to free its catalogues", 10)


def holds_expire(cluster):
    node = found(cluster)
    with contextlib.closing(Link(cluster.dir, 101, Server(node))) as link:
        log = held(node, link, "slow")

        def reads_on():
            link.ask(READ, RANGE.pack(1, 2, 512, 0))
            time.sleep(1)
            return not has_first_segment(node, log)
        until(reads_on, "the hold of a round that does not end to expire", 75)


def pauses(cluster):
    one = found(cluster)
    create(one, "far", on=[3])
    lead(one, 0)
    cluster.nodes[2].kill()
    with (watch := Watch(one)).front() as front:
        server = Server(one, "--socket", front.socket, "--pause", "5ms", "--max-pause", "40ms")
        other, began = Server(cluster.nodes[1]), time.monotonic()
        host = Host(cluster).follow(server, other)
        until(lambda: len(watch.attempts()) >= 12 and host.metric("failures_total") >= 2, "two rounds")
        check(not other.metric("server_attempts_total") or time.monotonic() - began > 10, "a second server's pauses")
        host.stop()
        server.stop()
    attempts = watch.attempts()
    same((attempts[0][1], {pause for _, pause in attempts}), (5, {5, 40}))
    long = sum(pause == 40 for _, pause in attempts)
    check(long <= 1 + (attempts[-1][0] - attempts[0][0]) / 10, f"too many long pauses: {attempts}")


class Distant(relay.Relay):
    """Node 3 is 20 ms away in each direction. One thread delays all datagrams, in their order."""

    def __enter__(self):
        self.travelling = queue.SimpleQueue()
        self.deliverer = threading.Thread(target=self.deliver)
        self.deliverer.start()
        return super().__enter__()

    def __exit__(self, *_):
        self.travelling.put(None)
        self.deliverer.join()
        super().__exit__()

    def send(self, sender, receiver, datagram):
        if 3 in (sender, receiver):
            self.travelling.put((time.monotonic() + 0.02, sender, receiver, datagram))
        else:
            super().send(sender, receiver, datagram)

    def deliver(self):
        for due, *message in iter(self.travelling.get, None):
            time.sleep(max(0, due - time.monotonic()))
            super().send(*message)


def distant_leader(cluster):
    with Distant(cluster) as network:
        issue(cluster.dir, cluster.uuid, 1, 2, 3, 101)
        for node in cluster.nodes:
            cluster.write_config(node, addresses=network.addresses(node),
                                 more=cluster.settings["more"] + security(cluster.dir, node.id))
        cluster.start()
        one = cluster.nodes[0]
        lead(cluster.nodes[2], 1)
        until(lambda: append(one, "default", ["far"]) or one.status()["peers"][-1]["round_trip_ns"] > 3e7, "a trip")
        with (watch := Watch(one)).front() as front:
            server = Server(one, "--socket", front.socket, "--max-pause", "2s")
            host = Host(cluster).follow(server)
            until(lambda: host.metric("rounds_total") >= server.metric("server_long_attempts_total") + 3,
                  "three cuts without the long pause")
            host.stop()
            server.stop()
    first, second, third, *_ = [pause for _, pause in watch.attempts()]
    check((first, second) == (5, 2000) and 90 <= third < 2000, f"pauses: {watch.attempts()}")


def client_node(cluster):
    node = found(cluster)
    issue(cluster.dir, cluster.uuid, 2)
    beside, server = Server(add_client(node, more=security(cluster.dir, 2))), Server(node)
    host = Host(cluster).follow(beside)
    host.is_delayed("run leat standby serve beside node 1")
    host.stop()
    host.follow(beside, server).catch_up()
    server.stop()
    host.is_delayed("it is the client node 2, which has no replicas: take it out of --from")


def older_follower(cluster):
    """It learns the server's version, and the server's operator what to do."""
    server = Server(found(cluster))
    with socket.create_connection((HOST, server.port)) as link:
        link.sendall(b"LEATLINK" + struct.pack("<II", 0, 101))
        same(link.recv(32, socket.MSG_WAITALL), b"LEATLINK" + struct.pack("<II", 1, 0))
    check("version 0, expected 1: upgrade Leat on the follower" in server.log.read_text(), server.log.read_text())
    same(server.metric("server_refusals_total"), 1)


def rests(cluster):
    """Two followers ask as fast as they can, and never end their rounds."""
    node = found(cluster)
    with (watch := Watch(node, delay=0.05)).front() as front:
        server = Server(node, "--socket", front.socket, "--pause", "200ms")
        links = [Link(cluster.dir, node_id, server) for node_id in (101, 102)]
        for link in links * 2:
            link.ask(TAKE)
        for link in links:
            link.close()
        server.stop()
    times = [when for when, _ in watch.attempts()]
    check(len(times) >= 4 and all(b - a >= 5 * watch.delay for a, b in zip(times, times[1:])), f"attempts at {times}")
    kinds = [pause for _, pause in watch.requests]
    check(all(a is None for a, b in zip(kinds, kinds[1:]) if b), f"one hold runs into the next: {kinds}")


def refused_followers(cluster):
    node = found(cluster)
    server = Server(node, allow="101:5")
    foreign, old = os.path.join(cluster.dir, "foreign"), os.path.join(cluster.dir, "old")
    issue(foreign, cluster.uuid, 101)
    with open(f"{foreign}/ca.crt", "ab") as ours, open(f"{cluster.dir}/ca.crt", "rb") as theirs:
        ours.write(theirs.read())
    os.mkdir(old)
    for name in "ca.crt", "ca.key":
        shutil.copy(f"{cluster.dir}/{name}", old)
    issue(old, cluster.uuid, 101, serial=4)
    for node_id, folder, text in ((102, None, "add node 102 to its --allow"), (101, foreign, "unknown ca"),
                                  (101, old, "revoked")):
        host = Host(cluster, node_id, folder).follow(server)
        host.is_delayed(text)
        host.stop()
    check("node 102 is not in --allow" in server.log.read_text(), "the server's line")
    for suffix in "crt", "key":
        shutil.copy(f"{cluster.dir}/node102.{suffix}", f"{foreign}/node101.{suffix}")
    with contextlib.suppress(OSError):
        Link(foreign, 101, server)
        check(False, "node 102 passes for node 101")
    same(server.metric("server_attempts_total"), 0)
    host.follow(server).is_delayed("revoked")
    issue(old, cluster.uuid, 101, serial=6)  # needs no restart
    host.catch_up()


def refused_servers(cluster):
    node = found(cluster)
    gate, old, foreign = Gate(Server(node)), os.path.join(cluster.dir, "old"), os.path.join(cluster.dir, "foreign")
    os.mkdir(old)
    for name in "ca.crt", "ca.key":
        shutil.copy(f"{cluster.dir}/{name}", old)
    issue(old, cluster.uuid, 1, 2, serial=2)
    issue(foreign, cluster.uuid, 1)
    gate.shown = old, 1
    host = Host(cluster).follow(gate)
    host.catch_up()
    run(node, "node", "cancel", ask(node, "node", "add", next_address(node))["node"])
    run(node, "cert", "revoke", 1, "--serial", 2)
    host.is_delayed("its certificate is revoked")
    before = host.stored()
    gate.shown = old, 2
    host.is_delayed("node 2, which the cluster has removed")
    gate.shown = foreign, 1
    host.is_delayed("not signed by a CA")
    same(host.stored(), before)
    gate.shown = cluster.dir, 1
    host.catch_up()


def revoked_before_the_copy(cluster):
    """The cut that tells of the revocation is never stored."""
    node = found(cluster)
    gate, old = Gate(Server(node)), os.path.join(cluster.dir, "old")
    os.mkdir(old)
    for name in "ca.crt", "ca.key":
        shutil.copy(f"{cluster.dir}/{name}", old)
    issue(old, cluster.uuid, 1, serial=2)
    gate.shown = old, 1
    run(node, "cert", "revoke", 1, "--serial", 2)
    host = Host(cluster).follow(gate)
    host.is_delayed("its certificate is revoked")
    check(not (host.dir / "cut").exists(), "a revoked server has fed the standby")


def withdrawn_authority(cluster):
    """The server and the follower have their own files, as on two hosts."""
    node = found(cluster)
    far, new = os.path.join(cluster.dir, "far"), os.path.join(cluster.dir, "new")
    issue(new, cluster.uuid, 1, 101)
    os.mkdir(far)
    for name in "node101.crt", "node101.key":
        shutil.copy(f"{cluster.dir}/{name}", far)
    Path(far, "ca.crt").write_bytes(b"".join(Path(folder, "ca.crt").read_bytes() for folder in (cluster.dir, new)))
    host = Host(cluster, 101, far).follow(Server(node))
    host.catch_up()
    for name in "node1.crt", "node1.key", "ca.crt":
        shutil.copy(f"{new}/{name}", cluster.dir)
    host.is_delayed("unknown ca")
    for name in "node101.crt", "node101.key":
        shutil.copy(f"{new}/{name}", far)
    host.catch_up()
    issue(other := os.path.join(cluster.dir, "other"), cluster.uuid, 101)
    for name in "node101.crt", "node101.key", "ca.crt":
        shutil.copy(f"{other}/{name}", far)
    host.is_delayed("not signed by a CA")


def renewed_certificate(cluster):
    host = Host(cluster).follow(Server(found(cluster), "--pause", "1ms"), options=("--interval", "10ms"))
    host.catch_up()
    for more in range(1, 11):
        issue(cluster.dir, cluster.uuid, 101, serial=SERIAL + more)
        host.catch_up()


def keys_are_updated(cluster):
    node, kinds = found(cluster), []
    with open(node.config, encoding="utf-8") as config:
        Path(node.config).write_text(config.read().replace(".key}", ".key, rekey: 1s}"), encoding="utf-8")
    link = Link(cluster.dir, 101, Server(node), on_message=lambda *facts: kinds.append(facts[4]))
    with contextlib.closing(link):
        until(lambda: link.ask(TAKE) and KEY_UPDATE in kinds, "a new key")
        link.take()


def own_replicas(cluster):
    one = found(cluster)
    logs = {node: create(one, f"on{node.id}", on=[node.id]) for node in cluster.nodes}
    for node, log in logs.items():
        append(node, log, ["only here"])

    def copies():
        return [[other.id for other in cluster.nodes if other.state(log)] for log in logs.values()]
    until(lambda: copies() == [[1], [2], [3]], "each log to be on one node")
    servers = [Server(node) for node in cluster.nodes]
    host = Host(cluster).follow(*servers[:2])
    host.is_delayed("no server has a replica of log 'on3': run leat standby serve beside node 3")
    host.stop()
    same([row["next_offset"] for row in host.follow(*servers).catch_up().values()], [0, 0, 1, 1, 1])
    same(sum(server.metric("server_read_failures_total") for server in servers), 0)
    with contextlib.closing(Link(cluster.dir, 102, servers[0])) as link:
        answer = link.ask(READ, RANGE.pack(logs[cluster.nodes[1]], 0, 512, 0))
    check(b"node 1 has no replica" in answer[1], "the refusal")
    same(copies(), [[1], [2], [3]])


def address_of_another_node(cluster):
    """As after a node's replacement. The server that has given the log until then fails."""
    one, two, three = found(cluster), *cluster.nodes[1:3]
    log = create(one, "placed", on=[1, 2, 4])
    until(lambda: not three.state(log), "the log to leave node 3")
    append(one, log, ["first"])
    servers = [Server(three), Server(three), Server(one)]
    host = Host(cluster).follow(*servers)
    same(host.catch_up()["placed"]["next_offset"], 1)
    servers[2].kill()
    append(one, log, ["second"])
    until(host.delay, "a round to fail")
    Server(two, replaces=servers[1])
    same(host.catch_up()["placed"]["next_offset"], 2)


def failing_nodes(cluster):
    """The first server's replica is damaged. Later its node dies, and starts again."""
    one, two = found(cluster), cluster.nodes[1]
    append_mib(one, "default", 6)
    cluster.level()
    flip(glob.glob(f"{one.data}/w*/log-1.*/{MIB:016x}.segment")[0], 300000)
    host = Host(cluster).follow(Server(one), Server(two))
    count = host.catch_up()["default"]["next_offset"]
    for lost, left in (one, two), (two, one):
        lost.kill()
        append(left, "default", ["more"])
        same(host.catch_up()["default"]["next_offset"], count := count + 1)
        lost.start()
        cluster.level()


def bad_input(cluster):
    issue(cluster.dir, cluster.uuid, 101)
    host = Host(cluster)
    plain = host.config.with_name("plain.yaml")
    plain.write_text(host.config.read_text().replace(security(cluster.dir, 101), ""))
    for words, code, text in (
            (f"serve --config {plain} --allow 102", 2, "needs TLS"),
            (f"follow --config {plain} --from {host.address}", 2, "needs TLS"),
            ("serve", 2, "--allow is missing"), ("serve --allow 101", 2, "--config is missing"),
            ("serve --allow 101:x", 2, "--allow has '101:x'"), ("serve --allow 101,101", 2, "different node ids"),
            ("serve --allow 101 --listen 7500", 2, "--listen is '7500'"), ("serve --pause 3s", 2, "1ms to 2s"),
            ("serve --pause 50ms --max-pause 10ms", 2, "--max-pause is"), ("follow", 2, "--from is missing"),
            ("follow --from a,,b", 2, "--from has ''"), ("follow --from a:0", 2, "--from has 'a:0'"),
            ("follow --from a --interval 0", 2, "10ms to 1m"), ("follow --from a --allow 102", 2, "needs --listen"),
            (f"status --config {host.config}", 1, "does not exist"),
            (f"status --config {host.config} --dir {cluster.dir}", 1, "has no cut yet")):
        done = subprocess.run([LEAT, "standby", *words.split()], capture_output=True, text=True, timeout=60,
                              check=False)
        check(done.returncode == code and text in done.stderr, f"{words}: exit {done.returncode}: {done.stderr}")


TESTS = [
    (slow("sb6 a hold ends with its round, its link or its server"), holds_end, settings(1)),
    (slow("sb6 a hold ends within a minute"), holds_expire, settings(1)),
    ("a server does not keep the memory of old catalogues", catalogues_are_freed, settings(1)),
    (slow("sb8 one attempt in ten seconds has the long pause"), pauses, settings()),
    (slow("sb8 cuts take a fifth of the time"), rests, settings(1)),
    (slow("sb8 the default pause reaches a distant leader"), distant_leader, settings()),
    (slow("sb11 a follower refuses a server beside a client node"), client_node, settings(1)),
    (slow("an older follower is refused"), older_follower, settings(1)),
    ("sb11 a server accepts only the listed certificates", refused_followers, settings(1)),
    (slow("sb11 a follower refuses a removed or revoked server"), refused_servers, settings(1)),
    ("sb11 a revoked server gives no frames", revoked_before_the_copy, settings(1)),
    ("sb11 a host is ready with its next cuts after a renewal", renewed_certificate, settings(1)),
    ("sb11 a withdrawn CA ends the link", withdrawn_authority, settings(1)),
    ("a link gets new keys", keys_are_updated, settings(1)),
    (slow("sb12 each log comes from a node that has it"), own_replicas, settings()),
    ("sb12 an address passes to another node", address_of_another_node, settings(5)),
    (slow("another server stands in for a damaged replica or a dead node"), failing_nodes, settings()),
    ("bad options and a missing certificate are refused", bad_input, settings(0)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
