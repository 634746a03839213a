#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The guards of the host's network, cards that cannot be opened, and leat doctor's link test.

Cards, devices and interfaces are made up in namespaces, which needs root.
"""
import json
import os
import subprocess
import sys
from typing import Any

import folders  # noqa: F401
from cluster import LEAT, LEATD, PATIENCE, Cluster, Node, check, run_tests, skip_unless_root, slow
from test_setup import doctor, expect, sysfs
from test_udp import AF_PACKET, AF_XDP, UDP, configure, one_address, wired

CARD, OTHER = "ffff:3b:00.0", "ffff:3b:00.1"
HOME = f"bus/pci/devices/{CARD}"
PCI = f"{{kind: pci, interface: '{CARD}'}}"
UNUSED = os.path.join(os.path.dirname(__file__), "../../../deploy/ansible/roles/leat/files/unused.sh")
INTERFACES = "\nprintf 'link add up0 type veth peer up1\nlink set up0 up\nlink set up1 up\n' | ip -batch -\n"
ADDRESS = "ip address add 10.5.0.1/24 dev up0"
NETWORK = {f"{HOME}/class": "0x020000"}
MLX5 = sysfs({**NETWORK, f"{HOME}/vendor": "0x15b3", f"{HOME}/net/up0/mtu": "1500"}, {f"{HOME}/driver": "../mlx5_core"})


def guards(node: Node, script: str, *cards: str, why: str = "the host uses") -> tuple[bool, bool]:
    """Whether leatd and the playbook refuse the host that `script` makes up."""
    skip_unless_root("for namespaces")
    script += f"\n{LEATD} --check -c {node.config} >&2 || echo leatd $?" \
              f"\nsh -s 10.77.0.1 {' '.join(cards)} <{UNUSED} || echo playbook"
    done = subprocess.run(["unshare", "--mount", "--net", "sh", "-ec", script], capture_output=True, text=True,
                          timeout=60 * PATIENCE, check=False)
    check(done.returncode == 0 and done.stderr.count(why) == done.stdout.count("\n"), f"{done}")
    return "leatd 2" in done.stdout, "playbook" in done.stdout


def uplink(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    check(guards(node, MLX5 + INTERFACES, CARD) == (False, False), "an idle card is refused")
    expect(doctor(node.config, MLX5 + INTERFACES + ADDRESS), "card", "error", "the host uses", "virtual function")
    for net in PCI, f"{{kind: pci, interface: '{OTHER}', backup: 'FFFF:3B:0.0'}}":
        cluster.write_config(node, net=net)
        check(guards(node, MLX5 + INTERFACES + ADDRESS, CARD) == (True, True), f"{net} takes the uplink")


def every_use(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    for use in (f"{ADDRESS} label up0:1", "ip address add fd00::1/64 dev up0", f"mkdir /sys/{HOME}/net/up0/master",
                f"mkdir /sys/{HOME}/net/up0/upper_vlan7", "ip route add default via inet6 fe80::1 dev up0 table 9",
                "ip route add default nexthop dev up1 nexthop dev up0"):
        check(guards(node, MLX5 + INTERFACES + use, CARD) == (True, True), f"not refused: {use}")
    for vendor, child, used in ("0x1af4", "virtio0", True), ("0x8086", "virtfn3", True), ("0x15b3", "virtfn3", False):
        host = sysfs({**NETWORK, f"{HOME}/vendor": vendor, f"{HOME}/{child}/net/up0/mtu": "1500"}, {})
        host += INTERFACES + ADDRESS
        check(guards(node, host, CARD) == (used, used), f"{vendor} with {child}")
        check(("driverctl" in str(doctor(node.config, host)["card"])) != used, "doctor would unbind the uplink")


def disk(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    host = sysfs({f"{HOME}/class": "0x010802", f"{HOME}/vendor": "0x8086"}, {f"{HOME}/driver": "../nvme"})
    check(guards(node, host, CARD, why="is no network card") == (True, True), "a disk is taken for a card")
    found = doctor(node.config, host)
    expect(found, "card", "error", "is no network card", "nvme")
    check("driverctl" not in str(found), "doctor would unbind the disk")


def ice_package(cluster: Cluster) -> None:
    node, folder = cluster.nodes[0], "/lib/firmware/intel/ice/ddp"
    host = sysfs({**NETWORK, f"{HOME}/vendor": "0x8086", f"{HOME}/device": "0x159b"},
                 {f"{HOME}/driver": "../uio_pci_generic"})
    host += f"\ncd {cluster.dir}; mount -t tmpfs none /mnt; mkdir /mnt/upper /mnt/work\n" \
            "mount -t overlay none -o lowerdir=/lib,upperdir=/mnt/upper,workdir=/mnt/work /lib\n" \
            f"mkdir -p /lib/firmware; mount -t tmpfs none /lib/firmware; mkdir -p {folder}\n"
    expect(doctor(node.config, host), "card", "error", "ice.pkg, which is missing")
    expect(doctor(node.config, f"{host}: >{folder}/ice.pkg.xz"), "card", "warning", "compressed")
    check("ice.pkg" not in str(doctor(node.config, f"{host}: >{folder}/ice.pkg")), "the package is not found")


def own_address(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    held, gateway = "ip address add 10.77.0.1/24 dev up0\n", "ip route add default via 10.77.0.254"
    check(guards(node, INTERFACES + held + gateway) == (True, True), "the host's main address is taken")
    expect(doctor(node.config, INTERFACES + held + gateway), "card", "error", "would lose its network")
    second = f"{INTERFACES}{ADDRESS}\n{held}{gateway}"
    check(guards(node, second) == (False, True), "a node on a spare address of the host must keep starting")


def unusable(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    skip_unless_root("for namespaces")
    os.mkdir(node.data)
    os.chown(node.data, 64123, 64123)

    def found(neighbour: str, owner: int) -> Any:
        group = "kernel/iommu_groups/7"
        host = sysfs({**NETWORK, f"{HOME}/vendor": "0x8086", f"{group}/devices/{OTHER}": ""},
                     {f"{HOME}/driver": "../vfio-pci", f"{HOME}/iommu_group": f"/sys/{group}",
                      f"bus/pci/devices/{OTHER}/driver": f"../{neighbour}"})
        return doctor(node.config, f"{host}\nmount -t tmpfs none /dev; mkdir /dev/vfio /dev/shm; umask 0\n"
                                   f": >/dev/vfio/vfio; umask 77; : >/dev/vfio/7; chown {owner} /dev/vfio/7")
    expect(found("vfio-pci", 0), "card", "error", "chown 64123 /dev/vfio/7")
    expect(found("nvme", 64123), "card", "error", f"IOMMU group with {OTHER}", "nvme", "# move the card")
    rows = found("pcieport", 64123)["card"]
    check([row["status"] for row in rows] == ["ok"], f"{rows}")


def start_test(node: Node, peer: int, *options: str) -> "subprocess.Popen[bytes]":
    process = subprocess.Popen([*node.enter, LEAT, "doctor", "--json", "--config", node.config, "--link", str(peer),
                                "--seconds", "10ms", *options], stdout=subprocess.PIPE)
    node.cluster.helpers.append(process)
    return process


def outcome(process: "subprocess.Popen[bytes]", code: int) -> Any:
    """The figures, and the findings by check."""
    result = json.loads(process.communicate(timeout=120 * PATIENCE)[0])
    check(process.returncode == code, f"exit {process.returncode}: {result}")
    return {**result.get("link", {}), **{row["check"]: [row] for row in result.get("findings", [])}}


def sound_link(cluster: Cluster) -> None:
    one, _, three = cluster.nodes
    configure(cluster, one_address(16), [UDP] * 3)
    for process in start_test(one, 3), start_test(three, 1):
        found = outcome(process, 0)
        check(found["mtu_bytes"] == 1500 and found["lost"] == 0 < found["sent"], f"{found}")
        check(0 < found["round_trip_p50_ns"] <= found["round_trip_p99_ns"] and found["bits_per_second"] > 0, f"{found}")
    check(not os.path.exists(one.data), "the test has made a data directory")
    expect(outcome(start_test(one, 2, "--timeout", "20ms"), 1), "link", "error", "does not answer", "--link 1")
    for peer in 1, 9:
        outcome(start_test(one, peer), 2)


def faulty_link(cluster: Cluster) -> None:
    """The switch drops node 1's packets above 1400 bytes, and every fourth of node 2's full ones."""
    one, two, _ = cluster.nodes
    with wired(cluster) as wires:
        configure(cluster, [f"ip: 10.77.0.{i}" for i in (1, 2, 3)], [AF_PACKET, AF_XDP])
        expect(outcome(start_test(one, 2, "--timeout", "2s"), 1), "link", "error", "does not answer ARP")
        wires.nft("table bridge faults { chain forward { type filter hook forward priority 0;\n"
                  "iifname port1 ip length > 1400 drop\niifname port2 ip length 1500 numgen inc mod 4 0 drop\n}\n}")
        first, second = start_test(one, 2), start_test(two, 1)
        narrow, lossy = outcome(first, 1), outcome(second, 0)
        expect(narrow, "mtu", "error", "at most 1400 bytes")
        expect(narrow, "loss", "ok")
        expect(lossy, "mtu", "ok", "1500")
        expect(lossy, "loss", "warning", "25.00%")
        one.format()
        one.start()
        one.answer()
        expect(outcome(start_test(one, 2), 1), "link", "error", "stop it first")


ON_A_CARD = {"count": 1, "net": PCI}
TESTS = [
    ("leatd, doctor and the playbook refuse the host's uplink", uplink, ON_A_CARD),
    (slow("every kind of use protects a card"), every_use, ON_A_CARD),
    ("leatd, doctor and the playbook refuse a disk at the card's address", disk, ON_A_CARD),
    ("doctor looks for an E810's package", ice_package, ON_A_CARD),
    ("the host keeps its main address", own_address, {"count": 1, "net": "{kind: af_xdp, interface: up0}"}),
    ("doctor objects to a card that cannot be opened", unusable, ON_A_CARD),
    ("the link test measures a sound link", sound_link, {}),
    (slow("the link test finds a small MTU and loss over DPDK"), faulty_link, {}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
