#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Without logins, every gateway gives a local user what the node would. A new login has no rights."""
import os
import pwd
import socket
import subprocess
import sys

from gateways import PATIENCE, Gateway, check, run_gateway_tests, wait_for
from cluster import LEAT, Cluster, as_user, skip_unless_root
from members import run, settings
from resp import Client, code_of, encode, expect

STRANGER, GUEST, MEMBER = 65531, 65532, pwd.getpwnam("nobody")
SETTINGS = settings(1, more=f"clients: {{uids: [{GUEST}], gids: [{MEMBER.pw_gid}]}}\n") | {
    "window": "4MiB", "arena": "16MiB"}


def client_of(uid: int, gateway: Gateway) -> Client:
    """A socket belongs to the user who has created it."""
    os.seteuid(uid)
    try:
        return Client(gateway.port)
    finally:
        os.seteuid(0)


def output_of(uid: int, *words: object) -> str:
    return subprocess.run([*as_user(uid), *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=60 * PATIENCE, check=False).stdout


def a_local_user_has_its_own_rights(cluster: Cluster) -> None:
    skip_unless_root("for other users")
    node = cluster.start()
    kv = Gateway(node, "kv").start()
    expect(Client(kv.port)("SET", "k", "secret"), "OK")
    guest, member = client_of(GUEST, kv), client_of(MEMBER.pw_uid, kv)
    expect([code_of(guest(*words)) for words in (("GET", "k"), ("AUTH", "any", "thing"), ("RESET",), ("GET", "k"))],
           ["NOPERM", "OK", "RESET", "NOPERM"])
    run(node, "log", "allow", "kv", "everyone:read", f"group:{MEMBER.pw_gid}:append")
    wait_for(lambda: guest("GET", "k") == "secret", "the grants")
    expect([code_of(guest("DEL", "k")), member("INCR", "n")], ["NOPERM", 1])
    stranger = client_of(STRANGER, kv)
    expect([code_of(stranger(*words)) for words in (("GET", "k"), ("AUTH", "any", "thing"), ("GET", "k"))],
           ["NOAUTH", "WRONGPASS", "NOAUTH"])
    check(f"uid {STRANGER}, which may not attach" in kv.said(), kv.said())
    kv.pause()  # the kernel names root as the owner of a closed socket
    gone = client_of(STRANGER, kv)
    gone.send("DEL", "k")
    gone.close()
    kv.go_on()
    wait_for(lambda: "does not tell its user" in kv.said(), "the refusal of the closed socket")
    expect(guest("GET", "k"), "secret")
    node.stop()
    cluster.write_config(node, more=f"clients: {{uids: [{STRANGER}]}}\n")
    node.start()
    wait_for(lambda: code_of(guest("PING")) == "NOAUTH", "the node's new setting")
    wait_for(lambda: client_of(STRANGER, kv)("GET", "k") == "secret", "the former stranger's read")
    with socket.create_connection(("::1", Gateway(node, "kv", "--listen", "[::1]:0").start().port)) as ipv6:
        ipv6.sendall(encode("STRLEN", "k"))
        expect(ipv6.recv(100), b":6\r\n")


def the_other_gateways_agree(cluster: Cluster) -> None:
    skip_unless_root("for other users")
    node = cluster.start()
    kafka, sql, grpc = [each.ready() for each in [Gateway(node, kind).spawn() for kind in ("kafka", "sql", "grpc")]]
    run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    run(node, "append", "-q", "--topic", "t", data=b"salary")
    run(node, "service", "create", "s")
    mariadb = "mariadb", "--no-defaults", "-h", "127.0.0.1", "-P", sql.port, "-u", "root", "-Ne"
    expect(output_of(0, *mariadb, "CREATE DATABASE d; CREATE TABLE d.t (n INT); INSERT INTO d.t VALUES (42)"), "")

    def tries(uid: int) -> list[str]:
        return [output_of(uid, "kcat", "-C", "-e", "-q", "-b", f"127.0.0.1:{kafka.port}", "-t", "t"),
                output_of(uid, *mariadb, "SELECT n FROM d.t"),
                output_of(uid, LEAT, "service", "query", "s", "q", "--gateways", f"127.0.0.1:{grpc.port}")]
    said = tries(GUEST)
    check("authorization failed" in said[0] and "Access denied" in said[1] and f"{GUEST} may not" in said[2], said)
    run(node, "topic", "allow", "t", "everyone:read")
    run(node, "log", "allow", "sql.d", "everyone:read")
    wait_for(lambda: tries(GUEST)[:2] == ["salary\n", "42\n"], "the grants")
    check("ERROR 1045" in (text := output_of(STRANGER, *mariadb, "CREATE DATABASE e")), text)
    text = output_of(STRANGER, LEAT, "service", "query", "s", "q", "--gateways", f"127.0.0.1:{grpc.port}")
    check("password" in text or "log in" in text, text)
    link = client_of(STRANGER, kafka)
    link.socket.sendall(bytes.fromhex("0000000e 0003 0000 00000001 ffff 00000000"))  # Metadata, of all topics
    check(link.is_closed(), "leat-kafka has answered a stranger")


def a_new_login_has_no_rights(cluster: Cluster) -> None:
    node = cluster.start()
    kv = Gateway(node, "kv").start()
    for name in "app", "other", "app":
        kv.user("add", name, password="secret")
    uids = dict(line.split() for line in kv.user("list").splitlines())
    check(len({*uids.values(), str(os.geteuid())}) == 3, uids)
    app, other = Client(kv.port), Client(kv.port)
    expect([app("AUTH", "app", "secret"), other("AUTH", "other", "secret"), code_of(app("GET", "k"))],
           ["OK", "OK", "NOPERM"])
    run(node, "log", "allow", "kv", f"user:{uids['app']}:append")
    wait_for(lambda: app("SET", "k", 1) == "OK", "the grant")
    expect(code_of(other("GET", "k")), "NOPERM")
    kv.user("remove", "app")
    kv.user("add", "app", password="secret")
    expect([app("AUTH", "app", "secret"), code_of(app("GET", "k"))], ["OK", "NOPERM"])


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, SETTINGS) for test in (
        a_local_user_has_its_own_rights, the_other_gateways_agree, a_new_login_has_no_rights)]))
