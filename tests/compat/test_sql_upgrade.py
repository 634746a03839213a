#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Released versions of leat-sql run beside this one. They must never answer from a format that they do not know."""
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

from release_build import release_build
from gateway_data import SETTINGS
from clients import connect, equal, error_of, new_database, rows
from gateways import Gateway, check, program, run_gateway_tests, wait_for

UNAVAILABLE = 1297
ZERO_DATE = "INSERT INTO t (d) VALUES (0)"
FORMAT_3 = (ZERO_DATE, "ALTER TABLE t ALTER d SET DEFAULT 0", "ALTER TABLE t ADD g INT AS (a + 1)",
            "ALTER TABLE t ADD n SERIAL", "ALTER TABLE t CHARSET binary", "ALTER DATABASE CHARSET binary",
            "ALTER TABLE t ADD e ENUM('a') CHARSET binary", "ALTER TABLE t ADD CHECK (COT(a) > 0)",
            "ALTER TABLE t ADD CHECK (JSON_CONTAINS(j, '1'))", "ALTER DATABASE LEAT_ISOLATION = 'requested'")


def old_gateway(node, release="5ebc2217"):
    gateway = Gateway(node, "sql")
    gateway.program = release_build(release, ["apps/sql/leat-sql"]) / "apps/sql/leat-sql"
    return gateway.start()


def is_refused(gateway, sql):
    return error_of(lambda: rows(connect(gateway, None), sql)) == UNAVAILABLE


def side_by_side(cluster):
    node = cluster.start()
    old = old_gateway(node)
    new_database(old, "CREATE TABLE t (id INT PRIMARY KEY, d DECIMAL(9,2))", "INSERT INTO t VALUES (1, 0.10)",
                 "CREATE DATABASE other", "CREATE TABLE other.t (a INT)")
    new = Gateway(node, "sql", "--snapshot-bytes", "1MiB", metrics=True).start()
    idle, reader, writer = connect(old), connect(old, autocommit=False), connect(old, autocommit=False)
    equal(rows(reader, "SELECT d FROM t"), [(Decimal("0.10"),)])
    rows(writer, "INSERT INTO t VALUES (2, 2)")
    old.pause()
    db = connect(new)
    rows(db, "UPDATE t SET d = d + 1")
    old.go_on()
    equal(error_of(rows, idle, "SELECT d FROM t"), UNAVAILABLE)
    equal([error_of(rows, reader, "SELECT d FROM t") is None, error_of(writer.commit) is None], [False, False])
    equal([is_refused(old, sql) for sql in ("SELECT d FROM db.t", "DELETE FROM db.t", "DELETE FROM other.t")],
          [True, True, False])

    rows(db, "CREATE TABLE filler (id INT PRIMARY KEY, data LONGBLOB)")
    wait_for(lambda: rows(db, "REPLACE filler VALUES (1, RANDOM_BYTES(500000))") or new.metric("database_snapshots"),
             "a snapshot")
    equal(is_refused(old_gateway(node), "SELECT d FROM db.t"), True)
    equal(rows(db, "SELECT * FROM t"), [(1, Decimal("1.10"))])


def old_documents(cluster):
    node = cluster.start()
    old = new_database(old_gateway(node, "2d2b54e3"),
                       "CREATE TABLE t (id SERIAL KEY, j JSON CHECK (j->'$.n' < 10), k JSON UNIQUE)")
    unusual = ["[" * 500 + "]" * 500, r'"\ud800"', "1e999", "1" * 70]  # MySQL would refuse or round these
    for text in r'{"caf\u00e9":null,  "n":9}', *unusual:
        rows(old, "INSERT INTO t (j, k) VALUES (%s, %s)", text, text)
    new = connect(Gateway(node, "sql").start())
    equal(rows(new, "SELECT j FROM t WHERE j = k"), [(text,) for text in ('{"n": 9, "café": null}', *unusual)])
    rows(new, "UPDATE t SET j = k, k = k")
    for db in old, new:
        equal(error_of(rows, db, "INSERT INTO t (k) VALUES (%s)", r'{"caf\u00e9":null,  "n":9}'), 1062)
        equal(error_of(rows, db, "UPDATE t SET j = JSON_SET(j, '$.n', 10) WHERE id = 1"), 3819)
        equal(rows(db, "PRAGMA integrity_check"), [("ok",)])
    for text in ('{"b": {"a": 1}, "a": 2}', '{"aa": 1, "b": 2}', '{"a": 1, "a": 2}', r'{"aa": 1, "\t\n": 2}', r'"\/"',
                 r'"\u0041"', "[1,2]", "[1,  2]", '{"a" : 1}', "1\n"):  # each is nearly in normal form
        rows(old, "UPDATE t SET j = %s WHERE id = 1", text)
        equal(rows(new, "SELECT j FROM t WHERE id = 1"), rows(new, "SELECT CAST(%s AS JSON)", text))


def old_checks(cluster):
    node = cluster.start()
    checks = ("j->'$.n' > 0", "LENGTH(j) = 10", "LPAD(')', 2, '') IS NULL", "TIME_TO_SEC(t) > 1", "d <> x'00'",
              "FROM_UNIXTIME(40000000000) IS NOT NULL", "HOUR(CONVERT_TZ('9000-01-01', '+00:00', '+01:00')) = 1",
              "ROUND(a / 3, a + 5) < 1 AND JSON_LENGTH(JSON_SET(JSON_OBJECT('a', j), '$.b', j->>'$.n')) = 2")
    insert = """INSERT INTO k (j, a, t) VALUES ('{"n":null}', 1, '0:0:1.5')"""
    old = new_database(old_gateway(node, "2d2b54e3"), "CREATE TABLE p (id INT KEY)", "INSERT INTO p VALUES (1)",
                       "CREATE TABLE k (j JSON, d JSON, a INT REFERENCES p (id), t TIME(1)"
                       + "".join(f", CHECK ({text})" for text in checks) + ")", insert)
    new = connect(Gateway(node, "sql").start())
    for sql, error in (("CREATE INDEX i ON k (a)", None), ("RENAME TABLE p TO q", None), ("TRUNCATE k", None),
                       (insert, None), ("ALTER TABLE k ADD b INT FIRST", None), ("UPDATE k SET j = j, t = t", None),
                       ("ALTER TABLE k ADD CHECK (LPAD(a, 2, '0') = '01')", None),
                       ("ALTER TABLE k RENAME COLUMN j TO r", 3819), ("ALTER TABLE k MODIFY t TIME(2)", 3819),
                       ("ALTER TABLE k DROP CHECK k_chk_1, ADD CHECK (j->'$.n' > 0)", 3819)):
        equal((sql, error_of(rows, old if sql == insert else new, sql)), (sql, error))
        for db in old, new:
            equal((sql, rows(db, "PRAGMA integrity_check")), (sql, [("ok",)]))


def converted_checks(cluster):
    node = cluster.start()
    new_database(old_gateway(node), "CREATE TABLE k (j JSON CHECK (j = '[1,2]'), b JSON CHECK (b <> x'31'))",
                 "CREATE TABLE m (j JSON, d DECIMAL, CONSTRAINT c CHECK (j <> x'31' AND d > 0))",
                 "INSERT INTO k VALUES ('[1,2]', '2')", "INSERT INTO m VALUES ('2', 1)")
    db = connect(Gateway(node, "sql").start())
    for sql, error in (("UPDATE k SET j = j, b = b", None), ("UPDATE k SET j = '3'", 3819),
                       ("INSERT INTO m VALUES ('1', 0)", 3819), ("ALTER TABLE m DROP CHECK c", None)):
        equal((sql, error_of(rows, db, sql)), (sql, error))
    equal(rows(db, "SELECT k.j, d FROM k, m") + rows(db, "PRAGMA integrity_check"), [("[1, 2]", 1), ("ok",)])


def old_keys(cluster):
    node, key = cluster.start(), '{"b":1,"a":2}'
    old = new_database(old_gateway(node, "2d2b54e3"), "CREATE TABLE t (k JSON UNIQUE)", f"INSERT t VALUES ('{key}')",
                       "CREATE TABLE c (k JSON REFERENCES t (k))", "CREATE VIEW v AS SELECT * FROM t",
                       "CREATE TABLE plain (j JSON)", "INSERT INTO plain SELECT * FROM t")
    for db in old, connect(Gateway(node, "sql").start()):
        for query in ("* FROM t", "* FROM v", "(SELECT MAX(k) FROM t)", "k FROM t UNION SELECT k FROM c",
                      "IF(1, COALESCE(k, NULL), k) FROM t", f"k FROM t WHERE k = '{key}' AND k IN ('{key}', '1')",
                      "DISTINCT k FROM t JOIN c USING (k) WHERE k->'$.a' = 2 ORDER BY k"):
            errors = [error_of(rows, db, f"INSERT INTO {table} SELECT {query}") for table in "tc"]
            equal((query, rows(db, f"SELECT {query}"), errors), (query, [(key,)], [1062, None]))
        equal(error_of(rows, db, "DELETE FROM t"), 1451)
        equal(error_of(rows, db, "INSERT INTO t SELECT * FROM plain"), 1062)
        check("SEARCH" in str(rows(db, "EXPLAIN SELECT * FROM c FORCE INDEX (k) WHERE k = '1'")), "no index is used")


def third_format(cluster):
    node = cluster.start()
    old, new = old_gateway(node, "2d2b54e3"), Gateway(node, "sql").start()
    for change in FORMAT_3:
        before = new_database(old, "CREATE TABLE t (a INT UNIQUE, d DATE, j JSON)", "INSERT INTO t (a) VALUES (1)")
        db = connect(new, sql_mode="")
        for sql in "BEGIN", "SAVEPOINT s", ZERO_DATE, "ROLLBACK TO s", "UPDATE t SET a = 1", "COMMIT":
            rows(db, sql)
        equal(rows(before, "BEGIN") + rows(before, "SELECT a FROM t"), [(1,)])
        for sql in "BEGIN", "SAVEPOINT s", ZERO_DATE, "ROLLBACK TO s", change, "COMMIT", "CREATE TABLE later (a INT)":
            rows(db, sql)
        errors = [error_of(rows, before, sql) for sql in ("DELETE FROM t", "DELETE FROM t", "SELECT * FROM t")]
        equal((change, errors), (change, [1213, UNAVAILABLE, UNAVAILABLE]))
        equal(rows(db, "SELECT COUNT(a) FROM t"), [(1,)])
        rows(db, "DROP DATABASE db")


def second_format(cluster):
    node = cluster.start()
    old, new = old_gateway(node, "2d2b54e3"), Gateway(node, "sql").start()
    db = new_database(
        new, "SET sql_mode = ''", "CREATE TEMPORARY TABLE t (d DATE, y INT AS (YEAR(d)))", ZERO_DATE,
        "CREATE TABLE p (id SERIAL KEY, j JSON, t TEXT(9) CHECK (t NOT LIKE 'leat_new(%'), r DOUBLE DEFAULT (COT(1)))",
        "CREATE TABLE c (p BIGINT UNSIGNED, e ENUM('a\\n'), FOREIGN KEY (p) REFERENCES db.p (id)) CHARSET latin1",
        "CREATE VIEW v AS SELECT JSON_CONTAINS(j, '1') FROM p", "INSERT INTO p (j) VALUES ('[1]')", "ANALYZE TABLE p")
    before = connect(old)
    for sql, error in (("SELECT * FROM v", 1305), ("INSERT INTO p () VALUES ()", 1305),
                       ("INSERT INTO p (r, t) VALUES (1, 'a')", None), ("INSERT INTO c VALUES (9, 1)", 1452),
                       ("INSERT INTO c VALUES (1, 'a\\n')", None), ("ALTER TABLE c ADD b INT FIRST", None)):
        equal((sql, error_of(rows, before, sql)), (sql, error))
    for connection in before, db:
        equal(rows(connection, "SELECT j, e FROM p JOIN c ON p = id"), [("[1]", "a\n")])
        equal(rows(connection, "PRAGMA integrity_check"), [("ok",)])


def rolling(cluster):
    """A gateway's writer pauses while that gateway is replaced. No other statement may fail."""
    node = cluster.start()
    gateways = [old_gateway(node, "2d2b54e3") for _ in range(3)]
    new_database(gateways[0], "CREATE TABLE t (id SERIAL KEY, writer INT, n INT, j JSON, UNIQUE (writer, n))")
    counts, stops = [0] * 3, [threading.Event() for _ in gateways]

    def write(i):
        db = connect(gateways[i])
        while not stops[i].is_set():
            rows(db, "INSERT INTO t (writer, n, j) VALUES (%s, %s, '[1]')", i, counts[i])
            counts[i] += 1
            equal(rows(db, "SELECT COUNT(j->'$[0]') FROM t WHERE writer = %s", i), [(counts[i],)])

    def await_progress():
        goal = [count + 50 for count in counts]
        wait_for(lambda: any(writer.done() for writer in writers) or all(map(int.__ge__, counts, goal)), "writes")
        check(not any(writer.done() for writer in writers), [writer.exception() for writer in writers if writer.done()])

    with ThreadPoolExecutor(3) as pool:
        writers = [pool.submit(write, i) for i in range(3)]
        try:
            await_progress()
            for i, gateway in enumerate(gateways):
                stops[i].set()
                writers[i].result()
                gateway.stop()
                gateway.program = program("sql")
                rows(connect(gateway.start()), f"ALTER TABLE t ADD c{i} INT DEFAULT 1 CHECK (c{i} + 1 > 0)")
                stops[i].clear()
                writers[i] = pool.submit(write, i)
                await_progress()
        finally:
            for stop in stops:
                stop.set()
    equal([writer.exception() for writer in writers], [None] * 3)
    for gateway in gateways:
        equal(rows(connect(gateway), "SELECT writer, SUM(c0) FROM t GROUP BY 1 ORDER BY 1"), list(enumerate(counts)))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(name, test, SETTINGS) for name, test in (
        ("a gateway of 0.2.0 refuses a database that was converted", side_by_side),
        ("gateways of 0.3 are replaced one at a time under load", rolling),
        ("a gateway of 0.3 serves what a new one writes in format 2", second_format),
        ("the JSON of 0.3 stays valid, with its keys and checks", old_documents),
        ("the checks of 0.3 outlast changes that do not touch them", old_checks),
        ("no check of 0.2.0 prevents the conversion", converted_checks),
        ("keys on JSON columns work as in 0.3", old_keys),
        ("a gateway of 0.3 refuses a database from its first use of format 3", third_format))]))
