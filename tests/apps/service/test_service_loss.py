# SPDX-License-Identifier: Apache-2.0
"""A forced recovery takes the end of one of a service's logs (SV9)."""
import contextlib

from rig import VOID, Service, check, main, nodes, same, until, words
from members import healthy, move, run
from test_recover import lose, recover, reports
from test_service_snapshots import fill


def exposed(cluster, suffix, *options):
    """That log is on the nodes 3 to 5, and the others are on node 1."""
    service = Service(cluster, "--replicas", 1, *options)
    for log in "in", "out", "snap", "ctl":
        move(service.node, f"{service.name}.{log}.0", [3, 4, 5] if log == suffix else [1])
    process, caller = service.serve(), service.caller()
    caller("call", "add 1")
    service.has_totals([1])
    run(cluster.nodes[2], "tail", f"{service.name}.{suffix}.0", "--from", 0)
    return service, process, caller


@contextlib.contextmanager
def forgotten(cluster):
    """The exposed log loses what it gets within the block."""
    cluster.nodes[2].stop()
    yield
    lose(cluster, 4, 5)
    for node in cluster.running():
        node.stop()
    paths = reports(cluster.nodes)
    for node in cluster.nodes:
        recover(node, "--lost", "4,5", *paths, "--yes")
    for node in cluster.nodes:
        node.start()
    cluster.leader()


def sv9_equal_output_of_other_commands_halts(cluster):
    service, process, caller = exposed(cluster, "in")
    with forgotten(cluster):
        service.append(b"add 10")
        service.has_totals([1, 11])
        process("stop")
    service.append(b"add 10")
    process = service.start().becomes("halted")
    service.is_unhealthy("offset 2 that was lost")
    service.do("resume", "--accept-loss")
    service.has_totals([1, 11, 11])
    same([(output.number, output.offset) for output in service.outputs() if output.kind == VOID], [(4, 6)], "voids")
    same((caller.hears(), process.total()), ("ended", 11), "the old session and the total")
    service.replay()


def sv9_a_running_process_notices_lost_commands(cluster):
    service, process, caller = exposed(cluster, "in")
    with forgotten(cluster):
        caller("call", "add 10")
        service.has_totals([1, 11])
    process.becomes("halted")
    service.do("resume", "--accept-loss")
    same(service.caller()("call", "add 1"), ["2"], "the reply")


def sv9_a_stale_snapshot_does_not_load(cluster):
    service, process, caller = exposed(cluster, "in")
    with forgotten(cluster):
        caller("call", "add 10")
        offset = service.snapshot()
        process("stop")
    for _ in range(3):
        service.append(b"add 100")
    process = service.start().becomes("halted")
    service.is_unhealthy(f"snapshot at offset {offset}")
    service.do("resume", "--accept-loss")
    same(process.total(), 301, "the total")
    service.has_totals([1, 11, 101, 201, 301])


def sv8_lost_output_is_produced_again(cluster):
    service, process, caller = exposed(cluster, "out")
    with forgotten(cluster):
        caller("pipeline", 9, "add 1")
        caller("call", "tell once")
        service.snapshot()
        before = service.outputs()
    until(lambda: service.outputs() == before, "the same output")
    same(caller("call", "add 1"), ["11"], "the reply")
    caller("call", "tell next")
    same([caller.hears(), caller.hears()], ["told=once", "told=next"], "the caller's events")
    healthy(service.node)


def sv9_output_whose_commands_are_trimmed_halts(cluster):
    service, process, caller = exposed(cluster, "out", "--retention-bytes", "8MiB", "--snapshot-bytes", "1GiB")
    with forgotten(cluster):
        fill(caller, 14)
        service.snapshot()
        service.snapshot()
        until(service.first_offset, "the trim")
    process.becomes("halted")
    service.is_unhealthy("cannot be produced again")
    service.do("resume", "--accept-loss")
    same(service.caller()("pipeline", 2, "add 1"), words([2, 3]), "the replies")
    check(sum(output.kind == VOID for output in service.outputs()) == 56, "the lost offsets are not void")


if __name__ == "__main__":
    main(*((test, nodes(5)) for test in (
        sv9_equal_output_of_other_commands_halts, sv9_a_running_process_notices_lost_commands,
        sv9_a_stale_snapshot_does_not_load, sv8_lost_output_is_produced_again,
        sv9_output_whose_commands_are_trimmed_halts)))
