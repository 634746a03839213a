#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat backup and leat restore."""
import contextlib
import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import LEAT, Cluster, as_user, check, library, read_file, run_tests, slow, wait_for, write_file
from members import MIB, Load, ask, create, lead, move, placement, refused, run, settings, spawn, until

OWNER, READER = 65531, 65530
CLIENTS = f"clients: {{uids: [{OWNER}, {READER}]}}\n"
UNFINISHED_NS = 36500 * 86400 * 10**9 + 1  # the retention of a log that is being restored
KEPT = ("segment", "arena", "largest_entry", "retention_bytes", "retention_ns", "owner", "allowed", "writer_epoch",
        "accepts_replicated", "next_offset")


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
    os.chmod(cluster.dir, 0o755)
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    run(one, "log", "create", "orders", "--segment", "1MiB", "--retention-bytes", "8MiB", enter=as_user(OWNER))
    run(one, "log", "configure", "orders", "--retention-bytes", 0)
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
        run(at, "log", "create", "orders", "--segment", "1MiB", "--retention-bytes", "8MiB", enter=as_user(OWNER))
        run(at, "log", "configure", "orders", "--retention-bytes", 0)
        for socket_owner in (0, OWNER):  # the command refuses, and then the node
            os.chown(at.socket, socket_owner, -1)
            said = run(at, "restore", dest, "--log", "orders", code=1, enter=as_user(OWNER)).stderr.decode()
            check("only the node's user and root" in said, f"another user: {said}")
        check(records(at, "orders") == [], "that user restored no record")
        run(at, "log", "rm", "orders", "--yes")
        restored = rows(ask(at, "restore", dest, "--until", good[-1]["time_ns"]))
        check(set(restored) == {"default", "orders", "gone"} and records(at, "orders") == good, f"until: {restored}")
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
        whole = read_file(path, "rb")
        middle = len(whole) // 2
        for wrong in (whole[:-1], b"", whole + b" ", whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:]):
            write_file(path, wrong, "wb")
            check(os.path.basename(path) in verify(dest, code=5), "the file is named")
            refused(one, "restore", dest, *(["--run", 1] if "/run-" in path else []), saying=["corrupt"], code=5)
        os.remove(path)
        verify(dest, code=1 if path.endswith("manifest.json") else 5)
        write_file(path, whole, "wb")
    check(len(ask(one, "node", "ls")["logs"]) == 2, "a corrupt backup creates no log")


def lost_chunk_fails_the_next_run(cluster):
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    create(one, "orders")
    append(one, "orders", range(1000))
    run(one, "backup", dest)
    chunk, = glob.glob(dest + "/*.chunk")
    shutil.move(chunk, kept := os.path.join(cluster.dir, "kept"))
    append(one, "orders", ["later"])
    refused(one, "backup", dest, saying=[chunk, "is missing"], code=5)
    run(one, "backup", dest, "--log", "default")
    run(one, "log", "rm", "orders", "--yes")
    os.truncate(shutil.copy(kept, chunk), os.path.getsize(kept) - 1)
    refused(one, "backup", dest, saying=[chunk, "its size"], code=5)
    shutil.copy(kept, chunk)
    run(one, "backup", dest)
    run(one, "restore", dest, "--log", "orders")
    check(texts(one, "orders")[999:] == ["999", "later"], "the failed run copied the new record")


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
    refused(one, "restore", dest, saying=["has trimmed log 'pair'", "delete the log"])
    remove(one, "pair")
    dest += "-aged"
    run(one, "log", "create", "pair", "--segment", "1MiB", "--retention-age", "7d")
    append_mib(one, "pair", 2)
    run(one, "backup", dest)
    trim_all(one, "pair")
    check(b"has trimmed log 'pair'" in run(one, "restore", dest).stderr, "a warning")
    refused(one, "restore", dest, "--no-retention", saying=["has trimmed log 'pair'", "delete the log"])


def texts(node, log):
    run(node, "tail-position", log)
    return run(node, "tail", log).stdout.decode().split()


def remove(node, *logs):
    for log in logs:
        run(node, "log", "rm", log, "--yes")


def new_log(node, name, *lines):
    log = create(node, name)
    append(node, name, lines)
    return log


def repeated_ids(cluster):
    one = cluster.start()
    dest, snapshot = os.path.join(cluster.dir, "backup"), os.path.join(cluster.dir, "snapshot")
    one.stop()
    subprocess.run(["cp", "-a", "--sparse=always", one.data, snapshot], check=True)
    one.start()
    one.answer()
    log = new_log(one, "secret", "private")
    run(one, "backup", dest)
    one.power_cut()
    shutil.rmtree(one.data)
    os.rename(snapshot, one.data)
    one.start()
    one.answer()
    check(new_log(one, "public", "open") == log, "the id repeats")
    run(one, "log", "allow", "public", f"user:{READER}:read")
    for options in ([], ["--log", "public"], ["--log", "default"]):
        refused(one, "backup", dest, *options, saying=["'public'", "earlier log 'secret'", "new directory"])
    result = ask(one, "backup", "--verify", dest)
    check(set(rows(result)) == {"default", "secret"} and not rows(result)["secret"]["deleted"], f"{result}")
    run(one, "restore", dest, "--log", "secret")
    check(texts(one, "secret") == ["private"] and not ask(one, "log", "info", "secret")["allowed"], "the earlier log")


def logs_of_a_time(cluster):
    one = cluster.start()
    dest, again = os.path.join(cluster.dir, "backup"), os.path.join(cluster.dir, "again")
    early = new_log(one, "early", "e")
    run(one, "backup", dest)
    remove(one, "early")
    run(one, "backup", dest)
    new_log(one, "gone", "g")
    new_log(one, "twice", "old")
    time_ns = records(one, "twice")[0]["time_ns"]
    append(one, "gone", ["too-late"])
    run(one, "backup", dest)
    remove(one, "gone", "twice")
    second, later = new_log(one, "twice", "new"), new_log(one, "later", "l")
    run(one, "backup", dest)
    remove(one, "twice", "later")
    refused(one, "restore", dest, "--until", time_ns, "--log", "later", saying=["'later' was created after --until"])
    run(one, "restore", dest, "--until", time_ns, "--log", "twice")
    check(texts(one, "twice") == ["old"], "a name means the log of that time")
    skipped = {row["log"]: row["reason"] for row in ask(one, "restore", dest, "--until", time_ns)["skipped_logs"]}
    check(set(skipped) == {early, second, later} and "deleted before" in skipped[early], f"{skipped}")
    check(texts(one, "gone") == ["g"], "a log that was deleted later")
    check(b"skipped: it was created after" in run(one, "restore", dest, "--until", time_ns).stdout, "the table")
    run(one, "backup", again)
    remove(one, "gone", "twice")
    run(one, "restore", again, "--until", time_ns)
    check(texts(one, "gone") + texts(one, "twice") == ["g", "old"], "logs that are newer than their records")


def failures_are_kept(cluster):
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    new_log(one, "old", "o")
    run(one, "backup", dest)
    log, doomed = new_log(one, "new", "n"), new_log(one, "doomed", "d")
    obstacles = [os.path.join(dest, f"log-{i}-{0:020}.chunk") for i in (log, doomed)]
    for path in obstacles:
        os.mkdir(path)
    refused(one, "backup", dest, saying=["cannot write"])
    remove(one, "doomed")
    check(b"'doomed' was deleted before" in run(one, "backup", dest, "--log", "old").stderr, "a deleted log")
    remove(one, "old")
    for command in (["backup", "--verify"], ["restore"]):
        result = ask(one, *command, dest, code=5)
        check(result["failed_logs"] == [{"log": log, "name": "new"}] and "incomplete" in result["text"], f"{result}")
        run(one, *command, dest, "--log", "old")
        refused(one, *command, dest, "--log", "new", saying=["could not copy"], code=5)
    check(texts(one, "old") == ["o"] and "backup is intact" not in verify(dest, code=5), "the other logs")
    os.rmdir(obstacles[0])
    outside = os.path.join(cluster.dir, "outside")
    write_file(outside, "untouched")
    for path in (obstacles[0], os.path.join(dest, "manifest.tmp")):
        os.symlink(outside, path)
    run(one, "backup", dest, "--log", "new")
    check("backup is intact" in verify(dest), "the copy clears the failure")
    check(read_file(outside, "rb") == b"untouched", "the backup wrote through a link")


def live_settings(cluster):
    def settings_of(log):
        info = ask(one, "log", "info", log)
        return [info[key] for key in ("retention_bytes", "retention_ns", "allowed", "writer_epoch")]
    os.chmod(cluster.dir, 0o755)
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    log = new_log(one, "live", "a")
    new_log(one, "lost", "b")
    run(one, "log", "allow", "live", f"user:{READER}:read")
    run(one, "log", "configure", "live", "--retention-age", "7d")
    run(one, "backup", dest)
    saved = settings_of("live")
    library().allow(one, log)
    run(one, "log", "configure", "live", "--retention-age", 0)
    changed = settings_of("live")
    remove(one, "lost")
    check(b"keeps its own retention and grants" in run(one, "restore", dest).stderr, "a warning")
    check(settings_of("live") == changed != saved and texts(one, "lost") == ["b"], "only the lost log is restored")
    check(library().configure(one, log, 0, UNFINISHED_NS)[0] == 0, "as if interrupted after the last record")
    run(one, "restore", dest)
    check(settings_of("live") == saved, "an interrupted restore gets its settings")
    remove(one, "live")
    run(one, "log", "create", "live", "--segment", "1MiB", "--retention-bytes", "8MiB", enter=as_user(OWNER))
    refused(one, "restore", dest, saying=[f"'live' belongs to user {OWNER}"])
    check(texts(one, "live") == [], "another owner's log got records")
    remove(one, "live")
    create(one, "live")
    check(b"replaces its retention and grants" in run(one, "restore", dest).stderr, "a warning")
    check(settings_of("live") == saved, "a log that gets records gets the settings")


def past_retention(cluster):
    one = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    new_log(one, "aged", "old")
    create(one, "large")
    append_mib(one, "large", 4)
    run(one, "backup", dest)
    time_ns = records(one, "large")[-1]["time_ns"]
    until(lambda: time.time_ns() > time_ns + 2 * 10**9, "the records to pass the retention")
    append(one, "aged", ["young"])
    run(one, "backup", dest)
    run(one, "log", "configure", "aged", "--retention-age", "2s")
    run(one, "log", "configure", "large", "--retention-bytes", "2MiB")
    run(one, "backup", dest, "--log", "default")
    remove(one, "aged", "large")
    for name in "aged", "large":
        refused(one, "restore", dest, "--until", time_ns, "--log", name,
                saying=[f"log '{name}'", "past its retention", "--no-retention", "--apply-retention"])
    check(b"aged" not in run(one, "log", "ls", "--names").stdout, "a refused restore has made a log")
    run(one, "restore", dest, "--log", "aged", "--no-retention")
    check(texts(one, "aged")[-1] == "young" and ask(one, "log", "info", "aged")["retention_ns"] == 0, "the records")
    run(one, "restore", dest, "--until", time_ns, "--log", "large", "--apply-retention")
    check(ask(one, "log", "info", "large")["retention_bytes"] == 2 * MIB, "the retention")


def compacted_past_retention(cluster):
    one, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    run(one, "topic", "create", "t", "--partitions", 1, "--compact", "--compact-lag", 0, "--retention-age", "1ms")
    run(one, "append", "--topic", "t", "--key", "k", data=b"old\n")
    run(one, "backup", dest)
    run(one, "topic", "rm", "t", "--yes")
    refused(one, "restore", dest, saying=["log 't.0'", "past its retention of 1ms"])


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
        check(ask(at, "log", "info", 1)["retention_ns"] == UNFINISHED_NS, "the log is marked")
        begun = ask(at, "tail-position", 1)["next_offset"]
        restore = spawn(at, "restore", dest)
        stop_when(restore, lambda: at.now()["next_offset"] > begun + 20000, "more records")
        other.kill()
        restore.send_signal(signal.SIGCONT)
        check(restore.wait() == 0, f"a restore through a change of leader: {restore.stderr.read()}")
        check(records(at, 1) == records(one, 1), "the records")
        check(ask(at, "log", "info", 1)["retention_ns"] == 0, "the mark is gone")


def write_key(path, text, mode=0o600):
    write_file(path, text)
    os.chmod(path, mode)
    return path


def encrypted(cluster):
    node = cluster.start()
    dest, clear = os.path.join(cluster.dir, "backup"), os.path.join(cluster.dir, "clear")
    secret = os.urandom(32).hex()
    key = write_key(os.path.join(cluster.dir, "key"), secret + "\n")
    other = write_key(os.path.join(cluster.dir, "other"), os.urandom(32).hex())
    run(node, "log", "create", "confidential")
    for turn in range(2):
        append(node, "confidential", (f"payload {turn} {i}" for i in range(100000)))
        run(node, "backup", dest, "--key-file", key)
    run(node, "backup", clear)
    marked = write_key(os.path.join(cluster.dir, "marked"), f"\ufeff{secret}\r\n")
    for first, second in (key, marked), (marked, key):  # an editor adds or drops a byte order mark
        for words in ("--key-file", first), ("--key-file", second), ("--verify", "--key-file", first):
            run(node, "backup", first + ".backup", "--log", "default", *words)
    for path in glob.glob(f"{dest}/*"):
        stored = read_file(path, "rb")
        check(not any(word in stored for word in (b"payload", b"confidential", secret.encode())),
              f"cleartext in {path}")

    refused(node, "backup", dest, saying=["is encrypted", "--key-file"])
    refused(node, "restore", dest, "--key-file", other, saying=["another key"])
    refused(node, "restore", clear, "--key-file", key, saying=["is not encrypted"])
    refused(node, "backup", dest, "--key-file", write_key(other, "short"), saying=["too short"])
    refused(node, "backup", dest, "--key-file", write_key(other, secret, 0o644), saying=["other users"])
    first, second = sorted(glob.glob(f"{dest}/*.chunk"))
    for path, at in (first, 9), (first, 45), (first, 70000), (second, -1), (f"{dest}/manifest.json", 100):
        whole = read_file(path, "rb")
        changed = bytearray(whole)
        changed[at] ^= 1
        for content, code in (changed, 5), (whole[:-1], 5), (whole, 0):
            write_file(path, content, "wb")
            run(node, "backup", "--verify", dest, "--key-file", key, code=code)
    os.rename(first, first + ".kept")
    shutil.copy(second, first)  # of the same size
    refused(node, "backup", "--verify", dest, "--key-file", key, code=5, saying=["fails authentication"])
    os.rename(first + ".kept", first)

    with another(1) as target:
        run(target.nodes[0], "restore", dest, "--key-file", write_key(other, secret + "\r\n"))
        check(run(target.nodes[0], "tail", "confidential").stdout == run(node, "tail", "confidential").stdout != b"",
              "the restored records")


TESTS = [
    ("an encrypted backup hides its contents and detects changes", encrypted, settings(1)),
    ("a backup under load restores with equal records and settings", under_load, settings(more=CLIENTS)),
    ("a restore up to a point in time, into fewer nodes", point_in_time, settings(more=CLIENTS)),
    ("a corrupt backup is reported", damage_is_found, settings(1)),
    (slow("a run fails if an earlier run's file is lost"), lost_chunk_fails_the_next_run, settings(1)),
    (slow("a restore reports records that were trimmed since"), trimmed_after_a_restore, settings()),
    (slow("a log whose id repeats does not take over an earlier one"), repeated_ids, settings(1)),
    (slow("--until chooses the logs of that time"), logs_of_a_time, settings(1)),
    (slow("a failed copy is reported until it succeeds, and links are replaced"), failures_are_kept, settings(1)),
    ("a restore keeps the settings of live logs", live_settings, settings(1, more=CLIENTS)),
    (slow("a restore refuses records that are past retention"), past_retention, settings(1)),
    ("so does the restore of a compacted topic", compacted_past_retention, settings(1)),
    (slow("an interrupted backup and restore continue"), interruptions, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
