# SPDX-License-Identifier: Apache-2.0
"""Random values and expressions. They say where they leave something out.

A literal is written as its index between two MARK characters, so that it can become text or a parameter later.
"""
import datetime
from decimal import Decimal

import documents

MARK = "\0"
EDGES = [0, 1, -1, 127, 128, 255, 32767, 2147483647, -2147483648, 4294967295, 9007199254740993, 1700000000999999999,
         (1 << 63) - 1, 1 - (1 << 63), 1 << 63, (1 << 64) - 1]
# The servers' collations follow old versions of Unicode, which these letters are all in.
WORDS = ["", " ", "a", "A", "a ", "ab", "aB", "b", "é", "E", "e", "Ștefan", "ștefan", "Nguyễn", "NGUYEN", "Άννα",
         "αννα", "Ґалина", "ґалина", "ё", "Е", "й", "и", "straße", "strasse", "Ärger", "zoë", "a,b", "x y", "it's",
         "12", "1.50", "-3", "日本語", "a\t"]
LATIN1_WORDS = [word for word in WORDS if max(word, default="") <= "ÿ"] + ["Åsa", "über", "yber", "Öl", "Šÿµ", "5 €"]
DIVISORS = [2, 3, 4, 7, 8, 12, 100, -3, Decimal("0.3"), Decimal("1.25"), Decimal("365.25")]
UNITS = ["MICROSECOND", "SECOND", "MINUTE", "HOUR", "DAY", "WEEK", "MONTH", "QUARTER", "YEAR"]
ZONES = ["UTC", "+05:30", "-08:00", "Europe/Paris", "america/sao_paulo", "Australia/Lord_Howe"]
COMPARISONS = ["=", "<>", "<", "<=", ">", ">=", "<=>"]


def integer(text: str, divisor: str = "1") -> str:
    """An integer, also of a choice between signed and unsigned integers, which is a DECIMAL."""
    return f"({text} DIV {divisor})"


class Expressions:
    """`columns` maps each kind to the names that are in scope."""

    def __init__(self, random):
        self.random, self.literals, self.columns = random, [], {}
        self.charset = "utf8mb4"  # of the columns

    def pick(self, *choices):
        return choices[int(self.random.random() * len(choices))]

    def chance(self, probability):
        return self.random.random() < probability

    def literal(self, value):
        self.literals.append(value)
        return f"{MARK}{len(self.literals) - 1}{MARK}"

    def decimal_value(self, whole=None, scale=None):
        whole = self.pick(0, 1, 1, 2, 4, 9, 18) if whole is None else whole
        scale = self.pick(1, 1, 2, 2, 3, 4, 10) if scale is None else scale
        digits = "".join(self.random.choices("01234567890559", k=whole + scale)) or "0"
        return Decimal(f"{self.pick('', '', '-') if digits.strip('0') else ''}{digits}e-{scale}")

    def datetime_value(self, scale=0):
        moment = datetime.datetime(self.pick(1999, 2000, 2020, 2021, 2024), self.pick(1, 1, 2, 3, 6, 12, 12), 1)
        moment += datetime.timedelta(self.pick(0, 1, 5, 27, 28, 29, 30), self.pick(0, 1, 43200, 45296, 86399))
        return f"{moment}" + (f".{self.pick(0, 500000, 123456, 999999):06}"[:scale + 1] if scale else "")

    def value(self, kind):
        if kind == "integer":
            return self.pick(*EDGES) if self.chance(0.06) else self.random.randint(-5, 20)
        if kind == "decimal":
            return self.decimal_value()
        if kind == "real":
            return self.pick(0.5, 2.5, -1.5, 0.1, 78.8, 1e15, 1e-3, 3.0, 1e300)
        if kind == "text":
            return self.pick(*(LATIN1_WORDS if self.charset == "latin1" else WORDS))
        if kind == "json":
            return documents.document(self.random)
        if kind == "word":
            return self.pick("a", "A", "a ", "b", "1", "null", "é", '"a"', "")
        if kind == "count":
            return self.pick(0, 1, 2, 10, -3)
        if kind == "bytes":
            return self.pick(b"", b"a", b"A", b"a\0", b"a ", b"\xff\xfe")
        if kind == "datetime":
            return self.datetime_value(self.pick(0, 0, 3, 6))
        return self.datetime_value().split()[kind == "time"]

    def leaf(self, kind):
        if self.columns.get(kind) and self.chance(0.7):
            return self.pick(*self.columns[kind])
        if kind in ("date", "datetime", "time"):
            return f"{'TIMESTAMP' if kind == 'datetime' else kind.upper()} '{self.value(kind)}'"
        if kind == "json":
            return f"CAST({self.literal(self.value(kind))} AS JSON)"
        return self.literal(self.value(kind))

    def small(self, low=-3, high=6):
        return self.literal(self.random.randint(low, high))

    def of(self, kind, depth):
        """An expression of a kind. `exact` is an integer or a DECIMAL, and `number` may also be a double."""
        if kind in ("exact", "number"):
            kind = self.pick("integer", "decimal", "decimal", "real" if kind == "number" else "integer")
        if kind == "condition":
            return self.condition(depth)
        if depth <= 0 or kind in ("bytes", "time", "word", "count") or self.chance(0.15):
            return self.leaf(kind)
        if kind != "json" and self.chance(0.15):
            return self.choice_of(kind, depth - 1)
        return self.fill(self.pick(*getattr(self, kind + "_forms")()), depth - 1)

    def fill(self, form, depth):
        """Replaces each {kind} by an expression."""
        head, *rest = form.split("{")
        return head + "".join(self.of(kind, depth) + text for kind, text in (part.split("}") for part in rest))

    def choice_of(self, kind, depth):
        other = "{exact}" if kind == "decimal" else f"{{{kind}}}"
        own = f"{{{kind}}}"
        forms = [f"IF({{condition}}, {own}, {other})", f"COALESCE({own}, {other})", f"IFNULL({other}, {own})",
                 f"CASE WHEN {{condition}} THEN {other} WHEN {{condition}} THEN {own} END",
                 f"CASE {{integer}} WHEN 1 THEN {own} WHEN 2 THEN NULL ELSE {other} END"]
        if kind not in ("date", "datetime"):  # MySQL makes a text of them, and then loses the fraction
            forms.append(f"NULLIF({own}, {other})")
        if kind != "text":  # which of two equal texts they return is not defined
            forms += [f"GREATEST({own}, {other})", f"LEAST({other}, {own})"]
        text = self.fill(self.pick(*forms), depth)
        if kind == "decimal":  # whether MySQL's IF and CASE pad their result with zeros depends on the plan
            return f"COALESCE({text})"
        return integer(text) if kind == "integer" else text

    def json_forms(self):
        return documents.json_forms(self.random)

    def integer_forms(self):
        return ["({integer} + {integer})", "({integer} - {integer})", "({integer} * {integer})", "ABS({integer})",
                integer("{exact}", self.literal(self.pick(*DIVISORS))), "({integer} % {integer})",
                f"({{integer}} {self.pick('&', '|', '^')} {{integer}})", f"({{integer}} >> {self.small(0, 70)})",
                "CAST({exact} AS SIGNED)", "CAST({integer} AS UNSIGNED)", "SIGN({exact})",
                integer(f"ROUND({{integer}}, {self.pick(-2, -1, 1)})"),
                "CHAR_LENGTH({text})", "LENGTH({text})", "STRCMP({text}, {text})", "ASCII({text})",
                "{condition}",
                f"LOCATE({self.literal(self.pick('a', 'B', 'e', ','))}, {{text}})", "DATEDIFF({date}, {datetime})",
                f"{self.pick('YEAR', 'MONTH', 'DAY', 'QUARTER', 'WEEKDAY', 'DAYOFWEEK', 'DAYOFYEAR')}({{date}})",
                f"EXTRACT({self.pick(*UNITS)} FROM {{datetime}})", f"{self.pick('WEEK', 'YEARWEEK')}({{date}}, "
                f"{self.small(0, 7)})", f"TIMESTAMPDIFF({self.pick(*UNITS)}, {{datetime}}, {{datetime}})",
                "TO_DAYS({date})", "HOUR({time})", "TIME_TO_SEC({datetime})"]

    def decimal_forms(self):
        # MySQL's -1.5 % 1.5 is less than 0, though its SIGN is 0. So is a negative quotient that is cut to 0.
        # Adding 0 makes each a plain zero.
        divisor = self.literal(self.pick(*DIVISORS))
        return ["({decimal} + {exact})", "({exact} - {decimal})", "({decimal} * {exact})", "({exact} / {exact} + 0)",
                f"({{exact}} / {divisor})", f"({{exact}} * (1 + {{exact}} / {divisor}))", "({decimal} % {exact} + 0)",
                "(-{decimal})", "ABS({decimal})", f"ROUND({{decimal}}, {self.pick(-1, 1, 5)})", "ROUND({decimal})",
                f"TRUNCATE({{decimal}}, {self.pick(-1, 0, 1)})", "(FLOOR({decimal}) + 0.0)", "(CEIL({decimal}) + 0.0)",
                f"CAST({{exact}} AS DECIMAL({self.pick('10, 2', '30, 1', '65, 12', '20')}))"]

    def real_forms(self):
        # A text is a double only as a literal. As a parameter, it takes the type of the other operand.
        return ["({real} + {number})", "({number} - {real})", "({real} * {number})", "({number} / {real})",
                "ABS({real})", "FLOOR({real})", "ROUND({real})", "SQRT({number})",
                "CAST({exact} AS DOUBLE)", f"('{self.pick('12', '1.50', '-3', '1e2')}' + {{exact}})"]

    def text_forms(self):
        # MySQL's CONCAT can overwrite the text of a TIMESTAMP literal in CONCAT_WS, so that gets a sum.
        return ["CONCAT({text}, {text})", "CONCAT({text}, {exact})",
                "CONCAT_WS('-', {text}, {datetime} + INTERVAL 0 DAY, {text})",
                "UPPER({text})", "LOWER({text})", f"LEFT({{text}}, {self.small()})", f"RIGHT({{text}}, {self.small()})",
                f"SUBSTRING({{text}}, {self.small()}, {self.small()})", "TRIM({text})", "TRIM(LEADING 'a' FROM {text})",
                f"{self.pick('LPAD', 'RPAD')}({{text}}, {self.small()}, 'é.')", "REPLACE({text}, 'a', 'éé')",
                "REVERSE({text})", f"REPEAT({{text}}, {self.small(-1, 3)})", "HEX({bytes})", "MD5({text})",
                f"SUBSTRING_INDEX({{text}}, {self.literal(self.pick('a', ',', 'e'))}, {self.small(-2, 2)})",
                f"DATE_FORMAT({{datetime}}, '{self.pick('%Y-%m-%d %T.%f', '%D %M %y %r', '%x-%v %X-%V %u %U %j')}')"]

    def date_forms(self):
        return [f"({{date}} {self.pick('+', '-')} INTERVAL {self.small(-14, 40)} {self.pick(*UNITS[4:])})",
                "DATE({datetime})", "LAST_DAY({date})"]

    def datetime_forms(self):
        return [f"DATE_ADD({{datetime}}, INTERVAL {self.small(-14, 40)} {self.pick(*UNITS)})",
                f"({{date}} - INTERVAL {self.small(-14, 40)} {self.pick(*UNITS[:4])})",
                f"CAST({{datetime}} AS DATETIME({self.pick(0, 2, 6)}))", "CAST({date} AS DATETIME)",
                f"CONVERT_TZ({{datetime}}, '{self.pick(*ZONES)}', '{self.pick(*ZONES)}')"]

    def condition(self, depth):
        if depth > 0 and self.chance(0.3):
            return self.fill(self.pick("({condition} AND {condition})", "({condition} OR {condition})",
                                       "(NOT {condition})", "({condition} XOR {condition})",
                                       "({condition} IS NOT TRUE)", "({exact} IS TRUE)"), depth - 1)
        kind = self.pick("integer", "exact", "exact", "exact", "real", "text", "text", "date", "datetime", "bytes")
        own, negation, symbol = f"{{{kind}}}", self.pick("", "", "NOT "), self.pick(*COMPARISONS)
        constant = self.literal(self.value(self.pick("integer", "decimal") if kind == "exact" else kind))
        forms = [f"{own} {symbol} {own}", f"{own} {symbol} {constant}", f"{constant} {symbol} {own}",
                 f"{own} {negation}BETWEEN {own} AND {own}", f"{own} {negation}IN ({own}, {constant}, {own})",
                 f"{own} IS {negation}NULL", f"({own}, {{integer}}) {symbol} ({own}, {{integer}})"]
        if kind == "text":
            starts = ["å%", "Ü%"] if self.charset == "latin1" else ["ș%", "ΑΝ%"]
            pattern = self.literal(self.pick("a%", "%E%", "_", "%a", "a_", "%", *starts))
            forms += [f"{own} {negation}LIKE {pattern}", f"{own} {negation}LIKE {pattern}",
                      f"{own} {symbol} {own} COLLATE {self.charset}_bin", f"{own} REGEXP '^[a-e]+ ?$'"]
        if kind == "integer":
            forms.append(f"{own} {symbol} {self.literal(self.pick('12', '1.50', '-3', '0'))}")
        if kind == "exact":  # a quotient has more digits than it shows
            forms.append(f"{{integer}} % 3 / 3 {symbol} 0.3333")
        if kind == "date":
            forms.append(f"{own} {symbol} {{datetime}}")
        return f"({self.fill(self.pick(*forms), depth - 1)})"
