#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-grpc's limits, with a client that chooses its own HTTP/2 frames."""
import contextlib
import os
import re
import resource
import socket
import ssl
import struct
import time
from pathlib import Path
from urllib.parse import unquote

import h2.config
import h2.connection
import h2.events
from remote import (PATIENCE, SECOND, WAIT, Code, Gateway, Remote, Service, add_user, allow, basic, certificate, check,
                    command, fails, main, pb, same, served, until)
from tap import slow

IS_SANITIZED = "LEAT_GATEWAYS" in os.environ
CANCEL, CALM = 8, 11  # HTTP/2's errors; the latter is ENHANCE_YOUR_CALM


def framed(message):
    data = message.SerializeToString()
    return struct.pack(">BI", 0, len(data)) + data


class Raw:
    """It gives no window back, so a stream gets at most 64 KiB."""

    def __init__(self, gateway, tls=None, source="127.0.0.1"):
        self.socket = socket.create_connection(("127.0.0.1", gateway.port), WAIT, (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")
        self.http = h2.connection.H2Connection(h2.config.H2Configuration(header_encoding="utf-8"))
        self.http.initiate_connection()
        self.events = []

    def flush(self):
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            self.socket.sendall(self.http.data_to_send())

    def begin(self, method, *headers, content="application/grpc"):
        stream = self.http.get_next_available_stream_id()
        self.http.send_headers(stream, [(":method", "POST"), (":scheme", "http"), (":authority", "localhost"),
                                        (":path", f"/leat.v1.Services/{method}"), ("content-type", content), *headers])
        return stream

    def send(self, stream, data, end=False):
        """It stops when the stream has ended."""
        while data and not any(getattr(event, "stream_id", 0) == stream and isinstance(event, h2.events.StreamEnded)
                               for event in self.events):
            room = min(self.http.local_flow_control_window(stream), 16384)
            if room > 0:
                self.http.send_data(stream, bytes(data[:room]), end_stream=end and len(data) <= room)
                data = memoryview(data)[room:]
            self.flush()
            if room == 0:
                self.receive()
        return stream

    def receive(self):
        data = self.socket.recv(1 << 16)
        check(data, f"the gateway closed the connection after {self.events[-3:]}")
        self.events += self.http.receive_data(data)

    def wait(self, kind, stream=None):
        self.flush()
        while not (found := [event for event in self.events
                             if isinstance(event, kind) and getattr(event, "stream_id", None) == stream]):
            self.receive()
        return found[0]

    def ends(self, stream, code, saying=""):
        self.wait(h2.events.StreamEnded, stream)
        headers = {name: value for event in self.events if getattr(event, "stream_id", 0) == stream
                   for name, value in getattr(event, "headers", [])}
        check(headers["grpc-status"] == str(code.value[0]) and saying in unquote(headers.get("grpc-message", "")),
              f"expected {code} with '{saying}': {headers}")
        return headers

    def session(self, service, *calls, headers=()):
        request = pb.SessionRequest(open=pb.Open(service=service.name, timeout_ns=3600 * SECOND), calls=calls)
        return self.send(self.begin("Session", *headers), framed(request))

    def response(self, stream):
        data = self.wait(h2.events.DataReceived, stream).data
        return pb.SessionResponse.FromString(data[5:5 + struct.unpack_from(">I", data, 1)[0]])


def bad_requests_get_a_status(cluster):
    service, gateway = served(cluster)
    raw, call = Raw(gateway), framed(pb.CallRequest(service=service.name, data=b"add 1"))
    for data, code, saying in [(b"\0\xff\xff\xff\xff", Code.RESOURCE_EXHAUSTED, "4 MiB"),
                               (b"\1" + call[1:], Code.UNIMPLEMENTED, "compressed"),
                               (b"\2" + call[1:], Code.INVALID_ARGUMENT, "prefix"),
                               (call[:-1], Code.INVALID_ARGUMENT, "complete message"),
                               (b"\0\0\0\0\1\xff", Code.INVALID_ARGUMENT, "leat.proto")]:
        raw.ends(raw.send(raw.begin("Call"), data, end=True), code, saying)
    for header, code, saying in [(("grpc-timeout", "1x"), Code.INVALID_ARGUMENT, "grpc-timeout"),
                                 (("grpc-timeout", "0n"), Code.DEADLINE_EXCEEDED, "grpc-timeout"),
                                 (("authorization", "Bearer x"), Code.UNAUTHENTICATED, "Basic"),
                                 (("padding", "x" * 20000), Code.RESOURCE_EXHAUSTED, "16 KiB")]:
        raw.ends(raw.send(raw.begin("Call", header), call, end=True), code, saying)
    same(raw.ends(raw.begin("Call", content="text/html"), Code.INVALID_ARGUMENT)[":status"], "415", "HTTP's status")
    raw.ends(raw.send(raw.begin("Session"), framed(pb.SessionRequest())), Code.INVALID_ARGUMENT, "must have an open")
    raw.ends(raw.session(service, *[b""] * 500000), Code.RESOURCE_EXHAUSTED, "65,536 calls")
    same(service.records("in"), [], "the commands")

    with service.process.paused():
        raw.ends(raw.send(raw.begin("Call", ("grpc-timeout", "50m")), call, end=True), Code.DEADLINE_EXCEEDED)
    for data, saying in [(b"\0\0\0\0\4\x0a\2\x1a\5", "leat.proto"), (b"\0\0\0\0\2\x0a\5", "leat.proto"),
                         (b"\0\0\0\0\6\x0a\4\x12\2\x0a\5", "leat.proto"), (b"\0\0\0\0\4\x10\1", "complete message"),
                         (b"\2\0\0\0\0", "prefix")]:
        raw.ends(raw.send(raw.begin("Sessions"), data, end=True), Code.INVALID_ARGUMENT, saying)
    same(Remote(gateway, service).call("add 1"), "1", "another client's call")


def invited_bytes_are_never_refused(cluster):
    """Eight unfinished requests of 4 MB use up what a connection's streams share, so the ninth waits for its window."""
    service, gateway = served(cluster)
    raw, large = Raw(gateway), framed(pb.CallRequest(service="absent", data=bytes(4100000)))
    unfinished = [raw.send(raw.begin("Call"), large[:-1]) for _ in range(8)]
    waiting = raw.send(raw.begin("Call"), large[:65535])
    small = framed(pb.CallRequest(service=service.name, data=b"add 1"))
    raw.ends(raw.send(raw.begin("Call"), small, end=True), Code.OK)
    same(raw.http.local_flow_control_window(waiting), 0, "the ninth request's window")
    raw.ends(raw.send(unfinished[0], large[-1:], end=True), Code.NOT_FOUND)
    raw.ends(raw.send(waiting, large[65535:], end=True), Code.NOT_FOUND)


def a_slow_reader_keeps_its_stream(cluster):
    """Raw reads 64 KiB of each stream. The method Sessions gets its inputs byte by byte."""
    service, gateway = served(cluster, "--timeout-ms", str(timeout_ms := int(400 * PATIENCE)), "--user-calls", "1")
    raw, calls = Raw(gateway), ["zeros 300000"] * 20 + ["add 1"]
    talking, quiet = ([raw.begin("Session"), raw.begin("Sessions")] for _ in range(2))
    for (single, shared), seconds in (talking, PATIENCE), (quiet, 3600):
        wish = pb.Open(service=service.name, timeout_ns=int(seconds * SECOND))
        for byte in framed(pb.SessionsRequest(inputs=[pb.Input(attach=pb.Attach(open=wish))])):
            raw.send(shared, bytes([byte]))
        raw.send(shared, framed(pb.SessionsRequest(inputs=[command(0, call) for call in calls])))
        raw.send(single, framed(pb.SessionRequest(open=wish, calls=map(str.encode, calls))))
    end = time.monotonic() + 3 * timeout_ms / 1000
    while time.monotonic() < end or gateway.metric("calls_total") < 4 * len(calls):
        check(time.monotonic() < end + WAIT, "the last calls wait for the client to read")
        for stream in talking:
            raw.send(stream, framed(pb.SessionRequest()))
        time.sleep(0.02)
    same((gateway.metric("sessions"), gateway.metric("requests_failed_total")), (4, 0), "the sessions and the failures")
    check((used := resident(gateway, "RssAnon")) < 16 << 20 or IS_SANITIZED, f"the gateway has {used} bytes")
    gateway.stop()
    frames = b"".join(iter(lambda: raw.socket.recv(1 << 16), b""))  # h2 takes no frame after a GOAWAY
    check(all(struct.pack(">IBII", 4 << 8 | 3, 0, each, CANCEL) in frames for each in quiet), "a stream was not reset")


def a_full_gateway_says_so(cluster):
    """It sends no SETTINGS, because a stock client would then never try its next address."""
    service, gateway = served(cluster, "--max-connections", "1")
    remote = Remote(gateway, service)
    same(remote.call("add 1"), "1", "the first connection's reply")
    same([Raw(gateway).socket.recv(100) for _ in range(2)], [b""] * 2, "what further connections get")
    until(lambda: gateway.said().count("all 1 of --max-connections are in use") == 1, "one line in the log")


def no_reset_follows_the_last_response(cluster):
    """A client such as grpclib would drop that response."""
    service, gateway = served(cluster, "--timeout-ms", "600000")
    raw = Raw(gateway)
    request = pb.SessionRequest(open=pb.Open(service=service.name), calls=[b"add 1"], close=True)
    closed = raw.send(raw.begin("Session"), framed(request))
    raw.ends(closed, Code.OK)

    sending = raw.begin("Missing")
    raw.ends(sending, Code.UNIMPLEMENTED)
    while room := min(raw.http.local_flow_control_window(sending), 16384):
        raw.http.send_data(sending, bytes(room))
    same(raw.wait(h2.events.StreamReset, sending).error_code, 0, "the end of a stream that waits for a window")
    same([event.stream_id for event in raw.events if isinstance(event, h2.events.StreamReset)], [sending], "the resets")
    raw.http.end_stream(closed)
    raw.flush()
    until(lambda: gateway.metric("streams") == 0, "the streams to be freed")


def floods_end_their_connection(cluster):
    service, gateway = served(cluster)
    session = Remote(gateway, service).session().opened()
    resets, headers = Raw(gateway), Raw(gateway)
    for _ in range(3000):
        resets.http.reset_stream(resets.begin("Call"), 8)
    headers.begin("Call", *[("padding", "x" * 4000)] * 2000)
    for raw in resets, headers:
        same(raw.wait(h2.events.ConnectionTerminated).error_code, CALM, "the reason")
    check(gateway.metric("floods_total") > 0 and gateway.metric("requests_total") < 2500, gateway.metrics_text())
    until(lambda: gateway.metric("streams") == 1, "the streams to be freed")
    same(session.send("add 1").replies(1, 1), ["1"], "another client's reply")

    add_user(gateway, "ann", 4001)
    guesser, accepted = Remote(gateway, service), gateway.metric("connections_accepted_total")
    for guess in range(9):
        fails(lambda: guesser.call("add 1", login=f"ann:{guess}"), Code.UNAUTHENTICATED, "wrong")
    same(gateway.metric("connections_accepted_total") - accepted, 2, "the connections for nine guesses")


def cancellations_never_repeat_a_call(cluster):
    """SN4. Only nghttp2 counts the resets of a stream that has ended, and it queues a GOAWAY of its own for them."""
    service, gateway = served(cluster)
    raw, call = Raw(gateway), framed(pb.CallRequest(service=service.name, data=b"add 1"))
    reset = struct.pack(">IBII", 4 << 8 | 3, 0, 1, 8)  # RST_STREAM with CANCEL for stream 1

    def call_behind_resets(count):
        stream = raw.begin("Call")
        raw.http.send_data(stream, call, end_stream=True)
        raw.socket.sendall(reset * count + raw.http.data_to_send())
        return stream
    raw.ends(call_behind_resets(0), Code.OK)
    raw.ends(call_behind_resets(1000), Code.OK)
    for _ in range(5):  # the documented rate
        time.sleep(0.1)
        raw.ends(call_behind_resets(30), Code.OK)
    for count in range(7, 100):  # in small steps, so that the last reset and the call arrive together
        stream, seen = call_behind_resets(200), len(raw.events)
        while not (ends := [event for event in raw.events[seen:]
                            if isinstance(event, (h2.events.StreamEnded, h2.events.ConnectionTerminated))]):
            raw.receive()
        if isinstance(ends[0], h2.events.ConnectionTerminated):
            break
    same(getattr(ends[0], "last_stream_id", None), stream - 2, "the GOAWAY's number")
    same(Remote(gateway, service).call("add 0"), str(count), "the calls up to that number")
    same((gateway.metric("calls_total"), gateway.metric("floods_total")), (count + 1, 1), "the calls and the floods")


def wrong_passwords_wait_behind_other_addresses(cluster):
    service, gateway = served(cluster)
    ann = add_user(gateway, "ann", 4001, service)
    guessers = [Raw(gateway, source="127.0.0.2") for _ in range(200)]
    for raw in guessers:
        raw.begin("Call", *basic("ann:wrong"))
        raw.flush()
    until(lambda: gateway.metric("requests_total") == 200 and gateway.metric("logins_failed_total"), "the guesses")
    same(Remote(gateway, service, ann).call("add 1"), "1", "the reply")
    check((checked := gateway.metric("logins_failed_total")) < 190, f"{checked} guesses were checked first")


def slow_clients_are_bounded(cluster):
    service, gateway, hasty = served(cluster, count=2)
    hasty.stop()
    hasty.options += ["--timeout-ms", str(int(1000 * PATIENCE))]
    hasty.start()
    raw, calls = Raw(gateway), [b"zeros 100000"] * 200
    stream = raw.session(service, *calls)
    opened = raw.response(stream)
    same(Remote(gateway, service).call("add 1"), "1", "the reply behind 20 MB that another client does not read")
    check((used := resident(gateway, "RssAnon")) < 12 << 20 or IS_SANITIZED, f"the gateway has {used} bytes")

    raw = Raw(hasty)
    resume = pb.Open(service=service.name, session=opened.opened.session, position=opened.position,
                     timeout_ns=SECOND)
    unread, unfinished = raw.send(raw.begin("Session"), framed(pb.SessionRequest(open=resume))), raw.begin("Call")
    raw.ends(unfinished, Code.DEADLINE_EXCEEDED, "not complete")
    same(raw.wait(h2.events.StreamReset, unfinished).error_code, 0, "the end of a stream that its client keeps open")
    same(raw.wait(h2.events.StreamReset, unread).error_code, CALM, "the end of a stream that is not read")
    session = Remote(gateway, service).session(session=resume.session, position=resume.position).opened(200)
    same(set(session.replies(1, 200)) == {"0" * 100000}, True, "whether the replies came after the resume")


def one_login_does_not_fill_the_queue(cluster):
    service, gateway = served(cluster, "--user-calls", "100", "--user-sessions", "3")
    logins = [add_user(gateway, name, uid) for name, uid in (("ann", 4001), ("bob", 4002))]
    allow(service, 4001, 4002)
    ann, bob = (Remote(gateway, service, login) for login in logins)
    flood, second, third, other = (each.session().opened() for each in (ann, ann, ann, bob))
    same((ann.query("total"), bob.query("total")), ("0", "0"), "the first answers")
    query = ann.method("/leat.v1.Services/Query", pb.QueryResponse)
    with service.process.paused():
        flood.send(*["add 1"] * 5000).take(None)  # the gateway shows that it lives
        same(gateway.metric("calls_total"), 100, "the calls of the flood")
        flood.responses.cancel()
        until(lambda: gateway.metric("sessions") == 3, "the flood's stream to end")
        second.send(*["add 1"] * 5000).take(None)
        same(gateway.metric("calls_total"), 116, "the calls with those of the login's second session")
        other.send("add 0")
        until(lambda: gateway.metric("calls_total") == 117, "the other login's call")
        begun, request = gateway.metric("requests_total"), pb.QueryRequest(service=service.name, data=b"total")
        answers = [query.future(request, WAIT, basic(logins[0])) for _ in range(200)]
        until(lambda: gateway.metric("requests_total") == begun + 200 and gateway.metric("queries_total") >= 66,
              "the queries")
        same(gateway.metric("queries_total"), 2 + 64, "the queries that the process has got")
    same((other.replies(1, 1), len([answer.result() for answer in answers])), (["116"], 200), "the replies")
    replies = 0
    while replies < 5000:
        replies += len(next(second.responses).replies.data)
    with service.process.paused():
        third.send(*["add 1"] * 5000).take(None)
        same(gateway.metric("calls_total"), 5201, "the calls after the login has its whole share again")

    connections = [Remote(gateway, service, logins[0]) for _ in range(6)]
    same([each.query("echo x") for each in connections[:5]], ["x"] * 5, "the answers on six connections in all")
    fails(lambda: connections[5].query("total"), Code.RESOURCE_EXHAUSTED, "connections", error=-38)


def sessions_and_services_are_limited(cluster):
    service, gateway = served(cluster, "--max-sessions", "2", "--max-services", "1")
    other, remote = Service(cluster), Remote(gateway, service)
    other.serve()
    sessions = [remote.session().opened() for _ in range(2)]
    fails(lambda: remote.call("add 1"), Code.RESOURCE_EXHAUSTED, "--max-sessions", error=-9)
    fails(lambda: remote.call("add 1", name=other.name), Code.RESOURCE_EXHAUSTED, "--max-services", error=-38)
    sessions[0] = remote.session(session=sessions[0].id, position=sessions[0].position).opened()
    for session in sessions:
        session.half_close().ends()
    same((remote.call("add 1", name=other.name), gateway.metric("services")), ("1", 1), "the other service's reply")


def reopened_services_reuse_their_memory(cluster):
    service, gateway = served(cluster, "--max-services", "1")
    other, remote, used = Service(cluster), Remote(gateway, service), []
    other.serve()
    for name in [service.name, other.name] * 20:
        session = remote.session("add 1", name=name).opened()
        session.replies(1, 1)
        session.half_close().ends()
        used.append(resident(gateway, "RssAnon"))
    check(used[-1] - used[3] < 1 << 20 or IS_SANITIZED, f"the gateway's memory grows: {used}")


def dropped_streams_count_against_their_user(cluster):
    service, gateway = served(cluster, "--user-sessions", "2000")
    ann, bob = (Remote(gateway, service, add_user(gateway, name, uid)) for name, uid in (("ann", 4001), ("bob", 4002)))
    allow(service, 4001, 4002)
    for _ in range(1024 // 64):
        for session in [ann.session().half_close() for _ in range(64)]:
            session.opened().ends()
    same(gateway.metric("sessions"), 0, "the gateway's sessions")
    closed = ann.session().take("closed")
    same((closed.error, closed.reason), (-9, "this user has too many remote sessions in the service"), "the refusal")
    fails(lambda: ann.call("add 1"), Code.RESOURCE_EXHAUSTED, "this user has too many", error=-9)
    same(bob.call("add 1"), "1", "another user's reply")
    ann.session(session=session.id, position=session.position).opened().send(close=True).take("closed")
    same(ann.call("add 1"), "2", "the reply after a close")


def resident(gateway, field="VmRSS"):
    return int(re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{gateway.process.pid}/status").read_text())[1]) << 10


def idle_sessions_are_small(cluster, tls=None, *options):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    service = Service(cluster)
    service.serve()
    gateway = Gateway(service.node, "grpc", *options, metrics=True).start()
    clients = [Raw(gateway, tls) for _ in range(1000)]
    streams = [raw.session(service, b"echo hello") for raw in clients]
    same(len({raw.response(stream).opened.session for raw, stream in zip(clients, streams)}), 1000, "the sessions")
    same((gateway.metric("sessions"), gateway.metric("connections")), (1000, 1000), "the gateway's counts")
    own = resident(gateway, "RssAnon") + resident(gateway, "RssShmem")
    print(f"# 1,000 idle sessions: {own / (1 << 20):.1f} MiB, or {resident(gateway) / (1 << 20):.1f} with the code")
    check(own < 64 << 20 or IS_SANITIZED, "the gateway has 64 MiB or more")
    gateway.kill()


def idle_sessions_over_tls_are_small(cluster):
    cert, key = certificate(cluster)
    tls = ssl.create_default_context(cafile=cert)
    tls.set_alpn_protocols(["h2"])
    idle_sessions_are_small(cluster, tls, "--tls-cert", cert, "--tls-key", key)


if __name__ == "__main__":
    main(bad_requests_get_a_status, slow(floods_end_their_connection),
         slow(wrong_passwords_wait_behind_other_addresses),
         slow(slow_clients_are_bounded), slow(one_login_does_not_fill_the_queue), sessions_and_services_are_limited,
         slow(dropped_streams_count_against_their_user), slow(idle_sessions_are_small),
         slow(idle_sessions_over_tls_are_small),
         no_reset_follows_the_last_response, slow(reopened_services_reuse_their_memory),
         cancellations_never_repeat_a_call, invited_bytes_are_never_refused, a_slow_reader_keeps_its_stream,
         a_full_gateway_says_so)
