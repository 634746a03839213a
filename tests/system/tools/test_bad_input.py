#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Bad input to real programs: configurations, directories, appends, dying clients, wrong calls. Each is
refused by name, and what was there is as it was."""
import fcntl
import glob
import hashlib
import os
import random
import re
import shutil
import signal
import struct
import subprocess
import sys
import time
import uuid

import folders  # noqa: F401
from cluster import BUILD, LEAT, LEATD, PATIENCE, check, read_file, run_tests, skip_unless_root, slow, wait_for, write_file
from relay import crc32c

ABUSE = os.path.join(BUILD, "tests", "system", "abuse")
IDENTITY = struct.Struct("<QII16s16sIII28sQII")  # docs/internals/format.md


digests = {}  # by inode and time of change, which every write to a disk's file moves


def digest(path, state):
    key = (state.st_dev, state.st_ino, state.st_size, state.st_ctime_ns)
    if key not in digests or path.startswith("/dev/shm"):  # one that is mapped is written without that
        digests[key] = hashlib.blake2b(read_file(path, "rb")).digest()
    return digests[key]


def snapshot(*paths):
    """Everything below `paths`: names, modes, sizes, times of change, contents."""
    found = {}
    for path in paths:
        for folder, folders, files in os.walk(path):
            for name in sorted(folders + files):
                full = os.path.join(folder, name)
                state = os.lstat(full)
                content = digest(full, state) if name in files and os.path.isfile(full) else b""
                found[full] = (state.st_mode, state.st_size, state.st_mtime_ns, content)
    return found


def untouched(before, *paths):
    after = snapshot(*paths)
    changed = sorted(p for p in before.keys() | after.keys() if before.get(p) != after.get(p))
    check(not changed, f"touched: {changed}")


def call(*arguments, code, words=(), seconds=30, **options):
    """Runs to its end; one line on stderr that begins with the program's name and holds `words`."""
    done = subprocess.run(arguments, capture_output=True, timeout=seconds * PATIENCE, **options)
    err = done.stderr.decode(errors="replace")
    shown = " ".join(arguments[1:])[:100]
    check(done.returncode == code, f"{shown}: exit {done.returncode}, not {code}: {err}")
    if code != 0:
        check(err.count("\n") == 1 and err.endswith("\n"), f"{shown}: not one line: {err!r}")
    for word in words:
        check(word in err, f"{shown}: '{word}' is missing: {err}")
    return done.stdout


def refused_start(cluster, node, *words, seconds=30):
    """leatd ends with 1 and says `words`; data, arenas and the directory are as they were."""
    before = snapshot(cluster.dir, cluster.arena)
    call(LEATD, "--config", node.config, code=1, words=words, seconds=seconds)
    untouched(before, cluster.dir, cluster.arena)


def patch_identity(node, **changes):
    """Changes fields of the identity and makes its CRC right again."""
    names = ("magic", "version", "crc", "cluster", "node", "node_id", "workers", "count", "members", "created", "secret",
             "reserved")
    with open(os.path.join(node.data, "identity"), "r+b") as file:
        fields = dict(zip(names, IDENTITY.unpack(file.read(IDENTITY.size))))
        fields.update(changes, crc=0)
        fields["crc"] = crc32c(IDENTITY.pack(*fields.values()))
        file.seek(0)
        file.write(IDENTITY.pack(*fields.values()))


# ---- configurations ----

def configurations(cluster):
    node = cluster.nodes[0]
    node.format()
    good = read_file(node.config).splitlines()
    wrong = [  # (line to find, what replaces it, words of the refusal)
        ("raft:", "rafft: {window: 4MiB}", ("rafft", "unknown")),
        ("raft:", "raft: {windw: 4MiB}", ("windw", "unknown")),
        ("raft:", "raft: {window: plenty}", ("window", "'plenty'", "a size")),
        ("raft:", "raft: [4MiB]", ("raft", "a list")),
        ("raft:", "raft: {heartbeat: 140ms}", ("heartbeat", "third")),
        ("raft:", "raft: {election_timeout: [300ms, 150ms]}", ("election_timeout",)),
        ("raft:", "raft: {window: 4MiB", ("YAML",)),
        ("node:", "node: one", ("node", "'one'", "whole number")),
        ("node:", "node: 9", ("node 9", "not in the list")),
        ("cluster:", "cluster: 1234", ("cluster", "uuid")),
        ("cluster:", "", ("'cluster' is missing",)),
        ("  - {id: 2", "  - {id: 1, ip: 10.77.0.2}", ("node id 1 appears twice",)),
        ("  - {id: 2", "  - {id: 2, ip: 10.77.0.1}", ("ip of node 1 appears twice",)),
        ("  - {id: 2", "  - {id: 2}", ("without ip",)),
        ("  - {id: 2", "  - {id: 2, ip: 10.77.0.256}", ("10.77.0.256", "IPv4")),
        ("  - {id: 2", "  - {id: 2, ip: 10.77.0.2, mac: 02:00}", ("mac",)),
        ("  - {id: 2", "  - {id: 2, ip: 10.77.0.2, rack: a b}", ("rack", "'a b'")),
        ("net:", "net: {kind: token_ring}", ("token_ring", "memif")),
        ("net:", "net: {kind: memif}", ("memif_dir",)),
        ("net:", "net: {kind: af_packet}", ("interface",)),
        ("storage:", "storage: {}", ("storage.data_dir",)),
        ("storage:", "storage: {data_dir: ~}", ("data_dir", "'~'", "a path")),
        ("node:", 'node: "1"', ("node", "'1'", "without quotes")),
        ("net:", "net: {kind: af_packet, interface: a-very-long-name}", ("interface", "15 bytes")),
        ("default_log:", "default_log: {segment: 3MiB}", ("segment", "power of two")),
        ("default_log:", "default_log: {segment: 1MiB, largest_entry: 512KiB}", ("largest_entry", "quarter")),
        ("socket:", f"socket: /{'x' * 120}", ("socket", "107")),
        ("socket:", f"socket: {node.data}", ("socket is data_dir",)),
        ("socket:", f"log: {{file: {node.data}/identity}}", ("file is inside data_dir",)),
        ("net:", f"net: {{kind: memif, memif_dir: /{'x' * 120}}}", ("memif_dir", "107", "/xxx")),
        ("default_log:", 'default_log: {replicated: "true"}', ("replicated", "without quotes")),
    ]
    bad = os.path.join(cluster.dir, "bad.yaml")
    for find, replacement, words in wrong:
        at = next(i for i, line in enumerate(good) if line.startswith(find))
        write_file(bad, "\n".join(good[:at] + [replacement] * bool(replacement) + good[at + 1:]) + "\n")
        before = snapshot(cluster.dir, cluster.arena)
        for command in ((LEATD, "--config"), (LEATD, "--check", "--config"), (LEAT, "format", "--config")):
            done = subprocess.run([*command, bad], capture_output=True, text=True, timeout=20)
            check(done.returncode == 2, f"{replacement}: exit {done.returncode}: {done.stderr}")
            place = re.match(rf"leatd?: {re.escape(bad)}:(\d+): .*expected", done.stderr)
            check(place and done.stderr.count("\n") == 1, f"{replacement}: no file, line, expected: {done.stderr}")
            if replacement and "YAML" not in words[0]:
                check(int(place[1]) == at + 1, f"{replacement}: line {place[1]}, not {at + 1}: {done.stderr}")
            for word in words:
                check(word in done.stderr, f"{replacement}: '{word}' is missing: {done.stderr}")
        untouched(before, cluster.dir, cluster.arena)
    with open(bad, "w", encoding="utf-8") as file:  # a cluster may have two nodes, but is not founded by two
        file.write("\n".join(line for line in good if not line.startswith("  - {id: 2")) + "\n")
    before = snapshot(cluster.dir, cluster.arena)
    call(LEAT, "format", "--config", bad, code=2, words=("2 nodes", "1, 3, 5 or 7", "leat node add", "--join"))
    untouched(before, cluster.dir, cluster.arena)
    call(LEATD, "--config", bad + ".none", code=2, words=("No such file",))
    call(LEATD, "--config", cluster.dir, code=2, words=(cluster.dir,))
    call(LEATD, code=2)
    call(LEATD, "--confg", node.config, code=2)
    call(LEATD, "--config", node.config, "--check", code=0)
    with open("/dev/full", "wb") as full:
        done = subprocess.run([LEATD, "--config", node.config, "--check"], stdout=full, stderr=subprocess.PIPE, timeout=20)
    check(done.returncode == 1 and done.stderr == b"leatd: stdout: No space left on device\n", f"a full disk: {done}")


# ---- directories ----

def directories(cluster):
    first, second = cluster.nodes[:2]
    refused_start(cluster, first, "not formatted", first.data, "leat format")
    os.mkdir(second.data)
    refused_start(cluster, second, "not formatted", second.data)
    os.rmdir(second.data)
    first.format()

    usual, first.socket = first.socket, os.path.join(cluster.dir, "run", "leat", "socket")  # which is not made for it
    cluster.write_config(first, cluster=uuid.uuid4())
    refused_start(cluster, first, "belongs to cluster", cluster.uuid)
    first.socket = usual
    cluster.write_config(first)
    cluster.write_config(second, data=first.data)
    refused_start(cluster, second, "belongs to node 1", "not 2")
    cluster.write_config(second)

    with open(os.path.join(first.data, "identity"), "rb") as file:
        identity = file.read()
    patch_identity(first, version=99)
    refused_start(cluster, first, "format 99", "this build reads")
    with open(os.path.join(first.data, "identity"), "wb") as file:
        file.write(identity)
    patch_identity(first, workers=4)
    refused_start(cluster, first, "4 workers, not 1", "worker.count to 4")
    patch_identity(first, workers=1, members=struct.pack("<3I", 1, 2, 5).ljust(28, b"\0"))
    refused_start(cluster, first, "other members")
    with open(os.path.join(first.data, "identity"), "wb") as file:
        file.write(identity[:40] + b"\xff" + identity[41:])
    refused_start(cluster, first, "identity is damaged")
    with open(os.path.join(first.data, "identity"), "wb") as file:
        file.write(identity)

    with open(os.path.join(first.data, "w0", "journal"), "r+b") as file:
        size = os.path.getsize(file.name)
        file.truncate(size // 2)
    refused_start(cluster, first, "journal does not have the size")
    shutil.rmtree(first.data)
    cluster.start()


def parts_lost(cluster):
    """A replica without a part of its directory is damaged: who is told to format it would delete the rest."""
    node = cluster.start()
    node.stop()
    identity, logs = (os.path.join(node.data, name) for name in ("identity", "w0"))
    aside = os.path.join(cluster.dir, "aside")
    os.rename(identity, aside)
    refused_start(cluster, node, "is damaged", "do not format")
    call(LEAT, "format", "--config", node.config, code=1, words=("is damaged", "do not format"))
    call(LEAT, "verify", node.data, code=5, words=("is damaged", "do not format"))
    os.rename(aside, identity)
    os.rename(logs, aside)
    refused_start(cluster, node, "w0/journal is missing", "replace the node")
    call(LEAT, "verify", node.data, code=5, words=("w0/journal is missing",))
    os.rename(aside, logs)
    call(LEAT, "verify", node.data, code=0)


def refused_aloud(cluster):
    """With a log file, why a node does not start is said on the terminal as well; what a running one says is not."""
    node = cluster.nodes[0]
    file = os.path.join(cluster.dir, "log", "of-node")
    cluster.write_config(node, more=f"log: {{file: {file}}}\n")
    call(LEATD, "--config", node.config, code=1, words=("log.file", file, "create its directory"))
    os.mkdir(os.path.dirname(file))
    call(LEATD, "--config", node.config, code=1, words=("not formatted",))
    check("not formatted" in read_file(file), "it is not in the log")
    cluster.start()
    node.stop()
    check(os.path.getsize(node.log) == 0, f"a node that ran: {node.last_lines()}")


def not_readable(cluster):
    """A directory that another user may not read is not called unformatted."""
    skip_unless_root("to be another user")
    node = cluster.nodes[0]
    node.format()
    os.chmod(cluster.dir, 0o755)
    other = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
    for command in ("inspect", "verify"):
        call(*other, LEAT, command, node.data, code=1, words=("Permission denied", "the user who formatted it"))


def traces(cluster):
    """A file of notes is there while it is asked for, is taken away by a start that does not ask, and is not laid over
    what is something else."""
    node = cluster.start()

    def there():
        return glob.glob(os.path.join(node.arena, "*", "trace-*"))
    check([os.path.getsize(path) for path in there()] == [4096 + (1 << 20)], f"traces: {there()}")
    check(os.stat(there()[0]).st_mode & 0o777 == 0o600, "others may read it")
    path = there()[0]
    node.stop()
    cluster.settings.pop("trace")
    cluster.write_config(node)
    node.start()
    cluster.leader()
    check(not there(), f"left: {there()}")
    node.stop()
    os.mkdir(path)
    cluster.write_config(node, trace="1MiB")
    call(LEATD, "--config", node.config, code=1, words=("trace-0", "File exists"))
    check(os.path.isdir(path), "it was taken away")


def spins_without_a_core(cluster):
    node = cluster.start()
    check(node.will_say("1 of 1 workers spin without a core of their own"), f"no warning: {node.last_lines(12)}")
    node.stop()
    text = read_file(node.config)
    write_file(node.config, text.replace("idle: spin", "idle: spin, lcore: 0"))
    before = os.path.getsize(node.log)
    node.start()
    cluster.leader()
    check("without a core" not in read_file(node.log)[before:], "a warning though it has a core")


def refused_by_the_host(cluster):
    """A socket that cannot be made, a core that is not there: the clean stop before it still counts."""
    node = cluster.start()
    node.stop()
    good = read_file(node.config)
    for old, new, words in (("socket: ", f"socket: {node.config}/", ("socket: ", "Not a directory")),
                            ("worker: {", "worker: {lcore: 999, ", ("lcore 999", "worker.lcore"))):
        write_file(node.config, re.sub(f"^{old}/?", new, good, flags=re.M))
        refused_start(cluster, node, *words)
    in_memory, node.arena = node.arena, os.path.join(cluster.dir, "arena-on-a-disk")
    cluster.write_config(node)
    with open(node.config, encoding="utf-8") as file:
        line = next(number for number, text in enumerate(file, 1) if "arena_dir" in text)
    for make in (lambda: None, lambda: os.mkdir(node.arena, 0o700)):
        make()
        before = snapshot(cluster.dir, cluster.arena)
        for command in ([LEATD], [LEATD, "--check"], [LEAT, "format"]):
            call(*command, "--config", node.config, code=2,
                 words=(f"{node.config}:{line}: memory.arena_dir", "is on a disk", "tmpfs"))
        untouched(before, cluster.dir, cluster.arena)
    node.arena = in_memory
    write_file(node.config, good)
    before = os.path.getsize(node.log)
    node.start()
    check("memory was lost" not in read_file(node.log)[before:], "the clean stop was used up")


def formatted_twice(cluster):
    node = cluster.nodes[0]
    node.format()
    before = snapshot(cluster.dir, cluster.arena)
    call(LEAT, "format", "--config", node.config, code=1, words=("formatted already", "nothing was changed"))
    untouched(before, cluster.dir, cluster.arena)
    other = os.path.join(cluster.dir, "other")
    os.mkdir(other)
    write_file(os.path.join(other, "letters"), "dear")
    cluster.write_config(node, data=other)
    before = snapshot(cluster.dir, cluster.arena)
    call(LEAT, "format", "--config", node.config, code=1, words=("not empty", "letters"))
    untouched(before, cluster.dir, cluster.arena)
    node.socket = os.path.join(cluster.dir, "run", "leat", "socket")
    cluster.write_config(node, data=os.path.join(cluster.arena, "data"))
    before = snapshot(cluster.dir)
    call(LEAT, "format", "--config", node.config, code=1, words=("tmpfs", "disk"))
    untouched(before, cluster.dir)


def said_at_start(cluster):
    """What the logs are, not what leat.yaml would make them."""
    node = cluster.nodes[0]
    cluster.start()
    node.stop()
    cluster.write_config(node, replicated="false", largest_entry="128KiB", journal="64MiB")
    node.start()
    wait_for(node.state, "the node")
    for line in ("acknowledgement: durable, and replicated in 1 of 1 logs", "limits: largest entry 262144 bytes",
                 "default_log differs from the existing log", "the journal keeps its 32 MiB"):
        check(node.will_say(line), f"not said: {line}")


def in_use(cluster):
    """By a live node: named by its process. By a dead one's last writes: waited for, at most 10 s."""
    cluster.start()
    node = cluster.nodes[0]
    owner = node.process.pid
    node.pause()  # so that nothing but the intruder could change a byte
    refused_start(cluster, node, f"in use by process {owner}", node.data)
    for options in ([], ["--digest"]):
        call(LEAT, "verify", *options, node.data, code=1, words=("in use", str(owner)))
    node.go_on()
    wait_for(node.state, "the node to go on")
    node.kill()

    with open(os.path.join(node.data, "lock"), "r+b") as lock:  # as the kernel holds it for a dead owner
        fcntl.flock(lock, fcntl.LOCK_EX)
        node.start()
        wait_for(lambda: node.says("waiting for the last writes of process"), "progress", 10)
        time.sleep(0.5)  # what must not happen has time to
        check(node.state() is None and node.process.poll() is None, "the lock was not waited for")
    wait_for(node.state, "the node to start once the lock is free")
    node.kill()
    for command in ("inspect", "verify"):  # right after a kill
        with open(os.path.join(node.data, "lock"), "r+b") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            looks = subprocess.Popen([LEAT, command, node.data], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
            line = looks.stderr.readline()
            check("waiting for the last writes of process" in line, f"{command}: {line}")
        check(looks.wait(30) == 0, f"{command}: {looks.stderr.read()}")
        looks.stderr.close()
    with open(os.path.join(node.data, "lock"), "r+b") as lock:  # in vain: once, not for each part that is looked at
        fcntl.flock(lock, fcntl.LOCK_EX)
        done = subprocess.run([LEAT, "verify", node.data], capture_output=True, text=True, timeout=60)
        check(done.returncode == 1 and "locked until the last writes" in done.stderr, done.stderr)
        check(done.stderr.count("waiting for") == 10, f"waited otherwise than 10 s, once: {done.stderr}")
    with open(os.path.join(node.data, "lock"), "r+b") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        begin = time.monotonic()
        done = subprocess.run([LEATD, "--config", node.config], capture_output=True, text=True, timeout=30)
        took = time.monotonic() - begin
        check(done.returncode == 1 and "locked until the last writes" in done.stderr, done.stderr)
        check(took > 9, f"waited {took:.1f} s, not 10")  # the run's own bound is the most, on cores that others use too


# ---- appends ----

def appends_refused(cluster):
    node = cluster.start()
    largest = 256 * 1024
    done = call(ABUSE, "--socket", node.socket, "errors", str(largest), code=0)
    check(done == b"refused\n", str(done))
    big = os.path.join(cluster.dir, "big")
    write_file(big, b"first\n" + b"x" * (largest + 1) + b"\nlast\n", "wb")
    call(LEAT, "append", "--quiet", "--socket", node.socket, big, code=1,
         words=("record 1 of the input", "largest entry", "1 certainly not appended"))
    call(LEAT, "append", "--quiet", "--socket", node.socket, "--log", "9", big, code=1, words=("no such log",))
    call(LEAT, "append", "--quiet", "--socket", node.socket, "--ack", "replicated", big, code=1, words=("refuses",))
    read = call(LEAT, "tail", "--socket", node.socket, "--from", "3", code=0)
    check(read == b"first\n", f"in the log: {read[:100]}")


def ring_full(cluster):
    node = cluster.start()
    node.pause()
    abuse = subprocess.Popen([ABUSE, "--socket", node.socket, "full"], stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(abuse)
    node.go_on()  # to attach
    line = abuse.stdout.readline()
    check(line.startswith("full after"), f"{line} {abuse.communicate()[1] if not line else ''}")
    out, err = abuse.communicate("\n", timeout=60 * PATIENCE)
    check(abuse.returncode == 0 and "all there" in out, f"{out} {err}")


def clients_killed(cluster):
    """Clients die at random points; others on the same node do not notice and their rings come back."""
    leader = cluster.start()
    follower = cluster.follower()
    steady = []
    for node in (leader, follower):
        ledger = cluster.load(node, ack="mixed", threads=1, rate=3000)
        steady.append(ledger)
    rng = random.Random(7)
    wait_for(lambda: (leader.status() or {"clients": 0})["clients"] == 1, "a client on the leader")
    for _ in range(25):
        node = rng.choice((leader, follower))
        victim = cluster.ledger()
        victim.start(node, ack="mixed", threads=rng.randint(1, 4), inflight=rng.choice((1, 64, 512)),
                     size=rng.choice((64, 5000, 200000)))
        time.sleep(rng.uniform(0.0, 0.12))
        victim.process.send_signal(signal.SIGKILL)
        victim.process.wait()
    for node in (leader, follower):
        wait_for(lambda node=node: node.answer()["clients"] == 1, f"dead clients' rings of node {node.id}")
        check(node.answer()["client_violations"] == 0, "a dying client counted as a violation")
    for ledger in steady:
        result = ledger.stop()
        check(result["ok"] > 0 and result["no"] == result["unknown"] == result["sessions_lost"] == 0,
              f"others noticed: {result}")
    cluster.level()
    cluster.ledgers = [ledger for ledger in cluster.ledgers if os.path.exists(ledger.path)]
    audit = cluster.audit("--unasked-allowed")
    check(audit["acknowledged"] > 0, str(audit))
    cluster.verify_digests()


# ---- the command line ----

def wrong_calls(cluster):
    node = cluster.start()
    socket = ("--socket", node.socket)
    nowhere = ("--socket", os.path.join(cluster.dir, "nobody.sock"))
    text = os.path.join(cluster.dir, "text")
    write_file(text, b"a\n", "wb")
    cases = [  # (exit code, arguments)
        (2, ["appendd"]), (2, ["append", "--ack", "soon", text]), (2, ["append", text, text]),
        (2, ["append", "--size", "0"]), (2, ["append", "--log"]), (2, ["tail", "--folow"]), (2, ["status", "--to", "1"]), (1, ["append", *socket, text + ".none"]),
        (2, ["append", "--config", text, text]), (3, ["append", *nowhere, text]), (3, ["tail", *nowhere]),
        (3, ["status", *nowhere]), (3, ["status", "--socket", text]), (2, ["tail", "--from", "soon"]),
        (2, ["tail", "one", "two"]), (1, ["tail", *socket, "--log", "7"]), (2, ["transfer"]),
        (2, ["transfer", "1", "--to", "x"]), (3, ["transfer", "1", *nowhere]), (2, ["amnesia", "accept"]),
        (2, ["amnesia", "reject", "1"]), (2, ["damage", "reject", "1"]), (2, ["trim", "1"]), (1, ["trim", "7", "--position", "0", *socket]),
        (1, ["transfer", "7", *socket]), (2, ["format"]), (2, ["inspect"]), (2, ["verify"]),
        (1, ["inspect", cluster.dir]), (1, ["verify", cluster.dir]), (1, ["verify", "--log", "x", node.data]),
        (2, ["verify", "--begin", "0", node.data]),
    ]
    for code, arguments in cases:
        call(LEAT, *arguments, code=code, words=("leat: ",), stdin=subprocess.DEVNULL)


def append_interrupted(cluster):
    """SIGINT: what was read ends, the final line counts it, and the log holds exactly that."""
    node = cluster.start()
    append = subprocess.Popen([LEAT, "append", "--socket", node.socket, "-"], stdin=subprocess.PIPE,
                              stderr=subprocess.PIPE)
    cluster.helpers.append(append)
    fed = 0
    while fed < 5000:
        append.stdin.write(b"%d\n" % fed)
        fed += 1
    append.stdin.flush()
    wait_for(lambda: (node.state() or {"next_offset": 0})["next_offset"] > 0, "records")
    append.send_signal(signal.SIGINT)
    check(append.wait(20) == 130, f"exit {append.returncode}")
    final = append.stderr.read().decode()
    append.stdin.close()
    count = int(re.search(r"appended (\d+) records", final)[1])
    read = call(LEAT, "tail", "--socket", node.socket, code=0)
    check(read == b"".join(b"%d\n" % i for i in range(count)), f"{count} said, {read.count(10)} there: {final}")


TESTS = [
    ("configurations are refused by file and line", configurations, {}),
    ("directories are refused by name", directories, {}),
    (slow("a directory that lost a part"), parts_lost, {"count": 1}),
    ("a refused start is heard", refused_aloud, {"count": 1}),
    ("a directory of another user", not_readable, {"count": 1}),
    ("notes for who measures", traces, {"count": 1, "trace": "1MiB"}),
    ("a worker that spins without a core", spins_without_a_core, {"count": 1, "idle": "spin"}),
    (slow("a start that the host refuses"), refused_by_the_host, {"count": 1}),
    ("format refuses", formatted_twice, {}),
    (slow("a directory in use"), in_use, {"count": 1}),
    ("what a start says", said_at_start, {"count": 1}),
    ("appends are refused", appends_refused, {"count": 1, "replicated": False}),
    ("a full ring loses nothing", ring_full, {"count": 1}),
    (slow("clients are killed"), clients_killed, {}),
    ("the command line", wrong_calls, {"count": 1}),
    ("append is interrupted", append_interrupted, {"count": 1}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
