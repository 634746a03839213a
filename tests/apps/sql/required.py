# SPDX-License-Identifier: Apache-2.0
"""Statements that leat-sql may not refuse. compare.py requires MySQL's rows, in MySQL's order."""
from collections.abc import Iterator

Request = tuple[str, list[str] | None]
SETUP = ["CREATE TABLE n (i INT, b BIGINT, u BIGINT UNSIGNED, d DECIMAL(12,2), w DECIMAL(40,18), r DOUBLE, s TEXT)",
         "INSERT INTO n VALUES (7, 9007199254740992, 18000000000000000001, 0.30, 1234.123456789012345678, 0.1, '10')",
         "CREATE TABLE k (id INT PRIMARY KEY, p INT, s VARCHAR(9), d DECIMAL(4,2), KEY (p, s), KEY (s, d), KEY (d, p))",
         "INSERT INTO k VALUES (1, NULL, 'a', 1), (2, 1, 'A ', 1.5), (3, 1, '', NULL), (4, 2, ' ', 3), (5, 2, NULL, 3)"]
NUMBERS = "3", "-8", "0.10", "2.5", "1e2", "9007199254740993"
CONTEXTS = [
    "w + ?, b + ?, u - ?, r + ?, s + ?, ? + ?, ? + 1, d * ?, d / ?, ? / i, i % ?, b DIV ?, i | ?, MOD(?, d)",
    "w + ? * ?, w + -?, w + ABS(?), i + FLOOR(?), d * (1 + ? / 100), w + IF(i, ?, ?), w + GREATEST(?, ?)",
    "ROUND(d * ?, 2), ROUND(?), TRUNCATE(?, 1), CAST(? AS SIGNED), CAST(? AS UNSIGNED), LEFT('abcdef', ?)",
    "COALESCE(?, d), IFNULL(?, b), NULLIF(?, i), GREATEST(i, ?), LEAST(?, w), LEAST(?, r), COALESCE(?, s), HEX(?)",
    "IF(i, ?, i), CASE WHEN i THEN ? ELSE d END / 7, CASE ? WHEN b THEN 1 ELSE 2 END, FIELD(?, b, 3)",
    "b = ?, d - ? >= 0.2, d = ? + ? + ?, ? BETWEEN 3 AND b, b BETWEEN ? AND ?, b IN (?, ?), d IN (? + ? + ?, 1)",
    "SUM(d * ?) / 7, AVG(d * ?), SUM(w * ?) * d * ?", "LAG(d, 1, ?) OVER (), CAST(? + ? AS DECIMAL(30,2))"]
ERRORS = {"SELECT RANK() OVER w FROM k": 3579, "SELECT 1 FROM k WINDOW v AS (w), w AS (v)": 3580,
          "SELECT RANK() OVER (w PARTITION BY p) FROM k WINDOW w AS ()": 3581,
          "SELECT SUM(p) OVER (w) FROM k WINDOW w AS (ROWS 1 PRECEDING)": 3582,
          "SELECT RANK() OVER (w ORDER BY p) FROM k WINDOW w AS (ORDER BY id)": 3583,
          "SELECT 1 FROM k WINDOW w AS (), W AS ()": 3591, "SELECT 1 FROM k WINDOW w AS (ORDER BY gone)": 1054,
          "SET sql_select_limit = 'many'": 1232}
WINDOWS = [
    "SELECT SUM(d) OVER w, RANK() OVER v, SUM(id) OVER (v RANGE 0.5 PRECEDING), COUNT(*) OVER (w ORDER BY s) FROM k"
    " WINDOW v AS (w ORDER BY d), w AS (PARTITION BY p) ORDER BY id",
    "SELECT p, SUM(COUNT(*)) OVER w FROM k GROUP BY 1 WINDOW w AS (ORDER BY p DESC ROWS 1 PRECEDING)"
    " ORDER BY RANK() OVER w",
    "SELECT RANK() OVER w, (SELECT COUNT(*) OVER w FROM k WINDOW w AS () LIMIT 1) FROM k WINDOW w AS (ORDER BY id)"]
SETTINGS = [
    "CREATE VIEW either AS SELECT 0 || 2 AS x", "SET @mode = @@sql_mode, sql_mode = 'PIPES_AS_CONCAT'",
    "SELECT 'a' || 'b' || 1.50, 1 || NULL, 2 * 1 || 2 + 1, -1 || 2, 1 ^ 1 || 0, 'ab' LIKE 'a' || '%', x FROM either",
    "SET sql_mode = @mode", "SELECT 1 || 2", "SET SQL_SELECT_LIMIT = 2",
    "SELECT SQL_CALC_FOUND_ROWS id FROM k ORDER BY id", "SELECT FOUND_ROWS(), @@sql_select_limit",
    "SELECT id FROM k ORDER BY id LIMIT 3", "(SELECT id FROM k ORDER BY id LIMIT 3)", "SHOW TABLES",
    "SELECT 0 UNION ALL (SELECT id FROM k ORDER BY id LIMIT 3)", "SELECT COUNT(*) FROM (SELECT * FROM k) x",
    "INSERT INTO n (i) SELECT id FROM k", "SET sql_select_limit = 0", "SELECT 1", "SET sql_select_limit = DEFAULT",
    "SELECT @@sql_select_limit FROM k"]


def parameters() -> Iterator[Request]:
    queries = [f"SELECT {items} FROM n" for items in CONTEXTS]
    changes = ["UPDATE n SET w = w + ?, b = ? + ?, s = IF(i, ?, 0)", "INSERT INTO n (w) VALUES (? * ?)",
               "INSERT INTO n (w) SELECT ? + ? + ?", "SELECT * FROM n ORDER BY w, i",
               "UPDATE n SET s = d + ?", "SELECT s FROM n ORDER BY w, i"]
    for sql in queries + changes:
        for number in NUMBERS:
            yield sql, [number, "0.1"] if "VALUES" in sql else [number] * sql.count("?")


def nested() -> Iterator[str]:
    for depth in 3, 4, 10, 25:
        inner = "(SELECT s FROM k WHERE id = 4 AND s IN " * depth
        yield f"SELECT id FROM k WHERE s IN {inner}(''){')' * depth} ORDER BY id"
    yield "WITH c AS (SELECT 'a' s) SELECT s FROM c WHERE s IN (" * 10 + "SELECT 'A'" + ")" * 10
    for test in "s IN", "EXISTS", "s = ANY":  # the innermost query names the outermost
        yield (f"WITH c AS (SELECT * FROM k) SELECT id FROM k o WHERE {f'{test} (SELECT s FROM c WHERE ' * 6}"
               f"id = o.p{')' * 6} ORDER BY id")
    yield f"SELECT {'(SELECT ' * 12}id{')' * 12} AS x FROM k HAVING x > 1 ORDER BY -x"
    yield f"{'SELECT * FROM (' * 7}SELECT id FROM k ORDER BY id DESC{') x' * 7}"
    yield f"UPDATE k SET p = 3 WHERE id IN {'(SELECT 5 FROM n WHERE i AND i - 2 IN ' * 8}(5){')' * 8}"
    yield f"SELECT {'(' * 70}id{' + 1)' * 70}, {'(' * 70}s{')' * 70} FROM k ORDER BY id"
    first, rest = "SELECT id, id FROM k WHERE id = 1", "SELECT k.id, b + 1 FROM k JOIN c ON p = a"
    for body in f"({first}) UNION ALL ({rest})", f"({first} UNION (({rest})))":
        yield f"WITH RECURSIVE c (a, b) AS ({body}) SELECT * FROM c ORDER BY a"


def long() -> Iterator[str]:
    yield f"SELECT id FROM k ORDER BY FIELD(id, {', '.join(map(str, range(2500, 0, -1)))})"
    for count in 100, 101, 1100:
        for word, test in (" OR ", "id = {}"), (" OR ", "p = 1 AND id = {}"), (" AND ", "id <> {}"):
            yield f"SELECT id FROM k WHERE {word.join(map(test.format, range(count + 2, 2, -1)))} ORDER BY id"
    for word, item in ("UNION", "{}"), ("UNION ALL", "{} FROM k WHERE id = 1"), ("UNION", "'a{}'"):
        yield f" {word} ".join("SELECT " + item.format(i % 550) for i in range(600)) + " ORDER BY 1"


def row_lists() -> Iterator[str]:
    for test in ("(p, s) IN ((1, 'a'), (1, 'A'), (2, ''), (2, ' '))", "(s, d) IN (('a', 1.5), ('', 3), (NULL, 1))",
                 "(p, d) IN ((1, 3), (2, 1.5), ('2', '3'), (NULL, 1))", "(id, p + 1) IN ((2, 2), (2, 2), (4, id - 1))",
                 "(s COLLATE utf8mb4_bin, p) IN (('a', 1), ('', 2))", "(p, id) IN ((1, 2), (1, 3), (2, 2))",
                 "(id, p + 0) IN (SELECT 2, id FROM k)", "(p, id + 0) IN (SELECT 1, id FROM k)"):
        yield f"SELECT id FROM k WHERE {test} ORDER BY id"
        yield f"SELECT id FROM (SELECT i FROM n) n RIGHT JOIN k ON i = id WHERE {test} ORDER BY id"
        yield f"SELECT id FROM k WHERE NOT {test} ORDER BY id"
    yield f"SELECT id FROM k WHERE (p, id) IN ({', '.join(f'({i // 2}, {i})' for i in range(300, 2, -1))}) ORDER BY id"
    yield "CREATE TABLE twice (id INT PRIMARY KEY, p INT, v INT, KEY (p, id))"
    yield "INSERT INTO twice VALUES (1, 2, 0), (2, 5, 0), (3, 1, 0)"
    yield "SELECT id, v FROM n LEFT JOIN twice USE KEY (p) ON (id, p) IN (SELECT id, p FROM twice) ORDER BY id"
    yield "SELECT p FROM k GROUP BY p HAVING (p, 2) IN ((1, COUNT(id)))"


def requests() -> Iterator[Request]:
    yield from ((sql, None) for sql in SETUP)
    yield from parameters()
    yield from ((sql, None) for sql in (*row_lists(), *nested(), *long(), *WINDOWS, *ERRORS, *SETTINGS))
