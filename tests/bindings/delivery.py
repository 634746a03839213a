# SPDX-License-Identifier: Apache-2.0
"""Scenarios about appends for which nobody waits, chains, and a node that is down (scenarios.py)."""
import re
import time
from pathlib import Path

from binding import SMALL, Record, contents, running_cluster, same, texts, wait_for


def a_chain_stops_at_its_first_failed_condition(stage):
    one, rival = stage.driver(0), stage.driver(1)
    one("create-log", "chained")
    rival("append", "chained", "durable", 0, Record(b"rival"))
    for driver in one, rival:  # at least one is not at the leader
        same(driver("chain", "chained", 0, *texts("a", range(3))), ["no"] * 3, "a chain behind a rival's record")
    same(one("chain", "chained", 1, *texts("b", range(3))), ["1", "2", "3"], "a chain at the end")
    same(rival("chain", "chained", 4, Record(b"c"), Record(b"d", b"key"), Record(bytes(2 << 20)), Record(b"e")),
         ["4", "5", "no", "no"], "a chain with a refused record")


def every_flush_and_the_close_report_an_unnoticed_failure(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-log", "flushed")
    one("submit", "flushed", *texts("a", range(100)))
    one("flush")
    same(two.number("end", "flushed"), 100, "the end after a flush")
    two("fence", "flushed", 1)
    one("submit", "flushed", *texts("b", range(3)))
    for _ in range(2):  # the second may be that of the thread that has appended
        one.fails("EFENCEDOUT", "flush", outcome="unknown")
    one("submit", "flushed", *texts("c", range(2)))
    same(one("pipeline", "flushed", "durable", Record(b"d")), ["no"], "a failure that the program takes")
    one.fails("EFENCEDOUT", "close", outcome="unknown", detail=5)


def is_asleep(driver):
    """Whether no thread runs for 0.1 s, apart from those of the Java runtime."""
    process = Path(f"/proc/{driver.process.pid}")

    def turns():
        files = (path.read_text(encoding="utf-8") for path in process.glob("task/*/status"))
        return sum(int(count) for text in files if re.match(r"Name:\s+(python|driver|java|leat)", text)
                   for count in re.findall(r"ctxt_switches:\s+(\d+)", text))
    try:
        before = turns()
        time.sleep(0.1)
        return turns() == before
    except OSError:  # a thread has ended
        return False


def appends_that_nobody_waits_for_survive_a_restart(stage):
    idle, closing, hasty, reader = drivers = [stage.driver() for _ in range(4)]
    with running_cluster(count=1, **SMALL) as cluster:
        node = cluster.nodes[0]
        for driver in drivers:
            driver("close")
            driver.attach(node)
            driver("append", "default", "durable", "-", Record(b"first"))
        same(reader("node"), ["up"], "a running node")
        node.kill()
        for driver, prefix in (idle, "idle"), (closing, "closing"), (hasty, "hasty"):
            driver("submit", "default", *texts(prefix, range(3)))
        closing.send("close")
        with hasty.timeout(20):
            same(hasty("node") + hasty("why", "default"), ["down", "down"], "a dead node")
            hasty.fails("EDEADLINE", "flush", outcome="unknown")
            hasty.fails("EDEADLINE", "close", outcome="unknown", detail=3)
        wait_for(lambda: is_asleep(idle), "a client to sleep while its node is down")
        node.start()
        closing.result()
        same(reader("node"), ["up"], "a restarted node")
        reader("submit", "default", *texts("later", range(3)))  # its client has slept through the restart
        hasty.attach(node)
        wait_for(lambda: hasty.number("end", "default") == 13, "the records of idle clients")
        wait_for(lambda: is_asleep(idle), "a client to sleep after its delivery")
        stored = contents(hasty.read_all("log", "default", 4))
        for prefix in "idle", "closing", "later":
            same([each for each in stored if each.value.startswith(prefix.encode())], texts(prefix, range(3)), prefix)
        for driver in drivers:
            driver("close")


def a_reader_tells_a_hung_or_cut_off_node_from_a_quiet_log(stage):
    reader = stage.driver()
    with running_cluster(**SMALL) as cluster:
        own, *others = cluster.nodes
        reader("close")
        reader.attach(own)
        reader("open", "quiet", "log", "default", "first", "follow")

        def becomes(state, what):
            with reader.timeout(20):
                wait_for(lambda: reader.read("quiet", 1) == [] and reader("contact") == [state], what)
            same(reader("node"), ["up"], what)
        becomes("up", "a quiet log")
        own.pause()
        wait_for(lambda: reader("contact") == ["down"], "a hung node")
        same(reader("node"), ["up"], "a hung node")
        own.go_on()
        becomes("up", "a node that runs again")
        for node in others:
            node.kill()
        becomes("down", "a node without its peers")
        reader("close")


def a_close_waits_out_an_election(stage):
    leader = stage.cluster.leader()
    one = stage.driver(leader.id % 3)
    one("end", "default")
    leader.kill()
    one("submit", "default", *texts("", range(100)))
    one("close")
    same(contents(stage.driver(leader.id % 3).read_all("log", "default")), texts("", range(100)), "the log")


SHORT = [a_chain_stops_at_its_first_failed_condition, every_flush_and_the_close_report_an_unnoticed_failure,
         appends_that_nobody_waits_for_survive_a_restart]
SLOW = [a_close_waits_out_an_election, a_reader_tells_a_hung_or_cut_off_node_from_a_quiet_log]
