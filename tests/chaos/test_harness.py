#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The harness of the chaos rows, on one short row: a node is killed under load and all is there. Then what
must be found is made up: the audit and the judge have to see it. And the rigs do what they are told. Needs root."""
import contextlib
import os
import re
import shutil
import signal
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import tap  # noqa: E402
from stage import FLOOR, Stage, judge, mounts_of_our_own, play  # noqa: E402
from cluster import FAILED, LEATD, LEDGER_ROW, Failure, check, read_file, wait_for, write_file  # noqa: E402
from faultcalls import WORDS  # noqa: E402
from test_disk import append  # noqa: E402
from row import ROWS  # noqa: E402
from rows_disk import Dark, resubmitted  # noqa: E402
from rows_network import SmallPools, counted, smallpools  # noqa: E402
from rows_process import Killed, Stopped, hog  # noqa: E402
import rows_other  # noqa: E402,F401

RATE, SECONDS, SEED = 5000, 1, 7
# the fault catalogue, but what needs versions, membership, keys or hooks in the product: O5, O6, O8, K2, M5
CATALOGUE = {"P": "123456", "N": [*"123456789", "10", "11"], "D": [*"123456789", "10", "11", "12", "13"], "K": "13",
             "M": "1234", "O": "123479"}
RUN, THREAD, ERROR, NUMBER, POSITION, OFFSET = range(6)
OK, ENOLOG = 0, -4


class Short(Killed):
    """One kill and no more."""
    least = 0.1


def killed(stage):
    stage.load()
    stage.grows()
    stage.usual = stage.pace()
    check(0 < stage.usual < 2 * RATE, f"{stage.usual} a second")
    stage.injected += stage.row.inject(stage)
    stage.grows()
    stage.stop_load()
    stage.cluster.level()
    figures = stage.audit()
    judge(stage, figures)
    check(figures["acknowledged"] == stage.acknowledged > 500, f"{stage.acknowledged} acknowledged, {figures}")
    check(0 < figures["longest_gap_ms"] < 30000, f"longest gap: {figures}")


def with_lines(stage, change):
    """The audit of a ledger to which a line was added, or that lacks one when there is none to add."""
    path = stage.loads[0].path
    shutil.copy(path, path + ".true")
    try:
        rows = [list(row) for row in LEDGER_ROW.iter_unpack(read_file(path, "rb"))]
        good = next(row for row in rows if row[ERROR] == OK and row[NUMBER] % 3)  # ledger.c: of level durable
        line = change(list(good))
        rows = [*rows, line] if line else [row for row in rows if row is not good]
        write_file(path, b"".join(LEDGER_ROW.pack(*row) for row in rows), "wb")
        return stage.audit()
    finally:
        shutil.move(path + ".true", path)


def found(name, change):
    def test(stage):
        figures = with_lines(stage, change)
        check(figures[name] == 1, f"a made-up line was not reported as {name}: {figures}")
        try:
            judge(stage, figures)
        except Failure:
            return
        raise Failure(f"the judge lets {name} pass")
    return test


def changed(column, value):
    def change(row):
        row[column] = value(row[column])
        return row
    return change


def judged(word, **lie):
    def test(stage):
        before = {name: getattr(stage, name) for name in lie}
        stage.__dict__.update(lie)
        try:
            judge(stage, stage.audit())
        except Failure as failure:
            check(word in str(failure), f"another failure: {failure}")
            return
        finally:
            stage.__dict__.update(before)
        raise Failure(f"the judge lets it pass: {lie}")
    return test


def must_fail(what, word):
    try:
        what()
    except Failure as failure:
        check(word in str(failure), f"another failure: {failure}")
        return
    raise Failure(f"it does not fail with '{word}'")


def crashes(stage):
    """A node that aborts is noticed by who wants to kill, stop or pause it, and at the end; so is an assertion."""
    cluster, node = stage.cluster, stage.cluster.nodes[0]
    cluster.is_sound()
    process = node.process
    process.send_signal(signal.SIGABRT)
    process.wait()
    must_fail(cluster.is_sound, "ended by itself with -6")
    must_fail(lambda: node.ended("info"), "ended by itself with -6")
    for what in (node.pause, node.stop, node.kill, lambda: node.kill(ended=[FAILED])):
        node.process = process
        must_fail(what, f"node {node.id}")
    node.process = None
    node.start()
    stage.is_back(node)
    must_fail(cluster.is_sound, "ended by itself with -6")  # though it runs again
    cluster.lives = [life for life in cluster.lives if life[1] is not process]
    cluster.is_sound()
    with open(node.log, "a", encoding="utf-8") as log:
        end = log.tell()
        log.write("leat: assertion failed: the sky is blue (sky.c:1)\n")
    must_fail(cluster.is_sound, "the sky is blue")
    os.truncate(node.log, end)
    cluster.is_sound()


class Hidden(Killed):
    """What rows did that start a node again, whatever ended it."""

    def inject(self, stage):
        node = stage.victim()
        node.process.send_signal(signal.SIGABRT)
        node.process.wait()
        node.process = None
        node.start()
        stage.is_back(node)
        return 1


def hidden(_):
    result = play(Hidden(), SEED, RATE, SECONDS)["result"]
    check("ended by itself with -6" in result, f"a row in which a node aborted: {result}")


def strangers(stage):
    """Where no others write, a record of theirs is nobody's."""
    check(append(stage.cluster.leader())[0] == 0, "an append")
    stage.cluster.level()
    figures = stage.audit()
    check(figures["foreign"] == 1, f"it was not reported as foreign: {figures}")
    must_fail(lambda: judge(stage, figures), "foreign")
    stage.row.others_write = True
    judge(stage, stage.audit())
    stage.row.others_write = False


def what_is_due(stage):
    """The row's share of what is offered, or a tenth of what the machine gave to begin with, where that is less;
    and something in any case."""
    before = stage.usual, stage.offered
    try:
        stage.offered = 100 * RATE
        for stage.usual, due in ((1e9, stage.offered * Short.least), (2000, 20000), (1, FLOOR), (0, FLOOR)):
            check(abs(stage.due() - due) <= 1 < due, f"{stage.due()} are due, not {due}")
    finally:
        stage.usual, stage.offered = before


def too_many_campaigns(stage):
    node = stage.cluster.nodes[0]
    before = stage.campaigns()
    check(sum(before.values()) > 0, "nobody ever campaigned")
    stage.is_modest(node, before, 0)
    write_file(node.log, "info node 1: log 1: candidate in term 99\n", "a")
    stage.is_modest(node, before, 1)
    try:
        stage.is_modest(node, before, 0)
    except Failure:
        return
    raise Failure("a campaign was not seen")


# ---- the rigs ----

def built(_):
    due = {letter + number for letter, numbers in CATALOGUE.items() for number in numbers}
    there = {key.split("-")[0] for key in ROWS}
    check(there == due, f"missing: {sorted(due - there)}; of no catalogue: {sorted(there - due)}")


def same_words(_):
    with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), "faultcalls.c"), encoding="utf-8") as file:
        words = re.findall(r"_Atomic u?int64_t (\w+);", file.read())
    check(words == list(WORDS), f"the page's words are {words}")


def loaded(function):
    def test(stage):
        ledger = stage.cluster.load(stage.cluster.nodes[0], threads=2, size=1000, rate=6000, timeout_ms=60000)
        try:
            function(stage, stage.cluster.nodes[0])
        finally:
            ledger.stop()
    return test


@loaded
def last_call(stage, node):
    for what in ({"submits": 5}, {"calls": 20, "after": True}):
        calls = stage.calls[node]
        begin = calls["submits"]
        calls.kill_at(**what)
        calls.dies(f"the node to be killed: {what}")
        check(calls["submits"] > begin, "it submitted nothing before")
        node.start()
        stage.is_back(node)


@loaded
def answers(stage, node):
    calls, before = stage.calls[node], resubmitted(node)
    for share, told in (("short_share", "shortened"), ("refuse_share", "refused"), ("again_share", "again"),
                        ("swap_share", "swapped")):
        calls.set(**{share: 500000})
        wait_for(lambda: calls[told], f"something to be {told}")
        calls.clear()
    wait_for(lambda: resubmitted(node) > before, "the node to submit something again")
    stage.grows()


@loaded
def other_time(stage, node):
    calls = stage.calls[node]
    check(calls["realtime_told"] == 0, "it was told another time already")
    calls.set(realtime_ns=10**9)
    wait_for(lambda: calls["realtime_told"] > 10, "the node to be told another time")
    calls.clear()


class Unflushed(Dark):
    calls = True


class UnflushedOnThreads(Unflushed):
    threads = True


def unflushed(_, kind=Unflushed):
    """All nodes lose power: what was committed is there. It is not where writes are not flushed."""
    stage = Stage(kind(), SEED, RATE, SECONDS)

    def is_missing():
        """Lost without a word, or known to be damaged: by a majority, which then stands still, or by one that waits for
        what the others do not have any more."""
        states = [node.state() for node in stage.cluster.nodes]
        return all(states) and all(state["damaged"] or state["commit_durable"] < want for state in states) and (
            stage.cluster.find_leader() or sum(state["damaged"] for state in states) > 1)
    try:
        stage.load()
        stage.grows()
        want = stage.committed()
        stage.row.cut(stage)
        wait_for(lambda: all(stage.has(node, want) for node in stage.cluster.nodes), f"{want} bytes to be there", 40)
        stage.grows()
        for calls in stage.calls.values():
            calls.set(unsynced_share=10**6)
        wait_for(lambda: all(calls["unsynced"] > 50 for calls in stage.calls.values()), "writes that are not flushed")
        for load in stage.loads:
            load.process.send_signal(signal.SIGSTOP)
        stage.cluster.level()
        want = stage.committed()
        stage.row.cut(stage)
        wait_for(is_missing, "what was not flushed to be missed")
    finally:
        stage.close()


def one_thread(stage):
    """Of the node's threads the one that is told to stands still, until it may go on."""
    pid = stage.cluster.nodes[0].process.pid

    def states():
        found = {}
        for thread in os.listdir(f"/proc/{pid}/task"):
            found[int(thread)] = read_file(f"/proc/{pid}/task/{thread}/stat").rsplit(")", 1)[1].split()[0]
        return found
    with Stopped(pid):
        there = states()
        check(there[pid] == "t" and list(there.values()).count("t") == 1, f"threads: {there}")
    wait_for(lambda: states()[pid] != "t", "the thread to go on")


def hogs(_):
    for real_time in (False, True):
        process = hog(0, real_time)
        try:
            wait_for(lambda: used(process.pid) >= 5, "the hog to use its core")
            check(os.sched_getscheduler(process.pid) == (os.SCHED_FIFO if real_time else os.SCHED_OTHER), "its class")
            check(os.sched_getaffinity(process.pid) == {0}, "its core")
        finally:
            process.kill()
            process.wait()


def used(pid):
    """Ticks of a core."""
    return int(read_file(f"/proc/{pid}/stat").rsplit(")", 1)[1].split()[11])


@loaded
def few_buffers(stage, node):
    smallpools(stage, node, 8)
    wait_for(lambda: counted(node, *SmallPools.NAMES), "the buffers to run out")
    smallpools(stage, node, None)
    check(node.program == LEATD, "it has its buffers again")
    stage.is_back(node)


def compared(stage):
    stage.compare()


TESTS = [
    ("a node is killed: all that was acknowledged is there", killed),
    ("an append that nobody made is reported as lost", found("lost", changed(NUMBER, lambda n: n + 10**9))),
    ("an append at another place is reported as moved", found("moved", changed(OFFSET, lambda n: n + 1))),
    ("an append that was refused and is there is reported",
     found("refused_but_there", changed(ERROR, lambda _: ENOLOG))),
    ("a record that no ledger has is reported", found("unasked", lambda _: None)),
    ("a row that injected nothing fails", judged("nothing was injected", injected=0)),
    ("a row that did too little fails", judged("are due", acknowledged=0)),
    ("a row whose audit looked for too little fails", judged("the audit looked for", tried=10**9)),
    ("a record of a client that has no ledger is wrong, but where there are such clients", strangers),
    ("what is due", what_is_due),
    ("a node that crashes is noticed", crashes),
    ("a row in which a node crashes fails", hidden),
    ("campaigns are counted", too_many_campaigns),
    ("every row of the catalogue is there", built),
    ("the page of faultcalls.c is faultcalls.py's", same_words),
    ("a node dies at the call that is to be its last", last_call),
    ("short writes, refusals, EAGAIN and completions out of order", answers),
    ("writes that are not flushed are lost with the power", unflushed),
    ("the same on threads", lambda stage: unflushed(stage, UnflushedOnThreads)),
    ("a node is told another time of day", other_time),
    ("one thread stands still", one_thread),
    ("a hog takes its core", hogs),
    ("a node's packet buffers run out", few_buffers),
    ("the replicas are the same", compared),
]


def main():
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control"):
        return tap.run_tests(TESTS, lacking="needs root and loop devices")
    mounts_of_our_own()
    stage = Stage(Short(), SEED, RATE, SECONDS)
    try:
        return tap.run_tests(TESTS, lambda: contextlib.nullcontext(stage))
    finally:
        stage.close()


if __name__ == "__main__":
    sys.exit(main())
