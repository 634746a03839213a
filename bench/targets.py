#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What Leat is to reach, and what it reaches on this machine: each target beside what was measured, in rounds that
go over all of them in turn, so that what the machine does meanwhile falls on all. Three nodes over memif and one
client share this host; the limits of the disk are measured in the run that is held against them.

  bench/targets.py --list
  bench/targets.py --runs 3 --only durable --json targets.json

Nothing else should run meanwhile. The systems of others: bench/compare.sh."""
import argparse
import json
import os
import shutil
import signal
import statistics
import sys
import tempfile

from ab import Refused, call

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
APPEND = ["append", "--local", "3", "--size", "64", "--clients", "1", "--seconds", "2"]
LONG_SECONDS, LONG_GIB = "300", "20"
SHORTER = {LONG_SECONDS: "15", LONG_GIB: "2"}  # without --long, and then there is no verdict
FAST = ["--no-limits"]  # those of the machine are not needed
MOST = ["--inflight", "16384"]  # more than any disk at hand has use for
MANY = ["--inflight", "4096"]  # what a client has by default
SOME = ["--inflight", "1024"]


def p50(figures):
    return figures["latency_us"]["p50"]


def over_limit(read, limit):
    return lambda figures: read(figures) / figures["limits"][limit]


over_shared_write = over_limit(p50, "disk_write_shared_us_p50")


def rate(figures):
    return figures["appends_per_s"]


def cpu_us(figures):
    return (figures["cpu_seconds"] + figures["client_cpu_seconds"]) * 1e6 / figures["appends"]


def node_mib(figures):
    return figures["rss_mib_per_node"]


def over_one_log(figures):
    one, many = figures["rows"]
    return rate(many) / rate(one)


def over_disk(limit):
    def read(figures):
        if figures["log_bytes"] < 3 * figures["prepared_bytes_max"] or not figures["timeline"]["trims"]:
            raise Refused("the log did not go three times over its prepared segments, or was not trimmed: more --seconds")
        return figures["log_bytes_s_all_nodes"] / figures["limits"][limit]
    return read


def sustained(size, blocks, target_large=None):
    return [(0.6, True, "x", f"durable, {size}, segments roll and are trimmed: log of all nodes over what the disk takes in blocks of {blocks}",
             over_disk("disk_write_shared_bytes_s")),
            (target_large, True, "x", f"durable, {size}, the same over blocks of 1 MiB", over_disk("disk_write_shared_large_bytes_s"))]


def field(*path, over=1):
    def read(figures):
        for name in path:
            figures = figures[name]
        return figures / over
    return read


first_ms = field("first_us", "p50", over=1e3)


def replay(source):
    def read(figures):
        found = figures["replay"][source]
        if not found["records"]:
            raise Refused(f"nothing was replayed from {source}: more --seconds")
        return found["records_per_s"]
    return read


def over_bare_reads(name):
    return lambda figures: figures[name] / figures["bare_read_bytes_s"]


def restart_s(figures):
    return figures["restart_seconds"]


# logbench's words; what is read out of its object: (target, whether more is better, unit, the figure's name, its reader)
TARGETS = [
    ([*APPEND, "--ack", "replicated", "--inflight", "1", *FAST],
     [(12, False, "us", "replicated, one in flight: p50", p50)]),
    ([*APPEND, "--ack", "durable", "--inflight", "1"],
     [(None, False, "x", "durable, one in flight: p50 over three bare writes that begin together, until two are durable",
       over_limit(p50, "disk_write_majority_us_p50")),
      (None, False, "us", "the same: p50", p50)]),
    ([*APPEND, "--ack", "durable", *MOST, *FAST],
     [(1e6, True, "/s", "durable, 16,384 in flight", rate),
      (1.0, False, "us", "the same: processor time of client and nodes an append", cpu_us),
      (256, False, "MiB", "the same: memory of a node, what it shares included", node_mib)]),
    ([*APPEND, "--ack", "replicated", *MANY, *FAST],
     [(1.5e6, True, "/s", "replicated, 4,096 in flight", rate)]),
    (["sweep", "--logs", "1,256", "--ack", "durable", "--size", "64", "--clients", "1", "--seconds", "4", *MANY, *FAST],
     [(0.4, True, "x", "durable, 4,096 in flight: 256 logs (journal of 128 MiB) over one log with segments like theirs", over_one_log),
      (None, True, "/s", "the same: appends of the 256", rate)]),
    (["sustain", "--size", "1024", *MANY, "--seconds", "8"], sustained("1 KiB", "4 KiB", 0.75)),
    (["sustain", "--size", "65536", "--inflight", "64", "--seconds", "8"], sustained("64 KiB", "64 KiB")),
    (["sustain", "--profile", "rack", *MOST, "--size", "64", "--retain", "256", "--seconds", LONG_SECONDS, *FAST],
     [(0, False, "", "durable, rack profile, {300} s of full load: elections, in any round", field("campaigns"))]),
    (["failover", "--profile", "rack", "--fault", "kill", "--inflight", "64", "--runs", "10"],
     [(30, False, "ms", "leader killed, rack profile: p50 to the first acknowledgement", first_ms)]),
    (["failover", "--fault", "kill", "--inflight", "64", "--runs", "5"],
     [(1000, False, "ms", "the same, default timeouts", first_ms)]),
    (["failover", "--profile", "rack", "--fault", "pause", "--inflight", "64", "--runs", "10"],
     [(None, False, "ms", "leader stopped, so that its link stays up, rack profile: p50 to the first acknowledgement", first_ms)]),
    (["failover", "--fault", "transfer", "--inflight", "64", "--runs", "10"],
     [(3, False, "ms", "leadership handed over: the longest gap, median of ten", field("gap_us", "p50", over=1e3)),
      (None, False, "ms", "the same: the longest of the ten", field("gap_us", "max", over=1e3)),
      (None, False, "", "the same: tries that failed or did not count", lambda figures: figures["stayed"] + figures["spoiled"])]),
    (["tail", "--local", "3", "--ack", "replicated", *SOME, "--seconds", "4"],
     [(5e6, True, "/s", "one reader replays records of 64 B, appended as replicated, from memory", replay("memory")),
      (3e6, True, "/s", "the same from files", replay("files"))]),
    (["scale", "--over", "length", "--length", LONG_GIB, "--seconds", "1"],
     [(0.6, True, "x", "leat verify over bare reads of another replica", over_bare_reads("verify_bytes_s")),
      (None, True, "x", "the same over reads of a small file, as it was counted before ADR 0101", over_limit(field("verify_bytes_s"), "disk_read_bytes_s")),
      (0.6, True, "x", "a scrub without a rate, of the third replica, over the bare reads", over_bare_reads("scrub_bytes_s")),
      (None, True, "x", "that scrub over reads of the small file", over_limit(field("scrub_bytes_s"), "disk_read_bytes_s")),
      (1, False, "s", "three nodes with {20} GiB each killed and started: to the first acknowledgement", restart_s)]),
]

# What no version may fall below; the same form.
FLOORS = [
    ([*APPEND, "--ack", "durable", "--inflight", "1"],
     [(1.5, False, "x", "durable, one in flight: p50 over a durable write beside two others", over_shared_write)]),
    ([*APPEND, "--ack", "replicated", "--inflight", "1", *FAST],
     [(20, False, "us", "replicated, one in flight: p50", p50)]),
    ([*APPEND, "--ack", "durable", *SOME, *FAST],
     [(2e5, True, "/s", "durable, 1,024 in flight", rate),
      (256, False, "MiB", "the same: memory of a node, what it shares included", node_mib)]),
    ([*APPEND, "--ack", "replicated", *SOME, *FAST], [(4e5, True, "/s", "replicated, 1,024 in flight", rate)]),
    (["failover", "--fault", "kill", "--inflight", "64", "--runs", "5"],
     [(1000, False, "ms", "leader killed, default timeouts: p50 to the first acknowledgement elsewhere", first_ms)]),
    (["scale", "--over", "length", "--length", "2", "--seconds", "1"],
     [(5, False, "s", "three nodes with 2 GiB each killed and started: to the first acknowledgement", restart_s)]),
]


def shorter(words):
    return [SHORTER.get(word, word) for word in words]


def named(name, words):
    """The name of a figure that these words gave: as long as they had it."""
    for asked, short in SHORTER.items():
        name = name.replace(f"{{{asked}}}", short if short in words and asked not in words else asked)
    return name


class Interrupted(Exception):
    pass


def interrupt(number, _frame):
    raise Interrupted(signal.Signals(number).name)


def run(given, words, scratch):
    """What logbench says, an object a line; the last one's figures, and all as `rows`."""
    command = [os.path.join(given.build, "bench", "logbench"), *words, "--directory", scratch, "--quiet", "--json"]
    rows = [json.loads(line) for line in call(command, warns=True).splitlines()]
    if words != ["limits"] and any(row["errors"] for row in rows):
        raise Refused(f"{' '.join(words)}: appends failed, {[row['errors'] for row in rows]}")
    return {**rows[-1], "rows": rows}


def measure(given, chosen, scratch):
    """Returns by figure all that was measured. A command that fails is told of, and not run again."""
    values, failed = {}, []
    for turn in range(given.runs):
        for number, (words, figures) in enumerate(chosen):
            if words in failed:
                continue
            if sys.stderr.isatty():
                print(f"\r\033[Kround {turn + 1} of {given.runs}: {number + 1} of {len(chosen)}", end="", file=sys.stderr, flush=True)
            try:
                done = run(given, words if given.long else shorter(words), scratch)
                for _, _, _, name, read in figures:
                    values[name] = [*values.get(name, []), read(done)]
            except Refused as error:
                print(f"targets: {error}", file=sys.stderr)
                failed.append(words)
    if sys.stderr.isatty():
        print("\r\033[K", end="", file=sys.stderr)
    return values, failed


def verdict(target, more_is_better, values):
    """By the median; what is never to happen, by the worst round."""
    if target is None:
        return ""
    value = max(values) if target == 0 else statistics.median(values)
    return "met" if (value >= target if more_is_better else value <= target) else "missed"


def number_text(value, unit):
    digits = 0 if value is not None and value >= 1000 else 1 if value is not None and value >= 20 else 2
    return "" if value is None else f"{value:,.{digits}f} {unit}"


def row_of(target, more_is_better, unit, name, values, command):
    return {"figure": name, "target": target, "more_is_better": more_is_better, "unit": unit, "median": statistics.median(values),
            "values": values, "verdict": verdict(target, more_is_better, values), "command": command}


def rows_of(given, chosen, values):
    rows = []
    for words, figures in chosen:
        run = words if given.long else shorter(words)
        for target, more, unit, name, _ in (figure for figure in figures if figure[3] in values):
            rows.append(row_of(target, more, unit, named(name, run), values[name], "logbench " + " ".join(run)))
            if len(values[name]) < given.runs:
                rows[-1]["verdict"] = f"failed in round {len(values[name]) + 1}"
            elif run != words and target is not None:
                rows[-1]["verdict"] = "asked with " + " ".join(asked for new, asked in zip(run, words) if new != asked)
    return rows


def table(rows):
    lines = ["| | target | median | least to most | |", "|---|---|---|---|---|"]
    for row in rows:
        unit = row["unit"]
        lines.append(f"| {row['figure']} | {number_text(row['target'], unit)} | {number_text(row['median'], unit)} | "
                     f"{number_text(min(row['values']), unit)} to {number_text(max(row['values']), unit)} | {row['verdict']} |")
    return "\n".join(lines)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="Exit status: 0 measured, whatever it was; 2 not all could be measured.")
    parser.add_argument("--runs", type=int, default=5, metavar="N", help="rounds over all targets (default 5: some 20 minutes)")
    parser.add_argument("--floors", action="store_true", help="what no version may fall below, instead (5 rounds: some 8 minutes)")
    parser.add_argument("--only", metavar="WORDS", help="the targets in whose names this stands")
    parser.add_argument("--build", default=os.path.join(ROOT, "build"), metavar="DIR", help="of a release build (default build)")
    parser.add_argument("--directory", default="/var/tmp", metavar="DIR", help="on a real disk (default %(default)s)")
    parser.add_argument("--long", action="store_true", help="five minutes and 20 GiB where that is asked; else 15 s and 2 GiB")
    parser.add_argument("--json", metavar="FILE", help="the same with every value, the machine and its limits")
    parser.add_argument("--list", action="store_true", help="the targets and their commands")
    given = parser.parse_args()
    chosen = [(words, figures) for words, figures in (FLOORS if given.floors else TARGETS) if any((given.only or "") in figure[3] for figure in figures)]
    if not chosen or given.runs < 1:
        parser.error(f"no target is named like {given.only}: see --list" if not chosen else "--runs is 1 at least")
    if given.list:
        for words, figures in chosen:
            print("\n".join(named(figure[3], words) for figure in figures) + f"\n    logbench {' '.join(words)}")
        return 0
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, interrupt)
    scratch = tempfile.mkdtemp(prefix="leat-targets-", dir=given.directory)
    try:
        machine = run(given, ["limits"], scratch)
        values, failed = measure(given, chosen, scratch)
        rows = rows_of(given, chosen, values)
    except (Refused, Interrupted, OSError) as error:
        print(f"targets: {error}", file=sys.stderr)
        return 2
    finally:
        shutil.rmtree(scratch, ignore_errors=True)
    host, seen = machine["host"], machine["limits"]
    print(f"{host['cpu']}, {host['cores']} cores, kernel {host['kernel']}, {host['disk']}; a durable 4 KiB write {seen['disk_write_us_p50']:.0f} us "
          f"alone, {seen['disk_write_shared_us_p50']:.0f} us beside two others; {given.runs} rounds\n\n{table(rows)}")
    if given.json:
        with open(given.json, "w", encoding="utf-8") as out:
            json.dump({"host": host, "limits": seen, "rows": rows}, out, indent=1)
    return 2 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
