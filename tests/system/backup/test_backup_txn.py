#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A backup holds each transaction wholly or not at all, and keeps keys and headers."""
import json
import os
import shutil
import struct
import sys
import time

import folders  # noqa: F401
from cluster import check, run_tests, slow, write_file
from relay import crc32c
from members import MIB, ask, create, lead, run, settings, until
from control_relay import Relay
from test_backup import another, rows, verify
from transactions import Client, instant, texts, whole_streams

NAMES = "a", "b", "c"
SECOND = 10**9


def restored(node, dest, names, *options):
    """Returns the records of each log and the warnings. Deletes the logs again."""
    warnings = run(node, "restore", dest, "--log", ",".join(names), *options).stderr.decode()
    logs = [texts(node, name) for name in names]
    again = ask(node, "restore", dest, "--log", ",".join(names), *options)
    check(all(row["copied_records"] == 0 for row in again["logs"]), f"a second restore: {again}")
    for name in names:
        run(node, "log", "rm", name, "--yes")
    return logs, warnings


def under_load(cluster, window):
    """Three clients on three leaders order their transactions differently in each log. The second run has no cut."""
    cluster.start()
    one = cluster.nodes[0]
    dest = os.path.join(cluster.dir, "backup")
    logs = [create(one, name) for name in NAMES]
    for node, log in zip(cluster.nodes, logs):
        lead(node, log)
    clients = [Client(node) for node in cluster.nodes]
    for number, client in enumerate(clients):
        client.send("stream", f"n{number}", 0, window, *logs)
    runs, moments = [], []
    for node in cluster.nodes:
        goal = one.now(logs[0])["next_offset"] + 300
        until(lambda: one.now(logs[0])["next_offset"] > goal, "more transactions")
        moments.append(time.time_ns())
        before = [ask(node, "tail-position", log)["next_offset"] for log in logs]
        copied = rows(json.loads(Relay(node, has_no_cut=node.id == 2).backup(dest, "--json").stdout))
        check(all(copied[name]["next_offset"] >= end for name, end in zip(NAMES, before)), f"{before} {copied}")
        runs.append((shutil.copytree(dest, f"{dest}{node.id}"), copied))
    for client in clients:
        client.stop_stream()
    source = [texts(one, log) for log in logs]
    check("intact" in verify(dest), "verify")
    with another(1) as new:
        for path, copied in runs:
            found, warnings = restored(new.nodes[0], path, NAMES)
            print(f"# {len(whole_streams(found))} transactions; offsets moved: {'lower offsets' in warnings}")
            for name, records, original in zip(NAMES, found, source):
                end = len(records) if "lower offsets" not in warnings else copied[name]["next_offset"]
                check(end >= copied[name]["next_offset"] and records[:end] == original[:end], f"log {name}")
        counts = [len(whole_streams(restored(new.nodes[0], dest, NAMES, "--until", instant(moment))[0]))
                  for moment in moments]
        check(counts == sorted(counts) and counts[0] < counts[-1], f"transactions up to three moments: {counts}")


def keys(cluster):
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    a, b = create(node, "a"), create(node, "b")
    client = Client(node)
    for number in range(2):
        client.build([(a, "plain")])
        client.call("message", a, f"key{number}", "value")
        client.call("message", b, "other", "value")
        client.call("commit")
        run(node, "backup", dest)
    with another(1) as new:
        at = new.nodes[0]
        run(at, "restore", dest)
        reader = Client(at)
        found = [reader.call("describe", a, offset) for offset in range(4)]
        check([(row.get("key"), row.get("header")) for row in found] ==
              [(None, None), ("key0", "name=key0"), (None, None), ("key1", "name=key1")], f"{found}")
        check(texts(at, a) == ["plain", "value"] * 2, "the values")
        client.commit([(a, "later"), (b, "later")])
        run(node, "backup", dest, "--log", "a")
        warnings = run(at, "restore", dest).stderr.decode()
        check("log 'b' was copied before log 'a'" in warnings, f"logs of different runs: {warnings}")


# ---- backups that the test writes, to choose the order and the times of parts ----

def write_backup(dest, logs, ends=None):
    """`logs` maps names to lists of (time, text), with a chunk for each. A text in upper case names a transaction."""
    os.mkdir(dest)
    entries = []
    for log, (name, records) in enumerate(logs.items(), 2):
        chunks = []
        for offset, (time_ns, text) in enumerate(records):
            part = struct.pack("<24sI", text.encode(), 1) if text.isupper() else b""
            data = struct.pack("<QI", time_ns, len(text) | bool(part) << 30) + part + text.encode()
            write_file(os.path.join(dest, f"log-{log}-{offset:020}.chunk"), data, "wb")
            chunks.append({"records": 1, "bytes": len(data), "crc32c": crc32c(data)})
        entries.append({"log": log, "name": name, "segment": MIB, "replication_factor": 7, "created_ns": 1,
                        "owner": os.geteuid(), "copied_ns": time.time_ns(), "last_time_ns": records[-1][0],
                        "end_offset": ends[name] if ends else len(records), "transactions": True,
                        "open_end": bool(ends), "chunks": chunks})
    rest = json.dumps({"format": 2, "finished_ns": time.time_ns(), "logs": entries})[1:]
    write_file(os.path.join(dest, "manifest.json"), f'{{"crc32c":"{crc32c(rest.encode()):08x}",{rest}')


def divided(cluster):
    node = cluster.start()
    start = (time.time_ns() // SECOND - 100) * SECOND

    def restores(title, logs, until_ms=None, ends=None):
        dest = os.path.join(cluster.dir, title)
        write_backup(dest, {name: [(start + ms * 10**6, text) for ms, text in records]
                            for name, records in logs.items()}, ends)
        found, warnings = restored(node, dest, list(logs), *(("--until", instant(start + until_ms * 10**6))
                                                             if until_ms else ()))
        return [" ".join(records) for records in found], "lower offsets" in warnings

    chain = {"a": [(1, "T"), (2, "x"), (3, "U"), (4, "V")], "b": [(1, "T"), (3, "V"), (4, "y"), (4, "W")],
             "c": [(2, "z"), (4, "W"), (9, "U")]}
    found = restores("chain", chain, until_ms=5)
    check(found == (["T x", "T", "z"], False), f"U takes V with it, and V takes W: {found}")
    late = {"a": [(1, "T"), (2000, "x"), (9000, "y")], "b": [(3000, "z"), (8000, "later"), (9000, "T")]}
    found = restores("late", late, until_ms=5000)
    check(found == (["T x", "z T"], True), f"a transaction that was long undecided is completed: {found}")
    crossed = {"a": [(1, "T"), (2, "U"), (3, "V"), (4, "X"), (5, "W")],
               "b": [(1, "U"), (2, "W"), (3, "X"), (4, "T"), (5, "Y"), (6, "V")]}
    found = restores("open", crossed, ends={"a": 3, "b": 2})
    check(found == (["T U V W", "U W T V"], True), f"an open end: {found}")


TESTS = [
    (slow("backups under transactions"), lambda cluster: under_load(cluster, 2), settings()),
    (slow("backups under pipelined transactions"), lambda cluster: under_load(cluster, 64), settings()),
    ("keys and headers are kept, and logs of different runs are reported", keys, settings(1)),
    ("a restore drops or completes divided transactions", divided, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
