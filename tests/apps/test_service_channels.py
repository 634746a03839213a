# SPDX-License-Identifier: Apache-2.0
"""leat/channel.h on real nodes (SD5)."""
import contextlib
import ctypes
import fcntl
import os
import resource
import select
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from libleat import ADMIN, CALLER, READER, USERS, WAIT, Channel, acting_as, create_service, equal, lib, named, nodes
from cluster import BUILD, Cluster, Node, check, run_tests, skip_unless_root, slow
from members import add_client, run, until

CALLERS, LISTENERS_PER_USER = 240, 32


def listen(node: Node, log: int, uid: int = 0) -> int | str:
    with acting_as(uid):
        return named(lib.leat_channel_listen(node.socket.encode(), log, WAIT))


def connect(node: Node, log: int, name: int = 0, size: int = 4096) -> Channel | str:
    channel = Channel(ctypes.sizeof(Channel), user=7, name=(name, 9), bytes=size)
    return named(lib.leat_channel_connect(node.socket.encode(), log, WAIT, ctypes.byref(channel))) or channel


def accept(listener: int) -> Channel | int | str:
    channel = Channel(ctypes.sizeof(Channel))
    code = lib.leat_channel_accept(listener, ctypes.byref(channel))
    return channel if code == 1 else named(code)


def close(*channels: Channel) -> None:
    for channel in channels:
        lib.leat_channel_close(ctypes.byref(channel))


def hangs_up(channel: Channel) -> bool:
    return bool(select.select([channel.descriptor], [], [], 30)[0]) and os.read(channel.descriptor, 1) == b""


def channel_files(node: Node) -> int:
    folder, count = f"/proc/{node.process.pid}/fd/", 0
    for name in os.listdir(folder):
        with contextlib.suppress(FileNotFoundError):
            count += "leat-channel" in os.readlink(folder + name)
    return count


def check_users(node: Node, log: int, listener: int) -> None:
    equal([listen(node, log, uid) for uid in (CALLER, READER)], ["EACCESS"] * 2)
    with acting_as(READER):
        equal([connect(node, log), accept(listener)], ["EACCESS", 0])
    for uid in 0, CALLER:
        with acting_as(uid):
            near = connect(node, log, 5, 2 << 20)
        far = accept(listener)
        equal([near.user, far.user, list(far.name), far.bytes], [uid, uid, [5, 9], 2 << 20])
        ctypes.memmove(far.memory + far.bytes - 2, b"hi", 2)
        equal(ctypes.string_at(near.memory + near.bytes - 3, 3), b"\0hi")
        for descriptor in listener, near.descriptor, far.descriptor:
            equal([os.get_inheritable(descriptor), os.get_blocking(descriptor)], [False, False])
        close(far, far)
        check(hangs_up(near), "the closed channel does not hang up")
        close(near)


def grants_and_seals(cluster: Cluster) -> None:
    skip_unless_root()
    server = cluster.start()
    log, other, _ = create_service(cluster)
    for node in add_client(server), server:
        equal([connect(node, log), connect(node, 999), connect(node, log, size=3 << 20)],
              ["ENOTFOUND", "ENOLOG", "EINVAL"])
        listener = listen(node, log, ADMIN)
        equal(connect(node, other), "ENOTFOUND")
        check_users(node, log, listener)
    close(connect(server, log))
    with socket.socket(fileno=os.dup(listener)) as raw:
        memory = socket.recv_fds(raw, 256, 2)[1][0]
    get_seals, seal, shrink, grow = 1034, 1, 2, 4  # a Python that was built with old kernel headers lacks them
    equal(fcntl.fcntl(memory, get_seals) & 15, shrink | grow | seal)
    more = [listen(server, other, ADMIN) for _ in range(LISTENERS_PER_USER)]
    equal(more.index("EAGAIN"), LISTENERS_PER_USER - 1)
    os.close(more[0])
    until(lambda: listen(server, other, ADMIN) != "EAGAIN", "the closed listener's place")
    run(server, "topic", "allow", "s.in", f"user:{ADMIN}:read")
    equal([connect(server, log), accept(listener)], ["ENOTFOUND", "ECLOSED"])


def many_callers(cluster: Cluster) -> None:
    node = cluster.start()
    log = create_service(cluster)[0]
    first, second = listen(node, log), listen(node, log)
    together = threading.Barrier(CALLERS)
    with ThreadPoolExecutor(CALLERS) as pool:
        close(*pool.map(lambda _: connect(node, log, together.wait()), range(CALLERS)))
    shares = [list(iter(lambda: accept(listener), 0)) for listener in (first, second)]
    equal([len(share) for share in shares], [CALLERS // 2] * 2)
    equal(sorted(channel.name[0] for share in shares for channel in share), list(range(CALLERS)))
    close(*shares[0], *shares[1])
    for channel in iter(lambda: connect(node, log), "EAGAIN"):  # neither listener accepts
        close(channel)
    close(*iter(lambda: accept(second), 0))
    for _ in range(2):
        close(connect(node, log), accept(second))
    os.close(first)
    near, limits = connect(node, log), resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (0, limits[1]))
    starved = [accept(second), connect(node, log)]
    resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    equal([*starved, hangs_up(near)], [0, "ESYSTEM", True])
    until(lambda: channel_files(node) == 0, "the node to close the channels' files")
    node.restart()
    cluster.leader()
    equal([accept(second), connect(node, log)], ["ECLOSED", "ENOTFOUND"])


def callers_start_together(cluster: Cluster) -> None:
    """Each attaches, finds the service and connects, so together they want more connections than the node has."""
    node = cluster.start()
    create_service(cluster)
    echo, environment = f"{BUILD}/tests/apps/service/echo", os.environ | {"LEAT_SOCKET": node.socket}
    cluster.helpers.append(subprocess.Popen([echo, "serve", "s", "runs"], env=environment, stdout=subprocess.PIPE))
    cluster.helpers[-1].stdout.readline()
    done = subprocess.run([echo, "call", "s", "direct", str(CALLERS), "1", "10", "64"], env=environment,
                          capture_output=True, timeout=300, check=False)
    check(done.returncode == 0, f"{done}")


def a_slow_node_has_the_whole_timeout(cluster: Cluster) -> None:
    """The node is paused until the caller has given up its first attempt to attach, and has connected again."""
    node = cluster.start()
    create_service(cluster)
    echo, environment = f"{BUILD}/tests/apps/service/echo", os.environ | {"LEAT_SOCKET": node.socket}
    cluster.helpers.append(subprocess.Popen([echo, "serve", "s", "runs"], env=environment, stdout=subprocess.PIPE))
    cluster.helpers[-1].stdout.readline()
    node.process.send_signal(signal.SIGSTOP)
    caller = subprocess.Popen([echo, "call", "s", "direct", "1", "1", "10", "64"], env=environment,
                              stdout=subprocess.DEVNULL)
    cluster.helpers.append(caller)
    sockets: set[str] = set()

    def has_connected_twice() -> bool:
        with contextlib.suppress(FileNotFoundError):
            sockets.update(name for path in Path(f"/proc/{caller.pid}/fd").iterdir()
                           if int(path.name) > 2 and (name := os.readlink(path)).startswith("socket:"))
        return len(sockets) > 1 or caller.poll() is not None
    until(has_connected_twice, "the caller's second attempt")
    node.process.send_signal(signal.SIGCONT)
    equal(caller.wait(), 0)


def a_full_node_has_the_whole_timeout(cluster: Cluster) -> None:
    """Silent connections take all places. The node closes them only after the caller's first attempt to attach."""
    node = cluster.start()
    create_service(cluster)
    echo, environment = f"{BUILD}/tests/apps/service/echo", os.environ | {"LEAT_SOCKET": node.socket}
    cluster.helpers.append(subprocess.Popen([echo, "serve", "s", "runs"], env=environment, stdout=subprocess.PIPE))
    cluster.helpers[-1].stdout.readline()
    with contextlib.ExitStack() as silent:
        for _ in range(300):
            silent.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)).connect(node.socket)
        done = subprocess.run([echo, "call", "s", "direct", "1", "1", "10", "64"], env=environment,
                              capture_output=True, timeout=300, check=False)
    check(done.returncode == 0, f"{done}")


def few_descriptors(cluster: Cluster) -> None:
    """Neither listeners nor their queues take the descriptors that the node needs."""
    cluster.nodes[0].enter = ["prlimit", "--nofile=256:256"]
    node = cluster.start()
    log = create_service(cluster)[0]
    first = listen(node, log)
    waiting = list(iter(lambda: connect(node, log), "EAGAIN"))
    check(0 < len(waiting) < 16, f"{len(waiting)} channels wait for one listener")
    listeners = [first, *iter(lambda: listen(node, log), "EAGAIN")]
    close(connect(node, log), *waiting)
    run(node, "status")
    for listener in listeners:
        os.close(listener)
    run(node, "append", data=b"x")


if __name__ == "__main__":
    sys.exit(run_tests([("sd5 grants and seals", grants_and_seals, nodes(1, more=USERS)),
                        ("many callers, full listeners and no descriptors", many_callers, nodes(1)),
                        (slow("callers start together"), callers_start_together, nodes(1)),
                        (slow("a slow node has the whole timeout"), a_slow_node_has_the_whole_timeout, nodes(1)),
                        (slow("a full node has the whole timeout"), a_full_node_has_the_whole_timeout, nodes(1)),
                        ("a node with few descriptors", few_descriptors, nodes(1))]))
