# SPDX-License-Identifier: Apache-2.0
"""Each release's databases, caches, services, topics and consumers open, also from its backup."""
import json
import os
import sys
from functools import partial

import gateway_data
import keyspace_data
import service_data
from fixtures import HERE, leat, unpack, unpack_backup, verify
from cluster import BUILD, check, slow
from gateways import Gateway, run_gateway_tests
from resp import Client, expect
from test_topics import records

RELEASES = sorted(path.parent for path in HERE.glob("*/gateways.json"))


def counter(release):
    """The release's example, compiled against the release's headers."""
    return os.path.join(BUILD, "tests/compat", f"counter-{release.name}")


def start(cluster, fixture):
    manifest = json.loads(fixture.with_suffix(".json").read_text(encoding="utf-8"))
    cluster.uuid = manifest["cluster"]
    node = gateway_data.configure(cluster)
    unpack(cluster, fixture.with_suffix(".tar.xz"), arenas=False)
    node.start()
    return cluster.leader(), manifest


def opens(release, cluster):
    node, manifest = start(cluster, release / "gateways")
    started = gateway_data.gateways(node, metrics=True)
    gateway_data.check_and_continue(node, *started, counter(release))
    if "leat-kafka --listen" in manifest["interfaces"]:
        started.append(Gateway(node, "kafka", metrics=True).start())
    missing = set(manifest["interfaces"]) - gateway_data.interfaces(node, started)
    check(not missing, f"options and metrics that are gone: {sorted(missing)}")
    dest = unpack_backup(cluster, release)
    logs = leat(node, "backup", dest)[0]["logs"]
    check(any(0 < log["copied_records"] < log["next_offset"] - log["first_offset"] for log in logs),
          f"the release's backup directory takes a further run: {logs}")
    verify("backup", "--verify", dest)


def restores(release, cluster):
    node = cluster.start()
    leat(node, "restore", unpack_backup(cluster, release))
    gateway_data.check_and_continue(node, *gateway_data.gateways(node), counter(release))


def service_opens(release, cluster):
    node, manifest = start(cluster, release / "services")
    tally = os.path.join(BUILD, "tests/compat", f"tally-{release.name}")
    missing = set(manifest["interfaces"]) - service_data.check_and_continue(node, tally)
    check(not missing, f"options and metrics that are gone: {sorted(missing)}")


def keyspace_opens(version, cluster):
    node, manifest = start(cluster, HERE / f"keyspace{version}/cluster")
    client = Client(Gateway(node, "kv").start().port)
    expect(keyspace_data.contents(client), manifest["contents"])
    expect([client("EVALSHA", keyspace_data.SCRIPT_NAME, 1, "hash", "n"), client.info("leat_restores")], [3, 1])
    check(client("LEAT.LOCK", "new", 1) > 10**15, "the keyspace has no guard")


def format12_opens(cluster):
    node, _ = start(cluster, HERE / "format12/cluster")
    leat(node, "log", "configure", "kv", "--retention-age", "1s", "--force", code=2)
    expect(Client(Gateway(node, "kv").start().port)("INCR", "count"), 2)


def format13_opens(cluster):
    node, manifest = start(cluster, HERE / "format13/cluster")
    expect([[row["offset"], row["data"]] for row in records(node, "--topic", "t")], manifest["records"])


def compressed_opens(cluster):
    node, _ = start(cluster, HERE / "compressed/cluster")
    rows = [(str(i), f"{i:050}") for i in range(300)] * 4
    expect([(row["key"], row["data"]) for row in records(node, "--topic", "t")], rows)
    leat(node, "topic", "rm", "t", "--yes")
    leat(node, "restore", unpack_backup(cluster, "compressed"))
    expect([(row["key"], row["data"]) for row in records(node, "--topic", "t")], rows)


sys.exit(run_gateway_tests([("storage format 13 opens", format13_opens, gateway_data.SETTINGS),
                            ("compressed batches open and restore", compressed_opens, gateway_data.SETTINGS),
                            ("storage format 12 opens", format12_opens, gateway_data.SETTINGS),
                            *((f"a keyspace of version {version} opens", partial(keyspace_opens, version),
                               gateway_data.SETTINGS) for version in (2, 3, 4)),
                            *((f"the service of {path.parent.name} opens", partial(service_opens, path.parent),
                               service_data.SETTINGS) for path in sorted(HERE.glob("*/services.json")))] + [
    test for release in RELEASES for test in (
        (f"the gateways' data of {release.name} opens", partial(opens, release), gateway_data.SETTINGS),
        (slow(f"its backup by {release.name} restores", release.name != "4cd84a92"), partial(restores, release),
         gateway_data.SETTINGS))]))
