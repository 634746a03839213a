#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What an operator sees of a standby site: leat top, and the metrics that the alerts name."""
import json
import re
import signal
import socket
import sys
import time
from pathlib import Path
from typing import Any

import folders  # noqa: F401
from cluster import Cluster, Node, check, run_tests, slow
from members import ask, refused, run, settings, until
from objects import HOST, exchange
from sites import Host, Server, found
from test_owners import same

ROOT = Path(__file__).resolve().parents[3]
QUICK = "--interval", "100ms"


def stopped(node: Node) -> list[int]:
    """The hosts that leat health names."""
    warnings = json.loads(run(node, "health", "--json", code=None).stdout)["warnings"]
    return [row["nodes"][0] for row in warnings if row["warning"] == "standby-stopped"]


def top_and_metrics(cluster: Cluster) -> None:
    one = found(cluster)
    server = Server(one)
    host = Host(cluster).follow(server)

    def shown(port: int) -> tuple[Any, bool]:
        snapshot = ask(one, "top", *QUICK, "--standby", f"{HOST}:{port}")
        return snapshot["standby"], any(row["problem"] == "standby" for row in snapshot["problems"])
    host.catch_up()
    row, is_problem = shown(host.metrics_port)
    check(row["state"] == "ok" and row["stored_bytes"] > 0 and row["cut_age_ns"] < 10**10 and not is_problem, row)
    check(b"\nstandby site: the cut is " in run(one, "top", *QUICK, "--standby", host.metrics_port).stdout, "the text")
    check("standby" not in ask(one, "top", *QUICK), "a row without the option")
    refused(one, "top", "--standby", "a:b", code=2, saying=["--standby"])

    pages = "".join(exchange(each.metrics_port, "GET", "/metrics")[2].decode() for each in (host, server))
    served = set(re.findall(r"^leat_standby_\w+", pages, re.M))
    named = set(re.findall(r"leat_standby_\w+", (ROOT / "deploy/monitoring/standby-alerts.yml").read_text()))
    check(named and named <= served, f"the alerts name {named - served}")

    same(stopped(one), [])
    server.process.send_signal(signal.SIGSTOP)
    same(stopped(one), [one.id])
    server.process.send_signal(signal.SIGCONT)

    server.stop()
    row, is_problem = shown(Host(cluster, 102).follow(server).metrics_port)
    check(row["state"] == "empty" and is_problem, row)
    with socket.create_server((HOST, 0)) as silent:
        for port in silent.getsockname()[1], server.metrics_port:
            row, is_problem = shown(port)
            check(row["state"] == "down" and is_problem, row)


def top_shows_an_old_cut(cluster: Cluster) -> None:
    one = found(cluster)
    host = Host(cluster).follow(server := Server(one))
    host.catch_up()
    server.stop()
    until(lambda: ask(one, "top", "--standby", host.metrics_port)["standby"]["state"] == "behind", "an old cut", 40)


def sb17_health_names_a_stopped_standby(cluster: Cluster) -> None:
    """Each node has every log, so no round needs the second server. Nobody calls the third."""
    found(cluster)
    one, two, three = cluster.nodes
    servers = [Server(node) for node in cluster.nodes]
    host = Host(cluster).follow(*servers[:2], options=("--interval", "20s"))
    until(lambda: time.sleep(0.5) or stopped(three) == [101, 102], "a server that nobody follows", 30)
    check(not stopped(one) and not stopped(two), "a false alarm")
    check(sum(server.metric("server_rounds_total") for server in servers) <= host.metric("rounds_total"), "rounds")
    host.kill()
    for node in one, two:
        until(lambda: time.sleep(0.5) or stopped(node) == [101], "the dead follower", 30)
    check(b"standby host 101 has reported no" in run(one, "health", "--strict", code=1).stdout, "the text")
    host.follow(*servers)
    until(lambda: not any(map(stopped, cluster.nodes)), "the warnings to end")


def sb10_a_drill_feeds_no_standby(cluster: Cluster) -> None:
    one = found(cluster)
    Path(one.data, "drill").touch()
    one.restart()
    one.answer()
    host = Host(cluster).follow(Server(one))
    host.is_delayed("drill")
    check(host.status(code=1)["cut"] is None, "a cut is stored")


TESTS = [
    ("leat top shows the standby, and the alerts' metrics exist", top_and_metrics, settings(1)),
    (slow("leat top shows an old cut"), top_shows_an_old_cut, settings(1)),
    (slow("sb17 health names a stopped standby"), sb17_health_names_a_stopped_standby, settings(3)),
    (slow("sb10 a drill feeds no standby"), sb10_a_drill_feeds_no_standby, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
