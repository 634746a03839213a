#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The libraries' own caller, through leat-grpc."""
import contextlib
import re
import socket
import subprocess
import sys
import threading
from pathlib import Path

from remote import (Code, Gateway, Remote, Service, allow, certificate, check, fails, nodes, run_gateway_tests, same,
                    served, until)
from gateways import free_port, program
from rig import HOUR_MS, PATIENCE, WAIT_MS, Tally, run
from many_sessions import each_has_its_own_login
from tap import slow

BOM = b"\xef\xbb\xbf"
PING = 6  # HTTP/2's type of frame


def addresses(*gateways):
    return "gateways=" + ",".join(f"127.0.0.1:{getattr(each, 'port', each)}" for each in gateways)


def opening(service, *options, name=None, timeout_ms=WAIT_MS, session_ms=HOUR_MS):
    return "open", "/nonexistent", name or service.name, "ann", timeout_ms, session_ms, *options


def caller(service, *options, language="c", **settings):
    driver = Tally(service.cluster, language)
    driver.session = driver.number(*opening(service, *options, **settings))
    return driver


def secured(cluster, count=1):
    """Gateways with TLS, and the options of a caller with a login."""
    cert, key = certificate(cluster)
    service, *gateways = served(cluster, "--tls-cert", cert, "--tls-key", key, count=count)
    gateways[0].user("add", "ann", "--uid", "4001", password="a:secret")
    allow(service, 4001)
    for gateway in gateways:
        until(lambda: gateway.metric("users") == 1, "the gateway to know the user")
    probe, login = Tally(cluster), ("user=ann", "password=a:secret", f"ca={cert}")
    for gateway in gateways:
        probe(*opening(service, addresses(gateway), *login, "queries"))
        until(lambda: probe.answer("query", "total")[0] == "ok", "the gateway to know the grant")
    return service, gateways, login


def files_may_have_a_mark_and_crlf(cluster):
    cert, key = certificate(cluster)
    for path in map(Path, (cert, key)):
        path.write_bytes(BOM + path.read_bytes().replace(b"\n", b"\r\n"))
    service, gateway = served(cluster, "--tls-cert", cert, "--tls-key", key)
    allow(service, 4001)
    file, longest = Path(cluster.dir, "password"), b"x" * 256

    def add(name, line):
        return subprocess.run([program("grpc"), "user", "add", name, "--uid", "4001", "--config", service.node.config],
                              input=line, capture_output=True, check=False)

    def query(name, line):
        file.write_bytes(line)
        return run(service.node, "service", "query", service.name, "who", "--gateways", f"127.0.0.1:{gateway.port}",
                   "--ca-file", cert, "--user", name, "--password-file", file, code=None)
    same(add("ann", BOM + longest + b"\r\n").returncode, 0, "the longest password")
    same(add("old", BOM + BOM + b"secret\n").returncode, 0, "a password with a mark, as 0.5.0 stored it")
    same(add("bob", BOM + longest + b"y\n").returncode, 2, "too long a password")
    check(b"is UTF-16" in add("bob", "secret\r\n".encode("utf-16")).stderr, "UTF-16 is refused")
    until(lambda: query("old", BOM + b"secret\r\n").stdout == b"4001\n", "the old login")
    for line in longest + b"\n", BOM + longest + b"\r\n":
        same(query("ann", line).stdout, b"4001\n", "the login")
    check(b"wrong user name or password" in query("ann", BOM + longest[1:]).stderr, "a wrong password")
    said = re.sub(rb"==\d+==WARNING: ASan .*swapcontext.*\n", b"", add("\x1b[2J\nforged", b"").stderr)
    check(said.count(b"\n") == 1 and b"\\x1b[2J\\nforged" in said, f"a gateway's message: {said}")


def commands(service):
    return sum(record.value == b"add 1" for record in service.records("in"))


def calls_survive_gateways(cluster, language="c"):
    """Each gateway fails while calls are in the log without a reply, and others are not sent yet."""
    service, gateways, login = secured(cluster, 3)
    ann = caller(service, addresses(*gateways), *login, language=language, session_ms=8000)
    same(ann("call", "who")[:2], [str(ann.session), "4001"], "the session and its user")
    total = 0
    for fail in gateways[0].kill, gateways[1].pause:
        with service.process.paused():
            ann.send("pipeline", 1000, "add 1")
            until(lambda: commands(service) > total, "calls in the log")
            fail()
        same(ann.result(), [str(total + i) for i in range(1, 1001)], "the replies")
        total += 1000
    gateways[1].go_on()
    same(sorted(map(int, ann("together", 1000, "add 1"))), list(range(2001, 3001)), "the replies of two threads")
    same((ann("query", "total"), ann("queries", 600, "offer", "who")), (["3000"], ["4001"] * 600), "the answers")
    ann("call", "tell news")
    same(ann.hears(), "told=news", "the event")
    ann("close")
    until(lambda: str(ann.session) in service.events("closed"), "the session's close")
    labels = service.events("open")  # in Python and Rust, `together` has a caller of its own without a label
    same(labels, ["ann", *[""] * (language in ("python", "rust"))], "the sessions")
    if language != "c":
        gateways[2].user("add", "bob", "--uid", "4002", password="b:secret")
        allow(service, 4001, 4002)
        probe = Tally(cluster)
        probe(*opening(service, addresses(gateways[2]), "user=bob", "password=b:secret", login[2], "queries"))
        until(lambda: probe.answer("query", "total")[0] == "ok", "the gateway to know the user and the grant")
        each_has_its_own_login(service, ann, addresses(gateways[2]), *login)


def outcomes_are_those_of_a_local_caller(cluster):
    service, gateway = served(cluster)
    ann = caller(service, addresses(gateway))
    ann.refuses("EREJECTED", "call", "what", saying="")
    ann.refuses("EREJECTED", "before", 1, "call", "add 1", saying="deadline")
    ann.refuses("ETOOBIG", "call", "zeros 1500000", saying="", outcome="unknown")
    ann.refuses("ETOOBIG", "call", "echo " + "x" * (1 << 20), saying="")
    large = "x" * ((1 << 20) - 300)
    check(ann("pipeline", 6, "echo", large) == [large] * 6 and ann("query", "echo", large) == [large], "large replies")
    ann.refuses("EREJECTED", "query", "crash", saying="")
    ann.refuses("ETOOBIG", "query", "zeros 1500000", saying="")
    service.do("close", ann.session)
    same(ann.hears(), "ended", "the news")
    ann.refuses("ENOSESSION", "call", "add 1", saying="an operator has closed it")


def a_call_that_timed_out_is_applied_once(cluster):
    """The gateway is away, and returns at the same address."""
    listen = "--listen", f"127.0.0.1:{free_port()}"
    service, gateway = served(cluster, *listen)
    ann = Tally(cluster)
    until(lambda: ann.answer(*opening(service, addresses(gateway), timeout_ms=300))[0] == "ok", "a session")
    gateway.kill()
    same(ann("hear"), ["down"], "the connection")
    ann.refuses("EDEADLINE", "call", "add 1", saying="no gateway", outcome="unknown")
    until(lambda: "ENONODE" in ann.answer("query", "total")[1], "a query to fail before its timeout")
    Gateway(service.node, "grpc", *listen).start()
    same(ann("hear"), ["up"], "the connection")
    service.has_totals([1])
    until(lambda: ann.answer("call", "echo next") == ["ok", "next"], "the next call's own reply")


def only_a_live_caller_keeps_its_session(cluster):
    service, gateway = served(cluster)
    idle, dead = (caller(service, addresses(gateway), session_ms=ms) for ms in (3000, 4000))
    dead.kill()
    same(service.events("expired", 1), [str(dead.session)], "the expired sessions")
    same(idle("call", "add 1"), ["1"], "the reply")


def a_query_finds_a_process(cluster):
    service = Service(cluster)
    gateways = [Gateway(node, "grpc").spawn() for node in cluster.nodes]
    process = service.serve(cluster.nodes[2])
    ann = caller(service, addresses(*(gateway.ready() for gateway in gateways)), "queries")
    service.call("add 7")
    same((ann.session, ann("queries", 300, "offer", "total")), (0, ["7"] * 300), "the answers of the third gateway")
    process.kill()
    ann.refuses("ENOPROCESS", "query", "total", saying="process")
    service.serve(cluster.nodes[0], fault="stuck")  # in its first snapshot, for ever
    callers = [caller(service, addresses(*gateways[:count]), "queries", timeout_ms=timeout_ms)
               for count, timeout_ms in ((3, WAIT_MS), (2, 500), (1, 500))]
    same(callers[0]("query", "total"), ["7"], "the answer of the first gateway")
    run(service.node, "service", "snapshot", service.name, "--timeout", "500ms", code=None)
    until(lambda: callers[2].answer("query", "total")[0] == "error", "the snapshot to begin")
    service.serve(cluster.nodes[2])
    same(callers[0]("query", "total"), ["7"], "the answer while the first gateway's process takes a snapshot")
    for alone in callers[1:]:
        alone.refuses("EAGAIN", "query", "total", saying="no answer came in time")


def a_query_ends_only_one_process(cluster):
    """SQ4. A gateway's first query connects it to one of the node's processes."""
    service, *gateways = served(cluster, count=3)
    ann = caller(service, addresses(*gateways), "queries")
    same(ann("query", "total"), ["0"], "the answer")
    others = [service.serve() for _ in range(3)]
    with service.process.paused():
        ann.send("query", "echo unread")
        until(lambda: gateways[0].metric("queries_total") == 2, "the query to wait for the process")
        service.process.kill()
    same(ann.result(), ["unread"], "the answer to a query that the dead process had not read")

    def alive():
        return sum(other.process.poll() is None for other in others)
    ann.refuses("ENOPROCESS", "query", "die", saying="died while it had this query")
    until(lambda: alive() < 3, "a process to end")
    same((ann("query", "total"), alive()), (["0"], 2), "the next answer, and the processes")
    fails(lambda: Remote(gateways[0], service).query("die"), Code.FAILED_PRECONDITION, "died", error=-62)


def pipelined_queries_wait_for_room(cluster):
    """SQ6. Each answer takes 20 ms, so the last query waits twice as long as the gateways' patience."""
    service, timeout_ms = Service(cluster), int(500 * PATIENCE)
    gateways = [Gateway(service.node, "grpc", "--timeout-ms", str(timeout_ms), metrics=True).spawn() for _ in range(2)]
    process, count = service.serve(fault="slow"), timeout_ms // 10
    ann = caller(service, addresses(*(gateway.ready() for gateway in gateways)), "queries")
    same(ann("queries", count, "offer", "zeros 1", "x" * 10 ** 5), ["0"] * count, "the answers")
    ann = caller(service, addresses(gateways[0]), "queries")  # without another gateway, it tells its timeout
    with process.paused():
        ann.send("queries", 40, "offer", "zeros 1", "x" * 10 ** 6)
        until(lambda: gateways[0].metric("streams") == 40, "the queries to wait")
        fails(lambda: Remote(gateways[0], service).query("total", timeout=None), Code.UNAVAILABLE, "--timeout-ms")
    same(ann.result(), ["0"] * 40, "the answers after a pause of the process")
    same([gateway.metric("requests_failed_total") for gateway in gateways], [1, 0], "the failed requests")


def a_query_outlives_one_gateway_but_not_two(cluster):
    """SQ4. Whatever has ended a gateway during a query may have ended its process too."""
    service, *gateways = served(cluster, count=4)
    ann = caller(service, addresses(*gateways), "queries")

    def kill_during_query(gateway, count):
        until(lambda: gateway.metric("queries_total") == count, "the query to wait for the process")
        gateway.kill()
    with service.process.paused():
        ann.send("query", "total")
        kill_during_query(gateways[0], 1)
    same(ann.result(), ["0"], "the answer of the second gateway")
    with service.process.paused():
        ann.send("query", "total")
        kill_during_query(gateways[1], 2)
        kill_during_query(gateways[2], 1)
    got = " ".join(ann.receive())
    check(got.startswith("error LEAT_ENONODE") and "sent twice" in got, got)
    same((ann("query", "total"), gateways[3].metric("queries_total")), (["0"], 1), "the last gateway's only query")


def a_gateway_that_hangs_behind_a_proxy_is_left(cluster):
    """The proxy answers every PING itself, as those for HTTP/2 do."""
    service, hung, other = served(cluster, count=2)
    listener, is_hung = socket.create_server(("127.0.0.1", 0)), threading.Event()

    def forward(source, target, from_caller):
        with contextlib.suppress(OSError), source.makefile("rb") as frames:
            target.sendall(frames.read(24 * from_caller))
            while head := frames.read(9):
                frame = head + frames.read(int.from_bytes(head[:3], "big"))
                if not is_hung.is_set():
                    target.sendall(frame)
                elif from_caller and head[3] == PING:
                    source.sendall(frame[:4] + b"\1" + frame[5:])

    def relay():
        ends = listener.accept()[0], socket.create_connection(("127.0.0.1", hung.port))
        threading.Thread(target=forward, args=(ends[1], ends[0], False), daemon=True).start()
        forward(*ends, True)
    threading.Thread(target=relay, daemon=True).start()
    ann = caller(service, addresses(listener.getsockname()[1], other), session_ms=10000)
    is_hung.set()
    same(ann("call", "add 1"), ["1"], "the reply")


def other_server(answer):
    """Listens on a free port, and gives every connection these bytes."""
    listener, connections = socket.create_server(("127.0.0.1", 0)), []

    def serve():
        while True:
            connections.append(listener.accept()[0])
            connections[-1].sendall(answer)
    threading.Thread(target=serve, daemon=True).start()
    return listener.getsockname()[1], connections


def retiring_proxy(gateway):
    """Passes one response on each connection, and sends GOAWAY in place of the second."""
    listener, retired = socket.create_server(("127.0.0.1", 0)), []
    headers, goaway = 1, bytes([0, 0, 8, 7]) + bytes(13)

    def pass_requests(client, server):
        with contextlib.suppress(OSError):
            while data := client.recv(65536):
                server.sendall(data)

    def serve():
        while True:
            client, server = listener.accept()[0], socket.create_connection(("127.0.0.1", gateway.port))
            threading.Thread(target=pass_requests, args=(client, server), daemon=True).start()
            frames, count = server.makefile("rb"), 0
            while (head := frames.read(9)) and (count := count + (head[3] == headers)) <= 2:
                client.sendall(head + frames.read(int.from_bytes(head[:3], "big")))
            retired.append(client)
            client.sendall(goaway)
    threading.Thread(target=serve, daemon=True).start()
    return listener.getsockname()[1], retired


def a_query_survives_a_retired_connection(cluster):
    """nginx retires each connection after 1,000 requests."""
    service, gateway = served(cluster)
    proxy, retired = retiring_proxy(gateway)
    ann = caller(service, addresses(proxy), "queries")
    same([ann("query", "echo", word) for word in "abc"], [["a"], ["b"], ["c"]], "the answers")
    same(len(retired), 2, "the retired connections")


def mistakes_are_explained(cluster):
    service, (gateway,), (user, password, ca) = secured(cluster)
    ann, here = Tally(cluster), addresses(gateway)
    web, connections = other_server(b"HTTP/1.1 400 Bad Request\r\n\r\n")
    for error, saying, *options in [
            ("EINVAL", "not HOST:PORT", "gateways=127.0.0.1"), ("EINVAL", "not HOST:PORT", "gateways=a:1,b:65536"),
            ("EINVAL", "empty", "gateways=,"), ("EINVAL", "need gateways", user, password),
            ("EINVAL", "both a user and a password", here, user), ("EINVAL", "/missing", here, "ca=/missing"),
            ("EPERM", "certificate", here, user, password, "tls"), ("EPERM", "", here, user, "password=wrong", ca),
            ("EPERM", "", here, ca), ("EPROTO", "gRPC", addresses(web), user, password),
            ("EPROTO", "TLS", addresses(web), ca)]:
        ann.refuses(error, *opening(service, *options), saying=saying)
    check(b"authorization" not in (sent := connections[0].recv(9999)) and len(sent) < 100, f"a login leaked: {sent}")
    ann.refuses("ENOTFOUND", *opening(service, here, user, password, ca, name="absent"), saying="absent")
    ann.refuses("EACCESS", *opening(service, here, user, password, ca, name=Service(cluster).name), saying="")
    until(lambda: "TLS" in " ".join(ann.answer(*opening(service, here, timeout_ms=200))), "the advice to use TLS")
    silent, _ = other_server(b"")
    ann(*opening(service, addresses(silent, web, gateway), user, password, ca, session_ms=4000))


def in_language(language):
    name = slow(f"calls survive gateways in {language}", language not in ("c", "go"))
    return name, lambda cluster: calls_survive_gateways(cluster, language), nodes(1)


if __name__ == "__main__":
    TESTS = [(test.__name__.replace("_", " "), test, nodes(3 if test is a_query_finds_a_process else 1))
             for test in (outcomes_are_those_of_a_local_caller, a_call_that_timed_out_is_applied_once,
                          only_a_live_caller_keeps_its_session, a_query_finds_a_process,
                          a_query_ends_only_one_process, a_query_outlives_one_gateway_but_not_two,
                          pipelined_queries_wait_for_room,
                          a_query_survives_a_retired_connection, a_gateway_that_hangs_behind_a_proxy_is_left,
                          mistakes_are_explained, slow(files_may_have_a_mark_and_crlf))]
    sys.exit(run_gateway_tests([*TESTS, *map(in_language, ("c", "go", "java", "python", "rust"))]))
