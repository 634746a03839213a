# SPDX-License-Identifier: Apache-2.0
"""A release's test service on the hosts: a process on each, and callers that never restart."""
import glob
import json
import os
import shutil
import subprocess
import threading
import time

from cluster import PATIENCE, check, wait_for
from hosts import HERE, run

PAUSE_SECONDS = 0.05  # between calls; Ansible needs the cores
HOUR_MS = 3600_000


def compile_tally(source, dist, folder):
    """Against the release's own packages. It loads the library that its host has when it starts."""
    for name in "libleat0", "libleat-dev":
        run("dpkg-deb", "--extract", glob.glob(f"{dist}/{name}_*.deb")[0], folder)
    run("cc", "-D_GNU_SOURCE", f"-I{folder}/usr/include", *glob.glob(f"{source}/tests/apps/service/tally*.c"),
        f"-L{folder}/usr/lib/x86_64-linux-gnu", "-lleat-service", "-lleat", "-o", f"{folder}/tally")
    return f"{folder}/tally"


def service_info(host):
    return json.loads(host.shell("leat service info tally --json").stdout)


def pid_of(host, unit):
    return int(host.shell(f"systemctl show {unit} --property MainPID --value").stdout)


def await_process(host, unit):
    """Returns its id when it has caught up."""
    pid = pid_of(host, unit)
    wait_for(lambda: any((row["host"], row["pid"]) == (host.name, pid) and row["role"] in ("standby", "publisher")
                         for row in service_info(host)["processes"]), f"the process on {host.name}", 60, every=0.5)
    return pid


class Caller:
    def __init__(self, host, socket, *options):
        self.process = subprocess.Popen([os.path.join(HERE, "shell.sh"), host.pid, "exec /opt/tally"], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.session = self.ask(" ".join([f"open {socket} tally ann {int(60000 * PATIENCE)} {HOUR_MS}", *options]))

    def ask(self, line):
        print(line, file=self.process.stdin, flush=True)
        words = self.process.stdout.readline().split()
        check(words[:1] == ["ok"], f"{line[:40]}: {words}")
        return int(words[1])


class ServiceLoad(threading.Thread):
    """Every call must get its reply, which is the number of calls so far. The callers take turns.

    One caller is local. Each of `gateways` is the first choice of a remote one, which runs on another host."""

    def __init__(self, hosts, program, gateways):
        super().__init__(daemon=True)
        self.hosts, self.count, self.is_stopped, self.processes = hosts, 0, False, {}
        hosts[0].shell("leat service create tally --snapshot-bytes 256KiB")
        for host in hosts:
            shutil.copy(program, f"/proc/{host.pid}/root/opt")
            self.start_process(host)
        self.callers = [Caller(hosts[1], "/run/leat/leat.sock")]
        self.callers += [Caller(hosts[i - 1], "/nonexistent", "gateways=" + ",".join(gateways[i:] + gateways[:i]),
                                "user=app", "password=secret") for i in range(len(gateways))]
        self.start()
        self.advances()

    def start_process(self, host):
        """Nothing restarts a process that ends."""
        host.shell("systemd-run --collect --unit tally --uid leat /opt/tally tally 1")
        self.processes[host] = await_process(host, "tally")

    def stop_process(self, host):
        check(pid_of(host, "tally") == self.processes[host], f"the process on {host.name} has ended")
        host.shell("systemctl stop tally")

    def restart_processes(self, hosts):
        """They then have the library of the installed packages."""
        for host in hosts:
            self.stop_process(host)
            self.start_process(host)
            self.advances()

    def run(self):
        while not self.is_stopped:
            total = self.callers[self.count % len(self.callers)].ask("call add 1 " + "x" * 1000)
            check(total == self.count + 1, f"call {self.count + 1} got the total {total}")
            self.count = total
            time.sleep(PAUSE_SECONDS)

    def advances(self):
        goal = self.count + 10
        wait_for(lambda: self.count >= goal or not self.is_alive(), "the calls to go on", 60)
        check(self.is_alive(), "a call has failed")

    def audit(self):
        self.hosts[0].shell("leat service snapshot tally")
        self.advances()
        self.is_stopped = True
        self.join()
        sessions = json.loads(self.hosts[0].shell("leat service sessions tally --json").stdout)["sessions"]
        check(sorted(row["session"] for row in sessions) == sorted(caller.session for caller in self.callers),
              f"the callers' sessions: {sessions}")
        for caller in self.callers:
            caller.process.communicate(timeout=60 * PATIENCE)
        print(f"# the service answered {self.count} calls of {len(self.callers)} callers")
        for host in self.hosts:
            check(pid_of(host, "tally") == self.processes[host], f"the process on {host.name} has ended")
            check(host.shell("leat service call tally 'add 0'").stdout.split() == [str(self.count)], "the total")
        events = [line.split("\t") for line in self.hosts[-1].shell("leat service events tally").stdout.splitlines()]
        totals = [int(value) for _, key, value in events if key == "total"]
        check(totals == [*range(1, self.count + 1), *[self.count] * len(self.hosts)], f"the events: {totals}")
