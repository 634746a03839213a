# SPDX-License-Identifier: Apache-2.0
"""No retention trims a service's log. Its --retention-bytes is a size limit, which fits it into quotas.disk."""
import os
import sys

from gateways import PATIENCE, Gateway, check, run_gateway_tests
from cluster import Cluster, library, skip_unless_root
from members import MIB, ask, refused, run, settings, until
from resp import Client, Error, expect
from test_service import counter

USER = 65531
AS_USER = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
SIZES = {"window": "4MiB", "arena": "16MiB"}


def retention_destroys_nothing(cluster: Cluster) -> None:
    node, backup = cluster.start(), os.path.join(cluster.dir, "backup")
    log = ask(node, "log", "create", "counter", "--segment", "1MiB", "--retention-bytes", "2MiB")["log"]
    run(node, "log", "configure", log, "--retention-bytes", 0, "--retention-age", "1h")
    check("retention" in counter(node, 1).stderr, "an age is accepted")
    run(node, "log", "configure", log, "--retention-age", 0)
    expect(counter(node, 5, 7).stdout, "12\n")
    check("service" in library().configure(node, log, retention_ns=1)[1], "a later age is accepted")
    expect(library().configure(node, log, retention_bytes=2 * MIB)[0], 0)
    run(node, "backup", backup)
    run(node, "log", "rm", log, "--yes")
    run(node, "restore", backup, "--log", "counter")
    node.stop()
    node.start()
    cluster.leader()

    def takes_no_more() -> bool:
        done = ask(node, "append", "--log", "counter", "--raw", "--timeout", "0.5s", data=bytes(7 * MIB), code=None)
        position = ask(node, "tail-position", "counter")["position"]
        check(position < 20 * MIB, f"the log has grown to {position} bytes")
        return done["error"] != "LEAT_OK" and position > 19 * MIB
    until(takes_no_more, "the node to enforce the limit")
    run(node, "log", "configure", "counter", "--retention-bytes", "1GiB")
    expect(counter(node, 1).stdout, "13\n")


def gateways_are_protected(cluster: Cluster) -> None:
    node = cluster.start()
    run(node, "log", "create", "sql.db", "--segment", "1MiB")
    for gateway in [Gateway(node, kind).spawn() for kind in ("kv", "sql", "kafka")]:
        gateway.ready()
    for log in "kv", "sql.db", "kafka-state", "gateway-users":
        until(lambda: b"service" in run(node, "log", "info", log, "--json").stdout, f"the label of {log}")
        refused(node, "log", "configure", log, "--retention-age", "1s", "--force", code=2, saying=["service"])
    run(node, "append", data=b"foreign\n")
    mistaken = Gateway(node, "kv", "--log", "default").spawn()
    expect(mistaken.process.wait(60 * PATIENCE), 1)
    mistaken.process = None
    run(node, "log", "configure", "default", "--retention-age", "1h")


def unannounced_upgrade(cluster: Cluster) -> None:
    """The gateway's user may only read gateway-users."""
    skip_unless_root()
    os.chmod(cluster.dir, 0o777)
    Gateway(node := cluster.start(), "kv").start().stop()
    run(node, "log", "allow", "gateway-users", f"user:{USER}:read")
    run(node, "log", "allow", "kv", f"user:{USER}:admin")
    gateway = Gateway(node, "kv")
    gateway.enter = AS_USER
    client = Client(gateway.start().port)
    expect([client("SADD", "set", 1), client.info("leat_keyspace_version")], [1, 4])


def within_a_quota(cluster: Cluster) -> None:
    skip_unless_root()
    os.chmod(cluster.dir, 0o777)
    node = cluster.start()
    run(node, "log", "create", "kv", "--segment", "1MiB", "--retention-bytes", "4MiB", enter=AS_USER)
    gateway = Gateway(node, "kv", "--log-limit", "32M", "--timeout-ms", f"{2 * PATIENCE}s")
    gateway.enter = AS_USER
    client, value = Client(gateway.start().port), "x" * 100000

    def store(key: str) -> None:
        until(lambda: client("SET", key, value) == "OK", f"room for {key}")
    store("first")
    for _ in range(60):
        store("again")
    until(lambda: ask(node, "log", "info", "kv")["base"] >= 4 * MIB, "snapshots to trim the log")
    replies = (client("SET", number, value) for number in range(100))
    refusal = next((reply for reply in replies if isinstance(reply, Error)), None)
    check("LEAT_EQUOTA" in str(refusal), f"a state beyond the limit: {refusal}")
    expect(client("GET", "first"), value)
    run(node, "log", "configure", "kv", "--retention-bytes", "32MiB", enter=AS_USER)
    store("last")
    gateway.kill()
    expect(Client(gateway.start().port)("MGET", "first", "last"), [value, value])


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("a retention destroys no state, whenever it is set", retention_destroys_nothing, settings(1) | SIZES),
        ("the gateways' logs are protected, and no other log", gateways_are_protected, settings(1) | SIZES),
        ("an ordinary user's gateway upgrades its keyspace", unannounced_upgrade,
         settings(1, more=f"clients: {{uids: [{USER}]}}\n") | SIZES),
        ("an ordinary user runs a service within quotas.disk", within_a_quota,
         settings(1, more=f"clients: {{uids: [{USER}]}}\nquotas: {{disk: 64MiB}}\n") | SIZES)]))
