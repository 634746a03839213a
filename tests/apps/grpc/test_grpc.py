#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-grpc's methods, logins and failures, with stock grpcio."""
import json
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from remote import (PATIENCE, SECOND, Code, Gateway, Remote, Service, add_user, allow, certificate, check, fails,
                    health, main, nodes, pb, run, same, served, unless_away, until)
from tap import slow

SERVING, NOT_SERVING = health.HealthCheckResponse.SERVING, health.HealthCheckResponse.NOT_SERVING


def commands(service, value):
    return sum(record.value == value for record in service.records("in"))


def a_session_survives_its_gateway(cluster):
    service, first, second = served(cluster, count=2)
    session = Remote(first, service).session("add 1", "add 1", label="ann").opened()
    same(session.replies(1, 2), ["1", "2"], "the replies")
    with service.process.paused():
        session.send("add 10")
        until(lambda: commands(service, b"add 10"), "the call in the log")
        first.kill()
    resumed = Remote(second, service).session(session=session.id, position=session.position).opened(3)
    resumed.send("add 10", "add 100", first_number=3)
    same(resumed.replies(3, 2), ["12", "112"], "the replies after the resume")

    third = Remote(second, service).session(session=session.id, position=session.position).half_close().opened(4)
    resumed.fails(Code.ABORTED, "another stream", error=-37)
    same(third.replies(3, 2), ["12", "112"], "the replies of a stream that is half closed")
    third.ends()

    last = Remote(second, service).session(session=session.id, position=third.position).opened(4)
    last.send("add 1000", close=True)
    same((last.replies(5, 1), last.take("closed").error), (["1112"], 0), "the end")
    last.ends()
    late = Remote(second, service).session(session=session.id, position=last.position)
    same(late.take("closed").error, -8, "the resume of a closed session")
    late.ends()
    same((service.events("open", 1), service.events("closed", 1)), (["ann"], [str(session.id)]), "the sessions")


def a_session_has_events_and_outcomes(cluster):
    service, gateway = served(cluster)
    remote = Remote(gateway, service)
    silent = remote.session(timeout_ns=int((2 + PATIENCE) * SECOND)).opened()
    session = remote.session("tell hello", events=True).opened()
    taken = {response.WhichOneof("kind"): response for response in (next(session.responses), next(session.responses))}
    same((taken["event"].event.key, taken["event"].event.data), (b"told", b"hello"), "the event")
    session.send().take(None)
    for number, (call, deadline, outcome) in enumerate(
            [("what", 0, pb.REJECTED), ("add 1", 1, pb.REJECTED), ("zeros 1500000", 0, pb.REPLY_TOO_LARGE)], 2):
        replies = session.send(call, deadline_ns=deadline).take("replies")
        same((replies.first_number, replies.outcome), (number, outcome), f"the reply to {call}")
    session.send("echo", first_number=7).fails(Code.INVALID_ARGUMENT, "gap")
    remote.session().opened().send(open=pb.Open()).fails(Code.INVALID_ARGUMENT, "only the first")
    remote.session(timeout_ns=5).fails(Code.INVALID_ARGUMENT, "timeout_ns")
    remote.session(name="absent").fails(Code.NOT_FOUND, "absent", error=-32)
    remote.session("echo " + "x" * (2 << 20)).fails(Code.RESOURCE_EXHAUSTED, "call 1", error=-3)
    same(silent.take("closed").error, -8, "the end of a silent session")

    session = remote.session().opened()
    run(service.node, "service", "rm", service.name, "--force")
    same(session.take("closed").error, -4, "the end of a removed service's session")
    until(lambda: gateway.metric("services") == 0, "the gateway to close the service")


def a_pipeline_is_held_back_and_complete(cluster):
    service, gateway = served(cluster, "--user-calls", "100000")
    session, count = Remote(gateway, service).session(), 60000
    for first in range(0, count, 20000):
        session.send(*(f"echo {number:0100}" for number in range(first, first + 20000)))
    session.send("echo " + "x" * 900000).half_close()
    until(lambda: gateway.metric("calls_total") == count + 1, "the calls to be appended")
    same(session.opened().replies(1, count + 1) == [f"{n:0100}" for n in range(count)] + ["x" * 900000], True,
         "whether the replies are the calls")
    session.ends()


def unary_calls_share_a_session(cluster):
    service, gateway = served(cluster)
    remote = Remote(gateway, service)
    futures = [remote.start("add 1") for _ in range(300)]
    same(sorted(int(future.result().data) for future in futures), list(range(1, 301)), "the totals")
    same(remote.call("echo " + "x" * 900000), "x" * 900000, "a large reply")
    fails(lambda: remote.call("what"), Code.FAILED_PRECONDITION, "unknown verb", error=-59)
    fails(lambda: remote.call("add 1", deadline_ns=1), Code.FAILED_PRECONDITION, "deadline")
    fails(lambda: remote.call("zeros 1500000"), Code.INTERNAL, "was applied", error=-3)
    fails(lambda: remote.call("x" * (2 << 20)), Code.RESOURCE_EXHAUSTED, "larger than the service takes", error=-3)
    fails(lambda: remote.call("x" * (5 << 20)), Code.RESOURCE_EXHAUSTED, "4 MiB", error=-3)
    fails(lambda: remote.call("echo " * 999, compression=grpc.Compression.Gzip), Code.UNIMPLEMENTED, "compressed")
    fails(lambda: remote.call("echo", name="absent"), Code.NOT_FOUND, "absent", error=-32)
    fails(lambda: remote.call("echo", name="a b"), Code.INVALID_ARGUMENT, "name")
    fails(lambda: remote.method("/leat.v1.Services/Append", pb.CallResponse)(pb.CallRequest()), Code.UNIMPLEMENTED)
    same((remote.health(), remote.health("leat.v1.Services")), (SERVING,) * 2, "the health")
    fails(lambda: remote.health(service.name), Code.NOT_FOUND)
    session = remote.call("who").split()[0]
    same(service.events("open"), ["grpc 127.0.0.1"], "the sessions")
    remote.channel.close()
    same(service.events("closed", 1), [session], "the closed sessions")


def a_refused_unary_call_opens_one_session(cluster):
    service = Service(cluster)
    service.serve_flawed("refuses")
    call = Remote(Gateway(service.node, "grpc").start(), service).start("add 1", timeout=5 * PATIENCE)
    check(call.code() in (Code.UNAVAILABLE, Code.UNKNOWN), f"the status is {call.code()}")
    same(len(service.events("refused", 1)), 1, "the sessions")


def queries_append_nothing(cluster):
    service, gateway = served(cluster)
    remote = Remote(gateway, service, add_user(gateway, "ann", 4001, service))
    for total in "1", "2", "3":
        same((remote.session("add 1").opened().replies(1, 1), remote.query("total")), ([total], total),
             "a reply, and the total after it")
    before = [record for record in service.records("in") if record.value]
    same((remote.query("who"), remote.query("echo " + "x" * 900000)), ("4001", "x" * 900000), "the answers")
    fails(lambda: remote.query("crash"), Code.FAILED_PRECONDITION, "on purpose", error=-59)
    fails(lambda: remote.query("x" * (2 << 20)), Code.RESOURCE_EXHAUSTED, error=-3)
    fails(lambda: remote.query("zeros 1500000"), Code.RESOURCE_EXHAUSTED, "the answer is larger", error=-3)
    fails(lambda: remote.query("total", name="absent"), Code.NOT_FOUND)
    fails(lambda: remote.query("total", login=add_user(gateway, "eve", 4003)), Code.PERMISSION_DENIED)
    with service.process.paused():
        fails(lambda: remote.query("echo late", timeout=0.2), Code.DEADLINE_EXCEEDED)
    same(remote.query("total"), "3", "the answer behind a late one")
    same(len([record for record in service.records("in") if record.value]), len(before), "the commands")
    with service.process.paused():  # it dies with an unread wake-up, which resets the gateway's socket
        fails(lambda: remote.query("echo lost", timeout=0.2), Code.DEADLINE_EXCEEDED)
        service.process.kill()
    fails(lambda: remote.query("total"), Code.UNAVAILABLE, "process", error=-62)
    service.serve()
    same(remote.query("total"), "3", "the next process's answer")


def reflection_needs_no_login(cluster):
    gateway = Gateway(cluster.start(), "grpc", metrics=True).start()
    add_user(gateway, "ann", 4001)
    until(lambda: gateway.metric("users"), "the gateway to know the user")
    remote = Remote(gateway, Service(cluster, name="none"))
    for version in "v1", "v1alpha":
        listed, = remote.reflect({"services": "", "host": "h"}, version=version)
        same(([each.name for each in listed.services.services], listed.host, listed.request.WhichOneof("kind")),
             (["leat.v1.Services", "grpc.health.v1.Health"], "h", "services"), "the list")
    symbols = "Services", "Services.Call", "CallRequest", "CallRequest.data", "SessionResponse.kind", "APPLIED"
    for answer in remote.reflect({"file_name": "leat.proto"}, *({"symbol": f"leat.v1.{name}"} for name in symbols)):
        file = FileDescriptorProto.FromString(*answer.files.files)
        same([each.name for each in file.message_type], list(pb.DESCRIPTOR.message_types_by_name), "the types")
    nested, extended = remote.reflect({"symbol": "grpc.health.v1.HealthCheckResponse.ServingStatus"},
                                      {"extensions_of": "leat.v1.Open"})
    same((FileDescriptorProto.FromString(*nested.files.files).name, extended.extensions_of.name),
         ("health.proto", "leat.v1.Open"), "the answers")
    unknown = [{"symbol": name} for name in ("", "leat.v1", "leat.v1.", "leat.v1.Services.Append", "leat.v1.Call")]
    unknown += [{"file_name": "a.proto"}, {"extensions_of": "leat.v1.Services"},
                {"extension": {"type": "leat.v1.Open"}}]
    same([answer.error.status for answer in remote.reflect(*unknown, {})], [5] * len(unknown) + [3], "the errors")
    same((remote.reflect(), len(remote.reflect(*[{"file_name": "leat.proto", "host": "h" * 900}] * 200))), ([], 200),
         "no requests, and more than a window of them")
    fails(lambda: remote.reflect({"symbol": "x" * 2000}), Code.RESOURCE_EXHAUSTED, "1 KiB")


def logins_keep_their_identities(cluster):
    cluster.start()
    cert, key = certificate(cluster)
    service, gateway = served(cluster, "--tls-cert", cert, "--tls-key", key, "--user-sessions", "2")
    anonymous = Remote(gateway, service, ca=cert).session().opened()
    ann, bob, eve = (add_user(gateway, name, uid) for uid, name in enumerate(["ann", "bob", "eve"], 4001))
    allow(service, 4001, 4002)
    anonymous.fails(Code.UNAUTHENTICATED, "revoked")

    remote = Remote(gateway, service, ca=cert)
    mixed = [(login, remote.start("who", login=login)) for login in [ann, "ann:wrong", bob, None, eve] * 10]
    for login, future in mixed:
        if login in (ann, bob):
            same(future.result().data.split()[1], b"4001" if login == ann else b"4002", "the uid")
        else:
            fails(future.result, Code.PERMISSION_DENIED if login == eve else Code.UNAUTHENTICATED)
    same(remote.health(), SERVING, "the health without a login")

    of_ann, of_bob = (remote.session("echo secret", login=login).opened() for login in (ann, bob))
    remote.session(login=ann).fails(Code.RESOURCE_EXHAUSTED, "--user-sessions", error=-9)
    allow(service, 4001, 4002, 4003)
    same(remote.session(login=eve, session=of_ann.id).take("closed").error, -8, "the resume of another's session")

    gateway.user("remove", "ann")
    of_ann.fails(Code.UNAUTHENTICATED, "revoked")
    allow(service, 4001, 4003)
    of_bob.fails(Code.PERMISSION_DENIED, "revoked", error=-45)
    closed = service.events("closed", 5)  # with the two of unary calls
    check({str(each.id) for each in (anonymous, of_ann, of_bob)} < set(closed), f"the closed sessions: {closed}")
    fails(lambda: remote.call("who", login=ann), Code.UNAUTHENTICATED, "wrong")
    remote.session(login=bob, session=of_bob.id).fails(Code.PERMISSION_DENIED, "user 4002")
    same(remote.call("who", login=eve).split()[1], "4003", "the remaining user")


def an_appended_call_is_never_unavailable(cluster):
    """SN4. The policy repeats a call that ends with UNAVAILABLE."""
    service, gateway = served(cluster)
    policy = {"maxAttempts": 3, "initialBackoff": "0.01s", "maxBackoff": "0.01s", "backoffMultiplier": 1,
              "retryableStatusCodes": ["UNAVAILABLE"]}
    config = json.dumps({"methodConfig": [{"name": [{"service": "leat.v1.Services"}], "retryPolicy": policy}]})
    remote = Remote(gateway, service, options=[("grpc.service_config", config), ("grpc.enable_retries", 1)])
    same(remote.call("add 1"), "1", "the first reply")
    session, watch = remote.session().opened(), remote.watch()
    same(next(watch).status, SERVING, "the health")
    with service.process.paused():
        future = remote.start("add 10")
        until(lambda: commands(service, b"add 10"), "the call in the log")
        gateway.stop()
    fails(future.result, Code.UNKNOWN, "the outcome of the call is unknown")
    session.fails(Code.ABORTED, "stops")
    same(next(watch).status, NOT_SERVING, "the health at the stop")
    gateway.start()
    Remote(gateway, service).session(session=session.id, position=session.position).opened()
    same(Remote(gateway, service).call("add 0"), "11", "the total")


def an_unhealthy_gateway_sends_its_callers_away(cluster):
    service = Service(cluster)
    service.serve()
    gateway = Gateway(service.node, "grpc", "--unhealthy-ms", str(int(1000 + 1000 * PATIENCE))).start()
    remote = Remote(gateway, service)
    session, watch = remote.session("add 1").opened(), remote.watch()
    same((session.replies(1, 1), remote.call("add 1"), next(watch).status), (["1"], "2", 1), "the start")
    for node in cluster.nodes[1:]:
        node.pause()
    future = remote.start("add 10")
    same(next(watch).status, NOT_SERVING, "the health")
    session.fails(Code.ABORTED)
    fails(future.result, Code.UNKNOWN, "unknown")
    fails(lambda: remote.call("add 100"), Code.UNAVAILABLE, "majority")
    remote.session().fails(Code.UNAVAILABLE, "majority")
    for node in cluster.nodes[1:]:
        node.go_on()
    same(next(watch).status, SERVING, "the health afterwards")
    check(session.resume_with(remote, "add 1000", 2) in ("1002", "1012"), "the total")


def a_gateway_outlives_its_node(cluster):
    service, gateway = served(cluster)
    remote = Remote(gateway, service)
    session = remote.session("add 1").opened()
    same((session.replies(1, 1), remote.query("total")), (["1"], "1"), "the start")
    service.node.restart(clean=False)
    same(session.resume_with(remote, "add 10", 2), "11", "the reply after the restart")
    same(until(lambda: unless_away(lambda: remote.query("total")), "an answer"), "11", "the answer")


def sv13_a_gateway_raises_format_1(cluster):
    """The call is appended before any process has run."""
    shutil.unpack_archive(Path(__file__).parents[2] / "compat/halted/backup.tar.xz", backup := f"{cluster.dir}/backup")
    run(cluster.start(), "restore", backup)
    service = Service(cluster, name="tally0")
    service.do("resume", "--accept-loss")
    remote = Remote(Gateway(service.node, "grpc").start(), service)
    with ThreadPoolExecutor() as pool:
        call = pool.submit(remote.call, "add 1")
        until(lambda: service.do("info")["commands"] > 12, "the format record and the open")
        service.serve(fault="unasked")
        same(call.result(), "14", "the reply")
    fails(lambda: remote.query("total"), Code.UNIMPLEMENTED, "no query handler")


if __name__ == "__main__":
    main(a_session_survives_its_gateway, a_session_has_events_and_outcomes, a_pipeline_is_held_back_and_complete,
         unary_calls_share_a_session, queries_append_nothing, logins_keep_their_identities,
         an_appended_call_is_never_unavailable, (an_unhealthy_gateway_sends_its_callers_away, nodes(3)),
         a_refused_unary_call_opens_one_session, a_gateway_outlives_its_node, reflection_needs_no_login,
         slow(sv13_a_gateway_raises_format_1))
