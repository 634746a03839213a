# SPDX-License-Identifier: Apache-2.0
"""Stock lock, cache and rate-limit libraries against leat-kv. kv_clients/README.md describes their programs."""
import os
import subprocess
import sys
import time
from functools import partial

from gateways import PATIENCE, check, run_gateway_tests, start_gateways, wait_for
from kv_programs import python, redis_py, redisson, redlock, redsync, run
from resp import agreed_master

LEASE_MS = int(4000 * PATIENCE)
UNHEALTHY_MS = int(2000 * PATIENCE)


class Lockers:
    """Each asks another gateway first."""

    def __init__(self, cluster, command, gateways):
        self.journal, self.processes = os.path.join(cluster.dir, "journal"), []
        self.log = os.path.join(cluster.dir, "lockers.log")
        ports = [str(gateway.port) for gateway in gateways]
        with open(self.journal, "wb"), open(self.log, "wb") as log:
            for i in range(len(ports)):
                words = [*command, self.journal, str(i), str(LEASE_MS), *ports[i:], *ports[:i]]
                self.processes.append(subprocess.Popen(words, stdout=log, stderr=log))
        cluster.helpers += self.processes

    def lines(self):
        with open(self.journal, encoding="ascii") as journal:
            return journal.read().split()

    def progress(self, what):
        """Waits until each has held the lock ten more times."""
        begin, began = len(self.lines()), time.monotonic()

        def have_progressed():
            with open(self.log, encoding="utf-8", errors="replace") as log:
                check(all(each.poll() is None for each in self.processes), f"a locker ended: {log.read()[-3000:]}")
            lines = self.lines()[begin:]
            return all(lines.count(f"-{i}") >= 10 for i in range(len(self.processes)))
        wait_for(have_progressed, f"every locker to hold the lock {what}", 90, every=0.05)
        print(f"# {what}: {time.monotonic() - began:.1f} s", flush=True)

    def audit(self):
        lines = self.lines()
        for number, (entry, leave) in enumerate(zip(lines[::2], lines[1::2])):
            check(entry[0] == "+" and leave == "-" + entry[1:], f"two holders at line {2 * number + 1}")


def contend(library, cluster):
    """No request times out, so only the gateways' health can move a client. Each fault hits the master."""
    command = library(cluster)
    gateways = start_gateways(cluster, "kv", "--unhealthy-ms", str(UNHEALTHY_MS), "--timeout-ms", "3600000")
    lockers = Lockers(cluster, command, gateways)
    lockers.progress("at the start")
    first = agreed_master(gateways)
    first.node.kill()
    lockers.progress("after a node's death")
    others = [gateway for gateway in gateways if gateway is not first]
    second = agreed_master(others)
    second.kill()
    lockers.progress("after a gateway's death")
    third, = (gateway for gateway in others if gateway is not second)
    first.node.start()
    third.node.kill()
    lockers.progress("after the first node's return, and another's death")
    for process in lockers.processes:
        process.kill()
    lockers.audit()
    third.node.start()


def start_beside_unhealthy(library, cluster):
    """The first locker asks that gateway first. No client has used Sentinel before."""
    command = library(cluster)
    gateways = start_gateways(cluster, "kv", metrics=True)
    gateways[0].node.kill()
    wait_for(lambda: gateways[0].metric("healthy") == 0, "the gateway to be unhealthy")
    lockers = Lockers(cluster, command, gateways)
    lockers.progress("beside an unhealthy gateway")
    for process in lockers.processes:
        process.kill()
    lockers.audit()
    gateways[0].node.start()


def caches(cluster):
    run(*python("caches.py"), *(str(gateway.port) for gateway in start_gateways(cluster, "kv")))


def laravel(cluster):
    program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "kv_clients/tags.php")
    run("php", "-l", program)
    run("php", program, *(str(gateway.port) for gateway in start_gateways(cluster, "kv")))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("django-redis and limits", caches, {}),
        ("Laravel's cache tags", laravel, {}),
        *((f"{library.__name__}: holders never overlap while nodes and a gateway die", partial(contend, library), {})
          for library in (redis_py, redsync, redlock, redisson)),
        ("redisson starts beside an unhealthy gateway", partial(start_beside_unhealthy, redisson), {}),
    ]))
