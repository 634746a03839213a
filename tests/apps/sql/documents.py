# SPDX-License-Identifier: Apache-2.0
"""Random JSON documents, paths and expressions, as forms for Expressions.fill."""
import json

KEYS = ["a", "a", "b", "aa", "B", "café", "x y", 'q"', ""]
SCALARS = [None, None, True, False, 0, 1, 1, 1.0, 2, 9, 10, 100, -3, 1.5, -0.25, 1e20, (1 << 64) - 1, (1 << 53) + 1,
           "", "a", "a", "A", "a ", "1", "12", "null", "é", "😀", 'it\'s "\\/\n\x01']
INDEXES = ["[0]", "[0]", "[1]", "[3]", "[last]", "[last-1]"]
WILDCARDS = [".*", "[*]", "**.a", "[0 to 1]", "[1 to last]"]


def tree(random, depth):
    draw = random.random()
    if draw > 0.42 * depth:
        return random.choice(SCALARS)
    children = [tree(random, depth - 1) for _ in range(random.randrange(4))]
    return children if random.random() < 0.5 else {random.choice(KEYS): child for child in children}


def document(random):
    return json.dumps(tree(random, random.choice([0, 1, 2, 2])), ensure_ascii=random.random() < 0.5,
                      separators=random.choice([(",", ":"), (" ,\n", ": ")]))


def path(random, has_wildcards=False, least=0):
    def step():
        if has_wildcards and random.random() < 0.3:
            return random.choice(WILDCARDS)
        key = json.dumps(random.choice(KEYS), ensure_ascii=random.random() < 0.5)
        return random.choice([".a", "." + key, *random.sample(INDEXES, 2)])
    return "'$" + "".join(step() for _ in range(random.choice([least, 1, 1, 1, 2, 2, 3]))).replace("\\", "\\\\") + "'"


def value(random):
    """A document forgets that a number was a DECIMAL, or a string a date, so there are none of these."""
    return random.choice(["{json}", "{json}", "{word}", "{count}", "1.5e0", "NULL", "TRUE", "(id > 5)"])


def json_forms(random):
    """COALESCE does not stand alone, because MySQL makes a number of its text instead of its value."""
    one, many, item = path(random), path(random, True), value(random)
    change = random.choice(["SET", "SET", "INSERT", "REPLACE", "ARRAY_APPEND"])
    return [*[f"JSON_EXTRACT({{json}}, {many})"] * 3, f"JSON_EXTRACT({{json}}, {one}, {many})",
            f"JSON_{change}({{json}}, {one}, {item})", f"JSON_{change}({{json}}, {one}, {item}, {path(random)}, 7)",
            f"JSON_ARRAY_INSERT({{json}}, {one[:-1]}{random.choice(INDEXES)}', {item})", "JSON_KEYS({json})",
            f"JSON_REMOVE({{json}}, {path(random, least=1)})", f"JSON_ARRAY({item}, {value(random)})",
            f"JSON_OBJECT('b', {item}, {{word}}, {value(random)})", "JSON_MERGE_PATCH({json}, {json})",
            "JSON_MERGE_PRESERVE({json}, {json})", "JSON_EXTRACT(COALESCE({json}, {json}), '$')"]


def condition_forms(random, symbol):
    item = value(random)
    return [*[f"{{json}} {symbol} {item}"] * 4, f"{item} {symbol} {{json}}", f"{{json}} IN ({item}, {value(random)})",
            "JSON_CONTAINS({json}, {json})", f"JSON_CONTAINS({{json}}, {{json}}, {path(random)})",
            "JSON_OVERLAPS({json}, {json})", f"{item} MEMBER OF ({{json}})", "{json} IS NULL", "NOT {json}",
            f"JSON_CONTAINS_PATH({{json}}, '{random.choice(['one', 'all'])}', {path(random, True)}, {path(random)})",
            f"JSON_UNQUOTE({{json}}) {random.choice([symbol, 'LIKE'])} {{word}}", "{json} BETWEEN 1 AND 10"]


def scalar_forms(random):
    return ["JSON_UNQUOTE({json})", "JSON_TYPE({json})", "JSON_DEPTH({json})", "JSON_PRETTY({json})",
            f"JSON_LENGTH({{json}}, {path(random, True)})", f"JSON_VALUE({{json}}, {path(random, True)})",
            "JSON_QUOTE(JSON_UNQUOTE({json}))", "JSON_VALID(JSON_UNQUOTE({json}))", "CONCAT({json}, '')",
            "({json} + 1)", "CAST({json} AS DOUBLE)", "IF({json}, 1, 2)", "CASE WHEN {json} THEN 1 END",
            "CASE {json} WHEN 'null' THEN 1 WHEN '\"a\"' THEN 2 END"]
