#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures leat-kv against its targets. Each is a TAP test that fails above its target.

Usage: LEAT_BUILD=BUILD tests/apps/measure_kv.py [failover] [million]
"""
import os
import re
import select
import subprocess
import sys
import time
from functools import partial

from gateways import check, run_gateway_tests, start_gateways
from kv_programs import go, python
from resp import Client, agreed_master, encode, expect

DEFAULTS = "--unhealthy-ms", "2000", "--timeout-ms", "10000"
FAILOVER_S, RESIDENT_MIB, TURN_MS = 5, 260, 100
KEYS = 1000000
PINGER = """
import socket, sys, select, time
server, longest = socket.create_connection(("127.0.0.1", int(sys.argv[1]))), 0
print(flush=True)
while not select.select([sys.stdin], [], [], 0.002)[0]:
    began = time.monotonic()
    server.sendall(b"PING\\r\\n")
    assert server.recv(100) == b"+PONG\\r\\n"
    longest = max(longest, time.monotonic() - began)
print(longest * 1000)
"""


def longest_gap_s(counter, count):
    """Between now and the counter's next `count` lines."""
    longest, last = 0, time.monotonic()
    while count > 0:
        check(select.select([counter.stdout], [], [], 60)[0], "the client did not carry on")
        count -= os.read(counter.stdout.fileno(), 65536).count(b"\n")
        check(counter.poll() is None, "the client has ended")
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    return longest


def failover(program, cluster):
    command, gateways = program(cluster), start_gateways(cluster, "kv", *DEFAULTS)
    counter = subprocess.Popen([*command, *(str(gateway.port) for gateway in gateways)], stdout=subprocess.PIPE,
                               stderr=subprocess.DEVNULL)
    cluster.helpers.append(counter)
    gaps = []
    for _ in range(3):
        longest_gap_s(counter, 50)
        node = agreed_master(gateways).node
        longest_gap_s(counter, 50)
        node.kill()
        gaps.append(longest_gap_s(counter, 100))
        node.start()
    print(f"# from the death of the master's node to the next write: {', '.join(f'{gap:.2f} s' for gap in gaps)}")
    check(max(gaps) <= FAILOVER_S, f"the target is {FAILOVER_S} s")


def longest_ping_ms(gateway, what, work):
    """The pinger is a process, so that this one's work cannot delay it."""
    with subprocess.Popen([sys.executable, "-c", PINGER, str(gateway.port)], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as pinger:
        pinger.stdout.readline()
        began = time.monotonic()
        work()
        took_s, longest_ms = time.monotonic() - began, float(pinger.communicate(b"\n")[0])
    print(f"# {what}: {took_s:.2f} s; the longest PING took {longest_ms:.0f} ms", flush=True)
    return longest_ms


def million(cluster):
    gateway, = start_gateways(cluster, "kv", *DEFAULTS)
    client = Client(gateway.port)

    def fill():
        for first in range(0, KEYS, 2000):
            client("MSET", *(word for i in range(first, first + 2000) for word in (b"key:%012d" % i, b"v" * 100)))
        expect(client("DBSIZE"), KEYS)

    def transaction(*commands):
        client.socket.sendall(b"".join(encode(*words) for words in [("MULTI",), *commands, ("EXEC",)]))
        check(isinstance([client.read() for _ in range(len(commands) + 2)][-1], list), "the transaction failed")
    pings = [longest_ping_ms(gateway, "a million keys", fill)]
    with open(f"/proc/{gateway.process.pid}/status", encoding="ascii") as status:
        resident = {name: int(kib) / 1024 for name, kib in re.findall(r"(VmRSS|RssAnon):\s+(\d+)", status.read())}
    print(f"# with values of 100 bytes, the gateway has {resident['RssAnon']:.1f} MiB of its own, and "
          f"{resident['VmRSS']:.1f} MiB with its program and the node's shared memory")
    pings += [longest_ping_ms(gateway, *job) for job in (
        ("KEYS", partial(client, "KEYS", "*999")), ("FLUSHALL", partial(client, "FLUSHALL")),
        ("a runaway script", partial(client, "EVAL", "while true do end", 0)),
        ("20,000 APPENDs", partial(transaction, ("SET", "text", "x" * 900000), *[("APPEND", "text", "y")] * 20000)),
        ("64 MiB of SETs", partial(transaction, *(("SET", i, "x" * (1 << 20)) for i in range(64)))))]
    check(round(resident["VmRSS"]) <= RESIDENT_MIB, f"the target is {RESIDENT_MIB} MiB, as release 0.2.0 has")
    check(max(pings) <= TURN_MS, f"the target is {TURN_MS} ms")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("failover of redis-py", partial(failover, lambda _: python("counter.py")), {}),
        ("failover of go-redis", partial(failover, partial(go, name="counter")), {}),
        ("a million keys, and long commands", million, {"count": 1}),
    ]))
