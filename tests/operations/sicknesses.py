# SPDX-License-Identifier: Apache-2.0
"""Faults that make one node slow or unreliable, but leave it running."""
import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import links
from members import MIB, address

FLAP_DOWN_SECONDS, FLAP_UP_SECONDS = 0.5, 1.5  # an outage is longer than the election timeout


@contextlib.contextmanager
def slow_port(ip, _disk):
    links.limit_rate(ip, 50)
    yield
    links.lift_rate_limit()


@contextlib.contextmanager
def dropping(*rules):
    for rule in rules:
        links.drop(rule)
    yield
    links.drop_nothing()


@contextlib.contextmanager
def flapping_port(ip, _disk):
    def flap():
        while not is_over.is_set():
            with dropping(f"ip saddr {ip}", f"ip daddr {ip}"):
                is_over.wait(FLAP_DOWN_SECONDS)
            is_over.wait(FLAP_UP_SECONDS)

    is_over = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        flapping = pool.submit(flap)
        try:
            yield
        finally:
            is_over.set()
        flapping.result()


@contextlib.contextmanager
def slow_disk(_ip, disk):
    if not disk.throttle(4 * MIB):
        print(" [this kernel cannot throttle it]", end="", flush=True)
    yield
    disk.heal()


SICKNESSES = {"slow port": slow_port, "flapping port": flapping_port, "slow disk": slow_disk,
              "lossy port": lambda ip, _: dropping(f"ip saddr {ip} numgen random mod 100 < 10"),
              "small MTU": lambda ip, _: dropping(f"ip daddr {ip} meta length > 1000")}


def sick_node(rack, rng, name):
    node = rng.choice(rack.others())
    print(f" [{name} at node {node.id}]", end="", flush=True)
    return SICKNESSES[name](address(rack.cluster, node.id), rack.disks[node])
