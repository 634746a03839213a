# SPDX-License-Identifier: Apache-2.0
"""Each release's databases, caches, services, topics and consumers open, also from its backup."""
import contextlib
import json
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pymysql

import gateway_data
import keyspace_data
import service_data
from fixtures import HERE, PREVIOUS, leat, raised, stored, unpack, unpack_backup, verify
from cluster import BUILD, check, slow
import members
from clients import connect, rows
from gateway_data import PASSWORD, USER
from gateways import Gateway, run_gateway_tests, wait_for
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


def is_asleep(process):
    try:
        return all(path.read_text().rsplit(")", 1)[1].split()[0] == "S"
                   for path in Path(f"/proc/{process.pid}/task").glob("*/stat"))
    except OSError:
        return False  # a thread has ended


@contextlib.contextmanager
def crash_at_next_record(process, node, log, is_raised=lambda: False):
    """The process runs only while its node stands still, so it takes one step at a time. Then both lose power."""
    def step():
        node.pause()
        process.send_signal(signal.SIGCONT)
        wait_for(lambda: is_asleep(process), "the process to wait for its node")
        process.send_signal(signal.SIGSTOP)
        node.go_on()
        return node.now(number)["next_offset"] > end or is_raised()
    process.send_signal(signal.SIGSTOP)
    number = leat(node, "log", "info", log)[0]["log"]
    end = node.now(number)["next_offset"]
    yield
    wait_for(step, f"a record in log {log}", 60)
    process.kill()
    process.wait()
    leat(node, "tail-position", log)
    node.cluster.power_cycle()
    members.healthy(node)


def keyspace_and_database_survive_crashes(cluster):
    """Two crashes during the upgrade of keyspace 1, and two during the conversion of format 1. That is one
    transaction, so it may be whole at the first crash."""
    def convert(gateway):
        with contextlib.suppress(pymysql.OperationalError):
            people.extend(rows(connect(gateway, user=USER, password=PASSWORD), "SELECT * FROM people"))
    people = []
    node, _ = start(cluster, HERE / "5ebc2217/gateways")
    for kind, log in [("kv", "kv"), ("sql", "sql.db")] * 2:
        gateway = Gateway(node, kind).start()
        with ThreadPoolExecutor() as pool, crash_at_next_record(gateway.process, node, log, lambda: people):
            if kind == "kv":
                (client := Client(gateway.port)).send("AUTH", USER, PASSWORD)
                client.send("LEAT.UPGRADE")
            else:
                pool.submit(convert, gateway)
        gateway.process = None
    gateway_data.check_and_continue(node, *gateway_data.gateways(node), COUNTER)


def service_survives_crashes(cluster):
    """One after the first control record of format 2, and one after the record that raises the commands."""
    def serve():
        cluster.helpers.append(subprocess.Popen([TALLY, "tally0", "2"], env={**os.environ, "LEAT_SOCKET": node.socket}))
        return cluster.helpers[-1]
    node, = cluster.nodes
    unpack(cluster, HERE / "service1/cluster.tar.xz", arenas=False)
    node.start()
    raised(cluster.leader())
    for log in "tally0.ctl.0", "tally0.in.0":
        with crash_at_next_record(serve(), node, log):
            pass
    serve()
    expect(leat(node, "service", "call", "tally0", "add 100", *service_data.TIMEOUT)[0]["reply"], "222")
    wait_for(lambda: leat(node, "service", "info", "tally0")[0]["format"] == 2, "format 2", every=0.1)
    leat(node, "service", "replay", "tally0", "--", TALLY, "tally0", 2)


def format12_opens(cluster):
    node, _ = start(cluster, HERE / "format12/cluster")
    leat(node, "log", "configure", "kv", "--retention-age", "1s", "--force", code=2)
    expect(Client(Gateway(node, "kv").start().port)("INCR", "count"), 2)


def format13_opens(cluster):
    node, manifest = start(cluster, HERE / "format13/cluster")
    expect([[row["offset"], row["data"]] for row in records(node, "--topic", "t")], manifest["records"])


def compressed_opens(cluster):
    node, _ = start(cluster, HERE / "compressed/cluster")
    written = [(str(i), f"{i:050}") for i in range(300)] * 4
    expect([(row["key"], row["data"]) for row in records(node, "--topic", "t")], written)
    leat(node, "topic", "rm", "t", "--yes")
    leat(node, "restore", unpack_backup(cluster, "compressed"))
    expect([(row["key"], row["data"]) for row in records(node, "--topic", "t")], written)


sys.exit(run_gateway_tests([("storage format 13 opens", format13_opens, gateway_data.SETTINGS),
                            ("compressed batches open and restore", compressed_opens, gateway_data.SETTINGS),
                            ("storage format 12 opens", format12_opens, gateway_data.SETTINGS),
                            (slow("a keyspace and a database are killed during their raises"),
                             keyspace_and_database_survive_crashes, gateway_data.SETTINGS),
                            (slow("a service is killed during its raise"), service_survives_crashes,
                             service_data.SETTINGS | {"cluster": "5e1f0c3a-7b54-4d2e-9a10-3c6d8e2f4b71"}),
                            *((f"a keyspace of version {version} opens", partial(keyspace_opens, version),
                               gateway_data.SETTINGS) for version in (2, 3, 4)),
                            *((f"the service of {release.name} opens", partial(service_opens, release),
                               service_data.SETTINGS) for release in stored("services.json", 2))] + [
    test for release in stored("gateways.json", 6) for test in (
        (f"the gateways' data of {release.name} opens", partial(opens, release), gateway_data.SETTINGS),
        (slow(f"its backup by {release.name} restores", release != PREVIOUS), partial(restores, release),
         gateway_data.SETTINGS))]))
