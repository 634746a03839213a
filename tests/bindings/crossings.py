# SPDX-License-Identifier: Apache-2.0
"""Scenarios in which a client stays attached through an operator's action or a fault."""
import os
import shutil
from pathlib import Path

from binding import Record, check, contents, same, texts
from disks import MIB, Disks
from links import cut, mend
from members import ask, create, healthy, lead, move, run, settings, until
from test_compaction import Table
from test_readers import overtake
from test_recover import lose, recover_all


def a_trim_overtakes_a_member(stage):
    one, node = stage.driver(), stage.cluster.nodes[0]
    run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    one("produce", "t", Record(b"first"))
    one("join", "m", "t", "crew", 600000)
    one.read("m", 1)
    one("commit-group", "m")
    one("bench-append", "t.0", 6000, 1000, 256)
    run(node, "log", "trim", "t.0", "--keep-bytes", "1MiB")
    until(lambda: ask(node, "log", "info", "t.0")["base"] > 0, "the trim")
    kept = one.read_all("topic", "t")
    check(1 < kept[0].offset and kept[-1].offset == 6000, "the records that are left")
    one.fails("ETRIMMED", "read", "m", 6000)
    same(one.read("m", len(kept)), kept, "what the member read after the error")
    one("commit-group", "m")


def a_reader_at_its_own_offset_learns_of_a_purged_deletion(stage):
    one, node = stage.driver(), stage.cluster.nodes[0]
    table = Table(node, "--tombstone-age", "1ms")
    table.write(node, ["gone", "kept"])
    table.write(node, ["gone"], deletes=lambda key: True)
    table.compact(node)
    overtake(node, table)
    whole = one.read_all("topic", "t", 0)
    one("open", "resumed", "topic", "t", 1, "bounded")
    one.fails("ESTALE", "read", "resumed", 100)
    same(one.read("resumed", 100), whole, "what the reader read after the error")
    same(one.read_all("topic", "t", 3), whole[1:], "a reader that has had the deletion")


def handles_do_not_outlive_a_restore(stage):
    one, two, node = stage.driver(0), stage.driver(1), stage.cluster.nodes[0]
    dest = os.path.join(stage.cluster.dir, "backup")
    create(node, "out")
    run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    records = [Record(b"%d" % i, b"k", i, (("h", b"v"),)) for i in range(6)]
    one("commit", "-", *(f"topic/t/{record}" for record in records))
    one("join", "m", "t", "crew", 600000)
    one("open", "f", "log", "out", "first", "follow")
    one("commit", "m", *(f"log/out/{record}" for record in contents(one.read("m", 2))))
    one("close-feed", "m")  # a restored member keeps its partitions until its lease ends
    until(lambda: one("end", "out") and not ask(node, "group", "ls")["groups"][0]["members"], "the member to leave")
    run(node, "backup", dest, "--topic", "t", "--log", "out")
    one("join", "m", "t", "crew", 600000)
    one("commit", "m", *(f"log/out/{record}" for record in contents(one.read("m", 2))))
    one.read("m", 2)
    one.read("f", 4)
    run(node, "topic", "rm", "t", "--yes")
    run(node, "log", "rm", "out", "--yes")
    run(node, "restore", dest)
    for words in (("append", "out", "durable", "-", Record(b"x")), ("produce", "t", Record(b"x")), ("read", "f", 1),
                  ("commit-group", "m"), ("read", "m", 1)):
        same(one.answer(*words)[:2], ["error", "LEAT_ENOLOG"], f"{words[:2]} on a handle from before the restore")
    two("join", "m", "t", "crew", 600000)
    two("commit", "m", *(f"log/out/{record}" for record in contents(two.read("m", 4))))
    same(contents(two.read_all("log", "out")), records, "the copies")


def it_goes_on_after_a_forced_recovery(stage):
    cluster = stage.cluster
    node = cluster.nodes[0]
    create(node, "mirrored", on=[3])
    one = stage.driver()
    for log in "default", "mirrored":
        one("pipeline", log, "durable", *texts("old", range(5)))
        one("open", log, "log", log, "first", "follow")
        one.read(log, 5)
    node.stop()
    stage.driver(2)("pipeline", "default", "durable", *texts("gone", range(3)))
    lose(cluster, 2, 3)
    recover_all([node], "2,3")
    for log in "default", "mirrored":
        one.fails("ECONDITION", "append", log, "durable", 8, Record(b"x"), detail=5)
        same(one("pipeline", log, "durable", *texts("new", range(2))), ["5", "6"], "the offsets")
        same(contents(one.read(log, 2)), texts("new", range(2)), "what the follower read")


def copy_one(driver, number):
    """Uses an append, a member, a transaction and a follower."""
    record = Record(b"%d" % number)
    same(driver("produce", "t", record), ["0", str(number)], "the position")
    same(contents(driver.read("m", 1)), [record], "the member's record")
    driver("commit", "m", f"log/out/{record}")
    same(driver.read("f", 1), [(0, number, True, record)], "the follower's record")
    same(driver.number("end", "out"), number + 1, "the end")


def copier(stage):
    """Returns a driver on node 1, and the ids of the logs that it uses."""
    one, node = stage.driver(), stage.cluster.nodes[0]
    create(node, "out")
    run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    one("join", "m", "t", "crew", 600000)
    one("open", "f", "log", "out", "first", "follow")
    copy_one(one, 0)
    return one, [row["log"] for row in ask(node, "log", "ls")["logs"] if row["log"] > 1]


def its_logs_move_away_and_back(stage):
    one, logs = copier(stage)
    for number, to in enumerate(([2], [3], [1]), 1):
        for log in logs:
            move(stage.cluster.nodes[1], log, to)
        copy_one(one, number)


def its_node_loses_the_link_to_the_leader(stage):
    one, logs = copier(stage)
    for log in 0, 1, *logs:
        lead(stage.cluster.nodes[1], log)
    one("end", "default")
    cut(stage.cluster, (1, 2))
    try:
        with one.timeout(1000):
            told = one("pipeline", "default", "durable", *texts("", range(3)))
            end = stage.driver(2).number("append", "default", "durable", "-", Record(b"elsewhere")) + 1
            seen = one.answer("end", "default")
            check(seen[0] == "error" or int(seen[1]) >= end, f"a stale end: {seen}")
        one.send("append", "default", "durable", "-", Record(b"last"))
    finally:
        mend()
    one.result()
    agree(one, told, texts("", range(3)))
    copy_one(one, 1)


def agree(driver, told, records):
    """The log `default` has each record as often as its answer allows."""
    stored = contents(driver.read_all("log", "default"))
    for word, record in zip(told, records, strict=True):
        check(stored.count(record) in {"no": [0], "unknown": [0, 1]}.get(word, [1]), f"a wrong answer: {word}")
        check(not word.isdigit() or stored[int(word)] == record, f"a wrong offset: {word}")


def its_disk_is_full(stage):
    node, = stage.cluster.nodes
    node.power_cut()
    shutil.rmtree(node.data)
    with Disks(stage.cluster, [node], 64 * MIB) as disk_of:
        stage.cluster.start()
        one = stage.driver()
        one("append", "default", "durable", "-", Record(b"first"))
        disk_of[node].fill()
        records, told = [], []
        with one.timeout(1000):
            while all(map(str.isdigit, told)):
                check(len(told) < 1000, "the disk takes everything")
                records += [Record(os.urandom(50000)) for _ in range(4)]
                told += one("pipeline", "default", "durable", *records[-4:])
        agree(one, told, records)
        disk_of[node].make_room()
        healthy(node)
        one("append", "default", "durable", "-", Record(b"last"))
        agree(one, told, records)
        one("close")


def processor_seconds(driver):
    fields = Path(f"/proc/{driver.process.pid}/stat").read_text(encoding="utf-8").rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def it_sleeps_while_its_node_is_down(stage):
    one, _ = copier(stage)
    node = stage.cluster.nodes[0]
    one("end", "default")
    node.kill()
    with one.timeout(2000):
        for words in (("read", "f", 1), ("read", "m", 1), ("append", "default", "durable", "-", Record(b"x")),
                      ("end", "default")):
            before = processor_seconds(one)
            said = one.answer(*words)
            check(processor_seconds(one) - before < 0.4, f"{words[:2]} spins, and gives {said}")
    node.start()
    copy_one(one, 1)


CROSSINGS = {a_trim_overtakes_a_member: settings(1), handles_do_not_outlive_a_restore: settings(),
             it_goes_on_after_a_forced_recovery: settings(), its_logs_move_away_and_back: settings(),
             its_node_loses_the_link_to_the_leader: settings(), its_disk_is_full: settings(1),
             it_sleeps_while_its_node_is_down: settings(1),
             a_reader_at_its_own_offset_learns_of_a_purged_deletion: settings(1)}
