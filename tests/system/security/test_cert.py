#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat cert, the checks of a node's certificate files, and leat cluster up --encrypt."""
import glob
import json
import os
import shutil
import subprocess
import sys
import uuid

import folders  # noqa: F401
from cluster import LEAT, LEATD, PATIENCE, check, run_tests, skip_unless_root, slow
from members import ask, healthy, refused, run, settings
from test_encryption import authority, cert, configure, put

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                      "../../../deploy/ansible/roles/leat/files/certificate.sh")
NOBODY = 65534


def call(cluster, *command, code=0, saying=""):
    done = subprocess.run(list(map(str, command)), cwd=cluster.dir, capture_output=True, text=True,
                          timeout=120 * PATIENCE, check=False)
    check(done.returncode == code and saying in done.stderr, f"{command}: exit {done.returncode}: {done.stderr}")
    return done.stdout


def commands(cluster):
    def listed():
        return json.loads(call(cluster, LEAT, "cert", "ls", "--dir", "a[1]", "--json"))["certificates"]
    call(cluster, LEAT, "cert", "init", "--config", cluster.nodes[0].config, "--dir", "a[1]")
    call(cluster, LEAT, "cert", "issue", 1, 2, "--dir", "a[1]")
    first = listed()
    check([(row["ca"], row["node"], row["cluster"]) for row in first] ==
          [(True, 0, cluster.uuid), (False, 1, cluster.uuid), (False, 2, cluster.uuid)], f"{first}")
    check({os.stat(path).st_mode & 0o777 for path in glob.glob(f"{cluster.dir}/a*/*.key")} == {0o600}, "key modes")
    call(cluster, "openssl", "verify", "-x509_strict", "-CAfile", "a[1]/ca.crt", "a[1]/node1.crt")
    call(cluster, LEAT, "cert", "issue", 1, "--dir", "a[1]")
    check(listed()[1]["serial"] > first[1]["serial"], "a new certificate has a higher serial")
    before = listed()
    for words, code, saying in (
            (["init", "--cluster", cluster.uuid], 1, "exists"), (["init"], 2, "--cluster"),
            (["init", "--cluster", "x"], 2, "UUID"), (["issue"], 2, "NODE"), (["issue", 1, "x"], 2, "NODE"),
            (["issue", 0], 2, "NODE"), (["issue", 1, "--serial", 0], 2, "--serial"),
            (["issue", 1, "--ca", "a[1]/ca.crt"], 2, "both"),
            (["issue", 1, "--ca", "a[1]/ca.crt", "--ca-key", "a[1]/node2.key"], 1, "matches"),
            (["issue", 1, "--ca", "a[1]/node2.crt", "--ca-key", "a[1]/node2.key"], 1, "no CA certificate"),
            (["ls", "a[1]/ca.key"], 1, "no certificate")):
        call(cluster, LEAT, "cert", *words, "--dir", "a[1]", code=code, saying=saying)
    check(listed() == before and len(os.listdir(f"{cluster.dir}/a[1]")) == 6, "a refused command changed a file")
    call(cluster, LEAT, "cert", "issue", 1, code=1, saying="leat cert init")


def files(cluster):
    def checked(saying):
        call(cluster, LEATD, "--check", "--config", node.config, code=2, saying=saying)
        cert(cluster, "issue", 1)
        call(cluster, LEATD, "--check", "--config", node.config)
    node = cluster.nodes[0]
    authority(cluster)
    authority(cluster, "other")
    configure(node)
    for mode in 0o640, 0o604:
        os.chmod(f"{cluster.dir}/node1.key", mode)
        checked("chmod 600")
    for sources, saying in ((("node1", "node2"), "is not the key of"), (("node2", "node2"), "not this node's"),
                            (("other/node1", "other/node1"), "is not trusted")):
        put(cluster, "node1.crt", sources[0] + ".crt")
        put(cluster, "node1.key", sources[1] + ".key")
        checked(saying)
    call(cluster, LEAT, "cert", "issue", 1, "--cluster", uuid.uuid4())
    checked(f"URI:leat://{cluster.uuid}/1/")
    call(cluster, *"openssl req -x509 -newkey rsa:1024 -nodes -subj /CN=weak -keyout weak.key -out weak.crt".split())
    cert(cluster, "issue", 1, "--ca", f"{cluster.dir}/weak.crt", "--ca-key", f"{cluster.dir}/weak.key")
    put(cluster, "all.crt", "ca.crt", "weak.crt")
    configure(node, ca="all.crt")
    checked("key too weak")  # every handshake would fail
    os.truncate(f"{cluster.dir}/node1.crt", 300)
    checked("damaged")
    os.unlink(f"{cluster.dir}/node1.key")
    checked("No such file")
    cluster.write_config(node, more="security: {migrate: true}\n")
    call(cluster, LEATD, "--check", "--config", node.config, code=2, saying="'security.ca' is missing")


def existing_authorities(cluster):
    """Node 1 has the Ansible role's files. Nodes 2 and 3 have an RSA CA, node 3 through an expired intermediate."""
    call(cluster, SCRIPT, ".", cluster.uuid)
    call(cluster, SCRIPT, ".", cluster.uuid, 1)
    call(cluster, *"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=root -keyout root.key -out root.crt".split())
    call(cluster, *"openssl req -newkey rsa:2048 -nodes -subj /CN=middle -keyout middle.key -out middle.csr".split(),
         "-addext", "basicConstraints=critical,CA:TRUE")
    has_dates = "-not_after" in subprocess.getoutput("openssl x509 -help")  # those versions refuse -days -1
    expired = "-not_before 20200101000000Z -not_after 20200102000000Z" if has_dates else "-days -1"
    call(cluster, *"openssl x509 -req -in middle.csr -CA root.crt -CAkey root.key -copy_extensions copy".split(),
         *expired.split(), "-out", "middle.crt")
    for node_id, name in (2, "root"), (3, "middle"):
        cert(cluster, "issue", node_id, "--ca", f"{cluster.dir}/{name}.crt", "--ca-key", f"{cluster.dir}/{name}.key")
    put(cluster, "node3.crt", "node3.crt", "middle.crt")
    put(cluster, "all.crt", "ca.crt", "root.crt")
    for node in cluster.nodes:
        configure(node, ca="all.crt")
    one = cluster.start()
    for node in cluster.nodes:
        healthy(node)
    refused(one, "cert", "revoke", 9, "--serial", 1, saying=["no node 9"])
    refused(one, "cert", "revoke", f"{cluster.dir}/ca.crt", saying=["not a node's certificate"], code=2)
    call(cluster, LEAT, "cert", "issue", 1, "--dir", "foreign", "--ca", "ca.crt", "--ca-key", "ca.key", "--cluster",
         uuid.uuid4())
    refused(one, "cert", "revoke", f"{cluster.dir}/foreign/node1.crt", saying=["another cluster"])
    for serial in 5, 3:
        run(one, "cert", "revoke", 2, "--serial", serial)
    check(ask(one, "cert", "ls")["nodes"][1]["revoked_up_to"] == 5, "a revocation is never undone")


def local_cluster(cluster):
    """As an ordinary user. The kernel gives root the /proc files of a process that cannot dump core."""
    skip_unless_root()
    for program in LEAT, LEATD:
        shutil.copy(program, cluster.dir)
    os.chown(cluster.dir, NOBODY, NOBODY)

    def leat(*words):
        return call(cluster, "setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "./leat", *words)
    try:
        leat("cluster", "up", "--encrypt", "--nodes", 1, "--net", "udp", "--dir", "local", "--timeout", 60 * PATIENCE)
        leat("cluster", "add", "--dir", "local")
        leat("append", "--socket", "local/node2.sock", "--log", 1, "local/ca.crt")
        leat("backup", "backup", "--socket", "local/node2.sock")
        text = leat("status", "--json", "--socket", "local/node2.sock")
        status = json.loads(text)
        check(status["encrypted"] is True and [peer["encrypted"] for peer in status["peers"]] == [True], text)
        for node in json.loads(leat("cluster", "status", "--dir", "local", "--json"))["nodes"]:
            check(os.stat(f"/proc/{node['pid']}/mem").st_uid == 0, "a node can dump core")
        with open(f"{cluster.dir}/local/node2.key", encoding="ascii") as file:
            key = file.readlines()[2].strip()
        found = call(cluster, "grep", "-rlF", "-e", key, "local", "backup")
        check(found == "local/node2.key\n" and key not in text, f"the key is in {found}")
    finally:
        leat("cluster", "down", "--purge", "--dir", "local")
    check(not os.path.exists(f"{cluster.dir}/local"), "--purge leaves files")


TESTS = [
    ("leat cert creates, lists and refuses", commands, {}),
    ("a node refuses wrong certificate files", files, {}),
    (slow("existing CAs work"), existing_authorities, settings()),
    ("leat cluster up --encrypt keeps its keys to itself", local_cluster, {"count": 1}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
