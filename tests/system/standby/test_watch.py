#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What an operator sees of a standby site: leat top, and the metrics that the alerts name."""
import re
import socket
import sys
from pathlib import Path
from typing import Any

import folders  # noqa: F401
from cluster import Cluster, check, run_tests
from members import ask, refused, run, settings, until
from objects import HOST, exchange
from sites import Host, Server, found

ROOT = Path(__file__).resolve().parents[3]
QUICK = "--interval", "100ms"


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
    ("leat top shows an old cut", top_shows_an_old_cut, settings(1)),
    ("sb10 a drill feeds no standby", sb10_a_drill_feeds_no_standby, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
