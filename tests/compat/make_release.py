#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a release for the compatibility tests, in the folder tests/compat/NAME.

usage: make_release.py NAME SOURCE BUILD

SOURCE is a checkout of the release and BUILD its build directory, with the tests' programs. This needs Debian's
Python, which has PyMySQL.
"""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path

if len(sys.argv) != 4:
    sys.exit(__doc__)
os.environ["LEAT_BUILD"] = os.path.abspath(sys.argv[3])  # before cluster.py reads it
os.environ["LEAT_SOURCE"] = os.path.abspath(sys.argv[2])
sys.path.append(str(Path(__file__).resolve().parents[1] / "bindings"))

import abi  # noqa: E402
import binding  # noqa: E402
import commands  # noqa: E402
import gateway_data  # noqa: E402
import service_data  # noqa: E402
import standby_data  # noqa: E402
from fixtures import HERE, digest, leat, pack, read_log, records, run, set_boot_id  # noqa: E402
from cluster import BUILD, LEAT, Cluster, check, must_run, wait_for  # noqa: E402
from members import settings  # noqa: E402

MIB = 1 << 20
TALLY = os.path.join(BUILD, "tests/apps/service/tally")
SETTINGS = {"segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB"}


def append(node, log, begin, end, *options):
    leat(node, "append", "--log", log, *options, data=records(log, begin, end))


def populate(cluster):
    """Several logs, batches, a condition, a fence, grants, retention, a trim, a deletion and two terms."""
    cluster.start()
    node = cluster.nodes[0]
    for log, *options in (("batches", "--largest-entry", "32KiB"), ("deleted",), ("fenced", "--arena", "4MiB"),
                          ("trimmed",), ("fast", "--replicated"), ("empty", "--allow", "everyone:read"), ("last",)):
        leat(node, "log", "create", log, "--segment", "1MiB", *options)
    append(node, "default", 0, 400)
    append(node, "batches", 0, 50, "--batch", 7)
    append(node, "batches", 50, 53, "--batch", 3, "--if-offset", 50)
    leat(node, "append", "--log", "batches", "--if-offset", 0, code=1, data=b"refused\n")
    leat(node, "transfer", "batches")
    append(node, "batches", 53, 100)
    append(node, "fenced", 0, 5)
    leat(node, "fence", "fenced", 7)
    append(node, "fenced", 5, 10, "--writer-epoch", 7)
    append(node, "trimmed", 0, 160)
    leat(node, "log", "trim", "trimmed", "--position", 2 * MIB)
    append(node, "fast", 0, 20)
    append(node, "deleted", 0, 5)
    leat(node, "log", "allow", "batches", "user:54321:append", "group:54322:read+trim", "user:54323:admin")
    leat(node, "log", "configure", "fenced", "--retention-bytes", "1GiB", "--retention-age", "876000h")
    for log in ("deleted", "last"):
        leat(node, "log", "rm", log, "--yes")
    cluster.level()
    catalogue = leat(node, "log", "ls")[0]["logs"]
    logs = {}
    for entry in (entry for entry in catalogue if entry["log"] != 0):
        rows = read_log(node, entry["name"])
        first = rows[0]["offset"] if rows else 0
        logs[entry["name"]] = {"first": first, "count": len(rows), "digest": digest(rows),
                               "durable": first + len(rows), "replicated": first + len(rows),
                               "epoch": 7 if entry["name"] == "fenced" else 0}
    check(logs["trimmed"]["first"] > 0, "nothing was trimmed")
    return {"settings": {**cluster.settings, "cluster": cluster.uuid}, "catalogue": catalogue, "last_log": 8,
            "logs": logs}


def kill_under_load(cluster, logs):
    """Notes how far each log was acknowledged. True if some acknowledged records are in the arenas only."""
    node, writers = cluster.nodes[0], {}
    for log, *options in (("default",), ("batches", "--batch", "5"), ("fast", "--ack", "replicated")):
        writers[log] = subprocess.Popen([LEAT, "append", "--socket", node.socket, "--json", "--timeout", "3",
                                         "--in-flight", "16", "--log", log, *options],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        cluster.helpers.append(writers[log])
    wait_for(lambda: node.answer()["control"]["attached"] == len(writers), "the writers")
    sent = {log: logs[log]["count"] for log in writers}
    # A write returns when the writer has read most of it. The last ones are small, so that they do not wait.
    for log, count in [(log, 20) for log in writers] * 8 + [("fast", 200), ("batches", 20), ("default", 10)]:
        writers[log].stdin.write(records(log, sent[log], sent[log] + count))
        writers[log].stdin.flush()
        sent[log] += count
    for each in cluster.nodes:
        each.process.send_signal(signal.SIGSTOP)
    for each in cluster.nodes:
        each.kill()
    in_flight = 0
    for log, writer in writers.items():
        result = json.loads(writer.communicate(timeout=60)[0])
        in_flight += result["unknown"]
        logs[log]["replicated"] += result["appended"]
        logs[log]["durable"] += 0 if log == "fast" else result["appended"]
    on_disk = run("verify", "--json", "--log", "fast", *(each.data for each in cluster.nodes)).stdout.splitlines()
    return in_flight > 0 and max(json.loads(row)["records"] for row in on_disk) < logs["fast"]["replicated"]


def write_json(path, value):
    path.write_text(json.dumps(value, indent=1) + "\n", encoding="utf-8")


def record_data(release, preload):
    with closing(Cluster(workers=2, **SETTINGS)) as cluster:
        set_boot_id(cluster, preload)
        manifest = populate(cluster)
        cluster.verify_digests()
        pack(cluster, release / "clean.tar.xz", arenas=False)
        write_json(release / "clean.json", manifest)
    for _ in range(20):  # the kill has to fall between an acknowledgement and its write
        with closing(Cluster(**SETTINGS)) as cluster:
            set_boot_id(cluster, preload)
            manifest = populate(cluster)
            if kill_under_load(cluster, manifest["logs"]):
                pack(cluster, release / "killed.tar.xz", arenas=True)
                write_json(release / "killed.json", manifest)
                return
    sys.exit("no kill left acknowledged records in the arenas only")


def record_commands(release):
    """Keeps what three runs have in common."""
    runs = []
    for _ in range(3):
        with closing(Cluster(**commands.SETTINGS)) as cluster:
            runs.append([found for _, found in commands.run(cluster, commands.LINES, TALLY)])
    rows = [[line, sorted(set.intersection(*found))] for line, *found in zip(commands.LINES, *runs)]
    for line, found in rows:
        check(line in commands.STEPS or any(fact.startswith("exit code") for fact in found), f"{line}: its exit varies")
    write_json(release / "commands.json", rows)


def record_gateways(release):
    with closing(Cluster(**gateway_data.SETTINGS)) as cluster:
        interfaces = gateway_data.write(cluster, os.path.join(BUILD, "tests/apps/example_counter"))
        leat(cluster.nodes[0], "backup", os.path.join(cluster.dir, "backup"))
        shutil.make_archive(str(release / "backup"), "xztar", os.path.join(cluster.dir, "backup"))
        cluster.nodes[0].stop()
        pack(cluster, release / "gateways.tar.xz", arenas=False)
        write_json(release / "gateways.json", {"cluster": cluster.uuid, "interfaces": sorted(interfaces)})


def record_services(release):
    with closing(Cluster(**service_data.SETTINGS)) as cluster:
        interfaces = service_data.write(cluster, TALLY)
        cluster.nodes[0].stop()
        pack(cluster, release / "services.tar.xz", arenas=False)
        write_json(release / "services.json", {"cluster": cluster.uuid, "interfaces": sorted(interfaces)})


def record_standby(release):
    with closing(Cluster(**settings(1))) as cluster:
        interfaces = standby_data.write(cluster)
        must_run("tar", "-cJf", release / "standby.tar.xz", "-C", cluster.dir, standby_data.DIRECTORY,
                 standby_data.BOOKMARK)
        write_json(release / "standby.json", {"cluster": cluster.uuid, "interfaces": sorted(interfaces)})


def main():
    release, source = HERE / sys.argv[1], Path(sys.argv[2]).resolve()
    shutil.copytree(source / "include", release / "include", dirs_exist_ok=True)
    shutil.copytree(source / "service/include", release / "service", dirs_exist_ok=True)
    for file in ("examples/counter.c", "tests/bindings/cpp_checks.cpp", "service/remote/leat.proto",
                 *source.glob("tests/apps/service/tally*.[ch]")):
        shutil.copy(source / file, release)
    (release / "config").mkdir(exist_ok=True)
    for config in source.glob("docs/leat.*.yaml"):
        shutil.copy(config, release / "config")
    with tempfile.TemporaryDirectory() as folder:
        library = abi.link(abi.compile_library(source, folder), source / "client/libleat.map", f"{folder}/libleat.so")
        abi.describe(library, source / "include", release / "libleat.abi")
        service = abi.link_service(abi.compile_service(source, folder), library, folder)
        abi.describe(service, source / "service/include", release / "libleat-service.abi")
        preload = f"{folder}/boot_id.so"
        subprocess.run(["gcc", "-shared", "-fPIC", "-D_GNU_SOURCE", HERE / "boot_id.c", "-o", preload], check=True)
        record_data(release, preload)
    record_gateways(release)
    record_services(release)
    record_standby(release)
    record_commands(release)
    (release / "bindings").mkdir(exist_ok=True)
    for language in binding.LANGUAGES:
        (release / f"bindings/{language}.txt").write_text(binding.interface(language), encoding="utf-8")


main()
