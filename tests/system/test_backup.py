#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat backup and leat restore."""
import contextlib
import glob
import json
import os
import signal
import subprocess
import sys

from cluster import LEAT, Cluster, check, run_tests, wait_for
from members import MIB, Load, ask, create, lead, move, placement, refused, run, settings, spawn, until

OWNER, READER = 65531, 65530
CLIENTS = f"clients: {{uids: [{OWNER}, {READER}]}}\n"
KEPT = ("segment", "arena", "largest_entry", "retention_bytes", "retention_ns", "owner", "allowed", "writer_epoch",
        "accepts_replicated", "next_offset")


def as_user(uid):
    return ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups"]


@contextlib.contextmanager
def another(count, **options):
    cluster = Cluster(**settings(count, **options))
    try:
        os.chmod(cluster.dir, 0o755)
        cluster.start()
        yield cluster
        cluster.is_sound()
    finally:
        cluster.close()


def records(node, log):
    """Each record without its position, which a restore does not keep."""
    run(node, "tail-position", log)
    rows = [json.loads(line) for line in run(node, "tail", log, "--json").stdout.splitlines()]
    return [{key: value for key, value in row.items() if key not in ("position", "log")} for row in rows]


def append(node, log, lines):
    run(node, "append", "--log", log, "--quiet", data="".join(f"{line}\n" for line in lines).encode())


def append_mib(node, log, mib, size=50000):
    run(node, "append", "--log", log, "--quiet", "--raw", "--size", size, data=os.urandom(mib * MIB))


def rows(result):
    return {row["name"]: row for row in result["logs"]}


def trim_all(node, log):
    end = ask(node, "tail-position", log)["position"]
    run(node, "log", "trim", log, "--position", end // MIB * MIB)
    until(lambda: ask(node, "log", "info", log)["base"] == end // MIB * MIB, "the trim")


def verify(dest, code=0):
    done = subprocess.run([LEAT, "backup", "--verify", dest], capture_output=True, text=True, check=False)
    check(done.returncode == code, f"verify: exit {done.returncode}: {done.stdout} {done.stderr}")
    return done.stdout + done.stderr


def under_load(cluster):
    os.chmod(cluster.dir, 0o755)
    cluster.start()
    one, two = cluster.nodes[:2]
    dest = os.path.join(cluster.dir, "backup")
    run(one, "log", "create", "owned", "--segment", "1MiB", "--retention-age", "7d", "--retention-bytes", "8MiB",
        "--replicated", enter=as_user(OWNER))
    run(one, "log", "allow", "owned", f"user:{READER}:read")
    append(one, "owned", ["", "a", *range(5000)])
    run(one, "fence", "owned", 7)
    create(one, "trimmed")
    append_mib(one, "trimmed", 3)
    trim_all(one, "trimmed")
    create(one, "single", on=[3])
    append(one, "single", ["elsewhere"])
    create(one, "empty")
    load = Load([one, two])
    first = rows(ask(one, "backup", dest))
    load.advances()
    second = rows(ask(two, "backup", dest))
    load.stop()
    check(second["default"]["copied_records"] == second["default"]["next_offset"] - first["default"]["next_offset"] > 0
          and second["owned"]["copied_records"] == 0, f"only new records are copied: {first} {second}")
    check(second["trimmed"]["first_offset"] > 0, f"a trimmed log: {second}")
    check("intact" in verify(dest), "verify")
    with another(3, more=CLIENTS, workers=2) as new:
        at = new.follower()
        ask(at, "restore", dest)
        for name, row in second.items():
            want = [record for record in records(one, name) if record["offset"] < row["next_offset"]]
            check(len(want) == row["next_offset"] - row["first_offset"], f"the source of {name}")
            for node in new.nodes:
                check(records(node, name) == want, f"log {name} on node {node.id} of the new cluster")
        old, now = ask(one, "log", "info", "owned"), ask(at, "log", "info", "owned")
        check(all(old[key] == now[key] for key in KEPT), f"settings: {old} {now}")
        check(len(placement(at, "single")["replicas"]) == 1, "the replication factor")
        check("trimmed" in run(at, "tail", "trimmed", "--from", 1, code=1).stderr.decode(), "an offset below the first")
        check(all(row["copied_records"] == 0 for row in ask(at, "restore", dest)["logs"]), "a second restore")
        refused(at, "backup", dest, saying=["holds a backup of cluster"])
        for node in new.nodes:
            node.kill()
        for node in new.nodes:
            node.start()
        at.answer()
        append(at, "trimmed", ["new"])
        check(records(at, "trimmed")[-1]["offset"] == second["trimmed"]["next_offset"], "appends continue the offsets")
        refused(at, "restore", dest, saying=["'trimmed' holds other records"])
        again = rows(ask(at, "backup", os.path.join(new.dir, "again")))
        check(again["trimmed"]["first_offset"] == second["trimmed"]["first_offset"], f"its backup: {again}")
        run(at, "tail-position", 0)
        new.verify_digests()


def point_in_time(cluster):
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(one, "orders")
    create(one, "gone")
    append(one, "gone", ["kept in the backup"])
    append(one, "orders", range(100))
    good = records(one, "orders")
    append(one, "orders", ["a mistake"])
    create(one, "later")
    run(one, "backup", dest)
    run(one, "log", "rm", "gone", "--yes")
    run(one, "backup", dest)
    with another(1, more=CLIENTS) as new:
        at = new.nodes[0]
        for path in [dest, *glob.glob(dest + "/*")]:
            os.chmod(path, 0o755)
        os.chmod(cluster.dir, 0o755)
        run(at, "log", "create", "orders", "--segment", "1MiB", "--retention-bytes", "8MiB", enter=as_user(OWNER))
        run(at, "log", "configure", "orders", "--retention-bytes", 0)
        for socket_owner in (0, OWNER):  # the command refuses, and then the node
            os.chown(at.socket, socket_owner, -1)
            said = run(at, "restore", dest, "--log", "orders", code=1, enter=as_user(OWNER)).stderr.decode()
            check("only the node's user and root" in said, f"another user: {said}")
        check(records(at, "orders") == [], "that user restored no record")
        run(at, "log", "rm", "orders", "--yes")
        restored = rows(ask(at, "restore", dest, "--until", good[-1]["time_ns"]))
        check(set(restored) == {"default", "orders"} and records(at, "orders") == good, f"until: {restored}")
        run(at, "restore", dest, "--log", "gone,orders")
        check(records(at, "orders") == records(one, "orders") and len(records(at, "gone")) == 1, "the rest, by name")
        refused(at, "restore", dest, "--log", "order", saying=["has no log 'order'"])
        refused(at, "restore", dest, "--until", "soon", saying=["--until", "soon"], code=2)
        refused(at, "restore", dest, "--replicas", 3, saying=["has 1 node"], code=2)


def damage_is_found(cluster):
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    refused(one, "backup", cluster.dir, saying=["name a new or empty directory"])
    create(one, "orders")
    append(one, "orders", range(1000))
    run(one, "backup", dest)
    run(one, "log", "rm", "orders", "--yes")
    for path in glob.glob(dest + "/*"):
        with open(path, "rb") as file:
            whole = file.read()
        middle = len(whole) // 2
        for wrong in (whole[:-1], b"", whole + b" ", whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:]):
            with open(path, "wb") as file:
                file.write(wrong)
            check(os.path.basename(path) in verify(dest, code=5), "the file is named")
            refused(one, "restore", dest, saying=["corrupt"], code=5)
        os.remove(path)
        verify(dest, code=5 if path.endswith(".chunk") else 1)
        with open(path, "wb") as file:
            file.write(whole)
    check(len(ask(one, "node", "ls")["logs"]) == 2, "a corrupt backup creates no log")
    append(one, 1, ["first"])
    run(one, "backup", dest)
    append_mib(one, 1, 3)
    trim_all(one, 1)
    refused(one, "backup", dest, saying=["were trimmed before they were copied"])
    check(rows(ask(one, "backup", "--verify", dest))["default"]["next_offset"] == 1, "the older records stay")
    check("could not copy 1 of its logs" in verify(dest), "the failure is remembered")


def trimmed_after_a_restore(cluster):
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(one, "pair", 3)
    move(one, "pair", [1, 3])
    append_mib(one, "pair", 2)
    run(one, "backup", dest)
    run(one, "log", "rm", "pair", "--yes")
    check(b"had 2 replicas: it gets 3" in run(one, "restore", dest).stderr, "an even replication factor")
    trim_all(one, "pair")
    check(b"has trimmed log 'pair'" in run(one, "restore", dest).stderr, "a warning")
    refused(one, "restore", dest, "--no-retention", saying=["has trimmed log 'pair'", "delete the log"])


def stop_when(process, condition, what):
    """Stops the process while the condition holds."""
    def caught():
        check(process.poll() is None, f"the command ended before {what}")
        process.send_signal(signal.SIGSTOP)
        if condition():
            return True
        process.send_signal(signal.SIGCONT)
        return False
    wait_for(caught, what, 120, every=0.002)


def interruptions(cluster):
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    append_mib(one, 1, 150, size=1000)
    end = ask(one, "tail-position", 1)["next_offset"]
    backup = spawn(one, "backup", dest)
    stop_when(backup, lambda: len(glob.glob(dest + "/*.chunk")) == 2, "the second chunk")
    refused(one, "backup", dest, saying=["another leat command"])
    backup.kill()
    backup.wait()
    check("interrupted" in verify(dest, code=5), "an interrupted backup")
    check(0 < rows(ask(one, "backup", dest))["default"]["copied_records"] < end, "the backup continues")
    with another(3) as new:
        at, other = new.nodes[:2]
        lead(other, 1)
        restore = spawn(at, "restore", dest)
        stop_when(restore, lambda: at.now()["next_offset"] > 0, "the first records")
        restore.kill()
        restore.wait()
        begun = ask(at, "tail-position", 1)["next_offset"]
        restore = spawn(at, "restore", dest)
        stop_when(restore, lambda: at.now()["next_offset"] > begun + 20000, "more records")
        other.kill()
        restore.send_signal(signal.SIGCONT)
        check(restore.wait() == 0, f"a restore through a change of leader: {restore.stderr.read()}")
        check(records(at, 1) == records(one, 1), "the records")


TESTS = [
    ("a backup under load restores with equal records and settings", under_load, settings(more=CLIENTS)),
    ("a restore up to a point in time, into fewer nodes", point_in_time, settings()),
    ("a corrupt backup and a gap are reported", damage_is_found, settings(1)),
    ("a restore reports records that were trimmed since", trimmed_after_a_restore, settings()),
    ("an interrupted backup and restore continue", interruptions, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
