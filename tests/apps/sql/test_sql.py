#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-sql with the mariadb client and PyMySQL."""
import datetime
import decimal
import os
import socket
import struct
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pymysql

from clients import HERE, Native, connect, equal, error_of, mariadb, new_database, rows
from gateways import PATIENCE, Gateway, certificate, check, run_gateway_tests, start_gateways, wait_for
from oracle import Client
from tap import slow

ENDLESS = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "


def stock_clients(cluster):
    first, second, third = start_gateways(cluster, "sql")
    mariadb(first, "CREATE DATABASE db; CREATE TABLE db.t (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT);"
                   "INSERT INTO db.t (v) VALUES ('hello')")
    equal(mariadb(second, "SELECT * FROM t", "db"), "1\thello\n")
    mariadb(third, "INSERT INTO t (v) VALUES (CONCAT(random(), RAND(), NOW(6), UUID()))", "db")
    equal(len({mariadb(gateway, "SELECT * FROM db.t") for gateway in (first, second, third)}), 1)
    mariadb(first, "DROP DATABASE db; CREATE DATABASE db; CREATE TABLE db.fresh (a INT)")
    equal(mariadb(second, "SHOW TABLES FROM db"), "fresh\n")

    with open(os.path.join(HERE, "dump.sql"), encoding="utf-8") as dump:
        mariadb(first, dump.read())
    shop = connect(third, "shop")
    equal(rows(shop, "SELECT * FROM people"), [(0, "O'Neil; \"Zoë\"", b"a\0\r\n\\", 1), (1, "B", b"\xff\0", None)])
    equal(rows(shop, "SELECT total, changed FROM orders NATURAL JOIN paid"),
          [(decimal.Decimal("19.90"), datetime.datetime(2024, 5, 6, 7, 8, 9))])
    rows(shop, "INSERT INTO people (name, photo) VALUES (%s, %s)", "\\'😀", bytes(range(256)))
    equal(rows(shop, "SELECT name, photo FROM people WHERE id = 2"), [("\\'😀", bytes(range(256)))])
    rows(shop, "DELETE FROM people WHERE id = 1")
    rows(shop, "INSERT INTO orders (person) VALUES (2)")
    equal(rows(shop, "SELECT id FROM orders ORDER BY id"), [(1,), (50,)])


def outcome(connection, sql, expected):
    with connection.cursor() as cursor:
        try:
            cursor.execute(sql)
        except pymysql.MySQLError as error:
            return f"error {error.args[0]}" + ("" if expected == f"error {error.args[0]}" else f" {error.args[1]}")
        if expected.startswith(("affected", "id ")):
            return f"id {cursor.lastrowid}" if expected.startswith("id") else f"affected {cursor.rowcount}"
        return ";".join("|".join("NULL" if value is None else value.decode() for value in row) for row in cursor)


def dialect(cluster):
    gateway, = start_gateways(cluster, "sql")
    new_database(gateway)
    connection, wrong = connect(gateway, conv={}, use_unicode=False), []
    with open(os.path.join(HERE, "dialect.txt"), encoding="utf-8") as lines:
        for sql, _, expected in (line.rstrip("\n").partition(" => ") for line in lines if not line.startswith("#")):
            actual = outcome(connection, sql, expected)
            if actual != expected:
                wrong.append(f"{sql}\n    got {actual}, expected {expected}")
    check(not wrong, "\n".join(wrong))


def transfer(gateway, count):
    """Reads and then writes, so that a lost update would change the sum."""
    connection = connect(gateway, autocommit=False)
    while count:
        try:
            balance = rows(connection, "SELECT v FROM t WHERE id = 1")[0][0]
            rows(connection, "UPDATE t SET v = %s WHERE id = 1", balance + 1)
            rows(connection, "UPDATE t SET v = v - 1 WHERE id = 2")
            connection.commit()
            count -= 1
        except pymysql.OperationalError as error:
            equal(error.args[0], 1213)


def transactions(cluster):
    gateways = start_gateways(cluster, "sql")
    a = new_database(gateways[0], "CREATE TABLE t (id INT PRIMARY KEY, v INT)", "INSERT INTO t VALUES (1, 0), (2, 0)")
    for b in connect(gateways[0]), connect(gateways[1]):
        # A change to rows that the transaction did not read is no conflict. Write skew is one.
        for read, error in (1, None), (2, 1213):
            a = connect(gateways[0], autocommit=False)
            before = rows(a, "SELECT v FROM t WHERE id = %s", read)
            rows(b, "UPDATE t SET v = v + 1 WHERE id = 2")
            equal(rows(a, "SELECT v FROM t WHERE id = %s", read), before)
            equal(error_of(rows, a, "UPDATE t SET v = v + 1 WHERE id = 1") or error_of(a.commit), error)
    equal(rows(b, "SELECT v FROM t"), [(2,), (4,)])
    rows(a, "UPDATE t SET v = 100")
    equal(rows(connect(gateways[0]), "SELECT v FROM t"), [(2,), (4,)])
    # Another gateway's writer waits for its turn.
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(rows, b, "UPDATE t SET v = v + 1")
        a.commit()
        waiting.result()
    equal(rows(b, "SELECT v FROM t"), [(101,), (101,)])
    # A gateway that is silent loses its turn, and its open transaction.
    rows(a, "UPDATE t SET v = 200")
    gateways[0].pause()
    rows(b, "UPDATE t SET v = 0")
    gateways[0].go_on()
    equal(error_of(a.commit), 1213)
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(transfer, gateways * 2, [15] * 6))
    equal(rows(b, "SELECT v FROM t"), [(90,), (-90,)])

    # A savepoint outside a transaction holds no snapshot.
    rows(b, "SAVEPOINT s")
    equal(rows(b, "SELECT v FROM t"), [(90,), (-90,)])
    rows(connect(gateways[0]), "UPDATE t SET v = id")
    equal(rows(b, "SELECT v FROM t"), [(1,), (2,)])

    # A read also changes when its view is replaced.
    rows(b, "CREATE VIEW chosen AS SELECT v FROM t WHERE id = 1")
    a = connect(gateways[0], autocommit=False)
    equal(rows(a, "SELECT v FROM chosen"), [(1,)])
    rows(connect(gateways[0]), "CREATE OR REPLACE VIEW chosen AS SELECT v FROM t WHERE id = 2")
    equal(error_of(rows, a, "UPDATE t SET v = 0 WHERE id = 1"), 1213)


def auto_increment(cluster):
    cluster.start()
    first = Gateway(cluster.nodes[0], "sql", "--idle-write-ms", str(int(300 * PATIENCE))).start()
    second = Gateway(cluster.nodes[0], "sql").start()
    other = new_database(second, "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v INT)")

    def insert(connection):
        rows(connection, "INSERT INTO t (v) VALUES (1)")
        return connection.insert_id()

    closed, idle = connect(first, autocommit=False), connect(first, autocommit=False)
    equal(insert(closed), 1)
    closed._force_close()
    equal(insert(other), 2)
    equal(insert(idle), 3)
    equal(insert(other), 4)
    equal(error_of(idle.commit), 1213)
    equal(rows(other, "SELECT id FROM t"), [(2,), (4,)])


def dropped_database(cluster):
    first, second = start_gateways(cluster, "sql")[:2]
    admin = new_database(first, "CREATE TABLE t (a INT)")
    writer = connect(second, autocommit=False)
    rows(writer, "INSERT INTO t VALUES (1)")
    second.pause()
    for sql in "DROP DATABASE db", "CREATE DATABASE db", "CREATE TABLE db.t (a INT)":
        rows(admin, sql)
    writer._execute_command(pymysql.constants.COMMAND.COM_QUERY, "COMMIT")
    second.go_on()
    check(error_of(writer._read_ok_packet) is not None, "a commit to a dropped database was acknowledged")
    equal(rows(connect(second), "SELECT * FROM t"), [])


def no_majority(cluster):
    cluster.start()
    patient = Gateway(cluster.nodes[0], "sql").start()
    new_database(patient, "CREATE TABLE t (id INT PRIMARY KEY)")
    gateway = Gateway(cluster.nodes[0], "sql", "--timeout-ms", str(int(1000 * PATIENCE)), metrics=True).start()
    writer, elsewhere, *others = [connect(gateway) for _ in range(5)]
    wait_for(lambda: error_of(lambda: rows(connect(gateway), "DELETE FROM t")) is None, "the gateway's turn to write")
    for reader in elsewhere, others[0]:
        rows(reader, "BEGIN")
        wait_for(lambda reader=reader: error_of(rows, reader, "SELECT 1 FROM t WHERE id = 0") is None,
                 "the transaction's snapshot")
    for node in cluster.nodes[1:]:
        node.pause()
    commits = gateway.metric("commits_total")
    with ThreadPoolExecutor(4) as pool:
        insert = pool.submit(error_of, rows, writer, "INSERT INTO t VALUES (1)")
        wait_for(lambda: gateway.metric("commits_total") > commits, "the local commit")
        # A result that the unconfirmed row does not affect need not wait for it.
        equal(rows(elsewhere, "SELECT * FROM t WHERE id = 2 FOR UPDATE"), [])
        rows(elsewhere, "ROLLBACK")
        # Neither the unconfirmed row (DB5) nor the old state (DB1) may show.
        reads = [pool.submit(error_of, rows, *pair) for pair in zip(
            others, ["SELECT * FROM t FOR UPDATE", "SELECT * FROM t", "DELETE FROM t WHERE id = 2"])]
        equal([read.result() in (1213, 1297) for read in reads], [True] * 3)
        equal(insert.result(), 2013)  # its outcome is unknown, so the connection closes
    for node in cluster.nodes[1:]:
        node.go_on()
    wait_for(lambda: error_of(lambda: rows(connect(gateway), "INSERT INTO t VALUES (2)")) in (None, 1062), "a write")


def limits(cluster):
    cluster.start()
    gateway = Gateway(cluster.nodes[0], "sql", "--max-packet", "1MiB", "--statement-memory", "16MiB", "--cache", "1MiB",
                      "--idle-write-ms", str(int(1000 * PATIENCE)), "--statement-ms", "600000", metrics=True).start()
    db = new_database(gateway, "CREATE TABLE t (id INT PRIMARY KEY, v LONGBLOB)")
    equal(error_of(rows, connect(gateway), "SELECT %s", "x" * (2 << 20)), 1153)
    equal(error_of(rows, db, "SELECT REPEAT('x', 2000000)"), 1037)
    equal(error_of(rows, db, "SELECT " + "1," * 400000 + "1"), 1037)
    equal(error_of(rows, db, "SELECT " + "(" * 5000 + "1" + ")" * 5000), 1235)
    slow, statements = connect(gateway), gateway.metric("statements_total")
    slow._execute_command(pymysql.constants.COMMAND.COM_QUERY, ENDLESS + "SELECT COUNT(*) FROM n")
    wait_for(lambda: gateway.metric("statements_total") > statements, "the endless statement to start")
    for i in range(3):
        rows(db, "INSERT INTO t VALUES (%s, RANDOM_BYTES(1000000))", i)
    slow._force_close()
    rows(db, "CREATE TABLE large (v LONGBLOB)")
    rows(db, "INSERT INTO large " + ENDLESS + "SELECT REPEAT('x', 900000) FROM n LIMIT 20")
    for end, letter in ("ROLLBACK TO s", b"x"), ("COMMIT", b"y"):  # the old pages are more than --statement-memory
        for sql in "BEGIN", "SAVEPOINT s", "UPDATE large SET v = REPEAT('y', 900000)", end:
            rows(db, sql)
        equal(rows(db, "SELECT DISTINCT LEFT(v, 1) FROM large"), [(letter,)])
    hasty = Gateway(cluster.nodes[0], "sql", "--statement-ms", "200").start()
    equal(error_of(rows, connect(hasty, None, autocommit=None), ENDLESS + "SELECT COUNT(*) FROM n"), 3024)
    idle = connect(gateway, autocommit=False)
    rows(idle, "DELETE FROM t")
    equal(error_of(rows, db, "INSERT INTO t VALUES (1, '')"), 1062)
    equal(error_of(idle.commit), 1213)
    with connect(gateway).cursor(pymysql.cursors.SSCursor) as cursor:
        cursor.execute(ENDLESS + "SELECT REPEAT('x', 100000) FROM n LIMIT 400")
        equal(sum(len(row[0]) for row in cursor), 40000000)
    equal(rows(db, "PRAGMA integrity_check"), [("ok",)])


def users(cluster):
    cluster.start()
    cert, key = certificate(cluster)
    gateway = Gateway(cluster.nodes[0], "sql", "--tls-cert", cert, "--tls-key", key)
    gateway.user("add", "ann", "--uid", "4001", password="a secret of more than twenty bytes")
    gateway.user("add", "bob", "--uid", "4002", password="other")
    gateway.start()
    ann = {"user": "ann", "password": "a secret of more than twenty bytes", "ssl_ca": cert}
    rows(connect(gateway, None, **ann), "CREATE DATABASE db")
    rows(connect(gateway, **ann), "CREATE TABLE t (a INT)")
    for tls in "--skip-ssl", f"--ssl-ca={cert}":  # without TLS the password travels under RSA
        equal(mariadb(gateway, "SELECT COUNT(*) FROM db.t", "-uann", "-p" + ann["password"], tls), "0\n")
    equal(error_of(connect, gateway), 1045)
    equal(error_of(connect, gateway, **{**ann, "password": "wrong"}), 1045)
    bob = connect(gateway, None, user="bob", password="other", ssl_ca=cert)
    for sql in "SELECT * FROM db.t", "DELETE FROM db.t", "DROP DATABASE db":
        equal(error_of(rows, bob, sql), 1044)
    equal(rows(bob, "SHOW DATABASES"), [])


def change_user(cluster):
    """MariaDB's C library sends COM_CHANGE_USER, as PHP does when it reuses a persistent connection."""
    cluster.start()
    gateway = Gateway(cluster.nodes[0], "sql")
    gateway.start()
    new_database(gateway, "CREATE TABLE t (a INT)")
    client = Native(gateway, "root", "")
    equal([client.query(sql) for sql in ("SET @kept = 1", "BEGIN", "INSERT INTO t VALUES (1)")], [None] * 3)
    equal(client.change_user("root", "", "db"), 0)
    equal(client.query("SELECT CONCAT(COUNT(*), ISNULL(@kept)) FROM t"), "01")

    gateway.user("add", "ann", "--uid", "0", password="a secret of more than twenty bytes")
    gateway.user("add", "bob", "--uid", "4002", password="other")
    client = Native(gateway, "ann", "a secret of more than twenty bytes")
    equal(client.change_user("bob", "other", None), 0)
    equal([client.query(sql) for sql in ("SELECT DATABASE()", "SELECT COUNT(*) FROM db.t")], [None, 1044])
    equal(client.change_user("ann", "a secret of more than twenty bytes", "db"), 0)
    equal(client.query("SELECT COUNT(*) FROM t"), "0")
    equal(client.change_user("bob", "wrong", None), 1045)
    check(client.query("SELECT COUNT(*) FROM db.t") in (2006, 2013), "a refused change leaves the connection open")


def streamed_parameters_and_collations(cluster):
    connection = new_database(start_gateways(cluster, "sql")[0])

    def equals_upper_case(field_type, streamed):
        """Does the parameter 'abc' equal 'ABC'?"""
        connection._execute_command(22, "SELECT ? = 'ABC'")
        statement = connection._read_packet().get_all_data()[1:5]
        for _ in range(4):  # the parameter, the column, and their ends
            connection._read_packet()
        if streamed:
            connection._execute_command(24, statement + b"\0\0abc")
        connection._execute_command(23, statement + b"\0\1\0\0\0\0\1" + bytes([field_type, 0]) +
                                    (b"" if streamed else b"\3abc"))
        return [connection._read_packet().get_all_data() for _ in range(5)][3][2] == 1

    for field_type, expected in (pymysql.FIELD_TYPE.BLOB, False), (pymysql.FIELD_TYPE.STRING, True):
        equal([equals_upper_case(field_type, streamed) for streamed in (False, True)], [expected] * 2)

    for collation, expected in (76, 0), (255, 0), (248, 0xff), (250, 0xff), (28, 0xff):
        with socket.create_connection((connection.host, connection.port)) as raw, raw.makefile("rb") as replies:
            replies.read(int.from_bytes(replies.read(4)[:3], "little"))
            login = struct.pack("<IIB23x", 0x8200, 1 << 20, collation) + b"root\0\0"
            raw.sendall(struct.pack("<I", len(login) | 1 << 24) + login)
            equal((collation, replies.read(5)[4]), (collation, expected))


def protocol_details(cluster):
    gateway, = start_gateways(cluster, "sql", metrics=True)
    db = new_database(gateway, "CREATE TABLE t (d DECIMAL(4,2), name VARCHAR(9) UNIQUE, data BLOB)",
                      "INSERT INTO t VALUES (0.30, 'é€', NULL)")
    tenth = decimal.Decimal("0.10")
    equal(Client(db).execute("SELECT ? FROM t WHERE d - ? >= 0.20", [(1 << 64) - 1, tenth]), [(b"%d" % (2**64 - 1),)])
    with db.cursor() as cursor:
        cursor.execute("SELECT x.d AS amount FROM t x")
        field, = cursor._result.fields
        equal((field.table_name, field.org_table, field.name, field.org_name), ("x", "t", "amount", "d"))
    try:
        rows(db, "INSERT INTO t (name) VALUES ('E€')")
        check(False, "a duplicate was stored")
    except pymysql.IntegrityError as error:
        equal(error.args[1], "Duplicate entry 'E€' for key 't.name'")

    latin1 = connect(gateway, charset="latin1")
    rows(latin1, "INSERT INTO t (name, data) VALUES ('ü', 'ü')")
    equal(Client(latin1).query("SELECT name, data FROM t ORDER BY name"), [(b"\xe9\x80", None), (b"\xfc", b"\xfc")])
    equal(rows(latin1, "SELECT LENGTH('ü'), 'ü' = 'y'"), [(1, 1)])
    equal(rows(db, "SELECT data FROM t WHERE name = 'ü'"), [(b"\xfc",)])

    statements = gateway.metric("statements_total")
    with ThreadPoolExecutor(1) as pool:
        endless = pool.submit(error_of, rows, db, ENDLESS + "SELECT COUNT(*) FROM n")
        wait_for(lambda: gateway.metric("statements_total") > statements, "the endless statement to start")
        rows(latin1, "KILL QUERY %s", db.thread_id())
        equal(endless.result(), 1317)
    equal(rows(db, "SELECT 1"), [(1,)])

    path = os.path.join(cluster.dir, "rows.csv")
    load = "LOAD DATA LOCAL INFILE %s INTO TABLE t FIELDS TERMINATED BY ',' ENCLOSED BY '\"' IGNORE 1 LINES (name, d)"
    loader = connect(gateway, local_infile=True)
    for last, error in ("z", 1261), ("z,1,2", 1262), ("z,x", 1366), ("ü,1", None):
        with open(path, "w", encoding="utf-8") as file:
            file.write(f'name,d\n"a,""b""\n",1.5\nc\\td,\\N\n{last}\n')
        equal(error_of(rows, loader, load, path), error)
        equal(rows(db, "SELECT name, d FROM t WHERE name < 'd' ORDER BY name"),
              [] if error else [('a,"b"\n', 15 * tenth), ("c\td", None)])
    equal(error_of(rows, db, load, path), 1148)


def named_locks(cluster):
    first, second = start_gateways(cluster, "sql")[:2]
    owner, other = new_database(first), connect(second)
    equal(rows(owner, "SELECT GET_LOCK('a', 0), GET_LOCK('A', 0), RELEASE_LOCK('a')"), [(1, 1, 1)])
    equal(rows(other, "SELECT GET_LOCK('a', 0), RELEASE_LOCK('a'), IS_FREE_LOCK('a'), RELEASE_LOCK('b')"),
          [(0, 0, 0, None)])
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(rows, other, "SELECT GET_LOCK('a', -1)")
        owner.close()
        equal(waiting.result(), [(1,)])


def table_locks(cluster):
    first, second, _ = start_gateways(cluster, "sql", metrics=True)
    owner = new_database(first, "CREATE TABLE t (a INT)", "CREATE TABLE u (a INT)", "CREATE VIEW v AS SELECT a FROM t")
    hasty = Gateway(cluster.nodes[2], "sql", "--statement-ms", str(int(100 * PATIENCE))).start()
    wait_for(lambda: error_of(lambda: rows(connect(hasty), "SELECT * FROM t")) is None, "the third gateway's replay")
    other = connect(hasty)
    rows(owner, "LOCK TABLES t READ")
    for sql in "LOCK TABLES t READ", "SELECT * FROM t", "UNLOCK TABLES":
        rows(connect(second), sql)
    equal([error_of(rows, other, sql) for sql in ("INSERT INTO t VALUES (1)", "LOCK TABLES t WRITE")], [1205] * 2)
    rows(owner, "LOCK TABLES t WRITE")
    equal([error_of(rows, other, f"SELECT * FROM {name}") for name in "tu"], [1205, None])
    # Those who wait see none of the states between LOCK and UNLOCK.
    rows(owner, "INSERT INTO t VALUES (1)")
    waiters = [connect(second), connect(second, autocommit=False), connect(second)]
    statements = second.metric("statements_total")
    with ThreadPoolExecutor(3) as pool:
        results = pool.map(rows, waiters, ["SELECT * FROM v", "SELECT * FROM t", "INSERT INTO u SELECT * FROM t"])
        wait_for(lambda: second.metric("statements_total") == statements + 3, "the statements to start")
        for sql in "UPDATE t SET a = 2", "UNLOCK TABLES":
            rows(owner, sql)
        equal(list(results), [[(2,)], [(2,)], []])
    rows(owner, "LOCK TABLES u WRITE")
    owner.close()
    equal(rows(waiters[0], "SELECT * FROM u"), [(2,)])


def example(cluster):
    gateways = start_gateways(cluster, "sql")
    program = subprocess.Popen([sys.executable, os.path.join(HERE, "..", "..", "..", "examples", "sql_threads.py"),
                                "--rows", "150", *(f"127.0.0.1:{gateway.port}" for gateway in gateways)],
                               stdout=subprocess.PIPE, text=True)
    cluster.helpers.append(program)
    check(program.stdout.readline().startswith("thread"), "the example made no progress")
    gateways[0].kill()
    gateways[0].node.kill()
    output = program.communicate(timeout=120 * PATIENCE)[0]
    check(program.returncode == 0 and "moving to" in output and "1200 rows" in output, output)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("stock clients write through one node, read through another and load a dump", stock_clients, {}),
        ("MySQL's dialect is translated or refused", dialect, {"count": 1}),
        ("transactions are serializable across gateways", transactions, {}),
        ("AUTO_INCREMENT values stay used after a disconnect and error 1213", auto_increment, {"count": 1}),
        ("a transaction does not outlive its database", dropped_database, {}),
        (slow("without a majority nothing is acknowledged or shown"), no_majority, {}),
        (slow("limits of size, memory and time"), limits, {"count": 1}),
        ("users, TLS and grants", users, {"count": 1}),
        (slow("a connection changes its user"), change_user, {"count": 1}),
        ("streamed parameters and collations keep their meaning", streamed_parameters_and_collations, {"count": 1}),
        ("parameters, names, latin1, KILL and LOAD DATA", protocol_details, {"count": 1}),
        ("a named lock holds across gateways", named_locks, {}),
        ("LOCK TABLES holds across gateways", table_locks, {}),
        (slow("the threaded example survives the loss of a node"), example, {}),
    ]))
