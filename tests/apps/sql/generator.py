# SPDX-License-Identifier: Apache-2.0
"""Random schemas, data and statements. A seed gives one case: two tables, and statements that use them."""
import random
from collections import namedtuple
from decimal import Decimal

import documents
from expressions import COMPARISONS, MARK, ZONES, Expressions

# `parameters` is None for the text protocol. `changes` names the table to compare afterwards.
# `reference` is the text for MySQL, with each parameter as a literal: that is what a typed number means in leat-sql.
# If it is None, MySQL gets the same statement and parameters.
Statement = namedtuple("Statement", "sql parameters is_ordered changes reference")
Column = namedtuple("Column", "name kind type")
TYPES = {
    "integer": ["TINYINT", "SMALLINT UNSIGNED", "INT", "INT", "INT UNSIGNED", "BIGINT", "BIGINT UNSIGNED"],
    "decimal": ["DECIMAL(5,2)", "DECIMAL(12,2)", "DECIMAL(19,4)", "DECIMAL(30,10)", "DECIMAL(40,1)"],
    "real": ["DOUBLE"],
    "text": ["VARCHAR(30)", "VARCHAR(30)", "CHAR(20)"],
    "bytes": ["VARBINARY(8)", "BINARY(3)"],
    "date": ["DATE"],
    "datetime": ["DATETIME", "DATETIME(3)", "DATETIME(6)", "TIMESTAMP(3) NULL"],
    "time": ["TIME"],
}
KINDS = ["integer", "exact", "decimal", "decimal", "real", "text", "text", "date", "datetime", "condition"]
COLLATIONS = [*["utf8mb4_general_ci"] * 5, *["utf8mb4_unicode_520_ci", "utf8mb4_bin"] * 3, "utf8mb3_general_ci",
              "latin1_swedish_ci", "latin1_swedish_ci", "latin1_general_ci", "latin1_bin"]
TABLES = "t", "u"
# Through an index, MySQL misses rows that it finds without, such as 'a\t' for LIKE 'a%'.
# leat-sql does not get this hint, and uses its indexes.
NO_INDEX = "USE INDEX ()"


def quoted(value):
    if isinstance(value, str):
        return "'" + value.replace("'", "''").replace("\\", "\\\\") + "'"
    if isinstance(value, bytes):
        return f"_binary x'{value.hex()}'"
    if isinstance(value, Decimal):
        return f"({value:f})" if value < 0 else f"{value:f}"
    text = "NULL" if value is None else f"{value:.17e}" if isinstance(value, float) else str(value)
    return f"({text})" if text.startswith("-") else text


class Case(Expressions):
    def __init__(self, seed):
        super().__init__(random.Random(seed))
        self.collation = self.pick(*COLLATIONS)
        self.charset = self.collation.partition("_")[0]
        self.tables = {name: self.new_columns() for name in TABLES}
        self.next_id = self.added = 0

    def new_columns(self):
        kinds = ["integer", "integer", "decimal", "decimal", "text", *self.random.sample(list(TYPES), 4)]
        return [Column(f"c{i}", kind, self.pick(*TYPES[kind])) for i, kind in enumerate(kinds)]

    def finish(self, text, is_ordered=False, changes=None, may_prepare=True):
        parameters = [] if may_prepare and self.chance(0.35) else None
        parts, reference = text.replace(NO_INDEX, "").split(MARK), text.split(MARK)
        for i in range(1, len(parts), 2):
            value = self.literals[int(parts[i])]
            parts[i] = reference[i] = quoted(value)
            if parameters is not None and self.chance(0.6):
                parameters.append(value)
                parts[i] = "?"
        self.literals = []
        return Statement("".join(parts), parameters, is_ordered, changes, "".join(reference))

    def use(self, **aliases):
        """Brings the columns of tables into scope."""
        self.columns = {}
        for alias, table in aliases.items():
            self.columns.setdefault("integer", []).append(f"{alias}.id")
            for column in self.tables[table]:
                self.columns.setdefault(column.kind, []).append(f"{alias}.{column.name}")

    def column_of(self, table, *kinds):
        return self.pick(*(column for column in self.tables[table] if column.kind in kinds))

    # ---- schemas and data ----

    def setup(self):
        yield self.finish(f"DROP TABLE IF EXISTS {', '.join(TABLES)}, docs", may_prepare=False)
        for table, columns in self.tables.items():
            keys = [f"KEY ({', '.join(column.name for column in self.random.sample(columns, self.pick(1, 1, 2)))})"
                    for _ in range(self.pick(0, 2, 3))]
            if self.chance(0.4):
                keys.append(f"UNIQUE ({self.column_of(table, 'text', 'decimal').name})")
            elements = ["id INT PRIMARY KEY", *(f"{column.name} {column.type}" for column in columns), *keys]
            yield self.finish(f"CREATE TABLE {table} ({', '.join(elements)}) COLLATE {self.collation}",
                              may_prepare=False)
            for _ in range(4):
                yield self.insert(table, "INSERT IGNORE")
        yield self.finish("CREATE TABLE docs (id INT PRIMARY KEY, j JSON, k JSON)", may_prepare=False)
        rows = [f"({i}, {self.literal(self.value('json'))}, {self.literal(self.value('json') if i else None)})"
                for i in range(12)]
        if self.charset == "utf8mb4":
            yield self.finish(f"INSERT INTO docs VALUES {', '.join(rows)}", changes="docs")

    def fitting_value(self, column):
        if self.chance(0.12):
            return None
        if column.kind == "integer":
            bits = {"TINY": 8, "SMAL": 16, "BIGI": 64}.get(column.type[:4], 32)
            low = 0 if "UNSIGNED" in column.type else 1 - (1 << bits - 1)
            return max(low, min(self.value("integer"), (1 << bits - (low < 0)) - 1))
        if column.kind == "decimal":
            length, scale = map(int, column.type[8:-1].split(","))
            whole = self.pick(0, 1, 1, 2, min(length - scale - 1, 20))
            return self.decimal_value(whole, self.pick(1, scale, scale + 1))
        return self.value(column.kind)

    def insert(self, table, verb, ending="", reuses_ids=False):
        rows = []
        for _ in range(self.pick(1, 2, 3)):
            self.next_id += 1
            values = [self.random.randint(1, self.next_id) if reuses_ids else self.next_id,
                      *map(self.fitting_value, self.tables[table])]
            rows.append(f"({', '.join(map(self.literal, values))})")
        return self.finish(f"{verb} INTO {table} VALUES {', '.join(rows)}{ending}", changes=table)

    def alter(self, table):
        self.added += 1
        kind = self.pick(*TYPES)
        column = Column(f"a{self.added}", kind, self.pick(*TYPES[kind]))
        # The default of a TIMESTAMP can only be given in UTC.
        default = quoted(None if "TIMESTAMP" in column.type else self.fitting_value(column)).strip("()")
        self.tables[table].append(column)
        return self.finish(f"ALTER TABLE {table} ADD {column.name} {column.type} DEFAULT {default}"
                           f"{self.pick('', f', ADD KEY ({column.name})')}", changes=table, may_prepare=False)

    # ---- changes ----

    def assignments(self, table, prefix=""):
        def value_for(column):
            if "TIMESTAMP" in column.type:  # MySQL's end in 2038
                return f"LEAST({self.of('datetime', 1)}, TIMESTAMP '2037-01-01 00:00:00')"
            return self.of("exact" if column.kind in ("integer", "decimal") else column.kind, self.pick(0, 1, 2))
        return ", ".join(f"{prefix}{column.name} = {value_for(column)}"
                         for column in self.random.sample(self.tables[table], self.pick(1, 1, 2, 3)))

    def change(self):
        table, other = self.random.sample(TABLES, 2)
        self.use(**{table: table})
        number = self.column_of(table, "decimal").name
        form = self.random.randrange(12)
        if form < 2:
            return self.insert(table, "INSERT")
        if form == 2:
            total = f"{number} + VALUES({number})"
            return self.insert(table, "INSERT", f" ON DUPLICATE KEY UPDATE {number} = {total}", reuses_ids=True)
        if form == 3:
            return self.insert(table, "INSERT IGNORE", reuses_ids=True)
        if form < 7:
            sql = (f"UPDATE {table} {NO_INDEX} SET {self.assignments(table)} WHERE {self.condition(1)}"
                   f" ORDER BY id {self.pick('', 'DESC', 'LIMIT 2')}" if form == 4 else
                   f"UPDATE {table} SET {self.assignments(table)} WHERE id % 3 = {self.small(0, 2)}")
        elif form == 7:
            sql = (f"UPDATE {table} SET {number} = {number} - (SELECT {self.pick('MIN', 'MAX', 'COUNT')}(x.{number})"
                   f" FROM (SELECT * FROM {table}) x WHERE x.id {self.pick('<', '<=', '<>')} {table}.id)")
        elif form == 8:
            sql = f"UPDATE {table} SET id = id + 1 WHERE id > {self.small(0, self.next_id)} ORDER BY id DESC"
            self.next_id += 1
        elif form == 9:
            sql = (f"UPDATE {table} JOIN {other} ON {table}.id % 7 = {other}.id SET {table}.{number} ="
                   f" {other}.{self.column_of(other, 'integer', 'decimal').name} / 3")
        elif form == 10:  # DELETE takes no hint
            sql = f"DELETE FROM {table} WHERE {self.condition(1)} + 0 ORDER BY {number} DESC, id LIMIT 2"
        else:
            sql = f"DELETE {table} FROM {table} JOIN {other} ON {table}.c0 = {other}.c1 WHERE {table}.id % 2 = 0"
        return self.finish(sql, changes=table)

    # ---- queries ----

    def items(self, depth=None):
        return ", ".join(self.of(self.pick(*KINDS), depth or self.pick(1, 2, 2, 3)) for _ in range(self.pick(1, 2)))

    def aggregate(self):
        number = self.pick(*self.columns["integer"], *self.columns["decimal"])
        return self.pick(f"SUM({number})", f"AVG({number})", f"AVG({number}) * 100", f"SUM({number} * {number})",
                         f"MIN({self.of('exact', 1)})", f"MAX({self.leaf('datetime')})", "COUNT(*)",
                         f"COUNT(DISTINCT {self.of(self.pick('text', 'integer'), 1)})", f"SUM(DISTINCT {number})",
                         f"ROUND({self.pick('STDDEV', 'VAR_SAMP')}(a.c0 % 7), 9)",
                         f"ROUND(SUM({number}) / COUNT(*), 2)", f"GROUP_CONCAT({number} ORDER BY a.id DESC)")

    def related(self, left, right):
        """A column of each table, of kinds that compare."""
        kinds = self.pick(("integer", "decimal"), ("text",), ("integer",))
        return self.column_of(left, *kinds).name, self.column_of(right, *kinds).name

    def query(self):
        table, other = self.random.sample(TABLES, 2)
        mine, theirs = self.related(table, other)
        form = self.random.randrange(14)
        self.use(**({} if form < 2 else {"a": table}))
        if form < 2:
            return self.finish(f"SELECT {self.items()}")
        if form < 5:
            return self.finish(f"SELECT a.id, {self.items()} FROM {table} a")
        if form < 8:
            order = f"{self.pick(*self.tables[table]).name} {self.pick('', 'DESC')}"
            return self.finish(f"SELECT a.id FROM {table} a {NO_INDEX} WHERE {self.condition(self.pick(0, 0, 1, 2))}"
                               f" ORDER BY {order}, id {self.pick('', 'LIMIT 3', 'LIMIT 1, 2')}", True)
        if form == 8:
            group = self.pick("", f"GROUP BY {mine}", "GROUP BY a.id % 3 HAVING COUNT(*) > 1")
            return self.finish(f"SELECT {self.aggregate()}, {self.aggregate()} FROM {table} a {group}")
        if form == 9:
            self.use(a=table, b=other)
            return self.finish(f"SELECT a.id, b.id, {self.items(1)} FROM {table} a {self.pick('', 'LEFT', 'RIGHT')}"
                               f" JOIN {other} b ON a.{mine} {self.pick('=', '=', '<')} b.{theirs}")
        if form == 10:
            inner = f"SELECT b.{theirs} FROM {other} b WHERE b.id % 2 = {self.small(0, 1)}"
            test = self.pick(f"a.{mine} IN ({inner})", f"a.{mine} NOT IN ({inner})",
                             f"EXISTS ({inner} AND b.{theirs} = a.{mine})",
                             f"IFNULL(a.{mine} {self.pick(*COMPARISONS[:6])} {self.pick('ANY', 'ALL')} ({inner}), 0)",
                             f"(a.{mine}, a.c0) IN (SELECT b.{theirs}, b.c2 FROM {other} b)")
            return self.finish(f"SELECT a.id FROM {table} a WHERE {test}")
        if form == 11:
            # Without the sum, MySQL can give the result a digit too few for an unsigned column.
            selects = [f"SELECT {self.column_of(name, 'integer', 'decimal').name} + 0 FROM {name}"
                       for name in TABLES * 2]
            sql = selects[0] + "".join(f" {self.pick('UNION', 'UNION ALL', 'EXCEPT', 'INTERSECT')} {select}"
                                       for select in selects[1:self.pick(2, 3, 4)])
            return self.finish(sql)
        number = self.column_of(table, "integer", "decimal").name
        if form == 12:
            window = self.pick(f"SUM({number}) OVER (ORDER BY id ROWS 1 PRECEDING)", f"RANK() OVER (ORDER BY {mine})",
                               f"AVG({number}) OVER (PARTITION BY {mine})", f"LAG({number}) OVER (ORDER BY id)",
                               f"SUM({number}) OVER (ORDER BY {mine} DESC)")
            return self.finish(f"SELECT id, {window} FROM {table}")
        return self.finish(f"SELECT a.id, (SELECT MAX(b.c2) FROM {other} b WHERE b.{theirs} <= a.{mine}) + a.{number}"
                           f" FROM {table} a")

    def json_statement(self):
        self.columns = {"json": ["j", "j", "k", f"j->{documents.path(self.random)}"]}
        test = self.pick(*documents.condition_forms(self.random, self.pick(*COMPARISONS)))
        scalar = self.pick(*documents.scalar_forms(self.random))
        sql = self.pick(*[f"SELECT id, {item} FROM docs" for item in ("{json}", test, scalar)] * 3,
                        f"SELECT id FROM docs WHERE {test}", "SELECT id FROM docs ORDER BY {json}, id",
                        "SELECT MIN(id), COUNT(*) FROM docs GROUP BY {json}", "SELECT COUNT(DISTINCT {json}) FROM docs",
                        "SELECT MIN({json}), MAX({json}) FROM docs", "SELECT JSON_ARRAYAGG({json}) FROM docs",
                        "SELECT JSON_OBJECTAGG(id % 5, {json}) FROM docs",
                        "SELECT COUNT(*) FROM (SELECT {json} AS x FROM docs UNION SELECT k FROM docs) both_",
                        f"UPDATE docs SET k = {{json}} WHERE id % 4 = {self.small(0, 3)}")
        return self.finish(self.fill(sql, self.pick(0, 1, 1, 2)), "ORDER BY" in sql,
                           "docs" if sql.startswith("UPDATE") else None)

    def with_text_parameters(self) -> Statement:
        """Numbers are bound as text, and take their types from the columns beside them."""
        table = self.pick(*TABLES)
        changes = table if self.chance(0.25) else None
        # MySQL counts a DOUBLE as changed if only the sign of its zero is.
        column = self.column_of(table, "integer", "decimal", None if changes else "real").name
        operand = self.pick("?", "?", "?", "(? + ?)", "(? * ?)", "ABS(?)", "IF(id % 2, ?, ?)", "COALESCE(?, ?)")
        number = self.pick(f"({column} {self.pick(*'+-*/')} {operand})", f"({operand} - {column})",
                           f"ROUND({column} * {operand}, 2)", f"({column} * (1 + ? / 100))",
                           f"({self.pick('COALESCE', 'GREATEST', 'LEAST')}({column}, {operand}) + 0)",
                           f"(CASE WHEN id % 2 THEN {operand} ELSE {column} END + 0)")
        test = self.pick(f"{number} {self.pick(*COMPARISONS)} {operand}", f"{number} BETWEEN ? AND ?",
                         f"? BETWEEN {column} AND {number}", f"{number} IN (?, ?)")
        sql = (f"UPDATE {table} SET {column} = {self.pick(number, operand)} WHERE id % 3 = 1" if changes else
               f"SELECT id, {number}, {test} FROM {table}")
        values = [f"{Decimal(self.value(self.pick('integer', 'decimal'))):f}" for _ in range(sql.count("?"))]
        return Statement(sql, values, False, changes, None)

    def statements(self, count):
        # MySQL refuses some calculated utf8mb4 texts beside a column of a smaller character set.
        literals = "utf8mb4_general_ci" if self.charset == "utf8mb4" else self.collation
        yield self.finish(f"SET collation_connection = {literals}", may_prepare=False)
        yield self.finish(f"SET time_zone = '{self.pick('UTC', *ZONES)}'", may_prepare=False)
        yield from self.setup()
        yield self.finish(f"SET time_zone = '{self.pick('UTC', *ZONES)}'", may_prepare=False)
        for _ in range(count):
            draw = self.random.random()
            yield (self.alter(self.pick(*TABLES)) if draw < 0.004 else self.change() if draw < 0.15 else
                   self.json_statement() if draw < 0.4 and self.charset == "utf8mb4" else self.query())
        for _ in range(count // 10):
            yield self.with_text_parameters()
