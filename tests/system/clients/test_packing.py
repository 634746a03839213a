#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The records of batches and transactions share frames (ADR 0123)."""
import os
import sys
from itertools import groupby

import folders  # noqa: F401
from cluster import run_tests
from members import create, run, settings
from test_owners import ABORT, COMMIT, FIRST, TXN, put, record, same, values
from test_topics import records, topic


def frames(rows):
    return [len(list(group)) for _, group in groupby(row["position"] for row in rows)]


def transaction(node, log, texts):
    run(node, "txn", data="".join(f"{log}\t{text}\n" for text in texts).encode())
    rows = records(node, "--log", log, "-n", len(texts))
    same([row["data"].rstrip("\n") for row in rows], texts)
    return frames(rows)


def transactions_are_packed(cluster):
    node, texts = cluster.start(), [str(i) * (1 + i % 9) for i in range(130)]
    create(node, "a")
    same(transaction(node, "a", texts), [64, 64, 2])
    same(transaction(node, "a", ["a", "b", "c" * 20000, "d" * 9000, "e" * 9000, "f"]), [2, 1, 1, 2])
    before = records(node, "--log", "a")
    cluster.power_cycle()
    same(records(cluster.leader(), "--log", "a", "--from", 10), before[10:])


def verdicts_divide_frames(cluster):
    node = cluster.start()
    topic(node, "t", 1, "--compact", "--compact-lag", "0s")
    batch = [record(FIRST | TXN, "1:a"), record(TXN, "2:b"), record(TXN, "3:c"), record(TXN, "1:X", 2),
             record(TXN, "2:Y", 2), record(0, "4:d"), record(0, "5:e")]
    same(put(node, *batch), 7)
    same(put(node, record(ABORT, producer=2), record(COMMIT)), 9)
    same(frames(records(node, "--topic", "t")), [1, 2, 2])
    same([values(node, "--consumer", "c", "--count", 2) for _ in range(2)], ["ab", "cd"])
    run(node, "backup", dest := os.path.join(cluster.dir, "backup"))
    run(node, "topic", "compact", "t")
    same(values(node), "abcde")
    run(node, "topic", "rm", "t", "--yes")
    run(node, "restore", dest, "--topic", "t")
    same([values(node), values(node, "--consumer", "c")], ["abcde", "e"])


if __name__ == "__main__":
    sys.exit(run_tests([("transactions are packed", transactions_are_packed, settings(1)),
                        ("verdicts divide a batch's frames", verdicts_divide_frames, settings(1))]))
