#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Real nodes route around a bad link, lead elsewhere, and name the cause. Rates are counted in the simulator
(tests/sim/test_sick.py)."""
import sys
import time

import folders  # noqa: F401
import links
from cluster import check, run_tests, slow
from members import Load, address, ask, conclude, healthy, lead, run, settings, until
from test_encryption import start as start_encrypted
from test_health import problems, slowness
from test_metrics import samples
from test_metrics import start as start_with_metrics

QUICK = {"election": "[50ms, 100ms]"}  # the monitor's tick is the longer one


def pairs(node, problem):
    return sorted(finding["nodes"] for finding in problems(node).get(problem, []))


def links_of(cluster, node):
    return [sorted([node.id, other.id]) for other in cluster.nodes if other is not node]


def append_over_a_cut_link(cluster, leader, cut):
    host, third = (node for node in cluster.nodes if node is not leader)
    load = Load([host])
    cut(host)
    until(lambda: pairs(third, "cut_links") == [sorted([host.id, leader.id])], "health to name the link")
    Load([host]).stop()  # a program that attaches during the fault
    run(host, "tail-position", 1)
    load.stop()
    check(third.answer()["relayed"] > 0, "the third node has relayed nothing")
    check("down" not in problems(host), "a node behind a cut link counts as down")
    return host, third


def cut_link(cluster):
    leader, hosts = start_with_metrics(cluster)
    try:
        host, third = append_over_a_cut_link(cluster, leader, lambda host: links.cut(cluster, (host.id, leader.id)))
        low, high = sorted([host.id, leader.id])
        check(f"between nodes {low} and {high}".encode() in run(third, "health", code=1).stdout, "the table")
        check(samples(hosts[third.id])['leat_cluster_bad_links{cause="cut"}'] == 1, "the metric")
        status = run(host, "status").stdout.decode()
        check(f"through node {third.id}" in status and f"node {leader.id}  up, cut-link" in status, status)
        until(lambda: f" via {third.id} ".encode() in run(host, "top", "--interval", "100ms").stdout, "top's relay")
        until(lambda: (leader.id, third.id, None) in [(node["id"], node["relay"], node["loss_percent"])
                                                      for node in ask(host, "top", "--interval", "100ms")["nodes"]],
              "top to give the relay, and no loss")
        until(lambda: host.says(f"is cut; sending through node {third.id}"), "the host's log to name the relay")
    finally:
        links.mend()
    conclude(cluster)


def one_direction_with_encryption(cluster):
    leader = start_encrypted(cluster)
    try:
        append_over_a_cut_link(cluster, leader, lambda host: links.drop(
            f"ip saddr {address(cluster, host.id)} ip daddr {address(cluster, leader.id)}"))
    finally:
        links.drop_nothing()
    conclude(cluster)


def unheard_replica(cluster):
    """Node 2 hears both others, and relays between the leader and node 3, which is therefore not behind."""
    cluster.start()
    one, two, _ = cluster.nodes
    lead(one, 1)
    healthy(two)
    try:
        links.cut(cluster, (1, 3))
        until(lambda: problems(two) == {"cut_links": [{"nodes": [1, 3]}]}, "node 2 to report the link alone")
    finally:
        links.mend()
    healthy(two)


def dead_node_has_no_cut_links(cluster):
    leader = cluster.start()
    healthy(leader)
    dead = cluster.follower()
    dead.kill()
    until(lambda: "down" in problems(leader), "health to name the node")
    check("cut_links" not in problems(leader), f"health: {problems(leader)}")


def sick_leader(cluster, problem, begin, end):
    leader = cluster.start()
    healthy(leader)
    host = cluster.follower()
    load = Load([host])
    try:
        links.send_singly()
        begin(address(cluster, leader.id))
        until(lambda: pairs(host, problem) == links_of(cluster, leader), f"health to list {problem}")
        cluster.leader(but=leader)
        load.advances()
    finally:
        end()
    load.stop()
    conclude(cluster)


def lossy_port(cluster):
    sick_leader(cluster, "lossy_links", lambda ip: links.drop(f"ip saddr {ip} numgen random mod 100 < 25"),
                links.drop_nothing)


def small_mtu(cluster):
    sick_leader(cluster, "small_mtu_links", lambda ip: links.drop(f"ip daddr {ip} meta length > 700"),
                links.drop_nothing)


def slow_port(cluster):
    sick_leader(cluster, "slow_links", lambda ip: links.limit_rate(ip, 10), links.lift_rate_limit)


def flapping_link(cluster):
    """The problem outlasts the outages, so that one check sees it."""
    leader, hosts = start_with_metrics(cluster)
    host, third = (node for node in cluster.nodes if node is not leader)
    ends = sorted([host.id, leader.id])

    def is_named_after_an_outage():
        links.cut(cluster, ends)
        time.sleep(0.7)  # the fault's length
        links.mend()
        time.sleep(1)
        return ends in [row["nodes"] for row in slowness(third, "flapping-link")]
    until(is_named_after_an_outage, "health to name the link")
    check(b"flapping-link " in run(third, "health", code=1).stdout, "the table")
    metrics = samples(hosts[third.id])
    check(metrics['leat_cluster_degraded_links{cause="flapping"}'] == 1 and
          metrics['leat_cluster_bad_links{cause="cut"}'] == 0, "the metrics")


def limited_link(cluster):
    leader = cluster.start()
    healthy(leader)
    host, third = (node for node in cluster.nodes if node is not leader)
    load = Load([leader], rate=1000)
    try:
        links.send_singly()
        links.drop(f"ip saddr {address(cluster, leader.id)} ip daddr {address(cluster, host.id)} "
                   "limit rate over 300 kbytes/second")
        until(lambda: sorted([host.id, leader.id]) in [row["nodes"] for row in slowness(third, "limited-link")],
              "health to name the link")
    finally:
        links.drop_nothing()
    load.stop()
    conclude(cluster)


TESTS = [
    ("a host appends over a cut link, which health names", cut_link, settings()),
    (slow("one direction is cut between nodes that encrypt"), one_direction_with_encryption, settings()),
    (slow("a replica that its leader does not hear directly has a cut link"), unheard_replica, settings()),
    (slow("a dead node has no cut links"), dead_node_has_no_cut_links, settings()),
    (slow("a leader with a lossy port hands over"), lossy_port, settings(balance_after="60s") | QUICK),
    (slow("a leader behind a small MTU hands over"), small_mtu, settings(balance_after="60s")),
    (slow("a leader with a slow port hands over"), slow_port, settings(balance_after="60s")),
    (slow("a flapping link fails health"), flapping_link, settings()),
    (slow("a link with a rate limit fails health"), limited_link, settings()),
]

if __name__ == "__main__":
    links.enter_namespace()
    sys.exit(run_tests(TESTS))
