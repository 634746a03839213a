# SPDX-License-Identifier: Apache-2.0
"""A call is applied once, for its user, and a session ends only by its caller's silence (SV7)."""
import os
import time
from unittest import mock

from mixed_runs import MixedRuns
from rig import CALL, CLOSE, OPEN, VERSION, Service, Tally, as_user, check, main, nodes, python_binding
from rig import run, same, until
from cluster import skip_unless_root, slow

USER = 65531
HOUR_NS = 3600 * 10 ** 9


def sv7_a_number_counts_once(cluster):
    service = Service(cluster)
    service.append(kind=OPEN, session=7, number=HOUR_NS)
    for number, amount in (1, 1), (1, 10), (2, 100), (4, 1000), (3, 10000):
        service.append(b"add %d" % amount, kind=CALL, session=7, number=number)
    same(service.serve().total(), 101, "the total")
    same(service.events("expired", 1), ["7"], "the session with a gap")


def sv7_sv10_records_of_another_user_are_void(cluster):
    skip_unless_root()
    os.chmod(cluster.dir, 0o777)
    service = Service(cluster)
    service.do("allow", f"user:{USER}:call")
    service.serve(version=2)
    caller = service.caller()

    def forge():
        service.append(b"add 10", kind=CALL, session=caller.session, number=1)
        service.append(kind=CLOSE, session=caller.session)
        service.append(kind=VERSION, number=2)
        service.append(b"add 100")
    as_user(USER, forge)
    same(caller("call", "add 1"), ["101"], "the reply")


def the_environment_lengthens_a_sessions_timeout(cluster):
    service = Service(cluster)
    service.serve()

    def driver(seconds):
        return Tally(cluster, "c", service.node, LEAT_SESSION_TIMEOUT_SECONDS=seconds)
    for seconds, own_ms in ("600", 2000), ("600", 900_000), ("", 300_000):
        service.caller(within=driver(seconds), session_ms=own_ms)
    with mock.patch.dict(os.environ, LEAT_SESSION_TIMEOUT_SECONDS="700"):
        with python_binding().attach(service.node.socket) as client, client.sessions(service.name) as sessions:
            sessions.open("own", session_timeout=2)
            same(sorted(row["timeout_ns"] // 10 ** 9 for row in service.do("sessions")["sessions"]),
                 [300, 600, 700, 900], "the timeouts")
    for seconds in "0", "3601", "10m", "-1", "9" * 30:
        driver(seconds).refuses("EINVAL", "open", service.node.socket, service.name, "ann", 1000, 1000,
                                saying=f"LEAT_SESSION_TIMEOUT_SECONDS is '{seconds}'")


def sv7_only_a_silent_caller_expires(cluster):
    service = Service(cluster)
    service.serve()
    idle, silent = service.caller(session_ms=2000), service.caller(session_ms=2000)
    with silent.paused():
        same(service.events("expired", 1), [str(silent.session)], "the expired sessions")
        silent.send("call", "add 10")
    check(silent.receive()[1] == "LEAT_ENOSESSION", "the call of an expired session")
    same(idle("call", "add 1"), ["1"], "the reply")
    idle.kill()
    same(service.events("expired", 2)[1], str(idle.session), "the session on a quiet log")


def sv7_an_outage_ends_no_session(cluster):
    service = Service(cluster)
    service.serve()
    caller, node = service.caller(session_ms=2000), service.node
    node.kill()
    overdue = time.monotonic() + 2.5
    until(lambda: time.monotonic() > overdue, "the session's timeout to pass")
    node.start()
    same(caller("call", "add 1"), ["1"], "the reply")


def health_reports_a_service_without_room_for_a_session(cluster):
    service = Service(cluster)
    service.serve()
    with MixedRuns(service, 4096) as runs:
        service.is_unhealthy("full", "4096 sessions")
        service.do("close", next(iter(runs.users)))
    until(lambda: run(service.node, "health", code=None).returncode == 0, "the health with one free place")


if __name__ == "__main__":
    main((sv7_a_number_counts_once, nodes(1)),
         (sv7_sv10_records_of_another_user_are_void, nodes(1, more=f"clients: {{uids: [{USER}]}}\n")),
         (sv7_only_a_silent_caller_expires, nodes(1)), (slow(sv7_an_outage_ends_no_session), nodes(1)),
         (the_environment_lengthens_a_sessions_timeout, nodes(1)),
         (health_reports_a_service_without_room_for_a_session, nodes(1)))
