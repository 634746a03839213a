#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A leat-sql of release 2d2b54e3 shares turns, locks and statistics with one of this version."""
import sys

from release_build import release_build
from gateway_data import SETTINGS
from clients import connect, equal, error_of, new_database, rows
from gateways import Gateway, run_gateway_tests, wait_for
from test_sql_plans import QUERY, TABLE, fill, searched
from test_sql_waits import fails, run


def side_by_side(cluster):
    program = release_build("2d2b54e3", ["apps/sql/leat-sql"]) / "apps/sql/leat-sql"
    node = cluster.start()
    gateway = Gateway(node, "sql")
    gateway.program = program
    old = new_database(gateway.start(), TABLE, fill(2000))
    new = connect(Gateway(node, "sql", "--idle-write-ms", "500").start())
    wait_for(lambda: searched(new, QUERY) == "by_customer", "the statistics")
    equal(searched(old, QUERY), "by_customer")

    run(old, "BEGIN", "DELETE FROM t WHERE id = 70")
    fails(new, [QUERY + " FOR UPDATE NOWAIT"], 3572, "another connection")
    old.commit()
    run(new, "BEGIN", "DELETE FROM t")
    rows(old, "DELETE FROM t WHERE id = 71")
    equal(error_of(new.commit), 1213)
    for owner, other in (old, new), (new, old):
        equal([rows(each, "SELECT GET_LOCK('a', 0)") for each in (owner, other)], [[(1,)], [(0,)]])
        rows(owner, "DO RELEASE_LOCK('a')")

    rows(old, "ALTER TABLE t DROP note")
    equal([len(rows(each, QUERY)) for each in (old, new)], [18, 18])
    rows(new, "ALTER DATABASE db LEAT_ISOLATION = 'requested'")
    fails(old, [QUERY], 1297, "later version")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("a gateway of 2d2b54e3 takes turns with a new one", side_by_side, SETTINGS)]))
