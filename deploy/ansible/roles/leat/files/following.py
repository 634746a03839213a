#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Succeeds when a standby host reaches all that it follows, has stored a new cut, and is ready to take over.

Usage: following.py SECONDS HOST:PORT,...
"""
import json
import socket
import subprocess
import sys
import time


def output(command: str) -> str:
    return subprocess.run(command.split(), capture_output=True, text=True, cwd="/", check=False).stdout.strip()


def unreachable(servers: list[str]) -> str:
    """Takes the servers that answer from the list, because each counts the call as a refused follower."""
    while servers:
        host, _, port = servers[0].rpartition(":")
        try:
            socket.create_connection((host, int(port)), timeout=5).close()
        except OSError as error:
            return f"{servers[0]} does not answer ({error}): check its unit, the firewall and leat_standby_address"
        del servers[0]
    return ""


def lacking(cuts: set[int]) -> str:
    """`cuts` collects the times of the cuts that were seen. The first may be of any age."""
    status = json.loads(output("runuser -u leat -- leat standby status --json --config /etc/leat/leat.yaml") or "{}")
    if not status.get("following"):
        return "no follower runs: " + output("journalctl -u leat-standby-follow -n 5 -o cat")
    cuts.add(status["cut"]["time_ns"] if status["cut"] else 0)
    if len(cuts) < 2:
        return f"no new cut is stored: {status['delay']}. If the first copy needs more time, run the playbook again"
    return f"the host is not ready to take over: {status['text']}" if "text" in status else ""


def main() -> None:
    deadline, servers = time.monotonic() + float(sys.argv[1]), sys.argv[2].split(",")
    cuts: set[int] = set()
    while problem := unreachable(servers) or lacking(cuts):
        if time.monotonic() > deadline:
            sys.exit(problem)
        time.sleep(0.5)


if __name__ == "__main__":
    main()
