# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of transactions: the client transact.c, and checks of what logs hold."""
import collections
import json
import os
import select
import subprocess

from cluster import BUILD, PATIENCE, check
from members import run, until

PROGRAMS = os.path.join(BUILD, "tests", "system")


class Client:
    def __init__(self, node, user=None, ring=0, programs=PROGRAMS):
        enter = [] if user is None else ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
        self.process = subprocess.Popen([*enter, os.path.join(programs, "transact"), node.socket, str(ring)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.asked = None
        node.cluster.helpers.append(self.process)

    def send(self, *words):
        self.asked = " ".join(map(str, words))
        self.process.stdin.write(self.asked.encode() + b"\n")

    def has_answered(self, seconds=0):
        return bool(select.select([self.process.stdout], [], [], seconds)[0])

    def answer(self, error="OK"):
        """`error` is the name that is expected; None allows any."""
        check(self.has_answered(60 * PATIENCE), f"no answer to '{self.asked}'")
        line = self.process.stdout.readline()
        check(line, f"the client ended at '{self.asked}'")
        answer = json.loads(line)
        check(error in (None, answer["error"]), f"'{self.asked}': expected {error}: {answer}")
        return answer

    def call(self, *words, error="OK"):
        self.send(*words)
        return self.answer(error)

    def build(self, records, expect=None):
        """`records` is a list of (log, text) or (log, text, bytes). `expect` maps logs to offsets."""
        self.call("begin")
        for record in records:
            self.call("add", *record)
        for log, offset in (expect or {}).items():
            self.call("expect", log, offset)

    def commit(self, records, expect=None, error="OK"):
        self.build(records, expect)
        return self.call("commit", error=error)

    def offsets(self):
        """Waits for the last transaction. Maps each of its logs to its first offset."""
        return {log: offset for log, _, offset in self.call("wait")["parts"]}

    def stop_stream(self):
        self.send("abort")
        ended = self.answer()
        self.answer()
        return ended


def texts(node, log):
    """All records up to the tail. Their offsets must be consecutive."""
    run(node, "tail-position", log)
    rows = [json.loads(line) for line in run(node, "tail", log, "--json").stdout.splitlines()]
    check(all(row["offset"] == rows[0]["offset"] + i for i, row in enumerate(rows)), f"log {log} has a gap")
    return [row["data"] for row in rows]


def instant(time_ns):
    """For --until."""
    return f"{time_ns // 10**9}.{time_ns % 10**9:09}"


def undecided(node, log):
    return (node.state(log) or {}).get("undecided_transactions")


def forgotten(nodes):
    """Waits until no replica has a row."""
    until(lambda: all(log["transactions"] == 0 for node in nodes for log in node.answer()["logs"]),
          "every transaction to be forgotten")


def whole_streams(logs):
    """`logs` has the texts of each log that the command `stream` wrote to. Every transaction must be whole,
    and each client's records must be in its order. Returns the transactions' names."""
    counts = collections.Counter()
    for records in logs:
        last = {}
        for text in records:
            name, number, *plain = text.split(".")
            place = int(number), len(plain)
            check(place >= last.get(name, place), f"{text} follows {last.get(name)}")
            last[name] = place
            counts[text] += not plain
    partial = {text: count for text, count in counts.items() if count not in (0, 3)}
    check(not partial, f"{len(partial)} partial transactions: {list(partial.items())[:10]}")
    return {text for text, count in counts.items() if count}
