# SPDX-License-Identifier: Apache-2.0
"""A node that runs short of file descriptors or processor time, or whose files are removed while it runs."""
import ctypes
import glob
import os
import resource
import shutil
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, PATIENCE, Options, check, leat, library, read_file, run_tests, slow, wait_for
from members import lead

MIB = 1 << 20
EAGAIN, EBUDGET = -2, -39
SMALL = {"segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB"}


def serves(node, log=1):
    """A new client appends a record, and another one reads it."""
    record = os.urandom(8).hex().encode() + b"\n"
    leat(node, "append", "--log", log, data=record)
    check(leat(node, "tail", "--log", log).stdout.endswith(record), f"log {log} lacks the record")


def warning(node, *parts):
    """Waits for the only warning that has the first part. It must have the others too."""
    found = wait_for(lambda: node.lines_with(parts[0]), f"node {node.id} to log '{parts[0]}'")
    check(len(found) == 1 and all(part in found[0] for part in (" warning ", *parts)), f"{found}")


def limit(node, soft, hard=None):
    node.enter = ["prlimit", f"--nofile={soft}:{hard or soft}"]


def create(node, name):
    return library().create(node, name, segment_bytes=MIB)


def create_until_refused(node, limited, files):
    """Returns the logs that `node` created before the limit of `limited` refused one."""
    logs = []
    for number in range(files):
        error, log, why = create(node, f"log{number}")
        if error != 0:
            break
        logs.append(log)
    named = f"node {limited.id}'s limit of {files} open files"
    check(logs and error == EBUDGET and named in why, f"after {len(logs)} logs: {error} {why}")
    warning(limited, named, "LimitNOFILE")
    return logs


# ---- file descriptors ----

def one_log_too_many(cluster):
    node = cluster.nodes[0]
    limit(node, 64)
    cluster.start()
    logs = create_until_refused(node, node, 64)
    check(b"64 open files" in leat(node, "log", "create", "more", code=1).stderr, "no limit named")
    check(len(library().logs(node)) == 2 + len(logs), "a refused log is in the catalogue")
    for log in (1, *logs):  # together more segments than the node has descriptors
        leat(node, "append", "--log", log, "--raw", "--size", "32KiB", data=bytes(14 * MIB))
        serves(node, log)
    leat(node, "log", "rm", logs[0], "--yes")
    serves(node, library().must_create(node, "successor", segment_bytes=MIB))
    node.stop()
    limit(node, 48)
    node.start()
    warning(node, "limit of 48 open files", "LimitNOFILE")
    cluster.leader()
    serves(node)


def writes_over_many_segments(cluster):
    """A large arena of small segments has more of them to write at once than there are descriptors."""
    node = cluster.nodes[0]
    limit(node, 48)
    cluster.start()
    leat(node, "append", "--raw", "--size", "32KiB", "--ack", "replicated", data=bytes(48 * MIB))
    serves(node)
    opened = [os.path.realpath(path) for path in glob.glob(f"/proc/{node.process.pid}/fd/*")]
    check(sum(path.endswith(".segment") for path in opened) <= 10, f"{opened}")


def soft_limit_is_raised(cluster):
    node = cluster.nodes[0]
    limit(node, 32, 256)
    cluster.start()
    check(node.answer()["control"]["open_files_limit"] == 256, "the soft limit stayed")
    check(len(create_until_refused(node, node, 256)) > 32 - 16, "too few logs")


def lower_limit_on_one_node(cluster):
    poor, rich = cluster.nodes[2], cluster.nodes[0]
    limit(poor, 96)
    cluster.start()
    lead(poor, 0)
    logs = create_until_refused(rich, poor, 96)
    lead(rich, 0)
    error, _, why = create(poor, "extra")
    check(error == EBUDGET and "node 3's limit of 96" in why, f"{error} {why}")
    extra = library().must_create(rich, "extra", segment_bytes=MIB)
    said = wait_for(lambda: poor.lines_with("(extra) cannot be created on this node"), "the follower's error")
    check("limit of 96 open files" in said[0], said[0])
    serves(rich, extra)
    serves(poor, logs[-1])
    leat(rich, "log", "rm", logs[0], "--yes")
    wait_for(lambda: poor.state(extra), "the follower to create the log")
    cluster.level()
    serves(poor, extra)


def too_many_clients(cluster):
    node, lib, clients = cluster.nodes[0], library().lib, []
    limit(node, 128)
    cluster.start()
    writer = subprocess.Popen([LEAT, "append", "--socket", node.socket, "--raw", "--quiet"],
                              stdin=subprocess.PIPE)
    cluster.helpers.append(writer)
    wait_for(lambda: node.answer()["control"]["attached"] == 1, "the writer to attach")
    options = Options(node.socket.encode(), 64 << 10, 64, 200_000_000)
    try:
        while node.answer()["control"]["refused_open_files"] == 0:
            client = ctypes.c_void_p()
            if lib.leat_attach(ctypes.byref(options), ctypes.byref(client)) == 0:
                clients.append(client)
                check(lib.leat_poll_fd(client) >= 0, "no descriptor for an attached client")
            check(len(clients) < 128, "no client is refused")
        check(lib.leat_attach(ctypes.byref(options), ctypes.byref(client)) == EAGAIN, "attached")
        warning(node, "refusing clients", "128 open files", "LimitNOFILE")
        library().must_create(node, "another", segment_bytes=MIB)
        writer.communicate(bytes(8 * MIB), timeout=60 * PATIENCE)  # into new segments
        check(writer.returncode == 0, f"the attached writer ended with {writer.returncode}")
    finally:
        for client in clients:
            lib.leat_detach(client)
    serves(node)


def limit_lowered_while_running(cluster):
    node = cluster.start()
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (32, 32))
    warning(node, "limit of 32 open files", "LimitNOFILE")
    serves(node)


# ---- files that are removed ----

def socket_comes_back(node):
    count = len(node.lines_with(f"{node.socket} was removed"))
    os.unlink(node.socket)
    wait_for(lambda: len(node.lines_with(f"{node.socket} was removed")) > count, "a new socket")
    serves(node)


def arenas_removed(cluster):
    node = cluster.start()
    library().delete(node, library().must_create(node, "deleted", segment_bytes=MIB))
    kept = library().must_create(node, "kept", segment_bytes=MIB)
    wait_for(lambda: not node.state(2) and len(glob.glob(f"{node.arena}/*/*.arena")) == 3,
             "the deleted log's arena to go")
    shutil.rmtree(node.arena)
    parts = "RemoveIPC", node.arena, "(3 in all)", "power cut", "Restart"
    warning(node, *parts)
    serves(node, kept)
    serves(node, library().must_create(node, "new", segment_bytes=MIB))
    os.unlink(f"{node.data}/lock")  # its warning takes two more checks
    warning(node, f"{node.data}/lock")
    warning(node, *parts)
    before = leat(node, "tail", "--log", kept).stdout
    node.stop()
    with open(f"{node.data}/lock", "x", encoding="ascii"):
        node.start()
    cluster.leader()
    leat(node, "tail-position", kept)
    check(leat(node, "tail", "--log", kept).stdout == before, "the remedy lost records")
    check(not node.now()["amnesiac"] and len(glob.glob(f"{node.arena}/*/*.arena")) == 4,
          "the restart did not bring the arenas back")


def control_socket_removed(cluster):
    node = cluster.start()
    mode = os.stat(node.socket).st_mode
    socket_comes_back(node)
    check(os.stat(node.socket).st_mode == mode, "the new socket has another mode")
    with open(node.socket + ".new", "x", encoding="ascii"):
        os.rename(node.socket + ".new", node.socket)
    warning(node, "cannot be created again", node.socket, "free the path")
    socket_comes_back(node)
    node.stop()
    check(not os.path.exists(node.socket), "the stopped node left its socket")


def identity_and_locks_removed(cluster):
    node = cluster.start()
    identity, locks = f"{node.data}/identity", (f"{node.data}/lock", f"{node.data}/w1/lock")
    content = read_file(identity, "rb")
    for path in (identity, *locks):
        os.unlink(path)
    warning(node, identity, "written again")
    check(read_file(identity, "rb") == content, "the identity changed")
    for lock in locks:
        warning(node, lock, "no longer locked", "empty file")
    node.stop()
    for lock in locks:
        open(lock, "x", encoding="ascii").close()
    node.start()
    cluster.leader()
    serves(node)


def memif_sockets_removed(cluster):
    """Node 1 has no leader at first: the check does not depend on one."""
    first, second, _ = cluster.nodes
    first.format()
    first.start()
    first.answer()
    sockets = glob.glob(f"{cluster.dir}/memif/1-*.sock")
    check(len(sockets) == 2, f"{sockets}")
    shutil.rmtree(f"{cluster.dir}/memif")
    for path in sockets:
        warning(first, path, "cannot connect", "Restart")
    first.restart()
    second.format()
    second.start()
    serves(cluster.leader())


def page_faults(node):
    return int(read_file(f"/proc/{node.process.pid}/stat").rsplit(")", 1)[1].split()[7])


def clients_gave_up(cluster):
    """Otherwise a slow node serves only attempts that have timed out, and never reaches their retries."""
    node = cluster.start()
    serves(node)
    before = page_faults(node)
    leat(node, "append", data=b"one\n")
    of_one = page_faults(node) - before
    node.pause()
    before = page_faults(node)
    clients = [subprocess.Popen([LEAT, "append", "--socket", node.socket, "--timeout", "1s"], stdin=subprocess.DEVNULL,
                                stderr=subprocess.DEVNULL) for _ in range(16)]
    cluster.helpers += clients
    check(all(client.wait(60 * PATIENCE) != 0 for client in clients), "a client attached to a paused node")
    node.go_on()
    node.answer()
    faults = page_faults(node) - before
    check(faults < 4 * of_one, f"{faults} page faults for 16 clients that had left, and {of_one} for one that stays")


ONE = {"count": 1, **SMALL}
sys.exit(run_tests([
    (slow("the log that is too many is refused"), one_log_too_many, ONE),
    ("writes over many segments stay within the budget", writes_over_many_segments,
     {**ONE, "arena": "64MiB", "window": "16MiB"}),
    ("the soft limit of open files is raised", soft_limit_is_raised, ONE),
    (slow("one node has a lower limit"), lower_limit_on_one_node, SMALL),
    ("clients cannot take the logs' descriptors", too_many_clients, ONE),
    ("the limit is lowered under a running node", limit_lowered_while_running, ONE),
    (slow("clients that gave up get no rings"), clients_gave_up, ONE),
    ("arenas are removed", arenas_removed, ONE),
    ("the control socket is removed", control_socket_removed, ONE),
    ("the identity and the locks are removed", identity_and_locks_removed, {**ONE, "workers": 2}),
    ("memif sockets are removed", memif_sockets_removed, SMALL),
]))
