# SPDX-License-Identifier: Apache-2.0
"""What a gateway does without its node or a majority, and how Sentinel clients and leat lock leave it."""
import os
import socket
import subprocess
import sys
from pathlib import Path

from gateways import PATIENCE, Gateway, check, run_gateway_tests, start_gateways, wait_for
from resp import Client, agreed_master, code_of, expect
import members
from cluster import LEAT, Skip
from disks import Disks
from links import enter_namespace
from test_recover import lose, recover_all

QUICK = "--unhealthy-ms", str(int(1500 * PATIENCE))
# System calls of x86-64. The others are poll, clock_nanosleep and ppoll, whose third argument is the timeout.
EPOLL_WAITS, OTHER_WAITS = {"232", "281"}, {"7", "230", "271"}


def test_health(cluster):
    cluster.start()
    node, others = cluster.nodes[0], cluster.nodes[1:]
    kv, sql = (Gateway(node, kind, *QUICK, "--timeout-ms", "3600000", metrics=True).start() for kind in ("kv", "sql"))
    client, locker, watcher, patient = (Client(kv.port) for _ in range(4))
    client("LEAT.LOCK", "l", 3600000)

    def statuses():
        return [gateway.get("/health")[0] for gateway in (kv, sql)]
    for count, (fail, mend) in enumerate((([node.kill], [node.start]),
                                          ([other.pause for other in others], [other.go_on for other in others])), 1):
        expect([statuses(), client("PING")], [[200, 200], "PONG"])
        locker.send("LEAT.LOCK", "l", 1, "WAIT", 3600000)
        watcher.send("LEAT.WATCH", "none", "$", "WAIT", 3600000)
        wait_for(lambda: kv.metric("waiters") == 2, "both calls to wait")
        for step in fail:
            step()
        expect([code_of(locker.read()), code_of(watcher.read())], ["TRYAGAIN"] * 2)
        expect([code_of(client("PING")), code_of(client("ROLE")), kv.metric("healthy")], ["MASTERDOWN"] * 2 + [0])
        check("role:master" not in client("INFO", "replication"), "an unhealthy gateway calls itself the master")
        wait_for(lambda: statuses() == [503, 503], "both health checks to fail")
        patient.send("INCR", "n")
        impatient = Client(kv.port)
        expect(impatient("ECHO", "here"), "here")
        impatient.send("INCRBY", "n", 100)
        impatient.close()
        wait_for(lambda: kv.metric("connections") == 4, "the gateway to notice the close")
        for step in mend:
            step()
        expect([patient.read(), client("GET", "n")], [count, str(count)])
        wait_for(lambda: statuses() == [200, 200], "both health checks to pass")


def test_master(cluster):
    gateways = start_gateways(cluster, "kv", *QUICK)
    first = agreed_master(gateways)
    others = [gateway for gateway in gateways if gateway is not first]
    client = Client(first.port)
    expect(client("INCR", "n"), 1)
    first.node.kill()
    check(client.is_closed(), "the client was not made to leave")
    client = Client(first.port)
    expect(client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "kv"), None)
    check("o_down" in client("SENTINEL", "MASTER", "kv")[7], "an unhealthy gateway calls its master healthy")
    expect([code_of(client("INCR", "n")), client.is_closed()], ["TRYAGAIN", True])
    second = agreed_master(others)
    expect(Client(second.port)("INCR", "n"), 2)
    first.node.start()
    second.kill()
    agreed_master([gateway for gateway in gateways if gateway is not second])


def test_announce(cluster):
    """Sentinel is no write, so the keyspace keeps version 1."""
    cluster.start()
    one, two = (Gateway(node, "kv", "--announce", address, "--master-name", "cache").start()
                for node, address in zip(cluster.nodes, ("one.invalid:7", "[2001:db8::2]:8")))
    client, other = Client(one.port), Client(two.port)
    expect([client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name) for name in ("cache", "mymaster")],
           [["one.invalid", "7"], None])
    expect([peer[3:6] for peer in client("SENTINEL", "SENTINELS", "cache")], [["2001:db8::2", "port", "8"]])
    expect([other("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "cache"), other.info("leat_keyspace_version")],
           [["one.invalid", "7"], 1])
    for address in "host", "host:0", ":1", "a:1,b:2", "[]:1":
        done = subprocess.run([one.program, "--socket", one.node.socket, "--announce", address], capture_output=True,
                              text=True, timeout=60 * PATIENCE)
        check(done.returncode == 2 and "HOST:PORT" in done.stderr, f"{address}: {done.returncode} {done.stderr}")


def test_lock_command(cluster):
    gateways = start_gateways(cluster, "kv", "--unhealthy-ms", "3600000")
    servers = ",".join(f"127.0.0.1:{gateway.port}" for gateway in gateways)
    command = [LEAT, "lock", "--server", servers, "--lease", f"{int(3000 * PATIENCE)}ms"]
    holder = subprocess.Popen([*command, "job", "--", "sh", "-c", "echo $LEAT_LOCK_TOKEN; read -r line"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    cluster.helpers.append(holder)
    token, client = int(holder.stdout.readline()), Client(gateways[2].port)
    for fault in gateways[0].kill, gateways[1].node.kill:
        fault()
        revision = client("LEAT.REVISION")
        wait_for(lambda: holder.poll() is not None or client("LEAT.REVISION") >= revision + 2, "two renewals")
        expect([holder.poll(), client("LEAT.HOLDER", "job")[0]], [None, token])
    holder.communicate("\n", 60 * PATIENCE)
    expect([holder.returncode, client("LEAT.HOLDER", "job")], [0, None])
    gateways[1].node.start()
    expect(subprocess.run([*command, "--wait", "0", "job", "--", "true"], timeout=60 * PATIENCE).returncode, 0)


def test_lock_command_skips_stalled_servers(cluster):
    stalled, healthy, _ = start_gateways(cluster, "kv", *QUICK, "--timeout-ms", "3600000", metrics=True)
    command = [LEAT, "lock", "--server", f"127.0.0.1:{stalled.port},127.0.0.1:{healthy.port}", "--lease", "1h",
               "--wait", "0", "job", "--", "true"]
    stalled.pause()
    expect(subprocess.run(command, timeout=60 * PATIENCE).returncode, 0)
    stalled.go_on()
    wait_for(lambda: stalled.metric("commands_total") > 0, "the gateway to read the abandoned connection")
    expect(Client(stalled.port)("LEAT.HOLDER", "job"), None)
    stalled.node.kill()
    wait_for(lambda: stalled.metric("healthy") == 0, "the gateway to become unhealthy")
    expect(subprocess.run(command, timeout=14).returncode, 0)  # it would wait 15 s for a held request


def test_silent_node(cluster):
    """The gateway needs a segment's file from its paused node. Its thread may sleep only in its event loop."""
    behind, writer, _ = start_gateways(cluster, "kv", *QUICK, metrics=True)
    client, filler = Client(behind.port), Client(writer.port)
    expect(client("SET", "k", "old"), "OK")
    behind.pause()
    for value in ["x" * 500_000] * 100 + ["new"]:  # more than the arena holds
        expect(filler("SET", "k", value), "OK")
    beside = Gateway(behind.node, "kv").start()
    expect(Client(beside.port)("GET", "k"), "new")
    behind.node.pause()
    behind.go_on()
    sleeps = []

    def has_slept():
        call = Path(f"/proc/{behind.process.pid}/syscall").read_text(encoding="utf-8").split()
        if call[0] in EPOLL_WAITS or call[0] in OTHER_WAITS and int(call[3], 16) != 0:
            sleeps.append(call[0])
        return len(sleeps) == 50
    wait_for(has_slept, "the gateway to sleep")
    expect([set(sleeps) - EPOLL_WAITS, client("ECHO", "here")], [set(), "here"])
    behind.node.go_on()
    wait_for(lambda: behind.metric("healthy") == 1, "the gateway to catch up")
    expect(client("GET", "k"), "new")


def test_wildcard(cluster):
    if os.environ.get("LEAT_TEST_NAMESPACE") != str(os.getpid()):
        raise Skip("listening at every address needs a network namespace")
    cluster.start()
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError as error:
        raise Skip("needs IPv6") from error
    for address in "0.0.0.0:0", "[::]:0":
        gateway = Gateway(cluster.nodes[0], "kv", "--listen", address, "--allow-insecure").start()
        expect(Client(gateway.port)("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "kv"), ["127.0.0.1", str(gateway.port)])


def test_forced_recovery(cluster):
    """Node 1's disk is full, so its gateway applies writes that the recovery from that disk loses."""
    one, two, three = cluster.nodes
    with Disks(cluster, [one], 90 * members.MIB) as disks:
        cluster.start()
        log = members.create(one, "kv")
        stale, writer = Gateway(one, "kv").start(), Gateway(two, "kv").start()
        members.lead(two, log)
        disks[one].fill()
        client = Client(writer.port)
        while one.now(log)["memory"] - one.now(log)["durable"] < 600000:
            client("SET", "filler", "x" * 50000)
            count = client("INCR", "n")
        expect(Client(stale.port)("GET", "n"), str(count))
        writer.kill()
        lose(cluster, two.id, three.id)
        one.power_cut()
        disks[one].make_room()
        one.start()
        one.answer()
        recover_all([one], "2,3")
        fresh = Gateway(one, "kv").start()
        kept = int(Client(fresh.port)("GET", "n") or 0)
        check(kept < count, "the recovery lost nothing")
        wait_for(lambda: Client(stale.port)("PING") == "PONG", "the gateway to have its node again")
        expect(int(Client(stale.port)("GET", "n") or 0), kept)
        expect([Client(gateway.port)("INCR", "n") for gateway in (stale, fresh)], [kept + 1, kept + 2])
        stale.stop()
        fresh.stop()


if __name__ == "__main__":
    enter_namespace()
    sys.exit(run_gateway_tests([
        ("without its node or a majority, a gateway fails PING, /health and waiting calls", test_health, {}),
        ("a silent node does not stall the event loop", test_silent_node, {}),
        ("the gateways agree on a master, and replace it", test_master, {}),
        ("announced addresses and the master's name", test_announce, {}),
        ("leat lock keeps its lease through the loss of a gateway and of a node", test_lock_command, {}),
        ("leat lock skips a stalled or unhealthy gateway", test_lock_command_skips_stalled_servers, {}),
        ("a gateway at a wildcard address names the address that its client used", test_wildcard, {"count": 1}),
        ("a gateway forgets what a forced recovery has lost", test_forced_recovery, members.settings()),
    ]))
