#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Is it slower than before? Builds two commits side by side and runs logbench on them in turns, A B B A, so that
what the machine does meanwhile falls on both. Prints for each figure the medians, the spread of both, and the
verdict: a loss is one when the median of either lies outside what the other showed.

  bench/ab.py HEAD~10 HEAD
  bench/ab.py origin/main . --rounds 9       "." is the source as it lies here, with what is not committed

A directory that holds a build (bench/logbench in it) is taken as it is. Nothing else should run meanwhile.
"""
import argparse
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
# what is run, and of that: figure, its place in logbench's object, whether more is better
RUNS = [
    (["--ack", "durable", "--inflight", "1"], [("durable, 1 in flight: p50, us", ("latency_us", "p50"), False)]),
    (["--ack", "durable", "--inflight", "1024"], [("durable, 1,024 in flight: appends/s", ("appends_per_s",), True)]),
    (["--ack", "replicated", "--inflight", "1"],
     [("replicated, 1 in flight: p50, us", ("latency_us", "p50"), False)]),
    (["--ack", "replicated", "--inflight", "1024"],
     [("replicated, 1,024 in flight: appends/s", ("appends_per_s",), True),
      ("the same: us of cpu an append", ("cpu_us_per_append",), False)]),
]
WIDE_RUNS = [
    (["--ack", "durable", "--inflight", "16"], [("durable, 16 in flight: appends/s", ("appends_per_s",), True)]),
    (["--ack", "durable", "--inflight", "4096"], [("durable, 4,096 in flight: appends/s", ("appends_per_s",), True)]),
    (["--ack", "replicated", "--inflight", "4096"],
     [("replicated, 4,096 in flight: appends/s", ("appends_per_s",), True)]),
    (["--ack", "durable", "--inflight", "4096", "--size", "288", "--rate", "100000"],
     [("durable, 288 B at 100,000/s: p50, us", ("latency_us", "p50"), False)]),
    (["--ack", "replicated", "--inflight", "4096", "--size", "288", "--rate", "100000"],
     [("replicated, 288 B at 100,000/s: p50, us", ("latency_us", "p50"), False)]),
    (["--ack", "durable", "--inflight", "4096", "--size", "1024"],
     [("durable, 1 KiB, 4,096 in flight: appends/s", ("appends_per_s",), True)]),
    (["--ack", "durable", "--inflight", "4096", "--logs", "256"],
     [("durable, 256 logs, 4,096 in flight: appends/s", ("appends_per_s",), True)]),
]


class Refused(Exception):
    pass


def stop(number, _frame):
    raise Refused(signal.Signals(number).name)


def call(command, cwd=None, warns=False):
    """What it prints. `warns`: what it says on standard error is passed on though it succeeds."""
    done = subprocess.run(command, cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        said = (done.stderr or done.stdout).strip()[-500:] or "it says nothing: did nothing end in the time given?"
        raise Refused(f"{' '.join(command[:4])}: exit status {done.returncode}: {said}")
    if warns:
        sys.stderr.write(done.stderr)
    return done.stdout


class Side:
    """One of the two: a build of its own, unless it is one already."""

    def __init__(self, name, letter, scratch):
        self.name = name
        if os.path.isfile(os.path.join(name, "bench", "logbench")):
            self.build = os.path.abspath(name)
            return
        self.build = os.path.join(scratch, "build-" + letter)
        source = ROOT
        if name != ".":
            commit = call(["git", "-C", ROOT, "rev-parse", "--verify", name + "^{commit}"]).strip()
            source = os.path.join(scratch, "source-" + letter)
            os.mkdir(source)
            archive = os.path.join(scratch, letter + ".tar")
            call(["git", "-C", ROOT, "archive", "-o", archive, commit])
            call(["tar", "-xf", archive, "-C", source])
            self.name = f"{name} ({commit[:12]})"
        print(f"{letter}: building {self.name}", file=sys.stderr, flush=True)
        call(["meson", "setup", self.build, source, "-Dbuildtype=debugoptimized"])
        call(["ninja", "-C", self.build, "tools/leat", "tools/leatd", "bench/logbench"])

    def run(self, options, seconds, directory):
        out = call([os.path.join(self.build, "bench", "logbench"), "append", "--local", "3", "--size", "64",
                    "--clients", "1", "--seconds", str(seconds), "--no-limits", "--directory", directory, "--quiet",
                    "--json", *options])
        figures = json.loads(out)
        if figures["errors"] or not figures["appends"]:
            raise Refused(f"{self.name}: {figures['errors']} errors in {figures['appends']} appends")
        return figures


def take(figures, place):
    for key in place:
        figures = figures[key]
    return figures


def judge(old, new, more_is_better):
    """Returns the change in percent (more is more) and the verdict."""
    before, after = statistics.median(old), statistics.median(new)
    change = (after / before - 1) * 100
    fell, rose = after < min(old) and before > max(new), after > max(old) and before < min(new)
    if fell or rose:
        return change, "gain" if rose == more_is_better else "LOSS"
    return change, "within the spread"


def judge_rounds(old, new, more_is_better, bound):
    """Like judge(), by the median of the ratios within each round. A loss is a change beyond `bound` percent."""
    change = (statistics.median(after / before for before, after in zip(old, new)) - 1) * 100
    if abs(change) <= bound:
        return change, "within the bound"
    return change, "gain" if (change > 0) == more_is_better else "LOSS"


def show(values):
    return f"{statistics.median(values):>12,.2f}  ({min(values):,.2f} to {max(values):,.2f})"


def measure(sides, given, scratch):
    """Returns by figure: the values of both sides."""
    values = {name: ([], []) for _, figures in given.runs for name, _, _ in figures}
    idle = ["--idle", given.idle] if given.idle else []
    for turn in range(given.rounds):
        for options, figures in given.runs:
            for number in (turn % 2, 1 - turn % 2):
                os.sync()  # the previous run's deletions stall the disk
                done = sides[number].run(options + idle, given.seconds, scratch)
                for name, place, _ in figures:
                    values[name][number].append(take(done, place))
        print(f"round {turn + 1} of {given.rounds}", file=sys.stderr, flush=True)
    return values


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="Exit status: 0 no loss, 1 a loss beyond the spread, 2 could not measure.")
    parser.add_argument("old")
    parser.add_argument("new")
    parser.add_argument("--rounds", type=int, default=5, metavar="N", help="of all, on both (default 5)")
    parser.add_argument("--seconds", type=float, default=2, metavar="S", help="of a single run (default 2)")
    parser.add_argument("--directory", default="/var/tmp", metavar="DIR", help="on a real disk (default %(default)s)")
    parser.add_argument("--wide", action="store_true", help="also fixed rates, deep windows, 1 KiB and 256 logs")
    parser.add_argument("--idle", metavar="MODE", help="logbench's --idle for both (default: each side's own)")
    parser.add_argument("--bound", type=float, metavar="PERCENT",
                        help="a loss is a median change within the rounds beyond this, whatever the spread")
    given = parser.parse_args()
    given.runs = RUNS + WIDE_RUNS if given.wide else RUNS
    if given.rounds < 3:
        parser.error("--rounds is 3 at least: there is no spread without")
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, stop)
    scratch = tempfile.mkdtemp(prefix="leat-ab-", dir=given.directory)
    try:
        sides = [Side(given.old, "A", scratch), Side(given.new, "B", scratch)]
        values = measure(sides, given, scratch)
    except Refused as error:
        print(f"ab: {error}", file=sys.stderr)
        return 2
    finally:
        shutil.rmtree(scratch, ignore_errors=True)
    lost = False
    print(f"A: {sides[0].name}\nB: {sides[1].name}\n{given.rounds} rounds, A B B A, {given.seconds:g} s each; median "
          "(least to most)")
    for name, _, more_is_better in (figure for _, figures in given.runs for figure in figures):
        old, new = values[name]
        change, verdict = (judge(old, new, more_is_better) if given.bound is None
                           else judge_rounds(old, new, more_is_better, given.bound))
        lost = lost or verdict == "LOSS"
        print(f"{name}\n  A {show(old)}\n  B {show(new)}  {change:+.1f} %: {verdict}")
    return 1 if lost else 0


if __name__ == "__main__":
    sys.exit(main())
