#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Owner epochs and stamped records (leat/owner.h), on real nodes."""
import os
import subprocess
import sys

import folders  # noqa: F401
from cluster import BUILD, PATIENCE, check, run_tests, slow
from members import ask, run, settings, until
from test_compaction import is_trimmed
from test_topics import records, topic

FIRST, TXN, SPLIT, LAST, COMMIT, ABORT, VOID = (1 << bit for bit in range(7))


def command(node, *words, name="t", partition=0):
    return [os.path.join(BUILD, "tests/system/owner"), node.socket, name, *map(str, (partition, *words))]


def owner(node, *words, **where):
    return subprocess.run(command(node, *words, **where), stdout=subprocess.PIPE, text=True, timeout=90 * PATIENCE,
                          check=False).stdout.splitlines()


def record(flags, text="m:", producer=1, decision=0, padding=0):
    return f"{flags},{producer},{decision},{padding},{text}"


def same(got, expected):
    check(got == expected, f"got {got}, expected {expected}")


def put(node, *stamped, epoch=0, **where):
    """Returns the next offset."""
    result = owner(node, "batch", epoch, *stamped, **where)[0].split()
    same(result[0], "LEAT_OK")
    return int(result[1]) + 1


def fill(node, name="t", mib=3):
    """Native records of one key."""
    run(node, "append", "--topic", name, "--key", "fill", data=(b"x" * 26000 + b"\n") * 40 * mib)


def values(node, *options, name="t"):
    return "".join(row["data"] for row in records(node, "--topic", name, *options) if row["key"] != "fill")


def epochs_shut_out_earlier_owners(cluster):
    """KF1, through the leader and both followers."""
    topic(cluster.start(), "t", 1)
    epoch = 0
    for offset, node in enumerate(cluster.nodes):
        former, epoch = epoch, epoch + (1 << 62) + 1
        same(owner(node, "own", former), [f"LEAT_EDISOWNED -1 {former}"])
        same(owner(node, "own", epoch), [f"LEAT_OK {offset} 0"])
        for wrong in former, epoch + 1:
            same(owner(node, "batch", wrong, record(FIRST, "k:no")), [f"LEAT_EDISOWNED -1 {epoch}"])
        put(node, record(TXN, "k:a", padding=30000), epoch=epoch)
    fill(cluster.nodes[0])
    cluster.power_cycle()
    run(cluster.leader(), "fence", "t.0", 9)
    for node in cluster.nodes:
        same(owner(node, "own", epoch), [f"LEAT_EDISOWNED -1 {epoch}"])
        epoch += 1
        same(owner(node, "own", epoch)[0].split()[0], "LEAT_OK")
        same(owner(node, "batch", epoch, record(ABORT), record(0)), ["LEAT_EFENCEDOUT -1 9"])
        put(node, record(COMMIT), record(VOID), epoch=epoch)
        same(values(node), "aaa")


def readers_heed_verdicts(cluster):
    """KF14"""
    node = cluster.start()
    same(owner(node, "define", 4711), [])
    same(ask(node, "log", "info", "t.0")["owner"], 4711)
    same(owner(node, "batch", 0, record(COMMIT | TXN)), ["LEAT_EINVAL"])
    same(owner(node, "read", 0, 0, 1, partition=1), ["LEAT_EINVAL"])
    put(node, record(FIRST, "k:a"), record(TXN, "k:b"), record(TXN, "k:X", 2), record(SPLIT, "k:Y"), record(VOID),
        record(ABORT, producer=2, decision=8), record(SPLIT, "k:c"), record(SPLIT | LAST, "k:d"))
    same(owner(node, "all", 0, 6), ["0 1 1 -3 5 7 0", "1 2 1 0 0 0 0", "2 2 2 0 0 0 0", "3 4 0 0 0 0 0",
                                    "4 64 0 0 0 0 0", "5 32 2 -3 0 0 8"])
    same([line[0] for line in owner(node, "read", 1, 0, 8)], list("01267"))
    for source in ("t.0",), ("--topic", "t", "--consumer", "c"), ("--topic", "t", "--group", "g"):
        done = run(node, "tail", *source)
        check(done.stdout == b"a" and b"open transaction or batch at offset 1" in done.stderr, f"{done}")
    waiter = subprocess.Popen(command(node, "read", 0, 1, 9), stdout=subprocess.PIPE, text=True)
    cluster.helpers.append(waiter)
    same(waiter.stdout.readline(), "waits 1\n")
    put(node, record(COMMIT))
    same([line[0] for line in waiter.stdout], list("167"))
    same([line[0] for line in owner(node, "plain", 0, 9)], list("0167"))
    same(owner(node, "feed"), list("0167"))
    for count in range(1, 6):
        same(values(node, "-n", count), "abcd"[-count:])
        same(run(node, "tail", "t.0", "-n", count).stdout, b"abcd"[-count:])
    for kind in "consumer", "group":
        same(values(node, f"--{kind}", kind[0], "--count", 3), "bcd")
        same(ask(node, kind, "ls")[f"{kind}s"][0]["lag"], 0)
        same(values(node, f"--{kind}", kind[0]), "")


def compaction_heeds_verdicts(cluster):
    """CP2"""
    node = cluster.start()
    topic(node, "t", 1, "--compact", "--compact-lag", "0s")
    put(node, record(FIRST | TXN, "1:a"), record(0, "2:b"), record(TXN, "1:X", 2), record(SPLIT, "2:Y"), record(VOID))
    fill(node)
    held = put(node, record(TXN, "2:Z", 3)) - 1
    put(node, record(TXN, "3:c", 4), record(COMMIT), record(ABORT, producer=2))
    before = records(node, "--topic", "t", "--count", 2)
    summary = ask(node, "topic", "compact", "t")
    same([summary[f"{kind}_records"] for kind in ("kept", "dropped", "uncompacted")], [3, held - 3, 4])
    same(ask(node, "topic", "compact", "t")["kept_records"], 0)
    until(lambda: is_trimmed(node), "the trim")
    same([{**row, "position": 0} for row in records(node, "--topic", "t", "--count", 2)],
         [{**row, "position": 0} for row in before])
    same(owner(node, "read", 0, 0, 1), ["0 0 0 0 0 0 0"])
    fill(node)
    put(node, record(ABORT, producer=3), record(COMMIT, producer=4))
    summary = ask(node, "topic", "compact", "t")
    same([summary["kept_records"], summary["uncompacted_records"], values(node)], [4, 0, "abc"])


TESTS = [
    ("an owner epoch shuts out earlier owners, and no other writer", epochs_shut_out_earlier_owners, settings()),
    ("readers wait for verdicts, and skip what does not count", readers_heed_verdicts, settings(1)),
    (slow("the same with a node that polls"), readers_heed_verdicts, {**settings(1), "idle": "sleep"}),
    ("a compaction stays below undecided records", compaction_heeds_verdicts, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
