# SPDX-License-Identifier: Apache-2.0
"""What make_keyspace.py and test_gateways.py read from a keyspace of version 2 or later."""
import hashlib

READERS = {"string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"], "zset": ["ZRANGE", 0, -1, "WITHSCORES"]}
SCRIPT = "return redis.call('hincrby', KEYS[1], ARGV[1], 1)"
SCRIPT_NAME = hashlib.sha1(SCRIPT.encode()).hexdigest()


def contents(client):
    """In the order of SCAN, which is part of the format. Long values are hashed."""
    found = {"revision": client("LEAT.REVISION"), "token": client("LEAT.HOLDER", "held")[0],
             "settings": client("CONFIG", "GET", "maxmemory*"), "scripts": client("SCRIPT", "EXISTS", SCRIPT_NAME),
             "evicted": client.info("evicted_keys"), "keys": []}
    for db in 0, 15:
        client("SELECT", db)
        for key in client("SCAN", 0, "COUNT", 100000)[1]:
            name, *options = READERS[client("TYPE", key)]
            value = client(name, key, *options)
            found["keys"].append(f"{db} {key} {client('PEXPIRETIME', key)} "
                                 f"{value if len(value) < 100 else hashlib.sha1(value.encode()).hexdigest()}")
    return found
