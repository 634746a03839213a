#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A leat-sql of release 0.2.0 runs beside one of this version. It must never answer from a converted database."""
import sys
from decimal import Decimal

from release_build import release_build
from gateway_data import SETTINGS
from clients import connect, equal, error_of, new_database, rows
from gateways import Gateway, run_gateway_tests, wait_for

UNAVAILABLE = 1297


def old_gateway(node, *options):
    gateway = Gateway(node, "sql", *options)
    gateway.program = release_build("5ebc2217", ["apps/sql/leat-sql"]) / "apps/sql/leat-sql"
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


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("a gateway of 0.2.0 refuses a database that was converted", side_by_side, SETTINGS)]))
