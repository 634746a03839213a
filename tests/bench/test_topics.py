#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""logbench topics reports figures that fit each other, and leaves nothing behind (TAP).
No speed is required here. Usage: test_topics.py LOGBENCH"""
import math
import sys
import tempfile

from runs import check, measured, run
import tap

SHORT = ("--idle", "block", "--net", "udp", "--seconds", "0.3", "--warm", "0.1", "--keys", "20000", "--runs", "1")


def figures(folder):
    seen = measured(folder, "topics", *SHORT)
    check(seen["keys"] == 20000 and seen["keeper_resident_bytes"] > 0, f"{seen}")
    check(seen["orphaned_pause_us"] > seen["lease_us"] / 2, f"a lease ended early: {seen}")
    check(math.isclose(seen["compaction_ratio"], seen["compaction_bytes_per_s"] / seen["disk_bytes_per_s"]), f"{seen}")
    check(math.isclose(seen["beside_ratio"], seen["appends_beside_per_s"] / seen["appends_alone_per_s"]), f"{seen}")


def table(folder):
    text = run(folder, "topics", "--local", "1", *SHORT).stdout
    check("partitions pause" in text and "20000 keys" in text and "during a compaction" in text, text)


if __name__ == "__main__":
    sys.exit(tap.run_tests([figures, table],
                           lambda: tempfile.TemporaryDirectory(prefix="leat-test-bench-", dir="/var/tmp")))
