# SPDX-License-Identifier: Apache-2.0
"""Exits with a list of the reasons why this host cannot take part in a conversion. Changes nothing.

tasks/convertible.yml runs it. stdin has JSON: `config` is the new configuration, and `holds` is the id
of the node in the data directory, or 0.
"""
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any


def run(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(words, capture_output=True, text=True, check=False)


def route_to(address: str) -> Any:
    """The kernel's route, or None. The address of a udp node may be a name."""
    try:
        done = run("ip", "-json", "route", "get", socket.gethostbyname(address))
    except socket.gaierror:
        return None
    return json.loads(done.stdout)[0] if done.returncode == 0 else None


def check_config(config: Any) -> Iterator[str]:
    """The new node has no data directory or certificate yet, and the old node has the socket."""
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "leat.yaml")
        trial = {**config, "socket": os.path.join(folder, "leat.sock"), "net": {**config["net"], "cleartext": True},
                 "storage": {**config["storage"], "data_dir": os.path.join(folder, "data")}}
        trial.pop("security", None)
        with open(path, "w", encoding="utf-8") as file:
            json.dump(trial, file)
        done = run("leatd", "--check", "--config", path)
        if done.returncode != 0:
            yield done.stderr.strip()
            return
        findings = json.loads(run("leat", "doctor", "--json", "--config", path).stdout)["findings"]
    # An old node on a card has taken its huge pages, and will free them.
    checks = ["card"] if running_kind() == "pci" else ["card", "huge_pages"]
    for row in findings:
        if row["status"] == "error" and row["check"] in checks:
            yield f"{row['text']}: {row['fix']}"


def running_kind() -> Any:
    done = run("leat", "status", "--json")
    return json.loads(done.stdout)["net"] if done.returncode == 0 else None


def check_host(config: Any) -> Iterator[str]:
    kind = config["net"]["kind"]
    address = next(node["ip"] for node in config["nodes"] if node["id"] == config["node"])
    is_local = (route_to(address) or {}).get("type") == "local"
    if kind == "memif":
        yield "a memif node cannot reach other hosts: choose another net.kind"
    if kind == "udp" and not is_local:
        yield f"leat_ip {address} is no address of this host, which udp needs"
    if kind != "udp" and is_local:
        yield f"leat_ip {address} is an address of this host: {kind} needs an address of its own"
    if kind == "af_xdp" and "cap_bpf" not in run("systemctl", "show", "leat", "--property=AmbientCapabilities").stdout:
        yield "the unit lacks the capabilities for af_xdp: run tune.yml"
    for core in config.get("worker", {}).get("lcores", []):
        if run("taskset", "--cpu-list", str(core), "true").returncode != 0:
            yield f"this host has no core {core}: correct leat_cores"


def check_data(folder: str, node: int) -> Iterator[str]:
    """The old directory stays on the disk beside the new one."""
    if os.path.ismount(folder) or os.path.islink(folder):
        yield f"{folder} is a mount point or a link, and cannot be moved aside"
    if os.path.lexists(f"{folder}.node{node}"):
        yield f"{folder}.node{node} exists: move it away"
    used = int(run("du", "--summarize", "--block-size=1", folder).stdout.split()[0])
    free = shutil.disk_usage(folder).free
    if free < used:
        yield f"a second copy of {folder} needs {used >> 20} MiB, and {free >> 20} MiB are free"


def check_routes(config: Any, keeps_node: bool) -> Iterator[str]:
    """A udp node must reach every node that joins while it runs. Nodes join in the order of their ids."""
    for node in config["nodes"]:
        if (keeps_node or node["id"] < config["node"]) and not route_to(node["ip"]):
            yield f"this host has no route to {node['ip']}, the address of node {node['id']}"


def main() -> None:
    given = json.load(sys.stdin)
    config, holds = given["config"], given["holds"]
    problems = []
    if holds != config["node"] or running_kind() is None:
        problems += [*check_config(config), *check_host(config)]
    if holds not in (0, config["node"]):
        problems += check_data(os.path.normpath(config["storage"]["data_dir"]), holds)
    if running_kind() == "udp":
        problems += check_routes(config, holds == config["node"])
    sys.exit("; ".join(problems) or 0)


if __name__ == "__main__":
    main()
