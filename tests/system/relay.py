# SPDX-License-Identifier: Apache-2.0
"""A test's own network on loopback: a relay between the nodes that records and injects datagrams.

Each node is configured with the relay's addresses for its peers. The nodes need one worker each.
"""
import select
import socket
import struct
import threading

from members import address

PORT = 7400
SEALED, HANDSHAKE, CLEARTEXT = b"LSAL", b"LSHK", b"LEAT"
HANDSHAKE_HEADER = struct.Struct("<4sIIBBBBQQQHH")  # and a CRC


def make_crc_table():
    table = []
    for value in range(256):
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
        table.append(value)
    return table


CRC_TABLE = make_crc_table()


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ CRC_TABLE[(crc ^ byte) & 255]
    return crc ^ 0xFFFFFFFF


def handshake(sender, receiver, flight, echo, attempt, piece):
    header = HANDSHAKE_HEADER.pack(HANDSHAKE, sender, receiver, 1, flight, 1, 0, attempt, echo, attempt, len(piece), 0)
    return header + struct.pack("<I", crc32c(header + piece)) + piece


class Relay:
    def __init__(self, cluster):
        self.real = {node.id: address(cluster, node.id) for node in cluster.nodes}
        self.sockets, self.seen, self.stops = {}, [], False  # seen: (sender, receiver, datagram)
        for node_id, real in self.real.items():
            self.sockets[node_id] = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            self.sockets[node_id].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
            self.sockets[node_id].bind((f"{real.rsplit('.', 1)[0]}.{200 + node_id}", PORT))
        self.thread = threading.Thread(target=self._run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stops = True
        self.thread.join()
        for one in self.sockets.values():
            one.close()

    def addresses(self, node):
        return [f"ip: {real if node_id == node.id else self.sockets[node_id].getsockname()[0]}"
                for node_id, real in self.real.items()]

    def send(self, sender, receiver, datagram):
        self.sockets[sender].sendto(datagram, (self.real[receiver], PORT))

    def newest(self, sender, receiver, magic):
        return next(data for a, b, data in reversed(self.seen) if (a, b, data[:4]) == (sender, receiver, magic))

    def capture(self, since=0):
        return b"".join(data for _, _, data in self.seen[since:])

    def _run(self):
        senders = {real: node_id for node_id, real in self.real.items()}
        receivers = {one: node_id for node_id, one in self.sockets.items()}
        while not self.stops:
            for one in select.select(list(receivers), [], [], 0.05)[0]:
                data, (source, _) = one.recvfrom(65536)
                self.send(senders[source], receivers[one], data)
                self.seen.append((senders[source], receivers[one], data))
