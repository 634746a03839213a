# SPDX-License-Identifier: Apache-2.0
"""Who takes a snapshot, when it counts (SV5), and what may be trimmed (SV6)."""
import sys

from rig import CALL, Service, check, main, nodes, publisher_of, run, same, until
from binding import ROOT
from members import healthy, move, spawn

sys.path.append(str(ROOT / "tests/compat"))
from fixtures import HERE, raised, unpack  # noqa: E402

SETTINGS = nodes(1) | {"cluster": "5e1f0c3a-7b54-4d2e-9a10-3c6d8e2f4b71"}
from tap import slow  # noqa: E402


def fill(caller, mebibytes):
    caller("pipeline", 2 * mebibytes, "add 0", "x" * 2 ** 19)


def sv5_a_standby_takes_the_snapshot(cluster):
    service = Service(cluster)
    processes, caller = [service.serve(fault="stuck"), service.serve(fault="stuck")], service.caller()
    publisher = publisher_of(processes, caller)
    standby, = set(processes) - {publisher}
    until(lambda: sorted(service.control()["roles"].values()) == [1, 2], "the roles to be known")
    with standby.paused():
        spawn(service.node, "service", "snapshot", service.name)
        service.beats(3)
    same(until(lambda: service.control()["taker"], "a taker"), standby.process.pid, "the taker")
    same(caller("call", "add 1"), ["1"], "a reply during the snapshot")


def sv5_a_snapshot_waits_for_its_output(cluster):
    service = Service(cluster)
    move(service.node, f"{service.name}.out.0", [3])
    process = service.serve()
    cluster.nodes[2].stop()
    service.append(b"add 1")
    same(process.total(), 1, "the total")
    spawn(service.node, "service", "snapshot", service.name)
    until(lambda: service.control()["taker"] or service.control()["snapshots"], "a taker")
    service.beats(3)
    same(service.control()["snapshots"], [], "the snapshots")
    cluster.nodes[2].start()
    until(lambda: service.control()["snapshots"], "the snapshot")


def sv6_commands_outlive_snapshots_that_do_not_load(cluster):
    service = Service(cluster, "--retention-bytes", "8MiB", "--snapshot-bytes", "1GiB")
    broken, caller = service.serve(fault="restore"), service.caller()
    caller("call", "add 7")
    fill(caller, 14)
    for _ in range(3):
        offset = service.snapshot()
        service.is_unhealthy(f"loading the snapshot at offset {offset}")
    service.beats(4, unless=service.first_offset)
    same(service.first_offset(), 0, "the first offset")
    same(broken.total(), 7, "the total")
    broken("stop")
    service.serve()
    service.beats(3)
    same((service.control()["loaded"], service.first_offset()), ([offset], 0), "with one loaded snapshot")
    fill(caller, 14)
    newest = service.snapshot()
    check(until(service.first_offset, "the trim") < offset, "the older snapshot has lost its commands")
    service.do("discard", newest)
    service.refuses("discard", offset, saying="no usable snapshot")
    same(caller("call", "add 1"), ["8"], "the reply")
    service.replay()
    service.start(fault="restore").refuses("ETRIMMED", "ended", saying="on purpose")


def a_faulty_snapshot_is_discarded(cluster):
    service = Service(cluster)
    service.serve()
    caller = service.caller()
    caller("call", "forget")
    offset = service.snapshot()
    caller("call", "forget")
    service.start().becomes("halted")
    service.is_unhealthy(f"snapshot at offset {offset} is faulty")
    service.do("discard", offset)
    service.do("resume")
    same(caller("call", "forget"), ["3"], "the reply")
    healthy(service.node)


def a_failed_snapshot_stops_nothing(cluster):
    service = Service(cluster, "--snapshot-bytes", "1MiB")
    broken, caller = service.serve(fault="snapshot"), service.caller()
    service.refuses("snapshot", saying="on purpose")
    service.is_unhealthy("on purpose")
    fill(caller, 1)
    broken("stop")
    service.serve()
    until(lambda: service.control()["snapshots"], "a snapshot by size")
    run(service.node, "health")


def format_1_opens(cluster, form=1):
    unpack(cluster, HERE / f"service{form}/cluster.tar.xz", arenas=False)
    cluster.nodes[0].start()
    raised(cluster.leader())
    service = Service(cluster, name="tally0")
    service.serve(version=2)
    service.append(b"add 100", kind=CALL, session=7, number=2)
    same(service.caller()("call", "cancel 5"), ["1"], "whether the timer existed")
    service.has_totals([2, 22, 222])
    until(lambda: service.control()["loaded"], "the snapshot to count as loaded")
    until(lambda: service.do("info")["format"] == 2, "the raise")
    check(7 in [row["session"] for row in service.do("sessions")["sessions"]], "the stored session is not listed")
    service.snapshot()
    service.serve(version=2)
    same(service.call("add 0"), "222", "the total")
    service.replay(2)


def format_2_opens(cluster):
    format_1_opens(cluster, 2)


if __name__ == "__main__":
    main((slow(sv5_a_standby_takes_the_snapshot), nodes(1)), (slow(sv5_a_snapshot_waits_for_its_output), nodes()),
         (slow(sv6_commands_outlive_snapshots_that_do_not_load), nodes(1)), (a_faulty_snapshot_is_discarded, nodes(1)),
         (a_failed_snapshot_stops_nothing, nodes(1)), (format_1_opens, SETTINGS), (format_2_opens, SETTINGS))
