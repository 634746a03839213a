# SPDX-License-Identifier: Apache-2.0
"""leat service events. tests/bindings/test_services.py reads events in each language."""
import json

from rig import EVENT, PATIENCE, Service, check, main, nodes, run, same, until
from members import on_terminal, spawn


def printed(service, *words, code=0):
    return run(service.node, "service", "events", service.name, *words, code=code).stdout.decode().splitlines()


def it_keeps_a_callers_text_as_text(service):
    text, socket = "é\x1b[2J\x9b\r\n99\ttrade\\", ("--socket", service.node.socket)
    same(run(service.node, "service", "call", service.name, "echo " + text).stdout.decode(), text + "\n", "a pipe")
    same(on_terminal("service", "call", service.name, "echo " + text, *socket).decode(),
         "é\\x1b[2J\\xc2\\x9b\r\n99\ttrade\\\n", "a reply on a terminal")
    run(service.node, "service", "call", service.name, "emit " + text)
    offset = until(lambda: [output.offset for output in service.outputs()
                            if output.kind == EVENT and "trade" in output.value], "the event")[0]
    words = "service", "events", service.name, "--from", offset, "--count", 1
    same(run(service.node, *words).stdout.decode(), f"{offset}\t\té\x1b[2J\x9b\\r\\n99\ttrade\\\n", "a pipe's line")
    same(on_terminal(*words, *socket).decode(), f"{offset}\t\té\\x1b[2J\\xc2\\x9b\\r\\n99\ttrade\\\n", "a terminal's")
    line = on_terminal(*words, "--json", *socket).decode()
    check(json.loads(line)["data"] == text and line[:-1].isprintable(), f"the object: {line!r}")
    said = run(service.node, "service", "call", service.name, "reject " + text, code=1).stderr.decode()
    check(said.endswith("rejected: é\\x1b[2J\\xc2\\x9b\\r\\n99\\ttrade\\\n"), f"the reason: {said!r}")


def it_prints_events_and_resumes(cluster):
    service = Service(cluster)
    service.serve()
    caller = service.caller()
    for command in "add 5", "echo reply", "tell news", "emit plain":
        caller("call", command)
    until(lambda: any(output.value == "plain" for output in service.outputs()), "the durable output")
    events = [output for output in service.outputs() if output.kind == EVENT]
    lines = [f"{event.offset}\t{event.key}\t{event.value}" for event in events]
    same([line.split("\t", 1)[1] for line in lines], ["open\tann", "total\t5", "told\tnews", "\tplain"], "the events")
    same(printed(service), lines, "all events")
    same(printed(service, "--from", events[1].offset + 1, "--count", 1), lines[2:3], "the next event")
    same(printed(service, "--from", "end"), [], "the events from now on")
    place = "--bookmark", f"{cluster.dir}/place"
    same([printed(service, *place, "--count", 2), printed(service, *place), printed(service, *place)],
         [lines[:2], lines[2:], []], "the events from a bookmark")
    times = {record.offset: record.time_ns for record in service.records("out")}
    same(list(map(json.loads, printed(service, "--json"))),
         [{"offset": event.offset, "time_ns": times[event.offset], "session": event.session,
           "command_offset": event.command, "data": event.value} | ({"key": event.key} if event.key else {})
          for event in events], "the objects")
    follower = spawn(service.node, "service", "events", service.name, "-f", "--from", events[-1].offset, "--count", 2)
    same(follower.stdout.readline(), lines[-1] + "\n", "the follower's first line")
    caller("call", "add 1")
    check(follower.communicate(timeout=60 * PATIENCE)[0].endswith("\ttotal\t6\n"), "the follower's event")
    it_keeps_a_callers_text_as_text(service)
    service.refuses("events", "--from", -3, saying="expected start, end, an offset or a time")
    Service(cluster, name="none").refuses("events", saying="no service is named")


def it_reports_void_output(cluster):
    service = Service(cluster)
    first, marker = service.void_output()
    service.refuses("events", saying=f"output from offset {first} to {marker} void")
    same(json.loads(printed(service, "--json", code=1)[-2]), {"offset": marker, "void_offset": first}, "the object")
    same(printed(service, "--from", marker + 1), [], "the events behind it")


def hi1_a_lost_void_marker_makes_a_reader_start_over(cluster):
    service, dest, place = Service(cluster), f"{cluster.dir}/backup", ("--bookmark", f"{cluster.dir}/place")
    first, marker = service.void_output(before=lambda: run(service.node, "backup", dest, "--service", service.name))
    same(json.loads(printed(service, *place, "--json", code=1)[-2])["void_offset"], first, "the marker")
    same(printed(service, *place), [], "the events behind it")
    service.do("rm", "--yes", "--force")
    run(service.node, "restore", dest, "--service", service.name)
    said = run(service.node, "service", "events", service.name, *place, code=1).stderr.decode()
    check(first < marker and "from offset 0" in said, f"the events from {first} on count again: {said}")


if __name__ == "__main__":
    main((it_prints_events_and_resumes, nodes(1)), (it_reports_void_output, nodes(1)),
         (hi1_a_lost_void_marker_makes_a_reader_start_over, nodes(1)))
