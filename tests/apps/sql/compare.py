#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs generated statements in leat-sql and in MySQL. leat-sql must give the same answer, or an error.

    LEAT_BUILD=$PWD/build-test/plain tests/apps/sql/compare.py --statements 1000000 --results FILE

A difference is printed with its seed. `--seed N --statements 1` repeats that case alone.
FILE gets a line for each seed. A run with the same FILE continues, and repeats the seeds that differed.
"""
import argparse
import json
import os
import re
import sys
from collections import Counter

import required
from clients import connect, new_database, rows
from gateways import check, run_gateway_tests, start_gateways
from generator import Case
from oracle import Client, MySQL

STATEMENTS_PER_CASE = 300
STATEMENTS_PER_BATCH = 100
GATEWAY_OPTIONS = "--idle-write-ms", "3600000"  # a transaction waits while MySQL answers
# These plans convert a value to the type of the column that it is looked up in, and give wrong rows if it does not fit.
MYSQL_OPTIONS = ("--optimizer-switch=materialization=off,semijoin=off",
                 "--sql-mode=STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ZERO_DATE,NO_ZERO_IN_DATE")
# A server may skip an expression whose value it does not need, and then does not meet these errors.
EVALUATION_ERRORS = {1690, 1365}
NEGATIVE_ZERO = re.compile(rb"-(?=0(\.0*)?$)")


def without_negative_zero(value):
    """MySQL can show a DECIMAL zero with a sign."""
    return value[1:] if isinstance(value, bytes) and NEGATIVE_ZERO.match(value) else value


def batches(statements):
    """A batch is prepared before any of it runs, so it ends with a change of the schema or the session."""
    batch = []
    for statement in statements:
        batch.append(statement)
        if len(batch) == STATEMENTS_PER_BATCH or statement.sql.startswith(("SET", "DROP", "CREATE", "ALTER")):
            yield batch
            batch = []
    yield batch


def mismatch(mine, theirs, is_ordered):
    """How two replies differ, or None."""
    if isinstance(mine, int):
        return None if mine == theirs else f"leat-sql changes {mine} rows, MySQL {theirs}"
    if mine.packets == theirs.packets and (not mine.is_binary or mine.fields() == theirs.fields()):
        return None
    mine, theirs = mine.values(), theirs.values()
    if mine == theirs:
        return None
    mine, theirs = ([tuple(map(without_negative_zero, row)) for row in result] for result in (mine, theirs))
    if Counter(mine) != Counter(theirs):
        mine, theirs = list(Counter(mine) - Counter(theirs))[:2], list(Counter(theirs) - Counter(mine))[:2]
    elif mine == theirs or not is_ordered:
        return None
    return f"leat-sql gives {mine}, MySQL {theirs}"


class Comparison:
    def __init__(self, leat, mysql):
        self.leat, self.mysql = Client(leat), Client(mysql)
        self.counts, self.refusals, self.differences = Counter(), Counter(), []
        self.autocommits = True

    def answers(self, client, batch, refused=()):
        """The outcome of each statement, and the table that it changes. The changes in `refused` are undone."""
        begin, undo = ("BEGIN", "ROLLBACK") if self.autocommits else ("SAVEPOINT refused", "ROLLBACK TO refused")
        requests = {}
        for i, statement in enumerate(batch):
            is_undone = i in refused and statement.changes and not statement.sql.startswith("ALTER")  # which commits
            if is_undone:
                requests[i, "begin"] = begin, None
            is_bound = client is self.leat or statement.reference is None
            requests[i, "outcome"] = ((statement.sql, statement.parameters) if is_bound else
                                      (statement.reference, statement.parameters and []))
            if is_undone:
                requests[i, "undo"] = undo, None
            if statement.changes:
                requests[i, "table"] = f"SELECT * FROM {statement.changes} ORDER BY id", None
        replies = dict(zip(requests, client.run_all(list(requests.values()))))
        for (_, step), reply in replies.items():
            if step != "outcome" and isinstance(reply, Exception):
                raise reply
        return [(replies[i, "outcome"], replies.get((i, "table"))) for i in range(len(batch))]

    def difference_in(self, statement, mine, theirs):
        if isinstance(mine, Exception):
            self.counts["errors in both" if isinstance(theirs, Exception) else "refused"] += 1
            if not isinstance(theirs, Exception):
                self.refusals[mine.args[1][:70]] += 1
        elif isinstance(theirs, Exception):
            if statement.changes or theirs.args[0] not in EVALUATION_ERRORS:
                return f"leat-sql succeeds, MySQL gives {theirs}"
            self.counts["skipped an error"] += 1
        elif not statement.sql.startswith("ALTER") and (difference := mismatch(mine, theirs, statement.is_ordered)):
            return difference
        else:
            self.counts["equal"] += 1
        return None

    def run_case(self, seed):
        self.autocommits = seed % 4 == 1  # the other cases are long transactions, which is faster
        for client in self.leat, self.mysql:
            client.query(f"SET autocommit = {self.autocommits}")
        for batch in batches(Case(seed).statements(STATEMENTS_PER_CASE)):
            of_leat = self.answers(self.leat, batch)
            refused = {i for i, (outcome, _) in enumerate(of_leat) if isinstance(outcome, Exception)}
            of_mysql = self.answers(self.mysql, batch, refused)
            for statement, (mine, my_table), (theirs, their_table) in zip(batch, of_leat, of_mysql):
                self.counts["statements"] += 1
                self.counts["prepared"] += statement.parameters is not None
                difference = self.difference_in(statement, mine, theirs)
                if not difference and statement.changes and (difference := mismatch(my_table, their_table, True)):
                    difference = "afterwards " + difference
                if difference:
                    self.differences.append(f"seed {seed}: {statement.sql} {statement.parameters or ''}: {difference}")
                    print(f"# {self.differences[-1]}", flush=True)
                    if statement.changes:
                        return
        check(self.leat.query("PRAGMA integrity_check") == [(b"ok",)], f"seed {seed}: the database is damaged")

    def run_required(self) -> None:
        """Here a refusal is a difference, and so is another error."""
        for request in required.requests():
            (mine,), (theirs,) = self.leat.run_all([request]), self.mysql.run_all([request])
            errors = [reply.args if isinstance(reply, Exception) else (None,) for reply in (mine, theirs)]
            if any(error[0] != required.ERRORS.get(request[0]) for error in errors):
                self.differences.append(f"{request[0][:200]} {request[1]}: leat-sql and MySQL give {errors}")
            elif not errors[0][0] and (difference := mismatch(mine, theirs, True)):
                self.differences.append(f"{request[0][:200]} {request[1]}: {difference}")

    def record_case(self, seed, file):
        counts, refusals, known = self.counts.copy(), self.refusals.copy(), len(self.differences)
        self.run_case(seed)
        print(json.dumps({"seed": seed, "counts": self.counts - counts, "refusals": self.refusals - refusals,
                          "differences": self.differences[known:]}), file=file, flush=True)

    def run(self, seed, statements, results=os.devnull):
        with open(results, "a+", encoding="utf-8") as file:
            file.seek(0)
            passed = {case["seed"]: case for case in map(json.loads, file) if not case["differences"]}
            while self.counts["statements"] < statements and len(self.differences) < 1000:
                if seed in passed:
                    self.counts.update(passed[seed]["counts"])
                    self.refusals.update(passed[seed]["refusals"])
                else:
                    self.record_case(seed, file)
                seed += 1
        print(f"# {dict(self.counts)}\n# refused: {self.refusals.most_common(8)}", flush=True)
        return self


def start(cluster):
    gateway = start_gateways(cluster, "sql", *GATEWAY_OPTIONS)[0]
    mysql = MySQL(cluster, *MYSQL_OPTIONS)
    new_database(gateway)
    rows(mysql.connect(None), "CREATE DATABASE db")
    return Comparison(connect(gateway), mysql.connect())


def agree(cluster, seed, statements, results=os.devnull):
    comparison = start(cluster)
    comparison.run_required()
    comparison.run(seed, statements, results=results)
    check(not comparison.differences,
          "\n".join([f"{len(comparison.differences)} differences", *comparison.differences[:5]]))
    # Errors are always allowed, so a server that refuses much would pass without showing anything.
    check(comparison.counts["equal"] > 0.85 * comparison.counts["statements"], comparison.counts)
    check(comparison.counts["refused"] < 0.02 * comparison.counts["statements"], comparison.refusals)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="of the first case")
    parser.add_argument("--statements", type=int, default=2000)
    parser.add_argument("--results", default=os.devnull, metavar="FILE", help="use a new one for each build")
    options = parser.parse_args()
    del sys.argv[1:]
    sys.exit(run_gateway_tests([(f"{options.statements} generated statements give MySQL's answers",
                                 lambda cluster: agree(cluster, **vars(options)), {"count": 1})]))
