# SPDX-License-Identifier: Apache-2.0
"""A standby's directory in a release's fixture: how it is written, and what a node that is made of it holds."""
import re
from pathlib import Path

from fixtures import leat, read_log, record, records
from cluster import Cluster, Node, check, must_run
from objects import exchange
from promotions import secure, standby, start_recovered
from sites import Host, Server, found, issue

NODE, COUNT, READ = 11, 400, 399
DIRECTORY, BOOKMARK = f"data{NODE}.standby", "place"


def write(cluster: Cluster) -> set[str]:
    """Leaves DIRECTORY and BOOKMARK in the cluster's folder. Returns the metrics of the server and the follower."""
    node = found(cluster)
    issue(cluster.dir, cluster.uuid, NODE)
    leat(node, "append", data=records("default", 0, COUNT))
    leat(node, "tail", "--bookmark", Path(cluster.dir, BOOKMARK), "--count", READ)
    host = Host(cluster, NODE).follow(server := Server(node, allow=str(NODE)))
    host.catch_up()
    text = b"".join(exchange(each.metrics_port, "GET", "/metrics")[2] for each in (server, host)).decode()
    host.stop()
    return set(re.findall(r"^# TYPE (.*)$", text, re.M))


def check_drill(cluster: Cluster, archive: Path) -> None:
    """A real promotion would first call the recorded server's port, which may belong to anyone now."""
    must_run("tar", "--no-same-owner", "-xf", archive, "-C", cluster.dir)
    issue(cluster.dir, cluster.uuid, NODE)
    cluster.nodes = [node := Node(cluster, NODE)]
    secure(node, cluster.dir)
    made = standby(node, "promote", "--dir", Path(cluster.dir, DIRECTORY), "--drill", Path(cluster.dir, "drill"))
    node.config, node.socket, node.data = made["config"], made["socket"], made["data_dir"]
    start_recovered([node], made["lost"])
    leat(node, "append", data=records("default", COUNT, COUNT + 1))
    expected = [record("default", offset) for offset in range(COUNT + 1)]
    check([row["data"] for row in read_log(node, "default")] == expected, "the records differ")
    rest = leat(node, "tail", "--bookmark", Path(cluster.dir, BOOKMARK))
    check([row["data"] for row in rest] == expected[READ:], "the records after the bookmark differ")
