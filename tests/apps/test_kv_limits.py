# SPDX-License-Identifier: Apache-2.0
"""leat-kv's large transactions and pipelines, its long jobs, and the memory limits of its connections."""
import sys

from gateways import Gateway, check, run_gateway_tests, start_gateways, wait_for
from resp import Client, code_of, encode, expect

MIB = 1 << 20


def transaction(client, commands):
    """Returns EXEC's reply."""
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def values(count):
    return {f"big{i}": f"{i:04}" * (MIB // 4) for i in range(count)}


def test_transactions(cluster):
    cluster.start()
    first, second = (Client(Gateway(node, "kv").start().port) for node in cluster.nodes[:2])
    expect(code_of(transaction(first, [("SET", *pair) for pair in values(66).items()])), "EXECABORT")
    expect(second("DBSIZE"), 0)
    model = values(64)
    expect(transaction(first, [("SET", *pair) for pair in model.items()]), ["OK"] * 64)
    check(transaction(second, [("GET", key) for key in model]) == list(model.values()), "the values differ")
    second("WATCH", "big0")
    first("DEL", "big0")
    expect([transaction(second, [("SET", "late", model["big1"])] * 2), first("EXISTS", "late")], [None, 0])
    first("SET", "text", "x" * 900000)
    expect(transaction(first, [("APPEND", "text", "y")] * 20000), list(range(900001, 920001)))
    check(second("GET", "text") == "x" * 900000 + "y" * 20000, "the appends differ")


def test_long_job(cluster):
    """INFO shows the transaction's first key only while the transaction runs."""
    gateway, = start_gateways(cluster, "kv", metrics=True)
    busy, client = Client(gateway.port), Client(gateway.port)
    runaways = [("EVAL", "while true do end", 0)] * 50
    commands = [("MULTI",), ("SET", "inside", 1), *runaways, ("DEL", "inside")]
    busy.pipeline(commands)
    busy.send("EXEC")
    wait_for(lambda: "db0:keys=1," in client("INFO", "keyspace"), "INFO to be answered during the transaction")
    expect([Client(gateway.port)("PING"), gateway.get("/health")[0]], ["PONG", 200])
    check("db0:keys=1," in client("INFO", "keyspace"), "PING waited for the transaction's end")
    expect(client("GET", "inside"), None)
    expect([code_of(reply) for reply in busy.read()], ["OK", *["ERR"] * 50, 1])


def test_pipeline(cluster):
    """The client writes 100 MB before it reads, and gets as much. That is more than the gateway keeps of replies."""
    gateway, = start_gateways(cluster, "kv")
    client, value = Client(gateway.port), "v" * 100000
    client("SET", "page", value)
    replies = client.pipeline([("SET", "page", value, "GET"), ("INCR", "n")] * 1000)
    check(replies[::2] == [value] * 1000, "the values differ")
    expect(replies[1::2], list(range(1, 1001)))


def is_cut_off(client):
    try:
        while True:
            client.read()
    except ConnectionError:
        return True


def test_memory(cluster):
    cluster.start()
    small, usual = (Gateway(cluster.nodes[0], "kv", *options, metrics=True).start()
                    for options in (("--client-memory", "8MiB"), ()))
    client, hoarder, listener = Client(small.port), Client(small.port), Client(usual.port)
    client("SET", "k", "x" * 500000)
    hoarder.socket.sendall(encode("GET", "k") * 200)
    wait_for(lambda: small.metric("connections_overflowed_total") == 1, "the largest connection to be closed")
    check(is_cut_off(hoarder), small.said())
    wait_for(lambda: "--client-memory" in small.said(), "the reason in the log")
    listener("SUBSCRIBE", "news")
    for _ in range(100):
        client("PUBLISH", "news", "x" * 500000)
    wait_for(lambda: usual.metric("connections_overflowed_total") == 1, "the idle subscriber to be closed")
    check(is_cut_off(listener), usual.said())
    wait_for(lambda: "32 MiB of messages" in usual.said(), "the reason in the log")
    expect([client("STRLEN", "k"), usual.metric("channels")], [500000, 0])


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("transactions of 64 MiB, and of 20,000 appends", test_transactions, {}),
        ("a long transaction holds up no PING, and shows no partial work", test_long_job, {"count": 1}),
        ("a pipeline of 100 MB is written before it is read", test_pipeline, {"count": 1}),
        ("connections that hoard memory are closed", test_memory, {"count": 1}),
    ]))
