#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The statistics, hints and schema changes of leat-sql."""
import itertools
import re
import sys

from clients import connect, equal, error_of, new_database, rows
from gateways import Gateway, check, run_gateway_tests, wait_for

COLUMNS = "customer INT, status VARCHAR(9), note TEXT, KEY by_customer (customer), KEY by_status (status)"
TABLE = f"CREATE TABLE t (id INT PRIMARY KEY, {COLUMNS})"
QUERY = "SELECT * FROM t WHERE customer IN (7, 8) AND status = 'done'"


def fill(count):
    return ("INSERT INTO t WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n) "
            f"SELECT i, i DIV 10, 'done', '' FROM n LIMIT {count}")


def searched(connection, query):
    """The keys that the query's plan searches."""
    return " ".join(re.findall(r"SEARCH .*?(by_\w+|PRIMARY)", str(rows(connection, "EXPLAIN " + query))))


def automatic(cluster):
    node = cluster.start()
    db, other = new_database(Gateway(node, "sql").start(), TABLE), connect(Gateway(node, "sql").start())
    equal(searched(other, QUERY), "by_status")
    rows(db, fill(2000))
    wait_for(lambda: searched(other, QUERY) == "by_customer", "the first statistics")
    equal(searched(db, "SELECT * FROM t WHERE status = 'rare'"), "by_status")
    rows(other, "UPDATE t SET status = id, customer = 1")
    wait_for(lambda: searched(db, QUERY) == "by_status", "new statistics")
    equal(rows(db, "PRAGMA integrity_check"), [("ok",)])


def analyze(cluster):
    gateway = Gateway(cluster.start(), "sql").start()
    db = new_database(gateway)
    for change, error in (None, None), ("UPDATE t SET note = 'x'", 1213), ("CREATE TABLE u (a INT)", 1213):
        for sql in "DROP DATABASE db", "CREATE DATABASE db", "USE db", TABLE, fill(400):
            rows(db, sql)
        reader = connect(gateway, autocommit=False)
        rows(reader, "SELECT note FROM t" if change else "SELECT RAND() FROM t")
        equal(searched(db, QUERY), "by_status")
        equal(rows(db, "ANALYZE TABLE t"), [("db.t", "analyze", "status", "OK")])
        equal(searched(db, QUERY), "by_customer")
        if change:
            rows(db, change)
        equal((change, error_of(rows, reader, "DELETE FROM t")), (change, error))
        reader.rollback()
    rows(db, "CREATE TABLE `o'd\"d` (`a\"` VARCHAR(9), b INT, PRIMARY KEY (`a\"`, b), UNIQUE (b, `a\"`(2)))")
    rows(db, "INSERT INTO `o'd\"d` VALUES ('a', 1), ('b', 1)")
    equal([row[3] for row in rows(db, "ANALYZE LOCAL TABLE db.u, `o'd\"d`, gone")],
          ["OK", "OK", "Table 'db.gone' doesn't exist", "Operation failed"])


def temporary(cluster):
    gateway = Gateway(cluster.start(), "sql").start()
    other, db = new_database(gateway, TABLE, "ALTER DATABASE LEAT_ISOLATION = 'requested'"), connect(gateway)
    for sql in "CREATE VIEW shared AS SELECT id FROM t", "CREATE TEMPORARY TABLE t LIKE t", fill(400):
        rows(db, sql)
    equal(searched(db, QUERY), "by_status")
    equal(rows(db, "ANALYZE TABLE t"), [("db.t", "analyze", "status", "OK")])
    equal([searched(db, QUERY), searched(other, QUERY)], ["by_customer", "by_status"])
    joined = "SELECT COUNT(*) FROM t JOIN shared USING (id)"
    rows(db, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
    equal(rows(db, "BEGIN") + rows(db, joined), [(0,)])
    rows(other, fill(2000))
    wait_for(lambda: searched(other, QUERY) == "by_customer", "the statistics of the shared table")
    for end, count in ("ROLLBACK", 400), ("COMMIT", 10):
        equal(rows(db, joined) + rows(db, "DELETE FROM t WHERE id > 9") + rows(db, joined), [(400,), (10,)])
        equal(rows(db, end) + rows(db, "BEGIN") + rows(db, joined), [(count,)])


def hints(cluster):
    db = new_database(Gateway(cluster.start(), "sql").start())
    for key in "INT", "DECIMAL(9)":  # only the first is SQLite's row id
        for sql in "DROP TABLE IF EXISTS t", f"CREATE TABLE t (id {key} PRIMARY KEY, {COLUMNS})", fill(100):
            rows(db, sql)
        for comment, clause, expected in (
                ("", "", "PRIMARY"), ("", "FORCE INDEX (by_customer)", "by_customer"), ("", "USE INDEX ()", ""),
                ("", "USE KEY (by_s)", "by_status"), ("", "FORCE INDEX (PRIMARY)", "PRIMARY"),
                ("", "IGNORE INDEX (PRIMARY, by_status)", "by_customer"), ("NO_INDEX(t)", "", ""),
                ("", "USE INDEX (by_status, by_customer)", "by_status"), ("INDEX(t by_customer)", "", "by_customer"),
                ("it's no hint", "", "PRIMARY")):
            query = f"SELECT /*+ {comment} */ id FROM t {clause} WHERE id = 70 AND customer > 6 AND status = 'DONE'"
            equal((query, searched(db, query), rows(db, query)), (query, expected, [(70,)]))
    equal(error_of(rows, db, "SELECT * FROM t USE INDEX (by_)"), 1176)
    for part in "JOIN", "ORDER BY", "GROUP BY":
        equal(error_of(rows, db, f"SELECT * FROM t FORCE INDEX FOR {part} (by_status)"), 1235)
    rows(db, "CREATE TABLE c (p DECIMAL(9), ts TIMESTAMP, KEY by_time (ts),"
             " CONSTRAINT by_parent FOREIGN KEY (p) REFERENCES t (id))")
    for verb, expected in ("FORCE", "by_parent"), ("IGNORE", ""):
        equal(searched(db, f"SELECT * FROM c {verb} INDEX (by_parent) WHERE p = 1"), expected)
    rows(db, "SET time_zone = 'Europe/Paris'")
    for test in "ts = NOW()", "NOW() < ts", "ts BETWEEN '2020-1-1' AND NOW()", "ts IN ('2020-1-1', '2021-1-1')":
        equal((test, searched(db, f"SELECT * FROM c WHERE {test}")), (test, "by_time"))
    rows(db, "UPDATE t FORCE INDEX (by_status) SET note = 'x' WHERE id = 1 LIMIT 1")
    rows(db, "CREATE VIEW v AS SELECT * FROM t IGNORE INDEX (PRIMARY)")
    equal(rows(db, "SELECT id FROM v WHERE note = 'x'"), [(1,)])
    for join, first in ("* FROM t a JOIN", "b"), ("* FROM t a STRAIGHT_JOIN", "a"), ("STRAIGHT_JOIN * FROM t a,", "a"):
        equal(rows(db, f"EXPLAIN SELECT {join} t b WHERE b.id = 1")[0][0].split()[1], first)


def row_lists(cluster):
    db = new_database(Gateway(cluster.start(), "sql").start())
    for a, b in itertools.product(("INT", "VARCHAR(9)", "DECIMAL(9,2)"), repeat=2):
        for sql in "DROP TABLE IF EXISTS t", f"CREATE TABLE t (a {a}, b {b}, v INT, PRIMARY KEY (a, b))":
            rows(db, sql)
        for columns in "a, b", "b, a":
            plan = rows(db, f"EXPLAIN SELECT v FROM t WHERE ({columns}) IN (('5', '1'), ('6', '2'))")
            check("(a=? AND b=?)" in plan[0][0], (a, b, columns, plan))


def long_plans(cluster):
    def chain(length: int, body: str = "SELECT n + 1 n FROM c{0}") -> str:
        links = "".join(f", c{i + 1} AS ({body.format(i)})" for i in range(1, length))
        return f"WITH c1 AS (SELECT 1 n){links} SELECT n FROM c{length}"

    db = new_database(Gateway(cluster.start(), "sql").start())
    equal(rows(db, chain(300)) + rows(db, chain(1500, "SELECT {0} n")), [(300,), (1499,)])
    for sql in (chain(1001), chain(10001, "SELECT 1 n"), "SELECT 0" + " OR 0" * 10000,
                "SELECT 0" + " UNION SELECT 0" * 5000, "SELECT " + "1 IN (" * 50000 + "1" + ")" * 50000):
        equal((sql[:40], error_of(rows, db, sql)), (sql[:40], 1235))
    # This plan doubles with each link, so only a limit ends it.
    rows(db, "SET max_execution_time = 20")
    equal(error_of(rows, db, chain(40, "SELECT a.n FROM c{0} a, c{0} b")), 3024)


def schema_changes(cluster):
    node = cluster.start()
    db = new_database(Gateway(node, "sql", "--strict", "yes").start(), TABLE, "CREATE TABLE small LIKE t", fill(40000))
    for sql, *errors in (
            ("ALTER TABLE {} ADD a INT, MODIFY status VARCHAR(20), ALGORITHM=INSTANT", None, None),
            ("ALTER TABLE {} MODIFY a TEXT, ALGORITHM=INPLACE", 1846, 1846),
            ("ALTER TABLE {} LOCK=NONE, MODIFY a TEXT", 1846, 1846),
            ("ALTER TABLE {} ADD KEY (a), ALGORITHM=INSTANT", 1846, 1846),
            ("ALTER TABLE {} ADD b INT FIRST, ALGORITHM=INSTANT", None, 1846),
            ("CREATE INDEX i ON {} (a) ALGORITHM=INPLACE LOCK=NONE", None, 1846),
            ("CREATE INDEX j ON {} (a) ALGORITHM=INPLACE LOCK=SHARED", None, None),
            ("DROP INDEX j ON {} LOCK=NONE", None, None),
            ("ALTER TABLE {} ALGORITHM=FAST", 1800, 1800), ("ALTER TABLE {} LOCK=SOME", 1801, 1801)):
        equal((sql, [error_of(rows, db, sql.format(table)) for table in ("small", "t")]), (sql, errors))
    lenient = connect(Gateway(node, "sql").start())
    rows(lenient, "CREATE INDEX i ON t (a) ALGORITHM=INPLACE LOCK=NONE")
    equal(lenient._result.warning_count, 1)
    equal([row[:2] for _ in range(2) for row in rows(lenient, "SHOW WARNINGS")], [("Warning", 1846)] * 2)
    rows(lenient, "DROP INDEX i ON t LOCK=NONE")
    equal((lenient._result.warning_count, rows(lenient, "SHOW WARNINGS")), (0, []))
    equal(error_of(rows, lenient, "ALTER TABLE t LOCK=NONE, MODIFY a TEXT"), 1846)
    hasty = connect(Gateway(node, "sql", "--statement-ms", "10").start(), autocommit=None)
    wait_for(lambda: error_of(rows, hasty, "SET lock_wait_timeout = 100") is None, "a statement within the limit")
    rows(hasty, "ALTER TABLE t MODIFY customer VARCHAR(9)")
    check("`customer` varchar" in rows(db, "SHOW CREATE TABLE t")[0][1], "the table has not changed")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("statistics follow the rows on every gateway", automatic, {"count": 1}),
        ("ANALYZE TABLE neither causes nor hides a conflict", analyze, {"count": 1}),
        ("temporary tables work with statistics and READ COMMITTED", temporary, {"count": 1}),
        ("hints choose indexes and the order of a join", hints, {"count": 1}),
        ("a list of rows after IN searches the whole key", row_lists, {"count": 1}),
        ("the planning of a long query is bounded", long_plans, {"count": 1}),
        ("a schema change obeys ALGORITHM and LOCK, and has no time limit", schema_changes, {"count": 1}),
    ]))
