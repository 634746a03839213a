#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Beyond loopback, Leat's own clients of a gateway use TLS unless their user has declined it."""
import os
import subprocess
import sys

from gateways import PATIENCE, Gateway, certificate, check, run_gateway_tests
from cluster import LEAT, Cluster, skip_unless_root
from members import run, settings

HOST = "192.0.2.1"  # in a network namespace of each gateway
ALONE = ["unshare", "--net", "sh", "-c", f'ip link set lo up && ip address add {HOST}/32 dev lo && exec "$0" "$@"']


def start(cluster: Cluster, kind: str, *options: str) -> Gateway:
    gateway = Gateway(cluster.nodes[0], kind, "--listen", f"{HOST}:0", *options)
    gateway.enter = ALONE
    return gateway.start()


def said_by(gateway: Gateway, *words: str, **variables: str) -> str:
    """The command's output, and then its exit code. ADDRESS stands for the gateway's."""
    words = tuple(word.replace("ADDRESS", f"{HOST}:{gateway.port}") for word in words)
    done = subprocess.run(["nsenter", "--net", "--target", str(gateway.process.pid), LEAT, *words], text=True,
                          env={**os.environ, "LEAT_KV_PASSWORD": "secret", "LEAT_PASSWORD": "secret", **variables},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60 * PATIENCE, check=False)
    return f"{done.stdout}exit {done.returncode}"


def clients_choose_tls_by_the_address(cluster: Cluster) -> None:
    skip_unless_root("for a network namespace")
    node, (cert, key) = cluster.start(), certificate(cluster, HOST)
    run(node, "service", "create", "s")
    clear = start(cluster, "kv", "--allow-insecure", "--timeout-ms", str(int(1000 * PATIENCE)))
    clear.user("add", "ann", "--uid", "0", password="secret")
    sealed = start(cluster, "kv", "--tls-cert", cert, "--tls-key", key)
    lock, job = ("lock", "--server", "ADDRESS", "--user", "ann"), ("l", "--", "true")
    check("--allow-insecure" in (said := said_by(clear, *lock, *job)) and said.endswith("exit 3"), said)
    check((said := said_by(clear, *lock, "--allow-insecure", *job)) == "exit 0", said)
    check((said := said_by(sealed, *lock, *job, SSL_CERT_FILE=cert)) == "exit 0", said)
    check((said := said_by(sealed, *lock, "--tls", "--allow-insecure", *job)).endswith("exit 2"), said)
    clear, sealed = start(cluster, "grpc", "--allow-insecure"), start(cluster, "grpc", "--tls-cert", cert,
                                                                      "--tls-key", key)
    query = "service", "query", "s", "q", "--user", "ann", "--gateways"
    check("http://HOST:PORT" in (said := said_by(clear, *query, "ADDRESS")), said)
    check("no process" in (said := said_by(clear, *query, "http://ADDRESS")), said)
    check("no process" in (said := said_by(sealed, *query, "ADDRESS", SSL_CERT_FILE=cert)), said)
    check("but TLS is asked for" in (said := said_by(sealed, *query, "http://ADDRESS", "--tls")), said)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("clients choose TLS by the address", clients_choose_tls_by_the_address,
                                 settings(1) | {"window": "4MiB", "arena": "16MiB"})]))
