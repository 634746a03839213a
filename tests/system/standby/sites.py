# SPDX-License-Identifier: Apache-2.0
"""A main site's servers, the hosts that follow them, and a gate between the two that can change every message."""
import contextlib
import json
import os
import re
import socket
import ssl
import struct
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

from cluster import LEAT, PATIENCE, Cluster, Node, check, must_run
from members import until
from objects import HOST, exchange
from ports import free_port
from relay import crc32c

WELCOME, TAKE, CUT, READ, FRAMES, END, DONE = range(1, 8)  # tools/cli/standby/message.h
RANGE = struct.Struct("<IIQQ48x")  # log, flags, end, position
HISTORY_AT, TIME_AT, LEVEL_AT, LOGS_AT, LOG_BYTES, START_AT = 32, 40, 48, 8928, 232, 152  # directory.h
SERIAL = 5


def issue(folder: str, cluster_id: str, *ids: int, serial: int = SERIAL) -> None:
    if not Path(folder, "ca.crt").exists():
        must_run(LEAT, "cert", "init", "--dir", folder, "--cluster", cluster_id)
    must_run(LEAT, "cert", "issue", *map(str, ids), "--dir", folder, "--serial", str(serial))


def security(folder: str, node_id: int) -> str:
    stem = f"{folder}/node{node_id}"
    return f"security: {{ca: {folder}/ca.crt, certificate: {stem}.crt, key: {stem}.key}}\n"


def found(cluster: Cluster) -> Node:
    """Starts the cluster with certificates, and returns its first node."""
    issue(cluster.dir, cluster.uuid, *(node.id for node in cluster.nodes), 101, 102)
    for node in cluster.nodes:
        cluster.write_config(node, more=cluster.settings["more"] + security(cluster.dir, node.id))
    cluster.start()
    return cluster.nodes[0]


class Program:
    """leat standby serve or follow."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.log, self.port, self.metrics_port = cluster, Path(cluster.dir, name + ".log"), free_port(), 0
        self.address = f"{HOST}:{self.port}"
        self.process: subprocess.Popen[bytes]

    def spawn(self, *words: object) -> None:
        self.metrics_port = free_port()
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([*map(str, words), "--metrics", f"{HOST}:{self.metrics_port}"], stderr=log)
        self.cluster.helpers.append(self.process)

    def await_port(self, port: int) -> None:
        def listens() -> bool:
            with socket.socket() as caller:
                return self.process.poll() is not None or caller.connect_ex((HOST, port)) == 0
        until(listens, f"{self.log.name} to listen")

    def metric(self, name: str) -> float:
        text = exchange(self.metrics_port, "GET", "/metrics")[2].decode()
        return float(re.findall(f"^leat_standby_{name} (.*)", text, re.M)[0])

    def is_healthy(self) -> bool:
        return bool(exchange(self.metrics_port, "GET", "/health")[0] == 200)

    def ends(self, code: int, saying: str = "") -> None:
        until(lambda: self.process.poll() is not None, f"{self.log.name} to end")
        check(self.process.returncode == code and saying in self.log.read_text(),
              f"exit {self.process.returncode}: {self.log.read_text()}")

    def stop(self) -> None:
        self.process.terminate()
        self.ends(0)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Server(Program):
    """Its pause is long enough for a busy machine, unless the test gives options of its own."""

    def __init__(self, node: Node, *options: object, allow: str = f"101:{SERIAL},102",
                 replaces: "Server | None" = None) -> None:
        super().__init__(node.cluster, f"serve{node.id}")
        if replaces:
            replaces.stop()
            self.port, self.address = replaces.port, replaces.address
        self.id = node.id
        self.spawn(LEAT, "standby", "serve", "--config", node.config, "--listen", self.address, "--allow", allow,
                   *(options or ("--pause", "200ms")))
        self.await_port(self.port)


class Host(Program):
    """A host of the standby site."""

    def __init__(self, cluster: Cluster, node_id: int = 101, certificates: str | None = None) -> None:
        super().__init__(cluster, f"follow{node_id}")
        self.id, self.config = node_id, Path(cluster.dir, f"host{node_id}.yaml")
        self.dir = Path(cluster.dir, f"data{node_id}.standby")
        self.config.write_text(
            f"cluster: {cluster.uuid}\nnode: {node_id}\nnodes: [{{id: {node_id}, ip: {HOST}}}]\nnet: {{kind: udp}}\n"
            f"socket: {cluster.dir}/{node_id}.sock\nstorage: {{data_dir: {cluster.dir}/data{node_id}}}\n"
            f"memory: {{arena_dir: {cluster.arena}/node{node_id}}}\n" + security(certificates or cluster.dir, node_id))

    def follow(self, *servers: Any, options: tuple[object, ...] = ("--interval", "50ms"),
               enter: tuple[object, ...] = ()) -> "Host":
        self.spawn(*enter, LEAT, "standby", "follow", "--config", self.config,
                   "--from", ",".join(server.address for server in servers), *options)
        self.await_port(self.metrics_port)
        return self

    def status(self, *options: object, code: int | None = None) -> Any:
        done = subprocess.run([LEAT, "standby", "status", "--config", self.config, "--json", *map(str, options)],
                              capture_output=True, text=True, timeout=120 * PATIENCE, check=False)
        check(code in (None, done.returncode), f"status: exit {done.returncode}: {done.stderr}{self.lines()}")
        return json.loads(done.stdout)

    def lines(self) -> str:
        """The last of all servers and followers, for a failure's report."""
        return "".join(path.read_text()[-600:] for path in sorted(Path(self.cluster.dir).glob("[sf]*.log")))

    def logs(self) -> dict[str, Any]:
        return {row["name"]: row for row in self.status()["cut"]["logs"]}

    def catch_up(self) -> dict[str, Any]:
        """The logs, once the host has all that the idle main site has."""
        return {row["name"]: row for row in self.status("--wait", "--timeout", 20 * PATIENCE, code=0)["cut"]["logs"]}

    def delay(self) -> str:
        return (self.dir / "state").read_bytes()[32:1056].partition(b"\0")[0].decode()

    def is_delayed(self, text: str) -> None:
        try:
            until(lambda: text in self.delay(), f"a delay with '{text}'")
        except Exception as error:
            error.add_note(f"{self.delay()}\n{self.lines()}")
            raise

    def stored(self) -> bytes:
        return (self.dir / "cut").read_bytes()

    def bases(self, log: int) -> list[int]:
        return sorted(int(path.stem, 16) for path in self.dir.glob(f"log-{log}/*.segment"))

    def content(self, row: dict[str, int]) -> bytes:
        """The bytes of a log of the cut. Its segments have 1 MiB."""
        first, end = row["start_position"], row["end_position"]
        return b"".join((self.dir / f"log-{row['log']}/{base:016x}.segment").read_bytes()
                        for base in range(first, end, 1 << 20))[:end - first]


class Link:
    """One end of a link, with the certificate of `node_id`. It is the follower's if it is given a server."""

    def __init__(self, folder: str, node_id: int, other: Server | socket.socket, version: int = 1,
                 on_message: Callable[..., None] | None = None) -> None:
        is_server = isinstance(other, socket.socket)
        plain = other if isinstance(other, socket.socket) else socket.create_connection((HOST, other.port))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        setattr(context, "_msg_callback", on_message)
        context.load_cert_chain(f"{folder}/node{node_id}.crt", f"{folder}/node{node_id}.key")
        with plain:
            plain.sendall(b"LEATLINK" + struct.pack("<II", version, node_id))
            plain.recv(16, socket.MSG_WAITALL)
            self.socket = context.wrap_socket(plain, server_side=is_server)
        self.file, self.cut = self.socket.makefile("rb"), bytearray()
        if is_server:
            self.send(WELCOME, bytes(8))
        else:
            self.receive()

    def send(self, kind: int, body: bytes) -> None:
        """A CUT is given whole, and gets its checksum here."""
        if kind == CUT:
            body = struct.pack("<QII", len(body), 0, len(body) // 8) + sealed(body)
        self.socket.sendall(struct.pack("<II", kind, len(body)) + body)

    def receive(self) -> tuple[int, bytes]:
        """A CUT is returned whole."""
        if len(head := self.file.read(8)) < 8:
            raise ConnectionError("the link is closed")
        kind, length = struct.unpack("<II", head)
        body, at = self.file.read(length), 8
        if kind != CUT:
            return kind, body
        size = struct.unpack_from("<Q", body)[0]
        self.cut = self.cut[:size].ljust(size, b"\0")
        while at < length:
            first, count = struct.unpack_from("<II", body, at)
            self.cut[8 * first:8 * (first + count)] = body[at + 8:at + 8 + 8 * count]
            at += 8 + 8 * count
        return kind, bytes(self.cut)

    def ask(self, kind: int, body: bytes = bytes(8)) -> tuple[int, bytes]:
        self.send(kind, body)
        return self.receive()

    def take(self) -> None:
        until(lambda: self.ask(TAKE)[0] == CUT, "a cut")

    def close(self) -> None:
        self.file.close()
        self.socket.close()


def sealed(cut: bytes) -> bytes:
    return cut[:12] + struct.pack("<I", crc32c(cut[16:])) + cut[16:]


def patched(body: bytes, at: int, form: str, value: int) -> bytes:
    return body[:at] + struct.pack(form, value) + body[at + struct.calcsize(form):]


class Gate:
    """Stands in for a server. `change` gets each message of either side, and returns its body, or None to break
    the link. `shown` is the folder and the id of the certificate that the follower sees."""

    def __init__(self, server: Server) -> None:
        self.server, self.shown, self.version = server, (server.cluster.dir, server.id), 1
        self.change: Callable[[int, bytes], bytes | None] = lambda kind, body: body
        self.listener = socket.create_server((HOST, 0))
        self.address = f"{HOST}:{self.listener.getsockname()[1]}"
        self.near: Link
        threading.Thread(target=self.accept, daemon=True).start()

    def on(self, wanted: int, change: Callable[[bytes], bytes | None]) -> None:
        self.change = lambda kind, body: change(body) if kind == wanted else body

    def open(self) -> None:
        self.on(0, bytes)

    def accept(self) -> None:
        while True:
            with contextlib.suppress(OSError):
                caller = self.listener.accept()[0]
                self.near = Link(*self.shown, caller, version=self.version)
                with closing(self.near), closing(Link(self.server.cluster.dir, 101, self.server)) as far:
                    while True:
                        self.exchange(far)

    def forward(self, source: Link, target: Link) -> tuple[int, bytes]:
        kind, body = source.receive()
        if (changed := self.change(kind, body)) is None:
            raise ConnectionError("the test breaks the link")
        target.send(kind, changed)
        return kind, changed

    def exchange(self, far: Link) -> None:
        kind, body = self.forward(self.near, far)
        for _ in range({TAKE: 1, READ: len(body) // RANGE.size}.get(kind, 0)):
            while self.forward(far, self.near)[0] == FRAMES:
                pass


def node_content(node: Node, row: dict[str, int]) -> bytes:
    """What a stopped node has of a log of the cut, but for the last block, which is in its journal."""
    first, end = row["start_position"], row["end_position"]
    folder = next(Path(node.data).glob(f"w*/log-{row['log']}.*"))
    data = b"".join((folder / f"{base:016x}.segment").read_bytes() for base in range(first, end, 1 << 20))
    return data[:(end - first) // 4096 * 4096]


def is_whole(host: Host) -> None:
    """Another host can copy its stored cut, which verifies every frame. No follower may run on it."""
    nobody = Program(host.cluster, "nobody")
    host.follow(nobody, options=("--listen", host.address, "--allow", 102))
    other = Host(host.cluster, 102)
    other.follow(host, options=("--dir", copy := Path(host.cluster.dir, f"copy{other.port}")))
    until((copy / "cut").exists, "a copy of the stored cut")
    check((copy / "cut").read_bytes() == host.stored(), "the copy is another cut")
    other.stop()
    host.stop()


@contextlib.contextmanager
def small_disk(host: Host, mib: int) -> Iterator[None]:
    os.mkdir(host.dir)
    must_run("mount", "-t", "tmpfs", "-o", f"size={mib}m", "tmpfs", host.dir)
    try:
        yield
    finally:
        must_run("umount", "--lazy", host.dir)
