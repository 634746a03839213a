#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-sql beside real servers: a long comparison with MySQL, and dumps from and to MariaDB."""
import os
import re
import subprocess
import sys
from unittest import mock

import compare
from clients import connect, equal, new_database, rows
from gateways import PATIENCE, check, run_gateway_tests, start_gateways
from generator import TABLES, Case
from oracle import Client, MariaDB, MySQL
from tap import fresh_seed

SCHEMA = """
CREATE TABLE people (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20) NOT NULL UNIQUE COMMENT 'it''s',
    code CHAR(2) COLLATE utf8mb4_bin, photo BLOB, flags BIT(9), size ENUM('s','m') DEFAULT 'm', facts JSON, born YEAR,
    share FLOAT, seen TIMESTAMP(3) NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3), KEY (name(3)));
CREATE TABLE orders (person BIGINT UNSIGNED, token BIGINT UNSIGNED, total DECIMAL(65,30) CHECK (total > 0),
    FOREIGN KEY (person) REFERENCES people (id) ON DELETE CASCADE) COLLATE utf8mb4_unicode_ci;
CREATE TABLE link (a INT, b INT);
CREATE TABLE west (letter VARCHAR(1), short CHAR(1) CHARACTER SET utf8mb3) CHARSET latin1;
INSERT INTO west (letter) SELECT CHAR(seq) FROM seq_0_to_255;
CREATE VIEW sums AS SELECT name, SUM(total) AS total FROM people JOIN orders ON person = id GROUP BY name;
INSERT INTO people VALUES (7, 'Zoë \\\\''😀\\n', 'aB', x'00ff275c0d0a1a', 300, 's', '{"a": [1]}', 1999, 0.1, NOW(3));
INSERT INTO people (name) VALUES ('gone'), ('Bo');
DELETE FROM people WHERE name <> 'Zoë \\\\''😀\\n';
INSERT INTO orders VALUES (7, 18446744073709551615, 12345678901234567890123456789012345.000000000000000000000000000001);
INSERT INTO link SELECT seq, -seq FROM seq_1_to_120000
"""
DEFINITIONS = ("SHOW FULL COLUMNS FROM people", "SHOW FULL COLUMNS FROM orders", "SHOW FULL COLUMNS FROM west",
               "SELECT table_name, auto_increment, table_collation FROM information_schema.tables"
               " WHERE table_schema = DATABASE() ORDER BY 1")


class ComparisonOfAnySeed(compare.Comparison):
    """MySQL counts an unchanged row of an upsert as 1 if it assigns NULL to a NULL whose column has a default.

    Its manual says 0. Only the added columns a1, a2 and so on have defaults. The tables must still be equal."""
    def difference_in(self, statement, mine, theirs):
        if (re.search(r"ON DUPLICATE KEY UPDATE a\d+ = ", statement.sql) and isinstance(mine, int)
                and isinstance(theirs, int) and 0 < theirs - mine <= statement.sql.count("), (") + 1):
            self.counts["miscounted by MySQL"] += 1
            return None
        return super().difference_in(statement, mine, theirs)


def unchanged_null(cluster):
    comparison = compare.start(cluster)
    upsert = "INSERT INTO t VALUES (1, 5) ON DUPLICATE KEY UPDATE a1 = a1 + VALUES(a1)"
    for client, count in (comparison.leat, 0), (comparison.mysql, 1):
        client.query("CREATE TABLE t (id INT PRIMARY KEY, a1 DECIMAL(10,2) DEFAULT 0.5)")
        client.query("INSERT INTO t VALUES (1, NULL)")
        equal(client.run_all([(upsert, None)]), [count])
        equal(client.query("SELECT * FROM t"), [(b"1", None)])


def long_comparison(cluster):
    seed = int(os.environ.get("LEAT_SQL_SEED", fresh_seed()))
    print(f"# LEAT_SQL_SEED={seed}", flush=True)
    with mock.patch.object(compare, "Comparison", ComparisonOfAnySeed):
        compare.agree(cluster, seed, 30000)


def tool(name, *words, data=None):
    done = subprocess.run([name, "--no-defaults", "-uroot", *words], input=data, capture_output=True,
                          timeout=240 * PATIENCE)
    check(done.returncode == 0 and not done.stderr, f"{name} {words}: {done.stderr[-2000:]}")
    return done.stdout


def contents(connection):
    client = Client(connection)
    return {name: sorted(client.query(f"SELECT * FROM {name}"), key=repr)
            for name in ("people", "orders", "link", "west", "sums", *TABLES)}


def dumps(cluster):
    gateway, = start_gateways(cluster, "sql")
    mariadb = MariaDB(cluster)
    at_mariadb, at_leat = [f"-S{mariadb.socket}"], ["-h127.0.0.1", f"-P{gateway.port}"]
    tool("mariadb", *at_mariadb, "--default-character-set=utf8mb4",
         data=f"CREATE DATABASE db; USE db;{SCHEMA}".encode())
    source = Client(mariadb.connect())
    for statement in Case(1).setup():
        source.run_all([(statement.sql, statement.parameters)])
    expected = contents(source.connection)
    tool("mariadb", *at_leat, data=tool("mariadb-dump", *at_mariadb, "--databases", "db"))
    equal(contents(connect(gateway)), expected)
    for collation in "swedish_ci", "general_ci", "bin", "nopad_bin":
        sql = (f"SELECT HEX(letter), RANK() OVER (ORDER BY letter COLLATE latin1_{collation}), UPPER(letter),"
               " LOWER(letter) FROM west ORDER BY 1")
        equal(rows(connect(gateway), sql), rows(source.connection, sql))
    for options in [], ["--single-transaction", "--routines", "--events", "--hex-blob"]:
        tool("mariadb", *at_mariadb, data=b"DROP DATABASE IF EXISTS back; CREATE DATABASE back")
        tool("mariadb", *at_mariadb, "back", data=tool("mariadb-dump", *at_leat, *options, "db"))
        back = mariadb.connect("back")
        equal(contents(back), expected)
        for sql in DEFINITIONS:
            equal(rows(back, sql), rows(source.connection, sql))
    tool("mariadb", *at_leat, data=tool("mariadb-dump", *at_leat, "--add-drop-database", "--databases", "db"))
    equal(contents(connect(gateway)), expected)


def mysqldump(cluster):
    mysql, (gateway,) = MySQL(cluster), start_gateways(cluster, "sql")
    db = new_database(gateway, *(sql for sql in SCHEMA.split(";") if "seq_" not in sql))
    at_leat = ["-h127.0.0.1", f"-P{gateway.port}"]
    expected = {name: rows(db, f"SELECT * FROM {name}") for name in ("people", "orders", "sums")}
    rows(mysql.connect(None), "CREATE USER root@'%'")  # the definer of views
    for options in [], ["--single-transaction", "--routines", "--events", "--hex-blob"]:
        dump = tool(f"{mysql.programs}/mysqldump", *at_leat, *options, "--add-drop-database", "--databases", "db")
        for place in at_leat, [f"-S{mysql.socket}"]:
            tool(f"{mysql.programs}/mysql", *place, data=dump)
        for back in connect(gateway), mysql.connect():
            equal({name: rows(back, f"SELECT * FROM {name}") for name in expected}, expected)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("generated statements with a fresh seed give MySQL's answers", long_comparison, {"count": 1}),
        ("an upsert that leaves a NULL counts no row, although MySQL does", unchanged_null, {"count": 1}),
        ("a database goes from MariaDB to Leat and back by mariadb-dump", dumps, {"count": 1}),
        ("the output of mysqldump loads into Leat and MySQL", mysqldump, {"count": 1}),
    ]))
