#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""logbench adds loss, delay and a bottleneck (TAP). No speed is required here.
Usage: test_switch.py LOGBENCH"""
import sys
import tempfile

from runs import check, measured, run
import tap


def a_follower_appends_over_a_bad_network(folder):
    seen = measured(folder, "append", "--local", "3", "--net", "udp", "--loss", "5%", "--delay", "2ms", "--bottleneck",
                    "50", "--follower", "--size", "4000", "--in-flight", "64", "--seconds", "1", "--warm", "0",
                    "--no-limits")
    network = seen["network"]
    check((network["loss_percent"], network["delay_us"], network["bottleneck_mbit"]) == (5, 2000, 50), network)
    check(seen["latency_us"]["p50"] >= 8000, f"a forwarded append takes two round trips: {seen}")
    check(0 < seen["appends_per_s"] * 4000 * 8 <= 50e6, f"the bottleneck: {seen}")


def refused(folder):
    for words, says in ((("--loss", "1"), "--net udp"), (("--net", "udp", "--loss", "1,5"), "0 to 50"),
                        (("--net", "udp", "--delay", "1ms", "--workers", "2"), "one worker")):
        done = run(folder, "append", "--local", "3", *words, code=(2,))
        check(says in done.stderr, f"{words}: {done.stderr}")


if __name__ == "__main__":
    sys.exit(tap.run_tests([refused, a_follower_appends_over_a_bad_network],
                           lambda: tempfile.TemporaryDirectory(prefix="leat-test-bench-", dir="/var/tmp")))
