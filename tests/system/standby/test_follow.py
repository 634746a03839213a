#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat standby follow and status. A test's name begins with the rule that it needs."""
import contextlib
import fcntl
import json
import itertools
import os
import shutil
import struct
import sys
import time
from pathlib import Path

import folders  # noqa: F401
from cluster import LEAT, Node, Skip, check, must_run, run_tests, skip_unless_root, slow
from disks import Disk
from fake_store import FakeStore
from members import MIB, ask, create, run, settings, until
from objects import Keeper
from relay import crc32c
from sites import (CUT, FRAMES, HISTORY_AT, LEVEL_AT, LOG_BYTES, LOGS_AT, RANGE, READ, START_AT, TIME_AT, Gate, Host,
                   Server, found, is_whole, issue, node_content, patched, sealed, small_disk)
from test_backup import append, append_mib, remove, trim_all
from test_owners import same
from test_tiering import dropped, tiered

GENERATION_AT = 52  # in a catalogue row


def flip(path, at):
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, at)
        os.pwrite(file.fileno(), bytes([byte[0] ^ 1]), at)


def two_hosts(cluster):
    node = found(cluster)
    server, first, second = Server(node), Host(cluster), Host(cluster, 102)
    first.follow(server, options=("--interval", "50ms", "--listen", first.address, "--allow", "102:5"))
    second.follow(first)
    create(node, "a")
    append_mib(node, "a", 3)
    append(node, "default", ["one", "two"])
    logs = second.catch_up()
    same((logs["default"]["next_offset"], logs["a"]["next_offset"]), (2, 63))
    same(second.status()["cut"]["from"], server.address)
    check(first.is_healthy() and server.is_healthy() and first.metric("rounds_total") >= 2, "health")
    check(first.metric("received_bytes_total") > 3 * MIB < server.metric("server_sent_bytes_total"), "bytes")
    check(" 63 " in must_run(LEAT, "standby", "status", "--config", second.config).stdout, "the table")
    twin = Host(cluster)
    twin.log = twin.log.with_name("twin.log")
    twin.follow(server).ends(1, "in use")
    server.stop()
    first.is_delayed("cannot connect")
    check(first.metric("failures_total") > 0 < first.metric("cut_age_seconds"), "the failure's metrics")
    check("cannot connect" in first.status("--wait", "--timeout", "100ms", code=4)["text"], "--wait without cuts")
    (first.dir / "promoted").touch()
    first.ends(0, "promoted")
    first.follow(server).ends(1, "was promoted")
    node.stop()
    for row in logs.values():
        check(first.content(row) == second.content(row) and first.content(row).startswith(node_content(node, row)),
              f"the bytes of {row}")


def large_frames(cluster):
    node = found(cluster)
    append_mib(node, "default", 21, size=3 * MIB)
    host = Host(cluster).follow(Server(node))
    same(host.catch_up()["default"]["next_offset"], 7)
    host.stop()
    is_whole(host)


def waiting(cluster):
    node = found(cluster)
    gate = Gate(Server(node))
    gate.on(CUT, lambda body: append(node, "default", ["more"]) or body)
    host = Host(cluster).follow(gate)
    until(lambda: "'default' still changes" in host.status("--wait", "--timeout", "1s", code=4)["text"], "the busy log")
    numbers = itertools.count(100)
    for name, line in ("default", "fence default {}"), ("catalogue", "log configure default --retention-age {}d"):
        gate.on(CUT, lambda body, line=line: run(node, *line.format(next(numbers)).split()) and body)
        until(lambda: f"'{name}' still changes" in host.status("--wait", "--timeout", "1s", code=4)["text"], name)
    gate.open()
    same(host.catch_up()["default"]["next_offset"], ask(node, "log", "info", "default")["next_offset"])


def link_budget(cluster):
    """The worst case: each record has a frame of its own."""
    node, count = found(cluster), 4000
    host = Host(cluster).follow(Server(node), options=())

    def link_bytes():
        host.catch_up()
        return host.metric("received_bytes_total") + host.metric("sent_bytes_total")
    before = link_bytes()
    run(node, "append", "--quiet", "--raw", "--size", 288, "--in-flight", 1, "--batch", 1, data=os.urandom(288 * count))
    ratio = (link_bytes() - before) / (288 * count)
    print(f"# {ratio:.3f} bytes on the link for each appended byte")
    check(host.logs()["default"]["next_offset"] == count and 1 < ratio <= 1.2, f"{ratio} bytes for each appended byte")


def one_instant(cluster):
    one = found(cluster)
    create(one, "far", on=[3])
    host = Host(cluster).follow(Server(one), Server(cluster.nodes[2]))
    same(set(host.catch_up()), {"catalogue", "default", "far"})
    cluster.nodes[2].kill()
    host.is_delayed("log 'far' has no leader")
    before, failures = host.stored(), host.metric("failures_total")
    until(lambda: host.metric("failures_total") > failures, "another round")
    check(host.stored() == before, "a cut without one of its logs")


def behind_the_cut(cluster):
    node = found(cluster)
    create(node, "a")
    gate, rounds = Gate(Server(node)), []

    def write(body):
        if not rounds:
            rounds.append(run(node, "txn", data=b"default\tinput\na\toutput\n"))
            return body
        return None
    gate.on(CUT, write)
    host = Host(cluster).follow(gate)
    until((host.dir / "cut").exists, "the first cut")
    same([row["next_offset"] for row in host.logs().values()], [0, 0, 0])


def spoiled_rounds(cluster):
    node = found(cluster)
    log, gate = create(node, "a"), Gate(Server(node))
    host = Host(cluster).follow(gate)
    host.catch_up()
    host.stop()
    append_mib(node, "a", 6)
    before, starts, passed = host.stored(), [], []

    def break_after_two_pieces(kind, body):
        if kind == READ:
            starts.extend(position for log_id, _, _, position in RANGE.iter_unpack(body) if log_id == log)
        if kind == FRAMES and len(body) > MIB // 2:
            passed.append(kind)
        return None if kind == FRAMES and len(passed) > 2 else body
    gate.change = break_after_two_pieces
    host.follow(gate)
    until(lambda: len(starts) >= 2, "a second round")
    check(host.stored() == before, "a spoiled round has stored its cut")
    check(starts[1] >= MIB, f"the second round begins at {starts}")
    host.kill()
    count = len(starts) + 1  # one more may be under way
    host.follow(gate)
    until(lambda: len(starts) > count, "a round after the restart")
    check(set(starts[1:]) == {starts[1]}, f"the restart has lost progress: {starts}")
    gate.open()
    row = host.catch_up()["a"]
    node.stop()
    check(host.content(row).startswith(node_content(node, row)), "the bytes")


def failed_flush(cluster):
    node = found(cluster)
    server = Server(node)
    host = Host(cluster).follow(server)
    host.catch_up()
    for name, mib in ("log-1/0000000000000000.segment", 0), ("log-1/0000000000000000.segment", 1), ("log-1", 1):
        host.stop()
        before = host.stored()
        append(node, "default", ["more"])
        append_mib(node, "default", mib)
        failing = "strace", "-D", "-o", os.devnull, "-P", host.dir / name, "-e", "inject=fdatasync:error=EIO"
        host.follow(server, enter=failing)
        host.is_delayed(f"cannot flush {host.dir / name}: Input/output error")
        host.kill()
        check(host.stored() == before, f"a cut whose {name} is not flushed")
        host.follow(server).catch_up()


def kept_segments(cluster):
    node = found(cluster)
    log, gone, gate = create(node, "a"), create(node, "gone"), Gate(Server(node))
    append_mib(node, "a", 2)
    host = Host(cluster).follow(gate)
    host.catch_up()
    host.stop()
    (host.dir / f"log-{log}/notes").touch()
    remove(node, "gone")
    append_mib(node, "a", 3)
    trim_all(node, "a")
    append_mib(node, "a", 2)
    gate.on(FRAMES, lambda body: body if struct.unpack_from("<Q", body, 16)[0] < 110 else None)
    host.follow(gate).is_delayed("closed")
    same((host.bases(log), host.bases(gone)), ([0, MIB, 2 * MIB, 5 * MIB], [0]))
    trim_all(node, "a")
    until(lambda: host.bases(log) == [0, MIB, 2 * MIB], "the overtaken round's files to go")
    host.stop()
    is_whole(host)
    gate.open()
    pin = os.open(host.dir, os.O_RDONLY)
    fcntl.flock(pin, fcntl.LOCK_SH)
    same(host.follow(gate).catch_up()["a"]["start_position"], 7 * MIB)
    same(host.bases(log), [0, MIB, 2 * MIB, 7 * MIB])
    os.close(pin)
    until(lambda: host.bases(log) == [7 * MIB] and not (host.dir / f"log-{gone}").exists(), "the old files to go")
    check((host.dir / f"log-{log}/notes").exists(), "a file that is not the follower's")


def full_disk(cluster):
    skip_unless_root("to mount a small disk")
    node = found(cluster)
    server, host = Server(node), Host(cluster)
    append_mib(node, "default", 1)
    with small_disk(host, 4):
        host.follow(server)
        until((host.dir / "cut").exists, "the first cut")
        append_mib(node, "default", 2)
        host.catch_up()
        host.stop()  # the round fills the disk within the stored cut's last segment
        append_mib(node, "default", 3)
        host.follow(server).is_delayed("No space left on device: free some space")
        check("No space left" in host.status()["delay"], "status on the full disk")
        host.stop()
        is_whole(host)
        host.follow(server)
        trim_all(node, "default")
        until(lambda: host.bases(1) == [6 * MIB], "a cut after the trim", 10)
        host.stop()


def cut_fills_disk(cluster):
    skip_unless_root("to mount a small disk")
    node = found(cluster)
    server, host = Server(node), Host(cluster)
    append_mib(node, "default", 3)
    with small_disk(host, 4):
        host.follow(server).catch_up()
        host.stop()
        before = host.stored()
        append_mib(node, "default", 2)
        trim_all(node, "default")
        append_mib(node, "default", 2)
        host.follow(server).is_delayed("or enlarge it. The round needs up to 1.")
        check("The stored cut keeps its 3." in (status := host.status())["delay"] and status["promotable"] and
              host.stored() == before, status)
        must_run("mount", "-o", "remount,size=6m", host.dir)
        same(host.catch_up()["default"]["start_position"], 5 * MIB)
        host.stop()


def round_fills_disk(cluster):
    """The data directory is on that disk too. A promotion needs its journal of 32 MiB, and two segments."""
    skip_unless_root("for a loop device")
    node = found(cluster)
    server, host = Server(node), Host(cluster)
    with contextlib.closing(Disk(cluster, Node(cluster, 101), 96 * MIB)) as disk:
        disk.fill(leave=40 * MIB)
        host.config.write_text(host.config.read_text().replace(disk.place, f"{disk.place}/data"))
        host.dir = Path(disk.place, "data.standby")
        append(node, "default", ["one"])
        host.follow(server).catch_up()
        host.stop()
        append_mib(node, "default", 8)
        host.follow(server).is_delayed("free for a promotion")
        server.stop()
        disk.fill(leave=32 * MIB)  # another program takes what the round has left
        check((status := host.status(code=1))["promotable"] and "a drill cannot" in status["text"], status)
        must_run(LEAT, "standby", "promote", "--config", host.config, "--main-is-off")
        host.ends(0, "promoted")
        same(host.bases(1), [0])


def overtaken(cluster):
    node = found(cluster)
    gate = Gate(Server(node))
    host = Host(cluster).follow(gate)
    host.catch_up()
    host.stop()
    append_mib(node, "default", 3)
    trim_all(node, "default")
    same(host.follow(gate).catch_up()["default"]["start_position"], 3 * MIB)
    gate.on(CUT, lambda body: patched(body, LOGS_AT + LOG_BYTES + START_AT, "<Q", 0))  # as a new leader may
    same(host.catch_up()["default"]["start_position"], 3 * MIB)
    host.stop()
    same(host.follow(gate).catch_up()["default"]["start_position"], 3 * MIB)
    host.stop()
    is_whole(host)


def tiered_log(cluster):
    node = found(cluster)
    server, log = Server(node), tiered(node)
    early = Host(cluster, 102).follow(server)
    keeper = Keeper(node, FakeStore())
    append_mib(node, log, 6)
    dropped(node, log)
    keeper.stop()
    append_mib(node, log, 1)
    start = node.now(log)["local_start"]
    for host in early, Host(cluster).follow(server):
        same(host.catch_up()["orders"]["start_position"], start)
        same(host.bases(log)[0], start)


def other_history(cluster):
    node = found(cluster)
    gate = Gate(Server(node))
    host = Host(cluster).follow(gate)
    host.catch_up()
    run(node, "log", "new-history", "default")  # harmless, as its frames continue
    host.catch_up()
    gate.on(CUT, lambda body: patched(body, HISTORY_AT, "<Q", 7))
    host.ends(5, "name a new directory")
    check("history 0000000000000007" in (status := host.status(code=1))["delay"] and status["promotable"], status)


def rolled_back(cluster):
    """The node goes back to a snapshot of its disk, and does not notice."""
    node = found(cluster)
    node.stop()
    shutil.copytree(node.data, node.data + ".old")
    node.start()
    cluster.leader()
    append(node, "default", ["lost" * 100] * 50)
    server = Server(node)
    host = Host(cluster).follow(server)
    host.catch_up()
    host.stop()
    before = host.stored()
    node.power_cut()
    shutil.rmtree(node.data)
    os.rename(node.data + ".old", node.data)
    node.start()
    cluster.leader()
    append(node, "default", ["new"])
    host.follow(server).ends(5, "is shorter than the stored cut's")
    append(node, "default", ["other" * 100] * 100)
    create(node, "a")
    host.follow(server).ends(5, "does not continue the stored cut")
    same(host.stored(), before)


def same_length(cluster):
    node = found(cluster)
    gate = Gate(Server(node))
    host = Host(cluster).follow(gate)
    host.catch_up()
    gate.on(CUT, lambda body: patched(body, LOGS_AT + LOG_BYTES + START_AT + 24, "<Q", 1))  # the last frame's time
    host.ends(5, "does not continue the stored cut")


def of_later_type(frames, cut):
    """Gives the frame that follows the cut in log 1 an unknown type, and a right CRC."""
    row = cut[LOGS_AT + LOG_BYTES:]
    salted = row[START_AT - 24:START_AT - 8] + row[GENERATION_AT:][:4] + row[START_AT + 8:START_AT + 16]
    frame = patched(patched(frames, 4, "<B", 200), 8, "<I", 0)
    return patched(frame, 8, "<I", crc32c(salted + frame[:struct.unpack_from("<I", frame)[0]]))


def later_release(cluster):
    node = found(cluster)
    gate = Gate(Server(node))
    host = Host(cluster).follow(gate)
    host.catch_up()
    gate.on(CUT, lambda body: patched(body, LEVEL_AT, "<I", 1000))
    host.is_delayed("its feature level is of a later release: upgrade Leat")
    before = host.stored()
    gate.on(CUT, lambda body: patched(body, 8, "<I", 2))
    host.is_delayed("its format is of a later release: upgrade Leat")
    append(node, "default", ["new"])
    gate.on(FRAMES, lambda body: of_later_type(body, before))
    host.is_delayed("has a frame of a later release: upgrade Leat")
    gate.version = 2
    gate.on(CUT, lambda body: None)
    host.is_delayed("its link has version 2, expected 1: upgrade Leat")
    host.stop()
    same(host.stored(), before)
    (host.dir / "cut").write_bytes(sealed(patched(before, 8, "<I", 2)))
    host.follow(gate).ends(1, "later release")


def damaged_link(cluster):
    node = found(cluster)
    gate = Gate(Server(node))
    host = Host(cluster).follow(gate)
    host.catch_up()
    gate.on(FRAMES, lambda body: body[:-9] + bytes([body[-9] ^ 1]) + body[-8:])
    append(node, "default", ["x" * 100])
    host.is_delayed("it sent damaged frames of log 'default'")
    same(host.logs()["default"]["next_offset"], 0)

    def noise(body):
        os.write(gate.near.socket.fileno(), b"\x17\x03\x03\x00\x20" + bytes(32))
        return body
    gate.on(CUT, noise)
    host.is_delayed("TLS finds damaged bytes")
    gate.open()
    same(host.catch_up()["default"]["next_offset"], 1)
    host.stop()
    is_whole(host)


def damaged_files(cluster):
    node = found(cluster)
    server = Server(node)
    append_mib(node, "default", 2)
    host = Host(cluster).follow(server)
    host.catch_up()
    host.stop()
    flip(host.dir / f"log-1/{MIB:016x}.segment", 300000)
    gate = Gate(server)
    gate.on(FRAMES, lambda body: patched(body, 300000, "<Q", 0) if len(body) > MIB // 2 else body)
    host.follow(gate)
    until(lambda: "not repaired yet" in host.status().get("text", ""), "the scrub")
    check(f"{MIB:016x}.segment is damaged" in (text := host.status(code=5)["text"]) and "sent damaged frames" in text
          and host.metric("damaged") and not host.is_healthy(), f"the report: {text}")
    same(ask(node, "top", "--interval", "100ms", "--standby", host.metrics_port)["standby"]["state"], "damaged")
    trim_all(node, "default")
    until(lambda: not host.metric("damaged"), "the trim to end it")
    host.stop()
    for name in "cut", "cut.copy":
        flip(host.dir / name, 100)
    check("cut is damaged: its checksum is wrong" in host.status(code=5)["text"], "status")
    host.follow(server).ends(5, "follow into a new directory")


def repairs(cluster):
    """Between two rounds, and with more files than the scrub reads in a second."""
    node = found(cluster)
    server = Server(node)
    append_mib(node, "default", 5)
    host = Host(cluster).follow(server)
    row = host.catch_up()["default"]
    host.stop()
    whole, files = host.content(row), sorted(host.dir.glob("log-1/*.segment"))
    same(whole[MIB - 1], 0)
    flip(files[0], MIB - 1)  # in a PAD
    flip(files[2], 300000)
    flip(files[3], 60)  # in its BASE frame
    files[4].unlink()
    flip(files[5], row["end_position"] % MIB - 100)
    shutil.rmtree(host.dir / "log-0")
    host.config.write_text(host.config.read_text().replace("storage: {", "storage: {scrub: 4MiB, "))
    host.follow(server, options=("--interval", "1m"))
    until(lambda: host.metric("repairs_total") == 6 and host.is_healthy(), "six repairs", 14)
    check(host.content(row) == whole and not (host.dir / "segment.new").exists(), "the repaired files")
    host.stop()
    is_whole(host)


def scrub_reads_the_disk(cluster):
    node = found(cluster)
    if must_run("stat", "-f", "-c", "%T", cluster.dir).stdout.strip() == "tmpfs":
        raise Skip("needs a disk")
    append_mib(node, "default", 3)
    host = Host(cluster).follow(Server(node))
    counters = Path(f"/proc/{host.process.pid}/io")
    until(lambda: int(counters.read_text().split("read_bytes:")[1].split()[0]) >= 3 * MIB, "reads of the disk", 10)


def repair_from_another_history(cluster):
    node = found(cluster)
    node.stop()
    shutil.copytree(node.data, node.data + ".old")
    node.start()
    cluster.leader()
    append_mib(node, "default", 2)
    gate = Gate(Server(node))
    host = Host(cluster).follow(gate)
    host.catch_up()
    host.stop()
    node.power_cut()
    shutil.rmtree(node.data)
    os.rename(node.data + ".old", node.data)
    node.start()
    cluster.leader()
    append_mib(node, "default", 3)
    flip(path := host.dir / f"log-1/{MIB:016x}.segment", 300000)
    before = path.read_bytes()
    gate.on(CUT, lambda body: None)  # a cut would stop the follower
    host.follow(gate)
    until(lambda: "it has other records there" in host.status().get("text", ""), "the repair to be refused", 10)
    check(path.read_bytes() == before, "the segment is replaced")


def clock_went_back(cluster):
    node = found(cluster)
    host = Host(cluster).follow(server := Server(node))
    host.catch_up()
    host.stop()
    (host.dir / "cut").write_bytes(sealed(patched(host.stored(), TIME_AT, "<Q", time.time_ns() + 10**15)))
    host.follow(server).catch_up()
    server.stop()
    until(lambda: host.metric("cut_age_seconds") > 0.2 < host.status()["cut"]["age_ns"] / 1e9, "the cut to age", 10)


def format_1(cluster):
    fixture = Path(__file__).resolve().parents[2] / "compat/standby1"
    expected = json.loads((fixture / "expected.json").read_text())
    cluster.uuid = expected["cluster"]
    issue(cluster.dir, cluster.uuid, 101, 102)
    must_run("tar", "--no-same-owner", "-xf", fixture / "directory.tar.xz", "-C", cluster.dir)
    host = Host(cluster)
    check((status := host.status(code=1))["promotable"], status)
    same({key: status["cut"][key] for key in expected["cut"]}, expected["cut"])
    is_whole(host)


TESTS = [
    ("a directory of format 1 opens", format_1, settings(0)),
    ("two hosts get the main site's bytes", two_hosts, settings(1)),
    (slow("frames are longer than a piece"), large_frames,
     settings(1) | {"segment": "16MiB", "arena": "32MiB", "window": "8MiB", "largest_entry": "3MiB"}),
    (slow("status waits until no log changes"), waiting, settings(1)),
    (slow("the link carries 1.2 bytes for each appended byte"), link_budget, settings(1)),
    (slow("sb1 a log without a leader spoils the cut"), one_instant, settings()),
    (slow("sb1 a round copies nothing behind its cut"), behind_the_cut, settings(1)),
    (slow("sb2 a spoiled round stores no cut and keeps its progress"), spoiled_rounds, settings(1)),
    (slow("sb2 a failed flush stores no cut"), failed_flush, settings(1)),
    (slow("sb3 the segments of the cut and of the round stay"), kept_segments, settings(1)),
    (slow("sb3 a full disk ends the round"), full_disk, settings(1)),
    (slow("sb3 a stored cut that fills the disk waits for room"), cut_fills_disk, settings(1)),
    (slow("sb3 a round that fills the disk does not prevent a promotion"), round_fills_disk, settings(1)),
    (slow("sb4 an overtaken log begins again, and never earlier"), overtaken, settings(1)),
    (slow("sb4 a tiered log begins at its local start"), tiered_log, settings(1)),
    (slow("sb5 another history stops the follower"), other_history, settings(1)),
    (slow("sb5 a shorter log or another chain stops the follower"), rolled_back, settings(1)),
    (slow("sb5 another log of the same length stops the follower"), same_length, settings(1)),
    (slow("sb13 a cut of a later release is not stored"), later_release, settings(1)),
    (slow("damaged bytes on the link are not stored"), damaged_link, settings(1)),
    (slow("damaged files of the standby are reported"), damaged_files, settings(1)),
    (slow("damaged segments are fetched again"), repairs, settings(1)),
    (slow("the scrub reads the disk"), scrub_reads_the_disk, settings(1)),
    (slow("sb5 a repair takes no segment of another history"), repair_from_another_history, settings(1)),
    (slow("a cut ages although the clock has gone back"), clock_went_back, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
