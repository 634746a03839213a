# SPDX-License-Identifier: Apache-2.0
"""Output appears once, whichever process publishes it."""
import re
import subprocess
import sys

from rig import TICK, Service, ask, check, main, nodes, publisher_of, run, same, until, words
from binding import ROOT, built, library_environment
from links import cut, enter_namespace, mend
from members import by_id, lead, placement
from tap import slow


def sv3_a_paused_publisher_repeats_nothing(cluster):
    service = Service(cluster)
    processes, caller = [service.serve(), service.serve()], service.caller()
    try:
        for turn in range(4):
            with publisher_of(processes, caller).paused():
                same(caller("pipeline", 500, "add 1")[-1], str(500 * turn + 500), "the last reply")
    finally:  # repeated output halts the service, which a caller sees only as a timeout
        totals = service.events("total")
        check(len(totals) == len(set(totals)), "an event is repeated")
        events = [output._replace(offset=0) for output in service.outputs() if output.key]  # also before any total
        check(len(events) == len(set(events)), "an event is repeated")
    same([process.total() for process in processes], [2000, 2000], "the totals")
    service.has_totals(range(1, 2001))


def sv2_a_timer_fires_once_on_a_quiet_log(cluster):
    service = Service(cluster)
    processes, caller = [service.serve(), service.serve()], service.caller()
    publisher = publisher_of(processes, caller)
    caller("call", "timer 1 300")
    publisher.kill()
    deadline = int(service.events("timer", 1)[0].split("@")[1])
    service.append(kind=TICK)
    caller("call", "add 1")
    service.has_totals([1])
    commands = service.records("in")
    same([output.command for output in service.outputs() if output.key == "timer"],
         [next(record.offset for record in commands if record.time_ns >= deadline)], "where it fired")
    check(sum(record.headers[0][1][0] == TICK for record in commands) <= 5, "too many ticks")


def a_slow_process_holds_up_nobody(cluster):
    service = Service(cluster)
    slow, caller = service.serve(fault="slow"), service.caller()
    slow.becomes("publisher")
    service.serve()
    same(caller("pipeline", 20000, "add 1")[-1], "20000", "the last of calls that take the slow process 400 s")
    until(lambda: str(slow.process.pid).encode() in run(service.node, "health", code=None).stdout, "its lag to show")


def a_process_that_is_cut_off_reads_nothing_stale(cluster):
    service = Service(cluster)
    near, far = service.serve(cluster.nodes[0]), service.serve(cluster.nodes[2])
    caller = service.caller()
    lead(cluster.nodes[2], ask(service.node, "log", "info", f"{service.name}.out.0")["log"])
    until(lambda: publisher_of([near, far], caller) is far, "the process beside the leader to publish")
    cut(cluster, (1, 3), (2, 3))
    same(caller("pipeline", 100, "add 1"), words(range(1, 101)), "the replies")
    far.fails("EAGAIN", "read", 500)
    mend()
    same(far.total(), 100, "the total")
    service.has_totals(range(1, 101))


def all_nodes_lose_power_under_calls(cluster):
    service = Service(cluster, "--snapshot-bytes", "1MiB")
    processes, caller = [service.serve(node) for node in cluster.nodes], service.caller()
    for turn in range(4):
        caller.send("pipeline", 50000, "add 1")
        until(lambda: processes[1].total() > 50000 * turn, "the first calls")
        cluster.power_cycle()
        same(caller.result(), words(range(50000 * turn + 1, 50000 * turn + 50001)), "the replies")
    service.has_totals(range(1, 200001))
    service.replay()


def replicas_move_and_the_service_is_removed(cluster):
    service = Service(cluster, "--replicas", 1)
    process, caller = service.serve(), service.caller()
    for turn, node in enumerate((1, 2, 1, 3), 1):
        caller.send("pipeline", 30000, "add 1")
        for suffix in "in", "out", "snap", "ctl":
            run(service.node, "log", "move", f"{service.name}.{suffix}.0", "--to", node)
        same(caller.result()[-1], str(30000 * turn), "the last reply")
        service.snapshot()
    service.do("rm", "--yes")
    process.refuses("ENOLOG", "ended", saying="removed")
    same(caller.hears(), "ended", "the news")


HOSTILE = r"""
from leat.testing import Harness
harness, largest = Harness(CLASS), (1 << 20) - 256
for word in (b"", b"9" * 4301, b"9" * largest, b"-1", b"1/0", b"1_0", b"\xff", b"1\0", "\u0663\u00b2".encode()):
    for command in (word, b"buy " + word[:9999] + b" 1"):
        try:
            raise SystemExit(f"{command[:20]} gave {harness.call(command, session=harness.open_session())}")
        except leat.Rejected:
            pass
"""


def the_manuals_counter_survives_its_leader(cluster):
    source, *_, unit = re.findall(r"```python\n(.*?)```", (ROOT / "docs/develop/services.md").read_text(), re.S)
    environment = library_environment() | {"PYTHONPATH": str(built("python"))}
    subprocess.run([sys.executable, "-c", source.split("leat.attach")[0] + unit], env=environment, check=True)
    book = re.search(r"```python book.py\n(.*?)if __name__", (ROOT / "docs/start/order-book.md").read_text(), re.S)[1]
    for text, name in (source.split("leat.attach")[0], "Counter"), (book, "Book"):
        subprocess.run([sys.executable, "-c", text + HOSTILE.replace("CLASS", name)], env=environment, check=True)
    run(cluster.start(), "service", "create", "counter")
    cluster.helpers += [subprocess.Popen([sys.executable, "-c", source], env=environment | {"LEAT_SOCKET": node.socket})
                        for node in cluster.nodes]
    same(run(cluster.nodes[0], "service", "call", "counter", 5).stdout.split(), [b"5"], "the reply")
    log = ask(cluster.nodes[0], "log", "info", "counter.in.0")["log"]
    by_id(cluster, placement(cluster.nodes[0], log)["leader"]).kill()
    same(run(cluster.running()[0], "service", "call", "counter", 2).stdout.split(), [b"7"], "the reply")


if __name__ == "__main__":
    enter_namespace()
    main((sv3_a_paused_publisher_repeats_nothing, nodes(1)), (sv2_a_timer_fires_once_on_a_quiet_log, nodes(1)),
         (slow(a_slow_process_holds_up_nobody), nodes(1)),
         (slow(a_process_that_is_cut_off_reads_nothing_stale), nodes()),
         (slow(all_nodes_lose_power_under_calls), nodes()), (slow(replicas_move_and_the_service_is_removed), nodes()),
         (the_manuals_counter_survives_its_leader, nodes()))
