#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat append, tail, status, inspect and verify against real nodes: what goes in comes out byte for byte,
from each node, from any offset, in every form, and while it is followed."""
import base64
import fcntl
import glob
import json
import os
import pty
import random
import shutil
import signal
import socket
import struct
import subprocess
import sys
import termios
import threading
import time

import folders  # noqa: F401
from cluster import LEAT, LEATD, PATIENCE, check, must_run, read_file, run_tests, slow, wait_for
from members import on_terminal
from test_sessions import Client


def run(*arguments, code=0, data=None):
    done = subprocess.run([LEAT, *arguments], input=data, capture_output=True, timeout=60 * PATIENCE)
    check(done.returncode == code, f"leat {' '.join(arguments[:4])}: exit {done.returncode}: {done.stderr}")
    return done.stdout


def append(node, data, *options):
    run("append", "--socket", node.socket, *options, "-", data=data)


def tail(node, *options):
    return run("tail", "--socket", node.socket, *options)


def everywhere(cluster, count):
    for node in cluster.nodes:
        wait_for(lambda: (node.state() or {"next_offset": 0})["next_offset"] >= count, f"node {node.id} at {count}")


def prefixed(records):
    return b"".join(struct.pack("<I", len(r)) + r for r in records)


def round_trips(cluster):
    """Lines from one node, length-prefixed records from another, raw pieces from the third; all from all."""
    cluster.start()
    rng = random.Random(3)
    lines = [b"\n", b"a line\n", b"\xff\x00 no text\n", b"x" * 200000 + b"\n", b"\n", b"the last has no newline"]
    pieces = [b"", b"\n\n", rng.randbytes(1), rng.randbytes(256 * 1024), b"", rng.randbytes(70000)]
    raw = rng.randbytes(1000003)
    append(cluster.nodes[0], b"".join(lines))
    append(cluster.nodes[1], prefixed(pieces), "--length-prefix", "--ack", "replicated")
    append(cluster.nodes[2], raw, "--raw", "--size", "4096", "--in-flight", "7")
    records = lines + pieces + [raw[i:i + 4096] for i in range(0, len(raw), 4096)]
    everywhere(cluster, len(records))
    for node in cluster.nodes:
        check(tail(node) == b"".join(records), f"node {node.id}: raw")
        check(tail(node, "--length-prefix") == prefixed(records), f"node {node.id}: length-prefixed")
        rows = [json.loads(line) for line in tail(node, "--json").splitlines()]
        check([row["offset"] for row in rows] == list(range(len(records))), f"node {node.id}: offsets")
        data = [row["data"].encode() if "data" in row else base64.b64decode(row["data_base64"]) for row in rows]
        check(data == records, f"node {node.id}: json")
        positions = [row["position"] for row in rows]
        check(positions == sorted(positions) and len(set(positions)) > 1, f"node {node.id}: positions")
        for begin, count in ((0, 1), (5, 3), (7, 1), (len(records) - 1, 9)):
            read = tail(node, "--from", str(begin), "--count", str(count), "--length-prefix")
            check(read == prefixed(records[begin:begin + count]), f"node {node.id}: {count} from {begin}")
        check(tail(node, "--from", "end") == b"", f"node {node.id}: from the end")
        check(tail(node, "--ack", "replicated") == b"".join(records), f"node {node.id}: replicated")


def followed(cluster):
    """tail --follow on each node sees what comes, through the death of the leader; SIGINT ends it with 0."""
    leader = cluster.start()
    append(leader, b"before\n")
    everywhere(cluster, 1)
    survivors = [node for node in cluster.nodes if node is not leader]
    tails = []
    for node in survivors:
        out = os.path.join(cluster.dir, f"followed{node.id}")
        with open(out, "wb") as file:
            process = subprocess.Popen([LEAT, "tail", "--socket", node.socket, "--from", "start", "--follow"],
                                       stdout=file, stderr=subprocess.PIPE)
        cluster.helpers.append(process)
        tails.append((process, out))
    expected = b"before\n"
    for number in range(20):
        if number == 10:
            leader.kill()
        line = b"line %d\n" % number
        append(survivors[number % 2], line, "--timeout", "20")
        expected += line
    for process, out in tails:
        def arrived():
            return read_file(out, "rb") == expected
        wait_for(arrived, f"{out} to hold what was appended")
        process.send_signal(signal.SIGINT)
        check(process.wait(10) == 0, f"tail ended with {process.returncode}: {process.stderr.read()}")


def looked_at(cluster):
    """status in both forms; inspect and verify of stopped nodes; a reader that goes away."""
    leader = cluster.start()
    append(leader, b"".join(b"%d\n" % i for i in range(5000)))
    everywhere(cluster, 5000)
    status = json.loads(run("status", "--json", "--config", leader.config))
    check(status["node"] == leader.id and {"logs", "peers", "drops", "port", "disk"} <= status.keys(), "status")
    table = run("status", "--socket", leader.socket).decode()
    check(all(word in table for word in (" leader ", "behind: memory", "disk   write p50", "link   node ")), table)
    first = subprocess.run(f"{LEAT} tail --socket {leader.socket} | head -n 1; echo ${{PIPESTATUS[0]}}", shell=True,
                           executable="/bin/bash", capture_output=True, timeout=30)
    check(first.stdout == b"0\n0\n" and first.stderr == b"", f"tail | head: {first.stdout} {first.stderr}")
    positions = [json.loads(line)["position"] for line in tail(leader, "--json").splitlines()]
    check(len(set(positions)) < len(positions), "no two of the appends share a frame")
    cluster.level()
    cluster.verify_digests()
    for node in cluster.nodes:
        seen = run("inspect", node.data).decode()
        check(all(word in seen for word in ("identity", "vote", "journal", "segment")), f"inspect: {seen[:300]}")
        frames = run("inspect", node.data, "--frames").decode()
        check("type record" in frames, f"inspect --frames: {frames[:300]}")
        found = [json.loads(line) for line in run("inspect", node.data, "--frames", "--json").splitlines()]
        records = [frame for frame in found if frame["type"] == "record" and frame["log"] == 1]
        offsets = [frame["offset"] + i for frame in records for i in range(frame["records"])]
        check(offsets == list(range(5000)), "inspect --frames --json")
        check(positions == [frame["position"] for frame in records for _ in range(frame["records"])], "a reader's positions")
        check(b"5000 records" in run("verify", node.data), "verify")
    with open("/dev/full", "wb") as full:
        done = subprocess.run([LEAT, "inspect", "--frames", node.data], stdout=full, stderr=subprocess.PIPE, timeout=60)
    check(done.returncode == 1 and done.stderr.count(b"\n") == 1, f"inspect on a full disk: {done}")


def damaged(cluster):
    """verify looks at every log, by name too, and tells damage as a line and as an object; and a replica without a log."""
    node = cluster.start()
    node.stop()
    before = shutil.copytree(node.data, node.data + ".before")
    node.start()
    cluster.leader()
    run("log", "create", "orders", "--segment", "1MiB", "--arena", "2MiB", "--socket", node.socket)
    append(node, random.Random(1).randbytes(3 << 20), "--log", "orders", "--raw")
    append(node, b"whole\n")
    node.stop()
    run("verify", node.data)
    compared = run("verify", "--digest", node.data, before, code=5)
    check(b"log 1, default: equal in 2 directories" in compared and b"log 2, orders: equal" not in compared, str(compared))
    names = [json.loads(line) for line in run("inspect", node.data, "--logs", "--json").splitlines()]
    names = [row for row in names if "replicas" not in row]  # the placements have rows of their own
    check([(log["log"], log["name"]) for log in names] == [(0, "catalogue"), (1, "default"), (2, "orders")], str(names))
    path = sorted(glob.glob(os.path.join(node.data, "w0", "log-2.*", "*.segment")))[0]
    with open(path, "r+b") as file:
        file.seek(500000)
        byte = file.read(1)[0]
        file.seek(500000)
        file.write(bytes([byte ^ 1]))
    for options in ([], ["--digest"], ["--log", "orders"], ["--log", "2"]):
        rows = [json.loads(line) for line in run("verify", *options, "--json", node.data, code=5).splitlines()]
        bad = [row for row in rows if row.get("error")]
        check([(row["log"], row["name"], row["error"]) for row in bad] == [(2, "orders", "LEAT_ECORRUPT")], str(rows))
        check("position" in bad[0]["text"] and bad[0]["directory"] == node.data, str(bad))
    check(b"log 1, default, intact" in run("verify", "--log", "default", node.data), "the other log")
    for options in (["verify"], ["inspect", "--frames"]):
        done = subprocess.run([LEAT, *options, node.data], capture_output=True, text=True, timeout=60)
        check(done.returncode == 5 and done.stderr.count("\n") == 1, f"{options}: {done.returncode} {done.stderr}")
        check("log 2 is damaged at position" in done.stderr, f"{options}: {done.stderr}")
    check(any("log 1," in line and "type record" in line for line in done.stdout.splitlines()), "what is whole is not shown")


def described(node, *arguments, code=0):
    return json.loads(run(*arguments, "--json", "--socket", node.socket, code=code) or b"null")


def logs(cluster):
    """Logs come, are configured, trimmed and go, by name and number, from any node."""
    leader = cluster.start()
    node = cluster.nodes[0]
    made = described(node, "log", "create", "orders", "--segment", "1MiB", "--arena", "2MiB", "--retention-age", "24h")
    check((made["name"], made["segment"], made["retention_ns"]) == ("orders", 1 << 20, 24 * 3600 * 10**9), str(made))
    number = str(made["log"])
    for other in cluster.nodes:
        def listed():
            names = run("log", "ls", "--names", "--socket", other.socket).decode().split()
            return "orders" in names and "default" in names
        wait_for(listed, f"node {other.id} to list the log")
    run("log", "create", "orders", "--socket", node.socket, code=1)  # there is one
    for wrong in (["2orders"], ["a b"], ["x" * 48], ["x", "--segment", "3MiB"], ["x", "--largest-entry", "1GiB"],
                  ["x", "--largest-entry", "8GiB"], ["x", "--retention-bytes", "1"]):
        check(described(node, "log", "create", *wrong, code=2)["error"] == "LEAT_EINVAL", f"log create {wrong}")
    check(described(node, "log", "configure", "orders", "--retention-bytes", "1", code=2)["log"] == made["log"], "too little")
    described(cluster.nodes[1], "log", "configure", "orders", "--retention-bytes", "1GiB")

    def configured():
        info = described(cluster.nodes[2], "log", "info", number)
        return (info["name"], info["retention_bytes"], info["retention_ns"]) == ("orders", 1 << 30, 24 * 3600 * 10**9)
    wait_for(configured, "retention at another node")
    append(node, random.Random(1).randbytes(6 << 20), "--log", "orders", "--raw", "--size", "64KiB")
    append(node, b"not here\n")
    holder = cluster.nodes[described(node, "log", "info", "orders")["leader"] - 1]
    others = [n for n in cluster.nodes if n is not holder]
    run("log", "trim", "orders", "--offset", "50", "--socket", others[0].socket)  # sent on to the leader
    wait_for(lambda: described(others[0], "log", "info", "orders")["base"] > 2 << 20, "the trim at a follower")
    run("log", "trim", "orders", "--keep-bytes", "1MiB", "--socket", holder.socket)
    wait_for(lambda: described(others[1], "log", "info", "orders")["base"] >= 4 << 20, "the second trim at a follower")
    rows = tail(node, "--log", "orders", "--json", "--count", "1").splitlines()
    check(json.loads(rows[0])["offset"] > 50, "begins behind what was trimmed")
    for other in cluster.nodes:  # a script that is run again
        wait_for(lambda: described(other, "log", "info", "orders")["base"] >= 4 << 20, "the second trim everywhere")
        again = described(other, "log", "trim", "orders", "--offset", "50")
        check(again["done"] and "trimmed already" in again["text"], str(again))
    run("log", "trim", "orders", "--offset", "50", "--socket", node.socket)
    check(described(node, "log", "trim", "orders", "--offset", "5000", code=1)["error"] == "LEAT_ENOTFOUND", "no such record")
    run("log", "rm", "orders", "--socket", node.socket, code=2)
    run("log", "rm", "default", "--yes", "--socket", node.socket, code=1)
    run("log", "rm", number, "--yes", "--socket", node.socket)
    wait_for(lambda: b"orders" not in run("log", "ls", "--names", "--socket", others[0].socket), "the log to be gone")
    run("append", "--log", "orders", "--socket", node.socket, code=1, data=b"x\n")
    check(tail(node) == b"not here\n", "another log is as it was")
    check(leader.process.poll() is None, "the leader runs")


def written(cluster):
    """Batches, conditions, fences, and a tail that is linearizable."""
    cluster.start()
    node = cluster.nodes[0]
    done = described_append(node, b"a\nb\n\nc\n\n\nd\n", "--batch")
    check((done["appended"], done["first_offset"], done["last_offset"]) == (4, 0, 3), str(done))
    done = described_append(node, b"".join(b"%d\n" % i for i in range(100)), "--batch", "7", "--if-offset", "4")
    check((done["appended"], done["first_offset"], done["last_offset"]) == (100, 4, 103), str(done))
    done = described_append(node, b"x\ny\n", "--if-offset", "103", code=1)
    check((done["appended"], done["refused"], done["error"]) == (0, 1, "LEAT_ECONDITION"), str(done))
    everywhere(cluster, 104)
    for other in cluster.nodes:
        where = described(other, "tail-position", "default")
        check(where["next_offset"] == 104, f"the tail at node {other.id}: {where}")
    check(described(node, "fence", "default", "3")["epoch"] == 3, "fence")
    run("fence", "--log", "default", "3", "--socket", node.socket, code=1)
    done = described_append(node, b"old\n", code=1)
    check(done["error"] == "LEAT_EFENCEDOUT", str(done))
    check(described_append(cluster.nodes[1], b"new\n", "--writer-epoch", "3")["appended"] == 1, "epoch 3")
    old = Client(node)  # a refused `leat append` would close its session before it can be listed
    check(old.lib.leat_writer_epoch(old.handle, 1, 2) == 0, "leat_writer_epoch")
    check(old.try_append("old")[0] == "LEAT_EFENCEDOUT", "a writer of epoch 2 was not refused")
    old.die()
    wait_for(lambda: not any(s["attached"] for s in described(node, "session", "ls")["sessions"]), "it to be gone")
    sessions = left_behind(cluster, node, [(b"young\n", ["--writer-epoch", "3"])])
    check({s["last_error"] for s in sessions} >= {"LEAT_OK", "LEAT_EFENCEDOUT"}, str(sessions))

    def times(rows):
        return [s["last_time_ns"] for s in rows]
    wait_for(lambda: times(described(node, "session", "ls")["sessions"]) ==  # the node's own digits, once nobody is leaving
             times(described(node, "status", "--log", "default")["logs"][0]["session_rows"]), "both lists to say the same")


def described_append(node, data, *options, code=0):
    return json.loads(run("append", "--socket", node.socket, "--json", "--quiet", *options, code=code, data=data))


def by_time(cluster):
    """From each record's own time, as nanoseconds and as dates, in segments and in the arena."""
    leader = cluster.start()
    append(leader, random.Random(1).randbytes(5 << 20), "--raw", "--size", "16KiB", "--in-flight", "1")
    everywhere(cluster, 320)
    for node in cluster.nodes:
        rows = [json.loads(line) for line in tail(node, "--json").splitlines()]
        for row in rows[::13]:
            want = next(r for r in rows if r["time_ns"] >= row["time_ns"])["offset"]
            first = json.loads(tail(node, "--from", f"time:{row['time_ns']}", "--count", "1", "--json"))
            check(first["offset"] == want, f"node {node.id}: time of {row['offset']} gives {first['offset']}")
        check(json.loads(tail(node, "--from", "time:-1h", "--count", "1", "--json"))["offset"] == 0, "an hour ago")
        check(tail(node, "--from", "time:2999-01-01") == b"", "the future")
        check(tail(node, "--from", "time:2001-01-01T00:00:00.5+02:00", "--count", "1") != b"", "long ago")


def watched(cluster):
    """status --watch goes on through a restart of the node and ends with 0; counters are flat."""
    leader = cluster.start()
    out = os.path.join(cluster.dir, "watched")
    with open(out, "wb") as file:
        process = subprocess.Popen([LEAT, "status", "--watch", "0.05", "--json", "--socket", leader.socket],
                                   stdout=file, stderr=subprocess.DEVNULL)
    cluster.helpers.append(process)

    def incarnations():
        with open(out, "rb") as file:
            return {json.loads(line)["incarnation"] for line in file.read().split(b"\n")[:-1]}
    wait_for(lambda: len(incarnations()) == 1, "a status")
    leader.restart(clean=False)
    wait_for(lambda: len(incarnations()) == 2, "a status after the restart")
    process.send_signal(signal.SIGINT)
    check(process.wait(10) == 0, f"status --watch ended with {process.returncode}")
    cluster.leader()
    flat = dict(line.rsplit(" ", 1) for line in run("counters", "--all", "--socket", leader.socket).decode().splitlines())
    check({"drops.CRC", "drops.crc"} & flat.keys() and {"port.rx_packets", "logs.1.elections"} <= flat.keys(), str(flat))
    check(all(value.isdigit() for value in flat.values()), "numbers")


def records_end_on_a_terminal(cluster):
    node = cluster.start()
    for value in b"5", b"10\n", b"17":
        subprocess.run([LEAT, "append", "-q", "--raw", "--socket", node.socket], input=value, check=True)
    check(run("tail", "--socket", node.socket) == b"510\n17", "a pipe gets the bytes unchanged")
    for options, expected in ([], b"5\n10\n17\n"), (["--raw"], b"510\n17"):
        shown = on_terminal("tail", *options, "--socket", node.socket)
        check(shown == expected, f"{options}: {shown}")
    forged = b"\x1b[2J\ra\tb\n"
    subprocess.run([LEAT, "append", "-q", "--socket", node.socket], input=forged, check=True)
    tail = "tail", "-n", "1", "--socket", node.socket
    check(run(*tail, "--lines") == forged and on_terminal(*tail) == b"\\x1b[2J\\ra\tb\n", "control characters")


def watched_on_a_terminal(cluster):
    """More logs than rows: nothing scrolls, and the last line says how many more there are."""
    node = cluster.start()
    for number in range(9):
        run("log", "create", f"log{number}", "--segment", "1MiB", "--arena", "2MiB", "--socket", node.socket)
    for rows, columns in ((12, 200), (12, 70), (40, 200)):
        ours, theirs = pty.openpty()
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))
        process = subprocess.Popen([LEAT, "status", "--watch", "0.05", "--socket", node.socket], stdout=theirs)
        cluster.helpers.append(process)
        os.close(theirs)
        screens = b""
        while screens.count(b"\033[H\033[J") < 4:
            screens += os.read(ours, 65536)

        def blocked():
            return read_file(f"/proc/{process.pid}/syscall").startswith("1 ")  # write, of x86-64
        wait_for(blocked, "a terminal that takes no more")
        process.send_signal(signal.SIGINT)
        check(process.wait(10) == 0, f"status --watch ended with {process.returncode}")
        os.close(ours)
        lines = screens.split(b"\033[H\033[J")[2].decode().split("\r\n")
        taken = sum(max(1, -(-len(line) // columns)) for line in lines)  # the last is where the cursor stands
        seen = sum(" leader " in line for line in lines)
        more = f"... and {11 - seen} more logs" in lines
        check(taken <= rows and seen > 0 and more == (seen < 11) == (rows == 12), f"{rows}x{columns}: {lines}")


def left_behind(cluster, node, wishes):
    """Clients that append a record each and are killed: their sessions stay.
    wishes: (line, options). Returns the sessions while all were there."""
    def listed():
        return described(node, "session", "ls", "--log", "default")["sessions"]

    def whole():
        rows = listed()
        return rows if sum(s["attached"] and s["last_sequence"] > 0 for s in rows) == len(wishes) else None
    clients = [subprocess.Popen([LEAT, "append", "--quiet", "--socket", node.socket, *options], stdin=subprocess.PIPE,
                                stderr=subprocess.DEVNULL) for _, options in wishes]
    cluster.helpers += clients
    for client, (line, _) in zip(clients, wishes):
        client.stdin.write(line)
        client.stdin.flush()
    rows = wait_for(whole, "what they appended")
    for client in clients:
        client.kill()
        client.wait()
        client.stdin.close()
    wait_for(lambda: not any(s["attached"] for s in listed()), "nobody to be attached")
    return rows


def many_sessions(cluster):
    """A table of sessions that takes the node more than one pass to tell."""
    node = cluster.start()
    for number in range(0, 150, 10):
        left_behind(cluster, node, [(b"%d\n" % (number + i), ["--ack", "replicated"]) for i in range(10)])
    sessions = described(node, "session", "ls", "--log", "default")["sessions"]
    check([s["session"] for s in sessions] == list(range(1, 151)), "all sessions")
    check(sorted(s["last_offset"] for s in sessions) == list(range(150)), "and all they appended")
    lines = run("session", "ls", "--socket", node.socket).decode().splitlines()
    check(len(lines) == 151 and lines[0].split()[0] == "SESSION", f"{len(lines)} lines")


def waits_for_a_busy_node(cluster):
    node = cluster.start()
    node.pause()
    began = time.monotonic()
    run("append", "--socket", node.socket, "--timeout", "2500ms", "-", data=b"one\n", code=3)
    check(time.monotonic() - began >= 2.5, "append gave up before its timeout")
    node.go_on()


COMPLETE = """source "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _leat; printf '%s\\n' "${COMPREPLY[@]}" """


def completed(cluster):
    """bash completion: commands, options, and the names of the node's logs."""
    node = cluster.start()
    run("log", "create", "orders", "--segment", "1MiB", "--arena", "2MiB", "--socket", node.socket)
    script = os.path.join(os.path.dirname(__file__), "..", "..", "..", "tools", "cli", "leat.bash")

    def complete(*words):
        done = must_run("bash", "-c", COMPLETE, "bash", script, LEAT, *words, timeout=30 * PATIENCE)
        return set(done.stdout.split())
    check(complete("ta") == {"tail", "tail-position"}, "a command")
    before = ("--socket", node.socket)  # it may stand there, and so may help
    check(complete(*before, "lo") == {"log", "lock"} and complete("--json", "--socket", "=", node.socket, "ta") == complete("ta"), "behind options")
    check(complete(*before, "log", "r") == {"rm"} and complete(*before, "log", "info", "o") == {"orders"}, "a log behind options")
    check(complete(*before, "amnesia", "") == {"accept"} and complete(*before, "amnesia", "accept", "o") == {"orders"}, "accept")
    check("orders" in run(*before, "log", "ls", "--names").decode().split(), "an option before the command")
    check(run("--json", *before, "help", "log", "rm") == run("help", "log", "rm") != run("help", "log"), "help behind options")
    check({"append", "log"} <= complete("help", "") and complete("help", "log", "r") == {"rm"}, "help")
    check(complete("help", "tail", "") == set() == complete("help", "log", "rm", ""), "help of a whole command")
    check(complete("log", "") == {"create", "ls", "info", "configure", "allow", "trim", "move", "new-history", "rm"},
          "a command of two words")
    check("--writer-epoch" in complete("append", "--w"), "an option")
    check(complete(*before, "tail", "o") == {"orders"} == complete(*before, "log", "delete", "o"), "a log as an operand")
    check(complete("tail", "--level", "r") == {"replicated"}, "a level")
    check(complete("tail", "--socket", node.socket, "--log", "o") == {"orders"}, "a log")
    check({"orders", "default"} <= complete("log", "info", "--socket", node.socket, "--log", ""), "all logs")
    run("topic", "create", "events", "--partitions", "1", *before)
    check(complete(*before, "tail", "--topic", "") == {"events"} == complete(*before, "topic", "info", ""), "a topic")
    for command in ("append", "tail", "tail-position", "fence", "status", "counters", "transfer", "inspect", "verify", "txn"):
        help_text = run(command, "--help").decode()
        unknown = [o for o in complete(command, "--") if o != "--help" and o not in help_text]
        check(not unknown, f"{command} has no {unknown}")


def examples(cluster):
    """Each configuration in docs/ is valid; that of a single node runs where it is copied to, for any user."""
    docs = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "docs")
    names = sorted(name for name in os.listdir(docs) if name.endswith(".yaml"))
    check(names == ["leat.example.yaml", "leat.rack.yaml", "leat.single.yaml"], str(names))
    rack = shutil.copy(os.path.join(docs, "leat.rack.yaml"), cluster.dir)
    run("cert", "init", "--config", rack, "--dir", cluster.dir)
    run("cert", "issue", "1", "--dir", cluster.dir)
    for path in os.path.join(docs, names[0]), rack, os.path.join(docs, names[2]):
        must_run(LEATD, "--check", "--config", path, timeout=30, text=False)
    node = cluster.nodes[0]
    place = os.path.join(cluster.dir, "place")
    os.mkdir(place)
    node.config, node.socket = os.path.join(place, "leat.yaml"), os.path.join(place, "run", "leat.sock")
    shutil.copy(os.path.join(docs, "leat.single.yaml"), node.config)
    if os.geteuid() == 0:
        os.chmod(cluster.dir, 0o755)
        os.chown(place, 65534, 65534)
        node.enter = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
    must_run(*node.enter, LEAT, "format", "--config", node.config, timeout=30, umask=0o077, text=False)
    check(os.stat(os.path.dirname(node.socket)).st_mode & 0o777 == 0o755, "other users cannot reach the socket")
    identity = json.loads(run("inspect", os.path.join(place, "data"), "--identity", "--json"))
    node.arena = f"/dev/shm/leat-{os.stat(place).st_uid}/{identity['uuid']}"  # taken away with the cluster
    node.start()
    cluster.leader()
    check(os.path.isdir(node.arena), f"no {node.arena}")
    run("append", "--config", node.config, data=b"it runs\n")
    check(run("tail", "--config", node.config) == b"it runs\n", "tail")
    node.stop()
    shutil.rmtree(node.arena)
    if not os.listdir(os.path.dirname(node.arena)):
        os.rmdir(os.path.dirname(node.arena))


def unread(pipe):
    """Bytes that lie in it."""
    return struct.unpack("i", fcntl.ioctl(pipe, termios.FIONREAD, bytes(4)))[0]


def interrupted(cluster):
    """Whoever ends an append that waits for a leader has the terminal back soon, and the count of what is unknown."""
    node = cluster.nodes[0]
    node.format()
    node.start()
    wait_for(node.state, "a node without the others")
    append = subprocess.Popen([LEAT, "append", "--socket", node.socket, "--timeout", "300"], stdin=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(append)
    append.stdin.write("one\ntwo\n")
    append.stdin.flush()
    wait_for(lambda: unread(append.stdin) == 0, "the lines to be read")
    append.send_signal(signal.SIGINT)
    _, err = append.communicate(timeout=60)
    check(append.returncode == 130, f"exit {append.returncode}: {err}")


def slowly(cluster):
    """Lines that come one by one: those of before, during and after a restart of the node are appended while the input is
    still open, and an error is told at once."""
    node = cluster.start()
    append = subprocess.Popen([LEAT, "append", "--socket", node.socket, "--timeout", "300"], stdin=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True)
    cluster.helpers.append(append)

    def write(line, count):
        append.stdin.write(line)
        append.stdin.flush()
        if node.process:
            wait_for(lambda: (node.state() or {"next_offset": 0})["next_offset"] >= count, f"{line.strip()} to be there", 60)
    write("before\n", 1)
    node.kill()
    write("during\n", 2)
    wait_for(lambda: unread(append.stdin) == 0, "the line to be read")
    node.start()
    cluster.leader()
    write("after\n", 3)
    run("fence", "default", "1", "--socket", node.socket)
    append.stdin.write("fenced out\n")
    append.stdin.flush()
    wait_for(lambda: append.poll() is not None, "the append to end, though its input does not", 60)
    error = append.stderr.read()
    check(append.returncode == 1 and "3 appended, 1 certainly not" in error, f"exit {append.returncode}: {error}")
    check(tail(node) == b"before\nduring\nafter\n", "what was appended")


def cut_short(cluster):
    """A node that dies under a tail of more than its arena holds: it is waited for; who does not come back is told."""
    node = cluster.start()
    data = random.Random(1).randbytes(8 << 20)
    append(node, data, "--raw", "--size", "16KiB")

    def begin():
        process = subprocess.Popen([LEAT, "tail", "--socket", node.socket], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        cluster.helpers.append(process)
        got = bytearray(process.stdout.read(4096))  # the pipe is full, and the tail waits
        node.kill()
        thread = threading.Thread(target=lambda: got.extend(process.stdout.read()))
        thread.start()
        wait_for(lambda: unread(process.stdout) == 0, "the tail to have given what it has")
        return process, thread, got
    process, thread, got = begin()
    node.start()
    thread.join(60 * PATIENCE)
    check(process.wait(10) == 0 and bytes(got) == data, f"exit {process.returncode}, {len(got)} bytes")
    process, thread, got = begin()
    thread.join(60 * PATIENCE)
    error = process.stderr.read().decode()
    check(process.wait(10) == 3 and error.count("\n") == 1, f"exit {process.returncode}, {error}")
    check(0 < len(got) < len(data) and data.startswith(got) and f"offset {len(got) >> 14} " in error, f"{len(got)}: {error}")


def torn(cluster):
    """Records that are trimmed before a tail came to them: the last of its objects says that some are missing."""
    node = cluster.start()
    append(node, random.Random(1).randbytes(8 << 20), "--raw", "--size", "16KiB")
    process = subprocess.Popen([LEAT, "tail", "--json", "--socket", node.socket], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    cluster.helpers.append(process)
    begun = process.stdout.read(4096)  # the pipe is full, and the tail waits
    run("log", "trim", "default", "--keep-bytes", "2MiB", "--socket", node.socket)
    wait_for(lambda: described(node, "log", "info", "default")["base"] >= 5 << 20, "the trim")
    out, error = process.communicate(timeout=60 * PATIENCE)
    rows = [json.loads(line) for line in (begun + out).splitlines()]
    check(process.returncode == 1 and rows[0]["offset"] == 0, f"exit {process.returncode}: {error}")
    check((rows[-1]["error"], rows[-1]["log"]) == ("LEAT_ETRIMMED", 1) and rows[-1]["text"] in error.decode(), f"{rows[-1]}, {error}")


def create_unanswered(cluster):
    """The node dies between the commit of a new log and its first answer for it: the log may come to be."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(cluster.nodes[0].socket)
        listener.listen()
        create = subprocess.Popen([LEAT, "log", "create", "orders", "--timeout", "1", "--socket", cluster.nodes[0].socket],
                                  stderr=subprocess.PIPE, text=True)
        cluster.helpers.append(create)
        connection, _ = listener.accept()
    with connection:
        asked = connection.recv(4096)  # struct leat_control_request; the reply begins likewise
        connection.send(asked[:8] + struct.pack("<iI16sQQII", 0, 1, bytes(16), 7, 0, 0, 0))
        _, error = create.communicate(timeout=60 * PATIENCE)
    check(create.returncode == 4, f"exit {create.returncode}: {error}")


def directories(cluster):
    """format makes what the configuration names; a start what the machine's end took away; else each says key and place."""
    node = cluster.nodes[0]
    deep = os.path.join(cluster.dir, "a", "b")
    node.socket, node.arena = os.path.join(deep, "run", "leat.sock"), os.path.join(cluster.arena, "x", "y")
    cluster.write_config(node, data=os.path.join(deep, "c", "data"), more=f"log: {{file: {deep}/log/leat.log}}\n")
    node.format()
    shutil.rmtree(os.path.join(deep, "run"))
    shutil.rmtree(os.path.join(cluster.arena, "x"))
    node.start()
    cluster.leader()
    log = os.path.join(deep, "log", "leat.log")
    os.rename(log, log + ".1")
    node.process.send_signal(signal.SIGHUP)  # after a rotation
    wait_for(lambda: os.path.exists(log), "a new log file")
    os.rename(log, log + ".2")  # and without a signal
    node.stop()
    check("stopped" in read_file(log), "the new log file is not written to")
    node.socket = os.path.join(node.config, "leat.sock")  # below a file
    cluster.write_config(node, data=os.path.join(deep, "other"))
    done = subprocess.run([LEAT, "format", "--config", node.config], capture_output=True, text=True, timeout=30)
    check(done.returncode == 1 and f"socket: the directory {node.config} cannot" in done.stderr, done.stderr)
    check(not os.path.exists(os.path.join(deep, "other")), "it was formatted")


def configured_at_a_lagging_node(cluster):
    """The node has missed a change, and a command there must not write the older value back."""
    cluster.start()
    *others, late = cluster.nodes
    described(late, "log", "create", "l", "--segment", "1MiB", "--arena", "2MiB")
    described(late, "topic", "create", "t", "--partitions", "1")
    changes = ("log", "configure", "l"), ("topic", "configure", "t")
    late.stop()
    for words in changes:
        described(others[0], *words, "--retention-age", "1h")
    for node in others:
        node.pause()
    late.start()
    wait_for(lambda: b"t.0" in subprocess.run([LEAT, "log", "ls", "--names", "--socket", late.socket],
                                              capture_output=True, check=False).stdout, "the old catalogue")
    commands = [subprocess.Popen([LEAT, *words, "--retention-bytes", "1GiB", "--socket", late.socket],
                                 stdout=subprocess.PIPE, text=True) for words in changes]
    for command in commands:
        wait_for(lambda: "poll" in read_file(f"/proc/{command.pid}/wchan"), "the command to wait for the node")
    for node in others:
        node.go_on()
    said = [command.communicate(timeout=60 * PATIENCE)[0] for command in commands]
    check(all("retention 1GiB 1h" in line for line in said), f"{said}")


TESTS = [
    ("the examples run as they are copied", examples, {"count": 1}),
    ("directories are made", directories, {"count": 1}),
    ("an append is interrupted", interrupted, {}),
    ("a slow input outlasts a restart of the node", slowly, {"count": 1}),
    (slow("a tail whose node dies is not at the end"), cut_short, {"count": 1, "segment": "1MiB", "arena": "2MiB",
                                                             "window": "512KiB", "largest_entry": "64KiB"}),
    ("a log is trimmed under a tail", torn, {"count": 1, "segment": "1MiB", "arena": "2MiB", "window": "512KiB",
                                             "largest_entry": "64KiB"}),
    ("a log that may come to be", create_unanswered, {"count": 1}),
    (slow("logs come and go"), logs, {}),
    (slow("a change at a lagging node keeps the other settings"), configured_at_a_lagging_node, {}),
    ("batches, conditions, fences", written, {}),
    (slow("a log is read from a time"), by_time, {"segment": "1MiB", "arena": "2MiB", "window": "512KiB",
                                            "largest_entry": "64KiB"}),
    ("a node is watched", watched, {"count": 1}),
    (slow("a node with many logs is watched on a terminal"), watched_on_a_terminal, {"count": 1}),
    ("tail ends each record on a terminal", records_end_on_a_terminal, {"count": 1}),
    (slow("many sessions"), many_sessions, {"count": 1}),
    (slow("append waits for a busy node"), waits_for_a_busy_node, {"count": 1}),
    ("bash completes", completed, {"count": 1}),
    ("round trips in every form, from each node", round_trips, {}),
    ("a log is followed", followed, {}),
    ("a cluster is looked at", looked_at, {}),
    (slow("damage in any log"), damaged, {"count": 1}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
