# SPDX-License-Identifier: Apache-2.0
"""libleat-service, through examples/counter.c and with records that the test writes itself."""
import json
import os
import re
import struct
import subprocess
import sys

from gateways import PATIENCE, PROGRAMS, check, run_gateway_tests, start_gateways, wait_for
from resp import Client, code_of, expect
from cluster import LEAT, library, must_run

COMMAND, SEAL, CHUNK, MANIFEST = 1, 2, 3, 4


def counter(node, *arguments):
    return subprocess.run([os.path.join(PROGRAMS, "tests", "apps", "example_counter"), "counter", *map(str, arguments)],
                          env={**os.environ, "LEAT_SOCKET": node.socket}, capture_output=True, text=True,
                          timeout=60 * PATIENCE)


def leat(node, *arguments, data=b""):
    done = must_run(LEAT, *map(str, arguments), "--socket", node.socket, input=data, timeout=60 * PATIENCE, text=False)
    return done.stdout.decode()


def session_of(node):
    return re.search(r"[0-9a-f]{8}-[0-9a-f-]{27}", leat(node, "session", "ls", "kv", "--json")).group()


def append(node, *records):
    """Each is a kind, a writer, a generation and an amount."""
    leat(node, "append", "--log", "counter", "--raw", "--size", 40,
         data=b"".join(struct.pack("<4sIQQQq", b"LSv1", kind, writer, 0, generation, amount)
                       for kind, writer, generation, amount in records))


def test_counter(cluster):
    cluster.start()
    first, second, _ = cluster.nodes
    log = library().must_create(first, "counter", segment_bytes=1 << 20, retention_ns=3600 * 10**9)
    check("retention" in counter(first, 1).stderr, "a log with an age limit is accepted")
    expect(library().configure(first, log)[0], 0)

    def fill_and_trim(*then):
        """The filling is not the library's, so it is skipped."""
        leat(first, "append", "--log", "counter", "--raw", "--size", 50000, data=b"x" * 2500000)
        end = json.loads(leat(first, "tail-position", "counter", "--json"))
        expect(counter(first, *then).returncode, 0)
        leat(first, "log", "trim", "counter", "--offset", end["next_offset"] - 1, "--force")
        wait_for(lambda: all(node.now(log)["base"] > end["position"] - (1200 << 10) for node in cluster.nodes),
                 "the trim")
    for word in "", "1x", "9" * 20:
        expect(counter(first, word).returncode, 2)
    leat(first, "append", "--log", "counter", "--raw", "--size", 33,
         data=struct.pack("<4sIQQQb", b"LSv1", COMMAND, 76, 0, 0, 1))  # a command of the wrong length is ignored
    expect(counter(first, 5, 7).stdout, "12\n")
    append(first, (SEAL, 77, 0, 0), (COMMAND, 77, 0, 1000), (COMMAND, 78, 0, 100), (COMMAND, 77, 1, 200))
    expect(counter(first, -2).stdout, "310\n")  # only the sealed writer's late command is void
    fill_and_trim("snapshot", 1)
    append(first, (COMMAND, 77, 0, 1000), (CHUNK, 79, 1, 5))  # the snapshot has the seal; half a snapshot is ignored
    append(first, (99, 77, 0, 1000))  # an unknown kind is skipped, and so is a manifest without its chunks
    end = json.loads(leat(first, "tail-position", "counter", "--json"))["next_offset"]
    leat(first, "append", "--log", "counter", "--raw", "--size", 248,
         data=struct.pack("<4sIQQQQ", b"LSv1", MANIFEST, 80, 0, 1, end).ljust(248, b"\0"))
    expect(counter(second, 1).stdout, "312\n")
    fill_and_trim()
    done = counter(first)
    check(done.returncode == 1 and "trimmed" in done.stderr, f"a log that lost its snapshot was served: {done.stdout}")


def test_settling(cluster):
    """The session is closed under the gateway, so libleat cannot tell the outcome. The seal settles it."""
    gateway, = start_gateways(cluster, "kv")
    node, client = cluster.nodes[0], Client(gateway.port)
    expect(client("INCR", "n"), 1)
    total, refusals = 1, 0
    while refusals == 0:
        check(total < 1000000, "no append met the closed session")
        closing = subprocess.Popen([LEAT, "session", "close", "kv", session_of(node), "--socket", node.socket],
                                   stdout=subprocess.DEVNULL)
        is_closed = False
        while not is_closed:
            is_closed = closing.poll() is not None  # the last pipeline follows the close
            replies = [code_of(reply) for reply in client.pipeline([("INCR", "n")] * 10)]
            check(all(isinstance(reply, int) or reply == "TRYAGAIN" for reply in replies), replies)
            refusals += replies.count("TRYAGAIN")
            total += 10 - replies.count("TRYAGAIN")
        expect((closing.returncode, client("GET", "n")), (0, str(total)))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("the example, seals, and restoring after a trim", test_counter, {}),
        ("an unknown outcome is settled by the log", test_settling, {"count": 1}),
    ]))
