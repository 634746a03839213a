#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The paired sets of bench/compare.sh with given figures: pairing, agreement, the chart and the options (TAP)."""
import json
import subprocess
import sys
import xml.etree.ElementTree as xml
from pathlib import Path

COMPARE = Path(__file__).resolve().parents[2] / "bench/compare"
sys.path[:0] = [str(Path(__file__).resolve().parents[1]), str(COMPARE)]
import agree  # noqa: E402
import latency_chart  # noqa: E402
import paired_sets  # noqa: E402
import pairs  # noqa: E402
import tap  # noqa: E402


def window(rate: float, p50: float = 1, stolen_ms: float = 0) -> dict[str, float]:
    return {"rate": rate, "p50": p50, "p99": 2 * p50, "p99.9": 4 * p50, "stolen_ms": stolen_ms, "repeats": 0}


def run(script: str, *words: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run([COMPARE / script, *map(str, words)], capture_output=True, text=True, check=False)


def sides_alternate_and_disturbed_windows_are_repeated(_: str) -> None:
    script = (window(i, stolen_ms=stolen) for i, stolen in enumerate([50, 60, 0, 90, 70, 80, 99, 0]))
    seen = pairs.alternate({"a": script.__next__, "b": script.__next__}, 2)
    assert {name: [(one["rate"], one["repeats"]) for one in seen[name]] for name in seen} == {
        "a": [(0, 0), (4, 3)], "b": [(2, 1), (7, 0)]}, seen
    assert "4 windows, after 4 repeats. 1 still" in pairs.report([pairs.row_of("r", seen, ["rate"])], {})


def ratios_are_taken_within_a_pair(_: str) -> None:
    row = pairs.row_of("r", {"a": [window(n, n) for n in (10, 200, 30)], "b": [window(n, n) for n in (10, 100, 10)]},
                       ["rate", "p50"])
    text = pairs.report([row], {("r", "rate"): 1.5, ("r", "p50"): 1.5})
    assert "| a: 30 | b: 10 | 2 (1 to 3) | at least 1.5 | yes |" in text and "| at most 1.5 | no |" in text, text


def a_saturated_side_has_no_latency_and_no_verdict(_: str) -> None:
    row = pairs.row_of("r", {"a": [window(99)], "b": [window(90, 777)]}, ["p50"], 100)
    text = pairs.report([row], {("r", "p50"): 1})
    assert "| a: 1 | b: saturated |" in text and "777" not in text and "yes" not in text, text


def runs_agree_within_the_bound(_: str) -> None:
    first = {("r", "rate"): 3.0, ("r", "p99"): .1}
    for rate, agrees in ((3.29, True), (3.31, False), (2.73, True), (2.72, False)):
        assert agree.judge(first, {("r", "rate"): rate, ("r", "p99"): .2}, ["rate"], 10)[1] == agrees, rate
    assert not agree.judge(first, {**first, ("r", "p99"): .2}, ["rate", "p99"], 10)[1]
    assert not agree.judge(first, {**first, ("other", "rate"): 1}, ["rate"], 10)[1], "only one run has the row"
    assert not agree.judge(first, first, ["cpu"], 10)[1], "nothing was compared"


def agreement_is_the_exit_status(folder: str) -> None:
    for status, (rate, ended_by) in enumerate(((3, None), (4, None), (3, "interrupted"))):
        row = pairs.row_of("r", {"a": [window(rate)], "b": [window(1)]}, ["rate"])
        Path(folder, str(status)).write_text(json.dumps({"ended_by": ended_by, "rows": [row]}), encoding="utf-8")
        assert run("agree.py", f"{folder}/0", f"{folder}/{status}").returncode == status


def the_chart_omits_and_names_saturated_loads(folder: str) -> None:
    rows = [{"level": level, "size": 288,
             **pairs.row_of("r", {"a": [window(rate, rate / 100)], "b": [window(min(rate, 100_000), 5000)]},
                            latency_chart.FIGURES, rate)}
            for level, rate in (("durable", 400_000), ("durable", 10_000), ("durable", 100_000), ("memory", 100_000))]
    path = Path(folder, "chart.svg")
    for drawn in (rows[:1], rows):
        latency_chart.draw(str(path), {"host": {"cores": 2}, "pairs": 1, "rows": drawn})
    lines = [[tuple(map(float, point.split(","))) for point in line.attrib["points"].split()]
             for line in xml.parse(path).findall("{*}polyline")]
    assert [len(line) for line in lines] == [3, 2] * 3, lines
    assert lines[0] == sorted(lines[0]) and lines[0][0][1] > lines[0][2][1] > lines[1][0][1], lines
    assert all(0 < x < latency_chart.WIDTH and latency_chart.TOP <= y <= latency_chart.BOTTOM
               for line in lines for x, y in line), lines
    assert "Aeron Cluster does not sustain 400k." in path.read_text(encoding="utf-8")


def each_target_names_a_row(_: str) -> None:
    assert all(row in chosen.ROWS and figure in pairs.TITLES
               for chosen in paired_sets.SETS.values() for row, figure in chosen.TARGETS)


def options_that_do_not_apply_are_refused(folder: str) -> None:
    for words, reason in (("--pairs 2", "need --set"), ("--set paired --pairs 0", "at least 1"),
                          ("--set paired --rows none", "durable-rate"), ("--set paired --rounds 2", "no --rounds"),
                          (f"--set paired --rows memory-rate --chart {folder}/a", "durable-10k")):
        done = run("compare.py", "--build", folder, "--only-options", *words.split())
        assert done.returncode == 2 and reason in done.stderr, done


if __name__ == "__main__":
    sys.exit(tap.run_tests([sides_alternate_and_disturbed_windows_are_repeated, ratios_are_taken_within_a_pair,
                            a_saturated_side_has_no_latency_and_no_verdict, runs_agree_within_the_bound,
                            agreement_is_the_exit_status, the_chart_omits_and_names_saturated_loads,
                            each_target_names_a_row, options_that_do_not_apply_are_refused]))
