#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Debian's mysqld_exporter. Its package is unpacked into a cache, because installing it would start a service."""
import contextlib
import http.client
import os
import re
import subprocess
import sys

from clients import cached, equal, run
from gateways import PATIENCE, check, free_port, run_gateway_tests, start_gateways, wait_for

PACKAGE = "prometheus-mysqld-exporter"


def unpack(path):
    run("apt-get", "download", PACKAGE, cwd=path)
    run("dpkg-deb", "--extract", *os.listdir(path), ".", cwd=path)


def scrape(port):
    with contextlib.suppress(ConnectionRefusedError), \
            contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 20 * PATIENCE)) as server:
        server.request("GET", "/metrics")
        return server.getresponse().read().decode()
    return None


def default_collectors(cluster):
    gateway, = start_gateways(cluster, "sql", "--max-connections", "77")
    port, config = free_port(), os.path.join(cluster.dir, "my.cnf")
    with open(config, "w", encoding="utf-8") as file:
        file.write(f"[client]\nuser=root\npassword=any\nhost=127.0.0.1\nport={gateway.port}\n")
    exporter = subprocess.Popen([os.path.join(cached(PACKAGE, unpack), "usr/bin", PACKAGE), f"--config.my-cnf={config}",
                                 f"--web.listen-address=127.0.0.1:{port}"], env={}, stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(exporter)
    metrics = dict(re.findall(r"^mysql_(\w+) (\S+)$", wait_for(lambda: scrape(port), "the exporter"), re.M))
    exporter.terminate()
    log = exporter.communicate()[1]
    check("level=error" not in log.lower(), log)
    expected = {"up": "1", "global_variables_max_connections": "77", "global_variables_server_id": "1",
                "global_variables_lock_wait_timeout": "30", "global_status_threads_connected": "1"}
    equal({name: metrics.get(name) for name in expected}, expected)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("mysqld_exporter's default collectors succeed", default_collectors, {"count": 1})]))
