#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Backups across trims and changes of history, and restores beside logs that are in use."""
import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import PATIENCE, Cluster, check, library, read_file, run_tests, slow, write_file
from members import MIB, ask, create, healthy, refused, run, settings, spawn, until
from control_relay import without_cuts
from test_backup import (UNFINISHED_NS, another, append, append_mib, new_log, records, remove, rows, stop_when, texts,
                         trim_all, verify)
from test_recover import lose, recover_all
from test_topics import check_key_order, log_names, numbers_of, produce, topic
from test_topics import records as topic_records


def manifest(dest):
    return json.loads(read_file(os.path.join(dest, "manifest.json")))


def settings_of(node, log):
    info = ask(node, "log", "info", log)
    return [info[key] for key in ("retention_bytes", "retention_ns", "allowed", "writer_epoch")]


def gaps(cluster):
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    new_log(node, "orders", "first", "second")
    early = records(node, "orders")
    run(node, "backup", dest)
    check(manifest(dest)["format"] == 7, "release 0.6.0 can read a backup without start offsets")
    in_gap = []
    for _ in range(2):
        append(node, "orders", ["never copied"])
        in_gap.append(records(node, "orders")[-1]["time_ns"])
        append_mib(node, "orders", 2)
        trim_all(node, "orders")
        done = run(node, "backup", dest, "--json", code=5)
        check(rows(json.loads(done.stdout))["orders"]["missed_records"] > 0 and b"were trimmed before" in done.stderr,
              f"the gap is reported: {done}")
    append(node, "orders", ["last"])
    row = rows(ask(node, "backup", dest))["orders"]
    check((row["copied_records"], row["missed_records"]) == (1, 0), f"{row}")
    refused(node, "backup", "--verify", dest, code=5, saying=["has a gap in 1"])
    late = records(node, "orders")
    remove(node, "orders")
    for time_ns in in_gap:
        refused(node, "restore", dest, "--until", time_ns, saying=["'orders'", "trimmed before they were copied"])
    for options, expected in ([], late), (["--until", early[-1]["time_ns"]], early), (["--run", 1], early):
        run(node, "restore", dest, *options, code=5 if expected is late else 0)
        check(records(node, "orders") == expected, f"the records of restore {options}")
        run(node, "tail", "orders", "--from", "time:2001-01-01", code=int(expected is late))
        remove(node, "orders")


def busy_consumer(cluster):
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    new_log(node, "events", *range(10))
    run(node, "tail", "events", "--consumer", "c", "--count", 1)
    run(node, "backup", dest)
    append_mib(node, "events.lc.c", 6, size=15000)  # stands for a day of commits
    append(node, "events.lc.c", [7])
    until(lambda: ask(node, "log", "info", "events.lc.c")["base"] > 0, "retention to trim the consumer's log")
    check(run(node, "backup", dest).stderr == b"", "old commits are no loss")
    remove(node, "events", "events.lc.c")
    run(node, "restore", dest)
    check(run(node, "tail", "events", "--consumer", "c").stdout == b"7\n8\n9\n", "the newest offsets")


def second_restore(cluster: Cluster) -> None:
    """The two copies of the consumer's log do not overlap."""
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    new_log(node, "events", *range(10))
    new_log(node, "out", 0)
    run(node, "tail", "events", "--consumer", "c", "--count", 1)
    run(node, "backup", dest)
    append_mib(node, "events.lc.c", 6, size=15000)
    run(node, "txn", data=b"out\t1\nevents.lc.c\t2\n")
    append(node, "events.lc.c", [2])
    until(lambda: ask(node, "log", "info", "events.lc.c")["base"] > 0, "retention to trim the consumer's log")
    run(node, "backup", dest)
    append(node, "events.lc.c", [3])  # as if a forced recovery had lost this commit's output
    refused(node, "restore", dest, saying=["log 'out' would lack"])
    remove(node, "events", "events.lc.c", "out")
    run(node, "restore", dest, "--run", 1)
    refused(node, "restore", dest, saying=["is behind", "leat log rm events.lc.c"])
    check(texts(node, "out") == ["0"], "a refusal changes nothing")
    remove(node, "events.lc.c")
    run(node, "restore", dest)
    check(texts(node, "out") == ["0", "1"], "the output")
    check(run(node, "tail", "events", "--consumer", "c", "--count", 1).stdout == b"2\n", "the offset")


def group_and_its_output(cluster: Cluster) -> None:
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")

    def consume() -> list[int]:
        return list(numbers_of(topic_records(node, "--topic", "t", "--group", "g")))
    topic(node, "t", 2)
    produce(node, "t", range(5))
    new_log(node, "out", *consume())
    log = ask(node, "log", "info", ask(node, "group", "ls")["groups"][0]["log"])["name"]
    run(node, "backup", dest)
    check(consume() == [], "a member comes and goes")
    remove(node, "out")
    check(b"other offsets" not in run(node, "restore", dest).stderr, "the offsets are the backup's")

    produce(node, "t", range(5, 10))
    run(node, "backup", dest)
    append(node, "out", consume())
    run(node, "backup", dest)
    remove(node, "out", "t.0")
    refused(node, "restore", dest, "--run", 2, saying=["log 'out' would lack", f"leat log rm {log}"])
    check(not log_names(node) & {"out", "t.0"}, "a refusal changes nothing")
    check(b"keeps them" in run(node, "restore", dest, "--run", 2, "--topic", "t").stderr, "its source alone")
    remove(node, log)
    run(node, "restore", dest, "--run", 2)
    check(consume() == list(range(5, 10)) and len(texts(node, "out")) == 5, "the state of run 2")


def smaller_arenas(cluster: Cluster) -> None:
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    for name, entry in ("narrow", "4KiB"), ("wide", "128KiB"):
        run(node, "log", "create", name, "--segment", "4MiB", "--largest-entry", entry)
        append(node, name, ["kept"])
    run(node, "backup", dest)
    refused(node, "restore", dest, "--arena", 0, saying=["at least 2MiB"], code=2)
    remove(node, "narrow", "wide")
    run(node, "restore", dest, "--arena", "2MiB")
    for name, size in ("narrow", 4096), ("wide", 131072):
        info = ask(node, "log", "info", name)
        check((info["segment"], info["arena"], info["largest_entry"]) == (MIB, 2 * MIB, size), f"{info}")
        check(texts(node, name) == ["kept"], "the records")


def another_history(cluster):
    node = cluster.start()
    dest, snapshot = os.path.join(cluster.dir, "backup"), os.path.join(cluster.dir, "snapshot")
    node.stop()
    subprocess.run(["cp", "-a", "--sparse=always", node.data, snapshot], check=True)
    node.start()
    node.answer()
    new_log(node, "orders", "kept")
    run(node, "backup", dest)
    before = manifest(dest)
    node.power_cut()
    shutil.rmtree(node.data)
    os.rename(snapshot, node.data)
    node.start()
    node.answer()
    refused(node, "backup", dest, saying=["'orders'", "has never had", "new directory"])
    check(manifest(dest) == before and "interrupted" not in verify(dest), "the backup is unchanged")
    run(node, "restore", dest)
    check(texts(node, "orders") == ["kept"], "the lost log did not pass for a deleted one")


def after_a_recovery(cluster):
    cluster.start()
    one, _, three = cluster.nodes
    dest = os.path.join(cluster.dir, "backup")
    names = "ledger", "moved-on"
    for name in names:
        run(one, "log", "create", name, "--segment", "1MiB", "--retention-age", "7d")
        run(one, "fence", name, 5)
        run(one, "append", "--log", name, "--writer-epoch", 5, data=b"old\n" * 100)
        until(lambda name=name: len(records(three, name)) == 100, "the survivor to have the first records")
    run(three, "tail", "ledger", "--consumer", "c", "--count", 10)
    run(three, "tail-position", "ledger.lc.c")
    three.stop()
    for name in names:
        run(one, "append", "--log", name, "--writer-epoch", 5, data=b"lost\n" * 100)
    run(one, "tail", "ledger", "--consumer", "c", "--count", 140)
    run(one, "backup", dest)
    whole, saved, before = records(one, "ledger"), settings_of(one, "ledger"), manifest(dest)
    lose(cluster, 1, 2)
    recover_all([three], "1,2")
    refused(three, "backup", dest, saying=["no longer has the record", "new directory"])
    check(manifest(dest) == before and "interrupted" not in verify(dest), "the backup is unchanged")
    run(three, "fence", "moved-on", 6)
    refused(three, "restore", dest, saying=["'moved-on'", "timestamps", "delete the log"])
    check(settings_of(three, "ledger") == saved and len(records(three, "ledger")) == 100, "a refusal changes nothing")
    remove(three, "moved-on")
    for _ in range(3):  # its log becomes longer than the backup's copy
        run(three, "tail", "ledger", "--consumer", "c", "--count", 1)
    refused(three, "restore", dest, saying=["'ledger.lc.c' is behind"])
    remove(three, "ledger.lc.c")
    run(three, "restore", dest)
    check(records(three, "ledger") == whole and settings_of(three, "ledger") == saved, "the fenced log")
    check(run(three, "tail", "ledger", "--consumer", "c").stdout == b"lost\n" * 50, "the consumer's offset")
    run(three, "append", "--log", "ledger", data=b"no epoch\n", code=1)
    run(three, "backup", dest)


def topics_by_name(cluster):
    node = cluster.start()
    dest, only = os.path.join(cluster.dir, "backup"), os.path.join(cluster.dir, "only")
    consumer = "--topic", "t", "--consumer", "c", "--from", "end"
    new_log(node, "other", "o")
    topic(node, "t", 3)
    topic_records(node, *consumer)
    produce(node, "t", range(50))
    first = topic_records(node, *consumer, "--count", 20)
    members = {"t.topic-3", "t.0", "t.1", "t.2", "t.tc.c"}
    check(set(rows(ask(node, "backup", only, "--topic", "t"))) == members, "backup --topic")
    run(node, "backup", dest)
    time_ns = time.time_ns()
    refused(node, "restore", dest, "--topic", "u", saying=["has no topic 'u'"])

    def works(at):
        check_key_order(topic_records(at, "--topic", "t"))
        (row,) = ask(at, "consumer", "ls")["consumers"]
        check((row["topic"], row["lag"]) == ("t", 30), f"{row}")
        check(numbers_of(first + topic_records(at, *consumer)) == list(range(50)), "the consumer")
        produce(at, "t", [50])
        check(numbers_of(topic_records(at, *consumer)) == [50], "a new record")
        run(at, "topic", "rm", "t", "--yes")
        check(not log_names(at) & members, f"topic rm left {log_names(at)}")
    remove(node, "t.topic-3", "t.1")
    run(node, "restore", dest, "--topic", "t")
    works(node)
    topic(node, "t", 2)
    refused(node, "restore", dest, "--topic", "t", saying=["has 2 partitions", "had 3"])
    run(node, "backup", dest)
    run(node, "topic", "rm", "t", "--yes")
    check(set(rows(ask(node, "restore", dest, "--topic", "t", "--until", time_ns))) == members, "--until")
    works(node)
    again = os.path.join(cluster.dir, "again")
    run(node, "restore", only)
    run(node, "backup", again)
    remove(node, "t.0", "t.1", "t.2", "t.tc.c")  # the next backup meets a deletion half way
    run(node, "backup", again)
    remove(node, "t.topic-3")
    run(node, "backup", again)
    run(node, "restore", again, "--topic", "t")
    works(node)
    run(node, "restore", again, "--topic", "t", "--until", time_ns)  # before the first restore created its logs
    works(node)
    with another(1) as new:
        check(set(rows(ask(new.nodes[0], "restore", only, "--log", "t"))) == members, "--log takes a topic's name")
        works(new.nodes[0])


def failures_change_nothing(cluster):
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(node, "used")
    append_mib(node, "used", 40)
    new_log(node, "small", "s")
    run(node, "log", "create", "wide", "--segment", "1MiB", "--arena", "32MiB")
    run(node, "backup", dest)
    remove(node, "used", "small", "wide")
    run(node, "log", "create", "used", "--segment", "1MiB", "--retention-age", "7d", "--allow", "everyone:read")
    run(node, "log", "create", "hog", "--segment", "1MiB", "--arena", "32MiB")
    saved = settings_of(node, "used")
    refused(node, "restore", dest, saying=["'wide'", "memory.budget"])
    check(log_names(node) == {"used", "hog"} and settings_of(node, "used") == saved, f"{log_names(node)}")
    remove(node, "hog")
    log = ask(node, "log", "info", "used")["log"]
    restore = spawn(node, "restore", dest)
    stop_when(restore, lambda: node.now(log)["next_offset"] > 0, "the first records")
    restore.send_signal(signal.SIGINT)
    restore.send_signal(signal.SIGCONT)
    check(restore.wait(60 * PATIENCE) == 130 and settings_of(node, "used") == saved, "an interrupted restore")
    refused(node, "backup", os.path.join(cluster.dir, "half"), saying=["has not finished log 'wide'"])
    run(node, "restore", dest)
    check(texts(node, "small") == ["s"], "the restore continues")


def writers_wait(cluster):
    """Through the leader and through a follower."""
    cluster.start()
    one = cluster.nodes[0]
    dest = os.path.join(cluster.dir, "backup")
    new_log(one, "orders", "restored")
    run(one, "backup", dest)
    remove(one, "orders")
    log = create(one, "orders")
    check(library().configure(one, log, 0, UNFINISHED_NS)[0] == 0, "as if a restore had begun")
    for node in cluster.nodes:
        until(lambda node=node: ask(node, "log", "info", log)["retention_ns"] == UNFINISHED_NS, "the mark")
    create(one, "later")  # a node applies the changes of its catalogue in order
    check(ask(one, "health", code=1)["restoring"] == [{"log": log, "name": "orders"}], "health reports the log")
    path = os.path.join(cluster.dir, "input")
    write_file(path, b"waited\n", "wb")
    writers = [spawn(node, "append", path, "--log", "orders", "--timeout", 60 * PATIENCE) for node in cluster.nodes]
    until(lambda: one.now(log)["sessions"] == 3, "the writers to reach the leader")
    run(one, "txn", "--timeout", 3, data=b"orders\tno\nlater\tno\n", code=None)
    run(one, "fence", "later", 1)  # waits until the transaction is decided
    check(b"has not finished log 'orders'" in run(one, "tail", "orders").stderr, "a reader is warned")
    run(one, "restore", dest)
    check([writer.wait(60 * PATIENCE) for writer in writers] == [0] * 3, "the appends")
    check(texts(one, "orders") == ["restored"] + ["waited"] * 3, "the records")
    healthy(one)


@without_cuts
def trimmed_under_the_copy(node, old):
    dest = os.path.join(node.cluster.dir, "backup")
    create(node, "orders")
    append_mib(node, "orders", 40)
    backup = spawn(old, "backup", dest)
    stop_when(backup, lambda: glob.glob(dest + "/*.chunk"), "the first chunk")
    check(not os.path.exists(dest + "/manifest.json"), "the backup has finished")
    append_mib(node, "orders", 2)
    append(node, "orders", ["last"])
    trim_all(node, "orders")
    backup.send_signal(signal.SIGCONT)
    check(backup.wait(60 * PATIENCE) == 0, f"{backup.stderr.read()}")
    expected = records(node, "orders")
    remove(node, "orders")
    run(node, "restore", dest)
    check(records(node, "orders") == expected, "the records behind the trim")
    for shift_ns, is_beyond in ((-1, False), (1, True)):  # the last record is of after the run began
        remove(node, "orders")
        said = run(node, "restore", dest, "--until", expected[-1]["time_ns"] + shift_ns).stderr.decode()
        check(("log 'orders' ends at" in said) == is_beyond, f"--until {shift_ns:+} ns from the last record: {said}")


@without_cuts
def service_trimmed_to_the_planned_end(node, old):
    """No record below the planned end is left, and the one above it is no snapshot."""
    dest, command = os.path.join(node.cluster.dir, "backup"), b"LSv1\x01".ljust(50000, b"\0")
    create(node, "orders")
    append_mib(node, "orders", 40)
    create(node, "service")
    run(node, "append", "--log", "service", "--raw", "--size", len(command), data=command * (MIB // len(command)))
    planned_end = ask(node, "tail-position", "service")["next_offset"]
    backup = spawn(old, "backup", dest)
    stop_when(backup, lambda: glob.glob(dest + "/*.chunk"), "the first chunk")
    run(node, "append", "--log", "service", "--raw", "--size", len(command), data=command)
    run(node, "log", "trim", "service", "--position", MIB, "--force")
    until(lambda: ask(node, "log", "info", "service")["base"] == MIB, "the trim")
    check(records(node, "service")[0]["offset"] == planned_end, "the trim ends at the planned end")
    backup.send_signal(signal.SIGCONT)
    code, said = backup.wait(60 * PATIENCE), backup.stderr.read()
    check(code != 0 and "a complete snapshot" in said, f"exit code {code}: {said}")
    check(b"a complete snapshot" in run(node, "backup", dest, code=1).stderr, "the same with a cut")


TESTS = [
    ("a backup continues behind trimmed records", gaps, settings(1)),
    (slow("a backup follows a consumer whose log is trimmed"), busy_consumer, settings(1)),
    (slow("a second restore leaves no consumer behind its output"), second_restore, settings(1)),
    ("a restore leaves no group ahead of its output", group_and_its_output, settings(1)),
    (slow("a restore makes arenas smaller"), smaller_arenas, settings(1)),
    (slow("a trim overtakes the copy"), trimmed_under_the_copy, settings(1)),
    (slow("a service's log that is trimmed to the planned end is not copied as empty"),
     service_trimmed_to_the_planned_end,
     settings(1)),
    ("a backup directory refuses another history", another_history, settings(1)),
    (slow("a restore brings back what a recovery lost, also behind a fence"), after_a_recovery, settings()),
    (slow("a topic is restored by its name"), topics_by_name, settings(1)),
    (slow("a refused or interrupted restore changes no setting"), failures_change_nothing,
     {**settings(1), "budget": "64MiB"}),
    (slow("writers wait for a restore"), writers_wait, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
