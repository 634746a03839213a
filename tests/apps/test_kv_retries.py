#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Stock clients repeat a command that gets no reply. So leat-kv answers every write that may take effect."""
import sys

from gateways import PATIENCE, Gateway, check, run_gateway_tests, wait_for
from cluster import Cluster
from members import settings
from resp import Client, agreed_master, code_of, encode, expect


def stall_a_write(gateway: Gateway, client: Client) -> None:
    expect(client("SET", "n", 0), "OK")
    gateway.node.pause()
    taken = gateway.metric("commands_total")
    client.send("INCR", "n")
    wait_for(lambda: gateway.metric("commands_total") > taken, "the gateway to take the write")


def a_write_is_answered_before_its_client_gives_up(cluster: Cluster) -> None:
    node = cluster.start()
    gateway, fresh = Gateway(node, "kv", metrics=True), Gateway(node, "kv", "--log", "fresh", metrics=True)
    gateway.is_patient = fresh.is_patient = False
    held = Client(fresh.start().port)
    client, leaver = Client(gateway.start().port, seconds=8), Client(gateway.port)  # other requests wait 10 s
    wait_for(lambda: client("SET", "n", 0) == "OK", "a write within the default timeout")
    node.pause()
    taken = gateway.metric("commands_total")
    leaver.socket.sendall(encode("GET", "n") + encode("INCRBY", "n", 100))
    wait_for(lambda: gateway.metric("commands_total") > taken, "the gateway to take the read")
    held.send("INCR", "n")  # it waits for the keyspace's upgrade
    wait_for(lambda: fresh.metric("received_bytes_total") > 0, "the gateway to hold the write")
    check(code_of(reply := client("INCR", "n")) == "UNKNOWN", reply)
    leaver.close()
    wait_for(lambda: gateway.metric("connections") == 1, "the gateway to drop the rest of the pipeline")
    node.go_on()
    wait_for(lambda: Client(gateway.port)("GET", "n") == "1", "the one increment")
    expect([code_of(held.read()), held("GET", "n")], ["TRYAGAIN", None])


def a_stopping_gateway_answers_its_writes(cluster: Cluster) -> None:
    gateway = Gateway(cluster.start(), "kv", metrics=True).start()
    stall_a_write(gateway, client := Client(gateway.port))
    gateway.process.terminate()
    gateway.metric("connections")  # a turn of its loop after the signal
    gateway.node.go_on()
    expect([client.read(), client.is_closed()], [1, True])
    gateway.stop()


def a_write_is_answered_before_sentinels_clients_are_sent_away(cluster: Cluster) -> None:
    gateway = Gateway(cluster.start(), "kv", "--unhealthy-ms", str(int(1000 * PATIENCE)), metrics=True).start()
    agreed_master([gateway])
    stall_a_write(gateway, client := Client(gateway.port))
    expect([code_of(client.read()), client.is_closed()], ["UNKNOWN", True])
    gateway.node.go_on()


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, settings(1)) for test in (
        a_write_is_answered_before_its_client_gives_up, a_stopping_gateway_answers_its_writes,
        a_write_is_answered_before_sentinels_clients_are_sent_away)]))
