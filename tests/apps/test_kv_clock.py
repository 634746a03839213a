# SPDX-License-Identifier: Apache-2.0
"""One wrong wall clock neither freezes nor ends leat-kv's leases and times to live."""
import sys
import types

from gateways import Gateway, check, run_gateway_tests, start_gateways, wait_for
from resp import Client, expect
from test_clock import WallClock

DAY_S = 86400
HOUR_MS = 3600000  # no test waits so long, and the wrong clocks are off by more


def hold(client):
    expect(client("SET", "held", 1, "NX", "PX", HOUR_MS), "OK")
    return client("LEAT.LOCK", "held", HOUR_MS)


def is_about_an_hour(ms):
    return isinstance(ms, int) and HOUR_MS // 2 < ms <= HOUR_MS + 1000


def time_passes(client, token, has_key=True):
    """Short leases end, and the long ones stay."""
    expect(client("SET", "brief", 1, "NX", "PX", 300), "OK")
    check(isinstance(client("LEAT.LOCK", "brief", 300), int), "the last short lease has not ended")
    wait_for(lambda: [client("GET", "brief"), client("LEAT.HOLDER", "brief")] == [None, None], "short leases to end")
    holder = client("LEAT.HOLDER", "held")
    check(holder and holder[0] == token and is_about_an_hour(holder[1]), f"the long lease is {holder}")
    check(not has_key or is_about_an_hour(client("PTTL", "held")), f"the time to live is {client('PTTL', 'held')}")


def restart(node, clock, shift_s):
    node.stop()
    clock.shift(shift_s)
    node.start()
    node.cluster.leader()


def test_only_node(cluster):
    """A single node has no majority to correct it, so log time jumps a day ahead and then stands still."""
    node = cluster.nodes[0]
    clock = WallClock(node)
    gateway, = start_gateways(cluster, "kv")
    client = Client(gateway.port)
    token = hold(client)
    for shift_s in DAY_S, 0:
        restart(node, clock, shift_s)
        time_passes(client, token)
    gateway.stop()
    time_passes(Client(gateway.start().port), token)


def test_whole_host(cluster):
    """The gateway restarts too, so it takes the jump for downtime. That ends keys, but no lock."""
    node = cluster.nodes[0]
    clock = WallClock(node)
    gateway, = start_gateways(cluster, "kv")
    gateway.enter = node.enter
    token = hold(Client(gateway.port))
    for shift_s in DAY_S, 0:
        gateway.stop()
        restart(node, clock, shift_s)
        time_passes(Client(gateway.start().port), token, has_key=False)


def test_one_of_three(cluster):
    WallClock(cluster.nodes[0], DAY_S)
    behind = types.SimpleNamespace(cluster=cluster, id="behind")
    WallClock(behind, -DAY_S)
    cluster.start()
    gateways = [Gateway(node, "kv") for node in cluster.nodes]
    gateways[0].enter, gateways[1].enter = cluster.nodes[0].enter, behind.enter
    clients = [Client(gateway.start().port) for gateway in gateways]
    token = hold(clients[0])
    for client in clients:
        time_passes(client, token)
    expect(len({client("PEXPIRETIME", "held") for client in clients}), 1)
    seconds = [int(client("TIME")[0]) for client in clients]
    check(max(seconds) - min(seconds) < DAY_S // 2, f"the gateways' times are {seconds}")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("the only node starts once with its clock a day ahead", test_only_node, {"count": 1}),
        ("the only host starts once with its clock a day ahead", test_whole_host, {"count": 1}),
        ("one host's clock is ahead, and one gateway's is behind", test_one_of_three, {}),
    ]))
