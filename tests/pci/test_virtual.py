# SPDX-License-Identifier: Apache-2.0
"""Sending by reference, on nodes whose cards are DPDK's vhost and virtio-user ports with two queues.

    node 1: vhost and a backup | node 2: vhost | node 3: virtio-user      all on one virtual_switch

A vhost card holds payloads as long as Intel's drivers do, and aborts if one changes (virtual_card.c).
"""
import os
import signal
import subprocess
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "system"))
from cluster import BUILD, CALM, LEAT, PATIENCE, Cluster, Node, check, run_tests, write_file  # noqa: E402
from large_records import copied_once  # noqa: E402
from members import MIB, ask, lead, run, spawn, until  # noqa: E402

HERE = os.path.join(BUILD, "tests", "pci")
LAZY, VIRTIO, PLAIN, BRITTLE = (f"ffff:00:0{kind}.0" for kind in range(1, 5))
SETTINGS = {"workers": 2, "idle": "sleep", "segment": "1MiB", "arena": "4MiB", "window": "1MiB",
            "largest_entry": "64KiB", "more": "placement: {balance_after: 0}\n", **CALM}
REFUSAL = "its arena is not registered for DMA, so its payloads are copied: "
COPIED_SHARE_MAX = 0.05  # of the payload bytes of large records: the ends of ranges, and other messages
ARENAS_MAX = 96


def socket_of(node: Node, function: int = 0) -> str:
    return os.path.join(node.cluster.dir, f"card{node.id}.{function}")


def start(node: Node, card: str, more: str = "") -> None:
    key = "queue_size=1024,path" if card == VIRTIO else "iface"
    arguments = f"queues=2,{key}={socket_of(node).removesuffix('.0')}"
    node.cluster.write_config(node, net=f"{{kind: pci, interface: '{card}', arguments: '{arguments}'{more}}}")
    node.program = os.path.join(HERE, "virtual_leatd")
    node.format()
    node.start()
    node.answer()


def start_all(cluster: Cluster, more: str = "", first: str = LAZY) -> "subprocess.Popen[str]":
    """Returns the switch. Each socket's server starts before its client."""
    one, two, three = cluster.nodes
    ready = os.environ["VIRTUAL_SWITCH_READY"] = os.path.join(cluster.dir, "switch-ready")
    start(one, first, f", backup: '{first[:-1]}1'{more}")
    start(two, LAZY, more)
    ports = [f"net_virtio_user{i},mac=02:00:00:00:00:0{i},queue_size=1024,path={path}"
             for i, path in enumerate((socket_of(one), socket_of(one, 1), socket_of(two)))]
    ports.append(f"net_vhost0,iface={socket_of(three)}")
    cpus = ",".join(map(str, os.sched_getaffinity(0)))
    switch = subprocess.Popen(
        [os.path.join(HERE, "virtual_switch"), "--no-huge", "-m", "128", "--no-pci", "--no-shconf", "--no-telemetry",
         "--log-level=error", "--lcores", f"0@({cpus})", *(f"--vdev={port},queues=2" for port in ports)],
        stdout=subprocess.PIPE, text=True, env={**os.environ, "RUNTIME_DIRECTORY": cluster.dir})
    cluster.helpers.append(switch)
    check(switch.stdout and switch.stdout.readline() == "ready\n", "the switch did not start")
    write_file(ready, "")
    start(three, VIRTIO, more)
    cluster.leader()
    return switch


def port(node: Node) -> Any:
    return node.answer()["port"]


def create(node: Node, name: str, *options: str, arena: str = "4MiB") -> int:
    log = int(ask(node, "log", "create", name, "--segment", "1MiB", "--arena", arena, *options)["log"])
    for other in node.cluster.nodes:
        other.now(log)
    return log


def grows(node: Node, log: int, mib: float) -> None:
    end = node.now(log)["commit_durable"] + mib * MIB
    until(lambda: node.now(log)["commit_durable"] >= end, f"{mib} MiB more in log {log} on node {node.id}")


def load(node: Node, log: int) -> Any:
    ledger = node.cluster.load(node, log=log, threads=1, inflight=8, size=60000, rate=400)
    return ledger


def sent(node: Node, logs: list[int], count: int, size: int = 32000, in_flight: int = 8) -> dict[str, int]:
    """Appends `count` records to each of the logs at once. Returns what their leader counted for payloads."""
    path = os.path.join(node.cluster.dir, "records")
    write_file(path, os.urandom(count * size), "wb")
    for log in logs:
        lead(node, log)
    before = port(node)
    for writer in [spawn(node, "append", path, "--log", log, "--raw", "--size", size, "--in-flight", in_flight,
                         "--timeout", 60 * PATIENCE) for log in logs]:
        error = writer.communicate(timeout=120 * PATIENCE)[1]
        check(writer.returncode == 0, f"append: {error}")
    node.cluster.level()
    after = port(node)
    counts = {name: after["tx_" + name] - before["tx_" + name]
              for name in ("referenced_bytes", "gathered_bytes", "gathered")}
    print(f"# node {node.id}, logs {logs}: {counts}")
    check(counts["referenced_bytes"] + counts["gathered_bytes"] >= 2 * len(logs) * count * size,
          "the counters miss what two followers received")
    return counts


def by_reference(node: Node, log: int, count: int = 24) -> None:
    check(sent(node, [log], count)["referenced_bytes"] > 0, f"log {log} was copied")


def within_budget(node: Node, logs: list[int]) -> None:
    """No follower can fall behind by a quarter of these arenas. A stalled machine may cause short datagrams."""
    counts = sent(node, logs, 200)
    copied = counts["gathered_bytes"]
    check(copied <= COPIED_SHARE_MAX * (counts["referenced_bytes"] + copied) or
          node.answer()["short_paths"] > 0 and copied < 1024 * counts["gathered"], f"too much was copied: {counts}")


def refusals(node: Node) -> list[str]:
    with open(node.log, encoding="utf-8") as file:
        return [line.split(REFUSAL)[1] for line in file if REFUSAL in line]


def settle(cluster: Cluster) -> None:
    cluster.level()
    for node in cluster.nodes:
        check(port(node)["rx_moved_bytes"] == 0, f"node {node.id} moved received bytes")
    if cluster.ledgers:
        check(cluster.audit("--foreign-allowed")["acknowledged"] > 0, "nothing was acknowledged")
    cluster.verify_digests()


def copies(cluster: Cluster) -> None:
    start_all(cluster)
    one, _, three = cluster.nodes
    dense = [create(one, name, arena="32MiB") for name in "abc"]  # two share a worker, and their passes
    within_budget(one, dense)
    check(all(worker["port"]["tx_referenced"] > 0 for worker in one.answer()["workers"]), "a queue sent no reference")
    sparse = create(one, "sparse", "--sparse")
    check(sent(one, [sparse], 50)["referenced_bytes"] == 0, "a sparse arena was referenced (LG2)")
    check(sent(one, [1], 5, size=100, in_flight=1)["referenced_bytes"] == 0, "small payloads were referenced")
    check(sent(three, dense, 50)["referenced_bytes"] == 0, "virtio-user was given an arena that it cannot read")
    check(port(three)["dma_refusals"] == port(one)["dma_maps"] == 1 + len(dense), f"{port(three)} {port(one)}")
    check(len(refusals(three)) == 1 and "cannot map it" in refusals(three)[0], f"node 3 said {refusals(three)}")
    check(not refusals(one) and port(one)["device_resets"] == 0, f"node 1 said {refusals(one)}")
    settle(cluster)


def forwarded(cluster: Cluster) -> None:
    start_all(cluster)
    one, two, three = cluster.nodes
    copied_once(one, three, MIB, "vhost")
    copied_once(three, two, MIB, "virtio")
    settle(cluster)


def recalled(node: Node, fillers: int) -> None:
    check(port(node)["tx_fillers"] > fillers and port(node)["device_resets"] == 0, f"no recall: {port(node)}")


def truncation(node: Node, switch: "subprocess.Popen[str]") -> None:
    """The leader is cut off, and sends a record to nobody. Its writer is attached before."""
    lead(node, 1)
    writer = subprocess.Popen([LEAT, "append", "--quiet", "--timeout", str(60 * PATIENCE), "--socket", node.socket],
                              stdin=subprocess.PIPE, bufsize=0)
    node.cluster.helpers.append(writer)
    records = node.now()["next_offset"]
    assert writer.stdin
    writer.stdin.write(b"a" * 30000 + b"\n")
    until(lambda: node.now()["next_offset"] > records, "the first record")
    node.cluster.level()
    fillers = port(node)["tx_fillers"]
    switch.send_signal(signal.SIGUSR1)
    writer.stdin.write(b"b" * 30000 + b"\n")
    node.cluster.leader(but=node)
    switch.send_signal(signal.SIGUSR1)
    until(lambda: node.says("log 1: truncated"), "the old leader to truncate")
    writer.stdin.close()
    check(writer.wait(120 * PATIENCE) == 0, "the second record was not appended")
    recalled(node, fillers)


def recalls(cluster: Cluster) -> None:
    switch = start_all(cluster, ", vlan: 7")
    one, two, _ = cluster.nodes
    gone = create(one, "gone")
    by_reference(one, gone)
    fillers = port(one)["tx_fillers"]
    run(one, "log", "delete", gone, "--yes")
    until(lambda: port(one)["dma_unmaps"] == 1, "the deleted log's arena to be unregistered")
    recalled(one, fillers)

    truncation(one, switch)

    by_reference(one, 1)
    fillers = port(one)["tx_fillers"]
    sent(two, [1], 200)  # node 1's arena wraps, while it sends only acknowledgements
    recalled(one, fillers)
    settle(cluster)


def failover(cluster: Cluster) -> None:
    switch = start_all(cluster)
    one = cluster.nodes[0]
    by_reference(one, 1)
    ledger = load(one, 1)
    grows(one, 1, 1)
    switch.send_signal(signal.SIGUSR2)
    until(lambda: port(one)["failovers"] == 2, "both workers to fail over")
    grows(one, 1, 6)
    ledger.stop()
    until(lambda: port(one)["device_resets"] == 1, "the card without a link to be reset")
    check(one.will_say("holds bytes of an arena"), "the reset has no reason")
    by_reference(one, 1, 200)
    check(port(one)["device_resets"] == 1, "the card was reset again")
    settle(cluster)


def deaf_card(cluster: Cluster, card: str) -> Node:
    switch = start_all(cluster, first=card)
    one = cluster.nodes[0]
    run(one, "append", data=b"before\n")
    cluster.level()
    switch.send_signal(signal.SIGHUP)
    until(lambda: port(one)["failovers"] == 2, "both workers to fail over")
    run(one, "append", "--timeout", 60 * PATIENCE, data=b"after\n")
    until(lambda: one.says("has stopped receiving"), "the reason")
    return one


def stops_receiving(cluster: Cluster) -> None:
    one = deaf_card(cluster, LAZY)
    until(lambda: port(one)["device_resets"] == 1, "the silent card to be reset")
    check([port(node)["device_resets"] for node in cluster.nodes] == [1, 0, 0], "a sound card was reset")
    settle(cluster)


def failed_reset(cluster: Cluster) -> None:
    one = deaf_card(cluster, BRITTLE)
    until(lambda: one.says("is out of service"), "the card to be given up")
    settle(cluster)


def left_alone(cluster: Cluster) -> None:
    """The node's ARP requests for its dead peers count the time: one for each peer and worker in two seconds."""
    start_all(cluster)
    one, two, three = cluster.nodes
    run(one, "append", data=b"before\n")
    cluster.level()
    two.kill()
    three.kill()
    until(lambda: port(one)["failovers"] == 4, "a trial of the backup, and the return", 60)
    asked = port(one)["tx_arp"]
    until(lambda: port(one)["tx_arp"] >= asked + 12 + 4 * 7, "the announcements, and twice the trial's time", 60)
    check((port(one)["device_resets"], port(one)["failovers"]) == (1, 4), f"{port(one)}")


def limit(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    start(node, LAZY)
    cluster.leader()
    until(lambda: port(node)["dma_maps"] > 0, "the first arenas")
    logs = [create(node, f"log{i}") for i in range(ARENAS_MAX - port(node)["dma_maps"] + 2)]
    until(lambda: (port(node)["dma_maps"], port(node)["dma_refusals"]) == (ARENAS_MAX, 2), "two arenas too many")
    check(refusals(node) == [f"{ARENAS_MAX} arenas are registered, which is the maximum\n"], f"{refusals(node)}")
    run(node, "log", "delete", logs[0], "--yes")
    until(lambda: port(node)["dma_unmaps"] == 1, "the deleted log's arena to be unregistered")
    create(node, "again")
    until(lambda: port(node)["dma_maps"] == ARENAS_MAX + 1, "its place to be used again")
    node.stop()


def plain_driver(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    start(node, PLAIN)
    until(lambda: port(node)["dma_refusals"] > 0, "a refusal")
    check(refusals(node) == ["the card's driver cannot send a frame from two buffers\n"], f"{refusals(node)}")
    check(port(node)["dma_maps"] == 0 and node.will_say("payloads gathered"), f"{port(node)}")
    node.stop()


def turned_off(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    start(node, LAZY, ", zero_copy: false")
    until(lambda: node.says("payloads gathered"), "the port's line")
    check(not refusals(node) and port(node)["dma_maps"] == port(node)["dma_refusals"] == 0, f"{port(node)}")
    node.stop()


ALONE = {**SETTINGS, "count": 1}
sys.exit(run_tests([
    ("large payloads of dense arenas are sent by reference, and all others are copied", copies, SETTINGS),
    ("a forwarded record that spans many datagrams is copied once", forwarded,
     {**SETTINGS, "window": "4MiB", "arena": "16MiB"}),
    ("a deletion, a truncation and a wrap wait for what the card holds", recalls, SETTINGS),
    ("a card that lost its link is reset to free the arena, while its backup sends", failover, SETTINGS),
    ("a card that stops receiving is reset, while its backup takes over", stops_receiving, SETTINGS),
    ("a driver whose reset has failed is not called again", failed_reset, SETTINGS),
    ("a node that loses all its peers resets its card only once", left_alone, SETTINGS),
    ("arenas beyond the maximum are copied, with one warning", limit, ALONE),
    ("a driver without multi-segment sending copies, with one warning", plain_driver, ALONE),
    ("net.zero_copy: false registers nothing", turned_off, ALONE),
]))
