#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Definitions, generated columns, zero dates and temporary tables of leat-sql."""
import os
import sys

from clients import HERE, connect, equal, error_of, mariadb, new_database, rows, run
from gateways import Gateway, check, run_gateway_tests, start_gateways
from cluster import skip_unless_root
from oracle import Client
from test_sql import outcome


def run_script(connection, skipped=None):
    wrong = []
    with open(f"{HERE}/schema.txt", encoding="utf-8") as lines:
        for sql, _, expected in (line.rstrip("\n").partition(" => ") for line in lines if not line.startswith("#")):
            if expected == skipped:
                continue
            actual = outcome(connection, sql, expected).replace("\\", "\\\\").replace("\n", "\\n")
            if actual != expected:
                wrong.append(f"{sql}\n    got {actual}, expected {expected}")
    check(not wrong, "\n".join(wrong))
    equal(Client(connection).execute("SELECT d, t FROM z", []), [(b"0000-00-00", b"0000-00-00 00:00:00.00")])


def statements(cluster):
    gateway, = start_gateways(cluster, "sql")
    db = new_database(gateway)
    run_script(connect(gateway, conv={}, use_unicode=False))
    equal(rows(db, "PRAGMA integrity_check"), [("ok",)])
    equal([error_of(rows, connect(gateway, sql_mode=""), f"SELECT DATE({zero})") for zero in (0, "'0'")], [None, 1292])

    def dump():
        return run("mariadb-dump", "--no-defaults", "-h127.0.0.1", f"-P{gateway.port}", "-uroot", "--hex-blob",
                   "--skip-comments", "db")
    first = dump()
    mariadb(gateway, first, "db")
    equal(dump(), first)


def temporary_tables(cluster):
    node = cluster.start()
    first, second = (Gateway(node, "sql", "--cache", "1MiB").start() for _ in range(2))
    db = new_database(first, "CREATE TABLE shared (a INT)", "CREATE TEMPORARY TABLE t (b LONGBLOB)",
                      "INSERT INTO t VALUES (REPEAT('x', 3000000))")
    equal(error_of(rows, connect(first), "SELECT * FROM t"), 1146)
    for sql in "BEGIN", "UPDATE t SET b = REPEAT('y', 4000000)", "INSERT INTO shared VALUES (1)":
        rows(db, sql)
    first.pause()
    rows(connect(second), "ALTER TABLE shared ADD b INT")
    first.go_on()
    equal(error_of(db.commit), 1213)
    equal(rows(db, "SELECT b = REPEAT('x', 3000000) FROM t"), [(1,)])

    equal([error_of(rows, db, f"CREATE TEMPORARY TABLE t{i} (a INT)") for i in range(64)], [None] * 63 + [1235])
    rows(db, "BEGIN")
    equal([error_of(rows, db, f"INSERT INTO t{i} VALUES ({i})") for i in range(11)], [None] * 10 + [1235])
    db.commit()
    equal(rows(db, "SELECT * FROM t9 UNION ALL SELECT * FROM t10"), [(9,)])
    first.stop()


def full_directory(cluster):
    skip_unless_root("for a tmpfs")
    gateway = Gateway(cluster.start(), "sql", "--cache", "1MiB")
    os.mkdir(gateway.dir)
    run("mount", "-t", "tmpfs", "-o", "size=12M,mode=700", "tmpfs", gateway.dir)
    try:
        db = new_database(gateway.start(), "CREATE TABLE shared (b LONGBLOB)", "CREATE TEMPORARY TABLE t LIKE shared",
                          "INSERT INTO shared VALUES (REPEAT('x', 3000000))")
        other, scan = connect(gateway), "SELECT SUM(b = REPEAT('x', 3000000)) FROM shared"
        equal(error_of(rows, db, "INSERT INTO t VALUES (REPEAT('y', 12000000))"), 1030)
        rows(other, "INSERT INTO shared VALUES (REPEAT('x', 3000000))")
        equal(rows(other, scan), [(2,)])
        equal({error_of(rows, db, "INSERT INTO t VALUES (REPEAT('y', 200000))") for _ in range(40)}, {None, 1030})
        equal(rows(other, scan), [(2,)])
    finally:
        run("umount", "--lazy", gateway.dir)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("the statements of schema.txt give their results, and a dump restores them", statements, {"count": 1}),
        ("temporary tables are private and bounded, and follow a lost commit", temporary_tables, {"count": 1}),
        ("a temporary table that fills --dir harms no reader", full_directory, {"count": 1}),
    ]))
