# SPDX-License-Identifier: Apache-2.0
"""A small RESP client that never retries or reconnects, so that a test sees exactly what the gateway sent."""
import socket
import ssl

import gateways


class Error(str):
    """An error reply. It is returned, not raised."""

    @property
    def code(self):
        return self.split()[0]


def code_of(reply):
    return reply.code if isinstance(reply, Error) else reply


def encode(*words):
    parts = [word if isinstance(word, bytes) else str(word).encode("latin-1") for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class Client:
    def __init__(self, port, certificate=None, seconds=30 * gateways.PATIENCE):
        self.socket = socket.create_connection(("127.0.0.1", port), seconds)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if certificate:
            context = ssl.create_default_context(cafile=certificate)
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, *words):
        self.socket.sendall(encode(*words))

    def read(self):
        line = self.input.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the gateway closed the connection")
        kind, text = line[:1], line[1:-2].decode("latin-1")
        if kind in b"+-":
            return text if kind == b"+" else Error(text)
        if kind == b":":
            return int(text)
        if kind in b",#":
            return float(text) if kind == b"," else text == "t"
        if kind == b"_" or text == "-1":
            return None
        if kind == b"$":
            data = self.input.read(int(text) + 2)
            if len(data) != int(text) + 2:
                raise ConnectionError("the gateway closed the connection")
            return data[:-2].decode("latin-1")
        if kind == b"%":
            return {self.read(): self.read() for _ in range(int(text))}
        gateways.check(kind in b"*~>", f"not a reply: {line}")
        return [self.read() for _ in range(int(text))]

    def __call__(self, *words):
        self.send(*words)
        return self.read()

    def pipeline(self, commands):
        self.socket.sendall(b"".join(encode(*words) for words in commands))
        return [self.read() for _ in commands]

    def is_closed(self):
        try:
            return self.input.read(1) == b""
        except ConnectionError:
            return True

    def info(self, name):
        return int(next(line for line in self("INFO").split() if line.startswith(name + ":")).split(":")[1])

    def dump(self):
        keys = sorted(self("KEYS", "*"))
        return dict(zip(keys, self.pipeline([("GET", key) for key in keys])))


def expect(got, wanted):
    gateways.check(got == wanted, f"got {str(got)[:400]!r}, expected {str(wanted)[:400]!r}")


def agreed_master(among):
    """Waits until these gateways know each other, and name one of them as Sentinel's master. Returns it."""
    clients = [Client(gateway.port) for gateway in among]

    def master():
        try:
            known = [{int(peer[5]) for peer in client("SENTINEL", "SENTINELS", "mymaster")} for client in clients]
            named = [client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") for client in clients]
        except ConnectionError:  # a gateway closes its connections when it becomes unhealthy
            clients[:] = [Client(gateway.port) for gateway in among]
            return None
        if any({gateway.port for gateway in among} - ports - {own.port} for own, ports in zip(among, known)):
            return None
        return next((gateway for gateway in among if named == [["127.0.0.1", str(gateway.port)]] * len(among)), None)
    return gateways.wait_for(master, "the gateways to agree on a master")
