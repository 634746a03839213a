#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes with net.kind udp: on loopback, behind a router with host names, and beside DPDK nodes.

Every acknowledged record is audited on every node. Tests with network namespaces need root.
"""
import contextlib
import glob
import os
import random
import re
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, check, library, must_run, run_tests, skip_unless_root, slow, wait_for, write_file
from test_namespaces import counted, grows, load, records, settle_large
from test_setup import doctor, expect
from wires import Wires, ip

UDP = "{kind: udp}"
AF_PACKET = "{kind: af_packet, interface: leat0}"
AF_XDP = "{kind: af_xdp, interface: leat0}"


def configure(cluster, addresses, nets):
    cluster.settings["addresses"] = addresses
    for node, net in zip(cluster.nodes, nets):
        cluster.write_config(node, net=net)


def one_address(step):
    """A loopback address of this test alone, with a port for each node."""
    address = f"127.{random.randint(1, 127)}.{random.randint(0, 255)}.{random.randint(1, 254)}"
    return [f"ip: {address}, port: {7400 + step * i}" for i in range(3)]


@contextlib.contextmanager
def wired(cluster):
    skip_unless_root("for network namespaces")
    wires = Wires(cluster)
    try:
        yield wires
    finally:
        for node in cluster.running():
            node.end()
        wires.close()


def make_leader(node):
    def leads():
        subprocess.run([LEAT, "transfer", "1", "--to", str(node.id), "--socket", node.socket], capture_output=True,
                       timeout=60, check=False)
        return node.now()["role"] == "leader"
    wait_for(leads, f"node {node.id} to lead", every=0.05)


def lose_each_in_turn(cluster):
    """Each node is killed while it leads, under small and large records from the next node's host."""
    for node, client in zip(cluster.nodes, cluster.nodes[1:] + cluster.nodes[:1]):
        make_leader(node)
        ledgers = [load(cluster, client, rate=2000), load(cluster, client, size=20000, rate=50, inflight=2)]
        grows(node, 500)
        node.kill()
        grows(client, 500)
        node.start()
        goal = records(client)
        wait_for(lambda: records(node) >= goal, f"node {node.id} to catch up", 40)
        for ledger in ledgers:
            result = ledger.stop()
            check(result["unknown"] == 0 and result["no"] == 0 and result["ok"] > 0, f"appends: {result}")
    cluster.level()
    for node in cluster.nodes:
        status = node.answer()
        refused = {name: status["port"][name] for name in ("rx_drop_udp", "rx_drop_ip", "rx_drop_source")}
        refused |= {name: status["drops"][name] for name in ("SHORT", "MAGIC", "CRC", "FROM")}
        check(not any(refused.values()), f"node {node.id} refused datagrams: {refused}")
    settle_large(cluster, [])


def give_address(wires, node, address):
    ip("ip", "-n", wires.names[node.id], "address", "add", address, "dev", "leat0")
    ip("ip", "-n", wires.names[node.id], "link", "set", "lo", "up")


def beside_dpdk(cluster):
    """The veths keep their default offloads."""
    with wired(cluster) as wires:
        configure(cluster, [f"ip: 10.77.0.{i}, port: {7000 + 100 * i}" for i in (1, 2, 3)], [UDP, AF_PACKET, AF_XDP])
        give_address(wires, cluster.nodes[0], "10.77.0.1/24")
        cluster.start()
        check([node.answer()["net"] for node in cluster.nodes] == ["udp", "af_packet", "af_xdp"], "other ports")
        lose_each_in_turn(cluster)


def one_host_beside_dpdk(cluster):
    """The DPDK node tells two peers at one address apart by their ports."""
    with wired(cluster) as wires:
        configure(cluster, ["ip: 10.77.0.1", "ip: 10.77.0.1, port: 7402", "ip: 10.77.0.3"], [UDP, UDP, AF_PACKET])
        give_address(wires, cluster.nodes[0], "10.77.0.1/24")
        cluster.nodes[1].enter = cluster.nodes[0].enter
        cluster.start()
        lose_each_in_turn(cluster)


def own_name_on_loopback(cluster):
    with wired(cluster) as wires:
        for node, own in zip(cluster.nodes, ("127.0.0.1", "127.0.1.1", "127.0.0.2")):
            hosts = os.path.join(cluster.dir, f"hosts{node.id}")
            write_file(hosts, "".join(f"{own if i == node.id else f'10.77.0.{i}'} db{i}.test\n" for i in (1, 2, 3)))
            give_address(wires, node, f"10.77.0.{node.id}/24")
            node.enter += ["sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        configure(cluster, [f"host: db{i}.test" for i in (1, 2, 3)], [UDP] * 3)
        cluster.start()
        for node in cluster.nodes[:2]:
            found = doctor(node.config, before=node.enter)
            check(not [row for row in found["path"] if row["status"] == "error"], f"{found['path']}")
            expect(found, "path", "ok", "node 3 (db3.test) answers")


def routed_with_names(cluster):
    """Three subnets; one link has a smaller MTU. Node 3's name appears late, and then its address changes."""
    hosts, switch = os.path.join(cluster.dir, "hosts"), os.path.join(cluster.dir, "nsswitch.conf")

    def publish(*addresses):
        with open(hosts, "w", encoding="ascii") as file:  # in place: it is mounted
            file.writelines(f"{address} db{i}.test\n" for i, address in enumerate(addresses, 1))

    with wired(cluster) as wires:
        write_file(switch, "hosts: files\n")
        wires.inside("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        for node in cluster.nodes:
            wires.inside("ip", "link", "set", f"port{node.id}", "nomaster", "mtu", "1300" if node.id == 2 else "1500")
            wires.inside("ip", "address", "add", f"10.77.{node.id}.1/24", "dev", f"port{node.id}")
            give_address(wires, node, f"10.77.{node.id}.2/24")
            ip("ip", "-n", wires.names[node.id], "route", "add", "default", "via", f"10.77.{node.id}.1")
            node.enter += ["sh", "-c", 'mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/nsswitch.conf && '
                           'shift && exec "$@"', hosts, switch]  # ip netns exec has made a mount namespace
        ip("ip", "-n", wires.names[2], "link", "set", "leat0", "mtu", "1300")
        configure(cluster, [f"host: db{i}.test" for i in (1, 2, 3)], [UDP] * 3)
        publish("10.77.1.2", "10.77.2.2")
        first, _, third = cluster.nodes
        for node in cluster.nodes:
            node.format()
            node.start()
        wait_for(lambda: third.ended("'db3.test' does not resolve"), "node 3 to refuse its own name")
        third.process = None
        cluster.leader()
        check(first.will_say("not resolved yet: db3.test"), f"the missing name is not reported: {first.last_lines(20)}")
        ledger = load(cluster, first, size=3000, rate=500)

        give_address(wires, third, "10.77.3.3/24")
        for address in ("10.77.3.2", "10.77.3.3"):
            if third.process:
                third.kill()
            grows(first, 100)
            publish("10.77.1.2", "10.77.2.2", address)
            third.start()
            goal = records(first)
            wait_for(lambda: records(third) >= goal, f"node 3 to catch up at {address}", 40)
        settle_large(cluster, [ledger])


def narrow_and_slow_link(cluster):
    """Node 1's link has a smaller MTU than net.mtu, and then a queue that overflows."""
    def fragments(node):
        names, values = [line.split() for line in subprocess.check_output(
            [*node.enter, "cat", "/proc/net/snmp"], text=True).splitlines() if line.startswith("Ip:")]
        return int(values[names.index("FragCreates")])

    with wired(cluster) as wires:
        configure(cluster, [f"ip: 10.77.0.{i}" for i in (1, 2, 3)], [UDP] * 3)
        for node in cluster.nodes:
            give_address(wires, node, f"10.77.0.{node.id}/24")
        first = cluster.nodes[0]
        ip("ip", "-n", wires.names[1], "route", "replace", "10.77.0.0/24", "dev", "leat0", "mtu", "1300")
        cluster.start()
        make_leader(first)
        ledger = load(cluster, first, size=20000, rate=200)
        grows(first, 50)
        check(first.will_say("has an MTU of 1300") and counted(first, "tx_drop_size") > 0, first.last_lines(10))
        check(fragments(first) == 0, "the kernel has fragmented datagrams")
        ip("tc", "-n", wires.names[1], *"qdisc add dev leat0 root tbf rate 8mbit burst 4k limit 8k".split())
        wait_for(lambda: counted(first, "tx_drop_no_buffer") > 0, "the queue's drops to be counted")
        ip("tc", "-n", wires.names[1], *"qdisc del dev leat0 root".split())
        settle_large(cluster, [ledger])


def workers_on_one_address(cluster):
    configure(cluster, one_address(2), [UDP] * 3)
    leader = cluster.start()
    other = library().must_create(leader, "other", accepts_replicated=1)
    check(other % 2 == 0, "both logs are on one worker")
    wait_for(lambda: all(node.state(other) for node in cluster.nodes), "the log on every node")
    ledgers = [load(cluster, node, log=log, size=2000) for node, log in zip(cluster.nodes, (1, other))]
    wait_for(lambda: all(node.now(log)["next_offset"] > 1000 for node in cluster.nodes for log in (1, other)),
             "records")
    settle_large(cluster, ledgers)


def small_buffers(cluster):
    """With the buffer that an unprivileged user gets by default, a full window and a catch-up cause no loss storm."""
    configure(cluster, one_address(1), ["{kind: udp, socket_buffer: 416KiB}"] * 3)
    overflow_nothing(cluster)


def overflow_nothing(cluster):
    leader = cluster.start()
    check(leader.will_say("receive buffer 416 KiB"), leader.last_lines(20))
    late = cluster.follower()
    ledger = load(cluster, leader, size=200000, rate=0, inflight=64)
    grows(leader, 100)
    late.kill()
    grows(leader, 100)
    late.start()
    check(ledger.stop()["no"] == 0, "appends failed")
    cluster.level()
    missed, received = (sum(counted(node, name) for node in cluster.nodes) for name in ("rx_missed", "rx_packets"))
    # Over 1,000 without flow control. Heartbeats do not wait, so a few may overflow a node that is starting.
    check(missed < 100 and received > 5000, f"{missed} packets overflowed a socket, {received} datagrams arrived")
    settle_large(cluster, [])


def large_records_through_small_buffers(cluster):
    """Records that exceed the buffer, forwarded by a follower, are sent about once."""
    configure(cluster, one_address(1), ["{kind: udp, socket_buffer: 416KiB}"] * 3)
    cluster.start()
    follower, total = cluster.follower(), 16 << 20
    must_run(LEAT, "append", "--socket", follower.socket, "--raw", "--size", "1MiB", "--timeout", "60s",
             input=bytes(total), timeout=120, text=False)
    cluster.level()
    sent = sum(counted(node, "tx_bytes") for node in cluster.nodes)
    # Three copies are needed. A node that was descheduled may cause a few more.
    check(sent < 12 * total, f"{sent} bytes were sent for {total}")


def awaited_sockets(node):
    """The kernel's names for the protocols of the sockets in the node's epoll sets."""
    process, names = f"/proc/{node.process.pid}", set()
    for path in glob.glob(f"{process}/fdinfo/*"):
        with contextlib.suppress(OSError), open(path, encoding="ascii") as info:
            for fd in re.findall(r"^tfd: +(\d+)", info.read(), flags=re.M):
                with contextlib.suppress(OSError):  # not a socket
                    names.add(os.getxattr(f"{process}/fd/{fd}", "system.sockprotoname").rstrip(b"\0").decode())
    return names


def times_asleep(node):
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        return int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)", status.read(), flags=re.M)[1])


def sleeping_workers(cluster):
    """Each waits on its port's socket, and still sleeps after its interface went down."""
    with wired(cluster) as wires:
        configure(cluster, [f"ip: 10.77.0.{i}" for i in (1, 2, 3)], [UDP, AF_PACKET, AF_XDP])
        give_address(wires, cluster.nodes[0], "10.77.0.1/24")
        cluster.start()
        for node, protocol in zip(cluster.nodes, ("UDP", "PACKET", "XDP")):
            check(protocol in awaited_sockets(node), f"node {node.id} waits on {awaited_sockets(node)}")
            ip("ip", "-n", wires.names[node.id], "link", "set", "leat0", "down")
            goal = times_asleep(node) + 10
            wait_for(lambda: times_asleep(node) >= goal, f"node {node.id} to sleep")
            ip("ip", "-n", wires.names[node.id], "link", "set", "leat0", "up")
        ledger = load(cluster, cluster.leader())
        for node in cluster.nodes:
            grows(node, 200)
        settle_large(cluster, [ledger])


def start_errors(cluster):
    with wired(cluster):
        node = cluster.nodes[0]
        node.format()
        without_raw = ["setpriv", "--bounding-set=-net_raw"]
        for net, enter, error in (("{kind: af_packet, interface: absent0}", [], "there is no interface 'absent0'"),
                                  ("{kind: af_xdp, interface: absent0}", [], "there is no interface 'absent0'"),
                                  (AF_PACKET, without_raw, "af_packet needs root or CAP_NET_RAW"),
                                  (AF_XDP, without_raw, "af_xdp needs root")):
            cluster.write_config(node, net=net)
            node.enter = node.enter[:4] + enter
            node.start()
            wait_for(lambda: node.ended(error), error)
            node.process = None
        ip(*node.enter[:4], "ip", "link", "set", "lo", "up")
        cluster.write_config(node, net=UDP)
        node.start()
        wait_for(lambda: node.ended("must be an address of this host"), "a foreign address to be refused")
        node.process = None


TESTS = [
    ("udp: a UDP node and two DPDK nodes survive the loss of each", beside_dpdk, {}),
    (slow("udp: two nodes on one address beside a DPDK node"), one_host_beside_dpdk, {"workers": 2}),
    (slow("udp: routed, with names that appear late and change"), routed_with_names, {}),
    ("udp: each host's own name resolves to loopback", own_name_on_loopback, {}),
    (slow("udp: a small MTU and a full queue are reported"), narrow_and_slow_link, {}),
    (slow("udp: two workers, three nodes on one address"), workers_on_one_address, {"workers": 2}),
    (slow("udp: small socket buffers cause no loss storm"), small_buffers, {}),
    (slow("udp: large records pass through small buffers"), large_records_through_small_buffers,
     {"largest_entry": "1MiB"}),
    (slow("sleeping workers wait on udp, af_packet and af_xdp sockets"), sleeping_workers, {"idle": "block"}),
    ("a port that cannot be opened names the cause", start_errors, {"count": 1}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
