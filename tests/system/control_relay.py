# SPDX-License-Identifier: Apache-2.0
"""A relay before a node's control socket, with which a test acts between the steps of a backup."""
import concurrent.futures
import contextlib
import os
import select
import socket
import struct
import types

from members import run

LOG, CUT, KIND_AT, ATTEMPT_AT = 2, 21, 6, 216  # base/local/control.h
REPLY_BYTES, EPERM = 56, -14


class Relay:
    """Calls `before` ahead of the first attempt at a cut, and `after` between the cut and the copy. With
    `breaks_hold` the first hold ends there. With `has_no_cut` the node refuses a cut, as it does to an ordinary user.
    `hangs_up` is the number of a request or reply for a log's arena, at which that connection ends.
    Requests of the kind `drops` get no answer."""

    def __init__(self, node, before=None, after=None, breaks_hold=False, has_no_cut=False, hangs_up=0, drops=None):
        self.node, self.before, self.after = node, before, after
        self.breaks_hold, self.has_no_cut = breaks_hold, has_no_cut
        self.is_open, self.ends, self.hangs_up, self.drops = True, {}, hangs_up, drops

    def connect(self):
        end = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        end.connect(self.node.socket)
        return end

    def cut_request(self, packet):
        """Returns the packet to pass on."""
        is_attempt = struct.unpack_from("<I", packet, ATTEMPT_AT)[0] != 0
        if is_attempt and self.before:
            self.before, _ = None, self.before()
        if not is_attempt and self.after:
            if self.breaks_hold:
                with self.connect() as end:
                    end.send(packet[:ATTEMPT_AT].ljust(len(packet), b"\0"))
                    end.recv(4096)
            self.after, _ = None, self.after()
        return packet

    def forward(self, end):
        packet = b""
        with contextlib.suppress(ConnectionError):
            packet, descriptors, _, _ = socket.recv_fds(end, 1 << 16, 2)
            if len(packet) > ATTEMPT_AT and packet[KIND_AT] == CUT:
                packet = self.cut_request(packet)
                if self.has_no_cut:
                    end.send((packet[:8] + struct.pack("<i", EPERM)).ljust(REPLY_BYTES, b"\0"))
                    return
            if packet and packet[KIND_AT] == LOG:
                self.hangs_up -= 1
                packet = packet if self.hangs_up else b""
            if packet and packet[KIND_AT] != self.drops:
                socket.send_fds(self.ends[end], [packet], descriptors)
            for descriptor in descriptors:
                os.close(descriptor)
        if not packet:
            self.ends.pop(other := self.ends.pop(end)).close()
            other.close()

    def serve(self, listener):
        try:
            while self.is_open:
                for end in select.select([listener, *self.ends], [], [], 0.01)[0][:1]:
                    if end is listener:
                        near, far = listener.accept()[0], self.connect()
                        self.ends |= {near: far, far: near}
                    else:
                        self.forward(end)
        finally:
            for end in listener, *self.ends:
                end.close()

    @contextlib.contextmanager
    def front(self):
        """Yields a stand-in for the node, for `run` and `spawn`."""
        front = types.SimpleNamespace(id=self.node.id, cluster=self.node.cluster, socket=self.node.socket + ".relay")
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        listener.bind(front.socket)
        listener.listen()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            serving = pool.submit(self.serve, listener)
            try:
                yield front
            finally:
                self.is_open = False
                os.unlink(front.socket)
                serving.result()

    def backup(self, *words, **options):
        with self.front() as front:
            return run(front, "backup", *words, **options)


def without_cuts(test):
    """For a test of the planner, which takes a node and a stand-in that refuses cuts."""
    def start(cluster):
        with Relay(node := cluster.start(), has_no_cut=True).front() as old:
            test(node, old)
    return start
