#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Topics in the catalogue: long names, labels, history ids and growing, on real nodes."""
import os
import shutil
import sys

import folders  # noqa: F401
from cluster import check, run_tests, slow
from members import MIB, ask, create, healthy, refused, run, settings, until
from test_recover import lose, recover_all
from test_topics import log_names, numbers_of, produce, records, topic

LONG = "_" + "long.name-" * 24 + "12345678"


def labels(node):
    return {name: ask(node, "log", "info", name)["label"] for name in log_names(node)}


def a_restore_keeps_the_labels(cluster):
    """CT2, CT4 and CG3, with the longest name."""
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    refused(node, "topic", "create", LONG + "9", "--partitions", 1, saying=["249"], code=None)
    topic(node, LONG, 2, "--compact", "--compact-lag", "7m", "--tombstone-age", "9h")
    produce(node, LONG, range(20))
    for reader in "--consumer", "--group":
        check(len(records(node, "--topic", LONG, reader, "c")) == 20, f"the records of {reader}")
    ask(node, "topic", "grow", LONG, "--partitions", 5)
    produce(node, LONG, range(20, 100), keys=50)
    before, info = labels(node), ask(node, "topic", "info", LONG)
    run(node, "backup", dest)
    run(node, "topic", "rm", LONG, "--yes")
    check(log_names(node) == set(), f"logs are left: {log_names(node)}")
    run(node, "restore", dest, "--topic", LONG)
    after, restored = labels(node), ask(node, "topic", "info", LONG)
    check(len(before) == 13 and set(after) == set(before), f"{before.keys()} became {after.keys()}")
    for name, label in before.items():
        check(all(after[name].get(key) == label.get(key) for key in ("uuid", "kind", "parent")), f"the label of {name}")
        check(after[name]["history"] != label["history"], f"{name} has its old history id")
    for key in "name", "uuid", "partition_count", "compact", "compact_lag_ns", "tombstone_age_ns":
        check(restored[key] == info[key], f"{key} is {restored[key]}, and was {info[key]}")
    for reader in "--consumer", "--group":
        got = numbers_of(records(node, "--topic", LONG, reader, "c"))
        check(got == list(range(20, 100)), f"{reader} got {got}")


def a_restore_to_before_growing(cluster):
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    for name, options in ("t", ()), ("c", ("--compact",)):
        topic(node, name, 2, *options)
        produce(node, name, range(20))
        time_ns = max(row["time_ns"] for row in records(node, "--topic", name))
        ask(node, "topic", "grow", name, "--partitions", 4)
        produce(node, name, range(20, 100), keys=50)
        run(node, "backup", dest)
        run(node, "topic", "rm", name, "--yes")
        run(node, "restore", dest, "--topic", name, "--until", time_ns)
        produce(node, name, range(100, 200), keys=50)
        check(numbers_of(records(node, "--topic", name)) == [*range(20), *range(100, 200)], f"the records of {name}")


def a_new_topic_inherits_nothing(cluster):
    """CT1: not even from logs that a restore puts beside it."""
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    topic(node, "t", 1)
    produce(node, "t", range(5))
    for reader in "--consumer", "--group":
        records(node, "--topic", "t", reader, "c")
    readers = ",".join(name for name in log_names(node) if ".tc." in name or ".tg." in name)
    run(node, "backup", dest)
    run(node, "topic", "rm", "t", "--yes")
    topic(node, "t", 1)
    produce(node, "t", range(10))
    run(node, "restore", dest, "--log", readers)
    for reader in "--consumer", "--group":
        check(numbers_of(records(node, "--topic", "t", reader, "c")) == list(range(10)), f"{reader} skipped records")


def envelopes(cluster):
    node = cluster.start()
    run(node, "append", "--key-separator", ":", "--null", "-", "--create-time", "time:1700000000", data=b"a:-\nb:\n")
    run(node, "append", data=b"plain\n")
    got = [(row.get("key"), row["data"], row.get("create_time_ns")) for row in records(node)]
    check(got == [("a", None, 17 * 10 ** 17), ("b", "\n", 17 * 10 ** 17), (None, "plain\n", None)], f"{got}")
    check(run(node, "tail", "--key-separator", ":", "--null", "-").stdout == b"a:-\nb:\nplain\n", "the null mark")
    run(node, "append", "--key", "c", "--null", "-", data=b"\xef\xbb\xbf-\r\n")
    check(records(node)[-1]["data"] is None, "the null mark behind a byte order mark")


def a_recovery_draws_history_ids(cluster):
    """CT4"""
    cluster.start()
    one = cluster.nodes[0]
    topic(one, "t", 1)
    before = labels(one)
    lose(cluster, 2, 3)
    recover_all([one], "2,3")
    for name, label in labels(one).items():
        check(label["uuid"] == before[name]["uuid"] and label["history"] != before[name]["history"], f"{name}: {label}")


def a_rollback_draws_history_ids(cluster):
    """CT4: the data directory is replaced by an older copy."""
    node = cluster.start()
    topic(node, "t", 1)
    before = labels(node)["t.0"]
    node.stop()
    shutil.copytree(node.data, node.data + ".copy")
    node.start()
    healthy(node)
    produce(node, "t", range(5))
    check(labels(node)["t.0"] == before, "a restart changed the label")
    node.stop()
    shutil.rmtree(node.data)
    os.rename(node.data + ".copy", node.data)
    node.start()
    healthy(node)
    until(lambda: labels(node)["t.0"]["history"] != before["history"], "a new history id")


def the_catalogue_outgrows_a_segment(cluster):
    """LG1: a node starts, and a lagging one catches up, across a BASE frame that has only a digest."""
    cluster.start()
    one, _, three = cluster.nodes
    topic(one, LONG, 2)
    three.stop()
    while ask(one, "tail-position", 0)["position"] < MIB + 4096:
        for hours in range(1, 50):
            run(one, "topic", "configure", LONG, "--retention-age", f"{hours}h")
    create(one, "late")
    before = labels(one)
    three.start()
    one.power_cut()
    one.start()
    for node in one, three:
        healthy(node)
        check(labels(node) == before, f"the labels of node {node.id}")


TESTS = [
    ("a restore keeps labels, settings and offsets", a_restore_keeps_the_labels, settings(1)),
    (slow("a restore to a time before a topic grew"), a_restore_to_before_growing, settings(1)),
    ("a new topic inherits no consumer and no group", a_new_topic_inherits_nothing, settings(1)),
    ("null values and creation times", envelopes, settings(1)),
    (slow("a forced recovery draws new history ids"), a_recovery_draws_history_ids, settings()),
    (slow("a rollback draws new history ids"), a_rollback_draws_history_ids, settings(1)),
    (slow("the catalogue outgrows a segment"), the_catalogue_outgrows_a_segment, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
