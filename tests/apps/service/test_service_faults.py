# SPDX-License-Identifier: Apache-2.0
"""Programs that differ, fail or are too old, and the operator's steps for them."""
import sys

from rig import CLOSE, OPEN, REPLY, TICK, VOID, WAIT_MS, Service, Tally, ask, check, main, nodes, run, same, until
from binding import ROOT
from members import spawn

sys.path.append(str(ROOT / "tests/chaos"))
from faultcalls import FaultCalls  # noqa: E402
from tap import slow  # noqa: E402


def sv4_the_wall_clock_halts_every_process(cluster):
    service = Service(cluster)
    first = service.serve()
    offset = service.append(b"clock")
    first.becomes("publisher")
    second = service.start().becomes("halted")
    first.becomes("halted")
    service.is_unhealthy(f"process {second.process.pid}", f"offset {offset}", "not deterministic")
    service.append(b"add 1")
    Tally(cluster).refuses("EAGAIN", "open", service.node.socket, service.name, "ann", 1000, 1000, saying="differs")
    service.refuses("snapshot", saying="halted")
    same(len(service.outputs()), 1, "the outputs")
    service.refuses("resume", saying="differs")
    second("stop")
    service.do("resume", "--accept-loss")
    service.has_totals([1])
    same([output.kind for output in service.outputs()[:3]], [REPLY, VOID, REPLY], "the outputs")


def sv10_a_version_holds_from_one_offset(cluster):
    service = Service(cluster)
    old, new, caller = service.serve(), service.serve(version=2), service.caller()
    caller("call", "add 1")
    service.refuses("upgrade", 2, saying=f"process {old.process.pid}")
    service.do("upgrade", 2, "--force")
    same(caller("call", "add 1"), ["3"], "the reply")
    until(lambda: old.process.pid not in service.control()["roles"], "the old program to leave")
    old.refuses("EVERSION", "ended", saying="version 2 from offset 2")
    service.snapshot()
    service.start().refuses("EVERSION", "ended", saying="has version 2")
    new("stop")
    service.serve(version=3)
    same(caller("call", "add 1"), ["5"], "the reply after a restore")
    service.replay(2)


def sv11_a_failed_command_is_named_and_skipped(cluster):
    service = Service(cluster)
    processes, caller = [service.serve(), service.serve()], service.caller()
    with processes[0].paused(), processes[1].paused():
        good = service.append(b"add 1")
        caller.send("call", "crash")
        until(lambda: len(service.records("in")) == good + 2, "the call")
    for process in processes:
        process.refuses("EREJECTED", "ended", saying=f"offset {good + 1} failed: on purpose")
    service.has_totals([1])
    same(service.events("crash"), [], "the failed command's events")
    service.is_unhealthy(f"offset {good + 1}", "on purpose")
    service.refuses("skip", good, saying="cannot be skipped")
    service.refuses("skip", good + 2, saying="ends at")
    service.do("skip", good + 1)
    service.serve()
    check("skipped" in caller.receive(), "the caller does not learn of the skip")
    same((caller("call", "add 1"), service.events("crash")), (["2"], []), "the reply and the dropped event")
    service.replay()


def a_skipped_timer_spares_its_record(cluster):
    service = Service(cluster)
    service.append(b"timer 13 0")
    offset = service.append(b"add 1")
    service.start(fault="timer").refuses("EREJECTED", "ended", saying=f"timer 13 at offset {offset}")
    for other in ["--timer", 14], ["--session", 13], ["--command"]:
        service.refuses("skip", offset, *other, saying="another input has failed there")
    service.do("skip", offset)
    same(service.do("info")["skipped"], [{"offset": offset, "timer": 13}], "the skipped inputs")
    same(service.serve(fault="timer")("read", WAIT_MS), ["1"], "the total")


def inputs_that_kill_are_named_and_skipped(cluster):
    service = Service(cluster)
    service.append(kind=OPEN, session=2 ** 62, number=3600 * 10 ** 9)
    service.append(b"timer 13 0")
    tick, close = service.append(kind=TICK), service.append(kind=CLOSE, session=2 ** 62)
    service.append(b"add 1")
    service.refuses("skip", tick, saying="holds no command")
    for advice in f"{tick} --timer 13", f"{close} --session {2 ** 62}":
        said = service.replay(code=1, fault="fatal")
        check(f"leat service skip {service.name} {advice}" in said, said)
        service.do("skip", *advice.split())
    same(service.serve(fault="fatal").total(), 1, "the total")


def the_clock_of_the_tool_hides_no_process(cluster):
    service = Service(cluster)
    process, calls = service.serve(), FaultCalls(cluster.dir, service.node)

    def count(hours):
        calls.set(realtime_ns=hours * 3600 * 10 ** 9)
        return ask(service.node, "service", "info", service.name, enter=calls.environment)["process_count"]
    same(count(1), 1, "the processes, by a clock that is ahead")
    run(service.node, "service", "snapshot", service.name, enter=calls.environment)
    process.kill()
    until(lambda: count(-1) == 0, "the dead process to go, by a clock that is behind")


def a_failed_resume_publishes_nothing(cluster):
    """Only a process that loads the snapshot differs."""
    service = Service(cluster)
    right = service.serve(fault="restore")
    service.append(b"forget")
    service.snapshot()
    service.append(b"forget")
    until(lambda: len(service.outputs()) == 2, "the replies")
    wrong = service.start().becomes("halted")
    right.becomes("halted")
    service.append(b"add 1")
    service.beats(2)
    with wrong.paused():
        resume = spawn(service.node, "service", "resume", service.name)
        right.becomes("standby", "publisher")
        service.beats(1)
    same((resume.wait(), service.events("total")), (1, []), "the exit code and the events")


def a_crash_loop_is_unhealthy(cluster):
    service = Service(cluster)
    first = service.serve()
    service.append(b"echo")
    until(service.outputs, "the reply")
    first.kill()
    offset = service.append(b"die")

    def is_reported():
        process = Tally(cluster)
        process.send("serve", service.node.socket, service.name, 1)
        same(process.process.wait(WAIT_MS / 1000), 9, "the exit code")
        return f"caught up, and commands wait from offset {offset}" in str(run(service.node, "health", code=None))
    until(is_reported, "leat health to report the waiting command")
    check(f"offset {offset}" in service.replay(code=1), "the replay does not name the command")


if __name__ == "__main__":
    main(*((test, nodes(1)) for test in (
        sv4_the_wall_clock_halts_every_process, sv10_a_version_holds_from_one_offset,
        sv11_a_failed_command_is_named_and_skipped, slow(a_skipped_timer_spares_its_record),
        inputs_that_kill_are_named_and_skipped, slow(the_clock_of_the_tool_hides_no_process),
        slow(a_failed_resume_publishes_nothing), slow(a_crash_loop_is_unhealthy))))
