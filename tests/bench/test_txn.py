#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""logbench txn reports figures that fit each other, and leaves nothing behind (TAP).
No speed is required here. Usage: test_txn.py LOGBENCH"""
import math
import sys
import tempfile

from runs import check, measured, run
import tap

SHORT = ("--idle", "block", "--net", "udp", "--seconds", "0.3", "--warm", "0.1", "--in-flight", "64")


def figures(folder):
    seen = measured(folder, "txn", "--runs", "2", *SHORT)
    check((seen["nodes"], seen["logs"], seen["size"], seen["inflight"]) == (3, 2, 64, 64), f"{seen}")
    check(math.isclose(seen["latency_ratio"], seen["transaction_us"]["p50"] / seen["append_us"]["p50"]), f"{seen}")
    check(seen["transactions_per_s"] > 0 and
          math.isclose(seen["rate_ratio"], seen["transactions_per_s"] / seen["appends_per_s"]), f"{seen}")
    check(seen["resolved_us"]["count"] == 2 and math.isclose(
        seen["resolved_max_timeouts"], seen["resolved_us"]["max"] / 1000 / seen["election_timeout_ms"]), f"{seen}")


def table(folder):
    text = run(folder, "txn", "--runs", "1", *SHORT).stdout
    check("one in flight" in text and "64 in flight" in text and "election timeouts" in text, text)


def refused(folder):
    for words, says in ((("--local", "1"), "3, 5 or 7 nodes"), (("--ack", "replicated"), "--ack is not for txn")):
        done = run(folder, "txn", *words, code=(2,))
        check(says in done.stderr, f"{words}: {done.stderr}")


if __name__ == "__main__":
    sys.exit(tap.run_tests([refused, figures, table],
                           lambda: tempfile.TemporaryDirectory(prefix="leat-test-bench-", dir="/var/tmp")))
