#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""DPDK ports in network namespaces: gateway, VLAN, failover, driver arguments, and af_xdp beside the host."""
import re
import shlex
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, check, read_file, run_tests, slow, wait_for
from test_namespaces import grows, load, records, settle_large
from test_udp import AF_PACKET, AF_XDP, configure, give_address, wired
from wires import ip

ADDRESSES = [f"ip: 10.77.0.{i}" for i in (1, 2, 3)]


def with_keys(net, keys):
    return f"{net[:-1]}, {keys}}}"


def replicates(cluster):
    """Records that fill whole datagrams reach every node."""
    cluster.start()
    ledger = load(cluster, cluster.leader(), size=3000, rate=1000)
    for node in cluster.nodes:
        grows(node, 200)
    return ledger


def route(cluster, wires):
    """Makes the switch a router with a subnet for each node. Returns the nodes' addresses."""
    wires.inside("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
    for node in cluster.nodes:
        wires.inside("ip", "link", "set", f"port{node.id}", "nomaster", "address", "02:00:00:00:00:fe")
        wires.inside("ip", "address", "add", f"10.77.{node.id}.254/24", "dev", f"port{node.id}")
    return [f"ip: 10.77.{node.id}.1" for node in cluster.nodes]


def through_gateway(cluster):
    with wired(cluster) as wires:
        configure(cluster, route(cluster, wires), [with_keys(AF_PACKET, "gateway: 10.77.1.254, netmask: 24"),
                                                   with_keys(AF_XDP, "gateway: 10.77.2.254, netmask: 255.255.255.0"),
                                                   with_keys(AF_PACKET, "gateway: 10.77.3.254, netmask: 24")])
        settle_large(cluster, [replicates(cluster)])


def through_the_routers_mac(cluster):
    with wired(cluster) as wires:
        addresses = route(cluster, wires)
        for node in cluster.nodes:
            cluster.settings["addresses"] = [address + ("" if other is node else ", mac: '02:00:00:00:00:fe'")
                                             for address, other in zip(addresses, cluster.nodes)]
            cluster.write_config(node, net=AF_PACKET)
        settle_large(cluster, [replicates(cluster)])


def keep_tags_in_frames(wires, interface):
    """Turns the interface's VLAN offloads off: SIOCETHTOOL with ETHTOOL_SFLAGS and no flag."""
    wires.inside(sys.executable, "-c", "import array, fcntl, socket, struct; flags = array.array('I', [0x26, 0]); "
                 "fcntl.ioctl(socket.socket(), 0x8946, "
                 f"struct.pack('16sP16x', b'{interface}', flags.buffer_info()[0]))")


def in_a_vlan(cluster):
    """Node 2 gets its frames without their tags, as from most cards, and node 3 with them."""
    with wired(cluster) as wires:
        keep_tags_in_frames(wires, "near3")
        configure(cluster, ADDRESSES, [with_keys(net, "vlan: 300") for net in (AF_PACKET, AF_XDP, AF_XDP)])
        ledger = replicates(cluster)
        node = cluster.nodes[0]
        before = node.answer()["port"]
        # ARP requests for the node, from a host that is no peer
        source = bytes.fromhex("020000000099")
        arp = bytes.fromhex("0806" "0001080006040001") + source + bytes([10, 77, 0, 99] + [0] * 6 + [10, 77, 0, 1])
        with wires.tap("attacker") as raw:
            raw.setsockopt(263, 8, 1)  # SOL_PACKET, PACKET_AUXDATA: the kernel moves the tag there
            raw.settimeout(20)
            for tag in ("", "8100012d", "8100a12c"):  # none, VLAN 301, VLAN 300 with a priority
                raw.send(wires.address(node) + source + bytes.fromhex(tag) + arp)
            frame = b""
            while frame[:6] != source:
                frame, extra, _, _ = raw.recvmsg(2048, 64)
        vlan = int.from_bytes(extra[0][2][16:18], "little")
        check(frame[12:14] == b"\x08\x06" and vlan == 300, f"the answer is in VLAN {vlan}: {frame.hex()}")
        wait_for(lambda: node.answer()["port"]["rx_drop_vlan"] >= before["rx_drop_vlan"] + 2, "two dropped frames")
        settle_large(cluster, [ledger])


def fails_over(cluster):
    with wired(cluster) as wires:
        node = cluster.nodes[0]
        wires.inside("ip", "link", "add", "spare", "type", "veth", "peer", "name", "leat1", "netns", wires.names[1])
        wires.join("br0", "spare")
        ip("ip", "-n", wires.names[1], "link", "set", "leat1", "up")
        wait_for(lambda: "state UP" in ip("ip", "-n", wires.names[1], "link", "show", "leat0"), "the first link")
        configure(cluster, ADDRESSES, [with_keys(AF_PACKET, "backup: leat1"), AF_PACKET, AF_XDP])
        ledger = replicates(cluster)
        for count, cable in enumerate(("near1", "spare"), 1):
            wires.inside("ip", "link", "set", cable, "down")
            wait_for(lambda: node.answer()["port"]["failovers"] == 2 * count, f"both workers to leave {cable}")
            goal = records(cluster.nodes[1]) + 300
            wait_for(lambda: all(records(each) >= goal for each in cluster.nodes), f"records without {cable}", 40)
            ups = node.answer()["port"]["link_up"]
            wires.inside("ip", "link", "set", cable, "up")
            wait_for(lambda: node.answer()["port"]["link_up"] == ups + 2, f"{cable} to return")
            check(node.answer()["port"]["failovers"] == 2 * count, "the node switched back")
        settle_large(cluster, [ledger])


def host_answers(wires):
    """A TCP connection from the switch to the kernel of node 1's host is refused, and does not time out."""
    code = "import errno, socket; s = socket.socket(); s.settimeout(10); " \
           "print(errno.errorcode[s.connect_ex(('10.77.0.101', 22))])"
    wires.inside("ip", "neighbour", "flush", "dev", "br0")
    return wires.inside(sys.executable, "-c", code).strip() == "ECONNREFUSED"


def xdp_beside_the_host(cluster):
    with wired(cluster) as wires:
        node = cluster.nodes[0]
        give_address(wires, node, "10.77.0.101/24")
        wires.inside("ip", "address", "add", "10.77.0.254/24", "dev", "br0")
        configure(cluster, ADDRESSES, [AF_XDP, AF_PACKET, AF_PACKET])
        cluster.start()
        check(host_answers(wires), "the host is cut off")
        node.kill()
        check(host_answers(wires), "the program of a killed node cuts the host off")
        node.start()
        ledger = load(cluster, cluster.nodes[1])
        grows(node, 200)
        settle_large(cluster, [ledger])
        check("xdp" not in ip("ip", "-n", wires.names[1], "link", "show", "leat0"), "the stopped node left its program")


def after_libxdp(call, bpffs):
    """A prefix for leatd that first attaches a program. With a bpffs, libxdp uses its dispatcher if the kernel can."""
    code = "import ctypes, socket; xdp = ctypes.CDLL('libxdp.so.1'); index = socket.if_nametoindex('leat0'); " \
           f"assert {call} == 0"
    mount = "mount -t bpf bpf /sys/fs/bpf\n" if bpffs else ""
    return ["sh", "-ec", f'{mount}{shlex.join([sys.executable, "-c", code])}\nexec "$@"', "sh"]


def xdp_as_the_release_left_it(cluster):
    default = "xdp.xsk_setup_xdp_prog(index, ctypes.byref(ctypes.c_int()))"  # what DPDK calls without xdp_prog
    other = "(setattr(xdp.xdp_program__find_file, 'restype', ctypes.c_void_p) or xdp.xdp_program__attach(" \
            "ctypes.c_void_p(xdp.xdp_program__find_file(b'xdpfilt_alw_eth.o', None, None)), index, 0, 0))"
    with wired(cluster) as wires:
        node = cluster.nodes[0]
        enter = node.enter
        give_address(wires, node, "10.77.0.1/24")
        configure(cluster, ADDRESSES[:1], [AF_XDP])
        node.format()
        for bpffs in False, True:
            node.enter = enter + after_libxdp(default, bpffs)
            node.start()
            wait_for(lambda: node.process.poll() is not None or node.status(), "the node to start")
            node.stop()
        check(node.will_say("the host uses this node's ip on leat0"), "a warning about the shared address")
        node.enter = enter + after_libxdp(other, True)
        node.start()
        wait_for(lambda: node.ended("an XDP program that Leat cannot replace"), "another program to be refused")
        node.process = None


def start_errors(cluster):
    with wired(cluster):
        node = cluster.nodes[0]
        node.format()
        for net, error in ((with_keys(AF_PACKET, "backup: absent0"), "net.backup: there is no interface 'absent0'"),
                           (with_keys(AF_PACKET, "arguments: 'qdisc_bypass=1,qpairs=4'"), "Leat sets 'qpairs' itself"),
                           (with_keys(AF_XDP, "arguments: busy_budget=-5"), "Invalid kvargs value"),  # a second line
                           ("{kind: pci, interface: 'ffff:ff:1e.0'}", "there is no card ffff:ff:1e.0")):
            configure(cluster, ADDRESSES[:1], [net])
            node.start()
            wait_for(lambda: node.ended(error), error)
            node.process = None


def loads_only_what_it_needs(cluster):
    """A static build passes by itself."""
    check("librte_" not in subprocess.run(["ldd", LEAT], capture_output=True, text=True, check=True).stdout,
          "the leat command loads DPDK")
    cluster.start()
    drivers = set(re.findall(r"librte_net_(\w+)\.so", read_file(f"/proc/{cluster.nodes[0].process.pid}/maps")))
    check(drivers <= {"memif", "af_packet", "af_xdp"}, f"a node without a card has loaded {drivers}")


TESTS = [
    ("peers are reached through a gateway", through_gateway, {"workers": 2}),
    (slow("peers may share the router's mac"), through_the_routers_mac, {}),
    (slow("a VLAN's frames are tagged, and others are dropped"), in_a_vlan, {}),
    (slow("a node fails over to its backup interface and back"), fails_over, {"workers": 2}),
    (slow("af_xdp leaves the host's traffic to the kernel"), xdp_beside_the_host, {}),
    ("af_xdp starts where release 0.1.0 did", xdp_as_the_release_left_it, {"count": 1}),
    (slow("a link that cannot be set up names the cause"), start_errors, {"count": 1}),
    ("only a node with a card loads the drivers of cards", loads_only_what_it_needs, {"count": 1}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
