#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One caller with a thousand sessions, beside its node and through gateways (traders.c)."""
import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path

from remote import WAIT, Gateway, Remote, Service, Shared, check, main, nodes, same, served, store_users, until
from rig import ask
from test_service_counts import serve, within
from traders import Traders
from tap import slow

SESSIONS = 1000
ESESSIONS = -9
ENDLESS = 2**31 - 1  # iterations of a hash that outlasts the test
HASH_ITERATIONS = 200_000  # as `user add` has them


def echo_service(cluster, gateways=0):
    service = Service(cluster, segment="16MiB")
    started = [Gateway(service.node, "grpc", metrics=True).spawn() for _ in range(gateways)]
    service.process = serve(service, "runs")
    return service, *(gateway.ready() for gateway in started)


def end_of(service, suffix="in"):
    with service.log(suffix) as log:
        return log.end()


def sessions_of(service):
    return service.do("sessions")["sessions"]


def a_further_session_costs_no_thread_descriptor_or_frame(cluster):
    service, gateway = echo_service(cluster, 1)
    for traders in Traders(service), Traders(service, gateway, way="descriptor"):
        traders("open", 1), traders("call", 1)
        few = traders.resources()
        traders("open", SESSIONS - 1), traders("call", 2, "events")
        same(traders.resources(), few, "the threads and descriptors")
        same(len({row["label"] for row in sessions_of(service)}), SESSIONS, "the service's sessions")
        begin = end_of(service)
        traders("call", 20)
        log = next(row["log"] for row in ask(service.node, "status")["logs"] if row["name"] == f"{service.name}.in.0")
        within({"frames": traders("frames", log, begin)["frames"] / (20 * SESSIONS)}, {"frames": 0.05})
        traders.close()
        until(lambda: not sessions_of(service), "the sessions to close")


@contextlib.contextmanager
def system_calls(cluster, pids):
    """Gives a list that has their number afterwards."""
    path, found = Path(cluster.dir, "calls"), []
    tracer = subprocess.Popen(["strace", "-f", "-c", "-U", "calls", "-o", path, *(f"-p{pid}" for pid in pids)],
                              stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(tracer)
    for _ in pids:
        check("attached" in tracer.stderr.readline(), "strace does not attach")
    yield found
    tracer.send_signal(signal.SIGINT)
    tracer.communicate()
    print("#", ", ".join(re.findall(r"\d{3,} \w+", path.read_text())))
    found.append(int(re.search(r"(\d+) total", path.read_text())[1]))


def a_remote_call_takes_few_system_calls(cluster):
    """Of three nodes, three processes, the gateway and the caller. It needs a quiet host, because their timers make
    system calls too, for as long as the calls take."""
    service, gateway = echo_service(cluster, 1)
    programs = [service.process, gateway.process, *(node.process for node in cluster.nodes)]
    for node in cluster.nodes[1:]:
        programs.append(subprocess.Popen(service.process.args, stdout=subprocess.PIPE,
                                         env={**os.environ, "LEAT_SOCKET": node.socket}))
        cluster.helpers.append(programs[-1])
        same(programs[-1].stdout.readline(), b"serves\n", "a process's first line")
    traders, rounds = Traders(service, gateway), 100
    traders("open", SESSIONS), traders("call", 5)
    with system_calls(cluster, [each.pid for each in (*programs, traders.process)]) as found:
        traders("call", rounds)
    within({"system calls": found[0] / (rounds * SESSIONS)}, {"system calls": 0.4})


def a_slow_or_absent_program_delays_no_session(cluster):
    service, gateway = echo_service(cluster, 1)
    for traders in Traders(service, way="descriptor"), Traders(service, gateway):
        traders("open", 10)
        begin = end_of(service, "out")
        traders("burst", 500)
        until(lambda: end_of(service, "out") >= begin + 1000, "calls to be applied without a poll")
        before = traders("settle")
        traders("flood", 100)
        until(lambda: end_of(service, "out") >= begin + 1200, "the slow session's calls to be applied")
        report = traders("call", 20, "events")
        check(report["unanswered"] >= 90, f"a paused session has got more than its window: {report}")
        same(traders("settle")["events"] - before["events"], 100 + 9 * 20, "the events")
        traders.close()


def sessions_share_a_ring(cluster):
    """SD6. The budgets hold for the least of three loads, because a stall of the host sends replies through the log."""
    service, = echo_service(cluster)
    traders, rounds = Traders(service, way="descriptor", route="direct"), 100

    def ends():
        return [ask(service.node, "tail-position", f"{service.name}.{log}.0")["position"] for log in ("in", "out")]

    def log_bytes():
        traders.await_direct_replies()
        before = ends()
        traders("call", rounds)
        return [(end - begin) / (rounds * SESSIONS) for begin, end in zip(before, ends())]
    traders("open", SESSIONS)
    command, reply = map(min, zip(*(log_bytes() for _ in range(3))))
    within({"command": command, "direct reply": reply}, {"command": 89, "direct reply": 1})
    traders("flood", 100)
    report = traders("call", 2, "events")
    check(report["unanswered"] >= 85, f"a paused session has got more than its window: {report}")
    traders("settle")
    for fault in service.snapshot, lambda: (service.process.kill(), serve(service, "runs")):
        traders.await_direct_replies()
        traders.begin("load")
        fault()
        traders.stop()
    traders.await_direct_replies()
    same(sum(row["calls"] for row in sessions_of(service)), traders("settle")["replies"], "the calls that were applied")
    traders.close()


def an_idle_caller_wakes_only_for_its_keepalive(cluster):
    """A remote keepalive has a response, which wakes both of the caller's threads."""
    service, gateway = echo_service(cluster, 1)
    local, remote, keepalives = Traders(service, way="descriptor"), Traders(service, gateway, way="descriptor"), 2
    for traders in local, remote:
        traders("open", 100), traders("call", 1), traders.begin("wait")
    with service.log("in") as log, log.read("end", follow=True, timeout=WAIT) as reader:
        def await_keepalives(count):
            while count > 0:
                count -= next(reader).headers[0][1][0] == 4
        await_keepalives(100)
        before = local.sleeps(), remote.sleeps()
        await_keepalives(100 * keepalives)
    within({"local": (local.sleeps() - before[0]) / keepalives, "remote": (remote.sleeps() - before[1]) / keepalives},
           {"local": 6, "remote": 6})


def sessions_replace_their_copies_on_a_dead_stream(cluster):
    """The gateway still has all of them on a stream that will never be read again, and is at both its limits."""
    service, gateway = served(cluster, "--max-sessions", "50", "--user-sessions", "50")
    store_users(gateway, {"ann": 4001})
    service.do("allow", "everyone:invoke")
    dead, new, slots = Shared(Remote(gateway, service)), Shared(Remote(gateway, service)), range(50)
    dead.send(*(dead.attach(slot, "ann") for slot in slots))
    opened = [dead.take(slot, "opened") for slot in slots]
    with service.process.paused():  # so that all resumes are there together
        new.send(*(new.attach(slot, "ann", token=each.token, session=each.session, position=dead.positions[slot])
                   for slot, each in enumerate(opened)))
        until(lambda: gateway.metric("sessions") == 100, "the resumes to be admitted")
    same([new.take(slot, "opened").session for slot in slots], [each.session for each in opened], "the sessions")
    new.send(new.attach(50, "ann")).closed(50, ESESSIONS, "--user-sessions")


def lose_gateway(cluster, iterations):
    """The second gateway has seen none of the logins, and both its places for hashes are taken for ever."""
    service, first, second = echo_service(cluster, 2)
    store_users(first, {f"user{number}": 5000 + number for number in range(SESSIONS)}, iterations=iterations)
    store_users(first, {"slow": 4002}, iterations=ENDLESS)
    service.do("allow", "everyone:invoke")
    blocker, traders = Shared(Remote(second, service)), Traders(service, first, second)
    traders("open", SESSIONS, "logins")
    blocker.send(blocker.attach(0, "slow", "a"), blocker.attach(1, "slow", "b"))
    before = {(row["session"], row["uid"]) for row in sessions_of(service)}
    same({user for _, user in before}, set(range(5000, 5000 + SESSIONS)), "the sessions' users")
    traders.begin("load")
    until(lambda: first.metric("calls_total") >= 10 * SESSIONS, "the load")
    first.kill()
    until(lambda: second.metric("calls_total") >= 10 * SESSIONS, "the load at the second gateway")
    report = traders.stop()
    same((report["events"], report["outages"]), (report["replies"], 1), "the events and the outages")
    same({(row["session"], row["uid"]) for row in sessions_of(service)}, before, "the sessions")
    same(sum(row["calls"] for row in sessions_of(service)), report["replies"], "the calls that were applied")
    traders.close()
    second.kill()


def a_thousand_logins_lose_their_gateway_under_load(cluster):
    lose_gateway(cluster, 1)


def so_do_logins_with_real_hashes(cluster):
    lose_gateway(cluster, HASH_ITERATIONS)


if __name__ == "__main__":
    main(*((test, nodes(3 if test is a_remote_call_takes_few_system_calls else 1) | {"idle": "block"}) for test in (
        a_further_session_costs_no_thread_descriptor_or_frame, slow(a_remote_call_takes_few_system_calls),
        a_slow_or_absent_program_delays_no_session, sessions_share_a_ring, an_idle_caller_wakes_only_for_its_keepalive,
        sessions_replace_their_copies_on_a_dead_stream, a_thousand_logins_lose_their_gateway_under_load,
        slow(so_do_logins_with_real_hashes))))
