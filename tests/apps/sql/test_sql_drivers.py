#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-sql with mysql-connector-python, Connector/J and sysbench. The drivers go to a cache outside the tree."""
import os
import re
import sys

from clients import HERE, cached, connect, equal, new_database, rows, run
from gateways import Gateway, certificate, check, run_gateway_tests, start_gateways
from toolchains import MAVEN_PLUGIN, interpreter, jdk_tool

CONNECTOR_PYTHON = "mysql-connector-python==26.10.0"
CONNECTOR_INTERPRETER = "python3.14"  # its C extension has no build for 3.15
CONNECTOR_J = "com.mysql:mysql-connector-j:26.10.0"


def open_then_secured(cluster):
    """Yields a gateway and a password: first without users, then with a user and TLS."""
    gateway, = start_gateways(cluster, "sql")
    new_database(gateway)
    yield gateway, ""
    gateway.user("add", "root", "--uid", "0", password="secret")
    gateway.stop()
    cert, key = certificate(cluster)
    yield Gateway(cluster.nodes[0], "sql", "--tls-cert", cert, "--tls-key", key).start(), "secret"


def connector_python(cluster):
    python = interpreter(CONNECTOR_INTERPRETER)
    packages = cached(f"{CONNECTOR_PYTHON} {CONNECTOR_INTERPRETER}", lambda path: run(
        python, "-m", "pip", "install", "--quiet", "--no-deps", "--target", path, CONNECTOR_PYTHON))
    for gateway, password in open_then_secured(cluster):
        equal(run(python, os.path.join(HERE, "tools/connector.py"), str(gateway.port), password,
                  env={**os.environ, "PYTHONPATH": packages}), "done\n")


def connector_j(cluster):
    jars = cached(CONNECTOR_J, lambda path: run(
        "mvn", "-B", "-q", f"{MAVEN_PLUGIN}:copy", f"-Dartifact={CONNECTOR_J}",
        f"-DoutputDirectory={path}", cwd=path))
    for gateway, password in open_then_secured(cluster):
        urls = [f"jdbc:mysql://127.0.0.1:{gateway.port}/db?user=root&password={password}&{option}" for option in
                ("rewriteBatchedStatements=true", "useServerPrepStmts=true&emulateUnsupportedPstmts=false")]
        equal(run(jdk_tool(), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", os.path.join(jars, "*"),
                  os.path.join(HERE, "Driver.java"), *urls), "done\n")


def sysbench(cluster):
    gateways = start_gateways(cluster, "sql")
    new_database(gateways[0])

    def bench(test, command, *options):
        return run("sysbench", test, "--mysql-host=127.0.0.1", f"--mysql-port={gateways[0].port}", "--mysql-user=root",
                   "--mysql-db=db", "--tables=2", "--table-size=2000", *options, command)
    bench("oltp_read_write", "prepare", "--threads=2")
    for test in ("oltp_read_only", "oltp_point_select", "oltp_read_write", "oltp_write_only", "oltp_update_index",
                 "oltp_update_non_index", "select_random_points", "select_random_ranges", "oltp_insert", "oltp_delete"):
        output = bench(test, "run", "--threads=8", "--events=200", "--time=0")
        check(re.search(r"transactions:\s+200 ", output), output)
        if test == "select_random_ranges":
            equal(rows(connect(gateways[1]), "SELECT COUNT(*) FROM sbtest1"), [(2000,)])
    for sql in "SELECT * FROM sbtest1", "SELECT * FROM sbtest2", "PRAGMA integrity_check":
        equal(len({tuple(rows(connect(gateway), sql)) for gateway in gateways}), 1)
    equal(rows(connect(gateways[2]), "PRAGMA integrity_check"), [("ok",)])
    bench("oltp_read_write", "cleanup")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("mysql-connector-python", connector_python, {"count": 1}),
        ("Connector/J", connector_j, {"count": 1}),
        ("sysbench's oltp tests", sysbench, {}),
    ]))
