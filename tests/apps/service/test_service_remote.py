# SPDX-License-Identifier: Apache-2.0
"""What idle remote sessions cost (SN3), and what the right invoke does not give (SN1)."""
import os
import socket
import struct
import subprocess
import sys
import time
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in (".", "kafka", "sql")]
from gateways import Gateway, run_gateway_tests  # noqa: E402
from rig import BUILD, PATIENCE, Service, ask, check, nodes, refused, run, same, until  # noqa: E402
from brokers import leat, one, only  # noqa: E402
from clients import connect, error_of, new_database, rows  # noqa: E402
from cluster import as_user, skip_unless_root, slow  # noqa: E402
from resp import Client, code_of  # noqa: E402
from test_logins import acls, login  # noqa: E402
from wire import batch  # noqa: E402

PROGRAMS = Path(BUILD, "tests/apps/service")
SUFFIXES = "in", "out", "snap", "ctl"
SESSIONS, DAY, REPORTS = 1000, 86400, 3
INVOKER, CALLER = 7001, 7002
GRANTS = [f"user:{INVOKER}:invoke", f"user:{CALLER}:call"]
CHANGE, ALLOW, EVERYONE = 9, 4, 0x30  # base/local/control.h, base/layout/base_frame.h and base/layout/access.h
DENIED = "TOPIC_AUTHORIZATION_FAILED"


def spawn(service, *words):
    process = subprocess.Popen([PROGRAMS / words[0], *map(str, words[1:])], stdin=subprocess.PIPE, text=True,
                               stdout=subprocess.PIPE, env={**os.environ, "LEAT_SOCKET": service.node.socket})
    service.cluster.helpers.append(process)
    check(process.stdout.readline(), f"{words[0]} has ended")
    return process


def idle_sessions_are_cheap(cluster):
    """Only timers write here, so a slow machine writes less."""
    service = Service(cluster)

    def ends(field):
        return [ask(service.node, "tail-position", f"{service.name}.{suffix}.0")[field] for suffix in SUFFIXES]
    for _ in range(2):
        spawn(service, "echo", "serve", service.name, "runs")
    remotes = spawn(service, "idle_remotes", service.node.socket, service.name, SESSIONS)
    start, before, offset = time.monotonic(), ends("position"), ends("next_offset")[0]
    until(lambda: ends("next_offset")[0] >= offset + REPORTS, "the reports")
    daily = (sum(ends("position")) - sum(before)) * DAY / (time.monotonic() - start)
    listed = service.do("sessions")["sessions"]
    same(sorted((row["uid"], row["remote"], row["label"]) for row in listed),
         [(7000 + index, True, "idle") for index in range(SESSIONS)], "the sessions")
    until(lambda: all(row["heard_ns"] > row["opened_ns"] for row in service.do("sessions")["sessions"]), "all signs")
    peak = int(remotes.communicate(timeout=60 * PATIENCE)[0] or 0)
    print(f"# {daily / 1e6:.0f} MB of log a day, {peak} KiB of memory")
    check(remotes.returncode == 0 and daily < 200e6 and 0 < peak < 64 << 10, f"{remotes.returncode} {daily} {peak}")
    same(service.do("sessions")["sessions"], [], "the sessions after their close")


def kafka_gives_nothing(service, broker):
    invoker, caller = login(broker.port, "ann"), login(broker.port, "bob")

    def fetched(user, topic):
        return only(user("fetch", max_bytes=1 << 20, session_epoch=-1, topics=one(topic, offset=0, max_bytes=1 << 20)))
    for suffix in "in", "out":
        until(lambda: b"secret" in (fetched(caller, f"{service.name}.{suffix}").records or b""), "call to read")
    for topic in (f"{service.name}.{suffix}" for suffix in SUFFIXES):
        same([fetched(invoker, topic).error, only(invoker("list_offsets", topics=one(topic, time_ms=-1))).error,
              only(invoker("produce", acks=1, topics=one(topic, records=batch(b"v")))).error,
              invoker("metadata", topics=[topic], may_create=False).topics[0].error], [DENIED] * 4, topic)
    same(invoker("metadata", topics=None, may_create=False).topics, [], "the listed topics")
    same({user for _, user, _ in acls(login(broker.port, "root"))} & {"User:ann", "User:bob"}, {"User:bob"}, "the ACLs")


def invoke_gives_nothing_else(cluster):
    """Also not on the logs of leat-kv and leat-sql, which read no other logs for a login."""
    service = Service(cluster, "--allow", ",".join(GRANTS))
    node = service.node
    spawn(service, "echo", "serve", service.name, "runs")
    service.call("secret")
    kv, sql = Gateway(node, "kv").spawn(), Gateway(node, "sql").spawn()
    broker = leat(cluster).gateways[0]
    same(Client(kv.ready().port)("SET", "k", "v"), "OK", "a write")
    new_database(sql.ready(), "CREATE TABLE t (a INT)")
    for log in "kv", "sql.db":
        run(node, "log", "allow", log, f"user:{INVOKER}:invoke", f"user:{CALLER}:read")
    for user, uid in ("root", 0), ("ann", INVOKER), ("bob", CALLER):
        kv.user("add", user, "--uid", str(uid), password="secret")
    kafka_gives_nothing(service, broker)
    for user, value, error in ("bob", "v", None), ("ann", "NOPERM", 1044):
        replies = Client(kv.port).pipeline([("AUTH", user, "secret"), ("GET", "k"), ("SET", "k", "w")])
        same([code_of(reply) for reply in replies], ["OK", value, "NOPERM"], f"leat-kv's replies to {user}")
        connection = connect(sql, None, user=user, password="secret")
        same((error_of(rows, connection, "SELECT * FROM db.t"), ("db",) in rows(connection, "SHOW DATABASES")),
             (error, not error), f"leat-sql's replies to {user}")


def invoke_is_kept_and_gives_nothing_locally(cluster):
    skip_unless_root()
    service = Service(cluster)
    node, commands = service.node, f"{service.name}.in"
    os.chmod(cluster.dir, 0o755)
    many = [f"user:{uid}:read" for uid in range(7100, 7104)] + ["everyone:invoke"]
    service.do("allow", *GRANTS)
    run(node, "log", "allow", "default", *many)
    refused(node, "topic", "allow", commands, "everyone:invoke+read", saying=["not a grant"], code=2)
    run(node, "backup", cluster.dir + "/backup", "--service", service.name)
    service.do("rm", "--yes")
    run(node, "restore", cluster.dir + "/backup")
    node.restart(clean=False)
    cluster.leader()
    same((service.do("info")["grants"], ask(node, "log", "info", "default")["allowed"]), (GRANTS, many), "the grants")
    run(node, "tail", "--topic", commands, enter=as_user(CALLER))
    for words in [("tail", "--log", f"{service.name}.{suffix}.0") for suffix in SUFFIXES] + \
            [("append", "--topic", commands), ("tail", "--log", "default")]:
        done = run(node, *words, "--json", data=b"x\n", enter=as_user(INVOKER), code=1)
        check(b"LEAT_EACCESS" in done.stdout, f"{words}: {done}")


def allow_as_release_0_4(node, grant):
    """The reply to its leat_log_allow for log 1, with one grant as a byte. Its requests have the node_id 0."""
    row = struct.pack("<48xI56xB19x", 1, grant)
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as control:
        control.connect(node.socket)
        control.send(struct.pack("<IHH48xI4x16s", 0x4c544354, 4, CHANGE, ALLOW, os.urandom(16)) + row)
        return control.recv(4096)


def a_service_has_32_grants(cluster):
    """Those who serve come first, wherever they were given."""
    skip_unless_root()
    servers = [f"user:{uid}:serve" for uid in range(7200, 7204)]
    many = [f"user:{uid}:invoke" for uid in range(7100, 7120)] + ["everyone:invoke", "group:7300:invoke"] + \
        [f"user:{uid}:call" for uid in range(CALLER + 5, CALLER - 1, -1)]
    service = Service(cluster, "--allow", ",".join(many + servers))
    node = service.node
    os.chmod(cluster.dir, 0o755)
    same(service.do("info")["grants"], servers + many, "the grants of a new service")
    refused(node, "service", "allow", service.name, *many, *servers, "user:7:invoke", code=2,
            saying=["at most 32", "everyone:invoke"])
    refused(node, "service", "create", "other", "--allow", ",".join(servers + ["user:7:serve"]), code=2,
            saying=["serve, expected at most 4"])
    service.do("allow", *GRANTS)
    same(service.do("info")["grants"], GRANTS, "fewer grants")
    service.do("allow", *many, *servers)
    run(node, "backup", cluster.dir + "/backup", "--service", service.name)
    service.do("rm", "--yes")
    run(node, "restore", cluster.dir + "/backup")
    same(service.do("info")["grants"], servers + many, "the restored grants")
    spawn(service, "echo", "serve", service.name, "runs")
    same(ask(node, "service", "call", service.name, "a", enter=as_user(CALLER))["reply"], "a", "the last one's call")
    check(b"relink" in allow_as_release_0_4(node, EVERYONE), "an older library's grant without a right is accepted")
    same(ask(node, "log", "info", "default")["allowed"], [], "the grants after that")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("SN3: idle sessions are cheap", idle_sessions_are_cheap, nodes(1)),
        (slow("SN1: invoke gives nothing through other gateways"), invoke_gives_nothing_else, nodes(1)),
        ("a service has 32 grants", a_service_has_32_grants, nodes(1, more=f"clients: {{uids: [{CALLER}]}}\n")),
        ("SN1: invoke is kept, and gives nothing locally", invoke_is_kept_and_gives_nothing_locally,
         nodes(1, more=f"clients: {{uids: [{INVOKER}, {CALLER}]}}\n"))]))
