# SPDX-License-Identifier: Apache-2.0
"""The previous release's programs and command lines still work, and so do each release's configuration files."""
import json
import os
import re
import subprocess
import sys
from functools import partial
from pathlib import Path

import commands
import standby_data
from fixtures import PREVIOUS, RELEASES, run
from cluster import BUILD, LEATD, PATIENCE, check, run_tests
from members import settings

ONE = {"count": 1, **commands.SETTINGS}
# The changelog's upgrade steps, applied to a release's lines.
DROPPED = r" --feature-level \d|(?<=node upgrade) (--force|--level 6)"


def upgraded_line(line):
    return re.sub(DROPPED, "", line) + (" --fewer-replicas" if line.startswith("leat cluster remove 3 ") else "")


def program_runs(cluster):
    done = subprocess.run([os.path.join(BUILD, "tests/compat/program-previous"), cluster.start().socket],
                          capture_output=True, text=True, timeout=60 * PATIENCE)
    check(done.returncode == 0, f"exit code {done.returncode}: {done.stderr}")


def commands_work(cluster):
    recorded = json.loads((PREVIOUS / "commands.json").read_text(encoding="utf-8"))
    recorded = [row for row in recorded if " former " not in row[0]]  # a service of format 1 cannot be created
    lines = tuple(upgraded_line(line) for line, _ in recorded)
    shown = list(commands.run(cluster, lines, os.path.join(BUILD, "tests/compat/tally-previous")))
    wrong = [f"{line[:100]}: no longer {sorted(set(expected) - found)}"
             for (line, found), (_, expected) in zip(shown, recorded) if not found.issuperset(expected)]
    check(not wrong, "\n".join(wrong))


def upgraded(config):
    """The changelog's upgrade steps for a node's file."""
    return config.replace("  recovery_wait: 30s\n", "").replace("  kind: pci\n", "  kind: pci\n  cleartext: true\n")


def configurations_work(release, cluster):
    """All are valid, and the one for a single node serves."""
    texts = {path.name: upgraded(path.read_text(encoding="utf-8")) for path in (release / "config").iterdir()}
    example = texts["leat.example.yaml"]
    check(len(texts) >= 3, f"{list(texts)}")
    if release.name == "b7d519a":
        texts["with the key that the example only mentions"] = example.replace("0.3}", "0.3, workers: 2}")
    check(len(set(texts.values())) == len(texts), f"{list(texts)}")
    node = cluster.nodes[0]
    for name, text in texts.items():
        Path(node.config).write_text(text, encoding="utf-8")
        done = subprocess.run([LEATD, "--config", node.config, "--check"], capture_output=True, text=True)
        check(done.returncode == 0, f"{name}: {done.stderr}")
    Path(node.config).write_text(texts["leat.single.yaml"] + f"memory: {{arena_dir: {node.arena}}}\n", encoding="utf-8")
    node.socket = os.path.join(cluster.dir, "run/leat.sock")
    cluster.start()
    check(run("append", "--config", node.config, data=b"hello\n").returncode == 0, "no append")
    check(run("tail", "--config", node.config).stdout == b"hello\n", "no record")


def standby_keeps_its_metrics(cluster):
    recorded = json.loads((PREVIOUS / "standby.json").read_text(encoding="utf-8"))
    missing = set(recorded["interfaces"]) - standby_data.write(cluster)
    check(not missing, f"metrics that are gone: {sorted(missing)}")


sys.exit(run_tests([
    (f"the standby's metrics of {PREVIOUS.name} are kept", standby_keeps_its_metrics, settings(1)),
    (f"a program built for {PREVIOUS.name} runs", program_runs, ONE | {"feature_level": 7}),
    (f"a program built for {PREVIOUS.name} runs at the highest level", program_runs, ONE),
    (f"the command lines of {PREVIOUS.name} work", commands_work, commands.SETTINGS),
    *((f"the configuration files of {release.name} work", partial(configurations_work, release), {"count": 1})
      for release in RELEASES)]))
