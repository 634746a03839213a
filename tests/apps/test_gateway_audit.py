#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The audit log names the gateways' users. Needs root, to be another user."""
import ctypes
import os
import subprocess
import sys
from pathlib import Path

from gateways import PATIENCE, Gateway, check, run_gateway_tests
from resp import Client
from cluster import Cluster, library
from members import settings
from test_audit import CLIENTS, STRANGER, audit_path, expect, lines, start

sys.path.append(str(Path(__file__).parent / "kafka"))
from wire import Connection  # noqa: E402

ANN, BOB = {"for_login": "ann", "for_uid": 4001}, {"for_login": "bob", "for_uid": 4002}


def mariadb(gateway: Gateway, user: str, statement: str) -> int:
    return subprocess.run(["mariadb", "--no-defaults", "-h", "127.0.0.1", "-P", str(gateway.port), "--skip-ssl", "-u",
                           user, "-psecret", "-e", statement], capture_output=True, timeout=60 * PATIENCE,
                          check=False).returncode


def logins_are_named(cluster: Cluster) -> None:
    node = start(cluster, "{audit: FILE}")
    kafka, sql, kv = (each.ready() for each in [Gateway(node, kind).spawn() for kind in ("kafka", "sql", "kv")])
    ann, bob = Connection(kafka.port), Connection(kafka.port)
    for who, connection in (ANN, ann), (BOB, bob):
        kafka.user("add", who["for_login"], "--uid", str(who["for_uid"]), password="secret")
        connection("sasl_handshake", mechanism="PLAIN")
        check(connection("sasl_authenticate", token=f"\0{who['for_login']}\0secret").error == "OK", "the login")
    ann("create_topics", topics=[{"name": "t", "partitions": 1, "replicas": 1}])
    expect(node, action="topic create", result="ok", uid=0, name="t", **ANN)
    for connection in bob, ann:
        connection("delete_topics", topics=["t"])
    expect(node, action="leat-kafka delete_topics", result="refused", name="t", count=1, **BOB)
    expect(node, action="topic rm", result="ok", **ANN)

    codes = [mariadb(sql, user, f"{verb} DATABASE shop")
             for user, verb in (("ann", "CREATE"), ("bob", "DROP"), ("ann", "DROP"))]
    check(codes == [0, 1, 0], f"{codes}")
    expect(node, action="leat-sql admin", result="refused", name="shop", **BOB)
    expect(node, action="log rm", result="ok", **ANN)

    client = Client(kv.port)
    client("AUTH", "bob", "wrong")
    expect(node, action="leat-kv login", result="refused", name="bob")
    client("AUTH", "bob", "secret")
    for _ in range(500):
        client("SET", "key", "value")
    kv.stop()
    expect(node, action="leat-kv append", result="refused", name="kv", **BOB)
    counts = [line["count"] for line in lines(audit_path(node)) if line["action"] == "leat-kv append"]
    check(len(counts) < 100, f"equal refusals do not share a line: {counts}")


def only_an_operator_names_another_user(cluster: Cluster) -> None:
    node = start(cluster, "{audit: FILE}")
    refusal = library().lib.leat_audit_refusal
    if (child := os.fork()) == 0:
        os.setresuid(STRANGER, STRANGER, STRANGER)
        os._exit(refusal(node.socket.encode(), ctypes.create_string_buffer(b"\1\0\0\0ann", 52), b"forged", None, 1) < 0)
    check(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 1, "the node has accepted it")
    expect(node, action="act for", result="refused", uid=STRANGER)
    check(not any("for_uid" in line for line in lines(audit_path(node))), "a line names the other user")


if __name__ == "__main__":
    SIZES = {"window": "4MiB", "arena": "16MiB"}
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, settings(1, more=CLIENTS) | SIZES)
                                for test in (logins_are_named, only_an_operator_names_another_user)]))
