#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""logbench's grow, idle, rebuild and move report figures that fit each other, and leave nothing behind (TAP).
No speed is required here. Usage: test_members.py LOGBENCH"""
import math
import sys
import tempfile

from runs import check, measured, run
import tap

SHORT = ("--idle", "block", "--seconds", "1")


def grow(folder):
    seen = measured(folder, "grow", "--nodes", "5", "--runs", "1", *SHORT)
    check(seen["nodes"] == 5 and seen["net"] == "udp" and seen["errors"] == 0, f"{seen}")
    check(math.isclose(seen["ratio"], seen["appends_per_s"] / seen["three_nodes_appends_per_s"]), f"{seen}")


def idle(folder):
    seen = measured(folder, "idle", "--nodes", "4", "--logs", "8", *SHORT)
    check(6 < seen["copies"] <= 8, f"24 replicas and logs 0 and 1 on four nodes: {seen}")
    check(0 < seen["datagrams_per_s"] <= seen["messages_per_s"] < seen["payload_bytes_per_s"], f"{seen}")
    check(seen["private_mib"] > 0 and seen["shared_mib"] > 0, f"{seen}")


def rebuild(folder):
    seen = measured(folder, "rebuild", "--runs", "1", "--throttle", "20MiB", *SHORT)
    check(seen["errors"] == 0 and seen["log_bytes"] == 1 << 30, f"{seen}")
    check(math.isclose(seen["rebuild_ratio"], seen["rebuild_bytes_per_s"] / seen["disk_write_bytes_per_s"]), f"{seen}")
    check(math.isclose(seen["appends_ratio"], seen["rebuilding_appends_per_s"] / seen["appends_per_s"]), f"{seen}")
    check(0 < seen["throttled_bytes_per_s"] < seen["log_bytes"] / 2, f"{seen}")


def move(folder):
    seen = measured(folder, "move", "--runs", "2", "--idle", "block")
    check(seen["errors"] == 0, f"{seen}")
    for name in ("transfer_gap_us", "move_gap_us", "undisturbed_gap_us", "move_us"):
        check(seen[name]["count"] == 2 and seen[name]["p50"] > 0, f"{name}: {seen}")


def cache(folder):
    seen = measured(folder, "cache", "--length", "1", "--idle", "block")
    check(seen["first_append_s"] > 0 and seen["read_bytes_per_s"] > 0 and seen["disk_bytes"] < 64 << 20, f"{seen}")


def many(folder):
    seen = measured(folder, "many", "--idle-logs", "100", "--runs", "1", *SHORT)
    check(seen["idle_logs"] == 100 and seen["replica_bytes"] > 0 and seen["all"]["leaders"] > 0, f"{seen}")
    check(math.isclose(seen["restart_ratio"], seen["all"]["restart_s"] / seen["tenth"]["restart_s"]), f"{seen}")


def refused(folder):
    for words, says in ((("grow", "--nodes", "65"), "3 to 64"), (("grow", "--net", "memif"), "--net is not for grow"),
                        (("append", "--nodes", "9"), "--nodes is not for append"),
                        (("rebuild", "--length", "1,2"), "one --length"),
                        (("move", "--throttle", "1"), "not for move")):
        done = run(folder, *words, code=(2,))
        check(says in done.stderr, f"{words}: {done.stderr}")


if __name__ == "__main__":
    sys.exit(tap.run_tests([refused, grow, idle, move, rebuild, cache, many],
                           lambda: tempfile.TemporaryDirectory(prefix="leat-test-bench-", dir="/var/tmp")))
