#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The previous release's leat-sql runs beside this one."""
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from release_build import release_build
from gateway_data import SETTINGS
from clients import connect, equal, error_of, new_database, rows
from gateways import Gateway, check, program, run_gateway_tests, wait_for
from test_sql_plans import QUERY, TABLE, fill, searched
from test_sql_waits import fails, run


def old_gateway(node):
    gateway = Gateway(node, "sql")
    gateway.program = release_build(["apps/sql/leat-sql"]) / "apps/sql/leat-sql"
    return gateway.start()


def side_by_side(cluster):
    node = cluster.start()
    old = new_database(old_gateway(node), TABLE, fill(2000))
    new = connect(Gateway(node, "sql", "--idle-write-ms", "500").start())
    wait_for(lambda: searched(new, QUERY) == "by_customer", "the statistics")
    equal(searched(old, QUERY), "by_customer")
    run(old, "BEGIN", "DELETE FROM t WHERE id = 70")
    fails(new, [QUERY + " FOR UPDATE NOWAIT"], 3572, "connection")
    old.commit()
    run(new, "BEGIN", "DELETE FROM t")
    rows(old, "DELETE FROM t WHERE id = 71")
    equal(error_of(new.commit), 1213)
    for owner, other in (old, new), (new, old):
        equal([rows(each, "SELECT GET_LOCK('a', 0)") for each in (owner, other)], [[(1,)], [(0,)]])
        rows(owner, "DO RELEASE_LOCK('a')")
    rows(old, "ALTER TABLE t DROP note")
    equal([len(rows(each, QUERY)) for each in (old, new)], [18, 18])


def zero_dates_raise_nothing(cluster):
    """The database keeps format 2."""
    node = cluster.start()
    old = new_database(old_gateway(node), "CREATE TABLE t (d DATE)")
    rows(connect(Gateway(node, "sql").start(), sql_mode=""), "INSERT INTO t VALUES (0)")
    equal(rows(old, "SELECT d FROM t"), [("0000-00-00",)])


def rolling(cluster):
    """A gateway's writer pauses while that gateway is replaced. No other statement may fail."""
    node = cluster.start()
    gateways = [old_gateway(node) for _ in range(3)]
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
        ("gateways of 0.6.0 are replaced one at a time under load", rolling),
        ("a gateway of 0.6.0 takes turns with a new one", side_by_side),
        ("it reads the zero dates of a new one", zero_dates_raise_nothing))]))
