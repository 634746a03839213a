# SPDX-License-Identifier: Apache-2.0
"""Large sets in leat-kv, through snapshots, undone scripts and a full budget. test_kv_oracle.py checks the replies."""
import random
import sys

from gateways import Gateway, check, run_gateway_tests, wait_for
from resp import Client, code_of, expect
from members import ask


def ranked(scores):
    return sorted(scores, key=lambda name: (scores[name], name))


def changes_during_a_snapshot(client):
    chance, scores = random.Random(1), {}
    for step in range(40):
        added = {f"{chance.randrange(30000):0100}": chance.randrange(500) for _ in range(900)}
        low, scores = chance.randrange(500), scores | added
        removed = [name for name, score in scores.items() if low < score <= low + 4]
        replies = client.pipeline([("BGSAVE" if step == 30 else "PING",),
                                   ("ZADD", "z", *(word for pair in added.items() for word in pair[::-1])),
                                   ("ZREMRANGEBYSCORE", "z", f"({low}", low + 4)])
        expect(replies[2], len([scores.pop(name) for name in removed]))
    return scores


def scan_survives_changes(clients):
    names, seen, cursor = [str(i) for i in range(2000)], [], None
    clients[0]("SADD", "s", *names)
    while cursor != "0":
        clients.reverse()
        cursor, page = clients[0]("SSCAN", "s", cursor or 0, "COUNT", 150)
        check(len(page) < 160, "COUNT is ignored")
        expect(clients[0]("SREM", "s", "none", *page[::2]), len(page[::2]))
        seen += page
    expect(sorted(seen), sorted(names))
    before, popped = clients[0]("SMEMBERS", "s"), [clients[0]("SPOP", "s"), *clients[0]("SPOP", "s", 9)]
    expect(sorted(clients[1]("SMEMBERS", "s") + popped), sorted(before))


def budget_counts_members(client):
    client.pipeline([("FLUSHALL",), ("CONFIG", "SET", "maxmemory", "100kb", "maxmemory-policy", "noeviction")])
    revision = client("LEAT.REVISION")
    expect([client("SADD", "s", *range(1000, 2000)), client.info("used_memory")], [1000, 121 + 1000 * 84])
    expect([code_of(client("SADD", "s", *range(500))), client("SCARD", "s")], ["OOM", 1000])
    client("CONFIG", "SET", "maxmemory", "64kb")
    expect([client("SREM", "s", 1000), client("EXPIRE", "s", 9000), client("RENAME", "s", "t")], [1, 1, "OK"])
    client("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    expect([event[1:] for event in client("LEAT.WATCH", "t", revision)[1]],
           [["sadd", "t", None], ["evicted", "t", None]])
    expect(client.info("used_memory"), 0)
    replies = client.pipeline([("MULTI",), *(("SADD", "s", *range(i, i + 500)) for i in (0, 500)), ("EXEC",)])[-1]
    expect([*map(code_of, replies), client("SCARD", "s")], [500, "OOM", 500])
    expect([client("SUNIONSTORE", "s", "none"), client.info("used_memory")], [0, 0])


def test_sets(cluster):
    node = cluster.start()
    ask(node, "log", "create", "kv", "--segment", "1MiB")
    first = Client(Gateway(node, "kv").start().port)
    scores = changes_during_a_snapshot(first)
    undone = "redis.call('zremrangebyrank', 'z', 0, 99) redis.call('sadd', 's', 'x') return ('x'):rep(2^40)"
    check("changed nothing" in first("EVAL", undone, 0), "the script ran")
    wait_for(lambda: ask(node, "log", "info", "kv")["base"] > 0, "a trim", every=0.1)
    second = Client(Gateway(node, "kv").start().port)
    expect([second.info("leat_restores"), second.info("used_memory")], [1, first.info("used_memory")])
    expect([each("ZRANGE", "z", 0, -1) for each in (first, second)], [ranked(scores)] * 2)
    expect(second("ZRANK", "z", ranked(scores)[12345]), 12345)
    scan_survives_changes([first, second])
    budget_counts_members(first)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("large sets", test_sets, {"count": 1})]))
