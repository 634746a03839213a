# SPDX-License-Identifier: Apache-2.0
"""The systemd unit of a service's process, and what libleat-service tells it. A datagram socket stands for systemd."""
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
from pathlib import Path

from rig import PATIENCE, Service, check, library_environment, main, nodes, program, same, until
from binding import ROOT

UNIT = ROOT / "debian/leat-server@.leat-service.service"
LIFTED = "EXTEND_TIMEOUT_USEC=31536000000000"


def setting(name, instance):
    value = re.search(rf"^{name}=(.*)", UNIT.read_text(encoding="utf-8"), re.M)[1]
    return shlex.split(value.replace("%i", instance).replace("$$", "$"))


class Unit:
    """Starts a process by the unit's command line."""

    def __init__(self, service, name, address="", **variables):
        address = address or os.path.join(service.cluster.dir, name)
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.manager.bind(address.replace("@", "\0"))
        self.manager.settimeout(60 * PATIENCE)
        self.lines = []
        own = dict(word.replace("%C/leat-service/", "").split("=") for word in setting("Environment", ""))
        own |= {"LEAT_SNAPSHOT_DIR": service.cluster.dir, "LEAT_SOCKET": service.node.socket, "NOTIFY_SOCKET": address,
                "COMMAND": shlex.join([str(program(service.language)), service.name, "1"])}
        self.process = subprocess.Popen(setting("ExecStart", service.name), env=library_environment() | own | variables)
        service.cluster.helpers.append(self.process)

    def hears(self, pattern):
        """Returns the first new message that matches."""
        while not re.search(pattern, message := self.manager.recv(4096).decode()):
            self.lines += message.split("\n")
        self.lines += message.split("\n")
        return message

    def terminate(self):
        self.process.terminate()
        same(self.process.wait(60 * PATIENCE), -signal.SIGTERM, "the end of the process")


def pids(service):
    return [row["pid"] for row in service.do("info")["processes"]]


def it_is_ready_after_catching_up_and_leaves_on_sigterm(cluster):
    service = Service(cluster)
    end = [service.append(b"add 1") for _ in range(20)][-1]
    unit = Unit(service, "notify", TALLY_FAULT="slow")
    same(unit.hears(""), f"{LIFTED}\nSTATUS=loading", "the first message")
    unit.hears("STATUS=loading: restoring the state")
    check(re.search("STATUS=(standby|publisher)$", unit.hears("READY=1")), f"ready too early: {unit.lines}")
    same(service.outputs()[-1].command, end, "the last command that had output at the readiness")
    service.node.kill()
    unit.hears("the node is down")
    cluster.nodes[0].start()
    unit.hears("STATUS=(standby|publisher)$")
    until(lambda: pids(service) == [unit.process.pid], "the process to be listed")
    unit.terminate()
    unit.hears("STATUS=stopped: the server was asked to stop")
    same(pids(service), [], "the processes at once after the stop")
    same([line for line in unit.lines if not line.startswith("STATUS=")], [LIFTED, "READY=1"], "the other lines")


def a_halt_ends_the_start_and_is_explained(cluster):
    service = Service(cluster)
    process, offset = service.serve(), service.append(b"clock")
    until(service.outputs, "the output")
    process("stop")
    unit = Unit(service, "", f"@{cluster.dir}")
    check(re.search(f"STATUS=halted: .*offset {offset}", unit.hears("READY=1")), f"no explanation: {unit.lines}")
    unit.terminate()


def it_says_nothing_unless_the_unit_asks(cluster):
    service = Service(cluster)
    unit = Unit(service, "unasked", LEAT_NOTIFY="")
    service.caller()("call", "add 1")
    status = Path(f"/proc/{unit.process.pid}/status").read_text(encoding="utf-8")
    same(int(re.search(r"SigCgt:\s*(\w+)", status)[1], 16) >> signal.SIGTERM - 1 & 1, 0, "a handler of SIGTERM")
    unit.terminate()
    unit.manager.sendto(b"nothing", unit.manager.getsockname())
    same(unit.hears(""), "nothing", "the first message")


def systemd_accepts_the_unit(cluster):
    done = subprocess.run(setting("ExecStart", "counter"), env={}, capture_output=True, text=True, check=False)
    check(done.returncode != 0 and "COMMAND: is not set in /etc/leat/services/counter.env" in done.stderr, f"{done}")
    shutil.copy(UNIT, Path(cluster.dir, "leat-service@.service"))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", "--generators=no", "--recursive-errors=no",
                           Path(cluster.dir, "leat-service@counter.service")], capture_output=True, text=True,
                          check=False)
    same((done.returncode, done.stdout + done.stderr), (0, ""), "the verdict of systemd-analyze")


if __name__ == "__main__":
    main(*((test, nodes(1)) for test in (it_is_ready_after_catching_up_and_leaves_on_sigterm,
                                         a_halt_ends_the_start_and_is_explained, it_says_nothing_unless_the_unit_asks,
                                         systemd_accepts_the_unit)))
