# SPDX-License-Identifier: Apache-2.0
"""An object store for tests: SeaweedFS on loopback, a proxy in front of it that injects faults, and keepers.
Short tests use fake_store.py instead of SeaweedFS.

As a program, it runs a command with LEAT_STORE and the credentials of a fresh SeaweedFS in its environment.
"""
import atexit
import collections
import contextlib
import functools
import hashlib
import hmac
import http.client
import http.server
import json
import os
import pathlib
import re
import secrets
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse

from cluster import BUILD, PATIENCE, Skip, check
from members import until
from ports import free_port

KEEPER = os.path.join(os.environ.get("LEAT_KEEPERS", BUILD), "apps", "keeper", "leat-keeper")  # with a planted bug
TOOLCHAIN = pathlib.Path(__file__).resolve().parents[2] / "tools" / "toolchain.sh"
HOST, BUCKET = "127.0.0.1", "leat"
KEY_ID, SECRET = secrets.token_hex(8), secrets.token_hex(20)
CREDENTIALS = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}


def exchange(port, method, path, body=None, headers=None):
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60 * PATIENCE)) as connection:
        connection.request(method, path, body, headers or {})
        reply = connection.getresponse()
        return reply.status, dict(reply.getheaders()), reply.read()


def signed(port, method, path, query="", body=None):
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = {"host": f"{HOST}:{port}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
    names, scope = ";".join(headers), f"{now[:8]}/us-east-1/s3/aws4_request"
    request = "\n".join([method, path, query, *map(":".join, headers.items()), "", names, "UNSIGNED-PAYLOAD"])
    key = f"AWS4{SECRET}".encode()
    for text in *scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}":
        key = hmac.digest(key, text.encode(), "sha256")
    headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope}, "
                                f"SignedHeaders={names}, Signature={key.hex()}")
    return exchange(port, method, f"{path}?{query}", body, headers)


@functools.cache
def seaweed():
    """Starts one server for this program, and returns its S3 port."""
    found = subprocess.run([TOOLCHAIN, "s3"], capture_output=True, text=True, check=False)
    if found.returncode == 77:
        raise Skip(found.stderr.splitlines()[-1])
    check(found.returncode == 0, found.stderr)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="leat-test-store-", dir=os.environ.get("LEAT_TEST_DIR", "/var/tmp")))
    (folder / "s3.json").write_text(json.dumps({"identities": [
        {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}]}))
    ports = {f"{part}.port{kind}": free_port()
             for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
    with open(folder / "log", "wb") as log:
        server = subprocess.Popen(
            [f"{found.stdout.strip()}/bin/weed", "-logtostderr", "server", "-s3", f"-ip={HOST}", f"-dir={folder}",
             "-master.telemetry=false", "-master.peers=none", "-s3.port.iceberg=0", "-s3.config=s3.json",
             f"-s3.localSocket={folder}/s3", f"-filer.localSocket={folder}/filer", "-volume.max=32",
             *(f"-{name}={port}" for name, port in ports.items())], cwd=folder, env={}, stdout=log, stderr=log)

    @atexit.register
    def end():
        server.kill()
        server.wait()
        shutil.rmtree(folder)
        for name, port in ports.items():
            pathlib.Path(f"/tmp/seaweedfs-{name.split('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)

    def serves():
        check(server.poll() is None, f"SeaweedFS has ended: {(folder / 'log').read_text()[-1000:]}")
        with contextlib.suppress(ConnectionError):
            signed(ports["s3.port"], "PUT", f"/{BUCKET}")
            return signed(ports["s3.port"], "PUT", f"/{BUCKET}/first", body=bytes(1 << 20))[0] == 200
        return False
    until(serves, "SeaweedFS")
    return ports["s3.port"]


def error(status, code, **headers):
    """Like S3, it quotes a credential."""
    return (status, {"Content-Type": "application/xml", **headers},
            f"  <Error><Code>{code}</Code><Message>{KEY_ID} {SECRET}</Message></Error>".encode())


def flipped(data):
    middle = len(data) // 2
    return data and data[:middle] + bytes([data[middle] ^ 1]) + data[middle + 1:]


class Proxy(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    REPLIES = {"500": error(500, "InternalError"), "throttle": error(503, "SlowDown", **{"Retry-After": "1"}),
               "error in 200": error(200, "InternalError"), "denied": error(403, "AccessDenied"),
               "bare 404": (404, {}, b"not found"), "swallow": (200, {}, b""),
               "redirect": error(307, "TemporaryRedirect", Location="/elsewhere")}

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fault = self.server.store.fault_of(self.command, self.path)
        self.close_connection = fault in ("down", "cut", "no reply", "stall")
        if fault == "stall":
            self.rfile.read(1)
        if fault in ("down", "stall"):
            return
        status, headers, data = self.REPLIES.get(fault) or self.server.store.forward(
            self.command, self.path, flipped(body) if fault == "corrupt" else body, dict(self.headers))
        if fault == "no reply":
            return
        self.send_response_only(status)
        for name, value in {**headers, "Content-Length": len(data)}.items():
            if name != "Transfer-Encoding":
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data[:len(data) // 2] if fault == "cut" else flipped(data) if fault == "corrupt" else data)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()


class Store:
    """A prefix of the bucket. `always` is the fault of every request, and `planned` has faults by kind of request."""

    def __init__(self, certificate=None):
        self.port, self.prefix, self.always, self.requests = self.backend(), secrets.token_hex(6), None, []
        self.planned, self.lock = collections.defaultdict(list), threading.Lock()
        proxy = http.server.ThreadingHTTPServer((HOST, 0), Proxy)
        proxy.store = self
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            proxy.socket = context.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.url = f"{'https' if certificate else 'http'}://{HOST}:{proxy.server_port}/{BUCKET}/{self.prefix}"

    def backend(self):
        return seaweed()

    def forward(self, method, path, body, headers):
        return exchange(self.port, method, path, body, headers)

    def fault_of(self, method, path):
        kind = "LIST" if "list-type" in path else "NOTE" if "/notes/" in path else method
        with self.lock:
            self.requests.append((method, path))
            return self.always or (self.planned[kind].pop(0) if self.planned[kind] else None)

    def request(self, method, name, body=None):
        status, _, data = signed(self.port, method, f"/{BUCKET}/{self.prefix}/{name}", body=body)
        check(status < 300, f"{method} {name}: {status} {data}")
        return data

    def names(self):
        found, after = [], ""
        while True:
            page = signed(self.port, "GET", f"/{BUCKET}", f"list-type=2&prefix={self.prefix}%2F{after}")[2].decode()
            found += re.findall(f"<Key>{self.prefix}/(.*?)</Key>", page)
            if "<IsTruncated>true" not in page:
                return [name for name in found if not name.endswith("/")]
            after = "&start-after=" + urllib.parse.quote(f"{self.prefix}/{found[-1]}", safe="")

    def segments(self):
        return sorted((name for name in self.names() if "/notes/" not in name), key=os.path.basename)


class Keeper:
    def __init__(self, node, store, *options, env=None):
        self.port = free_port()
        self.log = pathlib.Path(node.cluster.dir, f"keeper{node.id}.log")
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [KEEPER, "--socket", node.socket, "--store", store.url, "--interval-ms", "200",
                 "--metrics", f"{HOST}:{self.port}", *map(str, options)],
                env=CREDENTIALS if env is None else env, stderr=log)
        node.cluster.helpers.append(self.process)
        until(lambda: node.answer()["segment_cache"]["keepers"] or self.process.poll(), "the keeper")
        check(self.process.poll() is None, self.log.read_text())

    def metric(self, name):
        return int(re.search(f"^leat_keeper_{name} (.*)", exchange(self.port, "GET", "/metrics")[2].decode(), re.M)[1])

    def sweeps(self, count):
        goal = self.metric("sweeps_total") + count
        until(lambda: self.metric("sweeps_total") >= goal, f"{count} sweeps")

    def says(self, text):
        return text in self.log.read_text()

    def stop(self):
        self.process.terminate()
        check(self.process.wait(30 * PATIENCE) == 0, self.log.read_text())


if __name__ == "__main__":
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    sys.exit(subprocess.call(sys.argv[1:],
                             env={**inherited, **CREDENTIALS, "LEAT_STORE": f"http://{HOST}:{seaweed()}/{BUCKET}"}))
