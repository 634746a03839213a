#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat cluster: a local cluster's life, what it refuses, and what it must leave alone.

tests/package runs it from an installed build, as a user without privileges.
"""
import contextlib
import fcntl
import json
import os
import shutil
import signal
import subprocess
import sys

import folders  # noqa: F401
from cluster import BUILD, LEAT, LEATD, PATIENCE, Cluster, check, read_file, run_tests, slow, wait_for, write_file
from tap import Skip


class Local:
    """A cluster in the default directory of a private home, or in `name`."""

    def __init__(self, scratch, name=None):
        self.home = os.path.join(scratch.dir, "home")
        self.dir = os.path.join(scratch.dir, name) if name else os.path.join(self.home, ".local/state/leat/cluster")
        self.options = ["--dir", self.dir] if name else []
        self.environment = {"PATH": os.environ["PATH"], "HOME": self.home}
        self.prefix = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cluster("down", "--purge", code=None)

    def run(self, *command, code=0, text="", **variables):
        command = (*self.prefix, *command)
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=120 * PATIENCE,
                              env={**self.environment, **variables}, check=False)
        check(code in (None, done.returncode), f"{command}: exit {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr if code else done.stdout

    def leat(self, *arguments, **options):
        return self.run(LEAT, *arguments, **options)

    def cluster(self, *arguments, **options):
        return self.leat("cluster", *arguments, *self.options, **options)

    def nodes(self, field):
        return [node.get(field) for node in json.loads(self.cluster("status", "--json", code=None))["nodes"]]

    def path(self, name):
        return os.path.join(self.dir, name)

    def runtime(self):
        return "/dev/shm/leat-cluster-" + json.loads(read_file(self.path("cluster.json")))["cluster"]

    def processes(self, keepers=False):
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as line:
                words = line.read()
                if self.path("node").encode() in words and (b"leat-keeper" in words) == keepers:
                    found.append(int(pid))
        return sorted(found)


def says(text, *words):
    for word in words:
        check(word in text, f"'{word}' is missing: {text}")


def life(scratch):
    with Local(scratch) as local:
        says(local.cluster("up"), "3 of 3 nodes running", "  echo hello | leat append\n")
        pids, runtime = local.nodes("pid"), local.runtime()
        check(sorted(pids) == local.processes(), f"{pids} are not the nodes' processes")
        with open(local.path("node1.keeper.pid"), encoding="ascii") as file:
            check(int(file.read().split()[0]) in local.processes(keepers=True), "the keeper of node 1")
        local.leat("append", text="one\n")
        local.cluster("up", "--nodes", "3")
        check(local.nodes("pid") == pids, "a second up restarted nodes")

        says(local.cluster("kill", "1"), "node 1 killed")
        check(local.nodes("state") == ["stopped", "running", "running"], local.nodes("state"))
        local.leat("append", text="two\n")  # node 1's socket file is still there
        check(local.leat("tail") == "one\ntwo\n", "without node 1")
        says(local.cluster("start", "1"), "node 1 started")
        check(local.leat("tail") == "one\ntwo\n", "start returned before node 1 had caught up")
        says(local.cluster("start", "1"), "already running")

        elsewhere = os.path.join(scratch.dir, "nowhere.sock")
        says(local.leat("status", code=3, LEAT_SOCKET=elsewhere), elsewhere)
        says(local.leat("status", "--socket", elsewhere, code=3), elsewhere)
        says(local.cluster("up", LEAT_SOCKET=elsewhere), "leat append --socket ")

        local.cluster("stop", "2")
        local.cluster("stop", "3")
        says(local.cluster("stop", "3"), "already stopped")
        says(local.cluster("status", code=3), "1 of 3 nodes running, no quorum")
        local.cluster("down")
        check(local.processes() == [] == local.processes(keepers=True), "down left a process")

        shutil.rmtree(runtime)  # as a reboot does
        local.cluster("up")
        check(local.leat("tail") == "one\ntwo\n", "after a restart")
        local.cluster("down", "--purge")
        check(local.processes() == [] and not os.path.exists(local.dir) and not os.path.exists(runtime), "left over")
        says(local.cluster("status", code=3), "no cluster in", "leat cluster up")


def side_by_side(scratch, *options):
    """One directory has characters that YAML, DPDK and a shell treat specially; one is too long for a socket."""
    with Local(scratch, "it's a, [dir]: #1") as odd, Local(scratch, "long" * 35) as long:
        printed = [local.cluster("up", *options).split("Try:\n")[1].splitlines() for local in (odd, long)]
        path = f"{os.path.dirname(os.path.abspath(LEAT))}:{os.environ['PATH']}"
        for local, (append, tail, status, _) in zip((odd, long), printed):
            local.run("sh", "-c", append, PATH=path)
            check(local.run("sh", "-c", tail, PATH=path) == "hello\n", f"{tail} read another cluster's records")
            says(local.run("sh", "-c", status, PATH=path), "3 of 3")
            export = next(line for line in local.cluster("up").splitlines() if "export LEAT_SOCKET=" in line)
            check(local.run("sh", "-c", f"{export}; leat tail", PATH=path) == "hello\n", export)
        odd.run("sh", "-c", printed[0][3], PATH=path)
        check(odd.processes() == [] and long.nodes("state") == ["running"] * 3, "down stopped the wrong nodes")


def foreign_processes(scratch):
    """A pid file names another process, as after a reboot; then a node is started by hand."""
    with Local(scratch, "cluster") as local:
        local.cluster("up", "--nodes", "1", "--no-start")
        other = subprocess.Popen(["sleep", "600"])
        scratch.helpers.append(other)
        write_file(local.path("node1.pid"), f"{other.pid}\n")
        says(local.cluster("kill", "1"), "already stopped")
        local.cluster("down")
        local.cluster("up")
        local.cluster("stop", "1")
        check(other.poll() is None, "another process was signalled")

        by_hand = subprocess.Popen([LEATD, "--config", local.path("node1.yaml")], stderr=subprocess.DEVNULL)
        scratch.helpers.append(by_hand)
        wait_for(lambda: local.nodes("state") == ["running"], "the node to answer", every=0.05)
        says(local.cluster("down", "--purge", code=1), "did not start")
        check(by_hand.poll() is None and os.path.exists(local.path("data1/identity")), "it was purged while in use")
        by_hand.kill()
        by_hand.wait()


def lingering_lock(scratch):
    """The last writes of a killed node hold its data directory's lock for a moment."""
    with Local(scratch, "cluster") as local:
        local.cluster("up", "--nodes", "1")
        local.cluster("kill", "1")
        with open(local.path("data1/lock"), "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            check(local.nodes("state") == ["stopped"], local.nodes("state"))
            local.cluster("down")
            says(local.cluster("down", "--purge", code=1), "did not start here")  # nobody knows whose lock stays
        says(local.cluster("start", "1"), "node 1 started")


def failed_start(scratch):
    with Local(scratch, "cluster") as local:
        local.cluster("up", "--no-start")
        says(local.cluster("up", code=1, LEAT_LEATD=local.path("absent")), "cannot run", "absent", "LEAT_LEATD")
        noisy = os.path.join(scratch.dir, "noisy")
        write_file(noisy, "#!/bin/sh\necho the cause; echo 'memif_listener_handler(): Failed'; exit 1\n")
        os.chmod(noisy, 0o700)
        says(local.cluster("up", code=1, LEAT_LEATD=noisy), "did not start: the cause")
        write_file(local.path("node3.yaml"), "colour: blue\n", "a")
        says(local.cluster("up", code=1), "node 3 did not start", "colour", "node3.log")
        check(local.processes() == [], "a failed up left a process")


def only_its_own_files(scratch):
    with Local(scratch, "cluster") as local:
        outside = os.path.join(scratch.dir, "outside")
        os.makedirs(local.path("data2"))
        os.mkdir(outside)
        write_file(os.path.join(outside, "file"), "kept")
        says(local.cluster("up", code=1), "data2 exists")
        says(local.cluster("down", "--purge", code=3), "no cluster")
        check(os.listdir(local.dir) == ["data2"], f"a refused up changed the directory: {os.listdir(local.dir)}")

        local.cluster("up", "--nodes", "1", "--no-start")
        runtime = local.runtime()
        with Local(scratch, "copy") as copy:
            shutil.copytree(local.dir, copy.dir)
            says(copy.cluster("up", code=1), "is a copy of", local.dir)
        check(os.path.exists(runtime), "purging a copy removed the original's arenas")

        os.symlink(outside, local.path("data1/link"))
        write_file(local.path("notes"), "kept")
        local.cluster("down", "--purge")
        check(sorted(os.listdir(local.dir)) == ["data2", "notes"], f"after --purge: {os.listdir(local.dir)}")
        check(os.listdir(outside) == ["file"], "--purge followed a link")


def interrupted_creation(scratch):
    with Local(scratch, "cluster") as local:
        local.cluster("up", "--nodes", "1", "--no-start")
        state = json.loads(read_file(local.path("cluster.json")))
        write_file(local.path("cluster.json"), json.dumps({**state, "complete": False}))
        os.remove(local.path("data1/identity"))
        says(local.cluster("start", "1", code=1), "incomplete")
        says(local.cluster("up", "--nodes", "1"), "1 of 1 nodes running")


def refusals(scratch):
    with Local(scratch, "cluster") as local:
        says(local.cluster("up", "--nodes", "2", code=2), "1, 3, 5 or 7")
        says(local.cluster("up", "--nodes", "0", code=2), "1, 3, 5 or 7")
        says(local.cluster("up", "--nodes", "65", code=2), "8 to 64")
        says(local.cluster("up", "--nodes", "9", "--net", "memif", code=2), "--net udp")
        says(local.cluster("up", "--net", "tcp", code=2), "'tcp'", "memif or udp")
        says(local.cluster("up", "5", code=2), "'5'")
        says(local.cluster("up", "--socket", "x", code=2), "--dir")
        says(local.leat("cluster", "up", "--dir", local.path("x" * 230), code=2), "shorter --dir")
        check(not os.path.exists(local.dir), "a refused up made its directory")
        local.cluster("up", "--nodes", "1", "--no-start")
        says(local.cluster("up", "--nodes", "3", code=2), "with --nodes 1", "--purge")
        says(local.cluster("up", "--net", "udp", code=2), "with --net memif")
        says(local.cluster("up", "--replicated", code=2), "without --replicated")
        says(local.cluster("stop", "2", code=2), "no node '2'")
        says(local.cluster("kill", code=2), "NODE")
        check(local.processes() == [], "a refused command started a node")


def replicas(local, log="default"):
    return json.loads(local.leat("log", "info", log, "--json"))["replicas"]


def wiped_node(scratch, *options):
    with Local(scratch) as local:
        local.cluster("up", *options)
        local.leat("append", text="one\n")
        local.cluster("kill", "3")
        shutil.rmtree(local.path("data3"))
        says(local.cluster("replace", "3"), "node 4 replaced node 3")
        check(local.nodes("node") == replicas(local) == [1, 2, 4], local.nodes("node"))
        left = [name for name in (*os.listdir(local.dir), *os.listdir(local.runtime())) if "node3" in name]
        check(not left and sorted(local.nodes("pid")) == local.processes(), f"node 3 left {left}, or a process")
        local.leat("health")
        local.cluster("kill", "1")
        local.leat("append", text="two\n")
        local.cluster("down")
        local.cluster("up")
        check(local.leat("tail", "--socket", local.path("node4.sock")) == "one\ntwo\n", "the records on node 4")


def growth(scratch):
    """From one memif node to five and back to two. The user's edits of the files are kept."""
    with Local(scratch) as local:
        local.cluster("up", "--nodes", "1", "--no-start")
        edits = "# my note\nplacement:\n  mirror_idle: 200ms  # short\n"
        write_file(local.path("node1.yaml"),
                   read_file(local.path("node1.yaml")).replace(".1}", ".1, rack: mine}") + edits)
        says(local.cluster("add", code=3), "leat cluster up")
        local.cluster("up")
        local.leat("append", text="one\n")
        says(local.cluster("remove", "1", code=1), "last node")
        says(local.cluster("add", "--rack", "a b", code=1), "'a b'")
        for node in range(2, 6):
            check(json.loads(local.cluster("add", "--rack", "r", "--json"))["node"] == node, "the new node's id")
            check(replicas(local) == local.nodes("node") == list(range(1, node + 1)), replicas(local))
        says(read_file(local.path("node1.yaml")), edits, "id: 5")
        says(read_file(local.path("node5.yaml")), "mirror_idle: 200ms")
        racks = [row["rack"] for row in json.loads(local.leat("node", "ls", "--json"))["nodes"]]
        check(racks == ["mine"] + ["r"] * 4, racks)

        local.leat("log", "move", "default", "--to", "3,4,5", "--fewer-replicas")
        wait_for(lambda: local.nodes("role")[:2] == [None, None], "nodes 1 and 2 to drop their copies", every=0.05)
        check(json.loads(local.cluster("status", "--json"))["leader"] in (3, 4, 5), "the leader")
        local.cluster("stop", "4")
        local.cluster("stop", "5")
        says(local.cluster("status", code=3), "3 of 5 nodes running", "needs 2 of its 3 replicas")
        local.cluster("up")
        local.leat("node", "remove", "1")
        check(local.leat("tail") == "one\n", "leat chose the removed node")
        wait_for(lambda: local.nodes("membership") == ["removed"] + ["active"] * 4, "the removal", every=0.05)
        for node in "5", "1":
            says(local.cluster("remove", node), f"node {node} removed")
        says(local.cluster("remove", "3", code=1), "2 of its 3 replicas")
        says(local.cluster("remove", "3", "--fewer-replicas"), "node 3 removed")
        check(local.nodes("node") == replicas(local) == [2, 4] and local.leat("tail") == "one\n", replicas(local))


def interrupted_change(scratch):
    """A replacement is killed at its first restart, times out, and is cancelled. Another one resumes."""
    with Local(scratch) as local:
        local.cluster("up", "--no-start")
        for node in 1, 2, 3:
            write_file(local.path(f"node{node}.yaml"), "placement: {rebuild_rate: 64KiB}\n", "a")
        local.cluster("up")
        records = ("x" * 999 + "\n") * 20000
        local.leat("append", text=records)
        killer = os.path.join(scratch.dir, "killer")
        write_file(killer, "#!/bin/sh\nkill -9 $PPID\n")
        os.chmod(killer, 0o700)
        local.cluster("replace", "3", code=-signal.SIGKILL, LEAT_LEATD=killer)
        wait_for(lambda: local.nodes("state") == ["stopped", "running", "running", "stopped"], "node 1 to stop")
        says(local.cluster("add", code=1), "leat cluster replace 3", "leat cluster remove 4")
        says(local.cluster("replace", "3", "--timeout", "100ms", code=4), "run the command again")
        check(local.nodes("state") == ["running"] * 4, local.nodes("state"))
        local.cluster("remove", "4")
        check(local.nodes("membership") == ["active"] * 3 and replicas(local) == [1, 2, 3], local.nodes("membership"))

        local.cluster("replace", "3", "--timeout", "100ms", code=4)
        local.cluster("down")
        for node in 1, 2, 3, 5:
            write_file(local.path(f"node{node}.yaml"), read_file(local.path(f"node{node}.yaml")).replace("64KiB", "0"))
        local.cluster("up")
        says(local.cluster("replace", "3"), "node 5 replaced node 3")
        check(local.leat("tail", "--socket", local.path("node5.sock")) == records, "the records on node 5")


def nine_nodes(scratch):
    with Local(scratch) as local:
        says(local.cluster("up", "--nodes", "9"), "9 of 9 nodes running")
        local.leat("log", "create", "orders", "--segment", "1MiB")
        check(len(replicas(local, "orders")) == 3, replicas(local, "orders"))
        for node in range(1, 10):
            local.leat("append", "--log", "orders", "--socket", local.path(f"node{node}.sock"), text=f"{node}\n")
        local.cluster("down")
        says(local.cluster("up", "--nodes", "9"), "9 of 9 nodes running")
        check(local.leat("tail", "orders").split() == list("123456789"), "a record through each node")


@contextlib.contextmanager
def in_container(scratch):
    """A Local whose commands see the /dev/shm and /run of a default container."""
    script = "mount -t tmpfs -o size=64m none /dev/shm && mount -t tmpfs none /run && echo mounted && exec cat"
    with subprocess.Popen(["unshare", "--mount", "sh", "-c", script], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as holder:
        if not holder.stdout.readline():
            raise Skip("needs root to mount a small /dev/shm")
        with Local(scratch) as local:
            local.prefix = ["nsenter", "--mount", "--target", str(holder.pid), "--wd"]
            yield local


def small_arenas(scratch):
    text = ("x" * (2**20 - 1) + "\n") * 10  # two logs of it exceed a node's part

    def check_logs():
        for log in "default", "second":
            check(local.leat("tail", "--log", log, "-n", "99") == text, f"the records of {log}")

    with in_container(scratch) as local:
        says(local.cluster("up", "--net", "udp", "--replicated"), "small arenas")
        local.leat("log", "create", "second")
        says(local.leat("log", "create", "large", "--segment", "16MiB", code=1), "smaller --arena")
        local.leat("topic", "create", "events", "--partitions", "2")
        local.leat("service", "create", "counter")
        local.leat("log", "create", "third")
        local.run("sh", "-c", "cat /dev/zero > /dev/shm/filler", code=1)
        says(local.leat("append", "--log", "third", "--timeout", "1s", text=text[:2**20], code=4), "/dev/shm is full")
        local.run("rm", "/dev/shm/filler")
        for log in "default", "second":
            local.leat("append", "--log", log, text=text)
        local.cluster("down")
        local.run("rm", "-r", local.runtime())  # as a container's restart does
        local.cluster("up")
        check_logs()

        local.run("sh", "-c", "cat /dev/zero > /dev/shm/filler", code=1)
        check_logs()
        local.cluster("down")
        local.run("sh", "-c", f"rm -r {local.runtime()}; cat /dev/zero >> /dev/shm/filler", code=1)
        says(local.cluster("up", code=1), "/dev/shm", "No space left")
        local.run("rm", "/dev/shm/filler")
        local.cluster("up")
        check_logs()
        local.cluster("replace", "1")  # the join token says that the default log is sparse
        check(local.leat("tail", "--socket", local.path("node4.sock"), "-n", "99") == text, "the records on node 4")


# Prints the library's default socket, and attaches without naming one. A further argument: as if setuid.
ATTACH = """
import ctypes, os, struct, sys
library, path, why = ctypes.CDLL(sys.argv[1]), ctypes.create_string_buffer(256), ctypes.create_string_buffer(256)
if sys.argv[2:]:
    os.setreuid(65534, 0)
assert library.leat_default_socket(path, ctypes.c_size_t(1)) < 0
assert library.leat_default_socket(path, ctypes.c_size_t(256)) == 0
timeout_ns = 60 * 10**9 if os.path.exists(path.value) else 1
options = struct.pack("PNIQPNQQ", 0, 0, 0, timeout_ns, ctypes.addressof(why), 256, 0, 0)
print(path.value, why.value if library.leat_attach(options, ctypes.byref(ctypes.c_void_p())) else "attached")
"""


def library_lookup(scratch):
    system = "/run/leat/leat.sock"

    def found(*words, **variables):
        return local.run(sys.executable, "-Sc", ATTACH, os.path.join(BUILD, "client/libleat.so"), *words, **variables)

    with in_container(scratch) as local:
        says(found(), system, "leat cluster up")
        check("export" not in local.cluster("up", "--net", "udp"), "the default cluster needs no variable")
        says(found(), local.path("node1.sock"), "attached")
        says(found(LEAT_SOCKET=local.path("node3.sock")), "node3.sock", "attached")
        says(found(XDG_STATE_HOME=scratch.dir), system)
        says(found("setuid"), system)
        for name, instead in ("cluster.json", system), ("node1.sock", "node2.sock"):
            os.chown(local.path(name), 65534, -1)
            text = found()
            os.chown(local.path(name), 0, -1)
            says(text, instead)
        local.cluster("kill", "1")
        says(found(), "node2.sock", "attached")
        write_file(local.path("node1.yaml"), read_file(local.path("node1.yaml")).replace("node1.sock", "moved.sock"))
        local.cluster("start", "1")
        says(found(), "moved.sock", "attached")

        local.run("mkdir", "/run/leat")  # a system node is restarting
        says(found(), system)
        says(local.leat("append", text="lost\n", code=3), system, "local cluster needs LEAT_SOCKET=")
        says(local.cluster("up"), "export LEAT_SOCKET=")
        check("export" not in local.cluster("up", "--json"), "JSON has no advice")


def restore_into_small_arenas(scratch: Cluster) -> None:
    dest, text = os.path.join(scratch.dir, "backup"), "x" * (2**20 - 1) + "\n"
    with Local(scratch) as usual:
        usual.cluster("up", "--net", "udp", "--nodes", "1")
        usual.leat("log", "create", "orders")
        usual.leat("append", "--log", "orders", text=text)
        usual.leat("service", "create", "counter")
        usual.leat("backup", dest)
    with in_container(scratch) as local:
        says(local.cluster("up", "--net", "udp"), "small arenas")
        local.leat("restore", dest)
        check(local.leat("tail", "--log", "orders") == text, "the largest record")
        local.leat("service", "info", "counter")


def standby(scratch):
    with Local(scratch, "site") as local:
        future, main = (["--config", local.path(f"node{node}.yaml")] for node in (101, 1))

        def state():
            return json.loads(local.cluster("status", "--json", code=None))["standby"]["state"]
        says(local.cluster("up", "--standby", "--nodes", "1", "--net", "udp"), "node 101, following", "standby status")
        local.leat("append", *main, text="kept\n")
        local.leat("standby", "status", "--wait", *future)
        says(local.leat("standby", "promote", "--main-is-off", *future, code=1), "answers")
        local.cluster("down")
        check(state() == "stopped" and not local.processes(), f"running: {local.processes()}")
        local.leat("standby", "promote", "--main-is-off", *future)
        check(state() == "promoted", state())
        for command in ["up"], ["start", "1"]:
            says(local.cluster(*command, code=1), "must stay off")
        check(local.leat("replica", "export", "default", local.path("data101")) == "kept\n", "the promoted records")
        runtime = local.runtime()
        local.cluster("down", "--purge")
        check(not os.path.exists(local.dir) and not os.path.exists(runtime), "files are left")


def standby_through_changes(scratch):
    with Local(scratch, "site") as local:
        local.cluster("up", "--nodes", "1", "--net", "udp", "--no-start")
        says(local.cluster("up", "--standby", code=2), "without --encrypt")
        local.cluster("down", "--purge")
        local.cluster("up", "--nodes", "1", "--net", "udp", "--encrypt")
        local.cluster("up", "--standby")
        local.cluster("replace", "1")
        for command in ["kill", "2"], ["start", "2"]:
            local.cluster(*command)
        local.leat("append", "--config", local.path("node2.yaml"), text="a\nb\n")
        cut = json.loads(local.leat("standby", "status", "--wait", "--json", "--config", local.path("node101.yaml")))
        check([log["next_offset"] for log in cut["cut"]["logs"] if log["name"] == "default"] == [2], cut)


def help_and_completion(scratch):
    local = Local(scratch)
    script = os.path.join(os.path.dirname(__file__), "..", "..", "..", "tools", "cli", "leat.bash")

    def complete(*words):
        return local.run("bash", "-c", '. "$0"; COMP_WORDS=(leat "$@"); COMP_CWORD=$#; _leat; echo "${COMPREPLY[@]}"',
                         script, *words).split()
    commands = complete("cluster", "")
    check(sorted(commands) == ["add", "down", "kill", "remove", "replace", "start", "status", "stop", "up"], commands)
    for command in commands:
        says(local.leat("cluster", "--help"), f"cluster {command} ")
        options = complete("cluster", command, "--")
        says(local.leat("cluster", command, "--help"), "example", "--dir", *set(options) - {"--help"})
    check(complete("cluster", "up", "--net", "") == ["memif", "udp"], "the values of --net")


NO_NODES = {"count": 0}
TESTS = [
    ("cluster: up, kill, start, stop, down, restart and purge", life, NO_NODES),
    (slow("cluster: two side by side, in awkward directories"), side_by_side, NO_NODES),
    (slow("cluster: two side by side over udp"), lambda scratch: side_by_side(scratch, "--net", "udp"), NO_NODES),
    ("cluster: signals no process that it did not start", foreign_processes, NO_NODES),
    ("cluster: a killed node is stopped while its lock lingers", lingering_lock, NO_NODES),
    ("cluster: a failed start shows the error and leaves nothing running", failed_start, NO_NODES),
    ("cluster: --purge deletes only what up made", only_its_own_files, NO_NODES),
    ("cluster: up finishes an interrupted creation", interrupted_creation, NO_NODES),
    ("cluster: wrong and contradicting options", refusals, NO_NODES),
    (slow("cluster: replace a wiped node"), wiped_node, NO_NODES),
    (slow("cluster: replace a wiped node over udp"), lambda scratch: wiped_node(scratch, "--net", "udp"), NO_NODES),
    (slow("cluster: add and remove nodes"), growth, NO_NODES),
    (slow("cluster: an interrupted replacement is cancelled or resumed"), interrupted_change, NO_NODES),
    (slow("cluster: nine nodes"), nine_nodes, NO_NODES),
    (slow("cluster: small arenas in 64 MiB of /dev/shm"), small_arenas, NO_NODES),
    ("cluster: the library finds the default one", library_lookup, NO_NODES),
    ("cluster: small arenas take the backup of a usual cluster", restore_into_small_arenas, NO_NODES),
    ("cluster: a standby follows, and after its promotion the old nodes stay off", standby, NO_NODES),
    (slow("cluster: a standby is added, and follows a new node"), standby_through_changes, NO_NODES),
    ("cluster: help and completion", help_and_completion, NO_NODES),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
