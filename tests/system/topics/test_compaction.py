#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compacted topics and leat-keeper, on real nodes."""
import ctypes
import json
import os
import random
import socket
import struct
import subprocess
import sys
import urllib.error
import urllib.request

import folders  # noqa: F401
from cluster import BUILD, LEAT, PATIENCE, Cluster, check, library, run_tests, slow, write_file
from members import MIB, ask, by_id, healthy, move, private_bytes, refused, run, settings, until
from readers import TIMEOUT, attach, call, make
from test_clock import WallClock
from test_metrics import samples, start
from test_recover import lose, recover_all
from test_topics import records, topic
from tap import fresh_seed

KEEPER = os.path.join(BUILD, "apps", "keeper", "leat-keeper")
KEYED = "--key-separator", ":", "--null", "-"
IF_DUE = 1


class Table:
    """A compacted topic, and the table that its records must give."""

    def __init__(self, node, *options, partitions=1, name="t"):
        self.name, self.partitions, self.model, self.count = name, partitions, {}, 0
        topic(node, name, partitions, "--compact", "--compact-lag", "0s", *options)

    def write(self, node, keys, width=1000, deletes=lambda key: False):
        lines = []
        for key in keys:
            self.count += 1
            self.model[str(key)] = "-" if deletes(key) else f"{self.count:0{width}}"
            lines.append(f"{key}:{self.model[str(key)]}\n")
        run(node, "append", "--topic", self.name, *KEYED, "--timeout", 60 * PATIENCE, data="".join(lines).encode())

    def churn(self, node, mib=2):
        """Overwrites a few keys until a segment can be trimmed."""
        self.write(node, [f"hot{number % 5}" for number in range(40 * mib)], width=26000)

    def compact(self, node, *options):
        return ask(node, "topic", "compact", self.name, *options)

    def verify(self, node, *options, code=0):
        """Returns the lines that the reader got."""
        for partition in range(self.partitions):
            run(node, "tail-position", f"{self.name}.{partition}")
        lines = run(node, "tail", "--topic", self.name, *KEYED, *options, code=code).stdout.decode().splitlines()
        table = dict(line.split(":") for line in lines)
        wrong = [key for key in self.model.keys() | table.keys() if table.get(key, "-") != self.model.get(key, "-")]
        check(not wrong, f"{len(wrong)} of {len(self.model)} keys differ on node {node.id}, such as {wrong[:5]}")
        return lines

    def held_bytes(self, node):
        infos = [ask(node, "log", "info", f"{self.name}.{kind}{partition}")
                 for partition in range(self.partitions) for kind in ("", "image-")]
        return sum(info["commit_durable"] - info["base"] for info in infos)


def keeper(node, *options):
    with open(os.path.join(node.cluster.dir, "keepers.log"), "ab") as log:
        process = subprocess.Popen([KEEPER, "--socket", node.socket, "--interval-ms", "50", *map(str, options)],
                                   stderr=log)
    node.cluster.helpers.append(process)
    return process


def is_trimmed(node, log="t.0"):
    return ask(node, "log", "info", log)["base"] > 0


def newest_records_stay(cluster):
    node = cluster.start()
    table = Table(node)
    run(node, "append", "--log", "t.0", data=b"without:a key\n")
    table.model["without"] = "a key"
    table.write(node, range(100))
    table.write(node, range(50), deletes=lambda key: key % 5 == 0)
    run(node, "append", "--topic", "t", "--key", "h", "--header", "a=b", "--create-time", "time:1700000000",
        data=b"1\n")
    table.model["h"] = "1"
    check(len(records(node, "--topic", "t", "--consumer", "c", "--count", 10)) == 10, "a consumer begins")
    before = records(node, "--topic", "t")
    table.churn(node)
    check(table.compact(node, "--memory", "1MiB")["kept_records"] == 107, "the summary")
    until(lambda: is_trimmed(node), "the trim")
    kept = [row for row in before if not 1 <= row["offset"] <= 50]
    for options, expected in ((), kept), (("--from", 120), before[120:]), (("--consumer", "c"), kept[1:]):
        got = records(node, "--topic", "t", *options)[:len(expected)]
        check([{**row, "position": 0} for row in got] == [{**row, "position": 0} for row in expected], f"{options}")
    table.write(node, range(40, 60))
    table.verify(node, "--group", "g")
    check(b"trimmed" in run(node, "tail", "t.0", "--from", 0, code=1).stderr, "a plain reader")


def lag_and_tombstones(cluster):
    """CP2 and CP3. The tombstone is older than its time when it is first compacted."""
    node = cluster.start()
    table = Table(node, "--tombstone-age", "1ms")
    table.write(node, ["gone", "stays"], width=1)
    table.write(node, ["gone"], deletes=lambda key: True)
    table.churn(node)
    run(node, "topic", "configure", "t", "--compact-lag", "1h")
    refused(node, "topic", "configure", "t", "--retention-age", "1m", saying=["--compact-lag"], code=2)
    summary = table.compact(node)
    check(summary["dropped_records"] == 0 and summary["uncompacted_records"] == table.count, f"{summary}")
    run(node, "topic", "configure", "t", "--compact-lag", "0s")
    table.compact(node)
    until(lambda: is_trimmed(node), "the trim")
    check(table.verify(node)[:2] == ["stays:2", "gone:-"], "the first image has the tombstone")
    table.compact(node)
    check("gone:-" not in table.verify(node), "the second image has it too")


def limits_make_a_compaction_due(cluster: Cluster) -> None:
    """Neither topic has enough new bytes for that."""
    node = cluster.start()
    late, sized = Table(node, "--compact-within", "1s", name="late"), Table(node, "--retention-bytes", "2MiB")
    refused(node, "topic", "configure", "late", "--compact-lag", "1h", saying=["--compact-within"], code=2)
    late.write(node, ["key", "key"], width=1)
    sized.write(node, range(150), width=26000)
    sized.compact(node)
    keeper(node)
    until(lambda: late.verify(node) == ["key:2"], "the overwritten value to go", 20)
    late.verify(node, "--consumer", "c")
    run(node, "backup", backup := cluster.dir + "/backup", "--topic", "late")
    run(node, "topic", "rm", "late", "--yes")
    run(node, "restore", backup)
    check(late.verify(node) == ["key:2"], "a partition without a record of its own is restored")
    late.write(node, ["key"], width=1)
    until(lambda: late.verify(node) == ["key:3"] and ask(node, "log", "info", "late.image-0")["base"] > 0,
          "the former image to go", 20)
    check(late.verify(node, "--consumer", "c") == ["key:3"], "the consumer goes on")

    def keys() -> list[int]:
        return [int(line.split(b":")[0]) for line in run(node, "tail", "--topic", "t", *KEYED).stdout.splitlines()]
    until(lambda: len(keys()) < 150, "the oldest keys to go")
    check(keys() == list(range(150 - 81, 150)), f"81 records are the fewest that fill 2 MiB: {keys()}")
    check(sized.compact(node)["dropped_records"] == 0, "another run drops more")


def overdue_is_reported(cluster: Cluster) -> None:
    """Only leat health's clock runs ahead, until the node's does too."""
    node = cluster.nodes[0]
    clock = WallClock(node)
    shifted = node.enter
    host = start(cluster)[1][node.id]
    late, big = Table(node, "--compact-within", "1m", name="late"), Table(node, name="big")
    Table(node, "--compact-within", "1m", name="empty")
    Table(node, name="idle").churn(node, 1)
    late.write(node, ["key", "key"], width=1)
    big.churn(node, 14)
    ahead = [*shifted, f"LEAT_WALL_SHIFT={cluster.dir}/ahead"]

    def overdue(seconds: int) -> list[str]:
        write_file(f"{cluster.dir}/ahead", struct.pack("q", seconds), "wb")
        done = run(node, "health", "--json", enter=ahead, code=None)
        names = sorted(row["name"] for row in json.loads(done.stdout)["uncompacted"])
        check(done.returncode == 1 or not names, f"exit {done.returncode} with {names}")
        return names
    until(lambda: overdue(1000) == ["big.0", "late.0"], "both partitions to be overdue")
    check(overdue(100) == ["late.0"] and overdue(-1000) == [], "young records are overdue")
    check(samples(host)["leat_uncompacted_partitions"] == 0, "the metric counts young records")
    clock.shift(1000)
    until(lambda: samples(host)["leat_uncompacted_partitions"] == 2, "the metric")
    run(node, "topic", "configure", "big", "--compact-lag", "1h")
    check(overdue(1000) == ["late.0"], "records within the lag are overdue")
    run(node, "topic", "configure", "big", "--compact-lag", "0s")
    for table in late, big:
        table.compact(node)
    check(overdue(10**6) == [], "a compacted partition is overdue")
    until(lambda: samples(host)["leat_uncompacted_partitions"] == 0, "the metric to fall")


def the_keeper_works_by_itself(cluster):
    node = cluster.start()
    table = Table(node)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    process = keeper(node, "--metrics", address)

    def get(path):
        try:
            with urllib.request.urlopen(f"http://{address}/{path}", timeout=10 * PATIENCE) as reply:
                return reply.read().decode()
        except urllib.error.HTTPError as error:
            return f"{error.code} {error.read().decode()}"
        except OSError:
            return ""
    table.write(node, range(100))
    table.churn(node, 6)
    until(lambda: "leat_keeper_compactions_total 1\n" in get("metrics") and is_trimmed(node), "a compaction")
    table.verify(node)
    check(get("health") == "ok\n", get("health"))
    until(lambda: private_bytes(process) < 6 * MIB, "the keeper to free the memory of its scrapes")

    process.terminate()
    check(process.wait(60 * PATIENCE) == 0, "the keeper's exit status")
    table.churn(node)
    for log in "t.0", "t.image-0":
        refused(node, "log", "trim", log, "--keep-bytes", 1, saying=["would delete keys"])
    info = ask(node, "log", "info", "t.0")
    check(library().lib.leat_trim(node.socket.encode(), info["log"], ctypes.c_uint64(info["commit_durable"]), None,
                                  ctypes.c_size_t(0)) == 0, "a program trims the partition")
    keeper(node, "--metrics", address)
    until(lambda: "leat_keeper_lost_partitions 1\n" in get("metrics"), "the keeper to find the loss")
    check(get("health").startswith("503"), get("health"))
    check(b"trimmed" in run(node, "tail", "--topic", "t", code=1).stderr, "CP4: a reader reports the loss")
    refused(node, "topic", "compact", "t", saying=["--accept-loss"], code=None)
    table.compact(node, "--accept-loss")
    table.churn(node, 1)  # the keys that were lost
    table.verify(node)
    until(lambda: get("health") == "ok\n", "the keeper to be healthy")


def restore(node, dest, *options):
    run(node, "topic", "rm", "t", "--yes")
    run(node, "restore", dest, "--topic", "t", *options)


def backups_hold_the_table(cluster):
    """The second backup follows a trim of both logs."""
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    table = Table(node)
    for keys in range(100), range(50, 150):
        table.write(node, keys, width=8000, deletes=lambda key: key % 7 == 0)
        table.churn(node)
        table.compact(node)
        table.write(node, [3, 4])
        run(node, "backup", dest)
    run(node, "backup", dest, "--verify")
    restore(node, dest)
    table.verify(node)
    table.write(node, range(140, 160))
    table.churn(node)
    table.compact(node)
    table.verify(node)


def grown_topic(cluster: Cluster) -> None:
    """CP6. A restore gives the logs other ids. Long keys make the tombstones alone exceed the size limit."""
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    table, keys = Table(node, "--tombstone-age", "1ms"), [f"{number:020000}" for number in range(400)]

    def check_table() -> None:
        for _ in range(2):
            table.write(node, [f"hot{number % 20}" for number in range(120)], width=26000)
            table.compact(node)
        until(lambda: is_trimmed(node) and is_trimmed(node, "t.1"), "the trims")
        lines = run(node, "tail", "--topic", "t", *KEYED).stdout.splitlines()
        check(sum(line.endswith(b":-") for line in lines) == len(keys), "tombstones were dropped")
    table.write(node, keys[:20], width=1)
    check(call("topic_grow", node.socket.encode(), b"t", 2, TIMEOUT, None, ctypes.c_size_t(0)) == 0, "growing")
    table.write(node, keys, deletes=lambda key: True)
    check_table()
    run(node, "backup", dest)
    restore(node, dest)
    done = run(node, "topic", "configure", "t", "--tombstone-age", "2ms", "--retention-bytes", "2MiB")
    check(b"has no effect" in done.stderr, f"{done}")
    check_table()

    client = attach(node)
    handle, due = make("topic_open", client, b"t"), (ctypes.c_uint32 * 64)(256, IF_DUE)
    runs = [call("topic_compact", handle, 1, due, TIMEOUT) for _ in range(2)]
    check(runs == [1, 0], f"tombstones beyond the limit keep a compaction due: {runs}")
    check(table.compact(node)["kept_records"] == len(keys) + 20, "live keys gave way to tombstones")


def grown_topic_expires(cluster: Cluster) -> None:
    """CP7. The keys move from a quiet partition to a busy one."""
    node = cluster.start()

    def put(log: str, *lines: str) -> None:
        run(node, "append", "--log", log, *KEYED, data="".join(f"{line}\n" for line in lines).encode())

    def left_after_filling(table: Table, partition: int) -> list[str]:
        log = f"{table.name}.{partition}"
        put(log, *(f"{log}-{number}:{0:026000}" for number in range(120)))
        for _ in range(3):
            table.compact(node)
        until(lambda: is_trimmed(node, log), "the trim")
        return sorted(line for line in run(node, "tail", "--topic", table.name, *KEYED).stdout.decode().split()
                      if len(line) < 100)
    for name, limit in ("bytes", "2MiB"), ("age", "1ms"):
        table = Table(node, f"--retention-{name}", limit, name=name)
        put(f"{name}.0", "changed:old", "deleted:old")
        run(node, "topic", "grow", name, "--partitions", 2)
        put(f"{name}.1", "changed:new", "deleted:-", "deleted:new", "other:new")
        left = left_after_filling(table, 1)
        check(left == ["changed:new", "changed:old", "deleted:new", "deleted:old"], f"{name}: {left}")
        left_after_filling(table, 0)
        left = left_after_filling(table, 1)
        check(not left, f"{name}: {left} outlast the older values")


def another_partitions_image(cluster):
    """CP5: records of one image log are copied into another."""
    node = cluster.start()
    table, other = Table(node), Table(node, name="other")
    other.write(node, ["foreign"], width=1)
    other.churn(node, 4)
    other.compact(node)
    image = run(node, "tail", "other.image-0", "--length-prefix").stdout
    run(node, "append", "--log", "t.image-0", "--length-prefix", data=image)
    table.write(node, ["own"], width=1)
    table.churn(node)
    table.compact(node)
    until(lambda: is_trimmed(node), "the trim")
    table.verify(node)


def a_recovery_empties_the_partition(cluster):
    """CP4: its image survives. New records must not get offsets below the cut."""
    cluster.start()
    one, two, three = cluster.nodes
    table = Table(three, "--replicas", 1)
    move(three, "t.0", [3])
    move(three, "t.image-0", [1])
    table.write(three, range(100), deletes=lambda key: key % 7 == 0)
    table.churn(three)
    table.compact(three)
    cut = table.count
    lose(cluster, 3)
    for node in one, two:
        keeper(node)
    plan = recover_all([one, two], "3")
    check(plan["t.0"]["outcome"] != "whole" == plan["t.image-0"]["outcome"], f"{plan}")
    table.write(two, range(90, 110))
    check(records(two, "--topic", "t", "-n", 20)[0]["offset"] == cut, "the first new offset")
    table.verify(two)
    table.churn(one)
    table.compact(one)
    table.verify(one)


def a_million_keys(cluster):
    """Ten rounds with deletions, while keepers and leaders are killed."""
    seed = fresh_seed()
    print(f"# seed {seed}")
    rng = random.Random(seed)
    first = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    table = Table(first, "--tombstone-age", "1h", partitions=2)
    keepers = {node: keeper(node) for node in cluster.nodes}
    for _ in range(11):
        table.write(rng.choice(cluster.nodes), range(10 ** 6), width=24, deletes=lambda key: rng.random() < 0.1)
        leader = by_id(cluster, ask(first, "log", "info", "t.0")["leader"])
        image_end = ask(first, "tail-position", "t.image-0")["next_offset"]
        compact = subprocess.Popen([LEAT, "topic", "compact", "t", "-q", "--socket", leader.socket],
                                   stderr=subprocess.DEVNULL)
        cluster.helpers.append(compact)
        until(lambda: compact.poll() is not None or
              ask(first, "tail-position", "t.image-0")["next_offset"] > image_end + 20, "a compaction under way", 120)
        if rng.random() < 0.5:
            leader.restart(clean=False)
        compact.kill()
        keepers[leader].kill()
        keepers[leader] = keeper(leader)
        healthy(leader)
    table.verify(first)
    for process in keepers.values():
        process.kill()
        process.wait()
    table.compact(first)
    live = sum(len(key) + len(value) + 1 for key, value in table.model.items() if value != "-")
    until(lambda: table.held_bytes(first) <= 3 * live, f"at most three times {live} bytes")
    print(f"# {table.held_bytes(first) / MIB:.1f} MiB hold {live / MIB:.1f} MiB of keys and values")
    table.verify(cluster.nodes[1])
    run(first, "backup", dest)
    restore(first, dest)
    table.verify(cluster.nodes[2])


TESTS = [
    ("each key's newest record stays as it was", newest_records_stay, settings(1)),
    ("young records and new tombstones stay", lag_and_tombstones, settings(1)),
    ("the keeper compacts, and reports a loss", the_keeper_works_by_itself, settings(1)),
    (slow("a size limit and a longest lag make a compaction due"), limits_make_a_compaction_due, settings(1)),
    ("health and a metric report compaction that does not happen", overdue_is_reported, settings(1)),
    (slow("a grown topic keeps its tombstones under any settings"), grown_topic, settings(1)),
    (slow("a retention uncovers no older value in a grown topic"), grown_topic_expires, settings(1)),
    ("backups hold the table", backups_hold_the_table, settings(1)),
    (slow("another partition's image is ignored"), another_partitions_image, settings(1)),
    (slow("a partition that a recovery emptied goes on at the cut"), a_recovery_empties_the_partition, settings()),
    (slow("a million keys under kills"), a_million_keys, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
