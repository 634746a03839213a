#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A trim that destroys state needs --force, and a gateway that cannot load a database is unhealthy."""
import os
import sys

from clients import connect, equal, new_database, rows
from gateways import Gateway, check, run_gateway_tests, start_gateways
from members import ask, move, refused, run, settings, until

HARMS = [("trim", "--keep-bytes", 1), ("configure", "--retention-bytes", "2MiB"),
         ("configure", "--retention-age", "1h")]


def is_guarded(node, log, reason):
    for command, *options in HARMS:
        refused(node, "log", command, log, *options, saying=[reason, "--force"])
    equal(ask(node, "log", "info", log)["retention_ns"], 0)


def state_is_guarded(cluster):
    cluster.start()
    one, _, three = cluster.nodes
    new_database(Gateway(one, "sql").start(), "CREATE TABLE t (id INT)")
    move(one, "sql.db", [1])
    run(one, "log", "create", "sql.empty", "--segment", "1MiB")
    for log, record in ("counter", b"LSv1\1".ljust(40, b"\0")), ("kv", bytes(40)):
        run(one, "log", "create", log, "--segment", "1MiB")
        run(one, "append", "--log", log, "--raw", "--size", 40, data=record)
        run(three, "tail-position", log)
    move(one, "counter", [1])  # node 3 must not go by its name
    for log in "sql.db", "sql.empty", "gateway-users", "counter":
        is_guarded(one, log, "state of a service")
        is_guarded(three, log, "state of a service")
    for command, *options in HARMS:
        run(three, "log", command, "kv", *options)  # only its name is a gateway's
        run(one, "log", command, "counter", *options, "--force")
    run(one, "log", "configure", "counter", "--retention-bytes", 0, "--retention-age", "2h")

    run(one, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    before = set(run(one, "log", "ls", "--names").stdout.split())
    run(one, "tail", "--topic", "t", "--group", "g")
    run(one, "tail", "--topic", "t", "--consumer", "c")
    added = set(run(one, "log", "ls", "--names").stdout.split()) - before
    equal(len(added), 2)
    for log in added:
        is_guarded(one, log.decode(), "offsets")


def lost_database(cluster):
    gateway, = start_gateways(cluster, "sql", metrics=True)
    node, dest = gateway.node, os.path.join(cluster.dir, "backup")
    run(node, "log", "create", "sql.shop", "--segment", "1MiB")
    connection = new_database(gateway)
    for sql in "USE shop", "CREATE TABLE t (v LONGTEXT)":
        rows(connection, sql)
    for _ in range(30):
        rows(connection, "INSERT INTO t VALUES (%s)", os.urandom(50000).hex())
    run(node, "backup", dest, "--database", "shop")
    run(node, "log", "trim", "sql.shop", "--keep-bytes", 1, "--force")
    until(lambda: ask(node, "log", "info", "sql.shop")["base"] > 0, "the trim")
    gateway.kill()
    gateway = Gateway(node, "sql", metrics=True).start()
    until(lambda: gateway.get("/health")[0] == 503, "/health to fail")

    def has_tried_again():
        status, text = gateway.get("/health")
        check(status == 503 and "sql.shop" in text and gateway.metric("healthy") == 0, f"/health: {status} {text}")
        return gateway.said().count("database shop stopped") > 1
    until(has_tried_again, "a second attempt")
    connection = connect(gateway)
    rows(connection, "CREATE TABLE other (id INT)")
    run(node, "log", "rm", "sql.shop", "--yes")
    run(node, "restore", dest, "--database", "shop")
    until(lambda: gateway.get("/health")[0] == 200, "/health to pass")
    rows(connection, "USE shop")
    equal(rows(connection, "SELECT COUNT(*) FROM t"), [(30,)])


SIZES = {"window": "4MiB", "arena": "32MiB"}
sys.exit(run_gateway_tests([
    ("a trim or a retention limit of state needs --force", state_is_guarded, settings() | SIZES),
    ("a gateway that cannot load a database is unhealthy", lost_database, settings(1) | SIZES)]))
