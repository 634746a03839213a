#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A database in each format of leat-sql opens with every row and index.

formats/N.tar.xz is a backup of one database in format N. Each N-NAME.tar.xz has what a later release translates
differently. Format 1 is from release 0.2.0, and 2 from 0.3. Never change one. To record a new format:

    test_sql_formats.py --record LEAT_SQL_PROGRAM formats/N
"""
import hashlib
import os
import shutil
import sys
from decimal import Decimal

from clients import HERE, connect, equal, error_of, new_database, rows
from gateways import Gateway, check, run_gateway_tests, wait_for
from members import run, settings

WEIGHTS_SHA256 = "d5dca7556400f55ab74d2d662fe18c3dfe23f688106ee47cc98fbe802903bebd"
STATEMENTS = [
    "CREATE TABLE person (id SERIAL KEY, name VARCHAR(20) UNIQUE, code VARCHAR(5) COLLATE utf8mb4_bin, KEY (code))",
    "CREATE TABLE city (name VARCHAR(20) PRIMARY KEY, tax DECIMAL(4,3) CHECK (tax * 2 < 1), UNIQUE (name(3)))",
    "CREATE TABLE sale (token BIGINT UNSIGNED PRIMARY KEY, city VARCHAR(20), total DECIMAL(30,2), KEY (total),"
    " FOREIGN KEY (city) REFERENCES city (name))",
    "CREATE TABLE plain (a INT, b DATE, KEY (b))",
    "CREATE VIEW big AS SELECT token FROM sale WHERE total > 1",
    # In format 1 the first two names differ.
    "INSERT IGNORE INTO person (name, code) VALUES ('Ștefan', 'a '), ('ștefan', 'a'), ('Ann', 'A')",
    "INSERT INTO person (id, name) VALUES (50, 'gone')", "DELETE FROM person WHERE id = 50",
    "INSERT INTO city VALUES ('Άργος', 0.075), ('Zürich', 0.1)",
    "INSERT INTO sale VALUES (1, 'Άργος', 0.10), (2, 'ZURICH', -1234567890123.45), (3, NULL, 9007199254740993)",
    "INSERT INTO plain VALUES (1, '2024-02-29')", "ALTER TABLE plain ADD c INT DEFAULT 5",
    # From format 3 on.
    "SET sql_mode = ''",
    "CREATE TABLE late (k CHAR(2) PRIMARY KEY, n SERIAL, d DATE DEFAULT 0, j JSON CHECK (JSON_CONTAINS(j, '1')),"
    " size DECIMAL(3,1) AS (JSON_LENGTH(j) / 2), e ENUM('a', 'A'), KEY (size)) CHARSET binary",
    "INSERT INTO late (k, j, e) VALUES ('a', '[1]', 'A'), ('b', '1', 'a')", "DELETE FROM late WHERE n = 2",
]


def record(cluster, program, path):
    gateway = Gateway(cluster.start(), "sql")
    gateway.program = program
    new_database(gateway.start(), *STATEMENTS)
    backup = os.path.join(cluster.dir, "backup")
    run(gateway.node, "backup", backup, "--database", "db")
    shutil.make_archive(path, "xztar", backup)


def restore(cluster, name):
    node, backup = cluster.start(), os.path.join(cluster.dir, "backup")
    shutil.unpack_archive(os.path.join(HERE, "formats", f"{name}.tar.xz"), backup)
    run(node, "restore", backup, "--database", "db")
    return Gateway(node, "sql").start()


def open_format(cluster, number):
    """Checks what is the same in every format, and returns the gateway."""
    gateway = restore(cluster, number)
    db = connect(gateway)
    rows(db, "START TRANSACTION READ ONLY")
    equal(rows(db, "SELECT total FROM sale ORDER BY total"),
          [(Decimal("-1234567890123.45"),), (Decimal("0.10"),), (9007199254740993,)])
    rows(db, "COMMIT")
    equal(rows(db, "SELECT tax * total FROM city JOIN sale ON city = name WHERE name = 'αργοσ'"),
          [(Decimal("0.0075"),)])
    equal(rows(db, "SELECT * FROM big"), [(3,)])
    equal(rows(db, "SELECT a, c FROM plain WHERE b = '2024-02-29'"), [(1, 5)])
    for sql, error in (("INSERT INTO city VALUES ('αργώ', 0)", 1062), ("INSERT INTO city VALUES ('Bern', 0.5)", 3819),
                       ("DELETE FROM city", 1451), ("INSERT INTO person (name) VALUES ('ANN')", 1062),
                       ("INSERT INTO sale VALUES (18446744073709551615, 'ΑΡΓΟΣ', 1e20)", None),
                       ("INSERT INTO person (name) VALUES ('Bo')", None)):
        equal((sql, error_of(rows, db, sql)), (sql, error))
    equal(rows(db, "SELECT id FROM person WHERE name = 'bo'"), [(52,)])  # the duplicate has used 51
    equal([row[2] for row in rows(db, "SHOW INDEX FROM sale")], ["PRIMARY", "total", "city"])
    for change in "ADD note INT", "DROP FOREIGN KEY sale_ibfk_1", "DROP INDEX city":
        equal(rows(db, "SELECT token FROM sale FORCE INDEX (city) WHERE city = 'zurich'"), [(2,)])
        rows(db, f"ALTER TABLE sale {change}")
    equal(rows(db, "PRAGMA integrity_check"), [("ok",)])
    return gateway


def first_format(cluster):
    gateway = open_format(cluster, 1)
    db = connect(gateway)
    for condition in "name = 'ȘTEFAN'", "code = 'a'":
        equal(rows(db, f"SELECT name FROM person WHERE {condition} ORDER BY id"), [("Ștefan",), ("ștefan",)])
    wait_for(lambda: "unique key 'name' of table 'person' has rows that are now equal" in gateway.said(), "a warning")
    check("has duplicates" in rows(db, "SHOW CREATE TABLE person")[0][1], "the definition hides the duplicates")
    repair = "ALTER TABLE person MODIFY name VARCHAR(20)"
    equal(error_of(rows, db, repair), 1062)
    for sql in "DELETE FROM person WHERE id = 2", repair:
        rows(db, sql)
    equal(error_of(rows, db, "INSERT INTO person (name) VALUES ('ștefan')"), 1062)


def second_format(cluster):
    check("converting" not in open_format(cluster, 2).said(), "the present format was converted")
    with open(os.path.join(HERE, "../../../apps/sql/dialect/weights.inc"), "rb") as weights:
        equal(hashlib.sha256(weights.read()).hexdigest(), WEIGHTS_SHA256)


def third_format(cluster):
    db = connect(open_format(cluster, 3))
    equal(error_of(rows, db, "UPDATE late SET j = '[2]'"), 3819)
    rows(db, "INSERT INTO late (k, d, j) VALUES ('A', NULL, '[1, 2, 3]')")
    equal(rows(db, "SELECT k, n, d, size, e FROM late WHERE size > 0 ORDER BY size"),
          [(b"a\0", 1, "0000-00-00", Decimal("0.5"), b"A"), (b"A\0", 3, None, Decimal("1.5"), None)])


def converted_checks(cluster):
    """k has CHECK (j = '[1,2]') and (b <> x'31') on JSON, and m has CONSTRAINT c CHECK (j <> x'31' AND d > 0)."""
    db = connect(restore(cluster, "1-checks"))
    for sql, error in (("UPDATE k SET j = j, b = b", None), ("UPDATE k SET j = '3'", 3819),
                       ("INSERT INTO m VALUES ('1', 0)", 3819), ("ALTER TABLE m DROP CHECK c", None)):
        equal((sql, error_of(rows, db, sql)), (sql, error))
    equal(rows(db, "SELECT k.j, d FROM k, m") + rows(db, "PRAGMA integrity_check"), [("[1, 2]", 1), ("ok",)])


def old_checks(cluster):
    """k has eight checks, such as j->'$.n' > 0 and TIME_TO_SEC(t) > 1. Its row passes only their old translations."""
    db = connect(restore(cluster, "2-checks"))
    for sql, error in (("CREATE INDEX i ON k (a)", None), ("RENAME TABLE p TO q", None),
                       ("ALTER TABLE k ADD b INT FIRST", None), ("UPDATE k SET j = j, t = t", None),
                       ("ALTER TABLE k ADD CHECK (LPAD(a, 2, '0') = '01')", None),
                       ("ALTER TABLE k RENAME COLUMN j TO r", 3819), ("ALTER TABLE k MODIFY t TIME(2)", 3819),
                       ("ALTER TABLE k DROP CHECK k_chk_1, ADD CHECK (j->'$.n' > 0)", 3819),
                       ("TRUNCATE k", None), ("INSERT INTO k (a, t) VALUES (1, '0:0:1.5')", None)):
        equal((sql, error_of(rows, db, sql), rows(db, "PRAGMA integrity_check")), (sql, error, [("ok",)]))


def old_documents(cluster):
    """t has j JSON CHECK (j->'$.n' < 10) and k JSON UNIQUE. Each document of `nearly` is nearly in normal form."""
    db = connect(restore(cluster, "2-json"))
    unusual = ["[" * 500 + "]" * 500, r'"\ud800"', "1e999", "1" * 70]  # MySQL would refuse or round these
    equal(rows(db, "SELECT j FROM t WHERE j = k"), [(text,) for text in ('{"n": 9, "café": null}', *unusual)])
    rows(db, "UPDATE t SET j = k, k = k")
    equal(error_of(rows, db, "INSERT INTO t (k) VALUES (%s)", r'{"caf\u00e9":null,  "n":9}'), 1062)
    equal(error_of(rows, db, "UPDATE t SET j = JSON_SET(j, '$.n', 10) WHERE id = 1"), 3819)
    equal(rows(db, "PRAGMA integrity_check"), [("ok",)])
    equal(len(documents := rows(db, "SELECT j, source FROM nearly")), 10)
    for document, source in documents:
        equal([(document,)], rows(db, "SELECT CAST(%s AS JSON)", source))


def old_keys(cluster):
    """t.k is JSON UNIQUE, c.k refers to it, v is a view of t, and plain has a copy without a key."""
    db, key = connect(restore(cluster, "2-keys")), '{"b":1,"a":2}'
    for query in ("* FROM t", "* FROM v", "(SELECT MAX(k) FROM t)", "k FROM t UNION SELECT k FROM c",
                  "IF(1, COALESCE(k, NULL), k) FROM t", f"k FROM t WHERE k = '{key}' AND k IN ('{key}', '1')",
                  "DISTINCT k FROM t JOIN c USING (k) WHERE k->'$.a' = 2 ORDER BY k"):
        errors = [error_of(rows, db, f"INSERT INTO {table} SELECT {query}") for table in "tc"]
        equal((query, rows(db, f"SELECT {query}"), errors), (query, [(key,)], [1062, None]))
    equal(error_of(rows, db, "DELETE FROM t"), 1451)
    equal(error_of(rows, db, "INSERT INTO t SELECT * FROM plain"), 1062)
    check("SEARCH" in str(rows(db, "EXPLAIN SELECT * FROM c FORCE INDEX (k) WHERE k = '1'")), "no index is used")


if __name__ == "__main__":
    tests = [("a database of release 0.2.0 is converted, and keeps rows that are now equal", first_format),
             ("a database of format 2 opens, and its collations have not changed", second_format),
             ("a database of format 3 opens", third_format),
             ("no check of 0.2.0 prevents the conversion", converted_checks),
             ("the checks of 0.3 outlast changes that do not touch them", old_checks),
             ("the JSON of 0.3 stays valid, with its keys and checks", old_documents),
             ("keys on JSON columns work as in 0.3", old_keys)]
    if sys.argv[1:2] == ["--record"]:
        arguments, sys.argv[1:] = sys.argv[2:], []
        tests = [("record a format", lambda cluster: record(cluster, *arguments))]
    sys.exit(run_gateway_tests([(name, test, settings(1)) for name, test in tests]))
