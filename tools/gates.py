#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs one of the gates beside meson's tests, and writes what came of it as one JSON object: what was
counted, what failed, and how to see that again. tools/test_run.py calls it.

  gates.py sim --build DIR --count 1000      so many seeds of the simulator; a fresh first one, printed
  gates.py planted --build DIR               hunts every planted bug; the build must be up to date
  gates.py chaos --build DIR --minutes 1     a quarter of the rows; which one, the seed says (--all-rows: all)
  gates.py fuzz --build DIR --seconds 10     every fuzz target; DIR is the build for fuzzing

Exit status: 0 all passed, 1 something failed, 2 usage; 130, 143: a signal ended it, and nothing had failed.
"""
import argparse
import collections
import json
import os
import shlex
import signal
import subprocess
import sys
import threading
import time

from failed_seeds import FailedSeeds

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PLANTED = [os.path.join(ROOT, "tests", "sim", "planted")]
CHAOS = [os.path.join(ROOT, "tests", "chaos", "run")]
FUZZ = [os.path.join(ROOT, "tests", "fuzz", "run")]
SIM_FAILURES_MAX = 3  # the rest of a broken build's seeds say no more
SEEDS_OF_ALL_ROWS = 700  # so many meet each fault that the simulator has
# The small ring's; the others occur in a few of a thousand seeds, and planted bugs need them.
SELDOM = {"ring_rounds", "rollbacks", "rolled_back", "went_back", "txn_reads", "holds_broken"}
ON_REQUEST = {"restored", "origins"}  # need --set restore_ppm; the tests "sim restores" do that
ENCRYPTED = {"sealed", "migrated"}  # only the profile "encryption" reaches these, and it must
# Only the profile "topics" reaches these, and it must. It runs with small tables.
TOPICS = {"- stream", "topics_grown", "topics_deleted", "group_copies", "members_evicted", "members_revoked",
          "full_group", "compactions", "compacted_reads", "keepers_fenced", "full_keys", "bulk_appends", "calls_stopped",
          "feed_records", "leases_renewed", "stale_readers", "folded_passes", "service_stamps", "service_refusals",
          "service_runs"}
# Only the profile "tiering" reaches these, and it must. "combined" is a sparse tail cache of a tiered log.
TIERED = {"tiers", "objects_supplied", "objects_deleted", "combined", "combined_recoveries", "combined_restores"}
BESIDE_TIERS = {"caches", "pages_freed", "pages_refused"}
SMALL_TABLES = "full_"  # begins the names of what leat-sim-few-sessions must reach with transactions
SHRINK_SECONDS = 120
SEED_SECONDS = 120  # more than the simulator gives one seed
CHAOS_GROUPS = 4
WORDS_KEPT = 40
END_SECONDS = 120  # for a child that was told to end, to undo what it began


class Child:
    """A command whose output is taken line by line. When a signal asks for the end, it is
    told, and gets the time to undo what it began; what is then left of its process group is killed."""
    stopped_by = 0  # the signal

    def __init__(self, command, take=None, env=None):
        self.out, self.words, self.take = [], collections.deque(maxlen=WORDS_KEPT), take
        self.process = subprocess.Popen(command, env={**os.environ, **(env or {})}, text=True, errors="replace",
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        process_group=0)  # a new session would escape the idle priority
        self.readers = [threading.Thread(target=self.read_out, daemon=True),
                        threading.Thread(target=self.read_words, daemon=True)]
        for reader in self.readers:
            reader.start()

    def read_out(self):
        for line in self.process.stdout:
            self.out.append(line.rstrip("\n"))
            if not self.take:
                print(line, end="", flush=True)

    def read_words(self):
        for line in self.process.stderr:
            self.words.append(line.rstrip("\n"))
            print(line, end="", file=sys.stderr, flush=True)

    def finish(self):
        """Returns the exit status, all lines taken."""
        told = 0
        while self.process.poll() is None and not (told and time.monotonic() - told > END_SECONDS):
            if not told and Child.stopped_by:
                told = time.monotonic()
                self.process.terminate()
            try:
                self.process.wait(0.5)
            except subprocess.TimeoutExpired:
                pass
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        code = self.process.wait()
        for reader in self.readers:
            reader.join(10)
        for line in self.out if self.take else []:
            self.take(line)
        return code


def on_signal(number, _frame):
    Child.stopped_by = number


class Record:
    """What a gate did; each thing that it counts is a test."""

    def __init__(self, name, command, unit):
        self.name, self.command, self.unit = name, shlex.join(command), unit
        self.passed, self.failed, self.skipped, self.rows, self.counts = 0, [], [], [], {unit: 0}

    def count(self, passed):
        self.counts[self.unit] += 1
        self.passed += bool(passed)

    def failure(self, name, words=(), again=None):
        self.failed.append({"name": name, "words": list(words)[-WORDS_KEPT:], "again": again or self.command})

    def close(self, child, code):
        """A command that failed without saying at what has failed all the same; one that was stopped has not."""
        if code != 0 and not self.failed and not Child.stopped_by:
            self.failure(f"exit status {code}", child.words or child.out)
        return {"gate": self.name, "command": self.command, "passed": self.passed, "failed": self.failed,
                "skipped": self.skipped, "counts": self.counts}


def fresh_seed():
    return int.from_bytes(os.urandom(4), "little")


def never_met(met, record, command, options):
    due = set(met) - SELDOM - ON_REQUEST - ENCRYPTED if record.counts["seeds"] >= SEEDS_OF_ALL_ROWS else set()
    overflows = {what for what in met if what.startswith(SMALL_TABLES)}
    due -= overflows
    if command[0].endswith("few-sessions") and "transactions" in options:
        due |= overflows
    due -= TOPICS | TIERED
    if "tiering" in options and record.counts["seeds"] > 0:
        due |= TIERED | BESIDE_TIERS
    if "topics" in options and record.counts["seeds"] > 0:
        due |= TOPICS
    if command[0].endswith("small-ring") and record.counts["seeds"] > 0:
        due.add("ring_rounds")
    if "encryption" in options and record.counts["seeds"] > 0:
        due |= ENCRYPTED
    return sorted(what for what in due if met[what] == 0)


def sim(name, build, count, first=None, jobs=2, options=(), program="leat-sim", rounds=1):
    """Runs `count` seeds, and as many again while something was never met, for `rounds` at most.
    The seeds that have failed before come first. If one still fails, no others run."""
    failed = FailedSeeds(build, name, program, *options)
    first = fresh_seed() if first is None else first
    program = [os.path.join(build, "tests", "sim", program), *options]
    command = [*program, "--seed", str(first), "--seeds", str(count), "--jobs", str(jobs), "--max",
               str(SIM_FAILURES_MAX)]
    record = Record(name, command, "seeds")
    sums = dict.fromkeys(("events", "appends", "acked", "virtual_s"), 0)
    injected = collections.Counter()  # by row of the fault catalogue
    met = collections.Counter()  # each fault by its name, and what the runs reached

    def take(line):
        row = json.loads(line)
        record.count(not row["failed"])
        failed.update(row["seed"], not row["failed"])
        for key in sums:
            sums[key] += row[key]
        for fault, times in row["faults"].items():
            injected[fault.split()[0]] += times
        met.update({**row["faults"], **row["reached"]})
        if row["failed"]:
            record.rows.append(row)

    code, missed = 0, []
    for seed in failed.stored():
        print(f"{name}: seed {seed}, which has failed before", flush=True)
        child = Child([*program, "--seed", str(seed), "--json", "--no-shrink"], take)
        code |= child.finish()
    print(f"{name}: {count} seeds, the first is {first}", flush=True)
    for begin in range(first, first + rounds * count, count) if code == 0 else ():
        command[command.index("--seed") + 1] = str(begin)
        child = Child([*command, "--json", "--no-shrink"], take)
        code, missed = child.finish(), never_met(met, record, command, options)
        if code != 0 or not missed:
            break
    for row in record.rows:
        sim_failure(record, [*program, "--seed", str(row["seed"])], row, build)
    del injected["-"]
    if missed and not Child.stopped_by:
        record.failure(f"never met: {', '.join(missed)}")
    print(f"{name}: injected {', '.join(f'{row} {times}' for row, times in injected.items())}")
    print(f"{name}: {record.counts['seeds']} seeds, {len(record.failed)} failed, {sums['appends']} appends "
          f"({sums['acked']} acknowledged), {sums['events']} events, {sums['virtual_s'] / 3600:.2f} simulated hours",
          flush=True)
    return record.close(child, code)


def sim_failure(record, command, row, build):
    """The seed once more, for its words and to make it smaller; what was reached counts, whatever ends it."""
    smaller = os.path.join(build, f"{os.path.basename(command[0])}-{row['seed']}.replay")
    again = shlex.join([*command, "--trace"])
    try:
        done = subprocess.run([*command, "--shrink", smaller, "--shrink-seconds", str(SHRINK_SECONDS)],
                              capture_output=True, text=True, errors="replace", check=False,
                              timeout=SHRINK_SECONDS + SEED_SECONDS)
        words = done.stdout.splitlines() or done.stderr.splitlines()
        if done.returncode == 0:
            words.append("it failed, and did not when it was run again: the seed does not decide everything")
    except subprocess.TimeoutExpired as late:
        words = [*(late.stdout or b"").decode(errors="replace").splitlines(), "making it smaller took too long"]
    if os.path.exists(smaller):
        again += f"; smaller: {command[0]} --replay {smaller} --trace"
    record.failure(f"seed {row['seed']}: {row['invariant']}", words, again)


def planted(name, build, options, jobs=2):
    command = [*PLANTED, "--build", build, "--jobs", str(jobs), *options]
    record = Record(name, command, "bugs")

    def take(line):
        row = json.loads(line)
        if row["broken"] and Child.stopped_by:
            return  # so it was, by who ended it
        record.count(row["caught"])
        if not row["caught"]:
            record.failure(f"{row['bug']}: {row['broken'] or 'not caught'}", [row.get("sentence") or ""],
                           again=shlex.join([*PLANTED, row["bug"], "--build", build, *options]))

    child = Child([*command, "--json"], take)
    code = child.finish()
    print(f"{name}: {record.passed} of {record.counts['bugs']} planted bugs caught", flush=True)
    return record.close(child, code)


def chaos_rows(seed, all_rows):
    """Every fourth row, so that each family has some; from which on, the seed says."""
    listed = subprocess.run([*CHAOS, "--list"], capture_output=True, text=True, check=True).stdout
    # an id takes its variants with it: N10 also N10-pool
    names = list(dict.fromkeys(line.split()[0].split("-")[0] for line in listed.splitlines() if line.strip()))
    return names if all_rows else names[seed % CHAOS_GROUPS::CHAOS_GROUPS]


def chaos(name, build, minutes, seed=None, all_rows=False):
    seed = fresh_seed() if seed is None else seed
    rows = chaos_rows(seed, all_rows)
    command = [*CHAOS, "--seed", str(seed), "--minutes", f"{minutes:g}", "--row", *rows]
    record = Record(name, [f"LEAT_BUILD={build}", *command], "rows")
    if os.geteuid() != 0:
        record.skipped.append([name, "needs root"])
        print(f"{name}: skipped, needs root", flush=True)
        return record.close(None, 0)

    def take(line):
        row = json.loads(line)
        record.rows.append(row)
        if row["result"] != "ok":
            words = [row["result"], json.dumps(row), *([f"kept: {row['kept']}"] if "kept" in row else [])]
            record.failure(f"{row['row']}: {row['result'].splitlines()[0][:200]}", words,
                           f"LEAT_BUILD={build} {shlex.join(CHAOS)} {row['again']}")

    print(f"{name}: seed {seed}, rows {' '.join(rows)}", flush=True)
    child = Child([*command, "--json"], take, {"LEAT_BUILD": build})
    code = child.finish()
    for row in record.rows:
        print("{row:<4} {fs:<4} injected {injected}, acknowledged {acknowledged} of {offered}, {due} due, lost {lost}, doubled {duplicated}, "
              "reordered {reordered}, longest gap {longest_gap_ms:.0f} ms".format(**row), flush=True)
    record.counts["rows"] = len({row["row"] for row in record.rows})  # one that is played on both file systems is one
    record.passed = record.counts["rows"] - len({row["row"] for row in record.rows if row["result"] != "ok"})
    print(f"{name}: {record.passed} of {record.counts['rows']} rows passed", flush=True)
    if record.counts["rows"] < len(rows) and not Child.stopped_by:
        record.failure(f"{record.counts['rows']} rows ran of {len(rows)} at least", child.words)
    return record.close(child, code)


def fuzz(name, build, seconds, jobs=2, keep=None, seed=None):
    command = [*FUZZ, "--build", build, "--seconds", str(seconds), "--jobs", str(jobs),
               *(["--keep", keep] if keep else []), *(["--seed", str(seed)] if seed else [])]
    record = Record(name, command, "targets")
    child = Child([*command, "--json"], lambda line: None)
    code = child.finish()
    try:
        record.rows = json.loads("\n".join(child.out))["targets"]
    except ValueError:
        if not Child.stopped_by:
            record.failure("no table was printed", child.words)
    for row in record.rows:
        record.count(row["passed"])
        record.counts[f"executions.{row['target']}"] = row["executions"]
        if not row["passed"]:
            again = f"{os.path.join(build, 'tests', 'fuzz', 'fuzz_' + row['target'])} {row['input'] or ''}".strip()
            record.failure(f"{row['target']}: {row['result']}", child.words, again)
    return record.close(child, code)


def arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("gate", choices=("sim", "planted", "chaos", "fuzz"))
    parser.add_argument("--build", required=True, metavar="DIR")
    parser.add_argument("--out", metavar="FILE", help="where the JSON object goes")
    parser.add_argument("--name", help="in the sums (default: the gate's)")
    parser.add_argument("--count", type=int, default=1000, metavar="N", help="seeds of the simulator")
    parser.add_argument("--rounds", type=int, default=1, help="of --count seeds at most, until they have met all they must")
    parser.add_argument("--seed", type=int, help="the first one of sim or planted, the one of chaos or fuzz (default: fresh; 1 for planted)")
    parser.add_argument("--simulator", default="leat-sim", metavar="NAME",
                        help="of the build's tests/sim: leat-sim, leat-sim-small-ring, leat-sim-few-sessions")
    parser.add_argument("--profile", metavar="NAME", help="the simulator's (default: its own default)")
    parser.add_argument("--minutes", type=float, default=1, help="of load, all rows of chaos together")
    parser.add_argument("--all-rows", action="store_true")
    parser.add_argument("--seconds", type=int, default=10, help="for each fuzz target")
    parser.add_argument("--keep", metavar="DIR", help="for the inputs that fail a fuzz target")
    parser.add_argument("--jobs", type=int, default=2)
    given = parser.parse_args()
    if min(given.count, given.rounds, given.seconds, given.jobs) < 1 or not given.minutes > 0:
        parser.error("--count, --seconds, --minutes and --jobs are more than nothing")
    return given


def main():
    given = arguments()
    name, build = given.name or given.gate, os.path.abspath(given.build)
    signal.signal(signal.SIGINT, on_signal)
    signal.signal(signal.SIGTERM, on_signal)
    run = {"sim": lambda: sim(name, build, given.count, given.seed, given.jobs,
                              ["--profile", given.profile] if given.profile else [], given.simulator, given.rounds),
           "planted": lambda: planted(name, build, ["--no-rebuild", "--first", str(given.seed or 1)], given.jobs),
           "chaos": lambda: chaos(name, build, given.minutes, given.seed, given.all_rows),
           "fuzz": lambda: fuzz(name, build, given.seconds, given.jobs, given.keep, given.seed)}
    record = run[given.gate]()
    if given.out:
        with open(given.out, "w", encoding="utf-8") as file:
            json.dump(record, file, indent=1)
    return 1 if record["failed"] else 128 + Child.stopped_by if Child.stopped_by else 0


if __name__ == "__main__":
    sys.exit(main())
