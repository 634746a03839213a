#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A long link between two sites, as a TCP proxy on loopback. Kill it to break the link, or stop it to silence it.

All connections share the rate of each direction. It loses nothing, and has no slow start. It prints a line when it
listens."""
import argparse
import contextlib
import queue
import socket
import threading
import time

HOST = "127.0.0.1"
QUEUE_S = 0.01  # of the rate, so that a late wake-up does not leave the link idle


class Direction:
    def __init__(self, delay_s: float, bytes_per_s: int) -> None:
        self.delay_s, self.bytes_per_s = delay_s, bytes_per_s
        self.chunk_bytes = min(max(int(bytes_per_s * QUEUE_S), 1500), 1 << 20)
        self.lock, self.free_at = threading.Lock(), 0.0

    def carry(self, source: socket.socket, target: socket.socket) -> None:
        """Until the source ends. A target that reads nothing stalls the source, as with a full window."""
        under_way: queue.Queue[tuple[float, bytes]] = queue.Queue(256)
        deliverer = threading.Thread(target=deliver, args=(under_way, target))
        deliverer.start()
        with contextlib.suppress(OSError):
            while data := source.recv(self.chunk_bytes):
                with self.lock:
                    self.free_at = sent_at = max(self.free_at, time.monotonic()) + len(data) / self.bytes_per_s
                under_way.put((sent_at + self.delay_s, data))
                sleep_until(sent_at - QUEUE_S)
        under_way.put((time.monotonic() + self.delay_s, b""))
        deliverer.join()


def sleep_until(moment: float) -> None:
    if (left_s := moment - time.monotonic()) > 0:
        time.sleep(left_s)


def deliver(under_way: queue.Queue[tuple[float, bytes]], target: socket.socket) -> None:
    while True:
        due_at, data = under_way.get()
        sleep_until(due_at)
        with contextlib.suppress(OSError):
            if data:
                target.sendall(data)
            else:
                target.shutdown(socket.SHUT_RDWR)
        if not data:
            return


def join(near: socket.socket, port: int, out: Direction, back: Direction) -> None:
    with contextlib.suppress(OSError), near, socket.create_connection((HOST, port)) as far:
        for end in near, far:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        answers = threading.Thread(target=back.carry, args=(far, near))
        answers.start()
        out.carry(near, far)
        answers.join()


def accept(listener: socket.socket, port: int, out: Direction, back: Direction) -> None:
    while True:
        threading.Thread(target=join, args=(listener.accept()[0], port, out, back)).start()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--round-trip-ms", type=float, required=True)
    parser.add_argument("--rate", type=int, required=True, help="bytes a second")
    parser.add_argument("--ports", type=int, nargs=2, action="append", required=True, metavar=("NEAR", "FAR"))
    options = parser.parse_args()
    if options.round_trip_ms < 0 or options.rate < 1:
        parser.error("--round-trip-ms must be at least 0, and --rate at least 1")
    directions = [Direction(options.round_trip_ms / 2000, options.rate) for _ in range(2)]
    for listener, far in [(socket.create_server((HOST, near)), far) for near, far in options.ports]:
        threading.Thread(target=accept, args=(listener, far, *directions)).start()
    print("listening", flush=True)
    threading.Event().wait()  # no thread can start once this one has ended


if __name__ == "__main__":
    main()
