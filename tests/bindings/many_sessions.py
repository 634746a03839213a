# SPDX-License-Identifier: Apache-2.0
"""Scenarios for a handle with many sessions. test_services.py runs them, and test_remote_caller.py through gateways."""
import os
import re
import sys
import time
from pathlib import Path

from binding import ROOT, check, same

sys.path.insert(0, str(ROOT / "tests/apps/service"))
from rig import HOUR_MS, REPLY, RING_BEGIN, WAIT_MS, Service, Tally, until  # noqa: E402

LARGE = "x" * 16000  # 17 such events fill a session's queue
QUIET_SECONDS = 0.12  # more than two of the polls that a library of 0.5 needs


def usage(driver):
    return [len(os.listdir(f"/proc/{driver.process.pid}/{kind}")) for kind in ("task", "fd")]


def numbered(prefix, count):
    return [f"{prefix}{number}" for number in range(count)]


def each_has_its_own_identity_and_order(service, driver, ann, bob):
    same([driver("on", one, "call", "who")[0] for one in (ann, bob)], [ann, bob], "the sessions of the calls")
    for one in ann, bob:
        driver("on", one, "start", 20, f"echo {one}-")
    for one in ann, bob:
        same(driver("on", one, "finish"), numbered(f"{one}-", 20), "the replies")
        driver("on", one, "start", 20, f"tell {one}-")
    for one in bob, ann:
        same(driver("on", one, "hear", 20), numbered(f"told={one}-", 20), "the events")
        driver("on", one, "finish")
    before, labels = usage(driver), numbered("trader", 100)
    traders = driver("add", *labels)
    same(len({ann, bob, *traders}), 102, "the distinct ids")
    until(lambda: {"ann", "bob", *labels} <= set(service.events("open")), "the labels")
    growth = [now - then for now, then in zip(usage(driver), before)]
    check(max(growth) < 5, f"100 sessions took {growth} threads and descriptors")  # a runtime may start one of its own
    return traders


def a_slow_consumer_delays_no_other(service, driver, slow, other):
    driver("on", slow, "start", 20, f"tell {LARGE}")
    until(lambda: driver.number("on", slow, "ended") >= 16, "the queue to fill")
    driver("on", slow, "start", 80, f"tell {LARGE}")
    until(lambda: f"{LARGE}99" in service.events("told"), "the last event in the log")
    same(driver("on", other, "call", "tell news") + driver("on", other, "hear", 1), ["told=news"], "the other's event")
    check(driver.number("on", slow, "ended") < 100, "the slow session was not paused")
    check(driver("on", slow, "hear", 100) == numbered(f"told={LARGE}", 100), "the slow session's events")
    driver("on", slow, "finish")


def each_ends_alone(service, driver, leaving, kicked, staying):
    driver("on", leaving, "start", 40, f"tell {LARGE}")  # it pauses, which must not hold up its close
    driver("on", leaving, "close")
    driver("on", leaving, "finish")
    driver.fails("ECLOSED", "on", leaving, "call", "echo")
    driver("on", kicked, "call", "tell last")
    same(driver("on", staying, "call", "kick", kicked), ["1"], "whether the session was open")
    same(driver("on", kicked, "hear", 1), ["told=last"], "the event before the end")
    driver.refuses("ENOSESSION", "on", kicked, "hear", 1, saying="the service has closed it")
    driver.refuses("ENOSESSION", "on", kicked, "call", "echo", saying="the service has closed it")
    same(driver("on", staying, "call", "echo on"), ["on"], "the reply of a session that stays")
    until(lambda: leaving in service.events("closed"), "the close")


def each_gets_direct_replies(service, driver):
    def count(session, kind):
        return sum(output.kind == kind and output.session == int(session) for output in service.outputs())

    def is_direct(session):
        logged = count(session, REPLY)
        same(driver("on", session, "call", "tell news") + driver("on", session, "hear", 1), ["told=news"], "the event")
        return count(session, RING_BEGIN) > 0 and count(session, REPLY) == logged
    driver("sessions", service.node.socket, service.name, "-", WAIT_MS, HOUR_MS, "direct")
    sessions = driver("add", "ann", "bob")
    until(lambda: all(map(is_direct, sessions)), "direct replies")
    driver("close-sessions")


def wakes(driver):
    """Of a JVM, only Leat's thread counts."""
    states = [path.read_text() for path in Path(f"/proc/{driver.process.pid}/task").glob("*/status")]
    own = [text for text in states if text.startswith("Name:\tleat-caller")]
    is_java = any(text.startswith("Name:\tVM Thread") for text in states)
    return sum(int(re.search(r"\nvoluntary_ctxt_switches:\s*(\d+)", text)[1]) for text in (own if is_java else states))


def is_quiet(driver):
    before = wakes(driver)
    time.sleep(QUIET_SECONDS)
    return wakes(driver) == before


def one_handle_carries_many_sessions(cluster, language):
    service = Service(cluster)
    process, driver = service.serve(), Tally(cluster, language)
    driver("sessions", service.node.socket, service.name, "-", WAIT_MS, HOUR_MS)
    ann, bob = driver("add", "ann", "bob")
    same(driver("on", ann, "query", "who"), [str(os.getuid())], "the answer")
    traders = each_has_its_own_identity_and_order(service, driver, ann, bob)
    a_slow_consumer_delays_no_other(service, driver, ann, bob)
    each_ends_alone(service, driver, traders[0], traders[1], bob)
    until(lambda: is_quiet(driver), "the idle caller to sleep")
    driver("on", ann, "start", 40, f"tell {LARGE}")
    driver("close-sessions")
    driver("on", ann, "finish")
    driver.fails("ECLOSED", "on", bob, "call", "echo")
    until(lambda: {ann, bob, *traders[2:]} <= set(service.events("closed")), "the closes")
    each_gets_direct_replies(service, driver)
    for one in driver, process:
        one.finish()


def a_failed_append_ends_a_session_like_any_other_cause(cluster, language):
    """The library reports the append's own error, which programs would take for a reason to try again. Only a poll,
    as in Rust, passes that on."""
    service = Service(cluster)
    process, driver = service.serve(), Tally(cluster, language)
    driver("sessions", service.node.socket, service.name, "-", WAIT_MS, HOUR_MS, "direct")
    ann, bob = driver("add", "ann", "bob")
    process.finish()
    driver("on", ann, "start", 1, "echo")
    until(lambda: any(record.value == b"echo0" for record in service.records("in")), "the call in the log")
    service.do("rm", "--yes")
    driver.refuses("ENOSESSION", "on", ann, "finish", outcome="unknown", saying="has ended")
    driver.refuses("ENOSESSION", "on", bob, "hear", 1, saying="has ended")
    driver.refuses("ENOSESSION", "on", bob, "call", "echo", saying="has ended")
    driver.finish()


def each_has_its_own_login(service, driver, *options):
    """The options log in with the uid 4001. The user bob has the uid 4002, and the password "b:secret"."""
    driver("sessions", "/nonexistent", service.name, "-", WAIT_MS, HOUR_MS, *options)
    ann, bob = driver("add", "ann", "bob:bob:b:secret")
    for one, uid in (ann, "4001"), (bob, "4002"):
        same(driver("on", one, "call", "who")[1:2] + driver("on", one, "query", "who"), [uid, uid], "the users")
    driver.fails("EPERM", "add", "eve:bob:wrong")
    each_has_its_own_identity_and_order(service, driver, ann, bob)
    driver("close-sessions")
