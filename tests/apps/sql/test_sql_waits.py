#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How the connections of leat-sql wait for each other, and what they see of each other's commits."""
import sys
from concurrent.futures import ThreadPoolExecutor

import pymysql

from clients import connect, equal, error_of, new_database, rows
from gateways import Gateway, check, run_gateway_tests, wait_for

TABLE = "CREATE TABLE t (id INT PRIMARY KEY, v INT)", "INSERT INTO t VALUES (1, 0)"
LOCK = "SELECT v FROM t FOR UPDATE"


def two_gateways(cluster, *options):
    node = cluster.start()
    return [Gateway(node, "sql", *options).start() for _ in range(2)]


def run(connection, *statements):
    return [rows(connection, sql) for sql in statements][-1]


def fails(connection, statements, code, words):
    try:
        run(connection, *statements)
    except pymysql.MySQLError as error:
        check(error.args[0] == code and words in error.args[1], f"{statements}: {error}, not {code} with {words}")
    else:
        check(False, f"{statements} succeeded")


def state(observer, connection):
    return {row[0]: row[6] for row in rows(observer, "SHOW PROCESSLIST")}.get(connection.thread_id())


def idle_writer(cluster):
    gateways = two_gateways(cluster, "--idle-write-ms", "10", "--strict", "yes")
    writer = new_database(gateways[0], *TABLE, "BEGIN", "UPDATE t SET v = 1")
    name = f"connection {writer.thread_id()}"
    with ThreadPoolExecutor(4) as pool:
        for result in [pool.submit(fails, connect(gateway), ["BEGIN", f"{LOCK} {clause}"], code, name)
                       for gateway in gateways for clause, code in (("NOWAIT", 3572), ("SKIP LOCKED", 1205))]:
            result.result()
    writer.commit()
    for other in map(connect, gateways):
        equal([rows(other, f"{LOCK} OF t {clause}") for clause in ("NOWAIT", "SKIP LOCKED")], [[(1,)]] * 2)
        run(writer, "BEGIN", "UPDATE t SET v = 2")
        equal(rows(other, LOCK), [(1,)])
        fails(writer, ["COMMIT"], 1213, "--idle-write-ms")
    # A request that has been served rolls nobody back.
    run(writer, "BEGIN", "UPDATE t SET v = 3")
    fails(other, [LOCK + " NOWAIT"], 3572, name)
    writer.commit()
    equal(error_of(rows, writer, LOCK + " OF u"), 3568)


def hung_worker(cluster):
    gateways = two_gateways(cluster, "--idle-write-ms", "1500")
    hung = new_database(gateways[0], *TABLE)
    for worker in map(connect, gateways):
        run(hung, "BEGIN", LOCK + " SKIP LOCKED")
        equal(rows(worker, LOCK + " SKIP LOCKED"), [(0,)])
        fails(hung, ["COMMIT"], 1213, "--idle-write-ms")
    run(hung, "BEGIN", LOCK)
    with ThreadPoolExecutor(1) as pool:
        warnings = pool.submit(run, worker, LOCK + " SKIP LOCKED", "SHOW WARNINGS")
        observer = connect(gateways[1])
        wait_for(lambda: run(hung, LOCK) and "connection" in (state(observer, worker) or ""), "the worker to wait")
        run(hung, "DO SLEEP(1)", "COMMIT")
        equal([row[:2] for row in warnings.result()], [("Warning", 1205)])


def blockers(cluster):
    gateways = two_gateways(cluster, "--idle-write-ms", "600000", "--statement-ms", "600000")
    writer = new_database(gateways[0], *TABLE, "DO GET_LOCK('a', 0)", "BEGIN", LOCK)
    locker = connect(gateways[0])
    run(locker, "CREATE DATABASE other", "CREATE TABLE other.t (a INT)", "LOCK TABLES other.t WRITE")
    equal(state(locker, writer), "Writer of db")
    sleeper = connect(gateways[0])
    rows(sleeper, "SET wait_timeout = 1")
    with ThreadPoolExecutor(16) as pool:
        results = []
        for gateway, place in zip(gateways, ("", " of another gateway")):
            name, lockers_name = (f"connection {each.thread_id()}{place}" for each in (writer, locker))
            results += [pool.submit(fails, connect(gateway), statements, code, words) for *statements, code, words in (
                ("SET innodb_lock_wait_timeout = 1", "DELETE FROM t", 1205, "writer" if place else name),
                ("SET lock_wait_timeout = 1", "DROP TABLE t", 1205, "writer" if place else name),
                ("SET lock_wait_timeout = 1", "SELECT * FROM other.t", 1205, lockers_name),
                ("SET max_execution_time = 20", LOCK, 3024, "max_execution_time"),
                ("SELECT /*+ MAX_EXECUTION_TIME(20) */ SLEEP(500), 1 FROM t", 3024, "max_execution_time"),
                ("SELECT /*+ SET_VAR(max_execution_time = 20) */ GET_LOCK('a', -1)", 3024, "max_execution_time"))]
            waiter, observer = connect(gateway), connect(gateway)
            for sql, awaited, error in (("DELETE FROM t", f"the writer, {name}", 1317),
                                        ("DELETE FROM other.t", f"the table locks of {lockers_name}", 1317),
                                        ("SELECT GET_LOCK('a', -1)", f"a named lock of {name}", None)):
                waiting = pool.submit(error_of, rows, waiter, sql)
                wait_for(lambda: state(observer, waiter) == f"Waiting for {awaited}", awaited)
                rows(observer, "KILL QUERY %s", waiter.thread_id())
                equal(waiting.result(), error)
        for result in results:
            result.result()
    wait_for(lambda: state(locker, sleeper) is None, "the idle connection to close")
    equal(run(writer, "SET lock_wait_timeout = 0", "SELECT @@lock_wait_timeout, @@global.lock_wait_timeout"),
          [(1, 600)])
    equal(error_of(rows, writer, "SET lock_wait_timeout = 'long'"), 1232)
    equal(error_of(rows, writer, "DELETE /*+ SET_VAR(foreign_key_checks = 0) */ FROM t"), 1235)


def isolation(cluster):
    first, second = two_gateways(cluster)
    other = new_database(first, *TABLE, "CREATE DATABASE other", "CREATE TABLE other.t (a INT)")

    def reads_committed(*statements):
        reader = connect(second)
        before = run(reader, *statements, "SELECT v FROM t")
        rows(other, "UPDATE t SET v = v + 1")
        has_changed = rows(reader, "SELECT v FROM t") != before
        rows(other, "UPDATE t SET v = v + 1")
        equal(error_of(run, reader, "UPDATE t SET v = v + 1", "COMMIT"), None if has_changed else 1213)
        return has_changed

    always, once = (f"SET {scope} TRANSACTION ISOLATION LEVEL READ COMMITTED" for scope in ("SESSION", ""))
    variable = "SET @@transaction_isolation = 'READ-COMMITTED'"
    equal(reads_committed(always, "BEGIN"), False)
    equal(error_of(rows, other, "ALTER DATABASE db LEAT_ISOLATION = 'weak'"), 1231)
    run(other, "ALTER DATABASE db LEAT_ISOLATION = 'requested'", "ALTER DATABASE COLLATE utf8mb4_bin")
    check("utf8mb4_bin */ /* LEAT_ISOLATION" in rows(other, "SHOW CREATE DATABASE db")[0][1], "the options are hidden")
    for *statements, expected in (
            ("BEGIN", False), (always, "BEGIN", "BEGIN", True), ("BEGIN", always, False), (once, "BEGIN", True),
            (variable, "BEGIN", True), (variable, "BEGIN", "BEGIN", False),
            (once, "BEGIN", "BEGIN", False), ("SET tx_isolation = 'read-committed', autocommit = 0", True)):
        equal((statements, reads_committed(*statements)), (statements, expected))
    rows(other, "ALTER DATABASE db LEAT_ISOLATION = 'serializable'")
    equal(reads_committed(always, "BEGIN"), False)

    reader = connect(second)
    rows(reader, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
    rows(other, "DELETE FROM t")
    equal(rows(reader, "SELECT id FROM t"), [(1,)])
    equal(run(reader, "START TRANSACTION WITH CONSISTENT SNAPSHOT", "SELECT * FROM other.t"), [])


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("an idle writer is rolled back only for a statement that waits", idle_writer, {"count": 1}),
        ("SKIP LOCKED waits like any writer, and warns of a long wait", hung_worker, {"count": 1}),
        ("waits end on time and name their blocker", blockers, {"count": 1}),
        ("a database can honour READ COMMITTED", isolation, {"count": 1}),
    ]))
