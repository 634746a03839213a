#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A dropped database is restored beside running gateways. LEAT_SQL_RESTORE_MIB is its size (8)."""
import os
import signal
import sys

from clients import connect, equal, error_of, new_database, rows
from gateways import PATIENCE, check, run_gateway_tests, start_gateways
from members import ask, refused, run, settings, spawn, until
from test_backup import stop_when

MIB = int(os.environ.get("LEAT_SQL_RESTORE_MIB", 8))
UNAVAILABLE = 1297


def dropped_database(cluster):
    gateways = start_gateways(cluster, "sql", "--snapshot-bytes", "65536")
    node, dest = cluster.nodes[0], os.path.join(cluster.dir, "backup")
    connection = new_database(gateways[0], "CREATE TABLE t (id INT PRIMARY KEY, v LONGTEXT)")
    for number in range(MIB * 10):
        rows(connection, "INSERT INTO t VALUES (%s, %s)", number, "a" * 100000)

    def is_trimmed():
        for number in range(10):
            rows(connection, "UPDATE t SET v = %s WHERE id = %s", os.urandom(50000).hex(), number)
        return ask(node, "log", "info", "sql.db")["base"] > 0
    until(is_trimmed, "a snapshot and a trim", 300)
    summary = "SELECT COUNT(*), SUM(LENGTH(v)), MIN(v) FROM t"
    expected = rows(connection, summary)
    run(node, "backup", dest, "--database", "db")
    rows(connection, "DROP DATABASE db")
    refused(node, "restore", dest, "--database", "shop", saying=["has no database 'shop'"])
    restore = spawn(node, "restore", dest, "--database", "db")
    stop_when(restore, lambda: any(row["name"] == "sql.db" and row["next_offset"] > 0 for row in node.answer()["logs"]),
              "the first records")
    for gateway in gateways:
        equal(error_of(connect, gateway), UNAVAILABLE)
    restore.send_signal(signal.SIGCONT)
    check(restore.wait(120 * PATIENCE) == 0, f"{restore.stderr.read()}")
    for number, gateway in enumerate(gateways):
        connection = connect(gateway)
        equal(rows(connection, summary), expected)
        rows(connection, f"CREATE TABLE after{number} (id INT)")
    run(node, "backup", dest)


sys.exit(run_gateway_tests([("a dropped database is restored beside running gateways", dropped_database,
                             {**settings(3), "window": "4MiB", "arena": "32MiB"})]))
