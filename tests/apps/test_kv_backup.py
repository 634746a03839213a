#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Backups and restores of leat-kv, while it takes snapshots and trims its log."""
import glob
import json
import os
import signal
import struct
import sys

from gateways import PATIENCE, Gateway, check, run_gateway_tests, start_gateways
from resp import Client, expect
from members import MIB, ask, create, refused, run, settings, spawn, until
from test_backup import append_mib, remove, rows, stop_when, verify
from tap import slow

OFTEN = "--snapshot-bytes", str(MIB)
KEYS = 200


def start(cluster):
    """The log has small segments, so that a few MiB make it trim."""
    node = cluster.start()
    create(node, "kv")
    gateway, = start_gateways(cluster, "kv", *OFTEN)
    client = Client(gateway.port)
    for number in range(KEYS):
        expect(client("SET", f"account:{number}", number), "OK")
    return node, gateway, client


def write_until_trimmed(node, client):
    end = ask(node, "tail-position", "kv")["position"]

    def is_trimmed():
        expect(client("SET", "filler", "x" * 50000), "OK")
        return ask(node, "log", "info", "kv")["base"] > end
    until(is_trimmed, "a snapshot and a trim")


def check_keys(gateway):
    client = Client(gateway.port)
    expect([int(client("GET", f"account:{number}")) for number in range(KEYS)], list(range(KEYS)))
    return client


def snapshots_between_and_during_backups(cluster):
    node, gateway, client = start(cluster)
    dest = os.path.join(cluster.dir, "backup")
    run(node, "backup", dest)
    write_until_trimmed(node, client)
    check(b"trimmed" not in run(node, "backup", dest).stderr, "a snapshot is no loss")
    append_mib(node, 1, 40)
    expect(client("SET", "early", "yes"), "OK")
    backup = spawn(node, "backup", dest)
    stop_when(backup, lambda: glob.glob(dest + "/log-1-*"), "the copy of the first log")
    check(os.path.exists(dest + "/partial.json"), "the backup has finished")
    expect(client("SET", "late", "yes"), "OK")
    write_until_trimmed(node, client)
    backup.send_signal(signal.SIGCONT)
    check(backup.wait(60 * PATIENCE) == 0, f"{backup.stderr.read()}")
    verify(dest)
    gateway.stop()
    remove(node, "kv")
    create(node, "kv")
    gateway.start()  # it follows the empty log while that is restored
    run(node, "restore", dest, "--log", "kv")
    expect(check_keys(gateway)("MGET", "early", "late"), ["yes", None])


def a_restored_log_is_trimmed_at_its_own_positions(cluster):
    """Refused appends take room in a log and not in a backup, so the manifest's position is too high afterwards."""
    node = cluster.start()
    dest = os.path.join(cluster.dir, "backup")
    log = create(node, "kv")
    while ask(node, "tail-position", log)["position"] < 2 * MIB:
        run(node, "txn", "--if-offset", "default=9", data=b"kv\t" + b"x" * 60000, code=1)
    gateway = Gateway(node, "kv", *OFTEN, metrics=True).start()
    client = Client(gateway.port)
    for number in range(KEYS):
        expect(client("SET", f"account:{number}", number), "OK")
    until(lambda: gateway.metric("snapshot_offset") > 0, "a snapshot")
    gateway.stop()
    run(node, "backup", dest)
    remove(node, "kv")
    run(node, "restore", dest)
    gateway = Gateway(node, "kv").start()  # it takes no new snapshot
    client = Client(gateway.port)
    for _ in range(60):
        expect(client("SET", "filler", "x" * 50000), "OK")
    marker = Gateway(node, "kv", "--log", "clock", *OFTEN)
    create(node, "clock")
    clock = Client(marker.start().port)  # a trim of another store shows that this one's would have been due
    until(lambda: clock("SET", "filler", "x" * 50000) and ask(node, "log", "info", "clock")["base"] > 0, "a trim")
    gateway.stop()
    check_keys(gateway.start())


def rewrite_manifest(dest, **fields):
    with open(dest + "/manifest.json", encoding="utf-8") as file:
        manifest = json.load(file)
    del manifest["crc32c"]
    next(log for log in manifest["logs"] if log["name"] == "kv").update(fields)
    rest = json.dumps(manifest)[1:].encode()
    crc = 0xffffffff
    for byte in rest:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    with open(dest + "/manifest.json", "wb") as file:
        file.write(b'{"crc32c":"%08x",' % (crc ^ 0xffffffff) + rest)


def a_log_without_a_snapshot(cluster):
    node, gateway, client = start(cluster)
    dest = os.path.join(cluster.dir, "backup")
    write_until_trimmed(node, client)
    gateway.stop()
    row = rows(ask(node, "backup", dest))["kv"]
    verify(dest)
    for count in 1, 0:  # as release 0.2.0 could write it
        rewrite_manifest(dest, end_offset=row["first_offset"] + count, service=False)
        check("lack a complete snapshot" in verify(dest, code=5), "verify")
        refused(node, "restore", dest, code=5, saying=["'kv'", "lack a complete snapshot"])

    command = struct.pack("<4sIQQQ", b"LSv1", 1, 7, 0, 0).ljust(50000, b"x")
    run(node, "append", "--log", "kv", "--raw", "--size", len(command), data=command * 50)
    end = ask(node, "tail-position", "kv")["position"] // MIB * MIB
    run(node, "log", "trim", "kv", "--position", end, "--force")
    until(lambda: ask(node, "log", "info", "kv")["base"] == end, "the trim")
    refused(node, "backup", os.path.join(cluster.dir, "other"), saying=["'kv'", "lacks a complete snapshot"])


sys.exit(run_gateway_tests([
    (slow("snapshots between and during backups"), snapshots_between_and_during_backups, settings(1)),
    ("a restored log is trimmed at its own positions", a_restored_log_is_trimmed_at_its_own_positions, settings(1)),
    ("a log without a snapshot fails backup, verify and restore", a_log_without_a_snapshot, settings(1)),
]))
