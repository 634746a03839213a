# SPDX-License-Identifier: Apache-2.0
"""A cluster on disks of its own, with gateways and load. All clients use its first node."""
import contextlib
import os

import subjects
from cluster import Cluster, check, skip_unless_root
from disks import MIB, Disk
from gateways import Gateway
from members import address, ask, healthy, join, next_address, run, settings

FOUNDERS, NODES = 3, 4
DISK_BYTES = 1024 * MIB


def cluster_settings(count, **placement):
    """Every replacement takes a new node id and address."""
    chosen = settings(count, **placement)
    network = chosen["addresses"][0].rsplit(".", 1)[0]
    return {**chosen, "addresses": [f"{network}.{i}" for i in range(1, 250)], "window": "4MiB", "arena": "16MiB"}


class Site:
    """A node and its gateways."""

    def __init__(self, node):
        self.node = self.caller = node  # the caller may become a client node
        self.gateways = {kind: Gateway(node, kind, "--snapshot-bytes", "262144") for kind in ("sql", "kv")}
        self.grpc = []

    def start_gateways(self):
        for gateway in [gateway.spawn() for gateway in self.gateways.values()]:
            gateway.ready()

    def stop_gateways(self):
        for gateway in self.gateways.values():
            gateway.stop()


@contextlib.contextmanager
def restored_site(backup):
    """A new cluster of one node, restored from the backup."""
    cluster = Cluster(**cluster_settings(1))
    try:
        site = Site(cluster.start())
        run(site.node, "restore", backup)
        site.start_gateways()
        yield site
        site.stop_gateways()
        cluster.is_sound()
    finally:
        cluster.close()


class Rack:
    def __init__(self, cluster):
        skip_unless_root("and loop devices")
        self.cluster, self.home, self.disks = cluster, cluster.nodes[0], {}
        self.site = Site(self.home)
        self.subjects = [kind(self.site) for kind in (subjects.Log, subjects.Topic, subjects.Transaction,
                                                      subjects.Database, subjects.Cache)]
        self.backups = 0  # directories that were given up
        self.has_recovered = self.has_trimmed = False  # since the last backup

    @property
    def backup(self):
        return os.path.join(self.cluster.dir, f"backup{self.backups}")

    def start(self):
        for node in self.cluster.nodes:
            self.give_disk(node)
        self.cluster.start()
        healthy(self.home)
        for _ in range(NODES - FOUNDERS):
            self.add_node("add")
        self.site.gateways["sql"].start()
        for subject in self.subjects:
            subject.create()
            subject.start()
        self.verify()

    def step(self, action, rng):
        description = action(self, rng)
        self.verify()
        return description

    def finish(self):
        self.stop_load()
        if not any(subject.doubtful for subject in self.subjects):
            run(self.home, "verify", "--transactions")
        self.site.stop_gateways()

    def logs(self, rng):
        return rng.choice(self.subjects).logs

    def give_disk(self, node):
        self.disks[node] = Disk(self.cluster, node, DISK_BYTES)

    def discard(self, node):
        """The node has stopped, and is no longer among the cluster's."""
        disk = self.disks.pop(node)
        disk.close()
        os.unlink(disk.image)

    def add_node(self, *command):
        registered = ask(self.home, "node", *command, next_address(self.home))
        check(registered["address"] == address(self.cluster, registered["node"]), f"{registered}")
        return join(self.home, registered, before_format=self.give_disk)

    def others(self):
        return [node for node in self.cluster.nodes if node is not self.home]

    def load_advances(self):
        for subject in self.subjects:
            subject.advances()

    def verify(self):
        """A healthy cluster takes writes to every subject, and holds all that it has acknowledged."""
        healthy(self.home)
        self.load_advances()
        for subject in self.subjects:
            subject.verify(self.site, subject.promise())
        self.cluster.is_sound()

    def stop_load(self):
        for subject in self.subjects:
            subject.stopping.set()
        for subject in self.subjects:
            subject.stop()

    def close(self):
        for subject in self.subjects:
            subject.stopping.set()
        for node in self.cluster.running():
            node.end()
        for disk in self.disks.values():
            disk.close()
