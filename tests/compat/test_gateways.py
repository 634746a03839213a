# SPDX-License-Identifier: Apache-2.0
"""Each release's databases, caches, services, topics and consumers open, also from its backup."""
import json
import os
import shutil
import sys
from functools import partial

import gateway_data
import keyspace_data
from fixtures import HERE, leat, run, unpack
from cluster import BUILD, check
from gateways import Gateway, run_gateway_tests
from resp import Client, expect

RELEASES = sorted(path.parent for path in HERE.glob("*/gateways.json"))


def counter(release):
    """The release's example, compiled against the release's headers."""
    return os.path.join(BUILD, "tests/compat", f"counter-{release.name}")


def opens(release, cluster):
    manifest = json.loads((release / "gateways.json").read_text(encoding="utf-8"))
    cluster.uuid = manifest["cluster"]
    node = gateway_data.configure(cluster)
    unpack(cluster, release / "gateways.tar.xz", arenas=False)
    node.start()
    cluster.leader()
    started = gateway_data.gateways(node, metrics=True)
    gateway_data.check_and_continue(node, *started, counter(release))
    if "leat-kafka --listen" in manifest["interfaces"]:
        started.append(Gateway(node, "kafka", metrics=True).start())
    missing = set(manifest["interfaces"]) - gateway_data.interfaces(node, started)
    check(not missing, f"options and metrics that are gone: {sorted(missing)}")
    dest = os.path.join(cluster.dir, "backup")
    shutil.unpack_archive(release / "backup.tar.xz", dest)
    logs = leat(node, "backup", dest)[0]["logs"]
    check(any(0 < log["copied_records"] < log["next_offset"] - log["first_offset"] for log in logs),
          f"the release's backup directory takes a further run: {logs}")
    done = run("backup", "--verify", dest)
    check(done.returncode == 0, f"verify: {done.stdout} {done.stderr}")


def restores(release, cluster):
    dest = os.path.join(cluster.dir, "backup")
    shutil.unpack_archive(release / "backup.tar.xz", dest)
    done = run("backup", "--verify", dest)
    check(done.returncode == 0, f"verify: {done.stdout} {done.stderr}")
    node = cluster.start()
    leat(node, "restore", dest)
    gateway_data.check_and_continue(node, *gateway_data.gateways(node), counter(release))


def keyspace2_opens(cluster):
    manifest = json.loads((keyspace_data.FOLDER / "cluster.json").read_text(encoding="utf-8"))
    cluster.uuid = manifest["cluster"]
    node = gateway_data.configure(cluster)
    unpack(cluster, keyspace_data.FOLDER / "cluster.tar.xz", arenas=False)
    node.start()
    cluster.leader()
    client = Client(Gateway(node, "kv").start().port)
    expect(keyspace_data.contents(client), manifest["contents"])
    expect([client("EVALSHA", keyspace_data.SCRIPT_NAME, 1, "hash", "n"), client.info("leat_restores")], [3, 1])


def format12_opens(cluster):
    cluster.uuid = json.loads((HERE / "format12/cluster.json").read_text(encoding="utf-8"))["cluster"]
    node = gateway_data.configure(cluster)
    unpack(cluster, HERE / "format12/cluster.tar.xz", arenas=False)
    node.start()
    cluster.leader()
    leat(node, "log", "configure", "kv", "--retention-age", "1s", "--force", code=2)
    expect(Client(Gateway(node, "kv").start().port)("INCR", "count"), 2)


sys.exit(run_gateway_tests([("storage format 12 opens", format12_opens, gateway_data.SETTINGS),
                            ("a keyspace of version 2 opens", keyspace2_opens, gateway_data.SETTINGS)] + [
    test for release in RELEASES for test in (
        (f"the gateways' data of {release.name} opens", partial(opens, release), gateway_data.SETTINGS),
        (f"its backup by {release.name} restores", partial(restores, release), gateway_data.SETTINGS))]))
