#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat-grpc's method Sessions, and the tokens of a resume, with stock grpcio."""
import time
from typing import Any

from remote import (PATIENCE, SECOND, Code, Remote, Shared, allow, check, command, fails, main,
                    pb, run, same, served, store_users, until)
from tap import slow

EINVAL, ETOOBIG, ENOLOG, ENOSESSION, ESESSIONS = -1, -3, -4, -8, -9
ENOTFOUND, EFENCEDOUT, EACCESS, EPERM = -32, -37, -45, -14
ENDLESS = 2**31 - 1  # iterations of a hash that outlasts the test


def close(slot: int) -> Any:
    return pb.Input(slot=slot, close=True)


def sessions_share_a_stream(cluster: Any) -> None:
    service, first, second = served(cluster, "--max-sessions", "5", count=2)
    stream = Shared(Remote(first, service))
    same(len(stream.send().receive().outputs), 0, "the answer to an empty request without sessions")
    stream.send(stream.attach(0, service="absent")).closed(0, ENOTFOUND, "absent")
    stream.send(stream.attach(0, label="ann"), stream.attach(4095, events=True), command(0, "add 1"),
                command(4095, "tell x"), command(7, "add 100"), command(0, "add 2"))
    ann, bob = (stream.take(slot, "opened") for slot in (0, 4095))
    same((stream.reply(0, 1), stream.reply(0, 2), ann.token), ("1", "3", ""), "the replies, and the token")
    while len(stream.outputs[4095]) < 2:
        stream.receive()
    event = next(output for output in stream.outputs.pop(4095) if output.HasField("event"))
    same((event.event.key, event.event.data, event.event.offset + 1), (b"told", b"x", event.position), "the event")
    stream.send()
    while not (positions := stream.receive().outputs):
        pass
    same([(each.slot, each.position >= stream.positions[0]) for each in positions], [(0, True), (4095, True)],
         "the answer to an empty request")

    stream.send(stream.attach(1, service="other"), stream.attach(2, timeout_ns=5), pb.Input(slot=3, attach=pb.Attach()))
    for slot, saying in (1, "not 'other'"), (2, "timeout_ns"), (3, "must have an open"):
        stream.closed(slot, EINVAL, saying)
    stream.send(*(stream.attach(slot) for slot in (1, 2, 3, 4)), stream.attach(5, session=12345))
    ids = [stream.take(slot, "opened").session for slot in (1, 2, 3)]
    stream.closed(4, ESESSIONS, "--max-sessions")
    stream.closed(5, ESESSIONS, can_resume=True)
    stream.send(command(1, "echo a"), command(1, "add 100", number=3), command(1, "add 100"),
                command(2, "x" * (2 << 20)), command(3, "what"), command(3, "add 100", deadline_ns=1), close(3))
    same(stream.reply(1, 1), "a", "the reply before the gap")
    stream.closed(1, EINVAL, "call 3 leaves a gap after call 1")
    stream.closed(2, ETOOBIG, "call 1 has")
    same([stream.take(3, "reply").outcome for _ in range(2)], [pb.REJECTED] * 2, "the outcomes")
    stream.closed(3, 0)
    same(set(service.events("closed", 3)), set(map(str, ids)), "the closed sessions")

    other = Shared(Remote(second, service))
    other.send(other.attach(9, session=ann.session, position=stream.positions[0]), command(9, "add 2", number=2),
               command(9, "add 10"), other.attach(8, session=ids[0]))
    same((other.take(9, "opened").last_number, other.reply(9, 3)), (2, "13"), "the resumed session")
    other.closed(8, ENOSESSION)
    stream.closed(0, EFENCEDOUT, can_resume=True)
    other.send(command(9, "add 20")).requests.put(None)
    same((other.reply(9, 4), list(other.responses)), ("33", []), "the end of a stream that is half closed")

    stream.send(stream.attach(4095)).fails(Code.INVALID_ARGUMENT, "slot 4095 is in use")
    Shared(Remote(first, service)).send(close(4096)).fails(Code.INVALID_ARGUMENT, "4,096")
    stream = Shared(Remote(first, service))
    stream.send(stream.attach(0, session=bob.session, position=event.position)).take(0, "opened")
    other = Shared(Remote(second, service))
    other.send(other.attach(0)).take(0, "opened")
    second.stop()
    other.fails(Code.ABORTED, "stops")
    run(service.node, "service", "rm", service.name, "--force")
    while not stream.outputs[0] or not stream.outputs[0][-1].HasField("closed"):
        stream.receive()
    same(stream.outputs[0][-1].closed.error, ENOLOG, "the end of a removed service's session")


def a_slow_session_delays_no_other(cluster: Any) -> None:
    service, gateway = served(cluster, "--user-calls", "20")
    stream, count = Shared(Remote(gateway, service)), 500
    stream.send(stream.attach(0, window=100), stream.attach(1), *[command(0, "zeros 68")] * count, command(1, "echo b"))
    for slot in 0, 1:
        stream.take(slot, "opened")
    same((stream.reply(1, 1), len(stream.outputs[0])), ("b", 1), "a reply behind a full window, and what that lets in")
    stream.send(pb.Input(slot=0, window=100 * count))
    same({stream.reply(0, 1 + number) for number in range(count)}, {"0" * 68}, "the replies in the wider window")

    slots = range(2, 42)
    stream.send(*map(stream.attach, slots), *(command(slot, "zeros 500000") for slot in slots), command(1, "add 1"))
    service.has_totals([1])
    for slot in slots:
        stream.take(slot, "opened")
        same(len(stream.reply(slot, 1)), 500000, "a reply that was not read for a while")
    same(stream.reply(1, 2), "1", "the last reply")


def one_request_keeps_all_sessions_alive(cluster: Any) -> None:
    service, gateway = served(cluster, "--user-calls", "1")
    timeout = 1 + PATIENCE / 4
    remote = Remote(gateway, service)
    talking, held, silent = (Shared(remote) for _ in range(3))
    for stream in talking, held, silent:
        stream.send(*(stream.attach(slot, timeout_ns=int(timeout * SECOND)) for slot in (0, 1)))
        for slot in 0, 1:
            stream.take(slot, "opened")
    with service.process.paused():
        held.send(*[command(0, "add 0")] * 100)
        talking.send(talking.attach(2), talking.attach(3), close(3))
        talking.closed(3, 0, "cancelled")
        end = time.monotonic() + 1.5 * timeout
        while time.monotonic() < end:
            same(len(held.receive().outputs), 0, "the outputs of a stream that is held")
            talking.send(pb.Input(slot=100, window=1))
        same(gateway.metric("calls_total"), 16, "the calls of the held stream")
    for slot in 0, 1:
        silent.closed(slot, ENOSESSION)
    talking.take(2, "opened")
    for stream in talking, held:
        same(stream.send(command(1, "echo alive")).reply(1, 1), "alive", "the reply of a session that made no call")


def each_session_has_its_login(cluster: Any) -> None:
    service, gateway = served(cluster)
    store_users(gateway, {"ann": 4001, "bob": 4002, "eve": 4003})
    allow(service, 4001, 4002)
    stream = Shared(Remote(gateway, service))
    stream.send(stream.attach(0, "eve")).closed(0, EACCESS, "user 4003")
    stream.send(stream.attach(0)).closed(0, EPERM, "needs a user")
    same(gateway.metric("services"), 0, "the services that these have opened")
    stream.send(stream.attach(0, "ann"), stream.attach(1, "bob"), command(0, "who"), command(1, "who"))
    ids = {str(stream.take(slot, "opened").session) for slot in (0, 1)}
    same([stream.reply(slot, 1).split()[1] for slot in (0, 1)], ["4001", "4002"], "the uids")
    wrong = [("ann", str(guess)) for guess in range(20)] + [("ann", "x" * 400), ("ann", "")]
    stream.send(*(stream.attach(2 + slot, *login) for slot, login in enumerate(wrong)))
    for slot in range(len(wrong)):
        stream.closed(2 + slot, EPERM, "wrong")
    stream.send(stream.attach(2, "ann")).take(2, "opened")

    guesser = Shared(Remote(gateway, service))
    for guess in range(8):
        guesser.send(guesser.attach(0, "bob", str(guess))).closed(0, EPERM)
    guesser.send(guesser.attach(0, "bob")).fails(Code.UNAVAILABLE, "too many refused logins")
    other = Shared(Remote(gateway, service, "bob:bob's secret"))
    other.send(other.attach(0), command(0, "who")).take(0, "opened")
    same(other.reply(0, 1).split()[1], "4002", "the uid of the stream's metadata")

    allow(service, 4001)
    stream.closed(1, EACCESS, "revoked")
    same(stream.send(command(0, "echo still")).reply(0, 2), "still", "the other login's reply")
    store_users(gateway, {"ann": 4001}, "new secret")
    stream.closed(0, EPERM, "revoked")
    check(ids < set(service.events("closed", 4)), "the sessions were not closed in the service")


def a_token_resumes_only_its_session(cluster: Any) -> None:
    service, first, second = served(cluster, count=2)
    store_users(first, {"ann": 4001, "bob": 4001})
    allow(service, 4001)
    stream = Shared(Remote(first, service))
    stream.send(stream.attach(0, "ann"), stream.attach(1, "ann"))
    one, two = (stream.take(slot, "opened") for slot in (0, 1))
    same((len(one.token), int(one.token[:16], 16)), (48, one.session), "the token's size and id")
    remote = Remote(second, service)
    other = Shared(remote)
    other.send(other.attach(0, "ann", "", one.token, session=one.session), command(0, "who"))
    same((other.take(0, "opened").token, other.reply(0, 1).split()[:2]), ("", [str(one.session), "4001"]), "the resume")
    forged = two.token[:16] + one.token[16:]
    for user, token, session in (("ann", one.token, 0), ("ann", one.token, two.session),
                                 ("bob", one.token, one.session), ("ann", forged, two.session),
                                 ("ann", one.token[:-1], one.session)):
        other.send(other.attach(1, user, "", token, session=session)).closed(1, EPERM)
    other.send(other.attach(1, "ann", token=forged, session=two.session)).take(1, "opened")

    single = Remote(first, service).session(login="ann:ann's secret").opened()
    for fields in {}, {"session": two.session}:
        remote.session(login="ann:", token=single.token, **fields).fails(Code.UNAUTHENTICATED)
    resumed = remote.session("echo x", login="ann:?", token=single.token, session=single.id).opened()
    same(resumed.replies(1, 1), ["x"], "the reply in the method Session")
    metadata = [("authorization", "Basic YW5uOj8="), ("leat-token", single.token)]  # ann:?
    for method, request in ("Call", pb.CallRequest), ("Query", pb.QueryRequest):
        fails(lambda: remote.method(f"/leat.v1.Services/{method}", pb.CallResponse)(  # noqa: B023
            request(service=service.name), None, metadata), Code.UNAUTHENTICATED)  # noqa: B023
    store_users(first, {"ann": 4001}, "new secret")
    other.closed(0, EPERM, "revoked")
    other = Shared(Remote(second, service))
    other.send(other.attach(0, "ann", token=one.token, session=one.session)).closed(0, EPERM, "wrong")


def a_thousand_logins_resume_without_a_hash(cluster: Any) -> None:
    service, first, second = served(cluster, count=2)
    slots = range(1000)
    store_users(first, {f"user{slot}": 5000 + slot for slot in slots} | {"ann": 4001})
    store_users(first, {"slow": 4002}, iterations=ENDLESS)
    service.do("allow", "everyone:invoke")
    stream, crowd = Shared(Remote(first, service)), Shared(Remote(second, service))
    stream.send(*(stream.attach(slot, f"user{slot}", label="x" * 100) for slot in slots))  # beyond the first window
    opened = [stream.take(slot, "opened") for slot in slots]
    crowd.send(*(crowd.attach(slot, "ann") for slot in slots))
    same(len({crowd.take(slot, "opened").session for slot in slots}), 1000, "the sessions of one login")
    first.kill()

    other = Shared(Remote(second, service))
    other.send(other.attach(1000, "slow", "a"), other.attach(1001, "slow", "b"))  # they take both places for hashes
    other.send(*(other.attach(slot, f"user{slot}", token=each.token, session=each.session,
                              position=stream.positions[slot]) for slot, each in enumerate(opened)))
    other.send(*(command(slot, "who") for slot in slots))
    for slot, each in enumerate(opened):
        other.take(slot, "opened")
        same(other.reply(slot, 1).split()[:2], [str(each.session), str(5000 + slot)], "the session and its uid")
    other.send(other.attach(1002, "ann")).take(1002, "opened")

    # A guess that misses the quick hash must not leave the next guess a quick answer.
    guesser = Shared(Remote(second, service))
    guesser.send(guesser.attach(0, "ann", "wrong"), close(0), guesser.attach(1, "ann"),
                 guesser.attach(2, "user0", token=opened[0].token, session=opened[0].session)).take(2, "opened")
    guesser.send(command(2, "echo"), close(1)).closed(1, 0, "cancelled")
    second.kill()


def a_resume_waits_behind_a_backlog(cluster: Any) -> None:
    service, gateway, hasty = served(cluster, count=2)
    hasty.stop()
    hasty.options += ["--timeout-ms", str(int(400 * PATIENCE))]
    hasty.start()
    first = Remote(gateway, service).session().opened()
    remote = Remote(hasty, service)
    remote.session().half_close().opened().ends()
    with service.process.paused():
        resumed = remote.session(session=first.id, position=first.position, answers_early=True)
        resumed.send().take(None)
        remote.session().fails(Code.ABORTED, "--timeout-ms")
        resumed.send().take(None)
        resumed.send("add 1").take(None)
        broken = Shared(remote)
        broken.send(broken.attach(0, label="broken"))
        until(lambda: any(record.value.endswith(b"broken") for record in service.records("in")), "the open in the log")
        broken.responses.cancel()
        until(lambda: hasty.metric("streams") == 1, "the stream to end")
    same(next(each for each in resumed.responses if each.WhichOneof("kind")).opened.session, first.id, "the session")
    same(resumed.replies(1, 1), ["1"], "the reply")
    same(len(service.events("closed", 2)), 2, "the closed sessions, whose ids no client has learned")


if __name__ == "__main__":
    main(sessions_share_a_stream, slow(a_slow_session_delays_no_other), one_request_keeps_all_sessions_alive,
         each_session_has_its_login, a_token_resumes_only_its_session, slow(a_thousand_logins_resume_without_a_hash),
         a_resume_waits_behind_a_backlog)
