# SPDX-License-Identifier: Apache-2.0
"""A replicated service behind leat-grpc in a release's fixture: how it is written, and what it holds.

It has runs of calls before and after a snapshot, and a login with the right invoke.
"""
import os
import subprocess
from pathlib import Path

from fixtures import leat
from gateway_data import PASSWORD, USER, configure, equal, interfaces, members
from gateways import PATIENCE, Gateway, check

SETTINGS = {"feature_level": 7} | members.settings(1) | {"window": "4MiB", "arena": "16MiB"}
UID, CALLS = 54321, 100
TIMEOUT = "--timeout", 60 * PATIENCE


def serve(node, tally):
    process = subprocess.Popen([tally, "tally", "1"], env={**os.environ, "LEAT_SOCKET": node.socket})
    node.cluster.helpers.append(process)
    return process


def add_in_runs(node, tally):
    script = f"open {node.socket} tally ann {int(60000 * PATIENCE)} 3600000\npipeline {CALLS} add 1\n"
    said = subprocess.run([tally], input=script, capture_output=True, text=True, timeout=120 * PATIENCE).stdout
    check([line.split()[0] for line in said.splitlines()] == ["ok", "ok"], f"the caller said: {said}")


def write(cluster, tally):
    """Leaves the node running, and returns the interfaces."""
    node = configure(cluster)
    cluster.start()
    leat(node, "service", "create", "tally", "--segment", "4MiB", "--allow", f"user:{UID}:invoke")
    process = serve(node, tally)
    add_in_runs(node, tally)
    leat(node, "service", "snapshot", "tally", *TIMEOUT)
    add_in_runs(node, tally)
    gateway = Gateway(node, "grpc", metrics=True).start()
    gateway.user("add", USER, "--uid", str(UID), password=PASSWORD)
    found = interfaces(node, [gateway])
    gateway.stop()
    process.terminate()
    process.wait()
    return found


def check_and_continue(node, tally):
    """Returns the interfaces."""
    gateway, password = Gateway(node, "grpc", metrics=True).start(), Path(node.cluster.dir, "password")
    password.write_text(PASSWORD, encoding="utf-8")
    remote = "--gateways", f"127.0.0.1:{gateway.port}", "--user", USER, "--password-file", password, *TIMEOUT
    equal(leat(node, "service", "info", "tally")[0]["format"], 2)
    serve(node, tally)
    equal(leat(node, "service", "call", "tally", "add 1", *remote)[0]["reply"], str(2 * CALLS + 1))
    equal([leat(node, "service", "query", "tally", query, *remote)[0]["reply"] for query in ("total", "who")],
          [str(2 * CALLS + 1), str(UID)])
    equal([row["data"] for row in leat(node, "service", "events", "tally") if row.get("key") == "total"],
          [str(total + 1) for total in range(2 * CALLS + 1)])
    return interfaces(node, [gateway])
