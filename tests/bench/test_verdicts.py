#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How bench/compare.sh --set streams and bench/ab.py judge given figures (TAP)."""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
BENCH = os.path.join(HERE, "..", "..", "bench")
sys.path[:0] = [os.path.dirname(HERE), BENCH, os.path.join(BENCH, "compare")]
import ab  # noqa: E402
import streams  # noqa: E402
import tap  # noqa: E402


def rounds(rate, *p50s):
    return [{"rate": rate, "p50": p50, "p99": p50, "p99.9": p50, "cores": 1} for p50 in p50s]


def ratios_are_taken_within_a_round(_):
    text = streams.report({("leat-durable", streams.STEADY.name): rounds(100_000, 1, 20, 3),
                           ("leat-udp", streams.STEADY.name): rounds(100_000, 5, 50, 5),
                           ("aeron-durable", streams.STEADY.name): rounds(100_000, 10, 100, 10)})
    assert "| 3 (1 to 20) | 10 (10 to 100) | at most 0.3 | 0.2 (0.1 to 0.3) | yes | 0.5 (0.5 to 0.5) |" in text, text


def an_overloaded_system_has_no_latency_and_no_verdict(_):
    text = streams.report({("leat-durable", streams.STEADY.name): rounds(100_000, 1),
                           ("aeron-durable", streams.STEADY.name): rounds(60_000, 777)})
    assert "| overloaded |" in text and "777" not in text and "| yes |" not in text, text


def each_target_names_rows_that_its_systems_run(_):
    for target in streams.TARGETS:
        for kind, row, _ in (target.ours, target.yardstick):
            assert row == streams.ALONE or row in [point.name for point in kind.points], target.title


def a_bound_finds_a_loss_within_the_spread(_):
    old, new = [100, 200, 300], [80, 160, 240]
    assert ab.judge(old, new, True)[1] == "within the spread"
    assert ab.judge_rounds(old, new, True, 10)[1] == "LOSS"
    assert ab.judge_rounds(old, new, False, 10)[1] == "gain"
    assert ab.judge_rounds(old, new, True, 25)[1] == "within the bound"


if __name__ == "__main__":
    sys.exit(tap.run_tests([ratios_are_taken_within_a_round, an_overloaded_system_has_no_latency_and_no_verdict,
                            each_target_names_rows_that_its_systems_run, a_bound_finds_a_loss_within_the_spread]))
