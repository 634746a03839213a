# SPDX-License-Identifier: Apache-2.0
"""Each release's databases, caches, services, topics and consumers open, also from its backup."""
import json
import os
import sys
from functools import partial

import gateway_data
import keyspace_data
import service_data
from fixtures import HERE, PREVIOUS, leat, raised, stored, unpack, unpack_backup, verify
from cluster import BUILD, check, slow
from gateways import Gateway, run_gateway_tests
from resp import Client, expect
from test_topics import records

COUNTER, TALLY = (os.path.join(BUILD, f"tests/compat/{name}-previous") for name in ("counter", "tally"))


def start(cluster, fixture):
    manifest = json.loads(fixture.with_suffix(".json").read_text(encoding="utf-8"))
    cluster.uuid = manifest["cluster"]
    node = gateway_data.configure(cluster)
    unpack(cluster, fixture.with_suffix(".tar.xz"), arenas=False)
    node.start()
    return raised(cluster.leader()), manifest


def keeps_interfaces(release, manifest, found):
    missing = set(manifest["interfaces"] if release == PREVIOUS else ()) - found
    check(not missing, f"options and metrics that are gone: {sorted(missing)}")


def opens(release, cluster):
    node, manifest = start(cluster, release / "gateways")
    started = gateway_data.gateways(node, metrics=True)
    gateway_data.check_and_continue(node, *started, COUNTER)
    started.append(Gateway(node, "kafka", metrics=True).start())
    keeps_interfaces(release, manifest, gateway_data.interfaces(node, started))
    dest = unpack_backup(cluster, release)
    logs = leat(node, "backup", dest)[0]["logs"]
    check(any(0 < log["copied_records"] < log["next_offset"] - log["first_offset"] for log in logs),
          f"the release's backup directory takes a further run: {logs}")
    verify("backup", "--verify", dest)


def restores(release, cluster):
    node = cluster.start()
    leat(node, "restore", unpack_backup(cluster, release))
    gateway_data.check_and_continue(node, *gateway_data.gateways(node), COUNTER)


def service_opens(release, cluster):
    node, manifest = start(cluster, release / "services")
    keeps_interfaces(release, manifest, service_data.check_and_continue(node, TALLY))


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
                            *((f"the service of {release.name} opens", partial(service_opens, release),
                               service_data.SETTINGS) for release in stored("services.json", 2))] + [
    test for release in stored("gateways.json", 6) for test in (
        (f"the gateways' data of {release.name} opens", partial(opens, release), gateway_data.SETTINGS),
        (slow(f"its backup by {release.name} restores", release != PREVIOUS), partial(restores, release),
         gateway_data.SETTINGS))]))
