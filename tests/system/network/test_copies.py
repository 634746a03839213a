#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How often real nodes copy a large record that a follower's host forwards to the leader."""
import sys

import folders  # noqa: F401
from cluster import CALM, check, run_tests, slow
from large_records import copied_once, forward_large
from members import MIB, healthy
from test_encryption import authority, section
from test_network import ADDRESSES, keep_tags_in_frames, with_keys
from test_udp import AF_XDP, UDP, one_address, wired

SETTINGS = {"workers": 2, "more": "placement: {balance_after: 0}\n", **CALM}


def start(cluster, net, encrypted=False):
    if encrypted:
        authority(cluster)
    for node in cluster.nodes:
        cluster.write_config(node, net=net, **({"more": section(cluster, node.id)} if encrypted else {}))
    cluster.start()
    for node in cluster.nodes:
        healthy(node)
    return cluster.nodes


def memif(cluster):
    return f"{{kind: memif, memif_dir: {cluster.dir}/memif, mtu: 1500}}"


def encrypted_once(cluster):
    one, two, _ = start(cluster, memif(cluster), encrypted=True)
    copied_once(one, two, MIB)


def beyond_the_buffers(cluster):
    """The leader retains 4 MiB, and the records have 6. Afterwards its buffers are free again."""
    one, two, _ = start(cluster, memif(cluster))
    total, twice = forward_large(one, two, 6 * MIB, "larger")
    check(twice >= 0.2 * total, f"rx_moved_bytes counts {twice} of {total} bytes")
    copied_once(one, two, 3 * MIB)


def af_xdp(cluster, encrypted=False):
    """Node 2 gets its frames without their VLAN tags, and node 3 with them. Neither's payloads are aligned.

    The interface has one queue. So one of the logs is on a worker that hands every datagram over, on a ring that holds
    a third of a record.
    """
    with wired(cluster) as wires:
        keep_tags_in_frames(wires, "near3")
        cluster.settings["addresses"] = ADDRESSES
        one, two, three = start(cluster, with_keys(AF_XDP, "vlan: 300"), encrypted)
        for leader in two, three:
            copied_once(leader, one, MIB, f"at{leader.id}")


def udp(cluster):
    cluster.settings["addresses"] = one_address(2)
    one, two, _ = start(cluster, UDP)
    total, twice = forward_large(one, two, MIB)
    check(twice >= 0.9 * total, f"rx_moved_bytes counts {twice} of {total} bytes")


TESTS = [
    ("an encrypted record is copied once", encrypted_once, SETTINGS),
    (slow("a record beyond the retained buffers is partly copied twice"), beyond_the_buffers,
     {**SETTINGS, "window": "16MiB", "arena": "64MiB"}),
    (slow("af_xdp copies once, with and without VLAN tags"), af_xdp, SETTINGS),
    (slow("af_xdp copies an encrypted record once"), lambda cluster: af_xdp(cluster, True), SETTINGS),
    (slow("udp copies twice, and counts it"), udp, SETTINGS),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
