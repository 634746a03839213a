#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""HI5: a keyspace repeats no token and no revision after a fork, also one of an earlier release."""
import sys

from gateways import PATIENCE, Gateway, check, run_gateway_tests, wait_for
from cluster import Cluster
from members import create, run, settings
from resp import Client, code_of, expect
from test_kv_features import UPGRADE, append, command

SET, BUDGET = 1, 48  # their codes in the log


def lock(client: Client, name: str) -> int:
    return int(client("LEAT.LOCK", name, 3600000))


def hi5_tokens_and_revisions_rise_across_a_restore(cluster: Cluster) -> None:
    node, path = cluster.start(), f"{cluster.dir}/backup"
    create(node, "kv")
    gateway = Gateway(node, "kv").start()
    client = Client(gateway.port)
    first = lock(client, "first")
    gateway.stop()
    client = Client(gateway.start().port)
    check(first > 10**15, f"the guard has not raised the token {first}")
    expect(lock(client, "second"), first + 1)  # so a slow clock is still ahead of the tokens
    run(node, "backup", path)
    lost = [lock(client, f"lost {number}") for number in range(3)]
    client("SET", "key", "lost")
    watched = client("LEAT.REVISION")
    for _ in range(2):
        gateway.stop()
        run(node, "log", "rm", "kv", "--yes")
        run(node, "restore", path, "--log", "kv")
        client = Client(gateway.start().port)
        token = lock(client, "new")
        check(token > max(lost), f"the token {token} follows {lost}")
        lost.append(token)
        client.pipeline([("SET", "key", number) for number in range(9)])
        check(client("LEAT.WATCH", "", watched).startswith("TRIMMED"), "a watcher goes on at a lost revision")
        watched = client("LEAT.REVISION")
    expect(client("LEAT.UNLOCK", "first", first), 1)


def hi5_a_read_sees_the_jump_before_any_write(cluster: Cluster) -> None:
    """The keyspace has no lease and no time to live, because those make a gateway append at its start."""
    node, path = cluster.start(), f"{cluster.dir}/backup"
    create(node, "kv")
    gateway = Gateway(node, "kv").start()
    client = Client(gateway.port)
    expect(client("SET", "key", "kept"), "OK")
    run(node, "backup", path)
    client("SET", "key", "lost")
    watched = client("LEAT.REVISION")
    for begins_with_watch in True, False:
        gateway.stop()
        run(node, "log", "rm", "kv", "--yes")
        run(node, "restore", path, "--log", "kv")
        client = Client(gateway.start().port)
        if begins_with_watch:
            expect(client("LEAT.WATCH", "", watched, "WAIT", 60000).split()[0], "TRIMMED")
        check((revision := client("LEAT.REVISION")) > watched, f"the revision {revision} follows {watched}")
        expect([client("GET", "key"), client("LEAT.REVISION")], ["kept", revision])
        watched = revision


def hi5_an_earlier_keyspace_is_upgraded_by_a_write(cluster: Cluster) -> None:
    """Its log has evicted keys, and its backup has no guard."""
    node, path = cluster.start(), f"{cluster.dir}/backup"
    create(node, "kv")
    gateway = Gateway(node, "kv").start()
    append(gateway, "kv", 1, command(UPGRADE, b"3", bytes(16)) + command(BUDGET, b"65536") +
           b"".join(command(SET, b"k%d" % number, bytes(20000)) for number in range(5)))
    run(node, "backup", path)
    tokens, watched = [0], []
    for _ in range(2):
        client = Client(gateway.port)
        expect([sorted(client("KEYS", "*")), client("LEAT.REVISION"), client.info("leat_keyspace_version")],
               [["k2", "k3", "k4"], 7, 3])
        expect([code_of(client("SET", "k5", "x" * 20000)), client("DEL", "k2"), client("DBSIZE")], ["OOM", 1, 2])
        tokens.append(lock(client, "l"))
        check(tokens[-1] > tokens[-2], f"the tokens are {tokens}")
        expect([event[1:3] for event in client("LEAT.WATCH", "", 7)[1]], [["del", "k2"]])
        expect([code_of(client("LEAT.WATCH", "", lost)) for lost in (8, *watched)], ["TRIMMED"] * (1 + len(watched)))
        watched.append(client("LEAT.REVISION"))
        expect([code_of(client("CONFIG", "SET", "leat-fork-guard", word)) for word in ("yes", "no")], ["OK", "ERR"])
        gateway.stop()
        run(node, "log", "rm", "kv", "--yes")
        run(node, "restore", path, "--log", "kv")
        gateway.start()
    small = Gateway(node, "kv", "--log", "chosen", "--max-memory", "1MiB").start()
    append(small, "chosen", 1, command(UPGRADE, b"3", bytes(16)) + command(SET, b"k", bytes(100000)))
    small.stop()
    small.options[-1] = "64KiB"
    expect(small.spawn().process.wait(60 * PATIENCE), 1)
    small.process = None
    check("no policy was chosen" in small.said(), small.said())


def hi5_a_lock_across_a_restart_of_the_node_has_a_holder(cluster: Cluster) -> None:
    gateway = Gateway(cluster.start(), "kv", metrics=True).start()
    client = Client(gateway.port)
    token = lock(client, "before")
    gateway.node.pause()
    records = gateway.metric("records_total")
    client.send("LEAT.LOCK", "across", 3600000)
    wait_for(lambda: gateway.metric("records_total") > records, "the gateway to append the command")
    gateway.node.kill()
    gateway.node.start()
    check(isinstance(later := client.read(), int) and later > token, f"the lock gives {later} after {token}")
    expect(client("LEAT.UNLOCK", "across", later), 1)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, settings(1) | {"feature_level": 7})
                                for test in (hi5_tokens_and_revisions_rise_across_a_restore,
                                             hi5_a_read_sees_the_jump_before_any_write,
                                             hi5_an_earlier_keyspace_is_upgraded_by_a_write,
                                             hi5_a_lock_across_a_restart_of_the_node_has_a_holder)]))
