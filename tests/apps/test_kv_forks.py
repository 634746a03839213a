#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""HI5: a guarded keyspace repeats no token and no revision after a fork."""
import sys

from gateways import Gateway, check, run_gateway_tests
from cluster import Cluster
from members import create, run, settings
from resp import Client, expect

GUARD = "CONFIG", "SET", "leat-fork-guard"


def lock(client: Client, name: str) -> int:
    return int(client("LEAT.LOCK", name, 3600000))


def hi5_tokens_and_revisions_rise_across_a_restore(cluster: Cluster) -> None:
    node, path = cluster.start(), f"{cluster.dir}/backup"
    create(node, "kv")
    gateway = Gateway(node, "kv").start()
    client = Client(gateway.port)
    check(lock(client, "plain") < 100 and "LEAT.UPGRADE 4" in client(*GUARD, "yes"), "version 3 has no guard")
    expect([client("LEAT.UPGRADE", 4), lock(client, "unguarded") < 100, client("CONFIG", "GET", "leat-*")],
           [4, True, ["leat-fork-guard", "no"]])
    expect([client(*GUARD, "perhaps").split()[0], client(*GUARD, "yes")], ["ERR", "OK"])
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
    expect([client("LEAT.UPGRADE", 4), client(*GUARD, "yes"), client("SET", "key", "kept")], [4, "OK", "OK"])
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


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, settings(1) | {"feature_level": 7})
                                for test in (hi5_tokens_and_revisions_rise_across_a_restore,
                                             hi5_a_read_sees_the_jump_before_any_write)]))
