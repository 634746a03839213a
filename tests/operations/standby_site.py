# SPDX-License-Identifier: Apache-2.0
"""A standby of one host, which follows a cluster whose nodes come and go."""
import shutil
import time

from cluster import LEAT, Cluster, check
from members import until
from promotions import Standby, directory_of, standby
from rack import cluster_settings
from sites import Program
from test_encryption import cert

HOST_ID = 201  # above the id of every replacement
OTHER_HISTORY = 5  # a follower's exit code


class StandbySite(Standby):
    """`main` is a Servers."""
    interval = "1s"

    def __init__(self, main):
        super().__init__(Cluster(**cluster_settings(0)), main, [HOST_ID])

    @property
    def follower(self):
        return self.followers[self.node]

    @property
    def directory(self):
        return directory_of(self.node)

    def advances(self):
        """It stores a cut that begins after this call."""
        try:
            self.await_cut(time.time_ns())
        except Exception as error:
            error.add_note(f"the follower has the exit code {self.follower.poll()}")
            raise

    def audit(self):
        """It could be promoted, and none of its programs has ended."""
        standby(self.node, "status")
        ended = [each.log.name for each in self.main.servers.values() if each.process.poll() is not None]
        check(not ended and self.follower.poll() is None, f"the follower, or one of {ended}, has ended")

    def begin_again(self):
        """The follower must refuse a main site that has lost records of its cut."""
        until(lambda: self.follower.poll() is not None, "the follower to notice the recovery")
        check(self.follower.returncode == OTHER_HISTORY, f"the follower has ended with {self.follower.returncode}")
        shutil.rmtree(self.directory)
        self.follow(self.node)


class Servers:
    """A new node's server takes the port of the one that has left, so the follower need not restart."""

    def __init__(self, cluster):
        cert(cluster, "issue", HOST_ID)
        self.cluster, self.authority = cluster, cluster.dir
        self.servers = {node: Program(cluster, f"serve{node.id}") for node in cluster.nodes}
        self.addresses = [server.address for server in self.servers.values()]
        for node in self.servers:
            self.start(node)

    def start(self, node):
        """The pauses are long enough for a busy machine."""
        server = self.servers[node]
        server.spawn(LEAT, "standby", "serve", "--config", node.config, "--listen", server.address, "--allow", HOST_ID,
                     "--pause", "200ms", "--max-pause", "2s")
        server.await_port(server.port)

    def replace(self, old, new):
        self.servers[old].stop()
        self.servers[new] = self.servers.pop(old)
        self.start(new)
