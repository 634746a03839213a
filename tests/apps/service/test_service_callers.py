# SPDX-License-Identifier: Apache-2.0
"""What a caller costs its node, and how callers and processes learn that the cluster is unreachable."""
import contextlib
import glob
import os
import resource
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig import WAIT_MS, Service, check, main, nodes, python_binding, run, same, until
import links
from members import MIB, add_client, ask
from tap import slow

CALLERS = 240
SECONDS = WAIT_MS / 1000


def ring_files(node):
    """The allocated bytes of each file of its clients' rings, by inode. The node keeps them all open."""
    found = {}
    for path in glob.glob(f"/proc/{node.process.pid}/fd/*"):
        with contextlib.suppress(FileNotFoundError):
            status, name = os.stat(path), os.readlink(path)
            if name.startswith(("/memfd:leat-client", "/memfd:leat-node", "/memfd:leat-extension")):
                found[status.st_ino] = status.st_blocks * 512
    return found


def added_bytes(node, before):
    return sum(size for inode, size in ring_files(node).items() if inode not in before)


def an_operator_has_240_callers(cluster):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    service = Service(cluster)
    service.serve()
    with python_binding().attach(service.node.socket, timeout=SECONDS) as client, ThreadPoolExecutor(4) as pool:
        before = ring_files(service.node)
        callers = list(pool.map(lambda _: client.service(service.name, session_timeout=3600), range(CALLERS)))
        same([caller.call(b"echo x") for caller in callers], [b"x"] * CALLERS, "the replies")
        held = added_bytes(service.node, before)
        check(CALLERS * MIB // 2 < held <= CALLERS * MIB, f"the callers hold {held} bytes")
        run(service.node, "append", data=b"a\n")
        same(run(service.node, "service", "call", service.name, "echo y").stdout.strip(), b"y", "the tool's reply")
        list(pool.map(lambda caller: caller.close(), callers))


def an_idle_caller_holds_1_mib(cluster):
    service = Service(cluster)
    process, node = service.serve(), service.node
    with python_binding().attach(node.socket, timeout=SECONDS) as client:
        before = ring_files(node)
        with client.service(service.name, session_timeout=3600) as caller:
            for _ in range(300):  # as many bytes as 15,000 keepalives
                caller.call(b"echo " + bytes(4000))
                check(added_bytes(node, before) <= MIB, "single calls took more memory")
            with process.paused():
                calls = [caller.submit(b"add 1 " + bytes(500)) for _ in range(4095)]
                calls.append(caller.submit(b"add 1 ".ljust(MIB - 64, b"x")))
                check(added_bytes(node, before) > 8 * MIB, "the ring was not extended")
            same([int(call.result()) for call in calls], list(range(1, 4097)), "the replies")
            until(lambda: added_bytes(node, before) <= MIB, "the extension to be given back")
            check("leat-extension" not in Path("/proc/self/maps").read_text(), "the caller still maps it")
            same(caller.call(b"add 1 ".ljust(MIB - 64, b"x")), b"4097", "a large command afterwards")


def a_client_node_tells_of_an_outage(cluster):
    service = Service(cluster)
    server = service.node
    client = add_client(server)
    process, heard = service.serve(client), []

    def is_told(*news):
        until(lambda: len(heard) >= len(news) and process("role")[1] == news[-1], f"the news {news}")
        same(heard, list(news), "what the caller heard")
        leader = server.id if news[-1] == "up" else 0
        until(lambda: all(log["leader"] == leader for log in ask(client, "status")["logs"]), "the status of all logs")

    with python_binding().attach(client.socket, timeout=SECONDS) as attached, \
            attached.service(service.name, session_timeout=3600, on_connection=heard.append) as caller:
        same(caller.call(b"add 1"), b"1", "the first reply")
        service.beats(3)
        same(heard, [], "the news of a healthy cluster")
        server.kill()
        is_told("down")
        server.start()
        is_told("down", "up")
        links.cut(cluster, (server.id, client.id))
        is_told("down", "up", "down")
        links.mend()
        is_told("down", "up", "down", "up")
        same(caller.call(b"add 1"), b"2", "the last reply")


if __name__ == "__main__":
    links.enter_namespace()
    main((slow(an_operator_has_240_callers), nodes(1)), (an_idle_caller_holds_1_mib, nodes(1)),
         (slow(a_client_node_tells_of_an_outage), nodes(1)))
