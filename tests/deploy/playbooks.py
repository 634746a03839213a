# SPDX-License-Identifier: Apache-2.0
"""Builds the packages and the hosts' image, and runs playbooks against test hosts."""
import glob
import json
import os
import re
from pathlib import Path

from cluster import Skip, check
from build_cache import cached, installed
from hosts import HERE, Host, image_for, own_cgroup, run

SOURCE = os.path.join(HERE, "..", "..")
PACKAGES = "leat-server", "leat-tools", "leat-sql", "leat-grpc", "leat-kafka", "leat-kv", "libleat0"
PACKAGED = sorted(path for path in Path(SOURCE).iterdir() if not path.name.startswith((".", "build", "dist", "tests")))
NEXT = "+next"
ASK_KV = """python3 -c '
import socket, sys
with socket.create_connection(("127.0.0.1", 6379)) as link, link.makefile("rw", newline="") as file:
    file.write("AUTH app secret\\r\\n" + sys.argv[1] + "\\r\\n")
    file.flush()
    print(file.readline().strip(), file.readline().strip())
' """


class Playbooks:
    def __init__(self, cluster, packages, source=SOURCE):
        self.source = source
        self.path, self.hosts, self.standby = os.path.join(cluster.dir, "inventory.json"), {}, {}
        self.variables = {
            "leat_cluster": cluster.uuid, "leat_packages": packages, "leat_metrics": "127.0.0.1:9400",
            "leat_net": {"kind": "af_packet", "interface": "eth0"}, "leat_health_seconds": 240,
            "leat_settings": {"storage": {"scrub": "1MiB"}}, "ansible_become": False,
            "leat_kafka": True, "leat_sql": True, "leat_kv": True, "leat_kv_metrics": "127.0.0.1:9402",
            "leat_grpc": True, "leat_gateway_users": [{"name": "app", "password": "secret", "uid": 0}],
            "ansible_ssh_executable": os.path.join(HERE, "shell.sh"), "ansible_ssh_transfer_method": "piped"}

    def list(self, host, node_id, **variables):
        host.id = node_id
        self.hosts[host.name] = {"ansible_host": host.pid, "leat_id": node_id, "leat_ip": f"10.77.0.{node_id}",
                                 **variables}

    def play(self, name, *options, code=0):
        """Returns the output, and how many tasks changed something."""
        with open(self.path, "w", encoding="utf-8") as file:
            json.dump({"all": {"vars": self.variables}, "leat": {"hosts": self.hosts},
                       "leat_standby": {"hosts": self.standby}} if self.standby else
                      {"leat": {"vars": self.variables, "hosts": self.hosts}}, file)
        env = {**os.environ, "LC_ALL": "C.UTF-8", "ANSIBLE_HOME": os.path.dirname(self.path)}
        out = run("ansible-playbook", "-i", self.path, name, *options, code=code, env=env,
                  cwd=os.path.join(self.source, "deploy", "ansible")).stdout
        return out, sum(map(int, re.findall(r" changed=(\d+)", out)))


def process_of(host):
    return host.shell("systemctl show leat --property MainPID,NRestarts --value").stdout.split()


def package(source, dist):
    """debhelper replaces the home directory, where ccache would look. A release's script takes any compiler."""
    env = {**os.environ, "CCACHE_DIR": run("ccache", "--get-config", "cache_dir").stdout.strip(),
           "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
           "DEB_CFLAGS_APPEND": "-g0", "DPKG_DEB_COMPRESSOR_TYPE": "gzip"}
    run(f"{source}/tools/package.sh", "--out", dist, env=env)


def next_version(packages, folder):
    """The same programs under a higher version."""
    os.mkdir(folder)
    for package in packages:
        tree = os.path.join(folder, "tree")
        run("dpkg-deb", "--raw-extract", package, tree)
        version = run("dpkg-deb", "--field", package, "Version").stdout.strip()
        with open(os.path.join(tree, "DEBIAN", "control"), "r+", encoding="utf-8") as file:
            text = file.read().replace(version, version + NEXT)
            file.seek(0)
            file.write(text)
        run("dpkg-deb", "-Znone", "--build", tree, folder)
        run("rm", "-r", tree)


def build():
    """Returns the packages' directory, the packages and the image."""
    def make(dist):
        older = dist / "leat-server_0.0.1_amd64.deb"
        older.touch()
        package(SOURCE, dist)
        check(not older.exists(), "package.sh left an older version")
    if os.geteuid() != 0 or not own_cgroup():
        raise Skip("needs root and cgroup2")
    dist = os.environ.get("LEAT_TEST_PACKAGES") or str(cached("packages", [installed("cc"), *PACKAGED], make))
    packages = [glob.glob(f"{dist}/{name}_*.deb")[0] for name in PACKAGES]
    return dist, packages, image_for(packages)


def boot(cluster, rack, count):
    hosts = [Host(rack, f"db{i}") for i in range(1, count + 1)]
    for host in hosts:
        host.cluster = cluster
        host.await_boot()
    return hosts
