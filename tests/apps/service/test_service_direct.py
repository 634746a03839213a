# SPDX-License-Identifier: Apache-2.0
"""Direct replies on real nodes (SD1 to SD4). tests/service_sim has the races."""
import itertools
import os

from rig import DIGEST, REPLY, RING_BEGIN, RING_END, Service, main, nodes, same, until, words
from test_service_budgets import memory
from test_service_counts import call, serve, start
from tap import slow

IS_SANITIZED = "LEAT_GATEWAYS" in os.environ


def kinds(service, caller):
    return [output.kind for output in service.outputs() if output.session == caller.session]


def await_ring(service, caller):
    def uses_ring():
        return [kind for kind in kinds(service, caller) if kind in (RING_BEGIN, RING_END)][-1:] == [RING_BEGIN]
    until(uses_ring, "the caller to use a ring")


def replies_outlive_the_local_process(cluster):
    service = Service(cluster)
    service.serve()
    node, totals = cluster.nodes[1], itertools.count(1)
    caller = service.caller(node, direct=True)

    def goes_on():
        same(caller("pipeline", 100, "add 1"), words(itertools.islice(totals, 100)), "the replies")
        caller("call", "tell me")
        same(caller.hears(), "told=me", "the event")
    goes_on()
    same(kinds(service, caller).count(REPLY), 101, "the logged replies without a local process")
    local = service.serve(node)
    await_ring(service, caller)
    goes_on()
    service.snapshot()
    await_ring(service, caller)
    with local.paused():
        goes_on()
    await_ring(service, caller)
    local.kill()
    goes_on()
    node.stop()
    node.start()
    service.serve(node)
    await_ring(service, caller)
    goes_on()
    service.replay()


def replies_can_be_larger_than_the_ring(cluster):
    service = Service(cluster)
    serve(service, "runs")
    call(service, "direct", "events", in_flight=8, calls=16, length=1_000_000)
    call(service, "direct", "events", callers=3, in_flight=64, calls=500, length=3001)


def a_process_frees_acknowledged_replies(cluster):
    service = Service(cluster)
    process = service.serve()
    callers = [service.caller(direct=True) for _ in range(40)]
    before = memory(process.process, "RssAnon")
    for caller in callers:
        caller("call", "zeros 1000000")
    until(lambda: memory(process.process, "RssAnon") < before + 25_000_000, "the process to free the replies")


def a_quiet_process_frees_its_outbox(cluster):
    service = Service(cluster)
    process, caller = service.serve(MALLOC_MMAP_THRESHOLD_="262144"), service.caller()
    caller("call", "zeros 1000000")  # for the other buffers
    before = memory(process.process, "RssAnon")
    caller("pipeline", 8, "zeros 1000000")
    until(lambda: memory(process.process, "RssAnon") < before + 500_000 or IS_SANITIZED,
          "the process to free its outbox")


def a_replay_finds_a_wrong_direct_reply(cluster):
    service = Service(cluster)
    process, caller = service.serve(), service.caller(direct=True)
    caller("call", "clock")
    until(lambda: any(output.kind == DIGEST for output in service.outputs()), "the digest")
    process("stop")
    same("direct replies" in service.replay(code=1), True, "whether the replay names them")


def an_answered_call_is_not_skipped(cluster):
    """The process and the caller die, usually before a digest is logged."""
    service = Service(cluster)
    process, caller = service.serve(), service.caller(direct=True)
    offset = int(caller("call", "who")[2])
    process.kill()
    caller.kill()
    service.refuses("skip", offset, saying=f"offset {offset}")


def a_forked_child_cannot_join_a_run(cluster):
    service = Service(cluster)
    serve(service, "runs")
    same(start(service, "fork").wait(), 0, "the caller's status")


if __name__ == "__main__":
    main((replies_outlive_the_local_process, nodes()),
         *((test, nodes(1)) for test in (replies_can_be_larger_than_the_ring, a_replay_finds_a_wrong_direct_reply,
                                         an_answered_call_is_not_skipped,
                                         slow(a_process_frees_acknowledged_replies), a_quiet_process_frees_its_outbox,
                                         a_forked_child_cannot_join_a_run)))
