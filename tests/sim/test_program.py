#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What leat-sim does with what it is told: a run that would test nothing is refused, numbers have bounds, a failure is
JSON where that is asked for, and what is left of it is kept while it becomes smaller (TAP).
Usage: test_program.py SIMULATOR [VARIANT]; with a variant, only the tests that need one"""
import glob
import json
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
import tap  # noqa: E402

SIMULATOR, VARIANT = map(os.path.abspath, (sys.argv[1], sys.argv[-1]))
# ended by the limit of the processor's time, which is the failure that any build has
STUCK = ["--seed", "1", "--scene", "none", "--set", "appends=1000000", "--set", "safety_ms=600000", "--limit", "1"]


def check(condition, text):
    if not condition:
        raise AssertionError(text)


def run(*words, program=SIMULATOR, folder=None):
    return subprocess.run([program, *words], capture_output=True, text=True, check=False, timeout=100, cwd=folder)


def refused(*words, says="", program=SIMULATOR):
    done = run(*words, program=program)
    check(done.returncode == 2 and len(done.stderr.splitlines()) == 1 and says in done.stderr,
          f"{words}: {done.returncode} {done.stderr}{done.stdout[:200]}")


def replay(folder, text):
    path = os.path.join(folder, "replay")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def what_tests_nothing_is_refused(folder):
    for option in ("--seeds", "--jobs", "--max", "--limit", "--shrink-seconds"):
        refused(option, "0", says="from 1 to")
    refused("--seeds", "-1", says="from 1 to")
    refused("--seed", "-1", says="not a seed")
    refused("--replay", replay(folder, ""), says="names no seed")
    refused("--replay", replay(folder, "# nothing\nnodes 3\n"), says="names no seed")
    refused("--replay", folder, says="names no seed")
    refused("--replay", os.path.join(folder, "none"), says="cannot be read")


def numbers_have_bounds(folder):
    refused("--set", "nodes=99", says="nodes is '99', and may be odd, 1 to 7")
    refused("--set", "clients=0", says="may be 1 to 8")
    refused("--set", "arena_kib=3000", says="a power of two")
    refused("--set", "segment_kib=2048", "--set", "arena_kib=2048", says="arena_kib has to be 2 times segment_kib")
    refused("--set", "loss_ppm=1000001", says="may be 0 to 1000000")
    refused("--set", "nodes", says="not NAME=VALUE")
    refused("--set", "nodse=3", says="no such number")
    refused("--replay", replay(folder, "seed 1\nnodes abc\n"), says="nodes is 'abc', and may be")
    refused("--replay", replay(folder, "seed 1\nnodes 99\n"), says="may be odd, 1 to 7")
    refused("--replay", replay(folder, "seed 1\nnodes\n"), says="not a name and a value")
    rows = [line for line in run("--list").stdout.split("\n\n")[0].splitlines() if line]
    check(len(rows) > 80 and all(re.search(r"\([a-z, ]*\d+ to \d+\)$", row) for row in rows), str(rows))


def what_is_drawn_is_allowed(_folder):
    """Else the replay file of a failure were refused."""
    scenes = re.findall(r"^([a-z-]+) ", run("--list").stdout.split("scenes,")[1], re.M)
    check(len(scenes) > 20, str(scenes))
    for words in [["--scene", scene, "--seed", str(seed)] for scene in scenes for seed in range(1, 9)]:
        for row in run("--list", *words).stdout.split("\n\n")[0].splitlines():
            name, value, low, high = re.match(r"(\w+) +(\d+) .*?(\d+) to (\d+)\)$", row).groups()
            check(int(low) <= int(value) <= int(high), f"{words}: {name} is {value}, and may be {low} to {high}")


def numbers(*words):
    rows = run("--list", "--seed", "1", *words).stdout.split("\n\n")[0].splitlines()
    return {name: int(value) for name, value in (row.split()[:2] for row in rows)}


def what_only_scenes_have_is_in_one(_folder):
    """Else a fault were there for its own planted bug only."""
    said = run("--list").stdout
    only = {row.split()[0] for row in said.split("\n\n")[0].splitlines() if "in scenes only" in row}
    played = [numbers("--scene", scene) for scene in re.findall(r"^([a-z-]+) ", said.split("scenes,")[1], re.M)]
    plain = numbers("--scene", "none")
    check(only and all(plain[name] == 0 and any(scene[name] > 0 for scene in played) for name in only), str(only))


def a_failure_is_one_json_object(folder):
    done = run(*STUCK, "--json", "--shrink-seconds", "1", folder=folder)
    rows = [json.loads(line, object_pairs_hook=only_once) for line in done.stdout.splitlines()]
    check(done.returncode == 1 and len(rows) == 1 and rows[0]["failed"], done.stdout)
    check(rows[0]["invariant"] == "STUCK" and rows[0]["sentence"] and rows[0]["commit"] and
          rows[0]["draw"]["appends"] == 1000000, done.stdout)


def only_once(pairs):
    names = [name for name, _ in pairs]
    check(len(set(names)) == len(names), f"a name twice: {sorted(names)}")
    return dict(pairs)


def events_are_what_arrives_completes_or_fires(_folder):
    row = json.loads(run("--seed", "1", "--json", "--scene", "none", "--set", "appends=100").stdout)
    check(row["events"] == row["timers"] + row["deliveries"] + row["completions"] and row["wakes"] > 0, str(row))


def what_is_left_is_kept_meanwhile(folder):
    path = os.path.join(folder, "smaller")
    with subprocess.Popen([SIMULATOR, *STUCK, "--shrink", path, "--shrink-seconds", "60"], text=True,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as child:
        said = child.stderr.readline()
        child.terminate()
    match = re.match(r"  smaller: (\w+)=(\d+), was \d+$", said)
    with open(path, encoding="utf-8") as file:
        kept = file.read()
    check(match and f"{match[1]} {match[2]}\n" in kept, f"{said}{kept}")
    refused("--replay", path, says="another program's", program=VARIANT)
    check(f"program {os.path.basename(SIMULATOR)}\n" in kept and "seed 1\n" in kept, kept)


def what_is_left_of_a_planted_bug_fails_alike(folder):
    bug, path = "base-of-what-is-committed", os.path.join(folder, "smaller")
    build = os.path.join(os.path.dirname(SIMULATOR), "..", "..")
    caught = json.loads(run(bug, "--no-rebuild", "--json", "--build", build, "--keep", folder, program=os.path.join(HERE, "planted")).stdout)
    buggy = os.path.join(folder, bug, "tests/sim/leat-sim")
    with subprocess.Popen([buggy, "--seed", str(caught["seed"]), "--draw", str(caught["draw"]), "--shrink", path], text=True,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as child:
        said = [child.stderr.readline() for _ in range(5)]
        child.terminate()
    less = dict(re.findall(r"smaller: (\w+)=(\d+), was", "".join(said)))
    again = json.loads(run("--replay", path, "--json", "--no-shrink", program=buggy).stdout)
    check(again["failed"] and again["invariant"] == caught["invariant"], f"{caught}, and again: {again}")
    check(len(less) == 5 and all(again["draw"][name] <= int(value) for name, value in less.items()), f"{said}: {again['draw']}")
    check(run("--replay", path, "--no-shrink").returncode == 0, "it fails without the bug")


def a_variant_says_its_name(folder):
    done = run(*STUCK, "--no-shrink", program=VARIANT, folder=folder)
    check(f"again: {os.path.basename(VARIANT)} --seed 1 " in done.stdout, done.stdout)


def text(*path):
    with open(os.path.join(HERE, *path), encoding="utf-8") as file:
        return file.read()


def the_readme_names_what_fails(_folder):
    sources = "".join(text(name) for name in glob.glob("**/*.c", root_dir=HERE, recursive=True))
    fails = {name for call in re.findall(r"world_fail\(([^;]*?),\s", sources) for name in re.findall(r'"([A-Z0-9]+)"', call)}
    fails |= set(re.findall(r'\bawait\(\w+, "([A-Z0-9]+)"', sources))
    fails |= {"STUCK", "DIED"}  # of main.c, from outside
    table = text("README.md").split("## What is checked")[1].split("\n\n")[1]
    named = set(re.findall(r"\b(?:[A-Z]{1,3}[0-9]{1,2}|[A-Z]{3,})\b", table))
    check(named == fails, f"named only: {sorted(named - fails)}, fails only: {sorted(fails - named)}")


def main():
    tests = [what_tests_nothing_is_refused, numbers_have_bounds, what_is_drawn_is_allowed, what_only_scenes_have_is_in_one,
             a_failure_is_one_json_object, events_are_what_arrives_completes_or_fires,
             what_is_left_of_a_planted_bug_fails_alike, the_readme_names_what_fails]
    return tap.run_tests(tests if VARIANT == SIMULATOR else [what_is_left_is_kept_meanwhile, a_variant_says_its_name])


if __name__ == "__main__":
    sys.exit(main())
