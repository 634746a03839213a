#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a keyspace of version 4 in tests/compat/keyspace4, with the build in $LEAT_BUILD.

It has a snapshot, and later records whose replay shows any change of scripts or eviction.
"""
import json
from contextlib import closing

from fixtures import HERE, leat, pack
from gateway_data import SETTINGS, YEAR_2100_MS, is_trimmed
from keyspace_data import SCRIPT, SCRIPT_NAME, contents
from cluster import Cluster, check, wait_for
from gateways import Gateway
from resp import Client, Error
from test_kv_features import ERRATIC, RUNAWAYS

FOLDER = HERE / "keyspace4"


def write(client: Client, phase: str) -> None:
    large = [("SET", f"large {phase} {i}", str(i) * 150000) for i in range(3)]  # it goes in parts
    commands = [("SELECT", 15), ("HSET", "hash", phase, 1, "\0", "\xff"), ("EVALSHA", SCRIPT_NAME, 1, "hash", "n"),
                ("SADD", "set", "", *(f"{phase}\0{i}" for i in range(9))), ("SPOP", "set", 3),
                ("ZADD", "sorted", "-inf", phase, 0.1, "\xff"), ("ZINCRBY", "sorted", 0.2, "sum"),
                ("SET", "expires " + phase, 1, "PXAT", YEAR_2100_MS), ("SELECT", 0), ("MULTI",), *large, ("EXEC",),
                *(("SET", f"{phase} {i}", "v" * 20000, "PXAT", YEAR_2100_MS) for i in range(40)),
                ("EVAL", ERRATIC, 1, "erratic " + phase), ("PUBLISH", "news", phase)]
    for words in commands:
        check(not isinstance(reply := client(*words), Error), reply)
        client("GET", f"{phase} 0")
    check("changed nothing" in client("EVAL", "redis.call('set', 'undone', 1) " + RUNAWAYS[0], 0), "the runaway ran")


def main() -> None:
    FOLDER.mkdir(exist_ok=True)
    with closing(Cluster(**SETTINGS | {"feature_level": 7})) as cluster:
        node = cluster.start()
        leat(node, "log", "create", "kv", "--segment", "1MiB")
        gateway = Gateway(node, "kv").start()
        client = Client(gateway.port)
        client.pipeline([("CONFIG", "SET", "maxmemory", "1200kb", "maxmemory-policy", "volatile-lfu"),
                         ("SCRIPT", "LOAD", SCRIPT), ("LEAT.LOCK", "held", YEAR_2100_MS)])
        write(client, "before")
        client("BGSAVE")
        wait_for(lambda: is_trimmed(node, "kv"), "a snapshot to trim the log", every=0.1)
        write(client, "after")
        manifest = {"cluster": cluster.uuid, "contents": contents(client)}
        gateway.stop()
        node.stop()
        pack(cluster, FOLDER / "cluster.tar.xz", arenas=False)
    (FOLDER / "cluster.json").write_text(json.dumps(manifest, indent=1) + "\n", encoding="utf-8")


main()
