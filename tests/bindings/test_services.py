#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The scenarios of replicated services for one language (TAP). Usage: test_services.py LANGUAGE short|slow [WORD...]"""
import contextlib
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import bookmarks
import many_sessions
import runs
from binding import LANGUAGES, ROOT, check, dev, lack, library_environment, run
from binding import running_cluster, same, tap

sys.path.insert(0, str(ROOT / "tests/apps/service"))
from rig import EVENT, HOUR_MS, REPLY, WAIT_MS, Service, Tally, nodes, program, publisher_of  # noqa: E402
from rig import until, words  # noqa: E402

START_NS = 1_700_000_000 * 10 ** 9
MS = 10 ** 6
WAYS = "call", "offer", "future"
SNAPSHOT_BYTES = 128 << 20


def a_unit_test_needs_no_cluster(cluster, language):
    unit = Tally(cluster, language, LEAT_SOCKET=os.path.join(cluster.dir, "none"))
    unit("test", START_NS)
    ann, bob = unit.number("test-open", "ann", 1000), unit.number("test-open", "bob", 0)
    same(unit("test-call", ann, "who"), words([ann, 1000, 2, START_NS, "-"]), "the context")
    same(unit("test-call", 0, "add 5"), ["5"], "a plain command")
    unit.refuses("EREJECTED", "test-call", ann, "nonsense", saying="unknown verb")
    unit("test-upgrade", 2)
    same(unit("test-call", ann, "add 5"), ["15"], "the second version")
    same([unit.number("test-call", ann, text) for text in ("timer 7 9", "timer 7 50", "timer 8 1", "cancel 8")],
         [0, 1, 0, 1], "whether each timer existed")
    unit("test-advance", 49)
    unit("test-close", ann, "expired")
    unit("test-advance", 1)
    unit("test-close", bob, "closed")
    same(unit("test-events"), ["open=ann", "open=bob", "total=5", "version=2", "total=15", f"expired={ann}",
                               f"timer=7@{START_NS + 50 * MS}", f"closed={bob}"], "the events")
    unit.fails("ENOSESSION", "test-call", ann, "add 1")
    unit("test-call", 0, "forget")
    unit.refuses("EDIFFERS", "test-call", 0, "forget", saying='reply "2" here, and reply "1"')
    unit("test", START_NS)
    unit.refuses("EDIFFERS", "test-call", 0, "clock", saying="not deterministic")
    unit.finish()


def a_unit_test_closes_sessions_and_sets_deadlines(cluster, language):
    unit = Tally(cluster, language, LEAT_SOCKET=os.path.join(cluster.dir, "none"))
    unit("test", START_NS)
    ann, bob = unit.number("test-open", "ann", 0), unit.number("test-open", "bob", 0)
    same(unit("test-before", START_NS, ann, "add 1"), ["1"], "a call at its deadline")
    unit.refuses("EREJECTED", "test-before", START_NS - 1, ann, "add 1", saying="deadline")
    same([unit.number("test-call", ann, "kick", bob) for _ in range(2)], [1, 0], "whether the session was open")
    unit("test-close", ann, "operator")
    same(unit("test-events"), ["open=ann", "open=bob", "total=1", f"service={bob}", f"operator={ann}"], "the events")
    unit.finish()


def calls_events_and_snapshots(cluster, language):
    service = Service(cluster, language=language)
    both = service.serve()
    both.refuses("ENOTFOUND", "open", service.node.socket, "none", "ann", WAIT_MS, 1000, saying="leat service create")
    service.caller(within=both)
    same(both("call", "who")[:3], words([both.session, os.getuid(), 1]), "the context")
    same(both("pipeline", 600, "add 1"), words(range(1, 601)), "pipelined replies")
    same(sorted(map(int, both("together", 40, "add 1"))), list(range(601, 641)), "concurrent replies")
    both.refuses("EREJECTED", "call", "nonsense", saying="unknown verb")
    both.fails("ETOOBIG", "call", "x" * 2 ** 20)
    both.fails("ETOOBIG", "call", "zeros", 2 ** 20 - 255, outcome="unknown")
    same(len(both("call", "zeros", 2 ** 20 - 256)[0]), 2 ** 20 - 256, "the largest reply")
    same((both("call", "tell news"), both.hears()), ([], "told=news"), "an event for the session")
    service.append(b"who", b"key")
    service.append(b"add 1")
    same(both.total(), 641, "a read")
    until(lambda: both("role") == ["publisher", "up"], "the listeners")
    service.snapshot()
    both("stop")
    both("serve", service.node.socket, service.name, 1)
    same(both("call", "add 1"), ["642"], "the restored state and session")
    both("call", "timer 3 1")
    service.events("timer", 1)
    both("close")
    both.fails("ECLOSED", "call", "add 1")
    until(lambda: str(both.session) in service.events("closed"), "the end of the session")
    service.has_totals(range(1, 643))
    check(any(output.kind == REPLY and output.value.endswith(" key") for output in service.outputs()), "no key")
    both.refuses("EREJECTED", "ended", saying=f"skip {service.name} {service.append(b'crash')}")
    both.finish()


def late_calls_are_rejected_and_sessions_are_closed(cluster, language):
    service = Service(cluster, language=language)
    both = service.caller(within=service.serve())
    now_ns = int(both("call", "who")[3])
    for total, way in enumerate(WAYS, 1):
        both.refuses("EREJECTED", "before", now_ns - 1, way, "add 100", saying="deadline")
        same(both("before", now_ns + HOUR_MS * MS, way, "add 1"), [str(total)], f"the reply to a timely {way}")
    same((both("call", "kick", both.session), both.hears()), (["1"], "ended"), "the reply before the end")
    both.refuses("ENOSESSION", "call", "add 1", saying="the service has closed it")
    same(service.events("service", 1), [str(both.session)], "the sessions that the service closed")
    both("close")
    service.do("close", service.caller(within=both).session)
    same((both.hears(), service.events("operator", 1)), ("ended", [str(both.session)]), "the operator's close")
    both("close")
    both("stop")
    both.finish()


def a_unit_test_catches_a_query_that_changes_the_state(cluster, language):
    unit = Tally(cluster, language, LEAT_SOCKET=os.path.join(cluster.dir, "none"))
    unit("test", START_NS)
    unit("test-call", 0, "add 5")
    same(unit("test-query", 1000, "total") + unit("test-query", 1000, "who"), ["5", "1000"], "the answers")
    unit.refuses("EREJECTED", "test-query", 0, "crash", saying="on purpose")
    unit.fails("ETOOBIG", "test-query", 0, "zeros", 2 ** 20)
    same((unit("test-call", 0, "add 1"), unit("test-events")), (["6"], ["total=5", "total=6"]), "what follows them")
    unit.refuses("EDIFFERS", "test-query", 0, "bump", saying="a query has changed the state")
    unit.finish()


def failed_queries_are_logged_at_a_limited_rate(_, language):
    lines = f"test {START_NS}\n" + "test-query 7 nonsense\n" * 12
    logged = subprocess.run([program(language)], input=lines, env=library_environment(), text=True, capture_output=True,
                            timeout=WAIT_MS / 1000, check=True).stderr
    same([logged.count(text) for text in ("a query of uid 7 failed", "no more are logged")], [10, 1], logged)
    check({"java": "at Tally.query", "python": "in query"}.get(language, "verb") in logged, logged)


def queries_see_the_calls_and_fail_alone(cluster, language):
    service = Service(cluster, language=language)
    asker = service.caller(options=["queries"])
    asker.refuses("ENOPROCESS", "query", "total", saying="no process")
    asker.fails("EINVAL", "call", "add 1")
    both = service.caller(within=service.serve(), direct=True)
    for total in words(range(1, 4)):
        same(both("call", "add 1") + both("query", "total") + asker("query", "total"), [total] * 3, "the totals")
    same((asker.session, asker("query", "who")), (0, [str(os.getuid())]), "the session and the uid")
    for way in WAYS[1:]:
        same(asker("queries", 600, way, "echo x"), ["x"] * 600, f"the answers to each {way}")
        asker.refuses("EREJECTED", "queries", 3, way, "crash", saying="on purpose")
    both.refuses("EREJECTED", "query", "nonsense", saying="unknown verb")
    both.fails("ETOOBIG", "query", "x" * 2 ** 20)
    both.fails("ETOOBIG", "query", "zeros", 2 ** 20 - 255)
    same(len(both("query", "zeros", 2 ** 20 - 256)[0]), 2 ** 20 - 256, "the largest answer")
    same(len(both("query", "echo", "x" * (2 ** 20 - 261))[0]), 2 ** 20 - 261, "the answer to the largest query")
    same(both("call", "add 1"), ["4"], "a call after them")
    both("close")
    both("stop")
    asker.fails("ENOPROCESS", "query", "total")
    both("serve", service.node.socket, service.name, 1)
    both.becomes("standby", "publisher")
    same(asker("query", "total"), ["4"], "the answer of the next process")
    asker("close")
    both("stop")
    for driver in asker, both:
        driver.finish()


def logged_events(service, last):
    """The driver's words for all events, once that with the value `last` is durable."""
    until(lambda: any(output.value == last for output in service.outputs()), f"the event {last}")
    outputs = service.outputs()
    times = {record.offset: record.time_ns for record in service.records("out")}
    return [f"{out.offset}/{times[out.offset]}/{out.session}/{out.command}/{out.key or '-'}={out.value}"
            for out in outputs if out.kind == EVENT]


def events_are_read_without_replies(cluster, language):
    service = Service(cluster, language=language)
    both, place = service.caller(within=service.serve()), (service.node.socket, service.name)
    for command in "add 5", "echo reply", "tell news", "nonsense":
        both.answer("call", command)
    service.do("sessions")  # its output has other kinds
    both("call", "emit plain")
    events = logged_events(service, "plain")
    same([event.split("/")[-1] for event in events], ["open=ann", "total=5", "told=news", "-=plain"], "the events")
    check(f"/{both.session}/" in events[2], f"no session in {events[2]}")
    both.fails("ENOTFOUND", "events", place[0], "none", "first", "bounded")
    same(both("events", *place, "first", "bounded"), ["0"], "the first offset")
    *taken, stop = both("take", 2)
    same((taken, int(stop)), (events[:2], int(events[1].split("/")[0]) + 1), "two events and the offset behind them")
    same(both("events", *place, stop, "bounded"), [stop], "the offset of a resumed reader")
    same(both("take", 9)[:-1], events[2:], "the other events")
    same(both("take-in-group", *place, "readers", 3) + both("take-in-group", *place, "readers", 1), events, "a group's")
    now, = both("events", *place, "end", "follow")
    both("call", "echo reply")
    both("call", "emit later")
    later = logged_events(service, "later")[-1:]
    same(both("take", 1)[:-1], later, "the follower's event")
    both("events", *place, now, "bounded")
    same(both("take", 9)[:-1], later, "the events from where the follower began")
    both("close")
    both("stop")
    both.finish()


def a_reader_learns_of_void_output(cluster, language):
    service = Service(cluster)
    reader, place = Tally(cluster, language), (service.node.socket, service.name)
    first, marker = service.void_output()
    process = service.serve()
    service.events("told", 2)
    void, valid = logged_events(service, "void")
    reader("events", *place, "first", "bounded")
    same(reader("take", 1)[:-1], [void], "the event before the marker")
    reader.fails("EROLLBACK", "take", 1, detail=first)
    same(reader("take", 0), [str(marker + 1)], "the offset behind the marker")
    same(reader("take", 9)[:-1], [valid], "the event behind the marker")
    reader.fails("EROLLBACK", "take-in-group", *place, "readers", 2, detail=first)
    for driver in reader, process:
        driver.finish()


def a_process_that_alone_differs_stops(cluster, language):
    service = Service(cluster)
    others, caller = [service.serve(), service.serve()], service.caller()
    caller("call", "forget")
    service.snapshot()
    process = service.serve(language=language)  # the snapshot lacks that count
    service.append(b"forget")
    process.refuses("EDIFFERS", "ended", saying='reply "1" here')
    same((caller("call", "add 1"), [other.total() for other in others]), (["1"], [1, 1]), "the others")


def anonymous_bytes(driver):
    return int(re.search(r"RssAnon:\s*(\d+) kB", Path(f"/proc/{driver.process.pid}/status").read_text())[1]) << 10


def growth_during(driver, action):
    """Of the process's own memory. Its peak would include the logs that it maps."""
    with ThreadPoolExecutor() as pool:
        first = most = anonymous_bytes(driver)
        running = pool.submit(action)
        while not wait([running], 0.002).done:
            most = max(most, anonymous_bytes(driver))
        running.result()
    return max(most, anonymous_bytes(driver)) - first


def a_large_snapshot_is_not_held_in_memory(cluster, language):
    service = Service(cluster, "--replicas", 1, language=language)
    both = service.caller(within=service.serve())
    same(both("call", "pad", SNAPSHOT_BYTES >> 16), [str(SNAPSHOT_BYTES)], "the padding")

    def restart():
        both("stop")
        both("serve", service.node.socket, service.name, 1)
        same(both("call", "pad 0"), [str(SNAPSHOT_BYTES)], "the restored padding")
    both("call", "forget")
    growths = growth_during(both, service.snapshot), growth_during(both, restart)
    same(both("call", "forget"), ["1"], "the count that only a restore forgets")
    print(f"# growth in bytes while taking and loading: {growths}")
    check(max(growths) < SNAPSHOT_BYTES // 4, "the process grew with its snapshot")


def calls_go_on_through_kills(cluster, language):
    service = Service(cluster, language=language)
    processes = [service.serve(node) for node in cluster.nodes]
    caller, total = service.caller(cluster.nodes[0]), 0
    for victim in [*cluster.nodes, None]:
        publisher = publisher_of(processes, caller)
        caller.send("pipeline", 10000, "add 1")
        until(lambda: publisher.total() > total, "the first calls")
        (victim or publisher).kill()
        if victim is caller.node:
            until(lambda: processes[0]("role")[1] == "down", "the news of the lost node")
            victim.start()
        same(caller.result(), words(range(total + 1, total + 10001)), "the replies")
        total += 10000
        if victim and victim is not caller.node:
            victim.start()
    service.has_totals(range(1, total + 1))
    service.replay()


def a_caller_hears_of_its_connection_and_its_end(cluster, language):
    service = Service(cluster, language=language)
    caller = Tally(cluster, language, cluster.nodes[2])
    caller.refuses("EAGAIN", "open", caller.node.socket, service.name, "early", 2000, 1000, saying="no process")
    process = service.serve()
    service.caller(within=caller, session_ms=3000, timeout_ms=3000)
    with process.paused():
        caller.fails("EDEADLINE", "call", "add 1", outcome="unknown")
    same(caller("call", "add 1"), ["2"], "the call after a late one")
    caller.node.kill()
    same(caller("hear"), ["down"], "the news")
    until(lambda: str(caller.session) in service.events("expired"), "the expiry")
    caller.node.start()
    same(caller.hears(), "ended", "the news")
    caller.refuses("ENOSESSION", "call", "add 1", saying="expired")
    same(process.total(), 2, "the total")


def languages_serve_together_until_one_reads_the_clock(cluster, language):
    service = Service(cluster, language=language)
    others = [name for name in ["c", *LANGUAGES] if name != language and (name == "c" or not lack(name))]
    processes = [service.serve(version=2)]
    caller = service.caller()
    caller("call", "add 1")
    service.snapshot()
    processes += [service.serve(version=2, language=name) for name in others if program(name).exists()]
    service.do("upgrade", 2)
    for command in "add 2", "who", "timer 1 0", "tell x", "nonsense", "echo":
        caller.answer("call", command)
    same({process.total() for process in processes}, {5}, "the totals")
    offset = service.append(b"clock")
    for process in processes:
        process.becomes("halted").fails("EDIFFERS", "read", WAIT_MS)
    service.is_unhealthy(f"offset {offset}", "not deterministic")
    check(f"offset {offset}" in service.replay(2, code=1), "the replay does not name the command")


def the_scenarios_pass_with_an_installed_package(cluster, language):
    folder = Path(cluster.dir, "installed")
    folder.mkdir()
    if language == "c":
        sources = [shutil.copy(path, folder) for path in (ROOT / "tests/apps/service").glob("tally*.[ch]")]
        run("cc", "-D_GNU_SOURCE", *(path for path in sources if path.endswith(".c")), "-o", folder / "example",
            *run("pkg-config", "--cflags", "--libs", "leat-service").split())
    else:
        dev(language, "install", "package", folder, ROOT / "bindings" / language / SOURCES[language])
    for scenario in SHORT:
        scenario(cluster, folder / "example")


def its_own_tests_pass(cluster, language):
    Service(cluster, name="echo").do("create", "--segment", "4MiB")
    dev(language, "service", LEAT_SOCKET=cluster.nodes[0].socket)


SOURCES = {"go": "internal/tally/main.go", "java": "src/test/java/Tally.java", "python": "tests/tally.py",
           "rust": "tests/driver/tally.rs"}
SHORT = [a_unit_test_needs_no_cluster, a_unit_test_closes_sessions_and_sets_deadlines, calls_events_and_snapshots,
         late_calls_are_rejected_and_sessions_are_closed, events_are_read_without_replies,
         a_reader_learns_of_void_output, a_unit_test_catches_a_query_that_changes_the_state,
         queries_see_the_calls_and_fail_alone]
SLOW = [calls_go_on_through_kills, a_caller_hears_of_its_connection_and_its_end,
        a_process_that_alone_differs_stops, a_large_snapshot_is_not_held_in_memory,
        languages_serve_together_until_one_reads_the_clock, the_scenarios_pass_with_an_installed_package]


def main():
    if len(sys.argv) < 3 or sys.argv[2] not in ("short", "slow"):
        sys.exit(__doc__)
    language, part, *chosen = sys.argv[1:]
    short = SHORT + [*runs.SCENARIOS, bookmarks.events_are_resumed_at_bookmarks,
                     failed_queries_are_logged_at_a_limited_rate,
                     many_sessions.one_handle_carries_many_sessions, its_own_tests_pass] * (language != "c")
    short += [many_sessions.a_failed_append_ends_a_session_like_any_other_cause] * (language not in ("c", "rust"))
    tests = [(test.__name__.replace("_", " "), lambda cluster, test=test: test(cluster, language))
             for test in (short if part == "short" else SLOW)
             if not chosen or any(word in test.__name__ for word in chosen)]
    lacking = language != "c" and lack(language)
    if lacking or part == "slow":
        return tap.run_tests(tests, lambda: running_cluster(**nodes()), lacking)
    with running_cluster(**nodes(1)) as cluster:
        return tap.run_tests(tests, lambda: contextlib.nullcontext(cluster))


if __name__ == "__main__":
    sys.exit(main())
