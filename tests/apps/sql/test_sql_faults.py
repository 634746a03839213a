#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-sql under faults. LEAT_SQL_REBUILD_MIB is the size of the database that is rebuilt (50)."""
import os
import random
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql

from clients import connect, equal, error_of, new_database, rows
from gateways import PATIENCE, Gateway, check, run_gateway_tests, start_gateways, wait_for
from cluster import library
from histories import Refused, Unknown, run_history

MIB = 1 << 20
COUNT_TO = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %s) "


class Registers:
    def __init__(self, gateway):
        try:
            self.connection = connect(gateway)
        except pymysql.MySQLError as error:
            raise Refused from error

    def run(self, sql, *arguments):
        try:
            return rows(self.connection, sql, *arguments)
        except (pymysql.OperationalError, pymysql.InterfaceError) as error:
            if error.args[0] in (1205, 1213, 1297):
                raise Refused from error
            if error.args[0] in (0, 2006, 2013):
                raise Unknown from error
            raise

    def in_transaction(self, body):
        try:
            self.run("BEGIN")
            result = body()
            self.run("COMMIT")
            return result
        except Refused:
            self.run("ROLLBACK")
            raise

    def read(self, key):
        return self.run("SELECT IFNULL(MAX(v), 0) FROM registers WHERE k = %s", key)[0][0]

    def write(self, key, value):
        self.run("REPLACE INTO registers VALUES (%s, %s, RANDOM_BYTES(3000), NOW(6))", key, value)

    def add(self, key, amount):
        def body():
            self.run("INSERT INTO registers (k, v) VALUES (%s, %s) ON DUPLICATE KEY UPDATE v = v + VALUES(v)",
                     key, amount)
            return self.read(key)
        return self.in_transaction(body)

    def swap(self, key, value, saw):
        self.in_transaction(lambda: (saw(self.read(key)), self.write(key, value)))

    def close(self):
        if self.connection.open:
            self.connection.close()


def eventually(gateway, sql, database="db"):
    """Repeats a statement while the gateway's short timeout ends it."""
    def attempt():
        try:
            return [rows(connect(gateway, database), sql)]
        except pymysql.OperationalError as error:
            check(error.args[0] in (1213, 1297, 2013), error)
            return None
    return wait_for(attempt, sql)[0]


def history(cluster):
    def prepare(gateways):
        eventually(gateways[0], "CREATE DATABASE IF NOT EXISTS db", None)
        eventually(gateways[0], "CREATE TABLE IF NOT EXISTS registers"
                                " (k VARCHAR(20) PRIMARY KEY, v BIGINT, noise BLOB, at DATETIME(6), KEY (v))")

    def inspect(gateways):
        # A write whose outcome was unknown can no longer commit after this one.
        eventually(gateways[0], "REPLACE registers (k, v) VALUES ('end', random())")
        equal([eventually(gateway, "PRAGMA integrity_check") for gateway in gateways], [[("ok",)]] * 3)
        equal(len({tuple(eventually(gateway, "SELECT * FROM registers")) for gateway in gateways}), 1)
    run_history(cluster, "sql", "sql.db", Registers, "--snapshot-bytes", "1MiB", "--cache", "1MiB",
                prepare=prepare, inspect=inspect)


def large_transactions(cluster):
    gateways = start_gateways(cluster, "sql", "--cache", "4MiB", metrics=True)
    new_database(gateways[0], "CREATE TABLE t (batch INT, data BLOB)")
    fill = "INSERT INTO t " + COUNT_TO + "SELECT %s, RANDOM_BYTES(50000) FROM n"
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda batch: rows(connect(gateways[batch]), fill, 60, batch), range(3)))
        # Without a majority the gateway can append only the first records of its transaction. Then it dies.
        client = connect(gateways[0], autocommit=False)
        rows(client, fill, 200, 3)
        records = gateways[0].metric("records_total")
        for node in cluster.nodes[1:]:
            node.pause()
        commit = pool.submit(error_of, client.commit)
        wait_for(lambda: gateways[0].metric("records_total") >= records + 2, "the first records")
        gateways[0].kill()
        equal(commit.result(), 2013)
    for node in cluster.nodes[1:]:
        node.go_on()
    gateways[0].start()
    rows(connect(gateways[1]), "SELECT COUNT(*) FROM t")
    rows(connect(gateways[1]), fill, 60, 4)
    for gateway in gateways:
        equal(rows(connect(gateway), "SELECT batch, COUNT(*) FROM t GROUP BY batch"),
              [(0, 60), (1, 60), (2, 60), (4, 60)])
        equal(rows(connect(gateway), "PRAGMA integrity_check"), [("ok",)])


def transfers(cluster):
    """Each transfer locks its account, as an application would for MySQL."""
    gateways = start_gateways(cluster, "sql")
    db = new_database(gateways[0], "CREATE TABLE account (id INT PRIMARY KEY, balance DECIMAL(12,2))")
    rows(db, "INSERT INTO account " + COUNT_TO + "SELECT i, 100 FROM n", 20)

    def work(number):
        connection, choices, conflicts = connect(gateways[number % 3], autocommit=False), random.Random(number), 0
        for _ in range(100):
            source, target = choices.sample(range(1, 21), 2)
            try:
                balance = rows(connection, "SELECT balance FROM account WHERE id = %s FOR UPDATE", source)[0][0]
                rows(connection, "UPDATE account SET balance = %s - 0.07 WHERE id = %s", balance, source)
                rows(connection, "UPDATE account SET balance = balance + 0.07 WHERE id = %s", target)
                connection.commit()
            except pymysql.OperationalError as error:
                equal(error.args[0], 1213)
                conflicts += 1
        return conflicts
    with ThreadPoolExecutor(12) as pool:
        conflicts = sum(pool.map(work, range(12)))
    print(f"# {conflicts} of 1200 transfers got error 1213", flush=True)
    check(conflicts < 60, f"{conflicts} of 1200 transfers got error 1213")
    equal(rows(db, "SELECT SUM(balance) FROM account"), [(2000,)])


def lock_of_dead_gateway(cluster):
    first, second = start_gateways(cluster, "sql")[:2]
    owner = new_database(first)
    equal(rows(owner, "SELECT GET_LOCK('a', 0)"), [(1,)])
    first.pause()
    other = connect(second)
    equal(rows(other, "SELECT GET_LOCK('a', -1)"), [(1,)])
    first.go_on()
    wait_for(lambda: error_of(rows, owner, "SELECT 1") == 1297, "the first owner to learn of its loss")


def lock_without_majority(cluster):
    """The owner's gateway never reads the record that gives its lock to another connection."""
    first, second = start_gateways(cluster, "sql", "--timeout-ms", str(int(2000 * PATIENCE)))[:2]
    owner, other = new_database(first), connect(second)
    equal(rows(owner, "SELECT GET_LOCK('a', 0)"), [(1,)])
    equal(rows(other, "SELECT GET_LOCK('a', %s)", 2.5 * PATIENCE), [(0,)])
    equal(rows(owner, "SELECT 1"), [(1,)])
    first.node.pause()
    equal(eventually(second, "SELECT GET_LOCK('a', -1)"), [(1,)])
    equal(error_of(rows, owner, "SELECT GET_LOCK('a', 0)"), 1297)
    first.node.go_on()


def queued_writers(cluster):
    """DB1 for writers that queue without a barrier, at a gateway that does not know that it has lost its turn."""
    first, second = start_gateways(cluster, "sql", "--timeout-ms", str(int(2000 * PATIENCE)),
                                   "--idle-write-ms", "600000", metrics=True)[:2]
    new_database(first, "CREATE TABLE t (a INT)", "INSERT INTO t VALUES (1)")
    writer, *early, late = [connect(first, autocommit=False) for _ in range(4)]
    for connection in early:
        rows(connection, "SELECT a FROM t")
    rows(writer, "SELECT a FROM t FOR UPDATE")
    first.node.pause()
    eventually(second, "UPDATE t SET a = 2")

    def lock(connection):
        return error_of(rows, connection, "SELECT a FROM t FOR UPDATE") or connection.rollback()
    with ThreadPoolExecutor(3) as pool:
        for connection in *early, late:
            statements = first.metric("statements_total")
            result = pool.submit(lock, connection)
            wait_for(lambda: first.metric("statements_total") > statements, "the statement to start")
        writer.rollback()
        equal(result.result(), 1297)
    first.node.go_on()


def rebuild(cluster):
    mebibytes = int(os.environ.get("LEAT_SQL_REBUILD_MIB", "50"))
    cluster.start()
    options = "--cache", "8MiB", "--snapshot-bytes", "1MiB", "--statement-ms", "600000"
    first = Gateway(cluster.nodes[0], "sql", *options, metrics=True).start()
    db = new_database(first, "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, data BLOB)")
    for _ in range(mebibytes):
        rows(db, "INSERT INTO t (data) " + COUNT_TO + "SELECT RANDOM_BYTES(32768) FROM n", 32)
    log = next(entry.log for entry in library().logs(cluster.nodes[0]) if entry.name == b"sql.db")
    written = 0
    while first.metric("database_snapshots") == 0:  # writes go on while the snapshot is taken
        check(written < 8 * mebibytes, "no snapshot was taken")
        rows(db, "UPDATE t SET data = RANDOM_BYTES(32768) WHERE id > %s LIMIT 32", written % mebibytes * 32)
        written += 1
    wait_for(lambda: cluster.nodes[0].now(log)["base"] > 0, "the trim", 120)
    rows(db, "DELETE FROM t WHERE id = 1")
    digests = "SELECT id, MD5(data) FROM t"
    expected = rows(db, digests)
    first.stop()

    began = time.monotonic()
    second = Gateway(cluster.nodes[0], "sql", *options, metrics=True).start()
    equal(rows(connect(second), "SELECT COUNT(*) FROM t"), [(32 * mebibytes - 1,)])
    seconds = time.monotonic() - began
    equal(rows(connect(second), digests), expected)
    equal(rows(connect(second), "PRAGMA integrity_check"), [("ok",)])
    check(second.metric("database_restores") > 0, "the gateway loaded no snapshot")
    with open(f"/proc/{second.process.pid}/status", encoding="ascii") as status:
        memory = {name: int(size) * 1024 for name, size in re.findall(r"(\w+):\s+(\d+) kB", status.read())}
    print(f"# {mebibytes} MiB rebuilt in {seconds:.1f} s; {memory['RssAnon'] // MIB} MiB of private memory, "
          f"a peak of {memory['VmHWM'] // MIB} MiB with the log's mappings", flush=True)
    check(memory["RssAnon"] < (24 + mebibytes // 40) * MIB and memory["VmHWM"] < (128 + mebibytes // 40) * MIB, memory)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("a history under faults is linearizable, and the replicas are equal", history, {}),
        ("large transactions are atomic when they compete and when their gateway dies", large_transactions, {}),
        ("writers on three gateways take turns", transfers, {}),
        ("a silent gateway loses its named locks, and their connections are told", lock_of_dead_gateway, {}),
        ("a gateway without a majority tells the owners of its locks", lock_without_majority, {}),
        ("queued writers read no old data", queued_writers, {}),
        ("an empty gateway rebuilds a database from the snapshot and the trimmed log", rebuild, {"count": 1}),
    ]))
