# SPDX-License-Identifier: Apache-2.0
"""Test hosts: Debian with systemd, each in namespaces of its own, on one bridge that has no other port."""
import os
import re
import signal
import subprocess
import sys

from cluster import PATIENCE, check, wait_for
from build_cache import cached

HERE = os.path.dirname(os.path.abspath(__file__))


def run(*words, code=0, seconds=600, **options):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=seconds * PATIENCE,
                          check=False, **(options if "input" in options else {"stdin": subprocess.DEVNULL, **options}))
    check(code in (None, done.returncode),
          f"{words}: exit {done.returncode}: {done.stdout[-4000:]} {done.stderr[-2000:]}")
    return done


def image_for(packages):
    """Has what the packages depend on, because the hosts reach no package archive."""
    with open("/etc/os-release", encoding="utf-8") as file:
        release = re.search(r"VERSION_CODENAME=(\w+)", file.read())[1]
    needs = ",".join(run("dpkg-deb", "--field", package, "Depends").stdout for package in packages)
    names = {need.split()[0] for need in needs.split(",") if "leat" not in need}
    names |= {"systemd", "systemd-sysv", "dbus", "python3", "iproute2"}

    def make(folder):
        run("mmdebstrap", "--quiet", "--mode=root", "--variant=apt", "--include=" + ",".join(sorted(names)), release,
            folder / "root", os.environ.get("LEAT_MIRROR", "http://deb.debian.org/debian"))
        os.remove(folder / "root/etc/apt/sources.list")
    return cached("image", [release, *sorted(names)], make) / "root"


def own_cgroup():
    with open("/proc/self/mounts", encoding="utf-8") as file:
        mount = next((line.split()[1] for line in file if line.split()[2] == "cgroup2"), None)
    with open("/proc/self/cgroup", encoding="utf-8") as file:
        return mount and mount + next(line[3:].strip() for line in file if line.startswith("0::"))


class Host:
    def __init__(self, rack, name):
        self.name, self.namespace = name, f"{rack.namespace}-{name}"
        self.cgroup, self.process, self.pid = os.path.join(own_cgroup(), self.namespace), None, None
        rack.hosts.append(self)
        run("ip", "netns", "add", self.namespace)
        self.plug(rack, "eth0")
        os.mkdir(self.cgroup)
        self.process = subprocess.Popen(
            ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self.cgroup,
             "nsenter", f"--net=/run/netns/{self.namespace}", "unshare", "--mount", "--pid", "--uts", "--ipc",
             "--cgroup", "--fork", "--kill-child", os.path.join(HERE, "boot.sh"), rack.image,
             os.path.join(rack.dir, name)], stdin=subprocess.DEVNULL)

    def plug(self, rack, interface):
        port = f"{self.name}-{interface}"
        run("ip", "-n", rack.namespace, "link", "add", port, "type", "veth", "peer", interface, "netns", self.namespace)
        run("ip", "-n", rack.namespace, "link", "set", port, "master", "rack", "up")
        run("ip", "-n", self.namespace, "link", "set", interface, "up")

    def has_booted(self):
        check(self.process.poll() is None, f"host {self.name} has ended")
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children", encoding="utf-8") as file:
            self.pid = file.read().strip()
        if not self.pid or not os.path.exists(f"/proc/{self.pid}/root/run/systemd/private") or \
                os.path.samefile(f"/proc/{self.pid}/root", "/"):
            return False
        self.socket = f"/proc/{self.pid}/root/run/leat/leat.sock"
        return self.shell("systemctl is-system-running", code=None).stdout.strip() in ("running", "degraded")

    def await_boot(self):
        wait_for(self.has_booted, f"host {self.name} to boot", 120, every=0.2)

    def shell(self, command, **options):
        return run(os.path.join(HERE, "shell.sh"), self.pid, command, **options)

    def power_off(self):
        """The end of process 1 ends every process of the host."""
        if self.process and self.process.poll() is None:
            os.kill(int(self.pid or self.process.pid), signal.SIGKILL)
            self.process.wait()

    def close(self):
        self.power_off()
        if os.path.isdir(self.cgroup):
            def is_empty():
                with open(os.path.join(self.cgroup, "cgroup.events"), encoding="utf-8") as file:
                    return "populated 0" in file.read()
            wait_for(is_empty, f"the processes of host {self.name} to end")
            for folder, _, _ in os.walk(self.cgroup, topdown=False):
                os.rmdir(folder)
        run("ip", "netns", "delete", self.namespace, code=None)


class Rack:
    def __init__(self, folder, image):
        self.dir, self.image, self.hosts = folder, image, []
        self.namespace = os.path.basename(folder)

    def __enter__(self):
        run("ip", "netns", "add", self.namespace)
        run("ip", "-n", self.namespace, "link", "add", "rack", "up", "type", "bridge")
        return self

    def __exit__(self, failure, *_):
        for host in self.hosts:
            if failure and host.pid and host.process.poll() is None:
                said = host.shell("journalctl -u leat -u 'leat-standby-*' -u leat-drill -n 15 -o cat", code=None).stdout
                print("".join(f"# {host.name}: {line}\n" for line in said.splitlines()), end="", file=sys.stderr)
            host.close()
        run("ip", "netns", "delete", self.namespace, code=None)
