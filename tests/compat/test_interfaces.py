# SPDX-License-Identifier: Apache-2.0
"""Each release's programs, command lines, configuration files and standby still work."""
import json
import os
import subprocess
import sys
from functools import partial
from pathlib import Path

import commands
import standby_data
from fixtures import RELEASES, run
from cluster import BUILD, LEATD, PATIENCE, check, run_tests, slow
from members import settings

ONE = {"count": 1, **commands.SETTINGS}
SHOWN = {}  # releases with the same command lines share one run of them
# The changelog's upgrade steps, applied to a release's lines.
UPGRADED = {line: f"{line} {option}" for line, option in (
    ("leat cluster remove 3 --dir $DIR/local --timeout 60 --json", "--fewer-replicas"),)}


def program_runs(release, is_upgraded, cluster):
    node = cluster.start()
    if is_upgraded:  # it then reads packed batches
        check(run("node", "upgrade", "--socket", node.socket).returncode == 0, "no upgrade")
    done = subprocess.run([os.path.join(BUILD, "tests/compat", f"program-{release.name}"), node.socket],
                          capture_output=True, text=True, timeout=60 * PATIENCE)
    check(done.returncode == 0, f"exit code {done.returncode}: {done.stderr}")


def commands_work(release, cluster):
    recorded = json.loads((release / "commands.json").read_text(encoding="utf-8"))
    lines = tuple(UPGRADED.get(line, line) for line, _ in recorded)
    tally = os.path.join(BUILD, "tests/compat", f"tally-{release.name}")
    shown = SHOWN[lines] = SHOWN.get(lines) or list(commands.run(cluster, lines, tally))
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


def standby_manifest(release):
    return json.loads((release / "standby.json").read_text(encoding="utf-8"))


def standby_becomes_a_node(release, cluster):
    cluster.uuid = standby_manifest(release)["cluster"]
    standby_data.check_drill(cluster, release / "standby.tar.xz")


def standby_keeps_its_metrics(release, cluster):
    missing = set(standby_manifest(release)["interfaces"]) - standby_data.write(cluster)
    check(not missing, f"metrics that are gone: {sorted(missing)}")


STANDBYS = [test for release in RELEASES if (release / "standby.json").exists() for test in (
    (f"the standby of {release.name} becomes a node", partial(standby_becomes_a_node, release), settings(0)),
    (f"the standby's metrics of {release.name} are kept", partial(standby_keeps_its_metrics, release), settings(1)))]

sys.exit(run_tests(STANDBYS + [test for release in RELEASES for test in (
    (f"a program built for {release.name} runs", partial(program_runs, release, False), ONE),
    (f"a program built for {release.name} runs at the highest level", partial(program_runs, release, True), ONE),
    (slow(f"the command lines of {release.name} work", release.name != "4cd84a92"), partial(commands_work, release),
     commands.SETTINGS),
    (f"the configuration files of {release.name} work", partial(configurations_work, release), {"count": 1}))]))
