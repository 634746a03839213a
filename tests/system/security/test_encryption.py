#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Encrypted links between real nodes: captures, refusals, migration, rotation and revocation, under audited load."""
import os
import random
import subprocess
import sys

import folders  # noqa: F401
from cluster import CALM, LEAT, LEATD, PATIENCE, check, must_run, read_file, run_tests, slow, write_file
from members import Load, add, address, ask, conclude, healthy, prepare, run, settings, until, view
from relay import CLEARTEXT, HANDSHAKE, HANDSHAKE_HEADER, SEALED, Relay, handshake
from test_setup import doctor, expect
from test_udp import AF_PACKET, AF_XDP, UDP, give_address, lose_each_in_turn, one_address, overflow_nothing, wired

NAME, RECORD = "confidential-name", b"confidential-record"


def cert(cluster, *words, folder=""):
    must_run(LEAT, "cert", *map(str, words), "--dir", os.path.join(cluster.dir, folder), "--cluster", cluster.uuid)


def authority(cluster, folder=""):
    cert(cluster, "init", folder=folder)
    cert(cluster, "issue", *(node.id for node in cluster.nodes), folder=folder)


def section(cluster, node_id, folder=".", ca=None, more=""):
    return (f"{cluster.settings.get('more', '')}security: {{ca: {ca or folder + '/ca.crt'}, "
            f"certificate: {folder}/node{node_id}.crt, key: {folder}/node{node_id}.key{more}}}\n")


def configure(node, relay=None, secure=True, **options):
    changes = {"addresses": relay.addresses(node)} if relay else {}
    if secure:
        changes["more"] = section(node.cluster, node.id, **options)
    node.cluster.write_config(node, **changes)


def start(cluster, relay=None, **options):
    authority(cluster)
    for node in cluster.nodes:
        configure(node, relay, **options)
    leader = cluster.start()
    for node in cluster.nodes:
        healthy(node)
    return leader


def put(cluster, name, *sources):
    """Replaces a file at once by the given ones, joined."""
    path = os.path.join(cluster.dir, name)
    with open(os.open(path + ".next", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as out:
        for source in sources:
            out.write(read_file(os.path.join(cluster.dir, source), "rb"))
    os.rename(path + ".next", path)


def count(node, group, name):
    return node.answer()[group][name]


def rises(node, group, name, action=lambda: None):
    """Repeats the action, because a datagram may be lost."""
    before = count(node, group, name)
    until(lambda: action() or count(node, group, name) > before, f"{group}.{name} of node {node.id} to rise")


def serials(node):
    return {row["node"]: row["serial"] for row in ask(node, "cert", "ls")["nodes"]}


def terms(cluster):
    return [(log["log"], log["term"]) for node in cluster.nodes for log in node.answer()["logs"]]


def is_visible(cluster, relay, name):
    """Whether a new log's name, and a record of it, cross the network in cleartext."""
    since = len(relay.seen)
    run(cluster.nodes[0], "log", "create", name)
    for node in cluster.nodes:
        run(node, "tail-position", 0)
        run(node, "append", "--log", name, data=RECORD * 50 + b"\n")
    cluster.level()
    capture = relay.capture(since)
    check(len(capture) > 6 * 50 * len(RECORD), "the records should have crossed the relay")
    return name.encode() in capture, RECORD in capture


def forge(relay, target, sender):
    def real():
        return relay.newest(sender.id, target.id, SEALED)

    def reflect():
        data = relay.newest(target.id, sender.id, SEALED)
        relay.send(sender.id, target.id, data[:4] + sender.id.to_bytes(4, "little") + data[8:])
    rises(target, "drops", "TAG", lambda: relay.send(sender.id, target.id, real()[:-16] + bytes(16)))
    rises(target, "drops", "TAG", lambda: relay.send(sender.id, target.id, real()[:-8]))
    rises(target, "drops", "REPLAYED", lambda: relay.send(sender.id, target.id, real()))
    rises(target, "drops", "SESSION",
          lambda: relay.send(sender.id, target.id, relay.newest(target.id, sender.id, SEALED)))
    rises(target, "drops", "CLEARTEXT", lambda: relay.send(sender.id, target.id, b"FLOW" + bytes(20)))
    before = target.answer()["drops"]
    until(lambda: reflect() or any(count(target, "drops", why) > before[why] for why in ("TAG", "SESSION")),
          "a reflection under the peer's name to be refused")


def flood(relay, target, sender):
    """Half of it has the token, which the relay has overheard."""
    token = HANDSHAKE_HEADER.unpack_from(relay.newest(target.id, sender.id, HANDSHAKE))[7]
    draw = random.Random(1)
    datagrams = [handshake(sender.id, target.id, 1 + i // 2 % 4, token * (i % 2), 1 + i, draw.randbytes(200))
                 for i in range(200)]

    def burst():
        for data in datagrams * 5:
            relay.send(sender.id, target.id, data)
        status = target.answer()
        return status["drops"]["HANDSHAKE"] > 30000 and status["encryption"]["refused_malformed"] > 0
    until(burst, "the flood to be refused")


def attacks(cluster):
    with Relay(cluster) as relay:
        leader = start(cluster, relay)
        load = Load([leader])
        before = terms(cluster)
        forge(relay, leader, cluster.follower())
        load.advances()
        flood(relay, leader, cluster.follower())
        load.stop()
        check(terms(cluster) == before, "the attacks caused an election")
        check(is_visible(cluster, relay, NAME) == (False, False), "the capture shows a name or a record")
        check({data[:4] for _, _, data in relay.seen} == {SEALED, HANDSHAKE}, "other kinds of datagrams")
        check(any(data[:4] == SEALED and len(data) == 64 for _, _, data in relay.seen), "no sealed flow control")
        check(max(len(data) for _, _, data in relay.seen) <= 1472, "a datagram exceeds the MTU")
        conclude(cluster)


def impostors(cluster):
    start(cluster)
    one, two, three = cluster.nodes
    authority(cluster, "other")
    put(cluster, "both.crt", "ca.crt", "other/ca.crt")
    load = Load([one])
    three.stop()
    configure(three, folder="other", ca="both.crt")
    three.start()
    rises(one, "encryption", "refused_untrusted")
    rises(three, "encryption", "rejected_by_peer")
    load.advances()
    check(not any(peer["known"] for peer in three.answer()["peers"]), "a node of another CA has a link")
    three.stop()

    configure(three, secure=False)
    done = subprocess.run([LEATD, "--config", three.config], capture_output=True, text=True, timeout=30 * PATIENCE)
    check(done.returncode == 2 and "has used encryption" in done.stderr, f"a start in cleartext: {done.stderr}")
    os.unlink(os.path.join(three.data, "encrypted"))
    three.start()
    rises(one, "drops", "CLEARTEXT")
    load.advances()
    check(not any(peer["known"] for peer in three.answer()["peers"]), "a cleartext node has a link")
    three.stop()

    configure(three)
    three.start()
    healthy(one)
    old = serials(one)[3]
    run(two, "cert", "revoke", os.path.join(cluster.dir, "node3.crt"))
    rises(one, "encryption", "refused_revoked")
    check(serials(one)[3] == 0 and ask(one, "cert", "ls")["nodes"][2]["revoked_up_to"] == old, "the revocation")
    two.restart()
    rises(two, "encryption", "refused_revoked")
    load.advances()
    cert(cluster, "issue", 3)
    until(lambda: serials(one)[3] > old, "node 3 to return with a new certificate, without a restart")
    load.stop()
    conclude(cluster)


def migrate_and_rotate(cluster):
    with Relay(cluster) as relay:
        start(cluster, relay, secure=False)
        one = cluster.nodes[0]
        check(is_visible(cluster, relay, NAME) == (True, True), "a capture of cleartext should show both")
        load = Load([one])
        for node in reversed(cluster.nodes):
            check(not any(other.answer()["encrypted"] for other in cluster.nodes), "encrypted before all nodes are")
            if node is one:
                load.stop()
                load = Load([cluster.nodes[1]])
            node.stop()
            configure(node, relay, ca=f"trust{node.id}.crt", more=", migrate: true, rekey: 1s")
            put(cluster, f"trust{node.id}.crt", "ca.crt")
            node.start()
            healthy(node)
            load.advances()
        until(lambda: all(node.answer()["encrypted"] for node in cluster.nodes), "all nodes to refuse cleartext")
        one.kill()
        since = len(relay.seen)
        one.start()
        check(one.answer()["encrypted"], "a restart must not accept cleartext again")
        expect(doctor(one.config), "encryption", "warning", "security.migrate is still set")
        rises(one, "drops", "CLEARTEXT", lambda: relay.send(2, 1, relay.newest(2, 1, CLEARTEXT)))
        healthy(one)
        rotate(cluster, load)
        load.stop()
        check(is_visible(cluster, relay, NAME + "2") == (False, False), "the capture shows a name or a record")
        check(not any(data[:4] == CLEARTEXT for _, _, data in relay.seen[since:]), "cleartext after the migration")
        conclude(cluster)


def rotate(cluster, load):
    def change(node, *files):
        before = count(node, "encryption", "reloads")
        for file in files:
            put(cluster, *file)
        until(lambda: count(node, "encryption", "reloads") > before, f"node {node.id} to reload its files")
        load.advances()
    unsent = [count(node, "encryption", "unsent_without_key") for node in cluster.nodes]
    cert(cluster, "init", folder="new")
    cert(cluster, "issue", 1, 2, 3, "--serial", 1 << 40, folder="new")
    for node in cluster.nodes:
        change(node, (f"trust{node.id}.crt", "ca.crt", "new/ca.crt"))
    for node in cluster.nodes:
        change(node, *((f"node{node.id}.{kind}", f"new/node{node.id}.{kind}") for kind in ("key", "crt")))
    until(lambda: all(set(serials(node).values()) == {1 << 40} for node in cluster.nodes), "the new certificates")
    for node in cluster.nodes:
        change(node, (f"trust{node.id}.crt", "new/ca.crt"))
    put(cluster, "node1.crt", "ca.crt")
    until(lambda: count(cluster.nodes[0], "encryption", "reload_failures") > 0, "a wrong file to be refused")
    rises(cluster.nodes[0], "encryption", "handshakes")
    check(unsent == [count(node, "encryption", "unsent_without_key") for node in cluster.nodes],
          "a node lacked a key during the rotation")


def join_and_leave(cluster):
    start(cluster)
    one = cluster.nodes[0]
    load = Load([one])
    cert(cluster, "init", folder="other")
    cert(cluster, "issue", 4, folder="other")
    put(cluster, "both.crt", "ca.crt", "other/ca.crt")
    four = prepare(cluster, ask(one, "node", "add", address(cluster, 4)),
                   more=section(cluster, 4, folder="other", ca="both.crt"), workers=3)
    four.start()
    rises(one, "encryption", "refused_untrusted")
    check(view(one)["nodes"][3]["state"] == "joining", "a node joined without a valid certificate")
    four.stop()
    cert(cluster, "issue", 4, 5)
    cluster.write_config(four, more=section(cluster, 4), workers=3)
    four.start()
    run(one, "node", "wait", 4)

    four.stop()
    cluster.settings["addresses"][3] = f"ip: {address(cluster, 9)}"
    cluster.write_config(four, more=section(cluster, 4), workers=3)
    four.start()
    until(lambda: view(one)["nodes"][3]["address"] == address(cluster, 9), "node 4 to be found at its new address")
    five = add(one, more=section(cluster, 5))
    five.stop()
    run(one, "node", "remove", 5)
    until(lambda: all(peer["node"] != 5 for node in cluster.running() for peer in node.answer()["peers"]),
          "all nodes to forget node 5")
    load.advances()
    five.start()
    end = five.now()["memory"]
    until(lambda: five.says("node 5 was removed"), "the removed node to be told")
    load.advances()
    check(five.now()["memory"] == end and not any(peer["known"] for peer in five.answer()["peers"]),
          "a removed node has a link")
    check(all(peer["node"] != 5 for peer in one.answer()["peers"]), "a removed node is a peer")
    five.stop()
    cluster.nodes.remove(five)
    load.stop()
    conclude(cluster)


def every_port(cluster):
    with wired(cluster) as wires:
        authority(cluster)
        for node, net in zip(cluster.nodes, [UDP, AF_PACKET, AF_XDP]):
            cluster.write_config(node, net=net, more=section(cluster, node.id))
        give_address(wires, cluster.nodes[0], "10.77.0.1/24")
        cluster.start()
        lose_each_in_turn(cluster)


def small_buffers(cluster):
    authority(cluster)
    cluster.settings["addresses"] = one_address(2)
    for node in cluster.nodes:
        cluster.write_config(node, net="{kind: udp, socket_buffer: 416KiB}", more=section(cluster, node.id))
    overflow_nothing(cluster)


def memif(cluster):
    leader = start(cluster, more=", rekey: 1s")
    run(leader, "log", "create", "second")
    load = Load(cluster.nodes, [1, 2])
    until(lambda: count(leader, "encryption", "handshakes") >= 8, "rotations")
    load.stop()
    check(all(count(node, "port", "tx_drop_size") == count(node, "drops", "TAG") == 0 for node in cluster.nodes),
          "datagrams were too large, or did not open")
    conclude(cluster)


def cleartext_is_a_choice(cluster):
    """Beyond loopback. The node neither passes its check nor starts, and names the line."""
    node = cluster.nodes[0]
    for net, own, is_refused in (("{kind: udp}", "ip: 192.0.2.1", True), ("{kind: udp}", "host: db1", True),
                                 (AF_PACKET, "ip: 127.0.0.1", True), ("{kind: udp}", "host: localhost", False),
                                 ("{kind: udp}", "ip: 127.3.2.1", False)):
        cluster.write_config(node, net=net, addresses=[own])
        chosen = read_file(node.config)
        check(("cleartext: true" in chosen) == is_refused, chosen)
        must_run(LEATD, "--config", node.config, "--check")
        write_file(node.config, chosen.replace(", cleartext: true", ""))
        for words in (["--check"], []) if is_refused else ():
            done = subprocess.run([LEATD, "--config", node.config, *words], capture_output=True, text=True, timeout=60)
            check(done.returncode == 2 and "'cleartext: true' in the section 'net'" in done.stderr, f"{own}: {done}")


TESTS = [
    ("cleartext beyond loopback must be chosen", cleartext_is_a_choice, {"count": 1}),
    ("a capture shows nothing, and forgeries and floods are refused", attacks, {**settings(), **CALM}),
    (slow("a wrong CA, a cleartext peer and a revoked certificate are refused"), impostors, settings()),
    (slow("encryption is turned on and the CA is rotated under load"), migrate_and_rotate, settings()),
    (slow("joining needs a certificate, and a removed node is locked out"), join_and_leave, settings(workers=2)),
    (slow("udp, af_packet and af_xdp encrypt"), every_port, {}),
    (slow("sealed flow control protects small socket buffers"), small_buffers, {"workers": 2}),
    (slow("memif encrypts with two workers"), memif, {"workers": 2}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
