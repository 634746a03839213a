# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests that change a cluster's nodes and placement, through the `leat` commands.

The nodes use udp on loopback. A node's file lists the nodes that existed when it was written, so
the older nodes know of a new one only through the node table.
"""
import errno
import json
import pty
import random
import shutil
import socket
import subprocess
import tty

from cluster import LEAT, LEDGER, PATIENCE, Node, check, must_run, wait_for

MIB = 1 << 20
IDS = 16  # the most node ids that a test uses


def own_network():
    """A part of the loopback range that no other test has while this process lives."""
    while True:
        network, claim = f"127.{random.randint(1, 127)}.{random.randint(0, 255)}", socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0leat-test-{network}")
        except OSError as error:
            claim.close()
            check(error.errno == errno.EADDRINUSE, f"cannot claim {network}: {error}")
            continue
        claim.detach()
        return network


def settings(count=3, racks="", more="", workers=1, **placement):
    """The arguments of Cluster. `racks` has a letter for each node."""
    network = own_network()
    addresses = [f"ip: {network}.{i + 1}" + (f", rack: {racks[i]}" if i < len(racks) else "") for i in range(IDS)]
    keys = ", ".join(f"{key}: {value}" for key, value in {"balance_after": 0, **placement}.items())
    return {"count": count, "net": "{kind: udp}", "addresses": addresses, "workers": workers, "segment": "1MiB",
            "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB", "more": f"placement: {{{keys}}}\n{more}"}


def address(cluster, node_id):
    return cluster.settings["addresses"][node_id - 1].split(",")[0].removeprefix("ip: ")


def run(node, *words, code=0, data=b"", enter=()):
    done = subprocess.run([*enter, LEAT, *map(str, words), "--socket", node.socket], input=data, capture_output=True,
                          timeout=90 * PATIENCE, check=False)
    check(code in (None, done.returncode),
          f"leat {words} on node {node.id}: exit {done.returncode}: {done.stdout[-500:]} {done.stderr}")
    return done


def on_terminal(*words):
    """What a command with little output writes to a terminal."""
    ours, theirs = pty.openpty()
    tty.setraw(theirs)
    with open(ours, "rb", buffering=0) as screen, open(theirs, "wb", buffering=0) as terminal:
        subprocess.run([LEAT, *map(str, words)], stdout=terminal, timeout=90 * PATIENCE, check=True)
        terminal.write(b"$")
        shown = b""
        while not shown.endswith(b"$"):
            shown += screen.read(4096)
    return shown[:-1]


def ask(node, *words, **options):
    """The command's last JSON object."""
    return json.loads(run(node, *words, "--json", **options).stdout.splitlines()[-1])


def refused(node, *words, saying, code=1, **options):
    text = ask(node, *words, code=code, **options)["text"]
    check(all(part in text for part in saying), f"leat {words}: expected {saying} in: {text}")


def spawn(node, *words, out=subprocess.PIPE):
    process = subprocess.Popen([LEAT, *map(str, words), "--socket", node.socket], stdout=out,
                               stderr=subprocess.PIPE, text=True)
    node.cluster.helpers.append(process)
    return process


def view(node):
    return ask(node, "node", "ls")


def states(node):
    return {row["id"]: row["state"] for row in view(node)["nodes"]}


def placement(node, log):
    return next(row for row in view(node)["logs"] if log in (row["id"], row["name"]))


def replicas(node):
    return {row["name"]: row["replicas"] for row in view(node)["logs"] if row["id"] != 0}


def by_id(cluster, node_id):
    return next(node for node in cluster.nodes if node.id == node_id)


def outsider(cluster, log):
    """A running node without a replica of the log."""
    holders = placement(cluster.running()[0], log)["replicas"]
    return next(node for node in cluster.running() if node.id not in holders)


def until(condition, what, seconds=60):
    return wait_for(condition, what, seconds, every=0.05)


def private_bytes(process):
    with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
        return int(status.read().split("RssAnon:")[1].split()[0]) << 10


def healthy(node):
    node.answer()
    until(lambda: run(node, "health", code=None).returncode == 0, f"node {node.id} to find the cluster healthy")


def lead(node, log):
    """A transfer is refused until the node has caught up."""
    def leads():
        run(node, "transfer", log, "--to", node.id, code=None)
        return node.now(log)["role"] == "leader"
    until(leads, f"node {node.id} to lead log {log}")


def create(node, name, count=None, on=None):
    """Returns the id of a new log, which has `count` replicas or is on the nodes `on`."""
    count = len(on) if on else count
    log = ask(node, "log", "create", name, "--segment", "1MiB", "--timeout", 30 * PATIENCE,
              *(("--replicas", count) if count else ()))["log"]
    if on:
        move(node, log, on)
    return log


def move(node, log, to, *options):
    return run(node, "log", "move", log, "--to", ",".join(map(str, to)), "--fewer-replicas", *options)


def fill(node, log, mib):
    """Appends about so many MiB of audited records."""
    ledger = node.cluster.load(node, log=log, threads=1, inflight=8, size=32000, rate=1000)
    until(lambda: (node.state(log) or {}).get("commit_durable", 0) >= mib * MIB, f"{mib} MiB in log {log}")
    ledger.stop()


def prepare(cluster, registered, before_format=lambda node: None, **changes):
    """Writes and formats the node that `leat node add` or `leat node replace` has registered."""
    node = Node(cluster, registered["node"])
    cluster.settings["addresses"][node.id - 1] = f"ip: {registered['address']}" + \
        (f", rack: {registered['rack']}" if registered["rack"] else "")
    everyone = cluster.nodes + [node]
    cluster.nodes = [other for other in everyone if other.id != registered["replaces"]]
    cluster.write_config(node, **changes)
    cluster.nodes = everyone
    before_format(node)
    must_run(LEAT, "format", "--config", node.config, "--join", registered["token"])
    return node


def next_address(node):
    return address(node.cluster, view(node)["last_node_id"] + 1)


def join(at, registered, **changes):
    node = prepare(at.cluster, registered, **changes)
    node.start()
    run(at, "node", "wait", node.id)
    node.answer()
    return node


def add(at, *options, **changes):
    return join(at, ask(at, "node", "add", next_address(at), *options), **changes)


def add_client(at: Node, **changes: object) -> Node:
    """Adds a client node to a cluster that was made with settings(), and returns when it serves."""
    node: Node = add(at, "--client", **changes)
    until(lambda: run(node, "log", "ls", code=None).returncode == 0, f"client node {node.id} to serve")
    return node


def forget(node):
    """A node that has left is stopped, and is no longer audited."""
    if node.process:
        node.stop()
    node.cluster.nodes.remove(node)


def remove(at, node):
    run(at, "node", "remove", node.id, "--fewer-replicas")
    forget(node)


def replace(at, old):
    """The new node takes the address of a stopped node, and a new one beside a running node."""
    new = join(at, ask(at, "node", "replace", old.id, *([next_address(at)] if old.process else [])))
    forget(old)
    return new


def wipe(node):
    node.power_cut()
    shutil.rmtree(node.data)


class Load:
    """Audited appends to each of `logs` through each of `nodes`. Every append must be acknowledged."""

    def __init__(self, nodes, logs=(1,), rate=500):
        self.ledgers = []
        for node in nodes:
            for log in logs:
                self.ledgers.append(node.cluster.ledger())
                self.ledgers[-1].start(node, log=log, threads=1, inflight=16, size=1000, rate=rate,
                                       timeout_ms=int(60000 * PATIENCE))
        self.advances()

    def advances(self):
        for ledger, rows in [(ledger, ledger.rows()) for ledger in self.ledgers]:
            wait_for(lambda: ledger.rows() > rows or ledger.process.poll() is not None,
                     f"appends of ledger {ledger.run} to log {ledger.log}", 60)

    def stop(self):
        self.advances()
        for ledger in self.ledgers:
            ended = ledger.stop()
            check(ended["ok"] > 0 and ended["no"] == ended["unknown"] == 0, f"ledger {ledger.run}: {ended}")


def audit(node, log):
    paths = [ledger.path for ledger in node.cluster.ledgers if ledger.log == log]
    run(node, "tail-position", log)
    done = subprocess.run([LEDGER, "audit", "--socket", node.socket, "--log", str(log), *paths], capture_output=True,
                          text=True, timeout=120 * PATIENCE, check=False)
    check(done.returncode == 0 and json.loads(done.stdout)["acknowledged"] > 0,
          f"audit of log {log} on node {node.id}: {done.stdout} {done.stderr}")


def conclude(cluster):
    """The cluster is healthy, every replica has every acknowledged record once and in order, and the
    replicas' files are equal."""
    first = cluster.running()[0]
    first.answer()
    run(first, "node", "wait")
    healthy(first)
    logs = {row["id"]: [by_id(cluster, i) for i in row["replicas"]] for row in view(first)["logs"]}
    for log in sorted({ledger.log for ledger in cluster.ledgers}):
        for node in logs[log]:
            audit(node, log)
    ends = {log: ask(holders[0], "tail-position", log)["position"] for log, holders in logs.items()}
    for log, holders in logs.items():
        until(lambda: all(node.now(log)["durable"] >= ends[log] for node in holders), f"log {log} on every disk")
    cluster.verify_digests()
    for log, holders in logs.items():
        done = subprocess.run([LEAT, "verify", "--json", "--log", str(log), *(node.data for node in holders)],
                              capture_output=True, text=True, check=False)
        reached = [json.loads(line).get("end", 0) for line in done.stdout.splitlines()]
        check(len(reached) == len(holders) and min(reached) >= ends[log],
              f"log {log} should reach {ends[log]} in {len(holders)} directories: {done.stdout}")
