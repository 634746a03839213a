# SPDX-License-Identifier: Apache-2.0
"""leat-kv is linearizable under faults. Needs root for network namespaces."""
import sys

from gateways import check, run_gateway_tests, wait_for
from histories import Refused, Unknown, run_history
from resp import Client, Error, expect


class Registers:
    def __init__(self, gateway):
        self.client = Client(gateway.port)
        self.close = self.client.close

    @staticmethod
    def judged(reply):
        if isinstance(reply, Error):
            check(reply.code in ("TRYAGAIN", "UNKNOWN"), reply)
            raise Refused() if reply.code == "TRYAGAIN" else Unknown()
        return reply

    def read(self, key):
        return int(self.judged(self.client("GET", key)) or 0)

    def write(self, key, value):
        expect(self.judged(self.client("SET", key, value)), "OK")

    def add(self, key, amount):
        return self.judged(self.client("INCRBY", key, amount))

    def swap(self, key, value, saw):
        self.judged(self.client("WATCH", key))
        saw(self.read(key))
        if self.judged(self.client.pipeline([("MULTI",), ("SET", key, value), ("EXEC",)])[2]) is None:
            raise Refused()


def replicas_are_equal(gateways):
    def dumps():
        """None if a read met the gateways' short timeout."""
        keys = clients[0]("KEYS", "*")
        rows = [client.pipeline([("DBSIZE",), ("LEAT.REVISION",), ("MGET", *keys)]) for client in clients]
        return None if any(isinstance(reply, Error) for reply in sum(rows, [keys])) else rows
    clients = [Client(gateway.port) for gateway in gateways]
    rows = wait_for(dumps, "the contents of all gateways")
    expect(rows, [rows[0]] * len(rows))
    check(clients[0].info("leat_snapshot_offset") > 0, "no snapshot was taken")


def test_history(cluster):
    run_history(cluster, "kv", "kv", Registers, "--snapshot-bytes", "4KiB", inspect=replicas_are_equal)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("histories under kills, pauses and partitions", test_history, {})]))
