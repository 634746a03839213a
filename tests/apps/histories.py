# SPDX-License-Identifier: Apache-2.0
"""Histories of registers under kills, pauses and partitions, checked by Porcupine (checker/main.go).

A test supplies connect(gateway), which returns an object with these methods. A register that was never written is 0.
    read(key) -> value
    write(key, value)
    add(key, amount) -> the sum
    swap(key, value, saw): reads the register, calls saw(old), and replaces it only if it is still that
    close()
A method raises Refused if it certainly had no effect, and Unknown or OSError otherwise.
"""
import contextlib
import itertools
import json
import os
import random
import subprocess
import threading
import time

from gateways import PATIENCE, check, start_gateways, wait_for
from cluster import library, must_run
from test_udp import UDP, configure, give_address, wired
from toolchains import go_tool

CHECKER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "checker")
CLIENTS_PER_GATEWAY = 2
OPERATIONS_PER_KEY = 150  # unknown outcomes make the search exponential, so the clients move on to new keys


class Refused(Exception):
    pass


class Unknown(Exception):
    pass


def verdict(cluster, history):
    """Returns "Ok" or "Illegal KEY". Go fetches the pinned module into its cache, outside the tree."""
    program = os.path.join(cluster.dir, "checker")
    if not os.path.exists(program):
        must_run(*go_tool(), "build", "-buildvcs=false", "-o", program, ".", cwd=CHECKER, timeout=300 * PATIENCE)
    return subprocess.run([program], input="".join(json.dumps(row) + "\n" for row in history), text=True, check=True,
                          stdout=subprocess.PIPE, timeout=600 * PATIENCE).stdout.strip()


class Load:
    """Client threads that stay with their gateways and record what they see."""

    def __init__(self, gateways, connect):
        self.connect, self.history, self.errors = connect, [], []
        self.numbers, self.stops = itertools.count(1), threading.Event()
        self.writes = {gateway: 0 for gateway in gateways}
        self.threads = [threading.Thread(target=self.run, args=(gateway,), daemon=True)
                        for gateway in gateways * CLIENTS_PER_GATEWAY]
        for thread in self.threads:
            thread.start()

    def operate(self, client, kind, key, value=0):
        row = {"kind": kind, "key": key, "value": value, "seen": None, "return": None, "call": time.monotonic_ns()}
        try:
            if kind == "read":
                row["seen"] = client.read(key)
            elif kind == "add":
                row["seen"] = client.add(key, value)
            elif kind == "swap":
                client.swap(key, value, lambda old: row.update(seen=old))
            else:
                client.write(key, value)
            row["return"] = time.monotonic_ns()
        except (Unknown, OSError):
            if kind in ("write", "add") or row["seen"] is not None:
                self.history.append(row)
            raise
        self.history.append(row)

    def run(self, gateway):
        client = None
        while not self.stops.wait(0.005):
            try:
                client = client or self.connect(gateway)
                number, kind = next(self.numbers), random.choice(["read", "read", "read", "write", "add", "swap"])
                self.operate(client, kind, f"r{number // OPERATIONS_PER_KEY}", 1 if kind == "add" else number * 1000)
                self.writes[gateway] += kind != "read"
            except Refused:
                pass
            except (Unknown, OSError):
                if client:
                    client.close()
                client = None
            except Exception as error:
                self.errors.append(repr(error))
                return
        if client:
            client.close()

    def progresses(self, gateways, count=30):
        goals = {gateway: self.writes[gateway] + count for gateway in gateways}

        def reached():
            check(not self.errors, f"a client failed: {self.errors}")
            return all(self.writes[gateway] >= goal for gateway, goal in goals.items())
        wait_for(reached, f"writes through nodes {[gateway.node.id for gateway in gateways]}", 60)

    def stop(self):
        self.stops.set()
        for thread in self.threads:
            thread.join(60 * PATIENCE)


def faults(wires):
    """Each is a name, and how to begin and end it at a gateway."""
    def cut(gateway, is_cut):
        wires.deaf(gateway.node, is_cut)
        wires.mute(gateway.node, is_cut)

    def host_dies(gateway):
        gateway.kill()
        gateway.node.power_cut()
    return [
        ("partition", lambda g: cut(g, True), lambda g: cut(g, False)),
        ("node killed", lambda g: g.node.kill(), lambda g: g.node.start()),
        ("node paused", lambda g: g.node.pause(), lambda g: g.node.go_on()),
        ("gateway killed", lambda g: g.kill(), lambda g: g.start()),
        ("gateway paused", lambda g: g.pause(), lambda g: g.go_on()),
        ("deaf node", lambda g: wires.deaf(g.node), lambda g: wires.deaf(g.node, False)),
        ("power cut", host_dies, lambda g: (g.node.start(), g.start())),
    ]


def stale_read(load, gateways):
    """Reads through a client that caches, after another client's write."""
    class Caching:
        reader = value = None

        def read(self, key):
            self.value = self.reader.read(key) if self.value is None else self.value
            return self.value

    def attempt():
        """The gateways' short timeout may end it. A fresh key keeps its unknown write out of the next attempt."""
        key, caching = f"stale{next(load.numbers)}", Caching()
        try:
            with contextlib.closing(load.connect(gateways[0])) as caching.reader, \
                    contextlib.closing(load.connect(gateways[1])) as writer:
                for value in 1, 2:
                    load.operate(writer, "write", key, value)
                    load.operate(caching, "read", key)
        except (Refused, Unknown, OSError):
            return None
        return key
    return wait_for(attempt, "a stale read")


def run_history(cluster, kind, log_name, connect, *options, prepare=None, inspect=None):
    """Applies each fault to the log's leader and to a follower. `prepare` and `inspect` get the gateways."""
    with wired(cluster) as wires:
        configure(cluster, [f"ip: 10.77.0.{node.id}" for node in cluster.nodes], [UDP] * len(cluster.nodes))
        for node in cluster.nodes:
            give_address(wires, node, f"10.77.0.{node.id}/24")
        gateways = start_gateways(cluster, kind, "--timeout-ms", str(int(500 * PATIENCE)), *options)
        if prepare:
            prepare(gateways)
        log = wait_for(lambda: next((entry.log for entry in library().logs(cluster.nodes[0])
                                     if entry.name.decode() == log_name), None), f"the log {log_name}")
        load = Load(gateways, connect)
        try:
            for (name, begin, end), role in itertools.product(faults(wires), ("leader", "follower")):
                load.progresses(gateways)
                victim = wait_for(lambda: next((g for g in gateways if g.node.now(log)["role"] == role), None), role)
                print(f"# {name}: node {victim.node.id}, a {role}", flush=True)
                begin(victim)
                load.progresses([gateway for gateway in gateways if gateway is not victim], 80)
                end(victim)
            load.progresses(gateways)
        finally:
            load.stop()
        unknown = sum(row["return"] is None for row in load.history)
        print(f"# {len(load.history)} operations, {unknown} unknown", flush=True)
        result = verdict(cluster, load.history)
        check(result == "Ok", f"{result}: {[row for row in load.history if row['key'] == result.split()[-1]]}")
        key = stale_read(load, gateways)
        check(verdict(cluster, load.history) == f"Illegal {key}", "the checker accepted a stale read")
        if inspect:
            inspect(gateways)
        for gateway in gateways:
            gateway.stop()
