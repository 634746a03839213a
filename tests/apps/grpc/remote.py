# SPDX-License-Identifier: Apache-2.0
"""Stock grpcio, which knows only leat.proto, and a service behind leat-grpc."""
import atexit
import base64
import collections
import hashlib
import importlib
import queue
import shutil
import struct
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import grpc

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent), str(HERE.parent / "service")]
from gateways import Gateway, certificate, run_gateway_tests  # noqa: E402, F401
from cluster import LEAT, must_run  # noqa: E402
from rig import PATIENCE, Service, check, nodes, run, same, until  # noqa: E402, F401

ROOT = HERE.parents[2]
WAIT = 30 * PATIENCE
SECOND = 10**9
Code = grpc.StatusCode

GENERATED = tempfile.mkdtemp(prefix="leat-proto-")
atexit.register(shutil.rmtree, GENERATED)
must_run("protoc", f"--python_out={GENERATED}", f"-I{ROOT}/service/remote", f"-I{ROOT}/apps/grpc", "leat.proto",
         "health.proto", "reflection.proto")
sys.path.insert(0, GENERATED)
pb, health, reflection = (importlib.import_module(f"{name}_pb2") for name in ("leat", "health", "reflection"))


def basic(login):
    return [("authorization", "Basic " + base64.b64encode(login.encode()).decode())] if login else []


def served(cluster, *options, count=1):
    """A service with a process, and gateways beside its node."""
    service = Service(cluster)
    gateways = [Gateway(service.node, "grpc", *options, metrics=True).spawn() for _ in range(count)]
    service.process = service.serve()
    return service, *(gateway.ready() for gateway in gateways)


def allow(service, *uids):
    """It replaces the service's grants."""
    service.do("allow", *(f"user:{uid}:invoke" for uid in uids))


def add_user(gateway, name, uid, service=None):
    gateway.user("add", name, "--uid", str(uid), password=f"{name}'s: secret")
    if service:
        allow(service, uid)
    return f"{name}:{name}'s: secret"


def store_users(gateway: Gateway, uids: dict[str, int], password: str = "secret", iterations: int = 1) -> None:
    """Appends users as `user add` does, but with a cheap hash. With over a million iterations, no password fits."""
    salt = bytes(16)
    records = [struct.pack("<4sIQQQIII36s16s32s", b"LSv1", 1, 7, 0, 0, 1, uid, iterations, name.encode(), salt,
                           hashlib.pbkdf2_hmac("sha256", f"{name}'s {password}".encode(), salt,
                                               iterations if iterations <= 10**6 else 1))
               for name, uid in uids.items()]
    subprocess.run([LEAT, "append", "-q", "--log", "gateway-users", "--raw", "--size", str(len(records[0])), "--socket",
                    gateway.node.socket], input=b"".join(records), check=True, timeout=WAIT)


def fails(action, code, saying="", error=None):
    try:
        got = action()
    except grpc.RpcError as failure:
        check(failure.code() == code and saying in failure.details(), f"expected {code} with '{saying}': {failure}")
        if error is not None:
            same(dict(failure.trailing_metadata()).get("leat-error"), str(error), "leat-error")
        return
    check(False, f"expected {code} with '{saying}', got {got}")


def unless_away(action):
    """None for the statuses that tell a client to try again."""
    try:
        return action()
    except grpc.RpcError as failure:
        check(failure.code() in (Code.UNAVAILABLE, Code.ABORTED), failure)
        return None


class Remote:
    """One connection."""

    def __init__(self, gateway, service, login=None, ca=None, options=()):
        address = f"127.0.0.1:{gateway.port}"
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), *options]
        self.channel = (grpc.secure_channel(address, grpc.ssl_channel_credentials(Path(ca).read_bytes()), options)
                        if ca else grpc.insecure_channel(address, options))
        self.name, self.login = service.name, login

    def method(self, path, response, shape="unary_unary"):
        return getattr(self.channel, shape)(path, lambda message: message.SerializeToString(), response.FromString)

    def start(self, data, name=None, login=None, timeout=WAIT, compression=None, **fields):
        request = pb.CallRequest(service=self.name if name is None else name, data=data.encode(), **fields)
        return self.method("/leat.v1.Services/Call", pb.CallResponse).future(
            request, timeout, basic(login or self.login), compression=compression)

    def call(self, data, **options):
        return self.start(data, **options).result().data.decode()

    def query(self, data, name=None, login=None, timeout=WAIT):
        request = pb.QueryRequest(service=name or self.name, data=data.encode())
        return self.method("/leat.v1.Services/Query", pb.QueryResponse)(
            request, timeout, basic(login or self.login)).data.decode()

    def health(self, name=""):
        return self.method("/grpc.health.v1.Health/Check", health.HealthCheckResponse)(
            health.HealthCheckRequest(service=name), WAIT).status

    def watch(self):
        return self.method("/grpc.health.v1.Health/Watch", health.HealthCheckResponse, "unary_stream")(
            health.HealthCheckRequest(), 4 * WAIT)

    def reflect(self, *requests, version="v1"):
        path = f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo"
        return list(self.method(path, reflection.Response, "stream_stream")(
            (reflection.Request(**fields) for fields in requests), WAIT))

    def session(self, *calls, login=None, name=None, timeout_ns=3600 * SECOND, token=None, **fields):
        session = Session(self, login or self.login, token)
        session.send(*calls, open=pb.Open(service=name or self.name, timeout_ns=timeout_ns, **fields))
        return session


class Session:
    def __init__(self, remote, login, token=None):
        self.requests, self.id, self.token, self.position = queue.SimpleQueue(), None, None, 0
        self.responses = remote.method("/leat.v1.Services/Session", pb.SessionResponse, "stream_stream")(
            iter(self.requests.get, None), 4 * WAIT, basic(login) + ([("leat-token", token)] if token else []))

    def send(self, *calls, **fields):
        self.requests.put(pb.SessionRequest(calls=[call.encode() for call in calls], **fields))
        return self

    def half_close(self):
        self.requests.put(None)
        return self

    def receive(self):
        response = next(self.responses)
        check(response.position >= self.position, f"the position went back from {self.position}: {response}")
        self.position = response.position
        return response

    def take(self, kind):
        """Passes over responses with only a position, which an open stream gets while its calls are held back."""
        response = self.receive()
        while kind not in (None, "opened") and not response.WhichOneof("kind"):
            response = self.receive()
        same(response.WhichOneof("kind"), kind, f"the kind of {response}")
        return kind and getattr(response, kind)

    def opened(self, last_number=0):
        opened = self.take("opened")
        same(opened.last_number, last_number, "the last applied call")
        self.id, self.token = opened.session, opened.token
        return self

    def replies(self, first, count):
        data = []
        while len(data) < count:
            replies = self.take("replies")
            same((replies.first_number, replies.outcome), (first + len(data), pb.APPLIED), "the replies")
            data += [each.decode() for each in replies.data]
        return data

    def resume_with(self, remote, call, number):
        """Returns the call's reply, from the first stream that gets that far."""
        def attempt():
            session = remote.session(session=self.id, position=self.position).send(call, first_number=number)
            session.take("opened")
            return session.replies(number, 1)[0]
        return until(lambda: unless_away(attempt), "the session to resume")

    def ends(self):
        same(list(self.responses), [], "the rest of the stream")

    def fails(self, *expected, **more):
        fails(lambda: list(self.responses), *expected, **more)


class Shared:
    """A stream of the method Sessions. It keeps each slot's outputs until a test takes them."""

    def __init__(self, remote: Remote) -> None:
        self.name, self.requests = remote.name, queue.SimpleQueue()
        self.outputs: dict[int, collections.deque[Any]] = collections.defaultdict(collections.deque)
        self.positions: dict[int, int] = {}
        self.responses = remote.method("/leat.v1.Services/Sessions", pb.SessionsResponse, "stream_stream")(
            iter(self.requests.get, None), 4 * WAIT, basic(remote.login))

    def send(self, *inputs: Any) -> "Shared":
        self.requests.put(pb.SessionsRequest(inputs=inputs))
        return self

    def attach(self, slot: int, user: str = "", password: str | None = None, token: str = "", window: int = 0,
               **fields: Any) -> Any:
        wish = pb.Open(**{"service": self.name, "timeout_ns": 3600 * SECOND} | fields)
        password = f"{user}'s secret" if password is None else password
        return pb.Input(slot=slot, attach=pb.Attach(open=wish, user=user, password=password.encode(), token=token,
                                                    window=window))

    def receive(self) -> Any:
        response = next(self.responses)
        for output in response.outputs:
            if output.WhichOneof("kind"):
                self.outputs[output.slot].append(output)
        return response

    def take(self, slot: int, kind: str) -> Any:
        while not self.outputs[slot]:
            self.receive()
        output = self.outputs[slot].popleft()
        same(output.WhichOneof("kind"), kind, f"the kind of {str(output)[:200]}")
        self.positions[slot] = output.position
        return getattr(output, kind)

    def reply(self, slot: int, number: int) -> str:
        reply = self.take(slot, "reply")
        same((reply.number, reply.outcome), (number, pb.APPLIED), f"the reply of slot {slot}")
        return str(reply.data.decode())

    def closed(self, slot: int, error: int, saying: str = "", can_resume: bool = False) -> None:
        closed = self.take(slot, "closed")
        check((closed.error, closed.can_resume) == (error, can_resume) and saying in closed.reason,
              f"expected {error} with '{saying}' for slot {slot}: {closed}")

    def fails(self, *expected: Any, **more: Any) -> None:
        fails(lambda: list(self.responses), *expected, **more)


def command(slot: int, data: str, **fields: int) -> Any:
    return pb.Input(slot=slot, call=pb.Command(data=data.encode(), **fields))


def main(*tests):
    """Each test is a function, or a function and its cluster's arguments."""
    pairs = [test if isinstance(test, tuple) else (test, nodes(1)) for test in tests]
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, settings) for test, settings in pairs]))
