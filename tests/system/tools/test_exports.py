#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An export keeps all of a record or is refused, and leat append --from-json reads it back."""
import base64
import json
import os
import random
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, check, run_tests
from members import ask, refused, run, settings
from test_owners import ABORT, COMMIT, TXN, put, record, same
from test_topics import topic

PIECES = b"", b"a", b"\0", b"\n", b"\r", b"\\u0000", b"\\", b'"', b"\xff", b"\x1b", "é\u202e\x9b😀".encode()


def export(node, log, *options, code=0):
    done = subprocess.run([LEAT, "replica", "export", log, node.data, *options], capture_output=True, check=False)
    check(done.returncode == code, f"{options}: {done}")
    return done


def member(rng, name):
    value = b"".join(rng.choices(PIECES, k=rng.randrange(5)))
    try:
        return {name: value.decode()}
    except UnicodeDecodeError:
        return {name + "_base64": base64.b64encode(value).decode()}


def random_record(rng):
    headers = [member(rng, "name") | rng.choice([{"value": None}, member(rng, "value")]) for _ in range(10)]
    parts = [member(rng, "key"), {"headers": headers[:rng.randint(1, 10)]},
             {"create_time_ns": rng.choice([-1, 0, 5, -2**63, 2**63 - 1, rng.getrandbits(62)])}]
    row = {"data": None} if rng.random() < 0.2 else member(rng, "data")
    return row | {name: value for part in parts if rng.random() < 0.5 for name, value in part.items()}


def lines_of(rows):
    return "".join(json.dumps(row) + "\n" for row in rows).encode()


def fields_of(text):
    return [{name: value for name, value in json.loads(line).items() if name not in ("offset", "position", "time_ns")}
            for line in text.splitlines()]


def json_keeps_everything(cluster):
    node, rng = cluster.start(), random.Random(1)
    rows = [random_record(rng) for _ in range(300)] + [{"data": "\1" * 60000}]
    topic(node, "t", 2)
    run(node, "append", "--from-json", data=lines_of(rows) + b"\r\n")
    printed = run(node, "tail", "--json").stdout
    same(fields_of(printed), rows)
    run(node, "append", "--from-json", "--log", "t.0", "--batch", 7, data=printed)
    run(node, "append", "--from-json", "--topic", "t", data=lines_of({"partition": 1} | row for row in rows))
    for log in "t.0", "t.1":
        same(fields_of(run(node, "tail", log, "--json").stdout), rows)
    refused(node, "append", "--from-json", "--topic", "t", data=b'{"partition":2,"data":""}', saying=["partition 2"])
    node.stop()
    same(export(node, "default", "--json").stdout, printed)


def malformed_json_is_refused(cluster):
    node, rng = cluster.start(), random.Random(2)
    for line, saying in ((b'{"data":"a"}{"data":"b"}', "not one JSON object"), (b'{"data":"\\uZZZZ"}', "not one JSON"),
                         (b'{"data":"\xff"}', "UTF-8"), (b'{"key":"a"}', 'no "data"'), (b'{"data":1}', "string"),
                         (b'{"data":"","data_base64":""}', "twice"), (b'{"data_base64":"a"}', "not base64"),
                         (b'{"data":"","create_time_ns":9223372036854775808}', "64 bits"),
                         (b'{"data":"","headers":[{"name":"a"}]}', "header"), (b'{"rollback_offset":4}', "member")):
        refused(node, "append", "--from-json", data=line, saying=["line 1", saying])
    refused(node, "append", "--from-json", "--key", "k", code=2, saying=["leave their options out"])
    taken = []
    for _ in range(40):  # a damaged line is refused, or read as Python reads it
        line = bytearray(lines_of([random_record(rng)]))
        line[rng.randrange(len(line) - 1)] = rng.choice(b'\\u0"{}[],:1a')
        done = run(node, "append", "--from-json", data=bytes(line), code=None)
        check(done.returncode in (0, 1), f"{line}: {done}")
        taken += [json.loads(line)] if done.returncode == 0 else []

    def decoded(row):
        if isinstance(row, list):
            return list(map(decoded, row))
        return {name.removesuffix("_base64"): base64.b64decode(value) if name.endswith("_base64") else
                value.encode() if isinstance(value, str) else decoded(value) if name == "headers" else value
                for name, value in row.items()}
    same(decoded(fields_of(run(node, "tail", "--json").stdout)), decoded(taken))


def other_forms_refuse_to_drop_a_field(cluster):
    node, place = cluster.start(), os.path.join(cluster.dir, "place")
    rows = {"a key": {"key": "k"}, "headers": {"headers": [{"name": "n", "value": "v"}]},
            "a null value": {"data": None}, "a producer's time": {"create_time_ns": 1}}
    lines = lines_of([{"data": "a\n"}, *({"data": "b\n"} | row for row in rows.values())])
    run(node, "append", "--from-json", data=lines)
    run(node, "append", data=b"no line")
    for offset, loss in enumerate(rows, 1):
        said = run(node, "tail", "--length-prefix", "--from", offset, code=1).stderr.decode()
        check(f"record {offset} has {loss}" in said and "--json" in said, said)
    for place_option in ("--bookmark", place), ("--consumer", "c"):
        same(run(node, "tail", "--length-prefix", *place_option, code=1).stdout, b"\2\0\0\0a\n")
        rest = map(json.loads, run(node, "tail", "--json", *place_option).stdout.splitlines())
        check(1 in [row["offset"] for row in rest], f"{place_option} has passed the refused record")
    same(run(node, "tail", "--length-prefix", "--values-only", "--from", 1, "--count", 1).stdout, b"\2\0\0\0b\n")
    node.stop()
    for options in (), ("--length-prefix",):
        check(b"record 1 has a key" in export(node, "default", *options, code=1).stderr, "the cause")
    check(b"record 5 is not one line" in export(node, "default", "--from", "5", code=1).stderr, "the cause")
    same(export(node, "default", "--from", "5", "--length-prefix").stdout, b"\7\0\0\0no line")
    same(export(node, "default", "--values-only").stdout, b"a\nb\nb\nb\nno line")


def aborted_records_stay_aborted(cluster):
    node = cluster.start()
    topic(node, "t", 1)
    for each in (record(TXN, "k:kept", 1), record(TXN, "k:aborted", 2), record(ABORT, producer=2),
                 record(TXN, "k:again", 2), record(COMMIT, producer=1), record(COMMIT, producer=2),
                 record(TXN, "k:open", 1)):
        put(node, each)
    same(ask(node, "tail-position", "t.0")["next_offset"], 7)
    node.stop()
    same([row["data"] for row in fields_of(export(node, "t.0", "--json").stdout)], ["kept", "again", "open"])


TESTS = [
    ("json keeps every field", json_keeps_everything, settings(1)),
    ("malformed json is refused", malformed_json_is_refused, settings(1)),
    ("the other forms refuse to drop a field", other_forms_refuse_to_drop_a_field, settings(1)),
    ("an export has no aborted record and no marker", aborted_records_stay_aborted, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
