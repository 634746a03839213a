# SPDX-License-Identifier: Apache-2.0
"""Gives orders to traders.c, which is one caller with many sessions."""
import json
import os
import re
import subprocess
from pathlib import Path

from rig import BUILD, PATIENCE, check, same, until


class Traders:
    def __init__(self, service, *gateways, way="poll", route="logged"):
        addresses = [",".join(f"127.0.0.1:{gateway.port}" for gateway in gateways)] * bool(gateways)
        command = [Path(BUILD, "tests/apps/service/traders"), service.name, way, route, *addresses]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
                                        env={**os.environ, "LEAT_SOCKET": service.node.socket})
        service.cluster.helpers.append(self.process)

    def begin(self, *words):
        print(*words, file=self.process.stdin)

    def report(self):
        line = self.process.stdout.readline()
        check(line, "the traders have failed")
        return json.loads(line)

    def __call__(self, *words):
        self.begin(*words)
        return self.report()

    def stop(self):
        """Ends a `load` or a `wait`."""
        self.begin("stop")
        return self.report() | self.report()

    def await_direct_replies(self):
        until(lambda: self("call", 1)["logged"] == self("call", 1, "events")["logged"], "direct replies")

    def close(self):
        self.process.stdin.close()
        same(self.process.wait(30 * PATIENCE), 0, "the traders' status")

    def resources(self):
        return [len(os.listdir(f"/proc/{self.process.pid}/{kind}")) for kind in ("task", "fd")]

    def sleeps(self):
        return sum(int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)", path.read_text(), re.M)[1])
                   for path in Path(f"/proc/{self.process.pid}/task").glob("*/status"))
