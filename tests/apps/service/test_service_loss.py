# SPDX-License-Identifier: Apache-2.0
"""A power cut or a forced recovery takes the end of one of a service's logs (SV8, SV9)."""
import contextlib
import sys

from rig import VOID, Service, check, main, nodes, same, until, words
from binding import ROOT
from members import healthy, move, replicas, run
from test_recover import lose, recover, reports
from test_service_snapshots import fill

sys.path.append(str(ROOT / "tests/chaos"))
from faultcalls import FaultCalls  # noqa: E402


def exposed(cluster, suffix, *options):
    """That log is on the last three of cluster.nodes, and no other has ever held it. The rest is on the first."""
    service = Service(cluster, "--replicas", 1, *options)
    holders = replicas(service.node)[f"{service.name}.{suffix}.0"]
    cluster.nodes.sort(key=lambda node: node.id in holders)
    ids = [node.id for node in cluster.nodes]
    for log in "in", "out", "snap", "ctl":
        move(service.node, f"{service.name}.{log}.0", sorted(ids[2:]) if log == suffix else ids[:1])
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
    lost = [node.id for node in cluster.nodes[3:]]
    lose(cluster, *lost)
    for node in cluster.running():
        node.stop()
    paths = reports(cluster.nodes)
    for node in cluster.nodes:
        recover(node, "--lost", ",".join(words(lost)), *paths, "--yes")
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


def sd4_a_lost_call_ends_a_direct_session(cluster):
    service, process, _ = exposed(cluster, "in")
    caller = service.caller(direct=True)
    with forgotten(cluster):
        same(caller("call", "add 10"), ["11"], "the reply")
        service.has_totals([1, 11])
    process.fails("ERESTORED", "ended")
    service.start().becomes("halted")
    service.do("resume", "--accept-loss")
    same(caller.hears(), "ended", "the old session")
    same(service.caller(direct=True)("call", "add 2"), ["3"], "a new session's reply")
    service.replay()


def sv9_output_beyond_the_commands_halts(cluster):
    service, process, caller = exposed(cluster, "in")
    with forgotten(cluster):
        caller("call", "add 10")
        service.has_totals([1, 11])
    process.fails("ERESTORED", "ended")
    service.start().becomes("halted")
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
        service.snapshot()
        before = service.outputs()
    check(len(service.outputs()) < len(before), "nothing was lost")
    service.serve()
    until(lambda: service.outputs() == before, "the same output")
    same(service.caller()("call", "add 1"), ["11"], "the reply")
    healthy(service.node)


def sv8_a_reply_needs_no_second_disk_write(cluster):
    holder = cluster.nodes[2]
    calls = FaultCalls(cluster.dir, holder)
    holder.enter = calls.environment
    service = Service(cluster, "--replicas", 1)
    for log in "in", "out", "snap", "ctl":
        move(service.node, f"{service.name}.{log}.0", [3 if log == "out" else 1])
    process, caller = service.serve(), service.caller(holder)
    service.events("open", 1)
    calls.set(refuse_share=10 ** 6)
    caller("call", "tell once")
    with process.paused():
        holder.power_cut()
        calls.clear()
        holder.start()
        same(service.events("told"), [], "the events after the power cut")
        same([caller("hear")[0] for _ in range(3)], ["told=once", "down", "up"], "the caller's news")
    caller("call", "tell next")
    same((caller.hears(), service.events("told", 2)), ("told=next", ["once", "next"]), "the events")


def sv9_output_whose_commands_are_trimmed_halts(cluster):
    service, process, caller = exposed(cluster, "out", "--retention-bytes", "8MiB", "--snapshot-bytes", "1GiB")
    with forgotten(cluster):
        fill(caller, 14)
        service.snapshot()
        service.snapshot()
        until(service.first_offset, "the trim")
    service.start().becomes("halted")
    service.is_unhealthy("cannot be produced again")
    service.do("resume", "--accept-loss")
    same(service.caller()("pipeline", 2, "add 1"), words([2, 3]), "the replies")
    check(sum(output.kind == VOID for output in service.outputs()) == 56, "the lost offsets are not void")


if __name__ == "__main__":
    main((sv8_a_reply_needs_no_second_disk_write, nodes()), *((test, nodes(5)) for test in (
        sv9_equal_output_of_other_commands_halts, sv9_output_beyond_the_commands_halts,
        sv9_a_stale_snapshot_does_not_load, sv8_lost_output_is_produced_again,
        sv9_output_whose_commands_are_trimmed_halts, sd4_a_lost_call_ends_a_direct_session)))
